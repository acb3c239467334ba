//! Statements whose future may be dropped, after which the server's work is cancelled and the connection used again.

use std::net::SocketAddr;
use std::time::Duration;

use postgres_protocol::message::frontend;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UnixStream};

use crate::connection::Socket;
use crate::cursor::Cursor;
use crate::{ClientError, ClientResult, Connection, Row};

const CANCEL_REQUEST_CODE: u32 = 80_877_102;
/// How often a statement is cancelled again. A request that arrives before the statement has no effect.
const CANCEL_INTERVAL: Duration = Duration::from_millis(500);

/// The address of a connection's server.
#[derive(Debug, Clone)]
pub(crate) enum Peer {
    Tcp(SocketAddr),
    Unix(String),
}

/// The result of one statement.
#[derive(Debug, Default)]
pub struct StatementResult {
    pub rows: Vec<Row>,
    /// The number in the command tag, or 0.
    pub count: u64,
}

impl Connection {
    /// Whether the server asked for the password at login.
    pub fn used_password(&self) -> bool {
        self.used_password
    }

    /// Whether a statement has failed in the open transaction, so that COMMIT would roll it back.
    pub fn is_in_failed_transaction(&self) -> bool {
        self.status == Some(b'E')
    }

    /// Runs one or more statements, and returns the result of each. If the future is dropped, the caller must call
    /// [`Connection::cancel_abandoned`] before anything else.
    pub async fn execute(&mut self, sql: &str) -> ClientResult<Vec<StatementResult>> {
        frontend::query(sql, &mut self.output)?;
        self.status = None;
        self.flush().await?;
        let (mut results, mut rows, mut failure) = (Vec::new(), Vec::new(), None);
        loop {
            match self.receive().await {
                Ok((b'D', body)) => rows.push(Row::parse(&body)?),
                Ok((b'C', body)) => {
                    let count = Cursor(&body).string()?.rsplit(' ').next().and_then(|word| word.parse().ok());
                    results
                        .push(StatementResult { rows: std::mem::take(&mut rows), count: count.unwrap_or(0) });
                }
                Ok((b'E', body)) => _ = failure.get_or_insert(ClientError::from_response(&body)),
                Ok((b'Z', _)) => return failure.map_or(Ok(results), Err),
                Ok(_) => {}
                Err(error) => return Err(failure.unwrap_or(error)),
            }
        }
    }

    /// Whether the server has yet to finish what [`Connection::execute`] sent. After an error of that call, this
    /// means that the connection is broken.
    pub fn is_busy(&self) -> bool {
        self.status.is_none()
    }

    /// Cancels the statement of a dropped [`Connection::execute`], if any, and discards its results. This is
    /// cancel-safe, and has no time limit.
    pub async fn cancel_abandoned(&mut self) -> ClientResult<()> {
        while self.is_busy() {
            self.flush().await?;
            self.send_cancel_request().await?;
            let discard = async {
                while self.receive().await?.0 != b'Z' {}
                ClientResult::Ok(())
            };
            tokio::time::timeout(CANCEL_INTERVAL, discard).await.unwrap_or(Ok(()))?;
        }
        Ok(())
    }

    async fn send_cancel_request(&self) -> ClientResult<()> {
        let mut socket: Box<dyn Socket> = match &self.peer {
            Some(Peer::Tcp(address)) => Box::new(TcpStream::connect(address).await?),
            Some(Peer::Unix(path)) => Box::new(UnixStream::connect(path).await?),
            None => return Err(ClientError::Closed),
        };
        let length = 8 + self.cancel_key.len() as u32;
        socket
            .write_all(
                &[&length.to_be_bytes()[..], &CANCEL_REQUEST_CODE.to_be_bytes()[..], &self.cancel_key[..]]
                    .concat(),
            )
            .await?;
        // The server closes the socket once it has acted, so that the request cannot hit a later statement.
        let _ = socket.read_u8().await;
        Ok(())
    }
}
