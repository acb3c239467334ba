//! COPY FROM STDIN.

use postgres_protocol::message::frontend;

use crate::{ClientError, ClientResult, Connection};

impl Connection {
    /// Runs a command that starts to receive data.
    pub async fn start_copy_in(&mut self, command: &str) -> ClientResult<()> {
        self.start_transfer(command, b"G").await
    }

    /// Sends the next data. Fails as soon as the server has refused earlier data, and the connection must then be closed.
    pub async fn send_copy_data(&mut self, data: &[u8]) -> ClientResult<()> {
        frontend::CopyData::new(data)?.write(&mut self.output);
        self.flush().await?;
        tokio::select! {
            biased;
            message = self.receive() => match message? {
                (b'E', body) => Err(ClientError::from_response(&body)),
                _ => Err(ClientError::protocol("an unexpected message interrupted a copy")),
            },
            () = std::future::ready(()) => Ok(()),
        }
    }

    /// Ends the data, and waits until the server has stored it.
    pub async fn finish_copy_in(&mut self) -> ClientResult<()> {
        frontend::copy_done(&mut self.output);
        self.flush().await?;
        self.read_results().await.map(drop)
    }
}
