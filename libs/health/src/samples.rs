//! Sample status reports for tests of the output.

use sextant_meta::{PgInfo, Replacement};
use sextant_redo::{
    AzId, ClusterId, GeometryEpoch, Lsn, MembershipEpoch, NodeId, PgId, SegmentKind, SegmentLayout,
    VolumeEpoch, VolumeId,
};

use super::report::{Leftover, Member, Node, PgStatus, Report, Segment, Space, Volume, Writer};

pub fn pg(up: usize) -> PgStatus {
    let segment = |index: usize| Segment {
        node: NodeId(index as u64 + 1),
        az: AzId(index as u16 / 2),
        kind: if index.is_multiple_of(2) { SegmentKind::Full } else { SegmentKind::Tail },
        epoch: (index < up).then_some(VolumeEpoch(3)),
        scl: (index < up).then_some(Lsn(700)),
        takes_log: index < up,
        stalled_s: None,
        is_copying: false,
        is_missing: false,
        error: (index >= up).then(|| "connection refused".to_owned()),
    };
    PgStatus::new(&info(vec![]), (0..6).map(segment).collect())
}

pub fn info(replacements: Vec<Replacement>) -> PgInfo {
    let member = |index: u64| sextant_meta::Member {
        node: NodeId(index + 1),
        az: AzId(index as u16 / 2),
        addr: "127.0.0.1:1".parse().expect("address"),
        created: true,
        kind: sextant_redo::SegmentKind::Full,
    };
    let members = (0..6 + replacements.len() as u64).map(member).collect();
    PgInfo { pg: PgId(0), membership: MembershipEpoch(1), members, replacements, former: Vec::new() }
}

pub fn report() -> Report {
    Report {
        cluster: ClusterId(0xabc),
        leader: Some(2),
        term: 5,
        members: vec![member(2, true), member(3, true)],
        nodes: vec![node()],
        volumes: vec![volume(pg(4))],
        leftovers: vec![Leftover { node: NodeId(5), volume: VolumeId(8), pg: PgId(1) }],
        standbys: Vec::new(),
        problems: Vec::new(),
        notices: Vec::new(),
        observations: Default::default(),
    }
}

pub fn member(id: u64, alive: bool) -> Member {
    let error = (!alive).then(|| "connection refused".to_owned());
    let address = ([127, 0, 0, 1], 5450 + id as u16).into();
    let silent_s = Some(if alive { 0 } else { 90 });
    Member {
        id,
        address,
        joining: false,
        alive,
        silent_s,
        lag_entries: None,
        disk: None,
        problem: None,
        error,
    }
}

pub fn node() -> Node {
    Node {
        id: NodeId(5),
        az: AzId(1),
        address: "127.0.0.1:5460".parse().expect("address"),
        http: "127.0.0.1:5461".parse().expect("address"),
        encrypted: true,
        draining: false,
        maintenance_s: None,
        alive: true,
        silent_s: Some(0),
        takes_log: Some(true),
        is_full: false,
        is_hung: false,
        drives_down: Vec::new(),
        has_archive: Some(true),
        problem: None,
        problem_s: None,
        space: Some(Space { log_bytes: 64 << 20, page_bytes: 20 << 20, page_free_bytes: 3 << 20 }),
        disk: None,
        archive_problems: Vec::new(),
        damaged_log_files: Some(0),
        error: None,
    }
}

pub fn volume(pg: PgStatus) -> Volume {
    Volume {
        id: VolumeId(9),
        name: "main".into(),
        epoch: VolumeEpoch(3),
        geometry_epoch: GeometryEpoch(1),
        segments: SegmentLayout::FullTail,
        encrypted: true,
        writer: Some(Writer {
            instance: "engine-1".into(),
            address: "127.0.0.1:5440".into(),
            http: "127.0.0.1:5490".into(),
            epoch: VolumeEpoch(3),
            tier: Some(1),
            alive: true,
            silent_s: Some(0),
            vdl: Some(Lsn(712)),
            connections: Some(3),
            admission: Default::default(),
            open_to_all: None,
            broken_definitions: Vec::new(),
            oldest_transaction: None,
            region_problem: None,
            region_lag_s: None,
            is_caretaker: false,
            commit_wait_s: 0,
            region_wait_s: 0,
            read_error: None,
            lacks_follower: false,
            follower_gone_s: None,
            follower_lag_s: None,
            error: None,
        }),
        paused: None,
        unserved: None,
        restorable: None,
        pgs: vec![pg],
    }
}
