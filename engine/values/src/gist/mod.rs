//! GiST operator classes. A class describes each value by its [`Bounds`], and turns an operator into a [`BoundsTest`] or a
//! [`BoundsDistance`], which apply equally to the bounds of one value and to the union of many.
//!
//! | module | purpose |
//! | --- | --- |
//! | `bounds` | bounds, their stored format and their union |
//! | `search` | tests and distances |
//! | `intervals` | the classes of ranges, network addresses and other ordered types |
//! | `boxes` | the classes of geometric types and numbers |
//! | `signatures` | the classes of trigrams, tsvector, hstore and arrays |
//!
//! Invariants: a test never fails for a value that satisfies the operator, and a distance is never greater than the operator's. The
//! bounds of a value are stored, so they must be the same in every build (docs/formats/engine-rows.md).

mod bounds;
mod boxes;
mod intervals;
mod search;
mod signatures;

pub use bounds::{Bounds, BoundsRef, union_into};
pub use search::{BoundsDistance, BoundsTest, Norm};
pub(crate) use signatures::ARRAYS;

use crate::{Datum, SqlType, TypeCategory, oids};

/// An operator with the indexed column on its left.
pub struct Operation<'a> {
    pub operator: &'a str,
    /// The right operand, which is not NULL.
    pub operand: &'a Datum,
    /// The type of the column.
    pub ty: SqlType,
    /// The least similarity that satisfies a trigram operator.
    pub threshold: f64,
}

/// A GiST operator class.
#[derive(Debug)]
pub struct GistClass {
    /// The symbols of the conditions that `test` supports.
    pub operators: &'static [&'static str],
    /// The symbols of the operators that `distance` supports.
    pub distance_operators: &'static [&'static str],
    /// Returns the bounds of a value that is not NULL.
    pub bounds: fn(&Datum, SqlType) -> Bounds,
    pub test: fn(&Operation<'_>) -> BoundsTest,
    pub distance: fn(&Operation<'_>) -> BoundsDistance,
}

impl GistClass {
    /// A class without operators, which the others extend.
    pub(crate) const UNORDERED: GistClass = GistClass {
        operators: &[],
        distance_operators: &[],
        bounds: |_, _| Bounds::UNKNOWN,
        test: |_| BoundsTest::Always,
        distance: |_| BoundsDistance::Box(Vec::new(), Norm::Euclidean),
    };

    /// Returns the built-in class for a column of type `ty`. `name` is that of the operator class in SQL.
    #[must_use]
    pub fn builtin(name: &str, ty: SqlType) -> &'static GistClass {
        match (ty.oid, ty.category()) {
            _ if name == "gist_trgm_ops" => &signatures::TRIGRAMS,
            (oids::TSVECTOR, _) => &signatures::LEXEMES,
            (oids::HSTORE, _) => &signatures::HSTORE_KEYS,
            (_, TypeCategory::Range) => &intervals::RANGES,
            (_, TypeCategory::Network) => &intervals::NETWORKS,
            (_, TypeCategory::Geometric) => &boxes::SHAPES,
            _ if boxes::is_number(ty) => &boxes::NUMBERS,
            _ if ty.is_comparable() => &intervals::ORDERED,
            _ => &GistClass::UNORDERED,
        }
    }
}
