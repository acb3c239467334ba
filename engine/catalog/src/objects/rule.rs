//! Rules that users made: what is done along with a change of a relation's rows, or instead of it. Each is a routine of no name that a
//! call can have.

use std::sync::Arc;

use serde_json::json;
use sextant_values::SqlType;

use crate::stored_expr::{from_stored, to_stored};
use crate::{CatalogView, Events, Relation, RoutineInfo};

/// What stands before a relation's OID and the name in the name of the routine.
const RULE: &str = "rule ";

/// A rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleInfo {
    /// The table or view.
    pub relation: u32,
    /// INSERT, UPDATE or DELETE.
    pub event: Events,
    /// INSTEAD: the change itself is not made.
    pub instead: bool,
    /// WHERE, as SQL text over `old` and `new`.
    pub condition: Option<String>,
    /// What is done, as SQL texts.
    pub actions: Vec<String>,
    /// `O`, `D`, `R` or `A`, as `ev_enabled` has it.
    pub state: String,
    /// What `old` and `new` call the columns of the relation, by number; empty for one that is gone.
    pub known: Vec<String>,
}

impl RuleInfo {
    /// What `pg_proc` keeps of it, in `prosrc`.
    pub fn stored(&self) -> String {
        let actions: Vec<String> = self.actions.iter().map(|text| to_stored(text)).collect();
        let condition = self.condition.as_deref().map(to_stored);
        json!([self.relation, self.event.0, self.instead, condition, actions, self.state, self.known])
            .to_string()
    }

    pub fn read(text: &str) -> Option<RuleInfo> {
        type Stored = (u32, i16, bool, Option<String>, Vec<String>, String, Vec<String>);
        let (relation, event, instead, condition, actions, state, known): Stored =
            serde_json::from_str(text).ok()?;
        let actions = actions.iter().map(|text| from_stored(text)).collect();
        let condition = condition.as_deref().map(from_stored);
        Some(RuleInfo { relation, event: Events(event), instead, condition, actions, state, known })
    }

    /// What the routine of a rule is called.
    #[must_use]
    pub fn routine_name(relation: u32, name: &str) -> String {
        format!("{RULE}{relation} {name}")
    }

    /// As `ev_type` has it.
    #[must_use]
    pub fn letter(&self) -> &'static str {
        match self.event {
            Events::UPDATE => "2",
            Events::INSERT => "3",
            _ => "4",
        }
    }

    /// The columns of the relation that it knows: by its name for them, with their places.
    pub fn columns(&self, view: &CatalogView) -> Vec<(String, usize, SqlType)> {
        let columns = match view.relation(self.relation) {
            Some(Relation::Table(table)) => &table.columns[..],
            Some(Relation::View(view)) => &view.columns[..],
            _ => &[],
        };
        let all = self.known.iter().zip(columns).enumerate();
        let live = all.filter(|(_, (name, column))| !name.is_empty() && !column.dropped);
        live.map(|(n, (name, column))| (name.clone(), n, column.ty)).collect()
    }
}

impl RoutineInfo {
    /// The name that a rule's users know.
    #[must_use]
    pub fn rule_name(&self) -> &str {
        let rest = self.name.strip_prefix(RULE).unwrap_or(&self.name);
        rest.split_once(' ').map_or(rest, |(_, name)| name)
    }
}

impl CatalogView {
    /// Whether there are any.
    pub fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }

    /// The rules of a relation, in the order in which they apply: by name.
    pub fn rules_on(&self, relation: u32) -> &[Arc<RoutineInfo>] {
        self.rules.get(&relation).map_or(&[], Vec::as_slice)
    }

    /// All of them.
    pub fn rules(&self) -> impl Iterator<Item = &Arc<RoutineInfo>> {
        self.rules.values().flatten()
    }

    pub(crate) fn put_rule(&mut self, routine: &Arc<RoutineInfo>) {
        let Some(rule) = routine.rule() else { return };
        let of_relation = self.rules.entry(rule.relation).or_default();
        of_relation.push(routine.clone());
        of_relation.sort_by(|a, b| a.name.cmp(&b.name));
    }

    pub(crate) fn remove_rule(&mut self, routine: &RoutineInfo) {
        let Some(rule) = routine.rule() else { return };
        if let Some(of_relation) = self.rules.get_mut(&rule.relation) {
            of_relation.retain(|other| other.oid != routine.oid);
        }
        self.rules.retain(|_, of_relation| !of_relation.is_empty());
    }
}
