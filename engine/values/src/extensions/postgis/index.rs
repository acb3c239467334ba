//! The GiST operator classes, and the conditions on boxes that follow from predicates.
//!
//! An index has exact boxes, so that the two corners of a point are stored once. A test allows for the operators' rounding.

use sextant_spatial::geodetic::SPHERE_RADIUS;
use sextant_spatial::{Coord, Envelope};

use super::boxes::{SpatialBox, enlarged};
use super::operators::{Extent, all_extents, geocentric_extents, planar_extents, rounded};
use super::value::spatial;
use crate::calling::args::float;
use crate::extensions::{DeclaredFunction, Search, declared};
use crate::gist::{Bounds, BoundsDistance, BoundsTest, GistClass, Norm, Operation};
use crate::{DataType, Datum, SqlResult};

/// The radius of the sphere on which an index has its geographies. It is below the Earth's least radius of curvature, so that a
/// chord on it is shorter than the distance on any of the Earth's spheroids.
const INDEX_RADIUS: f64 = 0.99 * SPHERE_RADIUS;
/// The limits that any extent satisfies.
const ANYWHERE: Extent = [f64::INFINITY, f64::NEG_INFINITY];

fn bounds<const N: usize>(extents: SqlResult<Option<[Extent; N]>>) -> Bounds {
    match extents {
        Ok(Some(extents)) => Bounds::of_box(&extents),
        Ok(None) => Bounds::EMPTY,
        Err(_) => Bounds::UNKNOWN,
    }
}

/// Returns the limits of [`BoundsTest::Box`] for the extents that overlap this one after both have been rounded.
fn overlapping(extent: Extent) -> Extent {
    let [low, high] = rounded(extent);
    [high.next_up().into(), low.next_down().into()]
}

fn overlap_test<const N: usize>(extents: SqlResult<Option<[Extent; N]>>, scale: f64) -> BoundsTest {
    match extents {
        Ok(Some(extents)) => {
            BoundsTest::Box(extents.map(|extent| overlapping(extent).map(|limit| limit * scale)).to_vec())
        }
        // Only another empty geometry can be the same.
        Ok(None) => BoundsTest::HasEmpty,
        Err(_) => BoundsTest::Always,
    }
}

fn planar_test(query: &Operation<'_>) -> BoundsTest {
    let extents = planar_extents(query.operand);
    BoundsTest::Box(match (query.operator, extents.map(|both| both.map(overlapping))) {
        ("<<" | "&<", Some([x, _])) => vec![[x[0], ANYWHERE[1]]],
        (">>" | "&>", Some([x, _])) => vec![[ANYWHERE[0], x[1]]],
        ("<<|" | "&<|", Some([_, y])) => vec![ANYWHERE, [y[0], ANYWHERE[1]]],
        ("|>>" | "|&>", Some([_, y])) => vec![ANYWHERE, [ANYWHERE[0], y[1]]],
        _ => return overlap_test(Ok(extents), 1.0),
    })
}

pub(super) static PLANAR: GistClass = GistClass {
    operators: &["&&", "~=", "<<", ">>", "&<", "&>", "<<|", "|>>", "&<|", "|&>"],
    distance_operators: &["<->"],
    bounds: |value, _| bounds(Ok(planar_extents(value))),
    test: planar_test,
    distance: |query| {
        BoundsDistance::Box(planar_extents(query.operand).map(Vec::from).unwrap_or_default(), Norm::Euclidean)
    },
};

pub(super) static ALL_DIMENSIONS: GistClass = GistClass {
    operators: &["&&&", "&&", "~="],
    bounds: |value, _| bounds(all_extents(value)),
    test: |query| {
        if query.operator == "&&&" {
            overlap_test(all_extents(query.operand), 1.0)
        } else {
            planar_test(query)
        }
    },
    ..PLANAR
};

fn on_index_sphere(datum: &Datum) -> SqlResult<Option<[Extent; 3]>> {
    Ok(geocentric_extents(datum)?.map(|extents| extents.map(|extent| extent.map(|end| end * INDEX_RADIUS))))
}

pub(super) static GEOCENTRIC: GistClass = GistClass {
    operators: &["&&"],
    distance_operators: &["<->"],
    bounds: |value, _| bounds(on_index_sphere(value)),
    test: |query| overlap_test(geocentric_extents(query.operand), INDEX_RADIUS),
    distance: |query| {
        BoundsDistance::Box(
            on_index_sphere(query.operand).ok().flatten().map(Vec::from).unwrap_or_default(),
            Norm::Euclidean,
        )
    },
};

/// Returns a box that everything within a distance of a value overlaps, or NULL if that is empty.
fn search_box(a: &[Datum]) -> SqlResult<Datum> {
    let (value, distance) = (spatial(&a[0])?, float(&a[1]).max(0.0));
    let (envelope, margin) = match value.is_geography() {
        false => (value.envelope_2d(), distance),
        true => {
            let corner =
                |[x, y, z]: [Extent; 3], end: usize| Coord { x: x[end], y: y[end], z: z[end], m: 0.0 };
            let envelope = geocentric_extents(&a[0])?
                .map(|extents| Envelope { low: corner(extents, 0), high: corner(extents, 1) });
            (envelope, distance / INDEX_RADIUS)
        }
    };
    let by = Coord { x: margin, y: margin, z: margin, m: 0.0 };
    Ok(envelope.map_or(Datum::Null, |envelope| SpatialBox::new(enlarged(envelope, by), 0, true).into_datum()))
}

pub(super) const FUNCTIONS: &[DeclaredFunction] = &[
    declared!("", "_st_search_box", [GEOMETRY, FLOAT8] -> BOX3D, |_, a| search_box(a)),
    declared!("", "_st_search_box", [GEOGRAPHY, FLOAT8] -> BOX3D, |_, a| search_box(a)),
];

pub(super) const SEARCHES: &[Search] = &[
    Search {
        functions: &[
            "st_3dintersects",
            "st_contains",
            "st_containsproperly",
            "st_coveredby",
            "st_covers",
            "st_crosses",
            "st_intersects",
            "st_overlaps",
            "st_touches",
            "st_within",
        ],
        operator: "&&",
        widening: None,
    },
    Search { functions: &["st_equals", "st_orderingequals"], operator: "~=", widening: None },
    Search {
        functions: &["st_3ddwithin", "st_dfullywithin", "st_dwithin"],
        operator: "&&",
        widening: Some("_st_search_box"),
    },
];
