//! Tests of the lexer.

use super::*;

/// Returns the source text of each token, and the lexical error, if any.
fn cut(text: &str) -> (Vec<&str>, Option<String>) {
    let tokens = Tokens::tokenize(text, false);
    let texts = tokens.list.iter().filter(|token| !matches!(token.kind, TokenKind::End | TokenKind::Invalid));
    let texts = texts.map(|token| &text[token.start as usize..token.end as usize]).collect();
    (texts, tokens.error.map(|error| error.message))
}

/// Returns the decoded value of the text's only token.
fn value(text: &str) -> Result<String, String> {
    let tokens = Tokens::tokenize(text, false);
    match tokens.error {
        Some(error) => Err(error.message),
        None => {
            assert_eq!(tokens.list.len(), 2, "{text}");
            Ok(tokens.value(tokens.list[0], text).to_owned())
        }
    }
}

#[test]
fn operators_end_where_postgresql_ends_them() {
    assert_eq!(cut("a<-1").0, ["a", "<", "-", "1"]);
    assert_eq!(cut("a@-1").0, ["a", "@-", "1"]);
    assert_eq!(cut("a*+-+1").0, ["a", "*", "+", "-", "+", "1"]);
    assert_eq!(cut("a||-1").0, ["a", "||-", "1"]);
    assert_eq!(cut("a+/*x*/b").0, ["a", "+", "b"]);
    assert_eq!(cut("a+--x\n-b").0, ["a", "+", "-", "b"]);
    assert_eq!(cut("a->>'b'").0, ["a", "->>", "'b'"]);
    assert_eq!(cut("a!=-1").0, ["a", "!=-", "1"]);
    assert_eq!(cut("a::b:=c..d").0, ["a", "::", "b", ":=", "c", "..", "d"]);
    assert_eq!(cut("é{ü}").0, ["é", "{", "ü", "}"]);
}

#[test]
fn strings_have_the_values_that_were_meant() {
    assert_eq!(value("'it''s'"), Ok("it's".into()));
    assert_eq!(value("'a' -- b\n 'c'\n'd'"), Ok("acd".into()));
    assert_eq!(value(r"E'\x41\102\u0043\U00000044\\\n\q''\ud83d\ude00'"), Ok("ABCD\\\nq'😀".into()));
    assert_eq!(value(r"U&'\0041\+000042\\'"), Ok("AB\\".into()));
    assert_eq!(value("U&\"d!0061t!+000061!!\" UESCAPE '!'"), Ok("data!".into()));
    assert_eq!(value("$a$ $b$ $a $a$"), Ok(" $b$ $a ".into()));
    assert_eq!(value("X'1F'"), Ok("1F".into()));
    assert_eq!(cut("'a' 'b'").0.len(), 2);
}

#[test]
fn what_cannot_be_cut_is_told_in_postgresql_s_words() {
    assert_eq!(value("'abc"), Err("unterminated quoted string at or near \"'abc\"".into()));
    assert_eq!(value("$a$ a$"), Err("unterminated dollar-quoted string at or near \"$a$ a$\"".into()));
    assert_eq!(value("/* /* */"), Err("unterminated /* comment at or near \"/* /* */\"".into()));
    assert_eq!(value("12ab.c"), Err("trailing junk after numeric literal at or near \"12ab\"".into()));
    assert_eq!(value("\"\""), Err("zero-length delimited identifier at or near \"\"\"\"".into()));
    assert_eq!(value(r"E'\ud800x'"), Err("invalid Unicode surrogate pair at or near \"x\"".into()));
    assert_eq!(value(r"E'\303\50'"), Err("invalid byte sequence for encoding \"UTF8\": 0xc3 0x28".into()));
    assert_eq!(value(r"U&'\d800'"), Err("invalid Unicode surrogate pair".into()));
}

#[test]
fn plain_strings_have_escapes_where_they_are_wanted() {
    let values = |text: &str, backslashes| -> Vec<String> {
        let tokens = Tokens::tokenize(text, backslashes);
        let strings = tokens.list.iter().filter(|token| token.kind == TokenKind::String);
        strings.map(|token| tokens.value(*token, text).to_owned()).collect()
    };
    let text = r"'a\tb' 'it\'s' '' $$a\t$$ E'\\'";
    assert_eq!(values(text, true), ["a\tb", "it's", "", r"a\t", r"\"]);
    assert_eq!(values(r"'a\tb' ''", false), [r"a\tb", ""]);
}
