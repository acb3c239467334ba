//! Propagation of ALTER TABLE to partitions and child tables.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_catalog::{Relation, TableInfo, stored_expr};
use sextant_parser::ast::{
    AlterTableAction as Action, ColumnConstraint, ColumnConstraintKind, ColumnDefinition, ConstraintTiming,
    NotNull, ObjectName, TableConstraint, TableConstraintKind,
};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{PostgresVersion, SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::create::serial;
use super::partition::name_of;
use crate::ddl::Ddl;

impl Ddl<'_> {
    /// Rejects ALTER TABLE ONLY actions that must also apply to the table's partitions or child tables.
    pub(crate) fn check_alter_only(&mut self, name: &ObjectName, action: &Action) -> SqlResult<()> {
        let Some(Relation::Table(table)) = self.find(name)? else { return Ok(()) };
        if self.view().partitions_and_children(table.oid).is_empty() {
            return Ok(());
        }
        let is_divided = table.partitioning.is_some();
        let has_not_null_rows = self.view().follows(PostgresVersion::V18);
        let is_17_or_later = self.view().follows(PostgresVersion::V17);
        let message = match action {
            Action::AddIdentity { .. } | Action::SetIdentity { .. } | Action::DropIdentity { .. }
                if is_divided && is_17_or_later =>
            {
                "cannot change identity column of only the partitioned table"
            }
            _ if action.as_set_expression().is_some() && !is_17_or_later => {
                return Err(SqlError::unsupported(
                    "SET EXPRESSION with ONLY on a table that has child tables",
                ));
            }
            Action::DropNotNull { .. } | Action::DropConstraint { .. } if has_not_null_rows => return Ok(()),
            Action::SetNotNull { column } if has_not_null_rows && !is_divided => {
                let is_new = table.column_position(column).is_some_and(|n| !table.columns[n].not_null);
                if !is_new {
                    return Ok(());
                }
                "constraint must be added to child tables too"
            }
            Action::AddColumn { .. } => "column must be added to child tables too",
            Action::DropColumn { .. } if is_divided => {
                "cannot drop column from only the partitioned table when partitions exist"
            }
            Action::SetType { .. } => "type of inherited column must be changed in child tables too",
            Action::DropExpression { .. } => {
                let message = "ALTER TABLE / DROP EXPRESSION must be applied to child tables too";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            Action::SetNotNull { .. } if is_divided => "constraint must be added to child tables too",
            Action::DropNotNull { .. } if is_divided => {
                "cannot remove constraint from only the partitioned table when partitions exist"
            }
            Action::DropConstraint { name, .. }
                if is_divided && table.checks.iter().any(|check| check.name == *name) =>
            {
                "cannot remove constraint from only the partitioned table when partitions exist"
            }
            Action::AddConstraint(constraint)
                if matches!(constraint.kind, TableConstraintKind::Check { no_inherit: false, .. }) =>
            {
                "constraint must be added to child tables too"
            }
            Action::AddConstraint(TableConstraint {
                kind: TableConstraintKind::Key { primary: true, columns, .. },
                ..
            }) if is_divided => {
                return self.refuse_nullable_partitions(&table, columns);
            }
            _ => return Ok(()),
        };
        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
    }

    /// Rejects ALTER TABLE ONLY ... ADD PRIMARY KEY on a partitioned table if a partition allows NULL in one of the key's columns.
    fn refuse_nullable_partitions(&mut self, table: &TableInfo, columns: &[String]) -> SqlResult<()> {
        for partition in self.view().direct_partitions(table.oid) {
            let is_nullable = |name: &&String| {
                partition.column_position(name).is_some_and(|n| !partition.columns[n].not_null)
            };
            if let Some(column) = columns.iter().find(is_nullable) {
                let detail = format!(
                    "Column \"{column}\" of relation \"{}\" is not already NOT NULL.",
                    partition.name
                );
                return Err(SqlError::new(
                    sqlstate::INVALID_TABLE_DEFINITION,
                    "constraint must be added to child tables too",
                )
                .detail(detail)
                .hint("Do not specify the ONLY keyword."));
            }
        }
        Ok(())
    }

    /// Returns a descendant of `table` that also inherits the column from a table outside this hierarchy.
    pub(crate) fn child_with_other_source(
        &mut self,
        table: &Arc<TableInfo>,
        column: &str,
    ) -> Option<Arc<TableInfo>> {
        table.column_position(column)?;
        let view = self.view();
        let below = view.expand_hierarchy(table).filter(|below| below.is_inheritance)?;
        let inside: HashSet<u32> = below.children.iter().map(|part| part.table.oid).collect();
        let is_other = |parent: &Arc<TableInfo>| {
            !inside.contains(&parent.oid) && parent.column_position(column).is_some()
        };
        below
            .children
            .iter()
            .map(|part| &part.table)
            .find(|child| view.parents_of(child).iter().any(is_other))
            .cloned()
    }

    /// Rejects changes to inherited columns and constraints, which can be changed only through the parent.
    pub(crate) fn refuse_on_inherited(&mut self, name: &ObjectName, action: &Action) -> SqlResult<()> {
        let Some(Relation::Table(table)) = self.find(name)? else { return Ok(()) };
        let view = self.view();
        match action {
            _ if let Some((column, _)) = action.as_set_expression()
                && view.is_inherited_column(&table, column)
                && !view.follows(PostgresVersion::V17) =>
            {
                Err(SqlError::unsupported("SET EXPRESSION on an inherited column")
                    .hint("Change the parent table's column."))
            }
            Action::DropNotNull { column } if view.follows(PostgresVersion::V18) => {
                match table.column_position(column).and_then(|n| view.not_null_constraint(&table, n)) {
                    Some(own) if own.parent_count > 0 => {
                        let message = format!(
                            "cannot drop inherited constraint \"{}\" of relation \"{}\"",
                            own.name, table.name
                        );
                        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
                    }
                    _ => Ok(()),
                }
            }
            Action::DropColumn { name, .. } => self.refuse_inherited(&table, name, "drop"),
            Action::DropExpression { column, .. } if self.view().is_inherited_column(&table, column) => {
                let message = "cannot drop generation expression from inherited column";
                Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
            }
            Action::SetType { column, .. } => {
                self.refuse_inherited(&table, column, "alter")?;
                self.child_with_other_source(&table, column).map_or(Ok(()), |child| {
                    let message =
                        format!("cannot alter inherited column \"{column}\" of relation \"{}\"", child.name);
                    Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
                })
            }
            Action::AddColumn { .. } if table.partition_of.is_some() => {
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot add column to a partition"))
            }
            Action::DropNotNull { column } => {
                let above = self.view().parents_of(&table);
                let is_kept = |parent: &Arc<TableInfo>| {
                    parent.partitioning.is_some()
                        && parent.column_position(column).is_some_and(|n| parent.columns[n].not_null)
                };
                match above.iter().any(is_kept) {
                    true => {
                        let message = format!("column \"{column}\" is marked NOT NULL in parent table");
                        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
                    }
                    false => Ok(()),
                }
            }
            Action::DropConstraint { name, .. } => {
                let gives = |parent: &Arc<TableInfo>| {
                    let own =
                        parent.foreign_keys.iter().filter_map(|key| table.inherited_foreign_key(parent, key));
                    parent.partitioning.is_some() && own.into_iter().any(|own| own.name == *name)
                };
                let above = self.view().parents_of(&table);
                match table.checks.iter().any(|check| check.name == *name)
                    && self.view().check_constraint_parent_count(&table, name) > 0
                    || above.iter().any(gives)
                    || table.indexes.iter().any(|index| {
                        index.constraint
                            && index.name == *name
                            && self.view().parent_index_requiring(index).is_some()
                    }) {
                    true => {
                        let on = &table.name;
                        let message =
                            format!("cannot drop inherited constraint \"{name}\" of relation \"{on}\"");
                        Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
                    }
                    false => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Applies an action to a table and, if it changes columns or constraints, recursively to its partitions and child tables.
    pub(crate) fn alter_recursively<'s>(
        &'s mut self,
        name: &'s ObjectName,
        action: &'s Action,
        below: bool,
    ) -> BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            let Some(Relation::Table(table)) = self.find(name)? else {
                return self.apply_alter_action(name, action).await;
            };
            if below && self.child_needs_no_change(&table, action)? {
                return Ok(());
            }
            let view = self.view();
            let is_no_inherit = |column: &str| {
                table
                    .column_position(column)
                    .is_some_and(|n| table.columns[n].not_null && !view.passes_on_not_null(&table, n))
            };
            let followers = match action {
                _ if let Some(change) = action.as_constraint_change() => {
                    return self.change_constraint(name, change).await;
                }
                Action::AddConstraint(constraint) if let Some(given) = constraint.as_not_null() => {
                    return self.add_not_null(name, given).await;
                }
                Action::SetNotNull { column } if is_no_inherit(column) && !self.only => {
                    return self.add_not_null(name, NotNull::on(column)).await;
                }
                Action::DropNotNull { column } if is_no_inherit(column) => Vec::new(),
                Action::AddConstraint(TableConstraint {
                    kind: TableConstraintKind::ForeignKey { .. },
                    ..
                }) => {
                    if table.partitioning.is_some() && self.only {
                        let message = format!(
                            "ONLY is ignored: a foreign key on \"{}\" applies to all its partitions",
                            table.name
                        );
                        self.notices.push(sextant_session::Notice::warning(message));
                    }
                    self.apply_alter_action(name, action).await?;
                    return self.add_newest_foreign_key_to_partitions(table.oid).await;
                }
                Action::DropConstraint { name, .. }
                | Action::ValidateConstraint { name }
                | Action::AlterConstraint { name, .. }
                    if table.foreign_keys.iter().any(|key| key.name == *name) =>
                {
                    self.view().direct_partitions(table.oid)
                }
                Action::DropConstraint { name, .. } | Action::ValidateConstraint { name }
                    if !table.checks.iter().any(|check| check.name == *name) =>
                {
                    Vec::new()
                }
                Action::AddConstraint(constraint)
                    if matches!(constraint.kind, TableConstraintKind::Check { no_inherit: true, .. }) =>
                {
                    Vec::new()
                }
                Action::DropConstraint { name, .. } | Action::ValidateConstraint { name }
                    if table.checks.iter().any(|check| check.name == *name && check.alone) =>
                {
                    Vec::new()
                }
                Action::AddColumn { column, .. } if table.column_position(&column.name).is_some() => {
                    Vec::new()
                }
                action if is_inherited(action) && !self.only => {
                    self.view().partitions_and_children(table.oid)
                }
                _ => Vec::new(),
            };
            if !below {
                self.mark_local_in_children(&table, action).await?;
            }
            if followers.is_empty() {
                return self.apply_alter_action(name, action).await;
            }
            if let Action::AddColumn { column, .. } = action {
                return self.add_column_recursively(name, column, &followers).await;
            }
            self.apply_alter_action(name, action).await?;
            let named = self.with_name(&table, action);
            for follower in followers {
                let named = named.as_ref().unwrap_or(action);
                let own = on_key_of(&table, action, &follower);
                let action = own.as_ref().unwrap_or(named);
                self.alter_recursively(&name_of(&follower), action, true).await?;
            }
            Ok(())
        })
    }

    /// Adds a column to a table and to its partitions and child tables. The column's constraints propagate as with ADD CONSTRAINT.
    async fn add_column_recursively(
        &mut self,
        name: &ObjectName,
        column: &ColumnDefinition,
        followers: &[Arc<TableInfo>],
    ) -> SqlResult<()> {
        let is_identity = |of: &ColumnConstraint| matches!(of.kind, ColumnConstraintKind::Identity { .. });
        let shares_identity = followers.iter().all(|child| child.partition_of.is_some())
            && self.view().follows(PostgresVersion::V17);
        let has_identity = column.constraints.iter().any(is_identity);
        if has_identity && !shares_identity {
            let message = "cannot recursively add identity column to table that has child tables";
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let (mut column, constraints) = without_table_constraints(column);
        self.apply_alter_action(name, &Action::AddColumn { if_not_exists: false, column: column.clone() })
            .await?;
        self.share_sequence(name, &mut column).await?;
        // Child tables inherit no keys, only the NOT NULL constraint of a primary key.
        column
            .constraints
            .retain(|constraint| !matches!(constraint.kind, ColumnConstraintKind::Unique { .. }));
        column.constraints.retain(|constraint| constraint.as_not_null("").is_none_or(|own| !own.no_inherit));
        for constraint in &mut column.constraints {
            // A child's NOT NULL constraint gets its name from the parent's.
            constraint.name = None;
            if matches!(constraint.kind, ColumnConstraintKind::PrimaryKey(_)) {
                (constraint.kind, constraint.timing) =
                    (ColumnConstraintKind::NotNull, ConstraintTiming::default());
            }
        }
        let inherited = Action::AddColumn { if_not_exists: false, column };
        for follower in followers {
            self.alter_recursively(&name_of(follower), &inherited, true).await?;
        }
        if let Some(of) =
            followers.first().and_then(|child| child.partition_of.as_ref()).filter(|_| has_identity)
        {
            self.share_identity_below(of.parent).await?;
        }
        for constraint in constraints {
            self.alter_recursively(name, &Action::AddConstraint(constraint), false).await?;
        }
        Ok(())
    }

    /// Rewrites the definition of a just-added serial or identity column so that child tables use the parent's sequence.
    async fn share_sequence(&mut self, name: &ObjectName, column: &mut ColumnDefinition) -> SqlResult<()> {
        let Some(ty) = &mut column.ty else { return Ok(()) };
        let given = column.constraints.len();
        column.constraints.retain(|of| !matches!(of.kind, ColumnConstraintKind::Identity { .. }));
        match serial(ty) {
            Some(integer) => ty.name.parts = vec!["pg_catalog".to_owned(), integer.catalog_name().to_owned()],
            None if column.constraints.len() == given => return Ok(()),
            None => {}
        }
        let (table, n) = self.lock_column(name, &column.name).await?;
        let default =
            stored_expr::parse_stored_expression(table.columns[n].default.as_deref().unwrap_or("NULL"))?;
        for kind in [ColumnConstraintKind::NotNull, ColumnConstraintKind::Default(default)] {
            let timing = ConstraintTiming::default();
            column.constraints.push(ColumnConstraint { name: None, kind, timing, at: column.at });
        }
        Ok(())
    }

    /// Marks a column or CHECK constraint as local in child tables that defined it before the parent did, or that keep it after a
    /// drop with ONLY.
    async fn mark_local_in_children(&mut self, table: &Arc<TableInfo>, action: &Action) -> SqlResult<()> {
        let (column, check, is_dropped) = match action {
            Action::AddColumn { column, .. } => (Some(&*column.name), None, false),
            Action::AddConstraint(constraint) => (None, constraint.name.as_deref(), false),
            Action::DropColumn { name, .. } if self.only => (Some(&**name), None, true),
            Action::DropConstraint { name, .. } if self.only => (None, Some(&**name), true),
            _ => return Ok(()),
        };
        let view = self.view();
        let Some(below) = view.expand_hierarchy(table).filter(|below| below.is_inheritance) else {
            return Ok(());
        };
        for child in below.children.iter().skip(1).map(|part| &part.table) {
            let keeps = |is_own: bool| if is_dropped { child.inherits.contains(&table.oid) } else { is_own };
            let column = column.filter(|name| {
                child.column_position(name).is_some() && keeps(view.is_local_column(child, name))
            });
            let check =
                check.filter(|name| child.has_constraint(name) && keeps(view.is_local_check(child, name)));
            if column.or(check).is_some() {
                let child = self.lock(&name_of(child), TableLock::AccessExclusive).await?;
                self.mark_as_local(&child, |name| column == Some(name), |name| check == Some(name)).await?;
            }
        }
        Ok(())
    }

    /// Whether a child table needs no change: it already has the column or constraint being added, or it
    /// keeps the one being dropped.
    fn child_needs_no_change(&mut self, table: &TableInfo, action: &Action) -> SqlResult<bool> {
        match action {
            Action::AddColumn { column, .. } => {
                let Some(own) = table.column_position(&column.name).map(|n| &table.columns[n]) else {
                    return Ok(false);
                };
                let new = self.definition(column, &table.name)?.column;
                let (name, of) = (&column.name, &table.name);
                super::inherit::check_child_type(of, own, new.ty)?;
                let message = format!("merging definition of column \"{name}\" for child \"{of}\"");
                self.notices.push(Notice::new(message));
                Ok(true)
            }
            // The child keeps a column that it defines locally or also inherits from another parent.
            Action::DropColumn { name, .. } => {
                let stays = |n: usize| table.columns[n].merged && table.partition_of.is_none();
                Ok(table.column_position(name).is_none_or(stays)
                    || self.view().is_inherited_column(table, name))
            }
            Action::DropConstraint { name, .. } if table.partition_of.is_none() => {
                let stays = table.checks.iter().any(|check| check.name == *name && check.merged);
                Ok(stays
                    || !table.has_constraint(name)
                    || self.view().check_constraint_parent_count(table, name) > 0)
            }
            Action::DropConstraint { name, .. }
            | Action::ValidateConstraint { name }
            | Action::AlterConstraint { name, .. } => Ok(!table.has_constraint(name)),
            // The child keeps a constraint that it defines itself or also inherits from another parent.
            Action::DropNotNull { column } if self.view().follows(PostgresVersion::V18) => {
                let view = self.view();
                let Some(n) = table.column_position(column) else { return Ok(true) };
                Ok(view.defines_not_null(table, n)
                    || view.not_null_constraint(table, n).is_none_or(|own| own.parent_count > 0))
            }
            // No lock is needed if the parent had the constraint already, because the partition cannot lose it.
            Action::SetNotNull { column } if table.partition_of.is_some() => {
                let committed = self.db.catalog.view(None);
                let is_not_null = |of: &TableInfo| {
                    of.column_position(column).is_some_and(|n| committed.has_valid_not_null(of, n))
                };
                Ok(is_not_null(table) && committed.parents_of(table).iter().any(|parent| is_not_null(parent)))
            }
            Action::DropExpression { column, .. } => {
                Ok(table.column_position(column).is_none_or(|n| !table.columns[n].generated))
            }
            Action::AddConstraint(TableConstraint {
                name: Some(name),
                kind: TableConstraintKind::Check { condition, .. },
                timing,
                ..
            }) => match table.checks.iter().find(|check| check.name == *name) {
                Some(own) => {
                    self.merge_inherited_check(table, own, condition, !timing.not_valid).map(|()| true)
                }
                None => Ok(false),
            },
            _ => Ok(false),
        }
    }

    /// Returns ADD CONSTRAINT with the name that was generated for the parent, so that all tables use the same constraint name.
    fn with_name(&mut self, before: &TableInfo, action: &Action) -> Option<Action> {
        let Action::AddConstraint(constraint) = action else { return None };
        if constraint.name.is_some() {
            return None;
        }
        let after = self.view().table(before.oid).cloned()?;
        let mut names = after.checks.iter().map(|check| &check.name);
        let name = names.find(|name| !before.has_constraint(name)).cloned();
        Some(Action::AddConstraint(TableConstraint { name: Some(name?), ..constraint.clone() }))
    }
}

/// Splits a column's CHECK and REFERENCES clauses off as table constraints.
fn without_table_constraints(column: &ColumnDefinition) -> (ColumnDefinition, Vec<TableConstraint>) {
    let mut bare = ColumnDefinition { constraints: Vec::new(), ..column.clone() };
    let mut split = Vec::new();
    for constraint in column.constraints.iter().cloned() {
        let kind = match constraint.kind {
            ColumnConstraintKind::Check { condition, no_inherit } => {
                TableConstraintKind::Check { condition, no_inherit }
            }
            ColumnConstraintKind::References(references) => {
                TableConstraintKind::ForeignKey { columns: vec![column.name.clone()], references }
            }
            _ => {
                bare.constraints.push(constraint);
                continue;
            }
        };
        split.push(TableConstraint {
            name: constraint.name,
            kind,
            timing: constraint.timing,
            at: constraint.at,
        });
    }
    (bare, split)
}

/// Rewrites an action on a foreign key to use the name that the key has in partition `part`.
fn on_key_of(table: &TableInfo, action: &Action, part: &TableInfo) -> Option<Action> {
    let mut own = action.clone();
    let (Action::DropConstraint { name, .. }
    | Action::ValidateConstraint { name }
    | Action::AlterConstraint { name, .. }) = &mut own
    else {
        return None;
    };
    let key = table.foreign_keys.iter().find(|key| key.name == *name)?;
    name.clone_from(&part.inherited_foreign_key(table, key)?.name);
    Some(own)
}

/// Whether an action also applies to partitions and child tables.
fn is_inherited(action: &Action) -> bool {
    match action {
        Action::AddColumn { .. }
        | Action::DropColumn { .. }
        | Action::SetType { .. }
        | Action::SetDefault { .. }
        | Action::DropDefault { .. }
        | Action::SetNotNull { .. }
        | Action::DropConstraint { .. }
        | Action::ValidateConstraint { .. }
        | Action::SetStatistics { .. }
        | Action::SetStorage { .. }
        | Action::DropExpression { .. }
        | Action::DropNotNull { .. } => true,
        // Key constraints are excluded: their indexes on partitions are created together with the parent's index.
        Action::AddConstraint(constraint) => matches!(constraint.kind, TableConstraintKind::Check { .. }),
        _ => false,
    }
}
