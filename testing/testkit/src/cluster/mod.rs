//! Runs clusters of real `sextant` processes on loopback.
//!
//! A test takes a [`Volume`], with engines of its own on storage that it shares with other tests. It needs a
//! whole [`Cluster`] only if it damages storage, metadata or the archive, depends on the supervisor, or
//! asserts on the state of the whole cluster. Both dereference to a [`ClusterHandle`].
//!
//! Invariant: the kernel kills each process when the thread that started it exits, so none outlives the test.

mod file;
mod handle;
mod standalone;
mod supervised;
mod volume;

pub use file::{ClusterFile, Process};
pub use handle::ClusterHandle;
pub use standalone::StandaloneProcess;
pub use supervised::{Cluster, LOG_FILE_BYTES};
pub use volume::Volume;
