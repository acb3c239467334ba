//! Weeks in the life of one protection group, with the storage node's rules for images, merges, sweeps and
//! expiry. The tests check every retained point, and what the archive costs.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_redo::{Lsn, NodeId, PageId, Truncations};

use crate::archive::{Archive, MemoryArchive};
use crate::fold::{merge_runs, next_merge};
use crate::list::{RunList, Sweep, SweepProgress, publish};
use crate::page::{GroupHistory, PastPage, VolumeStart};
use crate::retention::{PageSample, RetentionPolicy, apply_retention_policy, delete_garbage};
use crate::run::RunBuilder;
use crate::testing::{Random, Volume, block_on, group};

const WINDOW_H: usize = 48;
const WEEK_H: usize = 168;
const SWEEP_PAGES: u64 = 16;

struct Life {
    archive: MemoryArchive,
    volume: Volume,
    random: Random,
    pages: u64,
    list: RunList,
    number: u64,
    /// The last LSN of each hour so far.
    hours: Vec<Lsn>,
    kept: Vec<Lsn>,
    owed: Vec<PageId>,
    written: u64,
    requests: Rc<Cell<u64>>,
}

impl Life {
    async fn loaded(pages: u64, seed: u64) -> Life {
        let (archive, mut volume, requests) = (MemoryArchive::new(), Volume::new(), Rc::new(Cell::new(0)));
        let count = requests.clone();
        archive.set_faults(move |_| {
            count.set(count.get() + 1);
            None
        });
        volume.fill(&mut Random(0), 0..pages);
        let (list, random) = (RunList::empty(NodeId(1), Lsn::ZERO), Random(seed));
        let (hours, kept, owed) = (Vec::new(), Vec::new(), Vec::new());
        let mut life =
            Life { archive, volume, random, pages, list, number: 0, hours, kept, owed, written: 0, requests };
        life.hour(0, 1).await;
        life.written = 0;
        life
    }

    /// Lets an hour pass, with `writes` changes to the first `pages` pages.
    async fn hour(&mut self, writes: u64, pages: u64) {
        for _ in 0..writes {
            let page = self.random.below(pages);
            self.volume.write(&mut self.random, &[page]);
        }
        self.hours.push(self.volume.last(Lsn::MAX));
        let (before, now) = (self.list.clone(), self.hours.len() as u64 * 3600);
        self.archive.set_now(now);
        if self.volume.last(Lsn::MAX) > self.list.archived || self.list.sweeping.is_some() {
            self.archive_run(now).await;
        }
        if let Some(range) = next_merge(&self.list) {
            let (old, name) = (self.list.runs[range].to_vec(), (self.number + 1, 1));
            let merged = merge_runs(&self.archive, group(), &old, name, &|| false).await.expect("merged");
            self.written += merged.run.bytes;
            self.owed = merged.pages_needing_image;
            assert!(self.list.replace(&old, merged.run));
        }
        let needs = RetentionPolicy { floor: self.window()[0], points: self.kept.clone() };
        self.list = apply_retention_policy(&self.list, &needs);
        let ids = (0..self.pages).step_by(self.pages.div_ceil(20) as usize);
        let pages = ids.map(|page| self.volume.page(PageId(page), Lsn::MAX)).collect();
        let sample = PageSample { total_pages: self.pages, pages };
        if let Some(start) = self.list.next_sweep().filter(|_| self.list.is_sweep_worthwhile(&sample)) {
            self.list.sweeping = Some(start);
        }
        if self.list != before {
            self.number += 1;
            assert_eq!(publish(&self.archive, &group(), self.number, &self.list).await, Ok(true));
        }
        delete_garbage(&self.archive, &group(), NodeId(1), &BTreeSet::new(), now).await.expect("cleaned");
    }

    async fn archive_run(&mut self, now: u64) {
        let (from, to) = (self.list.archived, self.volume.last(Lsn::MAX));
        let mut builder = RunBuilder::new(group(), from);
        let first = self.volume.batches.partition_point(|batch| batch.header().last <= from);
        for batch in &self.volume.batches[first..] {
            builder.add_batch(batch, to, &Truncations::default());
            builder.add_second(now as u32, to);
        }
        let mut images = [builder.pages_needing_image(4096), std::mem::take(&mut self.owed)].concat();
        if let Some(SweepProgress { from, next, .. }) = self.list.sweeping.take() {
            let end = self.pages.min(next.0 + SWEEP_PAGES);
            images.extend((next.0..end).map(PageId));
            if end == self.pages {
                self.list.sweeps.push(Sweep { from, to, highest: to });
            } else {
                self.list.sweeping = Some(SweepProgress { from, next: PageId(end), highest: to });
            }
        }
        for page in images {
            builder.add_image(&self.volume.page(page, to), to).expect("current");
        }
        let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
        let run = finished.run_list_entry(self.number + 1, 0);
        self.archive.create(&group().object(&run.object), bytes).await.expect("stored");
        self.written += run.bytes;
        self.list.push(run);
    }

    fn window(&self) -> &[Lsn] {
        &self.hours[self.hours.len().saturating_sub(WINDOW_H)..]
    }

    async fn stored_bytes(&self) -> u64 {
        self.archive.list(&group().folder()).await.expect("listed").objects.iter().map(|it| it.bytes).sum()
    }

    fn history(&self) -> GroupHistory<'_> {
        GroupHistory::new(&self.archive, group(), self.list.clone(), VolumeStart::Empty)
    }

    /// Reads each retained point by a scan of all pages, and one page of it alone.
    async fn check(&self) {
        let history = self.history();
        for point in self.window().iter().chain(&self.kept).copied().collect::<BTreeSet<_>>() {
            let is_right =
                |page, found| matches!(found, PastPage::Whole(it) if it == self.volume.page(page, point));
            let mut scan = history.scan(point, point).await.expect("retained");
            for page in (0..self.pages).map(PageId) {
                let (_, found) = scan.next().await.expect("intact").expect("another page");
                assert!(is_right(page, found), "{page:?} as of {point} in a scan");
            }
            let page = PageId(point.0 % self.pages);
            let found = history.reconstruct_page(page, point, point).await.expect("retained");
            assert!(is_right(page, found), "{page:?} as of {point}");
        }
    }
}

#[test]
fn every_retained_point_stays_right_for_weeks() {
    // PROPTEST_CASES=10000 runs 78 seeds.
    for seed in 0..u64::from(proptest::prelude::ProptestConfig::default().cases / 128).max(1) {
        block_on(async {
            let (mut life, mut random) = (Life::loaded(24, seed).await, Random(!seed));
            for day in 0..28 {
                let writes = [0, 2, 2, 30][random.below(4) as usize];
                for _ in 0..24 {
                    let some = random.below(12)..12 + random.below(13);
                    match random.below(120) {
                        0 => life.volume.deallocate(some),
                        1 | 2 => life.volume.fill(&mut random, some),
                        3 => life.kept.push(life.list.archived),
                        4 => _ = life.kept.pop(),
                        _ => {}
                    }
                    life.hour(writes, 24).await;
                }
                if day % 2 == 1 {
                    life.check().await;
                }
            }
            life.kept.clear();
            life.hour(0, 1).await;
            assert!(life.list.contiguous_from() > Lsn::ZERO, "seed {seed}: nothing has expired");
        });
    }
}

#[test]
fn the_same_changes_cost_the_same_in_a_group_of_ten_times_the_size() {
    for writes in [1, 20] {
        let cost = async |pages| {
            let mut life = Life::loaded(pages, 1).await;
            for _ in 0..4 * WEEK_H {
                life.hour(writes, 40).await;
            }
            [life.written, life.requests.get()]
        };
        for (small, large) in block_on(cost(40)).into_iter().zip(block_on(cost(400))) {
            assert!(2 * small.max(large) <= 3 * small.min(large), "{writes} an hour: {small} and {large}");
        }
    }
}

#[test]
fn freed_pages_leave_an_idle_group_after_the_window_and_its_last_time_stays() {
    block_on(async {
        let mut life = Life::loaded(100, 1).await;
        // The second drop directly follows the images that the first one caused.
        for (freed, left) in [(50..100, 50), (10..50, 10)] {
            let before = life.stored_bytes().await;
            life.volume.deallocate(freed);
            for hour in 0..WINDOW_H + 2 {
                assert!(hour >= WINDOW_H || life.stored_bytes().await >= before);
                life.hour(0, 1).await;
            }
            life.check().await;
            assert!(life.stored_bytes().await < (left + 2) * 8192, "{:?}", life.list);
            assert!(life.list.runs[0].seconds.is_some());
        }
    });
}

#[test]
fn a_read_stays_bounded_however_long_a_page_gets_small_changes() {
    block_on(async {
        let mut life = Life::loaded(400, 1).await;
        for _ in 0..8 * WEEK_H {
            life.hour(4, 1).await;
        }
        assert!(life.list.sweeps.is_empty() && life.list.runs.len() < 64, "{:?}", life.list);
        // Only the runs of the last week are left to read.
        let (point, old) = (life.list.archived, life.hours[7 * WEEK_H]);
        let requests = life.requests.get();
        life.history().reconstruct_page(PageId(399), point, point).await.expect("never changed");
        assert!(life.requests.get() - requests <= 64);
        life.list.runs.retain(|run| run.to > old);
        life.history().reconstruct_page(PageId(0), point, point).await.expect("it has a recent image");
    });
}
