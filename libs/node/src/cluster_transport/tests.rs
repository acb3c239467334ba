//! Tests of cluster TLS, with both ends in one process and a separate certificate folder for each.

use std::future::poll_fn;
use std::io::{ErrorKind, IoSlice};
use std::task::Poll;

use bytes::BytesMut;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

/// A cluster's certificate authority.
struct Authority {
    pem: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    fn new() -> Authority {
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(Vec::new()).expect("no names");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Authority { pem: params.self_signed(&key).expect("signed").pem(), issuer: Issuer::new(params, key) }
    }

    /// Creates or replaces a process's certificate files.
    fn sign(&self, dir: &Path, name: &str) {
        let key = KeyPair::generate().expect("a key");
        let params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
        let certificate = params.signed_by(&key, &self.issuer).expect("signed");
        let files = [
            (CA_FILE, self.pem.clone()),
            (PRIVATE_KEY_FILE, key.serialize_pem()),
            (CERTIFICATE_FILE, certificate.pem()),
        ];
        files.into_iter().for_each(|(name, text)| std::fs::write(dir.join(name), text).expect("written"));
    }

    fn process(&self, mode: Mode) -> (ClusterTls, TempDir) {
        let dir = tempfile::tempdir().expect("a folder");
        self.sign(dir.path(), CERTIFICATE_DNS_NAME);
        (ClusterTls::load(dir.path(), mode).expect("good files"), dir)
    }
}

/// Returns a pair of connected sockets.
async fn sockets() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let (client, served) = tokio::join!(open(listener.local_addr().expect("bound")), listener.accept());
    (client.expect("connects"), served.expect("accepted").0)
}

impl ClusterTls {
    async fn serve(&self, stream: TcpStream) -> Result<Stream, NetError> {
        self.accept(stream, &self.keys().members, self.mode == Mode::Accept).await
    }
}

/// Connects two processes and returns both ends.
async fn between(client: &ClusterTls, server: &ClusterTls) -> (io::Result<Stream>, Result<Stream, NetError>) {
    let (near, far) = sockets().await;
    tokio::join!(client.secure(near), server.serve(far))
}

fn numbers(bytes: usize) -> Vec<u8> {
    (0..bytes / 4).flat_map(|n| (n as u32).to_le_bytes()).collect()
}

#[tokio::test]
async fn much_goes_both_ways_at_once() {
    let authority = Authority::new();
    let ((client, _a), (server, _b)) = (authority.process(Mode::Require), authority.process(Mode::Require));
    let (near, far) = between(&client, &server).await;
    let (near, far) = (near.expect("secured"), far.expect("known"));
    assert!(far.has_peer_certificate() && near.peer_certificate_expiry().expect("shown") > SystemTime::now());
    let sent = numbers(3 << 20);
    let side = |stream: Stream| {
        let sent = &sent;
        async move {
            let (mut read, mut write) = stream.into_split();
            let mut got = vec![0; sent.len()];
            let (wrote, came) = tokio::join!(write.write_all(sent), read.read_exact(&mut got));
            wrote.expect("written");
            came.expect("read");
            assert!(&got == sent, "other bytes came");
            write.shutdown().await.expect("closed");
            assert_eq!(read.read(&mut [0]).await.expect("in order"), 0);
        }
    };
    tokio::join!(side(near), side(far));
}

/// Uses the stream like the engine's storage driver: vectored partial writes, and reads into small buffers.
#[tokio::test]
async fn calls_that_return_at_once_lose_and_repeat_nothing() {
    let authority = Authority::new();
    let ((client, _a), (server, _b)) = (authority.process(Mode::Require), authority.process(Mode::Require));
    let (near, far) = between(&client, &server).await;
    let (near, far) = (near.expect("secured"), far.expect("known"));
    let sent = numbers(2 << 20);
    let write = async {
        let mut rest = &sent[..];
        while !rest.is_empty() {
            let parts: Vec<IoSlice<'_>> = rest.chunks(7001).take(64).map(IoSlice::new).collect();
            match near.try_write(&parts) {
                Ok(taken) => rest = &rest[taken..],
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    poll_fn(|cx| near.poll_writable(cx)).await.expect("open");
                }
                Err(error) => panic!("{error}"),
            }
        }
    };
    let read = async {
        let mut got = Vec::new();
        while got.len() < sent.len() {
            poll_fn(|cx| far.poll_readable(cx)).await.expect("open");
            let mut room = BytesMut::with_capacity(1000);
            match far.try_read(&mut room) {
                Ok(0) => panic!("closed after {} bytes", got.len()),
                Ok(_) => got.extend_from_slice(&room),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => panic!("{error}"),
            }
        }
        got
    };
    let ((), got) = tokio::join!(write, read);
    assert!(got == sent, "other bytes came");
}

/// A short read marks the socket as drained without another read, and later data is still noticed.
#[tokio::test]
async fn a_socket_that_was_emptied_is_not_readable() {
    let authority = Authority::new();
    let ((client, _a), (server, _b)) = (authority.process(Mode::Require), authority.process(Mode::Require));
    let (near, far) = between(&client, &server).await;
    let plain = sockets().await;
    let pairs =
        [(near.expect("secured"), far.expect("known")), (Stream::Plain(plain.0), Stream::Plain(plain.1))];
    for (mut near, far) in pairs {
        let next = async || loop {
            poll_fn(|cx| far.poll_readable(cx)).await.expect("open");
            let mut room = BytesMut::with_capacity(100);
            match far.try_read(&mut room) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                read => break (read.expect("open"), room),
            }
        };
        for word in [&b"first"[..], b"second", b"third"] {
            near.write_all(word).await.expect("sent");
            assert_eq!(next().await, (word.len(), BytesMut::from(word)));
            assert!(poll_fn(|cx| Poll::Ready(far.poll_readable(cx).is_pending())).await);
        }
        drop(near);
        assert_eq!(next().await.0, 0, "the end is not missed either");
    }
}

#[tokio::test]
async fn strangers_are_told_from_members() {
    let (ours, theirs) = (Authority::new(), Authority::new());
    let ((server, _a), (stranger, _b)) = (ours.process(Mode::Require), theirs.process(Mode::Require));
    let (near, far) = between(&stranger, &server).await;
    assert!(matches!(far, Err(NetError::Stranger { .. })), "{far:?}");
    assert!(near.is_err(), "nor is the server one of theirs");

    let (mut near, far) = sockets().await;
    near.write_all(b"SXF1 without TLS").await.expect("sent");
    let error = server.serve(far).await.expect_err("no TLS").to_string();
    assert!(error.contains("does not speak TLS"), "{error}");
    let (near, far) = sockets().await;
    drop(near);
    assert!(matches!(server.serve(far).await, Err(NetError::Closed)), "who says nothing is nobody");
}

/// The server trusts the cluster's CA and has a certificate, but the client presents none.
#[tokio::test]
async fn a_port_for_everybody_knows_members_all_the_same() {
    let authority = Authority::new();
    let ((client, _a), (server, _b)) = (authority.process(Mode::Require), authority.process(Mode::Require));
    let (near, far) = sockets().await;
    let keys = server.keys();
    let (_near, far) = tokio::join!(client.secure(near), server.accept(far, &keys.anybody, true));
    assert!(far.expect("known").has_peer_certificate());
    let (mut near, far) = sockets().await;
    near.write_all(b"GET / HTTP/1.0\r\n\r\n").await.expect("sent");
    let mut far = server.accept(far, &keys.anybody, true).await.expect("anybody");
    let mut first = [0; 3];
    far.read_exact(&mut first).await.expect("nothing was lost");
    assert!(first == *b"GET" && !far.has_peer_certificate());
}

#[tokio::test]
async fn a_cluster_can_be_changed_over() {
    let authority = Authority::new();
    let ((changing, _a), (changed, _b)) = (authority.process(Mode::Accept), authority.process(Mode::Require));
    let (near, far) = between(&changing, &changed).await;
    assert!(
        near.expect("secured").peer_certificate_expiry().is_some()
            && far.expect("known").has_peer_certificate()
    );
    let (mut near, far) = sockets().await;
    near.write_all(b"SXF1").await.expect("sent");
    assert!(matches!(changing.serve(far).await, Ok(Stream::Plain(_))), "who was not changed yet is served");

    // Imitate a process without TLS, which closes a connection that it cannot parse.
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let before = async {
        let (mut first, _) = listener.accept().await.expect("accepted");
        first.read_exact(&mut [0; 4]).await.expect("something");
        drop(first);
        listener.accept().await.expect("again")
    };
    let near = open(listener.local_addr().expect("bound")).await.expect("connects");
    let (near, _far) = tokio::join!(changing.secure(near), before);
    assert!(matches!(near, Ok(Stream::Plain(_))), "{near:?}");
}

#[tokio::test]
async fn new_files_are_for_new_connections() {
    let authority = Authority::new();
    let ((client, _a), (server, dir)) = (authority.process(Mode::Require), authority.process(Mode::Require));
    let shown = async || {
        let (near, far) = between(&client, &server).await;
        (near.expect("secured").peer_certificate(), far.expect("known"))
    };
    let (before, mut open) = shown().await;
    let seen = server.stamps();
    std::fs::write(dir.path().join(CERTIFICATE_FILE), "half a file").expect("written");
    let seen = server.look(seen);
    assert_eq!(shown().await.0, before, "what is broken replaces nothing");
    authority.sign(dir.path(), CERTIFICATE_DNS_NAME);
    server.look(seen);
    assert_ne!(shown().await.0, before);
    open.write_all(b"still").await.expect("open connections stay");
}

#[test]
fn what_others_would_refuse_is_found_at_the_start() {
    let (ours, theirs) = (Authority::new(), Authority::new());
    let dir = tempfile::tempdir().expect("a folder");
    let told = || check_certificates(dir.path()).expect_err("refused").to_string();
    assert!(told().contains("ca.crt"));
    ours.sign(dir.path(), "db1.example");
    assert!(told().contains(CERTIFICATE_DNS_NAME), "{}", told());
    ours.sign(dir.path(), CERTIFICATE_DNS_NAME);
    std::fs::write(dir.path().join(CA_FILE), &theirs.pem).expect("written");
    assert!(told().contains("was not issued by the authority"), "{}", told());
    std::fs::write(dir.path().join(CA_FILE), &ours.pem).expect("written");
    check_certificates(dir.path()).expect("good files");
}

#[tokio::test]
async fn a_peer_that_has_given_up_costs_no_handshake() {
    let (server, _dir) = Authority::new().process(Mode::Require);
    let (keys, mut hello) = (server.keys(), Vec::new());
    let client = rustls::ClientConnection::new(keys.connector.config().clone(), keys.name.clone());
    client.expect("a client").write_tls(&mut hello).expect("its first message");
    let (mut near, far) = sockets().await;
    near.write_all(&hello).await.expect("sent");
    near.shutdown().await.expect("closed");
    while !far.ready(tokio::io::Interest::READABLE).await.expect("open").is_read_closed() {
        tokio::task::yield_now().await;
    }
    assert!(matches!(server.serve(far).await, Err(NetError::Closed)));
    assert_eq!(near.read(&mut [0]).await.unwrap_or(0), 0, "the server has answered");
}
