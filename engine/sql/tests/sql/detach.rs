//! Tests of DETACH PARTITION CONCURRENTLY beside other sessions, and when it is interrupted.

use super::*;

const DETACH: &str = "alter table t detach partition t1 concurrently";
const FINALIZE: &str = "alter table t detach partition t1 finalize";
const PENDING: &str = "select inhdetachpending from pg_inherits where inhrelid = 't1'::regclass";
const ROWS: &str = "select string_agg(a::text, ',' order by a) from t";

async fn partitioned(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table t (a int primary key) partition by range (a)",
        "create table t1 partition of t for values from (0) to (10)",
        "create table t2 partition of t for values from (10) to (20)",
        "create table child (a int references t)",
        "insert into t values (1), (11)",
    ])
    .await;
    c
}

async fn reader(c: &Client, isolation: Isolation) -> Client {
    let mut reader = Client::new(&c.db);
    reader.begin(isolation);
    assert_eq!(reader.sql(ROWS).await, "1,11");
    reader
}

/// Starts a statement in another session, and returns when it waits.
async fn blocked(c: &Client, sql: &'static str) -> tokio::task::JoinHandle<SqlResult<String>> {
    let mut other = Client::new(&c.db);
    let running = tokio::spawn(async move { other.try_sql(sql).await });
    until_blocked(&c.db).await;
    running
}

#[tokio::test]
async fn only_older_snapshots_see_a_partition_whose_detach_is_pending() {
    let mut c = partitioned(&prepared_store()).await;
    let (mut old, mut fresh) =
        (reader(&c, Isolation::RepeatableRead).await, reader(&c, Isolation::ReadCommitted).await);
    let detach = blocked(&c, DETACH).await;
    c.check(&[
        (PENDING, "t"),
        ("insert into t values (12)", "INSERT 0 1"),
        ("insert into t1 values (3)", "INSERT 0 1"),
    ])
    .await;
    assert_eq!(c.err("insert into t values (2)").await.sqlstate, "23514");
    assert_eq!(c.err("insert into child values (1)").await.sqlstate, "23503");
    assert_eq!(fresh.sql(ROWS).await, "11,12");
    old.check(&[("insert into t values (2)", "INSERT 0 1"), (ROWS, "1,2,11")]).await;
    assert_eq!(old.err("insert into child values (1)").await.sqlstate, "23503");
    old.rollback();
    fresh.commit().await;
    detach.await.unwrap().unwrap();
    c.check(&[(PENDING, ""), ("select count(*) from t1", "2")]).await;
}

#[tokio::test]
async fn a_cancelled_detach_stays_pending_until_finalize() {
    let mut c = partitioned(&prepared_store()).await;
    let mut old = reader(&c, Isolation::RepeatableRead).await;
    let detach = blocked(&c, DETACH).await;
    detach.abort();
    assert!(detach.await.unwrap_err().is_cancelled());
    old.commit().await;
    for refused in [
        DETACH,
        "alter table t detach partition t2 concurrently",
        "alter table t detach partition t1",
        "alter table t1 alter a set default 1",
    ] {
        assert_eq!(c.err(refused).await.sqlstate, "55000", "{refused}");
    }
    assert_eq!(c.err("create table t3 partition of t for values from (5) to (6)").await.sqlstate, "42P17");
    c.run(&["truncate t, child", FINALIZE, "alter table t attach partition t1 for values from (0) to (10)"])
        .await;
    c.check(&[(PENDING, "f"), (ROWS, "1")]).await;
}

#[tokio::test]
async fn a_detach_can_be_completed_after_a_crash_at_any_point() {
    let store = MemoryStore::new();
    let mut c = partitioned(&store).await;
    let from = store.batches().len();
    c.sql(DETACH).await;
    let mut states = Vec::new();
    for count in from..=store.batches().len() {
        let mut after = open(&store.crash_after(count)).await;
        let state = after.sql(PENDING).await;
        match state.as_str() {
            "f" => after.check(&[(ROWS, "1,11"), (DETACH, "ALTER TABLE")]).await,
            "t" => after.check(&[(ROWS, "11"), (FINALIZE, "ALTER TABLE")]).await,
            _ => {}
        }
        after.check(&[(PENDING, ""), (ROWS, "11"), ("select a from t1", "1")]).await;
        assert_eq!(after.err("insert into t1 values (10)").await.constraint.as_deref(), Some("t1_a_check"));
        states.push(state);
    }
    states.dedup();
    assert_eq!(states, ["f", "t", ""]);
}
