//! The text search parser, which splits text into words, numbers, hosts, paths and other tokens like PostgreSQL's default parser.
//!
//! Tokens can overlap: `well-known` yields the whole word and its parts, and a URL also yields its host and path.

use std::collections::VecDeque;

use unicode_normalization::char::is_combining_mark;

use crate::case::is_letter_or_digit;

/// The lookahead limit for a host name or email address, in bytes.
const NAME_MAX: usize = 255;
/// The lookahead limit for an XML tag, in bytes.
const TAG_MAX: usize = 4096;

/// A token type of the default parser, numbered as in PostgreSQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum TokenKind {
    /// A word of ASCII letters.
    AsciiWord = 1,
    /// A word that contains non-ASCII letters.
    Word,
    /// A word of letters and digits.
    NumberWord,
    /// An email address.
    Email,
    /// A URL: a host followed by a path.
    Url,
    /// A host name.
    Host,
    /// A number in scientific notation, such as `1.5e10`.
    Scientific,
    /// A version number, such as `1.2.3`.
    Version,
    /// A part of a hyphenated word that contains digits.
    HyphenNumberPart,
    /// A part of a hyphenated word that contains non-ASCII letters.
    HyphenPart,
    /// A part of a hyphenated word that has only ASCII letters.
    HyphenAsciiPart,
    /// Whitespace or punctuation between words.
    Blank,
    /// An XML tag, such as `<b>`.
    Tag,
    /// A protocol prefix, such as `https://`.
    Protocol,
    /// A hyphenated word that contains digits.
    HyphenNumberWord,
    /// A hyphenated word that has only ASCII letters.
    HyphenAsciiWord,
    /// A hyphenated word that contains non-ASCII letters.
    HyphenWord,
    /// The path of a URL.
    UrlPath,
    /// A file or path name.
    File,
    /// A decimal number, such as `1.5`.
    Float,
    /// A signed integer, such as `-5`.
    Signed,
    /// An unsigned integer, such as `5`.
    Unsigned,
    /// An XML entity, such as `&amp;`.
    Entity,
}

impl TokenKind {
    /// All token types, with the alias and description that `ts_token_type` reports.
    pub const ALL: [(TokenKind, &'static str, &'static str); 23] = [
        (TokenKind::AsciiWord, "asciiword", "Word, all ASCII"),
        (TokenKind::Word, "word", "Word, all letters"),
        (TokenKind::NumberWord, "numword", "Word, letters and digits"),
        (TokenKind::Email, "email", "Email address"),
        (TokenKind::Url, "url", "URL"),
        (TokenKind::Host, "host", "Host"),
        (TokenKind::Scientific, "sfloat", "Scientific notation"),
        (TokenKind::Version, "version", "Version number"),
        (TokenKind::HyphenNumberPart, "hword_numpart", "Hyphenated word part, letters and digits"),
        (TokenKind::HyphenPart, "hword_part", "Hyphenated word part, all letters"),
        (TokenKind::HyphenAsciiPart, "hword_asciipart", "Hyphenated word part, all ASCII"),
        (TokenKind::Blank, "blank", "Space symbols"),
        (TokenKind::Tag, "tag", "XML tag"),
        (TokenKind::Protocol, "protocol", "Protocol head"),
        (TokenKind::HyphenNumberWord, "numhword", "Hyphenated word, letters and digits"),
        (TokenKind::HyphenAsciiWord, "asciihword", "Hyphenated word, all ASCII"),
        (TokenKind::HyphenWord, "hword", "Hyphenated word, all letters"),
        (TokenKind::UrlPath, "url_path", "URL path"),
        (TokenKind::File, "file", "File or path name"),
        (TokenKind::Float, "float", "Decimal notation"),
        (TokenKind::Signed, "int", "Signed integer"),
        (TokenKind::Unsigned, "uint", "Unsigned integer"),
        (TokenKind::Entity, "entity", "XML entity"),
    ];
}

/// A token produced by the text search parser.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Token<'t> {
    /// The token type.
    pub kind: TokenKind,
    /// The token's original text.
    pub text: &'t str,
}

/// An iterator over the tokens of a text.
#[derive(Debug)]
pub struct Tokens<'t> {
    rest: &'t str,
    /// The queued component tokens of the last compound token.
    within: VecDeque<Token<'t>>,
}

impl<'t> Tokens<'t> {
    #[must_use]
    pub fn new(text: &'t str) -> Tokens<'t> {
        Tokens { rest: text, within: VecDeque::new() }
    }

    fn put(&mut self, kind: TokenKind, text: &'t str) {
        self.within.push_back(Token { kind, text });
    }

    /// Queues the parts of a hyphenated word. Also consumes a trailing hyphen, so that it is not read as a minus sign.
    fn put_parts(&mut self, whole: &'t str, behind: &'t str) {
        for (n, part) in whole.split('-').enumerate() {
            if n > 0 {
                self.put(TokenKind::Blank, "-");
            }
            let kind =
                [TokenKind::HyphenAsciiPart, TokenKind::HyphenPart, TokenKind::HyphenNumberPart][class(part)];
            self.put(kind, part);
        }
        if let Some(rest) = behind.strip_prefix('-') {
            self.put(TokenKind::Blank, "-");
            self.rest = rest;
        }
    }
}

impl<'t> Iterator for Tokens<'t> {
    type Item = Token<'t>;

    fn next(&mut self) -> Option<Token<'t>> {
        sextant_resources::checkpoint();
        if let Some(token) = self.within.pop_front() {
            return Some(token);
        }
        let (kind, len) = read(self.rest)?;
        let (text, behind) = self.rest.split_at(len);
        self.rest = behind;
        match kind {
            TokenKind::HyphenNumberWord | TokenKind::HyphenAsciiWord | TokenKind::HyphenWord => {
                self.put_parts(text, behind)
            }
            TokenKind::Url => {
                let path = host(near(text, NAME_MAX)).unwrap_or_default();
                self.put(TokenKind::Host, &text[..path]);
                self.put(TokenKind::UrlPath, &text[path..]);
            }
            _ => {}
        }
        Some(Token { kind, text })
    }
}

/// As in the C library, the digits of other scripts count as letters.
fn is_letter(c: char) -> bool {
    if c.is_ascii() { c.is_ascii_alphabetic() } else { is_letter_or_digit(c) || continues_word(c) }
}

/// Whether a character is a mark that belongs to the word before it. It does not begin one.
fn continues_word(c: char) -> bool {
    // PostgreSQL's list of the marks that take space lacks these.
    const SEPARATORS: [u32; 10] =
        [0x1715, 0x1734, 0x1bf2, 0x1bf3, 0x1ce1, 0x1cf7, 0x302e, 0x302f, 0xa9c0, 0xabec];
    is_combining_mark(c) && !SEPARATORS.contains(&u32::from(c))
}

fn is_part(c: char) -> bool {
    c.is_ascii_digit() || is_letter(c)
}

/// Classifies a word: 0 for ASCII letters only, 1 with other letters, 2 with digits.
fn class(word: &str) -> usize {
    match () {
        () if word.bytes().any(|b| b.is_ascii_digit()) => 2,
        () if word.is_ascii() => 0,
        () => 1,
    }
}

/// Returns the byte length of the longest prefix whose characters satisfy `is_such`.
fn run(text: &str, is_such: impl Fn(char) -> bool) -> usize {
    text.find(|c: char| !is_such(c)).unwrap_or(text.len())
}

/// Returns at most the first `bytes` bytes of `text`, cut at a character boundary.
fn near(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

fn digits(text: &str) -> usize {
    run(text, |c| c.is_ascii_digit())
}

fn byte(text: &str, at: usize) -> u8 {
    text.as_bytes().get(at).copied().unwrap_or_default()
}

/// Returns the type and byte length of the first token in `text`.
fn read(text: &str) -> Option<(TokenKind, usize)> {
    let first = text.chars().next()?;
    let found = match first {
        '<' => tag(near(text, TAG_MAX)).map(|len| (TokenKind::Tag, len)),
        '&' => entity(text).map(|len| (TokenKind::Entity, len)),
        '+' | '-' => signed(text),
        '/' | '~' | '.' => path(text, 0).map(|len| (TokenKind::File, len)),
        c if is_letter_or_digit(c) => Some(word(text)),
        _ => None,
    };
    Some(found.unwrap_or_else(|| {
        let goes_on = |c: char| !is_letter_or_digit(c) && !matches!(c, '<' | '-' | '+' | '&' | '/');
        let len = first.len_utf8();
        (TokenKind::Blank, len + run(&text[len..], goes_on))
    }))
}

/// Scans a token that starts with a letter or digit.
fn word(text: &str) -> (TokenKind, usize) {
    let len = run(text, is_part);
    let own = &text[..len];
    let is_ascii_word = own.bytes().all(|b| b.is_ascii_alphabetic());
    // No longer token continues with one of these characters.
    if is_ascii_word && matches!(byte(text, len), 0 | b' ' | b'\n' | b',') {
        return (TokenKind::AsciiWord, len);
    }
    if is_ascii_word && text[len..].starts_with("://") {
        return (TokenKind::Protocol, len + 3);
    }
    if text.as_bytes()[0].is_ascii() {
        if let Some(len) = email(near(text, NAME_MAX)) {
            return (TokenKind::Email, len);
        }
        if let Some(len) = host(near(text, NAME_MAX)) {
            let path = run(&text[len..], is_of_url);
            let is_url = text[len..].starts_with('/') && path > 1;
            return if is_url { (TokenKind::Url, len + path) } else { (TokenKind::Host, len) };
        }
        if own.is_ascii()
            && let Some(len) = path(text, len)
        {
            return (TokenKind::File, len);
        }
    }
    if let Some(number) = number(text) {
        return number;
    }
    let parts = hyphenated(text, len);
    if parts > len {
        let kind = [TokenKind::HyphenAsciiWord, TokenKind::HyphenWord, TokenKind::HyphenNumberWord]
            [class(&text[..parts])];
        return (kind, parts);
    }
    ([TokenKind::AsciiWord, TokenKind::Word, TokenKind::NumberWord][class(own)], len)
}

/// Scans an unsigned number. Returns `None` for a word that merely starts with digits.
fn number(text: &str) -> Option<(TokenKind, usize)> {
    let whole = digits(text);
    let part = |at: usize| match byte(text, at) {
        b'.' => Some(digits(&text[at + 1..])).filter(|len| *len > 0).map(|len| at + 1 + len),
        _ => None,
    };
    if whole == 0 {
        return None;
    }
    let mut end = part(whole);
    if let Some(mut last) = end.and_then(part) {
        while let Some(next) = part(last) {
            last = next;
        }
        return Some((TokenKind::Version, last));
    }
    if let Some(len) = exponent(text, end.unwrap_or(whole)) {
        return Some((TokenKind::Scientific, len));
    }
    if end.is_none() && text[whole..].starts_with(is_letter) {
        return None;
    }
    Some(end.take().map_or((TokenKind::Unsigned, whole), |end| (TokenKind::Float, end)))
}

/// Returns the end of the exponent that starts at offset `at`, if there is one.
fn exponent(text: &str, at: usize) -> Option<usize> {
    let sign = usize::from(matches!(byte(text, at + 1), b'+' | b'-'));
    let first = at + 1 + sign;
    let len = if matches!(byte(text, at), b'e' | b'E') { digits(text.get(first..)?) } else { 0 };
    (len > 0).then_some(first + len)
}

fn signed(text: &str) -> Option<(TokenKind, usize)> {
    let (kind, len) = number(&text[1..]).or_else(|| match digits(&text[1..]) {
        0 => None,
        // The digits are followed by letters, which form a separate word after the signed integer.
        len => Some((TokenKind::Unsigned, len)),
    })?;
    match kind {
        TokenKind::Version => None,
        TokenKind::Unsigned => Some((TokenKind::Signed, len + 1)),
        kind => Some((kind, len + 1)),
    }
}

/// Returns the end of a hyphenated word whose first part ends at `len`. Every part must contain a letter.
fn hyphenated(text: &str, len: usize) -> usize {
    let has_letter = |part: &str| part.contains(is_letter);
    let mut end = len;
    while has_letter(&text[..len]) && byte(text, end) == b'-' {
        let next = run(&text[end + 1..], is_part);
        let part = &text[end + 1..end + 1 + next];
        if !has_letter(part) || !part.starts_with(is_letter_or_digit) {
            break;
        }
        end += 1 + next;
    }
    end
}

fn is_of_label(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '-' | '_')
}

/// Returns the length of the host name and optional port at the start of `text`. The last label must consist of at least two
/// letters.
fn host(text: &str) -> Option<usize> {
    let (mut at, mut end) = (0, None);
    loop {
        let len = run(&text[at..], is_of_label);
        let label = &text[at..at + len];
        if !label.starts_with(|c: char| c.is_ascii_alphanumeric()) {
            break;
        }
        let letters = run(label, |c| c.is_ascii_alphabetic());
        let is_last = letters >= 2 && !label[letters..].starts_with(|c: char| c.is_ascii_digit());
        if at > 0 && is_last && !text[at + letters..].starts_with(is_letter) {
            end = Some(at + letters);
        }
        at += len;
        if label.ends_with(['-', '_']) || byte(text, at) != b'.' {
            break;
        }
        at += 1;
    }
    let end = end?;
    let port = if byte(text, end) == b':' { digits(&text[end + 1..]) } else { 0 };
    Some(if port > 0 { end + 1 + port } else { end })
}

fn email(text: &str) -> Option<usize> {
    let name = run(text, |c| is_of_label(c) || c == '.');
    let is_name = text[..name].ends_with(|c: char| c.is_ascii_alphanumeric());
    if !is_name || byte(text, name) != b'@' {
        return None;
    }
    host(&text[name + 1..]).map(|len| name + 1 + len)
}

/// Whether RFC 3986 allows the character in a URL.
fn is_of_url(c: char) -> bool {
    c.is_ascii_graphic() && !matches!(c, '"' | '<' | '>' | '\\' | '^' | '`' | '{' | '|' | '}')
}

/// Returns the end of a file path whose first word ends at `head`, or `None` if there is no path.
fn path(text: &str, head: usize) -> Option<usize> {
    let is_name = |at: usize| byte(text, at).is_ascii_alphanumeric() || byte(text, at) == b'_';
    let is_parent = |at: usize| {
        let rest = text[at..].strip_prefix("..");
        rest.is_some_and(|rest| rest.chars().next().is_none_or(|c| c == '/' || c.is_whitespace()))
    };
    let first = match &text[..head] {
        "" if is_parent(0) => 2,
        "" if text.starts_with("./") => 1,
        "" if text.starts_with('~') && is_name(1) => 1 + run(&text[1..], is_of_label),
        "" if text.starts_with('~') => 1,
        "" if text.starts_with('.') => return None,
        own => own.len(),
    };
    let is_number = head > 0 && text[..head].bytes().all(|b| b.is_ascii_digit());
    let mut end = first;
    loop {
        let next = match (byte(text, end), byte(text, end + 1)) {
            (b'/', b'.') if is_parent(end + 1) => end + 3,
            (b'/', b'.') if is_name(end + 2) => end + 2,
            (b'.', _) if end == head && is_number => break,
            (b'/' | b'.', _) if is_name(end + 1) => end + 1,
            _ => break,
        };
        end = next + run(&text[next..], is_of_label);
    }
    let is_path = end > first || (head == 0 && first > 1);
    is_path.then_some(end)
}

fn entity(text: &str) -> Option<usize> {
    let named = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.' | '-');
    let (start, len) = match text.as_bytes() {
        [_, b'#', b'x' | b'X', ..] => (3, run(&text[3..], |c| c.is_ascii_hexdigit())),
        [_, b'#', ..] => (2, digits(&text[2..])),
        [_, first, ..] if first.is_ascii_alphabetic() => (1, run(&text[1..], named)),
        _ => return None,
    };
    (len > 0 && byte(text, start + len) == b';').then_some(start + len + 1)
}

/// Returns the length of an XML tag, comment, or declaration starting with `<?x` or `<!d`.
fn tag(text: &str) -> Option<usize> {
    if let Some(comment) = text.strip_prefix("<!--") {
        return comment.find("-->").map(|at| 4 + at + 3);
    }
    let (start, is_special) = match text.as_bytes() {
        [_, b'!', b'd' | b'D', ..] | [_, b'?', b'x' | b'X', ..] => (2, true),
        [_, b'/', first, ..] if first.is_ascii_alphabetic() => (2, false),
        [_, first, ..] if first.is_ascii_alphabetic() => (1, false),
        _ => return None,
    };
    let name = run(&text[start..], |c| c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.' | '-'));
    let mut at = start + name;
    if text[at..].starts_with("/>") {
        return Some(at + 2);
    }
    let allowed = "=-_#/:.&?%~";
    if !is_special && !text[at..].starts_with(|c: char| c == '>' || c.is_ascii_whitespace()) {
        return None;
    }
    loop {
        at += match text[at..].chars().next()? {
            '>' => return Some(at + 1),
            quote @ ('"' | '\'') => text[at + 1..].find(quote)? + 2,
            c if c.is_ascii_alphanumeric() || c.is_ascii_whitespace() || allowed.contains(c) => 1,
            c if is_special && c != '<' => c.len_utf8(),
            _ => return None,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        let shown = Tokens::new(text).map(|token| format!("{}:{}", token.kind as u8, token.text));
        shown.collect::<Vec<_>>().join("|")
    }

    /// The expected results come from `ts_parse` in PostgreSQL 15.
    #[test]
    fn texts_are_cut_as_postgresql_cuts_them() {
        for (text, expected) in [
            ("The 2 cats, don't.", "1:The|12: |22:2|12: |1:cats|12:, |1:don|12:'|1:t|12:."),
            ("well-known", "16:well-known|11:well|12:-|11:known"),
            ("1a-2b für-alle", "15:1a-2b|9:1a|12:-|9:2b|12: |17:für-alle|10:für|12:-|11:alle"),
            ("foo-bar-1", "16:foo-bar|11:foo|12:-|11:bar|12:-|22:1"),
            ("2020-01-02 a-5 -1.5", "22:2020|21:-01|21:-02|12: |1:a|21:-5|12: |20:-1.5"),
            ("1.2.3a 1e5x 1.5e-5 1e", "8:1.2.3|1:a|12: |7:1e5|1:x|12: |7:1.5e-5|12: |3:1e"),
            (
                "https://www.a.com:80/b?c=1, x",
                "14:https://|5:www.a.com:80/b?c=1,|6:www.a.com:80|18:/b?c=1,|12: |1:x",
            ),
            ("foo.de.x1 foo.de-x x.tar.gz", "6:foo.de|12:.|3:x1|12: |6:foo.de|12:-|1:x|12: |6:x.tar.gz"),
            ("a.b@c.de a@b a@b.c", "4:a.b@c.de|12: |1:a|12:@|1:b|12: |1:a|12:@|19:b.c"),
            ("a/b.c-d 1/2 /usr/lib/ ../x/y", "19:a/b.c-d|12: |19:1/2|12: |19:/usr/lib|12:/ ..|19:/x/y"),
            ("../x/y", "19:../x/y"),
            ("gist.h.c ü/b e.g. 1.a", "19:gist.h.c|12: |2:ü|19:/b|12: |19:e.g|12:. |22:1|12:.|1:a"),
            ("<b class=\"x>y\">c</b><br/>", "13:<b class=\"x>y\">|1:c|13:</b>|13:<br/>"),
            ("a<b <!-- x > y -->z < b>", "1:a|12:<|1:b|12: |13:<!-- x > y -->|1:z|12: |12:< |1:b|12:>"),
            ("&amp; &#x1F; &x y;", "23:&amp;|12: |23:&#x1F;|12: |12:&|1:x|12: |1:y|12:;"),
            ("क१ख १२३ 1१ a-१ १.२", "2:क१ख|12: |2:१२३|12: |3:1१|12: |17:a-१|11:a|12:-|10:१|12: |2:१|12:.|2:२"),
            ("日本語 привет1 x²", "2:日本語|12: |3:привет1|12: |1:x|12:²"),
        ] {
            assert_eq!(shown(text), expected);
        }
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_cut_whole(text in "[a-z0-9ü²<>&;:/.@~\"' +_#x-]{0,30}") {
            let own = |token: &Token<'_>| !matches!(
                token.kind,
                TokenKind::HyphenNumberWord | TokenKind::HyphenAsciiWord | TokenKind::HyphenWord | TokenKind::Url
            );
            let joined: String = Tokens::new(&text).filter(own).map(|token| token.text).collect();
            proptest::prop_assert_eq!(joined, text);
        }
    }
}
