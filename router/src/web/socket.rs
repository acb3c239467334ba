//! Carries PostgreSQL's protocol in the binary frames of a WebSocket (RFC 6455).
//!
//! Frames may have any boundaries, so their payloads are one stream. It is forwarded as it arrives, where a library would collect
//! each frame, and so a client's memory does not depend on the sizes that it chooses.

use std::io::{self, Cursor, ErrorKind};
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use hyper::StatusCode;
use hyper::header::{self, HeaderValue};
use hyper::http::request::Parts;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use sextant_node::sql_startup::SECRET_MESSAGE_BYTES_MAX;
use sextant_pgwire::packet::{self, HEADER, InitialPacket};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tungstenite::handshake::derive_accept_key;
use tungstenite::protocol::frame::FrameHeader;
use tungstenite::protocol::frame::coding::{Control, Data, OpCode};

use super::failure::Failure;
use super::{LINGER, Peer, Response, Web, header_text, respond};
use crate::choice::parameter;
use crate::conn::Conn;
use crate::errors::{RouterError, secret_too_long};
use crate::login::Credentials;
use crate::metrics::{self, GaugeGuard};
use crate::opening::Origin;
use crate::pipe::Pipe;
use crate::session::{Access, Session};
use crate::startup::{STARTUP, cancel, next_packet};

const READ_BYTES: usize = 8 << 10;
const CONTROL_BYTES_MAX: u64 = 125;
/// The codes of a Close frame.
const NORMAL_CLOSURE: u16 = 1000;
const PROTOCOL_ERROR: u16 = 1002;

impl Web {
    /// Accepts the request for a WebSocket. Its parameter `address` is ignored, because a router connects only to its engines.
    pub(super) fn upgrade(
        self: &Arc<Web>,
        head: &mut Parts,
        origin: Origin,
        peer: &Arc<Peer>,
    ) -> Result<Response, Failure> {
        let text = |name| header_text(&head.headers, name);
        let is_websocket = text("upgrade").is_some_and(|name| name.eq_ignore_ascii_case("websocket"))
            && text("sec-websocket-version") == Some("13");
        let accept = text("sec-websocket-key")
            .filter(|_| is_websocket)
            .and_then(|key| derive_accept_key(key.as_bytes()).parse().ok());
        let (Some(accept), Some(upgraded)) = (accept, head.extensions.remove::<OnUpgrade>()) else {
            return Err(Failure::http(
                StatusCode::UPGRADE_REQUIRED,
                "this path accepts only a WebSocket of version 13",
            ));
        };
        let host = text("host").unwrap_or_default();
        let (web, peer, host) = (
            Arc::clone(self),
            Arc::clone(peer),
            host.rsplit_once(':').map_or(host, |(name, _)| name).to_owned(),
        );
        tokio::spawn(async move {
            let (Ok(stream), (own_end, session_end)) = (upgraded.await, Pipe::pair()) else { return };
            let _counted = (GaugeGuard::new(&metrics::WEB_SOCKETS), peer);
            tokio::join!(
                carry(TokioIo::new(stream), own_end),
                Box::pin(web.serve_socket(Conn::of_pipe(session_end), &host, &origin))
            );
        });
        let mut response = respond(StatusCode::SWITCHING_PROTOCOLS, "");
        response.headers_mut().extend([
            (header::CONNECTION, HeaderValue::from_static("upgrade")),
            (header::UPGRADE, HeaderValue::from_static("websocket")),
            (header::SEC_WEBSOCKET_ACCEPT, accept),
        ]);
        Ok(response)
    }

    async fn serve_socket(&self, mut client: Conn, host: &str, origin: &Origin) {
        let started = match timeout(STARTUP, self.read_login(&mut client)).await {
            Ok(Ok(Some((startup, credentials)))) => {
                self.route(&startup, host, origin).await.map(|found| (found, credentials))
            }
            Ok(Err(error)) => Err(error),
            Ok(Ok(None)) | Err(_) => return,
        };
        match started {
            Ok(((route, opening), credentials)) => {
                Session::new(route, client, opening, Access::WebSocket(credentials)).serve().await
            }
            Err(error) => {
                client.send(error.response("FATAL"));
                // The client may be gone already.
                let _ = client.try_flush();
            }
        }
    }

    /// Reads the startup packet and the password. The driver sends that in clear without waiting, whatever an engine would ask for.
    /// Returns `None` if the client wants no session.
    async fn read_login(&self, client: &mut Conn) -> Result<Option<(Bytes, Credentials)>, RouterError> {
        let startup = loop {
            match next_packet(client).await {
                Ok(InitialPacket::Session(startup)) => break startup,
                Ok(InitialPacket::Encryption(_)) if client.input.is_empty() => {
                    client.send(Bytes::from_static(b"N"))
                }
                Ok(InitialPacket::Cancel { process, secret }) => {
                    cancel(&self.router, process, secret).await;
                    return Ok(None);
                }
                _ => return Ok(None),
            }
        };
        if packet::is_replication(&startup) {
            return Err(RouterError {
                code: "0A000",
                message: "replication needs a TCP connection".to_owned(),
                hint: "",
            });
        }
        client.send(packet::message(b'R', |out| out.put_i32(3)));
        let answer = client
            .message(SECRET_MESSAGE_BYTES_MAX)
            .await
            .ok()
            .filter(|answer| answer[0] == b'p')
            .ok_or_else(secret_too_long)?;
        let (user, secret) = (
            parameter(&startup, "user").unwrap_or_default().to_owned(),
            packet::text(&answer[HEADER..]).0.to_owned(),
        );
        Ok(Some((startup, Credentials { user, secret })))
    }
}

/// Copies between a WebSocket and a session until either ends.
async fn carry(stream: impl AsyncRead + AsyncWrite, pipe: Pipe) {
    let (read, write) = tokio::io::split(stream);
    let write = Mutex::new(write);
    let mut send = std::pin::pin!(async {
        let mut payload = BytesMut::new();
        while pipe.read(&mut payload).await {
            send_frame(&write, OpCode::Data(Data::Binary), &payload.split()).await?;
        }
        Ok::<(), io::Error>(())
    });
    let code = tokio::select! {
           _ = &mut send => NORMAL_CLOSURE,
           received = receive(read, &write, &pipe) => match received.map_err(|error| error.kind()) {
               // The session has ended, and its last messages must still be sent.
               Err(ErrorKind::BrokenPipe) => {
    drop(timeout(LINGER, &mut send).await);
    NORMAL_CLOSURE
    }
               Err(ErrorKind::InvalidData) => PROTOCOL_ERROR,
               _ => NORMAL_CLOSURE,
           },
       };
    // A frame that was interrupted still holds the lock, and cannot be followed by another. The client may be gone already.
    if write.try_lock().is_ok() {
        let close = async {
            send_frame(&write, OpCode::Control(Control::Close), &code.to_be_bytes()).await?;
            write.lock().await.shutdown().await
        };
        let _ = timeout(LINGER, close).await;
    }
}

async fn send_frame(
    write: &Mutex<impl AsyncWrite + Unpin>,
    opcode: OpCode,
    payload: &[u8],
) -> io::Result<()> {
    let mut frame = Vec::with_capacity(payload.len() + 10);
    FrameHeader { opcode, ..FrameHeader::default() }
        .format(payload.len() as u64, &mut frame)
        .map_err(io::Error::other)?;
    frame.extend_from_slice(payload);
    let mut write = write.lock().await;
    write.write_all(&frame).await?;
    write.flush().await
}

/// Forwards the client's payloads, and answers its pings, until it closes the WebSocket.
async fn receive(
    mut read: impl AsyncRead + Unpin,
    write: &Mutex<impl AsyncWrite + Unpin>,
    pipe: &Pipe,
) -> io::Result<()> {
    let (mut input, mut frames) = (BytesMut::new(), Frames::default());
    loop {
        match frames.next(&mut input).map_err(|()| ErrorKind::InvalidData)? {
            Some(Received::Payload(bytes)) => pipe.write(bytes).await?,
            Some(Received::Ping(payload)) => {
                send_frame(write, OpCode::Control(Control::Pong), &payload).await?
            }
            Some(Received::Close) => return Ok(()),
            None => {
                input.reserve(READ_BYTES);
                if read.read_buf(&mut input).await? == 0 {
                    return Ok(());
                }
            }
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Received {
    Payload(Bytes),
    Ping(Bytes),
    Close,
}

/// Splits a client's bytes into payloads and control frames.
#[derive(Default)]
struct Frames {
    /// The bytes of the current data frame that are still to come, and the mask for the next of them.
    rest: u64,
    mask: [u8; 4],
}

impl Frames {
    fn unmask(&mut self, mut bytes: BytesMut) -> Bytes {
        bytes.iter_mut().zip(self.mask.iter().cycle()).for_each(|(byte, mask)| *byte ^= mask);
        self.mask.rotate_left(bytes.len() % 4);
        bytes.freeze()
    }

    /// Returns `None` if more input is needed. Fails for text, for an extension, and for a frame without a mask.
    fn next(&mut self, input: &mut BytesMut) -> Result<Option<Received>, ()> {
        while self.rest == 0 {
            let mut cursor = Cursor::new(&input[..]);
            let Some((header, len)) = FrameHeader::parse(&mut cursor).map_err(drop)? else { return Ok(None) };
            let header_bytes = cursor.position() as usize;
            self.mask = header.mask.filter(|_| !(header.rsv1 || header.rsv2 || header.rsv3)).ok_or(())?;
            match header.opcode {
                OpCode::Data(Data::Binary | Data::Continue) => {
                    input.advance(header_bytes);
                    self.rest = len;
                }
                OpCode::Control(control) if header.is_final && len <= CONTROL_BYTES_MAX => {
                    if input.len() < header_bytes + len as usize {
                        return Ok(None);
                    }
                    let payload =
                        self.unmask(input.split_to(header_bytes + len as usize).split_off(header_bytes));
                    match control {
                        Control::Ping => return Ok(Some(Received::Ping(payload))),
                        Control::Close => return Ok(Some(Received::Close)),
                        _ => {}
                    }
                }
                _ => return Err(()),
            }
        }
        let part = input.split_to(input.len().min(usize::try_from(self.rest).unwrap_or(usize::MAX)));
        self.rest -= part.len() as u64;
        Ok((!part.is_empty()).then(|| Received::Payload(self.unmask(part))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(opcode: OpCode, payload: &[u8]) -> Vec<u8> {
        let (mask, mut out) = ([7, 8, 9, 10], Vec::new());
        FrameHeader { opcode, mask: Some(mask), ..FrameHeader::default() }
            .format(payload.len() as u64, &mut out)
            .expect("written");
        out.extend(payload.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask));
        out
    }

    #[test]
    fn payloads_form_one_stream_however_they_arrive() {
        let sent: Vec<u8> = (0..70_000u32).map(|n| n as u8).collect();
        let (binary, more) = (OpCode::Data(Data::Binary), OpCode::Data(Data::Continue));
        let all = [
            frame(binary, &sent[..3]),
            frame(OpCode::Control(Control::Ping), b"hi"),
            frame(more, b""),
            frame(more, &sent[3..]),
        ]
        .concat();
        for size in [1, 3, 1000, all.len()] {
            let (mut frames, mut input, mut got, mut pings) =
                (Frames::default(), BytesMut::new(), Vec::new(), Vec::new());
            for chunk in all.chunks(size) {
                input.extend_from_slice(chunk);
                while let Some(received) = frames.next(&mut input).expect("valid") {
                    match received {
                        Received::Payload(bytes) => got.extend_from_slice(&bytes),
                        other => pings.push(other),
                    }
                }
            }
            assert!(got == sent && pings == [Received::Ping("hi".into())], "in chunks of {size}");
        }
        for wrong in [
            frame(OpCode::Data(Data::Text), b"a"),
            vec![0x82, 1, 0],
            frame(OpCode::Control(Control::Ping), &[0; 126]),
        ] {
            assert_eq!(Frames::default().next(&mut BytesMut::from(&wrong[..])), Err(()));
        }
    }
}
