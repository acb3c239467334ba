//! `sextant node list`, `volume list`, `volume show` and `instance list`. Their JSON output uses the structures of `sextant
//! status`.

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_meta::MetaError;

use crate::status::report::{Node, Report, Volume};
use crate::status::{StatusError, collect};
use crate::table::Table;
use crate::target::Ask;

mod instances;
mod nodes;
mod volumes;

use instances::Instance;

/// A list that prints as a table or serializes as a JSON array.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct List<T> {
    items: Vec<T>,
    #[serde(skip)]
    table: fn(&[T]) -> Table,
}

impl<T> Display for List<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        (self.table)(&self.items).fmt(f)
    }
}

impl Ask {
    async fn report(&self) -> Result<Report, StatusError> {
        collect::collect(self.target.addresses()?).await
    }

    fn print<T: Serialize>(&self, items: Vec<T>, table: fn(&[T]) -> Table) -> Result<(), StatusError> {
        Ok(self.output.print(&List { items, table })?)
    }
}

/// `sextant node list`.
pub(crate) async fn nodes(ask: Ask) -> Result<(), StatusError> {
    let report = ask.report().await?;
    let copies = nodes::copies(&report);
    let listed = |node: Node| nodes::Listed { copies: copies.get(&node.id).copied().unwrap_or(0), node };
    ask.print(report.nodes.into_iter().map(listed).collect(), nodes::table)
}

/// `sextant instance list`.
pub(crate) async fn instances(ask: Ask) -> Result<(), StatusError> {
    let report = ask.report().await?;
    let standbys = collect::fetch_standby_health(&report.standbys).await;
    ask.print(Instance::all(&report, &standbys), instances::table)
}

/// `sextant volume list`.
pub(crate) async fn volumes(ask: Ask) -> Result<(), StatusError> {
    let report = ask.report().await?;
    ask.print(report.volumes, volumes::table)
}

/// `sextant volume show`.
pub(crate) async fn volume(name: String, ask: Ask) -> Result<(), StatusError> {
    let report = ask.report().await?;
    let found: Option<Volume> = report.volumes.into_iter().find(|volume| volume.name == name);
    let volume = found.ok_or(MetaError::UnknownVolume { name })?;
    Ok(ask.output.print(&volume)?)
}
