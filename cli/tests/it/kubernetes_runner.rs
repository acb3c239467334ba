//! Tests the controller against an imitation of the Kubernetes API, whose pods never start or end by themselves.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use sextant_meta::MetaClient;
use sextant_meta::managed::VolumeChange;
use sextant_testkit::cluster::{Cluster, StandaloneProcess};
use sextant_testkit::{eventually, wait_for};
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

type Pods = Arc<Mutex<Vec<Value>>>;

/// Serves the API, writes the files of a service account to `account`, and returns the port.
fn serve_api(account: &Path, pods: Pods) -> u16 {
    let identity = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    // Its claims are {"kubernetes.io":{"serviceaccount":{"name":"db","uid":"7"}}}, and it has no signature.
    let token = "e30.eyJrdWJlcm5ldGVzLmlvIjp7InNlcnZpY2VhY2NvdW50Ijp7Im5hbWUiOiJkYiIsInVpZCI6IjcifX19.";
    for (name, text) in [("ca.crt", identity.cert.pem().as_str()), ("token", token), ("namespace", "db")] {
        std::fs::write(account.join(name), text).expect(name);
    }
    let key = identity.signing_key.serialize_der().try_into().expect("a key");
    let config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|builder| {
            builder.with_no_client_auth().with_single_cert(vec![identity.cert.der().clone()], key)
        });
    let (config, listener) =
        (Arc::new(config.expect("TLS")), TcpListener::bind("127.0.0.1:0").expect("a port"));
    let port = listener.local_addr().expect("bound").port();
    std::thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            // The controller repeats a request that fails.
            let _ =
                answer(StreamOwned::new(ServerConnection::new(config.clone()).expect("TLS"), socket), &pods);
        }
    });
    port
}

fn answer(stream: impl Read + Write, pods: &Pods) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let head: Vec<String> =
        (&mut stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    stream.read_exact(&mut body)?;
    let (mut pods, mut status) = (pods.lock().expect("no panic"), "200 OK");
    if let Ok(new) = serde_json::from_slice::<Value>(&body) {
        match pods.iter().any(|pod| pod["metadata"]["name"] == new["metadata"]["name"]) {
            true => status = "409 Conflict",
            false => pods.push(new),
        }
    }
    let reply = json!({ "items": *pods }).to_string();
    write!(stream.get_mut(), "HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{reply}", reply.len())?;
    stream.get_mut().flush()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_pod_has_room_for_its_cache_and_is_replaced_when_its_node_dies() {
    let (cluster, pods) = (Cluster::started(), Pods::default());
    let (port, template) = (serve_api(cluster.folder(), pods.clone()), cluster.folder().join("pod.json"));
    let resources = json!({ "requests": { "memory": "512Mi" }, "limits": { "memory": "2Gi" } });
    let metadata = json!({ "name": "db", "labels": { "app": "db" } });
    let pod = json!({ "metadata": metadata, "spec": { "containers": [{ "resources": resources }] } });
    std::fs::write(&template, pod.to_string()).expect("a template");
    cluster.sextant(&["branch", "create", "test"]).expect("a branch");
    cluster.sextant(&["endpoint", "set", "test", "--cache", "64MiB..4GiB"]).expect("a size");
    let mut arguments = vec![
        "controller".to_owned(),
        "--runner=kubernetes".to_owned(),
        format!("--http={}", cluster.address(7)),
        format!("--url={}", cluster.file().postgres_url),
        format!("--pod-template={}", template.display()),
        format!("--kubernetes-account-dir={}", cluster.folder().display()),
    ];
    arguments.extend(cluster.meta_flags());
    let env = [("HOST", "127.0.0.1".to_owned()), ("PORT", port.to_string())]
        .map(|(name, value)| (format!("KUBERNETES_SERVICE_{name}"), value));
    let _controller = StandaloneProcess::start_with_env(&arguments, &cluster.log("controller"), &env);
    let meta = MetaClient::new(cluster.meta_addresses());
    meta.manage_volume("test", VolumeChange::Start).await.expect("started");

    let first = wait_for("a pod", || pods.lock().expect("no panic").first().cloned());
    assert_eq!(first["spec"]["containers"][0]["resources"]["limits"]["memory"], "6144Mi");
    let owner =
        json!({ "apiVersion": "v1", "kind": "ServiceAccount", "name": "db", "uid": "7", "controller": true });
    assert_eq!(first["metadata"]["ownerReferences"], json!([owner]));
    pods.lock().expect("no panic")[0]["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
    eventually("the wanted engine has a new pod", async || {
        let volumes = meta.poll_managed_volumes(None, None).await.ok()?.volumes?;
        let wanted = volumes.wanted_engines().first()?.name.clone();
        let pods = pods.lock().expect("no panic");
        pods[1..].iter().any(|pod| pod["metadata"]["labels"]["sextant/engine"] == wanted).then_some(())
    })
    .await;
}
