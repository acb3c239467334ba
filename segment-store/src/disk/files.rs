//! The open file handles of a data folder, and blocking file operations. Shared by all backends that use real files.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sextant_node::disk_watch::WatchedFile;
use sextant_node::file_space;

use super::{AlignedBuf, FileId, ZeroFillLimit};

/// Bytes per write when zero-filling a new file. A concurrent log write waits for at most one such write.
const ZERO_CHUNK: usize = 256 << 10;
/// The extension of a file that is still being created.
const MAKING: &str = "new";

/// The open files of one data folder. Close a file before deleting it, or the disk counts as failed.
#[derive(Debug)]
pub(super) struct Files {
    dir: PathBuf,
    open: RefCell<BTreeMap<FileId, Arc<WatchedFile>>>,
    next: std::cell::Cell<u32>,
}

impl Files {
    pub(super) fn new(dir: &Path) -> Files {
        Files { dir: dir.to_owned(), open: RefCell::default(), next: std::cell::Cell::new(0) }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    pub(super) fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(&self.dir)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                names.push(entry.file_name().to_string_lossy().into_owned());
            }
        }
        names.sort();
        Ok(names)
    }

    pub(super) fn add(&self, file: File) -> FileId {
        let id = FileId(self.next.get());
        self.next.set(id.0 + 1);
        self.open.borrow_mut().insert(id, WatchedFile::new(&self.dir, file));
        id
    }

    pub(super) fn open(&self, name: &str) -> io::Result<FileId> {
        let file = open_direct(&self.path(name))?;
        // A backup tool may have restored a log file with holes, and a log write must never need space.
        if crate::log::file_number(name).is_some()
            && let Err(error) = fill_holes(&file)
        {
            tracing::warn!(name, %error, "cannot allocate the holes of a log file; free disk space");
        }
        Ok(self.add(file))
    }

    pub(super) fn close(&self, id: FileId) {
        self.open.borrow_mut().remove(&id);
    }

    pub(super) fn get(&self, id: FileId) -> io::Result<Arc<File>> {
        let open = self.open.borrow();
        let file = open.get(&id).map(|watched| watched.file.clone());
        file.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "the file is closed"))
    }

    pub(super) fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        match std::fs::read(self.path(name)) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// Opens a file for direct I/O, or for buffered I/O if the file system does not support that (tmpfs on older kernels).
pub(super) fn open_direct(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.read(true).write(true);
    match options.clone().custom_flags(libc::O_DIRECT).open(path) {
        Err(error) if error.raw_os_error() == Some(libc::EINVAL) => {
            tracing::warn!(path = %path.display(), "this file system does not support direct I/O; using the page cache");
            options.open(path)
        }
        opened => opened,
    }
}

/// Creates a zero-filled file for [`super::Disk::create`] and [`super::Disk::create_in_step`]. Blocks. The file gets its final
/// name last, so that startup does not mistake a partly created file for a corrupt one.
pub(super) fn create_zeroed(path: &Path, len: u64, pace: Option<&ZeroFillLimit>) -> io::Result<File> {
    let making = path.with_extension(MAKING);
    let made = (|| {
        if path.try_exists()? {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        File::options().write(true).create(true).truncate(true).open(&making)?;
        let file = open_direct(&making)?;
        reserve(&file, 0, len)?;
        let zeros = AlignedBuf::zeroed(ZERO_CHUNK);
        let mut at = 0;
        while at < len {
            if let Some(pace) = pace {
                pace.wait(at)?;
            }
            let part = (len - at).min(ZERO_CHUNK as u64);
            file.write_all_at(&zeros[..part as usize], at)?;
            at += part;
        }
        file.sync_all()?;
        std::fs::rename(&making, path)?;
        sync_parent(path)?;
        Ok(file)
    })();
    if made.is_err() {
        // Nothing refers to the temporary file. If removal fails, the next attempt reuses it.
        let _ = std::fs::remove_file(&making);
    }
    made
}

/// Allocates the disk space that `len` bytes at `offset` lack, without writing, and extends the file if necessary. Blocks.
pub(super) fn reserve(file: &File, offset: u64, len: u64) -> io::Result<()> {
    let end = offset.saturating_add(len);
    file_space::allocate(file, offset..end)?;
    if file.metadata()?.len() < end { file.set_len(end) } else { Ok(()) }
}

/// Makes the file `len` bytes long, and allocates the new part. The holes of the old part stay. Blocks.
pub(super) fn extend(file: &File, len: u64) -> io::Result<()> {
    let old_len = file.metadata()?.len();
    reserve(file, old_len, len.saturating_sub(old_len))
}

fn fill_holes(file: &File) -> io::Result<()> {
    let size = file.metadata()?;
    if size.blocks() * 512 < size.len() { reserve(file, 0, size.len()) } else { Ok(()) }
}

/// Punches a hole in the file without changing its length. Blocks.
pub(super) fn release(file: &File, offset: u64, len: u64) -> io::Result<()> {
    let [offset, len] = [offset, len].map(libc::off_t::try_from);
    let (Ok(offset), Ok(len)) = (offset, len) else { return Err(io::ErrorKind::FileTooLarge.into()) };
    let mode = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
    // SAFETY: the arguments are plain integers and a descriptor that `file` keeps open.
    if unsafe { libc::fallocate(file.as_raw_fd(), mode, offset, len) } == 0 {
        return Ok(());
    }
    match io::Error::last_os_error() {
        // The file system cannot punch holes. The space stays allocated, so reserving it again is free.
        error if error.raw_os_error() == Some(libc::EOPNOTSUPP) => Ok(()),
        error => Err(error),
    }
}

/// Fsyncs the directory that contains `path`. Blocks.
pub(super) fn sync_parent(path: &Path) -> io::Result<()> {
    let dir = path.parent().ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "no parent folder"))?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use sextant_testkit::faults::SmallDisk;

    use super::*;

    #[test]
    fn a_file_that_is_larger_than_the_free_space_grows_and_keeps_its_holes() {
        SmallDisk::on_each_file_system(32 << 20, |disk| {
            let file = create_zeroed(&disk.path().join("pages.sxp"), 16 << 20, None).expect("made");
            release(&file, 1 << 20, 8 << 20).expect("released");
            disk.fill_leaving(3 << 20).expect("nearly full");
            extend(&file, 17 << 20).expect("extended");
            let size = file.metadata().expect("there");
            assert_eq!((size.len() >> 20, (size.blocks() * 512) >> 20), (17, 9));
            disk.fill().expect("full");
            // After a restart, the page store reserves free runs that may still have their space.
            reserve(&file, 9 << 20, 8 << 20).expect("nothing is missing");
            assert_eq!(extend(&file, 18 << 20).expect_err("no space").kind(), io::ErrorKind::StorageFull);
            assert_eq!(file.metadata().expect("there").len(), 17 << 20);
        });
    }

    #[test]
    fn released_space_is_the_devices_until_it_is_reserved() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = create_zeroed(&dir.path().join("pages.sxp"), 8 << 20, None).expect("made");
        let held = || file.metadata().expect("there").blocks() * 512;
        assert!(held() >= 8 << 20);
        release(&file, 2 << 20, 4 << 20).expect("released");
        assert_eq!(file.metadata().expect("there").len(), 8 << 20);
        assert!(held() <= 5 << 20, "{}", held());
        reserve(&file, 2 << 20, 4 << 20).expect("reserved");
        assert!(held() >= 8 << 20);
        assert_eq!(file.metadata().expect("there").len(), 8 << 20);
    }

    #[test]
    fn a_sparse_log_file_gets_its_space_back() {
        SmallDisk::on_each_file_system(32 << 20, |disk| {
            let name = crate::log::file_name(1);
            let file = create_zeroed(&disk.path().join(&name), 8 << 20, None).expect("made");
            release(&file, 4 << 20, 1 << 20).and_then(|()| disk.fill_leaving(3 << 20)).expect("a hole");
            Files::new(disk.path()).open(&name).expect("opened");
            assert!(file.metadata().expect("there").blocks() * 512 >= 8 << 20);
        });
    }

    #[test]
    fn a_file_has_its_name_only_when_it_is_whole() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("log-000001.sxl");
        // Simulate a crash in the middle of creating the file.
        std::fs::write(path.with_extension(MAKING), [9; 100]).expect("written");
        let file = create_zeroed(&path, 3 << 20, None).expect("made");
        assert_eq!(file.metadata().expect("there").len(), 3 << 20);
        assert!(std::fs::read(&path).expect("there").iter().all(|byte| *byte == 0));
        assert!(!path.with_extension(MAKING).exists());
        let again = create_zeroed(&path, 4096, None).map(|_| ()).expect_err("it exists");
        assert_eq!(again.kind(), io::ErrorKind::AlreadyExists);
        // Creating a file that cannot fit must leave nothing behind.
        let other = dir.path().join("log-000002.sxl");
        assert!(create_zeroed(&other, u64::MAX, None).is_err());
        assert_eq!(std::fs::read_dir(dir.path()).expect("a folder").count(), 1);
    }
}
