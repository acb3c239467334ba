//! Formats the tables of `sextant branch list` and `sextant endpoint list`.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_control::managed::BranchDetails;

use crate::table::{Table, bytes, or_dash};

/// All volumes, each followed by its branches.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(super) struct BranchList(pub(super) Vec<BranchDetails>);

/// Formats a duration in the largest unit of which it has at least two.
fn duration(seconds: u64) -> String {
    let unit = [(86_400, "d"), (3600, "h"), (60, "m")].into_iter().find(|(size, _)| seconds >= 2 * size);
    let (size, name) = unit.unwrap_or((1, "s"));
    format!("{}{name}", seconds / size)
}

impl Display for BranchList {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["NAME", "PARENT", "AGE", "OWN SIZE", "STATE", "EXPIRES (UTC)"]);
        for BranchDetails { info: one, masked, progress, .. } in &self.0 {
            let state = [
                Some(one.state),
                masked.then_some("masked"),
                one.protected.then_some("protected"),
                progress.as_deref(),
            ];
            table.row([
                format!("{}{}", "  ".repeat(one.depth), one.name),
                or_dash(one.parent.as_ref()),
                or_dash(one.age_s.map(duration)),
                or_dash(one.own_bytes.map(bytes)),
                state.into_iter().flatten().collect::<Vec<_>>().join(", "),
                or_dash(one.expires.as_ref()),
            ]);
        }
        table.fmt(f)
    }
}

/// The volumes that have an endpoint.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(super) struct EndpointList(Vec<BranchDetails>);

impl BranchList {
    pub(super) fn endpoints(self, only: Option<&str>) -> EndpointList {
        let is_shown = |one: &BranchDetails| {
            one.info.endpoint.is_some() && only.is_none_or(|only| only == one.info.name)
        };
        EndpointList(self.0.into_iter().filter(is_shown).collect())
    }
}

impl Display for EndpointList {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let range = |min: Option<String>, max: Option<String>| {
            or_dash(max.map(|max| min.map_or(max.clone(), |min| format!("{min}..{max}"))))
        };
        let processors = |millicores: u32| (f64::from(millicores) / 1000.0).to_string();
        let mut table = Table::new(["VOLUME", "STATE", "CACHE", "PROCESSORS", "REPLICAS", "IDLE TIME"]);
        for (one, settings) in self.0.iter().filter_map(|one| Some((&one.info, one.info.endpoint?))) {
            table.row([
                one.name.clone(),
                one.state.to_owned(),
                range(settings.cache_bytes_min.map(bytes), settings.cache_bytes_max.map(bytes)),
                range(settings.millicores_min.map(processors), settings.millicores_max.map(processors)),
                settings.replicas.to_string(),
                settings.idle_s.map_or("never".to_owned(), duration),
            ]);
        }
        table.fmt(f)
    }
}
