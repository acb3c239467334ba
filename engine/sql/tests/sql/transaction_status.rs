//! Tests that `pg_xact_status` reports transactions from before a restart.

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
    let mut c = open(&store).await;
    let statuses = format!(
        "select txid_status({committed}), txid_status({unfinished}), txid_status({committed} + 5000)"
    );
    assert_eq!(c.sql(&statuses).await, "committed|aborted|aborted");
    let future = c.err("select txid_status(txid_current() + 1)").await;
    assert_eq!(future.sqlstate, sqlstate::INVALID_PARAMETER_VALUE);
}
