//! Tests of the `auto_explain.*` settings, and of what EXPLAIN ANALYZE measures.

use super::*;

async fn table(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table t (id int primary key, k int, state text)",
        "insert into t select n, n % 10, case when n > 3995 then 'open' else 'done' end from generate_series(1, 4000) n",
        "create index open_rows on t (k) where state = 'open'",
        "create table few (k int)",
        "insert into few values (1), (2)",
        "analyze",
        "set auto_explain.log_level = notice",
    ])
    .await;
    c
}

async fn logged(c: &mut Client, sql: &str) -> Vec<String> {
    c.sql(sql).await;
    std::mem::take(&mut c.notices)
}

#[tokio::test]
async fn plans_of_slow_statements_are_reported() {
    let mut c = table(&prepared_store()).await;
    let query = "select * from t where id = (select 7)";
    assert!(logged(&mut c, query).await.is_empty());
    c.sql("set auto_explain.log_min_duration = '1min'").await;
    assert!(logged(&mut c, query).await.is_empty());
    c.sql("set auto_explain.log_min_duration = 0").await;
    let plans = logged(&mut c, query).await;
    assert!(
        plans[0].contains(query) && plans[0].contains("t_pkey") && !plans[0].contains("actual"),
        "{plans:?}"
    );
    c.run(&["set auto_explain.log_analyze = on", "set auto_explain.log_timing = off"]).await;
    for sql in [
        "select * from t where id < 4",
        "update t set k = 0 where id < 4",
        "create table copied as select * from t where id < 4",
        "create materialized view kept as select * from t where id < 4",
        "refresh materialized view kept",
    ] {
        let plans = logged(&mut c, sql).await;
        assert!(plans.len() == 1 && plans[0].contains("(actual rows=3 loops=1)"), "{plans:?}");
    }
}

#[tokio::test]
async fn a_statement_in_a_function_gets_a_custom_plan() {
    let mut c = table(&prepared_store()).await;
    c.run(&[
        "create function count_in(wanted text) returns bigint language plpgsql as \
         'begin return (select count(*) from t where state = wanted); end'",
        "set auto_explain.log_min_duration = 0",
    ])
    .await;
    assert_eq!(logged(&mut c, "select count_in('open')").await.len(), 1);
    c.sql("set auto_explain.log_nested_statements = on").await;
    for (state, count, uses_index) in [("open", "5", true), ("done", "3995", false)] {
        assert_eq!(c.sql(&format!("select count_in('{state}')")).await, count);
        assert_eq!(std::mem::take(&mut c.notices).concat().contains("open_rows"), uses_index, "{state}");
    }
}

#[tokio::test]
async fn explain_analyze_counts_the_rows_of_a_vectorized_pipeline() {
    let mut c = table(&prepared_store()).await;
    let query = "explain (analyze, costs off, timing off) select count(*) from t join few using (k) where state = 'done'";
    for (setting, has_workers) in [("vectorized = force", false), ("parallel = force", true)] {
        c.sql(&format!("set sextant.debug_{setting}")).await;
        let plan = c.sql(query).await;
        assert!(plan.contains("Hash Join (actual rows=800 loops=1)"), "{plan}");
        assert!(plan.contains("Seq Scan on t (actual rows=3995 loops=1)"), "{plan}");
        assert_eq!(
            (plan.matches("Vectorized: true").count(), plan.contains("Workers Launched: 2")),
            (2, has_workers),
            "{plan}"
        );
    }
}

#[tokio::test]
async fn buffers_tells_reads_from_hits() {
    let store = prepared_store();
    table(&store).await;
    let mut c = open(&store.branch()).await;
    let query = "explain (analyze, buffers) select * from t where id = 2000";
    let (cold, warm) = (sextant_pages::waits::track_wait_times(c.sql(query)).await, c.sql(query).await);
    assert!(cold.contains(" read=") && cold.contains("I/O Timings: shared read="), "{cold}");
    assert!(warm.contains("Buffers: shared hit=") && !warm.contains("read="), "{warm}");
    assert!(!c.sql("explain (analyze) select * from t").await.contains("Buffers"));
}

#[tokio::test]
async fn a_repeated_node_reports_its_loops_and_average_rows() {
    let mut c = table(&prepared_store()).await;
    let plan =
        c.sql("explain (analyze, costs off, timing off) select * from few join t on t.id = few.k").await;
    assert!(plan.contains("t_pkey on t (actual rows=1 loops=2)"), "{plan}");
    let plan = c.sql("explain (analyze) select (select k from t where t.id = few.k) from few").await;
    assert!(plan.contains("loops=2") && !plan.contains("never executed"), "{plan}");
}

#[tokio::test]
#[ignore = "long tier"]
async fn a_correlated_exists_is_hashed_once_its_runs_have_cost_as_much() {
    let mut c = table(&prepared_store()).await;
    let query = |count: u32| {
        format!(
            "select count(*) filter (where exists (select from t where t.k = n and state = 'done') or n < 0) \
             from (select nullif(3000 - n, 2)::int8 from generate_series(1, {count}) n) as given (n)"
        )
    };
    let explained = |count: u32| {
        format!(
            "explain analyze select exists (select from t where t.k = n and state = 'done') from generate_series(1, {count}) n"
        )
    };
    assert!(!c.sql(&explained(2)).await.contains("Hashed SubPlan"));
    let plan = c.sql(&explained(3000)).await;
    let (separate, hashed) = plan.split_once("Hashed SubPlan").expect(&plan);
    assert!(hashed.contains("rows=3995 loops=1") && !separate.contains("loops=3000"), "{plan}");
    let answer = c.sql(&query(3000)).await;
    c.sql("set sextant.debug_skip_rewrites = hash_exists").await;
    assert_eq!(c.sql(&query(3000)).await, answer);
}
