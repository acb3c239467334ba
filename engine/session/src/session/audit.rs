//! Reports statements that change the catalog to the audit log, whether a client, a function or a DO block runs them.
//!
//! Invariants: a change is reported with its outcome, and therefore only after its transaction has ended or its savepoint was
//! rolled back. Passwords are never reported. Statements that do not change the catalog incur no cost.

use std::fmt::Debug;
use std::sync::Arc;

use sextant_parser::ast::{AlterTableAction, DatabaseChange, ObjectKind, RoleOption, Statement};
use sextant_redo::Lsn;
use sextant_tables::txn::{Transaction, TransactionAttachment};
use sextant_values::{SqlError, SqlResult};

use crate::parse::without_connection_string;
use crate::{OpenDatabase, SessionContext};

/// The maximum number of statements that wait for their transaction's outcome. Further statements are reported immediately.
const PENDING_MAX: usize = 1000;
/// The text that replaces a password.
const MASK: &str = "***";

/// The audit category of a statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeClass {
    /// Roles, memberships, privileges, ownership, policies, and settings of roles and databases.
    Role,
    /// Any other catalog change.
    Ddl,
}

/// An audit record of a statement that changed the catalog or attempted to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditedChange {
    pub class: ChangeClass,
    /// The command name, such as `ALTER ROLE`.
    pub command: String,
    /// The full statement text, with passwords masked.
    pub text: String,
    /// The effective role, if it differs from the login role.
    pub role: Option<String>,
    /// The outcome: committed, rolled back, still in progress, or the error.
    pub outcome: String,
}

/// A destination for audit records.
pub trait AuditTrail: Debug + Send + Sync {
    /// Whether statements of this class are audited.
    fn wants(&self, class: ChangeClass) -> bool;

    /// Writes one audit record.
    fn note(&self, change: AuditedChange);
}

/// The audit records of a transaction that are waiting for its outcome.
struct Changes {
    trail: Arc<dyn AuditTrail>,
    /// The pending records, each with its sequence number.
    pending: Vec<(u64, AuditedChange)>,
    begun: u64,
}

impl Changes {
    fn report_from(&mut self, from: usize, outcome: &str) {
        for (_, mut change) in self.pending.drain(from..) {
            if change.outcome.is_empty() {
                outcome.clone_into(&mut change.outcome);
            }
            self.trail.note(change);
        }
    }
}

impl TransactionAttachment for Changes {
    fn committed(&mut self, _: Lsn) {
        self.report_from(0, "committed");
    }

    fn committed_without_writes(&mut self) {
        self.report_from(0, "committed");
    }

    /// The outcome may be decided by another engine, which would have no record to report.
    fn prepared(&mut self) -> bool {
        self.report_from(0, "prepared");
        false
    }

    fn mark(&self) -> usize {
        self.pending.len()
    }

    fn rollback_to(&mut self, mark: usize) {
        self.report_from(mark.min(self.pending.len()), "rolled back");
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        self.report_from(0, "rolled back");
    }
}

/// Starts auditing a statement. Returns the number to pass to `end`, or `None` if no record is pending.
pub fn begin(
    db: &OpenDatabase,
    ctx: &SessionContext,
    txn: &mut Transaction,
    statement: &Statement,
) -> Option<u64> {
    let trail = ctx.audit_trail()?;
    let class = class(statement).filter(|class| trail.wants(*class))?;
    let session = ctx.session();
    let role = (session.role != session.login_role)
        .then(|| ctx.role_display_name(&db.catalog.view(Some(txn)), session.role).into_owned());
    let text = masked(statement);
    let change = AuditedChange { class, command: first_words(&text), text, role, outcome: String::new() };
    if txn.attached::<Changes>().is_none() {
        txn.attach(Box::new(Changes { trail: Arc::clone(trail), pending: Vec::new(), begun: 0 }));
    }
    let changes = txn.attached_mut::<Changes>()?;
    if changes.pending.len() >= PENDING_MAX {
        trail.note(AuditedChange { outcome: "its transaction went on".to_owned(), ..change });
        return None;
    }
    changes.begun += 1;
    changes.pending.push((changes.begun, change));
    Some(changes.begun)
}

/// Records the error of an audited statement, if it failed.
pub fn end<T>(txn: &mut Transaction, number: u64, done: &SqlResult<T>) {
    if let Err(error) = done
        && let Some(changes) = txn.attached_mut::<Changes>()
        && let Some((_, change)) = changes.pending.iter_mut().find(|(pending, _)| *pending == number)
    {
        change.outcome = failure_outcome(error);
    }
}

/// Formats an error as an audit outcome.
#[must_use]
pub fn failure_outcome(error: &SqlError) -> String {
    format!("{}: {}", error.sqlstate, error.message)
}

fn class(statement: &Statement) -> Option<ChangeClass> {
    use ObjectKind as Of;
    use Statement as S;
    let is_of_roles = match statement {
        S::Discard(_) => return None,
        S::CreateRole(_) | S::AlterRole(_) | S::AlterRoleSet(_) | S::DropRole(_) | S::GrantRole(_) => true,
        S::Grant(_) | S::AlterDefaultPrivileges(_) | S::DropOwned(_) | S::ReassignOwned(_) => true,
        S::SetOwner(_) | S::CreatePolicy(_) | S::AlterPolicy(_) | S::AlterSystem(_) => true,
        S::AlterDatabase(alter) => !matches!(alter.change, DatabaseChange::RefreshCollationVersion),
        S::Update(update) => update.table.name.name() == "pg_database",
        S::Drop(drop) => drop.kind == Of::Policy,
        S::Rename(rename) => matches!(rename.kind, Of::Role | Of::Database | Of::Policy),
        S::AlterTable(alter) => alter.actions.iter().any(|action| {
            use AlterTableAction as A;
            matches!(action, A::RowSecurity(_) | A::ForceRowSecurity(_) | A::SetOwner(_))
        }),
        _ => false,
    };
    Some(if is_of_roles { ChangeClass::Role } else { ChangeClass::Ddl })
}

/// Returns a statement's text with passwords masked.
fn masked(statement: &Statement) -> String {
    let hide = |options: &mut Vec<RoleOption>| {
        for option in options {
            if let RoleOption::Password(Some(password)) = option {
                MASK.clone_into(password);
            }
        }
    };
    match statement {
        Statement::CreateRole(create) => {
            let mut create = create.clone();
            hide(&mut create.options);
            create.to_string()
        }
        Statement::AlterRole(alter) => {
            let mut alter = alter.clone();
            hide(&mut alter.options);
            alter.to_string()
        }
        // A routine's body may also contain a password.
        Statement::CreateFunction(create) => crate::parse::without_passwords(&create.to_string()),
        other => without_connection_string(other).unwrap_or_else(|| other.to_string()),
    }
}

/// Returns the command name of a statement: `ALTER ROLE` for `ALTER ROLE ann ...`, `GRANT` for `GRANT SELECT ...`.
fn first_words(text: &str) -> String {
    const WITH_OBJECT: [&str; 7] = ["CREATE", "ALTER", "DROP", "REASSIGN", "REFRESH", "TRUNCATE", "COMMENT"];
    const BETWEEN: [&str; 8] =
        ["OR", "REPLACE", "TEMPORARY", "UNLOGGED", "UNIQUE", "MATERIALIZED", "RECURSIVE", "CONSTRAINT"];
    let mut words = text.split_whitespace();
    let first = words.next().unwrap_or_default();
    if !WITH_OBJECT.contains(&first) {
        return first.to_owned();
    }
    match words.find(|word| !BETWEEN.contains(word)) {
        Some(object) if object.bytes().all(|byte| byte.is_ascii_uppercase()) => format!("{first} {object}"),
        _ => first.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(text: &str) -> (Option<ChangeClass>, String, String) {
        let statement = sextant_parser::parse(text).expect("SQL").remove(0).statement;
        let text = masked(&statement);
        (class(&statement), first_words(&text), text)
    }

    #[test]
    fn statements_are_told_by_class_without_passwords() {
        use ChangeClass::{Ddl, Role};
        let (ddl, role) = (Some(Ddl), Some(Role));
        for (text, class, command) in [
            ("create role ann login password 'se''cret'", role, "CREATE ROLE"),
            ("alter user ann with encrypted password 'secret' valid until 'infinity'", role, "ALTER ROLE"),
            ("alter role ann set work_mem = '1MB'", role, "ALTER ROLE"),
            ("grant select on t to ann", role, "GRANT"),
            ("revoke staff from ann", role, "REVOKE"),
            ("alter table t owner to ann", role, "ALTER TABLE"),
            ("alter table t enable row level security", role, "ALTER TABLE"),
            ("drop policy p on t", role, "DROP POLICY"),
            ("drop table t", ddl, "DROP TABLE"),
            ("create temp table t (secretary int)", ddl, "CREATE TABLE"),
            ("create unique index i on t (a)", ddl, "CREATE INDEX"),
            ("create or replace view v as select 1", ddl, "CREATE VIEW"),
            (
                "create function f() returns void language plpgsql as $$ begin execute 'alter role a Password ''secret'''; \
                 alter role b password 'secret'; end $$",
                ddl,
                "CREATE FUNCTION",
            ),
        ] {
            let (seen_class, seen_command, seen_text) = seen(text);
            assert_eq!((seen_class, seen_command.as_str()), (class, command), "{seen_text}");
            assert!(!seen_text.contains("secret'") && !seen_text.contains("se'"), "{seen_text}");
        }
        assert_eq!(seen("discard temp").0, None);
    }
}
