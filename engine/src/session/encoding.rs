//! Implements `client_encoding`: converts client input to UTF-8, and output to the client's encoding.
//!
//! Values are converted one by one, including the text inside binary values ([`super::binary_text`]). Other messages consist of
//! strings and numbers, and are converted when they are sent. A character that the encoding lacks is an error in a value, and
//! becomes `?` in other messages.

use std::borrow::Cow;

use bytes::{BufMut, Bytes, BytesMut};
use sextant_sql::Column;
use sextant_sql::CopyEncoding;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, TypeCatalog, encode_field};

use super::binary_text::convert;
use super::copy::encoding::{Decoder, encode, utf8};
use crate::wire::{Frame, backend};

/// Converts client text to UTF-8.
pub(super) fn decode(bytes: &[u8], encoding: CopyEncoding) -> SqlResult<Cow<'_, str>> {
    if let Ok(text) = std::str::from_utf8(bytes)
        && (encoding == CopyEncoding::Utf8 || text.is_ascii())
        && !bytes.contains(&0)
    {
        return Ok(Cow::Borrowed(text));
    }
    let (mut decoder, mut text) = (Decoder::new(encoding), String::with_capacity(bytes.len()));
    decoder.decode(bytes, &mut text)?;
    decoder.finish(&mut text)?;
    Ok(Cow::Owned(text))
}

/// Converts the statement text of a Query or Parse message to UTF-8.
pub(super) fn decode_frame(frame: Frame, encoding: CopyEncoding) -> SqlResult<Frame> {
    if encoding == CopyEncoding::Utf8 || frame.body.is_ascii() {
        return Ok(frame);
    }
    let end = |from: usize| {
        let zero = frame.body[from..].iter().position(|byte| *byte == 0);
        zero.map_or(frame.body.len(), |zero| from + zero)
    };
    let statement = match frame.tag {
        b'Q' => 0..end(0),
        b'P' => {
            let start = (end(0) + 1).min(frame.body.len());
            start..end(start)
        }
        _ => return Ok(frame),
    };
    let text = decode(&frame.body[statement.clone()], encoding)?;
    let parts = [&frame.body[..statement.start], text.as_bytes(), &frame.body[statement.end..]];
    Ok(Frame { tag: frame.tag, body: Bytes::from(parts.concat()) })
}

/// Converts the text in a client's value to UTF-8.
pub(super) fn decode_value<'b>(
    bytes: &'b [u8],
    is_binary: bool,
    ty: SqlType,
    (catalog, encoding): (&dyn TypeCatalog, CopyEncoding),
) -> SqlResult<Cow<'b, [u8]>> {
    if encoding == CopyEncoding::Utf8 || bytes.is_ascii() {
        return Ok(Cow::Borrowed(bytes));
    }
    let to_utf8 = |text: &[u8], out: &mut Vec<u8>| {
        out.extend_from_slice(decode(text, encoding)?.as_bytes());
        Ok(())
    };
    convert(bytes, if is_binary { ty } else { SqlType::TEXT }, catalog, &to_utf8).map(Cow::Owned)
}

/// Appends a value after its length, -1 for NULL, with its text in the client's encoding.
///
/// # Errors
/// 22P05 for a character that the encoding lacks.
#[inline(always)]
pub(super) fn put_value(
    out: &mut BytesMut,
    (datum, column): (&Datum, &Column),
    is_binary: bool,
    (formatting, encoding): (&FormatContext<'_>, CopyEncoding),
) -> SqlResult<()> {
    let (start, ty) = (out.len() + 4, column.ty);
    encode_field(datum, (ty, column.type_oid), is_binary, formatting, out);
    if matches!(encoding, CopyEncoding::Utf8) || out[start..].is_ascii() {
        return Ok(());
    }
    convert_field(out, start, if is_binary { ty } else { SqlType::TEXT }, (formatting.catalog, encoding))
}

/// Converts the value that starts at `start` and ends the buffer to the client's encoding, and corrects its length.
#[inline(never)]
fn convert_field(
    out: &mut BytesMut,
    start: usize,
    ty: SqlType,
    (catalog, encoding): (&dyn TypeCatalog, CopyEncoding),
) -> SqlResult<()> {
    let from_utf8 = |text: &[u8], out: &mut Vec<u8>| encode(utf8(text)?, encoding, out);
    let converted = convert(&out[start..], ty, catalog, &from_utf8)?;
    out.truncate(start - 4);
    out.put_u32(converted.len() as u32);
    out.put_slice(&converted);
    Ok(())
}

/// Appends a message, or nothing if `body` fails.
#[inline]
pub(super) fn try_message(
    out: &mut BytesMut,
    tag: u8,
    body: impl FnOnce(&mut BytesMut) -> SqlResult<()>,
) -> SqlResult<()> {
    let (start, mut result) = (out.len(), Ok(()));
    backend::message(out, tag, |out| result = body(out));
    result.inspect_err(|_| out.truncate(start))
}

/// Appends `messages`, converted to the client's encoding. Rows and COPY data are already converted and are copied unchanged.
pub(super) fn encode_messages(messages: &[u8], encoding: CopyEncoding, out: &mut BytesMut) {
    let mut rest = messages;
    while let Some((head, _)) = rest.split_first_chunk::<5>() {
        let len = 1 + u32::from_be_bytes([head[1], head[2], head[3], head[4]]) as usize;
        let (message, behind) = rest.split_at(len.min(rest.len()));
        rest = behind;
        // The number of non-text bytes before the first string and after each string, which are copied unchanged.
        let (before, after) = match head[0] {
            // Reports to a router stay in UTF-8.
            b'S' if message.get(5..).is_some_and(|body| body.starts_with(b"sextant.")) => (message.len(), 0),
            b'E' | b'N' | b'C' | b'S' => (0, 0),
            b'A' => (4, 0),
            b'T' => (2, 18),
            _ => (message.len(), 0),
        };
        if message.is_ascii() || before == message.len() {
            out.put_slice(message);
            continue;
        }
        let start = out.len();
        out.put_slice(&message[..5 + before]);
        let mut body = &message[5 + before..];
        while let Some(zero) = body.iter().position(|byte| *byte == 0) {
            out.put_slice(&in_message(&body[..zero], encoding));
            let end = (zero + 1 + after).min(body.len());
            out.put_slice(&body[zero..end]);
            body = &body[end..];
        }
        out.put_slice(body);
        let len = (out.len() - start - 1) as u32;
        out[start + 1..start + 5].copy_from_slice(&len.to_be_bytes());
    }
}

fn in_message(text: &[u8], encoding: CopyEncoding) -> Vec<u8> {
    let (text, mut bytes) = (String::from_utf8_lossy(text), Vec::new());
    for c in text.chars() {
        if encode(c.encode_utf8(&mut [0; 4]), encoding, &mut bytes).is_err() {
            bytes.push(b'?');
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_leave_in_the_clients_encoding() {
        let (mut out, mut left) = (BytesMut::new(), BytesMut::new());
        backend::error_or_notice_response(&mut out, b'E', [(b'M', "größe €"), (b'C', "42703")]);
        backend::command_complete(&mut out, "SELECT 1");
        backend::notification(&mut out, 7, "é", "ü");
        encode_messages(&out, CopyEncoding::Latin1, &mut left);
        let wanted =
            b"E\0\0\0\x15Mgr\xf6\xdfe ?\0C42703\0\0C\0\0\0\x0dSELECT 1\0A\0\0\0\x0c\0\0\0\x07\xe9\0\xfc\0";
        assert_eq!(&left[..], &wanted[..]);
    }

    #[test]
    fn statements_are_read_in_it() {
        let frame = |tag, body: &[u8]| Frame { tag, body: Bytes::copy_from_slice(body) };
        let read = |tag, body: &[u8]| decode_frame(frame(tag, body), CopyEncoding::Latin1).unwrap().body;
        assert_eq!(&read(b'Q', b"select '\xe9'\0")[..], "select 'é'\0".as_bytes());
        assert_eq!(&read(b'P', b"s\0\xe9\0\0\x01\0\0\0\xff")[..], b"s\0\xc3\xa9\0\0\x01\0\0\0\xff");
        assert_eq!(&read(b'B', b"\0\0\xe9")[..], b"\0\0\xe9");
    }
}
