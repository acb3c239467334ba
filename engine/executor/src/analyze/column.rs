//! Computes planner statistics from a sample of a column's values, following PostgreSQL's `std_typanalyze`.

use sextant_catalog::ColumnStatistics;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlType, key};

/// The maximum number of most common values, and of histogram buckets.
const TARGET: usize = 64;
/// The number of shapes whose boxes the statistics keep.
const OUTLINES: usize = 128;
/// Values longer than this many bytes are counted but not stored in the statistics.
pub(super) const LONG: usize = 128;

/// Only values of up to this many bytes are compared with each other.
const COMPARED: usize = 1024;

/// The sampled values of one column, in table order.
pub(super) struct Sample<'a> {
    pub(super) column: usize,
    pub(super) ty: SqlType,
    pub(super) values: &'a [Datum],
    /// The estimated number of rows in the table.
    pub(super) rows: f64,
}

/// A distinct value and the number of times it occurs in the sample.
struct Group<'a> {
    value: &'a Datum,
    count: usize,
}

pub(super) fn summarize(sample: &Sample<'_>) -> ColumnStatistics {
    let Sample { column, ty, values, rows } = *sample;
    let there: Vec<&Datum> = values.iter().filter(|value| !value.is_null()).collect();
    let all = values.len().max(1) as f64;
    let width = |value: &&Datum| match value {
        Datum::Large(at) => at.len as usize,
        _ if ty.is_fixed_length() => ty.len().max(1) as usize,
        value => value.heap_bytes(),
    };
    let bytes: usize = there.iter().map(width).sum();
    let mut found = ColumnStatistics {
        column,
        ty,
        nulls: 1.0 - there.len() as f64 / all,
        width: bytes as f64 / there.len().max(1) as f64,
        distinct: 0.0,
        correlation: 0.0,
        common: Vec::new(),
        histogram: Vec::new(),
        elements: super::elements::summarize(sample),
    };
    let outlines = outlines(&there);
    // Most common values and histograms are stored as text, and are not collected for composite types,
    // user-defined ranges or arrays.
    let is_stored = ty.is_enum() || SqlType::from_oid(ty.oid).is_some() && !ty.is_array();
    if there.is_empty() || !ty.is_comparable() || !is_stored {
        return found;
    }
    // Long values are assumed to be distinct and are not compared.
    let (there, long): (Vec<&Datum>, Vec<&Datum>) =
        there.into_iter().partition(|value| width(value) <= COMPARED && !matches!(value, Datum::Large(_)));
    let mut sorted: Vec<(Vec<u8>, usize)> = Vec::with_capacity(there.len());
    for (n, value) in there.iter().enumerate() {
        let mut bytes = Vec::with_capacity(12);
        key::encode(value, ty, KeyOrder::default(), &mut bytes);
        sorted.push((bytes, n));
    }
    sorted.sort_unstable();
    found.correlation = correlation(&sorted);
    let mut groups: Vec<Group<'_>> = Vec::new();
    for (n, (bytes, at)) in sorted.iter().enumerate() {
        match groups.last_mut().filter(|_| n > 0 && sorted[n - 1].0 == *bytes) {
            Some(group) => group.count += 1,
            None => groups.push(Group { value: there[*at], count: 1 }),
        }
    }
    let long = long.len() as f64 / all * rows;
    let once = groups.iter().filter(|group| group.count == 1).count();
    found.distinct =
        estimate_distinct((groups.len(), once), there.len(), rows * (1.0 - found.nulls) - long) + long;
    // A distinct count that is likely to grow with the table is stored as a negative fraction of the row count.
    if found.distinct > 0.1 * rows {
        found.distinct = -(found.distinct / rows.max(1.0)).min(1.0);
    }
    let is_common = common(&groups, there.len(), found.distinct);
    let (mut common, rest): (Vec<_>, Vec<_>) = groups.iter().enumerate().partition(|(n, _)| is_common[*n]);
    common.sort_by_key(|(_, group)| std::cmp::Reverse(group.count));
    let share = |group: &Group<'_>| group.count as f64 / all;
    found.common = common.iter().map(|(_, group)| (group.value.clone(), share(group))).collect();
    found.histogram = if outlines.is_empty() { histogram(&rest) } else { outlines };
    found
}

/// Returns the outlines of evenly spaced values in their order, if the type has any.
fn outlines(values: &[&Datum]) -> Vec<Datum> {
    let spaced = values.iter().step_by(values.len().div_ceil(OUTLINES).max(1));
    let mut found: Vec<Datum> = spaced.filter_map(|value| value.described()?.sampled_outline()).collect();
    found.sort_by(|a, b| {
        a.described()
            .zip(b.described())
            .and_then(|(a, b)| a.compare_to(b))
            .unwrap_or(std::cmp::Ordering::Equal)
    });
    found
}

/// Estimates the number of distinct values in `rows` rows (Haas and Stokes, 1998). A sample of `sampled` rows has `distinct` values,
/// of which `once` occur once.
pub(super) fn estimate_distinct((distinct, once): (usize, usize), sampled: usize, rows: f64) -> f64 {
    let (d, once, n) = (distinct as f64, once as f64, sampled as f64);
    if n >= rows || once == 0.0 {
        return d;
    }
    if once >= n {
        return rows;
    }
    (n * d / (n - once + once * n / rows)).clamp(d, rows.max(d))
}

/// Marks the values that are frequent enough for the list of most common values.
fn common(groups: &[Group<'_>], sampled: usize, distinct: f64) -> Vec<bool> {
    let is_short = |group: &Group<'_>| group.value.heap_bytes() <= LONG;
    // The sample contains every distinct value of the column, and they all fit in the list.
    if distinct > 0.0 && groups.len() <= TARGET && distinct <= groups.len() as f64 {
        return groups.iter().map(is_short).collect();
    }
    let average = sampled as f64 / groups.len().max(1) as f64;
    let least = (average * 1.25).max(2.0);
    let mut order: Vec<usize> = (0..groups.len()).filter(|n| groups[*n].count as f64 >= least).collect();
    order.sort_unstable_by_key(|n| std::cmp::Reverse(groups[*n].count));
    let mut marks = vec![false; groups.len()];
    for n in order.into_iter().filter(|n| is_short(&groups[*n])).take(TARGET) {
        marks[n] = true;
    }
    marks
}

/// Returns the bucket bounds of an equal-frequency histogram.
fn histogram(groups: &[(usize, &Group<'_>)]) -> Vec<Datum> {
    let groups: Vec<&Group<'_>> =
        groups.iter().map(|(_, group)| *group).filter(|group| group.value.heap_bytes() <= LONG).collect();
    if groups.len() < 2 {
        return Vec::new();
    }
    let all: usize = groups.iter().map(|group| group.count).sum();
    let ends = (TARGET + 1).min(groups.len());
    let (mut found, mut behind) = (Vec::with_capacity(ends), 0);
    let mut next = groups.iter();
    let mut group = next.next();
    for n in 0..ends {
        let place = n * (all - 1) / (ends - 1);
        while let Some(of) = group.filter(|of| behind + of.count <= place) {
            behind += of.count;
            group = next.next();
        }
        found.extend(group.map(|of| of.value.clone()));
    }
    found
}

/// Returns the correlation between the physical order of the values and their sort order.
fn correlation(sorted: &[(Vec<u8>, usize)]) -> f64 {
    let n = sorted.len() as f64;
    if n < 2.0 {
        return 0.0;
    }
    let sum = n * (n - 1.0) / 2.0;
    let squares = n * (n - 1.0) * (2.0 * n - 1.0) / 6.0;
    let products: f64 = sorted.iter().enumerate().map(|(place, (_, row))| place as f64 * *row as f64).sum();
    ((n * products - sum * sum) / (n * squares - sum * sum)).clamp(-1.0, 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: &[Datum], rows: f64) -> ColumnStatistics {
        summarize(&Sample { column: 0, ty: SqlType::INT4, values, rows })
    }

    #[test]
    fn few_values_are_all_common() {
        let values: Vec<Datum> =
            (0..1000).map(|n| if n % 4 == 3 { Datum::Null } else { Datum::Int4(n % 4) }).collect();
        let found = of(&values, 1000.0);
        assert_eq!((found.nulls, found.distinct, found.width), (0.25, 3.0, 4.0));
        assert_eq!(found.common.len(), 3);
        assert!(found.common.iter().all(|(_, share)| *share == 0.25), "{found:?}");
        assert!(found.histogram.is_empty());
    }

    #[test]
    fn a_key_has_as_many_values_as_the_table_rows() {
        let values: Vec<Datum> = (0..3000).map(|n| Datum::Int4(n * 7)).collect();
        let found = of(&values, 1_000_000.0);
        assert_eq!((found.distinct, found.estimated_distinct_count(2_000_000.0)), (-1.0, 2_000_000.0));
        assert!(found.common.is_empty() && (found.correlation - 1.0).abs() < 1e-9);
        assert_eq!(found.histogram.len(), TARGET + 1);
        assert_eq!(
            (found.histogram[0].as_i64(), found.histogram[TARGET].as_i64()),
            (Some(0), Some(2999 * 7))
        );
    }

    #[test]
    fn values_of_a_sample_stand_for_those_that_it_missed() {
        // The table has a million rows, with 10,000 values that occur 100 times each. The sample has 3,000 rows.
        let mut random = 1u64;
        let values: Vec<Datum> = (0..3000)
            .map(|_| {
                random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                Datum::Int4(((random >> 33) % 10_000) as i32)
            })
            .collect();
        let found = of(&values, 1_000_000.0).distinct;
        assert!((5_000.0..20_000.0).contains(&found), "{found}");
    }

    #[test]
    fn what_is_common_is_left_out_of_the_histogram() {
        let values: Vec<Datum> = (0..4000).map(|n| Datum::Int4(if n % 2 == 0 { 5 } else { n })).collect();
        let found = of(&values, 100_000.0);
        assert_eq!(found.common, vec![(Datum::Int4(5), 0.50025)]);
        assert!(!found.histogram.contains(&Datum::Int4(5)));
    }
}
