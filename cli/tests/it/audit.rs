//! Tests that the audit log records changes and failed logins, and survives the engine.

use std::net::Ipv4Addr;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{eventually_ok, output, signal};
use tokio::net::TcpSocket;
use tokio_postgres::{Client, Config, Error, NoTls};

use crate::replicas::{run, text};

/// Logs in from the source address `from`. Every address in 127.0.0.0/8 belongs to this host.
async fn log_in(port: u16, from: [u8; 4], user: &str, password: &str) -> Result<Client, Error> {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind((Ipv4Addr::from(from), 0).into()).expect("an address of this host");
    let stream = socket.connect((Ipv4Addr::LOCALHOST, port).into()).await.expect("connects");
    let mut config = Config::new();
    config.user(user).password(password).dbname("postgres");
    let (client, connection) = config.connect_raw(stream, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

fn sextant(cluster: &Cluster, arguments: &[&str]) -> String {
    let mut command = Command::new(sextant_testkit::program());
    command.args(arguments).arg("--data").arg(cluster.data()).env("SUDO_USER", "olga");
    let (status, printed) = output(&mut command);
    assert!(status.success(), "{arguments:?}: {printed}");
    printed
}

/// Waits until the audit log has a matching record, and returns the log.
pub(crate) async fn trail_with(cluster: &Cluster, what: &str, fits: impl Fn(&Value) -> bool) -> Vec<Value> {
    eventually_ok(what, async || {
        let trail = cluster.json(&["audit", "--last", "1000"]).as_array().expect("a list").clone();
        if trail.iter().any(&fits) { Ok(trail) } else { Err(format!("{trail:#?}")) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_trail_outlives_the_engine_and_names_who_it_was() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1", "--no-restart"]);
    let router = cluster.port() + 10;
    let first = cluster.connect().await;
    run(&first, "create role ann login superuser password 'pencil'").await;
    run(&first, "begin; savepoint s; grant pg_monitor to ann; rollback to s; create table t (i int); commit")
        .await;
    run(&first, "do $$ begin execute 'alter role ann password ''crayon'''; end $$").await;
    run(&first, "drop role if exists absent").await;
    assert_eq!(text(&first, "grant pg_monitor to nobody_here").await, "42704");

    // Clients of the router are recorded with their own addresses. Failed attempts do not delay a client with the right password.
    for _ in 0..7 {
        let error = log_in(router, [127, 0, 0, 2], "ann", "chalk").await.expect_err("a wrong password");
        assert_eq!(error.code().map(tokio_postgres::error::SqlState::code), Some("28P01"), "{error}");
    }
    let late = tokio::spawn(log_in(router, [127, 0, 0, 2], "ann", "chalk"));
    tokio::time::sleep(Duration::from_millis(50)).await;
    let ann = log_in(router, [127, 0, 0, 2], "ann", "crayon").await.expect("the right one");
    assert!(!late.is_finished(), "the wrong one waits");
    assert_eq!(
        text(&ann, "select client_addr from pg_stat_activity where pid = pg_backend_pid()").await,
        "127.0.0.2"
    );
    assert_eq!(text(&ann, "select count(*) from pg_hba_file_rules").await, "0");
    run(&ann, "alter role ann set work_mem = '5MB'").await;
    let is_set = |record: &Value| record["text"].as_str().is_some_and(|text| text.contains("work_mem"));
    trail_with(&cluster, "setting", is_set).await;

    sextant(&cluster, &["instance", "switchover"]);
    let engines = cluster.role("engine");
    engines.iter().filter_map(|engine| engine.pid).for_each(|pid| signal(pid, libc::SIGKILL));
    let trail = trail_with(&cluster, "switchover", |record| record["what"] == "switchover").await;
    let find = |text: &str| {
        let found = trail.iter().find(|record| record["text"].as_str().is_some_and(|t| t.contains(text)));
        found.unwrap_or_else(|| panic!("no {text} in {trail:#?}"))
    };
    let created = find("CREATE ROLE ann");
    assert_eq!(
        (&created["outcome"], &created["user"]),
        (&"committed".into(), &"postgres".into()),
        "{created}"
    );
    assert_eq!(find("GRANT pg_monitor TO ann")["outcome"], "rolled back");
    assert_eq!(find("DROP ROLE IF EXISTS absent")["outcome"], "committed", "although it wrote nothing");
    assert!(find("TO nobody_here")["outcome"].as_str().is_some_and(|outcome| outcome.starts_with("42704: ")));
    assert_eq!(find("ALTER ROLE ann PASSWORD '***'")["outcome"], "committed", "in a DO block");
    let set = find("SET work_mem");
    assert_eq!((&set["user"], &set["address"]), (&"ann".into(), &"127.0.0.2".into()), "{set}");
    let switchover = trail.iter().find(|record| record["what"] == "switchover").expect("seen");
    assert_eq!((&switchover["user"], &switchover["outcome"]), (&"olga".into(), &"done".into()));
    let failed = trail.iter().find(|record| record["class"] == "login").expect("a failed login");
    assert_eq!((&failed["user"], &failed["address"]), (&"ann".into(), &"127.0.0.2".into()), "{failed}");
    let all = format!("{trail:?}");
    assert!(["pencil", "crayon", "chalk", "CREATE TABLE"].iter().all(|word| !all.contains(word)), "{all}");
    cluster.stop();
}
