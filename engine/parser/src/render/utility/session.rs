//! Renders prepared statement and cursor commands, COPY, EXPLAIN, NOTIFY and DO.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{
    Copy, CopySource, DeclareCursor, DiscardTarget, Do, Execute, Explain, Fetch, FetchDirection, Notify,
    Prepare,
};
use crate::render::ddl::{Command, Options};
use crate::render::{Body, Clause, ListClause, Name, NameClause, NamesClause, Text, when};

impl Display for Prepare {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "PREPARE {}{} AS {}", Name(&self.name), ListClause(" ", &self.types), self.statement)
    }
}

impl Display for Execute {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "EXECUTE {}{}", Name(&self.name), ListClause("", &self.args))
    }
}

impl Display for DeclareCursor {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "DECLARE {} {}", Name(&self.name), when(self.binary, "BINARY "))?;
        f.write_str(self.insensitive.map_or("", |on| if on { "INSENSITIVE " } else { "ASENSITIVE " }))?;
        f.write_str(self.scroll.map_or("", |on| if on { "SCROLL " } else { "NO SCROLL " }))?;
        write!(f, "CURSOR {}FOR {}", when(self.hold, "WITH HOLD "), self.query)
    }
}

impl Display for Fetch {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(if self.is_move { "MOVE " } else { "FETCH " })?;
        match self.direction {
            FetchDirection::Forward(None) => f.write_str("ALL"),
            FetchDirection::Forward(Some(count)) => write!(f, "FORWARD {count}"),
            FetchDirection::Backward(None) => f.write_str("BACKWARD ALL"),
            FetchDirection::Backward(Some(count)) => write!(f, "BACKWARD {count}"),
            FetchDirection::Absolute(row) => write!(f, "ABSOLUTE {row}"),
            FetchDirection::Relative(rows) => write!(f, "RELATIVE {rows}"),
        }?;
        write!(f, " FROM {}", Name(&self.cursor))
    }
}

impl Display for DiscardTarget {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self {
            DiscardTarget::All => "ALL",
            DiscardTarget::Plans => "PLANS",
            DiscardTarget::Sequences => "SEQUENCES",
            DiscardTarget::Temporary => "TEMPORARY",
        })
    }
}

impl Display for Notify {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let payload = self.payload.as_ref().map(|payload| Text(payload));
        write!(f, "NOTIFY {}{}", Name(&self.channel), Clause(", ", &payload))
    }
}

impl Display for Copy {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.source {
            CopySource::Table(table, columns) => write!(f, "COPY {table}{}", NamesClause(" ", columns)),
            CopySource::Statement(statement, _) => write!(f, "COPY ({statement})"),
        }?;
        f.write_str(if self.from { " FROM " } else { " TO " })?;
        f.write_str(when(self.program, "PROGRAM "))?;
        match &self.file {
            Some(file) => Text(file).fmt(f),
            None => f.write_str(if self.from { "STDIN" } else { "STDOUT" }),
        }?;
        write!(f, "{}{}", Options(" WITH ", &self.options, Command), Clause(" WHERE ", &self.filter))
    }
}

impl Display for Explain {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "EXPLAIN {}{}", Options("", &self.options, Command), when(!self.options.is_empty(), " "))?;
        self.statement.fmt(f)
    }
}

impl Display for Do {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "DO{} {}", NameClause(" LANGUAGE ", &self.language), Body(&self.body))
    }
}
