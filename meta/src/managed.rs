//! Managed volumes: the endpoint, the expiry time and the protection of a volume. They belong to the volume's name, so they stay in
//! place when a rewind or a reset gives the name to another volume.
//!
//! An endpoint is desired state. The metadata group records which engines should run, and a controller starts and stops them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sextant_redo::{Origin, VolumeId};

/// The start of the instance name of every engine that belongs to an endpoint.
const ENGINE_PREFIX: &str = "endpoint-";

/// The size and the idle time of an endpoint's engines. An absent size is taken from the engines' configuration file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndpointSettings {
    pub cache_bytes_min: Option<u64>,
    pub cache_bytes_max: Option<u64>,
    /// The lowest limit on processors, in thousandths of a processor.
    pub millicores_min: Option<u32>,
    pub millicores_max: Option<u32>,
    /// The number of read replicas beside the writer.
    pub replicas: u8,
    /// The time without clients after which the engines stop. `None` means never.
    pub idle_s: Option<u64>,
}

/// The engines that serve a volume on demand.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Endpoint {
    pub settings: EndpointSettings,
    /// While engines should run, the log index of the command that asked for them. It is part of their names, so a controller that
    /// misses a stop still replaces them.
    pub run: Option<u64>,
}

/// The stage of a managed volume's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The name is reserved. The volume may not exist yet, or may still lack its schema.
    Creating,
    Ready,
    /// The volume is dropped as soon as its engines have stopped.
    Deleting,
}

/// The record of one managed volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManagedVolume {
    /// A random number, which tells the record from earlier and later ones of the same name.
    pub id: u64,
    /// Unix time in milliseconds.
    pub created_ms: u64,
    pub phase: Phase,
    /// Whether the volume was created as a branch, a clone or an empty volume with an endpoint. Only such a volume can expire, or be
    /// deleted together with its archive.
    pub is_branch: bool,
    /// The name of the volume to which a reset returns, while that exists.
    pub parent: Option<String>,
    /// Whether the volume got only the roles and the schema of its parent.
    pub is_schema_only: bool,
    /// The time at which the volume is deleted, as Unix time in milliseconds.
    pub expires_ms: Option<u64>,
    /// Whether the volume refuses to be deleted, dropped or reset.
    pub is_protected: bool,
    pub endpoint: Option<Endpoint>,
}

/// A deleted volume whose archive has not been removed yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeletedVolume {
    pub name: String,
    pub origin: Option<Origin>,
}

/// All managed volumes of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManagedVolumes {
    /// The log index of the last change.
    pub version: u64,
    pub by_name: BTreeMap<String, ManagedVolume>,
    pub deleted: BTreeMap<VolumeId, DeletedVolume>,
}

/// A change to the record of one name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum VolumeChange {
    /// Adds the record. In the phase [`Phase::Creating`] the name must be free. Otherwise the volume must exist, and a record that it
    /// has already stays as it is.
    Add(ManagedVolume),
    /// Ends the phase [`Phase::Creating`] of the record with this ID.
    Finish {
        id: u64,
    },
    /// Adds, changes or removes the endpoint. Running engines are replaced.
    SetEndpoint(Option<EndpointSettings>),
    SetExpiry {
        at_ms: Option<u64>,
    },
    Protect(bool),
    /// Asks for the endpoint's engines.
    Start,
    /// Stops the endpoint's engines until the next client connects.
    Stop,
    /// Begins to delete the volume with this record ID. With `expired_by_ms`, that happens only if it has expired by that time.
    Delete {
        id: u64,
        expired_by_ms: Option<u64>,
    },
    /// Records that the archive of a deleted volume has been removed.
    Forget(VolumeId),
}

/// What a running controller tells the commands that create branches. The metadata leader holds it only in memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControllerInfo {
    /// The URL of the routers, from which each volume's URL is made.
    pub url: String,
    /// The address of the cluster's archive.
    pub archive: Option<String>,
}

/// The reply to [`crate::MetaClient::poll_managed_volumes`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagedReply {
    /// `None` if the caller knows the current version.
    pub volumes: Option<ManagedVolumes>,
    /// The controller that the leader has heard from recently.
    pub controller: Option<ControllerInfo>,
}

/// An engine that should be running.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedEngine {
    /// The instance name, which has only lower-case letters, digits and hyphens.
    pub name: String,
    pub volume: String,
    /// The ID of the volume's record.
    pub record: u64,
    /// The engine's number within its endpoint, from 1.
    pub number: u8,
    pub settings: EndpointSettings,
}

/// Whether an instance name is that of an endpoint's engine.
#[must_use]
pub fn is_endpoint_engine(instance: &str) -> bool {
    run_of(instance).is_some()
}

/// Returns the [`Endpoint::run`] to which an engine belongs.
pub(crate) fn run_of(instance: &str) -> Option<u64> {
    let (run, number) = instance.strip_prefix(ENGINE_PREFIX)?.split_once('-')?;
    number.parse::<u8>().and(run.parse()).ok()
}

impl EndpointSettings {
    /// Fails with the reason if no engine could start with these settings.
    pub fn check(&self) -> Result<(), &'static str> {
        let faults = [
            (self.replicas > 15, "an endpoint has at most 15 replicas"),
            (self.idle_s == Some(0), "the idle time must be at least one second"),
            (
                [self.cache_bytes_min, self.cache_bytes_max].iter().flatten().any(|bytes| *bytes < 4 << 20),
                "the page cache must have at least 4 MiB",
            ),
            (
                [self.millicores_min, self.millicores_max].iter().flatten().any(|share| *share < 100),
                "an engine needs at least 0.1 processors",
            ),
            (
                self.cache_bytes_min > self.cache_bytes_max || self.millicores_min > self.millicores_max,
                "a minimum needs a maximum that is at least as large",
            ),
        ];
        faults.into_iter().find_map(|(is_wrong, reason)| is_wrong.then_some(reason)).map_or(Ok(()), Err)
    }
}

impl ManagedVolume {
    /// Whether the volume is due for deletion at `now_ms`.
    #[must_use]
    pub fn is_expired(&self, now_ms: u64) -> bool {
        !self.is_protected && self.expires_ms.is_some_and(|at| at <= now_ms)
    }
}

impl ManagedVolumes {
    /// Whether no volume has ever been managed. Serialization uses this to omit the field.
    #[must_use]
    pub fn is_unused(&self) -> bool {
        self.version == 0
    }

    /// Returns the engines that should be running.
    #[must_use]
    pub fn wanted_engines(&self) -> Vec<WantedEngine> {
        let mut wanted = Vec::new();
        for (volume, record) in &self.by_name {
            let Some(Endpoint { settings, run: Some(run) }) = record.endpoint else { continue };
            wanted.extend((1..=settings.replicas.saturating_add(1)).map(|number| WantedEngine {
                name: format!("{ENGINE_PREFIX}{run}-{number}"),
                volume: volume.clone(),
                record: record.id,
                number,
                settings,
            }));
        }
        wanted
    }
}
