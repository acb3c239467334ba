//! Inspects and builds whole messages, as a proxy relays them. A message keeps its header, and only the parts
//! that the caller asks for are decoded, because the rest may be in any client encoding.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::backend;
pub use crate::backend::string as put_text;
pub use crate::frame::HEADER;
use crate::frame::{self, TLS_HANDSHAKE};
use crate::startup::{CANCEL, GSS, SSL};

/// Protocol version 3.0, as encoded in a startup packet.
const PROTOCOL_3: i32 = 3 << 16;
/// The size of a TLS record's header, which ends with the length.
const TLS_HEADER: usize = 5;

/// The error for input that is not a valid PostgreSQL protocol message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid PostgreSQL protocol message")]
pub struct InvalidMessage;

/// A client's first packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InitialPacket {
    /// An SSLRequest or GSSENCRequest, with its raw packet.
    Encryption(Bytes),
    /// The first record of a TLS handshake without a request for it, as with `sslnegotiation=direct`. It stays in the buffer.
    DirectTls,
    /// A CancelRequest.
    Cancel { process: i32, secret: i32 },
    /// A StartupMessage, with its raw packet.
    Session(Bytes),
}

/// Removes the client's first packet from `buffer`. Returns `None` if it is incomplete.
pub fn take_initial_packet(buffer: &mut BytesMut) -> Result<Option<InitialPacket>, InvalidMessage> {
    if buffer.first() == Some(&TLS_HANDSHAKE) {
        // An engine to which the record is relayed answers only when it has all of it.
        let len = buffer.get(3..TLS_HEADER).map(|mut len| TLS_HEADER + usize::from(len.get_u16()));
        return Ok(len.filter(|len| buffer.len() >= *len).map(|_| InitialPacket::DirectTls));
    }
    let Some(packet) = frame::split_startup(buffer).map_err(|_| InvalidMessage)? else { return Ok(None) };
    let mut body = &packet[4..];
    Ok(Some(match body.try_get_i32().map_err(|_| InvalidMessage)? {
        SSL | GSS => InitialPacket::Encryption(packet),
        CANCEL if body.len() == 8 => {
            InitialPacket::Cancel { process: body.get_i32(), secret: body.get_i32() }
        }
        CANCEL => return Err(InvalidMessage),
        _ => InitialPacket::Session(packet),
    }))
}

/// Appends a setting to a startup packet. A packet of another protocol version is returned unchanged, for the engine to reject.
pub fn with_setting(packet: &Bytes, name: &str, value: &str) -> Bytes {
    let version = packet.get(4..8).map_or(0, |mut version| version.get_i32());
    if version < PROTOCOL_3 || version >> 16 != 3 || packet.last() != Some(&0) {
        return packet.clone();
    }
    let mut out = BytesMut::from(&packet[..packet.len() - 1]);
    [name, value].into_iter().for_each(|text| put_text(&mut out, text));
    out.put_u8(0);
    let len = out.len() as u32;
    out[..4].copy_from_slice(&len.to_be_bytes());
    out.freeze()
}

/// Returns the names and values in a startup packet.
pub fn parameters(packet: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut words = packet.get(8..).unwrap_or_default().split(|byte| *byte == 0);
    std::iter::from_fn(move || words.next().filter(|name| !name.is_empty()).zip(words.next()))
}

/// Whether a startup packet opens a replication connection.
pub fn is_replication(packet: &[u8]) -> bool {
    parameters(packet).any(|pair| pair == (&b"replication"[..], &b"database"[..]))
}

/// Builds an SSLRequest packet.
pub fn tls_request() -> Bytes {
    [8, SSL].map(i32::to_be_bytes).concat().into()
}

/// Returns the type and total length of the message at the start of `bytes`, or `None` if its header is incomplete.
#[inline]
pub fn head(bytes: &[u8]) -> Result<Option<(u8, usize)>, InvalidMessage> {
    match frame::header(bytes, usize::MAX) {
        Ok(head) if head.is_none_or(|(tag, _)| tag.is_ascii_alphanumeric()) => Ok(head),
        _ => Err(InvalidMessage),
    }
}

/// Splits `body` into its leading zero-terminated string and the remaining bytes.
pub fn text(body: &[u8]) -> (&str, &[u8]) {
    let end = body.iter().position(|byte| *byte == 0).unwrap_or(body.len());
    (std::str::from_utf8(&body[..end]).unwrap_or_default(), body.get(end + 1..).unwrap_or_default())
}

/// Like [`text`], in any encoding. Returns `None` if the string's end is missing.
pub fn c_string(body: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = body.iter().position(|byte| *byte == 0)?;
    Some((&body[..end], &body[end + 1..]))
}

/// Whether `message` is a whole message, and not only the start of a long one.
pub fn is_whole(message: &[u8]) -> bool {
    matches!(head(message), Ok(Some((_, len))) if len == message.len())
}

/// Builds a message of type `tag`, whose body is written by the closure.
pub fn message(tag: u8, body: impl FnOnce(&mut BytesMut)) -> Bytes {
    build(|out| backend::message(out, tag, body))
}

fn build(write: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut out = BytesMut::with_capacity(64);
    write(&mut out);
    out.freeze()
}

/// Builds a Query message.
pub fn query(sql: &str) -> Bytes {
    message(b'Q', |out| put_text(out, sql))
}

/// Builds a ParameterStatus message.
pub fn parameter_status(name: &str, value: &str) -> Bytes {
    build(|out| backend::parameter_status(out, name, value))
}

/// Builds a ReadyForQuery message.
pub fn ready(status: u8) -> Bytes {
    message(b'Z', |out| out.put_u8(status))
}

/// Builds a BackendKeyData message.
pub fn key(process: i32, secret: i32) -> Bytes {
    build(|out| backend::backend_key_data(out, process, secret))
}

/// Builds a CancelRequest packet.
pub fn cancel(process: i32, secret: i32) -> Bytes {
    let mut out = BytesMut::with_capacity(16);
    [16, CANCEL, process, secret].into_iter().for_each(|number| out.put_i32(number));
    out.freeze()
}

/// Returns a field from the body of an ErrorResponse, or an empty string if it is absent.
pub fn field(mut body: &[u8], wanted: u8) -> &str {
    while let Some((field, rest)) = body.split_first().filter(|(field, _)| **field != 0) {
        let (value, after) = text(rest);
        if *field == wanted {
            return value;
        }
        body = after;
    }
    ""
}

/// Whether an ErrorResponse ends the session.
pub fn is_fatal(body: &[u8]) -> bool {
    matches!(field(body, b'V'), "FATAL" | "PANIC")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn startup() -> Bytes {
        let mut packet = BytesMut::from(&b"\0\0\0\0\0\x03\0\0user\0me\0\0"[..]);
        let len = packet.len() as u32;
        packet[..4].copy_from_slice(&len.to_be_bytes());
        packet.freeze()
    }

    #[test]
    fn direct_tls_waits_for_its_whole_first_record() {
        let record = [TLS_HANDSHAKE, 3, 1, 0, 2, 7, 7];
        for len in 1..=record.len() {
            let expected = (len == record.len()).then_some(InitialPacket::DirectTls);
            assert_eq!(take_initial_packet(&mut BytesMut::from(&record[..len])), Ok(expected));
        }
    }

    #[test]
    fn a_first_packet_is_told_apart_once_it_is_there() {
        let packet = startup();
        for len in 0..packet.len() {
            assert_eq!(take_initial_packet(&mut BytesMut::from(&packet[..len])), Ok(None), "{len}");
        }
        let mut buffer = BytesMut::from(&packet[..]);
        buffer.put_slice(b"rest");
        assert_eq!(take_initial_packet(&mut buffer), Ok(Some(InitialPacket::Session(packet))));
        assert_eq!(&buffer[..], b"rest");
        let asked = take_initial_packet(&mut BytesMut::from(&cancel(7, -9)[..]));
        assert_eq!(asked, Ok(Some(InitialPacket::Cancel { process: 7, secret: -9 })));
        assert_eq!(take_initial_packet(&mut BytesMut::from(&b"GET / HTTP/1.1\r\n"[..])), Err(InvalidMessage));
    }

    #[test]
    fn a_setting_is_added_behind_the_others() {
        let packet = with_setting(&startup(), "a.b", "on");
        assert_eq!(&packet[8..], b"user\0me\0a.b\0on\0\0");
        assert_eq!(packet[3] as usize, packet.len());
        let old = Bytes::from_static(b"\0\0\0\x09\0\x02\0\0\0");
        assert_eq!(with_setting(&old, "a.b", "on"), old, "protocol 2 is the engine's to refuse");
    }

    proptest! {
        #[test]
        fn no_bytes_panic(bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = take_initial_packet(&mut BytesMut::from(&bytes[..]));
            let _ = head(&bytes);
            field(&bytes, b'C');
            with_setting(&Bytes::from(bytes), "a", "b");
        }
    }
}
