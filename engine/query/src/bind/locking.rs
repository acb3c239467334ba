//! Binds row locking clauses such as FOR UPDATE: which tables of a FROM clause are locked, in which mode, and where in the plan.
//!
//! The rows of a single table are locked during the scan. With a join or a sort, a plan node above the join or sort locks the rows
//! as they are returned, and each table passes its row IDs to that node in a hidden column.

use std::collections::BTreeMap;

use sextant_catalog::TableInfo;
use sextant_parser::ast;
use sextant_parser::ast::{LockStrength, LockingClause};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::rel::{JoinKind, LockMark, LockMarkKind, Rel, RowLocking};
use super::{Binder, Scope, ScopeColumn, ValueDomain};
use crate::expr::Expr;
use crate::parse::spelled_lock;

/// The name of the hidden row ID column. It cannot collide, because no identifier contains a zero byte.
const ID_COLUMN: &str = "\0id";
/// The name of the hidden column that identifies a row's partition or child table.
const TABLE_COLUMN: &str = "\0table";
/// The name of the hidden column that holds a whole-row copy, for relations without row IDs.
const COPY_COLUMN: &str = "\0copy";

/// The locking clauses of a SELECT.
pub(super) struct Locks<'a> {
    clauses: &'a [LockingClause],
    /// Whether rows are locked above the join or sort instead of during the scan.
    above: bool,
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
        Locks { clauses: &[], above: false, places: false, named: false }
    }

    /// Collects the locking clauses of a SELECT. Fails with 0A000 if its output rows do not correspond to table rows.
    pub(super) fn of_select(
        clauses: &'a [LockingClause],
        select: &ast::Select,
        is_sorted: bool,
    ) -> SqlResult<Locks<'a>> {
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
        let is_single = !matches!(&select.from[..], [ast::FromItem::Join { .. }]) && select.from.len() == 1;
        Ok(Locks { clauses, above: is_sorted || !is_single, places: false, named: false })
    }

    /// Also requests row IDs for a cursor.
    pub(super) fn with_cursor_row_ids(self) -> Locks<'a> {
        Locks { places: true, ..self }
    }

    /// Also requests row IDs if the statement may reference system columns.
    pub(super) fn with_system_columns(&self, named: bool) -> Locks<'a> {
        Locks { named, ..*self }
    }

    /// Whether the query's output includes row IDs.
    pub(super) fn outputs_row_ids(&self) -> bool {
        self.above || self.places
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
        let with_id = self.above || self.places || self.named;
        if with_id {
            scope.columns.push(id_column(&table, &alias));
        }
        let locking = self.scan_lock(&alias);
        (Rel::Table { table, alias, locking, with_id }, scope)
    }

    /// Returns the lock to take during the scan, or `None` if rows are locked later or not at all.
    pub(super) fn scan_lock(&self, alias: &str) -> Option<RowLocking> {
        if self.above { None } else { self.lock_for(alias) }
    }

    /// Whether rows of a partitioned or inherited table carry their row ID and table OID.
    pub(super) fn needs_table_oids(&self) -> bool {
        self.above || self.named
    }

    /// Rejects a clause whose OF list names a relation that cannot be locked. A clause without OF skips such relations.
    pub(super) fn refuse(&self, alias: &str, what: &str) -> SqlResult<()> {
        match self.clauses.iter().any(|clause| clause.of.iter().any(|name| name.name() == alias)) {
            true => Err(refused(format!("{} cannot be applied to {what}", self.spelled()))),
            false => Ok(()),
        }
    }

    /// Rejects a FROM construct that hides table aliases, if rows must be locked above the join.
    pub(super) fn refuse_above(&self, what: &str) -> SqlResult<()> {
        match self.above {
            true => Err(refused(format!("{} together with {what} in FROM is not supported", self.spelled()))),
            false => Ok(()),
        }
    }

    /// Adds a whole-row copy to a relation that cannot be locked, for rechecking the join after a locked row has changed.
    pub(super) fn with_row_copy(&self, (rel, mut scope): (Rel, Scope), alias: &str) -> (Rel, Scope) {
        if !self.above {
            return (rel, scope);
        }
        let types: Vec<SqlType> = scope.columns.iter().map(|column| column.ty).collect();
        let columns = || (0..types.len()).map(Expr::Column);
        let whole = Expr::Row(RowShape::anonymous(&types).into(), columns().collect());
        let rel = Rel::Project(Box::new(rel), columns().chain([whole]).collect());
        scope.columns.push(ScopeColumn {
            table_alias: alias.to_owned(),
            name: COPY_COLUMN.to_owned(),
            ty: SqlType::RECORD,
            table_oid: 0,
            item_oid: 0,
            attnum: 0,
            is_qualified_only: true,
            domain: ValueDomain::Base,
        });
        (Rel::RowCopy(Box::new(rel), alias.to_owned()), scope)
    }

    /// Rejects locking on the nullable side of an outer join.
    pub(super) fn refuse_nullable(&self, side: &[ScopeColumn]) -> SqlResult<()> {
        if !self.is_empty()
            && side.iter().any(|c| c.name == ID_COLUMN && self.lock_for(&c.table_alias).is_some())
        {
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

impl Binder<'_> {
    /// Builds the row marks ([`LockMark`]) with which rows are locked or rechecked after the FROM clause has been evaluated. The
    /// marks' columns follow the `at` visible output columns: first the row IDs, then the other hidden columns of `scope`. Also
    /// returns the indexes of those hidden columns.
    pub(super) fn lock_marks(
        &self,
        (rel, scope): (&mut Rel, &Scope),
        locks: &Locks<'_>,
        at: usize,
    ) -> SqlResult<(Vec<LockMark>, Vec<usize>)> {
        let (mut marks, mut behind) = (Vec::new(), Vec::new());
        // In PostgreSQL an updated row has a new `ctid`, so it no longer matches the one by which it was selected.
        let by_ctid = scope
            .columns
            .iter()
            .enumerate()
            .filter(|(n, column)| is_id(column) && selects_by_column(rel, *n));
        let by_ctid: Vec<&str> = by_ctid.map(|(_, column)| column.table_alias.as_str()).collect();
        if !locks.above {
            if !by_ctid.is_empty() && !locks.is_empty() {
                skip_updated_rows(rel);
            }
            return Ok((marks, behind));
        }
        let ids: Vec<&ScopeColumn> = scope.columns.iter().filter(|column| is_id(column)).collect();
        for (n, id) in ids.iter().enumerate() {
            let missing = || SqlError::internal("a table in FROM is missing from the catalog");
            let own = self.catalog_snapshot.table(id.table_oid).cloned().ok_or_else(missing)?;
            let (tables, table) = match scope.hidden(Some(&id.table_alias), is_table) {
                Some(column) => {
                    let parts = self
                        .catalog_snapshot
                        .expand_hierarchy(&own)
                        .into_iter()
                        .flat_map(|parts| parts.leaf_partitions());
                    let place = at + ids.len() + behind.len();
                    behind.push(column);
                    (parts.map(|(part, _)| (part.oid, part)).collect(), Some(place))
                }
                None => (BTreeMap::from([(0, own)]), None),
            };
            let skip_updated = by_ctid.contains(&id.table_alias.as_str());
            let locking =
                locks.lock_for(&id.table_alias).map(|locking| RowLocking { skip_updated, ..locking });
            let of = LockMarkKind::Rows { tables, table, locking };
            marks.push(LockMark { alias: id.table_alias.clone(), row_identity_column: at + n, kind: of });
        }
        if marks.is_empty() {
            return Ok((marks, behind));
        }
        for (n, column) in scope.columns.iter().enumerate().filter(|(_, column)| column.name == COPY_COLUMN) {
            let place = at + ids.len() + behind.len();
            marks.push(LockMark {
                alias: column.table_alias.clone(),
                row_identity_column: place,
                kind: LockMarkKind::Copy,
            });
            behind.push(n);
        }
        Ok((marks, behind))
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

/// Makes the locking scans of one table and its partitions skip concurrently updated rows.
fn skip_updated_rows(rel: &mut Rel) {
    match rel {
        Rel::Table { locking: Some(locking), .. } => locking.skip_updated = true,
        Rel::Filter(input, _) | Rel::Project(input, _) | Rel::SecurityBarrier(input, _) => {
            skip_updated_rows(input)
        }
        Rel::Partitions { inputs, .. } => inputs.iter_mut().for_each(skip_updated_rows),
        _ => {}
    }
}
