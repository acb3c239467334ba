//! The storage driver, on which any page-based engine can run. It allocates LSNs, sends redo to the six segments of each
//! protection group, tracks PGCL, VCL and VDL, acknowledges commits, reads pages, and opens (and thereby fences) volumes.

mod calls;
mod candidacy;
mod commit;
mod commit_clock;
mod copied_log;
mod deprecated;
pub mod directory;
mod driver;
pub mod follow;
mod group_commit;
mod hand_over;
pub mod host;
mod images;
mod limits;
mod log;
mod log_quota;
mod log_stripes;
mod lost;
pub mod membership;
mod metrics;
mod open;
mod outages;
pub mod past;
pub mod progress;
pub mod quorum;
mod reads;
pub mod recovery;
mod renewer;
mod rounds;
pub mod status;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
pub mod tracker;
mod tuning;
mod volume;

pub use candidacy::Candidacy;
pub use open::{IfMissing, LAL_BYTES, OpenOptions, OpenReport, OpenResult, Opener, WriteGrant};
pub use sextant_node::{BoxFuture, statement};
#[cfg(feature = "memory")]
pub use sextant_volume_interface::memory;
pub use sextant_volume_interface::{
    Feed, FeedCursor, FilteredPagesFuture, FollowerLagError, LogStore, OpenTransaction, PageImage,
    Reservation, VolumeError,
};
pub use tuning::Tuning;
pub use volume::Volume;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FeedCursor`")]
pub use self::FeedCursor as Follower;
#[deprecated(since = "0.3.0", note = "renamed to `FilteredPagesFuture`")]
pub use self::FilteredPagesFuture as Excerpts;
#[deprecated(since = "0.3.0", note = "renamed to `FollowerLagError`")]
pub use self::FollowerLagError as Behind;
#[deprecated(since = "0.3.0", note = "renamed to `OpenReport`")]
pub use self::OpenReport as Opened;
#[deprecated(since = "0.3.0", note = "renamed to `WriteGrant`")]
pub use self::WriteGrant as Granted;
