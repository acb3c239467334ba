//! Handles one connection from accept to close: reads messages, passes them to the session, and waits for the client.

use std::future::poll_fn;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use sextant_node::proxy::{ProxiedClient, ProxyHeader};
use sextant_node::router_protocol::{
    EXTENSIONS, GRANT, IDENTITY, OFFERS, OUTCOMES, RESPONSE_BYTES_MAX, RESUME,
};
use sextant_node::sql_startup::NO_BINDING_PARAMETER;
use sextant_node::{client_switch, statement};
use sextant_pages::waits;
use sextant_sql::{DatabaseConnection, LoginInfo};
use sextant_tables::yielding;
use sextant_values::{SqlError, sqlstate};
use tokio::net::{TcpStream, UnixStream};

use super::activity::Client;
use super::poll_on_wake::PollOnWake;
use super::registry::{Registry, Ticket};
use super::startup::{Opening, Parameters};
use super::{Server, metrics, startup};
use crate::audit::SessionAudit;
use crate::auth::grant::{Grantor, LoginFacts, encode_identity};
use crate::auth::job_gate::{JobGate, database_of_job};
use crate::auth::{Authenticated, LoginRequest, key_handoff};
use crate::session::{
    Failure, Flow, Refusal, Session, TerminationReason, accounted, codes, log_refusal, printable_ascii,
    report,
};
use crate::wire::{Wire, WireError, backend};

/// The maximum message size before authentication, which limits the memory that an unauthenticated client can use.
const LOGIN_BYTES_MAX: usize = 10_000;

/// The time limit for sending a refusal.
const REFUSAL: std::time::Duration = std::time::Duration::from_millis(100);

/// The address under which the logs and the login throttle know the clients of the Unix-domain socket.
const LOCAL_PEER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// The endpoints of a connection.
struct Arrival {
    from: ProxiedClient,
    /// The engine's local address.
    here: Option<SocketAddr>,
    /// Whether the connection comes through a trusted proxy.
    through_proxy: bool,
    /// The peer's address, unless its PROXY header shows that it is another kind of proxy than a router.
    router: Option<IpAddr>,
}

/// Serves one client until it disconnects or is terminated.
pub(super) async fn serve(mut stream: TcpStream, peer: SocketAddr, server: Arc<Server>) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%peer, "could not set TCP_NODELAY: {error}");
    }
    let here = stream.local_addr().ok();
    let Ok(header) = proxy_header(&mut stream, peer, &server).await else {
        metrics::STARTUPS.with_label_values(&["garbage"]).inc();
        return;
    };
    let itself = ProxiedClient { client: peer, encrypted: false };
    let from = header.and_then(|header| header.client).unwrap_or(itself);
    let router = header.is_none_or(|header| header.is_from_router).then_some(peer.ip());
    let came =
        Arrival { from, here, through_proxy: server.authenticator.is_trusted_proxy(peer.ip()), router };
    start(Wire::new(stream, LOGIN_BYTES_MAX), came, server).await;
}

/// Like [`serve`], for a client of the Unix-domain socket.
pub(super) async fn serve_local(stream: UnixStream, server: Arc<Server>) {
    let from = ProxiedClient { client: LOCAL_PEER, encrypted: false };
    let came = Arrival { from, here: None, through_proxy: false, router: None };
    start(Wire::over_unix_socket(stream, LOGIN_BYTES_MAX), came, server).await;
}

/// Answers the startup packet of a client of the Unix-domain socket while no database is open.
pub(crate) async fn refuse_local(stream: UnixStream) {
    let mut wire = Wire::over_unix_socket(stream, LOGIN_BYTES_MAX);
    let told = async {
        if let Ok(Some(_)) = wire.read_startup_packet().await {
            let error = SqlError::new(sqlstate::CANNOT_CONNECT_NOW, "the database system is starting up");
            end(wire, LOCAL_PEER, Failure::Fatal(error)).await;
        }
    };
    let _ = tokio::time::timeout(10 * REFUSAL, told).await;
}

/// Reads the startup packet, and runs the session that it asks for.
async fn start(mut wire: Wire, came: Arrival, server: Arc<Server>) {
    let peer = came.from.client;
    let opening = startup::read(&mut wire, peer, &server.registry, &server.authenticator);
    let outcome = match tokio::time::timeout(server.limits.startup, opening).await {
        Err(_late) => {
            tracing::debug!(%peer, "timed out waiting for the startup packet");
            "late"
        }
        Ok(Ok(Opening::Gone)) => "gone",
        Ok(Ok(Opening::Cancelled)) => "cancel",
        Ok(Err(failure)) => {
            end(wire, peer, failure).await;
            metrics::STARTUPS.with_label_values(&["garbage"]).inc();
            return;
        }
        Ok(Ok(Opening::Session(parameters))) => {
            session(wire, came, &server, parameters).await;
            return;
        }
    };
    metrics::STARTUPS.with_label_values(&[outcome]).inc();
}

/// Reads the PROXY header, if the peer is a trusted proxy and sends one. Fails if it is invalid or late.
async fn proxy_header(
    stream: &mut TcpStream,
    peer: SocketAddr,
    server: &Server,
) -> Result<Option<ProxyHeader>, ()> {
    if !server.authenticator.is_trusted_proxy(peer.ip()) {
        return Ok(None);
    }
    // A timeout is not logged, just as for a direct client that sends nothing.
    let read = tokio::time::timeout(server.limits.startup, ProxyHeader::read(stream)).await.map_err(drop)?;
    read.map_err(|error| tracing::warn!(%peer, "closed a connection from a trusted proxy: {error}"))
}

/// Refuses a client because the engine is out of file descriptors. This blocks the accept loop, so it has a short timeout.
pub(super) async fn refuse(stream: TcpStream, peer: SocketAddr) {
    let message = "the engine has run out of file descriptors; raise its limit (ulimit -n)";
    tracing::warn!(%peer, "a client was refused: {message}");
    let told = async {
        // Closing a socket with unread data would reset the connection and discard the error message.
        if stream.readable().await.is_ok() {
            let _ = stream.try_read(&mut [0; 1024]);
        }
        let error = SqlError::new(codes::TOO_MANY_CONNECTIONS, message);
        end(Wire::new(stream, 0), peer, Failure::Fatal(error)).await;
    };
    let _ = tokio::time::timeout(REFUSAL, told).await;
    metrics::STARTUPS.with_label_values(&["refused"]).inc();
}

fn refusal(parameters: &Parameters, client: SocketAddr, is_audited: bool) -> Refusal<'_> {
    Refusal { user: &parameters.user, database: &parameters.database, client, is_audited }
}

/// Authenticates the client. Returns `None` if it was rejected or disconnected.
async fn log_in(
    mut wire: Wire,
    ProxiedClient { client: peer, encrypted }: ProxiedClient,
    server: &Server,
    parameters: &Parameters,
    (grantor, gate): (Option<Grantor>, Option<&JobGate>),
) -> Option<(Wire, Authenticated)> {
    let grantor = grantor.filter(|_| parameters.setting(RESUME).is_some());
    let volume = server.volume.get().map_or("", String::as_str);
    let claim = LoginRequest {
        user: &parameters.user,
        database: &parameters.database,
        peer,
        encrypted,
        volume,
        grantor,
        gate,
    };
    // A router asks for this if it has shown the client another certificate than the engine's.
    if encrypted && parameters.setting(NO_BINDING_PARAMETER).is_some() {
        wire.disable_channel_binding();
    }
    let admitted = tokio::time::timeout(
        server.limits.login,
        server.authenticator.authenticate(&mut wire, claim, &server.database),
    );
    let late = |_| {
        tracing::warn!(%peer, user = ?claim.user, "login failed: authentication timed out");
        let message = "canceling authentication due to timeout";
        Err(Failure::Fatal(SqlError::new(sqlstate::QUERY_CANCELED, message)))
    };
    let outcome = match admitted.await.unwrap_or_else(late) {
        Ok(Some(admitted)) => {
            wire.set_max_frame_bytes(server.limits.message_bytes_max);
            return Some((wire, admitted));
        }
        Ok(None) => "gone",
        Err(failure) => {
            log_refusal(&server.settings, &refusal(parameters, peer, true), &failure);
            end(wire, peer, failure).await;
            "refused"
        }
    };
    metrics::STARTUPS.with_label_values(&[outcome]).inc();
    None
}

async fn session(wire: Wire, came: Arrival, server: &Arc<Server>, mut parameters: Parameters) {
    let Arrival { from, here, through_proxy, router } = came;
    let gate = match server.options.job_gate.as_deref() {
        Some(gate) if Box::pin(gate.is_closed()).await => Some(gate),
        _ => None,
    };
    // A router must neither share a job's session with another client, nor continue it without the password.
    let through_proxy = through_proxy && gate.is_none();
    // If the proxy only relays an encrypted connection, the client itself would receive the router's secrets.
    let is_from_router = through_proxy && from.encrypted == wire.is_encrypted() && !parameters.is_replication;
    let wants_outcomes = parameters.setting(OUTCOMES).is_some();
    let grantor = match router.filter(|_| is_from_router && wants_outcomes) {
        Some(router) => Box::pin(server.grant_secret.load(&server.database))
            .await
            .map(|secret| Grantor::new(&secret, router, &parameters.database)),
        None => None,
    };
    let Some((mut wire, admitted)) = log_in(wire, from, server, &parameters, (grantor, gate)).await else {
        return;
    };
    let Authenticated { login, client_key, is_resumed, identity, has_own_identity } = admitted;
    if gate.is_some() {
        parameters.user.clone_from(&login.name);
        parameters.database = database_of_job(&parameters.database, &server.database);
    }
    let peer = from.client;
    let client = Client {
        user: parameters.user.clone(),
        database: parameters.database.clone(),
        application: parameters.setting("application_name").map(printable_ascii).unwrap_or_default(),
        addr: (!wire.is_local()).then_some(peer),
        encryption: crate::auth::tls::encryption_details(&wire).map(Arc::new),
    };
    let is_meant = server.volume.get().map_or(Ok(()), |own| parameters.check_volume(own));
    let admitted = is_meant.and_then(|()| server.registry.admit(client, &login));
    let entered = match admitted {
        Ok(ticket) => enter(server, &parameters, &login, &ticket).await.map(|database| (database, ticket)),
        Err(error) => Err(error),
    };
    let opened = entered.and_then(|(database, ticket)| {
        let mut session = open(server, &database, &parameters, &login, &ticket)?;
        session.set_server_address(here);
        server.report_settings(&mut session);
        Ok((session, database, ticket))
    });
    let (mut session, database, ticket) = match opened {
        Ok(opened) => opened,
        Err(error) => {
            metrics::STARTUPS.with_label_values(&["refused"]).inc();
            let failure = Failure::Fatal(error);
            log_refusal(&server.settings, &refusal(&parameters, peer, false), &failure);
            end(wire, peer, failure).await;
            return;
        }
    };
    metrics::STARTUPS.with_label_values(&["session"]).inc();
    let provided = identity.clone().filter(|_| has_own_identity);
    let system_user = identity.as_ref().map_or_else(String::new, |identity| identity.system_user.clone());
    let facts = LoginFacts {
        database: session.database_oid(),
        system_user: (!has_own_identity).then_some(system_user),
    };
    identity.into_iter().for_each(|identity| session.set_login_identity(identity, has_own_identity));
    session.set_audit_trail(Arc::new(SessionAudit {
        trail: Arc::clone(server.authenticator.trail()),
        user: login.name.clone(),
        database: parameters.database.clone(),
        address: peer.ip().to_canonical(),
        activity: Arc::clone(&ticket.activity),
    }));
    startup::welcome(&mut wire.out, &parameters, &ticket);
    if let Some((router, client_key)) = parameters.setting(key_handoff::ROUTER_KEY_PARAMETER).zip(client_key)
        && through_proxy
        && let Some(sealed) = key_handoff::sealed(&client_key, router)
    {
        backend::parameter_status(&mut wire.out, key_handoff::LOGIN_KEY_PARAMETER, &sealed);
    }
    if let Some((grantor, router)) = grantor.zip(parameters.setting(key_handoff::ROUTER_KEY_PARAMETER))
        && !is_resumed
        && let Some(grant) = grantor.issue(&login, provided.as_ref(), facts, router)
    {
        backend::parameter_status(&mut wire.out, GRANT, &grant);
    }
    if let Some(provided) = provided.filter(|_| grantor.is_some()) {
        backend::parameter_status(&mut wire.out, IDENTITY, &encode_identity(&provided));
    }
    session.start_outcome_reports(wants_outcomes, &mut wire.out).await;
    if let Err(failure) = session.apply_initial_as_of(&mut wire).await {
        log_refusal(&server.settings, &refusal(&parameters, peer, false), &failure);
        end(wire, peer, failure).await;
        return;
    }
    session.warn_if_unlisted(&mut wire);
    if is_from_router && parameters.setting(client_switch::POOL_PARAMETER).is_some() {
        session.allow_client_switches(&mut wire.out);
    }
    if parameters.setting(EXTENSIONS).is_some() {
        start_extensions(&mut session, &parameters, is_from_router, &mut wire);
    }
    session.write_startup_response(&mut wire.out);
    run_to_end(session, database, wire, peer, &ticket).await;
}

/// Agrees to the extensions of the protocol that a router has asked for.
fn start_extensions(session: &mut Session, parameters: &Parameters, is_trusted: bool, wire: &mut Wire) {
    backend::parameter_status(&mut wire.out, EXTENSIONS, "on");
    session.start_listing_reports();
    if let Some(bytes_max) = parameters.setting(RESPONSE_BYTES_MAX).and_then(|bytes| bytes.parse().ok()) {
        session.limit_responses(bytes_max, wire);
    }
    if is_trusted {
        session.start_placement_reports(
            parameters.setting(OFFERS).map(|_| (&*parameters.user, &*parameters.database)),
            &mut wire.out,
        );
    }
}

/// Handles a session's messages, and then closes the session and its connection.
pub(super) async fn run_to_end(
    mut session: Session,
    database: DatabaseConnection,
    mut wire: Wire,
    peer: SocketAddr,
    ticket: &Ticket,
) {
    session.configure_connection(&mut wire);
    session.log_start();
    let account = session.account();
    let conversation = waits::track_wait_times(ticket.activity.progress.scope(converse(
        &mut session,
        &database,
        &mut wire,
        ticket,
    )));
    let conversation = ticket.activity.waits.scope(conversation);
    let outcome = {
        let mut conversation =
            std::pin::pin!(accounted(account, statement::with_statement_ids(conversation)));
        std::future::poll_fn(|cx| {
            match crate::session::panics::catch_panic(|| conversation.as_mut().poll(cx)) {
                Ok(poll) => poll.map(Ok),
                Err(error) => std::task::Poll::Ready(Err(error)),
            }
        })
        .await
    };
    // A panic outside the execution of a statement may have left half a message.
    let result = outcome.unwrap_or_else(|error| {
        wire.out.clear();
        Err(Failure::Fatal(error))
    });
    session.close();
    let result = result.map_err(|failure| session.report_session_end(failure, &mut wire.out));
    session.log_end(result.as_ref().err());
    session.drop_temporary_tables().await;
    drop(database);
    count(&mut wire);
    match result {
        Ok(()) => wire.close().await,
        Err(failure) => end(wire, peer, failure).await,
    }
    session.wait_for_abandoned_call().await;
}

/// Opens the requested database, unless the session is terminated first.
pub(super) async fn enter(
    server: &Server,
    parameters: &Parameters,
    login: &LoginInfo,
    ticket: &Ticket,
) -> Result<DatabaseConnection, SqlError> {
    tokio::select! {
        entered = server.database.connect(&parameters.database, login.superuser) => entered,
        end = ticket.interrupt.wait_for_termination(false) => Err(end.error()),
    }
}

pub(super) fn open(
    server: &Arc<Server>,
    database: &DatabaseConnection,
    parameters: &Parameters,
    login: &LoginInfo,
    ticket: &Ticket,
) -> Result<Session, SqlError> {
    let mut session = Session::new(
        Arc::clone(database),
        &parameters.user,
        &parameters.database,
        ticket.process,
        Arc::clone(&ticket.interrupt),
        Arc::clone(&server.hub),
    );
    ticket.activity.identify(database, login);
    session.set_activity(Arc::clone(&ticket.activity));
    session.set_client_address(ticket.address);
    session.set_server_address(server.address.get().copied());
    session.set_session_registry(Arc::<Registry>::clone(&ticket.registry));
    if let Some(time_travel) = server.time_travel.get() {
        session.enable_time_travel(Arc::clone(time_travel));
    }
    session.follow_system_settings(&server.settings);
    session.set_server_setting("max_connections", &server.limits.connections_max.to_string());
    session.set_server_setting("superuser_reserved_connections", &server.limits.reserved.to_string());
    if server.authenticator.tls().is_some() {
        session.set_server_setting("ssl", "on");
    }
    server.report_settings(&mut session);
    session.set_auto_conf_file(server.options.auto_conf_file.as_deref());
    // Role settings override the server's defaults, and the client's startup parameters override both.
    session.log_in(login)?;
    if parameters.is_replication {
        session.accept_replication_commands()?;
    }
    let is_of_connection = |name: &str| matches!(name, EXTENSIONS | OFFERS | RESPONSE_BYTES_MAX);
    for (name, value) in parameters.settings.iter().filter(|(name, _)| !is_of_connection(name)) {
        session.apply_startup_setting(name, value)?;
    }
    if parameters.is_replication {
        // A subscriber chooses its protocol and its catalog queries by the reported version.
        session.set_server_setting("sextant.postgres_version", "15");
    }
    Ok(session)
}

/// Runs the message loop until the client terminates.
async fn converse(
    session: &mut Session,
    database: &DatabaseConnection,
    wire: &mut Wire,
    ticket: &Ticket,
) -> Result<(), Failure> {
    wire.flush().await?;
    let mut heard = IdleEvents {
        ends: [false, true].map(|is_amid| PollOnWake::new(ticket.interrupt.wait_for_termination(is_amid))),
        dropped: PollOnWake::new(database.wait_for_database_drop()),
        news: PollOnWake::new(session.wait_for_notifications()),
    };
    loop {
        let Some(frame) = wire.take_buffered_frame()? else {
            if wait(session, wire, &mut heard).await? {
                continue;
            }
            return Ok(());
        };
        // A session that must end runs no further message, even one that arrived before the termination request.
        if let Some(end) = ticket.interrupt.termination_between_statements(session.is_in_block_or_pipeline())
            && !session.is_bare_sync(&frame)
        {
            return Err(Failure::Fatal(end.error()));
        }
        if matches!(session.handle(frame, wire).await?, Flow::End) {
            return Ok(());
        }
    }
}

/// The events that a session waits for while its client is idle.
struct IdleEvents<'a> {
    /// The termination signals: index 0 applies outside a transaction block, and index 1 inside one.
    ends: [PollOnWake<'a, TerminationReason>; 2],
    dropped: PollOnWake<'a, ()>,
    news: PollOnWake<'a, ()>,
}

/// What ends the wait of an idle session.
enum Woken {
    /// A message has arrived if this is true, and otherwise the client has disconnected.
    Client(Result<bool, WireError>),
    End(SqlError),
    Timeout,
    Notifications,
}

/// Waits until the next client message is buffered, while watching for engine shutdown and the idle timeout. Returns false if the
/// client has disconnected.
async fn wait(session: &mut Session, wire: &mut Wire, heard: &mut IdleEvents<'_>) -> Result<bool, Failure> {
    count(wire);
    yielding::mark_idle();
    let IdleEvents { ends, dropped, news } = heard;
    let (idle, ended) = (session.idle_timeout(), &mut ends[usize::from(session.is_in_block_or_pipeline())]);
    let wants_news = session.can_send_notifications();
    loop {
        let mut timer = idle.map(|limit| Box::pin(tokio::time::sleep(limit)));
        // This runs twice for each request, and `select!` would cost several times as much.
        let woken = poll_fn(|cx| {
            Poll::Ready(if let Poll::Ready(arrived) = wire.poll_frame(cx) {
                Woken::Client(arrived)
            } else if let Poll::Ready(end) = Pin::new(&mut *ended).poll(cx) {
                Woken::End(end.error())
            } else if Pin::new(&mut *dropped).poll(cx).is_ready() {
                Woken::End(codes::database_dropped())
            } else if timer.as_mut().is_some_and(|timer| timer.as_mut().poll(cx).is_ready()) {
                Woken::Timeout
            } else if wants_news && Pin::new(&mut *news).poll(cx).is_ready() {
                Woken::Notifications
            } else {
                return Poll::Pending;
            })
        })
        .await;
        match woken {
            Woken::Client(arrived) => return Ok(arrived?),
            Woken::End(error) => return Err(Failure::Fatal(error)),
            Woken::Timeout => return Err(Failure::Fatal(session.idle_timeout_error())),
            Woken::Notifications => *news = PollOnWake::new(session.wait_for_notifications()),
        }
        session.write_some_notifications(&mut wire.out)?;
        tokio::select! {
            biased;
            sent = wire.flush() => sent?,
            end = &mut *ended => return Err(Failure::Fatal(end.error())),
        }
    }
}

fn count(wire: &mut Wire) {
    let (received, sent) = wire.take_byte_counts();
    metrics::BYTES_IN.inc_by(received);
    metrics::BYTES_OUT.inc_by(sent);
}

/// Sends the final FATAL error to the client and logs it.
async fn end(mut wire: Wire, peer: SocketAddr, failure: Failure) {
    let error = match failure {
        Failure::Sql(error) | Failure::Fatal(error) => error,
        Failure::Wire(WireError::OutOfMemory(error)) => error,
        Failure::Wire(WireError::Io(error)) => {
            tracing::debug!(%peer, "connection lost: {error}");
            return;
        }
        Failure::Wire(error) => SqlError::new(codes::PROTOCOL_VIOLATION, error.to_string()),
    };
    if error.sqlstate == codes::PROTOCOL_VIOLATION {
        metrics::PROTOCOL_ERRORS.inc();
    }
    tracing::debug!(%peer, sqlstate = error.sqlstate, "closing the connection: {}", error.message);
    report::write_error(&mut wire.out, "FATAL", &error);
    // The timeout keeps a client that does not read from holding this task.
    tokio::time::timeout(std::time::Duration::from_secs(5), wire.close()).await.ok();
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_client_for_whom_there_are_no_files_is_told_so() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let mut client = TcpStream::connect(listener.local_addr().expect("bound")).await.expect("connects");
        client.write_all(b"\0\0\0\x0d\0\x03\0\0user\0").await.expect("sent");
        let (stream, peer) = listener.accept().await.expect("accepted");
        refuse(stream, peer).await;
        let mut answer = Vec::new();
        client.read_to_end(&mut answer).await.expect("closed in order");
        let text = String::from_utf8_lossy(&answer);
        assert!(answer[0] == b'E' && text.contains("53300") && text.contains("ulimit"), "{text}");
    }
}
