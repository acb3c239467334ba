//! The two JSON formats of the `wal2json` plugin, as its version 2.5 writes them. This file has the options and the values.

mod per_change;
mod per_transaction;

use sextant_values::{SqlError, SqlResult, SqlType};

use super::{Context, Encoder, PluginOption};
use crate::description::{ColumnDescription, RelationDescription, TypeDescription};
use crate::record::{Message, RowAction, RowChange, Value};

/// The names in the option `actions`.
const ACTIONS: [&str; 4] = ["insert", "update", "delete", "truncate"];

/// The schema and the name of a table. `None` stands for any.
type TablePattern = [Option<String>; 2];

#[derive(Default)]
struct Options {
    includes_xids: bool,
    includes_timestamp: bool,
    includes_lsn: bool,
    includes_type_oids: bool,
    includes_not_null: bool,
    includes_positions: bool,
    includes_primary_key: bool,
    omits_schemas: bool,
    omits_types: bool,
    omits_typmod: bool,
    omits_transaction: bool,
    quotes_numbers: bool,
    is_pretty: bool,
    writes_in_chunks: bool,
    actions: Option<Vec<String>>,
    filtered_tables: Vec<TablePattern>,
    added_tables: Option<Vec<TablePattern>>,
    filtered_prefixes: Vec<String>,
    added_prefixes: Option<Vec<String>>,
}

pub(super) fn encoder(given: &[PluginOption]) -> SqlResult<Box<dyn Encoder>> {
    let (mut options, mut version) = (Options::default(), "1");
    for option in given {
        let words = || {
            split_unescaped(option.text(), ',')
                .into_iter()
                .map(|word| unescape(word.trim_start()))
                .collect::<Vec<_>>()
        };
        match option.name.as_str() {
            "format-version" => version = option.text(),
            "include-xids" => options.includes_xids = option.flag()?,
            "include-timestamp" => options.includes_timestamp = option.flag()?,
            "include-lsn" => options.includes_lsn = option.flag()?,
            "include-type-oids" => options.includes_type_oids = option.flag()?,
            "include-not-null" => options.includes_not_null = option.flag()?,
            "include-column-positions" => options.includes_positions = option.flag()?,
            "include-pk" => options.includes_primary_key = option.flag()?,
            "include-schemas" => options.omits_schemas = !option.flag()?,
            "include-types" => options.omits_types = !option.flag()?,
            "include-typmod" => options.omits_typmod = !option.flag()?,
            "include-transaction" => options.omits_transaction = !option.flag()?,
            "numeric-data-types-as-string" => options.quotes_numbers = option.flag()?,
            "pretty-print" => options.is_pretty = option.flag()?,
            "write-in-chunks" => options.writes_in_chunks = option.flag()?,
            "actions" if words().iter().all(|word| ACTIONS.contains(&word.as_str())) => {
                options.actions = Some(words())
            }
            "actions" => return Err(option.bad_value()),
            "filter-tables" => options.filtered_tables = table_patterns(option)?,
            "add-tables" => options.added_tables = Some(table_patterns(option)?),
            "filter-msg-prefixes" => options.filtered_prefixes = words(),
            "add-msg-prefixes" => options.added_prefixes = Some(words()),
            "include-default" | "include-domain-data-type" | "include-origin" if !option.flag()? => {}
            name @ ("include-default" | "include-domain-data-type" | "include-origin" | "filter-origins") => {
                return Err(SqlError::unsupported(format!("the wal2json option \"{name}\"")));
            }
            _ => return Err(option.unknown()),
        }
    }
    match version {
        "1" => Ok(Box::new(per_transaction::PerTransaction::new(options))),
        "2" => Ok(Box::new(per_change::PerChange(options))),
        other => Err(SqlError::unsupported(format!("format-version {other} of wal2json"))),
    }
}

/// Splits `text` at each `separator` that does not follow a backslash.
fn split_unescaped(text: &str, separator: char) -> Vec<&str> {
    let mut is_escaped = false;
    let is_separator = |c: char| {
        let was_escaped = is_escaped;
        is_escaped = c == '\\' && !was_escaped;
        c == separator && !was_escaped
    };
    text.split(is_separator).filter(|part| !part.trim().is_empty()).collect()
}

fn unescape(text: &str) -> String {
    let (mut plain, mut chars) = (String::new(), text.chars());
    while let Some(c) = chars.next() {
        match c {
            '\\' => plain.extend(chars.next()),
            ' ' => {}
            _ => plain.push(c),
        }
    }
    plain
}

fn table_patterns(option: &PluginOption) -> SqlResult<Vec<TablePattern>> {
    let pattern = |text| match split_unescaped(text, '.')[..] {
        [schema, name] => Ok([schema, name].map(|part| (part.trim() != "*").then(|| unescape(part)))),
        _ => Err(option.bad_value()),
    };
    split_unescaped(option.text(), ',').into_iter().map(pattern).collect()
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Returns a message's content as a JSON string. It ends at the first zero byte.
fn content(message: &Message<'_>) -> String {
    quoted(&String::from_utf8_lossy(message.content.split(|byte| *byte == 0).next().unwrap_or_default()))
}

/// A column of a change with its value in JSON.
type Field<'d> = (&'d ColumnDescription, String);

impl Options {
    fn wants_table(&self, table: &RelationDescription, action: &str) -> bool {
        let matches = |pattern: &TablePattern| {
            pattern
                .iter()
                .zip([&table.schema, &table.name])
                .all(|(wanted, name)| wanted.as_ref().is_none_or(|wanted| wanted == name))
        };
        self.actions.as_ref().is_none_or(|actions| actions.iter().any(|wanted| wanted == action))
            && !self.filtered_tables.iter().any(matches)
            && self.added_tables.as_ref().is_none_or(|patterns| patterns.iter().any(matches))
    }

    /// Whether a change is wanted and its row can be identified. The consumer is warned if only the latter fails.
    fn wants_row(&self, change: &RowChange<'_>, cx: &mut Context<'_>) -> bool {
        let table = change.table.1.table();
        let is_wanted = self.wants_table(table, ACTIONS[change.action as usize]);
        let is_identified =
            change.action == RowAction::Insert || table.columns.iter().any(|column| column.is_key);
        if is_wanted && !is_identified {
            cx.out
                .warnings
                .push(format!("table \"{}\" without primary key or replica identity is nothing", table.name));
        }
        is_wanted && is_identified
    }

    fn wants_message(&self, message: &Message<'_>) -> bool {
        let has_prefix = |prefixes: &Vec<String>| prefixes.iter().any(|prefix| prefix == message.prefix);
        !has_prefix(&self.filtered_prefixes) && self.added_prefixes.as_ref().is_none_or(has_prefix)
    }

    /// Returns the `wanted` columns of a row with their values, except the unchanged large ones.
    fn fields<'d>(
        &self,
        table: &'d RelationDescription,
        row: &[Value<'_>],
        wanted: impl Fn(&ColumnDescription, Value<'_>) -> bool,
        cx: &Context<'_>,
    ) -> SqlResult<Vec<Field<'d>>> {
        let mut fields = Vec::with_capacity(row.len());
        for (column, value) in table.columns.iter().zip(row).filter(|(column, value)| wanted(column, **value))
        {
            match value {
                Value::Unchanged => {}
                Value::Null => fields.push((column, "null".to_owned())),
                Value::Stored(stored) => fields
                    .push((column, self.json_value(&column.ty, column.ty.text(stored, &cx.formatting)?))),
            }
        }
        Ok(fields)
    }

    fn json_value(&self, ty: &TypeDescription, text: String) -> String {
        match text.as_str() {
            "NaN" | "Infinity" | "-Infinity" if ty.is_number() && !self.quotes_numbers => "null".to_owned(),
            _ if ty.is_number() && !self.quotes_numbers => text,
            _ if ty.oid == SqlType::BOOL.oid => (text == "t").to_string(),
            hex if ty.oid == SqlType::BYTEA.oid => quoted(hex.strip_prefix("\\x").unwrap_or(hex)),
            other => quoted(other),
        }
    }
}

/// Returns a type's name with its modifier as a JSON string. A name that is a quoted identifier is not quoted twice.
fn full_type_name(ty: &TypeDescription) -> String {
    quoted(
        ty.full_name
            .strip_prefix('"')
            .and_then(|name| name.strip_suffix('"'))
            .filter(|name| !name.contains('"'))
            .unwrap_or(&ty.full_name),
    )
}
