//! The `pg_trgm` operators that compare similarity with a session's threshold setting.

use sextant_expr::{EvalCx, pure_part};
use sextant_session::SessionContext;
use sextant_values::trigrams::{similarity, word_similarity};
use sextant_values::{Datum, SqlError, SqlResult, function, sqlstate};

use super::SessionFunction;

/// The name of a threshold setting and its default value.
type Threshold = (&'static str, f64);

const WHOLE: Threshold = ("pg_trgm.similarity_threshold", 0.3);
const PART: Threshold = ("pg_trgm.word_similarity_threshold", 0.6);
const WORDS: Threshold = ("pg_trgm.strict_word_similarity_threshold", 0.5);

fn text(datum: &Datum) -> &str {
    datum.as_str().unwrap_or_default()
}

fn read(name: &str, value: &str) -> SqlResult<f64> {
    let message = match value.trim().parse::<f64>() {
        Ok(least) if (0.0..=1.0).contains(&least) => return Ok(least),
        Ok(_) => format!("{value} is outside the valid range for parameter \"{name}\" (0 .. 1)"),
        Err(_) => format!("invalid value for parameter \"{name}\": \"{value}\""),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

fn threshold(ctx: &SessionContext, (name, default): Threshold) -> SqlResult<f64> {
    // A setting that was reset has an empty value.
    ctx.setting(name).filter(|value| !value.is_empty()).map_or(Ok(default), |value| read(name, &value))
}

/// Returns the session's threshold for a similarity operator with the indexed column on its left, and 0 for any other operator.
pub fn similarity_threshold(ctx: &SessionContext, operator: &str) -> SqlResult<f64> {
    match operator {
        "%" => threshold(ctx, WHOLE),
        "%>" => threshold(ctx, PART),
        "%>>" => threshold(ctx, WORDS),
        _ => Ok(0.0),
    }
}

fn reaches(cx: &EvalCx<'_>, likeness: f32, least: Threshold) -> SqlResult<Datum> {
    Ok(Datum::Bool(f64::from(likeness) >= threshold(cx.ctx, least)?))
}

fn is_in(cx: &EvalCx<'_>, part: &Datum, whole: &Datum, by_words: bool) -> SqlResult<Datum> {
    let of = move |a: &[Datum]| Ok(word_similarity(text(&a[0]), text(&a[1]), by_words));
    let likeness = pure_part("word_similarity", cx, &[part.clone(), whole.clone()], of)?;
    reaches(cx, likeness, if by_words { WORDS } else { PART })
}

fn is_similar(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    reaches(cx, pure_part("similarity", cx, a, |a| Ok(similarity(text(&a[0]), text(&a[1]))))?, WHOLE)
}

fn set_limit(cx: &EvalCx<'_>, least: &Datum) -> SqlResult<Datum> {
    if let Datum::Float4(least) = least {
        let value = least.to_string();
        read(WHOLE.0, &value)?;
        cx.ctx.set_for_next_statement(&*cx.catalog_snapshot()?, WHOLE.0, Some(&value), false)?;
    }
    Ok(least.clone())
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "%", [TEXT, TEXT] -> BOOL, is_similar),
    function!(stable "<%", [TEXT, TEXT] -> BOOL, |cx, a| is_in(cx, &a[0], &a[1], false)),
    function!(stable "%>", [TEXT, TEXT] -> BOOL, |cx, a| is_in(cx, &a[1], &a[0], false)),
    function!(stable "<<%", [TEXT, TEXT] -> BOOL, |cx, a| is_in(cx, &a[0], &a[1], true)),
    function!(stable "%>>", [TEXT, TEXT] -> BOOL, |cx, a| is_in(cx, &a[1], &a[0], true)),
    function!(stable "show_limit", [] -> FLOAT4, |cx, _| Ok(Datum::Float4(threshold(cx.ctx, WHOLE)? as f32))),
    function!(volatile "set_limit", [FLOAT4] -> FLOAT4, |cx, a| set_limit(cx, &a[0])),
];
