//! Finds the boundaries of messages in a stream. A buffer never grows with the length that a peer claims.

use bytes::{Buf, Bytes, BytesMut};

use crate::startup::PACKET_BYTES_MAX;

/// The size of a message header: the type byte and the length.
pub const HEADER: usize = 5;
/// The first byte of a TLS handshake. A startup packet cannot start with it, because its length would exceed
/// the limit.
pub const TLS_HANDSHAKE: u8 = 0x16;

/// An undecoded message: its type and its body without the length.
#[derive(Debug, Clone)]
pub struct Frame {
    /// The message's type byte.
    pub tag: u8,
    /// The message body.
    pub body: Bytes,
}

/// A length field after which the stream cannot be resynchronized.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LengthError {
    /// The length does not even cover its own four bytes.
    Impossible(i32),
    /// The length exceeds the caller's limit.
    TooLong { bytes: usize, limit: usize },
}

/// Returns the type and the total size of the message at the start of `input`, or `None` if its header is
/// incomplete. `limit` bounds the length field.
#[inline]
pub fn header(input: &[u8], limit: usize) -> Result<Option<(u8, usize)>, LengthError> {
    let Some(&[tag, claimed @ ..]) = input.first_chunk::<HEADER>() else { return Ok(None) };
    Ok(Some((tag, 1 + length(claimed, limit)?)))
}

/// Splits the next message off `input`, or returns `None` if more bytes are needed.
pub fn split(input: &mut BytesMut, limit: usize) -> Result<Option<Frame>, LengthError> {
    let Some((tag, size)) = complete(input, limit)? else { return Ok(None) };
    input.advance(HEADER);
    let body = if size == HEADER { Bytes::new() } else { input.split_to(size - HEADER).freeze() };
    Ok(Some(Frame { tag, body }))
}

/// Like [`header`], but returns `None` unless `input` has the whole message.
pub fn complete(input: &[u8], limit: usize) -> Result<Option<(u8, usize)>, LengthError> {
    Ok(header(input, limit)?.filter(|(_, size)| *size <= input.len()))
}

/// Splits a startup packet, with its length, off `input`, or returns `None` if more bytes are needed.
pub fn split_startup(input: &mut BytesMut) -> Result<Option<Bytes>, LengthError> {
    let Some(claimed) = input.first_chunk() else { return Ok(None) };
    let size = length(*claimed, PACKET_BYTES_MAX)?;
    Ok((size <= input.len()).then(|| input.split_to(size).freeze()))
}

#[inline]
fn length(claimed: [u8; 4], limit: usize) -> Result<usize, LengthError> {
    let claimed = i32::from_be_bytes(claimed);
    match usize::try_from(claimed) {
        Ok(0..4) | Err(_) => Err(LengthError::Impossible(claimed)),
        Ok(bytes) if bytes > limit => Err(LengthError::TooLong { bytes, limit }),
        Ok(bytes) => Ok(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_split_off_only_when_it_is_whole() {
        let stream = b"Q\0\0\0\x06a\0S";
        for len in 0..7 {
            assert!(split(&mut BytesMut::from(&stream[..len]), 6).unwrap().is_none(), "{len}");
        }
        let mut input = BytesMut::from(&stream[..]);
        let frame = split(&mut input, 6).unwrap().unwrap();
        assert_eq!((frame.tag, &frame.body[..], &input[..]), (b'Q', &b"a\0"[..], &b"S"[..]));
    }

    #[test]
    fn a_bad_length_is_refused_before_the_body_arrives() {
        assert_eq!(header(b"Q\0\0\0\x03", 9), Err(LengthError::Impossible(3)));
        assert_eq!(header(b"Q\xff\xff\xff\xff", 9), Err(LengthError::Impossible(-1)));
        assert_eq!(header(b"Q\0\0\0\x0a", 9), Err(LengthError::TooLong { bytes: 10, limit: 9 }));
    }
}
