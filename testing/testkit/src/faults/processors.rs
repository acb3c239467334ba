//! Makes single processes count another number of processors, so that they size themselves as on a large server.

use std::sync::LazyLock;

use tempfile::TempDir;

use super::preload;
use crate::installed;

static LIBRARY: LazyLock<Vec<u8>> = LazyLock::new(|| preload::compile(include_str!("processors.c")));

/// The number of processors for the processes that are started with [`ProcessorCount::env`]. A CPU quota of the
/// cgroup still lowers it.
#[derive(Debug)]
#[non_exhaustive]
pub struct ProcessorCount {
    folder: TempDir,
    count: usize,
}

impl ProcessorCount {
    /// Without a C compiler, this calls [`crate::skip`] and returns `None`.
    pub fn new(count: usize) -> Option<ProcessorCount> {
        installed("cc").then(|| ProcessorCount { folder: preload::install(&LIBRARY), count })
    }

    /// Returns the environment variables that give a process this count.
    pub fn env(&self) -> Vec<(String, String)> {
        let count = ("SEXTANT_TEST_PROCESSORS".to_owned(), self.count.to_string());
        vec![preload::variable(self.folder.path()), count]
    }
}
