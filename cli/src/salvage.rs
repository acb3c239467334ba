//! `sextant salvage`: the flags and the output of [`sextant_control::salvage`].

use std::fmt::{self, Formatter};

use clap::Args;
use sextant_control::salvage::{SalvagePlan, SalvageRequest, Salvaged, salvage};
use sextant_redo::NodeId;

use crate::recovery::{CommandError, How};
use crate::table::{Table, or_dash};
use crate::target::{Output, Render};

/// The most protection groups that the text output lists.
const GROUPS_SHOWN: usize = 20;

/// Save what is left of a volume that has fewer than three copies, from those and the archive, in a new
/// volume. First prints what may be lost
#[derive(Debug, Args)]
pub(crate) struct Salvage {
    /// Name or ID of the damaged volume
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// The new volume's name. With the damaged volume's own name, the new volume takes its place
    #[arg(long, value_name = "NAME")]
    to: String,
    /// Accept the loss, and create the volume
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Use only the surviving copies
    #[arg(long, conflicts_with = "archive")]
    no_archive: bool,
    /// Give the new volume no endpoint, because you start its engines yourself
    #[arg(long)]
    no_endpoint: bool,
    #[command(flatten)]
    how: How,
}

pub(crate) async fn run(command: Salvage) -> Result<(), CommandError> {
    let Salvage { volume, to, yes, no_archive, no_endpoint, how } = command;
    let (manager, output) = (how.manager()?, how.change.ask.output);
    let place = if no_archive || manager.archive.is_none() { None } else { Some(how.place().await?) };
    let request = SalvageRequest { volume, to, has_endpoint: !no_endpoint, consent: how.change.consent(yes) };
    let announce = |plan: &SalvagePlan| {
        // JSON output is one value, so a run that has a result includes the plan there.
        if output == Output::Text || !(yes || how.change.dry_run) {
            let _ = output.render(plan);
        }
    };
    let salvaged = salvage(&manager, place.as_ref(), request, &announce).await?;
    Ok(output.render(&salvaged)?)
}

impl Render for SalvagePlan {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let SalvagePlan { from, lsn, at, durable_lsn, archive, groups_without_quorum: groups } = self;
        let when = at.as_ref().map_or_else(String::new, |at| format!(", written at {at} UTC"));
        writeln!(f, "volume \"{from}\" can be salvaged up to LSN {lsn}{when}")?;
        if durable_lsn > lsn {
            writeln!(f, "LOST: the log from there to LSN {durable_lsn} was durable, and cannot be rebuilt")?;
        }
        if groups.is_empty() {
            return writeln!(
                f,
                "every protection group has a read quorum, from which the cluster repairs it"
            );
        }
        writeln!(f, "MAY BE LOST: any later commit, which only the missing copies would have")?;
        let unproven = groups.iter().filter(|group| !group.is_proven).count();
        if unproven > 0 {
            writeln!(
                f,
                "NOT PROVEN: {unproven} protection groups are taken as unchanged since their last LSN. If all \
                 their survivors missed a write, the salvaged data is inconsistent; check it before you use it"
            )?;
        }
        if archive.is_none() {
            writeln!(f, "no archive was read; if the cluster has one, --archive may save more")?;
        }
        let mut table = Table::new(["GROUP", "SURVIVING NODES", "ARCHIVED TO LSN", "LAST LSN", "PROVEN"]);
        for group in groups.iter().take(GROUPS_SHOWN) {
            let nodes: Vec<String> = group.survivors.iter().map(NodeId::to_string).collect();
            table.row([
                group.pg.to_string(),
                or_dash((!nodes.is_empty()).then(|| nodes.join(", "))),
                or_dash(group.archived),
                group.end.to_string(),
                if group.is_proven { "yes" } else { "no" }.to_owned(),
            ]);
        }
        writeln!(f, "{}", table.to_string().trim_end())?;
        match groups.len().saturating_sub(GROUPS_SHOWN) {
            0 => Ok(()),
            more => writeln!(f, "{more} more groups have no read quorum; --output json lists all"),
        }
    }
}

impl Render for Salvaged {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Salvaged { plan, volume, id, pages, left, url } = self;
        if id.is_none() {
            return write!(f, "nothing was changed: --dry-run");
        }
        let damaged = left.as_ref().unwrap_or(&plan.from);
        writeln!(
            f,
            "volume \"{volume}\" has the {pages} salvaged pages. The damaged volume stays as \"{damaged}\""
        )?;
        match url {
            Some(url) => write!(f, "its engine starts when a client connects to\n{url}"),
            None => write!(f, "open the new volume with `sextant engine --volume {volume} --must-exist ...`"),
        }
    }
}
