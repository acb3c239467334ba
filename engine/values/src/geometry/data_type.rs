//! The descriptor of the geometric types.

use bytes::BytesMut;

use super::Shape;
use crate::binary::invalid_binary;
use crate::key_bytes::encode_bytes;
use crate::{DataType, Datum, FormatContext, SqlResult, SqlType};

impl DataType for Shape {
    fn input(text: &str, ty: SqlType) -> SqlResult<Shape> {
        Shape::parse(text, ty)
    }

    fn output(&self, f: &FormatContext<'_>, out: &mut String) {
        self.write(f, out);
    }

    fn receive(bytes: &[u8], ty: SqlType) -> SqlResult<Shape> {
        Shape::decode(bytes, ty).ok_or_else(|| invalid_binary(ty))
    }

    fn send(&self, out: &mut BytesMut) {
        self.encode(out);
    }

    /// Shapes have no order. The key only tells them apart.
    fn encode_key(&self, out: &mut Vec<u8>) {
        let mut bytes = BytesMut::new();
        self.encode(&mut bytes);
        encode_bytes(&bytes, out);
    }

    fn sql_type(&self) -> SqlType {
        self.ty()
    }

    fn heap_bytes(&self) -> usize {
        self.memory_bytes()
    }

    fn into_datum(self) -> Datum {
        Datum::Shape(self.into())
    }
}
