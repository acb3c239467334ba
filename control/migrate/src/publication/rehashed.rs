//! Finds the partitioned tables whose rows the two databases may put into different hash partitions. These are published
//! through their roots, so that the subscriber chooses the partitions.

use std::collections::BTreeSet;

use crate::error::Result;
use crate::migration::Migration;
use crate::server::{NAME, RELATIONS, Server};

/// The types that every format of Sextant hashes as PostgreSQL does.
const ALWAYS_ALIKE: &str = "int2,int4,int8,bytea,date,timestamp,timestamptz,text,varchar";
const ALIKE_SINCE_FORMAT_26: &str =
    "bool,float4,float8,numeric,uuid,time,timetz,interval,inet,cidr,macaddr,bpchar,name,jsonb";
/// The types whose hashes depend on the database's encoding.
const ENCODED: &str = "text,varchar,bpchar,name,jsonb";
/// Answers true in PostgreSQL, and in a volume whose new tables hash as in format 26.
const PROBE: &str = "CREATE TEMPORARY TABLE sextant_migrate_hash (k uuid) PARTITION BY HASH (k);
    SELECT satisfies_hash_partition('pg_temp.sextant_migrate_hash'::regclass, 65536, 36867, md5('')::uuid)";

impl Server {
    /// Returns the roots above a hash key that is not of `types`, and those that are published as roots already.
    async fn roots_hashed_without(&mut self, types: &str, has_same_encoding: bool) -> Result<Vec<String>> {
        self.column(&format!(
            "SELECT {NAME} FROM {RELATIONS} WHERE c.relkind = 'p' AND c.oid IN (SELECT pg_partition_root(k.partrelid)::oid
             FROM (SELECT partrelid, unnest(partattrs::int2[]) AS attnum FROM pg_partitioned_table WHERE partstrat = 'h') k
             LEFT JOIN pg_attribute a ON a.attrelid = k.partrelid AND a.attnum = k.attnum
             LEFT JOIN (SELECT oid, coalesce(nullif(typbasetype, 0), oid)::regtype AS base FROM pg_type) t ON t.oid = a.atttypid
             LEFT JOIN pg_collation o ON o.oid = a.attcollation
             WHERE t.base IS NULL OR NOT o.collisdeterministic OR t.base <> ALL ('{{{types}}}'::regtype[])
                OR (NOT {has_same_encoding} AND t.base = ANY ('{{{ENCODED}}}'::regtype[]))
             UNION SELECT prrelid FROM ({}) e)",
            self.entries()
        ))
        .await
    }

    async fn hashes_as_postgres(&mut self) -> Result<bool> {
        if !self.is_sextant().await? {
            return Ok(true);
        }
        self.query("BEGIN").await?;
        let answer = self.attempt(PROBE).await?;
        self.query("ROLLBACK").await?;
        Ok(answer.is_ok_and(|rows| rows.first().is_some_and(|row| row.flag(0))))
    }
}

impl Migration<'_> {
    /// Tells both sides which tables are rehashed, in either direction.
    pub(crate) async fn find_rehashed_tables(&mut self) -> Result<()> {
        let mut rehashed = self.roots_hashed_without(ALWAYS_ALIKE).await?;
        // The tables of a source that is Sextant may be older than its format, unless a migration created them.
        if !rehashed.is_empty()
            && (!self.source.is_sextant().await? || !self.target.is_sextant().await?)
            && self.source.hashes_as_postgres().await?
            && self.target.hashes_as_postgres().await?
        {
            rehashed = self.roots_hashed_without(&format!("{ALWAYS_ALIKE},{ALIKE_SINCE_FORMAT_26}")).await?;
        }
        self.source.rehashed.clone_from(&rehashed);
        self.target.rehashed = rehashed;
        Ok(())
    }

    async fn roots_hashed_without(&mut self, types: &str) -> Result<BTreeSet<String>> {
        let is_utf8 = "current_setting('server_encoding') IN ('UTF8', 'SQL_ASCII')";
        let has_same_encoding = self.source.is_true(is_utf8).await? && self.target.is_true(is_utf8).await?;
        let in_source = self.source.roots_hashed_without(types, has_same_encoding).await?;
        let in_target = self.target.roots_hashed_without(types, has_same_encoding).await?;
        Ok(in_source.into_iter().chain(in_target).collect())
    }
}
