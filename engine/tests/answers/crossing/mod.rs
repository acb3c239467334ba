//! The crossing harness: it runs the recorded answers and the generators under conditions that must change no answer, alone and in
//! drawn pairs.
//!
//! | module | job |
//! | --- | --- |
//! | [`conditions`] | the list of conditions, and the short ones |
//! | [`old_snapshot`], [`policy`], [`http`] | the longer conditions |
//! | [`workload`] | the statements with their expected answers |
//! | [`player`] | finds where conditions apply, and plays a workload under them |
//! | [`stage`], [`processes`] | the client and its servers, in this process or as real ones |
//! | [`exceptions`] | the list of what is left out, with reasons |
//!
//! `docs/internals/testing.md` describes the environment variables.

mod conditions;
mod exceptions;
mod http;
mod old_snapshot;
mod player;
mod policy;
mod processes;
mod stage;
mod workload;

use std::collections::BTreeMap;
use std::env;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use libtest_mimic::{Failed, Trial};
use sextant_testkit::cluster::Volume;
use sextant_testkit::{Tier, by_tier, program, skip};

use self::conditions::{CONDITIONS, Kind};
use self::exceptions::Exceptions;
use self::stage::Layout;
use self::workload::Source;

/// A cluster is replaced after this many workloads, because it keeps their volumes.
const WORKLOADS_PER_CLUSTER: usize = 20;
/// The shares of fewer workloads say little, and are not checked.
const JUDGED_WORKLOADS_MIN: usize = 6;

/// Returns a test for each condition of the current tier, and one for pairs. `files` are the answer files with their names.
pub(crate) fn trials(files: Vec<(String, PathBuf)>) -> Vec<Trial> {
    let sources = Arc::new(Source::all(files));
    // The quick tier also runs without the program `sextant`.
    let is_in_tier = |kind: &&Kind| Tier::current() > Tier::Quick || !Layout::of(&[kind]).has_processes;
    let kinds: Vec<&Kind> = CONDITIONS.iter().filter(is_in_tier).collect();
    let pairs =
        kinds.iter().enumerate().flat_map(|(n, one)| kinds[n + 1..].iter().map(|other| vec![*one, *other]));
    let mut pairs: Vec<Vec<&Kind>> = pairs.collect();
    if let Ok(wanted) = env::var("SEXTANT_CROSSING_PAIR") {
        pairs.retain(|pair| pair.iter().all(|kind| wanted.split('+').any(|name| name == kind.name)));
        assert!(
            !pairs.is_empty(),
            "SEXTANT_CROSSING_PAIR names two conditions of this tier, such as policy+restart"
        );
    }
    let singles = kinds.iter().map(|kind| (kind.name, vec![vec![*kind]]));
    let trial = |(name, choices): (&'static str, Vec<Vec<&'static Kind>>)| {
        let sources = sources.clone();
        Trial::test(format!("crossing::{name}"), move || run(name, &choices, &sources))
    };
    singles.chain([("pairs", pairs)]).map(trial).collect()
}

/// Returns a number that depends only on the seed and the words, so a new file changes no other file's draws.
fn draw(words: &[&str]) -> usize {
    let seed = env::var("SEXTANT_CROSSING_SEED").unwrap_or_default();
    let sum = crc32c::crc32c(format!("{seed} {words:?}").as_bytes());
    // A checksum is linear, so similar names would get related draws.
    (u64::from(sum).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize
}

/// Returns the workloads that the tier and the environment select for a test.
fn select<'s>(test: &str, has_processes: bool, sources: &'s [Source]) -> Vec<&'s Source> {
    if let Ok(wanted) = env::var("SEXTANT_CROSSING_ONLY") {
        return sources.iter().filter(|one| wanted.split(',').any(|part| one.name.contains(part))).collect();
    }
    let (generated, mut files): (Vec<&Source>, Vec<&Source>) =
        sources.iter().partition(|one| one.is_generated());
    files.sort_by_cached_key(|file| draw(&[test, &file.name]));
    files.truncate(by_tier(6, if has_processes { 5 } else { 24 }, usize::MAX));
    files.extend(generated);
    let Ok(part) = env::var("SEXTANT_CROSSING_PART") else { return files };
    let numbers = part.split_once('/').and_then(|(k, n)| Some((k.parse::<usize>().ok()?, n.parse().ok()?)));
    let (k, n) = numbers.filter(|(k, n)| (1..=*n).contains(k)).expect("SEXTANT_CROSSING_PART is like 2/3");
    files.into_iter().skip(k - 1).step_by(n).collect()
}

/// The statements of the workloads that had a condition.
#[derive(Default)]
struct Coverage {
    workloads: usize,
    all: usize,
    /// Those that really ran under it.
    affected: usize,
}

/// Runs each selected workload under one of `choices`, whatever the earlier ones have shown.
fn run(test: &str, choices: &[Vec<&'static Kind>], sources: &[Source]) -> Result<(), Failed> {
    let has_processes = choices.iter().any(|kinds| Layout::of(kinds).has_processes);
    if has_processes && !Path::new(program()).exists() {
        skip("the program sextant is not built");
        return Ok(());
    }
    let (exceptions, selected) = (Exceptions::read(sources), select(test, has_processes, sources));
    let (mut coverage, mut failed, mut left_out) = (BTreeMap::<&str, Coverage>::new(), Vec::new(), 0);
    for batch in selected.chunks(WORKLOADS_PER_CLUSTER) {
        let _keeps_cluster = has_processes.then(Volume::without_engine);
        for source in batch {
            let kinds = &choices[draw(&["pair", &source.name]) % choices.len()];
            let names: Vec<&str> = kinds.iter().map(|kind| kind.name).collect();
            if exceptions.leaves_out(&names, &source.name) {
                left_out += 1;
                continue;
            }
            let played = catch_unwind(AssertUnwindSafe(|| player::cross(source.load(), kinds)));
            let played =
                played.unwrap_or_else(|_| Err("a server or a session ended, or did not answer".into()));
            let report = match played {
                Ok(outcome) => {
                    for (name, affected) in names.iter().zip(outcome.affected) {
                        let sums = coverage.entry(*name).or_default();
                        sums.workloads += 1;
                        (sums.all, sums.affected) = (sums.all + outcome.statements, sums.affected + affected);
                    }
                    outcome.differences.iter().take(3).map(|(_, text)| text.as_str()).collect()
                }
                Err(error) => format!("{}\n", error.message().unwrap_or_default()),
            };
            if !report.is_empty() {
                failed.push(format!("{} under {}", source.name, names.join("+")));
                eprint!("== {} under {}\n{report}", source.name, names.join("+"));
            }
        }
    }
    eprintln!("crossing::{test}: {} workloads, {left_out} left out", selected.len());
    for kind in &CONDITIONS {
        let Some(Coverage { workloads, all, affected }) = coverage.get(kind.name) else { continue };
        eprintln!("crossing::{test}: {affected} of {all} statements ran under {}", kind.name);
        // A choice by name is no fair sample.
        if env::var_os("SEXTANT_CROSSING_ONLY").is_none()
            && *workloads >= JUDGED_WORKLOADS_MIN
            && affected * 100 < all * kind.percent_min
        {
            failed
                .push(format!("fewer than {} % of the statements ran under {}", kind.percent_min, kind.name));
        }
    }
    if coverage.is_empty() {
        failed.push("no workload ran to its end".to_owned());
    }
    if failed.is_empty() { Ok(()) } else { Err(failed.join("\n").into()) }
}
