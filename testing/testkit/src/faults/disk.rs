//! A small private file system that can fill up or hang: ext4 on a loop device, in a private mount namespace.
//!
//! Invariant: the mount does not outlive the test. Only this program and the processes that it starts afterwards can see it, so
//! the kernel unmounts it and frees the loop device when the last of them exits, for any reason.

use std::fs::File;
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// The reason why the small file system cannot be created. Disk faults are then skipped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MountError(String);

impl std::fmt::Display for MountError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for MountError {}

/// A mounted file system.
#[derive(Debug)]
pub struct SmallDisk {
    mount: PathBuf,
    /// While the disk hangs, the shell that thaws it when its input closes.
    freezer: Mutex<Option<Child>>,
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
        std::fs::remove_dir(mount.join("lost+found"))
            .map_err(|error| failed("cannot empty the disk", error))?;
        Ok(SmallDisk { mount: mount.to_owned(), freezer: Mutex::default() })
    }

    /// Makes every write wait until [`SmallDisk::resume`]. A process that waits for the disk cannot be killed,
    /// so the disk also resumes when this program dies, and after twice [`crate::DEADLINE`].
    pub fn hang(&self) -> io::Result<()> {
        self.resume()?;
        let script =
            r#"trap '' PIPE TERM; fsfreeze -f "$0" || exit; echo; read -rt "$1" _; fsfreeze -u "$0""#;
        let mut shell = Command::new("bash");
        shell.args(["-c", script]).arg(&self.mount).arg((crate::DEADLINE * 2).as_secs().to_string());
        let mut shell = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0).spawn()?;
        let frozen = shell.stdout.take().expect("a pipe").read_exact(&mut [0]);
        *self.freezer.lock().unwrap_or_else(PoisonError::into_inner) = Some(shell);
        frozen.map_err(|_| io::Error::other("fsfreeze cannot freeze the disk"))
    }

    /// Lets the writes of a hung disk complete.
    pub fn resume(&self) -> io::Result<()> {
        let freezer = self.freezer.lock().unwrap_or_else(PoisonError::into_inner).take();
        // Waiting closes the shell's input.
        match freezer.map(|mut shell| shell.wait()).transpose()? {
            Some(status) if !status.success() => Err(io::Error::other("fsfreeze cannot thaw the disk")),
            _ => Ok(()),
        }
    }

    /// Fills the remaining space with a ballast file. Another call takes what has been freed since.
    pub fn fill(&self) -> io::Result<()> {
        let ballast = File::options().create(true).append(true).open(self.ballast())?;
        let (mut taken, mut step) = (ballast.metadata()?.len() as i64, 64 << 20);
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
        let _ = self.resume();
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_fills_up_and_has_space_again() {
        let dir = tempfile::tempdir().expect("tempdir");
        let disk = match SmallDisk::mount(&dir.path().join("small"), 16 << 20) {
            Ok(disk) => disk,
            Err(why) => return crate::skip_unsupported(&why.to_string()),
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
