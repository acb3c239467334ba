//! Carries what logical replication does not. Each kind is compared first, so a repeated run moves only what has changed.
//!
//! | module | purpose |
//! | --- | --- |
//! | `large_objects`, `stamps` | large objects, and how to find those that have changed |
//! | `unlogged`, `rows` | unlogged tables, and the copying of rows |
//! | `sequences` | the values of sequences |
//! | `views` | materialized views |
//!
//! An error can leave a transaction or a COPY open, so the caller must then close or replace both connections.

pub(crate) mod large_objects;
pub(crate) mod rows;
mod sequences;
mod stamps;
mod unlogged;
mod views;

use stamps::Stamps;

use crate::check::CheckReport;
use crate::checksum::{Table, list_tables};
use crate::error::{Result, refused};
use crate::migration::Migration;

pub(crate) const BEGIN_SNAPSHOT: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

/// What was found before the pause, and need not be read again in it.
pub(crate) struct Baseline {
    large_objects: Stamps,
    unlogged_tables: Vec<Table>,
}

/// The number of objects of each kind that are equal on both sides.
#[derive(Debug, Default)]
pub(crate) struct Carried {
    pub(crate) sequences: usize,
    pub(crate) large_objects: usize,
    pub(crate) unlogged_tables: usize,
}

impl Migration<'_> {
    /// Finds the data that would have to be carried but cannot be.
    pub(crate) async fn check_carried(&mut self, report: &mut CheckReport) -> Result<()> {
        self.check_large_objects(report).await?;
        self.check_unlogged_tables(report).await?;
        self.check_sequences(report).await
    }

    /// Carries everything once, so that queries can be tested on the target.
    pub(crate) async fn carry_at_start(&mut self, report: &mut CheckReport) -> Result<()> {
        self.carry_bulk().await?;
        for (view, problem) in self.refresh_materialized_views().await? {
            let state = match problem {
                Some(problem) => format!("it could not be refreshed, which the cutover requires: {problem}"),
                None => "it has the rows of this moment, and the cutover refreshes it again".to_owned(),
            };
            report.add(false, "materialized_view", format!("MATERIALIZED VIEW {view}"), state);
        }
        Ok(())
    }

    /// Does the slow part while the source accepts writes.
    pub(crate) async fn carry_before_pause(&mut self) -> Result<Baseline> {
        let baseline = self.carry_bulk().await?;
        for (view, problem) in self.refresh_materialized_views().await? {
            if let Some(problem) = problem {
                return refused(format!(
                    "the target cannot refresh the materialized view {view}: {problem}. Remove the cause, or refresh it WITH NO DATA in the source"
                ));
            }
        }
        self.source.note_stamps(&baseline.large_objects).await.map(|()| baseline)
    }

    /// Makes the target equal to the source, whose writes have stopped and whose schema is as it was for `baseline`.
    pub(crate) async fn carry_in_pause(&mut self, baseline: &Baseline) -> Result<Carried> {
        let stamps = self.carry_large_objects(Some(&baseline.large_objects)).await?;
        self.carry_unlogged_tables(&baseline.unlogged_tables, true).await?;
        self.source.note_stamps(&stamps).await?;
        self.hand_over_jobs().await?;
        self.carry_reference_systems().await?;
        Ok(Carried {
            sequences: self.carry_sequences().await?,
            large_objects: stamps.count(),
            unlogged_tables: baseline.unlogged_tables.len(),
        })
    }

    async fn carry_bulk(&mut self) -> Result<Baseline> {
        let (mut unlogged_tables, _) = list_tables(&mut self.source, &mut self.target).await?;
        unlogged_tables.retain(|table| table.is_unlogged);
        let has_late_objects = self.target.has_late_large_objects().await?;
        self.target.forget_stamps().await?;
        if has_late_objects {
            return refused(
                "large objects were written in the target after the writes had left it. Save those that you need: the next run replaces them with the source's",
            );
        }
        self.carry_sequences().await?;
        self.copy_jobs().await?;
        self.carry_reference_systems().await?;
        let large_objects = self.carry_large_objects(None).await?;
        self.carry_unlogged_tables(&unlogged_tables, false).await?;
        Ok(Baseline { large_objects, unlogged_tables })
    }
}
