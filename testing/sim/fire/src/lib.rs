//! Fault injection with real processes. A cluster of `sextant` processes runs a bank workload on loopback while proxies inject
//! network faults, processes are killed and paused, and a disk is filled. A final check reports any lost data.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`proxy`] | a TCP proxy whose faults can be switched at run time |
//! | [`process`], [`ports`], [`disk`] | child processes, port reservation and a small private disk |
//! | [`cluster`] | the cluster's roles and their addresses |
//! | [`bank`] | the workload and its clients' records |
//! | `ledger` | random client scripts through routers, and the check of what the clients were told |
//! | `churn` | tables whose rows are replaced continually, and the check that they stay right and small |
//! | [`plan`] | choosing the next fault, within the limits that the cluster must tolerate |
//! | [`storm`] | starting and ending faults, and checking liveness meanwhile |
//! | [`catch_up`] | checking that a storage node has caught up with its peers |
//! | [`full_disk`], [`replace`] | the two multi-step faults |
//! | `disasters` | permanent losses, stale folders, wrong clocks and hung disks, and the recovery from them |
//! | `moving_copies` | two of those disasters: a long absence of a node, and a new node |
//! | `compaction` | another: kills of a node that compresses and compacts its pages |
//! | `truth` | checking that `sextant health` reports outages, and nothing in a healed cluster |
//! | [`backups`] | concurrent clones, restores and rewinds |
//! | `limits` | checking that the volume's limits outlast the faults |
//! | `subscriber` | a second database that follows the bank by logical replication |
//! | [`run`] | the whole run: start, inject faults, recover, verify, kill everything, verify again |
//! | `verify` | the checks after the cluster has recovered |
//! | `failovers` | another kind of run: the ledger alone, across switchovers and kills of the writer |
//! | [`burst`] | in that run, a replica that stalls during a burst of log, and the return of freed pages |
//! | [`report`] | the results of a run |
//!
//! Invariant: a run takes bounded time, terminates by itself, and leaves no process, mount or file, however it ends.

mod backups;
pub mod bank;
pub mod burst;
mod catch_up;
mod churn;
pub mod cluster;
mod compaction;
mod deprecated;
mod disasters;
pub mod disk;
mod failovers;
mod full_disk;
mod ledger;
mod limits;
mod moving_copies;
pub mod plan;
pub mod ports;
pub mod process;
pub mod proxy;
mod replace;
pub mod report;
pub mod run;
pub mod storm;
mod subscriber;
mod truth;
mod verify;

pub use failovers::{FailoverConfig, FailoverReport, run_failovers};
pub use report::Report;
pub use run::{ExtraOptions, FireConfig, FireError, StopCondition, run, run_with_options};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FireConfig`")]
pub use self::FireConfig as Wish;
#[deprecated(since = "0.3.0", note = "renamed to `StopCondition`")]
pub use self::StopCondition as Limit;
