//! An exclusive lock on a file or folder, which ends when it is dropped.
//!
//! A `flock` belongs to all copies of a descriptor, and closing one does not release it. A child process that any thread starts has a
//! copy until it calls `exec`, so a lock that was only closed could outlive its holder.

use std::fs::File;

/// Releases the lock on a file when it is dropped.
#[derive(Debug)]
pub struct FileLock(File);

impl FileLock {
    /// Takes over a file that the caller has locked.
    #[must_use]
    pub fn holding(file: File) -> FileLock {
        FileLock(file)
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // If this fails, closing the last descriptor still releases the lock.
        let _ = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_descriptor_that_a_child_has_inherited_does_not_keep_the_lock() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let open = || File::open(file.path()).expect("opens");
        let holder = open();
        holder.try_lock().expect("free");
        let inherited = holder.try_clone().expect("a copy");
        let lock = FileLock::holding(holder);
        assert!(open().try_lock().is_err());
        drop(lock);
        open().try_lock().expect("free again");
        drop(inherited);
    }
}
