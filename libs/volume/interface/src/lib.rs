//! A volume as the engine's crates see it. `sextant-volume` implements this interface with storage nodes and
//! the metadata service, and this crate depends on neither, so a change to them rebuilds no SQL crate.
//!
//! | item | purpose |
//! | --- | --- |
//! | [`LogStore`] | a log to append to, and the pages that storage builds from it |
//! | [`Feed`] | the log stream that a writer provides to its replicas |
//! | [`follow`] | a replica's side of that stream, and its [`LogStore`] |
//! | `memory` | a [`LogStore`] in memory, for tests |

pub mod clock;
mod deprecated;
mod error;
mod feed;
pub mod follow;
pub mod images;
mod lag_bound;
mod lease;
#[cfg(feature = "memory")]
pub mod memory;
mod store;

pub use error::VolumeError;
pub use feed::{Feed, FeedCursor, FollowerLagError};
pub use images::{FilteredPagesFuture, PageImage};
pub use lag_bound::LagBound;
pub use lease::Lease;
pub use sextant_node::{BoxFuture, statement, tick};
pub use store::{LogStore, OpenTransaction, Reservation};
