//! Renders column definitions and constraints as SQL.

use std::fmt::{Display, Formatter, Result};

use super::options::{Definition, Foreign, Options};
use crate::ast::{
    ColumnConstraint, ColumnConstraintKind, ColumnDefinition, ConstraintTiming, ForeignKeyAction,
    ForeignKeyMatch, IndexParameters, References, TableConstraint, TableConstraintKind,
};
use crate::render::expr::Restricted;
use crate::render::{Clause, Joined, ListClause, Name, NameClause, Names, NamesClause, when};

impl Display for ColumnDefinition {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let (storage, compression) = self.storage_and_compression();
        write!(
            f,
            "{}{}{}{}",
            Name(&self.name),
            Clause(" ", &self.ty),
            NameClause(" STORAGE ", &storage.map(str::to_owned)),
            NameClause(" COMPRESSION ", &compression.map(str::to_owned))
        )?;
        let foreign: Vec<Foreign<'_>> = self.foreign_options.iter().map(Foreign).collect();
        write!(f, "{}{}", ListClause(" OPTIONS ", &foreign), Clause(" COLLATE ", &self.collation))?;
        self.constraints.iter().try_for_each(|constraint| write!(f, " {constraint}"))
    }
}

impl Display for ColumnConstraint {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if let Some(name) = &self.name {
            write!(f, "CONSTRAINT {} ", Name(name))?;
        }
        match &self.kind {
            ColumnConstraintKind::Null => f.write_str("NULL"),
            ColumnConstraintKind::NotNull => {
                let no_inherit = self.as_not_null("").is_some_and(|own| own.no_inherit);
                return write!(f, "NOT NULL{}", when(no_inherit, " NO INHERIT"));
            }
            ColumnConstraintKind::Default(value) => write!(f, "DEFAULT {}", Restricted(value)),
            ColumnConstraintKind::Check { condition, no_inherit } => check(f, condition, *no_inherit),
            ColumnConstraintKind::Generated(value) => write!(f, "GENERATED ALWAYS AS ({value}) STORED"),
            ColumnConstraintKind::VirtualGenerated(value) => {
                write!(f, "GENERATED ALWAYS AS ({value}) VIRTUAL")
            }
            ColumnConstraintKind::Identity { always, options } => {
                let when = if *always { "ALWAYS" } else { "BY DEFAULT" };
                write!(f, "GENERATED {when} AS IDENTITY")?;
                if options.is_empty() { Ok(()) } else { write!(f, " ({})", Joined(options, " ")) }
            }
            ColumnConstraintKind::PrimaryKey(parameters) => write!(f, "PRIMARY KEY{parameters}"),
            ColumnConstraintKind::Unique { nulls_not_distinct, parameters } => {
                write!(f, "UNIQUE{}{parameters}", when(*nulls_not_distinct, " NULLS NOT DISTINCT"))
            }
            ColumnConstraintKind::References(references) => references.fmt(f),
        }?;
        self.timing.fmt(f)
    }
}

impl Display for TableConstraint {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if let Some(name) = &self.name {
            write!(f, "CONSTRAINT {} ", Name(name))?;
        }
        match &self.kind {
            _ if let Some(own) = self.as_not_null() => {
                write!(f, "NOT NULL {}{}", Name(own.column), when(own.no_inherit, " NO INHERIT"))
            }
            TableConstraintKind::Check { condition, no_inherit } => check(f, condition, *no_inherit),
            TableConstraintKind::Key { primary, nulls_not_distinct, columns, parameters } => {
                let words = if *primary { "PRIMARY KEY" } else { "UNIQUE" };
                let nulls = when(*nulls_not_distinct, " NULLS NOT DISTINCT");
                let overlaps = when(parameters.is_without_overlaps(), " WITHOUT OVERLAPS");
                write!(f, "{words}{nulls} ({}{overlaps}){parameters}", Names(columns))
            }
            TableConstraintKind::KeyUsingIndex { primary, index } => {
                let words = if *primary { "PRIMARY KEY" } else { "UNIQUE" };
                write!(f, "{words} USING INDEX {}", Name(index))
            }
            TableConstraintKind::ForeignKey { columns, references } => {
                f.write_str("FOREIGN KEY")?;
                key_columns(f, columns, references.periods().0)?;
                write!(f, " {references}")
            }
            TableConstraintKind::Exclude { access_method, elements, parameters, filter } => {
                write!(f, "EXCLUDE{} (", NameClause(" USING ", access_method))?;
                for (place, (element, operator)) in elements.iter().enumerate() {
                    write!(f, "{}{element} WITH {operator}", when(place > 0, ", "))?;
                }
                write!(f, "){parameters}")?;
                filter.as_ref().map_or(Ok(()), |filter| write!(f, " WHERE ({filter})"))
            }
        }?;
        self.timing.fmt(f)
    }
}

impl Display for ConstraintTiming {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(when(self.deferrable, " DEFERRABLE"))?;
        f.write_str(when(self.initially_deferred, " INITIALLY DEFERRED"))?;
        f.write_str(when(self.not_valid, " NOT VALID"))
    }
}

impl Display for IndexParameters {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(
            f,
            "{}{}",
            NamesClause(" INCLUDE ", &self.include),
            Options(" WITH ", &self.storage_options(), Definition)
        )?;
        NameClause(" USING INDEX TABLESPACE ", &self.tablespace).fmt(f)
    }
}

impl Display for References {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "REFERENCES {}", self.table)?;
        key_columns(f, self.column_names(), self.periods().1)?;
        f.write_str(match self.matching {
            ForeignKeyMatch::Simple => "",
            ForeignKeyMatch::Full => " MATCH FULL",
        })?;
        for (event, action) in [("DELETE", &self.on_delete), ("UPDATE", &self.on_update)] {
            if *action != ForeignKeyAction::NoAction {
                write!(f, " ON {event} {action}")?;
            }
        }
        f.write_str(when(!self.is_enforced(), " NOT ENFORCED"))
    }
}

fn check(f: &mut Formatter<'_>, condition: &crate::ast::Expr, no_inherit: bool) -> Result {
    let (condition, is_enforced) = condition.split_enforcement();
    write!(f, "CHECK ({condition}){}{}", when(no_inherit, " NO INHERIT"), when(!is_enforced, " NOT ENFORCED"))
}

/// Writes the columns of one side of a foreign key, if there are any.
fn key_columns(f: &mut Formatter<'_>, columns: &[String], has_period: bool) -> Result {
    match columns.split_last().filter(|_| has_period) {
        Some((period, others)) => write!(f, " ({}, PERIOD {})", Names(others), Name(period)),
        None => NamesClause(" ", columns).fmt(f),
    }
}

impl Display for ForeignKeyAction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            ForeignKeyAction::NoAction => f.write_str("NO ACTION"),
            ForeignKeyAction::Restrict => f.write_str("RESTRICT"),
            ForeignKeyAction::Cascade => f.write_str("CASCADE"),
            ForeignKeyAction::SetNull(columns) => write!(f, "SET NULL{}", NamesClause(" ", columns)),
            ForeignKeyAction::SetDefault(columns) => write!(f, "SET DEFAULT{}", NamesClause(" ", columns)),
        }
    }
}
