//! Publications, and the rules that decide which of them publish a table.

use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::replication_tables::{PUBLICATIONS, PUBLISHED_SCHEMAS, PUBLISHED_TABLES};
use crate::rows::CatalogRow;
use crate::system_tables::{SystemRow, json_text, optional_text};
use crate::{Catalog, CatalogSnapshot, Property, Relation, TEMP_SCHEMA_PREFIX, TableInfo};

/// The kinds of change that a publication publishes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PublishedActions {
    pub insert: bool,
    pub update: bool,
    pub delete: bool,
    pub truncate: bool,
}

/// The definition of a publication, without its tables and schemas.
#[derive(Debug, Clone)]
pub struct Publication {
    pub oid: u32,
    pub name: String,
    pub has_all_tables: bool,
    pub actions: PublishedActions,
    /// Whether the changes of a partition are published as those of the topmost published table above it.
    pub is_via_root: bool,
}

/// A table that a publication lists.
#[derive(Debug, Clone)]
pub struct PublishedTable {
    pub oid: u32,
    pub publication: u32,
    pub table: u32,
    /// The row filter, in the catalog's stored form.
    pub filter: Option<String>,
    /// The attribute numbers of the column list in ascending order, or none for all columns.
    pub attnums: Vec<i16>,
}

/// A schema that a publication lists.
#[derive(Debug, Clone, Copy)]
pub struct PublishedSchema {
    pub oid: u32,
    pub publication: u32,
    pub schema: u32,
}

/// How one publication publishes a table.
#[derive(Debug, Clone)]
pub struct TablePublication {
    pub publication: Publication,
    /// The table under whose name the changes are published: the table itself, or a partitioned table above it.
    pub published_as: Arc<TableInfo>,
    /// The entry of `published_as` whose row filter and column list apply.
    pub listed: Option<PublishedTable>,
}

impl Publication {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = PUBLICATIONS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("pubname", Datum::text(self.name.as_str())),
            ("puballtables", Datum::Bool(self.has_all_tables)),
            ("pubinsert", Datum::Bool(self.actions.insert)),
            ("pubupdate", Datum::Bool(self.actions.update)),
            ("pubdelete", Datum::Bool(self.actions.delete)),
            ("pubtruncate", Datum::Bool(self.actions.truncate)),
            ("pubviaroot", Datum::Bool(self.is_via_root)),
        ]);
        (&PUBLICATIONS, row)
    }

    fn from_row(row: SystemRow<'_>) -> Publication {
        Publication {
            oid: row.oid("oid"),
            name: row.text("pubname"),
            has_all_tables: row.flag("puballtables"),
            actions: PublishedActions {
                insert: row.flag("pubinsert"),
                update: row.flag("pubupdate"),
                delete: row.flag("pubdelete"),
                truncate: row.flag("pubtruncate"),
            },
            is_via_root: row.flag("pubviaroot"),
        }
    }
}

impl PublishedTable {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = PUBLISHED_TABLES.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("prpubid", Datum::Oid(self.publication)),
            ("prrelid", Datum::Oid(self.table)),
            ("prqual", optional_text(&self.filter)),
            ("prattrs", json_text(self.attnums.clone())),
        ]);
        (&PUBLISHED_TABLES, row)
    }

    fn from_row(row: SystemRow<'_>) -> PublishedTable {
        PublishedTable {
            oid: row.oid("oid"),
            publication: row.oid("prpubid"),
            table: row.oid("prrelid"),
            filter: row.optional_text("prqual"),
            attnums: serde_json::from_str(&row.text("prattrs")).unwrap_or_default(),
        }
    }
}

impl PublishedSchema {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = PUBLISHED_SCHEMAS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("pnpubid", Datum::Oid(self.publication)),
            ("pnnspid", Datum::Oid(self.schema)),
        ]);
        (&PUBLISHED_SCHEMAS, row)
    }

    fn from_row(row: SystemRow<'_>) -> PublishedSchema {
        PublishedSchema { oid: row.oid("oid"), publication: row.oid("pnpubid"), schema: row.oid("pnnspid") }
    }
}

impl CatalogSnapshot {
    /// Whether the database has any publication. This is cheap enough to ask for each row.
    pub fn has_publications(&self) -> bool {
        self.has_publications
    }

    /// Whether a role may use replication slots and the replication protocol.
    pub fn may_replicate(&self, role: u32) -> bool {
        self.is_superuser(role) || self.role(role).is_some_and(|role| role.replication)
    }

    /// Returns all publications, oldest first.
    pub fn publications(&self) -> impl Iterator<Item = Publication> {
        self.object_rows_from(&PUBLICATIONS, &[]).map(Publication::from_row)
    }

    pub fn publication(&self, oid: u32) -> Option<Publication> {
        self.object_row(&PUBLICATIONS, &[oid]).map(Publication::from_row)
    }

    pub fn publication_named(&self, name: &str) -> Option<Publication> {
        self.publications().find(|one| one.name == name)
    }

    /// Returns the entries of all publications for one table, or for all tables.
    pub fn published_tables(&self, table: Option<u32>) -> impl Iterator<Item = PublishedTable> {
        self.object_rows_from(&PUBLISHED_TABLES, table.as_slice()).map(PublishedTable::from_row)
    }

    pub(crate) fn published_table(&self, table: u32, oid: u32) -> Option<PublishedTable> {
        self.object_row(&PUBLISHED_TABLES, &[table, oid]).map(PublishedTable::from_row)
    }

    /// Returns the schemas of all publications.
    pub fn published_schemas(&self) -> impl Iterator<Item = PublishedSchema> {
        self.object_rows_from(&PUBLISHED_SCHEMAS, &[]).map(PublishedSchema::from_row)
    }

    pub(crate) fn published_schema(&self, oid: u32) -> Option<PublishedSchema> {
        self.object_row(&PUBLISHED_SCHEMAS, &[oid]).map(PublishedSchema::from_row)
    }

    /// Whether the changes of a table can be replicated: it is a permanent, logged table of a user.
    pub fn is_publishable(&self, table: &TableInfo) -> bool {
        !table.is_system()
            && table.materialized.is_none()
            && !table.is_foreign
            && !table.schema.starts_with(TEMP_SCHEMA_PREFIX)
            && self.property(table.oid, 0, Property::Persistence).is_none()
    }

    /// Returns a table's `relreplident` letter, and the zero-based columns that identify its rows. There are none if the table has no
    /// usable replica identity.
    pub fn replica_identity(&self, table: &TableInfo) -> (char, Vec<usize>) {
        let letter =
            self.property(table.oid, 0, Property::ReplicaIdentity).and_then(|text| text.chars().next());
        let columns = match letter {
            Some('f') => Some(table.live_columns().map(|(n, _)| n).collect()),
            _ => self.replica_identity_key(table).and_then(|index| index.plain_columns()),
        };
        (letter.unwrap_or('d'), columns.unwrap_or_default())
    }

    /// Returns the index that is a table's replica identity, which by default is its primary key.
    pub fn replica_identity_key<'t>(&self, table: &'t TableInfo) -> Option<&'t Arc<crate::IndexInfo>> {
        let index = match self.property(table.oid, 0, Property::ReplicaIdentity) {
            None => table.primary_key(),
            Some(_) => {
                table.indexes.iter().find(|index| Some(index.oid) == self.replica_identity_index(table.oid))
            }
        };
        index.filter(|index| index.valid && !index.timing.is_deferrable())
    }

    /// Returns the publications that include a table: by name, through its schema, through a partitioned table above it, or
    /// because they have all tables.
    pub fn publications_of(&self, table: &Arc<TableInfo>) -> Vec<TablePublication> {
        self.publications().filter_map(|publication| self.publication_of(publication, table)).collect()
    }

    fn publication_of(&self, publication: Publication, table: &Arc<TableInfo>) -> Option<TablePublication> {
        if !self.is_publishable(table) {
            return None;
        }
        let entry = |table: &TableInfo| {
            self.published_tables(Some(table.oid)).find(|one| one.publication == publication.oid)
        };
        let has_whole = |table: &TableInfo| {
            publication.has_all_tables
                || self
                    .published_schemas()
                    .any(|one| one.publication == publication.oid && one.schema == table.namespace)
        };
        let line =
            std::iter::successors(Some(table), |below| self.table(below.partition_of.as_ref()?.parent));
        let topmost = line.filter(|table| has_whole(table) || entry(table).is_some()).last()?;
        let published_as = if publication.is_via_root { topmost } else { table }.clone();
        let listed = entry(&published_as).filter(|_| !has_whole(&published_as));
        Some(TablePublication { publication, published_as, listed })
    }

    /// Returns the tables under whose names a publication publishes changes, oldest first.
    pub fn tables_of_publication(&self, publication: &Publication) -> Vec<TablePublication> {
        let of_table = |relation: &Relation| {
            let Relation::Table(table) = relation else { return None };
            let how = self.publication_of(publication.clone(), table)?;
            (how.published_as.oid == table.oid && (publication.is_via_root || table.partitioning.is_none()))
                .then_some(how)
        };
        self.relations().filter_map(of_table).collect()
    }
}

impl Catalog {
    /// Removes the entry `oid` of a table from its publication.
    pub async fn drop_published_table(&self, txn: &mut Transaction, table: u32, oid: u32) -> SqlResult<()> {
        self.remove_object_rows(txn, &PUBLISHED_TABLES, &[table, oid]).await
    }

    /// Removes the entry `oid` of a schema from its publication.
    pub async fn drop_published_schema(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.remove_object_rows(txn, &PUBLISHED_SCHEMAS, &[oid]).await
    }
}
