//! Starts and ends faults on a periodic tick, and checks meanwhile that commits continue and processes recover.
//!
//! The caller owns the processes. All of them are started on the thread that runs this code, because the kernel kills them when
//! that thread exits.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use sextant_node::{exit, http_get};
use tokio::time::sleep;

use crate::bank::{self, CommitProgress};
use crate::cluster::{Cluster, STORAGE_NODE_COUNT};
use crate::disk::SmallDisk;
use crate::plan::{IMPAIRED_NODES_MAX, ImpairedProcesses, InjectedFault, PlannedFault};
use crate::proxy::Fault;
use crate::report::Report;
use crate::{catch_up, full_disk, replace};

const TICK: Duration = Duration::from_millis(100);
/// The longest tolerated gap in commits while they are expected. It far exceeds the lease, volume recovery and the client timeout
/// combined.
const OVERDUE_MAX: Duration = Duration::from_secs(60);
/// How long a cluster may take to accept SQL after starting. It allows for ten processes on a busy machine.
pub(crate) const START_LIMIT: Duration = Duration::from_secs(120);
/// How long a process may take to catch up with its peers.
const RECOVER_LIMIT: Duration = Duration::from_secs(90);
/// The pause between the questions whether processes have caught up, each of which goes to all nodes.
const RECOVERY_POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// A fault that is in effect.
struct ActiveFault {
    strike: InjectedFault,
    until: Instant,
}

/// A fault that has ended but whose targets have not caught up with their peers.
struct RecoveringFault {
    strike: InjectedFault,
    since: Instant,
    /// The log positions that the targets must reach, set at the first poll of their peers.
    target: Option<catch_up::Target>,
}

/// Injects faults into a cluster and tracks its recovery.
pub struct FaultInjector<'a> {
    pub(crate) cluster: &'a mut Cluster,
    pub(crate) disk: Option<&'a SmallDisk>,
    pub(crate) report: &'a mut Report,
    pub(crate) pace: Arc<CommitProgress>,
    /// Whether a disaster has taken the write quorum away.
    pub(crate) is_outage_planned: bool,
    /// The number of times that health was judged during a long outage.
    pub(crate) outage_checks: Arc<AtomicU64>,
    impaired: ImpairedProcesses,
    active: Vec<ActiveFault>,
    recovering: Vec<RecoveringFault>,
    started: Instant,
    said: Instant,
    polled: Instant,
    stuck: bool,
}

impl<'a> FaultInjector<'a> {
    /// Creates an injector for a running cluster. `pace` has the workload's commit statistics.
    pub fn new(
        cluster: &'a mut Cluster,
        disk: Option<&'a SmallDisk>,
        report: &'a mut Report,
        pace: Arc<CommitProgress>,
    ) -> FaultInjector<'a> {
        let now = Instant::now();
        FaultInjector {
            cluster,
            disk,
            report,
            pace,
            is_outage_planned: false,
            outage_checks: Arc::default(),
            impaired: ImpairedProcesses::default(),
            active: Vec::new(),
            recovering: Vec::new(),
            started: now,
            said: now,
            polled: now,
            stuck: false,
        }
    }

    /// Returns the time since fault injection began.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Returns the number of processes killed so far. Killing all at once counts as one.
    #[must_use]
    pub fn kill_count(&self) -> u64 {
        self.report.kills + self.report.whole_kills
    }

    /// Returns the processes that are currently impaired.
    #[must_use]
    pub fn impaired_processes(&self) -> &ImpairedProcesses {
        &self.impaired
    }

    /// Whether commits have stalled for so long that continuing the run is pointless.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        self.stuck
    }

    /// Injects a fault. A multi-step fault has ended when this returns.
    pub async fn inject(&mut self, drawn: PlannedFault) -> io::Result<()> {
        let PlannedFault { strike, lasts } = drawn;
        self.report.fault(strike.kind());
        self.print_progress(&format!("{strike} for {lasts:?}"));
        strike.set_targets_impaired(&mut self.impaired, true);
        self.watch_commits();
        match &strike {
            InjectedFault::KillNodes(victims) => {
                victims.iter().for_each(|victim| self.cluster.nodes[*victim].send_sigkill());
                let killed = victims.iter().filter(|victim| self.cluster.nodes[**victim].reap()).count();
                self.report.kills += killed as u64;
            }
            InjectedFault::PauseNode(victim) => self.cluster.nodes[*victim].pause(),
            InjectedFault::NodeLink(victim, fault) => self.cluster.node_links[*victim].set_fault(*fault),
            InjectedFault::KillMeta(victim) => {
                self.report.kills += u64::from(self.cluster.meta[*victim].kill());
            }
            InjectedFault::PauseMeta(victim) => self.cluster.meta[*victim].pause(),
            InjectedFault::MetaLink(victim, fault) => self.cluster.meta_links[*victim].set_fault(*fault),
            InjectedFault::KillEngine => {
                let writer = self.cluster.writer;
                self.report.kills += u64::from(self.cluster.engines[writer].kill());
            }
            InjectedFault::FullDisk => full_disk::strike(self, lasts).await?,
            InjectedFault::ReplaceEngine => replace::strike(self, lasts).await?,
            InjectedFault::KillEverything => {
                self.kill_and_restart_all(lasts).await?;
                return Ok(());
            }
        }
        let until = match strike {
            InjectedFault::FullDisk | InjectedFault::ReplaceEngine => Instant::now(),
            _ => Instant::now() + lasts,
        };
        self.active.push(ActiveFault { strike, until });
        Ok(())
    }

    /// Kills all processes and restarts them after `pause`.
    pub async fn kill_and_restart_all(&mut self, pause: Duration) -> io::Result<()> {
        self.pace.expect_commits(false);
        self.cluster.kill_all();
        self.report.whole_kills += 1;
        sleep(pause).await;
        self.cluster.start_all()?;
        self.wait_for_sql().await?;
        // A node that lagged before the kill still lags, so all nodes must catch up.
        self.mark_nodes_recovering();
        Ok(())
    }

    /// Counts all storage nodes as impaired until they have caught up with each other.
    pub(crate) fn mark_nodes_recovering(&mut self) {
        let strike = InjectedFault::KillNodes((0..STORAGE_NODE_COUNT).collect());
        strike.set_targets_impaired(&mut self.impaired, true);
        self.recovering.push(RecoveringFault { strike, since: Instant::now(), target: None });
    }

    /// Records a finding after which more faults would be pointless.
    pub(crate) fn give_up(&mut self, finding: String) {
        self.stuck = true;
        self.report.finding(finding);
    }

    /// Keeps ticking for `time`.
    pub(crate) async fn pass(&mut self, time: Duration) -> io::Result<()> {
        let began = Instant::now();
        while began.elapsed() < time {
            self.tick().await?;
        }
        Ok(())
    }

    fn end_expired_faults(&mut self) -> io::Result<()> {
        let now = Instant::now();
        let (over, active) =
            std::mem::take(&mut self.active).into_iter().partition(|a: &ActiveFault| a.until <= now);
        self.active = active;
        for ActiveFault { strike, .. } in over {
            self.end_fault(strike)?;
        }
        Ok(())
    }

    /// Ends expired faults, restarts processes that have exited, and sleeps for one tick.
    pub async fn tick(&mut self) -> io::Result<()> {
        self.end_expired_faults()?;
        self.restart_exited_processes()?;
        if self.polled.elapsed() >= RECOVERY_POLL_INTERVAL {
            self.recover().await;
            self.polled = Instant::now();
        }
        self.watch_commits();
        if !self.stuck && self.pace.stall_duration() > OVERDUE_MAX {
            self.stuck = true;
            self.report.finding(format!("no commit for {OVERDUE_MAX:?} although at most {IMPAIRED_NODES_MAX} storage nodes, one metadata member and the engine were impaired"));
        }
        if self.said.elapsed() >= PROGRESS_INTERVAL {
            self.said = Instant::now();
            self.print_progress(&format!("{} acked, {} kills", self.pace.ack_count(), self.kill_count()));
        }
        sleep(TICK).await;
        Ok(())
    }

    /// Ends all faults and waits until every process has recovered.
    pub async fn heal_all(&mut self) -> io::Result<()> {
        let now = Instant::now();
        self.active.iter_mut().for_each(|active| active.until = now);
        self.cluster.clocks.iter().for_each(|(_, clock)| clock.set(0));
        let deadline = now + RECOVER_LIMIT;
        loop {
            self.tick().await?;
            if self.impaired.is_healthy() || self.stuck {
                return Ok(());
            }
            if Instant::now() > deadline {
                self.give_up(format!(
                    "processes are still impaired {RECOVER_LIMIT:?} after all faults ended: {:?}",
                    self.impaired
                ));
                return Ok(());
            }
        }
    }

    /// Prints a progress line.
    pub(crate) fn print_progress(&self, what: &str) {
        println!("{:>7.1} s  {what}", self.started.elapsed().as_secs_f64());
    }

    /// Waits until the writer accepts connections, restarting it if it exits. Records a failure on timeout.
    pub(crate) async fn wait_for_sql(&mut self) -> io::Result<()> {
        let deadline = Instant::now() + START_LIMIT;
        while Instant::now() < deadline {
            let port = self.cluster.sql_ports()[0];
            if bank::try_connect_to_writer(port).await.is_some() {
                return Ok(());
            }
            self.end_expired_faults()?;
            self.restart_exited_processes()?;
            sleep(TICK).await;
        }
        let writer = &self.cluster.engines[self.cluster.writer];
        self.report.finding(format!(
            "{} does not answer SQL after {START_LIMIT:?}; its log ends with\n{}",
            writer.name,
            writer.log_tail(5)
        ));
        Ok(())
    }

    fn end_fault(&mut self, strike: InjectedFault) -> io::Result<()> {
        match &strike {
            InjectedFault::KillNodes(victims) => {
                victims.iter().try_for_each(|victim| self.cluster.nodes[*victim].start())?;
            }
            InjectedFault::PauseNode(victim) => self.cluster.nodes[*victim].resume(),
            InjectedFault::NodeLink(victim, _) => self.cluster.node_links[*victim].set_fault(Fault::None),
            InjectedFault::KillMeta(victim) => self.cluster.meta[*victim].start()?,
            InjectedFault::PauseMeta(victim) => self.cluster.meta[*victim].resume(),
            InjectedFault::MetaLink(victim, _) => self.cluster.meta_links[*victim].set_fault(Fault::None),
            InjectedFault::KillEngine => self.cluster.engines[self.cluster.writer].start()?,
            InjectedFault::FullDisk | InjectedFault::ReplaceEngine | InjectedFault::KillEverything => {}
        }
        self.recovering.push(RecoveringFault { strike, since: Instant::now(), target: None });
        Ok(())
    }

    /// Restarts processes that exited by themselves. That is a failure for a storage node or metadata member; an engine may exit
    /// and rely on its supervisor to restart it.
    fn restart_exited_processes(&mut self) -> io::Result<()> {
        let storage_and_meta = self.cluster.nodes.iter_mut().chain(&mut self.cluster.meta);
        for role in storage_and_meta {
            if let Some(status) = role.take_exit_status() {
                let (name, log) = (&role.name, role.log_tail(5));
                self.report
                    .finding(format!("{name} exited unexpectedly ({status}); its log ends with\n{log}"));
                role.start()?;
            }
        }
        for place in 0..2 {
            let role = &mut self.cluster.engines[place];
            let Some(status) = role.take_exit_status() else { continue };
            let (name, log) = (role.name.clone(), role.log_tail(5));
            match status.code() {
                Some(code) if code == i32::from(exit::FENCED) => {
                    self.report.event("engine was fenced and exited")
                }
                Some(1) => {
                    self.report.event("engine exited and was restarted");
                    self.report.note(format!("{name} gave up: {}", log.lines().last().unwrap_or_default()));
                }
                _ => self.report.finding(format!("{name} ended with {status}; its log ends with\n{log}")),
            }
            if place == self.cluster.writer {
                self.cluster.engines[place].start()?;
            }
        }
        Ok(())
    }

    /// Marks the fault targets that have caught up with their peers as healthy.
    async fn recover(&mut self) {
        for mut one in std::mem::take(&mut self.recovering) {
            if self.has_recovered(&one.strike, &mut one.target).await {
                one.strike.set_targets_impaired(&mut self.impaired, false);
                self.report.recovered(one.since.elapsed());
            } else if one.since.elapsed() > RECOVER_LIMIT {
                one.strike.set_targets_impaired(&mut self.impaired, false);
                self.report.finding(format!(
                    "{RECOVER_LIMIT:?} after \"{}\" the affected processes have not recovered",
                    one.strike
                ));
            } else {
                self.recovering.push(one);
            }
        }
    }

    async fn has_recovered(&self, strike: &InjectedFault, target: &mut Option<catch_up::Target>) -> bool {
        match strike {
            InjectedFault::KillNodes(victims) => catch_up::done(self.cluster, victims, target).await,
            InjectedFault::PauseNode(victim) => catch_up::done(self.cluster, &[*victim], target).await,
            // The receiver must have closed every connection that had a flipped bit outside a page image.
            InjectedFault::NodeLink(victim, _) => {
                self.cluster.node_links[*victim].open_corrupted_connections() == 0
                    && catch_up::done(self.cluster, &[*victim], target).await
            }
            InjectedFault::FullDisk => {
                catch_up::done(self.cluster, &[crate::cluster::SMALL_DISK_NODE], target).await
            }
            InjectedFault::KillMeta(victim)
            | InjectedFault::PauseMeta(victim)
            | InjectedFault::MetaLink(victim, _) => {
                let health =
                    http_get::health(&self.cluster.meta_http_address(*victim), catch_up::TIMEOUT).await;
                self.cluster.meta_links[*victim].open_corrupted_connections() == 0
                    && health.is_ok_and(|health| health["ok"] == true)
            }
            InjectedFault::KillEngine | InjectedFault::ReplaceEngine => {
                bank::try_connect_to_writer(self.cluster.sql_ports()[0]).await.is_some()
            }
            InjectedFault::KillEverything => true,
        }
    }

    fn watch_commits(&self) {
        let has_quorum = self.impaired.impaired_node_count() <= IMPAIRED_NODES_MAX;
        self.pace.expect_commits(has_quorum && !self.is_outage_planned);
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FaultInjector`")]
pub use self::FaultInjector as Storm;
