//! The extension `intarray`: functions and operators for arrays of integers without NULLs, and the type `query_int`.

use super::boolean_query::{BooleanQuery, query_type};
use super::{ClassSupport, EMPTY, ExtensionDefinition, OperatorClassDefinition, type_names};
use crate::calling::args::{int, int4_from_usize, text};
use crate::inverted::{KeyCondition, integer_element_key};
use crate::{Array, Datum, ExtensionType, SqlError, SqlResult, SqlType, function, gist, sqlstate};

impl SqlType {
    pub const QUERY_INT: SqlType = SqlType::from_oid_unchecked(15_030);
}

/// A value of type `query_int`, such as `1 & (2 | 3)`.
#[derive(Debug, PartialEq)]
struct IntegerQuery(BooleanQuery<i32>);

impl IntegerQuery {
    fn parse(text: &str) -> SqlResult<IntegerQuery> {
        let operand: fn(&str) -> Option<(i32, &str)> = |text| {
            let digits = text.strip_prefix('-').unwrap_or(text);
            let rest = digits.trim_start_matches(|c: char| c.is_ascii_digit());
            Some((text[..text.len() - rest.len()].parse().ok()?, rest))
        };
        BooleanQuery::parse(text, operand).map(IntegerQuery)
    }

    fn to_text(&self) -> String {
        self.0.to_text(false)
    }

    fn to_stored_text(&self) -> String {
        self.0.to_text(true)
    }
}

query_type!(IntegerQuery, QUERY_INT);

/// Returns the index keys that an array must have to match a `query_int`.
pub(crate) fn key_condition(query: &Datum) -> Option<KeyCondition> {
    Some(query.downcast::<IntegerQuery>()?.0.key_condition(&|n| integer_element_key(*n)))
}

fn integers(array: &Datum) -> SqlResult<Vec<i32>> {
    let element = |item: &Datum| match item {
        Datum::Int4(n) => Ok(*n),
        _ => Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, "array must not contain nulls")),
    };
    array.as_array().iter().flat_map(|array| &array.items).map(element).collect()
}

fn array_of(integers: impl IntoIterator<Item = i32>) -> SqlResult<Datum> {
    Ok(Datum::array(Array::from_items(SqlType::INT4, integers.into_iter().map(Datum::Int4).collect())))
}

/// Returns an array with the dimensions of `original` if it has as many elements, and otherwise with its lower bound.
fn shaped_like(original: &Datum, integers: Vec<i32>) -> SqlResult<Datum> {
    let mut array = Array::from_items(SqlType::INT4, integers.into_iter().map(Datum::Int4).collect());
    match (original.as_array(), &mut array.dims[..]) {
        (Some(original), _) if original.items.len() == array.items.len() => {
            array.dims.clone_from(&original.dims)
        }
        (Some(original), [only]) if original.dims.len() == 1 => only.lower = original.dims[0].lower,
        _ => {}
    }
    Ok(Datum::array(array))
}

fn to_set(mut integers: Vec<i32>) -> Vec<i32> {
    integers.sort_unstable();
    integers.dedup();
    integers
}

fn sort(array: &Datum, direction: &str) -> SqlResult<Datum> {
    let mut all = integers(array)?;
    all.sort_unstable();
    if direction.eq_ignore_ascii_case("desc") {
        all.reverse();
    } else if all.len() > 1 && !direction.eq_ignore_ascii_case("asc") {
        return Err(SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            "second parameter must be \"ASC\" or \"DESC\"",
        ));
    }
    shaped_like(array, all)
}

/// Returns `len` elements from the 1-based `start`. Negative arguments count from the end, and a length of 0 means all.
fn subarray(array: &Datum, start: i64, len: i64) -> SqlResult<Datum> {
    let all = integers(array)?;
    let count = all.len() as i64;
    let start = if start < 0 { count + start } else { (start - 1).max(0) };
    let end = if len > 0 { start + len } else { count + len };
    array_of(all.get(start.max(0) as usize..end.clamp(0, count) as usize).unwrap_or_default().iter().copied())
}

/// Returns the distinct elements of the first array that are in the second, or those that are not.
fn filtered(a: &[Datum], is_in_second: bool) -> SqlResult<Datum> {
    let (first, second) = (to_set(integers(&a[0])?), to_set(integers(&a[1])?));
    array_of(first.into_iter().filter(|n| second.binary_search(n).is_ok() == is_in_second))
}

fn matches(array: &Datum, query: &Datum) -> SqlResult<Datum> {
    let set = to_set(integers(array)?);
    Ok(Datum::Bool(query.argument::<IntegerQuery>()?.0.matches(&|n| set.binary_search(n).is_ok())))
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 24,
    name: "intarray",
    version: "1.5",
    description: "integer arrays as sets, with searches that can use an index",
    first_oid: 9000,
    types: &[ExtensionType::new::<IntegerQuery>(SqlType::QUERY_INT, type_names!("query_int"), false)],
    functions: &[
        function!("icount", [INT4_ARRAY] -> INT4, |_, a| int4_from_usize(a[0].as_array().map_or(0, |array| array.items.len()))),
        function!("sort", [INT4_ARRAY] -> INT4_ARRAY, |_, a| sort(&a[0], "asc")),
        function!("sort", [INT4_ARRAY, TEXT] -> INT4_ARRAY, |_, a| sort(&a[0], text(&a[1]))),
        function!("sort_asc", [INT4_ARRAY] -> INT4_ARRAY, |_, a| sort(&a[0], "asc")),
        function!("sort_desc", [INT4_ARRAY] -> INT4_ARRAY, |_, a| sort(&a[0], "desc")),
        function!("uniq", [INT4_ARRAY] -> INT4_ARRAY, |_, a| {
            let mut all = integers(&a[0])?;
            all.dedup();
            shaped_like(&a[0], all)
        }),
        function!("idx", [INT4_ARRAY, INT4] -> INT4, |_, a| {
            int4_from_usize(integers(&a[0])?.iter().position(|n| i64::from(*n) == int(&a[1])).map_or(0, |n| n + 1))
        }),
        function!("subarray", [INT4_ARRAY, INT4] -> INT4_ARRAY, |_, a| subarray(&a[0], int(&a[1]), 0)),
        function!("subarray", [INT4_ARRAY, INT4, INT4] -> INT4_ARRAY, |_, a| subarray(&a[0], int(&a[1]), int(&a[2]))),
        function!("intset", [INT4] -> INT4_ARRAY, |_, a| array_of([int(&a[0]) as i32])),
        function!("intarray_push_elem", [INT4_ARRAY, INT4] -> INT4_ARRAY, |_, a| {
            array_of(integers(&a[0])?.into_iter().chain([int(&a[1]) as i32]))
        }),
        function!("intarray_push_array", [INT4_ARRAY, INT4_ARRAY] -> INT4_ARRAY, |_, a| {
            array_of([integers(&a[0])?, integers(&a[1])?].concat())
        }),
        function!("intarray_del_elem", [INT4_ARRAY, INT4] -> INT4_ARRAY, |_, a| {
            shaped_like(&a[0], integers(&a[0])?.into_iter().filter(|n| i64::from(*n) != int(&a[1])).collect())
        }),
        function!("intset_subtract", [INT4_ARRAY, INT4_ARRAY] -> INT4_ARRAY, |_, a| filtered(a, false)),
        function!("_int_inter", [INT4_ARRAY, INT4_ARRAY] -> INT4_ARRAY, |_, a| filtered(a, true)),
        function!("intset_union_elem", [INT4_ARRAY, INT4] -> INT4_ARRAY, |_, a| {
            array_of(to_set([integers(&a[0])?, vec![int(&a[1]) as i32]].concat()))
        }),
        function!("_int_union", [INT4_ARRAY, INT4_ARRAY] -> INT4_ARRAY, |_, a| {
            array_of(to_set([integers(&a[0])?, integers(&a[1])?].concat()))
        }),
        function!("boolop", [INT4_ARRAY, QUERY_INT] -> BOOL, |_, a| matches(&a[0], &a[1])),
        function!("rboolop", [QUERY_INT, INT4_ARRAY] -> BOOL, |_, a| matches(&a[1], &a[0])),
    ],
    operators: &[
        ("#", "icount"),
        ("#", "idx"),
        ("+", "intarray_push_elem"),
        ("+", "intarray_push_array"),
        ("-", "intarray_del_elem"),
        ("-", "intset_subtract"),
        ("&", "_int_inter"),
        ("|", "intset_union_elem"),
        ("|", "_int_union"),
        ("@@", "boolop"),
        ("~~", "rboolop"),
    ],
    redefined_operators: &[
        ("&&", SqlType::INT4_ARRAY),
        ("@>", SqlType::INT4_ARRAY),
        ("<@", SqlType::INT4_ARRAY),
    ],
    operator_classes: &[
        OperatorClassDefinition::new(
            "gist",
            "gist__int_ops",
            SqlType::INT4_ARRAY,
            ClassSupport::Gist(&gist::ARRAYS),
        )
        .by_default(),
        OperatorClassDefinition::new(
            "gist",
            "gist__intbig_ops",
            SqlType::INT4_ARRAY,
            ClassSupport::Gist(&gist::ARRAYS),
        ),
        OperatorClassDefinition::new("gin", "gin__int_ops", SqlType::INT4_ARRAY, ClassSupport::OfType),
    ],
    ..EMPTY
};
