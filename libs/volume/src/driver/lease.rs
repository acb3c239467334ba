//! Keeps the writer's lease renewed ([`crate::renewer`]) for as long as the driver runs.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use super::Driver;
use crate::host::Moment;
use crate::renewer::{DriverHeartbeat, Renewer};

/// The interval between the driver's heartbeats to the renewer.
const PULSE: Duration = Duration::from_secs(1);

impl Driver {
    /// Renews the lease, which was requested at time `asked`, until the volume is lost or closed.
    pub(crate) async fn keep_lease(self: Rc<Self>, asked: Moment, length: Duration) {
        let renewer = Renewer {
            volume: self.setup.volume,
            instance: self.setup.instance.clone(),
            lease: Arc::clone(&self.lease),
            hand_over: Arc::clone(&self.hand_over),
            driver: self.pulse.subscribe(),
            granted: (asked, length),
        };
        let pulses = async {
            loop {
                self.pulse.send_modify(|pulse| pulse.at = self.host.now());
                self.host.tick(PULSE).await;
            }
        };
        tokio::select! {
            biased;
            () = pulses => {}
            error = renewer.run(&*self.host, &*self.directory) => self.lose(error),
        }
    }

    /// Notifies the renewer of the current epoch, and of whether the driver is about to request the next one.
    pub(crate) fn notify_renewer(&self, reopens: bool) {
        self.pulse.send_replace(DriverHeartbeat { epoch: self.epoch.get(), reopens, at: self.host.now() });
    }
}
