//! Probes whether a PostgreSQL server answers at an address. The probe also wakes a paused engine.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, ToSocketAddrs};

use crate::net::NetError;

/// The length and code of PostgreSQL's GSSENCRequest. A server with TLS would log an abandoned SSLRequest as a failed handshake.
const GSSENC_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x30];

/// Sends a GSSENCRequest and waits up to `within` for the response.
///
/// # Errors
/// The connection fails, or the server does not respond in time.
pub async fn probe(address: impl ToSocketAddrs, within: Duration) -> Result<(), NetError> {
    let asked = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(&GSSENC_REQUEST).await?;
        stream.read_u8().await
    };
    tokio::time::timeout(within, asked).await.map_err(|_| NetError::TimedOut { after: within })??;
    Ok(())
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `probe`")]
pub use self::probe as ask;

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn only_an_answer_counts() {
        let listener = TcpListener::bind(crate::testing::reserve_address()).await.expect("free");
        let address = listener.local_addr().expect("bound");
        let silent = probe(address, Duration::from_millis(50)).await;
        assert!(matches!(silent, Err(NetError::TimedOut { .. })), "{silent:?}");
        drop(listener.accept().await.expect("the silent one's"));
        let answers = async {
            let (mut client, _) = listener.accept().await.expect("comes");
            let mut request = [0; 8];
            client.read_exact(&mut request).await.expect("whole");
            assert_eq!(i32::from_be_bytes([request[4], request[5], request[6], request[7]]), 80_877_104);
            client.write_u8(b'N').await.expect("sent");
        };
        let (asked, ()) = tokio::join!(probe(address, Duration::from_secs(5)), answers);
        asked.expect("answered");
        drop(listener);
        assert!(matches!(probe(address, Duration::from_secs(5)).await, Err(NetError::Io(_))));
    }
}
