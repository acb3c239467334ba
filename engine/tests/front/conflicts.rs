//! Sessions that race for the same rows under exclusion constraints and SERIALIZABLE.

use sextant_testkit::by_tier;
use tokio::task::JoinSet;

use crate::front::harness::{Front, in_time, until_true};

/// Runs the statement that each of four sessions has for each round, and checks that each round leaves `rows` rows in the table `s`.
async fn race(setup: &str, rows: i64, statement: fn(usize, i64) -> (String, &'static str)) {
    let (front, rounds) = (Front::start().await, by_tier(30, 200, 3000));
    let owner = front.connect().await;
    owner.batch_execute(setup).await.expect("the setup");
    let (start, mut sessions) = (std::sync::Arc::new(tokio::sync::Barrier::new(4)), JoinSet::new());
    for session in 0..4 {
        let (client, start) = (front.connect().await, start.clone());
        sessions.spawn(async move {
            for round in 0..rounds {
                let (sql, allowed) = statement(session, round * 100);
                start.wait().await;
                if let Err(error) = in_time(client.batch_execute(&sql)).await {
                    assert_eq!(error.code().map(|code| code.code()), Some(allowed), "{sql}: {error:?}");
                }
            }
        });
    }
    sessions.join_all().await;
    let count: i64 = owner.query_one("select count(*) from s", &[]).await.expect("counted").get(0);
    assert_eq!(count, rounds * rows);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_several_conflicting_statements_succeeds_without_a_deadlock() {
    for timing in ["", "deferrable initially deferred"] {
        let setup = format!("create table s (r int4range, exclude using gist (r with &&) {timing})");
        race(&setup, 3, |session, at| {
            let rows =
                format!("select int4range(g + {session}, g + 9) from generate_series({at}, {at} + 20, 10) g");
            (format!("insert into s {rows}"), "23P01")
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn do_nothing_never_fails_on_an_exclusion_constraint() {
    race("create table s (r int4range, exclude using gist (r with &&))", 1, |session, at| {
        let insert = format!("insert into s values (int4range({at} + {session}, {at} + 9))");
        if session == 0 { (insert, "23P01") } else { (format!("{insert} on conflict do nothing"), "") }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn serializable_searches_admit_each_booking_once_and_fail_no_other() {
    const SETUP: &str = "create table s (r int4range, tags int[]); create index on s using gist (r); create index on s using gin (tags)";
    fn book(at: i64, is_by_tags: bool) -> String {
        let (range, tags) = (format!("int4range({at}, {at} + 5)"), format!("array[-1, {at}]"));
        let taken = if is_by_tags { format!("tags @> {tags}") } else { format!("r && {range}") };
        format!(
            "set transaction isolation level serializable; set local enable_seqscan = off; \
             insert into s select {range}, {tags} where not exists (select from s where {taken})"
        )
    }
    race(SETUP, 1, |session, at| (book(at, session < 2), "40001")).await;
    race(SETUP, 4, |session, at| (book(at + 10 * session as i64, session < 2), "")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wait_for_a_safe_snapshot_names_its_blocker() {
    let front = Front::start().await;
    let (writer, report) = (front.connect().await, front.connect().await);
    let pid: i32 = report.query_one("select pg_backend_pid()", &[]).await.expect("a process ID").get(0);
    writer.batch_execute("begin isolation level serializable; select 1").await.expect("begun");
    let waits = report.batch_execute("begin isolation level serializable read only deferrable; select 1");
    let ends = async {
        until_true(
            &writer,
            &format!("select pg_safe_snapshot_blocking_pids({pid}) = array[pg_backend_pid()]"),
        )
        .await;
        writer.batch_execute("commit").await
    };
    tokio::try_join!(waits, ends).expect("both end");
}
