//! Pins the ID types that a macro generates, which `.ci/exports` cannot see. A break fails the compilation.

use std::fmt::{Debug, Display};
use std::hash::Hash;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sextant_redo::{AzId, GeometryEpoch, Lsn, MembershipEpoch, NodeId, PageId, PgId, VolumeEpoch, VolumeId};

fn check<T: Copy + Ord + Hash + Default + Debug + Display + Serialize + DeserializeOwned>(seven: T) {
    assert_eq!(serde_json::to_string(&seven).unwrap(), "7");
    assert_eq!(seven.to_string(), "7");
}

#[test]
fn each_id_keeps_its_width_and_traits() {
    check(AzId(7u16));
    check(PgId(7u32));
    check(GeometryEpoch(7u64));
    check(Lsn(7u64));
    check(MembershipEpoch(7u64));
    check(NodeId(7u64));
    check(PageId(7u64));
    check(VolumeEpoch(7u64));
    check(VolumeId(7u64));
}
