//! The versions of an extension, and the shortest sequences of scripts that lead to them.

use std::collections::{BTreeMap, BTreeSet};

/// The versions that the names of an extension's scripts mention.
#[derive(Debug, Default)]
pub struct VersionGraph<'a> {
    /// The versions that have an installation script.
    installable: BTreeSet<&'a str>,
    /// Every version, with those to which an update script leads from it.
    updates: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

impl<'a> VersionGraph<'a> {
    /// Builds the graph from the middle parts of the scripts' names, such as `1.0` and `1.0--1.1`.
    pub(super) fn new(scripts: impl Iterator<Item = &'a str>) -> VersionGraph<'a> {
        let mut graph = VersionGraph::default();
        for script in scripts {
            let (from, to) = script.split_once("--").unwrap_or((script, script));
            graph.updates.entry(to).or_default();
            match script.contains("--") {
                true => graph.updates.entry(from).or_default().insert(to),
                false => graph.installable.insert(script),
            };
        }
        graph
    }

    pub fn versions(&self) -> impl Iterator<Item = &'a str> {
        self.updates.keys().copied()
    }

    /// Returns the versions on the shortest way from `from` to `to`, including both.
    pub fn update_path(&self, from: &str, to: &str) -> Option<Vec<&'a str>> {
        let (start, _) = self.updates.get_key_value(from)?;
        // Each level is visited in the order of the names, which breaks ties as PostgreSQL does.
        let mut previous: BTreeMap<&'a str, Option<&'a str>> = BTreeMap::from([(*start, None)]);
        let mut level = BTreeSet::from([*start]);
        while !level.is_empty() && !previous.contains_key(to) {
            for version in std::mem::take(&mut level) {
                for next in self.updates.get(version).into_iter().flatten().copied() {
                    previous.entry(next).or_insert_with(|| {
                        level.insert(next);
                        Some(version)
                    });
                }
            }
        }
        let last = previous.get_key_value(to).map(|(last, _)| *last)?;
        let mut path: Vec<&str> =
            std::iter::successors(Some(last), |version| *previous.get(version)?).collect();
        path.reverse();
        Some(path)
    }

    /// Returns the version whose installation script runs first, and those of the updates that lead on to `to`.
    pub fn install_path(&self, to: &str) -> Option<Vec<&'a str>> {
        // Among equally short paths, the one that starts with the last name wins.
        self.installable.iter().rev().filter_map(|from| self.update_path(from, to)).min_by_key(Vec::len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_path_wins() {
        let graph =
            VersionGraph::new(["1", "2", "1--3", "2--3", "3--4", "4--5", "3--5", "5--3", "0--1"].into_iter());
        assert_eq!(graph.install_path("1").unwrap(), ["1"]);
        assert_eq!(graph.install_path("5").unwrap(), ["2", "3", "5"]);
        assert_eq!(graph.update_path("5", "4").unwrap(), ["5", "3", "4"]);
        assert_eq!(graph.install_path("0"), None);
        assert_eq!(graph.update_path("1", "2"), None);
        assert_eq!(graph.update_path("9", "9"), None);
    }
}
