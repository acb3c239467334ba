//! Chooses which runs to merge (fold).
//!
//! Only runs of a similar size are merged, so small changes never cause a large run to be rewritten. A *tier*
//! reaches from the oldest run to the last one that is nearly as large as the largest, and the runs after it
//! form the next tiers.

use std::ops::Range;

use crate::list::{RunInfo, RunList};

/// The number of adjacent runs that are merged at once.
pub const FOLD_RUNS: usize = 32;
/// The maximum size in bytes of a merged run.
pub const FOLD_BYTES: u64 = 1024 * 1024 * 1024;
/// The number of runs that are worth merging if no more will join them.
const LEFTOVER_RUNS: usize = 8;
/// The ratio of sizes within a tier.
const TIER_RATIO: u64 = 8;
const DAY_S: u32 = 24 * 3600;

/// Returns the next runs of a list to merge.
///
/// A run expires whole, so no merge crosses the start of a day's last sweep. The last run of log stays as it
/// is too, because the next sweep may start in it.
#[must_use]
pub fn next_merge(list: &RunList) -> Option<Range<usize>> {
    let runs = &list.runs;
    let starts = list.sweeps.iter().map(|it| it.from).chain(list.sweeping.map(|it| it.from));
    let mut borders: Vec<usize> =
        starts.rev().map(|from| runs.partition_point(|run| run.to <= from)).collect();
    borders.dedup_by_key(|at| runs.get(*at).and_then(|run| run.seconds).map(|[_, last]| last / DAY_S));
    let newest = borders.first().copied().unwrap_or(0);
    borders.extend(runs.iter().rposition(RunInfo::has_records).into_iter().chain([runs.len()]));
    borders.sort_unstable();
    let mut next = 0;
    borders.into_iter().find_map(|end| {
        let start = std::mem::replace(&mut next, end + 1);
        Some(shifted(choose(runs.get(start..end)?, end < newest)?, start))
    })
}

/// Returns the oldest range of adjacent runs worth merging: [`FOLD_RUNS`] runs of one tier, or as many of
/// them as fit into one run. Each byte is thus rewritten two or three times.
#[must_use]
pub fn choose_runs_to_merge(runs: &[RunInfo]) -> Option<Range<usize>> {
    choose(runs, false)
}

fn shifted(range: Range<usize>, by: usize) -> Range<usize> {
    range.start + by..range.end + by
}

/// Chooses among `runs`. `is_closed` says that no later run can be merged with them.
fn choose(runs: &[RunInfo], is_closed: bool) -> Option<Range<usize>> {
    let can_join =
        |one: &RunInfo, next: &RunInfo| one.to == next.from && one.bytes.max(next.bytes) <= FOLD_BYTES / 2;
    let mut start = 0;
    for joined in runs.chunk_by(can_join) {
        let end = start + joined.len();
        let precedes_full_run = runs.get(end).is_some_and(|run| run.bytes > FOLD_BYTES / 2);
        let enough = if is_closed || precedes_full_run { LEFTOVER_RUNS } else { FOLD_RUNS };
        while let Some(largest) = runs[start..end].iter().map(|run| run.bytes).max() {
            let is_small = |run: &RunInfo| run.bytes < largest / TIER_RATIO;
            let tier =
                &runs[start..end - runs[start..end].iter().rev().take_while(|run| is_small(run)).count()];
            let fitting = fitting(tier);
            if fitting >= enough || (1 < fitting && fitting < tier.len()) {
                // Small runs between bursts are merged among themselves, which spares the large ones.
                let small = tier[..fitting].windows(LEFTOVER_RUNS).position(|some| some.iter().all(is_small));
                let count = |at: usize| tier[at..fitting].iter().take_while(|run| is_small(run)).count();
                return Some(shifted(small.map_or(0..fitting, |at| at..at + count(at)), start));
            }
            start += tier.len();
        }
    }
    None
}

/// Returns how many of the first `runs` one merge can take.
fn fitting(runs: &[RunInfo]) -> usize {
    let sums = runs.iter().take(FOLD_RUNS).scan(0, |sum: &mut u64, run| {
        *sum = sum.saturating_add(run.bytes);
        Some(*sum)
    });
    sums.take_while(|sum| *sum <= FOLD_BYTES).count()
}

#[cfg(test)]
mod tests {
    use sextant_redo::Lsn;

    use super::*;
    use crate::testing::Random;

    const MIB: u64 = 1024 * 1024;

    fn run(at: u64, bytes: u64) -> RunInfo {
        RunInfo { object: String::new(), from: Lsn(at), to: Lsn(at + 1), seconds: None, bytes, folds: 0 }
    }

    fn runs(sizes: &[u64]) -> Vec<RunInfo> {
        sizes.iter().zip(0..).map(|(bytes, at)| run(at, *bytes)).collect()
    }

    #[test]
    fn many_small_or_a_few_large_runs_are_folded() {
        assert_eq!(choose_runs_to_merge(&runs(&[10; 31])), None);
        assert_eq!(choose_runs_to_merge(&runs(&[10; 40])), Some(0..32));
        assert_eq!(choose_runs_to_merge(&runs(&[200 * MIB; 5])), None);
        assert_eq!(choose_runs_to_merge(&runs(&[200 * MIB; 6])), Some(0..5));
        assert_eq!(choose_runs_to_merge(&runs(&[900 * MIB; 40])), None);
    }

    #[test]
    fn small_runs_cause_no_large_one_to_be_rewritten() {
        let sizes = |small: usize| [vec![MIB; 20], vec![500; small]].concat();
        assert_eq!(choose_runs_to_merge(&runs(&sizes(31))), None);
        assert_eq!(choose_runs_to_merge(&runs(&sizes(32))), Some(20..52));
        assert_eq!(choose_runs_to_merge(&runs(&[sizes(11), vec![MIB]].concat())), Some(20..31));
    }

    #[test]
    fn no_merge_takes_the_last_log_or_crosses_the_start_of_a_sweep() {
        let mut list = RunList::empty(sextant_redo::NodeId(1), Lsn::ZERO);
        (0..32).for_each(|at| list.push(run(at, 500)));
        assert_eq!(next_merge(&list), None);
        list.sweeping = list.next_sweep();
        (32..65).for_each(|at| list.push(run(at, 500)));
        assert_eq!(next_merge(&list), Some(32..64));
    }

    #[test]
    fn nothing_is_folded_over_a_gap() {
        let mut runs = runs(&[10; 40]);
        runs[20].from = Lsn(21);
        runs[20].to = Lsn(21);
        assert_eq!(choose_runs_to_merge(&runs), None);
    }

    #[test]
    fn each_byte_is_written_again_a_few_times_and_the_list_stays_short() {
        let mut random = Random(1);
        let mut busy =
            |at: u64| if (at / 300).is_multiple_of(5) { (1 + random.below(60)) * MIB } else { 2_000 };
        let sizes: [&mut dyn FnMut(u64) -> u64; 3] = [&mut |_| MIB, &mut |_| 2_000, &mut busy];
        for (case, size) in sizes.into_iter().enumerate() {
            let (mut list, mut written, mut kept) = (Vec::new(), 0, 0);
            for at in 0..50_000 {
                list.push(run(at, size(at)));
                kept += list.last().map_or(0, |run| run.bytes);
                while let Some(range) = choose_runs_to_merge(&list) {
                    let bytes = list[range.clone()].iter().map(|run| run.bytes).sum();
                    assert!(bytes <= FOLD_BYTES);
                    written += bytes;
                    let (first, last) = (&list[range.start], &list[range.end - 1]);
                    let folded = RunInfo { to: last.to, bytes, folds: first.folds + 1, ..first.clone() };
                    list.splice(range, [folded]);
                }
            }
            assert!(written <= 3 * kept, "case {case}: {written} bytes for {kept}");
            let full = kept / (FOLD_BYTES / 2);
            assert!(list.len() as u64 <= 4 * 32 + full, "case {case}: {} runs, {full} full", list.len());
        }
    }
}
