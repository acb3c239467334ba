//! Tests what the consumers of Sextant's slots rely on.

use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::wait_until;

use crate::harness::{Database, Migration, Servers, Source};

const CREATE_SLOT: &str = "select pg_create_logical_replication_slot('s', 'test_decoding')";
const CONSUME: &str = "select min(lsn) from pg_logical_slot_get_changes('s', null, null)";

#[test]
#[ignore = "ci tier"]
fn restart_lsn_stays_below_unconfirmed_changes_across_a_crash() {
    let mut cluster = Cluster::started();
    let database = Database::at(cluster.port());
    let is_below =
        |lsn: &str| database.sql(&format!("select restart_lsn < '{lsn}' from pg_replication_slots")) == "t";
    database.sql("create table t (n int)");
    database.sql(CREATE_SLOT);
    let early = database.session();
    early.sql("begin; insert into t values (1)");
    database.sql("insert into t values (2)");
    database.sql(CONSUME);
    early.sql("commit");
    let change = database.sql("select min(lsn) from pg_logical_slot_peek_changes('s', null, null)");
    assert!(is_below(&change));
    cluster.kill_all();
    cluster.start(&[]);
    assert!(is_below(&change));
    assert_eq!(database.sql(CONSUME), change);
    wait_until("restart_lsn advances", || {
        database.sql("insert into t values (3)");
        assert!(is_below(&database.sql(CONSUME)));
        !is_below(&change)
    });
    cluster.stop();
}

#[test]
fn a_slot_belongs_to_its_database() {
    let mut volume = Volume::started();
    let own = Database::at(volume.port());
    let other = own.create("other", "");
    other.sql("begin; create table prepared (); prepare transaction 'unrelated'");
    let open = other.session();
    open.sql("begin; create table running ()");
    own.sql(CREATE_SLOT);
    open.sql("commit");
    other.sql("commit prepared 'unrelated'");
    for function in ["get_changes", "peek_changes", "get_binary_changes", "peek_binary_changes"] {
        other.refuses(
            &format!("select pg_logical_slot_{function}('s', null, null)"),
            "not created in this database",
        );
    }
    other.refuses(
        "select pg_replication_slot_advance('s', pg_current_wal_lsn())",
        "not created in this database",
    );
    own.sql("select pg_replication_slot_advance('s', pg_current_wal_lsn())");
    // PostgreSQL allows this too.
    other.sql("select pg_drop_replication_slot('s')");
    volume.stop();
}

#[test]
#[ignore = "ci tier"]
fn version_18_subscribes_whatever_version_is_reported() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    for version in [15, 17] {
        let Migration { from: theirs, to: ours, .. } = servers.create(&format!("reports_{version}"));
        ours.sql(&format!(
            "alter role all set sextant.postgres_version = {version}; create table t (n int primary key);
            insert into t values (1); create publication p for table t"
        ));
        theirs.sql("create table t (n int primary key)");
        theirs.sql(&format!("create subscription s{version} connection $${}$$ publication p", ours.url()));
        theirs.wait_for("select n = 1 from t");
        ours.sql("update t set n = 2");
        theirs.wait_for("select n = 2 from t");
        theirs.sql(&format!("drop subscription s{version}"));
    }
}
