//! The schema for a migration's own objects, and the durable notes in it.
//!
//! A note is the comment of a function. The rows of a table would reach the consumers of the user's own publications,
//! and stop each subscriber that lacks the table.

use sextant_client::{quote_identifier, quote_literal};

use crate::error::{Result, refused};
use crate::server::Server;

/// The servers truncate longer names.
const NAME_BYTES_MAX: usize = 63;

fn function_name(key: &str) -> Result<String> {
    match format!("note {key}") {
        name if name.len() > NAME_BYTES_MAX => refused(format!("the journal's key {key} is too long")),
        name => Ok(name),
    }
}

fn function(key: &str) -> Result<String> {
    Ok(format!("sextant_migrate.{}()", quote_identifier(&function_name(key)?)))
}

/// Returns the statements that write a note, given that the schema exists.
pub(crate) fn note_sql(key: &str, value: &str) -> Result<String> {
    let (function, value) = (function(key)?, quote_literal(value));
    Ok(format!(
        "CREATE OR REPLACE FUNCTION {function} RETURNS int LANGUAGE sql AS 'SELECT 0'; COMMENT ON FUNCTION {function} IS {value}"
    ))
}

impl Server {
    /// Returns whether the schema exists. Fails if its owner could gain this user's rights through it.
    pub(crate) async fn has_own_schema(&mut self) -> Result<bool> {
        let sql =
            "SELECT pg_get_userbyid(nspowner), pg_has_role(pg_get_userbyid(nspowner), current_user, 'MEMBER')
                   FROM pg_namespace WHERE nspname = 'sextant_migrate'";
        match self.query(sql).await?.first() {
            Some(owner) if !owner.flag(1) => refused(format!(
                "{}: the schema sextant_migrate belongs to {}. Connect as that user, or rename the schema if no migration created it",
                self.side(),
                owner.text(0)
            )),
            found => Ok(found.is_some()),
        }
    }

    /// Creates the schema, in which no other role has a privilege.
    pub(crate) async fn ensure_own_schema(&mut self) -> Result<()> {
        if self.has_own_schema().await? {
            return Ok(());
        }
        let by_default = "SELECT DISTINCT format(', %I', r.rolname) FROM pg_default_acl d, aclexplode(d.defaclacl) a, pg_roles r
                          WHERE d.defaclobjtype = 'n' AND r.oid = a.grantee AND r.rolname <> current_user";
        let grantees = self.column(by_default).await?.concat();
        let sql = format!(
            "CREATE SCHEMA sextant_migrate; REVOKE ALL ON SCHEMA sextant_migrate FROM PUBLIC{grantees}"
        );
        self.query(&sql).await.map(drop)
    }

    /// Drops the schema with all notes. No transaction may be open.
    pub(crate) async fn drop_own_schema(&mut self) -> Result<()> {
        if self.has_own_schema().await? {
            self.run_with_short_locks("DROP SCHEMA sextant_migrate CASCADE").await?;
        }
        Ok(())
    }

    pub(crate) async fn journal_get(&mut self, key: &str) -> Result<Option<String>> {
        let sql = format!(
            "SELECT obj_description(p.oid, 'pg_proc') FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
             WHERE n.nspname = 'sextant_migrate' AND p.proname = {}",
            quote_literal(&function_name(key)?)
        );
        Ok(self.column(&sql).await?.pop())
    }

    /// Writes a note, in the open transaction if there is one. Every user of the database can read it.
    pub(crate) async fn journal_set(&mut self, key: &str, value: &str) -> Result<()> {
        self.ensure_own_schema().await?;
        self.query(&note_sql(key, value)?).await.map(drop)
    }

    pub(crate) async fn journal_remove(&mut self, key: &str) -> Result<()> {
        if self.journal_get(key).await?.is_some() {
            self.query(&format!("DROP FUNCTION {}", function(key)?)).await?;
        }
        Ok(())
    }
}
