//! User-defined collations and database locales, in addition to the built-in collations ([`sextant_values::collation::known`]).
//!
//! Before the first row of a collation, a locale or an index's collations is written, the control page's format is raised, so that
//! older builds refuse the volume.

use sextant_pages::space;
use sextant_tables::txn::{Transaction, TxnError};
use sextant_values::collation::known;
use sextant_values::{Collation, Datum, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::comment::ObjectAddress;
use super::index::{IndexColumn, IndexInfo};
use crate::model::CatalogSnapshot;
use crate::object_tables::{COLLATIONS, DATABASE_LOCALES, EVENT_TRIGGERS, INDEX_COLLATIONS};
use crate::rows::CatalogRow;
use crate::system_tables::{SystemRow, SystemTable, json_text, optional_text};
use crate::{Catalog, PG_CATALOG, system_tables};

/// The OID of pg_collation.
pub(crate) const PG_COLLATION: u32 = 3456;

/// A user-defined collation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CollationInfo {
    pub oid: u32,
    pub namespace_oid: u32,
    pub name: String,
    /// The ICU locale, or `None` for byte order.
    pub icu_locale: Option<String>,
    /// Whether only strings with identical bytes compare equal.
    pub is_deterministic: bool,
    /// The collation version recorded at creation or at the last REFRESH VERSION.
    pub version: Option<String>,
}

impl CollationInfo {
    /// Returns the row for [`Catalog::put_object`].
    pub fn to_catalog_row(&self) -> CatalogRow {
        let row = COLLATIONS.build_row(&[
            ("oid", Datum::Oid(self.oid)),
            ("collname", Datum::text(self.name.as_str())),
            ("collnamespace", Datum::Oid(self.namespace_oid)),
            ("colliculocale", optional_text(&self.icu_locale)),
            ("collisdeterministic", Datum::Bool(self.is_deterministic)),
            ("collversion", optional_text(&self.version)),
        ]);
        (&COLLATIONS, row)
    }

    fn from_row(row: SystemRow<'_>) -> CollationInfo {
        CollationInfo {
            oid: row.oid("oid"),
            namespace_oid: row.oid("collnamespace"),
            name: row.text("collname"),
            icu_locale: row.optional_text("colliculocale"),
            is_deterministic: row.flag("collisdeterministic"),
            version: row.optional_text("collversion"),
        }
    }

    /// Returns the collation with its resolved sort order.
    pub fn resolve(&self) -> SqlResult<Collation> {
        let locale = self.icu_locale.as_deref();
        let order =
            locale.map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, self.is_deterministic))?;
        Ok(Collation { oid: self.oid, order })
    }
}

/// The locale by which a database sorts text. The default is "C".
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseLocale {
    /// The locale provider: `i` for ICU, `c` for libc or `b` for builtin. A libc locale name is also sorted with ICU here.
    pub provider: char,
    /// The LC_COLLATE option.
    pub lc_collate: String,
    /// The LC_CTYPE option.
    pub lc_ctype: String,
    /// The option ICU_LOCALE or BUILTIN_LOCALE.
    pub icu_locale_option: Option<String>,
    /// The collation version recorded at creation or at the last refresh.
    pub collation_version: Option<String>,
}

/// Whether the type is `name` or `name[]`.
pub fn is_name_type(ty: SqlType) -> bool {
    ty.element().unwrap_or(ty).oid == oids::NAME
}

/// Whether a libc locale name, such as "C" or "POSIX", means byte order.
pub fn is_byte_order_locale(name: &str) -> bool {
    let bare = name.split('.').next().unwrap_or_default();
    bare.is_empty() || bare == "C" || bare == "POSIX"
}

/// Returns the ICU locale for a libc locale name. The encoding suffix is ignored, because text is always UTF-8.
pub fn icu_locale_for_libc(name: &str) -> Option<&'static str> {
    known::by_name(name.split(['.', '@']).next()?)?.locale
}

impl Default for DatabaseLocale {
    fn default() -> DatabaseLocale {
        let c = || "C".to_owned();
        DatabaseLocale {
            provider: 'c',
            lc_collate: c(),
            lc_ctype: c(),
            icu_locale_option: None,
            collation_version: None,
        }
    }
}

impl DatabaseLocale {
    pub(crate) fn to_catalog_row(&self, database: u32) -> CatalogRow {
        let row = DATABASE_LOCALES.build_row(&[
            ("datid", Datum::Oid(database)),
            ("datlocprovider", Datum::text(self.provider.to_string())),
            ("datcollate", Datum::text(self.lc_collate.as_str())),
            ("datctype", Datum::text(self.lc_ctype.as_str())),
            ("daticulocale", optional_text(&self.icu_locale_option)),
            ("datcollversion", optional_text(&self.collation_version)),
        ]);
        (&DATABASE_LOCALES, row)
    }

    fn from_row(row: SystemRow<'_>) -> DatabaseLocale {
        DatabaseLocale {
            provider: row.text("datlocprovider").chars().next().unwrap_or('c'),
            lc_collate: row.text("datcollate"),
            lc_ctype: row.text("datctype"),
            icu_locale_option: row.optional_text("daticulocale"),
            collation_version: row.optional_text("datcollversion"),
        }
    }

    /// Returns the ICU locale used for sorting, or `None` for byte order.
    pub fn icu_locale(&self) -> Option<&str> {
        match &self.icu_locale_option {
            Some(icu) if self.provider == 'i' => Some(icu),
            _ if self.provider == 'b' || is_byte_order_locale(&self.lc_collate) => None,
            _ => icu_locale_for_libc(&self.lc_collate),
        }
    }

    /// Whether the locale is supported.
    pub fn is_supported(&self) -> bool {
        self.provider != 'c'
            || is_byte_order_locale(&self.lc_collate)
            || icu_locale_for_libc(&self.lc_collate).is_some()
    }

    /// Returns the locale's sort order.
    pub fn sort_order(&self) -> SqlResult<TextOrder> {
        self.icu_locale().map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, true))
    }
}

impl CatalogSnapshot {
    /// Returns the user-defined collations, oldest first.
    pub fn collations(&self) -> impl Iterator<Item = CollationInfo> {
        self.object_rows_from(&COLLATIONS, &[]).map(CollationInfo::from_row)
    }

    /// Looks up a user-defined collation by OID.
    pub fn user_collation(&self, oid: u32) -> Option<CollationInfo> {
        self.object_row(&COLLATIONS, &[oid]).map(CollationInfo::from_row)
    }

    /// Returns the database's default collation.
    pub fn default_collation(&self) -> Collation {
        self.default_collation
    }

    /// Returns the collation that gives a function the case rules of `collation`. For the default collation they depend on the
    /// database's locale and its provider.
    pub fn case_collation(&self, collation: Collation) -> Collation {
        match self.default_collation {
            default if !collation.is_default() || default.order.is_byte_order() => collation,
            default if self.has_icu_provider => Collation { oid: known::FIRST_ICU, ..default },
            default => default,
        }
    }

    /// Applies the stored collation OID `kept` to a type. 0 means the default collation.
    pub fn apply_collation(&self, ty: SqlType, kept: u32) -> SqlResult<SqlType> {
        // The `name` type sorts by bytes in every database.
        if !ty.is_collatable()
            || (kept == 0 && (self.default_collation.order.is_byte_order() || is_name_type(ty)))
        {
            return Ok(ty);
        }
        if kept == sextant_values::collation::DEFAULT_COLLATION {
            return Ok(ty.with_collation(Collation { oid: kept, ..self.default_collation }));
        }
        Ok(ty.with_collation(self.collation(kept)?))
    }

    /// Looks up a collation by OID. 0 means the default collation.
    pub fn collation(&self, oid: u32) -> SqlResult<Collation> {
        match oid {
            0 | sextant_values::collation::DEFAULT_COLLATION => Ok(self.default_collation),
            _ => match known::by_oid(oid) {
                Some(known) => known.collation(),
                None => self.user_collation(oid).map_or_else(
                    || Err(SqlError::corrupt(format!("collation with OID {oid} does not exist"))),
                    |made| made.resolve(),
                ),
            },
        }
    }

    /// Looks up a user-defined collation by schema OID and name.
    pub fn find_collation(&self, namespace: u32, name: &str) -> Option<CollationInfo> {
        self.collations().find(|made| (made.namespace_oid, made.name.as_str()) == (namespace, name))
    }

    /// Returns the schema OID and name of a collation.
    pub fn collation_name(&self, oid: u32) -> Option<(u32, String)> {
        if let Some(known) = known::by_oid(oid) {
            return Some((PG_CATALOG, known.name.clone()));
        }
        self.user_collation(oid).map(|made| (made.namespace_oid, made.name))
    }

    /// Returns the locale of a database.
    pub fn database_locale(&self, database: u32) -> DatabaseLocale {
        self.object_row(&DATABASE_LOCALES, &[database]).map(DatabaseLocale::from_row).unwrap_or_default()
    }
}

/// Returns the row that records an index's collations and the versions of its rules, or `None` if the index needs none.
pub(crate) fn index_collations_row(index: &IndexInfo) -> Option<CatalogRow> {
    let own = |part: &IndexColumn| part.recollated.then_some(part.ty.collation.oid);
    let collations: Vec<Option<u32>> = index.columns.iter().map(own).collect();
    if index.version.is_none() && collations.iter().all(Option::is_none) {
        return None;
    }
    let row = INDEX_COLLATIONS.build_row(&[
        ("indexrelid", Datum::Oid(index.oid)),
        ("indcollversion", optional_text(&index.version)),
        ("indcollation", json_text(collations)),
    ]);
    Some((&INDEX_COLLATIONS, row))
}

/// Returns the versions in a row of [`index_collations_row`], and each column's explicit collation OID.
pub(crate) fn index_collations_from_row(row: &SystemRow<'_>) -> (Option<String>, Vec<Option<u32>>) {
    (row.optional_text("indcollversion"), serde_json::from_str(&row.text("indcollation")).unwrap_or_default())
}

/// Whether a catalog row can be understood only by builds that support ICU collations.
pub(crate) fn needs_icu_support(def: &SystemTable, row: &[Datum]) -> bool {
    let orders = |column: &str| match row[def.column_position(column)] {
        Datum::Oid(0) => false,
        Datum::Oid(oid) => known::by_oid(oid).is_none_or(|known| known.locale.is_some()),
        _ => false,
    };
    match def.oid {
        oid if oid == system_tables::PG_ATTRIBUTE.oid => orders("attcollation"),
        oid if oid == system_tables::PG_TYPE.oid => orders("typcollation"),
        oid => {
            [COLLATIONS.oid, DATABASE_LOCALES.oid, INDEX_COLLATIONS.oid, EVENT_TRIGGERS.oid].contains(&oid)
        }
    }
}

impl Catalog {
    pub async fn create_collation(&self, txn: &mut Transaction, made: &CollationInfo) -> SqlResult<()> {
        self.put_object(txn, made.to_catalog_row()).await?;
        self.init_owner_and_acl(txn, ObjectAddress::Collation(made.oid), made.namespace_oid).await
    }

    /// Raises the volume format to exclude builds without ICU collations. Call it before the first use of such a collation.
    pub(crate) async fn enable_icu_collations(&self) -> SqlResult<()> {
        if let Some(others) = self.replication.get() {
            others.adopt_collations().await?;
        }
        let raised = space::raise_format(self.system.pool(), space::FORMAT_WITH_COLLATIONS).await;
        Ok(raised.map_err(TxnError::from)?)
    }
}

/// Returns the error `collation "x" for encoding "UTF8" does not exist`.
pub fn undefined_collation(name: &str) -> SqlError {
    let message = format!("collation \"{name}\" for encoding \"UTF8\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
