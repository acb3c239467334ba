//! Tests that a catalog keeps its format below feature level 27, and that its migration survives a crash at any point.

use std::sync::Arc;

use sextant_engine::buffer::BufferPool;
use sextant_engine::server::Limits;
use sextant_engine::space;
use sextant_redo::{Feature, FeatureLevel};
use sextant_sql::Database;
use sextant_volume::memory::MemoryStore;
use tokio::runtime::Runtime;

use crate::front::harness::Front;

const RELEASE_0_2_0: FeatureLevel = Feature::Excerpts.level();

const OBJECTS: &str = "
    create extension hstore;
    create collation by_number (provider = icu, locale = 'und-u-kn-true');
    create unlogged table t (a int, b text collate by_number primary key);
    create statistics pairs on a, b from t;
    create operator === (leftarg = int, rightarg = int, function = int4eq);
    create rule keep as on delete to t do instead nothing;
    insert into t values (1, 'one');
    analyze t";

async fn open(store: &Arc<MemoryStore>, level: FeatureLevel) -> Arc<Database> {
    let pool = BufferPool::new(store.clone(), 32 << 20).expect("a cache");
    Database::open_at_level(pool, std::env::temp_dir(), level).await.expect("the volume opens")
}

async fn format_version(database: &Database) -> u32 {
    let pool = database.txns.pool();
    pool.run(|| space::format_version(pool)).await.expect("the control page")
}

/// Returns whether each database of the volume has the object tables.
async fn migrated_databases(database: &Database) -> Vec<bool> {
    let mut all = Vec::new();
    for listed in database.catalog.view(None).databases().cloned().collect::<Vec<_>>() {
        let other = database.open_sibling(&listed).await.expect("the database opens");
        all.push(other.catalog.view(None).has_object_tables());
    }
    all
}

/// Creates and fills a volume at the feature level of release 0.2.0. No task writes to it after this returns.
fn old_volume() -> Arc<MemoryStore> {
    let store = MemoryStore::new();
    Runtime::new().expect("a runtime").block_on(async {
        let database = open(&store, RELEASE_0_2_0).await;
        let client = Front::serving(database.clone(), store.clone(), Limits::default()).await.connect().await;
        client.batch_execute(OBJECTS).await.expect("the objects");
        client
            .batch_execute("create database shop template template0 locale 'en_US'")
            .await
            .expect("a database");
        assert_eq!(migrated_databases(&database).await, [false; 4]);
        assert!(format_version(&database).await <= space::FORMAT_WITH_LARGE_OBJECTS);
    });
    store
}

/// Checks a volume that crashed during its migration against the `original`. Returns whether the migration had committed.
async fn check_crashed(crashed: Arc<MemoryStore>, original: &Database) -> bool {
    let found = open(&crashed, RELEASE_0_2_0).await;
    let migrated = migrated_databases(&found).await;
    assert_eq!(migrated, [migrated[0]; 4]);
    assert_eq!(original.catalog.compare_with(&found.catalog), [""; 0]);
    assert!(!migrated[0] || format_version(&found).await == space::FORMAT_WITH_OBJECT_TABLES);

    let resumed = open(&crashed.crash(), FeatureLevel::CATALOG_TABLES).await;
    assert_eq!(migrated_databases(&resumed).await, [true; 4]);
    assert_eq!(original.catalog.compare_with(&resumed.catalog), [""; 0]);
    migrated[0]
}

#[test]
fn a_crash_leaves_all_databases_in_the_old_format_or_all_in_the_new_one() {
    let store = old_volume();
    Runtime::new().expect("a runtime").block_on(async {
        let original = open(&store.crash(), RELEASE_0_2_0).await;
        let mut old = store.batches().len();
        let _migrated = open(&store, FeatureLevel::CATALOG_TABLES).await;
        let mut new = store.batches().len();
        assert!(!check_crashed(store.crash_after(old), &original).await);
        assert!(check_crashed(store.crash_after(new), &original).await);
        // Bisect over the crash points, so that the test covers those just before and just after the
        // migration's commit.
        while new - old > 1 {
            let count = old.midpoint(new);
            match check_crashed(store.crash_after(count), &original).await {
                true => new = count,
                false => old = count,
            }
        }
    });
}

#[tokio::test]
async fn only_privileged_roles_read_the_stored_statistics() {
    let client = Front::start().await.connect().await;
    client
        .batch_execute("select from pg_table_statistic; create role visitor; set role visitor")
        .await
        .expect("a role");
    let refused =
        client.batch_execute("select from pg_table_statistic").await.expect_err("they contain values");
    assert_eq!(refused.code().map(|code| code.code()), Some("42501"));
}

/// Opens a copy of a volume at `level` and runs `sql`. Returns the copy, and the rows of its table `t` as text.
fn rows_after(store: &MemoryStore, level: FeatureLevel, sql: &str) -> (Arc<MemoryStore>, String) {
    let store = store.crash();
    let rows = Runtime::new().expect("a runtime").block_on(async {
        let database = open(&store, level).await;
        let client = Front::serving(database, store.clone(), Limits::default()).await.connect().await;
        client.batch_execute(sql).await.expect("the statements");
        let query = "select string_agg(p::text || r::text, ' ' order by p) from t";
        client.query_one(query, &[]).await.expect("the rows").get::<_, String>(0)
    });
    (store, rows)
}

#[test]
fn fields_that_were_dropped_before_format_26_have_no_slots() {
    let old = "create type triple as (a int, b int, c int); create table source (a int, b int, c int);
        alter table source drop a; create table t (p triple, r source); insert into t values ((1, 2, 3), (4, 5));
        alter type triple drop attribute a";
    let (store, rows) = rows_after(&MemoryStore::new(), FeatureLevel::AGING, old);
    assert_eq!(rows, "(2,3)(4,5)");
    let new = "alter type triple drop attribute b; alter table source drop b; insert into t values (row(6), row(7))";
    let (store, rows) = rows_after(&store, FeatureLevel::CURRENT, new);
    assert_eq!(rows, "(3)(5) (6)(7)");
    assert_eq!(rows_after(&store, FeatureLevel::CURRENT, "select").1, rows);
}

#[tokio::test]
async fn a_field_is_not_dropped_from_stored_keys() {
    let client = Front::start().await.connect().await;
    let types = "create table source (a int, b int); create type pair as (a int, r source);
        create domain pairs as pair[]; create type outermost as (p pairs)";
    client.batch_execute(types).await.expect("the types");
    for holder in [
        "create table t (p pair primary key)",
        "create table t (p pairs unique)",
        "create table t (p pair) partition by list (p)",
        "create table t (o outermost); create index on t (((o).p))",
        "create table t (n int, p pair); create index on t (n) where p is not null",
    ] {
        for change in ["alter type pair drop attribute a", "alter table source drop a"] {
            let refused = client.batch_execute(&format!("{holder}; {change}")).await.expect_err(holder);
            let message = refused.as_db_error().expect("an SQL error").message();
            assert!(message.starts_with("cannot alter t"), "{holder}; {change}: {message}");
        }
    }
}
