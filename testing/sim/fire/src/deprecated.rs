//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::collections::BTreeMap;
use std::io;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use tokio_postgres::{Client, Error};

use crate::bank::{BankWorkload, CommitProgress, Verdict, WorkloadResult};
use crate::cluster::Cluster;
use crate::plan::{FaultGenerator, ImpairedProcesses, InjectedFault, PlannedFault};
use crate::process::RoleProcess;
use crate::proxy::{Fault, Proxy};
use crate::storm::FaultInjector;

#[rustfmt::skip]
impl BankWorkload {
    #[deprecated(since = "0.3.0", note = "renamed to `commit_progress`")]
    pub fn pace(&self) -> &Arc<CommitProgress> { self.commit_progress() }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_acks`")]
    pub async fn wait_for(&self, more: u64, patience: Duration) -> bool { self.wait_for_acks(more, patience).await }
}

#[rustfmt::skip]
impl Cluster {
    #[deprecated(since = "0.3.0", note = "renamed to `proxies`")]
    pub fn links(&self) -> impl Iterator<Item = &Proxy> { self.proxies() }
    #[deprecated(since = "0.3.0", note = "renamed to `processes_mut`")]
    pub fn roles(&mut self) -> impl Iterator<Item = &mut RoleProcess> { self.processes_mut() }
    #[deprecated(since = "0.3.0", note = "renamed to `meta_http_address`")]
    pub fn meta_http(&self, member: usize) -> String { self.meta_http_address(member) }
    #[deprecated(since = "0.3.0", note = "renamed to `node_http_address`")]
    pub fn node_http(&self, node: usize) -> String { self.node_http_address(node) }
}

#[rustfmt::skip]
impl CommitProgress {
    #[deprecated(since = "0.3.0", note = "renamed to `ack_count`")]
    pub fn acks(&self) -> u64 { self.ack_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `error_count`")]
    pub fn errors(&self) -> u64 { self.error_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `longest_gaps`")]
    pub fn longest(&self) -> (Duration, Duration) { self.longest_gaps() }
    #[deprecated(since = "0.3.0", note = "renamed to `stall_duration`")]
    pub fn overdue(&self) -> Duration { self.stall_duration() }
}

#[rustfmt::skip]
impl FaultGenerator {
    #[deprecated(since = "0.3.0", note = "renamed to `next_fault`")]
    pub fn draw(&mut self, now: &ImpairedProcesses) -> Option<PlannedFault> { self.next_fault(now) }
    #[deprecated(since = "0.3.0", note = "renamed to `next_delay`")]
    pub fn pause(&mut self) -> Duration { self.next_delay() }
}

#[rustfmt::skip]
impl<'a> FaultInjector<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `impaired_processes`")]
    pub fn impaired(&self) -> &ImpairedProcesses { self.impaired_processes() }
    #[deprecated(since = "0.3.0", note = "renamed to `heal_all`")]
    pub async fn calm(&mut self) -> io::Result<()> { self.heal_all().await }
    #[deprecated(since = "0.3.0", note = "renamed to `kill_and_restart_all`")]
    pub async fn kill_everything(&mut self, pause: Duration) -> io::Result<()> { self.kill_and_restart_all(pause).await }
    #[deprecated(since = "0.3.0", note = "renamed to `kill_count`")]
    pub fn kills(&self) -> u64 { self.kill_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `inject`")]
    pub async fn strike(&mut self, drawn: PlannedFault) -> io::Result<()> { self.inject(drawn).await }
}

#[rustfmt::skip]
impl ImpairedProcesses {
    #[deprecated(since = "0.3.0", note = "renamed to `can_inject`")]
    pub fn allows(&self, strike: &InjectedFault) -> bool { self.can_inject(strike) }
    #[deprecated(since = "0.3.0", note = "renamed to `impaired_node_count`")]
    pub fn nodes_down(&self) -> usize { self.impaired_node_count() }
}

#[rustfmt::skip]
impl InjectedFault {
    #[deprecated(since = "0.3.0", note = "renamed to `set_targets_impaired`")]
    pub fn impair(&self, now: &mut ImpairedProcesses, impaired: bool) { self.set_targets_impaired(now, impaired) }
}

#[rustfmt::skip]
impl Proxy {
    #[deprecated(since = "0.3.0", note = "renamed to `accepted_and_reset_counts`")]
    pub fn connections(&self) -> (u64, u64) { self.accepted_and_reset_counts() }
    #[deprecated(since = "0.3.0", note = "renamed to `flipped_bit_count`")]
    pub fn flips(&self) -> u64 { self.flipped_bit_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_fault`")]
    pub fn set(&self, fault: Fault) { self.set_fault(fault) }
    #[deprecated(since = "0.3.0", note = "renamed to `open_corrupted_connections`")]
    pub fn tainted(&self) -> u64 { self.open_corrupted_connections() }
}

#[rustfmt::skip]
impl RoleProcess {
    #[deprecated(since = "0.3.0", note = "renamed to `take_exit_status`")]
    pub fn ended(&mut self) -> Option<ExitStatus> { self.take_exit_status() }
    #[deprecated(since = "0.3.0", note = "renamed to `log_tail`")]
    pub fn last_lines(&self, lines: usize) -> String { self.log_tail(lines) }
    #[deprecated(since = "0.3.0", note = "renamed to `send_sigkill`")]
    pub fn shoot(&self) { self.send_sigkill() }
}

#[rustfmt::skip]
impl Verdict {
    #[deprecated(since = "0.3.0", note = "renamed to `has_matching_sums`")]
    pub fn sums_agree(&self) -> bool { self.has_matching_sums() }
}

#[rustfmt::skip]
impl WorkloadResult {
    #[deprecated(since = "0.3.0", note = "renamed to `ack_count`")]
    pub fn acked(&self) -> usize { self.ack_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `merge`")]
    pub fn and(self, other: WorkloadResult) -> WorkloadResult { self.merge(other) }
    #[deprecated(since = "0.3.0", note = "renamed to `error_counts_by_sqlstate`")]
    pub fn refused(&self) -> BTreeMap<String, u64> { self.error_counts_by_sqlstate() }
    #[deprecated(since = "0.3.0", note = "renamed to `verify`")]
    pub async fn verdict(&self, client: &Client) -> Result<Verdict, Error> { self.verify(client).await }
}
