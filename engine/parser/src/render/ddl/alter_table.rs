//! Renders ALTER TABLE as SQL.

use std::fmt::{Display, Formatter, Result};

use super::options::{Options, Storage, StorageName};
use crate::ast::{
    AlterTable, AlterTableAction as Action, FiringState, ReplicaIdentity, SequenceOption, TriggerSelection,
};
use crate::render::{Clause, Joined, Name, when};

impl Display for AlterTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        write!(f, "ALTER {} {exists}{} {}", self.kind.sql_keywords(), self.table, Joined(&self.actions, ", "))
    }
}

impl Display for Action {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            _ if let Some((column, value)) = self.as_set_expression() => {
                write!(f, "ALTER COLUMN {} SET EXPRESSION AS ({value})", Name(column))
            }
            _ if let Some(change) = self.as_constraint_change() => {
                write!(f, "ALTER CONSTRAINT {}", Name(change.name))?;
                if let Some(timing) = change.timing {
                    write!(f, "{timing}{}", when(!timing.deferrable, " NOT DEFERRABLE"))?;
                }
                let word =
                    |value: Option<bool>, yes, no| value.map_or("", |value| if value { yes } else { no });
                f.write_str(word(change.is_enforced, " ENFORCED", " NOT ENFORCED"))?;
                f.write_str(word(change.is_inherited, " INHERIT", " NO INHERIT"))
            }
            Action::AddColumn { if_not_exists, column } => {
                write!(f, "ADD COLUMN {}{column}", when(*if_not_exists, "IF NOT EXISTS "))
            }
            Action::DropColumn { if_exists, name, cascade } => {
                drop_part(f, "COLUMN", *if_exists, name, *cascade)
            }
            Action::DropConstraint { if_exists, name, cascade } => {
                drop_part(f, "CONSTRAINT", *if_exists, name, *cascade)
            }
            Action::AddConstraint(constraint) => write!(f, "ADD {constraint}"),
            Action::AlterConstraint { name, timing } => write!(f, "ALTER CONSTRAINT {}{timing}", Name(name)),
            Action::ValidateConstraint { name } => write!(f, "VALIDATE CONSTRAINT {}", Name(name)),
            Action::ClusterOn(index) => write!(f, "CLUSTER ON {}", Name(index)),
            Action::SetWithoutCluster => f.write_str("SET WITHOUT CLUSTER"),
            Action::SetWithoutOids => f.write_str("SET WITHOUT OIDS"),
            Action::SetLogged => f.write_str("SET LOGGED"),
            Action::SetUnlogged => f.write_str("SET UNLOGGED"),
            Action::SetAccessMethod(name) => write!(f, "SET ACCESS METHOD {}", Name(name)),
            Action::SetTablespace(name) => write!(f, "SET TABLESPACE {}", Name(name)),
            Action::SetOptions(options) => Options("SET ", options, Storage).fmt(f),
            Action::ResetOptions(names) => reset(f, names),
            Action::SetTrigger { which, state } => write!(f, "{} TRIGGER {which}", state.words()),
            Action::SetRule { name, state } => write!(f, "{} RULE {}", state.words(), Name(name)),
            Action::Inherit(parent) => write!(f, "INHERIT {parent}"),
            Action::NoInherit(parent) => write!(f, "NO INHERIT {parent}"),
            Action::OfType(ty) => write!(f, "OF {ty}"),
            Action::NotOf => f.write_str("NOT OF"),
            Action::RowSecurity(on) => {
                write!(f, "{} ROW LEVEL SECURITY", if *on { "ENABLE" } else { "DISABLE" })
            }
            Action::ForceRowSecurity(on) => write!(f, "{}FORCE ROW LEVEL SECURITY", when(!on, "NO ")),
            Action::ReplicaIdentity(identity) => write!(f, "REPLICA IDENTITY {identity}"),
            Action::AttachPartition { name, bound } => {
                write!(f, "ATTACH PARTITION {name}{}", Clause(" ", bound))
            }
            Action::DetachPartition { name, concurrently, finalize } => {
                let how = when(*concurrently, " CONCURRENTLY");
                write!(f, "DETACH PARTITION {name}{how}{}", when(*finalize, " FINALIZE"))
            }
            Action::SetOwner(owner) => write!(f, "OWNER TO {owner}"),
            Action::AlterForeignOptions(changes) => write!(f, "OPTIONS ({})", Joined(changes, ", ")),
            Action::SetStatisticsByNumber { number, target } => {
                write!(f, "ALTER COLUMN {number} SET STATISTICS {target}")
            }
            _ => self.fmt_column(f),
        }
    }
}

impl Action {
    /// Writes an ALTER COLUMN subcommand.
    fn fmt_column(&self, f: &mut Formatter<'_>) -> Result {
        let column = match self {
            Action::SetType { column, .. }
            | Action::SetDefault { column, .. }
            | Action::DropDefault { column }
            | Action::SetNotNull { column }
            | Action::DropNotNull { column }
            | Action::DropExpression { column, .. }
            | Action::AddIdentity { column, .. }
            | Action::SetIdentity { column, .. }
            | Action::DropIdentity { column, .. }
            | Action::SetStatistics { column, .. }
            | Action::SetColumnOptions { column, .. }
            | Action::ResetColumnOptions { column, .. }
            | Action::SetStorage { column, .. }
            | Action::SetCompression { column, .. }
            | Action::AlterForeignColumnOptions { column, .. } => column,
            _ => return Ok(()),
        };
        write!(f, "ALTER COLUMN {} ", Name(column))?;
        match self {
            Action::SetType { ty, collation, using, .. } => {
                write!(f, "TYPE {ty}{}{}", Clause(" COLLATE ", collation), Clause(" USING ", using))
            }
            Action::SetDefault { value, .. } => write!(f, "SET DEFAULT {value}"),
            Action::DropDefault { .. } => f.write_str("DROP DEFAULT"),
            Action::SetNotNull { .. } => f.write_str("SET NOT NULL"),
            Action::DropNotNull { .. } => f.write_str("DROP NOT NULL"),
            Action::DropExpression { if_exists, .. } => {
                write!(f, "DROP EXPRESSION{}", when(*if_exists, " IF EXISTS"))
            }
            Action::AddIdentity { always, options, .. } => {
                write!(f, "ADD GENERATED {} AS IDENTITY", generated(*always))?;
                if options.is_empty() { Ok(()) } else { write!(f, " ({})", Joined(options, " ")) }
            }
            Action::SetIdentity { always, options, .. } => set_identity(f, *always, options),
            Action::DropIdentity { if_exists, .. } => {
                write!(f, "DROP IDENTITY{}", when(*if_exists, " IF EXISTS"))
            }
            Action::SetStatistics { target, .. } => write!(f, "SET STATISTICS {target}"),
            Action::SetColumnOptions { options, .. } => Options("SET ", options, Storage).fmt(f),
            Action::ResetColumnOptions { names, .. } => reset(f, names),
            Action::SetStorage { storage, .. } => write!(f, "SET STORAGE {}", Name(storage)),
            Action::SetCompression { method, .. } if method == "default" => {
                f.write_str("SET COMPRESSION DEFAULT")
            }
            Action::SetCompression { method, .. } => write!(f, "SET COMPRESSION {}", Name(method)),
            Action::AlterForeignColumnOptions { changes, .. } => {
                write!(f, "OPTIONS ({})", Joined(changes, ", "))
            }
            _ => Ok(()),
        }
    }
}

/// Returns `ALWAYS` or `BY DEFAULT`.
pub(crate) fn generated(always: bool) -> &'static str {
    if always { "ALWAYS" } else { "BY DEFAULT" }
}

/// Writes the changes to an identity column. Every option except RESTART is preceded by SET.
fn set_identity(f: &mut Formatter<'_>, always: Option<bool>, options: &[SequenceOption]) -> Result {
    let mut space = "";
    if let Some(always) = always {
        write!(f, "SET GENERATED {}", generated(always))?;
        space = " ";
    }
    for option in options {
        let set = when(!matches!(option, SequenceOption::Restart(_)), "SET ");
        write!(f, "{space}{set}{option}")?;
        space = " ";
    }
    Ok(())
}

/// Writes DROP COLUMN or DROP CONSTRAINT.
fn drop_part(f: &mut Formatter<'_>, what: &str, if_exists: bool, name: &str, cascade: bool) -> Result {
    write!(f, "DROP {what} {}{}{}", when(if_exists, "IF EXISTS "), Name(name), when(cascade, " CASCADE"))
}

/// Writes `RESET (names)`.
fn reset(f: &mut Formatter<'_>, names: &[String]) -> Result {
    let names: Vec<StorageName<'_>> = names.iter().map(|name| StorageName(name)).collect();
    write!(f, "RESET ({})", Joined(&names, ", "))
}

impl FiringState {
    /// Returns the ENABLE or DISABLE keywords that precede TRIGGER or RULE.
    pub(crate) fn words(self) -> &'static str {
        match self {
            FiringState::Enabled => "ENABLE",
            FiringState::Disabled => "DISABLE",
            FiringState::Replica => "ENABLE REPLICA",
            FiringState::Always => "ENABLE ALWAYS",
        }
    }
}

impl Display for TriggerSelection {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            TriggerSelection::Name(name) => Name(name).fmt(f),
            TriggerSelection::All => f.write_str("ALL"),
            TriggerSelection::User => f.write_str("USER"),
        }
    }
}

impl Display for ReplicaIdentity {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            ReplicaIdentity::Default => f.write_str("DEFAULT"),
            ReplicaIdentity::Full => f.write_str("FULL"),
            ReplicaIdentity::Nothing => f.write_str("NOTHING"),
            ReplicaIdentity::Index(index) => write!(f, "USING INDEX {}", Name(index)),
        }
    }
}
