//! Calls of large-object functions, which evaluation hands to the executor.

use std::sync::Arc;

/// A large-object operation for the executor to perform.
#[derive(Debug, Clone, Hash)]
pub enum LargeObjectOp {
    /// Creates an object with this OID, or with any free OID if it is 0.
    Create(u32),
    FromBytea(u32, Arc<[u8]>),
    Unlink(u32),
    Open(u32, i32),
    Close(i32),
    Read(i32, i32),
    Write(i32, Arc<[u8]>),
    /// `lo_lseek`: the descriptor, the offset, and whether the offset counts from the start, the current position or the end.
    Seek(i32, i64, i32),
    Tell(i32),
    Truncate(i32, i64),
    /// `lo_get`: the OID, the offset and the length, where -1 reads to the end.
    Get(u32, i64, i64),
    Put(u32, i64, Arc<[u8]>),
}

impl LargeObjectOp {
    pub fn is_write(&self) -> bool {
        use LargeObjectOp as W;
        matches!(
            self,
            W::Create(_) | W::FromBytea(..) | W::Unlink(_) | W::Write(..) | W::Truncate(..) | W::Put(..)
        )
    }
}
