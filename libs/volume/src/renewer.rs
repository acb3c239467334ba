//! Renews the writer's lease on a dedicated thread and connection, so that a busy driver does not lose it.
//!
//! The lease does not fence: while the metadata service is unavailable the writer continues, because storage still accepts its
//! epoch.
//!
//! Invariant: a hung driver loses its lease. Renewals stop when the driver has not run for [`DRIVER_HUNG`].

use std::sync::Arc;
use std::time::Duration;

use sextant_meta::MetaError;
use sextant_redo::{VolumeEpoch, VolumeId};
use sextant_volume_interface::Lease;
use tokio::sync::{oneshot, watch};

use crate::VolumeError;
use crate::directory::{Instance, MetadataService, from_meta};
use crate::hand_over::HandOver;
use crate::host::{Host, Moment, TokioHost};

/// The number of renewals per lease period, so that some may be late.
const RENEWALS: u32 = 3;
/// The lease length is divided by this to get the pause after a failed renewal.
const PAUSE: u32 = 10;
/// The minimum pause between renewals.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// A driver that has not run for this long is considered hung.
const DRIVER_HUNG: Duration = Duration::from_secs(10);

/// The driver's heartbeat to the renewer.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct DriverHeartbeat {
    /// The most recently granted epoch.
    pub(crate) epoch: VolumeEpoch,
    /// Whether the driver is itself requesting the next epoch. A `Fenced` reply to a renewal then does not
    /// mean that the volume is lost.
    pub(crate) reopens: bool,
    /// When the driver last ran.
    pub(crate) at: Moment,
}

impl DriverHeartbeat {
    fn has_left(&self, epoch: VolumeEpoch) -> bool {
        self.reopens || self.epoch != epoch
    }
}

/// The task that renews a writer's lease.
#[derive(Clone)]
pub(crate) struct Renewer {
    pub(crate) volume: VolumeId,
    pub(crate) instance: Instance,
    pub(crate) lease: Arc<Lease>,
    pub(crate) hand_over: Arc<HandOver>,
    pub(crate) driver: watch::Receiver<DriverHeartbeat>,
    /// When the grant was requested, and the length of its lease.
    pub(crate) granted: (Moment, Duration),
}

impl Renewer {
    /// Renews the lease until the writer is fenced or the volume is dropped, and returns that error. Dropping the future stops the
    /// renewals.
    pub(crate) async fn run(self, host: &dyn Host, directory: &dyn MetadataService) -> VolumeError {
        if let Some(apart) = directory.for_lease_thread() {
            match self.clone().spawn(apart) {
                Ok(ended) => {
                    if let Ok(error) = ended.await {
                        return error;
                    }
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot start the lease renewal thread; the driver's thread renews the lease instead")
                }
            }
        }
        self.renew(host, directory).await
    }

    fn spawn(
        self,
        directory: Box<dyn MetadataService + Send>,
    ) -> std::io::Result<oneshot::Receiver<VolumeError>> {
        let (mut tell, ended) = oneshot::channel();
        std::thread::Builder::new().name("lease".to_owned()).spawn(move || {
            // If the runtime cannot be created, the thread exits and drops the sender. The driver then renews
            // the lease itself.
            let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else {
                return;
            };
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    () = tell.closed() => {}
                    error = self.renew(&TokioHost, &*directory) => drop(tell.send(error)),
                }
            });
        })?;
        Ok(ended)
    }

    async fn renew(&self, host: &dyn Host, directory: &dyn MetadataService) -> VolumeError {
        let (asked, mut length) = self.granted;
        let mut next = asked + length / RENEWALS;
        let mut is_failing = false;
        loop {
            host.sleep(next.saturating_sub(host.now()).max(PAUSE_MIN)).await;
            let (DriverHeartbeat { epoch, at, .. }, asked) = (*self.driver.borrow(), host.now());
            if asked > at + DRIVER_HUNG {
                next = asked + length / PAUSE;
                continue;
            }
            match directory.renew(self.volume, &self.instance, epoch, length).await {
                Ok(renewal) => {
                    length = Duration::from_millis(renewal.lease_ms);
                    self.lease.renewed(asked, length);
                    next = asked + length / RENEWALS;
                    renewal.successor.into_iter().for_each(|successor| self.hand_over.request(successor));
                    if std::mem::take(&mut is_failing) {
                        tracing::info!("lease renewal is working again");
                    }
                }
                // Ignore this rejection: the newer epoch belongs to this same writer, which has restarted its
                // recovery.
                Err(MetaError::Fenced { .. }) if self.driver.borrow().has_left(epoch) => {
                    next = host.now() + length / PAUSE
                }
                Err(error @ (MetaError::Fenced { .. } | MetaError::VolumeDropped { .. })) => {
                    return from_meta(&error, epoch);
                }
                Err(error) => {
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(%error, "the lease could not be renewed; storage still accepts this writer");
                    }
                    next = host.now() + length / PAUSE;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::TcpListener;

    use sextant_meta::MetaClient;

    use super::*;
    use crate::Candidacy;
    use crate::host::timeout;

    /// Whether a renewal is sent while the driver's thread is blocked, given that the driver last ran `idle` ago.
    async fn renews_while_blocked(idle: Duration) -> bool {
        let member = TcpListener::bind("127.0.0.1:0").expect("a port");
        let client = MetaClient::new(vec![member.local_addr().expect("bound")]);
        let (host, text) = (TokioHost, || "x".to_owned());
        let (_pulse, driver) = watch::channel(DriverHeartbeat {
            epoch: VolumeEpoch(1),
            reopens: false,
            at: host.now().saturating_sub(idle),
        });
        let renewer = Renewer {
            volume: VolumeId(1),
            instance: Instance {
                name: text(),
                advertise: text(),
                http: text(),
                standing: Candidacy::without_writer(1, 0),
            },
            lease: Arc::new(Lease::new(host.clock())),
            hand_over: Arc::default(),
            driver,
            granted: (host.now(), Duration::from_millis(300)),
        };
        let mut running = std::pin::pin!(renewer.run(&host, &client));
        assert!(timeout(&host, Duration::ZERO, &mut running).await.is_none());
        std::thread::sleep(Duration::from_millis(700));
        member.set_nonblocking(true).expect("set");
        !matches!(member.accept(), Err(error) if error.kind() == ErrorKind::WouldBlock)
    }

    #[tokio::test]
    async fn a_busy_driver_keeps_its_lease_and_a_hung_one_does_not() {
        assert!(renews_while_blocked(Duration::ZERO).await);
        assert!(!renews_while_blocked(DRIVER_HUNG).await);
    }
}
