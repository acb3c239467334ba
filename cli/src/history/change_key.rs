//! `sextant history change-key`: rotates the archive key. Only the volumes' data keys are rewrapped; archived data is not
//! rewritten.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::archive_key::read;
use sextant_history::archive::{self, ArchiveError, StoredArchive};
use sextant_history::metadata::METADATA;
use sextant_history::survey::list_volumes;

use super::HistoryError;
use crate::change_key::Keys;
use crate::target::Output;

/// Change the key of the encrypted volumes in an archive. Only one small object per volume is rewritten
#[derive(Debug, Args)]
pub(crate) struct ChangeKey {
    /// The archive: a folder, or an s3://, gs:// or az:// URL with bucket and path; credentials come from the environment.
    /// Default: the archive of `sextant dev`
    #[arg(long, value_name = "URL", default_value = super::DEFAULT_ARCHIVE)]
    archive: String,
    #[command(flatten)]
    keys: Keys,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

#[derive(Debug, Serialize)]
struct Changed {
    archive: String,
    /// Number of volumes that now use the new key.
    volumes: usize,
}

impl Display for Changed {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Changed { archive, volumes } = self;
        write!(f, "{volumes} encrypted volumes in {archive} are protected by the new key")
    }
}

/// Runs `sextant history change-key`.
pub(super) async fn run(change: &ChangeKey) -> Result<(), HistoryError> {
    let [old, new] = change.keys.sources();
    let (old, new) = (read(&old).await?, read(&new).await?);
    let archive = StoredArchive::from_environment(&change.archive)?;
    let (mut changed, mut left) = (0, 0);
    let volumes = list_volumes(&archive).await?;
    let backups: BTreeSet<_> = volumes.iter().map(|(cluster, _)| (*cluster, METADATA)).collect();
    for volume in volumes.into_iter().chain(backups) {
        match archive::rotate_key(&archive, volume, &old, &new[0]).await {
            Ok(is_encrypted) => changed += usize::from(is_encrypted && volume.1 != METADATA),
            Err(ArchiveError::WrongKey { .. }) => left += 1,
            Err(error) => return Err(error.into()),
        }
    }
    if left > 0 {
        return Err(HistoryError::OtherKey { left, changed });
    }
    Ok(change.output.print(&Changed { archive: change.archive.clone(), volumes: changed })?)
}
