//! Allocates disk space for a file without writing it, and tells whether a file has all its space.
//!
//! XFS wants free space for the whole range of a `fallocate` call, even where the range is allocated already. This module therefore
//! asks only for the parts that are missing. It finds them with FIEMAP, because `SEEK_HOLE` takes allocated space that was never
//! written for a hole.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;

/// The number of extents that one request returns.
const EXTENTS_AT_ONCE: usize = 64;
/// The request's number contains the size of `struct fiemap` without its extents.
const FS_IOC_FIEMAP: libc::Ioctl = libc::_IOWR::<[u64; 4]>(b'f' as u32, 11);

/// The flag of a file's last extent.
const FIEMAP_EXTENT_LAST: u32 = 1;

/// The kernel's `struct fiemap_extent`.
#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Extent {
    logical: u64,
    _physical: u64,
    length: u64,
    _reserved: [u64; 2],
    flags: u32,
    _padding: [u32; 3],
}

impl Extent {
    fn range(&self) -> Range<u64> {
        self.logical..self.logical.saturating_add(self.length)
    }
}

/// The kernel's `struct fiemap`.
#[repr(C)]
struct ExtentMap {
    _start: u64,
    _length: u64,
    _flags: u32,
    mapped: u32,
    _capacity: u32,
    _reserved: u32,
    extents: [Extent; EXTENTS_AT_ONCE],
}

/// Returns the first extents that overlap a range, in order. Returns none if the file system cannot list them.
fn first_extents(file: &File, range: &Range<u64>) -> Vec<Extent> {
    let mut map = ExtentMap {
        _start: range.start,
        _length: range.end - range.start,
        _flags: 0,
        mapped: 0,
        _capacity: EXTENTS_AT_ONCE as u32,
        _reserved: 0,
        extents: [Extent::default(); EXTENTS_AT_ONCE],
    };
    // SAFETY: `file` keeps the descriptor open, and `map` has the kernel's layout with as many extents as it declares.
    if unsafe { libc::ioctl(file.as_raw_fd(), FS_IOC_FIEMAP, &raw mut map) } != 0 {
        return Vec::new();
    }
    map.extents.iter().take(map.mapped as usize).copied().collect()
}

/// Whether all of `range` lies in plain blocks of the device that have been written: none is a hole, merely allocated, delayed or shared.
#[must_use]
pub fn is_written(file: &File, mut range: Range<u64>) -> bool {
    while !range.is_empty() {
        let before = range.start;
        for extent in first_extents(file, &range) {
            if extent.logical > range.start || extent.flags & !FIEMAP_EXTENT_LAST != 0 {
                return false;
            }
            range.start = extent.range().end;
        }
        if range.start == before {
            return false;
        }
    }
    true
}

/// Gives disk space to the parts of `range` that have none, which may lie beyond the end of the file. The file's length and contents
/// do not change. Does nothing on a file system that cannot allocate in advance. Blocks.
///
/// # Errors
/// The disk has no space for the missing parts. Those that fitted stay allocated.
pub fn allocate(file: &File, mut range: Range<u64>) -> io::Result<()> {
    while !range.is_empty() {
        let before = range.start;
        for extent in first_extents(file, &range).iter().map(Extent::range) {
            fallocate(file, range.start..extent.start.min(range.end))?;
            range.start = range.start.max(extent.end);
        }
        if range.start == before {
            return fallocate(file, range);
        }
    }
    Ok(())
}

fn fallocate(file: &File, range: Range<u64>) -> io::Result<()> {
    if range.is_empty() {
        return Ok(());
    }
    let [Ok(offset), Ok(len)] = [range.start, range.end - range.start].map(libc::off_t::try_from) else {
        return Err(io::ErrorKind::FileTooLarge.into());
    };
    // SAFETY: the arguments are plain integers and a descriptor that `file` keeps open.
    while unsafe { libc::fallocate(file.as_raw_fd(), libc::FALLOC_FL_KEEP_SIZE, offset, len) } != 0 {
        let error = io::Error::last_os_error();
        match error.raw_os_error() {
            Some(libc::EINTR) => {}
            Some(libc::EOPNOTSUPP) => break,
            _ => return Err(error),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use sextant_testkit::faults::SmallDisk;

    use super::*;

    #[test]
    fn only_the_missing_parts_of_a_range_need_free_space() {
        SmallDisk::on_each_file_system(32 << 20, |disk| {
            let (file, len) = (File::create(disk.path().join("file")).expect("a file"), 200 << 16);
            // The file gets more extents than one request returns, of which some are written.
            for at in (0..len).step_by(1 << 16) {
                allocate(&file, at..at + (56 << 10)).expect("allocated");
            }
            file.write_all_at(&[1; 4096], 0).and_then(|()| file.sync_all()).expect("written");
            disk.fill_leaving(3 << 20).expect("nearly full");
            allocate(&file, 0..len).expect("the holes fit");
            assert_eq!(file.metadata().expect("its length").len(), 4096);
            disk.fill().expect("full");
            allocate(&file, 5000..len).expect("nothing is missing");
            let refused = allocate(&file, 0..2 * len).expect_err("no space");
            assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
            file.write_all_at(&vec![2; len as usize], 0).and_then(|()| file.sync_all()).expect("written");
        });
    }
}
