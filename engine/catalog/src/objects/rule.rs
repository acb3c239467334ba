//! User-defined rewrite rules, which run actions in addition to or instead of an INSERT, UPDATE or DELETE. In
//! memory, each is a routine with a reserved name.

use std::sync::Arc;

use sextant_values::SqlType;

use crate::{CatalogSnapshot, Relation, RoutineInfo, TriggerEventSet};

/// The prefix of a rule's routine name. The relation's OID and the rule's name follow it.
const RULE: &str = "rule ";

/// The definition of a rewrite rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleInfo {
    /// The OID of the table or view.
    pub relation: u32,
    /// The command that the rule applies to: INSERT, UPDATE or DELETE.
    pub event: TriggerEventSet,
    /// Whether the actions replace the original statement (DO INSTEAD).
    pub instead: bool,
    /// The WHERE condition, as SQL text that may refer to `old` and `new`.
    pub condition: Option<String>,
    /// The rule's actions as SQL text.
    pub actions: Vec<String>,
    /// The enabled state, as its `ev_enabled` letter: `O`, `D`, `R` or `A`.
    pub state: String,
    /// The column names that the rule's text uses with `old` and `new`, by position. A dropped column has an empty name.
    pub known: Vec<String>,
}

impl RuleInfo {
    /// Returns the name of the routine that stores a rule.
    #[must_use]
    pub fn routine_name(relation: u32, name: &str) -> String {
        format!("{RULE}{relation} {name}")
    }

    /// Returns the `ev_type` code of the rule's event.
    #[must_use]
    pub fn ev_type(&self) -> &'static str {
        match self.event {
            TriggerEventSet::UPDATE => "2",
            TriggerEventSet::INSERT => "3",
            _ => "4",
        }
    }

    /// Returns the relation's columns that the rule can refer to: the name in the rule's text, the position and the type.
    pub fn referenceable_columns(&self, view: &CatalogSnapshot) -> Vec<(String, usize, SqlType)> {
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
    /// Returns the user-visible name of the rule that this routine stores.
    #[must_use]
    pub fn rule_name(&self) -> &str {
        let rest = self.name.strip_prefix(RULE).unwrap_or(&self.name);
        rest.split_once(' ').map_or(rest, |(_, name)| name)
    }
}

impl CatalogSnapshot {
    /// Whether the database has any rewrite rules.
    pub fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }

    /// Returns a relation's rules in the order in which they apply, which is by name.
    pub fn rules_on(&self, relation: u32) -> &[Arc<RoutineInfo>] {
        self.rules.get(&relation)
    }

    /// Returns all rewrite rules.
    pub fn rules(&self) -> impl Iterator<Item = &Arc<RoutineInfo>> {
        self.rules.all()
    }
}
