//! Tests how transactions see definitions that are created, changed, rolled back and reloaded.

use sextant_pages::buffer::BufferPool;
use sextant_pages::space;
use sextant_tables::txn::Isolation;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlType, sqlstate};
use sextant_volume_interface::LogStore;
use sextant_volume_interface::memory::MemoryStore;

use super::system_tables::SystemTable;
use super::*;
use crate::query_layer::{BoundRowExpr, BoundUses, RowExpr, SystemView};
use sextant_parser::ast::Query;

/// These tests define no expressions and read no built-in objects.
#[derive(Debug)]
struct NoQueryLayer;

impl QueryLayer for NoQueryLayer {
    fn bind_row_expr(
        &self,
        _: &str,
        _: &str,
        _: &[ColumnInfo],
        _: &Arc<CatalogSnapshot>,
    ) -> SqlResult<BoundRowExpr> {
        unreachable!()
    }

    fn bind_operator(&self, _: &str, _: SqlType, _: &Arc<CatalogSnapshot>) -> SqlResult<Box<dyn RowExpr>> {
        unreachable!()
    }

    fn expression_uses(
        &self,
        _: &str,
        _: crate::query_layer::ExpressionScope<'_>,
        _: &CatalogSnapshot,
    ) -> BoundUses {
        unreachable!()
    }

    fn relation_columns(&self, _: u32) -> Option<&'static [(&'static str, SqlType)]> {
        None
    }

    fn rule_uses(&self, _: &crate::RuleInfo, _: &CatalogSnapshot) -> BoundUses {
        unreachable!()
    }

    fn view_columns(&self, _: &Query, _: &Arc<CatalogSnapshot>) -> SqlResult<Vec<ColumnInfo>> {
        unreachable!()
    }

    fn system_views(&self) -> Vec<&'static SystemView> {
        Vec::new()
    }

    fn relation_name(&self, _: u32) -> Option<&'static str> {
        None
    }

    fn relation_oid(&self, _: Option<&str>, _: &str) -> Option<u32> {
        None
    }

    fn function_name(&self, _: u32) -> Option<String> {
        None
    }

    fn function_signature(&self, _: u32) -> Option<String> {
        None
    }

    fn functions_named(&self, _: &str) -> Vec<u32> {
        Vec::new()
    }

    fn functions_of(&self, _: &crate::Extension) -> Vec<u32> {
        Vec::new()
    }
}

pub(crate) async fn open(store: Arc<dyn LogStore>) -> Catalog {
    let pool = BufferPool::new(store, 8 << 20).unwrap();
    space::format_if_new(&pool).await.unwrap();
    let system = TransactionSystem::open(pool).await.unwrap();
    Catalog::open(system, &NoQueryLayer).await.unwrap()
}

fn begin(catalog: &Catalog) -> Transaction {
    let mut txn = catalog.system.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    txn
}

fn new_table(name: &str) -> NewTable {
    let column = |name: &str, ty| NewColumn {
        name: name.into(),
        ty,
        declared: None,
        not_null: true,
        default: Some("7".into()),
        generated: false,
        identity: None,
    };
    NewTable {
        namespace: PUBLIC_NAMESPACE,
        name: name.into(),
        columns: vec![column("a", SqlType::INT4), column("b", SqlType::VARCHAR.with_length(9))],
        options: Vec::new(),
        materialized: None,
        of_type: 0,
    }
}

fn new_index(name: &str) -> NewIndex {
    NewIndex {
        name: name.into(),
        method: AccessMethod::Btree,
        unique: true,
        nulls_equal: false,
        primary: true,
        constraint: true,
        exclusion: None,
        timing: ConstraintTiming::Fixed,
        columns: vec![IndexColumn {
            source: KeySource::Column(0),
            ty: SqlType::INT4,
            order: KeyOrder::default(),
            class: None,
            recollated: false,
        }],
        include: Vec::new(),
        predicate: None,
    }
}

fn new_sequence(name: &str) -> NewSequence {
    NewSequence {
        namespace: PUBLIC_NAMESPACE,
        name: name.into(),
        ty: SqlType::INT4,
        start: 1,
        increment: 1,
        min: 1,
        max: i64::from(i32::MAX),
        cycle: false,
        cache: 1,
    }
}

async fn create(catalog: &Catalog, txn: &mut Transaction, name: &str) -> Arc<TableInfo> {
    let table = catalog.create_table(txn, new_table(name)).await.unwrap();
    catalog.create_index(txn, &table, new_index(&format!("{name}_pkey")), 1 << 20).await.unwrap()
}

async fn next(catalog: &Catalog, sequence: &SequenceInfo) -> SqlResult<i64> {
    loop {
        match catalog.sequences.take_next_value(sequence) {
            Some((value, _)) => return Ok(value),
            None => catalog.sequences.reserve_values(sequence).await?,
        }
    }
}

fn has(catalog: &Catalog, txn: Option<&mut Transaction>, name: &str) -> bool {
    catalog.view(txn).find_relation(PUBLIC_NAMESPACE, name).is_some()
}

#[tokio::test]
async fn a_crash_keeps_what_was_committed_and_nothing_else() {
    let store = MemoryStore::new();
    let catalog = open(store.clone()).await;
    let mut txn = begin(&catalog);
    create(&catalog, &mut txn, "kept").await;
    txn.commit().await.unwrap();
    let mut open_txn = begin(&catalog);
    create(&catalog, &mut open_txn, "lost").await;

    let again = open(store.crash()).await;
    let view = again.view(None);
    assert!(view.find_relation(PUBLIC_NAMESPACE, "lost").is_none());
    let Some(Relation::Table(table)) = view.find_relation(PUBLIC_NAMESPACE, "kept") else {
        panic!("kept is gone")
    };
    assert_eq!(table.columns[1].ty, SqlType::VARCHAR.with_length(9));
    assert_eq!(table.columns[0].default.as_deref(), Some("7"));
    let key = table.primary_key().unwrap();
    assert_eq!((key.name.as_str(), key.unique, key.constraint), ("kept_pkey", true, true));
    assert!(table.oid >= FIRST_USER_OID);
    let mut txn = begin(&again);
    let fresh = create(&again, &mut txn, "fresh").await;
    assert!(fresh.oid > key.oid, "no OID is used twice");
}

#[tokio::test]
async fn a_transaction_sees_its_own_changes_and_others_see_them_at_commit() {
    let catalog = open(MemoryStore::new()).await;
    let before = catalog.version(None);
    let mut txn = begin(&catalog);
    create(&catalog, &mut txn, "t").await;
    assert!(has(&catalog, Some(&mut txn), "t"));
    assert!(!has(&catalog, None, "t"));
    assert_ne!(catalog.version(Some(&txn)), before);
    assert_eq!(catalog.version(None), before);
    txn.commit().await.unwrap();
    assert!(has(&catalog, None, "t"));
    assert_ne!(catalog.version(None), before);

    let mut txn = begin(&catalog);
    let table = catalog.view(None).find_relation(PUBLIC_NAMESPACE, "t").cloned();
    let Some(Relation::Table(table)) = table else { panic!() };
    catalog.drop_table(&mut txn, &table).await.unwrap();
    assert!(!has(&catalog, Some(&mut txn), "t"));
    txn.rollback();
    assert!(has(&catalog, None, "t"));
    assert!(has(&catalog, None, "t_pkey"));
}

#[tokio::test]
async fn changes_of_several_transactions_join() {
    let catalog = open(MemoryStore::new()).await;
    let (mut one, mut two) = (begin(&catalog), begin(&catalog));
    create(&catalog, &mut one, "one").await;
    create(&catalog, &mut two, "two").await;
    one.commit().await.unwrap();
    assert!(has(&catalog, Some(&mut two), "one"), "an overlay stands on the newest committed state");
    two.commit().await.unwrap();
    assert!(has(&catalog, None, "one") && has(&catalog, None, "two"));
}

#[tokio::test]
async fn two_tables_of_one_name_meet_at_the_index() {
    let catalog = open(MemoryStore::new()).await;
    let mut one = begin(&catalog);
    create(&catalog, &mut one, "t").await;
    one.commit().await.unwrap();
    let mut two = begin(&catalog);
    let error = catalog.create_table(&mut two, new_table("t")).await.unwrap_err();
    assert_eq!(error.sqlstate, sqlstate::DUPLICATE_TABLE);
}

#[tokio::test]
async fn sequences_go_on_after_a_crash_and_do_not_roll_back() {
    let store = MemoryStore::new();
    let catalog = open(store.clone()).await;
    let mut txn = begin(&catalog);
    let sequence = catalog.create_sequence(&mut txn, new_sequence("s")).await.unwrap();
    txn.commit().await.unwrap();
    let mut values = Vec::new();
    for _ in 0..40 {
        values.push(next(&catalog, &sequence).await.unwrap());
    }
    assert_eq!(values, (1..=40).collect::<Vec<i64>>());
    let again = open(store.crash()).await;
    let after = next(&again, &sequence).await.unwrap();
    assert!((41..=65).contains(&after), "{after}");
    again.sequences.restart_at(&sequence, Some(i64::from(i32::MAX))).await.unwrap();
    assert_eq!(next(&again, &sequence).await.unwrap(), i64::from(i32::MAX));
    assert_eq!(next(&again, &sequence).await.unwrap_err().sqlstate, sqlstate::SEQUENCE_LIMIT);
}

#[tokio::test]
async fn oids_wrap_around_and_skip_those_in_use() {
    let store = MemoryStore::new();
    let catalog = open(store.clone()).await;
    let mut txn = begin(&catalog);
    let mut tables = vec![create(&catalog, &mut txn, "old").await];
    txn.commit().await.unwrap();
    let store = store.crash();
    let catalog = open(store.clone()).await;
    let mut uncommitted = begin(&catalog);
    tables.push(create(&catalog, &mut uncommitted, "uncommitted").await);
    let last = sextant_values::types::FIRST_USER_RANGE_OID - 1;
    catalog.shared.oids.avoid_below(last);
    let mut txn = begin(&catalog);
    tables.push(create(&catalog, &mut txn, "across").await);
    txn.commit().await.unwrap();
    uncommitted.commit().await.unwrap();
    let catalog = open(store.crash()).await;
    assert_eq!(catalog.view(None).table(last).unwrap().indexes.len(), 1);
    tables.push(create(&catalog, &mut begin(&catalog), "after").await);
    let oids: Vec<u32> = tables.iter().flat_map(|table| [table.oid, table.indexes[0].oid]).collect();
    assert_eq!(oids, [0, 1, 2, 3, last - oids[0], 4, 5, 6].map(|n| oids[0] + n));
}

#[tokio::test]
async fn only_the_counters_of_vanished_sequences_are_removed() {
    let catalog = open(MemoryStore::new()).await;
    let [mut committed, mut aborted, mut running] = [(); 3].map(|()| begin(&catalog));
    let kept = catalog.create_sequence(&mut committed, new_sequence("a")).await.unwrap();
    catalog.create_sequence(&mut aborted, new_sequence("b")).await.unwrap();
    let pending = catalog.create_sequence(&mut running, new_sequence("c")).await.unwrap();
    committed.commit().await.unwrap();
    aborted.rollback();
    catalog.remove_leftovers().await.unwrap();
    running.commit().await.unwrap();
    assert_eq!(catalog.sequences.files().await.unwrap().len(), 3);
    catalog.remove_leftovers().await.unwrap();
    assert_eq!(catalog.sequences.files().await.unwrap(), [kept.file, pending.file].into());
}

/// Removes a system table's entry from the catalog.
async fn unlist(catalog: &Catalog, gone: &SystemTable) {
    let view = catalog.view(None);
    let mut txn = begin(catalog);
    let indexes: Vec<u32> = gone.indexes.iter().map(|index| index.oid).collect();
    let relations: Vec<u32> = indexes.iter().copied().chain([gone.oid]).collect();
    for (def, oids) in [
        (&system_tables::PG_CLASS, &relations[..]),
        (&system_tables::PG_ATTRIBUTE, &[gone.oid]),
        (&system_tables::PG_INDEX, &indexes[..]),
    ] {
        let table = view.table(def.oid).unwrap();
        let index = table.indexes.iter().find(|index| index.oid == def.indexes[0].oid).unwrap();
        for oid in oids {
            let snapshot = txn.snapshot();
            let key = [Datum::Oid(*oid)];
            let found = relation::find_by_key(&snapshot, table, index, &key).await.unwrap();
            assert!(!found.is_empty(), "{} lists {oid}", def.name);
            for (id, _) in found {
                assert!(relation::lock(&mut txn, table, id).await.unwrap());
                table.store.delete(&mut txn, id).await.unwrap();
            }
        }
    }
    txn.commit().await.unwrap();
}

#[tokio::test]
async fn a_volume_that_is_older_than_system_tables_is_given_them() {
    for older in 0..system_tables::added_after_first_format().len() {
        let store = MemoryStore::new();
        let catalog = open(store.clone()).await;
        for added in &system_tables::added_after_first_format()[older..] {
            unlist(&catalog, added).await;
        }
        for _ in 0..2 {
            let again = open(store.crash()).await;
            let view = again.view(None);
            for def in system_tables::ALL {
                let table = view.table(def.oid).unwrap();
                assert_eq!(table.columns.len(), def.columns.len(), "{}", def.name);
                assert_eq!(table.indexes.len(), def.indexes.len(), "{}", def.name);
            }
            let monitor = view.role_named("pg_monitor").unwrap().oid;
            let reads = |of| view.has_privs_of(monitor, view.role_named(of).unwrap().oid);
            assert!(reads("pg_read_all_stats") && !reads("pg_read_all_data") && !reads("postgres"));
            assert!(
                view.is_superuser(BOOTSTRAP_SUPERUSER_OID)
                    && view.is_member(BOOTSTRAP_SUPERUSER_OID, monitor)
            );
        }
    }
}

#[tokio::test]
async fn a_catalog_without_a_table_that_was_always_there_is_damaged() {
    for gone in [&system_tables::PG_SEQUENCE, &system_tables::PG_TYPE, &system_tables::PG_CLASS] {
        let store = MemoryStore::new();
        unlist(&open(store.clone()).await, gone).await;
        let pool = BufferPool::new(store.crash(), 8 << 20).unwrap();
        let system = TransactionSystem::open(pool).await.unwrap();
        let error = Catalog::open(system, &NoQueryLayer).await.err().expect("it is damaged");
        assert_eq!(error.sqlstate, sqlstate::DATA_CORRUPTED, "{}", gone.name);
        assert!(error.message.contains(gone.name), "{}", error.message);
    }
}

#[tokio::test]
async fn a_statement_leaves_the_definition_that_its_rows_describe() {
    let catalog = open(MemoryStore::new()).await;
    let mut txn = begin(&catalog);
    let table = create(&catalog, &mut txn, "t").await;
    let mut draft = TableInfo::clone(&table);
    draft.columns[0].default = Some("8".into());
    catalog.change(&mut txn, Change::Put(Relation::Table(Arc::new(draft))));
    catalog.commit_ddl_step(txn).await.unwrap();

    let loaded = catalog.view(None).table(table.oid).cloned().unwrap();
    assert_eq!(loaded.columns[0].default.as_deref(), Some("7"));
    assert_eq!(loaded.primary_key().map(|key| key.name.as_str()), Some("t_pkey"));
    assert!(Arc::ptr_eq(&loaded.activity, &table.activity));
}

#[tokio::test]
async fn a_definition_that_would_not_load_is_rejected() {
    let catalog = open(MemoryStore::new()).await;
    let mut txn = begin(&catalog);
    let query = (ViewDefinition::from_stored("select ("), Vec::new());
    catalog.create_view(&mut txn, (PUBLIC_NAMESPACE, "v".into()), Vec::new(), query).await.unwrap();
    let error = catalog.commit_ddl_step(txn).await.unwrap_err();
    assert!(error.message.starts_with("cannot store the definition of view public.v"), "{error}");
    assert!(!has(&catalog, None, "v"));
}
