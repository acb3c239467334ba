//! The autoscaling policy. A `sextant dev` cluster stores it in `DIR/autoscale.json`, which the supervisor polls.

use std::fmt::{Display, Formatter};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, io};

use serde::{Deserialize, Serialize};
use sextant_node::units::Since;

const FILE: &str = "autoscale.json";

/// Limits, target load and delays for autoscaling a volume's replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AutoscalePolicy {
    /// Minimum number of replicas.
    pub min: u16,
    /// Maximum number of replicas.
    pub max: u16,
    /// Target CPU use per replica, in percent.
    pub load_percent: u8,
    /// Seconds that the load must exceed the target before scaling up.
    pub up_after_s: u32,
    /// Seconds that fewer replicas must suffice before one is stopped.
    pub down_after_s: u32,
    /// Timeout in seconds for a new replica to serve reads, and for a start or stop command to finish.
    pub start_within_s: u32,
}

impl Default for AutoscalePolicy {
    fn default() -> AutoscalePolicy {
        AutoscalePolicy {
            min: 0,
            max: 0,
            load_percent: 60,
            up_after_s: 3,
            down_after_s: 300,
            start_within_s: 120,
        }
    }
}

/// A failure to read, write or remove the policy file.
#[derive(Debug, thiserror::Error)]
#[error("cannot {what} {path}: {source}", path = .path.display())]
pub struct PolicyFileError {
    what: &'static str,
    path: PathBuf,
    source: io::Error,
}

impl AutoscalePolicy {
    /// Returns [`AutoscalePolicy::start_within_s`] as a duration.
    pub(crate) fn start_timeout(&self) -> Duration {
        Duration::from_secs(self.start_within_s.into())
    }

    /// Reads the policy from a development cluster's folder.
    pub fn read(dir: &Path) -> Result<Option<AutoscalePolicy>, PolicyFileError> {
        let path = dir.join(FILE);
        match std::fs::read(&path) {
            Ok(bytes) => match serde_json::from_slice(&bytes) {
                Ok(autoscale_args) => Ok(Some(autoscale_args)),
                Err(error) => Err(PolicyFileError { what: "understand", path, source: error.into() }),
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(source) => Err(PolicyFileError { what: "read", path, source }),
        }
    }

    /// Writes the policy atomically to a development cluster's folder.
    pub fn write(&self, dir: &Path) -> Result<(), PolicyFileError> {
        let path = dir.join(FILE);
        let bytes = serde_json::to_vec_pretty(self).map_err(io::Error::from);
        let written = bytes.and_then(|bytes| sextant_node::identity::write_atomically(&path, &bytes));
        written.map_err(|source| PolicyFileError { what: "write", path, source })
    }

    /// Removes the policy file. Returns whether it existed.
    pub fn remove(dir: &Path) -> Result<bool, PolicyFileError> {
        let path = dir.join(FILE);
        match std::fs::remove_file(&path) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(source) => Err(PolicyFileError { what: "remove", path, source }),
        }
    }
}

/// Formats as `1 to 4 replicas, each at 60 % CPU load at most; scale up after 3 s, scale down after 5 min`.
impl Display for AutoscalePolicy {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let AutoscalePolicy { min, max, load_percent, up_after_s, down_after_s, .. } = self;
        let time = |s: &u32| Since(Some(u64::from(*s))).to_string().replace(" for ", "");
        let (up, down) = (time(up_after_s), time(down_after_s));
        write!(
            f,
            "{min} to {max} replicas, each at {load_percent} % CPU load at most; scale up after {up}, scale down after {down}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wish_is_kept_until_it_is_removed() {
        let dir = tempfile::tempdir().expect("tempdir");
        assert_eq!(AutoscalePolicy::read(dir.path()).expect("nothing there"), None);
        let autoscale_args = AutoscalePolicy { min: 1, max: 4, ..AutoscalePolicy::default() };
        autoscale_args.write(dir.path()).expect("written");
        assert_eq!(AutoscalePolicy::read(dir.path()).expect("there"), Some(autoscale_args.clone()));
        assert_eq!(
            autoscale_args.to_string(),
            "1 to 4 replicas, each at 60 % CPU load at most; scale up after 3 s, scale down after 5 min"
        );
        std::fs::write(dir.path().join(FILE), "{").expect("written");
        let error = AutoscalePolicy::read(dir.path()).expect_err("torn").to_string();
        assert!(error.contains(FILE), "{error}");
        assert!(
            AutoscalePolicy::remove(dir.path()).expect("removed")
                && !AutoscalePolicy::remove(dir.path()).expect("nothing")
        );
    }
}
