//! Functions and operators for ranges and multiranges. Most operations treat both as a sorted list of ranges.

use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::range::{
    Bound, Multirange, Range, contains, difference, does_not_extend_left, does_not_extend_right,
    intersection, is_adjacent, is_before, overlaps,
};
use crate::{Datum, SqlError, SqlResult, SqlType, function, sqlstate};

fn wrong() -> SqlError {
    SqlError::internal("range function called with an argument of the wrong type")
}

fn range(datum: &Datum) -> SqlResult<&Range> {
    match datum {
        Datum::Range(range) => Ok(range),
        _ => Err(wrong()),
    }
}

fn multirange(datum: &Datum) -> SqlResult<&Multirange> {
    match datum {
        Datum::Multirange(multirange) => Ok(multirange),
        _ => Err(wrong()),
    }
}

/// Returns a range or multirange as a list of non-empty ranges.
fn parts(datum: &Datum) -> SqlResult<&[Range]> {
    match datum {
        Datum::Range(range) => Ok(range.parts()),
        Datum::Multirange(multirange) => Ok(multirange.ranges()),
        _ => Err(wrong()),
    }
}

fn truth(is_so: bool) -> SqlResult<Datum> {
    Ok(Datum::Bool(is_so))
}

fn made(range: SqlResult<Range>) -> SqlResult<Datum> {
    range.map(|range| Datum::Range(range.into()))
}

fn all_of(element: SqlType, ranges: Vec<Range>) -> SqlResult<Datum> {
    Ok(Datum::Multirange(Multirange::new(element, ranges).into()))
}

/// Implements the range constructors, such as `int4range(1, 5, '[]')`.
fn construct(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (low, high) = match a.get(2) {
        None => (true, false),
        Some(flags) => match flags.as_str() {
            Some("[]") => (true, true),
            Some("[)") => (true, false),
            Some("(]") => (false, true),
            Some("()") => (false, false),
            Some(_) => {
                let hint = "Valid values are \"[]\", \"[)\", \"(]\", and \"()\".";
                return Err(SqlError::syntax("invalid range bound flags").hint(hint));
            }
            None => {
                let message = "range constructor flags argument must not be null";
                return Err(SqlError::new(sqlstate::DATA_EXCEPTION, message));
            }
        },
    };
    made(Range::of_type(cx.result, Bound::lower(a[0].clone(), low), Bound::upper(a[1].clone(), high)))
}

/// Implements the multirange constructors, such as `int4multirange(a, b)`.
fn collect(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let element = cx.result.multirange_element().ok_or_else(wrong)?;
    if a.iter().any(Datum::is_null) {
        let message = "multirange values cannot contain null members";
        return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
    }
    all_of(element, a.iter().map(|one| range(one).cloned()).collect::<SqlResult<_>>()?)
}

/// Implements the constructors of user-defined multirange types, whose argument is one range or an array of ranges.
fn collect_argument(cx: &CallContext<'_>, members: &Datum) -> SqlResult<Datum> {
    let given = cx.types.get(1).map(|ty| ty.element().unwrap_or(*ty).oid);
    match members {
        Datum::Null => Ok(Datum::Null),
        _ if given != cx.result.range_family().map(|(range, ..)| range.oid) => Err(SqlError::new(
            sqlstate::DATATYPE_MISMATCH,
            "the members of a multirange must have its range type",
        )),
        Datum::Array(array) if array.dims.len() > 1 => {
            let message = "multiranges cannot be constructed from multidimensional arrays";
            Err(SqlError::new(sqlstate::CARDINALITY_VIOLATION, message))
        }
        Datum::Array(array) => collect(cx, &array.items),
        one => collect(cx, std::slice::from_ref(one)),
    }
}

/// The functions that the constructors of user-defined types call. The first argument is a NULL of the result type.
pub(super) static USER_CONSTRUCTORS: &[Function<ScalarBody>] = &[
    function!(nullable "_range_constructor", [ANYRANGE, ANYELEMENT, ANYELEMENT, TEXT] -> ANYRANGE, |cx, a| construct(cx, &a[1..])),
    function!(nullable "_multirange_constructor", [ANYMULTIRANGE] -> ANYMULTIRANGE, |cx, _| collect(cx, &[])),
    function!(nullable "_multirange_constructor", [ANYMULTIRANGE, ANY] -> ANYMULTIRANGE, |cx, a| collect_argument(cx, &a[1])),
];

/// Returns the overall lower and upper bound of a range or multirange, or `None` if it is empty.
fn ends(datum: &Datum) -> SqlResult<Option<(&Bound, &Bound)>> {
    let parts = parts(datum)?;
    let first = parts.first().and_then(|range| range.bounds.as_ref());
    let last = parts.last().and_then(|range| range.bounds.as_ref());
    Ok(first.zip(last).map(|((lower, _), (_, upper))| (lower, upper)))
}

fn lower(a: &[Datum]) -> SqlResult<Datum> {
    Ok(ends(&a[0])?.and_then(|(lower, _)| lower.value.clone()).unwrap_or_default())
}

fn upper(a: &[Datum]) -> SqlResult<Datum> {
    Ok(ends(&a[0])?.and_then(|(_, upper)| upper.value.clone()).unwrap_or_default())
}

fn has_value(whole: &Datum, value: &Datum) -> SqlResult<Datum> {
    let parts = parts(whole)?;
    // Find the first range that does not end below the value.
    let at = parts.partition_point(|range| range.is_below(value));
    truth(parts.get(at).is_some_and(|range| range.contains_value(value)))
}

fn merged(parts: &[Range], element: SqlType) -> SqlResult<Range> {
    match parts {
        [first, .., last] => first.union(last, true),
        [one] => Ok(one.clone()),
        [] => Ok(Range::empty(element)),
    }
}

type Test = fn(&[Range], &[Range]) -> bool;

const CONTAINS: Test = contains;
const IS_CONTAINED: Test = |a, b| contains(b, a);
const IS_AFTER: Test = |a, b| is_before(b, a);

/// Declares a boolean operator for every combination of range and multirange operands.
macro_rules! tests {
    ($($symbol:literal $test:expr;)*) => {
        &[$(
            function!($symbol, [ANYRANGE, ANYRANGE] -> BOOL, |_, a| truth($test(parts(&a[0])?, parts(&a[1])?))),
            function!($symbol, [ANYRANGE, ANYMULTIRANGE] -> BOOL, |_, a| truth($test(parts(&a[0])?, parts(&a[1])?))),
            function!($symbol, [ANYMULTIRANGE, ANYRANGE] -> BOOL, |_, a| truth($test(parts(&a[0])?, parts(&a[1])?))),
            function!($symbol, [ANYMULTIRANGE, ANYMULTIRANGE] -> BOOL, |_, a| truth($test(parts(&a[0])?, parts(&a[1])?))),
        )*]
    };
}

pub(super) static BOOLEAN_OPERATORS: &[Function<ScalarBody>] = tests! {
    "@>" CONTAINS;
    "<@" IS_CONTAINED;
    "&&" overlaps;
    "<<" is_before;
    ">>" IS_AFTER;
    "&<" does_not_extend_right;
    "&>" does_not_extend_left;
    "-|-" is_adjacent;
};

/// Declares the constructors of a range type and its multirange type.
macro_rules! constructors {
    ($($name:literal $range:ident $multi_name:literal $multirange:ident $element:ident;)*) => {
        &[$(
            function!(nullable $name, [$element, $element] -> $range, construct),
            function!(nullable $name, [$element, $element, TEXT] -> $range, construct),
            function!($multi_name, [] -> $multirange, collect),
            function!($multi_name, variadic [$range] -> $multirange, collect),
        )*]
    };
}

pub(super) static CONSTRUCTORS: &[Function<ScalarBody>] = constructors! {
    "int4range" INT4RANGE "int4multirange" INT4MULTIRANGE INT4;
    "int8range" INT8RANGE "int8multirange" INT8MULTIRANGE INT8;
    "numrange" NUMRANGE "nummultirange" NUMMULTIRANGE NUMERIC;
    "daterange" DATERANGE "datemultirange" DATEMULTIRANGE DATE;
    "tsrange" TSRANGE "tsmultirange" TSMULTIRANGE TIMESTAMP;
    "tstzrange" TSTZRANGE "tstzmultirange" TSTZMULTIRANGE TIMESTAMPTZ;
};

/// Declares accessor functions, such as `lower`, for both ranges and multiranges.
macro_rules! questions {
    ($($name:literal $result:ident $body:expr;)*) => {
        &[$(
            function!($name, [ANYRANGE] -> $result, $body),
            function!($name, [ANYMULTIRANGE] -> $result, $body),
        )*]
    };
}

pub(super) static ACCESSORS: &[Function<ScalarBody>] = questions! {
    "lower" ANYELEMENT |_, a| lower(a);
    "upper" ANYELEMENT |_, a| upper(a);
    "isempty" BOOL |_, a| truth(parts(&a[0])?.is_empty());
    "lower_inc" BOOL |_, a| truth(ends(&a[0])?.is_some_and(|(lower, _)| lower.inclusive));
    "upper_inc" BOOL |_, a| truth(ends(&a[0])?.is_some_and(|(_, upper)| upper.inclusive));
    "lower_inf" BOOL |_, a| truth(ends(&a[0])?.is_some_and(|(lower, _)| lower.value.is_none()));
    "upper_inf" BOOL |_, a| truth(ends(&a[0])?.is_some_and(|(_, upper)| upper.value.is_none()));
};

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("@>", [ANYRANGE, ANYELEMENT] -> BOOL, |_, a| has_value(&a[0], &a[1])),
    function!("@>", [ANYMULTIRANGE, ANYELEMENT] -> BOOL, |_, a| has_value(&a[0], &a[1])),
    function!("<@", [ANYELEMENT, ANYRANGE] -> BOOL, |_, a| has_value(&a[1], &a[0])),
    function!("<@", [ANYELEMENT, ANYMULTIRANGE] -> BOOL, |_, a| has_value(&a[1], &a[0])),
    function!("+", [ANYRANGE, ANYRANGE] -> ANYRANGE, |_, a| made(range(&a[0])?.union(range(&a[1])?, false))),
    function!("*", [ANYRANGE, ANYRANGE] -> ANYRANGE, |_, a| made(Ok(range(&a[0])?.intersection(range(&a[1])?)))),
    function!("-", [ANYRANGE, ANYRANGE] -> ANYRANGE, |_, a| made(range(&a[0])?.difference(range(&a[1])?))),
    function!("+", [ANYMULTIRANGE, ANYMULTIRANGE] -> ANYMULTIRANGE, |_, a| {
        all_of(multirange(&a[0])?.element, [parts(&a[0])?, parts(&a[1])?].concat())
    }),
    function!("*", [ANYMULTIRANGE, ANYMULTIRANGE] -> ANYMULTIRANGE, |_, a| {
        all_of(multirange(&a[0])?.element, intersection(parts(&a[0])?, parts(&a[1])?))
    }),
    function!("-", [ANYMULTIRANGE, ANYMULTIRANGE] -> ANYMULTIRANGE, |_, a| {
        all_of(multirange(&a[0])?.element, difference(parts(&a[0])?, parts(&a[1])?))
    }),
    function!("range_merge", [ANYRANGE, ANYRANGE] -> ANYRANGE, |_, a| made(range(&a[0])?.union(range(&a[1])?, true))),
    function!("range_merge", [ANYMULTIRANGE] -> ANYRANGE, |_, a| {
        made(merged(parts(&a[0])?, multirange(&a[0])?.element))
    }),
    function!("multirange", [ANYRANGE] -> ANYMULTIRANGE, |_, a| {
        all_of(range(&a[0])?.element, parts(&a[0])?.to_vec())
    }),
];

fn each(a: &[Datum]) -> SqlResult<Rows> {
    let ranges: Vec<Range> = parts(&a[0])?.to_vec();
    Ok(Box::new(ranges.into_iter().map(|range| Ok(vec![Datum::Range(range.into())]))))
}

pub(super) static ROWS: &[SetReturningFunction] =
    &[one_column(function!("unnest", [ANYMULTIRANGE] -> ANYRANGE, |_, a| each(a)))];
