//! An in-memory disk for tests. It records every modifying operation, flushed or not, so that a test can compute what a crash
//! would have left ([`trace`]). Any operation can be made to fail.

pub(crate) mod trace;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;

use super::{AlignedBuf, Disk, FileId, FlushMethod, LocalFuture, TransferResult};
use trace::{Operation, Write};

/// The contents of a folder's files, by name.
pub(crate) type Image = BTreeMap<String, Vec<u8>>;

/// An in-memory disk with an operation trace and fault injection.
#[derive(Debug, Default)]
pub(crate) struct MemoryDisk {
    files: RefCell<Image>,
    open: RefCell<BTreeMap<FileId, String>>,
    trace_len: RefCell<Vec<Operation>>,
    /// The number of operations left until the injected failure, if one is set.
    fail_after: Cell<Option<u64>>,
    /// If set, operations that need space fail with this error.
    full: Cell<Option<io::ErrorKind>>,
    /// Whether not even a small file can be replaced until space is released.
    pub(crate) has_no_block: Cell<bool>,
    /// The file whose next read returns corrupt data.
    misread: RefCell<Option<String>>,
    /// The names of all operations so far, including reads.
    operation_names: RefCell<Vec<&'static str>>,
}

impl MemoryDisk {
    pub(crate) fn from_image(files: Image) -> MemoryDisk {
        MemoryDisk { files: RefCell::new(files), ..MemoryDisk::default() }
    }

    pub(crate) fn image(&self) -> Image {
        self.files.borrow().clone()
    }

    /// Takes the trace of modifying operations.
    pub(crate) fn take_trace(&self) -> Vec<Operation> {
        self.trace_len.take()
    }

    /// Returns the number of modifying operations recorded so far.
    pub(crate) fn trace_len(&self) -> usize {
        self.trace_len.borrow().len()
    }

    /// Replaces a file's contents.
    pub(crate) fn put_file(&self, name: &str, bytes: Vec<u8>) {
        self.files.borrow_mut().insert(name.to_owned(), bytes);
    }

    /// Sets whether create, extend and reserve fail with `StorageFull`.
    pub(crate) fn set_full(&self, full: bool) {
        self.refuse_space(full.then_some(io::ErrorKind::StorageFull));
    }

    /// Sets the error with which operations that need space fail.
    pub(crate) fn refuse_space(&self, error: Option<io::ErrorKind>) {
        self.full.set(error);
    }

    /// Makes the `n`-th operation from now fail, counting from 1. A failed write still writes its first half.
    pub(crate) fn fail_nth(&self, n: u64) {
        self.fail_after.set(Some(n));
    }

    /// Makes the next read of the file return one flipped bit in every sector.
    pub(crate) fn misread_once(&self, name: &str) {
        self.misread.replace(Some(name.to_owned()));
    }

    /// Whether the corrupt read set up by [`MemoryDisk::misread_once`] has happened.
    pub(crate) fn has_misread(&self) -> bool {
        self.misread.borrow().is_none()
    }

    /// Whether the failure set up by [`MemoryDisk::fail_nth`] has happened.
    pub(crate) fn has_failed(&self) -> bool {
        self.fail_after.get().is_none()
    }

    /// Returns the number of operations so far, including reads.
    pub(crate) fn operations(&self) -> u64 {
        self.operation_names.borrow().len() as u64
    }

    /// Returns the names of all operations so far, including reads.
    pub(crate) fn operation_names(&self) -> Vec<&'static str> {
        self.operation_names.borrow().clone()
    }

    fn step(&self, operation: &'static str) -> io::Result<()> {
        self.operation_names.borrow_mut().push(operation);
        match self.fail_after.get() {
            Some(1) => {
                self.fail_after.set(None);
                Err(io::Error::from_raw_os_error(libc::EIO))
            }
            Some(n) => {
                self.fail_after.set(Some(n - 1));
                Ok(())
            }
            None => Ok(()),
        }
    }

    fn step_for_space(&self, operation: &'static str) -> io::Result<()> {
        self.step(operation)?;
        self.full.get().map_or(Ok(()), |kind| Err(kind.into()))
    }

    fn name_of(&self, file: FileId) -> io::Result<String> {
        self.open.borrow().get(&file).cloned().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn note(&self, operation: Operation) {
        self.trace_len.borrow_mut().push(operation);
    }

    fn put(&self, file: FileId, offset: u64, bytes: &[u8], is_flushed: bool) -> io::Result<()> {
        let done = self.step(if is_flushed { "append" } else { "write" });
        let name = self.name_of(file)?;
        let mut files = self.files.borrow_mut();
        let content = files.get_mut(&name).ok_or(io::ErrorKind::NotFound)?;
        let end = offset as usize + bytes.len();
        assert!(end <= content.len(), "{name}: a write extends the file");
        let bytes = if done.is_ok() { bytes } else { &bytes[..bytes.len() / 2] };
        content[offset as usize..][..bytes.len()].copy_from_slice(bytes);
        let is_flushed = is_flushed && done.is_ok();
        self.note(Operation::Write(Write { name, offset, bytes: bytes.to_vec(), is_flushed }));
        done
    }

    /// Zeroes a range of a file whose space was released or reserved again.
    fn wipe(&self, file: FileId, offset: u64, len: u64) -> io::Result<()> {
        let name = self.name_of(file)?;
        let wipe = Operation::Wipe { name, offset, len };
        trace::change(&mut self.files.borrow_mut(), &wipe);
        self.note(wipe);
        Ok(())
    }

    fn add(&self, name: &str) -> FileId {
        let mut open = self.open.borrow_mut();
        let id = FileId(open.last_key_value().map_or(0, |(id, _)| id.0 + 1));
        open.insert(id, name.to_owned());
        id
    }
}

fn ready<'a, T: 'a>(value: T) -> LocalFuture<'a, T> {
    Box::pin(std::future::ready(value))
}

impl Disk for MemoryDisk {
    fn name(&self) -> &'static str {
        "memory"
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.step("list")?;
        Ok(self.files.borrow().keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<FileId> {
        self.step("open")?;
        if !self.files.borrow().contains_key(name) {
            return Err(io::ErrorKind::NotFound.into());
        }
        Ok(self.add(name))
    }

    fn len(&self, file: FileId) -> io::Result<u64> {
        self.step("len")?;
        Ok(self.files.borrow()[&self.name_of(file)?].len() as u64)
    }

    fn close(&self, file: FileId) {
        self.open.borrow_mut().remove(&file);
    }

    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>> {
        ready(self.step_for_space("create").map(|()| {
            let before = self.files.borrow_mut().insert(name.to_owned(), vec![0; len as usize]);
            assert!(before.is_none(), "{name} exists");
            self.note(Operation::Create { name: name.to_owned(), len });
            self.add(name)
        }))
    }

    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>> {
        ready(self.step_for_space("extend").and_then(|()| {
            let name = self.name_of(file)?;
            self.files.borrow_mut().get_mut(&name).ok_or(io::ErrorKind::NotFound)?.resize(len as usize, 0);
            self.note(Operation::Extend { name, len });
            Ok(())
        }))
    }

    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.has_no_block.set(false);
        ready(self.step("release").and_then(|()| self.wipe(file, offset, len)))
    }

    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        ready(self.step_for_space("reserve").and_then(|()| self.wipe(file, offset, len)))
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>> {
        ready(self.step("rename").and_then(|()| {
            let mut files = self.files.borrow_mut();
            let content = files.remove(from).ok_or(io::ErrorKind::NotFound)?;
            files.insert(to.to_owned(), content);
            let mut open = self.open.borrow_mut();
            open.values_mut().filter(|name| *name == from).for_each(|name| *name = to.into());
            self.note(Operation::Rename { from: from.to_owned(), to: to.to_owned() });
            Ok(())
        }))
    }

    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>> {
        ready(self.step("delete").map(|()| {
            self.files.borrow_mut().remove(name);
            self.note(Operation::Delete { name: name.to_owned() });
        }))
    }

    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>> {
        if self.has_no_block.get() {
            return ready(Err(io::ErrorKind::StorageFull.into()));
        }
        ready(self.step("replace").map(|()| {
            self.note(Operation::Replace { name: name.to_owned(), bytes: bytes.clone() });
            self.files.borrow_mut().insert(name.to_owned(), bytes);
        }))
    }

    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.step("load")?;
        Ok(self.files.borrow().get(name).cloned())
    }

    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        _: FlushMethod,
    ) -> LocalFuture<'_, TransferResult> {
        ready((self.put(file, offset, &bytes, true), bytes))
    }

    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        ready((self.put(file, offset, &bytes, false), bytes))
    }

    fn read(&self, file: FileId, offset: u64, mut into: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        let result = self.step("read").and_then(|()| {
            let name = self.name_of(file)?;
            let files = self.files.borrow();
            let content = files.get(&name).ok_or(io::ErrorKind::NotFound)?;
            let end = offset as usize + into.len();
            let from = content.get(offset as usize..end).ok_or(io::ErrorKind::UnexpectedEof)?;
            into.copy_from_slice(from);
            if self.misread.borrow_mut().take_if(|of| *of == name).is_some() {
                into.iter_mut().step_by(512).for_each(|byte| *byte ^= 0x10);
            }
            Ok(())
        });
        ready((result, into))
    }

    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>> {
        ready(self.step("sync").and_then(|()| {
            self.note(Operation::Sync { name: self.name_of(file)? });
            Ok(())
        }))
    }
}
