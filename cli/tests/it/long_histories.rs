//! Tests rows whose histories are larger than the smallest cache, on a writer and a replica.

use serde_json::Value;
use sextant_testkit::any_engine;
use sextant_testkit::cluster::Volume;
use tokio_postgres::Client;

use crate::replicas::{run, text, until};

const SCHEMA: &str = "create table counter (id int primary key, n int, note text);
    alter table counter alter note set storage plain; create index on counter (n);
    insert into counter values (1, 0, '');
    create procedure count_up(times int, commits bool) language plpgsql as $$ begin
        for i in 1..times loop
            update counter set n = n + 1, note = repeat(md5(n::text), 80) where id = 1;
            if commits and i % 10 = 0 then commit; end if;
        end loop; end $$";
/// The number of updates whose undo takes 5 MB.
const UPDATES: u64 = 2000;

/// Returns the page accesses of a query.
async fn page_accesses(client: &Client, sql: &str) -> u64 {
    let plan = text(client, &format!("explain (analyze, buffers, format json) {sql}")).await;
    serde_json::from_str::<Value>(&plan).unwrap()[0]["Plan"]["Shared Hit Blocks"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_history_larger_than_the_cache_is_read_once_on_each_engine() {
    let mut volume = Volume::with_replicas(1, &["--cache-bytes", "4194304"]);
    let writer = volume.connect().await;
    let reports = [volume.connect().await, any_engine(volume.port() + 1).await];
    let replica = any_engine(volume.port() + 1).await;
    run(&writer, SCHEMA).await;
    for report in &reports {
        until(report, "select n from counter", "0").await;
        run(report, "set enable_seqscan = off; begin isolation level repeatable read; table counter").await;
    }
    run(&writer, &format!("call count_up({UPDATES}, true)")).await;
    run(&writer, &format!("begin; call count_up({UPDATES}, false); rollback")).await;
    assert_eq!(text(&writer, "update counter set n = n + 1 returning n").await, (UPDATES + 1).to_string());
    until(&replica, "select n from counter", &(UPDATES + 1).to_string()).await;
    for report in &reports {
        let by_key = "select n from counter where id = 1";
        assert!((UPDATES..4 * UPDATES).contains(&page_accesses(report, by_key).await));
        assert!(page_accesses(report, by_key).await < 50);
        let by_index = "select n from counter where n >= 0 order by n desc";
        assert!(page_accesses(report, by_index).await < 40 * UPDATES);
        assert_eq!(text(report, by_index).await, "0");
        run(report, "commit").await;
    }
    until(&writer, "select n_dead_tup from pg_stat_user_tables", "0").await;
    volume.stop();
}
