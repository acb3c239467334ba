//! `sextant region follow`: starts replicating a volume from another cluster.

use std::fmt::{self, Formatter};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use sextant_control::archive_key::ArchiveKeys;
use sextant_control::region::{FollowRequest, Follows, Source, follow};
use sextant_meta::{MetaClient, MetaError};

use super::CommandError;
use crate::address::Address;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::cluster_file::ClusterFile;
use crate::progress::notices;
use crate::target::{Change, Render, TargetError};

/// The name of the volume in a `sextant dev` cluster.
const VOLUME: &str = "main";

/// Replicate a volume from another cluster: the local follower copies every page, then streams the log, and serves reads
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Name of the volume in both clusters
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Name of the volume in the other cluster, if different
    #[arg(long, value_name = "NAME")]
    of: Option<String>,
    /// Address of a metadata process of the other cluster; repeat for each member, or separate by commas. This cluster's engines
    /// must reach them too
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    from: Vec<Address>,
    /// Data folder of the other cluster, if it is run by `sextant dev`
    #[arg(long, value_name = "DIR", conflicts_with = "from")]
    from_data: Option<PathBuf>,
    /// The other cluster's archive, which this cluster's engines must reach. Default: the archive in --from-data
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// If a local volume of this name has its own data, rename it and start with a new copy
    #[arg(long)]
    anew: bool,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    #[command(flatten)]
    change: Change,
}

fn source_at(meta: Vec<SocketAddr>, archive: Option<String>) -> Result<Source, CommandError> {
    let archive = archive.ok_or(CommandError::NoArchive { whose: "the other region" })?;
    Ok(Source { meta, archive })
}

/// Builds the source from the folder of a `sextant dev` cluster.
fn source_in_folder(dir: &Path, archive: Option<String>) -> Result<Source, CommandError> {
    let file = ClusterFile::read(dir).map_err(TargetError::from)?;
    let file = file.ok_or_else(|| TargetError::NoCluster { dir: dir.to_owned() })?;
    source_at(file.meta(), archive.or_else(|| crate::cluster_file::archive_of(dir)))
}

impl Render for Follows {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Follows { volume, of, of_cluster, from_lsn, left, is_done } = self;
        let verb = if *is_done { "follows" } else { "would follow" };
        writeln!(f, "volume \"{volume}\" {verb} volume \"{of}\" of cluster {of_cluster}")?;
        match from_lsn {
            Some(lsn) => writeln!(f, "replication starts with a copy of all pages as of LSN {lsn}")?,
            None => writeln!(
                f,
                "replication resumes from the local volume's data, provided that the source volume has all of the local log"
            )?,
        }
        if let Some(left) = left {
            writeln!(f, "its previous data is in volume \"{left}\"")?;
        }
        match is_done {
            true => write!(f, "`sextant region status` shows the progress"),
            false => write!(f, "nothing was changed: --dry-run"),
        }
    }
}

impl Options {
    fn source(&self) -> Result<Source, CommandError> {
        match &self.from_data {
            Some(dir) => source_in_folder(dir, self.archive.clone()),
            None if self.from.is_empty() => Err(CommandError::NoSource),
            None => source_at(Address::look_up_all(&self.from)?, self.archive.clone()),
        }
    }
}

pub(super) async fn run(options: Options) -> Result<(), CommandError> {
    let source = options.source()?;
    let Options { volume, of, anew, keys, change, .. } = options;
    let client = change.client()?;
    let of = of.unwrap_or_else(|| volume.clone());
    let request = FollowRequest {
        volume: &volume,
        of: &of,
        starts_anew: anew,
        is_encrypted: false,
        is_dry_run: change.dry_run,
    };
    let done = follow(&client, &source, &keys.to_keys(), &request, &notices()).await?;
    Ok(change.ask.output.render(&done)?)
}

/// Creates a new cluster's volume, optionally encrypted, as a follower of the `sextant dev` cluster in `dir`. Does nothing if the
/// volume exists.
pub(crate) async fn begin(client: &MetaClient, dir: &Path, encrypted: bool) -> Result<(), CommandError> {
    match client.volume(VOLUME).await {
        Ok(_) => Ok(()),
        Err(MetaError::UnknownVolume { .. }) => {
            let source = source_in_folder(dir, None)?;
            let request = FollowRequest {
                volume: VOLUME,
                of: VOLUME,
                starts_anew: false,
                is_encrypted: encrypted,
                is_dry_run: false,
            };
            follow(client, &source, &ArchiveKeys::default(), &request, &notices()).await?;
            Ok(())
        }
        Err(error) => Err(error.into()),
    }
}
