//! Measures the disk space of folders.

use std::fs::DirEntry;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Returns the disk space of everything under `folder` whose name `is_counted`. A file that vanishes meanwhile
/// counts as empty.
pub(crate) fn allocated_bytes(folder: &Path, is_counted: &dyn Fn(&str) -> bool) -> u64 {
    let size = |entry: DirEntry| {
        let metadata = entry.metadata().ok()?;
        let inside = if metadata.is_dir() { allocated_bytes(&entry.path(), is_counted) } else { 0 };
        Some(metadata.blocks() * 512 + inside)
    };
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| is_counted(&entry.file_name().to_string_lossy())).filter_map(size).sum()
}
