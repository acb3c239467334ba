//! A file that sets disk space aside. When the file system fills up, the process deletes the file and goes on
//! with that space.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::{disk_space, file_space};

const RESERVE_FILE: &str = "reserve";
/// The reserve is at most the size of the file system divided by this.
const DISK_SHARE: u64 = 8;
/// The file is not created while more than this multiple of its size is free.
const AMPLE_MULTIPLE: u64 = 64;

/// The reserve of one data folder.
#[derive(Debug, Clone)]
pub struct DiskReserve {
    dir: PathBuf,
    bytes_max: u64,
}

/// The space of a file system that has a reserve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReservedSpace {
    /// The free space of the file system.
    pub free_bytes: u64,
    pub reserve_bytes: u64,
    /// Whether the reserve has been released, and cannot be restored yet.
    pub is_in_use: bool,
}

impl DiskReserve {
    /// Describes a reserve of `bytes_max` bytes in `dir`. It is smaller on a small file system.
    #[must_use]
    pub fn new(dir: &Path, bytes_max: u64) -> DiskReserve {
        DiskReserve { dir: dir.to_owned(), bytes_max }
    }

    /// Measures the file system. Releases the reserve if little else is free, and restores it once half its
    /// size would remain free. A storage node has room from that point on, so it holds as much afterwards as
    /// it did before. Blocks.
    ///
    /// # Errors
    /// The file system cannot be measured, or does not report its size.
    pub fn adjust(&self) -> io::Result<ReservedSpace> {
        let (space, path) = (disk_space::measure(&self.dir)?, self.dir.join(RESERVE_FILE));
        if space.total_bytes == 0 {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let reserve_bytes = self.bytes_max.min(space.total_bytes / DISK_SHARE);
        // A sparse copy of the folder has the file, but not its space.
        let is_held = std::fs::metadata(&path).is_ok_and(|file| file.blocks() > 0);
        let is_in_use = space.free_bytes < if is_held { reserve_bytes / 4 } else { reserve_bytes / 2 * 3 };
        let should_take = !is_held && !is_in_use && space.free_bytes < reserve_bytes * AMPLE_MULTIPLE;
        if is_held && is_in_use || should_take && allocate(&path, reserve_bytes).is_err() {
            // The next call tries again if this fails.
            let _ = std::fs::remove_file(&path).and_then(|()| File::open(&self.dir)?.sync_all());
        }
        let free_bytes = space.free_bytes - if should_take { reserve_bytes } else { 0 };
        Ok(ReservedSpace { free_bytes, reserve_bytes, is_in_use })
    }
}

/// Gives a file the space for its holes, and for up to `growth_bytes` beyond its end, without changing its
/// length. Another program can take free space at any time, but not this.
///
/// # Errors
/// The file cannot be opened, or there is no space even for its holes.
pub fn hold_space(path: &Path, growth_bytes: u64) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    let length = file.metadata()?.len();
    let hold = |more: u64| file_space::allocate(&file, 0..length + more);
    hold(growth_bytes).or_else(|_| hold(growth_bytes / 4)).or_else(|_| hold(0))
}

/// Creates the reserve. Where the file system cannot allocate in advance, the file takes no space, and the reserve is only free
/// space that this process leaves alone.
fn allocate(path: &Path, bytes: u64) -> io::Result<()> {
    let file = File::create(path)?;
    file_space::allocate(&file, 0..bytes)?;
    if file.metadata()?.blocks() > 0 { file.set_len(bytes) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use sextant_testkit::faults::SmallDisk;

    use super::*;

    #[test]
    fn held_space_outlasts_a_program_that_fills_the_disk() {
        SmallDisk::on_each_file_system(16 << 20, |disk| {
            let path = disk.path().join("file");
            let file = File::create(&path).expect("a file");
            // The file is larger than the free space, and ends with a hole.
            file.write_all_at(&vec![1; 7 << 20], 0).and_then(|()| file.set_len(8 << 20)).expect("written");
            file.sync_all().and_then(|()| disk.fill_leaving(3 << 20)).expect("nearly full");
            hold_space(&path, 1 << 20).expect("held");
            assert_eq!(file.metadata().expect("its length").len(), 8 << 20);
            disk.fill().expect("full");
            hold_space(&path, 1 << 20).expect("still held");
            file.set_len(9 << 20).expect("grown");
            file.write_all_at(&vec![1; 2 << 20], 7 << 20).and_then(|()| file.sync_all()).expect("written");
        });
    }
}
