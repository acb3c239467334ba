//! The executor's and PL/pgSQL's shortcuts for common cases, which `sextant.debug_skip_fast_paths` turns off. The general path
//! must give the same answer, so tests run both and compare.

use std::cell::Cell;
use std::collections::BTreeMap;

use super::SessionContext;

/// The setting that lists the fast paths that a session does not take.
pub const SKIP_FAST_PATHS_SETTING: &str = "sextant.debug_skip_fast_paths";

/// The word in that list that stands for every path.
const EVERY_PATH: &str = "all";

/// A fast path. Its name is that of its module.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FastPath {
    BulkChange,
    BulkDelete,
    BulkInsert,
    BulkUpsert,
    FirstOfGroup,
    FirstRow,
    Formula,
    InsertSeries,
    PlainInsert,
    RecursiveInline,
    /// The jumps of `sextant_tables` over row versions that an earlier read has walked along.
    VersionShortcuts,
    /// A hash join that stops loading its right rows because it has no left row.
    EmptySide,
    /// The filters that the hash tables of joins pass down to the source of their left rows.
    JoinFilters,
    /// One plan for statements that differ only in their literals.
    SharedPlan,
    /// An index scan that passes over adjacent deleted rows in one visit to their leaf.
    DeletedRuns,
    /// The reuse of a shape that a statement has computed from the same values before.
    RepeatedShapes,
}

thread_local! {
    static USES: [Cell<u64>; FastPath::ALL.len()] = const { [const { Cell::new(0) }; FastPath::ALL.len()] };
}

impl FastPath {
    /// Every path with its name.
    pub const ALL: &[(FastPath, &str)] = &[
        (FastPath::BulkChange, "bulk_change"),
        (FastPath::BulkDelete, "bulk_delete"),
        (FastPath::BulkInsert, "bulk_insert"),
        (FastPath::BulkUpsert, "bulk_upsert"),
        (FastPath::DeletedRuns, "deleted_runs"),
        (FastPath::EmptySide, "empty_side"),
        (FastPath::FirstOfGroup, "first_of_group"),
        (FastPath::FirstRow, "first_row"),
        (FastPath::Formula, "formula"),
        (FastPath::InsertSeries, "insert_series"),
        (FastPath::JoinFilters, "join_filters"),
        (FastPath::PlainInsert, "plain_insert"),
        (FastPath::RecursiveInline, "recursive_inline"),
        (FastPath::RepeatedShapes, "repeated_shapes"),
        (FastPath::SharedPlan, "shared_plan"),
        (FastPath::VersionShortcuts, "version_shortcuts"),
    ];

    /// Counts a use. Call it where the path does its work, so that a test notices a caller that ignores the setting.
    #[inline]
    pub fn count_use(self) {
        USES.with(|uses| uses[self as usize].set(uses[self as usize].get() + 1));
    }

    /// Returns the number of uses by the current thread.
    #[must_use]
    pub fn use_count(self) -> u64 {
        match self {
            FastPath::VersionShortcuts => sextant_tables::txn::version_shortcut_use_count(),
            _ => USES.with(|uses| uses[self as usize].get()),
        }
    }

    /// Whether `list` is a valid value of [`SKIP_FAST_PATHS_SETTING`].
    #[must_use]
    pub fn is_valid_list(list: &str) -> bool {
        SkippedFastPaths::parse(list).is_some()
    }

    /// Returns the words that such a list may have.
    pub fn list_words() -> impl Iterator<Item = &'static str> {
        std::iter::once(EVERY_PATH).chain(FastPath::ALL.iter().map(|(_, name)| *name))
    }

    #[inline]
    fn bit(self) -> u16 {
        1 << self as u16
    }
}

/// The paths that are turned off, one bit each.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SkippedFastPaths(u16);

impl SkippedFastPaths {
    /// Parses names that are separated by commas. Returns `None` if one is unknown.
    fn parse(list: &str) -> Option<SkippedFastPaths> {
        let bits = |name: &str| match name {
            "" => Some(0),
            EVERY_PATH => Some(u16::MAX),
            _ => FastPath::ALL.iter().find(|(_, own)| *own == name).map(|(path, _)| path.bit()),
        };
        list.split(',').try_fold(0, |all, name| Some(all | bits(name.trim())?)).map(SkippedFastPaths)
    }

    pub(super) fn from_settings(settings: &BTreeMap<String, String>) -> SkippedFastPaths {
        settings.get(SKIP_FAST_PATHS_SETTING).and_then(|list| Self::parse(list)).unwrap_or_default()
    }
}

impl SessionContext {
    /// Whether the session's settings let a statement take a fast path.
    #[inline]
    #[must_use]
    pub fn allows_fast_path(&self, path: FastPath) -> bool {
        self.skipped_fast_paths.0 & path.bit() == 0
    }
}
