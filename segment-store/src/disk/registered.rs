//! Registration of files and slabs with io_uring, which saves each operation from looking up the file and pinning the memory.
//! Slabs are registered up to the process's locked-memory limit.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::os::fd::RawFd;
use std::sync::Arc;

use io_uring::Submitter;
use parking_lot::Mutex;

use super::slab::{SLAB_BYTES, Slab};
use super::{AlignedBuf, FileId};

/// The maximum number of registered files. Others use plain descriptors. A terabyte of log has 16,000 files, but few are being
/// written.
const FILES: u32 = 1024;
/// The maximum number of registered slabs (8 GiB).
const SLABS: u16 = 4096;

/// A slab's index in the ring's buffer table. It is released when the slab is dropped.
pub(super) struct Registration {
    place: u16,
    gone: Arc<Mutex<Vec<u16>>>,
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.gone.lock().push(self.place);
    }
}

/// The tables of files and buffers that are registered with one ring.
#[derive(Default)]
pub(super) struct Registered {
    files: RefCell<Files>,
    /// Allocates indexes in the buffer table.
    slabs: RefCell<Places>,
    /// Indexes whose slabs were dropped. The kernel pins their memory until they are unregistered.
    gone: Arc<Mutex<Vec<u16>>>,
}

#[derive(Default)]
struct Places {
    free: Vec<u16>,
    /// The first index that has never been used.
    next: u16,
    /// The table size, or zero if the kernel does not support the table.
    end: u16,
}

#[derive(Default)]
struct Files {
    /// Each file's table index, or `None` if the table was full.
    places: BTreeMap<FileId, Option<u32>>,
    free: Vec<u32>,
}

impl Registered {
    /// Creates the tables. Kernels before 5.19 do not support sparse tables, and then nothing is registered.
    pub(super) fn new(ring: &Submitter<'_>) -> Registered {
        let files = ring.register_files_sparse(FILES).map_or(0, |()| FILES);
        let slabs = ring.register_buffers_sparse(SLABS.into()).map_or(0, |()| SLABS);
        Registered {
            files: RefCell::new(Files { places: BTreeMap::new(), free: (0..files).rev().collect() }),
            slabs: RefCell::new(Places { end: slabs, ..Places::default() }),
            gone: Arc::default(),
        }
    }

    /// Returns a file's index in the ring's file table, registering it on first use.
    pub(super) fn file(&self, ring: &Submitter<'_>, id: FileId, fd: RawFd) -> Option<u32> {
        let mut files = self.files.borrow_mut();
        if let Some(place) = files.places.get(&id) {
            return *place;
        }
        let place = files.free.pop().filter(|place| ring.register_files_update(*place, &[fd]).is_ok());
        files.places.insert(id, place);
        place
    }

    /// Unregisters a closed file, so that the ring does not keep it open.
    pub(super) fn forget_file(&self, ring: &Submitter<'_>, id: FileId) {
        let mut files = self.files.borrow_mut();
        if let Some(Some(place)) = files.places.remove(&id)
            && ring.register_files_update(place, &[-1]).is_ok()
        {
            files.free.push(place);
        }
    }

    /// Returns the buffer table index of the slab that contains `buffer`, registering it on first use.
    pub(super) fn slab(&self, ring: &Submitter<'_>, buffer: &AlignedBuf) -> Option<u16> {
        let slab = buffer.slab()?;
        let registration = slab.registration.get_or_init(|| self.register(ring, slab)).as_ref()?;
        // Use the index only if the slab is registered with this ring and not with another.
        Arc::ptr_eq(&registration.gone, &self.gone).then_some(registration.place)
    }

    fn register(&self, ring: &Submitter<'_>, slab: &Slab) -> Option<Registration> {
        let mut places = self.slabs.borrow_mut();
        for place in self.gone.lock().drain(..) {
            if update(ring, place, std::ptr::null_mut(), 0).is_ok() {
                places.free.push(place);
            }
        }
        let place = places.free.pop().or_else(|| {
            let place = places.next;
            places.next += u16::from(place < places.end);
            (place < places.end).then_some(place)
        })?;
        if let Err(error) = update(ring, place, slab.start(), SLAB_BYTES) {
            tracing::debug!(%error, place, "cannot lock more memory for log buffers; additional buffers are pinned for each write");
            places.free.push(place);
            return None;
        }
        Some(Registration { place, gone: self.gone.clone() })
    }
}

fn update(ring: &Submitter<'_>, place: u16, start: *mut u8, len: usize) -> io::Result<()> {
    let memory = libc::iovec { iov_base: start.cast(), iov_len: len };
    // SAFETY: the kernel pins the pages itself, so they outlive the mapping. No operation uses the index after the slab is
    // dropped, because each buffer holds a reference to its slab.
    unsafe { ring.register_buffers_update(place.into(), &[memory], None) }
}
