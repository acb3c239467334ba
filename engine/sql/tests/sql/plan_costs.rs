//! Tests that the work of a statement follows its result, and not the size of a table or a fixed threshold.

use super::*;

/// Returns the number of rows that the scans of `table` return when a query runs.
async fn rows_scanned(c: &mut Client, table: &str, query: &str) -> u64 {
    let plan = c.sql(&format!("explain (analyze, costs off, timing off) {query}")).await;
    let of_line = |line: &str| {
        let (rows, loops) =
            line.split_once(&format!(" on {table} (actual rows="))?.1.split_once(" loops=")?;
        Some(rows.parse::<u64>().ok()? * loops.trim_end_matches(')').parse::<u64>().ok()?)
    };
    plan.lines().filter_map(of_line).sum()
}

async fn plan_of(c: &mut Client, query: &str) -> String {
    c.sql(&format!("explain (costs off) {query}")).await
}

#[tokio::test]
#[ignore = "ci tier"]
async fn lookups_continue_until_they_cost_as_much_as_a_scan() {
    let mut c = fresh().await;
    c.run(&[
        "create table big as select g as id, 1 as n from generate_series(1, 300000) g",
        "alter table big add primary key (id)",
        "create table keys as select g from generate_series(1, 12000) g",
        "analyze big, keys",
    ])
    .await;
    let joins = [
        "select sum(n) from keys join big on id = g",
        "select sum(n) from keys left join big on id = g",
        "select count(*) from keys where exists (select from big where id = g)",
        "select sum(n) from generate_series(1, 12000) g join big on id = g",
    ];
    for query in joins.into_iter().chain(["select sum(n) from big where id in (select g from keys)"]) {
        assert_eq!(c.sql(query).await, "12000", "{query}");
        assert_eq!(rows_scanned(&mut c, "big", query).await, 12_000, "{query}");
    }
    let listed = "explain analyze select sum(n) from big where id in (select g from keys)";
    assert!(!c.sql(listed).await.contains("Seq Scan on big"));
    // Without memory for the left rows, the lookups start at once, and the hash join takes over if the rows go on.
    c.sql("set work_mem = '64kB'").await;
    assert_eq!(rows_scanned(&mut c, "big", joins[3]).await, 12_000);
    let many = "select count(*), sum(n) from generate_series(-9, 80000) g left join big on id = g";
    assert_eq!(c.sql(many).await, "80010|80000");
    assert!(rows_scanned(&mut c, "big", many).await > 300_000);
}

#[test]
fn hundreds_of_tables_are_joined() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    thread.spawn(move || runtime.block_on(join_many_tables())).unwrap().join().unwrap();
}

async fn join_many_tables() {
    let mut c = fresh().await;
    c.run(&[
        "create table items as select g as id from generate_series(1, 3) g",
        "create table facts as select id as item, g as kind, id * g as value from items, generate_series(1, 200) g",
        "analyze items, facts",
    ])
    .await;
    for count in [65, 200] {
        let on = |n: usize| format!("f{n}.item = id and f{n}.kind = {n}");
        let chain = |kinds: &[&str]| -> String {
            let joins =
                (1..=count).map(|n| format!("{} join facts f{n} on {}", kinds[n % kinds.len()], on(n)));
            format!("items {}", joins.collect::<Vec<_>>().join(" "))
        };
        // In this order, the first tables have no condition among themselves.
        let tables: Vec<String> = (1..=count).map(|n| format!("facts f{n}")).collect();
        let conditions: Vec<String> = (1..=count).map(on).collect();
        let listed = format!("{}, items where {}", tables.join(", "), conditions.join(" and "));
        for from in [chain(&["inner"]), chain(&["left"]), chain(&["inner", "left"]), listed] {
            let query = format!("select count(*), sum(f1.value), sum(f{count}.value) from {from}");
            assert_eq!(c.sql(&query).await, format!("3|6|{}", 6 * count), "{}", &from[..80]);
        }
    }
}

#[tokio::test]
async fn the_frequency_of_an_element_decides_between_its_index_and_an_ordered_scan() {
    let mut c = fresh().await;
    c.run(&[
        "create table docs (id int primary key, tenant int, tags int[], body jsonb, words tsvector)",
        "insert into docs select g, g % 2, array[g, -1], jsonb_build_object('n', g, 'kind', 'x', 'k' || g, 1),
         ('w' || g || ' often')::tsvector from generate_series(1, 3000) g",
        "create index by_tags on docs using gin (tags)",
        "create index by_body on docs using gin (body)",
        "create index by_words on docs using gin (words)",
        "create index by_tenant on docs (tenant)",
    ])
    .await;
    let newest = |condition: &str| format!("select id from docs where {condition} order by id desc limit 25");
    let cases = [
        ("by_tags", "tags @> '{123}'", "tags @> '{-1}'"),
        ("by_tags", "tags && '{123, 0}'", "'{-1, 0}' && tags"),
        ("by_body", r#"body @> '{"n": 123}'"#, r#"body @> '{"kind": "x"}'"#),
        ("by_body", "body ? 'k123'", "body ? 'kind'"),
        ("by_words", "words @@ 'w123 & often'::tsquery", "words @@ 'w123 | often'::tsquery"),
    ];
    for (index, rare, _) in cases {
        assert!(plan_of(&mut c, &newest(rare)).await.contains(index), "{rare} without statistics");
    }
    c.sql("analyze docs").await;
    for (index, rare, frequent) in cases {
        assert_eq!(c.sql(&newest(rare)).await, "123");
        for (query, used) in [
            (newest(rare), index),
            (newest(frequent), "docs_pkey"),
            (format!("select id from docs where tenant = 1 and {rare}"), index),
            (format!("select id from docs where id < 9 and {frequent}"), "docs_pkey"),
        ] {
            let plan = plan_of(&mut c, &query).await;
            assert!(plan.contains(used), "{query}\n{plan}");
        }
    }
}

#[tokio::test]
async fn a_limit_above_a_window_reads_the_first_rows_of_an_index() {
    let mut c = fresh().await;
    c.run(&[
        "create extension vector",
        "create table chunks as select g as id, array[g, 0]::vector(2) as e, point(g, 0) as p from generate_series(1, 2000) g",
        "create index on chunks using hnsw (e vector_l2_ops) with (m = 4, ef_construction = 16)",
        "create index on chunks using gist (p)",
        "analyze chunks",
    ])
    .await;
    for distance in ["e <-> '[0,0]'", "p <-> point(0, 0)"] {
        for order in [
            format!("order by {distance}"),
            format!("order by {distance}, id"),
            "order by 2".into(),
            String::new(),
        ] {
            let query = format!("select id, rank() over (order by {distance}) from chunks {order} limit 3");
            assert_eq!(c.sql(&query).await, "1|1\n2|2\n3|3", "{query}");
            assert!((3..200).contains(&rows_scanned(&mut c, "chunks", &query).await), "{query}");
        }
        // This function needs all rows, which an approximate search may not find.
        let query =
            format!("select cume_dist() over (order by {distance}) from chunks order by {distance} limit 1");
        assert_eq!(c.sql(&query).await, "0.0005");
        assert!(plan_of(&mut c, &query).await.contains("Seq Scan"), "{query}");
    }
}

#[tokio::test]
async fn ranges_of_ctid_up_to_relpages_divide_a_table_evenly() {
    let mut c = fresh().await;
    for (table, width) in [("narrow", 0), ("wide", 500)] {
        c.sql(&format!(
            "create table {table} as select g, repeat('x', {width}) from generate_series(1, 5000) g"
        ))
        .await;
        c.sql(&format!("analyze {table}")).await;
        let pages: u64 =
            c.sql(&format!("select relpages from pg_class where relname = '{table}'")).await.parse().unwrap();
        let mut all = 0;
        for piece in 0..4 {
            let [from, to] = [piece, piece + 1].map(|n| n * pages / 4);
            let query = format!("select g from {table} where ctid between '({from},0)' and '({to},0)'");
            let rows = rows_scanned(&mut c, table, &query).await;
            assert!((1100..1400).contains(&rows), "{query}: {rows}");
            all += rows;
        }
        assert_eq!(all, 5000);
    }
    for bound in [
        "'(0,0)'",
        "'(3,0)'",
        "'(3,1)'",
        "'(3,128)'",
        "'(3,129)'",
        "'(4294967295,65535)'",
        "null",
        "(select '(2,7)'::tid)",
    ] {
        for operator in ["<", "<=", ">", ">="] {
            let query = format!("select count(*), sum(g) from narrow where ctid {operator} {bound}");
            let by_range = c.sql(&query).await;
            c.sql("set enable_tidscan = off").await;
            assert_eq!(by_range, c.sql(&query).await, "{query}");
            c.sql("set enable_tidscan = on").await;
        }
    }
    let plan = plan_of(&mut c, "delete from narrow where ctid >= '(1,0)' and ctid < '(2,0)'").await;
    assert!(
        plan.contains("Tid Range Scan") && plan.contains("(ctid >= '(1,0)'::tid AND ctid < '(2,0)'::tid)"),
        "{plan}"
    );
}

#[tokio::test]
async fn a_range_of_ctid_is_a_serializable_read() {
    let mut a = fresh().await;
    a.run(&["create table t (n int)", "insert into t values (1)"]).await;
    let mut b = Client::new(&a.db);
    for c in [&mut a, &mut b] {
        c.begin(Isolation::Serializable);
        assert_eq!(c.sql("select count(*) from t where ctid > '(0,0)'").await, "1");
    }
    a.sql("insert into t values (2)").await;
    a.commit().await;
    let outcome = match b.try_sql("insert into t values (2)").await {
        Ok(_) => b.try_commit().await,
        Err(error) => Err(error),
    };
    assert_eq!(outcome.unwrap_err().sqlstate, "40001");
}
