//! The binder: names to columns, operators to functions, everything typed, parameters inferred. It makes the logical
//! tree ([`Rel`]) that the planner turns into a plan.
//!
//! | module | binds |
//! | --- | --- |
//! | `expr`, `predicate`, `operator`, `call` | expressions |
//! | `array` | arrays and rows: how they are made, and what is in them |
//! | `coerce` | conversions, and the types of literals and parameters |
//! | `collation` | what text is ordered by |
//! | `from`, `select`, `query`, `set`, `with`, `recursive` | queries |
//! | `subquery` | sub-queries in expressions, comparisons of rows |
//! | `around` | names that mean columns of a query around |
//! | `presence` | whole rows on the nullable side of outer joins |
//! | `rows` | functions that give rows |
//! | `routine`, `variables` | calls of routines that users made; what can be named within one |
//! | `aggregate`, `grouping`, `window`, `frame` | what is computed over many rows |
//! | `made`, `made_cast` | aggregates and conversions that users made |
//! | `locking` | FOR UPDATE and its kin |
//! | `insert`, `conflict` | INSERT, and its ON CONFLICT |
//! | `instead` | changes of views that triggers make |
//! | `dml`, `merge`, `assign` | UPDATE and DELETE; MERGE; what SET gives |
//! | `partition` | partitioned tables, and where rows of a table lie |
//! | `trigger`, `system_trigger` | what fires when rows change |
//! | `rules` | generated columns and CHECK constraints, expressions of indexes |
//! | `alter` | what ALTER TABLE makes of rows that are there |
//! | `rule` | actions of rules (CREATE RULE) |
//! | `view`, `view_rows` | views, written through and read |
//! | `notes` | what a definition's names and values are |
//! | `domain` | what values of domains go through |
//! | `types` | names of types, and types that users made |
//! | `foreign` | what foreign keys want of a change |
//! | `uses` | what a statement needs rights for |
//! | `policy` | row-level security |
//! | `verify` | stored definitions, for `sextant check` |

mod aggregate;
mod alter;
mod around;
mod array;
mod assign;
mod call;
mod coerce;
mod collation;
mod common;
mod conflict;
mod dml;
mod domain;
pub mod expr;
mod figure;
mod foreign;
mod frame;
mod from;
mod grouping;
mod insert;
mod instead;
mod locking;
mod made;
mod made_cast;
mod merge;
mod named;
mod notes;
mod operator;
mod partition;
mod policy;
mod predicate;
mod presence;
mod query;
mod recursive;
mod rel;
mod routine;
mod row_fields;
mod rows;
mod rule;
mod rules;
mod select;
mod set;
pub mod subquery;
mod system_columns;
mod system_trigger;
mod trigger;
mod types;
mod uses;
mod variables;
mod verify;
mod view;
mod view_rows;
mod window;
mod with;

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

pub use aggregate::AggregateCall;
pub use collation::find_collation;
pub use common::CommonQuery;
pub use conflict::{OnConflict, deferrable_arbiter, no_arbiter};
pub use dml::{BoundDelete, BoundUpdate, Found};
pub use figure::figured_name;
pub use foreign::{Link, Linked, Referential, same_keys};
pub use frame::{Distance, Edge, Frame, Offset};
pub use insert::{BoundInsert, Source, columns_named};
pub use instead::BoundInstead;
pub(crate) use locking::spelled as spelled_lock;
pub use made::{MadeAggregate, MadeSteps, Step};
pub use merge::{BoundMerge, MergeAction, When};
pub(crate) use notes::{Notes, place_of};
pub use partition::Leaves;
pub use policy::{Guards, PolicyCheck};
pub use rel::{JoinKind, LockMark, Marked, Rel, RowLocking, SetOperation, SortKey, WorkingTable};
pub use routine::{is_polymorphic, not_a_variable, target_of};
pub use rule::rule_variables;
pub use rules::{Above, Check, Membership, Rules};
use sextant_catalog::{
    CatalogView, ColumnInfo, Commented, PG_CATALOG, Relation, TableInfo, TypeInfo, ViewInfo, identifiers,
    limits,
};
use sextant_parser::ast;
use sextant_parser::ast::At;
use sextant_tables::txn::TableLock;
use sextant_values::types::ARRAY_OF;
use sextant_values::{RowShape, SqlError, SqlResult, SqlType, sqlstate};
pub use system_columns::is_system_column;
pub(crate) use system_trigger::ALL as SYSTEM_TRIGGERS;
pub use system_trigger::SystemTrigger;
pub use trigger::{BoundTrigger, Does, Triggers};
pub use types::{Declared, find_type, undefined_type};
pub use variables::{GivenTable, Names as VariableNames, Use, VariableType, Variables, unassigned};
pub use view_rows::view_columns;
pub use window::{Windowed, Windowing};
pub use with::BoundChange;

use super::expr::{EvalCx, Expr, RowsItem};
use super::{Column, OpenDatabase, SessionContext};

/// An expression with its type. A literal string or NULL, and a parameter nobody gave a type, have type unknown.
#[derive(Debug, Clone)]
pub struct Typed {
    pub expr: Expr,
    pub ty: SqlType,
    /// Where its text starts, if it stands in the statement's.
    at: Option<At>,
    /// Where COLLATE gives its collation.
    explicit: Option<At>,
}

impl Typed {
    pub fn new(expr: Expr, ty: SqlType) -> Typed {
        Typed { expr, ty, at: None, explicit: None }
    }
}

/// A column that a query may name.
#[derive(Debug, Clone)]
pub struct ScopeColumn {
    /// The table's alias or name.
    pub table: String,
    pub name: String,
    pub ty: SqlType,
    pub table_oid: u32,
    pub attnum: i16,
    /// Merged into another by USING: found only with its table's name, and not part of `*`.
    pub merged: bool,
}

/// The columns of an input row, in order.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub columns: Vec<ScopeColumn>,
    /// Those that `*` means where that is not all that are not merged, in order.
    order: Option<Vec<usize>>,
    /// The tables that an outer join may leave out: their whole row is NULL then.
    left_out: Vec<String>,
}

/// A bound query.
#[derive(Debug, Clone)]
pub struct BoundQuery {
    pub rel: Rel,
    pub columns: Vec<Column>,
}

/// A sub-query of an expression.
#[derive(Debug, Clone)]
pub struct Subquery {
    pub rel: Rel,
    pub kind: SubqueryKind,
    /// The type of its column.
    pub ty: SqlType,
}

/// What is wanted of a subquery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubqueryKind {
    /// One value; 21000 for several rows.
    Scalar,
    /// Whether there is a row.
    Exists,
    /// All values of its column, to look others up in.
    List,
    /// The same as an array's elements.
    Elements,
    /// An array of its rows.
    Array,
}

/// See the module. One per statement.
pub struct Binder<'a> {
    db: Option<&'a OpenDatabase>,
    pub ctx: &'a SessionContext,
    pub view: Arc<CatalogView>,
    /// The text that the places in trees refer to; `None` while what the catalog keeps is bound.
    source: Option<&'a str>,
    /// That text has `ctid` or its kin in it, so rows are read with their places.
    names_places: bool,
    /// The rows that are looked at are those that an INSERT has written.
    sees_inserted: bool,
    /// Types of the parameters as far as they are known.
    pub params: Vec<Option<SqlType>>,
    /// Those that were declared as types that users made.
    declared: Vec<Option<Arc<TypeInfo>>>,
    /// Subqueries found on the way.
    pub subqueries: Vec<Subquery>,
    /// Tables used, to be locked: with true when rows are changed or locked.
    pub tables: Vec<(u32, TableLock)>,
    /// Queries around the one that is being bound, the innermost last; and where the items of its FROM begin among them.
    around: Vec<around::Around>,
    from_base: usize,
    /// The names that may stand for whole rows in queries with outer joins.
    whole_rows: HashSet<String>,
    /// How many sub-queries of expressions are around.
    within_expressions: usize,
    /// What is bound now lies in CASE or COALESCE, and may never be evaluated.
    is_conditional: bool,
    /// Changes of rows in WITH, in order, and how many sub-queries come before each.
    pub changes: Vec<(Arc<CommonQuery>, BoundChange, usize)>,
    /// Queries of WITH that can be named here, the innermost last.
    common: Vec<with::Common>,
    /// Aggregates of the query being bound, where they are allowed.
    aggregates: Option<Vec<AggregateCall>>,
    /// Why there are none where they are not.
    no_aggregate: &'static str,
    /// Functions of the select list being bound that give rows, where they are allowed.
    sets: Option<Vec<RowsItem>>,
    /// Why there are none where they are not.
    no_sets: &'static str,
    /// The fields of rows without a type of their own that queries give, by the modifier of `record`.
    records: BTreeMap<i32, Arc<RowShape>>,
    /// Window functions of the query being bound, where they are allowed, and why there are none where that has another reason.
    windows: Option<window::Windows>,
    no_window: &'static str,
    depth: usize,
    /// Of a cursor: the tables whose rows' ids come behind the columns.
    pub places: Vec<u32>,
    /// The views whose queries are being bound, the innermost last.
    within: Vec<Arc<ViewInfo>>,
    /// Of a view that is being made.
    recorder: Option<view::Recorder>,
    /// Of the text of a definition that is being made.
    pub spellings: Option<sextant_catalog::stored_expr::Spellings>,
    /// Of a definition that is written back.
    notes: Option<RefCell<Notes>>,
    /// What the routine around the statement names, and what of it was used: a parameter each.
    pub variables: Option<Arc<Variables>>,
    pub used: Vec<Use>,
    /// Functions of SQL whose expressions are being bound, one within the other.
    direct: usize,
    /// Why the last values have no collation whose own ones do not agree.
    disagreement: RefCell<Option<SqlError>>,
    /// Whose rights count for the statement, and for what is being bound.
    session: uses::Whose,
    whose: uses::Whose,
    uses: RefCell<uses::Uses>,
    /// Nobody asks for the query's rows: it is a new view's.
    pub is_described: bool,
    /// Whether `session_replication_role` is `replica`, once something depends on that.
    pub is_replica: OnceCell<bool>,
}

impl<'a> Binder<'a> {
    pub fn new(
        db: &'a OpenDatabase,
        ctx: &'a SessionContext,
        view: Arc<CatalogView>,
        declared: &[u32],
    ) -> SqlResult<Binder<'a>> {
        let of_user = |oid: u32| view.type_info(oid).map(|info| info.value_type());
        let of_array = |oid: u32| of_user(oid.checked_sub(ARRAY_OF)?)?.array();
        let known = |oid: &u32| match *oid {
            0 | sextant_values::oids::UNKNOWN => Ok(None),
            oid => of_array(oid)
                .or_else(|| SqlType::from_stored_oid(oid).or_else(|| of_user(oid)))
                .map(Some)
                .ok_or_else(|| {
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {oid} does not exist"))
                }),
        };
        let params = declared.iter().map(known).collect::<SqlResult<_>>()?;
        let declared = declared.iter().map(|oid| view.type_info(*oid).cloned()).collect();
        let whose = uses::counting(&view, ctx.role());
        Ok(Binder { db: Some(db), params, declared, session: whose, whose, ..Binder::detached(ctx, view) })
    }

    /// Of expressions that look at nothing but a row.
    pub(crate) fn detached(ctx: &'a SessionContext, view: Arc<CatalogView>) -> Binder<'a> {
        Binder {
            db: None,
            ctx,
            view,
            source: None,
            names_places: false,
            sees_inserted: false,
            params: Vec::new(),
            declared: Vec::new(),
            subqueries: Vec::new(),
            tables: Vec::new(),
            around: Vec::new(),
            from_base: 0,
            whole_rows: HashSet::new(),
            within_expressions: 0,
            is_conditional: false,
            changes: Vec::new(),
            common: Vec::new(),
            aggregates: None,
            no_aggregate: "aggregate functions are not allowed here",
            sets: None,
            records: BTreeMap::new(),
            no_sets: "set-returning functions are not allowed here",
            windows: None,
            no_window: "",
            depth: 0,
            places: Vec::new(),
            within: Vec::new(),
            recorder: None,
            spellings: None,
            notes: None,
            variables: None,
            used: Vec::new(),
            direct: 0,
            disagreement: RefCell::new(None),
            session: None,
            whose: None,
            uses: RefCell::default(),
            is_described: false,
            is_replica: OnceCell::new(),
        }
    }

    /// The same for the trees of this text: errors say where in it they are.
    #[must_use]
    pub fn of_text(self, source: &'a str) -> Binder<'a> {
        let names_places = system_columns::are_named(source);
        Binder { source: Some(source), names_places, ..self }
    }

    /// An error with its place, unless it has one already.
    fn placed(&self, error: SqlError, at: impl Into<Option<At>>) -> SqlError {
        let place = self.source.zip(at.into()).filter(|_| error.position.is_none());
        match place.and_then(|(source, at)| position(source, at.0 as usize)) {
            Some(position) => error.position(position),
            None => error,
        }
    }

    /// Binds what the catalog keeps of a definition: it needs no rights, and its places are not the statement's.
    fn stored<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        self.with_rights_of(None, |binder| binder.apart_from_text(f))
    }

    /// Binds what does not stand in the statement's text.
    fn apart_from_text<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        let (source, variables, notes) = (self.source.take(), self.variables.take(), self.notes.take());
        let result = f(self);
        (self.source, self.variables, self.notes) = (source, variables, notes);
        result
    }

    /// For evaluating constants.
    fn eval_cx(&self) -> EvalCx<'_> {
        let cx = self.db.map_or_else(|| EvalCx::detached(self.ctx), |db| EvalCx::new(db, self.ctx, &[]));
        cx.with_view(&self.view)
    }

    /// The types of all parameters; one that nothing says a type of is 42P18.
    pub fn finish_params(&self) -> SqlResult<Vec<SqlType>> {
        let all = self.params.iter().enumerate().map(|(n, ty)| {
            ty.ok_or_else(|| {
                SqlError::new(
                    sqlstate::INDETERMINATE_DATATYPE,
                    format!("could not determine data type of parameter ${}", n + 1),
                )
            })
        });
        all.collect()
    }

    /// A relation by a name in the statement: in its schema, else along the search path, pg_catalog first.
    pub fn find(&self, name: &ast::ObjectName) -> SqlResult<Option<Relation>> {
        let found = self.find_parts(name.schema(), name.name())?;
        if let Some(found) = &found {
            self.note_in(|notes| {
                notes.relations.insert(name.at.0, found.oid());
            });
        }
        Ok(found)
    }

    /// As [`Binder::find`].
    pub fn find_parts(&self, schema: Option<&str>, name: &str) -> SqlResult<Option<Relation>> {
        if let Some(meant) = self.meant(schema, name) {
            return Ok(Some(meant));
        }
        if let Some(oid) = schema.and_then(sextant_catalog::stored_expr::relation_of_schema) {
            return Ok(self.view.relation(oid).cloned());
        }
        let found = find_relation(&self.view, self.ctx, schema, name)?;
        if let Some(found) = &found {
            self.note_relation(schema, name, found);
        }
        Ok(found)
    }

    /// A table that must be there, noted for locking.
    pub fn table(&mut self, name: &ast::ObjectName, lock: TableLock) -> SqlResult<Arc<TableInfo>> {
        let table = match self.find(name)? {
            Some(Relation::Table(table)) => table,
            Some(other) => return Err(self.placed(wrong_kind(&other), name.at)),
            None => return Err(self.placed(undefined_table(name), name.at)),
        };
        if lock != TableLock::AccessShare && table.is_system() && self.session.is_some() {
            return Err(self.view.denied(Commented::Relation(table.oid, 0)));
        }
        if lock != TableLock::AccessShare && table.is_system() {
            return Err(SqlError::new(
                sqlstate::INSUFFICIENT_PRIVILEGE,
                format!("permission denied: \"{}\" is a system catalog", table.name),
            ));
        }
        if table.materialized.is_some() && lock != TableLock::AccessShare {
            let what = if lock == TableLock::RowShare { "lock rows in" } else { "change" };
            let message = format!("cannot {what} materialized view \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        self.view.require_readable(&table)?;
        self.tables.push((table.oid, lock));
        Ok(table)
    }

    fn nested<T>(&mut self, f: impl FnOnce(&mut Self) -> SqlResult<T>) -> SqlResult<T> {
        limits::check(self.depth, limits::QUERY_DEPTH_MAX, "too many queries within queries")?;
        self.depth += 1;
        let sets = self.sets.take();
        let result = self.without_windows("", f);
        self.sets = sets;
        self.depth -= 1;
        result
    }
}

/// A relation by name.
pub fn find_relation(
    view: &CatalogView,
    ctx: &SessionContext,
    schema: Option<&str>,
    name: &str,
) -> SqlResult<Option<Relation>> {
    if let Some(schema) = schema {
        return Ok(ctx.schema_named(view, schema)?.and_then(|n| view.find(n, name)).cloned());
    }
    if let Some(found) = view.find(PG_CATALOG, name) {
        return Ok(Some(found.clone()));
    }
    for namespace in ctx.path(view) {
        if let Some(found) = view.find(namespace, name) {
            return Ok(Some(found.clone()));
        }
    }
    Ok(None)
}

/// A byte offset as a count of characters from 1.
pub fn position(source: &str, at: usize) -> Option<usize> {
    source.get(..at).map(|before| before.chars().count() + 1)
}

pub fn undefined_table(name: &ast::ObjectName) -> SqlError {
    let message = format!("relation \"{}\" does not exist", identifiers::shown(name));
    SqlError::new(sqlstate::UNDEFINED_TABLE, message)
}

fn wrong_kind(relation: &Relation) -> SqlError {
    let (_, name) = relation.name();
    let article = if matches!(relation, Relation::Index(_)) { "an" } else { "a" };
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{name}\" is not a table"))
        .detail(format!("It is {article} {}.", relation.word()))
}

pub fn undefined_column(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist"))
}

impl ScopeColumn {
    /// One that no name means.
    fn unnamed(ty: SqlType) -> ScopeColumn {
        ScopeColumn { table: String::new(), name: String::new(), ty, table_oid: 0, attnum: 0, merged: true }
    }
}

impl Scope {
    /// The columns of a table under an alias.
    pub fn of_table(table: &TableInfo, alias: &str) -> Scope {
        Scope::of_columns(&table.columns, alias, table.oid)
    }

    /// The columns of a table that is being described.
    pub(crate) fn of_columns(columns: &[ColumnInfo], alias: &str, oid: u32) -> Scope {
        let columns = columns.iter().enumerate().map(|(n, c)| ScopeColumn {
            table: alias.to_owned(),
            name: if c.dropped { String::new() } else { c.name.clone() },
            ty: c.ty,
            table_oid: oid,
            attnum: n as i16 + 1,
            merged: c.dropped,
        });
        Scope { columns: columns.collect(), ..Scope::default() }
    }

    /// The columns that `*` means.
    fn shown(&self) -> Vec<usize> {
        let all = || (0..self.columns.len()).filter(|n| !self.columns[*n].merged).collect();
        self.order.clone().unwrap_or_else(all)
    }

    /// Lets `*` begin with these, and leave out what was merged into them.
    fn show_first(&mut self, first: Vec<usize>) {
        let shown = self.shown().into_iter().filter(|n| !self.columns[*n].merged && !first.contains(n));
        let order = first.iter().copied().chain(shown.collect::<Vec<_>>()).collect();
        self.order = Some(order);
    }

    /// The columns of two relations side by side.
    fn beside(mut self, right: Scope) -> Scope {
        if self.order.is_some() || right.order.is_some() {
            let (width, mut order) = (self.columns.len(), self.shown());
            order.extend(right.shown().into_iter().map(|n| n + width));
            self.order = Some(order);
        }
        self.columns.extend(right.columns);
        self.left_out.extend(right.left_out);
        self
    }

    /// Whether rows of that name lie in several tables, and say in which.
    fn is_spread(&self, table: &str) -> bool {
        self.hidden(Some(table), locking::is_table).is_some()
    }

    /// A column of a table's rows that no statement can name, if they are read with it.
    fn hidden(&self, table: Option<&str>, is_it: fn(&ScopeColumn) -> bool) -> Option<usize> {
        let is_its = |column: &ScopeColumn| table.is_none_or(|table| column.table == table);
        self.columns.iter().position(|column| is_it(column) && is_its(column))
    }

    /// A column by name.
    pub fn find(&self, table: Option<&str>, name: &str) -> SqlResult<usize> {
        let fits = |c: &ScopeColumn| match table {
            Some(table) => c.table == table && c.name == name,
            None => c.name == name && !c.merged,
        };
        let mut found = self.columns.iter().enumerate().filter(|(_, c)| fits(c)).map(|(n, _)| n);
        match (found.next(), found.next(), table) {
            (Some(n), None, _) => Ok(n),
            (Some(_), Some(_), _) => Err(SqlError::new(
                sqlstate::AMBIGUOUS_COLUMN,
                format!("column reference \"{name}\" is ambiguous"),
            )),
            (None, _, None) => Err(undefined_column(name)),
            (None, _, Some(table)) if self.columns.iter().any(|c| c.table == table) => Err(SqlError::new(
                sqlstate::UNDEFINED_COLUMN,
                format!("column {table}.{name} does not exist"),
            )),
            (None, _, Some(table)) => Err(SqlError::new(
                sqlstate::UNDEFINED_TABLE,
                format!("missing FROM-clause entry for table \"{table}\""),
            )),
        }
    }

    /// The OID of the one table of that name, or of the only one.
    pub fn table_oid(&self, table: Option<&str>) -> Option<u32> {
        let is_meant = |c: &&ScopeColumn| c.table_oid != 0 && table.is_none_or(|table| c.table == table);
        let mut found = self.columns.iter().filter(is_meant);
        let first = found.next()?;
        found.all(|c| (c.table_oid, &c.table) == (first.table_oid, &first.table)).then_some(first.table_oid)
    }

    /// A column as an expression.
    pub fn typed(&self, n: usize) -> Typed {
        Typed::new(Expr::Column(n), self.columns[n].ty)
    }
}
