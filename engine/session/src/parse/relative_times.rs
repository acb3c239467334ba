//! Finds the literals whose value depends on when a statement is bound.

use sextant_parser::{TokenClass, has_token};

/// The input values of dates and times whose meaning is fixed when a statement is bound.
const RELATIVE_TIMES: [&str; 4] = ["now", "today", "tomorrow", "yesterday"];

/// Whether a string literal may hold a time such as `'now'`, to which a later plan would give a later value.
#[must_use]
pub fn may_have_relative_time(text: &str) -> bool {
    let is_relative = |field: &str| RELATIVE_TIMES.iter().any(|time| field.eq_ignore_ascii_case(time));
    has_token(text, |token| {
        token.class == TokenClass::String && token.value.split(|c: char| !c.is_alphabetic()).any(is_relative)
    })
}
