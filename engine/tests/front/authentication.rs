//! Tests authentication with passwords, rules and certificates, using psql, tokio-postgres and a raw client.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
};
use sextant_engine::auth::{AuthFilePaths, Authenticator, tls};
use sextant_engine::catalog::RoleInfo;
use sextant_engine::server::{Limits, Server};
use sextant_engine::txn::Isolation;
use sextant_engine::types::password::Verifier;
use sextant_sql::Database;
use sextant_testkit::{assert_within, eventually, require_tool};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::front::harness::in_time;
use crate::front::raw::Raw;
use crate::prepared::prepared_store;

const PASSWORD: &str = "pass wörd";

/// A server with a superuser `postgres` and a role `ann`, both with [`PASSWORD`], and a folder with certificates.
struct Guarded {
    addr: SocketAddr,
    server: Arc<Server>,
    dir: tempfile::TempDir,
}

/// Creates a certificate authority, a server certificate for `localhost` and a client certificate for `ann`.
fn certificates(dir: &Path) {
    let write = |name: &str, text: String| std::fs::write(dir.join(name), text).expect("written");
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, "tests");
    let authority =
        CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority");
    write("ca.crt", authority.pem());
    for (name, host, usage) in [
        ("localhost", "localhost", ExtendedKeyUsagePurpose::ServerAuth),
        ("ann", "client", ExtendedKeyUsagePurpose::ClientAuth),
    ] {
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new([host.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        params.extended_key_usages.push(usage);
        let certificate = params.signed_by(&key, &authority).expect("a certificate");
        write(&format!("{name}.crt"), certificate.pem());
        write(&format!("{name}.key"), key.serialize_pem());
    }
    // Restrict the permissions, because libpq refuses key files that other users can read.
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o600);
    std::fs::set_permissions(dir.join("ann.key"), private).expect("changed");
}

async fn create(database: &Database, role: RoleInfo) {
    let mut txn = database.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    database.catalog.create_role(&mut txn, role).await.expect("created");
    txn.commit().await.expect("committed");
}

fn role(name: &str, password: Option<String>) -> RoleInfo {
    RoleInfo { can_login: true, password, ..RoleInfo::new(0, name) }
}

impl Guarded {
    async fn start(rules: Option<&str>, limits: Limits) -> Guarded {
        let dir = tempfile::tempdir().expect("a folder");
        certificates(dir.path());
        let path = |name: &str| dir.path().join(name);
        let rules = rules.map(|text| {
            std::fs::write(path("pg_hba.conf"), text).expect("written");
            path("pg_hba.conf")
        });
        let tls = tls::TlsFilePaths {
            certificate: path("localhost.crt"),
            key: path("localhost.key"),
            authorities: Some(path("ca.crt")),
            revoked: None,
        };
        let database = Database::open(prepared_store(), 64 << 20).await.expect("the volume opens");
        let verifier = Verifier::new(PASSWORD, [7; 16]);
        assert!(sextant_sql::set_initial_superuser_password(&database, &verifier).await.expect("set"));
        assert!(
            !sextant_sql::set_initial_superuser_password(&database, &verifier).await.expect("asked"),
            "there is one"
        );
        create(&database, role("ann", Some(verifier.to_string()))).await;
        create(&database, role("bob", None)).await;
        // The verifier is the result of `select 'md5' || md5('pencil' || 'old')`.
        create(&database, role("old", Some("md5b15721e6326bc6e9a7c72a38963ec03d".to_owned()))).await;
        create(&database, RoleInfo { valid_until: Some(1), ..role("late", Some(verifier.to_string())) })
            .await;
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("an address");
        let authenticator =
            Authenticator::new(AuthFilePaths { rules, tls: Some(tls) }, addr).expect("good files");
        let server = Server::with_authenticator(authenticator, database, limits).expect("threads");
        tokio::spawn(server.clone().accept(listener));
        Guarded { addr, server, dir }
    }

    /// Logs in without TLS. Returns the session's identity according to SQL, or the login error.
    async fn log_in(&self, user: &str, password: Option<&str>) -> Result<String, (String, String)> {
        let mut config = tokio_postgres::Config::new();
        config.host("127.0.0.1").port(self.addr.port()).user(user).dbname("postgres");
        if let Some(password) = password {
            config.password(password);
        }
        let (client, connection) = in_time(config.connect(tokio_postgres::NoTls)).await.map_err(|error| {
            let told =
                error.as_db_error().map(|error| (error.code().code().to_owned(), error.message().to_owned()));
            told.unwrap_or_else(|| (String::new(), error.to_string()))
        })?;
        tokio::spawn(connection);
        Ok(client.query_one("SELECT current_user::text", &[]).await.expect("an answer").get(0))
    }

    /// Returns `current_user` for psql with these connection parameters.
    async fn psql(&self, connection: &str) -> Option<Result<String, String>> {
        self.ask(connection, "select current_user").await
    }

    /// Runs a query with psql and returns its output or errors. Returns `None` if psql is not installed.
    async fn ask(&self, connection: &str, query: &str) -> Option<Result<String, String>> {
        let path = |name: &str| self.dir.path().join(name).display().to_string();
        let connection = format!(
            "host=localhost hostaddr=127.0.0.1 port={} dbname=postgres connect_timeout=20 sslrootcert={} {}",
            self.addr.port(),
            path("ca.crt"),
            connection.replace("DIR", &self.dir.path().display().to_string()),
        );
        let mut command = Command::new(require_tool("psql")?);
        command.args(["-XAtw", "-c", query, &connection]).stdin(Stdio::null()).kill_on_drop(true);
        command.env("HOME", self.dir.path()).env_remove("PGPASSWORD").env("LC_ALL", "C.UTF-8");
        let output = in_time(command.output()).await.expect("it runs");
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).trim_end().to_owned();
        Some(if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) })
    }

    /// Waits until no client is connected.
    async fn emptied(&self) {
        eventually("all sessions end", async || (self.server.connection_count() == 0).then_some(())).await;
    }
}

fn refused(code: &str, message: &str) -> Result<String, (String, String)> {
    Err((code.to_owned(), message.to_owned()))
}

#[tokio::test(flavor = "multi_thread")]
async fn once_a_superuser_has_a_password_nobody_comes_in_without_one() {
    let guarded = Guarded::start(None, Limits::default()).await;
    assert_eq!(guarded.log_in("ann", Some(PASSWORD)).await, Ok("ann".to_owned()));
    assert_eq!(guarded.log_in("postgres", Some(PASSWORD)).await, Ok("postgres".to_owned()));
    assert_eq!(guarded.log_in("old", Some("pencil")).await, Ok("old".to_owned()), "by md5");
    let wrong = |user: &str| refused("28P01", &format!("password authentication failed for user \"{user}\""));
    // A client cannot distinguish a wrong, missing or expired password from an unknown user.
    for user in ["ann", "bob", "late", "nobody"] {
        let password = if user == "ann" { "wrong" } else { PASSWORD };
        assert_eq!(guarded.log_in(user, Some(password)).await, wrong(user));
    }
    guarded.emptied().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_right_password_waits_for_no_wrong_one() {
    let guarded = Guarded::start(None, Limits::default()).await;
    for _ in 0..6 {
        assert_eq!(guarded.log_in("ann", Some("wrong")).await.expect_err("wrong").0, "28P01");
    }
    let start = Instant::now();
    let wrong = async {
        guarded.log_in("ann", Some("wrong")).await.expect_err("wrong");
        start.elapsed()
    };
    let right = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert_eq!(guarded.log_in("ann", Some(PASSWORD)).await, Ok("ann".to_owned()));
        start.elapsed()
    };
    let (wrong, right) = tokio::join!(wrong, right);
    assert!(right < wrong, "{right:?} and {wrong:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_that_lets_everybody_in_is_known_as_such() {
    let database = Database::open(prepared_store(), 64 << 20).await.expect("the volume opens");
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("pg_hba.conf");
    let at = |listen: &str, rules: Option<&str>| {
        let rules = rules.map(|text| {
            std::fs::write(&path, text).expect("written");
            path.clone()
        });
        let files = AuthFilePaths { rules, tls: None };
        // Nothing listens on this address; only its value matters.
        Authenticator::new(files, listen.parse().expect("an address")).expect("good files")
    };
    let everywhere = |rules| at("0.0.0.0:5432", rules);
    assert_eq!(at("127.0.0.1:5432", None).open_access_warning(&database), None);
    let open = everywhere(None).open_access_warning(&database).expect("open");
    assert!(open.contains("0.0.0.0:5432") && open.contains("no superuser has a password"), "{open}");
    let shut = everywhere(Some("host all all 127.0.0.1/32 trust\nhost all all all scram-sha-256"));
    assert_eq!(shut.open_access_warning(&database), None);
    sextant_sql::set_initial_superuser_password(&database, &Verifier::new(PASSWORD, [7; 16]))
        .await
        .expect("set");
    assert_eq!(everywhere(None).open_access_warning(&database), None);
    let open = everywhere(Some("\nhost all all all trust")).open_access_warning(&database).expect("open");
    assert!(open.contains("line 2 of ") && open.contains("pg_hba.conf"), "{open}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_decide_who_shows_what() {
    let rules = "host all old all reject\nhost other all all trust\nhost all bob,nobody 127.0.0.0/8 trust\n\
        host all ann samehost password\nhost all late all scram-sha-256";
    let guarded = Guarded::start(Some(rules), Limits::default()).await;
    assert_eq!(guarded.log_in("bob", None).await, Ok("bob".to_owned()));
    assert_eq!(guarded.log_in("ann", Some(PASSWORD)).await, Ok("ann".to_owned()));
    assert_eq!(guarded.log_in("ann", Some("x")).await.expect_err("wrong").0, "28P01");
    assert_eq!(guarded.log_in("nobody", None).await, refused("28000", "role \"nobody\" does not exist"));
    let by = |what: &str, user: &str| {
        refused(
            "28000",
            &format!("{what} for host \"127.0.0.1\", user \"{user}\", database \"postgres\", no encryption"),
        )
    };
    assert_eq!(guarded.log_in("old", None).await, by("pg_hba.conf rejects connection", "old"));
    assert_eq!(guarded.log_in("postgres", Some(PASSWORD)).await, by("no pg_hba.conf entry", "postgres"));
}

#[tokio::test(flavor = "multi_thread")]
async fn psql_trusts_the_certificate_and_binds_the_password_to_it() {
    let rules = "hostssl all ann all scram-sha-256\nhostssl all bob all trust clientcert=verify-ca\n\
        hostnossl all postgres all scram-sha-256";
    let guarded = Guarded::start(Some(rules), Limits::default()).await;
    let ann = format!("user=ann password='{PASSWORD}'");
    for mode in ["sslmode=verify-full channel_binding=require", "sslmode=require", "sslmode=prefer"] {
        let Some(printed) = guarded.psql(&format!("{ann} {mode}")).await else { return };
        assert_eq!(printed, Ok("ann".to_owned()), "{mode}");
    }
    let told =
        async |connection: &str| guarded.psql(connection).await.expect("installed").expect_err("refused");
    let plain = told(&format!("{ann} sslmode=disable")).await;
    assert!(plain.contains("no pg_hba.conf entry") && plain.contains("no encryption"), "{plain}");
    let wrong = told("user=ann password=x sslmode=verify-full").await;
    assert!(wrong.contains("password authentication failed for user \"ann\""), "{wrong}");
    let unasked = told("user=ann sslmode=verify-full").await;
    assert!(unasked.contains("no password supplied"), "{unasked}");
    let strange = told(&format!("{ann} sslmode=verify-full sslrootcert=DIR/ann.crt")).await;
    assert!(strange.contains("certificate verify failed"), "{strange}");
    // Any certificate from the authority is accepted for bob.
    let bob = guarded.psql("user=bob sslmode=require sslcert=DIR/ann.crt sslkey=DIR/ann.key").await;
    assert_eq!(bob, Some(Ok("bob".to_owned())));
    let bare = told("user=bob sslmode=require").await;
    assert!(bare.contains("connection requires a valid client certificate"), "{bare}");
    guarded.emptied().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_alone_is_good_for_the_role_that_it_names() {
    let guarded = Guarded::start(Some("hostssl all all all cert"), Limits::default()).await;
    let with = |user: &str| format!("user={user} sslmode=verify-full sslcert=DIR/ann.crt sslkey=DIR/ann.key");
    let Some(ann) = guarded.psql(&with("ann")).await else { return };
    assert_eq!(ann, Ok("ann".to_owned()));
    let bob = guarded.psql(&with("bob")).await.expect("installed").expect_err("another's");
    assert!(bob.contains("certificate authentication failed for user \"bob\""), "{bob}");
}

#[tokio::test(flavor = "multi_thread")]
async fn pg_stat_ssl_says_how_a_connection_is_encrypted() {
    let guarded = Guarded::start(Some("host all all all trust"), Limits::default()).await;
    let query = "select ssl, version, cipher ~ '^TLS_(ECDHE_.*)?(AES|CHACHA)', bits in (128, 256), client_dn \
                 from pg_stat_ssl where pid = pg_backend_pid()";
    for (connection, shown) in [
        ("sslmode=disable", "f||||"),
        ("sslmode=require ssl_max_protocol_version=TLSv1.2", "t|TLSv1.2|t|t|"),
        ("sslmode=require sslcert=DIR/ann.crt sslkey=DIR/ann.key", "t|TLSv1.3|t|t|/CN=ann"),
    ] {
        let Some(printed) = guarded.ask(&format!("user=ann {connection}"), query).await else { return };
        assert_eq!(printed.as_deref(), Ok(shown), "{connection}");
    }
}

/// Performs a TLS handshake directly, for features that psql 15 lacks.
async fn handshake(
    guarded: &Guarded,
    stream: TcpStream,
    protocols: &[&[u8]],
) -> std::io::Result<tokio_rustls::client::TlsStream<TcpStream>> {
    let mut roots = RootCertStore::empty();
    let authority = CertificateDer::from_pem_file(guarded.dir.path().join("ca.crt")).expect("a certificate");
    roots.add(authority).expect("added");
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config =
        config.with_safe_default_protocol_versions().expect("versions").with_root_certificates(roots);
    let mut config = config.with_no_client_auth();
    config.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
    let name = ServerName::try_from("localhost").expect("a name");
    in_time(TlsConnector::from(Arc::new(config)).connect(name, stream)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_may_come_first_if_it_names_the_protocol() {
    let guarded = Guarded::start(Some("hostssl all all all trust"), Limits::default()).await;
    let connect = async || TcpStream::connect(guarded.addr).await.expect("connected");
    let startup = b"\0\0\0\x12\0\x03\0\0user\0bob\0\0";
    let mut direct = handshake(&guarded, connect().await, &[b"postgresql"]).await.expect("encrypted");
    direct.write_all(startup).await.expect("sent");
    let mut answer = [0; 9];
    in_time(direct.read_exact(&mut answer)).await.expect("an answer");
    assert_eq!(answer[0], b'E', "the database of that name is not there, but the client is in");
    let mut unnamed = handshake(&guarded, connect().await, &[]).await.expect("encrypted");
    let mut told = String::new();
    in_time(unnamed.read_to_string(&mut told)).await.ok();
    assert!(told.contains("without ALPN"), "{told}");
    assert!(handshake(&guarded, connect().await, &[b"h2"]).await.is_err(), "another protocol");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_comes_in_clear_behind_a_request_for_encryption_is_refused() {
    let guarded = Guarded::start(None, Limits::default()).await;
    let mut raw = Raw::connect(guarded.addr).await;
    let mut bytes = [8u32.to_be_bytes(), 80_877_103u32.to_be_bytes()].concat();
    bytes.extend(b"Q\0\0\0\x0dSELECT 1\0");
    raw.send(&bytes).await;
    let said = raw.until_closed().await;
    let error = said.first().expect("an error");
    assert!(error.field('M').expect("a message").contains("unencrypted data"), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_silent_and_senseless_clients_hold_up_nobody() {
    let short = Duration::from_secs(3);
    let limits = Limits { startup: short, login: short, ..Limits::default() };
    let guarded = Guarded::start(None, limits).await;
    let mut held = Vec::new();
    let request = [8u32.to_be_bytes(), 80_877_103u32.to_be_bytes()].concat();
    let startup = b"\0\0\0\x12\0\x03\0\0user\0ann\0\0";
    for n in 0..120u8 {
        let mut stream = TcpStream::connect(guarded.addr).await.expect("connected");
        let bytes: &[u8] = match n % 6 {
            0 => b"",
            1 => &request,
            // A truncated handshake, and a complete but invalid one.
            2 => b"\x16\x03\x01",
            3 => b"\x16\x03\x01\0\x04\x01\0\0\0garbage",
            // A client that never answers the password request, and one that sends an oversized answer.
            4 => startup,
            _ => &[startup.as_slice(), b"p\x7f\xff\xff\xff"].concat(),
        };
        stream.write_all(bytes).await.expect("sent");
        held.push(stream);
    }
    // A server that waited for each of those clients in turn would need minutes.
    let start = std::time::Instant::now();
    assert_eq!(guarded.log_in("ann", Some(PASSWORD)).await, Ok("ann".to_owned()));
    assert_within(start, Duration::from_secs(5));
    for mut stream in held {
        let mut said = Vec::new();
        // The connection may end with either a reset or a clean close.
        let _ = in_time(stream.read_to_end(&mut said)).await;
    }
    guarded.emptied().await;
    let mut silent = Raw::connect(guarded.addr).await;
    silent.send(startup).await;
    let said = silent.until_closed().await;
    let error = said.last().expect("an error");
    assert_eq!((error.tag, error.field('C').as_deref()), ('E', Some("57014")), "{said:?}");
}
