//! Tests name resolution across rewinds, dropped volumes, and archives written by older builds.

use sextant_redo::{BranchCopyMode, Geometry, Lsn, Origin, SegmentLayout, VolumeEpoch};

use super::*;
use crate::archive::MemoryArchive;
use crate::list::{DESCRIPTION_FORMAT, DescriptionTimestamp, publish, publish_description};
use crate::testing::block_on;

const CLUSTER: ClusterId = ClusterId(9);
const LEFT: &str = "main.before-rewind-1";

fn about(name: &str, origin: Option<u64>) -> VolumeDescription {
    let origin = origin.map(|volume| Origin {
        archive: "here".into(),
        cluster: CLUSTER,
        volume: VolumeId(volume),
        lsn: Lsn(5),
        copying: BranchCopyMode::All,
    });
    let (geometry, segments) = (Geometry::DEFAULT, SegmentLayout::Full);
    VolumeDescription {
        format: DESCRIPTION_FORMAT,
        name: name.into(),
        geometry,
        segments,
        window_h: 24,
        origin,
    }
}

/// Records the volume's description at time `micros`, which also serves as its epoch.
fn see(archive: &MemoryArchive, volume: u64, about: &VolumeDescription, micros: u64, is_new_name: bool) {
    let sighting = DescriptionTimestamp { unix_micros: micros, epoch: VolumeEpoch(micros), is_new_name };
    block_on(publish_description(archive, (CLUSTER, VolumeId(volume)), about, sighting, &[]))
        .expect("recorded");
}

/// Resolves a name to a volume ID, or returns the candidate IDs as the error.
fn resolve(archive: &MemoryArchive, text: &str, at: Option<u64>) -> Result<u64, Vec<u64>> {
    match block_on(Catalog::read(archive, None, text)).expect("readable").resolve(text, at) {
        Ok(entry) => Ok(entry.volume_key.1.0),
        Err(ResolveError::Unknown) => Err(Vec::new()),
        Err(ResolveError::Ambiguous(all)) => Err(all.iter().map(|entry| entry.volume_key.1.0).collect()),
    }
}

#[test]
fn a_name_follows_a_rewind_and_its_undo() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("main", None), 10, false);
    see(&archive, 2, &about("main", Some(1)), 20, true);
    see(&archive, 1, &about(LEFT, None), 20, true);
    assert_eq!(resolve(&archive, "main", None), Ok(2));
    see(&archive, 1, &about("main", None), 30, true);
    see(&archive, 2, &about(LEFT, Some(1)), 30, true);
    // A storage node that fetched the name before the rewind was undone reports that stale name afterwards.
    see(&archive, 2, &about("main", Some(1)), 25, false);
    for (at, volume) in [(Some(5), 1), (Some(19), 1), (Some(20), 2), (Some(29), 2), (Some(30), 1), (None, 1)]
    {
        assert_eq!(resolve(&archive, "main", at), Ok(volume), "{at:?}");
    }
    assert_eq!(resolve(&archive, LEFT, Some(25)), Ok(2));
    for id in ["2", "id:2", "0000000000000002"] {
        assert_eq!(resolve(&archive, id, None), Ok(2));
    }
    assert_eq!(resolve(&archive, "other", None), Err(vec![]));
}

#[test]
fn a_name_that_is_used_again_leads_to_the_dropped_volume_only_for_a_restore() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("main", None), 10, false);
    see(&archive, 2, &about("main", None), 20, false);
    assert_eq!((resolve(&archive, "main", Some(15)), resolve(&archive, "main", None)), (Ok(1), Ok(2)));
    let (catalog, live) =
        (block_on(Catalog::read(&archive, None, "main")).expect("readable"), (CLUSTER, VolumeId(2)));
    assert_eq!(catalog.resolve_across_rewinds(live, "main", 15), Ok(catalog.get(live)));
}

#[test]
fn a_name_that_older_builds_left_with_two_volumes_is_ambiguous() {
    let archive = MemoryArchive::new();
    let old = |volume, about| block_on(publish(&archive, &(CLUSTER, VolumeId(volume)), 1, &about));
    assert_eq!(old(1, about("main", None)), Ok(true));
    assert_eq!(resolve(&archive, "main", None), Ok(1));
    assert_eq!(old(2, about("main", Some(1))), Ok(true));
    assert_eq!(resolve(&archive, "main", None), Err(vec![1, 2]));
    // After the upgrade the current name resolves, but past times are still ambiguous.
    see(&archive, 1, &about("main", None), 50, false);
    see(&archive, 2, &about(LEFT, Some(1)), 50, false);
    assert_eq!(
        (resolve(&archive, "main", None), resolve(&archive, "main", Some(40))),
        (Ok(1), Err(vec![1, 2]))
    );
}

#[test]
fn swaps_that_the_archive_missed_are_inserted_once() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("main", None), 10, false);
    see(&archive, 2, &about("main", Some(1)), 21, true);
    see(&archive, 1, &about(LEFT, None), 21, true);
    // The name swaps at times 30 and 40 were not recorded in the archive, but the one at time 50 was.
    see(&archive, 1, &about("main", None), 50, true);
    see(&archive, 2, &about(LEFT, Some(1)), 50, true);
    for (volume, origin, [first, second]) in
        [(1, None, [LEFT, "main"]), (2, Some(1), ["main", LEFT])].repeat(2)
    {
        let swaps = [(first, 20), (second, 30), (first, 40), (second, 50)];
        let swaps = swaps.map(|(name, at)| (name.to_owned(), VolumeEpoch(at), at));
        let now = DescriptionTimestamp { unix_micros: 60, epoch: VolumeEpoch(60), is_new_name: false };
        block_on(publish_description(
            &archive,
            (CLUSTER, VolumeId(volume)),
            &about(second, origin),
            now,
            &swaps,
        ))
        .expect("recorded");
    }
    assert_eq!([15, 25, 35, 45, 55].map(|at| resolve(&archive, "main", Some(at))), [1, 2, 1, 2, 1].map(Ok));
    let catalog = block_on(Catalog::read(&archive, None, "main")).expect("readable");
    assert_eq!(catalog.volumes.iter().map(|entry| entry.name_history.len()).collect::<Vec<_>>(), [5, 4]);
}

#[test]
fn damaged_names_affect_no_other_volume_and_are_replaced() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("other", None), 10, false);
    see(&archive, 2, &about("first", None), 10, false);
    see(&archive, 2, &about("second", None), 20, true);
    archive.corrupt(&archive.names().pop().expect("the newest names of volume 2"), |bytes| bytes.truncate(9));
    assert_eq!(
        ["other", "2", "second"].map(|name| resolve(&archive, name, None)),
        [Ok(1), Ok(2), Err(vec![])]
    );
    see(&archive, 2, &about("second", None), 30, false);
    assert_eq!((resolve(&archive, "second", None), resolve(&archive, "first", Some(15))), (Ok(2), Ok(2)));
}

#[test]
fn a_damaged_description_fails_only_requests_for_its_volume() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("other", None), 10, false);
    see(&archive, 2, &about("main", None), 10, false);
    archive.corrupt(&archive.names()[0], |bytes| bytes.truncate(9));
    let is_read = |text| block_on(Catalog::read(&archive, None, text)).is_ok();
    assert_eq!(["main", "id:2", "other", "id:1"].map(is_read), [true, true, false, false]);
}

#[test]
fn a_dropped_clone_is_not_the_past_of_a_new_clone_with_its_name() {
    let archive = MemoryArchive::new();
    see(&archive, 1, &about("main", None), 10, false);
    see(&archive, 2, &about("test", Some(1)), 20, true);
    see(&archive, 3, &about("test", Some(1)), 30, true);
    let (catalog, live) =
        (block_on(Catalog::read(&archive, None, "test")).expect("readable"), (CLUSTER, VolumeId(3)));
    assert_eq!(catalog.resolve_across_rewinds(live, "test", 25), Ok(catalog.get(live)));
}
