//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::path::PathBuf;
use std::sync::Arc;

use sextant_catalog::NameResolver;
use sextant_pages::buffer::BufferPool;
use sextant_redo::Lsn;
use sextant_session::{RowLocation, SessionContext};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};
use sextant_volume_interface::{BoxFuture, LogStore};

use crate::{CopyErrorLocation, CopyIn, Database, DatabaseConnection, Execution, PreparedPlan};

#[rustfmt::skip]
impl CopyIn {
    #[deprecated(since = "0.3.0", note = "renamed to `decode_binary_column`")]
    pub fn decode_column(&mut self, bytes: &[u8], n: usize) -> SqlResult<Datum> { self.decode_binary_column(bytes, n) }
    #[deprecated(since = "0.3.0", note = "renamed to `try_push_text_row`")]
    pub fn add_text<'f>(&mut self, fields: impl ExactSizeIterator<Item = Option<&'f str>>) -> SqlResult<bool> { self.try_push_text_row(fields) }
    #[deprecated(since = "0.3.0", note = "renamed to `resolve_earliest_error`")]
    pub fn close<'a>(&'a mut self, txn: &'a mut Transaction, result: SqlResult<()>) -> BoxFuture<'a, SqlResult<()>> { self.resolve_earliest_error(txn, result) }
    #[deprecated(since = "0.3.0", note = "renamed to `null_string`")]
    pub fn null(&self) -> &str { self.null_string() }
    #[deprecated(since = "0.3.0", note = "renamed to `error_location`")]
    pub fn place(&self) -> CopyErrorLocation { self.error_location() }
    #[deprecated(since = "0.3.0", note = "renamed to `push_decoded_values`")]
    pub async fn push(&mut self, txn: &mut Transaction, values: Vec<Datum>) -> SqlResult<()> { self.push_decoded_values(txn, values).await }
    #[deprecated(since = "0.3.0", note = "renamed to `parse_text_row`")]
    pub fn read_text<'f>(&mut self, fields: impl ExactSizeIterator<Item = Option<&'f str>>) -> SqlResult<Vec<Datum>> { self.parse_text_row(fields) }
    #[deprecated(since = "0.3.0", note = "renamed to `table_name`")]
    pub fn table(&self) -> &str { self.table_name() }
}

#[rustfmt::skip]
impl Database {
    #[deprecated(since = "0.3.0", note = "renamed to `open_replica`")]
    pub fn follow(pool: Arc<BufferPool>, temp_dir: PathBuf, at: Lsn) -> BoxFuture<'static, SqlResult<Arc<Database>>> { Self::open_replica(pool, temp_dir, at) }
    #[deprecated(since = "0.3.0", note = "renamed to `open_with_pool`")]
    pub fn open_over(pool: Arc<BufferPool>, temp_dir: PathBuf) -> BoxFuture<'static, SqlResult<Arc<Database>>> { Self::open_with_pool(pool, temp_dir) }
    #[deprecated(since = "0.3.0", note = "renamed to `open_with_temp_dir`")]
    pub fn open_with(store: Arc<dyn LogStore>, cache_bytes: usize, temp_dir: PathBuf) -> BoxFuture<'static, SqlResult<Arc<Database>>> { Self::open_with_temp_dir(store, cache_bytes, temp_dir) }
}

#[rustfmt::skip]
impl DatabaseConnection {
    #[deprecated(since = "0.3.0", note = "renamed to `wait_for_database_drop`")]
    pub async fn dropped(&self) { self.wait_for_database_drop().await }
}

#[rustfmt::skip]
impl Execution {
    #[deprecated(since = "0.3.0", note = "renamed to `is_exhausted`")]
    pub fn is_over(&self) -> bool { self.is_exhausted() }
}

#[rustfmt::skip]
impl PreparedPlan {
    #[deprecated(since = "0.3.0", note = "renamed to `modifies_only_temporary_tables`")]
    pub fn changes_own_tables(&self) -> bool { self.modifies_only_temporary_tables() }
    #[deprecated(since = "0.3.0", note = "renamed to `has_modifying_cte`")]
    pub fn changes_rows(&self) -> bool { self.has_modifying_cte() }
    #[deprecated(since = "0.3.0", note = "renamed to `check_same_result_columns`")]
    pub fn check_successor(&self, newer: &PreparedPlan) -> SqlResult<()> { self.check_same_result_columns(newer) }
    #[deprecated(since = "0.3.0", note = "renamed to `has_stale_settings`")]
    pub fn is_of_other_settings(&self, ctx: &SessionContext) -> bool { self.has_stale_settings(ctx) }
    #[deprecated(since = "0.3.0", note = "renamed to `name_resolver`")]
    pub fn names<'a>(&'a self, path: &'a [String]) -> NameResolver<'a> { self.name_resolver(path) }
    #[deprecated(since = "0.3.0", note = "renamed to `source_row_locations`")]
    pub fn places(&self, row: &[Datum]) -> Vec<RowLocation> { self.source_row_locations(row) }
    #[deprecated(since = "0.3.0", note = "renamed to `cursor_source_tables`")]
    pub fn tables_told(&self) -> &[u32] { self.cursor_source_tables() }
    #[deprecated(since = "0.3.0", note = "renamed to `write_command_name`")]
    pub fn writing(&self) -> Option<String> { self.write_command_name() }
}
