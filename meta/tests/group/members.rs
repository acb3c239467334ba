//! Tests adding, removing, replacing and moving metadata members while the group is serving.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_meta::{ClusterView, MemberChange, MetaClient, MetaConfig, MetaError};
use sextant_node::testing::reserve_address;
use sextant_redo::{Geometry, SegmentLayout};
use sextant_testkit::eventually;
use tokio::time::sleep;

use crate::harness::{Cluster, Running, start_released};

const GEOMETRY: Geometry = Geometry { pages_per_pg: 64 };

fn ids(view: &ClusterView) -> Vec<u64> {
    view.members.iter().map(|member| member.id).collect()
}

/// Returns the configuration of a new member whose `peers` are the given members and itself.
fn newcomer(cluster: &Cluster, id: u64, peers: &[u64]) -> MetaConfig {
    let own = reserve_address();
    let mut known: BTreeMap<u64, SocketAddr> = peers.iter().map(|id| (*id, cluster.peers[id])).collect();
    known.insert(id, own);
    MetaConfig { id, listen: own, data: cluster.folder(id), peers: known, ..cluster.config(peers[0]) }
}

async fn change(client: &MetaClient, wanted: MemberChange) -> ClusterView {
    let plan = client.change_members(wanted, false).await.unwrap();
    eventually("the members change", || async {
        let view = client.cluster().await.ok()?;
        let settled = view.members.iter().all(|member| !member.joining && !member.leaving);
        (settled && ids(&view) == plan.after).then_some(view)
    })
    .await
}

fn reason(error: &MetaError) -> String {
    assert!(matches!(error, MetaError::Refused { .. } | MetaError::Fatal { .. }), "{error:?}");
    error.to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_member_is_replaced_and_its_folder_comes_back_in_vain() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    client.create_volume("before", GEOMETRY, SegmentLayout::Full).await.unwrap();
    let leader = client.cluster().await.unwrap().leader.unwrap();
    let lost = cluster.ids().into_iter().find(|id| *id != leader).unwrap();
    cluster.kill(lost).await;

    // The new member's configuration also lists the dead member, and it must not wait for that member.
    let config = newcomer(&cluster, 4, &[1, 2, 3]);
    let addr = config.listen;
    let _joins = start_released(config).await;
    let add = MemberChange::Add { id: 4, addr, replaces: Some(lost) };
    let planned = eventually("the new member answers, and the lost one is missed", || async {
        client.change_members(add.clone(), true).await.ok().filter(|plan| plan.silent == [lost])
    })
    .await;
    assert_eq!(planned.before, [1, 2, 3]);
    assert_eq!(ids(&client.cluster().await.unwrap()), [1, 2, 3], "a plan changes nothing");
    let view = change(&client, add).await;
    assert!(ids(&view).contains(&4) && !ids(&view).contains(&lost));
    assert_eq!(view.volumes.len(), 1);

    // The new member is a voter: it forms a quorum with one other member.
    let other = cluster.ids().into_iter().find(|id| *id != leader && *id != lost).unwrap();
    cluster.kill(other).await;
    client.create_volume("after", GEOMETRY, SegmentLayout::Full).await.unwrap();
    cluster.start(other).await;

    let mut back = Running::start(cluster.config(lost));
    let told = back.outcome().await.unwrap_err();
    assert!(reason(&told).contains(&format!("member {lost} was removed")), "{told}");
    let again = MemberChange::Add { id: lost, addr, replaces: None };
    let refused = client.change_members(again, false).await.unwrap_err();
    assert!(reason(&refused).contains("nothing was changed"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_come_and_go_and_the_leader_may_be_one_of_them() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (id, _, _beats) = cluster.with_nodes().await;
    let config = newcomer(&cluster, 7, &[1, 2]);
    let addr = config.listen;
    let _joins = start_released(config).await;
    let add = MemberChange::Add { id: 7, addr, replaces: None };
    eventually("the new member answers", || async { client.change_members(add.clone(), true).await.ok() })
        .await;
    assert_eq!(ids(&change(&client, add).await), [1, 2, 3, 7]);

    let leader = client.cluster().await.unwrap().leader.unwrap();
    let view = change(&client, MemberChange::Remove { id: leader }).await;
    assert_ne!(view.leader, Some(leader));
    assert_eq!(view.cluster, id);
    // The removed member's process learns of its removal and exits.
    if let Some(mut left) = cluster.running.remove(&leader) {
        let told = left.outcome().await.unwrap_err();
        assert!(reason(&told).contains("was removed"), "{told}");
    }
    client.create_volume("v", GEOMETRY, SegmentLayout::Full).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_would_stop_the_group_is_refused() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let leader = client.cluster().await.unwrap().leader.unwrap();
    let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
    cluster.kill(others[0]).await;
    sleep(Duration::from_millis(3500)).await;
    let refused = client.change_members(MemberChange::Remove { id: others[1] }, false).await.unwrap_err();
    assert!(reason(&refused).contains("no engine could open a volume"), "{refused}");
    let nobody = reserve_address();
    let refused =
        client.change_members(MemberChange::Add { id: 9, addr: nobody, replaces: None }, false).await;
    assert!(reason(&refused.unwrap_err()).contains("Start it first"));
    let taken = MemberChange::Add { id: 9, addr: cluster.peers[&leader], replaces: None };
    let refused = client.change_members(taken, false).await.unwrap_err();
    assert!(reason(&refused).contains(&format!("member {leader} answers")), "{refused}");
    assert_eq!(ids(&client.cluster().await.unwrap()), [1, 2, 3]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_moved_is_found_by_the_others() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    eventually("all have joined", || async {
        let view = client.cluster().await.ok()?;
        view.members.iter().all(|member| member.uuid.is_some()).then_some(())
    })
    .await;
    let leader = client.cluster().await.unwrap().leader.unwrap();
    let [moves, stays] = cluster.ids().into_iter().filter(|id| *id != leader).collect::<Vec<_>>()[..] else {
        panic!("three members")
    };
    cluster.kill(moves).await;
    // Only the moved member's own configuration has the new address.
    let mut config = cluster.config(moves);
    config.listen = reserve_address();
    config.peers.insert(moves, config.listen);
    let moved_to = config.listen;
    let _moved = start_released(config).await;
    eventually("the group knows its address", || async {
        let view = client.cluster().await.ok()?;
        view.members.iter().any(|member| member.id == moves && member.addr == moved_to).then_some(())
    })
    .await;
    cluster.kill(stays).await;
    client.create_volume("v", GEOMETRY, SegmentLayout::Full).await.unwrap();
}

/// Answers like a member that has not started Raft, as one does that exits at every start.
async fn answer_without_raft(listener: tokio::net::TcpListener) {
    use sextant_meta::api::{KIND_REPLY, KIND_REQUEST};
    use tokio::io::AsyncWriteExt;

    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            let (read, mut write) = stream.into_split();
            let mut reader = sextant_node::net::FrameReader::new(read);
            while let Ok(Some(request)) = reader.next().await {
                let (kind, payload) = match request.kind {
                    KIND_REQUEST => (KIND_REPLY, r#"{"Err":{"Unavailable":{"reason":"starting"}}}"#),
                    _ => (32, r#"{"Err":"Starting"}"#),
                };
                let mut out = Vec::new();
                sextant_redo::frame::encode(&mut out, kind, request.request, payload.as_bytes());
                drop(write.write_all(&out).await);
            }
        });
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_answers_without_taking_the_log_is_no_voter() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let leader = client.cluster().await.unwrap().leader.unwrap();
    let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
    let (broken, working) = (others[0], others[1]);
    let counted = async || -> Vec<u64> {
        let members = client.cluster().await.unwrap().members;
        members.iter().filter(|member| member.acknowledges_log() == Some(true)).map(|one| one.id).collect()
    };
    eventually("all three count", async || (counted().await.len() == 3).then_some(())).await;
    cluster.kill(broken).await;
    let addr = cluster.peers[&broken];
    let listener =
        eventually("its port is free", async || tokio::net::TcpListener::bind(addr).await.ok()).await;
    tokio::spawn(answer_without_raft(listener));

    eventually("it no longer counts", async || (!counted().await.contains(&broken)).then_some(())).await;
    let refused = client.change_members(MemberChange::Remove { id: working }, false).await.unwrap_err();
    assert!(reason(&refused).contains("would not form a majority"), "{refused}");
}
