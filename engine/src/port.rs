//! The listening socket for SQL clients. It is closed while no database is served, so that multi-host clients try their next host.
//! It stays open while the engine is paused, because a new client resumes the engine.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use std::time::Instant;

use sextant_node::net;
use sextant_node::net::Acceptor;
use sextant_resources::sync::Mutex;
use tokio::io::ReadBuf;
use tokio::net::{TcpListener, TcpStream};

use crate::auto_pause;
use crate::config::EngineConfig;

/// The maximum number of connections that have sent nothing yet while the engine is paused. The oldest is dropped first.
const SILENT_MAX: usize = 64;

/// The SQL port and its open or closed state.
#[derive(Debug)]
pub(crate) struct Port {
    listen: SocketAddr,
    /// Whether auto-pause is enabled.
    rests: bool,
    state: Mutex<State>,
    /// The time at which a client woke the paused engine. The time is cleared when the engine has resumed.
    woken: Mutex<Option<Instant>>,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Closed,
    /// A server is accepting on the port. This duplicate handle can keep the port open after the server
    /// stops.
    Served(std::net::TcpListener),
    /// The port is open without a server, and these connections are waiting.
    Waiting(std::net::TcpListener, Vec<(TcpStream, SocketAddr)>),
}

impl Port {
    pub(crate) fn new(config: &EngineConfig) -> Port {
        let rests = config.pause_after_s.is_some();
        Port { listen: config.listen, rests, state: Mutex::default(), woken: Mutex::default() }
    }

    /// Checks that the port can be bound.
    pub(crate) async fn check(&self) -> std::io::Result<()> {
        drop(self.bind().await?);
        Ok(())
    }

    async fn bind(&self) -> std::io::Result<TcpListener> {
        Ok(net::bind(self.listen, "SQL clients").await?)
    }

    /// Opens the port. Connections that arrived during a pause are accepted first.
    pub(crate) async fn open(&self) -> std::io::Result<Acceptor> {
        let before = std::mem::take(&mut *self.state.lock());
        let (listener, came) = match before {
            State::Waiting(listener, came) => (listener, came),
            State::Closed | State::Served(_) => {
                drop(before);
                (self.bind().await?.into_std()?, Vec::new())
            }
        };
        if self.rests {
            *self.state.lock() = State::Served(listener.try_clone()?);
        }
        if let Some(woken) = self.woken.lock().take() {
            auto_pause::record_resume(woken);
        }
        Ok(Acceptor::new(TcpListener::from_std(listener)?).with_pending(came))
    }

    /// Keeps the port open after its server stops, so that clients wait.
    pub(crate) fn keep_open(&self) {
        let mut state = self.state.lock();
        *state = match std::mem::take(&mut *state) {
            State::Served(listener) => State::Waiting(listener, Vec::new()),
            other => other,
        };
    }

    /// Closes the port after its server has stopped, so that clients try another host.
    pub(crate) fn close(&self) {
        let mut state = self.state.lock();
        if matches!(*state, State::Served(_)) {
            *state = State::Closed;
        }
    }

    /// Waits until a client sends data, or `is_needed` returns. Connections that send nothing, such as TCP health checks, do not count.
    pub(crate) async fn wait_for_client(&self, is_needed: impl Future<Output = ()>) -> std::io::Result<()> {
        let before = std::mem::take(&mut *self.state.lock());
        let (listener, mut came) = match before {
            State::Served(listener) => (listener, Vec::new()),
            State::Waiting(listener, came) => (listener, came),
            State::Closed => (self.bind().await?.into_std()?, Vec::new()),
        };
        // Restore the state immediately, so that the port stays open if this future is cancelled.
        *self.state.lock() = State::Waiting(listener.try_clone()?, Vec::new());
        let listener = TcpListener::from_std(listener)?;
        tokio::select! {
            () = poll_fn(|cx| poll_client(cx, &listener, &mut came)) => {}
            () = is_needed => {}
        }
        *self.state.lock() = State::Waiting(listener.into_std()?, came);
        *self.woken.lock() = Some(Instant::now());
        Ok(())
    }
}

fn poll_client(
    cx: &mut Context<'_>,
    listener: &TcpListener,
    came: &mut Vec<(TcpStream, SocketAddr)>,
) -> Poll<()> {
    while let Poll::Ready(accepted) = listener.poll_accept(cx) {
        match accepted {
            Ok(one) => came.push(one),
            // Leave errors such as "too many open files" to the server's accept loop.
            Err(_) => return Poll::Ready(()),
        }
        if came.len() > SILENT_MAX {
            came.remove(0);
        }
    }
    let mut has_client = false;
    came.retain(|(stream, _)| {
        let mut byte = [0];
        match stream.poll_peek(cx, &mut ReadBuf::new(&mut byte)) {
            Poll::Ready(Ok(read)) => {
                has_client |= read > 0;
                read > 0
            }
            Poll::Ready(Err(_)) => false,
            Poll::Pending => true,
        }
    });
    if has_client { Poll::Ready(()) } else { Poll::Pending }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use sextant_node::net::AcceptOutcome;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::time::timeout;

    use super::*;

    fn port(rests: bool) -> Port {
        let listen = sextant_node::testing::reserve_address();
        Port { listen, rests, state: Mutex::default(), woken: Mutex::default() }
    }

    #[tokio::test]
    async fn a_client_that_speaks_ends_the_rest_and_is_served_first() {
        let port = port(true);
        drop(port.open().await.expect("opens"));
        let look = TcpStream::connect(port.listen).await.expect("still open");
        drop(look);
        assert!(
            timeout(Duration::from_millis(50), port.wait_for_client(std::future::pending())).await.is_err(),
            "nobody has said anything"
        );
        let mut clients = Vec::new();
        for _ in 0..2 {
            clients.push(TcpStream::connect(port.listen).await.expect("still open"));
        }
        clients[1].write_all(b"hello").await.expect("sent");
        timeout(Duration::from_secs(5), port.wait_for_client(std::future::pending()))
            .await
            .expect("in time")
            .expect("works");
        let mut acceptor = port.open().await.expect("opens");
        for client in &clients {
            let accepted = timeout(Duration::from_secs(5), acceptor.accept()).await.expect("it waits");
            let AcceptOutcome::Connection(mut stream, peer) = accepted.expect("works") else {
                panic!("there are files enough")
            };
            assert_eq!(Some(peer), client.local_addr().ok());
            if Some(peer) == clients[1].local_addr().ok() {
                let mut reported = [0; 5];
                stream.read_exact(&mut reported).await.expect("read");
                assert_eq!(&reported, b"hello");
            }
        }
    }

    #[tokio::test]
    async fn without_a_rest_the_port_closes_with_whoever_serves_it() {
        let port = port(false);
        let acceptor = port.open().await.expect("opens");
        TcpStream::connect(port.listen).await.expect("open");
        drop(acceptor);
        assert!(TcpStream::connect(port.listen).await.is_err());
    }

    #[tokio::test]
    async fn a_port_that_is_closed_takes_nobody() {
        let port = port(true);
        drop(port.open().await.expect("opens"));
        port.close();
        assert!(TcpStream::connect(port.listen).await.is_err());
        port.check().await.expect("free");
    }
}
