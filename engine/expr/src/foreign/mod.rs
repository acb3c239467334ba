//! Scans of foreign tables, and the SQL that a server runs for them.
//!
//! A scan is a source of rows like a function in FROM. The planner hands it the conditions, the columns and the
//! limit that the server can apply, and treats it as any other such source afterwards. A join or a grouping that the
//! server computes is a scan too (`derived`).

mod derived;
mod remote_sql;

use std::sync::Arc;

pub use remote_sql::{RemoteSql, remote_literal, with_remote_format};
use sextant_catalog::{
    CatalogSnapshot, ForeignKind, ForeignObject, ForeignTable, TableInfo, quote_if_needed,
};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::rel::{Rel, RowLocking};
use crate::{ColumnMapping, DomainConstraints, Expr, FunctionScanItem, RowsSource, SortKey};

/// A foreign table as one statement uses it.
#[derive(Debug)]
pub struct ForeignRelation {
    pub table: Arc<TableInfo>,
    pub definition: ForeignTable,
    pub server: ForeignObject,
    /// The role whose user mapping applies: the current one, or the owner of a view.
    pub role: u32,
    /// The zero-based columns whose values from the server must satisfy domain constraints.
    pub domains: Vec<(usize, Arc<DomainConstraints>)>,
}

/// Reads the value of a Boolean option.
pub fn boolean_option(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "on" => Some(true),
        "false" | "off" => Some(false),
        _ => None,
    }
}

/// Quotes a name for a server, whose keywords may differ from this engine's.
fn quoted(name: &str) -> String {
    let shown = quote_if_needed(name);
    if shown.starts_with('"') { shown } else { format!("\"{shown}\"") }
}

impl ForeignRelation {
    /// Looks up the table's server. The binder adds the domains.
    pub fn new(view: &CatalogSnapshot, table: Arc<TableInfo>, role: u32) -> SqlResult<ForeignRelation> {
        let missing = || SqlError::corrupt(format!("foreign table \"{}\" has no server", table.name));
        let definition = view.foreign_table(table.oid).ok_or_else(missing)?;
        let server = view.foreign_object(ForeignKind::Server, definition.server).ok_or_else(missing)?;
        Ok(ForeignRelation { table, definition, server, role, domains: Vec::new() })
    }

    /// Returns an option of the table, or else of its server.
    fn option(&self, name: &str) -> Option<&str> {
        self.definition.options.get(name).or_else(|| self.server.options.get(name))
    }

    /// Returns `fetch_size` or `batch_size`, if it is set.
    pub fn size_option(&self, name: &str) -> Option<usize> {
        self.option(name)?.trim().parse().ok().filter(|size| *size > 0)
    }

    /// Fails with 55000 if `updatable` or `truncatable` is off. `what` is the plural of the refused operation.
    pub fn check_allowed(&self, option: &str, what: &str) -> SqlResult<()> {
        if self.option(option).and_then(boolean_option) != Some(false) {
            return Ok(());
        }
        let message = format!("foreign table \"{}\" does not allow {what}", self.table.name);
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message))
    }

    /// Returns the table's qualified name on the server, as SQL.
    pub fn remote_name(&self) -> String {
        let options = &self.definition.options;
        let schema = options.get("schema_name").unwrap_or(&self.table.schema);
        format!("{}.{}", quoted(schema), quoted(options.get("table_name").unwrap_or(&self.table.name)))
    }

    /// Returns the name of a zero-based column on the server, as SQL.
    pub fn remote_column(&self, n: usize) -> String {
        let renamed = self.definition.column_options.get(&n).and_then(|options| options.get("column_name"));
        quoted(renamed.unwrap_or(&self.table.columns[n].name))
    }

    /// Returns the zero-based columns that are not dropped.
    pub fn live_columns(&self) -> Vec<usize> {
        self.table.live_columns().map(|(n, _)| n).collect()
    }

    /// Returns a select list with these columns, which is not empty even if they are.
    pub fn remote_list(&self, columns: &[usize]) -> String {
        match columns {
            [] => "NULL".to_owned(),
            _ => columns.iter().map(|n| self.remote_column(*n)).collect::<Vec<_>>().join(", "),
        }
    }
}

/// A scan of a foreign table. Its rows have all columns of the table, with NULL in those that are not fetched.
#[derive(Debug, Clone)]
pub struct ForeignScan {
    pub relation: Arc<ForeignRelation>,
    pub alias: String,
    /// Whether each row ends with a text column, which holds a condition that only this row satisfies on the server.
    pub with_id: bool,
    pub locking: Option<RowLocking>,
    /// The zero-based columns that are fetched.
    pub columns: Vec<usize>,
    /// The WHERE, ORDER BY and LIMIT clauses.
    pub clauses: RemoteSql,
    conditions: Vec<Expr>,
    has_limit: bool,
    /// Whether `clauses` starts with a join or a subquery, which stands in place of the table.
    is_derived: bool,
}

impl ForeignScan {
    /// Creates a scan of all rows and columns.
    pub fn new(relation: Arc<ForeignRelation>, alias: String, locking: Option<RowLocking>) -> ForeignScan {
        let columns = relation.live_columns();
        let clauses = RemoteSql::default();
        ForeignScan {
            relation,
            alias,
            with_id: false,
            locking,
            columns,
            clauses,
            conditions: Vec::new(),
            has_limit: false,
            is_derived: false,
        }
    }

    /// Creates a scan that locks and identifies the rows that a statement changes.
    pub fn of_target(relation: Arc<ForeignRelation>, alias: String) -> ForeignScan {
        let locking = RowLocking {
            lock: RowLock::Update,
            wait_policy: LockWait::Block,
            skip_locked: false,
            skip_updated: false,
        };
        ForeignScan { with_id: true, ..ForeignScan::new(relation, alias, Some(locking)) }
    }

    pub fn width(&self) -> usize {
        self.relation.table.columns.len() + usize::from(self.with_id)
    }

    pub fn into_rel(self) -> Rel {
        let form = ColumnMapping::Values(self.width());
        Rel::Functions(vec![FunctionScanItem { source: RowsSource::Foreign(Box::new(self)), form }], false)
    }

    /// Returns the scan that the items of a function scan consist of, if they do.
    pub fn of(items: &[FunctionScanItem]) -> Option<&ForeignScan> {
        match items {
            [FunctionScanItem { source: RowsSource::Foreign(scan), .. }] => Some(scan),
            _ => None,
        }
    }

    /// Like [`ForeignScan::of`], mutably.
    pub fn of_mut(items: &mut [FunctionScanItem]) -> Option<&mut ForeignScan> {
        match items {
            [FunctionScanItem { source: RowsSource::Foreign(scan), .. }] => Some(scan),
            _ => None,
        }
    }

    /// Leaves a condition to the server, if that gives it the same meaning. Returns whether it does.
    pub fn push_condition(&mut self, condition: &Expr) -> bool {
        let lead = if self.conditions.is_empty() { " WHERE " } else { " AND " };
        let is_pushed = !self.has_limit && self.clauses.push_condition(lead, condition, &self.relation);
        self.conditions.extend(is_pushed.then(|| condition.clone()));
        is_pushed
    }

    /// Returns the conditions that the server evaluates.
    pub fn conditions(&self) -> &[Expr] {
        &self.conditions
    }

    /// Asks the server for only the first rows in the order of `keys`, if it sorts alike. The caller still sorts
    /// them, and applies the limit and the offset.
    pub fn push_limit(&mut self, keys: &[SortKey], limit: &Expr, offset: Option<&Expr>) {
        self.has_limit = self.has_limit || self.clauses.push_limit(keys, (limit, offset), &self.relation);
    }

    /// Returns the query for the server, with `clauses` as the text of [`ForeignScan::clauses`].
    pub fn query(&self, clauses: &str) -> String {
        let id = if self.with_id { ", tableoid, ctid" } else { "" };
        let lock = self.locking.map_or("", |locking| match locking.lock {
            RowLock::KeyShare => " FOR KEY SHARE",
            RowLock::Share => " FOR SHARE",
            RowLock::NoKeyUpdate => " FOR NO KEY UPDATE",
            RowLock::Update => " FOR UPDATE",
        });
        let wait = match self.locking {
            Some(RowLocking { skip_locked: true, .. }) => " SKIP LOCKED",
            Some(RowLocking { wait_policy: LockWait::NoWait, .. }) => " NOWAIT",
            _ => "",
        };
        format!("{}{clauses}{lock}{wait}", self.query_head(id))
    }

    /// Returns the query up to its clauses, with `more` after the fetched columns.
    fn query_head(&self, more: &str) -> String {
        let name = if self.is_derived { String::new() } else { self.relation.remote_name() };
        format!("SELECT {}{more} FROM {name}", self.relation.remote_list(&self.columns))
    }
}
