//! Runs the steps of a migration, kills some of them at a drawn statement, and records what happened.

use std::os::unix::process::ExitStatusExt;
use std::time::Instant;

use fastrand::Rng;
use sextant_testkit::{signal, wait_gone};

use super::plan::chance;
use super::writers::Pace;
use super::{pieces, proxy};
use crate::harness::Migration;

pub(super) struct Steps {
    pub(super) seed: u64,
    pub(super) rng: Rng,
    pub(super) pace: Pace,
    /// What the seed's line reports.
    pub(super) events: Vec<String>,
    /// What is printed if the seed fails.
    pub(super) trace: Vec<String>,
    pub(super) started: Instant,
}

impl Steps {
    pub(super) fn note(&mut self, text: &str) {
        let line = format!("{:6.1?} {text}", self.started.elapsed());
        match std::env::var_os("SEXTANT_MIGRATION_LOG") {
            Some(_) => println!("    seed {}: {line}", self.seed),
            None => self.trace.push(line),
        }
    }

    pub(super) fn chance(&mut self, percent: u8) -> bool {
        chance(&mut self.rng, percent)
    }

    /// Draws one of a step's statements. `statements.txt` has a little more than their usual number.
    pub(super) fn draw_statement(&mut self, step: &str) -> usize {
        let counts = pieces::text("statements.txt");
        let (count, _) = counts
            .lines()
            .filter_map(|line| line.split_once(' '))
            .find(|(_, start)| step.starts_with(start))
            .expect(step);
        self.rng.usize(1..=count.parse().expect("a number"))
    }

    /// Runs a step, and kills it if `kills` and it reaches the drawn statement. Returns whether it has finished instead.
    pub(super) fn attempt(&mut self, migration: &Migration, step: &str, kills: bool) -> bool {
        let nth = if kills { self.draw_statement(step) } else { usize::MAX };
        self.note(step);
        let outcome = proxy::run(migration, step, &self.pace, nth, |pid| {
            signal(pid, libc::SIGKILL);
            wait_gone(pid);
        });
        if outcome.status.signal() == Some(libc::SIGKILL) {
            self.events.push(format!("{} killed at {nth}", step.split(' ').next().unwrap_or_default()));
            self.note(&format!("killed at {}", outcome.reached.expect("the test has killed it")));
            return false;
        }
        assert!(outcome.status.success(), "{step}: {}: {}", outcome.status, outcome.printed);
        self.note(&format!("{step} has finished after {} statements", outcome.statements));
        true
    }

    /// Runs a step until it has finished. Each attempt is killed with this chance.
    pub(super) fn finish(&mut self, migration: &Migration, step: &str, kill_percent: u8) {
        loop {
            let kills = self.chance(kill_percent);
            if self.attempt(migration, step, kills) {
                return;
            }
        }
    }

    pub(super) fn refused(&mut self, migration: &Migration, step: &str, causes: &[&str]) {
        self.note(step);
        let printed = migration.fails(step, "");
        assert!(
            causes.iter().any(|cause| printed.contains(cause)),
            "{step} should name one of {causes:?}: {printed}"
        );
        self.note(printed.trim());
    }
}
