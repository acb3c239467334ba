//! Named restore points, which never expire: `sextant history keep`, `kept` and `release`.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::moment;
use sextant_history::archive::EncryptedArchive;
use sextant_history::list::{VolumeDescription, read_newest};
use sextant_history::retention::{self, PIN_TEXT_PREFIX, RetentionMark};
use sextant_history::survey::list_volumes;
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
    /// Release the point even if a volume was created from it
    #[arg(long)]
    yes: bool,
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
    #[serde(skip)]
    mark: Option<RetentionMark>,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Points(Vec<Point>);

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Released(Points);

/// Creates a named restore point.
pub(super) async fn keep(Keep { volume, name, at, how }: &Keep) -> Result<(), HistoryError> {
    let place = how.place().await?;
    if points(&place.archive).await?.iter().any(|point| point.name == *name) {
        return Err(HistoryError::KeptAlready { name: name.clone() });
    }
    let begin = place.point_of(&how.change.client()?, volume, *at).await?;
    let mark = if how.change.dry_run { None } else { Some(begin.keep(name).await?) };
    let ((cluster, id), lsn) = (begin.source, begin.point);
    let point = Point {
        volume: volume.clone(),
        id,
        cluster,
        lsn,
        time: begin.time.map(moment::text),
        name: name.clone(),
        mark,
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
pub(super) async fn release(Release { name, yes, options }: &Release) -> Result<(), HistoryError> {
    if name.starts_with(PIN_TEXT_PREFIX) && !yes {
        return Err(HistoryError::Needed { name: name.clone() });
    }
    let archive = options.open_existing().await?;
    let mut released = points(&archive).await?;
    released.retain(|point| point.name == *name);
    if released.is_empty() {
        return Err(HistoryError::NotKept { name: name.clone() });
    }
    for mark in released.iter().filter_map(|point| point.mark.as_ref()) {
        retention::delete_retention_mark(&archive, mark).await?;
    }
    Ok(options.output.print(&Released(Points(released)))?)
}

/// Returns the restore points of all volumes in the archive.
async fn points(archive: &EncryptedArchive) -> Result<Vec<Point>, HistoryError> {
    let mut points = Vec::new();
    for (cluster, id) in list_volumes(archive).await? {
        let about = match read_newest::<VolumeDescription>(archive, &(cluster, id)).await {
            Err(error) if error.corrupt_version().is_some() => None,
            about => about?,
        };
        let volume = about.map_or_else(|| id.to_string(), |about| about.document.name);
        for mark in retention::retention_marks(archive, (cluster, id)).await? {
            let (volume, lsn, name) = (volume.clone(), mark.point, mark.why.clone());
            points.push(Point { volume, id, cluster, lsn, time: None, name, mark: Some(mark) });
        }
    }
    Ok(points)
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
