//! Garbage collection of the objects in a protection group's archive folder.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use sextant_redo::{Lsn, NodeId};

use crate::archive::{Archive, ObjectInfo};
use crate::list::{self, DocumentError, RunList};
use crate::name::{Group, ObjectName};

/// How long a run list is retained after a newer one is published, in seconds, so that its readers can keep using it.
pub const LIST_RETENTION_SECS: u64 = 3600;

/// The age in seconds after which an unfinished upload is considered abandoned.
const UPLOAD_STAYS_S: u64 = 3600;

/// The number of objects of one group that are deleted concurrently.
const DELETES_AT_ONCE: usize = 8;

/// Returns the numbers of the run lists to retain: the newest, and every list that was the newest within the last hour.
#[must_use]
pub fn retained_lists(folder: &[ObjectInfo], now: u64) -> Vec<u64> {
    let list = |object: &ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::List { number }) => Some((number, object.modified)),
        _ => None,
    };
    let mut lists: Vec<_> = folder.iter().filter_map(list).collect();
    lists.sort_unstable();
    let followed_at = lists.iter().skip(1).map(|(_, modified)| *modified).chain([u64::MAX]);
    let stays = |followed_at: u64| followed_at.saturating_add(LIST_RETENTION_SECS) > now;
    let numbers = lists.iter().zip(followed_at).filter(|(_, followed_at)| stays(*followed_at));
    numbers.map(|((number, _), _)| *number).collect()
}

/// Returns the objects in a group's folder that may be deleted: expired lists, and runs that none of the retained `lists` names.
///
/// `keeper` is the archiving node that calls this. If another node wrote the newest list, nothing may be deleted. Otherwise, the
/// unlisted runs of other nodes can never be added to a list, so they are garbage. An unlisted run is spared if it is intended for
/// a list after the newest one, or if it is in `unfinished`, the runs that `keeper` is still writing.
#[must_use]
pub fn find_garbage(
    folder: &[ObjectInfo],
    lists: &BTreeMap<u64, RunList>,
    keeper: NodeId,
    unfinished: &BTreeSet<String>,
) -> Vec<String> {
    let Some((newest, list)) = lists.last_key_value() else { return Vec::new() };
    if list.keeper != keeper {
        return Vec::new();
    }
    let named: BTreeSet<_> = lists.values().flat_map(|list| &list.runs).map(|run| &run.object[..]).collect();
    let goes = |object: &&ObjectInfo| match ObjectName::parse(&object.name) {
        Some(ObjectName::List { number }) => number < *newest && !lists.contains_key(&number),
        Some(ObjectName::Run { number, .. }) => {
            number <= *newest && !named.contains(&object.name[..]) && !unfinished.contains(&object.name)
        }
        _ => false,
    };
    folder.iter().filter(goes).map(|object| object.name.clone()).collect()
}

/// Deletes the garbage in a group's folder, and returns the number of deleted objects. `now` is Unix time in seconds. `unfinished`
/// names the runs that this archiving node is writing or has not added to a list yet.
pub async fn delete_garbage(
    archive: &dyn Archive,
    group: &Group,
    keeper: NodeId,
    unfinished: &BTreeSet<String>,
    now: u64,
) -> Result<usize, DocumentError> {
    Ok(collect_garbage(archive, group, keeper, unfinished, now).await?.0)
}

/// Like [`delete_garbage`], but also returns whether no more garbage can arise before the next list.
pub async fn collect_garbage(
    archive: &dyn Archive,
    group: &Group,
    keeper: NodeId,
    unfinished: &BTreeSet<String>,
    now: u64,
) -> Result<(usize, bool), DocumentError> {
    // Base all decisions on a single folder listing. A run list published later can name only runs that are spared here, or runs
    // that are not in this listing.
    let folder = archive.list(&group.folder()).await?.objects;
    let (mut lists, mut unread) = (BTreeMap::new(), BTreeSet::new());
    // A list names only its predecessor's runs and those with its own number, so most lists need not be read.
    // Of consecutive ones the first two are, because a paused node may have taken the first number again.
    for numbers in retained_lists(&folder, now).chunk_by(|one, next| one + 1 == *next) {
        for (at, &number) in numbers.iter().enumerate() {
            let list = if at < 2 || at + 1 == numbers.len() {
                list::read::<RunList>(archive, group, number, &folder).await?
            } else {
                unread.insert(number);
                RunList::empty(keeper, Lsn::ZERO)
            };
            lists.insert(number, list);
        }
    }
    let mut garbage = find_garbage(&folder, &lists, keeper, unfinished);
    garbage.retain(|name| match ObjectName::parse(name) {
        Some(ObjectName::Run { number, .. }) => !unread.contains(&number),
        _ => true,
    });
    let deletes = stream::iter(&garbage).map(|name| async move { archive.delete(&group.object(name)).await });
    deletes.buffered(DELETES_AT_ONCE).try_collect::<()>().await?;
    let uploads = archive.discard_uploads(&group.folder(), now.saturating_sub(UPLOAD_STAYS_S)).await?;
    Ok((garbage.len() + uploads, lists.len() <= 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::list::RunInfo;

    fn object(name: impl ToString, modified: u64) -> ObjectInfo {
        ObjectInfo { name: name.to_string(), bytes: 1, modified }
    }

    fn run(number: u64) -> String {
        ObjectName::Run { number, from: Lsn(number), to: Lsn(number + 1), random: 0 }.to_string()
    }

    fn list(keeper: u64, runs: &[u64]) -> RunList {
        let mut list = RunList::empty(NodeId(keeper), Lsn::ZERO);
        for number in runs {
            let (from, to) = (Lsn(*number), Lsn(*number + 1));
            list.push(RunInfo { object: run(*number), from, to, seconds: None, bytes: 1, folds: 0 });
        }
        list
    }

    #[test]
    fn a_list_stays_for_an_hour_after_the_next_one() {
        let folder: Vec<_> = [(1, 0), (2, 100), (3, 9_000), (5, 9_100)]
            .map(|(number, modified)| object(ObjectName::List { number }, modified))
            .into();
        assert_eq!(retained_lists(&folder, 9_200), [2, 3, 5]);
        assert_eq!(retained_lists(&folder, 12_650), [3, 5]);
        assert_eq!(retained_lists(&folder, 1_000_000), [5]);
        assert!(retained_lists(&[], 0).is_empty());
    }

    #[test]
    fn what_no_list_names_goes_unless_it_may_still_be_named() {
        let mut folder: Vec<_> = (1..=6).map(|number| object(run(number), 0)).collect();
        folder.extend((3..=5).map(|number| object(ObjectName::List { number }, 0)));
        folder.push(object("somebody's notes", 0));
        let lists = BTreeMap::from([(4, list(9, &[1, 2])), (5, list(7, &[2]))]);
        let unfinished = BTreeSet::from([run(5)]);
        let list_3 = ObjectName::List { number: 3 }.to_string();
        assert_eq!(find_garbage(&folder, &lists, NodeId(7), &unfinished), [run(3), run(4), list_3]);
        // A node that is not the group's archiver deletes nothing, because the archiver may still add its unlisted runs to a list.
        assert!(find_garbage(&folder, &lists, NodeId(9), &unfinished).is_empty());
        assert!(find_garbage(&folder, &BTreeMap::new(), NodeId(7), &unfinished).is_empty());
    }
}
