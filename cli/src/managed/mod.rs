//! `sextant branch`, `sextant endpoint`, and the commands of `sextant volume` that concern managed volumes.

mod endpoint_flags;
mod tables;

use std::io::Write;

use clap::{Args, Subcommand};
pub(crate) use endpoint_flags::parse_bytes;
use endpoint_flags::{EndpointFlags, Seconds};
use sextant_control::managed::{DEFAULT_ENDPOINT, ManageError, Manager, NewBranch, Source};
use sextant_control::moment::{self, Moment, now_ms, parse_duration_or_never};
use sextant_engine::types::PostgresVersion;
use sextant_meta::managed::VolumeChange;
use sextant_meta::{MetaClient, MetaError};
use tables::BranchList;

use crate::archive_key_flags::ArchiveKeyFlags;
use crate::progress::notices;
use crate::target::{Ask, Output, TargetError, json_text, operator};

#[derive(Debug, Subcommand)]
pub(crate) enum BranchVerb {
    /// Create a branch of a volume, and print its connection URL
    Create {
        #[command(flatten)]
        new: NewVolume,
        /// The parent volume
        #[arg(long, value_name = "VOLUME", default_value = "main")]
        from: String,
        /// Point in time of the parent: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
        #[arg(long, value_name = "TIME", value_parser = moment::parse)]
        at: Option<Moment>,
        /// Copy only the roles and the schema. This runs pg_dumpall and psql, which take a password from PGPASSWORD or ~/.pgpass
        #[arg(long)]
        schema_only: bool,
    },
    /// List the volumes as a tree, with the parent, age, own size and state of each
    List(Cluster),
    /// Print the connection URL of a volume
    Url(Named),
    /// Discard a branch's changes, and give it the data of its parent. The URL stays the same
    Reset {
        #[command(flatten)]
        branch: Discarded,
        /// Point in time of the parent: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
        #[arg(long, value_name = "TIME", value_parser = moment::parse)]
        at: Option<Moment>,
    },
    /// Set the time after which a branch is deleted
    Expire {
        #[command(flatten)]
        branch: Named,
        /// The time from now, such as 12h or 7d, or never
        #[arg(long, value_name = "DURATION", value_parser = parse_duration_or_never, required = true)]
        after: Seconds,
    },
    /// Permanently delete a branch and its archive. Its own branches are not affected
    Delete(Discarded),
}

#[derive(Debug, Subcommand)]
pub(crate) enum EndpointVerb {
    /// List the endpoints with their states and settings
    List(Cluster),
    /// Give a volume an endpoint, or change its settings. Running engines are replaced
    Set {
        #[command(flatten)]
        volume: Named,
        #[command(flatten)]
        flags: EndpointFlags,
    },
    /// Stop an endpoint's engines until the next client connects
    Stop(Named),
    /// Stop an endpoint's engines, and start them no more. The volume stays
    Remove(Named),
}

#[derive(Debug, Subcommand)]
pub(crate) enum VolumeVerb {
    /// Create an empty volume with an endpoint, and print its connection URL
    Create {
        #[command(flatten)]
        new: NewVolume,
        /// Version of PostgreSQL: 15, 17 or 18. This runs psql. Default: that of the controller's engines, which is 18
        #[arg(long, value_name = "VERSION", value_parser = crate::volume::parse_version)]
        postgres_version: Option<PostgresVersion>,
    },
    /// Make a volume refuse to be dropped, deleted or reset, and keep it from expiring
    Protect(Named),
    /// Remove a volume's protection
    Unprotect(Named),
}

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct Cluster {
    /// The storage nodes' archive: a folder, or an s3://, gs:// or az:// URL. Default: the controller's
    #[arg(long, value_name = "URL")]
    archive: Option<String>,
    #[command(flatten)]
    keys: ArchiveKeyFlags,
    #[command(flatten)]
    ask: Ask,
}

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct Named {
    /// The volume's name
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    cluster: Cluster,
}

/// A branch whose data a command discards.
#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct Discarded {
    #[command(flatten)]
    named: Named,
    /// Accepted as by the other commands that discard data. Branches need no confirmation; protect those that must stay
    #[arg(long)]
    yes: bool,
}

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct NewVolume {
    #[command(flatten)]
    named: Named,
    /// Delete the volume after this time, such as 12h or 7d. Default: never
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_or_never)]
    expires: Option<Seconds>,
    #[command(flatten)]
    endpoint: EndpointFlags,
}

/// A failure of a command on a branch or an endpoint.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Manage(#[from] ManageError),
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

impl Cluster {
    fn manager(&self) -> Result<Manager, CommandError> {
        Ok(Manager {
            client: MetaClient::new(self.ask.target.addresses()?).with_operator(&operator()),
            archive: self.archive.clone().or_else(|| self.ask.target.archive()),
            keys: self.keys.to_keys(),
            notices: notices(),
        })
    }
}

impl Named {
    /// Prints `text`, or the volume's description in JSON.
    async fn report(&self, manager: &Manager, text: &str) -> Result<(), CommandError> {
        let text = match self.cluster.ask.output {
            Output::Text => text.to_owned(),
            Output::Json => json_text(&manager.describe(&self.name).await?).map_err(std::io::Error::from)?,
        };
        Ok(writeln!(std::io::stdout(), "{text}")?)
    }

    async fn change(&self, change: VolumeChange, outcome: &str) -> Result<(), CommandError> {
        let manager = self.cluster.manager()?;
        manager.change(&self.name, change).await?;
        self.report(&manager, &format!("volume \"{}\" {outcome}", self.name)).await
    }
}

impl NewVolume {
    async fn create(&self, source: Source, version: Option<PostgresVersion>) -> Result<(), CommandError> {
        let (name, manager) = (self.named.name.clone(), self.named.cluster.manager()?);
        let new = NewBranch {
            name,
            source,
            expires_s: self.expires.flatten(),
            endpoint: self.endpoint.over(DEFAULT_ENDPOINT),
        };
        self.named
            .report(
                &manager,
                &manager.create_with_version(&new, version.map(|version| version.number().into())).await?,
            )
            .await
    }
}

pub(crate) async fn branch(verb: BranchVerb) -> Result<(), CommandError> {
    match verb {
        BranchVerb::Create { new, from: parent, at, schema_only: false } => {
            new.create(Source::Data { parent, at }, None).await
        }
        BranchVerb::Create { new, from: parent, at, .. } => {
            new.create(Source::Schema { parent, at }, None).await
        }
        BranchVerb::List(cluster) => {
            Ok(cluster.ask.output.print(&BranchList(cluster.manager()?.list().await?))?)
        }
        BranchVerb::Url(volume) => {
            let manager = volume.cluster.manager()?;
            volume.report(&manager, &manager.url(&volume.name).await?).await
        }
        BranchVerb::Reset { branch: Discarded { named, .. }, at } => {
            let manager = named.cluster.manager()?;
            named.report(&manager, &manager.reset(&named.name, at).await?).await
        }
        BranchVerb::Expire { branch, after } => {
            let manager = branch.cluster.manager()?;
            manager.expire_after(&branch.name, after).await?;
            let when = after.map_or("never expires".to_owned(), |seconds| {
                format!("expires at {} UTC", moment::text((now_ms() / 1000 + seconds) * 1_000_000))
            });
            branch.report(&manager, &format!("branch \"{}\" {when}", branch.name)).await
        }
        BranchVerb::Delete(Discarded { named: Named { name, cluster }, .. }) => {
            cluster.manager()?.delete(&name).await?;
            let text = match cluster.ask.output {
                Output::Text => format!("branch \"{name}\" is deleted"),
                Output::Json => serde_json::json!({ "name": name, "state": "deleted" }).to_string(),
            };
            Ok(writeln!(std::io::stdout(), "{text}")?)
        }
    }
}

pub(crate) async fn endpoint(verb: EndpointVerb) -> Result<(), CommandError> {
    match verb {
        EndpointVerb::List(cluster) => {
            Ok(cluster.ask.output.print(&BranchList(cluster.manager()?.list().await?).endpoints(None))?)
        }
        EndpointVerb::Set { volume, flags } => {
            let manager = volume.cluster.manager()?;
            let settings = flags.over(manager.endpoint_settings(&volume.name).await?);
            manager.change(&volume.name, VolumeChange::SetEndpoint(Some(settings))).await?;
            volume
                .report(
                    &manager,
                    BranchList(manager.list().await?).endpoints(Some(&volume.name)).to_string().trim_end(),
                )
                .await
        }
        EndpointVerb::Stop(volume) => {
            let manager = volume.cluster.manager()?;
            manager.stop(&volume.name).await?;
            volume.report(&manager, &format!("the engines of volume \"{}\" are stopping", volume.name)).await
        }
        EndpointVerb::Remove(volume) => {
            volume.change(VolumeChange::SetEndpoint(None), "has no endpoint").await
        }
    }
}

pub(crate) async fn volume(verb: VolumeVerb) -> Result<(), CommandError> {
    match verb {
        VolumeVerb::Create { new, postgres_version } => new.create(Source::Empty, postgres_version).await,
        VolumeVerb::Protect(volume) => volume.change(VolumeChange::Protect(true), "is protected").await,
        VolumeVerb::Unprotect(volume) => {
            volume.change(VolumeChange::Protect(false), "is not protected").await
        }
    }
}
