//! Remembers what `start` has copied and what it has left out, so that later comparisons report only new differences.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Mismatch, Pair, Way};
use crate::error::{Result, refused};
use crate::journal::note_sql;
use crate::migration::Migration;

const KEY: &str = "catalog.baseline";

/// It does not depend on the direction, because the way back uses it too.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Baseline {
    /// Whether the migration was started by a release that did not record what it left out.
    #[serde(skip)]
    is_unknown: bool,
    /// The objects that were left out. The user may replace them with anything.
    skipped: BTreeSet<String>,
    /// The attributes that came out differently: the object, the label, and both values in sorted order.
    altered: BTreeSet<[String; 4]>,
    /// The passive objects that were copied. If only the target has one, the source has dropped it.
    copied: BTreeSet<String>,
}

fn alteration(pair: Pair<'_>, object: &str, label: &str) -> [String; 4] {
    let [a, b] = pair.values(object, label);
    [object, label, a.min(b), a.max(b)].map(str::to_owned)
}

impl Baseline {
    /// Accepts the mismatches of a rehearsal.
    pub(crate) fn accepting(pair: Pair<'_>, mismatches: &[Mismatch]) -> Baseline {
        let copied = pair.source.iter().filter(|(_, object)| object.is_passive && !object.is_provided);
        let mut baseline =
            Baseline { copied: copied.map(|(name, _)| name.clone()).collect(), ..Baseline::default() };
        for Mismatch { object, way } in mismatches {
            match way {
                Way::Attribute(label) => baseline.altered.insert(alteration(pair, object, label)),
                Way::OnlyInTarget { .. } if object.starts_with("TABLE ") => continue,
                _ => baseline.skipped.insert(object.clone()),
            };
        }
        baseline
    }

    /// Returns the statements that write it to the journal.
    pub(crate) fn to_sql(&self) -> Result<String> {
        note_sql(KEY, &serde_json::json!(self).to_string())
    }

    pub(super) fn stops_cutover(&self, pair: Pair<'_>, mismatch: &Mismatch) -> bool {
        let Mismatch { object, way } = mismatch;
        match way {
            _ if self.skipped.contains(object) || pair.is_order_of_child(mismatch) => false,
            _ if self.is_unknown => mismatch.endangers_rows(),
            Way::Attribute(label) => !self.altered.contains(&alteration(pair, object, label)),
            // Masking rules change no results, and most servers of PostgreSQL cannot have their extension.
            Way::OnlyInSource => object != "EXTENSION anon",
            Way::OnlyInTarget { can_change_results } => *can_change_results || self.copied.contains(object),
        }
    }
}

impl Migration<'_> {
    /// Reads the baseline from the side that was the target of `start`.
    pub(super) async fn schema_baseline(&mut self) -> Result<Baseline> {
        for server in [&mut self.target, &mut self.source] {
            if let Some(note) = server.journal_get(KEY).await? {
                return serde_json::from_str(&note).or_else(|error| {
                    refused(format!(
                        "cannot read the note {KEY}: {error}. Use the release that started the migration"
                    ))
                });
            }
        }
        Ok(Baseline { is_unknown: true, ..Baseline::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::compare::tests::catalog;

    fn stopping(baseline: &Baseline, source: &[&str], target: &[&str]) -> Vec<String> {
        let pair = Pair { source: &catalog(source), target: &catalog(target) };
        pair.mismatches()
            .into_iter()
            .filter(|one| baseline.stops_cutover(pair, one))
            .map(|one| one.object)
            .collect()
    }

    #[test]
    fn only_what_changed_after_the_start_stops_a_cutover() {
        let (source, target) = (["TABLE t||options=a", "INDEX i", "TYPE skipped"], ["TABLE t", "INDEX i"]);
        let pair = Pair { source: &catalog(&source), target: &catalog(&target) };
        let baseline = Baseline::accepting(pair, &pair.mismatches());
        assert!(stopping(&baseline, &source, &target).is_empty());
        assert!(stopping(&baseline, &target, &source).is_empty());
        assert_eq!(
            stopping(&baseline, &["TABLE t||options=b", "TYPE new"], &["TABLE t", "INDEX i", "INDEX extra"]),
            ["TYPE new", "INDEX i", "TABLE t"]
        );
    }

    #[test]
    fn without_a_baseline_only_tables_and_columns_count() {
        let baseline = Baseline { is_unknown: true, ..Baseline::default() };
        assert_eq!(stopping(&baseline, &["COLUMN t.a", "TYPE skipped"], &[]), ["COLUMN t.a"]);
    }
}
