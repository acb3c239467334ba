//! String functions. Lengths and positions count characters.

use smallvec::SmallVec;

use super::args::{int, int4_from_usize, text};
use super::{CallContext, Function, ScalarBody};
use crate::case::CaseRules;
use crate::string::is_ascii;
use crate::text::{characters, output};
use crate::{Datum, SqlError, SqlResult, Text, function, sqlstate, trim_blanks};

/// The maximum size of a string result in bytes, which is PostgreSQL's limit for a value.
pub(super) const BYTES_MAX: usize = Text::BYTES_MAX;

/// In a string of at most this many bytes, a search simply tries each occurrence of the first byte.
const SHORT_SEARCH_BYTES: usize = 128;

/// Splits a string after `count` characters, or at its end.
#[inline(always)]
fn split_after(s: &str, count: usize) -> (&str, &str) {
    match s.split_at_checked(count.min(s.len())) {
        Some((head, tail)) if count >= s.len() || is_ascii(head.as_bytes()) => (head, tail),
        _ => s.split_at(s.char_indices().nth(count).map_or(s.len(), |(at, _)| at)),
    }
}

/// Changes the case of a string, without an intermediate copy if it is ASCII.
fn with_case(
    rules: CaseRules,
    s: &str,
    ascii: fn(&mut str),
    unicode: fn(CaseRules, &str) -> String,
) -> Datum {
    if !rules.is_ascii_for(s) {
        return Datum::text(unicode(rules, s));
    }
    let mut changed = Text::from(s);
    ascii(changed.make_mut());
    Datum::text(changed)
}

#[inline]
fn case_rules(cx: &CallContext<'_>) -> CaseRules {
    cx.types.first().map_or(CaseRules::Letters, |ty| CaseRules::of(ty.collation))
}

fn trimmed(s: &str, set: &str, start: bool, end: bool) -> Datum {
    let in_set = |c: char| {
        sextant_resources::checkpoint_after(set.len());
        set.chars().any(|member| member == c)
    };
    let s = if start { s.trim_start_matches(in_set) } else { s };
    let s = if end { s.trim_end_matches(in_set) } else { s };
    Datum::text(s)
}

/// Implements substring(s from start for len). Positions before the start of the string count toward `len`.
fn substring(s: &str, start: i64, len: Option<i64>) -> SqlResult<Datum> {
    let range = substring_range(start, len)?;
    Ok(Datum::text(split_after(split_after(s, range.start).1, range.len()).0))
}

/// Returns the 0-based positions that the arguments of `substring` select in a string of unlimited length.
pub(super) fn substring_range(start: i64, len: Option<i64>) -> SqlResult<std::ops::Range<usize>> {
    let end = match len {
        None => i64::MAX,
        Some(n) if n < 0 => {
            let message = "negative substring length not allowed";
            return Err(SqlError::new("22011", message));
        }
        Some(n) => start.saturating_add(n),
    };
    let skip = (start.max(1) - 1) as usize;
    let take = end.saturating_sub(start.max(1)).max(0) as usize;
    Ok(skip..skip + take)
}

/// Returns the byte offset of `what` in `s`. Unlike `str::find`, it prepares no tables for a short search.
fn find(s: &str, what: &str) -> Option<usize> {
    match what.as_bytes() {
        [byte] => memchr::memchr(*byte, s.as_bytes()),
        bytes @ [first, ..] if s.len() <= SHORT_SEARCH_BYTES => {
            memchr::memchr_iter(*first, s.as_bytes()).find(|at| s.as_bytes()[*at..].starts_with(bytes))
        }
        bytes => memchr::memmem::find(s.as_bytes(), bytes),
    }
}

/// Splits a string like `str::split`. The separator must not be empty.
pub(super) fn split<'s>(s: &'s str, separator: &'s str) -> impl Iterator<Item = &'s str> {
    let mut rest = Some(s);
    std::iter::from_fn(move || {
        sextant_resources::checkpoint();
        let s = rest.take()?;
        let Some(at) = find(s, separator) else { return Some(s) };
        rest = Some(&s[at + separator.len()..]);
        Some(&s[..at])
    })
}

fn replace(a: &[Datum]) -> SqlResult<Datum> {
    let (s, from, to) = (text(&a[0]), text(&a[1]), text(&a[2]));
    let count = if from.is_empty() { 0 } else { split(s, from).count() - 1 };
    if count == 0 {
        return Ok(a[0].clone());
    }
    let bytes = (s.len() - count * from.len()).saturating_add(count.saturating_mul(to.len()));
    bounded(bytes)?;
    let mut replaced = Text::with_capacity(bytes);
    for (n, part) in split(s, from).enumerate() {
        replaced.push_str(if n > 0 { to } else { "" });
        replaced.push_str(part);
    }
    Ok(Datum::text(replaced))
}

/// Returns the 1-based position of `what` in `s`, or 0 if it does not occur.
pub(super) fn position(s: &str, what: &str) -> usize {
    find(s, what).map_or(0, |at| characters(&s[..at]) + 1)
}

fn left(s: &str, n: i64) -> Datum {
    let keep = if n < 0 { (characters(s) as i64 + n).max(0) } else { n };
    Datum::text(split_after(s, keep as usize).0)
}

fn right(s: &str, n: i64) -> Datum {
    let count = characters(s) as i64;
    let skip = if n < 0 { -n } else { (count - n).max(0) };
    Datum::text(split_after(s, skip as usize).1)
}

/// Checks the size of a result before it is built.
pub(super) fn bounded(bytes: usize) -> SqlResult<()> {
    if bytes > BYTES_MAX {
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "requested length too large"));
    }
    // The result is built in a buffer and then copied.
    sextant_resources::reserve(2 * bytes);
    Ok(())
}

/// Joins strings with a separator, unless the result would be too large.
pub(super) fn joined<S: AsRef<str>>(parts: &[S], separator: &str) -> SqlResult<Datum> {
    let bytes: usize = parts.iter().map(|part| part.as_ref().len() + separator.len()).sum();
    bounded(bytes)?;
    let mut all = Text::with_capacity(bytes.saturating_sub(separator.len()));
    for (n, part) in parts.iter().enumerate() {
        all.push_str(if n > 0 { separator } else { "" });
        all.push_str(part.as_ref());
    }
    Ok(Datum::text(all))
}

fn pad(s: &str, len: i64, fill: &str, at_left: bool) -> SqlResult<Datum> {
    let len = len.max(0) as usize;
    bounded(len.saturating_mul(4))?;
    let count = characters(s);
    if count >= len || fill.is_empty() {
        return Ok(Datum::text(split_after(s, len).0));
    }
    let (missing, fill_count) = (len - count, fill.chars().count());
    let (whole, part) = (fill.repeat(missing / fill_count), split_after(fill, missing % fill_count).0);
    let parts = if at_left { [whole.as_str(), part, s] } else { [s, whole.as_str(), part] };
    Ok(Datum::text(Text::concat(&parts)))
}

/// Formats the arguments from index `n` with their types' output functions, so a boolean becomes "t" or "f". NULLs are skipped.
fn shown(cx: &CallContext<'_>, a: &[Datum], n: usize) -> SmallVec<[Text; 8]> {
    let there = a.iter().zip(cx.types).skip(n).filter(|(value, _)| !value.is_null());
    there.map(|(value, ty)| output(value, *ty, cx)).collect()
}

/// Replaces each character of `from` with the character at the same position in `to`, or deletes it if `to` is shorter.
pub(super) fn translate(s: &str, from: &str, to: &str) -> String {
    let to: Vec<char> = to.chars().collect();
    let mapped = |c: char| match from.chars().position(|of| of == c) {
        Some(at) => to.get(at).copied(),
        None => Some(c),
    };
    s.chars().inspect(|_| sextant_resources::checkpoint_after(from.len())).filter_map(mapped).collect()
}

/// Checks the start and the length of the part that `overlay` replaces.
pub(super) fn check_overlay(start: i64, len: i64) -> SqlResult<()> {
    if start <= 0 {
        return Err(SqlError::new("22011", "negative substring length not allowed"));
    }
    i32::try_from(start + len).map(drop).map_err(|_| SqlError::out_of_range("integer"))
}

/// Implements `overlay`: replaces a substring that starts at a 1-based character position.
fn overlay(a: &[Datum]) -> SqlResult<Datum> {
    let (s, new, start) = (text(&a[0]), text(&a[1]), int(&a[2]));
    let len = a.get(3).map_or(new.chars().count() as i64, int);
    check_overlay(start, len)?;
    let head = split_after(s, (start - 1) as usize).0;
    let tail = split_after(s, (start.saturating_add(len).max(1) - 1) as usize).1;
    Ok(Datum::text(Text::concat(&[head, new, tail])))
}

/// Normalizes a string to the named Unicode normalization form.
fn normalized(s: &str, form: &str) -> SqlResult<String> {
    use unicode_normalization::UnicodeNormalization;
    Ok(match form.to_ascii_uppercase().as_str() {
        "NFC" => s.nfc().collect(),
        "NFD" => s.nfd().collect(),
        "NFKC" => s.nfkc().collect(),
        "NFKD" => s.nfkd().collect(),
        _ => {
            let message = format!("invalid normalization form: {form}");
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }
    })
}

/// Implements `unistr`: decodes escapes such as `\0061` and `\+000061`.
fn unescaped(s: &str) -> SqlResult<String> {
    let invalid = || SqlError::syntax("invalid Unicode escape");
    let (mut out, mut rest) = (String::with_capacity(s.len()), s);
    let mut high = None;
    while let Some(at) = rest.find('\\') {
        out.push_str(&rest[..at]);
        rest = &rest[at + 1..];
        if let Some(behind) = rest.strip_prefix('\\') {
            out.push('\\');
            rest = behind;
            continue;
        }
        let (skip, len) = match rest.as_bytes().first() {
            Some(b'+') => (1, 6),
            Some(b'u') => (1, 4),
            Some(b'U') => (1, 8),
            _ => (0, 4),
        };
        let digits = rest.get(skip..skip + len).ok_or_else(invalid)?;
        let code = u32::from_str_radix(digits, 16).map_err(|_| invalid())?;
        rest = &rest[skip + len..];
        let pair = || SqlError::syntax("invalid Unicode surrogate pair");
        match (code, high.take()) {
            (0xd800..0xdc00, None) => high = Some(code),
            (0xdc00..0xe000, Some(high)) => {
                let code = 0x10000 + ((high - 0xd800) << 10) + (code - 0xdc00);
                out.extend(char::from_u32(code));
            }
            (0xdc00..0xe000, None) | (_, Some(_)) => return Err(pair()),
            (code, None) => out.push(char::from_u32(code).ok_or_else(invalid)?),
        }
        if high.is_some() && !rest.starts_with('\\') {
            return Err(pair());
        }
    }
    out.push_str(rest);
    Ok(out)
}

fn split_part(s: &str, by: &str, n: i64) -> SqlResult<Datum> {
    if n == 0 {
        let message = "field position must not be zero";
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    if by.is_empty() {
        return Ok(Datum::text(if n.abs() == 1 { s } else { "" }));
    }
    let at = if n > 0 { n - 1 } else { split(s, by).count() as i64 + n };
    let part = usize::try_from(at).ok().and_then(|at| split(s, by).nth(at));
    Ok(Datum::text(part.unwrap_or_default()))
}

/// Implements `like_escape`: rewrites a LIKE pattern so that a backslash takes the place of its escape character.
pub(super) fn with_backslash_escapes(pattern: &str, escape: &str) -> SqlResult<String> {
    let mut given = escape.chars();
    let (escape, None) = (given.next(), given.next()) else {
        return Err(SqlError::new(sqlstate::INVALID_ESCAPE, "invalid escape string")
            .hint("Escape string must be empty or one character."));
    };
    if !pattern.contains('\\') && escape.is_none_or(|escape| !pattern.contains(escape)) {
        return Ok(pattern.to_owned());
    }
    let (mut out, mut is_escaped) = (String::with_capacity(pattern.len()), false);
    for c in pattern.chars() {
        let starts_escape = !is_escaped && Some(c) == escape;
        match c {
            _ if starts_escape => out.push('\\'),
            '\\' if !is_escaped => out.push_str("\\\\"),
            c => out.push(c),
        }
        is_escaped = starts_escape;
    }
    Ok(out)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("length", [TEXT] -> INT4, |_, a| int4_from_usize(characters(text(&a[0])))),
    function!("length", [BPCHAR] -> INT4, |_, a| int4_from_usize(trim_blanks(text(&a[0])).chars().count())),
    function!("char_length", [TEXT] -> INT4, |_, a| int4_from_usize(characters(text(&a[0])))),
    function!("char_length", [BPCHAR] -> INT4, |_, a| int4_from_usize(trim_blanks(text(&a[0])).chars().count())),
    function!("character_length", [TEXT] -> INT4, |_, a| int4_from_usize(characters(text(&a[0])))),
    function!("character_length", [BPCHAR] -> INT4, |_, a| int4_from_usize(trim_blanks(text(&a[0])).chars().count())),
    function!("length", [BYTEA] -> INT4, |_, a| match &a[0] {
        Datum::Bytea(b) => int4_from_usize(b.len()),
        _ => int4_from_usize(0),
    }),
    function!("octet_length", [TEXT] -> INT4, |_, a| int4_from_usize(text(&a[0]).len())),
    function!("octet_length", [BPCHAR] -> INT4, |_, a| int4_from_usize(text(&a[0]).len())),
    function!("octet_length", [BYTEA] -> INT4, |_, a| match &a[0] {
        Datum::Bytea(b) => int4_from_usize(b.len()),
        _ => int4_from_usize(0),
    }),
    function!("bit_length", [TEXT] -> INT4, |_, a| int4_from_usize(8 * text(&a[0]).len())),
    function!("lower", [TEXT] -> TEXT, |cx, a| {
        Ok(with_case(case_rules(cx), text(&a[0]), str::make_ascii_lowercase, CaseRules::lower))
    }),
    function!("casefold", [TEXT] -> TEXT, |cx, a| {
        let collation = cx.types.first().map(|ty| ty.collation).unwrap_or_default();
        Ok(Datum::text(crate::case::fold(text(&a[0]), collation)))
    }),
    function!("upper", [TEXT] -> TEXT, |cx, a| {
        Ok(with_case(case_rules(cx), text(&a[0]), str::make_ascii_uppercase, CaseRules::upper))
    }),
    function!("initcap", [TEXT] -> TEXT, |cx, a| Ok(Datum::text(case_rules(cx).initcap(text(&a[0]))))),
    function!("btrim", [TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), " ", true, true))),
    function!("btrim", [TEXT, TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), text(&a[1]), true, true))),
    function!("ltrim", [TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), " ", true, false))),
    function!("ltrim", [TEXT, TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), text(&a[1]), true, false))),
    function!("rtrim", [TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), " ", false, true))),
    function!("rtrim", [TEXT, TEXT] -> TEXT, |_, a| Ok(trimmed(text(&a[0]), text(&a[1]), false, true))),
    function!("substring", [TEXT, INT4] -> TEXT, |_, a| substring(text(&a[0]), int(&a[1]), None)),
    function!("substring", [TEXT, INT4, INT4] -> TEXT, |_, a| substring(text(&a[0]), int(&a[1]), Some(int(&a[2])))),
    function!("substr", [TEXT, INT4] -> TEXT, |_, a| substring(text(&a[0]), int(&a[1]), None)),
    function!("substr", [TEXT, INT4, INT4] -> TEXT, |_, a| substring(text(&a[0]), int(&a[1]), Some(int(&a[2])))),
    function!("strpos", [TEXT, TEXT] -> INT4, |_, a| int4_from_usize(position(text(&a[0]), text(&a[1])))),
    function!("replace", [TEXT, TEXT, TEXT] -> TEXT, |_, a| replace(a)),
    function!("left", [TEXT, INT4] -> TEXT, |_, a| Ok(left(text(&a[0]), int(&a[1])))),
    function!("right", [TEXT, INT4] -> TEXT, |_, a| Ok(right(text(&a[0]), int(&a[1])))),
    function!("lpad", [TEXT, INT4] -> TEXT, |_, a| pad(text(&a[0]), int(&a[1]), " ", true)),
    function!("lpad", [TEXT, INT4, TEXT] -> TEXT, |_, a| pad(text(&a[0]), int(&a[1]), text(&a[2]), true)),
    function!("rpad", [TEXT, INT4] -> TEXT, |_, a| pad(text(&a[0]), int(&a[1]), " ", false)),
    function!("rpad", [TEXT, INT4, TEXT] -> TEXT, |_, a| pad(text(&a[0]), int(&a[1]), text(&a[2]), false)),
    function!("repeat", [TEXT, INT4] -> TEXT, |_, a| {
        let times = int(&a[1]).max(0) as usize;
        bounded(text(&a[0]).len().saturating_mul(times))?;
        Ok(Datum::text(text(&a[0]).repeat(times)))
    }),
    function!("reverse", [TEXT] -> TEXT, |_, a| Ok(Datum::text(text(&a[0]).chars().rev().collect::<String>()))),
    function!("ascii", [TEXT] -> INT4, |_, a| Ok(Datum::Int4(text(&a[0]).chars().next().map_or(0, |c| c as i32)))),
    function!("chr", [INT4] -> TEXT, |_, a| {
        if int(&a[0]) == 0 {
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "null character not permitted"));
        }
        let c = u32::try_from(int(&a[0])).ok().filter(|n| *n != 0).and_then(char::from_u32);
        c.map(|c| Datum::text(c.encode_utf8(&mut [0; 4]))).ok_or_else(|| {
            SqlError::new(sqlstate::PROGRAM_LIMIT, format!("requested character not valid for encoding: {}", int(&a[0])))
        })
    }),
    function!("starts_with", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]).starts_with(text(&a[1]))))),
    function!("^@", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]).starts_with(text(&a[1]))))),
    // The pattern operators compare bytes, regardless of collation.
    function!("~<~", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]) < text(&a[1])))),
    function!("~<=~", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]) <= text(&a[1])))),
    function!("~>=~", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]) >= text(&a[1])))),
    function!("~>~", [TEXT, TEXT] -> BOOL, |_, a| Ok(Datum::Bool(text(&a[0]) > text(&a[1])))),
    function!("like_escape", [TEXT, TEXT] -> TEXT, |_, a| with_backslash_escapes(text(&a[0]), text(&a[1])).map(Datum::text)),
    function!("split_part", [TEXT, TEXT, INT4] -> TEXT, |_, a| split_part(text(&a[0]), text(&a[1]), int(&a[2]))),
    function!("translate", [TEXT, TEXT, TEXT] -> TEXT, |_, a| {
        Ok(Datum::text(translate(text(&a[0]), text(&a[1]), text(&a[2]))))
    }),
    function!("overlay", [TEXT, TEXT, INT4] -> TEXT, |_, a| overlay(a)),
    function!("overlay", [TEXT, TEXT, INT4, INT4] -> TEXT, |_, a| overlay(a)),
    function!("position", [TEXT, TEXT] -> INT4, |_, a| int4_from_usize(position(text(&a[0]), text(&a[1])))),
    function!("normalize", [TEXT] -> TEXT, |_, a| normalized(text(&a[0]), "NFC").map(Datum::text)),
    function!("normalize", [TEXT, TEXT] -> TEXT, |_, a| normalized(text(&a[0]), text(&a[1])).map(Datum::text)),
    function!("is_normalized", [TEXT] -> BOOL, |_, a| {
        Ok(Datum::Bool(normalized(text(&a[0]), "NFC")? == text(&a[0])))
    }),
    function!("is_normalized", [TEXT, TEXT] -> BOOL, |_, a| {
        Ok(Datum::Bool(normalized(text(&a[0]), text(&a[1]))? == text(&a[0])))
    }),
    function!("unistr", [TEXT] -> TEXT, |_, a| unescaped(text(&a[0])).map(Datum::text)),
    function!("to_bin", [INT4] -> TEXT, |_, a| Ok(Datum::text(format!("{:b}", int(&a[0]) as i32)))),
    function!("to_bin", [INT8] -> TEXT, |_, a| Ok(Datum::text(format!("{:b}", int(&a[0]))))),
    function!("to_oct", [INT4] -> TEXT, |_, a| Ok(Datum::text(format!("{:o}", int(&a[0]) as i32)))),
    function!("to_oct", [INT8] -> TEXT, |_, a| Ok(Datum::text(format!("{:o}", int(&a[0]))))),
    function!("to_hex", [INT4] -> TEXT, |_, a| Ok(Datum::text(format!("{:x}", int(&a[0]) as i32)))),
    function!("to_hex", [INT8] -> TEXT, |_, a| Ok(Datum::text(format!("{:x}", int(&a[0]))))),
    function!("num_nulls", variadic [ANY] -> INT4, |_, a| int4_from_usize(a.iter().filter(|one| one.is_null()).count())),
    function!("num_nonnulls", variadic [ANY] -> INT4, |_, a| int4_from_usize(a.iter().filter(|one| !one.is_null()).count())),
    // These functions are stable because the output of some argument types depends on session settings.
    function!(stable "concat", variadic [ANY] -> TEXT, |cx, a| joined(shown(cx, a, 0).as_slice(), "")),
    function!(stable "concat_ws", variadic [TEXT, ANY] -> TEXT, |cx, a| {
        if a[0].is_null() {
            return Ok(Datum::Null);
        }
        joined(shown(cx, a, 1).as_slice(), text(&a[0]))
    }),
];
