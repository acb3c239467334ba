//! The LIKE and regular expression operators, from whose patterns the planner derives key ranges.

use sextant_values::{
    Datum, SqlError, SqlResult, function, functions, ilike, like, regex_matches_in, sqlstate,
};

use crate::{Function, FunctionImpl};

pub static LIKE: Function =
    function!("~~", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_like(cx, a, false)));

pub static ILIKE: Function =
    function!("~~*", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_like(cx, a, true)));

pub static MATCH: Function =
    function!("~", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_matches(cx, a, false)));

pub static MATCH_ANY_CASE: Function =
    function!("~*", [TEXT, TEXT] -> BOOL, FunctionImpl::Values(|cx, a| run_matches(cx, a, true)));

fn run_like(cx: &functions::CallContext<'_>, a: &[Datum], ignore_case: bool) -> SqlResult<Datum> {
    let text = |n: usize| a.get(n).and_then(Datum::as_str).unwrap_or_default();
    let escape = match a.get(2) {
        None => Some('\\'),
        Some(_) => {
            let mut chars = text(2).chars();
            let first = chars.next();
            if chars.next().is_some() {
                let message = "invalid escape string";
                return Err(SqlError::new(sqlstate::INVALID_ESCAPE, message)
                    .hint("Escape string must be empty or one character."));
            }
            first
        }
    };
    if !ignore_case {
        return like(text(0), text(1), escape, false).map(Datum::Bool);
    }
    let collation = cx.types.first().map(|ty| ty.collation).unwrap_or_default();
    ilike(collation, text(0), text(1), escape).map(Datum::Bool)
}

fn run_matches(cx: &functions::CallContext<'_>, a: &[Datum], ignore_case: bool) -> SqlResult<Datum> {
    let text = |n: usize| a.get(n).and_then(Datum::as_str).unwrap_or_default();
    let collation = cx.types.first().map(|ty| ty.collation).unwrap_or_default();
    regex_matches_in(collation, text(0), text(1), ignore_case).map(Datum::Bool)
}
