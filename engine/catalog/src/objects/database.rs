//! The databases of a volume, as every catalog of it knows them.
//!
//! As long as there is one, nothing lists it: it has the OID [`DATABASE`] and the name in the volume's properties. From the second one on
//! all are in `pg_database`. What databases share (roles, their settings, the list itself, comments on these) is kept once, and a change
//! of it reaches every open catalog as it is committed ([`crate::shared`]).

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_redo::PageId;
use sextant_values::Datum;

use super::comment::{Commented, DATABASE, is_shared};
use crate::model::{CatalogView, Change};
use crate::privileges::acl::Acl;
use crate::privileges::ownership::OwnershipChange;
use crate::rows::Row;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// What is said of a database outside of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name.
    pub name: String,
    /// Whoever may make databases may copy it.
    pub is_template: bool,
    /// ALLOW_CONNECTIONS.
    pub allows_connections: bool,
    /// CONNECTION LIMIT; -1 for none.
    pub connection_limit: i32,
    /// The root page of its pg_class.
    pub catalog: PageId,
    /// The root page of the values of its sequences.
    pub sequences: PageId,
}

/// All of them by OID; none while there is one.
pub(crate) type Databases = BTreeMap<u32, Arc<DatabaseInfo>>;

/// A change of them.
#[derive(Debug, Clone)]
pub(crate) enum DatabaseChange {
    Put(Arc<DatabaseInfo>),
    Remove(u32),
}

impl DatabaseInfo {
    pub(crate) fn of_row(row: &SystemRow<'_>) -> DatabaseInfo {
        DatabaseInfo {
            oid: row.oid("oid"),
            name: row.text("datname"),
            is_template: row.flag("datistemplate"),
            allows_connections: row.flag("datallowconn"),
            connection_limit: row.number("datconnlimit") as i32,
            catalog: PageId(row.number("datroot") as u64),
            sequences: PageId(row.number("datsequences") as u64),
        }
    }

    /// Its row in `pg_database`, with its owner and what was given on it.
    pub fn row(&self, owner: u32, acl: Option<&Acl>) -> Row {
        let row = system_tables::PG_DATABASE.row(&[
            ("oid", Datum::Oid(self.oid)),
            ("datname", Datum::text(self.name.as_str())),
            ("datdba", Datum::Oid(owner)),
            ("datistemplate", Datum::Bool(self.is_template)),
            ("datallowconn", Datum::Bool(self.allows_connections)),
            ("datconnlimit", Datum::Int4(self.connection_limit)),
            ("datacl", acl.map_or(Datum::Null, |acl| Datum::text(acl.stored()))),
            ("datroot", Datum::Int8(self.catalog.0 as i64)),
            ("datsequences", Datum::Int8(self.sequences.0 as i64)),
        ]);
        (&system_tables::PG_DATABASE, row)
    }
}

impl Change {
    /// Whether it is of something that all databases share.
    pub(crate) fn is_shared(&self) -> bool {
        match self {
            Change::Role(_) | Change::Database(_) => true,
            Change::Comment((class, ..), _) | Change::Ownership(OwnershipChange::Object((class, ..), ..)) => {
                is_shared(*class)
            }
            _ => false,
        }
    }
}

impl CatalogView {
    /// Whether the databases are listed, because there has been more than one.
    #[must_use]
    pub fn has_several_databases(&self) -> bool {
        !self.databases.is_empty()
    }

    /// Those that are listed.
    pub fn databases(&self) -> impl Iterator<Item = &Arc<DatabaseInfo>> {
        self.databases.values()
    }

    /// One that is listed, by its OID.
    #[must_use]
    pub fn database(&self, oid: u32) -> Option<&Arc<DatabaseInfo>> {
        self.databases.get(&oid)
    }

    /// The same by its name.
    #[must_use]
    pub fn database_named(&self, name: &str) -> Option<&Arc<DatabaseInfo>> {
        self.databases.values().find(|database| database.name == name)
    }

    /// The OID of the database that this is the catalog of.
    #[must_use]
    pub fn own_database(&self) -> u32 {
        self.database
    }

    /// That database, as something that has an owner.
    pub fn this_database(&self) -> Commented {
        Commented::Database(self.database)
    }

    /// Which of the databases has its pg_class at `root`.
    pub(crate) fn database_at(&self, root: PageId) -> u32 {
        self.databases.values().find(|database| database.catalog == root).map_or(DATABASE, |found| found.oid)
    }

    pub(crate) fn apply_to_databases(&mut self, change: &DatabaseChange) {
        let databases = Arc::make_mut(&mut self.databases);
        match change {
            DatabaseChange::Put(database) => _ = databases.insert(database.oid, database.clone()),
            DatabaseChange::Remove(oid) => _ = databases.remove(oid),
        }
    }

    /// Takes what databases share from another one's catalog.
    pub fn share(&mut self, other: &CatalogView) {
        self.roles = other.roles.clone();
        self.databases = other.databases.clone();
        self.comments.retain(|(class, ..), _| !is_shared(*class));
        let shared = other.comments.iter().filter(|((class, ..), _)| is_shared(*class));
        self.comments.extend(shared.map(|(place, text)| (*place, text.clone())));
        Arc::make_mut(&mut self.ownership).share(&other.ownership);
    }
}
