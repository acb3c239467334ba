//! A minimal HTTP client for reading another process's `/health` and `/metrics` and for changing its settings. It uses one
//! connection per request.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::cluster_transport;

/// The maximum size of a response, in bytes. A writer's `/health` takes about 8 MB at 13,000 protection groups.
const ANSWER_BYTES_MAX: u64 = 64 << 20;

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
    let json = json.to_string();
    let head = format!(
        "POST {path} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {}\r\n",
        json.len()
    );
    parse(&exchange(cluster_transport::connect(address), address, (&head, &json), token, max_wait).await?)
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
    let head = format!("GET {path} HTTP/1.0\r\n");
    exchange(connecting, address, (&head, ""), token, max_wait).await
}

/// Sends one request and returns the response body. It uses HTTP/1.0, so that the body is not chunked and ends with the
/// connection.
async fn exchange<S: AsyncRead + AsyncWrite + Unpin>(
    connecting: impl Future<Output = io::Result<S>>,
    address: &str,
    (head, sent): (&str, &str),
    token: Option<&str>,
    max_wait: Duration,
) -> Result<String, String> {
    let token = token.map(|token| format!("Authorization: Bearer {token}\r\n")).unwrap_or_default();
    let request = format!("{head}Host: {address}\r\n{token}\r\n{sent}");
    let get = async {
        let mut stream = connecting.await?;
        stream.write_all(request.as_bytes()).await?;
        let mut answer = String::new();
        stream.take(ANSWER_BYTES_MAX).read_to_string(&mut answer).await?;
        io::Result::Ok(answer)
    };
    let answer = timeout(max_wait, get).await.map_err(|_| format!("no answer within {max_wait:?}"))?;
    let answer = answer.map_err(|error| error.to_string())?;
    let (_, body) = answer.split_once("\r\n\r\n").ok_or("the response is not HTTP")?;
    Ok(body.to_owned())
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

    #[tokio::test]
    async fn silence_is_reported_in_time() {
        let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let addr = silent.local_addr().expect("address").to_string();
        let error = health(&addr, Duration::from_millis(50)).await.expect_err("silent");
        assert!(error.contains("no answer"), "{error}");
    }
}
