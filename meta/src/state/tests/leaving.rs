//! Tests draining and removing storage nodes.

use super::*;

fn drain(node: NodeId, drains: bool) -> Command {
    Command::DrainNode { node, drains }
}

#[test]
fn a_draining_node_gets_no_copies_unless_nobody_else_can() {
    let (mut state, index) = cluster(3);
    let volume = create(&mut state, index, "v").unwrap();
    grant(&mut state, index + 1, volume.id, 0).unwrap();
    let members: BTreeSet<NodeId> = volume.pgs[0].members.iter().map(|member| member.node).collect();
    let old = volume.pgs[0].members[0].node;
    let az = state.nodes[&old].az;
    let spare = *state.nodes.iter().find(|(id, node)| node.az == az && !members.contains(id)).unwrap().0;
    let succeeds = |state: &MetaState| state.choose_replacement_node((volume.id, PgId(0)), old, &all(state));
    assert_eq!(succeeds(&state), Ok(spare));
    state.apply(index + 2, &drain(spare, true)).0.unwrap();
    assert!(matches!(succeeds(&state), Err(MetaError::NotEnoughNodes { .. })));

    // The draining node has the fewest segments, so it would otherwise be the first choice.
    let add = |state: &mut MetaState, pg: u32, alive: BTreeSet<NodeId>| {
        let add = Command::AddPg { volume: volume.id, epoch: VolumeEpoch(1), pg: PgId(pg), alive };
        let Ok(Applied::Volume(grown)) = state.apply(index + 2 + u64::from(pg), &add).0 else {
            panic!("refused")
        };
        grown.pgs[pg as usize].members.iter().any(|member| member.node == spare)
    };
    let alive = all(&state);
    assert!(!add(&mut state, 1, alive.clone()));
    let without = alive.iter().copied().filter(|node| *node != old).collect();
    assert!(add(&mut state, 2, without), "a volume must be able to grow");
    state.apply(index + 9, &drain(spare, false)).0.unwrap();
    assert!(state.leaving.is_empty() && add(&mut state, 3, alive));
}

#[test]
fn a_node_is_removed_once_it_holds_nothing_and_never_comes_back() {
    let (mut state, index) = cluster(3);
    let volume = create(&mut state, index, "v").unwrap();
    let members: BTreeSet<NodeId> = volume.pgs[0].members.iter().map(|member| member.node).collect();
    let holds = *members.first().unwrap();
    let before = state.clone();
    let refused = state.apply(index + 1, &Command::RemoveNode { node: holds }).0.unwrap_err().to_string();
    assert!(refused.contains("group 0 of volume \"v\"") && refused.contains("node drain"), "{refused}");
    let unknown = Command::RemoveNode { node: NodeId(999) };
    assert_eq!(state.apply(index + 1, &unknown).0, Err(MetaError::UnknownNode { node: NodeId(999) }));
    assert_eq!(state, before);

    let spare = all(&state).into_iter().find(|node| !members.contains(node)).unwrap();
    let record = state.nodes[&spare].clone();
    state.apply(index + 2, &drain(spare, true)).0.unwrap();
    for _ in 0..2 {
        assert_eq!(state.apply(index + 3, &Command::RemoveNode { node: spare }).0, Ok(Applied::Done));
    }
    assert!(!state.nodes.contains_key(&spare) && state.leaving.draining.is_empty());
    assert!(state.node(spare).unwrap_err().to_string().contains("was removed"));
    let again = Command::RegisterNode { node: record, cluster: None };
    assert!(state.apply(index + 4, &again).0.unwrap_err().to_string().contains("empty folder"));
    let text = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<MetaState>(&text).unwrap(), state);
}
