//! Composite types: CREATE TYPE AS (...), and ALTER TYPE on their attributes.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, ObjectId, TableInfo, TypeInfo, TypeKind};
use sextant_expr::Expr;
use sextant_parser::ast::{AlterCompositeType, AttributeChange, ColumnDeclaration, ObjectName};
use sextant_query::bind::{DefinitionEdit, undefined_type};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;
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
        let declared = self.resolve_column_type(&attribute.name, &attribute.ty)?;
        self.lock_used_type(declared.user_type.as_ref()).await?;
        let ty = self.with_collation(declared.ty, attribute.collation.as_ref())?;
        self.lock_collation(ty).await?;
        Ok(ColumnInfo { declared: declared.user_type, ..ColumnInfo::new(&attribute.name, ty) })
    }

    /// Executes ADD, DROP and ALTER ATTRIBUTE.
    pub(crate) async fn alter_composite(&mut self, alter: &AlterCompositeType) -> SqlResult<()> {
        let info = self.composite(&alter.name).await?;
        let dropped = alter.changes.iter().filter_map(|change| match change {
            AttributeChange::Drop { name, cascade, .. } => Some((name, *cascade)),
            _ => None,
        });
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        for (name, cascade) in dropped {
            let Some(n) = fields.iter().position(|field| field.name == *name) else { continue };
            self.typed_tables(&info, cascade)?;
            self.drop_dependents(ObjectId::Column(info.oid, n), DropBehavior::of(cascade)).await?;
        }
        self.change_attributes(info, &alter.changes).await
    }

    /// Changes the attributes of a locked composite type, its typed tables and its stored values.
    pub(crate) async fn change_attributes(
        &mut self,
        info: Arc<TypeInfo>,
        changes: &[AttributeChange],
    ) -> SqlResult<()> {
        let is_retyped = changes.iter().any(|change| matches!(change, AttributeChange::SetType { .. }));
        self.refuse_used(&info, !is_retyped)?;
        let TypeKind::Composite(fields) = &info.kind else { return Ok(()) };
        let mut fields = fields.to_vec();
        let missing = |name: &str| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", info.name);
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        };
        // As in PostgreSQL, drops run first and additions last.
        let mut changes: Vec<&AttributeChange> = changes.iter().collect();
        changes.sort_by_key(|change| match change {
            AttributeChange::Drop { .. } => 0,
            AttributeChange::SetType { .. } => 1,
            AttributeChange::Add { .. } => 2,
        });
        for change in &changes {
            self.alter_typed(&info, change).await?;
        }
        // The old position of each attribute that remains.
        let mut remaining: Vec<usize> = (0..fields.len()).collect();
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
                        Some(at) => _ = (fields.remove(at), remaining.remove(at)),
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
                    self.refuse_attribute_in_use(&info, remaining[at], &attribute.name)?;
                    fields[at] = self.attribute(attribute).await?;
                }
            }
        }
        if fields
            .iter()
            .filter_map(|field| field.declared.as_ref())
            .any(|declared| declared.uses_type(info.oid))
        {
            let message = format!(
                "composite type {} cannot be made a member of itself",
                self.binder()?.type_display_name(info.value_type())
            );
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let sources = (0..fields.len()).map(|n| remaining.get(n).copied()).collect();
        let changed = TypeInfo { kind: TypeKind::Composite(fields.into()), ..(*info).clone() };
        let has_dropped = info.row_shape().is_some_and(|shape| shape.fields.len() > remaining.len());
        if has_dropped {
            self.refuse_array_columns(&info)?;
        }
        let tables = if has_dropped { self.lock_tables_storing(&info).await? } else { Vec::new() };
        let edit =
            DefinitionEdit::MoveFields { row_type: info.value_type().oid, sources, new_columns: Vec::new() };
        self.alter_type_and_definitions(&info, changed.clone(), edit).await?;
        self.refuse_stale_defaults(&info)?;
        for table in tables {
            self.rewrite_values(&table, &changed, &remaining).await?;
        }
        Ok(())
    }

    /// Rejects changing the type of attribute `n` while a stored definition selects it.
    fn refuse_attribute_in_use(&mut self, info: &TypeInfo, n: usize, name: &str) -> SqlResult<()> {
        self.refuse_column_in_use(info.oid, n, name)?;
        let catalog = self.view();
        let Some(edge) = catalog.dependents(ObjectId::Column(info.oid, n)).pop() else { return Ok(()) };
        let user = self.describe(&catalog, edge.dependent);
        let message = format!("cannot alter type of attribute \"{name}\" because {user} uses it");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint("Drop that object first, and create it again afterwards."))
    }

    /// Rejects dropping attributes while a column holds arrays of the type, whose elements would have to be rewritten.
    fn refuse_array_columns(&mut self, info: &TypeInfo) -> SqlResult<()> {
        let is_array = |column: &ColumnInfo| !column.dropped && info.is_element_of(column.ty);
        let tables = self.view().tables_storing_type(info.oid);
        tables.iter().find(|table| table.columns.iter().any(is_array)).map_or(Ok(()), |table| {
            let message = format!("cannot alter type \"{}\" because \"{}\" uses it", info.name, table.name);
            Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("Drop that object first, and create it again afterwards."))
        })
    }

    /// Locks the tables that have a column of the type, and returns their definitions.
    async fn lock_tables_storing(&mut self, info: &TypeInfo) -> SqlResult<Vec<Arc<TableInfo>>> {
        let mut stored = self.view().tables_storing_type(info.oid);
        stored.retain(|table| columns_of_type(table, info).next().is_some());
        let oids: Vec<u32> = stored.iter().map(|table| table.oid).collect();
        let mut tables = Vec::with_capacity(oids.len());
        for oid in oids {
            self.lock_oid(oid, TableLock::AccessExclusive).await?;
            tables.extend(self.view().table(oid).cloned());
        }
        Ok(tables)
    }

    /// Rewrites the stored values of a type that has lost attributes, because values store their fields by position. `old` is the
    /// table's definition from before the type was changed.
    async fn rewrite_values(
        &mut self,
        old: &Arc<TableInfo>,
        info: &TypeInfo,
        remaining: &[usize],
    ) -> SqlResult<()> {
        let (Some(shape), Some(new)) = (info.row_shape(), self.view().table(old.oid).cloned()) else {
            return Ok(());
        };
        let null = || Expr::Const(Datum::Null);
        let value = |n: usize| {
            let field = |at: usize| {
                remaining.get(at).map_or_else(null, |old| Expr::Field(Box::new(Expr::Column(n)), *old))
            };
            let row = Expr::Row(shape.clone(), (0..shape.fields.len()).map(field).collect());
            let is_present = Expr::Distinct(false, old.columns[n].ty, Box::new((Expr::Column(n), null())));
            (n, Expr::Case(vec![(is_present, row)], Box::new(null())))
        };
        let values: Vec<(usize, Expr)> = columns_of_type(old, info).map(value).collect();
        self.reencode(old, TableInfo::clone(&new), &values).await.map(drop)
    }

    /// Rejects the change if a column default lists the type's fields and no longer matches the type.
    fn refuse_stale_defaults(&mut self, info: &TypeInfo) -> SqlResult<()> {
        for table in &self.view().tables_storing_type(info.oid) {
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
        let edit = DefinitionEdit::RenameField {
            row_type: info.value_type().oid,
            old_name: from.to_owned(),
            new_name: to.to_owned(),
        };
        self.alter_type_and_definitions(&info, changed, edit).await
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

    /// Rejects changes to a type that table columns use, except adding and dropping attributes. In stored values, an added attribute
    /// reads as NULL. That does not work for index keys, partition bounds or a column's missing value (`attmissingval`), so the
    /// change is also rejected if the type is used in one of those.
    fn refuse_used(&mut self, info: &TypeInfo, keeps_field_types: bool) -> SqlResult<()> {
        for table in &self.view().tables_storing_type(info.oid) {
            let uses = |(_, column): &(usize, &ColumnInfo)| {
                column.declared.as_ref().is_some_and(|declared| declared.uses_type(info.oid))
            };
            let may_change = |(n, column): &(usize, &ColumnInfo)| {
                keeps_field_types
                    && column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid)
                    && !table.indexes.iter().any(|index| index.inputs.contains(n))
                    && refuse_partition_key_column(table, *n, "alter").is_ok()
                    && column.missing.is_null()
            };
            if let Some((_, column)) = table.live_columns().filter(|one| !may_change(one)).find(uses) {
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

/// Returns the positions of a table's columns that are declared with the type.
fn columns_of_type<'a>(table: &'a TableInfo, info: &'a TypeInfo) -> impl Iterator<Item = usize> + 'a {
    let is_declared =
        |column: &ColumnInfo| column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid);
    table.live_columns().filter(move |(_, column)| is_declared(column)).map(|(n, _)| n)
}
