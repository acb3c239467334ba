//! Row-level security policies.
//!
//! Invariant: a policy's conditions are stored like a view's query, together with the object that each name resolved to at
//! creation.

use std::sync::Arc;

use sextant_parser::ast;
use sextant_values::{Datum, SqlError, SqlResult};

use super::comment::ObjectAddress;
use super::view::{ViewDefinition, ViewInfo};
use crate::model::{CatalogSnapshot, TableInfo};
use crate::rows::CatalogRow;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// A table's ROW LEVEL SECURITY settings.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowSecurity {
    /// Whether policies restrict the rows that each role can access (ENABLE).
    pub enabled: bool,
    /// Whether policies also apply to the table's owner (FORCE).
    pub forced: bool,
}

/// The command that a policy applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PolicyCommand {
    All,
    /// SELECT, and any other statement that reads rows.
    Select,
    Insert,
    Update,
    Delete,
}

/// A policy's condition, represented as a one-column view on the table. The view has the table's OID.
pub type PolicyCondition = Arc<ViewInfo>;

/// The definition of a row-level security policy.
#[derive(Debug, Clone)]
pub struct PolicyInfo {
    pub oid: u32,
    /// The name, which is unique among the table's policies.
    pub name: String,
    /// The OID of the table.
    pub table: u32,
    pub command: PolicyCommand,
    /// True for a PERMISSIVE policy, false for a RESTRICTIVE one.
    pub permissive: bool,
    /// The OIDs of the roles that the policy applies to. 0 means PUBLIC.
    pub roles: Vec<u32>,
    /// The USING condition, which applies to existing rows.
    pub using: Option<PolicyCondition>,
    /// The WITH CHECK condition, which applies to new rows.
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
    /// Returns the command for the keyword in a FOR clause.
    pub fn from_keyword(word: &str) -> PolicyCommand {
        LETTERS.iter().find(|(.., known)| *known == word).map_or(PolicyCommand::All, |(command, ..)| *command)
    }

    /// Returns the letter stored in `pg_policy.polcmd`.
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

/// Wraps a definition as a policy condition on `table`.
pub fn new_policy_condition(table: u32, definition: ViewDefinition) -> PolicyCondition {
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

/// Parses the text in a `pg_policy` condition column. Returns `None` if it is not a stored condition.
pub fn parse_policy_condition(table: u32, stored: &str) -> Option<PolicyCondition> {
    let definition = stored.starts_with('[').then(|| ViewDefinition::from_stored(stored))?;
    definition.policy_condition().is_ok().then(|| new_policy_condition(table, definition))
}

impl ViewDefinition {
    /// Returns the expression of a policy condition, and the name by which it refers to the table.
    pub fn policy_condition(&self) -> SqlResult<(&ast::Expr, &str)> {
        let damaged = || SqlError::corrupt("a stored policy condition is malformed");
        let ast::QueryBody::Select(select) = &self.query()?.body else { return Err(damaged()) };
        match (&select.targets[..], &select.from[..]) {
            ([target], [ast::FromItem::Table { relation, .. }]) => Ok((&target.value, relation.name.name())),
            _ => Err(damaged()),
        }
    }
}

/// Returns a condition in the form stored in `pg_policy`.
pub fn policy_condition_datum(condition: Option<&PolicyCondition>) -> Datum {
    condition.map_or(Datum::Null, |condition| Datum::text(condition.definition.to_stored()))
}

impl PolicyInfo {
    /// Returns the policy's `pg_policy` row.
    pub fn to_catalog_row(&self) -> CatalogRow {
        let roles = self.roles.iter().map(u32::to_string).collect::<Vec<_>>().join(" ");
        let row = system_tables::PG_POLICY.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("polname", Datum::text(self.name.as_str())),
            ("polrelid", Datum::Oid(self.table)),
            ("polcmd", Datum::text(self.command.letter())),
            ("polpermissive", Datum::Bool(self.permissive)),
            ("polroles", Datum::text(roles)),
            ("polqual", policy_condition_datum(self.using.as_ref())),
            ("polwithcheck", policy_condition_datum(self.check.as_ref())),
        ]);
        (&system_tables::PG_POLICY, row)
    }

    /// Decodes a row written by [`PolicyInfo::to_catalog_row`].
    pub(crate) fn from_row(row: &SystemRow<'_>) -> PolicyInfo {
        let table = row.oid("polrelid");
        let read = |column: &str| {
            row.get(column)
                .as_str()
                .map(|stored| new_policy_condition(table, ViewDefinition::from_stored(stored)))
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

    /// Returns the USING and WITH CHECK conditions that are present.
    pub fn conditions(&self) -> impl Iterator<Item = &PolicyCondition> {
        self.using.iter().chain(&self.check)
    }

    /// Whether the policy depends on the relation `oid`, or on the given zero-based column of it.
    pub fn depends_on(&self, oid: u32, column: Option<usize>) -> bool {
        self.conditions().any(|condition| condition.definition.depends_on(oid, column))
    }
}

impl CatalogSnapshot {
    /// Returns the policies on a table, sorted by name.
    #[must_use]
    pub fn policies_on(&self, table: u32) -> &[Arc<PolicyInfo>] {
        self.policies_by_table.get(&table)
    }

    pub fn policy(&self, oid: u32) -> Option<&Arc<PolicyInfo>> {
        self.policies.get(&oid)
    }

    /// Returns all policies, ordered by table and name.
    pub fn policies(&self) -> impl Iterator<Item = &Arc<PolicyInfo>> {
        self.count_scan(self.policies.len());
        self.policies_by_table.all()
    }

    pub fn put_policy(&mut self, policy: &Arc<PolicyInfo>) {
        self.remove_policy(policy.oid);
        self.policies.insert(policy.oid, policy.clone());
        self.policies_by_table.insert(policy.table, policy, |a, b| a.name.cmp(&b.name));
    }

    pub(crate) fn remove_policy(&mut self, oid: u32) {
        if let Some(old) = self.policies.remove(&oid) {
            self.policies_by_table.remove(&old.table, &old);
        }
    }

    /// Describes a policy for messages, as in `policy p on table t`.
    pub fn describe_policy(&self, policy: &PolicyInfo) -> String {
        let table = self.table(policy.table).map_or("", |table| &table.name);
        format!("policy {} on table {table}", policy.name)
    }

    /// Returns `None` if row-level security does not apply to this role on this table. Otherwise returns whether the role owns the
    /// table.
    pub fn row_security_applies(&self, table: &TableInfo, role: u32) -> Option<bool> {
        let passes =
            || self.is_superuser(role) || self.authority().role(role).is_some_and(|role| role.bypass_rls);
        let security = self.row_security_of(table);
        if !security.enabled || passes() {
            return None;
        }
        let owns = self.has_ownership(role, ObjectAddress::Relation(table.oid, 0));
        (!owns || security.forced).then_some(owns)
    }
}
