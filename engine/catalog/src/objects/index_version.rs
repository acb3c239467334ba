//! Decides whether the entries of an index still agree with the keys that this build computes.
//!
//! An index records the version of the collations that sort it, and of the [other rules](sextant_values::rule_versions) that its
//! expressions use. Queries avoid an index for which this build would record other versions, until it is rebuilt. Writers still
//! maintain it. Releases before 0.4.0 know only the version of the collations, so they avoid a B-tree that records any other.

use std::collections::BTreeSet;

use sextant_values::collation::ICU_VERSION;

use super::access_method::IndexEntryKind;
use crate::{IndexColumn, IndexExpr, IndexInfo};

/// The start of every [`ICU_VERSION`].
const ICU: &str = "icu";

fn of_expressions<'i>(
    columns: &'i [IndexColumn],
    predicate: Option<&'i IndexExpr>,
) -> impl Iterator<Item = &'i str> {
    let keys = columns.iter().filter_map(IndexColumn::expression).map(|expr| &**expr);
    keys.chain(predicate).flat_map(|expr| &expr.rule_versions).map(String::as_str)
}

/// Returns the value of [`IndexInfo::version`] for an index that is built now.
pub(crate) fn current(columns: &[IndexColumn], predicate: Option<&IndexExpr>) -> Option<String> {
    let mut versions: BTreeSet<&str> = of_expressions(columns, predicate).collect();
    if !columns.iter().all(|part| part.ty.text_order().is_byte_order()) {
        versions.insert(ICU_VERSION);
    }
    (!versions.is_empty()).then(|| Vec::from_iter(versions).join(" "))
}

impl IndexInfo {
    fn recorded_versions(&self) -> impl Iterator<Item = &str> {
        self.version.iter().flat_map(|versions| versions.split(' '))
    }

    /// Whether the index was built with a collation version other than this build's.
    #[must_use]
    pub fn has_collation_version_mismatch(&self) -> bool {
        self.recorded_versions().any(|version| version.starts_with(ICU) && version != ICU_VERSION)
    }

    /// Returns the versions of this build's rules that the entries do not follow. A version may appear more than once.
    pub fn missing_rule_versions(&self) -> impl Iterator<Item = &str> {
        // The keys of a GIN index are not sorted by a collation.
        let is_missorted = self.entries != IndexEntryKind::Inverted && self.has_collation_version_mismatch();
        of_expressions(&self.columns, self.predicate.as_deref())
            .filter(|needed| self.recorded_versions().all(|version| version != *needed))
            .chain(is_missorted.then_some(ICU_VERSION))
    }

    /// Whether the index was built with other rules, so that queries must not use it.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.missing_rule_versions().next().is_some()
    }
}
