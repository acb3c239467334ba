//! Masks the passwords and connection strings in SQL text, including SQL that is nested in string literals.

use sextant_parser::ast::{AlterSubscription, CreateSubscription, Statement, SubscriptionChange};
use sextant_parser::{SqlToken, TokenClass, tokens};

const MASK: &str = "***";
/// Strings that are nested more deeply than this are masked without being read.
const DEPTH_MAX: usize = 8;

/// Masks every string literal that follows the keyword PASSWORD or CONNECTION. A comment, or a string that
/// is not SQL, has no tokens that could locate a password, so it is masked whole if it may quote one.
pub fn without_passwords(text: &str) -> String {
    masked(text, 0)
}

fn masked(text: &str, depth: usize) -> String {
    let (mut out, mut copied, mut is_secret) = (String::with_capacity(text.len()), 0, false);
    for token in tokens(text, false) {
        out.push_str(masked_comments(&text[copied..token.range.start]));
        let written = &text[token.range.clone()];
        match token.class {
            TokenClass::String if is_secret || depth == DEPTH_MAX => out.push_str(&format!("'{MASK}'")),
            TokenClass::String => out.push_str(&requoted(written, &token, &masked(&token.value, depth + 1))),
            TokenClass::Invalid if is_secret => out.push_str(MASK),
            TokenClass::Invalid if may_quote_password(text) => return MASK.to_owned(),
            _ => out.push_str(written),
        }
        (copied, is_secret) = (token.range.end, token.is_name("password") || token.is_name("connection"));
    }
    out + masked_comments(&text[copied..])
}

fn masked_comments(between_tokens: &str) -> &str {
    if may_quote_password(between_tokens) { " /* *** */ " } else { between_tokens }
}

fn may_quote_password(prose: &str) -> bool {
    prose.contains(['\'', '$']) && prose.to_ascii_lowercase().contains("password")
}

/// Returns the string literal `written` with `value` as its contents.
fn requoted(written: &str, token: &SqlToken<'_>, value: &str) -> String {
    if token.value == value {
        written.to_owned()
    } else if written.starts_with('$') {
        let tag = &written[..(written.len() - token.value.len()) / 2];
        format!("{tag}{value}{tag}")
    } else {
        sextant_parser::quote_literal(value)
    }
}

/// Returns the text of a statement that has a subscription's connection string, with that masked.
pub(crate) fn without_connection_string(statement: &Statement) -> Option<String> {
    match statement {
        Statement::CreateSubscription(create) => {
            Some(CreateSubscription { connection: MASK.to_owned(), ..(**create).clone() }.to_string())
        }
        Statement::AlterSubscription(alter) if matches!(alter.change, SubscriptionChange::Connection(_)) => {
            Some(
                AlterSubscription {
                    name: alter.name.clone(),
                    change: SubscriptionChange::Connection(MASK.to_owned()),
                }
                .to_string(),
            )
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_masked_in_every_spelling() {
        for (text, wanted) in [
            ("a password 'x' b PASSWORD  null", "a password '***' b PASSWORD  null"),
            ("password /* new */\r\n$p$x$p$", "password /* new */\r\n'***'"),
            (r"password E'x\'y', password U&'x'", "password '***', password '***'"),
            ("password 'x'\n'y' login", "password '***' login"),
            ("as $f$ execute 'a password ''x'''; $f$", "as $f$ execute 'a password ''***'''; $f$"),
            ("as $$ connection 'password=x' $$", "as $$ connection '***' $$"),
            ("a -- password 'x'\nb", "a /* *** */ b"),
            ("$$it's password 'x'$$", "$$***$$"),
            ("raise 'wrong password'; drop table t", "raise 'wrong password'; drop table t"),
        ] {
            assert_eq!(without_passwords(text), wanted);
        }
    }
}
