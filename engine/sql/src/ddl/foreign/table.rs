//! CREATE FOREIGN TABLE, ALTER FOREIGN TABLE, and TRUNCATE of foreign tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, ForeignKind, ForeignOptions, ForeignTable, TableInfo};
use sextant_expr::foreign::ForeignRelation;
use sextant_parser::ast::{
    AlterTableAction as Action, ColumnConstraintKind, CreateForeignTable, ForeignOptionChange, ObjectName,
    TableConstraintKind, TableElement, Truncate,
};
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::options::additions;
use crate::ddl::Ddl;
use crate::ddl::table::alter::refused;
use crate::foreign::options::{COLUMN_CLASS, TABLE_CLASS};

fn unsupported_constraint(kind: &str) -> SqlError {
    SqlError::new(
        sqlstate::FEATURE_NOT_SUPPORTED,
        format!("{kind} constraints are not supported on foreign tables"),
    )
}

fn hierarchy_error() -> SqlError {
    SqlError::unsupported("inheritance with a foreign table")
        .hint("Make it a partition, or combine the tables in a view with UNION ALL.")
}

/// Fails if the table with this OID links a foreign table into an inheritance tree, whose scans would read its empty local tree.
pub(in crate::ddl) fn refuse_foreign_hierarchy(view: &CatalogSnapshot, oid: u32) -> SqlResult<()> {
    let Some(table) = view.table(oid) else { return Ok(()) };
    let is_child = table.is_foreign && !table.inherits.is_empty();
    match is_child
        || table.inherits.iter().filter_map(|parent| view.table(*parent)).any(|parent| parent.is_foreign)
    {
        true => Err(hierarchy_error()),
        false => Ok(()),
    }
}

/// Rejects the constraints that need an index or a trigger.
fn refuse_keys(table: &TableInfo) -> SqlResult<()> {
    let kind = match table.indexes.first() {
        Some(index) if index.primary => "primary key",
        Some(index) if index.exclusion.is_some() => "exclusion",
        Some(_) => "unique",
        None if !table.foreign_keys.is_empty() => "foreign key",
        None => return Ok(()),
    };
    Err(unsupported_constraint(kind))
}

/// Rejects an action that makes no sense without local rows.
fn check_action(table: &TableInfo, action: &Action) -> SqlResult<()> {
    match action {
        Action::AddConstraint(constraint) => match &constraint.kind {
            TableConstraintKind::Check { .. } => Ok(()),
            TableConstraintKind::ForeignKey { .. } => Err(unsupported_constraint("foreign key")),
            _ => Err(unsupported_constraint("primary key, unique and exclusion")),
        },
        Action::AddColumn { column, .. }
            if column
                .constraints
                .iter()
                .any(|one| matches!(one.kind, ColumnConstraintKind::References(_))) =>
        {
            Err(unsupported_constraint("foreign key"))
        }
        Action::SetType { using: Some(_), .. } => {
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table", table.name)))
        }
        Action::SetOptions(_)
        | Action::ResetOptions(_)
        | Action::SetCompression { .. }
        | Action::ClusterOn(_)
        | Action::SetWithoutCluster
        | Action::SetLogged
        | Action::SetUnlogged
        | Action::SetTablespace(_)
        | Action::SetAccessMethod(_)
        | Action::ReplicaIdentity(_)
        | Action::RowSecurity(_)
        | Action::ForceRowSecurity(_)
        | Action::OfType(_)
        | Action::NotOf => Err(refused(action, &table.name, "foreign tables")),
        _ => Ok(()),
    }
}

impl Ddl<'_> {
    pub(super) async fn create_foreign_table(&mut self, create: &CreateForeignTable) -> SqlResult<()> {
        if !create.table.inherits.is_empty() {
            return Err(hierarchy_error());
        }
        let mut local = create.table.clone();
        for element in &mut local.elements {
            if let TableElement::Column(column) = element {
                column.foreign_options.clear();
            }
        }
        self.create_local_or_foreign_table(&local, Some(create)).await
    }

    /// Turns the new table of CREATE FOREIGN TABLE into a foreign table, before it becomes a partition.
    pub(in crate::ddl) async fn make_foreign(
        &mut self,
        table: &TableInfo,
        create: &CreateForeignTable,
    ) -> SqlResult<Arc<TableInfo>> {
        let server = self.usable_foreign_object(ForeignKind::Server, &create.server)?;
        refuse_keys(table)?;
        let none = ForeignOptions::default();
        let options =
            self.changed_options(&none, &additions(&create.options), (&server, TABLE_CLASS)).await?;
        let mut foreign =
            ForeignTable { oid: table.oid, server: server.oid, options, column_options: BTreeMap::new() };
        for element in &create.table.elements {
            if let TableElement::Column(column) = element
                && !column.foreign_options.is_empty()
                && let Some(n) = table.column_position(&column.name)
            {
                let added = additions(&column.foreign_options);
                let options = self.changed_options(&none, &added, (&server, COLUMN_CLASS)).await?;
                foreign.column_options.insert(n, options);
            }
        }
        self.db.catalog.make_table_foreign(self.txn, table, &foreign).await?;
        self.view()
            .table(table.oid)
            .cloned()
            .ok_or_else(|| SqlError::internal("a new foreign table is missing"))
    }

    /// Rejects an action on a partitioned table that would have to convert the rows of its foreign partitions.
    pub(in crate::ddl) fn check_foreign_partitions(
        &mut self,
        table: &Arc<TableInfo>,
        actions: &[Action],
    ) -> SqlResult<()> {
        let foreign = self.view().partitions(table).map(|all| all.foreign_leaves()).unwrap_or_default();
        let mut type_changes = actions.iter().filter(|action| matches!(action, Action::SetType { .. }));
        type_changes.try_for_each(|action| foreign.iter().try_for_each(|leaf| check_action(leaf, action)))
    }

    /// Checks the actions of an ALTER of a foreign table, and turns the options of new columns into actions of their own.
    pub(in crate::ddl) fn actions_for_foreign_table(
        table: &TableInfo,
        actions: &[Action],
    ) -> SqlResult<Vec<Action>> {
        actions.iter().try_for_each(|action| check_action(table, action))?;
        let (mut actions, mut later) = (actions.to_vec(), Vec::new());
        for action in &mut actions {
            if let Action::AddColumn { column, if_not_exists } = action {
                let changes = additions(&std::mem::take(&mut column.foreign_options));
                if !(changes.is_empty() || *if_not_exists && table.column_position(&column.name).is_some()) {
                    later.push(Action::AlterForeignColumnOptions { column: column.name.clone(), changes });
                }
            }
        }
        actions.append(&mut later);
        Ok(actions)
    }

    /// Changes the options of a foreign table, or of one of its columns.
    pub(in crate::ddl) async fn alter_foreign_options(
        &mut self,
        name: &ObjectName,
        column: Option<&str>,
        changes: &[ForeignOptionChange],
    ) -> SqlResult<()> {
        let (table, view) = (self.lock(name, TableLock::AccessExclusive).await?, self.view());
        if !table.is_foreign {
            return Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                format!("\"{}\" is not a foreign table", table.name),
            ));
        }
        let relation = ForeignRelation::new(&view, table.clone(), self.ctx.role())?;
        let mut foreign = relation.definition.clone();
        let (options, class) = match column {
            None => (&mut foreign.options, TABLE_CLASS),
            Some(column) => {
                let n = table.column_position(column).ok_or_else(|| {
                    let message =
                        format!("column \"{column}\" of relation \"{}\" does not exist", table.name);
                    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
                })?;
                (foreign.column_options.entry(n).or_default(), COLUMN_CLASS)
            }
        };
        *options = self.changed_options(options, changes, (&relation.server, class)).await?;
        self.db.catalog.put_object(self.txn, foreign.to_catalog_row()).await
    }

    /// Truncates foreign tables with one statement for each server, since foreign keys may link them there.
    pub(in crate::ddl) async fn truncate_foreign_tables(
        &mut self,
        tables: Vec<Arc<TableInfo>>,
        truncate: &Truncate,
    ) -> SqlResult<()> {
        self.ctx.check_foreign_tables_allowed()?;
        let (view, role) = (self.view(), self.ctx.role());
        let mut by_server: BTreeMap<u32, Vec<ForeignRelation>> = BTreeMap::new();
        for table in tables {
            let relation = ForeignRelation::new(&view, table, role)?;
            relation.check_allowed("truncatable", "truncates")?;
            by_server.entry(relation.server.oid).or_default().push(relation);
        }
        let restart = if truncate.restart_identity { " RESTART IDENTITY" } else { "" };
        let cascade = if truncate.cascade { " CASCADE" } else { "" };
        for relations in by_server.into_values() {
            let names: Vec<String> = relations.iter().map(|relation| relation.remote_name()).collect();
            let sql = format!("TRUNCATE {}{restart}{cascade}", names.join(", "));
            self.txn.record_lasting_effect().await?;
            crate::foreign::execute(self.ctx, (self.txn, &view), (&relations[0].server, role), &sql).await?;
        }
        Ok(())
    }
}
