//! Renders DDL for types, domains, collations and extensions.

use std::fmt::{Display, Formatter, Result};

use super::object::Object;
use super::options::{AlteredOption, Definition, Options};
use crate::ast::{
    AlterBaseType, AlterCompositeType, AlterDomain, AlterEnum, AlterExtension, AttributeChange,
    ColumnDeclaration, CreateCollation, CreateDomain, CreateExtension, CreateType, DomainChange, EnumChange,
    ExtensionChange, TypeDefinition,
};
use crate::render::{Clause, Joined, Name, NameClause, Text, when};

impl Display for CreateType {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE TYPE {}", self.name)?;
        match &self.definition {
            TypeDefinition::Enum(labels) => {
                let labels: Vec<Text<'_>> = labels.iter().map(|label| Text(label)).collect();
                write!(f, " AS ENUM ({})", Joined(&labels, ", "))
            }
            TypeDefinition::Composite(attributes) => write!(f, " AS ({})", Joined(attributes, ", ")),
            TypeDefinition::Range(options) => Options(" AS RANGE ", options, Definition).fmt(f),
            TypeDefinition::Base(options) => Options(" ", options, Definition).fmt(f),
            TypeDefinition::Shell => Ok(()),
        }
    }
}

impl Display for AlterEnum {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER TYPE {} ", self.name)?;
        match &self.change {
            EnumChange::Add { if_not_exists, label, beside } => {
                write!(f, "ADD VALUE {}{}", when(*if_not_exists, "IF NOT EXISTS "), Text(label))?;
                let Some((before, other)) = beside else { return Ok(()) };
                write!(f, " {} {}", if *before { "BEFORE" } else { "AFTER" }, Text(other))
            }
            EnumChange::Rename { from, to } => write!(f, "RENAME VALUE {} TO {}", Text(from), Text(to)),
        }
    }
}

impl Display for AlterBaseType {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER TYPE {}{}", self.name, Options(" SET ", &self.options, AlteredOption))
    }
}

impl Display for AlterCompositeType {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER TYPE {} {}", self.name, Joined(&self.changes, ", "))
    }
}

impl Display for AttributeChange {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let cascade = match self {
            AttributeChange::Add { attribute, cascade } => {
                write!(f, "ADD ATTRIBUTE {attribute}")?;
                cascade
            }
            AttributeChange::Drop { if_exists, name, cascade } => {
                write!(f, "DROP ATTRIBUTE {}{}", when(*if_exists, "IF EXISTS "), Name(name))?;
                cascade
            }
            AttributeChange::SetType { attribute, cascade } => {
                let ColumnDeclaration { name, ty, collation } = attribute;
                write!(f, "ALTER ATTRIBUTE {} TYPE {ty}{}", Name(name), Clause(" COLLATE ", collation))?;
                cascade
            }
        };
        f.write_str(when(*cascade, " CASCADE"))
    }
}

impl Display for CreateDomain {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE DOMAIN {} AS {}{}", self.name, self.ty, Clause(" COLLATE ", &self.collation))?;
        self.constraints.iter().try_for_each(|constraint| write!(f, " {constraint}"))
    }
}

impl Display for AlterDomain {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER DOMAIN {} ", self.name)?;
        match &self.change {
            DomainChange::SetDefault(value) => write!(f, "SET DEFAULT {value}"),
            DomainChange::DropDefault => f.write_str("DROP DEFAULT"),
            DomainChange::SetNotNull => f.write_str("SET NOT NULL"),
            DomainChange::DropNotNull => f.write_str("DROP NOT NULL"),
            DomainChange::AddConstraint(constraint) if constraint.as_not_null().is_some() => {
                write!(f, "ADD{} NOT NULL", crate::render::NameClause(" CONSTRAINT ", &constraint.name))
            }
            DomainChange::AddConstraint(constraint) => write!(f, "ADD {constraint}"),
            DomainChange::DropConstraint { if_exists, name, cascade } => {
                let exists = when(*if_exists, "IF EXISTS ");
                write!(f, "DROP CONSTRAINT {exists}{}{}", Name(name), when(*cascade, " CASCADE"))
            }
            DomainChange::ValidateConstraint(name) => write!(f, "VALIDATE CONSTRAINT {}", Name(name)),
        }
    }
}

impl Display for CreateCollation {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE COLLATION {}{}", when(self.if_not_exists, "IF NOT EXISTS "), self.name)?;
        write!(f, "{}{}", Clause(" FROM ", &self.from), Options(" ", &self.options, Definition))
    }
}

impl Display for CreateExtension {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE EXTENSION {}{}", when(self.if_not_exists, "IF NOT EXISTS "), Name(&self.name))?;
        let version = self.version.as_ref().map(|version| Text(version));
        write!(f, "{}{}", NameClause(" SCHEMA ", &self.schema), Clause(" VERSION ", &version))?;
        f.write_str(when(self.cascade, " CASCADE"))
    }
}

impl Display for AlterExtension {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER EXTENSION {} ", Name(&self.name))?;
        match &self.change {
            ExtensionChange::Update(None) => f.write_str("UPDATE"),
            ExtensionChange::Update(Some(version)) => write!(f, "UPDATE TO {}", Text(version)),
            ExtensionChange::Add(kind, object) => {
                write!(f, "ADD {} {}", kind.sql_keywords(), Object(*kind, object))
            }
            ExtensionChange::Drop(kind, object) => {
                write!(f, "DROP {} {}", kind.sql_keywords(), Object(*kind, object))
            }
        }
    }
}
