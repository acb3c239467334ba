//! Large objects: values that are read and written in parts, by `lo_open` and its kin. libpq and JDBC do so, and `pg_dump`.
//!
//! An object is rows of `pg_largeobject`, a page of 2 KiB each, and a row that says whose it is. Pages of zeros between others may be missing.
//!
//! | module | job |
//! | --- | --- |
//! | `pages` | reading and writing the pages |
//! | `owners` | whose an object is, and who may do what with it |
//! | `open` | what a transaction has open |
//! | `calls` | what the functions do |

mod calls;
mod open;
mod owners;
mod pages;

pub use calls::run;
pub use owners::{Object, find, owned, put, refuse_owner};
use sextant_values::{SqlError, sqlstate};

/// 42704
pub(crate) fn missing(object: u32) -> SqlError {
    let message = format!("large object {object} does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
