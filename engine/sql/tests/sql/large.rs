//! Tests of values that are larger than a page.

use sextant_values::sqlstate;

use super::*;

/// Creates a table of ten rows, each with a value of 100 kB.
async fn documents() -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, n int, body text)",
        "insert into t select n, n * 10, repeat(n::text, 100000) from generate_series(1, 10) n",
    ])
    .await;
    c
}

/// Reopens the volume with an empty cache. Returns the number of pages that `sql` reads, and its result.
async fn pages_read(store: &Arc<MemoryStore>, warm: &str, sql: &str) -> (u64, String) {
    let store = store.crash();
    let mut c = open(&store).await;
    c.sql(warm).await;
    let before = store.page_read_count();
    let result = c.sql(sql).await;
    (store.page_read_count() - before, result)
}

#[tokio::test]
async fn large_values_are_values() {
    let mut c = documents().await;
    c.check(&[
        ("select count(*), sum(length(body)) from t", "10|1100000"),
        ("select id from t where body = repeat('7', 100000)", "7"),
        ("select length(body), substring(body, 1, 4) from t where id = 10", "200000|1010"),
        ("update t set n = n + 1 where id = 3 returning n, length(body)", "31|100000"),
        ("update t set body = body || 'x' where id = 3 returning length(body)", "100001"),
        ("update t set body = 'short' where id = 4", "UPDATE 1"),
        ("update t set body = null where id = 5", "UPDATE 1"),
        ("select id, length(body) from t where id between 3 and 5 order by id", "3|100001\n4|5\n5|-"),
        ("delete from t where length(body) > 100000 returning id", "3\n10"),
        ("select count(*) from t", "8"),
        ("insert into t select id + 100, n, body from t where id = 1", "INSERT 0 1"),
        ("select a.id, b.id from t a join t b on a.body = b.body and a.id < b.id", "1|101"),
        ("vacuum t", "VACUUM"),
        ("select sum(length(body)) from t", "700005"),
    ])
    .await;
    let mut again = Client::new(&c.db);
    again.begin(Isolation::RepeatableRead);
    assert_eq!(again.sql("select length(body) from t where id = 7").await, "100000");
    c.run(&["update t set body = 'now' where id = 7", "vacuum t"]).await;
    assert_eq!(again.sql("select length(body) from t where id = 7").await, "100000");
    again.commit().await;
    assert_eq!(c.sql("truncate t").await, "TRUNCATE TABLE");
    assert_eq!(c.sql("select count(*) from t").await, "0");
    assert_eq!(c.sql("drop table t").await, "DROP TABLE");
}

#[tokio::test]
async fn a_value_is_read_only_when_somebody_looks_at_it() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table t (id int primary key, n int, body text)",
        "alter table t alter body set storage external",
        "insert into t select n, n * 10, repeat(n::text, 1000000) from generate_series(1, 9) n",
    ])
    .await;
    let warm = "select id from t where id = 1";
    for sql in [
        "select count(*) from t",
        "select sum(n) from t where n > 20",
        "select id from t where n = 50",
        "update t set n = n + 1",
        "select length(body) from t where n = 77",
        "delete from t where n = 21",
    ] {
        let (read, _) = pages_read(&store, warm, sql).await;
        assert!(read < 40, "{sql} read {read} pages");
    }
    let (read, result) = pages_read(&store, warm, "select length(upper(body)) from t where id = 5").await;
    assert_eq!(result, "1000000");
    assert!((120..150).contains(&read), "one value lies in {read} pages");
}

#[tokio::test]
async fn the_values_of_rows_that_an_offset_discards_are_not_read() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table t (id int primary key, body text)",
        "alter table t alter body set storage external",
        "insert into t select n, repeat(chr(64 + n), 100000) from generate_series(1, 21) n",
    ])
    .await;
    let (warm, query) = ("select id from t", "select * from t where id > 0");
    let all = pages_read(&store, warm, &format!("select count(md5(body)) from ({query}) s")).await.0;
    let (last, row) = pages_read(&store, warm, &format!("{query} offset 20")).await;
    assert!(row == format!("21|{}", "U".repeat(100_000)));
    assert!(last < all / 3, "{last} of {all} pages");
}

#[tokio::test]
async fn a_part_of_a_value_is_read_without_the_rest() {
    for storage in ["external", "extended"] {
        let store = prepared_store();
        let mut c = open(&store).await;
        c.run(&[
            "create table t (id int primary key, body text, doc jsonb)",
            &format!("alter table t alter body set storage {storage}, alter doc set storage {storage}"),
            "insert into t select 1, string_agg(v, ''), jsonb_build_object('all', jsonb_agg(v), 'owner', '{\"id\": 7}'::jsonb) \
             from (select encode(sha512(g::text::bytea), 'hex') || 'éü' v from generate_series(1, 10000) g) made",
        ])
        .await;
        let plan = c.sql("explain (analyze, buffers) select substr(body, 2) from t").await;
        let hits =
            plan.split("hit=").nth(1).and_then(|rest| rest.split_whitespace().next()?.parse::<u32>().ok());
        assert!(hits > Some(70), "{plan}");
        let warm = "select id from t";
        assert!(pages_read(&store, warm, "select md5(body) from t").await.0 > 70);
        for (sql, expected) in [
            ("select length(body), octet_length(body), body is null from t", "1300000|1320000|f"),
            ("select substr(body, 650129, 2), right(body, 1) from t order by id", "éü|ü"),
            ("select max(substr(body, 130 * g, 1)) from t join generate_series(1, 3) g on g >= id", "ü"),
            ("select right(doc -> 'all' ->> 5000, 1), doc['owner']['id'] from t where doc ? 'all'", "ü|7"),
            ("delete from t where doc #>> '{owner,id}' = '8'", "DELETE 0"),
        ] {
            let (read, result) = pages_read(&store, warm, sql).await;
            assert_eq!(result, expected, "{storage}: {sql}");
            assert!(read < 30, "{storage}: {sql} read {read} pages");
        }
    }
}

#[tokio::test]
async fn values_are_compressed_or_fill_their_pages() {
    let mut c = fresh().await;
    for (storage, len, percent_max) in
        [("extended", 3000, 10), ("external", 3000, 150), ("external", 100_000, 110)]
    {
        c.run(&[
            "create table t (body text)",
            &format!("alter table t alter body set storage {storage}"),
            &format!("insert into t select repeat('x', {len}) from generate_series(1, 1200000 / {len})"),
        ])
        .await;
        let percent: u32 = c.sql("select pg_table_size('t') / 12000").await.parse().unwrap();
        assert!(percent <= percent_max, "{storage} values of {len} bytes take {percent}% of their length");
        c.sql("drop table t").await;
    }
}

#[tokio::test]
async fn a_dropped_column_leaves_the_rows_that_are_written_again() {
    for sql in [
        "vacuum full t",
        "cluster t using t_pkey",
        "alter table t alter id type bigint",
        "update t set id = -id",
    ] {
        let mut c = fresh().await;
        c.run(&[
            "create table t (id int primary key, gone text, kept text)",
            "alter table t alter gone set storage external, alter kept set storage external",
            "insert into t select n, repeat('g', 80000), repeat('k', 3000) from generate_series(1, 10) n",
            "alter table t drop gone",
            sql,
            "vacuum t",
        ])
        .await;
        let left =
            c.sql("select count(*), pg_table_size('t') < 200000 from t where kept = repeat('k', 3000)").await;
        assert_eq!(left, "10|t", "{sql}");
    }
}

#[tokio::test]
async fn what_an_update_leaves_alone_is_not_written_again() {
    let store = prepared_store();
    let mut c = open(&store).await;
    // Hold a snapshot so that background cleanup writes nothing, which would be counted as the statement's writes.
    let mut reader = Client::new(&c.db);
    reader.begin(Isolation::RepeatableRead);
    reader.sql("select 1").await;
    c.sql("create table t (id int primary key, n int, body text, more text, check (length(body) > 5))").await;
    c.sql("alter table t alter body set storage external, alter more set storage external").await;
    let limits = [
        ("update t set n = 2", 1_000),
        ("update t set n = 3 returning *", 1_000),
        ("update t set more = repeat('n', 500000)", 530_000),
        ("update t set more = null", 1_000),
    ];
    // Periodic maintenance also writes log, so each statement counts with the least of three runs.
    let mut least = [u64::MAX; 4];
    for _ in 0..3 {
        c.run(&["delete from t", "insert into t values (1, 1, repeat('b', 1000000), repeat('m', 500000))"])
            .await;
        for ((sql, _), least) in limits.iter().zip(&mut least) {
            let before = store.log_bytes();
            c.sql(sql).await;
            *least = (*least).min(store.log_bytes() - before);
        }
    }
    for ((sql, limit), logged) in limits.into_iter().zip(least) {
        assert!(logged < limit, "{sql} logged {logged} bytes");
    }
    reader.rollback();
    assert_eq!(c.sql("select n, length(body), more from t").await, "3|1000000|-");
    assert_eq!(c.err("update t set body = 'few'").await.sqlstate, sqlstate::CHECK_VIOLATION);
}

#[tokio::test]
async fn rows_of_many_middling_values_fit_too() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, a text, b text, c text, d text, e text, f numeric)",
        "create index on t (b)",
        "insert into t select n, repeat('a', 1500), repeat('b', 1400) || n, repeat('c', 1300), repeat('d', 1200), \
         repeat('e', 1100), 7 from generate_series(1, 50) n",
    ])
    .await;
    c.check(&[
        ("select id from t where b = repeat('b', 1400) || 33", "33"),
        ("update t set b = 'now' where id = 33", "UPDATE 1"),
        ("select id from t where b = repeat('b', 1400) || 33", ""),
        ("select id from t where b = 'now'", "33"),
        ("delete from t where id <= 20", "DELETE 20"),
        ("vacuum t", "VACUUM"),
        ("select count(*), sum(length(a) + length(c) + length(d) + length(e)) from t", "30|153000"),
    ])
    .await;
    c.sql("create unique index on t (b)").await;
    let error = c.err("insert into t select 99, a, b, c, d, e, f from t where id = 40").await;
    assert_eq!(error.sqlstate, sqlstate::UNIQUE_VIOLATION);
    c.sql("create unique index on t (d, id)").await;
    assert_eq!(c.err("create unique index on t (d)").await.sqlstate, sqlstate::UNIQUE_VIOLATION);
}

#[tokio::test]
async fn savepoints_crashes_and_copy_with_large_values() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.sql("create table t (id int primary key, body text)").await;
    let long = "y".repeat(300_000);
    let lines: Vec<Vec<Option<&str>>> = vec![vec![Some("1"), Some(&long)], vec![Some("2"), Some("short")]];
    let lines: Vec<&[Option<&str>]> = lines.iter().map(Vec::as_slice).collect();
    assert_eq!(c.copy("copy t from stdin", &lines).await.unwrap(), 2);
    c.begin(Isolation::ReadCommitted);
    c.sql("update t set body = repeat('z', 200000)").await;
    let mut after = open(&store.crash()).await;
    after
        .check(&[("select id, length(body) from t order by id", "1|300000\n2|5"), ("vacuum t", "VACUUM")])
        .await;
    after.sql("update t set body = body || body").await;
    assert_eq!(after.sql("select sum(length(body)) from t").await, "600010");
    c.rollback();
    c.check(&[("vacuum t", "VACUUM"), ("select id, length(body) from t order by id", "1|300000\n2|5")]).await;
}

#[tokio::test]
async fn foreign_keys_and_the_catalog_with_large_values() {
    let mut c = fresh().await;
    c.run(&[
        "create table p (id int primary key)",
        "create table ch (id int primary key, p int references p on delete set null on update cascade, body text)",
        "insert into p values (1), (2)",
        "insert into ch select n, 1, repeat('x', 50000) from generate_series(1, 3) n",
        "update p set id = 3 where id = 1",
        "delete from p where id = 3",
    ])
    .await;
    assert_eq!(
        c.sql("select id, p, length(body) from ch order by id").await,
        "1|-|50000\n2|-|50000\n3|-|50000"
    );
    let list = (0..3000).map(|n| n.to_string()).collect::<Vec<_>>().join(", ");
    c.sql(&format!("create table k (n int check (n in ({list})))")).await;
    c.sql("insert into k values (2999)").await;
    assert_eq!(c.err("insert into k values (3000)").await.sqlstate, sqlstate::CHECK_VIOLATION);
    assert_eq!(c.sql("alter table ch add column extra int not null default 5").await, "ALTER TABLE");
    assert_eq!(c.sql("select sum(extra), sum(length(body)) from ch").await, "15|150000");
}
