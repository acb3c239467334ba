//! Trigger definitions.

use std::sync::Arc;

use crate::snapshot::{LinkKind, name_hash};
use crate::{CatalogSnapshot, ConstraintTiming};

/// The definition of a trigger on a table or view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TriggerInfo {
    pub oid: u32,
    /// The name, which is unique among the relation's triggers.
    pub name: String,
    /// The OID of the table or view.
    pub relation: u32,
    /// The OID of the trigger function.
    pub routine: u32,
    /// Whether the trigger fires BEFORE, AFTER or INSTEAD OF the event.
    pub time: TriggerFiringTime,
    /// Whether the trigger is FOR EACH ROW.
    pub each_row: bool,
    /// The commands that fire the trigger.
    pub events: TriggerEventSet,
    /// The zero-based columns of UPDATE OF. An empty list means any column.
    pub columns: Vec<usize>,
    /// The arguments passed to the trigger function.
    pub args: Vec<String>,
    /// The WHEN condition as SQL text.
    pub condition: Option<String>,
    /// The name of the transition table in REFERENCING OLD TABLE AS.
    pub old_table: Option<String>,
    /// The name of the transition table in REFERENCING NEW TABLE AS.
    pub new_table: Option<String>,
    /// For a constraint trigger, whether it is DEFERRABLE and whether it is INITIALLY DEFERRED.
    pub constraint: Option<(bool, bool)>,
    /// The enabled state, as its `tgenabled` letter: `O`, `D`, `R` or `A`.
    pub state: String,
}

/// The time at which a trigger fires, relative to its event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TriggerFiringTime {
    Before,
    After,
    Instead,
}

/// A set of INSERT, DELETE, UPDATE and TRUNCATE events, using the bits of `tgtype`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct TriggerEventSet(pub i16);

impl TriggerEventSet {
    pub const INSERT: TriggerEventSet = TriggerEventSet(4);
    pub const DELETE: TriggerEventSet = TriggerEventSet(8);
    pub const UPDATE: TriggerEventSet = TriggerEventSet(16);
    pub const TRUNCATE: TriggerEventSet = TriggerEventSet(32);

    /// Whether the set contains the event `one`.
    #[must_use]
    pub fn contains(self, one: TriggerEventSet) -> bool {
        self.0 & one.0 != 0
    }

    /// Returns the SQL keyword of a single event.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            TriggerEventSet::INSERT => "INSERT",
            TriggerEventSet::DELETE => "DELETE",
            TriggerEventSet::UPDATE => "UPDATE",
            _ => "TRUNCATE",
        }
    }
}

const ROW: i16 = 1;
const BEFORE: i16 = 2;
const INSTEAD: i16 = 64;

impl TriggerInfo {
    /// Returns the `tgtype` bits.
    #[must_use]
    pub fn tgtype(&self) -> i16 {
        let time = match self.time {
            TriggerFiringTime::Before => BEFORE,
            TriggerFiringTime::After => 0,
            TriggerFiringTime::Instead => INSTEAD,
        };
        self.events.0 | time | if self.each_row { ROW } else { 0 }
    }

    pub(crate) fn decode_tgtype(kind: i16) -> (TriggerFiringTime, bool, TriggerEventSet) {
        let time = match kind & (BEFORE | INSTEAD) {
            0 => TriggerFiringTime::After,
            BEFORE => TriggerFiringTime::Before,
            _ => TriggerFiringTime::Instead,
        };
        (time, kind & ROW != 0, TriggerEventSet(kind & (4 | 8 | 16 | 32)))
    }

    /// Returns the trigger's deferral mode. Only a constraint trigger can be deferred.
    #[must_use]
    pub fn deferral_mode(&self) -> ConstraintTiming {
        let (deferrable, deferred) = self.constraint.unwrap_or_default();
        ConstraintTiming::from_flags(deferrable, deferred)
    }
}

impl CatalogSnapshot {
    /// Returns a relation's triggers in firing order, which is by name.
    #[must_use]
    pub fn triggers_on(&self, relation: u32) -> &[Arc<TriggerInfo>] {
        self.triggers_by_relation.get(&relation)
    }

    pub fn trigger(&self, oid: u32) -> Option<&Arc<TriggerInfo>> {
        self.triggers.get(&oid)
    }

    /// Returns the triggers with this name on any relation, oldest first.
    pub fn triggers_named(&self, name: &str) -> Vec<&Arc<TriggerInfo>> {
        let candidates = self.linked(LinkKind::TriggerNamed, name_hash(name));
        candidates.filter_map(|oid| self.trigger(oid)).filter(|trigger| trigger.name == name).collect()
    }

    /// Returns all triggers, ordered by relation and name.
    pub fn triggers(&self) -> impl Iterator<Item = &Arc<TriggerInfo>> {
        self.count_scan(self.triggers.len());
        self.triggers_by_relation.all()
    }

    /// Whether the database has any triggers.
    #[must_use]
    pub fn has_triggers(&self) -> bool {
        !self.triggers.is_empty()
    }

    pub fn put_trigger(&mut self, trigger: &Arc<TriggerInfo>) {
        self.remove_trigger(trigger.oid);
        self.triggers.insert(trigger.oid, trigger.clone());
        self.triggers_by_relation.insert(trigger.relation, trigger, |a, b| a.name.cmp(&b.name));
        self.links.set((LinkKind::TriggerNamed, name_hash(&trigger.name), trigger.oid), true);
    }

    pub(crate) fn remove_trigger(&mut self, oid: u32) {
        let Some(old) = self.triggers.remove(&oid) else { return };
        self.triggers_by_relation.remove(&old.relation, &old);
        self.links.set((LinkKind::TriggerNamed, name_hash(&old.name), oid), false);
    }
}
