//! Plays one seed, and asserts what must hold after each step.

use std::sync::OnceLock;

use sextant_testkit::{output, tool_command};

use super::judge::{self, Dump, assert_same};
use super::pieces::Piece;
use super::plan::{Plan, Sides};
use super::proxy;
use super::setup::{self, own};
use super::steps::Steps;
use super::writers::{Pause, Writers};
use crate::harness::{Database, Migration, Servers, Source};

const CUTOVER: &str = "cutover --timeout-s 120";
const CUTOVER_WITH_WAY_BACK: &str = "cutover --way-back --timeout-s 120";

/// The ways in which a run can end well.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Ending {
    MovedInAndBack,
    /// The way back was refused with its cause.
    MovedIn,
    /// `start` or `cutover` has named the planted cause, and `cancel` has left the source as it was.
    Refused,
    /// `cancel` has undone a killed step.
    Cancelled,
}

struct Run<'a> {
    plan: &'a Plan,
    steps: &'a mut Steps,
    /// The migration from PostgreSQL to Sextant.
    inward: &'a Migration,
    twin: Database,
    /// The source's roles and settings, as the test has last changed them.
    globals: Vec<String>,
    writers: Writers,
}

pub(super) fn play(servers: &Servers, plan: &Plan, steps: &mut Steps) -> Ending {
    let (inward, twin) = setup::create(servers, plan);
    let (old, new) = (own(&inward.from), own(&inward.to));
    let mut writers =
        Writers::new(plan.features.iter().map(|piece| piece.write.clone()).collect(), steps.pace.clone());
    writers.write_everything(&old, 4);
    let mut run = Run { plan, steps, inward: &inward, twin, globals: judge::globals(&old), writers };
    let ending = run.move_in_and_back().unwrap_or_else(|ending| {
        run.writers.during(&old, Pause::Never, || run.steps.finish(&inward, "cancel", 50));
        ending
    });
    let home = if ending == Ending::MovedIn { &new } else { &old };
    run.steps.note("judging the end");
    run.writers.write_everything(home, 1);
    let transactions = run.writers.check_ledger(home);
    run.steps.events.push(format!("{transactions} transactions"));
    assert_same("the roles and settings before and after", &run.globals, &judge::globals(home));
    let mut dump = Dump::of(&inward, home);
    assert_eq!(
        dump.take_own_objects(),
        [""; 0],
        "the side that has the writes keeps objects of the migration"
    );
    if ending == Ending::MovedIn {
        let (status, printed) =
            output(tool_command("sextant").args(["migrate", "detach", "--database", &inward.from.url()]));
        assert!(status.success(), "detach: {printed}");
        dump = Dump::of(&inward, &old);
    }
    assert_same("the twin and the source", &Dump::of(&inward, &run.twin).schema, &dump.schema);
    [&old, &new].into_iter().for_each(judge::assert_no_replication);
    setup::remove(servers);
    ending
}

impl Run<'_> {
    /// Returns an error if the migration must be cancelled.
    fn move_in_and_back(&mut self) -> Result<Ending, Ending> {
        let (plan, inward) = (self.plan, self.inward);
        self.start()?;
        if let causes @ [_, ..] = &plan.no_way_back()[..] {
            self.refused(inward, CUTOVER_WITH_WAY_BACK, causes);
            return self.move_writes(inward, CUTOVER, &plan.changes[0]).map(|()| Ending::MovedIn);
        }
        if plan.provider.is_some() {
            setup::require_passwords(&inward.to);
        }
        self.move_writes(inward, CUTOVER_WITH_WAY_BACK, &plan.changes[0])?;
        self.move_writes(&inward.back(), CUTOVER, &plan.changes[1]).map(|()| Ending::MovedInAndBack)
    }

    fn start(&mut self) -> Result<(), Ending> {
        let (inward, flags) = (self.inward, self.plan.start_flags());
        let start = format!("start {flags}");
        if let Some(obstacle) = &self.plan.obstacle {
            self.steps.events.push(obstacle.name.clone());
            self.refused(inward, &start, &[&obstacle.cause]);
            return Err(Ending::Refused);
        }
        self.writers.during(&own(&inward.from), Pause::Never, || {
            if self.steps.chance(10) {
                self.steps.attempt(inward, &format!("check {flags}"), true);
            }
            let (kills, gives_up) = (self.steps.chance(40), self.steps.chance(12));
            if !self.steps.attempt(inward, &start, kills) {
                if gives_up {
                    return Err(Ending::Cancelled);
                }
                self.steps.finish(inward, &start, 20);
            }
            Ok(())
        })
    }

    /// Asserts that a step names one of `causes` and disturbs no writer.
    fn refused(&mut self, migration: &Migration, step: &str, causes: &[&str]) {
        self.writers
            .during(&own(&migration.from), Pause::Never, || self.steps.refused(migration, step, causes));
    }

    /// Goes from a target that follows the source to one that has the writes and equals it.
    fn move_writes(
        &mut self,
        migration: &Migration,
        cutover: &str,
        change: &Option<(Piece, Sides)>,
    ) -> Result<(), Ending> {
        let (source, target) = (own(&migration.from), own(&migration.to));
        self.writers.write_everything(&source, 1);
        if self.steps.chance(15) {
            self.writers.during(&source, Pause::Never, || self.steps.finish(migration, "verify", 40));
        }
        let has_moved = match change {
            Some((piece, sides)) => self.change_schema(migration, cutover, piece, *sides)?,
            None => false,
        };
        if !has_moved {
            self.cut_over(migration, cutover)?;
        }
        self.steps.note("comparing the dumps");
        source.as_user("app").refuses("begin read write; insert into ledger values (0)", "25006");
        self.writers.check_ledger(&target);
        self.assert_equal_dumps(&source);
        Ok(())
    }

    /// Returns whether a cutover has moved the writes before the change could run.
    fn change_schema(
        &mut self,
        migration: &Migration,
        cutover: &str,
        piece: &Piece,
        sides: Sides,
    ) -> Result<bool, Ending> {
        self.steps.events.push(format!("{} {sides:?}", piece.name));
        let (source, target) = (own(&migration.from), own(&migration.to));
        let ddl = format!("set role app; {}", piece.sql);
        // A provider's administrator cannot disable a superuser's event trigger, whose rows the fence refuses.
        let mode = if migration.to.user == target.user { "origin" } else { "replica" };
        let begin = format!("begin read write; set local session_replication_role = {mode}");
        let change_target = || target.sql(&format!("{begin}; {ddl}; commit"));
        if sides == Sides::Both {
            change_target();
        }
        if sides != Sides::DuringCutover {
            source.sql(&ddl);
        } else if !self.change_during_cutover(migration, cutover, &ddl, &piece.cause) {
            return Ok(true);
        }
        source.as_user("app").sql(&piece.write);
        if piece.has("global") {
            self.globals = judge::globals(&source);
        } else {
            self.twin.sql(&ddl);
        }
        if matches!(sides, Sides::TargetLate | Sides::SourceOnly) {
            self.refused(migration, cutover, &[&piece.cause]);
        }
        match sides {
            Sides::SourceOnly => return Err(Ending::Refused),
            Sides::Both => {}
            _ => drop(change_target()),
        }
        if piece.has("start-again") {
            let start = format!("start {}", self.plan.start_flags());
            self.writers.during(&source, Pause::Never, || self.steps.finish(migration, &start, 30));
            source.as_user("app").sql(&piece.write);
        }
        Ok(false)
    }

    /// Returns whether the source has accepted the DDL. The cutover must refuse exactly then.
    fn change_during_cutover(
        &mut self,
        migration: &Migration,
        cutover: &str,
        ddl: &str,
        cause: &str,
    ) -> bool {
        let (source, target) = (own(&migration.from), own(&migration.to));
        let (nth, answer) = (self.steps.draw_statement(cutover), OnceLock::new());
        // The command waits meanwhile, and may hold a lock that the DDL needs.
        let change = |_| drop(answer.set(source.try_sql(&format!("set lock_timeout = 1000; {ddl}"))));
        let outcome = self.writers.during(&source, Pause::Repeated(&target), || {
            proxy::run(migration, cutover, &self.steps.pace, nth, change)
        });
        self.steps.note(&format!(
            "{cutover}, with DDL at {:?}: {answer:?}: {}",
            outcome.reached,
            outcome.printed.trim()
        ));
        let is_changed = answer.get().is_some_and(Result::is_ok);
        assert_ne!(outcome.status.success(), is_changed, "{}", outcome.printed);
        assert!(
            !is_changed || [cause, "changed"].iter().any(|text| outcome.printed.contains(text)),
            "{}",
            outcome.printed
        );
        is_changed
    }

    fn cut_over(&mut self, migration: &Migration, cutover: &str) -> Result<(), Ending> {
        let (source, target) = (own(&migration.from), own(&migration.to));
        let kills = self.steps.chance(60);
        let gives_up = self.steps.chance(15) && migration.from.port == self.inward.from.port;
        let pause = if kills { Pause::Repeated(&target) } else { Pause::Once(&target) };
        self.writers.during(&source, pause, || {
            if self.steps.attempt(migration, cutover, kills) {
                return Ok(());
            }
            if gives_up {
                let (status, printed) = output(&mut migration.command("cancel"));
                self.steps.note(&format!("cancel: {}", printed.trim()));
                if status.success() {
                    return Err(Ending::Cancelled);
                }
                assert!(printed.contains("the writes have moved"), "cancel: {printed}");
            }
            self.steps.finish(migration, cutover, 20);
            Ok(())
        })
    }

    fn assert_equal_dumps(&self, retired: &Database) {
        let sides = [own(&self.inward.from), own(&self.inward.to)];
        let [mut postgres, mut sextant] = sides.each_ref().map(|side| Dump::of(self.inward, side));
        postgres.take_own_objects();
        sextant.take_own_objects();
        let follower = if retired.port == sides[0].port { &mut postgres } else { &mut sextant };
        follower.enable_event_triggers();
        // Sextant lacks the functions that Cloud SQL grants to its own role.
        postgres
            .schema
            .retain(|sql| !(sql.contains("replication_origin") && sql.ends_with(" TO cloudsqlsuperuser;")));
        if self.plan.source == Source::Postgres18 && postgres.schema != sextant.schema {
            sextant.reprint(self.inward, &self.twin);
        }
        // Version 15 does not name these constraints, and either side may have that version.
        if postgres.schema != sextant.schema {
            sextant.remove_not_null_names();
            postgres.remove_not_null_names();
        }
        assert_same("the schemas of PostgreSQL and Sextant", &postgres.schema, &sextant.schema);
        assert_same("the rows of PostgreSQL and Sextant", &postgres.data, &sextant.data);
        assert_same(
            "the roles of PostgreSQL and Sextant",
            &judge::globals(&sides[0]),
            &judge::globals(&sides[1]),
        );
    }
}
