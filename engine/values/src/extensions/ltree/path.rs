//! The type `ltree`: a path of labels, such as `Top.Science.Astronomy`.

use std::cmp::Ordering;

use bytes::{BufMut, BytesMut};

use crate::binary::{TEXT_FORMAT_VERSION, versioned_text};
use crate::{DataType, FormatContext, SqlError, SqlResult, SqlType, sqlstate};

/// The maximum length of a label in characters.
const LABEL_MAX: usize = 1000;
/// The maximum number of labels in a path.
pub(super) const LEVELS_MAX: usize = 65_535;

/// A path, as its text. The empty path has no labels.
#[derive(Debug, PartialEq)]
pub(super) struct Path(String);

pub(super) fn is_label_character(c: char) -> bool {
    c.is_alphanumeric() || c == '_' || c == '-'
}

/// Returns the error for invalid input of the type `name`. `rest` is the part of `text` that cannot be parsed.
pub(super) fn syntax_error(name: &str, text: &str, rest: &str) -> SqlError {
    if rest.is_empty() {
        return SqlError::syntax(format!("{name} syntax error")).detail("Unexpected end of input.");
    }
    let position = text[..text.len() - rest.len()].chars().count() + 1;
    SqlError::syntax(format!("{name} syntax error at character {position}"))
}

/// Splits a label, which may be empty, from the start of a text.
pub(super) fn split_label(text: &str) -> SqlResult<(&str, &str)> {
    sextant_resources::checkpoint();
    let (label, rest) = text.split_at(text.find(|c| !is_label_character(c)).unwrap_or(text.len()));
    if label.len() > LABEL_MAX && label.chars().count() > LABEL_MAX {
        let detail = format!("Label length is {}, must be at most {LABEL_MAX}.", label.chars().count());
        return Err(SqlError::new(sqlstate::NAME_TOO_LONG, "label string is too long").detail(detail));
    }
    Ok((label, rest))
}

impl Path {
    pub(super) fn parse(text: &str) -> SqlResult<Path> {
        let mut rest = Some(text).filter(|text| !text.is_empty());
        while let Some(unread) = rest {
            let (label, after) = split_label(unread)?;
            rest = after.strip_prefix('.');
            if label.is_empty() || rest.is_none() && !after.is_empty() {
                return Err(syntax_error("ltree", text, after));
            }
        }
        Path(text.to_owned()).within_limit()
    }

    pub(super) fn from_labels<'l>(labels: impl Iterator<Item = &'l str>) -> SqlResult<Path> {
        Path(labels.collect::<Vec<_>>().join(".")).within_limit()
    }

    fn within_limit(self) -> SqlResult<Path> {
        if self.0.len() > LEVELS_MAX && self.levels() > LEVELS_MAX {
            let message = format!(
                "number of ltree labels ({}) exceeds the maximum allowed ({LEVELS_MAX})",
                self.levels()
            );
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
        }
        Ok(self)
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn labels(&self) -> impl Iterator<Item = &str> + Clone {
        self.0.split_terminator('.')
    }

    pub(super) fn levels(&self) -> usize {
        self.labels().count()
    }

    /// Whether the path is an ancestor of `other` or equal to it.
    pub(super) fn is_ancestor_of(&self, other: &Path) -> bool {
        self.0.is_empty()
            || other.0.strip_prefix(&self.0).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    /// Returns the text with the byte 1 between labels, which sorts label by label.
    pub(super) fn sort_bytes(&self) -> impl Iterator<Item = u8> {
        self.0.bytes().map(|byte| if byte == b'.' { 1 } else { byte })
    }
}

impl DataType for Path {
    fn input(text: &str, _: SqlType) -> SqlResult<Path> {
        Path::parse(text)
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        out.push_str(&self.0);
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Path> {
        Path::parse(versioned_text(bytes, ty)?)
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u8(TEXT_FORMAT_VERSION);
        out.put_slice(self.0.as_bytes());
    }

    fn load(bytes: &[u8], _: SqlType) -> Option<Path> {
        Some(Path(str::from_utf8(bytes).ok()?.to_owned()))
    }

    fn store(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.0.as_bytes());
    }

    fn encode_key(&self, out: &mut Vec<u8>) {
        out.extend(self.sort_bytes().chain([0]));
    }

    fn compare(&self, other: &Path) -> Ordering {
        self.sort_bytes().cmp(other.sort_bytes())
    }

    fn sql_type(&self) -> SqlType {
        SqlType::LTREE
    }

    fn heap_bytes(&self) -> usize {
        self.0.len()
    }
}
