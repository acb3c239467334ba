//! User-defined collations and database locales, in addition to the built-in collations ([`sextant_values::collation::known`]).
//!
//! Both are stored like comments, with the class OID of pg_collation or pg_database. The collations of an index's keys are stored
//! likewise under pg_index. Before the first such row is written, the control page's format is raised, so that older builds refuse
//! the volume.

use serde_json::json;
use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::collation::{ICU_VERSION, known};
use sextant_values::{Collation, Datum, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::comment::{Comments, ObjectAddress, ObjectKey};
use super::event_trigger;
use super::index::{IndexColumn, IndexInfo};
use crate::model::CatalogSnapshot;
use crate::system_tables::SystemTable;
use crate::{Catalog, PG_CATALOG, system_tables};

/// The OID of pg_collation.
pub(crate) const PG_COLLATION: u32 = 3456;
/// The `objsubid` under which an index's collations or a database's locale are stored. No real comment uses it.
const PART: i32 = 1;

/// A user-defined collation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CollationInfo {
    pub oid: u32,
    pub namespace: u32,
    pub name: String,
    /// The ICU locale, or `None` for byte order.
    pub locale: Option<String>,
    /// Whether only strings with identical bytes compare equal.
    pub deterministic: bool,
    /// The collation version recorded at creation or at the last REFRESH VERSION.
    pub version: Option<String>,
}

impl CollationInfo {
    /// Returns the address under which the definition is stored.
    pub fn storage_address(&self) -> ObjectAddress {
        ObjectAddress::CollationDefinition(self.oid, self.namespace)
    }

    /// Serializes the definition as JSON for storage.
    pub fn to_json(&self) -> String {
        json!([self.name, self.locale, self.deterministic, self.version]).to_string()
    }

    fn read((class, oid, namespace): ObjectKey, text: &str) -> Option<CollationInfo> {
        let (name, locale, deterministic, version) = serde_json::from_str(text).ok()?;
        let is_kept = class == PG_COLLATION && namespace != 0;
        is_kept.then_some(CollationInfo {
            oid,
            namespace: namespace as u32,
            name,
            locale,
            deterministic,
            version,
        })
    }

    /// Returns the collation with its resolved sort order.
    pub fn collation(&self) -> SqlResult<Collation> {
        let locale = self.locale.as_deref();
        let order =
            locale.map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, self.deterministic))?;
        Ok(Collation { oid: self.oid, order })
    }
}

/// The locale by which a database sorts text. The default is "C".
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseLocale {
    /// The locale provider: `i` for ICU or `c` for libc. A libc locale name is also sorted with ICU here.
    pub provider: char,
    /// The LC_COLLATE option.
    pub collate: String,
    /// The LC_CTYPE option.
    pub ctype: String,
    /// The ICU_LOCALE option.
    pub icu: Option<String>,
    /// The collation version recorded at creation or at the last refresh.
    pub version: Option<String>,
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
        DatabaseLocale { provider: 'c', collate: c(), ctype: c(), icu: None, version: None }
    }
}

impl DatabaseLocale {
    /// Serializes the locale as JSON for storage.
    pub fn to_json(&self) -> String {
        json!([self.provider, self.collate, self.ctype, self.icu, self.version]).to_string()
    }

    fn read(text: &str) -> Option<DatabaseLocale> {
        let (provider, collate, ctype, icu, version) = serde_json::from_str(text).ok()?;
        Some(DatabaseLocale { provider, collate, ctype, icu, version })
    }

    /// Returns the ICU locale used for sorting, or `None` for byte order.
    pub fn icu_locale(&self) -> Option<&str> {
        match &self.icu {
            Some(icu) if self.provider == 'i' => Some(icu),
            _ if is_byte_order_locale(&self.collate) => None,
            _ => icu_locale_for_libc(&self.collate),
        }
    }

    /// Whether the locale is supported.
    pub fn is_supported(&self) -> bool {
        self.provider == 'i'
            || is_byte_order_locale(&self.collate)
            || icu_locale_for_libc(&self.collate).is_some()
    }

    /// Returns the locale's sort order.
    pub fn sort_order(&self) -> SqlResult<TextOrder> {
        self.icu_locale().map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, true))
    }
}

impl CatalogSnapshot {
    /// Returns the user-defined collations, oldest first.
    pub fn collations(&self) -> impl Iterator<Item = CollationInfo> {
        let all = (PG_COLLATION, 0, i32::MIN)..=(PG_COLLATION, u32::MAX, i32::MAX);
        self.comments.range(all).filter_map(|(place, text)| CollationInfo::read(*place, text))
    }

    /// Looks up a user-defined collation by OID.
    pub fn user_collation(&self, oid: u32) -> Option<CollationInfo> {
        let own = (PG_COLLATION, oid, i32::MIN)..=(PG_COLLATION, oid, i32::MAX);
        self.comments.range(own).find_map(|(place, text)| CollationInfo::read(*place, text))
    }

    /// Returns the `pg_description` rows that store the user-defined collations.
    pub(crate) fn stored_collation_entries(&self) -> Comments {
        let all = (PG_COLLATION, 0, i32::MIN)..=(PG_COLLATION, u32::MAX, i32::MAX);
        self.comments.range(all).map(|(place, text)| (*place, text.clone())).collect()
    }

    /// Returns the database's default collation.
    pub fn default_collation(&self) -> Collation {
        self.default_collation
    }

    /// Applies the stored collation OID `kept` to a type. 0 means the default collation.
    pub fn apply_collation(&self, ty: SqlType, kept: u32) -> SqlResult<SqlType> {
        // The `name` type sorts by bytes in every database.
        if !ty.is_collatable()
            || (kept == 0 && (self.default_collation.order.is_byte_order() || is_name_type(ty)))
        {
            return Ok(ty);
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
                    |made| made.collation(),
                ),
            },
        }
    }

    /// Looks up a user-defined collation by schema OID and name.
    pub fn find_collation(&self, namespace: u32, name: &str) -> Option<CollationInfo> {
        self.collations().find(|made| (made.namespace, made.name.as_str()) == (namespace, name))
    }

    /// Returns the schema OID and name of a collation.
    pub fn collation_name(&self, oid: u32) -> Option<(u32, String)> {
        if let Some(known) = known::by_oid(oid) {
            return Some((PG_CATALOG, known.name.clone()));
        }
        self.user_collation(oid).map(|made| (made.namespace, made.name))
    }

    /// Returns the locale of a database.
    pub fn database_locale(&self, database: u32) -> DatabaseLocale {
        let kept = self.comments.get(&ObjectAddress::Locale(database).object_key());
        kept.and_then(|text| DatabaseLocale::read(text)).unwrap_or_default()
    }
}

impl ObjectAddress {
    pub(crate) const DEFINITION_SUBID: i32 = PART;
}

/// Whether a `pg_description` row stores a collation, locale or event trigger definition rather than a comment.
pub fn is_stored_definition((class, oid, part): ObjectKey) -> bool {
    event_trigger::is_event_trigger_definition((class, oid, part))
        || (class == PG_COLLATION && part != 0)
        || class == system_tables::PG_INDEX.oid
        || (class == system_tables::PG_DATABASE.oid && part == PART)
}

/// Returns the pg_description row that records an index's collations, or `None` if the index needs none.
pub(crate) fn index_collations_row(index: &IndexInfo) -> Option<(&'static SystemTable, Vec<Datum>)> {
    let own = |part: &IndexColumn| part.recollated.then_some(part.ty.collation.oid);
    let collations: Vec<Option<u32>> = index.columns.iter().map(own).collect();
    if index.version.is_none() && collations.iter().all(Option::is_none) {
        return None;
    }
    let row = system_tables::PG_DESCRIPTION.build_row(&[
        ("objoid", Datum::Oid(index.oid)),
        ("classoid", Datum::Oid(system_tables::PG_INDEX.oid)),
        ("objsubid", Datum::Int4(PART)),
        ("description", Datum::text(json!([index.version, collations]).to_string())),
    ]);
    Some((&system_tables::PG_DESCRIPTION, row))
}

/// The collation data stored for an index: the collation version, and each column's explicit collation OID.
pub(crate) type StoredIndexCollations = (Option<String>, Vec<Option<u32>>);

impl CatalogSnapshot {
    /// Returns the collation version and explicit column collations stored for an index.
    pub(crate) fn collations_of_index(&self, oid: u32) -> StoredIndexCollations {
        let kept = self.comments.get(&ObjectAddress::IndexCollations(oid).object_key());
        kept.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }
}

/// Returns the collation version for new keys of these columns, or `None` if they all sort by bytes.
pub(crate) fn collation_version_for(columns: &[IndexColumn]) -> Option<String> {
    let is_by_bytes = |part: &IndexColumn| part.ty.text_order().is_byte_order();
    (!columns.iter().all(is_by_bytes)).then(|| ICU_VERSION.to_owned())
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
        oid if oid == system_tables::PG_DESCRIPTION.oid || oid == system_tables::PG_SHDESCRIPTION.oid => {
            let number = |column: &str| row[def.column_position(column)].as_i64().unwrap_or_default();
            is_stored_definition((number("classoid") as u32, 0, number("objsubid") as i32))
        }
        _ => false,
    }
}

impl Catalog {
    /// Raises the volume format to exclude builds without ICU collations. Call it before the first use of such a collation.
    pub(crate) async fn enable_icu_collations(&self) -> SqlResult<()> {
        if let Some(others) = self.other_engines.get() {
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
