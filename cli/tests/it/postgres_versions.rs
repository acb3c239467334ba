//! Tests the PostgreSQL version of a volume on real processes, and the kept data folder of format 31.

use sextant_testkit::cluster::Cluster;

use crate::kept_data::{check, unpacked};

const VERSION: &str = "select sextant_postgres_version(), current_setting('server_version_num')::int / 10000";

#[tokio::test(flavor = "multi_thread")]
async fn a_new_volume_has_version_18_and_its_tables_pass_the_check() {
    let mut cluster = Cluster::new();
    cluster.start_with_env(&[], &[("SEXTANT_POSTGRES_VERSION".to_owned(), String::new())]);
    let objects = "create table t (a int, twice int generated always as (a * 2)); insert into t values (1), (null); \
                   alter table t add not null a not valid; create subscription s connection 'port=1' publication p \
                   with (connect = false, slot_name = none, streaming = parallel, run_as_owner = true)";
    let client = cluster.connect().await;
    client.batch_execute(objects).await.unwrap();
    client.batch_execute("create database other").await.unwrap();
    check(&client, &[(VERSION, "18|18"), ("select sum(size) from pg_ls_waldir()", "0")]).await;
    cluster.sextant(&["check"]).expect("the check finds nothing");
    check(&client, &[("select count(distinct dbid) > 1 from pg_stat_statements(false)", "t")]).await;

    let views = "create schema stats; create extension pg_stat_statements; \
                 create view slow as select calls from public.pg_stat_statements; \
                 create view reads as select shared_blk_read_time from public.pg_stat_statements(true); \
                 select public.pg_stat_statements_reset(); alter extension pg_stat_statements set schema stats";
    client.batch_execute(views).await.unwrap();
    let answers = [
        (
            "select (select count(*) >= 0 from slow), (select count(*) >= 0 from reads), count(*) from stats.pg_stat_statements_info",
            "t|t|1",
        ),
        (
            "select pg_get_viewdef('slow') ~ 'FROM stats.pg_stat_statements', to_regclass('public.pg_stat_statements')",
            "t|",
        ),
    ];
    check(&client, &answers).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_is_raised_only_if_its_dump_can_be_restored() {
    let mut cluster = Cluster::new();
    cluster.start(&["--postgres-version", "15"]);
    let objects = "create table parent (a int not null); create table child () inherits (parent); \
                   alter table child alter a drop not null; create view writes as select checkpoints_timed from pg_stat_bgwriter; \
                   create function timed() returns bigint begin atomic select checkpoints_timed from pg_stat_bgwriter; end; \
                   create function one() returns int return 1; create table whole (a int not null) partition by list (a); \
                   create table part partition of whole default; alter table part alter a add generated always as identity";
    let client = cluster.connect().await;
    client.batch_execute(objects).await.unwrap();
    let refusal =
        cluster.sextant(&["volume", "set-version", "18"]).expect_err("four objects stand in the way");
    for obstacle in [
        "public.child allows NULL",
        "view public.writes",
        "routine public.timed()",
        "public.part has its own identity",
    ] {
        assert!(refusal.contains(obstacle), "{refusal}");
    }
    check(&client, &[(VERSION, "15|15")]).await;

    client
        .batch_execute(
            "alter table child alter a set not null; drop view writes; drop function timed; drop table part",
        )
        .await
        .unwrap();
    cluster.sextant(&["volume", "set-version", "18"]).expect("the volume is raised");
    check(&cluster.connect().await, &[(VERSION, "18|18")]).await;
    cluster.sextant(&["volume", "set-version", "17"]).expect_err("a version cannot be lowered");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_31_keeps_its_version_and_its_constraints() {
    let mut cluster = unpacked("format-31.tar.gz", 24600);
    cluster.start(&[]);
    let client = cluster.connect().await;
    let constraints = "select conname, convalidated, conenforced, conperiod from pg_constraint where conrelid = 'rates'::regclass order by 1";
    let answers = [
        (VERSION, "18|18"),
        ("table rates", "1|[2027-01-01,2027-02-01)|-5|-10||infinity"),
        (
            constraints,
            "has_note|f|t|f\npositive|f|f|f\nrates_pkey|t|t|t\nrates_room_not_null|t|t|f\nrates_valid_not_null|t|t|f",
        ),
        ("select has_parameter_privilege('clerk', 'log_statement', 'set')", "t"),
    ];
    check(&client, &answers).await;
    let overlap =
        client.batch_execute("insert into rates (room, valid, note) values (1, '[2027-01-31,)', '')").await;
    assert_eq!(overlap.unwrap_err().code().map(|code| code.code()), Some("23P01"));
    cluster.sextant(&["check"]).expect("the check finds nothing");
}
