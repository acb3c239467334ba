//! The clauses of CREATE TABLE and ALTER TABLE that set a [`Property`]: UNLOGGED, REPLICA IDENTITY, and the statistics target,
//! storage, compression and options of a column.

use sextant_catalog::{IndexInfo, Property, Relation, TableInfo, rows};
use sextant_parser::ast::{
    CreateTable, DefinitionOption, ObjectName, Persistence, ReplicaIdentity, TableElement,
};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::options::{ParameterOwner, merge_storage_options, without_options};
use crate::ddl::Ddl;

/// The highest statistics target, as in PostgreSQL.
const STATISTICS_TARGET_MAX: i32 = 10_000;

/// The properties that describe how a column's values are stored, each with its keyword in LIKE ... INCLUDING.
const OF_VALUES: [(Property, &str); 2] =
    [(Property::Storage, "storage"), (Property::Compression, "compression")];

impl Ddl<'_> {
    /// Sets the properties of a new table: those that it inherits, copies with LIKE or specifies.
    pub(crate) async fn init_properties(&mut self, table: &TableInfo, create: &CreateTable) -> SqlResult<()> {
        if create.persistence == Persistence::Unlogged {
            if table.partitioning.is_some() && self.view().follows(sextant_values::PostgresVersion::V18) {
                return Err(SqlError::new(
                    sqlstate::FEATURE_NOT_SUPPORTED,
                    "partitioned tables cannot be unlogged",
                ));
            }
            self.mark_unlogged(table.oid, true).await?;
        }
        for parent in self.view().parents_of(table) {
            for (property, _) in OF_VALUES {
                self.copy_property(&parent, table, property).await?;
            }
        }
        for element in &create.elements {
            match element {
                TableElement::Column(column) => {
                    if let Some(n) = table.column_position(&column.name) {
                        self.init_column_properties(table, n, column.storage_and_compression()).await?;
                    }
                }
                TableElement::Like(like) => {
                    let Some(Relation::Table(source)) = self.find(&like.table)? else { continue };
                    self.copy_not_null_names(&source, table).await?;
                    for (property, keyword) in OF_VALUES {
                        let applies = |name: &str| {
                            name.eq_ignore_ascii_case(keyword) || name.eq_ignore_ascii_case("all")
                        };
                        if like
                            .options
                            .iter()
                            .rfind(|(_, name)| applies(name))
                            .is_some_and(|(included, _)| *included)
                        {
                            self.copy_property(&source, table, property).await?;
                        }
                    }
                }
                TableElement::Constraint(_) | TableElement::NotNull(_) => {}
            }
        }
        Ok(())
    }

    /// Copies a property of each column of `from` to the column of the same name in `to`.
    async fn copy_property(&mut self, from: &TableInfo, to: &TableInfo, property: Property) -> SqlResult<()> {
        let view = self.view();
        for (n, column) in from.live_columns() {
            if let Some(value) = view.property(from.oid, n + 1, property)
                && let Some(own) = to.column_position(&column.name)
            {
                self.db.catalog.set_property(self.txn, (to.oid, own + 1), property, value).await?;
            }
        }
        Ok(())
    }

    /// Resets the storage and compression of the zero-based column `n`, whose type has changed.
    pub(crate) async fn reset_storage(&mut self, table: u32, n: usize) -> SqlResult<()> {
        for (property, _) in OF_VALUES {
            self.db.catalog.set_property(self.txn, (table, n + 1), property, "").await?;
        }
        Ok(())
    }

    /// Executes ALTER TABLE ... SET LOGGED or SET UNLOGGED, which leave a partitioned table unchanged.
    pub(crate) async fn set_unlogged(&mut self, name: &ObjectName, is_unlogged: bool) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        match table.partitioning {
            Some(_) => Ok(()),
            None if is_unlogged && self.view().published_tables(Some(table.oid)).next().is_some() => {
                let message = format!(
                    "cannot change table \"{}\" to unlogged because it is part of a publication",
                    table.name
                );
                Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                    .detail("Unlogged relations cannot be replicated."))
            }
            None => self.mark_unlogged(table.oid, is_unlogged).await,
        }
    }

    /// Marks a table or sequence, and the sequences that it owns, as UNLOGGED or LOGGED.
    pub(crate) async fn mark_unlogged(&mut self, relation: u32, is_unlogged: bool) -> SqlResult<()> {
        let view = self.view();
        for oid in
            view.owned_sequences(relation).map(|sequence| sequence.oid).chain([relation]).collect::<Vec<_>>()
        {
            self.db
                .catalog
                .set_property(self.txn, (oid, 0), Property::Persistence, if is_unlogged { "u" } else { "" })
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn set_replica_identity(
        &mut self,
        name: &ObjectName,
        identity: &ReplicaIdentity,
    ) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let value = match identity {
            ReplicaIdentity::Default => String::new(),
            ReplicaIdentity::Full => "f".to_owned(),
            ReplicaIdentity::Nothing => "n".to_owned(),
            ReplicaIdentity::Index(name) => {
                let index = table.indexes.iter().find(|index| index.name == *name).ok_or_else(|| {
                    let message = format!("index \"{name}\" for table \"{}\" does not exist", table.name);
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
                })?;
                check_identifies_rows(&table, index)?;
                format!("i{}", index.oid)
            }
        };
        self.db.catalog.set_property(self.txn, (table.oid, 0), Property::ReplicaIdentity, &value).await
    }

    /// Validates a statistics target and returns the value to store, which is empty for the default.
    pub(crate) fn statistics_target(&mut self, target: i32) -> SqlResult<String> {
        let invalid = |message: String| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
        match target {
            ..-1 => Err(invalid(format!("statistics target {target} is too low"))),
            -1 => Ok(String::new()),
            0..=STATISTICS_TARGET_MAX => Ok(target.to_string()),
            _ => {
                let fields = invalid(format!("lowering statistics target to {STATISTICS_TARGET_MAX}"));
                self.notices.push(Notice { severity: "WARNING", fields });
                Ok(STATISTICS_TARGET_MAX.to_string())
            }
        }
    }

    pub(crate) async fn set_statistics_target(
        &mut self,
        name: &ObjectName,
        column: &str,
        target: i32,
    ) -> SqlResult<()> {
        let value = self.statistics_target(target)?;
        let (table, n) = self.lock_column_in(name, column, TableLock::ShareUpdateExclusive).await?;
        self.db.catalog.set_property(self.txn, (table.oid, n + 1), Property::StatisticsTarget, &value).await
    }

    pub(crate) async fn set_storage(
        &mut self,
        name: &ObjectName,
        column: &str,
        storage: &str,
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column(name, column).await?;
        self.set_storage_of(&table, n, storage).await
    }

    /// Applies the clauses STORAGE and COMPRESSION of the new zero-based column `n`.
    pub(crate) async fn init_column_properties(
        &mut self,
        table: &TableInfo,
        n: usize,
        (storage, compression): (Option<&str>, Option<&str>),
    ) -> SqlResult<()> {
        if let Some(storage) = storage {
            self.set_storage_of(table, n, storage).await?;
        }
        match compression {
            Some(method) => self.set_compression(table, n, method).await,
            None => Ok(()),
        }
    }

    async fn set_storage_of(&mut self, table: &TableInfo, n: usize, storage: &str) -> SqlResult<()> {
        let default = rows::toast_strategy(table.columns[n].ty);
        let letter = match storage.to_ascii_lowercase().as_str() {
            "default" => default,
            "plain" => "p",
            "external" => "e",
            "extended" => "x",
            "main" => "m",
            _ => {
                return Err(SqlError::new(
                    sqlstate::INVALID_PARAMETER_VALUE,
                    format!("invalid storage type \"{storage}\""),
                ));
            }
        };
        if default == "p" && letter != "p" {
            let message =
                format!("column data type {} can only have storage PLAIN", table.columns[n].type_name());
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let value = if letter == default { "" } else { letter };
        self.db.catalog.set_property(self.txn, (table.oid, n + 1), Property::Storage, value).await
    }

    /// Sets the compression method of the zero-based column `n`.
    pub(crate) async fn set_compression(
        &mut self,
        table: &TableInfo,
        n: usize,
        method: &str,
    ) -> SqlResult<()> {
        let letter = match method.to_ascii_lowercase().as_str() {
            "default" => "",
            _ if rows::toast_strategy(table.columns[n].ty) == "p" => {
                let message =
                    format!("column data type {} does not support compression", table.columns[n].type_name());
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            "pglz" => "p",
            "lz4" => "l",
            _ => {
                return Err(SqlError::new(
                    sqlstate::INVALID_PARAMETER_VALUE,
                    format!("invalid compression method \"{method}\""),
                ));
            }
        };
        self.db.catalog.set_property(self.txn, (table.oid, n + 1), Property::Compression, letter).await
    }

    /// Executes ALTER COLUMN ... SET (...) and RESET (...).
    pub(crate) async fn set_column_options(
        &mut self,
        name: &ObjectName,
        column: &str,
        set: &[DefinitionOption],
        reset: &[String],
    ) -> SqlResult<()> {
        let (table, n) = self.lock_column_in(name, column, TableLock::ShareUpdateExclusive).await?;
        let before = self.view().property_list(table.oid, n + 1, Property::Options);
        let options = without_options(merge_storage_options(before, set, ParameterOwner::Column)?, reset);
        self.db
            .catalog
            .set_property(self.txn, (table.oid, n + 1), Property::Options, &options.join(","))
            .await
    }
}

/// Rejects an index that cannot be a replica identity.
fn check_identifies_rows(table: &TableInfo, index: &IndexInfo) -> SqlResult<()> {
    let (code, kind) = match index.plain_columns() {
        _ if !index.unique => (sqlstate::WRONG_OBJECT_TYPE, "non-unique"),
        _ if index.timing.is_deferrable() => (sqlstate::FEATURE_NOT_SUPPORTED, "non-immediate"),
        None if index.columns.iter().any(|key| key.column().is_none()) => {
            (sqlstate::FEATURE_NOT_SUPPORTED, "expression")
        }
        None => (sqlstate::FEATURE_NOT_SUPPORTED, "partial"),
        Some(columns) => {
            let Some(nullable) = columns.iter().map(|n| &table.columns[*n]).find(|column| !column.not_null)
            else {
                return Ok(());
            };
            let message = format!(
                "index \"{}\" cannot be used as replica identity because column \"{}\" is nullable",
                index.name, nullable.name
            );
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
    };
    Err(SqlError::new(code, format!("cannot use {kind} index \"{}\" as replica identity", index.name)))
}
