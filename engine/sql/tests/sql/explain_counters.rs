//! Tests the rows that EXPLAIN ANALYZE reports as removed, the strategies that it names, and what repeated runs of a plan keep.

use super::*;

const PATHS: [&str; 4] = [
    "debug_vectorized = off",
    "debug_vectorized = force",
    "debug_parallel = force",
    "debug_storage_filters = force",
];

async fn tables() -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, k int, s text, u uuid)",
        "insert into t select n, n % 10, 'row ' || n, md5((n % 10)::text)::uuid from generate_series(1, 3000) n",
        "create table d as select n as k, md5(n::text)::uuid as u, jsonb_build_object('n', n) as doc from generate_series(0, 4) n",
        "analyze",
    ])
    .await;
    c
}

async fn analyzed(c: &mut Client, sql: &str) -> String {
    c.sql(&format!("explain (analyze, costs off, timing off, summary off) {sql}")).await
}

/// Asserts that the plan has each of `lines`, apart from its indentation.
async fn assert_lines(c: &mut Client, sql: &str, lines: &[&str]) {
    let plan = analyzed(c, sql).await;
    for wanted in lines {
        assert!(plan.lines().any(|line| line.trim() == *wanted), "no line {wanted:?} for {sql}:\n{plan}");
    }
}

#[tokio::test]
async fn every_execution_path_counts_the_same_removed_rows() {
    let db = tables().await.db;
    for path in PATHS {
        let mut c = Client::new(&db);
        c.sql(&format!("set sextant.{path}")).await;
        for (sql, line) in [
            ("select * from t where k = 3", "Filter: 2700"),
            ("select count(*) from t where k = 3", "Filter: 2700"),
            ("select * from t where k = 3 and reverse(s) like '31%'", "Filter: 2970"),
            ("select * from t where k < 5 order by s limit 2", "Filter: 1500"),
            ("select count(*) from t where k = (select 3)", "Filter: 2700"),
            ("select s from t where id <= 100 and k = 3", "Filter: 90"),
            ("select s from t where id = 5 and k = 3", "Filter: 1"),
            ("select k from t group by k having count(*) > k * 100", "Filter: 7"),
            ("select count(*) from t left join d using (k) where coalesce(d.k, 0) < 4", "Filter: 300"),
            ("select count(*) from t join d on t.k = d.k and t.id + d.k > 100", "Join Filter: 50"),
            ("select count(d.k) from t left join d on t.k = d.k and t.id + d.k > 100", "Join Filter: 50"),
            ("select * from d a, d b where a.k < b.k", "Join Filter: 15"),
            ("select (select count(*) from t where t.k <= d.k) from d", "Filter: 2100"),
            ("update t set s = s where k = 3", "Filter: 2700"),
        ] {
            assert_lines(&mut c, sql, &[&format!("Rows Removed by {line}")]).await;
        }
    }
}

#[tokio::test]
async fn rows_that_storage_omits_count_once_when_a_chunk_falls_back() {
    let mut c = fresh().await;
    c.run(&[
        "create table n as select g % 10 as k, case when g in (4003, 9993) then 'NaN' else 1.0 end as v \
         from generate_series(1, 10000) g",
        "set sextant.debug_storage_filters = force",
    ])
    .await;
    for parallel in ["off", "force"] {
        c.sql(&format!("set sextant.debug_parallel = {parallel}")).await;
        for sql in ["select sum(v) from n where k = 3", "select v from n where k = 3 and v > 0 order by v"] {
            assert_lines(&mut c, sql, &["Rows Removed by Filter: 9000"]).await;
        }
    }
}

#[tokio::test]
async fn a_tid_constant_is_shown_as_a_tid() {
    let mut c = tables().await;
    let plan = analyzed(&mut c, "select id from t where ctid <> '(1,2)'").await;
    assert!(plan.contains("<> '(1,2)'::tid)"), "{plan}");
    assert_lines(&mut c, "select id from t where ctid = '(1,2)'", &["TID Cond: (ctid = '(1,2)'::tid)"]).await;
}

#[tokio::test]
async fn only_the_structured_formats_report_that_no_row_was_removed() {
    let mut c = tables().await;
    let sql = "select * from t where k >= 0";
    assert!(!analyzed(&mut c, sql).await.contains("Removed"));
    assert!(
        c.sql(&format!("explain (analyze, format json) {sql}"))
            .await
            .contains("\"Rows Removed by Filter\": 0")
    );
    assert!(!c.sql(&format!("explain (format json) {sql}")).await.contains("Removed"));
}

#[tokio::test]
async fn a_recheck_is_counted_apart_from_the_filter() {
    let mut c = fresh().await;
    c.run(&[
        "create table g (id int, doc jsonb)",
        "insert into g select n, jsonb_build_object('c', n) from generate_series(1, 3000) n",
        r#"insert into g values (1, '{"a": [{"x": 1}, {"y": 2}]}'), (2, '{"a": [{"x": 1, "y": 2}]}'), (3, '{"a": [{"x": 1, "y": 2}]}')"#,
        "create index on g using gin (doc)",
    ])
    .await;
    let sql = r#"select id from g where doc @> '{"a": [{"x": 1, "y": 2}]}' and id <> 2"#;
    assert_lines(&mut c, sql, &["Rows Removed by Index Recheck: 1", "Rows Removed by Filter: 1"]).await;
}

#[tokio::test]
async fn adaptive_nodes_are_named_after_what_ran() {
    let mut c = tables().await;
    let join =
        |rows: u32| format!("select s from generate_series(1, (select {rows})) n left join t on t.id = n");
    let (few, many) = (analyzed(&mut c, &join(3)).await, analyzed(&mut c, &join(30_000)).await);
    assert!(few.starts_with("Nested Loop Left Join") && !few.contains("Seq Scan"), "{few}");
    assert!(many.starts_with("Hash Left Join") && many.contains("Seq Scan on t (actual rows=3000"), "{many}");
    let both = "select (select count(s) from generate_series(1, g) n left join t on t.id = n) from unnest('{3, 30000}'::int[]) g";
    assert_lines(&mut c, both, &["Adaptive: switched between index lookups and a hash table"]).await;
    let plan =
        analyzed(&mut c, "select s from t where id = any (array(select generate_series(1, 2000)))").await;
    assert!(plan.starts_with("Seq Scan on t") && plan.contains("Fallback From: Index Scan"), "{plan}");
}

#[tokio::test]
async fn repeated_runs_read_an_unchanged_side_a_bounded_number_of_times() {
    let mut c = tables().await;
    c.run(&["create table e as select n as a, n + 1 as b from generate_series(1, 2000) n", "analyze e"])
        .await;
    for sql in [
        "with recursive r (n) as (select 1 union all select b from r join e on a = n) select count(*) from r",
        "with recursive r (n) as (select 1 union all select b from r left join e on a = n where n > 0) select count(*) from r",
        "select (select max(b) from generate_series(id, id + 1) n left join e on a = n) from t",
        "select * from t, lateral (select count(*) from generate_series(id, id + 1) n left join e on a = n) x",
        "select (with c as materialized (select max(b) m from generate_series(id, id + 1) n left join e on a = n) select m from c) from t",
    ] {
        let plan = analyzed(&mut c, sql).await;
        let scan = plan.lines().find(|line| line.contains("Seq Scan on e")).expect(&plan);
        let loops: u32 = scan.split_once("loops=").expect(&plan).1.trim_end_matches(')').parse().unwrap();
        assert!(loops <= 6 && plan.contains("Hash Table Reuses"), "{sql}:\n{plan}");
    }
}

#[tokio::test]
async fn a_sort_below_distinct_on_keeps_few_rows_of_each_group() {
    let mut c = tables().await;
    c.sql("set work_mem = '64kB'").await;
    let before = c.db.spill.bytes_written();
    let sql = "select sum(id), min(s) from (select distinct on (k) id, s from t order by k, id desc) latest";
    assert_eq!(c.sql(sql).await, "29955|row 2991");
    assert_eq!(c.db.spill.bytes_written(), before);
}

#[tokio::test]
async fn the_bound_of_a_top_n_sort_reaches_the_inputs_of_an_append() {
    let mut c = fresh().await;
    c.sql("create table n as select generate_series(1, 5000) as id").await;
    let plan = analyzed(&mut c, "select id from n union all select id from n order by id limit 3").await;
    let rows = plan.split_once("Append (actual rows=").expect(&plan).1.split(' ').next().unwrap();
    assert!(rows.parse::<u32>().unwrap() < 5000, "{plan}");
}

#[tokio::test]
async fn a_side_that_exceeds_the_memory_limit_is_not_kept() {
    let mut c = tables().await;
    c.run(&["set work_mem = '64kB'", "set hash_mem_multiplier = 1"]).await;
    for join in ["join", "left join"] {
        let sql = format!(
            "with recursive r (n, s) as (select 1, '' union all select n + 1, t.s from r {join} t on t.id + 0 = n where n < 12) \
             select count(*), max(s) from r"
        );
        c.db.spill.reset_counters();
        assert_eq!(c.sql(&sql).await, "12|row 9");
        assert!(c.db.spill.peak_memory_bytes() < 160 << 10, "{}", c.db.spill.peak_memory_bytes());
        assert_eq!(c.db.spill.current_files_and_bytes(), (0, 0));
        assert!(!analyzed(&mut c, &sql).await.contains("Hash Table Reuses"));
    }
}

#[tokio::test]
async fn joins_stay_vectorized_below_any_consumer_and_with_any_type() {
    let mut c = tables().await;
    c.sql("create function twice(int) returns int language sql immutable as 'select $1 * 2'").await;
    for sql in [
        "select doc, count(*) from t join d using (u) group by 1",
        "select string_agg(s, ',') from t join d using (k)",
        "select s, doc from t join d using (k) order by s",
        "select sum(twice(id + 1)) from t join (values (1), (2)) v (k) using (k)",
        "select count(*) from t where not exists (select from d where d.k = t.k and d.k < t.id)",
    ] {
        let plan = analyzed(&mut c, sql).await;
        assert_eq!(plan.matches("Vectorized: true").count(), 2, "{sql}:\n{plan}");
    }
}

#[tokio::test]
async fn a_volatile_side_is_computed_in_each_run() {
    let mut c = tables().await;
    c.sql("create sequence q").await;
    let side = "(select nextval('q') as n, 1 as k) v";
    let sql = format!(
        "select (select max(n) from d left join {side} using (k) where d.k <= g) from generate_series(1, 4) g"
    );
    assert_eq!(c.sql(&sql).await, "1\n2\n3\n4");
}
