//! ALTER INDEX: storage parameters and the statistics targets of expression columns.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, Property, TableInfo, concurrent_ddl_error};
use sextant_parser::ast::DefinitionOption;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::table::options::{ParameterOwner, merge_storage_options, without_options};
use crate::ddl::{Ddl, refuse_system};

impl Ddl<'_> {
    /// Locks the table of an index, and returns the table with the index's position in it.
    async fn lock_table_of(&mut self, index: &IndexInfo) -> SqlResult<(Arc<TableInfo>, usize)> {
        self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
        let table = self.view().table(index.table).cloned().ok_or_else(concurrent_ddl_error)?;
        refuse_system(&table)?;
        let position =
            table.indexes.iter().position(|own| own.oid == index.oid).ok_or_else(concurrent_ddl_error)?;
        Ok((table, position))
    }

    /// Executes ALTER INDEX ... SET (...) and RESET (...).
    pub(crate) async fn set_index_options(
        &mut self,
        index: &IndexInfo,
        set: &[DefinitionOption],
        reset: &[String],
    ) -> SqlResult<()> {
        let (table, position) = self.lock_table_of(index).await?;
        let own = &table.indexes[position];
        let mut clauses = self.view().index_definition_clauses(own.oid).clone();
        let options = merge_storage_options(
            clauses.storage_parameters,
            set,
            ParameterOwner::Index(own.display_method()),
        )?;
        clauses.storage_parameters = without_options(options, reset);
        self.db.catalog.set_index_clauses(self.txn, own, clauses).await
    }

    /// Executes ALTER INDEX ... ALTER COLUMN `number` SET STATISTICS.
    pub(crate) async fn set_index_statistics_target(
        &mut self,
        index: &IndexInfo,
        number: usize,
        target: i32,
    ) -> SqlResult<()> {
        let value = self.statistics_target(target)?;
        let (table, _) = self.lock_table_of(index).await?;
        let keys = index.columns_in_declared_order().into_iter().map(|key| (key.column(), "non-expression"));
        let mut columns = keys.chain(index.include.iter().map(|n| (Some(*n), "included")));
        match number.checked_sub(1).and_then(|n| columns.nth(n)) {
            Some((None, _)) => {}
            Some((Some(n), kind)) => {
                let message = format!(
                    "cannot alter statistics on {kind} column \"{}\" of index \"{}\"",
                    table.columns[n].name, index.name
                );
                let error = SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message);
                return Err(if kind == "included" {
                    error
                } else {
                    error.hint("Alter statistics on table column instead.")
                });
            }
            None => {
                let message = format!("column number {number} of relation \"{}\" does not exist", index.name);
                return Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message));
            }
        }
        self.db.catalog.set_property(self.txn, (index.oid, number), Property::StatisticsTarget, &value).await
    }
}
