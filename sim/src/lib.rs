//! A simulator that tries to break the protocol: the real storage nodes and storage drivers and the core of the metadata service
//! on one thread, in virtual time, under the faults of disks, networks and processes, all drawn from one seed.
//!
//! | module | idea |
//! | --- | --- |
//! | [`rng`], [`schedule`], `clock` | randomness, virtual time, the clocks of processes |
//! | [`profile`] | what a seed draws: cluster, workload, which faults exist |
//! | `archive` | the archive that storage nodes write the history to, and branches read |
//! | [`disk`] | a disk that tears, loses, lies and fills up, behind the storage server's seam |
//! | `executor` | the tasks of one process |
//! | `node` | storage node: the server's own shell over that disk and a host in virtual time |
//! | `meta` | metadata state machine and leases |
//! | `writer` | writer: the storage driver over a machine, a network and a metadata service in virtual time; its client |
//! | [`invariants`] | what must hold, one file each; a crate of its own, which `sextant verify` uses, too |
//! | [`model`] | what the volume must hold, naively |
//! | [`scenario`] | scripted runs over the same world |
//! | `world` | events, network, faults, the two phases of a run |
//! | [`mutant`] | bugs put back, to prove the harness |
//!
//! What must hold: the same seed gives the same run, event by event, on every machine. So no clock, no hash order, no
//! floating point, no thread in here.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod archive;
mod clock;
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
pub use world::{Failure, Run, play, run};
