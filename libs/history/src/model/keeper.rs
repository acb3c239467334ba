//! A model of a storage node's archiver (keeper), which writes runs and lists, merges runs, and deletes objects. It works from the
//! newest list that it knows until it learns of a newer one.

use std::collections::BTreeSet;
use std::ops::Range;

use sextant_redo::{Lsn, NodeId, PageId, Truncations};

use super::world::{PAGES, World};
use crate::archive::create_uniquely_named;
use crate::fold::{choose_runs_to_merge, fold};
use crate::list::{NewestVersion, RunInfo, RunList, Sweep, SweepProgress, publish, read_newest};
use crate::retention::{RetentionPolicy, apply_retention_policy, delete_garbage};
use crate::run::RunBuilder;
use crate::testing::group;

pub(super) struct Keeper {
    pub(super) id: NodeId,
    /// The list that this keeper works from; `None` if it must read the newest list first.
    known: Option<NewestVersion<RunList>>,
}

impl Keeper {
    pub(super) fn new(id: u64) -> Keeper {
        Keeper { id: NodeId(id), known: None }
    }

    /// Returns the newest list that this keeper knows, with itself set as the keeper. Returns `None` if the archive cannot be
    /// read.
    async fn base(&mut self, world: &World) -> Option<NewestVersion<RunList>> {
        let mut base = match self.known.take() {
            Some(known) => known,
            None => {
                let found = read_newest(&*world.archive, &group()).await.ok()?;
                let found = found.unwrap_or_else(|| NewestVersion {
                    number: 0,
                    document: RunList::empty(self.id, Lsn::ZERO),
                });
                // Storage nodes have freed the log up to the highest LSN that any keeper considered archived.
                assert!(found.document.archived >= world.freed, "log was freed before it was archived");
                found
            }
        };
        base.document.keeper = self.id;
        self.known = Some(base.clone());
        Some(base)
    }

    /// Publishes the next list. Unless that clearly succeeds, the keeper rereads the newest list next time.
    async fn publish(&mut self, world: &mut World, base: &NewestVersion<RunList>, list: RunList) {
        let number = base.number + 1;
        self.known = None;
        world.makes_list();
        if let Ok(true) = publish(&*world.archive, &group(), number, &list).await {
            world.counts(&list);
            self.known = Some(NewestVersion { number, document: list });
        }
    }

    /// Archives the log up to a random LSN, with a few page images and the next part of the sweep (the pass that archives an image
    /// of every page).
    pub(super) async fn archive(&mut self, world: &mut World) {
        let Some(base) = self.base(world).await else { return };
        let mut list = base.document.clone();
        let mut from = list.archived;
        let last = world.volume.last(Lsn::MAX);
        if world.random.one_in(25) {
            // Simulate log that no segment retains any more.
            from = world.volume.last(Lsn(from.0 + world.random.below(last.bytes_since(from) + 1))).max(from);
            if from > list.archived {
                world.gaps.push((list.archived, from));
                list.sweeping = None;
            }
        }
        let to = world.volume.last(Lsn(from.0 + world.random.below(last.bytes_since(from) + 1))).max(from);
        let mut builder = RunBuilder::new(group(), from);
        world.volume.batches.iter().for_each(|batch| builder.add_batch(batch, to, &Truncations::default()));
        for _ in 0..world.random.below(4) {
            let page = PageId(world.random.below(PAGES));
            image(world, &mut builder, page, (from, last));
        }
        let sweep = self.sweep(world, &mut list, &mut builder, (from, to, last));
        let (finished, bytes) = builder.finish(to, sweep).expect("whole");
        let run = finished.run_list_entry(base.number + 1, world.random.next());
        if create_uniquely_named(&*world.archive, &group().object(&run.object), bytes).await.is_ok() {
            list.push(run);
            self.publish(world, &base, list).await;
        }
    }

    /// Adds images of the sweep's next pages to a run, and records the sweep's progress in the list.
    fn sweep(
        &self,
        world: &mut World,
        list: &mut RunList,
        builder: &mut RunBuilder,
        (from, to, last): (Lsn, Lsn, Lsn),
    ) -> Range<PageId> {
        // Older builds start a sweep with its first run of images, and so does every build after a gap.
        let inside_last_run = list.next_sweep().filter(|_| from == list.archived && world.random.one_in(2));
        let begins = inside_last_run.unwrap_or(SweepProgress { from, next: PageId(0), highest: Lsn::ZERO });
        let SweepProgress { from, next, mut highest } = list.sweeping.take().unwrap_or(begins);
        let end = PageId((next.0 + 1 + world.random.below(PAGES / 2)).min(PAGES));
        for page in (next.0..end.0).map(PageId) {
            highest = highest.max(image(world, builder, page, (builder.from(), last)));
        }
        if end.0 == PAGES {
            list.sweeps.push(Sweep { from, to, highest });
        } else {
            list.sweeping = Some(SweepProgress { from, next: end, highest });
        }
        next..end
    }

    /// Merges the runs that `choose_runs_to_merge` selects, or else a random range of adjacent runs.
    pub(super) async fn fold(&mut self, world: &mut World) {
        let Some(base) = self.base(world).await else { return };
        let runs = &base.document.runs;
        let start = world.random.below(runs.len() as u64 + 1) as usize;
        let some = start..(start + 2 + world.random.below(6) as usize).min(runs.len());
        let joined = |runs: &[RunInfo]| runs.windows(2).all(|pair| pair[0].to == pair[1].from);
        let range = choose_runs_to_merge(runs).unwrap_or(some);
        if range.len() < 2 || !joined(&runs[range.clone()]) {
            return;
        }
        let (old, random) = (runs[range].to_vec(), world.random.next());
        if let Ok(folded) = fold(&*world.archive, group(), &old, base.number + 1, random).await {
            let mut list = base.document.clone();
            assert!(list.replace(&old, folded));
            self.publish(world, &base, list).await;
        }
    }

    /// Raises the retention floor, and removes runs that are no longer needed from the list.
    pub(super) async fn retain(&mut self, world: &mut World) {
        let Some(base) = self.base(world).await else { return };
        let rise = world.random.below(base.document.archived.bytes_since(world.floor) / 2 + 1);
        world.floor = world.floor.advance(rise);
        if world.random.one_in(3) {
            world.kept.push(world.floor);
        }
        if world.random.one_in(4) && !world.kept.is_empty() {
            world.kept.remove(0);
        }
        let needs = RetentionPolicy { floor: world.floor, points: world.kept.clone() };
        let list = apply_retention_policy(&base.document, &needs);
        self.publish(world, &base, list).await;
    }

    /// Deletes the objects that no retained list names.
    pub(super) async fn clean(&mut self, world: &World) {
        let _ = delete_garbage(&*world.archive, &group(), self.id, &BTreeSet::new(), world.now).await;
    }
}

/// Adds a page image as the page store would supply it, and returns its LSN. The image may be newer than the end of the run; if it
/// is older than the start of the run, it is rebuilt.
fn image(world: &mut World, builder: &mut RunBuilder, page: PageId, (from, last): (Lsn, Lsn)) -> Lsn {
    let lowest = from.0.saturating_sub(2_000);
    let complete = Lsn(lowest + world.random.below(last.0 - lowest + 1));
    let mut image = world.volume.page(page, complete);
    if builder.add_image(&image, complete).is_err() {
        image = world.volume.page(page, from);
        builder.add_image(&image, from).expect("as new as the run");
    }
    image.lsn()
}
