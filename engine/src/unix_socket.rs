//! The Unix-domain socket for SQL clients. Unlike the TCP port, it is open for as long as the engine runs, because its clients
//! have no other host to try.

use std::convert::Infallible;
use std::fs::Permissions;
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::net::{UnixListener, UnixStream};

use crate::front::EngineStatus;
use crate::server::refuse_local;

/// The pause after a connection could not be accepted.
const RETRY: Duration = Duration::from_millis(100);

/// A listening socket. Its file is removed when it is dropped.
pub(crate) struct UnixSocket {
    listener: UnixListener,
    path: PathBuf,
}

impl UnixSocket {
    /// Listens at `path`, and replaces a socket that a killed server has left there. Every user may connect, as in PostgreSQL.
    pub(crate) async fn bind(path: &Path) -> io::Result<UnixSocket> {
        let bound = async {
            let is_socket = path.symlink_metadata().is_ok_and(|file| file.file_type().is_socket());
            if is_socket
                && UnixStream::connect(path)
                    .await
                    .is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
            {
                std::fs::remove_file(path)?;
            }
            let socket = UnixSocket { listener: UnixListener::bind(path)?, path: path.to_owned() };
            std::fs::set_permissions(path, Permissions::from_mode(0o777))?;
            Ok(socket)
        };
        bound.await.map_err(|error: io::Error| {
            io::Error::new(error.kind(), format!("cannot listen on the socket {}: {error}", path.display()))
        })
    }

    /// Passes each client to the engine's server, whichever that is at the time.
    pub(crate) async fn accept(&self, status: &EngineStatus) -> Infallible {
        loop {
            let accepted = self.listener.accept().await.and_then(|(stream, _)| match status.open_server() {
                Some(server) => server.accept_local(stream),
                None => {
                    tokio::spawn(refuse_local(stream));
                    Ok(())
                }
            });
            if let Err(error) = accepted {
                tracing::warn!("cannot accept a connection: {error}");
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

impl Drop for UnixSocket {
    fn drop(&mut self) {
        // The next start replaces a file that remains.
        let _ = std::fs::remove_file(&self.path);
    }
}
