//! Replica identities: the columns by which a subscriber finds the row of an update or a deletion.

use std::collections::BTreeSet;

use super::tables::{Identity, Table};
use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::journal::note_sql;
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::postgis::CARRIED_TABLES;
use crate::server::{NAME, OF_EXTENSION, OF_USER, RELATIONS, Server};

/// Selects the indexes that have a generated column in their key.
const GENERATED_KEYS: &str =
    "SELECT g.indexrelid FROM pg_index g JOIN pg_attribute a ON a.attrelid = g.indrelid
    WHERE a.attgenerated <> '' AND a.attnum = ANY ((g.indkey::int2[])[0:g.indnkeyatts - 1])";

/// Returns whether the finding for an identity is an obstacle, its kind and its text.
fn finding(identity: Identity, sets_full: bool) -> Option<(bool, &'static str, &'static str)> {
    Some(match identity {
        Identity::Usable => return None,
        Identity::Missing if sets_full => (
            false,
            "no_replica_identity",
            "it has no replica identity, so it is set to FULL until the migration ends. Each update and deletion may then scan the table in the target",
        ),
        Identity::Missing => (
            true,
            "no_replica_identity",
            "it has no replica identity that can be published, so its updates and deletions could not be replicated. \
             Use a primary key that is not deferrable and has no generated column, or pass --replica-identity-full",
        ),
        Identity::Virtual => (
            true,
            "no_replica_identity",
            "it has a virtual generated column, so the source would refuse its updates and deletions with REPLICA IDENTITY FULL. \
             Give it a primary key and the default replica identity",
        ),
        Identity::NotShared => (
            true,
            "hash_partitions",
            "the two databases hash its partition key differently, so its rows are replicated through this table. \
             It needs a primary key, and all partitions must be logged and have that key as their replica identity",
        ),
    })
}

impl Server {
    /// Returns two conditions on the table `c`: its whole replica identity is sent, and it has a column that rules out FULL.
    pub(super) async fn identity_conditions(&mut self) -> Result<(String, &'static str)> {
        let (is_sent, has_virtual_column) = match self.sends_generated_columns().await? {
            true => (
                "true".to_owned(),
                "c.oid IN (SELECT attrelid FROM pg_attribute WHERE attgenerated = 'v' AND NOT attisdropped)",
            ),
            false => (format!("indexrelid NOT IN ({GENERATED_KEYS})"), "false"),
        };
        let has = |key| {
            format!(
                "c.oid IN (SELECT indrelid FROM pg_index WHERE {key} AND indimmediate AND indisvalid AND {is_sent})"
            )
        };
        let is_identified = format!(
            "CASE c.relreplident WHEN 'd' THEN {} WHEN 'i' THEN {} WHEN 'f' THEN NOT {has_virtual_column} ELSE false END",
            has("indisprimary"),
            has("indisreplident")
        );
        Ok((is_identified, has_virtual_column))
    }

    /// Sets REPLICA IDENTITY FULL. The same transaction notes what the table had: its letter, or the OID of its index.
    pub(super) async fn set_full_identities(&mut self, tables: &BTreeSet<&str>) -> Result<()> {
        let sql = format!(
            "SELECT {NAME}, c.oid, coalesce(i.indexrelid::text, c.relreplident::text)
             FROM {RELATIONS} LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisreplident
             WHERE {OF_USER} AND c.relkind = 'r' AND c.relreplident <> 'f'"
        );
        let mut changes = Vec::new();
        for row in self.query(&sql).await?.iter().filter(|row| tables.contains(row.text(0))) {
            let (table, note) = (row.text(0), note_sql(&format!("identity {}", row.text(1)), row.text(2))?);
            changes
                .push((table.to_owned(), format!("ALTER TABLE ONLY {table} REPLICA IDENTITY FULL; {note}")));
        }
        self.ensure_own_schema().await?;
        self.alter_tables(&changes, "").await
    }

    /// Undoes `set_full_identities`, except where a publication that was created since then depends on it.
    pub(crate) async fn restore_replica_identities(&mut self) -> Result<()> {
        let sql = format!(
            "SELECT {NAME}, note.oid::regprocedure,
                    CASE WHEN i.oid IS NOT NULL THEN format('USING INDEX %I', i.relname) WHEN note.had = 'n' THEN 'NOTHING' ELSE 'DEFAULT' END
             FROM {RELATIONS}
             JOIN (SELECT oid, proname::text, obj_description(oid, 'pg_proc') AS had FROM pg_proc
                   WHERE pronamespace = to_regnamespace('sextant_migrate')) note ON note.proname = 'note identity ' || c.oid
             LEFT JOIN pg_class i ON i.oid::text = note.had
             WHERE c.relreplident = 'f' AND NOT EXISTS (
                 SELECT FROM pg_publication p JOIN pg_publication_tables t ON t.pubname = p.pubname
                 WHERE t.schemaname = n.nspname AND t.tablename = c.relname AND (p.pubupdate OR p.pubdelete)
                   AND (p.oid > note.oid OR starts_with(p.pubname, 'sextant_migrate')))"
        );
        let rows = self.query(&sql).await?;
        let changes = rows.iter().map(|row| {
            let (table, note, identity) = (row.text(0), row.text(1), row.text(2));
            (
                table.to_owned(),
                format!("ALTER TABLE ONLY {table} REPLICA IDENTITY {identity}; DROP FUNCTION {note}"),
            )
        });
        self.alter_tables(&changes.collect::<Vec<_>>(), "").await
    }

    /// Reports those of `tables` that lack an identity, or that this user cannot publish and copy.
    pub(super) async fn check_tables(
        &mut self,
        tables: &[Table],
        start: &StartOptions,
        report: &mut CheckReport,
    ) -> Result<()> {
        let doubtful = format!(
            "SELECT c.oid FROM {RELATIONS} WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND (row_security_active(c.oid)
             OR NOT (pg_has_role(c.relowner, 'USAGE') AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')))"
        );
        let doubtful: BTreeSet<String> = self.column(&doubtful).await?.into_iter().collect();
        for Table { oid, name, identity, .. } in tables {
            if let Some((is_obstacle, kind, problem)) = finding(*identity, start.replica_identity_full) {
                report.add(is_obstacle, kind, format!("TABLE {name}"), problem);
            }
            let trial = format!(
                "SELECT * FROM ONLY {name} LIMIT 0; CREATE PUBLICATION sextant_migrate FOR TABLE ONLY {name}"
            );
            if doubtful.contains(oid)
                && let Some(refusal) = self.try_rolled_back(&trial).await?
            {
                let problem = format!(
                    "it cannot be published and copied: {refusal}. The user must be a member of its owner's role, and see all its rows"
                );
                report.add(true, "privileges", format!("TABLE {name}"), problem);
            }
        }
        Ok(())
    }

    /// Returns one of `tables` whose rows this server could not find as a subscriber, with the reason. PostgreSQL uses its
    /// own key if it has one, and otherwise the equality of all columns.
    pub(super) async fn table_with_unfindable_rows(
        &mut self,
        tables: &[Table],
    ) -> Result<Option<(String, String)>> {
        if self.is_sextant().await? {
            return Ok(None);
        }
        let sql = format!(
            "SELECT {NAME}, k.indexrelid IS NOT NULL FROM {RELATIONS}
             LEFT JOIN (SELECT DISTINCT ON (indrelid) indrelid, indexrelid FROM pg_index WHERE (indisreplident OR indisprimary) AND indimmediate
                        ORDER BY indrelid, indisreplident DESC) k ON k.indrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND c.relnatts > 0 AND (k.indexrelid IS NULL OR k.indexrelid IN ({GENERATED_KEYS}))
             ORDER BY 1"
        );
        let names: BTreeSet<&str> = tables.iter().map(|table| table.name.as_str()).collect();
        for row in self.query(&sql).await?.iter().filter(|row| names.contains(row.text(0))) {
            let problem = match row.flag(1) {
                true => Some("its key has a generated column, which is not sent".to_owned()),
                false => {
                    self.try_rolled_back(&format!("SELECT DISTINCT * FROM ONLY {} LIMIT 0", row.text(0)))
                        .await?
                }
            };
            if let Some(problem) = problem {
                return Ok(Some((row.text(0).to_owned(), problem)));
            }
        }
        Ok(None)
    }
}

impl Migration<'_> {
    /// Reports what keeps the source's tables from being published.
    pub(crate) async fn check_identities(
        &mut self,
        start: &StartOptions,
        report: &mut CheckReport,
    ) -> Result<()> {
        let tables = self.source.tables().await?;
        self.source.check_tables(&tables, start, report).await?;
        if let Some((table, problem)) = self.source.table_with_unfindable_rows(&tables).await? {
            let problem =
                format!("it rules out --way-back, because the source could not find its rows: {problem}");
            report.add(false, "way_back", format!("TABLE {table}"), problem);
        }
        let of_extensions = format!(
            "SELECT format('TABLE %I.%I', n.nspname, c.relname) FROM {RELATIONS} WHERE {OF_USER} AND c.relkind = 'r' AND {OF_EXTENSION}
             AND c.oid NOT IN ({CARRIED_TABLES})
             AND c.oid NOT IN (SELECT objid FROM pg_depend d JOIN pg_extension x ON x.oid = d.refobjid WHERE x.extname = 'pg_cron') ORDER BY 1"
        );
        for table in self.source.column(&of_extensions).await? {
            report.add(
                !start.skip_unsupported,
                "unsupported",
                table,
                "it belongs to an extension, so its rows do not move",
            );
        }
        self.source.check_slot_name(report).await?;
        self.source.check_guard(report).await
    }

    /// Fails unless the target can publish the updates and deletions of all its tables, and the source can apply them.
    pub(crate) async fn require_identities_for_way_back(&mut self) -> Result<()> {
        let tables = self.target.tables().await?;
        let names = format!("SELECT {NAME} FROM {RELATIONS} WHERE {OF_USER} AND c.relkind IN ('r', 'p')");
        let in_source = BTreeSet::from_iter(self.source.column(&names).await?);
        if let Some(Table { name, .. }) = tables.iter().find(|table| !in_source.contains(&table.name)) {
            return refused(format!(
                "only the target has the table {name}, but the way back replicates all tables. Move it to another database, or leave out --way-back"
            ));
        }
        if let Some((table, problem)) = self.source.table_with_unfindable_rows(&tables).await? {
            return refused(format!(
                "the source could not find the rows of {table} on the way back: {problem}. Give the table a primary key of plain columns on both sides"
            ));
        }
        match tables.iter().find(|table| table.identity != Identity::Usable) {
            Some(Table { name, .. }) => refused(format!(
                "the table {name} has no replica identity in the target, which the way back needs"
            )),
            None => Ok(()),
        }
    }
}
