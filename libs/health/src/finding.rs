//! Findings, their kinds and their runbooks.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_node::printable::printable;
use sextant_node::units::Since;

/// What a finding is about. Programs and alert rules depend on the names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Kind {
    #[serde(rename = "kind")]
    pub name: &'static str,
    /// The address of the runbook, relative to the root of the repository.
    pub runbook: &'static str,
}

macro_rules! kinds {
    ($($constant:ident $name:literal $section:literal,)*) => {
        impl Kind {
            $(pub const $constant: Kind =
                Kind { name: $name, runbook: concat!("docs/operations.md#", $section) };)*
            pub const ALL: &[Kind] = &[$(Kind::$constant),*];
        }
    };
}

kinds! {
    NO_WRITE_QUORUM "no_write_quorum" "commits-wait",
    NO_READ_QUORUM "no_read_quorum" "too-few-copies-remain",
    COMMITS_STALLED "commits_stalled" "commits-wait",
    READS_FAIL "reads_fail" "reads-fail",
    NO_SQL "no_sql" "no-sql",
    RESTING "resting" "no-sql",
    REPLICA_LAGS "replica_lags" "a-replica-lags",
    NO_REPLICA "no_replica" "the-last-replica-is-gone",
    NO_ROUTER "no_router" "no-router-answers",
    PROCESS_GONE "process_gone" "a-process-is-gone",
    SLOTS_FULL "slots_full" "an-engine-takes-no-clients",
    SESSIONS_STUCK "sessions_stuck" "an-engine-takes-no-clients",
    FEW_ZONES "few_zones" "a-volume-spans-too-few-zones",
    ONE_DISK "one_disk" "all-copies-are-on-one-disk",
    REGION_LAGS "region_lags" "a-region-lags",
    REGION_BOUND "region_bound" "commits-wait-for-another-region",
    LEASE_NOT_RENEWED "lease_not_renewed" "a-lease-is-not-renewed",
    OPEN_TO_ALL "open_to_all" "anyone-can-connect",
    BROKEN_DEFINITION "broken_definition" "a-definition-is-broken",
    OLD_TRANSACTION "old_transaction" "an-old-transaction",
    OLD_SNAPSHOT "old_snapshot" "purge-is-held-back",
    OLD_AS_OF "old_as_of" "purge-is-held-back",
    PURGE_STALLED "purge_stalled" "purge-is-behind",
    SLOT_BEHIND "slot_behind" "a-replication-slot-is-behind-or-lost",
    SLOT_LOST "slot_lost" "a-replication-slot-is-behind-or-lost",
    FAILOVERS_REPEAT "failovers_repeat" "failovers-repeat",
    NO_STORAGE "no_storage" "there-are-no-storage-nodes",
    NODE_SILENT "node_silent" "a-storage-node-or-a-zone-is-silent",
    COPY_STALLED "copy_stalled" "a-copy-does-not-advance",
    COPYING_PAGES "copying_pages" "a-copy-does-not-advance",
    LOG_HELD_BACK "log_held_back" "log-is-held-back",
    DISK_HUNG "disk_hung" "a-disk-hangs",
    DISK_FULL "disk_full" "a-disk-is-full-or-fills-up",
    DISK_LOW "disk_low" "a-disk-is-full-or-fills-up",
    SIZE_LIMIT "size_limit" "a-volume-reaches-a-limit",
    WRITE_RATE_LIMIT "write_rate_limit" "a-volume-reaches-a-limit",
    RESERVE_IN_USE "reserve_in_use" "a-disk-is-full-or-fills-up",
    DAMAGE "damage" "damage-is-not-repaired",
    STALE_FOLDER "stale_folder" "a-data-folder-is-stale",
    QUARANTINE "quarantine" "copies-are-in-quarantine",
    NO_METADATA_LEADER "no_metadata_leader" "no-metadata-leader",
    MEMBER_SILENT "member_silent" "a-metadata-member-is-silent",
    MEMBER_BEHIND "member_behind" "a-metadata-member-is-behind",
    OLD_METADATA "old_metadata" "the-metadata-is-old",
    METADATA_BACKUP "metadata_backup" "the-metadata-is-not-backed-up",
    NO_BACKUPS "no_backups" "there-are-no-backups",
    ARCHIVE_AWAY "archive_away" "the-archive-is-away",
    ARCHIVE_BEHIND "archive_behind" "the-archive-is-behind",
    ARCHIVE_DAMAGED "archive_damaged" "the-archive-is-damaged",
    ARCHIVE_GAP "archive_gap" "the-archive-has-a-gap",
    PAST_ARCHIVE_GAP "past_archive_gap" "the-archive-has-a-gap",
    DIVERGED "diverged" "a-history-has-diverged",
    NEW_TIMELINE "new_timeline" "a-history-has-diverged",
    NO_CONTROLLER "no_controller" "endpoints-do-not-start",
    RUNNER_FAILING "runner_failing" "endpoints-do-not-start",
    NOT_ANSWERING "not_answering" "a-process-does-not-answer",
    CLOCK_SKEW "clock_skew" "a-clock-is-wrong",
    LOG_LINES_DROPPED "log_lines_dropped" "log-lines-are-dropped",
    CERTIFICATE "certificate" "a-certificate-ends-soon",
    UPGRADE_UNFINISHED "upgrade_unfinished" "the-upgrade-is-not-finished",
    UNKNOWN "unknown" "health-has-a-finding",
}

impl Kind {
    /// Whether a finding of this kind says that some times cannot be restored.
    #[must_use]
    pub fn concerns_backups(self) -> bool {
        let gaps = [Kind::NO_BACKUPS, Kind::ARCHIVE_GAP, Kind::PAST_ARCHIVE_GAP, Kind::DIVERGED];
        gaps.contains(&self)
            || [Kind::ARCHIVE_AWAY, Kind::ARCHIVE_BEHIND, Kind::ARCHIVE_DAMAGED].contains(&self)
    }

    /// Builds a warning from its subject, its symptom, its effects on writes and on data, and its remedy.
    /// Control characters are escaped, because the texts may quote names and other processes.
    pub(crate) fn warning(self, who: impl AsRef<str>, what: impl AsRef<str>, texts: [&str; 3]) -> Problem {
        let (who, what) = (printable(who.as_ref()), printable(what.as_ref()));
        let [writes, data, todo] = texts.map(printable);
        Problem { kind: self, severity: Severity::Warning, who, what, for_s: None, writes, data, todo }
    }

    pub(crate) fn notice(self, who: impl AsRef<str>, what: impl AsRef<str>, texts: [&str; 3]) -> Problem {
        Problem { severity: Severity::Notice, ..self.warning(who, what, texts) }
    }

    pub(crate) fn critical(self, who: impl AsRef<str>, what: impl AsRef<str>, texts: [&str; 3]) -> Problem {
        Problem { severity: Severity::Critical, ..self.warning(who, what, texts) }
    }
}

/// The urgency of a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Clients wait or are refused.
    Critical,
    /// Clients are not affected yet.
    Warning,
    /// The operator should know this, but it is no fault.
    Notice,
}

/// A process or a volume that does not work as it should.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Problem {
    #[serde(flatten)]
    pub kind: Kind,
    pub severity: Severity,
    /// The affected process or volume.
    pub who: String,
    /// The symptom.
    pub what: String,
    /// Duration in seconds, if known.
    pub for_s: Option<u64>,
    /// The effect on writes.
    pub writes: String,
    /// The effect on data.
    pub data: String,
    /// The recommended action.
    pub todo: String,
}

impl Severity {
    pub const ALL: [Severity; 3] = [Severity::Critical, Severity::Warning, Severity::Notice];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Severity::Critical => "critical",
            Severity::Warning => "warning",
            Severity::Notice => "notice",
        }
    }
}

impl Problem {
    pub(crate) fn lasting(self, for_s: Option<u64>) -> Problem {
        Problem { for_s, ..self }
    }

    /// Whether a healthy cluster can show this for a moment: during a switchover or an election, while a volume is dropped,
    /// or when one reply is slow.
    #[must_use]
    pub fn may_be_momentary(&self) -> bool {
        let kinds =
            [Kind::NO_SQL, Kind::NOT_ANSWERING, Kind::COPY_STALLED, Kind::NO_WRITE_QUORUM, Kind::NODE_SILENT];
        let limit_s = crate::UNRESPONSIVE_AFTER_MS / 1000;
        // A new leader shows a member that has yet to acknowledge its log as silent for just that long.
        (self.kind == Kind::MEMBER_SILENT && self.for_s == Some(limit_s))
            || (kinds.contains(&self.kind) && self.for_s.is_none_or(|seconds| seconds < limit_s))
    }
}

/// Up to this many problems with the same symptom and remedy are listed one by one.
const SAME_PROBLEMS_SHOWN: usize = 8;
/// The text between the volume and the group number in the subject of a protection group's problem.
pub(crate) const GROUP_IN_SUBJECT: &str = ", protection group ";

impl Display for Problem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Problem { who, what, for_s, writes, .. } = self;
        let since =
            for_s.map(|_| format!(" ({})", Since(*for_s).to_string().trim_start())).unwrap_or_default();
        write!(f, "{who}{since}: {what}. {writes}")
    }
}

/// Shortens a list of problems for text output. A problem that many protection groups share, for example because their nodes have
/// failed, is listed once. Processes are always listed one by one.
#[must_use]
pub fn summarise(problems: &[Problem]) -> Vec<Problem> {
    let mut counts = BTreeMap::<_, usize>::new();
    problems.iter().for_each(|problem| *counts.entry((&problem.what, &problem.todo)).or_default() += 1);
    let mut shown = Vec::new();
    for problem in problems {
        let key = (&problem.what, &problem.todo);
        match counts.get(&key).copied() {
            Some(..=SAME_PROBLEMS_SHOWN) => shown.push(problem.clone()),
            Some(_) if !problem.who.contains(GROUP_IN_SUBJECT) => shown.push(problem.clone()),
            Some(count) => {
                shown.push(Problem {
                    who: format!("{} and {} more", problem.who, count - 1),
                    ..problem.clone()
                });
                counts.remove(&key);
            }
            None => {}
        }
    }
    shown
}
