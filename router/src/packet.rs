//! The parts of PostgreSQL's wire protocol that the router needs: message framing, and the few messages that it builds itself.

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// The maximum size of a startup packet, as in PostgreSQL.
pub(crate) const STARTUP_BYTES_MAX: usize = 10_000;
/// The size of a message header: the type byte and the length.
pub(crate) const HEADER: usize = 5;
/// Protocol version 3.0, as encoded in a startup packet.
const PROTOCOL_3: i32 = 3 << 16;

const CANCEL: i32 = 80_877_102;
const SSL: i32 = 80_877_103;
const GSS: i32 = 80_877_104;
/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;
/// The size of a TLS record's header, which ends with the length.
const TLS_HEADER: usize = 5;

/// The routine field (`R`) of the error that an engine sends when it stops.
pub(crate) const ENGINE_ENDS: &str = "EngineEnds";
/// The SQLSTATE `cannot_connect_now`.
const CANNOT_CONNECT_NOW: &str = "57P03";

/// The error for input that is not a valid PostgreSQL protocol message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid PostgreSQL protocol message")]
pub(crate) struct InvalidMessage;

/// A client's first packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum InitialPacket {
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
pub(crate) fn take_initial_packet(buffer: &mut BytesMut) -> Result<Option<InitialPacket>, InvalidMessage> {
    if buffer.first() == Some(&TLS_HANDSHAKE) {
        // An engine to which the record is relayed answers only when it has all of it.
        let len = buffer.get(3..TLS_HEADER).map(|mut len| TLS_HEADER + usize::from(len.get_u16()));
        return Ok(len.filter(|len| buffer.len() >= *len).map(|_| InitialPacket::DirectTls));
    }
    let Some(mut head) = buffer.get(..4) else { return Ok(None) };
    let len = usize::try_from(head.get_i32()).unwrap_or(0);
    if !(8..=STARTUP_BYTES_MAX).contains(&len) {
        return Err(InvalidMessage);
    }
    if buffer.len() < len {
        return Ok(None);
    }
    let packet = buffer.split_to(len).freeze();
    let mut body = &packet[4..];
    Ok(Some(match body.get_i32() {
        SSL | GSS => InitialPacket::Encryption(packet),
        CANCEL if body.len() == 8 => {
            InitialPacket::Cancel { process: body.get_i32(), secret: body.get_i32() }
        }
        CANCEL => return Err(InvalidMessage),
        _ => InitialPacket::Session(packet),
    }))
}

/// Appends a setting to a startup packet. A packet of another protocol version is returned unchanged, for the engine to reject.
pub(crate) fn with_setting(packet: &Bytes, name: &str, value: &str) -> Bytes {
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
pub(crate) fn parameters(packet: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut words = packet.get(8..).unwrap_or_default().split(|byte| *byte == 0);
    std::iter::from_fn(move || words.next().filter(|name| !name.is_empty()).zip(words.next()))
}

/// Whether a startup packet opens a replication connection.
pub(crate) fn is_replication(packet: &[u8]) -> bool {
    parameters(packet).any(|pair| pair == (&b"replication"[..], &b"database"[..]))
}

/// Builds an SSLRequest packet.
pub(crate) fn tls_request() -> Bytes {
    [8, SSL].map(i32::to_be_bytes).concat().into()
}

/// Returns the type and total length of the message at the start of `bytes`, or `None` if its header is incomplete.
pub(crate) fn head(bytes: &[u8]) -> Result<Option<(u8, usize)>, InvalidMessage> {
    let Some(mut len) = bytes.get(1..HEADER) else { return Ok(None) };
    let len = usize::try_from(len.get_i32()).map_err(|_| InvalidMessage)?;
    if len < 4 || !bytes[0].is_ascii_alphanumeric() {
        return Err(InvalidMessage);
    }
    Ok(Some((bytes[0], len + 1)))
}

/// Splits `body` into its leading zero-terminated string and the remaining bytes.
pub(crate) fn text(body: &[u8]) -> (&str, &[u8]) {
    let end = body.iter().position(|byte| *byte == 0).unwrap_or(body.len());
    (std::str::from_utf8(&body[..end]).unwrap_or_default(), body.get(end + 1..).unwrap_or_default())
}

/// Like [`text`], in any encoding. Returns `None` if the string's end is missing.
pub(crate) fn c_string(body: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = body.iter().position(|byte| *byte == 0)?;
    Some((&body[..end], &body[end + 1..]))
}

/// Whether `message` is a whole message, and not only the start of a long one.
pub(crate) fn is_whole(message: &[u8]) -> bool {
    matches!(head(message), Ok(Some((_, len))) if len == message.len())
}

/// Builds a message of type `tag`, whose body is written by the closure.
pub(crate) fn message(tag: u8, body: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut out = BytesMut::with_capacity(64);
    out.put_u8(tag);
    out.put_u32(0);
    body(&mut out);
    let len = (out.len() - 1) as u32;
    out[1..HEADER].copy_from_slice(&len.to_be_bytes());
    out.freeze()
}

/// Appends a zero-terminated string.
pub(crate) fn put_text(out: &mut BytesMut, text: &str) {
    text.as_bytes().split(|byte| *byte == 0).for_each(|part| out.extend_from_slice(part));
    out.put_u8(0);
}

/// Builds a Query message.
pub(crate) fn query(sql: &str) -> Bytes {
    message(b'Q', |out| put_text(out, sql))
}

/// Builds a ParameterStatus message.
pub(crate) fn parameter_status(name: &str, value: &str) -> Bytes {
    message(b'S', |out| [name, value].into_iter().for_each(|text| put_text(out, text)))
}

/// Builds a ReadyForQuery message.
pub(crate) fn ready(status: u8) -> Bytes {
    message(b'Z', |out| out.put_u8(status))
}

/// Builds a BackendKeyData message.
pub(crate) fn key(process: i32, secret: i32) -> Bytes {
    message(b'K', |out| {
        out.put_i32(process);
        out.put_i32(secret);
    })
}

/// Builds a CancelRequest packet.
pub(crate) fn cancel(process: i32, secret: i32) -> Bytes {
    let mut out = BytesMut::with_capacity(16);
    [16, CANCEL, process, secret].into_iter().for_each(|number| out.put_i32(number));
    out.freeze()
}

/// An error that the router itself reports to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RouterError {
    pub(crate) code: &'static str,
    pub(crate) message: String,
    pub(crate) hint: &'static str,
}

impl RouterError {
    /// Builds the ErrorResponse. The severity FATAL ends the session, and ERROR only the statement.
    pub(crate) fn response(&self, severity: &str) -> Bytes {
        let fields =
            [(b'S', severity), (b'V', severity), (b'C', self.code), (b'M', &self.message), (b'H', self.hint)];
        message(b'E', |out| {
            for (field, text) in fields.into_iter().filter(|(_, text)| !text.is_empty()) {
                out.put_u8(field);
                put_text(out, text);
            }
            out.put_u8(0);
        })
    }
}

/// Returns a field from the body of an ErrorResponse, or an empty string if it is absent.
pub(crate) fn field(mut body: &[u8], wanted: u8) -> &str {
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
pub(crate) fn is_fatal(body: &[u8]) -> bool {
    matches!(field(body, b'V'), "FATAL" | "PANIC")
}

/// Whether an ErrorResponse says that the whole engine stops or is not ready, and not only this session ends.
/// A routine can raise any SQLSTATE, but not as FATAL.
pub(crate) fn is_engine_end(body: &[u8]) -> bool {
    field(body, b'R') == ENGINE_ENDS || is_fatal(body) && field(body, b'C') == CANNOT_CONNECT_NOW
}

/// Whether an ErrorResponse refuses a login because of a limit on connections.
pub(crate) fn is_too_many_connections(body: &[u8]) -> bool {
    field(body, b'C') == "53300"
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

    #[test]
    fn fields_of_an_error_are_found() {
        let error = RouterError { code: "40001", message: "m".into(), hint: "h" }.response("ERROR");
        assert_eq!(head(&error), Ok(Some((b'E', error.len()))));
        let body = &error[HEADER..];
        assert_eq!((field(body, b'C'), field(body, b'H'), field(body, b'R')), ("40001", "h", ""));
    }

    #[test]
    fn the_end_of_an_engine_is_told_from_that_of_a_session() {
        let error = |fields: &[(u8, &str)]| {
            message(b'E', |out| {
                for (field, value) in fields {
                    out.extend_from_slice(&[*field]);
                    put_text(out, value);
                }
                out.extend_from_slice(&[0]);
            })
        };
        let ends = error(&[(b'V', "FATAL"), (b'C', "57P01"), (b'R', ENGINE_ENDS)]);
        assert!(is_fatal(&ends[HEADER..]) && is_engine_end(&ends[HEADER..]));
        let terminated = error(&[(b'V', "FATAL"), (b'C', "57P01")]);
        assert!(is_fatal(&terminated[HEADER..]) && !is_engine_end(&terminated[HEADER..]));
        assert!(!is_fatal(&error(&[(b'V', "ERROR")])[HEADER..]));
        assert!(!is_engine_end(&error(&[(b'V', "ERROR"), (b'C', CANNOT_CONNECT_NOW)])[HEADER..]));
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
