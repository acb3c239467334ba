//! The disasters after which a node must receive pages from its peers while the clients commit.

use std::io;
use std::time::{Duration, Instant};

use sextant_meta::{MetaClient, PgInfo};
use sextant_node::http_get;

use crate::cluster::{LOG_BUDGET_BYTES, LOG_FILE_BYTES, SMALL_DISK_NODE};
use crate::disasters::{REPAIR_LIMIT, kill, six_copies, start};
use crate::full_disk::fill_log;
use crate::storm::FaultInjector;

const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Polls until `look` returns a value. The run gives up if that takes too long.
pub(crate) async fn wait_for<T>(
    storm: &mut FaultInjector<'_>,
    what: &str,
    look: impl AsyncFn() -> Option<T>,
) -> io::Result<Option<T>> {
    let began = Instant::now();
    while !storm.is_stuck() {
        match look().await {
            Some(found) => return Ok(Some(found)),
            None if began.elapsed() > REPAIR_LIMIT => {
                storm.give_up(format!("not within {REPAIR_LIMIT:?}: {what}"))
            }
            None => storm.pass(POLL_INTERVAL).await?,
        }
    }
    Ok(None)
}

/// Restarts the nodes, two at a time, with another log budget.
pub(crate) async fn set_log_budget(
    storm: &mut FaultInjector<'_>,
    nodes: &[usize],
    bytes: u64,
) -> io::Result<()> {
    for some in nodes.chunks(2) {
        for node in some {
            storm.cluster.nodes[*node].set_argument("--log-budget-bytes", bytes.to_string());
        }
        kill(storm, some);
        start(storm, some)?;
        storm.mark_nodes_recovering();
        storm.heal_all().await?;
    }
    Ok(())
}

/// Keeps a node down until its peers have freed the log that it lacks. Its zone has no node to replace it.
pub(crate) async fn long_absence(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    let peers: Vec<usize> = (0..storm.cluster.nodes.len()).filter(|node| *node != SMALL_DISK_NODE).collect();
    set_log_budget(storm, &peers, 2 * LOG_FILE_BYTES).await?;
    kill(storm, &[SMALL_DISK_NODE]);
    let ports = storm.cluster.sql_ports();
    let filling = tokio::spawn(fill_log(ports));
    let neighbour = storm.cluster.node_http_address(SMALL_DISK_NODE - 1);
    let file =
        async |which: &str| http_get::health(&neighbour, TIMEOUT).await.ok()?["detail"][which].as_u64();
    let missed = wait_for(storm, "a peer answers", async || file("log_active_file").await).await?;
    // The margin covers the peers that have less of the load, and the log that the writer retains.
    let is_freed = async || (file("log_first_file").await? > missed? + 10).then_some(());
    wait_for(storm, "the peers free their log", is_freed).await?;
    filling.abort();
    start(storm, &[SMALL_DISK_NODE])?;
    six_copies(storm).await?;
    let http = storm.cluster.node_http_address(SMALL_DISK_NODE);
    let metric = async |name: &str| http_get::metric(&http, name, TIMEOUT).await.ok().flatten();
    let have_ended = async || {
        let done = metric("sextant_segment_copies_done_total").await?;
        (done > 0.0 && done >= metric("sextant_segment_copies_begun_total").await?).then_some(())
    };
    wait_for(storm, "the returning node copies pages, and ends each copy", have_ended).await?;
    set_log_budget(storm, &peers, LOG_BUDGET_BYTES).await
}

/// Adds a node on another host, and kills it while the rebalancer fills it. Once it has a copy, an operator
/// drains and removes it.
pub(crate) async fn new_node(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    let (mut process, address) = storm.cluster.new_node()?;
    let (meta, admin) = (MetaClient::new(storm.cluster.meta_addresses()), storm.cluster.admin());
    let member_of = async |counts: fn(&PgInfo) -> bool| {
        let groups = meta.cluster().await.ok()?.volumes.into_iter().flat_map(|volume| volume.pgs);
        let mut members = groups.filter(counts).flat_map(|group| group.members);
        members.find(|member| member.addr == address && member.created).map(|member| member.node.to_string())
    };
    process.start()?;
    wait_for(storm, "a copy moves to a new node", async || member_of(|_| true).await).await?;
    storm.report.kills += u64::from(process.kill());
    storm.pass(TIMEOUT).await?;
    process.start()?;
    let has_moved = async || member_of(|group| group.replacements.is_empty()).await;
    if let Some(node) = wait_for(storm, "a move finishes", has_moved).await? {
        let is_removed = async || {
            admin.json(&["node", "drain", &node]).await.ok()?;
            admin.json(&["node", "remove", &node]).await.ok()
        };
        wait_for(storm, "the new node is drained and removed", is_removed).await?;
    }
    process.kill();
    Ok(())
}
