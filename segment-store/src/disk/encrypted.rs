//! A [`Disk`] wrapper that encrypts everything. The log, page store, page map and checkpoints all go through this trait, so they
//! are all encrypted without any change to their formats.
//!
//! - Data written in place ([`Disk::append`], [`Disk::write`]) keeps its length, and its offset and file name
//!   are inputs to the cipher. Small whole files ([`Disk::replace`]) use authenticated encryption.
//! - A write encrypts into a copy, because the caller owns the buffer and may cache it. A read decrypts in place.
//! - Encryption runs on the node's thread at about the speed of a checksum. Handing 8 KiB to another thread would take longer.
//!   `sextant bench encryption` measures the cost.
//!
//! Encryption does not change the fault model. A torn write is a mix of old and new 512-byte sectors, and the checksums of the
//! layers above detect corruption.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::sync::Arc;

use sextant_node::encryption::{BlockCipher, DataKey, FileTweak, Sealer};

use super::{
    AlignedBuf, Disk, FileId, FlushMethod, LocalFuture, SlabAllocator, TransferResult, ZeroFillLimit,
};

/// A disk that encrypts all data written to an underlying disk.
pub struct EncryptedDisk {
    disk: Rc<dyn Disk>,
    cipher: RefCell<BlockCipher>,
    sealer: Sealer,
    /// The current name and cipher tweak of each open file.
    tweaks: RefCell<BTreeMap<FileId, Named>>,
    /// Buffers registered with io_uring, for ciphertext that is being written.
    buffers: RefCell<SlabAllocator>,
}

struct Named {
    name: String,
    tweak: FileTweak,
}

impl EncryptedDisk {
    /// Wraps `disk`, which must only ever have been written through an `EncryptedDisk` with the same key.
    pub fn new(disk: Rc<dyn Disk>, key: &DataKey) -> io::Result<Rc<EncryptedDisk>> {
        Ok(Rc::new(EncryptedDisk {
            disk,
            cipher: RefCell::new(key.block_cipher()?),
            sealer: key.sealer()?,
            tweaks: RefCell::default(),
            buffers: RefCell::default(),
        }))
    }

    fn opened(&self, file: FileId, name: &str) -> FileId {
        let named = Named { name: name.to_owned(), tweak: FileTweak::from_file_name(name) };
        self.tweaks.borrow_mut().insert(file, named);
        file
    }

    fn tweak(&self, file: FileId) -> io::Result<FileTweak> {
        let tweaks = self.tweaks.borrow();
        let named =
            tweaks.get(&file).ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, "the file is closed"));
        named.map(|named| named.tweak)
    }

    fn encrypted(&self, file: FileId, offset: u64, plain: &[u8]) -> io::Result<AlignedBuf> {
        let tweak = self.tweak(file)?;
        let mut hidden = self.buffers.borrow_mut().allocate(plain.len());
        self.cipher.borrow_mut().encrypt(tweak, offset, plain, &mut hidden)?;
        Ok(hidden)
    }

    /// Encrypts `bytes` into a copy, passes the copy to `write`, and returns the original buffer.
    fn write_by<'a>(
        &'a self,
        (file, offset, bytes): (FileId, u64, AlignedBuf),
        write: impl FnOnce(AlignedBuf) -> LocalFuture<'a, TransferResult> + 'a,
    ) -> LocalFuture<'a, TransferResult> {
        Box::pin(async move {
            match self.encrypted(file, offset, &bytes) {
                Ok(hidden) => (write(hidden).await.0, bytes),
                Err(error) => (Err(error), bytes),
            }
        })
    }

    /// Awaits `read` and decrypts the result in place.
    fn read_by<'a>(
        &'a self,
        (file, offset): (FileId, u64),
        read: LocalFuture<'a, TransferResult>,
    ) -> LocalFuture<'a, TransferResult> {
        // Look up the tweak now: the file may be closed or renamed before the read completes.
        let tweak = self.tweak(file);
        Box::pin(async move {
            let (result, mut bytes) = read.await;
            let decrypt = |tweak| self.cipher.borrow_mut().decrypt(tweak, offset, &mut bytes);
            (result.and(tweak).and_then(decrypt), bytes)
        })
    }
}

impl Disk for EncryptedDisk {
    fn name(&self) -> &'static str {
        self.disk.name()
    }

    fn is_encrypted(&self) -> bool {
        true
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.disk.list()
    }

    fn open(&self, name: &str) -> io::Result<FileId> {
        self.disk.open(name).map(|file| self.opened(file, name))
    }

    fn len(&self, file: FileId) -> io::Result<u64> {
        self.disk.len(file)
    }

    fn close(&self, file: FileId) {
        self.tweaks.borrow_mut().remove(&file);
        self.disk.close(file);
    }

    fn create<'a>(&'a self, name: &'a str, len: u64) -> LocalFuture<'a, io::Result<FileId>> {
        Box::pin(async move { self.disk.create(name, len).await.map(|file| self.opened(file, name)) })
    }

    fn create_in_step<'a>(
        &'a self,
        name: &'a str,
        len: u64,
        pace: Arc<ZeroFillLimit>,
    ) -> LocalFuture<'a, io::Result<FileId>> {
        Box::pin(async move {
            self.disk.create_in_step(name, len, pace).await.map(|file| self.opened(file, name))
        })
    }

    fn extend<'a>(&'a self, file: FileId, len: u64) -> LocalFuture<'a, io::Result<()>> {
        self.disk.extend(file, len)
    }

    fn release(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.disk.release(file, offset, len)
    }

    fn reserve(&self, file: FileId, offset: u64, len: u64) -> LocalFuture<'_, io::Result<()>> {
        self.disk.reserve(file, offset, len)
    }

    fn rename<'a>(&'a self, from: &'a str, to: &'a str) -> LocalFuture<'a, io::Result<()>> {
        Box::pin(async move {
            self.disk.rename(from, to).await?;
            let mut tweaks = self.tweaks.borrow_mut();
            tweaks.values_mut().filter(|named| named.name == from).for_each(|named| {
                *named = Named { name: to.to_owned(), tweak: FileTweak::from_file_name(to) };
            });
            Ok(())
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> LocalFuture<'a, io::Result<()>> {
        self.disk.delete(name)
    }

    fn replace<'a>(&'a self, name: &'a str, bytes: Vec<u8>) -> LocalFuture<'a, io::Result<()>> {
        Box::pin(async move { self.disk.replace(name, self.sealer.seal(name, bytes)?).await })
    }

    fn load(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let sealed = self.disk.load(name)?;
        sealed.map(|sealed| self.sealer.open(name, &sealed)).transpose()
    }

    fn append(
        &self,
        file: FileId,
        offset: u64,
        bytes: AlignedBuf,
        flush: FlushMethod,
    ) -> LocalFuture<'_, TransferResult> {
        self.write_by((file, offset, bytes), move |hidden| self.disk.append(file, offset, hidden, flush))
    }

    fn write(&self, file: FileId, offset: u64, bytes: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.write_by((file, offset, bytes), move |hidden| self.disk.write(file, offset, hidden))
    }

    fn read(&self, file: FileId, offset: u64, into: AlignedBuf) -> LocalFuture<'_, TransferResult> {
        self.read_by((file, offset), self.disk.read(file, offset, into))
    }

    fn read_background(
        &self,
        file: FileId,
        offset: u64,
        into: AlignedBuf,
    ) -> LocalFuture<'_, TransferResult> {
        self.read_by((file, offset), self.disk.read_background(file, offset, into))
    }

    fn reap(&self) -> bool {
        self.disk.reap()
    }

    fn sync(&self, file: FileId) -> LocalFuture<'_, io::Result<()>> {
        self.disk.sync(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::memory::MemoryDisk;
    use crate::disk::{ALIGN, ThreadDisk, UringDisk};
    use crate::testing::block_on;

    const TEXT: &[u8] = b"a text that nobody else may read";

    /// Returns `blocks` blocks filled with the test text.
    fn text(blocks: usize) -> AlignedBuf {
        let mut bytes = AlignedBuf::zeroed(blocks * ALIGN);
        bytes.chunks_mut(TEXT.len()).for_each(|part| part.copy_from_slice(TEXT));
        bytes
    }

    fn holds_text(bytes: &[u8]) -> bool {
        bytes.windows(TEXT.len()).any(|part| part == TEXT)
    }

    /// Exercises every disk operation. Reads must return the plaintext, and writes must leave their buffer unchanged.
    async fn play(disk: Rc<dyn Disk>, key: &DataKey) {
        let hidden = EncryptedDisk::new(disk.clone(), key).expect("a cipher");
        let file = hidden.create("log-000001.sxl", 16 * ALIGN as u64).await.expect("made");
        for (offset, flush) in [
            (ALIGN, Some(FlushMethod::DsyncWrite)),
            (4 * ALIGN, Some(FlushMethod::LinkedFdatasync)),
            (8 * ALIGN, None),
        ] {
            let (written, back) = match flush {
                Some(flush) => hidden.append(file, offset as u64, text(2), flush).await,
                None => hidden.write(file, offset as u64, text(2)).await,
            };
            written.expect("written");
            assert!(back[..] == text(2)[..], "a cache keeps what it wrote");
        }
        hidden.sync(file).await.expect("flushed");
        hidden.extend(file, 32 * ALIGN as u64).await.expect("longer");
        hidden.replace("checkpoint.sxc", TEXT.to_vec()).await.expect("replaced");
        let mut expected = AlignedBuf::zeroed(32 * ALIGN);
        for block in [1, 4, 8] {
            expected[block * ALIGN..(block + 2) * ALIGN].copy_from_slice(&text(2));
        }
        hidden.close(file);
        let again = EncryptedDisk::new(disk.clone(), key).expect("a cipher");
        assert_eq!(again.load("checkpoint.sxc").expect("read").as_deref(), Some(TEXT));
        let file = again.open("log-000001.sxl").expect("there");
        for background in [false, true] {
            let into = AlignedBuf::for_overwrite(32 * ALIGN);
            let (read, bytes) = match background {
                true => again.read_background(file, 0, into).await,
                false => again.read(file, 0, into).await,
            };
            read.expect("read");
            assert!(bytes[..] == expected[..], "what was written, and zeros around it");
        }
        // The file name is an input to the cipher, so the old contents are unreadable after a rename. Write before reading.
        again.rename("log-000001.sxl", "log-000002.sxl").await.expect("renamed");
        let (written, _) = again.append(file, 0, text(1), FlushMethod::DsyncWrite).await;
        written.expect("written");
        let file = again.open("log-000002.sxl").expect("there");
        let (read, bytes) = again.read(file, 0, AlignedBuf::zeroed(ALIGN)).await;
        read.expect("read");
        assert!(bytes[..] == text(1)[..]);
        // With the wrong key, reads return garbage and the checkpoint fails to load.
        let wrong = EncryptedDisk::new(disk.clone(), &DataKey::random()).expect("a cipher");
        assert!(wrong.load("checkpoint.sxc").is_err());
        let (read, bytes) = wrong.read(wrong.open("log-000002.sxl").expect("there"), 0, bytes).await;
        read.expect("read");
        assert!(!holds_text(&bytes));
        for name in disk.list().expect("listed") {
            let bytes = disk.load(&name).expect("read").expect("there");
            assert!(!holds_text(&bytes), "{name} holds plain text");
        }
    }

    #[test]
    fn every_disk_holds_no_plain_text_and_gives_it_back() {
        block_on(async {
            let key = DataKey::random();
            play(Rc::new(MemoryDisk::default()), &key).await;
            let dirs = [(); 2].map(|()| tempfile::tempdir().expect("folder"));
            play(Rc::new(ThreadDisk::open(dirs[0].path()).expect("a folder")), &key).await;
            match UringDisk::open(dirs[1].path()) {
                Ok(disk) => play(disk, &key).await,
                Err(error) => sextant_testkit::skip_unsupported(&error.to_string()),
            }
        });
    }

    #[test]
    fn errors_come_with_the_buffer_as_they_do_from_the_disk_below() {
        block_on(async {
            let disk = Rc::new(MemoryDisk::default());
            let hidden = EncryptedDisk::new(disk.clone(), &DataKey::random()).expect("a cipher");
            let file = hidden.create("pages.sxp", 4 * ALIGN as u64).await.expect("made");
            disk.fail_nth(1);
            let (written, back) = hidden.write(file, 0, text(1)).await;
            assert!(written.is_err() && back[..] == text(1)[..]);
            disk.fail_nth(1);
            assert!(hidden.read(file, 0, AlignedBuf::zeroed(ALIGN)).await.0.is_err());
            hidden.close(file);
            let (written, back) = hidden.write(file, 0, back).await;
            assert_eq!(written.expect_err("closed").kind(), io::ErrorKind::NotFound);
            assert_eq!(back.len(), ALIGN);
        });
    }
}
