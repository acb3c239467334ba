//! A seeded test of non-interference: a role gets the same answers from two databases that differ only in
//! rows that policies or views hide from it.
//!
//! | file | job |
//! | --- | --- |
//! | `fixture.sql` | the rows of both databases, the spies, and the check that hidden rows are intact |
//! | `schema.grammar` | tables, policies and views, and how the two databases differ |
//! | `statements.grammar`, `conditions.grammar` | what the role runs |
//! | [`twins`] | plays a script on both databases, and judges the answers |
//!
//! `docs/internals/testing.md` describes the environment variables.

mod twins;

use std::collections::BTreeMap;
use std::env;
use std::net::SocketAddr;
use std::path::Path;

use libtest_mimic::Failed;
use sextant_redo::FeatureLevel;
use sextant_testkit::by_tier;
use sextant_testkit::postgres::PostgresServer;

use self::twins::{Fault, Step, Twins};
use crate::generator::environment::{running_server, selected_seeds};
use crate::generator::grammar::Grammar;
use crate::generator::script::Script;
use crate::mode::Mode;

/// The seeds take these modes in turn. The grammar has a start rule with the name of each, and one for
/// PostgreSQL, which ignores them.
const MODES: [Mode; 4] = [Mode::Plain, Mode::Vectorized, Mode::Forced, Mode::Literal];
/// By default only this many failures are reduced, because a reduction runs its script many times.
const REDUCED_MAX: usize = 2;
/// A difference that may be chance is a fault if this many replays in a row repeat it exactly.
const REPEATS: usize = 3;
const REPLAYS_MAX: usize = 8;

/// Reads a file at run time, so that a change of the grammar needs no build.
fn read(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers/tenants");
    std::fs::read_to_string(folder.join(name)).expect(name)
}

fn read_grammar() -> Grammar {
    Grammar::parse(&["schema.grammar", "statements.grammar", "conditions.grammar"].map(read).concat())
}

/// Returns the statements that play a seed on one empty database.
pub(crate) fn statements(seed: u64) -> Vec<String> {
    twins::statements_for_one(&Script(read("fixture.sql")), &Script(read_grammar().expand("plain", seed)))
}

/// Runs the seeds on an engine in this process, or on the server that the environment selects.
pub(crate) fn check_non_interference() -> Result<(), Failed> {
    if let Some((address, database)) = running_server("SEXTANT_TENANT_URL")? {
        return check_server(address, &database, false);
    }
    if env::var_os("SEXTANT_TENANT_POSTGRES").is_some() {
        let settings = ["jit=off", "log_min_messages=fatal", "autovacuum=off"];
        let Some(server) = PostgresServer::start_if_installed("postgres", &settings) else { return Ok(()) };
        return check_server(SocketAddr::from(([127, 0, 0, 1], server.port())), "postgres", true);
    }
    let (_runtime, _, address) = crate::serve(crate::prepared::prepared_store(), FeatureLevel::CURRENT)?;
    check_server(address, "postgres", false)
}

fn check_server(address: SocketAddr, database: &str, is_postgres: bool) -> Result<(), Failed> {
    let twins = Twins::create(address, database, &Script(read("fixture.sql")))?;
    let outcome = check_seeds(&twins, is_postgres);
    outcome.and(twins.remove())
}

/// Runs every seed, whatever the earlier ones have shown.
fn check_seeds(twins: &Twins, is_postgres: bool) -> Result<(), Failed> {
    let grammar = read_grammar();
    let reduced_max = env::var("SEXTANT_TENANT_REDUCE").map_or(Ok(REDUCED_MAX), |count| count.parse())?;
    let is_logged = env::var_os("SEXTANT_TENANT_LOG").is_some();
    let (mut failed, mut totals) = (Vec::new(), Totals::default());
    for seed in selected_seeds("SEXTANT_TENANT_SEEDS", 0..by_tier(4, 24, 400)) {
        let mode = MODES[seed as usize % MODES.len()];
        let start_rule = if is_postgres { "postgres".to_owned() } else { mode.name() };
        let script = Script(grammar.expand(&start_rule, seed));
        let steps = play_until_repeated(twins, &script, mode, seed)?;
        for step in &steps {
            totals.add(step);
            if is_logged {
                eprint!("{}{}", step.sql, step.answers[0]);
            } else if step.is_invalid() {
                eprint!("seed {seed} has an invalid statement:\n{}{}", step.sql, step.answers[0]);
            }
        }
        let Some((step, fault)) = steps.last().and_then(|step| Some((step, step.fault()?))) else { continue };
        eprint!("seed {seed} in mode {}: {fault}\n{step}", mode.name());
        failed.push(seed.to_string());
        if failed.len() <= reduced_max {
            let role_steps = steps.iter().filter(|step| step.is_of_role).count();
            print_reduced(twins, &script, mode, role_steps, &fault)?;
        }
    }
    eprintln!("{}", totals.summary());
    if !failed.is_empty() {
        return Err(format!("{} seeds failed: {}", failed.len(), failed.join(",")).into());
    }
    totals.check()
}

/// Plays a script again while the databases agree on a step's error but not on the rest. Scans compute rows
/// ahead in batches whose ends depend on timing, so the notices and counts of a statement that ends early can
/// differ by chance. A leak gives each database the same answer every time.
fn play_until_repeated(twins: &Twins, script: &Script, mode: Mode, seed: u64) -> Result<Vec<Step>, Failed> {
    let (mut steps, mut repeats) = (twins.play(script, mode)?, 0);
    for replay in 0.. {
        let Some(step) = steps.last().filter(|step| step.may_differ_by_chance() && repeats < REPEATS) else {
            break;
        };
        if replay == REPLAYS_MAX {
            eprintln!("seed {seed} ends early, because its answers vary in every run");
            steps.pop();
            break;
        }
        let again = twins.play(script, mode)?;
        if again.last().is_some_and(|last| last.answers == step.answers) {
            repeats += 1;
        } else {
            eprint!("seed {seed} has a difference that did not recur:\n{step}");
            repeats = 0;
        }
        steps = again;
    }
    Ok(steps)
}

/// Prints a shorter script with the same fault, which the script showed after `role_steps` of the role.
fn print_reduced(
    twins: &Twins,
    script: &Script,
    mode: Mode,
    role_steps: usize,
    fault: &Fault,
) -> Result<(), Failed> {
    let still_fails = |script: &Script| {
        twins.play(script, mode).is_ok_and(|steps| steps.last().and_then(Step::fault).as_ref() == Some(fault))
    };
    // Most faults need none of the role's earlier statements, and one run shows that.
    let alone = twins::with_role_steps(script, role_steps.saturating_sub(1)..role_steps);
    let script = if still_fails(&alone) { alone } else { twins::with_role_steps(script, 0..role_steps) };
    let steps = twins.play(&script.reduced(still_fails), mode)?;
    eprintln!("-- Reduced. Run it after fixture.sql, with generated.twin set to 1 and to 2.");
    mode.settings().iter().for_each(|(name, value)| eprintln!("set {name} = {value};"));
    for step in steps {
        match step.fault() {
            Some(_) => eprintln!("{step}"),
            None => eprint!("{}", step.sql),
        }
    }
    Ok(())
}

/// What the role's statements did, which shows whether the run has tested anything.
#[derive(Default)]
struct Totals {
    statements: usize,
    invalid: usize,
    spy_calls: usize,
    /// The number of statements that ended with each SQLSTATE.
    errors: BTreeMap<String, usize>,
}

impl Totals {
    fn add(&mut self, step: &Step) {
        if !step.is_of_role {
            return;
        }
        self.statements += 1;
        self.invalid += usize::from(step.is_invalid());
        self.spy_calls += step.spy_calls();
        if let Some(code) = step.answers[0].sqlstate() {
            *self.errors.entry(code.to_owned()).or_default() += 1;
        }
    }

    fn failed(&self) -> usize {
        self.errors.values().sum()
    }

    fn summary(&self) -> String {
        let Totals { statements, invalid, spy_calls, errors } = self;
        let failed = self.failed();
        format!(
            "{statements} statements, {spy_calls} calls of spies, {invalid} invalid, {failed} errors: {errors:?}"
        )
    }

    fn check(&self) -> Result<(), Failed> {
        // A single seed says little about the shares.
        if self.statements < 200 {
            Ok(())
        } else if self.invalid * 100 > self.statements {
            Err("more than one in a hundred generated statements is invalid".into())
        } else if self.failed() * 3 > self.statements {
            Err("more than a third of the generated statements end with an error".into())
        } else if self.spy_calls == 0 {
            Err("no generated statement called a spy".into())
        } else {
            Ok(())
        }
    }
}
