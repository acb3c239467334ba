//! ALTER TABLE DROP COLUMN.
//!
//! The column keeps its position in stored rows. The table's own indexes and constraints on the column are dropped automatically.
//! Dropping generated columns and other tables' foreign keys that depend on it requires CASCADE.

use std::sync::Arc;

use sextant_catalog::{Relation, TableInfo};
use sextant_parser::ast::ObjectName;
use sextant_query::Notice;
use sextant_query::expr::Expr;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::partition::refuse_partition_key_column;
use crate::ddl::Ddl;
use crate::ddl::cascade::dependent_objects_error;

/// Whether a stored expression reads one of the columns. An expression that no longer binds must not prevent a column from being
/// dropped.
fn reads_any(bound: SqlResult<Expr>, columns: &[usize]) -> bool {
    let mut read = Vec::new();
    bound.iter().for_each(|expr| expr.collect_columns(&mut read));
    read.iter().any(|n| columns.contains(n))
}

impl Ddl<'_> {
    pub(crate) async fn drop_column(
        &mut self,
        table: &ObjectName,
        name: &str,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut table = self.lock(table, TableLock::AccessExclusive).await?;
        let Some(n) = table.column_position(name) else {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
            if !if_exists {
                return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
            }
            self.notices.push(Notice::new(format!("{message}, skipping")));
            return Ok(());
        };
        refuse_partition_key_column(&table, n, "drop")?;
        let mut gone = self.dependent_generated_columns(&table, n, cascade)?;
        gone.push(n);
        for n in &gone {
            let what = format!("column {} of table {}", table.columns[*n].name, table.name);
            self.drop_dependent_views(table.oid, Some(*n), &what, &[], cascade).await?;
        }
        let what = format!("column {name} of table {}", table.name);
        self.drop_dependent_triggers(&table, &gone, &what, cascade).await?;
        for index in table.indexes.iter().filter(|index| index.inputs.contains(&n)) {
            let concerned = (what.as_str(), what.as_str());
            self.drop_referencing_keys(table.oid, Some(index.oid), &[table.oid], concerned, cascade).await?;
        }
        // The dropped foreign keys may include the table's own.
        table = self.view().table(table.oid).cloned().unwrap_or(table);
        let changed = self.without(&table, &gone)?;
        self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.drop_sequences_of(table.oid, &gone).await
    }

    /// Drops the triggers that use a dropped column, or fails with 2BP01 without `cascade`.
    async fn drop_dependent_triggers(
        &mut self,
        table: &TableInfo,
        gone: &[usize],
        what: &str,
        cascade: bool,
    ) -> SqlResult<()> {
        let needed = self.triggers_using_columns(table, gone)?;
        if !needed.is_empty() && !cascade {
            let lines = needed.iter().map(|(_, trigger)| format!("{trigger} depends on {what}"));
            return Err(dependent_objects_error(what, lines));
        }
        for (oid, trigger) in needed {
            self.notices.push(Notice::new(format!("drop cascades to {trigger}")));
            self.db.catalog.drop_trigger(self.txn, oid).await?;
        }
        Ok(())
    }

    /// Returns the generated columns that depend on column `n`. Fails with 2BP01 if there are any and `cascade` is not set.
    fn dependent_generated_columns(
        &mut self,
        table: &TableInfo,
        n: usize,
        cascade: bool,
    ) -> SqlResult<Vec<usize>> {
        let mut computed = Vec::new();
        for (generated, column) in table.live_columns().filter(|(_, column)| column.generated) {
            if reads_any(self.binder()?.bind_stored_generation_expr(table, column), &[n]) {
                computed.push(generated);
            }
        }
        let of_table = |n: usize| format!("column {} of table {}", table.columns[n].name, table.name);
        let own = of_table(n);
        let depend: Vec<String> = computed.iter().map(|n| of_table(*n)).collect();
        if !depend.is_empty() && !cascade {
            let lines = depend.iter().map(|one| format!("{one} depends on {own}"));
            return Err(dependent_objects_error(&own, lines));
        }
        self.notices.extend(depend.iter().map(|one| Notice::new(format!("drop cascades to {one}"))));
        Ok(computed)
    }

    /// Returns the table definition without the columns in `gone` and without its own indexes and constraints on them.
    fn without(&mut self, table: &TableInfo, gone: &[usize]) -> SqlResult<TableInfo> {
        let mut changed = table.clone();
        let mut binder = self.binder()?;
        changed.checks.retain(|check| !reads_any(binder.bind_stored_check(table, check), gone));
        changed.foreign_keys.retain(|key| !key.columns.iter().any(|n| gone.contains(n)));
        changed.indexes.retain(|index| !index.inputs.iter().chain(&index.include).any(|n| gone.contains(n)));
        for n in gone {
            let column = &mut changed.columns[*n];
            column.name = format!("........pg.dropped.{}........", n + 1);
            (column.dropped, column.not_null, column.generated) = (true, false, false);
            (column.default, column.identity, column.missing) = (None, None, Datum::Null);
        }
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        for index in &mut changed.indexes {
            *index = index.with_root_and_columns(index.store.tree.root, &changed.columns);
        }
        Ok(changed)
    }

    async fn drop_sequences_of(&mut self, table: u32, columns: &[usize]) -> SqlResult<()> {
        let view = self.view();
        let owned = view.relations().filter_map(|relation| match relation {
            Relation::Sequence(s) => Some(s),
            _ => None,
        });
        let goes = |owner: (u32, i16)| owner.0 == table && columns.iter().any(|n| *n as i16 + 1 == owner.1);
        let owned: Vec<Arc<_>> = owned.filter(|s| s.owner.is_some_and(goes)).cloned().collect();
        for sequence in owned {
            self.db.catalog.drop_sequence(self.txn, &sequence).await?;
        }
        Ok(())
    }
}
