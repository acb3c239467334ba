//! Tests branches and name swaps, and checks their invariants in random command sequences.

use sextant_redo::{BranchCopyMode, Lsn};

use super::*;
use crate::Origin;

fn origin(lsn: u64) -> Origin {
    let archive = "file:/archive".to_owned();
    Origin {
        archive,
        cluster: ClusterId(7),
        volume: VolumeId(5),
        lsn: Lsn(lsn),
        copying: BranchCopyMode::All,
    }
}

pub(super) fn command(name: &str, lsn: u64, alive: BTreeSet<NodeId>) -> Command {
    let (name, origin) = (name.to_owned(), origin(lsn));
    Command::CreateBranch {
        name,
        geometry: GEOMETRY,
        segments: SegmentLayout::Full,
        origin,
        alive,
        encrypted: false,
    }
}

/// Redirects a name swap to two existing volumes, usually at their current epochs.
pub(super) fn target_existing_volumes(state: &MetaState, command: &mut Command) {
    let Command::ExchangeNames { a, b } = command else { return };
    for known in [a, b] {
        let at = known.0.0 as usize % (state.volumes.len() + 1);
        if let Some((id, volume)) = state.volumes.iter().nth(at) {
            let epoch = if known.1.0 == 5 { known.1 } else { volume.epoch };
            *known = (*id, epoch);
        }
    }
}

/// Checks the branch and name invariants between the states before and after one command.
pub(super) fn check_step(before: &MetaState, after: &MetaState, command: &Command) {
    let names: BTreeSet<&str> = after.volumes.values().map(|volume| volume.name.as_str()).collect();
    assert_eq!(names.len(), after.volumes.len(), "names are unique");
    for (id, old) in &before.volumes {
        let Some(new) = after.volumes.get(id) else { continue };
        let exchanged = matches!(command, Command::ExchangeNames { a, b } if [a.0, b.0].contains(id));
        assert!(old.name == new.name || exchanged, "{id:?} renamed by {command}");
        if old.name != new.name {
            assert!(new.epoch > old.epoch && new.writer.is_none());
            assert_eq!(new.lease_holder(), old.lease_holder(), "its lease may run still");
        }
        let forgotten =
            matches!(command, Command::ForgetOrigin { volume, epoch } if (volume, epoch) == (id, &old.epoch));
        let done = old.origin.clone().map(|origin| Origin { copying: BranchCopyMode::Done, ..origin });
        assert!(old.origin == new.origin || (forgotten && new.origin == done));
        // The epoch seen under a name never decreases while a volume has that name.
        let named = after.volume_id_by_name(&old.name).map(|id| after.volumes[&id].epoch);
        assert!(named.is_some_and(|epoch| epoch >= old.epoch), "{} by {command}", old.name);
    }
}

fn branch(state: &mut MetaState, index: u64, name: &str, lsn: u64) -> Result<VolumeInfo> {
    let command = command(name, lsn, all(state));
    match state.apply(index, &command).0? {
        Applied::Volume(volume) => Ok(volume),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_branch_is_made_once_and_takes_no_name_from_another_volume() {
    let (mut state, index) = cluster(2);
    create(&mut state, index, "main").unwrap();
    let made = branch(&mut state, index + 1, "new", 500).unwrap();
    assert_eq!((made.id, &made.origin, made.pgs.len()), (VolumeId(index + 1), &Some(origin(500)), 1));
    assert_eq!(branch(&mut state, index + 2, "new", 500).unwrap(), made, "the same call again");
    let before = state.clone();
    for (name, lsn, why) in [("new", 501, "LSN 500"), ("main", 500, "already exists;")] {
        let refused = branch(&mut state, index + 3, name, lsn).unwrap_err();
        assert!(!refused.is_retryable() && refused.to_string().contains(why), "{refused}");
    }
    let nameless = Origin { archive: String::new(), ..origin(1) };
    let (name, alive) = ("other".to_owned(), all(&state));
    let nowhere = Command::CreateBranch {
        name,
        geometry: GEOMETRY,
        segments: SegmentLayout::Full,
        origin: nameless,
        alive,
        encrypted: false,
    };
    assert!(matches!(state.apply(index + 4, &nowhere).0, Err(MetaError::Refused { .. })));
    assert_eq!(state, before);
}

#[test]
fn only_the_newest_writer_says_that_it_has_all_pages() {
    let (mut state, index) = cluster(2);
    let volume = branch(&mut state, index, "new", 500).unwrap().id;
    grant(&mut state, index + 1, volume, 0).unwrap();
    let forget = |epoch| Command::ForgetOrigin { volume, epoch: VolumeEpoch(epoch) };
    assert_eq!(state.apply(index + 2, &forget(0)).0, Err(MetaError::Fenced { current: VolumeEpoch(1) }));
    assert_eq!(state.without_origin((volume, VolumeEpoch(1))), Ok(None));
    for _ in 0..2 {
        let Ok(Applied::Volume(told)) = state.apply(index + 3, &forget(1)).0 else { panic!("refused") };
        assert_eq!(told.origin, Some(Origin { copying: BranchCopyMode::Done, ..origin(500) }));
    }
    assert_eq!(branch(&mut state, index + 4, "new", 500).unwrap().id, volume, "still the same");
    assert!(state.without_origin((volume, VolumeEpoch(1))).unwrap().is_some());
    let plain = create(&mut state, index + 5, "plain").unwrap();
    assert!(!serde_json::to_string(&plain).unwrap().contains("origin"), "as it was before there were any");
}

#[test]
fn names_are_exchanged_in_one_step_that_fences_both_writers() {
    let (mut state, index) = cluster(2);
    let main = create(&mut state, index, "main").unwrap().id;
    let new = branch(&mut state, index + 1, "new", 500).unwrap().id;
    for (at, expected) in [(2, 0), (3, 1), (4, 2)] {
        grant(&mut state, index + at, main, expected).unwrap();
    }
    let exchange = |a: (VolumeId, u64), b: (VolumeId, u64)| Command::ExchangeNames {
        a: (a.0, VolumeEpoch(a.1)),
        b: (b.0, VolumeEpoch(b.1)),
    };
    let before = state.clone();
    let late = state.apply(index + 5, &exchange((main, 2), (new, 0))).0;
    assert_eq!(late, Err(MetaError::Fenced { current: VolumeEpoch(3) }), "it was granted meanwhile");
    assert!(matches!(
        state.apply(index + 5, &exchange((main, 3), (main, 3))).0,
        Err(MetaError::Refused { .. })
    ));
    let nobody = state.apply(index + 5, &exchange((main, 3), (VolumeId(999), 0))).0;
    assert_eq!(nobody, Err(MetaError::UnknownVolumeId { id: VolumeId(999) }));
    assert_eq!(state, before);

    let asked = exchange((main, 3), (new, 0));
    assert_eq!(state.apply(index + 6, &asked).0, Ok(Applied::Done));
    let named = |state: &MetaState| ["main", "new"].map(|name| state.volume_id_by_name(name).unwrap());
    assert_eq!(named(&state), [new, main]);
    for id in [main, new] {
        let volume = state.volume(id).unwrap();
        assert_eq!((volume.epoch, &volume.writer), (VolumeEpoch(4), &None));
    }
    assert_eq!((state.volumes[&main].lease_holder(), state.volumes[&new].lease_holder()), (Some("a"), None));
    assert_eq!(state.apply(index + 7, &asked).0, Ok(Applied::Done), "the first answer may have been lost");
    assert_eq!(named(&state), [new, main]);

    grant(&mut state, index + 8, new, 4).unwrap();
    assert_eq!(state.apply(index + 9, &asked).0, Ok(Applied::Done), "even if somebody writes since");
    let release = Command::Release { volume: new, instance: "a".to_owned(), epoch: VolumeEpoch(5) };
    state.apply(index + 10, &release).0.unwrap();
    assert_eq!(state.volumes[&new].lease_holder(), None, "given back");
    state.apply(index + 11, &exchange((new, 5), (main, 4))).0.unwrap();
    assert_eq!(named(&state), [main, new], "and back");
    assert_eq!(state.volumes[&main].lease_holder(), Some("a"), "which has not given its lease back yet");
}
