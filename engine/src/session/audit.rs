//! Audits the DDL statements that run their own transactions. `sextant_sql` audits all others.

use sextant_sql::{AuditedChange, ChangeClass, StatementKind, audited_failure};

use super::log::LoggedStatement;
use super::portal::Statement;
use super::run::Tag;
use super::{Failure, Session};

impl Session {
    /// Audits the outcome of a statement that runs its own transactions, such as CREATE DATABASE.
    pub(super) fn audit_standalone(&self, statement: &Statement, done: &Result<Tag, Failure>) {
        use StatementKind as K;
        let (class, command) = match statement.kind() {
            K::RenameDatabase { .. } => (ChangeClass::Role, "ALTER DATABASE"),
            K::AlterSystem { .. } => (ChangeClass::Role, "ALTER SYSTEM"),
            K::CreateDatabase => (ChangeClass::Ddl, "CREATE DATABASE"),
            K::DropDatabase => (ChangeClass::Ddl, "DROP DATABASE"),
            K::CreateIndexConcurrently => (ChangeClass::Ddl, "CREATE INDEX"),
            K::DropIndexConcurrently => (ChangeClass::Ddl, "DROP INDEX"),
            K::DetachConcurrently => (ChangeClass::Ddl, "ALTER TABLE"),
            K::Reindex(_) => (ChangeClass::Ddl, "REINDEX"),
            _ => return,
        };
        let Some(trail) = self.context.audit_trail().filter(|trail| trail.wants(class)) else { return };
        let outcome = match done {
            Ok(_) => "done".to_owned(),
            Err(Failure::Sql(error) | Failure::Fatal(error)) => audited_failure(error),
            Err(_) => "the client disconnected".to_owned(),
        };
        let text = statement.parsed.as_ref().map_or("", |parsed| &*parsed.text);
        let text = match statement.kind() {
            K::AlterSystem { .. } => LoggedStatement::new(text, true).text,
            _ => text.to_owned(),
        };
        trail.note(AuditedChange { class, command: command.to_owned(), text, role: None, outcome });
    }
}
