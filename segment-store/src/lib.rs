//! The storage server: one process, one thread for the hot path. It makes batches of redo durable in a hot log that all its
//! segments share, reports how far each segment's chain is complete, and turns the log into pages.
//!
//! | module | idea |
//! | --- | --- |
//! | [`core`] | pure state machines: segment chain, epochs, truncation, page index; requests in, actions out |
//! | [`node`] | a node put together from its parts |
//! | `admission`, `append_queue`, `append_backpressure` | what is done with a request; appends wait while memory has no room for them |
//! | `log_writer`, `log_preallocator` | the task that writes the log, and the one that keeps an empty file ready |
//! | [`log`] | the hot log's files, groups and newest bytes |
//! | [`pages`] | pages at a read point, and page images made in the background |
//! | [`recovery`] | from the disk back to the state that was acknowledged |
//! | [`disk`], [`host`], [`peers`] | the seams to the device, the machine and the other copies |
//! | [`server`] | connections, replies, reads |
//! | [`health`] | gossip, copies of segments, scrubbing and repair, with the help of peers |
//! | [`history`] | log and page images for an archive, and the log that is kept for it |
//! | `folder_key` | whether the data folder is encrypted, and with which keys |
//! | `status_report` | what the node says of itself on /health and /metrics |
//! | [`admin`] | a client for tools that look at a node from outside |
//!
//! An append on its way:
//! 1. `server/connection.rs::requests` reads the frame, `admission.rs::on_request` has the core check epochs and checksums, and
//!    holds the append back if memory has no room for its records;
//! 2. `append_queue.rs::push` queues it, `log_writer.rs::write_next_group` writes all that is queued as one group;
//! 3. `log_writer.rs::apply_and_reply` applies the durable group to chain and page index and replies with the SCL.
//!
//! A page read: `admission.rs::perform` -> `server/page_reads.rs::serve_page` -> `pages/read.rs::build_page`.
//!
//! Nothing is applied or answered before it is durable, and recovery applies the same entries by the same code.

pub mod admin;
mod admission;
mod append_backpressure;
mod append_queue;
mod config;
mod context;
pub mod core;
pub mod disk;
mod error;
#[cfg(test)]
mod faults;
mod folder_key;
pub mod health;
pub mod history;
pub mod host;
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
mod status_report;
#[cfg(test)]
mod testing;
mod worker;
mod writer_reports;

pub use config::SegmentConfig;
pub use error::NodeError;
pub use run::run;
