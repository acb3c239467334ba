//! Renders VACUUM, ANALYZE, CLUSTER, REINDEX, LOCK and TRUNCATE.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{Cluster, LockTable, LockWait, Reindex, TableLockMode, Truncate, Vacuum};
use crate::render::ddl::{Command, Options};
use crate::render::{Clause, Joined, NameClause, NamesClause, when};

/// Writes the options and tables that follow VACUUM or ANALYZE.
impl Display for Vacuum {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        Options(" ", &self.options, Command).fmt(f)?;
        for (place, (table, columns, only)) in self.targets().enumerate() {
            let comma = if place == 0 { " " } else { ", " };
            write!(f, "{comma}{}{table}{}", when(only, "ONLY "), NamesClause(" ", columns))?;
        }
        Ok(())
    }
}

impl Display for Cluster {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        // CLUSTER without a table does not accept parenthesized options.
        if self.table.is_none() {
            return write!(f, "CLUSTER{}", when(!self.options.is_empty(), " VERBOSE"));
        }
        write!(f, "CLUSTER{}{}", Options(" ", &self.options, Command), Clause(" ", &self.table))?;
        NameClause(" USING ", &self.index).fmt(f)
    }
}

impl Display for Reindex {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let kind = self.kind.map_or("SYSTEM", |kind| kind.sql_keywords());
        write!(f, "REINDEX{} {kind}", Options(" ", &self.options, Command))?;
        write!(f, "{}{}", when(self.concurrently, " CONCURRENTLY"), Clause(" ", &self.name))
    }
}

impl Display for LockTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let mode = match self.mode {
            TableLockMode::AccessShare => "ACCESS SHARE",
            TableLockMode::RowShare => "ROW SHARE",
            TableLockMode::RowExclusive => "ROW EXCLUSIVE",
            TableLockMode::ShareUpdateExclusive => "SHARE UPDATE EXCLUSIVE",
            TableLockMode::Share => "SHARE",
            TableLockMode::ShareRowExclusive => "SHARE ROW EXCLUSIVE",
            TableLockMode::Exclusive => "EXCLUSIVE",
            TableLockMode::AccessExclusive => "ACCESS EXCLUSIVE",
        };
        let nowait = when(self.wait == LockWait::Error, " NOWAIT");
        write!(f, "LOCK TABLE {} IN {mode} MODE{nowait}", Joined(&self.tables, ", "))
    }
}

impl Display for Truncate {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let restart = when(self.restart_identity, " RESTART IDENTITY");
        write!(f, "TRUNCATE TABLE {}{restart}{}", Joined(&self.tables, ", "), when(self.cascade, " CASCADE"))
    }
}
