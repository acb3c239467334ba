//! Parses and writes COPY's data formats, independently of tables.
//!
//! | module | purpose |
//! | --- | --- |
//! | `encoding` | converts character encodings |
//! | `lines` | splits text into lines |
//! | `text`, `csv` | split lines into fields and write fields |
//! | `hints` | explains why input was refused |
//! | `binary` | the binary format |
//!
//! Invariants: the result does not depend on how the stream is split into CopyData messages, and memory use is bounded by the
//! longest row.

mod binary;
mod csv;
pub(super) mod encoding;
mod hints;
mod lines;
mod text;

use sextant_sql::{CopyEncoding, CopyFormat, CopySpec};
use sextant_values::SqlResult;

pub(super) use binary::{Binary, write_header, write_trailer};
pub(super) use hints::{Diagnosis, Refusal};
pub(super) use lines::Lines;

/// The line format of COPY data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Layout {
    /// The text format, with backslash escapes.
    Text,
    /// The CSV format, with quoted fields.
    Csv {
        /// The character that encloses quoted fields.
        quote: u8,
        /// The character that escapes a quote inside a quoted field.
        escape: u8,
    },
}

/// The COPY options that determine a row's format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Format {
    layout: Layout,
    delimiter: u8,
    null: String,
}

/// One row's fields, in buffers that are reused for the next row.
#[derive(Debug, Default)]
pub(super) struct Fields {
    text: String,
    ends: Vec<Option<usize>>,
    /// The string that stands for a column's default, and the positions of the fields that are written so. These count as NULL.
    default_marker: Option<String>,
    defaults: Vec<usize>,
}

impl Fields {
    pub(super) fn for_statement(spec: &CopySpec) -> Fields {
        Fields { default_marker: spec.default_marker().map(str::to_owned), ..Fields::default() }
    }

    /// Returns the positions of the fields that stand for defaults, if the statement has a marker for them.
    pub(super) fn defaults(&self) -> Option<&[usize]> {
        self.default_marker.as_ref().map(|_| &self.defaults[..])
    }

    /// Records the next field as a default if `written` is the marker.
    fn takes_default(&mut self, written: &str) -> bool {
        let is_marker = self.default_marker.as_deref() == Some(written);
        if is_marker {
            self.defaults.push(self.ends.len());
        }
        is_marker
    }

    fn end(&mut self, null: bool) {
        self.ends.push((!null).then_some(self.text.len()));
    }

    /// Iterates over the fields. `None` is NULL.
    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = Option<&str>> {
        let mut start = 0;
        self.ends.iter().map(move |end| {
            let text = &self.text[start..(*end)?];
            start = (*end)?;
            Some(text)
        })
    }
}

impl Format {
    /// Returns the format that a statement's options specify.
    pub(super) fn of(spec: &CopySpec) -> Format {
        let layout = match spec.format {
            CopyFormat::Csv => Layout::Csv { quote: spec.quote, escape: spec.escape },
            CopyFormat::Text | CopyFormat::Binary => Layout::Text,
        };
        Format { layout, delimiter: spec.delimiter, null: spec.null.clone() }
    }

    /// Returns a line splitter for this format.
    pub(super) fn lines(&self, spec: &CopySpec) -> Lines {
        let quotes = match self.layout {
            Layout::Text => None,
            Layout::Csv { quote, escape } => Some((quote, escape)),
        };
        Lines::new(quotes, spec.encoding.unwrap_or(CopyEncoding::Utf8))
    }

    /// Splits a line into fields.
    ///
    /// # Errors
    /// 22P04 for a malformed row, 22021 for escapes that produce invalid UTF-8.
    pub(super) fn split(&self, line: &str, fields: &mut Fields) -> SqlResult<()> {
        fields.text.clear();
        fields.ends.clear();
        fields.defaults.clear();
        match self.layout {
            Layout::Text => text::fields(line, self.delimiter, &self.null, fields),
            Layout::Csv { quote, escape } => csv::fields(
                line,
                csv::Syntax { delimiter: self.delimiter, quote, escape },
                &self.null,
                fields,
            ),
        }
    }

    /// Writes one line. Each field comes with a flag that forces quoting.
    pub(super) fn write<'f>(&self, fields: impl Iterator<Item = (Option<&'f str>, bool)>, out: &mut String) {
        fields.enumerate().for_each(|(n, field)| self.write_field(n, field, out));
        out.push('\n');
    }

    /// Writes field `n` of a line.
    pub(super) fn write_field(&self, n: usize, (field, forced): (Option<&str>, bool), out: &mut String) {
        if n > 0 {
            out.push(char::from(self.delimiter));
        }
        match (field, self.layout) {
            (None, _) => out.push_str(&self.null),
            (Some(text), Layout::Text) => text::write(out, text, self.delimiter),
            (Some(text), Layout::Csv { quote, escape }) => {
                let syntax = csv::Syntax { delimiter: self.delimiter, quote, escape };
                csv::write(out, text, syntax, &self.null, forced);
            }
        }
    }
}

#[cfg(test)]
mod tests;
