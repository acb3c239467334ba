//! Notices that routers or replicas have gone. The metadata does not say which should run, so only those
//! that this process has seen are missed.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use sextant_health::facts::Absences;
use sextant_meta::MetaClient;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::TIMEOUT;
use crate::managed::router_address;

/// How long a volume's last replica is missed. It may have been stopped on purpose.
const REPLICA_MISSED: Duration = Duration::from_secs(3600);
/// The most volumes that are named, so that they fit into a request to the metadata group.
const VOLUMES_MAX: usize = 16;

/// What has been seen, each with the time since which it is absent, if it is.
#[derive(Default)]
pub(super) struct AbsenceWatch {
    router: Option<(String, Option<Instant>)>,
    replicas: BTreeMap<String, Option<Instant>>,
}

impl AbsenceWatch {
    /// Probes the address that the controller gives to clients.
    pub(super) async fn probe_router(&mut self, client: &MetaClient) {
        let Ok(reply) = client.poll_managed_volumes(None, None).await else { return };
        let address = reply.controller.and_then(|controller| router_address(&controller.url));
        self.router.take_if(|(known, _)| address.as_ref().is_some_and(|address| *address != *known));
        let Some(address) = address.or_else(|| Some(self.router.as_ref()?.0.clone())) else { return };
        let asked = Instant::now();
        if matches!(timeout(TIMEOUT, probe(&address)).await, Ok(Ok(()))) {
            self.router = Some((address, None));
        } else if let Some((_, since)) = &mut self.router {
            since.get_or_insert(asked);
        }
    }

    /// Notes for each volume with a writer whether it has a replica.
    pub(super) fn note_replicas(&mut self, has_replica: &BTreeMap<String, bool>) {
        self.replicas.retain(|name, since| {
            has_replica.contains_key(name)
                && since.get_or_insert_with(Instant::now).elapsed() < REPLICA_MISSED
        });
        let present = has_replica.iter().filter(|(_, has)| **has);
        self.replicas.extend(present.map(|(name, _)| (name.clone(), None)));
    }

    pub(super) fn absences(&self) -> Absences {
        let absent = |name: &str, since: Option<Instant>| Some((name.to_owned(), since?.elapsed().as_secs()));
        let replicas = self.replicas.iter().filter_map(|(name, since)| absent(name, *since));
        Absences {
            router_s: self.router.as_ref().and_then(|(address, since)| absent(address, *since)),
            replicas_s: replicas.take(VOLUMES_MAX).collect(),
        }
    }
}

/// Waits until the router closes an empty connection, which a frozen one does not. Any request could wake a
/// paused engine.
async fn probe(address: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    // A socket can connect to itself if nothing listens on a local port.
    if stream.local_addr()? == stream.peer_addr()? {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    stream.shutdown().await?;
    match stream.read_u8().await {
        Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error),
        _ => Ok(()),
    }
}
