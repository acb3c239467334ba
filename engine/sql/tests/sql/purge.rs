//! Tests that background purge leaves nothing for VACUUM.

use super::*;

const DEAD_ROWS: &str = "select sum(n_dead_tup) from pg_stat_all_tables";

/// Waits until purge has caught up, and checks that a vacuum of all tables, including the catalogs, removes nothing.
async fn expect_no_garbage(c: &mut Client) {
    let ended = c.db.txns.next_id();
    eventually("the undo log is read", async || (c.db.txns.purged_below().0 >= ended).then_some(())).await;
    eventually("purge catches up", async || (c.sql(DEAD_ROWS).await == "0").then_some(())).await;
    let view = c.db.catalog.view(None);
    for table in view.tables_for_maintenance() {
        let left = table.store.vacuum(&table.indexes_to_vacuum()).await.unwrap();
        assert_eq!(
            (left.rows_removed, left.entries_removed, left.values_removed),
            (0, 0, 0),
            "{}",
            table.name
        );
    }
}

const CHANGES: [&str; 4] = [
    "insert into t select g, g, array[g, -g], int4range(g, g + 2), array[g, 1]::vector,
         case when g % 10 = 0 then (select string_agg(md5(g || '.' || n), '') from generate_series(1, 400) n) end
     from (select nextval('ids')::int from generate_series(1, 60)) s (g)",
    "update t set n = n + 1, tags = array[id, n + 1000], r = int4range(n, n + 9), v = array[n, 2]::vector, big = big || 'x'",
    "delete from t where id % 3 = 0",
    "alter table t add check (n > 0)",
];

#[tokio::test]
async fn every_kind_of_garbage_is_purged_after_a_failover() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create extension vector",
        "create sequence ids",
        "create table t (id int primary key, n int, tags int[], r int4range, v vector(2), big text)",
        "create index on t (n) where n % 2 = 0",
        "create index on t using hash (n)",
        "create index on t (md5(big))",
        "create index on t using gin (tags)",
        "create index on t using gist (r)",
        "create index on t using hnsw (v vector_l2_ops)",
        "create index on t using ivfflat (v vector_l2_ops) with (lists = 2)",
    ])
    .await;
    let _report = c.db.txns.begin(Isolation::RepeatableRead).snapshot();
    for steps in
        [&[][..], &["begin"], &["rollback", "begin", "savepoint s"], &["rollback to s"], &["commit", "begin"]]
    {
        c.run(steps).await;
        c.run(&CHANGES).await;
    }
    let mut c = open(&store.crash()).await;
    expect_no_garbage(&mut c).await;
    c.check(&[
        ("select count(*) from t where tags @> array[id]", "80"),
        ("select autovacuum_count > 0 from pg_stat_user_tables", "t"),
    ])
    .await;
}

#[tokio::test]
async fn a_database_without_sessions_is_purged() {
    let store = prepared_store();
    let mut first = open(&store).await;
    first.run(&["create database other"]).await;
    let connection = first.db.connect("other", true).await.unwrap();
    let mut c = Client::new(&connection);
    c.run(&["create table t (s text)"]).await;
    let empty = first.db.txns.bytes_in_use().await.unwrap();
    c.run(&["begin", "insert into t select repeat('x', 500) from generate_series(1, 4000)"]).await;
    let first = open(&store.crash()).await;
    let has_shrunk =
        async || (first.db.txns.bytes_in_use().await.unwrap() < empty + (256 << 10)).then_some(());
    eventually("the interrupted load is purged", has_shrunk).await;
}

#[tokio::test]
async fn the_records_of_dropped_tables_harm_no_later_table() {
    let store = prepared_store();
    let mut c = open(&store).await;
    let fill = "insert into t select generate_series(1, 50)";
    for _ in 0..3 {
        c.run(&["create table t (id int primary key)", fill, "update t set id = -id", "delete from t"]).await;
        c.run(&["truncate t", "begin", fill, "rollback", "drop table t"]).await;
        c.db.txns.free_dropped_trees().await.unwrap();
    }
    c.run(&["create table t (id int primary key)", fill]).await;
    let mut c = open(&store.crash()).await;
    expect_no_garbage(&mut c).await;
    c.run(&["set enable_seqscan = off"]).await;
    assert_eq!(c.sql("select count(*) from t where id > 0").await, "50");
}

#[tokio::test]
async fn a_rolled_back_migration_leaves_no_index_entries() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, s text, tags int[])",
        "create index on t (s)",
        "create index on t using gin (tags)",
        "begin",
        "alter table t add extra bigint",
        "insert into t select g, g::text, array[g], g from generate_series(1, 500) g",
        "insert into t values (0, '', '{0}', 0) on conflict (id) do nothing",
        "update t set s = s || 'x' where id < 100",
        "rollback",
    ])
    .await;
    expect_no_garbage(&mut c).await;
}
