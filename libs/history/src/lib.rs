//! The archive of a volume: its log, sorted by page, and page images in an object store. From these, any page can be reconstructed
//! as of any LSN in the retention window. Backup, point-in-time recovery, clones and rewinds all read it.
//!
//! | module | contents |
//! | --- | --- |
//! | [`name`] | object names |
//! | [`run`] | runs: immutable objects with all records of a protection group in an LSN range, and some page images |
//! | [`list`] | run lists: which runs a group has, and how a new list is published |
//! | [`log`] | reading the archived log in LSN order |
//! | [`archive`] | the object store interface (folder, cloud or memory) and encryption |
//! | [`page`] | reconstructing a page as of an LSN from runs |
//! | [`mod@fold`] | merging adjacent runs |
//! | [`references`] | who needs archived data, which every expiry and deletion asks |
//! | [`retention`] | which objects a point needs, and how the others are deleted |
//! | [`volume`] | all groups of a volume together, and which LSNs can be restored |
//! | `groups` | reading the groups' run lists on demand |
//! | `newest` | the LSN up to which all groups are archived |
//! | [`missing`] | detecting groups whose objects are lost |
//! | [`time`] | mapping a time to an LSN |
//! | [`timeline`] | keeping apart the histories of a volume whose storage went back in time |
//! | [`fork`] | proving that a record belongs to another history than the archived one |
//! | [`catalog`] | resolving a volume name at a given time |
//! | [`marker`] | the object by which storage nodes recognize their archive |
//! | [`metadata`] | the backups of a cluster's metadata |
//! | [`survey`] | listing and verifying an archive's contents |
//!
//! This crate uses no clock, randomness or threads: times and random numbers are arguments. The only exceptions are encryption
//! keys and salts, on which no control flow depends. Futures stay on the thread that created them, so that a simulator can run
//! them.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod archive;
pub mod catalog;
mod deprecated;
pub mod fold;
pub mod fork;
mod groups;
pub mod list;
pub mod log;
pub mod marker;
pub mod metadata;
pub mod missing;
pub mod name;
mod newest;
pub mod page;
pub mod references;
pub mod retention;
pub mod run;
pub mod survey;
pub mod time;
pub mod timeline;
pub mod volume;

#[cfg(test)]
mod model;
#[cfg(test)]
mod testing;
