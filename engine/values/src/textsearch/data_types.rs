//! The types `tsvector` and `tsquery`.

use std::cmp::Ordering;

use bytes::BytesMut;

use super::{TsQuery, TsVector};
use crate::binary::invalid_binary;
use crate::key_bytes::encode_bytes;
use crate::{DataType, Datum, FormatContext, SqlResult, SqlType};

/// Implements [`DataType`] with the inherent methods that both types have.
macro_rules! data_type {
    ($value:ident, $ty:ident, $size:expr) => {
        impl DataType for $value {
            fn input(text: &str, _: SqlType) -> SqlResult<Self> {
                $value::parse(text)
            }

            fn output(&self, _: &FormatContext<'_>, out: &mut String) {
                self.write(out);
            }

            fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Self> {
                $value::decode(bytes).ok_or_else(|| invalid_binary(ty))
            }

            fn send(&self, out: &mut BytesMut) {
                self.encode(out);
            }

            fn encode_key(&self, out: &mut Vec<u8>) {
                encode_bytes(&self.sort_key(), out);
            }

            fn compare(&self, other: &Self) -> Ordering {
                $value::compare(self, other)
            }

            fn sql_type(&self) -> SqlType {
                SqlType::$ty
            }

            fn heap_bytes(&self) -> usize {
                $size(self)
            }

            fn into_datum(self) -> Datum {
                Datum::$value(self.into())
            }
        }
    };
}

data_type!(TsVector, TSVECTOR, TsVector::memory_bytes);
data_type!(TsQuery, TSQUERY, TsQuery::memory_bytes);
