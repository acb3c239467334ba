//! Serves one request to `/sql`: logs its client in, runs its statements in a session of its own, and returns their results.
//!
//! Invariant: with the statuses 413 and 503, nothing has run. With 507, the last transaction of the request was rolled back.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, Incoming};
use hyper::{HeaderMap, StatusCode};
use sextant_node::router_protocol::RESPONSE_BYTES_MAX;
use sextant_pgwire::packet::{self, HEADER};
use sextant_pgwire::password::Key;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::budget::{BODY_FACTOR, REQUEST_BYTES, RESPONSE_SLACK_BYTES, Reservation, SMALL_RESPONSE_BYTES};
use super::failure::Failure;
use super::request::{Modes, translate};
use super::response::{Encoder, is_of_result};
use super::target::Target;
use super::{Peer, Response, Web, as_json, header_text, respond};
use crate::conn::Conn;
use crate::conversation::IDLE;
use crate::errors::secret_too_long;
use crate::opening::Origin;
use crate::pipe::Pipe;
use crate::session::{Access, Session};

/// How long a client may take to send a body, and to read a large response.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a large response waits for memory. Those that hold it are sent or given up sooner, unless their statements are slow.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(40);
/// An error may quote a value of any size, and is cut off at this length.
const ERROR_BYTES_MAX: usize = SMALL_RESPONSE_BYTES;
const SECRET_BYTES_MAX: usize = 65_535;

fn flag(headers: &HeaderMap, name: &str) -> Result<Option<bool>, Failure> {
    let parse = |text: &str| {
        text.to_ascii_lowercase()
            .parse()
            .map_err(|_| Failure::bad_request(format!("{name} must be true or false")))
    };
    header_text(headers, name).map(parse).transpose()
}

fn bearer_token(headers: &HeaderMap) -> Result<Option<&str>, Failure> {
    match header_text(headers, "authorization").map(|value| value.split_once(' ')) {
        None => Ok(None),
        Some(Some((scheme, token))) if scheme.eq_ignore_ascii_case("bearer") => Ok(Some(token.trim())),
        Some(_) => Err(Failure::bad_request("the header Authorization must have a Bearer token")),
    }
}

/// The parts of a request's results.
#[derive(Default)]
struct Replies {
    kept: BytesMut,
    /// Empty until they outgrow the request's own reservation.
    memory: Vec<Reservation>,
}

impl Web {
    /// Takes the `body` once it has been read to its end.
    pub(super) async fn serve_sql(
        &self,
        headers: &HeaderMap,
        body: &mut Option<Incoming>,
        origin: Origin,
        peer: &Arc<Peer>,
    ) -> Result<Response, Failure> {
        let connection_string = header_text(headers, "neon-connection-string");
        let connection_string = connection_string
            .ok_or_else(|| Failure::bad_request("the header Neon-Connection-String is missing"))?;
        if flag(headers, "Neon-Raw-Text-Output")? != Some(true) {
            return Err(Failure::bad_request(
                "values are returned only as text; send the header Neon-Raw-Text-Output: true",
            ));
        }
        let modes = Modes {
            is_array_mode: flag(headers, "Neon-Array-Mode")?.unwrap_or(false),
            isolation: header_text(headers, "neon-batch-isolation-level"),
            read_only: flag(headers, "Neon-Batch-Read-Only")?,
            deferrable: flag(headers, "Neon-Batch-Deferrable")?,
        };
        self.check_body_size(body.as_ref().map_or(0, |body| body.size_hint().lower()))?;
        let token = bearer_token(headers)?;
        let key = self.logins.key(connection_string, token, &origin);
        let (own_end, session_end) = Pipe::pair();
        // The login comes first, so that an unknown client cannot use the memory for bodies.
        let session = match self.logins.find(&key) {
            Some(admission) => Box::new(admission.resume(Conn::of_pipe(session_end), origin.client)),
            None => Box::pin(self.log_in((connection_string, token), &origin, session_end, key)).await?,
        };
        let (text, memory) = timeout(TRANSFER_TIMEOUT, self.read_body(body))
            .await
            .map_err(|_| Failure::http(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time"))??;
        let (messages, shape) = translate(&text, modes).map_err(Failure::bad_request)?;
        drop(text);
        let mut conn = Conn::of_pipe(own_end);
        conn.send(messages);
        conn.try_flush().map_err(|_| Failure::unknown_outcome("the session has ended"))?;
        // The session outlives a client that disconnects, in order to cancel its statement.
        tokio::spawn(async move {
            session.serve_request().await;
            drop(memory);
        });
        let replies = self.collect(&mut conn).await.inspect_err(|failure| {
            if failure.is_fatal() {
                self.logins.forget(&key);
            }
        })?;
        let encoder = Encoder::new(replies.kept.freeze(), shape);
        Ok(as_json(match replies.memory.is_empty() {
            true => respond(StatusCode::OK, encoder.collect::<Vec<_>>().concat()),
            false => Response::new(Streamed::new(encoder, replies.memory, peer).boxed_unsync()),
        }))
    }

    async fn log_in(
        &self,
        (text, token): (&str, Option<&str>),
        origin: &Origin,
        client: Pipe,
        key: Key,
    ) -> Result<Box<Session>, Failure> {
        let Target { host, startup, credentials } =
            Target::parse(text, token).map_err(Failure::bad_request)?;
        if credentials.secret.len() > SECRET_BYTES_MAX {
            return Err(secret_too_long().into());
        }
        let startup =
            packet::with_setting(&startup, RESPONSE_BYTES_MAX, &self.options.body_bytes_max.to_string());
        let (route, opening) = self.route(&startup, &host, origin).await?;
        let mut session =
            Box::new(Session::new(route, Conn::of_pipe(client), opening, Access::Request(credentials)));
        session.log_in_for_request().await?;
        session.admission().into_iter().for_each(|admission| self.logins.remember(key, admission));
        Ok(session)
    }

    fn check_body_size(&self, bytes: u64) -> Result<(), Failure> {
        let bytes_max = self.options.body_bytes_max;
        match bytes > bytes_max as u64 {
            true => Err(Failure::http(
                StatusCode::PAYLOAD_TOO_LARGE,
                format!("the request is larger than {bytes_max} bytes; split it, or use a WebSocket"),
            )),
            false => Ok(()),
        }
    }

    /// Reads a body. One of a known size reserves its memory at once, so that large ones cannot all fail halfway.
    async fn read_body(&self, body: &mut Option<Incoming>) -> Result<(Vec<u8>, Vec<Reservation>), Failure> {
        let expected = body.as_ref().map_or(0, |body| body.size_hint().lower()) as usize;
        let mut memory = vec![self.budget.for_request(REQUEST_BYTES + BODY_FACTOR * expected)?];
        let mut text = Vec::with_capacity(expected);
        while let Some(source) = body {
            match source
                .frame()
                .await
                .transpose()
                .map_err(|error| Failure::bad_request(format!("the body is incomplete: {error}")))?
            {
                Some(frame) => {
                    let data = frame.into_data().unwrap_or_default();
                    self.check_body_size((text.len() + data.len()) as u64)?;
                    if text.len() + data.len() > text.capacity() {
                        let more =
                            data.len().max(text.capacity()).min(self.options.body_bytes_max - text.len());
                        memory.push(
                            self.budget.for_request(BODY_FACTOR * (text.len() + more - text.capacity()))?,
                        );
                        text.reserve_exact(more);
                    }
                    text.extend_from_slice(&data);
                }
                None => *body = None,
            }
        }
        Ok((text, memory))
    }

    /// Reads the replies up to the end of the request, and rolls back a block that it has left open.
    async fn collect(&self, conn: &mut Conn) -> Result<Replies, Failure> {
        let (mut replies, mut failure, mut is_rolling_back) = (Replies::default(), None, false);
        loop {
            let Some((tag, len)) = packet::head(&conn.input).ok().flatten() else {
                match conn.read().await {
                    Ok(()) => continue,
                    Err(_) => return Err(failure.unwrap_or_else(lost)),
                }
            };
            if !matches!(tag, b'E' | b'Z') {
                let keeps = is_of_result(tag) && !is_rolling_back;
                if keeps {
                    self.make_room(&mut replies, len).await?;
                }
                move_bytes(conn, len, keeps.then_some(&mut replies.kept)).await?;
                continue;
            }
            let reply = read_shortened(conn, len).await?;
            match tag {
                b'E' if is_rolling_back => {}
                b'E' => failure = Some(Failure::of_reply(reply, self.options.body_bytes_max)),
                _ if reply[HEADER..] != [IDLE] && !is_rolling_back => {
                    // This lets the connection return to its pool.
                    is_rolling_back = true;
                    conn.send(packet::query("rollback"));
                }
                _ => return failure.map_or(Ok(replies), Err),
            }
        }
    }

    /// Makes sure that `len` more bytes fit.
    async fn make_room(&self, replies: &mut Replies, len: usize) -> Result<(), Failure> {
        let (needed, bytes_max) = (replies.kept.len() + len, self.options.body_bytes_max);
        // The engine fails such a statement before it can commit.
        if needed > bytes_max + RESPONSE_SLACK_BYTES {
            return Err(Failure::too_large(bytes_max));
        }
        let held = replies.memory.iter().map(Reservation::bytes).sum::<usize>();
        if needed > held.max(SMALL_RESPONSE_BYTES) {
            let wanted = (2 * needed).min(bytes_max + RESPONSE_SLACK_BYTES);
            let reserved =
                timeout(MEMORY_TIMEOUT, self.budget.for_response(wanted - held)).await.ok().flatten();
            replies.memory.push(
                reserved
                    .ok_or_else(|| Failure::unknown_outcome("the router had no memory for the response"))?,
            );
            replies.kept.reserve(wanted - replies.kept.len());
        }
        Ok(())
    }
}

fn lost() -> Failure {
    Failure::unknown_outcome("the connection to the engine was lost")
}

/// Reads a message of `len` bytes. A long error loses the end of its text, and the fields after that.
async fn read_shortened(conn: &mut Conn, len: usize) -> Result<Bytes, Failure> {
    let mut kept = BytesMut::new();
    move_bytes(conn, len.min(ERROR_BYTES_MAX), Some(&mut kept)).await?;
    if len > ERROR_BYTES_MAX {
        move_bytes(conn, len - ERROR_BYTES_MAX, None).await?;
        let whole = kept[HEADER..].utf8_chunks().next().map_or(0, |chunk| chunk.valid().len());
        kept.truncate(HEADER + whole);
        kept.extend_from_slice(b"...\0\0");
    }
    Ok(kept.freeze())
}

/// Removes `len` bytes from a connection as they arrive, and appends them to `to`.
async fn move_bytes(conn: &mut Conn, mut len: usize, mut to: Option<&mut BytesMut>) -> Result<(), Failure> {
    loop {
        let part = len.min(conn.input.len());
        to.iter_mut().for_each(|to| to.extend_from_slice(&conn.input[..part]));
        conn.input.advance(part);
        len -= part;
        if len == 0 {
            return Ok(());
        }
        conn.read().await.map_err(|_| lost())?;
    }
}

/// The body of a large response. Its client must read it in time, because it holds memory.
struct Streamed {
    encoder: Encoder,
    _memory: Vec<Reservation>,
    _deadline: JoinSet<()>,
}

impl Streamed {
    fn new(encoder: Encoder, memory: Vec<Reservation>, peer: &Arc<Peer>) -> Streamed {
        let (mut deadline, peer) = (JoinSet::new(), Arc::clone(peer));
        deadline.spawn(async move {
            sleep(TRANSFER_TIMEOUT).await;
            peer.stalled.notify_one();
        });
        Streamed { encoder, _memory: memory, _deadline: deadline }
    }
}

impl Body for Streamed {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Poll::Ready(self.encoder.next().map(|chunk| Ok(Frame::data(chunk))))
    }
}
