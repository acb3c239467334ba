//! `test_decoding`, the readable format that PostgreSQL's manual uses in its examples.

use sextant_catalog::quote_if_needed;
use sextant_parser::quote_literal;
use sextant_values::{SqlResult, SqlType};

use super::{Context, Encoder, PluginOption};
use crate::description::RelationDescription;
use crate::record::{Message, RowAction, RowChange, Truncation, Value};

pub(super) struct TestDecoding {
    includes_xids: bool,
    includes_timestamp: bool,
}

impl TestDecoding {
    pub(super) fn new(options: &[PluginOption]) -> SqlResult<TestDecoding> {
        let mut plugin = TestDecoding { includes_xids: true, includes_timestamp: false };
        for option in options {
            match option.name.as_str() {
                "include-xids" => plugin.includes_xids = option.flag()?,
                "include-timestamp" => plugin.includes_timestamp = option.flag()?,
                // The change log has no empty transactions, and none before its commit.
                "skip-empty-xacts" | "stream-changes" => _ = option.flag()?,
                _ => return Err(option.unknown()),
            }
        }
        Ok(plugin)
    }

    fn with_xid(&self, word: &str, cx: &Context<'_>) -> String {
        if self.includes_xids { format!("{word} {}", cx.xid) } else { word.to_owned() }
    }
}

fn table_name(table: &RelationDescription) -> String {
    format!("{}.{}", quote_if_needed(&table.schema), quote_if_needed(&table.name))
}

fn row_text(
    table: &RelationDescription,
    row: &[Value<'_>],
    skips_nulls: bool,
    cx: &Context<'_>,
) -> SqlResult<String> {
    let mut line = String::new();
    for (column, value) in
        table.columns.iter().zip(row).filter(|(_, value)| !skips_nulls || **value != Value::Null)
    {
        let ty = &column.ty;
        let shown = match value {
            Value::Null => "null".to_owned(),
            Value::Unchanged => "unchanged-toast-datum".to_owned(),
            Value::Stored(stored) => match ty.text(stored, &cx.formatting)? {
                text if ty.is_number() => text,
                text if ty.oid == SqlType::BOOL.oid => (text == "t").to_string(),
                text if [SqlType::BIT.oid, SqlType::VARBIT.oid].contains(&ty.oid) => format!("B'{text}'"),
                text => quote_literal(&text),
            },
        };
        line += &format!(" {}[{}]:{shown}", quote_if_needed(&column.name), ty.plain_name);
    }
    Ok(line)
}

impl Encoder for TestDecoding {
    fn begin(&mut self, cx: &mut Context<'_>) {
        cx.send(self.with_xid("BEGIN", cx));
    }

    fn row(&mut self, change: &RowChange<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        let table = change.table.1.table();
        let old = change.old.as_ref().map(|row| row_text(table, row, true, cx)).transpose()?;
        let new =
            change.new.as_ref().map(|row| row_text(table, row, false, cx)).transpose()?.unwrap_or_default();
        let what = match (change.action, old) {
            (RowAction::Insert, _) => format!("INSERT:{new}"),
            (RowAction::Update, Some(old)) => format!("UPDATE: old-key:{old} new-tuple:{new}"),
            (RowAction::Update, None) => format!("UPDATE:{new}"),
            (RowAction::Delete, old) => format!("DELETE:{}", old.as_deref().unwrap_or(" (no-tuple-data)")),
        };
        cx.send(format!("table {}: {what}", table_name(table)));
        Ok(())
    }

    fn truncate(&mut self, truncation: &Truncation<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        let names: Vec<String> =
            truncation.tables.iter().map(|(_, table)| table_name(table.table())).collect();
        let flags = match (truncation.restarts_identity, truncation.cascades) {
            (true, true) => "restart_seqs cascade",
            (true, false) => "restart_seqs",
            (false, true) => "cascade",
            (false, false) => "(no-flags)",
        };
        cx.send(format!("table {}: TRUNCATE: {flags}", names.join(", ")));
        Ok(())
    }

    fn message(
        &mut self,
        Message { is_transactional, prefix, content }: &Message<'_>,
        cx: &mut Context<'_>,
    ) -> SqlResult<()> {
        let head = format!(
            "message: transactional: {} prefix: {prefix}, sz: {} content:",
            u8::from(*is_transactional),
            content.len()
        );
        cx.send([head.as_bytes(), content].concat());
        Ok(())
    }

    fn commit(&mut self, cx: &mut Context<'_>) {
        let time = if self.includes_timestamp { format!(" (at {})", cx.time_text()) } else { String::new() };
        cx.send(self.with_xid("COMMIT", cx) + &time);
    }
}
