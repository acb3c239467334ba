//! Parses version 1 of the `pgoutput` protocol.

use sextant_redo::Lsn;

use crate::cursor::{Cursor, utf8};
use crate::{ClientError, ClientResult};

/// One column of a changed row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Value<'a> {
    Null,
    /// A large value that an UPDATE did not change, and that is therefore not sent.
    Unchanged,
    Text(&'a str),
    Binary(&'a [u8]),
}

/// The description of a table, which precedes its first change and each change after it was altered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relation {
    pub oid: u32,
    pub schema: String,
    pub name: String,
    /// Whether the table has REPLICA IDENTITY FULL.
    pub has_full_identity: bool,
    pub columns: Vec<RelationColumn>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelationColumn {
    pub name: String,
    /// Whether the column is part of the replica identity.
    pub is_key: bool,
}

/// An inserted, updated or deleted row.
#[derive(Debug, PartialEq, Eq)]
pub struct RowChange<'a> {
    pub relation: u32,
    /// The replica identity of the old row. An UPDATE has none if the key stays the same.
    pub old: Option<Vec<Value<'a>>>,
    /// The new row, which a DELETE does not have.
    pub new: Option<Vec<Value<'a>>>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Message<'a> {
    /// A transaction starts, whose commit record is at `commit`.
    Begin {
        commit: Lsn,
    },
    /// The transaction ends, and its commit record ends at `end`.
    Commit {
        end: Lsn,
    },
    Relation(Relation),
    Insert(RowChange<'a>),
    Update(RowChange<'a>),
    Delete(RowChange<'a>),
    Truncate {
        relations: Vec<u32>,
        restarts_identity: bool,
    },
    /// An origin, a type or a user's message, none of which changes a table.
    Other,
}

impl<'a> Message<'a> {
    /// Returns the row of an INSERT, UPDATE or DELETE.
    #[must_use]
    pub fn row_change(&self) -> Option<&RowChange<'a>> {
        match self {
            Message::Insert(change) | Message::Update(change) | Message::Delete(change) => Some(change),
            _ => None,
        }
    }
}

pub fn parse(message: &[u8]) -> ClientResult<Message<'_>> {
    let mut fields = Cursor(message);
    Ok(match fields.u8()? {
        b'B' => Message::Begin { commit: fields.lsn()? },
        b'C' => {
            fields.bytes(9)?;
            Message::Commit { end: fields.lsn()? }
        }
        b'R' => Message::Relation(relation(&mut fields)?),
        b'I' => Message::Insert(row_change(&mut fields)?),
        b'U' => Message::Update(row_change(&mut fields)?),
        b'D' => Message::Delete(row_change(&mut fields)?),
        b'T' => {
            let (count, options) = (fields.u32()?, fields.u8()?);
            let relations = (0..count).map(|_| fields.u32()).collect::<ClientResult<_>>()?;
            Message::Truncate { relations, restarts_identity: options & 2 != 0 }
        }
        b'O' | b'Y' | b'M' => Message::Other,
        other => {
            return Err(ClientError::protocol(format!(
                "pgoutput has no message of type {:?}",
                char::from(other)
            )));
        }
    })
}

fn relation(fields: &mut Cursor<'_>) -> ClientResult<Relation> {
    let (oid, schema, name) = (fields.u32()?, fields.string()?.to_owned(), fields.string()?.to_owned());
    let (has_full_identity, count) = (fields.u8()? == b'f', fields.u16()?);
    let column = |_| {
        let column = RelationColumn { is_key: fields.u8()? & 1 != 0, name: fields.string()?.to_owned() };
        // The type is skipped, because values are converted to the types of the local columns.
        fields.bytes(8).map(|_| column)
    };
    Ok(Relation {
        oid,
        schema,
        name,
        has_full_identity,
        columns: (0..count).map(column).collect::<ClientResult<_>>()?,
    })
}

fn row_change<'a>(fields: &mut Cursor<'a>) -> ClientResult<RowChange<'a>> {
    let mut change = RowChange { relation: fields.u32()?, old: None, new: None };
    while !fields.0.is_empty() {
        match fields.u8()? {
            b'K' | b'O' => change.old = Some(row(fields)?),
            b'N' => change.new = Some(row(fields)?),
            _ => return Err(ClientError::protocol("a change has a row of an unknown kind")),
        }
    }
    Ok(change)
}

fn row<'a>(fields: &mut Cursor<'a>) -> ClientResult<Vec<Value<'a>>> {
    let count = fields.u16()?;
    let mut values = Vec::with_capacity(count.into());
    for _ in 0..count {
        values.push(match fields.u8()? {
            b'n' => Value::Null,
            b'u' => Value::Unchanged,
            format @ (b't' | b'b') => {
                let length = fields.u32()? as usize;
                let bytes = fields.bytes(length)?;
                if format == b't' { Value::Text(utf8(bytes)?) } else { Value::Binary(bytes) }
            }
            _ => return Err(ClientError::protocol("a row has a value of an unknown kind")),
        });
    }
    Ok(values)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_update_has_its_old_key_and_its_new_row() {
        let message = b"U\0\0\x40\0K\0\x02t\0\0\0\x011nN\0\x02t\0\0\0\x012u";
        let (old, new) = (vec![Value::Text("1"), Value::Null], vec![Value::Text("2"), Value::Unchanged]);
        assert_eq!(
            parse(message).unwrap(),
            Message::Update(RowChange { relation: 16384, old: Some(old), new: Some(new) })
        );
        assert!(parse(&message[..message.len() - 1]).is_err());
    }

    proptest! {
        #[test]
        fn garbage_causes_no_panic(kind in prop::sample::select(&b"BCRIUDT"[..]), rest in prop::collection::vec(any::<u8>(), 0..64)) {
            let _ = parse(&[&[kind], &rest[..]].concat());
        }
    }
}
