//! The `jsonb_path_*` functions and the `@?` and `@@` operators.

use super::{
    CallContext, Function, Rows, ScalarBody, SetReturningBody, SetReturningFunction, Volatility, one_column,
};
use crate::json::{Json, Jsonb, Node};
use crate::jsonpath::{PathEvaluation, ResultMode};
use crate::{Datum, SqlError, SqlResult, function};

/// Prepares the evaluation of a jsonpath. The arguments are the target, the path, and optionally `vars` and `silent`.
fn evaluation<'a>(cx: &'a CallContext<'_>, a: &'a [Datum], zoned: bool) -> SqlResult<PathEvaluation<'a>> {
    let (Datum::Jsonb(target), Datum::JsonPath(path)) = (&a[0], &a[1]) else {
        return Err(SqlError::internal("jsonpath function called with arguments of the wrong type"));
    };
    let variables = match a.get(2) {
        Some(Datum::Jsonb(variables)) => variables.root(),
        _ => Json::empty_object(),
    };
    let silent = a.get(3).is_some_and(Datum::is_true);
    Ok(PathEvaluation { path, root: target.root(), variables, silent, zoned, formatting: cx.formatting })
}

fn truth(is_so: SqlResult<Option<bool>>) -> SqlResult<Datum> {
    Ok(is_so?.map_or(Datum::Null, Datum::Bool))
}

fn exists(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Datum> {
    truth(evaluation(cx, a, zoned)?.exists())
}

fn matches(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Datum> {
    truth(evaluation(cx, a, zoned)?.matches())
}

fn all(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Vec<Jsonb>> {
    Ok(evaluation(cx, a, zoned)?.search(ResultMode::All)?.1)
}

fn array(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Datum> {
    let found = all(cx, a, zoned)?;
    let items = found.iter().map(|json| Node::from(json.root())).collect();
    Node::Array(items).encode().map(Datum::Jsonb)
}

fn first(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Datum> {
    Ok(all(cx, a, zoned)?.into_iter().next().map_or(Datum::Null, Datum::Jsonb))
}

fn rows(cx: &CallContext<'_>, a: &[Datum], zoned: bool) -> SqlResult<Rows> {
    Ok(Box::new(all(cx, a, zoned)?.into_iter().map(|json| Ok(vec![Datum::Jsonb(json)]))))
}

/// Prepares the evaluation for an operator, which runs in silent mode without variables.
fn silently<'a>(cx: &'a CallContext<'_>, a: &'a [Datum]) -> SqlResult<PathEvaluation<'a>> {
    Ok(PathEvaluation { silent: true, ..evaluation(cx, a, false)? })
}

/// Declares each function with two to four arguments, along with its `_tz` variant that uses the session's time zone.
macro_rules! functions {
    ($($name:literal $zoned:literal $result:ident $body:ident;)*) => {
        &[
            function!("@?", [JSONB, JSONPATH] -> BOOL, |cx, a| truth(silently(cx, a)?.exists())),
            function!("@@", [JSONB, JSONPATH] -> BOOL, |cx, a| truth(silently(cx, a)?.matches())),
            $(
                function!($name, [JSONB, JSONPATH] -> $result, |cx, a| $body(cx, a, false)),
                function!($name, [JSONB, JSONPATH, JSONB] -> $result, |cx, a| $body(cx, a, false)),
                function!($name, [JSONB, JSONPATH, JSONB, BOOL] -> $result, |cx, a| $body(cx, a, false)),
                function!(stable $zoned, [JSONB, JSONPATH] -> $result, |cx, a| $body(cx, a, true)),
                function!(stable $zoned, [JSONB, JSONPATH, JSONB] -> $result, |cx, a| $body(cx, a, true)),
                function!(stable $zoned, [JSONB, JSONPATH, JSONB, BOOL] -> $result, |cx, a| $body(cx, a, true)),
            )*
        ]
    };
}

pub(super) static ALL: &[Function<ScalarBody>] = functions! {
    "jsonb_path_exists" "jsonb_path_exists_tz" BOOL exists;
    "jsonb_path_match" "jsonb_path_match_tz" BOOL matches;
    "jsonb_path_query_array" "jsonb_path_query_array_tz" JSONB array;
    "jsonb_path_query_first" "jsonb_path_query_first_tz" JSONB first;
};

const fn zoned(function: Function<SetReturningBody>) -> SetReturningFunction {
    one_column(Function { volatility: Volatility::Stable, ..function })
}

pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(function!("jsonb_path_query", [JSONB, JSONPATH] -> JSONB, |cx, a| rows(cx, a, false))),
    one_column(function!("jsonb_path_query", [JSONB, JSONPATH, JSONB] -> JSONB, |cx, a| rows(cx, a, false))),
    one_column(
        function!("jsonb_path_query", [JSONB, JSONPATH, JSONB, BOOL] -> JSONB, |cx, a| rows(cx, a, false)),
    ),
    zoned(function!("jsonb_path_query_tz", [JSONB, JSONPATH] -> JSONB, |cx, a| rows(cx, a, true))),
    zoned(function!("jsonb_path_query_tz", [JSONB, JSONPATH, JSONB] -> JSONB, |cx, a| rows(cx, a, true))),
    zoned(
        function!("jsonb_path_query_tz", [JSONB, JSONPATH, JSONB, BOOL] -> JSONB, |cx, a| rows(cx, a, true)),
    ),
];
