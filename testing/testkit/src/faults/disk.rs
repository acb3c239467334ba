//! A small private file system that can fill up or hang: ext4 or XFS on a loop device, in a private mount namespace.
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

/// `mkfs.xfs` makes no file system below 300 MiB, and its log and metadata take up to a third of that. An XFS image is therefore
/// larger than the disk by this much, and a file without a name takes the excess.
const XFS_EXCESS_BYTES: u64 = 300 << 20;

/// The file systems that the manual recommends. They differ in when they refuse to allocate space.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FileSystem {
    Ext4,
    Xfs,
}

impl FileSystem {
    /// Returns the name that `mount` uses.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            FileSystem::Ext4 => "ext4",
            FileSystem::Xfs => "xfs",
        }
    }

    fn mkfs(self) -> String {
        format!("mkfs.{}", self.name())
    }
}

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
    /// The file that takes the space by which the file system is too large.
    _excess: Option<File>,
    /// While the disk hangs, the shell that thaws it when its input closes.
    freezer: Mutex<Option<Child>>,
}

impl SmallDisk {
    /// Like [`SmallDisk::mount_as`], with ext4.
    pub fn mount(mount: &Path, bytes: u64) -> Result<SmallDisk, MountError> {
        SmallDisk::mount_as(FileSystem::Ext4, mount, bytes)
    }

    /// Creates a file system of `bytes` in a file next to `mount`, and mounts it there. Moves the calling thread into a private
    /// mount namespace, so only threads and processes that it starts afterwards see the disk.
    pub fn mount_as(kind: FileSystem, mount: &Path, bytes: u64) -> Result<SmallDisk, MountError> {
        if !is_root() {
            return Err(MountError("mounting a loop device needs root".to_owned()));
        }
        let failed = |what: &str, error: io::Error| MountError(format!("{what}: {error}"));
        own_namespace().map_err(|error| failed("cannot create a private mount namespace", error))?;
        let image = mount.with_extension(kind.name());
        std::fs::create_dir_all(mount).map_err(|error| failed("cannot create the mount point", error))?;
        let (excess_bytes, options): (u64, &[&str]) = match kind {
            FileSystem::Ext4 => (0, &["-m", "0", "-O", "^has_journal"]),
            FileSystem::Xfs => (XFS_EXCESS_BYTES, &[]),
        };
        File::create(&image)
            .and_then(|file| file.set_len(bytes + excess_bytes))
            .map_err(|error| failed("cannot create the disk image", error))?;
        run(Command::new(kind.mkfs()).arg("-q").args(options).arg(&image))?;
        run(Command::new("mount").args(["-t", kind.name(), "-o", "loop"]).arg(&image).arg(mount))?;
        let mut disk = SmallDisk { mount: mount.to_owned(), _excess: None, freezer: Mutex::default() };
        let prepared = match kind {
            FileSystem::Ext4 => std::fs::remove_dir(mount.join("lost+found")).map(|()| None),
            FileSystem::Xfs => disk.take_all_but(bytes).map(Some),
        };
        disk._excess = prepared.map_err(|error| failed("cannot prepare the disk", error))?;
        Ok(disk)
    }

    /// Like [`SmallDisk::mount_as`], but reports that the test is skipped if the disk cannot be made. When `CI` is set, only a missing
    /// `mkfs` fails the test, because root, loop devices and the kernel's file systems cannot be installed.
    #[track_caller]
    pub fn mount_or_skip(kind: FileSystem, mount: &Path, bytes: u64) -> Option<SmallDisk> {
        if is_root() && !crate::installed(&kind.mkfs()) {
            return None;
        }
        let skip =
            |why: &MountError| crate::skip_unsupported(&format!("no small {} disk: {why}", kind.name()));
        SmallDisk::mount_as(kind, mount, bytes).inspect_err(skip).ok()
    }

    /// Runs `test` on a new disk of each file system that this machine can mount.
    pub fn on_each_file_system(bytes: u64, test: impl Fn(&SmallDisk)) {
        for kind in [FileSystem::Ext4, FileSystem::Xfs] {
            let folder = tempfile::tempdir().expect("a folder");
            if let Some(disk) = SmallDisk::mount_or_skip(kind, &folder.path().join("small"), bytes) {
                println!("on {}", kind.name());
                test(&disk);
            }
        }
    }

    /// Returns the mount point.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.mount
    }

    /// Returns a file without a name that takes the free space beyond `bytes`.
    fn take_all_but(&self, bytes: u64) -> io::Result<File> {
        let file = tempfile::tempfile_in(&self.mount)?;
        fill_file(&file, bytes).map(|()| file)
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
        self.fill_leaving(0)
    }

    /// Like [`SmallDisk::fill`], but leaves about `free_bytes`.
    pub fn fill_leaving(&self, free_bytes: u64) -> io::Result<()> {
        fill_file(&File::options().create(true).append(true).open(self.ballast())?, free_bytes)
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

fn is_root() -> bool {
    // SAFETY: geteuid touches no memory.
    unsafe { libc::geteuid() == 0 }
}

/// Extends a file until its disk is full, and then gives `free_bytes` of that back.
fn fill_file(file: &File, free_bytes: u64) -> io::Result<()> {
    let (mut taken, mut step) = (file.metadata()?.len() as i64, 64 << 20);
    while step >= 4096 {
        // SAFETY: fallocate takes a file descriptor, which `file` keeps open, and numbers.
        match unsafe { libc::fallocate(file.as_raw_fd(), 0, taken, step) } {
            0 => taken += step,
            _ => match io::Error::last_os_error() {
                full if full.kind() == io::ErrorKind::StorageFull => step /= 2,
                error => return Err(error),
            },
        }
    }
    if free_bytes > 0 { file.set_len(file.metadata()?.len().saturating_sub(free_bytes)) } else { Ok(()) }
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
        for kind in [FileSystem::Ext4, FileSystem::Xfs] {
            let dir = tempfile::tempdir().expect("tempdir");
            let Some(disk) = SmallDisk::mount_or_skip(kind, &dir.path().join("small"), 16 << 20) else {
                continue;
            };
            assert_eq!(std::fs::read_dir(disk.path()).expect("a folder").count(), 0);
            let file = disk.mount.join("file");
            disk.fill().expect("full");
            let taken_mib = disk.ballast().metadata().expect("the ballast").len() >> 20;
            assert!((12..=16).contains(&taken_mib), "{kind:?} has {taken_mib} MiB");
            let refused = std::fs::write(&file, vec![0; 1 << 20]).expect_err("no space");
            assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
            disk.remove_ballast().expect("space");
            std::fs::write(&file, [0; 8192]).expect("written");
            drop(disk);
            assert!(!file.exists(), "unmounted");
        }
    }
}
