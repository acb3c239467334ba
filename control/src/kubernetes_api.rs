//! A client of the Kubernetes API, for a process in a pod. It acts in the pod's namespace, as its service account.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::{Method, Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use sextant_node::certificate_expiry::{Purpose, record_loaded};
use sextant_node::{BoxFuture, pem};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;

/// Where Kubernetes mounts the service account.
pub const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 256 << 20;

/// The client. Its errors are messages for the operator.
#[derive(Debug)]
pub struct KubernetesApi {
    server: (String, u16),
    /// The folder of the service account, whose token is replaced from time to time.
    account: PathBuf,
    namespace: String,
}

pub(crate) fn read(path: &Path) -> Result<String, String> {
    let text =
        std::fs::read_to_string(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(text.trim().to_owned())
}

impl KubernetesApi {
    /// Finds the server in the environment. `account` is the folder of the service account.
    pub fn new(account: PathBuf) -> Result<KubernetesApi, String> {
        let variable = |name| {
            std::env::var(name).map_err(|_| format!("{name} is not set, so this is not a Kubernetes pod"))
        };
        let port = variable("KUBERNETES_SERVICE_PORT")?
            .parse()
            .map_err(|error| format!("KUBERNETES_SERVICE_PORT: {error}"))?;
        let (server, namespace) =
            ((variable("KUBERNETES_SERVICE_HOST")?, port), read(&account.join("namespace"))?);
        Ok(KubernetesApi { server, account, namespace })
    }

    pub(crate) fn token(&self) -> Result<String, String> {
        read(&self.account.join("token"))
    }

    /// Lists the pods whose labels match a selector.
    pub fn list_pods<'a>(&'a self, selector: &'a str) -> BoxFuture<'a, Result<Vec<Value>, String>> {
        Box::pin(self.list(self.pods_path(), selector))
    }

    /// Lists the StatefulSets whose labels match a selector.
    pub fn list_stateful_sets<'a>(&'a self, selector: &'a str) -> BoxFuture<'a, Result<Vec<Value>, String>> {
        Box::pin(self.list(format!("/apis/apps/v1/namespaces/{}/statefulsets", self.namespace), selector))
    }

    /// Creates a pod, unless one has its name.
    pub(crate) async fn create_pod(&self, pod: &Value) -> Result<(), String> {
        self.call(Method::POST, &self.pods_path(), pod.to_string(), Some(StatusCode::CONFLICT))
            .await
            .map(drop)
    }

    /// Begins the deletion of a pod, if it exists.
    pub fn delete_pod(&self, name: &str) -> BoxFuture<'_, Result<(), String>> {
        let path = format!("{}/{name}", self.pods_path());
        Box::pin(async move {
            self.call(Method::DELETE, &path, String::new(), Some(StatusCode::NOT_FOUND)).await.map(drop)
        })
    }

    fn pods_path(&self) -> String {
        format!("/api/v1/namespaces/{}/pods", self.namespace)
    }

    async fn list(&self, path: String, selector: &str) -> Result<Vec<Value>, String> {
        let path = format!("{path}?labelSelector={}", utf8_percent_encode(selector, NON_ALPHANUMERIC));
        let mut answer = self.call(Method::GET, &path, String::new(), None).await?;
        Ok(answer.get_mut("items").and_then(Value::as_array_mut).map(std::mem::take).unwrap_or_default())
    }

    async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: String,
    ) -> Result<(StatusCode, Value), Box<dyn Error + Send + Sync>> {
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
            .uri(path)
            .header(header::HOST, "kubernetes")
            .header(header::AUTHORIZATION, format!("Bearer {}", self.token()?))
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body)))?;
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await.map_err(|error| error.to_string())?;
        Ok((head.status, serde_json::from_slice(&body.to_bytes())?))
    }

    /// Sends a request. The status `repeated` shows that another caller was faster, and is no error.
    async fn call(
        &self,
        method: Method,
        path: &str,
        body: String,
        repeated: Option<StatusCode>,
    ) -> Result<Value, String> {
        match tokio::time::timeout(TIMEOUT, self.exchange(method, path, body)).await {
            Ok(Ok((status, answer))) if status.is_success() || Some(status) == repeated => Ok(answer),
            Ok(Ok((status, answer))) => Err(format!("Kubernetes answered {status}: {}", answer["message"])),
            Ok(Err(error)) => Err(format!("the request to Kubernetes failed: {error}")),
            Err(_) => Err("the request to Kubernetes timed out".to_owned()),
        }
    }
}
