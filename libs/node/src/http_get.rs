//! The HTTP client for reading another process's `/health` and `/metrics` and for changing its settings. It uses one
//! connection per request.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cluster_transport;

/// The maximum size of a response, in bytes. A writer's `/health` takes about 8 MB at 13,000 protection groups.
const ANSWER_BYTES_MAX: usize = 64 << 20;

/// Fetches `/health` from `host:port`, regardless of the status code. The error explains why there is no usable response.
pub async fn health(address: &str, max_wait: Duration) -> Result<serde_json::Value, String> {
    get_json(address, "/health", max_wait).await
}

/// Fetches the JSON at `path`, regardless of the status code.
pub async fn get_json(address: &str, path: &str, max_wait: Duration) -> Result<serde_json::Value, String> {
    parse(&body(TcpStream::connect(address), address, path, None, max_wait).await?)
}

/// Fetches JSON from a protected endpoint ([`crate::access`]), using the cluster certificate and the token if there is one.
pub async fn get_json_authenticated(
    address: &str,
    path: &str,
    token: Option<&str>,
    max_wait: Duration,
) -> Result<serde_json::Value, String> {
    parse(&body(cluster_transport::connect(address), address, path, token, max_wait).await?)
}

/// Posts JSON to a protected endpoint and returns the response.
pub async fn post_json(
    address: &str,
    path: &str,
    token: Option<&str>,
    json: &serde_json::Value,
    max_wait: Duration,
) -> Result<serde_json::Value, String> {
    let post = request(address, path, token, Some(json))?;
    parse(&exchange(cluster_transport::connect(address), post, max_wait).await?)
}

fn parse(body: &str) -> Result<serde_json::Value, String> {
    serde_json::from_str(body).map_err(|error| format!("the response is not JSON: {error}"))
}

/// Fetches `/metrics` from `host:port`.
pub async fn metrics(address: &str, max_wait: Duration) -> Result<String, String> {
    body(TcpStream::connect(address), address, "/metrics", None, max_wait).await
}

/// Fetches the value of one series, written as `name{label="value"}`, from `/metrics` at `host:port`. Returns `None` if the
/// process has no such series yet.
pub async fn metric(address: &str, series: &str, max_wait: Duration) -> Result<Option<f64>, String> {
    let body = metrics(address, max_wait).await?;
    let value = |line: &str| line.strip_prefix(series)?.strip_prefix(' ')?.trim().parse().ok();
    Ok(body.lines().find_map(value))
}

async fn body<S: AsyncRead + AsyncWrite + Unpin>(
    connecting: impl Future<Output = io::Result<S>>,
    address: &str,
    path: &str,
    token: Option<&str>,
    max_wait: Duration,
) -> Result<String, String> {
    exchange(connecting, request(address, path, token, None)?, max_wait).await
}

/// Builds a GET request, or a POST request if there is `json` to send.
fn request(
    address: &str,
    path: &str,
    token: Option<&str>,
    json: Option<&serde_json::Value>,
) -> Result<Request<Full<Bytes>>, String> {
    let mut head = match json {
        Some(_) => Request::post(path).header(header::CONTENT_TYPE, "application/json"),
        None => Request::get(path),
    };
    if let Some(token) = token {
        head = head.header(header::AUTHORIZATION, format!("Bearer {token}"));
    }
    head.header(header::HOST, address)
        .header(header::CONNECTION, "close")
        .body(json.map(ToString::to_string).unwrap_or_default().into())
        .map_err(|error| format!("the address, the path or the token is invalid in HTTP: {error}"))
}

/// Sends one request on a new connection, and returns the response body.
async fn exchange<S: AsyncRead + AsyncWrite + Unpin>(
    connecting: impl Future<Output = io::Result<S>>,
    request: Request<Full<Bytes>>,
    max_wait: Duration,
) -> Result<String, String> {
    let ask = async {
        let stream = connecting.await.map_err(|error| error.to_string())?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|error| describe(&error))?;
        let answer = async {
            let response = sender.send_request(request).await.map_err(|error| describe(&error))?;
            let body = Limited::new(response.into_body(), ANSWER_BYTES_MAX).collect().await;
            let body = body.map_err(|error| describe(&*error))?.to_bytes();
            String::from_utf8(body.into()).map_err(|_| "the response is not UTF-8".to_owned())
        };
        // The connection has no task of its own, so a timeout closes it. Its errors also fail the request.
        let drive = async {
            drop(connection.await);
            std::future::pending().await
        };
        tokio::select! {
            biased;
            answer = answer => answer,
            never = drive => never,
        }
    };
    timeout(max_wait, Box::pin(ask)).await.map_err(|_| format!("no answer within {max_wait:?}"))?
}

/// Returns an error's message with those of its causes, which hyper's own messages omit.
fn describe(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `get_json`")]
pub use self::get_json as json;
#[deprecated(since = "0.3.0", note = "renamed to `get_json_authenticated`")]
pub use self::get_json_authenticated as private;
#[deprecated(since = "0.3.0", note = "renamed to `post_json`")]
pub use self::post_json as send;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::{self, Health};

    #[tokio::test]
    async fn a_process_of_ours_is_understood() {
        let addr = crate::testing::reserve_address();
        let counter = prometheus::register_int_counter!("http_get_test_total", "Of this test").expect("new");
        counter.inc_by(7);
        let detail = serde_json::json!({ "vdl": 42 });
        http::serve(addr, move || Health { ok: false, detail: detail.clone() }).await.expect("serves");
        let (addr, max_wait) = (addr.to_string(), Duration::from_secs(5));
        let seen = health(&addr, max_wait).await.expect("answers");
        assert_eq!(seen["detail"]["vdl"], 42);
        assert_eq!(seen["ok"], false);
        assert_eq!(metric(&addr, "http_get_test_total", max_wait).await, Ok(Some(7.0)));
        assert_eq!(metric(&addr, "http_get_test", max_wait).await, Ok(None));
    }

    /// Returns the result of fetching metrics from a server that sends `response` and closes the connection.
    async fn fetch_from(response: &'static str) -> Result<String, String> {
        use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = listener.local_addr().expect("address").to_string();
        let serve = async {
            let mut lines = BufReader::new(listener.accept().await.expect("a client").0).lines();
            while lines.next_line().await.expect("a request").is_some_and(|line| !line.is_empty()) {}
            lines.get_mut().write_all(response.as_bytes()).await.expect("sent");
        };
        tokio::join!(metrics(&addr, Duration::from_secs(60)), serve).0
    }

    #[tokio::test]
    async fn only_a_whole_body_is_accepted() {
        for whole in [
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nup\r\n3\r\n 12\r\n0\r\n\r\n",
            "HTTP/1.0 200 OK\r\n\r\nup 12",
        ] {
            assert_eq!(fetch_from(whole).await.as_deref(), Ok("up 12"), "{whole}");
        }
        for broken in ["HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nup 1", "up 12\r\n\r\n", ""] {
            let error = fetch_from(broken).await.expect_err(broken);
            assert!(!error.contains("no answer"), "{broken}: {error}");
        }
    }

    #[test]
    fn a_token_cannot_add_a_header() {
        assert!(request("localhost:1", "/config", Some("secret\r\nX-Other: 1"), None).is_err());
    }

    #[tokio::test]
    async fn silence_is_reported_in_time() {
        let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = silent.local_addr().expect("address").to_string();
        let error = health(&addr, Duration::from_millis(50)).await.expect_err("silent");
        assert!(error.contains("no answer"), "{error}");
    }
}
