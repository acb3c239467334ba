//! Truncates stored names that are longer than 63 bytes.
//!
//! The parser truncates identifiers as PostgreSQL does, but earlier builds did not. A longer stored name is truncated on load, so
//! that statements can find the object. It stays whole if another object already has the truncated name.

use std::collections::{HashMap, HashSet};

use sextant_parser::truncate_identifier;

/// Maps each overlong name, with the OID of its table or schema, to the truncated name.
#[derive(Debug, Default)]
pub(super) struct ShortNames(HashMap<(u32, String), String>);

impl ShortNames {
    /// Builds the map from all names of one object kind, each paired with the OID of its table or schema.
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

    /// Returns the name by which statements refer to the object.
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
