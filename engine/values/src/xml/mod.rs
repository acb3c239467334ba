//! The xml type. A value is its text, which `roxmltree` checks on input. The parser never reads external entities.
//!
//! | module | purpose |
//! | --- | --- |
//! | this module | input, output and the XML declaration |
//! | `build` | escaping, and the mapping of SQL names and values to XML |
//! | `serialize` | writing parsed nodes |
//! | `table` | the rows of a table or query as XML |
//! | `xpath` | XPath 1.0 |

pub(crate) mod build;
mod cdata;
pub(crate) mod serialize;
pub mod table;
pub(crate) mod xpath;

use std::borrow::Cow;
use std::fmt::Write;

pub use build::{concatenate, name_from_identifier};
pub(crate) use cdata::mark_cdata;
use roxmltree::{Document, Error, ParsingOptions};

use crate::{Datum, SqlError, SqlResult, sqlstate};

/// The most bytes that the entity references of one value may expand to.
const EXPANSION_MAX: usize = 256 << 20;
/// The most references that the parser follows inside one entity.
const NESTED_REFERENCES_MAX: usize = 255;
/// The most attributes of one element. The parser compares each with all others.
const ATTRIBUTES_MAX: usize = 10_000;
/// The most namespace prefixes that a value may use without declaring them.
const UNDECLARED_PREFIXES_MAX: usize = 64;

/// Whether a value must be a document, with a single root element, or may be any content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum XmlOption {
    Document,
    Content,
}

impl XmlOption {
    #[must_use]
    pub fn from_is_document(is_document: bool) -> XmlOption {
        if is_document { XmlOption::Document } else { XmlOption::Content }
    }

    fn invalid(self, detail: impl Into<String>) -> SqlError {
        match self {
            XmlOption::Document => SqlError::new("2200M", "invalid XML document"),
            XmlOption::Content => SqlError::new("2200N", "invalid XML content"),
        }
        .detail(detail.into())
    }
}

/// The parts of an XML declaration that SQL keeps. The encoding is always that of the connection.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Declaration<'t> {
    pub(crate) version: Option<&'t str>,
    pub(crate) standalone: Option<bool>,
}

impl<'t> Declaration<'t> {
    /// Splits a value into its declaration and the rest. Returns `None` if the declaration is malformed.
    fn parse(text: &'t str) -> Option<(Declaration<'t>, &'t str)> {
        let is_name_part = |c: char| c.is_alphanumeric() || ".-_:".contains(c);
        let Some(mut rest) = text.strip_prefix("<?xml").filter(|rest| !rest.starts_with(is_name_part)) else {
            return Some((Declaration::default(), text));
        };
        let mut attribute = |name: &str| {
            let after =
                rest.strip_prefix(|c: char| c.is_ascii_whitespace())?.trim_start().strip_prefix(name)?;
            let quoted = after.trim_start().strip_prefix('=')?.trim_start();
            let quote = quoted.chars().next().filter(|c| matches!(c, '"' | '\''))?;
            let (value, others) = quoted[1..].split_once(quote)?;
            rest = others;
            Some(value)
        };
        let version = Some(attribute("version")?);
        attribute("encoding");
        let standalone = match attribute("standalone") {
            None => None,
            Some(word @ ("yes" | "no")) => Some(word == "yes"),
            Some(_) => return None,
        };
        Some((Declaration { version, standalone }, rest.trim_start().strip_prefix("?>")?))
    }

    /// Splits a valid value into its declaration and the rest.
    pub(crate) fn split(text: &'t str) -> (Declaration<'t>, &'t str) {
        Declaration::parse(text).unwrap_or((Declaration::default(), text))
    }

    /// Returns the declaration's text, which is empty if it would state only the defaults.
    pub(crate) fn to_text(self) -> String {
        let version = self.version.unwrap_or("1.0");
        match self.standalone {
            None if version == "1.0" => String::new(),
            None => format!("<?xml version=\"{version}\"?>"),
            Some(yes) => {
                format!("<?xml version=\"{version}\" standalone=\"{}\"?>", if yes { "yes" } else { "no" })
            }
        }
    }
}

/// Returns the output form of a value, in which the declaration is normalized.
pub(crate) fn output(text: &str) -> Cow<'_, str> {
    let (declaration, rest) = Declaration::split(text);
    match declaration.to_text() {
        _ if rest.len() == text.len() => text.into(),
        none if none.is_empty() => rest.strip_prefix('\n').unwrap_or(rest).into(),
        declared => (declared + rest).into(),
    }
}

/// Checks that `text` is well formed and returns it as a value.
pub(crate) fn parse(text: &str, option: XmlOption) -> SqlResult<Datum> {
    validate(text, option).map(|()| Datum::text(text))
}

pub(crate) fn validate(text: &str, option: XmlOption) -> SqlResult<()> {
    let (_, body) =
        Declaration::parse(text).ok_or_else(|| option.invalid("The XML declaration is malformed."))?;
    check_limits(body)?;
    if let Some(doctype) = body.find("<!DOCTYPE")
        && parse_tree(&format!("{}<a/>", &body[..doctype])).is_ok()
    {
        return parse_tree(body).map(drop).map_err(|error| option.invalid(error.to_string()));
    }
    // A root element around the text makes content a document, and declares the prefixes that the text does not.
    let mut namespaces = String::new();
    for n in 0..=UNDECLARED_PREFIXES_MAX {
        let wrapped = format!("<content{namespaces}\n>{body}</content>");
        match parse_tree(&wrapped) {
            Ok(tree) if option == XmlOption::Content || is_single_element(&tree) => return Ok(()),
            Ok(_) => return Err(option.invalid("A document has one root element and no text around it.")),
            Err(Error::UnknownNamespace(prefix, _)) => {
                _ = write!(namespaces, " xmlns:{prefix}=\"urn:undeclared:{n}\"")
            }
            Err(error) => return Err(option.invalid(describe_wrapped(&error))),
        }
    }
    Err(too_large(format!(
        "uses more than {UNDECLARED_PREFIXES_MAX} namespace prefixes that it does not declare"
    )))
}

fn is_single_element(wrapped: &Document<'_>) -> bool {
    let children = || wrapped.root_element().children();
    children().filter(roxmltree::Node::is_element).count() == 1
        && children()
            .filter(roxmltree::Node::is_text)
            .all(|text| text.text().unwrap_or_default().trim().is_empty())
}

/// Describes an error in text that follows one line of the wrapper.
fn describe_wrapped(error: &Error) -> String {
    let (message, at) = (error.to_string(), error.pos());
    match error {
        Error::UnexpectedCloseTag(open, close, _) if close == "content" => {
            format!("The element \"{open}\" is not closed.")
        }
        _ => {
            format!("line {}: {}", at.row.saturating_sub(1).max(1), message.replace(&format!(" at {at}"), ""))
        }
    }
}

fn parse_tree(text: &str) -> Result<Document<'_>, Error> {
    // A node takes about 100 bytes, and each tag starts an element and a text node.
    sextant_resources::reserve(text.bytes().filter(|byte| *byte == b'<').count() * 150);
    Document::parse_with_options(text, ParsingOptions { allow_dtd: true, ..ParsingOptions::default() })
}

/// Parses a value that must be a document.
pub(crate) fn document(text: &str) -> SqlResult<Document<'_>> {
    let (_, body) = Declaration::split(text);
    check_limits(body)?;
    parse_tree(body)
        .map_err(|error| SqlError::new("2200M", "could not parse XML document").detail(error.to_string()))
}

fn too_large(what: String) -> SqlError {
    SqlError::new(sqlstate::PROGRAM_LIMIT, format!("the XML value {what}"))
}

/// Rejects the input on which the parser's time or memory would grow faster than the text.
fn check_limits(text: &str) -> SqlResult<()> {
    let attributes =
        |tag: &str| tag.split('=').skip(1).filter(|rest| rest.trim_start().starts_with(['"', '\''])).count();
    if text.split('<').any(|tag| tag.len() > ATTRIBUTES_MAX && attributes(tag) > ATTRIBUTES_MAX) {
        return Err(too_large(format!("has an element with more than {ATTRIBUTES_MAX} attributes")));
    }
    let Some(last) = text.rfind("<!ENTITY") else { return Ok(()) };
    let quoted = text[last..].find(['"', '\'']).map_or(text.len(), |open| last + open);
    let end = text[quoted..].chars().next().and_then(|quote| text[quoted + 1..].find(quote));
    let (definitions, rest) = text.split_at(end.map_or(text.len(), |close| quoted + 1 + close));
    let nested = if definitions.contains('&') { NESTED_REFERENCES_MAX } else { 1 };
    match rest.matches('&').count().saturating_mul(definitions.len()).saturating_mul(nested) > EXPANSION_MAX {
        true => {
            Err(too_large(format!("has entities that may expand to more than {} MB", EXPANSION_MAX >> 20)))
        }
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn external_entities_are_never_read() {
        let text = "<!DOCTYPE a [<!ENTITY e SYSTEM \"file:///etc/hostname\">]><a>&e;</a>";
        assert_eq!(validate(text, XmlOption::Document).unwrap_err().sqlstate, "2200M");
    }

    #[test]
    fn expansion_is_limited() {
        let text =
            format!("<!DOCTYPE a [<!ENTITY e \"{}\">]><a>{}</a>", "x".repeat(100_000), "&e;".repeat(100_000));
        assert_eq!(validate(&text, XmlOption::Content).unwrap_err().sqlstate, sqlstate::PROGRAM_LIMIT);
    }

    #[test]
    fn content_cannot_close_the_wrapper() {
        assert!(validate("</content><content>", XmlOption::Content).is_err());
    }
}
