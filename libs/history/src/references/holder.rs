//! Says who has a reference, and what an operator can do to end it.

use std::fmt::{self, Display, Formatter};

use sextant_redo::{BranchCopyMode, ClusterId, Lsn, VolumeId};

use crate::retention::RetentionMark;

/// Something that needs one point in a volume's archive.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reference {
    /// The volume whose archive is needed.
    pub volume: (ClusterId, VolumeId),
    pub point: Lsn,
    pub holder: Holder,
    /// The mark that stores the reference, unless it is lost or expires by itself.
    pub mark: Option<RetentionMark>,
    /// When the mark was written, as Unix time in seconds by the store's clock.
    pub since: Option<u64>,
}

/// The holder of a [`Reference`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Holder {
    RestorePoint,
    /// Another region, which may still read the log of a dropped or rewound volume.
    Follower,
    /// A branch that reads pages from the point. If it has copied them all, only its early backups do.
    Volume {
        id: VolumeId,
        name: String,
        copying: BranchCopyMode,
        /// Whether its cluster has confirmed that it exists.
        is_confirmed: bool,
    },
    /// The backups of a dropped branch.
    Backups {
        id: VolumeId,
        name: String,
        /// Whether the branch's retention window has passed, and nothing refers to it.
        has_lapsed: bool,
    },
    /// A volume of another cluster, such as one that a recovery drill has restored.
    OtherCluster,
    /// A mark of the volume's own cluster that no known branch needs. A command is running, or was interrupted.
    Unclaimed,
    /// The retention window of a branch that no longer needs the point itself. It ends at this Unix time.
    Window {
        until: u64,
    },
}

/// What ends a reference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Remedy<'a> {
    Release(&'a str),
    /// Releases the mark with this name and tag, whose holder the registry cannot check.
    ReleaseConfirmed(&'a str, u64),
    DropVolume(VolumeId),
    FinishCopy(VolumeId),
    /// Runs the volume's writer. If that is not enough, ends the references to the volume and lets its window pass.
    ArchiveCopy(VolumeId),
    DeleteBackups(VolumeId),
    Wait,
}

fn shell_word(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

impl Holder {
    /// Returns a stable name for the kind of holder.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Holder::RestorePoint => "restore_point",
            Holder::Follower => "follower",
            Holder::Volume { copying: BranchCopyMode::OnWrite, .. } => "clone",
            Holder::Volume { copying: BranchCopyMode::All, .. } => "unfinished_copy",
            Holder::Volume { copying: BranchCopyMode::Done, .. } => "early_backups",
            Holder::Backups { .. } => "dropped_branch",
            Holder::OtherCluster => "other_cluster",
            Holder::Unclaimed => "unclaimed",
            Holder::Window { .. } => "window",
        }
    }
}

impl Reference {
    /// Returns the name under which `sextant history kept` lists the reference, or nothing.
    #[must_use]
    pub fn name(&self) -> &str {
        self.mark.as_ref().map_or("", |mark| &mark.why)
    }

    /// Returns the number that tells the reference's mark from others of the same name.
    #[must_use]
    pub fn tag(&self) -> Option<u64> {
        self.mark.as_ref()?.tag()
    }

    pub(crate) fn remedy(&self) -> Remedy<'_> {
        match self.holder {
            Holder::RestorePoint | Holder::Follower => Remedy::Release(self.name()),
            Holder::OtherCluster | Holder::Unclaimed => {
                Remedy::ReleaseConfirmed(self.name(), self.tag().unwrap_or(0))
            }
            Holder::Volume { id, copying: BranchCopyMode::OnWrite, .. } => Remedy::DropVolume(id),
            Holder::Volume { id, copying: BranchCopyMode::All, .. } => Remedy::FinishCopy(id),
            Holder::Backups { id, .. } => Remedy::DeleteBackups(id),
            Holder::Volume { id, copying: BranchCopyMode::Done, .. } => Remedy::ArchiveCopy(id),
            Holder::Window { .. } => Remedy::Wait,
        }
    }

    /// Returns a sentence that tells an operator how to end the reference.
    #[must_use]
    pub fn advice(&self) -> String {
        let condition = match self.holder {
            Holder::RestorePoint => "If you no longer need that point",
            Holder::Follower => "Once that region is promoted, is dropped or follows anew",
            Holder::OtherCluster => {
                "That cluster ends the reference when its copy is complete and archived, and until then its own \
                 `sextant history references` lists the mark. Only if no cluster that still exists does"
            }
            Holder::Unclaimed => "If no clone, restore or rewind is running",
            _ => "That ends by itself",
        };
        // Several clusters can share an archive, and each numbers its own volumes.
        let delete = |id| format!("`sextant history delete id:{id}` on the cluster {}", self.volume.0);
        let advice = match self.remedy() {
            Remedy::Release(name) => {
                format!("{condition}, run `sextant history release {}`", shell_word(name))
            }
            Remedy::ReleaseConfirmed(name, tag) => {
                format!(
                    "{condition}, run `sextant history release {} --mark {tag:016x} --yes`",
                    shell_word(name)
                )
            }
            Remedy::DropVolume(_) => "If you no longer need that volume, drop it".to_owned(),
            Remedy::FinishCopy(_) => {
                "Start its engine if that is stopped, and wait until it logs that all pages are copied"
                    .to_owned()
            }
            Remedy::ArchiveCopy(id) => format!(
                "Its writer ends that once the copy is archived, in an upgraded cluster after `sextant finish-upgrade`. If a \
                 part of that log is gone, those backups must expire first, and `sextant history references id:{id}` shows what \
                 keeps them"
            ),
            Remedy::DeleteBackups(id) => format!("If you no longer need them, run {}", delete(id)),
            Remedy::Wait => condition.to_owned(),
        };
        match self.holder {
            Holder::Volume { id, is_confirmed: false, .. } => {
                format!("{advice}. If it is dropped, and you no longer need its backups, run {}", delete(id))
            }
            _ => advice,
        }
    }
}

/// Says who needs the archive, and why.
impl Display for Reference {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mark = self.name();
        match &self.holder {
            Holder::RestorePoint => write!(f, "the restore point \"{mark}\" needs that archive"),
            Holder::Follower => write!(f, "another region may still read that archive ({mark})"),
            Holder::Volume { name, copying: BranchCopyMode::OnWrite, .. } => {
                write!(f, "volume \"{name}\" reads pages from that archive")
            }
            Holder::Volume { name, copying: BranchCopyMode::All, .. } => {
                write!(f, "volume \"{name}\" has not copied all its pages from that archive yet")
            }
            Holder::Volume { name, copying: BranchCopyMode::Done, .. } => {
                write!(
                    f,
                    "the backups of volume \"{name}\" from before the end of its copy need that archive"
                )
            }
            Holder::Backups { id, name, .. } => {
                write!(f, "the backups of the dropped volume \"{name}\" (ID {id}) need that archive")?;
                if mark.is_empty() { Ok(()) } else { write!(f, " at the {mark}") }
            }
            Holder::OtherCluster => write!(f, "a volume of another cluster needs that archive at the {mark}"),
            Holder::Unclaimed => write!(f, "a command has marked the {mark} in that archive"),
            Holder::Window { until } => write!(
                f,
                "the retention window of a dropped or fully copied branch keeps that point until Unix time {until}"
            ),
        }
    }
}
