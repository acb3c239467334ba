//! The parameters that a seed selects before a run: the enabled faults and their rates, and the shape of the cluster and workload.
//! Enabling a random subset of faults per seed ("swarm testing") finds more than enabling all of them, because some bugs mask
//! others.

use std::time::Duration;

use sextant_redo::SegmentLayout;
use sextant_segment_store::health::HealthOptions;

use crate::disk::DiskFaultRates;
use crate::rng::Rng;
use crate::schedule::{MS, SECOND, Time};

/// XORed with the seed to derive the random stream that decides on tail segments.
const TAILS: u64 = 0x7461_696c_7461_696c;
/// XORed with the seed to derive the random stream for replicas.
pub(crate) const REPLICAS: u64 = 0x7265_706c_6963_6173;
/// XORed with the seed to derive the random stream for the archive.
pub(crate) const ARCHIVES: u64 = 0x6172_6368_6976_6573;

/// XORed with the seed to derive the random stream for disasters.
pub(crate) const DISASTERS: u64 = 0x6469_7361_7374_6572;

/// A failure that strikes once in a run, in addition to its faults. Most affect a zone and one more node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disaster {
    /// The nodes are lost, and empty ones join later. In some runs the lost ones return after all.
    Loss,
    /// The nodes restart on old copies of their folders.
    StaleFolders,
    /// The nodes' disks complete no operation, while their processes continue.
    HungDisks,
    /// The nodes' disks are full.
    FullDisks,
    /// All metadata members return to an old state.
    OldMetadata,
}

/// A kind of fault that is injected at a point in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A storage process is killed, and its kernel keeps running.
    NodeKill,
    /// A storage machine loses power.
    NodePowerLoss,
    /// All storage machines lose power at once and then restart.
    AllPowerLoss,
    /// A storage process is paused for a while.
    NodePause,
    /// The disk of a node becomes 10 to 100 times slower.
    SlowDisk,
    /// The disk of a node is full for a while.
    FullDisk,
    /// A disk write fails, which makes the process exit.
    WriteError,
    /// A stored bit flips on the run's one faulty disk.
    Rot,
    /// The writer is killed.
    WriterKill,
    /// The writer is paused, another writer starts, and then the first one resumes.
    Zombie,
    /// A node is partitioned from the network.
    PartitionNode,
    /// A zone is partitioned from the network.
    PartitionAz,
    /// A zone and one more node are partitioned from the network.
    PartitionAzPlusOne,
    /// Messages to or from a node are lost in one direction.
    OneWay,
    /// Messages to a node are heavily delayed.
    Clog,
    /// The metadata service does not answer.
    MetaAway,
    /// Requests to the metadata service, or its answers, are lost.
    MetaOneWay,
    /// The metadata group elects another leader, and the previous leader may not notice for a while.
    MetaLeader,
    /// The metadata leader applies its next request and dies before responding.
    MetaLeaderKill,
    /// A process's clock jumps ahead or stops.
    ClockJump,
    /// The writer is paused for a while. It is replaced only if its lease expires.
    WriterPause,
    /// The writer is killed, and its successor is then killed while opening the volume.
    WriterKillOpening,
}

impl Fault {
    /// All kinds.
    pub const ALL: [Fault; 22] = [
        Fault::NodeKill,
        Fault::NodePowerLoss,
        Fault::AllPowerLoss,
        Fault::NodePause,
        Fault::SlowDisk,
        Fault::FullDisk,
        Fault::WriteError,
        Fault::Rot,
        Fault::WriterKill,
        Fault::Zombie,
        Fault::PartitionNode,
        Fault::PartitionAz,
        Fault::PartitionAzPlusOne,
        Fault::OneWay,
        Fault::Clog,
        Fault::MetaAway,
        Fault::MetaOneWay,
        Fault::MetaLeader,
        Fault::MetaLeaderKill,
        Fault::ClockJump,
        Fault::WriterPause,
        Fault::WriterKillOpening,
    ];

    /// Returns the fault's relative probability among the enabled faults.
    fn weight(self) -> u64 {
        match self {
            Fault::NodeKill | Fault::WriterKill => 8,
            Fault::NodePowerLoss | Fault::Zombie | Fault::PartitionNode | Fault::NodePause => 6,
            Fault::OneWay | Fault::Clog | Fault::WriteError | Fault::PartitionAz => 4,
            Fault::MetaLeader | Fault::MetaLeaderKill | Fault::ClockJump | Fault::WriterKillOpening => 3,
            _ => 2,
        }
    }
}

/// The cluster shape, workload and fault rates of one run.
#[derive(Debug, Clone)]
pub struct Profile {
    /// Storage nodes in each of three zones.
    pub nodes_per_az: usize,
    /// Protection groups that the volume grows to.
    pub groups: u32,
    /// Pages per protection group.
    pub pages_per_pg: u64,
    /// The kinds of segments in each protection group.
    pub segments: SegmentLayout,
    /// LSN allocation limit.
    pub lal: u64,
    /// The size of a log file, in bytes.
    pub log_file_bytes: u64,
    /// A node's log retention budget, in log files.
    pub log_budget_files: u64,
    /// The maximum number of pending records and log batches that a node tracks before it writes page images.
    pub pending_records_max: usize,
    /// The maximum number of page map blocks that a node caches.
    pub map_blocks_max: usize,
    /// The size of a node's cache of recent log, in bytes.
    pub log_cache_bytes: usize,
    /// Whether storage nodes cannot reach one another. Only writers can then repair a copy, so all log is retained.
    pub peers_silent: bool,
    /// The rate limits for copying between nodes, and the scrubbing schedule.
    pub health: HealthOptions,
    /// The amount of sent log that the writer retains, in bytes.
    pub retained_bytes: usize,
    /// The volume's limit on bytes of log per second.
    pub write_rate: Option<u64>,
    /// The sector size, at which writes tear.
    pub sector: usize,
    /// The mean one-way message latency.
    pub delay: Time,
    /// The message loss rate, in parts per million.
    pub loss_ppm: u64,
    /// The message duplication rate, in parts per million.
    pub duplicate_ppm: u64,
    /// Whether messages on a link may be reordered.
    pub reorder: bool,
    /// The mean latency of a log write.
    pub write_time: Time,
    /// The rates of failed and corrupted reads.
    pub reliability: DiskFaultRates,
    /// The rate of lost writes on the one faulty disk, in parts per million.
    pub lost_writes_ppm: u64,
    /// The rate of misdirected writes on the one faulty disk, in parts per million.
    pub misdirected_ppm: u64,
    /// Mean time between two commits.
    pub commit_gap: Time,
    /// The maximum number of pages in a mini-transaction.
    pub mtr_pages: usize,
    /// The maximum number of outstanding commits.
    pub commits_waiting: usize,
    /// Whether the client holds old snapshots open.
    pub snapshots: bool,
    /// The number of read replicas.
    pub replicas: usize,
    /// Whether replicas are occasionally killed.
    pub replicas_die: bool,
    /// Whether an operator replaces group members when there are spare nodes.
    pub replacements: bool,
    /// Whether storage nodes archive the volume's log.
    pub archive: bool,
    /// Whether the archive is occasionally unavailable.
    pub archive_fails: bool,
    /// Wall-clock seconds per simulated second.
    pub calendar: u64,
    /// Whether the volume is restored from the archive at the end, and the run repeated on the restored volume.
    pub restores: bool,
    /// Whether an operator clones, rewinds or replicates the volume. The run then continues on the new volume.
    pub branches: bool,
    /// The duration of the fault phase.
    pub fault_time: Time,
    /// Mean time between two faults.
    pub fault_gap: Time,
    /// The enabled faults and their weights.
    pub faults: Vec<(Fault, u64)>,
    /// The maximum number of nodes that may be down or partitioned at once.
    pub impaired_max: usize,
    /// The mean duration of a fault.
    pub repair: Time,
    /// Whether the metadata group replaces silent nodes and records the generations of folders.
    pub self_healing: bool,
    /// The run's disaster and its duration.
    pub disaster: Option<(Disaster, Time)>,
}

impl Profile {
    /// Returns the base profile for scenarios, which has no random faults.
    #[must_use]
    pub(crate) fn quiet() -> Profile {
        Profile {
            nodes_per_az: 2,
            groups: 2,
            pages_per_pg: 4,
            segments: SegmentLayout::Full,
            lal: 1 << 20,
            log_file_bytes: 128 << 10,
            log_budget_files: 100_000,
            pending_records_max: 100_000,
            map_blocks_max: 100,
            log_cache_bytes: 1 << 20,
            peers_silent: false,
            health: HealthOptions {
                copy_bytes_per_s: 64 << 20,
                scrub_bytes_per_s: 64 << 20,
                scrub_period: Duration::from_millis(500),
            },
            retained_bytes: 1 << 20,
            write_rate: None,
            sector: 512,
            delay: MS,
            loss_ppm: 0,
            duplicate_ppm: 0,
            reorder: false,
            write_time: 500,
            reliability: DiskFaultRates::default(),
            lost_writes_ppm: 0,
            misdirected_ppm: 0,
            commit_gap: 5 * MS,
            mtr_pages: 3,
            commits_waiting: 80,
            snapshots: false,
            replicas: 0,
            replicas_die: true,
            replacements: false,
            archive: false,
            archive_fails: false,
            calendar: 1,
            restores: false,
            branches: false,
            fault_time: 20 * SECOND,
            fault_gap: SECOND,
            faults: Vec::new(),
            impaired_max: 3,
            repair: SECOND,
            self_healing: false,
            disaster: None,
        }
    }

    /// Returns the profile of a seed. Tail segments, replicas and the archive are chosen from separate random streams, so they do
    /// not affect the runs of seeds that do not use them.
    #[must_use]
    pub(crate) fn of_seed(seed: u64, rng: &mut Rng) -> Profile {
        let mut profile = Profile::random(rng);
        if Rng::new(seed ^ TAILS).chance_percent(40) {
            profile.segments = SegmentLayout::FullTail;
        }
        let mut replicas = Rng::new(seed ^ REPLICAS);
        if replicas.chance_percent(50) {
            profile.replicas = replicas.between(1, 3) as usize;
        }
        let mut archives = Rng::new(seed ^ ARCHIVES);
        // Enable the archive only in runs without spare nodes or faulty disks. In other runs the archiving
        // node may be lost permanently, and another takes minutes to take over.
        if archives.chance_percent(30) && profile.nodes_per_az == 2 && profile.has_good_disks() {
            profile.archive = true;
            profile.restores = archives.chance_percent(50);
            profile.branches = archives.chance_percent(70);
        }
        if profile.branches {
            profile.make_room_for_images();
        }
        if seed % 8 == 5 && !profile.branches {
            profile.write_rate = Some(1 << 10);
        }
        if seed % 8 == 2 && !profile.peers_silent && !profile.archive {
            profile.add_long_absences();
        }
        let mut disasters = Rng::new(seed ^ DISASTERS);
        // A faulty disk would be a fourth lost copy, and repairs need gossip.
        if disasters.chance_percent(85)
            && profile.has_good_disks()
            && !profile.peers_silent
            && !profile.branches
        {
            profile.add_disaster(&mut disasters);
        }
        profile
    }

    /// Keeps nodes down for longer than their peers retain log, so that they copy pages when they return.
    fn add_long_absences(&mut self) {
        (self.log_file_bytes, self.log_budget_files, self.retained_bytes) = (64 << 10, 2, 0);
        (self.commit_gap, self.repair) = (2 * MS, 2 * SECOND);
        self.pages_per_pg *= 8;
        self.faults.push((Fault::NodePowerLoss, Fault::NodePowerLoss.weight()));
    }

    fn add_disaster(&mut self, rng: &mut Rng) {
        use Disaster::{FullDisks, HungDisks, Loss, OldMetadata, StaleFolders};
        let kinds = [Loss, Loss, Loss, StaleFolders, StaleFolders, HungDisks, FullDisks, OldMetadata];
        let (kind, mut lasts) = (kinds[rng.index(kinds.len())], rng.between(200 * MS, 2 * SECOND));
        // Some outages are so long that health must report them. They have as many faults as a short run.
        if (kind == HungDisks || (kind == Loss && self.nodes_per_az == 2)) && rng.chance_percent(30) {
            (lasts, self.fault_time, self.fault_gap) = (36 * SECOND, 39 * SECOND, self.fault_gap * 5);
            self.scrub_seldom();
        }
        // These snapshots are mostly too recent to have an older generation.
        if kind == StaleFolders && rng.chance_percent(40) {
            lasts /= 20;
        }
        if self.archive {
            // Replacing a lost archiver takes minutes, in which scrubbing and replicas would cause most events.
            self.scrub_seldom();
            self.replicas = 0;
        }
        (self.self_healing, self.disaster, self.restores) = (true, Some((kind, lasts)), false);
    }

    /// Generates a random profile.
    #[must_use]
    pub fn random(rng: &mut Rng) -> Profile {
        let exists = |rng: &mut Rng, percent| rng.chance_percent(percent);
        let lossy = exists(rng, 50);
        let faults = Fault::ALL
            .iter()
            .filter(|_| rng.chance_percent(45))
            .map(|fault| (*fault, fault.weight()))
            .collect();
        let bad_reads = exists(rng, 30);
        let nodes_per_az = if rng.chance_percent(70) { 2 } else { 3 };
        let peers_silent = exists(rng, 25);
        let mut profile = Profile {
            nodes_per_az,
            groups: rng.between(1, 4) as u32,
            pages_per_pg: rng.between(2, 10),
            segments: SegmentLayout::Full,
            lal: [4 << 10, 16 << 10, 128 << 10, 1 << 20][rng.index(4)],
            log_file_bytes: [64 << 10, 128 << 10, 512 << 10][rng.index(3)],
            log_budget_files: [2, 4, 16, 64][rng.index(4)],
            pending_records_max: [100, 400, 2_000, 100_000][rng.index(4)],
            map_blocks_max: [1, 4, 100][rng.index(3)],
            log_cache_bytes: [0, 16 << 10, 1 << 20][rng.index(3)],
            peers_silent,
            health: HealthOptions {
                copy_bytes_per_s: [256 << 10, 4 << 20, 64 << 20][rng.index(3)],
                scrub_bytes_per_s: [1 << 20, 64 << 20][rng.index(2)],
                scrub_period: Duration::from_millis([200, 2_000, 60_000][rng.index(3)]),
            },
            write_rate: None,
            retained_bytes: [0, 4 << 10, 64 << 10, 1 << 20][rng.index(4)],
            sector: [512, 4096][rng.index(2)],
            delay: [200, MS, 3 * MS, 10 * MS][rng.index(4)],
            loss_ppm: if lossy { [1_000, 10_000, 20_000, 50_000, 100_000, 300_000][rng.index(6)] } else { 0 },
            duplicate_ppm: if exists(rng, 40) { [1_000, 30_000, 150_000][rng.index(3)] } else { 0 },
            reorder: rng.chance_percent(60),
            write_time: [100, 500, 3 * MS][rng.index(3)],
            reliability: DiskFaultRates {
                read_errors_ppm: if bad_reads { 5_000 } else { 0 },
                read_flips_ppm: if bad_reads { 10_000 } else { 0 },
                ..DiskFaultRates::default()
            },
            lost_writes_ppm: if exists(rng, 15) { 3_000 } else { 0 },
            misdirected_ppm: if exists(rng, 10) { 3_000 } else { 0 },
            commit_gap: [2 * MS, 5 * MS, 12 * MS][rng.index(3)],
            mtr_pages: rng.between(1, 6) as usize,
            commits_waiting: [4, 20, 80, 300][rng.index(4)],
            snapshots: exists(rng, 40),
            replicas: 0,
            replicas_die: true,
            replacements: true,
            archive: false,
            archive_fails: true,
            calendar: 1,
            restores: false,
            branches: false,
            fault_time: rng.between(4, 10) * SECOND,
            fault_gap: [100 * MS, 300 * MS, 700 * MS][rng.index(3)],
            faults,
            impaired_max: rng.between(1, 3) as usize,
            repair: [100 * MS, 500 * MS, 2 * SECOND][rng.index(3)],
            self_healing: false,
            disaster: None,
        };
        if peers_silent {
            profile.keep_all_log();
        }
        profile
    }

    /// Raises the LSN allocation limit to fit a mini-transaction of full page images, which a branch logs when it first changes a
    /// page.
    pub(crate) fn make_room_for_images(&mut self) {
        self.lal = self.lal.max(128 << 10);
    }

    /// Lengthens the scrub period for long scenarios, in which scrubbing would otherwise cause most events.
    pub(crate) fn scrub_seldom(&mut self) {
        self.health.scrub_period = Duration::from_secs(60);
    }

    /// Returns the number of pages that the volume grows to.
    pub(crate) fn pages(&self) -> u64 {
        u64::from(self.groups) * self.pages_per_pg
    }

    /// Whether no disk loses or corrupts stored data.
    fn has_good_disks(&self) -> bool {
        let rots = self.faults.iter().any(|(fault, _)| *fault == Fault::Rot);
        !rots && self.lost_writes_ppm == 0 && self.misdirected_ppm == 0
    }

    /// Whether nodes may discard unarchived log because they run out of memory or disk space.
    #[must_use]
    pub fn can_have_archive_gaps(&self) -> bool {
        self.pending_records_max < 100_000
            || matches!(self.disaster, Some((Disaster::FullDisks, _)))
            || self.faults.iter().any(|(fault, _)| *fault == Fault::FullDisk)
    }

    /// Ensures that no node frees log, either to meet its budget or because scrubbing found corruption.
    fn keep_all_log(&mut self) {
        self.log_budget_files = self.log_budget_files.max(100_000);
        self.pending_records_max = self.pending_records_max.max(1_000_000);
        self.reliability = DiskFaultRates::default();
        (self.lost_writes_ppm, self.misdirected_ppm) = (0, 0);
        self.faults.retain(|(fault, _)| *fault != Fault::Rot);
    }

    /// Chooses the kind of the next fault, by weight.
    #[must_use]
    pub fn choose_fault(&self, rng: &mut Rng) -> Option<Fault> {
        let total: u64 = self.faults.iter().map(|(_, weight)| weight).sum();
        let mut at = rng.below(total);
        self.faults.iter().find_map(|(fault, weight)| {
            let here = at < *weight;
            at = at.saturating_sub(*weight);
            here.then_some(*fault)
        })
    }
}
