//! Named arguments and argument defaults of built-in functions.

use sextant_parser::ast::Argument;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::expr::constant;
use super::{Binder, TypedExpr};

/// The default value of an omitted argument.
#[derive(Debug, Clone, Copy)]
enum ArgumentDefault {
    /// The argument is required.
    Required,
    /// Another overload lacks the argument and those after it.
    Optional,
    Zero,
    One,
    True,
    False,
    /// The untyped literal `{}`.
    Empty,
    Text(&'static str),
}

/// The parameters of the `jsonb_path_*` functions.
const PATH: &[(&str, ArgumentDefault)] = &[
    ("target", ArgumentDefault::Required),
    ("path", ArgumentDefault::Required),
    ("vars", ArgumentDefault::Empty),
    ("silent", ArgumentDefault::False),
];

const STRIP_NULLS: &[(&str, ArgumentDefault)] =
    &[("target", ArgumentDefault::Required), ("strip_in_arrays", ArgumentDefault::Optional)];

const GRID: &[(&str, ArgumentDefault)] =
    &[("size", ArgumentDefault::Required), ("bounds", ArgumentDefault::Required)];

/// The built-in functions that have named parameters, with each parameter's default.
const PARAMETERS: &[(&str, &[(&str, ArgumentDefault)])] = &[
    (
        "make_interval",
        &[
            ("years", ArgumentDefault::Zero),
            ("months", ArgumentDefault::Zero),
            ("weeks", ArgumentDefault::Zero),
            ("days", ArgumentDefault::Zero),
            ("hours", ArgumentDefault::Zero),
            ("mins", ArgumentDefault::Zero),
            ("secs", ArgumentDefault::Zero),
        ],
    ),
    ("pg_terminate_backend", &[("pid", ArgumentDefault::Required), ("timeout", ArgumentDefault::Zero)]),
    (
        "make_date",
        &[
            ("year", ArgumentDefault::Required),
            ("month", ArgumentDefault::Required),
            ("day", ArgumentDefault::Required),
        ],
    ),
    (
        "make_time",
        &[
            ("hour", ArgumentDefault::Required),
            ("min", ArgumentDefault::Required),
            ("sec", ArgumentDefault::Required),
        ],
    ),
    (
        "make_timestamp",
        &[
            ("year", ArgumentDefault::Required),
            ("month", ArgumentDefault::Required),
            ("mday", ArgumentDefault::Required),
            ("hour", ArgumentDefault::Required),
            ("min", ArgumentDefault::Required),
            ("sec", ArgumentDefault::Required),
        ],
    ),
    ("jsonb_path_exists", PATH),
    ("jsonb_path_exists_tz", PATH),
    ("jsonb_path_match", PATH),
    ("jsonb_path_match_tz", PATH),
    ("jsonb_path_query", PATH),
    ("jsonb_path_query_tz", PATH),
    ("jsonb_path_query_array", PATH),
    ("jsonb_path_query_array_tz", PATH),
    ("jsonb_path_query_first", PATH),
    ("jsonb_path_query_first_tz", PATH),
    (
        "jsonb_set",
        &[
            ("jsonb_in", ArgumentDefault::Required),
            ("path", ArgumentDefault::Required),
            ("replacement", ArgumentDefault::Required),
            ("create_if_missing", ArgumentDefault::True),
        ],
    ),
    (
        "jsonb_set_lax",
        &[
            ("jsonb_in", ArgumentDefault::Required),
            ("path", ArgumentDefault::Required),
            ("replacement", ArgumentDefault::Required),
            ("create_if_missing", ArgumentDefault::True),
            ("null_value_treatment", ArgumentDefault::Text("use_json_null")),
        ],
    ),
    (
        "jsonb_insert",
        &[
            ("jsonb_in", ArgumentDefault::Required),
            ("path", ArgumentDefault::Required),
            ("replacement", ArgumentDefault::Required),
            ("insert_after", ArgumentDefault::False),
        ],
    ),
    ("random", &[("min", ArgumentDefault::Required), ("max", ArgumentDefault::Required)]),
    ("random_normal", &[("mean", ArgumentDefault::Zero), ("stddev", ArgumentDefault::One)]),
    (
        "array_sort",
        &[
            ("array", ArgumentDefault::Required),
            ("descending", ArgumentDefault::Optional),
            ("nulls_first", ArgumentDefault::Optional),
        ],
    ),
    (
        "st_subdivide",
        &[
            ("geom", ArgumentDefault::Required),
            ("maxvertices", ArgumentDefault::Optional),
            ("gridsize", ArgumentDefault::Optional),
        ],
    ),
    ("st_squaregrid", GRID),
    ("st_hexagongrid", GRID),
    ("json_strip_nulls", STRIP_NULLS),
    ("jsonb_strip_nulls", STRIP_NULLS),
    ("parse_ident", &[("str", ArgumentDefault::Required), ("strict", ArgumentDefault::True)]),
];

fn parameters(name: &str) -> Option<&'static [(&'static str, ArgumentDefault)]> {
    PARAMETERS.iter().find(|(function, _)| *function == name).map(|(_, parameters)| *parameters)
}

fn value(absent: ArgumentDefault) -> Option<TypedExpr> {
    match absent {
        ArgumentDefault::Required | ArgumentDefault::Optional => None,
        ArgumentDefault::Zero => Some(constant(Datum::Int4(0), SqlType::INT4)),
        ArgumentDefault::One => Some(constant(Datum::Int4(1), SqlType::INT4)),
        ArgumentDefault::True => Some(constant(Datum::Bool(true), SqlType::BOOL)),
        ArgumentDefault::False => Some(constant(Datum::Bool(false), SqlType::BOOL)),
        ArgumentDefault::Empty => Some(constant(Datum::text("{}"), SqlType::UNKNOWN)),
        ArgumentDefault::Text(text) => Some(constant(Datum::text(text), SqlType::TEXT)),
    }
}

/// Returns the defaults of the parameters after the first `given`, or `None` if any of them is required.
pub(super) fn defaults(name: &str, given: usize) -> Option<Vec<TypedExpr>> {
    let missing = parameters(name)?.get(given..)?;
    missing.iter().map(|(_, absent)| value(*absent)).collect()
}

impl Binder<'_> {
    /// Reorders named arguments into declaration order, and fills in defaults.
    pub(super) fn reorder_named_arguments(
        &self,
        name: &str,
        written: &[Argument],
        args: Vec<TypedExpr>,
    ) -> SqlResult<Vec<TypedExpr>> {
        let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let undefined = || self.undefined_function(name, &types);
        let parameters = parameters(name).ok_or_else(undefined)?;
        let mut places: Vec<Option<TypedExpr>> = vec![None; parameters.len()];
        let mut named = false;
        for (n, (written, arg)) in written.iter().zip(args).enumerate() {
            let place = match &written.name {
                Some(name) => parameters.iter().position(|(parameter, _)| parameter == name),
                None if named => {
                    let message = "positional argument cannot follow named argument";
                    return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
                }
                None => Some(n),
            };
            named |= written.name.is_some();
            let place = place.and_then(|place| places.get_mut(place)).ok_or_else(undefined)?;
            if place.replace(arg).is_some() {
                return Err(undefined());
            }
        }
        while matches!(places.last(), Some(None))
            && matches!(parameters[places.len() - 1].1, ArgumentDefault::Optional)
        {
            places.pop();
        }
        let filled =
            places.into_iter().zip(parameters).map(|(place, (_, absent))| place.or_else(|| value(*absent)));
        filled.collect::<Option<_>>().ok_or_else(undefined)
    }
}
