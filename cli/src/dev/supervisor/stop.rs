//! Stops the processes in order: the router, the engines, storage, metadata. One that is killed loses nothing that was acknowledged.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};

use super::{Exited, Role, Supervisor, print_line};

/// How long a process of a development cluster may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the engines and the caller's work after them may take together.
const BEFORE_STORAGE_TIMEOUT: Duration = Duration::from_millis(6500);

/// Returns how long a process of a server may take. All steps together stay below the ten seconds after which a container is killed.
fn server_timeout(role: Role) -> Duration {
    Duration::from_millis(match role {
        Role::Engine => 4000,
        Role::Segment => 1500,
        Role::Router | Role::Meta => 750,
    })
}

impl Supervisor<'_> {
    pub(super) async fn stop_all(
        &mut self,
        exited: &mut mpsc::Receiver<Exited>,
        after_engines: impl Future<Output = ()>,
    ) {
        self.stop_role(Role::Router, exited).await;
        self.stop_behind_router(exited, after_engines).await;
    }

    pub(super) async fn stop_behind_router(
        &mut self,
        exited: &mut mpsc::Receiver<Exited>,
        after_engines: impl Future<Output = ()>,
    ) {
        let deadline = Instant::now() + BEFORE_STORAGE_TIMEOUT;
        self.ready.send_replace(false);
        self.sql_watch.take().inspect(|watch| watch.abort());
        let (controller, limit) = (self.controller.take(), self.stop_timeout(Role::Engine));
        let endpoints = async {
            // The engines of endpoints are killed when the supervisor exits.
            if let Some(controller) = controller {
                let _ = timeout(limit, controller.stop()).await;
            }
        };
        tokio::join!(self.stop_role(Role::Engine, exited), endpoints);
        if timeout_at(deadline, after_engines).await.is_err() {
            print_line("the newest log is not archived yet; the next start does that");
        }
        self.stop_role(Role::Segment, exited).await;
        self.stop_role(Role::Meta, exited).await;
    }

    fn stop_timeout(&self, role: Role) -> Duration {
        if self.is_server() { server_timeout(role) } else { STOP_TIMEOUT }
    }

    async fn stop_role(&mut self, role: Role, exited: &mut mpsc::Receiver<Exited>) {
        for child in self.children.iter().filter(|child| child.spec.role == role) {
            child.signal(libc::SIGTERM);
            // A process that SIGSTOP has stopped cannot handle the first signal.
            child.signal(libc::SIGCONT);
        }
        if timeout(self.stop_timeout(role), self.all_ended(role, exited)).await.is_err() {
            for child in self.children.iter().filter(|child| child.spec.role == role && child.pid.is_some()) {
                print_line(&format!("{} did not stop in time; killing it", child.spec.name));
                child.signal(libc::SIGKILL);
            }
            self.all_ended(role, exited).await;
        }
    }

    pub(super) async fn kill_all(&mut self, exited: &mut mpsc::Receiver<Exited>) {
        print_line("killing all processes");
        self.children.iter().for_each(|child| child.signal(libc::SIGKILL));
        for role in [Role::Router, Role::Engine, Role::Segment, Role::Meta] {
            self.all_ended(role, exited).await;
        }
    }

    async fn all_ended(&mut self, role: Role, exited: &mut mpsc::Receiver<Exited>) {
        while self.children.iter().any(|child| child.spec.role == role && child.pid.is_some()) {
            if let Some(Exited { index, .. }) = exited.recv().await {
                self.children[index].ended();
            }
        }
    }
}
