//! The byte layouts that both the engine and the storage nodes read: B-tree nodes, row version headers and rows.
//!
//! The engine writes these layouts. Storage nodes read them only to filter leaves for a scan. Readers never panic on damaged bytes.

pub mod node;
pub mod row;
pub mod version;
