//! Kills a storage node while it compresses pages, and again while it compacts the space of a dropped table.
//! The table that was interleaved with that one stays, for the comparison of copies at the end of the run.

use std::io;

use sextant_node::http_get;

use crate::bank;
use crate::catch_up::TIMEOUT;
use crate::cluster::{LOG_BUDGET_BYTES, LOG_FILE_BYTES, SMALL_DISK_NODE};
use crate::disasters::{REPAIR_LIMIT, kill, start};
use crate::moving_copies::{set_log_budget, wait_for};
use crate::storm::FaultInjector;

/// This node has a copy of every group, because its zone has no spare node.
const NODE: usize = SMALL_DISK_NODE - 1;
/// Fills two tables in turn with 36 MB, which compress to about half.
const LOAD: &str = "DROP TABLE IF EXISTS fire_kept;
    CREATE TABLE fire_kept AS
        SELECT string_agg(md5(n::text), '') AS word FROM generate_series(1, 2350) n GROUP BY n % 50;
    CREATE TEMP TABLE words AS TABLE fire_kept;
    CREATE TABLE fire_dropped (word text);
    DO $$ BEGIN FOR turn IN 1..240 LOOP
        INSERT INTO fire_kept TABLE words;
        INSERT INTO fire_dropped TABLE words;
    END LOOP; END $$";

pub(crate) async fn kill_during_compaction(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    set_log_budget(storm, &[NODE], 2 * LOG_FILE_BYTES).await?;
    let (ports, http) = (storm.cluster.sql_ports(), storm.cluster.node_http_address(NODE));
    let has_counted = async |kind: &str| {
        let series = format!("sextant_segment_page_store_events_total{{kind=\"{kind}\"}}");
        matches!(http_get::metric(&http, &series, TIMEOUT).await, Ok(Some(_)))
    };
    for (sql, effect) in [(LOAD, "compressed"), ("DROP TABLE fire_dropped", "deallocated")] {
        let running = tokio::spawn(async move {
            let client = bank::connect_to_writer(&ports, REPAIR_LIMIT).await;
            let client = client.ok_or_else(|| io::Error::other("no engine accepts writes"))?;
            client.batch_execute(sql).await.map_err(io::Error::other)
        });
        if wait_for(storm, "the tables are changed", async || running.is_finished().then_some(()))
            .await?
            .is_none()
        {
            running.abort();
            return Ok(());
        }
        running.await.map_err(io::Error::other)??;
        let compacts = async || {
            let has_begun = has_counted("moved").await || has_counted("converted").await;
            (has_begun && has_counted(effect).await).then_some(())
        };
        wait_for(storm, &format!("a node has {effect} pages and compacts them"), compacts).await?;
        kill(storm, &[NODE]);
        start(storm, &[NODE])?;
        storm.mark_nodes_recovering();
        storm.heal_all().await?;
    }
    set_log_budget(storm, &[NODE], LOG_BUDGET_BYTES).await
}
