//! The common language of all rooms: what a log sequence number is, what a redo record says, how records travel
//! and how one is applied to a page. Pure data and pure functions; no clock, socket, file or randomness.
//!
//! | module | idea |
//! | --- | --- |
//! | [`ids`] | newtypes for every number that crosses a crate boundary |
//! | [`page`] | the 8 KiB page and its header: page LSN, page id, CRC32C |
//! | [`patch`] | byte patches of one page: set, move, fill, image, stamp |
//! | [`mtr`] | a mini-transaction under construction: pages and their patches, committed as a whole |
//! | [`record`] | a redo record: LSN, the three back-links, one page, its patches |
//! | [`batch`] | records of one protection group in a row, encoded once: the same bytes on the wire and on disk |
//! | [`batch_name`] | what batches are called in logs |
//! | [`mod@apply`] | `apply(record, page)`, total |
//! | [`segments`] | what the copies of a group keep: log and pages, or log alone |
//! | [`truncation`] | ranges of the log that a volume opening declared void |
//! | [`level`] | what builds of different age know of each other |
//! | [`points`] | how far the log of a volume is complete, from the links of its records |
//! | [`statement`] | for which statement of an engine a request is made, for the logs |
//! | [`excerpt`] | what a scan wants of a leaf, cut out by a storage node |
//! | [`frame`] | the envelope of every message on a Sextant TCP connection |
//! | [`wire`] | requests and replies between the engine (or a peer) and a storage node |
//!
//! Byte-exact layouts are in `docs/formats.md`.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod apply;
pub mod batch;
pub mod batch_name;
pub mod codec;
pub mod excerpt;
pub mod frame;
pub mod ids;
pub mod level;
pub mod mtr;
pub mod page;
pub mod patch;
pub mod points;
pub mod record;
pub mod segments;
pub mod statement;
pub mod truncation;
pub mod wire;

pub use apply::{ApplyError, apply};
pub use batch::{Batch, BatchBuilder, BatchError, BatchHeader, RecordAt};
pub use batch_name::BatchName;
pub use codec::DecodeError;
pub use ids::{
    AzId, ClusterId, Copying, Geometry, GeometryEpoch, Lsn, MembershipEpoch, NodeId, Origin, PageId, PgId,
    SegmentId, VolumeEpoch, VolumeId,
};
pub use level::{Feature, Level};
pub use mtr::{Mtr, PageChange};
pub use page::{PAGE_BODY, PAGE_HEADER, PAGE_SIZE, Page, PageError};
pub use record::{Record, RecordLinks};
pub use segments::{SegmentKind, Segments};
pub use statement::StatementId;
pub use truncation::{TruncationRange, Truncations};
