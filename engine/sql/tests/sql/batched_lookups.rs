//! Tests that index lookups in batches, and the vectorized operators above them, return what the row executor returns.

use super::*;

const PATHS: [&str; 3] = ["debug_vectorized = auto", "debug_vectorized = force", "debug_parallel = force"];

/// Creates 300 rows in `l`, of which some have equal, NULL or unmatched keys, and 20,000 in `r`, with 20 for each `k`.
async fn tables() -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create table l as select n as id, nullif(n * 7 % 250 * 5, 35)::bigint as k, 'name ' || n * 3 as s \
         from generate_series(1, 300) n",
        "insert into l values (301, 5000000000, null)",
        "create table r (id int primary key, k int, v int, s text, price numeric(8, 2), tag char(5))",
        "insert into r select n, n % 1000, n / 1000, 'Name ' || n, n % 97 * 0.25, 't' || n % 3 \
         from generate_series(1, 20000) n",
        "create index on r (k, v)",
        "create index on r (lower(s))",
        "analyze",
    ])
    .await;
    c
}

const QUERIES: [&str; 12] = [
    "select l.id, r.id, r.s from l join r on r.k = l.k",
    "select l.id, r.s from l join r on r.id = l.k",
    "select l.id, r.v from l join r on r.k = l.k",
    "select l.id, r.id from l join r on lower(r.s) = l.s",
    "select l.id, r.price from l left join r on r.k = l.k and r.id % 7 = l.id % 9",
    "select l.id, r.s from l left join r on r.k = l.k and r.v = 3",
    "select id from l where exists (select from r where r.k = l.k)",
    "select id from l where exists (select from r where r.k = l.k and r.id > l.id * 100)",
    "select id from l where not exists (select from r where r.k = l.k and r.id > l.id * 100)",
    "select l.id, x.s from l, lateral (select s from r where r.k = l.k and price > 20) x",
    "select r.tag, count(*), sum(r.price * l.id), max(r.s) from l join r on r.k = l.k group by 1",
    "select t.name, avg(r.price) from l join r on r.k = l.k \
     left join (values (1, 'one'), (2, 'two')) t (v, name) on t.v = r.v group by 1",
];

async fn sorted_rows(c: &mut Client, sql: &str) -> Vec<String> {
    let mut rows: Vec<String> = c.sql(sql).await.lines().map(str::to_owned).collect();
    rows.sort();
    rows
}

async fn assert_same_rows(c: &mut Client, queries: &[&str]) {
    c.sql("set enable_hashjoin = off").await;
    for sql in queries {
        c.run(&["set sextant.debug_parallel = auto", "set sextant.debug_vectorized = off"]).await;
        let wanted = sorted_rows(c, sql).await;
        assert!(!wanted.is_empty(), "{sql}");
        for path in PATHS {
            c.sql(&format!("set sextant.{path}")).await;
            assert!(sorted_rows(c, sql).await == wanted, "{path}: {sql}");
        }
    }
}

async fn analyzed(c: &mut Client, sql: &str) -> String {
    c.sql(&format!("explain (analyze, costs off, timing off, summary off) {sql}")).await
}

#[tokio::test]
async fn batches_find_the_same_rows_with_stale_entries_and_visibility_maps() {
    let mut c = tables().await;
    assert_same_rows(&mut c, &QUERIES).await;
    c.sql("vacuum r").await;
    assert_same_rows(&mut c, &QUERIES).await;
    let mut old = Client::new(&c.db);
    old.sql("set enable_hashjoin = off").await;
    old.begin(Isolation::RepeatableRead);
    let before = sorted_rows(&mut old, QUERIES[0]).await;
    c.run(&[
        "update r set v = v + 1 where id % 3 = 0",
        "update r set k = k + 5, s = 'Name ' || id + 3 where id % 4 = 0",
        "delete from r where id % 11 = 0 or id < 1000 and id % 2 = 1",
    ])
    .await;
    assert_same_rows(&mut c, &QUERIES).await;
    assert!(sorted_rows(&mut old, QUERIES[0]).await == before);
}

#[tokio::test]
async fn the_row_executor_takes_over_at_a_large_value_a_frequent_key_or_an_error() {
    let mut c = tables().await;
    c.sql("insert into r select n, 700, 50, 'x', 'NaN', 'x' from generate_series(30001, 35000) n").await;
    assert_same_rows(&mut c, &QUERIES).await;
    c.run(&[
        "delete from r where id > 30000",
        "drop index r_lower_idx",
        "update r set s = (select string_agg(md5(n::text), '') from generate_series(1, 1000) n) where id = 700",
    ])
    .await;
    assert_same_rows(&mut c, &[QUERIES[0], QUERIES[1], QUERIES[10]]).await;
    for path in PATHS {
        c.sql(&format!("set sextant.{path}")).await;
        let sql = "select count(*) from l join r on r.k = l.k and r.id / (l.id - 200) <> 7";
        assert_eq!(c.err(sql).await.sqlstate, "22012", "{path}");
    }
}

#[tokio::test]
async fn batches_keep_the_order_of_the_left_rows_and_count_like_single_lookups() {
    let mut c = tables().await;
    // An adaptive join collects its left rows first, so the slices do not depend on timing.
    let sql = "select l.id, r.id from l left join r on r.k = l.k and r.price > 10";
    c.sql("set sextant.debug_vectorized = off").await;
    let (rows, plan) = (c.sql(sql).await, analyzed(&mut c, sql).await);
    assert!(plan.contains("loops=301") && !plan.contains("Vectorized"), "{plan}");
    c.run(&["set sextant.debug_vectorized = auto", "set sextant.debug_parallel = force"]).await;
    assert!(c.sql(sql).await == rows);
    let batched = analyzed(&mut c, sql).await;
    assert!(batched.contains("Vectorized: true") && batched.contains("Workers Launched: 2"), "{batched}");
    assert!(plan.lines().all(|line| batched.lines().any(|other| other == line)), "{plan}\n{batched}");
}

#[tokio::test]
async fn hash_joins_above_lookups_and_index_scans_are_vectorized() {
    let mut c = tables().await;
    let names = "(values (1, 'one'), (2, 'two')) t (v, name)";
    for from in ["l join r on r.k = l.k and l.id <= 45", "(select * from r where id between 1000 and 3000) r"]
    {
        let sql = format!("select name, sum(price) from {from} left join {names} on t.v = r.v group by 1");
        let plan = analyzed(&mut c, &sql).await;
        let lines: Vec<&str> = plan.lines().map(str::trim).collect();
        let join = lines.iter().position(|line| line.contains("Hash Left Join")).expect(&plan);
        let mut details = lines[join + 1..].iter().take_while(|line| !line.starts_with("->"));
        assert!(plan.contains("Index Scan") && details.any(|line| *line == "Vectorized: true"), "{plan}");
    }
}

#[tokio::test]
async fn workers_share_the_hash_joins_above_lookups_and_keep_the_order_of_their_rows() {
    let mut c = tables().await;
    c.sql("create table t as select n % 20 as v, 'name ' || n as name from generate_series(1, 100) n").await;
    // This makes the first join use lookups. The second has no index.
    c.sql("set enable_hashjoin = off").await;
    let from = "l left join r on r.k = l.k left join t on t.v = r.v";
    // The sort key has ties, so the result shows the order in which the join has returned its rows.
    let queries = [
        format!("select l.id, r.s, r.tag, r.price, name from {from} order by r.v"),
        format!("select name, count(*), sum(price), min(tag) from {from} group by 1 order by 1"),
    ];
    // The row executor takes over at a NaN, which is first in a late worker's share and then in an early one's.
    for nan_key in [None, Some(215), Some(70)] {
        if let Some(key) = nan_key {
            c.sql(&format!("update r set price = 'NaN' where k = {key} and v = 3")).await;
        }
        for sql in &queries {
            c.run(&["set sextant.debug_vectorized = off", "set sextant.debug_parallel = auto"]).await;
            let wanted = c.sql(sql).await;
            c.run(&["set sextant.debug_vectorized = auto", "set sextant.debug_parallel = force"]).await;
            assert!(c.sql(sql).await == wanted, "{nan_key:?}: {sql}");
            let plan = analyzed(&mut c, sql).await;
            let (_, join) = plan.split_once("Hash Left Join").expect(&plan);
            let (details, _) = join.split_once("->  Nested Loop").expect(&plan);
            assert!(details.contains("Workers Launched") && details.contains("rows=24156 "), "{plan}");
        }
    }
}

#[tokio::test]
async fn an_aggregation_above_a_volatile_filter_evaluates_it_once_for_each_row() {
    let mut c = tables().await;
    c.sql("create sequence q").await;
    let batches = || sextant_executor::vectorized::counters::VECTORIZED_BATCHES.get();
    let before = batches();
    assert_eq!(c.sql("select count(*), sum(id) from r where nextval('q') % 2 = 0").await, "10000|100010000");
    assert!(batches() > before);
    assert_eq!(c.sql("select currval('q')").await, "20000");
}

#[tokio::test]
async fn joins_without_an_equality_are_vectorized() {
    let mut c = tables().await;
    let queries = [
        "select count(*), sum(r.id), max(l.s) from r join l on r.v between l.id and l.id + 2 where r.k < 200",
        "select count(*), count(l.id) from r left join l on r.price > l.k or r.s = l.s where r.k + 0 < 100",
        "select l.id, count(r.id) from l left join r on r.k + 0 < l.k - 1200 and r.v + 0 = 2 group by 1",
        "select r.v, sum(l.k) from r, l where l.id < 20 group by 1",
        "select r.id, l.id from r left join l on r.v > l.id + 15 where r.k + 0 < 100 order by 1, 2",
    ];
    assert_same_rows(&mut c, &queries).await;
    c.run(&["set sextant.debug_parallel = auto", "set sextant.debug_vectorized = auto"]).await;
    let plan = analyzed(&mut c, "select count(*) from r left join l on r.v > l.id + 15").await;
    assert_eq!(plan.matches("Vectorized: true").count(), 2, "{plan}");
    assert!(plan.contains("Rows Removed by Join Filter: 6013996"), "{plan}");
}

#[tokio::test]
async fn a_sample_draws_the_same_rows_on_every_path() {
    let mut c = tables().await;
    for from in ["r tablesample bernoulli (10)", "r where random() < 0.25 and id % 2 = 0"] {
        let mut results = Vec::new();
        for path in ["off", "auto", "force"] {
            c.run(&[&format!("set sextant.debug_vectorized = {path}"), "select setseed(0.5)"]).await;
            results.push(c.sql(&format!("select count(*) between 1500 and 3000, sum(id) from {from}")).await);
        }
        assert!(results[0].starts_with("t|") && results.iter().all(|one| *one == results[0]), "{results:?}");
    }
}

#[tokio::test]
async fn aggregates_over_any_node_agree_with_the_row_executor() {
    let mut c = tables().await;
    let union = "(select k, price, tag, s from r union all select 1, 'NaN', 'x', null) u";
    let queries = [
        "select tag, count(*), sum(price), min(s) from r where id between 100 and 3000 group by 1".to_owned(),
        format!("select tag, tag = 't1', length(tag), sum(price), count(s) from {union} group by 1"),
        format!("select k % 5, avg(k) filter (where tag > 't0 '), max(tag) from {union} group by 1"),
        "select n % 40000, count(*) from generate_series(1, 90000) n group by 1".to_owned(),
        "select sum(n::float8 / 7), sum(n), bool_and(n > 0) from generate_series(1, 5000) n".to_owned(),
    ];
    assert_same_rows(&mut c, &queries.each_ref().map(String::as_str)).await;
}

#[tokio::test]
async fn uuid_keys_match_in_stored_older_and_joined_rows() {
    let mut c = tables().await;
    c.run(&[
        "create table a as select n, md5(nullif(n % 50, 7)::text)::uuid as u from generate_series(1, 2000) n",
        "alter table a add column late int default 1",
        "insert into a select n + 2000, u, 2 from a",
        "create table b as select n, md5(nullif(n % 30, 9)::text)::uuid as u from generate_series(1, 90) n",
    ])
    .await;
    let queries = [
        "select count(*), sum(a.n * b.n) from a join b using (u)",
        "select count(*), sum(a.n * b.n) from a join b on a.u = b.u and a.n % 3 = b.n % 4",
        "select count(*), sum(c.n) from a left join b on b.n = a.n % 100 left join b c on c.u = b.u",
        "select count(*), sum(n) from a where not exists (select from b where b.u = a.u)",
        "select u, count(*) from a group by 1",
    ];
    assert_same_rows(&mut c, &queries).await;
}

#[tokio::test]
async fn small_tables_with_costly_rows_give_the_results_of_a_serial_scan() {
    let mut c = tables().await;
    let queries = [
        "select count(s || tag), max(md5(s)), sum(price) from r where reverse(s) like '1%'",
        "select count(nullif(k, 5)::real * 2::real), count(row(nullif(k, 5))) from r",
        "select string_agg(r.s, '') from r left join l on l.id = r.k + 0 where md5(r.s) < '1'",
    ];
    assert_same_rows(&mut c, &queries).await;
}

#[tokio::test]
async fn a_selective_anti_join_runs_before_a_semi_join_unless_it_can_fail() {
    let mut c = tables().await;
    let query = |condition: &str| {
        format!(
            "select count(*), sum(id) from l where exists (select from r where r.k = l.k and r.id <> l.id) \
             and not exists (select from r where r.k = l.id and r.id > 19100 and {condition})"
        )
    };
    // The semi join removes the row that would divide by zero.
    for (condition, is_anti_join_first) in [("r.v <> l.id", true), ("r.v <> l.id + 0 / (l.id - 301)", false)]
    {
        assert_eq!(c.sql(&query(condition)).await, "84|4249");
        let plan = c.sql(&format!("explain {}", query(condition))).await;
        let [semi, anti] = ["Semi Join", "Anti Join"].map(|kind| plan.find(kind).expect(&plan));
        assert_eq!(semi < anti, is_anti_join_first, "{plan}");
    }
}
