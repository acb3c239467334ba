//! Large objects: values that are read and written in pieces through `lo_open` and related functions. libpq, JDBC and `pg_dump`
//! use this interface.
//!
//! An object consists of one `pg_largeobject` row per 2 KiB page, and one metadata row with its owner. Interior pages that contain
//! only zeros may be absent.
//!
//! | module | purpose |
//! | --- | --- |
//! | `pages` | reading and writing the pages |
//! | `owners` | ownership and privileges |
//! | `open` | a transaction's open descriptors |
//! | `calls` | the SQL functions |

mod calls;
mod open;
mod owners;
mod pages;

pub use calls::run;
pub use owners::{
    LargeObjectMetadata, check_owner, find_metadata, find_objects_depending_on_role, lock_metadata,
    put_metadata,
};
use sextant_values::{SqlError, sqlstate};

/// Builds the error for a large object that does not exist (42704).
pub(crate) fn missing(object: u32) -> SqlError {
    let message = format!("large object {object} does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
