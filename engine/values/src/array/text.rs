//! Arrays as text: `{1,2}`, `{{a,"b c"},{NULL,""}}`, `[0:1]={1,2}`.

use std::borrow::Cow;

use super::{Array, DIMENSIONS_MAX, Dimension, check_dimensions};
use crate::text::append_nested;
use crate::{Datum, FormatContext, SqlError, SqlResult, SqlType, decode_text, sqlstate, to_text};

/// Appends the text form of an array, like `array_out`.
pub(crate) fn write(array: &Array, f: &FormatContext<'_>, out: &mut String) {
    if array.items.is_empty() {
        return out.push_str("{}");
    }
    if array.dims.iter().any(|dim| dim.lower != 1) {
        array.dims.iter().for_each(|dim| out.push_str(&format!("[{}:{}]", dim.lower, dim.upper())));
        out.push('=');
    }
    let mut items = array.items.iter();
    level(&array.dims, &mut items, array.element, f, out);
}

fn level(
    dims: &[Dimension],
    items: &mut std::slice::Iter<'_, Datum>,
    element: SqlType,
    f: &FormatContext<'_>,
    out: &mut String,
) {
    let Some((dim, inner)) = dims.split_first() else {
        return match items.next() {
            Some(Datum::Null) | None => out.push_str("NULL"),
            Some(Datum::Int4(n)) => out.push_str(itoa::Buffer::new().format(*n)),
            Some(item) => {
                let quoting = (|text: &[u8]| needs_quotes(text, element.array_delimiter()), Some('\\'));
                append_nested((item, element), f, quoting, out);
            }
        };
    };
    out.push('{');
    for n in 0..dim.len {
        sextant_resources::checkpoint();
        if n > 0 {
            out.push(element.array_delimiter());
        }
        level(inner, items, element, f, out);
    }
    out.push('}');
}

fn needs_quotes(text: &[u8], delimiter: char) -> bool {
    let is_special = |c: char| matches!(c, '"' | '\\' | '{' | '}') || c == delimiter || is_blank(c);
    text.eq_ignore_ascii_case(b"null") || text.iter().any(|byte| is_special(char::from(*byte)))
}

fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\n' | '\r' | '\x0b' | '\x0c')
}

/// Writes an int2vector or oidvector.
pub(crate) fn write_vector(array: &Array, f: &FormatContext<'_>, out: &mut String) {
    let items: Vec<String> = array.items.iter().map(|item| to_text(item, array.element, f)).collect();
    out.push_str(&items.join(" "));
}

/// Reads an int2vector or oidvector.
pub(crate) fn parse_vector(text: &str, element: SqlType, f: &FormatContext<'_>) -> SqlResult<Array> {
    let items = text.split_ascii_whitespace().map(|item| decode_text(item, element, f));
    let mut array = Array::from_items(element, items.collect::<SqlResult<_>>()?);
    array.dims.iter_mut().for_each(|dim| dim.lower = 0);
    Ok(array)
}

/// Parses an array literal with the given element type, like `array_in`.
pub(crate) fn parse(text: &str, element: SqlType, f: &FormatContext<'_>) -> SqlResult<Array> {
    let delimiter = element.array_delimiter();
    let mut reader = Reader { text, rest: text, delimiter, lens: Vec::new(), items: Vec::with_capacity(8) };
    let declared = reader.bounds()?;
    reader.skip_blanks();
    if !reader.rest.starts_with('{') {
        return Err(reader.malformed(match declared.is_empty() {
            true => "Array value must start with \"{\" or dimension information.",
            false => "Array contents must start with \"{\".",
        }));
    }
    reader.level(0)?;
    reader.skip_blanks();
    if !reader.rest.is_empty() {
        return Err(reader.malformed("Junk after closing right brace."));
    }
    let mut items = Vec::with_capacity(reader.items.len());
    for item in &reader.items {
        items.push(match item {
            None => Datum::Null,
            Some(text) => decode_text(text, element, f)?,
        });
    }
    if items.is_empty() {
        return Ok(Array::from_items(element, items));
    }
    let lens = reader.lens.iter().map(|len| *len as i32);
    let dims: Vec<Dimension> = match declared.is_empty() {
        true => lens.map(|len| Dimension { len, lower: 1 }).collect(),
        false if lens.eq(declared.iter().map(|dim| dim.len)) => declared,
        false => return Err(reader.malformed("Specified array dimensions do not match array contents.")),
    };
    Array::with_dims(element, dims, items)
}

struct Reader<'t> {
    text: &'t str,
    rest: &'t str,
    delimiter: char,
    /// The length of the sub-arrays at each nesting depth.
    lens: Vec<usize>,
    /// The elements' texts, `None` for NULL.
    items: Vec<Option<Cow<'t, str>>>,
}

impl<'t> Reader<'t> {
    fn malformed(&self, detail: &str) -> SqlError {
        let message = format!("malformed array literal: \"{}\"", self.text);
        SqlError::new(sqlstate::INVALID_TEXT, message).detail(detail)
    }

    fn skip_blanks(&mut self) {
        self.rest = self.rest.trim_start_matches(is_blank);
    }

    /// Whether `c` separates two elements or sub-arrays. A comma is accepted even for `box`, whose delimiter
    /// is `;`, because release 0.2.0 wrote commas in dumps and stored definitions.
    fn separates(&self, c: char) -> bool {
        c == self.delimiter || c == ','
    }

    /// Parses the optional dimension prefix, such as `[0:1][1:3]=`.
    fn bounds(&mut self) -> SqlResult<Vec<Dimension>> {
        let mut dims = Vec::new();
        self.skip_blanks();
        while let Some(rest) = self.rest.strip_prefix('[') {
            let missing = || self.malformed("Missing array dimension value.");
            let (bounds, rest) = rest
                .split_once(']')
                .ok_or_else(|| self.malformed("Missing \"]\" after array dimensions."))?;
            let number = |text: &str| text.trim().parse::<i32>().map_err(|_| missing());
            let (lower, upper) = match bounds.split_once(':') {
                Some((lower, upper)) => (number(lower)?, number(upper)?),
                None => (1, number(bounds)?),
            };
            if upper < lower {
                let message = "upper bound cannot be less than lower bound";
                return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
            }
            let len = upper.checked_sub(lower).and_then(|len| len.checked_add(1)).ok_or_else(missing)?;
            dims.push(Dimension { len, lower });
            check_dimensions(dims.len())?;
            self.rest = rest;
            self.skip_blanks();
        }
        if !dims.is_empty() {
            let detail = "Missing \"=\" after array dimensions.";
            self.rest = self.rest.strip_prefix('=').ok_or_else(|| self.malformed(detail))?;
        }
        Ok(dims)
    }

    /// Parses one sub-array, from its opening brace through the matching closing brace.
    fn level(&mut self, depth: usize) -> SqlResult<()> {
        check_dimensions(depth + 1)?;
        self.rest = &self.rest[1..];
        let (mut count, mut has_levels) = (0, None);
        loop {
            self.skip_blanks();
            let is_level = match self.rest.chars().next() {
                None => return Err(self.malformed("Unexpected end of input.")),
                Some('}') if count == 0 => break,
                Some(c) if c == '}' || self.separates(c) => {
                    let found = &self.rest[..1];
                    return Err(self.malformed(&format!("Unexpected \"{found}\" character.")));
                }
                Some(c) => c == '{',
            };
            if *has_levels.get_or_insert(is_level) != is_level || (!is_level && self.lens.len() > depth + 1) {
                return Err(self.malformed("Unexpected array element."));
            }
            if is_level {
                self.level(depth + 1)?;
            } else {
                let item = self.item()?;
                self.items.push(item);
            }
            count += 1;
            self.skip_blanks();
            match self.rest.chars().next() {
                Some(c) if self.separates(c) => self.rest = &self.rest[1..],
                Some('}') => break,
                Some(_) => return Err(self.malformed("Unexpected array element.")),
                None => return Err(self.malformed("Unexpected end of input.")),
            }
        }
        self.rest = &self.rest[1..];
        self.check_subarray_length(depth, count)
    }

    /// Records the length of a sub-array and checks that all sub-arrays at this depth have the same length.
    fn check_subarray_length(&mut self, depth: usize, count: usize) -> SqlResult<()> {
        if self.lens.len() <= depth {
            self.lens.resize(depth + 1, usize::MAX);
        }
        match self.lens[depth] {
            usize::MAX => self.lens[depth] = count,
            known if known == count => {}
            _ => {
                let detail = "Multidimensional arrays must have sub-arrays with matching dimensions.";
                return Err(self.malformed(detail));
            }
        }
        Ok(())
    }

    /// Takes an element that has no escapes and no white space outside quotes, and so needs no copy.
    fn plain_item(&mut self, quoted: bool) -> Option<&'t str> {
        let rest = &self.rest[usize::from(quoted)..];
        let ends = |c: char| {
            matches!(c, '"' | '\\')
                || !quoted && (matches!(c, '{' | '}') || c == self.delimiter || is_blank(c))
        };
        let (item, rest) = rest.split_at(rest.bytes().position(|byte| ends(char::from(byte)))?);
        self.rest = match quoted {
            true => rest.strip_prefix('"')?,
            false => rest.starts_with(['}', self.delimiter]).then_some(rest)?,
        };
        Some(item)
    }

    fn item(&mut self) -> SqlResult<Option<Cow<'t, str>>> {
        sextant_resources::checkpoint();
        let quoted = self.rest.starts_with('"');
        if let Some(item) = self.plain_item(quoted) {
            return Ok((quoted || !item.eq_ignore_ascii_case("null")).then_some(Cow::Borrowed(item)));
        }
        let mut chars = self.rest.char_indices().skip(usize::from(quoted));
        // `kept` is the length of `item` without its trailing unquoted whitespace.
        let (mut item, mut kept, mut escaped) = (String::new(), 0, false);
        let end = loop {
            let Some((at, c)) = chars.next() else { return Err(self.malformed("Unexpected end of input.")) };
            match c {
                '\\' => {
                    let next = chars.next().ok_or_else(|| self.malformed("Unexpected end of input."))?;
                    item.push(next.1);
                    (kept, escaped) = (item.len(), true);
                }
                '"' if quoted => break at + 1,
                '"' => return Err(self.malformed("Incorrectly quoted array element.")),
                c if !quoted && (c == '}' || c == self.delimiter) => break at,
                '{' if !quoted => return Err(self.malformed("Unexpected \"{\" character.")),
                c => {
                    item.push(c);
                    if quoted || !is_blank(c) {
                        kept = item.len();
                    }
                }
            }
        };
        self.rest = &self.rest[end..];
        item.truncate(kept);
        let is_null = !quoted && !escaped && item.eq_ignore_ascii_case("null");
        Ok((!is_null).then_some(Cow::Owned(item)))
    }
}

const _: () =
    assert!(DIMENSIONS_MAX < 100, "array dimensions are parsed recursively, so the limit must be small");

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn texts() -> SqlType {
        SqlType::TEXT.array().unwrap()
    }

    fn again(text: &str) -> SqlResult<String> {
        let f = FormatContext::default();
        decode_text(text, texts(), &f).map(|array| to_text(&array, texts(), &f))
    }

    #[test]
    fn arrays_are_written_as_postgresql_writes_them() {
        for (text, wanted) in [
            ("{}", "{}"),
            (" { a , b c,\"d \" } ", "{a,\"b c\",\"d \"}"),
            ("{null,\"null\",nullx,\"\"}", "{NULL,\"null\",nullx,\"\"}"),
            (r#"{a\,b,"c\"d",\\}"#, r#"{"a,b","c\"d","\\"}"#),
            ("{{a,b},{c,d}}", "{{a,b},{c,d}}"),
            ("[2:3]={a,b}", "[2:3]={a,b}"),
            ("[1:2]={a,b}", "{a,b}"),
            ("{{},{}}", "{}"),
        ] {
            assert_eq!(again(text).unwrap(), wanted, "{text}");
        }
    }

    #[test]
    fn what_is_no_array_is_refused() {
        for (text, detail) in [
            ("a", "Array value must start with \"{\" or dimension information."),
            ("{a,b", "Unexpected end of input."),
            ("{a}b", "Junk after closing right brace."),
            ("{a,,b}", "Unexpected \",\" character."),
            ("{{a},{b,c}}", "Multidimensional arrays must have sub-arrays with matching dimensions."),
            ("[1:3]={a,b}", "Specified array dimensions do not match array contents."),
            ("{a\"b\"}", "Incorrectly quoted array element."),
            ("{a,{b}}", "Unexpected array element."),
        ] {
            let error = again(text).unwrap_err();
            assert_eq!(
                (error.sqlstate, error.detail.as_deref()),
                (sqlstate::INVALID_TEXT, Some(detail)),
                "{text}"
            );
        }
        assert_eq!(again("{{{{{{{a}}}}}}}").unwrap_err().sqlstate, sqlstate::PROGRAM_LIMIT);
        assert_eq!(again("[3:1]={a}").unwrap_err().sqlstate, sqlstate::ARRAY_SUBSCRIPT_ERROR);
    }

    proptest! {
        #[test]
        fn any_strings_come_back(items in prop::collection::vec(prop::option::of(".{0,6}"), 0..6)) {
            let datum = |item: &Option<String>| item.as_deref().map_or(Datum::Null, Datum::text);
            let array = Datum::array(Array::from_items(SqlType::TEXT, items.iter().map(datum).collect()));
            let text = to_text(&array, texts(), &FormatContext::default());
            prop_assert_eq!(decode_text(&text, texts(), &FormatContext::default()).unwrap(), array);
        }

        #[test]
        fn any_text_is_read_without_panic(text in "[\\[{}\",\\\\ a:=0-9\\]]{0,16}") {
            let _ = again(&text);
        }
    }
}
