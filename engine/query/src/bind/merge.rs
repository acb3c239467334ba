//! Binds MERGE.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{PrivilegeSet, Relation, TableInfo, TriggerFiringTime};
use sextant_expr::Expr;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_parser::ast;
use sextant_planner::SemiJoinRecheck;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::assign::DmlScope;
use super::dml::TargetRowSource;
use super::foreign_keys::ForeignKeyGraph;
use super::insert::InsertColumns;
use super::locking::Locks;
use super::partition::LeafTables;
use super::returning::Returning;
use super::view::{DmlKind, DmlTarget};
use super::write_guards::{Write, WriteGuards};
use super::{Binder, BoundCheck, PolicyCheck, RowSecurityChecks};

#[derive(Debug)]
pub struct BoundMerge {
    pub table: Arc<TableInfo>,
    pub leaf_tables: LeafTables,
    pub foreign_key_graph: ForeignKeyGraph,
    pub row_source: TargetRowSource,
    pub when_clauses: Vec<MergeWhenClause>,
    pub policy_checks: RowSecurityChecks,
    pub returning: Returning,
    /// Present if a clause applies to target rows without a source row.
    pub source_presence: Option<SourcePresence>,
}

/// [`BoundMerge`] was released without the check options of views. They are among the checks of inserted rows, and their names begin
/// with a character that no policy's name has.
const VIEW_CHECK: char = '\0';

impl BoundMerge {
    /// Removes and returns the check options of the target views.
    pub fn take_view_checks(&mut self) -> Vec<BoundCheck> {
        let view_of = |check: &PolicyCheck| Some(check.name.as_deref()?.strip_prefix(VIEW_CHECK)?.to_owned());
        let marked = self.policy_checks.inserted_row_checks.extract_if(.., |check| view_of(check).is_some());
        marked
            .filter_map(|check| Some(BoundCheck { name: view_of(&check)?, condition: check.condition }))
            .collect()
    }
}

/// Tells whether a joined row of MERGE has a source row.
#[derive(Debug)]
pub struct SourcePresence {
    /// The position of the source columns. They extend to the end of the row, whose last column is NULL without a source row.
    pub first_column: usize,
    /// The join condition, which a concurrently updated row may no longer meet.
    pub condition: Expr,
}

/// A WHEN clause of MERGE. Its expressions are over the target row, its row ID and the source columns.
#[derive(Debug)]
pub struct MergeWhenClause {
    pub is_matched: bool,
    /// Whether the clause is WHEN NOT MATCHED BY SOURCE.
    pub is_by_source: bool,
    pub condition: Option<Expr>,
    pub action: MergeAction,
}

/// The action of a WHEN clause.
#[derive(Debug)]
pub enum MergeAction {
    /// Inserts a row, with one expression for every table column.
    Insert(Vec<Expr>),
    Update(Vec<(usize, Expr)>),
    Delete,
    Nothing,
}

impl Binder<'_> {
    pub fn bind_merge(&mut self, merge: &ast::Merge) -> SqlResult<BoundMerge> {
        self.with(merge.with.as_ref(), |binder| binder.merge_body(merge))
    }

    fn merge_body(&mut self, merge: &ast::Merge) -> SqlResult<BoundMerge> {
        refuse_unreachable(&merge.whens)?;
        let alias = merge.alias.as_ref().map(|alias| alias.name.as_str());
        let needs = merge.whens.iter().fold(PrivilegeSet::NONE, |all, when| all | needs(&when.action));
        let writes_values = !(needs & (PrivilegeSet::INSERT | PrivilegeSet::UPDATE)).is_empty();
        if let Some(Relation::View(view)) = self.find_relation(&merge.table.name)? {
            self.refuse_merge_with_redirection(view.oid)?;
        }
        let locked = self.table_locks.len();
        let verb = if writes_values { DmlKind::Update } else { DmlKind::Delete };
        let mut target = self.target_for(&merge.table.name, alias, verb, needs)?;
        if target.is_view() {
            let mut stack =
                self.table_locks[locked..].iter().filter(|(_, lock)| *lock == TableLock::RowExclusive);
            stack.try_for_each(|(oid, _)| self.refuse_merge_with_redirection(*oid))?;
        }
        if target.table.is_foreign {
            let message = format!("cannot execute MERGE on relation \"{}\"", target.table.name);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .detail("This operation is not supported for foreign tables."));
        }
        target.apply_only(merge.table.only);
        let shown = alias.unwrap_or(merge.table.name.name());
        let (source, columns) = self.from(
            std::slice::from_ref(&merge.source),
            &Locks::none().with_system_columns(self.uses_system_columns),
        )?;
        if columns.columns.iter().any(|column| column.table_alias == shown) {
            let message = format!("name \"{shown}\" specified more than once");
            return Err(SqlError::new(sqlstate::DUPLICATE_ALIAS, message)
                .detail("The name is used both as MERGE target table and data source."));
        }
        let mut both = target.joined_with(columns)?;
        let (own, all) = (target.scope.columns.len(), both.scope.columns.len());
        let source_alone = hiding(&both, 0..own);
        self.add_target_row_id(&target, &mut both);
        let target_alone = hiding(&both, own..all);
        let on = self.expr(&merge.on, &both.scope)?;
        let on = self.condition(on, "JOIN/ON")?;
        let on = both.to_runtime_row(&target, on);
        let mut whens = Vec::with_capacity(merge.whens.len());
        for when in &merge.whens {
            let dml_scope = match (when.matched, when.by_source) {
                (true, _) => &both,
                (_, true) => &target_alone,
                _ => &source_alone,
            };
            let bound = self.filter(when.condition.as_ref(), &dml_scope.scope).and_then(|condition| {
                let action = self.merge_action(&when.action, &target, dml_scope)?;
                Ok((condition, action))
            });
            let (condition, action) = bound.map_err(|error| add_not_matched_hint(error, &target))?;
            let condition = condition.map(|condition| dml_scope.to_runtime_row(&target, condition));
            whens.push(MergeWhenClause {
                is_matched: when.matched,
                is_by_source: when.by_source,
                condition,
                action,
            });
        }
        // `RETURNING *` lists the source's columns first.
        let listed = both.scope.star_columns();
        both.scope.order = Some(
            listed
                .iter()
                .filter(|n| **n >= own)
                .chain(listed.iter().filter(|n| **n < own))
                .copied()
                .collect(),
        );
        if merge.whens.iter().any(|when| when.by_source) {
            let sources = both.scope.columns[own..all].iter().map(|column| column.table_alias.clone());
            let sources: BTreeSet<String> = sources.collect();
            both.scope.nullable_tables.extend(sources);
        }
        let returning = self.returning((&merge.returning_names, &merge.returning), &target, &both, true)?;
        let WriteGuards { row_filter, mut policy_checks, view_checks } =
            self.guard_write(&target, Write::Merge { has_returning: !merge.returning.is_empty() })?;
        let marked = |check: BoundCheck| PolicyCheck {
            name: Some(format!("{VIEW_CHECK}{}", check.name)),
            condition: check.condition,
        };
        policy_checks.inserted_row_checks.extend(view_checks.into_iter().map(marked));
        let is_outer = merge.whens.iter().any(|when| !when.matched && !when.by_source);
        // A row outside a view is no target row, so the view's condition applies before the join.
        let in_view = row_filter.unprotected_and(None);
        let rows = self.rows_to_change(&target, &row_filter);
        let rows = in_view.into_iter().fold(rows, |rows, condition| Rel::Filter(Box::new(rows), condition));
        let source_presence = merge
            .whens
            .iter()
            .any(|when| when.by_source)
            .then(|| SourcePresence { first_column: rows.width(), condition: on.clone() });
        // In an outer join, a subquery is a semi join only if its condition reads nothing but the target.
        let mut is_source = |part: &Expr| matches!(part, Expr::Column(n) if *n > target.table.columns.len());
        let (mut rechecked, mut semi_joins) = (Vec::new(), SemiJoinRecheck::default());
        if source_presence.is_none() {
            on.clone().collect_conjuncts(&mut rechecked);
        }
        let rechecked =
            rechecked.into_iter().filter_map(|part| match is_outer && part.any_subexpr(&mut is_source) {
                true => Some(part),
                false => semi_joins.add(Some(part), &mut |column| column),
            });
        let condition =
            row_filter.levels_and(row_filter.unprotected_and(Expr::from_conjuncts(rechecked.collect())));
        let found = TargetRowSource::Joined {
            rel: if source_presence.is_some() {
                all_target_rows(rows, source, on, is_outer)
            } else {
                matches(rows, source, on, is_outer)
            },
            condition,
            semi_joins,
            divided: target.parts.is_some(),
        };
        let leaves = self.bind_target_tables(&target.table, target.parts.clone())?;
        let foreign_key_graph = self.foreign_key_graph(&target.table, None)?;
        Ok(BoundMerge {
            table: target.table,
            leaf_tables: leaves,
            foreign_key_graph,
            row_source: found,
            when_clauses: whens,
            policy_checks,
            returning,
            source_presence,
        })
    }

    /// Refuses a relation on the way to the target whose rules or INSTEAD OF triggers would have to take the write.
    fn refuse_merge_with_redirection(&self, oid: u32) -> SqlResult<()> {
        let view = &self.catalog_snapshot;
        let detail = if !view.rules_on(oid).is_empty() {
            "MERGE is not supported for relations with rules."
        } else if view.triggers_on(oid).iter().any(|trigger| trigger.time == TriggerFiringTime::Instead) {
            "MERGE is not supported for views with INSTEAD OF triggers."
        } else {
            return Ok(());
        };
        let name = view.relation(oid).map_or("", |relation| relation.name().1);
        Err(SqlError::new(
            sqlstate::FEATURE_NOT_SUPPORTED,
            format!("cannot execute MERGE on relation \"{name}\""),
        )
        .detail(detail))
    }

    fn merge_action(
        &mut self,
        action: &ast::MergeAction,
        target: &DmlTarget,
        dml_scope: &DmlScope,
    ) -> SqlResult<MergeAction> {
        Ok(match action {
            ast::MergeAction::Insert { columns, overriding_system, values } => {
                let into = InsertColumns::new(self, target, columns, *overriding_system)?;
                let row = match values {
                    Some(values) => into.row(self, values, dml_scope)?,
                    None => {
                        self.use_inserted_row(&into.defaults);
                        into.defaults
                    }
                };
                row.iter().for_each(|value| self.note_assigned(value));
                MergeAction::Insert(row)
            }
            ast::MergeAction::Update(assignments) => {
                MergeAction::Update(self.assignments(assignments, target, dml_scope)?)
            }
            ast::MergeAction::Delete => MergeAction::Delete,
            ast::MergeAction::Nothing => MergeAction::Nothing,
        })
    }
}

/// Returns the privilege that a MERGE action requires.
fn needs(action: &ast::MergeAction) -> PrivilegeSet {
    match action {
        ast::MergeAction::Insert { .. } => PrivilegeSet::INSERT,
        ast::MergeAction::Update(_) => PrivilegeSet::UPDATE,
        ast::MergeAction::Delete => PrivilegeSet::DELETE,
        ast::MergeAction::Nothing => PrivilegeSet::SELECT,
    }
}

/// Joins the target with the source. With `all`, source rows that have no match are included.
fn matches(table: Rel, source: Rel, on: Expr, all: bool) -> Rel {
    let (own, others) = (table.width(), source.width());
    if !all {
        let (left, right) = (Box::new(table), Box::new(source));
        return Rel::Join { kind: JoinKind::Inner, left, right, on: Some(on) };
    }
    // The source is the preserved side of a left join. A projection then moves its columns back after the target's.
    let mut on = on;
    on.shift_columns(&|n| if n < own { n + others } else { n - own });
    let join =
        Rel::Join { kind: JoinKind::Left, left: Box::new(source), right: Box::new(table), on: Some(on) };
    let order = (0..own).map(|n| n + others).chain(0..others).map(Expr::Column).collect();
    Rel::Project(Box::new(join), order)
}

/// Like [`matches`], but includes the target rows that have no match, and adds a column that is NULL in those.
fn all_target_rows(table: Rel, source: Rel, on: Expr, all: bool) -> Rel {
    let marked = (0..source.width()).map(Expr::Column).chain([Expr::Const(Datum::Bool(true))]).collect();
    let (left, right) = (Box::new(table), Box::new(Rel::Project(Box::new(source), marked)));
    Rel::Join { kind: if all { JoinKind::Full } else { JoinKind::Left }, left, right, on: Some(on) }
}

/// Improves the error for a reference to the target table in WHEN NOT MATCHED, where there is no target row.
fn add_not_matched_hint(error: SqlError, target: &DmlTarget) -> SqlError {
    let name = &target.alias;
    if error.message != format!("missing FROM-clause entry for table \"{name}\"") {
        return error;
    }
    let message = format!("invalid reference to FROM-clause entry for table \"{name}\"");
    let hint = format!(
        "There is an entry for table \"{name}\", but it cannot be referenced from this part of the query."
    );
    let named = SqlError::new(error.sqlstate, message).hint(hint);
    error.position.map_or(named.clone(), |at| named.position(at))
}

/// Returns the scope without the columns of the side that WHEN NOT MATCHED lacks.
fn hiding(both: &DmlScope, columns: std::ops::Range<usize>) -> DmlScope {
    let mut scope = both.scope.clone();
    for column in &mut scope.columns[columns] {
        column.table_alias.clear();
        column.name.clear();
        column.is_qualified_only = true;
    }
    DmlScope { scope, extra_columns: both.extra_columns.clone() }
}

fn refuse_unreachable(whens: &[ast::MergeWhen]) -> SqlResult<()> {
    let mut is_complete = [false; 3];
    for when in whens {
        if std::mem::replace(
            &mut is_complete[usize::from(when.matched) + 2 * usize::from(when.by_source)],
            when.condition.is_none(),
        ) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(SqlError::syntax(message));
        }
    }
    Ok(())
}
