//! `sextant region`: the flags and the output of [`sextant_control::region`].

mod bound;
mod follow;
mod forget;
mod promote;
mod status;

use clap::Subcommand;
use sextant_control::region::RegionError;
use sextant_meta::MetaError;

use crate::address::LookupError;
use crate::target::{Ask, TargetError};
pub(crate) use follow::begin;

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    Follow(follow::Options),
    /// Show follower and primary volumes with their replication lag
    Status(Ask),
    Switchover(promote::Switchover),
    Promote(promote::Promote),
    Bound(bound::Options),
    Forget(forget::Options),
}

/// A failure of `sextant region`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(transparent)]
    Region(#[from] RegionError),
    #[error("--from: {0}")]
    From(#[from] LookupError),
    #[error("specify the other region with --from (its metadata addresses) or --from-data (its data folder)")]
    NoSource,
    #[error(
        "specify the archive of {whose} with --archive; only a `sextant dev` cluster has a default location"
    )]
    NoArchive { whose: &'static str },
    #[error("cannot print: {0}")]
    Output(#[from] std::io::Error),
}

/// Runs `sextant region`.
pub(crate) async fn run(verb: Verb) -> Result<(), CommandError> {
    match verb {
        Verb::Follow(options) => follow::run(options).await,
        Verb::Status(ask) => status::run(ask).await,
        Verb::Switchover(options) => promote::switchover(options).await,
        Verb::Promote(options) => promote::promote(options).await,
        Verb::Bound(options) => bound::run(options).await,
        Verb::Forget(options) => forget::run(options).await,
    }
}
