//! Tests of index-only scans.

use sextant_executor::analyze::build_due_visibility_maps;

use super::vectors::Prng;
use super::*;

const RANGE: &str = "select k, note from t where k < 100";

async fn table(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table t (id int primary key, k int, note text, pad text)",
        "insert into t select n, n, 'note' || n, 'pad' from generate_series(0, 1999) n",
        "create index on t (k) include (note)",
        "vacuum analyze t",
    ])
    .await;
    c
}

/// Checks that an index-only scan gives the rows of a sequential scan, and returns how many it fetched from the table.
async fn fetches(c: &mut Client, query: &str) -> usize {
    let plan = c.sql(&format!("explain (analyze) {query}")).await;
    let (_, count) = plan.split_once("Heap Fetches: ").unwrap_or_else(|| panic!("{query}\n{plan}"));
    let mut results = Vec::new();
    for rewrites in ["off", "on"] {
        c.sql(&format!("set sextant.debug_rewrites = {rewrites}")).await;
        let mut rows: Vec<String> = c.sql(query).await.lines().map(str::to_owned).collect();
        rows.sort();
        results.push(rows);
    }
    assert_eq!(results[0], results[1], "{query}\n{plan}");
    count.lines().next().unwrap().parse().unwrap()
}

#[tokio::test]
async fn only_rows_that_changed_since_vacuum_are_fetched() {
    let mut c = table(&prepared_store()).await;
    assert_eq!(fetches(&mut c, RANGE).await, 0);
    c.run(&[
        "update t set note = 'new' where id = 1",
        "update t set k = 5000 where id = 2",
        "delete from t where id = 3",
        "insert into t values (5000, 4, 'added', '')",
    ])
    .await;
    assert!((2..=4).contains(&fetches(&mut c, RANGE).await));
    c.sql("vacuum t").await;
    assert_eq!(fetches(&mut c, RANGE).await, 0);
}

#[tokio::test]
async fn uncommitted_and_rolled_back_changes_stay_invisible() {
    let mut c = table(&prepared_store()).await;
    let mut writer = Client::new(&c.db);
    writer
        .run(&["begin", "update t set k = 50, note = 'x' where id in (1, 500)", "delete from t where id = 2"])
        .await;
    fetches(&mut writer, RANGE).await;
    for step in ["select", "rollback"] {
        writer.sql(step).await;
        fetches(&mut c, RANGE).await;
        c.sql("vacuum t").await;
        fetches(&mut c, RANGE).await;
    }
}

#[tokio::test]
async fn an_old_snapshot_keeps_its_rows_through_a_vacuum() {
    let mut c = table(&prepared_store()).await;
    let mut reader = Client::new(&c.db);
    reader.begin(Isolation::RepeatableRead);
    let before = reader.sql(&format!("{RANGE} order by k")).await;
    c.run(&[
        "update t set note = 'x', k = k + 1 where id < 50",
        "insert into t values (-1, 7, '', '')",
        "vacuum t",
    ])
    .await;
    assert_eq!(reader.sql(&format!("{RANGE} order by k")).await, before);
    fetches(&mut c, RANGE).await;
}

#[tokio::test]
async fn keys_and_included_columns_of_every_kind_are_restored() {
    let mut c = fresh().await;
    c.run(&[
        "create type mood as enum ('sad', 'ok')",
        "create table v (k int, s smallint, l bigint, b bool, d date, at timestamptz, u uuid, t text, e text collate \"en-US-x-icu\", \
         n numeric, f float8, m mood, ch char(4), big text)",
        "insert into v select n, -n, nullif(n, 7) * -99999999999, n % 2 = 0, date '1999-12-01' + n, to_timestamp(n), md5(n::text)::uuid, \
         nullif('é' || n, 'é9'), 'Ab ' || n, round(n, n % 3), '-0', 'ok', 'a', \
         case when n = 5 then (select string_agg(md5(g::text), '') from generate_series(1, 900) g) end from generate_series(1, 300) n",
        "alter table v add column later int default 42",
        "set enable_seqscan = off",
    ])
    .await;
    for (index, columns, fetched) in [
        ("(k, s, l, b, d, at, u, t, e)", "k, s, l, b, d, at, u, t, e", 0),
        (
            "(k desc, e desc, t desc, u desc, at desc, d desc, b desc, l desc, s desc)",
            "k, s, l, b, d, at, u, t, e",
            0,
        ),
        ("(k, m, ch, t)", "t", 0),
        ("(k, n, t) include (f, m, ch, later)", "k, n, t, f, m, ch, later", 0),
        ("(k) include (big)", "k, md5(big)", 1),
    ] {
        c.run(&[&format!("create index i on v {index}"), "vacuum v"]).await;
        assert_eq!(
            fetches(&mut c, &format!("select {columns} from v where k < 20")).await,
            fetched,
            "{index}"
        );
        c.sql("drop index i").await;
    }
    c.sql("create index on v (k, n)").await;
    assert!(c.sql("explain select n from v where k = 1").await.starts_with("Index Scan"));
}

#[tokio::test]
async fn the_predicate_of_a_partial_index_needs_no_column() {
    let mut c = table(&prepared_store()).await;
    c.run(&[
        "update t set pad = 'x' where id % 100 = 0",
        "create index on t (id) where pad = 'x'",
        "vacuum analyze t",
    ])
    .await;
    assert_eq!(fetches(&mut c, "select count(*), sum(id) from t where pad = 'x'").await, 0);
}

#[tokio::test]
async fn a_rebuilt_index_does_not_use_the_old_map() {
    let mut c = table(&prepared_store()).await;
    for _ in 0..3 {
        c.sql("reindex table t").await;
        assert_eq!(fetches(&mut c, RANGE).await, 100);
    }
}

#[tokio::test]
async fn a_map_survives_a_restart_and_scans_cause_it_to_be_built_again() {
    let store = prepared_store();
    table(&store).await.sql("update t set note = 'new' where id < 10").await;
    let mut c = open(&store.branch()).await;
    for (scans, fetched) in [(1, 63), (40, 0)] {
        for _ in 0..scans {
            c.sql(RANGE).await;
        }
        build_due_visibility_maps(&c.db).await.unwrap();
        assert_eq!(fetches(&mut c, RANGE).await, fetched);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 3)]
async fn scans_are_right_beside_writers_and_vacuum() {
    let mut reader = table(&prepared_store()).await;
    let (mut writer, mut vacuum) = (Client::new(&reader.db), Client::new(&reader.db));
    let writes = tokio::spawn(async move {
        let mut random = Prng(7);
        for n in 0..300 {
            let (id, k) = (random.below(120), random.below(120));
            let change = match random.below(4) {
                0 => format!("update t set k = {k} where id = {id}"),
                1 => format!("update t set note = 'v{n}' where id = {id}"),
                2 => format!("delete from t where id = {id}"),
                _ => format!("insert into t values ({id}, {k}, 'i{n}', '') on conflict do nothing"),
            };
            writer.run(&["begin", &change]).await;
            tokio::time::sleep(std::time::Duration::from_millis(2)).await;
            writer.sql(if random.chance(4) { "rollback" } else { "commit" }).await;
        }
    });
    let vacuums = tokio::spawn(async move {
        loop {
            vacuum.sql("vacuum t").await;
        }
    });
    while !writes.is_finished() {
        reader.begin(Isolation::RepeatableRead);
        fetches(&mut reader, RANGE).await;
        reader.commit().await;
    }
    writes.await.unwrap();
    vacuums.abort();
    assert!(vacuums.await.unwrap_err().is_cancelled());
}

#[tokio::test]
async fn vacuum_analyze_of_a_partitioned_table_reaches_its_partitions() {
    let mut c = fresh().await;
    c.run(&[
        "create table p (id int primary key) partition by range (id)",
        "create table middle partition of p default partition by hash (id)",
        "create table leaf partition of middle for values with (modulus 1, remainder 0)",
        "insert into p select generate_series(1, 1000)",
        "vacuum analyze p",
    ])
    .await;
    assert_eq!(c.sql("select tablename from pg_stats where schemaname = 'public'").await, "leaf");
    assert_eq!(fetches(&mut c, "select id from p where id < 10").await, 0);
}
