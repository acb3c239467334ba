//! Reserves and returns the disk space of a file's byte ranges.

use std::fs::File;
use std::io;
use std::mem::MaybeUninit;
use std::ops::Range;
use std::os::fd::AsRawFd;

/// The share of a disk, and the most bytes, that temporary tables leave to sorts, hashes and other programs.
const MARGIN_SHARE: u64 = 20;
const MARGIN_BYTES_MAX: u64 = 256 << 20;

/// Fails if the file's disk is down to its margin.
pub(super) fn check_margin(file: &File) -> io::Result<()> {
    let mut found = MaybeUninit::<libc::statvfs>::uninit();
    // SAFETY: the descriptor is open, and the structure outlives the call.
    if unsafe { libc::fstatvfs(file.as_raw_fd(), found.as_mut_ptr()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call succeeded, so the structure is filled.
    let found = unsafe { found.assume_init() };
    let [total, free] = [found.f_blocks, found.f_bavail].map(|blocks| blocks.saturating_mul(found.f_frsize));
    if free < (total / MARGIN_SHARE).min(MARGIN_BYTES_MAX) {
        return Err(io::ErrorKind::StorageFull.into());
    }
    Ok(())
}

/// Allocates a range, so that writing it cannot fail for lack of space.
pub(super) fn reserve(file: &File, bytes: &Range<u64>) -> io::Result<()> {
    fallocate(file, 0, bytes)
}

/// Returns a range to the file system.
pub(super) fn release(file: &File, bytes: &Range<u64>) {
    if let Err(error) = fallocate(file, libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE, bytes) {
        tracing::warn!(%error, "could not return the disk space of a temporary table; later ones will reuse it");
    }
}

/// Does nothing on a file system that lacks the operation.
fn fallocate(file: &File, mode: libc::c_int, bytes: &Range<u64>) -> io::Result<()> {
    let (offset, len) = (bytes.start.cast_signed(), (bytes.end - bytes.start).cast_signed());
    // SAFETY: the descriptor is open, and the other arguments are numbers.
    while unsafe { libc::fallocate(file.as_raw_fd(), mode, offset, len) } != 0 {
        let error = io::Error::last_os_error();
        match error.raw_os_error() {
            Some(libc::EINTR) => {}
            Some(libc::EOPNOTSUPP) => break,
            _ => return Err(error),
        }
    }
    Ok(())
}
