//! Tests that the router's clients keep working while the engine changes.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use sextant_testkit::cluster::{Cluster, ClusterHandle, Volume};
use sextant_testkit::{DEADLINE, any_engine, eventually, eventually_ok, signal, wait_gone, wait_until};
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Statement};

use crate::replicas::{run, text, until};

/// A mostly idle client whose session state is one setting and one prepared statement.
struct Idler {
    client: Client,
    adds: Statement,
}

impl Idler {
    async fn at(port: u16, tenant: &str) -> Idler {
        let client = any_engine(port).await;
        run(
            &client,
            &format!("set app.tenant = '{tenant}'; set work_mem = '7MB'; set timezone = 'Asia/Tokyo'"),
        )
        .await;
        let adds = "insert into t values ((select max(id) + 1 from t), $1) returning id";
        let adds = client.prepare(adds).await.expect("prepared");
        Idler { client, adds }
    }

    /// Asserts that the session's state is intact. Returns the latency of the first statement.
    async fn goes_on(&self, tenant: &str) -> Duration {
        let began = Instant::now();
        let row = self.client.query_one(&self.adds, &[&tenant]).await.expect("the prepared statement");
        let stall = began.elapsed();
        assert!(row.get::<_, i32>(0) > 0);
        for (query, answer) in [
            ("show app.tenant", tenant),
            ("show work_mem", "7MB"),
            ("show timezone", "Asia/Tokyo"),
            ("select pg_is_in_recovery()", "f"),
        ] {
            assert_eq!(text(&self.client, query).await, answer, "{query}");
        }
        stall
    }
}

pub(crate) fn sextant(cluster: &Cluster, arguments: &[&str]) -> String {
    cluster.sextant(arguments).unwrap_or_else(|printed| panic!("{arguments:?}: {printed}"))
}

/// Switches the writer. After an earlier switchover, the old writer needs a moment to become a standby.
pub(crate) async fn switch_over(cluster: &ClusterHandle) {
    eventually_ok("the volume has a standby", async || {
        let switched = cluster.sextant(&["instance", "switchover", "--volume", cluster.name()]);
        switched.inspect_err(|printed| assert!(printed.contains("the volume has no standby"), "{printed}"))
    })
    .await;
}

/// Commits one row at a time through the router, and returns the longest gap between commits.
async fn write_until(port: u16, mut stop: tokio::sync::oneshot::Receiver<()>) -> Duration {
    let mut client = any_engine(port).await;
    let (mut last, mut longest) = (Instant::now(), Duration::ZERO);
    while stop.try_recv().is_err() {
        match client.batch_execute("insert into log default values").await {
            Ok(()) => {
                longest = longest.max(last.elapsed());
                last = Instant::now();
            }
            // The commit was in flight when its engine was killed.
            Err(error) => {
                let code = error.code().map(|code| code.code().to_owned());
                assert!(matches!(code.as_deref(), Some("08007" | "40001" | "57P01")), "{error}: {code:?}");
                if code.as_deref() != Some("40001") {
                    client = any_engine(port).await;
                }
            }
        }
    }
    longest
}

#[test]
fn the_router_answers_and_closes_the_connection_after_terminate() {
    let mut volume = Volume::started();
    volume.start_router(&["--proxy-protocol"]);
    let startup = b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0".as_slice();
    for query in [b"".as_slice(), b"Q\0\0\0\x0dselect 1\0"] {
        let mut client = TcpStream::connect(("127.0.0.1", volume.port() + 10)).expect("a connection");
        client.set_read_timeout(Some(DEADLINE)).expect("a timeout");
        client.write_all(startup).expect("sent");
        let mut received = Vec::new();
        while !received.ends_with(b"Z\0\0\0\x05I") {
            let mut byte = [0];
            client.read_exact(&mut byte).expect("the greeting");
            received.extend(byte);
        }
        client.write_all(&[query, b"X\0\0\0\x04"].concat()).expect("sent");
        if !query.is_empty() {
            client.shutdown(Shutdown::Write).expect("a half-closed connection");
        }
        received.clear();
        client.read_to_end(&mut received).expect("the end of the connection");
        assert_eq!(received.ends_with(b"SELECT 1\0Z\0\0\0\x05I"), !query.is_empty());
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_sessions_outlive_a_switchover_and_a_killed_writer() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "2", "--no-restart"]);
    let (writers, readers) = (cluster.port() + 10, cluster.port() + 20);
    assert!(
        cluster.supervisor_output().contains(&format!("router {writers} for read-write clients")),
        "{}",
        cluster.supervisor_output()
    );
    let first = any_engine(writers).await;
    run(&first, "create table t (id int primary key, tenant text); create table log (id serial primary key)")
        .await;

    // Read-only clients are routed to replicas, and see the commits that were acknowledged earlier through this router.
    let reader = reader_at(readers).await;
    for (level, ids) in [("session", 1..=20), ("global", 21..=40)] {
        run(&reader, &format!("set sextant.read_consistency = '{level}'")).await;
        for id in ids {
            run(&first, &format!("insert into t values ({id}, 'first')")).await;
            assert_eq!(text(&reader, "select max(id) from t").await, id.to_string(), "{level}");
        }
    }
    let distance = "select count(*) from pg_stat_replication where pg_wal_lsn_diff(sent_lsn, replay_lsn) >= 0 \
        and replay_lag >= '0 s' and application_name like 'engine-%'";
    until(&first, distance, "2").await;
    assert_eq!(text(&reader, "select status from pg_stat_wal_receiver").await, "streaming");
    assert_eq!(text(&reader, "select status from pg_stat_get_wal_receiver()").await, "streaming");
    until(&first, "select count(*) from pg_stat_get_wal_senders() where sent_lsn >= replay_lsn", "2").await;
    assert_eq!(text(&reader, "select now() - pg_last_xact_replay_timestamp() < '1 min'").await, "t");

    let idlers = [Idler::at(writers, "a").await, Idler::at(writers, "b").await];
    let open = any_engine(writers).await;
    let temporary = any_engine(writers).await;
    run(&temporary, "create temp table mine (i int)").await;
    let (stop, stopped) = tokio::sync::oneshot::channel();
    let load = tokio::spawn(write_until(writers, stopped));

    let printed = sextant(&cluster, &["instance", "switchover"]);
    let stall = idlers[0].goes_on("a").await;
    println!("result router_switchover_first_statement {} ms; {}", stall.as_millis(), printed.trim());
    // A statement too long for the router to buffer still reaches the next engine.
    let long = format!("select length('{}')", "x".repeat(3 << 20));
    assert_eq!(text(&idlers[1].client, &long).await, (3 << 20).to_string());
    let ended = temporary.batch_execute("select 1").await.expect_err("it had what cannot be moved");
    println!("a session with a temporary table: {ended}");

    // A transaction that is open when its engine is killed is rolled back, and its client gets an error at the next statement.
    run(&open, "begin; insert into t values (-1, 'lost')").await;
    let writer = writer_of(&cluster, &first).await;
    signal(writer, libc::SIGKILL);
    // Wait until the router has noticed the engine's death: the outcome of a statement sent earlier would be unknown.
    let process = std::path::PathBuf::from(format!("/proc/{writer}"));
    wait_until("the engine is dead", || !process.exists());
    tokio::time::sleep(Duration::from_millis(100)).await;
    for (idler, tenant) in idlers.iter().zip(["a", "b"]) {
        let stall = idler.goes_on(tenant).await;
        println!("result router_failover_first_statement {} ms", stall.as_millis());
    }
    assert_eq!(text(&open, "insert into t values (-2, 'lost')").await, "40001");
    assert_eq!(text(&open, "select 1").await, "25P02");
    run(&open, "rollback").await;
    assert_eq!(text(&open, "select count(*) from t where id < 0").await, "0");
    assert_eq!(text(&reader, "select count(*) > 40 from t").await, "t");

    let _ = stop.send(());
    println!("result router_longest_stall {} ms", load.await.expect("the load").as_millis());

    // A statement that waits for a writer can be cancelled.
    for pid in cluster.role("engine").iter().filter_map(|engine| engine.pid).filter(|pid| *pid != writer) {
        signal(pid, libc::SIGKILL);
        wait_gone(pid);
    }
    let cancel = async {
        loop {
            tokio::time::sleep(Duration::from_millis(50)).await;
            first.cancel_token().cancel_query(tokio_postgres::NoTls).await.expect("sent");
        }
    };
    tokio::select! {
        answer = text(&first, "delete from t") => assert_eq!(answer, "57014"),
        () = cancel => {}
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn interrupted_requests_get_their_true_answers() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1"]);
    let port = cluster.port() + 10;
    let (admin, first, second) = (any_engine(port).await, any_engine(port).await, any_engine(port).await);
    run(&admin, "create table t (what text)").await;
    let rows = "select string_agg(what, ' ' order by what) from t";
    let running = |pattern| {
        format!(
            "select count(*) from pg_stat_activity where state = 'active' and query ~ '{pattern}' and pid <> pg_backend_pid()"
        )
    };

    run(&first, "begin; insert into t values ('debit')").await;
    let (case, call, ()) = tokio::join!(
        text(&first, "select case when true then pg_sleep(60) end as end_date"),
        text(&second, "do $$ begin insert into t values ('once'); commit; perform pg_sleep(60); end $$"),
        async {
            until(&admin, &running("pg_sleep"), "2").await;
            until(&admin, rows, "once").await;
            switch_over(&cluster).await;
        }
    );
    assert_eq!(
        [case, call, text(&first, "insert into t values ('credit')").await],
        ["40001", "08007", "25P02"]
    );
    run(&first, "commit").await;
    assert_eq!(text(&admin, rows).await, "once");

    // One commit waits for paused storage nodes, and the other has not been reached when the writer dies.
    let (second, writer) = (any_engine(port).await, writer_of(&cluster, &admin).await);
    run(&first, "begin; insert into t values ('sent')").await;
    let nodes: Vec<u32> = cluster.role("segment").iter().take(3).filter_map(|node| node.pid).collect();
    assert_eq!(nodes.len(), 3);
    nodes.iter().for_each(|node| signal(*node, libc::SIGSTOP));
    let (sent, unreached, ()) = tokio::join!(
        text(&first, "commit"),
        text(&second, "begin; select pg_sleep(60); insert into t values ('unreached'); commit"),
        async {
            until(&admin, &running("commit|pg_sleep"), "2").await;
            signal(writer, libc::SIGKILL);
            nodes.iter().for_each(|node| signal(*node, libc::SIGCONT));
        }
    );
    assert_eq!(unreached, "40001");
    let outcome = (sent, text(&second, rows).await);
    assert!(matches!((&*outcome.0, &*outcome.1), ("", "once sent") | ("40001", "once")), "{outcome:?}");
    assert_eq!(text(&first, rows).await, outcome.1);
    cluster.stop();
}

/// Logs in as `ann` with `password`.
async fn of_ann(port: u16, password: &str) -> Result<Client, tokio_postgres::Error> {
    let mut config = tokio_postgres::Config::new();
    config.host("127.0.0.1").port(port).user("ann").password(password).dbname("postgres");
    let (client, connection) = config.connect(tokio_postgres::NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_with_a_password_moves_until_its_login_is_revoked() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol"]);
    let writers = volume.port() + 10;
    run(&any_engine(writers).await, "create role ann login superuser password 'pencil'").await;
    let (stays, ends) = (of_ann(writers, "pencil").await, of_ann(writers, "pencil").await);
    let (stays, ends) = (stays.expect("the password"), ends.expect("the password"));
    assert_eq!(
        of_ann(writers, "crayon").await.err().and_then(|error| error.code().cloned()),
        Some(SqlState::INVALID_PASSWORD)
    );
    run(&stays, "set app.tenant = 'a'").await;
    for _ in 0..2 {
        switch_over(&volume).await;
        for (query, answer) in
            [("select current_user", "ann"), ("show app.tenant", "a"), ("select pg_is_in_recovery()", "f")]
        {
            assert_eq!(text(&stays, query).await, answer, "{query}");
        }
        assert_eq!(text(&ends, "select session_user").await, "ann");
    }
    run(&stays, "alter role ann password 'crayon'").await;
    let position = text(&stays, "select sextant_commit_lsn()").await;
    switch_over(&volume).await;
    assert_eq!(text(&stays, "select sextant_commit_lsn()").await, position);
    assert!(of_ann(writers, "pencil").await.is_err(), "a new login needs the new password");
    // The next engine now rejects a session that authenticated with the old password.
    run(&stays, "alter role ann set sextant.login_generation = 2").await;
    switch_over(&volume).await;
    assert_eq!(text(&ends, "select 1").await, "57P01");
    let again = of_ann(writers, "crayon").await.expect("the new password");
    assert_eq!(text(&again, "select 1").await, "1");
    volume.stop();
}

/// Connects to a replica, retrying while all lag too much and the router falls back to the writer.
async fn reader_at(port: u16) -> Client {
    eventually("readers get a replica", async || {
        let client = any_engine(port).await;
        (text(&client, "select pg_is_in_recovery()").await == "t").then_some(client)
    })
    .await
}

/// Returns the PID of the current writer, looked up by its instance name.
async fn writer_of(cluster: &Cluster, client: &Client) -> u32 {
    assert_eq!(text(client, "select pg_is_in_recovery()").await, "f");
    let list: serde_json::Value =
        serde_json::from_str(&sextant(cluster, &["instance", "list", "--output", "json"])).expect("JSON");
    let writer =
        list.as_array().expect("a list").iter().find(|engine| engine["role"] == "writer").expect("one");
    let engines = cluster.role("engine").into_iter();
    let process = engines.into_iter().find(|engine| writer["instance"] == *engine.name).expect("its process");
    process.pid.expect("it runs")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_changes_neither_the_role_nor_the_time_of_a_session() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol"]);
    let port = volume.port() + 10;
    let admin = any_engine(port).await;
    run(&admin, "create role ann; create role app; grant app to ann; create role gone; create table t as select 1 as a").await;
    let then = text(&admin, "select clock_timestamp()::text").await;
    run(&admin, "insert into t values (2)").await;
    let as_of = format!("set sextant.as_of = '{then}'");
    let mut sessions = Vec::new();
    for statements in [
        &["set session authorization ann", "set role app"][..],
        &[&as_of, "reset all", "set work_mem = '7MB'"],
        &[&as_of],
        &["set role gone"],
        &[
            "set role app",
            "set app.empty = ''",
            "begin",
            "set local role none",
            "set timezone = 'Asia/Tokyo'",
            "set local app.id = 7",
        ],
        &["create table changed (a int)", "prepare p as table changed", "alter table changed rename a to b"],
        &["create type pg_temp.mood as enum ('ok')"],
    ] {
        let session = any_engine(port).await;
        for statement in statements {
            run(&session, statement).await;
        }
        sessions.push(session);
    }
    let [tenant, returned, past, replaced, in_block, stale, with_type] = &sessions[..] else {
        unreachable!("there are seven sessions")
    };
    assert_eq!(text(past, "select count(*) from t").await, "1");
    run(&admin, "drop role gone; create role gone superuser").await;
    switch_over(&volume).await;
    assert_eq!(text(tenant, "select session_user || ' ' || current_user").await, "ann app");
    assert_eq!(text(returned, "select current_setting('work_mem') || count(*) from t").await, "7MB2");
    run(in_block, "rollback").await;
    let state = "select concat_ws('|', current_user, current_setting('timezone'), current_setting('app.id'), current_setting('app.empty'))";
    assert_eq!(text(in_block, state).await, "app|UTC||");
    run(&admin, "begin; lock changed").await;
    assert_eq!(text(stale, "select 1").await, "1", "a move waits for no lock");
    run(&admin, "commit").await;
    assert_eq!(text(stale, "execute p").await, "0A000", "its result columns have changed");
    with_type.batch_execute("select 1").await.expect_err("its type cannot be moved");
    past.batch_execute("select 1").await.expect_err("it must not continue in the present");
    replaced.batch_execute("select 1").await.expect_err("its role is now another one");
    volume.stop();
}
