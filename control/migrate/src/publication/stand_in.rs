//! The stream may have changes under a name that the target no longer has. These stop a subscription, but it skips them
//! once a table that it does not include has that name and all the columns.

use sextant_client::quote_literal;

use crate::error::Result;
use crate::migration::Migration;
use crate::server::{RELATIONS, Server};

/// The note with the schema, the name and the columns of each published table, in JSON.
pub(super) const COLUMNS: &str = "publication.columns";
/// The column by which a stand-in is recognized.
const MARK: &str = "sextant_migrate_stand_in";

impl Server {
    pub(super) async fn note_columns(&mut self) -> Result<()> {
        let sql = format!(
            "SELECT coalesce(json_agg(json_build_array(n.nspname, c.relname, coalesce(a.names, '[]'))), '[]')
             FROM {RELATIONS} JOIN ({}) e ON e.prrelid = c.oid LEFT JOIN (
                 SELECT attrelid, json_agg(attname) AS names FROM pg_attribute
                 WHERE attnum > 0 AND NOT attisdropped GROUP BY attrelid) a ON a.attrelid = c.oid",
            self.entries()
        );
        let tables = self.row(&sql).await?;
        self.journal_set(COLUMNS, tables.text(0)).await
    }

    /// Drops the stand-ins, once the subscription has passed all changes under their names.
    pub(crate) async fn drop_stand_ins(&mut self) -> Result<()> {
        let is_stand_in = format!("c.oid IN (SELECT attrelid FROM pg_attribute WHERE attname = '{MARK}')");
        for table in self.relation_names(&is_stand_in).await? {
            self.run_with_short_locks(&format!("DROP TABLE {table}")).await?;
        }
        Ok(())
    }
}

impl Migration<'_> {
    pub(super) async fn create_stand_ins(&mut self) -> Result<()> {
        let Some(tables) = self.source.journal_get(COLUMNS).await? else { return Ok(()) };
        let sql = format!(
            "SELECT format('CREATE TABLE %I.%I ({MARK} int%s)', n.nspname, t.noted ->> 1,
                           (SELECT string_agg(format(', %I text', a.name), '') FROM json_array_elements_text(t.noted -> 2) a (name)))
             FROM json_array_elements({}::json) t (noted) JOIN pg_namespace n ON n.nspname = t.noted ->> 0
             WHERE to_regclass(format('%I.%I', n.nspname, t.noted ->> 1)) IS NULL",
            quote_literal(&tables)
        );
        for create in self.target.column(&sql).await? {
            self.target.query(&create).await?;
        }
        Ok(())
    }
}
