//! Policies of row-level security, by the tables that they are on.
//!
//! What must hold: a policy's conditions are kept as a view's query is, with what each name meant when they were made.

use std::sync::Arc;

use sextant_parser::ast;
use sextant_values::{Datum, SqlError, SqlResult};

use super::comment::Commented;
use super::view::{ViewDefinition, ViewInfo};
use crate::model::{CatalogView, TableInfo};
use crate::rows::Row;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// What ALTER TABLE ... ROW LEVEL SECURITY has said of a table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowSecurity {
    /// ENABLE: policies say which rows there are for whom.
    pub enabled: bool,
    /// FORCE: also for its owner.
    pub forced: bool,
}

/// The statements that a policy is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PolicyCommand {
    /// ALL.
    All,
    /// SELECT, and whatever reads.
    Select,
    /// INSERT.
    Insert,
    /// UPDATE.
    Update,
    /// DELETE.
    Delete,
}

/// A condition of a policy: a view of one column over the table, with the table's OID.
pub type PolicyCondition = Arc<ViewInfo>;

/// A policy.
#[derive(Debug, Clone)]
pub struct PolicyInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name, the only one among the table's policies.
    pub name: String,
    /// The table.
    pub table: u32,
    /// FOR.
    pub command: PolicyCommand,
    /// AS PERMISSIVE, not RESTRICTIVE.
    pub permissive: bool,
    /// TO; 0 is everybody.
    pub roles: Vec<u32>,
    /// USING: over rows that there are.
    pub using: Option<PolicyCondition>,
    /// WITH CHECK: over new rows.
    pub check: Option<PolicyCondition>,
}

const LETTERS: [(PolicyCommand, &str, &str); 5] = [
    (PolicyCommand::All, "*", "all"),
    (PolicyCommand::Select, "r", "select"),
    (PolicyCommand::Insert, "a", "insert"),
    (PolicyCommand::Update, "w", "update"),
    (PolicyCommand::Delete, "d", "delete"),
];

impl PolicyCommand {
    /// As FOR names it.
    pub fn named(word: &str) -> PolicyCommand {
        LETTERS.iter().find(|(.., known)| *known == word).map_or(PolicyCommand::All, |(command, ..)| *command)
    }

    /// As `pg_policy.polcmd` has it.
    pub fn letter(self) -> &'static str {
        LETTERS.iter().find(|(command, ..)| *command == self).map_or("*", |(_, letter, _)| letter)
    }

    fn of_letter(letter: &str) -> PolicyCommand {
        LETTERS
            .iter()
            .find(|(_, known, _)| *known == letter)
            .map_or(PolicyCommand::All, |(command, ..)| *command)
    }
}

/// A condition on a table.
pub fn condition(table: u32, definition: ViewDefinition) -> PolicyCondition {
    Arc::new(ViewInfo {
        oid: table,
        namespace: 0,
        schema: String::new(),
        name: String::new(),
        columns: Vec::new(),
        definition: Arc::new(definition),
        options: Vec::new(),
    })
}

/// The condition that a column of `pg_policy` shows; `None` for text that is none.
pub fn shown_condition(table: u32, stored: &str) -> Option<PolicyCondition> {
    let definition = stored.starts_with('[').then(|| ViewDefinition::read(stored))?;
    definition.condition().is_ok().then(|| condition(table, definition))
}

impl ViewDefinition {
    /// The expression of a policy's condition, and what it calls the table.
    pub fn condition(&self) -> SqlResult<(&ast::Expr, &str)> {
        let damaged = || SqlError::corrupt("a policy's condition is none");
        let ast::QueryBody::Select(select) = &self.query()?.body else { return Err(damaged()) };
        match (&select.targets[..], &select.from[..]) {
            ([target], [ast::FromItem::Table { relation, .. }]) => Ok((&target.value, relation.name.name())),
            _ => Err(damaged()),
        }
    }
}

/// A condition as `pg_policy` has it.
pub fn condition_text(condition: Option<&PolicyCondition>) -> Datum {
    condition.map_or(Datum::Null, |condition| Datum::text(condition.definition.stored()))
}

impl PolicyInfo {
    /// Its row in `pg_policy`.
    pub fn row(&self) -> Row {
        let roles = self.roles.iter().map(u32::to_string).collect::<Vec<_>>().join(" ");
        let row = system_tables::PG_POLICY.row(&[
            ("oid", Datum::Oid(self.oid)),
            ("polname", Datum::text(self.name.as_str())),
            ("polrelid", Datum::Oid(self.table)),
            ("polcmd", Datum::text(self.command.letter())),
            ("polpermissive", Datum::Bool(self.permissive)),
            ("polroles", Datum::text(roles)),
            ("polqual", condition_text(self.using.as_ref())),
            ("polwithcheck", condition_text(self.check.as_ref())),
        ]);
        (&system_tables::PG_POLICY, row)
    }

    /// What [`PolicyInfo::row`] wrote.
    pub(crate) fn of_row(row: &SystemRow<'_>) -> PolicyInfo {
        let table = row.oid("polrelid");
        let read = |column: &str| {
            row.get(column).as_str().map(|stored| condition(table, ViewDefinition::read(stored)))
        };
        PolicyInfo {
            oid: row.oid("oid"),
            name: row.text("polname"),
            table,
            command: PolicyCommand::of_letter(&row.text("polcmd")),
            permissive: row.flag("polpermissive"),
            roles: row.text("polroles").split(' ').filter_map(|oid| oid.parse().ok()).collect(),
            using: read("polqual"),
            check: read("polwithcheck"),
        }
    }

    /// Its conditions.
    pub fn conditions(&self) -> impl Iterator<Item = &PolicyCondition> {
        self.using.iter().chain(&self.check)
    }

    /// Whether it looks at a relation, or at a column of it (from 0).
    pub fn looks_at(&self, oid: u32, column: Option<usize>) -> bool {
        self.conditions().any(|condition| condition.definition.looks_at(oid, column))
    }
}

impl CatalogView {
    /// The policies on a table, by name.
    #[must_use]
    pub fn policies_on(&self, table: u32) -> &[Arc<PolicyInfo>] {
        self.policies.get(&table).map_or(&[], Vec::as_slice)
    }

    /// All policies.
    pub fn policies(&self) -> impl Iterator<Item = &Arc<PolicyInfo>> {
        self.policies.values().flatten()
    }

    pub fn put_policy(&mut self, policy: &Arc<PolicyInfo>) {
        self.remove_policy(policy.oid);
        let of_table = self.policies.entry(policy.table).or_default();
        of_table.push(policy.clone());
        of_table.sort_by(|a, b| a.name.cmp(&b.name));
    }

    pub(crate) fn remove_policy(&mut self, oid: u32) {
        self.policies.values_mut().for_each(|of_table| of_table.retain(|other| other.oid != oid));
        self.policies.retain(|_, of_table| !of_table.is_empty());
    }

    /// `policy p on table t`
    pub fn policy_shown(&self, policy: &PolicyInfo) -> String {
        let table = self.table(policy.table).map_or("", |table| &table.name);
        format!("policy {} on table {table}", policy.name)
    }

    /// Whether policies choose the rows of a table for a role; and whether that is its owner.
    pub fn is_secured(&self, table: &TableInfo, role: u32) -> Option<bool> {
        let passes = || self.is_superuser(role) || self.role(role).is_some_and(|role| role.bypass_rls);
        if !table.security.enabled || passes() {
            return None;
        }
        let owns = self.owns(role, Commented::Relation(table.oid, 0));
        (!owns || table.security.forced).then_some(owns)
    }
}
