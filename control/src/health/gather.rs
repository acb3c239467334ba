//! Asks all processes of a cluster for their facts, concurrently and with a timeout.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde_json::Value;
use sextant_health::facts::{Answer, FurtherFacts, MemberFacts, Unanswered};
use sextant_health::report::Disk;
use sextant_health::{EngineFacts, Facts, Limits, NodeFacts, ProcessFacts, PurgeFacts};
use sextant_meta::vitals::VitalsRequest;
use sextant_meta::{ClusterView, MetaClient, MetaError};
use sextant_node::conditions::{self, Kind, SelfReport};
use sextant_node::http_get;
use sextant_redo::NodeId;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::TIMEOUT;
use crate::moment::now_ms;
use crate::segment_states::fetch_segment_states;

pub(super) async fn facts(
    client: &MetaClient,
    view: &ClusterView,
    limits: Limits,
) -> Result<(Facts, FurtherFacts), MetaError> {
    let nodes = view.nodes.iter().map(|info| (info.id, node(info.id, info.http.to_string()))).collect();
    let engines = engines_of(view).into_iter().map(|http| (http.clone(), engine(http, limits))).collect();
    let addresses = view.members.iter().map(|member| (member.id, member.addr)).collect();
    // These go in turn over the open connection, because a busy leader is slowest at handshakes.
    let of_leader = async {
        let managed = unless_older(client.poll_managed_volumes(None, None).await.map(|reply| reply.volumes))?;
        let vitals = unless_older(client.vitals(VitalsRequest::Leader).await)?;
        let registered = unless_older(client.processes().await)?;
        let events = client.events().await.unwrap_or_default();
        Ok::<_, MetaError>((managed.unwrap_or_default(), vitals, registered, events))
    };
    let (of_leader, segments, nodes, engines, members) = tokio::join!(
        of_leader,
        fetch_segment_states(view),
        all(nodes),
        all(engines),
        members(client, addresses),
    );
    let (managed, vitals, registered, events) = of_leader?;
    // A leader of an older build has no registry, and publishes what it misses.
    let absences = vitals.findings.and_then(|all| serde_json::from_value(all["absences"].clone()).ok());
    let mut further = FurtherFacts::default();
    further.registered = registered;
    further.own_certificates = conditions::current();
    further.own_certificates.retain(|condition| condition.kind == Kind::Certificate);
    let split = |(http, answer): (String, Answer<(EngineFacts, PurgeFacts)>)| {
        let answer = answer.map(|(facts, of_purge)| {
            further.purge.insert(http.clone(), of_purge);
            facts
        });
        (http, answer)
    };
    let engines = engines.into_iter().map(split).collect();
    let split = |(id, answer): (NodeId, Answer<(NodeFacts, Option<bool>)>)| {
        let answer = answer.map(|(facts, one_disk)| {
            further.on_one_disk.extend(one_disk.map(|with_archive| (id, with_archive)));
            facts
        });
        (id, answer)
    };
    let nodes = nodes.into_iter().map(split).collect();
    let facts = Facts {
        absences: absences.unwrap_or_default(),
        segments,
        nodes,
        engines,
        members,
        managed,
        endpoints: vitals.endpoints,
        followed: vitals.followed,
        events,
        now_ms: now_ms(),
        ..Facts::new(view.clone())
    };
    Ok((facts, further))
}

/// Treats what a leader of an older build does not know as empty.
pub(crate) fn unless_older<T: Default>(answer: Result<T, MetaError>) -> Result<T, MetaError> {
    match answer {
        Err(MetaError::NotKnownYet { .. }) => Ok(T::default()),
        answer => answer,
    }
}

/// Returns the HTTP addresses of all engines. A caretaker has no port.
fn engines_of(view: &ClusterView) -> BTreeSet<String> {
    let writers = view.volumes.iter().flat_map(|volume| volume.writer.iter().chain(&volume.paused));
    let writers = writers.map(|writer| writer.http.clone());
    let standbys = view.standbys.iter().map(|standby| standby.http.clone());
    writers.chain(standbys).filter(|http| http.contains(':')).collect()
}

async fn all<K, T, F>(questions: Vec<(K, F)>) -> BTreeMap<K, T>
where
    K: Ord + Send + 'static,
    T: Send + 'static,
    F: Future<Output = T> + Send + 'static,
{
    let mut asking = JoinSet::new();
    for (key, question) in questions {
        asking.spawn(async move { (key, question.await) });
    }
    asking.join_all().await.into_iter().collect()
}

async fn in_time<T>(question: impl Future<Output = Result<T, String>>) -> Answer<T> {
    match timeout(TIMEOUT, question).await {
        Ok(answer) => answer.map_err(|why| Unanswered { why, is_fault: false }),
        Err(_) => Err(Unanswered { why: format!("no answer within {TIMEOUT:?}"), is_fault: true }),
    }
}

/// Converts a report that was requested at `asked_ms` and has just arrived.
fn process(report: SelfReport, asked_ms: u64) -> ProcessFacts {
    let ahead = |clock: u64| (clock.wrapping_sub(now_ms()) as i64, clock.wrapping_sub(asked_ms) as i64);
    ProcessFacts { conditions: report.conditions, clock_ahead_ms: report.clock_ms.map(ahead) }
}

async fn health(http: &str) -> Answer<(Value, ProcessFacts)> {
    let asked_ms = now_ms();
    // The outer timeout must expire first, so that a hang is told from a refusal.
    let health = in_time(http_get::health(http, TIMEOUT * 10)).await?;
    let report = serde_json::from_value(health["process"].clone()).unwrap_or_default();
    Ok((health, process(report, asked_ms)))
}

/// Returns a node's facts, and its entry in [`FurtherFacts::on_one_disk`].
async fn node(id: NodeId, http: String) -> Answer<(NodeFacts, Option<bool>)> {
    let (answer, metrics) = tokio::join!(health(&http), http_get::metrics(&http, TIMEOUT));
    let (health, process) = answer?;
    // A host that has lost its folder returns as a new node at the same address.
    if let Some(other) = health["detail"]["node"].as_u64().filter(|other| *other != id.0) {
        return Err(Unanswered { why: format!("node {other} answers at {http}"), is_fault: false });
    }
    let facts = NodeFacts { process, ..NodeFacts::read(&health, &metrics.unwrap_or_default()) };
    Ok((facts, health["detail"]["one_disk"]["with_archive"].as_bool()))
}

async fn engine(http: String, limits: Limits) -> Answer<(EngineFacts, PurgeFacts)> {
    let (health, process) = health(&http).await?;
    let mut facts = EngineFacts { process, ..EngineFacts::read(&health) };
    // Only `/activity` names a session's user and client, and only to a host that may read it.
    if let Some(oldest) = &mut facts.oldest_transaction
        && oldest.user.is_none()
        && let Ok(activity) = http_get::get_json_authenticated(&http, "/activity", None, TIMEOUT).await
        && let Some(session) =
            activity["sessions"].as_array().into_iter().flatten().find(|one| one["pid"] == oldest.pid)
    {
        let text = |key: &str| session[key].as_str().map(str::to_owned);
        (oldest.user, oldest.client) = (text("user"), text("client"));
    }
    let mut purge = PurgeFacts::read(&health["detail"]["purge"]);
    if purge.needs_names(limits)
        && let Ok(named) = http_get::get_json_authenticated(&http, "/purge-holders", None, TIMEOUT).await
        && named["holders"].is_array()
    {
        purge = PurgeFacts::read(&named);
    }
    Ok((facts, purge))
}

pub(super) async fn members<K: Ord + Send + 'static>(
    client: &MetaClient,
    addresses: Vec<(K, SocketAddr)>,
) -> BTreeMap<K, Answer<MemberFacts>> {
    let questions =
        addresses.into_iter().map(|(key, at)| (key, in_time(member(client.clone(), at)))).collect();
    let answers: BTreeMap<K, Answer<MemberFacts>> = all(questions).await;
    // Unlike an HTTP port, a member's port is never private to its host.
    let as_fault = |error: Unanswered| Unanswered { is_fault: true, ..error };
    answers.into_iter().map(|(key, answer)| (key, answer.map_err(as_fault))).collect()
}

async fn member(client: MetaClient, address: SocketAddr) -> Result<MemberFacts, String> {
    let status = client.member_status(address).await.map_err(|error| match error {
        MetaError::Unavailable { reason } => reason.replace(&format!("{address}: "), ""),
        other => other.to_string(),
    })?;
    let asked_ms = now_ms();
    // A member of an older build has no vitals.
    let vitals = client.member_vitals(address).await.unwrap_or_default();
    let disk = vitals.disk_bytes.map(|(total_bytes, free_bytes)| Disk { total_bytes, free_bytes });
    Ok(MemberFacts { process: process(vitals.process, asked_ms), problem: status.problem, disk })
}
