//! The router's connection to an engine: startup, authentication, and restoring a session that is moved from another engine.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use tokio::time::timeout;

use crate::conn::Conn;
use crate::engines::{Engine, SessionSlot};
use crate::keys::CancelTarget;
use crate::login::{AuthResponse, Login};
use crate::opening::{OpenError, Opening};
use crate::packet::{HEADER, RouterError, message, put_text};
use crate::session_state::{ParameterKind, SessionState};
use crate::{packet, session_state};

/// Timeout for each reply during startup. It is needed because a paused engine's port still accepts connections.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for an engine to check a password. It is long because engines delay clients that guess passwords.
const JUDGEMENT: Duration = Duration::from_secs(30);
/// Maximum size of an engine's message during startup, which can carry the text of a prepared statement.
const ANSWER_MAX: usize = 1 << 27;
/// The routine field (`R`) of the error that an engine sends when it shuts down. It guarantees that the session's unanswered
/// requests were rolled back or never started. A fatal error without it terminates only that session.
const ENGINE_ENDS: &str = "EngineEnds";
/// The SQLSTATE `cannot_connect_now`.
const CANNOT_CONNECT_NOW: &str = "57P03";

/// A session's connection to one engine.
pub(crate) struct Backend {
    pub(crate) conn: Conn,
    pub(crate) engine: Arc<Engine>,
    pub(crate) target: CancelTarget,
    /// Whether the engine asked for credentials.
    pub(crate) was_challenged: bool,
    _place: SessionSlot,
}

/// The party that answers an engine's authentication requests.
pub(crate) enum Authenticator<'a> {
    /// The client itself, on its first connection to an engine.
    Client(&'a mut Conn),
    /// The router, which can log in only if it has the session's SCRAM client key.
    Router(Option<Login>),
}

/// The outcome of an attempt to start a session on an engine.
pub(crate) enum StartupOutcome {
    /// The session started: its connection, its initial state, and the startup messages to forward to a new client.
    Started(Box<Backend>, Box<SessionState>, Vec<Bytes>),
    /// The engine rejected the client with this ErrorResponse.
    Refused(Bytes),
    /// The engine is unavailable for the given reason. Try another engine, or retry later.
    Unavailable(String),
    /// The client disconnected, as psql does to prompt for a password.
    ClientGone,
}

/// Whether an ErrorResponse ends the session.
pub(crate) fn is_fatal(body: &[u8]) -> bool {
    matches!(packet::field(body, b'V'), "FATAL" | "PANIC")
}

/// Whether a fatal error reports that the whole engine is shutting down or unavailable, not just this session.
pub(crate) fn is_engine_shutdown(body: &[u8]) -> bool {
    packet::field(body, b'R') == ENGINE_ENDS || packet::field(body, b'C') == CANNOT_CONNECT_NOW
}

/// Whether the client must reply to an authentication request of this kind.
fn asks_client(kind: i32) -> bool {
    // These request types are cleartext password (3), MD5 (5), GSS and SSPI (7 to 9), and SASL (10 and 11).
    matches!(kind, 3 | 5 | 7..=11)
}

/// Returns the error for a session that cannot move because the new engine requires a password that only the client knows.
fn asks_for_password() -> RouterError {
    RouterError {
        code: "57P01",
        message: "terminating connection because its engine is gone, and the new engine requires a password"
            .to_owned(),
        hint: "Connect again. Commits that were acknowledged are safe.",
    }
}

/// Returns the error for an engine lost during authentication. The client cannot be asked for its credentials twice on one
/// connection.
fn lost_while_asking() -> RouterError {
    RouterError {
        code: "57P03",
        message: "the engine was lost during authentication".to_owned(),
        hint: "Connect again.",
    }
}

impl Backend {
    /// Starts a session on `engine` with the client's startup packet. If `writes` is set, the engine must be the writer.
    pub(crate) async fn begin(
        engine: &Arc<Engine>,
        opening: &Opening,
        writes: bool,
        who: Authenticator<'_>,
    ) -> io::Result<StartupOutcome> {
        let place = engine.register_session();
        let conn = match Box::pin(opening.open(engine)).await {
            Ok(conn) => conn,
            Err(OpenError::Unreachable(error)) => return Err(error),
            Err(OpenError::Insecure(error)) => return Ok(StartupOutcome::Refused(error.response("FATAL"))),
        };
        let target = CancelTarget { address: engine.address.as_str().into(), key: (0, 0) };
        let backend =
            Backend { conn, engine: Arc::clone(engine), target, was_challenged: false, _place: place };
        backend.complete_startup(writes, who).await
    }

    async fn complete_startup(
        mut self,
        writes: bool,
        mut who: Authenticator<'_>,
    ) -> io::Result<StartupOutcome> {
        let (mut session_state, mut greeting, mut was_asked) = (SessionState::default(), Vec::new(), false);
        loop {
            let max_wait = if was_asked { JUDGEMENT } else { TIMEOUT };
            let answer = match timeout(max_wait, self.conn.message(ANSWER_MAX)).await {
                Ok(Ok(answer)) => answer,
                _ if was_asked => return Ok(StartupOutcome::Refused(lost_while_asking().response("FATAL"))),
                Ok(Err(error)) => return Err(error),
                Err(_) => return Ok(StartupOutcome::Unavailable("the engine timed out".to_owned())),
            };
            let mut body = &answer[HEADER..];
            match answer[0] {
                b'R' if body.len() >= 4 => {
                    let kind = body.get_i32();
                    if kind == 0 {
                        greeting.push(answer);
                        continue;
                    }
                    self.was_challenged = true;
                    let client = match &mut who {
                        Authenticator::Client(client) => client,
                        Authenticator::Router(login) => {
                            match login
                                .as_ref()
                                .map_or(AuthResponse::NeedsClient, |login| login.answer(kind, body))
                            {
                                AuthResponse::Send(message) => self.conn.send(message),
                                AuthResponse::Wait => {}
                                AuthResponse::NeedsClient => {
                                    return Ok(StartupOutcome::Refused(
                                        asks_for_password().response("FATAL"),
                                    ));
                                }
                            }
                            self.conn.flush().await?;
                            continue;
                        }
                    };
                    was_asked = true;
                    greeting.drain(..).chain([answer]).for_each(|message| client.send(message));
                    if client.flush().await.is_err() {
                        return Ok(StartupOutcome::ClientGone);
                    }
                    if asks_client(kind) {
                        let Ok(reported) = client.message(packet::STARTUP_BYTES_MAX).await else {
                            return Ok(StartupOutcome::ClientGone);
                        };
                        self.conn.send(reported);
                        // Ignore a send error here, because the next read fails too.
                        let _ = self.conn.flush().await;
                    }
                }
                b'K' if body.len() >= 8 => self.target.key = (body.get_i32(), body.get_i32()),
                b'S' => {
                    if session_state.record_parameter_status(body) == ParameterKind::ForClient {
                        greeting.push(answer);
                    }
                }
                b'E' if is_engine_shutdown(body) && !was_asked => {
                    return Ok(StartupOutcome::Unavailable(packet::field(body, b'M').to_owned()));
                }
                // The engine rejected the router's login for a moved session: the password has changed, or
                // the role can no longer log in.
                b'E' if matches!(who, Authenticator::Router(Some(_)))
                    && packet::field(body, b'C').starts_with("28") =>
                {
                    return Ok(StartupOutcome::Refused(asks_for_password().response("FATAL")));
                }
                b'E' => return Ok(StartupOutcome::Refused(answer)),
                // A session that reads the past is in standby mode even on the writer.
                b'Z' if writes && !was_asked && session_state.is_standby() && !session_state.is_past() => {
                    let why = "the engine has not been promoted to writer yet";
                    return Ok(StartupOutcome::Unavailable(why.to_owned()));
                }
                b'Z' => {
                    return Ok(StartupOutcome::Started(Box::new(self), Box::new(session_state), greeting));
                }
                _ => greeting.push(answer),
            }
        }
    }

    /// Restores the state `session` on this new connection, whose initial state is `fresh`. `in_failed_block` puts the session
    /// into a failed transaction block, and `after` is a commit LSN that its statements must see. Returns the state that the
    /// engine reports afterwards.
    pub(crate) async fn restore_session(
        &mut self,
        session: &SessionState,
        mut fresh: SessionState,
        (in_failed_block, after): (bool, Option<u64>),
    ) -> io::Result<SessionState> {
        let (messages, mut answers) = session.restore(&fresh);
        self.conn.send(messages);
        if let Some(lsn) = after {
            self.conn.send(session_state::await_commit(lsn));
            answers.push_back(None);
        }
        if in_failed_block {
            // The second statement fails on purpose, which leaves the transaction block in the aborted state.
            for text in ["begin", "rollback to savepoint lost_with_its_engine"] {
                self.conn.send(message(b'Q', |out| put_text(out, text)));
                answers.push_back(None);
            }
        }
        self.conn.flush().await?;
        while let Some(setting) = answers.front() {
            let answer = timeout(TIMEOUT, self.conn.message(ANSWER_MAX)).await??;
            let body = &answer[HEADER..];
            match answer[0] {
                b'S' => _ = fresh.record_parameter_status(body),
                b'E' if is_fatal(body) => return Err(io::Error::other(packet::field(body, b'M').to_owned())),
                b'E' => {
                    setting.iter().for_each(|name| fresh.record_refusal(name));
                    tracing::debug!(
                        error = packet::field(body, b'M'),
                        "error while restoring a session on a new engine"
                    );
                }
                b'Z' => _ = answers.pop_front(),
                _ => {}
            }
        }
        Ok(fresh)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert!(is_fatal(&ends[HEADER..]) && is_engine_shutdown(&ends[HEADER..]));
        let terminated = error(&[(b'V', "FATAL"), (b'C', "57P01")]);
        assert!(is_fatal(&terminated[HEADER..]) && !is_engine_shutdown(&terminated[HEADER..]));
        assert!(!is_fatal(&error(&[(b'V', "ERROR")])[HEADER..]));
    }
}
