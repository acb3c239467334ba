//! The order in which the actions of one ALTER TABLE run.
//!
//! As in PostgreSQL, this is not the written order. Drops run first. Then all type changes run together, so that each USING
//! expression sees the old row. Then columns are added, and finally the actions that may refer to them run.

use std::collections::{BTreeSet, VecDeque};

use sextant_catalog::{Relation, TableInfo};
use sextant_parser::ast::{AlterTableAction as Action, ObjectName};
use sextant_parser::{Node, ast, walk_expression};
use sextant_tables::txn::TableLock;
use sextant_values::SqlResult;

use super::partition::name_of;
use crate::ddl::Ddl;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pass {
    Drops,
    Types,
    /// DROP COLUMN actions that must follow the type changes, because a USING expression reads the column.
    LateDrops,
    Columns,
    Others,
}

/// Returns every name in an expression that could refer to a column.
fn names_in(expr: &ast::Expr) -> Vec<String> {
    let mut all = Vec::new();
    walk_expression(&mut expr.clone(), &mut |node| {
        if let Node::Expr(expr) = node
            && let ast::ExprKind::Column(names) = &expr.kind
        {
            all.extend(names.iter().cloned());
        }
    });
    all
}

/// Assigns an action to a pass. An action on an object that this statement creates runs after the creation. `read` holds the names
/// in all USING expressions.
fn pass_of(action: &Action, table: &TableInfo, read: &[String]) -> Pass {
    let is_there = |column: &str| table.column_position(column).is_some();
    match action {
        Action::DropColumn { name, .. } if read.contains(name) => Pass::LateDrops,
        Action::DropColumn { name, if_exists, .. } if is_there(name) || *if_exists => Pass::Drops,
        Action::DropConstraint { name, if_exists, .. } if table.has_constraint(name) || *if_exists => {
            Pass::Drops
        }
        Action::DropDefault { column }
        | Action::DropNotNull { column }
        | Action::DropIdentity { column, .. }
        | Action::DropExpression { column, .. }
            if is_there(column) =>
        {
            Pass::Drops
        }
        Action::SetType { column, .. } if is_there(column) => Pass::Types,
        Action::AddColumn { .. } | Action::DropColumn { .. } => Pass::Columns,
        _ => Pass::Others,
    }
}

/// Returns the lock that an action takes on the named table.
fn lock_of(action: &Action) -> TableLock {
    match action {
        Action::SetWithoutOids | Action::SetTablespace(_) | Action::SetAccessMethod(_) => {
            TableLock::AccessShare
        }
        Action::SetStatistics { .. }
        | Action::SetColumnOptions { .. }
        | Action::ResetColumnOptions { .. }
        | Action::SetOptions(_)
        | Action::ResetOptions(_)
        | Action::ClusterOn(_)
        | Action::SetWithoutCluster
        | Action::ValidateConstraint { .. }
        | Action::AttachPartition { .. } => TableLock::ShareUpdateExclusive,
        Action::AddConstraint(ast::TableConstraint {
            kind: ast::TableConstraintKind::ForeignKey { .. },
            ..
        })
        | Action::SetTrigger { .. }
        | Action::SetRule { .. } => TableLock::ShareRowExclusive,
        _ => TableLock::AccessExclusive,
    }
}

impl Ddl<'_> {
    /// Runs all actions in pass order, on the named table and its descendants.
    pub(crate) async fn alter_in_order(&mut self, name: &ObjectName, actions: &[Action]) -> SqlResult<()> {
        // The strongest lock is taken first, because upgrading a lock can deadlock.
        if actions.len() > 1
            && let Some(strongest) = actions.iter().map(lock_of).max()
            && matches!(self.find(name)?, Some(Relation::Table(_)))
        {
            self.lock(name, strongest).await?;
        }
        let actions = &self.with_not_null_drops(name, actions)?;
        let mut read = Vec::new();
        for action in actions {
            if let Action::SetType { using: Some(using), .. } = action {
                read.extend(names_in(using));
            }
        }
        let mut all: Vec<(Pass, &Action)> = match self.find(name)? {
            Some(Relation::Table(table)) => {
                actions.iter().map(|action| (pass_of(action, &table, &read), action)).collect()
            }
            _ => actions.iter().map(|action| (Pass::Others, action)).collect(),
        };
        all.sort_by_key(|(pass, _)| *pass);
        for together in all.chunk_by(|(a, _), (b, _)| (*a, *b) == (Pass::Types, Pass::Types)) {
            for (_, action) in together {
                if self.only {
                    self.check_alter_only(name, action)?;
                }
                self.refuse_on_inherited(name, action)?;
            }
            match together {
                [(pass, action)] if *pass != Pass::Types => {
                    self.alter_recursively(name, action, false).await?
                }
                types => {
                    self.set_types_below(name, &types.iter().map(|(_, action)| *action).collect::<Vec<_>>())
                        .await?
                }
            }
        }
        Ok(())
    }

    /// Replaces DROP CONSTRAINT of a NOT NULL constraint by DROP NOT NULL.
    fn with_not_null_drops(&mut self, name: &ObjectName, actions: &[Action]) -> SqlResult<Vec<Action>> {
        let (view, found) = (self.view(), self.find(name)?);
        let replacement = |action: &Action| {
            let (Action::DropConstraint { name, .. }, Some(Relation::Table(table))) = (action, &found) else {
                return None;
            };
            Some(Action::DropNotNull {
                column: table.columns[view.not_null_named(table, name)?.column].name.clone(),
            })
        };
        Ok(actions.iter().map(|action| replacement(action).unwrap_or_else(|| action.clone())).collect())
    }

    /// Changes column types in a table and its descendants. A table that is reachable through two parents is converted only once.
    async fn set_types_below(&mut self, name: &ObjectName, types: &[&Action]) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let (mut todo, mut seen) = (VecDeque::from([name.clone()]), BTreeSet::from([table.oid]));
        while let Some(name) = todo.pop_front() {
            let table = self.set_types(&name, types).await?;
            let followers = self.view().partitions_and_children(table);
            todo.extend(followers.iter().filter(|one| seen.insert(one.oid)).map(|one| name_of(one)));
        }
        Ok(())
    }
}
