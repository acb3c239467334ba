//! Renders CREATE TABLE as SQL.

use std::fmt::{Display, Formatter, Result};

use super::options::{Options, Storage};
use crate::ast::{
    CreateTable, CreateTableAs, CreateTableSource, LikeClause, OnCommit, PartitionBound, PartitionBy,
    Persistence, TableElement,
};
use crate::render::{Clause, Joined, ListClause, NameClause, NamesClause, when};

impl Persistence {
    /// Returns the persistence keyword that follows CREATE, with a trailing space, or an empty string.
    pub(crate) fn words(self) -> &'static str {
        match self {
            Persistence::Permanent => "",
            Persistence::Unlogged => "UNLOGGED ",
            Persistence::Temporary => "TEMPORARY ",
        }
    }
}

impl CreateTable {
    /// Writes the part of the statement that CREATE FOREIGN TABLE has too.
    pub(super) fn fmt_name_and_columns(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", when(self.if_not_exists, "IF NOT EXISTS "), self.name)?;
        if let Some(ty) = &self.of_type {
            write!(f, " OF {ty}{}", ListClause(" ", &self.elements))?;
        } else if let Some((parent, bound)) = &self.partition_of {
            write!(f, " PARTITION OF {parent}{} {bound}", ListClause(" ", &self.elements))?;
        } else {
            write!(f, " ({}){}", Joined(&self.elements, ", "), ListClause(" INHERITS ", &self.inherits))?;
        }
        Ok(())
    }
}

impl Display for CreateTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE {}TABLE ", self.persistence.words())?;
        self.fmt_name_and_columns(f)?;
        Clause(" ", &self.partition_by).fmt(f)?;
        write!(
            f,
            "{}{}",
            NameClause(" USING ", &self.access_method),
            Options(" WITH ", &self.options, Storage)
        )?;
        write!(f, "{}{}", Clause(" ", &self.on_commit), NameClause(" TABLESPACE ", &self.tablespace))
    }
}

impl Display for OnCommit {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self {
            OnCommit::PreserveRows => "ON COMMIT PRESERVE ROWS",
            OnCommit::DeleteRows => "ON COMMIT DELETE ROWS",
            OnCommit::Drop => "ON COMMIT DROP",
        })
    }
}

impl Display for TableElement {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            TableElement::Column(column) => column.fmt(f),
            TableElement::Constraint(constraint) => constraint.fmt(f),
            TableElement::Like(like) => like.fmt(f),
            TableElement::NotNull(column) => write!(f, "NOT NULL {}", crate::render::Name(column)),
        }
    }
}

impl Display for LikeClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "LIKE {}", self.table)?;
        for (including, what) in &self.options {
            let verb = if *including { "INCLUDING" } else { "EXCLUDING" };
            write!(f, " {verb} {}", what.to_ascii_uppercase())?;
        }
        Ok(())
    }
}

impl Display for PartitionBy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "PARTITION BY {} ({})", crate::render::Name(&self.strategy), Joined(&self.columns, ", "))
    }
}

impl Display for PartitionBound {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            PartitionBound::In(values) => write!(f, "FOR VALUES IN ({})", Joined(values, ", ")),
            PartitionBound::Range(from, to) => {
                write!(f, "FOR VALUES FROM ({}) TO ({})", Joined(from, ", "), Joined(to, ", "))
            }
            PartitionBound::Hash { modulus, remainder } => {
                write!(f, "FOR VALUES WITH (modulus {modulus}, remainder {remainder})")
            }
            PartitionBound::Default => f.write_str("DEFAULT"),
        }
    }
}

impl Display for CreateTableAs {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let kind = if self.materialized_view { "MATERIALIZED VIEW" } else { "TABLE" };
        let exists = when(self.if_not_exists, "IF NOT EXISTS ");
        write!(f, "CREATE {}{kind} {exists}{}", self.persistence.words(), self.name)?;
        write!(f, "{}{}", NamesClause(" ", &self.columns), NameClause(" USING ", &self.access_method))?;
        write!(f, "{}{}", Options(" WITH ", &self.options, Storage), Clause(" ", &self.on_commit))?;
        write!(f, "{} AS ", NameClause(" TABLESPACE ", &self.tablespace))?;
        match &self.source {
            CreateTableSource::Query(query, _) => query.fmt(f),
            CreateTableSource::Execute(execute) => execute.fmt(f),
        }?;
        f.write_str(when(!self.with_data, " WITH NO DATA"))
    }
}
