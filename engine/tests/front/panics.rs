//! Tests that a panic in a statement reaches the client as an error, and rolls its transaction back.

use std::sync::Arc;

use sextant_catalog::{FollowerState, ReceiverState, Replication};
use sextant_engine::server::Limits;
use sextant_redo::Lsn;
use sextant_sql::Database;
use sextant_values::SqlResult;
use sextant_volume_interface::BoxFuture;

use crate::front::harness::{Front, in_time};
use crate::prepared::prepared_store;

/// Stands for any faulty code. It panics when a statement reads `pg_stat_replication`.
#[derive(Debug)]
struct Faulty;

impl Replication for Faulty {
    fn followers(&self) -> Vec<FollowerState> {
        panic!("a deliberate fault")
    }

    fn receiver(&self) -> Option<ReceiverState> {
        None
    }

    fn end(&self) -> Lsn {
        Lsn::ZERO
    }

    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>> {
        Box::pin(async { Ok(Lsn::ZERO) })
    }

    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_fails_the_statement_and_rolls_back_its_transaction() {
    let store = prepared_store();
    let database = Database::open(store.clone(), 32 << 20).await.unwrap();
    database.set_replication(Arc::new(Faulty));
    let front = Front::serving(database, store, Limits::default()).await;
    let (client, other) = (front.connect().await, front.connect().await);
    client.batch_execute("create table t (id int primary key)").await.unwrap();
    for (sql, end) in [
        ("insert into t values (1); table pg_stat_replication", "select"),
        ("begin; insert into t values (1); savepoint s; table pg_stat_replication", "commit"),
        (
            "do $$ begin insert into t values (1); perform from pg_stat_replication; exception when others then null; end $$",
            "select",
        ),
    ] {
        let error = client.batch_execute(sql).await.unwrap_err();
        let error = error.as_db_error().expect("the connection stays open");
        assert_eq!((error.code().code(), error.message().ends_with("a deliberate fault")), ("XX000", true));
        client.batch_execute("rollback to s").await.unwrap_err();
        client.batch_execute(end).await.unwrap();
        // This would wait for an open transaction, and fail after a committed one.
        in_time(other.batch_execute("insert into t values (1); truncate t")).await.unwrap();
    }
}
