//! Computes the statistics of an extended statistics object from a sample: distinct counts, functional dependencies and the most
//! common combinations.

use std::collections::HashMap;

use sextant_catalog::{CommonCombination, ExtendedStatistics, FunctionalDependency, JointStatistics};
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlType, key};

use super::column::{LONG, estimate_distinct};

/// The most statistics objects of one table that are analyzed.
pub(super) const OBJECTS_MAX: usize = 100;
/// The most common combinations that are kept.
const COMMON_MAX: usize = 100;
/// The most columns that determine another in a dependency.
const DETERMINANTS_MAX: u32 = 2;

/// The sampled rows with each value replaced by a number, so that equal values of a column have equal numbers.
struct Numbered(Vec<Combination>);

type Combination = [u32; JointStatistics::COLUMNS_MAX];

/// The rows that agree in a set of columns.
struct Group {
    first_row: usize,
    count: usize,
    /// The set of columns in which its rows differ.
    varying: u8,
}

/// Returns `None` if the object has fewer than two columns that can be compared. `rows` is the number of rows in the table.
pub(super) fn summarize(
    object: &ExtendedStatistics,
    sample: &[Vec<Datum>],
    rows: f64,
) -> Option<JointStatistics> {
    let columns = object.attnums.iter().map(|n| *n as usize - 1).map(|n| (n, object.table.columns[n].ty));
    let columns: Vec<_> =
        columns.filter(|(_, ty)| ty.is_comparable()).take(JointStatistics::COLUMNS_MAX).collect();
    if columns.len() < 2 || sample.is_empty() {
        return None;
    }
    let (numbered, all) = (Numbered::new(sample, &columns), u8::MAX >> (8 - columns.len()));
    let (mut distinct, mut dependencies) = (Vec::new(), Vec::new());
    for set in 1..=all {
        let wants_distinct = object.kind_letters.contains('d') && set.count_ones() >= 2;
        let wants_dependencies = object.kind_letters.contains('f') && set.count_ones() <= DETERMINANTS_MAX;
        if !wants_distinct && !wants_dependencies {
            continue;
        }
        let groups = numbered.groups(set);
        if wants_distinct {
            let once = groups.iter().filter(|group| group.count == 1).count();
            distinct.push((set, estimate_distinct((groups.len(), once), sample.len(), rows).round()));
        }
        for to in (0..columns.len()).filter(|to| wants_dependencies && set & 1 << to == 0) {
            let agreeing: usize =
                groups.iter().filter(|group| group.varying & 1 << to == 0).map(|group| group.count).sum();
            if agreeing > 0 {
                dependencies.push(FunctionalDependency {
                    from: set,
                    to,
                    degree: agreeing as f64 / sample.len() as f64,
                });
            }
        }
    }
    // Common values are stored as text, which the catalog can parse only for built-in types.
    let has_text = columns.iter().all(|(_, ty)| SqlType::from_oid(ty.oid).is_some() && !ty.is_array());
    let common = match object.kind_letters.contains('m') && has_text {
        true => numbered.common(sample, &columns, all),
        false => Vec::new(),
    };
    Some(JointStatistics { object: object.oid, columns, distinct, dependencies, common })
}

fn is_long(value: &Datum) -> bool {
    matches!(value, Datum::Large(_)) || value.heap_bytes() > LONG
}

impl Numbered {
    fn new(sample: &[Vec<Datum>], columns: &[(usize, SqlType)]) -> Numbered {
        let mut numbered = vec![Combination::default(); sample.len()];
        for (position, (column, ty)) in columns.iter().enumerate() {
            let mut numbers = HashMap::new();
            for (n, (row, out)) in (0..).zip(sample.iter().zip(&mut numbered)) {
                let mut bytes = Vec::new();
                key::encode(&row[*column], *ty, KeyOrder::default(), &mut bytes);
                // Values that are stored out of line are assumed to be distinct.
                let is_large = matches!(row[*column], Datum::Large(_));
                out[position] = if is_large { n } else { *numbers.entry(bytes).or_insert(n) };
            }
        }
        Numbered(numbered)
    }

    fn groups(&self, set: u8) -> Vec<Group> {
        let mut groups: HashMap<Combination, Group, foldhash::fast::RandomState> = HashMap::default();
        for (n, row) in self.0.iter().enumerate() {
            let key =
                std::array::from_fn(|position| if set & 1 << position == 0 { 0 } else { row[position] });
            let group = groups.entry(key).or_insert(Group { first_row: n, count: 0, varying: 0 });
            group.count += 1;
            for (position, (own, first)) in row.iter().zip(&self.0[group.first_row]).enumerate() {
                group.varying |= u8::from(own != first) << position;
            }
        }
        groups.into_values().collect()
    }

    fn common(&self, sample: &[Vec<Datum>], columns: &[(usize, SqlType)], all: u8) -> Vec<CommonCombination> {
        let mut groups = self.groups(all);
        // If not all combinations fit, one that is hardly above the average may owe that to the sample.
        let least =
            if groups.len() <= COMMON_MAX { 1 } else { (sample.len() * 5 / 4 / groups.len()).max(1) + 1 };
        let values = |group: &Group| {
            columns.iter().map(|(n, _)| sample[group.first_row][*n].clone()).collect::<Vec<_>>()
        };
        groups.retain(|group| group.count >= least && !values(group).iter().any(is_long));
        groups.sort_unstable_by_key(|group| (std::cmp::Reverse(group.count), group.first_row));
        let share = |count: usize| count as f64 / sample.len() as f64;
        let combination = |group: &Group| {
            let own = &self.0[group.first_row];
            let of_column =
                |position: usize| share(self.0.iter().filter(|row| row[position] == own[position]).count());
            let base_frequency = (0..columns.len()).map(of_column).product();
            CommonCombination { values: values(group), frequency: share(group.count), base_frequency }
        };
        groups.iter().take(COMMON_MAX).map(combination).collect()
    }
}
