//! Tests that health and the metrics name what holds purge back on any engine, with a command that ends it.

use serde_json::Value;
use sextant_node::http_get;
use sextant_testkit::cluster::Volume;
use sextant_testkit::{DEADLINE, any_engine, eventually, wait_for_ok};

use crate::replicas::{run, text, until};

/// Returns the findings about this volume, with a limit of a second for transactions.
fn findings(volume: &Volume) -> Vec<Value> {
    let health = volume.json(&["health", "--transaction-s", "1"]);
    let all = ["problems", "notices"].into_iter().filter_map(|list| health[list].as_array()).flatten();
    let subject = format!("volume \"{}\",", volume.name());
    all.filter(|one| one["who"].as_str().is_some_and(|who| who.starts_with(&subject))).cloned().collect()
}

/// Waits for a finding of this kind about `who`, and returns the command that it recommends.
fn until_finding(volume: &Volume, kind: &str, who: &str) -> String {
    wait_for_ok(kind, || {
        let all = findings(volume);
        let found = all.iter().find(|one| one["kind"] == kind && one["who"].to_string().contains(who));
        let command = found.and_then(|one| Some(one["todo"].as_str()?.rsplit(": ").next()?.to_owned()));
        command.ok_or(Value::from(all))
    })
}

fn until_no_finding(volume: &Volume, kind: &str) {
    wait_for_ok(kind, || {
        let all = findings(volume);
        if all.iter().any(|one| one["kind"] == kind) { Err(Value::from(all)) } else { Ok(()) }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_on_a_replica_is_named_on_both_engines() {
    let mut volume = Volume::with_replicas(1, &[]);
    let (writer, port) = (volume.connect().await, volume.port() + 1);
    let (report, admin) = (any_engine(port).await, any_engine(port).await);
    run(&writer, "create table t as select generate_series(1, 5000) n").await;
    until(&report, "select count(*) from t", "5000").await;
    let pid = text(&report, "select pg_backend_pid()").await;
    run(&report, "begin; declare secret cursor for table t").await;
    run(&writer, "delete from t").await;
    let command = until_finding(&volume, "old_transaction", "on replica");
    assert_eq!(command, format!("SELECT pg_terminate_backend({pid})"));
    let engines = volume.engines();
    for (engine, holder) in
        engines.iter().zip([format!("engine {}", engines[1].name), format!("session {pid}")])
    {
        let (http, label) = (engine.http.to_string(), format!("holder=\"{holder}\""));
        let named = async || http_get::metrics(&http, DEADLINE).await.ok().filter(|all| all.contains(&label));
        let public =
            eventually(&label, named).await + &http_get::health(&http, DEADLINE).await.unwrap().to_string();
        assert!(!public.contains("secret"));
    }
    run(&admin, &text(&writer, "select command from sextant_purge_holders where kind = 'replica'").await)
        .await;
    until(&writer, "select n_dead_tup from pg_stat_user_tables", "0").await;
    until_no_finding(&volume, "old_transaction");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_prepared_transaction_and_a_slot_are_reported_by_the_next_writer() {
    let mut volume = Volume::with_replicas(1, &["--slot-bytes-max", "4194304"]);
    let writer = volume.connect().await;
    run(&writer, "create table t (v text)").await;
    run(&writer, "select pg_create_logical_replication_slot('feed', 'test_decoding')").await;
    run(&writer, "begin; insert into t values (''); prepare transaction 'transfer'").await;
    volume.sextant(&["instance", "switchover", "--volume", volume.name()]).unwrap();
    let writer = sextant_testkit::connect_to(volume.port() + 1).await;
    run(&writer, &until_finding(&volume, "old_transaction", "transfer")).await;
    until_no_finding(&volume, "old_transaction");
    let load =
        "insert into t select (select string_agg(md5((g * 100 + i)::text), '') from generate_series(1, 30) i)
        from generate_series(1, 3000) g";
    run(&writer, load).await;
    until_finding(&volume, "slot_behind", "feed");
    run(&writer, load).await;
    run(&writer, &until_finding(&volume, "slot_lost", "feed")).await;
    until_no_finding(&volume, "slot_lost");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_session_in_the_past_is_listed_but_keeps_no_rows() {
    let mut volume = Volume::started();
    let (writer, past) = (volume.connect().await, volume.connect().await);
    run(&writer, "create table t as select generate_series(1, 100) n").await;
    let set = format!("set sextant.as_of = '{}'", text(&writer, "select clock_timestamp()").await);
    run(&writer, "delete from t").await;
    until(&past, &set, "").await;
    let command = until_finding(&volume, "old_as_of", "session");
    until(&writer, "select n_dead_tup from pg_stat_user_tables", "0").await;
    assert_eq!(text(&past, "select count(*) from t").await, "100");
    run(&writer, &command).await;
    until_no_finding(&volume, "old_as_of");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn purge_that_an_endless_index_build_pauses_is_reported() {
    let mut volume = Volume::started();
    let (admin, reader, builder) = (volume.connect().await, volume.connect().await, volume.connect().await);
    let setup = "create table t as select generate_series(1, 200) n;
        create function endless(n int) returns int immutable language plpgsql
        as 'begin while n = 5 loop end loop; return n; end'";
    run(&admin, setup).await;
    run(&reader, "begin isolation level repeatable read; select 1").await;
    run(&admin, "delete from t where n <= 20").await;
    let pid = text(&builder, "select pg_backend_pid()").await;
    let build = tokio::spawn(async move { text(&builder, "create index on t (endless(n))").await });
    let is_building = format!("select age > '1 s' from sextant_purge_holders where pid = {pid}");
    until(&admin, &is_building, "t").await;
    run(&reader, "commit").await;
    until_finding(&volume, "purge_stalled", "engine");
    run(&admin, &format!("select pg_cancel_backend({pid})")).await;
    assert_eq!(build.await.unwrap(), "57014");
    until_no_finding(&volume, "purge_stalled");
    volume.stop();
}
