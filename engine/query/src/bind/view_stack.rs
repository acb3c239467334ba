//! Combines the definitions of automatically updatable views, from the one that a statement names down to the relation that it
//! writes to.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, FIRST_USER_OID, PrivilegeSet, Relation, ViewInfo};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_functions::shown_default;
use sextant_parser::ast;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::locking::{id_column, table_column};
use super::privileges::{PrivilegeRole, WritePath};
use super::row_filter::RowFilter;
use super::view::{DmlKind, single_relation_query};
use super::{Binder, BoundCheck, Scope, undefined_table};

/// The combined definition of a stack of updatable views over one relation.
#[derive(Debug)]
pub(crate) struct ViewStack {
    /// The table below the views, or a view whose rules or INSTEAD OF triggers take the write.
    pub(super) base: Relation,
    /// The name of the outermost view.
    name: String,
    verb: DmlKind,
    /// The columns of the outermost view, as expressions over the base relation's row.
    pub(super) exprs: Vec<Expr>,
    /// The columns of the outermost view, with the domains of the table columns that they show.
    pub(crate) columns: Vec<ColumnInfo>,
    /// The views, innermost first.
    views: Vec<StackedView>,
    /// Whether the innermost view names the table with ONLY.
    pub(super) only: bool,
    /// The WITH CHECK OPTION conditions, innermost view first.
    pub(super) checks: Vec<BoundCheck>,
    /// The relations below the outermost view, for recording privileges.
    way: WritePath,
    /// The role whose privileges apply to the base relation.
    pub(super) whose: PrivilegeRole,
    /// The column defaults of the views, which override those of the base relation.
    pub(crate) defaults: Vec<ViewDefault>,
}

/// What one view of a stack hides.
#[derive(Debug)]
struct StackedView {
    name: String,
    /// The WHERE condition, over the base relation's row.
    condition: Option<Expr>,
    is_barrier: bool,
}

/// The default that a view gives to a column of the base relation.
#[derive(Debug)]
pub(crate) struct ViewDefault {
    pub(crate) base_column: usize,
    pub(crate) view_column: ColumnInfo,
    pub(super) value: Expr,
}

impl ViewStack {
    /// Returns a stack without views, which shows the columns in the base relation's `scope`.
    fn of_base(
        base: Relation,
        (only, whose): (bool, PrivilegeRole),
        verb: DmlKind,
        scope: &Scope,
    ) -> ViewStack {
        ViewStack {
            base,
            name: String::new(),
            verb,
            exprs: (0..scope.columns.len()).map(Expr::Column).collect(),
            columns: Vec::new(),
            views: Vec::new(),
            only,
            checks: Vec::new(),
            way: WritePath::default(),
            whose,
            defaults: Vec::new(),
        }
    }

    /// Rewrites an expression over the outermost view into one over the base relation's row.
    pub(super) fn over_base(&self, mut expr: Expr) -> Expr {
        expr.substitute_columns(&self.exprs);
        expr
    }

    /// Maps a column of the outermost view to the base relation's column. Fails with 0A000 if a view computes the column.
    pub(crate) fn column(&self, n: usize) -> SqlResult<usize> {
        let why = match self.exprs[n] {
            Expr::Column(column) if column < self.base.columns().len() => return Ok(column),
            Expr::Column(_) => "View columns that refer to system columns are not updatable.",
            _ => "View columns that are not columns of their base relation are not updatable.",
        };
        let what = if self.verb == DmlKind::Insert { "insert into" } else { "update" };
        let message = format!("cannot {what} column \"{}\" of view \"{}\"", self.columns[n].name, self.name);
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).detail(why))
    }

    /// Whether the views reference system columns, which follow the table's own.
    pub(super) fn uses_system_columns(&self) -> bool {
        let conditions = self.conditions().map(|(_, condition)| condition);
        self.exprs.iter().chain(conditions).any(|expr| self.reads_system_column(expr))
    }

    /// Returns the name and the condition of each view that has one, innermost first.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = (&str, &Expr)> {
        self.views.iter().filter_map(|view| Some((view.name.as_str(), view.condition.as_ref()?)))
    }

    /// Adds the conditions of the views to a filter, in their security levels.
    pub(super) fn add_conditions(&self, filter: &mut RowFilter) {
        self.views.iter().for_each(|view| filter.add_view(view.condition.clone(), view.is_barrier));
    }

    fn reads_system_column(&self, expr: &Expr) -> bool {
        expr.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if *n >= self.base.columns().len()))
    }
}

impl Binder<'_> {
    /// Resolves a view down to the relation that its own query reads.
    fn unfold_once(&mut self, view: &Arc<ViewInfo>, verb: DmlKind) -> SqlResult<ViewStack> {
        let base = match single_relation_query(view.definition.query()?) {
            Ok((_, base, _)) => self.inside_view(view, |binder| binder.find_relation(&base.name))?,
            Err(_) => None,
        };
        self.unfold(view, (verb, base.map(|base| base.oid())), false, (None, PrivilegeSet::NONE))
    }

    /// Returns the relation that an automatically updatable view reads, and its column for each of the view's that is updatable.
    pub(crate) fn updatable_columns(&mut self, view: &Arc<ViewInfo>) -> Option<(u32, Vec<Option<usize>>)> {
        let stack = self.unfold_once(view, DmlKind::Delete).ok()?;
        Some((stack.base.oid(), (0..stack.exprs.len()).map(|n| stack.column(n).ok()).collect()))
    }

    /// Checks that a view's own query is automatically updatable, whether or not the relation below it is.
    pub fn check_own_query_updatable(&mut self, view: &Arc<ViewInfo>) -> SqlResult<()> {
        self.unfold_once(view, DmlKind::Update).map(drop)
    }

    /// Checks that a view is automatically updatable. The error explains why it is not.
    pub fn check_updatable(&mut self, view: &Arc<ViewInfo>) -> SqlResult<()> {
        self.unfold(view, (DmlKind::Update, None), false, (None, PrivilegeSet::NONE)).map(|_| ())
    }

    /// Resolves the view that a statement writes to, down to the relation `base` or else to its table. Records that the statement
    /// `needs` these privileges on each relation on the way.
    pub(super) fn unfold_target(
        &mut self,
        view: &Arc<ViewInfo>,
        (verb, needs): (DmlKind, PrivilegeSet),
        base: Option<u32>,
    ) -> SqlResult<(ViewStack, WritePath)> {
        let used = self.use_target(view.oid, needs);
        let mut stack = self.unfold(view, (verb, base), false, (used, needs))?;
        let mut way = WritePath(vec![(used, None)]);
        way.0.append(&mut stack.way.0);
        Ok((stack, way))
    }

    /// Returns the columns of a view that a statement writes to.
    pub(super) fn target_scope(&self, view: &ViewInfo, alias: &str, way: &WritePath) -> Scope {
        let mut scope = Scope::of_columns(&view.columns, alias, view.oid);
        self.apply_recorded_column_names(view.oid, &mut scope);
        scope.mark_as_target(way.named_target());
        scope
    }

    /// Resolves an updatable view down to the view `last`, or else to its table. `cascaded` means that an outer view's check option
    /// also applies to this view.
    /// `used` holds the index of the view's entry in the required privileges, and the privileges that the statement needs.
    fn unfold(
        &mut self,
        view: &Arc<ViewInfo>,
        (verb, last): (DmlKind, Option<u32>),
        cascaded: bool,
        used: (Option<usize>, PrivilegeSet),
    ) -> SqlResult<ViewStack> {
        if view.oid < FIRST_USER_OID {
            let message = format!("permission denied for view {}", view.name);
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        let query = view.definition.query()?;
        let (select, ast::RelationName { name, only }, alias) =
            single_relation_query(query).map_err(|why| not_updatable(view, verb, why))?;
        self.table_locks.push((view.oid, TableLock::RowExclusive));
        let cascaded = cascaded || view.check_option() == Some("cascaded");
        let is_checked = cascaded || view.check_option().is_some();
        let stack = self.inside_view(view, |binder| {
            let found = binder.find_relation(name)?.ok_or_else(|| undefined_table(name))?;
            let shown = alias.map_or(name.name(), |alias| &alias.name).to_owned();
            let base = binder.use_base_relation(found.oid(), used.1, used.0);
            let (below, mut scope) = match &found {
                Relation::View(inner) => {
                    binder.table_locks.push((inner.oid, TableLock::RowExclusive));
                    let below = (last != Some(inner.oid))
                        .then(|| binder.unfold(inner, (verb, last), cascaded, (base, used.1)))
                        .transpose()?;
                    (below, Scope::of_columns(&inner.columns, &shown, inner.oid))
                }
                _ => {
                    let table = binder.resolve_table(name, TableLock::RowExclusive)?;
                    let mut scope = binder.scope_of_stored_row(&table, &shown)?;
                    if binder.uses_system_columns && verb != DmlKind::Insert {
                        scope.columns.push(id_column(&table, &shown));
                        if binder
                            .parts_for(&table, verb)
                            .is_some_and(|parts| !(*only && parts.is_inheritance))
                        {
                            scope.columns.push(table_column(&table, &shown));
                        }
                    }
                    (None, scope)
                }
            };
            binder.apply_recorded_column_names(found.oid(), &mut scope);
            scope.mark_as_target(base);
            let scope = binder.alias_relation((&found, name.at), (Rel::SingleRow, scope), alias)?.1;
            binder.aggregates = Some(Vec::new());
            binder.windows = Some(super::window::Windows::default());
            let sees_inserted = std::mem::replace(&mut binder.sees_inserted, verb == DmlKind::Insert);
            let outer_sets = binder.sets.replace(Vec::new());
            let outputs = binder.outputs(&select.targets, &scope);
            let sets = std::mem::replace(&mut binder.sets, outer_sets);
            let own = select.filter.as_ref().map(|condition| {
                let typed = binder.expr(condition, &scope)?;
                binder.condition(typed, "WHERE")
            });
            binder.sees_inserted = sees_inserted;
            let (outputs, own) = (outputs?, own.transpose()?);
            if binder.aggregates.take().is_some_and(|calls| !calls.is_empty()) {
                let why = "Views that return aggregate functions are not automatically updatable.";
                return Err(not_updatable(view, verb, why));
            }
            if binder.windows.take().is_some_and(|windows| !windows.is_empty()) {
                let why = "Views that return window functions are not automatically updatable.";
                return Err(not_updatable(view, verb, why));
            }
            if sets.is_some_and(|calls| !calls.is_empty()) {
                let why = "Views that return set-returning functions are not automatically updatable.";
                return Err(not_updatable(view, verb, why));
            }
            let behind = |output: &super::select::Output| match output.typed.expr {
                Expr::Column(n) => Some(n).filter(|n| scope.columns[*n].attnum > 0),
                _ => None,
            };
            let step = (base, Some(outputs.iter().map(behind).collect()));
            let mut stack =
                below.unwrap_or_else(|| ViewStack::of_base(found, (*only, binder.whose), verb, &scope));
            stack.way.0.insert(0, step);
            let own = own.map(|own| stack.over_base(own));
            stack.exprs = outputs.into_iter().map(|output| stack.over_base(output.typed.expr)).collect();
            binder.push_view(&mut stack, view, own, is_checked)?;
            Ok(stack)
        })?;
        if verb != DmlKind::Delete && (0..stack.exprs.len()).all(|n| stack.column(n).is_err()) {
            let why = "Views that have no updatable columns are not automatically updatable.";
            return Err(not_updatable(view, verb, why));
        }
        Ok(stack)
    }

    /// Completes a stack whose `exprs` are those of `view`. `own` is the view's condition, over the base relation's row.
    fn push_view(
        &mut self,
        stack: &mut ViewStack,
        view: &ViewInfo,
        own: Option<Expr>,
        is_checked: bool,
    ) -> SqlResult<()> {
        if let Some(condition) = own.clone().filter(|_| is_checked) {
            if stack.reads_system_column(&condition) {
                return Err(SqlError::unsupported("WITH CHECK OPTION on a view that filters by ctid"));
            }
            stack.checks.push(BoundCheck { name: view.name.clone(), condition });
        }
        let (name, is_barrier) = (view.name.clone(), view.is_security_barrier());
        stack.views.push(StackedView { name, condition: own, is_barrier });
        stack.name.clone_from(&view.name);
        stack.columns.clone_from(&view.columns);
        for (column, expr) in stack.columns.iter_mut().zip(&stack.exprs) {
            let Expr::Column(n) = expr else { continue };
            let stored = stack.base.columns().get(*n).filter(|stored| !stored.generated);
            column.declared = stored.and_then(|stored| stored.declared.clone());
            // A NULL default that PostgreSQL would not store does not hide the table's.
            let of_domain = column.domain().and_then(|domain| domain.default.as_deref());
            if shown_default(column).is_none() && of_domain.is_none_or(|text| text == "NULL") {
                continue;
            }
            let value = self.without_recording_calls(|binder| binder.bind_column_default(column))?;
            stack.defaults.retain(|known| known.base_column != *n);
            stack.defaults.push(ViewDefault { base_column: *n, view_column: column.clone(), value });
        }
        Ok(())
    }
}

fn not_updatable(view: &ViewInfo, verb: DmlKind, why: &str) -> SqlError {
    let (what, doing, event) = match verb {
        DmlKind::Insert => ("insert into", "inserting into", "INSERT"),
        DmlKind::Update => ("update", "updating", "UPDATE"),
        DmlKind::Delete => ("delete from", "deleting from", "DELETE"),
    };
    let hint = format!(
        "To enable {doing} the view, provide an INSTEAD OF {event} trigger or an unconditional ON {event} DO INSTEAD rule."
    );
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, format!("cannot {what} view \"{}\"", view.name))
        .detail(why.to_owned())
        .hint(hint)
}
