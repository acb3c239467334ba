//! Shows what holds purge back in `/health`, `/purge-holders` and the metrics. Anybody can read `/health` and the metrics, so they
//! identify a holder by numbers, and omit the names that users have chosen.

use std::collections::{BTreeSet, HashMap};
use std::sync::LazyLock;
use std::time::Duration;

use prometheus::{Gauge, GaugeVec, IntGaugeVec, register_gauge, register_gauge_vec, register_int_gauge_vec};
use serde_json::{Value, json};
use sextant_resources::sync::Mutex;
use sextant_sql::Sessions;
use sextant_tables::txn::{HolderKind, PurgeHolder};

use super::Server;

/// The most holders of one kind in a report, except for slots, of which a volume has few.
const LISTED_PER_KIND_MAX: usize = 16;
/// A younger holder is not named and counts as 0, so that ordinary statements create no series.
const SERIES_AFTER: Duration = Duration::from_secs(5);

static COUNTS: LazyLock<IntGaugeVec> = LazyLock::new(|| {
    register_int_gauge_vec!("sextant_engine_purge_holders", "Things that hold purge back, by kind", &["kind"])
        .expect("registered once")
});

static AGES: LazyLock<GaugeVec> = LazyLock::new(|| {
    register_gauge_vec!(
        "sextant_engine_purge_holder_age_seconds",
        "Age of the oldest thing of each kind that holds purge back, from 5 s on, with the SQL that ends it or shows how to",
        &["kind", "holder", "command"]
    )
    .expect("registered once")
});

static STALLED: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_engine_purge_stalled_seconds",
        "How long the oldest work of purge that nothing holds back has been left undone"
    )
    .expect("registered once")
});

pub(super) fn register_metrics() {
    PUBLISHED.lock().publish(&[], Duration::ZERO);
}

/// Whether a report has the names of users, databases, cursors, prepared transactions and slots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Names {
    Shown,
    Hidden,
}

/// Returns a holder's name if it is that of an engine, which is no secret.
fn engine_name(one: &PurgeHolder) -> Option<&str> {
    one.name.as_deref().filter(|_| matches!(one.kind, HolderKind::Replica | HolderKind::AwaitedReplica))
}

/// Returns a holder's command or, if that contains its name, the query that shows the command.
fn public_command(one: &PurgeHolder) -> Option<String> {
    let condition = match (one.kind, one.transaction) {
        (HolderKind::PreparedTransaction, Some(id)) => format!("transaction = '{}'", id.0 as u32),
        (HolderKind::Slot, _) => "kind = 'slot'".to_owned(),
        _ => return one.command.clone(),
    };
    Some(format!("SELECT datname, command FROM sextant_purge_holders WHERE {condition}"))
}

fn labels(one: &PurgeHolder) -> [String; 3] {
    let holder = match (engine_name(one), one.pid, one.transaction) {
        (Some(name), ..) => format!("engine {name}"),
        (None, Some(pid), _) => format!("session {pid}"),
        (None, None, Some(id)) => format!("transaction {}", id.0 as u32),
        (None, None, None) => one.kind.name().to_owned(),
    };
    [one.kind.name().to_owned(), holder, public_command(one).unwrap_or_default()]
}

/// The labels of the series of [`AGES`].
#[derive(Default)]
struct Published(BTreeSet<[String; 3]>);

static PUBLISHED: LazyLock<Mutex<Published>> = LazyLock::new(Mutex::default);

/// A guard that resets the metrics when it is dropped, because the engine may pause or change its role.
pub(super) struct HolderMetrics<'a>(pub(super) &'a Server);

impl HolderMetrics<'_> {
    pub(super) fn update(&self) {
        let txns = &self.0.database.txns;
        txns.measure_snapshots();
        let (holders, stall) = (self.0.registry.purge_holders(), txns.purge_stall());
        PUBLISHED.lock().publish(&holders, stall.map_or(Duration::ZERO, |stall| stall.age));
    }
}

impl Published {
    fn publish(&mut self, oldest_first: &[PurgeHolder], stalled: Duration) {
        let mut series = BTreeSet::new();
        for kind in HolderKind::ALL {
            let of_kind = || oldest_first.iter().filter(|one| one.kind == *kind);
            COUNTS.with_label_values(&[kind.name()]).set(of_kind().count() as i64);
            let oldest = of_kind().find(|one| one.age >= SERIES_AFTER);
            let labels =
                oldest.map_or_else(|| [kind.name().to_owned(), String::new(), String::new()], labels);
            let age = oldest.map_or(Duration::ZERO, |one| one.age);
            AGES.with_label_values(&labels.each_ref().map(String::as_str)).set(age.as_secs_f64());
            series.insert(labels);
        }
        for ended in self.0.difference(&series) {
            // An error only means that the series is gone already.
            let _ = AGES.remove_label_values(&ended.each_ref().map(String::as_str));
        }
        self.0 = series;
        STALLED.set(stalled.as_secs_f64());
    }
}

impl Drop for HolderMetrics<'_> {
    fn drop(&mut self) {
        PUBLISHED.lock().publish(&[], Duration::ZERO);
    }
}

impl Server {
    /// Returns the oldest holders of each kind, and the longest stall of purge.
    pub(crate) fn purge_report(&self, names: Names) -> Value {
        let (mut all, mut counts) = (self.registry.purge_holders(), HashMap::<_, usize>::new());
        all.retain(|one| {
            let count = counts.entry(one.kind).or_default();
            *count += 1;
            *count <= LISTED_PER_KIND_MAX || one.kind == HolderKind::Slot
        });
        let (view, only) = (self.database.catalog.view(None), self.database.name());
        let database = |oid| view.database(oid).map(|listed| listed.name.as_str()).or(only.as_deref());
        let sessions = if names == Names::Shown { self.activity() } else { Vec::new() };
        let describe = |one: &PurgeHolder| {
            let mut shown = json!({
                "kind": one.kind.name(),
                "name": engine_name(one),
                "age_s": one.age.as_secs_f64(),
                "pid": one.pid,
                "transaction": one.transaction.map(|id| id.0 as u32),
                "state": one.state,
                "retained_bytes": one.slot_bytes.map(|(retained, _)| retained),
                "limit_bytes": one.slot_bytes.map(|(_, limit)| limit),
                "command": public_command(one),
            });
            if names == Names::Shown {
                let session = sessions.iter().find(|session| Some(session.pid) == one.pid);
                let role = one.role.and_then(|role| view.role(role)).map(|role| &role.name);
                shown["name"] = json!(one.name.as_deref());
                shown["database"] = json!(one.database.and_then(database));
                shown["user"] = json!(session.map(|session| &session.user).or(role));
                shown["client"] = json!(session.and_then(|session| session.client));
                shown["command"] = json!(one.command);
            }
            shown
        };
        let stall = self.database.txns.purge_stall().map(|stall| {
            let (database_oid, table_oid) = stall.table.unzip();
            json!({ "age_s": stall.age.as_secs_f64(), "database_oid": database_oid, "table_oid": table_oid })
        });
        json!({ "holders": all.iter().map(describe).collect::<Vec<_>>(), "stall": stall })
    }
}
