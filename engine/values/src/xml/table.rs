//! Maps the rows of a table or query to XML, as `query_to_xml` does.

use std::fmt::Write;

use super::build::{name_from_identifier, write_attribute, write_content};
use crate::{Datum, FormatContext, SqlResult, SqlType};

/// Converts an identifier to a name that has no namespace prefix and is not reserved.
fn escaped_name(identifier: &str) -> String {
    let name = name_from_identifier(identifier).replace(':', "_x003A_");
    match name.get(..3).is_some_and(|start| start.eq_ignore_ascii_case("xml")) {
        true => format!("_x{:04X}_{}", name.as_bytes()[0], &name[1..]),
        false => name,
    }
}

/// The options that all mapping functions take.
#[derive(Debug, Clone, Copy)]
pub struct TableStyle<'a> {
    /// Whether a NULL gets an element.
    pub shows_nulls: bool,
    /// Whether the rows stand alone, without an element around them.
    pub is_forest: bool,
    /// The default namespace, or an empty string.
    pub namespace: &'a str,
}

/// The XML of the rows so far.
#[derive(Debug)]
pub struct TableWriter {
    text: String,
    columns: Vec<(String, SqlType)>,
    shows_nulls: bool,
    row_tags: [String; 2],
    end: String,
}

impl TableWriter {
    /// Starts the XML of a table, or of a query for `None`.
    #[must_use]
    pub fn new(table: Option<&str>, columns: &[(&str, SqlType)], style: TableStyle<'_>) -> TableWriter {
        let name = escaped_name(table.unwrap_or(if style.is_forest { "row" } else { "table" }));
        let mut start = format!("<{name} xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"");
        if !style.namespace.is_empty() {
            write_attribute("xmlns", style.namespace, &mut start);
        }
        let (text, row_tags, end) = match style.is_forest {
            true => (String::new(), [start + ">\n", format!("</{name}>\n\n")], String::new()),
            false => (start + ">\n\n", ["<row>\n", "</row>\n\n"].map(str::to_owned), format!("</{name}>\n")),
        };
        let columns = columns.iter().map(|(name, ty)| (escaped_name(name), *ty)).collect();
        TableWriter { text, columns, shows_nulls: style.shows_nulls, row_tags, end }
    }

    /// Appends a row.
    pub fn push(&mut self, row: &[Datum], format: &FormatContext<'_>) -> SqlResult<()> {
        sextant_resources::checkpoint();
        self.text.push_str(&self.row_tags[0]);
        for (value, (name, ty)) in row.iter().zip(&self.columns) {
            if !value.is_null() {
                _ = write!(self.text, "  <{name}>");
                write_content(value, *ty, format, &mut self.text)?;
                _ = writeln!(self.text, "</{name}>");
            } else if self.shows_nulls {
                _ = writeln!(self.text, "  <{name} xsi:nil=\"true\"/>");
            }
        }
        self.text.push_str(&self.row_tags[1]);
        Ok(())
    }

    /// Returns the whole value.
    #[must_use]
    pub fn finish(self) -> Datum {
        Datum::text(self.text + &self.end)
    }
}
