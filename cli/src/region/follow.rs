//! `sextant region follow`: starts replicating a volume from another cluster.

use std::fmt::{self, Display, Formatter};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use clap::Args;
use serde::Serialize;
use sextant_meta::region::{RegionChange, Upstream};
use sextant_meta::{MetaClient, MetaError};
use sextant_redo::Lsn;

use super::RegionError;
use crate::address::Address;
use crate::archive_key::ArchiveKeys;
use crate::branch::{BranchError, exchange, source::ArchiveLocation};
use crate::dev::cluster_file::ClusterFile;
use crate::events::time;
use crate::target::{Change, TargetError};

/// `--anew` renames the replaced volume to its old name, followed by this text and a timestamp.
const LEFT: &str = ".before-follow-";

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
    keys: ArchiveKeys,
    #[command(flatten)]
    change: Change,
}

/// The cluster in the other region, from which the volume is replicated.
struct Source {
    client: MetaClient,
    meta: Vec<SocketAddr>,
    archive: String,
}

impl Source {
    fn new(meta: Vec<SocketAddr>, archive: Option<String>) -> Result<Source, RegionError> {
        let archive = archive.ok_or(RegionError::NoArchive { whose: "the other region" })?;
        Ok(Source { client: MetaClient::new(meta.clone()), meta, archive })
    }

    /// Builds the source from the folder of a `sextant dev` cluster.
    fn of_folder(dir: &Path, archive: Option<String>) -> Result<Source, RegionError> {
        let file = ClusterFile::read(dir).map_err(TargetError::from)?;
        let file = file.ok_or_else(|| TargetError::NoCluster { dir: dir.to_owned() })?;
        let own = || Some(dir.join("archive")).filter(|archive| archive.is_dir());
        Source::new(file.meta(), archive.or_else(|| own().map(|folder| folder.display().to_string())))
    }
}

#[derive(Debug, Serialize)]
struct Follows {
    volume: String,
    of: String,
    of_cluster: String,
    /// Starting LSN of a new copy; `None` if the volume continues from its existing data.
    from_lsn: Option<Lsn>,
    /// The new name of the local volume that `--anew` replaced.
    left: Option<String>,
    is_done: bool,
}

impl Display for Follows {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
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
    fn source(&self) -> Result<Source, RegionError> {
        match &self.from_data {
            Some(dir) => Source::of_folder(dir, self.archive.clone()),
            None if self.from.is_empty() => Err(RegionError::NoSource),
            None => Source::new(Address::look_up_all(&self.from)?, self.archive.clone()),
        }
    }
}

pub(super) async fn run(options: Options) -> Result<(), RegionError> {
    let source = options.source()?;
    let Options { volume, of, anew, keys, change, .. } = options;
    keys.start_for(&source.archive).await.map_err(BranchError::from)?;
    let client = change.client()?;
    let of = of.unwrap_or_else(|| volume.clone());
    let done = follow(&client, &source, (&volume, &of), (anew, false), change.dry_run).await?;
    Ok(change.ask.output.print(&done)?)
}

async fn follow(
    client: &MetaClient,
    source: &Source,
    (name, of): (&str, &str),
    (anew, encrypted): (bool, bool),
    dry_run: bool,
) -> Result<Follows, RegionError> {
    let there = source.client.cluster().await.map_err(RegionError::Other)?;
    let unknown = || RegionError::Other(MetaError::UnknownVolume { name: of.to_owned() });
    let wanted = there.volumes.iter().find(|volume| volume.name == of).ok_or_else(unknown)?;
    let here = client.cluster().await?;
    if here.cluster == there.cluster {
        return Err(RegionError::Itself);
    }
    let place = ArchiveLocation::open(&source.archive).map_err(BranchError::from)?;
    let upstream = |begins| Upstream {
        cluster: there.cluster,
        volume: wanted.id,
        name: of.to_owned(),
        meta: source.meta.clone(),
        archive: place.address.clone(),
        begins,
        ends: false,
    };
    let mut done = Follows {
        volume: name.to_owned(),
        of: of.to_owned(),
        of_cluster: there.cluster.to_string(),
        from_lsn: None,
        left: None,
        is_done: !dry_run,
    };
    let known = here.volumes.iter().find(|volume| volume.name == name);
    if let Some(known) = known.filter(|_| !anew) {
        let follows = known.region.follows.as_ref();
        let follows_it = follows.is_some_and(|it| (it.cluster, it.volume) == (there.cluster, wanted.id));
        // Check whether the source volume used to follow the local volume, which makes the local one its
        // former primary.
        let left = wanted.region.left.as_ref();
        let was_followed = left.is_some_and(|left| (left.cluster, left.volume) == (here.cluster, known.id));
        if !follows_it && !was_followed {
            return Err(RegionError::Exists { name: name.to_owned() });
        }
        if !dry_run {
            client.change_region_state(known.id, RegionChange::Follow(upstream(None))).await?;
        }
        return Ok(done);
    }
    let begin = place.of_present(&there, wanted).await?;
    if begin.source.1 != wanted.id {
        return Err(RegionError::NotReady { what: format!("no engine has written to volume \"{of}\" yet") });
    }
    done.from_lsn = Some(begin.point);
    let new = known.map(|_| format!("{name}{LEFT}{}", now()));
    done.left.clone_from(&new);
    if !dry_run {
        let made = new.as_deref().unwrap_or(name);
        let encrypted = encrypted || there.encryption.volumes.contains(&wanted.id);
        let shape = (wanted.geometry, wanted.segments, encrypted);
        client.create_follower(made, shape, upstream(Some(begin.point))).await?;
        if new.is_some() {
            exchange(client, name, made).await?;
        }
    }
    Ok(done)
}

fn now() -> String {
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    time(at.as_secs() * 1000).replace(".000", "")
}

/// Creates a new cluster's volume, optionally encrypted, as a follower of the `sextant dev` cluster in `dir`. Does nothing if the
/// volume exists.
pub(crate) async fn begin(client: &MetaClient, dir: &Path, encrypted: bool) -> Result<(), RegionError> {
    match client.volume(VOLUME).await {
        Ok(_) => Ok(()),
        Err(MetaError::UnknownVolume { .. }) => {
            let source = Source::of_folder(dir, None)?;
            ArchiveKeys::default().start_for(&source.archive).await.map_err(BranchError::from)?;
            follow(client, &source, (VOLUME, VOLUME), (false, encrypted), false).await.map(drop)
        }
        Err(error) => Err(error.into()),
    }
}
