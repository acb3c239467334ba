//! Settings within routines: their own (`CREATE FUNCTION ... SET`), and those that their statements change.
//!
//! The session tells statements by which path and styles to run, but only between its own. So within one, each change is noted, and
//! every routine that is running takes over what was changed since it last looked, before its next statement.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use sextant_catalog::{CatalogView, RoutineInfo};
use sextant_values::{SqlResult, Styles};

use crate::SessionContext;
use crate::session::transaction_modes::READ_ONLY;

const PATH: &str = "search_path";
const ROLE: &str = "role";

/// The settings that statements are run by.
pub fn followed() -> impl Iterator<Item = &'static str> {
    Styles::SETTINGS.into_iter().chain([PATH, ROLE, READ_ONLY])
}

/// What a session's statements have changed of the settings that they are run by.
#[derive(Debug, Default)]
pub struct ChangedSettings {
    count: AtomicU64,
    /// By name: which change it was, and the value.
    last: Mutex<BTreeMap<&'static str, (u64, String)>>,
}

impl ChangedSettings {
    /// How many changes there have been.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// A setting has a new value; most are of no concern here.
    pub fn note(&self, name: &str, value: &str) {
        if let Some(name) = followed().find(|known| known.eq_ignore_ascii_case(name)) {
            let n = self.count.fetch_add(1, Ordering::Relaxed) + 1;
            self.last.lock().insert(name, (n, value.to_owned()));
        }
    }

    fn has_changed(&self, name: &str, since: u64) -> bool {
        self.count() > since && self.last.lock().get(name).is_some_and(|(n, _)| *n > since)
    }
}

/// Takes over what was changed since the routine last looked.
pub fn follow(ctx: &mut SessionContext, view: &CatalogView) -> SqlResult<()> {
    let now = ctx.changed_settings().count();
    let seen = std::mem::replace(&mut ctx.changes_seen, now);
    if seen == now {
        return Ok(());
    }
    let all = ctx.changed_settings().last.lock().clone();
    for (name, (_, value)) in all.into_iter().filter(|(_, (n, _))| *n > seen) {
        match name {
            PATH => set_path(ctx, &value),
            ROLE => ctx.take_role(view, &value)?,
            READ_ONLY => ctx.change(|session| session.read_only = value == "on"),
            style => ctx.change(|session| session.styles.set(style, &value)),
        }
    }
    Ok(())
}

/// What a block with EXCEPTION has to take back: by name what each setting was before the block changed it, and whether all changes
/// were local.
#[derive(Debug, Default)]
pub struct UndoneSettings(Mutex<BTreeMap<String, (Old, bool)>>);

impl UndoneSettings {
    /// A setting is about to be changed.
    pub fn note(&self, ctx: &SessionContext, name: &str, local: bool) {
        let mut all = self.0.lock();
        all.entry(name.to_ascii_lowercase()).or_insert_with(|| (Old::of(ctx, name), true)).1 &= local;
    }

    /// Ends the block. Its changes are undone if it has failed, and otherwise pass to the enclosing block of `ctx`.
    pub fn release(&self, ctx: &SessionContext, has_failed: bool) {
        for (name, (old, local)) in std::mem::take(&mut *self.0.lock()) {
            match &ctx.undone_settings {
                _ if has_failed => old.restore(ctx, &name, local),
                Some(around) => around.0.lock().entry(name).or_insert((old, true)).1 &= local,
                None => {}
            }
        }
    }
}

/// What a setting was: the session's value, and the routine's where that is another.
#[derive(Debug)]
struct Old(String, Option<String>);

impl Old {
    fn of(ctx: &SessionContext, name: &str) -> Old {
        // One of the application's that nobody has set is empty afterwards.
        Old(ctx.setting(name).unwrap_or_default(), own_path(ctx, name).map(str::to_owned))
    }

    fn restore(self, ctx: &SessionContext, name: &str, local: bool) {
        if let Some(settings) = ctx.settings() {
            // It had this value a moment ago.
            let _ = settings.set(name, Some(&self.0), local);
        }
        ctx.changed_settings().note(name, self.1.as_ref().unwrap_or(&self.0));
    }
}

/// Gives a routine another search path than its session's.
fn set_path(ctx: &mut SessionContext, value: &str) {
    let path = sextant_catalog::search_path(value, &ctx.session().user);
    ctx.change(|session| session.search_path = path);
    ctx.own_path = Some((ctx.changes_seen, value.into()));
}

/// The path by which a routine finds its names, for one that is checked and does not run.
pub fn take_path(ctx: &mut SessionContext, routine: &RoutineInfo) {
    routine.own_settings().filter(|(name, _)| *name == PATH).for_each(|(_, value)| set_path(ctx, value));
}

/// `search_path` as the routine that runs has it, where that may be another than the session's.
pub(crate) fn own_path<'c>(ctx: &'c SessionContext, setting: &str) -> Option<&'c str> {
    let (since, path) = ctx.own_path.as_ref().filter(|_| setting.eq_ignore_ascii_case(PATH))?;
    (!ctx.changed_settings().has_changed(PATH, *since)).then_some(path)
}

/// What the settings were that a routine has of its own, and how many changes there had been.
#[derive(Default)]
#[must_use]
pub struct Before(Vec<(String, Old)>, u64);

/// Gives a routine its own. They are set as by SET LOCAL, so that what the transaction had set so still ends with it.
pub fn configure(ctx: &mut SessionContext, routine: &RoutineInfo, view: &CatalogView) -> SqlResult<Before> {
    let mut before = Before(Vec::new(), ctx.changed_settings().count());
    for (name, value) in routine.own_settings() {
        let old = Old::of(ctx, name);
        if name == PATH {
            // Most routines with settings have this one alone: the session need not know.
            set_path(ctx, value);
        } else if let Err(error) = ctx.set(view, name, Some(value), true) {
            before.restore(ctx);
            return Err(error);
        }
        before.0.push((name.to_owned(), old));
    }
    follow(ctx, view).map(|()| before)
}

impl Before {
    /// The routine has ended.
    pub fn restore(self, ctx: &SessionContext) {
        for (name, old) in self.0 {
            if name != PATH || ctx.changed_settings().has_changed(PATH, self.1) {
                old.restore(ctx, &name, true);
            }
        }
    }
}
