//! A session's plan cache for simple queries and Parse, keyed by statement text. It also keeps BEGIN, COMMIT and ROLLBACK.
//!
//! A plan is cached only when its text is seen a second time. A client that inlines its values sends each text once, and its
//! statements share plans by their templates instead. The caller validates each plan against the catalog. A text has one plan for
//! each role and search path that it has recently run with.

use std::collections::HashMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::Arc;

use sextant_sql::{PreparedPlan, SessionContext, SharedPlan, Template};

use super::Settings;
use super::portal::Statement;

/// The most plans by text, and the most by template.
const PLANS_MAX: usize = 256;
const TEXT_BYTES_MAX: usize = 8 * 1024;
/// The most plans of one text.
const VARIANTS_MAX: usize = 8;
/// The longest statement that may share a plan. Its memory is in proportion to its text.
pub(super) const SHARED_TEXT_BYTES_MAX: usize = 64 * 1024;
/// The most bytes in the statements of all templates.
const SHARED_BYTES_MAX: usize = 4 * SHARED_TEXT_BYTES_MAX;
const SEEN: usize = 256;
/// The settings that the parser and the binder read, and that a plan does not check by itself.
const BINDING_SETTINGS: [&str; 3] =
    ["restrict_nonsystem_relation_kind", "sextant.postgres_version", "standard_conforming_strings"];

/// A session's cached plans, and the hashes of recently seen statement texts.
pub(super) struct Plans {
    by_text: HashMap<Box<str>, Vec<Arc<Statement>>>,
    /// The number of plans that have been put into `by_text`.
    count: usize,
    /// The templates by role and key.
    by_template: HashMap<u32, HashMap<Box<str>, SharedPlan<Arc<PreparedPlan>>>>,
    /// The number of templates, and the bytes of their first statements.
    templates: (usize, usize),
    seen: Box<[u64; SEEN]>,
    hasher: RandomState,
    binding_settings: [String; BINDING_SETTINGS.len()],
}

impl Default for Plans {
    fn default() -> Plans {
        Plans {
            by_text: HashMap::new(),
            count: 0,
            by_template: HashMap::new(),
            templates: (0, 0),
            seen: Box::new([0; SEEN]),
            hasher: RandomState::new(),
            binding_settings: Default::default(),
        }
    }
}

impl Plans {
    /// Removes all plans if the settings now give their texts another meaning.
    pub(super) fn follow_settings(&mut self, settings: &Settings) {
        let now = BINDING_SETTINGS.map(|name| settings.get(name));
        if self.binding_settings != now {
            self.binding_settings = now.map(str::to_owned);
            self.clear();
        }
    }

    /// Returns the cached plan of `sql` for the session's role and settings.
    pub(super) fn get(&self, sql: &str, ctx: &SessionContext) -> Option<Arc<Statement>> {
        let fits = |one: &&Arc<Statement>| one.plan.as_ref().is_none_or(|plan| plan.fits_session(ctx));
        self.by_text.get(sql)?.iter().rfind(fits).cloned()
    }

    /// Caches a plan if its text has been seen before.
    pub(super) fn put(&mut self, sql: &str, plan: &Arc<Statement>) {
        if sql.len() > TEXT_BYTES_MAX {
            return;
        }
        let hash = self.hasher.hash_one(sql);
        let seen = &mut self.seen[hash as usize % SEEN];
        if *seen != hash {
            *seen = hash;
            return;
        }
        if plan.parsed.as_ref().is_some_and(|parsed| parsed.may_have_relative_time()) {
            return;
        }
        if self.count >= PLANS_MAX {
            // Clearing the whole cache keeps it simple and bounded. Plans in use are cached again within two executions.
            (self.by_text, self.count) = Default::default();
        }
        let variants = self.by_text.entry(sql.into()).or_default();
        match variants.len() {
            VARIANTS_MAX => drop(variants.remove(0)),
            _ => self.count += 1,
        }
        variants.push(Arc::clone(plan));
    }

    /// Returns what is known about the statements of a template under a role.
    pub(super) fn shared(
        &self,
        template: &Template<'_>,
        role: u32,
    ) -> Option<&SharedPlan<Arc<PreparedPlan>>> {
        self.by_template.get(&role)?.get(template.key())
    }

    /// Like [`Plans::shared`], but adds a new template, whose statement has `bytes` bytes.
    pub(super) fn shared_or_new(
        &mut self,
        template: &Template<'_>,
        role: u32,
        bytes: usize,
    ) -> &mut SharedPlan<Arc<PreparedPlan>> {
        if self.shared(template, role).is_none() {
            if self.templates.0 >= PLANS_MAX || self.templates.1 + bytes > SHARED_BYTES_MAX {
                (self.by_template, self.templates) = Default::default();
            }
            self.templates = (self.templates.0 + 1, self.templates.1 + bytes);
        }
        let of_role = self.by_template.entry(role).or_default();
        of_role.entry(template.key().into()).or_insert_with(|| SharedPlan::new(template))
    }

    /// Removes the stale plans of `sql`.
    pub(super) fn forget(&mut self, sql: &str) {
        self.count -= self.by_text.remove(sql).map_or(0, |variants| variants.len());
    }

    /// Removes all cached plans.
    pub(super) fn clear(&mut self) {
        (self.by_text, self.count, self.by_template, self.templates) = Default::default();
    }
}
