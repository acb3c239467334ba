//! Adjusts the number of read replicas to their load.
//!
//! | module | purpose |
//! | --- | --- |
//! | `policy` | the autoscaling policy and its file |
//! | `demand` | how many replicas a load needs; pure |
//! | `plan` | which replicas to start and stop; pure |
//! | `poll` | polls the engines for their load |
//! | `command` | runs the start and stop commands |
//! | `run` | the main loop |

mod command;
mod demand;
mod plan;
mod policy;
mod poll;
mod run;

use std::time::Duration;

pub use command::Command;
pub use plan::{Action, EngineSnapshot, Plan, Step, Task};
pub use policy::{AutoscalePolicy, PolicyFileError};
pub use poll::Watcher;
pub use run::Scaler;

/// Interval between polls of the engines.
pub const POLL_INTERVAL: Duration = Duration::from_secs(1);
