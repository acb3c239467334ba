//! Tests the facts from which a router learns what became of an interrupted request.

use std::time::Duration;

use sextant_engine::server::Limits;
use sextant_engine::session::TerminationReason;
use sextant_node::router_protocol::{BLOCK, BlockReport, COMMIT_POSITION_TAG, OUTCOMES, RECEIPT};
use sextant_testkit::eventually;
use sextant_volume::LogStore;
use sextant_volume::memory::MemoryStore;
use tokio_postgres::Client;

use crate::front::harness::Front;
use crate::front::raw::{Message, Raw, bind, execute, message, parse, query, sync};

const ROUTER: [(&str, &str); 2] = [("sextant.router", "on"), (OUTCOMES, "on")];

fn report(message: &Message, name: &str) -> Option<String> {
    let text = message.text();
    let (own, value) = text.split_once('\0').unwrap_or((&text, ""));
    (message.tag == 'S' && own == name).then(|| value.to_owned())
}

fn last_report(messages: &[Message], name: &str) -> Option<String> {
    messages.iter().rev().find_map(|message| report(message, name))
}

/// Shows the types of the replies, and the reports between them without their numbers.
fn shown(messages: &[Message]) -> String {
    let word = |message: &Message| match (report(message, BLOCK), report(message, RECEIPT)) {
        (Some(block), _) => {
            let BlockReport { status, id, changes_session } = block.parse().expect("a report");
            Some(format!(
                "({}{}{})",
                char::from(status),
                id.map_or("", |_| "#"),
                if changes_session { "*" } else { "" }
            ))
        }
        (_, Some(receipt)) => Some(receipt.parse::<u64>().map_or(receipt, |_| "receipt".to_owned())),
        _ => (message.tag != 'S').then(|| message.tag.to_string()),
    };
    messages.iter().filter_map(word).collect::<Vec<_>>().join(" ")
}

async fn value(client: &Client, expression: &str) -> String {
    client.query_one(&format!("select ({expression})::text"), &[]).await.expect(expression).get(0)
}

async fn until(client: &Client, expression: &str, expected: &str) {
    eventually(expression, async || (value(client, expression).await == expected).then_some(())).await;
}

/// Starts a server with a table, on a volume that has its whole log.
async fn with_table() -> Front {
    let front = Front::over(MemoryStore::new(), Limits::default()).await;
    front.connect().await.batch_execute("create table t (a int)").await.expect("a table");
    front
}

#[tokio::test]
async fn reports_precede_the_replies_that_they_belong_to() {
    let front = with_table().await;
    let (mut raw, _) = Raw::session(front.addr, &ROUTER).await;
    for (sql, expected) in [
        ("select 1", "T D C Z"),
        ("insert into t values (1)", "receipt C Z"),
        ("begin; insert into t values (1); savepoint s", "(T) C (T#) C C Z"),
        ("set local work_mem = '1MB'; notify news", "C C Z"),
        ("set work_mem = '1MB'; rollback to s", "(T#*) C (T#) C Z"),
        ("listen news; rollback to s", "(T#*) C (T#) C Z"),
        ("create temp table u (a int); rollback to s", "(T#*) C (T#) C Z"),
        ("table missing", "(E#) E Z"),
        ("rollback to s; commit and chain", "(T#) C (T) receipt C Z"),
        ("prepare transaction 'a'", "(I) receipt C Z"),
        ("rollback prepared 'a'", "receipt C Z"),
        ("create index concurrently on t (a)", "receipt C Z"),
        ("do $$ begin notify news; commit; raise 'no'; end $$", "E receipt Z"),
    ] {
        assert_eq!(shown(&raw.ask(&query(sql)).await.1), expected, "{sql}");
    }
    let insert = [parse("", "insert into t values (1)"), bind("", "", &[]), execute("", 0), sync()];
    assert_eq!(shown(&raw.ask(&insert.concat()).await.1), "1 2 C receipt Z");
    let position = [
        message(char::from(COMMIT_POSITION_TAG), &77u64.to_be_bytes()),
        query("select sextant_commit_lsn()"),
    ];
    assert!(raw.ask(&position.concat()).await.1[1].text().ends_with("\u{2}77"));
}

#[tokio::test]
async fn the_next_writer_finds_the_receipt_as_it_finds_the_data() {
    let front = with_table().await;
    let (mut raw, greeting) = Raw::session(front.addr, &ROUTER).await;
    let receipt = last_report(&greeting, RECEIPT).expect("a receipt");
    let first = front.store.batches().len();
    front.store.hold_vdl(true);
    raw.send(&query("begin; insert into t values (1); commit")).await;
    // The ID and the earlier results arrive although the commit cannot finish.
    let mut early = Vec::new();
    while shown(&early) != "(T) C (T#) C" {
        early.push(raw.next().await.expect("a reply"));
    }
    let block: BlockReport = last_report(&early, BLOCK).expect("a block").parse().expect("a report");
    front.store.hold_vdl(false);
    raw.until_ready().await;
    let id = block.id.expect("an ID");
    let facts = format!(
        "select concat_ws(' ', pg_xact_status('{receipt}'), pg_xact_status('{id}'), count(*)) from t"
    );
    assert_eq!(value(&front.connect().await, &facts).await, "committed committed 1");
    let mut found = Vec::new();
    for durable in first..=front.store.batches().len() {
        let next = Front::over(front.store.crash_after(durable), Limits::default()).await;
        found.push(value(&next.connect().await, &facts).await);
    }
    found.dedup();
    assert_eq!(found, ["aborted aborted 0", "committed committed 1"]);
}

#[tokio::test]
async fn the_reply_to_another_parse_is_sent_before_a_commit() {
    let front = with_table().await;
    let (mut raw, _) = Raw::session(front.addr, &ROUTER).await;
    raw.ask(&query("begin; insert into t values (1)")).await;
    front.store.hold_vdl(true);
    raw.send(
        &[parse("other", "select 1"), parse("", "commit"), bind("", "", &[]), execute("", 0), sync()]
            .concat(),
    )
    .await;
    assert_eq!(raw.next().await.map(|reply| reply.tag), Some('1'));
}

#[tokio::test]
async fn a_receipt_is_undecided_while_its_session_lives_and_delays_no_snapshot() {
    let front = with_table().await;
    let ((raw, greeting), client) = (Raw::session(front.addr, &ROUTER).await, front.connect().await);
    let receipt = last_report(&greeting, RECEIPT).expect("a receipt");
    let status = format!("pg_xact_status('{receipt}')");
    assert_eq!(value(&client, &status).await, "in progress");
    until(&client, &format!("pg_snapshot_xmin(pg_current_snapshot()) > '{receipt}'"), "true").await;
    drop(raw);
    until(&client, &status, "aborted").await;
}

#[tokio::test]
async fn an_id_that_the_next_writer_could_assign_again_is_not_reported() {
    let front = Front::over(with_table().await.store.crash(), Limits::default()).await;
    front.store.hold_vdl(true);
    let (mut raw, greeting) = Raw::session(front.addr, &ROUTER).await;
    assert!(front.store.last() > front.store.vdl(), "the new limit of IDs is not durable");
    assert_eq!(last_report(&greeting, RECEIPT).as_deref(), Some(""));
    assert_eq!(shown(&raw.ask(&query("begin; insert into t values (1)")).await.1), "(T) C C Z");
    front.store.hold_vdl(false);
    assert_eq!(shown(&raw.ask(&query("savepoint s")).await.1), "(T#) C receipt Z");
}

#[tokio::test]
async fn an_engine_that_stops_says_whether_a_request_had_an_effect() {
    let front = with_table().await;
    let mut sessions = Vec::new();
    for (parameters, step, expected) in [
        (&ROUTER[..], "null", "unused E 57P01 EngineEnds"),
        (&ROUTER[..], "commit", "E 57P01 EngineEnds"),
        // A router of release 0.3.0 sends a request again after a FATAL with this routine.
        (&ROUTER[..1], "null", "E E 57P01 EngineEnds"),
        (&ROUTER[..1], "commit", "E E 08007 "),
    ] {
        let (mut raw, _) = Raw::session(front.addr, parameters).await;
        let body = format!("insert into t values (1); {step}; raise notice 'here'; perform pg_sleep(60);");
        raw.send(&query(&format!("do $$ begin {body} end $$"))).await;
        assert_eq!(raw.next().await.map(|notice| notice.tag), Some('N'));
        sessions.push((raw, expected));
    }
    assert!(front.server.end_sessions(TerminationReason::Stop, Duration::from_secs(20)).await);
    for (mut raw, expected) in sessions {
        let replies = raw.until_closed().await;
        let [code, routine] =
            ['C', 'R'].map(|field| replies.last().and_then(|last| last.field(field)).unwrap_or_default());
        assert_eq!(format!("{} {code} {routine}", shown(&replies)), expected);
    }
}
