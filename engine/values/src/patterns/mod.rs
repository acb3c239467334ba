//! The format templates of to_char(), to_date(), to_timestamp() and to_number(). Date/time and numeric templates share one
//! tokenizer.
//!
//! | module | purpose |
//! | --- | --- |
//! | `fields` | the date/time template patterns |
//! | `write_date`, `read_date` | formatting and parsing of dates, times and intervals |
//! | `picture` | the analysis of a numeric template |
//! | `write_number`, `read_number` | formatting and parsing of numbers |

mod fields;
mod picture;
mod read_date;
mod read_number;
#[cfg(test)]
mod tests;
mod write_date;
mod write_number;

use std::cell::RefCell;
use std::thread::LocalKey;

pub(crate) use read_date::parse_date_with_template;
pub(crate) use read_number::read_number;
pub(crate) use write_date::{BrokenDownTime, write_date};
pub(crate) use write_number::{NumberToFormat, write_number};

/// An element of a format template.
#[derive(Debug, Clone, PartialEq)]
enum Node<Key> {
    /// A template pattern, such as `YYYY` or `9`.
    Field(Key),
    /// A literal character.
    Text(char),
    /// A whitespace character.
    Space(char),
    /// A punctuation character, which in date input matches any separator.
    Separator(char),
}

/// Each thread keeps this many parsed templates of each kind, of at most this length.
const CACHED_TEMPLATES_MAX: usize = 16;
const CACHED_TEMPLATE_BYTES_MAX: usize = 128;

type TemplateCache<T> = RefCell<Vec<(String, T)>>;

/// Returns a parsed template from the thread's cache, or parses it.
fn cached<T: Clone, E>(
    cache: &'static LocalKey<TemplateCache<T>>,
    pattern: &str,
    parse: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    cache.with_borrow_mut(|cached| {
        if let Some((_, template)) = cached.iter().find(|(known, _)| known == pattern) {
            return Ok(template.clone());
        }
        let template = parse()?;
        if pattern.len() <= CACHED_TEMPLATE_BYTES_MAX {
            cached.truncate(CACHED_TEMPLATES_MAX - 1);
            cached.insert(0, (pattern.to_owned(), template.clone()));
        }
        Ok(template)
    })
}

/// Splits a template into nodes. `keyword` recognizes a pattern at the start of a string and returns it with its length.
fn read<Key>(pattern: &str, keyword: impl Fn(&str) -> Option<(Key, usize)>) -> Vec<Node<Key>> {
    let (mut nodes, mut rest) = (Vec::with_capacity(pattern.len().min(32)), pattern);
    while let Some(c) = rest.chars().next() {
        sextant_resources::checkpoint();
        if let Some((key, len)) = keyword(rest) {
            nodes.push(Node::Field(key));
            rest = &rest[len..];
            continue;
        }
        rest = &rest[c.len_utf8()..];
        if c == '"' {
            rest = quoted(rest, &mut nodes);
            continue;
        }
        // Outside quotes, a backslash is special only before a double quote.
        let c = match rest.strip_prefix('"') {
            Some(behind) if c == '\\' => {
                rest = behind;
                '"'
            }
            _ => c,
        };
        nodes.push(match c {
            c if c.is_ascii_punctuation() => Node::Separator(c),
            c if c.is_ascii_whitespace() => Node::Space(c),
            c => Node::Text(c),
        });
    }
    nodes
}

/// Adds double-quoted text as literal nodes, and returns the rest of the template.
fn quoted<'p, Key>(text: &'p str, nodes: &mut Vec<Node<Key>>) -> &'p str {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => nodes.push(Node::Text(chars.next().unwrap_or('\\'))),
            c => nodes.push(Node::Text(c)),
        }
    }
    chars.as_str()
}

/// Returns the ordinal suffix for a number: `th`, `st`, `nd` or `rd`.
fn ordinal(digits: &str, upper: bool) -> &'static str {
    let bytes = digits.as_bytes();
    let is_teen = bytes.len() > 1 && bytes[bytes.len() - 2] == b'1';
    let (low, high) = match bytes.last() {
        Some(b'1') if !is_teen => ("st", "ST"),
        Some(b'2') if !is_teen => ("nd", "ND"),
        Some(b'3') if !is_teen => ("rd", "RD"),
        _ => ("th", "TH"),
    };
    if upper { high } else { low }
}
