//! The leader's side of the [registry of processes](crate::registry).
//!
//! Until the cluster has [`FeatureLevel::REGISTRIES`], the entries are only in the leader's memory.

use std::sync::PoisonError;

use futures_util::future::join_all;
use sextant_redo::FeatureLevel;

use super::{Caller, Member};
use crate::api::Reply;
use crate::lease::MonotonicTime;
use crate::managed::WantedEngine;
use crate::raft::{Group, Proposal};
use crate::registry::{Process, Registry, RegistryChange, RegistryRequest, Report, Watch};
use crate::state::{MetaState, check_name};
use crate::{MetaError, Result};

/// What a member knows about processes in its present leadership.
#[derive(Default)]
pub(super) struct Watched {
    since: Option<MonotonicTime>,
    watch: Watch,
    /// The entries while the cluster's level is too low to store them, and the number of their changes.
    interim: (Registry, u64),
}

fn is_stored(state: &MetaState) -> bool {
    state.level >= FeatureLevel::REGISTRIES
}

impl Member {
    fn with_registry<T>(&self, work: impl FnOnce(&mut Watch, &Registry, &MetaState) -> T) -> T {
        let mut watched = self.watched.lock().unwrap_or_else(PoisonError::into_inner);
        let Watched { watch, interim, .. } = &mut *watched;
        self.store
            .read(|state| work(watch, if is_stored(state) { state.registry() } else { &interim.0 }, state))
    }

    async fn change_registry(&self, group: &Group, change: RegistryChange) -> Result<()> {
        if self.store.read(is_stored) {
            group.propose(Proposal::Registry(change.clone())).await?;
        } else {
            let (registry, index) = &mut self.watched.lock().unwrap_or_else(PoisonError::into_inner).interim;
            *index += 1;
            registry.apply(*index, &change)?;
        }
        tracing::info!(?change, "the registry of processes changed");
        Ok(())
    }

    /// Brings the registry up to date. `since` is when this member began to lead, if it leads.
    pub(super) async fn watch_processes(&self, group: &Group, since: Option<MonotonicTime>) {
        {
            let mut watched = self.watched.lock().unwrap_or_else(PoisonError::into_inner);
            if watched.since != since {
                let watch = Watch::new(since.unwrap_or_default());
                *watched = Watched { since, watch, ..Watched::default() };
            }
        }
        if since.is_none() {
            return;
        }
        let changes = self.with_registry(|watch, registry, state| {
            // Below that level, an engine may run a build that sends no reports.
            let wanted = if is_stored(state) { state.managed.wanted_engines() } else { Vec::new() };
            let named = |engine: &WantedEngine| Process::engine(&engine.name, &engine.volume);
            watch.expect(wanted.iter().map(named), self.now());
            watch.plan(registry, |name| state.volume_id_by_name(name).is_some(), self.now())
        });
        let outcomes = join_all(changes.into_iter().map(|change| self.change_registry(group, change))).await;
        if let Some(error) = outcomes.into_iter().find_map(Result::err) {
            tracing::debug!(%error, "could not change the registry of processes; will retry");
        }
    }

    pub(super) async fn registry_request(&self, request: RegistryRequest, caller: Caller) -> Result<Reply> {
        let group = self.group()?;
        let leadership = group.leadership();
        self.require_leader(&leadership)?;
        if let Some(objection) = group.objection() {
            return Err(MetaError::unavailable(objection));
        }
        // A leader that is cut off must not keep a process from finding the next one.
        if !leadership.confirmed || !matches!(request, RegistryRequest::Report(_)) {
            group.read_barrier().await?;
        }
        match request {
            RegistryRequest::Report(report) => self.hear_process(group, report).await,
            RegistryRequest::List => Ok(Reply::Processes(
                self.with_registry(|watch, registry, _| watch.list(registry, self.now())),
            )),
            RegistryRequest::Forget { id, operator } => {
                let found =
                    self.with_registry(|watch, registry, _| watch.check_forget(id, registry, self.now()));
                let Some(process) = found? else { return Ok(Reply::Done) };
                let answer =
                    self.change_registry(group, RegistryChange::Remove { id }).await.map(|()| Reply::Done);
                self.record_admin_action(
                    ("forget process", process.to_string()),
                    (operator, caller),
                    &answer,
                )
                .await;
                answer
            }
        }
    }

    async fn hear_process(&self, group: &Group, report: Report) -> Result<Reply> {
        check_name("a process's name", &report.process.name)?;
        report.process.volume.iter().try_for_each(|name| check_name("a volume's name", name))?;
        let stops = self.with_registry(|watch, registry, _| {
            let stops = report.is_stopping.then(|| registry.id_of(&report.process)).flatten();
            watch.hear(report, registry, self.now()).map(|()| stops)
        })?;
        // The process waits for this, because the metadata group may be the next to stop.
        if let Some(id) = stops {
            self.change_registry(group, RegistryChange::Stop { id }).await?;
        }
        Ok(Reply::Done)
    }
}
