//! A small private file system for disk-full faults: ext4 on a loop device, in a private mount namespace.
//!
//! Invariant: the mount does not outlive the test. Only this program and the processes that it starts afterwards can see it, so
//! the kernel unmounts it and frees the loop device when the last of them exits, for any reason.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The reason why the small file system cannot be created. The disk-full fault is then skipped.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct MountError(String);

/// A mounted file system.
#[derive(Debug)]
pub struct SmallDisk {
    mount: PathBuf,
}

impl SmallDisk {
    /// Creates a file system of `bytes` in a file next to `mount`, and mounts it there. Moves the calling thread into a private
    /// mount namespace, so only threads and processes that it starts afterwards see the disk.
    pub fn mount(mount: &Path, bytes: u64) -> Result<SmallDisk, MountError> {
        // SAFETY: geteuid touches no memory.
        if unsafe { libc::geteuid() } != 0 {
            return Err(MountError("mounting a loop device needs root".to_owned()));
        }
        let failed = |what: &str, error: io::Error| MountError(format!("{what}: {error}"));
        own_namespace().map_err(|error| failed("cannot create a private mount namespace", error))?;
        let image = mount.with_extension("ext4");
        std::fs::create_dir_all(mount).map_err(|error| failed("cannot create the mount point", error))?;
        let file = File::create(&image).map_err(|error| failed("cannot create the disk image", error))?;
        file.set_len(bytes).map_err(|error| failed("cannot create the disk image", error))?;
        run(Command::new("mkfs.ext4").args(["-q", "-m", "0", "-O", "^has_journal"]).arg(&image))?;
        run(Command::new("mount").args(["-o", "loop"]).arg(&image).arg(mount))?;
        Ok(SmallDisk { mount: mount.to_owned() })
    }

    /// Fills the remaining space with a ballast file.
    pub fn fill(&self) -> io::Result<()> {
        let ballast = File::create(self.ballast())?;
        let (mut taken, mut step) = (0, 64 << 20);
        while step >= 4096 {
            // SAFETY: fallocate takes a file descriptor, which `ballast` keeps open, and numbers.
            match unsafe { libc::fallocate(ballast.as_raw_fd(), 0, taken, step) } {
                0 => taken += step,
                _ => match io::Error::last_os_error() {
                    full if full.kind() == io::ErrorKind::StorageFull => step /= 2,
                    error => return Err(error),
                },
            }
        }
        Ok(())
    }

    /// Frees the space that `fill` allocated.
    pub fn remove_ballast(&self) -> io::Result<()> {
        std::fs::remove_file(self.ballast())
    }

    fn ballast(&self) -> PathBuf {
        self.mount.join("ballast")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The unmount is lazy: a process that still uses the file system keeps it until it exits.
        let _ = run(Command::new("umount").arg("--lazy").arg(&self.mount));
    }
}

/// Enters a private mount namespace, so that later mounts are invisible to other processes.
fn own_namespace() -> io::Result<()> {
    // SAFETY: unshare takes flags and touches no memory of ours.
    if unsafe { libc::unshare(libc::CLONE_NEWNS) } != 0 {
        return Err(io::Error::last_os_error());
    }
    let flags = libc::MS_REC | libc::MS_PRIVATE;
    // SAFETY: the two strings end with a zero byte and live through the call; the other pointers may be null.
    let private =
        unsafe { libc::mount(std::ptr::null(), c"/".as_ptr(), std::ptr::null(), flags, std::ptr::null()) };
    if private == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

fn run(command: &mut Command) -> Result<(), MountError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output =
        command.stdin(Stdio::null()).output().map_err(|error| MountError(format!("{program}: {error}")))?;
    if output.status.success() {
        return Ok(());
    }
    Err(MountError(format!("{program}: {}", String::from_utf8_lossy(&output.stderr).trim())))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `MountError`")]
pub use self::MountError as NoDisk;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_fills_up_and_has_space_again() {
        let dir = tempfile::tempdir().expect("tempdir");
        let disk = match SmallDisk::mount(&dir.path().join("small"), 16 << 20) {
            Ok(disk) => disk,
            Err(why) => return sextant_testkit::skip_unsupported(&why.to_string()),
        };
        let file = disk.mount.join("file");
        disk.fill().expect("full");
        let refused = std::fs::write(&file, [0; 8192]).expect_err("no space");
        assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
        disk.remove_ballast().expect("space");
        std::fs::write(&file, [0; 8192]).expect("written");
        drop(disk);
        assert!(!file.exists(), "unmounted");
    }
}
