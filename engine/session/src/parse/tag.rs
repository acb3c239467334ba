//! Command tags: PostgreSQL's names for statements.

use sextant_parser::ast::{CreateTableSource, ObjectKind, Statement};

/// Returns the command tag of a DDL statement, such as `CREATE TABLE`. Returns `None` for a few uncommon statements that fire no
/// event triggers.
pub fn ddl_command_tag(statement: &Statement) -> Option<String> {
    use Statement as S;
    let words = match statement {
        S::CreateTable(_) => "CREATE TABLE",
        S::CreateTableAs(create) if create.materialized_view => "CREATE MATERIALIZED VIEW",
        // The query of SELECT INTO has no text of its own.
        S::CreateTableAs(create) if matches!(&create.source, CreateTableSource::Query(_, text) if text.0.is_empty()) => {
            "SELECT INTO"
        }
        S::CreateTableAs(_) => "CREATE TABLE AS",
        S::CreateIndex(_) => "CREATE INDEX",
        S::CreateSequence(_) => "CREATE SEQUENCE",
        S::AlterSequence(_) => "ALTER SEQUENCE",
        S::CreateSchema(_) => "CREATE SCHEMA",
        S::CreateView(_) => "CREATE VIEW",
        S::CreateFunction(create) if create.procedure => "CREATE PROCEDURE",
        S::CreateFunction(_) => "CREATE FUNCTION",
        S::AlterFunction(_) => "ALTER FUNCTION",
        S::CreateAggregate(_) => "CREATE AGGREGATE",
        S::CreateOperator(_) => "CREATE OPERATOR",
        S::AlterOperator(_) => "ALTER OPERATOR",
        S::CreateCast(_) => "CREATE CAST",
        S::CreateRule(_) => "CREATE RULE",
        S::CreateTrigger(_) => "CREATE TRIGGER",
        S::CreateType(_) => "CREATE TYPE",
        S::AlterEnum(_) | S::AlterCompositeType(_) => "ALTER TYPE",
        S::CreateDomain(_) => "CREATE DOMAIN",
        S::AlterDomain(_) => "ALTER DOMAIN",
        S::CreatePolicy(_) => "CREATE POLICY",
        S::AlterPolicy(_) => "ALTER POLICY",
        S::CreateExtension(_) => "CREATE EXTENSION",
        S::AlterExtension(_) => "ALTER EXTENSION",
        S::CreatePublication(_) => "CREATE PUBLICATION",
        S::AlterPublication(_) => "ALTER PUBLICATION",
        S::CreateSubscription(_) => "CREATE SUBSCRIPTION",
        S::AlterSubscription(_) => "ALTER SUBSCRIPTION",
        S::CreateStatistics(_) => "CREATE STATISTICS",
        S::AlterStatistics(_) => "ALTER STATISTICS",
        S::CreateCollation(_) => "CREATE COLLATION",
        S::CreateTextSearch(create) if create.kind == ObjectKind::TextSearchDictionary => {
            "CREATE TEXT SEARCH DICTIONARY"
        }
        S::CreateTextSearch(_) => "CREATE TEXT SEARCH CONFIGURATION",
        S::AlterTextSearchDictionary(_) => "ALTER TEXT SEARCH DICTIONARY",
        S::AlterTextSearchMapping(_) => "ALTER TEXT SEARCH CONFIGURATION",
        S::Foreign(foreign) => foreign.tag(),
        S::RefreshMaterializedView(_) => "REFRESH MATERIALIZED VIEW",
        S::AlterDefaultPrivileges(_) => "ALTER DEFAULT PRIVILEGES",
        S::Comment(_) => "COMMENT",
        S::Grant(grant) if grant.grant => "GRANT",
        S::Grant(_) => "REVOKE",
        S::Truncate(_) => "TRUNCATE TABLE",
        S::CreateRole(_) => "CREATE ROLE",
        S::AlterRole(_) | S::AlterRoleSet(_) => "ALTER ROLE",
        S::DropRole(_) => "DROP ROLE",
        S::DropOwned(_) => "DROP OWNED",
        S::AlterTable(alter) => return Some(format!("ALTER {}", alter.kind.sql_keywords())),
        S::Rename(rename) => return Some(format!("ALTER {}", rename.of.sql_keywords())),
        S::SetSchema(set) => return Some(format!("ALTER {}", set.kind.sql_keywords())),
        S::SetOwner(set) => return Some(format!("ALTER {}", set.kind.sql_keywords())),
        S::Drop(drop) => return Some(format!("DROP {}", drop.kind.sql_keywords())),
        _ => return None,
    };
    Some(words.to_owned())
}

/// Returns the name of a statement for a "not supported" error.
pub(super) fn of(statement: &Statement) -> String {
    use Statement as S;
    let words = match statement {
        S::Rename(rename) => return format!("ALTER {} RENAME", rename.of.sql_keywords()),
        S::SetSchema(set) => return format!("ALTER {} SET SCHEMA", set.kind.sql_keywords()),
        S::SetOwner(set) => return format!("ALTER {} OWNER TO", set.kind.sql_keywords()),
        S::Other(other) => other.tag,
        S::Merge(_) => "MERGE",
        S::AlterBaseType(_) => "ALTER TYPE of a base type",
        S::RefreshCollationVersion(_) => "ALTER COLLATION",
        S::DependsOnExtension(_) => "DEPENDS ON EXTENSION",
        S::SecurityLabel(_) => "SECURITY LABEL",
        S::GrantRole(grant) if grant.grant => "GRANT",
        S::GrantRole(_) => "REVOKE",
        S::ReassignOwned(_) => "REASSIGN OWNED",
        S::CreateDatabase(_) => "CREATE DATABASE",
        S::AlterDatabase(_) => "ALTER DATABASE",
        S::DropDatabase(_) => "DROP DATABASE",
        S::PrepareTransaction(_) => "PREPARE TRANSACTION",
        S::CommitPrepared(_) => "COMMIT PREPARED",
        S::RollbackPrepared(_) => "ROLLBACK PREPARED",
        S::Checkpoint => "CHECKPOINT",
        S::Load(_) => "LOAD",
        S::Do(_) => "DO",
        S::Call(_) => "CALL",
        S::Execute(_) => "EXECUTE",
        S::DeclareCursor(_) => "DECLARE CURSOR",
        other => return ddl_command_tag(other).unwrap_or_else(|| "this statement".to_owned()),
    };
    words.to_owned()
}
