//! A metadata process: start-up with its refusals, one TCP port for clients and peers, and the leader's duties.
//!
//! What must hold:
//! - A member that forgot its votes must not vote again. A folder that was bound to a cluster but has no Raft history is
//!   refused; so is an empty folder when any peer knows this member with another one. For that, a first start waits
//!   until every peer has answered once. (A member that loses its folder in the moment between its first vote and
//!   being put on record is not recognised; the record is made as soon as the group has its first leader.)
//! - A folder stays with its cluster and its member id.
//! - A failed disk write ends the process.

mod attend;
mod audit;
mod branches;
mod connection;
mod duties;
mod engines;
mod history;
mod levels;
mod liveness;
mod maintenance;
mod members;
mod nodes;
mod observe;
mod place;
mod regions;
mod requests;
mod room;
mod startup;
#[cfg(test)]
mod tests;
mod view;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::Instant;

use sextant_node::disk_space;
use sextant_node::http::{self, Health};
use sextant_node::identity::DataDir;
use sextant_node::{BoxFuture, inside, live, net, shutdown};
use sextant_redo::{Level, NodeId};
use tokio::sync::Notify;

use crate::lease::{Leases, Moment};
use crate::presence::Presence;
use crate::promotion::Promotions;
use crate::raft::{Group, Store};
use crate::replacement::Heard;
use crate::{MetaClient, MetaConfig, MetaError, Result, console, process};

/// The file in the data folder.
const FILE: &str = "meta.redb";

/// Runs one metadata member until `shutdown` resolves, or until it cannot go on: [`MetaError::Fatal`] or
/// [`MetaError::Refused`], after which the process must end with a non-zero code.
pub async fn run(config: MetaConfig, shutdown: impl Future<Output = ()>) -> Result<()> {
    shutdown::relay(shutdown, |stop| start(config, stop)).await
}

/// Not generic, so that a member with its Raft is compiled in this crate and not in the one that starts it.
fn start(config: MetaConfig, stop: BoxFuture<'static, ()>) -> BoxFuture<'static, Result<()>> {
    Box::pin(run_until(config, stop))
}

async fn run_until(config: MetaConfig, stop: BoxFuture<'static, ()>) -> Result<()> {
    config.check()?;
    let mut dir = DataDir::open(&config.data, "meta").map_err(MetaError::fatal)?;
    let store = Store::open(&dir.path().join(FILE), config.id).await?;
    startup::check_folder(&mut dir, &store, config.id)?;
    serve(config, &mut dir, store, stop).await
}

/// Serves from a folder and store that were checked.
async fn serve(
    config: MetaConfig,
    dir: &mut DataDir,
    store: Store,
    stop: BoxFuture<'static, ()>,
) -> Result<()> {
    let listener = net::bind(config.listen, "metadata").await.map_err(MetaError::fatal)?;
    inside::warn_if_open(config.listen);
    disk_space::watch("data", dir.path());
    let member = Arc::new(Member::new(config, store, dir.identity().uuid.clone()));
    // Weak: the HTTP task must not keep the file open when this member has ended.
    let health = Arc::downgrade(&member);
    let console = console::routes(member.client.clone(), member.config.http_token.clone());
    let served = http::serve_with(member.config.http, move || health_of(&health), console).await;
    served.map_err(MetaError::fatal)?;
    offer_settings(&member);
    tracing::info!(id = member.config.id, listen = %member.config.listen, "metadata member starts");

    let result = tokio::select! {
        () = stop => Ok(()),
        () = connection::accept(listener, Arc::clone(&member)) => Ok(()),
        stopped = startup::take_part(&member, dir) => stopped,
    };
    if let Some(group) = member.group.get() {
        group.shutdown().await;
    }
    result
}

/// Who sent a request.
#[derive(Clone, Copy, Debug)]
struct Caller {
    addr: SocketAddr,
    /// What its build knows.
    level: Level,
}

/// One member, shared by its tasks.
struct Member {
    config: MetaConfig,
    store: Store,
    /// Identity of its data folder.
    folder: String,
    /// Set once Raft runs.
    group: OnceLock<Group>,
    /// Speaks to the group, this member included.
    client: MetaClient,
    leases: Mutex<Leases>,
    /// Who wants to write which volume. Locked behind `leases`, where both are.
    promotions: Mutex<Promotions>,
    /// A candidate has come or gone, a lease was given back, or another member leads: wakes all that attend.
    attending: Notify,
    /// Who was heard here.
    presence: Mutex<Presence>,
    /// Tells this member from another process that runs under its id.
    process: u64,
    /// True while this process asks for itself at the addresses where the group looks for it.
    looks_for_itself: AtomicBool,
    /// When another member spoke to this one last.
    reached: Mutex<Moment>,
    /// Where this process's monotonic time starts.
    epoch: Instant,
    /// Silence after which the copies of storage nodes are replaced, in seconds; 0: never.
    replace_after_s: AtomicU64,
}

impl Member {
    fn new(config: MetaConfig, store: Store, folder: String) -> Member {
        Member {
            store,
            folder,
            group: OnceLock::new(),
            client: MetaClient::new(config.peers.values().copied().collect()),
            leases: Mutex::new(Leases::new(config.lease())),
            promotions: Mutex::default(),
            attending: Notify::new(),
            presence: Mutex::default(),
            process: process::draw(),
            looks_for_itself: AtomicBool::new(false),
            reached: Mutex::default(),
            epoch: Instant::now(),
            replace_after_s: AtomicU64::new(config.replace_after_s),
            config,
        }
    }

    fn now(&self) -> Moment {
        self.epoch.elapsed()
    }

    fn group(&self) -> Result<&Group> {
        self.group.get().ok_or_else(|| MetaError::unavailable("this member is starting"))
    }

    fn leases(&self) -> MutexGuard<'_, Leases> {
        self.leases.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn promotions(&self) -> MutexGuard<'_, Promotions> {
        self.promotions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn presence(&self) -> MutexGuard<'_, Presence> {
        self.presence.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Nodes heard lately.
    fn alive(&self) -> BTreeSet<NodeId> {
        self.presence().alive(self.now())
    }

    /// Every registered node, as one sees it who listens since `led`.
    fn heard(&self, led: Moment) -> Heard {
        self.store.read(|state| self.presence().heard(state, led, self.now()))
    }
}

/// Lets what may change while the member runs be changed.
fn offer_settings(member: &Arc<Member>) {
    let member = Arc::downgrade(member);
    live::offer("replace_after_s", move |text| {
        let wanted =
            text.parse::<u64>().map_err(|_| format!("replace_after_s is a number, not \"{text}\""))?;
        let member = member.upgrade().ok_or("this member has ended")?;
        let config = MetaConfig { replace_after_s: wanted, ..member.config.clone() };
        config.check().map_err(|error| error.to_string())?;
        member.replace_after_s.store(wanted, Ordering::Relaxed);
        Ok(wanted.into())
    });
}

fn health_of(member: &Weak<Member>) -> Health {
    let Some(member) = member.upgrade() else {
        return Health { ok: false, detail: serde_json::json!({ "role": "stopped" }) };
    };
    let cluster = member.store.read(|state| state.cluster);
    let mut detail = serde_json::json!({ "id": member.config.id, "cluster": cluster, "role": "starting" });
    let Some(group) = member.group.get() else { return Health { ok: false, detail } };
    let now = group.leadership();
    detail["role"] = now.role.into();
    detail["leader"] = now.leader.into();
    detail["term"] = now.term.into();
    detail["applied"] = now.applied.into();
    let cut_off = member.cut_off(now.leads);
    // A leader without a quorum can answer nothing; a follower can point at a leader, unless it is cut off and thinks of one
    // that is gone.
    let ok = cluster.is_some()
        && if now.leads { now.confirmed } else { now.leader.is_some() && cut_off.is_none() };
    detail["problem"] = cut_off.into();
    Health { ok, detail }
}
