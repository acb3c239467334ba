//! The router's connection to an engine: startup, authentication, and restoring a session that is moved from another engine.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes};
use sextant_node::router_protocol::{COMMIT_POSITION_TAG, ReceiptReport};
use sextant_node::sql_startup::SECRET_MESSAGE_BYTES_MAX;
use sextant_pgwire::packet::{self, HEADER, is_fatal, message};
use tokio::time::timeout;

use crate::conn::Conn;
use crate::conversation::Link;
use crate::engines::{Engine, SessionSlot};
use crate::errors::{RouterError, is_engine_end, secret_too_long};
use crate::keys::CancelTarget;
use crate::login::{AuthResponse, Login};
use crate::opening::{OpenError, Opening};
use crate::session_state::{ParameterKind, SessionState};

/// Timeout for each reply during startup. It is needed because a paused engine's port still accepts connections.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for an engine to check a password. It is long because engines delay clients that guess passwords.
const JUDGEMENT: Duration = Duration::from_secs(30);
/// Maximum size of an engine's message during startup, which can carry the text of a prepared statement.
const ANSWER_MAX: usize = 1 << 27;

/// A session's connection to one engine.
pub(crate) struct Backend {
    pub(crate) conn: Conn,
    pub(crate) engine: Arc<Engine>,
    pub(crate) target: CancelTarget,
    /// What the engine has stated. While a session uses the connection, its conversation has the current value.
    pub(crate) link: Link,
    /// Whether the engine asked for credentials.
    pub(crate) was_challenged: bool,
    _place: SessionSlot,
}

/// The party that answers an engine's authentication requests.
pub(crate) enum Authenticator<'a> {
    /// The client itself, on its first connection to an engine.
    Client(&'a mut Conn),
    /// The router, which can log in with the session's grant, its SCRAM client key, or the credentials of a web client.
    Router(Login),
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

/// Whether the client must reply to an authentication request of this kind.
fn asks_client(kind: i32) -> bool {
    // These request types are cleartext password (3), MD5 (5), GSS and SSPI (7 to 9), and SASL (10 and 11).
    matches!(kind, 3 | 5 | 7..=11)
}

/// Returns the error for a session that cannot move because the new engine requires a password that only the client knows.
fn asks_for_password() -> RouterError {
    RouterError {
        code: "57P01",
        message: "terminating connection because it needs another engine connection, and the engine requires a password"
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
        let offers_grant = matches!(&who, Authenticator::Router(login) if login.has_grant());
        let conn = match Box::pin(opening.open(engine, offers_grant)).await {
            Ok(conn) => conn,
            Err(OpenError::Unreachable(error)) => return Err(error),
            Err(OpenError::Insecure(error)) => return Ok(StartupOutcome::Refused(error.response("FATAL"))),
        };
        let target = CancelTarget { address: engine.address.as_str().into(), key: (0, 0) };
        let backend = Backend {
            conn,
            engine: Arc::clone(engine),
            target,
            link: Link::default(),
            was_challenged: false,
            _place: place,
        };
        backend.complete_startup(writes, who).await
    }

    async fn complete_startup(
        mut self,
        writes: bool,
        mut who: Authenticator<'_>,
    ) -> io::Result<StartupOutcome> {
        let (mut session_state, mut greeting, mut was_asked) = (SessionState::default(), Vec::new(), false);
        let has_credentials = matches!(&who, Authenticator::Router(login) if login.has_credentials());
        loop {
            let max_wait =
                if was_asked || has_credentials && self.was_challenged { JUDGEMENT } else { TIMEOUT };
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
                            match login.respond(kind, body).await {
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
                        let reported = match client.message(SECRET_MESSAGE_BYTES_MAX).await {
                            Ok(reported) => reported,
                            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                                return Ok(StartupOutcome::Refused(secret_too_long().response("FATAL")));
                            }
                            Err(_) => return Ok(StartupOutcome::ClientGone),
                        };
                        self.conn.send(reported);
                        // Ignore a send error here, because the next read fails too.
                        let _ = self.conn.flush().await;
                    }
                }
                b'K' if body.len() >= 8 => self.target.key = (body.get_i32(), body.get_i32()),
                b'S' => match session_state.record_parameter_status(body) {
                    ParameterKind::ForClient => greeting.push(answer),
                    report => self.link.record(&report),
                },
                b'E' if is_engine_end(body) && !was_asked => {
                    return Ok(StartupOutcome::Unavailable(packet::field(body, b'M').to_owned()));
                }
                // The engine rejected the router's login for a moved session: the password has changed, and
                // the session has no valid grant.
                b'E' if matches!(who, Authenticator::Router(_))
                    && !has_credentials
                    && packet::field(body, b'C') == "28P01" =>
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
                    if session_state.is_standby() && !session_state.is_past() {
                        self.link.receipt = ReceiptReport::ReadOnly;
                    }
                    return Ok(StartupOutcome::Started(Box::new(self), Box::new(session_state), greeting));
                }
                _ => greeting.push(answer),
            }
        }
    }

    /// Tells the engine the position of the client's last commit, if the engine can take it.
    pub(crate) fn set_commit_position(&mut self, lsn: u64) {
        if self.link.reports_outcomes() {
            self.conn.send(message(COMMIT_POSITION_TAG, |out| out.put_u64(lsn)));
        }
    }

    /// Runs statements whose rows have one column, and returns the values. Returns `None` after an SQL error.
    pub(crate) async fn query_values(&mut self, sql: &str) -> io::Result<Option<Vec<String>>> {
        // A DataRow has the number of columns and the length of the value before the value.
        const VALUE_AT: usize = 6;
        self.conn.send(packet::query(sql));
        self.conn.flush().await?;
        let mut values = Vec::new();
        loop {
            let answer = self.conn.message(ANSWER_MAX).await?;
            let body = &answer[HEADER..];
            match answer[0] {
                b'D' => values.push(String::from_utf8_lossy(body.get(VALUE_AT..).unwrap_or_default()).into()),
                // These classes of errors come from the engine's condition, and may pass.
                b'E' if is_fatal(body)
                    || matches!(packet::field(body, b'C').get(..2), Some("53" | "57" | "58")) =>
                {
                    return Err(io::Error::other(packet::field(body, b'M').to_owned()));
                }
                b'E' => return Ok(None),
                b'Z' => return Ok(Some(values)),
                _ => {}
            }
        }
    }

    /// Sends Terminate. A failure does not matter, because the session also ends when its connection closes.
    pub(crate) fn terminate(&mut self) {
        self.conn.send(message(b'X', |_| {}));
        let _ = self.conn.try_flush();
    }

    /// Ends the session, and waits briefly for the engine to close it, so that it counts toward no limit.
    pub(crate) async fn close(&mut self) {
        self.terminate();
        let _ = timeout(TIMEOUT, async { while self.conn.read().await.is_ok() {} }).await;
    }

    /// Restores the state `session` on this new connection, whose initial state is `fresh`. Returns the state
    /// that the engine reports afterwards.
    pub(crate) async fn restore_session(
        &mut self,
        session: &SessionState,
        fresh: SessionState,
    ) -> io::Result<SessionState> {
        let restored = self.restore_once(session, fresh).await?;
        // The session's own role, which is restored last, may set what the initial role could not.
        match session.lost_in(&restored) {
            Some(_) => self.restore_once(session, restored).await,
            None => Ok(restored),
        }
    }

    async fn restore_once(
        &mut self,
        session: &SessionState,
        mut fresh: SessionState,
    ) -> io::Result<SessionState> {
        let (messages, mut answers) = session.restore(&fresh);
        self.conn.send(messages);
        while let Some(setting) = answers.front() {
            let answer = timeout(TIMEOUT, self.conn.message(ANSWER_MAX)).await??;
            let body = &answer[HEADER..];
            match answer[0] {
                b'S' => self.link.record(&fresh.record_parameter_status(body)),
                b'E' if is_fatal(body) => return Err(io::Error::other(packet::field(body, b'M').to_owned())),
                b'E' => {
                    setting.iter().for_each(|name| fresh.record_refusal(name));
                    tracing::debug!(
                        error = packet::field(body, b'M'),
                        "error while restoring a session on a new engine"
                    );
                }
                b'Z' => {
                    fresh.end_transaction();
                    answers.pop_front();
                }
                _ => {}
            }
        }
        Ok(fresh)
    }
}
