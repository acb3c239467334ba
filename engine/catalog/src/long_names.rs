//! Names of more than 63 bytes. The parser cuts names as PostgreSQL does, but did not always: where the catalog has a longer
//! one it is cut when it is read, so that statements find it. It stays whole where the short one is another's.

use std::collections::{HashMap, HashSet};

use sextant_parser::truncate_identifier;

/// The short names of what has a long one, by the table, schema ... that it is in.
#[derive(Debug, Default)]
pub(super) struct ShortNames(HashMap<(u32, String), String>);

impl ShortNames {
    /// Of all names of a kind, each with what it is in.
    pub(super) fn of<I: Iterator<Item = (u32, String)>>(names: impl Fn() -> I) -> ShortNames {
        let long: Vec<(u32, String)> =
            names().filter(|(_, name)| truncate_identifier(name) != name).collect();
        if long.is_empty() {
            return ShortNames::default();
        }
        let mut taken: HashSet<(u32, String)> = names().collect();
        let free = |(place, name): (u32, String)| {
            let short = truncate_identifier(&name).to_owned();
            taken.insert((place, short.clone())).then_some(((place, name), short))
        };
        ShortNames(long.into_iter().filter_map(free).collect())
    }

    /// The name that statements know it by.
    pub(super) fn short(&self, place: u32, name: String) -> String {
        if self.0.is_empty() {
            return name;
        }
        let key = (place, name);
        self.0.get(&key).cloned().unwrap_or(key.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_cut_unless_another_has_the_short_one() {
        let (long, longer) = ("x".repeat(64), "x".repeat(70));
        let names = [(1, long.clone()), (1, longer.clone()), (2, long.clone()), (2, "x".repeat(63))];
        let short = ShortNames::of(|| names.clone().into_iter());
        assert_eq!(short.short(1, long.clone()).len(), 63);
        assert_eq!(short.short(1, longer).len(), 70);
        assert_eq!(short.short(2, long).len(), 64);
        assert_eq!(short.short(3, "a".to_owned()), "a");
    }
}
