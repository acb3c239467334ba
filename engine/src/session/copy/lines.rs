//! Splits COPY data into lines as PostgreSQL does: the first line end (LF, CR or CRLF) sets the style for all lines, and in CSV a
//! line end inside quotes is data.
//!
//! Invariants: the result does not depend on message boundaries. Each byte is scanned once, so a long field or an unclosed quote
//! takes linear time.

use memchr::{memchr2, memchr3};
use sextant_sql::CopyEncoding;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::encoding::Decoder;

/// The maximum size of a row, so that data without a line end cannot exhaust memory.
pub(super) const ROW_BYTES_MAX: usize = 256 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LineEnd {
    Unknown,
    Lf,
    Cr,
    CrLf,
}

/// The quote and escape characters for CSV, or `None` for the text format.
pub(in crate::session) type Quotes = Option<(u8, u8)>;

/// An incremental line splitter for COPY data.
pub(in crate::session) struct Lines {
    quotes: Quotes,
    decoder: Decoder,
    /// The encoding error found in the input just after the buffered text, if any.
    broken: Option<SqlError>,
    text: String,
    /// The offset in `text` at which the current line starts.
    start: usize,
    /// The offset at which the current line's content ends.
    content: usize,
    /// The offset at which the next line starts.
    next: usize,
    /// The position up to which the next line has been scanned for its end.
    at: usize,
    in_quotes: bool,
    escaped: bool,
    line_end: LineEnd,
    /// The number of the line that is being read, or was read last.
    number: u64,
    begun: bool,
    ended: bool,
    /// Whether `\.` is data in CSV, and must be alone on its line in the text format.
    has_strict_marker: bool,
}

/// The result of scanning for a line end.
enum Stop {
    /// A line end, with the end of the line's content and the start of the next line.
    Line(usize, usize),
    /// The end-of-data marker, with the end of the content before it.
    Mark(usize),
    /// More data is needed.
    More,
}

impl Lines {
    pub(in crate::session) fn new(quotes: Quotes, encoding: CopyEncoding) -> Lines {
        Lines {
            quotes,
            decoder: Decoder::new(encoding),
            broken: None,
            text: String::new(),
            start: 0,
            content: 0,
            next: 0,
            at: 0,
            in_quotes: false,
            escaped: false,
            line_end: LineEnd::Unknown,
            number: 0,
            begun: false,
            ended: false,
            has_strict_marker: false,
        }
    }

    /// Applies the rules of a version for the end-of-data marker.
    pub(in crate::session) fn following(self, version: sextant_values::PostgresVersion) -> Lines {
        Lines { has_strict_marker: version >= sextant_values::PostgresVersion::V18, ..self }
    }

    /// Appends input data and discards the current line.
    pub(in crate::session) fn push(&mut self, data: &[u8]) {
        if self.ended || self.broken.is_some() {
            return;
        }
        self.text.drain(..self.next);
        self.at -= self.next;
        (self.start, self.content, self.next) = (0, 0, 0);
        self.broken = self.decoder.decode(data, &mut self.text).err();
    }

    /// Marks the end of the input.
    pub(in crate::session) fn finish(&mut self) {
        if !self.ended && self.broken.is_none() {
            self.broken = self.decoder.finish(&mut self.text).err();
        }
    }

    /// Returns the 1-based number of the current line. Line breaks inside quotes count.
    pub(in crate::session) fn number(&self) -> u64 {
        self.number
    }

    /// Returns the current line without its line end. It is empty while the next line is incomplete.
    pub(in crate::session) fn line(&self) -> &str {
        &self.text[self.start..self.content]
    }

    /// Whether a complete line is available.
    pub(in crate::session) fn has_line(&self) -> bool {
        !self.begun && self.number > 0
    }

    /// Advances to the next line. Returns false if there is no complete line. If `last` is set, no more data follows, so an
    /// unterminated line counts as complete.
    ///
    /// # Errors
    /// 22P04 for mixed line ends, 22021 for invalid characters, 54000 for a line that is too long.
    pub(in crate::session) fn advance(&mut self, last: bool) -> SqlResult<bool> {
        if self.ended || (last && self.next == self.text.len() && self.broken.is_none() && !self.begun) {
            return Ok(false);
        }
        (self.start, self.content) = (self.next, self.next);
        if !self.begun {
            self.begun = true;
            self.number += 1;
        }
        let (content, next) = match self.find_end(last)? {
            Stop::Line(content, next) => (content, next),
            Stop::Mark(content) => {
                self.ended = true;
                if content == self.start {
                    return Ok(false);
                }
                (content, self.text.len())
            }
            Stop::More if self.broken.is_some() => return Err(self.broken.clone().unwrap_or_else(too_long)),
            Stop::More if self.text.len() - self.start > ROW_BYTES_MAX => return Err(too_long()),
            Stop::More if !last => return Ok(false),
            Stop::More if self.start == self.text.len() => return Ok(false),
            Stop::More => (self.text.len(), self.text.len()),
        };
        (self.content, self.next, self.at) = (content, next, next);
        (self.begun, self.in_quotes, self.escaped) = (false, false, false);
        Ok(true)
    }

    fn find_end(&mut self, last: bool) -> SqlResult<Stop> {
        match self.quotes {
            Some((quote, escape)) => self.end_of_csv(quote, escape, last),
            None => self.end_of_text(last),
        }
    }

    fn end_of_text(&mut self, last: bool) -> SqlResult<Stop> {
        loop {
            let bytes = self.text.as_bytes();
            let Some(found) = memchr3(b'\n', b'\r', b'\\', &bytes[self.at..]) else {
                self.at = bytes.len();
                return Ok(Stop::More);
            };
            self.at += found;
            if bytes[self.at] != b'\\' {
                return self.line_end(last);
            }
            match bytes.get(self.at + 1) {
                None => return Ok(Stop::More),
                Some(b'.') => return self.mark(last),
                // The character after a backslash is always part of the line.
                Some(_) => self.at += 2,
            }
        }
    }

    fn end_of_csv(&mut self, quote: u8, escape: u8, last: bool) -> SqlResult<Stop> {
        if !self.has_strict_marker
            && self.at == self.start
            && self.text.as_bytes().get(self.at) == Some(&b'\\')
        {
            match self.mark(last)? {
                // The backslash is ordinary data, not an end-of-data marker.
                Stop::Line(..) => {}
                stop => return Ok(stop),
            }
        }
        loop {
            let bytes = self.text.as_bytes();
            let rest = &bytes[self.at..];
            if !self.in_quotes {
                let Some(found) = memchr3(b'\n', b'\r', quote, rest) else {
                    self.at = bytes.len();
                    return Ok(Stop::More);
                };
                self.at += found;
                if bytes[self.at] != quote {
                    return self.line_end(last);
                }
                self.in_quotes = true;
                self.at += 1;
                continue;
            }
            // Like PostgreSQL, count CR as a line break unless lines are known to end in LF.
            let line_break = if self.line_end == LineEnd::Lf { b'\n' } else { b'\r' };
            let found = match escape == quote {
                true => memchr2(quote, line_break, rest),
                false => memchr3(quote, escape, line_break, rest),
            };
            let Some(found) = found else {
                self.escaped &= rest.is_empty();
                self.at = bytes.len();
                return Ok(Stop::More);
            };
            let byte = rest[found];
            let escaped = self.escaped && found == 0;
            self.escaped = byte == escape && escape != quote && !escaped;
            self.in_quotes = byte != quote || escaped;
            self.number += u64::from(byte == line_break);
            self.at += found + 1;
        }
    }

    /// Handles a CR or LF outside quotes.
    fn line_end(&mut self, last: bool) -> SqlResult<Stop> {
        let bytes = self.text.as_bytes();
        let (at, is_csv) = (self.at, self.quotes.is_some());
        if bytes[at] == b'\n' {
            if matches!(self.line_end, LineEnd::Cr | LineEnd::CrLf) {
                return Err(unexpected(is_csv, "newline", "\\n"));
            }
            self.line_end = LineEnd::Lf;
            return Ok(Stop::Line(at, at + 1));
        }
        match (self.line_end, bytes.get(at + 1)) {
            (LineEnd::Cr, _) => Ok(Stop::Line(at, at + 1)),
            (LineEnd::Unknown | LineEnd::CrLf, None) if !last => Ok(Stop::More),
            (LineEnd::Unknown | LineEnd::CrLf, Some(b'\n')) => {
                self.line_end = LineEnd::CrLf;
                Ok(Stop::Line(at, at + 2))
            }
            (LineEnd::Unknown, _) => {
                self.line_end = LineEnd::Cr;
                Ok(Stop::Line(at, at + 1))
            }
            (LineEnd::Lf | LineEnd::CrLf, _) => Err(unexpected(is_csv, "carriage return", "\\r")),
        }
    }

    /// Handles a backslash that may start the end-of-data marker `\.`. In CSV, [`Stop::Line`] means that it is not a marker.
    fn mark(&mut self, last: bool) -> SqlResult<Stop> {
        let bytes = &self.text.as_bytes()[self.at..];
        let is_csv = self.quotes.is_some();
        let wrong = |what: &str| match is_csv {
            true => Ok(Stop::Line(0, 0)),
            false => Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, format!("end-of-copy marker {what}"))),
        };
        const OTHER_STYLE: &str = "does not match previous newline style";
        let end = if self.line_end == LineEnd::CrLf { 3 } else { 2 };
        if bytes.len() <= end && !last {
            return Ok(Stop::More);
        }
        if is_csv && bytes.get(1) != Some(&b'.') {
            return Ok(Stop::Line(0, 0));
        }
        let malformed = if self.has_strict_marker { "is not alone on its line" } else { "corrupt" };
        if self.has_strict_marker && self.at != self.start {
            return wrong(malformed);
        }
        if end == 3 {
            match bytes.get(2) {
                Some(b'\r') => {}
                Some(b'\n') => return wrong(OTHER_STYLE),
                _ => return wrong(malformed),
            }
        }
        match (self.line_end, bytes.get(end)) {
            (LineEnd::Unknown, Some(b'\n' | b'\r'))
            | (LineEnd::Lf | LineEnd::CrLf, Some(b'\n'))
            | (LineEnd::Cr, Some(b'\r')) => Ok(Stop::Mark(self.at)),
            (_, Some(b'\n' | b'\r')) => {
                let message = format!("end-of-copy marker {OTHER_STYLE}");
                Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, message))
            }
            _ => wrong(malformed),
        }
    }
}

fn unexpected(is_csv: bool, what: &str, escape: &str) -> SqlError {
    let kind = if is_csv { "unquoted" } else { "literal" };
    let error = SqlError::new(sqlstate::BAD_COPY_FORMAT, format!("{kind} {what} found in data"));
    error.hint(match is_csv {
        true => format!("Use quoted CSV field to represent {what}."),
        false => format!("Use \"{escape}\" to represent {what}."),
    })
}

fn too_long() -> SqlError {
    let message = format!("a row of COPY data is longer than {ROW_BYTES_MAX} bytes");
    SqlError::new(sqlstate::PROGRAM_LIMIT, message)
        .hint("In CSV, a quote that is not closed makes all following lines part of one field.")
}
