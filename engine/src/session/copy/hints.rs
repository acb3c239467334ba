//! Explains why COPY FROM has refused text or CSV input: a hint says what the file looks like, and which option reads it.
//!
//! Each guess is checked against the refused line before it is offered, so that a value that is simply wrong gets no hint.

use sextant_sql::CopySpec;

use super::{Fields, Format, Layout};

/// The bytes at the start of the input that are kept, to see the header and the lines after a title.
const START_BYTES: usize = 16 << 10;
/// The most title rows that are recognized.
const TITLE_ROWS_MAX: usize = 20;
/// The longest line that is examined.
const LINE_BYTES_MAX: usize = 1 << 20;

const DELIMITERS: [(u8, &str, &str); 4] = [
    (b',', "commas", "','"),
    (b';', "semicolons", "';'"),
    (b'\t', "tabs", "E'\\t'"),
    (b'|', "vertical bars", "'|'"),
];

/// What is known about the input of one COPY.
pub(in crate::session) struct Diagnosis {
    format: Format,
    has_header: bool,
    start: Vec<u8>,
}

/// The place at which the input was refused.
pub(in crate::session) struct Refusal<'a> {
    /// The names of the columns that a row fills.
    pub names: &'a [&'a str],
    /// Whether a text is valid input for the column at a position.
    pub accepts: &'a dyn Fn(usize, &str) -> bool,
    /// The refused line, unless it could not be decoded.
    pub line: Option<&'a str>,
    pub number: u64,
    /// The position of the refused value, if the error is about one.
    pub column: Option<usize>,
}

type Row = Vec<Option<String>>;

fn split(format: &Format, line: &str) -> Row {
    let mut fields = Fields::default();
    match format.split(line, &mut fields) {
        Ok(()) => fields.iter().map(|field| field.map(str::to_owned)).collect(),
        Err(_) => Vec::new(),
    }
}

impl Refusal<'_> {
    /// Whether a row would be accepted as data.
    fn fits(&self, row: &Row) -> bool {
        row.len() == self.names.len()
            && row
                .iter()
                .enumerate()
                .all(|(n, field)| field.as_ref().is_none_or(|text| (self.accepts)(n, text)))
    }

    /// Returns the column that each field of a row names, if the row is a header.
    fn named_columns(&self, row: &Row) -> Option<Vec<usize>> {
        let position = |field: &Option<String>| {
            let name = field.as_deref()?.trim_start_matches('\u{feff}').trim().replace(' ', "_");
            self.names.iter().position(|own| own.eq_ignore_ascii_case(&name))
        };
        row.iter().map(position).collect::<Option<Vec<usize>>>().filter(|columns| !columns.is_empty())
    }
}

impl Diagnosis {
    pub(in crate::session) fn new(spec: &CopySpec) -> Diagnosis {
        Diagnosis { format: Format::of(spec), has_header: spec.header, start: Vec::new() }
    }

    /// Receives the next part of the input.
    pub(in crate::session) fn keep_start(&mut self, data: &[u8]) {
        self.start.extend_from_slice(&data[..data.len().min(START_BYTES - self.start.len())]);
    }

    pub(in crate::session) fn hint(&self, refusal: &Refusal<'_>) -> Option<String> {
        let Some(line) = refusal.line else { return self.encoding() };
        if line.len() > LINE_BYTES_MAX {
            return None;
        }
        let start = String::from_utf8_lossy(&self.start);
        let lines: Vec<&str> =
            start.lines().flat_map(|line| line.split('\r')).take(TITLE_ROWS_MAX + 2).collect();
        let row = split(&self.format, line);
        let first = usize::from(self.has_header);
        let has_loaded_a_row = refusal.number > first as u64 + 1
            && lines.get(first).is_some_and(|line| refusal.fits(&split(&self.format, line)));
        self.first_lines(refusal, &lines)
            .or_else(|| {
                line.trim().is_empty().then(|| {
                    format!(
                        "Line {} is blank, and COPY takes every line for a row. Remove the blank lines.",
                        refusal.number
                    )
                })
            })
            .or_else(|| self.delimiter(refusal, line, &row).filter(|_| !has_loaded_a_row))
            .or_else(|| self.column_order(refusal, &lines))
            .or_else(|| self.value(refusal, &row))
    }

    /// Recognizes input that is not text in the expected encoding.
    fn encoding(&self) -> Option<String> {
        let start = &self.start[..self.start.len().min(64)];
        let has_zeros = start.len() > 3 && start.iter().filter(|byte| **byte == 0).count() >= start.len() / 3;
        let hint = match start {
            [b'P', b'K', 3, 4, ..] => {
                "The file looks like a spreadsheet or a ZIP archive. Save it as CSV first."
            }
            [0x1f, 0x8b, ..] => "The file looks compressed with gzip. Decompress it first.",
            [b'P', b'G', b'C', b'O', b'P', b'Y', ..] => {
                "The file is in COPY's binary format. Use FORMAT binary."
            }
            _ if has_zeros || matches!(start, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) => {
                "The file looks like UTF-16 (\"Unicode text\"), which no option reads. Convert it first, for example with \"iconv -f UTF-16 -t UTF-8\"."
            }
            _ if str::from_utf8(&self.start).is_err_and(|error| error.error_len().is_some()) => {
                "The file is not UTF-8. Name its encoding, for example with ENCODING 'WIN1252'."
            }
            _ => return None,
        };
        Some(hint.to_owned())
    }

    /// Recognizes a byte order mark, an unexpected header, and title rows.
    fn first_lines(&self, refusal: &Refusal<'_>, lines: &[&str]) -> Option<String> {
        let refused = usize::try_from(refusal.number).ok()?.checked_sub(1)?;
        let rows: Vec<Row> = lines.iter().map(|line| split(&self.format, line)).collect();
        let is_whole = |row: &Row| {
            refusal.named_columns(row).is_some_and(|columns| columns.len() == refusal.names.len())
        };
        let titles = match rows.iter().position(is_whole) {
            Some(0) if refused == 0 && !self.has_header => {
                return Some("The first line looks like a header. Use the option HEADER.".to_owned());
            }
            Some(header) => header,
            // Without a header, the title ends at the first line that has enough fields.
            None => rows
                .iter()
                .position(|row| row.len() == refusal.names.len())
                .filter(|n| rows[*n..].iter().take(2).any(|row| refusal.fits(row)))
                .unwrap_or(0),
        };
        if titles > 0 && refused <= titles && titles <= TITLE_ROWS_MAX {
            return Some(format!(
                "The table seems to start at line {}, after a title. No option skips more than a header line; remove the title, for example with \"tail -n +{}\".",
                titles + 1,
                titles + 1
            ));
        }
        (refused == 0 && self.start.starts_with("\u{feff}".as_bytes()))
            .then(|| "The file starts with a byte order mark. Save it as UTF-8 without one, or use HEADER if the first line is a header.".to_owned())
    }

    /// Recognizes another delimiter, and CSV that is read in the text format.
    fn delimiter(&self, refusal: &Refusal<'_>, line: &str, row: &Row) -> Option<String> {
        let is_csv = self.format.layout != Layout::Text;
        let layout = if is_csv { self.format.layout } else { Layout::Csv { quote: b'"', escape: b'"' } };
        let explains = |(delimiter, ..): &(u8, &str, &str)| {
            let other = split(&Format { layout, delimiter: *delimiter, null: String::new() }, line);
            other.len() == refusal.names.len()
                && (other.len() != row.len() || refusal.fits(&other))
                && other != *row
        };
        let (delimiter, name, option) = DELIMITERS.into_iter().find(explains)?;
        Some(match (is_csv, delimiter) {
            (true, _) => format!("The fields seem to be separated by {name}. Use DELIMITER {option}."),
            (false, b',') => "The file looks like CSV. Use FORMAT csv.".to_owned(),
            (false, _) => format!("The file looks like CSV with {name}. Use FORMAT csv, DELIMITER {option}."),
        })
    }

    /// Recognizes a header that lists other columns than the statement, or the same in another order.
    fn column_order(&self, refusal: &Refusal<'_>, lines: &[&str]) -> Option<String> {
        let columns =
            refusal.named_columns(&split(&self.format, lines.first().filter(|_| self.has_header)?))?;
        if columns.iter().copied().eq(0..refusal.names.len()) {
            return None;
        }
        let names: Vec<String> =
            columns.iter().map(|n| sextant_sql::catalog::quote_if_needed(refusal.names[*n])).collect();
        Some(format!(
            "COPY fills columns by position, not by the names in the header. Write the header's columns after the table name: ({}).",
            names.join(", ")
        ))
    }

    /// Recognizes day-first dates and commas in numbers.
    fn value(&self, refusal: &Refusal<'_>, row: &Row) -> Option<String> {
        let n = refusal.column?;
        let text = row.get(n)?.as_deref()?.trim();
        let accepts = |text: &str| (refusal.accepts)(n, text);
        if text.is_empty() {
            return Some("The field is empty. To read empty fields as NULL, use NULL '', and for quoted ones FORCE_NULL.".to_owned());
        }
        if let [day, month, rest] = text.splitn(3, ['/', '.', '-']).collect::<Vec<_>>()[..]
            && day.parse::<u8>().is_ok_and(|day| day > 12)
            && accepts(&format!("{month}/{day}/{rest}"))
        {
            return Some(
                "The dates seem to have the day first. Run SET DateStyle = 'ISO, DMY' before COPY."
                    .to_owned(),
            );
        }
        let (whole, fraction) = text.rsplit_once(',')?;
        let is_decimal = fraction.bytes().all(|byte| byte.is_ascii_digit())
            && accepts(&format!("{}.{fraction}", whole.replace(['.', ' '], "")));
        let groups = text.split_once('.').map_or(text, |(whole, _)| whole);
        let is_grouped = !whole.contains('.')
            && groups.split(',').skip(1).all(|group| group.len() == 3)
            && accepts(&text.replace(',', ""));
        let (comma, export) = match (is_decimal, is_grouped) {
            (true, false) => ("a decimal comma", "with a decimal point"),
            (false, true) => ("commas between the thousands", "without them"),
            (true, true) => ("a decimal comma or commas between the thousands", "without commas"),
            (false, false) => return None,
        };
        Some(format!(
            "The numbers seem to have {comma}, which no option reads. Export them {export}, or load the column as text and convert it with replace()."
        ))
    }
}
