//! The load history as clients see it, and the wait events that it shares with `pg_stat_activity`.

use std::sync::Arc;

use crate::front::harness::{Front, ONE_IS_BLOCKED, in_time, until_true};

async fn sampled_server() -> Front {
    let front = Front::start().await;
    let server = Arc::clone(&front.server);
    tokio::spawn(async move { server.run_load_sampler(Arc::default()).await });
    front
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pile_up_leads_to_the_idle_transaction_at_its_head() {
    let front = sampled_server().await;
    let (holder, migration, reader) = (front.connect().await, front.connect().await, front.connect().await);
    let watcher = front.connect().await;
    holder.batch_execute("create table t (n int); create role intern").await.unwrap();
    holder.batch_execute("begin; select from t where n = 42").await.unwrap();
    let behind_migration = async {
        until_true(&watcher, ONE_IS_BLOCKED).await;
        reader.batch_execute("select count(*) from t").await.unwrap();
    };
    let sampled = "select count(distinct query) = 2 from sextant_load_history
        where (wait_event_type, wait_event, blocking_state) = ('Lock', 'relation', 'idle in transaction')
          and blocking_query like '%select from t where n = $1' and sample_time > now() - interval '1 hour'";
    let (altered, (), ()) =
        tokio::join!(in_time(migration.batch_execute("alter table t add m int")), behind_migration, async {
            until_true(&watcher, sampled).await;
            holder.batch_execute("commit").await.unwrap();
        });
    altered.unwrap();

    watcher.batch_execute("set role intern").await.unwrap();
    let hidden = "select bool_and(query = '<insufficient privilege>' and usename = 'tester'
        and num_nonnulls(wait_event, blocking_pid, blocking_query) = 0) from sextant_load_history";
    assert!(watcher.query_one(hidden, &[]).await.unwrap().get::<_, bool>(0));
    // A later role with the name of the sampled user is another role.
    watcher.batch_execute("reset role; alter role intern rename to tester; set role tester").await.unwrap();
    let others = "select bool_and(query = '<insufficient privilege>') from pg_stat_activity";
    assert!(watcher.query_one(others, &[]).await.unwrap().get::<_, bool>(0));
    assert!(watcher.query_one(hidden, &[]).await.unwrap().get::<_, bool>(0));
}

#[tokio::test(flavor = "multi_thread")]
async fn sleeps_and_commits_are_not_counted_as_processor_time() {
    let front = sampled_server().await;
    let (sleeper, writer, watcher) = (front.connect().await, front.connect().await, front.connect().await);
    writer.batch_execute("create table t (n int); insert into t values (0)").await.unwrap();
    let both_show = async |event: &str| {
        for view in ["pg_stat_activity", "sextant_load_history"] {
            until_true(&watcher, &format!("select count(*) > 0 from {view} where wait_event = '{event}'"))
                .await;
        }
    };
    tokio::select! {
        _ = sleeper.batch_execute("select pg_sleep(600)") => panic!("the sleep ended"),
        () = both_show("PgSleep") => {}
    }
    front.store.hold_vdl(true);
    let (inserted, ()) = tokio::join!(in_time(writer.batch_execute("insert into t values (1)")), async {
        both_show("SyncRep").await;
        front.store.hold_vdl(false);
    });
    inserted.unwrap();
}
