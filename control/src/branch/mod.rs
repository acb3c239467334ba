//! Creates a volume from an earlier state of another volume.
//!
//! | module | purpose |
//! | --- | --- |
//! | `names` | exchanges the names of two volumes |
//! | [`pins`] | ends the references of dropped volumes to their origins |
//! | `source` | finds the source volume and LSN in the archive |
//! | `point` | pins that point, and creates a volume from it |
//! | `location` | opens the archive |
//!
//! Invariant: the starting point is in the registry of references before anything reads from it, unless the archive is read-only.

mod error;
mod location;
mod names;
pub mod pins;
mod point;
pub(crate) mod source;

pub use error::BranchError;
pub use location::ArchiveLocation;
pub(crate) use names::{exchange, replace, replace_damaged};
pub use point::BranchPoint;
pub use source::archive_of_branches;
