//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use sextant_redo::{ClusterId, Feature, FeatureLevel, MembershipEpoch, NodeId, PgId, VolumeEpoch, VolumeId};

use crate::api::{MemberStatus, Request};
use crate::lease::{Leases, MonotonicTime};
use crate::promotion::{
    CandidateStatus, EndedLease, PromotionCoordinator, PromotionDecision, SwitchoverRequest,
};
use crate::region::{RegionChange, RegionState};
use crate::replacement::NodeLiveness;
use crate::room::PlacementCandidate;
use crate::state::{ClusterStateChange, Command, EventHistory, MembershipChanges, MetaState, VolumeRecord};
use crate::{
    AuditRecord, Candidate, CandidateReply, LeaseRenewal, MetaClient, MetaConfig, Result, VolumeEngines,
    VolumeInfo, WriterInfo,
};

#[rustfmt::skip]
impl AuditRecord {
    #[deprecated(since = "0.3.0", note = "renamed to `truncate_fields`")]
    pub fn shortened(self) -> AuditRecord { self.truncate_fields() }
    #[deprecated(since = "0.3.0", note = "renamed to `write_to_log`")]
    pub fn tell(&self) { self.write_to_log() }
}

#[rustfmt::skip]
impl CandidateStatus {
    #[deprecated(since = "0.3.0", note = "renamed to `not_following`")]
    pub fn waiting(tier: u8, capacity: u64) -> CandidateStatus { Self::not_following(tier, capacity) }
}

#[rustfmt::skip]
impl Command {
    #[deprecated(since = "0.3.0", note = "renamed to `level_exempt_member`")]
    pub fn excused_member(&self) -> Option<u64> { self.level_exempt_member() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_metadata_internal`")]
    pub fn is_for_members(&self) -> bool { self.is_metadata_internal() }
    #[deprecated(since = "0.3.0", note = "renamed to `required_level`")]
    pub fn level(&self) -> FeatureLevel { self.required_level() }
}

#[rustfmt::skip]
impl EventHistory {
    #[deprecated(since = "0.3.0", note = "renamed to `unrecorded_changes`")]
    pub fn changes(&self, facts: &BTreeMap<String, String>) -> Vec<ClusterStateChange> { self.unrecorded_changes(facts) }
}

#[rustfmt::skip]
impl Leases {
    #[deprecated(since = "0.3.0", note = "renamed to `expired_at`")]
    pub fn ended(&self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) -> Result<MonotonicTime, Duration> { self.expired_at(volume, epoch, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `begin_grant`")]
    pub fn grants(&mut self, volume: VolumeId, expected: VolumeEpoch, now: MonotonicTime) { self.begin_grant(volume, expected, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `cancel_grant`")]
    pub fn grants_nothing(&mut self, volume: VolumeId, expected: VolumeEpoch, at: MonotonicTime) { self.cancel_grant(volume, expected, at) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_renewed_in_term`")]
    pub fn is_heard(&self, volume: VolumeId, epoch: VolumeEpoch) -> bool { self.is_renewed_in_term(volume, epoch) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_pending_grant`")]
    pub fn is_passing(&self, volume: VolumeId, epoch: VolumeEpoch) -> bool { self.has_pending_grant(volume, epoch) }
    #[deprecated(since = "0.3.0", note = "renamed to `become_leader`")]
    pub fn lead(&mut self, term: u64, now: MonotonicTime) -> MonotonicTime { self.become_leader(term, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `lease_duration`")]
    pub fn length(&self) -> Duration { self.lease_duration() }
    #[deprecated(since = "0.3.0", note = "renamed to `record_renewal`")]
    pub fn renewed(&mut self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) { self.record_renewal(volume, epoch, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `time_since_renewal`")]
    pub fn silence(&self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) -> Duration { self.time_since_renewal(volume, epoch, now) }
}

#[rustfmt::skip]
impl MembershipChanges {
    #[deprecated(since = "0.3.0", note = "renamed to `describe_pending_change`")]
    pub fn pending(&self) -> Option<String> { self.describe_pending_change() }
}

#[rustfmt::skip]
impl MetaClient {
    #[deprecated(since = "0.3.0", note = "renamed to `enable_feature`")]
    pub async fn adopt(&self, feature: Feature) -> Result<()> { self.enable_feature(feature).await }
    #[deprecated(since = "0.3.0", note = "renamed to `poll_as_candidate`")]
    pub async fn attend(&self, candidate: &Candidate) -> Result<CandidateReply> { self.poll_as_candidate(candidate).await }
    #[deprecated(since = "0.3.0", note = "renamed to `audit_trail`")]
    pub async fn audit(&self) -> Result<Vec<AuditRecord>> { self.audit_trail().await }
    #[deprecated(since = "0.3.0", note = "renamed to `change_region_state`")]
    pub async fn change_region(&self, volume: VolumeId, change: RegionChange) -> Result<VolumeInfo> { self.change_region_state(volume, change).await }
    #[deprecated(since = "0.3.0", note = "renamed to `report_segment_deleted`")]
    pub async fn copy_gone(&self, volume: VolumeId, pg: PgId, membership: MembershipEpoch, node: NodeId) -> Result<()> { self.report_segment_deleted(volume, pg, membership, node).await }
    #[deprecated(since = "0.3.0", note = "renamed to `dropped_volumes`")]
    pub async fn dropped(&self, cluster: ClusterId, volumes: &[VolumeId]) -> Result<Vec<VolumeId>> { self.dropped_volumes(cluster, volumes).await }
    #[deprecated(since = "0.3.0", note = "renamed to `require_volume_encryption`")]
    pub async fn encrypt_volume(&self, volume: VolumeId) -> Result<VolumeInfo> { self.require_volume_encryption(volume).await }
    #[deprecated(since = "0.3.0", note = "renamed to `poll_engines`")]
    pub async fn engines(&self, volume: &str, known: Option<VolumeEpoch>) -> Result<VolumeEngines> { self.poll_engines(volume, known).await }
    #[deprecated(since = "0.3.0", note = "renamed to `swap_volume_names`")]
    pub async fn exchange_names(&self, a: (VolumeId, VolumeEpoch), b: (VolumeId, VolumeEpoch)) -> Result<()> { self.swap_volume_names(a, b).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_branch_copied`")]
    pub async fn forget_origin(&self, volume: VolumeId, epoch: VolumeEpoch) -> Result<VolumeInfo> { self.mark_branch_copied(volume, epoch).await }
    #[deprecated(since = "0.3.0", note = "renamed to `hand_over_lease`")]
    pub async fn hand_over(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch, successor: &str) -> Result<()> { self.hand_over_lease(volume, instance, epoch, successor).await }
    #[deprecated(since = "0.3.0", note = "renamed to `is_feature_enabled`")]
    pub fn knows(&self, feature: Feature) -> bool { self.is_feature_enabled(feature) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_maintenance_window`")]
    pub async fn maintain(&self, node: NodeId, for_s: Option<u64>) -> Result<()> { self.set_maintenance_window(node, for_s).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_segments_created`")]
    pub async fn mark_created(&self, volume: VolumeId, epoch: VolumeEpoch, arg3: (PgId, MembershipEpoch), nodes: &[NodeId]) -> Result<VolumeInfo> { self.mark_segments_created(volume, epoch, arg3, nodes).await }
    #[deprecated(since = "0.3.0", note = "renamed to `member_status`")]
    pub async fn member(&self, addr: SocketAddr) -> Result<MemberStatus> { self.member_status(addr).await }
    #[deprecated(since = "0.3.0", note = "renamed to `confirm_membership`")]
    pub async fn members_known(&self, volume: VolumeId, epoch: VolumeEpoch, pg: PgId, membership: MembershipEpoch) -> Result<VolumeInfo> { self.confirm_membership(volume, epoch, pg, membership).await }
    #[deprecated(since = "0.3.0", note = "renamed to `report_node_encrypted`")]
    pub async fn node_encrypts(&self, node: NodeId) -> Result<()> { self.report_node_encrypted(node).await }
    #[deprecated(since = "0.3.0", note = "renamed to `append_audit_records`")]
    pub async fn note(&self, records: Vec<AuditRecord>) -> Result<()> { self.append_audit_records(records).await }
    #[deprecated(since = "0.3.0", note = "renamed to `with_operator`")]
    pub fn operated_by(self, operator: &str) -> MetaClient { self.with_operator(operator) }
    #[deprecated(since = "0.3.0", note = "renamed to `placement_candidates`")]
    pub async fn places(&self) -> Result<Vec<PlacementCandidate>> { self.placement_candidates().await }
    #[deprecated(since = "0.3.0", note = "renamed to `release_lease`")]
    pub async fn release(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<()> { self.release_lease(volume, instance, epoch).await }
    #[deprecated(since = "0.3.0", note = "renamed to `renew_lease`")]
    pub async fn renew(&self, volume: VolumeId, instance: &str, epoch: VolumeEpoch) -> Result<LeaseRenewal> { self.renew_lease(volume, instance, epoch).await }
    #[deprecated(since = "0.3.0", note = "renamed to `set_min_zones`")]
    pub async fn require_zones(&self, zones: u8) -> Result<()> { self.set_min_zones(zones).await }
    #[deprecated(since = "0.3.0", note = "renamed to `preview_replacement`")]
    pub async fn successor(&self, volume: VolumeId, pg: PgId, old: NodeId) -> Result<NodeId> { self.preview_replacement(volume, pg, old).await }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_volume_paused`")]
    pub async fn volume_paused(&self, volume: VolumeId, writer: WriterInfo) -> Result<()> { self.mark_volume_paused(volume, writer).await }
    #[deprecated(since = "0.3.0", note = "renamed to `with_attempt_timeout`")]
    pub fn with_attempts_of(&self, attempt: Duration) -> MetaClient { self.with_attempt_timeout(attempt) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_call_timeout`")]
    pub fn with_deadline(&self, deadline: Duration) -> MetaClient { self.with_call_timeout(deadline) }
}

#[rustfmt::skip]
impl MetaConfig {
    #[deprecated(since = "0.3.0", note = "renamed to `DEFAULT_LEASE_MS`")]
    pub const LEASE_MS: u64 = Self::DEFAULT_LEASE_MS;
    #[deprecated(since = "0.3.0", note = "renamed to `lease_duration`")]
    pub fn lease(&self) -> Duration { self.lease_duration() }
}

#[rustfmt::skip]
impl MetaState {
    #[deprecated(since = "0.3.0", note = "renamed to `required_member_feature_level`")]
    pub fn log_level(&self) -> FeatureLevel { self.required_member_feature_level() }
    #[deprecated(since = "0.3.0", note = "renamed to `volume_id_by_name`")]
    pub fn volume_named(&self, name: &str) -> Option<VolumeId> { self.volume_id_by_name(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `choose_replacement_node`")]
    pub fn successor(&self, at: (VolumeId, PgId), old: NodeId, alive: &BTreeSet<NodeId>) -> Result<NodeId> { self.choose_replacement_node(at, old, alive) }
}

#[rustfmt::skip]
impl NodeLiveness {
    #[deprecated(since = "0.3.0", note = "renamed to `from_heartbeats`")]
    pub fn judge(nodes: impl Iterator<Item = (NodeId, Option<Duration>)>, led: Duration, now: Duration, fresh: Duration) -> NodeLiveness { Self::from_heartbeats(nodes, led, now, fresh) }
}

#[rustfmt::skip]
impl PromotionCoordinator {
    #[deprecated(since = "0.3.0", note = "renamed to `record_poll_reply`")]
    pub fn answered(&mut self, volume: VolumeId, name: &str, word: u64, now: MonotonicTime) { self.record_poll_reply(volume, name, word, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `on_acquire_request`")]
    pub fn asks<'a>(&mut self, leases: &Leases, arg2: (VolumeId, &str), held: (VolumeEpoch, Option<&'a str>), now: MonotonicTime) -> Result<Option<EndedLease<'a>>, Duration> { self.on_acquire_request(leases, arg2, held, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_poll`")]
    pub fn attends(&mut self, volume: VolumeId, name: &str, standing: CandidateStatus, now: MonotonicTime) -> u64 { self.record_poll(volume, name, standing, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_grant_failure`")]
    pub fn failed(&mut self, volume: VolumeId, name: &str, now: MonotonicTime) { self.record_grant_failure(volume, name, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `ended_lease`")]
    pub fn free<'a>(&self, leases: &Leases, volume: VolumeId, arg3: (VolumeEpoch, Option<&'a str>), now: MonotonicTime) -> Result<EndedLease<'a>, Duration> { self.ended_lease(leases, volume, arg3, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_release`")]
    pub fn gives_back(&mut self, volume: VolumeId, arg2: (VolumeEpoch, &str), successor: Option<&str>, now: MonotonicTime) { self.record_release(volume, arg2, successor, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `record_grant`")]
    pub fn granted(&mut self, volume: VolumeId, name: &str, free: Option<EndedLease<'_>>, now: MonotonicTime) { self.record_grant(volume, name, free, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `on_disconnect`")]
    pub fn left(&mut self, volume: VolumeId, name: &str, word: u64) -> bool { self.on_disconnect(volume, name, word) }
    #[deprecated(since = "0.3.0", note = "renamed to `can_resume_lease`")]
    pub fn resumes(&self, volume: VolumeId, name: &str, now: MonotonicTime) -> bool { self.can_resume_lease(volume, name, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `last_takeover_description`")]
    pub fn takeover(&self, volume: VolumeId) -> Option<&str> { self.last_takeover_description(volume) }
    #[deprecated(since = "0.3.0", note = "renamed to `decide_promotion`")]
    pub fn turn(&self, volume: VolumeId, name: &str, free: EndedLease<'_>, now: MonotonicTime) -> PromotionDecision { self.decide_promotion(volume, name, free, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_switchover`")]
    pub fn wish(&self, volume: VolumeId, epoch: VolumeEpoch, now: MonotonicTime) -> SwitchoverRequest<'_> { self.pending_switchover(volume, epoch, now) }
    #[deprecated(since = "0.3.0", note = "renamed to `request_switchover`")]
    pub fn wishes(&mut self, volume: VolumeId, arg2: (VolumeEpoch, &str), force: bool, now: MonotonicTime) { self.request_switchover(volume, arg2, force, now) }
}

#[rustfmt::skip]
impl RegionState {
    #[deprecated(since = "0.3.0", note = "renamed to `is_empty`")]
    pub fn is_none(&self) -> bool { self.is_empty() }
}

#[rustfmt::skip]
impl Request {
    #[deprecated(since = "0.3.0", note = "renamed to `required_feature`")]
    pub fn feature(&self) -> Option<Feature> { self.required_feature() }
    #[deprecated(since = "0.3.0", note = "renamed to `legacy_equivalent`")]
    pub fn without_features(&self) -> Option<Request> { self.legacy_equivalent() }
}

#[rustfmt::skip]
impl VolumeRecord {
    #[deprecated(since = "0.3.0", note = "renamed to `lease_holder`")]
    pub fn holder(&self) -> Option<&str> { self.lease_holder() }
}
