//! Removes from the registry of processes what an earlier start of the development cluster ran and this one
//! does not, so that `sextant health` does not miss it.

use sextant_meta::registry::Process;
use sextant_meta::{MetaClient, MetaError};

use super::scaling::VOLUME;
use super::{Role, Supervisor};
use crate::dev::layout::REPLICAS_MAX;

impl Supervisor<'_> {
    pub(super) fn forget_unused_processes(&self) {
        let mut largest = self.layout.clone();
        let mut unused = Vec::from_iter(largest.add_router().map(|spec| Process::router(spec.address, None)));
        let engines = self.children.iter().filter(|child| child.spec.role == Role::Engine).count() as u16;
        let replicas = (engines + 1..=REPLICAS_MAX + 1).map(|id| largest.add_engine(id));
        unused.extend(replicas.map(|spec| Process::engine(&spec.name, VOLUME)));
        let meta = self.children.iter().filter(|child| child.spec.role == Role::Meta);
        let client =
            MetaClient::new(meta.map(|child| child.spec.address).collect()).with_operator("sextant dev");
        tokio::spawn(async move {
            for known in client.processes().await? {
                if let Some(id) = known.id.filter(|_| unused.contains(&known.process)) {
                    // The leader refuses if the process has been started meanwhile, which is as it should be.
                    let _ = client.forget_process(id).await;
                }
            }
            Ok::<_, MetaError>(())
        });
    }
}
