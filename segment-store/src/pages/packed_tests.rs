//! Tests the packed page store against a model: compression, deltas, deallocation, compaction, conversion, and
//! crashes with torn writes during all of them.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_redo::patch::Patch;
use sextant_redo::wire::SegmentError;
use sextant_redo::{
    Batch, BatchBuilder, FeatureLevel, Lsn, Mtr, PAGE_SIZE, Page, PageId, RecordLinks, VolumeEpoch, apply,
    page,
};
use sextant_testkit::by_tier;

use super::PageStoreEvent;
use super::checkpoint::CHECKPOINT_FILE;
use super::store::PAGE_FILE;
use super::tests::{images, round};
use crate::disk::memory::trace::{CrashModel, DiskState, Operation};
use crate::disk::memory::{Image, MemoryDisk};
use crate::node::{Node, NodeOptions};
use crate::testing::{
    Clock, SEGMENT, append, block_on, create, encrypted, open_with, options, read_several, submit,
};

const MIB: u64 = 1 << 20;

struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) % end
    }
}

impl CrashModel for Random {
    fn keeps(&mut self) -> bool {
        self.below(2) == 0
    }

    fn begun(&mut self) -> bool {
        self.below(2) == 0
    }

    fn sector(&self) -> usize {
        512
    }

    fn keeps_sector(&mut self) -> bool {
        self.below(2) == 0
    }
}

#[derive(Clone, Copy)]
enum Change {
    /// Replaces the page with this many random bytes, followed by zeros.
    Fill(usize),
    /// Changes 20 bytes.
    Touch,
    Deallocate,
}

/// A node, and the newest version of each of its pages.
struct Model {
    node: Rc<Node>,
    disk: Rc<MemoryDisk>,
    clock: Clock,
    random: Random,
    pages: BTreeMap<u64, Page>,
    last: Lsn,
    next: Lsn,
}

async fn start(image: Image, clock: &Clock) -> (Rc<Node>, Rc<MemoryDisk>) {
    let disk = Rc::new(MemoryDisk::from_image(image));
    let options = NodeOptions { map_blocks_max: 2, ..options() };
    (open_with(disk.clone(), clock, options).await.expect("opens"), disk)
}

impl Model {
    async fn new(seed: u64, level: FeatureLevel) -> Model {
        let clock = Clock::default();
        let (node, disk) = start(Image::new(), &clock).await;
        node.set_feature_level(level);
        submit(&node, vec![create(1)]).await.expect("created");
        let pages = BTreeMap::new();
        Model { node, disk, clock, random: Random(seed), pages, last: Lsn::ZERO, next: Lsn(1) }
    }

    /// Logs a change of each of the distinct `pages`.
    async fn log(&mut self, pages: impl IntoIterator<Item = u64>, change: Change) {
        for some in Vec::from_iter(pages).chunks(16) {
            let mut builder = BatchBuilder::new(SEGMENT, VolumeEpoch(1));
            for number in some {
                let len = if let Change::Fill(len) = change { len } else { 20 };
                let bytes: Vec<u8> = (0..len).map(|_| self.random.below(256) as u8).collect();
                let patch = match change {
                    Change::Fill(_) => Patch::Image { body: &bytes },
                    Change::Touch => {
                        Patch::Set { offset: 24 + self.random.below(8000) as usize, bytes: &bytes }
                    }
                    Change::Deallocate => Patch::DEALLOCATE,
                };
                let mut mtr = Mtr::new();
                let record =
                    mtr.add_page(PageId(*number), self.pages.get(number).map_or(Lsn::ZERO, Page::lsn));
                mtr.patch(record, patch);
                let links =
                    RecordLinks { lsn: self.next, prev_volume: self.last, prev_pg: self.last, is_cpl: true };
                let len = builder.push(links, &mtr.changes()[0]);
                (self.last, self.next) = (self.next, self.next.advance(len as u64));
            }
            let (_, batch) = builder.seal(Lsn::ZERO, Lsn::ZERO);
            for (_, record) in Batch::decode(&batch).expect("valid").records().flatten() {
                let image = self.pages.entry(record.page.0).or_insert_with(Page::zero);
                apply(&record, &mut image.0).expect("the model keeps the chain");
                page::set_checksum(&mut image.0);
            }
            submit(&self.node, vec![append(1, batch)]).await.expect("written");
        }
    }

    /// Declares all log durable, and runs rounds of background work that are `seconds` apart.
    async fn work(&self, rounds: u64, seconds: u64) {
        let last = self.last;
        self.node
            .segments
            .borrow_mut()
            .segment_mut(SEGMENT)
            .expect("there")
            .segment
            .raise_vdl_and_pgmrpl(last, last);
        for _ in 0..rounds {
            self.clock.pass(Duration::from_secs(seconds));
            round(&self.node).await.expect("works");
        }
    }

    async fn settle(&self) {
        self.work(50, 16).await;
        assert_eq!(self.node.store().pending_record_count(), 0);
    }

    async fn check(&self, node: &Rc<Node>, what: &str) {
        let numbers: Vec<u64> = self.pages.keys().copied().collect();
        for some in numbers.chunks(64) {
            for (number, read) in some.iter().zip(read_several(node, some, self.last).await) {
                assert_eq!(read.as_ref(), self.pages.get(number), "{what}");
            }
        }
    }

    /// Checks the pages before and after a restart, and that the settled node has counted its space correctly.
    async fn restart(&mut self) {
        self.check(&self.node, "before the restart").await;
        self.node.materializer.free_superseded().await.expect("written");
        let live = self.node.pages.store.borrow().space.live_bytes();
        (self.node, self.disk) = start(self.disk.image(), &self.clock).await;
        assert_eq!(self.node.pages.store.borrow().space.live_bytes(), live);
        self.check(&self.node, "after the restart").await;
    }

    fn held(&self) -> u64 {
        self.node.page_store_bytes().0
    }
}

#[test]
fn a_store_is_converted_only_from_its_feature_level_on() {
    block_on(async {
        let mut model = Model::new(1, FeatureLevel::DISASTER_RECOVERY).await;
        model.log(0..4000, Change::Fill(500)).await;
        model.work(10, 16).await;
        assert!(model.held() > 12 * MIB && model.disk.image()[CHECKPOINT_FILE][4] == 4);
        model.node.set_feature_level(FeatureLevel::LARGE_VOLUMES);
        model.settle().await;
        assert!(model.node.page_store_events(PageStoreEvent::Converted) > 1500);
        assert!(model.held() <= 4 * MIB, "{}", model.held());
        model.restart().await;
        assert!(model.node.pages.is_packed(), "the checkpoint records the format");
    });
}

#[test]
fn scattered_updates_cost_neither_a_page_nor_a_map_block() {
    block_on(async {
        let mut model = Model::new(2, FeatureLevel::LARGE_VOLUMES).await;
        model.log(0..2720, Change::Fill(1500)).await;
        model.settle().await;
        model.disk.take_trace();
        model.log((0..2720).step_by(17), Change::Touch).await;
        model.settle().await;
        let to_store = |operation: &Operation| match operation {
            Operation::Write(write) if write.name == PAGE_FILE => write.bytes.len(),
            _ => 0,
        };
        let written: usize = model.disk.take_trace().iter().map(to_store).sum();
        assert!(written < 160 * 150, "{written} bytes for 160 updates");
        assert_eq!(model.node.page_store_events(PageStoreEvent::PageDelta), 160);
        assert!(model.node.page_store_events(PageStoreEvent::MapDelta) >= 4);
        model.restart().await;
    });
}

#[test]
fn deallocated_pages_between_live_ones_give_their_space_back_once_no_reader_needs_it() {
    block_on(async {
        let mut model = Model::new(3, FeatureLevel::LARGE_VOLUMES).await;
        model.node.pages.store.borrow_mut().file_bytes_max = 4 * MIB;
        model.log(0..1600, Change::Fill(8000)).await;
        model.settle().await;
        let (before, pin) = (model.held(), model.node.pages.pins.pin());
        assert!(model.node.pages.store.borrow().files.len() > 2);
        let (old, base) = (model.pages[&1].clone(), images(&model.node).await[&PageId(1)]);
        model.log((0..1600u64).filter(|page| !page.is_multiple_of(4)), Change::Deallocate).await;
        model.work(1, 3).await;
        assert_eq!(model.node.page_store_events(PageStoreEvent::Deallocated), 1200);
        model.settle().await;
        assert_eq!(model.node.pages.read_image(PageId(1), base).await.expect("pinned").to_page(), old);
        drop(pin);
        model.settle().await;
        assert!(model.held() < before - 1200 * PAGE_SIZE as u64 * 4 / 5, "{} of {before}", model.held());
        model.log(0..8, Change::Touch).await;
        model.settle().await;
        model.restart().await;
    });
}

#[test]
fn compaction_survives_a_full_disk_and_leaves_damage_for_repair() {
    block_on(async {
        let mut model = Model::new(4, FeatureLevel::LARGE_VOLUMES).await;
        model.log(0..1000, Change::Fill(6000)).await;
        model.settle().await;
        let (mut file, base) = (model.disk.image()[PAGE_FILE].clone(), images(&model.node).await[&PageId(0)]);
        file[base.slot.offset() as usize + 100] ^= 1;
        model.disk.put_file(PAGE_FILE, file);
        model.log((1..1000).step_by(2), Change::Deallocate).await;
        model.disk.set_full(true);
        model.work(5, 16).await;
        model.disk.set_full(false);
        model.settle().await;
        assert!(model.node.page_store_events(PageStoreEvent::Moved) > 300);
        assert_eq!(images(&model.node).await[&PageId(0)], base);
        let served = model.node.page_at(SEGMENT, PageId(0), model.last).await;
        assert!(matches!(served, Err(SegmentError::Damaged { .. })), "{served:?}");
        let installed = model.node.pages.install_peer_image(SEGMENT, PageId(0), &model.pages[&0]).await;
        installed.expect("written").expect("taken");
        model.settle().await;
        model.restart().await;
    });
}

#[test]
fn a_checkpoint_is_written_after_the_store_has_taken_the_last_block() {
    block_on(async {
        let mut model = Model::new(5, FeatureLevel::LARGE_VOLUMES).await;
        model.log(0..100, Change::Fill(6000)).await;
        model.settle().await;
        assert!(model.node.pages.provide_runs(super::packing::HEADROOM_RUNS).await.expect("grown"));
        model.disk.set_full(true);
        model.disk.has_no_block.set(true);
        assert!(model.node.materializer.free_superseded().await.expect("the disk works"));
        model.restart().await;
    });
}

/// Alternates random changes with background work, and often continues from a crash inside that work.
async fn run_with_crashes(seed: u64) {
    let mut model = Model::new(seed, FeatureLevel::DISASTER_RECOVERY).await;
    let mut platter = DiskState::new(Image::new());
    for step in 0..24 {
        if step >= seed % 8 {
            model.node.set_feature_level(FeatureLevel::LARGE_VOLUMES);
            model.node.pages.store.borrow_mut().file_bytes_max = 3 * MIB;
        }
        let fill = Change::Fill(1 + model.random.below(8100) as usize);
        for (change, share) in [(fill, 3), (Change::Touch, 4), (Change::Deallocate, 12)] {
            let pages: Vec<u64> = (0..2100).step_by(5).filter(|_| model.random.below(share) == 0).collect();
            model.log(pages, change).await;
        }
        model.disk.take_trace().iter().for_each(|operation| platter.done(operation));
        let (rounds, seconds) = (1 + model.random.below(12), model.random.below(20));
        model.work(rounds, seconds).await;
        let (trace, what) = (model.disk.take_trace(), format!("seed {seed}, step {step}"));
        model.check(&model.node, &what).await;
        let crash_at = model.random.below(2 * trace.len() as u64 + 1) as usize;
        trace.iter().take(crash_at).for_each(|operation| platter.done(operation));
        if crash_at <= trace.len() {
            platter = DiskState::new(platter.crash(trace.get(crash_at), &mut model.random));
            (model.node, model.disk) = start(platter.image(), &model.clock).await;
            model.check(&model.node, &format!("{what}, after a crash")).await;
        }
    }
    model.node.set_feature_level(FeatureLevel::LARGE_VOLUMES);
    model.settle().await;
    assert!(model.held() <= 7 * MIB, "seed {seed} leaves {} bytes", model.held());
    model.restart().await;
}

#[test]
fn crashes_and_torn_writes_lose_no_page() {
    for seed in 0..by_tier(1u64, 6, 200) {
        block_on(run_with_crashes(seed + 3));
    }
}

#[test]
#[ignore = "ci tier"]
fn an_encrypted_store_loses_as_little() {
    encrypted(|| block_on(run_with_crashes(2)));
}
