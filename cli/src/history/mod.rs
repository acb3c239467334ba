//! `sextant history`: inspects the archive and manages restore points. Inspection needs only the archive, so it works without the
//! cluster.

mod change_key;
mod init;
mod kept;
mod references;
mod space;
mod volumes;

use std::fmt::{self, Display, Formatter};
use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde::Serialize;
use sextant_control::archive_key::ArchiveKeyError;
use sextant_control::archive_space::SpaceError;
use sextant_control::branch::BranchError;
use sextant_control::moment::{now, time, truncate_to_seconds};
use sextant_history::archive::{self, Archive, ArchiveError, EncryptedArchive};
use sextant_history::list::DocumentError;
use sextant_history::references::RemovalError;
use sextant_history::retention::PIN_TEXT_PREFIX;
use sextant_history::survey::{
    GroupSummary, VerifyReport, list_volume_groups, list_volumes, nodes_missing_key, summarize_group,
    verify_live_volume,
};
use sextant_node::encryption::KeyError;
use sextant_redo::{ClusterId, NodeId, VolumeId};

use crate::archive_key_flags::ArchiveKeyFlags;
use crate::table::{Table, bytes, or_dash};
use crate::target::{Output, TargetError};
use volumes::Summary;

/// The archive of `sextant dev` in its default data folder.
const DEFAULT_ARCHIVE: &str = "./sextant-data/archive";

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show how far each protection group is archived, the names of the volumes, and which times can be restored
    Status(Options),
    /// Read the whole archive and rebuild every page as of the newest point. Exit code 1: something is damaged
    Verify(Options),
    /// Create a named restore point that is retained beyond the point-in-time recovery window, until released
    Keep(kept::Keep),
    /// List the restore points
    Kept(Options),
    /// Release a restore point
    Release(kept::Release),
    References(references::References),
    ChangeKey(change_key::ChangeKey),
    Init(init::Init),
    Compact(space::Compact),
    Delete(space::Delete),
}

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The storage nodes' archive: a folder, or an s3://, gs:// or az:// URL with bucket and path; credentials come from the
    /// environment. Default: the archive of `sextant dev`
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    /// Use the archive of the `sextant dev` cluster in this folder
    #[arg(long, value_name = "DIR", default_value = crate::target::default_data())]
    data: PathBuf,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    output: Output,
}

impl Options {
    fn address(&self) -> String {
        let known = self.archive.clone().or_else(|| crate::cluster_file::archive_of(&self.data));
        known.unwrap_or_else(|| self.data.join("archive").display().to_string())
    }

    async fn open(&self) -> Result<EncryptedArchive, HistoryError> {
        self.keys.to_keys().start_for(&self.address()).await?;
        Ok(archive::open(&self.address())?)
    }

    async fn open_existing(&self) -> Result<EncryptedArchive, HistoryError> {
        open_existing(self.address(), &self.keys).await
    }
}

/// Opens an archive, and rejects an empty location, such as an unmounted folder. Storage nodes create their cluster's folder at startup.
async fn open_existing(address: String, keys: &ArchiveKeyFlags) -> Result<EncryptedArchive, HistoryError> {
    keys.to_keys().start_for(&address).await?;
    let archive = archive::open(&address)?;
    if archive.list("").await?.folders.is_empty() {
        return Err(HistoryError::Empty { address });
    }
    Ok(archive)
}

/// A failure of `sextant history`. Nothing was changed unless the message states otherwise.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HistoryError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Archive(#[from] ArchiveError),
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error(transparent)]
    Key(#[from] ArchiveKeyError),
    #[error("{0}. No key was changed")]
    Keys(#[from] KeyError),
    #[error(
        "{left} volumes in the archive are protected by another key than the one given, and were not changed; {changed} have the new key"
    )]
    OtherKey { left: usize, changed: usize },
    #[error(transparent)]
    Point(#[from] BranchError),
    #[error(transparent)]
    Removal(#[from] RemovalError),
    #[error("the archive has no volume \"{name}\": see `sextant history status`")]
    NotArchived { name: String },
    #[error("a restore point named \"{name}\" already exists, and was not changed. Choose another name")]
    KeptAlready { name: String },
    #[error(
        "nothing was changed: names that begin with '{PIN_TEXT_PREFIX}' are those of the starting points of volumes"
    )]
    ReservedName,
    #[error(
        "nothing was changed: pass --yes if the archive is lost for good. If it is only unmounted, mount it instead"
    )]
    NotLost,
    #[error(transparent)]
    Space(#[from] SpaceError),
    #[error("nothing was deleted: pass --yes to delete these backups. The volume can then never be restored")]
    NotConfirmed,
    #[error("{address} contains no archive. Check the address, and that the folder is mounted")]
    Empty { address: String },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

#[derive(Debug, Default)]
struct Status {
    groups: Vec<GroupSummary>,
    volumes: Vec<Summary>,
    /// The encrypted volumes that some storage nodes do not archive, each with those nodes.
    refused: Vec<(VolumeId, Vec<NodeId>)>,
    /// Whether some volumes cannot be decrypted with the given key.
    is_locked: bool,
}

/// Serializes as a list of protection groups, each with its volume's summary.
impl Serialize for Status {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Row<'a> {
            #[serde(flatten)]
            group: &'a GroupSummary,
            #[serde(flatten)]
            volume: Option<&'a Summary>,
        }
        serializer.collect_seq(self.groups.iter().map(|group| Row {
            group,
            volume: self.volumes.iter().find(|volume| volume.of == Some((group.cluster, group.volume))),
        }))
    }
}

#[derive(Debug, Serialize)]
struct Checked {
    /// Whether the whole archive was read and nothing is damaged.
    ok: bool,
    groups: Vec<VerifyReport>,
}

/// Runs the subcommand. Returns false if the archive is damaged.
pub(crate) async fn run(verb: Verb) -> Result<bool, HistoryError> {
    let options = match &verb {
        Verb::Status(options) | Verb::Verify(options) => options,
        Verb::Keep(keep) => return kept::keep(keep).await.map(|()| true),
        Verb::Kept(options) => return kept::list(options).await.map(|()| true),
        Verb::Release(release) => return kept::release(release).await.map(|()| true),
        Verb::References(references) => return references::list(references).await.map(|()| true),
        Verb::Compact(compact) => return space::compact(compact).await.map(|()| true),
        Verb::Delete(delete) => return space::delete(delete).await.map(|()| true),
        Verb::Init(init) => return init::run(init).await.map(|()| true),
        Verb::ChangeKey(change) => return change_key::run(change).await.map(|()| true),
    };
    let is_status = matches!(verb, Verb::Status(_));
    let archive = if is_status { options.open().await? } else { options.open_existing().await? };
    let volumes = list_volumes(&archive).await?;
    // Print the readable volumes before reporting those whose key is missing.
    let mut locked = None;
    let (mut status, mut checked) = (Status::default(), Checked { ok: true, groups: Vec::new() });
    for volume in volumes {
        let looked = match is_status {
            true => status.look(&archive, volume).await,
            false => checked.look(&archive, volume).await,
        };
        match looked {
            Err(DocumentError::Archive(error)) if error.is_key_error() => _ = locked.get_or_insert(error),
            looked => looked?,
        }
    }
    status.is_locked = locked.is_some();
    checked.ok = locked.is_none() && !checked.is_damaged();
    match is_status {
        true => options.output.print(&status)?,
        false => options.output.print(&checked)?,
    }
    locked.map_or(Ok(checked.ok), |error| Err(error.into()))
}

impl Status {
    async fn look(
        &mut self,
        archive: &EncryptedArchive,
        volume: (ClusterId, VolumeId),
    ) -> Result<(), DocumentError> {
        let refused = nodes_missing_key(archive, volume, u64::from(now())).await?;
        if !refused.is_empty() {
            self.refused.push((volume.1, refused));
        }
        for group in list_volume_groups(archive, volume).await? {
            self.groups.extend(summarize_group(archive, group).await?);
        }
        self.volumes.push(Summary::read(archive, volume).await?);
        Ok(())
    }
}

impl Checked {
    fn is_damaged(&self) -> bool {
        self.groups.iter().any(|group| !group.faults.is_empty())
    }

    async fn look(
        &mut self,
        archive: &EncryptedArchive,
        volume: (ClusterId, VolumeId),
    ) -> Result<(), DocumentError> {
        self.groups.extend(verify_live_volume(archive, volume, u64::from(now())).await?);
        Ok(())
    }
}

/// Formats Unix time in seconds, or `-` if unknown.
fn at(unix: Option<u32>) -> String {
    or_dash(unix.map(|unix| truncate_to_seconds(&time(u64::from(unix) * 1000))))
}

impl Display for Status {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (volume, nodes) in &self.refused {
            let nodes = nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ");
            writeln!(
                f,
                "NOT ARCHIVED by storage nodes {nodes}: volume {volume}. It is encrypted, and they have no key for the archive, or the wrong key. \
                 Set the key in their configuration (archive_key_file); they keep the log meanwhile, up to archive_hold_bytes"
            )?;
        }
        if self.groups.is_empty() {
            return match self.refused.is_empty() && !self.is_locked {
                true => writeln!(
                    f,
                    "the archive has no history yet: storage nodes begin archiving a minute after they start. If they have \
                     run for longer, check the address, and that the folder is mounted"
                ),
                false => Ok(()),
            };
        }
        let mut table = Table::new([
            "VOLUME",
            "GROUP",
            "FROM LSN",
            "TO LSN",
            "ARCHIVED UNTIL (UTC)",
            "RUNS",
            "SIZE",
            "GAPS",
            "ARCHIVED BY",
        ]);
        for group in &self.groups {
            table.row([
                group.volume.to_string(),
                group.pg.to_string(),
                or_dash(group.from),
                group.archived.to_string(),
                at(group.seconds.map(|[_, last]| last)),
                group.runs.to_string(),
                bytes(group.bytes),
                group.gaps.len().to_string(),
                group.keeper.to_string(),
            ]);
        }
        write!(f, "{}\n\n{}", table.to_string().trim_end(), volumes::table(&self.volumes))?;
        self.volumes.iter().flat_map(Summary::earlier_periods).try_for_each(|line| writeln!(f, "{line}"))
    }
}

impl Display for Checked {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for VerifyReport { survey, pages, faults } in &self.groups {
            let GroupSummary { volume, pg, runs, archived, from, .. } = survey;
            let made = match from {
                Some(_) => format!("{pages} pages as of LSN {archived}"),
                None if !faults.is_empty() => "no pages".to_owned(),
                None => "no pages yet: the initial page images are still being written".to_owned(),
            };
            let runs = if *runs == 1 { "1 run".to_owned() } else { format!("{runs} runs") };
            writeln!(f, "volume {volume}, group {pg}: {runs}, {made}")?;
            faults.iter().try_for_each(|fault| writeln!(f, "  damaged: {fault}"))?;
        }
        f.write_str(match (self.ok, self.is_damaged()) {
            (true, _) => "everything can be read",
            (false, true) => "DAMAGED",
            (false, false) => "NOT EVERYTHING COULD BE READ",
        })
    }
}

#[cfg(test)]
mod tests {
    use sextant_redo::{ClusterId, Lsn, NodeId, PgId, VolumeId};

    use super::*;

    fn group() -> GroupSummary {
        GroupSummary {
            cluster: ClusterId(1),
            volume: VolumeId(7),
            pg: PgId(0),
            list: 3,
            keeper: NodeId(4),
            from: None,
            archived: Lsn(900),
            seconds: Some([1_766_204_400, 1_766_204_429]),
            gaps: vec![[Lsn(10), Lsn(20)]],
            runs: 2,
            bytes: 20_480,
        }
    }

    fn status() -> Status {
        Status { groups: vec![group()], ..Status::default() }
    }

    #[test]
    fn a_history_is_shown_with_its_last_second() {
        let text = status().to_string();
        assert!(text.contains("-         900     2025-12-20 04:20:29   2     20 KiB  1     4"), "{text}");
        let json = serde_json::to_value(status()).expect("JSON");
        assert_eq!((json[0]["archived"].as_u64(), json[0]["gaps"][0][1].as_u64()), (Some(900), Some(20)));
    }

    #[test]
    fn damage_is_told_with_the_object() {
        let faults = vec!["run-1 is damaged".to_owned()];
        let checked = Checked { ok: false, groups: vec![VerifyReport { survey: group(), pages: 0, faults }] };
        let text = checked.to_string();
        assert!(text.contains("damaged: run-1 is damaged") && text.ends_with("DAMAGED"), "{text}");
        let json = serde_json::to_value(&checked).expect("JSON");
        assert_eq!((json["ok"].as_bool(), json["groups"][0]["volume"].as_u64()), (Some(false), Some(7)));
    }
}
