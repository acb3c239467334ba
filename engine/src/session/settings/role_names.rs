//! Keeps `role` and `session_authorization` on the same roles when those are renamed. The settings hold names, and
//! `Settings::roles` gives each name its OID.
//!
//! Invariant: a stored name never comes to mean another role. If a role loses its name, every stored value is rewritten first.

use std::borrow::Cow;
use std::collections::BTreeMap;

use sextant_sql::Identity;

use super::{Key, Saved, Settings, Value, table};

impl Settings {
    /// Registers the identity that applies when `role` or `session_authorization` is set to `name`.
    pub fn register_role(&mut self, name: &str, identity: Identity) {
        if self.roles.get(name).is_some_and(|known| known.role != identity.role) {
            self.rename_roles(|own, role| (own == name).then(|| format!("unknown (OID={role})")));
        }
        self.roles.insert(name.to_owned(), identity);
    }

    /// Renames the registered roles for whose name and OID `new_name` returns a name, and forgets those that no value names.
    pub(in crate::session) fn rename_roles(&mut self, new_name: impl Fn(&str, u32) -> Option<String>) {
        // Two roles may have exchanged their names, so all are removed before any is added.
        let mut renamed = BTreeMap::new();
        self.roles.retain(|name, known| {
            let Some(new) = new_name(name, known.role) else { return true };
            renamed.insert(name.clone(), (new, *known));
            false
        });
        if renamed.is_empty() {
            return;
        }
        let mut rename = |value: &mut Value| {
            if let Some((new, identity)) = renamed.get(value.as_ref()) {
                *value = Cow::Owned(new.clone());
                self.roles.insert(new.clone(), *identity);
            }
        };
        for key in ["role", "session_authorization"].into_iter().filter_map(table::find).map(Key::Known) {
            self.values.get_mut(&key).into_iter().chain(self.at_start.get_mut(&key)).for_each(&mut rename);
            let saved = self.saved.get_mut(&key).into_iter().flat_map(Saved::states);
            let logged = self.log.iter_mut().filter(|change| change.key == key).flat_map(|change| {
                std::iter::once(&mut change.before).chain(change.saved.iter_mut().flat_map(Saved::states))
            });
            saved.chain(logged).for_each(|state| rename(&mut state.value));
        }
        self.changed = self.changed.map(|_| true);
        self.generation += 1;
    }
}
