//! The holders of a row type, which are the tables that store its values, while that type gains or loses fields.
//!
//! Their rows stay as they are. A statement that was bound with the former fields may continue, because both definitions give a
//! field the same slot.

use sextant_catalog::{CatalogSnapshot, IndexColumn, IndexExpr, NameResolver, TableInfo};
use sextant_expr::Expr;
use sextant_expr::immutable::index_expr_tree;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlResult, TypeCatalog};

use crate::ddl::Ddl;
use crate::ddl::remove::with_current_layout;
use crate::ddl::table::partition::refuse_partition_key_column;
use crate::row_layouts::RowConverter;

/// The missing value (`attmissingval`) of a column. It is stored without slots for dropped fields.
pub(super) struct MissingValue {
    table: u32,
    column: usize,
    value: Datum,
}

/// Whether a key may depend on all fields of the rows of the composite type or table `owner` in column `n`. An index that only
/// selects single fields does not.
pub(crate) fn is_in_key(view: &CatalogSnapshot, table: &TableInfo, n: usize, owner: u32) -> bool {
    let ty = table.columns[n].ty;
    let shape = if ty.is_composite() { NameResolver::new(Some(view), &[]).row_shape(ty.oid) } else { None };
    let is_unchanged = |field: usize| {
        let field = shape.as_ref().and_then(|shape| shape.fields.get(field));
        field.is_some_and(|field| !view.row_types_in([field.ty]).contains(&owner))
    };
    let is_column = |expr: &Expr| matches!(expr, Expr::Column(column) if *column == n);
    let uses_whole_value = |key: &IndexExpr| {
        let (mut uses, mut selections) = (0, 0);
        index_expr_tree(key).any_subexpr(&mut |part| {
            uses += usize::from(is_column(part));
            selections +=
                usize::from(matches!(part, Expr::Field(of, field) if is_column(of) && is_unchanged(*field)));
            false
        });
        uses > selections
    };
    refuse_partition_key_column(table, n, "alter").is_err()
        || table.indexes.iter().any(|index| {
            let mut expressions =
                index.columns.iter().filter_map(IndexColumn::expression).chain(&index.predicate);
            index.columns.iter().any(|key| key.column() == Some(n))
                || expressions.any(|key| uses_whole_value(key))
        })
}

impl Ddl<'_> {
    /// Locks the holders of the composite type or table `owner` against other DDL.
    ///
    /// A drop also excludes the writers that would pass their rows to code that is bound later, with the new fields: to a partition
    /// or child table, to a deferred trigger, or to the queries on a transition table.
    pub(crate) async fn lock_holders(&mut self, owner: u32, drops_field: bool) -> SqlResult<()> {
        for table in self.view().tables_storing_type(owner) {
            self.lock_oid(table.oid, TableLock::ShareUpdateExclusive).await?;
            if !drops_field {
                continue;
            }
            let view = self.view();
            let triggers = view.triggers_on(table.oid);
            let defers_rows = triggers.iter().any(|trigger| trigger.deferral_mode().is_deferrable());
            if defers_rows {
                Box::pin(self.refuse_pending("drop a field of the values in", &table)).await?;
            }
            let binds_late = defers_rows
                || triggers.iter().any(|trigger| trigger.old_table.is_some() || trigger.new_table.is_some())
                || !view.partitions_and_children(table.oid).is_empty();
            if binds_late {
                self.lock_oid(table.oid, TableLock::Share).await?;
            }
        }
        Ok(())
    }

    /// Removes the missing values that contain the composite type `owner` from its locked holders, and returns them.
    pub(super) async fn take_missing_values(&mut self, owner: u32) -> SqlResult<Vec<MissingValue>> {
        let (view, mut taken) = (self.view(), Vec::new());
        for table in view.tables_storing_type(owner) {
            for (n, column) in table.live_columns() {
                if !column.missing.is_null() && view.row_types_in([column.ty]).contains(&owner) {
                    taken.push(MissingValue { table: table.oid, column: n, value: column.missing.clone() });
                }
            }
        }
        for missing in &taken {
            self.set_missing_value(missing, Datum::Null).await?;
        }
        Ok(taken)
    }

    /// Stores the missing values that were taken from the catalog `before`, with the fields that their types have now.
    pub(super) async fn restore_missing_values(
        &mut self,
        taken: &[MissingValue],
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        let now = self.view();
        for missing in taken {
            let Some(column) = before.column_at(missing.table, missing.column) else { continue };
            let converted = RowConverter::new(before, &now).convert(&missing.value, column.ty)?;
            self.set_missing_value(missing, converted.unwrap_or_else(|| missing.value.clone())).await?;
        }
        Ok(())
    }

    async fn set_missing_value(&mut self, place: &MissingValue, value: Datum) -> SqlResult<()> {
        let Some(table) = self.view().table(place.table).cloned() else { return Ok(()) };
        let mut changed = TableInfo::clone(&table);
        changed.columns[place.column].missing = value;
        self.db.catalog.alter_table(self.txn, &table, with_current_layout(changed)).await?;
        self.txn.begin_statement();
        Ok(())
    }
}
