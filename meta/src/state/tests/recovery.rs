//! Tests how old metadata is noticed, and how the metadata is rebuilt.

use std::time::Duration;

use sextant_redo::{Lsn, SegmentId};

use super::*;
use crate::backup::{LogPosition, MetadataBackup, TERMS_PER_GENERATION};
use crate::rebuild::{Evidence, NodeInventory, VolumeOutline, reconcile};
use crate::region::RegionChange;
use crate::witness::{HeldSegment, Witnesses, contradiction};

const MAIN: VolumeId = VolumeId(20);

fn backup(state: &MetaState, index: u64) -> MetadataBackup {
    MetadataBackup::of(state, LogPosition { term: 1, index }, index)
}

/// Builds twelve nodes and an opened volume.
fn opened(layout: SegmentLayout, groups: u32) -> MetaState {
    let mut state = cluster(4).0;
    state.level = FeatureLevel::DISASTER_RECOVERY;
    create_of(&mut state, MAIN.0, "main", layout).unwrap();
    let epoch = grant(&mut state, 21, MAIN, 0).unwrap();
    let offers = vec![(all(&state), groups)];
    state.apply(22, &Command::AddGroups { volume: MAIN, epoch, first: PgId(0), offers }).0.unwrap();
    let members =
        state.volumes.values_mut().flat_map(|volume| &mut volume.pgs).flat_map(|pg| &mut pg.members);
    members.for_each(|member| member.created = true);
    state
}

/// Returns what the nodes of `state` would report if they had no backups.
fn inventories(state: &MetaState) -> Vec<NodeInventory> {
    let volume = &state.volumes[&MAIN];
    let inventory = |(node, record): (&NodeId, &NodeRecord)| {
        let segments = volume.pgs.iter().zip(0..).filter_map(|(group, pg)| {
            Some(HeldSegment {
                id: SegmentId { volume: MAIN, pg: PgId(pg) },
                kind: group.members.iter().find(|member| member.node == *node)?.kind,
                epoch: volume.epoch,
                membership: group.membership,
                scl: Lsn(100),
            })
        });
        let (record, segments) = (record.clone(), segments.collect());
        NodeInventory { cluster: ClusterId(7), node: *node, record, encrypts: false, backup: None, segments }
    };
    state.nodes.iter().map(inventory).collect()
}

fn seats(state: &MetaState) -> Vec<BTreeMap<NodeId, SegmentKind>> {
    let groups = state.volumes[&MAIN].pgs.iter();
    groups.map(|group| group.members.iter().map(|member| (member.node, member.kind)).collect()).collect()
}

#[test]
fn a_backup_is_compact_and_checked() {
    let state = opened(SegmentLayout::Full, 1000);
    let mut bytes = backup(&state, 30).encode().unwrap();
    assert!(bytes.len() < 10_000, "{}", bytes.len());
    assert!(MetadataBackup::decode(&bytes).unwrap().to_state() == state);
    bytes[100] ^= 1;
    assert!(MetadataBackup::decode(&bytes).is_err() && MetadataBackup::decode(&[]).is_err());
}

#[test]
fn each_kind_of_forgotten_change_is_noticed() {
    let old = opened(SegmentLayout::Full, 1);
    let (volume, epoch, alive) = (MAIN, VolumeEpoch(1), all(&old));
    let (member, membership) = (old.volumes[&MAIN].pgs[0].members[0].node, MembershipEpoch(1));
    let (name, segments) = ("other".to_owned(), SegmentLayout::Full);
    for command in [
        Command::RegisterNode { node: node(99, 0), cluster: None },
        Command::CreateVolume { name, geometry: GEOMETRY, segments, alive: alive.clone() },
        Command::Acquire { volume, expected: epoch, writer: writer("b") },
        Command::AddPg { volume, epoch, pg: PgId(1), alive: alive.clone() },
        Command::BeginReplacement { volume, pg: PgId(0), membership, old: member, automatic: true, alive },
        Command::Region { volume, change: RegionChange::Bound { rpo_ms: Some(0) } },
        Command::DropVolume { volume, expected: epoch },
    ] {
        let mut new = old.clone();
        new.apply(31, &command).0.unwrap();
        assert_eq!(contradiction(&backup(&new, 31), Some(&backup(&old, 30)), &[]), None, "{command}");
        // The restored group has overtaken the lost log with bookkeeping.
        let restored = MetadataBackup::of(&old, LogPosition { term: 5, index: 90 }, 30);
        assert!(contradiction(&restored, Some(&backup(&new, 31)), &[]).is_some(), "{command}");
        let mut nodes = inventories(&old);
        nodes[0].backup = Some(backup(&new, 31));
        let rebuilt = reconcile(&Evidence { nodes, survivor: Some(restored), ..Evidence::default() });
        assert!(rebuilt.unwrap().source.unwrap().contains("storage node"), "{command}");
    }
}

#[test]
fn an_epoch_needs_a_read_quorum_and_no_objection() {
    let (state, late) = (opened(SegmentLayout::Full, 1), Duration::from_secs(3600));
    let acquire = Command::Acquire { volume: MAIN, expected: VolumeEpoch(1), writer: writer("b") };
    let register = Command::RegisterNode { node: node(99, 0), cluster: None };
    let mut witnesses = Witnesses::new(Duration::ZERO);
    assert!(witnesses.permit(&state, &register, Duration::ZERO).is_err());
    assert_eq!(witnesses.permit(&state, &register, late), Ok(()));
    for member in &state.volumes[&MAIN].pgs[0].members[..3] {
        assert!(witnesses.permit(&state, &acquire, late).is_err());
        witnesses.record(member.node, None);
    }
    assert_eq!(witnesses.permit(&state, &acquire, late), Ok(()));
    witnesses.record(NodeId(77), Some("it lacks storage node 77".to_owned()));
    assert!(witnesses.permit(&state, &acquire, late).unwrap_err().contains("sextant meta rebuild"));
}

#[test]
fn an_objection_lapses_only_when_its_node_has_stopped_and_is_outvoted() {
    for (confirming, is_running, stands) in [(5, true, true), (5, false, false), (2, false, true)] {
        let mut witnesses = Witnesses::new(Duration::ZERO);
        (1..=confirming).for_each(|node| witnesses.record(NodeId(node), None));
        for second in 0..60 {
            if is_running || second == 0 {
                witnesses.record(NodeId(6), Some("it lacks volume 9".to_owned()));
            }
            // The leader itself was paused for the first hour.
            witnesses.pass_time(6, Duration::from_secs(3600 + second));
            if second < 10 {
                assert_eq!(witnesses.objection().unwrap().contains("stop storage node 6"), confirming == 5);
            }
        }
        assert_eq!(witnesses.objection().is_some(), stands);
    }
}

#[test]
fn a_rebuild_keeps_the_highest_generation_of_each_folder() {
    let old = opened(SegmentLayout::Full, 1);
    let (mut new, mut nodes) = (old.clone(), inventories(&old));
    let node = nodes[1].node;
    new.folders.entry(node).or_default().generation = 7;
    nodes[0].backup = Some(backup(&new, 31));
    let evidence = Evidence { nodes, survivor: Some(backup(&old, 90)), ..Evidence::default() };
    assert_eq!(reconcile(&evidence).unwrap().state.folder(node).generation, 7);
}

#[test]
fn newer_groups_and_volumes_are_derived_from_the_segments() {
    for layout in [SegmentLayout::Full, SegmentLayout::FullTail] {
        let (old, mut truth) = (backup(&opened(layout, 1), 30), opened(layout, 5));
        let epoch = grant(&mut truth, 40, MAIN, 1).unwrap();
        let nodes = inventories(&truth);
        assert!(nodes.iter().all(|node| contradiction(&old, None, &node.segments).is_some()));
        let mut bare = Evidence { nodes, ..Evidence::default() };
        let with_survivor = Evidence { survivor: Some(old.clone()), ..bare.clone() };
        let with_archive = Evidence { archived: Some(old.clone()), ..bare.clone() };
        assert!(reconcile(&bare).unwrap_err().to_string().contains("--volume 20="));
        let name = "main".to_owned();
        bare.outlines
            .insert(MAIN, VolumeOutline { name, geometry: GEOMETRY, origin: None, is_encrypted: false });
        for evidence in [bare, with_survivor, with_archive] {
            let rebuilt = reconcile(&evidence).unwrap();
            let volume = &rebuilt.state.volumes[&MAIN];
            assert_eq!((seats(&rebuilt.state), volume.segments), (seats(&truth), layout));
            assert!(volume.epoch > epoch && rebuilt.index > 1_000_000);
            let position =
                LogPosition { term: rebuilt.generation * TERMS_PER_GENERATION, index: rebuilt.index };
            let new = MetadataBackup::of(&rebuilt.state, position, rebuilt.index);
            assert!(
                evidence.nodes.iter().all(|node| contradiction(&new, Some(&old), &node.segments).is_none())
            );
            assert!(
                contradiction(&backup(&truth, 40), Some(&new), &[]).is_some(),
                "the old group is refused"
            );
        }
    }
}

#[test]
fn a_forgotten_replacement_seats_the_copy_with_more_log() {
    let before = opened(SegmentLayout::Full, 1);
    let (mut truth, old) = (before.clone(), before.volumes[&MAIN].pgs[0].members[0].node);
    let (membership, alive) = (MembershipEpoch(1), all(&truth));
    let begin =
        Command::BeginReplacement { volume: MAIN, pg: PgId(0), membership, old, automatic: true, alive };
    truth.apply(31, &begin).0.unwrap();
    let new = truth.volumes[&MAIN].pgs[0].replacements[0].new;
    let silent = truth.volumes[&MAIN].pgs[0].members[5].node;
    for behind in [old, new] {
        let mut nodes = inventories(&truth);
        nodes.retain(|node| node.node != silent);
        nodes.iter_mut().find(|node| node.node == behind).unwrap().segments[0].scl = Lsn(50);
        let evidence = Evidence { nodes, survivor: Some(backup(&before, 30)), ..Evidence::default() };
        let (rebuilt, mut expected) = (reconcile(&evidence).unwrap(), seats(&truth));
        expected[0].remove(&behind);
        assert_eq!((seats(&rebuilt.state), rebuilt.silent), (expected, BTreeSet::from([silent])));
        let group = &rebuilt.state.volumes[&MAIN].pgs[0];
        assert!(group.former.contains(&behind) && group.members.iter().all(|member| member.created));
    }
}
