//! The descriptor of the type `jsonpath`, whose formats all consist of its text.

use bytes::{BufMut, BytesMut};

use super::JsonPath;
use crate::binary::{TEXT_FORMAT_VERSION, versioned_text};
use crate::key_bytes::encode_bytes;
use crate::{DataType, Datum, FormatContext, SqlResult, SqlType};

impl DataType for JsonPath {
    fn input(text: &str, _: SqlType) -> SqlResult<JsonPath> {
        JsonPath::parse(text)
    }

    fn output(&self, _: &FormatContext<'_>, out: &mut String) {
        out.push_str(&self.to_string());
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<JsonPath> {
        JsonPath::parse(versioned_text(bytes, ty)?)
    }

    fn send(&self, out: &mut BytesMut) {
        out.put_u8(TEXT_FORMAT_VERSION);
        out.put_slice(self.to_string().as_bytes());
    }

    fn load(bytes: &[u8], _: SqlType) -> Option<JsonPath> {
        JsonPath::parse(str::from_utf8(bytes).ok()?).ok()
    }

    fn store(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.to_string().as_bytes());
    }

    /// Paths have no order. The key only tells them apart.
    fn encode_key(&self, out: &mut Vec<u8>) {
        encode_bytes(self.to_string().as_bytes(), out);
    }

    fn sql_type(&self) -> SqlType {
        SqlType::JSONPATH
    }

    fn heap_bytes(&self) -> usize {
        self.to_string().len()
    }

    fn into_datum(self) -> Datum {
        Datum::JsonPath(self.into())
    }
}
