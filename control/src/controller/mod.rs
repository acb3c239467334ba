//! The controller, which does what the metadata group asks for [managed volumes](crate::managed). It has no state of its own, and
//! `sextant dev` has one built in.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | follows the metadata group, and starts and stops engines |
//! | `runner` | the ways to run an engine: child processes, systemd units and Kubernetes pods |
//! | `cleanup` | deletes expired branches, and removes the archives of deleted ones |
//! | `vitals` | reports a failing runner to `sextant health` |
//! | `api` | the HTTP API and the console's page of branches |
//! | `access` | authentication, and the defence against cross-site requests |
//!
//! Invariants: engines are neither started nor stopped before the metadata group has answered, and stay as they are while it is
//! unavailable. Every step can be repeated, so a controller may be killed at any time.

mod access;
mod api;
mod cleanup;
mod recovery_requests;
mod runner;
mod vitals;

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use prometheus::{IntCounter, IntGauge, register_int_counter, register_int_gauge};
pub use runner::{Host, Kubernetes, Processes};
use runner::{Runner, Systemd};
use sextant_history::archive::LocalFuture;
use sextant_meta::MetaError;
use sextant_meta::managed::{ControllerInfo, ManagedVolumes};
use sextant_meta::registry::{Process, Reporter};
use sextant_node::http::{self, Health};
use sextant_node::tick;
use tokio::sync::watch;
use tokio::task::LocalSet;
use tokio::time::{sleep, timeout};

use crate::managed::Manager;

/// The pause after a failed request to the metadata group.
const RETRY: Duration = Duration::from_millis(200);

static ENGINES: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!("sextant_controller_engines", "Engines that this controller should be running")
        .expect("registered once")
});

static FAILURES: LazyLock<IntCounter> = LazyLock::new(|| {
    let help = "Failed attempts to list, start or stop engines, or to delete a branch";
    register_int_counter!("sextant_controller_failures_total", help).expect("registered once")
});

/// A controller's configuration.
pub struct Controller {
    pub http: SocketAddr,
    pub http_token: Option<String>,
    pub manager: Manager,
    pub info: ControllerInfo,
}

/// What runs the engines. With a [`Host`], the controller runs only that host's share of them.
pub enum Engines {
    Processes(Processes, Host),
    Systemd(Host),
    Kubernetes(Kubernetes),
}

/// The newest answer of the metadata group.
type Desired = watch::Receiver<ManagedVolumes>;

/// Logs a recurring failure only when it changes.
#[derive(Default)]
struct FailureLog(String);

impl FailureLog {
    fn record(&mut self, outcome: Result<(), String>, what: &str) {
        let error = outcome.err().unwrap_or_default();
        FAILURES.inc_by((!error.is_empty()).into());
        if !error.is_empty() && error != self.0 {
            tracing::warn!(target: "sextant::controller", error, "cannot {what}; the controller tries again");
        }
        self.0 = error;
    }
}

/// Returns a controller that runs until `stop` resolves. It calls `on_volumes` whenever there are managed volumes and they have changed.
/// It fails only if its HTTP port cannot be opened.
pub fn start<'a>(
    controller: Controller,
    engines: Engines,
    on_volumes: &'a dyn Fn(),
    stop: LocalFuture<'a, ()>,
) -> LocalFuture<'a, std::io::Result<()>> {
    match engines {
        Engines::Processes(runner, host) => start_with(controller, (runner, host), on_volumes, stop),
        Engines::Systemd(host) => start_with(controller, (Systemd, host), on_volumes, stop),
        Engines::Kubernetes(runner) => start_with(controller, (runner, Host::default()), on_volumes, stop),
    }
}

fn start_with<'a>(
    controller: Controller,
    (mut runner, host): (impl Runner + 'a, Host),
    on_volumes: &'a dyn Fn(),
    stop: LocalFuture<'a, ()>,
) -> LocalFuture<'a, std::io::Result<()>> {
    Box::pin(async move {
        let Controller { http: listen, http_token, manager, info } = controller;
        let (sender, desired) = watch::channel(ManagedVolumes::default());
        let is_connected = Arc::new(AtomicBool::new(false));
        let (routes, requests) = api::routes(manager.clone(), http_token);
        let shown = Arc::clone(&is_connected);
        let health =
            move || Health { ok: shown.load(Relaxed), detail: serde_json::json!({ "role": "controller" }) };
        http::serve_routes(listen, health, routes).await?;
        let name = format!("controller {host} at {listen}");
        let reporter = Reporter::new(&manager.client, Process::controller(listen));
        let work = async {
            tokio::select! {
                never = reporter.run() => match never {},
                () = follow(&manager, info, &sender, (&is_connected, on_volumes)) => {}
                () = run_engines(&mut runner, host, desired.clone(), &manager) => {}
                () = cleanup::run(&manager, desired) => {}
                () = vitals::report(&manager.client, name, host.into()) => {}
                () = requests => {}
                () = stop => {}
            }
        };
        // An archive must be used on the thread that opened it.
        LocalSet::new().run_until(work).await;
        tokio::join!(runner.close(), reporter.stop());
        Ok(())
    })
}

async fn follow(
    manager: &Manager,
    info: ControllerInfo,
    sender: &watch::Sender<ManagedVolumes>,
    (is_connected, on_volumes): (&AtomicBool, impl Fn()),
) {
    let (mut known, mut failures) = (None, FailureLog::default());
    loop {
        let reply = manager.client.poll_managed_volumes(known, Some(info.clone())).await;
        is_connected.store(reply.is_ok(), Relaxed);
        match reply {
            Ok(reply) => {
                failures = FailureLog::default();
                let Some(volumes) = reply.volumes else { continue };
                known = Some(volumes.version);
                if !volumes.is_unused() {
                    on_volumes();
                }
                sender.send_replace(volumes);
            }
            // The leader runs an older build, so there are no branches.
            Err(MetaError::NotKnownYet { .. }) => sleep(5 * RETRY).await,
            Err(error) => {
                failures.record(Err(error.to_string()), "read the endpoints from the metadata group");
                sleep(RETRY).await;
            }
        }
    }
}

async fn run_engines<R: Runner>(runner: &mut R, host: Host, mut desired: Desired, manager: &Manager) {
    let mut failures = FailureLog::default();
    // The channel stays open for as long as this runs.
    let _ = desired.changed().await;
    loop {
        let mut wanted = desired.borrow_and_update().wanted_engines();
        wanted.retain(|engine| host.runs(engine));
        ENGINES.set(wanted.len() as i64);
        failures.record(vitals::watch(runner::reconcile(runner, &wanted)).await, "start or stop engines");
        if let Err(error) = runner::restart_lost(&*runner, &wanted, &manager.client).await {
            tracing::warn!(target: "sextant::controller", %error, "cannot restart an endpoint; the controller tries again");
        }
        let _ = timeout(tick::until_next(R::CHECK_INTERVAL), desired.changed()).await;
    }
}
