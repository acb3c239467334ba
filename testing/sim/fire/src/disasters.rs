//! The faults that a restart does not end: permanent losses, stale folders, wrong clocks and hung disks.
//!
//! Invariants: a disaster strikes a healed cluster, and leaves three intact copies of every group. Commits
//! and six copies must then return without an operator, who only supplies empty nodes.

use std::io;
use std::time::{Duration, Instant};

use serde_json::Value;
use sextant_sim::rng::Rng;
use sextant_testkit::faults::{SmallDisk, copy_folder};

use crate::cluster::{META_MEMBER_COUNT, STORAGE_NODE_COUNT};
use crate::compaction::kill_during_compaction;
use crate::moving_copies::{long_absence, new_node};
use crate::plan::zone_and_one_more;
use crate::report::Report;
use crate::run::COMMITS_IN_FLIGHT_MAX;
use crate::storm::FaultInjector;
use crate::{bank, truth};

/// How long commits, or six copies of every group, may take to return.
pub(crate) const REPAIR_LIMIT: Duration = Duration::from_secs(180);
/// The time of ordinary faults before and between disasters.
const PAUSE: Duration = Duration::from_secs(6);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The jumps of a clock in seconds. None goes back a day, because the certificates would not be valid yet.
const CLOCK_JUMPS_S: [i64; 4] = [-3700, 60, 3700, 30 * 86_400];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Disaster {
    LongAbsence,
    NewNode,
    Compaction,
    NodeLost,
    ZoneAndNodeLost,
    /// The empty nodes come only after health has been asked about the outage.
    ZoneAndNodeLostForLong,
    StaleFolder,
    /// Two stale folders and two lagging copies are all that a new engine finds at first.
    StaleQuorum,
    HungDisk,
    HungDiskWithoutZone,
    /// The clocks of three roles jump in turn. The last stays wrong during the ordinary faults that follow.
    ClockJump,
    /// Another volume loads in bulk, and a node is killed with both volumes' log in its queue.
    Flood,
}

/// A run takes the disasters in turn and starts where its seed says, so consecutive seeds cover them evenly.
const DISASTERS: [(Disaster, &str); 12] = [
    (Disaster::NodeLost, "node lost for good"),
    (Disaster::StaleQuorum, "two stale folders beside two lagging copies"),
    (Disaster::ClockJump, "clock jumped"),
    (Disaster::ZoneAndNodeLost, "zone and one node lost for good"),
    (Disaster::HungDisk, "disk hung"),
    (Disaster::StaleFolder, "stale folder"),
    (Disaster::ZoneAndNodeLostForLong, "zone and one node lost without new nodes at first"),
    (Disaster::HungDiskWithoutZone, "disk hung while a zone is down"),
    (Disaster::Flood, "nodes flooded by another volume"),
    (Disaster::LongAbsence, "node away for longer than its peers retain log"),
    (Disaster::NewNode, "new node killed while it receives copies"),
    (Disaster::Compaction, "node killed while it compacts its pages"),
];

fn survived(name: &str) -> String {
    format!("survived: {name}")
}

/// Lists every disaster in the report, so that one which the run does not reach shows as 0.
pub(crate) fn list_disasters(report: &mut Report) {
    DISASTERS.iter().for_each(|(_, name)| report.events(&survived(name), 0));
}

/// Draws and injects the disasters of one run.
pub(crate) struct Disasters {
    rng: Rng,
    next: usize,
    due: Instant,
    pub(crate) count: u64,
}

impl Disasters {
    pub(crate) fn new(seed: u64) -> Disasters {
        let next = (seed % DISASTERS.len() as u64) as usize;
        Disasters { rng: Rng::new(seed.rotate_left(32)), next, due: Instant::now() + PAUSE, count: 0 }
    }

    pub(crate) fn is_due(&self) -> bool {
        Instant::now() >= self.due
    }

    /// Returns the next disaster for which this host has the tools.
    fn draw(&mut self, storm: &FaultInjector<'_>) -> (Disaster, &'static str) {
        // A container may allow mounting a disk, but not freezing it.
        let can_hang = || storm.disk.is_some_and(|disk| disk.hang().and(disk.resume()).is_ok());
        loop {
            let drawn = DISASTERS[self.next];
            self.next = (self.next + 1) % DISASTERS.len();
            match drawn.0 {
                Disaster::HungDisk | Disaster::HungDiskWithoutZone if !can_hang() => {}
                Disaster::ClockJump if storm.cluster.clocks.is_empty() => {}
                _ => return drawn,
            }
        }
    }

    /// Injects the next disaster, and waits until the cluster has recovered from it.
    pub(crate) async fn strike(&mut self, storm: &mut FaultInjector<'_>) -> io::Result<()> {
        storm.heal_all().await?;
        six_copies(storm).await?;
        if storm.is_stuck() {
            return Ok(());
        }
        let ((disaster, name), node) = (self.draw(storm), self.rng.index(STORAGE_NODE_COUNT));
        storm.report.fault(name.to_owned());
        storm.print_progress(name);
        let began = Instant::now();
        match disaster {
            Disaster::NodeLost => lose(storm, &[node], false).await?,
            Disaster::ZoneAndNodeLost | Disaster::ZoneAndNodeLostForLong => {
                let is_long = disaster == Disaster::ZoneAndNodeLostForLong;
                lose(storm, &zone_and_one_more(node, &mut self.rng), is_long).await?;
            }
            Disaster::LongAbsence => long_absence(storm).await?,
            Disaster::Compaction => kill_during_compaction(storm).await?,
            Disaster::NewNode => new_node(storm).await?,
            Disaster::StaleFolder => stale_folder(storm, node).await?,
            Disaster::StaleQuorum => stale_quorum(storm, node).await?,
            Disaster::HungDisk => hang_disk(storm, &[]).await?,
            Disaster::HungDiskWithoutZone => hang_disk(storm, &[2, 3]).await?,
            Disaster::Flood => flood(storm, node, &format!("flood-{}", self.count)).await?,
            Disaster::ClockJump => self.jump_clock(storm).await?,
        }
        commits(storm).await?;
        storm.is_outage_planned = false;
        let status = six_copies(storm).await?;
        remove_lost_nodes(storm, &status).await?;
        if storm.is_stuck() {
            return Ok(());
        }
        storm.report.event(&survived(name));
        storm.mark_nodes_recovering();
        storm.print_progress("the clients commit, and every group has six copies");
        (self.due, self.count) = (Instant::now() + PAUSE.max(began.elapsed() / 2), self.count + 1);
        Ok(())
    }

    async fn jump_clock(&mut self, storm: &mut FaultInjector<'_>) -> io::Result<()> {
        let mut processes = [
            self.rng.index(META_MEMBER_COUNT),
            META_MEMBER_COUNT + storm.cluster.nodes.len() + storm.cluster.writer,
            META_MEMBER_COUNT + self.rng.index(STORAGE_NODE_COUNT),
        ];
        processes.rotate_left(self.rng.index(3));
        for process in processes {
            storm.cluster.clocks.iter().for_each(|(_, clock)| clock.set(0));
            let seconds = CLOCK_JUMPS_S[self.rng.index(CLOCK_JUMPS_S.len())];
            let (name, clock) = &storm.cluster.clocks[process];
            clock.set(seconds);
            storm.print_progress(&format!("the clock of {name} is off by {seconds} s"));
            truth::expect_problem(storm, "clock_skew").await?;
            storm.pass(2 * POLL_INTERVAL).await?;
            commits(storm).await?;
        }
        Ok(())
    }
}

pub(crate) fn kill(storm: &mut FaultInjector<'_>, nodes: &[usize]) {
    nodes.iter().for_each(|node| storm.cluster.nodes[*node].send_sigkill());
    storm.report.kills += nodes.iter().filter(|node| storm.cluster.nodes[**node].reap()).count() as u64;
}

pub(crate) fn start(storm: &mut FaultInjector<'_>, nodes: &[usize]) -> io::Result<()> {
    nodes.iter().try_for_each(|node| storm.cluster.nodes[*node].start())
}

/// Destroys the nodes' folders. Their hosts return as new, empty nodes, at once unless the loss `is_long`.
async fn lose(storm: &mut FaultInjector<'_>, nodes: &[usize], is_long: bool) -> io::Result<()> {
    storm.is_outage_planned = nodes.len() > 2;
    kill(storm, nodes);
    nodes.iter().try_for_each(|node| std::fs::remove_dir_all(&storm.cluster.node_folders[*node]))?;
    if is_long {
        truth::wait_for_outage_check(storm).await?;
    }
    start(storm, nodes)
}

async fn remove_lost_nodes(storm: &mut FaultInjector<'_>, status: &Value) -> io::Result<()> {
    let (admin, began) = (storm.cluster.admin(), Instant::now());
    let has_successor = |old: &&Value| {
        elements(&status["nodes"])
            .any(|new| new["http"] == old["http"] && new["id"].as_u64() > old["id"].as_u64())
    };
    for id in elements(&status["nodes"]).filter(has_successor).map(|node| node["id"].to_string()) {
        while let Err(why) = admin.json(&["node", "remove", &id]).await {
            if began.elapsed() > REPAIR_LIMIT {
                storm.give_up(format!("lost node {id} cannot be removed: {why}"));
                break;
            }
            storm.pass(POLL_INTERVAL).await?;
        }
    }
    Ok(())
}

/// Copies the nodes' folders, and lets the nodes take part in later commits.
async fn take_snapshots(storm: &mut FaultInjector<'_>, nodes: &[usize]) -> io::Result<()> {
    kill(storm, nodes);
    for node in nodes {
        copy_folder(&storm.cluster.node_folders[*node], &storm.cluster.snapshot_folder(*node));
    }
    start(storm, nodes)?;
    storm.mark_nodes_recovering();
    storm.heal_all().await?;
    commits(storm).await
}

fn restore_snapshots(storm: &FaultInjector<'_>, nodes: &[usize]) -> io::Result<()> {
    nodes.iter().try_for_each(|node| {
        copy_folder(&storm.cluster.snapshot_folder(*node), &storm.cluster.node_folders[*node]);
        std::fs::remove_dir_all(storm.cluster.snapshot_folder(*node))
    })
}

async fn stale_folder(storm: &mut FaultInjector<'_>, node: usize) -> io::Result<()> {
    take_snapshots(storm, &[node]).await?;
    kill(storm, &[node]);
    restore_snapshots(storm, &[node])?;
    start(storm, &[node])
}

/// If the stale folders counted, the engine would open the volume without its last commits, and the bank's
/// check would find them missing.
async fn stale_quorum(storm: &mut FaultInjector<'_>, first: usize) -> io::Result<()> {
    let [stale, lagging, current] =
        [0, 2, 4].map(|at| [at, at + 1].map(|at| (first + at) % STORAGE_NODE_COUNT));
    // The spare node may hold a third intact copy, from which the stale ones would be repaired at once.
    let current: Vec<usize> =
        current.into_iter().chain(STORAGE_NODE_COUNT..storm.cluster.nodes.len()).collect();
    take_snapshots(storm, &stale).await?;
    kill(storm, &lagging);
    commits(storm).await?;
    storm.is_outage_planned = true;
    let writer = storm.cluster.writer;
    storm.report.kills += u64::from(storm.cluster.engines[writer].kill());
    kill(storm, &[&stale[..], &current[..]].concat());
    restore_snapshots(storm, &stale)?;
    start(storm, &[stale, lagging].concat())?;
    storm.cluster.engines[writer].start()?;
    truth::expect_problem(storm, "stale_folder").await?;
    storm.pass(3 * POLL_INTERVAL).await?;
    start(storm, &current)
}

/// Loads another volume while the clients commit and `node` restarts, checks its rows, and drops it.
async fn flood(storm: &mut FaultInjector<'_>, node: usize, volume: &str) -> io::Result<()> {
    const ROWS: i64 = 24_000;
    let (mut engine, port) = storm.cluster.start_neighbour(volume)?;
    let Some(client) = bank::connect_to_writer(&[port], REPAIR_LIMIT).await else {
        storm.give_up(format!("the engine of {volume} does not start:\n{}", engine.log_tail(5)));
        return Ok(());
    };
    let load = async {
        let rows = format!("select g, repeat(md5(g::text), 30) t from generate_series(1, {ROWS}) g");
        client.batch_execute(&format!("create table flood as {rows}")).await?;
        let intact = "select count(*) from flood where t = repeat(md5(g::text), 30)";
        client.query_one(intact, &[]).await?.try_get::<_, i64>(0)
    };
    let restart = async {
        commits(storm).await?;
        kill(storm, &[node]);
        start(storm, &[node])?;
        commits(storm).await
    };
    let (loaded, restarted) = tokio::join!(tokio::time::timeout(REPAIR_LIMIT, load), restart);
    if !matches!(loaded, Ok(Ok(ROWS))) {
        storm.report.finding(format!("the load of {ROWS} rows into {volume} ended with {loaded:?}"));
    }
    drop(client);
    engine.stop(POLL_INTERVAL);
    let (admin, began) = (storm.cluster.admin(), Instant::now());
    while let Err(why) = admin.json(&["volume", "drop", volume, "--yes"]).await {
        if began.elapsed() > REPAIR_LIMIT {
            storm.give_up(format!("{volume} cannot be dropped: {why}"));
            break;
        }
        storm.pass(POLL_INTERVAL).await?;
    }
    restarted
}

/// Resumes a disk even if the run is interrupted, because a process that waits for it cannot be killed.
struct Hung<'a>(&'a SmallDisk);

impl Drop for Hung<'_> {
    fn drop(&mut self) {
        let _ = self.0.resume();
    }
}

/// Hangs the small disk while the nodes `down` are killed.
async fn hang_disk(storm: &mut FaultInjector<'_>, down: &[usize]) -> io::Result<()> {
    let Some(disk) = storm.disk.map(Hung) else { return Ok(()) };
    disk.0.hang()?;
    kill(storm, down);
    storm.is_outage_planned = !down.is_empty();
    truth::expect_problem(storm, "disk_hung").await?;
    match down {
        [] => commits(storm).await?,
        _ => truth::wait_for_outage_check(storm).await?,
    }
    disk.0.resume()?;
    start(storm, down)
}

/// Waits for more commits than can have been under way.
async fn commits(storm: &mut FaultInjector<'_>) -> io::Result<()> {
    let (wanted, began) = (storm.pace.ack_count() + 2 * COMMITS_IN_FLIGHT_MAX, Instant::now());
    while storm.pace.ack_count() < wanted && !storm.is_stuck() {
        if began.elapsed() > REPAIR_LIMIT {
            storm.give_up(format!("commits have not returned after {REPAIR_LIMIT:?}"));
        }
        storm.tick().await?;
    }
    Ok(())
}

fn elements(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Waits until every group has six copies that accept log, and returns the cluster's status.
pub(crate) async fn six_copies(storm: &mut FaultInjector<'_>) -> io::Result<Value> {
    let (admin, began) = (storm.cluster.admin(), Instant::now());
    let whole = |status: Value| {
        let is_short = |pg: &&Value| elements(&pg["segments"]).any(|copy| copy["takes_log"] != true);
        let short = elements(&status["volumes"]).flat_map(|volume| elements(&volume["pgs"])).find(is_short);
        let short = short.map(Value::to_string);
        short.map_or(Ok(status), Err)
    };
    while !storm.is_stuck() {
        match admin.json(&["status"]).await.and_then(whole) {
            Ok(status) => return Ok(status),
            Err(_) if began.elapsed() < REPAIR_LIMIT => storm.pass(POLL_INTERVAL).await?,
            Err(why) => storm.give_up(format!("six copies have not returned after {REPAIR_LIMIT:?}: {why}")),
        }
    }
    Ok(Value::Null)
}
