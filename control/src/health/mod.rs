//! Checks a cluster's health. The crate `sextant-health` judges the facts that this module gathers.
//!
//! | module | purpose |
//! | --- | --- |
//! | `gather` | asks all processes at once |
//! | [`monitor`] | repeats the check in the metadata leader's process, for the alerts and the console |
//!
//! Invariants: a check changes nothing, and finishes within seconds even if processes hang.

mod gather;
pub mod monitor;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use serde::Serialize;
use sextant_health::facts::{Answer, MemberFacts};
use sextant_health::report::Restorable;
use sextant_health::{Limits, Problem, Report, without_metadata};
use sextant_meta::{MetaClient, MetaError};
use sextant_node::{BoxFuture, conditions};

pub(crate) use gather::unless_older;

/// How long any one process may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The pause before a second look. A switchover takes less.
const SECOND_LOOK_AFTER: Duration = Duration::from_secs(1);

/// The result of a check, and the JSON output of `sextant health`.
#[derive(Debug, Default, Serialize)]
pub struct Verdict {
    pub healthy: bool,
    /// Summary of what was checked.
    pub looked_at: String,
    /// Problems, most severe first.
    pub problems: Vec<Problem>,
    /// Findings that are no faults.
    pub notices: Vec<Problem>,
    /// The times that can be restored, by volume name.
    pub restorable: BTreeMap<String, Restorable>,
    /// The number of protection groups, on which the cost of a check depends.
    #[serde(skip)]
    pub group_count: usize,
    /// Whether each volume with a writer has a replica, by name. `None` without a metadata leader.
    #[serde(skip)]
    pub has_replica: Option<BTreeMap<String, bool>>,
}

/// Looks at one cluster.
pub struct Inspector {
    members: Vec<SocketAddr>,
    client: MetaClient,
    limits: Limits,
}

impl Inspector {
    #[must_use]
    pub fn new(members: Vec<SocketAddr>, limits: Limits) -> Inspector {
        let client = MetaClient::new(members.clone()).with_call_timeout(TIMEOUT * 2);
        Inspector { members, client, limits }
    }

    /// Returns the state of the cluster at this moment.
    pub fn look(&mut self) -> BoxFuture<'_, Result<Report, MetaError>> {
        Box::pin(async move {
            let view = self.client.cluster().await?;
            let (facts, further) = gather::facts(&self.client, &view, self.limits).await?;
            Ok(Report::with_further_facts(&facts, &further, self.limits))
        })
    }

    async fn ask_members(&self) -> Vec<(SocketAddr, Answer<MemberFacts>)> {
        let asked = self.members.iter().map(|address| (*address, *address)).collect();
        Vec::from_iter(gather::members(&self.client, asked).await)
    }

    /// Judges the cluster. If a finding may be momentary, a second look decides.
    pub fn check(&mut self) -> BoxFuture<'_, Verdict> {
        Box::pin(async move {
            let (mut seen, mut members) = (self.look().await, Vec::new());
            let is_uncertain = match &seen {
                Ok(report) => report.problems.iter().any(Problem::may_be_momentary),
                // If every member is well, the leader may only have been slow to connect.
                Err(_) => {
                    members = self.ask_members().await;
                    members.iter().all(|(_, answer)| answer.as_ref().is_ok_and(is_well))
                }
            };
            if is_uncertain {
                tokio::time::sleep(SECOND_LOOK_AFTER).await;
                seen = self.look().await;
            }
            match seen {
                Ok(report) => Verdict {
                    healthy: report.problems.is_empty(),
                    looked_at: report.summary(),
                    group_count: report.volumes.iter().map(|volume| volume.pgs.len()).sum(),
                    has_replica: Some(has_replica(&report)),
                    problems: report.problems,
                    notices: report.notices,
                    restorable: report
                        .volumes
                        .into_iter()
                        .filter_map(|of| Some((of.name, of.restorable?)))
                        .collect(),
                },
                Err(error) => {
                    if members.is_empty() {
                        members = self.ask_members().await;
                    }
                    let looked_at = format!("{} metadata members", members.len());
                    Verdict { looked_at, problems: without_metadata(&members, &error), ..Verdict::default() }
                }
            }
        })
    }
}

fn has_replica(report: &Report) -> BTreeMap<String, bool> {
    let replicated: BTreeSet<_> = report.standbys.iter().map(|standby| standby.volume).collect();
    let written = report.volumes.iter().filter(|volume| volume.writer.is_some());
    written.map(|volume| (volume.name.clone(), replicated.contains(&volume.id))).collect()
}

fn is_well(member: &MemberFacts) -> bool {
    let mut found = member.process.conditions.iter();
    member.problem.is_none() && found.all(|condition| condition.kind == conditions::Kind::Certificate)
}
