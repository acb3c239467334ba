//! Format 2 of `wal2json`: one JSON object for each change.

use sextant_values::SqlResult;
use sextant_values::lsn::format_lsn;

use super::{Field, Options, content, full_type_name, quoted};
use crate::description::{ColumnDescription, RelationDescription};
use crate::plugins::{Context, Encoder};
use crate::record::{Message, RowChange, Truncation};

pub(super) struct PerChange(pub(super) Options);

impl PerChange {
    /// Returns the members with which every object starts.
    fn head(&self, action: char, cx: &Context<'_>) -> String {
        let (mut json, is_in_transaction) = (format!("{{\"action\":\"{action}\""), cx.xid != 0);
        if self.0.includes_xids {
            json += &format!(
                ",\"xid\":{}",
                if is_in_transaction { cx.xid.to_string() } else { "null".to_owned() }
            );
        }
        if self.0.includes_timestamp {
            json += &format!(
                ",\"timestamp\":{}",
                if is_in_transaction { quoted(&cx.time_text()) } else { "null".to_owned() }
            );
        }
        if self.0.includes_lsn {
            json += &match action {
                'B' | 'C' => format!(
                    ",\"lsn\":\"{}\",\"nextlsn\":\"{}\"",
                    format_lsn(cx.commit_lsn().0),
                    format_lsn(cx.end.0)
                ),
                _ => format!(",\"lsn\":\"{}\"", format_lsn(cx.lsn.0)),
            };
        }
        json
    }

    fn table_head(&self, action: char, table: &RelationDescription, cx: &Context<'_>) -> String {
        let schema = if self.0.omits_schemas {
            String::new()
        } else {
            format!(",\"schema\":{}", quoted(&table.schema))
        };
        format!("{}{schema},\"table\":{}", self.head(action, cx), quoted(&table.name))
    }

    /// Returns the object of a column, with `more` as its last members.
    fn column(&self, column: &ColumnDescription, more: &str) -> String {
        let mut json = format!("{{\"name\":{}", quoted(&column.name));
        if !self.0.omits_types {
            json += &format!(",\"type\":{}", full_type_name(&column.ty));
        }
        if self.0.includes_type_oids {
            json += &format!(",\"typeoid\":{}", column.ty.oid);
        }
        json + more + "}"
    }

    fn new_column(&self, (column, value): &Field<'_>) -> String {
        let mut more = format!(",\"value\":{value}");
        if self.0.includes_not_null {
            more += &format!(",\"optional\":{}", !column.is_not_null);
        }
        if self.0.includes_positions {
            more += &format!(",\"position\":{}", column.attnum);
        }
        self.column(column, &more)
    }

    fn send_boundary(&self, action: char, cx: &mut Context<'_>) {
        if !self.0.omits_transaction {
            cx.send(self.head(action, cx) + "}");
        }
    }
}

fn array(name: &str, items: impl Iterator<Item = String>) -> String {
    format!(",\"{name}\":[{}]", items.collect::<Vec<_>>().join(","))
}

impl Encoder for PerChange {
    fn begin(&mut self, cx: &mut Context<'_>) {
        self.send_boundary('B', cx);
    }

    fn row(&mut self, change: &RowChange<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        if !self.0.wants_row(change, cx) {
            return Ok(());
        }
        let (table, action) = (change.table.1.table(), ['I', 'U', 'D'][change.action as usize]);
        let mut json = self.table_head(action, table, cx);
        if let Some(new) = &change.new {
            json += &array(
                "columns",
                self.0.fields(table, new, |_, _| true, cx)?.iter().map(|field| self.new_column(field)),
            );
        }
        if let Some(identified) = change.old.as_ref().or(change.new.as_ref()).filter(|_| action != 'I') {
            let key = self.0.fields(table, identified, |column, _| column.is_key, cx)?;
            json += &array(
                "identity",
                key.iter().map(|(column, value)| self.column(column, &format!(",\"value\":{value}"))),
            );
        }
        if self.0.includes_primary_key {
            json += &array(
                "pk",
                table
                    .columns
                    .iter()
                    .filter(|column| column.is_primary_key)
                    .map(|column| self.column(column, "")),
            );
        }
        cx.send(json + "}");
        Ok(())
    }

    fn truncate(&mut self, truncation: &Truncation<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        for table in truncation
            .tables
            .iter()
            .map(|(_, table)| table.table())
            .filter(|table| self.0.wants_table(table, "truncate"))
        {
            cx.send(self.table_head('T', table, cx) + "}");
        }
        Ok(())
    }

    fn message(&mut self, message: &Message<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        if self.0.wants_message(message) {
            let (head, prefix) = (self.head('M', cx), quoted(message.prefix));
            cx.send(format!(
                "{head},\"transactional\":{},\"prefix\":{prefix},\"content\":{}}}",
                message.is_transactional,
                content(message)
            ));
        }
        Ok(())
    }

    fn commit(&mut self, cx: &mut Context<'_>) {
        self.send_boundary('C', cx);
    }
}
