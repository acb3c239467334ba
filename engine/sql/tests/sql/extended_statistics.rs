//! Tests of estimates with the statistics of CREATE STATISTICS.

use super::*;

/// The city determines the country.
async fn addresses(store: &Arc<MemoryStore>, kinds: &str) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table addresses (city int, country text, floor int)",
        "insert into addresses select n % 50, 'c' || n % 25, n % 7 from generate_series(1, 7000) n",
        &format!("create statistics places {kinds} on city, country from addresses"),
        "analyze addresses",
    ])
    .await;
    c
}

async fn rows(c: &mut Client, query: &str) -> u32 {
    let plan = c.sql(&format!("explain {query}")).await;
    plan.split_once("rows=").unwrap().1.split(' ').next().unwrap().parse().unwrap()
}

const BOTH: &str = "select * from addresses where city = 3 and country = 'c3'";
const GROUPS: &str = "select city, country from addresses group by 1, 2";

#[tokio::test]
async fn each_kind_corrects_its_estimates() {
    for (kinds, both, groups) in
        [("(dependencies)", 140, 1250), ("(mcv)", 140, 1250), ("(ndistinct)", 6, 50), ("", 140, 50)]
    {
        let mut c = addresses(&prepared_store(), kinds).await;
        assert_eq!((rows(&mut c, BOTH).await, rows(&mut c, GROUPS).await), (both, groups), "{kinds}");
    }
}

#[tokio::test]
async fn common_combinations_serve_any_condition() {
    let mut c = addresses(&prepared_store(), "").await;
    for (condition, wanted) in [
        ("city = 3 and country = 'c4'", 1),
        ("city < 5 and country in ('c1', 'c20')", 140),
        ("city = 3 or country = 'c3'", 280),
        ("city = 3 and floor = 1 and country = 'c3'", 20),
    ] {
        assert_eq!(
            rows(&mut c, &format!("select * from addresses where {condition}")).await,
            wanted,
            "{condition}"
        );
    }
}

#[tokio::test]
async fn they_survive_a_restart_and_end_with_their_object_or_column_type() {
    let store = prepared_store();
    addresses(&store, "").await;
    for (change, wanted) in
        [("select", 140), ("drop statistics places", 6), ("alter table addresses alter city type bigint", 1)]
    {
        let mut c = open(&store.branch()).await;
        c.sql(change).await;
        assert_eq!(rows(&mut c, BOTH).await, wanted, "{change}");
        c.sql("drop table addresses").await;
    }
}

#[tokio::test]
async fn pg_stats_ext_shows_them() {
    let mut c = addresses(&prepared_store(), "").await;
    let query = "select attnames, n_distinct, dependencies, most_common_vals[1:2], most_common_freqs[1] from pg_stats_ext";
    assert_eq!(
        c.sql(query).await,
        r#"{city,country}|{"1, 2": 50}|{"1 => 2": 1.000000}|{{1,c1},{2,c2}}|0.02"#
    );
}

#[tokio::test]
async fn a_type_change_must_leave_their_expressions_valid() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int, b int)",
        "create statistics s on (a + b), a from t",
        "alter table t alter b type bigint",
    ])
    .await;
    assert_eq!(c.err("alter table t alter b type text").await.sqlstate, "42883");
}

#[tokio::test]
async fn those_of_a_partitioned_table_apply_to_its_partitions() {
    let mut c = fresh().await;
    c.run(&[
        "create table addresses (city int, country text, floor int) partition by list (floor)",
        "create table all_floors (floor int, country text, city int)",
        "alter table addresses attach partition all_floors default",
        "insert into addresses select n % 50, 'c' || n % 25, n % 7 from generate_series(1, 7000) n",
        "create statistics places on city, country from addresses",
        "analyze addresses",
    ])
    .await;
    assert_eq!((rows(&mut c, BOTH).await, rows(&mut c, GROUPS).await), (140, 50));
}
