//! A backup of the metadata, as every storage node stores it in its data folder and in the archive.
//!
//! A backup omits the audit trail, which quotes SQL, and the events. Its size does not grow with the number
//! of protection groups that have the same members.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sextant_redo::{NodeId, VolumeId};

use crate::state::{MetaState, PgRecord};
use crate::{MetaError, Result};

/// The number of Raft terms that each generation of the group owns.
pub(crate) const TERMS_PER_GENERATION: u64 = 1_000_000_000;
/// The maximum number of protection groups of one volume.
pub(crate) const GROUPS_MAX: usize = 1 << 22;
const MAGIC: &str = "sextant-metadata-1";

/// The position of an entry in the Raft log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPosition {
    pub term: u64,
    pub index: u64,
}

impl LogPosition {
    /// Returns the generation of the group that wrote the entry. It is 0 until the first rebuild.
    #[must_use]
    pub fn generation(self) -> u64 {
        self.term / TERMS_PER_GENERATION
    }
}

/// The metadata as of one log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetadataBackup {
    pub position: LogPosition,
    /// The log index after which all entries up to `position` are only bookkeeping.
    pub changed: u64,
    /// The state, in which the volumes have no protection groups.
    pub(crate) state: MetaState,
    groups: BTreeMap<VolumeId, GroupRuns>,
}

/// A run-length encoding of a volume's protection groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct GroupRuns {
    layouts: Vec<PgRecord>,
    /// Pairs of an index into `layouts` and a number of consecutive groups.
    runs: Vec<(usize, usize)>,
}

impl GroupRuns {
    fn of(groups: &[PgRecord]) -> GroupRuns {
        let (mut layouts, mut runs) = (Vec::<PgRecord>::new(), Vec::new());
        let mut by_nodes = BTreeMap::<Vec<NodeId>, Vec<usize>>::new();
        for run in groups.chunk_by(|a, b| a == b) {
            let nodes = run[0].members.iter().map(|member| member.node).collect();
            let similar = by_nodes.entry(nodes).or_default();
            let known = similar.iter().copied().find(|layout| layouts[*layout] == run[0]);
            runs.push((known.unwrap_or(layouts.len()), run.len()));
            if known.is_none() {
                similar.push(layouts.len());
                layouts.push(run[0].clone());
            }
        }
        GroupRuns { layouts, runs }
    }

    fn iter(&self) -> impl Iterator<Item = &PgRecord> {
        let runs = self.runs.iter().map_while(|(layout, count)| Some((self.layouts.get(*layout)?, *count)));
        runs.flat_map(|(group, count)| std::iter::repeat_n(group, count)).take(GROUPS_MAX)
    }
}

impl MetadataBackup {
    #[must_use]
    pub fn of(state: &MetaState, position: LogPosition, changed: u64) -> MetadataBackup {
        let (mut state, mut groups) = (state.clone(), BTreeMap::new());
        state.audit.kept.clear();
        state.history.events.clear();
        state.history.facts.clear();
        for (id, volume) in &mut state.volumes {
            groups.insert(*id, GroupRuns::of(&std::mem::take(&mut volume.pgs)));
        }
        MetadataBackup { position, changed, state, groups }
    }

    /// Returns the state with all protection groups.
    #[must_use]
    pub fn to_state(&self) -> MetaState {
        let mut state = self.state.clone();
        for (id, volume) in &mut state.volumes {
            volume.pgs = self.groups(*id).cloned().collect();
        }
        state
    }

    pub(crate) fn groups(&self, volume: VolumeId) -> impl Iterator<Item = &PgRecord> {
        self.groups.get(&volume).into_iter().flat_map(GroupRuns::iter)
    }

    /// Returns the number of protection groups of all volumes.
    #[must_use]
    pub fn group_count(&self) -> usize {
        self.groups.values().map(|runs| runs.iter().count()).sum()
    }

    #[must_use]
    pub fn has_encrypted_volumes(&self) -> bool {
        !self.state.encryption.volumes.is_empty()
    }

    /// Returns the stored form: a line with the format and a checksum, followed by JSON.
    pub fn encode(&self) -> Result<Vec<u8>> {
        let json = serde_json::to_vec(self).map_err(MetaError::refused)?;
        Ok([first_line(&json).into_bytes(), json].concat())
    }

    /// Verifies and parses the stored form.
    pub fn decode(bytes: &[u8]) -> Result<MetadataBackup> {
        match bytes.split_at_checked(first_line(&[]).len()) {
            Some((line, json)) if line == first_line(json).as_bytes() => {
                serde_json::from_slice(json).map_err(MetaError::refused)
            }
            _ => Err(MetaError::refused("the backup of the metadata is damaged or has an unknown format")),
        }
    }
}

fn first_line(json: &[u8]) -> String {
    format!("{MAGIC} {:08x}\n", crc32c::crc32c(json))
}
