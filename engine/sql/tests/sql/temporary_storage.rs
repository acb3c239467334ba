//! Tests that the rows of temporary tables stay on the engine.

use std::sync::atomic::Ordering;

use sextant_pages::buffer::BufferPool;
use sextant_values::sqlstate;
use sextant_volume_interface::LogStore;

use super::*;

const CACHE_BYTES: usize = 1 << 20;
/// The local space that undo pages may keep after their tables are gone.
const LEFT_BYTES_MAX: u64 = 256 << 10;

async fn with_small_cache() -> Client {
    Client::new(&Database::open(prepared_store(), CACHE_BYTES).await.unwrap())
}

/// Returns a statement that inserts rows of about 1 kB.
fn fill(table: &str, rows: u32) -> String {
    format!("insert into {table} select g, repeat(md5(g::text), 30) from generate_series(1, {rows}) g")
}

async fn until_space_returns(c: &Client) {
    let pool = c.db.txns.pool();
    eventually("local pages are freed", async || (pool.local_bytes() <= LEFT_BYTES_MAX).then_some(())).await;
}

#[tokio::test]
async fn no_value_of_a_temporary_table_is_logged() {
    for (kind, is_logged) in [("temp", false), ("", true)] {
        let store = prepared_store();
        let mut c = open(&store).await;
        c.run(&[
            &format!("create {kind} table t (id int primary key, s text, tags text[], r int4range, big text)"),
            "create index on t (s)",
            "create index on t using hash (s)",
            "create index on t using gin (tags)",
            "create index on t using gist (r)",
            "create statistics pg_temp.joint on id, s from t",
            "insert into t values (0, 'Zq7Kx')",
            "truncate t",
            "insert into t select g, 'Zq7Kx', '{Zq7Kx}', int4range(g, g + 2) from generate_series(1, 300) g",
            "update t set big = (select 'Zq7Kx' || string_agg(md5(g::text), '') from generate_series(1, 999) g) where id = 1",
            "update t set s = 'other' where id > 200",
            "delete from t where id > 250",
            "alter table t alter id type bigint",
            "cluster t using t_pkey",
            "reindex table t",
            "vacuum full t",
            "vacuum analyze t",
            "begin",
            "update t set s = 'third'",
            "analyze t",
            "rollback",
            "alter table t add extra int",
            "set enable_seqscan = off",
        ])
        .await;
        c.check(&[
            ("select count(*), max(length(big)) from t where s = 'Zq7Kx'", "200|31973"),
            ("select count(*) from t where tags @> '{Zq7Kx}'", "250"),
            ("select count(*) from t where r @> 7", "2"),
            (
                "select most_common_vals from pg_stats where tablename = 't' and attname = 's'",
                "{Zq7Kx,other}",
            ),
        ])
        .await;
        let found = store.batches().iter().any(|batch| batch.windows(5).any(|bytes| bytes == b"Zq7Kx"));
        assert_eq!(found, is_logged, "{kind}");
    }
}

#[tokio::test]
async fn a_table_larger_than_the_cache_rolls_back_and_shrinks() {
    let mut c = with_small_cache().await;
    c.run(&[
        "create temp table t (id int primary key, s text)",
        "begin",
        &fill("t", 3000),
        "savepoint s",
        "update t set s = upper(s), id = -id",
        "rollback to s",
        "commit",
    ])
    .await;
    let intact = "select count(*) from t where s = repeat(md5(id::text), 30)";
    assert_eq!(c.sql(intact).await, "3000");
    assert!(c.db.txns.pool().local_bytes() > 2 * CACHE_BYTES as u64);
    c.sql("delete from t where id % 50 <> 0").await;
    let (txns, table) = (c.db.txns.clone(), c.sql("select 't'::regclass::oid").await);
    let tree = c.db.catalog.view(None).table(table.parse().unwrap()).unwrap().store.tree;
    let is_merged = async || (txns.tree_size_bytes(tree).await.unwrap() < 30 * 8192).then_some(());
    eventually("purge merges the leaves", is_merged).await;
    assert_eq!(c.sql(intact).await, "60");
    drop_temporary_tables(&c.db, &c.ctx).await.unwrap();
    until_space_returns(&c).await;
}

#[tokio::test]
async fn space_returns_despite_the_snapshot_of_another_session() {
    let mut c = with_small_cache().await;
    let mut other = Client::new(&c.db);
    other.sql("create table kept (id int)").await;
    let txns = c.db.txns.clone();
    let sessions = [txns.new_session_locks(), txns.new_session_locks()];
    other.txn = Some(txns.begin_in_session(&sessions[0], Isolation::RepeatableRead));
    other.sql("select * from kept").await;
    for (clause, end) in [("", "rollback"), ("on commit drop", "commit"), ("on commit delete rows", "commit")]
    {
        c.txn = Some(txns.begin_in_session(&sessions[1], Isolation::ReadCommitted));
        c.run(&[&format!("create temp table t (id int, s text) {clause}"), &fill("t", 600)]).await;
        c.sql("update t set s = upper(s)").await;
        assert!(c.db.txns.pool().local_bytes() > LEFT_BYTES_MAX);
        if end == "commit" {
            c.commit().await
        } else {
            c.rollback()
        }
        until_space_returns(&c).await;
    }
}

#[tokio::test]
async fn a_full_disk_fails_only_the_statement_that_needs_space() {
    let mut c = with_small_cache().await;
    let mut other = Client::new(&c.db);
    other.run(&["create temp table t (id int, s text)", &fill("t", 100)]).await;
    c.db.spill.room.store(0, Ordering::Relaxed);
    c.run(&["create temp table t (id int, s text)", &fill("t", 10), "begin", "savepoint s"]).await;
    let error = c.err(&fill("t", 6000)).await;
    assert_eq!(error.sqlstate, sqlstate::DISK_FULL, "{error}");
    other.run(&["create table kept (id int, s text)", &fill("kept", 1500)]).await;
    assert_eq!(other.sql("select count(*) from t join kept using (id, s)").await, "100");
    c.sql("rollback").await;
    assert_eq!(c.sql("select count(*) from t").await, "10");
    c.run(&["truncate t", &fill("t", 500)]).await;
}

#[tokio::test]
async fn other_engines_do_not_follow_the_root_of_a_temporary_table() {
    let store = prepared_store();
    let mut c = open(&store).await;
    let create = ["create temp table t (id int primary key, s text)", &fill("t", 100), "analyze t"];
    c.run(&create).await;
    for next in [store.crash(), store.branch()] {
        let mut next = open(&next).await;
        next.run(&create).await;
        next.db.txns.free_dropped_trees().await.unwrap();
        assert_eq!(next.sql("select count(*) from t").await, "100");
        assert_eq!(next.sql("select count(*) from pg_class where relname = 't'").await, "1");
    }
    let past = store.crash();
    let pool = BufferPool::new(past.clone(), 8 << 20).unwrap();
    c.db = Database::open_replica(pool, std::env::temp_dir(), past.vdl()).await.unwrap();
    assert_eq!(c.err("select * from t").await.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
    assert_eq!(c.sql("select pg_total_relation_size(oid) from pg_class where relname = 't'").await, "0");
}

#[tokio::test]
async fn a_truncated_table_keeps_only_the_pages_that_it_used() {
    let mut c = with_small_cache().await;
    c.run(&["create temp table t (id int primary key)", "begin"]).await;
    for _ in 0..50 {
        c.run(&["truncate t", "insert into t values (1)"]).await;
    }
    let bytes = c.db.txns.pool().local_bytes();
    assert!(bytes <= 50 * 2 * 8192 + LEFT_BYTES_MAX, "{bytes}");
    c.sql("commit").await;
    until_space_returns(&c).await;
}
