//! Tests that prepared transactions keep their changes and locks across a crash and a failover.

use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{any_engine, connect_to, signal};
use tokio_postgres::Client;

use crate::kept_data::check;
use crate::replicas::{run, until};

async fn error_code(client: &Client, statement: &str) -> String {
    let error = client.batch_execute(statement).await.expect_err(statement);
    error.code().map_or_else(|| error.to_string(), |code| code.code().to_owned())
}

async fn prepare_some(client: &Client) {
    run(client, "create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0); create table u (n int)").await;
    run(client, "select pg_create_logical_replication_slot('changes', 'test_decoding')").await;
    // A temporary table prevents PREPARE only in a transaction that uses it.
    run(client, "create temp table scratch (n int) on commit delete rows").await;
    let transactions = [
        "begin; update t set n = 1 where id = 1; savepoint s; insert into t values (9, 9); rollback to s;
         savepoint s; insert into t values (4, 1); select pg_advisory_xact_lock(7); prepare transaction 'kept'",
        "begin; delete from t where id = 2; select from t where id = 3 for share; prepare transaction 'undone'",
        "begin; create table made as select 5 as n; alter table u add note text; prepare transaction 'ddl'",
    ];
    for transaction in transactions {
        run(client, transaction).await;
    }
}

async fn finish_them(client: &Client) {
    check(
        client,
        &[
            ("select gid from pg_prepared_xacts order by 1", "ddl\nkept\nundone"),
            ("table t order by id", "1|0\n2|0\n3|0"),
        ],
    )
    .await;
    run(client, "set lock_timeout = '100ms'").await;
    for blocked in [
        "update t set n = 2 where id = 1",
        "delete from t where id = 3",
        "insert into t values (4)",
        "table u",
        "select pg_advisory_lock(7)",
    ] {
        assert_eq!(error_code(client, blocked).await, "55P03", "{blocked}");
    }
    assert_eq!(error_code(client, "table made").await, "42P01");
    assert_eq!(error_code(client, "begin; prepare transaction 'kept'").await, "42710");
    for statement in [
        "create table other (n int)",
        "commit prepared 'kept'",
        "rollback prepared 'undone'",
        "commit prepared 'ddl'",
    ] {
        run(client, statement).await;
    }
    let changes = "select count(*) from pg_logical_slot_get_changes('changes', null, null) where data like 'table public.t:%'";
    check(client, &[(changes, "2")]).await;
    is_finished(client).await;
}

async fn is_finished(client: &Client) {
    let answers = [
        ("table t order by id", "1|1\n2|0\n3|0\n4|1"),
        ("select n, (select count(note) from u) from made", "5|0"),
        ("select count(*), pg_try_advisory_xact_lock(7) from pg_prepared_xacts", "0|t"),
    ];
    check(client, &answers).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_transactions_survive_crashes_of_the_whole_cluster() {
    let mut cluster = Cluster::started();
    prepare_some(&cluster.connect().await).await;
    for _ in 0..2 {
        cluster.kill_all();
        cluster.start(&[]);
    }
    finish_them(&cluster.connect().await).await;
    cluster.kill_all();
    cluster.start(&[]);
    is_finished(&cluster.connect().await).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_promoted_replica_finishes_the_transactions_of_the_dead_writer() {
    let mut volume = Volume::with_replicas(1, &[]);
    let replica = any_engine(volume.port() + 1).await;
    prepare_some(&volume.connect().await).await;
    until(&replica, "select count(*) from pg_class where relname = 'u'", "1").await;
    check(&replica, &[("select sum(n) from t", "0")]).await;
    signal(volume.engine().pid.expect("runs"), libc::SIGKILL);
    finish_them(&connect_to(volume.port() + 1).await).await;
    volume.stop();
}
