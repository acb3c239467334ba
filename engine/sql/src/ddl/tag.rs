//! What PostgreSQL calls a statement that changes the catalog, before it has run.

use sextant_parser::ast::Statement;

/// `CREATE TABLE`; `None` for a few that are neither watched nor common.
pub(crate) fn tag(statement: &Statement) -> Option<String> {
    use Statement as S;
    let words = match statement {
        S::CreateTable(_) => "CREATE TABLE",
        S::CreateTableAs(create) if create.materialized_view => "CREATE MATERIALIZED VIEW",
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
        S::CreateStatistics(_) => "CREATE STATISTICS",
        S::AlterStatistics(_) => "ALTER STATISTICS",
        S::CreateCollation(_) => "CREATE COLLATION",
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
        S::AlterTable(alter) => return Some(format!("ALTER {}", alter.kind.words())),
        S::Rename(rename) => return Some(format!("ALTER {}", rename.of.words())),
        S::SetSchema(set) => return Some(format!("ALTER {}", set.kind.words())),
        S::SetOwner(set) => return Some(format!("ALTER {}", set.kind.words())),
        S::Drop(drop) => return Some(format!("DROP {}", drop.kind.words())),
        _ => return None,
    };
    Some(words.to_owned())
}
