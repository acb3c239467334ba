//! A model volume of one protection group, with its writer and the storage node that archives it.

use std::collections::BTreeSet;

use sextant_redo::{
    BranchCopyMode, ClusterId, Geometry, Lsn, NodeId, Origin, PAGE_BODY_SIZE, PAGE_HEADER_SIZE, Page, PageId,
    PgId, SegmentId, SegmentLayout, Truncations, VolumeEpoch, VolumeId,
};

use crate::archive::Archive;
use crate::list::{
    DESCRIPTION_FORMAT, DescriptionTimestamp, RunList, Sweep, VolumeDescription, publish, publish_description,
};
use crate::name::Group;
use crate::references::Branch;
use crate::retention::delete_garbage;
use crate::run::RunBuilder;
use crate::testing::{Random, Volume};

pub(super) const PAGES: u64 = 4;
pub(super) const WINDOW_H: u32 = 24;
const KEEPER: NodeId = NodeId(1);

pub(super) type Body = Vec<u8>;

pub(super) fn body(page: &Page) -> Body {
    page.0[PAGE_HEADER_SIZE..][..PAGE_BODY_SIZE].to_vec()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Live,
    Dropped,
    /// An operator has confirmed the deletion of its backups, and nothing stood against it.
    Deleting,
    Deleted,
}

pub(super) struct ModelVolume {
    pub(super) key: (ClusterId, VolumeId),
    /// The index of its cluster and archive.
    pub(super) site: usize,
    pub(super) name: String,
    pub(super) origin: Option<Origin>,
    pub(super) state: State,
    /// The pages at the origin's point.
    base: Vec<Body>,
    log: Volume,
    pub(super) list: RunList,
    pub(super) list_number: u64,
    /// The end of each run, with the time at which it was written.
    pub(super) points: Vec<(Lsn, u64)>,
    pub(super) is_sweep_requested: bool,
}

impl ModelVolume {
    pub(super) fn new(
        (site, key): (usize, (ClusterId, VolumeId)),
        name: String,
        origin: Option<(Origin, Vec<Body>)>,
    ) -> ModelVolume {
        let (origin, base) = origin.unzip();
        let start = origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
        ModelVolume {
            key,
            site,
            name,
            origin,
            state: State::Live,
            base: base.unwrap_or_default(),
            log: Volume::starting_at(SegmentId { volume: key.1, pg: PgId(0) }, start),
            list: RunList::empty(KEEPER, start),
            list_number: 0,
            points: Vec::new(),
            is_sweep_requested: false,
        }
    }

    pub(super) fn group(&self) -> Group {
        Group { cluster: self.key.0, segment: SegmentId { volume: self.key.1, pg: PgId(0) } }
    }

    pub(super) fn branch(&self) -> Option<Branch> {
        Some(Branch::new(self.key, &self.name, self.origin.as_ref()?))
    }

    pub(super) fn copying(&self) -> Option<BranchCopyMode> {
        self.origin.as_ref().map(|origin| origin.copying)
    }

    pub(super) fn has_log(&self) -> bool {
        !self.log.batches.is_empty()
    }

    /// Whether the volume's own storage has a page.
    pub(super) fn has(&self, page: u64) -> bool {
        self.log.pages().any(|known| known.0 == page)
    }

    /// Returns what a page must contain as of `point`.
    pub(super) fn expected(&self, page: u64, point: Lsn) -> Body {
        let own = self.log.page(PageId(page), point);
        self.base.get(page as usize).filter(|_| own.lsn() == Lsn::ZERO).cloned().unwrap_or_else(|| body(&own))
    }

    /// Logs a page of the origin, unless the volume has it.
    pub(super) fn copy(&mut self, page: u64) {
        if self.origin.is_some() && !self.has(page) {
            self.log.log_copy_from_origin(page, Some(&self.base[page as usize]));
        }
    }

    pub(super) fn write(&mut self, random: &mut Random, page: u64) {
        self.copy(0);
        self.copy(page);
        self.log.write(random, &[page]);
    }

    pub(super) async fn describe(&self, archive: &dyn Archive, now: u64) {
        let about = VolumeDescription {
            format: DESCRIPTION_FORMAT,
            name: self.name.clone(),
            geometry: Geometry::DEFAULT,
            segments: SegmentLayout::Full,
            window_h: WINDOW_H,
            origin: self.origin.clone(),
        };
        let at = DescriptionTimestamp {
            unix_micros: now * 1_000_000,
            epoch: VolumeEpoch(now),
            is_new_name: false,
        };
        publish_description(archive, self.key, &about, at, &[]).await.expect("described");
    }

    /// Archives the new log, with images of all pages if a sweep is requested.
    pub(super) async fn archive(&mut self, archive: &dyn Archive, now: u64) {
        let (from, to) = (self.list.archived, self.log.last(Lsn::MAX));
        if to <= from {
            return;
        }
        let mut builder = RunBuilder::new(self.group(), from);
        for batch in self.log.batches.iter().filter(|batch| batch.header().last > from) {
            builder.add_batch(batch, to, &Truncations::default());
        }
        builder.add_second(now as u32, to);
        if std::mem::take(&mut self.is_sweep_requested) {
            for page in self.log.pages() {
                builder.add_image(&self.log.page(page, to), to).expect("current");
            }
            self.list.sweeps.push(Sweep { from, to, highest: to });
        }
        let (finished, bytes) = builder.finish(to, PageId(0)..PageId(0)).expect("whole");
        let run = finished.run_list_entry(self.list_number + 1, 0);
        archive.create(&self.group().object(&run.object), bytes).await.expect("stored");
        self.points.push((to, now));
        let mut list = RunList { whole: Some(to), ..self.list.clone() };
        list.push(run);
        self.publish(archive, list).await;
    }

    pub(super) async fn publish(&mut self, archive: &dyn Archive, list: RunList) {
        self.list_number += 1;
        assert_eq!(publish(archive, &self.group(), self.list_number, &list).await, Ok(true));
        self.list = list;
    }

    pub(super) async fn delete_garbage(&self, archive: &dyn Archive, now: u64) {
        delete_garbage(archive, &self.group(), KEEPER, &BTreeSet::new(), now).await.expect("cleaned");
    }
}
