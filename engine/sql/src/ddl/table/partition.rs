//! Partitioned tables: PARTITION BY, PARTITION OF and ATTACH PARTITION.
//!
//! Changes to a partitioned table apply to all its partitions. For example, each partition gets its own copy of an index.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_catalog::{
    AccessMethod, ForeignKeyInfo, IndexClauses, IndexColumn, KeyClauses, KeySource, NewForeignKey,
    PartitionBound, PartitionOf, Partitioning, RangeLimit, Strategy, TableInfo, compare_range_bounds, stored,
};
use sextant_expr::immutable::index_expr_tree;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, ObjectName, SourcePosition};
use sextant_tables::table::{RowBatch, TableScan};
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::check::name_of_constraint;
use super::inherit::check_child_columns;
use super::partition_repair::has_lost_bound;
use crate::ddl::Ddl;
use crate::ddl::index::KeyColumn;
use crate::ddl::index::operator_class::refuse_other_equality;

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

/// Returns a table's schema-qualified name as a syntax node.
pub(crate) fn name_of(table: &TableInfo) -> ObjectName {
    ObjectName { parts: vec![table.schema.clone(), table.name.clone()], at: SourcePosition(0) }
}

/// Returns bytes that are the same for equal values of a list bound.
fn equality_key(value: &Datum, ty: SqlType) -> Vec<u8> {
    let mut key = Vec::new();
    sextant_values::key::encode_for_equality(value, ty, &mut key);
    key
}

impl Ddl<'_> {
    /// Resolves the PARTITION BY clause of a new table. Also returns the COLLATE and operator class clauses
    /// of the key columns.
    pub(crate) fn partitioning(
        &mut self,
        table: &TableInfo,
        by: &ast::PartitionBy,
    ) -> SqlResult<(Partitioning, IndexClauses)> {
        let strategy = match by.strategy.to_ascii_lowercase().as_str() {
            "range" => Strategy::Range,
            "list" => Strategy::List,
            "hash" => Strategy::Hash,
            other => {
                let message = format!("unrecognized partitioning strategy \"{other}\"");
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
            }
        };
        if strategy == Strategy::List && by.columns.len() != 1 {
            return Err(invalid(
                "cannot use \"list\" partition strategy with more than one column".to_owned(),
            ));
        }
        let keys = by.columns.iter().map(|column| {
            let part = KeyColumn::of(column)?;
            let key = self.index_column(table, &part, (AccessMethod::Btree, false));
            let key = key.and_then(|(key, clauses)| match key.recollated {
                true => {
                    Err(SqlError::unsupported("a partition key whose collation differs from its column's"))
                }
                false => {
                    refuse_other_equality("a partition key", clauses.opclass, key.ty).map(|()| (key, clauses))
                }
            });
            key.map_err(|error| match error.sqlstate {
                sqlstate::UNDEFINED_COLUMN => {
                    let message = format!("column \"{}\" named in partition key does not exist", part.name);
                    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
                }
                _ => error,
            })
        });
        let (keys, clauses): (Vec<IndexColumn>, Vec<KeyClauses>) = keys.collect::<SqlResult<_>>()?;
        self.check_key_functions(&keys, None)?;
        for key in &keys {
            let inputs = match &key.source {
                KeySource::Column(n) => std::slice::from_ref(n),
                KeySource::Expr(formula) => formula.input_columns(),
            };
            let message = match inputs {
                [] => "cannot use constant expression as partition key",
                all if all.iter().any(|n| table.columns[*n].generated) => {
                    "cannot use generated column in partition key"
                }
                _ => continue,
            };
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        let by = Partitioning { strategy, keys };
        Ok((
            if self.db.txns.pool().has_online_ddl_format() { by.with_postgres_hash() } else { by },
            IndexClauses { storage_parameters: Vec::new(), key_clauses: clauses },
        ))
    }

    /// Locks a partitioned table that is about to gain or lose a partition, and also its default partition.
    pub(crate) async fn lock_partitioned(
        &mut self,
        name: &ObjectName,
        lock: TableLock,
    ) -> SqlResult<(Arc<TableInfo>, Arc<Partitioning>)> {
        let table = self.lock(name, lock).await?;
        self.view().require_routing_privileges(&table, self.ctx.role())?;
        self.lock_default_partition(table.oid).await?;
        match table.partitioning.clone() {
            Some(partitioning) => Ok((table, partitioning)),
            None => {
                let message = format!("\"{}\" is not partitioned", table.name);
                Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
            }
        }
    }

    /// Resolves a FOR VALUES clause to a bound with the types of the partition key.
    pub(crate) async fn bound(
        &mut self,
        by: &Partitioning,
        bound: &ast::PartitionBound,
    ) -> SqlResult<PartitionBound> {
        let wrong = |what: &str| {
            let message = format!("invalid bound specification for a {what} partition");
            SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message)
        };
        let wanted = match by.strategy {
            Strategy::Range => "range",
            Strategy::List => "list",
            Strategy::Hash => "hash",
        };
        match (bound, by.strategy) {
            (ast::PartitionBound::Default, Strategy::Hash) => {
                let message = "a hash-partitioned table may not have a default partition";
                Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
            }
            (ast::PartitionBound::Default, _) => Ok(PartitionBound::Default),
            (ast::PartitionBound::In(values), Strategy::List) => {
                let ty = by.keys[0].ty;
                let (mut all, mut seen) = (Vec::with_capacity(values.len()), HashSet::new());
                for value in values {
                    all.push(self.bound_value(value, ty).await?);
                }
                all.retain(|value| seen.insert(equality_key(value, ty)));
                Ok(PartitionBound::In(all))
            }
            (ast::PartitionBound::Range(from, to), Strategy::Range) => Ok(PartitionBound::Range(
                self.limits(by, from, "FROM").await?,
                self.limits(by, to, "TO").await?,
            )),
            (ast::PartitionBound::Hash { modulus, remainder }, Strategy::Hash) => {
                let (Ok(modulus), Ok(remainder)) = (u32::try_from(*modulus), u32::try_from(*remainder))
                else {
                    let message = "modulus for hash partition must be an integer value greater than zero";
                    return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
                };
                if remainder >= modulus {
                    let message = "remainder for hash partition must be less than modulus";
                    return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
                }
                Ok(PartitionBound::Hash { modulus, remainder })
            }
            _ => Err(wrong(wanted)),
        }
    }

    async fn limits(
        &mut self,
        by: &Partitioning,
        values: &[ast::Expr],
        word: &str,
    ) -> SqlResult<Vec<RangeLimit>> {
        if values.len() != by.keys.len() {
            let message = format!("{word} must specify exactly one value per partitioning column");
            return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
        }
        let mut limits = Vec::with_capacity(values.len());
        for (value, key) in values.iter().zip(&by.keys) {
            limits.push(match &value.kind {
                ExprKind::Column(names) if *names == ["minvalue"] => RangeLimit::Least,
                ExprKind::Column(names) if *names == ["maxvalue"] => RangeLimit::Greatest,
                _ => match self.bound_value(value, key.ty).await? {
                    Datum::Null => {
                        let message = "cannot specify NULL in range bound";
                        return Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message));
                    }
                    value => RangeLimit::At(value),
                },
            });
        }
        Ok(limits)
    }

    async fn bound_value(&mut self, value: &ast::Expr, ty: sextant_values::SqlType) -> SqlResult<Datum> {
        let bound = self.binder()?.bind_partition_bound_value(value, ty)?;
        let mut ctx = self.ctx.with_catalog(self.view());
        // The statement has already read the definitions of its tables, which a function must not change.
        if bound.is_costly() {
            ctx.update_session_info(|session| session.read_only = true);
        }
        let snapshot = self.txn.snapshot();
        crate::routines::plain_cx(self.db, &ctx, self.txn, &snapshot).value(&bound, &[]).await
    }

    /// Rejects a partition bound that is empty or overlaps another partition.
    pub(crate) fn refuse_overlap(
        &mut self,
        parent: &TableInfo,
        by: &Partitioning,
        name: &str,
        bound: &PartitionBound,
    ) -> SqlResult<()> {
        self.view().require_loaded(sextant_catalog::DefinitionId::PartitionKey(parent.oid))?;
        if let PartitionBound::Range(from, to) = bound
            && compare_range_bounds(from, to, &by.keys).is_ge()
        {
            return Err(invalid(format!("empty range bound specified for partition \"{name}\"")));
        }
        let key = |value: &Datum| equality_key(value, by.keys[0].ty);
        let listed: HashSet<Vec<u8>> = match bound {
            PartitionBound::In(values) => values.iter().map(key).collect(),
            _ => HashSet::new(),
        };
        for other in self.view().direct_partitions(parent.oid) {
            let Some(of) = &other.partition_of else { continue };
            let meets = match (bound, &of.bound) {
                (PartitionBound::Default, PartitionBound::Default) => {
                    return Err(invalid(format!(
                        "partition \"{name}\" conflicts with existing default partition \"{}\"",
                        other.name
                    )));
                }
                (PartitionBound::In(_), PartitionBound::In(values)) => {
                    values.iter().any(|value| listed.contains(&key(value)))
                }
                (PartitionBound::Range(from, to), PartitionBound::Range(start, end)) => {
                    compare_range_bounds(from, end, &by.keys).is_lt()
                        && compare_range_bounds(start, to, &by.keys).is_lt()
                }
                (
                    PartitionBound::Hash { modulus, remainder },
                    PartitionBound::Hash { modulus: m, remainder: r },
                ) => {
                    let (small, large) = (*modulus.min(m), *modulus.max(m));
                    if large % small != 0 {
                        let message =
                            "every hash partition modulus must be a factor of the next larger modulus";
                        return Err(invalid(message.to_owned()));
                    }
                    remainder % small == r % small
                }
                _ => false,
            };
            if meets {
                let message = format!("partition \"{name}\" would overlap partition \"{}\"", other.name);
                return Err(invalid(message));
            }
        }
        Ok(())
    }

    /// Makes `table`, whose columns already match, a partition of `parent`, and copies the parent's indexes and foreign keys to
    /// it.
    pub(crate) async fn make_partition_of(
        &mut self,
        (parent, by): (&Arc<TableInfo>, &Partitioning),
        table: Arc<TableInfo>,
        bound: &ast::PartitionBound,
    ) -> SqlResult<Arc<TableInfo>> {
        let bound = self.bound(by, bound).await?;
        self.refuse_overlap(parent, by, &table.name, &bound)?;
        if table.is_foreign {
            self.db.catalog.require_foreign_partitions_format().await?;
        }
        self.check_attached_rows((parent, by), &table, &bound).await?;
        if bound != PartitionBound::Default {
            self.check_default_partition(parent, by, &bound).await?;
        }
        let types: Vec<SqlType> = by.keys.iter().map(|key| key.ty).collect();
        let of = PartitionOf { parent: parent.oid, types, bound };
        let changed = TableInfo { partition_of: Some(Arc::new(of)), ..(*table).clone() };
        let mut table = self.db.catalog.alter_table(self.txn, &table, changed).await?;
        self.inherit_trigger_states(parent.oid, table.oid).await?;
        for own in &table.indexes {
            self.set_parent_index(own, None).await?;
        }
        for index in &parent.indexes {
            table = self.copy_index_to_partition(parent, index, table).await?;
        }
        for key in &parent.foreign_keys {
            self.lock_with_partitions(key.parent, TableLock::ShareRowExclusive).await?;
            table = self.foreign_key_like(parent, key, table).await?;
        }
        self.share_identity_below(table.oid).await?;
        Ok(self.view().table(table.oid).cloned().unwrap_or(table))
    }

    /// Returns the first leaf partition of `table`, or `table` itself, that has a row satisfying `test`. Rows are passed in the
    /// column order of `parent`.
    pub(crate) async fn find_leaf_with_row(
        &mut self,
        parent: &TableInfo,
        table: &Arc<TableInfo>,
        test: &(dyn Fn(&[Datum]) -> SqlResult<bool> + Sync),
    ) -> SqlResult<Option<Arc<TableInfo>>> {
        let leaves = match self.view().partitions(table) {
            Some(partitions) => partitions.leaf_partitions().into_iter().map(|(leaf, _)| leaf).collect(),
            None => vec![table.clone()],
        };
        for leaf in leaves {
            let places: Vec<Option<usize>> =
                parent.columns.iter().map(|column| leaf.column_position(&column.name)).collect();
            let mut scan = TableScan::new(self.txn.unbounded_snapshot());
            let mut batch = RowBatch::new();
            while scan.next_batch(&leaf.store, &mut batch).await? {
                for (id, bytes) in batch.iter() {
                    let row = stored::decode(&leaf, id, bytes, |_| true).await?;
                    let row: Vec<Datum> =
                        places.iter().map(|at| at.map_or(Datum::Null, |at| row[at].clone())).collect();
                    if test(&row)? {
                        return Ok(Some(leaf));
                    }
                }
            }
        }
        Ok(None)
    }

    /// Gives the partitions of a table the foreign key that was just added to it.
    pub(super) async fn add_newest_foreign_key_to_partitions(&mut self, table: u32) -> SqlResult<()> {
        self.lock_with_partitions(table, TableLock::ShareRowExclusive).await?;
        let view = self.view();
        let Some((parent, key)) =
            view.table(table).and_then(|parent| Some((parent, parent.foreign_keys.last()?)))
        else {
            return Ok(());
        };
        for partition in view.direct_partitions(table) {
            self.foreign_key_like(parent, key, partition).await?;
        }
        Ok(())
    }

    /// Copies a parent's foreign key to a partition and its subpartitions. An existing matching key is reused, and validated if
    /// necessary. The referenced table must be locked.
    async fn foreign_key_like(
        &mut self,
        parent: &TableInfo,
        key: &ForeignKeyInfo,
        table: Arc<TableInfo>,
    ) -> SqlResult<Arc<TableInfo>> {
        if table.is_foreign {
            let message = "foreign key constraints are not supported on foreign tables";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let view = self.view();
        let is_same = |own: &&Arc<ForeignKeyInfo>| {
            (own.timing, own.full, view.is_enforced(own.oid))
                == (key.timing, key.full, view.is_enforced(key.oid))
        };
        let (table, own, is_checked) = match table.inherited_foreign_key(parent, key).filter(is_same).cloned()
        {
            Some(own) if own.valid || !key.valid => (table, own, true),
            Some(own) => {
                let own = Arc::new(ForeignKeyInfo { valid: true, ..(*own).clone() });
                let mut changed = (*table).clone();
                changed
                    .foreign_keys
                    .iter_mut()
                    .filter(|old| old.oid == own.oid)
                    .for_each(|old| *old = own.clone());
                (self.db.catalog.alter_table(self.txn, &table, changed).await?, own, false)
            }
            None => {
                let table = self.copy_foreign_key(parent, key, &table).await?;
                let own = table.foreign_keys.last().cloned();
                (
                    table,
                    own.ok_or_else(|| {
                        SqlError::internal(
                            "could not find the foreign key that was just copied to a partition",
                        )
                    })?,
                    !key.valid,
                )
            }
        };
        if !is_checked {
            self.validate_foreign_key(&table, &own).await?;
        }
        for part in self.view().direct_partitions(table.oid) {
            Box::pin(self.foreign_key_like(&table, &own, part)).await?;
        }
        Ok(table)
    }

    async fn copy_foreign_key(
        &mut self,
        parent: &TableInfo,
        key: &ForeignKeyInfo,
        table: &Arc<TableInfo>,
    ) -> SqlResult<Arc<TableInfo>> {
        let name =
            name_of_constraint(table, (!table.has_constraint(&key.name)).then(|| key.name.clone()), || {
                let names: Vec<&str> = key.columns.iter().map(|n| parent.columns[*n].name.as_str()).collect();
                (names.join("_"), "fkey")
            })?;
        let place = |n: &usize| table.column_position(&parent.columns[*n].name);
        let columns = key.columns.iter().map(place).collect::<Option<Vec<usize>>>();
        let new = NewForeignKey {
            name,
            columns: columns.ok_or_else(|| {
                SqlError::internal("a partition lacks a column of its parent's foreign key")
            })?,
            parent: key.parent,
            parent_columns: key.parent_columns.clone(),
            index: key.index,
            on_delete: key.on_delete,
            set_on_delete: key.set_on_delete.iter().filter_map(place).collect(),
            on_update: key.on_update,
            full: key.full,
            timing: key.timing,
            valid: key.valid,
        };
        let table = self.db.catalog.add_foreign_key(self.txn, table, new).await?;
        if let Some(own) = table.foreign_keys.last() {
            let is_enforced = self.view().is_enforced(key.oid);
            self.db.catalog.set_enforced(self.txn, own.oid, is_enforced).await?;
        }
        Ok(table)
    }

    /// Executes ALTER TABLE ... ATTACH PARTITION.
    pub(crate) async fn attach_partition(
        &mut self,
        name: &ObjectName,
        part: &ObjectName,
        bound: Option<&ast::PartitionBound>,
    ) -> SqlResult<()> {
        let (parent, by) = self.lock_partitioned(name, TableLock::ShareUpdateExclusive).await?;
        let table = self.lock(part, TableLock::AccessExclusive).await?;
        crate::ddl::refuse_materialized(&table)?;
        self.lock_tree(table.oid, TableLock::AccessExclusive).await?;
        let Some(bound) = bound else {
            return Err(SqlError::unsupported("ATTACH PARTITION without a bound"));
        };
        if has_lost_bound(&parent, &table) {
            return self.replace_lost_bound((&parent, &by), &table, bound).await;
        }
        if table.partition_of.is_some() {
            let message = format!("\"{}\" is already a partition", table.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        self.refuse_circle(&parent, &table)?;
        let kind = match () {
            () if table.of_type != 0 => Some("a typed table"),
            () if !table.inherits.is_empty() => Some("inheritance child"),
            () if table.partitioning.is_none()
                && !self.view().partitions_and_children(table.oid).is_empty() =>
            {
                Some("inheritance parent")
            }
            () => None,
        };
        if let Some(kind) = kind {
            let message = format!("cannot attach {kind} as partition");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        refuse_other_columns(&self.view(), &parent, &table)?;
        self.require_parent_checks(&parent, &table)?;
        self.refuse_duplicate_triggers(&parent, &table)?;
        self.refuse_transitions(&table, ("a partition", "on partitions"))?;
        self.refuse_mixed_persistence(&parent.name, (table.namespace, parent.namespace), "attach")?;
        self.make_partition_of((&parent, &by), table, bound).await.map(|_| ())
    }

    /// Rejects attaching a table to one of its own partitions.
    fn refuse_circle(&mut self, parent: &TableInfo, table: &TableInfo) -> SqlResult<()> {
        let view = self.view();
        let (mut above, mut of) = (parent.oid, parent.partition_of.clone());
        while above != table.oid {
            let Some(up) = of else { return Ok(()) };
            above = up.parent;
            of = view.table(above).and_then(|table| table.partition_of.clone());
        }
        let detail = format!("\"{}\" is already a child of \"{}\".", parent.name, table.name);
        Err(SqlError::new(sqlstate::DUPLICATE_TABLE, "circular inheritance not allowed").detail(detail))
    }
}

/// Fails with 42P16 if column `n` is part of the partition key. `verb` names the attempted operation.
pub(crate) fn refuse_partition_key_column(table: &TableInfo, n: usize, verb: &str) -> SqlResult<()> {
    let is_of = |key: &IndexColumn| {
        let mut columns: Vec<usize> = key.column().into_iter().collect();
        key.expression()
            .into_iter()
            .for_each(|formula| index_expr_tree(formula).collect_columns(&mut columns));
        columns.contains(&n)
    };
    match &table.partitioning {
        Some(by) if by.keys.iter().any(is_of) => {
            let message = format!(
                "cannot {verb} column \"{}\" because it is part of the partition key of relation \"{}\"",
                table.columns[n].name, table.name
            );
            Err(SqlError::new(sqlstate::INVALID_TABLE_DEFINITION, message))
        }
        _ => Ok(()),
    }
}

fn refuse_other_columns(
    view: &sextant_catalog::CatalogSnapshot,
    parent: &TableInfo,
    table: &TableInfo,
) -> SqlResult<()> {
    let refused = |message: String| SqlError::new(sqlstate::DATATYPE_MISMATCH, message);
    for (_, column) in table.live_columns() {
        if parent.column_position(&column.name).is_none() {
            let message = format!(
                "table \"{}\" contains column \"{}\" not found in parent \"{}\"",
                table.name, column.name, parent.name
            );
            return Err(
                refused(message).detail("The new partition may contain only the columns present in parent.")
            );
        }
    }
    check_child_columns(view, parent, table)
}
