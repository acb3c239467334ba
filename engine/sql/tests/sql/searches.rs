//! Tests that searches through index methods read little more than their results.

use super::*;

/// Returns the rows that the scans of a query have fetched and rejected.
async fn rejected_rows(c: &mut Client, sql: &str) -> u64 {
    let plan = c.sql(&format!("explain (analyze, timing off) {sql}")).await;
    plan.lines()
        .filter_map(|line| line.trim().strip_prefix("Rows Removed by Filter: ")?.parse::<u64>().ok())
        .sum()
}

#[tokio::test]
async fn an_or_uses_the_indexes_of_its_branches() {
    let mut c = fresh().await;
    c.run(&[
        "create extension pg_trgm",
        "create table t (id int primary key, a text, b text)",
        "insert into t select n, nullif('a' || n || 'x', 'a78x'), 'b' || n / 2 || 'y' from generate_series(1, 3000) n",
        "create index on t using gin (a gin_trgm_ops)",
        "create index on t using gin (b gin_trgm_ops)",
        "analyze t",
    ])
    .await;
    for (condition, expected) in [
        ("a like '%a79x%' or b like '%b39y%'", "78\n79"),
        ("a like '%a79x%' or id = 79 or id = 5", "5\n79"),
        ("id > 78 and (b like '%b39y%' or a like '%a100x%' and id < 200)", "79\n100"),
    ] {
        let sql = format!("select id from t where {condition} order by id + 0");
        assert_eq!(c.sql(&sql).await, expected);
        assert!(rejected_rows(&mut c, &sql).await < 20, "{condition}");
    }
    // A branch that matches too many rows falls back to reading the table, and still returns only its own.
    assert_eq!(c.sql("select count(*) from t where a like '%' or b like '%b39y%'").await, "3000");
}

#[tokio::test]
async fn an_ordered_search_ends_at_its_distance_limit_and_needs_no_order_from_null() {
    for (extension, ty, method) in
        [("vector", "vector(2)", "hnsw (v vector_l2_ops)"), ("cube", "cube", "gist (v)")]
    {
        let mut c = fresh().await;
        let (value, near) = match extension {
            "vector" => ("array[n % 50, n / 50]::vector", "'[10, 10]'"),
            _ => ("cube(array[n % 50, n / 50])", "'(10, 10)'"),
        };
        c.run(&[
            &format!("create extension {extension}"),
            &format!("create table t as select n, {value}::{ty} as v from generate_series(0, 1999) n"),
            &format!("create index on t using {method}"),
            "analyze t",
            "set enable_seqscan = off",
        ])
        .await;
        let sql = format!("select n from t where v <-> {near} <= 1 order by v <-> {near} limit 9");
        assert_eq!(c.sql(&format!("select sum(n), count(*) from ({sql}) s")).await, "2550|5");
        assert!(rejected_rows(&mut c, &sql).await < 200, "{method}");
        let from_null = format!("select n from t where n % 2 = 0 order by v <-> (select null::{ty}) limit 9");
        assert_eq!(c.sql(&from_null).await.lines().count(), 9);
        assert!(rejected_rows(&mut c, &from_null).await < 200, "{method}");
    }
}

#[tokio::test]
async fn a_vector_search_reads_the_table_once_its_filter_has_rejected_many_rows() {
    let mut c = fresh().await;
    c.run(&[
        "create extension vector",
        "create table t as select n, array[n % 100, n / 100]::vector(2) as v from generate_series(0, 7999) n",
        "insert into t values (8000, null)",
        "create index on t using hnsw (v vector_l2_ops) with (m = 4, ef_construction = 8)",
        "set enable_seqscan = off",
    ])
    .await;
    let sql = "select n from t where n % 2000 = 0 order by v <-> '[0, 1]' limit 9";
    assert!(c.sql(&format!("explain {sql}")).await.contains("Order By"));
    assert_eq!(c.sql(sql).await, "0\n2000\n4000\n6000\n8000");
    let fetched = c.sql("select idx_tup_read from pg_stat_user_indexes").await;
    assert!(fetched.parse::<u32>().unwrap() < 3000, "{fetched}");
}

#[tokio::test]
async fn a_distance_limit_does_not_end_an_approximate_search_at_its_first_far_row() {
    let mut c = fresh().await;
    c.run(&[
        "create extension vector",
        "create table t as select n, array(select abs(hashint4(n * 16 + i)) % 100 / 100.0 from generate_series(1, 16) i)::vector(16) as v
         from generate_series(1, 900) n",
        "create index on t using ivfflat (v vector_l2_ops) with (lists = 20)",
        "analyze t",
        "set enable_seqscan = off",
    ])
    .await;
    let distance = format!("v <-> '[{}]'", ["0.5"; 16].join(","));
    let exact = c.sql(&format!("select n from t where {distance} < 1")).await.lines().count();
    let found = c
        .sql(&format!("select n from t where {distance} < 1 order by {distance} limit 200"))
        .await
        .lines()
        .count();
    assert!(exact > 100 && found * 10 >= exact * 9, "{found} of {exact}");
}
