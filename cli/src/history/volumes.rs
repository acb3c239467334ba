//! The volumes in `sextant history status`: their names, and the times that can be restored.

use serde::Serialize;
use sextant_control::moment::text;
use sextant_history::archive::Archive;
use sextant_history::catalog::read_entry;
use sextant_history::list::DocumentError;
use sextant_history::timeline::Timeline;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_redo::{ClusterId, VolumeId};

use crate::table::{Table, or_dash};

/// Summary of an archived volume. The JSON output repeats these fields for each protection group.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct Summary {
    #[serde(skip)]
    pub(super) of: Option<(ClusterId, VolumeId)>,
    name: Option<String>,
    /// The number of this history of the volume, from 1.
    timeline: u32,
    /// Earlier names, each with the time until which the volume had it.
    earlier_names: Vec<[String; 2]>,
    /// The volume that this one was created from, which holds the earlier history.
    origin: Option<VolumeId>,
    /// The earliest restorable time (UTC) in the volume's own log, after its last gap.
    restorable_from: Option<String>,
    /// The latest restorable time (UTC).
    restorable_to: Option<String>,
    /// The restorable periods (UTC) that a gap separates from those times, oldest first.
    restorable_before_gaps: Vec<[String; 2]>,
}

impl Summary {
    pub(super) async fn read(
        archive: &dyn Archive,
        of: (ClusterId, VolumeId),
    ) -> Result<Summary, DocumentError> {
        let Some(entry) = read_entry(archive, of).await? else { return Ok(Summary::default()) };
        let (mut times, mut earlier) = (None, Vec::new());
        let read = async {
            let history = VolumeHistory::open(archive, of).await?;
            times = history.restorable_time_range().await?;
            earlier = history.restorable_times_before_gaps().await?;
            Ok::<(), VolumeHistoryError>(())
        };
        match read.await {
            Ok(()) | Err(VolumeHistoryError::Unknown { .. }) => {}
            Err(error) => {
                eprintln!("sextant: cannot determine the restorable time range of volume {}: {error}", of.1);
            }
        }
        Ok(Summary {
            of: Some(of),
            timeline: Timeline::read(archive, of).await?.number,
            name: Some(entry.name().to_owned()),
            earlier_names: entry
                .name_periods()
                .filter_map(|(naming, until)| Some([naming.name.clone(), text(until?)]))
                .collect(),
            origin: entry.description.origin.as_ref().map(|origin| origin.volume),
            restorable_from: times.map(|[first, _]| text(first)),
            restorable_to: times.map(|[_, last]| text(last)),
            restorable_before_gaps: earlier.into_iter().map(|period| period.map(text)).collect(),
        })
    }

    /// Returns a sentence for each restorable period that the table does not show.
    pub(super) fn earlier_periods(&self) -> impl Iterator<Item = String> {
        let id = or_dash(self.of.map(|(_, id)| id));
        self.restorable_before_gaps.iter().map(move |[from, to]| {
            format!("volume {id}, timeline {}: also restorable from {from} to {to} (UTC)", self.timeline)
        })
    }
}

pub(super) fn table(volumes: &[Summary]) -> Table {
    let mut table = Table::new([
        "ID",
        "NAME",
        "RESTORABLE FROM (UTC)",
        "TO (UTC)",
        "ORIGIN",
        "CLUSTER",
        "TIMELINE",
        "EARLIER NAMES",
    ]);
    for volume in volumes {
        let Some((cluster, id)) = volume.of else { continue };
        let earlier: Vec<_> =
            volume.earlier_names.iter().map(|[name, until]| format!("{name} until {until}")).collect();
        table.row([
            id.to_string(),
            or_dash(volume.name.as_ref()),
            or_dash(volume.restorable_from.as_ref()),
            or_dash(volume.restorable_to.as_ref()),
            or_dash(volume.origin),
            cluster.to_string(),
            volume.timeline.to_string(),
            or_dash((!earlier.is_empty()).then(|| earlier.join(", "))),
        ]);
    }
    table
}
