//! Tests that each `sextant.debug_*` setting forces its execution path without changing the results.

use sextant_executor::vectorized::counters::{PARALLEL_WORKERS_STARTED, VECTORIZED_BATCHES};

use super::*;

async fn filled(store: &Arc<MemoryStore>, rows: u32) -> Client {
    let mut c = open(store).await;
    let insert = format!("insert into t select n, n % 5, 'row ' || n from generate_series(1, {rows}) n");
    c.run(&["create table t (id int primary key, k int, s text)", &insert]).await;
    c
}

/// Runs a query under one setting. Returns its sorted rows and the increase of `counter`.
async fn counted(c: &Client, setting: &str, query: &str, counter: impl Fn() -> u64) -> (Vec<String>, u64) {
    let mut c = Client::new(&c.db);
    c.sql(&format!("set sextant.{setting}")).await;
    let before = counter();
    let mut rows: Vec<String> = c.sql(query).await.lines().map(str::to_owned).collect();
    rows.sort();
    (rows, counter() - before)
}

/// Checks that a query takes a path under one setting and not under the other, with the same rows.
async fn switches(c: &Client, [on, off]: [&str; 2], query: &str, counter: impl Fn() -> u64) {
    let (with, without) = (counted(c, on, query, &counter).await, counted(c, off, query, &counter).await);
    assert!(with.1 > 0, "{on}: {query}");
    assert_eq!(without.1, 0, "{off}: {query}");
    assert!(!with.0.is_empty(), "{query}");
    assert_eq!(with.0, without.0, "{query}");
}

#[tokio::test]
async fn the_vectorized_executor_can_be_forced_and_forbidden() {
    for rows in [1, 3000] {
        let c = filled(&prepared_store(), rows).await;
        for query in [
            "select s from t where k = 1",
            "select k, count(*) from t group by k",
            "select sum(a.k) from t a join t b on a.k = b.id",
        ] {
            let settings = ["debug_vectorized = force", "debug_vectorized = off"];
            switches(&c, settings, query, || VECTORIZED_BATCHES.get() as u64).await;
        }
    }
}

#[tokio::test]
async fn parallel_workers_can_be_forced_and_forbidden() {
    for rows in [1, 7, 5000] {
        let c = filled(&prepared_store(), rows).await;
        let query = "select k, count(*), sum(id) from t group by k";
        switches(&c, ["debug_parallel = force", "debug_parallel = off"], query, || {
            PARALLEL_WORKERS_STARTED.get() as u64
        })
        .await;
    }
}

#[tokio::test]
async fn either_worker_setting_turns_parallel_scans_off() {
    let c = filled(&prepared_store(), 140_000).await;
    for setting in ["max_parallel_workers", "max_parallel_workers_per_gather"] {
        let mut c = Client::new(&c.db);
        c.sql(&format!("set {setting} = 0")).await;
        let plan = c.sql("explain analyze select sum(k) from t").await;
        assert!(plan.contains("Vectorized: true") && !plan.contains("Workers Launched"), "{plan}");
    }
}

#[tokio::test]
async fn analytical_queries_stay_vectorized_and_parallel_beyond_work_mem() {
    let mut c = filled(&prepared_store(), 9000).await;
    c.run(&["set work_mem = '64kB'", "set sextant.debug_parallel = force"]).await;
    for (query, spills) in [
        ("select upper(s), count(*), max(s), stddev(k) from t group by 1 order by 1 limit 3", true),
        ("select k, count(distinct md5(s)::uuid) from t group by 1 order by 1", true),
        ("select distinct s || k from t order by 1 desc limit 3", true),
        ("select sum(case when k > 0 then id / k end) from t where s ~ 'w'", false),
        ("select * from t order by reverse(s) limit 3", false),
    ] {
        c.sql("set sextant.debug_vectorized = off").await;
        let wanted = c.sql(query).await;
        c.sql("set sextant.debug_vectorized = force").await;
        let before = c.db.spill.bytes_written();
        assert_eq!(c.sql(query).await, wanted, "{query}");
        assert_eq!(c.db.spill.bytes_written() > before, spills, "{query}");
        let plan = c.sql(&format!("explain (analyze, costs off, timing off) {query}")).await;
        assert!(plan.contains("Workers Launched: 2") && plan.contains("on t (actual rows=9000 "), "{plan}");
    }
}

#[tokio::test]
async fn spilling_can_be_forced_and_forbidden() {
    for rows in [12, 2000] {
        let c = filled(&prepared_store(), rows).await;
        for query in [
            "select s from t order by s",
            "select distinct s from t",
            "select s, count(*) from t group by s",
            "select count(distinct s) from t",
            "select a.id, b.id from t a full join t b on a.s = b.s",
            "select a.id, b.id from t a join t b on a.k + b.k = 1 where a.id + 0 < 13 and b.id + 0 < 13",
            "select s from t intersect select s from t where k > 0",
            "select id from t where s in (select s from t where k > 0)",
            "select id, sum(k) over () from t",
            "with m as materialized (select s from t) select * from m union all select * from m",
        ] {
            switches(&c, ["debug_spill = force", "debug_spill = off"], query, || {
                c.db.spill.bytes_written() as u64
            })
            .await;
        }
    }
    let mut c = filled(&prepared_store(), 5000).await;
    c.run(&["set work_mem = '64kB'", "set sextant.debug_spill = off"]).await;
    let before = c.db.spill.bytes_written();
    c.sql("select s from t order by s").await;
    assert_eq!(c.db.spill.bytes_written(), before);
}

#[tokio::test]
async fn storage_filters_can_be_forced() {
    for rows in [1, 3000] {
        let store = prepared_store();
        let mut c = filled(&store, rows).await;
        let settings = ["debug_storage_filters = force", "debug_storage_filters = auto"];
        for query in ["select id from t where k = 1", "select count(*) from t where s like 'row 1%'"] {
            switches(&c, settings, query, || store.filtered_page_count()).await;
        }
        // The query divides by zero unless storage filters on the list first, so success proves that the
        // filter was pushed down. The list is too long for the planner to test it before the division.
        let guarded = "select count(*) from t where 1 / (k - 1) = 7 and k in (9, 10, 11, 12, 13, 14, 15, 16)";
        assert_eq!(c.err(guarded).await.sqlstate, "22012");
        c.sql("set sextant.debug_storage_filters = force").await;
        assert_eq!(c.sql(guarded).await, "0");
        // A page filtered by storage lacks the changes that are not durable yet.
        store.hold_vdl(true);
        c.begin(Isolation::ReadCommitted);
        c.sql("update t set k = 9 where id = 1").await;
        assert_eq!(c.sql("select id from t where k = 9").await, "1");
        store.hold_vdl(false);
        c.rollback();
    }
}

#[tokio::test]
async fn without_rewrites_a_plan_follows_the_query() {
    let mut c = filled(&prepared_store(), 100).await;
    c.run(&[
        "create table p (k int) partition by list (k)",
        "create table p1 partition of p for values in (1)",
        "create table p2 partition of p for values in (2)",
    ])
    .await;
    // Each case is a query, a fragment of its plan, and whether the fragment appears when rewrites are on.
    for (query, part, is_of_rewrite) in [
        ("select s from t where id = 7", "Index", true),
        ("select max(id) from t", "Index", true),
        ("delete from t where id = 0", "Index", true),
        ("select (select s from t b where b.id = a.k) from t a", "Index", true),
        ("with w as materialized (select s from t where id = 7) select * from w", "Index", true),
        ("select * from p where k = 1", "p2", false),
        ("select id from t a where exists (select from t b where b.k = a.id)", "Semi", true),
        ("select count(*) from t a, t b where a.s = b.s", "Hash", true),
    ] {
        let mut answers = Vec::new();
        for (setting, has_part) in [("on", is_of_rewrite), ("off", !is_of_rewrite)] {
            c.sql(&format!("set sextant.debug_rewrites = {setting}")).await;
            let plan = c.sql(&format!("explain {query}")).await;
            assert_eq!(plan.contains(part), has_part, "{setting}: {plan}");
            answers.push(c.sql(query).await);
        }
        assert_eq!(answers[0], answers[1], "{query}");
    }
}

#[tokio::test]
async fn a_group_comes_out_once_when_some_batches_go_by_rows_and_memory_is_full() {
    let mut c = fresh().await;
    // Vectors cannot hold NaN, so the first batch is processed row by row while the others could be vectorized.
    c.run(&[
        "create table t as select n % 3 as k, case n when 1 then 'NaN' else 1.0 end as v from generate_series(1, 6000) n",
        "set sextant.debug_vectorized = force",
        "set sextant.debug_parallel = off",
        "set sextant.debug_spill = force",
    ])
    .await;
    assert_eq!(c.sql("select k, sum(v) from t group by k order by k").await, "0|2000.0\n1|NaN\n2|2000.0");
}

#[tokio::test]
async fn a_condition_that_tells_equal_keys_apart_does_not_split_their_group() {
    let mut c = fresh().await;
    c.run(&["create table t (n numeric)", "insert into t values (1.0), (1.00), (2)"]).await;
    for rewrites in ["on", "off"] {
        c.sql(&format!("set sextant.debug_rewrites = {rewrites}")).await;
        c.check(&[
            ("select c from (select n, count(*) as c from t group by n) x where scale(n) = 1", "2"),
            (
                "select c from (select n, count(*) over (partition by n) as c from t) x where scale(n) = 1",
                "2",
            ),
        ])
        .await;
    }
}
