//! Maps the publisher's tables to local ones by name, and applies a changed row with a prepared statement. The statement is an
//! ordinary one, so that constraints, defaults, partitions and replica triggers work as for any client.

use std::sync::Arc;

use sextant_client::pgoutput::{Relation, RowChange, Value};
use sextant_client::{qualified_name, quote_identifier};
use sextant_logical::RowAction;
use sextant_redo::Lsn;
use sextant_sql::catalog::{CatalogSnapshot, NameResolver, ObjectAddress, Subscription, TableInfo};
use sextant_sql::{PreparedPlan, subscription_target};
use sextant_values::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, decode_binary, decode_text, sqlstate, to_text,
};

use super::metrics;
use crate::session::Session;

/// The number of statements for one table above which they are all discarded.
const STATEMENTS_MAX: usize = 64;
/// The most characters of a value that a message shows.
const SHOWN_CHARS_MAX: usize = 64;

// The roles that a remote column can have in a statement. A statement's shape is these flags for each column, followed by its action.
const IS_ASSIGNED: u8 = 1;
const IS_COMPARED: u8 = 2;
const IS_NULL: u8 = 4;

/// The tables that the publisher has described, by their OID there.
pub(super) struct Targets {
    subscription: (u32, String),
    tables: foldhash::HashMap<u32, (Relation, Option<Target>)>,
}

/// The local table for a remote one.
struct Target {
    view: Arc<CatalogSnapshot>,
    table: Arc<TableInfo>,
    /// The position from which on commits are applied, or `None` if the subscription does not include the table.
    applies_from: Option<Lsn>,
    /// The local position of each remote column.
    columns: Vec<usize>,
    /// The remote columns by which a row is found.
    key: Vec<usize>,
    is_key_unique: bool,
    as_owner_of: Option<u32>,
    statements: foldhash::HashMap<Vec<u8>, Arc<PreparedPlan>>,
}

/// Returns the table as whose owner a statement on `table` must run, if any. Its triggers, defaults and constraints are that role's
/// code, which must not get a superuser's privileges.
pub(super) fn untrusted_table(view: &CatalogSnapshot, table: u32) -> Option<u32> {
    let is_untrusted = |oid: &u32| !view.is_superuser(view.owner_of(ObjectAddress::Relation(*oid, 0)));
    let family = if view.is_partitioned(table) { view.table_and_descendants(table) } else { vec![table] };
    family.into_iter().find(is_untrusted)
}

fn unusable(message: String) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

impl Targets {
    pub(super) fn new(subscription: &Subscription) -> Targets {
        Targets {
            subscription: (subscription.oid, subscription.name.clone()),
            tables: foldhash::HashMap::default(),
        }
    }

    pub(super) fn describe(&mut self, relation: Relation) {
        if self.tables.get(&relation.oid).is_none_or(|(known, _)| *known != relation) {
            self.tables.insert(relation.oid, (relation, None));
        }
    }

    /// Returns a remote table with its local one as the session's catalog has it now.
    fn resolve(&mut self, session: &Session, oid: u32) -> SqlResult<(&Relation, &mut Target)> {
        let undescribed = || {
            SqlError::new(
                sqlstate::CONNECTION_FAILURE,
                format!("the publisher has not described its table {oid}"),
            )
        };
        let (remote, known) = self.tables.get_mut(&oid).ok_or_else(undescribed)?;
        if known.as_ref().is_none_or(|target| target.view.version != session.catalog_version()) {
            let mut target = Target::new(session.catalog_snapshot(), remote, self.subscription.0)?;
            let owner = |target: &Target| {
                target.as_owner_of.map(|oid| target.view.owner_of(ObjectAddress::Relation(oid, 0)))
            };
            let is_same = |old: &Target| {
                Arc::ptr_eq(&old.table, &target.table)
                    && old.key == target.key
                    && owner(old) == owner(&target)
            };
            target.statements = known.take().filter(is_same).map(|old| old.statements).unwrap_or_default();
            *known = Some(target);
        }
        Ok((remote, known.as_mut().ok_or_else(undescribed)?))
    }

    /// Applies a change of the remote transaction that commits at `commit`.
    pub(super) async fn change_row(
        &mut self,
        session: &mut Session,
        action: RowAction,
        change: &RowChange<'_>,
        commit: Lsn,
    ) -> SqlResult<()> {
        loop {
            let (remote, target) = self.resolve(session, change.relation)?;
            if target.applies_from.is_none_or(|from| commit < from) {
                return Ok(());
            }
            let applied = target.apply(session, action, change).await;
            let described = || {
                let verb = ["INSERT", "UPDATE", "DELETE"][action as usize];
                format!(
                    "applying {verb} to table \"{}.{}\"{}",
                    remote.schema,
                    remote.name,
                    target.key_text(remote, change)
                )
            };
            match applied.map_err(|error| error.with_context_line(described()))? {
                None => continue,
                Some(0) if action != RowAction::Insert => {
                    metrics::MISSING_ROWS.inc();
                    let change = described();
                    tracing::warn!(
                        subscription = self.subscription.1,
                        change,
                        "skipped a replicated change because its row does not exist"
                    );
                }
                Some(_) => {}
            }
            return Ok(());
        }
    }

    pub(super) async fn truncate(
        &mut self,
        session: &mut Session,
        relations: &[u32],
        restarts_identity: bool,
        commit: Lsn,
    ) -> SqlResult<()> {
        let (mut names, mut as_owner_of) = (Vec::new(), None);
        for oid in relations {
            let (_, target) = self.resolve(session, *oid)?;
            // Only triggers run an owner's code here, and the tables may have different owners.
            let has_triggers = |oid: &u32| !target.view.triggers_on(*oid).is_empty();
            let mut with_triggers =
                target.view.table_and_descendants(target.table.oid).into_iter().filter(has_triggers);
            as_owner_of = as_owner_of.or(with_triggers.find_map(|oid| untrusted_table(&target.view, oid)));
            names.extend(target.applies_from.filter(|from| commit >= *from).map(|_| target.name()));
        }
        if names.is_empty() {
            return Ok(());
        }
        let sql = format!(
            "TRUNCATE {}{}",
            names.join(", "),
            if restarts_identity { " RESTART IDENTITY" } else { "" }
        );
        let plan = session.prepare_plan(&sql, &[], as_owner_of).await?;
        session
            .run_plan(&plan, Vec::new(), as_owner_of)
            .await
            .map(drop)
            .map_err(|error| error.with_context_line(format!("applying {sql}")))
    }
}

impl Target {
    fn new(view: Arc<CatalogSnapshot>, remote: &Relation, subscription: u32) -> SqlResult<Target> {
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
        let identity: Vec<usize> = (0..columns.len()).filter(|n| remote.columns[*n].is_key).collect();
        let index = view
            .replica_identity_key(&table)
            .or(table.primary_key().filter(|index| !index.timing.is_deferrable()));
        let in_identity = |local: usize| identity.iter().copied().find(|n| columns[*n] == local);
        let unique_key: Option<Vec<usize>> = index
            .and_then(|index| index.plain_columns())
            .and_then(|key| key.into_iter().map(in_identity).collect());
        let (is_key_unique, key) = (unique_key.is_some(), unique_key.unwrap_or(identity));
        Ok(Target {
            as_owner_of: untrusted_table(&view, table.oid),
            applies_from,
            columns,
            key,
            is_key_unique,
            statements: foldhash::HashMap::default(),
            table,
            view,
        })
    }

    /// Returns the table as UPDATE, DELETE and TRUNCATE name it. Child tables are replicated on their own.
    fn name(&self) -> String {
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
    fn key_text(&self, remote: &Relation, change: &RowChange<'_>) -> String {
        let Some(row) = change
            .old
            .as_ref()
            .or(change.new.as_ref())
            .filter(|row| !self.key.is_empty() && row.len() == self.columns.len())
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
        let names: Vec<&str> = self.key.iter().map(|n| remote.columns[*n].name.as_str()).collect();
        format!(
            " with key ({})=({})",
            names.join(", "),
            self.key.iter().map(value).collect::<Vec<String>>().join(", ")
        )
    }

    /// Returns the shape of the statement for a change. `old` identifies the row, and `new` has its values.
    fn shape(&self, action: RowAction, old: &[Value<'_>], new: &[Value<'_>], keeps_key: bool) -> Vec<u8> {
        let mut shape = vec![0; self.columns.len() + 1];
        shape[self.columns.len()] = action as u8;
        for n in self.key.iter().filter(|_| action != RowAction::Insert) {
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

    fn sql(&self, action: RowAction, shape: &[u8]) -> String {
        let name = |n: usize| quote_identifier(&self.table.columns[self.columns[n]].name);
        let assigned: Vec<String> = self.having(shape, IS_ASSIGNED).map(name).collect();
        let parameters: Vec<String> = (1..=assigned.len()).map(|number| format!("${number}")).collect();
        let comparisons =
            self.having(shape, IS_COMPARED).zip(assigned.len() + 1..).map(|(n, number)| match self.ty(n) {
                ty if self.is_key_unique || (ty.element().unwrap_or(ty).is_comparable() && !ty.is_row()) => {
                    format!("{} = ${number}", name(n))
                }
                _ => format!("{}::text = ${number}::text", name(n)),
            });
        // IS NULL alone also holds for a row value whose fields are all NULL.
        let nulls = self
            .having(shape, IS_NULL)
            .map(|n| format!("{}{} IS NULL", name(n), if self.ty(n).is_row() { "::text" } else { "" }));
        let (table, matches) = (self.name(), comparisons.chain(nulls).collect::<Vec<_>>().join(" AND "));
        // Without a unique key, equal rows cannot be told apart, and each has a change of its own.
        let condition = match () {
            () if self.is_key_unique => matches,
            () if self.table.partitioning.is_none() => {
                format!("ctid = (SELECT ctid FROM {table} WHERE {matches} LIMIT 1)")
            }
            () => format!(
                "{matches} AND (tableoid, ctid) IN (SELECT tableoid, ctid FROM {table} WHERE {matches} LIMIT 1)"
            ),
        };
        let plain_name = qualified_name(&self.table.schema, &self.table.name);
        match action {
            RowAction::Insert if assigned.is_empty() => format!("INSERT INTO {plain_name} DEFAULT VALUES"),
            RowAction::Insert => format!(
                "INSERT INTO {plain_name} ({}) OVERRIDING SYSTEM VALUE VALUES ({})",
                assigned.join(", "),
                parameters.join(", ")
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

    /// Returns the number of changed rows, or `None` if the table has been altered meanwhile and nothing was done.
    async fn apply(
        &mut self,
        session: &mut Session,
        action: RowAction,
        change: &RowChange<'_>,
    ) -> SqlResult<Option<u64>> {
        let new = change.new.as_deref().unwrap_or_default();
        let old = change.old.as_deref().unwrap_or(new);
        if old.len() != self.columns.len() || (action != RowAction::Delete && new.len() != old.len()) {
            return Err(SqlError::new(
                sqlstate::CONNECTION_FAILURE,
                "the publisher sent a row that does not match its table's description",
            ));
        }
        if action != RowAction::Insert && self.key.is_empty() {
            return Err(unusable(
                "the publisher sent no replica identity by which the row could be found".to_owned(),
            ));
        }
        let shape = self.shape(action, old, new, action == RowAction::Update && change.old.is_none());
        if action == RowAction::Update && self.having(&shape, IS_ASSIGNED).next().is_none() {
            return Ok(Some(1));
        }
        let plan = match self.statements.get(&shape) {
            Some(plan) if session.lock_plan(plan).await? => Arc::clone(plan),
            _ => Box::pin(self.prepare(session, action, &shape)).await?,
        };
        if session.catalog_version() != self.view.version {
            return Ok(None);
        }
        let assigned = self.having(&shape, IS_ASSIGNED).map(|n| self.datum(n, new[n]));
        let parameters = assigned
            .chain(self.having(&shape, IS_COMPARED).map(|n| self.datum(n, old[n])))
            .collect::<SqlResult<_>>()?;
        session.run_plan(&plan, parameters, self.as_owner_of).await.map(Some)
    }

    async fn prepare(
        &mut self,
        session: &mut Session,
        action: RowAction,
        shape: &[u8],
    ) -> SqlResult<Arc<PreparedPlan>> {
        let types: Vec<u32> = self
            .having(shape, IS_ASSIGNED)
            .chain(self.having(shape, IS_COMPARED))
            .map(|n| self.view.type_oid(self.ty(n)))
            .collect();
        let plan = session.prepare_plan(&self.sql(action, shape), &types, self.as_owner_of).await?;
        if self.statements.len() >= STATEMENTS_MAX {
            self.statements.clear();
        }
        self.statements.insert(shape.to_vec(), Arc::clone(&plan));
        Ok(plan)
    }
}
