//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use rustls::pki_types::CertificateDer;
use rustls::{CipherSuite, ProtocolVersion};
use sextant_sql::{AuditTrail, Database, Identity, LoginInfo, Sessions, TransactionModes};
use sextant_tables::txn::LockOwner;
use sextant_values::{FormatSettings, SqlError, SqlResult};
use tokio_rustls::TlsAcceptor;

use crate::audit::Trail;
use crate::auth::rules::{Network, Rules};
use crate::auth::{AuthFilePaths, Authenticator};
use crate::front::EngineStatus;
use crate::server::activity::{Activity, State};
use crate::server::{Limits, Server};
use crate::session::{Interrupt, Session, Settings, TerminationReason};
use crate::wire::{EncodingConverter, Frame, Wire, WireError};
use crate::{EngineConfig, auth};

#[rustfmt::skip]
impl Activity {
    #[deprecated(since = "0.3.0", note = "renamed to `set_lock_owner`")]
    pub fn belongs_to(&self, owner: LockOwner) { self.set_lock_owner(owner) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_running`")]
    pub fn runs(&self, query: &Arc<str>) { self.mark_running(query) }
    #[deprecated(since = "0.3.0", note = "renamed to `mark_idle`")]
    pub fn waits(&self, locks_in_block: Option<usize>) { self.mark_idle(locks_in_block) }
}

#[rustfmt::skip]
impl Authenticator {
    #[deprecated(since = "0.3.0", note = "renamed to `open_access_warning`")]
    pub fn is_open_to_all(&self, database: &Database) -> Option<String> { self.open_access_warning(database) }
    #[deprecated(since = "0.3.0", note = "renamed to `with_audit_trail`")]
    pub fn noting(files: AuthFilePaths, arg1: (SocketAddr, Vec<Network>), trail: Arc<Trail>) -> Result<Arc<Authenticator>, String> { Self::with_audit_trail(files, arg1, trail) }
    #[deprecated(since = "0.3.0", note = "renamed to `without_rules_or_tls`")]
    pub fn plain() -> Arc<Authenticator> { Self::without_rules_or_tls() }
    #[deprecated(since = "0.3.0", note = "renamed to `watch_files`")]
    pub async fn watch(self: Arc<Authenticator>) -> Infallible { self.watch_files().await }
}

#[rustfmt::skip]
impl EngineConfig {
    #[deprecated(since = "0.3.0", note = "renamed to `advertised_address`")]
    pub fn advertised(&self) -> String { self.advertised_address() }
    #[deprecated(since = "0.3.0", note = "renamed to `advertised_http_address`")]
    pub fn advertised_http(&self) -> String { self.advertised_http_address() }
    #[deprecated(since = "0.3.0", note = "renamed to `prewarm_file_path`")]
    pub fn cache_list(&self) -> Option<PathBuf> { self.prewarm_file_path() }
    #[deprecated(since = "0.3.0", note = "renamed to `auth_file_paths`")]
    pub fn door_files(&self) -> auth::AuthFilePaths { self.auth_file_paths() }
}

#[rustfmt::skip]
impl EngineStatus {
    #[deprecated(since = "0.3.0", note = "renamed to `with_authenticator`")]
    pub fn behind(door: Arc<Authenticator>) -> EngineStatus { Self::with_authenticator(door) }
    #[deprecated(since = "0.3.0", note = "renamed to `waiting_for_volume`")]
    pub fn opening() -> EngineStatus { Self::waiting_for_volume() }
}

#[rustfmt::skip]
impl Interrupt {
    #[deprecated(since = "0.3.0", note = "renamed to `terminate`")]
    pub fn end(&self, end: TerminationReason) { self.terminate(end) }
    #[deprecated(since = "0.3.0", note = "renamed to `termination_reason`")]
    pub fn ended(&self) -> Option<TerminationReason> { self.termination_reason() }
    #[deprecated(since = "0.3.0", note = "renamed to `termination_between_statements`")]
    pub fn ended_between(&self, in_block: bool) -> Option<TerminationReason> { self.termination_between_statements(in_block) }
    #[deprecated(since = "0.3.0", note = "renamed to `pending_error`")]
    pub fn stopped(&self) -> Option<SqlError> { self.pending_error() }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_termination`")]
    pub async fn wait_ended(&self, in_block: bool) -> TerminationReason { self.wait_for_termination(in_block).await }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_forced_termination`")]
    pub async fn wait_forced(&self) -> TerminationReason { self.wait_for_forced_termination().await }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_statement_interrupt`")]
    pub async fn wait_stopped(&self) -> SqlError { self.wait_for_statement_interrupt().await }
}

#[rustfmt::skip]
impl Network {
    #[deprecated(since = "0.3.0", note = "renamed to `from_interface`")]
    pub fn around(address: IpAddr, mask: IpAddr) -> Network { Self::from_interface(address, mask) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_address`")]
    pub fn is_at(&self, address: IpAddr) -> bool { self.address_equals(address) }
    #[deprecated(since = "0.3.0", note = "renamed to `contains_all_addresses`")]
    pub fn is_everywhere(&self) -> bool { self.contains_all_addresses() }
    #[deprecated(since = "0.3.0", note = "renamed to `parse_with_mask`")]
    pub fn masked(address: &str, mask: &str) -> Result<Network, String> { Self::parse_with_mask(address, mask) }
    #[deprecated(since = "0.3.0", note = "renamed to `address_and_mask`")]
    pub fn parts(&self) -> (IpAddr, IpAddr) { self.address_and_mask() }
}

#[rustfmt::skip]
impl Rules {
    #[deprecated(since = "0.3.0", note = "renamed to `first_open_access_line`")]
    pub fn open_line(&self) -> Option<usize> { self.first_open_access_line() }
}

#[rustfmt::skip]
impl Server {
    #[deprecated(since = "0.3.0", note = "renamed to `with_authenticator`")]
    pub fn behind(door: Arc<Authenticator>, database: Arc<Database>, limits: Limits) -> std::io::Result<Arc<Server>> { Self::with_authenticator(door, database, limits) }
    #[deprecated(since = "0.3.0", note = "renamed to `connection_count`")]
    pub fn connections(&self) -> usize { self.connection_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `end_sessions`")]
    pub async fn end(&self, end: TerminationReason, grace: Duration) -> bool { self.end_sessions(end, grace).await }
    #[deprecated(since = "0.3.0", note = "renamed to `run_metrics_loop`")]
    pub async fn measure(&self) { self.run_metrics_loop().await }
}

#[rustfmt::skip]
impl Session {
    #[deprecated(since = "0.3.0", note = "renamed to `set_server_address`")]
    pub fn came_to(&mut self, server: Option<SocketAddr>) { self.set_server_address(server) }
    #[deprecated(since = "0.3.0", note = "renamed to `drop_temporary_tables`")]
    pub async fn drop_temporary(&mut self) { self.drop_temporary_tables().await }
    #[deprecated(since = "0.3.0", note = "renamed to `log_in`")]
    pub fn enter(&mut self, login: &LoginInfo) -> SqlResult<()> { self.log_in(login) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_server_setting`")]
    pub fn fix(&mut self, name: &str, value: &str) { self.set_server_setting(name, value) }
    #[deprecated(since = "0.3.0", note = "renamed to `write_startup_response`")]
    pub fn greet(&mut self, out: &mut BytesMut) { self.write_startup_response(out) }
    #[deprecated(since = "0.3.0", note = "renamed to `idle_timeout`")]
    pub fn idle_limit(&self) -> Option<Duration> { self.idle_timeout() }
    #[deprecated(since = "0.3.0", note = "renamed to `is_in_block_or_pipeline`")]
    pub fn is_amid(&self) -> bool { self.is_in_block_or_pipeline() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_session_registry`")]
    pub fn join(&mut self, sessions: Arc<dyn Sessions>) { self.set_session_registry(sessions) }
    #[deprecated(since = "0.3.0", note = "renamed to `block_lock_count`")]
    pub fn locks_in_block(&self) -> Option<usize> { self.transaction_lock_count() }
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_notifications`")]
    pub fn news(&self) -> impl Future<Output = ()> + Send + use<> { self.wait_for_notifications() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_audit_trail`")]
    pub fn note_to(&mut self, trail: Arc<dyn AuditTrail>) { self.set_audit_trail(trail) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_activity`")]
    pub fn show_in(&mut self, activity: Arc<Activity>) { self.set_activity(activity) }
    #[deprecated(since = "0.3.0", note = "renamed to `apply_startup_setting`")]
    pub fn start_with(&mut self, name: &str, value: &str) -> SqlResult<()> { self.apply_startup_setting(name, value) }
    #[deprecated(since = "0.3.0", note = "renamed to `can_send_notifications`")]
    pub fn takes_news(&self) -> bool { self.can_send_notifications() }
    #[deprecated(since = "0.3.0", note = "renamed to `write_notifications`")]
    pub fn tell_news(&self, out: &mut BytesMut) { self.write_notifications(out) }
    #[deprecated(since = "0.3.0", note = "renamed to `configure_connection`")]
    pub fn tune(&self, wire: &mut Wire) { self.configure_connection(wire) }
}

#[rustfmt::skip]
impl State {
    #[deprecated(since = "0.3.0", note = "renamed to `name`")]
    pub fn word(self) -> &'static str { self.name() }
}

#[rustfmt::skip]
impl TerminationReason {
    #[deprecated(since = "0.3.0", note = "renamed to `can_finish_statement`")]
    pub fn lets_finish(self) -> bool { self.can_finish_statement() }
}

#[rustfmt::skip]
impl Wire {
    #[deprecated(since = "0.3.0", note = "renamed to `set_max_frame_bytes`")]
    pub fn allow(&mut self, frame_bytes_max: usize) { self.set_max_frame_bytes(frame_bytes_max) }
    #[deprecated(since = "0.3.0", note = "renamed to `is_direct_tls`")]
    pub async fn begins_encrypted(&self) -> Result<bool, WireError> { self.is_direct_tls().await }
    #[deprecated(since = "0.3.0", note = "renamed to `channel_binding`")]
    pub fn binding(&self) -> Option<&[u8]> { self.channel_binding() }
    #[deprecated(since = "0.3.0", note = "renamed to `take_buffered_frame`")]
    pub fn buffered(&mut self) -> Result<Option<Frame>, WireError> { self.take_buffered_frame() }
    #[deprecated(since = "0.3.0", note = "renamed to `client_certificate`")]
    pub fn certificate(&self) -> Option<&CertificateDer<'static>> { self.client_certificate() }
    #[deprecated(since = "0.3.0", note = "renamed to `accept_tls`")]
    pub async fn encrypt(&mut self, acceptor: &TlsAcceptor, binding: Option<Vec<u8>>) -> Result<(), WireError> { self.accept_tls(acceptor, binding).await }
    #[deprecated(since = "0.3.0", note = "renamed to `needs_flush`")]
    pub fn is_full(&self) -> bool { self.needs_flush() }
    #[deprecated(since = "0.3.0", note = "renamed to `alpn_protocol`")]
    pub fn protocol(&self) -> Option<&[u8]> { self.alpn_protocol() }
    #[deprecated(since = "0.3.0", note = "renamed to `set_encoding_converter`")]
    pub fn set_recode(&mut self, recode: Option<EncodingConverter>) { self.set_encoding_converter(recode) }
    #[deprecated(since = "0.3.0", note = "renamed to `read_startup_packet`")]
    pub async fn startup(&mut self) -> Result<Option<Bytes>, WireError> { self.read_startup_packet().await }
    #[deprecated(since = "0.3.0", note = "renamed to `tls_version_and_cipher`")]
    pub fn suite(&self) -> Option<(ProtocolVersion, CipherSuite)> { self.tls_version_and_cipher() }
    #[deprecated(since = "0.3.0", note = "renamed to `take_byte_counts`")]
    pub fn take_counts(&mut self) -> (u64, u64) { self.take_byte_counts() }
}

#[rustfmt::skip]
impl Settings {
    #[deprecated(since = "0.3.0", note = "renamed to `report_changed_parameters`")]
    pub fn report(&mut self, report: impl FnMut(&'static str, &str)) { self.report_changed_parameters(report) }
    #[deprecated(since = "0.3.0", note = "renamed to `savepoint_mark`")]
    pub fn mark(&self) -> usize { self.savepoint_mark() }
    #[deprecated(since = "0.3.0", note = "renamed to `register_role`")]
    pub fn know_role(&mut self, name: &str, identity: Identity) { self.register_role(name, identity) }
    #[deprecated(since = "0.3.0", note = "renamed to `apply_startup_setting`")]
    pub fn start_with(&mut self, name: &str, value: &str) -> SqlResult<()> { self.apply_startup_setting(name, value) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_server_setting`")]
    pub fn fix(&mut self, name: &str, value: &str) { self.set_server_setting(name, value) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_non_transactional`")]
    pub fn keep(&mut self, name: &str, value: &str) { self.set_non_transactional(name, value) }
    #[deprecated(since = "0.3.0", note = "renamed to `set_transaction_modes`")]
    pub fn show_modes(&mut self, modes: TransactionModes) { self.set_transaction_modes(modes) }
    #[deprecated(since = "0.3.0", note = "renamed to `duration_threshold`")]
    pub fn threshold(&self, name: &str) -> Option<Duration> { self.duration_threshold(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `get_seconds`")]
    pub fn seconds(&self, name: &str) -> Option<Duration> { self.get_seconds(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `get_count`")]
    pub fn count(&self, name: &str) -> Option<u32> { self.get_count(name) }
    #[deprecated(since = "0.3.0", note = "renamed to `format_settings`")]
    pub fn styles(&self) -> FormatSettings { self.format_settings() }
}
