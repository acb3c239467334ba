//! Tests that statements can be interrupted at any point, and that long statements do not starve other sessions.
//!
//! The statements would outlast the deadline of [`in_time`] or end without an error if they ignored an
//! interrupt. Latencies depend on the machine's load, so only the long tier also checks those.

use std::time::{Duration, Instant};

use sextant_testkit::{Tier, assert_within, by_tier};
use sextant_volume::LogStore;
use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::front::harness::{Front, in_time};
use crate::front::raw::{Raw, query};

/// The time within which an interrupted statement must end. It takes 100 ms on an otherwise idle machine.
const SOON: Duration = Duration::from_secs(1);

/// The number of attempts. A busy machine is slow occasionally, but a statement that ignores interrupts is always slow.
const TRIES: usize = 4;

/// Statements that run for minutes, each in a different executor loop.
const LONG: [&str; 16] = [
    "select count(*) from generate_series(1, 100000) a, generate_series(1, 100000) b where a + b = 7",
    "select count(*) from generate_series(1, 100000) a join generate_series(1, 100000) b on a % 2 = b % 2",
    "select count(*) from generate_series(1, 4000000000) a where a % 7 = 8",
    "select max(length(repeat('x', 100000) || a)) from generate_series(1, 400000000) a",
    "select a from generate_series(1, 400000000) a order by a % 1000, a limit 3",
    "select count(distinct a % 1000) from generate_series(1, 400000000) a",
    "select a % 10, count(*) from generate_series(1, 400000000) a group by 1",
    "select distinct a % 10 from generate_series(1, 400000000) a",
    "insert into t select a from generate_series(1, 400000000) a",
    "select count(*) from t a, t b, t c",
    "update t set id = (select count(*) from t a, t b, t c)",
    "create table u as select a from generate_series(1, 400000000) a",
    "create index on t (length(repeat(id::text, 5000000)))",
    "alter table t alter id type bigint using length(repeat(id::text, 5000000))",
    "alter table t add check (length(repeat(id::text, 5000000)) > 0)",
    "copy (select a from generate_series(1, 100000) a, generate_series(1, 100000) b where a + b = 7) to stdout",
];

async fn code(client: &Client, sql: &str) -> String {
    let error = in_time(client.batch_execute(sql)).await.expect_err(sql);
    error.code().map_or("none", SqlState::code).to_owned()
}

/// Checks that a statement ends promptly. `run` interrupts it and returns its outcome and the time of the interrupt.
async fn ends_soon(sql: &str, run: impl AsyncFn() -> (String, Instant)) {
    let mut took = Vec::new();
    for _ in 0..TRIES {
        let (code, since) = run().await;
        took.push(since.elapsed());
        assert_eq!(code, "57014", "{sql}");
        if Tier::current() < Tier::Long || since.elapsed() < SOON {
            return;
        }
    }
    panic!("{sql}: ended after {took:?}");
}

async fn filled() -> Front {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute("create table t (id int)").await.unwrap();
    client.batch_execute("insert into t select a from generate_series(1, 3000) a").await.unwrap();
    front
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_ends_a_statement_wherever_it_is() {
    let front = filled().await;
    let client = front.connect().await;
    client.batch_execute("set statement_timeout = '100ms'").await.unwrap();
    for sql in LONG {
        ends_soon(sql, async || {
            let started = Instant::now();
            let code = match sql.starts_with("copy") {
                false => code(&client, sql).await,
                true => {
                    let (mut raw, _) = Raw::session(front.addr, &[("statement_timeout", "100")]).await;
                    let (_, reported) = raw.ask(&query(sql)).await;
                    reported[reported.len() - 2].field('C').unwrap_or_default()
                }
            };
            (code, started)
        })
        .await;
    }
    // Each statement of a query string has its own timeout.
    client.batch_execute("select 1; select 2").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_ends_a_statement_that_rules_multiply() {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute("create table u0 (a int)").await.unwrap();
    for (n, below) in (1..=12).zip(0..) {
        let action = format!("insert into u{below} values (new.a)");
        let ddl = format!(
            "create table u{n} (a int); create rule r as on insert to u{n} do instead ({action}; {action})"
        );
        client.batch_execute(&ddl).await.unwrap();
    }
    client.batch_execute("set statement_timeout = '50ms'").await.unwrap();
    let sql = "insert into u12 values (0)";
    ends_soon(sql, async || {
        let started = Instant::now();
        (code(&client, sql).await, started)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_ends_one_expression_of_many_calls_with_small_arguments() {
    let front = filled().await;
    let client = front.connect().await;
    client.batch_execute("create function f0(n int) returns int immutable return n").await.unwrap();
    for n in 1..=5 {
        let calls = vec![format!("f{}(n)", n - 1); 5].join(" + ");
        client
            .batch_execute(&format!("create function f{n}(n int) returns int immutable return {calls}"))
            .await
            .unwrap();
    }
    client.batch_execute("set statement_timeout = '300ms'").await.unwrap();
    for term in [
        "factorial(32000 - id) > 0",
        "ts_headline('simple', repeat('a b ', 400) || id, (repeat('(a|b)<->', 40) || 'c')::tsquery) <> ''",
        r"repeat('a', 19) || id !~ '(a*)*\1b'",
        "id::bit(83886080) is not null",
        "id::char(100000) <> ''",
        "f5(id) > 0",
    ] {
        let sql = format!("select {} from t", vec![term; 500].join(" and "));
        ends_soon(term, async || {
            let started = Instant::now();
            (code(&client, &sql).await, started)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_ends_a_definition_that_doubles_at_each_level() {
    let front = filled().await;
    let client = front.connect().await;
    client.batch_execute("set statement_timeout = '100ms'").await.unwrap();
    let nested = format!("{}id{}", "(".repeat(22), " between 0 and 1)::int".repeat(22));
    for ddl in [
        "create index on t ((@))",
        "alter table t add check (@ = 1)",
        "alter table t add g int generated always as (@) stored",
    ] {
        ends_soon(ddl, async || {
            let started = Instant::now();
            (code(&client, &ddl.replace('@', &nested)).await, started)
        })
        .await;
    }
    // Nothing binds this body before the index does.
    let function = format!(
        "create function f(id int) returns int immutable language sql set work_mem = 64 as 'select {nested}'"
    );
    client
        .batch_execute(&format!("set statement_timeout = 0; set check_function_bodies = off; {function}"))
        .await
        .unwrap();
    assert_eq!(code(&client, "create index on t (f(id))").await, "0A000");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancellation_ends_a_statement_wherever_it_is() {
    let front = filled().await;
    let client = front.connect().await;
    let token = client.cancel_token();
    for sql in LONG.into_iter().filter(|sql| !sql.starts_with("copy")) {
        ends_soon(sql, async || {
            let cancelled = async {
                front.until_active().await;
                // Let the statement reach its loop.
                tokio::time::sleep(Duration::from_millis(50)).await;
                let asked = Instant::now();
                token.cancel_query(tokio_postgres::NoTls).await.unwrap();
                asked
            };
            tokio::join!(code(&client, sql), cancelled)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_that_waits_for_a_quorum_is_never_called_done_when_it_is_stopped() {
    let front = filled().await;
    let (autocommit, block, client) = (front.connect().await, front.connect().await, front.connect().await);
    for timed in [&autocommit, &block] {
        timed.batch_execute("set statement_timeout = '1s'").await.unwrap();
    }
    front.store.hold_vdl(true);
    assert_eq!(code(&autocommit, "insert into t values (-1)").await, "08007");
    assert_eq!(code(&block, "begin; insert into t values (-2); commit").await, "08007");
    // A retry first waits for the pending commit, so it times out before it has done anything.
    assert_eq!(code(&autocommit, "insert into t values (-1)").await, "57014");
    let token = client.cancel_token();
    let before = front.store.last();
    let cancel = async {
        front.until_logged(before).await;
        token.cancel_query(tokio_postgres::NoTls).await.unwrap();
    };
    assert_eq!(tokio::join!(code(&client, "insert into t values (-3)"), cancel).0, "08007");
    front.store.hold_vdl(false);
    // The interrupted commits took effect, because their records were already in the log. The session is
    // still usable.
    let rows = client.query_one("select count(*) from t where id < 0", &[]).await.unwrap();
    assert_eq!(rows.get::<_, i64>(0), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_ends_when_its_client_is_gone() {
    let front = filled().await;
    let client = front.connect().await;
    let (mut gone, _) = Raw::session(front.addr, &[("client_connection_check_interval", "100ms")]).await;
    gone.ask(&query("begin; lock table t")).await;
    gone.send(&query(LONG[0])).await;
    front.until_active().await;
    drop(gone);
    let started = Instant::now();
    in_time(client.batch_execute("insert into t values (0)")).await.expect("its lock is gone");
    assert_within(started, SOON);
}

/// Returns the 99th percentile latency of point selects from six sessions.
async fn p99(front: &Front, rounds: usize) -> Duration {
    let mut sessions = Vec::new();
    for _ in 0..6 {
        let client = front.connect().await;
        sessions.push(tokio::spawn(async move {
            let select = client.prepare("select id from p where id = $1").await.unwrap();
            let mut took = Vec::with_capacity(rounds);
            for n in 0..rounds {
                let started = Instant::now();
                client.query_one(&select, &[&(n as i32 % 1000 + 1)]).await.unwrap();
                took.push(started.elapsed());
            }
            took
        }));
    }
    let mut all = Vec::new();
    for session in sessions {
        all.extend(in_time(session).await.unwrap());
    }
    all.sort_unstable();
    all[all.len() * 99 / 100]
}

#[tokio::test(flavor = "multi_thread")]
async fn point_selects_go_on_beside_long_statements() {
    let front = filled().await;
    let client = front.connect().await;
    client.batch_execute("create table p (id int primary key)").await.unwrap();
    client.batch_execute("insert into p select a from generate_series(1, 1000) a").await.unwrap();
    client.batch_execute("create table q (id int)").await.unwrap();
    client.batch_execute("insert into q select a from generate_series(1, 30000) a").await.unwrap();
    let rounds = by_tier(50, 50, 500);
    let alone = p99(&front, rounds).await;
    let mut long = Vec::new();
    let index = "create index on q (length(repeat(id::text, 100000)))";
    for sql in [LONG[0], LONG[1], index] {
        let client = front.connect().await;
        long.push((client.cancel_token(), tokio::spawn(async move { client.batch_execute(sql).await })));
    }
    let beside = p99(&front, rounds).await;
    for (token, statement) in long {
        assert!(!statement.is_finished());
        token.cancel_query(tokio_postgres::NoTls).await.unwrap();
        assert!(in_time(statement).await.unwrap().is_err());
    }
    println!("p99 of point selects: {alone:?} alone, {beside:?} beside three long statements");
    // The limit is far above the latency on an idle machine, and far below the latency without time slicing.
    let limit = Duration::from_millis(50).max(10 * alone);
    assert!(Tier::current() < Tier::Long || beside < limit, "{alone:?} alone, {beside:?} beside");
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_with_long_lists_obey_the_timeout() {
    let front = filled().await;
    let client = front.connect().await;
    let columns: Vec<String> = (0..1000).map(|n| format!("c{n} int")).collect();
    client
        .batch_execute(&format!("create table wide ({}); create role reader", columns.join(",")))
        .await
        .unwrap();
    assert_eq!(code(&client, &format!("select {}1 from wide", "*,".repeat(5000))).await, "54011");
    for sql in [
        "do $$ begin execute 'select 1 ' || repeat('+-', 500000) || ' 1'; end $$".to_owned(),
        format!("grant select on {}t to {}reader", "t,".repeat(10_000), "reader,".repeat(10_000)),
        format!("truncate {}t", "t,".repeat(100_000)),
        format!("do 'begin lock {}t; end'", "t,".repeat(100_000)),
        format!(
            "merge into t using wide on id = c1 {}",
            "when matched and id = 1 then delete ".repeat(50_000)
        ),
    ] {
        ends_soon(&sql[..20], async || {
            // A long timeout reaches the later phases of a statement, but a fast machine finishes some within it.
            let limited = front.connect().await;
            for timeout_ms in [300, 30] {
                limited.batch_execute(&format!("set statement_timeout = {timeout_ms}")).await.unwrap();
                let due = Instant::now() + Duration::from_millis(timeout_ms);
                if let Err(error) = in_time(limited.batch_execute(&sql)).await {
                    return (error.code().map_or("none", SqlState::code).to_owned(), due);
                }
                let late = due.elapsed();
                assert!(
                    Tier::current() < Tier::Long || late < SOON,
                    "{} succeeded {late:?} late",
                    &sql[..20]
                );
            }
            panic!("{} was never interrupted", &sql[..20]);
        })
        .await;
    }
}
