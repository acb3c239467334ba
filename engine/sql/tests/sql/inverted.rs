//! Tests of GIN indexes: supported conditions, concurrent writers, crashes, and indexes created by older builds.

use std::sync::atomic::{AtomicUsize, Ordering};

use sextant_catalog::{IndexEntryKind, IndexInfo, PUBLIC_NAMESPACE, Relation, TableInfo};
use sextant_tables::table::{IndexScan, RowBatch as Stored};

use super::*;

/// A simple pseudo-random number generator. The tests need variety, not statistical quality.
pub(super) struct Prng(pub(super) u64);

impl Prng {
    pub(super) fn roll(&mut self, sides: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % sides
    }

    fn document(&mut self) -> String {
        let (a, b, c) = (self.roll(5), self.roll(4), self.roll(6));
        match self.roll(12) {
            0 => "null".to_owned(),
            1 => format!("'[{a}, \"s{b}\"]'"),
            // This document is too long for keys to be extracted from it.
            2 => format!("jsonb_build_object('a', {a}, 'long', repeat('x', 270000))"),
            _ => format!("'{{\"a\": {a}, \"in\": {{\"b\": [{b}, \"s{c}\"]}}}}'"),
        }
    }

    fn statement(&mut self) -> String {
        let (id, n) = (self.roll(60), self.roll(4));
        let document = self.document();
        match self.roll(6) {
            0 => format!("delete from d where id = {id}"),
            1 => format!("update d set tags = array[{n}, {id}] where id = {id}"),
            2 => format!("update d set tags = tags || {n} where tags @> '{{{n}}}' and cardinality(tags) < 4"),
            3 => format!("update d set one = x, other = x from (select {document}::jsonb x) s where id = {id}"),
            _ => format!(
                "insert into d select {id}, x, x, array[{n}] from (select {document}::jsonb x) s
                 on conflict (id) do update set one = excluded.one, other = excluded.other, tags = excluded.tags"
            ),
        }
    }

    fn condition(&mut self) -> String {
        let (a, b, c) = (self.roll(5), self.roll(4), self.roll(6));
        let column = if self.roll(2) == 0 { "one" } else { "other" };
        match self.roll(9) {
            0 => format!("{column} @> '{{\"a\": {a}}}'"),
            1 => format!("{column} @> '{{\"a\": {a}, \"in\": {{\"b\": [{b}]}}}}'"),
            2 => format!("{column} @> '{{\"in\": {{\"b\": [\"s{c}\", {b}]}}}}' or {column} @> '[{a}]'"),
            3 => format!("{column} @? '$.in ? (@.b == \"s{c}\")'"),
            4 => format!("one ?| array['in', 's{b}'] and one @> '{{\"a\": {a}}}'"),
            5 => format!("tags && array[{b}, {c}]"),
            6 => format!("tags @> array[{a}] and {column} @> '{{\"a\": {b}}}'"),
            7 => format!("tags <@ array[{a}, {b}, 17]"),
            _ => format!("tags = array[{b}]"),
        }
    }
}

const TABLE: [&str; 4] = [
    "create table d (id int primary key, one jsonb, other jsonb, tags int[])",
    "create index d_one on d using gin (one)",
    "create index d_other on d using gin (other jsonb_path_ops)",
    "create index d_tags on d using gin (tags)",
];

/// Asserts that a query returns the same rows with and without the index, in one snapshot.
async fn compare(c: &mut Client, rng: &mut Prng) {
    let condition = rng.condition();
    let rows = |condition: &str| format!("select array_agg(id order by id) from d where {condition}");
    let explained = c.sql(&format!("explain (costs off) {}", rows(&condition))).await;
    assert!(explained.contains("Bitmap Index Scan"), "{explained}");
    let all = c.sql(&rows(&format!("case when {condition} then true end"))).await;
    assert_eq!(c.sql(&rows(&condition)).await, all, "{condition}");
}

async fn write(mut c: Client, seed: u64) {
    let mut rng = Prng(seed);
    for _ in 0..60 {
        c.begin(Isolation::ReadCommitted);
        let mut goes_on = true;
        for _ in 0..=rng.roll(3) {
            if let Err(error) = c.try_sql(&rng.statement()).await {
                assert_eq!(error.sqlstate, "40P01", "{error}");
                goes_on = false;
                break;
            }
        }
        if goes_on && rng.roll(4) > 0 {
            c.commit().await;
        } else {
            c.rollback();
        }
    }
}

fn table(db: &Arc<Database>) -> Arc<TableInfo> {
    match db.catalog.view(None).find_relation(PUBLIC_NAMESPACE, "d") {
        Some(Relation::Table(table)) => table.clone(),
        _ => panic!("d is gone"),
    }
}

/// Returns the number of entries in each index.
async fn entries(db: &Arc<Database>) -> Vec<usize> {
    let table = table(db);
    let snapshot = db.txns.begin(Isolation::RepeatableRead).unbounded_snapshot();
    let mut counts = Vec::new();
    for index in &table.indexes {
        let all = std::ops::Bound::Unbounded;
        let mut scan = IndexScan::new(
            &snapshot,
            &index.store,
            all.clone(),
            all,
            sextant_pages::btree::Direction::Forward,
        );
        let (mut batch, mut count) = (Stored::new(), 0);
        while scan.next_batch(&table.store, &mut batch).await.unwrap() {
            count += batch.len();
        }
        counts.push(count);
    }
    counts
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_found_beside_writers_and_after_a_crash() {
    for seed in 0..by_tier(1, 1, 3) {
        let store = prepared_store();
        let mut c = open(&store).await;
        c.run(&TABLE).await;
        let running = Arc::new(AtomicUsize::new(4));
        let writers: Vec<_> = (0..4)
            .map(|n| {
                let (client, running) = (Client::new(&c.db), running.clone());
                tokio::spawn(async move {
                    write(client, seed * 10 + n).await;
                    running.fetch_sub(1, Ordering::Relaxed);
                })
            })
            .collect();
        let mut rng = Prng(seed + 1000);
        while running.load(Ordering::Relaxed) > 0 {
            c.begin(Isolation::RepeatableRead);
            for _ in 0..4 {
                compare(&mut c, &mut rng).await;
            }
            c.commit().await;
            if rng.roll(4) == 0 {
                c.sql("vacuum d").await;
            }
        }
        for writer in writers {
            writer.await.unwrap();
        }
        c.sql("vacuum d").await;
        for _ in 0..40 {
            compare(&mut c, &mut rng).await;
        }
        let mut c = open(&store.crash()).await;
        for _ in 0..40 {
            compare(&mut c, &mut rng).await;
        }
        // After VACUUM, each index has the same entries as a freshly built one.
        c.sql("vacuum d").await;
        let kept = entries(&c.db).await;
        c.sql("reindex table d").await;
        assert_eq!(entries(&c.db).await, kept);
        c.run(&["delete from d", "vacuum d"]).await;
        assert_eq!(entries(&c.db).await, [0; 4]);
    }
}

#[tokio::test]
async fn conditions_that_are_served() {
    let mut c = fresh().await;
    c.run(&TABLE).await;
    c.sql("create index d_few on d using gin (tags) where id > 100").await;
    let way = async |c: &mut Client, condition: &str| {
        let plan = c.sql(&format!("explain (costs off) select * from d where {condition}")).await;
        let index = plan.lines().find_map(|line| Some(line.split_once("Index Scan ")?.1.to_owned()));
        index.unwrap_or_else(|| "none".to_owned())
    };
    for (condition, wanted) in [
        ("one @> '{}'", "on d_one"),
        ("one ? 'a'", "on d_one"),
        ("other ? 'a'", "none"),
        ("other @> '{}' and other ? 'a'", "on d_other"),
        ("one @> '{}' or other @> '{}'", "on d_one"),
        ("not one @> '{}'", "none"),
        ("one <@ '{}'", "none"),
        ("'{}' <@ one", "on d_one"),
        ("one @> other", "none"),
        ("tags && array[1] and id > 5", "on d_tags"),
        ("tags && array[1] and id = 5", "using d_pkey on d"),
        ("tags = array[1]", "on d_tags"),
        ("1 = any (tags)", "none"),
    ] {
        assert_eq!(way(&mut c, condition).await, wanted, "{condition}");
    }
    assert_eq!(
        c.sql("explain (costs off) select * from d where one @> '{\"a\": 1}' and one ? 'b' and id < 9").await,
        "Bitmap Heap Scan on d\n  Recheck Cond: ((one @> '{\"a\": 1}'::jsonb) AND (one ? 'b'::text))\n  Filter: (id < 9)\n  \
         ->  Bitmap Index Scan on d_one\n        Index Cond: ((one @> '{\"a\": 1}'::jsonb) AND (one ? 'b'::text))"
    );
}

/// Converts the table's indexes to the form used by older builds, which stored entries only for B-trees.
pub(super) async fn forget(db: &Arc<Database>) {
    let table = table(db);
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let mut changed = TableInfo::clone(&table);
    for index in changed.indexes.iter_mut().filter(|index| index.entries.has_method()) {
        let tree = txn.create_tree().await.unwrap();
        let older = IndexInfo { entries: IndexEntryKind::None, ..IndexInfo::clone(index) };
        *index = older.with_root_and_columns(tree.root, &table.columns);
    }
    db.catalog.alter_table(&mut txn, &table, changed).await.unwrap();
    txn.commit().await.unwrap();
}

#[tokio::test]
async fn indexes_of_older_builds_are_not_read_until_they_are_built() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&TABLE).await;
    let insert = "insert into d select coalesce(max(id), 0) + 1, '{\"a\": 1}', '{\"a\": 1}', array[1] from d";
    c.sql(insert).await;
    forget(&c.db).await;
    c.sql(insert).await;
    let store = store.crash();
    let mut c = open(&store).await;
    c.sql(insert).await;
    let conditions = ["one @> '{\"a\": 1}'", "other @> '{\"a\": 1}'", "tags @> array[1]"];
    let find = async |c: &mut Client, n: usize| {
        let query = format!("select count(*) from d where {}", conditions[n]);
        let plan = c.sql(&format!("explain (costs off) {query}")).await;
        (plan.contains("Bitmap Index Scan"), c.sql(&query).await)
    };
    for n in 0..3 {
        assert_eq!(find(&mut c, n).await, (false, "3".to_owned()));
    }
    c.run(&["reindex index d_one", "reindex index concurrently d_other", insert]).await;
    let store = store.crash();
    let mut c = open(&store).await;
    for (n, is_read) in [true, true, false].into_iter().enumerate() {
        assert_eq!(find(&mut c, n).await, (is_read, "4".to_owned()), "{}", conditions[n]);
    }
    c.run(&["truncate d", insert, "reindex table d", insert]).await;
    for n in 0..3 {
        assert_eq!(find(&mut c, n).await, (true, "2".to_owned()));
    }
}

#[tokio::test]
async fn an_index_is_built_beside_rows_and_over_long_values() {
    let mut c = fresh().await;
    c.sql("create table d (id int primary key, one jsonb, tags text[])").await;
    c.sql(
        "insert into d select g, jsonb_build_object('k', g % 100, 'all', true, 'long',
           case when g % 500 = 0 then repeat('x', 300000) end), array['t' || g % 7, 'all'] from generate_series(1, 3000) g",
    )
    .await;
    c.run(&[
        "create index concurrently d_one on d using gin (one)",
        "create index d_tags on d using gin (tags)",
    ])
    .await;
    c.check(&[
        ("select count(*), sum(id) from d where one @> '{\"k\": 7}'", "30|43710"),
        ("select count(*) from d where one @> '{\"k\": 0}'", "30"),
        ("select count(*) from d where one @> '{\"all\": true}'", "3000"),
        (
            "select count(*) from d where one @> '{\"all\": true, \"k\": 0}' and one @> '{\"long\": null}'",
            "24",
        ),
        ("select count(*) from d where tags @> '{all,t3}'", "429"),
        ("select count(*) from d where tags && '{t3,t4}' and one @> '{\"k\": 7}'", "8"),
        ("update d set one = one - 'long' where id = 500", "UPDATE 1"),
        ("select id from d where one @> '{\"k\": 0}' order by id limit 1 offset 4", "500"),
        ("vacuum d", "VACUUM"),
        ("select count(*) from d where one @> '{\"k\": 0}'", "30"),
        ("select id from d where one @> '{\"k\": 7}' order by id desc limit 2 for update", "2907\n2807"),
        ("delete from d where tags @> '{t3}'", "DELETE 429"),
        ("select count(*) from d where tags @> '{all}'", "2571"),
    ])
    .await;
}

#[tokio::test]
async fn what_was_looked_for_is_minded_at_serializable() {
    let mut a = fresh().await;
    a.run(&TABLE).await;
    a.sql("insert into d select g, null, null, array[g % 50 + 100] from generate_series(1, 500) g").await;
    let mut b = Client::new(&a.db);
    a.begin(Isolation::Serializable);
    b.begin(Isolation::Serializable);
    a.sql(
        "insert into d select 1001, null, null, array[2] from (select count(*) from d where tags @> '{1}') x",
    )
    .await;
    b.sql(
        "insert into d select 1002, null, null, array[1] from (select count(*) from d where tags @> '{2}') x",
    )
    .await;
    a.commit().await;
    assert_eq!(b.try_commit().await.unwrap_err().sqlstate, "40001");
}
