//! Messages between an engine (or a peer) and a storage node. Each is the payload of one [`crate::frame`], whose kind identifies
//! the message. Storage nodes run no consensus: they accept any request with a current epoch, and every request is idempotent.

mod error;
mod message;
mod packed_status;
mod reply;
mod request;
pub mod round;

pub use error::SegmentError;
pub use reply::{PageResult, PagesReply, Reply, SegmentState};
pub use request::{Append, Epochs, PeerKind, Request};
