//! Tests the cumulative statistics and the progress views.

use crate::front::copy::{rows, session};
use crate::front::harness::in_time;
use crate::front::raw::{Raw, message, query};

#[tokio::test(flavor = "multi_thread")]
async fn tables_and_indexes_count_their_scans_and_changes() {
    let (_front, mut raw) = session("create table t (id int primary key, n int)").await;
    let database =
        "select xact_commit, xact_rollback from pg_stat_database where datname = current_database()";
    let before = rows(&mut raw, database).await;
    for statement in [
        "insert into t select g, 0 from generate_series(1, 1000) g",
        "update t set n = 1 where id = 5",
        "delete from t where id = 6",
        "select count(*) from t where n = 1",
        "select 1 / 0",
    ] {
        raw.ask(&query(statement)).await;
    }
    let table = "select seq_scan, seq_tup_read, idx_scan, idx_tup_fetch, n_tup_ins, n_tup_upd, n_tup_del, n_live_tup from pg_stat_user_tables";
    assert_eq!(rows(&mut raw, table).await, "1\t999\t2\t2\t1000\t1\t1\t999\n");
    assert_eq!(
        rows(&mut raw, "select indexrelname, idx_scan from pg_stat_user_indexes").await,
        "t_pkey\t2\n"
    );
    assert_eq!(
        rows(&mut raw, "select heap_blks_hit > 0, idx_blks_hit > 0 from pg_statio_user_tables").await,
        "t\tt\n"
    );
    let numbers =
        |text: &str| text.split_whitespace().map(|n| n.parse().expect("a number")).collect::<Vec<u64>>();
    let (before, after) = (numbers(&before), numbers(&rows(&mut raw, database).await));
    assert!(after[0] >= before[0] + 4 && after[1] == before[1] + 1, "{before:?} {after:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn another_session_sees_the_progress_of_copy() {
    let (front, mut loader) = session("create table t (id int)").await;
    let (mut watcher, _) = Raw::session(front.addr, &[]).await;
    loader.send(&[query("copy t from stdin"), message('d', &b"1\n".repeat(200_000))].concat()).await;
    let progress = "select relid::regclass, command, bytes_processed > 0, tuples_processed > 0 from pg_stat_progress_copy where pid <> pg_backend_pid()";
    in_time(async { while rows(&mut watcher, progress).await != "t\tCOPY FROM\tt\tt\n" {} }).await;
    loader.ask(&message('c', b"")).await;
    assert_eq!(rows(&mut watcher, progress).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn maintenance_is_counted_as_in_postgresql() {
    let (_front, mut raw) = session("create table p (id int) partition by range (id)").await;
    for statement in [
        "create table p1 partition of p default",
        "insert into p values (1), (2)",
        "alter table p alter id set not null, add r float8 default random()",
        "vacuum analyze p",
    ] {
        raw.ask(&query(statement)).await;
    }
    let counters = "select relname, n_tup_ins, vacuum_count, analyze_count, last_analyze is not null from pg_stat_user_tables order by 1";
    assert_eq!(rows(&mut raw, counters).await, "p\t0\t0\t1\tt\np1\t2\t1\t1\tt\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_is_blocked_only_by_the_holder_of_its_lock() {
    let (front, mut holder) = session("create table t as select 1 as n").await;
    let (mut waiter, _) = Raw::session(front.addr, &[]).await;
    let holder_pid = rows(&mut holder, "select pg_backend_pid()").await;
    let waiter_pid = rows(&mut waiter, "select pg_backend_pid()").await;
    let is_blocked = |pid: &str, others: &str| {
        format!("select pg_isolation_test_session_is_blocked({pid}, array[{others}]::int[])")
    };
    let both = format!("{waiter_pid}, {holder_pid}");
    for lock in ["begin; lock table t", "begin; update t set n = 2"] {
        holder.ask(&query(lock)).await;
        waiter.send(&query("update t set n = 3")).await;
        in_time(async { while rows(&mut holder, &is_blocked(&waiter_pid, &both)).await != "t\n" {} }).await;
        assert_eq!(rows(&mut holder, &is_blocked(&waiter_pid, &waiter_pid)).await, "f\n");
        assert_eq!(rows(&mut holder, &is_blocked(&waiter_pid, "")).await, "f\n");
        assert_eq!(rows(&mut holder, &is_blocked(&holder_pid, &both)).await, "f\n");
        assert_eq!(rows(&mut holder, &is_blocked("-1", &both)).await, "f\n");
        holder.ask(&query("commit")).await;
        // The empty request reads the answer to the UPDATE.
        waiter.ask(&[]).await;
        assert_eq!(rows(&mut holder, &is_blocked(&waiter_pid, &both)).await, "f\n");
    }
    let error = front.connect().await.batch_execute(&is_blocked("1", "null")).await.expect_err("a NULL");
    assert_eq!(error.as_db_error().expect("an SQL error").message(), "array must not contain nulls");
}
