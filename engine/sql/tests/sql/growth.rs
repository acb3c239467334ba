//! Tests that the time for a statement grows linearly with its length. It compares ratios, which slow machines and debug builds do
//! not affect.

use std::time::Duration;

use sextant_testkit::cpu_time;

use super::{Client, fresh};

const SHORT: usize = 4_000;
/// The factor by which the long statement is longer than the short one.
const LONGER: usize = 8;

/// Returns the processor time for a statement, which runs on the test's thread.
async fn time(client: &mut Client, sql: &str) -> Duration {
    let before = cpu_time();
    client.sql(sql).await;
    cpu_time() - before
}

#[tokio::test]
async fn work_grows_with_the_statement() {
    let mut client = fresh().await;
    client.run(&["create table t (id int, name text)"]).await;
    client.run(&["insert into t select n, 'name ' || n from generate_series(1, 200) n"]).await;
    let list = |count: usize, item: fn(usize) -> String, between: &str| {
        (0..count).map(item).collect::<Vec<_>>().join(between)
    };
    let number = |n: usize| n.to_string();
    let text = |n: usize| format!("'name {n}'");
    let statements: [(&str, &dyn Fn(usize) -> String); 6] = [
        ("numbers", &|n| format!("select count(*) from t where id in ({})", list(n, number, ","))),
        ("texts", &|n| format!("select count(*) from t where name not in ({})", list(n, text, ","))),
        ("array", &|n| format!("select count(*) from t where id = any ('{{{}}}')", list(n, number, ","))),
        ("or", &|n| format!("select count(*) from t where {}", list(n, |n| format!("id = {n}"), " or "))),
        ("rows", &|n| format!("select count(*) from (values {}) v", list(n, |n| format!("({n}, 'x')"), ","))),
        ("text", &|n| format!("select length('{}')", "it''s ".repeat(n * 8))),
    ];
    for (what, statement) in statements {
        let (short, long) = (statement(SHORT), statement(SHORT * LONGER));
        let (short, long) = (time(&mut client, &short).await, time(&mut client, &long).await);
        let ratio = long.as_secs_f64() / short.as_secs_f64();
        println!("{what}: {short:?}, {LONGER} times as long: {long:?}");
        // Quadratic work would take 64 times as long.
        assert!(ratio < 5.0 * LONGER as f64, "{what}: {ratio:.0} times the time");
    }
}

#[tokio::test]
async fn a_table_collects_each_nested_type_once() {
    let mut client = fresh().await;
    client.sql("create type c0 as (i int)").await;
    for n in 1..12 {
        client.sql(&format!("create type c{n} as (x c{0}, y c{0})", n - 1)).await;
    }
    let oid: u32 = client.sql("select 'c11'::regtype::oid").await.parse().unwrap();
    let mut rows = Vec::new();
    client.db.catalog.view(None).type_info(oid).unwrap().collect_decoding_types(&mut Vec::new(), &mut rows);
    assert_eq!(rows.len(), 12);
}

#[tokio::test]
async fn work_grows_with_the_parts_of_a_definition() {
    let mut client = fresh().await;
    client.sql("create table p (i int) partition by list (i)").await;
    let mut times = Vec::new();
    for count in [SHORT / 4, SHORT / 4 * LONGER] {
        let values = (0..count).map(|n| n.to_string()).collect::<Vec<_>>().join(",");
        let sql = format!(
            "do $$begin create table p1 partition of p for values in ({values}); drop table p1; end$$"
        );
        times.push(time(&mut client, &sql).await.as_secs_f64());
    }
    assert!(times[1] / times[0] < 4.0 * LONGER as f64, "{times:?}");
}
