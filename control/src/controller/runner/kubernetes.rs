//! Runs engines as pods, which Kubernetes places. The controller needs to list, create and delete pods in its namespace.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use sextant_meta::managed::{WantedEngine, is_endpoint_engine};
use sextant_node::certificate_expiry::{Purpose, record_loaded};
use sextant_node::pem;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;

use super::{Runner, pod_resources};

/// The label that has an engine's name. The template passes it to the engine.
const ENGINE_LABEL: &str = "sextant/engine";
const TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 256 << 20;

pub struct Kubernetes {
    server: (String, u16),
    /// The folder of the service account, whose token is replaced from time to time.
    account: PathBuf,
    namespace: String,
    template: Value,
    /// The pods that are being deleted, as of the last listing, and when that was first seen.
    terminating: BTreeMap<String, Instant>,
}

fn read(path: &Path) -> Result<String, String> {
    let text =
        std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(text.trim().to_owned())
}

/// Returns an owner reference to the service account that a token is for. `kubectl drain` refuses pods without a controlling owner,
/// and Kubernetes deletes the pods when the account is uninstalled. The controller's own pod would not do, because it is replaced.
fn owner_in(token: &str) -> Option<Value> {
    let claims: Value =
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()?;
    let account = &claims["kubernetes.io"]["serviceaccount"];
    let (name, uid) = (account["name"].as_str()?, account["uid"].as_str()?);
    Some(
        json!({ "apiVersion": "v1", "kind": "ServiceAccount", "name": name, "uid": uid, "controller": true }),
    )
}

impl Kubernetes {
    pub fn new(template_file: &Path, account: PathBuf) -> Result<Kubernetes, String> {
        let variable = |name| {
            std::env::var(name).map_err(|_| format!("{name} is not set, so this is not a Kubernetes pod"))
        };
        let port = variable("KUBERNETES_SERVICE_PORT")?
            .parse()
            .map_err(|error| format!("KUBERNETES_SERVICE_PORT: {error}"))?;
        let wrong = |why: String| format!("{}: {why}", template_file.display());
        let template: Value =
            serde_json::from_str(&read(template_file)?).map_err(|error| wrong(error.to_string()))?;
        if !template["metadata"]["name"].is_string()
            || template["metadata"]["labels"].as_object().is_none_or(|all| all.is_empty())
        {
            return Err(wrong(
                "the pod needs a name and labels, by which its copies are told from others".to_owned(),
            ));
        }
        let (server, namespace) =
            ((variable("KUBERNETES_SERVICE_HOST")?, port), read(&account.join("namespace"))?);
        Ok(Kubernetes { server, account, namespace, template, terminating: BTreeMap::new() })
    }

    fn pod_name(&self, engine: &str) -> String {
        format!("{}-{engine}", self.template["metadata"]["name"].as_str().unwrap_or_default())
    }

    async fn exchange(
        &self,
        method: Method,
        suffix: &str,
        body: String,
    ) -> Result<(StatusCode, Value), Box<dyn Error>> {
        let (host, port) = &self.server;
        let authorities = self.account.join("ca.crt");
        let tls = ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(pem::load_root_store(&authorities)?)
            .with_no_client_auth();
        record_loaded(Purpose::KubernetesAuthority, &authorities);
        let stream = TcpStream::connect((host.as_str(), *port)).await?;
        let stream = TlsConnector::from(Arc::new(tls)).connect(host.clone().try_into()?, stream).await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        // The connection's errors also fail the request.
        tokio::spawn(connection);
        let request = Request::builder()
            .method(method)
            .uri(format!("/api/v1/namespaces/{}/pods{suffix}", self.namespace))
            .header(header::HOST, "kubernetes")
            .header(header::AUTHORIZATION, format!("Bearer {}", read(&self.account.join("token"))?))
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body)))?;
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await.map_err(|error| error.to_string())?;
        Ok((head.status, serde_json::from_slice(&body.to_bytes())?))
    }

    /// Sends a request about pods. The status `repeated` shows that another controller was faster, and is no error.
    async fn call(
        &self,
        method: Method,
        suffix: &str,
        body: String,
        repeated: Option<StatusCode>,
    ) -> Result<Value, String> {
        match tokio::time::timeout(TIMEOUT, self.exchange(method, suffix, body)).await {
            Ok(Ok((status, answer))) if status.is_success() || Some(status) == repeated => Ok(answer),
            Ok(Ok((status, answer))) => Err(format!("Kubernetes answered {status}: {}", answer["message"])),
            Ok(Err(error)) => Err(format!("the request to Kubernetes failed: {error}")),
            Err(_) => Err("the request to Kubernetes timed out".to_owned()),
        }
    }
}

impl Runner for Kubernetes {
    const CHECK_INTERVAL: Duration = Duration::from_secs(5);

    async fn running(&mut self) -> Result<BTreeSet<String>, String> {
        let labels = self.template["metadata"]["labels"]
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(name, _)| *name != ENGINE_LABEL);
        let selector: String =
            labels.map(|(name, value)| format!(",{name}={}", value.as_str().unwrap_or_default())).collect();
        let query = format!(
            "?labelSelector={}",
            utf8_percent_encode(&format!("{ENGINE_LABEL}{selector}"), NON_ALPHANUMERIC)
        );
        let (pods, mut running) =
            (self.call(Method::GET, &query, String::new(), None).await?, BTreeSet::new());
        let before = std::mem::take(&mut self.terminating);
        for pod in pods["items"].as_array().into_iter().flatten() {
            let Some(name) =
                pod["metadata"]["labels"][ENGINE_LABEL].as_str().filter(|name| is_endpoint_engine(name))
            else {
                continue;
            };
            if !pod["metadata"]["deletionTimestamp"].is_null() {
                self.terminating
                    .insert(name.to_owned(), before.get(name).copied().unwrap_or_else(Instant::now));
            }
            // A pod that has ended is never started again, and blocks its name.
            if matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed")) {
                self.stop(name).await?;
            } else {
                running.insert(name.to_owned());
            }
        }
        Ok(running)
    }

    fn ending_for(&self, name: &str) -> Option<Duration> {
        self.terminating.get(name).map(Instant::elapsed)
    }

    async fn start(&mut self, engine: &WantedEngine) -> Result<(), String> {
        let mut pod = self.template.clone();
        pod["metadata"]["name"] = self.pod_name(&engine.name).into();
        pod["metadata"]["labels"][ENGINE_LABEL] = engine.name.clone().into();
        if pod["metadata"]["ownerReferences"].is_null() {
            match owner_in(&read(&self.account.join("token"))?) {
                Some(owner) => pod["metadata"]["ownerReferences"] = json!([owner]),
                None => tracing::warn!(
                    engine = engine.name,
                    "the token names no service account, so this pod has no owner, and `kubectl drain` needs --force"
                ),
            }
        }
        pod_resources::fit(&mut pod, &engine.settings);
        self.call(Method::POST, "", pod.to_string(), Some(StatusCode::CONFLICT)).await.map(drop)
    }

    async fn stop(&mut self, name: &str) -> Result<(), String> {
        if self.terminating.contains_key(name) {
            return Ok(());
        }
        self.call(
            Method::DELETE,
            &format!("/{}", self.pod_name(name)),
            String::new(),
            Some(StatusCode::NOT_FOUND),
        )
        .await
        .map(drop)
    }
}
