//! Tests running out of file descriptors. The test has its own binary, because the limit is process-wide.

use std::time::Duration;

use sextant_node::net::{self, AcceptOutcome, Acceptor};
use sextant_node::open_files;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Lowers the soft limit to `files`.
fn allow(files: u64) {
    let limit = libc::rlimit { rlim_cur: files, rlim_max: 4096.max(files) };
    // SAFETY: reads the structure, which outlives the call.
    assert_eq!(unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &limit) }, 0);
}

#[tokio::test]
async fn clients_beyond_the_limit_are_refused_at_once_and_served_when_others_left() {
    let listener = net::bind("127.0.0.1:0".parse().expect("address"), "a test").await.expect("free");
    let addr = listener.local_addr().expect("bound");
    let mut acceptor = Acceptor::new(listener);
    allow(40);
    assert_eq!(open_files::limit(), 40);
    let (mut served, mut halves, mut refused) = (Vec::new(), Vec::new(), 0);
    // Each connection uses two descriptors, because both of its ends are in this process.
    while refused < 3 {
        let Ok(client) = TcpStream::connect(addr).await else {
            // No descriptor is left for the client's socket either. Free one, which is not enough for both ends of a connection.
            let (client, _) = served.pop().expect("some were served");
            halves.push(client);
            continue;
        };
        match timeout(Duration::from_secs(5), acceptor.accept()).await.expect("in time").expect("accepted") {
            AcceptOutcome::Connection(server, _) => served.push((client, server)),
            AcceptOutcome::TooMany(server, _) => {
                drop(server);
                let mut client = client;
                let read = timeout(Duration::from_secs(5), client.read(&mut [0])).await;
                assert_eq!(read.expect("closed at once").expect("in order"), 0);
                refused += 1;
            }
        }
    }
    served.truncate(5);
    halves.clear();
    let _client = TcpStream::connect(addr).await.expect("connects");
    assert!(matches!(acceptor.accept().await.expect("accepted"), AcceptOutcome::Connection(..)));
}
