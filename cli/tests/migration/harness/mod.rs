//! Starts the two servers of a migration, and runs SQL and `sextant migrate` on them.

mod command;
mod database;
mod servers;

pub(crate) use command::Migration;
pub(crate) use database::{Database, Session, SqlError};
pub(crate) use servers::{Servers, Source};
