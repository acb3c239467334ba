//! Fuzzes the parsers of SQL and PL/pgSQL, and the tokenizer that the router and the log use.

use sextant_parser::{SyntaxError, double_backslashes, parse, parse_with_backslashes, plpgsql, tokens};

macro_rules! recorded {
    ($($name:literal),* $(,)?) => {
        [$(include_str!(concat!("../../../../engine/parser/tests/statements/", $name, ".sql"))),*]
    };
}

/// The parser's own test files. Each paragraph is a statement and its recorded result.
const RECORDED: &[&str] = &recorded![
    "alter_table",
    "calls",
    "expressions",
    "from",
    "maintenance",
    "objects",
    "queries",
    "relations",
    "roles",
    "routines",
    "session",
    "special_functions",
    "tables",
    "tokens",
    "triggers",
    "types",
    "types_in_expressions",
    "with",
    "writes",
];

const BLOCKS: [&str; 5] = [
    "<<top>> declare n constant int not null := 3; r t%rowtype; c t.a%type; k scroll cursor (x int) for select x; begin null; end top",
    "begin for i in reverse 9 .. 1 by 2 loop continue when i = 3; end loop; foreach a slice 1 in array $1 loop exit; end loop; end",
    "begin if a then b[1].c := 1; elsif d then perform f(); else case e when 1, 2 then return next; else return query table t; end case; end if; end",
    "begin execute 'select $1' into strict a using b; open k for execute q; fetch relative -2 from k into a; move last in k; close k; end",
    "begin raise notice '% %%', a using hint = 'h'; exception when sqlstate '22012' or others then get stacked diagnostics m = message_text; assert m <> ''; end",
];

/// Parses any text. A statement must equal both its own part of the text and its rendering, and every position must lie
/// between two characters.
pub fn fuzz_statements(data: &[u8]) {
    let text = &*String::from_utf8_lossy(data).replace('\0', " ");
    let check_position = |error: SyntaxError| {
        assert!(error.at.is_none_or(|at| text.is_char_boundary(at)), "{text:?}: {error:?}");
    };
    for backslashes in [false, true] {
        let mut end = 0;
        for token in tokens(text, backslashes) {
            assert!(token.range.start >= end && text.get(token.range.clone()).is_some(), "{text:?}");
            end = token.range.end;
        }
    }
    plpgsql::parse(text).err().into_iter().for_each(check_position);
    parse_with_backslashes(text).err().into_iter().for_each(check_position);
    let statements = match parse(text) {
        Ok(statements) => statements,
        Err(error) => return check_position(error),
    };
    for parsed in statements {
        let rendered = parsed.statement.to_string();
        let readings = [
            parse(&text[parsed.text]),
            parse(&rendered),
            parse_with_backslashes(&double_backslashes(&rendered)),
        ];
        for reading in readings {
            let again = reading.unwrap_or_else(|error| panic!("{text:?} as {rendered:?}: {error}"));
            assert!(
                matches!(&again[..], [one] if one.statement == parsed.statement),
                "{text:?} as {rendered:?}"
            );
        }
    }
}

/// Returns the valid statements of the parser's tests, and some PL/pgSQL blocks.
#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let paragraphs = RECORDED.iter().flat_map(|file| file.split("\n\n"));
    let statements = paragraphs.filter_map(|paragraph| Some(paragraph.split_once("\n-->")?.0));
    for block in BLOCKS {
        assert_eq!(plpgsql::parse(block).err(), None, "{block}");
    }
    statements.chain(BLOCKS).map(Vec::from).collect()
}
