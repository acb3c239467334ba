//! The history of a volume: its log, sorted by page, and images of its pages in an object store, from which every page can be
//! had as of any point of a window. Backup, restore, clones and rewinding all read it.
//!
//! | module | idea |
//! | --- | --- |
//! | [`name`] | what objects are called |
//! | [`run`] | an immutable object with all records of a protection group in a range of LSNs, and some page images |
//! | [`list`] | which runs a group has, and the rule by which a new list counts |
//! | [`log`] | the log in order |
//! | [`archive`] | the seam to the object store: a folder, a cloud, or memory with faults; and encryption over it |
//! | [`page`] | a page as of a point, made of runs alone |
//! | [`mod@fold`] | neighbouring runs made into one |
//! | [`retention`] | what is needed, and what may be deleted |
//! | [`volume`] | the groups of a volume together, and which of its points can be had |
//! | `newest` | the point up to which all of them are archived |
//! | [`time`] | which point a time means |
//! | [`catalog`] | which volume had a name at a time |
//! | [`marker`] | how storage nodes recognize their archive |
//! | [`survey`] | what an archive has, and whether all of it can be read |
//!
//! Nothing here knows a clock, chance or a thread: time and random numbers are arguments, all but the keys and salts of encrypted
//! objects, on which nothing depends. Futures stay on the thread that
//! made them, so that a simulator can run them.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod archive;
pub mod catalog;
pub mod fold;
pub mod list;
pub mod log;
pub mod marker;
pub mod name;
mod newest;
pub mod page;
pub mod retention;
pub mod run;
pub mod survey;
pub mod time;
pub mod volume;

#[cfg(test)]
mod model;
#[cfg(test)]
mod testing;
