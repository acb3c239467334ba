//! Case-insensitive functions for citext. As in PostgreSQL, most call the regular expression functions with the flag `i`.

use super::args::{int, int4_from_usize, text};
use super::regexp::{first_match, regexp_matches_rows, regexp_split_rows, replace_with_flags, split};
use super::strings::{position, translate};
use super::{CallContext, Function, ScalarBody, SetReturningFunction, one_column};
use crate::case::{CaseRules, citext_form};
use crate::{Array, Datum, SqlResult, SqlType, function};

/// Returns the arguments with `i` prepended to the flags in argument `n`, so that an explicit case-sensitive flag still wins.
fn ignoring_case(a: &[Datum], n: usize) -> Vec<Datum> {
    let flags = Datum::text(format!("i{}", a.get(n).map_or("", text)));
    a[..n].iter().cloned().chain([flags]).collect()
}

fn parts(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let parts = split(cx, &ignoring_case(a, 2), "regexp_split_to_array")?;
    Ok(Datum::array(Array::from_items(SqlType::TEXT, parts)))
}

fn split_part(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let parts = split(cx, &[a[0].clone(), a[1].clone(), Datum::text("iq")], "split_part")?;
    let n = usize::try_from(int(&a[2]) - 1).ok();
    Ok(n.and_then(|n| parts.into_iter().nth(n)).unwrap_or_default())
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("regexp_match", [CITEXT, CITEXT] -> TEXT_ARRAY, |cx, a| first_match(cx, &ignoring_case(a, 2))),
    function!("regexp_match", [CITEXT, CITEXT, TEXT] -> TEXT_ARRAY, |cx, a| first_match(cx, &ignoring_case(a, 2))),
    function!("regexp_replace", [CITEXT, CITEXT, TEXT] -> TEXT, |cx, a| replace_with_flags(cx, &ignoring_case(a, 3))),
    function!("regexp_replace", [CITEXT, CITEXT, TEXT, TEXT] -> TEXT, |cx, a| replace_with_flags(cx, &ignoring_case(a, 3))),
    function!("regexp_split_to_array", [CITEXT, CITEXT] -> TEXT_ARRAY, |cx, a| parts(cx, a)),
    function!("regexp_split_to_array", [CITEXT, CITEXT, TEXT] -> TEXT_ARRAY, |cx, a| parts(cx, a)),
    function!("strpos", [CITEXT, CITEXT] -> INT4, |_, a| {
        int4_from_usize(position(&citext_form(text(&a[0])), &citext_form(text(&a[1]))))
    }),
    function!("replace", [CITEXT, CITEXT, CITEXT] -> TEXT, |cx, a| replace_with_flags(cx, &[a, &[Datum::text("giq")]].concat())),
    function!("split_part", [CITEXT, CITEXT, INT4] -> TEXT, |cx, a| split_part(cx, a)),
    function!("translate", [CITEXT, CITEXT, TEXT] -> TEXT, |_, a| {
        let (from, to) = (text(&a[1]), text(&a[2]));
        let lower = translate(text(&a[0]), &citext_form(from), to);
        Ok(Datum::text(translate(&lower, &CaseRules::Letters.upper(from), to)))
    }),
];

pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(
        function!("regexp_matches", [CITEXT, CITEXT] -> TEXT_ARRAY, |cx, a| regexp_matches_rows(cx, &ignoring_case(a, 2))),
    ),
    one_column(
        function!("regexp_matches", [CITEXT, CITEXT, TEXT] -> TEXT_ARRAY, |cx, a| regexp_matches_rows(cx, &ignoring_case(a, 2))),
    ),
    one_column(
        function!("regexp_split_to_table", [CITEXT, CITEXT] -> TEXT, |cx, a| regexp_split_rows(cx, &ignoring_case(a, 2))),
    ),
    one_column(
        function!("regexp_split_to_table", [CITEXT, CITEXT, TEXT] -> TEXT, |cx, a| regexp_split_rows(cx, &ignoring_case(a, 2))),
    ),
];
