//! Migrates drawn databases under writes, DDL and kills. `docs/internals/testing.md` describes what each run must show.
//!
//! | module | purpose |
//! | --- | --- |
//! | `plan`, `tables`, `pieces` | draw the source, its schema and its changes |
//! | `setup` | creates and removes the databases |
//! | `run` | the course of one seed |
//! | `steps`, `proxy` | run the command, and kill it at a statement |
//! | `writers` | the application and its ledger |
//! | `judge` | compares dumps |

mod judge;
mod pieces;
mod plan;
mod proxy;
mod run;
mod setup;
mod steps;
mod tables;
mod writers;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;
use std::{env, thread};

use fastrand::Rng;
use sextant_testkit::by_tier;

use self::plan::{Plan, source_of};
use self::run::Ending;
use self::steps::Steps;
use self::writers::Pace;
use crate::harness::{Servers, Source};

/// Returns the seeds that `SEXTANT_MIGRATION_SEEDS` lists, as in `7,10..20`, or those of the tier.
fn seeds() -> Vec<u64> {
    let Ok(list) = env::var("SEXTANT_MIGRATION_SEEDS") else { return (0..by_tier(2, 4, 100)).collect() };
    let number = |text: &str| text.parse::<u64>().expect("a seed is a number");
    let range = |item: &str| match item.split_once("..") {
        Some((start, end)) => number(start)..number(end),
        None => number(item)..number(item) + 1,
    };
    list.split(',').flat_map(range).collect()
}

/// Plays a seed and prints its line. Returns `None` if it has failed.
fn play(servers: &Servers, seed: u64) -> Option<Ending> {
    let mut rng = Rng::with_seed(seed);
    let plan = Plan::draw(source_of(seed), &mut rng);
    let mut steps = Steps {
        seed,
        rng,
        pace: Pace::default(),
        events: Vec::new(),
        trace: Vec::new(),
        started: Instant::now(),
    };
    steps.note(&format!("the database {} has the settings {:?}", plan.database, plan.settings));
    let ending = thread::scope(|scope| {
        let thread = thread::Builder::new().name(format!("seed {seed}"));
        thread.spawn_scoped(scope, || run::play(servers, &plan, &mut steps)).expect("a thread").join().ok()
    });
    let result = ending.map_or("FAILED".to_owned(), |ending| format!("{ending:?}"));
    let mut lines = vec![format!(
        "seed {seed}: {result} in {:.1?}: {plan}; {}",
        steps.started.elapsed(),
        steps.events.join(", ")
    )];
    if ending.is_none() {
        lines.extend(steps.trace);
    }
    println!("{}", lines.join("\n    "));
    ending
}

/// Plays seeds from a queue on one pair of servers, which is replaced after a failure.
fn play_queue(queue: &Mutex<Vec<u64>>) -> Vec<(u64, Option<Ending>)> {
    let (mut kept, mut endings) = (None, Vec::new());
    for seed in std::iter::from_fn(|| queue.lock().expect("no panic").pop()) {
        let servers =
            kept.take().or_else(|| Servers::start(source_of(seed), &[])).expect("the source is installed");
        let ending = play(&servers, seed);
        kept = ending.map(|_| servers);
        endings.push((seed, ending));
    }
    endings
}

#[test]
#[ignore = "ci tier"]
fn drawn_migrations_end_equal_or_are_refused_with_their_cause() {
    let jobs = env::var("SEXTANT_MIGRATION_JOBS").map_or(1, |jobs| jobs.parse().expect("a number of jobs"));
    let sources =
        [Source::Postgres15, Source::Postgres18].into_iter().filter(|source| source.binaries().is_some());
    let queue = |source| {
        Mutex::new(Vec::from_iter(seeds().into_iter().rev().filter(|seed| source_of(*seed) == source)))
    };
    let queues = Vec::from_iter(sources.map(queue));
    let mut endings = BTreeMap::<Option<Ending>, Vec<u64>>::new();
    thread::scope(|scope| {
        let queues = queues.iter().flat_map(|queue| std::iter::repeat_n(queue, jobs));
        let threads = Vec::from_iter(queues.map(|queue| scope.spawn(|| play_queue(queue))));
        for (seed, ending) in threads.into_iter().flat_map(|thread| thread.join().expect("the servers start"))
        {
            endings.entry(ending).or_default().push(seed);
        }
    });
    let counts =
        BTreeMap::from_iter(endings.iter().filter_map(|(ending, seeds)| Some(((*ending)?, seeds.len()))));
    println!("{counts:?}");
    assert_eq!(endings.get(&None), None, "these seeds have failed; SEXTANT_MIGRATION_SEEDS selects them");
    let all = counts.values().sum::<usize>();
    let [one_way, both_ways] =
        [Ending::MovedIn, Ending::MovedInAndBack].map(|ending| counts.get(&ending).unwrap_or(&0));
    assert!(
        all < 100 || (2 * (one_way + both_ways) > all && 3 * both_ways > all),
        "most seeds must move in, and a third of all must also move back"
    );
}
