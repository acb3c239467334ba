//! Renders any statement as SQL.

use std::fmt::{Display, Formatter, Result};

use crate::ast::Statement;
use crate::render::utility::{SetOrReset, Setting};
use crate::render::{Name, Text};

impl Display for Statement {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Statement::Query(statement) => statement.fmt(f),
            Statement::Insert(statement) => statement.fmt(f),
            Statement::Update(statement) => statement.fmt(f),
            Statement::Delete(statement) => statement.fmt(f),
            Statement::Merge(statement) => statement.fmt(f),
            Statement::CreateTable(statement) => statement.fmt(f),
            Statement::CreateTableAs(statement) => statement.fmt(f),
            Statement::AlterTable(statement) => statement.fmt(f),
            Statement::CreateIndex(statement) => statement.fmt(f),
            Statement::CreateView(statement) => statement.fmt(f),
            Statement::RefreshMaterializedView(statement) => statement.fmt(f),
            Statement::CreateSequence(statement) => statement.fmt(f),
            Statement::AlterSequence(statement) => statement.fmt(f),
            Statement::CreateSchema(statement) => statement.fmt(f),
            Statement::CreateType(statement) => statement.fmt(f),
            Statement::AlterEnum(statement) => statement.fmt(f),
            Statement::AlterBaseType(statement) => statement.fmt(f),
            Statement::AlterCompositeType(statement) => statement.fmt(f),
            Statement::CreateDomain(statement) => statement.fmt(f),
            Statement::AlterDomain(statement) => statement.fmt(f),
            Statement::CreateFunction(statement) => statement.fmt(f),
            Statement::AlterFunction(statement) => statement.fmt(f),
            Statement::CreateAggregate(statement) => statement.fmt(f),
            Statement::CreateOperator(statement) => statement.fmt(f),
            Statement::AlterOperator(statement) => statement.fmt(f),
            Statement::CreateCast(statement) => statement.fmt(f),
            Statement::CreateTrigger(statement) => statement.fmt(f),
            Statement::CreateEventTrigger(statement) => statement.fmt(f),
            Statement::AlterEventTrigger(statement) => statement.fmt(f),
            Statement::CreateRule(statement) => statement.fmt(f),
            Statement::CreatePolicy(statement) => statement.fmt(f),
            Statement::AlterPolicy(statement) => statement.fmt(f),
            Statement::CreateStatistics(statement) => statement.fmt(f),
            Statement::AlterStatistics(statement) => statement.fmt(f),
            Statement::CreateCollation(statement) => statement.fmt(f),
            Statement::CreateTextSearch(statement) => statement.fmt(f),
            Statement::AlterTextSearchDictionary(statement) => statement.fmt(f),
            Statement::AlterTextSearchMapping(statement) => statement.fmt(f),
            Statement::Foreign(statement) => statement.fmt(f),
            Statement::CreateExtension(statement) => statement.fmt(f),
            Statement::AlterExtension(statement) => statement.fmt(f),
            Statement::CreatePublication(statement) => statement.fmt(f),
            Statement::AlterPublication(statement) => statement.fmt(f),
            Statement::CreateSubscription(statement) => statement.fmt(f),
            Statement::AlterSubscription(statement) => statement.fmt(f),
            Statement::Drop(statement) => statement.fmt(f),
            Statement::Rename(statement) => statement.fmt(f),
            Statement::SetSchema(statement) => statement.fmt(f),
            Statement::SetOwner(statement) => statement.fmt(f),
            Statement::DependsOnExtension(statement) => statement.fmt(f),
            Statement::Comment(statement) => statement.fmt(f),
            Statement::SecurityLabel(statement) => statement.fmt(f),
            Statement::CreateRole(statement) => statement.fmt(f),
            Statement::AlterRole(statement) => statement.fmt(f),
            Statement::AlterRoleSet(statement) => statement.fmt(f),
            Statement::Grant(statement) => statement.fmt(f),
            Statement::GrantRole(statement) => statement.fmt(f),
            Statement::AlterDefaultPrivileges(statement) => statement.fmt(f),
            Statement::ReassignOwned(statement) => statement.fmt(f),
            Statement::CreateDatabase(statement) => statement.fmt(f),
            Statement::AlterDatabase(statement) => statement.fmt(f),
            Statement::SetTransaction(statement) => statement.fmt(f),
            Statement::Prepare(statement) => statement.fmt(f),
            Statement::Execute(statement) => statement.fmt(f),
            Statement::DeclareCursor(statement) => statement.fmt(f),
            Statement::Fetch(statement) => statement.fmt(f),
            Statement::Notify(statement) => statement.fmt(f),
            Statement::Copy(statement) => statement.fmt(f),
            Statement::Explain(statement) => statement.fmt(f),
            Statement::Cluster(statement) => statement.fmt(f),
            Statement::Reindex(statement) => statement.fmt(f),
            Statement::Do(statement) => statement.fmt(f),
            Statement::Truncate(statement) => statement.fmt(f),
            Statement::DropRole(statement) => statement.fmt(f),
            Statement::DropOwned(statement) => statement.fmt(f),
            Statement::DropDatabase(statement) => statement.fmt(f),
            Statement::SetConstraints(statement) => statement.fmt(f),
            Statement::LockTable(statement) => statement.fmt(f),
            Statement::RefreshCollationVersion(name) => write!(f, "ALTER COLLATION {name} REFRESH VERSION"),

            Statement::Begin(modes) if *modes == Default::default() => f.write_str("BEGIN"),
            Statement::Begin(modes) => write!(f, "BEGIN {modes}"),
            Statement::StartTransaction(modes) if *modes == Default::default() => {
                f.write_str("START TRANSACTION")
            }
            Statement::StartTransaction(modes) => write!(f, "START TRANSACTION {modes}"),
            Statement::Commit(end) => write!(f, "COMMIT{end}"),
            Statement::Rollback(end) => write!(f, "ROLLBACK{end}"),
            Statement::Savepoint(name) => write!(f, "SAVEPOINT {}", Name(name)),
            Statement::ReleaseSavepoint(name) => write!(f, "RELEASE SAVEPOINT {}", Name(name)),
            Statement::RollbackToSavepoint(name) => write!(f, "ROLLBACK TO SAVEPOINT {}", Name(name)),
            Statement::PrepareTransaction(name) => write!(f, "PREPARE TRANSACTION {}", Text(name)),
            Statement::CommitPrepared(name) => write!(f, "COMMIT PREPARED {}", Text(name)),
            Statement::RollbackPrepared(name) => write!(f, "ROLLBACK PREPARED {}", Text(name)),

            Statement::Set(variable) => write!(f, "SET {variable}"),
            Statement::AlterSystem(variable) => {
                write!(f, "ALTER SYSTEM {}", SetOrReset(variable.as_deref()))
            }
            Statement::Reset(name) => setting_or_all(f, "RESET", name),
            Statement::Show(name) => setting_or_all(f, "SHOW", name),
            Statement::Discard(target) => write!(f, "DISCARD {target}"),
            Statement::Deallocate(name) => name_or(f, "DEALLOCATE", name, "ALL"),
            Statement::CloseCursor(name) => name_or(f, "CLOSE", name, "ALL"),
            Statement::Listen(channel) => write!(f, "LISTEN {}", Name(channel)),
            Statement::Unlisten(channel) => name_or(f, "UNLISTEN", channel, "*"),

            Statement::Vacuum(vacuum) => write!(f, "VACUUM{vacuum}"),
            Statement::Analyze(vacuum) => write!(f, "ANALYZE{vacuum}"),
            Statement::Checkpoint => f.write_str("CHECKPOINT"),
            Statement::Load(file) => write!(f, "LOAD {}", Text(file)),
            Statement::Call(call) => write!(f, "CALL {call}"),
            Statement::Return(value) => write!(f, "RETURN {value}"),
            Statement::Other(other) => f.write_str(&other.text),
        }
    }
}

/// Writes `verb` and a setting's name, or ALL.
fn setting_or_all(f: &mut Formatter<'_>, verb: &str, name: &Option<String>) -> Result {
    match name {
        Some(name) => write!(f, "{verb} {}", Setting(name)),
        None => write!(f, "{verb} ALL"),
    }
}

/// Writes `verb` and a name, or the wildcard `all` if there is no name.
fn name_or(f: &mut Formatter<'_>, verb: &str, name: &Option<String>, all: &str) -> Result {
    match name {
        Some(name) => write!(f, "{verb} {}", Name(name)),
        None => write!(f, "{verb} {all}"),
    }
}
