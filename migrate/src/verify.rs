//! Compares the tables of both databases at one position of the source's log. The subscription is held at that position only until
//! the target has taken its snapshot, so writes and replication go on during the comparison.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use sextant_client::ConnectionMode;

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::{OF_USER, RELATIONS, Server};

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Contents {
    Read { rows: u64, checksum: String },
    Unreadable { error: String },
}

#[derive(Debug, Serialize)]
pub struct Comparison {
    pub table: String,
    pub is_equal: bool,
    pub source: Contents,
    pub target: Contents,
}

#[derive(Debug, Serialize)]
pub struct VerifyReport {
    pub is_equal: bool,
    pub tables: Vec<Comparison>,
}

/// Counts a table's rows and adds up their hashes, so that their order does not matter.
async fn contents(server: &mut Server, table: &str, columns: &str) -> Result<Contents> {
    let hash = format!("('x' || left(md5(convert_to(ROW({columns})::text, 'UTF8')), 15))::bit(60)::int8");
    Ok(
        match server
            .attempt(&format!("SELECT count(*), coalesce(sum({hash}), 0) FROM {table}"))
            .await?
            .as_deref()
        {
            Ok([row]) => Contents::Read {
                rows: row.text(0).parse().unwrap_or_default(),
                checksum: row.text(1).to_owned(),
            },
            other => Contents::Unreadable { error: other.err().cloned().unwrap_or_default() },
        },
    )
}

impl Migration<'_> {
    pub(super) async fn verify(&mut self) -> Result<VerifyReport> {
        let mut source = self.take_snapshots().await?;
        // A partitioned table is compared as a whole, because its rows may be in other hash partitions.
        let sql = format!(
            "SELECT format('%I.%I', n.nspname, c.relname), CASE c.relkind WHEN 'r' THEN 'ONLY' END,
                    (SELECT string_agg(format('%I', attname), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)
             FROM {RELATIONS} WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence = 'p'"
        );
        // A table that only one side has is unreadable on the other.
        let all = self.target.query(&sql).await?.into_iter().chain(source.query(&sql).await?);
        let (listed, mut tables) =
            (all.map(|row| (row.text(0).to_owned(), row)).collect::<BTreeMap<_, _>>(), Vec::new());
        for (table, row) in &listed {
            let (scanned, columns) = (&format!("{} {table}", row.text(1)), row.text(2));
            self.progress.report(&format!(
                "comparing {table}, table {} of {}",
                tables.len() + 1,
                listed.len()
            ));
            let (source, target) = tokio::try_join!(
                contents(&mut source, scanned, columns),
                contents(&mut self.target, scanned, columns)
            )?;
            tables.push(Comparison {
                table: table.to_owned(),
                is_equal: source == target && matches!(source, Contents::Read { .. }),
                source,
                target,
            });
        }
        source.close().await;
        Ok(VerifyReport { is_equal: tables.iter().all(|one| one.is_equal), tables })
    }

    /// Starts a transaction in the target, and one in the source on the returned connection. Both see the same commits.
    async fn take_snapshots(&mut self) -> Result<Server> {
        const SNAPSHOT: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT 1";
        let (name, is_following) = (self.name(), self.target.subscription(&self.name()).await? == Some(true));
        if is_following {
            if self.subscribed_tables().await?.iter().any(|(_, is_copied)| !is_copied) {
                return refused("the target is still copying tables. `sextant migrate start` waits for that");
            }
            // PostgreSQL does not show why a subscription fails, so the wait for it is limited.
            let limit = (!self.target.is_sextant().await?).then_some(Duration::from_secs(30));
            self.catch_up(limit).await?;
        }
        // Without a subscription that can be held, the result is meaningful only while nothing is written.
        if !is_following || !self.target.is_sextant().await? {
            let mut source = self.source.again(ConnectionMode::Sql).await?;
            source.query(SNAPSHOT).await?;
            return self.target.query(SNAPSHOT).await.map(|_| source);
        }
        let (mut holder, mut source) = (
            self.target.again(ConnectionMode::Sql).await?,
            self.source.again(ConnectionMode::Replication).await?,
        );
        holder.query(&format!("BEGIN; SELECT sextant_hold_subscription('{name}', '0/0')")).await?;
        self.progress.report("waiting for the source's open transactions to end");
        let position = source.begin_at_known_position().await?;
        holder
            .query(&format!("SELECT sextant_hold_subscription('{name}', '0/0'::pg_lsn + {})", position.0))
            .await?;
        self.target.query(SNAPSHOT).await?;
        holder.query("COMMIT").await?;
        holder.close().await;
        Ok(source)
    }
}
