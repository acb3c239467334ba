//! A session's plan cache, keyed by statement text, for simple queries and Parse. It also keeps BEGIN, COMMIT and ROLLBACK.
//!
//! A plan is cached only when its text is seen a second time. A client that inlines its values (pgbench in simple mode) sends each
//! text once and should not pay for caching. Each plan is validated against the catalog. A changed setting clears the
//! cache, because names may resolve differently.

use std::collections::HashMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::Arc;

use super::portal::Statement;

const PLANS_MAX: usize = 256;
const TEXT_BYTES_MAX: usize = 8 * 1024;
const SEEN: usize = 256;

/// A session's cached plans, and the hashes of recently seen statement texts.
pub(super) struct Plans {
    plans: HashMap<Box<str>, Arc<Statement>>,
    seen: Box<[u64; SEEN]>,
    hasher: RandomState,
    settings: u64,
}

impl Default for Plans {
    fn default() -> Plans {
        Plans { plans: HashMap::new(), seen: Box::new([0; SEEN]), hasher: RandomState::new(), settings: 0 }
    }
}

impl Plans {
    /// Returns the cached plan for `sql`. Clears the cache first if the settings generation has changed.
    pub(super) fn get(&mut self, sql: &str, settings: u64) -> Option<Arc<Statement>> {
        if self.settings != settings {
            self.settings = settings;
            self.plans.clear();
        }
        self.plans.get(sql).cloned()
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
        if self.plans.len() >= PLANS_MAX {
            // Clearing the whole cache keeps it simple and bounded. Plans in use are cached again within two executions.
            self.plans.clear();
        }
        self.plans.insert(sql.into(), Arc::clone(plan));
    }

    /// Removes the stale plan for `sql`.
    pub(super) fn forget(&mut self, sql: &str) {
        self.plans.remove(sql);
    }

    /// Removes all cached plans.
    pub(super) fn clear(&mut self) {
        self.plans.clear();
    }
}
