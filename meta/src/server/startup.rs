//! The startup sequence of a metadata member, and the checks that can make it refuse to start.

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_node::identity::DataDir;
use sextant_redo::{ClusterId, NodeId};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{Member, duties};
use crate::api::MemberStatus;
use crate::raft::{Group, Store, superseded};
use crate::{MetaError, Result};

/// The delay between rounds of contacting the peers.
const ASK_AGAIN: Duration = Duration::from_millis(100);
/// The number of rounds between log messages about what the member is waiting for.
const SAY_EVERY: u32 = 50;
/// The interval at which a running member looks for a rebuilt group.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Checks that the data folder and its contents belong together, to this member, and to one cluster.
pub(super) fn check_folder(dir: &mut DataDir, store: &Store, id: u64) -> Result<()> {
    let bound = dir.identity().cluster;
    if let Some(cluster) = bound.or_else(|| store.read(|state| state.cluster)) {
        dir.bind_to(cluster, Some(NodeId(id))).map_err(MetaError::fatal)?;
    }
    if let (Some(cluster), false) = (bound, store.has_history()) {
        return Err(MetaError::fatal(format!(
            "the data folder {} belongs to cluster {cluster}, but its Raft log is gone. A member that forgot its votes can \
             undo committed changes: restore the folder, or replace this member by one with a new id",
            dir.path().display()
        )));
    }
    Ok(())
}

/// Joins or forms the Raft group, and runs the member until it fails.
pub(super) async fn run_member(member: &Member, dir: &mut DataDir) -> Result<()> {
    member.check_no_duplicate().await?;
    if let Some(purged) = member.store.gap() {
        close_gap(member, purged).await?;
    }
    let forms = if member.store.has_history() { false } else { first_start(member, dir).await? };
    let committed = committed_elsewhere(member, dir.identity().cluster).await?;
    if committed > member.store.committed().index {
        tracing::info!(committed, "this member's log is behind that of the others; catching up");
    }
    let group = Group::start(member.config.id, member.config.peers.clone(), member.store.clone()).await?;
    group.require_log_up_to(committed);
    member.record_peer_contact();
    if forms {
        tracing::info!(members = ?member.config.peers, "forming the metadata group");
        group.initialize().await?;
    }
    let group = member.group.get_or_init(|| group);
    tokio::select! {
        fatal = group.stopped() => Err(fatal),
        removed = member.wait_until_removed() => Err(removed),
        replaced = wait_until_superseded(member) => Err(replaced),
        () = duties::follow_leadership(member, group) => Ok(()),
        () = group.run_timers(|| member.now()) => Ok(()),
        joined = join_cluster(member, dir) => joined,
    }
}

/// Returns the highest log index that a running peer knows to be committed. Fails if a rebuilt group has
/// replaced this member's.
async fn committed_elsewhere(member: &Member, cluster: Option<ClusterId>) -> Result<u64> {
    let Some(cluster) = cluster else { return Ok(0) };
    let mut asking = JoinSet::new();
    for addr in member.config.peers.values().copied().filter(|addr| *addr != member.own_address()) {
        let client = member.client.clone();
        asking.spawn(async move { timeout(ASK_AGAIN * 5, client.committed(addr, cluster)).await.ok()?.ok() });
    }
    let (ours, answers) = (member.store.committed(), asking.join_all().await);
    let newest = answers.into_iter().flatten().map(|theirs| (theirs.generation(), theirs.index)).max();
    match newest {
        Some((generation, _)) if generation > ours.generation() => Err(superseded()),
        Some((generation, index)) if generation == ours.generation() => Ok(index),
        _ => Ok(0),
    }
}

/// Waits until a member of a rebuilt group answers at a peer's address. That group may never call this one.
async fn wait_until_superseded(member: &Member) -> MetaError {
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        if let Err(error) = committed_elsewhere(member, member.store.read(|state| state.cluster)).await {
            return error;
        }
    }
}

/// Repairs a gap between this member's snapshot and the start of its log, by fetching from another member a state that reaches log
/// entry `purged`.
async fn close_gap(member: &Member, purged: u64) -> Result<()> {
    let config = &member.config;
    let mut rounds: u32 = 0;
    loop {
        for (id, addr) in config.peers.iter().filter(|(id, _)| **id != config.id) {
            match member.client.state(*addr).await {
                Ok(copy) if copy.end >= purged && member.store.is_of_this_cluster(&copy) => {
                    tracing::warn!(
                        from = id,
                        end = copy.end,
                        "this member's stored state ended before the start of its log; another \
                        member's state was copied to close the gap"
                    );
                    return member.store.take_state(copy).await;
                }
                Ok(copy) => {
                    tracing::debug!(
                        from = id,
                        end = copy.end,
                        purged,
                        "the other member's snapshot is too old to replace this member's missing Raft log entries"
                    )
                }
                Err(error) => {
                    tracing::debug!(from = id, %error, "could not fetch the state from another member")
                }
            }
        }
        if rounds.is_multiple_of(SAY_EVERY) {
            tracing::warn!(
                purged,
                "entries are missing between this member's snapshot and its Raft log: waiting to copy the state from another member, \
                which must run this build or a newer one"
            );
        }
        rounds += 1;
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

/// Runs the checks of a first start. Waits until every peer has replied, or until the group confirms that
/// this member has never voted. Fails if a peer knows this member by a different data folder. Returns true if
/// this member should initialize the Raft group: no member has Raft state, and this one has the lowest id.
async fn first_start(member: &Member, dir: &DataDir) -> Result<bool> {
    let config = &member.config;
    let mut heard: BTreeMap<u64, MemberStatus> = BTreeMap::new();
    let mut rounds = 0;
    loop {
        for (id, addr) in config.peers.iter().filter(|(id, _)| **id != config.id) {
            if !heard.contains_key(id)
                && let Ok(hello) = member.client.hello(*addr, config.id).await
            {
                check_peer(*id, &hello)?;
                heard.insert(*id, hello);
            }
        }
        if heard.len() + 1 == config.peers.len()
            || (heard.values().any(|hello| hello.has_history) && has_no_vote(member).await)
        {
            break;
        }
        if rounds % SAY_EVERY == SAY_EVERY / 5 {
            let missing: Vec<u64> = config
                .peers
                .keys()
                .filter(|id| **id != config.id && !heard.contains_key(id))
                .copied()
                .collect();
            tracing::info!(?missing, "first start: waiting until every metadata member has answered once");
        }
        rounds += 1;
        tokio::time::sleep(ASK_AGAIN).await;
    }
    let ours = &dir.identity().uuid;
    if let Some((id, known)) = heard
        .iter()
        .find_map(|(id, hello)| hello.your_uuid.as_ref().filter(|known| *known != ours).map(|k| (id, k)))
    {
        return Err(MetaError::fatal(format!(
            "member {} is recorded at member {id} with data folder {known}, but this folder is new: the old one was lost. \
             A member that forgot its votes can undo committed changes; give this machine a new member id",
            config.id
        )));
    }
    let fresh = heard.values().all(|hello| !hello.has_history);
    Ok(fresh && config.peers.keys().next() == Some(&config.id))
}

/// Whether a majority of the group confirms that this member has never voted. A joining member then need not wait for a dead peer.
async fn has_no_vote(member: &Member) -> bool {
    let hasty = member.client.with_call_timeout(ASK_AGAIN * 10);
    hasty.cluster().await.is_ok_and(|view| {
        let known = view.members.iter().find(|known| known.id == member.config.id);
        known.is_none_or(|known| known.joining && known.uuid.as_ref() == Some(&member.folder))
    })
}

/// Checks that the process at a peer's address is that peer.
fn check_peer(id: u64, hello: &MemberStatus) -> Result<()> {
    if hello.id != id {
        return Err(MetaError::fatal(format!(
            "`peers` says that member {id} is at an address where member {} answers; correct `peers`",
            hello.id
        )));
    }
    Ok(())
}

/// Waits for the cluster's id, binds the data folder to it, checks that the peers belong to the same cluster, and registers the
/// folder with the group. Returns only on error.
async fn join_cluster(member: &Member, dir: &mut DataDir) -> Result<()> {
    let mut progress = member.store.progress();
    let cluster = loop {
        if let Some(cluster) = member.store.read(|state| state.cluster) {
            break cluster;
        }
        if progress.changed().await.is_err() {
            return std::future::pending().await;
        }
    };
    dir.bind_to(cluster, Some(NodeId(member.config.id))).map_err(MetaError::fatal)?;
    check_cluster(member, dir).await?;
    loop {
        match member.client.join_member(member.config.id, &dir.identity().uuid).await {
            Ok(()) => {
                member.announce_address().await;
                return std::future::pending().await;
            }
            Err(error) if error.is_retryable() => tokio::time::sleep(ASK_AGAIN).await,
            Err(error) => return Err(MetaError::fatal(error)),
        }
    }
}

/// Fails if a majority of the members belongs to another cluster, which means that the folder or the addresses are wrong.
async fn check_cluster(member: &Member, dir: &DataDir) -> Result<()> {
    let (config, peers) = (&member.config, member.peers());
    let mut waiting: Vec<u64> = peers.keys().copied().filter(|id| *id != config.id).collect();
    let mut foreign = BTreeMap::new();
    // It is enough that a majority, including this member, belongs to the same cluster. Waiting for the rest
    // would only delay startup.
    let enough = peers.len() / 2;
    let mut agreeing = 0;
    while agreeing < enough && !waiting.is_empty() {
        let mut still = Vec::new();
        for id in waiting {
            match member.client.hello(peers[&id], config.id).await {
                Ok(MemberStatus { cluster: Some(theirs), .. }) if Some(theirs) != dir.identity().cluster => {
                    tracing::error!(peer = id, addr = %peers[&id], %theirs, "a peer belongs to another cluster");
                    foreign.insert(id, theirs);
                }
                Ok(MemberStatus { cluster: Some(_), .. }) => agreeing += 1,
                _ => still.push(id),
            }
        }
        waiting = still;
        if foreign.len() > peers.len() / 2 {
            return Err(MetaError::fatal(format!(
                "the data folder {} belongs to cluster {}, and the other members to {:?}; nothing was changed. Give this \
                 member its own folder, or correct `peers`",
                dir.path().display(),
                dir.identity().cluster.unwrap_or_default(),
                foreign.values().collect::<std::collections::BTreeSet<_>>()
            )));
        }
        if agreeing < enough && !waiting.is_empty() {
            tokio::time::sleep(ASK_AGAIN).await;
        }
    }
    Ok(())
}
