//! Tests the estimates for values that statistics show only indirectly, and the counts that keep statistics fresh.

use sextant_executor::analyze::{analyze_due_tables, save_change_counts};

use super::*;

async fn assert_estimate(c: &mut Client, condition: &str, expected: std::ops::Range<u64>) {
    let plan = c.sql(&format!("explain select * from t where {condition}")).await;
    let rows = plan.split_once("rows=").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
    assert!(rows.is_some_and(|rows| expected.contains(&rows)), "{condition}: {plan}");
}

#[tokio::test]
async fn expressions_over_the_clock_are_evaluated() {
    let mut c = fresh().await;
    c.run(&[
        "create table t as select now() - n * interval '1 day' as at, current_date - n as day from generate_series(1, 1000) n",
        "analyze t",
    ])
    .await;
    assert_estimate(&mut c, "at <= now()", 980..1001).await;
    assert_estimate(&mut c, "at > now() - interval '300 days'", 280..320).await;
    assert_estimate(&mut c, "day between current_date - 600 and current_date - 100", 480..520).await;
    assert_estimate(&mut c, "day > date_trunc('day', now()) - interval '10 days'", 5..25).await;
    assert_estimate(&mut c, "at > current_setting('app.since')::timestamptz", 50..51).await;
}

#[tokio::test]
async fn rows_that_are_newer_than_the_statistics_are_not_taken_for_absent() {
    let mut c = fresh().await;
    c.run(&[
        "create table t as select n, n % 2 as kind from generate_series(1, 10000) n",
        "analyze t",
        "insert into t select n, 2 from generate_series(10001, 10800) n",
    ])
    .await;
    assert_estimate(&mut c, "n > 10200", 500..700).await;
    assert_estimate(&mut c, "n between 10100 and 10300", 150..250).await;
    assert_estimate(&mut c, "n > 50000", 50..100).await;
    assert_estimate(&mut c, "n < 5000", 4900..5100).await;
    assert_estimate(&mut c, "kind = 2", 200..900).await;
}

#[tokio::test]
async fn enums_have_statistics_that_follow_a_renamed_label() {
    let mut c = fresh().await;
    c.run(&[
        "create type state as enum ('new', 'failed', 'done')",
        "create table t as select case when n % 100 = 0 then 'failed' else 'done' end::state as state from generate_series(1, 1000) n",
        "analyze t",
        "alter type state rename value 'failed' to 'lost'",
    ])
    .await;
    assert_estimate(&mut c, "state = 'lost'", 10..11).await;
    assert_estimate(&mut c, "state in ('new', 'done')", 990..992).await;
    assert_eq!(c.sql("select most_common_vals from pg_stats where tablename = 't'").await, "{done,lost}");
}

#[tokio::test]
async fn changes_count_toward_analyze_across_stops_and_a_start_causes_none() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create table t as select n, 0 as v from generate_series(1, 10000) n", "analyze t"]).await;
    for expected in ["400|f", "800|f", "0|t", "400|t"] {
        c.sql("update t set v = v + 1 where n <= 400").await;
        analyze_due_tables(&c.db).await.unwrap();
        save_change_counts(&c.db).await.unwrap();
        drop(c);
        c = open(&store).await;
        assert_eq!(
            c.sql("select n_mod_since_analyze, last_autoanalyze is not null from pg_stat_user_tables").await,
            expected
        );
    }
}
