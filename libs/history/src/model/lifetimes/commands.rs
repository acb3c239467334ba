//! What operators and engines do in the model. Each command makes the same calls of the registry as the real one.

use std::rc::Rc;

use sextant_redo::{BranchCopyMode, ClusterId, Origin, VolumeId};

use super::volume::{ModelVolume, PAGES, State};
use super::world::{DRILL, Fault, Outcome, PRODUCTION, WINDOW_S, World};
use crate::archive::MemoryArchive;
use crate::references::{Deleter, Holder, Reference, Remedy, RemovalError};
use crate::retention::{ArchivedVolume, delete_retention_mark};

/// The number of refusals after which the advice counts as leading nowhere.
const ADVICE_MAX: usize = 60;

fn index(id: VolumeId) -> usize {
    id.0 as usize - 1
}

impl World {
    pub(super) async fn step(&mut self) -> Outcome {
        let live = self.select(|it| it.state == State::Live);
        let Some(at) = self.draw(&live) else {
            self.create().await;
            return Ok(());
        };
        match self.random.below(32) {
            0..7 => self.write(at).await,
            7..9 => self.volumes[at].is_sweep_requested = true,
            9..12 => {
                let seconds = self.random.below(WINDOW_S * 3 / 2);
                self.pass(seconds);
                for at in live {
                    self.maintain(at).await;
                }
            }
            12..17 => self.branch().await,
            17..21 => {
                let pages = 1 + self.random.below(PAGES);
                self.copy(at, pages).await;
            }
            21..24 => self.keep_point().await,
            24..26 => self.release_any().await,
            26..28 => self.drop_volume(at).await,
            28..30 => {
                let dropped = self.select(|it| matches!(it.state, State::Dropped | State::Deleting));
                if let Some(at) = self.draw(&dropped) {
                    let rounds = 1 + self.random.below(4) as usize;
                    self.delete(at, rounds).await?;
                }
            }
            30 => self.lose_pin().await,
            _ if self.random.one_in(2) => self.create().await,
            _ => self.discard_drill().await,
        }
        Ok(())
    }

    pub(super) async fn create(&mut self) {
        let (at, key) = (self.volumes.len(), self.next_key(PRODUCTION));
        self.volumes.push(ModelVolume::new((PRODUCTION, key), format!("v{at}"), None));
        (0..PAGES).for_each(|page| self.volumes[at].write(&mut self.random, page));
        self.maintain(at).await;
    }

    async fn write(&mut self, at: usize) {
        let page = self.random.below(PAGES);
        self.volumes[at].write(&mut self.random, page);
        if !self.random.one_in(4) {
            self.maintain(at).await;
        }
    }

    /// Clones, rewinds or restores a promised point, in its own cluster or for a drill.
    async fn branch(&mut self) {
        let Some((source, lsn)) = self.draw(&self.promised_points()) else { return };
        let (home, (cluster, volume), kind) =
            (self.volumes[source].site, self.volumes[source].key, self.random.below(4));
        let site = if kind == 3 { DRILL } else { home };
        let copying = if kind == 0 { BranchCopyMode::OnWrite } else { BranchCopyMode::All };
        let (at, origin) =
            (self.volumes.len(), Origin { archive: home.to_string(), cluster, volume, lsn, copying });
        let base = (0..PAGES).map(|page| self.volumes[source].expected(page, lsn)).collect();
        let new = ModelVolume::new((site, self.next_key(site)), format!("v{at}"), Some((origin, base)));
        let (crash, creator) = (self.plan_crash(), (self.clusters[site], &new.name[..], self.random.next()));
        let begin = self.command((home, None), async |it| {
            it.begin_branch(((cluster, volume), lsn), creator, false).await
        });
        let (begun, branch) = (begin.await, new.branch().expect("a branch"));
        if let Ok(mark) = &begun {
            self.volumes.push(new);
            self.command((home, None), async |it| it.finish_branch(mark, &branch).await).await;
        }
        let has_crashed = crash.get() < 0;
        self.recover(&crash).await;
        if has_crashed {
            return;
        }
        begun.expect("a promised point can be used");
        if kind == 2 && self.volumes[source].state == State::Live {
            let name = self.volumes[source].name.clone();
            self.volumes[source].name = std::mem::replace(&mut self.volumes[at].name, name);
        }
        if site == home {
            self.volumes[at].describe(&*self.archives[site], self.now).await;
        }
    }

    /// Runs the engine of a full copy until it has copied so many more pages, or has finished.
    async fn copy(&mut self, at: usize, pages: u64) {
        let (site, volume) = (self.volumes[at].site, &mut self.volumes[at]);
        if matches!(volume.copying(), None | Some(BranchCopyMode::OnWrite)) {
            return;
        }
        let missing: Vec<_> = (0..PAGES).filter(|page| !volume.has(*page)).collect();
        missing.iter().take(pages as usize).for_each(|page| volume.copy(*page));
        if missing.len() <= pages as usize {
            volume.origin.as_mut().expect("an origin").copying = BranchCopyMode::Done;
            self.maintain(at).await;
        }
        if self.fault == Some(Fault::KeepsPin) {
            return;
        }
        let (crash, volume) = (self.plan_crash(), &self.volumes[at]);
        let settle = self.command((site, Some(site)), async |registry| {
            if volume.copying() == Some(BranchCopyMode::Done)
                && registry.recorded_copy_end(volume.key).await.ok()?.is_none()
            {
                registry.record_copy(volume.key, volume.list.archived).await.ok()?;
            }
            registry.update(&volume.branch()?).await.ok()
        });
        let settled = settle.await;
        assert!(settled.is_some() || crash.get() < 0);
        self.recover(&crash).await;
    }

    async fn keep_point(&mut self) {
        let Some((at, lsn)) = self.draw(&self.promised_points()) else { return };
        let (name, tag, crash) = (format!("point {}", self.now), self.random.next(), self.plan_crash());
        let (site, key) = (self.volumes[at].site, self.volumes[at].key);
        if self
            .command((site, None), async |it| it.enter((key, lsn), (tag, &name), false).await)
            .await
            .is_ok()
            && crash.get() >= 0
        {
            self.restore_points.push((name, at, lsn));
        }
        self.recover(&crash).await;
    }

    async fn release(
        &mut self,
        site: usize,
        (name, tag): (&str, Option<u64>),
        is_confirmed: bool,
    ) -> Result<(), RemovalError> {
        self.restore_points.retain(|(other, ..)| other != name);
        self.command((site, None), async |registry| {
            registry.release((name, tag), is_confirmed).await.map(drop)
        })
        .await
    }

    /// Releases whatever `history kept` lists, and confirms that unless the message says that a drill needs it.
    async fn release_any(&mut self) {
        let site = self.random.below(2) as usize;
        let references = self.references(site).await;
        let Some(reference) = self.draw(&references).filter(|it| it.mark.is_some()) else { return };
        let is_drill = |it: &Reference| it.holder == Holder::OtherCluster && it.name() == reference.name();
        let crash = self.plan_crash();
        let _refused = self.release(site, (reference.name(), None), !references.iter().any(is_drill)).await;
        self.recover(&crash).await;
    }

    /// Deletes the pin of a live volume, as an operator could before format 29.
    async fn lose_pin(&mut self) {
        let mut pins = self.references(PRODUCTION).await;
        pins.retain(|it| matches!(it.holder, Holder::Volume { .. }));
        if let Some(mark) = self.draw(&pins).and_then(|reference| reference.mark) {
            delete_retention_mark(&*self.archives[PRODUCTION], &mark).await.expect("deleted");
        }
    }

    async fn drop_volume(&mut self, at: usize) {
        self.maintain(at).await;
        let (site, branch) = (self.volumes[at].site, self.volumes[at].branch());
        // The command first makes sure of the pin, from which the window of the volume's backups follows.
        if let Some(branch) = &branch {
            self.command((site, Some(site)), async |registry| registry.update(branch).await)
                .await
                .expect("updated");
        }
        self.volumes[at].state = State::Dropped;
        let crash = self.plan_crash();
        if let Some(branch) = &branch {
            let _crashed =
                self.command((site, Some(site)), async |registry| registry.update(branch).await).await;
        }
        self.recover(&crash).await;
    }

    /// Deletes the backups of a dropped volume, and follows the advice of up to `rounds` refusals. Returns whether they are gone.
    async fn delete(&mut self, at: usize, rounds: usize) -> Result<bool, String> {
        let (site, key) = (self.volumes[at].site, self.volumes[at].key);
        for _ in 0..rounds {
            let archive = self.archives[site].clone();
            let all = ArchivedVolume::all_of(&*archive, key.0).await.expect("readable");
            let own: Vec<_> = all.iter().filter(|it| it.id == key.1).cloned().collect();
            if self.fault == Some(Fault::DeletesOrigin) && self.delete_unasked(at, &own).await {
                return Ok(true);
            }
            let crash = self.plan_crash();
            let delete =
                self.command((site, Some(site)), async |it| it.delete(&own, &all, Deleter::Operator).await);
            let deleted = delete.await;
            self.recover(&crash).await;
            match deleted {
                Ok(()) => {
                    self.volumes[at].state = State::Deleted;
                    return Ok(true);
                }
                Err(RemovalError::Needed(reference)) => Box::pin(self.follow(site, &reference)).await?,
                Err(_) if crash.get() < 0 => self.volumes[at].state = State::Deleting,
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok(false)
    }

    /// Deletes as builds before format 29 did, whose operators were told to release each pin in the way.
    async fn delete_unasked(&mut self, at: usize, own: &[ArchivedVolume]) -> bool {
        let (site, key) = (self.volumes[at].site, self.volumes[at].key);
        let (archive, mut references) = (self.archives[site].clone(), self.references(site).await);
        references.retain(|it| it.volume == key);
        if !references
            .iter()
            .all(|it| matches!(it.holder, Holder::Volume { copying: BranchCopyMode::All, .. }))
        {
            return false;
        }
        for volume in own {
            volume.delete(&*archive).await.expect("deleted");
        }
        self.volumes[at].state = State::Deleted;
        true
    }

    /// Does what a refusal advises, if its condition holds.
    async fn follow(&mut self, site: usize, reference: &Reference) -> Outcome {
        let object = reference.mark.as_ref().map(|mark| mark.object.clone()).unwrap_or_default();
        let refused = |error| format!("the advice \"{}\" fails: {error}", reference.advice());
        match reference.remedy() {
            Remedy::Release(name) => self.release(site, (name, None), false).await.map_err(refused)?,
            Remedy::ReleaseConfirmed(..) if reference.holder == Holder::OtherCluster && self.has_drill() => {
                self.finish_drill().await;
            }
            Remedy::ReleaseConfirmed(..)
                if reference.holder == Holder::OtherCluster && !self.abandoned.contains(&object) =>
            {
                return Err(format!("nothing needs the mark of a finished drill: {reference}"));
            }
            Remedy::ReleaseConfirmed(name, tag) => {
                self.release(site, (name, Some(tag)), true).await.map_err(refused)?
            }
            Remedy::DropVolume(id) => self.drop_volume(index(id)).await,
            Remedy::FinishCopy(id) => self.copy(index(id), PAGES).await,
            Remedy::DeleteBackups(id) => _ = self.delete(index(id), ADVICE_MAX).await?,
            Remedy::ArchiveCopy(id) => {
                self.copy(index(id), PAGES).await;
                let references = self.references(site).await;
                if references.contains(reference) {
                    let is_own = |it: &&Reference| it.volume.1 == id && it.remedy() != Remedy::Wait;
                    if let Some(own) = references.iter().find(is_own) {
                        return Box::pin(self.follow(site, own)).await;
                    }
                    self.pass(2 * WINDOW_S);
                }
            }
            Remedy::Wait => self.pass(2 * WINDOW_S),
        }
        Ok(())
    }

    fn has_drill(&self) -> bool {
        self.volumes.iter().any(|it| it.site == DRILL && it.state != State::Deleted)
    }

    async fn finish_copies(&mut self, site: usize) {
        for at in self.select(|it| it.site == site && it.state == State::Live) {
            self.copy(at, PAGES).await;
        }
    }

    /// Waits until the volumes of the drill have their pages, and discards its cluster.
    async fn finish_drill(&mut self) {
        self.finish_copies(DRILL).await;
        if self
            .select(|it| it.site == DRILL && matches!(it.state, State::Dropped | State::Deleting))
            .is_empty()
        {
            self.forget_drill();
        } else {
            self.discard_drill().await;
        }
    }

    async fn discard_drill(&mut self) {
        self.abandon_marks().await;
        self.forget_drill();
    }

    fn forget_drill(&mut self) {
        self.restore_points.retain(|(_, at, _)| self.volumes[*at].site != DRILL);
        self.volumes.iter_mut().filter(|it| it.site == DRILL).for_each(|it| it.state = State::Deleted);
        (self.clusters[DRILL], self.archives[DRILL]) =
            (ClusterId(self.random.next().into()), Rc::new(MemoryArchive::new()));
        self.pass(0);
    }

    /// Removes everything but the live volumes that have all their pages, compacts those, and lets the window pass.
    pub(super) async fn clean_up(&mut self) -> Outcome {
        self.finish_drill().await;
        for at in self.select(|it| it.state == State::Live && it.copying() == Some(BranchCopyMode::OnWrite)) {
            self.drop_volume(at).await;
        }
        for at in self.select(|it| matches!(it.state, State::Dropped | State::Deleting)) {
            if !self.delete(at, ADVICE_MAX).await? {
                return Err(format!("the advice does not lead to the deletion of volume {at}"));
            }
        }
        for _ in 0..ADVICE_MAX {
            let mut references = self.references(PRODUCTION).await.into_iter();
            let Some(reference) = references.find(|it| !matches!(it.holder, Holder::Window { .. })) else {
                break;
            };
            self.follow(PRODUCTION, &reference).await?;
        }
        let live = self.select(|it| it.state == State::Live);
        for &at in &live {
            self.volumes[at].is_sweep_requested = true;
            self.volumes[at].write(&mut self.random, 0);
        }
        // The window passes, and then the hour for which the last list's runs stay.
        for _ in 0..3 {
            for &at in &live {
                self.maintain(at).await;
            }
            self.pass(2 * WINDOW_S);
        }
        Ok(())
    }
}
