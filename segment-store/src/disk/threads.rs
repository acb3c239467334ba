//! The fallback disk backend for hosts where io_uring is forbidden. It runs I/O on tokio's blocking threads, and also provides the
//! blocking file operations of the io_uring backend.

use std::cell::Cell;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use super::files::{Files, create_zeroed, extend, release, reserve, sync_parent};
use super::shared_flush::{SharedFlusher, can_share};
use super::{AlignedBuf, Disk, FileId, FlushMethod, LocalFuture, TransferResult, ZeroFillLimit};

/// A disk that runs each operation on one of tokio's blocking threads.
#[derive(Debug)]
pub struct ThreadDisk {
    files: Files,
    flusher: Option<SharedFlusher>,
    /// The file of the last append, and whether it can share flushes.
    appended: Cell<Option<(FileId, bool)>>,
}

impl ThreadDisk {
    /// Opens the data folder `dir`.
    pub fn open(dir: &Path) -> io::Result<ThreadDisk> {
        ThreadDisk::open_sharing(dir, None)
    }

    pub(super) fn open_sharing(dir: &Path, flusher: Option<&SharedFlusher>) -> io::Result<ThreadDisk> {
        std::fs::metadata(dir)?;
        Ok(ThreadDisk { files: Files::new(dir), flusher: flusher.cloned(), appended: Cell::new(None) })
    }

    /// Returns the flusher and the open file, if the next append to the file can share a flush. The first one cannot, because the
    /// extents of a copied file may not be durable yet.
    pub(super) fn flusher_for(&self, id: FileId) -> Option<(&SharedFlusher, Arc<std::fs::File>)> {
        let (flusher, file) = (self.flusher.as_ref()?, self.files.get(id).ok()?);
        match self.appended.get() {
            Some((last, shares)) if last == id => shares.then_some((flusher, file)),
            _ => {
                self.appended.set(Some((id, can_share(&file))));
                None
            }
        }
    }

    pub(super) fn files(&self) -> &Files {
        &self.files
    }

    async fn make(&self, name: &str, len: u64, pace: Option<Arc<ZeroFillLimit>>) -> io::Result<FileId> {
        let path = self.files.path(name);
        let made = blocking(move || create_zeroed(&path, len, pace.as_deref())).await?;
        Ok(self.files.add(made))
    }

    fn transfer(
        &self,
        file: FileId,
        buffer: AlignedBuf,
        work: impl FnOnce(&std::fs::File, &mut AlignedBuf) -> io::Result<()> + Send + 'static,
    ) -> LocalFuture<'_, TransferResult> {
        let file = self.files.get(file);
        Box::pin(async move {
            let file = match file {
                Ok(file) => file,
                Err(error) => return (Err(error), buffer),
            };
            let mut buffer = buffer;
            let done = tokio::task::spawn_blocking(move || {
                let result = work(&file, &mut buffer);
                (result, buffer)
            });
            match done.await {
                Ok(done) => done,
                Err(error) => (Err(io::Error::other(error)), AlignedBuf::zeroed(1)),
            }
        })
    }
}

/// Runs `work` on a blocking thread.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?
}

/// Writes with `RWF_DSYNC`, in one system call unless the write is short.
fn write_dsync(file: &std::fs::File, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
    while !bytes.is_empty() {
        let part = libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
        let at = libc::off_t::try_from(offset).map_err(|_| io::ErrorKind::FileTooLarge)?;
        // SAFETY: the single iovec covers `bytes`, which outlives the call and is only read. The descriptor
        // is open.
        let written = unsafe { libc::pwritev2(file.as_raw_fd(), &part, 1, at, libc::RWF_DSYNC) };
        match usize::try_from(written) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => {
                bytes = &bytes[written..];
                offset += written as u64;
            }
            Err(_) => {
                let error = io::Error::last_os_error();
                if error.kind() != io::ErrorKind::Interrupted {
                    return Err(error);
                }
            }
        }
    }
    Ok(())
}

impl Disk for ThreadDisk {
    fn name(&self) -> &'static str {
        "threads"
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.files.list()
    }

    fn open(&self, name: &str) -> io::Result<FileId> {
        self.files.open(name)
    }

    fn len(&self, file: FileId) -> io::Result<u64> {
        Ok(self.files.get(file)?.metadata()?.len())
    }

    fn close(&self, file: FileId) {
        self.files.close(file);
    }

    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>> {
        Box::pin(self.make(name, len, None))
    }

    fn create_in_step<'a>(
        &'a self,
        name: &'a str,
        len: u64,
        pace: Arc<ZeroFillLimit>,
    ) -> LocalFuture<'a, io::Result<FileId>> {
        Box::pin(self.make(name, len, Some(pace)))
    }

    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>> {
        let file = self.files.get(file);
        Box::pin(async move {
            let file = file?;
            blocking(move || {
                extend(&file, len)?;
                file.sync_all()
            })
            .await
        })
    }

    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        let file = self.files.get(file);
        Box::pin(async move {
            let file = file?;
            blocking(move || release(&file, offset, len)).await
        })
    }

    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        let file = self.files.get(file);
        Box::pin(async move {
            let file = file?;
            blocking(move || {
                reserve(&file, offset, len)?;
                file.sync_all()
            })
            .await
        })
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>> {
        let (from, to) = (self.files.path(from), self.files.path(to));
        Box::pin(blocking(move || {
            std::fs::rename(&from, &to)?;
            sync_parent(&to)
        }))
    }

    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>> {
        let path = self.files.path(name);
        Box::pin(blocking(move || {
            std::fs::remove_file(&path)?;
            sync_parent(&path)
        }))
    }

    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>> {
        let path = self.files.path(name);
        Box::pin(blocking(move || sextant_node::identity::write_atomically(&path, &bytes)))
    }

    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.files.load(name)
    }

    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        flush: FlushMethod,
    ) -> LocalFuture<'_, TransferResult> {
        if let Some((flusher, file)) = self.flusher_for(file) {
            return Box::pin(flusher.append(file, offset, bytes));
        }
        self.transfer(file, bytes, move |file, bytes| match flush {
            FlushMethod::DsyncWrite => write_dsync(file, bytes, offset),
            FlushMethod::LinkedFdatasync => {
                file.write_all_at(bytes, offset)?;
                file.sync_data()
            }
        })
    }

    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.transfer(file, bytes, move |file, bytes| file.write_all_at(bytes, offset))
    }

    fn read(&self, file: FileId, offset: u64, into: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.transfer(file, into, move |file, into| file.read_exact_at(into, offset))
    }

    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>> {
        let file = self.files.get(file);
        Box::pin(async move {
            let file = file?;
            blocking(move || file.sync_data()).await
        })
    }
}
