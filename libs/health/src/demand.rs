//! Decides whether a volume lacks an engine that it should have.

use sextant_history::catalog::name_before_set_aside;
use sextant_history::timeline::is_same_cluster;
use sextant_meta::managed::Phase;
use sextant_meta::{VolumeInfo, WriterInfo};
use sextant_redo::BranchCopyMode;

use crate::report::Unserved;
use crate::{Facts, STALLED_AFTER_S};

/// Whether a lease belongs to an engine. A caretaker serves no SQL, so it advertises no port.
pub(crate) fn is_engine(writer: &WriterInfo) -> bool {
    writer.advertise.contains(':')
}

/// Returns why no engine serves a volume, unless it is served or deliberately idle.
pub(crate) fn unserved(volume: &VolumeInfo, facts: &Facts) -> Option<Unserved> {
    let record = facts.managed.by_name.get(&volume.name);
    if record.is_some_and(|record| record.phase != Phase::Ready)
        || name_before_set_aside(&volume.name).is_some()
    {
        return None;
    }
    let engine = volume.writer.as_ref().filter(|writer| is_engine(writer));
    if let Some(engine) = engine {
        // An engine that does not answer has a finding of its own.
        facts.engine(&engine.http).filter(|engine| !engine.is_serving && engine.region.is_none())?;
    } else if volume.paused.as_ref().is_some_and(|paused| facts.engine(&paused.http).is_some()) {
        return None;
    }
    if let Some(endpoint) = record.and_then(|record| record.endpoint) {
        let wanted_s = facts.endpoints.wanted_s.get(&endpoint.run?)?;
        return (*wanted_s >= STALLED_AFTER_S).then_some(Unserved::EndpointDown);
    }
    if engine.is_some() || facts.view.standbys.iter().any(|standby| standby.volume == volume.id) {
        return Some(Unserved::NotOpened);
    }
    if volume.region.follows.is_some() {
        return Some(Unserved::NoEngine);
    }
    if volume.epoch.0 == 0 || record.is_some_and(|record| record.is_branch) {
        return None;
    }
    match volume.origin.as_ref().filter(|_| is_clone(volume, facts)) {
        Some(origin) => (origin.copying != BranchCopyMode::OnWrite).then_some(Unserved::Resting),
        None => Some(Unserved::NoEngine),
    }
}

/// Whether a volume is a clone beside its source. A volume that has taken the place of its source, by a
/// rewind or by a restore in a new cluster, is not.
fn is_clone(volume: &VolumeInfo, facts: &Facts) -> bool {
    let (view, name) = (&facts.view, Some(volume.name.as_str()));
    let mut descendant = volume;
    while let Some(origin) =
        descendant.origin.as_ref().filter(|origin| is_same_cluster(origin.cluster, view.cluster))
    {
        // IDs grow, so a source has a lower one.
        let source = view.volumes.iter().find(|other| other.id == origin.volume && other.id < descendant.id);
        match source {
            Some(source) if name_before_set_aside(&source.name) == name => descendant = source,
            other => return other.is_some(),
        }
    }
    false
}
