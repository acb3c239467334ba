//! SQL tests against a database with an in-memory store.

mod alter;
mod analyze;
mod auto_explain;
mod batched_lookups;
mod blocks;
mod branches;
mod catalog_changes;
mod catalog_keys;
mod check;
mod checks;
mod collations;
mod columns;
mod concurrency;
mod concurrent_indexes;
mod cron_schedules;
mod ctid;
mod custom_plans;
mod databases;
mod ddl;
mod detach;
mod dml;
mod errors;
mod estimates;
mod excerpts;
mod explain;
mod explain_counters;
mod expressions;
mod extended_statistics;
mod fast_paths;
mod foreign_key_locks;
mod foreign_keys;
mod generated_queries;
mod generator;
mod gist;
mod growth;
mod hash_partitions;
mod index_only;
mod indexed_queries;
mod inverted;
mod join_order;
mod joins;
mod large;
mod levels;
mod loads;
mod old_definitions;
mod online_rewrite;
mod outdated_indexes;
mod partitions;
mod paths;
mod plan_costs;
mod plan_files;
mod plans;
mod prepared;
mod privileges;
mod prng;
mod purge;
mod queries;
mod searches;
mod security_labels;
mod serializable;
mod spatial;
mod spill;
mod swap_patience;
mod templates;
mod temporary;
mod temporary_storage;
mod text_indexes;
mod tpch;
mod transaction_status;
mod types;
mod upsert;
mod vector_indexes;
mod vectors;
mod views;
mod workloads;

use std::sync::Arc;

use bytes::BytesMut;
use sextant_sql::*;
use sextant_tables::txn::{Isolation, Transaction};
use sextant_testkit::{by_tier, eventually};
use sextant_values::{Datum, SqlError, SqlResult, encode_text};
use sextant_volume_interface::memory::MemoryStore;

use self::prepared::prepared_store;

/// A test session that runs statements in order, in autocommit mode or between `begin` and `commit`.
struct Client {
    db: Arc<Database>,
    ctx: SessionContext,
    txn: Option<Transaction>,
    /// The block opened by a BEGIN statement. `None` if the test began the transaction directly.
    block: Option<blocks::Block>,
    notices: Vec<String>,
}

async fn open(store: &Arc<MemoryStore>) -> Client {
    let db = Database::open(store.clone(), 32 << 20).await.unwrap();
    Client::new(&db)
}

async fn fresh() -> Client {
    open(&prepared_store()).await
}

/// Waits until a transaction is blocked by another one.
async fn until_blocked(db: &Arc<Database>) {
    eventually("a transaction waits", async || (db.txns.waiter_count() > 0).then_some(())).await;
}

impl Client {
    fn new(db: &Arc<Database>) -> Client {
        let ctx = SessionContext::new("tester", "test");
        Client { db: db.clone(), ctx, txn: None, block: None, notices: Vec::new() }
    }

    fn begin(&mut self, isolation: Isolation) {
        self.ctx.record_transaction_start_time();
        self.txn = Some(self.db.txns.begin(isolation));
    }

    async fn commit(&mut self) {
        self.try_commit().await.unwrap();
    }

    async fn try_commit(&mut self) -> SqlResult<()> {
        let mut txn = self.txn.take().unwrap();
        run_pre_commit(&self.db, &self.ctx, &mut txn).await?;
        txn.commit().await?;
        Ok(())
    }

    fn rollback(&mut self) {
        self.txn.take().unwrap().rollback();
    }

    async fn prepare(&mut self, sql: &str, declared: &[u32]) -> SqlResult<Arc<PreparedPlan>> {
        let parsed = parse(sql)?.remove(0);
        prepare(&self.db, &self.ctx, self.txn.as_mut(), &parsed, declared).await
    }

    /// Runs a prepared statement and returns its rows and command tag.
    async fn execute(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        params: Vec<Datum>,
    ) -> SqlResult<(Vec<Vec<Datum>>, String)> {
        let implicit = self.txn.is_none();
        if implicit {
            self.begin(Isolation::ReadCommitted);
        }
        self.ctx.set_may_end_transaction(implicit);
        let result = self.pull(prepared, params).await;
        if implicit {
            match &result {
                Ok(_) => self.try_commit().await?,
                Err(_) => self.rollback(),
            }
        }
        result
    }

    async fn pull(
        &mut self,
        prepared: &Arc<PreparedPlan>,
        params: Vec<Datum>,
    ) -> SqlResult<(Vec<Vec<Datum>>, String)> {
        self.ctx.record_statement_start_time();
        let txn = self.txn.as_mut().unwrap();
        let mut execution = execute(&self.db, &self.ctx, txn, prepared, params);
        let mut rows = Vec::new();
        while let Some(batch) = execution.next_batch(txn).await? {
            assert!(!batch.is_empty(), "no empty batches");
            assert_eq!(batch.width(), prepared.columns.len(), "rows are as wide as described");
            rows.extend(batch.into_rows());
        }
        self.notices.extend(execution.take_notices().into_iter().map(|n| n.fields.message.clone()));
        Ok((rows, execution.command_tag()))
    }

    /// Runs a statement and returns its rows as text, with `|` between columns and `-` for NULL. Returns the command tag if it has
    /// no rows.
    async fn try_sql(&mut self, sql: &str) -> SqlResult<String> {
        let answer = self.answer(sql).await;
        if answer.is_err() {
            self.fail();
        }
        answer
    }

    async fn answer(&mut self, sql: &str) -> SqlResult<String> {
        let parsed = parse(sql)?.remove(0);
        if let Some(answer) = self.steer(&parsed.kind).await {
            return answer;
        }
        match &parsed.kind {
            StatementKind::Set { name, value, local } => {
                let view = self.db.catalog.view(self.txn.as_mut());
                let new = self.ctx.apply_set(&view, name, value.as_deref(), *local)?;
                let style = sextant_values::FormatSettings::SETTINGS
                    .into_iter()
                    .find(|style| style.eq_ignore_ascii_case(name));
                self.ctx.update_session_info(|session| {
                    if name == "search_path" {
                        session.search_path = sextant_catalog::search_path(&new, &session.user);
                    }
                    style.inspect(|style| session.styles.set(style, &new));
                    session.settings.insert(name.clone(), new);
                });
                return Ok("SET".to_owned());
            }
            StatementKind::Reset(Some(name)) => {
                let view = self.db.catalog.view(self.txn.as_mut());
                return self.ctx.apply_set(&view, name, None, false).map(|_| "RESET".to_owned());
            }
            StatementKind::Vacuum(spec) => {
                let (options, limit) =
                    (parsed.vacuum_options()?, self.txn.as_ref().and_then(Transaction::lock_timeout));
                return vacuum_with_options(&self.db, &self.ctx, self.txn.as_mut(), (spec, &options), limit)
                    .await
                    .map(str::to_owned);
            }
            StatementKind::CreateIndexConcurrently | StatementKind::DropIndexConcurrently => {
                let told = run_concurrent_index_ddl(&self.db, &self.ctx, &parsed, None).await?;
                self.notices.extend(told.into_iter().map(|n| n.fields.message.clone()));
                let tag = &sql[..sql.find(" concurrently").unwrap_or(sql.len())];
                return Ok(tag.to_uppercase().replace("UNIQUE ", ""));
            }
            StatementKind::DetachConcurrently => {
                run_concurrent_index_ddl(&self.db, &self.ctx, &parsed, None).await?;
                return Ok("ALTER TABLE".to_owned());
            }
            StatementKind::CreateDatabase | StatementKind::DropDatabase => {
                let told = create_or_drop_database(&self.db, &self.ctx, &parsed, None).await?;
                self.notices.extend(told.into_iter().map(|n| n.fields.message.clone()));
                let is_new = matches!(parsed.kind, StatementKind::CreateDatabase);
                return Ok(if is_new { "CREATE DATABASE" } else { "DROP DATABASE" }.to_owned());
            }
            StatementKind::RenameDatabase { from, to } => {
                rename_database(&self.db, &self.ctx, (from, to), None).await?;
                return Ok("ALTER DATABASE".to_owned());
            }
            StatementKind::Reindex(spec) if spec.concurrently => {
                reindex_concurrently(&self.db, &self.ctx, spec, None).await?;
                return Ok("REINDEX".to_owned());
            }
            StatementKind::Reindex(spec) => {
                self.begin(Isolation::ReadCommitted);
                let txn = self.txn.as_mut().unwrap();
                reindex(&self.db, &self.ctx, txn, spec).await?;
                self.try_commit().await?;
                return Ok("REINDEX".to_owned());
            }
            _ => {}
        }
        let prepared = self.prepare(sql, &[]).await?;
        let (rows, tag) = self.execute(&prepared, Vec::new()).await?;
        if prepared.columns.is_empty() {
            return Ok(tag);
        }
        self.ctx.set_catalog_snapshot(self.db.catalog.view(self.txn.as_mut()));
        let formatting = self.ctx.formatting(&self.ctx);
        let lines = rows.iter().map(|row| {
            let fields = row.iter().zip(&prepared.columns).map(|(datum, column)| {
                let mut out = BytesMut::new();
                encode_text(datum, column.ty, &formatting, &mut out);
                if datum.is_null() { "-".to_owned() } else { String::from_utf8(out.to_vec()).unwrap() }
            });
            fields.collect::<Vec<_>>().join("|")
        });
        Ok(lines.collect::<Vec<_>>().join("\n"))
    }

    async fn sql(&mut self, sql: &str) -> String {
        self.try_sql(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"))
    }

    async fn err(&mut self, sql: &str) -> SqlError {
        match self.try_sql(sql).await {
            Ok(rows) => panic!("{sql} gave {rows}"),
            Err(error) => error,
        }
    }

    /// Runs statements, and checks each result.
    async fn check(&mut self, script: &[(&str, &str)]) {
        for (sql, wanted) in script {
            assert_eq!(self.sql(sql).await, *wanted, "{sql}");
        }
    }

    async fn run(&mut self, script: &[&str]) {
        for sql in script {
            self.sql(sql).await;
        }
    }

    async fn copy(&mut self, sql: &str, lines: &[&[Option<&str>]]) -> SqlResult<u64> {
        let parsed = parse(sql)?.remove(0);
        let StatementKind::CopyFrom(spec) = &parsed.kind else { panic!("{sql} is not a COPY FROM") };
        let mut txn = self.db.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        let mut sink = CopyIn::start(&self.db, &self.ctx, &mut txn, spec).await?;
        for line in lines {
            let row = sink.parse_text_row(line.iter().copied())?;
            if let Err(error) = sink.push_row(&mut txn, row).await {
                sink.resolve_earliest_error(&mut txn, Err(error)).await?;
            }
        }
        let count = sink.finish(&mut txn).await?;
        txn.commit().await?;
        Ok(count)
    }
}
