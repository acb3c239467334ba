//! REINDEX and ALTER INDEX beside readers, and across a restart.

use std::sync::atomic::{AtomicBool, Ordering};

use sextant_testkit::by_tier;

use crate::isolation::player::TestServer;

const SCHEMA: &str = "create table t (id int primary key, k int, x int); create index t_k on t (k, x);
    insert into t select n, n, 0 from generate_series(1, 300) n; analyze t;
    create function nested() returns bigint language plpgsql as $$
    declare n bigint; begin
        for i in 1..20 loop select count(id) into n from t where k = 7; exit when n <> 1; end loop;
        return n;
    end $$";

const QUERY: &str = "select count(id) from t where k = 7";

#[tokio::test(flavor = "multi_thread")]
async fn readers_find_a_row_that_only_the_new_tree_has() {
    let (server, is_done) = (TestServer::open().await, AtomicBool::new(false));
    let writer = server.connect().await;
    writer.batch_execute(SCHEMA).await.unwrap();
    let read = async |sql: &str| {
        let client = server.connect().await;
        client.batch_execute("set enable_seqscan = off").await.unwrap();
        let statement = client.prepare(sql).await.unwrap();
        while !is_done.load(Ordering::Relaxed) {
            assert_eq!(client.query_one(&statement, &[]).await.unwrap().get::<_, i64>(0), 1, "{sql}");
        }
    };
    let rebuild = async {
        for _ in 0..by_tier(20, 100, 5000) {
            writer
                .batch_execute("begin; reindex index t_k; update t set x = x + 1 where id = 7; commit")
                .await
                .unwrap();
            server.database.txns.free_dropped_trees().await.unwrap();
        }
        is_done.store(true, Ordering::Relaxed);
    };
    tokio::join!(read(QUERY), read("select nested()"), rebuild);
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_changes_of_different_indexes_are_all_kept() {
    let first = TestServer::open().await;
    let client = first.connect().await;
    for sql in [
        SCHEMA,
        "begin; reindex index t_k; prepare transaction 'tree'",
        "begin; alter index t_pkey rename to k; alter index k set (fillfactor = 50); prepare transaction 'name'",
    ] {
        client.batch_execute(sql).await.unwrap();
    }
    let second = first.after_kill().await;
    let client = second.connect().await;
    for sql in ["commit prepared 'name'", "commit prepared 'tree'", "insert into t values (0, 7, 1)"] {
        client.batch_execute(sql).await.unwrap();
    }
    for server in [&second, &second.after_kill().await] {
        let client = server.connect().await;
        client.batch_execute("set enable_seqscan = off").await.unwrap();
        assert_eq!(client.query_one(QUERY, &[]).await.unwrap().get::<_, i64>(0), 2);
        let options =
            client.query_one("select reloptions::text from pg_class where relname = 'k'", &[]).await;
        assert_eq!(options.unwrap().get::<_, String>(0), "{fillfactor=50}");
        let error = client.batch_execute("insert into t values (0, 0, 0)").await.unwrap_err();
        assert_eq!(error.as_db_error().unwrap().constraint(), Some("k"));
    }
}
