//! Tests the placement of encrypted volumes.

use sextant_redo::Feature;

use super::*;

/// Returns the first `of` nodes of each zone.
fn first_in_zones(state: &MetaState, of: usize) -> BTreeSet<NodeId> {
    let zone =
        |az: u16| state.nodes.iter().filter(move |(_, node)| node.az == AzId(az)).map(|(id, _)| *id).take(of);
    (0..3).flat_map(zone).collect()
}

fn create_encrypted(state: &mut MetaState, index: u64, name: &str) -> Result<VolumeInfo> {
    let (name, alive) = (name.to_owned(), all(state));
    let command = Command::CreateEncrypted { name, geometry: GEOMETRY, segments: SegmentLayout::Full, alive };
    match state.apply(index, &command).0? {
        Applied::Volume(volume) => Ok(volume),
        other => panic!("{other:?}"),
    }
}

fn members(volume: &VolumeInfo) -> BTreeSet<NodeId> {
    volume.pgs.iter().flat_map(|pg| &pg.members).map(|member| member.node).collect()
}

#[test]
fn copies_of_an_encrypted_volume_lie_on_nodes_that_encrypt() {
    let (mut state, mut index) = cluster(4);
    let mut apply = |state: &mut MetaState, command: Command| {
        index += 1;
        state.apply(index, &command).0
    };
    let refused = create_encrypted(&mut state, 100, "v").unwrap_err();
    assert!(refused.is_retryable() && refused.to_string().contains("encrypt"), "{refused}");
    assert!(state.encryption.is_empty() && state.volumes.is_empty());

    // The encrypting nodes already hold more segments, so placement by load alone would choose the other nodes.
    let three = first_in_zones(&state, 3);
    create(&mut state, 101, "plain").unwrap();
    for node in &three {
        apply(&mut state, Command::NodeEncrypts { node: *node }).unwrap();
    }
    let volume = create_encrypted(&mut state, 102, "v").unwrap();
    assert!(members(&volume).is_subset(&three), "{volume:?}");
    assert_eq!(create_encrypted(&mut state, 103, "v").unwrap(), volume, "asked again");
    for pg in 1..4 {
        let alive = all(&state);
        apply(&mut state, Command::AddPg { volume: volume.id, epoch: VolumeEpoch(0), pg: PgId(pg), alive })
            .unwrap();
    }
    let volume = state.volume_info(volume.id).unwrap();
    assert_eq!((volume.pgs.len(), members(&volume).is_subset(&three)), (4, true));

    // Replacement also uses only encrypting nodes. The first replacement takes the zone's spare encrypting node. The next finds
    // none, although an unencrypted node is available.
    let old = volume.pgs[0].members[0].node;
    let new = state.choose_replacement_node((volume.id, PgId(0)), old, &all(&state)).unwrap();
    assert!(three.contains(&new));
    let mut alive = all(&state);
    alive.remove(&new);
    assert!(
        state
            .choose_replacement_node((volume.id, PgId(0)), old, &alive)
            .unwrap_err()
            .to_string()
            .contains("encrypt")
    );
    assert!(apply(&mut state, Command::NodeEncrypts { node: NodeId(999) }).is_err());
}

#[test]
fn a_branch_of_an_encrypted_volume_lies_on_nodes_that_encrypt_from_its_beginning_on() {
    let (mut state, index) = cluster(4);
    let branch = |state: &MetaState, name: &str| match branches::command(name, 100, all(state)) {
        Command::CreateBranch { name, geometry, segments, origin, alive, .. } => {
            Command::CreateBranch { name, geometry, segments, origin, alive, encrypted: true }
        }
        other => panic!("{other}"),
    };
    let refused = state.apply(index + 1, &branch(&state, "b")).0.unwrap_err();
    assert!(refused.to_string().contains("encrypt") && state.encryption.is_empty(), "{refused}");
    let three = first_in_zones(&state, 2);
    for (at, node) in (index + 2..).zip(&three) {
        state.apply(at, &Command::NodeEncrypts { node: *node }).0.unwrap();
    }
    let command = branch(&state, "b");
    let Applied::Volume(made) = state.apply(index + 50, &command).0.unwrap() else { panic!("no volume") };
    assert_eq!(members(&made), three);
    assert!(state.encryption.volumes.contains(&made.id));
    assert!(command.required_level().supports(Feature::EncryptedBranches));
    let text = serde_json::to_string(&branches::command("b", 100, BTreeSet::new())).unwrap();
    assert!(!text.contains("encrypted"), "older builds read the others: {text}");
}

#[test]
fn a_plain_volume_becomes_encrypted_when_its_copies_are() {
    let (mut state, index) = cluster(2);
    let volume = create(&mut state, index, "v").unwrap();
    let refused = create_encrypted(&mut state, index + 1, "v").unwrap_err();
    assert!(!refused.is_retryable() && refused.to_string().contains("sextant volume encrypt"), "{refused}");
    let encrypt = Command::EncryptVolume { volume: volume.id };
    let nodes: Vec<NodeId> = all(&state).into_iter().collect();
    for (n, node) in nodes.iter().enumerate() {
        let refused = state.apply(index + 2, &encrypt).0.unwrap_err().to_string();
        assert!(
            refused.contains(&nodes[n..].iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")),
            "{refused}"
        );
        state.apply(index + 3, &Command::NodeEncrypts { node: *node }).0.unwrap();
    }
    state.apply(index + 4, &encrypt).0.unwrap();
    assert_eq!(create_encrypted(&mut state, index + 5, "v").unwrap().id, volume.id);
    let text = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<MetaState>(&text).unwrap(), state);
    let drop = Command::DropVolume { volume: volume.id, expected: VolumeEpoch(0) };
    state.apply(index + 6, &drop).0.unwrap();
    assert!(state.encryption.volumes.is_empty());
    state.encryption = EncryptionState::default();
    assert!(
        !serde_json::to_string(&state).unwrap().contains("encryption"),
        "as it was before there were any"
    );
}
