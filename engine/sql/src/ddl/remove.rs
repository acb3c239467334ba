//! Removes the objects of a planned and locked deletion from the catalog, one at a time and without looking at dependencies.

use sextant_catalog::{
    CatalogSnapshot, DeletionPlan, ObjectAddress, ObjectId, Relation, TableInfo, TypeInfo, TypeKind, ViewInfo,
};
use sextant_functions::procedures;
use sextant_parser::ast::AttributeChange;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::types::holders::is_in_key;

/// Whether an object needs no step of its own, because it is stored as part of another object that is dropped too.
fn is_removed_with_owner(catalog: &CatalogSnapshot, deletion: &DeletionPlan, object: ObjectId) -> bool {
    match object {
        ObjectId::Relation(oid) => {
            matches!(catalog.relation(oid), Some(Relation::Index(index)) if deletion.contains(ObjectId::Relation(index.table)))
        }
        ObjectId::Default(relation, n) => deletion.contains(ObjectId::Column(relation, n)),
        ObjectId::Constraint(owner, _) => {
            deletion.contains(ObjectId::Relation(owner)) || deletion.contains(ObjectId::Type(owner))
        }
        ObjectId::Rule(relation, oid) => oid == relation,
        _ => false,
    }
}

impl Ddl<'_> {
    pub(super) async fn remove_all(&mut self, deletion: &DeletionPlan) -> SqlResult<()> {
        let planned = self.view();
        for object in deletion.objects() {
            let Some(table) = planned.table(object.base_oid()) else { continue };
            match object {
                ObjectId::Relation(_) => {
                    self.refuse_pending("DROP TABLE", table).await?;
                    if let Some(of) = table
                        .partition_of
                        .as_ref()
                        .filter(|of| !deletion.contains(ObjectId::Relation(of.parent)))
                    {
                        self.lock_default_partition(of.parent).await?;
                    }
                }
                ObjectId::Column(..) => self.prepare_stored_rows(table, deletion).await?,
                _ => {}
            }
        }
        for object in deletion.objects().filter(|object| !is_removed_with_owner(&planned, deletion, *object))
        {
            self.remove(object, &planned).await?;
        }
        Ok(())
    }

    /// Locks the tables that store the row type of `table`, before it loses a column. Fails if one of them keeps values that have no
    /// slots for dropped fields: keys, missing values (`attmissingval`), and all values before format 26.
    async fn prepare_stored_rows(&mut self, table: &TableInfo, deletion: &DeletionPlan) -> SqlResult<()> {
        let has_slots = self.db.txns.pool().has_online_ddl_format();
        self.lock_holders(table.oid, true).await?;
        let (users, view) = (self.columns_using_row_type(table), self.view());
        let Some((other, n)) = users.iter().find(|(other, n)| {
            !deletion.contains(ObjectId::Column(other.oid, *n))
                && (!has_slots
                    || is_in_key(&view, other, *n, table.oid)
                    || !other.columns[*n].missing.is_null())
        }) else {
            return Ok(());
        };
        let message = format!(
            "cannot alter table \"{}\" because column \"{}.{}\" uses its row type",
            table.name, other.name, other.columns[*n].name
        );
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// Removes one object, unless it is built in or already gone. `planned` is the catalog from before the first removal.
    async fn remove(&mut self, object: ObjectId, planned: &CatalogSnapshot) -> SqlResult<()> {
        let (catalog, view) = (&self.db.catalog, self.view());
        match object {
            ObjectId::Relation(oid) => match view.relation(oid) {
                Some(Relation::Table(table)) => catalog.drop_table(self.txn, table).await?,
                Some(Relation::View(_)) => catalog.drop_view(self.txn, oid).await?,
                Some(Relation::Sequence(sequence)) => catalog.drop_sequence(self.txn, sequence).await?,
                Some(Relation::Index(index)) => {
                    if let Some(table) = view.table(index.table) {
                        catalog.drop_index(self.txn, table, index).await?;
                    }
                }
                None => {}
            },
            ObjectId::Column(oid, n) => {
                if let Some(table) = view.table(oid).filter(|table| !table.columns[n].dropped) {
                    if self.db.txns.pool().has_online_ddl_format()
                        && !view.tables_storing_type(oid).is_empty()
                    {
                        catalog.keep_slot(self.txn, oid, n).await?;
                    }
                    catalog.alter_table(self.txn, table, without_column(table, n)).await?;
                    self.txn.begin_statement();
                    self.move_row_fields(view.clone(), oid).await?;
                    let column = ObjectAddress::Relation(oid, n as i32 + 1);
                    catalog.lock_to_drop(self.txn, column).await?;
                    if self.view().explicit_acl(column.object_key()).is_some() {
                        catalog.set_acl(self.txn, column, None).await?;
                    }
                    self.drop_column_comment(oid, n).await?;
                    catalog.set_security_label(self.txn, (oid, n), None).await?;
                } else if let Some((info, field)) = view.type_info(oid).zip(planned.column_at(oid, n)) {
                    let change =
                        AttributeChange::Drop { if_exists: true, name: field.name.clone(), cascade: true };
                    // Discard this step's notices: the DROP has already reported the dropped columns of typed
                    // tables.
                    let reported = self.notices.len();
                    self.change_attributes(info.clone(), &[change]).await?;
                    self.notices.truncate(reported);
                }
            }
            ObjectId::Default(oid, n) => match view.relation(oid) {
                Some(Relation::Table(table)) => _ = catalog.set_default(self.txn, table, n, None).await?,
                Some(Relation::View(old)) => {
                    let mut changed = ViewInfo::clone(old);
                    changed.columns[n].default = None;
                    catalog.alter_view(self.txn, changed).await?;
                }
                _ => {}
            },
            ObjectId::Constraint(owner, oid) => self.remove_constraint(&view, owner, oid).await?,
            ObjectId::Trigger(_, oid) => catalog.drop_trigger(self.txn, oid).await?,
            ObjectId::Policy(_, oid) => catalog.drop_policy(self.txn, oid).await?,
            ObjectId::Statistics(table, oid) => catalog.drop_statistics_object(self.txn, table, oid).await?,
            ObjectId::Type(oid) => {
                if let Some(info) = view.type_info(oid) {
                    for n in 0..view.fields_of(oid).len() {
                        self.drop_column_comment(oid, n).await?;
                    }
                    catalog.drop_type(self.txn, info).await?;
                }
            }
            ObjectId::Routine(oid)
            | ObjectId::Operator(oid)
            | ObjectId::Cast(oid)
            | ObjectId::Rule(_, oid) => {
                if view.routine(oid).is_some() {
                    catalog.drop_routine(self.txn, oid).await?;
                }
            }
            ObjectId::Collation(oid) => {
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::Collation(oid)).await?
            }
            ObjectId::TextSearch(kind, oid) => {
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::TextSearch(kind, oid)).await?
            }
            ObjectId::Foreign(kind, oid) => {
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::Foreign(kind, oid)).await?
            }
            ObjectId::EventTrigger(oid) => {
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::EventTrigger(oid)).await?
            }
            ObjectId::Extension(oid) => {
                let members =
                    procedures::all().filter(|one| one.extension().is_some_and(|own| own.oid == oid));
                for function in members.map(|one| ObjectAddress::Routine(one.oid)).collect::<Vec<_>>() {
                    catalog.drop_comments_and_privileges(self.txn, function).await?;
                }
                catalog.drop_script_members(self.txn, oid).await?;
                catalog.drop_extension_members(self.txn, oid).await?;
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::Extension(oid)).await?;
            }
            ObjectId::Schema(oid) => {
                for (key, _) in view.default_acls().filter(|((_, schema, _), _)| *schema == oid) {
                    catalog.set_default_acl(self.txn, *key, None).await?;
                }
                if let Some(name) = view.namespace_name(oid) {
                    catalog.drop_namespace(self.txn, name).await?;
                }
            }
            ObjectId::Publication(oid) => {
                catalog.drop_comments_and_privileges(self.txn, ObjectAddress::Publication(oid)).await?
            }
            ObjectId::PublishedTable(table, oid) => {
                catalog.drop_published_table(self.txn, table, oid).await?
            }
            ObjectId::PublishedSchema(oid) => catalog.drop_published_schema(self.txn, oid).await?,
            ObjectId::OperatorClass(_)
            | ObjectId::OperatorFamily(_)
            | ObjectId::Language(_)
            | ObjectId::Subscription(_) => {}
        }
        self.txn.begin_statement();
        Ok(())
    }

    /// Removes a CHECK constraint or foreign key. Any other constraint is removed with its index.
    async fn remove_constraint(&mut self, view: &CatalogSnapshot, owner: u32, oid: u32) -> SqlResult<()> {
        let catalog = &self.db.catalog;
        if let Some(table) = view.table(owner) {
            if let Some(check) = table.checks.iter().find(|check| check.oid == oid) {
                catalog.drop_check(self.txn, table, &check.name).await?;
            } else if let Some(key) = table.foreign_keys.iter().find(|key| key.oid == oid) {
                catalog.drop_foreign_key(self.txn, table, key).await?;
            }
        } else if let Some(info) = view.type_info(owner)
            && let Some(domain) = info.domain()
        {
            let checks = domain.checks.iter().filter(|check| check.oid != oid).cloned().collect();
            let kind = TypeKind::Domain(domain.with_checks(checks).into());
            catalog.alter_type(self.txn, info, TypeInfo { kind, ..TypeInfo::clone(info) }).await?;
        }
        Ok(())
    }
}

/// Returns a table with its zero-based column `n` marked as dropped. The column keeps its position in stored rows.
fn without_column(table: &TableInfo, n: usize) -> TableInfo {
    let mut changed = table.clone();
    let column = &mut changed.columns[n];
    column.name = format!("........pg.dropped.{}........", n + 1);
    (column.dropped, column.not_null, column.generated) = (true, false, false);
    (column.default, column.identity, column.missing) = (None, None, Datum::Null);
    with_current_layout(changed)
}

/// Returns a table whose row layout and indexes match its changed columns.
pub(super) fn with_current_layout(mut changed: TableInfo) -> TableInfo {
    changed.layout = TableInfo::row_layout_for(&changed.columns);
    for index in &mut changed.indexes {
        *index = index.with_root_and_columns(index.store.tree.root, &changed.columns);
    }
    changed
}
