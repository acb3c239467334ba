//! The databases of a volume, as seen from each database's catalog.
//!
//! While there is only one database, it is not listed anywhere: it has the OID [`INITIAL_DATABASE_OID`], and its name is in the volume's
//! properties. Once there is a second, all are listed in `pg_database`. Shared objects (roles, their settings, the database list,
//! and comments on these) are stored once, and changes to them reach every open catalog at commit ([`crate::shared`]).

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use sextant_redo::PageId;
use sextant_values::Datum;

use super::comment::{INITIAL_DATABASE_OID, ObjectAddress, ObjectKey, is_shared_class};
use crate::model::{CatalogSnapshot, Change};
use crate::object_tables::DATABASE_LOCALES;
use crate::privileges::acl::Acl;
use crate::privileges::ownership::OwnershipChange;
use crate::rows::CatalogRow;
use crate::snapshot::Lookup;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// A database's entry in `pg_database`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseInfo {
    pub oid: u32,
    pub name: String,
    /// Whether any role with CREATEDB may use the database as a template.
    pub is_template: bool,
    pub allows_connections: bool,
    /// The CONNECTION LIMIT, or -1 for no limit.
    pub connection_limit: i32,
    /// The root page of the database's pg_class.
    pub catalog: PageId,
    /// The root page of the database's sequence values.
    pub sequences: PageId,
}

/// The databases by OID. The map is empty while the volume has only its initial database.
pub(crate) type Databases = BTreeMap<u32, Arc<DatabaseInfo>>;

/// A change to the list of databases.
#[derive(Debug, Clone)]
pub(crate) enum DatabaseChange {
    Put(Arc<DatabaseInfo>),
    Remove(u32),
}

impl DatabaseInfo {
    pub(crate) fn from_row(row: &SystemRow<'_>) -> DatabaseInfo {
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

    /// Returns the `pg_database` row, with the given owner and ACL.
    pub fn to_catalog_row(&self, owner: u32, acl: Option<&Acl>) -> CatalogRow {
        let row = system_tables::PG_DATABASE.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("datname", Datum::text(self.name.as_str())),
            ("datdba", Datum::Oid(owner)),
            ("datistemplate", Datum::Bool(self.is_template)),
            ("datallowconn", Datum::Bool(self.allows_connections)),
            ("datconnlimit", Datum::Int4(self.connection_limit)),
            ("datacl", acl.map_or(Datum::Null, |acl| Datum::text(acl.to_stored()))),
            ("datroot", Datum::Int8(self.catalog.0 as i64)),
            ("datsequences", Datum::Int8(self.sequences.0 as i64)),
        ]);
        (&system_tables::PG_DATABASE, row)
    }
}

impl Change {
    /// Whether the change affects an object shared by all databases.
    pub(crate) fn is_shared(&self) -> bool {
        match self {
            Change::Role(_) | Change::Database(_) => true,
            Change::Comment((class, ..), _) | Change::Ownership(OwnershipChange::Object((class, ..), ..)) => {
                is_shared_class(*class)
            }
            Change::ObjectRow(key, _) => is_shared_class(key.class()),
            _ => false,
        }
    }
}

impl CatalogSnapshot {
    /// Whether `pg_database` lists the databases, which it does once the volume has had more than one.
    #[must_use]
    pub fn has_database_list(&self) -> bool {
        !self.databases.is_empty()
    }

    /// Returns the databases listed in `pg_database`.
    pub fn databases(&self) -> impl Iterator<Item = &Arc<DatabaseInfo>> {
        self.databases.values()
    }

    /// Returns the OIDs of all databases of the volume, whether or not it has a database list.
    pub fn database_oids(&self) -> impl Iterator<Item = u32> {
        let only = (!self.has_database_list()).then_some(self.database);
        only.into_iter().chain(self.databases().map(|database| database.oid))
    }

    /// Looks up a database in `pg_database` by OID.
    #[must_use]
    pub fn database(&self, oid: u32) -> Option<&Arc<DatabaseInfo>> {
        self.databases.get(&oid)
    }

    /// Looks up a database in `pg_database` by name.
    #[must_use]
    pub fn database_named(&self, name: &str) -> Option<&Arc<DatabaseInfo>> {
        self.databases.values().find(|database| database.name == name)
    }

    /// Returns the OID of the database that this catalog describes.
    #[must_use]
    pub fn current_database_oid(&self) -> u32 {
        self.database
    }

    /// Returns the object address of this catalog's database, for looking up its owner and privileges.
    pub fn current_database_address(&self) -> ObjectAddress {
        ObjectAddress::Database(self.database)
    }

    /// Returns the OID of the database whose pg_class has the root page `root`.
    pub(crate) fn database_at(&self, root: PageId) -> u32 {
        self.databases
            .values()
            .find(|database| database.catalog == root)
            .map_or(INITIAL_DATABASE_OID, |found| found.oid)
    }

    pub(crate) fn apply_to_databases(&mut self, change: &DatabaseChange) {
        let databases = Arc::make_mut(&mut self.databases);
        match change {
            DatabaseChange::Put(database) => _ = databases.insert(database.oid, database.clone()),
            DatabaseChange::Remove(oid) => _ = databases.remove(oid),
        }
    }

    /// Copies the shared objects, such as roles and databases, from another database's snapshot.
    pub fn copy_shared_from(&mut self, other: &CatalogSnapshot) {
        self.roles = other.roles.clone();
        self.databases = other.databases.clone();
        copy_shared_entries(&mut self.comments, &other.comments);
        self.copy_object_rows_from(other, &DATABASE_LOCALES);
        Arc::make_mut(&mut self.ownership).copy_shared_from(&other.ownership);
        self.stamps.touch(Lookup::Everything);
    }
}

/// Replaces a map's entries for roles and databases with those of another map.
pub(crate) fn copy_shared_entries<T: Clone>(own: &mut OrdMap<ObjectKey, T>, other: &OrdMap<ObjectKey, T>) {
    for class in [system_tables::PG_AUTHID.oid, system_tables::PG_DATABASE.oid] {
        let keys = (class, 0, i32::MIN)..=(class, u32::MAX, i32::MAX);
        for key in own.range(keys.clone()).map(|(key, _)| *key).collect::<Vec<_>>() {
            own.remove(&key);
        }
        own.extend(other.range(keys).map(|(key, value)| (*key, value.clone())));
    }
}
