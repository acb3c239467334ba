//! Column names in statements that combine a rule with a SQL-standard function body.
//!
//! The body's part uses the names that the columns had when the function was created. The rule's part names relations by OID, and
//! uses the current names of their columns. It may also read columns that were added after the function.

use sextant_catalog::{Relation, stored_expr};
use sextant_parser::ast::ObjectName;

use super::{Binder, ScopeColumn};

/// The beginning of the name under which a rule reads a column that the function body does not know.
const ADDED_COLUMN_PREFIX: &str = "*added column ";

/// Returns the name under which a rule reads the column with this 0-based index, if the function body does not know it.
pub(super) fn added_column_name(index: usize) -> String {
    format!("{ADDED_COLUMN_PREFIX}{}*", index + 1)
}

impl ScopeColumn {
    /// Whether the column has a name of its own, which `table.*` requires.
    pub(super) fn is_named(&self) -> bool {
        !(self.name.is_empty() || self.is_qualified_only && self.name.starts_with(ADDED_COLUMN_PREFIX))
    }
}

impl Binder<'_> {
    /// Returns the name by which the statement being bound refers to each column of a relation, and whether the statement's author
    /// could see that column.
    pub(crate) fn column_names_in_statement(&self, relation: &Relation) -> Vec<(String, bool)> {
        let recorded = self.recorded_columns(relation.oid());
        let name =
            |(n, column): (usize, &sextant_catalog::ColumnInfo)| match recorded.map(|names| names.get(n)) {
                None => (column.name.clone(), !column.dropped),
                Some(Some(name)) => (name.clone(), !column.dropped),
                Some(None) => (added_column_name(n), false),
            };
        relation.columns().iter().enumerate().map(name).collect()
    }

    /// Runs `bind` for the relation `name`. If the name comes from a rule, the relation's columns have their current names.
    pub(super) fn with_names_for<T>(&mut self, name: &ObjectName, bind: impl FnOnce(&mut Self) -> T) -> T {
        if stored_expr::relation_oid_in_name(name).is_none() {
            return bind(self);
        }
        let variables = self.variables.take();
        let bound = bind(self);
        self.variables = variables;
        bound
    }
}
