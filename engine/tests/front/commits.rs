//! Tests that a commit is truthfully reported as committed, failed or unknown (08007), however the session is interrupted.

use std::time::Duration;

use sextant_volume::LogStore;
use tokio_postgres::Client;

use crate::front::harness::{Front, in_time};
use crate::front::raw::{Message, Raw, bind, execute, parse, query, sync};

/// A delay that is long enough for a session to process the messages sent to it.
const MOMENT: Duration = Duration::from_millis(100);

/// Starts a server with an empty table. Returns it with an observer session, and the session to interrupt with its process ID.
async fn stage() -> (Front, Client, Raw, i32) {
    let front = Front::start().await;
    let boss = front.connect().await;
    boss.batch_execute("create table t (n int)").await.unwrap();
    let (victim, pid) = session(&front).await;
    (front, boss, victim, pid)
}

async fn session(front: &Front) -> (Raw, i32) {
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let (_, said) = raw.ask(&query("select pg_backend_pid()")).await;
    let pid = String::from_utf8_lossy(&said[1].body[6..]).parse().unwrap();
    (raw, pid)
}

async fn signal(boss: &Client, how: &str, pid: i32) {
    in_time(boss.batch_execute(&format!("select pg_{how}_backend({pid})"))).await.unwrap();
}

async fn rows(boss: &Client) -> i64 {
    boss.query_one("select count(*) from t", &[]).await.unwrap().get(0)
}

/// Formats the messages' tags, with the SQLSTATE in place of an error's tag.
fn told(said: &[Message]) -> String {
    let one = |message: &Message| match message.tag {
        'E' => message.field('C').unwrap_or_default(),
        tag => tag.to_string(),
    };
    said.iter().map(one).collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_that_signals_its_own_session_returns_no_row() {
    let (_front, _, mut victim, _) = stage().await;
    let (_, said) = victim.ask(&query("select pg_cancel_backend(pg_backend_pid())")).await;
    assert_eq!(told(&said).trim_start_matches("T "), "57014 Z");
    victim.send(&query("select pg_terminate_backend(pg_backend_pid())")).await;
    assert_eq!(told(&victim.until_closed().await).trim_start_matches("T "), "57P01");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_terminated_session_commits_nothing_more() {
    let (front, boss, mut victim, _) = stage().await;
    victim.send(&query("insert into t select 1 where pg_terminate_backend(pg_backend_pid())")).await;
    assert_eq!(told(&victim.until_closed().await), "57P01");
    for _ in 0..20 {
        let (mut victim, pid) = session(&front).await;
        victim.ask(&query("begin; insert into t values (1)")).await;
        signal(&boss, "terminate", pid).await;
        victim.send(&query("commit")).await;
        assert!(!told(&victim.until_closed().await).contains('C'));
    }
    assert_eq!(rows(&boss).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_logged_commit_that_becomes_durable_is_reported_as_done() {
    let extended = [parse("", "commit"), bind("", "", &[]), execute("", 0), sync()].concat();
    for how in ["terminate", "cancel"] {
        for (commit, answer) in [(query("commit"), "C Z"), (extended.clone(), "1 2 C Z")] {
            let (front, boss, mut victim, pid) = stage().await;
            victim.ask(&query("begin; insert into t values (1)")).await;
            front.store.hold_vdl(true);
            victim.send(&commit).await;
            front.until_logged(front.store.vdl()).await;
            signal(&boss, how, pid).await;
            tokio::time::sleep(MOMENT).await;
            front.store.hold_vdl(false);
            assert_eq!(told(&victim.until_ready().await), answer, "{how}");
            assert_eq!(rows(&boss).await, 1);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_stays_in_flight_is_answered_as_unknown_before_the_session_ends() {
    let in_procedure = "do $$ begin insert into t values (1); commit; end $$";
    for sql in ["insert into t values (1)", in_procedure] {
        let (front, boss, mut victim, pid) = stage().await;
        // Commit once beforehand, so that the commit under test does not wait for one-time setup before it is logged.
        boss.batch_execute("insert into t values (0)").await.unwrap();
        front.store.hold_vdl(true);
        victim.send(&query(sql)).await;
        front.until_logged(front.store.vdl()).await;
        signal(&boss, "terminate", pid).await;
        assert_eq!(told(&victim.until_closed().await), "08007 Z 57P01", "{sql}");
        front.store.hold_vdl(false);
        assert_eq!(rows(&boss).await, 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn after_an_unknown_outcome_the_session_sees_the_commit_and_listeners_hear_of_it() {
    let (front, boss, mut victim, pid) = stage().await;
    boss.batch_execute("insert into t values (0)").await.unwrap();
    let (mut listener, _) = session(&front).await;
    listener.ask(&query("listen changes")).await;
    front.store.hold_vdl(true);
    victim.send(&query("insert into t values (1); notify changes")).await;
    front.until_logged(front.store.vdl()).await;
    signal(&boss, "cancel", pid).await;
    assert!(told(&victim.until_ready().await).ends_with("08007 Z"));
    victim.send(&query("select from t")).await;
    tokio::time::sleep(MOMENT).await;
    front.store.hold_vdl(false);
    assert_eq!(told(&victim.until_ready().await), "T D D C Z");
    assert_eq!(in_time(listener.next()).await.map(|message| message.tag), Some('A'));
}

#[tokio::test(flavor = "multi_thread")]
async fn deferred_checks_wait_no_longer_than_the_latest_lock_timeout() {
    let (_front, boss, mut victim, _) = stage().await;
    let tables = "create table p (id int primary key); insert into p values (1); create table f (id int references p initially deferred)";
    boss.batch_execute(tables).await.unwrap();
    boss.batch_execute("begin; delete from p").await.unwrap();
    for last in ["commit", "set constraints all immediate"] {
        victim.ask(&query("begin; insert into f values (1); set lock_timeout = 50")).await;
        assert_eq!(told(&in_time(victim.ask(&query(last))).await.1), "55P03 Z", "{last}");
        victim.ask(&query("rollback")).await;
    }
}
