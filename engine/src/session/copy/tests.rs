use proptest::prelude::*;
use sextant_sql::CopyEncoding;
use sextant_testkit::cpu_time;

use super::*;

fn text_format() -> Format {
    Format { layout: Layout::Text, delimiter: b'\t', null: "\\N".to_owned() }
}

fn csv_format() -> Format {
    Format { layout: Layout::Csv { quote: b'"', escape: b'"' }, delimiter: b',', null: String::new() }
}

/// A row, with the number of the line on which it ends.
type Row = (u64, Vec<Option<String>>);

/// Returns the rows before the first error, and that error with its line number.
fn read(format: &Format, pieces: &[&[u8]]) -> (Vec<Row>, Option<(u64, String)>) {
    let quotes = match format.layout {
        Layout::Text => None,
        Layout::Csv { quote, escape } => Some((quote, escape)),
    };
    let mut lines = Lines::new(quotes, CopyEncoding::Utf8);
    let (mut fields, mut rows) = (Fields::default(), Vec::new());
    for n in 0..=pieces.len() {
        match pieces.get(n) {
            Some(piece) => lines.push(piece),
            None => lines.finish(),
        }
        loop {
            let row = match lines.advance(n == pieces.len()) {
                Ok(false) => break,
                Ok(true) => format.split(lines.line(), &mut fields),
                Err(error) => Err(error),
            };
            if let Err(error) = row {
                return (rows, Some((lines.number(), error.message.clone())));
            }
            rows.push((lines.number(), fields.iter().map(|field| field.map(str::to_owned)).collect()));
        }
    }
    (rows, None)
}

fn rows(format: &Format, data: &[u8]) -> Vec<Vec<Option<String>>> {
    let (rows, error) = read(format, &[data]);
    assert_eq!(error, None);
    rows.into_iter().map(|(_, row)| row).collect()
}

fn error(format: &Format, data: &[u8]) -> (u64, String) {
    read(format, &[data]).1.expect("refused")
}

fn row(fields: &[Option<&str>]) -> Vec<Option<String>> {
    fields.iter().map(|f| f.map(str::to_owned)).collect()
}

#[test]
fn the_first_broken_character_counts() {
    let data = b"\"\0\r\x80";
    for pieces in [vec![&data[..]], data.chunks(1).collect()] {
        let (line, message) = read(&csv_format(), &pieces).1.expect("refused");
        assert_eq!((line, message.contains("0x00")), (1, true), "{message}");
    }
}

#[test]
fn text_rows_with_escapes_and_nulls() {
    let data = b"1\ta\\tb\t\\N\n2\t\\x41\\101\\\\\t\n\\.\nignored";
    let expected = [row(&[Some("1"), Some("a\tb"), None]), row(&[Some("2"), Some("AA\\"), Some("")])];
    assert_eq!(rows(&text_format(), data), expected);
    assert_eq!(rows(&text_format(), b"\\xc3\\xa9t\\\xc3\xa9"), [row(&[Some("été")])]);
    assert_eq!(rows(&text_format(), b"x\\"), [row(&[Some("x")])]);
}

#[test]
fn an_escaped_line_end_belongs_to_the_field() {
    let expected = [row(&[Some("a\nb"), Some("c")]), row(&[Some("last"), Some("d")])];
    assert_eq!(rows(&text_format(), b"a\\\nb\tc\nlast\td"), expected);
}

#[test]
fn csv_rows_with_quotes() {
    let data = b"1,\"a,\"\"b\"\"\nc\",\n2,\"\",x\n3,a\"b\"c,\n";
    let expected = [
        row(&[Some("1"), Some("a,\"b\"\nc"), None]),
        row(&[Some("2"), Some(""), Some("x")]),
        row(&[Some("3"), Some("abc"), None]),
    ];
    assert_eq!(rows(&csv_format(), data), expected);
    let backslash = Format { layout: Layout::Csv { quote: b'"', escape: b'\\' }, ..csv_format() };
    assert_eq!(rows(&backslash, b"\"a\\\"\n\\\\\",b\n"), [row(&[Some("a\"\n\\"), Some("b")])]);
}

/// The expected results are PostgreSQL's.
#[test]
fn lines_end_as_the_first_one_does() {
    let one = |text: &str| vec![row(&[Some("1")]), row(&[Some(text)])];
    for format in [text_format(), csv_format()] {
        for data in ["1\n2\n", "1\r2\r", "1\r\n2\r\n", "1\r\n2", "1\r2", "1\n2\n\\.\n3", "1\r\n2\r\n\\.\r\n3"]
        {
            assert_eq!(rows(&format, data.as_bytes()), one("2"), "{data:?}");
        }
        for data in ["1\r\n2\n", "1\n2\r\n", "1\n2\r", "1\r2\n", "1\r\n2\r"] {
            let (line, message) = error(&format, data.as_bytes());
            assert!(line == 2 && message.ends_with(" found in data"), "{data:?}: {message}");
        }
    }
    assert_eq!(error(&text_format(), b"1\n\\."), (2, "end-of-copy marker corrupt".to_owned()));
    assert_eq!(error(&text_format(), b"1\n\\.x\n"), (2, "end-of-copy marker corrupt".to_owned()));
    let other = "end-of-copy marker does not match previous newline style";
    assert_eq!(error(&text_format(), b"1\r\n\\.\n"), (2, other.to_owned()));
    for data in ["1\n\\.x\n", "1\n\\."] {
        assert_eq!(rows(&csv_format(), data.as_bytes()), one(data[2..].trim_end()), "{data:?}");
    }
}

#[test]
fn breaks_inside_quotes_count_as_lines() {
    let numbers =
        |data: &str| read(&csv_format(), &[data.as_bytes()]).0.iter().map(|row| row.0).collect::<Vec<_>>();
    assert_eq!(numbers("a\n\"x\ny\nz\"\nb\n"), [1, 4, 5]);
    assert_eq!(numbers("a\r\n\"x\r\ny\"\r\nb\r\n"), [1, 3, 4]);
    assert_eq!(numbers("a\r\"x\ry\"\rb\r"), [1, 3, 4]);
    assert_eq!(error(&csv_format(), b"a\n\"x\ny\n"), (4, "unterminated CSV quoted field".to_owned()));
}

#[test]
fn text_that_is_not_utf8_is_an_error_of_its_line() {
    let broken =
        |line: u64, byte: &str| (line, format!("invalid byte sequence for encoding \"UTF8\": {byte}"));
    assert_eq!(error(&text_format(), b"a\nb\n\xff\nc\n"), broken(3, "0xff"));
    assert_eq!(error(&text_format(), b"a\n\\xff\n"), broken(2, "0xff"));
    assert_eq!(error(&text_format(), b"a\n\\0\n"), broken(2, "0x00"));
    // UTF-16, as spreadsheets save "Unicode text".
    assert_eq!(error(&csv_format(), b"\xff\xfea\0\r\0\n\0"), broken(1, "0xff"));
    assert_eq!(error(&csv_format(), b"a\0\r\0\n\0"), broken(1, "0x00"));
}

#[test]
fn a_quote_that_is_never_closed_costs_no_more_than_its_length() {
    let mut lines = Lines::new(Some((b'"', b'"')), CopyEncoding::Utf8);
    lines.push(b"\"");
    let piece = "some field, some other\n".repeat(400);
    let before = cpu_time();
    for _ in 0..4000 {
        lines.push(piece.as_bytes());
        assert!(!lines.advance(false).unwrap());
    }
    // The input is 37 MB. Rescanning all of it for each piece would take minutes.
    let used = cpu_time() - before;
    assert!(used.as_secs() < 10, "{used:?}");
}

fn field() -> impl Strategy<Value = Option<String>> {
    proptest::option::of("[a\\\\\t\n\r\"N.,é]{0,6}")
}

proptest! {
    #[test]
    fn what_is_written_is_read_however_it_is_cut(
        written in proptest::collection::vec(proptest::collection::vec(field(), 2), 0..5),
        cut in 1usize..9,
        csv in any::<bool>(),
        forced in any::<bool>(),
    ) {
        let format = if csv { csv_format() } else { text_format() };
        let mut data = String::new();
        for fields in &written {
            format.write(fields.iter().map(|field| (field.as_deref(), forced)), &mut data);
        }
        let pieces: Vec<&[u8]> = data.as_bytes().chunks(cut).collect();
        let (rows, error) = read(&format, &pieces);
        prop_assert_eq!(error, None);
        prop_assert_eq!(rows.into_iter().map(|(_, row)| row).collect::<Vec<_>>(), written);
    }

    #[test]
    fn no_bytes_panic_and_cuts_change_nothing(
        data in proptest::collection::vec(prop_oneof![Just(b'"'), Just(b'\\'), Just(b'\n'), Just(b'\r'), Just(b'.'), any::<u8>()], 0..64),
        cut in 1usize..9,
        csv in any::<bool>(),
    ) {
        let format = if csv { csv_format() } else { text_format() };
        let pieces: Vec<&[u8]> = data.chunks(cut).collect();
        let (whole, cut) = (read(&format, &[&data]), read(&format, &pieces));
        // Compare only the error's line, because the message may show fewer bytes of a split character.
        prop_assert_eq!((whole.0, whole.1.map(|error| error.0)), (cut.0, cut.1.map(|error| error.0)));
    }
}
