//! Tests the protections of PostgreSQL's security fixes that need the protocol or several sessions.
//! `docs/internals/postgres-security-fixes.md` lists the fixes.

use sextant_client::{Connection, ConnectionMode, ConnectionOptions};
use sextant_sql::{Database, subscription_target};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::front::harness::{Front, ONE_IS_BLOCKED, in_time, until_true};
use crate::front::raw::{Message, Raw, describe, message, parse, query, sync};
use crate::prepared::prepared_store;

const SSL_REQUEST: u32 = 80_877_103;
const GSS_REQUEST: u32 = 80_877_104;

async fn session(front: &Front, settings: &[(&str, &str)]) -> Raw {
    Raw::session(front.addr, settings).await.0
}

/// Formats the first column of each row, each row of COPY, and the SQLSTATE of an error.
fn shown(messages: &[Message]) -> String {
    let one = |message: &Message| match message.tag {
        'D' => Some(String::from_utf8_lossy(&message.body[6..]).into_owned()),
        'd' => Some(message.text().trim_end().to_owned()),
        'E' => message.field('C'),
        _ => None,
    };
    messages.iter().filter_map(one).collect::<Vec<_>>().join(" ")
}

async fn ask(raw: &mut Raw, sql: &str) -> String {
    shown(&raw.ask(&query(sql)).await.1)
}

async fn run(raw: &mut Raw, sql: &str) {
    assert_eq!(ask(raw, sql).await, "", "{sql}");
}

#[tokio::test(flavor = "multi_thread")]
async fn endless_requests_for_encryption_end_the_connection() {
    let front = Front::start().await;
    let mut raw = Raw::connect(front.addr).await;
    for request in [SSL_REQUEST, GSS_REQUEST, SSL_REQUEST] {
        raw.packet(&[request]).await;
        assert_eq!(raw.byte().await, b'N');
    }
    assert_eq!(shown(&raw.until_closed().await), "08P01");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_in_answer_to_a_request_for_tls_is_not_shown() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let port = listener.local_addr().expect("an address").port();
    let server = async {
        let (mut stream, _) = listener.accept().await.expect("a client");
        stream.read_exact(&mut [0; 8]).await.expect("the request");
        stream.write_all(&message('E', b"SFATAL\0C28000\0Mforged text\0\0")).await.expect("sent");
        stream
    };
    let options = format!("host=127.0.0.1 port={port} user=copier sslmode=require");
    let options = ConnectionOptions::parse(&options).expect("options");
    let (_stream, opened) =
        in_time(async { tokio::join!(server, Connection::open(&options, ConnectionMode::Sql)) }).await;
    let error = opened.map(drop).expect_err("no connection").to_string();
    assert!(
        error.contains("does not answer like a PostgreSQL server") && !error.contains("forged"),
        "{error}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_character_cannot_swallow_a_quote_or_end_a_message() {
    let front = Front::start().await;
    let broken: [(&str, &[u8]); 5] = [
        ("UTF8", b"select '\xc0'"),
        ("UTF8", b"select 1 -- \xf0\x9f"),
        ("GB18030", b"select '\x81'"),
        ("GB18030", b"select 1 -- \x81\x30"),
        ("SJIS", b"select '\x81'"),
    ];
    for (encoding, sql) in broken {
        let mut raw = session(&front, &[("client_encoding", encoding)]).await;
        let (_, answer) = raw.ask(&message('Q', &[sql, &[0]].concat())).await;
        assert!(matches!(&*shown(&answer), "22021" | "22P05"), "{encoding} {sql:?}: {answer:?}");
        assert_eq!(ask(&mut raw, "select 1").await, "1");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_superuser_signals_the_session_of_a_superuser() {
    let front = Front::start().await;
    let mut admin = session(&front, &[("user", "postgres")]).await;
    run(&mut admin, "create role warden login in role pg_signal_backend; create role guest login").await;
    let mut warden = session(&front, &[("user", "warden")]).await;
    let mut guest = session(&front, &[("user", "guest")]).await;
    // The role with which a session logged in decides, whatever role it has assumed since.
    let of_admin = ask(&mut admin, "set role guest; select pg_backend_pid()").await;
    let of_warden = ask(&mut warden, "select pg_backend_pid()").await;
    let of_guest = ask(&mut guest, "select pg_backend_pid()").await;
    for function in ["pg_cancel_backend", "pg_terminate_backend"] {
        assert_eq!(ask(&mut warden, &format!("select {function}({of_admin})")).await, "42501");
        assert_eq!(ask(&mut guest, &format!("select {function}({of_admin})")).await, "42501");
        assert_eq!(ask(&mut guest, &format!("select {function}({of_warden})")).await, "42501");
    }
    assert_eq!(ask(&mut warden, &format!("select pg_terminate_backend({of_guest})")).await, "t");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_or_requested_role_applies_from_the_start_of_a_session() {
    let front = Front::start().await;
    let mut admin = session(&front, &[("user", "postgres")]).await;
    run(
        &mut admin,
        "create role reader; create role app login in role reader; create role other login in role reader",
    )
    .await;
    run(&mut admin, "alter role app set role = reader").await;
    let who = "select session_user || ' ' || current_user";
    assert_eq!(ask(&mut session(&front, &[("user", "app")]).await, who).await, "app reader");
    let mut requested = session(&front, &[("user", "other"), ("options", "-c role=reader")]).await;
    assert_eq!(ask(&mut requested, who).await, "other reader");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cached_plan_follows_the_role_changes_of_another_session() {
    let front = Front::start().await;
    let mut admin = session(&front, &[("user", "postgres")]).await;
    let schema = "create role clerk login; create role auditors; create table files (id int);
        insert into files values (1), (2), (4); alter table files enable row level security; grant select on files to clerk;
        create policy first on files using (id = 1); create policy audited on files to auditors using (id = 2);
        create database elsewhere";
    for statement in schema.split(';') {
        run(&mut admin, statement).await;
    }
    // Roles are shared, so the changes come from another database.
    let mut elsewhere = session(&front, &[("user", "postgres"), ("database", "elsewhere")]).await;
    let mut clerk = session(&front, &[("user", "clerk")]).await;
    run(&mut clerk, "prepare seen as select sum(id) from files").await;
    for (change, sum) in [
        ("grant auditors to clerk", "3"),
        ("revoke auditors from clerk", "1"),
        ("alter role clerk bypassrls", "7"),
        ("alter role clerk nobypassrls", "1"),
    ] {
        run(&mut elsewhere, change).await;
        for sql in ["execute seen", "select sum(id) from files"] {
            assert_eq!(ask(&mut clerk, sql).await, sum, "{sql} after {change}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_from_a_parent_with_policies_leaves_out_its_children() {
    let front = Front::start().await;
    let mut raw = session(&front, &[("user", "postgres")]).await;
    let schema = "create role clerk; create table memos (id int); create table old_memos () inherits (memos);
        insert into memos values (1), (2); insert into old_memos values (3); grant select on memos to clerk;
        alter table memos enable row level security; create policy odd on memos using (id % 2 = 1)";
    run(&mut raw, schema).await;
    assert_eq!(ask(&mut raw, "set role clerk; copy memos to stdout").await, "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parent_is_not_altered_under_the_temporary_child_of_another_session() {
    let front = Front::start().await;
    let (mut first, mut second) = (session(&front, &[]).await, session(&front, &[]).await);
    run(&mut first, "create table parent (n int); create temp table child () inherits (parent); insert into child values (1)").await;
    for action in ["alter n type text", "add other float8 default random()", "add check (n > 1)"] {
        assert_eq!(ask(&mut second, &format!("alter table parent {action}")).await, "0A000", "{action}");
    }
    assert_eq!(ask(&mut first, "select c from child c").await, "(1)");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_type_waits_for_an_uncommitted_table_that_stores_it() {
    let front = Front::start().await;
    let (mut creator, mut changer) = (session(&front, &[]).await, session(&front, &[]).await);
    run(&mut creator, "create type reading as (amount int)").await;
    run(&mut creator, "begin; create table meters (last reading); insert into meters values (row(7))").await;
    changer.send(&query("alter type reading alter attribute amount type text")).await;
    until_true(&front.connect().await, ONE_IS_BLOCKED).await;
    run(&mut creator, "commit").await;
    assert_eq!(shown(&changer.until_ready().await), "0A000");
    assert_eq!(ask(&mut changer, "select (last).amount + 1 from meters").await, "8");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fetch_is_described_by_the_cursor_that_it_will_read() {
    let front = Front::start().await;
    let mut raw = session(&front, &[]).await;
    run(&mut raw, "begin; declare shelf cursor for select 1 as number").await;
    assert_eq!(raw.ask(&[parse("next", "fetch shelf"), sync()].concat()).await.0, "1Z");
    let described = [describe('S', "next"), sync()].concat();
    run(&mut raw, "close shelf; declare shelf cursor for select 'a text' as words").await;
    let (tags, answer) = raw.ask(&described).await;
    assert!(tags == "tTZ" && answer[1].body[2..].starts_with(b"words\0"), "{answer:?}");
    run(&mut raw, "close shelf").await;
    assert!(!raw.ask(&described).await.0.contains('T'));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_function_in_an_index_cannot_change_that_index() {
    let front = Front::start().await;
    let mut raw = session(&front, &[]).await;
    let schema = "create table books (id int); insert into books values (1);
        create function shelf(n int) returns int language plpgsql immutable as 'begin return n; end';
        create index by_shelf on books (shelf(id));
        create function meddle() returns void language plpgsql as 'begin drop index public.by_shelf; end'";
    run(&mut raw, schema).await;
    let replace = "create or replace function shelf(n int) returns int language plpgsql immutable
        as 'begin perform public.meddle(); return n; end'";
    // Either statement may be the one that refuses.
    let refusal = ask(&mut raw, replace).await + &ask(&mut raw, "reindex index concurrently by_shelf").await;
    assert_eq!(refusal, "0A000");
    assert_eq!(
        ask(&mut raw, "select indisvalid from pg_index where indexrelid = 'by_shelf'::regclass").await,
        "t"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn statement_statistics_replace_constants_by_longer_parameters() {
    let front = Front::start().await;
    let mut raw = session(&front, &[]).await;
    let sql = format!("select cardinality(array[{}]) as sized", ["1,-1"; 600].join(","));
    assert_eq!(ask(&mut raw, &sql).await, "1200");
    assert_eq!(
        ask(
            &mut raw,
            "select calls from pg_stat_statements where query like 'select cardinality(array[$1,%'"
        )
        .await,
        "1"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_system_catalog_is_no_target_of_a_subscription() {
    let database = Database::open(prepared_store(), 32 << 20).await.expect("the volume opens");
    let catalog = database.catalog.view(None);
    for name in ["pg_authid", "pg_class", "pg_proc"] {
        let refusal = subscription_target(&catalog, "pg_catalog", name).map(drop).expect_err(name);
        assert_eq!(refusal.sqlstate, "42809", "{name}");
    }
}
