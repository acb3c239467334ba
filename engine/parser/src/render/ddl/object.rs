//! Renders object references and the commands common to all object kinds, such as DROP and COMMENT.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{
    Comment, DependsOnExtension, Drop, FunctionSignature, ObjectKind, ObjectReference, OperatorSignature,
    Rename, SecurityLabel, SetOwner, SetSchema, TypeName,
};
use crate::render::expr::BareOperator;
use crate::render::{Joined, Name, NameClause, Text, when};

/// Renders an object reference. The kind is needed because aggregates and domain constraints have special syntax.
pub(crate) struct Object<'a>(pub(crate) ObjectKind, pub(crate) &'a ObjectReference);

impl Display for Object<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.1 {
            ObjectReference::Name(name) => name.fmt(f),
            ObjectReference::Type(ty) => ty.fmt(f),
            ObjectReference::Function(FunctionSignature { name, parameters: Some(parameters) })
                if self.0 == ObjectKind::Aggregate && parameters.is_empty() =>
            {
                write!(f, "{name}(*)")
            }
            ObjectReference::Function(function) => function.fmt(f),
            ObjectReference::Operator(operator) => operator.fmt(f),
            ObjectReference::On { name, relation } => {
                let domain = when(self.0 == ObjectKind::DomainConstraint, "DOMAIN ");
                write!(f, "{} ON {domain}{relation}", Name(name))
            }
            ObjectReference::Cast(from, to) => write!(f, "({from} AS {to})"),
            ObjectReference::Using(name, method) => write!(f, "{name} USING {}", Name(method)),
            ObjectReference::Transform(ty, language) => write!(f, "FOR {ty} LANGUAGE {}", Name(language)),
            ObjectReference::LargeObject(number) => number.fmt(f),
        }
    }
}

impl Display for FunctionSignature {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.name.fmt(f)?;
        self.parameters.as_ref().map_or(Ok(()), |parameters| write!(f, "({})", Joined(parameters, ", ")))
    }
}

impl Display for OperatorSignature {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{} ({}, {})", BareOperator(&self.operator), Side(&self.left), Side(&self.right))
    }
}

/// Renders an operator's operand type, or NONE.
struct Side<'a>(&'a Option<TypeName>);

impl Display for Side<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0 {
            Some(ty) => ty.fmt(f),
            None => f.write_str("NONE"),
        }
    }
}

impl Display for Drop {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let objects: Vec<Object<'_>> = self.objects.iter().map(|object| Object(self.kind, object)).collect();
        let concurrently = when(self.concurrently, "CONCURRENTLY ");
        let exists = when(self.if_exists, "IF EXISTS ");
        write!(f, "DROP {} {concurrently}{exists}{}", self.kind.sql_keywords(), Joined(&objects, ", "))?;
        f.write_str(when(self.cascade, " CASCADE"))
    }
}

impl Display for Rename {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        let only = when(self.only, "ONLY ");
        write!(
            f,
            "ALTER {} {exists}{only}{} RENAME ",
            self.of.sql_keywords(),
            Object(self.of, &self.object)
        )?;
        if let Some(part) = &self.part {
            write!(f, "{} {} ", self.kind.sql_keywords(), Name(part))?;
        }
        write!(f, "TO {}{}", Name(&self.new_name), when(self.cascade, " CASCADE"))
    }
}

impl Display for SetSchema {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        let object = Object(self.kind, &self.object);
        write!(f, "ALTER {} {exists}{object} SET SCHEMA {}", self.kind.sql_keywords(), Name(&self.schema))
    }
}

impl Display for SetOwner {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        let object = Object(self.kind, &self.object);
        write!(f, "ALTER {} {exists}{object} OWNER TO {}", self.kind.sql_keywords(), self.owner)
    }
}

impl Display for DependsOnExtension {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let object = Object(self.kind, &self.object);
        let no = when(self.no, "NO ");
        write!(
            f,
            "ALTER {} {object} {no}DEPENDS ON EXTENSION {}",
            self.kind.sql_keywords(),
            Name(&self.extension)
        )
    }
}

impl Display for Comment {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let object = Object(self.kind, &self.object);
        write!(f, "COMMENT ON {} {object} IS {}", self.kind.sql_keywords(), TextOrNull(&self.text))
    }
}

impl Display for SecurityLabel {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let object = Object(self.kind, &self.object);
        write!(f, "SECURITY LABEL{} ON ", NameClause(" FOR ", &self.provider))?;
        write!(f, "{} {object} IS {}", self.kind.sql_keywords(), TextOrNull(&self.label))
    }
}

/// Renders a string literal, or NULL.
pub(crate) struct TextOrNull<'a>(pub(crate) &'a Option<String>);

impl Display for TextOrNull<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0 {
            Some(text) => Text(text).fmt(f),
            None => f.write_str("NULL"),
        }
    }
}
