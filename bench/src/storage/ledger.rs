//! A table of any size, whose checksum the client predicts from the statements that it has sent.

use crate::BenchError;
use crate::sql::{self, with_client};
use crate::workload::ConnectionParams;

/// The text of row `g`. It is compressible, and four rows fill a page.
const BODY: &str = "repeat(md5(g::text), 55)";
const ROWS_PER_MIB: i64 = 512;
const ROWS_PER_UPDATE: usize = 20;

/// The number of rows, the sum of the hashes of their texts, and the sum of ID times update count.
type Checksum = [i64; 3];

pub(super) struct Ledger {
    rows: i64,
    /// The sum of the IDs of all row updates.
    updated: i64,
    /// The sum of the hashes of all texts, computed without the table.
    hashes: i64,
    random: fastrand::Rng,
}

impl Ledger {
    /// Creates the table with at least `mib` MiB of pages.
    pub(super) fn load(target: &ConnectionParams, mib: u32) -> Result<Ledger, BenchError> {
        let rows = i64::from(mib.max(1)) * ROWS_PER_MIB;
        let hashes = with_client(target, "cannot load the ledger", async |client| {
            client
                .batch_execute("CREATE TABLE ledger (id bigint PRIMARY KEY, updates int, body text)")
                .await?;
            sql::fill(client, rows, |series| format!("INSERT INTO ledger SELECT g, 0, {BODY} FROM {series}"))
                .await?;
            let sum = format!("SELECT sum(hashtext({BODY}) # g::int) FROM generate_series(0, {rows} - 1) g");
            client.query_one(&sum, &[]).await?.try_get(0)
        })?;
        Ok(Ledger { rows, updated: 0, hashes, random: fastrand::Rng::with_seed(1) })
    }

    /// Makes `count` small changes to rows all over the table.
    pub(super) fn update(&mut self, target: &ConnectionParams, count: usize) -> Result<(), BenchError> {
        with_client(target, "cannot update the ledger", async |client| {
            let update =
                client.prepare("UPDATE ledger SET updates = updates + 1 WHERE id = ANY ($1)").await?;
            for _ in 0..count.div_ceil(ROWS_PER_UPDATE) {
                let mut ids: Vec<i64> = (0..ROWS_PER_UPDATE).map(|_| self.random.i64(0..self.rows)).collect();
                ids.sort_unstable();
                ids.dedup();
                client.execute(&update, &[&ids]).await?;
                self.updated += ids.iter().sum::<i64>();
            }
            Ok(())
        })
    }

    /// Reads the whole table, and fails unless it has the predicted checksum.
    pub(super) fn check(&self, target: &ConnectionParams) -> Result<(), BenchError> {
        let found: Checksum = with_client(target, "cannot read the ledger", async |client| {
            let sums =
                "SELECT count(*), sum(hashtext(body) # id::int), sum(id * updates)::bigint FROM ledger";
            let row = client.query_one(sums, &[]).await?;
            Ok([row.try_get(0)?, row.try_get(1)?, row.try_get(2)?])
        })?;
        let expected = [self.rows, self.hashes, self.updated];
        if found != expected {
            return Err(BenchError::Peer(format!("the ledger's checksum is {found:?}, not {expected:?}")));
        }
        Ok(())
    }
}
