//! Lock waits as clients see them: in the system views, under timeouts, and in cycles.

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::front::harness::{Front, in_time, until_true};

const TABLES: &str =
    "create table t (id int primary key, n int); insert into t values (1, 0); create table u ()";

async fn until_waiting(watcher: &Client, count: usize) {
    until_true(watcher, &format!("select count(*) = {count} from pg_locks where not granted")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_wait_shows_its_blocker_and_obeys_lock_timeout() {
    let front = Front::start().await;
    let (holder, waiter) = (front.connect().await, front.connect().await);
    holder.batch_execute(TABLES).await.unwrap();
    for (event, held, wanted) in [
        ("relation", "select from t", "alter table t add column note text"),
        ("tuple", "update t set n = 1", "update t set n = 2"),
        ("transactionid", "insert into t values (2)", "insert into t values (2)"),
        ("advisory", "select pg_advisory_xact_lock(1)", "select pg_advisory_xact_lock(1)"),
        ("virtualxid", "update t set n = 1", "create index concurrently on t (n)"),
    ] {
        holder.batch_execute(&format!("begin; {held}")).await.unwrap();
        waiter.batch_execute("set lock_timeout = 1").await.unwrap();
        let error = in_time(waiter.batch_execute(wanted)).await.unwrap_err();
        assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE), "{event}");
        waiter.batch_execute("reset lock_timeout").await.unwrap();
        let shown = format!(
            "select count(*) = 1 from pg_stat_activity join pg_locks using (pid)
             where not granted and locktype = '{event}' and waitstart is not null
               and wait_event_type = 'Lock' and wait_event = locktype and pg_blocking_pids(pid) = array[pg_backend_pid()]
               and pg_isolation_test_session_is_blocked(pid, array[pg_backend_pid()])"
        );
        let (done, ()) = tokio::join!(in_time(waiter.batch_execute(wanted)), async {
            until_true(&holder, &shown).await;
            holder.batch_execute("rollback").await.unwrap();
        });
        done.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lock_timeout_that_a_routine_sets_applies_at_once() {
    let front = Front::start().await;
    let (holder, waiter) = (front.connect().await, front.connect().await);
    holder.batch_execute(TABLES).await.unwrap();
    holder.batch_execute("begin; select from t").await.unwrap();
    for migration in [
        "do $$ begin set local lock_timeout = 1; alter table t add column note text; end $$",
        "create function f() returns void language sql set lock_timeout = 1 as 'truncate t'; select f()",
    ] {
        let error = in_time(waiter.batch_execute(migration)).await.unwrap_err();
        assert_eq!(error.code(), Some(&SqlState::LOCK_NOT_AVAILABLE), "{migration}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_passes_a_waiting_migration_if_that_resolves_a_cycle() {
    let front = Front::start().await;
    let (first, second) = (front.connect().await, front.connect().await);
    let (migration, watcher) = (front.connect().await, front.connect().await);
    watcher.batch_execute(TABLES).await.unwrap();
    first.batch_execute("begin; select from u").await.unwrap();
    second.batch_execute("set deadlock_timeout = 1; begin; update t set n = n + 1").await.unwrap();
    let after = async |waiting: usize, client: &Client, sql: &str| {
        until_waiting(&watcher, waiting).await;
        in_time(client.batch_execute(sql)).await.expect(sql);
    };
    tokio::join!(
        after(0, &migration, "alter table u add column note text"),
        after(1, &first, "update t set n = n + 1; commit"),
        after(2, &second, "select from u; commit"),
    );
    assert_eq!(watcher.query_one("select n from t", &[]).await.unwrap().get::<_, i32>(0), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn upserts_and_updates_of_a_hot_row_all_count() {
    let front = Front::start().await;
    let watcher = front.connect().await;
    watcher.batch_execute(TABLES).await.unwrap();
    let upsert = "insert into t values (1) on conflict (id) do update set n = t.n + 1";
    let mut clients = tokio::task::JoinSet::new();
    for first in [upsert, upsert, "update t set n = n + 1"].repeat(6) {
        let client = front.connect().await;
        clients.spawn(async move {
            for sql in ["begin; set local deadlock_timeout = 1", first, upsert, "commit"].repeat(10) {
                client.batch_execute(sql).await.expect(sql);
            }
        });
    }
    in_time(clients.join_all()).await;
    assert_eq!(watcher.query_one("select n from t", &[]).await.unwrap().get::<_, i32>(0), 360);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deadlock_names_its_processes_and_locks() {
    let front = Front::start().await;
    let (victim, other) = (front.connect().await, front.connect().await);
    victim.batch_execute(TABLES).await.unwrap();
    let pid: i32 = other.query_one("select pg_backend_pid()", &[]).await.unwrap().get(0);
    let expected = format!(
        "select format('Process %1$s waits for ShareLock on advisory lock [%2$s,0,7,1]; blocked by process {pid}.\n\
         Process {pid} waits for AccessShareLock on relation %3$s of database %2$s; blocked by process %1$s.',
         pg_backend_pid(), oid, 't'::regclass::oid) from pg_database where datname = current_database()"
    );
    let expected: String = victim.query_one(&expected, &[]).await.unwrap().get(0);
    victim.batch_execute("set deadlock_timeout = 1; begin; lock t").await.unwrap();
    other.batch_execute("set deadlock_timeout = '1h'; select pg_advisory_lock(7)").await.unwrap();
    let (read, error) = tokio::join!(in_time(other.batch_execute("select from t")), async {
        until_true(&victim, &format!("select pg_blocking_pids({pid}) = array[pg_backend_pid()]")).await;
        in_time(victim.batch_execute("select pg_advisory_lock_shared(7)")).await.unwrap_err()
    });
    read.unwrap();
    assert_eq!(error.as_db_error().unwrap().detail(), Some(&*expected));
}
