//! Refuses INSERT, UPDATE, DELETE and MERGE on a system relation, and names the statements that make such changes.

use sextant_catalog::query_layer::FIRST_SYSTEM_VIEW_OID;
use sextant_parser::ast::ObjectName;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Binder;

/// Returns the statements that change what a system relation shows.
fn alternative(relation: &str) -> &'static str {
    match relation {
        "pg_attrdef" => "ALTER TABLE ... ALTER COLUMN ... SET DEFAULT or DROP DEFAULT",
        "pg_attribute" => "ALTER TABLE ... ALTER COLUMN or RENAME COLUMN",
        "pg_auth_members" => "GRANT or REVOKE",
        "pg_authid" => "CREATE ROLE, ALTER ROLE or DROP ROLE",
        "pg_cast" => "CREATE CAST or DROP CAST",
        "pg_class" => "ALTER TABLE, ALTER INDEX or ANALYZE",
        "pg_constraint" => "ALTER TABLE ... ADD, ALTER, VALIDATE or DROP CONSTRAINT",
        "pg_database" => "ALTER DATABASE",
        "pg_description" | "pg_shdescription" => "COMMENT",
        "pg_enum" => "ALTER TYPE ... ADD VALUE or RENAME VALUE, or a new type to remove a value",
        "pg_extension" => "CREATE EXTENSION, ALTER EXTENSION or DROP EXTENSION",
        "pg_index" => "CREATE INDEX, REINDEX or DROP INDEX",
        "pg_largeobject" | "pg_largeobject_metadata" => "the functions for large objects, such as lo_unlink",
        "pg_namespace" => "ALTER SCHEMA",
        "pg_proc" => "ALTER FUNCTION or CREATE OR REPLACE FUNCTION",
        "pg_settings" => "SET or set_config()",
        "pg_trigger" => "ALTER TABLE ... ENABLE TRIGGER or DISABLE TRIGGER",
        "pg_type" => "ALTER TYPE or ALTER DOMAIN",
        _ => "the CREATE, ALTER or DROP statement for the object",
    }
}

impl Binder<'_> {
    /// Fails with 42501 if the target of a statement is a system relation.
    pub(super) fn refuse_catalog_write(&self, target: &ObjectName) -> SqlResult<()> {
        let target = self.local_relation_name(target)?;
        let Some(relation) = self.system_relation(target) else { return Ok(()) };
        let name = relation.name;
        if self.session.is_some() && relation.oid < FIRST_SYSTEM_VIEW_OID {
            return Err(SqlError::new(
                sqlstate::INSUFFICIENT_PRIVILEGE,
                format!("permission denied for table {name}"),
            ));
        }
        let message = format!("permission denied: \"{name}\" is a system catalog");
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .hint(format!("Use {}.", alternative(name))))
    }
}
