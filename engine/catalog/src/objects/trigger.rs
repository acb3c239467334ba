//! Triggers.

use std::sync::Arc;

use crate::{CatalogView, ConstraintTiming};

/// A function that is called when rows change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TriggerInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name, the only one among the relation's triggers.
    pub name: String,
    /// The table or view.
    pub relation: u32,
    /// The function.
    pub routine: u32,
    /// When it fires.
    pub time: Firing,
    /// FOR EACH ROW.
    pub each_row: bool,
    /// What it fires for.
    pub events: Events,
    /// UPDATE OF these columns, from 0; of any when empty.
    pub columns: Vec<usize>,
    /// What the function is told.
    pub args: Vec<String>,
    /// WHEN, as SQL text.
    pub condition: Option<String>,
    /// REFERENCING OLD TABLE AS, NEW TABLE AS.
    pub old_table: Option<String>,
    /// See `old_table`.
    pub new_table: Option<String>,
    /// CREATE CONSTRAINT TRIGGER: whether it is DEFERRABLE, and INITIALLY DEFERRED.
    pub constraint: Option<(bool, bool)>,
    /// `O`, `D`, `R` or `A`, as `tgenabled` has it.
    pub state: String,
}

/// When a trigger fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Firing {
    /// BEFORE.
    Before,
    /// AFTER.
    After,
    /// INSTEAD OF.
    Instead,
}

/// INSERT, DELETE, UPDATE and TRUNCATE, in the bits of `tgtype`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Events(pub i16);

impl Events {
    /// INSERT.
    pub const INSERT: Events = Events(4);
    /// DELETE.
    pub const DELETE: Events = Events(8);
    /// UPDATE.
    pub const UPDATE: Events = Events(16);
    /// TRUNCATE.
    pub const TRUNCATE: Events = Events(32);

    /// Whether one is among them.
    #[must_use]
    pub fn has(self, one: Events) -> bool {
        self.0 & one.0 != 0
    }

    /// Its name, of one.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Events::INSERT => "INSERT",
            Events::DELETE => "DELETE",
            Events::UPDATE => "UPDATE",
            _ => "TRUNCATE",
        }
    }
}

const ROW: i16 = 1;
const BEFORE: i16 = 2;
const INSTEAD: i16 = 64;

impl TriggerInfo {
    /// As `tgtype` has it.
    #[must_use]
    pub fn kind(&self) -> i16 {
        let time = match self.time {
            Firing::Before => BEFORE,
            Firing::After => 0,
            Firing::Instead => INSTEAD,
        };
        self.events.0 | time | if self.each_row { ROW } else { 0 }
    }

    pub(crate) fn of_kind(kind: i16) -> (Firing, bool, Events) {
        let time = match kind & (BEFORE | INSTEAD) {
            0 => Firing::After,
            BEFORE => Firing::Before,
            _ => Firing::Instead,
        };
        (time, kind & ROW != 0, Events(kind & (4 | 8 | 16 | 32)))
    }

    /// When it fires: one that is no constraint does so at the end of the statement.
    #[must_use]
    pub fn timing(&self) -> ConstraintTiming {
        let (deferrable, deferred) = self.constraint.unwrap_or_default();
        ConstraintTiming::of_flags(deferrable, deferred)
    }
}

impl CatalogView {
    /// The triggers of a relation, in the order in which they fire: by name.
    #[must_use]
    pub fn triggers_on(&self, relation: u32) -> &[Arc<TriggerInfo>] {
        self.triggers.get(&relation).map_or(&[], Vec::as_slice)
    }

    /// All triggers.
    pub fn triggers(&self) -> impl Iterator<Item = &Arc<TriggerInfo>> {
        self.triggers.values().flatten()
    }

    /// Whether there are any.
    #[must_use]
    pub fn has_triggers(&self) -> bool {
        !self.triggers.is_empty()
    }

    pub fn put_trigger(&mut self, trigger: &Arc<TriggerInfo>) {
        self.remove_trigger(trigger.oid);
        let of_relation = self.triggers.entry(trigger.relation).or_default();
        of_relation.push(trigger.clone());
        of_relation.sort_by(|a, b| a.name.cmp(&b.name));
    }

    pub(crate) fn remove_trigger(&mut self, oid: u32) {
        self.triggers.values_mut().for_each(|of_relation| of_relation.retain(|other| other.oid != oid));
        self.triggers.retain(|_, of_relation| !of_relation.is_empty());
    }
}
