//! Tests that scans with filter pushdown to storage return the same results as scans of whole pages.

use super::vectors::Prng;
use super::*;

const ROWS: u32 = 12_000;

/// Creates a table of about 900 leaves with a cache of 256 pages. Its first rows predate an added column, and a few have large
/// values.
async fn filled() -> (Arc<MemoryStore>, Client) {
    let store = prepared_store();
    let mut c = Client::new(&Database::open(store.clone(), 2 << 20).await.unwrap());
    let insert = |from: u32, to: u32| {
        format!(
            "insert into v select case when i % 11 > 0 then i - 500 end, i::bigint * i, i % 300, i % 6,
               case when i % 13 > 0 then (i - 700) / 8.0 end, case when i % 7 > 0 then (i - 100) / 8.0 end,
               (i % 1000) / 4.0, date '2000-01-01' + i % 40, repeat('p', case when i % 1500 = 0 then 9000 else 450 end), 'row ' || i % 100,
               case i % 4 when 0 then 'x' when 1 then 'yy' when 2 then 'q' end,
               case i % 3 when 0 then true when 1 then false end, case when i % 2 = 0 then array[i] end, (4294967295 - i)::oid
             from generate_series({from}, {to}) i"
        )
    };
    c.run(&[
        "create table v (a int, b bigint, s smallint, k int, f float8, n numeric, m numeric(10,2), d date, pad text, t text, \
         c char(5), o bool, arr int[], x oid, gone int)",
        &insert(1, ROWS / 2),
        "alter table v add column late int default 5, drop column gone",
        // Most rows are updated to store the added column, but some are not.
        &format!("update v set late = k + 2 where b < {} or b > {}", ROWS * ROWS / 6, ROWS * ROWS / 5),
        &insert(ROWS / 2 + 1, ROWS),
        "delete from v where k = 4 and a % 5 = 0",
        "select count(*) from v",
    ])
    .await;
    (store, c)
}

/// Runs a query with and without pushdown and compares the results. Returns the result, and whether storage filtered most leaves.
async fn both(store: &MemoryStore, c: &mut Client, query: &str) -> (Option<String>, bool) {
    let mut answers = Vec::new();
    let mut asked = Vec::new();
    for setting in ["off", "on"] {
        c.ctx.update_session_info(|session| {
            drop(session.settings.insert("sextant.storage_filters".into(), setting.into()))
        });
        let before = store.filtered_page_count();
        answers.push(c.try_sql(query).await.ok());
        asked.push(store.filtered_page_count() - before);
    }
    assert_eq!(asked[0], 0, "{query}");
    // A row that storage filters out cannot cause an error, so only the unfiltered run may fail.
    assert!(answers[0].is_none() || answers[0] == answers[1], "{query}: {answers:?}");
    (answers.remove(0), asked[1] > 300)
}

#[tokio::test]
async fn random_reports_have_the_same_answers() {
    let (store, mut c) = filled().await;
    let (mut rng, mut filtered) = (Prng(0xe8ce_0001), 0);
    for n in 0..40 {
        let list = if n % 4 == 0 { "b, t, arr".to_owned() } else { rng.aggregate() };
        let query = format!("select {list} from v where {} and {}", rng.condition(0), rng.condition(1));
        filtered += u32::from(both(&store, &mut c, &query).await.1);
    }
    assert!(filtered >= 20, "{filtered}");
}

#[tokio::test]
async fn each_condition_that_storage_knows_keeps_its_rows() {
    let (store, mut c) = filled().await;
    for condition in [
        "a < 9000",
        "a <= 9000",
        "9000 < a",
        "a >= 9000",
        "a <> 9001",
        "s = 7::bigint",
        "s < 100000",
        "b <= 9223372036854775807",
        "k in (1, 5)",
        "d between '2000-01-05' and '2000-01-06'",
        "o",
        "not o",
        "a is null",
        "arr is not null",
        "c = 'yy  '",
        "c in ('x', 'q')",
        "t = 'row 7'",
        "t like 'row 7'",
        "t like 'r%w%7'",
        "pad like '%p'",
        "x > 4294957295::oid",
        "late = 5",
        "late > 5",
    ] {
        let query = format!("select count(*), sum(b) from v where {condition}");
        let (answer, is_filtered) = both(&store, &mut c, &query).await;
        // The `pad` column would fill more than half a page, so pushdown may be skipped for it.
        assert!(is_filtered || condition.starts_with("pad"), "{condition}");
        assert!(answer.is_some_and(|answer| !answer.starts_with("0|")), "{condition}");
    }
    let long = "select count(*), max(length(pad)) from v where s = 0";
    assert_eq!(both(&store, &mut c, long).await, (Some("40|9000".to_owned()), true));
}

#[tokio::test]
async fn a_snapshot_sees_its_own_versions_whatever_storage_has() {
    let (store, mut c) = filled().await;
    let query = "select count(*), sum(a) from v where k = 1";
    // Change only scattered rows, so that most leaves stay unchanged.
    let changes = |s: u32| {
        [
            format!("update v set k = 2 where k = 1 and s = {s} and a % 4 = 1"),
            format!("update v set k = 1 where k = 2 and s = {s} + 1 and a % 7 = 1"),
            format!("delete from v where k = 1 and s = {s} + 6"),
        ]
    };
    let mut other = Client::new(&c.db);
    c.begin(Isolation::RepeatableRead);
    let before = both(&store, &mut c, query).await;
    assert!(before.1);
    for (s, commits) in [(1, Some(true)), (61, Some(false)), (121, None)] {
        other.begin(Isolation::ReadCommitted);
        other.run(&changes(s).each_ref().map(String::as_str)).await;
        // Evict the changed pages from the cache.
        other.run(&["select a from v where k + 0 = 9 for update"]).await;
        assert_ne!(both(&store, &mut other, query).await.0, before.0);
        match commits {
            Some(true) => other.commit().await,
            Some(false) => other.rollback(),
            None => {}
        }
        assert_eq!(both(&store, &mut c, query).await.0, before.0, "{commits:?}");
    }
}

#[tokio::test]
async fn where_excerpts_are_of_no_use_a_scan_goes_back_to_pages() {
    let (store, mut c) = filled().await;
    let (rows, _) = both(&store, &mut c, "select count(*) from v").await;
    assert!(!both(&store, &mut c, "select * from v limit 10").await.1);
    c.begin(Isolation::ReadCommitted);
    c.run(&["update v set k = 77"]).await;
    assert_eq!(both(&store, &mut c, "select count(*) from v where k = 77").await.0, rows);
    let before = store.filtered_page_count();
    c.run(&["delete from v where k = 78", "select a from v where k = 78 for update"]).await;
    assert_eq!(store.filtered_page_count(), before, "who changes rows or locks them needs their pages");
}
