//! The messages with which health is measured and published. They change no replicated state.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sextant_node::conditions::{Condition, SelfReport};
use sextant_redo::VolumeId;

/// A request for [`Vitals`], which may also tell the leader something.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum VitalsRequest {
    /// Asks one member, whether or not it leads.
    Member,
    /// Asks the leader.
    Leader,
    /// Tells the leader the conditions of a process that cannot be asked: a controller, or a member whose
    /// disk hangs.
    Report { name: String, conditions: Vec<Condition>, host: Option<ControllerHost> },
    /// Gives the leader the cluster's findings, for the console.
    Publish(serde_json::Value),
}

/// The share of the engines that a controller runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ControllerHost {
    pub count: u64,
    /// From 1 to `count`.
    pub number: u64,
}

/// What a metadata member knows about health.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Vitals {
    pub member: u64,
    pub process: SelfReport,
    /// The total and the free bytes of the member's disk, in reply to [`VitalsRequest::Member`].
    pub disk_bytes: Option<(u64, u64)>,
    pub endpoints: Endpoints,
    /// The volumes that another region should follow, in reply to [`VitalsRequest::Leader`].
    pub followed: BTreeSet<VolumeId>,
    /// The findings that were published recently, in reply to [`VitalsRequest::Leader`].
    pub findings: Option<serde_json::Value>,
}

/// The leader's observations of controllers and endpoints. Durations start when it becomes the leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Endpoints {
    /// The seconds since any controller asked for the endpoints.
    pub controller_silent_s: u64,
    /// The hosts whose controller has reported recently. Empty until a new leader can have heard them all.
    pub hosts: BTreeSet<ControllerHost>,
    /// The conditions of each process that has sent a [`VitalsRequest::Report`] recently.
    pub reported: BTreeMap<String, Vec<Condition>>,
    /// The seconds for which the engines of each [`crate::managed::Endpoint::run`] have been wanted.
    pub wanted_s: BTreeMap<u64, u64>,
}
