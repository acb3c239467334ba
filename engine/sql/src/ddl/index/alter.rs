//! ALTER INDEX: the name, storage parameters and the statistics targets of expression columns.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, ObjectAddress, Property, Relation, TableInfo, concurrent_ddl_error};
use sextant_parser::ast::{DefinitionOption, ObjectName};
use sextant_query::bind::undefined_table;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::rename::refuse_constraint_name;
use crate::ddl::table::options::{ParameterOwner, merge_storage_options, without_options};
use crate::ddl::{Ddl, refuse_system};

impl Ddl<'_> {
    /// Locks an index, and returns its table with the index's position in it.
    pub(crate) async fn lock_index(&mut self, index: &IndexInfo) -> SqlResult<(Arc<TableInfo>, usize)> {
        // An earlier build, which knows no locks on indexes, may take over a prepared transaction.
        if !self.db.txns.pool().has_online_ddl_format() {
            self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
        }
        self.lock_oid(index.oid, TableLock::ShareUpdateExclusive).await?;
        let table = self.view().table(index.table).cloned().ok_or_else(concurrent_ddl_error)?;
        refuse_system(&table)?;
        let position =
            table.indexes.iter().position(|own| own.oid == index.oid).ok_or_else(concurrent_ddl_error)?;
        Ok((table, position))
    }

    /// Renames an index, and with it the constraint that it backs.
    pub(crate) async fn rename_index(&mut self, name: &ObjectName, to: &str) -> SqlResult<()> {
        let Some(Relation::Index(index)) = self.find(name)? else { return Err(undefined_table(name)) };
        let (table, position) = self.lock_index(&index).await?;
        let index = &table.indexes[position];
        self.must_own(ObjectAddress::Relation(index.oid, 0))?;
        self.is_taken(table.namespace, to, false)?;
        if index.constraint {
            refuse_constraint_name(&table, to)?;
            self.rename_arbiter(index, to).await?;
        }
        self.db.catalog.rename_index(self.txn, index, to).await
    }

    /// Executes ALTER INDEX ... SET (...) and RESET (...).
    pub(crate) async fn set_index_options(
        &mut self,
        index: &IndexInfo,
        set: &[DefinitionOption],
        reset: &[String],
    ) -> SqlResult<()> {
        let (table, position) = self.lock_index(index).await?;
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
        let (table, _) = self.lock_index(index).await?;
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
