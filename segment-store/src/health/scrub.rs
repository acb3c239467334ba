//! Scrubbing slowly and repeatedly reads every page image and every log file, and repairs corruption while peers still have
//! good copies. Undetected corruption would otherwise accumulate until too few good copies remain.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_redo::wire::SegmentError;
use sextant_redo::{PAGE_SIZE, PageId, SegmentId};

use super::{Health, repair};
use crate::core::{LogAddress, MapBlock, PAGES_PER_BLOCK, PageBase};
use crate::disk::{ALIGN, align_up};
use crate::log::layout::{FILE_HEADER, GROUP_HEADER};
use crate::log::{GroupHeader, file_name};
use crate::metrics::METRICS;

/// The number of page images verified between pauses.
const PAGES_AT_ONCE: usize = 32;
/// Bytes of log read at once.
const PART_BYTES: usize = 1 << 20;
/// An upper bound on the size of a write group. A header that claims more is corrupt.
const GROUP_MAX: usize = 16 << 20;
/// The longest sleep between two scrub passes.
const IDLE: Duration = Duration::from_secs(1);
/// The longest pause used to spread a pass over the period. A node with little data therefore finishes early.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// A node with more bytes than this, before compression, raises its rate limit in proportion. The default
/// limit covers them in half a week.
const RATE_APPLIES_TO: f64 = (4u64 << 40) as f64;

/// Scrubs until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    while !health.context.has_failed() {
        let started = health.context.host.now();
        scrub_pages(&health).await;
        scrub_log_files(&health).await;
        METRICS.scrub_passes.inc();
        let left = health.options.scrub_period.saturating_sub(health.context.host.now() - started);
        health.context.host.tick(left.min(IDLE).max(Duration::from_millis(10))).await;
    }
}

/// Sleeps after reading `bytes`, so that a pass takes the whole scrub period and stays within the rate limit. The pause is doubled
/// while appends are arriving.
async fn pause_after(health: &Health, bytes: usize, group_before: u64) {
    let all = health.log.hot.borrow().bytes_used() + health.pages.store.borrow().uncompressed_bytes();
    let (rate, period) = (health.options.scrub_rate(), health.options.scrub_period.as_secs_f64());
    let at_rate = Health::pace(bytes, rate).div_f64((all as f64 / RATE_APPLIES_TO).max(1.0));
    let over_period = Duration::from_secs_f64(period * bytes as f64 / (all as f64).max(bytes as f64));
    let busy = health.log.hot.borrow().position().sequence > group_before;
    let pause = at_rate.max(over_period.min(PAUSE_MAX));
    health.context.host.sleep(pause * if busy { 2 } else { 1 }).await;
}

/// Verifies every page image, walking the page map block by block.
async fn scrub_pages(health: &Rc<Health>) {
    let segments: Vec<SegmentId> = health.segments.borrow().segments().keys().copied().collect();
    for segment in segments {
        let mut from = Some(PageId(0));
        while let Some(start) = from
            && !health.context.has_failed()
        {
            let (group, pin) = (health.log.hot.borrow().position().sequence, health.pages.pins.pin());
            let next = health.segments.borrow().segments().get(&segment).and_then(|slot| {
                let block = start.0 / PAGES_PER_BLOCK;
                slot.pages.map().block_numbers_from(block).next()
            });
            let Some(number) = next else { break };
            let mut images = images_of_block(health, segment, number, start).await;
            images.truncate(PAGES_AT_ONCE);
            for (page, error) in health.pages.find_damage(&images).await {
                repair_page(health, segment, page, &error).await;
            }
            METRICS.scrub_pages.inc_by(images.len() as u64);
            drop(pin);
            from = match images.last() {
                Some((page, _)) if images.len() == PAGES_AT_ONCE => page.0.checked_add(1).map(PageId),
                _ => (number + 1).checked_mul(PAGES_PER_BLOCK).map(PageId),
            };
            pause_after(health, images.len().max(1) * PAGE_SIZE, group).await;
        }
    }
}

/// Returns the images that a page map block lists for pages at or after `from`. Also verifies the block on disk.
async fn images_of_block(
    health: &Rc<Health>,
    segment: SegmentId,
    number: u64,
    from: PageId,
) -> Vec<(PageId, PageBase)> {
    let (place, in_memory) = {
        let store = health.segments.borrow();
        let Some(map) = store.segments().get(&segment).map(|slot| slot.pages.map()) else {
            return Vec::new();
        };
        (map.block_location(number), map.is_loaded(number).then(|| map.images(number).collect::<Vec<_>>()))
    };
    let begins = from.0 <= number * PAGES_PER_BLOCK;
    let mut images = in_memory.clone().unwrap_or_default();
    if let Some(block) = place.filter(|_| begins || in_memory.is_none()) {
        match health.pages.read_block(block).await {
            Ok(bytes) if in_memory.is_none() => images = bytes.images(number).collect(),
            Ok(_) => {}
            Err(error) => repair_block(health, segment, block, &error).await,
        }
    }
    images.retain(|(page, base)| *page >= from && !base.slot.is_empty());
    images
}

/// Repairs a corrupt map block: rewrites it from memory if it is cached, and otherwise rebuilds it from a peer's pages.
async fn repair_block(health: &Rc<Health>, segment: SegmentId, block: MapBlock, error: &SegmentError) {
    let number = block.number;
    METRICS.scrub_bad.with_label_values(&["map"]).inc();
    let again = {
        let mut store = health.segments.borrow_mut();
        store.segment_mut(segment).is_some_and(|slot| slot.pages.map_mut().mark_for_rewrite(number))
    };
    if again {
        METRICS.scrub_repaired.with_label_values(&["map"]).inc();
        tracing::warn!(?segment, number, %error, "rewriting a damaged block of the page map");
    } else if let Err(failed) = super::blocks::rebuild_block(health, segment, block).await {
        METRICS.scrub_unrepairable.inc();
        tracing::error!(
            ?segment, number, %error, %failed,
            "a block of the page map is damaged; its pages are not served here until it is rebuilt from a peer"
        );
    }
}

async fn repair_page(health: &Rc<Health>, segment: SegmentId, page: PageId, error: &SegmentError) {
    METRICS.scrub_bad.with_label_values(&["page"]).inc();
    tracing::error!(?segment, %error, "scrubbing found a damaged page; fetching it from a peer");
    if let Some(told) = repair::start(health, (segment, page)) {
        // The repair task logs the outcome.
        let _ = told.await;
    }
}

/// Verifies every log file, and lists those that need repair.
async fn scrub_log_files(health: &Rc<Health>) {
    let (first, active) = {
        let log = health.log.hot.borrow();
        (log.first_file(), log.position().file)
    };
    for number in first..=active {
        if health.context.has_failed() {
            return;
        }
        if scan_log_file(health, number, Speed::OverPeriod).await.is_some_and(|damage| !damage.is_empty()) {
            health.log.damage.add_file(number);
        }
    }
}

/// Scans a log file in which a read has failed, because a single bad read does not count as corruption. If it is
/// damaged, rewrites the batches in the damaged parts and has the file freed. Returns false if that must be retried.
pub(super) async fn repair_log_file(health: &Rc<Health>, number: u32) -> bool {
    let damage = scan_log_file(health, number, Speed::AtRate).await.unwrap_or_default();
    let Some(first) = damage.first() else { return true };
    if health.log.damage.damaged_files.borrow_mut().insert(number) {
        METRICS.damaged_files.set(health.log.damage.damaged_files.borrow().len() as i64);
        METRICS.scrub_bad.with_label_values(&["log"]).inc();
        tracing::error!(
            file = %file_name(number), offset = first.start,
            "scrubbing found a damaged log file; rewriting the batches that are still needed"
        );
    }
    // The active file cannot be freed, and the node could not start again with it.
    if !health.context.space.lacks_log_file.get() {
        health.log.hot.borrow_mut().close_active_file(number);
        health.admission.preallocator.keep_up();
    }
    let mut mended = true;
    for range in damage {
        mended &= rewrite_batches(health, number, range).await;
    }
    if mended {
        health.materializer.discard_log_below(number + 1);
    }
    mended
}

type Range = std::ops::Range<u32>;

/// How fast a log file is scanned.
#[derive(Clone, Copy)]
enum Speed {
    /// As a part of a pass that takes the scrub period.
    OverPeriod,
    /// As fast as the rate limit allows.
    AtRate,
}

/// Scans the written part of a log file and returns its invalid ranges, or `None` if the file has been freed.
async fn scan_log_file(health: &Rc<Health>, number: u32, speed: Speed) -> Option<Vec<Range>> {
    let (mut sequence, end_sequence, len) = {
        let log = health.log.hot.borrow();
        let end = log.position();
        let len = if number == end.file { end.offset } else { health.context.options.log_file_bytes };
        (log.first_sequence(number)?, log.first_sequence(number + 1).unwrap_or(end.sequence), len as usize)
    };
    let (mut at, mut damage, mut bad_from) = (FILE_HEADER, Vec::new(), None);
    let mut window = (at, Bytes::new());
    while sequence < end_sequence && at < len {
        let need = group_bytes(&window, at, len);
        if at + need > window.0 + window.1.len() || at < window.0 {
            let group = health.log.hot.borrow().position().sequence;
            let size = need.max(PART_BYTES).min(len - at);
            // The file may have been freed during the pause.
            health.log.hot.borrow().first_sequence(number)?;
            let pin = health.pages.pins.pin();
            let read = health.log.read_part(LogAddress::new(number, at as u32), size).await;
            drop(pin);
            METRICS.scrub_log_bytes.inc_by(size as u64);
            let Some(bytes) = read else {
                // The read failed, so treat the whole part as corrupt.
                bad_from.get_or_insert(at);
                at += size;
                window = (at, Bytes::new());
                continue;
            };
            window = (at, bytes);
            match speed {
                Speed::OverPeriod => pause_after(health, size, group).await,
                Speed::AtRate => {
                    health.context.host.sleep(Health::pace(size, health.options.scrub_rate())).await
                }
            }
            if group_bytes(&window, at, len) > window.1.len() {
                continue;
            }
        }
        let rest = window.1.slice(at - window.0..);
        match GroupHeader::decode(&rest) {
            Ok(group)
                if group.file == number && group.sequence >= sequence && group.sequence < end_sequence =>
            {
                if let Some(from) = bad_from.take() {
                    damage.push(from as u32..at as u32);
                }
                sequence = group.sequence + 1;
                at += group.size_on_disk();
            }
            _ => {
                bad_from.get_or_insert(at);
                at += ALIGN;
            }
        }
    }
    if let Some(from) = bad_from {
        damage.push(from as u32..len as u32);
    }
    health.log.hot.borrow().first_sequence(number)?;
    Some(damage)
}

/// Returns how many bytes must be buffered at `at` to validate the write group that starts there.
fn group_bytes(window: &(usize, Bytes), at: usize, len: usize) -> usize {
    let head = at.checked_sub(window.0).and_then(|from| window.1.get(from..from + GROUP_HEADER));
    let payload = head.map_or(0, |head| u32::from_le_bytes([head[4], head[5], head[6], head[7]]) as usize);
    let space = align_up(GROUP_HEADER + payload);
    if space > GROUP_MAX || at + space > len { ALIGN } else { space }
}

/// Appends the batches in a corrupt range to the log again: intact ones from the local file, the others from a peer. Returns true
/// if the range is no longer needed.
async fn rewrite_batches(health: &Rc<Health>, number: u32, range: Range) -> bool {
    let (from, to) = (LogAddress::new(number, range.start), LogAddress::new(number, range.end));
    let batches: Vec<(SegmentId, LogAddress, u32)> = {
        let store = health.segments.borrow();
        let inside = |at: LogAddress| from <= at && at < to;
        let of = |(id, slot): (&SegmentId, &crate::core::SegmentSlot)| {
            // After a page copy, pages may need batches that the chain has forgotten.
            let mut lying = slot.batches_needed(number);
            lying.extend(slot.segment.chain().batches().map(|batch| (batch.at, batch.len)));
            lying
                .into_iter()
                .filter(|(at, _)| inside(*at))
                .map(|(at, len)| (*id, at, len))
                .collect::<Vec<_>>()
        };
        store.segments().iter().flat_map(of).collect()
    };
    let mut saved = true;
    for (segment, at, len) in batches {
        let here = health.log.read_batch(at, len).await.ok();
        if !health.segments.borrow().is_current_incarnation(segment, at) {
            continue;
        }
        let whole = here.and_then(|bytes| sextant_redo::Batch::decode(&bytes).ok());
        let written = match whole {
            Some(batch) => {
                let entry = crate::core::Entry::Batch(batch);
                health.loopback.write(entry).await.map(|_| ()).map_err(super::PeerSyncError::from)
            }
            None => match repair::replace_batch(health, segment, at).await {
                Ok(()) => Ok(()),
                Err(error) => repair::replace_pages(health, segment, at).await.map_err(|_| error),
            },
        };
        if let Err(error) = written {
            saved = false;
            METRICS.scrub_unrepairable.inc();
            tracing::error!(?segment, %error, "damaged log cannot be replaced yet; the node tries again");
        }
    }
    saved
}
