//! Tests the session state reported to routers, and statements that wait for a commit.

use std::time::Duration;

use sextant_engine::session::TerminationReason;

use crate::front::harness::Front;
use crate::front::raw::{Message, Raw, parse, query, sync};

/// Extracts the router-only ParameterStatus messages as `NAME=VALUE`.
fn told(messages: &[Message]) -> Vec<String> {
    let ours = |message: &Message| {
        let body = String::from_utf8_lossy(&message.body).into_owned();
        let (name, value) = body.strip_prefix("sextant.")?.split_once('\0')?;
        Some(format!("{name}={}", value.trim_end_matches('\0')))
    };
    messages.iter().filter(|message| message.tag == 'S').filter_map(ours).collect()
}

#[tokio::test]
async fn a_router_is_told_what_a_session_is_made_of() {
    let front = Front::start().await;
    let (mut plain, greeting) = Raw::session(front.addr, &[]).await;
    assert!(told(&greeting).is_empty());
    assert!(told(&plain.ask(&query("set work_mem = '9MB'")).await.1).is_empty(), "nobody else is");

    let (mut raw, greeting) =
        Raw::session(front.addr, &[("sextant.router", "on"), ("work_mem", "8MB")]).await;
    assert_eq!(told(&greeting), ["set.sextant.router=on", "set.work_mem=8MB", "kept=", "roles=10,10,10"]);
    for (statements, expected) in [
        ("select 1", vec![]),
        ("set app.tenant = '7'; set timezone = 'UTC'", vec!["set.app.tenant=7"]),
        ("begin; set local work_mem = '1MB'", vec![]),
        ("set work_mem = '2MB'; set datestyle = 'German'", vec!["set.DateStyle=ISO, MDY"]),
        ("commit and chain", vec!["set.DateStyle=German, DMY", "set.work_mem=2MB"]),
        ("rollback", vec![]),
        ("prepare one (int) as select $1", vec!["prepared.one=23;select $1", "result.one=23 ?column?"]),
        ("deallocate one", vec!["prepared.one="]),
        ("listen news", vec!["kept=channels that it listens to"]),
        ("unlisten news", vec!["kept="]),
        ("select pg_advisory_lock(1)", vec!["kept=advisory locks"]),
        ("select pg_advisory_unlock(1)", vec!["kept="]),
        ("begin; declare c cursor for select 1", vec![]),
        ("rollback", vec![]),
    ] {
        let (_, said) = raw.ask(&query(statements)).await;
        assert_eq!(told(&said), expected, "{statements}");
    }
    let (_, said) = raw.ask(&[parse("two", "select $1::text"), sync()].concat()).await;
    assert_eq!(told(&said), ["prepared.two=25;select $1::text", "result.two=25 text"]);

    let (_, said) = raw.ask(&query("create temp table t (i int)")).await;
    let commit = |said: &[Message]| {
        let told = told(said);
        told.iter().find_map(|one| one.strip_prefix("commit=")?.parse::<u64>().ok()).expect("a commit")
    };
    assert!(told(&said).contains(&"kept=temporary objects".to_owned()), "{said:?}");
    let first = commit(&said);
    let (_, said) = raw.ask(&query("drop table t")).await;
    assert!(told(&said).contains(&"kept=".to_owned()) && commit(&said) > first, "{said:?}");
}

#[tokio::test]
async fn the_end_of_an_engine_is_told_from_that_of_a_session() {
    let front = Front::start().await;
    let (mut one, _) = Raw::session(front.addr, &[]).await;
    let (mut other, _) = Raw::session(front.addr, &[]).await;
    one.ask(&query("select pg_terminate_backend(2)")).await;
    let ended = other.next().await.expect("a last word");
    assert_eq!((ended.field('C').as_deref(), ended.field('R')), (Some("57P01"), None));
    front.server.end_sessions(TerminationReason::HandOver, Duration::from_secs(5)).await;
    let ended = one.next().await.expect("a last word");
    assert_eq!(ended.field('R').as_deref(), Some("EngineEnds"));
}

#[tokio::test]
async fn a_statement_waits_for_a_commit_and_gives_up_in_time() {
    let front = Front::start().await;
    let client = front.connect().await;
    let lsn = async || -> Option<i64> {
        client.query_one("select sextant_commit_lsn()", &[]).await.expect("an answer").get(0)
    };
    assert_eq!(lsn().await, None);
    client.batch_execute("create table t (id int)").await.expect("made");
    let first = lsn().await.expect("a commit");
    client.batch_execute("insert into t values (1)").await.expect("inserted");
    let second = lsn().await.expect("a commit");
    assert!(second > first);
    client.batch_execute(&format!("set sextant.read_after = {second}")).await.expect("set");
    assert_eq!(client.query("select * from t", &[]).await.expect("it is there").len(), 1);
    client
        .batch_execute("set sextant.read_after = '999999999999'; set statement_timeout = '50ms'")
        .await
        .expect("set");
    let error = client.query("select * from t", &[]).await.expect_err("it never comes");
    let error = error.as_db_error().expect("of the engine");
    assert!(error.code().code() == "57014" && error.message().contains("999999999999"), "{error}");
    client.batch_execute("reset sextant.read_after").await.expect("that waits for nothing");
    assert_eq!(client.query("select * from t", &[]).await.expect("again").len(), 1);
    let wrong = client.batch_execute("set sextant.read_after = 'soon'").await.expect_err("no LSN");
    assert_eq!(wrong.code().map(|code| code.code()), Some("22023"));
}
