//! A storage node's status on /health and /metrics, refreshed twice per second.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};
use sextant_node::http::Health;
use sextant_node::tick;
use sextant_redo::{Lsn, SegmentId, VolumeEpoch};

use crate::drives::{DRIVES_DOWN, ONE_DISK_WITH_ARCHIVE};
use crate::metrics::METRICS;
use crate::node::Node;

const REFRESH: Duration = Duration::from_millis(500);
/// Appends delayed for longer than this are reported as a problem. Short delays are normal while the materializer is busy.
const HELD_TOO_LONG: Duration = Duration::from_secs(10);

/// The maximum number of segments whose status one refresh updates. A failover changes every segment of a
/// volume, and an unbounded refresh would delay the failover.
const UPDATES_MAX: usize = 512;

/// While nothing changes, the segments are examined one refresh later for every this many of them.
const QUIET_SEGMENTS_PER_REFRESH: usize = 256;

/// What /health reports.
pub(crate) struct Status {
    node: Health,
    segments: Option<BTreeMap<SegmentId, Shown>>,
}

impl Status {
    /// Builds the response. It is not kept, because a segment's JSON is many times as large as its values.
    pub(crate) fn describe(&self) -> Health {
        let mut health = self.node.clone();
        let down = DRIVES_DOWN.lock().clone();
        if !down.is_empty() {
            health.detail["drives_down"] = json!(down);
        }
        if let Some(segments) = &self.segments {
            health.detail["segments"] = segments.iter().map(|(id, shown)| shown.describe(*id)).collect();
        }
        health
    }
}

/// The status, shared with the HTTP server.
pub(crate) type SharedHealth = Arc<Mutex<Status>>;

/// Returns the health state to report while the node is starting.
pub(crate) fn starting() -> SharedHealth {
    let node = Health { ok: false, detail: json!({ "state": "starting" }) };
    Arc::new(Mutex::new(Status { node, segments: None }))
}

/// The conditions that keep a node from accepting appends, and their durations.
#[derive(Debug, Default, Clone, Copy)]
struct AppendStatus {
    /// How long the disk has had no space for another log file.
    no_log_file_for: Option<Duration>,
    /// Whether an append did not fit in the existing log files.
    is_log_full: bool,
    /// How long the disk has had no space for page images or checkpoints.
    no_images_for: Option<Duration>,
    /// Whether an append has been refused during that time.
    has_refused_for_images: bool,
    /// How long the oldest append has been held back.
    held_for: Option<Duration>,
    /// How long the disk has had no room for new pages beside the reserve.
    no_room_for: Option<Duration>,
    is_disk_hung: bool,
}

impl AppendStatus {
    fn of(node: &Node) -> AppendStatus {
        let now = node.context.host.now();
        let (no_images_for, refused_at) = (node.pages.device_full_for(), node.admission.refused_at.get());
        AppendStatus {
            no_log_file_for: node.preallocator.no_space.duration(now),
            is_log_full: node.log.hot.borrow().needs_file() || node.admission.is_short_of_log(),
            no_room_for: node.context.space.no_room.duration(now),
            is_disk_hung: node.is_disk_hung(),
            no_images_for,
            has_refused_for_images: no_images_for.zip(refused_at).is_some_and(|(time, at)| at + time >= now),
            held_for: node.admission.queue.backpressure.borrow().oldest_since().map(|since| now - since),
        }
    }

    fn device_full_for(&self) -> Option<Duration> {
        self.no_log_file_for.max(self.no_images_for).max(self.no_room_for)
    }

    fn takes_log(&self) -> bool {
        let refuses = self.no_log_file_for.is_some() && self.is_log_full || self.has_refused_for_images;
        !refuses && self.held_for.is_none() && !self.is_disk_hung
    }

    /// Returns a message that describes the current problem, its effect and the remedy.
    fn problem(&self) -> Option<&'static str> {
        if self.is_disk_hung {
            Some("the disk does not complete writes, so the node counts as failed. Check or replace the disk")
        } else if self.no_log_file_for.is_some() && self.is_log_full {
            Some("the device is full: log writes are refused, reads continue. Free disk space")
        } else if self.has_refused_for_images {
            Some(
                "the device has no space for page images: log writes are refused, reads continue. Free disk space, or raise the quota",
            )
        } else if self.no_log_file_for.is_some() {
            Some(
                "the device is full: log writes will be refused once the active log file is full. Free disk space",
            )
        } else if self.no_images_for.is_some() {
            Some(
                "the device has no space for page images: log is retained, and writes will be refused once memory is full. Free disk space, or raise the quota",
            )
        } else if self.no_room_for.is_some() {
            Some(
                "the device is full: volumes cannot grow here, but can reuse their free pages. Free disk space",
            )
        } else if self.held_for.is_some_and(|time| time > HELD_TOO_LONG) {
            Some(
                "log writes are waiting for earlier log to be materialized into pages; reads continue. Check for a slow device or a reader that still needs old page versions",
            )
        } else {
            None
        }
    }
}

/// Refreshes /health and the gauges until dropped.
pub(crate) async fn keep_fresh(node: Rc<Node>, health: SharedHealth, listen: SocketAddr) {
    let (mut next, mut position, mut skips) = (None, node.log_position(), 0);
    loop {
        let intake = AppendStatus::of(&node);
        let detail = describe(&node, &intake, listen);
        health.lock().node = Health { ok: intake.problem().is_none(), detail };
        if skips > 0 && position == node.log_position() {
            skips -= 1;
        } else {
            let mut status = health.lock();
            let shown = status.segments.get_or_insert_default();
            let is_whole = next.is_none();
            let is_quiet = update_segments(&node, &mut next, shown) == 0 && is_whole;
            skips = if is_quiet { shown.len() / QUIET_SEGMENTS_PER_REFRESH } else { 0 };
            position = node.log_position();
        }
        tick::next(REFRESH).await;
    }
}

fn describe(node: &Node, intake: &AppendStatus, listen: SocketAddr) -> Value {
    let (log_bytes, log_first_file, log_active_file) = {
        let log = node.log.hot.borrow();
        // Log files from `first_file` up to the one before the active file are full.
        (log.bytes_used(), log.first_file(), log.position().file)
    };
    METRICS.log_bytes.set(log_bytes as i64);
    METRICS.archive_held.set(log_bytes.saturating_sub(node.log.bytes_needed()) as i64);
    METRICS.log_cache_bytes.set(node.log.cache.borrow().bytes() as i64);
    let seconds = |time: Option<Duration>| time.map(|time| time.as_secs());
    let device_full_for = intake.device_full_for();
    METRICS.device_full.set(device_full_for.is_some().into());
    METRICS.device_full_seconds.set(seconds(device_full_for).unwrap_or(0) as i64);
    METRICS.append_held_seconds.set(seconds(intake.held_for).unwrap_or(0) as i64);
    let (page_bytes, page_free_bytes) = node.page_store_bytes();
    json!({
        "node": node.identity.node, "cluster": node.identity.cluster, "listen": listen.to_string(),
        "takes_log": intake.takes_log(), "problem": intake.problem(),
        "device_full": device_full_for.is_some(), "device_full_s": seconds(device_full_for),
        "append_held_s": seconds(intake.held_for),
        "disk": node.context.disk.name(), "flush": node.log_writer.flush.name(),
        "encrypted": node.context.disk.is_encrypted(),
        "one_disk": ONE_DISK_WITH_ARCHIVE.get().map(|with_archive| json!({ "with_archive": with_archive })),
        "clock_s": node.context.host.now().as_secs(), "copied_at_s": seconds(node.pages.copied_at.get()),
        "log_bytes": log_bytes, "log_first_file": log_first_file, "log_active_file": log_active_file,
        "page_bytes": page_bytes, "page_free_bytes": page_free_bytes,
        "archive": node.log.hold.report.borrow().publish(node.context.host.now()),
    })
}

/// The values reported for one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Shown {
    epoch: VolumeEpoch,
    scl: Lsn,
    /// The second, by the host's monotonic clock, at which the SCL was first seen.
    advanced_at_s: u64,
    highest: Lsn,
    vdl: Lsn,
    log_start: Lsn,
    holes: usize,
    is_copying: bool,
}

impl Shown {
    fn describe(&self, id: SegmentId) -> Value {
        json!({
            "volume": id.volume, "pg": id.pg, "epoch": self.epoch, "scl": self.scl,
            "advanced_at_s": self.advanced_at_s, "copying": self.is_copying,
            "highest": self.highest, "vdl": self.vdl, "log_start": self.log_start, "holes": self.holes,
        })
    }
}

/// Updates the values and gauges of the segments, and returns how many have changed. Starts at `next`, and
/// sets it for the next call.
fn update_segments(
    node: &Node,
    next: &mut Option<SegmentId>,
    shown: &mut BTreeMap<SegmentId, Shown>,
) -> usize {
    let store = node.store();
    let gone: Vec<_> = shown.keys().copied().filter(|id| !store.segments().contains_key(id)).collect();
    for id in gone {
        shown.remove(&id);
        METRICS.forget_segment(id);
    }
    let clock_s = node.context.host.now().as_secs();
    let (mut updates, first) = (0, next.take());
    for (id, slot) in store.segments().iter().skip_while(|(id, _)| Some(**id) < first) {
        if updates == UPDATES_MAX {
            *next = Some(*id);
            break;
        }
        let (segment, chain) = (&slot.segment, slot.segment.chain());
        let before = shown.get(id).copied();
        let unchanged = before.filter(|before| before.scl == segment.scl());
        let now = Shown {
            epoch: segment.epochs().volume,
            scl: segment.scl(),
            advanced_at_s: unchanged.map_or(clock_s, |before| before.advanced_at_s),
            highest: chain.highest_lsn(),
            vdl: segment.vdl(),
            log_start: chain.log_start(),
            holes: chain.coverage().hole_count(),
            is_copying: segment.copy_in_progress().is_some(),
        };
        if before != Some(now) {
            shown.insert(*id, now);
            METRICS.segment(*id, now.scl, now.vdl, now.holes);
            updates += 1;
        }
    }
    METRICS.pending_records.set(store.pending_record_count() as i64);
    METRICS.log_batches.set(store.batch_count() as i64);
    METRICS.map_blocks.set(store.map_block_counts().0 as i64);
    updates
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use sextant_node::disk_reserve::ReservedSpace;

    use super::*;
    use crate::disk::memory::MemoryDisk;
    use crate::node::NodeOptions;
    use crate::space::update_room;
    use crate::testing::{Clock, DUMMY_TICKET, Writer, append, block_on, create, open_with, options, submit};

    fn report(node: &Node) -> (bool, Value) {
        let intake = AppendStatus::of(node);
        let detail = describe(node, &intake, "127.0.0.1:1".parse().expect("address"));
        (intake.problem().is_none(), detail)
    }

    #[test]
    fn a_page_store_that_cannot_grow_has_no_room_and_its_refusals_are_reported() {
        block_on(async {
            let (disk, clock) = (Rc::new(MemoryDisk::default()), Clock::default());
            let small_index = NodeOptions { pending_records_max: 10, ..options() };
            let node = open_with(disk.clone(), &clock, small_index).await.expect("opens");
            submit(&node, vec![create(1)]).await.expect("created");
            let ample = ReservedSpace { free_bytes: 1 << 40, reserve_bytes: 1 << 20, is_in_use: false };
            let room = |measured| {
                update_room(&node, measured);
                *node.context.space.room.borrow()
            };
            assert_eq!(room(Some(ample)), u64::MAX);
            disk.refuse_space(Some(ErrorKind::QuotaExceeded));
            let mut writer = Writer::new(1);
            let mut write = async || {
                (writer.vdl, writer.pgmrpl) = (writer.last, writer.last);
                let changes = Vec::from_iter((0..4).map(|page| (page, 1)));
                node.on_request(DUMMY_TICKET, append(1, writer.batch(&changes)));
                submit(&node, Vec::new()).await.expect("written");
                node.materializer.run_once(true).await.expect("works");
            };
            write().await;
            write().await;
            assert_eq!([room(Some(ample)), room(None)], [0, 0]);
            let (ok, detail) = report(&node);
            assert!(!ok && detail["device_full"] == true && detail["takes_log"] == true, "{detail:#}");
            write().await;
            let detail = report(&node).1;
            assert_eq!(detail["takes_log"], false, "{detail:#}");
            assert!(
                detail["problem"].as_str().is_some_and(|what| what.contains("are refused")),
                "{detail:#}"
            );

            disk.refuse_space(None);
            clock.pass(Duration::from_secs(10));
            node.materializer.run_once(true).await.expect("works");
            assert_eq!(room(Some(ample)), u64::MAX);
            let (ok, detail) = report(&node);
            assert!(ok && detail["takes_log"] == true, "{detail:#}");
        });
    }

    #[test]
    fn a_full_device_is_reported_with_what_it_means_and_since_when() {
        block_on(async {
            for kind in [ErrorKind::StorageFull, ErrorKind::QuotaExceeded] {
                let (disk, clock) = (Rc::new(MemoryDisk::default()), Clock::default());
                let node = open_with(disk.clone(), &clock, options()).await.expect("opens");
                submit(&node, vec![create(1)]).await.expect("created");
                assert_eq!(report(&node).1["device_full_s"], Value::Null);
                disk.refuse_space(Some(kind));
                node.start();
                let mut writer = Writer::new(1);
                for n in 0..10_000 {
                    if report(&node).1["takes_log"] == false {
                        break;
                    }
                    node.on_request(DUMMY_TICKET, append(1, writer.batch(&[(n % 9, (n % 200) as u8)])));
                    tokio::task::yield_now().await;
                }
                clock.pass(Duration::from_secs(90));
                let (ok, detail) = report(&node);
                assert!(!ok && detail["device_full"] == true && detail["takes_log"] == false, "{detail:#}");
                assert!(detail["device_full_s"].as_u64().is_some_and(|time| time >= 90), "{detail:#}");
                assert!(
                    detail["problem"].as_str().is_some_and(|what| what.contains("refused")),
                    "{detail:#}"
                );
                disk.refuse_space(None);
                for _ in 0..1000 {
                    tokio::task::yield_now().await;
                }
                let (ok, detail) = report(&node);
                assert!(ok && detail["device_full"] == false && detail["takes_log"] == true, "{detail:#}");
            }
        });
    }
}
