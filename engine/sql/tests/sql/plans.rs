//! Tests of the planner's choice of plans.

use super::*;

#[tokio::test]
async fn access_paths() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, k int, c char(10))", "create index t_k on t (k, id desc)"])
        .await;
    for (sql, wanted) in [
        ("select * from t", "Seq Scan on t"),
        ("select * from t where id = 5", "Index Scan using t_pkey on t\n  Index Cond: (id = 5)"),
        (
            "select * from t where id = $1 and c = 'x'",
            "Index Scan using t_pkey on t\n  Index Cond: (id = $1)\n  Filter: (c = 'x'::bpchar)",
        ),
        (
            "select * from t where 5 < id and id <= 9",
            "Index Scan using t_pkey on t\n  Index Cond: (id > 5 AND id <= 9)",
        ),
        ("select * from t where id = 5::bigint", "Index Scan using t_pkey on t\n  Index Cond: (id = 5)"),
        ("select * from t where id in (1, 2)", "Index Scan using t_pkey on t\n  Index Cond: (id IN (1, 2))"),
        (
            "select * from t where k = 1 and id > 2",
            "Index Scan using t_k on t\n  Index Cond: (k = 1 AND id > 2)",
        ),
        (
            "select count(*) from t where k between 1 and 2 or k >= 5 and c < 'x'",
            "Aggregate\n  ->  Index Scan using t_k on t\n        Index Cond: ((k >= 1 AND k <= 2) OR (k >= 5))\n        Filter: (((k >= 1) AND (k <= 2)) OR ((k >= 5) AND (c < 'x'::bpchar)))",
        ),
        ("select * from t where k = 1 or c = 'x'", "Seq Scan on t\n  Filter: ((k = 1) OR (c = 'x'::bpchar))"),
        ("select * from t where k + 1 = 2", "Seq Scan on t\n  Filter: ((k + 1) = 2)"),
        ("select * from t where id <> 1", "Seq Scan on t\n  Filter: (id <> 1)"),
        ("select id from t order by id limit 1", "Limit\n  ->  Index Only Scan using t_pkey on t"),
        ("select id from t order by id desc", "Index Only Scan Backward using t_pkey on t"),
        (
            "select id from t where k = 1 order by id",
            "Index Only Scan Backward using t_k on t\n  Index Cond: (k = 1)",
        ),
        ("select k from t order by k, id desc", "Index Only Scan using t_k on t"),
        ("select k from t order by k, id", "Sort\n  Sort Key: k, id\n  ->  Seq Scan on t"),
        ("select count(*) from t group by k", "HashAggregate\n  Group Key: k\n  ->  Seq Scan on t"),
        (
            "select 1 from t a join t b on a.id = b.k where a.id = 3",
            "Hash Join\n  Hash Cond: (a.id = b.k)\n  Adaptive: Nested Loop\n  ->  Index Only Scan using t_pkey on t a\n        \
             Index Cond: (id = 3)\n  ->  Index Only Scan using t_k on t b\n        Index Cond: (k = $outer1)\n  \
             ->  Seq Scan on t b",
        ),
        (
            "update t set k = 1 where id = 2",
            "Update on t\n  ->  Index Scan using t_pkey on t\n        Index Cond: (id = 2)",
        ),
        ("insert into t values (1)", "Insert on t\n  ->  Result"),
        (
            "select min(k) from t",
            "Aggregate\n  ->  Limit\n        ->  Index Only Scan using t_k on t\n              Index Cond: (k IS NOT NULL)",
        ),
        (
            "select max(id) from t where k = 7",
            "Aggregate\n  ->  Limit\n        ->  Index Only Scan using t_k on t\n              \
             Index Cond: (k = 7 AND id IS NOT NULL)",
        ),
        ("select min(c) from t", "Aggregate\n  ->  Seq Scan on t"),
        // So few rows match that an index scan in `id` order would read most of the table.
        (
            "select min(id) from t where c = 'x'",
            "Aggregate\n  ->  Seq Scan on t\n        Filter: (c = 'x'::bpchar)",
        ),
        (
            "select * from t where id = any ($1)",
            "Index Scan using t_pkey on t\n  Index Cond: (id = ANY ($1))\n  Fallback: Seq Scan",
        ),
    ] {
        assert_eq!(explain(&mut c, sql).await, wanted, "{sql}");
    }
}

async fn explain(c: &mut Client, sql: &str) -> String {
    c.sql("set plan_cache_mode = force_generic_plan").await;
    let prepared = c.prepare(&format!("explain (costs off) {sql}"), &[]).await.unwrap();
    let params = vec![Datum::Int4(1); prepared.parameters.len()];
    let (rows, tag) = c.execute(&prepared, params).await.unwrap();
    assert_eq!(tag, "EXPLAIN");
    rows.iter().map(|row| row[0].as_str().unwrap()).collect::<Vec<_>>().join("\n")
}

#[tokio::test]
async fn every_access_path_gives_the_same_rows() {
    let mut c = fresh().await;
    c.run(&["create table i (a int, b int, c text)", "create table s (a int, b int, c text)"]).await;
    c.run(&[
        "create index on i (a, b desc)",
        "create index on i (b desc nulls last)",
        "create index on i (c, a)",
    ])
    .await;
    for t in ["i", "s"] {
        let rows = format!(
            "insert into {t} select nullif(n % 17, 3), nullif((n * 7) % 13, 5), 'x' || n % 5 from generate_series(1, 400) n"
        );
        c.sql(&rows).await;
    }
    for condition in [
        "a = 4",
        "a = 3",
        "a is null",
        "a > 10",
        "a <= 2",
        "a between 5 and 7",
        "a = 4 and b > 6",
        "a = 4 and b <= 6",
        "a in (1, 2, 99) and b = 4",
        "b < 3",
        "b >= 11",
        "b between 4 and 6",
        "c = 'x1'",
        "c > 'x3'",
        "c = 'x2' and a < 5",
        "a = 1 or b = 1",
        "a = 2147483648",
        "a < 3000000000",
        "b > -3000000000",
        "a = null",
        "c in ('x1', 'nope')",
        "a = 4 and b in (1, 2, 3)",
        "a >= 16 and a < 16",
        "a > 5 and a < 4",
        "a is not null",
        "a is not null and a in (select 4)",
        "a = any ('{1,4,null,4}')",
        "a = any ('{}')",
        "a = any (null)",
        "a = 4 and b = any ('{1,2,3}')",
        "a in (1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 21, 22, 23)",
        "a not in (1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 21, 22, 23)",
        "a in (1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 21, 22, null)",
        "a not in (1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 21, 22, null)",
        "a <> all ('{1,2,4,5,6,7,8,9,10,11,12,13,14,15,16,21,22,23}')",
        "a = any ('{1,2,4,5,6,7,8,9,10,11,12,13,14,15,16,21,22,23}')",
        "a in (1.0, 2.5, 4)",
        "c like 'x1%'",
        "c like 'x3'",
        "c like 'x_'",
        "c like 'x1%' and a > 5",
        "c like '%1'",
        "c not like 'x1%'",
        "a between 2 and 5 or a between 4 and 7 or a = 12",
        "b between 2 and 3 or b > 11 or b < 1",
        "a = 4 and (b < 3 or b = 7 or b between 6 and 8)",
        "a in (1, 4) and (b < 3 or 5 < b)",
        "a < 3 or a is null",
        "a = null or a = 2",
        "a > 15 or a < 3000000000",
        "a > 5 and a < 4 or a = 9 and b = 1",
        "c < 'x1' or c > 'x3' and a > 2",
        "a > 3 and a > 5 and a < 9",
        "a >= 5 and a > 5",
        "a = 4 and a = 5",
        "a = 4 and a > 2 and b > 6::smallint",
        "a = 4::bigint and b <= 6::bigint and b <> 1",
        "5 < a and 9 >= a",
        "a = 4 and b > 9 and b < 3",
        "a = 4 and b < 9.5",
    ] {
        for order in ["a, b, c", "b desc nulls last, a, c", "c, a, b", "a desc, b, c"] {
            let of = |t: &str| format!("select a, b, c from {t} where {condition} order by {order}");
            assert_eq!(c.sql(&of("i")).await, c.sql(&of("s")).await, "{condition} order by {order}");
        }
        let count = |t: &str| format!("select count(*), sum(a), sum(b) from {t} where {condition}");
        assert_eq!(c.sql(&count("i")).await, c.sql(&count("s")).await, "{condition}");
    }
}

#[tokio::test]
async fn partial_and_expression_indexes_are_used_where_they_have_every_row() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int, b int, word varchar(9), gone bool)",
        "create index t_word on t (lower(word)) where b > 10 and gone is null",
        "create index t_sum on t ((a + b))",
        "create index t_gone on t (a) where gone",
    ])
    .await;
    for (condition, wanted) in [
        ("lower(word) = 'x' and b > 10 and gone is null", "Index Scan using t_word on t"),
        ("gone is null and b = 12 and lower(word) > 'x'", "Index Scan using t_word on t"),
        ("lower(word) = 'x' and b in (11, 12) and gone is null", "Index Scan using t_word on t"),
        ("lower(word) = 'x' and b > $1 and gone is null", "Seq Scan on t"),
        ("lower(word) = 'x' and b > 10", "Seq Scan on t"),
        ("lower(word) = 'x' and b >= 10 and gone is null", "Seq Scan on t"),
        ("a + b = 5", "Index Scan using t_sum on t"),
        ("7 > a + b", "Index Scan using t_sum on t"),
        ("b + a = 5", "Seq Scan on t"),
        ("gone", "Index Scan using t_gone on t"),
        ("gone is true and a = 1", "Index Scan using t_gone on t"),
        ("not gone and a = 1", "Seq Scan on t"),
    ] {
        let shown = explain(&mut c, &format!("select * from t where {condition}")).await;
        assert!(shown.starts_with(wanted), "{condition}: {shown}");
    }
}

#[tokio::test]
async fn a_partial_index_gives_the_rows_of_the_table() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table i (id int primary key, n int, w text)",
        "create index on i ((n % 7), w desc) where n > 20",
        "create unique index on i ((id * 2)) where w <> 'x1'",
        "insert into i select g, (g * 13) % 100, 'x' || g % 5 from generate_series(1, 300) g",
        "update i set n = n + 15 where id % 3 = 0",
        "update i set w = 'x1' where id % 10 = 1",
        "delete from i where id % 11 = 0",
        "create table s (id int primary key, n int, w text)",
        "insert into s select * from i",
    ])
    .await;
    let mut next = open(&store.crash()).await;
    next.run(&["update i set n = 21 - n where id < 50", "update s set n = 21 - n where id < 50"]).await;
    for c in [&mut c, &mut next] {
        for condition in
            ["n % 7 = 3 and n > 20", "n > 25", "n % 7 > 2 and n = 40", "id * 2 = 24 and w <> 'x1'"]
        {
            let of = |t: &str| format!("select id from {t} where {condition} order by id");
            assert_eq!(c.sql(&of("i")).await, c.sql(&of("s")).await, "{condition}");
        }
    }
    next.sql("insert into i values (1000, 1, 'x1'), (1001, 1, 'x1')").await;
    let error = next.err("insert into i values (1002, 1, 'a'), (1002, 2, 'b')").await;
    assert_eq!(error.constraint.as_deref(), Some("i_pkey"));
    next.sql("alter table i drop constraint i_pkey").await;
    let error = next.err("insert into i values (2000, 1, 'a'), (2000, 2, 'b')").await;
    assert_eq!(error.constraint.as_deref(), Some("i_expr_idx"));
    assert_eq!(error.detail.as_deref(), Some("Key ((id * 2))=(4000) already exists."));
}

#[tokio::test]
async fn an_index_on_a_function_needs_a_session_that_reads_its_body_alike() {
    let mut c = fresh().await;
    c.run(&[
        "create function day_of(timestamptz) returns date language sql immutable as 'select $1::date'",
        "create function parsed(text) returns date language sql immutable as 'select $1::date'",
        "create function words(text) returns tsvector language sql immutable as 'select to_tsvector($1)'",
        "create function norm(text) returns text language sql immutable as 'select $1'",
        "create function late(timestamptz) returns bool language sql immutable as $$select $1 > '2020-01-01'$$",
        "create function later(timestamptz) returns bool language sql immutable set search_path = public as 'select late($1)'",
        "create function runs(text) returns bool language sql immutable as $$select $1 @@ 'running'$$",
        "create schema app",
        "create domain short as varchar(1)",
        "create domain app.short as varchar(5)",
        "create function app.cut(text) returns text language sql immutable as 'select $1::short::text'",
        "create function app.norm(text) returns text language sql immutable as 'select lower($1)'",
        "create function app.key(text) returns text language sql immutable as 'select norm($1)'",
        "create table t (at timestamptz, s text, written text)",
    ])
    .await;
    for (setting, differing, alike, key) in [
        ("timezone", "'Asia/Tokyo'", "'Etc/UTC'", "day_of(at)"),
        ("timezone", "'Asia/Tokyo'", "'UTC'", "late(at)"),
        ("timezone", "'Asia/Tokyo'", "'UTC'", "later(at)"),
        ("default_text_search_config", "simple", "english", "runs(s)"),
        ("search_path", "app, public", "public, app", "app.cut(s)"),
        ("datestyle", "'ISO, DMY'", "'ISO, MDY'", "parsed(written)"),
        ("default_text_search_config", "simple", "english", "words(s)"),
        ("search_path", "app, public", "public, app", "app.key(s)"),
    ] {
        c.sql(&format!("set {setting} = {differing}")).await;
        assert_eq!(c.err(&format!("create index on t ({key})")).await.sqlstate, "0A000", "{key}");
        c.sql(&format!("set {setting} = {alike}")).await;
        c.sql(&format!("create index on t ({key})")).await;
    }
    for body in ["length($1)::oid::regclass::text", "current_setting($1)"] {
        c.sql(&format!(
            "create or replace function f(text) returns text language sql immutable as 'select {body}'"
        ))
        .await;
        assert_eq!(c.err("create index on t (f(s))").await.sqlstate, "0A000", "{body}");
    }
    c.sql("create function aged(text) returns text language sql immutable as 'select $1 || now()'").await;
    c.run(&["create table u (s text)", "create index on u (aged(s))", "set enable_seqscan = off"]).await;
    assert!(!c.sql("explain select from u where aged(s) = 'a'").await.contains("Index Cond"));
    c.run(&["create extension hstore", "create type pair as (d date)", "create table h (p pair, h hstore)"])
        .await;
    for key in ["(p #= h).d", "(populate_record(p, h)).d"] {
        assert_eq!(c.err(&format!("create index on h (({key}))")).await.sqlstate, "42P17", "{key}");
    }
    c.run(&["insert into t values (null, 'A')", "set search_path = app, public"]).await;
    assert_eq!(c.sql("select count(*) from t where key(s) = 'a'").await, "1");
}

#[tokio::test]
async fn entries_of_rows_that_left_a_partial_index_are_cleaned_up() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, n int)",
        "create index t_n on t (n) where n > 0",
        "insert into t select g, g from generate_series(1, 200) g",
        "update t set n = -n where id <= 150",
    ])
    .await;
    let cleaned = async || {
        let view = c.db.catalog.view(None);
        let Some(sextant_catalog::Relation::Index(index)) =
            view.find_relation(sextant_catalog::PUBLIC_NAMESPACE, "t_n")
        else {
            panic!("t_n is gone")
        };
        let Some(table) = view.table(index.table) else { panic!("t is gone") };
        let snapshot = c.db.txns.begin(Isolation::ReadCommitted).snapshot();
        let unbounded = std::ops::Bound::Unbounded;
        let forward = sextant_pages::btree::Direction::Forward;
        let mut scan = sextant_tables::table::IndexScan::new(
            &snapshot,
            &index.store,
            unbounded.clone(),
            unbounded,
            forward,
        );
        let (mut batch, mut count) = (sextant_tables::table::RowBatch::new(), 0);
        while scan.next_batch(&table.store, &mut batch).await.unwrap() {
            count += batch.len();
        }
        count
    };
    eventually("50 entries are left", async || (cleaned().await == 50).then_some(())).await;
}

#[tokio::test]
async fn few_values_of_a_sub_query_are_looked_up() {
    let mut store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table t (id int primary key, k int, s text)",
        "create index t_k on t (k, id desc)",
        "insert into t select n, n % 2000, repeat('s', 100) || n from generate_series(1, 20000) n",
        "create table f (b bigint)",
        "insert into f values (7), (7), (null), (3000000000), (19000)",
    ])
    .await;
    for (sql, wanted) in [
        (
            "select * from t where id in (select b from f)",
            "Index Scan using t_pkey on t\n  Index Cond: (id IN (SubPlan 0))\n  Fallback: Seq Scan\n  \
             Filter: (id IN (SubPlan 0))\n  SubPlan 0\n    ->  Seq Scan on f",
        ),
        (
            "delete from t where k = 3 and id in (select b from f)",
            "Delete on t\n  ->  Index Scan using t_k on t\n        Index Cond: (k = 3 AND id IN (SubPlan 0))\n        \
             Fallback: Index Scan using t_k\n        Filter: (id IN (SubPlan 0))\n  SubPlan 0\n    ->  Seq Scan on f",
        ),
        (
            "select id from t where id in (select b from f) order by id limit 3",
            "Limit\n  ->  Index Only Scan using t_pkey on t\n        Index Cond: (id IN (SubPlan 0))\n        \
             Fallback: Index Scan using t_pkey\n        Filter: (id IN (SubPlan 0))\n  SubPlan 0\n    ->  Seq Scan on f",
        ),
        (
            "select * from t where id not in (select b from f)",
            "Seq Scan on t\n  Filter: (id NOT IN (SubPlan 0))\n  SubPlan 0\n    ->  Seq Scan on f",
        ),
    ] {
        assert_eq!(explain(&mut c, sql).await, wanted, "{sql}");
    }
    let all = "select count(s) from t";
    for (sql, wanted, few) in [
        ("select id from t where id in (select b from f)", "7\n19000", true),
        ("select count(*), min(id) from t where k in (select b from f)", "10|7", true),
        ("update t set s = 'x' where id in (select b from f) returning id", "7\n19000", true),
        ("select count(*) from t where k in (select b from f where b is null)", "0", true),
        ("select count(*) from t where id in (select n from generate_series(1, 1500) n)", "1500", false),
        ("select count(*) from t where id in (select n from generate_series(1, 15000) n)", "15000", false),
        (
            "delete from t where k in (select b from f) returning id",
            "7\n2007\n4007\n6007\n8007\n10007\n12007\n14007\n16007\n18007",
            true,
        ),
        (all, "19990", false),
    ] {
        // Start with an empty cache and no cached row count.
        store = store.crash();
        let mut next = open(&store).await;
        let before = store.page_read_count();
        assert_eq!(next.sql(sql).await, wanted, "{sql}");
        let read = store.page_read_count() - before;
        assert_eq!(read < 100, few, "{sql} read {read} pages");
    }
}

#[tokio::test]
async fn extremes_are_those_of_all_rows() {
    let mut c = fresh().await;
    c.run(&[
        "create table i (a int, b int, c int)",
        "create index on i (a, b)",
        "create index on i (b desc)",
        "create index on i (c nulls first)",
        "insert into i select nullif(n % 7, 3), nullif(n % 11, 10), null from generate_series(1, 100) n",
        "create table s (a int, b int, c int)",
        "insert into s select * from i",
    ])
    .await;
    for query in [
        "select min(a), max(a) from",
        "select max(b), min(b), max(b) + 1 from",
        "select min(c), max(c) from",
        "select count(*), max(b) from",
    ] {
        let (by_index, by_rows) = (format!("{query} i"), format!("{query} s"));
        assert_eq!(c.sql(&by_index).await, c.sql(&by_rows).await, "{query}");
    }
    for condition in ["a = 4", "a = 3", "b > 100", "b < 4", "a = 2 and b > 3", "a is null"] {
        let of = |table: &str| format!("select min(b), max(b), max(a) from {table} where {condition}");
        assert_eq!(c.sql(&of("i")).await, c.sql(&of("s")).await, "{condition}");
    }
}

#[test]
fn nested_alternatives_are_not_all_planned() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let thread = std::thread::Builder::new().stack_size(sextant_catalog::STACK_BYTES);
    thread.spawn(move || runtime.block_on(run_nested_alternatives())).unwrap().join().unwrap();
}

async fn run_nested_alternatives() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, k int)",
        "create index on t (k)",
        "insert into t values (1, 1)",
    ])
    .await;
    for shape in [
        "select * from t a where exists (select from ({}) b where b.k = a.id)",
        "select * from t a where exists (select from ({}) b where b.k = a.id) order by k, id limit 1",
        "select * from t where (id, k) in ({} order by k, id limit 9)",
        "select a.id, b.k from t a left join ({}) b on b.id = a.k",
    ] {
        let query = (0..30).fold("table t".to_owned(), |inner, _| shape.replace("{}", &inner));
        assert_eq!(c.sql(&query).await, "1|1");
    }
}

#[tokio::test]
async fn estimates_do_not_reveal_values_of_hidden_rows() {
    let mut c = fresh().await;
    c.run(&[
        "create role clerk",
        "create table pay (owner text, amount numeric, note text)",
        "insert into pay select 'bob', case when n % 2 = 0 then 7777 else n end, 'n' || n % 20 from generate_series(1, 400) n",
        "create table parts (like pay) partition by list (owner)",
        "create table part partition of parts default",
        "insert into parts table pay",
        "create table open as table pay",
        "create view own with (security_barrier) as select * from open where owner <> current_user",
        "alter table pay enable row level security",
        "alter table parts enable row level security",
        "create policy own on pay using (owner <> current_user)",
        "create policy own on parts using (owner <> current_user)",
        "grant all on pay, parts, own, open to clerk",
        "analyze pay, part, open",
    ])
    .await;
    let clerk = c.sql("select oid from pg_roles where rolname = 'clerk'").await.parse().unwrap();
    c.ctx.update_session_info(|session| session.role = clerk);
    for relation in ["pay", "parts", "own", "open"] {
        for statement in ["select * from", "delete from"] {
            for conditions in [
                ["amount = 7777", "amount = 7778"],
                ["amount < 9000", "amount < 1"],
                ["note ~ 'n'", "note ~ 'x'"],
            ] {
                let mut estimates = Vec::new();
                for condition in conditions {
                    let plan = c.sql(&format!("explain {statement} {relation} where {condition}")).await;
                    estimates.push(plan.lines().next().unwrap().to_owned());
                }
                assert_eq!(
                    estimates[0] == estimates[1],
                    relation != "open",
                    "{relation}: {conditions:?}: {estimates:?}"
                );
            }
        }
    }
}
