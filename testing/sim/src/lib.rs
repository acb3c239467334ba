//! A deterministic simulator for the storage protocol. It runs the real storage nodes, storage drivers and metadata state machine
//! on one thread in virtual time, with disk, network and process faults derived from one seed.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`rng`], [`schedule`], `clock` | randomness, virtual time and per-process clocks |
//! | [`profile`] | the cluster, workload and faults that a seed selects |
//! | `archive` | the archive that storage nodes write and branches read |
//! | [`disk`] | a simulated disk with torn, lost and corrupted writes and disk-full errors |
//! | `executor` | the task executor of one process |
//! | `node` | the real storage server on a simulated disk and host |
//! | `meta` | the metadata state machine and leases |
//! | `writer` | the real storage driver on a simulated machine, network and metadata service, and its client |
//! | [`invariants`] | the invariant checks, in a separate crate that `sextant verify` also uses |
//! | [`model`] | a naive model of the volume's expected contents |
//! | [`scenario`] | scripted runs in the same simulated world |
//! | `world` | events, the network, faults, and the two phases of a run |
//! | [`mutant`] | deliberate bugs that the simulator must detect |
//!
//! Invariant: a seed produces the same events on every machine. This crate must therefore not use real clocks, hash iteration
//! order, floating point or threads.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod archive;
mod clock;
mod deprecated;
pub mod disk;
mod executor;
mod meta;
pub mod mutant;
mod node;
pub mod profile;
pub mod rng;
pub mod scenario;
pub mod schedule;
pub mod stats;
mod world;
mod writer;

pub use sextant_invariants as invariants;
pub use sextant_invariants::model;
pub use world::{Failure, RunResult, run, run_scenario};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `RunResult`")]
pub use self::RunResult as Run;
#[deprecated(since = "0.3.0", note = "renamed to `run_scenario`")]
pub use self::run_scenario as play;
