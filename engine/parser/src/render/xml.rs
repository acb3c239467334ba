//! Renders the SQL/XML functions and XMLTABLE.

use std::fmt::{Display, Formatter, Result};

use super::pieces::{Piece, Pieces};
use super::{Clause, Name, when};
use crate::ast::{XmlAttribute, XmlFunction, XmlStandalone, XmlTable, XmlTableColumn};

impl XmlFunction {
    /// Returns the text of the call.
    #[must_use]
    pub fn pieces(&self) -> Pieces<'_> {
        let kind = |is_document: &bool| if *is_document { "DOCUMENT " } else { "CONTENT " };
        let mut out = Pieces::default();
        out.text(self.name().to_ascii_uppercase()).text("(");
        match self {
            XmlFunction::Concat(values) => out.list(values, Pieces::expr),
            XmlFunction::Element { name, attributes, content } => {
                out.text("NAME ").text(Name(name));
                if !attributes.is_empty() {
                    out.text(", XMLATTRIBUTES(").list(attributes, attribute).text(")");
                }
                out.text(when(!content.is_empty(), ", ")).list(content, Pieces::expr)
            }
            XmlFunction::Forest(values) => out.list(values, attribute),
            XmlFunction::Parse { document, text, preserve_whitespace } => out
                .text(kind(document))
                .expr(text)
                .text(if *preserve_whitespace { " PRESERVE WHITESPACE" } else { " STRIP WHITESPACE" }),
            XmlFunction::ProcessingInstruction { name, content } => out
                .text("NAME ")
                .text(Name(name))
                .text(when(content.is_some(), ", "))
                .list(content, Pieces::expr),
            XmlFunction::Root { value, version, standalone } => {
                out.expr(value)
                    .text(", VERSION ")
                    .text(when(version.is_none(), "NO VALUE"))
                    .list(version, Pieces::expr);
                out.text(match standalone {
                    None => "",
                    Some(XmlStandalone::Yes) => ", STANDALONE YES",
                    Some(XmlStandalone::No) => ", STANDALONE NO",
                    Some(XmlStandalone::NoValue) => ", STANDALONE NO VALUE",
                })
            }
            XmlFunction::Serialize { document, value, ty } => {
                out.text(kind(document)).expr(value).text(" AS ").push(Piece::Type(ty))
            }
        }
        .text(")");
        out
    }
}

fn attribute<'a, 'o>(out: &'o mut Pieces<'a>, attribute: &'a XmlAttribute) -> &'o mut Pieces<'a> {
    out.expr(&attribute.value).text(Clause(" AS ", &attribute.name.as_ref().map(|name| Name(name))))
}

impl XmlTable {
    /// Returns the text of the call, without LATERAL and the alias.
    #[must_use]
    pub fn pieces(&self) -> Pieces<'_> {
        let mut out = Pieces::default();
        out.text("XMLTABLE(");
        if !self.namespaces.is_empty() {
            out.text("XMLNAMESPACES(").list(&self.namespaces, |out, (uri, prefix)| match prefix {
                Some(prefix) => out.push(Piece::Operand(uri)).text(" AS ").text(Name(prefix)),
                None => out.text("DEFAULT ").push(Piece::Operand(uri)),
            });
            out.text("), ");
        }
        out.push(Piece::Operand(&self.rows)).text(" PASSING ").push(Piece::Operand(&self.document));
        out.text(" COLUMNS ").list(&self.columns, column).text(")");
        out
    }
}

fn column<'a, 'o>(out: &'o mut Pieces<'a>, column: &'a XmlTableColumn) -> &'o mut Pieces<'a> {
    out.text(Name(&column.name)).text(" ");
    let Some(ty) = &column.ty else { return out.text("FOR ORDINALITY") };
    out.push(Piece::Type(ty));
    for (word, value) in [(" DEFAULT ", &column.default), (" PATH ", &column.path)] {
        out.list(value, |out, value| out.text(word).push(Piece::Operand(value)));
    }
    out.text(when(column.not_null, " NOT NULL"))
}

impl Display for XmlFunction {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        self.pieces().fmt(f)
    }
}

impl Display for XmlTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}{}", when(self.lateral, "LATERAL "), self.pieces(), Clause(" AS ", &self.alias))
    }
}

impl Display for XmlAttribute {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        attribute(&mut Pieces::default(), self).fmt(f)
    }
}

impl Display for XmlTableColumn {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        column(&mut Pieces::default(), self).fmt(f)
    }
}
