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
        write!(
            f,
            "{}{}{}",
            Name(&self.name),
            Clause(" ", &self.ty),
            NameClause(" COMPRESSION ", &self.compression)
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
            ColumnConstraintKind::NotNull => f.write_str("NOT NULL"),
            ColumnConstraintKind::Default(value) => write!(f, "DEFAULT {}", Restricted(value)),
            ColumnConstraintKind::Check { condition, no_inherit } => {
                write!(f, "CHECK ({condition}){}", when(*no_inherit, " NO INHERIT"))
            }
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
            TableConstraintKind::Check { condition, no_inherit } => {
                write!(f, "CHECK ({condition}){}", when(*no_inherit, " NO INHERIT"))
            }
            TableConstraintKind::Key { primary, nulls_not_distinct, columns, parameters } => {
                let words = if *primary { "PRIMARY KEY" } else { "UNIQUE" };
                let nulls = when(*nulls_not_distinct, " NULLS NOT DISTINCT");
                write!(f, "{words}{nulls} ({}){parameters}", Names(columns))
            }
            TableConstraintKind::KeyUsingIndex { primary, index } => {
                let words = if *primary { "PRIMARY KEY" } else { "UNIQUE" };
                write!(f, "{words} USING INDEX {}", Name(index))
            }
            TableConstraintKind::ForeignKey { columns, references } => {
                write!(f, "FOREIGN KEY ({}) {references}", Names(columns))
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
            Options(" WITH ", &self.options, Definition)
        )?;
        NameClause(" USING INDEX TABLESPACE ", &self.tablespace).fmt(f)
    }
}

impl Display for References {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "REFERENCES {}{}", self.table, NamesClause(" ", &self.columns))?;
        f.write_str(match self.matching {
            ForeignKeyMatch::Simple => "",
            ForeignKeyMatch::Full => " MATCH FULL",
        })?;
        for (event, action) in [("DELETE", &self.on_delete), ("UPDATE", &self.on_update)] {
            if *action != ForeignKeyAction::NoAction {
                write!(f, " ON {event} {action}")?;
            }
        }
        Ok(())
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
