//! An in-memory tree for building and encoding jsonb values.

use std::borrow::Cow;

use smallvec::SmallVec;

use super::encoded::{ARRAY, CONTAINER_HEADER_BYTES, FALSE, INTEGER, NULL, NUMERIC, OBJECT, STRING, TRUE};
use super::{Event, Json, Jsonb, Number, Scanner, check_depth};
use crate::binary::encode_numeric;
use crate::{Numeric, SqlError, SqlResult, large, sqlstate};

/// A node of a jsonb value under construction. It may borrow parts of existing values.
#[derive(Debug, Clone)]
pub(crate) enum Node<'a> {
    Null,
    Bool(bool),
    Integer(i64),
    Number(Numeric),
    String(Cow<'a, str>),
    Array(Vec<Node<'a>>),
    /// Object members in any order. The last duplicate key wins.
    Object(Vec<(Cow<'a, str>, Node<'a>)>),
    /// An already encoded value, which is copied as is.
    Encoded(Json<'a>),
}

impl<'a> From<Json<'a>> for Node<'a> {
    fn from(json: Json<'a>) -> Node<'a> {
        Node::Encoded(json)
    }
}

impl<'a> Node<'a> {
    /// Parses JSON text into jsonb.
    pub(crate) fn parse(text: &str) -> SqlResult<Jsonb> {
        Node::read(text)?.encode()
    }

    /// Copies the strings of a tree that [`Node::read`] has returned.
    pub(crate) fn into_owned(self) -> Node<'static> {
        let owned = |text: Cow<'_, str>| Cow::Owned(text.into_owned());
        match self {
            Node::Null | Node::Encoded(_) => Node::Null,
            Node::Bool(value) => Node::Bool(value),
            Node::Integer(number) => Node::Integer(number),
            Node::Number(number) => Node::Number(number),
            Node::String(text) => Node::String(owned(text)),
            Node::Array(items) => Node::Array(items.into_iter().map(Node::into_owned).collect()),
            Node::Object(members) => Node::Object(
                members.into_iter().map(|(key, value)| (owned(key), value.into_owned())).collect(),
            ),
        }
    }

    /// Parses JSON text into a tree that can be embedded in another value.
    pub(crate) fn read(text: &'a str) -> SqlResult<Node<'a>> {
        let mut scanner = Scanner::new(text);
        // The stack of open containers, and the pending member key of each open object.
        let (mut open, mut keys, mut whole): (Vec<Node<'a>>, Vec<_>, _) =
            (Vec::new(), Vec::new(), Node::Null);
        while let Some(event) = scanner.event()? {
            let value = match event {
                Event::Key(raw) => {
                    keys.push(scanner.unescaped(raw)?);
                    continue;
                }
                Event::ObjectStart => {
                    open.push(Node::Object(Vec::new()));
                    continue;
                }
                Event::ArrayStart => {
                    open.push(Node::Array(Vec::new()));
                    continue;
                }
                Event::ObjectEnd | Event::ArrayEnd => open.pop().unwrap_or(Node::Null),
                Event::String(raw) => Node::String(scanner.unescaped(raw)?),
                Event::Number(digits) => Node::number(digits)?,
                Event::Bool(b) => Node::Bool(b),
                Event::Null => Node::Null,
            };
            match open.last_mut() {
                Some(Node::Array(items)) => items.push(value),
                Some(Node::Object(members)) => members.push((keys.pop().unwrap_or_default(), value)),
                _ => whole = value,
            }
        }
        Ok(whole)
    }

    /// Parses a JSON number.
    pub(crate) fn number(digits: &str) -> SqlResult<Node<'a>> {
        match digits.parse() {
            Ok(n) => Ok(Node::Integer(n)),
            Err(_) => Numeric::parse(digits).map(Node::Number),
        }
    }

    /// Encodes the tree as a jsonb value.
    pub(crate) fn encode(&self) -> SqlResult<Jsonb> {
        let mut bytes = Vec::with_capacity(256);
        self.put(&mut bytes)?;
        Ok(Jsonb::new(bytes))
    }

    /// Appends the encoded node and returns its nesting depth.
    fn put(&self, out: &mut Vec<u8>) -> SqlResult<usize> {
        sextant_resources::checkpoint();
        match self {
            Node::Null => out.push(NULL),
            Node::Bool(b) => out.push(if *b { TRUE } else { FALSE }),
            Node::Integer(n) => put_integer(*n, out),
            Node::Number(n) => match n.to_unscaled_and_scale() {
                Some((n, 0)) => put_integer(n, out),
                _ => {
                    out.push(NUMERIC);
                    encode_numeric(n, out);
                }
            },
            Node::String(text) => put_bytes(STRING, text.as_bytes(), out),
            Node::Array(items) => {
                let start = put_head(ARRAY, items.len(), items.len(), out);
                let mut depth = 1;
                for (n, item) in items.iter().enumerate() {
                    depth = depth.max(1 + item.put(out)?);
                    end_part(start, n, items.len(), out)?;
                }
                return finish(start, depth, out);
            }
            Node::Object(members) => return put_object(members, out),
            Node::Encoded(json) => match json {
                Json::Null => out.push(NULL),
                Json::Bool(b) => out.push(if *b { TRUE } else { FALSE }),
                Json::Number(Number::Integer(n)) => put_integer(*n, out),
                Json::Number(Number::Numeric(bytes)) => put_bytes(NUMERIC, bytes, out),
                Json::String(text) => put_bytes(STRING, text.as_bytes(), out),
                Json::Array(items) => out.extend_from_slice(items.bytes()),
                Json::Object(members) => out.extend_from_slice(members.bytes()),
            },
        }
        Ok(match self {
            Node::Encoded(json) => json.depth(),
            _ => 0,
        })
    }
}

fn put_bytes(kind: u8, bytes: &[u8], out: &mut Vec<u8>) {
    out.push(kind);
    out.extend_from_slice(bytes);
}

/// Appends an integer in the smallest width that holds it.
fn put_integer(n: i64, out: &mut Vec<u8>) {
    if let Ok(n) = i8::try_from(n) {
        put_bytes(INTEGER, &n.to_le_bytes(), out);
    } else if let Ok(n) = i16::try_from(n) {
        put_bytes(INTEGER, &n.to_le_bytes(), out);
    } else if let Ok(n) = i32::try_from(n) {
        put_bytes(INTEGER, &n.to_le_bytes(), out);
    } else {
        put_bytes(INTEGER, &n.to_le_bytes(), out);
    }
}

fn put_object(members: &[(Cow<'_, str>, Node<'_>)], out: &mut Vec<u8>) -> SqlResult<usize> {
    let by_key = |n: &usize| (members[*n].0.len(), members[*n].0.as_bytes());
    let mut order: SmallVec<[usize; 32]> = (0..members.len()).collect();
    // The members of an existing object are in order already.
    if !(1..members.len()).all(|n| by_key(&(n - 1)) < by_key(&n)) {
        // Deduplication keeps the first of equal keys, so the last one given must sort first.
        order.sort_by(|a, b| by_key(a).cmp(&by_key(b)).then(b.cmp(a)));
        order.dedup_by(|a, b| members[*a].0 == members[*b].0);
    }
    let (len, parts) = (order.len(), 2 * order.len());
    let start = put_head(OBJECT, len, parts, out);
    for (place, n) in order.iter().enumerate() {
        out.extend_from_slice(members[*n].0.as_bytes());
        end_part(start, place, parts, out)?;
    }
    let mut depth = 1;
    for (place, n) in order.iter().enumerate() {
        depth = depth.max(1 + members[*n].1.put(out)?);
        end_part(start, len + place, parts, out)?;
    }
    finish(start, depth, out)
}

/// Appends a container header and a zeroed offset table, and returns their start offset.
fn put_head(kind: u8, len: usize, parts: usize, out: &mut Vec<u8>) -> usize {
    let start = out.len();
    out.extend_from_slice(&[kind, 0, 0]);
    out.extend_from_slice(&(len as u32).to_le_bytes());
    out.resize(start + CONTAINER_HEADER_BYTES + 4 * parts, 0);
    start
}

/// Records the current end of `out` as the end offset of entry `n`.
fn end_part(start: usize, n: usize, parts: usize, out: &mut [u8]) -> SqlResult<()> {
    let end = out.len() - (start + CONTAINER_HEADER_BYTES + 4 * parts);
    if out.len() > large::MAX_VALUE_BYTES {
        let message =
            format!("total size of jsonb values exceeds the maximum of {} bytes", large::MAX_VALUE_BYTES);
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message));
    }
    let at = start + CONTAINER_HEADER_BYTES + 4 * n;
    out[at..at + 4].copy_from_slice(&(end as u32).to_le_bytes());
    Ok(())
}

fn finish(start: usize, depth: usize, out: &mut [u8]) -> SqlResult<usize> {
    check_depth(depth)?;
    out[start + 1..start + 3].copy_from_slice(&(depth as u16).to_le_bytes());
    Ok(depth)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_made_of_parts_has_the_same_limit() {
        let deep = Node::parse(&("[".repeat(999) + &"]".repeat(999))).unwrap();
        let deeper = Node::Array(vec![deep.root().into()]).encode().unwrap();
        assert_eq!(deeper.root().depth(), 1000);
        let error = Node::Object(vec![("a".into(), deeper.root().into())]).encode().unwrap_err();
        assert_eq!(error.sqlstate, sqlstate::STATEMENT_TOO_COMPLEX);
    }
}
