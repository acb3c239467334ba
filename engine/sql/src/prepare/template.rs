//! Separates a statement's text from the values that were formatted into it, without parsing it.
//!
//! A literal is taken out only where a parameter of its type means the same: as the right operand of a comparison, a sum or a
//! concatenation, as an item of IN or of the VALUES of an INSERT, or as a number in a query that only calculates.

use std::borrow::Cow;
use std::ops::Range;

use sextant_parser::{SqlToken, TokenClass, tokens};
use sextant_session::SessionContext;
use sextant_values::{Datum, SqlType, decode_text, oids};

/// The types whose literals are read like parameters, without a type modifier, the catalog or the clock.
const PLAIN_TYPES: [u32; 14] = [
    oids::BOOL,
    oids::INT2,
    oids::INT4,
    oids::INT8,
    oids::FLOAT4,
    oids::FLOAT8,
    oids::NUMERIC,
    oids::TEXT,
    oids::VARCHAR,
    oids::BPCHAR,
    oids::BYTEA,
    oids::UUID,
    oids::JSON,
    oids::JSONB,
];
/// The types whose literals do not read the clock unless they have a word.
const TIME_TYPES: [u32; 3] = [oids::DATE, oids::TIMESTAMP, oids::TIMESTAMPTZ];
const OPERATORS: [&str; 10] = ["=", "<", ">", "<=", ">=", "<>", "!=", "+", "-", "||"];
/// The tokens that end an operand.
const OPERAND_ENDS: [&str; 12] =
    [",", ")", "and", "or", "where", "from", "returning", "limit", "offset", "for", "order", "group"];

/// A statement and its literals.
pub struct Template<'t> {
    text: &'t str,
    key: String,
    pub(super) literals: Vec<Literal<'t>>,
}

pub(super) struct Literal<'t> {
    range: Range<usize>,
    /// The type of a number, or 0 for a string, whose type follows from its place.
    pub(super) ty: u32,
    pub(super) value: Cow<'t, str>,
}

/// What the tokens between one pair of parentheses are part of.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Anywhere,
    /// The rows after the VALUES of an INSERT.
    Rows,
    /// The items of one such row, or of IN.
    List,
    /// A clause whose expressions are matched with others by their form, such as ORDER BY.
    Matched,
}

/// Whether a token is one of these keywords or symbols.
fn is_any(token: &SqlToken<'_>, spellings: &[&str]) -> bool {
    matches!(token.class, TokenClass::Word | TokenClass::Symbol)
        && spellings.iter().any(|one| token.value.eq_ignore_ascii_case(one))
}

fn is_name(token: &SqlToken<'_>) -> bool {
    matches!(token.class, TokenClass::Word | TokenClass::QuotedName)
}

/// Whether literals of this type can be read without the binder.
pub(super) fn is_decoded(ty: SqlType) -> bool {
    PLAIN_TYPES.contains(&ty.oid) || TIME_TYPES.contains(&ty.oid)
}

/// Whether a statement is a SELECT of nothing but numbers, operators and function calls.
fn only_calculates(all: &[SqlToken<'_>]) -> bool {
    all.iter().enumerate().all(|(n, token)| match token.class {
        _ if n == 0 => is_any(token, &["select"]),
        TokenClass::Word => {
            all.get(n + 1).is_some_and(|next| is_any(next, &["("]))
                && !is_any(token, &["from", "where", "distinct", "limit", "offset"])
        }
        TokenClass::Symbol => token.value != "::",
        class => class == TokenClass::Number,
    })
}

impl<'t> Literal<'t> {
    /// Reads a plain string, an integer or a decimal fraction. A number starts at `sign` if it is negative.
    fn read(token: &SqlToken<'t>, sign: Option<usize>, text: &'t str) -> Option<Literal<'t>> {
        let range = sign.unwrap_or(token.range.start)..token.range.end;
        if token.class == TokenClass::String {
            let is_plain = text[range.clone()].starts_with('\'');
            return is_plain.then(|| Literal { range, ty: 0, value: token.value.clone() });
        }
        let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        let value = &text[range.clone()];
        let ty = match (value.parse::<i64>(), token.value.split_once('.')) {
            (Ok(number), _) if i32::try_from(number).is_ok() => oids::INT4,
            // A sign before this number would make it an `integer`.
            (Ok(0x8000_0000), _) => return None,
            (Ok(_), _) => oids::INT8,
            (_, Some((whole, fraction))) if is_digits(whole) && is_digits(fraction) => oids::NUMERIC,
            _ => return None,
        };
        Some(Literal { range, ty, value: Cow::Borrowed(value) })
    }

    /// Returns the literal at position `n` if a parameter can stand for it.
    fn as_operand(all: &[SqlToken<'t>], n: usize, place: Place, text: &'t str) -> Option<Literal<'t>> {
        let (token, next) = (&all[n], all.get(n + 1));
        let is_cast = next.is_some_and(|next| is_any(next, &["::"]));
        if !is_cast && next.is_some_and(|next| !is_any(next, &OPERAND_ENDS)) {
            return None;
        }
        let starts_item = |n: usize| place == Place::List && is_any(&all[n - 1], &["(", ","]);
        let follows_operator = |n: usize| {
            n >= 2 && is_any(&all[n - 1], &OPERATORS) && (is_name(&all[n - 2]) || is_any(&all[n - 2], &[")"]))
        };
        if starts_item(n) || follows_operator(n) {
            return Literal::read(token, None, text);
        }
        // A cast binds more tightly than a sign.
        let sign = &all[n - 1];
        let is_negative = token.class == TokenClass::Number
            && !is_cast
            && is_any(sign, &["-"])
            && sign.range.end == token.range.start
            && (starts_item(n - 1) || follows_operator(n - 1));
        is_negative.then(|| Literal::read(token, Some(sign.range.start), text)).flatten()
    }

    /// Reads the literal as a value of a type that [`is_decoded`]. Returns `None` if the binder must read or reject it.
    pub(super) fn decode(&self, ty: SqlType, ctx: &SessionContext) -> Option<Datum> {
        let has_word = || self.value.contains(|c: char| c.is_alphabetic() && !matches!(c, 'T' | 'Z'));
        if TIME_TYPES.contains(&ty.oid) && has_word() {
            return None;
        }
        decode_text(&self.value, ty, &ctx.formatting(ctx)).ok()
    }
}

/// Returns the literals that parameters can stand for, or `None` if the statement needs all its literals.
fn find_literals<'t>(all: &[SqlToken<'t>], text: &'t str) -> Option<Vec<Literal<'t>>> {
    let (calculates, inserts) = (only_calculates(all), is_any(&all[0], &["insert"]));
    let (mut place, mut outer, mut literals) = (Place::Anywhere, Vec::new(), Vec::new());
    for (n, token) in all.iter().enumerate().skip(1) {
        match token.class {
            TokenClass::Parameter | TokenClass::Invalid => return None,
            TokenClass::Number if calculates => literals.extend(Literal::read(token, None, text)),
            TokenClass::Number | TokenClass::String if place == Place::Matched => {
                let is_count = is_any(&all[n - 1], &["by", ",", "limit", "offset", "first", "next"]);
                (is_count && outer.last() != Some(&Place::Matched)).then_some(())?;
            }
            TokenClass::Number | TokenClass::String => {
                literals.extend(Literal::as_operand(all, n, place, text))
            }
            TokenClass::Symbol => match &*token.value {
                ";" => return None,
                "(" | "[" => {
                    outer.push(place);
                    let before = &all[n - 1];
                    place = match place {
                        Place::Matched => Place::Matched,
                        _ if is_any(before, &["on"]) && is_any(&all[n - 2], &["distinct"]) => Place::Matched,
                        Place::Rows => Place::List,
                        _ if is_any(before, &["in"]) => Place::List,
                        _ => Place::Anywhere,
                    };
                }
                ")" | "]" => place = outer.pop()?,
                _ => {}
            },
            // The target of ON CONFLICT is matched with the definitions of indexes.
            _ if is_any(token, &["conflict"]) && is_any(&all[n - 1], &["on"]) => place = Place::Matched,
            _ if is_any(token, &["by"]) => place = Place::Matched,
            _ if is_any(token, &["set"])
                && outer.is_empty()
                && inserts
                && is_any(&all[n - 1], &["update"]) =>
            {
                place = Place::Anywhere;
            }
            _ if place == Place::Matched => {}
            _ if outer.is_empty() => {
                place = if inserts && is_any(token, &["values"]) { Place::Rows } else { Place::Anywhere };
            }
            _ if is_any(token, &["select", "values", "with", "table"]) => place = Place::Anywhere,
            _ => {}
        }
    }
    Some(literals)
}

impl<'t> Template<'t> {
    /// Returns `None` unless the text is a single query or change with a literal that can be a parameter. Its plain strings must
    /// have no backslash escapes.
    #[must_use]
    pub fn of(text: &'t str) -> Option<Template<'t>> {
        let mut all: Vec<SqlToken<'t>> = tokens(text, false).collect();
        all.pop_if(|last| is_any(last, &[";"]));
        if !is_any(all.first()?, &["select", "insert", "update", "delete", "with"]) {
            return None;
        }
        let literals = find_literals(&all, text).filter(|found| !found.is_empty())?;
        let mut template = Template { text, key: String::new(), literals };
        // No statement contains a NUL.
        template.key = template.rewritten(|_, literal, out| {
            out.extend(['\0', char::from(literal.ty.to_le_bytes()[0] & 0x7f)]);
        });
        Some(template)
    }

    /// Returns a text that is equal for statements that differ only in the values of their literals.
    #[must_use]
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns the statement with what `write` writes for each literal, given its position among them.
    fn rewritten(&self, mut write: impl FnMut(usize, &Literal<'t>, &mut String)) -> String {
        let (mut out, mut copied) = (String::with_capacity(self.text.len()), 0);
        for (n, literal) in self.literals.iter().enumerate() {
            out.push_str(&self.text[copied..literal.range.start]);
            write(n, literal, &mut out);
            copied = literal.range.end;
        }
        out + &self.text[copied..]
    }

    /// Returns the statement with parameters in place of the literals at the positions that `is_replaced` selects.
    pub(super) fn with_parameters(&self, is_replaced: impl Fn(usize) -> bool) -> String {
        let mut count = 0;
        self.rewritten(|n, literal, out| {
            count += usize::from(is_replaced(n));
            match is_replaced(n) {
                true => out.push_str(&format!(" ${count} ")),
                false => out.push_str(&self.text[literal.range.clone()]),
            }
        })
    }
}
