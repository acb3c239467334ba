//! `pgoutput`, the format of PostgreSQL's own logical replication. Transactions are sent whole after their commit, which all
//! versions of the protocol allow.

use std::sync::Arc;

use bytes::{BufMut, BytesMut};
use sextant_catalog::CatalogSnapshot;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Context, Encoder, PluginOption, invalid_option};
use crate::description::{ColumnDescription, PublicationDescription, RelationDescription, TableDescription};
use crate::record::{
    DescribedTable, Message, NEW_ROW_PASSES, OLD_ROW_PASSES, RowAction, RowChange, Truncation, Value,
};

/// The newest version of the protocol that PostgreSQL 15 has.
const PROTOCOL_VERSION_MAX: u32 = 3;

#[derive(Default)]
pub(super) struct Pgoutput {
    publication_names: Vec<String>,
    /// The OIDs that these names have now. A change matches by OID or by name, so that neither renaming nor recreating a publication
    /// hides earlier changes.
    publication_oids: Vec<u32>,
    is_binary: bool,
    sends_messages: bool,
    /// Whether Begin has been sent for the current transaction. A transaction without a published change is not sent at all.
    has_begun: bool,
    /// How each table is published, by OID.
    tables: foldhash::HashMap<u32, Arc<Published>>,
    /// The ID of the description that the consumer last got for each table.
    announced: foldhash::HashMap<u32, u64>,
    /// The tables that the current transaction has truncated. As in PostgreSQL, they are announced again afterward.
    truncated: Vec<u32>,
}

/// How the requested publications together publish a table.
struct Published {
    description: u64,
    /// The index of the relation under whose name the changes are sent.
    relation: usize,
    /// For each position in a stored change, whether the column is sent.
    is_sent: Vec<bool>,
    /// For INSERT, UPDATE and DELETE: `None` if it is not published, or else the row filters of which one must pass, if any.
    filters: [Option<Vec<usize>>; 3],
    sends_truncate: bool,
}

/// Splits a list of identifiers, which are folded to lower case unless they are quoted.
fn identifier_list(text: &str) -> Option<Vec<String>> {
    let (mut names, mut rest) = (Vec::new(), text.trim_start());
    loop {
        let mut name = String::new();
        while let Some(quoted) = rest.strip_prefix('"') {
            let (part, after) = quoted.split_once('"')?;
            name.extend([part, if after.starts_with('"') { "\"" } else { "" }]);
            rest = after;
        }
        if name.is_empty() {
            let (word, after) = rest.split_at(rest.find([',', ' ']).unwrap_or(rest.len()));
            (name, rest) = (word.to_ascii_lowercase(), after);
        }
        names.push(Some(name).filter(|name| !name.is_empty())?);
        match rest.trim_start() {
            "" => return Some(names),
            more => rest = more.strip_prefix(',')?.trim_start(),
        }
    }
}

fn put_string(out: &mut BytesMut, text: &str) {
    out.put_slice(text.as_bytes());
    out.put_u8(0);
}

impl Published {
    fn new((id, table): &DescribedTable, requested: &[&PublicationDescription]) -> SqlResult<Published> {
        // The publications that publish under the topmost name decide about rows and columns.
        let relation = requested.iter().map(|one| one.relation).max().unwrap_or(0);
        let deciding = || requested.iter().filter(move |one| one.relation == relation);
        let sent_by = |one: &&PublicationDescription| {
            let is_sent = |column: &ColumnDescription| {
                !column.is_generated && (one.columns.is_empty() || one.columns.contains(&column.position))
            };
            table.table().columns.iter().map(is_sent).collect::<Vec<bool>>()
        };
        let is_sent = deciding().map(sent_by).next().unwrap_or_default();
        if deciding().any(|one| sent_by(one) != is_sent) {
            let RelationDescription { schema, name, .. } = &table.relations[relation];
            let message = format!(
                "cannot use different column lists for table \"{schema}.{name}\" in different publications"
            );
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let filters = [RowAction::Insert, RowAction::Update, RowAction::Delete].map(|action| {
            let all_filtered: Option<Vec<usize>> =
                deciding().filter(|one| one.publishes(action)).map(|one| one.filter).collect();
            requested.iter().any(|one| one.publishes(action)).then(|| all_filtered.unwrap_or_default())
        });
        let sends_truncate = relation == 0 && requested.iter().any(|one| one.publishes_truncate());
        Ok(Published { description: *id, relation, is_sent, filters, sends_truncate })
    }

    /// Returns the action as which a change is sent. An UPDATE that moves a row into or out of the filters is an INSERT or a DELETE.
    fn action(&self, change: &RowChange<'_>) -> Option<RowAction> {
        let filters = self.filters[change.action as usize].as_ref()?;
        match filters.iter().filter_map(|n| change.filters.get(*n)).fold(0, |all, one| all | one) {
            _ if filters.is_empty() => Some(change.action),
            0 => None,
            OLD_ROW_PASSES => Some(RowAction::Delete),
            NEW_ROW_PASSES => Some(RowAction::Insert),
            _ => Some(RowAction::Update),
        }
    }

    fn columns<'d>(&self, relation: &'d RelationDescription) -> impl Iterator<Item = &'d ColumnDescription> {
        relation.columns.iter().filter(|column| self.is_sent[column.position])
    }

    fn put_relation(&self, relation: &RelationDescription, cx: &mut Context<'_>) {
        for (oid, (schema, name)) in
            self.columns(relation).filter_map(|column| Some((column.ty.oid, column.ty.announced.as_ref()?)))
        {
            cx.out.bytes.put_u8(b'Y');
            cx.out.bytes.put_u32(oid);
            [schema, name].iter().for_each(|text| put_string(&mut cx.out.bytes, text));
            cx.end_message(true);
        }
        let out = &mut cx.out.bytes;
        out.put_u8(b'R');
        out.put_u32(relation.oid);
        put_string(out, &relation.schema);
        put_string(out, &relation.name);
        out.put_u8(relation.identity as u8);
        out.put_u16(self.columns(relation).count() as u16);
        for column in self.columns(relation) {
            out.put_u8(column.is_key.into());
            put_string(out, &column.name);
            out.put_u32(column.ty.oid);
            out.put_i32(column.ty.typmod);
        }
        cx.end_message(true);
    }

    fn put_row(
        &self,
        table: &TableDescription,
        (tag, row): (u8, &[Value<'_>]),
        is_binary: bool,
        cx: &mut Context<'_>,
    ) -> SqlResult<()> {
        let (relation, out) = (&table.relations[self.relation], &mut cx.out.bytes);
        out.put_u8(tag);
        out.put_u16(self.columns(relation).count() as u16);
        for column in self.columns(relation) {
            match row[column.position] {
                Value::Null => out.put_u8(b'n'),
                Value::Unchanged => out.put_u8(b'u'),
                Value::Stored(stored) => {
                    out.put_u8(if is_binary { b'b' } else { b't' });
                    out.put_u32(0);
                    let start = out.len();
                    column.ty.print(stored, (!is_binary).then_some(&cx.formatting), out)?;
                    let length = (out.len() - start) as u32;
                    out[start - 4..start].copy_from_slice(&length.to_be_bytes());
                }
            }
        }
        Ok(())
    }
}

impl Pgoutput {
    pub(super) fn new(options: &[PluginOption]) -> SqlResult<Pgoutput> {
        let (mut plugin, mut version) = (Pgoutput::default(), 0);
        for option in options {
            match option.name.as_str() {
                "proto_version" => {
                    version = option.text().parse().map_err(|_| invalid_option("invalid proto_version"))?
                }
                "publication_names" => {
                    let names = identifier_list(option.text());
                    plugin.publication_names = names.ok_or_else(|| {
                        SqlError::new(sqlstate::INVALID_NAME, "invalid publication_names syntax")
                    })?;
                }
                "binary" => plugin.is_binary = option.flag()?,
                "messages" => plugin.sends_messages = option.flag()?,
                "streaming" | "two_phase" => _ = option.flag()?,
                other => return Err(invalid_option(format!("unrecognized pgoutput option: {other}"))),
            }
        }
        if !(1..=PROTOCOL_VERSION_MAX).contains(&version) {
            let supported = if version == 0 {
                "1 or higher".to_owned()
            } else {
                format!("{PROTOCOL_VERSION_MAX} or lower")
            };
            let message =
                format!("client sent proto_version={version} but we only support protocol {supported}");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if plugin.publication_names.is_empty() {
            Err(invalid_option("publication_names parameter missing"))
        } else {
            Ok(plugin)
        }
    }

    fn published(&mut self, table: &DescribedTable) -> SqlResult<Arc<Published>> {
        let oid = table.1.table().oid;
        if let Some(known) = self.tables.get(&oid).filter(|known| known.description == table.0) {
            return Ok(Arc::clone(known));
        }
        let is_requested = |one: &&PublicationDescription| {
            self.publication_oids.contains(&one.oid) || self.publication_names.contains(&one.name)
        };
        let published = Arc::new(Published::new(
            table,
            &table.1.publications.iter().filter(is_requested).collect::<Vec<_>>(),
        )?);
        self.tables.insert(oid, Arc::clone(&published));
        Ok(published)
    }

    fn ensure_begun(&mut self, cx: &mut Context<'_>) {
        if !std::mem::replace(&mut self.has_begun, true) {
            let commit = cx.commit_lsn();
            cx.out.bytes.put_u8(b'B');
            cx.out.bytes.put_u64(commit.0);
            cx.out.bytes.put_i64(cx.time);
            cx.out.bytes.put_u32(cx.xid);
            cx.end_message(false);
        }
    }

    /// Sends what must precede a change of a table: Begin, and the table's description unless the consumer has it.
    fn prepare(&mut self, (id, table): &DescribedTable, published: &Published, cx: &mut Context<'_>) {
        self.ensure_begun(cx);
        if self.announced.insert(table.table().oid, *id) != Some(*id) {
            if published.relation > 0 {
                published.put_relation(&table.relations[published.relation], cx);
            }
            published.put_relation(table.table(), cx);
        }
    }
}

impl Encoder for Pgoutput {
    fn use_catalog(&mut self, view: &CatalogSnapshot) -> SqlResult<()> {
        let oid = |name: &String| {
            let found = view.publication_named(name).map(|publication| publication.oid);
            found.ok_or_else(|| {
                SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist"))
            })
        };
        self.publication_oids = self.publication_names.iter().map(oid).collect::<SqlResult<_>>()?;
        self.tables.clear();
        self.announced.retain(|table, _| view.table(*table).is_some());
        Ok(())
    }

    fn begin(&mut self, _: &mut Context<'_>) {}

    fn row(&mut self, change: &RowChange<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        let (table, published) = (&*change.table.1, self.published(change.table)?);
        let Some(action) =
            published.action(change).filter(|action| *action != RowAction::Delete || change.old.is_some())
        else {
            return Ok(());
        };
        self.prepare(change.table, &published, cx);
        let relation = &table.relations[published.relation];
        cx.out.bytes.put_u8(b"IUD"[action as usize]);
        cx.out.bytes.put_u32(relation.oid);
        if let Some(old) = change.old.as_ref().filter(|_| action != RowAction::Insert) {
            published.put_row(
                table,
                (if relation.identity == 'f' { b'O' } else { b'K' }, old),
                self.is_binary,
                cx,
            )?;
        }
        if let Some(new) = change.new.as_ref().filter(|_| action != RowAction::Delete) {
            published.put_row(table, (b'N', new), self.is_binary, cx)?;
        }
        cx.end_message(false);
        Ok(())
    }

    fn truncate(&mut self, truncation: &Truncation<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        let mut oids = Vec::new();
        for table in &truncation.tables {
            let (oid, published) = (table.1.table().oid, self.published(table)?);
            self.announced.remove(&oid);
            self.truncated.push(oid);
            if published.sends_truncate {
                self.prepare(table, &published, cx);
                oids.push(oid);
            }
        }
        if !oids.is_empty() {
            cx.out.bytes.put_u8(b'T');
            cx.out.bytes.put_u32(oids.len() as u32);
            cx.out.bytes.put_u8(u8::from(truncation.cascades) | u8::from(truncation.restarts_identity) << 1);
            oids.iter().for_each(|oid| cx.out.bytes.put_u32(*oid));
            cx.end_message(false);
        }
        Ok(())
    }

    fn message(&mut self, message: &Message<'_>, cx: &mut Context<'_>) -> SqlResult<()> {
        if !self.sends_messages {
            return Ok(());
        }
        if message.is_transactional {
            self.ensure_begun(cx);
        }
        let out = &mut cx.out.bytes;
        out.put_slice(&[b'M', message.is_transactional.into()]);
        out.put_u64(cx.lsn.0);
        put_string(out, message.prefix);
        out.put_u32(message.content.len() as u32);
        cx.send(message.content);
        Ok(())
    }

    fn commit(&mut self, cx: &mut Context<'_>) {
        self.truncated.drain(..).for_each(|table| _ = self.announced.remove(&table));
        if std::mem::take(&mut self.has_begun) {
            let commit = cx.commit_lsn();
            cx.out.bytes.put_slice(b"C\0");
            cx.out.bytes.put_u64(commit.0);
            cx.out.bytes.put_u64(cx.end.0);
            cx.out.bytes.put_i64(cx.time);
            cx.end_message(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publication_names_are_identifiers() {
        assert_eq!(identifier_list(r#" One, "Two, ""2""",three"#).unwrap(), ["one", "Two, \"2\"", "three"]);
        for garbled in ["", "a,", "a b", "\"a", "\"\""] {
            assert_eq!(identifier_list(garbled), None, "{garbled}");
        }
    }
}
