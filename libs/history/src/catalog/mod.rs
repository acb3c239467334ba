//! Lists the volumes in an archive, and resolves which volume had a given name at a given time.
//!
//! Invariant: a name is never resolved by guessing. If the records allow several volumes, the error names all of them.

use futures_util::{StreamExt, stream};
use sextant_redo::{ClusterId, VolumeId};

use crate::archive::{Archive, ArchiveError, MAX_CONCURRENT_REQUESTS};
use crate::list::{DocumentError, StoredNames, VolumeDescription, VolumeNameRecord, read_newest_in};
use crate::name::{parse_hex_u64, volume_folder};
use crate::survey::list_volumes;
use crate::timeline::is_same_cluster;

/// When a rewind, a follower or a salvage replaces a volume, the old volume gets a new name that contains one of these
/// substrings.
const SET_ASIDE: [&str; 3] = [".before-rewind-", ".before-follow-", ".before-salvage-"];

/// Returns the former name of a volume that was set aside, if `name` has the generated form: the former name,
/// the operation, and a time in Unix seconds or ISO 8601.
#[must_use]
pub fn name_before_set_aside(name: &str) -> Option<&str> {
    let is_time = |text: &str| {
        text.parse::<u64>().is_ok()
            || text.replace(|c: char| c.is_ascii_digit(), "0") == "0000-00-00T00:00:00Z"
    };
    let mut parts = SET_ASIDE.iter().filter_map(|operation| name.rsplit_once(*operation));
    parts.find_map(|(former, time)| is_time(time).then_some(former))
}

/// A volume that has a description in the archive, with its past and present names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The volume's cluster and ID.
    pub volume_key: (ClusterId, VolumeId),
    /// The volume's newest description.
    pub description: VolumeDescription,
    /// The volume's names, oldest first.
    pub name_history: Vec<VolumeNameRecord>,
}

impl Entry {
    /// Returns the volume's most recent name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name_history.last().map_or(&self.description.name, |last| &last.name)
    }

    /// Whether both entries ever had the same name, as the timelines of one volume do.
    pub(crate) fn shares_name_with(&self, other: &Entry) -> bool {
        self.name_history.iter().any(|own| other.name_history.iter().any(|naming| naming.name == own.name))
    }

    /// Returns each of the volume's names with the time at which it was replaced, or `None` for the most recent name.
    pub fn name_periods(&self) -> impl Iterator<Item = (&VolumeNameRecord, Option<u64>)> {
        self.name_history
            .iter()
            .zip(self.name_history.iter().skip(1).map(|next| Some(next.named_at_micros)).chain([None]))
    }
}

/// The reason why a name does not resolve to exactly one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResolveError<'c> {
    /// No volume ever had the name.
    Unknown,
    /// The name could refer to any of these volumes.
    Ambiguous(Vec<&'c Entry>),
}

/// The list of volumes in an archive.
#[derive(Debug, Clone, Default)]
pub struct Catalog {
    /// The volumes, sorted by cluster and ID.
    pub volumes: Vec<Entry>,
    /// Set if some encrypted volumes were skipped because their archive key is missing or wrong.
    pub key_error: Option<ArchiveError>,
}

impl Catalog {
    /// Reads the volumes of one cluster with all their timelines, or of all clusters if `cluster` is `None`.
    ///
    /// `wanted` is the name or ID that the caller will resolve. A volume with a damaged description is an error only if `wanted`
    /// may refer to it. Otherwise it is left out.
    pub async fn read(
        archive: &dyn Archive,
        cluster: Option<ClusterId>,
        wanted: &str,
    ) -> Result<Catalog, DocumentError> {
        let mut all = list_volumes(archive).await?;
        all.retain(|of| cluster.is_none_or(|cluster| is_same_cluster(cluster, of.0)));
        let mut entries = stream::iter(all)
            .map(|of| async move { (of, read_entry(archive, of).await) })
            .buffered(MAX_CONCURRENT_REQUESTS);
        let mut catalog = Catalog::default();
        while let Some((of, entry)) = entries.next().await {
            match entry {
                Err(DocumentError::Archive(error)) if error.is_key_error() => catalog.key_error = Some(error),
                Err(error)
                    if error.corrupt_version().is_some() && !may_refer_to(archive, wanted, of).await? => {}
                entry => catalog.volumes.extend(entry?),
            }
        }
        Ok(catalog)
    }

    /// Returns the volume with this cluster and ID.
    #[must_use]
    pub fn get(&self, of: (ClusterId, VolumeId)) -> Option<&Entry> {
        self.volumes.iter().find(|entry| entry.volume_key == of)
    }

    /// Returns the volume that had the name `text` at time `at` (Unix time in microseconds; `None` means now). If no volume ever
    /// had that name, `text` is parsed as a volume ID.
    pub fn resolve(&self, text: &str, at: Option<u64>) -> Result<&Entry, ResolveError<'_>> {
        let had_name = |entry: &&Entry| entry.name_history.iter().any(|naming| naming.name == text);
        let holders: Vec<&Entry> = self.volumes.iter().filter(had_name).collect();
        if holders.is_empty() {
            let found = self.volumes.iter().filter(|entry| Some(entry.volume_key.1) == parse_volume_id(text));
            return single(found.collect());
        }
        if holders.iter().any(|entry| !is_same_cluster(entry.volume_key.0, holders[0].volume_key.0)) {
            return Err(ResolveError::Ambiguous(holders));
        }
        // The name of a volume that was set aside was generated for that one volume. It identifies
        // that volume even at times before the renaming, so ignore the time.
        let at = at.filter(|_| name_before_set_aside(text).is_none()).unwrap_or(u64::MAX);
        let periods = || {
            let all =
                holders.iter().flat_map(|entry| entry.name_periods().map(move |period| (*entry, period)));
            all.filter(|(_, (naming, _))| naming.name == text)
        };
        let covering = || {
            periods().filter(|(_, (naming, until))| {
                naming.named_at_micros <= at && until.is_none_or(|until| at < until)
            })
        };
        // Names are unique within a cluster. If several volumes claim this name, choose the one that was most
        // recently known to have it: the others must have been dropped.
        let seen = covering().filter_map(|(entry, (naming, _))| {
            Some((naming.observed_at_micros.filter(|seen| *seen <= at)?, entry))
        });
        if let Some((_, entry)) = seen.max_by_key(|(seen, _)| *seen) {
            return Ok(entry);
        }
        match periods().min_by_key(|(_, (naming, _))| naming.named_at_micros) {
            Some((first, (naming, _))) if at < naming.named_at_micros => Ok(first),
            _ if covering().next().is_none() => Err(ResolveError::Ambiguous(holders.clone())),
            _ => single(covering().map(|(entry, _)| entry).collect()),
        }
    }

    /// Returns the volume that clients reached under `name` at time `at`. This is normally `live`, which has
    /// the name now. After a rewind, it can be another volume with the same oldest ancestor. An unrelated
    /// dropped volume of that name is never returned.
    pub fn resolve_across_rewinds(
        &self,
        live: (ClusterId, VolumeId),
        name: &str,
        at: u64,
    ) -> Result<Option<&Entry>, ResolveError<'_>> {
        let Some(own) = self.get(live).filter(|own| own.name() == name) else { return Ok(self.get(live)) };
        match self.resolve(name, Some(at)) {
            // Another volume that still has the name was dropped, not replaced by a rewind.
            Ok(then) if self.are_related(then, own) && then.name() != name => Ok(Some(then)),
            Err(ResolveError::Ambiguous(mut candidates)) => {
                candidates.retain(|candidate| self.are_related(candidate, own));
                if candidates.len() > 1 { Err(ResolveError::Ambiguous(candidates)) } else { Ok(Some(own)) }
            }
            _ => Ok(Some(own)),
        }
    }

    /// Whether two volumes have the same oldest ancestor, on any of its timelines.
    fn are_related(&self, one: &Entry, other: &Entry) -> bool {
        let (one, other) = (self.root(one), self.root(other));
        one.1 == other.1 && is_same_cluster(one.0, other.0)
    }

    /// Returns the volume's oldest known ancestor.
    fn root(&self, entry: &Entry) -> (ClusterId, VolumeId) {
        let origin = |of: &(ClusterId, VolumeId)| {
            self.get(*of)?.description.origin.as_ref().map(|origin| (origin.cluster, origin.volume))
        };
        std::iter::successors(Some(entry.volume_key), origin)
            .take(self.volumes.len() + 1)
            .last()
            .unwrap_or(entry.volume_key)
    }
}

/// Whether `text` may be the ID or a name of a volume whose description is unreadable.
async fn may_refer_to(
    archive: &dyn Archive,
    text: &str,
    of: (ClusterId, VolumeId),
) -> Result<bool, DocumentError> {
    let stored =
        StoredNames::read(archive, of, archive.list(&volume_folder(of.0, of.1)).await?.objects).await?;
    let names_are_unknown = stored.names.is_empty() || stored.damage.is_some();
    Ok(stored.names.iter().any(|record| record.name == text)
        || parse_volume_id(text).map_or(names_are_unknown, |id| id == of.1))
}

fn single(found: Vec<&Entry>) -> Result<&Entry, ResolveError<'_>> {
    match found[..] {
        [] => Err(ResolveError::Unknown),
        [entry] => Ok(entry),
        _ => Err(ResolveError::Ambiguous(found)),
    }
}

/// Parses a volume ID: `17`, `id:17`, or the 16 hexadecimal digits of its folder name.
#[must_use]
pub fn parse_volume_id(text: &str) -> Option<VolumeId> {
    parse_hex_u64(text).or_else(|| text.strip_prefix("id:").unwrap_or(text).parse().ok()).map(VolumeId)
}

/// Reads the catalog entry of one volume. Returns `None` if the volume has no description.
pub async fn read_entry(
    archive: &dyn Archive,
    of: (ClusterId, VolumeId),
) -> Result<Option<Entry>, DocumentError> {
    let folder = archive.list(&volume_folder(of.0, of.1)).await?.objects;
    let Some(about) = read_newest_in::<VolumeDescription>(archive, &of, &folder).await? else {
        return Ok(None);
    };
    let mut names = StoredNames::read(archive, of, folder).await?.names;
    if names.is_empty() {
        names.push(VolumeNameRecord::from_description(&about.document));
    }
    Ok(Some(Entry { volume_key: of, description: about.document, name_history: names }))
}

#[cfg(test)]
mod tests;
