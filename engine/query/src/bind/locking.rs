//! Binds row locking clauses such as FOR UPDATE: which tables of a FROM clause are locked, and in which mode.
//!
//! The rows of a single table are locked during the scan if the scan evaluates all conditions. Otherwise the query gets a
//! [`Rel::Lock`], and the planner moves the locks there.

use sextant_catalog::TableInfo;
use sextant_expr::rel::{JoinKind, Rel, RowLocking};
use sextant_parser::ast;
use sextant_parser::ast::{LockStrength, LockingClause};
use sextant_session::ValueDomain;
use sextant_session::parse::spelled_lock;
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::{Scope, ScopeColumn};

/// The name of the hidden row ID column. It cannot collide, because no identifier contains a zero byte.
const ID_COLUMN: &str = "\0id";
/// The name of the hidden column that identifies a row's partition or child table.
const TABLE_COLUMN: &str = "\0table";

/// The locking clauses of a SELECT.
pub(super) struct Locks<'a> {
    clauses: &'a [LockingClause],
    /// Whether rows carry their IDs, even if not locked, so that a cursor can find them again.
    places: bool,
    /// Whether rows carry their IDs because the statement mentions a system column such as `ctid`.
    named: bool,
}

fn refused(message: String) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

impl<'a> Locks<'a> {
    pub(super) fn none() -> Locks<'static> {
        Locks { clauses: &[], places: false, named: false }
    }

    /// Collects the locking clauses of a SELECT. Fails with 0A000 if its output rows do not correspond to table rows.
    pub(super) fn of_select(clauses: &'a [LockingClause], select: &ast::Select) -> SqlResult<Locks<'a>> {
        let Some(first) = clauses.first() else { return Ok(Locks::none()) };
        let what = spelled_lock(first.strength);
        let with = match () {
            () if select.distinct.is_some() => Some("DISTINCT clause"),
            () if select.group_by.is_some() => Some("GROUP BY clause"),
            () if select.having.is_some() => Some("HAVING clause"),
            () => None,
        };
        if let Some(with) = with {
            return Err(refused(format!("{what} is not allowed with {with}")));
        }
        Ok(Locks { clauses, places: false, named: false })
    }

    /// Also requests row IDs for a cursor.
    pub(super) fn with_cursor_row_ids(self) -> Locks<'a> {
        Locks { places: true, ..self }
    }

    /// Also requests row IDs if the statement may reference system columns.
    pub(super) fn with_system_columns(&self, named: bool) -> Locks<'a> {
        Locks { named, ..*self }
    }

    /// Whether neither row locks nor a cursor's row IDs are requested.
    pub(super) fn requests_nothing(&self) -> bool {
        self.clauses.is_empty() && !self.places
    }

    /// Whether a cursor needs the row IDs.
    pub(super) fn needs_cursor_row_ids(&self) -> bool {
        self.places
    }

    /// Returns the locking clause as error messages spell it.
    pub(super) fn spelled(&self) -> &'static str {
        spelled_lock(self.clauses.first().map_or(LockStrength::Update, |clause| clause.strength))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.clauses.is_empty()
    }

    /// Returns the lock mode for the table with this alias. Among several clauses the strongest lock wins, and NOWAIT overrides
    /// SKIP LOCKED.
    pub(super) fn lock_for(&self, alias: &str) -> Option<RowLocking> {
        let names = |clause: &&LockingClause| {
            clause.of.is_empty() || clause.of.iter().any(|name| name.name() == alias)
        };
        let meant = || self.clauses.iter().filter(names);
        let lock = match meant().map(|clause| clause.strength).max()? {
            LockStrength::KeyShare => RowLock::KeyShare,
            LockStrength::Share => RowLock::Share,
            LockStrength::NoKeyUpdate => RowLock::NoKeyUpdate,
            LockStrength::Update => RowLock::Update,
        };
        let nowait = meant().any(|clause| clause.wait == ast::LockWait::Error);
        let skip_locked = !nowait && meant().any(|clause| clause.wait == ast::LockWait::Skip);
        let wait = if nowait || skip_locked { LockWait::NoWait } else { LockWait::Block };
        Some(RowLocking { lock, wait_policy: wait, skip_locked, skip_updated: false })
    }

    /// Returns a clause that applies the locking of the subquery `alias` to all tables in that subquery.
    pub(super) fn clause_for(&self, alias: &str) -> Option<LockingClause> {
        let RowLocking { lock, wait_policy: wait, skip_locked, .. } = self.lock_for(alias)?;
        let strength = match lock {
            RowLock::KeyShare => LockStrength::KeyShare,
            RowLock::Share => LockStrength::Share,
            RowLock::NoKeyUpdate => LockStrength::NoKeyUpdate,
            RowLock::Update => LockStrength::Update,
        };
        let wait = match wait {
            _ if skip_locked => ast::LockWait::Skip,
            LockWait::NoWait => ast::LockWait::Error,
            LockWait::Block => ast::LockWait::Block,
        };
        Some(LockingClause { strength, of: Vec::new(), wait, at: ast::SourcePosition(0) })
    }

    /// Builds the scan and the scope of a table in FROM, with locking and row IDs as required.
    pub(super) fn table(&self, table: std::sync::Arc<TableInfo>, alias: String) -> (Rel, Scope) {
        let mut scope = Scope::for_table(&table, &alias);
        if self.places || self.named {
            scope.columns.push(id_column(&table, &alias));
        }
        (self.scan(table, alias), scope)
    }

    /// Builds the scan of a table or of one of its partitions.
    pub(super) fn scan(&self, table: std::sync::Arc<TableInfo>, alias: String) -> Rel {
        let table = if self.named { table.with_ctids() } else { table };
        Rel::Table { table, locking: self.lock_for(&alias), alias, with_id: self.places || self.named }
    }

    /// Whether rows of a partitioned or inherited table carry their row ID and table OID.
    pub(super) fn needs_table_oids(&self) -> bool {
        self.named || self.places
    }

    /// Rejects a clause whose OF list names a relation that cannot be locked. A clause without OF skips such relations.
    pub(super) fn refuse(&self, alias: &str, what: &str) -> SqlResult<()> {
        match self.clauses.iter().any(|clause| clause.of.iter().any(|name| name.name() == alias)) {
            true => Err(refused(format!("{} cannot be applied to {what}", self.spelled()))),
            false => Ok(()),
        }
    }

    /// Rejects locking on the nullable side of an outer join.
    pub(super) fn refuse_nullable(&self, rel: &Rel, side: &Scope) -> SqlResult<()> {
        let is_locked = |alias: &str| {
            self.lock_for(alias).is_some() && side.columns.iter().any(|c| c.table_alias == alias)
        };
        if !self.is_empty() && has_locking_scan(rel, &is_locked) {
            let what = self.spelled();
            return Err(refused(format!("{what} cannot be applied to the nullable side of an outer join")));
        }
        Ok(())
    }

    /// Rejects a clause that names a relation that is not in FROM.
    pub(super) fn check_names(&self, scope: &Scope) -> SqlResult<()> {
        for clause in self.clauses {
            let what = spelled_lock(clause.strength);
            for name in &clause.of {
                if name.parts.len() > 1 {
                    return Err(SqlError::syntax(format!("{what} must specify unqualified relation names")));
                }
                let name = name.name();
                if !scope.columns.iter().any(|c| c.table_alias == name) {
                    return Err(SqlError::new(
                        sqlstate::UNDEFINED_TABLE,
                        format!("relation \"{name}\" in {what} clause not found in FROM clause"),
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Returns the hidden column that holds a table's row IDs.
pub(super) fn id_column(table: &TableInfo, alias: &str) -> ScopeColumn {
    ScopeColumn {
        table_alias: alias.to_owned(),
        name: ID_COLUMN.to_owned(),
        ty: SqlType::INT8,
        table_oid: table.oid,
        item_oid: table.oid,
        attnum: 0,
        is_qualified_only: true,
        is_function_value: false,
        target_use: None,
        virtual_value: None,
        domain: ValueDomain::Base,
    }
}

/// Returns the hidden column that holds the OID of each row's partition or child table.
pub(super) fn table_column(table: &TableInfo, alias: &str) -> ScopeColumn {
    ScopeColumn { name: TABLE_COLUMN.to_owned(), ..id_column(table, alias) }
}

/// Whether this is the hidden row ID column.
pub(super) fn is_id(column: &ScopeColumn) -> bool {
    column.name == ID_COLUMN
}

/// Whether this is the hidden table OID column.
pub(super) fn is_table(column: &ScopeColumn) -> bool {
    column.name == TABLE_COLUMN
}

/// Whether this is a hidden column, which no statement can name.
pub(super) fn is_hidden(column: &ScopeColumn) -> bool {
    column.name.starts_with('\0')
}

/// Whether a FROM item has a locking scan whose alias passes `test`, outside of subqueries that lock their own rows.
fn has_locking_scan(rel: &Rel, test: &dyn Fn(&str) -> bool) -> bool {
    match rel {
        Rel::Table { alias, locking, .. } => locking.is_some() && test(alias),
        Rel::Lock(_) | Rel::Limit { .. } => false,
        _ => {
            let mut found = false;
            rel.each_input(&mut |input| found = found || has_locking_scan(input, test));
            found
        }
    }
}

/// Makes the locks on tables whose rows are selected by `ctid` skip concurrently updated rows. A recheck could be wrong, because a
/// `ctid` can recur after several updates.
pub(super) fn skip_updated_rows(rel: &mut Rel, scope: &Scope) {
    for (n, column) in scope.columns.iter().enumerate() {
        if is_id(column) && selects_by_column(rel, n) {
            rel.each_table_mut(&mut |_, alias, locking| {
                if let Some(locking) = locking {
                    locking.skip_updated |= *alias == column.table_alias;
                }
            });
        }
    }
}

/// Whether the WHERE or ON conditions of a FROM clause require an equality on column `n`.
fn selects_by_column(rel: &Rel, n: usize) -> bool {
    match rel {
        Rel::Filter(input, condition) => condition.requires_equality_on(n) || selects_by_column(input, n),
        Rel::Join { kind: JoinKind::Inner, on: Some(on), .. } if on.requires_equality_on(n) => true,
        Rel::Join { left, right, .. } => match n.checked_sub(left.width()) {
            None => selects_by_column(left, n),
            Some(n) => selects_by_column(right, n),
        },
        _ => false,
    }
}
