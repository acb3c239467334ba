//! An open connection: message framing, simple queries and COPY TO.

use bytes::{Bytes, BytesMut};
use postgres_protocol::message::frontend;
use sextant_pgwire::frame::{self, Frame};
use sextant_redo::Lsn;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::cursor::{Cursor, utf8};
use crate::statements::Peer;
use crate::{ClientError, ClientResult};

/// The longest message that PostgreSQL can send.
const MESSAGE_BYTES_MAX: usize = 1 << 30;
/// The free space that the input buffer has before each read.
const READ_BYTES: usize = 128 << 10;

pub(crate) trait Socket: AsyncRead + AsyncWrite + Unpin + Send + Sync + 'static {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + Sync + 'static> Socket for T {}

/// A connection to PostgreSQL or Sextant.
pub struct Connection {
    socket: Box<dyn Socket>,
    input: BytesMut,
    pub(crate) output: BytesMut,
    /// The hash of the server's certificate, if the connection is encrypted.
    pub(crate) channel_binding: Option<Vec<u8>>,
    major_version: u32,
    /// The server's address, and the body of its BackendKeyData. A CancelRequest needs both.
    pub(crate) peer: Option<Peer>,
    pub(crate) cancel_key: Bytes,
    pub(crate) used_password: bool,
    /// The transaction status of the last ReadyForQuery, or `None` while [`Connection::execute`] awaits the next.
    pub(crate) status: Option<u8>,
}

/// A result row in text format.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Row(Vec<Option<String>>);

impl Row {
    /// Returns column `n`, or `None` if it is NULL.
    pub fn get(&self, n: usize) -> Option<&str> {
        self.0.get(n)?.as_deref()
    }

    /// Returns column `n`, or an empty string if it is NULL.
    pub fn text(&self, n: usize) -> &str {
        self.get(n).unwrap_or_default()
    }

    pub fn flag(&self, n: usize) -> bool {
        self.get(n) == Some("t")
    }

    pub fn lsn(&self, n: usize) -> ClientResult<Lsn> {
        let lsn = sextant_values::lsn::parse_lsn(self.text(n));
        lsn.map(Lsn)
            .ok_or_else(|| ClientError::protocol(format!("\"{}\" is not a log position", self.text(n))))
    }

    pub(crate) fn parse(body: &[u8]) -> ClientResult<Row> {
        let mut fields = Cursor(body);
        let count = fields.u16()?;
        let value = |_| match fields.u32()? {
            u32::MAX => Ok(None),
            length => Ok(Some(utf8(fields.bytes(length as usize)?)?.to_owned())),
        };
        (0..count).map(value).collect::<ClientResult<_>>().map(Row)
    }
}

impl Connection {
    pub(crate) fn new(socket: impl Socket, channel_binding: Option<Vec<u8>>) -> Connection {
        Connection {
            socket: Box::new(socket),
            input: BytesMut::new(),
            output: BytesMut::new(),
            channel_binding,
            major_version: 0,
            peer: None,
            cancel_key: Bytes::new(),
            used_password: false,
            status: None,
        }
    }

    /// Returns the server's major version, such as 15.
    pub fn major_version(&self) -> u32 {
        self.major_version
    }

    /// Runs one or more statements, and returns the rows of all of them.
    pub async fn query(&mut self, sql: &str) -> ClientResult<Vec<Row>> {
        frontend::query(sql, &mut self.output)?;
        self.flush().await?;
        self.read_results().await
    }

    /// Runs a query and returns its first row.
    pub async fn query_row(&mut self, sql: &str) -> ClientResult<Row> {
        self.query(sql)
            .await?
            .into_iter()
            .next()
            .ok_or_else(|| ClientError::protocol("a query returned no row"))
    }

    /// Runs a query and returns the first column of its first row.
    pub async fn query_value(&mut self, sql: &str) -> ClientResult<String> {
        Ok(self.query_row(sql).await?.text(0).to_owned())
    }

    /// Runs a command that starts to send data, which [`Connection::copy_data`] returns.
    pub async fn start_copy(&mut self, command: &str) -> ClientResult<()> {
        self.start_transfer(command, b"HW").await
    }

    /// Runs a command whose first response must have one of the types in `expected`.
    pub(crate) async fn start_transfer(&mut self, command: &str, expected: &[u8]) -> ClientResult<()> {
        frontend::query(command, &mut self.output)?;
        self.flush().await?;
        match self.receive().await? {
            (tag, _) if expected.contains(&tag) => Ok(()),
            (b'E', body) => {
                // After a fatal error, no ReadyForQuery follows.
                let _ = self.read_results().await;
                Err(ClientError::from_response(&body))
            }
            _ => Err(ClientError::protocol("a command did not start to transfer data")),
        }
    }

    /// Returns the next data of a copy, or `None` after the last.
    pub async fn copy_data(&mut self) -> ClientResult<Option<Bytes>> {
        match self.receive().await? {
            (b'd', data) => Ok(Some(data)),
            (b'c', _) => self.read_results().await.map(|_| None),
            (b'E', body) => Err(ClientError::from_response(&body)),
            _ => Err(ClientError::protocol("an unexpected message interrupted a copy")),
        }
    }

    /// Ends the session in an orderly way, so that the server logs no lost connection.
    pub async fn close(mut self) {
        frontend::terminate(&mut self.output);
        // The server may be gone already.
        let _ = self.flush().await;
    }

    /// Reads up to ReadyForQuery, and returns the rows or the first error.
    pub(crate) async fn read_results(&mut self) -> ClientResult<Vec<Row>> {
        let (mut rows, mut failure) = (Vec::new(), None);
        loop {
            match self.receive().await {
                Ok((b'D', body)) => rows.push(Row::parse(&body)?),
                Ok((b'E', body)) => _ = failure.get_or_insert(ClientError::from_response(&body)),
                Ok((b'Z', _)) => return failure.map_or(Ok(rows), Err),
                Ok(_) => {}
                Err(error) => return Err(failure.unwrap_or(error)),
            }
        }
    }

    pub(crate) async fn flush(&mut self) -> ClientResult<()> {
        self.socket.write_all_buf(&mut self.output).await?;
        Ok(self.socket.flush().await?)
    }

    /// Returns the type and the body of the next message, skipping asynchronous ones. This is cancel-safe.
    pub(crate) async fn receive(&mut self) -> ClientResult<(u8, Bytes)> {
        loop {
            if let Some(message) = self.take_buffered()? {
                return Ok(message);
            }
            self.input.reserve(READ_BYTES);
            if self.socket.read_buf(&mut self.input).await? == 0 {
                return Err(ClientError::Closed);
            }
        }
    }

    /// Like `receive`, but returns `None` instead of reading from the socket.
    pub(crate) fn take_buffered(&mut self) -> ClientResult<Option<(u8, Bytes)>> {
        let invalid = |_| ClientError::protocol("a message has an impossible length");
        while let Some(Frame { tag, body }) =
            frame::split(&mut self.input, MESSAGE_BYTES_MAX).map_err(invalid)?
        {
            match tag {
                b'S' => self.record_parameter(&body),
                b'K' => self.cancel_key = body,
                b'N' | b'A' => {}
                b'Z' => {
                    self.status = Some(body.first().copied().unwrap_or_default());
                    return Ok(Some((tag, body)));
                }
                _ => return Ok(Some((tag, body))),
            }
        }
        Ok(None)
    }

    fn record_parameter(&mut self, body: &[u8]) {
        let mut fields = Cursor(body);
        if let (Ok("server_version"), Ok(version)) = (fields.string(), fields.string()) {
            self.major_version = version
                .split(|c: char| !c.is_ascii_digit())
                .next()
                .and_then(|major| major.parse().ok())
                .unwrap_or(0);
        }
    }
}
