//! `sextant branch`, `sextant endpoint`, and the commands of `sextant volume` that concern managed volumes.

mod copy_flags;
mod endpoint_flags;
mod reports;
mod tables;
pub(crate) mod worker;

use std::fmt::Display;
use std::io::Write;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};

use clap::{Args, Subcommand};
use copy_flags::{CopyFlags, MaskingRun};
pub(crate) use endpoint_flags::parse_bytes;
use endpoint_flags::{EndpointFlags, Seconds};
use reports::{Diff, DryRun};
use serde::de::DeserializeOwned;
use serde_json::Value;
use sextant_control::managed::{
    Created, DEFAULT_ENDPOINT, DiffOptions, JobControl, ManageError, Manager, NewBranch, Source,
};
use sextant_control::moment::{self, Moment, now_ms, parse_duration_or_never};
use sextant_control::notices::Notices;
use sextant_engine::types::PostgresVersion;
use sextant_meta::managed::VolumeChange;
use sextant_meta::{MetaClient, MetaError};
use sextant_migrate::CopyReport;
use sextant_node::logging::print_error_line;
use tables::BranchList;

use crate::archive_key_flags::ArchiveKeyFlags;
use crate::progress::{Progress, notices};
use crate::table::{counted, printable};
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
        #[command(flatten)]
        copy: CopyFlags,
    },
    /// List what a branch has changed in the schema. The exit code is 0 if nothing, 1 if something, and 2 after a failure
    Diff {
        #[command(flatten)]
        branch: Named,
        /// The volume to compare with. Default: the branch's parent, or with --at, a volume without one itself
        #[arg(value_name = "BASE")]
        base: Option<String>,
        /// Point in time of the base: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
        #[arg(long, value_name = "TIME", value_parser = moment::parse)]
        at: Option<Moment>,
        /// Only this database. Default: all
        #[arg(long, value_name = "NAME")]
        database: Option<String>,
    },
    /// List the volumes as a tree, with the parent, age, own size and state of each
    List(Cluster),
    /// Print the connection URL of a volume
    Url(Named),
    /// Discard a branch's changes, and give it the data of its parent. A masked branch is masked again. The URL stays the same
    Reset {
        #[command(flatten)]
        branch: Discarded,
        /// Point in time of the parent: 2026-12-20 22:15:00 (UTC), or 10m for ten minutes ago. Default: now
        #[arg(long, value_name = "TIME", value_parser = moment::parse)]
        at: Option<Moment>,
        #[command(flatten)]
        masking: MaskingRun,
        /// For a masked or schema-only branch: give its superusers a new password, and print it in the URL
        #[arg(long)]
        new_password: bool,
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
            Output::Json => {
                json_text(&manager.describe_with_details(&self.name).await?).map_err(std::io::Error::from)?
            }
        };
        Ok(writeln!(std::io::stdout(), "{text}")?)
    }

    /// Prints the URL of a branch that has been created or reset, and on stderr what its copy has done.
    async fn report_created(&self, manager: &Manager, created: Created) -> Result<(), CommandError> {
        if self.cluster.ask.output == Output::Json {
            let described = manager.describe_created(&self.name, created).await?;
            return Ok(writeln!(
                std::io::stdout(),
                "{}",
                json_text(&described).map_err(std::io::Error::from)?
            )?);
        }
        if let Some(report) = created.report {
            let report: CopyReport = serde_json::from_value(report).map_err(std::io::Error::from)?;
            let masked = report.columns.iter().filter(|column| column.fate == "masked").count();
            let summary = (report.tables > 0).then(|| {
                let (rows, tables) = (counted(report.rows, "row"), counted(report.tables, "table"));
                format!("Copied {rows} of {tables}, with {}", counted(masked, "masked column"))
            });
            let password = created.password.map(|_| {
                "The superusers have a new password, which only this URL shows. Other roles have none: \
                 set theirs with ALTER ROLE"
                    .to_owned()
            });
            for line in summary.iter().chain(&report.notes).chain(&password) {
                print_error_line(&format!("sextant: {}", printable(line)));
            }
        }
        Ok(writeln!(std::io::stdout(), "{}", created.url)?)
    }

    /// Prints the report of a job, and returns it.
    fn print<T: DeserializeOwned + Display>(&self, report: &Value) -> std::io::Result<T> {
        let typed = T::deserialize(report)?;
        match self.cluster.ask.output {
            Output::Text => write!(std::io::stdout(), "{typed}")?,
            Output::Json => writeln!(std::io::stdout(), "{}", json_text(report)?)?,
        }
        Ok(typed)
    }

    async fn change(&self, change: VolumeChange, outcome: &str) -> Result<(), CommandError> {
        let manager = self.cluster.manager()?;
        manager.change(&self.name, change).await?;
        self.report(&manager, &format!("volume \"{}\" {outcome}", self.name)).await
    }
}

impl NewVolume {
    fn with_source(&self, source: Source) -> NewBranch {
        let (expires_s, endpoint) = (self.expires.flatten(), self.endpoint.over(DEFAULT_ENDPOINT));
        NewBranch { name: self.named.name.clone(), source, expires_s, endpoint }
    }
}

/// Runs an operation with its progress on stderr. It cleans up if the user interrupts it.
async fn with_progress<T>(is_quiet: bool, operation: impl AsyncFnOnce(JobControl) -> T) -> T {
    let (progress, mut control) = (Arc::new(Mutex::new(Progress::new(is_quiet))), JobControl::default());
    let shown = Arc::clone(&progress);
    control.progress = Some(Notices::new(move |activity| {
        shown.lock().unwrap_or_else(PoisonError::into_inner).show(|| activity.to_owned())
    }));
    control.stops_on_signal = true;
    let outcome = operation(control).await;
    progress.lock().unwrap_or_else(PoisonError::into_inner).finish();
    outcome
}

async fn create(
    new: &NewVolume,
    parent: String,
    at: Option<Moment>,
    copy: &CopyFlags,
) -> Result<ExitCode, CommandError> {
    let (named, manager, mut options) = (&new.named, new.named.cluster.manager()?, copy.options());
    let is_quiet = !copy.masked || named.cluster.ask.output == Output::Json;
    if copy.dry_run {
        let plan = with_progress(true, async |control| {
            options.control = control;
            manager.plan_masking(&parent, at, &options).await
        });
        return Ok(u8::from(!named.print::<DryRun>(&plan.await?)?.0.problems.is_empty()).into());
    }
    let source = if copy.masked || copy.schema_only {
        Source::Schema { parent, at }
    } else {
        Source::Data { parent, at }
    };
    let created = with_progress(is_quiet, async |control| {
        options.control = control;
        manager.create_with_options(&new.with_source(source), &options).await
    });
    named.report_created(&manager, created.await?).await.map(|()| ExitCode::SUCCESS)
}

async fn diff(branch: &Named, mut options: DiffOptions) -> Result<ExitCode, CommandError> {
    let manager = branch.cluster.manager()?;
    let report = with_progress(true, async |control| {
        options.control = control;
        manager.diff(&branch.name, &options).await
    });
    Ok(u8::from(!branch.print::<Diff>(&report.await?)?.changes.is_empty()).into())
}

/// Runs a command, and prints its error.
pub(crate) async fn branch(verb: BranchVerb) -> ExitCode {
    // As with diff(1), the code 1 means that there are differences.
    let failure = if matches!(verb, BranchVerb::Diff { .. }) { ExitCode::from(2) } else { ExitCode::FAILURE };
    run_branch_verb(verb).await.unwrap_or_else(|error| {
        print_error_line(&format!("sextant: {error}"));
        failure
    })
}

async fn run_branch_verb(verb: BranchVerb) -> Result<ExitCode, CommandError> {
    let done = match verb {
        BranchVerb::Create { new, from, at, copy } => return create(&new, from, at, &copy).await,
        BranchVerb::Diff { branch, base, at, database } => {
            let mut options = DiffOptions::default();
            (options.base, options.at, options.database) = (base, at, database);
            return diff(&branch, options).await;
        }
        BranchVerb::List(cluster) => {
            Ok(cluster.ask.output.print(&BranchList(cluster.manager()?.list_with_details().await?))?)
        }
        BranchVerb::Url(volume) => {
            let manager = volume.cluster.manager()?;
            volume.report(&manager, &manager.url(&volume.name).await?).await
        }
        BranchVerb::Reset { branch: Discarded { named, .. }, at, masking, new_password } => {
            let (manager, mut options) = (named.cluster.manager()?, masking.options());
            options.has_new_password = new_password;
            let reset = with_progress(named.cluster.ask.output == Output::Json, async |control| {
                options.control = control;
                manager.reset_with_options(&named.name, at, &options).await
            });
            named.report_created(&manager, reset.await?).await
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
    };
    done.map(|()| ExitCode::SUCCESS)
}

pub(crate) async fn endpoint(verb: EndpointVerb) -> Result<(), CommandError> {
    match verb {
        EndpointVerb::List(cluster) => Ok(cluster
            .ask
            .output
            .print(&BranchList(cluster.manager()?.list_with_details().await?).endpoints(None))?),
        EndpointVerb::Set { volume, flags } => {
            let manager = volume.cluster.manager()?;
            let settings = flags.over(manager.endpoint_settings(&volume.name).await?);
            manager.change(&volume.name, VolumeChange::SetEndpoint(Some(settings))).await?;
            volume
                .report(
                    &manager,
                    BranchList(manager.list_with_details().await?)
                        .endpoints(Some(&volume.name))
                        .to_string()
                        .trim_end(),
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
        VolumeVerb::Create { new, postgres_version } => {
            let (manager, version) =
                (new.named.cluster.manager()?, postgres_version.map(|version| version.number().into()));
            new.named
                .report(
                    &manager,
                    &manager.create_with_version(&new.with_source(Source::Empty), version).await?,
                )
                .await
        }
        VolumeVerb::Protect(volume) => volume.change(VolumeChange::Protect(true), "is protected").await,
        VolumeVerb::Unprotect(volume) => {
            volume.change(VolumeChange::Protect(false), "is not protected").await
        }
    }
}
