//! Tests that an online rewrite leaves one whole table and no leaked page, however it ends.

use super::concurrent_indexes::nothing_is_lost;
use super::*;

const CONTENTS: &str = "select md5(string_agg(t::text, ',' order by id)) from t";

async fn filled(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table t (id int primary key, n int unique, body text)",
        "insert into t select g, g from generate_series(1, 300) g",
        "update t set body = (select string_agg(md5(g::text), '') from generate_series(1, 900) g) where id = 1",
        "set sextant.online_rewrite = on",
    ])
    .await;
    c
}

#[tokio::test]
async fn a_crash_leaves_the_old_table_or_the_new_one() {
    let store = MemoryStore::new();
    let mut c = filled(&store).await;
    // This snapshot makes the rewrite copy older versions too.
    let mut old = Client::new(&c.db);
    old.begin(Isolation::RepeatableRead);
    old.sql("select 1").await;
    c.run(&["update t set n = -n where id < 3", "delete from t where id = 7"]).await;
    let (contents, from) = (c.sql(CONTENTS).await, store.batches().len());
    c.sql("alter table t alter id type bigint").await;
    assert_eq!(old.sql("select count(*), min(n) from t").await, "300|1");
    let (to, mut types) = (store.batches().len(), Vec::new());
    for count in (from..to).step_by(by_tier(7, 3, 1)).chain([to]) {
        let mut after = open(&store.crash_after(count)).await;
        assert_eq!(after.sql(CONTENTS).await, contents);
        types.push(after.sql("select pg_typeof(id) from t where n = -2").await);
        after.sql("vacuum").await;
        nothing_is_lost(&after).await;
    }
    types.dedup();
    assert_eq!(types, ["integer", "bigint"]);
}

#[tokio::test]
async fn a_failed_rewrite_frees_its_copy() {
    let mut c = filled(&prepared_store()).await;
    let contents = c.sql(CONTENTS).await;
    for (using, sqlstate) in
        [("1 / (300 - id)", "22012"), ("nullif(id, 300)", "23502"), ("id % 299", "23505")]
    {
        assert_eq!(
            c.err(&format!("alter table t alter id type bigint using {using}")).await.sqlstate,
            sqlstate
        );
    }
    assert_eq!(c.sql(CONTENTS).await, contents);
    c.sql("vacuum").await;
    nothing_is_lost(&c).await;
}
