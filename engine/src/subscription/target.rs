//! Applies changed rows to a local table with prepared statements. These are ordinary ones, so that constraints, defaults, partitions
//! and replica triggers work as for any client.

use std::sync::Arc;

use sextant_client::pgoutput::{Message, Relation, RowChange, Value};
use sextant_client::{qualified_name, quote_identifier};
use sextant_logical::RowAction;
use sextant_redo::Lsn;
use sextant_sql::catalog::{CatalogSnapshot, IndexInfo, NameResolver, TableInfo, should_fire};
use sextant_sql::{PreparedPlan, subscription_target};
use sextant_values::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, decode_binary, decode_text, sqlstate, to_text,
};

use super::identity::Identity;
use super::owner::untrusted_table;
use super::schedule::Combining;
use crate::session::Session;

/// The number of statements for one table above which they are all discarded.
const STATEMENTS_MAX: usize = 64;
/// The most characters of a value that a message shows.
const SHOWN_CHARS_MAX: usize = 64;

// The roles that a remote column can have in a statement. A statement's shape is these flags for each column, followed by its action
// and its number of rows.
const IS_ASSIGNED: u8 = 1;
const IS_COMPARED: u8 = 2;
const IS_NULL: u8 = 4;

/// The local table for a remote one.
pub(super) struct Target {
    pub(super) view: Arc<CatalogSnapshot>,
    pub(super) table: Arc<TableInfo>,
    /// The position from which on commits are applied, or `None` if the subscription does not include the table.
    pub(super) applies_from: Option<Lsn>,
    /// The local position of each remote column.
    columns: Vec<usize>,
    pub(super) identity: Identity,
    pub(super) as_owner_of: Option<u32>,
    /// The search path for the table's functions.
    pub(super) search_path: String,
    pub(super) statements: foldhash::HashMap<Vec<u8>, Arc<PreparedPlan>>,
}

fn unusable(message: String) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

impl Target {
    pub(super) fn new(session: &Session, remote: &Relation, subscription: u32) -> SqlResult<Target> {
        let view = session.catalog_snapshot();
        let table = subscription_target(&view, &remote.schema, &remote.name)?;
        let position = |name: &str| {
            let missing = || {
                unusable(format!(
                    "logical replication target relation \"{}.{}\" is missing replicated column: \"{name}\"",
                    remote.schema, remote.name
                ))
            };
            table.column_position(name).ok_or_else(missing)
        };
        let applies_from =
            view.subscribed_table(subscription, table.oid).and_then(|subscribed| subscribed.copied_at);
        let columns: Vec<usize> = remote
            .columns
            .iter()
            .filter(|_| applies_from.is_some())
            .map(|column| position(&column.name))
            .collect::<SqlResult<_>>()?;
        let as_owner_of = untrusted_table(&view, &table)?;
        Ok(Target {
            identity: Identity::new(&view, &table, remote, &columns),
            search_path: session.search_path_of_owner(&view, as_owner_of.unwrap_or(table.oid)),
            as_owner_of,
            applies_from,
            columns,
            statements: foldhash::HashMap::default(),
            table,
            view,
        })
    }

    /// Whether a change can run code that reads tables: a trigger, or the default of a column that the publisher lacks. That default
    /// may be its domain's.
    fn runs_code(&self) -> bool {
        let parent = |table: &&Arc<TableInfo>| self.view.table(table.partition_of.as_ref()?.parent);
        let mut triggers = std::iter::successors(Some(&self.table), parent)
            .flat_map(|table| self.view.triggers_on(table.oid));
        triggers.any(|trigger| should_fire(self.view.trigger_state(trigger, self.table.oid), true))
            || self.table.live_columns().any(|(n, column)| {
                (column.default.is_some() || column.declared.is_some())
                    && !column.generated
                    && !self.columns.contains(&n)
            })
    }

    pub(super) fn combining(&self, remote: &Relation, is_recorded: bool) -> Combining {
        if self.table.partitioning.is_some() || self.runs_code() {
            return Combining::Never;
        }
        let constraints = self.table.indexes.iter().filter(|index| index.unique || index.exclusion.is_some());
        let has_only_key = self.identity.index.is_some() && constraints.count() == 1;
        let identity = (0..remote.columns.len()).filter(|n| remote.columns[*n].is_key);
        if is_recorded {
            Combining::InOrder
        } else {
            Combining::Freely(has_only_key.then(|| identity.collect()))
        }
    }

    /// Returns the index keys that `changes` will insert or, where the flag is set, look up. Keys that would need an expression or a
    /// default, and values that do not convert, are left out.
    pub(super) fn index_keys(&self, changes: &[&Message<'_>]) -> Vec<(Arc<IndexInfo>, bool, Vec<Vec<u8>>)> {
        let (mut all, mut row) = (Vec::new(), vec![Datum::Null; self.table.columns.len()]);
        let remote_column = |local: usize| self.columns.iter().position(|column| *column == local);
        let indexes = self.table.indexes.iter().filter(|index| index.supports_key_lookup());
        for index in indexes.filter(|_| self.table.partitioning.is_none()) {
            let sent = index
                .plain_columns()
                .and_then(|key| key.into_iter().map(remote_column).collect::<Option<Vec<_>>>());
            let Some(sent) = sent else { continue };
            let is_key_index = self.identity.index.as_ref().is_some_and(|key| key.oid == index.oid);
            for is_lookup in [false, true].into_iter().filter(|is_lookup| is_key_index || !is_lookup) {
                let key_of = |change: &RowChange<'_>| {
                    let (values, mut key) = (change.old.as_ref().or(change.new.as_ref())?, Vec::new());
                    for n in &sent {
                        row[self.columns[*n]] = self.datum(*n, *values.get(*n)?).ok()?;
                    }
                    index.encode_key(&row, &mut key).ok()?.map(|_| key)
                };
                let chosen =
                    changes.iter().filter(|message| matches!(message, Message::Insert(_)) != is_lookup);
                let keys = chosen.filter_map(|message| message.row_change()).filter_map(key_of).collect();
                all.push((Arc::clone(index), is_lookup, keys));
            }
        }
        all
    }

    /// Returns the table as UPDATE, DELETE and TRUNCATE name it. Child tables are replicated on their own.
    pub(super) fn name(&self) -> String {
        format!(
            "{}{}",
            if self.table.partitioning.is_some() { "" } else { "ONLY " },
            qualified_name(&self.table.schema, &self.table.name)
        )
    }

    fn ty(&self, remote_column: usize) -> SqlType {
        self.table.columns[self.columns[remote_column]].ty
    }

    fn datum(&self, remote_column: usize, value: Value<'_>) -> SqlResult<Datum> {
        let names = NameResolver::new(Some(&self.view), &[]);
        let (ty, formatting) =
            (self.ty(remote_column), FormatContext { catalog: &names, ..FormatContext::default() });
        let datum = match value {
            Value::Null | Value::Unchanged => Ok(Datum::Null),
            Value::Text(text) => decode_text(text, ty, &formatting),
            Value::Binary(bytes) => decode_binary(bytes, ty, &formatting),
        };
        datum.map_err(|error| {
            error.with_context_line(format!(
                "column \"{}\"",
                self.table.columns[self.columns[remote_column]].name
            ))
        })
    }

    /// Returns the key of a changed row for a message, such as ` with key (id)=(1)`.
    pub(super) fn key_text(&self, remote: &Relation, change: &RowChange<'_>) -> String {
        let Some(row) = change
            .old
            .as_ref()
            .or(change.new.as_ref())
            .filter(|row| !self.identity.columns.is_empty() && row.len() == self.columns.len())
        else {
            return String::new();
        };
        let value = |n: &usize| match (row[*n], self.datum(*n, row[*n])) {
            (Value::Text(text), _) => text.chars().take(SHOWN_CHARS_MAX).collect(),
            (Value::Binary(_), Ok(datum)) => to_text(&datum, self.ty(*n), &FormatContext::default())
                .chars()
                .take(SHOWN_CHARS_MAX)
                .collect(),
            _ => "null".to_owned(),
        };
        let names: Vec<&str> =
            self.identity.columns.iter().map(|n| remote.columns[*n].name.as_str()).collect();
        format!(
            " with key ({})=({})",
            names.join(", "),
            self.identity.columns.iter().map(value).collect::<Vec<String>>().join(", ")
        )
    }

    /// Returns the role of each column in the statement for a change. `old` identifies the row, and `new` has its values.
    fn roles(&self, action: RowAction, old: &[Value<'_>], new: &[Value<'_>], keeps_key: bool) -> Vec<u8> {
        let mut shape = Vec::with_capacity(self.columns.len() + 2);
        shape.resize(self.columns.len(), 0);
        for n in self.identity.columns.iter().filter(|_| action != RowAction::Insert) {
            shape[*n] = if old[*n] == Value::Null { IS_NULL } else { IS_COMPARED };
        }
        let is_assignable =
            |n: &usize| new[*n] != Value::Unchanged && !self.table.columns[self.columns[*n]].generated;
        let has_other_values = (0..new.len()).filter(is_assignable).any(|n| shape[n] == 0);
        for n in (0..new.len()).filter(is_assignable) {
            if !(keeps_key && has_other_values && shape[n] != 0) {
                shape[n] |= IS_ASSIGNED;
            }
        }
        shape
    }

    /// Returns the remote columns that have a role in a statement. The parameters are the assigned ones, then the compared ones.
    fn having(&self, shape: &[u8], role: u8) -> impl Iterator<Item = usize> {
        (0..self.columns.len()).filter(move |n| shape[*n] & role != 0)
    }

    fn sql(&self, action: RowAction, shape: &[u8], rows: usize) -> String {
        let name = |n: usize| quote_identifier(&self.table.columns[self.columns[n]].name);
        let assigned: Vec<String> = self.having(shape, IS_ASSIGNED).map(name).collect();
        let parameters: Vec<String> =
            (1..=assigned.len() * rows).map(|number| format!("${number}")).collect();
        let comparisons = self
            .having(shape, IS_COMPARED)
            .zip(assigned.len() + 1..)
            .map(|(n, number)| self.identity.comparison(&name(n), self.ty(n), number));
        // IS NULL alone also holds for a row value whose fields are all NULL.
        let nulls = self
            .having(shape, IS_NULL)
            .map(|n| format!("{}{} IS NULL", name(n), if self.ty(n).is_row() { "::text" } else { "" }));
        let (table, terms) = (self.name(), comparisons.chain(nulls).collect::<Vec<_>>());
        let matches = if terms.is_empty() { "true".to_owned() } else { terms.join(" AND ") };
        let condition = match () {
            () if !self.identity.is_whole_row => matches,
            () if self.table.partitioning.is_none() => {
                format!("ctid = (SELECT ctid FROM {table} WHERE {matches} LIMIT 1)")
            }
            () => format!(
                "{matches} AND (tableoid, ctid) IN (SELECT tableoid, ctid FROM {table} WHERE {matches} LIMIT 1)"
            ),
        };
        let plain_name = qualified_name(&self.table.schema, &self.table.name);
        match action {
            RowAction::Insert if assigned.is_empty() => {
                format!("INSERT INTO {plain_name} SELECT FROM pg_catalog.generate_series(1, {rows})")
            }
            RowAction::Insert => format!(
                "INSERT INTO {plain_name} ({}) OVERRIDING SYSTEM VALUE VALUES ({})",
                assigned.join(", "),
                parameters.chunks(assigned.len()).map(|row| row.join(", ")).collect::<Vec<_>>().join("), (")
            ),
            RowAction::Update => {
                let assignments: Vec<String> = assigned
                    .iter()
                    .zip(&parameters)
                    .map(|(name, parameter)| format!("{name} = {parameter}"))
                    .collect();
                format!("UPDATE {table} SET {} WHERE {condition}", assignments.join(", "))
            }
            RowAction::Delete => format!("DELETE FROM {table} WHERE {condition}"),
        }
    }

    /// Returns the number of changed rows, or `None` if the table has been altered meanwhile and nothing was done. Only
    /// insertions can be several.
    pub(super) async fn apply(
        &mut self,
        session: &mut Session,
        action: RowAction,
        changes: &[&RowChange<'_>],
    ) -> SqlResult<Option<u64>> {
        let Some(change) = changes.first() else { return Ok(Some(0)) };
        let new = change.new.as_deref().unwrap_or_default();
        let old = change.old.as_deref().unwrap_or(new);
        let is_incomplete =
            |change: &&RowChange<'_>| change.new.as_ref().is_none_or(|new| new.len() != old.len());
        if old.len() != self.columns.len()
            || (action != RowAction::Delete && changes.iter().any(is_incomplete))
        {
            return Err(SqlError::new(
                sqlstate::CONNECTION_FAILURE,
                "the publisher sent a row that does not match its table's description",
            ));
        }
        if action != RowAction::Insert {
            self.identity.check(change, old)?;
        } else if let Some(n) = new.iter().position(|value| *value == Value::Unchanged) {
            let name = &self.table.columns[self.columns[n]].name;
            return Err(unusable(format!("the publisher did not send column \"{name}\" of a new row")).detail(
                "PostgreSQL leaves out a large value if an UPDATE moves its row into a row filter, unless the table has REPLICA IDENTITY FULL.",
            ));
        }
        session.use_search_path(&self.search_path)?;
        let mut shape = self.roles(action, old, new, action == RowAction::Update && change.old.is_none());
        shape.extend([action as u8, changes.len() as u8]);
        if action == RowAction::Update && self.having(&shape, IS_ASSIGNED).next().is_none() {
            return Ok(Some(1));
        }
        let plan = match self.statements.get(&shape) {
            Some(plan) if session.lock_plan(plan).await? => Arc::clone(plan),
            _ => Box::pin(self.prepare(session, action, &shape, changes.len())).await?,
        };
        if session.catalog_version() != self.view.version {
            return Ok(None);
        }
        let mut parameters = Vec::with_capacity(self.columns.len() * changes.len());
        for new in changes.iter().filter_map(|change| change.new.as_ref()) {
            for n in self.having(&shape, IS_ASSIGNED) {
                parameters.push(self.datum(n, new[n])?);
            }
        }
        for n in self.having(&shape, IS_COMPARED) {
            parameters.push(self.datum(n, old[n])?);
        }
        session.run_plan(&plan, parameters, self.as_owner_of).await.map(Some)
    }

    async fn prepare(
        &mut self,
        session: &mut Session,
        action: RowAction,
        shape: &[u8],
        rows: usize,
    ) -> SqlResult<Arc<PreparedPlan>> {
        let types: Vec<u32> = (0..rows)
            .flat_map(|_| self.having(shape, IS_ASSIGNED))
            .chain(self.having(shape, IS_COMPARED))
            .map(|n| self.view.type_oid(self.ty(n)))
            .collect();
        let plan = session.prepare_plan(&self.sql(action, shape, rows), &types, self.as_owner_of).await?;
        if self.statements.len() >= STATEMENTS_MAX {
            self.statements.clear();
        }
        self.statements.insert(shape.to_vec(), Arc::clone(&plan));
        Ok(plan)
    }
}
