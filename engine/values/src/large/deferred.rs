//! What a scan returns instead of a value of which the query needs only parts. The planner ensures that nothing but
//! [partial reads](crate::functions::partial) and NULL tests sees it. Both forms are ordinary datums, so sorts and joins can spill
//! them:
//!
//! - A large value is a record that starts with [`Datum::Large`], as no SQL value does.
//! - A `jsonb` value that is stored uncompressed in its row is a `bytea` of its encoding, which has not been validated.

use std::sync::{Arc, LazyLock};

use super::LargeRef;
use crate::{Datum, RowShape, SqlType, oids};

/// How a scan returns a column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Deferral {
    /// As its value.
    #[default]
    None,
    /// As a deferred value, unless it is short.
    Unread,
    /// As a [`DeferredValue`] that includes the value, if it is large. The query needs both the value and its stored form.
    WithValue,
}

/// The location of a large value.
#[derive(Debug, Clone, Copy)]
pub struct DeferredValue<'a> {
    pub at: LargeRef,
    /// The root page of the table's tree.
    pub root: u64,
    pub row: u64,
    /// The stored bytes, if the value is compressed in its row.
    pub inline: &'a [u8],
    /// See [`Deferral::WithValue`].
    pub value: Option<&'a Datum>,
}

impl<'a> DeferredValue<'a> {
    #[must_use]
    pub fn to_datum(self) -> Datum {
        static SHAPE: LazyLock<Arc<RowShape>> =
            LazyLock::new(|| Arc::new(RowShape::anonymous(&[SqlType::UNKNOWN; 5])));
        let [root, row] = [self.root, self.row].map(|n| Datum::Int8(n.cast_signed()));
        let mut fields = vec![Datum::Large(self.at), root, row, Datum::Bytea(self.inline.into())];
        fields.extend(self.value.cloned());
        Datum::record(SHAPE.clone(), fields)
    }

    #[inline]
    #[must_use]
    pub fn from_datum(datum: &'a Datum) -> Option<DeferredValue<'a>> {
        let Datum::Record(record) = datum else { return None };
        let [Datum::Large(at), Datum::Int8(root), Datum::Int8(row), Datum::Bytea(inline), value @ ..] =
            &record.values[..]
        else {
            return None;
        };
        let (root, row) = (root.cast_unsigned(), row.cast_unsigned());
        Some(DeferredValue { at: *at, root, row, inline, value: value.first() })
    }
}

/// Whether a datum stands for a value of type `ty`.
#[inline]
#[must_use]
pub fn is_deferred(datum: &Datum, ty: SqlType) -> bool {
    match datum {
        Datum::Bytea(_) => ty.oid == oids::JSONB,
        other => DeferredValue::from_datum(other).is_some(),
    }
}

/// Returns the value of a column that was scanned with [`Deferral::WithValue`].
#[must_use]
pub fn whole_value(datum: &Datum) -> &Datum {
    DeferredValue::from_datum(datum).and_then(|deferred| deferred.value).unwrap_or(datum)
}
