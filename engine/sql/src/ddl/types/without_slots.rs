//! DROP ATTRIBUTE before format 26. Older engines know no slots for dropped fields, so the stored values are rewritten.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, TableInfo, TypeInfo};
use sextant_expr::Expr;
use sextant_query::bind::DefinitionEdit;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;

impl Ddl<'_> {
    /// Replaces a type with `changed`, which begins with the attributes that were at the positions `remaining`.
    pub(super) async fn drop_attributes_by_rewrite(
        &mut self,
        (info, changed): (&TypeInfo, TypeInfo),
        edit: DefinitionEdit,
        remaining: &[usize],
    ) -> SqlResult<()> {
        self.refuse_array_columns(info)?;
        let tables = self.lock_tables_storing(info).await?;
        self.alter_type_and_definitions(info, changed.clone(), edit).await?;
        for table in tables {
            self.rewrite_values(&table, &changed, remaining).await?;
        }
        Ok(())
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
}

/// Returns the positions of a table's columns that are declared with the type.
fn columns_of_type<'a>(table: &'a TableInfo, info: &'a TypeInfo) -> impl Iterator<Item = usize> + 'a {
    let is_declared =
        |column: &ColumnInfo| column.declared.as_ref().is_some_and(|declared| declared.oid == info.oid);
    table.live_columns().filter(move |(_, column)| is_declared(column)).map(|(n, _)| n)
}
