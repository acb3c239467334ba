//! Tests pages against a naive model while background work runs: materialization, checkpoints, log recycling, restarts and
//! corruption.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use proptest::prelude::*;
use sextant_redo::wire::{Append, Request, SegmentError};
use sextant_redo::{Lsn, PAGE_SIZE, PageId, PgId, SegmentId, SegmentKind, VolumeId};

use super::checkpoint::{self, CHECKPOINT_FILE};
use super::hot::CHAIN_OVERDUE;
use super::store::PAGE_FILE;
use crate::NodeError;
use crate::core::{PAGES_PER_BLOCK, PageBase, Store};
use crate::disk::memory::trace::Operation;
use crate::disk::memory::{Image, MemoryDisk};
use crate::host::Host;
use crate::node::{Node, NodeOptions};
use crate::recovery::RecoveryError;
use crate::testing::{
    Clock, IDENTITY, SEGMENT, Writer, append, block_on, create, encrypted, epochs, open, open_with, options,
    read, read_several, submit,
};

/// Appends `count` batches over 40 pages. Each advances the VDL and PGMRPL past all earlier ones.
pub(super) async fn fill(node: &Rc<Node>, writer: &mut Writer, count: u64) -> Result<(), NodeError> {
    for n in 0..count {
        writer.vdl = writer.last;
        writer.pgmrpl = writer.last;
        let changes: Vec<(u64, u8)> = (0..30).map(|c| ((n * 7 + c) % 40, ((n + c) % 200) as u8)).collect();
        submit(node, vec![append(1, writer.batch(&changes))]).await?;
    }
    Ok(())
}

/// Runs one round of background work, and writes the log entries that it queues.
pub(super) async fn round(node: &Rc<Node>) -> Result<(), NodeError> {
    let write_on = async {
        loop {
            tokio::time::sleep(std::time::Duration::from_millis(1)).await;
            submit(node, Vec::new()).await?;
        }
    };
    tokio::select! {
        worked = node.materializer.run_once(true) => worked,
        failed = write_on => failed,
    }
}

pub(super) async fn filled(count: u64) -> (Rc<Node>, Rc<MemoryDisk>, Writer) {
    let (node, disk) = open(Image::new()).await.expect("new");
    let mut writer = Writer::new(1);
    submit(&node, vec![create(1)]).await.expect("created");
    fill(&node, &mut writer, count).await.expect("filled");
    (node, disk, writer)
}

async fn check_all(node: &Rc<Node>, writer: &Writer, points: &[Lsn]) {
    for page in 0..42 {
        for point in points {
            assert_eq!(read(node, page, *point).await, writer.page(page, *point), "page {page} at {point}");
        }
    }
    let pages: Vec<u64> = (0..42).rev().collect();
    for point in points {
        let expected: Vec<_> = pages.iter().map(|page| Some(writer.page(*page, *point))).collect();
        assert!(read_several(node, &pages, *point).await == expected, "all pages together at {point}");
    }
}

/// Every image that the page map knows.
pub(super) async fn images(node: &Rc<Node>) -> BTreeMap<PageId, PageBase> {
    let map = |node: &Rc<Node>| node.segments.borrow().segments()[&SEGMENT].pages.map().clone();
    let mut images = BTreeMap::new();
    for number in map(node).block_numbers_from(0) {
        node.pages.load_block_of(SEGMENT, PageId(number * PAGES_PER_BLOCK)).await.expect("a good block");
        images.extend(map(node).images(number));
    }
    images
}

fn log_files(image: &Image) -> Vec<u32> {
    image.keys().filter_map(|name| crate::log::file_number(name)).collect()
}

fn makes_log(operation: &Operation) -> bool {
    matches!(operation, Operation::Create { name, .. } if crate::log::file_number(name).is_some())
}

#[test]
fn long_chains_become_images_and_pages_stay_the_same() {
    block_on(async {
        let (node, disk, writer) = filled(120).await;
        let pending =
            |node: &Rc<Node>| node.segments.borrow().segments()[&SEGMENT].pages.pending_record_count();
        let before = pending(&node);
        round(&node).await.expect("works");
        node.segments.borrow().check_invariants();
        assert!(pending(&node) < before / 2, "{} of {before} records still pending", pending(&node));
        assert!(disk.image().contains_key(PAGE_FILE));
        check_all(&node, &writer, &[writer.last, writer.pgmrpl]).await;
    });
}

#[test]
fn a_very_long_chain_outside_the_log_cache_is_shortened_during_other_work() {
    block_on(async {
        let (node, _, mut writer) = filled(0).await;
        let chain = || node.segments.borrow().segments()[&SEGMENT].pages.pending_summary(PageId(0));
        let oldest_cached = || node.log.cache.borrow().oldest_address();
        while chain().is_none_or(|(first, len)| len < CHAIN_OVERDUE + 100 || Some(first) >= oldest_cached()) {
            (writer.vdl, writer.pgmrpl) = (writer.last, writer.last);
            submit(&node, vec![append(1, writer.batch(&[(0, 7); 30]))]).await.expect("appended");
        }
        node.materializer.materialize_hot_if_due().await.expect("works");
        assert_eq!(chain().map(|(_, len)| len), Some(30));
        assert_eq!(read(&node, 0, writer.last).await, writer.page(0, writer.last));
    });
}

#[test]
fn an_encrypted_log_is_used_again_as_well() {
    encrypted(the_log_is_used_again_and_nothing_is_lost);
}

#[test]
fn the_log_is_used_again_and_nothing_is_lost() {
    block_on(async {
        let (node, disk, mut writer) = filled(1).await;
        let mut highest = 0;
        for _ in 0..12 {
            fill(&node, &mut writer, 100).await.expect("filled");
            round(&node).await.expect("works");
            highest = highest.max(log_files(&disk.image()).len());
            check_all(&node, &writer, &[writer.last, writer.pgmrpl]).await;
            let (again, _) = open(disk.image()).await.expect("restarts");
            assert_eq!(
                again.segments.borrow().segments()[&SEGMENT].segment.state(),
                node.segments.borrow().segments()[&SEGMENT].segment.state()
            );
            again.segments.borrow().check_invariants();
            check_all(&again, &writer, &[writer.last, writer.pgmrpl]).await;
        }
        let last = node.log.hot.borrow().position().file;
        assert!(last > 12, "the log went on over many files: {last}");
        assert!(
            highest <= node.context.options.log_files_max(),
            "but only {highest} files were there at once"
        );
        let made = disk.take_trace().into_iter().filter(makes_log).count();
        assert!(
            made <= node.context.options.log_files_max(),
            "and the others were used again, not {made} made"
        );
        let state = node.segments.borrow().segments()[&SEGMENT].segment.state();
        assert!(state.log_start > Lsn::ZERO && state.log_start <= writer.vdl);
        let store = node.segments.borrow();
        let segment = &store.segments()[&SEGMENT].segment;
        let refused = segment.admit_log_read(epochs(1), Lsn(state.log_start.0 - 1));
        assert_eq!(refused, Err(SegmentError::ReadPointTooOld { pgmrpl: state.log_start }));
        assert_eq!(segment.admit_log_read(epochs(1), state.log_start), Ok(()));
    });
}

#[test]
fn a_log_that_shrinks_gives_back_what_is_above_its_budget() {
    block_on(async {
        // No background work runs while the log is filled.
        let (node, disk, writer) = filled(600).await;
        let (max, grown) = (node.context.options.log_files_max(), log_files(&disk.image()).len());
        assert!(grown > max + 2, "{grown} files");
        for _ in 0..5 {
            round(&node).await.expect("works");
        }
        assert_eq!(log_files(&disk.image()).len(), max, "what is within the budget stays, to be used again");
        assert_eq!(node.log.empty_files.borrow().len() + node.log.hot.borrow().file_count(), max);
        check_all(&node, &writer, &[writer.last]).await;
    });
}

#[test]
fn empty_log_files_of_another_length_are_not_used_again() {
    block_on(async {
        let (node, disk, mut writer) = filled(600).await;
        for _ in 0..5 {
            round(&node).await.expect("works");
        }
        let empty: Vec<u32> = node.log.empty_files.borrow().iter().map(|(number, _)| *number).collect();
        assert!(empty.len() >= 2, "{empty:?}");
        let mut image = disk.image();
        let name = crate::log::file_name;
        image.insert(name(empty[0]), vec![1; 64 << 10]);
        image.insert(name(empty[1]), vec![1; 512 << 10]);
        let (node, disk) = open(image).await.expect("starts");
        assert_eq!(node.log.empty_files.borrow().len(), empty.len() - 2);
        let left = log_files(&disk.image());
        assert!(!left.contains(&empty[0]) && !left.contains(&empty[1]), "{left:?}");
        fill(&node, &mut writer, 300).await.expect("filled");
        assert!(disk.image().iter().all(|(name, bytes)| {
            crate::log::file_number(name).is_none() || bytes.len() as u64 == options().log_file_bytes
        }));
        let (again, _) = open(disk.image()).await.expect("restarts");
        check_all(&again, &writer, &[writer.last]).await;
    });
}

#[test]
fn log_files_of_another_setting_are_filled_to_their_end_and_no_further() {
    block_on(async {
        for other in [128u64 << 10, 512 << 10] {
            let (node, disk, mut writer) = filled(90).await;
            let before = node.log.hot.borrow().position().file;
            let changed = NodeOptions { log_file_bytes: other, ..options() };
            let node = open_with(disk.clone(), &Clock::default(), changed).await.expect("starts");
            // The in-memory disk panics on a write past the end of a file.
            fill(&node, &mut writer, 300).await.expect("filled");
            assert!(node.log.hot.borrow().position().file > before + 1);
            check_all(&node, &writer, &[writer.last]).await;
            let node = open_with(disk, &Clock::default(), changed).await.expect("starts again");
            check_all(&node, &writer, &[writer.last]).await;
        }
    });
}

#[test]
fn memory_for_pending_records_is_bounded() {
    block_on(async {
        let (node, _, mut writer) = filled(1).await;
        // There are many pages with few pending records each, and the log is within its budget.
        for n in 0..60u64 {
            writer.vdl = writer.last;
            writer.pgmrpl = writer.last;
            let changes: Vec<(u64, u8)> = (0..150).map(|c| ((n * 150 + c) % 1500, (c % 200) as u8)).collect();
            submit(&node, vec![append(1, writer.batch(&changes))]).await.expect("written");
        }
        let max = node.context.options.pending_records_max;
        assert!(node.segments.borrow().pending_record_count() > max);
        round(&node).await.expect("works");
        node.segments.borrow().check_invariants();
        assert!(node.segments.borrow().pending_record_count() <= max / 2);
        check_all(&node, &writer, &[writer.last, writer.pgmrpl]).await;
    });
}

/// Appends `records` records to each of `pages`, interleaved, advancing the VDL and PGMRPL along the way.
async fn update(node: &Rc<Node>, writer: &mut Writer, pages: std::ops::Range<u64>, records: usize) {
    let numbers: Vec<u64> = pages.collect();
    for mark in 0..records {
        for some in numbers.chunks(150) {
            writer.vdl = writer.last;
            writer.pgmrpl = writer.last;
            let changes: Vec<(u64, u8)> = some.iter().map(|page| (*page, (mark % 200) as u8)).collect();
            submit(node, vec![append(1, writer.batch(&changes))]).await.expect("written");
        }
    }
}

#[test]
fn an_image_holds_all_that_waits_on_its_page_wherever_in_the_log_it_lies() {
    block_on(async {
        let (node, _, mut writer) = filled(1).await;
        update(&node, &mut writer, 0..600, 20).await;
        assert!(node.log.hot.borrow().position().file > node.log.hot.borrow().first_file());
        let before = node.segments.borrow().pending_record_count();
        round(&node).await.expect("works");
        let made: Vec<PageId> = images(&node).await.into_keys().collect();
        let store = node.segments.borrow();
        let slot = &store.segments()[&SEGMENT];
        for page in &made {
            let left = slot.pages.plan(*page, slot.segment.materialize_limit()).records.len();
            assert_eq!(left, 0, "page {page} has an image and {left} records that could be in it");
        }
        let held = before - store.pending_record_count();
        assert!(!made.is_empty() && held >= 19 * made.len(), "{held} records in {} images", made.len());
    });
}

#[test]
fn where_memory_is_short_the_pages_with_the_most_records_get_an_image() {
    block_on(async {
        let (node, _, mut writer) = filled(1).await;
        update(&node, &mut writer, 1000..4000, 1).await;
        update(&node, &mut writer, 0..400, 15).await;
        let max = node.context.options.pending_records_max;
        assert!(node.segments.borrow().pending_record_count() > max);
        assert!(
            node.log.hot.borrow().bytes_used() < node.context.options.log_budget_bytes,
            "there is room for log"
        );
        round(&node).await.expect("works");
        assert!(node.segments.borrow().pending_record_count() <= max / 2);
        let few = images(&node).await.into_keys().filter(|page| page.0 >= 1000).count();
        assert_eq!(few, 0, "images hold one record");
        check_all(&node, &writer, &[writer.last, writer.pgmrpl]).await;
    });
}

/// Returns how long a volume would rest in all, after `writes` log writes of `bytes` each.
fn pause_after(node: &Node, writes: usize, bytes: usize) -> Duration {
    let batch = Writer::new(1).batch(&[(1, 1); 50]);
    let entry = crate::core::Entry::Batch(sextant_redo::Batch::decode(&batch).expect("valid"));
    let item = crate::log::QueuedWrite { entry: Some(entry), answer: None };
    let mut queue = crate::fair_queue::FairQueue::default();
    let charge = |_| {
        let written = std::iter::repeat_n(&item, bytes / batch.len());
        queue.charge(written, Default::default(), |volume| node.log_writer.pressure.pause_per_mib(volume))
    };
    (0..writes).map(charge).sum()
}

#[test]
fn the_foreground_waits_where_the_background_would_never_catch_up() {
    block_on(async {
        let roomy = NodeOptions { pending_records_max: 1 << 20, ..options() };
        let disk = Rc::new(MemoryDisk::from_image(Image::new()));
        let node = open_with(disk, &Clock::default(), roomy).await.expect("new");
        let mut writer = Writer::new(1);
        submit(&node, vec![create(1)]).await.expect("created");
        let over = |node: &Rc<Node>| {
            node.log.hot.borrow().bytes_used() as f64 / node.context.options.log_budget_bytes as f64
        };
        assert_eq!(pause_after(&node, 1, 1 << 20), Duration::ZERO);
        while over(&node) < 2.0 {
            fill(&node, &mut writer, 50).await.expect("filled");
        }
        let pause = pause_after(&node, 1, 64 << 10);
        assert!(pause > Duration::ZERO);
        assert!(pause_after(&node, 1, 128 << 10) > pause, "more log waits longer");
        assert!(pause_after(&node, 1, 64 << 20) < Duration::from_secs(1), "and not for ever");
        // Throttling cannot help while old log cannot be freed, so there is no pause.
        node.log.pinned_until.set(Some(node.context.host.now()));
        assert_eq!(pause_after(&node, 1, 64 << 10), Duration::ZERO);
        node.log.pinned_until.set(None);
        for _ in 0..8 {
            round(&node).await.expect("works");
        }
        assert_eq!(pause_after(&node, 1, 64 << 10), Duration::ZERO, "{} budgets of log", over(&node));
        check_all(&node, &writer, &[writer.last]).await;
    });
}

#[test]
fn the_foreground_slows_down_before_memory_has_no_room() {
    block_on(async {
        let (node, _, mut writer) = filled(1).await;
        let max = node.context.options.pending_records_max;
        let pending = |node: &Rc<Node>| node.segments.borrow().pending_record_count();
        let of_a_mebibyte = |node: &Rc<Node>| pause_after(node, 1, 1 << 20);
        let mut waits = Vec::new();
        // Use so many pages that none accumulates many pending records.
        for first in (0..500).step_by(50).cycle() {
            if pending(&node) >= max {
                break;
            }
            update(&node, &mut writer, first..first + 50, 1).await;
            if pending(&node) <= max / 4 * 3 {
                assert_eq!(of_a_mebibyte(&node), Duration::ZERO, "{} of {max}", pending(&node));
            } else {
                waits.push(of_a_mebibyte(&node));
            }
        }
        assert!(waits.len() > 3 && waits.is_sorted() && waits[0] < waits[3], "longer and longer: {waits:?}");
        // Many small writes must be throttled as much as one large write of the same total size, although
        // each of their pauses is below the timer resolution.
        let slept = pause_after(&node, 1 << 8, 1 << 12);
        let whole = of_a_mebibyte(&node);
        assert!(slept <= whole && whole - slept < Duration::from_millis(2), "{slept:?} for {whole:?}");
        round(&node).await.expect("works");
        assert_eq!(of_a_mebibyte(&node), Duration::ZERO);
    });
}

#[test]
fn an_idle_segment_does_not_keep_all_log_behind_it() {
    block_on(async {
        let (node, disk) = open(Image::new()).await.expect("new");
        submit(&node, vec![create(1)]).await.expect("created");
        let mut idle = Writer::new(1);
        fill(&node, &mut idle, 3).await.expect("filled");
        // The idle segment's last batch is never declared durable, while another segment keeps writing.
        let busy = SegmentId { volume: VolumeId(8), pg: PgId(0) };
        let mut writer = Writer::of(busy, 1);
        submit(
            &node,
            vec![Request::CreateSegment { segment: busy, epochs: epochs(1), kind: SegmentKind::Full }],
        )
        .await
        .expect("created");
        for n in 0..900u64 {
            writer.vdl = writer.last;
            writer.pgmrpl = writer.last;
            let changes: Vec<(u64, u8)> = (0..30).map(|c| ((n + c) % 40, (n % 200) as u8)).collect();
            let append = Append { segment: busy, epochs: epochs(1), batch: writer.batch(&changes) };
            submit(&node, vec![Request::Append(append)]).await.expect("written");
            if n % 200 == 199 {
                round(&node).await.expect("works");
            }
        }
        let first = node.log.hot.borrow().first_file();
        assert!(first > 3, "the first file kept is {first}");
        check_all(&node, &idle, &[idle.last, idle.pgmrpl]).await;
        let (again, _) = open(disk.image()).await.expect("restarts");
        again.segments.borrow().check_invariants();
        check_all(&again, &idle, &[idle.last, idle.pgmrpl]).await;
        assert_eq!(again.segments.borrow().segments()[&SEGMENT].segment.scl(), idle.last);
    });
}

#[test]
fn a_batch_that_cannot_be_moved_is_not_waited_for() {
    block_on(async {
        let (disk, clock) = (Rc::new(MemoryDisk::default()), Clock::default());
        let node = open_with(disk.clone(), &clock, options()).await.expect("new");
        submit(&node, vec![create(1)]).await.expect("created");
        // The segment's only batch is never declared durable, so it must be relocated, but it is unreadable.
        fill(&node, &mut Writer::new(1), 1).await.expect("filled");
        let (at, len) = {
            let store = node.segments.borrow();
            let needed = store.segments()[&SEGMENT].pages.batches_needed(1);
            needed.into_iter().next().expect("it is pending")
        };
        let name = crate::log::file_name(at.file());
        let mut bytes = disk.image()[&name].clone();
        bytes[at.offset() as usize..][..len as usize].fill(0);
        disk.put_file(&name, bytes);
        let busy = SegmentId { volume: VolumeId(8), pg: PgId(0) };
        let mut writer = Writer::of(busy, 1);
        let create = Request::CreateSegment { segment: busy, epochs: epochs(1), kind: SegmentKind::Full };
        submit(&node, vec![create]).await.expect("created");
        for n in 0..400u64 {
            writer.vdl = writer.last;
            writer.pgmrpl = writer.last;
            let changes: Vec<(u64, u8)> = (0..30).map(|c| ((n + c) % 40, (n % 200) as u8)).collect();
            let append = Append { segment: busy, epochs: epochs(1), batch: writer.batch(&changes) };
            submit(&node, vec![Request::Append(append)]).await.expect("written");
        }
        assert!(node.log.hot.borrow().bytes_used() > node.context.options.log_budget_bytes);
        round(&node).await.expect("works");
        assert_eq!(node.segments.borrow().oldest_file_needed(), Some(at.file()), "its log is kept");
        assert!(clock.now() < Duration::from_secs(1), "the background waited {:?}", clock.now());
    });
}

#[test]
fn what_readers_and_truncations_may_need_is_kept() {
    block_on(async {
        let (node, _, mut writer) = filled(40).await;
        let floor = writer.pgmrpl;
        // No page can be materialized, because neither the minimum read point nor the VDL advances.
        for n in 0..200u64 {
            let changes: Vec<(u64, u8)> = (0..30).map(|c| ((n + c) % 40, (n % 200) as u8)).collect();
            submit(&node, vec![append(1, writer.batch(&changes))]).await.expect("written");
        }
        round(&node).await.expect("works");
        round(&node).await.expect("works");
        for base in images(&node).await.values() {
            assert!(base.lsn <= floor);
        }
        check_all(&node, &writer, &[floor, Lsn(floor.0 + 5000), writer.last]).await;
        let range = writer.reopen(2, floor, 1 << 20);
        let open_it = Request::OpenSegment { segment: SEGMENT, epochs: epochs(2) };
        let truncate = Request::Truncate { segment: SEGMENT, epochs: epochs(2), ranges: vec![range] };
        submit(&node, vec![open_it, truncate]).await.expect("written");
        check_all(&node, &writer, &[writer.last]).await;
    });
}

#[test]
fn damaged_images_are_not_served() {
    block_on(async {
        let (node, disk, _) = filled(120).await;
        round(&node).await.expect("works");
        let bases = images(&node).await;
        let (page, base) = bases.iter().next().expect("an image");
        let (_, other) = bases.iter().nth(1).expect("another");
        let at = base.slot.0 as usize * PAGE_SIZE;
        let misdirected = other.slot.0 as usize * PAGE_SIZE;
        let good = disk.image()[PAGE_FILE].clone();
        type Spoil<'a> = &'a dyn Fn(&mut Vec<u8>);
        let spoils: [Spoil<'_>; 3] = [
            &|file| file[at + 5000] ^= 1,
            &|file| file.copy_within(misdirected..misdirected + PAGE_SIZE, at),
            &|file| file[at..at + PAGE_SIZE].fill(0),
        ];
        for spoil in spoils {
            let mut bad = good.clone();
            spoil(&mut bad);
            disk.put_file(PAGE_FILE, bad);
            let plan = node.segments.borrow().segments()[&SEGMENT].pages.plan(*page, Lsn::MAX);
            let made = node.materializer.reader.build_page(SEGMENT, plan).await.0;
            assert!(matches!(made, Err(SegmentError::Damaged { .. })), "{made:?}");
        }
        disk.put_file(PAGE_FILE, good);
        let plan = node.segments.borrow().segments()[&SEGMENT].pages.plan(*page, Lsn::MAX);
        assert!(node.materializer.reader.build_page(SEGMENT, plan).await.0.is_ok());
    });
}

#[test]
fn a_damaged_image_fails_no_page_that_is_read_beside_it() {
    block_on(async {
        let (node, disk, writer) = filled(120).await;
        round(&node).await.expect("works");
        let bases = images(&node).await;
        let pages: Vec<u64> = bases.keys().map(|page| page.0).collect();
        let came =
            async |at| read_several(&node, &pages, at).await.iter().filter(|page| page.is_some()).count();
        // At this read point the pages have no records to apply.
        let at = writer.pgmrpl;
        let reads = disk.operations();
        assert_eq!(came(at).await, pages.len());
        let reads = disk.operations() - reads;
        assert!(reads < pages.len() as u64 / 4, "{reads} reads for {} pages side by side", pages.len());

        let good = disk.image()[PAGE_FILE].clone();
        let mut bad = good.clone();
        bad[bases[&PageId(pages[3])].slot.0 as usize * PAGE_SIZE + 5000] ^= 1;
        disk.put_file(PAGE_FILE, bad);
        let images = read_several(&node, &pages, at).await;
        assert!(images.iter().enumerate().all(|(n, image)| image.is_some() == (n != 3)));
        disk.put_file(PAGE_FILE, good);

        // A failed multi-page read does not identify a bad page, so the pages are read individually.
        disk.fail_nth(1);
        assert_eq!(came(at).await, pages.len());
        assert!(disk.has_failed());
    });
}

#[test]
fn a_crash_at_any_operation_of_the_background_loses_nothing() {
    block_on(async {
        let (node, disk, mut writer) = filled(1).await;
        fill(&node, &mut writer, 400).await.expect("filled");
        let image = disk.image();
        let before = disk.operations();
        round(&node).await.expect("works");
        let steps = disk.operations() - before;
        assert!(steps > 50, "{steps} operations");
        assert!(disk.image().contains_key(CHECKPOINT_FILE));
        for nth in
            (1..=steps).step_by((steps / 30).max(1) as usize).chain([steps - 3, steps - 2, steps - 1, steps])
        {
            let (node, disk) = open(image.clone()).await.expect("opens");
            disk.fail_nth(nth);
            let _ = round(&node).await;
            disk.fail_nth(u64::MAX);
            let (again, _) = open(disk.image()).await.expect("recovers");
            assert_eq!(again.segments.borrow().segments()[&SEGMENT].segment.scl(), writer.last);
            check_all(&again, &writer, &[writer.last, writer.pgmrpl]).await;
        }
    });
}

#[test]
fn a_lost_or_damaged_checkpoint_is_named() {
    block_on(async {
        let (node, disk, mut writer) = filled(1).await;
        fill(&node, &mut writer, 400).await.expect("filled");
        round(&node).await.expect("works");
        // The log after the list of pending records must extend as far as the checkpoint recorded.
        fill(&node, &mut writer, 5).await.expect("filled");
        let oldest = node.log.hot.borrow().first_file();
        node.materializer.checkpointer.write(oldest).await.expect("written");
        let good = disk.image();
        let refuse = async |image: Image, what: &str| {
            let error = open(image).await.map(|_| ()).expect_err(what);
            assert!(matches!(&error, NodeError::Recovery(RecoveryError::Damaged { .. })), "{what}: {error}");
        };
        let mut image = good.clone();
        image.get_mut(CHECKPOINT_FILE).expect("there")[70] ^= 1;
        refuse(image, "a flipped bit").await;
        let mut image = good.clone();
        image.remove(CHECKPOINT_FILE);
        refuse(image, "no checkpoint, and the log does not start at its beginning").await;
        let mut image = good.clone();
        image.remove(PAGE_FILE);
        refuse(image, "no page store").await;
        let mut image = good.clone();
        let newest = *log_files(&good)
            .iter()
            .filter(|n| **n <= node.log.hot.borrow().position().file)
            .max()
            .expect("log");
        image.get_mut(&crate::log::file_name(newest)).expect("there").fill(0);
        refuse(image, "the end of the log that the checkpoint saw").await;
    });
}

#[test]
fn a_full_device_stops_images_but_not_reads() {
    block_on(async {
        let (node, disk, writer) = filled(120).await;
        disk.set_full(true);
        round(&node).await.expect("goes on");
        check_all(&node, &writer, &[writer.last]).await;
        assert!(images(&node).await.is_empty());
        disk.set_full(false);
    });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    fn pages_equal_the_model_whatever_the_background_does(
        steps in proptest::collection::vec((0u64..12, 1usize..40, any::<u8>(), any::<bool>(), any::<bool>()), 5..40),
    ) {
        block_on(async {
            let (mut node, mut disk) = open(Image::new()).await.expect("new");
            let mut writer = Writer::new(1);
            submit(&node, vec![create(1)]).await.expect("created");
            let mut points = Vec::new();
            for (page, count, mark, background, restart) in steps {
                let changes: Vec<(u64, u8)> =
                    (0..count as u64).map(|n| ((page + n % 3) % 12, mark.wrapping_add(n as u8) % 200)).collect();
                submit(&node, vec![append(1, writer.batch(&changes))]).await.expect("written");
                points.push(writer.last);
                if mark % 4 == 0 {
                    writer.vdl = writer.last;
                    writer.pgmrpl = points[points.len() / 2];
                }
                if background {
                    round(&node).await.expect("works");
                }
                if restart {
                    (node, disk) = open(disk.image()).await.expect("recovers");
                }
            }
            node.segments.borrow().check_invariants();
            let oldest = node.segments.borrow().segments()[&SEGMENT].segment.pgmrpl();
            for point in points.iter().filter(|point| **point >= oldest) {
                for page in 0..12 {
                    assert_eq!(read(&node, page, *point).await, writer.page(page, *point));
                }
            }
            let _ = disk;
        });
    }

    #[test]
    fn any_bytes_are_no_checkpoint_and_no_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), fix in any::<bool>()) {
        let mut bytes = bytes;
        if fix {
            let mut head = b"SXC1\x03\0\0\0".to_vec();
            head.append(&mut bytes);
            let crc = crc32c::crc32c(&head);
            head.extend_from_slice(&crc.to_le_bytes());
            bytes = head;
        }
        let _ = checkpoint::decode(&Bytes::from(bytes), IDENTITY, &mut Store::default());
    }
}

#[test]
fn space_that_is_free_in_plenty_goes_to_the_device_and_comes_back() {
    block_on(async {
        let (node, disk, _) = filled(1).await;
        let held = |node: &Node| node.pages.store.borrow().bytes();
        let mut taken = Vec::new();
        for _ in 0..2000 {
            taken.push(node.pages.allocate_slot().await.expect("works").expect("space"));
        }
        let (most, _) = held(&node);
        let kept = taken.split_off(1500);
        node.pages.release(taken);
        for _ in 0..10 {
            node.pages.return_free_space(false).await.expect("given back");
        }
        let (bytes, free) = held(&node);
        assert!(bytes < most / 2 && free <= bytes / 2, "{bytes} of {most}, {free} of them free");
        assert_eq!(disk.image()[PAGE_FILE].len() as u64, most, "the file is as long as it was, with holes");

        // The returned space can be used for images again, but not while the disk is full.
        disk.set_full(true);
        let mut again = BTreeSet::new();
        while let Some(slot) = node.pages.allocate_slot().await.expect("works") {
            assert!(!kept.contains(&slot) && again.insert(slot), "{slot:?} is in use");
        }
        assert_eq!(again.len() as u64 * PAGE_SIZE as u64, free);
        disk.set_full(false);
        while held(&node).0 < most {
            let slot = node.pages.allocate_slot().await.expect("works").expect("space");
            assert!(!kept.contains(&slot) && again.insert(slot), "{slot:?} is in use");
        }
        // After a restart it is unknown whether free runs still have disk space, so they are reserved again before use.
        let (node, _) = open(disk.image()).await.expect("opens");
        assert!(held(&node).1 < 1 << 20, "{:?}", held(&node));
    });
}
