//! Deletes abandoned timelines once all their times have left the retention window.
//!
//! Invariants:
//! - Timelines expire oldest first. The times of a deleted one would otherwise lead to its predecessor.
//! - The description is deleted first, so that no reader opens a partly deleted timeline.

use sextant_redo::{ClusterId, VolumeId};

use super::{delete_expired_marks, marked_lsns};
use crate::archive::{Archive, remove_folder};
use crate::catalog::read_entry;
use crate::list::DocumentError;
use crate::name::{ObjectName, volume_folder};
use crate::run::MICROS_PER_SECOND;
use crate::timeline::Timeline;
use crate::volume::VolumeHistory;

/// The number of objects that one call deletes, because its caller archives nothing meanwhile.
const OBJECTS_MAX: usize = 256;

/// Deletes the expired timelines of the volume whose first one is `first`. `origins` are those from which live
/// volumes read, and `now` is Unix time in seconds. Returns false if another call has more to delete.
pub async fn expire_timelines(
    archive: &dyn Archive,
    first: (ClusterId, VolumeId),
    origins: &[(ClusterId, VolumeId)],
    now: u64,
) -> Result<bool, DocumentError> {
    let all = Timeline::all_from(archive, first).await?;
    let [_, .., newest] = all[..] else { return Ok(true) };
    let Some(current) = read_entry(archive, newest.key).await? else { return Ok(true) };
    let mut budget = OBJECTS_MAX;
    for (Timeline { key, .. }, next) in all.iter().copied().zip(&all[1..]) {
        let folder = volume_folder(key.0, key.1);
        let objects = archive.list(&folder).await?.objects;
        if objects.is_empty() {
            continue;
        }
        delete_expired_marks(archive, key, &objects, now).await?;
        let entry = read_entry(archive, key).await?;
        let entry = entry.as_ref().unwrap_or(&current);
        // The store's clock is a second witness of the time at which the next timeline began.
        let later = archive.list(&volume_folder(next.key.0, next.key.1)).await?.objects;
        let stored = later.iter().map(|object| object.modified).min().unwrap_or(now);
        let window_s = u64::from(entry.description.window_h.max(current.description.window_h)) * 3600;
        // Without a common name, the ID was issued again, and this is the only backup of another volume.
        let is_needed = now.saturating_sub(window_s) <= stored.max(next.since_micros / MICROS_PER_SECOND)
            || origins.contains(&key)
            || !marked_lsns(&objects).is_empty()
            || !entry.shares_name_with(&current);
        if is_needed || !is_restorable(archive, newest).await {
            break;
        }
        for object in &objects {
            if matches!(ObjectName::parse(&object.name), Some(ObjectName::About { .. })) {
                archive.delete(&format!("{folder}/{}", object.name)).await?;
            }
        }
        if !remove_folder(archive, &folder, &mut budget).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

async fn is_restorable(archive: &dyn Archive, timeline: Timeline) -> bool {
    let Ok(history) = VolumeHistory::open(archive, timeline.key).await else { return false };
    history.first().list().whole.is_some_and(|whole| history.check_restorable(whole).is_ok())
}
