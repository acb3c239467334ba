//! Plays a workload under conditions.
//!
//! A first run without them notes the session's state before each statement, from which each condition chooses its *places*. Some
//! conditions change answers by nature: a restart ends the session, and a policy needs another role. A *control run* has those
//! side effects without the condition itself, and the places where it changes an answer are given up. Every difference that
//! remains is a fault.

use std::collections::BTreeSet;

use libtest_mimic::Failed;
use sextant_sql::StatementKind;

use super::conditions::Kind;
use super::stage::{Layout, Stage};
use super::workload::Workload;
use crate::file::{Answer, Case};

/// After this many control runs with differences, each further one gives up all places before its differences.
const CAREFUL_CONTROL_RUNS: usize = 6;
/// The number of lines that a difference shows of each answer.
const SHOWN_LINES_MAX: usize = 8;

/// What the parser and the first run tell about a case.
pub(super) struct Facts {
    /// The kinds of its statements. There are none after a syntax error.
    pub(super) kinds: Vec<StatementKind>,
    /// Whether the session is outside a transaction block before it.
    pub(super) is_idle: bool,
    /// Whether the session is idle, and has no state that the engine reports as bound to it, such as temporary tables.
    pub(super) is_movable: bool,
}

/// A case as one condition sees it.
pub(super) struct Step<'a> {
    pub(super) workload: &'a Workload,
    pub(super) case: &'a Case,
    pub(super) facts: &'a Facts,
    /// Whether the condition has a place here.
    pub(super) is_place: bool,
}

#[derive(Default)]
pub(super) struct Outcome {
    pub(super) statements: usize,
    /// For each condition, the number of statements that ran under it.
    pub(super) affected: Vec<usize>,
    /// The position and the description of each wrong answer.
    pub(super) differences: Vec<(usize, String)>,
}

type Placed = (&'static Kind, BTreeSet<usize>);

pub(super) fn cross(mut workload: Workload, kinds: &[&'static Kind]) -> Result<Outcome, Failed> {
    let facts = survey(&mut workload)?;
    let mut placed: Vec<Placed> = kinds.iter().map(|kind| (*kind, (kind.places)(&facts))).collect();
    for run in 0.. {
        let controlled: Vec<Placed> =
            placed.iter().filter(|(kind, places)| kind.has_control && !places.is_empty()).cloned().collect();
        if controlled.is_empty() {
            break;
        }
        let outcome = play(&workload, &facts, &controlled, Layout { is_control: true, ..Layout::of(&[]) })?;
        // The latest place before a difference is the likeliest cause.
        let latest = |(at, _): &(usize, String)| {
            controlled.iter().filter_map(|(_, places)| places.range(..=at).next_back().copied()).max()
        };
        let causes: BTreeSet<usize> = outcome.differences.iter().filter_map(latest).collect();
        let Some(last) = causes.last() else { break };
        for (_, places) in placed.iter_mut().filter(|(kind, _)| kind.has_control) {
            places.retain(|at| if run < CAREFUL_CONTROL_RUNS { !causes.contains(at) } else { at > last });
        }
    }
    play(&workload, &facts, &placed, Layout::of(kinds))
}

/// Runs a workload without conditions, and gives generated cases their expected answers.
fn survey(workload: &mut Workload) -> Result<Vec<Facts>, Failed> {
    let mut stage = Stage::start(Layout { reports_state: true, ..Layout::of(&[]) })?;
    let mut all = Vec::new();
    for case in &mut workload.cases {
        let kinds = sextant_sql::parse(&case.sql).into_iter().flatten().map(|parsed| parsed.kind.clone());
        let (is_idle, is_bound) = (stage.client.is_idle(), stage.client.has_unmovable_state());
        all.push(Facts { kinds: kinds.collect(), is_idle, is_movable: is_idle && !is_bound });
        let answer = stage.client.run(&case.sql);
        if !workload.is_recorded {
            case.answer = answer;
        }
    }
    Ok(all)
}

fn play(workload: &Workload, facts: &[Facts], placed: &[Placed], layout: Layout) -> Result<Outcome, Failed> {
    let mut stage = Stage::start(layout)?;
    let mut conditions: Vec<_> = placed.iter().map(|(kind, _)| (kind.start)()).collect();
    let mut outcome =
        Outcome { statements: facts.len(), affected: vec![0; placed.len()], ..Outcome::default() };
    for (at, (case, facts)) in workload.cases.iter().zip(facts).enumerate() {
        let step = |n: usize| Step { workload, case, facts, is_place: placed[n].1.contains(&at) };
        for (n, condition) in conditions.iter_mut().enumerate() {
            condition.before(&mut stage, &step(n))?;
        }
        let mut answer = stage.run(&case.sql, &facts.kinds);
        conditions.iter().for_each(|condition| condition.complete_answer(case, &mut answer));
        if !workload.accepts(case, &answer) {
            stage.faults.push(difference("", case, &answer));
        }
        for (n, condition) in conditions.iter_mut().enumerate() {
            outcome.affected[n] += usize::from(condition.after(&mut stage, &step(n))?);
        }
        outcome.differences.extend(stage.faults.drain(..).map(|text| (at, text)));
    }
    for condition in &mut conditions {
        condition.end(&mut stage)?;
    }
    outcome.differences.extend(stage.faults.drain(..).map(|text| (facts.len(), text)));
    Ok(outcome)
}

/// Describes a wrong answer, from the first line that differs.
pub(super) fn difference(heading: &str, case: &Case, actual: &Answer) -> String {
    let (actual, expected) = (actual.to_string(), case.answer.to_string());
    let same = actual.lines().zip(expected.lines()).take_while(|(one, other)| one == other).count();
    let [actual, expected] = [&actual, &expected]
        .map(|text| text.split_inclusive('\n').skip(same).take(SHOWN_LINES_MAX).collect::<String>());
    format!("{heading}{}{actual}instead of\n{expected}\n", case.sql)
}
