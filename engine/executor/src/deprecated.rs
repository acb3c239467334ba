//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use crate::CursorRows;

#[rustfmt::skip]
impl CursorRows {
    #[deprecated(since = "0.3.0", note = "renamed to `discarded_count`")]
    pub fn forgotten(&self) -> u64 { self.discarded_count() }
}
