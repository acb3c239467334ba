//! ALTER SYSTEM and `pg_reload_conf()` on one engine.

use std::time::Duration;

use sextant_engine::server::Limits;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

use crate::front::harness::Front;

const WORK_MEM: &str =
    "select concat_ws(' ', setting, reset_val, source) from pg_settings where name = 'work_mem'";

/// Returns the last value that `sql` selects, or the SQLSTATE.
async fn answer(client: &Client, sql: &str) -> String {
    let value = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
        _ => None,
    };
    match client.simple_query(sql).await {
        Ok(messages) => messages.iter().rev().find_map(value).unwrap_or_default(),
        Err(error) => error.code().expect("a SQL error").code().to_owned(),
    }
}

async fn run(client: &Client, statements: &[&str]) {
    for statement in statements {
        client.batch_execute(statement).await.unwrap_or_else(|error| panic!("{statement}: {error:?}"));
    }
}

async fn connect(front: &Front, options: &str) -> Client {
    let config = format!("host=127.0.0.1 port={} dbname=postgres {options}", front.addr.port());
    let (client, connection) = tokio_postgres::connect(&config, NoTls).await.expect("connected");
    tokio::spawn(connection);
    client
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reload_reaches_the_sessions_without_a_value_of_their_own() {
    let front = Front::start().await;
    let (admin, open, own) = (front.connect().await, front.connect().await, front.connect().await);
    run(&own, &["set work_mem = '4MB'"]).await;
    run(&open, &["begin", "set local work_mem = '1MB'"]).await;
    run(&admin, &["alter system set work_mem = 8192", "alter system set log_connections = on"]).await;
    assert_eq!(answer(&front.connect().await, WORK_MEM).await, "4096 4096 default");
    let stored =
        "select string_agg(concat_ws(' ', seqno, name, setting, applied), ', ') from pg_file_settings";
    assert_eq!(answer(&admin, stored).await, "1 work_mem 8192 t, 2 log_connections on t");
    assert_eq!(answer(&admin, "select count(*) from pg_db_role_setting").await, "0");

    run(&admin, &["begin read only", "select pg_reload_conf()", "rollback"]).await;
    assert_eq!(answer(&admin, "select pg_conf_load_time() > pg_postmaster_start_time()").await, "t");
    assert_eq!(answer(&open, WORK_MEM).await, "1024 8192 session");
    run(&open, &["commit"]).await;
    let new = front.connect().await;
    for client in [&admin, &open, &new] {
        assert_eq!(answer(client, WORK_MEM).await, "8192 8192 configuration file");
    }
    assert_eq!(answer(&open, "show log_connections").await, "off");
    assert_eq!(answer(&new, "show log_connections").await, "on");
    assert_eq!(answer(&own, WORK_MEM).await, "4096 8192 session");
    run(&own, &["reset work_mem"]).await;

    run(&admin, &["alter system reset all", "select pg_reload_conf()"]).await;
    assert_eq!(answer(&own, WORK_MEM).await, "4096 4096 default");
    assert_eq!(answer(&admin, stored).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_databases_and_clients_take_precedence() {
    let limits = Limits { log_min_duration: Some(Duration::from_secs(60)), ..Limits::default() };
    let front = Front::with(limits).await;
    let admin = front.connect().await;
    run(&admin, &["create role ann login"]).await;
    for (statement, options, wanted) in [
        ("alter role all set work_mem = 101", "", "101 101 global"),
        ("alter database postgres set work_mem = 102", "", "102 102 database"),
        ("alter role ann set work_mem = 103", "", "103 103 user"),
        ("alter role ann in database postgres set work_mem = 104", "", "104 104 database user"),
        ("select", "options='-c work_mem=105'", "105 105 client"),
    ] {
        run(&admin, &[statement]).await;
        let ann = connect(&front, &format!("user=ann {options}")).await;
        run(&admin, &["alter system set work_mem = 100", "select pg_reload_conf()"]).await;
        assert_eq!(answer(&ann, WORK_MEM).await, wanted);
    }
    for (value, wanted) in [("'77s'", "77s"), ("default", "1min")] {
        let alter = format!("alter system set log_min_duration_statement = {value}");
        run(&admin, &[&alter, "select pg_reload_conf()"]).await;
        assert_eq!(answer(&admin, "show log_min_duration_statement").await, wanted);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_take_effect_is_refused() {
    let front = Front::start().await;
    let client = front.connect().await;
    for (statement, wanted) in [
        ("alter system set nonsense = 1", "42704"),
        ("alter system reset nonsense", "42704"),
        ("alter system set app.tenant = 1", "42704"),
        ("alter system set work_mem = 'much'", "22023"),
        ("alter system set log_timezone = 'Nowhere/City'", "22023"),
        ("alter system set log_line_prefix = e'a\\nb'", "22023"),
        ("alter system set server_version = '16'", "55P02"),
        ("alter system set transaction_isolation = 'serializable'", "55P02"),
        ("alter system set sextant.as_of = 'yesterday'", "55P02"),
        ("alter system set max_connections = 7", "0A000"),
        ("alter system set log_destination = 'csvlog'", "0A000"),
        ("alter system set array_nulls = off", "0A000"),
        ("alter system set default_text_search_config = missing", "22023"),
        ("select 1; alter system reset all", "25001"),
        ("do $$ begin alter system reset all; end $$", "25001"),
        ("begin", ""),
        ("alter system reset all", "25001"),
        ("rollback", ""),
        ("select count(*) from pg_file_settings", "0"),
        ("alter system set wal_level = logical", ""),
        ("set app.tenant = 2", ""),
        ("alter system set app.tenant = 1", ""),
        ("create role ann; set role ann", ""),
        ("alter system set work_mem = 100", "42501"),
        ("alter system reset all", "42501"),
        ("select pg_reload_conf()", "42501"),
        ("select from pg_file_settings", "42501"),
        ("reset role; set default_transaction_read_only = on", ""),
        ("alter system reset wal_level", ""),
        ("select pg_reload_conf()", "t"),
    ] {
        assert_eq!(answer(&client, statement).await, wanted, "{statement}");
    }
    assert_eq!(answer(&front.connect().await, "show app.tenant").await, "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_settings_of_built_in_extensions_are_known() {
    let front = Front::start().await;
    let admin = front.connect().await;
    for (assignment, error) in [
        ("pg_trgm.similarity_threshold = 0.5", ""),
        ("pg_trgm.similarity_threshold = 2", "22023"),
        ("plpgsql.check_asserts = off", ""),
        ("hnsw.ef_search = 80", ""),
        ("pg_stat_statements.track = 'all'", ""),
        ("pg_stat_statements.track_utility = false", ""),
        ("pg_stat_statements.track = 'none'", "0A000"),
        ("pg_stat_statements.max = 100", "0A000"),
    ] {
        assert_eq!(answer(&admin, &format!("alter system set {assignment}")).await, error, "{assignment}");
    }
    run(&admin, &["create extension pg_trgm", "select pg_reload_conf()"]).await;
    let effects = "do 'begin assert false; end'; select show_limit()";
    assert_eq!(answer(&front.connect().await, effects).await, "0.5");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_port_is_the_one_that_the_engine_listens_on() {
    let front = Front::start().await;
    assert_eq!(answer(&front.connect().await, "show port").await, front.addr.port().to_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_of_pg_settings_acts_as_set() {
    let front = Front::start().await;
    let client = front.connect().await;
    run(&client, &["create role plain", "set role plain", "begin read only"]).await;
    let update = "update pg_settings set setting = $1 where name = $2";
    client.execute(update, &[&"1MB", &"work_mem"]).await.unwrap();
    assert_eq!(answer(&client, WORK_MEM).await, "1024 4096 session");
    assert_eq!(answer(&client, "rollback; show work_mem").await, "4MB");
    let doubled = "update pg_catalog.pg_settings s set setting = s.setting::int * 2 where name = 'work_mem'";
    assert_eq!(answer(&client, doubled).await, "8MB");
    run(&client, &["do $$ begin update pg_settings set setting = '2MB' where name = 'work_mem'; end $$"])
        .await;
    assert_eq!(answer(&client, "show work_mem").await, "2MB");
    let privileged = "update pg_settings set setting = 'all' where name = 'log_statement'";
    assert_eq!(answer(&client, privileged).await, "42501");
}
