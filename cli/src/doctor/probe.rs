//! Measures this host's disks, kernel and clock.

use std::ffi::CString;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::time::{Duration, Instant};

use sextant_node::disk_space::{self, DiskSpace};
use sextant_segment_store::disk::{ALIGN, UringDisk};

/// The number of timed flushes, unless they take longer than [`FLUSH_TIME_MAX`] together.
const FLUSHES: usize = 32;
const FLUSH_TIME_MAX: Duration = Duration::from_secs(1);
/// A file system counts as hung if its measurement takes this long.
const DISK_TIMEOUT: Duration = Duration::from_secs(20);
/// `LimitNOFILE` in the units.
pub(super) const UNIT_OPEN_FILES: u64 = 65_536;

/// The file system of a folder.
#[derive(Debug, Clone, Copy)]
pub(super) struct Disk {
    pub(super) space: DiskSpace,
    pub(super) device: u64,
    pub(super) is_in_memory: bool,
    /// The median time to write one block and make it durable.
    pub(super) flush: Duration,
}

/// Measures the file system of `path`. If the folder `is_created` later, its nearest ancestor stands in.
pub(super) async fn disk(path: &Path, is_created: bool) -> io::Result<Disk> {
    let path = std::path::absolute(path)?;
    let measuring = tokio::task::spawn_blocking(move || {
        let ancestor = path.ancestors().find(|dir| !is_created || dir.exists());
        measure(ancestor.unwrap_or(&path))
    });
    match tokio::time::timeout(DISK_TIMEOUT, measuring).await {
        Ok(measured) => measured?,
        Err(_) => Err(io::Error::new(ErrorKind::TimedOut, format!("no answer within {DISK_TIMEOUT:?}"))),
    }
}

fn measure(dir: &Path) -> io::Result<Disk> {
    let (device, space) = (fs::metadata(dir)?.dev(), disk_space::measure(dir)?);
    // The file has no name, so a process that starts meanwhile still finds its folder empty.
    let flush = time_flushes(&tempfile::tempfile_in(dir)?)?;
    Ok(Disk { space, device, is_in_memory: is_in_memory(dir)?, flush })
}

/// Times writes to allocated blocks, as a storage node makes them to its log.
fn time_flushes(file: &File) -> io::Result<Duration> {
    file.write_all_at(&vec![0; FLUSHES * ALIGN], 0)?;
    file.sync_all()?;
    let (began, mut times) = (Instant::now(), Vec::new());
    while times.is_empty() || times.len() < FLUSHES && began.elapsed() < FLUSH_TIME_MAX {
        let started = Instant::now();
        file.write_all_at(&[1; ALIGN], (times.len() * ALIGN) as u64)?;
        file.sync_data()?;
        times.push(started.elapsed());
    }
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

fn is_in_memory(dir: &Path) -> io::Result<bool> {
    let path = CString::new(dir.as_os_str().as_bytes())?;
    let mut found = MaybeUninit::<libc::statfs>::uninit();
    // SAFETY: the call reads the NUL-terminated path and fills the structure, and both outlive the call.
    if unsafe { libc::statfs(path.as_ptr(), found.as_mut_ptr()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call succeeded, so the structure is filled.
    let found = unsafe { found.assume_init() };
    // The two types differ between C libraries.
    Ok(i128::from(found.f_type) == i128::from(libc::TMPFS_MAGIC))
}

/// Returns the permissions of a file that this user can read.
pub(super) fn mode(path: &Path) -> io::Result<u32> {
    Ok(File::open(path)?.metadata()?.mode())
}

/// Sets up a ring as a storage node does. It opens no file. Must run inside a `LocalSet`.
pub(super) fn io_uring() -> io::Result<()> {
    UringDisk::open(Path::new("/")).map(drop)
}

/// Returns the limit on open files that the units get, if systemd runs this host.
pub(super) fn open_files_of_units() -> Option<u64> {
    let read = |name| fs::read_to_string(format!("/proc/sys/fs/{name}")).ok()?.trim().parse::<u64>().ok();
    let limit = ["nr_open", "file-max"].into_iter().filter_map(read).fold(UNIT_OPEN_FILES, u64::min);
    Path::new("/run/systemd/system").exists().then_some(limit)
}

/// Asks the kernel whether a time service keeps the clock synchronised.
pub(super) fn is_clock_synchronised() -> io::Result<bool> {
    let mut state = MaybeUninit::<libc::timex>::zeroed();
    // SAFETY: the structure outlives the call. Its `modes` is zero, so the call only reads the clock's state.
    match unsafe { libc::adjtimex(state.as_mut_ptr()) } {
        -1 => Err(io::Error::last_os_error()),
        status => Ok(status != libc::TIME_ERROR),
    }
}
