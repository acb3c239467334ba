//! Blocking clients of the router's web port, and of a process's metrics.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use serde_json::Value;
use tungstenite::Message;

use crate::{DEADLINE, wait_until};

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the port accepts connections");
    stream.set_nodelay(true).and_then(|()| stream.set_read_timeout(Some(DEADLINE))).expect("socket options");
    stream
}

/// A kept HTTP connection.
pub struct Http(BufReader<TcpStream>);

impl Http {
    #[must_use]
    pub fn connect(address: SocketAddr) -> Http {
        Http(BufReader::new(connect(address)))
    }

    /// Returns the status and the body of the response to a request that starts with `line`, such as `GET /`.
    pub fn request(&mut self, line: &str, headers: &[(&str, &str)], body: &str) -> (u16, String) {
        let mut request = format!("{line} HTTP/1.1\r\nhost: localhost\r\ncontent-length: {}\r\n", body.len());
        request.extend(headers.iter().flat_map(|(name, value)| [name, ": ", value, "\r\n"]));
        request.extend(["\r\n", body]);
        self.0.get_mut().write_all(request.as_bytes()).expect("the server reads");
        let status = self.line().split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
        let mut length = None;
        while let Some((name, value)) = self.line().split_once(": ") {
            length = length.or(value.parse().ok().filter(|_| name.eq_ignore_ascii_case("content-length")));
        }
        let mut body = Vec::new();
        loop {
            let part = length.unwrap_or_else(|| u64::from_str_radix(&self.line(), 16).expect("a chunk"));
            self.0.by_ref().take(part).read_to_end(&mut body).expect("a body");
            if length.is_some() || self.line().is_empty() && part == 0 {
                return (status, String::from_utf8(body).expect("text"));
            }
        }
    }

    /// Sends SQL as the driver does, with rows as arrays.
    pub fn sql(&mut self, url: &str, headers: &[(&str, &str)], body: &Value) -> (u16, Value) {
        let own =
            [("neon-connection-string", url), ("neon-raw-text-output", "true"), ("neon-array-mode", "true")];
        let (status, text) = self.request("POST /sql", &[&own, headers].concat(), &body.to_string());
        (status, serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error} in {text:.200}")))
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).expect("a response");
        line.trim_end().to_owned()
    }
}

/// Returns the sum of a process's series whose name and labels start with `series`.
#[must_use]
pub fn metric(http: SocketAddr, series: &str) -> f64 {
    let (_, text) = Http::connect(http).request("GET /metrics", &[], "");
    let lines = text.lines().filter(|line| line.starts_with(series));
    lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

/// Waits until a router has measured the lag of this many replicas. Before that, it sends all reads to the writer.
pub fn wait_for_replicas(http: SocketAddr, count: usize) {
    wait_until("the router knows its replicas", || {
        let (_, text) = Http::connect(http).request("GET /health", &[], "");
        let health: Value = serde_json::from_str(&text).unwrap_or_default();
        let listed = health["detail"]["replicas"].as_array().into_iter().flatten();
        listed.filter(|replica| replica["lag_ms"].is_number()).count() >= count
    });
}

/// A WebSocket as a stream of bytes. It cuts what is written into frames of changing sizes.
pub struct WebSocket {
    socket: tungstenite::WebSocket<TcpStream>,
    received: io::Cursor<Vec<u8>>,
    frames: usize,
}

impl WebSocket {
    #[must_use]
    pub fn connect(address: SocketAddr) -> WebSocket {
        let (socket, _) =
            tungstenite::client(format!("ws://{address}/v2"), connect(address)).expect("an upgrade");
        WebSocket { socket, received: io::Cursor::default(), frames: 0 }
    }
}

impl Read for WebSocket {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.received.fill_buf()?.is_empty() {
            match self.socket.read().map_err(io::Error::other)? {
                Message::Binary(bytes) => self.received = io::Cursor::new(bytes.into()),
                Message::Close(_) => return Ok(0),
                _ => {}
            }
        }
        self.received.read(into)
    }
}

impl Write for WebSocket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.frames += 1;
        let len = bytes.len().min([3, 100, 200, 1, 70_000][self.frames % 5]);
        self.socket.send(Message::binary(bytes[..len].to_vec())).map_err(io::Error::other)?;
        Ok(len)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
