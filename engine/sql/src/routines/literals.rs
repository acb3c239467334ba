//! Separates a command of EXECUTE from the values that were formatted into it, so that commands which differ
//! only in keys and new values can share a plan.
//!
//! A literal becomes a parameter only where the two mean the same: as the whole right side of `name = ...`,
//! as a whole item in the VALUES of an INSERT, or as a number in a query that only calculates.

use std::borrow::Cow;
use std::fmt::Write;

use sextant_parser::{SqlToken, TokenClass, tokens};
use sextant_session::SessionContext;
use sextant_values::{Datum, SqlType, decode_text, oids};

/// The types whose literals are read like parameters, without a type modifier, the catalog or the clock.
const PLAIN_TYPES: [u32; 10] = [
    oids::BOOL,
    oids::INT2,
    oids::INT4,
    oids::INT8,
    oids::FLOAT8,
    oids::NUMERIC,
    oids::TEXT,
    oids::VARCHAR,
    oids::UUID,
    oids::JSONB,
];
/// The types whose literals do not read the clock unless they have a word.
const TIME_TYPES: [u32; 3] = [oids::DATE, oids::TIMESTAMP, oids::TIMESTAMPTZ];

/// A command with parameters in place of its values.
pub(super) struct Template<'t> {
    pub(super) text: String,
    /// The type of each literal, or 0 for a string, whose type follows from its place.
    pub(super) types: Vec<u32>,
    literals: Vec<Cow<'t, str>>,
}

/// Whether a token is one of these keywords or symbols.
fn is_any(token: &SqlToken<'_>, spellings: &[&str]) -> bool {
    matches!(token.class, TokenClass::Word | TokenClass::Symbol)
        && spellings.iter().any(|one| token.value.eq_ignore_ascii_case(one))
}

fn is_name(token: &SqlToken<'_>) -> bool {
    matches!(token.class, TokenClass::Word | TokenClass::QuotedName)
}

/// Returns the type of a plain string, an `integer` or a decimal fraction.
fn literal_type(token: &SqlToken<'_>, command: &str) -> Option<u32> {
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    match token.class {
        TokenClass::String if command[token.range.start..].starts_with('\'') => Some(0),
        TokenClass::Number if token.value.parse::<i32>().is_ok() => Some(oids::INT4),
        TokenClass::Number => {
            let (whole, fraction) = token.value.split_once('.')?;
            (is_digits(whole) && is_digits(fraction)).then_some(oids::NUMERIC)
        }
        _ => None,
    }
}

/// Whether a command is a SELECT of nothing but numbers, operators and function calls.
fn only_calculates(all: &[SqlToken<'_>]) -> bool {
    all.iter().enumerate().all(|(n, token)| match token.class {
        _ if n == 0 => is_any(token, &["select"]),
        TokenClass::Word => {
            all.get(n + 1).is_some_and(|next| is_any(next, &["("])) && !is_any(token, &["from", "where"])
        }
        TokenClass::Symbol => token.value != "::",
        class => class == TokenClass::Number,
    })
}

impl<'t> Template<'t> {
    /// Returns `None` unless the command is a single statement with a literal that can be a parameter.
    pub(super) fn of(command: &'t str) -> Option<Template<'t>> {
        let mut all: Vec<SqlToken<'t>> = tokens(command, false).collect();
        all.pop_if(|last| is_any(last, &[";"]));
        // These clauses compare expressions with each other, or take numbers for positions.
        let needs_literals = |token: &SqlToken<'_>| {
            matches!(token.class, TokenClass::Parameter | TokenClass::Invalid)
                || is_any(token, &[";", "order", "group", "distinct"])
        };
        if !is_any(all.first()?, &["select", "insert", "update", "delete"]) || all.iter().any(needs_literals)
        {
            return None;
        }
        let (calculates, inserts) = (only_calculates(&all), is_any(&all[0], &["insert"]));
        let (mut text, mut types, mut literals) =
            (String::with_capacity(command.len()), Vec::new(), Vec::new());
        let (mut depth, mut in_values, mut copied) = (0_i32, false, 0);
        for (n, token) in all.iter().enumerate().skip(1) {
            let Some(ty) = literal_type(token, command) else {
                if is_any(token, &["conflict", "returning"]) {
                    break;
                } else if depth == 0 && is_name(token) {
                    in_values = inserts && is_any(token, &["values"]);
                }
                depth += i32::from(is_any(token, &["(", "["])) - i32::from(is_any(token, &[")", "]"]));
                continue;
            };
            let is_before = |ends: &[&str]| all.get(n + 1).is_none_or(|next| is_any(next, ends));
            let is_value = match is_any(&all[n - 1], &["="]) {
                true => {
                    is_name(&all[n - 2])
                        && is_before(&[",", ")", "and", "where", "returning", "limit", "for"])
                }
                false => {
                    in_values && depth == 1 && is_any(&all[n - 1], &["(", ","]) && is_before(&[",", ")"])
                }
            };
            if is_value || calculates {
                types.push(ty);
                literals.push(token.value.clone());
                text.push_str(&command[copied..token.range.start]);
                write!(text, "${}", types.len()).ok()?;
                copied = token.range.end;
            }
        }
        text.push_str(&command[copied..]);
        (!types.is_empty()).then_some(Template { text, types, literals })
    }

    /// Reads the literals as values of these types. Returns `None` if the binder must read or reject one.
    pub(super) fn values(&self, types: &[SqlType], ctx: &SessionContext) -> Option<Vec<Datum>> {
        let (formatting, mut values) = (ctx.formatting(ctx), Vec::with_capacity(types.len()));
        for (literal, ty) in self.literals.iter().zip(types) {
            let is_plain = PLAIN_TYPES.contains(&ty.oid)
                || TIME_TYPES.contains(&ty.oid) && !literal.contains(char::is_alphabetic);
            if !is_plain {
                return None;
            }
            values.push(decode_text(literal, *ty, &formatting).ok()?);
        }
        Some(values)
    }
}
