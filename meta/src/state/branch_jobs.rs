//! State changes for [the jobs of branches](crate::branch_jobs).

use super::{Applied, MetaState};
use crate::branch_jobs::{JobChange, JobRecord, JobRecords};
use crate::managed::{Phase, VolumeChange};
use crate::{MetaError, Result};

impl MetaState {
    pub(crate) fn job_records(&self) -> &JobRecords {
        &self.spread.jobs
    }

    pub(crate) fn change_job(&mut self, index: u64, change: &JobChange) -> Result<Applied> {
        match change {
            JobChange::Begin { name, record, job, recipe } => {
                if self.phase_of(name, *record)? != Phase::Creating {
                    return Err(MetaError::refused(format!("volume \"{name}\" is not being created")));
                }
                // All volumes of a job count its heartbeats alike, so that they are abandoned together.
                let mut running = self.spread.jobs.values().filter_map(|record| record.job.as_ref());
                let job = running.find(|known| known.id == job.id).unwrap_or(job).clone();
                let new = JobRecord { record: *record, job: Some(job), recipe: recipe.clone() };
                self.spread.jobs.entry(name.clone()).or_insert(new);
                // An engine that has started already would not know the job.
                self.manage_volume(index, name, &VolumeChange::Stop)?;
            }
            JobChange::Beat { job: id, progress } => {
                let jobs = self.spread.jobs.values_mut().filter_map(|record| record.job.as_mut());
                for job in jobs.filter(|job| job.id == *id) {
                    (job.beats, job.progress) = (job.beats + 1, progress.clone());
                }
            }
            JobChange::Abandon { job: id, beats } => {
                let silent = self.spread.jobs.clone().into_iter().filter(|(_, record)| {
                    record.job.as_ref().is_some_and(|job| (job.id, job.beats) == (*id, *beats))
                });
                for (name, JobRecord { record, .. }) in silent {
                    // Protection is for finished branches.
                    self.managed.by_name.entry(name.clone()).and_modify(|volume| volume.is_protected = false);
                    self.manage_volume(
                        index,
                        &name,
                        &VolumeChange::Delete { id: record, expired_by_ms: None },
                    )?;
                }
            }
            JobChange::SetRecipe { name, record, recipe } => {
                self.phase_of(name, *record)?;
                let new = JobRecord { record: *record, job: None, recipe: None };
                self.spread.jobs.entry(name.clone()).or_insert(new).recipe = Some(recipe.clone());
            }
        }
        Ok(Applied::Done)
    }

    fn phase_of(&self, name: &str, record: u64) -> Result<Phase> {
        let found = self.managed.by_name.get(name).filter(|found| found.id == record);
        found.map(|found| found.phase).ok_or_else(|| MetaError::UnknownVolume { name: name.to_owned() })
    }

    /// Ends the job of a branch that has just been finished, or forgets a name that has lost its record.
    pub(super) fn settle_job(&mut self, name: &str) {
        match self.managed.by_name.get(name).map(|record| record.phase) {
            None => _ = self.spread.jobs.remove(name),
            Some(Phase::Ready) => {
                self.spread.jobs.get_mut(name).into_iter().for_each(|record| record.job = None)
            }
            Some(Phase::Creating | Phase::Deleting) => {}
        }
    }
}
