//! The contexts of routines that do not simply run in their caller's: those with a role or search path of
//! their own, and those that compute an index or partition key.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, RoutineInfo};

use super::ExecutionPaths;
use super::changed_settings::{PATH, apply_routine_search_path, is_style};
use super::date_style::{date_style, shown_date_style};
use crate::{SessionContext, SessionInfo};

/// The role `pg_read_all_data`. In a catalog without relations, it can only look names up in every schema.
const KEY_ROLE: u32 = 6181;

/// The names and shown values of a routine's SET clauses for styles, such as the time zone.
pub(super) type RoutineStyles = Arc<Vec<(String, String)>>;

/// The role and settings that a routine has entered. They can be entered again without computing them.
#[derive(Debug, Clone)]
pub struct RoutineIdentity {
    session: Arc<SessionInfo>,
    path: Option<Arc<str>>,
    role_name: Option<Arc<str>>,
    execution_paths: ExecutionPaths,
    skipped_fast_paths: super::SkippedFastPaths,
    work_memory: (usize, f64),
    default_compression: super::Compression,
    /// Present if the routine sets nothing but styles and the search path.
    styles: Option<RoutineStyles>,
}

impl SessionContext {
    /// Creates the context in which functions compute keys. It has default settings and cannot write.
    #[must_use]
    pub fn for_keys(view: Arc<CatalogSnapshot>, routines: Arc<[u32]>) -> SessionContext {
        let mut ctx = SessionContext {
            key_routines: Some(routines),
            is_restricted: true,
            ..SessionContext::new("", "")
        };
        ctx.set_catalog_snapshot(view);
        ctx.update_session_info(|session| {
            (session.login_role, session.session_role, session.role) = (KEY_ROLE, KEY_ROLE, KEY_ROLE);
            (session.is_unlisted, session.lends_rights, session.read_only) = (false, true, true);
            // The computation cannot wait for a temporary file.
            session.settings.insert("work_mem".to_owned(), "1GB".to_owned());
        });
        ctx
    }

    /// Whether the running code computes an index or partition key, and so belongs to no client.
    #[must_use]
    pub fn computes_key(&self) -> bool {
        self.key_routines.is_some()
    }

    /// Whether the running code may call a routine. A key has no role, so it is limited to the routines that
    /// its definition shows, for which the table's owner needs privileges.
    #[must_use]
    pub fn allows_routine(&self, oid: u32) -> bool {
        self.key_routines.as_ref().is_none_or(|all| all.contains(&oid))
    }

    /// Applies the settings that a routine has in a key: its SET clauses, and its own schema at the end of
    /// the search path. Only this context changes.
    pub fn enter_routine_in_key(&mut self, routine: &RoutineInfo, view: &CatalogSnapshot) {
        if let Some(schema) = view.namespace_name(routine.namespace)
            && !self.session.search_path.iter().any(|known| known == schema)
        {
            self.update_session_info(|session| session.search_path.push(schema.to_owned()));
        }
        apply_routine_search_path(self, routine);
        for (name, written) in routine.set_clauses().filter(|(name, _)| *name != PATH) {
            let name = name.to_ascii_lowercase();
            self.update_session_info(|session| {
                let value = match name.as_str() {
                    "datestyle" => {
                        date_style(written, &shown_date_style(&session.styles)).unwrap_or_default()
                    }
                    "timezone" | "default_text_search_config" => written.trim().to_owned(),
                    _ => written.to_ascii_lowercase(),
                };
                session.styles.set(&name, &value);
                session.settings.insert(name, written.to_owned());
            });
        }
    }

    /// Returns the role and settings of a routine that has just been entered.
    #[must_use]
    pub fn routine_identity(&self, routine: &RoutineInfo) -> RoutineIdentity {
        let shown = |name: &str| {
            Some((name.to_owned(), self.settings()?.show(name).ok().filter(|_| is_style(name))?))
        };
        let names = routine.set_clauses().map(|(name, _)| name).filter(|name| *name != PATH);
        RoutineIdentity {
            styles: names.map(shown).collect::<Option<Vec<_>>>().map(Arc::new),
            session: self.session.clone(),
            path: super::changed_settings::routine_search_path(self, PATH).map(Arc::from),
            role_name: self.switched_role_name.clone(),
            execution_paths: self.execution_paths,
            skipped_fast_paths: self.skipped_fast_paths,
            work_memory: self.work_memory,
            default_compression: self.default_compression,
        }
    }

    /// Makes this context show a routine's styles, without a change to the session's settings. Returns false
    /// if the routine's SET clauses must run instead.
    pub fn show_styles_of(&mut self, identity: &RoutineIdentity) -> bool {
        let is_enough = self.routine_styles.is_none() && identity.styles.is_some();
        if is_enough {
            self.routine_styles.clone_from(&identity.styles);
        }
        is_enough
    }

    /// Returns the value that [`SessionContext::show_styles_of`] has given a setting.
    #[must_use]
    pub fn routine_style(&self, name: &str) -> Option<&str> {
        let (_, value) =
            self.routine_styles.as_ref()?.iter().find(|(own, _)| own.eq_ignore_ascii_case(name))?;
        Some(value)
    }

    /// Enters an identity that was computed from the same session attributes and catalog.
    pub fn assume_identity(&mut self, identity: &RoutineIdentity) {
        self.session = identity.session.clone();
        (self.execution_paths, self.work_memory) = (identity.execution_paths, identity.work_memory);
        self.skipped_fast_paths = identity.skipped_fast_paths;
        self.default_compression = identity.default_compression;
        self.routine_path = identity.path.clone().map(|path| (self.applied_setting_changes, path));
        self.switched_role_name.clone_from(&identity.role_name);
    }
}
