//! MERGE.

use std::sync::Arc;

use sextant_catalog::{Rights, TableInfo};
use sextant_parser::ast;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::assign::Sight;
use super::dml::Found;
use super::foreign::Referential;
use super::insert::Into;
use super::locking::Locks;
use super::partition::Leaves;
use super::rel::{JoinKind, Rel};
use super::view::{Target, Verb};
use super::{Binder, Guards, Scope};
use crate::expr::Expr;

#[derive(Debug)]
pub struct BoundMerge {
    pub table: Arc<TableInfo>,
    pub leaves: Leaves,
    pub referential: Referential,
    pub found: Found,
    pub whens: Vec<When>,
    pub guards: Guards,
}

/// WHEN; its expressions are over the table's row, its id and the source's columns.
#[derive(Debug)]
pub struct When {
    pub matched: bool,
    pub condition: Option<Expr>,
    pub action: MergeAction,
}

/// THEN.
#[derive(Debug)]
pub enum MergeAction {
    /// A row as wide as the table.
    Insert(Vec<Expr>),
    Update(Vec<(usize, Expr)>),
    Delete,
    Nothing,
}

impl Binder<'_> {
    pub fn merge(&mut self, merge: &ast::Merge) -> SqlResult<BoundMerge> {
        self.with(merge.with.as_ref(), |binder| binder.merge_behind_with(merge))
    }

    fn merge_behind_with(&mut self, merge: &ast::Merge) -> SqlResult<BoundMerge> {
        refuse_unreachable(&merge.whens)?;
        let alias = merge.alias.as_ref().map(|alias| alias.name.as_str());
        let needs = merge.whens.iter().fold(Rights::NONE, |all, when| all | needs(&when.action));
        let mut target = self.target_for(&merge.table.name, alias, Verb::Update, needs)?;
        target.alone(merge.table.only);
        if target.is_view() {
            let message = format!("cannot execute MERGE on relation \"{}\"", target.name);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .detail("This operation is not supported for views."));
        }
        let (source, columns) = self.from(std::slice::from_ref(&merge.source), &Locks::none())?;
        if columns.columns.iter().any(|column| column.table == target.alias) {
            let message = format!("name \"{}\" specified more than once", target.alias);
            return Err(SqlError::new(sqlstate::DUPLICATE_ALIAS, message)
                .detail("The name is used both as MERGE target table and data source."));
        }
        let both = target.joined_with(columns)?;
        let on = self.expr(&merge.on, &both.scope)?;
        let on = self.condition(on, "JOIN/ON")?;
        let on = both.place(&target, on);
        let source_alone = Sight { scope: hidden(&both.scope, &target), behind: both.behind.clone() };
        let mut whens = Vec::with_capacity(merge.whens.len());
        for when in &merge.whens {
            let sight = if when.matched { &both } else { &source_alone };
            let bound = self.filter(when.condition.as_ref(), &sight.scope).and_then(|condition| {
                let action = self.merge_action(&when.action, &target, sight)?;
                Ok((condition, action))
            });
            let (condition, action) = bound.map_err(|error| out_of_sight(error, &target))?;
            let condition = condition.map(|condition| sight.place(&target, condition));
            whens.push(When { matched: when.matched, condition, action });
        }
        let (seen, guards) = self.guard_merge(&target.table)?;
        target.seen = seen;
        let found = Found::Joined {
            rel: matches(
                self.rows_to_change(&target),
                source,
                on.clone(),
                merge.whens.iter().any(|when| !when.matched),
            ),
            condition: target.filter(Some(on)),
            divided: target.parts.is_some(),
        };
        let leaves = self.leaves(&target.table, target.parts.clone())?;
        let referential = self.referential(&target.table, target.parts.as_deref())?;
        Ok(BoundMerge { table: target.table, leaves, referential, found, whens, guards })
    }

    fn merge_action(
        &mut self,
        action: &ast::MergeAction,
        target: &Target,
        sight: &Sight,
    ) -> SqlResult<MergeAction> {
        Ok(match action {
            ast::MergeAction::Insert { columns, overriding_system, values } => {
                let into = Into::new(self, target, columns, *overriding_system)?;
                MergeAction::Insert(match values {
                    Some(values) => into.row(self, values, sight)?,
                    None => {
                        into.defaults.iter().for_each(|value| self.use_calls(value));
                        into.defaults
                    }
                })
            }
            ast::MergeAction::Update(assignments) => {
                MergeAction::Update(self.assignments(assignments, target, sight)?)
            }
            ast::MergeAction::Delete => MergeAction::Delete,
            ast::MergeAction::Nothing => MergeAction::Nothing,
        })
    }
}

/// What it takes to do what THEN says.
fn needs(action: &ast::MergeAction) -> Rights {
    match action {
        ast::MergeAction::Insert { .. } => Rights::INSERT,
        ast::MergeAction::Update(_) => Rights::UPDATE,
        ast::MergeAction::Delete => Rights::DELETE,
        ast::MergeAction::Nothing => Rights::NONE,
    }
}

/// The rows of the table that match rows of the source; with `all` those of the source that none matches, too.
fn matches(table: Rel, source: Rel, on: Expr, all: bool) -> Rel {
    let (own, others) = (table.width(), source.width());
    if !all {
        let (left, right) = (Box::new(table), Box::new(source));
        return Rel::Join { kind: JoinKind::Inner, left, right, on: Some(on) };
    }
    // The source is on the side that is kept; its columns are put behind again above.
    let mut on = on;
    on.shift_columns(&|n| if n < own { n + others } else { n - own });
    let join =
        Rel::Join { kind: JoinKind::Left, left: Box::new(source), right: Box::new(table), on: Some(on) };
    let order = (0..own).map(|n| n + others).chain(0..others).map(Expr::Column).collect();
    Rel::Project(Box::new(join), order)
}

/// Says that the table is there, but has no row where nothing matches.
fn out_of_sight(error: SqlError, target: &Target) -> SqlError {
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

/// The columns without those of the target, which a row that nothing matches does not have.
fn hidden(scope: &Scope, target: &Target) -> Scope {
    let mut scope = scope.clone();
    for column in &mut scope.columns[..target.scope.columns.len()] {
        column.table.clear();
        column.name.clear();
        column.merged = true;
    }
    scope
}

fn refuse_unreachable(whens: &[ast::MergeWhen]) -> SqlResult<()> {
    for (n, when) in whens.iter().enumerate() {
        if whens[..n].iter().any(|other| other.matched == when.matched && other.condition.is_none()) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(SqlError::syntax(message));
        }
    }
    Ok(())
}
