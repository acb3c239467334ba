//! Renders the SQL/XML functions and XMLTABLE.

use std::fmt::{Display, Formatter, Result};

use super::expr::{PrimaryExpr, Restricted};
use super::{Clause, Joined, Name, when};
use crate::ast::{XmlAttribute, XmlFunction, XmlStandalone, XmlTable, XmlTableColumn};

impl Display for XmlFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let document = |document: &bool| if *document { "DOCUMENT" } else { "CONTENT" };
        match self {
            XmlFunction::Concat(values) => write!(f, "XMLCONCAT({})", Joined(values, ", ")),
            XmlFunction::Element { name, attributes, content } => {
                write!(f, "XMLELEMENT(NAME {}", Name(name))?;
                if !attributes.is_empty() {
                    write!(f, ", XMLATTRIBUTES({})", Joined(attributes, ", "))?;
                }
                content.iter().try_for_each(|value| write!(f, ", {value}"))?;
                f.write_str(")")
            }
            XmlFunction::Forest(values) => write!(f, "XMLFOREST({})", Joined(values, ", ")),
            XmlFunction::Parse { document: whole, text, preserve_whitespace } => {
                let preserve = when(*preserve_whitespace, " PRESERVE WHITESPACE");
                write!(f, "XMLPARSE({} {text}{preserve})", document(whole))
            }
            XmlFunction::ProcessingInstruction { name, content } => {
                write!(f, "XMLPI(NAME {}{})", Name(name), Clause(", ", content))
            }
            XmlFunction::Root { value, version, standalone } => {
                write!(f, "XMLROOT({value}, VERSION ")?;
                match version {
                    Some(version) => write!(f, "{version}"),
                    None => f.write_str("NO VALUE"),
                }?;
                f.write_str(match standalone {
                    None => ")",
                    Some(XmlStandalone::Yes) => ", STANDALONE YES)",
                    Some(XmlStandalone::No) => ", STANDALONE NO)",
                    Some(XmlStandalone::NoValue) => ", STANDALONE NO VALUE)",
                })
            }
            XmlFunction::Serialize { document: whole, value, ty } => {
                write!(f, "XMLSERIALIZE({} {value} AS {ty})", document(whole))
            }
        }
    }
}

impl Display for XmlAttribute {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let name = self.name.as_ref().map(|name| Name(name));
        write!(f, "{}{}", self.value, Clause(" AS ", &name))
    }
}

impl Display for XmlTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}XMLTABLE(", when(self.lateral, "LATERAL "))?;
        for (place, (uri, name)) in self.namespaces.iter().enumerate() {
            f.write_str(if place == 0 { "XMLNAMESPACES(" } else { ", " })?;
            match name {
                Some(name) => write!(f, "{} AS {}", Restricted(uri), Name(name)),
                None => write!(f, "DEFAULT {}", Restricted(uri)),
            }?;
        }
        f.write_str(when(!self.namespaces.is_empty(), "), "))?;
        write!(f, "{} PASSING {} COLUMNS ", PrimaryExpr(&self.rows), PrimaryExpr(&self.document))?;
        write!(f, "{}){}", Joined(&self.columns, ", "), Clause(" AS ", &self.alias))
    }
}

impl Display for XmlTableColumn {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let Some(ty) = &self.ty else { return write!(f, "{} FOR ORDINALITY", Name(&self.name)) };
        let path = self.path.as_ref().map(Restricted);
        let default = self.default.as_ref().map(Restricted);
        write!(f, "{} {ty}{}{}", Name(&self.name), Clause(" PATH ", &path), Clause(" DEFAULT ", &default))?;
        f.write_str(when(self.not_null, " NOT NULL"))
    }
}
