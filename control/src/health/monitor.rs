//! Repeats the health check in the metadata leader's process. It exports the findings as metrics for the
//! alerts, and gives them to the leader for the console.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use prometheus::{IntGauge, IntGaugeVec, register_int_gauge, register_int_gauge_vec};
use serde_json::{Value, json};
use sextant_health::{Kind, Limits, Severity, summarise};
use sextant_meta::vitals::VitalsRequest;
use sextant_node::conditions;
use sextant_node::tick;

use super::{Inspector, Verdict};

/// The shortest and the longest pause between checks.
const PAUSE: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(30));
/// The pause for each protection group, which keeps the share of time that checks take small.
const PAUSE_PER_GROUP: Duration = Duration::from_millis(5);
/// The most bytes of each list for the console. Both must fit into one request to the metadata group.
const LIST_BYTES_MAX: usize = 28 << 10;

struct Gauges {
    checked: IntGauge,
    findings: IntGaugeVec,
}

impl Gauges {
    fn register() -> prometheus::Result<Gauges> {
        Ok(Gauges {
            checked: register_int_gauge!("sextant_health_checked", "1 while this member checks the cluster")?,
            findings: register_int_gauge_vec!(
                "sextant_health_findings",
                "Findings of the last health check (0 unless this member leads)",
                &["kind", "severity", "runbook"]
            )?,
        })
    }

    fn show(&self, verdict: Option<&Verdict>) {
        self.checked.set(verdict.is_some().into());
        for kind in Kind::ALL {
            for severity in Severity::ALL {
                let all = verdict.iter().flat_map(|verdict| verdict.problems.iter().chain(&verdict.notices));
                let count = all.filter(|one| one.kind == *kind && one.severity == severity).count();
                self.findings
                    .with_label_values(&[kind.name, severity.name(), kind.runbook])
                    .set(count as i64);
            }
        }
    }
}

/// Starts the monitor of the metadata member `member`. It has its own thread, so that reading the replies of
/// a large cluster never delays Raft.
pub fn start(members: Vec<SocketAddr>, member: u64) -> io::Result<()> {
    let gauges = Gauges::register().map_err(io::Error::other)?;
    gauges.show(None);
    let thread = std::thread::Builder::new().name("health".to_owned());
    let work = move || match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(run(members, member, &gauges)),
        Err(error) => tracing::error!(target: "sextant::health", %error, "the health monitor cannot start"),
    };
    thread.spawn(work).map(drop)
}

async fn run(members: Vec<SocketAddr>, member: u64, gauges: &Gauges) {
    let (is_alone, mut problem_count) = (members.len() == 1, 0);
    let (mut inspector, mut pause) = (Inspector::new(members, Limits::default()), PAUSE.0);
    loop {
        tick::next(pause).await;
        // A member whose disk hangs sends no replies, so this thread tells the leader why it is silent.
        let mut conditions = conditions::current();
        conditions.retain(|condition| condition.kind == conditions::Kind::DiskHung);
        let report =
            VitalsRequest::Report { name: format!("metadata member {member}"), conditions, host: None };
        if !inspector.client.vitals(report).await.is_ok_and(|leader| leader.member == member) {
            gauges.show(None);
            pause = PAUSE.0;
            continue;
        }
        let verdict = inspector.check().await;
        gauges.show(Some(&verdict));
        // On a server of one host, the checks would be a quarter of the idle load, so they back off while nothing changes.
        let is_same = std::mem::replace(&mut problem_count, verdict.problems.len()) == verdict.problems.len();
        let least = if is_alone && is_same { 2 * pause } else { PAUSE.0 };
        pause = PAUSE_PER_GROUP.saturating_mul(verdict.group_count as u32).max(least).min(PAUSE.1);
        let published = for_console(&verdict);
        if let Err(error) = inspector.client.vitals(VitalsRequest::Publish(published)).await {
            tracing::debug!(target: "sextant::health", %error, "cannot publish the findings for the console");
        }
    }
}

fn for_console(verdict: &Verdict) -> Value {
    let findings = [summarise(&verdict.problems), summarise(&verdict.notices)].concat();
    let shown = first_that_fit(findings.iter().map(|finding| json!(finding)));
    let restorable = first_that_fit(verdict.restorable.iter().map(|span| json!(span)));
    json!({
        "omitted": findings.len() - shown.len(), "findings": shown, "restorable": restorable,
        "backups_impaired": verdict.problems.iter().any(|problem| problem.kind.concerns_backups()),
    })
}

fn first_that_fit(items: impl Iterator<Item = Value>) -> Vec<Value> {
    let mut bytes = 0;
    let fits = |item: &Value| {
        bytes += item.to_string().len() + 1;
        bytes <= LIST_BYTES_MAX
    };
    items.take_while(fits).collect()
}
