//! Handles settings inside routines: those of `CREATE FUNCTION ... SET`, and those that a routine's statements change.
//!
//! The session passes its search path and formatting styles to statements only between top-level statements. Changes made within a
//! statement are therefore logged here, and every running routine applies the new ones before its next statement.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use sextant_catalog::{CatalogSnapshot, RoutineInfo};
use sextant_resources::sync::Mutex;
use sextant_values::{FormatSettings, SqlResult};

use super::fast_paths::SKIP_FAST_PATHS_SETTING;
use crate::SessionContext;
use crate::transaction_modes::READ_ONLY;

pub(super) const PATH: &str = "search_path";
const ROLE: &str = "role";
/// The settings that the binder, planner and executor read from [`crate::SessionInfo::settings`].
pub const STATEMENT_SETTINGS: [&str; 32] = [
    "auto_explain.log_analyze",
    "auto_explain.log_buffers",
    "auto_explain.log_format",
    "auto_explain.log_level",
    "auto_explain.log_min_duration",
    "auto_explain.log_nested_statements",
    "auto_explain.log_timing",
    "enable_bitmapscan",
    "enable_hashjoin",
    "enable_incremental_sort",
    "enable_indexonlyscan",
    "enable_indexscan",
    "enable_nestloop",
    "enable_partition_pruning",
    "enable_seqscan",
    "enable_sort",
    "enable_tidscan",
    "hash_mem_multiplier",
    "maintenance_work_mem",
    "max_parallel_workers",
    "max_parallel_workers_per_gather",
    "plan_cache_mode",
    "row_security",
    "sextant.debug_parallel",
    "sextant.debug_rewrites",
    "sextant.debug_skip_rewrites",
    "sextant.debug_spill",
    "sextant.debug_storage_filters",
    "sextant.debug_vectorized",
    "sextant.storage_filters",
    "transform_null_equals",
    "work_mem",
];

/// The setting for the compression of columns that specify none. It is read like [`STATEMENT_SETTINGS`].
pub const COMPRESSION_SETTING: &str = "default_toast_compression";

/// The setting for the version of PostgreSQL that the session reports.
pub const VERSION_SETTING: &str = "sextant.postgres_version";

/// Returns the names of all settings in [`crate::SessionInfo::settings`] that statements read.
pub fn statement_settings() -> impl Iterator<Item = &'static str> {
    STATEMENT_SETTINGS.into_iter().chain([COMPRESSION_SETTING, SKIP_FAST_PATHS_SETTING, VERSION_SETTING])
}

/// The settings that PL/pgSQL reads again after a change.
const PLPGSQL_SETTINGS: [&str; 4] = [
    "plpgsql.check_asserts",
    "plpgsql.extra_errors",
    "plpgsql.extra_warnings",
    "plpgsql.print_strict_params",
];

/// Returns the names of the settings whose changes running routines must apply.
pub fn tracked_settings() -> impl Iterator<Item = &'static str> {
    FormatSettings::SETTINGS
        .into_iter()
        .chain([PATH, ROLE, READ_ONLY])
        .chain(statement_settings())
        .chain(PLPGSQL_SETTINGS)
}

/// Whether a setting only decides how values are read and shown.
pub(super) fn is_style(name: &str) -> bool {
    FormatSettings::SETTINGS.iter().any(|style| style.eq_ignore_ascii_case(name))
}

/// The log of a session's changes to the settings that running routines must apply.
#[derive(Debug, Default)]
pub struct ChangedSettings {
    count: AtomicU64,
    /// The number of changes before the client's current statement. The session has passed these on itself,
    /// and may have undone them without an entry in this log.
    settled: AtomicU64,
    /// For each setting, the sequence number and the value of its latest change.
    last: Mutex<BTreeMap<&'static str, (u64, String)>>,
}

impl ChangedSettings {
    /// Returns the number of changes so far.
    #[inline]
    pub fn change_count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Records that the session's context reflects all changes so far.
    pub fn settle(&self) {
        self.settled.store(self.change_count(), Ordering::Relaxed);
    }

    /// Logs a new value, if the setting is one that running routines must apply.
    pub fn record_change(&self, name: &str, value: &str) {
        if let Some(name) = tracked_settings().find(|known| known.eq_ignore_ascii_case(name)) {
            let n = self.count.fetch_add(1, Ordering::Relaxed) + 1;
            self.last.lock().insert(name, (n, value.to_owned()));
        }
    }

    pub(super) fn has_changed(&self, name: &str, since: u64) -> bool {
        self.change_count() > since && self.last.lock().get(name).is_some_and(|(n, _)| *n > since)
    }
}

impl SessionContext {
    /// Whether a setting has changed during the statement that runs in this context.
    #[inline]
    pub fn has_pending_setting_changes(&self) -> bool {
        let log = self.changed_settings();
        let count = log.change_count();
        count != self.applied_setting_changes && count != log.settled.load(Ordering::Relaxed)
    }

    /// Gives a new call the settings that its calling statement has changed so far.
    pub(super) fn apply_changes_of_caller(&mut self) -> SqlResult<()> {
        if self.has_pending_setting_changes()
            && self.settings().is_some()
            && let Some(view) = self.catalog_snapshot().cloned()
        {
            let settled = self.changed_settings().settled.load(Ordering::Relaxed);
            self.applied_setting_changes = self.applied_setting_changes.max(settled);
            return apply_setting_changes(self, &view);
        }
        self.applied_setting_changes = self.changed_settings().change_count();
        Ok(())
    }
}

/// Applies to `ctx` the setting changes made since the last call.
pub fn apply_setting_changes(ctx: &mut SessionContext, view: &CatalogSnapshot) -> SqlResult<()> {
    let now = ctx.changed_settings().change_count();
    let seen = std::mem::replace(&mut ctx.applied_setting_changes, now);
    if seen == now {
        return Ok(());
    }
    let all = ctx.changed_settings().last.lock().clone();
    for (name, (_, value)) in all.into_iter().filter(|(_, (n, _))| *n > seen) {
        match name {
            PATH => set_path(ctx, &value),
            ROLE => ctx.apply_role_change(view, &value)?,
            READ_ONLY if ctx.session().read_only == (value == "on") => {}
            READ_ONLY => ctx.update_session_info(|session| session.read_only = value == "on"),
            // A SET clause that has ended leaves the former value, for which all plans remain valid.
            name if ctx.session().settings.get(name) == Some(&value) => {}
            name if statement_settings().any(|known| known == name) => {
                ctx.update_session_info(|session| _ = session.settings.insert(name.to_owned(), value));
            }
            name if PLPGSQL_SETTINGS.contains(&name) => {}
            style => {
                let mut styles = ctx.session().styles.clone();
                styles.set(style, &value);
                if styles != ctx.session().styles {
                    ctx.update_session_info(|session| session.styles = styles);
                }
            }
        }
    }
    Ok(())
}

/// The state of the settings at the start of a block with EXCEPTION or of a restricted operation.
#[derive(Debug)]
pub struct SettingsSavepoint {
    mark: usize,
    change_count: u64,
    /// The search path of the running routine, if it has its own.
    routine_path: Option<String>,
}

impl SettingsSavepoint {
    pub fn new(ctx: &SessionContext) -> SettingsSavepoint {
        SettingsSavepoint {
            mark: ctx.settings().map_or(0, |settings| settings.mark()),
            change_count: ctx.changed_settings().change_count(),
            routine_path: routine_search_path(ctx, PATH).map(str::to_owned),
        }
    }

    /// Undoes all changes since the savepoint, including their effect on the values that outlast the transaction.
    pub fn rollback(&self, ctx: &SessionContext) {
        if let Some(settings) = ctx.settings() {
            settings.rollback_to(self.mark);
        }
        // Running routines apply the logged changes before their next statement, so the old values must be logged last.
        let log = ctx.changed_settings();
        if log.change_count() == self.change_count {
            return;
        }
        for name in tracked_settings().filter(|name| log.has_changed(name, self.change_count)) {
            let own = self.routine_path.clone().filter(|_| name == PATH);
            log.record_change(name, &own.or_else(|| ctx.setting(name)).unwrap_or_default());
        }
    }
}

/// A setting's saved value: the session's, and the routine's own if it has one.
#[derive(Debug)]
struct SavedValue(String, Option<String>);

impl SavedValue {
    fn of(ctx: &SessionContext, name: &str) -> SavedValue {
        // A custom setting that was never set is restored as an empty string.
        SavedValue(ctx.setting(name).unwrap_or_default(), routine_search_path(ctx, name).map(str::to_owned))
    }

    fn restore(self, ctx: &SessionContext, name: &str) {
        if let Some(settings) = ctx.settings() {
            // Restoring cannot fail, because the setting had this value before.
            let _ = settings.set(name, Some(&self.0), true);
        }
        ctx.changed_settings().record_change(name, self.1.as_ref().unwrap_or(&self.0));
    }
}

/// Overrides the search path for a routine without changing the session's setting.
fn set_path(ctx: &mut SessionContext, value: &str) {
    set_path_for(ctx, value, &ctx.current_user_name());
}

pub(super) fn set_path_for(ctx: &mut SessionContext, value: &str, user: &str) {
    let path = sextant_catalog::search_path(value, user);
    ctx.update_session_info(|session| session.search_path = path);
    ctx.routine_path = Some((ctx.applied_setting_changes, value.into()));
}

/// Applies a routine's own search path, for validating the routine without running it.
pub fn apply_routine_search_path(ctx: &mut SessionContext, routine: &RoutineInfo) {
    routine.set_clauses().filter(|(name, _)| *name == PATH).for_each(|(_, value)| set_path(ctx, value));
}

/// Returns the running routine's own `search_path`, if `setting` names it and the override is still in effect.
pub fn routine_search_path<'c>(ctx: &'c SessionContext, setting: &str) -> Option<&'c str> {
    let (since, path) = ctx.routine_path.as_ref().filter(|_| setting.eq_ignore_ascii_case(PATH))?;
    (!ctx.changed_settings().has_changed(PATH, *since)).then_some(path)
}

/// The values that a routine's SET clauses replaced.
#[derive(Default)]
#[must_use]
pub struct SavedSettings {
    values: Vec<(String, SavedValue)>,
    /// The positions in the session's logs of changes when the routine began.
    mark: usize,
    change_count: u64,
}

/// Applies a routine's SET clauses. They act like SET LOCAL, so that values set earlier with SET LOCAL still expire when the
/// transaction ends.
pub fn apply_routine_settings(
    ctx: &mut SessionContext,
    routine: &RoutineInfo,
    view: &CatalogSnapshot,
) -> SqlResult<SavedSettings> {
    let before = run_set_clauses(ctx, routine, view)?;
    apply_setting_changes(ctx, view).map(|()| before)
}

/// Like [`apply_routine_settings`], for a caller that already has the resulting session attributes.
pub fn run_set_clauses(
    ctx: &mut SessionContext,
    routine: &RoutineInfo,
    view: &CatalogSnapshot,
) -> SqlResult<SavedSettings> {
    let mut before = SavedSettings {
        values: Vec::new(),
        mark: ctx.settings().map_or(0, |settings| settings.mark()),
        change_count: ctx.changed_settings().change_count(),
    };
    for (name, value) in routine.set_clauses() {
        let old = SavedValue::of(ctx, name);
        if name == PATH {
            // Most routines set only the search path, which needs no change to the session's settings.
            set_path(ctx, value);
        } else if let Err(error) = ctx.apply_set(view, name, Some(value), true) {
            before.restore(ctx);
            return Err(error);
        }
        before.values.push((name.to_owned(), old));
    }
    Ok(before)
}

impl SavedSettings {
    /// Saves what a routine replaces whose only SET clause is that of the search path.
    pub fn of_search_path(ctx: &SessionContext) -> SavedSettings {
        SavedSettings {
            values: vec![(PATH.to_owned(), SavedValue::of(ctx, PATH))],
            mark: ctx.settings().map_or(0, |settings| settings.mark()),
            change_count: ctx.changed_settings().change_count(),
        }
    }

    /// Restores the saved settings when the routine ends. As in PostgreSQL, a SET without LOCAL overrides the SET clause and persists.
    pub fn restore(self, ctx: &SessionContext) {
        if self.values.is_empty() {
            return;
        }
        // If the routine's styles are the only changes in this statement, its end leaves none to apply.
        let (log, styles) =
            (ctx.changed_settings(), self.values.iter().filter(|(name, _)| is_style(name)).count());
        let leaves_no_change = log.settled.load(Ordering::Relaxed) == self.change_count
            && log.change_count() == self.change_count + styles as u64;
        for (name, old) in self.values {
            let has_changed = name != PATH || ctx.changed_settings().has_changed(PATH, self.change_count);
            if has_changed && !ctx.settings().is_some_and(|all| all.has_session_change(&name, self.mark)) {
                old.restore(ctx, &name);
            }
        }
        if leaves_no_change {
            log.settle();
        }
    }
}
