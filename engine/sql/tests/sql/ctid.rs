//! Tests of `ctid` that need several transactions or a restart.

use super::concurrent_indexes::nothing_is_lost;
use super::*;

const PLACES: &str = "select string_agg(ctid::text, '' order by id) from t";

async fn with_rows(store: &Arc<MemoryStore>, count: usize) -> Client {
    let mut c = open(store).await;
    c.sql("create table t (id int primary key, n int)").await;
    c.sql(&format!("insert into t select g, 0 from generate_series(1, {count}) g")).await;
    c
}

/// Each row's last update is a different number of transactions ago, so the final update meets every stamp.
#[tokio::test]
async fn an_update_changes_the_ctid_of_a_version_of_any_age() {
    for update in ["update t set n = 2", "update t set n = 2 returning ctid"] {
        let mut c = with_rows(&prepared_store(), 1100).await;
        for id in 1..=1100 {
            c.sql(&format!("update t set n = 1 where id = {id}")).await;
        }
        assert_eq!(c.sql("select count(*) from t where (ctid::text::point)[1] < 32767").await, "1100");
        c.sql("create table saved as select ctid as place from t").await;
        let (before, mut old) = (c.sql(PLACES).await, Client::new(&c.db));
        old.begin(Isolation::RepeatableRead);
        old.sql("select 1").await;
        // Several attempts meet both parities of the undo pointers.
        for _ in 0..4 {
            c.begin(Isolation::ReadCommitted);
            c.sql(update).await;
            assert_eq!(c.sql("select count(*) from t where ctid in (table saved)").await, "0");
            c.rollback();
            assert_eq!(c.sql(PLACES).await, before);
        }
        c.sql(update).await;
        assert_eq!(c.sql("select count(*) from t where ctid in (table saved)").await, "0");
        assert_eq!(old.sql(PLACES).await, before);
        assert_eq!(old.sql("select sum(n) from t").await, "1100");
        old.commit().await;
        c.sql("vacuum").await;
        nothing_is_lost(&c).await;
    }
}

#[tokio::test]
async fn successive_versions_have_distinct_ctids_that_outlast_a_restart() {
    let store = MemoryStore::new();
    let mut c = with_rows(&store, 3).await;
    let mut seen = std::collections::HashSet::from([c.sql("select ctid from t where id = 2").await]);
    for _ in 0..120 {
        assert!(seen.insert(c.sql("update t set n = n + 1 where id = 2 returning ctid").await));
    }
    let before = c.sql(PLACES).await;
    c.sql("vacuum t").await;
    let mut after = open(&store.crash_after(store.batches().len())).await;
    assert_eq!(after.sql(PLACES).await, before);
}

#[tokio::test]
async fn the_size_of_a_table_covers_the_rows_of_an_old_snapshot() {
    let mut c = with_rows(&prepared_store(), 5000).await;
    let mut old = Client::new(&c.db);
    old.begin(Isolation::RepeatableRead);
    old.sql("select 1").await;
    c.run(&["update t set n = 1", "delete from t where id > 10", "vacuum t"]).await;
    let covered =
        "select count(*) from t where ctid < (select format('(%s,0)', pg_relation_size('t') / 8192)::tid)";
    assert_eq!(old.sql(covered).await, "5000");
    assert_eq!(c.sql(covered).await, "10");
}
