//! Named restore points, which never expire: `sextant history keep`, `kept` and `release`.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::moment;
use sextant_history::archive::EncryptedArchive;
use sextant_history::references::{Reference, Registry};
use sextant_history::retention::{ArchivedVolume, PIN_TEXT_PREFIX};
use sextant_history::volume::VolumeHistory;
use sextant_redo::{ClusterId, Lsn, VolumeId};

use super::{HistoryError, Options};
use crate::recovery::How;
use crate::table::{Table, or_dash};

#[derive(Debug, Args)]
pub(crate) struct Keep {
    /// The volume: its name or ID
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Name of the restore point
    #[arg(long, value_name = "TEXT")]
    name: String,
    /// Point in time: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    at: Option<moment::Moment>,
    #[command(flatten)]
    how: How,
}

#[derive(Debug, Args)]
pub(crate) struct Release {
    /// Name of the restore point
    #[arg(value_name = "TEXT")]
    name: String,
    /// Also release the starting point of a volume that the archive cannot check, such as one in another cluster
    #[arg(long)]
    yes: bool,
    /// Select one of several points of this name, by the mark that `sextant history references` shows
    #[arg(long, value_name = "MARK", value_parser = |text: &str| u64::from_str_radix(text, 16))]
    mark: Option<u64>,
    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Serialize)]
struct Point {
    volume: String,
    id: VolumeId,
    cluster: ClusterId,
    lsn: Lsn,
    /// A timestamp that corresponds to the restore point's LSN, if the archive records one.
    time: Option<String>,
    name: String,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Points(Vec<Point>);

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Released(Points);

/// Creates a named restore point.
pub(super) async fn keep(Keep { volume, name, at, how }: &Keep) -> Result<(), HistoryError> {
    if name.starts_with(PIN_TEXT_PREFIX) {
        return Err(HistoryError::ReservedName);
    }
    let (place, client) = (how.place().await?, how.change.client()?);
    if points(&place.archive).await?.iter().any(|point| point.name == *name) {
        return Err(HistoryError::KeptAlready { name: name.clone() });
    }
    let begin = place.point_of(&client, volume, *at).await?;
    if !how.change.dry_run {
        begin.name_point(&client, name).await?;
    }
    let ((cluster, id), lsn) = (begin.source, begin.point);
    let point = Point {
        volume: volume.clone(),
        id,
        cluster,
        lsn,
        time: begin.time.map(moment::text),
        name: name.clone(),
    };
    Ok(how.change.ask.output.print(&Points(vec![point]))?)
}

/// Prints the restore points.
pub(super) async fn list(options: &Options) -> Result<(), HistoryError> {
    let archive = options.open_existing().await?;
    let mut points = points(&archive).await?;
    for of_volume in points.chunk_by_mut(|a, b| (a.cluster, a.id) == (b.cluster, b.id)) {
        // List restore points even if their volume's archived log is unreadable, so that the operator can
        // release them.
        let Ok(history) = VolumeHistory::open(&archive, (of_volume[0].cluster, of_volume[0].id)).await else {
            continue;
        };
        for point in of_volume {
            point.time = history.time_at_lsn(point.lsn).await.ok().flatten().map(moment::text);
        }
    }
    Ok(options.output.print(&Points(points))?)
}

/// Releases a restore point.
pub(super) async fn release(Release { name, yes, mark, options }: &Release) -> Result<(), HistoryError> {
    let archive = options.open_existing().await?;
    let released = Registry::new(&archive, moment::now().into()).release((name, *mark), *yes).await?;
    let points = released.iter().filter_map(|(volume, reference)| Point::of(volume, reference));
    Ok(options.output.print(&Released(Points(points.collect())))?)
}

/// Returns the restore points of all volumes in the archive, and the starting points of their branches.
async fn points(archive: &EncryptedArchive) -> Result<Vec<Point>, HistoryError> {
    let mut points = Vec::new();
    for (volume, mut references) in Registry::new(archive, moment::now().into()).all().await? {
        references.sort_by_key(|reference| reference.point);
        points.extend(references.iter().filter_map(|reference| Point::of(&volume, reference)));
    }
    Ok(points)
}

impl Point {
    /// Returns `None` for a reference that has no mark, and so no name.
    fn of(volume: &ArchivedVolume, reference: &Reference) -> Option<Point> {
        let (name, cluster, id) = (reference.mark.as_ref()?.why.clone(), volume.cluster, volume.id);
        let volume = volume.name.clone().unwrap_or_else(|| id.to_string());
        Some(Point { volume, id, cluster, lsn: reference.point, time: None, name })
    }
}

impl Display for Points {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return writeln!(f, "no restore point is kept beyond its volume's retention window");
        }
        let mut table = Table::new(["VOLUME", "ID", "LSN", "TIME", "NAME"]);
        for point in &self.0 {
            table.row([
                point.volume.clone(),
                point.id.to_string(),
                point.lsn.to_string(),
                or_dash(point.time.as_ref()),
                point.name.clone(),
            ]);
        }
        table.fmt(f)
    }
}

impl Display for Released {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}released: the point now expires with its volume's retention window", self.0)
    }
}
