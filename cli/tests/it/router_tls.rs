//! Tests the router's termination of TLS, and its one port for all volumes.

use std::path::{Path, PathBuf};

use sextant_client::{Connection, ConnectionMode, ConnectionOptions};
use sextant_testkit::cluster::{Cluster, StandaloneProcess, Volume};
use sextant_testkit::{
    by_tier, eventually, eventually_ok, installed, output, signal, tool_command, wait_gone, wait_until,
};

use crate::routing::{sextant, switch_over};

/// The number of switchovers, of which every other one is followed by a kill. SEXTANT_FAILOVERS overrides it.
fn failovers() -> usize {
    std::env::var("SEXTANT_FAILOVERS").map_or(by_tier(2, 2, 100), |count| count.parse().expect("a number"))
}

async fn open(options: &str) -> Result<Connection, String> {
    let options =
        ConnectionOptions::parse(&format!("host=127.0.0.1 user=postgres dbname=postgres {options}"))
            .expect("options");
    Connection::open(&options, ConnectionMode::Sql).await.map_err(|error| error.to_string())
}

fn psql(options: &str, statement: &str) -> String {
    let mut psql = tool_command("psql");
    psql.args([
        "-XAtqw",
        "-d",
        &format!("hostaddr=127.0.0.1 host=localhost user=postgres dbname=postgres {options}"),
        "-c",
        statement,
    ]);
    output(&mut psql).1.trim().to_owned()
}

/// Writes a self-signed certificate with its key, and returns the flags that name them.
fn certificate(stem: &Path, host: &str) -> [String; 4] {
    let identity = rcgen::generate_simple_self_signed([host.to_owned()]).expect("a certificate");
    let [certificate, key] =
        ["crt", "key"].map(|extension| stem.with_extension(extension).display().to_string());
    std::fs::write(&key, identity.signing_key.serialize_pem()).expect("a key");
    std::fs::write(&certificate, identity.cert.pem()).expect("a certificate");
    ["--ssl-cert-file".to_owned(), certificate, "--ssl-key-file".to_owned(), key]
}

/// Returns a file of the certificate that `sextant dev --tls` has made.
fn dev_file(cluster: &Cluster, name: &str) -> PathBuf {
    let file: serde_json::Value =
        serde_json::from_slice(&std::fs::read(cluster.data().join("cluster.json")).expect("a file"))
            .expect("JSON");
    Path::new(file["tls_dir"].as_str().expect("a folder")).join(name)
}

#[tokio::test(flavor = "multi_thread")]
async fn encrypted_sessions_outlive_failovers_with_their_identities() {
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1", "--tls"]);
    let secure = format!(
        "port={} sslmode=verify-full sslrootcert={}",
        cluster.port() + 10,
        dev_file(&cluster, "ca.crt").display()
    );
    let (users, mut sessions) = ((0..8).map(|n| format!("user_{n}")).collect::<Vec<_>>(), Vec::new());
    let roles: String =
        users.iter().map(|user| format!("create role {user} login password '{user}';")).collect();
    let mut admin = open(&secure).await.expect("a session");
    admin.query(&format!("{roles} alter role postgres password 'admin'")).await.expect("roles");
    for user in &users {
        let mut session =
            open(&format!("{secure} user={user} password={user} channel_binding=require")).await.expect(user);
        session.query(&format!("set app.tenant = '{user}'")).await.expect("a setting");
        sessions.push(session);
    }
    // Both directions are larger than any buffer on the way.
    let large = "x".repeat(5 << 20);
    assert!(sessions[0].query_value(&format!("select '{large}'")).await.expect("a large value") == large);
    let identity = "select concat_ws(' ', session_user, current_user, current_setting('app.tenant'), ssl, pg_is_in_recovery())
        from pg_stat_ssl where pid = pg_backend_pid()";
    for n in 0..failovers() {
        switch_over(&cluster).await;
        if n % 2 == 1 {
            let mut writer = None;
            wait_until("a writer and a standby", || {
                let list: Vec<serde_json::Value> =
                    serde_json::from_str(&sextant(&cluster, &["instance", "list", "--output", "json"]))
                        .expect("JSON");
                writer = list
                    .iter()
                    .find(|engine| engine["role"] == "writer")
                    .map(|engine| engine["instance"].clone());
                writer.is_some() && list.len() == 2
            });
            // The sessions must be on the writer when it dies.
            for session in &mut sessions {
                session.query("select 1").await.expect("a moved session");
            }
            let writer =
                cluster.role("engine").into_iter().find(|engine| writer == Some(engine.name.clone().into()));
            let pid = writer.and_then(|writer| writer.pid).expect("a process");
            signal(pid, libc::SIGKILL);
            wait_gone(pid);
            // A request that the router forwards before it has noticed the death is rolled back.
            for session in &mut sessions {
                if let Err(error) = session.query("select 1").await {
                    assert!(error.has_code("40001"), "{error}");
                }
            }
        }
        for (session, user) in sessions.iter_mut().zip(&users) {
            assert_eq!(
                session.query_value(identity).await.expect(user),
                format!("{user} {user} {user} t f"),
                "failover {n}"
            );
        }
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn one_port_serves_all_volumes_and_refuses_with_reasons() {
    if !installed("psql") {
        return;
    }
    let mut cluster = Cluster::started();
    // `clone` starts the cluster's own router, so this one takes the ports of unused replicas.
    let (folder, port) = (cluster.data(), cluster.port() + 5);
    psql(
        &format!("port={}", cluster.port()),
        "create table origin as select 'main' as volume; create role ann login password 'pencil'; create role bob login; grant select on origin to ann",
    );
    let rules = folder.join("pg_hba.conf").display().to_string();
    std::fs::write(
        &rules,
        "hostssl all ann all scram-sha-256\nhostssl all bob all cert\nhost all postgres all trust\n",
    )
    .expect("rules");
    let (of_router, of_engine) =
        (certificate(&folder.join("router"), "*.db.test"), certificate(&folder.join("engine"), "engine"));
    let mut engines = Vec::new();
    for (nth, (name, identity)) in (1..).zip([("same", &of_router), ("other", &of_engine)]) {
        sextant(&cluster, &["clone", "main", "--to", name]);
        let mut flags: Vec<&str> = identity.iter().map(String::as_str).collect();
        flags.extend([
            "--proxy-protocol-networks",
            "127.0.0.1",
            "--hba-file",
            &rules,
            "--ssl-ca-file",
            &identity[1],
        ]);
        let (engine, port) = cluster.engine_for(name, name, nth, &flags);
        wait_until(name, || {
            psql(&format!("port={port}"), &format!("update origin set volume = '{name}' returning volume"))
                == name
        });
        engines.push(engine);
    }
    let trusted = folder.join("engines.crt");
    std::fs::copy(&of_router[1], &trusted).expect("a copy");
    let flags = format!(
        "router --listen 127.0.0.1:{port} --listen-reader 127.0.0.1:{} --http 127.0.0.1:{} --proxy-protocol --all-volumes --domain db.test",
        port + 1,
        port + 2
    );
    let flags = flags.split(' ').map(str::to_owned).chain(of_router.clone()).chain(cluster.meta_flags());
    let flags: Vec<String> =
        flags.chain(["--ssl-engine-ca-file".to_owned(), trusted.display().to_string()]).collect();
    let _router = StandaloneProcess::start(&flags, &folder.join("logs/router.log"));
    let volume = |options: &str| psql(&format!("port={port} {options}"), "select volume from origin");
    wait_until("the router", || volume("sslmode=disable dbname=postgres--main") == "main");
    let verified = format!("sslmode=verify-full sslrootcert={}", of_router[1]);
    let ann = "user=ann password=pencil sslmode=require";
    let expect = |cases: &[(&str, &str)]| {
        for (options, expected) in cases {
            let printed = volume(options);
            assert!(
                printed == *expected || expected.contains(' ') && printed.contains(expected),
                "{options}: {printed}"
            );
        }
    };
    expect(&[
        (&format!("host=same.db.test {verified}"), "same"),
        ("sslmode=disable dbname=postgres--other", "other"),
        ("sslmode=require options='-c sextant.volume=same'", "same"),
        ("sslmode=require dbname=postgres--same replication=database", "same"),
        (&format!("host=same.db.test {ann} channel_binding=require"), "same"),
        ("host=same.db.test user=bob sslmode=require", "has terminated TLS"),
        ("host=same.db.test sslmode=require options='-c sextant.volume=other'", "selects volume"),
        ("dbname=postgres--nosuch", "volume \"nosuch\" does not exist"),
        ("sslmode=require", "does not offer TLS"),
        ("host=same.db.test sslmode=disable", "has sent none"),
        ("host=other.db.test sslmode=require", "cannot encrypt its connection"),
        (&format!("port={} options='-c sextant.volume=same'", cluster.port()), "serves volume \"main\""),
    ]);
    std::fs::copy(&of_engine[1], &trusted).expect("a copy");
    wait_until("the reload", || volume("host=other.db.test sslmode=require") == "other");
    expect(&[
        (&format!("host=other.db.test {ann}"), "other"),
        (&format!("host=other.db.test {ann} channel_binding=require"), "channel binding is required"),
        ("host=same.db.test sslmode=require", "same"),
    ]);
    assert!(
        psql(&format!("port={}", cluster.port()), "set sextant.volume = same")
            .contains("cannot be set after connection start")
    );
    drop(engines);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_router_accepts_engines_whose_certificate_was_renewed_at_another_time() {
    let volume = Volume::without_engine();
    let mut params = rcgen::CertificateParams::default();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let (key, authority) = (rcgen::KeyPair::generate().expect("a key"), volume.folder().join("ca.crt"));
    std::fs::write(&authority, params.self_signed(&key).expect("an authority").pem()).expect("written");
    let issuer = rcgen::Issuer::new(params, key);
    let issue = |holder: &str, name: &str| {
        let (key, file) = (rcgen::KeyPair::generate().expect("a key"), volume.folder().join(holder));
        let issued =
            rcgen::CertificateParams::new([name.to_owned()]).and_then(|new| new.signed_by(&key, &issuer));
        std::fs::write(&file, issued.expect("a certificate").pem() + &key.serialize_pem()).expect("written");
        ["cert", "key"].map(|part| format!("--ssl-{part}-file={}", file.display()))
    };
    let [certificate, key] = issue("engine.pem", "db.test");
    let flags = ["--proxy-protocol-networks=127.0.0.1", &certificate, &key];
    let _engine = volume.engine_for(volume.name(), "writer", 0, &flags);
    let ([certificate, key], trusted) =
        (issue("router.pem", "db.test"), format!("--ssl-engine-ca-file={}", authority.display()));
    let flags = ["router", "--proxy-protocol", "--volume", volume.name(), &certificate, &key, &trusted];
    let _router =
        volume.start_process("router", &flags, &[("--listen", 5), ("--listen-reader", 6), ("--http", 7)]);
    let options = format!("port={} sslmode=require", volume.port() + 5);
    eventually_ok("a session", async || open(&options).await.map(drop)).await;
    issue("engine.pem", "other.test");
    let refusal = eventually("another name is refused", async || open(&options).await.err()).await;
    assert!(refusal.contains("cannot encrypt"), "{refusal}");
}
