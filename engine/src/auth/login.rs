//! The authentication exchange that follows the startup packet.
//!
//! Invariants: a client without the password learns nothing from the messages or their timing, including whether the user exists
//! or has a current or expired password. Only the server log has the reason.

use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use bytes::{BufMut, Bytes};
use sextant_node::router_protocol::{GRANT_REQUEST, LOGIN_THROTTLED};
use sextant_node::sql_startup::SECRET_MESSAGE_BYTES_MAX;
use sextant_sql::catalog::CatalogSnapshot;
use sextant_sql::{Database, LoginIdentity, LoginInfo};
use sextant_values::password::{Key, Scram, Verifier, hmac_sha256, md5_hex};
use sextant_values::{SqlError, SqlResult, now_micros};
use subtle::ConstantTimeEq;

use super::grant::{Granted, Grantor, has_other_access_mode};
use super::job_gate::JobGate;
use super::proof::{Exchange, Proof, Secret};
use super::rules::{ClientCertificate, ConnectionAttempt, MatchContext, Method, Network};
use super::scram::Mechanism;
use super::{Authenticator, metrics, needs_passwords, os_user, scram, tls};
use crate::session::{Failure, codes, report};
use crate::wire::cursor::Cursor;
use crate::wire::{Wire, backend};

/// How many times a login rechecks a full throttle queue before it is rejected. Rechecking helps because a
/// successful login in the meantime clears the throttle.
const POLLS_MAX: u32 = 10;
/// The delay between those checks of the throttle queue.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The unauthenticated identity and origin of a client, from its startup packet.
#[derive(Clone, Copy)]
pub(crate) struct LoginRequest<'a> {
    pub(crate) user: &'a str,
    pub(crate) database: &'a str,
    /// The client's address. For a connection through a trusted proxy, this is the address that the proxy reports.
    pub(crate) peer: SocketAddr,
    /// Whether the client's connection to the trusted proxy is encrypted.
    pub(crate) encrypted: bool,
    /// The name of the engine's volume.
    pub(crate) volume: &'a str,
    /// The checker of the grant that a trusted router offers.
    pub(crate) grantor: Option<Grantor>,
    /// The volume's gate, while it is closed.
    pub(crate) gate: Option<&'a JobGate>,
}

/// A successfully authenticated client.
pub(crate) struct Authenticated {
    pub(crate) login: LoginInfo,
    /// The client key, if the client authenticated with SCRAM.
    pub(crate) client_key: Option<Key>,
    /// Whether a grant has replaced the password.
    pub(crate) is_resumed: bool,
    /// Who the client has proved to be, unless it was trusted.
    pub(crate) identity: Option<LoginIdentity>,
    /// Whether a provider has given that identity, so that the clients of one role differ.
    pub(crate) has_own_identity: bool,
}

/// The reason for a failed login, for the log and metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LoginFailure {
    Rules,
    NoRole,
    NoLogin,
    NoPassword,
    Expired,
    WrongPassword,
    OtherMethod,
    Certificate,
    TooManyTries,
    Protocol,
    Token,
    Directory,
    Provider,
    NameMap,
    Unencrypted,
    /// An OAuth client has only asked where to get a token. This is neither logged nor counted.
    Discovery,
}

impl LoginFailure {
    pub(super) const ALL: [LoginFailure; 15] = [
        LoginFailure::Rules,
        LoginFailure::NoRole,
        LoginFailure::NoLogin,
        LoginFailure::NoPassword,
        LoginFailure::Expired,
        LoginFailure::WrongPassword,
        LoginFailure::OtherMethod,
        LoginFailure::Certificate,
        LoginFailure::TooManyTries,
        LoginFailure::Protocol,
        LoginFailure::Token,
        LoginFailure::Directory,
        LoginFailure::Provider,
        LoginFailure::NameMap,
        LoginFailure::Unencrypted,
    ];

    /// Returns the metric label.
    pub(super) fn label(self) -> &'static str {
        match self {
            LoginFailure::Rules => "rules",
            LoginFailure::NoRole => "no_role",
            LoginFailure::NoLogin => "no_login",
            LoginFailure::NoPassword => "no_password",
            LoginFailure::Expired => "expired",
            LoginFailure::WrongPassword => "wrong_password",
            LoginFailure::OtherMethod => "other_method",
            LoginFailure::Certificate => "certificate",
            LoginFailure::TooManyTries => "too_many_tries",
            LoginFailure::Protocol => "protocol",
            LoginFailure::Token | LoginFailure::Discovery => "token",
            LoginFailure::Directory => "directory",
            LoginFailure::Provider => "provider_unavailable",
            LoginFailure::NameMap => "name_map",
            LoginFailure::Unencrypted => "unencrypted",
        }
    }

    /// Returns the description for the log.
    fn text(self) -> &'static str {
        match self {
            LoginFailure::Rules => "rejected by the hba_file rules",
            LoginFailure::NoRole => "there is no such role",
            LoginFailure::NoLogin => "the role may not log in",
            LoginFailure::NoPassword => "the role has no password",
            LoginFailure::Expired => "the role's password has expired (VALID UNTIL)",
            LoginFailure::WrongPassword => "the password is wrong",
            LoginFailure::OtherMethod => {
                "the role has an md5 password, but the rule requires scram-sha-256: set the password again"
            }
            LoginFailure::Certificate => "the client certificate is missing or names another user",
            LoginFailure::TooManyTries => "too many failed logins from this address",
            LoginFailure::Protocol => "the client violated the protocol",
            LoginFailure::Token | LoginFailure::Discovery => "the token is not valid",
            LoginFailure::Directory => "the LDAP server has refused the user or the password",
            LoginFailure::Provider => "the identity provider or directory could not be asked",
            LoginFailure::NameMap => "the token's identity may not use this role",
            LoginFailure::Unencrypted => "the method needs an encrypted connection",
        }
    }
}

/// The reason why authentication ended early.
pub(super) enum Stop {
    /// The client disconnected, as psql does to prompt for a password.
    Gone,
    Refused(LoginFailure, SqlError),
    /// A refusal with details for the log.
    Explained(LoginFailure, String, SqlError),
    Wire(Failure),
}

impl From<crate::wire::WireError> for Stop {
    fn from(error: crate::wire::WireError) -> Stop {
        Stop::Wire(error.into())
    }
}

impl From<SqlError> for Stop {
    fn from(error: SqlError) -> Stop {
        Stop::Refused(LoginFailure::Protocol, error)
    }
}

/// Provides the role memberships and network interfaces that pg_hba.conf rules can refer to.
struct HbaContext<'a> {
    view: &'a CatalogSnapshot,
    role: Option<u32>,
}

impl MatchContext for HbaContext<'_> {
    fn is_member(&self, of: &str) -> bool {
        let of = self.view.role_named(of).map(|role| role.oid);
        self.role.zip(of).is_some_and(|(role, of)| self.view.is_member_ignoring_superuser(role, of))
    }

    fn networks(&self) -> Vec<Network> {
        let found = if_addrs::get_if_addrs().unwrap_or_else(|error| {
            tracing::warn!(
                "could not list the network interfaces, so samehost and samenet rules match no client: {error}"
            );
            Vec::new()
        });
        let network = |interface: if_addrs::Interface| match interface.addr {
            if_addrs::IfAddr::V4(own) => Network::from_interface(own.ip.into(), own.netmask.into()),
            if_addrs::IfAddr::V6(own) => Network::from_interface(own.ip.into(), own.netmask.into()),
        };
        found.into_iter().map(network).collect()
    }
}

impl Authenticator {
    /// Authenticates the client. Returns `None` if the client disconnected.
    ///
    /// # Errors
    /// The error to send to the client. A rejected login has already been logged.
    pub(crate) async fn authenticate(
        &self,
        wire: &mut Wire,
        claim: LoginRequest<'_>,
        database: &Database,
    ) -> Result<Option<Authenticated>, Failure> {
        let (why, reason, error) = match self.converse(wire, claim, database).await {
            Ok(admitted) => return Ok(Some(admitted)),
            Err(Stop::Gone) => return Ok(None),
            Err(Stop::Wire(failure)) => return Err(failure),
            Err(Stop::Explained(LoginFailure::Discovery, _, error)) => {
                report::write_unreported_error(&mut wire.out, "FATAL", &error);
                return Ok(wire.flush().await.map(|()| None)?);
            }
            Err(Stop::Refused(why, error)) => (why, why.text().to_owned(), error),
            Err(Stop::Explained(why, detail, error)) => {
                (why, format!("{}: {}", why.text(), detail.replace(char::is_control, " ")), error)
            }
        };
        metrics::FAILURES.with_label_values(&[why.label()]).inc();
        let LoginRequest { user, database, peer, .. } = claim;
        tracing::warn!(target: "audit", %peer, ?user, ?database, "login failed: {reason}");
        self.trail.refused_login(peer.ip().to_canonical(), user, database, &reason);
        Err(Failure::Fatal(error))
    }

    async fn converse(
        &self,
        wire: &mut Wire,
        claim: LoginRequest<'_>,
        database: &Database,
    ) -> Result<Authenticated, Stop> {
        let address = claim.peer.ip().to_canonical();
        if let Some(gate) = claim.gate {
            let login =
                gate.login(claim.user, database).map_err(|error| Stop::Wire(Failure::Fatal(error)))?;
            let client_key = self.check_password(wire, Exchange::Scram, &login, address, self.secret).await?;
            return Ok(Authenticated {
                login,
                client_key,
                is_resumed: false,
                identity: None,
                has_own_identity: false,
            });
        }
        let login = sextant_sql::lookup_login(database, claim.user, claim.database)?;
        let policy = self.policy.read().clone();
        // Without configured authentication, any client may connect under any user name.
        let is_open = policy.is_none() && !needs_passwords(database);
        let view = database.catalog.view(None);
        let world = HbaContext { view: &view, role: login.is_role.then_some(login.role) };
        let (is_local, uid) = (wire.is_local(), wire.peer_credentials().and_then(os_user::vouched_for));
        let encrypted = wire.is_encrypted() || claim.encrypted;
        let caller = ConnectionAttempt { user: claim.user, database: claim.database, address, encrypted };
        let refusal = |by_a_rule| Stop::Refused(LoginFailure::Rules, rejected(&caller, is_local, by_a_rule));
        let rule = policy.as_ref().map(|policy| match is_local {
            true => policy.rules.find_local(&caller, uid.is_some_and(os_user::is_owner), &world),
            false => policy.rules.find(&caller, &world),
        });
        let rule = rule.map(|found| found.ok_or_else(|| refusal(false))).transpose()?;
        let map = rule.and_then(|rule| rule.map.as_deref());
        let may_log_in = |name: &str| {
            policy.as_ref().is_some_and(|policy| policy.maps.admits(map, name, claim.user, &world))
        };
        // The name that the method proves.
        let mut name = claim.user.to_owned();
        let Proof { secret: wanted, certificate } = match rule {
            None if is_open => Proof::NOTHING,
            None => Proof { secret: Secret::Password(Exchange::Md5OrScram), ..Proof::NOTHING },
            Some(rule) if rule.method == Method::Peer => {
                name = peer_name(uid).await.filter(|name| may_log_in(name)).ok_or_else(|| {
                    refused(
                        LoginFailure::Rules,
                        format!("Peer authentication failed for user \"{}\"", claim.user),
                    )
                })?;
                Proof::NOTHING
            }
            Some(rule) => Proof::required_by(rule).ok_or_else(|| refusal(true))?,
        };
        let used = rule.map_or(if is_open { Method::Trust } else { Method::Scram }, |rule| rule.method);
        if certificate != ClientCertificate::Any && wire.client_certificate().is_none() {
            let error =
                SqlError::new(codes::INVALID_AUTHORIZATION, "connection requires a valid client certificate");
            let hint = "A router or proxy has terminated TLS, and cannot pass a certificate on. Connect to an engine, or to a router without ssl_cert_file.";
            return Err(Stop::Refused(
                LoginFailure::Certificate,
                if claim.encrypted { error.hint(hint) } else { error },
            ));
        }
        // After an invalid grant, the login goes on as if none had been offered.
        let granted = match claim.grantor {
            Some(grantor) => check_grant(wire, grantor, &login).await?,
            None => None,
        };
        let is_resumed = granted.is_some();
        let granted_user = granted.as_ref().and_then(|one| one.facts.system_user.clone());
        let (granted_settings, mut identity) =
            granted.map_or((None, None), |one| (Some(one.settings), one.identity));
        let mut client_key = None;
        match wanted {
            Secret::None => {}
            _ if is_resumed => {}
            Secret::Password(exchange) => {
                let secret = secret(database).unwrap_or(self.secret);
                client_key = self.check_password(wire, exchange, &login, address, secret).await?;
            }
            Secret::Provider(provider) => {
                identity = Some(Box::pin(self.ask_provider(wire, provider, &claim, &may_log_in)).await?);
            }
        }
        if certificate == ClientCertificate::Named {
            let named = wire.client_certificate().and_then(tls::common_name).filter(|name| may_log_in(name));
            name = named.ok_or_else(|| {
                refused(
                    LoginFailure::Certificate,
                    format!("certificate authentication failed for user \"{}\"", claim.user),
                )
            })?;
        }
        // The client may have paused during the exchange, while its role was altered or dropped.
        let proved_role = login.is_role.then_some(login.role);
        let login = sextant_sql::lookup_login(database, claim.user, claim.database)?;
        if !is_open && (!login.is_role || proved_role != Some(login.role)) {
            return Err(refused(LoginFailure::NoRole, format!("role \"{}\" does not exist", claim.user)));
        }
        login.check_can_login().map_err(|error| Stop::Refused(LoginFailure::NoLogin, error))?;
        if granted_settings.as_ref().is_some_and(|granted| has_other_access_mode(&login, granted)) {
            let message = "terminating connection because default_transaction_read_only has changed for its role or database";
            let hint = "Connect again. Commits that were acknowledged are safe.";
            return Err(Stop::Wire(Failure::Fatal(SqlError::new(codes::ADMIN_SHUTDOWN, message).hint(hint))));
        }
        let login = LoginInfo { settings: granted_settings.unwrap_or(login.settings), ..login };
        let prefix = match used {
            Method::Trust | Method::Reject => None,
            Method::Scram => Some("scram-sha-256:"),
            Method::Md5 => Some("md5:"),
            Method::Password => Some("password:"),
            Method::Certificate => Some("cert:CN="),
            Method::Peer => Some("peer:"),
        };
        let has_own_identity = identity.is_some();
        let system_user =
            granted_user.or_else(|| Some(format!("{}{name}", prefix?))).filter(|user| !user.is_empty());
        let identity = identity.or_else(|| Some(LoginIdentity::new(system_user?, None)));
        Ok(Authenticated { login, client_key, is_resumed, identity, has_own_identity })
    }

    /// Returns how long to delay the rejection of a wrong password. Fails if too many attempts are already being delayed.
    pub(super) async fn turn(&self, address: IpAddr, user: &str) -> Result<Duration, Stop> {
        for _ in 0..POLLS_MAX {
            let wait = self.tries.lock().wait(address, user, self.opened.elapsed());
            if let Some(wait) = wait {
                return Ok(wait);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let message = format!("too many failed logins as user \"{user}\" from this address");
        let error = SqlError::new(codes::TOO_MANY_CONNECTIONS, message)
            .hint("Wait a minute, and try again.")
            .routine(LOGIN_THROTTLED);
        Err(Stop::Refused(LoginFailure::TooManyTries, error))
    }

    /// Counts a failed guess. Only failures are delayed, so a client with the correct password never waits, even if it shares an
    /// attacker's address.
    pub(super) async fn delay_failure(&self, address: IpAddr, user: &str, wait: Duration) {
        self.tries.lock().failed(address, user, self.opened.elapsed());
        tokio::time::sleep(wait).await;
    }

    async fn check_password(
        &self,
        wire: &mut Wire,
        exchange: Exchange,
        login: &LoginInfo,
        address: IpAddr,
        secret: Key,
    ) -> Result<Option<Key>, Stop> {
        let began = Instant::now();
        let wait = self.turn(address, &login.name).await?;
        let known = verifier(login, exchange);
        let stand_in = scram::mock_verifier(&secret, &login.name);
        // A password check returns `Some` if the password is correct. The inner option is the client key, which only SCRAM
        // provides.
        let keyless = |fits: bool| fits.then_some(None);
        let (fits, why) = match known {
            Ok(Verifier::Md5(digits)) if exchange == Exchange::Md5OrScram => {
                (keyless(md5(wire, &digits).await?), LoginFailure::WrongPassword)
            }
            known => {
                let why = known.as_ref().err().copied().unwrap_or(LoginFailure::WrongPassword);
                let fits = match (exchange, known) {
                    (Exchange::Cleartext, known) => {
                        keyless(in_clear(wire, &login.name, known.ok(), stand_in).await?)
                    }
                    (Exchange::Scram | Exchange::Md5OrScram, Ok(Verifier::Scram(scram))) => {
                        sasl(wire, scram).await?.map(Some)
                    }
                    (Exchange::Scram | Exchange::Md5OrScram, _) => sasl(wire, stand_in).await?.map(Some),
                };
                (fits, why)
            }
        };
        if let Some(client_key) = fits {
            self.tries.lock().succeeded(address, &login.name);
            return Ok(client_key);
        }
        self.delay_failure(address, &login.name, wait.saturating_sub(began.elapsed())).await;
        let message = format!("password authentication failed for user \"{}\"", login.name);
        Err(Stop::Refused(why, SqlError::new(codes::INVALID_PASSWORD, message)))
    }
}

/// Returns the role's password verifier, or the reason why it has no usable one.
fn verifier(login: &LoginInfo, exchange: Exchange) -> Result<Verifier, LoginFailure> {
    if !login.is_role {
        return Err(LoginFailure::NoRole);
    }
    let kept = login.password.as_deref().and_then(Verifier::parse).ok_or(LoginFailure::NoPassword)?;
    if login.valid_until.is_some_and(|end| end < now_micros()) {
        return Err(LoginFailure::Expired);
    }
    match kept {
        Verifier::Md5(_) if exchange == Exchange::Scram => Err(LoginFailure::OtherMethod),
        kept => Ok(kept),
    }
}

/// Returns the secret from which the mock salts of nonexistent users are derived. The secret is the same on
/// every engine and across restarts, and can be computed only with access to the password verifiers.
fn secret(database: &Database) -> Option<Key> {
    let view = database.catalog.view(None);
    let verifier = view.roles().filter(|role| role.superuser).find_map(|role| role.password.clone())?;
    Some(hmac_sha256(&Key::default(), &[b"salts of nobody", verifier.as_bytes()]))
}

fn refused(why: LoginFailure, message: impl Into<String>) -> Stop {
    Stop::Refused(why, SqlError::new(codes::INVALID_AUTHORIZATION, message))
}

/// Returns the name of the client's user in the operating system.
async fn peer_name(uid: Option<u32>) -> Option<String> {
    tokio::task::spawn_blocking(move || os_user::name_of(uid?)).await.ok().flatten()
}

/// Returns the pg_hba.conf rejection error, in PostgreSQL's wording so that users can search for it.
fn rejected(caller: &ConnectionAttempt<'_>, is_local: bool, by_a_rule: bool) -> SqlError {
    let ConnectionAttempt { user, database, address, encrypted } = caller;
    let how = if *encrypted { "SSL encryption" } else { "no encryption" };
    let what = if by_a_rule { "pg_hba.conf rejects connection" } else { "no pg_hba.conf entry" };
    let host = if is_local { "[local]".to_owned() } else { address.to_string() };
    let message = format!("{what} for host \"{host}\", user \"{user}\", database \"{database}\", {how}");
    SqlError::new(codes::INVALID_AUTHORIZATION, message)
}

/// Reads the client's next authentication response.
pub(super) async fn answer(wire: &mut Wire, expected: &str) -> Result<Bytes, Stop> {
    wire.flush().await?;
    match wire.next().await? {
        None => Err(Stop::Gone),
        Some(frame) if frame.tag == b'p' => Ok(frame.body),
        Some(frame) => {
            Err(violation(format!("expected {expected} response, got message type {}", frame.tag)).into())
        }
    }
}

pub(super) fn violation(message: impl Into<String>) -> SqlError {
    SqlError::new(codes::PROTOCOL_VIOLATION, message)
}

/// Parses the text of a password message.
pub(super) fn password(body: &Bytes) -> SqlResult<&str> {
    let mut cursor = Cursor::new(body);
    let text = cursor.string().and_then(|text| cursor.expect_end().map(|()| text));
    match text {
        Ok("") => Err(SqlError::new(codes::INVALID_PASSWORD, "empty password returned by client")),
        text => text.map_err(|_| violation("invalid password packet size")),
    }
}

/// Asks a router for its grant. Returns what the original login had if the grant is valid.
async fn check_grant(wire: &mut Wire, grantor: Grantor, login: &LoginInfo) -> Result<Option<Granted>, Stop> {
    wire.set_max_frame_bytes(SECRET_MESSAGE_BYTES_MAX);
    let nonce: [u8; 18] = random_bytes()?;
    backend::message(&mut wire.out, b'R', |out| {
        out.put_i32(GRANT_REQUEST);
        out.put_slice(&nonce);
    });
    Ok(grantor.check(login, &nonce, &answer(wire, "grant").await?))
}

async fn md5(wire: &mut Wire, digits: &str) -> Result<bool, Stop> {
    let salt: [u8; 4] = random_bytes()?;
    backend::authentication_md5_password(&mut wire.out, salt);
    let body = answer(wire, "password").await?;
    let expected = format!("md5{}", md5_hex(&[digits.as_bytes(), &salt]));
    Ok(password(&body)?.as_bytes().ct_eq(expected.as_bytes()).into())
}

async fn in_clear(
    wire: &mut Wire,
    user: &str,
    known: Option<Verifier>,
    stand_in: Scram,
) -> Result<bool, Stop> {
    backend::authentication_cleartext_password(&mut wire.out);
    let body = answer(wire, "password").await?;
    let (user, password) = (user.to_owned(), password(&body)?.to_owned());
    // Hashing takes milliseconds, so it runs off the session threads. It takes equally long for users that do not exist.
    let compare = move || match known {
        Some(scram @ Verifier::Scram(_)) => scram.verify_password(&user, &password),
        other => {
            std::hint::black_box(Verifier::Scram(stand_in).verify_password(&user, &password));
            other.is_some_and(|md5| md5.verify_password(&user, &password))
        }
    };
    let compared = tokio::task::spawn_blocking(compare).await;
    compared.map_err(|error| SqlError::internal(format!("could not verify the password: {error}")).into())
}

/// Offers SASL mechanisms. Returns the position of the chosen one, and the client's first message.
pub(super) async fn first_sasl_message(
    wire: &mut Wire,
    offered: &[&'static str],
) -> Result<(usize, Bytes), Stop> {
    backend::authentication_sasl(&mut wire.out, offered.iter().copied());
    let body = answer(wire, "SASL").await?;
    let malformed = |_| violation("invalid SASL response");
    let mut cursor = Cursor::new(&body);
    let name = cursor.string().map_err(malformed)?;
    let chosen = offered.iter().position(|one| *one == name);
    let chosen =
        chosen.ok_or_else(|| violation("client selected an invalid SASL authentication mechanism"))?;
    let first = match cursor.i32().map_err(malformed)? {
        // The client sent no initial response and waits for an empty challenge.
        -1 => {
            backend::authentication_sasl_continue(&mut wire.out, "");
            answer(wire, "SASL").await?
        }
        len => Bytes::copy_from_slice(cursor.take(len.try_into().unwrap_or(usize::MAX)).map_err(malformed)?),
    };
    Ok((chosen, first))
}

/// Runs the SCRAM exchange. Returns the client key if the password is correct.
async fn sasl(wire: &mut Wire, verifier: Scram) -> Result<Option<Key>, Stop> {
    let binding = wire.channel_binding().map(<[u8]>::to_vec);
    let offered = Mechanism::offered(binding.as_deref());
    let names: Vec<&str> = offered.iter().map(|mechanism| mechanism.name()).collect();
    let (chosen, first) = first_sasl_message(wire, &names).await?;
    let mechanism = offered[chosen];
    let (challenge, text) = scram::begin(mechanism, binding.as_deref(), &first, verifier, random_bytes()?)?;
    backend::authentication_sasl_continue(&mut wire.out, &text);
    let last = answer(wire, "SASL").await?;
    Ok(challenge.finish(&last)?.map(|(text, client_key)| {
        backend::authentication_sasl_final(&mut wire.out, &text);
        client_key
    }))
}

fn random_bytes<const N: usize>() -> SqlResult<[u8; N]> {
    let mut bytes = [0; N];
    let filled = getrandom::fill(&mut bytes);
    filled.map_err(|error| {
        SqlError::internal(format!("could not get random numbers from the operating system: {error}"))
    })?;
    Ok(bytes)
}
