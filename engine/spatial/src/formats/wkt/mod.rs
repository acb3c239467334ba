//! Well-known text, in the ISO dialect and in PostGIS's extended one.

mod reader;
mod writer;

pub use reader::read;
pub(super) use reader::split_srid;
pub use writer::write;

use crate::{Error, Kind};

/// The types that are refused, with their numbers in WKB.
pub(super) const OMITTED_TYPES: [(u32, &str); 10] = [
    (8, "CircularString"),
    (9, "CompoundCurve"),
    (10, "CurvePolygon"),
    (11, "MultiCurve"),
    (12, "MultiSurface"),
    (13, "CurvePolygon"),
    (14, "MultiCurve"),
    (15, "PolyhedralSurface"),
    (16, "Tin"),
    (17, "Triangle"),
];

pub(super) fn omitted_type(name: &str) -> Error {
    Error::unsupported(format_args!("the geometry type {name}"))
}

pub(super) fn mismatched_members() -> Error {
    Error::invalid("Dimensions mismatch in lwcollection")
}

fn keyword(kind: Kind) -> &'static str {
    ["POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION"]
        [kind as usize - 1]
}
