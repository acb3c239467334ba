//! The geometry objects of GeoJSON, with the `crs` member of its 2008 edition.

mod reader;
mod syntax;
mod writer;

pub use reader::read;
pub use writer::write;
