//! The small file system for disk faults, which the test kit provides.

pub use sextant_testkit::faults::{MountError, SmallDisk};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MountError`")]
pub use self::MountError as NoDisk;
