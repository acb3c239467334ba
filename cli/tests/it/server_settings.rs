//! Tests that the settings of ALTER SYSTEM reach every engine, and what the server log has in both formats.

use sextant_testkit::cluster::Volume;
use sextant_testkit::{any_engine, eventually, installed, output, signal, tool_command, wait_for_log};
use tokio_postgres::Client;

use crate::replicas::{run, text, until};

async fn configure(client: &Client, settings: &[&str]) {
    for setting in settings {
        run(client, &format!("alter system set {setting}")).await;
    }
    run(client, "select pg_reload_conf()").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_reach_replicas_and_pools_and_survive_a_failover() {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&["--pool-size", "1"]);
    let (writer, replica) = (volume.connect().await, any_engine(volume.port() + 1).await);
    let (ann, bob) = (any_engine(volume.port() + 10).await, any_engine(volume.port() + 10).await);
    run(&ann, "set lock_timeout = '1min'").await;
    run(&bob, "set work_mem = '1MB'").await;
    configure(&writer, &["work_mem = '8MB'", "timezone = 'Asia/Tokyo'", "log_line_prefix = '%t '"]).await;
    let shown = "select current_setting('work_mem') || ' ' || current_setting('timezone')";
    until(&replica, shown, "8MB Asia/Tokyo").await;
    assert_eq!(text(&replica, "alter system reset all").await, "25006");
    for _ in 0..2 {
        assert_eq!([text(&ann, shown).await, text(&bob, shown).await], ["8MB UTC", "1MB UTC"]);
    }
    assert_eq!(text(&any_engine(volume.port() + 10).await, shown).await, "8MB Asia/Tokyo");

    signal(volume.engine().pid.expect("it runs"), libc::SIGKILL);
    let next = eventually("the replica takes over", async || {
        let client = any_engine(volume.port() + 1).await;
        (text(&client, "select pg_is_in_recovery()").await == "f").then_some(client)
    })
    .await;
    assert_eq!(text(&next, shown).await, "8MB Asia/Tokyo");
    assert_eq!(text(&ann, "show work_mem").await, "8MB");
    configure(&next, &["work_mem = default"]).await;
    assert_eq!(text(&ann, "show work_mem").await, "4MB");
}

/// Runs statements that have the word `hunter` as a password, most of which fail.
async fn use_passwords(client: &Client) {
    run(
        client,
        "create or replace function f(text) returns void language plpgsql as $$ begin
        execute format('alter role nobody pasword %L', $1); end $$",
    )
    .await;
    for statement in [
        "create role ann password 'hunter'",
        "create role bob password hunter",
        "create role bob pasword 'hunter'",
        "alter role ann password 'it's hunter'",
        "alter role ann password 'a' 'hunter'",
        "do $$ begin alter role nobody password 'hunter'; end $$",
        "create subscription s connection 'password=hunter' publication p with (nonsense)",
        "create subscription s conection 'postgres://ann:hunter@127.0.0.1/db'",
        "alter system set primary_conninfo = 'password=hunter'",
    ] {
        text(client, statement).await;
    }
    assert!(client.execute("select f($1)", &[&"the password hunter"]).await.is_err());
    assert!(client.execute("select $1::text::int as password", &[&"hunter"]).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_has_failed_statements_but_no_passwords() {
    let volume = Volume::started();
    let client = volume.connect().await;
    assert_eq!(text(&client, "select * from\nmissing").await, "42P01");
    let logged = wait_for_log(&volume.engine().log, "relation \"missing\" does not exist");
    assert!(logged.contains(r#"sqlstate="42P01" query="select * from\nmissing""#), "{logged}");
    run(&client, "set log_min_error_statement = panic").await;
    text(&client, "select 1 / 0 as unshown").await;
    run(&client, "reset log_min_error_statement; set log_statement = mod").await;
    run(&client, "create table t (n int)").await;
    run(&client, "select 1 as unshown").await;
    client.execute("insert into t values ($1)", &[&7]).await.expect("inserted");

    run(&client, "set log_min_duration_statement = 0; set log_parameter_max_length_on_error = -1").await;
    use_passwords(&client).await;
    configure(&client, &["sextant.log_format = postgres"]).await;
    run(&client, "set log_statement = 'all'").await;
    use_passwords(&client).await;
    run(&client, "select 1 as last_statement").await;
    let logged = wait_for_log(&volume.engine().log, "last_statement");
    for wanted in
        ["division by zero", "statement: create table t", "parameters: $1 = '7'", "ann password '***'"]
    {
        assert!(logged.contains(wanted), "{wanted}: {logged}");
    }
    let is_shown = |line: &&str| line.contains("hunter") || line.contains("unshown");
    assert_eq!(logged.lines().filter(is_shown).collect::<Vec<_>>(), [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn pgbadger_reads_the_log_in_postgresqls_format() {
    let volume = Volume::started();
    let (holder, log) = (volume.connect().await, volume.engine().log);
    let settings = [
        "sextant.log_format = postgres",
        "log_line_prefix = '%t [%p]: user=%u,db=%d,app=%a,client=%h '",
        "log_min_duration_statement = 0",
        "log_connections = on",
        "log_disconnections = on",
        "log_lock_waits = on",
        "log_temp_files = 0",
        "deadlock_timeout = 1",
    ];
    configure(&holder, &settings).await;
    let client = volume.connect().await;
    client.query("select $1::text", &[&"it's"]).await.expect("selected");
    text(
        &client,
        "select 1 / 0 /*\n2026-01-01 00:00:00 UTC [1]: user=a,db=b,app=c,client=d PANIC:  forged */",
    )
    .await;
    run(&client, "set work_mem = 64; select n from generate_series(1, 20000) n order by md5(n::text)").await;
    run(&holder, "select pg_advisory_lock(1)").await;
    let waiting = tokio::spawn(async move { run(&client, "select pg_advisory_lock(1)").await });
    let waits = log.clone();
    tokio::task::spawn_blocking(move || wait_for_log(&waits, "still waiting for")).await.expect("logged");
    run(&holder, "select pg_advisory_unlock(1)").await;
    waiting.await.expect("locked");
    let logged = wait_for_log(&log, "LOG:  disconnection: session time: 0:");
    for wanted in [
        "db=postgres,app=[unknown],client=127.0.0.1 LOG:  connection authorized: user=postgres database=postgres\n",
        ": select $1::text\n",
        "DETAIL:  parameters: $1 = 'it''s'\n",
        "ERROR:  division by zero\n",
        "STATEMENT:  select 1 / 0 /*\n\t2026-01-01",
        "LOG:  temporary file: path",
        "DETAIL:  Process holding the lock: ",
    ] {
        assert!(logged.contains(wanted), "{wanted}: {logged}");
    }
    if !installed("pgbadger") {
        return;
    }
    let mut pgbadger = tool_command("sh");
    let pipeline = r#"grep -Ev '^([0-9-]{10}T|\{)' "$0" | pgbadger -q -f stderr -x text -o - -"#;
    let (status, report) = output(pgbadger.args(["-c", pipeline]).arg(&log).current_dir(volume.folder()));
    assert!(status.success() && !report.contains("PANIC:  forged\n"), "{report}");
    for wanted in
        ["division by zero", "Number temporary files: ", "ExclusiveLock", "Total number of sessions: 1"]
    {
        assert!(report.contains(wanted), "{wanted}: {report}");
    }
}
