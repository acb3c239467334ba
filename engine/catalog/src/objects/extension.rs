//! Extensions. All are built in. The members of those with an [`ExtensionDefinition`] exist only while it is installed, and those of the
//! others work with or without CREATE EXTENSION.

use sextant_tables::txn::Transaction;
use sextant_values::extensions::{self, ExtensionDefinition};
use sextant_values::{Datum, PostgresVersion, SqlResult};

use super::comment::ObjectAddress;
use crate::model::CatalogSnapshot;
use crate::rows::CatalogRow;
use crate::{Catalog, PG_CATALOG, object_tables};

/// The OID of pg_extension.
pub const PG_EXTENSION: u32 = 3079;

/// An extension available to CREATE EXTENSION.
#[derive(Debug, Clone, Copy)]
pub struct Extension {
    /// The OID. It lies above those that the catalog allocates, because dumps skip objects with system OIDs.
    pub oid: u32,
    pub name: &'static str,
    pub version: &'static str,
    /// The extension's default comment.
    pub description: &'static str,
}

const fn extension(n: u32, name: &'static str, version: &'static str, about: &'static str) -> Extension {
    Extension { oid: sextant_values::types::ROW_TYPE_OID_OFFSET - 100 + n, name, version, description: about }
}

/// The plpgsql extension, which is always installed and has PostgreSQL's OID.
pub const PLPGSQL: Extension = Extension {
    oid: 13_576,
    name: "plpgsql",
    version: "1.0",
    description: "routines and DO blocks in PL/pgSQL",
};

/// The offset from a definition's `first_oid` to the OIDs of its operators and operator classes.
pub(crate) const MEMBER_OID_OFFSET: u32 = 4000;

/// All available extensions.
pub static EXTENSIONS: &[Extension] = &{
    let mut all = [PLPGSQL; WITHOUT_DEFINITION.len() + extensions::ALL.len()];
    let mut n = 0;
    while n < all.len() {
        all[n] = match n.checked_sub(WITHOUT_DEFINITION.len()) {
            None => WITHOUT_DEFINITION[n],
            Some(defined) => {
                let of = extensions::ALL[defined];
                extension(of.number, of.name, of.version, of.description)
            }
        };
        n += 1;
    }
    all
};

const WITHOUT_DEFINITION: &[Extension] = &[
    PLPGSQL,
    extension(1, "pgcrypto", "1.3", "digests, password hashes, ciphers and OpenPGP messages"),
    extension(2, "uuid-ossp", "1.1", "UUIDs from the clock, from names or at random"),
    extension(3, "pg_trgm", "1.6", "fuzzy matching and indexed LIKE, by groups of three letters"),
    extension(4, "unaccent", "1.1", "strips diacritics, as a function or in text search"),
    extension(5, "fuzzystrmatch", "1.1", "edit distances and phonetic codes"),
    extension(11, "bloom", "1.0", "indexes for equality on any subset of many columns"),
    extension(10, "btree_gin", "1.3", "lets GIN indexes include scalar columns"),
    extension(40, "postgres_fdw", "1.1", "tables that live on another Sextant or PostgreSQL server"),
    extension(8, "hstore", "1.8", "maps from text keys to text values"),
    extension(7, "citext", "1.6", "text that compares without regard to letter case"),
    extension(6, "pg_stat_statements", "1.10", "calls, times and rows for each normalized statement"),
];

impl Extension {
    /// Looks up an available extension by name.
    pub fn by_name(name: &str) -> Option<&'static Extension> {
        EXTENSIONS.iter().find(|extension| extension.name == name)
    }

    /// Returns the version that a session shows. That of `pg_stat_statements` tells clients which columns the view has.
    #[must_use]
    pub fn version_in(&self, reported: PostgresVersion) -> &'static str {
        match (self.name, reported) {
            ("pg_stat_statements", PostgresVersion::V17) => "1.11",
            ("pg_stat_statements", PostgresVersion::V18) => "1.12",
            _ => self.version,
        }
    }

    /// Returns the definition, if the extension's members exist only while it is installed.
    pub fn definition(&self) -> Option<&'static ExtensionDefinition> {
        extensions::ALL.iter().copied().find(|definition| definition.name == self.name)
    }

    /// Returns the extensions that must be installed before this one.
    pub fn required(&self) -> impl Iterator<Item = &'static Extension> + use<> {
        self.definition()
            .into_iter()
            .flat_map(|definition| definition.requires)
            .filter_map(|name| Extension::by_name(name))
    }

    /// Returns the row for [`Catalog::put_object`]. An empty comment stands for none.
    pub fn to_catalog_row(&self, namespace: u32, comment: &str) -> CatalogRow {
        let row = object_tables::EXTENSIONS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("extnamespace", Datum::Oid(namespace)),
            ("extcomment", Datum::text(comment)),
        ]);
        (&object_tables::EXTENSIONS, row)
    }
}

impl CatalogSnapshot {
    /// Returns the OID of an extension's schema, or `None` if the extension is not installed.
    pub fn extension_schema(&self, extension: &Extension) -> Option<u32> {
        if extension.oid == PLPGSQL.oid {
            return Some(PG_CATALOG);
        }
        self.object_row(&object_tables::EXTENSIONS, &[extension.oid]).map(|row| row.oid("extnamespace"))
    }

    /// Whether the named extension is installed.
    pub fn has_extension(&self, name: &str) -> bool {
        Extension::by_name(name).is_some_and(|extension| self.extension_schema(extension).is_some())
    }

    /// Whether `namespace` is a valid qualifier for the extension's members. Any schema is valid if the
    /// members work although the extension is not installed.
    pub fn accepts_extension_qualifier(&self, extension: &Extension, namespace: u32) -> bool {
        self.extension_schema(extension)
            .map_or_else(|| extension.definition().is_none(), |own| own == namespace)
    }

    /// Whether statements can use the members of an extension.
    pub fn has_members_of(&self, extension: &Extension) -> bool {
        extension.definition().is_none() || self.extension_schema(extension).is_some()
    }

    /// Returns the schema in which the catalogs show a built-in object of `extension`, or `None` if the
    /// extension is not installed.
    pub fn builtin_schema(&self, extension: Option<&Extension>) -> Option<u32> {
        extension.map_or(Some(PG_CATALOG), |extension| self.extension_schema(extension))
    }

    /// Returns the comment on an installed extension.
    pub fn extension_comment(&self, extension: &Extension) -> Option<&str> {
        self.extension_schema(extension)?;
        let row = self.object_row(&object_tables::EXTENSIONS, &[extension.oid]);
        row.map_or(Some(extension.description), |row| row.get("extcomment").as_str())
            .filter(|text| !text.is_empty())
    }

    /// Whether an extension has an owner. One that was created before format 16 has none.
    pub fn has_extension_owner(&self, extension: &Extension) -> bool {
        extension.oid == PLPGSQL.oid
            || self.stored_owner(ObjectAddress::Extension(extension.oid).object_key()) != 0
    }
}

impl Catalog {
    /// Installs an extension in a schema.
    pub async fn create_extension(
        &self,
        txn: &mut Transaction,
        extension: &Extension,
        namespace: u32,
        owner: u32,
    ) -> SqlResult<()> {
        self.put_object(txn, extension.to_catalog_row(namespace, extension.description)).await?;
        // Store no owner as long as release 0.2.0 can still open the volume. With an ownership row, that
        // release would allocate OIDs above the extension's fixed OID, and would leave the row behind on
        // DROP.
        if !self.view(Some(txn)).has_object_tables() {
            return Ok(());
        }
        // Store the owner even if it is the bootstrap superuser, because an extension without a stored owner
        // counts as having an unknown one.
        self.set_owner_and_acl(txn, ObjectAddress::Extension(extension.oid).object_key(), owner, None).await
    }
}
