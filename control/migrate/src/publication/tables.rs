//! The tables under whose names a database's changes are published.

use std::collections::{BTreeMap, BTreeSet};

use super::STREAMS;
use crate::error::Result;
use crate::server::{NAME, OF_EXTENSION, OF_USER, RELATIONS, Server};

/// Whether the updates and deletions of a table can be published.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Identity {
    #[default]
    Usable,
    /// REPLICA IDENTITY FULL is needed.
    Missing,
    /// There is no key, and a virtual column rules out REPLICA IDENTITY FULL.
    Virtual,
    /// The partitions of a rehashed table are not all logged and identified by its primary key.
    NotShared,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    pub(super) oid: String,
    /// The quoted and qualified name.
    pub(super) name: String,
    /// Whether this is a rehashed table, which stands for its partitions.
    pub(super) is_root: bool,
    pub(super) identity: Identity,
    /// A text that changes with all that breaks the table's stream, or `None` if no publication lists the table.
    pub(super) stream: Option<String>,
    /// Whether every change since the table was published has been sent under its present name.
    pub(super) is_unbroken: bool,
}

/// A table or a partitioned table, as the catalog has it.
#[derive(Debug, Default)]
struct Relation {
    oid: String,
    name: String,
    root: String,
    has_rows: bool,
    is_logged: bool,
    is_identified: bool,
    has_virtual_column: bool,
    sends_primary_key: bool,
    /// The OID of its entry in a publication.
    entry: Option<String>,
    file: String,
}

/// Returns a name without line breaks.
fn escaped(name: &str) -> String {
    name.replace('%', "%25").replace('\n', "%0A")
}

/// Returns the tables to publish, given the names of the rehashed ones and the noted streams.
fn choose(relations: &[Relation], rehashed: &BTreeSet<String>, noted: &str) -> Vec<Table> {
    let (noted, mut trees) =
        (noted.split('\n').collect::<BTreeSet<_>>(), BTreeMap::<&str, Vec<&Relation>>::new());
    for member in relations.iter().filter(|one| rehashed.contains(&one.root)) {
        trees.entry(&member.root).or_default().push(member);
    }
    let table = |one: &Relation| {
        let tree = trees.get(one.name.as_str());
        let identity = match tree {
            Some(tree)
                if tree.iter().all(|one| one.is_logged && one.is_identified && one.sends_primary_key) =>
            {
                Identity::Usable
            }
            Some(_) => Identity::NotShared,
            None if !one.has_rows || !one.is_logged || rehashed.contains(&one.root) => return None,
            None if one.is_identified => Identity::Usable,
            None if one.has_virtual_column => Identity::Virtual,
            None => Identity::Missing,
        };
        // A root's stream has nothing about a partition that is attached, detached or truncated.
        let partitions = tree.into_iter().flatten().filter(|one| one.has_rows);
        let files: String = partitions.flat_map(|one| [",", &one.file]).collect();
        let stream = one.entry.as_ref().map(|entry| format!("{entry}{files} {}", escaped(&one.name)));
        let is_unbroken =
            identity == Identity::Usable && stream.as_deref().is_some_and(|stream| noted.contains(stream));
        Some(Table {
            oid: one.oid.clone(),
            name: one.name.clone(),
            is_root: tree.is_some(),
            identity,
            stream,
            is_unbroken,
        })
    };
    relations.iter().filter_map(table).collect()
}

impl Server {
    pub(super) async fn tables(&mut self) -> Result<Vec<Table>> {
        let (relations, noted) =
            (self.relations().await?, self.journal_get(STREAMS).await?.unwrap_or_default());
        let mut tables = choose(&relations, &self.rehashed, &noted);
        if !self.lists_tables().await? {
            for table in &mut tables {
                table.is_unbroken = !table.is_root || table.stream.is_some();
            }
        }
        Ok(tables)
    }

    async fn relations(&mut self) -> Result<Vec<Relation>> {
        let (is_identified, has_virtual_column) = self.identity_conditions().await?;
        let sql = format!(
            "SELECT c.oid, {NAME}, pg_partition_root(c.oid)::oid, c.relkind = 'r', c.relpersistence = 'p',
                    {is_identified}, {has_virtual_column},
                    c.relreplident <> 'i' AND c.oid IN (SELECT indrelid FROM pg_index WHERE indisprimary AND indimmediate),
                    e.oid, c.relfilenode
             FROM {RELATIONS} LEFT JOIN ({}) e ON e.prrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND NOT {OF_EXTENSION} ORDER BY c.oid",
            self.entries()
        );
        let rows = self.query(&sql).await?;
        let names: BTreeMap<&str, &str> = rows.iter().map(|row| (row.text(0), row.text(1))).collect();
        let relations = rows.iter().map(|row| Relation {
            oid: row.text(0).to_owned(),
            name: row.text(1).to_owned(),
            root: names.get(row.text(2)).copied().unwrap_or_default().to_owned(),
            has_rows: row.flag(3),
            is_logged: row.flag(4),
            is_identified: row.flag(5),
            has_virtual_column: row.flag(6),
            sends_primary_key: row.flag(7),
            entry: row.get(8).map(str::to_owned),
            file: row.text(9).to_owned(),
        });
        Ok(relations.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a plain table, a rehashed table, and the partition of that.
    fn relations() -> Vec<Relation> {
        let relation = |name: &str, root: &str, entry: Option<&str>| Relation {
            name: name.to_owned(),
            root: root.to_owned(),
            has_rows: name != root,
            is_logged: true,
            is_identified: true,
            sends_primary_key: true,
            entry: entry.map(str::to_owned),
            file: "7".to_owned(),
            ..Relation::default()
        };
        vec![
            relation("plain", "", Some("1")),
            relation("root", "root", Some("2")),
            relation("part", "root", None),
        ]
    }

    fn broken_by(change: impl FnOnce(&mut Vec<Relation>)) -> String {
        let (mut relations, rehashed) = (relations(), BTreeSet::from(["root".to_owned()]));
        let noted: Vec<String> =
            choose(&relations, &rehashed, "").into_iter().filter_map(|table| table.stream).collect();
        change(&mut relations);
        let tables = choose(&relations, &rehashed, &noted.join("\n"));
        tables.into_iter().filter(|table| !table.is_unbroken).map(|table| table.name).collect()
    }

    #[test]
    fn a_stream_breaks_with_all_that_it_does_not_carry() {
        assert_eq!(broken_by(|all| all[0].file = "8".to_owned()), "");
        assert_eq!(broken_by(|all| all[0].entry = None), "plain");
        assert_eq!(broken_by(|all| all[0].entry = Some("3".to_owned())), "plain");
        assert_eq!(broken_by(|all| all[0].name = "renamed".to_owned()), "renamed");
        assert_eq!(broken_by(|all| all[0].is_identified = false), "plain");
        assert_eq!(broken_by(|all| all[0].root = "root".to_owned()), "root");
        assert_eq!(broken_by(|all| all[2].file = "8".to_owned()), "root");
        assert_eq!(broken_by(|all| all[2].is_logged = false), "root");
        assert_eq!(broken_by(|all| all[2].root.clear()), "rootpart");
    }

    #[test]
    fn other_partitions_are_published_on_their_own() {
        let names: Vec<String> =
            choose(&relations(), &BTreeSet::new(), "").into_iter().map(|table| table.name).collect();
        assert_eq!(names, ["plain", "part"]);
    }
}
