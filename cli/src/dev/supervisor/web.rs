//! Serves SQL over HTTP and WebSocket for a development cluster, which need not have a router.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use sextant_node::cluster_transport::{CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE};
use sextant_router::TlsFiles;
use tokio::task::JoinSet;

use super::{Supervisor, print_line};
use crate::cluster_file::Role;

/// The port, and the task that serves it until this is dropped.
pub(super) struct WebPort {
    pub(super) address: SocketAddr,
    /// Lets the supervisor stop listening at once, which ending the task does only later.
    listener: TcpListener,
    _task: JoinSet<()>,
}

impl Drop for WebPort {
    fn drop(&mut self) {
        use std::os::fd::AsRawFd;
        // SAFETY: the descriptor is open, because `self` owns it.
        unsafe { libc::shutdown(self.listener.as_raw_fd(), libc::SHUT_RDWR) };
    }
}

impl Supervisor<'_> {
    /// Opens the layout's web port, or any free one if that `is_taken` or in use.
    pub(super) fn start_web(&mut self, is_taken: bool) {
        self.web = None;
        match self.open_web(is_taken) {
            Ok(web) => self.web = Some(web),
            Err(error) => print_line(&format!("cannot serve SQL over HTTP: {error}")),
        }
    }

    fn open_web(&self, is_taken: bool) -> std::io::Result<WebPort> {
        let usual = (!is_taken).then(|| TcpListener::bind(self.layout.web()).ok()).flatten();
        let listener = usual.map_or_else(|| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)), Ok)?;
        listener.set_nonblocking(true)?;
        let served = tokio::net::TcpListener::from_std(listener.try_clone()?)?;
        let meta = self.layout.of(Role::Meta).map(|member| member.address).collect();
        let tls = self.layout.tls_dir.as_ref().map(|dir| TlsFiles {
            certificate: dir.join(CERTIFICATE_FILE),
            key: dir.join(PRIVATE_KEY_FILE),
            engine_authorities: Some(dir.join(CA_FILE)),
        });
        let (origins, mut task) = (self.wishes.web_origins.clone(), JoinSet::new());
        task.spawn(async move {
            if let Err(error) = sextant_router::serve_web(served, meta, tls, origins).await {
                print_line(&format!("cannot serve SQL over HTTP: {error}"));
            }
        });
        Ok(WebPort { address: listener.local_addr()?, listener, _task: task })
    }

    pub(super) fn web_url(&self) -> Option<String> {
        self.web.as_ref().map(|web| format!("http://{}/sql", web.address))
    }
}
