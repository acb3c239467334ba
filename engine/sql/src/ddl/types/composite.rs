//! Composite types: CREATE TYPE AS (...), and ALTER TYPE on their attributes.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Relation, TypeInfo, TypeKind, stored_expr};
use sextant_parser::ast::{AlterCompositeType, AttributeChange, ColumnDeclaration, ObjectName};
use sextant_query::Notice;
use sextant_query::bind::undefined_type;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::table::create::duplicate_column_error;
use crate::ddl::table::partition::{name_of, refuse_partition_key_column};

impl Ddl<'_> {
    pub(crate) async fn create_composite(
        &mut self,
        place: (u32, String),
        attributes: &[ColumnDeclaration],
    ) -> SqlResult<()> {
        let mut fields: Vec<ColumnInfo> = Vec::with_capacity(attributes.len());
        for attribute in attributes {
            if fields.iter().any(|other| other.name == attribute.name) {
                return Err(duplicate_column_error(&attribute.name));
            }
            fields.push(self.attribute(attribute).await?);
        }
        self.db.catalog.create_composite(self.txn, place, fields).await
    }

    async fn attribute(&mut self, attribute: &ColumnDeclaration) -> SqlResult<ColumnInfo> {
        let declared = self.binder()?.resolve_type_name(&attribute.ty)?;
        self.lock_used_type(declared.user.as_ref()).await?;
        let ty = self.with_collation(declared.ty, attribute.collation.as_ref())?;
        self.lock_collation(ty).await?;
        Ok(ColumnInfo { declared: declared.user, ..ColumnInfo::new(&attribute.name, ty) })
    }

    /// Executes ADD, DROP and ALTER ATTRIBUTE.
    pub(crate) async fn alter_composite(&mut self, alter: &AlterCompositeType) -> SqlResult<()> {
        let info = self.composite(&alter.name).await?;
        let is_add = |change: &AttributeChange| matches!(change, AttributeChange::Add { .. });
        self.refuse_used(&info, alter.changes.iter().all(is_add))?;
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        let mut fields = fields.to_vec();
        let missing = |name: &str| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", info.name);
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        };
        // As in PostgreSQL, drops run first and additions last.
        let mut changes: Vec<&AttributeChange> = alter.changes.iter().collect();
        changes.sort_by_key(|change| match change {
            AttributeChange::Drop { .. } => 0,
            AttributeChange::SetType { .. } => 1,
            AttributeChange::Add { .. } => 2,
        });
        for change in &changes {
            self.alter_typed(&info, change).await?;
        }
        for change in changes {
            match change {
                AttributeChange::Add { attribute, .. } => {
                    if fields.iter().any(|field| field.name == attribute.name) {
                        let (name, of) = (&attribute.name, &info.name);
                        let message = format!("column \"{name}\" of relation \"{of}\" already exists");
                        return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
                    }
                    fields.push(self.attribute(attribute).await?);
                }
                AttributeChange::Drop { if_exists, name, .. } => {
                    let at = fields.iter().position(|field| field.name == *name);
                    match at {
                        Some(at) => _ = fields.remove(at),
                        None if *if_exists => {
                            let notice = format!("{}, skipping", missing(name).message);
                            self.notices.push(Notice::new(notice));
                        }
                        None => return Err(missing(name)),
                    }
                }
                AttributeChange::SetType { attribute, .. } => {
                    let at = fields.iter().position(|field| field.name == attribute.name);
                    let at = at.ok_or_else(|| missing(&attribute.name))?;
                    fields[at] = self.attribute(attribute).await?;
                }
            }
        }
        let changed = TypeInfo { kind: TypeKind::Composite(fields.into()), ..(*info).clone() };
        self.db.catalog.alter_type(self.txn, &info, changed).await?;
        self.refuse_stale_defaults(&info)
    }

    /// Rejects the change if a column default lists the type's fields and no longer matches the type.
    fn refuse_stale_defaults(&mut self, info: &TypeInfo) -> SqlResult<()> {
        for relation in self.view().relations() {
            let Relation::Table(table) = relation else { continue };
            for (_, column) in table.live_columns().filter(|(_, column)| !column.generated) {
                if column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid)
                    && self.binder()?.bind_column_default(column).is_err()
                {
                    let message = format!(
                        "cannot alter type \"{}\" because the default of column \"{}.{}\" would no longer match the type",
                        info.name, table.name, column.name
                    );
                    return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                        .hint("Drop the default first, and set a new one afterwards."));
                }
            }
        }
        Ok(())
    }

    /// Executes RENAME ATTRIBUTE.
    pub(crate) async fn rename_attribute(
        &mut self,
        name: &ObjectName,
        (from, to): (&str, &str),
        cascade: bool,
    ) -> SqlResult<()> {
        let info = self.composite(name).await?;
        self.refuse_selected(&info, from)?;
        for table in self.typed_tables(&info, cascade)? {
            self.rename_column(&name_of(&table), (from, to), false).await?;
        }
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        let mut fields = fields.to_vec();
        if fields.iter().any(|field| field.name == to) {
            let message = format!("column \"{to}\" of relation \"{}\" already exists", info.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_COLUMN, message));
        }
        let field = fields.iter_mut().find(|field| field.name == from).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column \"{from}\" does not exist"))
        })?;
        to.clone_into(&mut field.name);
        let changed = TypeInfo { kind: TypeKind::Composite(fields.into()), ..(*info).clone() };
        self.db.catalog.alter_type(self.txn, &info, changed).await
    }

    /// Rejects renaming a field that a table's stored expressions select, because they could not be loaded afterwards.
    fn refuse_selected(&mut self, info: &TypeInfo, field: &str) -> SqlResult<()> {
        for relation in self.view().relations() {
            let Relation::Table(table) = relation else { continue };
            let uses = |column: &ColumnInfo| {
                column.declared.as_ref().is_some_and(|declared| declared.uses_type(info.oid))
            };
            if table.live_columns().any(|(_, column)| uses(column))
                && let Some(text) =
                    table.expression_texts().find(|text| stored_expr::selects_field(text, field))
            {
                let message =
                    format!("renaming attribute \"{field}\", which table \"{}\" uses in {text},", table.name);
                return Err(SqlError::unsupported(message)
                    .hint("Drop the index or constraint first, and create it again afterwards."));
            }
        }
        Ok(())
    }

    async fn composite(&mut self, name: &ObjectName) -> SqlResult<Arc<TypeInfo>> {
        let info = self.lock_own_type(name, TableLock::AccessExclusive).await?;
        let info = info.ok_or_else(|| undefined_type(name.schema(), name.name()))?;
        match info.kind {
            TypeKind::Composite(_) => Ok(info),
            _ => {
                let message = format!("\"{}\" is not a composite type", info.name);
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
        }
    }

    /// Rejects changes to a type that table columns use, except adding attributes. In stored values, an added attribute reads as
    /// NULL. That does not work for index keys, partition bounds or a column's missing value (`attmissingval`), so adding is also
    /// rejected if the type is used in one of those.
    fn refuse_used(&mut self, info: &TypeInfo, only_adds: bool) -> SqlResult<()> {
        for relation in self.view().relations() {
            let Relation::Table(table) = relation else { continue };
            let uses = |(_, column): &(usize, &ColumnInfo)| {
                column.declared.as_ref().is_some_and(|declared| declared.uses_type(info.oid))
            };
            let may_grow = |(n, column): &(usize, &ColumnInfo)| {
                only_adds
                    && column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid)
                    && !table.indexes.iter().any(|index| index.inputs.contains(n))
                    && refuse_partition_key_column(table, *n, "alter").is_ok()
                    && column.missing.is_null()
            };
            if let Some((_, column)) = table.live_columns().filter(|one| !may_grow(one)).find(uses) {
                let message = format!(
                    "cannot alter type \"{}\" because column \"{}.{}\" uses it",
                    info.name, table.name, column.name
                );
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
        }
        Ok(())
    }
}
