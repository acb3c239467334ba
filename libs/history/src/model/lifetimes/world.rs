//! The state of the model, its background work and its checks.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use sextant_redo::{BranchCopyMode, ClusterId, Lsn, PageId, VolumeId};

use super::volume::{Body, ModelVolume, PAGES, State, WINDOW_H, body};
use crate::archive::{self, Archive, ArchiveError, MemoryArchive};
use crate::list::DocumentError;
use crate::name::volume_folder;
use crate::page::PastPage;
use crate::references::{
    Holder, LiveVolumes, Reference, Registry, expire_runs, restore_lost_pin, retention_policy,
};
use crate::retention::{apply_retention_policy, delete_expired_marks};
use crate::testing::Random;
use crate::volume::VolumeHistory;

pub(super) const WINDOW_S: u64 = WINDOW_H as u64 * 3600;
/// The sites of the cluster whose backups matter, and of the one for recovery drills.
pub(super) const PRODUCTION: usize = 0;
pub(super) const DRILL: usize = 1;

/// What builds before format 29 did.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// The operator was advised to release the pin of a rewound volume, and nothing else protected its origin.
    DeletesOrigin,
    /// A restore point kept no later log.
    ExpiresCopyLog,
    /// A finished copy did not release its pin.
    KeepsPin,
}

pub(super) type Outcome = Result<(), String>;

pub(super) struct World {
    pub(super) random: Random,
    pub(super) fault: Option<Fault>,
    pub(super) now: u64,
    pub(super) clusters: [ClusterId; 2],
    pub(super) archives: [Rc<MemoryArchive>; 2],
    pub(super) volumes: Vec<ModelVolume>,
    /// The name, volume and LSN of each restore point.
    pub(super) restore_points: Vec<(String, usize, Lsn)>,
    /// The marks that only an operator can release, because their command was interrupted or their cluster discarded too early.
    pub(super) abandoned: BTreeSet<String>,
}

impl World {
    pub(super) fn new(seed: u64, fault: Option<Fault>) -> World {
        let mut random = Random(seed);
        let clusters = [(); 2].map(|()| ClusterId(random.next().into()));
        let archives = [(); 2].map(|()| Rc::new(MemoryArchive::new()));
        let (volumes, restore_points, abandoned) = Default::default();
        World { random, fault, now: 1_000_000, clusters, archives, volumes, restore_points, abandoned }
    }

    pub(super) async fn run(mut self, steps: usize) -> Outcome {
        self.create().await;
        for _ in 0..steps {
            self.pass(1);
            self.step().await?;
            if self.random.one_in(6) {
                self.check_readable().await?;
            }
        }
        self.check_readable().await?;
        self.clean_up().await?;
        self.check_readable().await?;
        self.check_nothing_is_left().await
    }

    pub(super) fn pass(&mut self, seconds: u64) {
        self.now += seconds;
        self.archives.iter().for_each(|archive| archive.set_now(self.now));
    }

    pub(super) fn select(&self, wanted: impl Fn(&ModelVolume) -> bool) -> Vec<usize> {
        (0..self.volumes.len()).filter(|at| wanted(&self.volumes[*at])).collect()
    }

    pub(super) fn draw<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        all.get(self.random.below(all.len().max(1) as u64) as usize).cloned()
    }

    pub(super) fn next_key(&self, site: usize) -> (ClusterId, VolumeId) {
        (self.clusters[site], VolumeId(self.volumes.len() as u64 + 1))
    }

    pub(super) fn live(&self, site: usize) -> LiveVolumes {
        let live = self.volumes.iter().filter(|it| it.site == site && it.state == State::Live);
        LiveVolumes::new(self.clusters[site], live.map(|it| (it.key.1, it.name.clone(), it.origin.clone())))
    }

    /// Runs a command on a site's archive, with the volumes of the cluster at `live`.
    pub(super) async fn command<T>(
        &self,
        (site, live): (usize, Option<usize>),
        command: impl AsyncFnOnce(Registry<'_>) -> T,
    ) -> T {
        let open = |address: &str| Ok::<_, ArchiveError>(self.archive_at(address) as Rc<dyn Archive>);
        let registry = Registry::new(&*self.archives[site], self.now).with_opener(&open);
        let live = live.map(|site| self.live(site));
        command(live.as_ref().map_or(registry, |live| registry.with_live_volumes(live))).await
    }

    fn archive_at(&self, address: &str) -> Rc<MemoryArchive> {
        self.archives[address.parse::<usize>().expect("a site")].clone()
    }

    /// Sometimes lets the next command die after a few requests. [`World::recover`] must follow that command.
    pub(super) fn plan_crash(&mut self) -> Rc<Cell<i64>> {
        let left =
            Rc::new(Cell::new(if self.random.one_in(5) { self.random.below(40) as i64 } else { i64::MAX }));
        for archive in &self.archives {
            let left = left.clone();
            archive.set_faults(move |_| match left.replace(left.get() - 1) {
                1.. => None,
                0 => Some(archive::Fault::LostAnswer),
                _ => Some(archive::Fault::Away),
            });
        }
        left
    }

    pub(super) async fn recover(&mut self, requests_left: &Cell<i64>) {
        self.archives.iter().for_each(|archive| archive.set_faults(|_| None));
        if requests_left.get() < 0 {
            self.abandon_marks().await;
        }
    }

    pub(super) async fn abandon_marks(&mut self) {
        for site in [PRODUCTION, DRILL] {
            let marks = self.references(site).await.into_iter().filter_map(|reference| reference.mark);
            self.abandoned.extend(marks.map(|mark| mark.object));
        }
    }

    pub(super) async fn references(&self, site: usize) -> Vec<Reference> {
        let all = self.command((site, Some(site)), async |registry| registry.all().await).await;
        all.expect("readable").into_iter().flat_map(|(_, references)| references).collect()
    }

    /// Does the work of the storage nodes for a live volume.
    pub(super) async fn maintain(&mut self, at: usize) {
        let (key, site, now) = (self.volumes[at].key, self.volumes[at].site, self.now);
        let is_child = |it: &&ModelVolume| {
            it.state == State::Live
                && it.site == site
                && it.origin.as_ref().is_some_and(|it| it.volume == key.1)
        };
        let children: Vec<_> = self.volumes.iter().filter(is_child).filter_map(ModelVolume::branch).collect();
        let (archive, volume) = (&*self.archives[site], &mut self.volumes[at]);
        if !volume.has_log() {
            return;
        }
        volume.describe(archive, now).await;
        volume.archive(archive, now).await;
        let objects = async || archive.list(&volume_folder(key.0, key.1)).await.expect("listed").objects;
        delete_expired_marks(archive, key, &objects().await, now).await.expect("deleted");
        let (group, list) = (volume.group(), volume.list.clone());
        if self.fault == Some(Fault::ExpiresCopyLog) {
            let policy =
                retention_policy(archive, group, &list, now).await.expect("read").expect("described");
            return volume.publish(archive, apply_retention_policy(&list, &policy)).await;
        }
        let restore_pins = async || {
            for child in &children {
                restore_lost_pin(archive, child, &objects().await).await?;
            }
            Ok::<_, DocumentError>(())
        };
        let publish = async |list| {
            volume.publish(archive, list).await;
            Ok(true)
        };
        expire_runs(archive, (group, &list), now, restore_pins, publish).await.expect("expired");
        volume.delete_garbage(archive, now).await;
    }

    /// Reads a page from the archives as an engine does.
    async fn read(
        &self,
        address: &str,
        key: (ClusterId, VolumeId),
        page: u64,
        point: Lsn,
    ) -> Result<Body, String> {
        let (archive, text) = (self.archive_at(address), |error: &dyn std::fmt::Display| error.to_string());
        let history = VolumeHistory::open_for_pages(&*archive, key).await.map_err(|it| text(&it))?;
        if let PastPage::Whole(whole) =
            history.reconstruct_page(PageId(page), point).await.map_err(|it| text(&it))?
        {
            return Ok(body(&whole));
        }
        if let Some(own) =
            history.own_copy_of_origin_page(PageId(page), point).await.map_err(|it| text(&it))?
        {
            return Ok(body(&own));
        }
        let origin = history.description().origin.as_ref().ok_or("there is no origin")?;
        Box::pin(self.read(&origin.archive, (origin.cluster, origin.volume), page, origin.lsn)).await
    }

    /// Returns the volume and LSN of each restore point, and of each point in a retention window.
    pub(super) fn promised_points(&self) -> Vec<(usize, Lsn)> {
        let mut points: Vec<_> = self.restore_points.iter().map(|(_, at, point)| (*at, *point)).collect();
        // Production cannot know that the backups of a dropped drill still read from it.
        let is_promised =
            |it: &ModelVolume| it.state == State::Live || (it.state, it.site) == (State::Dropped, PRODUCTION);
        for at in self.select(is_promised) {
            let recent = self.volumes[at].points.iter().filter(|(_, time)| time + WINDOW_S >= self.now);
            points.extend(recent.map(|(point, _)| (at, *point)));
        }
        points
    }

    async fn check_readable(&self) -> Outcome {
        let compare = |found: Result<Body, String>, volume: &ModelVolume, page, point| {
            let what = format!("page {page} of {} ({:?}) as of {point}", volume.name, volume.state);
            match found {
                Ok(found) if found == volume.expected(page, point) => Ok(()),
                Ok(_) => Err(format!("{what} is wrong")),
                Err(error) => Err(format!("{what} cannot be read: {error}")),
            }
        };
        for (at, point) in self.promised_points() {
            let (volume, mut outcome) = (&self.volumes[at], Ok(()));
            for page in 0..PAGES {
                let found = self.read(&volume.site.to_string(), volume.key, page, point).await;
                outcome = outcome.and(compare(found, volume, page, point));
            }
            let doubts =
                self.command((volume.site, None), async |it| it.doubts(volume.key, &[point]).await).await;
            // With a fault, a doubt may be about pages that the point happens to have.
            let is_right = if outcome.is_ok() {
                doubts[0].is_none() || self.fault.is_some()
            } else {
                doubts[0].is_some()
            };
            assert!(is_right, "{doubts:?} about {point}: {outcome:?}");
            outcome?;
        }
        for volume in self.volumes.iter().filter(|it| it.state == State::Live) {
            let Some(origin) = &volume.origin else { continue };
            for page in (0..PAGES).filter(|page| !volume.has(*page)) {
                let found =
                    self.read(&origin.archive, (origin.cluster, origin.volume), page, origin.lsn).await;
                compare(found, volume, page, Lsn::MAX)?;
            }
        }
        Ok(())
    }

    /// After [`World::clean_up`], production has only volumes with all their pages, and needs only their last sweeps.
    async fn check_nothing_is_left(&self) -> Outcome {
        let references = self.references(PRODUCTION).await;
        if let Some(left) = references.iter().find(|it| !matches!(it.holder, Holder::Window { .. })) {
            return Err(format!("nothing needs a reference that stays: {left}"));
        }
        let objects = self.archives[PRODUCTION].names();
        for volume in self.volumes.iter().filter(|it| it.site == PRODUCTION) {
            assert_ne!((volume.state, volume.copying()), (State::Live, Some(BranchCopyMode::OnWrite)));
            let folder = volume_folder(volume.key.0, volume.key.1);
            let own: Vec<_> = objects.iter().filter(|name| name.starts_with(&folder)).collect();
            let runs = own.iter().filter(|name| name.ends_with(".sxh")).count();
            if if volume.state == State::Live { runs != 1 } else { !own.is_empty() } {
                return Err(format!("nothing needs all these objects of {}: {own:?}", volume.name));
            }
        }
        Ok(())
    }
}
