//! Tests that `pg_xact_status` reports transactions from before a restart.

use sextant_tables::txn::{Receipt, TxId};
use sextant_values::sqlstate;

use super::*;

#[tokio::test]
async fn the_status_of_a_transaction_survives_a_restart() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.sql("create table t (n int)").await;
    c.begin(Isolation::ReadCommitted);
    let unfinished = c.sql("insert into t values (1) returning txid_current()").await;
    let committed = Client::new(&c.db).sql("insert into t values (2) returning txid_current()").await;
    let store = store.crash();
    let mut c = open(&store).await;
    let statuses = format!(
        "select txid_status({committed}), txid_status({unfinished}), txid_status({committed} + 5000)"
    );
    assert_eq!(c.sql(&statuses).await, "committed|aborted|aborted");
    let future = c.err("select txid_status(txid_current() + 1)").await;
    assert_eq!(future.sqlstate, sqlstate::INVALID_PARAMETER_VALUE);
}

#[tokio::test]
async fn a_slot_holds_the_commit_table_until_it_is_consumed() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.sql("create table t (n int)").await;
    c.sql("select pg_create_logical_replication_slot('s', 'test_decoding')").await;
    let id = c.sql("insert into t values (1) returning txid_current()").await;
    let age = async |db: &Database| {
        for _ in 0..6000 {
            if Receipt::reserve(&db.txns).id().is_none() {
                db.txns.prepare_durable_ids().await.unwrap();
            }
        }
        db.txns.truncate_commit_table(TxId(id.parse::<u64>().unwrap() + 1020)).await.unwrap();
    };
    age(&c.db).await;
    let mut c = open(&store.crash()).await;
    age(&c.db).await;
    let changes = c.sql("select data from pg_logical_slot_get_changes('s', null, null)").await;
    assert!(changes.contains("INSERT: n[integer]:1"), "{changes}");
    eventually("the outcome is forgotten", async || {
        age(&c.db).await;
        (c.sql(&format!("select txid_status({id}) is null")).await == "t").then_some(())
    })
    .await;
    assert_eq!(c.sql("table t").await, "1");
}
