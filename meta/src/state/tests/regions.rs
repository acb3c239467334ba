//! Tests the state changes of cross-region replication.

use sextant_redo::Lsn;

use super::*;
use crate::region::{FormerUpstream, RegionChange, Upstream};

fn upstream(cluster: u128, begins: Option<u64>) -> Upstream {
    Upstream {
        cluster: ClusterId(cluster),
        volume: VolumeId(5),
        name: "main".to_owned(),
        meta: vec![([127, 0, 0, 1], 5451).into()],
        archive: "file:/archive".to_owned(),
        begins: begins.map(Lsn),
        ends: false,
    }
}

fn follower(state: &mut MetaState, index: u64, name: &str, follows: Upstream) -> Result<VolumeInfo> {
    let (name, alive) = (name.to_owned(), all(state));
    let command = Command::CreateFollower {
        name,
        geometry: GEOMETRY,
        segments: SegmentLayout::Full,
        follows,
        alive,
        encrypted: false,
    };
    match state.apply(index, &command).0? {
        Applied::Volume(volume) => Ok(volume),
        other => panic!("{other:?}"),
    }
}

fn change(state: &mut MetaState, index: u64, volume: VolumeId, change: RegionChange) -> Result<VolumeInfo> {
    match state.apply(index, &Command::Region { volume, change }).0? {
        Applied::Volume(volume) => Ok(volume),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_copy_follows_until_its_engine_says_where_it_left() {
    let (mut state, index) = cluster(2);
    assert!(follower(&mut state, index, "copy", upstream(9, None)).is_err(), "a new one begins somewhere");
    let made = follower(&mut state, index, "copy", upstream(9, Some(700))).unwrap();
    assert_eq!(follower(&mut state, index + 1, "copy", upstream(9, Some(700))), Ok(made.clone()), "again");
    assert!(follower(&mut state, index + 1, "copy", upstream(9, Some(800))).is_err(), "another one");
    let epoch = grant(&mut state, index + 2, made.id, 0).unwrap();
    let leave = |epoch| RegionChange::Leave { epoch, lsn: Lsn(900) };
    let early = change(&mut state, index + 3, made.id, leave(VolumeEpoch(0)));
    assert_eq!(early, Err(MetaError::Fenced { current: epoch }));
    let asked = change(&mut state, index + 4, made.id, RegionChange::Promote).unwrap();
    assert!(asked.region.follows.is_some_and(|follows| follows.ends), "the engine has to agree");
    let left = change(&mut state, index + 5, made.id, leave(epoch)).unwrap().region;
    let here = FormerUpstream { cluster: ClusterId(9), volume: VolumeId(5), lsn: Lsn(900) };
    assert_eq!((left.follows, left.left), (None, Some(here)));
    assert!(change(&mut state, index + 6, made.id, RegionChange::Promote).is_ok(), "it is done");
}

#[test]
fn a_volume_with_data_follows_once_it_is_known_to_be_a_beginning() {
    let (mut state, index) = cluster(2);
    let volume = create(&mut state, index, "main").unwrap();
    assert!(change(&mut state, index + 1, volume.id, RegionChange::Promote).is_err(), "it follows none");
    let epoch = grant(&mut state, index + 2, volume.id, 0).unwrap();
    let bound = RegionChange::Bound { rpo_ms: Some(500) };
    change(&mut state, index + 3, volume.id, bound).unwrap();
    let follow = |cluster| RegionChange::Follow(upstream(cluster, Some(1)));
    let follows = change(&mut state, index + 4, volume.id, follow(9)).unwrap().region;
    assert_eq!(
        (follows.follows, follows.rpo_ms),
        (Some(upstream(9, None)), Some(500)),
        "nobody has looked yet"
    );
    let begins = RegionChange::Begins { epoch, lsn: Lsn(400) };
    change(&mut state, index + 5, volume.id, begins).unwrap();
    // The upstream's addresses may change without resetting the follower.
    let again = change(&mut state, index + 6, volume.id, follow(9)).unwrap();
    assert_eq!(again.region.follows, Some(upstream(9, Some(400))));
    assert!(change(&mut state, index + 7, volume.id, follow(8)).is_err(), "one at a time");
}

#[test]
fn the_need_for_a_follower_stays_with_the_name_until_a_promotion() {
    let (mut state, index) = cluster(2);
    let old = create(&mut state, index, "main").unwrap();
    let new = follower(&mut state, index + 1, "copy", upstream(9, Some(700))).unwrap();
    state.apply(index + 2, &Command::Followed { volume: old.id, is_followed: true }).0.unwrap();
    let exchange = Command::ExchangeNames { a: (old.id, old.epoch), b: (new.id, new.epoch) };
    state.apply(index + 3, &exchange).0.unwrap();
    assert_eq!(Vec::from_iter(state.followed.clone()), [new.id]);
    let leave = RegionChange::Leave { epoch: state.volumes[&new.id].epoch, lsn: Lsn(900) };
    change(&mut state, index + 4, new.id, leave).unwrap();
    assert!(state.followed.is_empty());
}
