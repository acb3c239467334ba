//! FOR UPDATE and its kin: which tables of a FROM clause are locked, how, and where.
//!
//! The rows of a single table are locked as they are found. Above a join or a sort they are locked as they are given:
//! each table carries the id of its row along in a column that no statement can name.

use std::collections::BTreeMap;

use sextant_catalog::TableInfo;
use sextant_parser::ast;
use sextant_parser::ast::{LockStrength, LockingClause};
use sextant_tables::txn::{LockWait, RowLock};
use sextant_values::{RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::rel::{LockMark, Marked, Rel, RowLocking};
use super::{Binder, Scope, ScopeColumn};
use crate::expr::Expr;

/// The name of the column with a row's id. No identifier holds a zero byte.
const ID_COLUMN: &str = "\0id";
/// The name of the column with the table, of several, that a row is in.
const TABLE_COLUMN: &str = "\0table";
/// The name of the column with the whole row of what has no ids.
const COPY_COLUMN: &str = "\0copy";

/// The locking clauses of a SELECT.
pub(super) struct Locks<'a> {
    clauses: &'a [LockingClause],
    /// Rows are locked above what FROM makes.
    above: bool,
    /// Rows say where they are, locked or not: a cursor is to find them again.
    places: bool,
    /// The same for a statement that names `ctid` or its kin.
    named: bool,
}

fn refused(message: String) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

impl<'a> Locks<'a> {
    pub(super) fn none() -> Locks<'static> {
        Locks { clauses: &[], above: false, places: false, named: false }
    }

    /// Those of a SELECT; 0A000 where it gives something else than rows of tables.
    pub(super) fn of_select(
        clauses: &'a [LockingClause],
        select: &ast::Select,
        is_sorted: bool,
    ) -> SqlResult<Locks<'a>> {
        let Some(first) = clauses.first() else { return Ok(Locks::none()) };
        let what = spelled(first.strength);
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

    /// The same for a cursor.
    pub(super) fn with_places(self) -> Locks<'a> {
        Locks { places: true, ..self }
    }

    /// The same for a statement that may name them.
    pub(super) fn naming_places(&self, named: bool) -> Locks<'a> {
        Locks { named, ..*self }
    }

    /// Whether rows are given with their places.
    pub(super) fn gives_places(&self) -> bool {
        self.above || self.places
    }

    /// Nothing is wanted of the rows.
    pub(super) fn is_nothing(&self) -> bool {
        self.clauses.is_empty() && !self.places
    }

    /// A cursor wants to know where rows are.
    pub(super) fn wants_places(&self) -> bool {
        self.places
    }

    /// What was asked for, as messages name it.
    pub(super) fn spelled(&self) -> &'static str {
        spelled(self.clauses.first().map_or(LockStrength::Update, |clause| clause.strength))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.clauses.is_empty()
    }

    /// How the table of this name is locked: of several clauses the strongest lock, and NOWAIT before SKIP LOCKED.
    pub(super) fn of(&self, alias: &str) -> Option<RowLocking> {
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
        Some(RowLocking { lock, wait, skip_locked })
    }

    /// A clause that says the same of all tables of a query that has this name.
    pub(super) fn clause_for(&self, alias: &str) -> Option<LockingClause> {
        let RowLocking { lock, wait, skip_locked } = self.of(alias)?;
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
        Some(LockingClause { strength, of: Vec::new(), wait, at: ast::At(0) })
    }

    /// A table of FROM, and its columns.
    pub(super) fn table(&self, table: std::sync::Arc<TableInfo>, alias: String) -> (Rel, Scope) {
        let mut scope = Scope::of_table(&table, &alias);
        let with_id = self.above || self.places || self.named;
        if with_id {
            scope.columns.push(id_column(&table, &alias));
        }
        let locking = self.here(&alias);
        (Rel::Table { table, alias, locking, with_id }, scope)
    }

    /// How the tables in FROM are locked as they are found.
    pub(super) fn here(&self, alias: &str) -> Option<RowLocking> {
        if self.above { None } else { self.of(alias) }
    }

    /// Whether rows of several tables say where they are.
    pub(super) fn marks_parts(&self) -> bool {
        self.above || self.named
    }

    /// Refuses to lock what has no rows of its own, if a clause names it. A clause that names nothing does not mean it.
    pub(super) fn refuse(&self, alias: &str, what: &str) -> SqlResult<()> {
        match self.clauses.iter().any(|clause| clause.of.iter().any(|name| name.name() == alias)) {
            true => Err(refused(format!("{} cannot be applied to {what}", self.spelled()))),
            false => Ok(()),
        }
    }

    /// Refuses what would not be found again under its name.
    pub(super) fn refuse_above(&self, what: &str) -> SqlResult<()> {
        match self.above {
            true => Err(refused(format!("{} together with {what} in FROM is not supported", self.spelled()))),
            false => Ok(()),
        }
    }

    /// Has what cannot be locked come along whole, where rows beside it may be judged again.
    pub(super) fn copied(&self, (rel, mut scope): (Rel, Scope), alias: &str) -> (Rel, Scope) {
        if !self.above {
            return (rel, scope);
        }
        let types: Vec<SqlType> = scope.columns.iter().map(|column| column.ty).collect();
        let columns = || (0..types.len()).map(Expr::Column);
        let whole = Expr::Row(RowShape::anonymous(&types).into(), columns().collect());
        let rel = Rel::Project(Box::new(rel), columns().chain([whole]).collect());
        scope.columns.push(ScopeColumn {
            table: alias.to_owned(),
            name: COPY_COLUMN.to_owned(),
            ty: SqlType::RECORD,
            table_oid: 0,
            attnum: 0,
            merged: true,
        });
        (Rel::Copied(Box::new(rel), alias.to_owned()), scope)
    }

    /// Refuses to lock rows that an outer join may leave out.
    pub(super) fn refuse_nullable(&self, side: &[ScopeColumn]) -> SqlResult<()> {
        if !self.is_empty() && side.iter().any(|c| c.name == ID_COLUMN && self.of(&c.table).is_some()) {
            let what = self.spelled();
            return Err(refused(format!("{what} cannot be applied to the nullable side of an outer join")));
        }
        Ok(())
    }

    /// Refuses a clause that names what FROM does not have.
    pub(super) fn check_names(&self, scope: &Scope) -> SqlResult<()> {
        for clause in self.clauses {
            let what = spelled(clause.strength);
            for name in &clause.of {
                if name.parts.len() > 1 {
                    return Err(SqlError::syntax(format!("{what} must specify unqualified relation names")));
                }
                let name = name.name();
                if !scope.columns.iter().any(|c| c.table == name) {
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

/// A locking clause as messages name it.
pub(crate) fn spelled(strength: LockStrength) -> &'static str {
    match strength {
        LockStrength::KeyShare => "FOR KEY SHARE",
        LockStrength::Share => "FOR SHARE",
        LockStrength::NoKeyUpdate => "FOR NO KEY UPDATE",
        LockStrength::Update => "FOR UPDATE",
    }
}

/// The column with the ids of a table's rows.
pub(super) fn id_column(table: &TableInfo, alias: &str) -> ScopeColumn {
    ScopeColumn {
        table: alias.to_owned(),
        name: ID_COLUMN.to_owned(),
        ty: SqlType::INT8,
        table_oid: table.oid,
        attnum: 0,
        merged: true,
    }
}

/// The column with the OIDs of the tables that the rows of a divided one are in.
pub(super) fn table_column(table: &TableInfo, alias: &str) -> ScopeColumn {
    ScopeColumn { name: TABLE_COLUMN.to_owned(), ..id_column(table, alias) }
}

/// True for the column with the ids of a table's rows.
pub(super) fn is_id(column: &ScopeColumn) -> bool {
    column.name == ID_COLUMN
}

/// True for the one with the tables that they are in.
pub(super) fn is_table(column: &ScopeColumn) -> bool {
    column.name == TABLE_COLUMN
}

/// True for a column that no statement can name.
pub(super) fn is_hidden(column: &ScopeColumn) -> bool {
    column.name.starts_with('\0')
}

impl Binder<'_> {
    /// What is locked above FROM, or found again there. The columns that say where it is come behind the `at` that are shown: first the
    /// ids, then those of `scope` that are given, too.
    pub(super) fn lock_marks(
        &self,
        scope: &Scope,
        locks: &Locks<'_>,
        at: usize,
    ) -> SqlResult<(Vec<LockMark>, Vec<usize>)> {
        let (mut marks, mut behind) = (Vec::new(), Vec::new());
        if !locks.above {
            return Ok((marks, behind));
        }
        let ids: Vec<&ScopeColumn> = scope.columns.iter().filter(|column| is_id(column)).collect();
        for (n, id) in ids.iter().enumerate() {
            let missing = || SqlError::internal("a table of FROM is not in the catalog");
            let own = self.view.table(id.table_oid).cloned().ok_or_else(missing)?;
            let (tables, table) = match scope.hidden(Some(&id.table), is_table) {
                Some(column) => {
                    let parts = self.view.spread(&own).into_iter().flat_map(|parts| parts.leaves());
                    let place = at + ids.len() + behind.len();
                    behind.push(column);
                    (parts.map(|(part, _)| (part.oid, part)).collect(), Some(place))
                }
                None => (BTreeMap::from([(0, own)]), None),
            };
            let of = Marked::Rows { tables, table, locking: locks.of(&id.table) };
            marks.push(LockMark { alias: id.table.clone(), column: at + n, of });
        }
        if marks.is_empty() {
            return Ok((marks, behind));
        }
        for (n, column) in scope.columns.iter().enumerate().filter(|(_, column)| column.name == COPY_COLUMN) {
            let place = at + ids.len() + behind.len();
            marks.push(LockMark { alias: column.table.clone(), column: place, of: Marked::Copy });
            behind.push(n);
        }
        Ok((marks, behind))
    }
}
