//! Tests the messages of slots against PostgreSQL's, the life of slots, and their clients.

use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{connect_to, installed, skip};

use super::{CHANGES, Database, SCHEMA, postgres};

const PUBLICATIONS: &str = "create publication everything for all tables;
    create publication chosen for table filtered (id, shown) where (id > 10), parts with (publish_via_partition_root);
    create publication inserts for table filtered (id, shown) where (id < 5), whole with (publish = 'insert');";

const ALL_OF_WAL2JSON: &str = "'include-pk', '1', 'include-not-null', '1', 'include-column-positions', '1'";

/// Returns the messages of `pgoutput` in hexadecimal, with names instead of OIDs, and without LSNs, transaction IDs and times.
fn pgoutput(database: &Database, options: &str) -> Vec<String> {
    let names = database.sql(
        "select lpad(to_hex(oid::int8), 8, '0'), relname from pg_class where relnamespace = 'public'::regnamespace
         union all select lpad(to_hex(oid::int8), 8, '0'), typname from pg_type where typnamespace = 'public'::regnamespace",
    );
    let sql = format!(
        "select encode(data, 'hex') from pg_logical_slot_peek_binary_changes('pgoutput', null, null, 'proto_version', '1', {options})"
    );
    // An OID is replaced only where one can stand, which for a user's type is before the modifier -1.
    let named = |text: &str, after: &str| {
        let replace = |text: String, (oid, name): (&str, &str)| text.replace(&format!("{oid}{after}"), name);
        names.lines().filter_map(|line| line.split_once('|')).fold(text.to_owned(), replace)
    };
    let normalized = |message: &str| match message.split_at(2) {
        (kind @ ("42" | "43"), rest) => format!("{kind} and {} digits", rest.len()),
        ("4d", rest) => format!("4d{}{}", &rest[..2], &rest[18..]),
        ("54", rest) => format!("54{}{}", &rest[..10], named(&rest[10..], "")),
        ("52", rest) => format!("52{}{}", named(&rest[..8], ""), named(&rest[8..], "ffffffff")),
        (kind, rest) => format!("{kind}{}{}", named(&rest[..8], ""), &rest[8..]),
    };
    database.sql(&sql).lines().map(normalized).collect()
}

fn text_changes(database: &Database, slot: &str, options: &str) -> Vec<String> {
    database
        .sql(&format!("select data from pg_logical_slot_peek_changes('{slot}', null, null, {options})"))
        .lines()
        .map(str::to_owned)
        .collect()
}

#[track_caller]
fn assert_same_messages([theirs, ours]: [Vec<String>; 2], what: &str) {
    assert!(theirs.len() > 5, "{what}: {theirs:?}");
    for (n, (theirs, ours)) in theirs.iter().zip(&ours).enumerate() {
        assert!(theirs == ours, "{what}, message {n}:\nPostgreSQL: {theirs:.3000}\nSextant:    {ours:.3000}");
    }
    assert_eq!(theirs.len(), ours.len(), "{what}");
}

#[test]
fn the_messages_equal_those_of_postgresql() {
    let Some((_postgres, judge)) = postgres() else { return };
    // PostgreSQL 15.19 and later load only the listed plugins. Earlier versions reject the setting.
    judge.try_sql("alter database postgres set output_plugin_libraries = pgoutput, test_decoding, wal2json");
    let mut volume = Volume::started();
    let both = [judge, Database::of(&volume)];
    let create = |plugin: &str| format!("select pg_create_logical_replication_slot('{plugin}', '{plugin}')");
    let mut has_wal2json = true;
    for database in &both {
        database.sql(&format!("{SCHEMA}{PUBLICATIONS}{}; {}", create("pgoutput"), create("test_decoding")));
        has_wal2json &= database.try_sql(&create("wal2json")).0;
        database.sql(CHANGES);
        database.sql("begin; alter table filtered add more int default 7; insert into filtered values (40); alter table filtered drop secret; delete from filtered; commit");
    }
    for names in ["everything", "chosen", "chosen,inserts"] {
        for more in ["'messages', 'on'", "'binary', 'on'"] {
            let options = format!("'publication_names', '{names}', {more}");
            assert_same_messages(both.each_ref().map(|database| pgoutput(database, &options)), &options);
        }
    }
    let readable =
        |database| text_changes(database, "test_decoding", "'include-xids', '0', 'skip-empty-xacts', '1'");
    assert_same_messages(both.each_ref().map(readable), "test_decoding");
    if !has_wal2json {
        skip("wal2json is not installed");
    }
    // In format 1, wal2json 2.5 writes invalid JSON for a message that is not transactional.
    let first =
        ["'format-version', '1'", "'pretty-print', '1'", "'write-in-chunks', '1', 'include-typmod', '0'"];
    let mut formats = first.map(|format| format!("{format}, 'filter-msg-prefixes', 'alone'")).to_vec();
    formats.push("'format-version', '2'".to_owned());
    for format in formats.iter().filter(|_| has_wal2json) {
        for options in [
            format.clone(),
            format!("{format}, {ALL_OF_WAL2JSON}, 'filter-tables', '*.whole,public.Keyed\\ by\\ index'"),
        ] {
            assert_same_messages(
                both.each_ref().map(|database| text_changes(database, "wal2json", &options)),
                &options,
            );
        }
    }
    // A rewrite changes no rows. It comes last, because PostgreSQL's wal2json reports its empty transactions.
    for database in &both {
        database.sql("vacuum full filtered, parts, whole");
    }
    assert_same_messages(both.each_ref().map(readable), "after VACUUM FULL");
    volume.stop();
}

const CHANGED: &str =
    "select count(*) filter (where data like 'table%') from pg_logical_slot_get_changes('s', null, null)";

#[tokio::test(flavor = "multi_thread")]
async fn a_slot_has_whole_transactions_in_commit_order_after_a_crash() {
    if !installed("psql") {
        return;
    }
    let mut cluster = Cluster::started();
    let (database, early, late) = (Database::of(&cluster), cluster.connect().await, cluster.connect().await);
    early.batch_execute("create table t (n int primary key, body text)").await.unwrap();
    early.batch_execute("begin; insert into t values (-1)").await.unwrap();
    let creation = tokio::spawn(async move {
        late.batch_execute("select pg_create_logical_replication_slot('s', 'test_decoding')").await
    });
    database.wait_for("select count(*) = 1 from pg_replication_slots");
    assert!(!creation.is_finished(), "the slot waits for the open transaction");
    early.batch_execute("insert into t values (-2); commit").await.unwrap();
    creation.await.unwrap().unwrap();
    // This transaction has pieces in several segments, and commits after one that started later.
    let pieces = "insert into t select n, repeat('x', 1000) from generate_series";
    early.batch_execute(&format!("begin; {pieces}(1, 6000) n; savepoint s; {pieces}(6001, 7000) n; rollback to s; insert into t values (7001)")).await.unwrap();
    database.sql("insert into t values (0)");
    assert_eq!(database.sql(CHANGED), "1");
    early.batch_execute("commit").await.unwrap();
    early.batch_execute(&format!("begin; {pieces}(8001, 9000) n")).await.unwrap();
    cluster.kill_all();
    cluster.start(&[]);
    assert_eq!([database.sql(CHANGED), database.sql(CHANGED)], ["6001", "0"]);
    cluster.stop();
}

#[test]
fn an_abandoned_slot_is_lost_at_its_limit_and_its_space_is_reused() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::with_replicas(0, &["--slot-bytes-max", "4000000"]);
    let database = Database::of(&volume);
    database.sql("select pg_create_logical_replication_slot(name, 'test_decoding') from unnest('{s,abandoned}'::name[]) name");
    let megabyte =
        "select count(pg_logical_emit_message(true, 'p', repeat('x', 1000))) from generate_series(1, 1000);
        select count(*) from pg_logical_slot_get_changes('s', null, null);";
    for _ in 0..20 {
        assert_eq!(database.sql(megabyte), "1000\n1002");
    }
    assert_eq!(
        database.sql("select slot_name, wal_status from pg_replication_slots order by 1"),
        "abandoned|lost\ns|reserved"
    );
    database
        .refuses("select pg_logical_slot_get_changes('abandoned', null, null)", "can no longer get changes");
    database.wait_for("pg_database_size('postgres') < 10000000");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_has_no_slots_and_its_subscriptions_are_disabled() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let publisher = Database::of(&volume);
    let subscriber = publisher.create("mirror");
    publisher.sql("create table t (n int primary key); create publication everything for all tables; insert into t values (1)");
    subscriber.sql("create table t (n int primary key)");
    subscriber.subscribe("mirror", &publisher, "");
    subscriber.wait_until_equal_to(&publisher);
    volume.sextant(&["clone", volume.name(), "--to", "without-slots"]).expect("cloned");
    let (engine, port) = volume.engine_for("without-slots", "without-slots", 1, &["--must-exist"]);
    connect_to(port).await;
    let state =
        "select count(*) from pg_replication_slots; select subenabled, subslotname from pg_subscription";
    assert_eq!([Database::at(port, "mirror").sql(state), subscriber.sql(state)], ["0\nf|", "1\nt|mirror"]);
    engine.stop();
    volume.stop();
}

#[test]
fn the_statements_of_debezium_are_answered() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let database = Database::of(&volume);
    database.sql("create table t (n int primary key); create role plain login; create role cdc login replication; grant create on database postgres to cdc");
    database
        .with("user=plain replication=database")
        .refuses("IDENTIFY_SYSTEM", "must be superuser or replication role");
    database.with("user=plain").refuses(
        "select pg_create_logical_replication_slot('s', 'pgoutput')",
        "must be superuser or replication role",
    );
    let answers = database.with("replication=database").sql(include_str!("debezium.sql"));
    for expected in ["logical", "debezium|pgoutput|logical|f", "public|t", "\nd\n"] {
        assert!(answers.contains(expected), "{expected}: {answers}");
    }
    volume.stop();
}
