//! Measures the write and space amplification of an update workload over time, and the space reclaimed when its volume is dropped.

use std::time::{Duration, Instant};

use sextant_redo::VolumeId;

use super::node::Node;
use super::percentile;
use super::writer::{Load, Writer};
use crate::BenchError;
use crate::table::ResultTable;

const MIB: f64 = (1 << 20) as f64;
/// Number of intervals that are reported separately, so that gradual growth is visible.
const STRETCHES: u32 = 10;
/// Maximum number of batches in flight.
const WINDOW: usize = 8;
/// Reclamation is considered finished when disk usage has not decreased for this long.
const NO_LESS: Duration = Duration::from_secs(5);
/// Timeout for a node to learn that a volume was dropped.
const HEARS: Duration = Duration::from_secs(60);

/// Bytes written since the node started, by destination.
#[derive(Debug, Clone, Copy)]
struct Written {
    log: f64,
    store: f64,
    checkpoints: f64,
}

impl Written {
    fn of(node: &Node) -> Result<Written, BenchError> {
        let metrics = node.metrics()?;
        Ok(Written {
            log: metrics.total("log_written_bytes_total"),
            store: metrics.total("page_store_written_bytes_total"),
            checkpoints: metrics.total("checkpoint_written_bytes_total"),
        })
    }

    fn since(self, before: Written) -> Written {
        Written {
            log: self.log - before.log,
            store: self.store - before.store,
            checkpoints: self.checkpoints - before.checkpoints,
        }
    }

    fn all(self) -> f64 {
        self.log + self.store + self.checkpoints
    }
}

/// Runs random updates in batches of `batch` bytes for `seconds`. Reports device bytes written per byte of log, and disk space
/// used per byte of `pages`.
pub(super) fn run(
    table: &mut ResultTable,
    node: &Node,
    writer: &mut Writer,
    (batch, pages, seconds): (usize, u64, u32),
) -> Result<(), BenchError> {
    table.row(format!("updates for {seconds} s"));
    let pages = pages as f64 * 8192.0;
    let (first, started) = (Written::of(node)?, Instant::now());
    let (mut before, mut all, mut peak) = (first, 0.0, 0.0f64);
    for _ in 0..STRETCHES {
        let time = Duration::from_secs_f64(f64::from(seconds) / f64::from(STRETCHES));
        let mut run = writer.run(Load::Updates(batch), WINDOW, u64::MAX, time)?;
        run.latencies_us.sort_unstable();
        let (after, disk, bytes) = (Written::of(node)?, node.disk_bytes() as f64, run.bytes as f64);
        table.row(format!(
            "  {:>4.0} s: {:>5.1} MiB/s of log received, {:.2} bytes written per log byte; disk usage {:.2} times the size of the pages, resident {:.0} MiB; p50 {:.1} ms, p99 {:.1} ms",
            started.elapsed().as_secs_f64(),
            bytes / time.as_secs_f64() / MIB,
            after.since(before).all() / bytes,
            disk / pages,
            node.resident_bytes() as f64 / MIB,
            percentile(&run.latencies_us, 0.5) / 1e3,
            percentile(&run.latencies_us, 0.99) / 1e3,
        ));
        (before, all, peak) = (after, all + bytes, peak.max(disk));
    }
    let written = before.since(first);
    table.row(format!(
        "  in all: {:.0} MiB of log received, written: log {:.0}, page store {:.0}, checkpoints {:.1} MiB; on disk {:.0} MiB at most for {:.0} MiB of pages",
        all / MIB,
        written.log / MIB,
        written.store / MIB,
        written.checkpoints / MIB,
        peak / MIB,
        pages / MIB,
    ));
    table.figure("write_amplification", written.all() / all, "ratio");
    table.figure("space_amplification", peak / pages, "ratio");
    table.figure("node_resident_mib", node.resident_bytes() as f64 / MIB, "MiB");
    Ok(())
}

/// Drops the volume and waits until disk usage stops decreasing.
pub(super) fn after_a_drop(table: &mut ResultTable, node: &Node, volume: VolumeId) -> Result<(), BenchError> {
    let (before, log) = (node.disk_bytes(), node.log_files_bytes());
    node.drop_volume(volume)?;
    let started = Instant::now();
    while node.metrics()?.total("segments_dropped_total") < 1.0 {
        if started.elapsed() > HEARS {
            return Err(BenchError::Peer(format!(
                "the volume was dropped, but its segment was not removed within {HEARS:?}"
            )));
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    let (heard, mut last, mut least) = (started.elapsed(), started.elapsed(), before);
    while started.elapsed() < last + NO_LESS {
        std::thread::sleep(Duration::from_millis(50));
        let disk = node.disk_bytes();
        if disk < least {
            (least, last) = (disk, started.elapsed());
        }
    }
    let kept = node.log_files_bytes() as f64 / MIB;
    table.row(format!(
        "volume dropped: the node noticed after {:.1} s, and {:.1} s later used {:.0} MiB of disk, down from {:.0}: {kept:.0} MiB of log files kept for reuse ({:.0} before), {:.1} MiB of anything else",
        heard.as_secs_f64(),
        (last - heard).as_secs_f64(),
        least as f64 / MIB,
        before as f64 / MIB,
        log as f64 / MIB,
        least as f64 / MIB - kept,
    ));
    table.figure("after_drop_mib", least as f64 / MIB, "MiB");
    table.figure("after_drop_without_log_mib", least as f64 / MIB - kept, "MiB");
    Ok(())
}
