//! The controller of a development cluster, which runs on a thread of the supervisor.

use std::thread::JoinHandle;

use sextant_control::archive_key::ArchiveKeys;
use sextant_control::controller::{self, Controller, Engines, Host, Processes};
use sextant_control::managed::Manager;
use sextant_meta::MetaClient;
use sextant_meta::managed::ControllerInfo;
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use super::{Event, Role, Supervisor, print_line};
use crate::dev::DevError;
use crate::progress::notices;

pub(super) struct ControllerThread {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl ControllerThread {
    /// Returns when the engines of all endpoints have stopped.
    pub(super) async fn stop(self) {
        drop(self.stop);
        // A panic of the thread has been printed already.
        let _ = tokio::task::spawn_blocking(move || self.thread.join()).await;
    }
}

impl Supervisor<'_> {
    pub(super) fn start_controller(&self) -> Result<ControllerThread, DevError> {
        let meta = self
            .children
            .iter()
            .filter(|child| child.spec.role == Role::Meta)
            .map(|child| child.spec.address);
        let archive = self.layout.archive_address().map(|archive| archive.display().to_string());
        let client = MetaClient::new(meta.collect()).with_operator("controller");
        let controller = Controller {
            http: self.layout.controller(),
            http_token: self.layout.server.as_ref().map(|server| server.http_token.clone()),
            manager: Manager {
                client,
                archive: archive.clone(),
                keys: ArchiveKeys::default(),
                notices: notices(),
            },
            info: ControllerInfo { url: self.layout.router_url(), archive },
        };
        let mut arguments = self.layout.endpoint_arguments();
        arguments.extend(self.wishes.log_arguments().map(Into::into));
        let (logs, events, (stop, stopped)) =
            ((!self.is_server()).then(|| self.dir.join("logs")), self.events.clone(), oneshot::channel());
        let spawn = |runtime: tokio::runtime::Runtime| {
            std::thread::Builder::new().name("controller".to_owned()).spawn(move || {
                // If the queue is full, the next change reports again.
                let on_volumes = || _ = events.try_send(Event::Branches);
                let stop = Box::pin(async { _ = stopped.await });
                let engines = Engines::Processes(Processes::new(arguments, logs), Host::default());
                if let Err(error) =
                    runtime.block_on(controller::start(controller, engines, &on_volumes, stop))
                {
                    print_line(&format!("branches are unavailable: {error}"));
                }
            })
        };
        let thread = Builder::new_current_thread().enable_all().build().and_then(spawn);
        Ok(ControllerThread {
            stop,
            thread: thread.map_err(|source| DevError::Spawn { name: "the controller".to_owned(), source })?,
        })
    }
}
