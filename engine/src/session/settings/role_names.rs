//! Keeps `role` and `session_authorization` on the same roles when those are renamed. As in PostgreSQL, the settings keep the
//! names that they were given, and `Settings::roles` has the OID of each.
//!
//! Invariant: a stored name never comes to mean another role. Before a name is registered for another one, the values that hold
//! it are rewritten.

use std::borrow::Cow;
use std::collections::BTreeMap;

use sextant_sql::Identity;

use super::{Key, Saved, Settings, Value, table};

impl Settings {
    /// Registers the identity that applies when `role` or `session_authorization` is set to `name`.
    pub fn register_role(&mut self, name: &str, identity: Identity) {
        let present = self.renamed_roles.remove(name);
        let Some(former) = self.roles.insert(name.to_owned(), identity) else { return };
        if former.role != identity.role {
            let is_free = |new: &String| self.roles.get(new).is_none_or(|known| known.role == former.role);
            let new = present.filter(is_free).unwrap_or_else(|| format!("unknown (OID={})", former.role));
            self.rewrite_role(name, &new, former);
        }
    }

    /// Gives a role another name in all current and saved values.
    fn rewrite_role(&mut self, old: &str, new: &str, identity: Identity) {
        let mut rewrite = |value: &mut Value| {
            if value == old {
                *value = Cow::Owned(new.to_owned());
                self.roles.insert(new.to_owned(), identity);
            }
        };
        for key in ["role", "session_authorization"].into_iter().filter_map(table::find).map(Key::Known) {
            self.values.get_mut(&key).into_iter().chain(self.at_start.get_mut(&key)).for_each(&mut rewrite);
            let saved = self.saved.get_mut(&key).into_iter().flat_map(Saved::states);
            let logged = self.log.iter_mut().filter(|change| change.key == key).flat_map(|change| {
                std::iter::once(&mut change.before).chain(change.saved.iter_mut().flat_map(Saved::states))
            });
            saved.chain(logged).for_each(|state| rewrite(&mut state.value));
        }
        self.changed = self.changed.map(|_| true);
        self.generation += 1;
    }

    /// Records the present names. `new_name` gets a registered name and its OID, and returns a name if that one is outdated.
    pub(in crate::session) fn note_renamed_roles(&mut self, new_name: impl Fn(&str, u32) -> Option<String>) {
        let renamed = |(name, known): (&String, &Identity)| Some((name.clone(), new_name(name, known.role)?));
        let renamed: BTreeMap<String, String> = self.roles.iter().filter_map(renamed).collect();
        if renamed != self.renamed_roles {
            self.renamed_roles = renamed;
            self.generation += 1;
        }
    }

    /// Returns the present name of the role that was registered as `name`.
    pub(super) fn present_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.renamed_roles.get(name).map_or(name, String::as_str)
    }
}
