//! The extension `cube`: boxes of several dimensions, with a GiST operator class.

mod index;
mod value;

pub(super) use self::value::Cube;
use super::{ClassSupport, EMPTY, ExtensionDefinition, OperatorClassDefinition, type_names};
use crate::calling::args::{float, int, int4_from_usize};
use crate::{DataType, Datum, ExtensionType, SqlError, SqlResult, SqlType, function};

impl SqlType {
    pub const CUBE: SqlType = SqlType::from_oid_unchecked(15_020);
}

/// Returns PostgreSQL's `array_element_error`.
fn element_error(message: impl Into<String>) -> SqlError {
    SqlError::new(crate::sqlstate::ARRAY_SUBSCRIPT_ERROR, message)
}

fn items(array: &Datum) -> SqlResult<&[Datum]> {
    let items = array.as_array().map_or(&[][..], |array| &array.items);
    if items.iter().any(Datum::is_null) {
        Err(element_error("cannot work with arrays containing NULLs"))
    } else {
        Ok(items)
    }
}

fn cube_of(dimensions: impl Iterator<Item = [f64; 2]>) -> SqlResult<Datum> {
    Cube::new(dimensions.collect()).map(Cube::into_datum)
}

fn from_corners(first: &Datum, second: &Datum) -> SqlResult<Datum> {
    let (first, second) = (items(first)?, items(second)?);
    if first.len() != second.len() {
        return Err(element_error("UR and LL arrays must be of same length"));
    }
    cube_of(first.iter().zip(second).map(|(a, b)| [float(a), float(b)]))
}

fn with_dimension(cube: &Datum, first: &Datum, second: &Datum) -> SqlResult<Datum> {
    cube_of(cube.argument::<Cube>()?.0.iter().copied().chain([[float(first), float(second)]]))
}

fn pair(a: &[Datum]) -> SqlResult<(&Cube, &Cube)> {
    Ok((a[0].argument()?, a[1].argument()?))
}

/// Returns the lower (0) or upper (1) coordinate in a 1-based dimension.
fn side(a: &[Datum], side: usize) -> SqlResult<Datum> {
    let dimension = usize::try_from(int(&a[1]) - 1).unwrap_or(usize::MAX);
    Ok(Datum::Float8(a[0].argument::<Cube>()?.extent(dimension)[side]))
}

/// Implements `->`, which numbers the coordinates of the first corner and then those of the second.
fn coordinate(a: &[Datum]) -> SqlResult<Datum> {
    let (Cube(dimensions), n) = (a[0].argument()?, int(&a[1]));
    let index = usize::try_from(n - 1).ok().filter(|index| *index < 2 * dimensions.len());
    let index = index.ok_or_else(|| element_error(format!("cube index {n} is out of bounds")))?;
    Ok(Datum::Float8(dimensions[index % dimensions.len()][index / dimensions.len()]))
}

/// Implements `~>`, which numbers the lower and upper coordinate of each dimension. A negative number negates the result.
fn ordered_coordinate(a: &[Datum]) -> SqlResult<Datum> {
    let n = int(&a[1]);
    let index =
        n.unsigned_abs().checked_sub(1).ok_or_else(|| element_error("zero cube index is not defined"))?
            as usize;
    let coordinate = a[0].argument::<Cube>()?.extent(index / 2)[index % 2];
    Ok(Datum::Float8(if n < 0 { -coordinate } else { coordinate }))
}

fn subset(a: &[Datum]) -> SqlResult<Datum> {
    let Cube(dimensions) = a[0].argument()?;
    let chosen = |n: &Datum| usize::try_from(int(n) - 1).ok().and_then(|n| dimensions.get(n).copied());
    let chosen: Option<Vec<_>> = items(&a[1])?.iter().map(chosen).collect();
    cube_of(chosen.ok_or_else(|| element_error("Index out of bounds"))?.into_iter())
}

/// Whether `outer` contains `inner`. Dimensions that only `outer` has do not count.
fn contains(outer: &Cube, inner: &Cube) -> SqlResult<Datum> {
    Ok(Datum::Bool(
        outer.extents_beside(inner).take(inner.0.len()).all(|[a, b]| !(a[0] > b[0] || a[1] < b[1])),
    ))
}

fn combined(a: &[Datum], combine: fn([[f64; 2]; 2]) -> [f64; 2]) -> SqlResult<Datum> {
    let (one, other) = pair(a)?;
    cube_of(one.extents_beside(other).map(combine))
}

fn folded_gaps(a: &[Datum], fold: fn(f64, f64) -> f64) -> SqlResult<Datum> {
    let (one, other) = pair(a)?;
    Ok(Datum::Float8(one.gaps(other).fold(0.0, fold)))
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 22,
    name: "cube",
    version: "1.5",
    description: "points and boxes in many dimensions",
    first_oid: 8600,
    types: &[ExtensionType::new::<Cube>(SqlType::CUBE, type_names!("cube"), true)],
    functions: &[
        function!("cube", [FLOAT8] -> CUBE, |_, a| cube_of([[float(&a[0]); 2]].into_iter())),
        function!("cube", [FLOAT8, FLOAT8] -> CUBE, |_, a| cube_of([[float(&a[0]), float(&a[1])]].into_iter())),
        function!("cube", [FLOAT8_ARRAY] -> CUBE, |_, a| from_corners(&a[0], &a[0])),
        function!("cube", [FLOAT8_ARRAY, FLOAT8_ARRAY] -> CUBE, |_, a| from_corners(&a[0], &a[1])),
        function!("cube", [CUBE, FLOAT8] -> CUBE, |_, a| with_dimension(&a[0], &a[1], &a[1])),
        function!("cube", [CUBE, FLOAT8, FLOAT8] -> CUBE, |_, a| with_dimension(&a[0], &a[1], &a[2])),
        function!("cube_dim", [CUBE] -> INT4, |_, a| int4_from_usize(a[0].argument::<Cube>()?.0.len())),
        function!("cube_ll_coord", [CUBE, INT4] -> FLOAT8, |_, a| side(a, 0)),
        function!("cube_ur_coord", [CUBE, INT4] -> FLOAT8, |_, a| side(a, 1)),
        function!("cube_coord", [CUBE, INT4] -> FLOAT8, |_, a| coordinate(a)),
        function!("cube_coord_llur", [CUBE, INT4] -> FLOAT8, |_, a| ordered_coordinate(a)),
        function!("cube_is_point", [CUBE] -> BOOL, |_, a| Ok(Datum::Bool(a[0].argument::<Cube>()?.is_point()))),
        function!("cube_size", [CUBE] -> FLOAT8, |_, a| {
            let lengths = a[0].argument::<Cube>()?.0.iter().map(|[a, b]| (a - b).abs());
            Ok(Datum::Float8(lengths.reduce(|size, length| size * length).unwrap_or(0.0)))
        }),
        function!("cube_subset", [CUBE, INT4_ARRAY] -> CUBE, |_, a| subset(a)),
        function!("cube_union", [CUBE, CUBE] -> CUBE, |_, a| combined(a, |[a, b]| [a[0].min(b[0]), a[1].max(b[1])])),
        function!("cube_inter", [CUBE, CUBE] -> CUBE, |_, a| combined(a, |[a, b]| [a[0].max(b[0]), a[1].min(b[1])])),
        function!("cube_enlarge", [CUBE, FLOAT8, INT4] -> CUBE, |_, a| {
            Ok(a[0].argument::<Cube>()?.enlarged(float(&a[1]), int(&a[2]).max(0) as usize).into_datum())
        }),
        function!("cube_contains", [CUBE, CUBE] -> BOOL, |_, a| contains(a[0].argument()?, a[1].argument()?)),
        function!("cube_contained", [CUBE, CUBE] -> BOOL, |_, a| contains(a[1].argument()?, a[0].argument()?)),
        function!("cube_overlap", [CUBE, CUBE] -> BOOL, |_, a| pair(a).map(|(a, b)| Datum::Bool(a.gaps(b).all(|gap| gap == 0.0)))),
        function!("cube_distance", [CUBE, CUBE] -> FLOAT8, |_, a| pair(a).map(|(a, b)| Datum::Float8(a.distance(b)))),
        function!("distance_taxicab", [CUBE, CUBE] -> FLOAT8, |_, a| folded_gaps(a, |sum, gap| sum + gap)),
        function!("distance_chebyshev", [CUBE, CUBE] -> FLOAT8, |_, a| folded_gaps(a, f64::max)),
        function!("cube_cmp", [CUBE, CUBE] -> INT4, |_, a| pair(a).map(|(a, b)| Datum::Int4(a.compare(b) as i32))),
    ],
    operators: &[
        ("&&", "cube_overlap"),
        ("@>", "cube_contains"),
        ("<@", "cube_contained"),
        ("->", "cube_coord"),
        ("~>", "cube_coord_llur"),
        ("<->", "cube_distance"),
        ("<#>", "distance_taxicab"),
        ("<=>", "distance_chebyshev"),
    ],
    operator_classes: &[
        OperatorClassDefinition::new("btree", "cube_ops", SqlType::CUBE, ClassSupport::OfType).by_default(),
        OperatorClassDefinition::new(
            "gist",
            "gist_cube_ops",
            SqlType::CUBE,
            ClassSupport::Gist(&index::CUBES),
        )
        .by_default(),
    ],
    ..EMPTY
};
