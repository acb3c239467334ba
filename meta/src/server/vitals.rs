//! Answers requests for [vitals](crate::vitals). No answer waits for Raft, because a broken group needs them most.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use sextant_node::conditions::{Condition, SelfReport};
use sextant_node::disk_space;

use super::Member;
use crate::Result;
use crate::api::Reply;
use crate::lease::MonotonicTime;
use crate::vitals::{ControllerHost, Endpoints, Vitals, VitalsRequest};

/// How long the report of a process counts.
const REPORT_KEPT: Duration = Duration::from_secs(15);
/// How long published findings count.
const FINDINGS_KEPT: Duration = Duration::from_secs(60);

/// What a member has observed since it became the leader.
#[derive(Default)]
pub(super) struct Observed {
    since: Option<MonotonicTime>,
    reported: BTreeMap<String, (Vec<Condition>, MonotonicTime)>,
    hosts: BTreeMap<ControllerHost, MonotonicTime>,
    /// When each run of an endpoint was first seen.
    runs: BTreeMap<u64, MonotonicTime>,
    findings: Option<(serde_json::Value, MonotonicTime)>,
}

impl Member {
    fn observed(&self) -> MutexGuard<'_, Observed> {
        self.observed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes which endpoints should run. `since` is when this member began to lead, if it leads.
    pub(super) fn observe_endpoints(&self, since: Option<MonotonicTime>) {
        let runs: Vec<u64> = self.store.read(|state| {
            state.managed.by_name.values().filter_map(|record| since.and(record.endpoint?.run)).collect()
        });
        let (now, mut observed) = (self.now(), self.observed());
        observed.since = since;
        observed.runs = runs.into_iter().map(|run| (run, *observed.runs.get(&run).unwrap_or(&now))).collect();
        observed.reported.retain(|_, (_, heard)| now < *heard + REPORT_KEPT);
        observed.hosts.retain(|_, heard| now < *heard + REPORT_KEPT);
        observed.findings.take_if(|(_, heard)| since.is_none() || now >= *heard + FINDINGS_KEPT);
    }

    pub(super) async fn vitals(&self, request: VitalsRequest) -> Result<Reply> {
        let mut vitals = Vitals { member: self.config.id, process: SelfReport::now(), ..Vitals::default() };
        if !matches!(request, VitalsRequest::Member) {
            self.require_leader(&self.group()?.leadership())?;
        }
        match request {
            VitalsRequest::Member => {
                let space = tokio::task::spawn_blocking(|| disk_space::measure_registered("data")).await;
                vitals.disk_bytes = space.ok().flatten().map(|space| (space.total_bytes, space.free_bytes));
            }
            VitalsRequest::Leader => {
                vitals.endpoints = self.endpoint_vitals();
                vitals.followed = self.store.read(|state| state.followed.clone());
                vitals.findings = self.observed().findings.clone().map(|(findings, _)| findings);
            }
            VitalsRequest::Report { name, conditions, host } => {
                self.observed().hosts.extend(host.map(|host| (host, self.now())));
                self.observed().reported.insert(name, (conditions, self.now()));
            }
            VitalsRequest::Publish(findings) => self.observed().findings = Some((findings, self.now())),
        }
        Ok(Reply::Vitals(vitals))
    }

    fn endpoint_vitals(&self) -> Endpoints {
        let polled =
            self.controller.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(|last| last.1);
        let (now, observed) = (self.now(), self.observed());
        let age = |since: MonotonicTime| now.saturating_sub(since).as_secs();
        let has_heard_all = observed.since.is_some_and(|since| now >= since + REPORT_KEPT);
        Endpoints {
            hosts: observed.hosts.keys().copied().filter(|_| has_heard_all).collect(),
            controller_silent_s: observed.since.map_or(0, |since| age(since.max(polled.unwrap_or(since)))),
            reported: observed.reported.iter().map(|(name, told)| (name.clone(), told.0.clone())).collect(),
            wanted_s: observed.runs.iter().map(|(run, since)| (*run, age(*since))).collect(),
        }
    }
}
