//! The types shared by all Sextant components: log sequence numbers, redo records, their wire formats, and how a record is applied
//! to a page. The crate has only pure data and functions, with no clock, socket, file or randomness.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`ids`] | newtypes for every number that crosses a crate boundary |
//! | [`page`] | the 8 KiB page and its header: page LSN, page id, CRC32C |
//! | [`patch`] | byte patches of one page: set, move, fill, image, stamp |
//! | [`mtr`] | a mini-transaction under construction: pages and their patches, committed atomically |
//! | [`record`] | a redo record: LSN, the three back-links, one page, its patches |
//! | [`batch`] | consecutive records of one protection group, with the same bytes on the wire and on disk |
//! | [`batch_layout`] | the positions of records in a batch, fixed before they are encoded |
//! | [`batch_name`] | names for batches in process logs |
//! | [`mod@apply`] | `apply(record, page)`, which never panics |
//! | [`segments`] | full segments (log and pages) and tail segments (log only) |
//! | [`groups`] | the members of protection groups, and their compact encoding |
//! | [`truncation`] | log ranges that were voided when a volume was opened |
//! | [`level`] | feature levels for mixed-version clusters |
//! | [`points`] | computes VCL and VDL from record links |
//! | [`statement`] | statement IDs in requests, for correlating logs |
//! | [`excerpt`] | filter and projection pushdown to storage nodes |
//! | [`compression`] | compression of log for the network |
//! | [`frame`] | the envelope of every message on a Sextant TCP connection |
//! | [`wire`] | requests and replies between the engine (or a peer) and a storage node |
//!
//! Byte-exact layouts are in `docs/formats.md`.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod apply;
pub mod batch;
pub mod batch_layout;
pub mod batch_name;
pub mod codec;
pub mod compression;
mod deprecated;
pub mod excerpt;
pub mod frame;
pub mod groups;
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
pub use batch::{Batch, BatchBuilder, BatchError, BatchHeader, RecordLocation};
pub use batch_name::BatchName;
pub use codec::DecodeError;
pub use ids::{
    AzId, BranchCopyMode, ClusterId, Geometry, GeometryEpoch, Lsn, MembershipEpoch, NodeId, Origin, PageId,
    PgId, SegmentId, VolumeEpoch, VolumeId,
};
pub use level::{Feature, FeatureLevel};
pub use mtr::{Mtr, PageChange};
pub use page::{PAGE_BODY_SIZE, PAGE_HEADER_SIZE, PAGE_SIZE, Page, PageError};
pub use record::{Record, RecordLinks};
pub use segments::{SegmentKind, SegmentLayout};
pub use statement::StatementId;
pub use truncation::{TruncationRange, Truncations};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BranchCopyMode`")]
pub use self::BranchCopyMode as Copying;
#[deprecated(since = "0.3.0", note = "renamed to `FeatureLevel`")]
pub use self::FeatureLevel as Level;
#[deprecated(since = "0.3.0", note = "renamed to `PAGE_BODY_SIZE`")]
pub use self::PAGE_BODY_SIZE as PAGE_BODY;
#[deprecated(since = "0.3.0", note = "renamed to `PAGE_HEADER_SIZE`")]
pub use self::PAGE_HEADER_SIZE as PAGE_HEADER;
#[deprecated(since = "0.3.0", note = "renamed to `RecordLocation`")]
pub use self::RecordLocation as RecordAt;
#[deprecated(since = "0.3.0", note = "renamed to `SegmentLayout`")]
pub use self::SegmentLayout as Segments;
