//! format(), parse_ident() and the quoting functions.

use std::borrow::Cow;
use std::iter::repeat_n;
use std::sync::LazyLock;

use foldhash::HashSet;

use super::args::text;
use super::{CallContext, Function, ScalarBody};
use crate::text::output;
use crate::{Array, Datum, SqlError, SqlResult, SqlType, Text, function, sqlstate, to_text};

/// The keywords that must be quoted when used as identifiers, in at least some positions.
const KEYWORDS: &str = "all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case \
    cast char character check coalesce collate collation column concurrently constraint create cross current_catalog \
    current_date current_role current_schema current_time current_timestamp current_user dec decimal default deferrable \
    desc distinct do else end except exists extract false fetch float for foreign freeze from full grant greatest group \
    grouping having ilike in initially inner inout int integer intersect interval into is isnull join lateral leading \
    least left like limit localtime localtimestamp national natural nchar none normalize not notnull null nullif numeric \
    offset on only or order out outer overlaps overlay placing position precision primary real references returning \
    right row select session_user setof similar smallint some substring symmetric table tablesample then time timestamp \
    to trailing treat trim true union unique user using values varchar variadic verbose when where window with \
    xmlattributes xmlconcat xmlelement xmlexists xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable";

/// Quotes an identifier if necessary, like `quote_ident`.
fn identifier(s: &str) -> String {
    static RESERVED: LazyLock<HashSet<&str>> = LazyLock::new(|| KEYWORDS.split_ascii_whitespace().collect());
    let is_plain =
        |(n, c): (usize, char)| c == '_' || c.is_ascii_lowercase() || (n > 0 && c.is_ascii_digit());
    let plain = !s.is_empty() && s.chars().enumerate().all(is_plain);
    if plain && !RESERVED.contains(s) {
        return s.to_owned();
    }
    format!("\"{}\"", s.replace('"', "\"\""))
}

/// Quotes a string as a SQL literal, like `quote_literal`. The result means the same under either value of
/// `standard_conforming_strings`.
#[must_use]
pub fn literal(s: &str) -> String {
    if memchr::memchr2(b'\\', b'\'', s.as_bytes()).is_none() {
        return ["'", s, "'"].concat();
    }
    let prefix = if s.contains('\\') { "E" } else { "" };
    format!("{prefix}'{}'", s.replace('\\', "\\\\").replace('\'', "''"))
}

fn refused(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// The arguments of format(), which specifiers consume sequentially or by position.
struct Arguments<'a, 'c> {
    cx: &'a CallContext<'c>,
    values: &'a [Datum],
    /// The position of the most recently used argument.
    last: usize,
}

impl Arguments<'_, '_> {
    /// Returns argument `n` (1-based), or the next argument if `n` is `None`.
    fn take(&mut self, n: Option<usize>) -> SqlResult<&Datum> {
        self.last = n.unwrap_or(self.last + 1);
        self.values.get(self.last).ok_or_else(|| refused("too few arguments for format()"))
    }

    fn shown(&mut self, n: Option<usize>) -> SqlResult<Option<Text>> {
        let cx = self.cx;
        self.take(n)?;
        let value = &self.values[self.last];
        let ty = cx.types.get(self.last).copied().unwrap_or(SqlType::TEXT);
        Ok((!value.is_null()).then(|| output(value, ty, cx)))
    }
}

/// Consumes a decimal number from the start of `rest`, if there is one.
fn number(rest: &mut &str) -> SqlResult<Option<usize>> {
    let len = rest.bytes().take_while(u8::is_ascii_digit).count();
    if len == 0 {
        return Ok(None);
    }
    let (digits, behind) = rest.split_at(len);
    *rest = behind;
    let number = digits.parse::<i32>().map_err(|_| SqlError::new("22003", "number is out of range"))?;
    Ok(Some(number as usize))
}

/// Consumes an argument position such as `2$`, if there is one.
fn place(rest: &mut &str) -> SqlResult<Option<usize>> {
    let mut ahead = *rest;
    let Some(n) = number(&mut ahead)? else { return Ok(None) };
    let Some(behind) = ahead.strip_prefix('$') else { return Ok(None) };
    if n == 0 {
        return Err(refused("format specifies argument 0, but arguments are numbered from 1"));
    }
    *rest = behind;
    Ok(Some(n))
}

fn format(cx: &CallContext<'_>, a: &[Datum]) -> SqlResult<Datum> {
    if a[0].is_null() {
        return Ok(Datum::Null);
    }
    let unterminated =
        || refused("unterminated format() type specifier").hint("For a single \"%\" use \"%%\".");
    let mut args = Arguments { cx, values: a, last: 0 };
    let (mut out, mut rest) = (String::with_capacity(128), text(&a[0]));
    while let Some(at) = rest.bytes().position(|byte| byte == b'%') {
        out.push_str(&rest[..at]);
        rest = &rest[at + 1..];
        if let Some(behind) = rest.strip_prefix('%') {
            out.push('%');
            rest = behind;
            continue;
        }
        let argument = place(&mut rest)?;
        let unflagged = rest.trim_start_matches('-');
        let mut at_left = unflagged.len() < rest.len();
        rest = unflagged;
        let mut width = number(&mut rest)?.unwrap_or(0) as i64;
        if let Some(behind) = rest.strip_prefix('*') {
            rest = behind;
            let n = place(&mut rest)?;
            width = args.take(n)?.as_i64().unwrap_or(0);
        }
        if width < 0 {
            (width, at_left) = (-width, true);
        }
        let kind = rest.chars().next().ok_or_else(unterminated)?;
        rest = &rest[kind.len_utf8()..];
        if !matches!(kind, 's' | 'I' | 'L') {
            let message = format!("unrecognized format() type specifier \"{kind}\"");
            return Err(refused(&message).hint("For a single \"%\" use \"%%\"."));
        }
        let value = args.shown(argument)?;
        let shown: Cow<'_, str> = match (kind, value.as_deref()) {
            ('s', value) => value.unwrap_or_default().into(),
            ('L', None) => "NULL".into(),
            ('L', Some(value)) => literal(value).into(),
            (_, Some(value)) => identifier(value).into(),
            (_, None) => {
                let message = "null values cannot be formatted as an SQL identifier";
                return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
            }
        };
        let missing = if width == 0 { 0 } else { (width as usize).saturating_sub(shown.chars().count()) };
        sextant_resources::checkpoint();
        super::strings::bounded(out.len().saturating_add(missing))?;
        let (before, after) = if at_left { (0, missing) } else { (missing, 0) };
        out.extend(repeat_n(' ', before));
        out.push_str(&shown);
        out.extend(repeat_n(' ', after));
    }
    out.push_str(rest);
    Ok(Datum::text(out))
}

/// Implements `parse_ident`: splits a qualified name such as `a."B c"` into identifiers.
fn parse_identifiers(text: &str, strict: bool) -> SqlResult<Datum> {
    let invalid = |detail: Option<String>| {
        let message = format!("string is not a valid identifier: \"{text}\"");
        let error = refused(&message);
        detail.map_or(error.clone(), |detail| error.detail(detail))
    };
    let (mut names, mut rest) = (Vec::new(), text.trim_start());
    let mut after_dot = false;
    loop {
        if let Some(quoted) = rest.strip_prefix('"') {
            let (mut name, mut behind) = (String::new(), quoted);
            loop {
                let end = behind
                    .find('"')
                    .ok_or_else(|| invalid(Some("String has unclosed double quotes.".to_owned())))?;
                name.push_str(&behind[..end]);
                behind = &behind[end + 1..];
                match behind.strip_prefix('"') {
                    Some(more) => {
                        name.push('"');
                        behind = more;
                    }
                    None => break,
                }
            }
            if name.is_empty() {
                return Err(invalid(Some("Quoted identifier must not be empty.".to_owned())));
            }
            names.push(Datum::text(name));
            rest = behind;
        } else {
            let starts = |c: char| c == '_' || c.is_ascii_alphabetic() || !c.is_ascii();
            let goes_on = |c: char| starts(c) || c.is_ascii_digit() || c == '$';
            let end = rest.find(|c: char| !goes_on(c)).unwrap_or(rest.len());
            if !rest.starts_with(starts) {
                return Err(invalid(match (rest.starts_with('.'), after_dot) {
                    (true, _) => Some("No valid identifier before \".\".".to_owned()),
                    (_, true) => Some("No valid identifier after \".\".".to_owned()),
                    _ => None,
                }));
            }
            names.push(Datum::text(rest[..end].to_ascii_lowercase()));
            rest = &rest[end..];
        }
        rest = rest.trim_start();
        match rest.strip_prefix('.') {
            Some(behind) => (rest, after_dot) = (behind.trim_start(), true),
            None if rest.is_empty() || !strict => break,
            None => return Err(invalid(None)),
        }
    }
    Ok(Datum::array(Array::from_items(SqlType::TEXT, names)))
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("quote_ident", [TEXT] -> TEXT, |_, a| Ok(Datum::text(identifier(text(&a[0]))))),
    function!("quote_literal", [TEXT] -> TEXT, |_, a| Ok(Datum::text(literal(text(&a[0]))))),
    function!(stable "quote_literal", [ANYELEMENT] -> TEXT, |cx, a| {
        Ok(Datum::text(literal(&to_text(&a[0], cx.types[0], cx))))
    }),
    function!(nullable "quote_nullable", [TEXT] -> TEXT, |_, a| {
        Ok(Datum::text(a[0].as_str().map_or_else(|| "NULL".to_owned(), literal)))
    }),
    function!(stable nullable "quote_nullable", [ANYELEMENT] -> TEXT, |cx, a| {
        let shown = (!a[0].is_null()).then(|| literal(&to_text(&a[0], cx.types[0], cx)));
        Ok(Datum::text(shown.unwrap_or_else(|| "NULL".to_owned())))
    }),
    function!(stable "format", variadic [TEXT, ANY] -> TEXT, format),
    function!(nullable "format", [TEXT] -> TEXT, format),
    function!("parse_ident", [TEXT] -> TEXT_ARRAY, |_, a| parse_identifiers(text(&a[0]), true)),
    function!("parse_ident", [TEXT, BOOL] -> TEXT_ARRAY, |_, a| parse_identifiers(text(&a[0]), a[1].is_true())),
];
