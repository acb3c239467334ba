//! Finds the latest consistency point at which every protection group can be rebuilt.
//!
//! Each record links to the volume's previous one, so following the links through all groups proves that no
//! record is missing. Where that log has been freed, a group's own survivors must vouch that it was idle.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use sextant_redo::points::ContiguousChain;
use sextant_redo::{Lsn, PgId};

use super::SalvageError;
use super::remains::Remains;
use super::sources::{Base, GroupSources};

/// How one group is rebuilt.
#[derive(Debug)]
pub(super) struct Recipe {
    /// The usable bases, in order of preference.
    pub(super) bases: Vec<Base>,
    /// The group has no record between this LSN and the point.
    pub(super) last: Lsn,
}

#[derive(Debug)]
pub(super) struct Point {
    pub(super) lsn: Lsn,
    pub(super) recipes: Vec<Recipe>,
    /// The groups for which only their own survivors say that nothing is missing, in order.
    pub(super) unproven: Vec<PgId>,
}

impl Remains<'_> {
    /// Returns the survivors' latest point or, if they do not fit together, the archive's.
    pub(super) async fn latest_point(&self) -> Result<Point, SalvageError> {
        match self.point_of_survivors().await {
            Err(SalvageError::Inconsistent { .. }) if self.history.is_some() => {
                self.point_at(self.archived).await
            }
            found => found,
        }
    }

    async fn point_of_survivors(&self) -> Result<Point, SalvageError> {
        let durable = self.durable();
        // Without an archive, `archived` is where the volume's log begins.
        let begins = if self.history.is_some() { Lsn::ZERO } else { self.archived };
        let complete_to = |group: &GroupSources| group.complete_to(self.archived, durable).max(begins);
        let Some(weakest) = self.groups.iter().min_by_key(|group| complete_to(group)) else {
            return Err(SalvageError::Nothing);
        };
        let known_points = || self.states.values().map(|state| state.vdl).chain([self.archived]);
        let complete = complete_to(weakest);
        let proven = known_points().filter(|point| *point <= complete).max().unwrap_or(Lsn::ZERO);
        let start = self.groups.iter().map(GroupSources::log_start).fold(proven, Lsn::max);
        let unproven = || self.groups.iter().filter(|group| complete_to(group) < start);
        if let Some(lost) = unproven().find(|group| !group.seems_idle()) {
            return Err(SalvageError::Inconsistent { pg: lost.pg });
        }
        let lsn = self.follow_chain(start).await?;
        if lsn == start && known_points().all(|point| point != lsn) {
            return Err(SalvageError::Inconsistent { pg: weakest.pg });
        }
        Ok(Point { unproven: unproven().map(|group| group.pg).collect(), ..self.point_at(lsn).await? })
    }

    /// Returns the last consistency point before the first missing record after `start`, or else `start`.
    async fn follow_chain(&self, start: Lsn) -> Result<Lsn, SalvageError> {
        let (mut chain, mut next, mut unread) =
            (ContiguousChain::ending_at(start), BinaryHeap::new(), Vec::new());
        for (index, group) in self.groups.iter().enumerate() {
            let links = self.links(group, start).await?;
            next.extend(links.first().map(|first| Reverse((first.lsn, index))));
            unread.push(links.into_iter());
        }
        while let Some(Reverse((lsn, index))) = next.pop() {
            let links: &mut std::vec::IntoIter<_> = &mut unread[index];
            if !links.next().is_some_and(|links| chain.extend(&links)) {
                break;
            }
            if links.as_slice().is_empty() {
                *links = self.links(&self.groups[index], lsn).await?.into_iter();
            }
            next.extend(links.as_slice().first().map(|first| Reverse((first.lsn, index))));
        }
        Ok(chain.point)
    }

    async fn point_at(&self, lsn: Lsn) -> Result<Point, SalvageError> {
        let mut recipes = Vec::new();
        for group in &self.groups {
            let last = match group.archived {
                Some([_, to]) if lsn <= self.archived => to.min(lsn),
                _ if lsn < group.log_start()
                    || (group.end() < lsn && lsn <= self.archived && !group.seems_idle()) =>
                {
                    return Err(SalvageError::Inconsistent { pg: group.pg });
                }
                _ => self.links(group, lsn).await?.first().map_or(group.end().min(lsn), |next| next.prev_pg),
            };
            let is_early_enough = |base: Base| match base {
                Base::Archive { .. } => {
                    self.archive_of(group.pg).is_some_and(|it| it.check_restorable(lsn).is_ok())
                }
                base => base.lsn() <= lsn,
            };
            let mut bases = group.bases();
            bases.retain(|base| is_early_enough(*base) && group.reach(*base) >= last);
            if bases.is_empty() {
                return Err(SalvageError::Inconsistent { pg: group.pg });
            }
            recipes.push(Recipe { bases, last });
        }
        Ok(Point { lsn, recipes, unproven: Vec::new() })
    }

    /// Returns when the point's record was written, as Unix time in microseconds, if that is still known.
    pub(super) async fn time_of(&self, point: &Point) -> Option<u64> {
        let before = Lsn(point.lsn.0.checked_sub(1)?);
        for (group, _) in
            self.groups.iter().zip(&point.recipes).filter(|(_, recipe)| recipe.last == point.lsn)
        {
            if let Ok((batches, _)) = self.log(group, before, point.lsn).await
                && let Some(batch) = batches.last()
            {
                return batch.sealed_at();
            }
        }
        self.history.as_ref()?.time_at_lsn(point.lsn).await.ok()?
    }
}
