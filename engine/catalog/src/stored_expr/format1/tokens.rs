//! The tokenizer for SQL text in format 1.

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Token {
    /// An unquoted word, in its original case.
    Word(String),
    /// A quoted identifier, without the quotes.
    Name(String),
    /// A string literal in any quoting style, or a parameter, as source text that PostgreSQL also accepts.
    Literal(String),
    /// An unsigned numeric literal.
    Number(String),
    /// An operator or punctuation mark.
    Sign(&'static str),
}

/// The operators and punctuation marks, longest first.
const SIGNS: [&str; 35] = [
    "!~~*", "!~~", "!~*", "~~*", "!~", "~~", "~*", "::", "||", "|/", "<>", "<=", ">=", "!=", "==", "~", "<",
    ">", "=", "+", "-", "*", "/", "%", "^", "&", "|", "#", "@", "(", ")", ",", ".", "[", "]",
];

/// Splits a text into tokens. Returns `None` if it contains an invalid token.
pub(super) fn tokens(text: &str) -> Option<Vec<Token>> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let (token, length) = token(rest, first)?;
        tokens.push(token);
        rest = rest[length..].trim_start();
    }
    Some(tokens)
}

fn token(text: &str, first: char) -> Option<(Token, usize)> {
    let second = text.as_bytes().get(1).copied();
    match first {
        '\'' => string(text, 0, false),
        'E' | 'e' if second == Some(b'\'') => string(text, 1, true),
        // Format 1 treated N'...' as an ordinary string.
        'N' | 'n' if second == Some(b'\'') => {
            let (token, length) = string(&text[1..], 0, false)?;
            Some((token, length + 1))
        }
        'U' | 'u' if text[1..].starts_with("&'") => string(text, 2, false),
        '$' => dollar(text),
        '"' => {
            let length = quoted_length(text, '"', false)?;
            Some((Token::Name(text[1..length - 1].replace("\"\"", "\"")), length))
        }
        '0'..='9' => Some(number(text)),
        '.' if second.is_some_and(|next| next.is_ascii_digit()) => Some(number(text)),
        _ if first.is_alphabetic() || first == '_' || !first.is_ascii() => {
            let is_part = |c: char| c.is_alphanumeric() || matches!(c, '_' | '$') || !c.is_ascii();
            let length = text.find(|c| !is_part(c)).unwrap_or(text.len());
            Some((Token::Word(text[..length].to_owned()), length))
        }
        _ => {
            let sign = SIGNS.into_iter().find(|sign| text.starts_with(sign))?;
            Some((Token::Sign(sign), sign.len()))
        }
    }
}

/// Returns the length of a quoted token, including the closing quote. Quotes inside it are doubled.
fn quoted_length(text: &str, quote: char, escapes: bool) -> Option<usize> {
    let mut chars = text.char_indices().skip(1).peekable();
    while let Some((at, c)) = chars.next() {
        if escapes && c == '\\' {
            chars.next();
        } else if c == quote && chars.next_if(|(_, next)| *next == quote).is_none() {
            return Some(at + quote.len_utf8());
        }
    }
    None
}

fn string(text: &str, prefix: usize, escapes: bool) -> Option<(Token, usize)> {
    let length = prefix + quoted_length(&text[prefix..], '\'', escapes)?;
    Some((Token::Literal(text[..length].to_owned()), length))
}

/// Scans a dollar-quoted string (`$tag$ ... $tag$`) or a parameter (`$1`).
fn dollar(text: &str) -> Option<(Token, usize)> {
    let rest = &text[1..];
    let tag = rest.find(|c: char| !(c.is_alphanumeric() || c == '_')).unwrap_or(rest.len());
    if !rest[tag..].starts_with('$') || rest.starts_with(|c: char| c.is_ascii_digit()) {
        return Some((Token::Literal(text[..tag + 1].to_owned()), tag + 1));
    }
    let quote = &text[..tag + 2];
    let length = 2 * quote.len() + text[quote.len()..].find(quote)?;
    Some((Token::Literal(text[..length].to_owned()), length))
}

fn number(text: &str) -> (Token, usize) {
    let digits =
        |from: usize| from + text[from..].find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len() - from);
    let mut end = digits(0);
    if text[end..].starts_with('.') {
        end = digits(end + 1);
    }
    if text[end..].starts_with(['e', 'E']) {
        let sign = usize::from(text[end + 1..].starts_with(['+', '-']));
        let exponent = digits(end + 1 + sign);
        if exponent > end + 1 + sign {
            end = exponent;
        }
    }
    (Token::Number(text[..end].to_owned()), end)
}
