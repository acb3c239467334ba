//! Simulates an operator who uses backup features during fault injection: clone, restore, rewind and its undo, `sextant.as_of`,
//! node drains, and archive outages. The operator works on a separate volume, the ledger, and records which rows existed at which
//! time.
//!
//! | module | purpose |
//! | --- | --- |
//! | `ledger` | the rows expected at each point in time |
//! | `tools` | running commands, engines and SQL |
//!
//! Invariants: during faults an action may fail, but it never produces wrong rows. Once the cluster has recovered, every action
//! succeeds and every recorded time can be queried.

mod ledger;
mod tools;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

use sextant_sim::rng::Rng;
use sextant_testkit::faults::exchange_paths;
use tokio::time::sleep;
use tokio_postgres::Client;

use crate::bank;
use crate::process::RoleProcess;
use crate::report::Report;
use ledger::{Moment, Rows};
pub(crate) use tools::Tools;
use tools::{query, rows};

const VOLUME: &str = "ledger";
/// How long an engine may take to start accepting connections.
const START_LIMIT: Duration = Duration::from_secs(30);
/// The maximum number of recorded times that the final check queries.
const FINAL_MOMENTS: usize = 40;
/// The final check of a short run takes one in this many actions and times.
const SHORT_RUN_STEP: usize = 4;
/// Attempts per action after all faults have ended. Processes need a few seconds to reconnect.
const FINAL_TRIES: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    AsOf,
    CloneNow,
    ClonePast,
    CloneStalled,
    RestorePast,
    Rewind,
    Undo,
    RestoreNewest,
    Drain,
    ArchiveOutage,
    KillEngine,
    FreeSpace,
}

const ACTIONS: [Action; 12] = {
    use Action::*;
    [
        AsOf,
        CloneNow,
        ClonePast,
        CloneStalled,
        RestorePast,
        Rewind,
        Undo,
        RestoreNewest,
        Drain,
        ArchiveOutage,
        KillEngine,
        FreeSpace,
    ]
};

/// The simulated operator, which also writes the ledger's rows.
pub(crate) struct Operator {
    tools: Tools,
    rng: Rng,
    engine: RoleProcess,
    rows: Rows,
    /// The rows that undoing the last rewind would bring back.
    left: Option<Rows>,
    moments: Vec<Moment>,
    /// The dropped branches whose backups may still exist.
    dropped: Vec<String>,
    /// A counter for row values and volume names.
    counter: i64,
    /// The operator's event counts and detected failures.
    report: Report,
}

impl Operator {
    /// Creates the ledger volume. The cluster must be healthy.
    pub(crate) async fn start(tools: Tools, rng: Rng) -> Result<Operator, String> {
        let (engine, rows, report) = (tools.engine(0, VOLUME), Rows::default(), Report::default());
        let mut operator = Operator {
            tools,
            rng,
            engine,
            rows,
            left: None,
            moments: Vec::new(),
            dropped: Vec::new(),
            counter: 0,
            report,
        };
        let create = "create table filler as select repeat(md5(n::text), 30) from generate_series(1, 600) n; \
                      create table ledger (n bigint, filler text)";
        query(&operator.connect().await?, create).await?;
        operator.write().await?;
        // This archives the bank at once, so that health has times to promise even in a short run.
        operator.tools.with_archive(&["history", "keep", "main", "--name", "start"]).await?;
        Ok(operator)
    }

    /// Runs random actions until `is_over` is set, and pauses for `think_time` after each.
    pub(crate) async fn work(&mut self, is_over: &Cell<bool>, think_time: Duration) {
        while !is_over.get() {
            let action = ACTIONS[self.rng.index(ACTIONS.len())];
            if self.attempt(action).await.is_err() {
                sleep(Duration::from_millis(200)).await;
            }
            sleep(think_time).await;
        }
    }

    /// Runs each action once in the recovered cluster, queries the recorded times, and adds the results to the report.
    /// A short run takes a sample of both.
    pub(crate) async fn finish(mut self, report: &mut Report, is_short: bool) {
        let step = if is_short { SHORT_RUN_STEP } else { 1 };
        for action in ACTIONS.into_iter().skip(self.rng.index(step)).step_by(step) {
            let mut outcome = Ok(());
            for _ in 0..FINAL_TRIES {
                outcome = self.attempt(action).await;
                if outcome.is_ok() {
                    break;
                }
            }
            if let Err(why) = outcome {
                self.report.finding(format!("{action:?} fails in the healed cluster: {why}"));
            }
        }
        for moment in
            self.moments.clone().iter().step_by(self.moments.len().div_ceil(FINAL_MOMENTS / step).max(1))
        {
            if let Err(why) = self.look_back(moment).await {
                self.report
                    .finding(format!("{} cannot be queried in the healed cluster: {why}", moment.time));
            }
        }
        report.absorb(self.report);
    }

    async fn attempt(&mut self, action: Action) -> Result<(), String> {
        let outcome = async {
            self.write().await?;
            self.act(action).await
        };
        let outcome = outcome.await;
        self.report.event(&format!("{action:?} {}", if outcome.is_ok() { "done" } else { "refused" }));
        println!("           operator: {action:?} {}", outcome.as_ref().err().map_or("done", String::as_str));
        outcome
    }

    async fn act(&mut self, action: Action) -> Result<(), String> {
        let Moment { time, rows: then } = self.moments[self.rng.index(self.moments.len())].clone();
        match action {
            Action::AsOf => self.look_back(&Moment { time, rows: then }).await,
            Action::CloneNow => self.branch(&["clone"], &self.rows.clone()).await,
            Action::ClonePast => self.branch(&["clone", "--copy", "--at", &time], &then).await,
            Action::CloneStalled => self.clone_stalled().await,
            Action::RestorePast | Action::RestoreNewest => {
                // A restore reads only the archive, so first run `history keep`, which archives everything up to now.
                self.counter += 1;
                self.tools
                    .with_archive(&["history", "keep", VOLUME, "--name", &self.counter.to_string()])
                    .await?;
                match action {
                    Action::RestorePast => self.branch(&["restore", "--at", &time], &then).await,
                    _ => self.branch(&["restore"], &self.rows.clone()).await,
                }
            }
            Action::Rewind => self.rewind(&["--to", &time], then).await,
            Action::Undo => match self.left.clone() {
                Some(left) => self.rewind(&["--undo"], left).await,
                None => Ok(()),
            },
            Action::FreeSpace => self.free_space().await,
            Action::Drain => self.drain().await,
            Action::ArchiveOutage => self.unmount_archive().await,
            Action::KillEngine => {
                self.engine.kill();
                self.branch(&["clone"], &self.rows.clone()).await
            }
        }
    }

    /// Connects to the ledger's engine, starting it if necessary.
    async fn connect(&mut self) -> Result<Client, String> {
        self.engine.take_exit_status();
        self.engine.start().map_err(|error| error.to_string())?;
        Ok(bank::connect_to_writer(&[self.tools.ports[0].0], START_LIMIT)
            .await
            .ok_or("the ledger's engine does not answer")?)
    }

    /// Commits a few rows and records the time before each. Sometimes pauses, to leave the volume idle.
    async fn write(&mut self) -> Result<(), String> {
        let client = self.connect().await?;
        for _ in 0..self.rng.between(1, 4) {
            let time = query(&client, "select clock_timestamp()").await?.pop().ok_or("no time")?;
            self.moments.push(Moment { time, rows: self.rows.clone() });
            if self.rng.chance_percent(10) {
                sleep(Duration::from_millis(1500)).await;
            }
            self.counter += 1;
            let inserted =
                query(&client, &format!("insert into ledger values ({}, repeat('x', 1500))", self.counter))
                    .await;
            self.rows.add(self.counter, inserted.is_ok());
            inserted?;
        }
        Ok(())
    }

    fn compare(&mut self, what: &str, wanted: &Rows, found: &BTreeSet<i64>) {
        self.report.event("points in time compared");
        if let Some(wrong) = wanted.check_found(found) {
            self.report.finding(format!("{what}: {wrong}"));
        }
    }

    async fn look_back(&mut self, moment: &Moment) -> Result<(), String> {
        let client = self.connect().await?;
        query(&client, &format!("set sextant.as_of = '{}'", moment.time)).await?;
        self.compare(&format!("as of {}", moment.time), &moment.rows, &rows(&client).await?);
        Ok(())
    }

    /// Creates a volume with `command` and compares its rows with `wanted`.
    async fn branch(&mut self, command: &[&str], wanted: &Rows) -> Result<(), String> {
        let name = self.make(command).await?;
        self.inspect(&name, command, wanted).await
    }

    async fn make(&mut self, command: &[&str]) -> Result<String, String> {
        self.counter += 1;
        let name = format!("branch-{}", self.counter);
        self.tools.with_archive(&[command, &[VOLUME, "--to", &name]].concat()).await.map(|()| name)
    }

    async fn inspect(&mut self, name: &str, command: &[&str], wanted: &Rows) -> Result<(), String> {
        let mut engine = self.tools.engine(1, name);
        engine.start().map_err(|error| error.to_string())?;
        let client = bank::connect_to_writer(&[self.tools.ports[1].0], START_LIMIT).await;
        let found = rows(&client.ok_or("the new volume's engine does not answer")?).await?;
        self.compare(&format!("{name}, made by {command:?}"), wanted, &found);
        engine.kill();
        // Wait for the lease to expire. If the drop fails, the volume just remains without an engine.
        sleep(Duration::from_secs(1)).await;
        let _ = self.tools.command(&["volume", "drop", name, "--yes", "--no-wait"]).await;
        self.dropped.push(name.to_owned());
        Ok(())
    }

    /// Sweeps the ledger and deletes the backups of its dropped branches. Neither may change its past.
    async fn free_space(&mut self) -> Result<(), String> {
        for name in std::mem::take(&mut self.dropped) {
            // The branch may never have been archived, or a storage node may still have it.
            if self.tools.with_archive(&["history", "delete", &name, "--yes"]).await.is_ok() {
                self.report.event("archives deleted");
            }
        }
        // After a rewind, the ledger has no archive until this.
        self.counter += 1;
        self.tools.with_archive(&["history", "keep", VOLUME, "--name", &self.counter.to_string()]).await?;
        self.tools.with_archive(&["history", "compact", VOLUME]).await
    }

    /// Clones the ledger while its writer is paused, and checks that the clone does not fence the writer.
    async fn clone_stalled(&mut self) -> Result<(), String> {
        self.engine.pause();
        let (before, made) = (self.tools.volume(VOLUME).await, self.make(&["clone"]).await);
        let after = self.tools.volume(VOLUME).await;
        self.engine.resume();
        let (before, after) = (before?, after?);
        // The clone must not change the source's epoch. A missing or replaced copy may change it, because the
        // metadata leader then opens a volume whose engine is unresponsive.
        let has_all_copies = before
            .pgs
            .iter()
            .chain(&after.pgs)
            .all(|pg| pg.replacements.is_empty() && pg.members.iter().all(|member| member.created));
        let has_same_members = before.pgs.iter().zip(&after.pgs).all(|(old, new)| old.members == new.members);
        if before.epoch != after.epoch && has_all_copies && has_same_members {
            self.report.finding(format!(
                "cloning changed the source volume's epoch from {} to {}",
                before.epoch, after.epoch
            ));
        }
        self.inspect(&made?, &["clone"], &self.rows.clone()).await
    }

    /// Rewinds the ledger or undoes a rewind, and checks that the result has the rows `wanted`.
    async fn rewind(&mut self, how: &[&str], wanted: Rows) -> Result<(), String> {
        let before = self.tools.volume(VOLUME).await?.id;
        let outcome = self.tools.with_archive(&[&["rewind", VOLUME, "--yes"], how].concat()).await;
        // A failed command may still have swapped the volume names, or left a volume that an undo would use.
        self.left = None;
        let after = loop {
            if let Ok(volume) = self.tools.volume(VOLUME).await {
                break volume.id;
            }
            sleep(Duration::from_secs(1)).await;
        };
        if after != before {
            self.engine.kill();
            self.left = Some(std::mem::replace(&mut self.rows, wanted));
            let found = rows(&self.connect().await?).await?;
            self.compare(&format!("after rewind {how:?}"), &self.rows.clone(), &found);
        }
        outcome
    }

    /// Drains a node in the zone that has a spare node, then resumes it.
    async fn drain(&mut self) -> Result<(), String> {
        let view = self.tools.meta.cluster().await.map_err(|error| error.to_string())?;
        let nodes: Vec<_> = view.nodes.iter().filter(|node| node.az.0 == 0).collect();
        // Prefer a node that an earlier attempt left draining: draining two would leave the zone too few nodes.
        let node = nodes.iter().find(|node| node.draining).or(nodes.get(self.rng.index(nodes.len().max(1))));
        let node = node.ok_or("no storage node to drain")?.id.to_string();
        let drained = self.tools.command(&["node", "drain", &node]).await;
        self.tools.command(&["node", "resume", &node]).await.and(drained)
    }

    /// Replaces the archive with an empty directory, as if it were unmounted, while it writes to the ledger and triggers
    /// archiving.
    async fn unmount_archive(&mut self) -> Result<(), String> {
        let (archive, away) = (self.tools.archive.clone(), self.tools.archive.with_extension("unmounted"));
        std::fs::create_dir_all(&away).map_err(|error| error.to_string())?;
        exchange_paths(&archive, &away);
        let written = self.write().await;
        let client = self.connect().await;
        if let Ok(client) = client {
            let _ = tokio::time::timeout(Duration::from_secs(3), query(&client, "set sextant.as_of = 'now'"))
                .await;
        }
        exchange_paths(&archive, &away);
        written
    }
}
