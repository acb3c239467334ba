//! Following another engine's volume. The interface crate has the log stream and the replica's store, and
//! [`PageReader`] supplies that store with pages from the storage nodes.

mod reader;

pub use reader::PageReader;
pub use sextant_volume_interface::follow::*;

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `DurablePoint`")]
pub use self::DurablePoint as Durable;
#[deprecated(since = "0.3.0", note = "renamed to `EncodedRecord`")]
pub use self::EncodedRecord as Located;
#[deprecated(since = "0.3.0", note = "renamed to `FollowRequest`")]
pub use self::FollowRequest as Follow;
#[deprecated(since = "0.3.0", note = "renamed to `FollowResponse`")]
pub use self::FollowResponse as Welcome;
#[deprecated(since = "0.3.0", note = "renamed to `ReorderBuffer`")]
pub use self::ReorderBuffer as Order;
#[deprecated(since = "0.3.0", note = "renamed to `ReorderError`")]
pub use self::ReorderError as OrderError;
#[deprecated(since = "0.3.0", note = "renamed to `ReplayProgress`")]
pub use self::ReplayProgress as Progress;
