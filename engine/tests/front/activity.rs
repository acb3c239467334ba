//! The states and times of `pg_stat_activity`.

use crate::front::harness::Front;

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_session_keeps_the_times_of_its_last_statement() {
    let front = Front::start().await;
    let (watcher, other) = (front.connect().await, front.connect().await);
    let others = "from pg_stat_activity where pid <> pg_backend_pid()";
    let shows = async |condition: &str| {
        let query =
            format!("select coalesce({condition}, false), concat(state, query_start, xact_start) {others}");
        let row = watcher.query_one(&query, &[]).await.unwrap();
        assert!(row.get::<_, bool>(0), "{condition}: {}", row.get::<_, &str>(1));
    };
    shows("state = 'idle' and query_start is null").await;
    for (statements, condition) in [
        ("create table t (n int)", "state = 'idle' and xact_start is null and query_start < state_change"),
        ("begin; select pg_sleep(0.02); select", "xact_start = query_start and backend_xid is null"),
        ("insert into t values (1)", "state = 'idle in transaction' and xact_start < query_start"),
        ("savepoint s; insert into t values (2)", "backend_xid in (select transactionid from pg_locks)"),
        ("commit; begin", "xact_start = query_start and backend_xid is null"),
        ("select 1 / 0", "state = 'idle in transaction (aborted)' and xact_start < query_start"),
        (
            "rollback; select pg_sleep(0.02); select",
            "state_change - query_start >= '20 ms' and state = 'idle'",
        ),
    ] {
        assert_eq!(other.batch_execute(statements).await.is_err(), statements == "select 1 / 0");
        shows(condition).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backend_xmin_leads_to_the_session_with_an_old_snapshot() {
    let front = Front::start().await;
    let (watcher, holder) = (front.connect().await, front.connect().await);
    let age = async || {
        let query = "select age(backend_xmin) from pg_stat_activity where pid <> pg_backend_pid()";
        watcher.query_one(query, &[]).await.unwrap().get::<_, Option<i32>>(0)
    };
    watcher.batch_execute("create table t (n int)").await.unwrap();
    assert_eq!(age().await, None);
    holder.batch_execute("begin isolation level repeatable read; select from t").await.unwrap();
    let before = age().await.expect("a snapshot is held");
    for _ in 0..5 {
        watcher.batch_execute("insert into t values (1)").await.unwrap();
    }
    assert!(age().await >= Some(before + 5));
    holder.batch_execute("commit").await.unwrap();
    assert_eq!(age().await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_plans_of_a_prepared_statement_are_not_counted() {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute("prepare p as select 1; execute p").await.unwrap();
    let query = "select num_nulls(generic_plans, custom_plans) from pg_prepared_statements where name = 'p'";
    assert_eq!(client.query_one(query, &[]).await.unwrap().get::<_, i32>(0), 2);
}
