//! `sextant region status`: lists the primary and follower volumes with their replication lag.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use serde_json::Value;
use sextant_meta::{MetaClient, VolumeInfo};

use super::{RegionError, engine_of};
use crate::table::{Table, bytes, or_dash};
use crate::target::Ask;

/// The replication state of a follower or primary volume.
#[derive(Debug, Serialize)]
struct Line {
    volume: String,
    /// `follower` or `primary`.
    role: &'static str,
    /// For a follower, the source volume and its cluster. For a primary, the engine that replicates from it.
    other: Option<String>,
    state: String,
    lag_ms: Option<f64>,
    lag_bytes: Option<u64>,
    /// For a primary, the follower lag in milliseconds above which commits wait.
    bound_ms: Option<u64>,
    problem: Option<String>,
}

#[derive(Debug, Serialize)]
struct Report {
    volumes: Vec<Line>,
}

pub(super) async fn run(ask: Ask) -> Result<(), RegionError> {
    let view = MetaClient::new(ask.target.addresses()?).cluster().await?;
    let mut volumes = Vec::new();
    for volume in &view.volumes {
        volumes.extend(lines(volume, &engine_of(volume).await));
    }
    Ok(ask.output.print(&Report { volumes })?)
}

fn lines(volume: &VolumeInfo, engine: &Value) -> Vec<Line> {
    let (bound_ms, region) = (volume.region.rpo_ms, &engine["region"]);
    let line = |role, other, state: &str| Line {
        volume: volume.name.clone(),
        role,
        other,
        state: state.to_owned(),
        lag_ms: None,
        lag_bytes: None,
        bound_ms,
        problem: None,
    };
    if let Some(follows) = &volume.region.follows {
        let other = format!("{} of cluster {}", follows.name, follows.cluster);
        let copied = region["pages"].as_u64().map(|pages| format!(", {pages} so far")).unwrap_or_default();
        let state = region["state"].as_str().unwrap_or("no engine has opened it");
        return vec![Line {
            lag_ms: region["lag_ms"].as_f64(),
            lag_bytes: region["lag_bytes"].as_u64(),
            problem: region["problem"].as_str().map(str::to_owned),
            ..line("follower", Some(other), &format!("{state}{copied}"))
        }];
    }
    let followers =
        engine["replicas"].as_array().into_iter().flatten().filter(|known| known["region"] == true);
    let followed = followers.map(|known| Line {
        lag_ms: known["lag_ms"].as_f64(),
        lag_bytes: known["lag_bytes"].as_u64(),
        ..line("primary", known["instance"].as_str().map(str::to_owned), "followed")
    });
    let mut lines: Vec<Line> = followed.collect();
    if lines.is_empty() && (bound_ms.is_some() || volume.region.left.is_some()) {
        let waits = "commits wait: a lag bound is set, and no follower in another region is connected";
        lines.push(Line {
            problem: bound_ms.map(|_| waits.to_owned()),
            ..line("primary", None, "not followed")
        });
    }
    lines
}

impl Display for Report {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.volumes.is_empty() {
            return write!(f, "no volume is replicated from or to another region");
        }
        let mut table = Table::new(["VOLUME", "ROLE", "OTHER", "STATE", "BEHIND", "LOG", "BOUND"]);
        for line in &self.volumes {
            table.row([
                line.volume.clone(),
                line.role.to_owned(),
                or_dash(line.other.as_ref()),
                line.state.clone(),
                or_dash(line.lag_ms.map(|ms| format!("{ms:.0} ms"))),
                or_dash(line.lag_bytes.map(bytes)),
                or_dash(line.bound_ms.map(|ms| format!("{ms} ms"))),
            ]);
        }
        write!(f, "{table}")?;
        for line in &self.volumes {
            if let Some(problem) = &line.problem {
                writeln!(f, "volume \"{}\": {problem}", line.volume)?;
            }
        }
        Ok(())
    }
}
