//! The server roles, each configured by flags, a TOML file, or both. A flag overrides the key of the same name; unknown keys and
//! missing required keys are errors.
//!
//! The option structs define the file format: `sextant ROLE --help` lists every key with its unit, default and rationale.
//!
//! Invariants: an invalid configuration exits with [`exit::USAGE`] before anything is opened. A file or folder that it names
//! and that does not exist is an ordinary failure, because a supervisor must try again until its disk is mounted.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use sextant_control::archive_key::ArchiveKeyError;
use sextant_engine::EngineError;
use sextant_node::config::ConfigError;
use sextant_node::pem::TlsError;
use sextant_node::{build_info, exit, logging, open_files, shutdown};
use sextant_segment_store::NodeError;

pub(crate) use self::config_file::{check_file, check_sections, check_values};
pub(crate) use self::role::Role;
use crate::address::{Address, LookupError};

mod config_file;
pub(crate) mod controller;
#[cfg(test)]
mod deployed;
mod endpoint;
pub(crate) mod engine;
pub(crate) mod huge_pages;
pub(crate) mod meta;
pub(crate) mod password;
mod role;
pub(crate) mod router;
pub(crate) mod segment;
pub(crate) mod settings;
mod shared_flags;
mod tls;

/// An error that ended a server role. Shutdown by signal is not an error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum RoleError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("{key} is not set: give --{flag}, or the key \"{key}\" in the file named by --config", flag = .key.replace('_', "-"))]
    Missing { key: &'static str },
    #[error("{key}: {source}")]
    Lookup { key: &'static str, source: LookupError },
    #[error("configuration: {0}")]
    Wrong(String),
    #[error(
        "{key}: {path} does not exist, so the process has not started. Mount its disk, create it, or correct \
         the setting"
    )]
    Absent { key: &'static str, path: PathBuf },
    #[error("tls_dir: {0}")]
    Tls(#[from] TlsError),
    #[error(transparent)]
    ArchiveKey(#[from] ArchiveKeyError),
    #[error(transparent)]
    Meta(#[from] sextant_meta::MetaError),
    #[error(transparent)]
    Segment(#[from] NodeError),
    #[error(transparent)]
    Engine(#[from] EngineError),
    #[error(transparent)]
    Router(#[from] std::io::Error),
}

impl RoleError {
    fn code(&self) -> ExitCode {
        match self {
            RoleError::Config(_)
            | RoleError::Missing { .. }
            | RoleError::Lookup { .. }
            | RoleError::Wrong(_)
            | RoleError::Tls(_)
            | RoleError::ArchiveKey(ArchiveKeyError::Both | ArchiveKeyError::File(_))
            | RoleError::Segment(NodeError::Config { .. })
            | RoleError::Engine(EngineError::Config(_)) => ExitCode::from(exit::USAGE),
            RoleError::Engine(error) if error.is_fenced() => ExitCode::from(exit::FENCED),
            _ => ExitCode::FAILURE,
        }
    }
}

/// Performs the setup common to all roles: queues the log, registers build metrics, ignores SIGHUP and
/// raises the open file limit.
pub(crate) fn prepare(role: &str) {
    logging::write_in_background();
    build_info::register(role);
    shutdown::ignore_hangups();
    open_files::raise_limit();
}

/// Logs how a role ended and turns it into an exit code.
pub(crate) fn exit(outcome: Result<(), RoleError>) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            error.code()
        }
    }
}

fn required<T>(value: Option<T>, key: &'static str) -> Result<T, RoleError> {
    value.ok_or(RoleError::Missing { key })
}

/// Fails if the file or folder given for `key` does not exist. Its reader reports any other fault.
fn present(path: &Path, key: &'static str) -> Result<(), RoleError> {
    match path.metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            Err(RoleError::Absent { key, path: path.to_owned() })
        }
        _ => Ok(()),
    }
}

/// Resolves the address given for `key`.
fn look_up(address: &Address, key: &'static str) -> Result<SocketAddr, RoleError> {
    address.look_up().map_err(|source| RoleError::Lookup { key, source })
}

/// Resolves a required address from the flag, or else the file.
fn address(flag: Option<Address>, file: Option<Address>, key: &'static str) -> Result<SocketAddr, RoleError> {
    look_up(&required(flag.or(file), key)?, key)
}

/// Returns the token that protects user data over HTTP, checking that it is valid in a header.
fn token(flag: Option<String>, file: Option<String>) -> Result<Option<String>, RoleError> {
    let token = flag.or(file);
    match &token {
        Some(token) if token.len() < 8 || !token.bytes().all(|byte| byte.is_ascii_graphic()) => {
            Err(RoleError::Wrong(
                "http_token must have 8 or more letters, digits or punctuation marks, without spaces"
                    .to_owned(),
            ))
        }
        _ => Ok(token),
    }
}

/// Returns the list from the flags if it is not empty, and otherwise the list from the configuration file.
fn list<T>(flags: Vec<T>, file: Vec<T>) -> Vec<T> {
    if flags.is_empty() { file } else { flags }
}

/// Caps the session limit `wanted` so that sessions cannot exhaust the process's file descriptors. `files` is
/// the descriptor limit, `beside` the number reserved for other uses, and `each` the number per session.
fn sessions_within(wanted: usize, files: u64, beside: u64, each: u64) -> usize {
    let most = usize::try_from(files.saturating_sub(beside) / each).unwrap_or(usize::MAX).max(1);
    if wanted > most {
        tracing::warn!(
            "limiting sessions to {most} instead of {wanted}: the process may open only {files} files and connections. Raise its limit \
             (ulimit -Hn, LimitNOFILE)"
        );
    }
    wanted.min(most)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_leave_files_for_the_process() {
        assert_eq!(sessions_within(1000, 1 << 20, 192, 1), 1000);
        assert_eq!(sessions_within(1000, 1024, 192, 1), 832);
        assert_eq!(sessions_within(1000, 10, 192, 1), 1);
        assert_eq!(sessions_within(1000, 1064, 64, 2), 500);
    }
}
