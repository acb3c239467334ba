//! Tests that a data folder in which release 0.2.0 left broken definitions and misplaced rows can be opened, and repaired by
//! following the advice of `sextant check`.

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use tokio_postgres::Client;

use crate::kept_data::{check as expect_rows, database, unpacked};

fn run(cluster: &Cluster, arguments: &[&str]) -> (Option<i32>, Value) {
    let (status, printed) = cluster.run(&[arguments, &["--output", "json"]].concat());
    (status.code(), serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error}: {printed}")))
}

fn findings(cluster: &Cluster) -> Vec<Value> {
    let (code, report) = run(cluster, &["check", "--quiet"]);
    let findings = report["findings"].as_array().expect("findings").clone();
    assert_eq!(report["unchecked"], Value::Array(Vec::new()), "{report:#}");
    assert_eq!(code, Some(i32::from(!findings.is_empty())), "{report:#}");
    findings
}

fn texts<'a>(all: &'a [Value], field: &str) -> Vec<&'a str> {
    all.iter().map(|one| one[field].as_str().expect(field)).collect()
}

async fn expect_refusal(client: &Client, statement: &str, object: &str) {
    let error = client.batch_execute(statement).await.expect_err(statement);
    let error = error.as_db_error().expect("an error of the server");
    assert_eq!(error.code().code(), "55000", "{statement}: {error}");
    assert!(error.message().contains(object), "{statement}: {error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn broken_definitions_fail_alone_and_the_check_repairs_them() {
    let mut cluster = unpacked("broken-0.2.0.tar.gz", 7300);
    cluster.start(&[]);
    let (postgres, shop) = (cluster.connect().await, database(&cluster, "shop").await);

    // Every row is readable, and partition bounds of type bigint were stored intact.
    let january = ("select id from readings where day < '2026-02-01' order by id", "1\n2\n2\n4");
    let bound = "select pg_get_expr(relpartbound, oid) from pg_class where relname = 'wide_1'";
    expect_rows(
        &postgres,
        &[
            january,
            (bound, "FOR VALUES FROM ('0') TO ('200')"),
            ("insert into big values (2) returning id", "2"),
        ],
    )
    .await;
    let rows =
        [("select word from words where g(word) = 5", "three"), ("select n from halves where n = 2", "2")];
    expect_rows(&shop, &rows).await;
    expect_refusal(&postgres, "insert into readings values (5, '2026-01-05')", "partition public.january")
        .await;
    expect_refusal(&postgres, "insert into other values (5, '2026-01-05')", "partition public.january").await;
    expect_refusal(&shop, "insert into words values ('two', 1)", "index public.words_by_f").await;
    expect_refusal(&shop, "insert into halves values (4)", "partition key of table public.halves").await;

    let (code, health) = run(&cluster, &["health"]);
    let named = texts(health["problems"].as_array().expect("problems"), "who").join("\n");
    assert!(code == Some(1) && named.contains("database shop, index public.tasks_open"), "{health:#}");

    let definitions = findings(&cluster);
    let objects = [
        "the bound of partition public.january",
        "the partition key of table public.halves",
        "index public.words_by_f",
        "index public.tasks_open",
        "the default of column history of table public.tasks",
    ];
    assert_eq!(texts(&definitions, "object"), objects);
    for finding in &definitions {
        let client = if finding["database"] == "shop" { &shop } else { &postgres };
        let repair = finding["repair"].as_str().expect("a repair");
        let repair = repair.replace("<its original bound>", "FROM ('2026-01-01') TO ('2026-02-01')");
        client.batch_execute(&repair).await.expect(&repair);
    }

    // With its bound restored, the January partition is missing one row and duplicates another's key.
    let rows = findings(&cluster);
    assert_eq!(texts(&rows, "kind"), ["wrong_partition", "wrong_partition"]);
    for repair in texts(&rows, "repair") {
        assert_eq!(postgres.execute(repair, &[]).await.expect(repair), 1, "{repair}");
    }
    drop((postgres, shop));
    cluster.stop();

    cluster.start(&[]);
    assert_eq!(findings(&cluster), Vec::<Value>::new());
    let placed = "select tableoid::regclass, id from readings order by id";
    expect_rows(&cluster.connect().await, &[(placed, "january|1\njanuary|2\nother|3\njanuary|4")]).await;
    let writes =
        [("insert into words values ('two') returning word, n", "two|1"), ("select n from halves_0", "2")];
    expect_rows(&database(&cluster, "shop").await, &writes).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repair_deletes_no_row_that_the_check_has_not_named() {
    let mut cluster = Cluster::started();
    let client = cluster.connect().await;
    let damage = "create table owners (id int primary key);
        create table orders (id int primary key, owner int references owners);
        create table lines (id int references orders on delete cascade);
        set session_replication_role = replica;
        insert into orders values (1, 7);
        insert into lines values (1);
        reset session_replication_role";
    client.batch_execute(damage).await.expect(damage);
    for (table, lines_left) in [("table public.orders", "1"), ("table public.lines", "0")] {
        let found = findings(&cluster);
        assert_eq!(texts(&found, "object"), [table]);
        client.batch_execute(texts(&found, "repair")[0]).await.expect("a repair");
        expect_rows(&client, &[("select count(*) from lines", lines_left)]).await;
    }
    assert_eq!(findings(&cluster), Vec::<Value>::new());
    drop(client);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_whose_constraint_cannot_run_is_reported_as_unchecked() {
    let mut cluster = Cluster::new();
    cluster.start(&[]);
    let script = "create table limits (n int);
        create function fits(int) returns bool language plpgsql as 'begin return not exists (select from limits); end';
        create table t (n int check (fits(n)));
        insert into t values (1);
        drop table limits";
    cluster.connect().await.batch_execute(script).await.expect(script);
    let (code, report) = run(&cluster, &["check", "--quiet"]);
    assert_eq!((code, &report["ok"]), (Some(1), &Value::Bool(false)), "{report:#}");
    assert!(report["unchecked"].to_string().contains("public.t"), "{report:#}");
}
