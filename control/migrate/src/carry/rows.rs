//! Streams the result of a query into a table of the other database.

use sextant_client::quote_literal;

use crate::error::{Result, refused};
use crate::server::Server;

/// The size from which the collected rows are sent.
const BATCH_BYTES: usize = 256 << 10;

/// Inserts the rows of `query` into `columns` of `table`. After an error, the connection `source` cannot be used.
pub(crate) async fn copy_rows(
    (source, query): (&mut Server, &str),
    target: &mut Server,
    table: &str,
    columns: &str,
) -> Result<()> {
    let started = source.connection().start_copy(&format!("COPY ({query}) TO STDOUT")).await;
    started.map_err(|error| source.failed(error))?;
    let mut sql = String::new();
    while let Some(line) = source.connection().copy_data().await.map_err(|error| source.failed(error))? {
        let Some(line) = std::str::from_utf8(&line).ok().and_then(|line| line.strip_suffix('\n')) else {
            return refused(format!("the source sent a malformed row of {table}"));
        };
        sql += &if columns.is_empty() {
            format!("INSERT INTO {table} DEFAULT VALUES;")
        } else if sql.is_empty() {
            format!("INSERT INTO {table} ({columns}) OVERRIDING SYSTEM VALUE VALUES ({})", literals(line))
        } else {
            format!(", ({})", literals(line))
        };
        if sql.len() >= BATCH_BYTES {
            target.query(&std::mem::take(&mut sql)).await?;
        }
    }
    target.query(&sql).await.map(drop)
}

/// Converts a line of COPY TO into a list of literals.
fn literals(line: &str) -> String {
    let literal =
        |field: &str| if field == "\\N" { "NULL".to_owned() } else { quote_literal(&unescape(field)) };
    line.split('\t').map(literal).collect::<Vec<_>>().join(",")
}

fn unescape(field: &str) -> String {
    let (mut text, mut chars) = (String::with_capacity(field.len()), field.chars());
    while let Some(c) = chars.next() {
        text.push(match if c == '\\' { chars.next() } else { None } {
            Some('b') => '\x08',
            Some('f') => '\x0c',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('v') => '\x0b',
            escaped => escaped.unwrap_or(c),
        });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_become_literals() {
        assert_eq!(literals("it's\t\\N\t\t\\t\\v\\n\t\\\\N"), "'it''s',NULL,'','\t\x0b\n', E'\\\\N'");
    }
}
