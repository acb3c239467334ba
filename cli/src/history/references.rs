//! `sextant history references`: shows who needs each volume's archive, and why.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::moment;
use sextant_history::catalog::parse_volume_id;
use sextant_history::references::{Holder, Reference, Registry};
use sextant_meta::MetaClient;
use sextant_node::printable::printable;
use sextant_redo::{ClusterId, Lsn, VolumeId};
use sextant_volume::past::live_volumes;

use super::HistoryError;
use crate::archive_key_flags::ArchiveKeyFlags;
use crate::target::Ask;

/// Show who needs the archive of a volume, and how to end that need
#[derive(Debug, Args)]
pub(crate) struct References {
    /// The volume: its last name or its ID. Default: all
    #[arg(value_name = "VOLUME")]
    volume: Option<String>,
    /// The storage nodes' archive: a folder, or an s3://, gs:// or az:// URL with bucket and path; credentials come from the
    /// environment. Default: the archive of `sextant dev`
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    #[command(flatten)]
    ask: Ask,
}

#[derive(Debug, Serialize)]
struct Row {
    /// The archive that is needed, if it is not this one or no longer has the volume.
    archive: Option<String>,
    volume: Option<String>,
    id: VolumeId,
    cluster: ClusterId,
    lsn: Lsn,
    kind: &'static str,
    /// The volume that has the reference, if it is known.
    holder_id: Option<VolumeId>,
    /// The name under which `history kept` lists the reference.
    name: Option<String>,
    /// The number that tells it from others of that name, and when it was written (UTC).
    mark: Option<String>,
    since: Option<String>,
    reason: String,
    advice: String,
    /// Why the point may not be restorable.
    doubt: Option<String>,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Rows(Vec<Row>);

fn row(volume: Option<String>, reference: Reference, doubt: Option<String>) -> Row {
    let (holder_id, advice) = match reference.holder {
        Holder::Volume { id, .. } | Holder::Backups { id, .. } => (Some(id), reference.advice()),
        Holder::Window { until } => {
            (None, format!("That ends at {} UTC", moment::text(until.saturating_mul(1_000_000))))
        }
        _ => (None, reference.advice()),
    };
    Row {
        archive: None,
        volume,
        id: reference.volume.1,
        cluster: reference.volume.0,
        mark: reference.tag().map(|tag| format!("{tag:016x}")),
        since: reference.since.map(|second| moment::text(second.saturating_mul(1_000_000))),
        lsn: reference.point,
        kind: reference.holder.kind(),
        holder_id,
        reason: reference.to_string(),
        advice,
        doubt,
        name: reference.mark.map(|mark| mark.why),
    }
}

pub(super) async fn list(References { volume, archive, keys, ask }: &References) -> Result<(), HistoryError> {
    let address = archive.clone().or_else(|| ask.target.archive());
    let address = address.ok_or(sextant_control::branch::BranchError::NoArchive)?;
    let archive = super::open_existing(address, keys).await?;
    let view = match ask.target.addresses() {
        Ok(addresses) => MetaClient::new(addresses).cluster().await.map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    if let Err(error) = &view {
        eprintln!(
            "sextant: the cluster was not asked, so dropped volumes are shown as if they existed: {error}"
        );
    }
    let (live, registry) =
        (view.ok().map(|view| live_volumes(&view)), Registry::new(&archive, moment::now().into()));
    let registry = live.as_ref().map_or(registry, |live| registry.with_live_volumes(live));
    let mut all = registry.all().await?;
    let archived: Vec<_> = all.iter().map(|(it, _)| (it.cluster, it.id)).collect();
    let mut elsewhere = registry.references_elsewhere(&archived).await?;
    if let Some(text) = volume {
        let is_meant = |name: Option<&String>, id| name == Some(text) || Some(id) == parse_volume_id(text);
        all.retain(|(it, _)| is_meant(it.name.as_ref(), it.id));
        elsewhere.retain(
            |(_, it, _)| matches!(&it.holder, Holder::Volume { id, name, .. } if is_meant(Some(name), *id)),
        );
        if all.is_empty() && elsewhere.is_empty() {
            return Err(HistoryError::NotArchived { name: text.clone() });
        }
    }
    let mut rows = Vec::new();
    for (address, reference, doubt) in elsewhere {
        rows.push(Row { archive: Some(address), ..row(None, reference, doubt) });
    }
    for (volume, references) in all {
        // A follower needs the log after its mark, and a window protects nothing that is known to be in use.
        let is_read = |it: &Reference| !matches!(it.holder, Holder::Follower | Holder::Window { .. });
        let points: Vec<_> = references.iter().filter(|it| is_read(it)).map(|it| it.point).collect();
        let doubts = if points.is_empty() {
            Vec::new()
        } else {
            registry.doubts((volume.cluster, volume.id), &points).await
        };
        let mut doubts = doubts.into_iter();
        for reference in references {
            let doubt = if is_read(&reference) { doubts.next().flatten() } else { None };
            rows.push(row(volume.name.clone(), reference, doubt));
        }
    }
    Ok(ask.output.print(&Rows(rows))?)
}

impl Display for Rows {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return writeln!(f, "nothing needs the archive beyond each volume's retention window");
        }
        for rows in self.0.chunk_by(|a, b| (a.cluster, a.id) == (b.cluster, b.id)) {
            let Row { archive, volume, id, cluster, .. } = &rows[0];
            match (archive, volume.as_deref().unwrap_or_default()) {
                (Some(archive), _) => {
                    writeln!(f, "volume {id} of cluster {cluster} in the archive {}", printable(archive))?
                }
                (None, name) => {
                    writeln!(f, "archive of volume \"{}\" (ID {id} of cluster {cluster})", printable(name))?
                }
            }
            for Row { lsn, mark, since, reason, advice, doubt, .. } in rows {
                writeln!(f, "  LSN {lsn}: {}\n    {}", printable(reason), printable(advice))?;
                if let Some(mark) = mark {
                    let since = since.as_ref().map(|since| format!(", written at {since} UTC"));
                    writeln!(f, "    mark {mark}{}", since.unwrap_or_default())?;
                }
                if let Some(doubt) = doubt {
                    writeln!(f, "    MAY BE LOST: {}", printable(doubt))?;
                }
            }
        }
        Ok(())
    }
}
