//! Tests transaction pooling in the router. With a pool of one connection, all clients share the same engine session.

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{DEADLINE, eventually, wait_until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio_postgres::{Client, NoTls};

use crate::branches::connect;
use crate::replicas::{run, text};
use crate::routing::switch_over;

async fn state_of(client: &Client, statements: &str) -> String {
    let error = client.batch_execute(statements).await.expect_err(statements);
    error.code().unwrap_or_else(|| panic!("{statements}: {error:?}")).code().to_owned()
}

/// Connects from another address of the loopback network.
async fn connect_from(host: u8, port: u16) -> Client {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, host], 0).into()).expect("an address");
    let stream = socket.connect(([127, 0, 0, 1], port).into()).await.expect("the router listens");
    let config: tokio_postgres::Config = "user=app password=secret dbname=postgres".parse().expect("options");
    let (client, connection) = config.connect_raw(stream, NoTls).await.expect("a session");
    tokio::spawn(connection);
    client
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_keep_their_own_state_and_see_none_of_another() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1", "--pool-size", "1"]);
    let admin = cluster.connect().await;
    run(
        &admin,
        "create role app login password 'secret'; create role reader role app; create table t (id serial primary key, note text);
        grant all on t, t_id_seq to app; alter role postgres password 'admin'",
    )
    .await;
    let port = cluster.port() + 10;
    let (ann, bob) = (connect_from(2, port).await, connect_from(3, port).await);
    let wrong = tokio_postgres::connect(
        &format!("host=127.0.0.1 port={port} user=app password=guess dbname=postgres"),
        NoTls,
    )
    .await;
    assert!(wrong.is_err(), "a pooled connection admits nobody");
    let insert = ann.prepare("insert into t (note) values ($1)").await.expect("prepared");
    let all = bob.prepare("select * from t").await.expect("prepared");
    ann.execute(&insert, &[&"ann"]).await.expect("inserted");
    run(
        &ann,
        "prepare mine as select 'ann'; set app.tenant = 'ann'; set timezone = 'Asia/Tokyo'; set role reader",
    )
    .await;
    run(&bob, "prepare mine as select 'bob'").await;
    let state = "select concat_ws(' ', current_user, coalesce(current_setting('app.tenant', true), 'unset'), current_setting('timezone'),
        host(inet_client_addr()), (select count(*) from pg_prepared_statements where statement ~ 'insert'))";
    let listed = "select string_agg(concat_ws(' ', from_sql, statement), ', ' order by name) from pg_prepared_statements";
    let check = async || {
        for _ in 0..2 {
            assert_eq!(text(&ann, state).await, "reader ann Asia/Tokyo 127.0.0.2 1");
            assert_eq!(text(&bob, state).await, "app unset UTC 127.0.0.3 0");
            assert_eq!([text(&ann, "execute mine").await, text(&bob, "execute mine").await], ["ann", "bob"]);
            assert_eq!(bob.query(&all, &[]).await.expect("rows").len(), 1);
        }
        run(&ann, "do $$ begin execute 'execute mine'; end $$").await;
        assert_eq!(text(&bob, listed).await, "t prepare mine as select 'bob', f select * from t");
        assert_eq!(text(&ann, "select pg_backend_pid()").await, text(&bob, "select pg_backend_pid()").await);
    };
    check().await;
    switch_over(&cluster).await;
    check().await;
    run(&ann, "reset role; select set_config('transaction_timeout', '1h', false); set transaction_of.id = 4")
        .await;
    assert_eq!(text(&bob, "show transaction_timeout").await, "0");
    assert_eq!(
        text(&ann, "select current_setting('transaction_timeout') || current_setting('transaction_of.id')")
            .await,
        "1h4"
    );
    assert_eq!(state_of(&bob, "select lastval()").await, "55000");
    assert_eq!(text(&ann, "select lastval()").await, "1");
    assert_eq!(state_of(&bob, "prepare mine as select 2").await, "42P05");
    run(&ann, "discard all").await;
    assert_eq!(
        (state_of(&ann, "execute mine").await, text(&bob, "execute mine").await),
        ("26000".to_owned(), "bob".to_owned())
    );

    // A pinned session leaves its place to the others.
    run(&ann, "create temp table secret as select 7 as n; select pg_advisory_lock(1)").await;
    assert_eq!(state_of(&bob, "table secret").await, "42P01");
    assert_eq!(
        [text(&bob, "select pg_try_advisory_lock(1)").await, text(&ann, "table secret").await],
        ["f", "7"]
    );
    run(&ann, "discard all").await;
    let admin = connect(&format!("host=127.0.0.1 port={port} user=postgres password=admin")).await;
    run(&admin, "alter table t add more int").await;
    run(&ann, "select 1").await;
    assert_eq!(
        bob.query(&all, &[]).await.expect_err("other columns").code().map(|code| code.code()),
        Some("0A000")
    );

    // A new role that takes over a name shares no connection with the old one.
    run(&admin, "create role carl login password 'c'").await;
    let carl = format!("host=127.0.0.1 port={port} user=carl password=c dbname=postgres");
    let old = connect(&carl).await;
    run(&old, "select 1").await;
    run(&admin, "alter role carl rename to former; create role carl login password 'c'").await;
    assert_eq!(text(&connect(&carl).await, "select session_user").await, "carl");

    // A client that leaves in a transaction takes its connection along.
    run(&ann, "begin; insert into t (note) values ('lost'); set app.tenant = 'lost'").await;
    drop((ann, insert));
    assert_eq!(
        text(&bob, "select count(*) || coalesce(current_setting('app.tenant', true), '') from t").await,
        "1"
    );
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pooled_client_lives_by_its_own_login() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--proxy-protocol", "--pool-size", "2"]);
    let port = volume.port() + 10;
    let login = async |who: &str| connect(&format!("host=127.0.0.1 port={port} dbname=postgres {who}")).await;
    let admin = login("user=postgres").await;
    let alter = |n| {
        format!(
            "alter role app password '{n}'; alter role app set work_mem = '{n}MB'; alter role app set temp_file_limit = '{n}GB'"
        )
    };
    run(&admin, "create role app login; create table t (a int); grant all on t to app; alter role postgres password 'admin'").await;
    run(&admin, &alter(1)).await;
    let (early, peer) = (login("user=app password=1").await, login("user=app password=1").await);
    run(&admin, &alter(2)).await;
    let late = login("user=app password=2").await;
    run(&admin, &alter(3)).await;
    run(&early, "insert into t values (1)").await;
    let position = text(&early, "select sextant_commit_lsn()").await;
    assert!(position.parse::<u64>().is_ok(), "{position}");
    let check = async || {
        for (client, expected) in
            [(&peer, "1MB 1GB"), (&late, "2MB 2GB"), (&early, &*format!("1MB 1GB {position}"))]
        {
            run(client, "set work_mem = '9MB'; reset all").await;
            let state = "select concat_ws(' ', current_setting('work_mem'), current_setting('temp_file_limit'), sextant_commit_lsn())";
            assert_eq!(text(client, state).await, expected);
        }
    };
    check().await;
    run(&admin, "alter role app connection limit 1").await;
    switch_over(&volume).await;
    check().await;

    // One client's idle timeout ends that client, and not the connection that it has used.
    let process = text(&peer, "set idle_session_timeout = 100; select pg_backend_pid()").await;
    tokio::task::block_in_place(|| wait_until("the idle timeout", || peer.is_closed()));
    assert_eq!(text(&early, "select pg_backend_pid()").await, process);
    volume.stop();
}

/// Sends messages, and returns the response up to its ReadyForQuery.
async fn exchange(stream: &mut TcpStream, write: impl FnOnce(&mut BytesMut)) -> String {
    let (mut request, mut response) = (BytesMut::new(), Vec::new());
    write(&mut request);
    stream.write_all(&request).await.expect("sent");
    while !response.ends_with(b"Z\0\0\0\x05I")
        && stream.read_buf(&mut response).await.expect("a response") > 0
    {}
    String::from_utf8_lossy(&response).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_queue_is_bounded_and_the_unnamed_statement_is_kept() {
    let mut volume = Volume::started();
    volume.start_router(&["--pool-size", "1", "--pool-queue-max", "1", "--pool-wait-ms", "3000"]);
    let (port, address) = (volume.port() + 10, |offset: u16| format!("127.0.0.1:{}", volume.port() + offset));
    let url = format!("host=127.0.0.1 port={port} user=postgres");
    let (holder, first, second) = (connect(&url).await, connect(&url).await, connect(&url).await);
    let metric = async |series: &str| {
        sextant_node::http_get::metric(&address(30), series, DEADLINE).await.expect("metrics")
    };
    let queued = async || {
        eventually("a client is queued", async || {
            metric("sextant_router_pool_waiting").await.filter(|waiting| *waiting == 1.0)
        })
        .await;
    };
    run(&holder, "begin").await;
    let overflow = async {
        queued().await;
        second
            .query("select 1", &[])
            .await
            .expect_err("a full queue")
            .code()
            .map(|code| code.code().to_owned())
    };
    assert_eq!(
        tokio::join!(state_of(&first, "select 1"), overflow),
        ("53300".to_owned(), Some("53300".to_owned()))
    );
    let cancel = async {
        queued().await;
        first.cancel_token().cancel_query(NoTls).await.expect("sent");
    };
    assert_eq!(tokio::join!(state_of(&first, "select 1"), cancel).0, "57014");
    for reason in ["queue_full", "timeout"] {
        assert_eq!(
            metric(&format!("sextant_router_pool_refused_total{{reason=\"{reason}\"}}")).await,
            Some(1.0)
        );
    }
    assert_eq!(state_of(&first, "begin").await, "53300");
    run(&holder, "commit").await;
    assert_eq!(state_of(&first, "create table unwanted (a int)").await, "25P02");
    run(&first, "rollback").await;
    assert_eq!([text(&first, "select 1").await, text(&second, "select 2").await], ["1", "2"]);

    let mut streams = Vec::new();
    for name in ["ann", "bob"] {
        let mut stream = TcpStream::connect(address(10)).await.expect("the router listens");
        let greeting = exchange(&mut stream, |out| {
            frontend::startup_message([("user", "postgres")], out).expect("a packet")
        })
        .await;
        assert!(!greeting.contains("sextant.pool"), "{greeting}");
        exchange(&mut stream, |out| {
            frontend::parse("", &format!("select '{name}'"), [], out).expect("a message");
            frontend::sync(out);
        })
        .await;
        streams.push((name, stream));
    }
    for (name, stream) in &mut streams {
        let response = exchange(stream, |out| {
            out.extend_from_slice(b"B\0\0\0\x0c\0\0\0\0\0\0\0\0");
            frontend::execute("", 0, out).expect("a message");
            frontend::sync(out);
        });
        let response = response.await;
        assert!(response.starts_with('2') && response.contains(*name), "{name}: {response:?}");
    }
    // A described statement delays no other request, and does not change its columns unnoticed.
    let direct = volume.connect().await;
    run(&direct, "create table t (a int)").await;
    let described = exchange(&mut streams[0].1, |out| {
        frontend::parse("", "table t", [], out).expect("a message");
        frontend::describe(b'S', "", out).expect("a message");
        frontend::sync(out);
    });
    assert!(!described.await.contains("sextant"));
    run(&first, "select 1").await;
    run(&direct, "begin; alter table t alter a type real").await;
    let unrelated = exchange(&mut streams[0].1, |out| {
        frontend::parse("other", "select 1", [], out).expect("a message");
        frontend::sync(out);
    });
    assert!(tokio::time::timeout(DEADLINE, unrelated).await.expect("no wait for the lock").starts_with('1'));
    run(&direct, "commit").await;
    let bound =
        exchange(&mut streams[0].1, |out| out.extend_from_slice(b"B\0\0\0\x0c\0\0\0\0\0\0\0\0S\0\0\0\x04"));
    assert!(bound.await.contains("0A000"));

    // Restoring settings waits for no safe snapshot, and can use the privileges of the session's own role.
    run(&direct, "create role plain; create role boss login superuser; alter role boss set role plain").await;
    let boss = format!("host=127.0.0.1 port={port} user=boss dbname=postgres");
    let (one, other) = (connect(&boss).await, connect(&boss).await);
    run(&direct, "begin isolation level serializable; insert into t select count(*) from t").await;
    run(&one, "set role none; set session_replication_role = replica").await;
    run(
        &one,
        "set session characteristics as transaction isolation level serializable, read only, deferrable",
    )
    .await;
    run(&other, "select 1").await;
    assert_eq!(text(&one, "show session_replication_role").await, "replica");
    let forged = exchange(&mut streams[0].1, |out| out.extend_from_slice(b"r\0\0\0\x04")).await;
    assert!(forged.contains("08P01"), "{forged:?}");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn pooled_clients_keep_a_role_that_is_renamed() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1", "--pool-size", "2"]);
    let (admin, port) = (cluster.connect().await, cluster.port() + 10);
    run(&admin, "create role app login").await;
    let earlier = [connect_from(2, port).await, connect_from(3, port).await];
    for client in &earlier {
        assert_eq!(text(client, "select session_user::text").await, "app");
    }
    run(&admin, "alter role app rename to former; create role app login").await;
    let later = connect_from(4, port).await;
    for client in earlier.iter().chain(&earlier) {
        assert_eq!(text(client, "select session_user::text").await, "former");
        assert_eq!(text(&later, "select session_user::text").await, "app");
    }
    cluster.stop();
}
