//! Tests mixed-version clusters. The oldest build is simulated with recorded bytes: `tests/first-build/` holds the requests that
//! commit 3bb25bb sends and the replies that it received.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};
use sextant_meta::api::Request;
use sextant_meta::{MetaClient, MetaError};
use sextant_node::net::{self, FrameReader};
use sextant_redo::{AzId, Feature, FeatureLevel, Geometry, SegmentLayout, frame};
use sextant_testkit::eventually;
use tokio::io::AsyncWriteExt;
use tokio::time::{sleep, timeout};

use crate::harness::{Cluster, LIMIT};

const REQUESTS: &str = include_str!("../first-build/requests.jsonl");
const REPLIES: &str = include_str!("../first-build/replies.jsonl");
const OLD: FeatureLevel = FeatureLevel(0);

/// Sends a request as a build at feature `level` would, and returns the reply.
async fn ask(addr: SocketAddr, level: FeatureLevel, request: &str) -> Value {
    let (read, mut write) = net::connect(addr, LIMIT).await.unwrap().into_split();
    let mut out = Vec::new();
    frame::encode_with_level(level, &mut out, 1, 7, request.as_bytes());
    write.write_all(&out).await.unwrap();
    let reply = timeout(LIMIT, FrameReader::new(read).expect_next()).await.unwrap().unwrap();
    assert_eq!((reply.kind, reply.request, reply.level), (2, 7, FeatureLevel::CURRENT));
    serde_json::from_slice(&reply.payload).unwrap()
}

async fn leader(cluster: &Cluster, client: &MetaClient) -> SocketAddr {
    cluster.peers[&client.cluster().await.unwrap().leader.unwrap()]
}

/// Whether a reader that expects the fields of `old`, and ignores unknown fields, finds them all in `new`.
fn has_all_of(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(key, old)| new.get(key).is_some_and(|new| has_all_of(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => match (new.first(), old.first()) {
            (Some(new), Some(old)) => has_all_of(new, old),
            _ => true,
        },
        (new, old) => {
            std::mem::discriminant(new) == std::mem::discriminant(old) || new.is_null() || old.is_null()
        }
    }
}

fn variant(answer: &Value) -> &str {
    match &answer["Ok"] {
        Value::String(unit) => unit,
        Value::Object(one) => one.keys().next().unwrap(),
        other => panic!("{other}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_build_is_answered_in_words_that_it_knows() {
    let cluster = Cluster::started(1).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    let leader = leader(&cluster, &client).await;
    let known: Vec<Value> = REPLIES.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    for request in REQUESTS.lines() {
        let answer = ask(leader, OLD, request).await;
        if let Some(error) = answer.get("Err") {
            assert!(!error.to_string().contains("not a request"), "{request}: {error}");
            continue;
        }
        let as_then = known.iter().find(|then| then.get("Ok").is_some() && variant(then) == variant(&answer));
        let as_then = as_then.unwrap_or_else(|| panic!("{request}: {answer}"));
        assert!(has_all_of(&answer, as_then), "{request}: {answer} lacks something of {as_then}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feature_is_adopted_once_every_process_knows_it_and_then_older_builds_are_refused() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (id, _, _beats) = cluster.with_nodes().await;
    let feature = Feature::ClusterLevel;
    let register = |uuid: &str| {
        let node =
            json!({ "uuid": uuid, "az": 0, "addr": "127.0.0.1:1", "http": "127.0.0.1:2", "cluster": id });
        json!({ "RegisterNode": node }).to_string()
    };
    let old = ask(leader(&cluster, &client).await, OLD, &register("old")).await;
    assert_eq!(variant(&old), "Node");
    let refused = client.enable_feature(feature).await.unwrap_err();
    assert!(
        matches!(&refused, MetaError::NotKnownYet { who, .. } if who.contains("127.0.0.1:1")),
        "{refused}"
    );
    assert!(!client.is_feature_enabled(feature) && client.cluster().await.unwrap().level == OLD);

    // The old node restarts with this build.
    client
        .register_node("old", AzId(0), ([127, 0, 0, 1], 1).into(), ([127, 0, 0, 1], 2).into(), None)
        .await
        .unwrap();
    let volume =
        client.create_volume("v", Geometry { pages_per_pg: 64 }, SegmentLayout::Full).await.unwrap().id;
    let acquire =
        json!({ "Acquire": { "volume": volume, "instance": "a", "advertise": "db:1", "http": "db:2" } });
    let granted = ask(leader(&cluster, &client).await, OLD, &acquire.to_string()).await;
    assert_eq!(variant(&granted), "Grant");
    let refused = client.enable_feature(feature).await.unwrap_err().to_string();
    assert!(refused.contains("engine a at db:1"), "{refused}");
    client.acquire_writer(volume, "a", "db:1", "db:2").await.unwrap();

    let leads = leader(&cluster, &client).await;
    let away = cluster.ids().into_iter().find(|id| cluster.peers[id] != leads).unwrap();
    cluster.kill(away).await;
    // Wait until the member's last reported level is no longer trusted.
    sleep(Duration::from_millis(2500)).await;
    let refused = client.enable_feature(feature).await.unwrap_err().to_string();
    assert!(refused.contains(&format!("metadata member {away} is silent")), "{refused}");
    cluster.start(away).await;
    eventually("all know it", || async { client.enable_feature(feature).await.ok() }).await;
    assert!(client.is_feature_enabled(feature));
    let leader = leader(&cluster, &client).await;
    for request in [register("older"), acquire.to_string()] {
        let error = ask(leader, OLD, &request).await["Err"].to_string();
        assert!(error.contains("Refused") && error.contains("build"), "{request}: {error}");
    }

    // The raised level survives a restart of all members.
    for id in cluster.ids() {
        cluster.kill(id).await;
    }
    for id in cluster.ids() {
        cluster.start(id).await;
    }
    let client = cluster.client();
    assert!(client.cluster().await.unwrap().level.supports(feature) && client.is_feature_enabled(feature));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_the_current_level_at_its_first_grant_although_processes_are_silent() {
    let mut cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (_, _, beats) = cluster.with_nodes().await;
    let volume =
        client.create_volume("v", Geometry { pages_per_pg: 64 }, SegmentLayout::Full).await.unwrap().id;
    drop(beats);
    // The next leader hears neither from this member nor from any storage node.
    cluster.kill(client.cluster().await.unwrap().leader.unwrap()).await;
    assert_eq!(client.fetch_cluster_level().await.unwrap(), OLD);
    eventually("a grant", || async { client.acquire_writer(volume, "a", "db:1", "db:2").await.ok() }).await;
    assert_eq!(client.fetch_cluster_level().await.unwrap(), FeatureLevel::CURRENT);
}

#[test]
fn only_the_operators_name_raises_the_level_of_a_plain_request() {
    let plain = Request::Hello { from: 0 };
    assert_eq!(plain.required_level(), None);
    let named = Request::By { who: "ann".into(), request: Box::new(plain) };
    assert_eq!(named.required_level(), Some(Feature::Audit.level()));
}
