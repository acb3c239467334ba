//! Renders utility statements: session and transaction control, privileges, COPY and maintenance commands.

mod maintenance;
mod role;
mod session;
mod transaction;

pub(crate) use role::SetOrReset;
pub(crate) use transaction::Setting;
