//! Compares the schemas of two volumes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::catalog::{Catalog, GRANT, Mismatch, Pair, Way};
use crate::error::{Result, refused};
use crate::server::Server;

/// The attribute with a whole ACL. It matters only if no single grant differs.
const ACCESS_LIST: &str = "access list";
/// The attribute whose values may contain passwords.
const SECRET_OPTIONS: &str = "secret options";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DiffRequest {
    base: Side,
    branch: Side,
    /// The only database to compare.
    database: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Side {
    url: String,
    /// Whether the URL leads to a hidden clone, which the job may change.
    is_clone: bool,
}

/// What a branch has changed in comparison with a base.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SchemaDiff {
    pub changes: Vec<Change>,
}

/// One object that differs. The parts of an object that only one side has are not listed.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Change {
    pub database: String,
    /// The kind and the name, such as `COLUMN public.orders.price`.
    pub object: String,
    /// `added`, `removed` or `changed`.
    pub change: String,
    pub attributes: Vec<AttributeChange>,
}

#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttributeChange {
    pub name: String,
    pub base: Option<String>,
    pub branch: Option<String>,
}

fn changes(database: &str, base: &Catalog, branch: &Catalog) -> Vec<Change> {
    let pair = Pair { source: base, target: branch };
    let attribute = |object: &str, name: &str| {
        let shown = |value: &str| if name == SECRET_OPTIONS { "(not shown)" } else { value }.to_owned();
        let [base, branch] = pair.values(object, name).map(|value| (!value.is_empty()).then(|| shown(value)));
        AttributeChange { name: name.to_owned(), base, branch }
    };
    let mut mismatches = pair.mismatches();
    mismatches.sort_by(|a, b| a.object.cmp(&b.object));
    let change = |all: &[Mismatch]| {
        let object = &all[0].object;
        let labels_in = |catalog: &Catalog| {
            catalog.get(object).into_iter().flat_map(|one| one.labels()).map(str::to_owned).collect()
        };
        let (change, mut labels): (_, Vec<String>) = match all[0].way {
            Way::OnlyInSource => ("removed", labels_in(base)),
            Way::OnlyInTarget { .. } => ("added", labels_in(branch)),
            Way::Attribute(_) => {
                let label =
                    |way: &Way| if let Way::Attribute(label) = way { Some(label.clone()) } else { None };
                ("changed", all.iter().filter_map(|one| label(&one.way)).collect())
            }
        };
        if labels.iter().any(|label| label == "owner" || label.starts_with(GRANT)) {
            labels.retain(|label| label != ACCESS_LIST);
        }
        let attributes = labels.iter().map(|label| attribute(object, label)).collect();
        Change {
            database: database.to_owned(),
            object: object.clone(),
            change: change.to_owned(),
            attributes,
        }
    };
    mismatches.chunk_by(|a, b| a.object == b.object).map(change).collect()
}

impl Side {
    async fn open(&self, name: &'static str) -> Result<(Server, BTreeSet<String>)> {
        let mut server = Server::open_volume(name, &self.url).await?;
        let databases = server.databases().await?;
        Ok((server, databases.into_iter().collect()))
    }

    async fn catalog(&self, server: &Server, database: &str) -> Result<Catalog> {
        let mut server = server.other_database(database).await?;
        if self.is_clone {
            server.roll_back_prepared().await?;
        }
        let catalog = server.exact_catalog().await;
        server.close().await;
        catalog
    }
}

pub(crate) async fn diff(DiffRequest { base, branch, database: only }: &DiffRequest) -> Result<SchemaDiff> {
    let ((old, in_base), (new, in_branch)) =
        tokio::try_join!(base.open("the base"), branch.open("the branch"))?;
    if let Some(name) = only.as_ref().filter(|name| !in_base.contains(*name) && !in_branch.contains(*name)) {
        return refused(format!("neither volume has a database \"{name}\""));
    }
    let mut all = Vec::new();
    for name in in_base.union(&in_branch).filter(|name| only.as_ref().is_none_or(|only| only == *name)) {
        if in_base.contains(name) && in_branch.contains(name) {
            let (before, after) = tokio::try_join!(base.catalog(&old, name), branch.catalog(&new, name))?;
            all.extend(changes(name, &before, &after));
        } else if name != "template1" {
            // That template appears with a volume's second database.
            let change = if in_branch.contains(name) { "added" } else { "removed" }.to_owned();
            all.push(Change {
                database: name.clone(),
                object: format!("DATABASE {name}"),
                change,
                attributes: Vec::new(),
            });
        }
    }
    tokio::join!(old.close(), new.close());
    Ok(SchemaDiff { changes: all })
}
