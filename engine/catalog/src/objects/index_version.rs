//! Decides whether the entries of an index still agree with the keys that this build computes.
//!
//! An index records the version of the collations that sort it, and of the [other rules](sextant_values::rule_versions) that its
//! expressions use. Queries avoid an index for which this build would record other versions, until it is rebuilt. Writers still
//! maintain it. Releases before 0.4.0 know only the version of the collations, so they avoid a B-tree that records any other.

use std::collections::BTreeSet;

use sextant_values::collation::ICU_VERSION;
use sextant_values::rule_versions::{LOWER, has_corrected_lower_case, is_narrow, may_contain_citext};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::access_method::IndexEntryKind;
use crate::{IndexColumn, IndexExpr, IndexInfo};

/// The start of every [`ICU_VERSION`].
const ICU: &str = "icu";

fn of_keys<'i>(
    columns: &'i [IndexColumn],
    predicate: Option<&'i IndexExpr>,
) -> impl Iterator<Item = &'i str> {
    let keys = columns.iter().filter_map(IndexColumn::expression).map(|expr| &**expr);
    let of_types = columns.iter().any(|part| may_contain_citext(part.ty)).then_some(LOWER);
    keys.chain(predicate).flat_map(|expr| &expr.rule_versions).map(String::as_str).chain(of_types)
}

/// Returns the value of [`IndexInfo::version`] for an index that is built now.
pub(crate) fn current(columns: &[IndexColumn], predicate: Option<&IndexExpr>) -> Option<String> {
    let mut versions: BTreeSet<&str> = of_keys(columns, predicate).collect();
    if !columns.iter().all(|part| part.ty.text_order().is_byte_order()) {
        versions.insert(ICU_VERSION);
    }
    (!versions.is_empty()).then(|| Vec::from_iter(versions).join(" "))
}

/// Whether values that were computed for `columns` by the `recorded` versions may differ from this build's.
pub(crate) fn are_outdated(columns: &[IndexColumn], recorded: &str) -> bool {
    recorded.split(' ').any(is_other_icu)
        || of_keys(columns, None).any(|needed| recorded.split(' ').all(|version| version != needed))
}

/// Whether [`current`] names any version.
pub(crate) fn depend_on_rules(columns: &[IndexColumn]) -> bool {
    of_keys(columns, None).next().is_some()
        || columns.iter().any(|part| !part.ty.text_order().is_byte_order())
}

fn is_other_icu(version: &str) -> bool {
    version.starts_with(ICU) && version != ICU_VERSION
}

impl IndexInfo {
    fn recorded_versions(&self) -> impl Iterator<Item = &str> {
        self.version.iter().flat_map(|versions| versions.split(' '))
    }

    /// Whether the index was built with a collation version other than this build's.
    #[must_use]
    pub fn has_collation_version_mismatch(&self) -> bool {
        self.recorded_versions().any(is_other_icu)
    }

    /// Returns the versions of this build's rules that the entries do not follow. A version may appear more than once.
    pub fn missing_rule_versions(&self) -> impl Iterator<Item = &str> {
        // The keys of a GIN index are not sorted by a collation.
        let is_missorted = self.entries != IndexEntryKind::Inverted && self.has_collation_version_mismatch();
        of_keys(&self.columns, self.predicate.as_deref())
            .filter(|needed| self.recorded_versions().all(|version| version != *needed))
            .chain(is_missorted.then_some(ICU_VERSION))
    }

    /// Whether the index was built with other rules, so that queries must not use it.
    #[must_use]
    pub fn is_outdated(&self) -> bool {
        self.missing_rule_versions().next().is_some()
    }

    /// Whether the index lacks only [narrow](is_narrow) versions. The writer compares such an index with its rows by itself.
    #[must_use]
    pub fn awaits_verification(&self) -> bool {
        self.is_outdated() && self.missing_rule_versions().all(is_narrow)
    }

    /// Returns the index with this build's versions, for a caller that has verified its entries.
    #[must_use]
    pub fn with_current_versions(&self) -> IndexInfo {
        IndexInfo { version: current(&self.columns, self.predicate.as_deref()), ..self.clone() }
    }

    /// Fails with 55000 if an older duplicate of a new row would have an entry with another key, so that the unique check would
    /// miss it.
    pub fn require_comparable_key(&self, row: &[Datum]) -> SqlResult<()> {
        let is_comparable = !self.unique
            || !self.inputs.iter().any(|n| has_corrected_lower_case(&row[*n]))
            || self.missing_rule_versions().all(|version| version != LOWER);
        if is_comparable {
            return Ok(());
        }
        let message = format!("unique index \"{}\" cannot check a key with İ or a final Σ yet", self.name);
        Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
            .detail("An earlier release built the index with other rules for lower case. The row was not written.")
            .hint("Try again when the writer has verified the index, or run REINDEX."))
    }
}
