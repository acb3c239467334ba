//! `sextant history delete` and `compact`, which give back space in the archive.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::archive_space::{DeletedFolder, compact_archive, delete_archive};

use super::HistoryError;
use crate::recovery::How;
use crate::table::{Table, bytes, or_dash};

/// Delete all backups of a dropped volume. If the command is interrupted, run it again
#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// The dropped volume: its last name or its ID
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Confirm that the volume can never be restored again
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    #[command(flatten)]
    how: How,
}

/// Archive a volume's pages anew, so that dropped and overwritten data expires after the retention window
#[derive(Debug, Args)]
pub(crate) struct Compact {
    /// The volume: its name or ID
    #[arg(value_name = "VOLUME")]
    volume: String,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Serialize)]
struct Deleted {
    folders: Vec<DeletedFolder>,
    is_done: bool,
}

#[derive(Debug, Serialize)]
struct Requested {
    volume: String,
    window_hours: u32,
    is_done: bool,
}

pub(super) async fn delete(Delete { volume, yes, how }: &Delete) -> Result<(), HistoryError> {
    let folders = delete_archive(&how.manager()?, volume, *yes).await?;
    how.change.ask.output.print(&Deleted { folders, is_done: *yes })?;
    if *yes || how.change.dry_run { Ok(()) } else { Err(HistoryError::NotConfirmed) }
}

pub(super) async fn compact(Compact { volume, how }: &Compact) -> Result<(), HistoryError> {
    let window_hours = compact_archive(&how.manager()?, volume, how.change.dry_run).await?;
    let requested = Requested { volume: volume.clone(), window_hours, is_done: !how.change.dry_run };
    Ok(how.change.ask.output.print(&requested)?)
}

impl Display for Deleted {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["ID", "NAME", "OBJECTS", "SIZE", "FOLDER"]);
        for it in &self.folders {
            let (id, name) = (it.volume.id.to_string(), or_dash(it.volume.name.as_ref()));
            table.row([id, name, it.objects.to_string(), bytes(it.bytes), it.folder.clone()]);
        }
        write!(f, "{table}these backups {} deleted", if self.is_done { "were" } else { "would be" })
    }
}

impl Display for Requested {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Requested { volume, window_hours, is_done } = self;
        write!(
            f,
            "storage nodes {} archive the changed protection groups of volume \"{volume}\" anew. Older \
             backups expire {window_hours} hours after that, unless a restore point or branch needs them",
            if *is_done { "will" } else { "would" }
        )
    }
}
