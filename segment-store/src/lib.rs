//! The storage node: one drive, with one thread for the hot path. It makes batches of redo durable in a hot log shared by all
//! its segments, reports how far each segment's log is complete, and materializes the log into pages.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`core`] | pure state machines: segment chain, epochs, truncation, page index; requests in, actions out |
//! | `drives` | runs a node for each of several drives in one process |
//! | [`node`] | assembles a node from its parts |
//! | `admission`, `append_queue`, `append_backpressure` | request handling; appends are delayed while the record index is full |
//! | `fair_queue` | the order in which volumes write, and their pauses |
//! | `log_writer`, `log_preallocator` | the tasks that write the log and preallocate its files |
//! | [`log`] | the hot log's files, write groups and cache |
//! | [`pages`] | page reads at a read point, and background materialization |
//! | [`recovery`] | restores the acknowledged state from disk |
//! | [`disk`], [`host`], [`peers`] | abstractions of the device, the machine and the other copies |
//! | [`server`] | connections, replies, reads |
//! | [`health`] | gossip, segment copies, scrubbing and repair from peers |
//! | [`history`] | archiving of log and page images for point-in-time recovery |
//! | [`witness`] | the node's backup of the metadata, by which it notices old metadata |
//! | `space` | the reserve, and the limits that apply as the disk fills up |
//! | `folder_key` | the data folder's encryption keys |
//! | `status_report` | the node's status on /health and /metrics |
//! | [`admin`] | a client for tools that inspect a node |
//!
//! The path of an append:
//! 1. `server/connection.rs::requests` reads the frame. `admission.rs::on_request` has the core check epochs and checksums, and
//!    delays the append if the record index is full.
//! 2. `append_queue.rs::push` queues it, and `log_writer.rs::write_next_group` writes what is due as one group.
//! 3. `log_writer.rs::apply_and_reply` applies the durable group to the chain and the page index, and replies with the SCL.
//!
//! The path of a page read: `admission.rs::perform` -> `server/page_reads.rs::serve_page` -> `pages/read.rs::build_page`.
//!
//! Nothing is applied or acknowledged before it is durable, and recovery applies the same entries with the same code.

pub mod admin;
mod admission;
mod append_backpressure;
mod append_queue;
mod config;
mod context;
pub mod core;
mod deprecated;
pub mod disk;
mod drives;
mod error;
mod fair_queue;
#[cfg(test)]
mod faults;
mod folder_key;
mod folder_witness;
pub mod health;
pub mod history;
pub mod host;
mod idle;
pub mod log;
mod log_preallocator;
mod log_writer;
mod membership;
mod metrics;
pub mod node;
mod outage;
pub mod pages;
pub mod peers;
mod pollable_task;
pub mod recovery;
mod run;
pub mod server;
mod sole_process;
mod space;
mod status_report;
#[cfg(test)]
mod testing;
pub mod witness;
mod worker;
mod writer_reports;

pub use config::SegmentConfig;
pub use drives::{Drives, run_drives, run_drives_in_zones};
pub use error::NodeError;
pub use run::run;
