//! Vector shapes as the OGC's Simple Features define them, with Z and M. This crate is pure and knows no SQL; the extension `postgis`
//! in `sextant_values` binds it.
//!
//! | module | purpose |
//! | --- | --- |
//! | `model` | coordinates, shapes and their boxes |
//! | [`formats`] | WKB, WKT, GeoJSON, the output formats and vector tiles |
//! | [`edit`] | functions that take shapes apart, assemble them or move their vertices |
//! | [`planar`] | predicates, measures and overlays in the plane |
//! | [`geodetic`] | predicates and measures on the sphere and the spheroid |
//! | [`reference`] | coordinate systems and transformations |
//!
//! Invariant: own loops call `sextant_resources::checkpoint`, and library calls, which cannot, go through [`guarded`].

pub mod edit;
mod error;
pub mod formats;
pub mod geodetic;
mod limits;
mod model;
pub mod planar;
pub mod reference;

pub use error::{Error, ErrorKind, Result};
pub use limits::{NESTING_MAX, VERTICES_MAX, guarded, reserve_vertices};
pub use model::{Coord, Dimensions, Envelope, Geometry, Kind, Part, Shape};
