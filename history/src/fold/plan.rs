//! Chooses which runs to merge (fold).

use std::ops::Range;

use crate::list::RunInfo;

/// The number of adjacent runs that are merged at once.
pub const FOLD_RUNS: usize = 32;
/// The maximum size in bytes of a merged run.
pub const FOLD_BYTES: u64 = 1024 * 1024 * 1024;

/// Returns the oldest range of adjacent runs worth merging: [`FOLD_RUNS`] runs that have been merged equally often, or as many of
/// them as fit into one run. As a result, each byte is rewritten at most two or three times whatever the run sizes. Apart from
/// full-size runs, a list has about [`FOLD_RUNS`] runs at each merge level.
#[must_use]
pub fn choose_runs_to_merge(runs: &[RunInfo]) -> Option<Range<usize>> {
    (0..runs.len()).find_map(|start| worth_folding(&runs[start..]).map(|count| start..start + count))
}

/// Returns how many runs at the start of `runs` should be merged, if any.
fn worth_folding(runs: &[RunInfo]) -> Option<usize> {
    let (mut bytes, mut count) = (0, 0);
    for run in runs.iter().take(FOLD_RUNS) {
        // Never merge across a gap in the log, and never merge runs that have been merged a different number of times.
        if count > 0 && (runs[count - 1].to != run.from || runs[count - 1].folds != run.folds) {
            return None;
        }
        bytes += run.bytes;
        if bytes > FOLD_BYTES {
            return (count > 1).then_some(count);
        }
        count += 1;
    }
    (count == FOLD_RUNS).then_some(count)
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
