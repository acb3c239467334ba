//! Finds and describes the mismatches of two catalogs.

use std::collections::BTreeSet;

use super::privileges::GRANT;
use super::{Catalog, Object};

/// The length of a value in a message.
const EXCERPT_CHARS: usize = 120;

#[derive(Clone, Copy)]
pub(crate) struct Pair<'a> {
    pub(crate) source: &'a Catalog,
    pub(crate) target: &'a Catalog,
}

/// The way in which an object differs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Way {
    OnlyInSource,
    OnlyInTarget { can_change_results: bool },
    Attribute(String),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mismatch {
    pub(crate) object: String,
    pub(crate) way: Way,
}

impl Mismatch {
    /// Whether rows could be lost or changed on their way.
    pub(crate) fn endangers_rows(&self) -> bool {
        let is = |kind: &str| self.object.starts_with(kind);
        match &self.way {
            Way::OnlyInSource => is("SCHEMA ") || is("TABLE ") || is("COLUMN "),
            Way::OnlyInTarget { can_change_results } => {
                *can_change_results && (is("TABLE ") || is("COLUMN "))
            }
            Way::Attribute(label) => is("COLUMN ") && label == "type",
        }
    }

    pub(super) fn remedy(&self) -> &'static str {
        match self.way {
            Way::OnlyInSource => "Create it in the target (in BEGIN READ WRITE), or drop it in the source",
            Way::OnlyInTarget { .. } => {
                "Drop it in the target (in BEGIN READ WRITE), or create it in the source"
            }
            Way::Attribute(_) => {
                "Give it the source's definition in the target (in BEGIN READ WRITE), or change it in the source"
            }
        }
    }
}

/// Returns the objects that only `one` has, each with whether it is part of another such object.
fn only_in<'a>(one: &'a Catalog, other: &'a Catalog) -> impl Iterator<Item = (&'a String, &'a Object, bool)> {
    let is_alone = move |name: &str| {
        !other.contains_key(name) && one.get(name).is_some_and(|object| !object.is_provided)
    };
    one.iter()
        .filter(move |(name, _)| is_alone(name))
        .map(move |(name, object)| (name, object, is_alone(&object.parent)))
}

/// Returns the labels whose values differ, except where that follows from another mismatch.
fn differing_labels<'a>(one: &'a Object, other: &'a Object) -> impl Iterator<Item = &'a String> {
    let differs = move |label: &str| one.attribute(label) != other.attribute(label);
    let columns = |object: &'a Object| object.attribute("column order").split(", ").collect::<BTreeSet<_>>();
    let labels: BTreeSet<&String> = one.attributes.keys().chain(other.attributes.keys()).collect();
    labels.into_iter().filter(move |label| differs(label)).filter(move |label| match label.as_str() {
        "column order" => columns(one) == columns(other),
        label => !(label.starts_with(GRANT) && differs("owner")),
    })
}

/// Quotes a value, or if it is long, the part in which it starts to differ from `other`.
fn excerpt(value: &str, other: &str) -> String {
    if value.is_empty() {
        return "none".to_owned();
    }
    let common = value.chars().zip(other.chars()).take_while(|(a, b)| a == b).count();
    let skipped = if common < EXCERPT_CHARS / 2 { 0 } else { common - EXCERPT_CHARS / 4 };
    let shown: String = value.chars().skip(skipped).take(EXCERPT_CHARS).collect();
    let dots = |is_cut: bool| if is_cut { "..." } else { "" };
    format!(
        "`{}{}{}`",
        dots(skipped > 0),
        shown.replace('\n', " "),
        dots(value.chars().count() > skipped + EXCERPT_CHARS)
    )
}

impl<'a> Pair<'a> {
    /// Compares the texts. Of an object that one side lacks, the parts are not listed.
    pub(crate) fn mismatches(self) -> Vec<Mismatch> {
        let mut found = Vec::new();
        let mut add = |name: &String, way| found.push(Mismatch { object: name.clone(), way });
        for (name, ..) in only_in(self.source, self.target).filter(|(.., is_part)| !is_part) {
            add(name, Way::OnlyInSource);
        }
        for (name, object, is_part) in only_in(self.target, self.source) {
            let is_tied = self.is_tied_to_shared_table(object);
            if is_tied || !is_part {
                add(name, Way::OnlyInTarget { can_change_results: is_tied || !object.is_passive });
            }
        }
        for (name, object) in self.source {
            let Some(other) = self.target.get(name) else { continue };
            // The user may stand in for a missing extension with objects of the same names.
            if object.is_provided == other.is_provided {
                differing_labels(object, other).for_each(|label| add(name, Way::Attribute(label.clone())));
            }
        }
        found
    }

    /// Whether an object of the target is a child of a table that the source has too, or a foreign key to one.
    fn is_tied_to_shared_table(self, object: &Object) -> bool {
        let parents = object.attribute("parents");
        let mut tables = parents.split(", ").chain([parents, object.attribute("referenced table")]);
        tables.any(|table| self.source.contains_key(&format!("TABLE {table}")))
    }

    /// Whether the mismatch is the column order of a child table. A dump puts all inherited columns first.
    pub(crate) fn is_order_of_child(self, Mismatch { object, way }: &Mismatch) -> bool {
        let has = |label: &str| !self.values(object, label)[0].is_empty();
        matches!(way, Way::Attribute(label) if label == "column order")
            && has("parents")
            && !has("partition bound")
    }

    /// Returns an attribute of the source and of the target.
    pub(crate) fn values(self, object: &str, label: &str) -> [&'a str; 2] {
        [self.source, self.target]
            .map(|catalog| catalog.get(object).map_or("", |object| object.attribute(label)))
    }

    pub(crate) fn describe(self, mismatch: &Mismatch) -> String {
        match &mismatch.way {
            Way::OnlyInSource => "the target lacks it".to_owned(),
            Way::OnlyInTarget { .. } => "only the target has it".to_owned(),
            Way::Attribute(label) => {
                let [source, target] = self.values(&mismatch.object, label);
                format!(
                    "it differs in its {label}: {} in the source, {} in the target",
                    excerpt(source, target),
                    excerpt(target, source)
                )
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Builds a catalog from lines of the form `name|parent|label=value|...`. Tables and indexes are passive.
    pub(in crate::catalog) fn catalog(lines: &[&str]) -> Catalog {
        let object = |line: &&str| {
            let mut parts = line.split('|');
            let (name, parent) =
                (parts.next().unwrap().to_owned(), parts.next().unwrap_or_default().to_owned());
            let attributes = parts
                .filter_map(|part| part.split_once('='))
                .map(|(a, b)| (a.to_owned(), b.to_owned()))
                .collect();
            let is_passive = name.starts_with("TABLE") || name.starts_with("INDEX");
            (name, Object { parent, is_passive, attributes, ..Object::default() })
        };
        lines.iter().map(object).collect()
    }

    fn ways(source: &[&str], target: &[&str]) -> Vec<Way> {
        let (source, target) = (&catalog(source), &catalog(target));
        Pair { source, target }.mismatches().into_iter().map(|mismatch| mismatch.way).collect()
    }

    #[test]
    fn one_change_is_one_mismatch() {
        assert_eq!(ways(&["TABLE t", "COLUMN t.a|TABLE t"], &[]), [Way::OnlyInSource]);
        assert_eq!(
            ways(&["TABLE t||column order=a, b", "COLUMN t.b|TABLE t"], &["TABLE t||column order=a"]),
            [Way::OnlyInSource]
        );
        assert_eq!(
            ways(&["TABLE t||owner=a|grant to a by a=SELECT"], &["TABLE t||owner=b|grant to b by b=SELECT"]),
            [Way::Attribute("owner".to_owned())]
        );
        assert_eq!(ways(&["TABLE t||column order=a, b"], &["TABLE t||column order=b, a"]).len(), 1);
    }

    #[test]
    fn an_extra_table_matters_if_it_is_tied_to_a_shared_one() {
        let matters = |target: &[&str]| {
            ways(&["TABLE t"], target).contains(&Way::OnlyInTarget { can_change_results: true })
        };
        assert!(!matters(&["TABLE t", "TABLE u", "CONSTRAINT k|TABLE u|referenced table=u"]));
        assert!(matters(&["TABLE t", "TABLE u", "CONSTRAINT k|TABLE u|referenced table=t"]));
        assert!(matters(&["TABLE t", "TABLE u||parents=t"]));
    }

    #[test]
    fn a_long_value_is_shown_where_it_differs() {
        let start = "é".repeat(500);
        assert_eq!(excerpt(&format!("{start}a"), &format!("{start}b")), format!("`...{}a`", "é".repeat(30)));
    }
}
