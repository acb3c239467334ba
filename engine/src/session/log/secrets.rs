//! Keeps passwords out of the server log.
//!
//! A statement may hold a password if one of its tokens or comments names one, or if it defines a
//! subscription. Any of its strings could be that password, as in `format('... PASSWORD %L', 'secret')`, so
//! all of them are masked. In text that does not parse, a password could be any token, so only the first
//! words are kept.

use std::borrow::Cow;

use sextant_parser::{SqlToken, TokenClass, tokens};

const MASK: &str = "***";
/// A statement is cut off at this length.
const STATEMENT_BYTES_MAX: usize = 64 << 10;
/// How deeply the SQL in strings is examined.
const DEPTH_MAX: usize = 4;
/// The functions of `pgcrypto` that take a password or a key.
const FUNCTIONS_WITH_KEYS: [&str; 10] = [
    "crypt",
    "decrypt",
    "decrypt_iv",
    "encrypt",
    "encrypt_iv",
    "hmac",
    "pgp_sym_decrypt",
    "pgp_sym_decrypt_bytea",
    "pgp_sym_encrypt",
    "pgp_sym_encrypt_bytea",
];

/// Cuts `text` off at `bytes_max`, and marks the cut.
pub(super) fn shortened(text: &str, bytes_max: usize) -> Cow<'_, str> {
    match text.len() > bytes_max {
        true => Cow::Owned(format!("{}...", &text[..text.floor_char_boundary(bytes_max)])),
        false => Cow::Borrowed(text),
    }
}

/// Whether a name, a value or a comment speaks of a password, or has a URL with one.
pub(super) fn mentions_password(text: &str) -> bool {
    let bytes = text.as_bytes();
    let has_word_at = |at: usize| {
        let is_here = |word: &&str| {
            bytes.get(at..at + word.len()).is_some_and(|found| found.eq_ignore_ascii_case(word.as_bytes()))
        };
        ["password", "passwd", "passphrase"].iter().any(is_here)
    };
    let has_credentials = |rest: &str| {
        let authority = rest.split(['/', ' ']).next().unwrap_or_default();
        authority.split_once(':').is_some_and(|(_, after)| after.contains('@'))
    };
    memchr::memchr2_iter(b'p', b'P', bytes).any(has_word_at) || text.split("://").skip(1).any(has_credentials)
}

/// Whether a password may follow this token.
fn is_marker(token: &SqlToken<'_>) -> bool {
    mentions_password(&token.value)
        || token.is_name("identified")
        || FUNCTIONS_WITH_KEYS.iter().any(|name| token.is_name(name))
}

fn is_verb(token: &SqlToken<'_>) -> bool {
    token.is_name("create") || token.is_name("alter")
}

fn is_role_keyword(token: &SqlToken<'_>) -> bool {
    token.is_name("role") || token.is_name("user") || token.is_name("group")
}

/// Whether SQL text may hold a password. `is_parsed` tells whether the parser has accepted it.
pub(super) fn may_hold_password(text: &str, is_parsed: bool) -> bool {
    mentions_password(text) || has_marker(&shortened(text, STATEMENT_BYTES_MAX), is_parsed, 0)
}

fn has_marker(text: &str, is_parsed: bool, depth: usize) -> bool {
    let mut follows_verb = false;
    tokens(text, false).any(|token| {
        // The keyword PASSWORD may be misspelt in a role's definition that has not been parsed.
        let is_definition = std::mem::replace(&mut follows_verb, is_verb(&token))
            && (token.is_name("subscription") || !is_parsed && is_role_keyword(&token));
        let may_be_sql = matches!(token.class, TokenClass::String | TokenClass::QuotedName)
            && depth < DEPTH_MAX
            && token.value.contains(char::is_whitespace);
        is_definition || is_marker(&token) || may_be_sql && has_marker(&token.value, false, depth + 1)
    })
}

/// A statement as it may be logged.
#[derive(Debug, Default)]
pub(in crate::session) struct LoggedStatement {
    pub(in crate::session) text: String,
    /// Whether it may hold a password, which its parameters and errors could then show too.
    pub(super) is_secret: bool,
}

impl LoggedStatement {
    pub(in crate::session) fn new(text: &str, is_parsed: bool) -> LoggedStatement {
        LoggedStatement::masked_if(may_hold_password(text, is_parsed), text, is_parsed)
    }

    pub(super) fn masked_if(is_secret: bool, text: &str, is_parsed: bool) -> LoggedStatement {
        let start = shortened(text, STATEMENT_BYTES_MAX);
        // Where a string with a backslash ends depends on `standard_conforming_strings`.
        let has_known_tokens = is_parsed && text.len() <= STATEMENT_BYTES_MAX && !start.contains('\\');
        let text = match (is_secret, has_known_tokens) {
            (false, _) => start.into_owned(),
            (true, true) => without_values(&start),
            (true, false) => first_words(&start),
        };
        LoggedStatement { text, is_secret }
    }

    /// Returns a message about this statement without the values that it quotes. `names` may be quoted, like
    /// the names that the statement shows.
    pub(super) fn mask_message(&self, message: &str, names: &[Option<&str>]) -> String {
        if !self.is_secret {
            return match mentions_password(message) {
                true => without_strings(message),
                false => message.to_owned(),
            };
        }
        let Some((head, rest)) = message.split_once('"') else { return without_strings(message) };
        let (quoted, tail) = rest.rsplit_once('"').unwrap_or((rest, ""));
        let shown: Vec<SqlToken<'_>> = tokens(&self.text, false).collect();
        let is_name = |name: &str| names.contains(&Some(name)) || shown.iter().any(|one| one.is_name(name));
        let pieces: Vec<&str> = quoted.splitn(QUOTED_PIECES_MAX, '"').collect();
        let has_only_names =
            pieces.len() % 2 == 1 && pieces.iter().step_by(2).all(|piece| piece.splitn(3, '.').all(is_name));
        without_strings(&format!("{head}\"{}\"{tail}", if has_only_names { quoted } else { MASK }))
    }
}

/// A message with more quotation marks than this is masked without being read. The number is even.
const QUOTED_PIECES_MAX: usize = 16;

/// Returns the text between two tokens without its comments.
fn blank(gap: &str) -> &str {
    if gap.trim().is_empty() { gap } else { " " }
}

/// Masks all strings, and the word or number in `password = secret`.
fn without_values(text: &str) -> String {
    let (mut out, mut copied) = (String::with_capacity(text.len()), 0);
    let (mut follows_marker, mut is_assigned) = (false, false);
    for token in tokens(text, false) {
        out.push_str(blank(&text[copied..token.range.start]));
        match token.class {
            TokenClass::String | TokenClass::Invalid => out.extend(["'", MASK, "'"]),
            TokenClass::Word | TokenClass::QuotedName | TokenClass::Number if is_assigned => {
                out.push_str(MASK)
            }
            _ => out.push_str(&text[token.range.clone()]),
        }
        is_assigned = follows_marker && (token.value == "=" || token.is_name("to"));
        (follows_marker, copied) = (is_marker(&token), token.range.end);
    }
    out
}

/// Keeps the text up to the first string, the first marker or the name of a role.
fn first_words(text: &str) -> String {
    let (mut out, mut copied) = (String::new(), 0);
    let (mut follows_verb, mut is_name) = (false, false);
    for token in tokens(text, false) {
        if matches!(token.class, TokenClass::String | TokenClass::Invalid) {
            break;
        }
        out.extend([blank(&text[copied..token.range.start]), &text[token.range.clone()]]);
        if is_name || is_marker(&token) {
            break;
        }
        is_name = follows_verb && (is_role_keyword(&token) || token.is_name("subscription"));
        (follows_verb, copied) = (is_verb(&token), token.range.end);
    }
    out + " " + MASK
}

/// Masks what is between single quotes, in text that is not SQL.
pub(super) fn without_strings(text: &str) -> String {
    let pieces = text.split('\'').enumerate().map(|(n, piece)| if n % 2 == 1 { MASK } else { piece });
    pieces.collect::<Vec<_>>().join("'")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_keep_their_shape_but_no_password() {
        for (text, is_parsed, wanted) in [
            ("select 'plain' -- note", true, "select 'plain' -- note"),
            ("alter role a valid until 'infinity'", true, "alter role a valid until 'infinity'"),
            ("alter role a PASSWORD $x$secret$x$ login", true, "alter role a PASSWORD '***' login"),
            ("select /* password: secret */ 1", true, "select 1"),
            ("select format('password %L', 'secret')", true, "select format('***', '***')"),
            ("select f('postgres://ann:secret@host/db')", true, "select f('***')"),
            ("select PGP_SYM_DECRYPT(card, 'secret')", true, "select PGP_SYM_DECRYPT(card, '***')"),
            ("select hmac(body, 'secret', 'md5')", true, "select hmac(body, '***', '***')"),
            ("set app.password to secret", true, "set app.password to ***"),
            ("update t set password = $1", true, "update t set password = $1"),
            ("do $$begin create user a pasword 'secret'; end$$", true, "do '***'"),
            (r"alter role a password 'a\'secret\''", true, "alter role a ***"),
            ("create role a pasword 'secret'", false, "create role a ***"),
            ("create role a password \"secret\"", false, "create role a ***"),
            ("alter rol a password 'it's secret'", false, "alter rol a password ***"),
            ("create subscription s conection 'secret", false, "create subscription s ***"),
            ("grant all on t to a identified by secret", false, "grant all on t to a identified ***"),
        ] {
            assert_eq!(LoggedStatement::new(text, is_parsed).text, wanted);
        }
    }

    #[test]
    fn messages_quote_only_names() {
        let statement = LoggedStatement::new("create role ann password 'secret'", true);
        for (message, wanted) in [
            ("role \"ann\" already exists", "role \"ann\" already exists"),
            ("constraint \"key\" of \"ann\" failed", "constraint \"key\" of \"ann\" failed"),
            ("syntax error at or near \"secret\"", "syntax error at or near \"***\""),
            ("near \"ann\"secret\" here", "near \"***\" here"),
            ("ran password 'secret'", "ran password '***'"),
        ] {
            assert_eq!(statement.mask_message(message, &[None, Some("key")]), wanted);
        }
    }
}
