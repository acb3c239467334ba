//! Explains the conditions that processes have found in themselves.

use sextant_node::conditions::{Condition, Kind as Raised};

use crate::Severity::{Critical, Notice, Warning};
use crate::{Kind, Problem, Severity};

/// Lost times cannot be brought back, so their loss becomes a notice after this many seconds.
const LOSS_WARNED_S: u64 = 3600;
const CONTINUE: &str = "Writes continue";
const INTACT: &str = "Nothing is lost";

pub(super) fn explain(who: &str, condition: &Condition) -> Problem {
    let (kind, severity) = classify(condition);
    let (writes, data) = effects(condition.kind);
    let texts = [writes, data, remedy(condition.kind)];
    Problem { severity, ..kind.warning(who, &condition.what, texts) }.lasting(Some(condition.for_s))
}

fn classify(condition: &Condition) -> (Kind, Severity) {
    match condition.kind {
        Raised::DiskHung => (Kind::DISK_HUNG, Warning),
        Raised::DiskFull => (Kind::DISK_FULL, Warning),
        Raised::ReserveInUse => (Kind::RESERVE_IN_USE, Warning),
        Raised::LogLinesDropped => (Kind::LOG_LINES_DROPPED, Warning),
        Raised::Damage => (Kind::DAMAGE, Warning),
        Raised::ClockSkew => (Kind::CLOCK_SKEW, Warning),
        Raised::StaleFolder => (Kind::STALE_FOLDER, Warning),
        Raised::OldMetadata => (Kind::OLD_METADATA, Critical),
        Raised::MetadataBackup => (Kind::METADATA_BACKUP, Warning),
        Raised::Quarantine => (Kind::QUARANTINE, Notice),
        Raised::NewTimeline => (Kind::NEW_TIMELINE, Notice),
        Raised::Diverged => (Kind::DIVERGED, Warning),
        Raised::ArchiveGap => (Kind::ARCHIVE_GAP, Warning),
        Raised::PastArchiveGap if condition.for_s < LOSS_WARNED_S => (Kind::PAST_ARCHIVE_GAP, Warning),
        Raised::PastArchiveGap => (Kind::PAST_ARCHIVE_GAP, Notice),
        Raised::QuorumRepair => (Kind::NO_WRITE_QUORUM, Critical),
        Raised::RunnerFailing => (Kind::RUNNER_FAILING, Warning),
        Raised::Certificate => (Kind::CERTIFICATE, Warning),
        Raised::SizeLimit => (Kind::SIZE_LIMIT, Warning),
        Raised::WriteRateLimit => (Kind::WRITE_RATE_LIMIT, Notice),
        Raised::Unknown => (Kind::UNKNOWN, Warning),
    }
}

/// Returns the effects on writes and on data.
fn effects(raised: Raised) -> (&'static str, &'static str) {
    match raised {
        Raised::DiskHung | Raised::DiskFull => {
            ("This process stores nothing. Writes continue while its peers form a quorum", INTACT)
        }
        Raised::ReserveInUse => ("Writes that need more space may wait or fail. Reads continue", INTACT),
        Raised::LogLinesDropped => (CONTINUE, "No data is lost, but the process's log is incomplete"),
        Raised::Damage => (CONTINUE, "Until the damage is repaired, there is one fewer good copy"),
        Raised::ClockSkew => (CONTINUE, "Nothing is lost. The times that this process records may be wrong"),
        Raised::StaleFolder => (
            "Its copies count for no quorum until they have caught up",
            "Nothing is lost while three copies of each protection group are intact",
        ),
        Raised::OldMetadata => {
            ("No engine can open a volume", "Nothing is lost: the storage nodes keep all their copies")
        }
        Raised::MetadataBackup => {
            (CONTINUE, "Nothing is lost, but the backup of the metadata is not current")
        }
        Raised::Quarantine => (CONTINUE, "The removed copies use disk space until the quarantine ends"),
        Raised::NewTimeline => (CONTINUE, "The volume lacks commits that the archive's old timeline has"),
        Raised::Diverged | Raised::ArchiveGap => (CONTINUE, "The volume's present state has no backup"),
        Raised::PastArchiveGap => (CONTINUE, "The volume is intact, but those times cannot be restored"),
        Raised::QuorumRepair => ("Commits wait until a fourth copy is complete", INTACT),
        Raised::RunnerFailing => ("Running engines continue. Clients of stopped endpoints may wait", INTACT),
        Raised::Certificate => (
            "Open connections continue. New ones fail once a certificate or a token key that they need has expired",
            INTACT,
        ),
        Raised::SizeLimit => ("At the limit, inserts and updates fail. Reads and deletions continue", INTACT),
        Raised::WriteRateLimit => ("Writes continue at the limited rate", INTACT),
        Raised::Unknown => ("This build does not know the effect", "This build does not know the effect"),
    }
}

fn remedy(raised: Raised) -> &'static str {
    match raised {
        Raised::DiskHung => "Look at the kernel log of its host, and repair or replace the disk",
        Raised::DiskFull | Raised::ReserveInUse => "Free disk space, or enlarge the file system",
        Raised::LogLinesDropped => {
            "Free disk space for its log, or restart the program that reads its output"
        }
        Raised::Damage => "Start any silent storage nodes. If the damage recurs, replace the disk",
        Raised::ClockSkew => {
            "Repair the time synchronisation of the host whose clock is wrong. If only a volume's commit \
             times stay far ahead, move to a clone of it"
        }
        Raised::StaleFolder => {
            "Keep all storage nodes running: this one catches up if three copies are intact"
        }
        Raised::OldMetadata => "Start the members on their newest folders, or run `sextant meta rebuild`",
        Raised::MetadataBackup => "Check that this process can write to its disk and to the archive",
        Raised::Quarantine => "No action is needed",
        Raised::QuorumRepair => "Keep the remaining storage nodes running, and a spare node in each zone",
        Raised::NewTimeline => "If you need those commits, run `sextant restore --timeline`",
        Raised::Diverged => {
            "Stop any copy of this cluster that uses the same archive, and restart the volume's writer. An \
             upgraded cluster first needs `sextant finish-upgrade`"
        }
        Raised::ArchiveGap => {
            "Keep the archive available, so that the storage nodes can archive all pages again"
        }
        Raised::PastArchiveGap => {
            "If the archive lost log, find out why. Raise archive_hold_bytes for long outages"
        }
        Raised::RunnerFailing => "Look at the controller's log, and at its rights to start engines",
        Raised::Certificate => {
            "Replace the file; it is loaded without a restart. `sextant certs issue --renew` renews a cluster \
             certificate, and `sextant certs init --renew` the cluster's authority. For the keys of \
             tokens, make their address reachable, or correct the rule in pg_hba.conf"
        }
        Raised::SizeLimit => "Remove data, or raise the limit with `sextant volume limit`",
        Raised::WriteRateLimit => "If the load is intended, raise the limit with `sextant volume limit`",
        Raised::Unknown => "Run `sextant health` of the cluster's newest build",
    }
}
