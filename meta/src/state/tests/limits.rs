//! Tests how the limits of volumes change, and who inherits them.

use super::*;
use crate::backup::{LogPosition, MetadataBackup};
use crate::limits::LimitChange::{self, Size, WriteRate};
use crate::limits::VolumeLimits;

fn limit(state: &mut MetaState, name: &str, changes: &[LimitChange]) -> Result<Applied> {
    state.apply(1000, &Command::LimitVolume { name: name.to_owned(), changes: changes.to_vec() }).0
}

#[test]
fn limits_change_one_by_one_and_are_backed_up() {
    let (mut state, index) = cluster(2);
    create(&mut state, index, "main").unwrap();
    assert!(matches!(limit(&mut state, "other", &[Size(None)]), Err(MetaError::UnknownVolume { .. })));
    limit(&mut state, "main", &[Size(Some(1 << 30))]).unwrap();
    limit(&mut state, "main", &[WriteRate(Some(1 << 20))]).unwrap();
    assert!(limit(&mut state, "main", &[Size(None), WriteRate(Some(0))]).is_err());
    let backup = MetadataBackup::of(&state, LogPosition::default(), 0).encode().unwrap();
    let expected = VolumeLimits { size_bytes: Some(1 << 30), write_bytes_per_s: Some(1 << 20) };
    assert_eq!(MetadataBackup::decode(&backup).unwrap().to_state().limits["main"], expected);
    limit(&mut state, "main", &[Size(None), WriteRate(None)]).unwrap();
    assert!(state.limits.is_empty());
}

#[test]
fn a_branch_inherits_limits_and_they_stay_with_the_name_until_a_drop() {
    let (mut state, index) = cluster(2);
    let main = create(&mut state, index, "main").unwrap();
    limit(&mut state, "main", &[Size(Some(1 << 30))]).unwrap();
    let mut command = super::branches::command("child", 500, all(&state));
    if let Command::CreateBranch { origin, .. } = &mut command {
        (origin.cluster, origin.volume) = (state.cluster.unwrap(), main.id);
    }
    state.apply(index + 1, &command).0.unwrap();
    assert_eq!(state.limits["child"], state.limits["main"]);
    limit(&mut state, "child", &[Size(Some(2 << 30))]).unwrap();
    let exchange = Command::ExchangeNames { a: (main.id, main.epoch), b: (VolumeId(index + 1), main.epoch) };
    state.apply(index + 2, &exchange).0.unwrap();
    let expected = state.volumes[&main.id].epoch;
    state.apply(index + 3, &Command::DropVolume { volume: main.id, expected }).0.unwrap();
    assert_eq!((state.limits.len(), state.limits["main"].size_bytes), (1, Some(1 << 30)));
}
