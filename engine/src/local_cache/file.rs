//! The file of the local cache. Like the engine's temporary files, it has no name and is encrypted with a key that exists only in
//! memory. Each page carries a checksum.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use sextant_node::encryption::{BlockCipher, DataKey, FileTweak};
use sextant_redo::{PAGE_SIZE, Page, PageId, page};
use sextant_resources::sync::Mutex;

use super::direct_io::{self, AlignedBuffer};
use super::directory::Entry;

pub(super) struct CacheFile {
    pub(super) file: Arc<File>,
    slots: u64,
    key: DataKey,
    tweak: FileTweak,
    /// The ciphers that no thread is using.
    ciphers: Mutex<Vec<BlockCipher>>,
}

impl CacheFile {
    /// Creates a sparse file, which takes disk space as it fills.
    pub(super) fn create(dir: &Path, slots: u64) -> io::Result<CacheFile> {
        let file = tempfile::tempfile_in(dir)?;
        file.set_len(slots * PAGE_SIZE as u64)?;
        if let Err(error) = direct_io::enable(&file) {
            tracing::warn!(dir = %dir.display(), %error, "the file system has no direct I/O; the local cache will also occupy the kernel's page cache");
        }
        let tweak = FileTweak::from_file_name("local cache");
        Ok(CacheFile {
            file: Arc::new(file),
            slots,
            key: DataKey::random(),
            tweak,
            ciphers: Mutex::default(),
        })
    }

    fn offset(&self, position: u64) -> u64 {
        position % self.slots * PAGE_SIZE as u64
    }

    fn with_cipher(&self, work: impl FnOnce(&mut BlockCipher) -> io::Result<()>) -> io::Result<()> {
        let idle = self.ciphers.lock().pop();
        let mut cipher = idle.map_or_else(|| self.key.block_cipher(), Ok)?;
        work(&mut cipher)?;
        self.ciphers.lock().push(cipher);
        Ok(())
    }

    /// Fills `buffer` with the pages from position `first` on, and writes it. The pages must not wrap around the ring.
    pub(super) fn write(
        &self,
        first: u64,
        buffer: &mut AlignedBuffer,
        page_at: impl Fn(u64) -> Page,
    ) -> io::Result<()> {
        for (position, encrypted) in (first..).zip(buffer.bytes_mut().chunks_mut(PAGE_SIZE)) {
            let mut image = page_at(position);
            page::set_checksum(&mut image.0);
            self.with_cipher(|cipher| {
                cipher.encrypt(self.tweak, self.offset(position), &image.0[..], encrypted)
            })?;
        }
        self.file.write_all_at(buffer.bytes_mut(), self.offset(first))
    }

    /// Reads a page. The error is of the kind `InvalidData` if its checksum, ID or LSN is not the expected one.
    pub(super) async fn read(&self, id: PageId, entry: Entry) -> io::Result<Page> {
        let offset = self.offset(entry.position);
        let mut buffer = direct_io::read(&self.file, offset, PAGE_SIZE).await?;
        self.with_cipher(|cipher| cipher.decrypt(self.tweak, offset, buffer.bytes_mut()))?;
        let image = buffer.bytes_mut().first_chunk().ok_or(io::ErrorKind::UnexpectedEof)?;
        let invalid = |what: String| io::Error::new(io::ErrorKind::InvalidData, format!("page {id}: {what}"));
        page::verify(image, id).map_err(|error| invalid(error.to_string()))?;
        if page::lsn(image) != entry.lsn {
            return Err(invalid(format!("its LSN is {}, not {}", page::lsn(image), entry.lsn)));
        }
        Ok(Page::from_bytes(image))
    }
}
