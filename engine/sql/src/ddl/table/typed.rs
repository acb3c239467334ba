//! Typed tables (CREATE TABLE OF), and tables whose row type is used as a column type elsewhere.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, ColumnInfo, NewColumn, Relation, TableInfo, TypeInfo, TypeKind};
use sextant_parser::ast::{
    AlterTableAction as Action, AttributeChange, ColumnConstraintKind, ColumnDeclaration, ColumnDefinition,
    ExprKind, Literal, ObjectName, TypeName,
};
use sextant_tables::txn::TableLock;
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::column_type::NewType;
use super::create::NewTableParts;
use super::partition::{name_of, refuse_partition_key_column};
use crate::ddl::Ddl;

fn wrong_object(message: String) -> SqlError {
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
}

/// Whether a new column is nullable and will be NULL in existing rows.
fn is_null_at_first(column: &ColumnDefinition) -> bool {
    column.constraints.iter().all(|constraint| match &constraint.kind {
        ColumnConstraintKind::Null => true,
        ColumnConstraintKind::Default(value) => value.kind == ExprKind::Literal(Literal::Null),
        _ => false,
    })
}

fn mismatch(message: String) -> SqlError {
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// Whether a column's type is, or contains, the row type of `table`.
fn has_rows_of(column: &ColumnInfo, table: u32) -> bool {
    let row = table + ROW_TYPE_OID_OFFSET;
    let of_type = |info: &Arc<TypeInfo>| match &info.kind {
        TypeKind::Composite(fields) => fields.iter().any(|field| has_rows_of(field, table)),
        TypeKind::Domain(domain) => has_rows_of(
            &ColumnInfo { declared: domain.below.clone(), ..ColumnInfo::new("", domain.base) },
            table,
        ),
        TypeKind::Enum(_) | TypeKind::Range => false,
    };
    column.ty.oid == row
        || column.ty.oid == row + ARRAY_TYPE_OID_OFFSET
        || column.declared.as_ref().is_some_and(of_type)
}

/// Returns the typed tables of a composite type, oldest first.
pub(crate) fn typed_tables_of(view: &CatalogSnapshot, oid: u32) -> Vec<Arc<TableInfo>> {
    let tables = view.relations_mentioning(oid).filter_map(|relation| match relation {
        Relation::Table(table) if table.of_type == oid => Some(table.clone()),
        _ => None,
    });
    let mut tables: Vec<Arc<TableInfo>> = tables.collect();
    tables.sort_by_key(|table| table.oid);
    tables
}

impl Ddl<'_> {
    /// Resolves and locks the composite type named in an OF clause. Returns the type and its fields.
    pub(crate) async fn type_of_table(
        &mut self,
        name: &ObjectName,
    ) -> SqlResult<(Arc<TypeInfo>, Arc<[ColumnInfo]>)> {
        let plain = TypeName {
            name: name.clone(),
            modifiers: Vec::new(),
            interval: None,
            array_bounds: Vec::new(),
            set_of: false,
            of_column: false,
        };
        let declared = self.binder()?.resolve_type_name(&plain)?;
        let is_own = |info: &Arc<TypeInfo>| {
            matches!(info.kind, TypeKind::Composite(_)) && info.oid < ROW_TYPE_OID_OFFSET
        };
        let info = declared.user_type.filter(is_own);
        let info =
            info.ok_or_else(|| wrong_object(format!("type {} is not a composite type", name.name())))?;
        self.lock_used_type(Some(&info)).await?;
        let TypeKind::Composite(fields) = &info.kind else {
            return Err(SqlError::internal("could not find the fields of a composite type"));
        };
        let fields = fields.iter().filter(|field| !field.dropped).cloned().collect();
        Ok((info, fields))
    }

    /// Adds the columns of CREATE TABLE OF to `pieces` and returns the type's OID.
    pub(crate) async fn add_typed(
        &mut self,
        name: &ObjectName,
        pieces: &mut NewTableParts<'_>,
    ) -> SqlResult<u32> {
        let (info, fields) = self.type_of_table(name).await?;
        pieces.columns.extend(fields.iter().map(|field| NewColumn {
            name: field.name.clone(),
            ty: field.ty,
            declared: field.declared.clone(),
            not_null: false,
            default: None,
            generated: false,
            identity: None,
        }));
        Ok(info.oid)
    }

    /// Executes ALTER TABLE ... OF and NOT OF.
    pub(crate) async fn set_type_of_table(
        &mut self,
        name: &ObjectName,
        ty: Option<&ObjectName>,
    ) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let of_type = match ty {
            None if table.of_type == 0 => {
                return Err(wrong_object(format!("\"{}\" is not a typed table", table.name)));
            }
            None => 0,
            Some(_) if !table.inherits.is_empty() || table.partition_of.is_some() => {
                return Err(wrong_object("typed tables cannot inherit".to_owned()));
            }
            Some(ty) => {
                let (info, fields) = self.type_of_table(ty).await?;
                same_columns(&table, &fields)?;
                info.oid
            }
        };
        let changed = TableInfo { of_type, ..(*table).clone() };
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }

    /// Rejects column changes to a typed table, or to a table whose row type is used by other columns.
    pub(crate) fn check_row_type_changeable(&mut self, name: &ObjectName, action: &Action) -> SqlResult<()> {
        let message = match action {
            Action::AddColumn { .. } => "cannot add column to typed table",
            Action::DropColumn { .. } => "cannot drop column from typed table",
            Action::SetType { .. } => "cannot alter column type of typed table",
            Action::Inherit(_) | Action::NoInherit(_) => "cannot change inheritance of typed table",
            _ => return Ok(()),
        };
        let Some(Relation::Table(table)) = self.find(name)? else { return Ok(()) };
        if table.of_type != 0 {
            return Err(wrong_object(message.to_owned()));
        }
        if matches!(action, Action::Inherit(_) | Action::NoInherit(_) | Action::DropColumn { .. }) {
            return Ok(());
        }
        if let Action::AddColumn { column: ColumnDefinition { ty: Some(ty), .. }, .. }
        | Action::SetType { ty, .. } = action
        {
            // Ignore lookup errors, because `serial` is not a real type.
            let declared = self.binder()?.resolve_type_name(ty).ok();
            let column = declared.map(|declared| ColumnInfo {
                declared: declared.user_type,
                ..ColumnInfo::new("", declared.ty)
            });
            if column.is_some_and(|column| has_rows_of(&column, table.oid)) {
                let message = format!("composite type {} cannot be made a member of itself", table.name);
                return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
            }
        }
        // A row type may gain a field only if no index uses a column of that type. Stored composite values read the new field as
        // NULL, but existing index keys would not include it.
        let may_grow = |(other, n): &(Arc<TableInfo>, usize)| {
            let row = table.oid + ROW_TYPE_OID_OFFSET;
            let is_direct =
                other.columns[*n].ty.oid == row || other.columns[*n].ty.oid == row + ARRAY_TYPE_OID_OFFSET;
            (is_direct || refuse_partition_key_column(other, *n, "alter").is_ok())
                && !other.indexes.iter().any(|index| index.inputs.contains(n))
        };
        let adds_null = matches!(action, Action::AddColumn { column, .. } if is_null_at_first(column));
        let users = self.columns_using_row_type(&table);
        match users.iter().find(|user| !adds_null || !may_grow(user)) {
            None => Ok(()),
            Some((other, n)) => {
                let message = format!(
                    "cannot alter table \"{}\" because column \"{}.{}\" uses its row type",
                    table.name, other.name, other.columns[*n].name
                );
                Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
            }
        }
    }

    /// Refreshes the definitions of the tables that use a table's row type, after that table has gained a column.
    pub(crate) async fn refresh_row_type_users(&mut self, name: &ObjectName) -> SqlResult<()> {
        let Some(Relation::Table(table)) = self.find(name)? else { return Ok(()) };
        for (other, _) in self.columns_using_row_type(&table) {
            // The table's definition is replaced, so block concurrent DDL on it.
            self.lock_oid(other.oid, TableLock::ShareUpdateExclusive).await?;
            self.db.catalog.refresh_row_type_columns(self.txn, &other);
        }
        Ok(())
    }

    /// Returns the columns whose type is, or contains, the row type of `table`.
    pub(crate) fn columns_using_row_type(&mut self, table: &TableInfo) -> Vec<(Arc<TableInfo>, usize)> {
        let mut found = Vec::new();
        for other in self.view().tables_storing_type(table.oid) {
            let uses = other.live_columns().filter(|(_, column)| has_rows_of(column, table.oid));
            found.extend(uses.map(|(n, _)| (other.clone(), n)));
        }
        // Sort array columns first, because PostgreSQL reports them first.
        let row = table.oid + ROW_TYPE_OID_OFFSET;
        found.sort_by_key(|(other, n)| (other.columns[*n].ty.oid == row, other.oid, *n));
        found
    }

    /// Applies a change of a composite type to its typed tables, or fails with 2BP01 without CASCADE.
    pub(crate) async fn alter_typed(&mut self, info: &TypeInfo, change: &AttributeChange) -> SqlResult<()> {
        let (AttributeChange::Add { cascade, .. }
        | AttributeChange::Drop { cascade, .. }
        | AttributeChange::SetType { cascade, .. }) = change;
        for table in self.typed_tables(info, *cascade)? {
            let name = name_of(&table);
            match change {
                AttributeChange::Add { attribute, .. } => {
                    self.add_column(&name, &definition_of(attribute), false).await?;
                }
                AttributeChange::Drop { if_exists, name: column, .. } => {
                    self.drop_column(&name, column, *if_exists, true).await?;
                }
                AttributeChange::SetType { attribute, .. } => {
                    let (table, n) = self.lock_column(&name, &attribute.name).await?;
                    let new = NewType {
                        n,
                        ty: &attribute.ty,
                        collation: attribute.collation.as_ref(),
                        using: None,
                    };
                    self.alter_types(&table, &[new]).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns the typed tables of a type that is about to change. Fails with 2BP01 if there are any and `cascade` is not set.
    pub(crate) fn typed_tables(&mut self, info: &TypeInfo, cascade: bool) -> SqlResult<Vec<Arc<TableInfo>>> {
        let tables = typed_tables_of(&self.view(), info.oid);
        if tables.is_empty() || cascade {
            return Ok(tables);
        }
        let message = format!("cannot alter type \"{}\" because it is the type of a typed table", info.name);
        Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
            .hint("Use ALTER ... CASCADE to alter the typed tables too."))
    }
}

fn definition_of(attribute: &ColumnDeclaration) -> sextant_parser::ast::ColumnDefinition {
    sextant_parser::ast::ColumnDefinition {
        name: attribute.name.clone(),
        ty: Some(attribute.ty.clone()),
        compression: None,
        foreign_options: Vec::new(),
        collation: attribute.collation.clone(),
        constraints: Vec::new(),
        at: sextant_parser::ast::SourcePosition(0),
    }
}

/// Checks that a table has exactly the columns of a composite type.
fn same_columns(table: &TableInfo, fields: &[ColumnInfo]) -> SqlResult<()> {
    let mut own = table.live_columns().map(|(_, column)| column);
    for field in fields {
        let Some(column) = own.next() else {
            return Err(mismatch(format!("table is missing column \"{}\"", field.name)));
        };
        if column.name != field.name {
            let (own, wanted) = (&column.name, &field.name);
            return Err(mismatch(format!("table has column \"{own}\" where type requires \"{wanted}\"")));
        }
        if column.ty != field.ty {
            let (table, column) = (&table.name, &column.name);
            return Err(mismatch(format!("table \"{table}\" has different type for column \"{column}\"")));
        }
    }
    match own.next() {
        None => Ok(()),
        Some(more) => Err(mismatch(format!("table has extra column \"{}\"", more.name))),
    }
}
