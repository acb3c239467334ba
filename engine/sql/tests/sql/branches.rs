//! Tests that a cloned volume sees its own changes but not later changes to its origin.

use sextant_pages::space::copy_origin_pages;
use sextant_redo::PageId;
use sextant_tables::txn::Isolation;
use sextant_volume_interface::memory::MemoryStore;

use super::{Client, open};

const SUMS: &str = "select count(*), sum(id), sum(length(note)) from t";

async fn origin() -> (std::sync::Arc<MemoryStore>, Client) {
    let store = MemoryStore::new();
    let mut client = open(&store).await;
    client.run(&["create table t (id int primary key, note text)", "create index on t (note)"]).await;
    client.run(&["insert into t select n, repeat('x', n % 50) from generate_series(1, 3000) n"]).await;
    (store, client)
}

#[tokio::test]
async fn a_branch_has_what_was_committed_and_goes_its_own_way() {
    let (store, mut main) = origin().await;
    let before = main.sql(SUMS).await;
    main.begin(Isolation::ReadCommitted);
    main.sql("update t set note = 'under way' where id < 1000").await;
    let twin = store.branch();
    main.commit().await;
    let mut test = open(&twin).await;
    assert_eq!(test.sql(SUMS).await, before);
    test.run(&["delete from t where id > 2000", "update t set note = 'test'", "create table u as table t"])
        .await;
    test.run(&["vacuum", "create index on t ((id % 10))"]).await;
    test.check(&[(SUMS, "2000|2001000|8000"), ("select count(*) from t where note = 'test'", "2000")]).await;
    main.check(&[
        ("select count(*) from t where note = 'under way'", "999"),
        ("select count(*) from t", "3000"),
        ("select to_regclass('u')", "-"),
    ])
    .await;
    // Crash the clone and reopen it.
    let mut test = open(&twin.crash()).await;
    test.check(&[(SUMS, "2000|2001000|8000"), ("select count(*) from u", "2000")]).await;
}

#[tokio::test]
async fn a_branch_of_which_every_page_was_brought_needs_no_origin() {
    let (store, mut main) = origin().await;
    let before = main.sql(SUMS).await;
    let twin = store.branch();
    let mut test = open(&twin).await;
    test.sql("update t set note = note where id = 7").await;
    let (mut next, mut rounds) = (Some(PageId(0)), 0);
    while let Some(from) = next {
        next = copy_origin_pages(test.db.txns.pool(), from, 10).await.unwrap();
        rounds += 1;
    }
    assert!(rounds > 3, "{rounds}");
    twin.discard_origin();
    let mut test = open(&twin.crash()).await;
    assert_eq!(test.sql(SUMS).await, before);
    test.check(&[("select id from t where note = repeat('x', 49) order by id limit 2", "49\n99")]).await;
}
