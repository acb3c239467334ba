//! The view `sextant_purge_holders`: each holder is listed, keeps dead rows, and ends with its command.

use tokio_postgres::Client;

use crate::front::harness::{Front, until_true};
use crate::front::raw::{Raw, query};

/// The holders other than the asking statement and the engine's own work.
const OTHERS: &str =
    "from sextant_purge_holders where pid is distinct from pg_backend_pid() and kind <> 'maintenance'";
const IS_PURGED: &str = "select n_dead_tup = 0 from pg_stat_user_tables where relname = 't'";

async fn texts(client: &Client, what: &str) -> Vec<String> {
    let rows = client.query(&format!("select {what} {OTHERS} order by 1"), &[]).await.unwrap();
    rows.iter().map(|row| row.get(0)).collect()
}

/// Runs the command of every holder, and waits until none is left.
async fn end_all(admin: &Client) {
    for command in texts(admin, "distinct command").await {
        admin.batch_execute(&command).await.unwrap_or_else(|error| panic!("{command}: {error:?}"));
    }
    until_true(admin, &format!("select count(*) = 0 {OTHERS}")).await;
}

async fn start() -> (Front, Client) {
    let front = Front::start().await;
    let admin = front.connect().await;
    let setup = "create table t as select generate_series(1, 5000) n; create table other (n int);
        create function opened() returns refcursor language plpgsql
        as $$ declare c refcursor = 'inside'; begin open c for table t; return c; end $$";
    admin.batch_execute(setup).await.unwrap();
    (front, admin)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_holder_of_a_session_is_named_and_ends_with_its_command() {
    let (front, admin) = start().await;
    for (statements, expected) in [
        ("begin isolation level repeatable read; select 1", "transaction snapshot"),
        ("begin; insert into other values (1)", "transaction written"),
        ("begin isolation level serializable; insert into other values (1)", "transaction snapshot written"),
        ("begin; declare report cursor for table t", "cursor report snapshot"),
        ("begin; select opened()", "cursor inside snapshot"),
        (
            "begin isolation level repeatable read; declare c cursor for table t; close c",
            "transaction snapshot",
        ),
        ("begin; select pg_export_snapshot()", "exported_snapshot snapshot"),
        ("begin; declare c cursor with hold for table t; commit; begin; select 1", ""),
        (
            "begin; insert into other values (1); prepare transaction 'it''s'",
            "prepared_transaction it's written",
        ),
        ("begin; prepare transaction E'a\\\\b\\n'", "prepared_transaction a\\b\n written"),
        ("select pg_create_logical_replication_slot('feed', 'test_decoding')", "slot feed"),
        ("select pg_create_logical_replication_slot('feed', 'test_decoding', true)", "slot feed"),
    ] {
        let session = front.connect().await;
        session.batch_execute(statements).await.unwrap();
        let described = "concat_ws(' ', kind, case when kind <> 'exported_snapshot' then name end,
            case when snapshot_lsn is not null then 'snapshot' end, case when transaction is not null then 'written' end)";
        assert_eq!(texts(&admin, described).await.join(", "), expected, "{statements}");
        end_all(&admin).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_snapshot_belongs_to_its_importer() {
    let (front, admin) = start().await;
    let (exporter, importer) = (front.connect().await, front.connect().await);
    exporter.batch_execute("begin").await.unwrap();
    let name: String = exporter.query_one("select pg_export_snapshot()", &[]).await.unwrap().get(0);
    let import = format!("begin isolation level repeatable read; set transaction snapshot '{name}'");
    admin.batch_execute("delete from t").await.unwrap();
    importer.batch_execute(&import).await.unwrap();
    exporter.batch_execute("commit").await.unwrap();
    admin.batch_execute("vacuum t").await.unwrap();
    let row = importer.query_one("select count(*), pg_backend_pid() from t", &[]).await.unwrap();
    assert_eq!(row.get::<_, i64>(0), 5000);
    assert_eq!(texts(&admin, "kind || pid").await, [format!("transaction{}", row.get::<_, i32>(1))]);
    end_all(&admin).await;
    until_true(&admin, IS_PURGED).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_snapshot_of_a_new_slot_is_listed_until_its_connection_ends() {
    let (front, admin) = start().await;
    let (mut consumer, _) = Raw::session(front.addr, &[("replication", "database")]).await;
    consumer.ask(&query("CREATE_REPLICATION_SLOT feed LOGICAL pgoutput EXPORT_SNAPSHOT")).await;
    admin.batch_execute("delete from t").await.unwrap();
    assert_eq!(texts(&admin, "kind").await, ["exported_snapshot", "slot"]);
    until_true(&admin, &format!("select bool_and(age > '0.5 s') {OTHERS}")).await;
    until_true(&admin, &format!("select not ({IS_PURGED})")).await;
    end_all(&admin).await;
    until_true(&admin, IS_PURGED).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_role_sees_that_a_session_holds_but_not_what() {
    let (front, admin) = start().await;
    let session = front.connect().await;
    session
        .batch_execute("begin; declare secret cursor for table t; select pg_export_snapshot()")
        .await
        .unwrap();
    admin.batch_execute("create role intern; set role intern").await.unwrap();
    let shown =
        "concat_ws(' ', kind, usename, datname, num_nonnulls(name, age, state, snapshot_lsn, command))";
    assert_eq!(
        texts(&admin, shown).await,
        ["cursor tester postgres 0", "exported_snapshot tester postgres 0"]
    );
    admin.batch_execute("reset role; grant pg_read_all_stats to intern; set role intern").await.unwrap();
    assert_eq!(
        texts(&admin, shown).await,
        ["cursor tester postgres 5", "exported_snapshot tester postgres 5"]
    );
}
