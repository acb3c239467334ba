//! Writes DDL changes to the catalog tables. Until the statement ends, it sees provisional in-memory
//! definitions (drafts) of the changed objects. The caller resolves names, takes locks, and ends the
//! statement with [`Catalog::reload_changed_objects`].

mod alter;
mod checks;
pub(crate) mod columns;
mod comments;
mod concurrent;
mod databases;
mod foreign;
mod index_locks;
mod ownership;
mod policies;
mod roles;
pub mod routines;
pub mod rows;
pub(crate) mod system_settings;
mod types;
mod views;
pub(crate) mod volume_version;

use std::sync::Arc;

pub(crate) use alter::catalog_row_key;
pub use databases::is_template;
pub use foreign::NewForeignKey;
use rows::CatalogRow;
use sextant_tables::table::{BuildError, RowBatch, RowId, TableScan};
use sextant_tables::txn::{LockWait, RowLock, Transaction, TxnError};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::model::{Change, ColumnInfo, ConstraintTiming, Relation, SequenceInfo, TableInfo};
use super::races::{concurrent_ddl_error, lock_unchanged};
use super::{
    AccessMethod, Catalog, MaterializedViewState, ObjectAddress, RowSecurity, TypeInfo, relation, stored,
};
use crate::object_tables::legacy;
use crate::objects::exclusion::Exclusion;
use crate::objects::index::{IndexColumn, IndexInfo};
use crate::objects::index_clauses::IndexClauses;
use crate::objects::index_method;
use crate::objects::{collation, exclusion, index};
use crate::system_tables::SystemTable;
use crate::{IndexExpr, system_tables};

/// The definition of a new table.
#[derive(Debug, Clone)]
pub struct NewTable {
    /// The OID of the schema.
    pub namespace: u32,
    pub name: String,
    pub columns: Vec<NewColumn>,
    /// See [`TableInfo::options`].
    pub options: Vec<String>,
    /// See [`TableInfo::materialized`].
    pub materialized: Option<MaterializedViewState>,
    /// See [`TableInfo::of_type`].
    pub of_type: u32,
}

/// The definition of a new column.
#[derive(Debug, Clone)]
pub struct NewColumn {
    pub name: String,
    pub ty: SqlType,
    /// See [`ColumnInfo::declared`].
    pub declared: Option<Arc<TypeInfo>>,
    pub not_null: bool,
    /// See [`ColumnInfo::default`].
    pub default: Option<String>,
    /// See [`ColumnInfo::generated`].
    pub generated: bool,
    /// See [`ColumnInfo::identity`].
    pub identity: Option<char>,
}

/// The definition of a new index.
#[derive(Debug, Clone)]
pub struct NewIndex {
    pub name: String,
    pub method: AccessMethod,
    pub unique: bool,
    /// Whether the index is NULLS NOT DISTINCT.
    pub nulls_equal: bool,
    /// Whether the index implements the primary key.
    pub primary: bool,
    /// Whether the index implements a constraint.
    pub constraint: bool,
    /// The exclusion constraint that the index implements, if any.
    pub exclusion: Option<Arc<Exclusion>>,
    /// Whether the index's constraint is deferrable, and when it is checked.
    pub timing: ConstraintTiming,
    /// The key columns.
    pub columns: Vec<IndexColumn>,
    /// See [`IndexInfo::include`].
    pub include: Vec<usize>,
    /// The WHERE clause of a partial index.
    pub predicate: Option<Arc<IndexExpr>>,
}

/// The definition of a new sequence.
#[derive(Debug, Clone)]
pub struct NewSequence {
    /// The OID of the schema.
    pub namespace: u32,
    pub name: String,
    /// The integer type that limits the range of values.
    pub ty: SqlType,
    pub start: i64,
    pub increment: i64,
    pub min: i64,
    pub max: i64,
    /// Whether the sequence wraps around at its limit.
    pub cycle: bool,
    /// See [`SequenceInfo::cache`].
    pub cache: i64,
}

impl Catalog {
    pub(crate) fn system_table(&self, def: &SystemTable, txn: &mut Transaction) -> SqlResult<Arc<TableInfo>> {
        let view = self.view(Some(txn));
        let table = view.table(def.oid).cloned();
        table.ok_or_else(|| {
            SqlError::corrupt(format!("system table {} is missing from the catalog", def.name))
        })
    }

    /// Returns a system table and its newest rows that have `key` in the leading columns of one of its indexes.
    pub(crate) async fn find_rows(
        &self,
        txn: &mut Transaction,
        def: &'static SystemTable,
        index: usize,
        key: &[Datum],
    ) -> SqlResult<(Arc<TableInfo>, Vec<(RowId, Vec<Datum>)>)> {
        let table = self.system_table(def, txn)?;
        let found =
            relation::find_by_key(&txn.unbounded_snapshot(), &table, system_index(&table, def, index)?, key)
                .await?;
        Ok((table, found))
    }

    pub(crate) async fn add(&self, txn: &mut Transaction, rows: Vec<CatalogRow>) -> SqlResult<()> {
        if rows.iter().any(|(def, row)| collation::needs_icu_support(def, row)) {
            self.enable_icu_collations().await?;
        }
        for row in rows {
            let (def, row) = legacy::place(&self.view(Some(txn)), row);
            let table = self.system_table(def, txn)?;
            relation::insert(txn, &table, &row).await?;
        }
        Ok(())
    }

    /// Inserts a catalog row after the previous version, if any, was deleted. A duplicate key can therefore only come from
    /// concurrent DDL.
    pub(crate) async fn add_again(&self, txn: &mut Transaction, row: CatalogRow) -> SqlResult<()> {
        self.add(txn, vec![row]).await.map_err(|error| match error.sqlstate {
            sqlstate::UNIQUE_VIOLATION => concurrent_ddl_error(),
            _ => error,
        })
    }

    /// Deletes the stored row that has the same key as `row`, if there is one.
    pub(crate) async fn delete_row(&self, txn: &mut Transaction, row: CatalogRow) -> SqlResult<()> {
        let row = legacy::place(&self.view(Some(txn)), row);
        self.delete(txn, row.0, 0, &catalog_row_key(&row).1).await
    }

    /// Replaces the stored row that has the same key as `row`.
    async fn replace_row(&self, txn: &mut Transaction, row: CatalogRow) -> SqlResult<()> {
        let row = legacy::place(&self.view(Some(txn)), row);
        let key = catalog_row_key(&row).1;
        self.replace(txn, 0, &key, row).await
    }

    /// Deletes the rows of a system table whose leading index columns are `key`. The table must be one that every format has.
    pub(crate) async fn delete(
        &self,
        txn: &mut Transaction,
        def: &'static SystemTable,
        index: usize,
        key: &[Datum],
    ) -> SqlResult<()> {
        let (table, found) = self.find_rows(txn, def, index, key).await?;
        for (id, row) in found {
            lock_unchanged(txn, &table, id, &row).await?;
            table.store.delete(txn, id).await?;
        }
        Ok(())
    }

    /// Replaces the single catalog row whose index columns equal `key`. The table must be one that every format has.
    pub(crate) async fn replace(
        &self,
        txn: &mut Transaction,
        index: usize,
        key: &[Datum],
        new: CatalogRow,
    ) -> SqlResult<()> {
        let (def, new) = new;
        if collation::needs_icu_support(def, &new) {
            self.enable_icu_collations().await?;
        }
        let (table, found) = self.find_rows(txn, def, index, key).await?;
        let (id, old) = found.into_iter().next().ok_or_else(concurrent_ddl_error)?;
        lock_unchanged(txn, &table, id, &old).await?;
        relation::update(txn, &table, id, &old, &new).await
    }

    pub(crate) fn put(&self, txn: &mut Transaction, relation: Relation) {
        self.change(txn, Change::Put(relation));
        // Let the rest of the statement see the rows just written.
        txn.begin_statement();
    }

    /// Creates a table without indexes.
    pub async fn create_table(&self, txn: &mut Transaction, new: NewTable) -> SqlResult<Arc<TableInfo>> {
        let schema = self.view(Some(txn)).namespace_name(new.namespace).unwrap_or_default().to_owned();
        let tree = match schema.starts_with(crate::TEMP_SCHEMA_PREFIX) {
            true => txn.create_temporary_tree().await?,
            false => txn.create_tree().await?,
        };
        let oid = self.allocate_oid();
        let view = self.view(Some(txn));
        let columns: Vec<ColumnInfo> = new
            .columns
            .into_iter()
            .map(|c| ColumnInfo {
                name: c.name,
                ty: c.ty,
                declared: c.declared,
                not_null: c.not_null,
                default: c.default,
                generated: c.generated,
                identity: c.identity,
                missing: Datum::Null,
                dropped: false,
                merged: false,
            })
            // Columns derived from a query do not yet carry the fields of their row types.
            .map(|column| view.resolve_row_fields(column))
            .collect();
        let table = Arc::new(TableInfo {
            oid,
            namespace: new.namespace,
            schema,
            name: new.name,
            layout: TableInfo::row_layout_for(&columns),
            columns,
            store: self.system.table(oid, tree),
            indexes: Vec::new(),
            checks: Vec::new(),
            foreign_keys: Vec::new(),
            options: new.options,
            partitioning: None,
            partition_of: None,
            inherits: Vec::new(),
            materialized: new.materialized,
            is_foreign: false,
            of_type: new.of_type,
            security: RowSecurity::default(),
            statistics: None,
            activity: Arc::default(),
        });
        let added = self.add(txn, rows::table_rows(&table)).await;
        added.map_err(|e| name_taken(e, &table.name))?;
        self.put(txn, Relation::Table(table.clone()));
        self.init_owner_and_acl(txn, ObjectAddress::Relation(oid, 0), table.namespace).await?;
        Ok(table)
    }

    /// Creates an index on the existing rows, sorting within `memory` bytes, and returns the changed table. Fails with 23505 on
    /// duplicates.
    pub async fn create_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        new: NewIndex,
        memory: usize,
    ) -> SqlResult<Arc<TableInfo>> {
        self.create_index_with_clauses(txn, table, (new, &IndexClauses::default()), memory).await
    }

    /// Like [`Catalog::create_index`], with the clauses that configure the index method. The caller stores them.
    pub async fn create_index_with_clauses(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        new: (NewIndex, &IndexClauses),
        memory: usize,
    ) -> SqlResult<Arc<TableInfo>> {
        let index = self.new_index(txn, table, new, true).await?;
        self.require_owner_may_build(txn, table, &index).await?;
        self.build_index(txn, table, &index, memory).await?;
        if index.exclusion.is_some() {
            exclusion::validate_exclusion(txn, table, &index).await?;
        }
        self.register_index(txn, table, index).await
    }

    /// Creates an empty index.
    async fn new_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        (mut new, clauses): (NewIndex, &IndexClauses),
        valid: bool,
    ) -> SqlResult<Arc<IndexInfo>> {
        if table.is_foreign {
            let message = format!("cannot create index on relation \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .detail("This operation is not supported for foreign tables."));
        }
        self.view(Some(txn)).require_readable(table)?;
        let tree = txn.create_tree_like(table.store.tree).await?;
        let oid = self.allocate_oid();
        let entries = self.prepare_entry_kind(new.method, &new.columns).await?;
        self.use_lexeme_texts(&mut new.columns).await?;
        let predicate = new.predicate.as_ref();
        let store = index::store(
            oid,
            tree.root,
            (
                entries,
                index_method::configure(new.method, &new.columns, clauses),
                new.unique,
                new.nulls_equal,
            ),
            &new.columns,
            predicate,
            &table.columns,
        );
        Ok(Arc::new(IndexInfo {
            oid,
            namespace: table.namespace,
            name: new.name,
            table: table.oid,
            method: new.method,
            entries,
            unique: new.unique,
            nulls_equal: new.nulls_equal,
            primary: new.primary,
            constraint: new.constraint,
            exclusion: new.exclusion,
            timing: new.timing,
            clustered: false,
            valid,
            ready: true,
            inputs: index::inputs(&new.columns, new.predicate.as_deref()),
            version: crate::objects::index_version::current(&new.columns, new.predicate.as_deref()),
            columns: new.columns,
            include: new.include,
            predicate: new.predicate,
            store,
        }))
    }

    /// Adds an index to its table's catalog entry and returns the changed table.
    async fn register_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: Arc<IndexInfo>,
    ) -> SqlResult<Arc<TableInfo>> {
        let added = self.add(txn, rows::index_rows(&index, &IndexClauses::default())).await;
        added.map_err(|e| name_taken(e, &index.name))?;
        let mut changed = table.clone();
        changed.indexes.push(index.clone());
        changed.indexes.sort_by_key(|i| (!i.primary, i.oid));
        let changed = Arc::new(changed);
        if table.indexes.is_empty() && !self.is_gaining_first_index(txn, table.oid).await? {
            self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&changed)).await?;
        }
        self.put(txn, Relation::Index(index));
        self.put(txn, Relation::Table(changed.clone()));
        Ok(changed)
    }

    /// Whether another open transaction has set `relhasindex` in a table's stored row. If it rolls back, the flag
    /// stays unset, which only the builds that show the stored flag in `pg_class` would notice.
    async fn is_gaining_first_index(&self, txn: &mut Transaction, table: u32) -> SqlResult<bool> {
        let (classes, found) = self.find_rows(txn, &system_tables::PG_CLASS, 0, &[Datum::Oid(table)]).await?;
        let Some((id, _)) = found.first() else { return Ok(false) };
        let wait =
            if self.system.pool().has_online_ddl_format() { LockWait::NoWait } else { LockWait::Block };
        match txn.lock_row_id(classes.oid, id.0, RowLock::Update, wait).await {
            Err(TxnError::LockNotAvailable) => Ok(true),
            locked => Ok(locked.map(|()| false)?),
        }
    }

    /// Fails with 42501 if a new index would call functions for existing rows that the table's owner may not call.
    async fn require_owner_may_build(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        if index.plain_columns().is_some() && index.predicate.is_none()
            || table.store.row_count_upper_bound().await? == 0
        {
            return Ok(());
        }
        let view = self.view(Some(txn));
        let owner = view.owner_of(crate::ObjectAddress::Relation(table.oid, 0));
        let keys = index.columns.iter().filter_map(crate::IndexColumn::expression);
        keys.chain(&index.predicate).try_for_each(|expr| expr.require_privileges(&view, owner))
    }

    /// Fills an empty index. Fails with 23505 on duplicates.
    pub(super) async fn build_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
        memory: usize,
    ) -> SqlResult<()> {
        self.check_index_expressions(txn, table, index).await?;
        match index.store.build(txn, &table.store, memory).await {
            Ok(_) => Ok(()),
            Err(BuildError::Txn(TxnError::UniqueViolation { row, .. })) => {
                Err(self.not_unique(txn, table, index, row).await)
            }
            Err(BuildError::Txn(other)) => Err(relation::index_insert_error(other, table, index)),
            Err(BuildError::Spill(error)) => Err(error),
        }
    }

    /// Evaluates the index's expressions once for every row, to raise any errors that they cause.
    async fn check_index_expressions(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        if index.plain_columns().is_some() {
            return Ok(());
        }
        let mut scan = TableScan::new(txn.unbounded_snapshot());
        let (mut batch, mut key) = (RowBatch::new(), Vec::new());
        while scan.next_batch(&table.store, &mut batch).await? {
            for (id, bytes) in batch.iter() {
                key.clear();
                let wanted = |n| index.store.reads.contains(&n);
                let row = stored::decode(table, id, bytes, wanted).await?;
                index.encode_key(&row, &mut key)?;
                index.method_keys(table, &row)?;
                // Computing a single key may take a long time.
                yielding::yield_if_due().await;
            }
        }
        Ok(())
    }

    /// Returns the error for a row whose key is a duplicate in an index that is being built.
    pub async fn not_unique(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
        row: u64,
    ) -> SqlError {
        let message = format!("could not create unique index \"{}\"", index.name);
        let error = SqlError::new(sqlstate::UNIQUE_VIOLATION, message)
            .schema(table.schema.clone())
            .table(table.name.clone())
            .constraint(index.name.clone());
        let snapshot = txn.unbounded_snapshot();
        let mut bytes = Vec::new();
        let id = sextant_tables::table::RowId(row);
        let found = table.store.get(&snapshot, id, &mut bytes).await;
        let wanted = |n| index.store.reads.contains(&n);
        match (found, stored::decode(table, id, &bytes, wanted).await) {
            (Ok(true), Ok(row)) => match relation::unique_violation(table, index, &row).withheld_detail() {
                Some(detail) => {
                    error.row_detail(table.oid, detail.replace("already exists", "is duplicated"))
                }
                None => error,
            },
            _ => error,
        }
    }

    /// Gives a table and its indexes new, empty trees. The old trees are dropped when the transaction commits.
    pub async fn truncate(&self, txn: &mut Transaction, table: &TableInfo) -> SqlResult<()> {
        txn.record_truncation(relations(table))?;
        let mut changed = table.clone();
        let tree = self.fresh_tree(txn, table.store.tree).await?;
        changed.store = self.system.table(table.oid, tree);
        for index in &mut changed.indexes {
            let tree = self.fresh_tree(txn, index.store.tree).await?;
            *index = self.lock_index(txn, index).await?.with_root_and_columns(tree.root, &table.columns);
            let row =
                rows::index_pg_class_row(index, self.view(Some(txn)).index_definition_clauses(index.oid));
            self.replace(txn, 0, &[Datum::Oid(index.oid)], row).await?;
        }
        self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&changed)).await?;
        for index in &changed.indexes {
            self.put(txn, Relation::Index(index.clone()));
        }
        self.put(txn, Relation::Table(Arc::new(changed)));
        Ok(())
    }

    async fn fresh_tree(
        &self,
        txn: &mut Transaction,
        old: sextant_pages::btree::Tree,
    ) -> SqlResult<sextant_pages::btree::Tree> {
        let tree = txn.create_tree_like(old).await?;
        txn.drop_tree(old).await?;
        Ok(tree)
    }

    /// Drops a table with its indexes and the sequences owned by its columns.
    pub async fn drop_table(&self, txn: &mut Transaction, table: &TableInfo) -> SqlResult<()> {
        txn.record_truncation(relations(table))?;
        let view = self.view(Some(txn));
        for index in &table.indexes {
            self.drop_index_rows(txn, index).await?;
        }
        for check in &table.checks {
            self.delete_check(txn, table, &check.name).await?;
        }
        for key in &table.foreign_keys {
            self.delete_foreign_key(txn, key).await?;
        }
        self.drop_comments_and_privileges(txn, ObjectAddress::Relation(table.oid, 0)).await?;
        self.drop_triggers(txn, table.oid).await?;
        self.drop_enabled_states(txn, table.oid).await?;
        self.drop_policies(txn, table.oid).await?;
        for sequence in view.owned_sequences(table.oid) {
            self.drop_sequence(txn, sequence).await?;
        }
        let oid = [Datum::Oid(table.oid)];
        if table.partitioning.is_some() {
            self.delete(txn, &system_tables::PG_PARTITIONED_TABLE, 0, &oid).await?;
        }
        if table.partition_of.is_some() || !table.inherits.is_empty() {
            self.delete(txn, &system_tables::PG_INHERITS, 0, &oid).await?;
        }
        if table.materialized.is_some() {
            self.delete(txn, &system_tables::PG_REWRITE, 0, &oid).await?;
        }
        self.delete(txn, &system_tables::PG_ATTRDEF, 0, &oid).await?;
        self.delete(txn, &system_tables::PG_ATTRIBUTE, 0, &oid).await?;
        self.delete(txn, &system_tables::PG_CLASS, 0, &oid).await?;
        txn.drop_tree(table.store.tree).await?;
        self.change(txn, Change::Remove(table.oid));
        txn.begin_statement();
        Ok(())
    }

    async fn drop_index_rows(&self, txn: &mut Transaction, index: &IndexInfo) -> SqlResult<()> {
        self.lock_index(txn, index).await?;
        let oid = [Datum::Oid(index.oid)];
        self.drop_comments_and_privileges(txn, ObjectAddress::Relation(index.oid, 0)).await?;
        if index.constraint {
            self.drop_comments_and_privileges(txn, ObjectAddress::Constraint(index.oid)).await?;
            self.delete(txn, &system_tables::PG_CONSTRAINT, 0, &oid).await?;
        }
        if let Some(row) = collation::index_collations_row(index) {
            self.delete_row(txn, row).await?;
        }
        self.delete(txn, &system_tables::PG_INDEX, 0, &oid).await?;
        self.delete(txn, &system_tables::PG_CLASS, 0, &oid).await?;
        txn.drop_tree(index.store.tree).await?;
        self.change(txn, Change::Remove(index.oid));
        Ok(())
    }

    pub async fn drop_index(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        index: &IndexInfo,
    ) -> SqlResult<()> {
        self.system.on_index_drop(index.oid, table.oid);
        self.drop_index_rows(txn, index).await?;
        let mut changed = table.clone();
        changed.indexes.retain(|i| i.oid != index.oid);
        if changed.indexes.is_empty() {
            self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&changed)).await?;
        }
        self.put(txn, Relation::Table(Arc::new(changed)));
        Ok(())
    }

    pub async fn create_sequence(
        &self,
        txn: &mut Transaction,
        new: NewSequence,
    ) -> SqlResult<Arc<SequenceInfo>> {
        let oid = self.allocate_counter(txn).await;
        let sequence = Arc::new(SequenceInfo {
            oid,
            file: oid,
            namespace: new.namespace,
            name: new.name,
            ty: new.ty,
            start: new.start,
            increment: new.increment,
            min: new.min,
            max: new.max,
            cycle: new.cycle,
            cache: new.cache,
            owner: None,
        });
        // A transaction that rolled back may have used the same OID, so reset the stored sequence value.
        self.sequences.restart_at(&sequence, Some(sequence.start)).await?;
        let added = self.add(txn, rows::sequence_rows(&sequence)).await;
        added.map_err(|e| name_taken(e, &sequence.name))?;
        self.put(txn, Relation::Sequence(sequence.clone()));
        self.init_owner_and_acl(txn, ObjectAddress::Relation(oid, 0), sequence.namespace).await?;
        Ok(sequence)
    }

    /// Makes the zero-based `column` the owner of a sequence, so that the sequence is dropped with the table.
    pub async fn set_sequence_owned_by(
        &self,
        txn: &mut Transaction,
        sequence: &SequenceInfo,
        table: u32,
        column: usize,
    ) -> SqlResult<()> {
        let owned = Arc::new(SequenceInfo { owner: Some((table, column as i16 + 1)), ..sequence.clone() });
        for row in rows::sequence_rows(&owned) {
            if row.0.oid == system_tables::PG_SEQUENCE.oid {
                self.replace(txn, 0, &[Datum::Oid(owned.oid)], row).await?;
            }
        }
        self.put(txn, Relation::Sequence(owned));
        Ok(())
    }

    /// Replaces the definition of a sequence with `new`.
    pub async fn alter_sequence(
        &self,
        txn: &mut Transaction,
        old: &SequenceInfo,
        new: SequenceInfo,
    ) -> SqlResult<()> {
        let written = self.write_changes(txn, rows::sequence_rows(old), rows::sequence_rows(&new)).await;
        written.map_err(|e| name_taken(e, &new.name))?;
        self.put(txn, Relation::Sequence(Arc::new(new)));
        Ok(())
    }

    /// Alters a sequence like `alter_sequence` and gives it a new counter, which a rollback discards. The next value follows
    /// `value` if `is_called` is set, and otherwise is `value` itself.
    pub async fn alter_sequence_with_position(
        &self,
        txn: &mut Transaction,
        old: &SequenceInfo,
        new: SequenceInfo,
        (value, is_called): (i64, bool),
    ) -> SqlResult<()> {
        let new = SequenceInfo { file: self.allocate_counter(txn).await, ..new };
        self.sequences.set_value(&new, value, is_called).await?;
        self.alter_sequence(txn, old, new).await
    }

    /// Returns a sequence's `last_value` and `is_called`. Before the first call, these are the first value and false.
    pub async fn sequence_position(&self, sequence: &SequenceInfo) -> SqlResult<(i64, bool)> {
        loop {
            match self.sequences.position(sequence) {
                Some(position) => return Ok(position),
                None => self.sequences.load_position(sequence).await?,
            }
        }
    }

    /// Restarts a sequence at its start value.
    pub async fn restart_sequence(&self, txn: &mut Transaction, sequence: &SequenceInfo) -> SqlResult<()> {
        let again = Arc::new(SequenceInfo { file: self.allocate_counter(txn).await, ..sequence.clone() });
        self.sequences.restart_at(&again, Some(again.start)).await?;
        for row in rows::sequence_rows(&again) {
            self.replace(txn, 0, &[Datum::Oid(again.oid)], row).await?;
        }
        self.put(txn, Relation::Sequence(again));
        Ok(())
    }

    pub async fn drop_sequence(&self, txn: &mut Transaction, sequence: &SequenceInfo) -> SqlResult<()> {
        let oid = [Datum::Oid(sequence.oid)];
        self.drop_comments_and_privileges(txn, ObjectAddress::Relation(sequence.oid, 0)).await?;
        self.delete(txn, &system_tables::PG_SEQUENCE, 0, &oid).await?;
        self.delete(txn, &system_tables::PG_CLASS, 0, &oid).await?;
        self.change(txn, Change::Remove(sequence.oid));
        txn.begin_statement();
        Ok(())
    }

    /// Creates a schema.
    pub async fn create_namespace(&self, txn: &mut Transaction, name: &str) -> SqlResult<()> {
        let oid = self.allocate_oid();
        self.add(txn, vec![rows::namespace_row(name, oid)]).await?;
        self.change(txn, Change::PutNamespace(name.to_owned(), oid));
        txn.begin_statement();
        self.init_owner_and_acl(txn, ObjectAddress::Schema(oid), 0).await
    }

    /// Renames a schema.
    pub async fn rename_namespace(&self, txn: &mut Transaction, from: &str, to: &str) -> SqlResult<()> {
        let oid = self.view(Some(txn)).namespace(from).unwrap_or_default();
        self.replace(txn, 0, &[Datum::text(from)], rows::namespace_row(to, oid)).await?;
        self.change(txn, Change::PutNamespace(to.to_owned(), oid));
        txn.begin_statement();
        Ok(())
    }

    /// Drops an empty schema.
    pub async fn drop_namespace(&self, txn: &mut Transaction, name: &str) -> SqlResult<()> {
        if let Some(oid) = self.view(Some(txn)).namespace(name) {
            self.drop_comments_and_privileges(txn, ObjectAddress::Schema(oid)).await?;
        }
        self.delete(txn, &system_tables::PG_NAMESPACE, 0, &[Datum::text(name)]).await?;
        self.change(txn, Change::RemoveNamespace(name.to_owned()));
        txn.begin_statement();
        Ok(())
    }
}

/// Converts a unique violation on pg_class's name index into "relation already exists". It occurs when two transactions create the
/// same relation name.
fn name_taken(error: SqlError, name: &str) -> SqlError {
    if error.constraint.as_deref() == Some("pg_class_relname_nsp_index") {
        return SqlError::new(sqlstate::DUPLICATE_TABLE, format!("relation \"{name}\" already exists"));
    }
    error
}

/// Returns the `n`th index in a system table's definition. The loaded table orders its indexes by OID instead.
fn system_index<'t>(table: &'t TableInfo, def: &SystemTable, n: usize) -> SqlResult<&'t IndexInfo> {
    let found = table.indexes.iter().find(|index| index.oid == def.indexes[n].oid);
    found
        .map(|index| &**index)
        .ok_or_else(|| SqlError::corrupt(format!("system table {} is missing an index", def.name)))
}

/// Returns the OIDs of a table and its indexes.
fn relations(table: &TableInfo) -> impl Iterator<Item = u32> {
    table.indexes.iter().map(|index| index.oid).chain([table.oid])
}
