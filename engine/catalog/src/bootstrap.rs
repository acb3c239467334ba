//! Creates the catalog of a new volume.
//!
//! The catalog is created in one transaction, and the control page points to pg_class only after the commit. An earlier crash
//! leaves a volume without a catalog, and the next open creates one.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_pages::space::RootSlots;
use sextant_redo::PageId;
use sextant_tables::txn::{Isolation, Transaction, TransactionSystem, TxnError};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids};

use super::change::rows;
use super::model::{ConstraintTiming, TableInfo};
use super::{AccessMethod, CatalogSnapshot, IndexEntryKind, load, relation};
use crate::objects::index;
use crate::objects::index::{IndexColumn, IndexInfo};
use crate::privileges::role;
use crate::system_tables;
use crate::system_tables::SystemTable;

/// Returns the root page of pg_class, creating the catalog first if the volume has none.
pub(super) async fn ensure(system: &Arc<TransactionSystem>) -> SqlResult<PageId> {
    let pool = system.pool();
    let root = pool.run(|| RootSlots::get(pool, RootSlots::CATALOG)).await.map_err(TxnError::from)?;
    if root != 0 {
        return Ok(PageId(root));
    }
    let root = create(system).await?;
    let (_, lsn) =
        pool.write(|mtr| RootSlots::set(mtr, RootSlots::CATALOG, root.0)).await.map_err(TxnError::from)?;
    pool.store().durable(lsn).await.map_err(|error| TxnError::Storage(error.into()))?;
    Ok(root)
}

async fn create(system: &Arc<TransactionSystem>) -> SqlResult<PageId> {
    let mut txn = system.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let tables = tables(&mut txn, &system_tables::ALL).await?;
    let mut all = describe(tables.values());
    all.extend(types());
    all.extend(schemas());
    all.extend(role::missing_predefined_roles(&CatalogSnapshot::default()));
    for (def, row) in all {
        relation::insert(&mut txn, &tables[&def.oid], &row).await?;
    }
    let root = tables[&system_tables::PG_CLASS.oid].store.tree.root;
    txn.commit().await?;
    Ok(root)
}

/// Adds the system tables and predefined roles that an older catalog lacks. Returns whether any were added.
pub(super) async fn add_missing_system_objects(
    system: &Arc<TransactionSystem>,
    view: &CatalogSnapshot,
) -> SqlResult<bool> {
    let lacks = |def: &&'static SystemTable| view.table(def.oid).is_none();
    let missing: Vec<&'static SystemTable> = system_tables::ALL.into_iter().filter(lacks).collect();
    let roles = role::missing_predefined_roles(view);
    if missing.is_empty() && roles.is_empty() {
        return Ok(false);
    }
    let mut txn = system.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let tables = tables(&mut txn, &missing).await?;
    for (def, row) in describe(tables.values()).into_iter().chain(roles) {
        let table = view.table(def.oid).map(AsRef::as_ref).or(tables.get(&def.oid));
        let table = table.ok_or_else(|| {
            SqlError::corrupt(format!("system table {} is missing from the catalog", def.name))
        })?;
        relation::insert(&mut txn, table, &row).await?;
    }
    txn.commit().await?;
    Ok(true)
}

/// Creates the catalog of an additional, empty database that refers to the shared tables of `view`. Returns the root page of its
/// pg_class.
pub(super) async fn create_additional_database(
    txn: &mut Transaction,
    view: &CatalogSnapshot,
) -> SqlResult<PageId> {
    let own = system_tables::per_database_tables(view.has_object_tables());
    let tables = tables(txn, &own).await?;
    let shared = system_tables::SHARED.iter().filter_map(|def| view.table(def.oid)).map(|table| &**table);
    let mut all = describe(tables.values().chain(shared));
    all.extend(types());
    all.extend(schemas());
    for (def, row) in all {
        relation::insert(txn, &tables[&def.oid], &row).await?;
    }
    Ok(tables[&system_tables::PG_CLASS.oid].store.tree.root)
}

fn schemas() -> impl Iterator<Item = Row> {
    [("pg_catalog", super::PG_CATALOG), ("public", super::PUBLIC_NAMESPACE)]
        .into_iter()
        .map(|(name, oid)| rows::namespace_row(name, oid))
}

/// Creates empty system tables and their indexes, and returns the tables by OID.
pub(super) async fn tables(
    txn: &mut Transaction,
    defs: &[&'static SystemTable],
) -> SqlResult<HashMap<u32, TableInfo>> {
    let mut tables: HashMap<u32, TableInfo> = HashMap::new();
    for def in defs {
        let root = txn.create_tree().await?.root;
        let mut table = load::system_table(txn.system(), def, root);
        for def_index in def.indexes {
            let columns: Vec<IndexColumn> = def_index
                .column_names
                .iter()
                .map(|name| {
                    IndexColumn::from_table_column(
                        &table.columns,
                        def.column_position(name),
                        KeyOrder::default(),
                    )
                })
                .collect();
            let root = txn.create_tree().await?.root;
            table.indexes.push(Arc::new(IndexInfo {
                oid: def_index.oid,
                namespace: super::PG_CATALOG,
                name: def_index.name.to_owned(),
                table: def.oid,
                method: AccessMethod::Btree,
                entries: IndexEntryKind::Ordered,
                unique: true,
                nulls_equal: false,
                primary: false,
                constraint: false,
                exclusion: None,
                timing: ConstraintTiming::Fixed,
                clustered: false,
                valid: true,
                ready: true,
                store: index::store(
                    def_index.oid,
                    root,
                    (IndexEntryKind::Ordered, None, true, false),
                    &columns,
                    None,
                    &table.columns,
                ),
                predicate: None,
                inputs: index::inputs(&columns, None),
                columns,
                include: Vec::new(),
                version: None,
            }));
        }
        tables.insert(def.oid, table);
    }
    Ok(tables)
}

/// Returns the catalog rows that describe the given system tables and their indexes.
pub(super) fn describe<'t>(tables: impl Iterator<Item = &'t TableInfo>) -> Vec<Row> {
    let mut all = Vec::new();
    for table in tables {
        all.extend(rows::table_rows(table));
        for index in &table.indexes {
            all.extend(rows::index_rows(index, &crate::IndexClauses::default()));
        }
    }
    all
}

/// A row of a system table.
type Row = (&'static SystemTable, Vec<Datum>);

fn types() -> Vec<Row> {
    let one = |(ty, name): (SqlType, &'static str)| {
        let preferred =
            [oids::BOOL, oids::TEXT, oids::FLOAT8, oids::OID, oids::TIMESTAMPTZ].contains(&ty.oid);
        let pseudo = ty.oid == oids::VOID || ty.oid == oids::UNKNOWN;
        let row = system_tables::PG_TYPE.build_row(&[
            ("oid", Datum::Oid(ty.oid)),
            ("typname", Datum::text(name)),
            ("typnamespace", Datum::Oid(super::PG_CATALOG)),
            ("typowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("typlen", Datum::Int2(ty.len())),
            ("typbyval", Datum::Bool((1..=8).contains(&ty.len()))),
            ("typtype", Datum::text(if pseudo { "p" } else { "b" })),
            ("typcategory", Datum::text(rows::category(ty))),
            ("typispreferred", Datum::Bool(preferred)),
            ("typisdefined", Datum::Bool(true)),
            ("typdelim", Datum::text(",")),
            ("typtypmod", Datum::Int4(-1)),
        ]);
        (&system_tables::PG_TYPE, row)
    };
    SqlType::all().map(one).collect()
}
