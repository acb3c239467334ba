//! Writes backend (server to client) messages into a buffer. [`message`] fills in the type byte and the length.

use bytes::{BufMut, BytesMut};

/// The transaction status reported by ReadyForQuery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum TransactionStatus {
    /// Not in a transaction block.
    Idle = b'I',
    /// In a transaction block.
    InBlock = b'T',
    /// In a failed transaction block, where statements are rejected until it ends.
    Failed = b'E',
}

/// Writes one message; `body` writes its content.
pub fn message<R>(out: &mut BytesMut, tag: u8, body: impl FnOnce(&mut BytesMut) -> R) -> R {
    let start = begin_message(out, tag);
    let result = body(out);
    end_message(out, start);
    result
}

/// Writes the header of a message, and returns the position that [`end_message`] needs.
#[must_use]
pub fn begin_message(out: &mut BytesMut, tag: u8) -> usize {
    out.extend_from_slice(&[tag, 0, 0, 0, 0]);
    out.len() - 4
}

/// Fills in the length of the message that ends the buffer.
pub fn end_message(out: &mut BytesMut, start: usize) {
    let len = u32::try_from(out.len() - start).unwrap_or(u32::MAX);
    out[start..start + 4].copy_from_slice(&len.to_be_bytes());
}

fn empty(out: &mut BytesMut, tag: u8) {
    out.put_slice(&[tag, 0, 0, 0, 4]);
}

/// Appends a zero-terminated string.
pub fn string(out: &mut BytesMut, text: &str) {
    let bytes = text.as_bytes();
    if bytes.contains(&0) {
        // Drop zero bytes, which would end the string early and make the client misparse the rest.
        bytes.split(|byte| *byte == 0).for_each(|part| out.extend_from_slice(part));
    } else {
        out.extend_from_slice(bytes);
    }
    out.extend_from_slice(&[0]);
}

/// Writes AuthenticationOk.
pub fn authentication_ok(out: &mut BytesMut) {
    message(out, b'R', |out| out.put_u32(0));
}

/// Writes AuthenticationCleartextPassword.
pub fn authentication_cleartext_password(out: &mut BytesMut) {
    message(out, b'R', |out| out.put_u32(3));
}

/// Writes AuthenticationMD5Password.
pub fn authentication_md5_password(out: &mut BytesMut, salt: [u8; 4]) {
    message(out, b'R', |out| {
        out.put_u32(5);
        out.put_slice(&salt);
    });
}

/// Writes AuthenticationSASL with the mechanisms in order of preference.
pub fn authentication_sasl<'a>(out: &mut BytesMut, mechanisms: impl IntoIterator<Item = &'a str>) {
    message(out, b'R', |out| {
        out.put_u32(10);
        mechanisms.into_iter().for_each(|name| string(out, name));
        out.put_u8(0);
    });
}

/// Writes AuthenticationSASLContinue.
pub fn authentication_sasl_continue(out: &mut BytesMut, data: &str) {
    message(out, b'R', |out| {
        out.put_u32(11);
        out.put_slice(data.as_bytes());
    });
}

/// Writes AuthenticationSASLFinal.
pub fn authentication_sasl_final(out: &mut BytesMut, data: &str) {
    message(out, b'R', |out| {
        out.put_u32(12);
        out.put_slice(data.as_bytes());
    });
}

/// Writes NegotiateProtocolVersion with the newest supported minor version and the unrecognized protocol options.
pub fn negotiate_protocol_version(out: &mut BytesMut, minor: u16, unknown: &[&str]) {
    message(out, b'v', |out| {
        out.put_u32(0x0003_0000 | u32::from(minor));
        out.put_u32(unknown.len() as u32);
        for option in unknown {
            string(out, option);
        }
    });
}

/// Writes BackendKeyData with the process ID and secret that a CancelRequest must present.
pub fn backend_key_data(out: &mut BytesMut, process: i32, secret: i32) {
    message(out, b'K', |out| {
        out.put_i32(process);
        out.put_i32(secret);
    });
}

/// Writes ParameterStatus.
pub fn parameter_status(out: &mut BytesMut, name: &str, value: &str) {
    message(out, b'S', |out| {
        string(out, name);
        string(out, value);
    });
}

/// Writes ReadyForQuery.
pub fn ready_for_query(out: &mut BytesMut, status: TransactionStatus) {
    out.extend_from_slice(&[b'Z', 0, 0, 0, 5, status as u8]);
}

/// Writes CommandComplete.
pub fn command_complete(out: &mut BytesMut, tag: &str) {
    message(out, b'C', |out| string(out, tag));
}

/// Writes EmptyQueryResponse.
pub fn empty_query(out: &mut BytesMut) {
    empty(out, b'I');
}

/// Writes ParseComplete.
pub fn parse_complete(out: &mut BytesMut) {
    empty(out, b'1');
}

/// Writes BindComplete.
pub fn bind_complete(out: &mut BytesMut) {
    empty(out, b'2');
}

/// Writes CloseComplete.
pub fn close_complete(out: &mut BytesMut) {
    empty(out, b'3');
}

/// Writes NoData, which means that the statement returns no rows.
pub fn no_data(out: &mut BytesMut) {
    empty(out, b'n');
}

/// Writes PortalSuspended, which means that the row limit was reached.
pub fn portal_suspended(out: &mut BytesMut) {
    empty(out, b's');
}

/// Writes ParameterDescription.
pub fn parameter_description(out: &mut BytesMut, types: impl ExactSizeIterator<Item = u32>) {
    message(out, b't', |out| {
        out.put_u16(types.len() as u16);
        types.for_each(|oid| out.put_u32(oid));
    });
}

/// Writes FunctionCallResponse. `value` writes the function's result, and `None` is NULL.
#[deprecated(note = "the session writes this message itself, because encoding a value can fail")]
pub fn function_result(out: &mut BytesMut, value: Option<impl FnOnce(&mut BytesMut)>) {
    message(out, b'V', |out| {
        let Some(value) = value else { return out.put_i32(-1) };
        let start = out.len();
        out.put_u32(0);
        value(out);
        let len = (out.len() - start - 4) as u32;
        out[start..start + 4].copy_from_slice(&len.to_be_bytes());
    });
}

/// Writes NotificationResponse.
pub fn notification(out: &mut BytesMut, process: i32, channel: &str, payload: &str) {
    message(out, b'A', |out| {
        out.put_i32(process);
        string(out, channel);
        string(out, payload);
    });
}

/// One column of a RowDescription.
#[derive(Debug, Clone, Copy)]
pub struct Field<'a> {
    /// Column name.
    pub name: &'a str,
    /// The OID of the source table, or 0 if there is none.
    pub table: u32,
    /// The column's number in its source table, or 0 if there is none.
    pub attribute: i16,
    /// Type OID.
    pub type_oid: u32,
    /// The type's size in bytes, negative for a variable-length type.
    pub type_len: i16,
    /// Type modifier, -1 for none.
    pub typmod: i32,
    /// The format code: 0 for text, 1 for binary.
    pub format: u16,
}

/// Writes RowDescription.
pub fn row_description<'a>(out: &mut BytesMut, fields: impl ExactSizeIterator<Item = Field<'a>>) {
    message(out, b'T', |out| {
        out.put_u16(fields.len() as u16);
        for field in fields {
            put_field(out, &field);
        }
    });
}

fn put_field(out: &mut BytesMut, field: &Field<'_>) {
    string(out, field.name);
    let mut numbers = [0; 18];
    numbers[..4].copy_from_slice(&field.table.to_be_bytes());
    numbers[4..6].copy_from_slice(&field.attribute.to_be_bytes());
    numbers[6..10].copy_from_slice(&field.type_oid.to_be_bytes());
    numbers[10..12].copy_from_slice(&field.type_len.to_be_bytes());
    numbers[12..16].copy_from_slice(&field.typmod.to_be_bytes());
    numbers[16..].copy_from_slice(&field.format.to_be_bytes());
    out.extend_from_slice(&numbers);
}

/// Writes CopyInResponse (`G`) or CopyOutResponse (`H`) for `columns` columns, all text or all binary.
pub fn copy_response(out: &mut BytesMut, tag: u8, columns: u16, binary: bool) {
    message(out, tag, |out| {
        out.put_u8(u8::from(binary));
        out.put_u16(columns);
        for _ in 0..columns {
            out.put_u16(u16::from(binary));
        }
    });
}

/// Writes CopyDone.
pub fn copy_done(out: &mut BytesMut) {
    empty(out, b'c');
}

/// Writes ErrorResponse (`E`) or NoticeResponse (`N`) with the given (code, text) fields.
pub fn error_or_notice_response<'a>(
    out: &mut BytesMut,
    tag: u8,
    fields: impl IntoIterator<Item = (u8, &'a str)>,
) {
    message(out, tag, |out| {
        for (code, text) in fields {
            out.put_u8(code);
            string(out, text);
        }
        out.put_u8(0);
    });
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `TransactionStatus`")]
pub use self::TransactionStatus as Status;
#[deprecated(since = "0.3.0", note = "renamed to `authentication_cleartext_password`")]
pub use self::authentication_cleartext_password as ask_password;
#[deprecated(since = "0.3.0", note = "renamed to `authentication_md5_password`")]
pub use self::authentication_md5_password as ask_md5_password;
#[deprecated(since = "0.3.0", note = "renamed to `authentication_sasl`")]
pub use self::authentication_sasl as offer_sasl;
#[deprecated(since = "0.3.0", note = "renamed to `authentication_sasl_continue`")]
pub use self::authentication_sasl_continue as continue_sasl;
#[deprecated(since = "0.3.0", note = "renamed to `authentication_sasl_final`")]
pub use self::authentication_sasl_final as finish_sasl;
#[deprecated(since = "0.3.0", note = "renamed to `backend_key_data`")]
pub use self::backend_key_data as key_data;
#[deprecated(since = "0.3.0", note = "renamed to `error_or_notice_response`")]
pub use self::error_or_notice_response as report;
#[deprecated(since = "0.3.0", note = "renamed to `negotiate_protocol_version`")]
pub use self::negotiate_protocol_version as negotiate;
#[deprecated(since = "0.3.0", note = "renamed to `ready_for_query`")]
pub use self::ready_for_query as ready;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_has_each_number_in_its_place_and_no_zero_in_a_name() {
        let field =
            Field { name: "a\0b", table: 1, attribute: -2, type_oid: 3, type_len: 4, typmod: -1, format: 1 };
        let mut out = BytesMut::new();
        row_description(&mut out, [field].into_iter());
        ready_for_query(&mut out, TransactionStatus::InBlock);
        let wanted: [&[u8]; 9] = [
            b"T\0\0\0\x1b\0\x01",
            b"ab\0",
            &[0, 0, 0, 1],
            &[0xff, 0xfe],
            &[0, 0, 0, 3],
            &[0, 4],
            &[0xff; 4],
            &[0, 1],
            b"Z\0\0\0\x05T",
        ];
        assert_eq!(out.to_vec(), wanted.concat());
    }
}
