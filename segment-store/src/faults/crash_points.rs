//! Crash tests. The workload's disk trace is recorded once. A crash is then simulated at points of the trace, in several modes,
//! and the node recovers from what is left. By default the points are sampled, and the long tier tests every one.

use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_testkit::Tier;

use super::load::{Load, converting};
use crate::disk::memory::trace::{CrashModel, DiskState, Operation};
use crate::disk::memory::{Image, MemoryDisk};
use crate::testing::{block_on, encrypted};

/// The minimum number of crash points in a default run. Each is tested in every crash mode.
const POINTS: usize = 60;

/// A crash mode: how much unflushed data survives.
#[derive(Debug, Clone, Copy)]
struct CrashMode {
    sector: usize,
    /// How many of every 8 unflushed writes survive completely.
    kept: u64,
    /// How many of every 8 sectors of a torn write reach the disk.
    sectors: u64,
}

/// The machine crash modes. A process kill, after which the kernel completes submitted writes, is tested in addition.
const WAYS: [CrashMode; 5] = [
    // Power loss before any unflushed data was written back.
    CrashMode { sector: 512, kept: 0, sectors: 0 },
    // Everything was written back except the write in progress.
    CrashMode { sector: 512, kept: 8, sectors: 0 },
    CrashMode { sector: 512, kept: 4, sectors: 4 },
    CrashMode { sector: 4096, kept: 4, sectors: 4 },
    CrashMode { sector: 512, kept: 2, sectors: 6 },
];

/// A crash mode and the state of its random number generator.
struct RandomCrash(CrashMode, u64);

impl RandomCrash {
    /// Returns true with probability `of`/8.
    fn draw(&mut self, of: u64) -> bool {
        self.1 ^= self.1 << 13;
        self.1 ^= self.1 >> 7;
        self.1 ^= self.1 << 17;
        (self.1 >> 32) % 8 < of
    }
}

impl CrashModel for RandomCrash {
    fn keeps(&mut self) -> bool {
        self.draw(self.0.kept)
    }

    fn begun(&mut self) -> bool {
        self.draw(self.0.sectors)
    }

    fn sector(&self) -> usize {
        self.0.sector
    }

    fn keeps_sector(&mut self) -> bool {
        self.draw(self.0.sectors)
    }
}

/// The name of an operation kind, and a predicate that matches it.
type Kind = (&'static str, fn(&Operation) -> bool);

/// The kinds of disk operation that the workload must exercise.
const KINDS: [Kind; 8] = [
    ("create", |o| matches!(o, Operation::Create { .. })),
    ("extend", |o| matches!(o, Operation::Extend { .. })),
    ("rename", |o| matches!(o, Operation::Rename { .. })),
    ("delete", |o| matches!(o, Operation::Delete { .. })),
    ("replace", |o| matches!(o, Operation::Replace { .. })),
    ("append", |o| matches!(o, Operation::Write(write) if write.is_flushed)),
    ("write", |o| matches!(o, Operation::Write(write) if !write.is_flushed)),
    ("sync", |o| matches!(o, Operation::Sync { .. })),
];

/// Returns the crash points: either all of them, or a sample spread over the trace plus the first and last
/// operation of each kind.
fn points(trace: &[Operation]) -> BTreeSet<usize> {
    let step = if Tier::current() == Tier::Long { 1 } else { (trace.len() / POINTS).max(1) };
    let ends = KINDS.iter().flat_map(|(name, is)| {
        let first = trace.iter().position(is);
        assert!(first.is_some(), "the workload never performs the disk operation {name}");
        first.into_iter().chain(trace.iter().rposition(is))
    });
    (0..=trace.len()).step_by(step).chain(ends).collect()
}

#[test]
#[ignore = "ci tier"]
fn an_encrypted_disk_loses_as_little_by_a_crash() {
    encrypted(a_crash_at_any_point_loses_nothing_that_was_acknowledged);
}

#[test]
#[ignore = "ci tier"]
fn a_crash_during_conversion_loses_as_little() {
    converting(a_crash_at_any_point_loses_nothing_that_was_acknowledged);
}

#[test]
fn a_crash_at_any_point_loses_nothing_that_was_acknowledged() {
    block_on(async {
        let disk = Rc::new(MemoryDisk::default());
        let mut load = Load::new(&disk);
        load.run().await.expect("nothing fails");
        let trace = disk.take_trace();
        let points = points(&trace);
        let mut platter = DiskState::new(Image::new());
        let mut crashes = 0;
        for at in 0..=trace.len() {
            let under_way = trace.get(at);
            if points.contains(&at) {
                let what = format!("point {at} of {}", trace.len());
                let killed = platter.killed(under_way);
                load.recovers(killed, load.at(at), &format!("{what}, killed")).await;
                for (n, way) in WAYS.into_iter().enumerate() {
                    let seed = (at as u64 * 64 + n as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
                    let left = DiskState::new(platter.crash(under_way, &mut RandomCrash(way, seed)));
                    load.recovers(left, load.at(at), &format!("{what}, {way:?}")).await;
                }
                crashes += 1 + WAYS.len();
            }
            if let Some(operation) = under_way {
                platter.done(operation);
            }
        }
        println!("{crashes} crashes at {} points of a trace of {} operations", points.len(), trace.len());
        assert!(crashes >= 200, "{crashes}");
    });
}
