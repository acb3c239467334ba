//! Salvages a volume that has lost its read quorum: rebuilds its pages from the surviving copies and the
//! archive, and writes them to a new volume.
//!
//! | module | purpose |
//! | --- | --- |
//! | `sources` | how far the remains of one protection group reach: pure |
//! | `remains` | reads the survivors and the archive |
//! | `point` | finds the latest point at which all groups fit together |
//! | `pages` | rebuilds a group's pages as of that point |
//!
//! Invariant: the survivors and the archive are only read, so the volume is whole again if its copies return.

mod pages;
mod point;
mod remains;
mod sources;

use pages::GroupPages;
use point::Point;
use remains::Remains;
use serde::Serialize;
use sextant_history::archive::{Archive, LocalFuture};
use sextant_history::volume::VolumeHistoryError;
use sextant_meta::{ClusterView, VolumeInfo};
use sextant_redo::patch::Patch;
use sextant_redo::{Lsn, Mtr, NodeId, PAGE_HEADER_SIZE, Page, PageId, PgId};

use crate::{LogStore, Volume, VolumeError};

/// The reason why a volume cannot be salvaged. Its copies and its archive are unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SalvageError {
    #[error(
        "no data of the volume was found. Start a storage node that has a copy, or give its archive. A node \
         with an old folder shows its copies only after `sextant segment accept-rollback`"
    )]
    Nothing,
    #[error(
        "what is left of protection group {pg} fits no point at which the other groups can be rebuilt. Start \
         another storage node that has a copy of the volume, or give its archive"
    )]
    Inconsistent { pg: PgId },
    #[error(
        "the surviving copies and the archive hold different histories. Salvage the copies with --no-archive, \
         or use `sextant restore` for the archive's history"
    )]
    Diverged,
    #[error("cannot read protection group {pg}: {why}. Try again, or stop that node to do without its copy")]
    Unreadable { pg: PgId, why: String },
    #[error("cannot read the archive, which --no-archive leaves out: {0}")]
    Archive(#[from] VolumeHistoryError),
    #[error("cannot write the new volume: {0}")]
    Write(#[from] VolumeError),
}

/// What is left of a protection group that has no read quorum.
#[derive(Debug, Clone, Serialize)]
pub struct GroupRemains {
    pub pg: PgId,
    /// The storage nodes whose copies answer.
    pub survivors: Vec<NodeId>,
    /// The end of the group's usable archive.
    pub archived: Option<Lsn>,
    /// The LSN up to which the group can be rebuilt.
    pub end: Lsn,
    /// False if the log that could prove the group complete is freed, so that its survivors are believed.
    pub is_proven: bool,
}

/// A volume's latest consistent state, ready to be copied.
pub struct Salvage<'a> {
    remains: Remains<'a>,
    point: Point,
    unix_micros: Option<u64>,
}

impl<'a> Salvage<'a> {
    /// Finds the latest point to which the survivors and the archive lead.
    ///
    /// # Errors
    /// See [`SalvageError`].
    pub fn find(
        view: &'a ClusterView,
        volume: &'a VolumeInfo,
        archive: Option<&'a dyn Archive>,
    ) -> LocalFuture<'a, Result<Salvage<'a>, SalvageError>> {
        Box::pin(async move {
            let remains = Remains::survey(view, volume, archive).await?;
            let point = remains.latest_point().await?;
            // A follower is no database until it has copied all pages.
            let first = volume.region.follows.as_ref().and_then(|follows| follows.begins).unwrap_or(Lsn(1));
            if point.lsn < first {
                return Err(SalvageError::Nothing);
            }
            Ok(Salvage { unix_micros: remains.time_of(&point).await, remains, point })
        })
    }

    /// Returns the salvaged consistency point.
    #[must_use]
    pub fn lsn(&self) -> Lsn {
        self.point.lsn
    }

    /// Returns when that point was written, as Unix time in microseconds.
    #[must_use]
    pub fn unix_micros(&self) -> Option<u64> {
        self.unix_micros
    }

    /// Returns the highest LSN that is known to have been durable. Lost copies may have had more.
    #[must_use]
    pub fn durable_lsn(&self) -> Lsn {
        self.remains.durable()
    }

    /// Describes the groups that have no read quorum.
    #[must_use]
    pub fn groups_without_quorum(&self) -> Vec<GroupRemains> {
        let groups = self.remains.groups.iter().filter(|group| !group.has_quorum);
        groups
            .map(|group| GroupRemains {
                pg: group.pg,
                survivors: group.survivors.iter().map(|copy| copy.node).collect(),
                archived: group.archived.map(|[_, to]| to),
                end: group.end(),
                is_proven: self.point.unproven.binary_search(&group.pg).is_err(),
            })
            .collect()
    }

    /// Writes all pages to an empty volume of the same geometry, whose LSNs must begin above
    /// [`Salvage::lsn`]. Returns the number of pages, which `on_progress` also receives after each one.
    ///
    /// # Errors
    /// See [`SalvageError`]. The new volume is then incomplete.
    pub fn copy_to<'s>(
        &'s self,
        volume: &'s Volume,
        on_progress: &'s dyn Fn(u64),
    ) -> LocalFuture<'s, Result<u64, SalvageError>> {
        Box::pin(async move {
            // Only the last write has a time, so that no point-in-time recovery ends inside the copy.
            volume.set_batch_timestamps(false);
            let (mut held_back, mut count) = (None, 0);
            for (group, recipe) in self.remains.groups.iter().zip(&self.point.recipes) {
                let mut from = volume.geometry().first_page(group.pg);
                volume.ensure_pages(from).await?;
                let mut outcome: Result<(), SalvageError> = Ok(());
                for base in &recipe.bases {
                    let copy = async {
                        let lsns = (self.point.lsn, recipe.last);
                        let mut pages = GroupPages::open(&self.remains, (group, *base), lsns, from).await?;
                        while let Some((id, page)) = pages.next().await? {
                            match count {
                                0 => held_back = Some((id, page)),
                                _ => write_page(volume, id, &page).await?,
                            }
                            (from, count) = (PageId(id.0 + 1), count + 1);
                            on_progress(count);
                        }
                        Ok::<_, SalvageError>(())
                    };
                    outcome = copy.await;
                    // After a failed read, the next base continues at the same page.
                    if matches!(outcome, Ok(()) | Err(SalvageError::Write(_))) {
                        break;
                    }
                }
                outcome?;
            }
            volume.durable(volume.last()).await?;
            volume.set_batch_timestamps(true);
            if let Some((id, page)) = held_back {
                write_page(volume, id, &page).await?;
            }
            volume.durable(volume.last()).await?;
            Ok(count)
        })
    }
}

async fn write_page(volume: &Volume, id: PageId, page: &Page) -> Result<(), VolumeError> {
    let (body, mut mtr) = (&page.0[PAGE_HEADER_SIZE..], Mtr::new());
    let used = body.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let change = mtr.add_page(id, Lsn::ZERO);
    mtr.patch(change, Patch::Image { body: &body[..used] });
    // Nobody reads the volume, so storage need not retain any log for readers.
    volume.set_read_floor(Lsn::MAX);
    let reservation = volume.reserve(mtr.max_log_bytes() as u64).await?;
    volume.append(reservation, &mut mtr, &mut |_| ());
    Ok(())
}
