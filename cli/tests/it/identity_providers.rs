//! Tests logins with tokens, through a pool and across a switchover. The slice `logins` has the real clients and servers.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::BytesMut;
use postgres_protocol::message::frontend;
use serde_json::{Value, json};
use sextant_testkit::cluster::Volume;
use sextant_testkit::tokens::Issuer;
use sextant_testkit::web::Http;
use sextant_testkit::{by_tier, scratch_folder};
use tokio_postgres::{Client, NoTls};

use crate::replicas::{run, text};
use crate::routing::switch_over;

const ISSUER: &str = "https://id.example.com";
const WHO: &str =
    "select concat_ws(' ', system_user, sextant_jwt_claims(), (select string_agg(note, ',') from orders))";

/// Starts a writer, a replica and a router with a pool of one connection.
async fn start(issuer: &Issuer) -> (Volume, tempfile::TempDir) {
    let folder = scratch_folder();
    let options = format!("issuer={ISSUER} audience=db-$volume jwks_file=keys.json map=sso claims=tenant");
    let rules = format!(
        "host all postgres all trust\nhost all app all jwt {options}\nhost all staff all oauth scope=sql {options}\n"
    );
    let maps = "sso /^.*@example\\.com$ app\nsso ada@example.com staff\n";
    for (name, text) in [("pg_hba.conf", &*rules), ("pg_ident.conf", maps), ("keys.json", &issuer.key_set())]
    {
        std::fs::write(folder.path().join(name), text).expect("a file");
    }
    let rules = folder.path().join("pg_hba.conf").display().to_string();
    let mut volume = Volume::with_replicas(1, &["--hba-file", &rules]);
    volume.start_router(&[
        "--proxy-protocol",
        "--pool-size=1",
        &format!("--listen-web={}", volume.address(29)),
    ]);
    run(
        &volume.connect().await,
        "create role app login; create role staff login;
        create table orders as values ('a', 'of a'), ('b', 'of b'); alter table orders rename column2 to note;
        alter table orders enable row level security; grant select on orders to app;
        create policy own on orders using (column1 = sextant_jwt_claims() ->> 'tenant')",
    )
    .await;
    (volume, folder)
}

fn claims(volume: &Volume, name: &str, tenant: &str) -> Value {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time").as_secs();
    json!({
        "iss": ISSUER, "aud": format!("db-{}", volume.name()), "exp": now + 3600, "scope": "openid sql",
        "sub": format!("{name}@example.com"), "tenant": tenant, "private": 1,
    })
}

async fn log_in(port: u16, token: &str) -> Result<Client, tokio_postgres::Error> {
    let mut config = tokio_postgres::Config::new();
    config.host("127.0.0.1").port(port).user("app").password(token).dbname("postgres");
    let (client, connection) = config.connect(NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_identity_stays_with_its_client_in_a_pool_and_across_a_switchover() {
    let issuer = Issuer::new("one");
    let (volume, _folder) = start(&issuer).await;
    let (mut clients, mut http) = (Vec::new(), Http::connect(volume.address(29)));
    for (name, tenant) in [("ada", "a"), ("bob", "b")] {
        let token = issuer.sign(&claims(&volume, name, tenant));
        let client = log_in(volume.port() + 10, &token).await.expect("a valid token");
        let expected = format!("jwt:{name}@example.com {{\"tenant\": \"{tenant}\"}} of {tenant}");
        clients.push((client, format!("Bearer {token}"), expected));
    }
    for routing in ["off", "auto"] {
        for (client, ..) in &clients {
            run(client, "discard all").await;
            run(client, &format!("set sextant.route_reads = {routing}")).await;
        }
        for (client, bearer, expected) in clients.iter().cycle().take(by_tier(20, 200, 25_000)) {
            assert_eq!(&text(client, WHO).await, expected);
            let (_, response) = http.sql(
                "postgres://app@localhost/postgres",
                &[("authorization", bearer)],
                &json!({"query": WHO}),
            );
            assert_eq!(response["rows"], json!([[expected]]), "{response}");
        }
        switch_over(&volume).await;
    }
    for (client, _, expected) in &clients {
        text(client, "set sextant.identity = 'jwt:root'").await;
        assert_eq!(&text(client, WHO).await, expected);
    }
    let plain = text(
        &crate::branches::connect(&format!("host=127.0.0.1 port={} user=postgres", volume.port() + 10)).await,
        WHO,
    )
    .await;
    assert_eq!(plain, "of a,of b");
}

/// Sends a token by OAUTHBEARER, and returns the body of the server's reply.
fn offer_bearer(address: SocketAddr, credentials: &str) -> Vec<u8> {
    let (mut stream, mut out) = (TcpStream::connect(address).expect("a connection"), BytesMut::new());
    let mut exchange = |out: BytesMut| {
        let mut header = [0; 5];
        stream.write_all(&out).and_then(|()| stream.read_exact(&mut header)).expect("a reply");
        let [_, length @ ..] = header;
        let mut body = vec![0; u32::from_be_bytes(length) as usize - 4];
        stream.read_exact(&mut body).expect("a whole message");
        body
    };
    frontend::startup_message([("user", "staff"), ("database", "postgres")], &mut out).expect("a message");
    assert_eq!(exchange(out.split()), b"\0\0\0\x0aOAUTHBEARER\0\0");
    let message = format!("n,,\u{1}auth={credentials}\u{1}\u{1}");
    frontend::sasl_initial_response("OAUTHBEARER", message.as_bytes(), &mut out).expect("a message");
    exchange(out)
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_valid_token_of_a_mapped_identity_is_admitted() {
    let issuer = Issuer::new("one");
    let (volume, _folder) = start(&issuer).await;
    let with = |name: &str, value: Value| {
        let mut claims = claims(&volume, "ada", "a");
        claims[name] = value;
        issuer.sign(&claims)
    };
    // This token is longer than any other message before a login may be.
    let valid = with("padding", json!("x".repeat(40_000)));
    log_in(volume.port() + 10, &valid).await.expect("a long token");
    for wrong in [
        with("exp", json!(1)),
        with("aud", json!("db-another")),
        with("sub", json!("ada@example.org")),
        Issuer::new("one").sign(&claims(&volume, "ada", "a")),
    ] {
        let error = log_in(volume.port() + 10, &wrong).await.expect_err("a wrong token");
        assert!(error.code().is_some_and(|code| code.code().starts_with("28")), "{error:?}");
        assert!(!std::fs::read_to_string(volume.engine().log).expect("a log").contains(&wrong));
    }
    for address in [volume.address(0), volume.address(10)] {
        assert_eq!(offer_bearer(address, &format!("Bearer {valid}")), [0; 4]);
        for credentials in [String::new(), format!("Bearer {}", with("scope", json!("openid")))] {
            let challenge: Value =
                serde_json::from_slice(&offer_bearer(address, &credentials)[4..]).expect("JSON");
            assert_eq!(
                challenge["openid-configuration"],
                format!("{ISSUER}/.well-known/openid-configuration")
            );
        }
    }
}
