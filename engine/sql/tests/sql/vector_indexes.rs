//! Tests of `hnsw` and `ivfflat` indexes: recall, filters, concurrent writers and crashes.

use sextant_volume_interface::LogStore;

use super::inverted::Prng;
use super::*;

const ROWS: usize = 1200;

/// Returns the expression for a vector near one of 12 centers, which depends on the expression `seed`.
fn vector(seed: &str, dimensions: usize) -> String {
    format!(
        "(select array_agg(sin(({seed}) % 12 * k) + sin(({seed}) * (k + 0.5) * k) / 3 order by k)
          from generate_series(1, {dimensions}) k)::vector"
    )
}

/// Asserts that searches with `condition` are in order, fill their LIMIT, and find most of the nearest rows.
async fn check_recall(c: &mut Client, operator: &str, dimensions: usize, condition: &str) {
    let (mut found, mut wanted) = (0, 0);
    for seed in 100_000..100_010 {
        let query = c.sql(&format!("select {}", vector(&seed.to_string(), dimensions))).await;
        let distance = format!("v {operator} '{query}'");
        let nearest =
            |order: &str| format!("select {distance}, id from d where {condition} order by {order} limit 10");
        assert!(c.sql(&format!("explain {}", nearest(&distance))).await.contains("Order By"));
        let (searched, exact) =
            (c.sql(&nearest(&distance)).await, c.sql(&nearest(&format!("({distance}) + 0"))).await);
        let distances = searched.lines().map(|row| row.split('|').next().unwrap().parse::<f64>().unwrap());
        assert!(distances.is_sorted(), "{searched}");
        assert_eq!(searched.lines().count(), exact.lines().count());
        found += exact.lines().filter(|row| searched.lines().any(|other| other == *row)).count();
        wanted += exact.lines().count();
    }
    assert!(found * 10 >= wanted * 9, "{operator} where {condition}: {found} of {wanted}");
}

/// Replaces the vectors of the IDs that are `writer` modulo 2, and rolls some changes back.
async fn write(mut c: Client, writer: usize, dimensions: usize) {
    let mut rng = Prng(writer as u64);
    for round in 1..=20 {
        c.begin(Isolation::ReadCommitted);
        let (replacement, group) =
            (vector(&format!("id + {round} * 2001"), dimensions), 2 * rng.roll(20) + writer);
        c.sql(&format!("update d set v = {replacement} where id % 40 = {group}")).await;
        if rng.roll(4) > 0 { c.commit().await } else { c.rollback() }
    }
}

async fn survives_writers_and_a_crash(index: &str, operator: &str, dimensions: usize) {
    const SETTINGS: &[&str] = &["set enable_seqscan = off", "set ivfflat.probes = 3"];
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create extension vector",
        &format!("create table d (id int, v vector({dimensions}))"),
        &format!("insert into d select id, {} from generate_series(1, {ROWS}) id", vector("id", dimensions)),
        &format!("create index on d using {index}"),
    ])
    .await;
    c.run(SETTINGS).await;
    check_recall(&mut c, operator, dimensions, "true").await;
    let writers: Vec<_> = (0..2).map(|n| tokio::spawn(write(Client::new(&c.db), n, dimensions))).collect();
    while writers.iter().any(|writer| !writer.is_finished()) {
        c.begin(Isolation::RepeatableRead);
        check_recall(&mut c, operator, dimensions, "true").await;
        c.commit().await;
        c.sql("vacuum d").await;
    }
    for writer in writers {
        writer.await.unwrap();
    }
    let mut c = open(&store.crash()).await;
    c.run(SETTINGS).await;
    for change in ["vacuum d", "delete from d where id % 5 < 2", "vacuum d"] {
        c.sql(change).await;
        check_recall(&mut c, operator, dimensions, "true").await;
        assert_eq!(c.sql("select findings from sextant_check_rows('d', 0, 100000)").await, "[]");
    }
    // Only a few rows pass this filter, and all of them must be found.
    c.run(&["set hnsw.max_scan_tuples = 1", "set ivfflat.probes = 12"]).await;
    check_recall(&mut c, operator, dimensions, "id % 299 = 0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hnsw_keeps_its_recall() {
    survives_writers_and_a_crash("hnsw (v vector_l2_ops) with (m = 8, ef_construction = 32)", "<->", 8).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ivfflat_keeps_its_recall_with_rounded_points() {
    survives_writers_and_a_crash("ivfflat (v vector_cosine_ops) with (lists = 12)", "<=>", 70).await;
}

/// Storage stalls, which stops the build in the middle of writing its graph or its centers.
#[tokio::test]
async fn a_concurrent_build_neither_blocks_writers_nor_loses_their_vectors() {
    const DIMENSIONS: usize = 1000;
    let rows = |range: &str| {
        let padding = format!("array_fill(0, array[{}])::vector", DIMENSIONS - 8);
        format!("insert into d select id, {} || {padding} from generate_series({range}) id", vector("id", 8))
    };
    for index in
        ["hnsw (v vector_l2_ops) with (m = 8, ef_construction = 32)", "ivfflat (v) with (lists = 200)"]
    {
        let store = prepared_store();
        let mut c = open(&store).await;
        let table = format!("create table d (id int, v vector({DIMENSIONS}))");
        c.run(&["create extension vector", &table, &rows("1, 200")]).await;
        c.begin(Isolation::ReadCommitted);
        c.sql("delete from d where false").await;
        let (mut builder, create) =
            (Client::new(&c.db), format!("create index concurrently on d using {index}"));
        let build = tokio::spawn(async move { builder.try_sql(&create).await });
        until_blocked(&c.db).await;
        let mut writer = Client::new(&c.db);
        writer.begin(Isolation::ReadCommitted);
        writer.sql(&rows("201, 210")).await;
        store.hold_vdl(true);
        c.rollback();
        eventually("the build waits for storage", async || {
            (store.last().0 - store.vdl().0 > 256 << 10).then_some(())
        })
        .await;
        let later = rows("211, 230");
        let write = tokio::spawn(async move {
            writer.sql(&later).await;
            writer
        });
        eventually("the writer finishes", async || write.is_finished().then_some(())).await;
        store.hold_vdl(false);
        write.await.unwrap().commit().await;
        build.await.unwrap().unwrap();
        assert_eq!(c.sql("select findings from sextant_check_rows('d', 0, 1000)").await, "[]");
        c.run(&["set enable_seqscan = off", "set hnsw.iterative_scan = off"]).await;
        for id in 195..=230 {
            let own = c.sql(&format!("select v from d where id = {id}")).await;
            let nearest = c.sql(&format!("select id from d order by v <-> '{own}' limit 1")).await;
            assert_eq!(nearest, id.to_string(), "{index}");
        }
    }
}

#[tokio::test]
async fn long_vectors_are_indexed_in_parts() {
    let mut c = fresh().await;
    let rows = |range: &str| {
        format!("insert into d select id, {} from generate_series({range}) id", vector("id", 2000))
    };
    c.run(&["create extension vector", "create table d (id int, v vector(2000))", &rows("1, 20")]).await;
    c.run(&["create index on d using hnsw (v vector_ip_ops)", &rows("21, 40"), "set enable_seqscan = off"])
        .await;
    c.run(&["update d set v = v + v where id % 3 = 0", "delete from d where id % 5 = 0", "vacuum d"]).await;
    check_recall(&mut c, "<#>", 2000, "true").await;
    assert_eq!(c.sql("select findings from sextant_check_rows('d', 0, 100)").await, "[]");
}

#[tokio::test]
async fn an_indexed_column_keeps_dimensions_that_its_index_supports() {
    let mut c = fresh().await;
    c.run(&["create extension vector", "create table d (v vector(3))"]).await;
    c.sql("create index on d using hnsw (v vector_l2_ops)").await;
    assert_eq!(c.err("alter table d alter v type vector").await.message, "column does not have dimensions");
    assert_eq!(c.err("alter table d alter v type vector(2001)").await.sqlstate, "54000");
    c.sql("alter table d alter v type vector(4)").await;
}

const METHODS: [&str; 2] = ["hnsw (v vector_l2_ops)", "ivfflat (v) with (lists = 20)"];

/// Creates the table `d` with 1,000 values of the expression `vector`, and an index that all searches use.
async fn indexed(vector: &str, dimensions: usize, index: &str) -> Client {
    let mut c = fresh().await;
    c.run(&[
        "create extension vector",
        &format!("create table d (id int, v vector({dimensions}))"),
        &format!("insert into d select id, {vector} from generate_series(1, 1000) id"),
        &format!("create index on d using {index}"),
        "analyze d",
        "set enable_seqscan = off",
    ])
    .await;
    c
}

#[tokio::test]
async fn entries_of_other_versions_do_not_make_far_rows_near() {
    const NEAREST: &str = "select id from d order by v <-> '[0,0]' limit 3";
    for index in METHODS {
        let mut c = indexed("array[id, 0]", 2, index).await;
        c.begin(Isolation::ReadCommitted);
        c.sql("update d set v = array[(id - 900) / 1000.0, 0] where id > 900").await;
        assert_eq!(c.sql(NEAREST).await, "901\n902\n903", "{index}");
        let mut other = Client::new(&c.db);
        other.sql("set enable_seqscan = off").await;
        assert_eq!(other.sql(NEAREST).await, "1\n2\n3", "{index}");
        c.rollback();
        assert_eq!(c.sql(NEAREST).await, "1\n2\n3", "{index}");
        c.begin(Isolation::ReadCommitted);
        c.sql("update d set v = array[9000 - id, 0] where id <= 200").await;
        assert_eq!(c.sql(NEAREST).await, "201\n202\n203", "{index}");
        c.run(&["set hnsw.iterative_scan = off", "set ivfflat.iterative_scan = off"]).await;
        assert_eq!(
            c.sql(&format!("select count(*) from ({NEAREST}) n where id <= 200")).await,
            "0",
            "{index}"
        );
        c.rollback();
    }
}

#[tokio::test]
async fn vectors_that_round_to_one_point_are_told_apart() {
    let vector = "(select array_agg(case k when 1 then 100000 else sin(id * k) end order by k) from generate_series(1, 80) k)";
    for index in METHODS {
        let mut c = indexed(vector, 80, index).await;
        let nearest = |order| format!("array(select v <-> wanted.v from d order by {order} limit 3)");
        let differ = format!("{} <> {}", nearest("v <-> wanted.v"), nearest("(v <-> wanted.v) + 0"));
        assert_eq!(
            c.sql(&format!("select count(*) from d wanted where id <= 10 and {differ}")).await,
            "0",
            "{index}"
        );
    }
}

#[tokio::test]
async fn an_ordered_scan_without_a_limit_returns_every_row() {
    for index in METHODS {
        let mut c = indexed(&vector("id", 8), 8, index).await;
        c.sql("set enable_sort = off").await;
        let query = "select id from d order by v <-> '[1,0,0,0,0,0,0,0]'";
        assert!(c.sql(&format!("explain {query}")).await.contains("Order By"));
        assert_eq!(c.sql(query).await.lines().count(), 1000, "{index}");
    }
}

#[tokio::test]
async fn filters_above_the_scan_fill_the_limit_in_order() {
    for index in METHODS {
        let mut c = indexed(&vector("id", 8), 8, index).await;
        c.run(&[
            "create table kinds (id int primary key, kind int)",
            "insert into kinds select id, id % 100 from d",
            "analyze kinds",
        ])
        .await;
        for filter in [
            "join kinds using (id) where kind + 0 = 7",
            "where exists (select from kinds k where k.id = d.id and kind = 7)",
            "where (select kind from kinds k where k.id = d.id) = 7",
        ] {
            let query = |order| format!("select d.id from d {filter} order by {order} limit 10");
            let (searched, exact) =
                (query("v <-> '[1,0,0,0,0,0,0,0]'"), query("(v <-> '[1,0,0,0,0,0,0,0]') + 0"));
            assert!(c.sql(&format!("explain {searched}")).await.contains("Order By"), "{filter}");
            assert_eq!(c.sql(&searched).await, c.sql(&exact).await, "{index}: {filter}");
        }
        // A join that keeps every row needs only the first batch of the search.
        let read = "select idx_tup_read from pg_stat_user_indexes where relname = 'd'";
        let before: usize = c.sql(read).await.parse().unwrap();
        c.sql("select kind from d join kinds using (id) order by v <-> '[1,0,0,0,0,0,0,0]' limit 5").await;
        assert!(c.sql(read).await.parse::<usize>().unwrap() - before < 400, "{index}");
    }
}
