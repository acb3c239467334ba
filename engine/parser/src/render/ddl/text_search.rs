//! Renders DDL for text search configurations and dictionaries.

use std::fmt::{Display, Formatter, Result};

use super::options::{Definition, Options};
use crate::ast::{AlterTextSearchDictionary, AlterTextSearchMapping, CreateTextSearch, MappingChange};
use crate::render::{Joined, Name};

impl Display for CreateTextSearch {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(
            f,
            "CREATE {} {}{}",
            self.kind.sql_keywords(),
            self.name,
            Options(" ", &self.options, Definition)
        )
    }
}

impl Display for AlterTextSearchDictionary {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER TEXT SEARCH DICTIONARY {}{}", self.name, Options(" ", &self.options, Definition))
    }
}

impl Display for AlterTextSearchMapping {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let action = match self.change {
            MappingChange::Add(_) => "ADD MAPPING",
            MappingChange::Set(_) | MappingChange::Replace { .. } => "ALTER MAPPING",
            MappingChange::Drop { if_exists: false } => "DROP MAPPING",
            MappingChange::Drop { if_exists: true } => "DROP MAPPING IF EXISTS",
        };
        write!(f, "ALTER TEXT SEARCH CONFIGURATION {} {action}", self.name)?;
        if !self.token_types.is_empty() {
            let names: Vec<Name<'_>> = self.token_types.iter().map(|name| Name(name)).collect();
            write!(f, " FOR {}", Joined(&names, ", "))?;
        }
        match &self.change {
            MappingChange::Add(names) | MappingChange::Set(names) => {
                write!(f, " WITH {}", Joined(names, ", "))
            }
            MappingChange::Replace { old, new } => write!(f, " REPLACE {old} WITH {new}"),
            MappingChange::Drop { .. } => Ok(()),
        }
    }
}
