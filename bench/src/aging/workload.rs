//! The tables of the aging benchmark, and the transactions that replace their rows. They are deterministic, so
//! all systems end with the same rows.

use tokio_postgres::Error;

use crate::workload::ConnectionParams;
use crate::{BenchError, sql};

pub(super) const TABLES: [&str; 3] = ["queue", "sessions", "ledger"];
/// The number of rows that one transaction replaces.
const BATCH: i64 = 100;
/// One in this many transactions is rolled back before it is repeated.
const ROLLBACK_EVERY: i64 = 10;
/// A prime above any number of rows, by which consecutive ids are scattered over the users.
const SCATTER: i64 = 4_294_967_311;

const CREATE: &str = "CREATE TABLE queue (id bigint, state text, payload text);
    CREATE TABLE sessions (token text, user_id bigint, expires bigint, data text);
    CREATE TABLE ledger (id bigint, account bigint, amount numeric(12, 2), note text)";
const INDEXES: &str = "ALTER TABLE queue ADD PRIMARY KEY (id); CREATE INDEX ON queue (state, id);
    ALTER TABLE sessions ADD PRIMARY KEY (token); CREATE INDEX ON sessions (user_id);
    CREATE INDEX ON sessions (expires);
    ALTER TABLE ledger ADD PRIMARY KEY (id); CREATE INDEX ON ledger (account, id)";

#[derive(Clone, Copy)]
pub(super) struct Workload {
    /// The number of rows that each table starts with, and that a turn replaces.
    pub(super) rows: i64,
}

impl Workload {
    pub(super) fn new(rows: u32) -> Result<Workload, BenchError> {
        let rows = i64::from(rows);
        if !(BATCH..=10_000_000).contains(&rows) || rows % BATCH != 0 {
            return Err(BenchError::Usage(format!("--rows must be a multiple of {BATCH}, up to 10,000,000")));
        }
        Ok(Workload { rows })
    }

    /// Returns the statements that create and load the tables.
    pub(super) fn create(self) -> String {
        format!("{CREATE}; {}; {INDEXES}; ANALYZE", self.inserts(0, self.rows - 1).join("; "))
    }

    /// Returns an expression for the user of id `g`. Each turn visits the users in another order, so sessions have
    /// different lifetimes.
    fn user(self) -> String {
        format!("(g * {SCATTER} + (g / {0}) * (g / {0}) * 7919) % {0}", self.rows)
    }

    fn inserts(self, first: i64, last: i64) -> [String; 3] {
        let (ids, user) = (format!("generate_series({first}::bigint, {last}) g"), self.user());
        let text = "repeat(md5(g::text), 1 + (g % 7)::int)";
        [
            format!("INSERT INTO queue SELECT g, 'ready', {text} FROM {ids}"),
            format!("INSERT INTO sessions SELECT md5(g::text), {user}, g, {text} FROM {ids}"),
            format!("INSERT INTO ledger SELECT g, {user} / 50, g % 9973 / 100.0, {text} FROM {ids}"),
        ]
    }

    /// Returns a transaction for each table, which adds the batch of ids from `first` on.
    fn transactions(self, first: i64) -> [String; 3] {
        let (last, user, rows) = (first + BATCH - 1, self.user(), self.rows);
        let [enqueue, log_in, book] = self.inserts(first, last);
        let users = |shift: i64| {
            format!(
                "ARRAY(SELECT ({user} + {shift}) % {rows} FROM generate_series({first}::bigint, {last}) g)"
            )
        };
        [
            format!(
                "{enqueue}; DELETE FROM queue WHERE state = 'running';
                 UPDATE queue SET state = 'running' WHERE id = ANY (ARRAY(
                    SELECT id FROM queue WHERE state = 'ready' ORDER BY id LIMIT {BATCH} FOR UPDATE SKIP LOCKED))"
            ),
            format!(
                "DELETE FROM sessions WHERE user_id = ANY ({}); {log_in};
                 UPDATE sessions SET expires = {last}, data = data || 'seen' WHERE user_id = ANY ({})",
                users(0),
                users(first / BATCH)
            ),
            // Retention spares one entry in a hundred, which leaves old pages nearly empty.
            format!(
                "{book}; DELETE FROM ledger WHERE id BETWEEN {} AND {} AND id % 100 <> 0",
                first - rows,
                last - rows
            ),
        ]
    }

    /// Replaces the rows of all tables once, and returns the number of transactions.
    pub(super) async fn turn(self, target: &ConnectionParams, turn: u32) -> Result<u32, Error> {
        let (client, start, mut count) = (sql::connect(target).await?, i64::from(turn) * self.rows, 0);
        for first in (start..start + self.rows).step_by(BATCH as usize) {
            let ends: &[&str] =
                if first / BATCH % ROLLBACK_EVERY == 0 { &["ROLLBACK", "COMMIT"] } else { &["COMMIT"] };
            for statements in self.transactions(first) {
                for end in ends {
                    client.batch_execute(&format!("BEGIN; {statements}; {end}")).await?;
                    count += 1;
                }
            }
        }
        Ok(count)
    }
}

/// Returns statements that load the present rows into new tables, as the restore of a dump would.
pub(super) fn copy_to_schema(schema: &str) -> String {
    let copies = TABLES.map(|name| format!("INSERT INTO {name} TABLE public.{name}")).join("; ");
    format!("CREATE SCHEMA {schema}; SET search_path = {schema}; {CREATE}; {copies}; {INDEXES}")
}

/// Returns a query for the row counts and checksums of all tables.
pub(super) fn checksum() -> String {
    let hash = "('x' || left(md5(t::text), 8))::bit(32)::int";
    let sums = TABLES.map(|name| format!("(SELECT count(*) || '/' || sum({hash}) FROM {name} t)"));
    format!("SELECT concat_ws(' ', {})", sums.join(", "))
}
