//! Renders DDL for indexes, views, sequences, statistics and schemas.

use std::fmt::{Display, Formatter, Result};

use super::options::{Options, Storage};
use crate::ast::{
    AlterSequence, AlterStatistics, CheckOption, CreateIndex, CreateSchema, CreateSequence, CreateStatistics,
    CreateView, Expr, ExprKind, FunctionCall, IndexColumn, RefreshMaterializedView, SequenceOption,
};
use crate::render::{Clause, Joined, ListClause, NameClause, NamesClause, when};

impl Display for CreateIndex {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let unique = when(self.unique, "UNIQUE ");
        let concurrently = when(self.concurrently, " CONCURRENTLY");
        let exists = when(self.if_not_exists, " IF NOT EXISTS");
        write!(f, "CREATE {unique}INDEX{concurrently}{exists}{}", NameClause(" ", &self.name))?;
        write!(f, " ON {}{}", self.table, NameClause(" USING ", &self.access_method))?;
        write!(f, " ({}){}", Joined(&self.columns, ", "), ListClause(" INCLUDE ", &self.include))?;
        f.write_str(when(self.nulls_not_distinct, " NULLS NOT DISTINCT"))?;
        write!(
            f,
            "{}{}",
            Options(" WITH ", &self.options, Storage),
            NameClause(" TABLESPACE ", &self.tablespace)
        )?;
        Clause(" WHERE ", &self.filter).fmt(f)
    }
}

impl Display for IndexColumn {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", IndexValue(&self.value), Clause(" COLLATE ", &self.collation))?;
        write!(f, "{}{}", Clause(" ", &self.operator_class), Options(" ", &self.class_options, Storage))?;
        f.write_str(when(self.descending, " DESC"))?;
        f.write_str(match self.nulls_first {
            None => "",
            Some(true) => " NULLS FIRST",
            Some(false) => " NULLS LAST",
        })
    }
}

/// Renders an index key: a column, a function call, or a parenthesized expression.
struct IndexValue<'a>(&'a Expr);

impl Display for IndexValue<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.0.kind {
            ExprKind::Column(names) if names.len() == 1 => self.0.fmt(f),
            ExprKind::Call(call) if call.spelled.is_none() && is_bare(call) => call.fmt(f),
            _ => write!(f, "({})", self.0),
        }
    }
}

/// Whether a call has no WITHIN GROUP, FILTER or OVER clause.
fn is_bare(call: &FunctionCall) -> bool {
    call.filter.is_none() && call.over.is_none() && call.within_group.is_empty()
}

impl Display for CreateView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let replace = when(self.or_replace, "OR REPLACE ");
        let recursive = when(self.recursive, "RECURSIVE ");
        write!(f, "CREATE {replace}{}{recursive}VIEW {}", self.persistence.words(), self.name)?;
        write!(f, "{}{}", NamesClause(" ", &self.columns), Options(" WITH ", &self.options, Storage))?;
        write!(f, " AS {}", self.query)?;
        f.write_str(match self.check {
            None => "",
            Some(CheckOption::Local) => " WITH LOCAL CHECK OPTION",
            Some(CheckOption::Cascaded) => " WITH CASCADED CHECK OPTION",
        })
    }
}

impl Display for RefreshMaterializedView {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let concurrently = when(self.concurrently, "CONCURRENTLY ");
        write!(f, "REFRESH MATERIALIZED VIEW {concurrently}{}", self.name)?;
        f.write_str(when(!self.with_data, " WITH NO DATA"))
    }
}

impl Display for CreateSequence {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_not_exists, "IF NOT EXISTS ");
        write!(f, "CREATE {}SEQUENCE {exists}{}", self.persistence.words(), self.name)?;
        self.options.iter().try_for_each(|option| write!(f, " {option}"))
    }
}

impl Display for AlterSequence {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER SEQUENCE {}{}", when(self.if_exists, "IF EXISTS "), self.name)?;
        self.options.iter().try_for_each(|option| write!(f, " {option}"))
    }
}

impl Display for SequenceOption {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            SequenceOption::As(ty) => write!(f, "AS {ty}"),
            SequenceOption::Increment(by) => write!(f, "INCREMENT BY {by}"),
            SequenceOption::MinValue(Some(value)) => write!(f, "MINVALUE {value}"),
            SequenceOption::MinValue(None) => f.write_str("NO MINVALUE"),
            SequenceOption::MaxValue(Some(value)) => write!(f, "MAXVALUE {value}"),
            SequenceOption::MaxValue(None) => f.write_str("NO MAXVALUE"),
            SequenceOption::Start(value) => write!(f, "START WITH {value}"),
            SequenceOption::Restart(Some(value)) => write!(f, "RESTART WITH {value}"),
            SequenceOption::Restart(None) => f.write_str("RESTART"),
            SequenceOption::Cache(count) => write!(f, "CACHE {count}"),
            SequenceOption::Cycle(cycle) => f.write_str(if *cycle { "CYCLE" } else { "NO CYCLE" }),
            SequenceOption::OwnedBy(Some(column)) => write!(f, "OWNED BY {column}"),
            SequenceOption::OwnedBy(None) => f.write_str("OWNED BY NONE"),
            SequenceOption::SequenceName(name) => write!(f, "SEQUENCE NAME {name}"),
            SequenceOption::Logged(logged) => f.write_str(if *logged { "LOGGED" } else { "UNLOGGED" }),
        }
    }
}

impl Display for CreateStatistics {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_not_exists, " IF NOT EXISTS");
        let name = Some(&self.name).filter(|name| !name.parts.is_empty());
        write!(f, "CREATE STATISTICS{exists}{}{} ON ", Clause(" ", &name), NamesClause(" ", &self.kinds))?;
        let columns: Vec<IndexValue<'_>> = self.columns.iter().map(IndexValue).collect();
        write!(f, "{} FROM {}", Joined(&columns, ", "), Joined(&self.from, ", "))
    }
}

impl Display for AlterStatistics {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        write!(f, "ALTER STATISTICS {exists}{} SET STATISTICS {}", self.name, self.target)
    }
}

impl Display for CreateSchema {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_not_exists, " IF NOT EXISTS");
        write!(f, "CREATE SCHEMA{exists}{}", NameClause(" ", &self.name))?;
        Clause(" AUTHORIZATION ", &self.owner).fmt(f)?;
        self.elements.iter().try_for_each(|element| write!(f, " {element}"))
    }
}
