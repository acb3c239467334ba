//! Renders the statements for foreign data as SQL.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{ForeignStatement, UserMappingName, WrapperFunction};
use crate::render::{Clause, ListClause, Name, NamesClause, Text, when};

/// The OPTIONS clause of a new object, with a leading space.
struct NewOptions<'a>(&'a [(String, String)]);

impl Display for NewOptions<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let options: Vec<String> =
            self.0.iter().map(|(name, value)| format!("{} {}", Name(name), Text(value))).collect();
        ListClause(" OPTIONS ", &options).fmt(f)
    }
}

impl Display for WrapperFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let (word, name) = match self {
            WrapperFunction::Handler(name) => ("HANDLER", name),
            WrapperFunction::Validator(name) => ("VALIDATOR", name),
        };
        write!(f, "{}{word}{}", when(name.is_none(), "NO "), Clause(" ", name))
    }
}

impl Display for UserMappingName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "FOR {} SERVER {}", self.role, Name(&self.server))
    }
}

impl Display for ForeignStatement {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        use ForeignStatement as S;
        let list =
            |functions: &[WrapperFunction]| functions.iter().map(|one| format!(" {one}")).collect::<String>();
        write!(f, "{} ", self.tag())?;
        match self {
            S::CreateWrapper { name, functions, options } => {
                write!(f, "{}{}{}", Name(name), list(functions), NewOptions(options))
            }
            S::AlterWrapper { name, functions, changes } => {
                write!(f, "{}{}{}", Name(name), list(functions), ListClause(" OPTIONS ", changes))
            }
            S::CreateServer(create) => {
                write!(f, "{}{}", when(create.if_not_exists, "IF NOT EXISTS "), Name(&create.name))?;
                Clause(" TYPE ", &create.server_type.as_deref().map(Text)).fmt(f)?;
                Clause(" VERSION ", &create.version.as_deref().map(Text)).fmt(f)?;
                write!(f, " FOREIGN DATA WRAPPER {}{}", Name(&create.wrapper), NewOptions(&create.options))
            }
            S::AlterServer { name, version, changes } => {
                let version = version
                    .as_ref()
                    .map(|new| new.as_deref().map_or("NULL".to_owned(), |new| Text(new).to_string()));
                write!(
                    f,
                    "{}{}{}",
                    Name(name),
                    Clause(" VERSION ", &version),
                    ListClause(" OPTIONS ", changes)
                )
            }
            S::CreateUserMapping { if_not_exists, mapping, options } => {
                write!(f, "{}{mapping}{}", when(*if_not_exists, "IF NOT EXISTS "), NewOptions(options))
            }
            S::AlterUserMapping { mapping, changes } => {
                write!(f, "{mapping}{}", ListClause(" OPTIONS ", changes))
            }
            S::DropUserMapping { if_exists, mapping } => {
                write!(f, "{}{mapping}", when(*if_exists, "IF EXISTS "))
            }
            S::CreateTable(create) => {
                create.table.fmt_name_and_columns(f)?;
                write!(f, " SERVER {}{}", Name(&create.server), NewOptions(&create.options))
            }
            S::ImportSchema(import) => {
                let tables =
                    NamesClause(if import.is_limited { " LIMIT TO " } else { " EXCEPT " }, &import.tables);
                write!(f, "{}{tables} FROM SERVER {}", Name(&import.remote_schema), Name(&import.server))?;
                write!(f, " INTO {}{}", Name(&import.local_schema), NewOptions(&import.options))
            }
        }
    }
}
