//! Named arguments and argument defaults of built-in functions.

use sextant_parser::ast::Argument;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::expr::constant;
use super::{Binder, Typed};

/// The default value of an omitted argument.
#[derive(Debug, Clone, Copy)]
enum Absent {
    /// The argument is required.
    Refused,
    Zero,
    True,
    False,
    /// The untyped literal `{}`.
    Empty,
    Text(&'static str),
}

/// The parameters of the `jsonb_path_*` functions.
const PATH: &[(&str, Absent)] = &[
    ("target", Absent::Refused),
    ("path", Absent::Refused),
    ("vars", Absent::Empty),
    ("silent", Absent::False),
];

/// The built-in functions that have named parameters, with each parameter's default.
const PARAMETERS: &[(&str, &[(&str, Absent)])] = &[
    (
        "make_interval",
        &[
            ("years", Absent::Zero),
            ("months", Absent::Zero),
            ("weeks", Absent::Zero),
            ("days", Absent::Zero),
            ("hours", Absent::Zero),
            ("mins", Absent::Zero),
            ("secs", Absent::Zero),
        ],
    ),
    ("make_date", &[("year", Absent::Refused), ("month", Absent::Refused), ("day", Absent::Refused)]),
    ("make_time", &[("hour", Absent::Refused), ("min", Absent::Refused), ("sec", Absent::Refused)]),
    (
        "make_timestamp",
        &[
            ("year", Absent::Refused),
            ("month", Absent::Refused),
            ("mday", Absent::Refused),
            ("hour", Absent::Refused),
            ("min", Absent::Refused),
            ("sec", Absent::Refused),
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
            ("jsonb_in", Absent::Refused),
            ("path", Absent::Refused),
            ("replacement", Absent::Refused),
            ("create_if_missing", Absent::True),
        ],
    ),
    (
        "jsonb_set_lax",
        &[
            ("jsonb_in", Absent::Refused),
            ("path", Absent::Refused),
            ("replacement", Absent::Refused),
            ("create_if_missing", Absent::True),
            ("null_value_treatment", Absent::Text("use_json_null")),
        ],
    ),
    (
        "jsonb_insert",
        &[
            ("jsonb_in", Absent::Refused),
            ("path", Absent::Refused),
            ("replacement", Absent::Refused),
            ("insert_after", Absent::False),
        ],
    ),
    ("parse_ident", &[("str", Absent::Refused), ("strict", Absent::True)]),
];

fn parameters(name: &str) -> Option<&'static [(&'static str, Absent)]> {
    PARAMETERS.iter().find(|(function, _)| *function == name).map(|(_, parameters)| *parameters)
}

fn value(absent: Absent) -> Option<Typed> {
    match absent {
        Absent::Refused => None,
        Absent::Zero => Some(constant(Datum::Int4(0), SqlType::INT4)),
        Absent::True => Some(constant(Datum::Bool(true), SqlType::BOOL)),
        Absent::False => Some(constant(Datum::Bool(false), SqlType::BOOL)),
        Absent::Empty => Some(constant(Datum::text("{}"), SqlType::UNKNOWN)),
        Absent::Text(text) => Some(constant(Datum::text(text), SqlType::TEXT)),
    }
}

/// Returns the defaults of the parameters after the first `given`, or `None` if any of them is required.
pub(super) fn defaults(name: &str, given: usize) -> Option<Vec<Typed>> {
    let missing = parameters(name)?.get(given..)?;
    missing.iter().map(|(_, absent)| value(*absent)).collect()
}

impl Binder<'_> {
    /// Reorders named arguments into declaration order, and fills in defaults.
    pub(super) fn in_order(
        &self,
        name: &str,
        written: &[Argument],
        args: Vec<Typed>,
    ) -> SqlResult<Vec<Typed>> {
        let types: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        let undefined = || self.undefined_function(name, &types);
        let parameters = parameters(name).ok_or_else(undefined)?;
        let mut places: Vec<Option<Typed>> = vec![None; parameters.len()];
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
        let filled =
            places.into_iter().zip(parameters).map(|(place, (_, absent))| place.or_else(|| value(*absent)));
        filled.collect::<Option<_>>().ok_or_else(undefined)
    }
}
