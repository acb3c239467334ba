//! A raw client of PostgreSQL's wire protocol. Unlike a driver, it sends exactly the messages of a script,
//! and reports every command tag and transaction status.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::observer::{Response, Status};
use super::script::{Protocol, Request};
use super::statement::{Statement, amounts};

/// How long a client waits for a response. It is three times the router's default `hold_ms`.
const RESPONSE_LIMIT: Duration = Duration::from_secs(30);
/// The pause after each row of a COPY, which lets a fault fall between the rows.
const COPY_PAUSE: Duration = Duration::from_millis(1);
const MESSAGE_BYTES_MAX: usize = 1 << 20;
const BIGINT_OID: u32 = 20;
const STARTUP: &[u8] = b"\0\x03\0\0user\0postgres\0database\0postgres\0\0";

/// The text and name of each Parse message of a request that has not been answered yet.
type Parses = VecDeque<(String, String)>;

pub(super) struct Connection {
    stream: BufReader<TcpStream>,
    out: Vec<u8>,
    /// The names of the statements that ParseComplete has confirmed, by text.
    named: BTreeMap<String, String>,
    names_used: u64,
    unanswered: VecDeque<Parses>,
}

impl Connection {
    /// Logs in on a loopback port. Returns `None` if the router refuses the client or does not respond.
    pub(super) async fn open(port: u16) -> Option<Connection> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.ok()?;
        stream.set_nodelay(true).ok()?;
        let mut connection = Connection {
            stream: BufReader::new(stream),
            out: [&(STARTUP.len() as u32 + 4).to_be_bytes(), STARTUP].concat(),
            named: BTreeMap::new(),
            names_used: 0,
            unanswered: VecDeque::new(),
        };
        connection.flush().await;
        connection.receive(&[], Protocol::Simple).await.0.status.map(|_| connection)
    }

    /// Sends requests in one write. The caller must then `receive` the response to each.
    pub(super) async fn send(&mut self, requests: &[Request], protocol: Protocol) {
        for request in requests {
            let mut parses = Parses::new();
            if protocol == Protocol::Simple {
                let texts: Vec<String> = request.iter().map(Statement::text).collect();
                self.put(b'Q', &[texts.join("; ").as_bytes(), b"\0"]);
            } else {
                request.iter().for_each(|statement| self.put_extended(statement, protocol, &mut parses));
                self.put(b'S', &[]);
            }
            self.unanswered.push_back(parses);
        }
        self.flush().await;
    }

    fn put_extended(&mut self, statement: &Statement, protocol: Protocol, parses: &mut Parses) {
        let (text, parameters) = (statement.template(), statement.parameters());
        let count = (parameters.len() as u16).to_be_bytes();
        let is_named = protocol == Protocol::Named && statement.is_reusable();
        let name = self.named.get(&text).filter(|_| is_named).cloned().unwrap_or_else(|| {
            self.names_used += 1;
            let name = if is_named { format!("s{}", self.names_used) } else { String::new() };
            let types = BIGINT_OID.to_be_bytes().repeat(parameters.len());
            self.put(b'P', &[name.as_bytes(), b"\0", text.as_bytes(), b"\0", &count, &types]);
            parses.push_back((text, name.clone()));
            name
        });
        let mut values = Vec::new();
        for value in parameters.iter().map(i64::to_string) {
            values.extend((value.len() as u32).to_be_bytes());
            values.extend(value.bytes());
        }
        let text_formats = 0u16.to_be_bytes();
        self.put(b'B', &[b"\0", name.as_bytes(), b"\0", &text_formats, &count, &values, &text_formats]);
        if !is_named {
            self.put(b'D', &[b"P\0"]);
        }
        self.put(b'E', &[b"\0", &0u32.to_be_bytes()]);
    }

    /// Reads the response to the oldest request. Also returns the reason if it ended without ReadyForQuery.
    pub(super) async fn receive(
        &mut self,
        request: &[Statement],
        protocol: Protocol,
    ) -> (Response, Option<io::ErrorKind>) {
        let mut response = Response::default();
        let ended = match timeout(RESPONSE_LIMIT, self.read_response(request, protocol, &mut response)).await
        {
            Ok(read) => read.err().map(|error| error.kind()),
            Err(_) => Some(io::ErrorKind::TimedOut),
        };
        (response, ended)
    }

    async fn read_response(
        &mut self,
        request: &[Statement],
        protocol: Protocol,
        response: &mut Response,
    ) -> io::Result<()> {
        let mut parses = self.unanswered.pop_front().unwrap_or_default();
        while response.status.is_none() {
            let (kind, body) = self.read_message().await?;
            let mut fields = body.split('\0');
            match (kind, body.as_str()) {
                (b'1', _) => self.named.extend(parses.pop_front().filter(|(_, name)| !name.is_empty())),
                (b'C', _) => response.tags.extend(fields.next().map(str::to_owned)),
                (b'E', _) => {
                    response.errors.extend(fields.find_map(|f| f.strip_prefix('C')).map(str::to_owned))
                }
                (b'G', _) => self.copy_rows(request.get(response.tags.len()), protocol).await?,
                (b'Z', "I") => response.status = Some(Status::Idle),
                (b'Z', "T") => response.status = Some(Status::InBlock),
                (b'Z', "E") => response.status = Some(Status::Aborted),
                _ => {}
            }
        }
        Ok(())
    }

    async fn copy_rows(&mut self, statement: Option<&Statement>, protocol: Protocol) -> io::Result<()> {
        let Some(Statement::CopyIn(id)) = statement else { return Err(io::ErrorKind::InvalidData.into()) };
        for amount in amounts(*id) {
            self.put(b'd', &[format!("{id}\t{amount}\n").as_bytes()]);
            self.flush().await;
            sleep(COPY_PAUSE).await;
        }
        self.put(b'c', &[]);
        // The server ignores the request's Sync during the COPY, so the client sends another, as libpq does.
        if protocol != Protocol::Simple {
            self.put(b'S', &[]);
        }
        self.flush().await;
        Ok(())
    }

    async fn read_message(&mut self) -> io::Result<(u8, String)> {
        let (kind, length) = (self.stream.read_u8().await?, self.stream.read_u32().await? as usize);
        if !(4..=MESSAGE_BYTES_MAX).contains(&length) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut body = vec![0; length - 4];
        self.stream.read_exact(&mut body).await?;
        Ok((kind, String::from_utf8_lossy(&body).into_owned()))
    }

    fn put(&mut self, kind: u8, parts: &[&[u8]]) {
        let body = parts.concat();
        self.out.push(kind);
        self.out.extend((body.len() as u32 + 4).to_be_bytes());
        self.out.extend(body);
    }

    async fn flush(&mut self) {
        // After a failed write, the next read still finds the router's last error or the end of the stream.
        let _ = self.stream.write_all(&self.out).await;
        self.out.clear();
    }
}
