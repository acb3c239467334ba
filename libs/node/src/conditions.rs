//! Holds the conditions that a process has found in itself, such as a hung disk, for `sextant health`.
//!
//! A condition is a fact. The crate `sextant-health` decides its severity, and adds its effects and its runbook.
//! Conditions live in memory, so a process raises them again after a restart. No function here does I/O or logs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};

use crate::{certificate_expiry, drive_scope};

/// The most conditions of one kind that a process reports.
const REPORTED_PER_KIND_MAX: usize = 16;

/// What a condition is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// The disk does not complete requests.
    DiskHung,
    /// The disk is full, or fails writes.
    DiskFull,
    /// A storage node has begun to use its reserve of disk space.
    ReserveInUse,
    /// The process has recently dropped lines of its log output.
    LogLinesDropped,
    /// Stored data is damaged and not repaired yet.
    Damage,
    /// The wall clock disagrees with the cluster's.
    ClockSkew,
    /// The data folder is older than what the process has acknowledged.
    StaleFolder,
    /// The metadata is older than the state of storage.
    OldMetadata,
    /// The backup of the metadata fails or is overdue.
    MetadataBackup,
    /// Removed copies are kept in quarantine.
    Quarantine,
    /// A volume's history has diverged from its archive, and continues on a new timeline.
    NewTimeline,
    /// A volume's history has diverged from its archive, and is not being archived.
    Diverged,
    /// The present state of a volume cannot be restored, because the archive lacks log.
    ArchiveGap,
    /// Backups work, but some past times in the retention period cannot be restored.
    PastArchiveGap,
    /// A protection group is being repaired from its read quorum.
    QuorumRepair,
    /// The controller cannot start or stop engines.
    RunnerFailing,
    /// A certificate or authority expires soon, or it or the keys of a token issuer cannot be loaded.
    Certificate,
    /// A volume has reached its size limit, or is close to it.
    SizeLimit,
    /// A volume's writes are slowed by its rate limit.
    WriteRateLimit,
    /// A kind that only a newer build knows.
    #[serde(other)]
    Unknown,
}

/// A condition that holds now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    pub kind: Kind,
    /// The symptom, as a clause without a full stop.
    pub what: String,
    /// How long the condition has held, in seconds.
    pub for_s: u64,
}

/// What every process says about itself, whatever its role. `/health` shows it under `process`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SelfReport {
    pub conditions: Vec<Condition>,
    /// The process's wall clock, as Unix time in milliseconds.
    pub clock_ms: Option<u64>,
}

impl SelfReport {
    /// Returns the report of this process.
    #[must_use]
    pub fn now() -> SelfReport {
        let clock = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        SelfReport { conditions: current(), clock_ms: Some(clock.as_millis() as u64) }
    }
}

#[derive(Debug)]
struct Entry {
    what: String,
    since: Duration,
    until: Duration,
}

/// The conditions of one process, real or simulated. Times are those of the process's monotonic clock.
#[derive(Debug, Default)]
pub struct Conditions(BTreeMap<(Kind, String), Entry>);

thread_local! {
    /// The conditions that this thread has entered, and their time.
    static ENTERED: RefCell<Option<(Conditions, Duration)>> = const { RefCell::new(None) };
}

impl Conditions {
    /// Runs `work` at the time `now`. It raises and clears conditions here instead of in the real process.
    pub fn enter(&mut self, now: Duration, work: impl FnOnce()) {
        ENTERED.set(Some((std::mem::take(self), now)));
        work();
        *self = ENTERED.take().unwrap_or_default().0;
    }

    /// Returns the conditions that hold at `now`, ordered by kind.
    #[must_use]
    pub fn at(&self, now: Duration) -> Vec<Condition> {
        let mut found: Vec<Condition> = Vec::new();
        for ((kind, _), entry) in self.0.iter().filter(|(_, entry)| now < entry.until) {
            if found.iter().rev().take_while(|other| other.kind == *kind).count() < REPORTED_PER_KIND_MAX {
                let for_s = now.saturating_sub(entry.since).as_secs();
                found.push(Condition { kind: *kind, what: entry.what.clone(), for_s });
            }
        }
        found
    }

    fn insert(&mut self, now: Duration, key: (Kind, String), what: String, lasts: Duration) {
        let since = self.0.get(&key).filter(|entry| now < entry.until).map_or(now, |entry| entry.since);
        self.0.insert(key, Entry { what, since, until: now.saturating_add(lasts) });
    }
}

static PROCESS: Mutex<Conditions> = Mutex::new(Conditions(BTreeMap::new()));

/// Calls `work` with the conditions and the time of the calling process, or of the calling thread's drive.
fn with_own<T>(kind: Option<Kind>, work: impl FnOnce(&mut Conditions, Duration) -> T) -> T {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let is_shared = matches!(kind, Some(Kind::Certificate | Kind::LogLinesDropped));
    let real = drive_scope::current().filter(|_| !is_shared).map_or(&PROCESS, |drive| &drive.conditions);
    ENTERED.with_borrow_mut(|entered| match entered {
        Some((conditions, now)) => work(conditions, *now),
        None => work(&mut real.lock().unwrap_or_else(PoisonError::into_inner), START.elapsed()),
    })
}

/// Raises a condition, or updates its text. `key` tells conditions of one kind apart, and may be empty.
pub fn raise(kind: Kind, key: &str, what: impl Into<String>) {
    raise_for(kind, key, what, Duration::MAX);
}

/// Like [`raise`], for a condition that ends unless it is raised again within `lasts`.
pub fn raise_for(kind: Kind, key: &str, what: impl Into<String>, lasts: Duration) {
    with_own(Some(kind), |own, now| own.insert(now, (kind, key.to_owned()), what.into(), lasts));
}

/// Ends a condition, if it holds.
pub fn clear(kind: Kind, key: &str) {
    with_own(Some(kind), |own, _| own.0.remove(&(kind, key.to_owned())));
}

/// Raises a condition if there is a symptom, and ends it otherwise.
pub fn set(kind: Kind, key: &str, what: Option<String>) {
    match what {
        Some(what) => raise(kind, key, what),
        None => clear(kind, key),
    }
}

/// Returns the conditions that hold now, ordered by kind.
#[must_use]
pub fn current() -> Vec<Condition> {
    let is_real = ENTERED.with_borrow(Option::is_none);
    with_own(None, |own, now| {
        own.0.retain(|_, entry| now < entry.until);
        let mut all = own.at(now);
        if drive_scope::current().is_some() {
            // A condition of the process affects each of its drives.
            all.extend(PROCESS.lock().unwrap_or_else(PoisonError::into_inner).at(now));
        }
        if is_real {
            all.extend(certificate_expiry::conditions(SystemTime::now()));
        }
        all.sort_by_key(|condition| condition.kind);
        all
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_holds_until_it_is_cleared_or_expires() {
        let held = || -> Vec<String> {
            current().into_iter().filter(|one| one.kind == Kind::Quarantine).map(|one| one.what).collect()
        };
        raise(Kind::Quarantine, "a", "first");
        raise(Kind::Quarantine, "a", "second");
        raise_for(Kind::Quarantine, "b", "expired", Duration::ZERO);
        assert_eq!(held(), ["second"]);
        set(Kind::Quarantine, "a", None);
        assert!(held().is_empty());
    }

    #[test]
    fn entered_conditions_age_and_expire_in_their_own_time() {
        let (mut own, s) = (Conditions::default(), Duration::from_secs);
        for now in [1, 10, 12] {
            own.enter(s(now), || raise_for(Kind::Diverged, "", "diverged", s(5)));
        }
        assert_eq!(own.at(s(16))[0].for_s, 6);
        assert!(own.at(s(17)).is_empty());
        assert!(current().iter().all(|real| real.kind != Kind::Diverged));
    }

    #[test]
    fn a_kind_of_a_newer_build_is_read() {
        assert_eq!(serde_json::from_str::<Kind>("\"flood\"").ok(), Some(Kind::Unknown));
    }
}
