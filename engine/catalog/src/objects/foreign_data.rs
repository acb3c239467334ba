//! Foreign-data wrappers, servers, user mappings and foreign tables (format 28). A database gets their system
//! tables with its first wrapper.
//!
//! A foreign table is a table with [`TableInfo::is_foreign`] and a row in `pg_foreign_table`. Its local tree
//! stays empty.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use crate::rows::{self, CatalogRow};
use crate::system_tables::{NAME, OID, SystemRow, SystemTable, TEXT, index, optional_text};
use crate::{Catalog, CatalogSnapshot, ObjectAddress, ObjectId, PUBLIC_GRANTEE, Relation, TableInfo};

pub(crate) const PG_FOREIGN_DATA_WRAPPER: u32 = 2328;
pub(crate) const PG_FOREIGN_SERVER: u32 = 1417;
pub(crate) const PG_USER_MAPPING: u32 = 1418;

/// The wrappers. In all tables of this module, options are a JSON list of pairs of a name and a value.
pub(crate) static WRAPPERS: SystemTable = SystemTable {
    oid: PG_FOREIGN_DATA_WRAPPER,
    name: "pg_foreign_data_wrapper",
    columns: &[
        ("oid", OID),
        ("fdwname", NAME),
        ("fdwhandler", OID),
        ("fdwvalidator", OID),
        ("fdwoptions", TEXT),
    ],
    indexes: &[
        index(112, "pg_foreign_data_wrapper_oid_index", &["oid"]),
        index(548, "pg_foreign_data_wrapper_name_index", &["fdwname"]),
    ],
};

pub(crate) static SERVERS: SystemTable = SystemTable {
    oid: PG_FOREIGN_SERVER,
    name: "pg_foreign_server",
    columns: &[
        ("oid", OID),
        ("srvname", NAME),
        ("srvfdw", OID),
        ("srvtype", TEXT),
        ("srvversion", TEXT),
        ("srvoptions", TEXT),
    ],
    indexes: &[
        index(113, "pg_foreign_server_oid_index", &["oid"]),
        index(549, "pg_foreign_server_name_index", &["srvname"]),
    ],
};

pub(crate) static USER_MAPPINGS: SystemTable = SystemTable {
    oid: PG_USER_MAPPING,
    name: "pg_user_mapping",
    columns: &[("oid", OID), ("umuser", OID), ("umserver", OID), ("umoptions", TEXT)],
    indexes: &[
        index(174, "pg_user_mapping_oid_index", &["oid"]),
        index(175, "pg_user_mapping_user_server_index", &["umuser", "umserver"]),
    ],
};

/// The foreign tables. `ftcolumns` is a JSON object with the options of each zero-based column that has any.
pub(crate) static FOREIGN_TABLES: SystemTable = SystemTable {
    oid: 3118,
    name: "pg_foreign_table",
    columns: &[("ftrelid", OID), ("ftserver", OID), ("ftoptions", TEXT), ("ftcolumns", TEXT)],
    indexes: &[index(3119, "pg_foreign_table_relid_index", &["ftrelid"])],
};

/// All tables of this module.
pub(crate) static TABLES: [&SystemTable; 4] = [&WRAPPERS, &SERVERS, &USER_MAPPINGS, &FOREIGN_TABLES];

/// A kind of object that describes access to foreign data, and is in no schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ForeignKind {
    Wrapper,
    Server,
    UserMapping,
}

impl ForeignKind {
    pub const ALL: [ForeignKind; 3] = [ForeignKind::Wrapper, ForeignKind::Server, ForeignKind::UserMapping];

    fn table(self) -> &'static SystemTable {
        match self {
            ForeignKind::Wrapper => &WRAPPERS,
            ForeignKind::Server => &SERVERS,
            ForeignKind::UserMapping => &USER_MAPPINGS,
        }
    }

    /// Returns the OID of the system catalog that lists the objects.
    pub fn class(self) -> u32 {
        self.table().oid
    }

    pub(crate) fn from_class(class: u32) -> Option<ForeignKind> {
        ForeignKind::ALL.into_iter().find(|kind| kind.class() == class)
    }

    /// Returns the name of the kind in messages.
    pub fn name(self) -> &'static str {
        match self {
            ForeignKind::Wrapper => "foreign-data wrapper",
            ForeignKind::Server => "server",
            ForeignKind::UserMapping => "user mapping",
        }
    }

    /// Returns the error for a name that no wrapper or server has.
    pub fn undefined(self, name: &str) -> SqlError {
        SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("{} \"{name}\" does not exist", self.name()))
    }
}

/// The names and values of an OPTIONS clause. `Debug` omits the values, which may be passwords.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct ForeignOptions(pub Vec<(String, String)>);

impl std::fmt::Debug for ForeignOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(name, _)| name)).finish()
    }
}

impl ForeignOptions {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// Returns the options as the catalogs show them: an array of `name=value`.
    pub fn to_array(&self) -> Datum {
        let items = self.0.iter().map(|(name, value)| Datum::text(format!("{name}={value}"))).collect();
        Datum::array(sextant_values::Array::from_items(TEXT, items))
    }

    fn from_stored(row: &SystemRow<'_>, column: &str) -> ForeignOptions {
        ForeignOptions(serde_json::from_str(&row.text(column)).unwrap_or_default())
    }

    fn to_stored(&self) -> Datum {
        Datum::text(serde_json::json!(self.0).to_string())
    }
}

/// The part of a [`ForeignObject`] that depends on its kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ForeignDefinition {
    /// The OID of a missing function is 0.
    Wrapper {
        handler: u32,
        validator: u32,
    },
    Server {
        wrapper: u32,
        server_type: Option<String>,
        version: Option<String>,
    },
    /// `role` is [`PUBLIC_GRANTEE`] for PUBLIC.
    UserMapping {
        role: u32,
        server: u32,
    },
}

/// A wrapper, a server or a user mapping.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignObject {
    pub oid: u32,
    /// The name, which is empty for a user mapping.
    pub name: String,
    pub options: ForeignOptions,
    pub definition: ForeignDefinition,
}

impl ForeignObject {
    pub fn kind(&self) -> ForeignKind {
        match self.definition {
            ForeignDefinition::Wrapper { .. } => ForeignKind::Wrapper,
            ForeignDefinition::Server { .. } => ForeignKind::Server,
            ForeignDefinition::UserMapping { .. } => ForeignKind::UserMapping,
        }
    }

    /// Whether this is a wrapper with a handler, without which its tables can only be declared.
    pub fn has_handler(&self) -> bool {
        matches!(self.definition, ForeignDefinition::Wrapper { handler: 1.., .. })
    }

    pub fn address(&self) -> ObjectAddress {
        ObjectAddress::Foreign(self.kind(), self.oid)
    }

    pub fn id(&self) -> ObjectId {
        ObjectId::Foreign(self.kind(), self.oid)
    }

    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let (mut row, name) = (vec![Datum::Oid(self.oid)], Datum::text(self.name.as_str()));
        match &self.definition {
            ForeignDefinition::Wrapper { handler, validator } => {
                row.extend([name, Datum::Oid(*handler), Datum::Oid(*validator)]);
            }
            ForeignDefinition::Server { wrapper, server_type, version } => {
                row.extend([name, Datum::Oid(*wrapper), optional_text(server_type), optional_text(version)]);
            }
            ForeignDefinition::UserMapping { role, server } => row.extend([*role, *server].map(Datum::Oid)),
        }
        row.push(self.options.to_stored());
        (self.kind().table(), row)
    }

    fn from_row(kind: ForeignKind, row: &SystemRow<'_>) -> ForeignObject {
        let (name, options, definition) = match kind {
            ForeignKind::Wrapper => {
                let (handler, validator) = (row.oid("fdwhandler"), row.oid("fdwvalidator"));
                (row.text("fdwname"), "fdwoptions", ForeignDefinition::Wrapper { handler, validator })
            }
            ForeignKind::Server => {
                let (server_type, version) = (row.optional_text("srvtype"), row.optional_text("srvversion"));
                let definition =
                    ForeignDefinition::Server { wrapper: row.oid("srvfdw"), server_type, version };
                (row.text("srvname"), "srvoptions", definition)
            }
            ForeignKind::UserMapping => {
                let (role, server) = (row.oid("umuser"), row.oid("umserver"));
                (String::new(), "umoptions", ForeignDefinition::UserMapping { role, server })
            }
        };
        ForeignObject {
            oid: row.oid("oid"),
            name,
            options: ForeignOptions::from_stored(row, options),
            definition,
        }
    }
}

/// What a foreign table has besides the definition of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignTable {
    pub oid: u32,
    pub server: u32,
    pub options: ForeignOptions,
    /// The options of each zero-based column that has any.
    pub column_options: BTreeMap<usize, ForeignOptions>,
}

impl ForeignTable {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let given = self.column_options.iter().filter(|(_, options)| !options.0.is_empty());
        let columns: BTreeMap<String, _> = given.map(|(n, options)| (n.to_string(), &options.0)).collect();
        let columns = Datum::text(serde_json::json!(columns).to_string());
        (
            &FOREIGN_TABLES,
            vec![Datum::Oid(self.oid), Datum::Oid(self.server), self.options.to_stored(), columns],
        )
    }

    fn from_row(row: SystemRow<'_>) -> ForeignTable {
        let columns: BTreeMap<usize, Vec<(String, String)>> =
            serde_json::from_str(&row.text("ftcolumns")).unwrap_or_default();
        ForeignTable {
            oid: row.oid("ftrelid"),
            server: row.oid("ftserver"),
            options: ForeignOptions::from_stored(&row, "ftoptions"),
            column_options: columns.into_iter().map(|(n, options)| (n, ForeignOptions(options))).collect(),
        }
    }
}

impl CatalogSnapshot {
    /// Returns the objects of one kind, oldest first.
    pub fn foreign_objects(&self, kind: ForeignKind) -> impl Iterator<Item = ForeignObject> {
        self.object_rows_from(kind.table(), &[]).map(move |row| ForeignObject::from_row(kind, &row))
    }

    pub fn foreign_object(&self, kind: ForeignKind, oid: u32) -> Option<ForeignObject> {
        self.object_row(kind.table(), &[oid]).map(|row| ForeignObject::from_row(kind, &row))
    }

    /// Looks up a wrapper, a server or a user mapping by its OID alone.
    pub fn any_foreign_object(&self, oid: u32) -> Option<ForeignObject> {
        ForeignKind::ALL.into_iter().find_map(|kind| self.foreign_object(kind, oid))
    }

    /// Looks up a wrapper or a server by name. Fails with 42704 if there is none.
    pub fn foreign_object_named(&self, kind: ForeignKind, name: &str) -> SqlResult<ForeignObject> {
        self.foreign_objects(kind).find(|one| one.name == name).ok_or_else(|| kind.undefined(name))
    }

    /// Returns the mapping that was created for exactly this role, or for [`PUBLIC_GRANTEE`].
    pub fn user_mapping(&self, role: u32, server: u32) -> Option<ForeignObject> {
        let mut rows = self.object_rows_from(&USER_MAPPINGS, &[]);
        let row = rows.find(|row| (row.oid("umuser"), row.oid("umserver")) == (role, server))?;
        Some(ForeignObject::from_row(ForeignKind::UserMapping, &row))
    }

    /// Returns the wrapper of a server.
    pub fn wrapper_of(&self, server: &ForeignObject) -> Option<ForeignObject> {
        let ForeignDefinition::Server { wrapper, .. } = server.definition else { return None };
        self.foreign_object(ForeignKind::Wrapper, wrapper)
    }

    /// Returns the name of an object in messages. That of a user mapping is `for r on server s`.
    pub(crate) fn foreign_object_name(&self, kind: ForeignKind, oid: u32) -> Option<String> {
        let object = self.foreign_object(kind, oid)?;
        let ForeignDefinition::UserMapping { role, server } = object.definition else {
            return Some(object.name);
        };
        let role = if role == PUBLIC_GRANTEE { "public" } else { &self.role(role)?.name };
        Some(format!("for {role} on server {}", self.foreign_object(ForeignKind::Server, server)?.name))
    }

    pub fn foreign_table(&self, oid: u32) -> Option<ForeignTable> {
        self.object_row(&FOREIGN_TABLES, &[oid]).map(ForeignTable::from_row)
    }

    pub fn foreign_tables(&self) -> impl Iterator<Item = ForeignTable> {
        self.object_rows_from(&FOREIGN_TABLES, &[]).map(ForeignTable::from_row)
    }
}

impl Catalog {
    /// Stores a new wrapper, server or user mapping, with the system tables if it is the database's first.
    pub async fn create_foreign_object(
        &self,
        txn: &mut Transaction,
        new: &ForeignObject,
        owner: Option<u32>,
    ) -> SqlResult<()> {
        self.ensure_tables_of_format_28(txn, &TABLES, "have foreign-data wrappers").await?;
        self.put_object(txn, new.to_catalog_row()).await?;
        match owner {
            Some(owner) => self.set_owner(txn, new.address(), owner).await,
            None => Ok(()),
        }
    }

    /// Turns a table that was just created into a foreign table.
    pub async fn make_table_foreign(
        &self,
        txn: &mut Transaction,
        table: &TableInfo,
        foreign: &ForeignTable,
    ) -> SqlResult<()> {
        // The table's dependencies are indexed when it is stored, and include its server.
        self.put_object(txn, foreign.to_catalog_row()).await?;
        let changed = TableInfo { is_foreign: true, ..table.clone() };
        self.replace(txn, 0, &[Datum::Oid(table.oid)], rows::table_pg_class_row(&changed)).await?;
        self.put(txn, Relation::Table(Arc::new(changed)));
        Ok(())
    }
}
