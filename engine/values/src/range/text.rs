//! Text input and output for ranges, such as `[1,5)`, and multiranges, such as `{[1,5),[7,9)}`.

use std::borrow::Cow;

use super::{Bound, Multirange, Range, subtype};
use crate::text::append_nested;
use crate::{Datum, FormatContext, SqlError, SqlResult, SqlType, decode_text, sqlstate};

/// Appends the text form of a range.
pub(crate) fn write(range: &Range, f: &FormatContext<'_>, out: &mut String) {
    let Some((lower, upper)) = &range.bounds else { return out.push_str("empty") };
    out.push(if lower.inclusive { '[' } else { '(' });
    for (n, bound) in [lower, upper].into_iter().enumerate() {
        if n > 0 {
            out.push(',');
        }
        if let Some(value) = &bound.value {
            append_nested((value, range.element), f, (needs_quotes, None), out);
        }
    }
    out.push(if upper.inclusive { ']' } else { ')' });
}

fn needs_quotes(text: &[u8]) -> bool {
    text.iter()
        .any(|byte| matches!(byte, b'"' | b'\\' | b'(' | b')' | b'[' | b']' | b',' | b' ' | b'\t'..=b'\r'))
}

/// Parses a literal of the range type `ty`, or a member of the multirange type `ty`.
pub(crate) fn parse(text: &str, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Range> {
    let element = subtype(ty)?;
    sextant_resources::checkpoint();
    let malformed = |detail: &str| {
        SqlError::new(sqlstate::INVALID_TEXT, format!("malformed range literal: \"{text}\"")).detail(detail)
    };
    let trimmed = text.trim_start();
    if let Some((_, rest)) =
        trimmed.split_at_checked(5).filter(|(word, _)| word.eq_ignore_ascii_case("empty"))
    {
        return match rest.trim_start() {
            "" => Ok(Range::empty(element)),
            _ => Err(malformed("Junk after \"empty\" key word.")),
        };
    }
    let Some(rest) = trimmed.strip_prefix(['[', '(']) else {
        return Err(malformed("Missing left parenthesis or bracket."));
    };
    let ended = || malformed("Unexpected end of input.");
    let (low, rest) = bound(rest).ok_or_else(ended)?;
    let rest = rest.strip_prefix(',').ok_or_else(|| malformed("Missing comma after lower bound."))?;
    let (high, rest) = bound(rest).ok_or_else(ended)?;
    let Some(behind) = rest.strip_prefix([']', ')']) else { return Err(malformed("Too many commas.")) };
    if !behind.trim_start().is_empty() {
        return Err(malformed("Junk after right parenthesis or bracket."));
    }
    let value =
        |text: Option<Cow<'_, str>>| text.map_or(Ok(Datum::Null), |text| decode_text(&text, element, f));
    let lower = Bound::lower(value(low)?, trimmed.starts_with('['));
    let upper = Bound::upper(value(high)?, rest.starts_with(']'));
    Range::of_type(ty, lower, upper)
}

/// Parses one bound, and returns its text (`None` if unbounded) with the remaining input. Returns `None` if the bound is
/// unterminated.
fn bound(text: &str) -> Option<(Option<Cow<'_, str>>, &str)> {
    if text.starts_with([',', ')', ']']) {
        return Some((None, text));
    }
    let (plain, rest) =
        text.split_at(text.bytes().position(|byte| matches!(byte, b',' | b')' | b']' | b'"' | b'\\'))?);
    if !rest.starts_with(['"', '\\']) {
        return Some((Some(plain.into()), rest));
    }
    let (mut value, mut quoted) = (String::with_capacity(32), false);
    let mut chars = text.char_indices().peekable();
    loop {
        let (at, c) = chars.next()?;
        match c {
            ',' | ')' | ']' if !quoted => return Some((Some(value.into()), &text[at..])),
            '\\' => value.push(chars.next()?.1),
            '"' if quoted && chars.next_if(|(_, next)| *next == '"').is_some() => value.push('"'),
            '"' => quoted = !quoted,
            c => value.push(c),
        }
    }
}

impl Multirange {
    /// Appends the text form of the multirange.
    pub(crate) fn write(&self, f: &FormatContext<'_>, out: &mut String) {
        out.push('{');
        for (n, range) in self.ranges().iter().enumerate() {
            out.push_str(if n > 0 { "," } else { "" });
            write(range, f, out);
        }
        out.push('}');
    }

    /// Parses a multirange literal.
    pub(crate) fn parse(text: &str, ty: SqlType, f: &FormatContext<'_>) -> SqlResult<Multirange> {
        let malformed = |detail: &str| {
            SqlError::new(sqlstate::INVALID_TEXT, format!("malformed multirange literal: \"{text}\""))
                .detail(detail)
        };
        let mut rest = text.trim_start().strip_prefix('{').ok_or_else(|| malformed("Missing left brace."))?;
        let mut ranges = Vec::new();
        loop {
            rest = rest.trim_start();
            if ranges.is_empty()
                && let Some(behind) = rest.strip_prefix('}')
            {
                rest = behind;
                break;
            }
            let is_empty = rest.get(..5).is_some_and(|word| word.eq_ignore_ascii_case("empty"));
            let end = match rest.chars().next() {
                None => return Err(malformed("Unexpected end of input.")),
                Some('[' | '(') => range_end(rest).ok_or_else(|| malformed("Unexpected end of input."))?,
                Some(_) if is_empty => 5,
                Some(_) => return Err(malformed("Expected range start.")),
            };
            ranges.push(parse(&rest[..end], ty, f)?);
            rest = rest[end..].trim_start();
            if let Some(next) = rest.strip_prefix(',') {
                rest = next;
            } else if let Some(behind) = rest.strip_prefix('}') {
                rest = behind;
                break;
            } else {
                let is_end = rest.is_empty();
                let detail =
                    if is_end { "Unexpected end of input." } else { "Expected comma or end of multirange." };
                return Err(malformed(detail));
            }
        }
        if !rest.trim_start().is_empty() {
            return Err(malformed("Junk after closing right brace."));
        }
        Ok(Multirange::new(subtype(ty)?, ranges))
    }
}

/// Returns the byte offset just after the range literal at the start of `text`.
fn range_end(text: &str) -> Option<usize> {
    let (mut quoted, mut chars) = (false, text.char_indices());
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => drop(chars.next()),
            '"' => quoted = !quoted,
            ']' | ')' if !quoted => return Some(at + 1),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::to_text;

    #[test]
    fn ranges_are_read_and_written_as_in_postgresql() {
        let f = FormatContext::default();
        for (text, ty, wanted) in [
            (" ( 1 , 5 ] ", SqlType::INT4RANGE, "[2,6)"),
            ("(1,2)", SqlType::INT4RANGE, "empty"),
            ("[,5]", SqlType::INT8RANGE, "(,6)"),
            ("[1.0,1.0]", SqlType::NUMRANGE, "[1.0,1.0]"),
            ("[2020-01-01,infinity]", SqlType::DATERANGE, "[2020-01-01,infinity]"),
            ("[\"2020-01-01 10:00\",)", SqlType::TSRANGE, "[\"2020-01-01 10:00:00\",)"),
            ("{[1,2],[2,5], (10,12), empty}", SqlType::INT4MULTIRANGE, "{[1,6),[11,12)}"),
            ("{[1,2),[2,3)}", SqlType::NUMMULTIRANGE, "{[1,3)}"),
            ("{(1,2),(2,3)}", SqlType::NUMMULTIRANGE, "{(1,2),(2,3)}"),
            (" {} ", SqlType::INT4MULTIRANGE, "{}"),
        ] {
            let range = decode_text(text, ty, &f).unwrap();
            assert_eq!(to_text(&range, ty, &f), wanted, "{text}");
        }
        for (text, ty, detail) in [
            ("(1", SqlType::INT4RANGE, "Unexpected end of input."),
            ("(1,2,3)", SqlType::INT4RANGE, "Too many commas."),
            ("[1 2]", SqlType::INT4RANGE, "Missing comma after lower bound."),
            ("empty x", SqlType::INT4RANGE, "Junk after \"empty\" key word."),
            ("{[1,2),}", SqlType::INT4MULTIRANGE, "Expected range start."),
            ("{[1,2) x}", SqlType::INT4MULTIRANGE, "Expected comma or end of multirange."),
            ("{", SqlType::INT4MULTIRANGE, "Unexpected end of input."),
        ] {
            assert_eq!(decode_text(text, ty, &f).unwrap_err().detail.as_deref(), Some(detail), "{text}");
        }
    }
}
