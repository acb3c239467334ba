//! Syntax trees of the SQL/XML functions, which have special syntax.

use super::{Alias, Expr, TypeName};

/// A call of an SQL/XML function.
#[derive(Debug, Clone, PartialEq)]
pub enum XmlFunction {
    /// XMLCONCAT.
    Concat(Vec<Expr>),
    /// XMLELEMENT.
    Element {
        name: String,
        /// The XMLATTRIBUTES clause.
        attributes: Vec<XmlAttribute>,
        content: Vec<Expr>,
    },
    /// XMLFOREST.
    Forest(Vec<XmlAttribute>),
    /// XMLPARSE.
    Parse {
        /// True for DOCUMENT, false for CONTENT.
        document: bool,
        text: Expr,
        /// Whether PRESERVE WHITESPACE is specified.
        preserve_whitespace: bool,
    },
    /// XMLPI.
    ProcessingInstruction { name: String, content: Option<Expr> },
    /// XMLROOT.
    Root {
        /// The document.
        value: Expr,
        /// VERSION; `None` for NO VALUE.
        version: Option<Expr>,
        /// STANDALONE, if it was written.
        standalone: Option<XmlStandalone>,
    },
    /// XMLSERIALIZE.
    Serialize {
        /// True for DOCUMENT, false for CONTENT.
        document: bool,
        /// The XML value to serialize.
        value: Expr,
        /// The result type.
        ty: TypeName,
    },
}

/// The STANDALONE option of XMLROOT.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum XmlStandalone {
    Yes,
    No,
    NoValue,
}

/// `value AS name` in XMLATTRIBUTES and XMLFOREST.
#[derive(Debug, Clone, PartialEq)]
pub struct XmlAttribute {
    pub value: Expr,
    /// The name after AS, or else the name of the referenced column.
    pub name: Option<String>,
}

/// XMLTABLE, in FROM.
#[derive(Debug, Clone, PartialEq)]
pub struct XmlTable {
    /// Whether LATERAL is specified.
    pub lateral: bool,
    /// The XMLNAMESPACES clause: each namespace URI with its prefix, or with `None` for the DEFAULT
    /// namespace.
    pub namespaces: Vec<(Expr, Option<String>)>,
    /// The XPath row expression. Each node that it matches produces a row.
    pub rows: Expr,
    /// The PASSING clause.
    pub document: Expr,
    /// The COLUMNS clause.
    pub columns: Vec<XmlTableColumn>,
    pub alias: Option<Alias>,
}

/// A column of XMLTABLE.
#[derive(Debug, Clone, PartialEq)]
pub struct XmlTableColumn {
    pub name: String,
    /// The column type, or `None` for FOR ORDINALITY.
    pub ty: Option<TypeName>,
    /// The PATH clause.
    pub path: Option<Expr>,
    /// The DEFAULT clause.
    pub default: Option<Expr>,
    /// Whether NOT NULL is specified.
    pub not_null: bool,
}

impl XmlFunction {
    /// Returns the function's name in lower case.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            XmlFunction::Concat(_) => "xmlconcat",
            XmlFunction::Element { .. } => "xmlelement",
            XmlFunction::Forest(_) => "xmlforest",
            XmlFunction::Parse { .. } => "xmlparse",
            XmlFunction::ProcessingInstruction { .. } => "xmlpi",
            XmlFunction::Root { .. } => "xmlroot",
            XmlFunction::Serialize { .. } => "xmlserialize",
        }
    }
}
