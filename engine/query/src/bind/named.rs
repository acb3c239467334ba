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

const PATTERN: &[(&str, ArgumentDefault)] = &[
    ("string", ArgumentDefault::Required),
    ("pattern", ArgumentDefault::Required),
    ("flags", ArgumentDefault::Optional),
];

/// The built-in functions that have named parameters, with each parameter's default. A function has several entries if its overloads
/// order their parameters differently.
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
    ("regexp_like", PATTERN),
    ("regexp_match", PATTERN),
    ("regexp_matches", PATTERN),
    ("regexp_split_to_array", PATTERN),
    ("regexp_split_to_table", PATTERN),
    (
        "regexp_count",
        &[
            ("string", ArgumentDefault::Required),
            ("pattern", ArgumentDefault::Required),
            ("start", ArgumentDefault::Optional),
            ("flags", ArgumentDefault::Optional),
        ],
    ),
    (
        "regexp_instr",
        &[
            ("string", ArgumentDefault::Required),
            ("pattern", ArgumentDefault::Required),
            ("start", ArgumentDefault::Optional),
            ("N", ArgumentDefault::Optional),
            ("endoption", ArgumentDefault::Optional),
            ("flags", ArgumentDefault::Optional),
            ("subexpr", ArgumentDefault::Optional),
        ],
    ),
    (
        "regexp_substr",
        &[
            ("string", ArgumentDefault::Required),
            ("pattern", ArgumentDefault::Required),
            ("start", ArgumentDefault::Optional),
            ("N", ArgumentDefault::Optional),
            ("flags", ArgumentDefault::Optional),
            ("subexpr", ArgumentDefault::Optional),
        ],
    ),
    (
        "regexp_replace",
        &[
            ("string", ArgumentDefault::Required),
            ("pattern", ArgumentDefault::Required),
            ("replacement", ArgumentDefault::Required),
            ("start", ArgumentDefault::Optional),
            ("N", ArgumentDefault::Optional),
            ("flags", ArgumentDefault::Optional),
        ],
    ),
    (
        "regexp_replace",
        &[
            ("string", ArgumentDefault::Required),
            ("pattern", ArgumentDefault::Required),
            ("replacement", ArgumentDefault::Required),
            ("flags", ArgumentDefault::Required),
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
        if written.windows(2).any(|pair| pair[0].name.is_some() && pair[1].name.is_none())
            && parameters(name).is_some()
        {
            let message = "positional argument cannot follow named argument";
            return Err(SqlError::new(sqlstate::SYNTAX_ERROR, message));
        }
        let mut overloads = PARAMETERS.iter().filter(|(function, _)| *function == name);
        overloads
            .find_map(|(_, parameters)| in_declared_order(parameters, written, &args))
            .ok_or_else(|| self.undefined_function(name, &types))
    }
}

/// Returns the arguments for one list of parameters, or `None` if they do not fit it.
fn in_declared_order(
    parameters: &[(&str, ArgumentDefault)],
    written: &[Argument],
    args: &[TypedExpr],
) -> Option<Vec<TypedExpr>> {
    let mut places: Vec<Option<TypedExpr>> = vec![None; parameters.len()];
    for (n, (written, arg)) in written.iter().zip(args).enumerate() {
        let place = match &written.name {
            Some(name) => parameters.iter().position(|(parameter, _)| parameter == name)?,
            None => n,
        };
        if places.get_mut(place)?.replace(arg.clone()).is_some() {
            return None;
        }
    }
    while matches!(places.last(), Some(None))
        && matches!(parameters[places.len() - 1].1, ArgumentDefault::Optional)
    {
        places.pop();
    }
    places.into_iter().zip(parameters).map(|(place, (_, absent))| place.or_else(|| value(*absent))).collect()
}
