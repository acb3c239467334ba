//! A metadata process: its startup checks, one TCP port for clients and peers, and the leader's background tasks.
//!
//! Invariants:
//! - A member that has lost its votes must not vote again. A folder that was bound to a cluster but has no Raft state is rejected,
//!   and so is an empty folder if any peer has a different folder on record for this member. For that check, a first start waits
//!   until every peer has replied once. (A member that loses its folder between its first vote and being recorded is not detected;
//!   the record is written as soon as the group has its first leader.)
//! - A data folder stays bound to its cluster and its member id.
//! - A failed disk write ends the process.

mod address_check;
mod audit;
mod branches;
mod candidates;
mod clock;
mod connection;
mod duties;
mod engines;
mod folders;
mod history;
mod levels;
mod limits;
mod liveness;
mod maintenance;
mod managed;
mod members;
mod nodes;
mod observe;
mod placement;
mod regions;
mod registry;
mod requests;
mod startup;
#[cfg(test)]
mod tests;
mod view;
mod vitals;
mod witnesses;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};
use std::time::{Duration, Instant};

use sextant_node::http::Health;
use sextant_node::identity::DataDir;
use sextant_node::{BoxFuture, cluster_transport, disk_space, http, live, net, shutdown};
use sextant_redo::{FeatureLevel, NodeId};
use tokio::sync::Notify;

use crate::lease::{Leases, MonotonicTime};
use crate::presence::Presence;
use crate::promotion::PromotionCoordinator;
use crate::raft::{Group, Store};
use crate::rebalance::RebalanceSettings;
use crate::replacement::NodeLiveness;
use crate::{MetaClient, MetaConfig, MetaError, Result, console, process};

/// The name of the Raft storage file in the data folder.
pub(crate) const FILE: &str = "meta.redb";

/// Runs one metadata member until `shutdown` resolves, or until it fails with [`MetaError::Fatal`] or [`MetaError::Refused`].
/// After such an error, the process must exit with a non-zero code.
pub async fn run(config: MetaConfig, shutdown: impl Future<Output = ()>) -> Result<()> {
    run_with_rebalancing(config, RebalanceSettings::default(), shutdown).await
}

/// Like [`run`], with other than the default limits of rebalancing.
pub async fn run_with_rebalancing(
    config: MetaConfig,
    rebalancing: RebalanceSettings,
    shutdown: impl Future<Output = ()>,
) -> Result<()> {
    shutdown::run_with_shutdown(shutdown, |stop| start(config, rebalancing, stop)).await
}

/// Starts the member. This function is not generic, so that the member and Raft are compiled in this crate rather than in the
/// caller's.
fn start(
    config: MetaConfig,
    rebalancing: RebalanceSettings,
    stop: BoxFuture<'static, ()>,
) -> BoxFuture<'static, Result<()>> {
    Box::pin(run_until(config, rebalancing, stop))
}

async fn run_until(
    config: MetaConfig,
    rebalancing: RebalanceSettings,
    stop: BoxFuture<'static, ()>,
) -> Result<()> {
    config.check()?;
    let mut dir = DataDir::open(&config.data, "meta").map_err(MetaError::fatal)?;
    let store = Store::open(&dir.path().join(FILE), config.id).await?;
    startup::check_folder(&mut dir, &store, config.id)?;
    serve(config, rebalancing, &mut dir, store, stop).await
}

/// Runs the member on a data folder and store that have passed the startup checks.
async fn serve(
    config: MetaConfig,
    rebalancing: RebalanceSettings,
    dir: &mut DataDir,
    store: Store,
    stop: BoxFuture<'static, ()>,
) -> Result<()> {
    let listener = net::bind(config.listen, "metadata").await.map_err(MetaError::fatal)?;
    cluster_transport::warn_if_unauthenticated(config.listen);
    disk_space::register_metrics("data", dir.path());
    let member = Arc::new(Member::new(config, store, dir.identity().uuid.clone()));
    *member.rebalancing() = rebalancing;
    // Use a weak reference, so that the HTTP task does not keep the file open after this member has stopped.
    let health = Arc::downgrade(&member);
    let console = console::route_table(member.client.clone(), member.config.http_token.clone());
    let served = http::serve_routes(member.config.http, move || health_of(&health), console).await;
    served.map_err(MetaError::fatal)?;
    offer_settings(&member);
    tracing::info!(id = member.config.id, listen = %member.config.listen, "metadata member is starting");

    let result = tokio::select! {
        () = stop => Ok(()),
        () = sextant_node::disk_watch::report(|| member.store.is_disk_hung()) => Ok(()),
        () = connection::accept(listener, Arc::clone(&member)) => Ok(()),
        never = member.keep_clock() => match never {},
        stopped = startup::run_member(&member, dir) => stopped,
    };
    if let Some(group) = member.group.get() {
        group.shutdown().await;
    }
    result
}

/// The sender of a request.
#[derive(Clone, Copy, Debug)]
struct Caller {
    addr: SocketAddr,
    /// The feature level of the sender's build.
    level: FeatureLevel,
}

/// The state of a running metadata member, shared by its tasks.
struct Member {
    config: MetaConfig,
    store: Store,
    /// The UUID of this member's data folder.
    folder: String,
    /// The Raft instance, set once it has started.
    group: OnceLock<Group>,
    /// A client of the metadata group, including this member.
    client: MetaClient,
    leases: Mutex<Leases>,
    /// The candidate writers of each volume. Lock order: `leases` first, then `promotions`.
    promotions: Mutex<PromotionCoordinator>,
    /// Wakes all long-polling candidates when a candidate arrives or leaves, a lease is released, or the leader changes.
    attending: Notify,
    /// Wakes the long polls for managed volumes.
    managed_changed: Notify,
    /// The controller that polled last, and when it did.
    controller: Mutex<Option<(crate::managed::ControllerInfo, MonotonicTime)>>,
    observed: Mutex<vitals::Observed>,
    /// Lock order: `watched` first, then the state.
    watched: Mutex<registry::Watched>,
    /// The processes that this member has heard from.
    presence: Mutex<Presence>,
    /// The backup that was last sent to a storage node.
    backup: Mutex<Option<(crate::backup::MetadataBackup, MonotonicTime)>>,
    /// A random ID that distinguishes this process from another one running under the same member id.
    process: u64,
    /// When this member last received a message from another member.
    reached: Mutex<MonotonicTime>,
    /// The zero point of this process's monotonic time.
    epoch: Instant,
    clock: Mutex<crate::clock::BoundedClock>,
    steady_clock: Mutex<crate::clock::SteadyClock>,
    /// How long a storage node may be silent before its segments are replaced, in seconds; 0 means never.
    replace_after_s: AtomicU64,
    rebalancing: Mutex<RebalanceSettings>,
    group_versions: Mutex<crate::topology::GroupVersions>,
}

impl Member {
    fn new(config: MetaConfig, store: Store, folder: String) -> Member {
        Member {
            store,
            folder,
            group: OnceLock::new(),
            client: MetaClient::new(config.peers.values().copied().collect()),
            leases: Mutex::new(Leases::new(config.lease_duration())),
            promotions: Mutex::default(),
            attending: Notify::new(),
            managed_changed: Notify::new(),
            controller: Mutex::default(),
            observed: Mutex::default(),
            watched: Mutex::default(),
            presence: Mutex::default(),
            backup: Mutex::default(),
            process: process::random_process_id(),
            reached: Mutex::default(),
            epoch: Instant::now(),
            clock: Mutex::new(clock::load(&config.data)),
            steady_clock: Mutex::new(clock::load_steady(&config.data)),
            replace_after_s: AtomicU64::new(config.replace_after_s),
            rebalancing: Mutex::default(),
            group_versions: Mutex::default(),
            config,
        }
    }

    fn now(&self) -> MonotonicTime {
        self.epoch.elapsed()
    }

    fn group(&self) -> Result<&Group> {
        self.group.get().ok_or_else(|| MetaError::unavailable("this member is starting"))
    }

    fn leases(&self) -> MutexGuard<'_, Leases> {
        self.leases.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn promotions(&self) -> MutexGuard<'_, PromotionCoordinator> {
        self.promotions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn rebalancing(&self) -> MutexGuard<'_, RebalanceSettings> {
        self.rebalancing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn presence(&self) -> MutexGuard<'_, Presence> {
        self.presence.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the storage nodes with a recent heartbeat.
    fn alive(&self) -> BTreeSet<NodeId> {
        self.presence().alive(self.now())
    }

    /// Returns the liveness of every registered node. `led` is when this member became the leader.
    fn node_liveness(&self, led: MonotonicTime) -> NodeLiveness {
        self.store.read(|state| self.presence().node_liveness(state, led, self.now()))
    }
}

/// Registers the settings that can be changed at run time.
fn offer_settings(member: &Arc<Member>) {
    let member = Arc::downgrade(member);
    let offer = |key: &'static str, set: fn(&mut RebalanceSettings, u64)| {
        let member = member.clone();
        live::register_numeric_setting(key, 0, move |value| {
            if let Some(member) = member.upgrade() {
                set(&mut member.rebalancing(), value);
            }
        });
    };
    offer("rebalance_moves", |settings, moves| settings.moves = moves);
    offer("rebalance_after_s", |settings, seconds| settings.after = Duration::from_secs(seconds));
    live::register_setting("replace_after_s", move |text| {
        let wanted =
            text.parse::<u64>().map_err(|_| format!("replace_after_s must be a number, not \"{text}\""))?;
        let member = member.upgrade().ok_or("this member has stopped")?;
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
    let cut_off = member.isolation_reason(now.leads);
    // A member is healthy only if it can serve or redirect requests. A leader without a quorum and a
    // partitioned follower cannot.
    let objection = group.objection();
    let ok = cluster.is_some()
        && !member.store.is_disk_hung()
        && objection.is_none()
        && if now.leads { now.confirmed } else { now.leader.is_some() && cut_off.is_none() };
    detail["problem"] = objection.or(cut_off).into();
    Health { ok, detail }
}
