//! State changes for [managed volumes](crate::managed).
//!
//! Invariants: a protected volume is never dropped. A volume that is being deleted gets no engine and cannot be protected. The archive
//! of a deleted volume stays on record until a controller has removed it.

use sextant_redo::{FeatureLevel, VolumeId};

use super::nodes::check_name;
use super::{Applied, MetaState};
use crate::managed::{DeletedVolume, Endpoint, ManagedVolume, Phase, VolumeChange, run_of};
use crate::{MetaError, Result};

/// The maximum number of managed volumes.
const MANAGED_MAX: usize = 10_000;

fn protected(name: &str) -> MetaError {
    MetaError::refused(format!(
        "volume \"{name}\" is protected; nothing was changed. `sextant volume unprotect {name}` removes the protection"
    ))
}

impl MetaState {
    pub(super) fn manage_volume(&mut self, index: u64, name: &str, change: &VolumeChange) -> Result<Applied> {
        if let VolumeChange::Forget(volume) = change {
            self.managed.deleted.remove(volume);
        } else {
            let record = self.changed_record(index, name, change)?;
            match record
                .filter(|record| record.phase != Phase::Deleting || self.volume_id_by_name(name).is_some())
            {
                Some(record) => self.managed.by_name.insert(name.to_owned(), record),
                None => self.managed.by_name.remove(name),
            };
            self.settle_job(name);
        }
        self.managed.version = index;
        self.members_level = self.members_level.max(FeatureLevel::ENDPOINTS);
        Ok(Applied::Done)
    }

    /// Returns the record that `name` has after the change.
    fn changed_record(&self, index: u64, name: &str, change: &VolumeChange) -> Result<Option<ManagedVolume>> {
        let mut record = match (self.managed.by_name.get(name), change) {
            (known, VolumeChange::Add(new)) => return self.added_record(name, known, new).map(Some),
            (Some(known), _) => known.clone(),
            (None, VolumeChange::Delete { .. }) => return Ok(None),
            (None, _) => return Err(MetaError::UnknownVolume { name: name.to_owned() }),
        };
        match *change {
            VolumeChange::Delete { id, expired_by_ms }
                if id != record.id || expired_by_ms.is_some_and(|now| !record.is_expired(now)) => {}
            VolumeChange::Delete { .. } if record.is_protected => return Err(protected(name)),
            VolumeChange::Delete { .. } | VolumeChange::SetExpiry { at_ms: Some(_) } if !record.is_branch => {
                return Err(MetaError::refused(format!(
                    "volume \"{name}\" is not a branch; nothing was changed. Only `sextant volume drop` deletes it"
                )));
            }
            VolumeChange::Delete { .. } => (record.phase, record.endpoint) = (Phase::Deleting, None),
            _ if record.phase == Phase::Deleting => {
                return Err(MetaError::refused(format!("volume \"{name}\" is being deleted")));
            }
            VolumeChange::Finish { id } if id == record.id => record.phase = Phase::Ready,
            VolumeChange::Finish { .. } => {
                return Err(MetaError::refused(format!("volume \"{name}\" was deleted during its creation")));
            }
            VolumeChange::SetEndpoint(settings) if settings == record.endpoint.map(|now| now.settings) => {}
            VolumeChange::SetEndpoint(settings) => {
                settings.iter().try_for_each(|settings| settings.check()).map_err(MetaError::refused)?;
                let run = record.endpoint.and_then(|before| before.run).map(|_| index);
                record.endpoint = settings.map(|settings| Endpoint { settings, run });
            }
            VolumeChange::SetExpiry { at_ms } => record.expires_ms = at_ms,
            VolumeChange::Protect(is_protected) => record.is_protected = is_protected,
            VolumeChange::Start => {
                record.endpoint.iter_mut().for_each(|now| _ = now.run.get_or_insert(index))
            }
            VolumeChange::Stop => record.endpoint.iter_mut().for_each(|now| now.run = None),
            VolumeChange::Add(_) | VolumeChange::Forget(_) => {}
        }
        Ok(Some(record))
    }

    fn added_record(
        &self,
        name: &str,
        known: Option<&ManagedVolume>,
        new: &ManagedVolume,
    ) -> Result<ManagedVolume> {
        check_name("a volume's name", name)?;
        new.parent.iter().try_for_each(|parent| check_name("a volume's name", parent))?;
        new.endpoint.iter().try_for_each(|endpoint| endpoint.settings.check()).map_err(MetaError::refused)?;
        let (is_new, exists) = (new.phase == Phase::Creating, self.volume_id_by_name(name).is_some());
        match known {
            Some(known) if known.id == new.id || !is_new => Ok(known.clone()),
            _ if is_new && (exists || known.is_some()) => Err(MetaError::refused(format!(
                "volume \"{name}\" already exists; it was not changed. Choose another name"
            ))),
            _ if !is_new && !exists => Err(MetaError::UnknownVolume { name: name.to_owned() }),
            _ if self.managed.by_name.len() >= MANAGED_MAX => Err(MetaError::refused(format!(
                "the cluster has {MANAGED_MAX} branches, which is the limit. Delete some first"
            ))),
            _ => Ok(new.clone()),
        }
    }

    /// Fails if the volume is protected.
    pub(crate) fn check_unprotected(&self, id: VolumeId) -> Result<()> {
        let name = &self.volume(id)?.name;
        match self.managed.by_name.get(name) {
            Some(record) if record.is_protected => Err(protected(name)),
            _ => Ok(()),
        }
    }

    /// Removes the record of a volume that is about to be dropped.
    pub(super) fn unmanage_volume(&mut self, index: u64, id: VolumeId) -> Result<()> {
        self.check_unprotected(id)?;
        if self.managed.is_unused() {
            return Ok(());
        }
        let volume = self.volume(id)?;
        let (name, origin) = (volume.name.clone(), volume.origin.clone());
        for child in self.managed.by_name.values_mut() {
            child.parent.take_if(|parent| *parent == name);
        }
        let record = self.managed.by_name.remove(&name);
        self.settle_job(&name);
        if record.is_some_and(|record| record.phase == Phase::Deleting) {
            self.managed.deleted.insert(id, DeletedVolume { name, origin });
        }
        self.managed.version = index;
        Ok(())
    }

    /// Stops the engines of a volume's endpoint, unless they are newer than the engine `instance`.
    pub(super) fn stop_endpoint(&mut self, index: u64, id: VolumeId, instance: Option<&str>) -> Result<()> {
        let name = self.volume(id)?.name.clone();
        if let Some(endpoint) =
            self.managed.by_name.get_mut(&name).and_then(|record| record.endpoint.as_mut())
            && instance.is_none_or(|instance| run_of(instance) == endpoint.run)
        {
            (endpoint.run, self.managed.version) = (None, index);
        }
        Ok(())
    }
}
