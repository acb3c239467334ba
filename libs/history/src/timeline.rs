//! Timelines, which keep two histories of one volume apart after its storage went back in time.
//!
//! Before a storage node archives log, it records the opening under which it holds that log. An opening is
//! identified by its truncation range, whose end is random. All archived log was durable, so every later
//! opening of the same history begins at or above it. An opening that does not, or that has the epoch of a
//! different one, belongs to another history and starts the next timeline.
//!
//! A snapshot that includes the writer's memory continues without an opening. A node that finds its log
//! [contradicted](crate::fork) closes the timeline, and the next opening starts another.
//!
//! A timeline is archived under its own cluster ID, which is derived from the real one. To every other
//! module it is a volume of its own, and an [`sextant_redo::Origin`] names exactly one history.
//!
//! Invariant: a new timeline changes nothing in the earlier ones.

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use sextant_redo::{ClusterId, Lsn, TruncationRange, VolumeEpoch, VolumeId};

use crate::archive::{Archive, ArchiveError, MAX_CONCURRENT_REQUESTS, ObjectInfo, create_uniquely_named};
use crate::catalog::Catalog;
use crate::list::{DocumentError, RunList, read_newest};
use crate::name::{Group, cluster_of, parse_hex_u64, volume_folder};
use crate::survey::list_volume_groups;

/// Each timeline adds one to the bits of the cluster ID from this one up.
const NUMBER_SHIFT: u32 = 96;
/// The number of recorded openings that a volume retains.
const OPENINGS_MAX: usize = 16;
const OPENING: &str = "opening-";
const CLOSED: &str = "closed-";
const START: &str = "timeline-";

type VolumeKey = (ClusterId, VolumeId);

/// One history of a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeline {
    /// The cluster ID and volume under which the history is archived.
    pub key: VolumeKey,
    /// The timeline's number, from 1.
    pub number: u32,
    /// When it replaced the previous one, as Unix time in microseconds; 0 for the first.
    pub since_micros: u64,
}

/// Whether two IDs belong to one cluster, as its real ID or as those of its timelines.
#[must_use]
pub fn is_same_cluster(one: ClusterId, other: ClusterId) -> bool {
    (one.0 ^ other.0).trailing_zeros() >= NUMBER_SHIFT
}

/// Returns by how many timelines `other` is later than `one`.
fn distance(one: ClusterId, other: ClusterId) -> i32 {
    (other.0.wrapping_sub(one.0) >> NUMBER_SHIFT) as i32
}

pub(crate) fn numbers_in<const N: usize>(object: &ObjectInfo, prefix: &str) -> Option<[u64; N]> {
    let numbers = object.name.strip_prefix(prefix)?.split('-').map(parse_hex_u64);
    numbers.collect::<Option<Vec<_>>>()?.try_into().ok()
}

impl Timeline {
    fn in_folder(key: VolumeKey, objects: &[ObjectInfo]) -> Timeline {
        let start = objects.iter().filter_map(|object| numbers_in::<2>(object, START)).min();
        let [number, since_micros] = start.unwrap_or([1, 0]);
        Timeline { key, number: number as u32, since_micros }
    }

    /// Reads the timeline that is archived under `key`.
    pub async fn read(archive: &dyn Archive, key: VolumeKey) -> Result<Timeline, ArchiveError> {
        Ok(Timeline::in_folder(key, &archive.list(&volume_folder(key.0, key.1)).await?.objects))
    }

    /// Returns the timeline under `key` and all later ones, in order.
    pub async fn all_from(archive: &dyn Archive, key: VolumeKey) -> Result<Vec<Timeline>, ArchiveError> {
        let folders = archive.list("").await?.folders;
        let mut later: Vec<ClusterId> = folders.iter().filter_map(|folder| cluster_of(folder)).collect();
        later.retain(|cluster| is_same_cluster(key.0, *cluster) && distance(key.0, *cluster) > 0);
        later.sort_by_key(|cluster| distance(key.0, *cluster));
        let mut all = vec![Timeline::in_folder(key, &[])];
        for cluster in later {
            let objects = archive.list(&volume_folder(cluster, key.1)).await?.objects;
            all.extend((!objects.is_empty()).then(|| Timeline::in_folder((cluster, key.1), &objects)));
        }
        Ok(all)
    }

    /// Returns the timeline that the volume was on at Unix time `micros`, or its newest if that is `None`.
    pub async fn at(
        archive: &dyn Archive,
        key: VolumeKey,
        micros: Option<u64>,
    ) -> Result<Timeline, ArchiveError> {
        let all = Timeline::all_from(archive, key).await?;
        Ok(*all.iter().rfind(|timeline| timeline.had_begun(micros)).unwrap_or(&all[0]))
    }

    fn had_begun(&self, micros: Option<u64>) -> bool {
        micros.is_none_or(|micros| self.since_micros <= micros)
    }

    /// Starts the timeline after this one. Processes that do so concurrently start the same one.
    pub async fn start_next(
        &self,
        archive: &dyn Archive,
        since_micros: u64,
    ) -> Result<Timeline, ArchiveError> {
        let key = (ClusterId(self.key.0.0.wrapping_add(1 << NUMBER_SHIFT)), self.key.1);
        let number = self.number.saturating_add(1);
        let object = format!("{}/{START}{number:016x}-{since_micros:016x}", volume_folder(key.0, key.1));
        create_uniquely_named(archive, &object, Bytes::new()).await?;
        Ok(Timeline { key, number, since_micros })
    }
}

/// Returns the key under which a volume's present history is archived.
pub async fn current(archive: &dyn Archive, key: VolumeKey) -> Result<VolumeKey, ArchiveError> {
    Ok(Timeline::at(archive, key, None).await?.key)
}

impl Catalog {
    /// Removes the timelines that the volumes were not on at `micros`, by default now. A dropped volume whose
    /// ID was issued again stays, so that its name still finds it.
    pub async fn keep_timelines_at(
        &mut self,
        archive: &dyn Archive,
        micros: Option<u64>,
    ) -> Result<(), ArchiveError> {
        let mut removed = Vec::new();
        let mut by_id: Vec<_> = self.volumes.iter().collect();
        by_id.sort_by_key(|entry| entry.volume_key.1);
        for same_id in by_id.chunk_by(|one, other| one.volume_key.1 == other.volume_key.1) {
            for (old, new) in same_id.iter().flat_map(|old| same_id.iter().map(move |new| (old, new))) {
                let (one, other) = (old.volume_key.0, new.volume_key.0);
                if is_same_cluster(one, other) && distance(one, other) > 0 && old.shares_name_with(new) {
                    let had_begun = Timeline::read(archive, new.volume_key).await?.had_begun(micros);
                    removed.push(if had_begun { old.volume_key } else { new.volume_key });
                }
            }
        }
        self.volumes.retain(|entry| !removed.contains(&entry.volume_key));
        Ok(())
    }
}

/// How the newest opening of a copy relates to a timeline.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lineage {
    /// The timeline has no recorded opening: it is new, or an older build wrote it.
    Unknown,
    /// The opening is recorded.
    Recorded,
    /// The opening is not recorded yet, and has preserved all archived log.
    Continues,
    /// The opening is not recorded, and a later one is. Either the copy lags, or the volume's epoch went back.
    Earlier,
    /// The opening belongs to another history.
    Diverged,
    /// Two histories share the opening, so the timeline takes no more log.
    Closed,
}

fn openings_in(objects: &[ObjectInfo], prefix: &str) -> Vec<TruncationRange> {
    let range = |[epoch, from, to]: [u64; 3]| TruncationRange {
        epoch: VolumeEpoch(epoch),
        from: Lsn(from),
        to: Lsn(to),
    };
    objects.iter().filter_map(|object| numbers_in(object, prefix)).map(range).collect()
}

fn opening_object(key: VolumeKey, prefix: &str, opening: &TruncationRange) -> String {
    let TruncationRange { epoch, from, to } = opening;
    format!("{}/{prefix}{:016x}-{:016x}-{:016x}", volume_folder(key.0, key.1), epoch.0, from.0, to.0)
}

async fn recorded_openings(
    archive: &dyn Archive,
    key: VolumeKey,
) -> Result<Vec<TruncationRange>, ArchiveError> {
    Ok(openings_in(&archive.list(&volume_folder(key.0, key.1)).await?.objects, OPENING))
}

/// Reads a group's newest list. A damaged one proves nothing, and must not block its repair.
pub(crate) async fn intact_list(
    archive: &dyn Archive,
    group: Group,
) -> Result<Option<RunList>, DocumentError> {
    match read_newest::<RunList>(archive, &group).await {
        Err(error) if error.corrupt_version().is_some() => Ok(None),
        list => Ok(list?.map(|list| list.document)),
    }
}

/// Returns the highest archived LSN of any group, and the last archived second as Unix time.
pub async fn archived_end(archive: &dyn Archive, key: VolumeKey) -> Result<(Lsn, u32), DocumentError> {
    let lists =
        stream::iter(list_volume_groups(archive, key).await?).map(|group| intact_list(archive, group));
    let (mut lists, mut end) = (lists.buffered(MAX_CONCURRENT_REQUESTS), (Lsn::ZERO, 0));
    while let Some(list) = lists.next().await {
        let Some(list) = list? else { continue };
        let seconds = list.runs.iter().filter_map(|run| run.seconds).flatten();
        end = (end.0.max(list.archived), seconds.fold(end.1, u32::max));
    }
    Ok(end)
}

/// Closes a timeline, because a copy under `opening` has log that contradicts it.
pub async fn close(
    archive: &dyn Archive,
    key: VolumeKey,
    opening: &TruncationRange,
) -> Result<(), ArchiveError> {
    create_uniquely_named(archive, &opening_object(key, CLOSED, opening), Bytes::new()).await
}

/// Compares a copy's truncation list with the timeline under `key`.
pub async fn lineage_of(
    archive: &dyn Archive,
    key: VolumeKey,
    openings: &[TruncationRange],
) -> Result<Lineage, DocumentError> {
    loop {
        let objects = archive.list(&volume_folder(key.0, key.1)).await?.objects;
        let (recorded, closed) = (openings_in(&objects, OPENING), openings_in(&objects, CLOSED));
        if let (Some(last), Some(own)) = (closed.last(), openings.last()) {
            return Ok(if closed.contains(own) || recorded.contains(own) {
                Lineage::Closed
            } else if own.epoch < last.epoch {
                Lineage::Earlier
            } else {
                Lineage::Diverged
            });
        }
        let (Some(newest), Some(own)) = (recorded.last(), openings.last()) else {
            return Ok(Lineage::Unknown);
        };
        if recorded.contains(own) {
            return Ok(Lineage::Recorded);
        }
        let conflicts =
            |own: &TruncationRange| recorded.iter().any(|other| other.epoch == own.epoch && other != own);
        if openings.iter().any(conflicts) {
            return Ok(Lineage::Diverged);
        }
        let unrecorded = openings.iter().filter(|own| own.epoch > newest.epoch);
        let Some(preserved) = unrecorded.map(|own| own.from).min() else { return Ok(Lineage::Earlier) };
        if archived_end(archive, key).await?.0 <= preserved {
            return Ok(Lineage::Continues);
        }
        // Another node may have recorded one of these openings meanwhile, and archived its log.
        if recorded_openings(archive, key).await? == recorded {
            return Ok(Lineage::Diverged);
        }
    }
}

/// Records that an opening belongs to the timeline under `key`.
pub async fn record_opening(
    archive: &dyn Archive,
    key: VolumeKey,
    opening: &TruncationRange,
) -> Result<(), ArchiveError> {
    create_uniquely_named(archive, &opening_object(key, OPENING, opening), Bytes::new()).await?;
    for old in recorded_openings(archive, key).await?.iter().rev().skip(OPENINGS_MAX) {
        archive.delete(&opening_object(key, OPENING, old)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use sextant_redo::NodeId;

    use super::*;
    use crate::archive::MemoryArchive;
    use crate::list::publish;
    use crate::testing::{block_on, group};

    fn opening(epoch: u64, from: u64, to: u64) -> TruncationRange {
        TruncationRange { epoch: VolumeEpoch(epoch), from: Lsn(from), to: Lsn(to) }
    }

    #[test]
    fn an_opening_must_preserve_all_archived_log() {
        block_on(async {
            let (archive, key) = (MemoryArchive::new(), (group().cluster, group().segment.volume));
            let (first, third) = (opening(1, 0, 100), opening(3, 150, 250));
            assert_eq!(lineage_of(&archive, key, &[first]).await, Ok(Lineage::Unknown));
            for recorded in [first, third] {
                record_opening(&archive, key, &recorded).await.expect("recorded");
            }
            assert_eq!(publish(&archive, &group(), 1, &RunList::empty(NodeId(1), Lsn(300))).await, Ok(true));
            for (openings, expected) in [
                (vec![first], Lineage::Recorded),
                (vec![first, opening(2, 150, 240)], Lineage::Earlier),
                (vec![first, third, opening(4, 300, 400)], Lineage::Continues),
                // A snapshot of a stopped cluster, and of a running one.
                (vec![first, opening(3, 150, 251)], Lineage::Diverged),
                (vec![first, third, opening(4, 299, 400)], Lineage::Diverged),
                // The new history has overtaken the old one while the archive was away.
                (vec![first, third, opening(4, 299, 400), opening(5, 900, 999)], Lineage::Diverged),
                (vec![first, opening(3, 150, 251), opening(4, 900, 999)], Lineage::Diverged),
            ] {
                assert_eq!(lineage_of(&archive, key, &openings).await, Ok(expected), "{openings:?}");
            }
        });
    }

    #[test]
    fn a_time_leads_to_the_timeline_of_that_time_also_where_the_id_wraps() {
        block_on(async {
            let (archive, key) = (MemoryArchive::new(), (ClusterId(u128::MAX), VolumeId(7)));
            let first = Timeline::at(&archive, key, None).await.expect("read");
            let second = first.start_next(&archive, 100).await.expect("started");
            assert_eq!(first.start_next(&archive, 105).await.map(|same| same.key), Ok(second.key));
            let third = second.start_next(&archive, 200).await.expect("started");
            for (at, expected) in [(Some(99), first), (Some(100), second), (None, third)] {
                assert_eq!(Timeline::at(&archive, key, at).await, Ok(expected));
            }
            assert!(third.number == 3 && is_same_cluster(key.0, third.key.0));
            assert_eq!(current(&archive, (key.0, VolumeId(8))).await, Ok((key.0, VolumeId(8))));
        });
    }
}
