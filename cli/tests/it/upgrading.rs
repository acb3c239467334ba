//! Tests the migration of the catalog to format 16, and that every kind of object which it moves is intact before and after.

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{any_engine, signal, wait_for_log, wait_until};
use tokio_postgres::Client;

use crate::kept_data::{check, database, unpacked};
use crate::replicas::{run, text, until};

const IS_MIGRATED: &str = "select to_regclass('pg_rule') is not null";

/// Read-only queries about the objects of `kept/objects-0.2.0.sql`.
const OBJECTS: &[(&str, &str)] = &[
    (
        "select extname, extnamespace::regnamespace, obj_description(oid, 'pg_extension') from pg_extension
         where extname in ('hstore', 'pgcrypto') order by 1",
        "hstore|public|pairs\npgcrypto|ext|cryptographic functions",
    ),
    (
        "select collname, colliculocale, obj_description(oid, 'pg_collation') from pg_collation
         where collnamespace = 'public'::regnamespace order by 1",
        "by_number|und-u-kn-true|numbers by value\nbytes||",
    ),
    (
        "select name from part where name collate by_number > 'part 98' order by name collate by_number limit 2",
        "part 99\npart 100",
    ),
    (
        "select pg_get_indexdef('part_by_number'::regclass)",
        "CREATE INDEX part_by_number ON public.part USING btree (name COLLATE by_number)",
    ),
    (
        "select stxname, stxkeys, stxkind from pg_statistic_ext order by 1",
        "part_lengths|3|{d,f,m,e}\npart_pairs|1 3|{d}",
    ),
    ("select reltuples, obj_description(oid, 'pg_class') from pg_class where relname = 'part'", "200|parts"),
    ("select n_distinct from pg_stats where tablename = 'part' and attname = 'kind'", "7"),
    (
        "select 1 ~~~ 2, 1 ~~~ 3, operator(ext.%%) 8, 'fine'::mood::int, (select total(kind) from part)",
        "t|f|4|1|598",
    ),
    (
        "select oprname, oprowner::regrole, obj_description(oid, 'pg_operator') from pg_operator
         where oprname in ('~~~', '%%') and oprright = 'int'::regtype order by 1",
        "%%|maker|\n~~~|postgres|nearly equal",
    ),
    ("select castcontext from pg_cast where castsource = 'mood'::regtype", "a"),
    (
        "select rulename, ev_enabled from pg_rewrite where ev_class = 'item'::regclass order by 1",
        "keep|D\nlog_large|O",
    ),
    ("select evtname, evttags from pg_event_trigger", "views|{\"CREATE VIEW\"}"),
    (
        "select datcollate, shobj_description(oid, 'pg_database') from pg_database where datname = 'shop'",
        "en_US|sells",
    ),
    ("select findings from sextant_check_definitions()", "[]"),
];

/// Changes that show which rules and triggers fire. The foreign key and the partition's trigger are disabled.
const CHANGES: &[(&str, &str)] = &[(
    "begin; insert into item values (1, 999), (101, 1); delete from item where id = 1; insert into day values (1);
     create view seen as select 1; select id from item; select what from log order by 1; rollback",
    "101\nCREATE VIEW\nlarge 101",
)];

const SHOP: &[(&str, &str)] = &[
    ("select string_agg(name, ',' order by name) from ware", "a,A,ä,b,B"),
    ("select string_agg(extname, ',' order by extname) from pg_extension", "citext,plpgsql"),
    ("select reltuples from pg_class where relname = 'ware'", "5"),
];

const OWNER: &str = "select extowner::regrole from pg_extension where extname = 'pg_trgm'";

/// Runs an administration command, and returns whether it succeeded and what it printed.
fn sextant(cluster: &Cluster, words: &[&str]) -> (bool, String) {
    let (status, printed) = cluster.run(words);
    (status.success(), printed)
}

/// Finishes the upgrade while a storage node has not reported yet, as one that is still opening its data has not.
fn finish_upgrade_beside_a_late_node(cluster: &Cluster) {
    let node = cluster.role("segment")[0].pid.expect("the node runs");
    signal(node, libc::SIGSTOP);
    wait_until("the node is silent", || {
        cluster.status()["nodes"].as_array().expect("nodes").iter().any(|node| node["alive"] == false)
    });
    let mut command = cluster.start_process("finish", &["finish-upgrade", "--yes"], &[]);
    wait_for_log(&cluster.log("finish"), "waiting, because ");
    signal(node, libc::SIGCONT);
    assert!(command.ended().success());
    wait_for_log(&cluster.log("finish"), "raised");
}

async fn check_writer(cluster: &Cluster, is_migrated: &str) -> Client {
    let (client, shop) = (cluster.connect().await, database(cluster, "shop").await);
    check(&client, OBJECTS).await;
    check(&client, CHANGES).await;
    check(&shop, SHOP).await;
    check(&client, &[(IS_MIGRATED, is_migrated)]).await;
    check(&shop, &[(IS_MIGRATED, is_migrated)]).await;
    client
}

#[tokio::test(flavor = "multi_thread")]
async fn the_catalog_of_release_0_2_0_is_migrated_once_the_upgrade_is_finished() {
    let mut cluster = unpacked("objects-0.2.0.tar.gz", 23500);
    cluster.start(&["--replicas", "2"]);
    let writer = check_writer(&cluster, "f").await;
    run(&writer, "grant create on database postgres to maker").await;
    run(&writer, "set role maker; create extension pg_trgm schema ext; reset role").await;
    let before = text(&writer, "select clock_timestamp()").await;
    let replica = any_engine(cluster.port() + 2).await;
    // The old catalog format cannot store this object's owner, so it is shown as `postgres`.
    until(&replica, OWNER, "postgres").await;

    let (is_done, printed) = sextant(&cluster, &["finish-upgrade"]);
    assert!(!is_done && printed.contains("--yes"), "{printed}");
    finish_upgrade_beside_a_late_node(&cluster);
    check(&writer, &[(IS_MIGRATED, "f")]).await;
    let (is_done, printed) = sextant(&cluster, &["instance", "switchover", "--to", "engine-2"]);
    assert!(is_done, "{printed}");

    // The other replica keeps its session, and follows changes in the new tables.
    until(&replica, IS_MIGRATED, "t").await;
    check(&replica, OBJECTS).await;
    let writer = any_engine(cluster.port() + 1).await;
    run(&writer, "set role maker; drop extension pg_trgm; create extension pg_trgm schema ext; reset role")
        .await;
    run(&writer, "create operator <~> (leftarg = int, rightarg = int, function = near)").await;
    until(&replica, "select 1 <~> 2", "t").await;
    check(&replica, &[(OWNER, "maker")]).await;
    drop((writer, replica));

    cluster.stop();
    cluster.start(&["--replicas", "0"]);
    let writer = check_writer(&cluster, "t").await;
    check(
        &writer,
        &[(OWNER, "maker"), ("create table later (); select 'later'::regclass::oid < 20000", "t")],
    )
    .await;
    run(&writer, "create database copy template shop").await;
    check(&database(&cluster, "copy").await, SHOP).await;

    run(&writer, &format!("set sextant.as_of = '{before}'")).await;
    check(&writer, &[(IS_MIGRATED, "f"), (OWNER, "postgres")]).await;
    check(&writer, OBJECTS).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_cluster_starts_with_the_object_tables() {
    let mut cluster = Cluster::started();
    check(&cluster.connect().await, &[(IS_MIGRATED, "t")]).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_16_has_every_kind_of_object() {
    let mut cluster = unpacked("format-16.tar.gz", 23600);
    cluster.start(&[]);
    let answers = [
        ("select extowner::regrole from pg_extension where extname = 'pgcrypto'", "maker"),
        (
            "select attstattarget from pg_attribute where attrelid = 'part'::regclass and attname = 'name'",
            "50",
        ),
    ];
    check(&check_writer(&cluster, "t").await, &answers).await;
    cluster.stop();
}
