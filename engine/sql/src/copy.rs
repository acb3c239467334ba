//! COPY FROM STDIN: converts incoming fields to rows and inserts them in batches.

use std::sync::Arc;

use sextant_catalog::{
    LocalName, NameResolver, RowBatch, TEMP_SCHEMA_PREFIX, TableInfo, TriggerEventSet, TriggerFiringTime,
};
use sextant_executor::modify::constraints::check_not_null;
use sextant_executor::modify::foreign_keys::AfterEventQueue;
use sextant_executor::modify::leaves::TargetLeafTables;
use sextant_executor::modify::statement::end_statement;
use sextant_executor::modify::{bulk_insert, copy_to_foreign_table, refuse_transition_tables};
use sextant_executor::{EnforceConstraints, FireTriggers, SubplanCache};
use sextant_expr::Expr;
use sextant_expr::foreign::ForeignRelation;
use sextant_query::bind::{Binder, ForeignKeyGraph, RowConstraints, Scope, resolve_column_positions};
use sextant_resources::interruptible;
use sextant_session::session::fast_paths::FastPath;
use sextant_session::statement::CopyFilter;
use sextant_session::{Column, CopySpec, OpenDatabase, SessionContext};
use sextant_tables::txn::{TableLock, Transaction};
use sextant_values::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, UserTypes, decode_binary, decode_text, sqlstate,
};
use sextant_volume_interface::BoxFuture;

use crate::prepare::lock_tables;
use crate::routines::plain_cx;
use crate::row_details::reveal_row_detail;
use crate::row_layouts::has_unknown_slots;

/// A batch is flushed when it has this many rows.
const BATCH: usize = 1024;
/// A batch is also flushed when it has this many bytes of string data.
const BATCH_BYTES: usize = 1 << 20;

/// The part of the input that a COPY FROM error refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyErrorLocation {
    /// A value of the current row, as an index into [`CopyIn::columns`].
    Column(usize),
    /// The current row.
    Row,
    /// An earlier row, identified by the number that was passed to [`CopyIn::begin_row`].
    Written(u64),
    /// No particular row: foreign keys are checked for all rows together.
    Statement,
}

/// Buffered rows for one table, with their input row numbers.
struct Batch {
    rows: RowBatch,
    numbers: Vec<u64>,
}

impl Batch {
    fn new(table: &TableInfo) -> Batch {
        Batch { rows: RowBatch::new(table.columns.len()), numbers: Vec::new() }
    }
}

/// The receiver of the rows of COPY FROM STDIN. Rows are validated on arrival; duplicate keys are detected when a batch is
/// flushed.
pub struct CopyIn {
    db: Arc<OpenDatabase>,
    ctx: SessionContext,
    table_name: Arc<TableInfo>,
    /// The target, if it is a foreign table. Its server checks the constraints.
    foreign: Option<Arc<ForeignRelation>>,
    targets: Vec<usize>,
    columns: Vec<Column>,
    /// The user-defined types of the copied columns.
    user_types: UserTypes,
    /// Default expressions for the columns that are not copied.
    defaults: Vec<(usize, Expr)>,
    /// With the option DEFAULT, the default of each copied column that has one.
    marked_defaults: Vec<Option<Expr>>,
    /// The copied columns for which the current row has the marker of DEFAULT.
    marked: Vec<usize>,
    /// The WHERE condition.
    filter: Option<Expr>,
    /// The string that represents NULL.
    null_string: String,
    /// For each copied column, whether FORCE_NULL lists it.
    force_null: Vec<bool>,
    /// For each copied column, whether FORCE_NOT_NULL lists it.
    force_not_null: Vec<bool>,
    rules: RowConstraints,
    leaves: TargetLeafTables,
    foreign_key_graph: ForeignKeyGraph,
    /// Holds the partitions that rows have been routed to.
    cache: SubplanCache,
    /// Whether the table or one of those partitions has triggers.
    has_triggers: bool,
    /// The NOT NULL columns, if rows need no other check. `Some` enables the fast path.
    plain: Option<Vec<usize>>,
    keys: AfterEventQueue,
    /// Buffered rows, one batch per target table or partition.
    batches: Vec<Batch>,
    /// The number of buffered rows.
    waiting: usize,
    /// The number of the current row.
    number: u64,
    error_location: CopyErrorLocation,
    /// The bytes of string data in the buffered rows.
    bytes: usize,
    count: u64,
    excluded: u64,
}

impl CopyIn {
    /// Locks the table and starts the COPY. The caller must have begun a statement.
    pub fn start<'a>(
        db: &'a Arc<OpenDatabase>,
        ctx: &'a SessionContext,
        txn: &'a mut Transaction,
        spec: &'a CopySpec,
    ) -> BoxFuture<'a, SqlResult<CopyIn>> {
        Box::pin(CopyIn::open(db, ctx, txn, spec))
    }

    async fn open(
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
        spec: &CopySpec,
    ) -> SqlResult<CopyIn> {
        let Some((schema, name)) = &spec.table else {
            return Err(SqlError::internal("COPY FROM has no target table"));
        };
        loop {
            let (table, version) = find(db, ctx, txn, schema.as_deref(), name)?;
            if !table.schema.starts_with(TEMP_SCHEMA_PREFIX) {
                ctx.refuse_if_read_only("COPY FROM")?;
            }
            lock_tables(txn, &[(table.oid, TableLock::RowExclusive)]).await?;
            // Resolve the table again if DDL changed the catalog before the lock was granted.
            if db.catalog.version(Some(txn)) != version {
                continue;
            }
            db.catalog.wait_until_durable().await?;
            txn.begin_statement();
            txn.set_default_compression(ctx.default_compression());
            let targets = targets(&table, &spec.columns)?;
            let view = db.catalog.view(Some(txn));
            let parts = view.partitions(&table);
            let mut binder = Binder::new(db, ctx, view.clone(), &[])?;
            let rules = binder.bind_row_constraints(&table)?;
            let leaves = TargetLeafTables::new(binder.bind_target_tables(&table, parts)?);
            let defaults = binder.bind_copy_defaults(&table, &targets)?;
            let mut marked_defaults = Vec::new();
            for column in
                targets.iter().filter(|_| spec.default_marker().is_some()).map(|n| &table.columns[*n])
            {
                let has_default = column.default.is_some()
                    || column.domain().is_some_and(|domain| domain.default.is_some());
                marked_defaults.push(has_default.then(|| binder.bind_column_default(column)).transpose()?);
            }
            let foreign_key_graph = binder.foreign_key_graph(&table, None)?;
            let filter =
                spec.filter.as_ref().map(|filter| condition(&mut binder, &table, filter)).transpose()?;
            binder.check_privileges()?;
            binder.reject_copy_with_row_security(&table)?;
            let foreign = table.is_foreign.then(|| binder.foreign_relation(&table)).transpose()?;
            foreign.iter().try_for_each(|foreign| foreign.check_allowed("updatable", "inserts"))?;
            let others = binder.table_locks;
            lock_tables(txn, &others).await?;
            if db.catalog.version(Some(txn)) != version {
                continue;
            }
            let columns: Vec<Column> = targets
                .iter()
                .map(|n| Column {
                    table_oid: table.oid,
                    attnum: *n as i16 + 1,
                    ..Column::new(table.columns[*n].name.clone(), table.columns[*n].ty)
                })
                .collect();
            if let Some(triggers) = foreign_key_graph.triggers.get(&table.oid) {
                let snapshot = txn.snapshot();
                let ctx = ctx.with_catalog(db.catalog.view(Some(txn)));
                let mut cx = plain_cx(db, &ctx, txn, &snapshot);
                triggers
                    .fire_statement_triggers(
                        TriggerFiringTime::Before,
                        TriggerEventSet::INSERT,
                        None,
                        None,
                        &mut cx,
                    )
                    .await?;
            }
            // Composite values must be parsed with the fields that `table` encodes.
            let latest = db.catalog.view(Some(txn));
            let has_same_slots = latest.has_same_dropped_fields(&view)
                && !table.columns.iter().any(|column| has_unknown_slots(column.ty, &view, &latest));
            let view = if has_same_slots { latest } else { view };
            let user_types = UserTypes::collect_from(
                targets.iter().map(|n| table.columns[*n].ty),
                &NameResolver::new(Some(&view), &ctx.session().search_path).for_role(ctx.role()),
            );
            return Ok(CopyIn {
                plain: fast_path_not_null_columns(
                    &leaves,
                    &rules,
                    &foreign_key_graph,
                    filter.is_none()
                        && defaults.is_empty()
                        && marked_defaults.is_empty()
                        && foreign.is_none()
                        && ctx.allows_fast_path(FastPath::BulkInsert),
                ),
                foreign,
                filter,
                null_string: spec.null.clone(),
                force_null: forced(
                    &table,
                    &columns,
                    (spec.force_null_columns(), spec.force_null_all),
                    "FORCE_NULL",
                )?,
                force_not_null: forced(
                    &table,
                    &columns,
                    (&spec.force_not_null, spec.force_not_null_all),
                    "FORCE_NOT_NULL",
                )?,
                number: 0,
                error_location: CopyErrorLocation::Row,
                user_types,
                db: db.clone(),
                ctx: ctx.with_catalog(view.clone()),
                batches: leaves.as_slice().iter().map(|leaf| Batch::new(&leaf.table)).collect(),
                cache: SubplanCache::default(),
                has_triggers: !foreign_key_graph.triggers.is_empty()
                    || leaves.hierarchy_traits().is_some_and(|traits| traits.has_before_insert_triggers),
                waiting: 0,
                table_name: table,
                targets,
                columns,
                defaults,
                marked_defaults,
                marked: Vec::new(),
                rules,
                leaves,
                foreign_key_graph,
                keys: AfterEventQueue::default(),
                bytes: 0,
                count: 0,
                excluded: 0,
            });
        }
    }

    /// Returns the columns that each input row supplies.
    #[must_use]
    pub fn columns(&self) -> &[Column] {
        &self.columns
    }

    /// Returns the name of the target table.
    #[must_use]
    pub fn table_name(&self) -> &str {
        &self.table_name.name
    }

    /// Returns the version of PostgreSQL whose rules apply to the input.
    #[must_use]
    pub fn postgres_version(&self) -> sextant_values::PostgresVersion {
        self.db.catalog.view(None).postgres_version()
    }

    /// Returns the OID of the target table.
    #[must_use]
    pub fn table_oid(&self) -> u32 {
        self.table_name.oid
    }

    /// Returns the number of rows that have been accepted, and of those that WHERE or a trigger has left out.
    #[must_use]
    pub fn row_counts(&self) -> (u64, u64) {
        (self.count, self.excluded)
    }

    /// Whether `text` is valid input for the `n`th of [`CopyIn::columns`].
    #[must_use]
    pub fn accepts(&self, n: usize, text: &str) -> bool {
        self.columns.get(n).is_some_and(|column| self.decode_field(text, column.ty).is_ok())
    }

    /// Queues a notice for the client.
    pub fn notice(&self, message: String) {
        self.ctx.queue_notice(sextant_session::Notice {
            severity: "NOTICE",
            fields: SqlError::new("00000", message),
        });
    }

    /// Returns the string that represents NULL.
    #[must_use]
    pub fn null_string(&self) -> &str {
        &self.null_string
    }

    /// Returns the part of the input that the last error refers to.
    #[must_use]
    pub fn error_location(&self) -> CopyErrorLocation {
        self.error_location
    }

    /// Starts a new input row. Its errors are reported with `number`.
    pub fn begin_row(&mut self, number: u64) {
        self.number = number;
        self.error_location = CopyErrorLocation::Row;
    }

    /// Makes these of [`CopyIn::columns`], in ascending order, take their defaults in the current row.
    pub fn use_defaults(&mut self, columns: &[usize]) -> SqlResult<()> {
        self.marked.clear();
        self.marked.extend_from_slice(columns);
        let Some(n) = columns.iter().find(|n| matches!(self.marked_defaults.get(**n), Some(None))) else {
            return Ok(());
        };
        let detail = format!("Column \"{}\" has no default value.", self.columns[*n].name);
        Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, "unexpected default marker in COPY data").detail(detail))
    }

    /// Parses a text-format row for [`CopyIn::push_row`]. Expects one field for each of [`CopyIn::columns`], with `None` for NULL.
    pub fn parse_text_row<'f>(
        &mut self,
        fields: impl ExactSizeIterator<Item = Option<&'f str>>,
    ) -> SqlResult<Vec<Datum>> {
        let mut row = vec![Datum::Null; self.table_name.columns.len()];
        self.read_fields(fields, &mut row).map(|()| row)
    }

    /// Parses and buffers a text-format row synchronously. Returns false, and does nothing, if rows need more than parsing and NOT
    /// NULL checks. The caller must check [`CopyIn::is_full`] after each row.
    pub fn try_push_text_row<'f>(
        &mut self,
        fields: impl ExactSizeIterator<Item = Option<&'f str>>,
    ) -> SqlResult<bool> {
        let Some(not_null) = self.plain.take() else { return Ok(false) };
        let mut rows = std::mem::replace(&mut self.batches[0].rows, RowBatch::new(0));
        let mut bytes = 0;
        let added = rows.push_with(|data| {
            let start = data.len();
            data.resize(start + self.table_name.columns.len(), Datum::Null);
            self.read_fields(fields, &mut data[start..])?;
            self.error_location = CopyErrorLocation::Row;
            bytes = data[start..].iter().map(Datum::heap_bytes).sum();
            match not_null.iter().any(|n| data[start + n].is_null()) {
                true => Err(check_not_null(&self.table_name, &data[start..]).err().unwrap_or_else(no_null)),
                false => Ok(true),
            }
        });
        self.batches[0].rows = rows;
        self.plain = Some(not_null);
        added?;
        self.batches[0].numbers.push(self.number);
        self.bytes += bytes;
        self.waiting += 1;
        self.count += 1;
        Ok(true)
    }

    /// Whether the caller should now call [`CopyIn::flush`].
    #[must_use]
    pub fn is_full(&self) -> bool {
        // With triggers, flush every row: a trigger must see the rows that precede its own.
        self.waiting >= BATCH
            || self.bytes >= BATCH_BYTES
            || self.has_triggers
            || !self.ctx.allows_fast_path(FastPath::BulkInsert)
    }

    /// Parses a row's fields into the copied columns of `row`.
    fn read_fields<'f>(
        &mut self,
        mut fields: impl ExactSizeIterator<Item = Option<&'f str>>,
        row: &mut [Datum],
    ) -> SqlResult<()> {
        self.error_location = CopyErrorLocation::Row;
        let has_extra = match self.columns.len() {
            // With no columns to copy, accept one empty field, because that is how an empty line is split.
            0 => fields.len() > 1 || !fields.all(|field| field.is_none_or(str::is_empty)),
            columns => fields.len() > columns,
        };
        if has_extra {
            return Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, "extra data after last expected column"));
        }
        for n in 0..self.columns.len() {
            let Some(mut field) = fields.next() else {
                self.error_location = CopyErrorLocation::Row;
                let message = format!("missing data for column \"{}\"", self.columns[n].name);
                return Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, message));
            };
            match field {
                None if self.force_not_null[n] && self.marked.binary_search(&n).is_err() => {
                    field = Some(&self.null_string)
                }
                Some(text) if self.force_null[n] && text == self.null_string => field = None,
                _ => {}
            }
            self.error_location = CopyErrorLocation::Column(n);
            if let Some(text) = field {
                row[self.targets[n]] = self.decode_field(text, self.columns[n].ty)?;
            }
        }
        Ok(())
    }

    /// Decodes a text-format value. Only if that fails is the whole catalog consulted, which types such as `regclass` need.
    fn decode_field(&self, text: &str, ty: SqlType) -> SqlResult<Datum> {
        interruptible(|| match decode_text(text, ty, &self.formatting()) {
            Err(_) => decode_text(text, ty, &self.ctx.formatting(&self.ctx.name_resolver())),
            decoded => decoded,
        })?
    }

    /// Decodes a binary-format value of one of [`CopyIn::columns`].
    pub fn decode_binary(&self, bytes: &[u8], column: &Column) -> SqlResult<Datum> {
        interruptible(|| decode_binary(bytes, column.ty, &self.formatting()))?
    }

    /// Returns the catalog that resolves the type OIDs inside binary values.
    #[must_use]
    pub fn type_catalog(&self) -> &dyn sextant_values::TypeCatalog {
        &self.ctx
    }

    fn formatting(&self) -> FormatContext<'_> {
        self.ctx.formatting(&self.user_types)
    }

    /// Decodes the current row's binary-format value for the `n`th of [`CopyIn::columns`].
    pub fn decode_binary_column(&mut self, bytes: &[u8], n: usize) -> SqlResult<Datum> {
        self.error_location = CopyErrorLocation::Column(n);
        self.decode_binary(bytes, &self.columns[n])
    }

    /// Adds a row of already decoded values (binary format).
    pub async fn push_decoded_values(&mut self, txn: &mut Transaction, values: Vec<Datum>) -> SqlResult<()> {
        self.error_location = CopyErrorLocation::Row;
        if values.len() != self.targets.len() {
            let message = "a COPY row does not have the right number of columns";
            return Err(SqlError::new(sqlstate::BAD_COPY_FORMAT, message));
        }
        let mut row = vec![Datum::Null; self.table_name.columns.len()];
        for (n, value) in self.targets.iter().zip(values) {
            row[*n] = value;
        }
        self.push_row(txn, row).await
    }

    /// Adds a parsed row, and flushes the batch if it is full.
    pub async fn push_row(&mut self, txn: &mut Transaction, row: Vec<Datum>) -> SqlResult<()> {
        self.error_location = CopyErrorLocation::Row;
        let Some((leaf, row)) = self.complete_row(txn, row).await? else {
            self.excluded += 1;
            return Ok(());
        };
        self.bytes += row.iter().map(Datum::heap_bytes).sum::<usize>();
        for opened in self.batches.len()..=leaf {
            self.batches.push(Batch::new(&self.leaves.get(opened).table));
            self.has_triggers |= !self.leaves.graph_of(opened, &self.foreign_key_graph).triggers.is_empty();
        }
        self.batches[leaf].rows.push(row);
        self.batches[leaf].numbers.push(self.number);
        self.waiting += 1;
        self.count += 1;
        if self.is_full() { self.flush(txn).await } else { Ok(()) }
    }

    /// Fills in defaults, routes the row to its partition and checks that table's constraints. Returns `None` if WHERE or a BEFORE
    /// trigger skips the row.
    async fn complete_row(
        &mut self,
        txn: &mut Transaction,
        mut row: Vec<Datum>,
    ) -> SqlResult<Option<(usize, Vec<Datum>)>> {
        let snapshot = txn.snapshot();
        let mut cx = plain_cx(&self.db, &self.ctx, txn, &snapshot);
        for n in &self.marked {
            if let Some(Some(default)) = self.marked_defaults.get(*n) {
                row[self.targets[*n]] = cx.value(default, &[]).await?;
            }
        }
        for (n, target) in self.targets.iter().enumerate() {
            if self.rules.domain_columns.iter().any(|(column, _)| column == target) {
                self.error_location = CopyErrorLocation::Column(n);
                self.rules.check_domain_constraints(&[*target], &row, &mut cx).await?;
            }
        }
        self.error_location = CopyErrorLocation::Row;
        sextant_tables::yielding::yield_if_due_amortized().await;
        for (n, default) in &self.defaults {
            row[*n] = cx.value(default, &[]).await?;
        }
        if let Some(filter) = &self.filter
            && !cx.is_true(filter, &row).await?
        {
            return Ok(None);
        }
        cx.subplan_cache = Some(&self.cache);
        let at = self.leaves.route(&row, &mut cx).await?;
        let leaf = self.leaves.get(at);
        let triggers = self.leaves.graph_of(at, &self.foreign_key_graph).triggers.get(&leaf.table.oid);
        let own = match triggers.filter(|all| all.has_before_row_triggers(TriggerEventSet::INSERT, None)) {
            None => leaf.owned_in_leaf_layout(row),
            Some(triggers) => {
                let own = leaf.to_leaf_layout(&row).into_owned();
                let seen =
                    triggers.fire_before_row(TriggerEventSet::INSERT, None, Some(own), None, &mut cx).await?;
                let Some(seen) = seen else { return Ok(None) };
                self.leaves.check_partition_after_triggers(triggers, at, &row, &seen)?;
                seen
            }
        };
        self.leaves.validate_in_leaf((at, None), own, &[], &mut cx).await.map(Some)
    }

    /// Inserts the buffered rows.
    pub fn flush<'a>(&'a mut self, txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(self.write_rows(txn))
    }

    async fn write_rows(&mut self, txn: &mut Transaction) -> SqlResult<()> {
        if self.waiting == 0 {
            return Ok(());
        }
        (self.bytes, self.waiting) = (0, 0);
        let filled = self.batches.iter_mut().enumerate().filter(|(_, batch)| !batch.rows.is_empty());
        let filled: Vec<(usize, Batch)> = filled
            .map(|(n, batch)| (n, std::mem::replace(batch, Batch::new(&self.leaves.get(n).table))))
            .collect();
        let most = self.ctx.maintenance_memory();
        for (n, Batch { rows, numbers }) in filled {
            if let Some(relation) = self.foreign.clone().or_else(|| self.leaves.get(n).foreign.clone()) {
                Box::pin(self.send_rows((n, relation), Batch { rows, numbers }, txn)).await?;
                continue;
            }
            let (leaf, graph) = (self.leaves.get(n), self.leaves.graph_of(n, &self.foreign_key_graph));
            let written = if rows.len() == 1 && !self.ctx.allows_fast_path(FastPath::BulkInsert) {
                let inserted =
                    Box::pin(sextant_catalog::relation::insert(txn, &leaf.table, rows.row(0))).await;
                inserted.map(|id| id.0..id.0 + 1)
            } else {
                let inserted = bulk_insert::insert(txn, &leaf.table, &rows, Some(&numbers), most).await;
                inserted.map(|()| txn.just_inserted_rows(&leaf.table.store.tree, rows.len()))
            };
            let mut ids = written.inspect_err(|_| {
                let number = bulk_insert::take_failed_row_number(txn).unwrap_or(self.number);
                self.error_location = CopyErrorLocation::Written(number);
            })?;
            self.db.capture().inserted(txn, &leaf.table, rows.rows()).await?;
            if graph.tables.is_empty() && !self.has_triggers {
                continue;
            }
            self.keys.has_child_tables = self.leaves.has_child_tables();
            let snapshot = txn.snapshot();
            let mut cx = plain_cx(&self.db, &self.ctx, txn, &snapshot);
            for (row, number) in rows.rows().zip(numbers) {
                let triggers = self.foreign_key_graph.triggers.get(&self.table_name.oid);
                self.keys.row_id = ids.next().map(sextant_tables::table::RowId);
                self.keys.record_transition_row(triggers, &self.leaves, None, Some((n, row)));
                let recorded =
                    self.keys.record_row_change(graph, leaf.table.oid, None, Some(row), &mut cx).await;
                if recorded.is_err() {
                    self.error_location = CopyErrorLocation::Written(
                        bulk_insert::take_failed_row_number(cx.txn).unwrap_or(number),
                    );
                    return recorded;
                }
            }
        }
        Ok(())
    }

    /// Sends rows to the server of a foreign table, and queues their AFTER triggers.
    async fn send_rows(
        &mut self,
        (leaf, relation): (usize, Arc<ForeignRelation>),
        Batch { rows, numbers }: Batch,
        txn: &mut Transaction,
    ) -> SqlResult<()> {
        refuse_transition_tables(&self.foreign_key_graph, &self.table_name, TriggerEventSet::INSERT)?;
        // The server does not say which of several rows it has refused.
        self.error_location = match numbers[..] {
            [number] => CopyErrorLocation::Written(number),
            _ => CopyErrorLocation::Statement,
        };
        let snapshot = txn.snapshot();
        let mut cx = plain_cx(&self.db, &self.ctx, txn, &snapshot);
        let graph = self.leaves.graph_of(leaf, &self.foreign_key_graph);
        let stored = copy_to_foreign_table((relation, graph), rows, &mut self.keys, &mut cx).await?;
        let skipped = (numbers.len() as u64).saturating_sub(stored);
        self.count -= skipped;
        self.excluded += skipped;
        Ok(())
    }

    /// Returns the outcome of the COPY after the last row was added or failed. An error in a previously written row takes
    /// precedence over `result`.
    pub fn resolve_earliest_error<'a>(
        &'a mut self,
        txn: &'a mut Transaction,
        result: SqlResult<()>,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async {
            let closed = bulk_insert::finish(txn, result).await;
            if let Some(number) = bulk_insert::take_failed_row_number(txn) {
                self.error_location = CopyErrorLocation::Written(number);
            }
            closed.map_err(self.row_detail_revealer())
        })
    }

    /// Completes the COPY and returns the row count for the command tag "COPY n".
    pub fn finish<'a>(self, txn: &'a mut Transaction) -> BoxFuture<'a, SqlResult<u64>> {
        let reveal = self.row_detail_revealer();
        Box::pin(async { self.end(txn).await.map_err(reveal) })
    }

    /// Returns a function that adds to an error the row values that the session's role may read.
    fn row_detail_revealer(&self) -> impl FnOnce(SqlError) -> SqlError + use<> {
        let (view, role) = (self.ctx.catalog_snapshot().cloned(), self.ctx.role());
        move |error| match view {
            Some(view) => reveal_row_detail(&view, role, error),
            None => error,
        }
    }

    async fn end(mut self, txn: &mut Transaction) -> SqlResult<u64> {
        self.flush(txn).await?;
        bulk_insert::flush_pending_keys(txn).await?;
        let snapshot = txn.snapshot();
        let mut cx = plain_cx(&self.db, &self.ctx, txn, &snapshot);
        let moved = self.keys.transition_tables.clone();
        end_statement(self.keys, &self.foreign_key_graph, &mut cx).await?;
        if let Some(triggers) = self.foreign_key_graph.triggers.get(&self.table_name.oid) {
            triggers
                .fire_statement_triggers(
                    TriggerFiringTime::After,
                    TriggerEventSet::INSERT,
                    None,
                    moved.as_deref(),
                    &mut cx,
                )
                .await?;
        }
        if let Some(view) = self.ctx.catalog_snapshot() {
            self.db.catalog.check_not_altered_in_use(txn, view, std::iter::once(self.table_name.oid))?;
        }
        self.cache.opened_tables().check_not_altered(&self.db, txn)?;
        Ok(self.count)
    }
}

/// Returns the NOT NULL columns if rows need no other check and no computed value.
fn fast_path_not_null_columns(
    leaves: &TargetLeafTables,
    rules: &RowConstraints,
    foreign_key_graph: &ForeignKeyGraph,
    is_whole: bool,
) -> Option<Vec<usize>> {
    let leaf = leaves.as_slice().first()?;
    let asks_nothing = |rules: &RowConstraints| {
        rules.definition_error.is_none()
            && rules.generated_columns.is_empty()
            && rules.checks.is_empty()
            && rules.partition_constraint.is_none()
            && rules.domain_columns.is_empty()
    };
    let is_plain = is_whole
        && !leaves.has_child_tables()
        && asks_nothing(rules)
        && asks_nothing(&leaf.constraints)
        && foreign_key_graph.triggers.is_empty();
    let not_null = leaf.table.live_columns().filter(|(_, column)| column.not_null).map(|(n, _)| n);
    is_plain.then(|| not_null.collect())
}

fn no_null() -> SqlError {
    SqlError::internal("COPY found a null value in a NOT NULL column")
}

/// Returns the columns to copy: the listed ones, or by default all that are not generated.
fn targets(table: &TableInfo, named: &[String]) -> SqlResult<Vec<usize>> {
    let mut targets = resolve_column_positions(table, named)?;
    if let Some(n) = targets.iter().find(|n| table.columns[**n].generated && !named.is_empty()) {
        let message = format!("column \"{}\" is a generated column", table.columns[*n].name);
        return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
            .detail("Generated columns cannot be used in COPY."));
    }
    targets.retain(|n| !table.columns[*n].generated);
    Ok(targets)
}

/// Returns, for each copied column, whether `option` (FORCE_NULL or FORCE_NOT_NULL) lists it.
fn forced(
    table: &TableInfo,
    columns: &[Column],
    (named, all): (&[String], bool),
    option: &str,
) -> SqlResult<Vec<bool>> {
    resolve_column_positions(table, named)?;
    if let Some(name) = named.iter().find(|name| !columns.iter().any(|column| column.name == **name)) {
        let message = format!("{option} column \"{name}\" not referenced by COPY");
        return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
    }
    Ok(columns.iter().map(|column| all || named.contains(&column.name)).collect())
}

/// Binds the WHERE condition against the table's columns.
fn condition(binder: &mut Binder<'_>, table: &TableInfo, filter: &CopyFilter) -> SqlResult<Expr> {
    let (condition, ty) = binder.bind_row_expression(&filter.0, &Scope::for_table(table, &table.name))?;
    if !binder.subqueries.is_empty() {
        let message = "cannot use subquery in COPY FROM WHERE condition";
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    binder.refuse_virtual_columns(table, &condition, "conditions of COPY FROM")?;
    if ty != SqlType::BOOL {
        let message = format!("argument of WHERE must be type boolean, not type {}", ty.name());
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }
    Ok(condition)
}

fn find(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    schema: Option<&str>,
    name: &str,
) -> SqlResult<(Arc<TableInfo>, u64)> {
    let view = db.catalog.view(Some(txn));
    let version = view.version;
    let binder = Binder::new(db, ctx, view, &[])?;
    let undefined =
        || SqlError::new(sqlstate::UNDEFINED_TABLE, format!("relation \"{name}\" does not exist"));
    match binder.lookup_relation(LocalName::new(schema, name))? {
        Some(sextant_catalog::Relation::Table(table))
            if !table.is_system() && table.materialized.is_none() =>
        {
            Ok((table, version))
        }
        Some(_) => Err(SqlError::new(
            sqlstate::WRONG_OBJECT_TYPE,
            format!("cannot copy to \"{name}\": it is not an ordinary table"),
        )),
        None => Err(undefined()),
    }
}
