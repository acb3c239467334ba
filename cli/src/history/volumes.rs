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
    /// The earliest restorable time (UTC) in the volume's own log.
    restorable_from: Option<String>,
    /// The latest restorable time (UTC).
    restorable_to: Option<String>,
}

impl Summary {
    pub(super) async fn read(
        archive: &dyn Archive,
        of: (ClusterId, VolumeId),
    ) -> Result<Summary, DocumentError> {
        let Some(entry) = read_entry(archive, of).await? else { return Ok(Summary::default()) };
        let times = match async { VolumeHistory::open(archive, of).await?.restorable_time_range().await }
            .await
        {
            Ok(times) => times,
            Err(VolumeHistoryError::Unknown { .. }) => None,
            Err(error) => {
                eprintln!("sextant: cannot determine the restorable time range of volume {}: {error}", of.1);
                None
            }
        };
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
