//! Regular expression functions. Positions are 1-based and count characters.

use smallvec::SmallVec;

use super::args::{int, int4_from_usize, text};
use super::{CallContext, Function, Rows, ScalarBody, SetReturningFunction, one_column};
use crate::regular::{Flags, Regex, RegexMatch, compile, similar_to_regex};
use crate::{Array, Datum, SqlError, SqlResult, SqlType, function, sqlstate};

/// Returns the flags of a call that has no flags argument.
fn plain(cx: &CallContext<'_>) -> Flags {
    cx.types.first().map_or_else(Flags::default, |ty| Flags::for_collation(ty.collation))
}

/// Parses the optional flags in argument `n`.
fn flags(cx: &CallContext<'_>, a: &[Datum], n: usize) -> SqlResult<Flags> {
    plain(cx).with(a.get(n).map_or("", text))
}

/// Parses the flags of a function that does not support the `g` flag.
fn flags_without_global(cx: &CallContext<'_>, a: &[Datum], n: usize, name: &str) -> SqlResult<Flags> {
    let flags = flags(cx, a, n)?;
    if !flags.global {
        return Ok(flags);
    }
    let message = format!("{name}() does not support the \"global\" option");
    let error = SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    Err(if name == "regexp_match" { error.hint("Use the regexp_matches function instead.") } else { error })
}

/// Returns the optional integer argument `n`, and checks that it is at least `least`.
fn parameter(a: &[Datum], n: usize, name: &str, least: i64, default: i64) -> SqlResult<i64> {
    let value = a.get(n).map_or(default, int);
    if value >= least {
        return Ok(value);
    }
    let message = format!("invalid value for parameter \"{name}\": {value}");
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

/// Converts a 1-based character position to a byte offset. The position just past the last character maps to the text's length,
/// and later ones to `None`.
fn byte_of(text: &str, position: i64) -> Option<usize> {
    let n = usize::try_from(position - 1).ok()?;
    let ends = text.char_indices().map(|(at, _)| at).chain([text.len()]);
    ends.into_iter().nth(n)
}

/// Returns the capture groups as a text array, or the whole match if the pattern has no groups.
fn groups(found: &RegexMatch<'_>) -> Datum {
    let part = |n: usize| found.group_text(n).map_or(Datum::Null, Datum::text);
    let items =
        if found.group_count() == 0 { vec![part(0)] } else { (1..=found.group_count()).map(part).collect() };
    Datum::array(Array::from_items(SqlType::TEXT, items))
}

/// A piece of a replacement string: literal text or a back reference.
enum Piece<'r> {
    Text(&'r str),
    Group(usize),
}

/// Parses a replacement string with `\1` and `\&` references. Any other backslash is literal.
fn pieces(mut rest: &str) -> SmallVec<[Piece<'_>; 8]> {
    let mut pieces = SmallVec::new();
    while let Some((plain, escaped)) = rest.split_once('\\') {
        sextant_resources::checkpoint();
        let (piece, used) = match escaped.bytes().next() {
            Some(b'&') => (Piece::Group(0), 1),
            Some(digit @ b'1'..=b'9') => (Piece::Group(usize::from(digit - b'0')), 1),
            next => (Piece::Text("\\"), usize::from(next == Some(b'\\'))),
        };
        pieces.push(Piece::Text(plain));
        pieces.push(piece);
        rest = &escaped[used..];
    }
    pieces.push(Piece::Text(rest));
    pieces
}

/// Replaces the `nth` match, or all matches if `nth` is 0.
fn replace(a: &[Datum], flags: Flags, start: i64, nth: i64) -> SqlResult<Datum> {
    let (of, regex, pieces) = (text(&a[0]), compile(text(&a[1]), flags)?, pieces(text(&a[2])));
    let (mut out, mut copied) = (String::with_capacity(of.len()), 0);
    let needs_groups = pieces.iter().any(|piece| matches!(piece, Piece::Group(1..)));
    for (n, found) in regex.matches(of, byte_of(of, start), needs_groups).enumerate() {
        let found = found?;
        if nth != 0 && (n as i64) < nth - 1 {
            continue;
        }
        let whole = found.whole();
        out.push_str(&of[copied..whole.start]);
        copied = whole.end;
        for piece in &pieces {
            sextant_resources::checkpoint();
            out.push_str(match *piece {
                Piece::Text(plain) => plain,
                Piece::Group(n) => found.group_text(n).unwrap_or_default(),
            });
        }
        if out.len() > super::strings::BYTES_MAX {
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "requested length too large"));
        }
        if nth != 0 {
            break;
        }
    }
    out.push_str(&of[copied..]);
    Ok(Datum::text(out))
}

pub(super) fn replace_with_flags(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let letters = text(&a[3]);
    if let Some(digit) = letters.chars().next().filter(char::is_ascii_digit) {
        let message = format!("invalid regular expression option: \"{digit}\"");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).hint(
            "If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.",
        ));
    }
    let flags = flags(cx, a, 3)?;
    replace(a, flags, 1, if flags.global { 0 } else { 1 })
}

fn replace_nth(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (start, nth) = (parameter(a, 3, "start", 1, 1)?, parameter(a, 4, "n", 0, 1)?);
    let flags = flags(cx, a, 5)?;
    // Without an explicit n, the `g` flag selects all matches.
    let nth = if a.len() < 5 && flags.global { 0 } else { nth };
    replace(a, flags, start, nth)
}

/// Splits the text at the matches. An empty match directly after another match or at the end of the text is ignored.
pub(super) fn split(cx: &CallContext<'_>, a: &[Datum], name: &str) -> SqlResult<Vec<Datum>> {
    let (of, regex) = (text(&a[0]), compile(text(&a[1]), flags_without_global(cx, a, 2, name)?)?);
    let (mut parts, mut from) = (Vec::new(), 0);
    let mut previous = 0;
    for found in regex.matches(of, Some(0), false) {
        let whole = found?.whole();
        if whole.start == of.len() || whole.end <= previous {
            continue;
        }
        parts.push(Datum::text(&of[from..whole.start]));
        (from, previous) = (whole.end, whole.end);
    }
    parts.push(Datum::text(&of[from..]));
    Ok(parts)
}

/// Returns the `nth` match at or after character position `start`.
fn nth_match<'t>(regex: &'t Regex, of: &'t str, start: i64, nth: i64) -> SqlResult<Option<RegexMatch<'t>>> {
    let mut all = regex.matches(of, byte_of(of, start), true).zip(1..);
    all.find(|(found, n)| found.is_err() || *n == nth).map(|(found, _)| found).transpose()
}

/// Returns the capture group that `subexpr` selects. If the pattern has no groups, 1 selects the whole match.
fn group_meant(found: &RegexMatch<'_>, subexpr: i64) -> usize {
    if subexpr == 1 && found.group_count() == 0 { 0 } else { subexpr as usize }
}

fn instr(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let start = parameter(a, 2, "start", 1, 1)?;
    let nth = parameter(a, 3, "n", 1, 1)?;
    let at_end = parameter(a, 4, "endoption", 0, 0)?;
    if at_end > 1 {
        let message = format!("invalid value for parameter \"endoption\": {at_end}");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    let flags = flags_without_global(cx, a, 5, "regexp_instr")?;
    let group = parameter(a, 6, "subexpr", 0, 0)?;
    let (of, regex) = (text(&a[0]), compile(text(&a[1]), flags)?);
    let found = nth_match(&regex, of, start, nth)?;
    let part = found.and_then(|found| found.range(group_meant(&found, group)));
    int4_from_usize(part.map_or(0, |part| {
        let at = if at_end == 1 { part.end } else { part.start };
        of[..at].chars().count() + 1
    }))
}

fn substr(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let (start, nth) = (parameter(a, 2, "start", 1, 1)?, parameter(a, 3, "n", 1, 1)?);
    let flags = flags_without_global(cx, a, 4, "regexp_substr")?;
    let group = parameter(a, 5, "subexpr", 0, 0)?;
    let (of, regex) = (text(&a[0]), compile(text(&a[1]), flags)?);
    let found = nth_match(&regex, of, start, nth)?;
    let part = found.and_then(|found| found.group_text(group_meant(&found, group)));
    Ok(part.map_or(Datum::Null, Datum::text))
}

fn count(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let start = parameter(a, 2, "start", 1, 1)?;
    let regex = compile(text(&a[1]), flags_without_global(cx, a, 3, "regexp_count")?)?;
    let mut all = regex.matches(text(&a[0]), byte_of(text(&a[0]), start), false);
    int4_from_usize(all.try_fold(0, |n, found| found.map(|_| n + 1))?)
}

pub(super) fn first_match(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let regex = compile(text(&a[1]), flags_without_global(cx, a, 2, "regexp_match")?)?;
    Ok(regex.find(text(&a[0]), 0)?.map_or(Datum::Null, |found| groups(&found)))
}

fn is_like(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let regex = compile(text(&a[1]), flags_without_global(cx, a, 2, "regexp_like")?)?;
    regex.is_match(text(&a[0])).map(Datum::Bool)
}

/// Returns the text of the first capture group, or the whole match if the pattern has no groups.
fn substring(cx: &CallContext<'_>, of: &str, pattern: &str) -> SqlResult<Datum> {
    let regex = compile(pattern, plain(cx))?;
    let part = regex.find(of, 0)?.and_then(|found| found.group_text(group_meant(&found, 1)));
    Ok(part.map_or(Datum::Null, Datum::text))
}

fn similar(a: &[Datum]) -> SqlResult<Datum> {
    similar_to_regex(text(&a[0]), a.get(1).map_or("\\", text)).map(Datum::text)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("regexp_replace", [TEXT, TEXT, TEXT] -> TEXT, |cx, a| replace(a, plain(cx), 1, 1)),
    function!("regexp_replace", [TEXT, TEXT, TEXT, TEXT] -> TEXT, |cx, a| replace_with_flags(cx, a)),
    function!("regexp_replace", [TEXT, TEXT, TEXT, INT4] -> TEXT, |cx, a| replace_nth(cx, a)),
    function!("regexp_replace", [TEXT, TEXT, TEXT, INT4, INT4] -> TEXT, |cx, a| replace_nth(cx, a)),
    function!("regexp_replace", [TEXT, TEXT, TEXT, INT4, INT4, TEXT] -> TEXT, |cx, a| replace_nth(cx, a)),
    function!("regexp_match", [TEXT, TEXT] -> TEXT_ARRAY, |cx, a| first_match(cx, a)),
    function!("regexp_match", [TEXT, TEXT, TEXT] -> TEXT_ARRAY, |cx, a| first_match(cx, a)),
    function!("regexp_like", [TEXT, TEXT] -> BOOL, |cx, a| is_like(cx, a)),
    function!("regexp_like", [TEXT, TEXT, TEXT] -> BOOL, |cx, a| is_like(cx, a)),
    function!("regexp_count", [TEXT, TEXT] -> INT4, |cx, a| count(cx, a)),
    function!("regexp_count", [TEXT, TEXT, INT4] -> INT4, |cx, a| count(cx, a)),
    function!("regexp_count", [TEXT, TEXT, INT4, TEXT] -> INT4, |cx, a| count(cx, a)),
    function!("regexp_instr", [TEXT, TEXT] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_instr", [TEXT, TEXT, INT4] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_instr", [TEXT, TEXT, INT4, INT4] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_instr", [TEXT, TEXT, INT4, INT4, INT4] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_instr", [TEXT, TEXT, INT4, INT4, INT4, TEXT] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_instr", [TEXT, TEXT, INT4, INT4, INT4, TEXT, INT4] -> INT4, |cx, a| instr(cx, a)),
    function!("regexp_substr", [TEXT, TEXT] -> TEXT, |cx, a| substr(cx, a)),
    function!("regexp_substr", [TEXT, TEXT, INT4] -> TEXT, |cx, a| substr(cx, a)),
    function!("regexp_substr", [TEXT, TEXT, INT4, INT4] -> TEXT, |cx, a| substr(cx, a)),
    function!("regexp_substr", [TEXT, TEXT, INT4, INT4, TEXT] -> TEXT, |cx, a| substr(cx, a)),
    function!("regexp_substr", [TEXT, TEXT, INT4, INT4, TEXT, INT4] -> TEXT, |cx, a| substr(cx, a)),
    function!("regexp_split_to_array", [TEXT, TEXT] -> TEXT_ARRAY, |cx, a| {
        split(cx, a, "regexp_split_to_array").map(|parts| Datum::array(Array::from_items(SqlType::TEXT, parts)))
    }),
    function!("regexp_split_to_array", [TEXT, TEXT, TEXT] -> TEXT_ARRAY, |cx, a| {
        split(cx, a, "regexp_split_to_array").map(|parts| Datum::array(Array::from_items(SqlType::TEXT, parts)))
    }),
    function!("substring", [TEXT, TEXT] -> TEXT, |cx, a| substring(cx, text(&a[0]), text(&a[1]))),
    function!("substring", [TEXT, TEXT, TEXT] -> TEXT, |cx, a| {
        substring(cx, text(&a[0]), &similar_to_regex(text(&a[1]), text(&a[2]))?)
    }),
    function!("similar_to_escape", [TEXT] -> TEXT, |_, a| similar(a)),
    function!("similar_to_escape", [TEXT, TEXT] -> TEXT, |_, a| similar(a)),
];

pub(super) fn regexp_matches_rows(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let flags = flags(cx, a, 2)?;
    let (regex, of) = (compile(text(&a[1]), flags)?, text(&a[0]));
    let found = regex.matches(of, Some(0), true).take(if flags.global { usize::MAX } else { 1 });
    let rows: Vec<_> = found.map(|found| Ok(vec![groups(&found?)])).collect();
    Ok(Box::new(rows.into_iter()))
}

pub(super) fn regexp_split_rows(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Rows> {
    let parts = split(cx, a, "regexp_split_to_table")?;
    Ok(Box::new(parts.into_iter().map(|part| Ok(vec![part]))))
}

pub(super) static ROWS: &[SetReturningFunction] = &[
    one_column(function!("regexp_matches", [TEXT, TEXT] -> TEXT_ARRAY, regexp_matches_rows)),
    one_column(function!("regexp_matches", [TEXT, TEXT, TEXT] -> TEXT_ARRAY, regexp_matches_rows)),
    one_column(function!("regexp_split_to_table", [TEXT, TEXT] -> TEXT, regexp_split_rows)),
    one_column(function!("regexp_split_to_table", [TEXT, TEXT, TEXT] -> TEXT, regexp_split_rows)),
];
