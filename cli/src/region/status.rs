//! `sextant region status`: lists the primary and follower volumes with their replication lag.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_control::region::{self, ReplicationState};
use sextant_meta::MetaClient;

use super::CommandError;
use crate::table::{Table, bytes, or_dash};
use crate::target::Ask;

#[derive(Debug, Serialize)]
struct Report {
    volumes: Vec<ReplicationState>,
}

pub(super) async fn run(ask: Ask) -> Result<(), CommandError> {
    let volumes = region::status(&MetaClient::new(ask.target.addresses()?)).await?;
    Ok(ask.output.print(&Report { volumes })?)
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
