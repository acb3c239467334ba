//! ALTER TABLE: dispatches its actions, and adds and validates constraints.

use std::sync::Arc;

use sextant_catalog::{Relation, TableInfo};
use sextant_expr::{Expr, RowFacts};
use sextant_parser::ast::{
    AlterTable, AlterTableAction as Action, ObjectKind, ObjectName, TableConstraint, TableConstraintKind,
};
use sextant_session::Notice;
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::create::{no_key_column, refuse_storage, several_primary_keys, table_key};
use super::foreign_key::ForeignKeySpec;
use super::partition::name_of;
use crate::ddl::Ddl;
use crate::ddl::object::{kind_accepts, wrong_kind_error};

impl Ddl<'_> {
    /// Executes ALTER TABLE, VIEW, MATERIALIZED VIEW, INDEX or SEQUENCE, and returns the command tag.
    pub(crate) async fn alter_table(&mut self, alter: &AlterTable) -> SqlResult<&'static str> {
        let tag = match alter.kind {
            ObjectKind::Table => "ALTER TABLE",
            ObjectKind::ForeignTable => "ALTER FOREIGN TABLE",
            ObjectKind::View => "ALTER VIEW",
            ObjectKind::MaterializedView => "ALTER MATERIALIZED VIEW",
            ObjectKind::Index => "ALTER INDEX",
            ObjectKind::Sequence => "ALTER SEQUENCE",
            other => return Err(SqlError::unsupported(format!("ALTER {}", other.sql_keywords()))),
        };
        let name = &alter.table.name;
        let found = self.find(name)?;
        if let Some(found) = &found {
            self.must_own_relation(found)?;
        }
        match found {
            None if alter.if_exists => {
                self.skip_missing(name);
                return Ok(tag);
            }
            Some(Relation::Table(table)) => {
                self.refuse_pending("ALTER TABLE", &table).await?;
                self.refuse_incomplete_detach(&table, &alter.actions)?;
                if table.materialized.is_some() {
                    refuse_for_materialized(&table.name, &alter.actions)?;
                }
                // Wait for the maintenance of tables that store the row type before this table is blocked.
                if alter
                    .actions
                    .iter()
                    .any(|one| matches!(one, Action::AddColumn { .. } | Action::DropColumn { .. }))
                {
                    self.lock_holders(table.oid, false).await?;
                }
            }
            Some(Relation::Sequence(sequence))
                if matches!(alter.actions[..], [Action::SetLogged | Action::SetUnlogged]) =>
            {
                self.check_relation_kind(alter.kind, name)?;
                self.lock_sequence(name).await?;
                return self
                    .mark_unlogged(sequence.oid, alter.actions[0] == Action::SetUnlogged)
                    .await
                    .map(|()| tag);
            }
            _ => {}
        }
        if let Some(Relation::Index(index)) = self.find(name)? {
            for action in &alter.actions {
                match action {
                    Action::AttachPartition { name: part, bound: None } => {
                        self.attach_index(&index, part).await?
                    }
                    Action::SetOptions(options) => self.set_index_options(&index, options, &[]).await?,
                    Action::ResetOptions(names) => self.set_index_options(&index, &[], names).await?,
                    Action::SetTablespace(space) => refuse_storage(None, Some(space))?,
                    Action::SetStatisticsByNumber { number, target } => {
                        self.set_index_statistics_target(
                            &index,
                            usize::try_from(*number).unwrap_or(0),
                            *target,
                        )
                        .await?;
                    }
                    other => return Err(refused(other, &index.name, "indexes")),
                }
            }
            return Ok(tag);
        }
        if let Some(view) = self.lock_view(name).await? {
            // RENAME and OWNER TO do not occur here, because they are parsed as separate statements.
            for action in &alter.actions {
                match action {
                    Action::SetOptions(options) => self.set_view_options(name, options, &[]).await?,
                    Action::ResetOptions(names) => self.set_view_options(name, &[], names).await?,
                    Action::SetDefault { column, value } if action.as_set_expression().is_none() => {
                        self.set_view_default(name, column, Some(value)).await?;
                    }
                    Action::DropDefault { column } => self.set_view_default(name, column, None).await?,
                    other => return Err(refused(other, &view.name, "views")),
                }
            }
            return Ok(tag);
        }
        self.check_relation_kind(alter.kind, name)?;
        self.validations.get_or_insert_default();
        let for_foreign = match self.find(name)? {
            Some(Relation::Table(table)) if table.is_foreign => {
                Some(Ddl::actions_for_foreign_table(&table, &alter.actions)?)
            }
            Some(Relation::Table(table)) => {
                self.check_foreign_partitions(&table, &alter.actions).map(|()| None)?
            }
            _ => None,
        };
        self.alter_in_order(name, for_foreign.as_ref().unwrap_or(&alter.actions)).await?;
        Box::pin(self.run_queued_validations()).await.map(|()| tag)
    }

    /// Emits the IF EXISTS notice for a relation that does not exist.
    pub(crate) fn skip_missing(&mut self, name: &ObjectName) {
        let message = format!("relation \"{}\" does not exist, skipping", name.name());
        self.notices.push(Notice::new(message));
    }

    /// Rejects a relation of the wrong kind. ALTER VIEW accepts only views, for example, while ALTER TABLE accepts every relation.
    pub(crate) fn check_relation_kind(&mut self, kind: ObjectKind, name: &ObjectName) -> SqlResult<()> {
        match self.find(name)? {
            Some(other) if !kind_accepts(kind, &other) => Err(wrong_kind_error(&other, kind)),
            _ => Ok(()),
        }
    }

    pub(crate) async fn apply_alter_action(&mut self, name: &ObjectName, action: &Action) -> SqlResult<()> {
        self.check_row_type_changeable(name, action)?;
        match action {
            _ if let Some((column, value)) = action.as_set_expression() => {
                Box::pin(self.set_expression(name, column, value)).await
            }
            Action::OfType(ty) => self.set_type_of_table(name, Some(ty)).await,
            Action::NotOf => self.set_type_of_table(name, None).await,
            Action::AddColumn { if_not_exists, column } => {
                self.add_column(name, column, *if_not_exists).await?;
                self.refresh_row_type_users(name).await
            }
            Action::DropColumn { if_exists, name: column, cascade } => {
                self.drop_column(name, column, *if_exists, *cascade).await
            }
            Action::SetType { .. } => self.set_types(name, &[action]).await.map(|_| ()),
            Action::SetDefault { column, value } => self.set_default(name, column, Some(value)).await,
            Action::DropDefault { column } => self.set_default(name, column, None).await,
            Action::SetNotNull { column } => {
                let (table, _) = self.lock_column(name, column).await?;
                self.set_columns_not_null(table, std::iter::once(column.as_str())).await.map(|_| ())
            }
            Action::DropNotNull { column } => self.drop_not_null(name, column).await,
            Action::AddIdentity { column, always, options } => {
                self.add_identity(name, column, *always, options).await
            }
            Action::SetIdentity { column, always, options } => {
                self.set_identity(name, column, *always, options).await
            }
            Action::DropIdentity { column, if_exists } => self.drop_identity(name, column, *if_exists).await,
            Action::DropExpression { column, if_exists } => {
                self.drop_expression(name, column, *if_exists).await
            }
            Action::AddConstraint(constraint) => self.add_constraint(name, constraint).await,
            Action::ValidateConstraint { name: constraint } => {
                self.validate_constraint(name, constraint).await
            }
            Action::DropConstraint { if_exists, name: constraint, cascade } => {
                self.drop_constraint(name, constraint, *if_exists, *cascade).await
            }
            Action::AttachPartition { name: part, bound } => {
                self.attach_partition(name, part, bound.as_ref()).await
            }
            Action::DetachPartition { name: part, finalize: true, .. } => {
                self.finalize_detach(name, part).await
            }
            Action::DetachPartition { name: part, concurrently: true, .. } => {
                Box::pin(self.begin_detach(name, part)).await
            }
            Action::DetachPartition { name: part, .. } => self.detach_partition(name, part).await,
            Action::SetOptions(options) => self.set_options(name, options, &[]).await,
            Action::ResetOptions(names) => self.set_options(name, &[], names).await,
            Action::SetRule { name: rule, state } => self.set_rule(name, rule, *state).await,
            Action::SetTrigger { which, state } => self.set_triggers(name, which, *state).await,
            Action::SetOwner(role) => match self.find(name)? {
                Some(found) => self.set_relation_owner(&found, name, role).await,
                None => Err(sextant_query::bind::undefined_table(name)),
            },
            Action::RowSecurity(on) => self.set_row_security(name, |security| security.enabled = *on).await,
            Action::ForceRowSecurity(on) => {
                self.set_row_security(name, |security| security.forced = *on).await
            }
            Action::AlterConstraint { name: constraint, timing } => {
                self.alter_constraint(name, constraint, *timing).await
            }
            Action::ReplicaIdentity(identity) => self.set_replica_identity(name, identity).await,
            Action::Inherit(parent) => self.inherit(name, parent).await,
            Action::NoInherit(parent) => self.disinherit(name, parent).await,
            Action::ClusterOn(index) => self.mark_clustered(name, Some(index)).await,
            Action::SetWithoutCluster => self.mark_clustered(name, None).await,
            Action::SetWithoutOids => self.keep_storage(name, None, None).await,
            Action::SetLogged => self.set_unlogged(name, false).await,
            Action::SetUnlogged => self.set_unlogged(name, true).await,
            Action::SetTablespace(space) => self.keep_storage(name, None, Some(space)).await,
            Action::SetAccessMethod(method) => self.keep_storage(name, Some(method), None).await,
            Action::SetCompression { column, method } => {
                let (table, n) = self.lock_column(name, column).await?;
                self.set_compression(&table, n, method).await
            }
            Action::SetStatistics { column, target } => {
                self.set_statistics_target(name, column, *target).await
            }
            Action::SetStorage { column, storage } => self.set_storage(name, column, storage).await,
            Action::SetColumnOptions { column, options } => {
                self.set_column_options(name, column, options, &[]).await
            }
            Action::ResetColumnOptions { column, names } => {
                self.set_column_options(name, column, &[], names).await
            }
            Action::AlterForeignOptions(changes) => {
                Box::pin(self.alter_foreign_options(name, None, changes)).await
            }
            Action::AlterForeignColumnOptions { column, changes } => {
                Box::pin(self.alter_foreign_options(name, Some(column), changes)).await
            }
            other => Err(SqlError::unsupported(format!("ALTER TABLE ... {}", words(other)))),
        }
    }

    /// Runs an action that can only name the storage that every table has already. The table must still exist.
    async fn keep_storage(
        &mut self,
        name: &ObjectName,
        method: Option<&str>,
        tablespace: Option<&String>,
    ) -> SqlResult<()> {
        self.lock(name, TableLock::AccessShare).await?;
        refuse_storage(method, tablespace)
    }

    async fn add_constraint(&mut self, name: &ObjectName, constraint: &TableConstraint) -> SqlResult<()> {
        let lock = match constraint.kind {
            TableConstraintKind::ForeignKey { .. } => TableLock::ShareRowExclusive,
            _ => TableLock::AccessExclusive,
        };
        let mut table = self.lock(name, lock).await?;
        let valid = !constraint.timing.not_valid;
        match &constraint.kind {
            TableConstraintKind::Check { condition, no_inherit } => {
                let how = (valid, *no_inherit);
                self.add_check(table, constraint.name.clone(), condition, how).await?;
            }
            TableConstraintKind::ForeignKey { columns, references } => {
                let key =
                    ForeignKeySpec::new(&constraint.name, columns.clone(), references, constraint.timing);
                self.add_foreign_key(table, key, valid).await?;
            }
            TableConstraintKind::KeyUsingIndex { primary, index } => {
                self.add_constraint_using_index(table, constraint, (index, *primary)).await?;
            }
            _ => {
                let key = table_key(constraint)?;
                if key.primary {
                    if table.primary_constraint().is_some() {
                        return Err(several_primary_keys(&table.name));
                    }
                    table =
                        self.set_columns_not_null(table, key.columns.iter().map(|c| c.name.as_str())).await?;
                    let below =
                        if self.only { Vec::new() } else { self.view().partitions_and_children(table.oid) };
                    for follower in below {
                        for column in &key.columns {
                            let action = Action::SetNotNull { column: column.name.clone() };
                            self.alter_recursively(&name_of(&follower), &action, true).await?;
                        }
                    }
                }
                self.require_create_for_index(&table)?;
                self.add_index(&table, key).await?;
            }
        }
        Ok(())
    }

    /// Sets columns NOT NULL. Fails with 23502 if they contain NULLs.
    pub(crate) async fn set_columns_not_null<'n>(
        &mut self,
        table: Arc<TableInfo>,
        names: impl Iterator<Item = &'n str>,
    ) -> SqlResult<Arc<TableInfo>> {
        let (view, mut columns) = (self.view(), Vec::new());
        for name in names {
            let n = table.column_position(name).ok_or_else(|| no_key_column(name))?;
            if !view.has_valid_not_null(&table, n) {
                columns.push(n);
            }
        }
        if columns.is_empty() {
            return Ok(table);
        }
        let (facts, mut unproven) = (self.row_facts(&table)?, columns.clone());
        unproven.retain(|n| !facts.prove(&RowFacts::null_test(&Expr::Column(*n), false)));
        for n in unproven.extract_if(.., |n| view.is_virtual_column(&table, *n)).collect::<Vec<_>>() {
            Box::pin(self.validate_virtual_not_null(&table, n)).await?;
        }
        let snapshot = self.txn.unbounded_snapshot();
        let mut scan = TableScan::new(snapshot);
        let mut batch = RowBatch::new();
        while !unproven.is_empty() && scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                let bytes = table.store.resolve_stub(id, bytes).await?;
                let row = table.layout.read(&bytes)?;
                for n in &unproven {
                    if row.get(*n)?.is_null() {
                        return Err(contains_nulls_error(&table, *n));
                    }
                }
            }
        }
        for mut own in columns.iter().filter_map(|n| view.not_null_constraint(&table, *n)).collect::<Vec<_>>()
        {
            own.is_valid = true;
            self.db.catalog.record_not_null(self.txn, &own).await?;
        }
        self.db.catalog.set_not_null(self.txn, &table, &columns, true).await
    }

    async fn validate_constraint(&mut self, table: &ObjectName, name: &str) -> SqlResult<()> {
        // This lock does not block writers, which already enforce a NOT VALID constraint.
        let table = self.lock(table, TableLock::ShareUpdateExclusive).await?;
        let view = self.view();
        if let Some(own) = view.not_null_named(&table, name) {
            return Box::pin(self.validate_not_null(&table, &own)).await;
        }
        let checks = table.checks.iter().map(|check| (check.oid, &check.name));
        let mut all = checks.chain(table.foreign_keys.iter().map(|key| (key.oid, &key.name)));
        if all.any(|(oid, own)| own == name && !view.is_enforced(oid)) {
            return Err(SqlError::new(
                sqlstate::OBJECT_NOT_IN_STATE,
                "cannot validate NOT ENFORCED constraint",
            ));
        }
        let mut changed = (*table).clone();
        if let Some(check) = changed.checks.iter_mut().find(|check| check.name == name && !check.valid) {
            check.valid = true;
            self.validate_stored_check(&table, name).await?;
        } else if let Some(key) = changed.foreign_keys.iter_mut().find(|key| key.name == name && !key.valid) {
            Arc::make_mut(key).valid = true;
            let key = key.clone();
            self.lock_with_partitions(key.parent, TableLock::RowShare).await?;
            self.validate_foreign_key(&table, &key).await?;
        } else if !table.has_constraint(name) {
            let message = format!("constraint \"{name}\" of relation \"{}\" does not exist", table.name);
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        } else if table.indexes.iter().any(|index| index.constraint && index.name == name) {
            let message = format!(
                "constraint \"{name}\" of relation \"{}\" is not a foreign key or check constraint",
                table.name
            );
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        self.db.catalog.alter_table(self.txn, &table, changed).await?;
        Ok(())
    }
}

pub(in crate::ddl) fn refused(action: &Action, relation: &str, kind: &str) -> SqlError {
    let message = format!("ALTER action {} cannot be performed on relation \"{relation}\"", words(action));
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        .detail(format!("This operation is not supported for {kind}."))
}

/// Rejects actions on a materialized view, except those that concern storage or ownership.
fn refuse_for_materialized(name: &str, actions: &[Action]) -> SqlResult<()> {
    let is_storage = |action: &&Action| {
        matches!(
            action,
            Action::SetStatistics { .. }
                | Action::SetStorage { .. }
                | Action::SetColumnOptions { .. }
                | Action::ResetColumnOptions { .. }
                | Action::SetOptions(_)
                | Action::ResetOptions(_)
                | Action::SetOwner(_)
                | Action::SetTablespace(_)
                | Action::SetAccessMethod(_)
                | Action::SetCompression { .. }
                | Action::ClusterOn(_)
                | Action::SetWithoutCluster
        )
    };
    match actions.iter().find(|action| !is_storage(action)) {
        Some(action) => Err(refused(action, name, "materialized views")),
        None => Ok(()),
    }
}

pub(crate) fn contains_nulls_error(table: &TableInfo, n: usize) -> SqlError {
    let column = &table.columns[n].name;
    SqlError::new(
        sqlstate::NOT_NULL_VIOLATION,
        format!("column \"{column}\" of relation \"{}\" contains null values", table.name),
    )
    .schema(table.schema.clone())
    .table(table.name.clone())
    .column(column.clone())
}

/// Returns the name of an action as PostgreSQL's error messages spell it.
fn words(action: &Action) -> &'static str {
    match action {
        _ if action.as_set_expression().is_some() => "ALTER COLUMN ... SET EXPRESSION",
        Action::AddColumn { .. } => "ADD COLUMN",
        Action::DropColumn { .. } => "DROP COLUMN",
        Action::SetType { .. } => "ALTER COLUMN ... SET DATA TYPE",
        Action::SetDefault { .. } => "ALTER COLUMN ... SET DEFAULT",
        Action::DropDefault { .. } => "ALTER COLUMN ... DROP DEFAULT",
        Action::SetNotNull { .. } => "ALTER COLUMN ... SET NOT NULL",
        Action::DropNotNull { .. } => "ALTER COLUMN ... DROP NOT NULL",
        Action::DropExpression { .. } => "ALTER COLUMN ... DROP EXPRESSION",
        Action::AddIdentity { .. } => "ALTER COLUMN ... ADD IDENTITY",
        Action::SetIdentity { .. } => "ALTER COLUMN ... SET",
        Action::DropIdentity { .. } => "ALTER COLUMN ... DROP IDENTITY",
        Action::SetStatistics { .. } | Action::SetStatisticsByNumber { .. } => {
            "ALTER COLUMN ... SET STATISTICS"
        }
        Action::SetColumnOptions { .. } => "ALTER COLUMN ... SET",
        Action::ResetColumnOptions { .. } => "ALTER COLUMN ... RESET",
        Action::SetStorage { .. } => "ALTER COLUMN ... SET STORAGE",
        Action::SetCompression { .. } => "ALTER COLUMN ... SET COMPRESSION",
        Action::AlterForeignColumnOptions { .. } => "ALTER COLUMN ... OPTIONS",
        Action::AddConstraint(_) => "ADD CONSTRAINT",
        Action::AlterConstraint { .. } => "ALTER CONSTRAINT",
        Action::ValidateConstraint { .. } => "VALIDATE CONSTRAINT",
        Action::DropConstraint { .. } => "DROP CONSTRAINT",
        Action::ClusterOn(_) => "CLUSTER ON",
        Action::SetWithoutCluster => "SET WITHOUT CLUSTER",
        Action::SetWithoutOids => "SET WITHOUT OIDS",
        Action::SetLogged => "SET LOGGED",
        Action::SetUnlogged => "SET UNLOGGED",
        Action::SetAccessMethod(_) => "SET ACCESS METHOD",
        Action::SetTablespace(_) => "SET TABLESPACE",
        Action::SetOptions(_) => "SET",
        Action::ResetOptions(_) => "RESET",
        Action::SetTrigger { .. } => "ENABLE or DISABLE TRIGGER",
        Action::SetRule { .. } => "ENABLE or DISABLE RULE",
        Action::Inherit(_) => "INHERIT",
        Action::NoInherit(_) => "NO INHERIT",
        Action::OfType(_) => "OF",
        Action::NotOf => "NOT OF",
        Action::RowSecurity(_) | Action::ForceRowSecurity(_) => "ROW SECURITY",
        Action::ReplicaIdentity(_) => "REPLICA IDENTITY",
        Action::AttachPartition { .. } => "ATTACH PARTITION",
        Action::DetachPartition { .. } => "DETACH PARTITION",
        Action::SetOwner(_) => "OWNER TO",
        Action::AlterForeignOptions(_) => "OPTIONS",
    }
}
