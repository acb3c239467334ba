//! Statistics of a run, and totals over many runs.

use std::collections::BTreeMap;
use std::fmt;

use sextant_segment_store::pages::PageStoreEvent;

use crate::schedule::Time;

/// How often the writers' drivers took their rarer paths.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DriverStats {
    /// Frames with several batches.
    pub shared_frames: u64,
    /// Frames with a compressed batch.
    pub compressed_frames: u64,
    /// Writes that the volume's rate limit held back.
    pub throttled: u64,
}

impl DriverStats {
    pub(crate) fn add(&mut self, other: &DriverStats) {
        self.shared_frames += other.shared_frames;
        self.compressed_frames += other.compressed_frames;
        self.throttled += other.throttled;
    }
}

/// Counts of one run or of many.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stats {
    /// The number of runs.
    pub seeds: u64,
    /// Events dispatched.
    pub events: u64,
    /// Elapsed virtual time, in microseconds.
    pub time: Time,
    /// Faults by kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// Completed volume openings (recoveries).
    pub openings: u64,
    /// Writer processes started.
    pub writers: u64,
    pub driver: DriverStats,
    /// Storage processes that recovered their log.
    pub restarts: u64,
    /// Writes to page stores. A packed store puts many images in one.
    pub images: u64,
    /// What packed page stores did after their last restart.
    pub page_store: BTreeMap<PageStoreEvent, u64>,
    /// Checkpoints written by storage nodes.
    pub checkpoints: u64,
    /// Log files recycled or deleted.
    pub log_files_freed: u64,
    /// Page images copied between nodes.
    pub pages_given: u64,
    /// Bytes of log copied between nodes.
    pub log_given: u64,
    /// Mini-transactions logged.
    pub logged: u64,
    /// Commits acknowledged.
    pub acked: u64,
    /// Pages read and compared.
    pub pages: u64,
    /// Past page versions that were rebuilt from the archive and verified.
    pub past_pages: u64,
    /// Sweeps that began in the last run of log, and were in the archive when it was verified.
    pub paid_sweeps: u64,
    /// Volumes restored from the archive.
    pub restored: u64,
    /// Clones created.
    pub cloned: u64,
    /// Rewinds, including undone rewinds.
    pub rewound: u64,
    /// Follower volumes created.
    pub followed: u64,
    /// Longest time without an acknowledgement, in microseconds.
    pub stall: Time,
    /// The longest time from the end of the faults to the first new commit.
    pub first_commit: Time,
    /// The longest time from the end of the faults until all copies were equal.
    pub converged: Time,
}

impl Stats {
    /// Counts a fault.
    pub fn record_fault(&mut self, kind: &'static str) {
        self.record_faults(kind, 1);
    }

    /// Adds `count` faults of one kind.
    pub fn record_faults(&mut self, kind: &'static str, count: u64) {
        if count > 0 {
            *self.faults.entry(kind).or_default() += count;
        }
    }

    /// Adds another run's counts.
    pub fn add(&mut self, other: &Stats) {
        self.seeds += other.seeds;
        self.events += other.events;
        self.time += other.time;
        other.faults.iter().for_each(|(kind, count)| self.record_faults(kind, *count));
        self.openings += other.openings;
        self.writers += other.writers;
        self.restarts += other.restarts;
        self.images += other.images;
        other
            .page_store
            .iter()
            .for_each(|(event, count)| *self.page_store.entry(*event).or_default() += count);
        self.checkpoints += other.checkpoints;
        self.log_files_freed += other.log_files_freed;
        self.pages_given += other.pages_given;
        self.log_given += other.log_given;
        self.logged += other.logged;
        self.acked += other.acked;
        self.driver.add(&other.driver);
        self.pages += other.pages;
        self.past_pages += other.past_pages;
        self.paid_sweeps += other.paid_sweeps;
        self.restored += other.restored;
        self.cloned += other.cloned;
        self.rewound += other.rewound;
        self.followed += other.followed;
        self.stall = self.stall.max(other.stall);
        self.first_commit = self.first_commit.max(other.first_commit);
        self.converged = self.converged.max(other.converged);
    }
}

impl fmt::Display for Stats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |time: Time| time / 1000;
        writeln!(f, "seeds {}, events {}, virtual time {} s", self.seeds, self.events, ms(self.time) / 1000)?;
        writeln!(
            f,
            "mini-transactions logged {}, commits acknowledged {}, pages compared {}",
            self.logged, self.acked, self.pages
        )?;
        writeln!(
            f,
            "frames with several batches {}, compressed {}; writes throttled {}",
            self.driver.shared_frames, self.driver.compressed_frames, self.driver.throttled
        )?;
        writeln!(
            f,
            "writers started {}, volume recoveries {}, storage recoveries {}",
            self.writers, self.openings, self.restarts
        )?;
        writeln!(
            f,
            "page store writes {} {:?}, checkpoints {}, log files freed {}",
            self.images, self.page_store, self.checkpoints, self.log_files_freed
        )?;
        writeln!(
            f,
            "past page versions compared {}, sweeps {}; volumes restored {}, cloned {}, rewound {}, followed {}",
            self.past_pages, self.paid_sweeps, self.restored, self.cloned, self.rewound, self.followed
        )?;
        writeln!(
            f,
            "copied between storage nodes: {} page images, {} bytes of log",
            self.pages_given, self.log_given
        )?;
        writeln!(
            f,
            "longest stall under faults {} ms; after the faults: first commit within {} ms, copies equal within {} ms",
            ms(self.stall),
            ms(self.first_commit),
            ms(self.converged)
        )?;
        write!(f, "faults:")?;
        for (n, (kind, count)) in self.faults.iter().enumerate() {
            write!(f, "{} {kind} {count}", if n == 0 { "" } else { "," })?;
        }
        Ok(())
    }
}
