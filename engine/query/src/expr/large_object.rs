//! Calls of large-object functions, which evaluation hands to the executor.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

/// What a call wants.
#[derive(Debug, Clone, Hash)]
pub enum Wish {
    /// A new object; 0 for any number.
    Create(u32),
    CreateOf(u32, Arc<[u8]>),
    Unlink(u32),
    Open(u32, i32),
    Close(i32),
    Read(i32, i32),
    Write(i32, Arc<[u8]>),
    /// From the start, from where it is, or from the end.
    Seek(i32, i64, i32),
    Tell(i32),
    Truncate(i32, i64),
    /// From a place on, so many bytes; -1 for all.
    Get(u32, i64, i64),
    Put(u32, i64, Arc<[u8]>),
}

impl Wish {
    /// What tells it from others while a row is evaluated again.
    pub(crate) fn told_apart(&self) -> Vec<u8> {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        hasher.finish().to_le_bytes().to_vec()
    }

    pub fn writes(&self) -> bool {
        use Wish as W;
        matches!(
            self,
            W::Create(_) | W::CreateOf(..) | W::Unlink(_) | W::Write(..) | W::Truncate(..) | W::Put(..)
        )
    }
}
