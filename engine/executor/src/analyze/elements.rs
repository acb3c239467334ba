//! Computes the frequencies of array elements, `jsonb` members and lexemes. They are counted by the keys that a GIN index would have
//! for them, so the planner can estimate any condition that such an index can answer.

use sextant_catalog::ElementStatistics;
use sextant_values::Datum;
use sextant_values::inverted::GinOperatorClass;

use super::column::{Sample, estimate_distinct};

/// The maximum number of most common keys.
const TARGET: usize = 200;
/// Rows are counted until they have this many keys in all.
const KEYS_MAX: usize = 500_000;
/// The rows are visited in this many interleaved rounds, so that those counted are spread over the table.
const ROUNDS: usize = 97;

/// Returns the statistics, or `None` if the column's values have no parts or were all too large to be sampled.
pub(super) fn summarize(sample: &Sample<'_>) -> Option<ElementStatistics> {
    let class = GinOperatorClass::default_for_type(sample.ty).filter(|_| sample.ty.is_comparable())?;
    let (mut keys, counted) = keys_of_rows(class, sample.values);
    if keys.is_empty() {
        return None;
    }
    keys.sort_unstable();
    let mut counts: Vec<(u64, usize)> = keys.chunk_by(|a, b| a == b).map(|run| (run[0], run.len())).collect();
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let (common, rare) = counts.split_at(counts.partition_point(|(_, count)| *count > 1).min(TARGET));

    let present = sample.values.iter().filter(|value| !value.is_null()).count();
    let per_occurrence = present as f64 / sample.values.len() as f64 / counted as f64;
    let occurrences: usize = rare.iter().map(|(_, count)| count).sum();
    let once = rare.iter().filter(|(_, count)| *count == 1).count();
    let rare_share = occurrences as f64 * per_occurrence;
    let distinct = estimate_distinct((rare.len(), once), occurrences, rare_share * sample.rows);
    let mut common: Vec<(u64, f64)> =
        common.iter().map(|(key, count)| (*key, *count as f64 * per_occurrence)).collect();
    common.sort_unstable_by_key(|(key, _)| *key);
    let average = keys.len() as f64 * per_occurrence / (common.len() as f64 + distinct);
    let rare = (rare_share / distinct.max(1.0)).max(1.0 / sample.rows.max(1.0));
    Some(ElementStatistics { common, rare, average })
}

/// Returns the distinct keys of each counted row, and the number of those rows.
fn keys_of_rows(class: GinOperatorClass, values: &[Datum]) -> (Vec<u64>, usize) {
    let (mut all, mut own, mut counted) = (Vec::new(), Vec::new(), 0);
    let spread = (0..ROUNDS).flat_map(|round| values.iter().skip(round).step_by(ROUNDS));
    for value in spread.filter(|value| !matches!(value, Datum::Null | Datum::Large(_))) {
        class.extract_keys(value, &mut own);
        if class == GinOperatorClass::Document {
            GinOperatorClass::Paths.extract_keys(value, &mut own);
        }
        own.sort_unstable();
        own.dedup();
        all.append(&mut own);
        counted += 1;
        if all.len() >= KEYS_MAX {
            break;
        }
    }
    (all, counted)
}
