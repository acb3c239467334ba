//! Format 1 of `wal2json`: one JSON object for each transaction. It has no TRUNCATE.

use sextant_values::lsn::format_lsn;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{ACTIONS, Field, Options, content, full_type_name, quoted};
use crate::description::ColumnDescription;
use crate::plugins::{Context, Encoder};
use crate::record::{Message, RowAction, RowChange, Truncation, Value};

/// The longest object that is sent as one message.
const MESSAGE_BYTES_MAX: usize = 256 << 20;

pub(super) struct PerTransaction {
    options: Options,
    /// The text that has not been sent yet.
    json: String,
    has_changes: bool,
}

/// The name and the JSON text of an object's member.
type Member = (String, String);

fn member(name: &str, value: String) -> Member {
    (name.to_owned(), value)
}

impl PerTransaction {
    pub(super) fn new(options: Options) -> PerTransaction {
        PerTransaction { options, json: String::new(), has_changes: false }
    }

    /// Returns white space if the output is pretty.
    fn space(&self, text: &str) -> String {
        if self.options.is_pretty { text.to_owned() } else { String::new() }
    }

    /// Returns the members of an object that is nested `depth` levels deep, without a line end after the last.
    fn members(&self, members: &[Member], depth: usize) -> String {
        let line = |(name, value): &Member| {
            format!(
                "{}\"{name}\":{}{value}",
                self.space(&format!("\n{}", "\t".repeat(depth + 1))),
                self.space(" ")
            )
        };
        members.iter().map(line).collect::<Vec<_>>().join(",")
    }

    fn object(&self, members: &[Member], depth: usize) -> String {
        format!("{{{}{}}}", self.members(members, depth), self.space(&format!("\n{}", "\t".repeat(depth))))
    }

    fn array<T>(&self, name: String, items: &[T], json: impl Fn(&T) -> String) -> Member {
        (
            name,
            format!(
                "[{}]",
                items.iter().map(json).collect::<Vec<_>>().join(&format!(",{}", self.space(" ")))
            ),
        )
    }

    fn type_name(&self, column: &ColumnDescription) -> String {
        if self.options.omits_typmod { quoted(&column.ty.catalog_name) } else { full_type_name(&column.ty) }
    }

    /// Returns the arrays that describe a row. Their names start with `prefix`, which is `column` for the new row.
    fn row_members(&self, prefix: &str, fields: &[Field<'_>]) -> Vec<Member> {
        let (options, is_new) = (&self.options, prefix == "column");
        let array = |name: &str, json: &dyn Fn(&Field<'_>) -> String| {
            self.array(format!("{prefix}{name}"), fields, json)
        };
        let members = [
            Some(array("names", &|(column, _)| quoted(&column.name))),
            (!options.omits_types).then(|| array("types", &|(column, _)| self.type_name(column))),
            options.includes_type_oids.then(|| array("typeoids", &|(column, _)| column.ty.oid.to_string())),
            (is_new && options.includes_positions)
                .then(|| array("positions", &|(column, _)| column.attnum.to_string())),
            (is_new && options.includes_not_null)
                .then(|| array("optionals", &|(column, _)| (!column.is_not_null).to_string())),
            Some(array("values", &|(_, value)| value.clone())),
        ];
        members.into_iter().flatten().collect()
    }

    fn end_chunk(&mut self, cx: &mut Context<'_>) {
        match self.options.writes_in_chunks {
            true => cx.send(std::mem::take(&mut self.json)),
            false => self.json += &self.space("\n"),
        }
    }

    fn open(&mut self, mut members: Vec<Member>) {
        members.push(member("change", "[".to_owned()));
        (self.json, self.has_changes) = (format!("{{{}", self.members(&members, 0)), false);
    }

    fn add(&mut self, members: &[Member]) {
        let comma = if std::mem::replace(&mut self.has_changes, true) { "," } else { "" };
        self.json += &format!("{}{comma}{}", self.space("\t\t"), self.object(members, 2));
    }

    fn add_change(&mut self, members: &[Member], cx: &mut Context<'_>) -> SqlResult<()> {
        self.add(members);
        self.end_chunk(cx);
        if self.json.len() <= MESSAGE_BYTES_MAX {
            return Ok(());
        }
        let message =
            format!("the JSON object of a transaction is longer than {} MiB", MESSAGE_BYTES_MAX >> 20);
        Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message)
            .hint("No change is lost. Read the slot with format-version 2 or write-in-chunks."))
    }
}

impl Encoder for PerTransaction {
    fn begin(&mut self, cx: &mut Context<'_>) {
        let members = [
            self.options.includes_xids.then(|| member("xid", cx.xid.to_string())),
            self.options.includes_lsn.then(|| member("nextlsn", quoted(&format_lsn(cx.end.0)))),
            self.options.includes_timestamp.then(|| member("timestamp", quoted(&cx.time_text()))),
        ];
        self.open(members.into_iter().flatten().collect());
        self.end_chunk(cx);
    }

    fn row(&mut self, change: &RowChange<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        if !self.options.wants_row(change, cx) {
            return Ok(());
        }
        let table = change.table.1.table();
        let mut members = vec![member("kind", quoted(ACTIONS[change.action as usize]))];
        members.extend((!self.options.omits_schemas).then(|| member("schema", quoted(&table.schema))));
        members.push(member("table", quoted(&table.name)));
        if let Some(new) = &change.new {
            members.extend(self.row_members("column", &self.options.fields(table, new, |_, _| true, cx)?));
        }
        let primary_key: Vec<&ColumnDescription> =
            table.columns.iter().filter(|column| column.is_primary_key).collect();
        if self.options.includes_primary_key && !primary_key.is_empty() {
            let names = self.array("pknames".to_owned(), &primary_key, |column| quoted(&column.name));
            let types = self.array(
                "pktypes".to_owned(),
                if self.options.omits_types { &[] } else { &primary_key[..] },
                |column| self.type_name(column),
            );
            members.push(member("pk", self.object(&[names, types], 3)));
        }
        if let Some(identified) =
            change.old.as_ref().or(change.new.as_ref()).filter(|_| change.action != RowAction::Insert)
        {
            let key = self.options.fields(
                table,
                identified,
                |column, value| column.is_key && value != Value::Null,
                cx,
            )?;
            members.push(member("oldkeys", self.object(&self.row_members("key", &key), 3)));
        }
        self.add_change(&members, cx)
    }

    fn truncate(&mut self, _: &Truncation<'_>, _: &mut Context<'_>) -> SqlResult<()> {
        Ok(())
    }

    fn message(&mut self, message: &Message<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        if !self.options.wants_message(message) {
            return Ok(());
        }
        let members = [
            member("kind", quoted("message")),
            member("transactional", message.is_transactional.to_string()),
            member("prefix", quoted(message.prefix)),
            member("content", content(message)),
        ];
        if message.is_transactional {
            return self.add_change(&members, cx);
        }
        self.open(Vec::new());
        self.json += &self.space("\n");
        self.add(&members);
        self.json += &self.space("\n");
        self.commit(cx);
        Ok(())
    }

    fn commit(&mut self, cx: &mut Context<'_>) {
        let end = format!("{}]{}}}", self.space("\t"), self.space("\n"));
        cx.send(std::mem::take(&mut self.json) + &end);
    }
}
