//! Collations beside those that every database has ([`sextant_values::collation::known`]): what users made, and what a database orders text
//! by where nothing else is said.
//!
//! Both are kept as comments are, the ones under the catalog's table of collations, the others under that of databases; and so is what an
//! index's text was ordered by, under the table of indexes. Before the first of them the control page gets a format that older builds refuse.

use serde_json::json;
use sextant_pages::space;
use sextant_tables::txn::TxnError;
use sextant_values::collation::{ICU_VERSION, known};
use sextant_values::{Collation, Datum, SqlError, SqlResult, SqlType, TextOrder, oids, sqlstate};

use super::comment::{Commented, Comments, Place};
use super::event_trigger;
use super::index::{IndexColumn, IndexInfo};
use crate::model::CatalogView;
use crate::system_tables::SystemTable;
use crate::{Catalog, PG_CATALOG, system_tables};

/// The catalog's table of them.
pub(crate) const PG_COLLATION: u32 = 3456;
/// The part of an index that its collations are kept under, and the part of a database for its locale. No comment has it.
const PART: i32 = 1;

/// A collation that a user made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CollationInfo {
    pub oid: u32,
    pub namespace: u32,
    pub name: String,
    /// ICU's locale; `None` for the order of bytes.
    pub locale: Option<String>,
    /// Only what has the same bytes is equal.
    pub deterministic: bool,
    /// Of the rules when it was made, or refreshed.
    pub version: Option<String>,
}

impl CollationInfo {
    /// What it is kept under.
    pub fn place(&self) -> Commented {
        Commented::KeptCollation(self.oid, self.namespace)
    }

    /// What is kept there.
    pub fn text(&self) -> String {
        json!([self.name, self.locale, self.deterministic, self.version]).to_string()
    }

    fn read((class, oid, namespace): Place, text: &str) -> Option<CollationInfo> {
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

    /// With its order.
    pub fn collation(&self) -> SqlResult<Collation> {
        let locale = self.locale.as_deref();
        let order =
            locale.map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, self.deterministic))?;
        Ok(Collation { oid: self.oid, order })
    }
}

/// What a database orders text by. One without has "C".
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseLocale {
    /// `i` for ICU, `c` for the names of the C library, whose order is ICU's here.
    pub provider: char,
    /// LC_COLLATE.
    pub collate: String,
    /// LC_CTYPE.
    pub ctype: String,
    /// ICU_LOCALE.
    pub icu: Option<String>,
    /// Of the rules when it was made, or refreshed.
    pub version: Option<String>,
}

/// Whether it is the type of the system's names, or of arrays of them.
pub fn is_name(ty: SqlType) -> bool {
    ty.element().unwrap_or(ty).oid == oids::NAME
}

/// Whether the C library has the order of bytes for a name.
pub fn is_by_bytes(name: &str) -> bool {
    let bare = name.split('.').next().unwrap_or_default();
    bare.is_empty() || bare == "C" || bare == "POSIX"
}

/// ICU's locale for a name of the C library's. The encoding in it means nothing: text is UTF-8 always.
pub fn of_library(name: &str) -> Option<&'static str> {
    known::named(name.split(['.', '@']).next()?)?.locale
}

impl Default for DatabaseLocale {
    fn default() -> DatabaseLocale {
        let c = || "C".to_owned();
        DatabaseLocale { provider: 'c', collate: c(), ctype: c(), icu: None, version: None }
    }
}

impl DatabaseLocale {
    /// What is kept of it.
    pub fn text(&self) -> String {
        json!([self.provider, self.collate, self.ctype, self.icu, self.version]).to_string()
    }

    fn read(text: &str) -> Option<DatabaseLocale> {
        let (provider, collate, ctype, icu, version) = serde_json::from_str(text).ok()?;
        Some(DatabaseLocale { provider, collate, ctype, icu, version })
    }

    /// ICU's locale of its order; `None` for that of bytes.
    pub fn locale(&self) -> Option<&str> {
        match &self.icu {
            Some(icu) if self.provider == 'i' => Some(icu),
            _ if is_by_bytes(&self.collate) => None,
            _ => of_library(&self.collate),
        }
    }

    /// Whether there is such a locale.
    pub fn is_known(&self) -> bool {
        self.provider == 'i' || is_by_bytes(&self.collate) || of_library(&self.collate).is_some()
    }

    /// Its order.
    pub fn order(&self) -> SqlResult<TextOrder> {
        self.locale().map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, true))
    }
}

impl CatalogView {
    /// Those that users made, the oldest first.
    pub fn collations(&self) -> impl Iterator<Item = CollationInfo> {
        let all = (PG_COLLATION, 0, i32::MIN)..=(PG_COLLATION, u32::MAX, i32::MAX);
        self.comments.range(all).filter_map(|(place, text)| CollationInfo::read(*place, text))
    }

    /// What is kept of them.
    pub(crate) fn kept_collations(&self) -> Comments {
        let all = (PG_COLLATION, 0, i32::MIN)..=(PG_COLLATION, u32::MAX, i32::MAX);
        self.comments.range(all).map(|(place, text)| (*place, text.clone())).collect()
    }

    /// What text is ordered by where nothing else is said.
    pub fn default_collation(&self) -> Collation {
        self.default_collation
    }

    /// A type with the collation that the catalog keeps for it; 0 is the default.
    pub fn collated(&self, ty: SqlType, kept: u32) -> SqlResult<SqlType> {
        // Names are ordered by their bytes in every database.
        if !ty.is_collatable() || (kept == 0 && (self.default_collation.order.is_bytes() || is_name(ty))) {
            return Ok(ty);
        }
        Ok(ty.with_collation(self.collation(kept)?))
    }

    /// A collation by its OID; 0 is the default.
    pub fn collation(&self, oid: u32) -> SqlResult<Collation> {
        match oid {
            0 | sextant_values::collation::DEFAULT_COLLATION => Ok(self.default_collation),
            _ => match known::by_oid(oid) {
                Some(known) => known.collation(),
                None => self.collations().find(|made| made.oid == oid).map_or_else(
                    || Err(SqlError::corrupt(format!("collation {oid} is not known"))),
                    |made| made.collation(),
                ),
            },
        }
    }

    /// A collation in a schema by its name.
    pub fn find_collation(&self, namespace: u32, name: &str) -> Option<CollationInfo> {
        self.collations().find(|made| (made.namespace, made.name.as_str()) == (namespace, name))
    }

    /// The schema and the name of a collation.
    pub fn collation_name(&self, oid: u32) -> Option<(u32, String)> {
        if let Some(known) = known::by_oid(oid) {
            return Some((PG_CATALOG, known.name.clone()));
        }
        self.collations().find(|made| made.oid == oid).map(|made| (made.namespace, made.name))
    }

    /// What a database orders text by.
    pub fn locale_of(&self, database: u32) -> DatabaseLocale {
        let kept = self.comments.get(&Commented::Locale(database).place());
        kept.and_then(|text| DatabaseLocale::read(text)).unwrap_or_default()
    }
}

impl Commented {
    pub(crate) const KEPT_PART: i32 = PART;
}

/// Whether a place has something else than a comment.
pub fn is_kept((class, oid, part): Place) -> bool {
    event_trigger::is_kept((class, oid, part))
        || (class == PG_COLLATION && part != 0)
        || class == system_tables::PG_INDEX.oid
        || (class == system_tables::PG_DATABASE.oid && part == PART)
}

/// The row that says what the text in an index is ordered by, where that is not always by its bytes.
pub(crate) fn of_index(index: &IndexInfo) -> Option<(&'static SystemTable, Vec<Datum>)> {
    let own = |part: &IndexColumn| part.recollated.then_some(part.ty.collation.oid);
    let collations: Vec<Option<u32>> = index.columns.iter().map(own).collect();
    if index.version.is_none() && collations.iter().all(Option::is_none) {
        return None;
    }
    let row = system_tables::PG_DESCRIPTION.row(&[
        ("objoid", Datum::Oid(index.oid)),
        ("classoid", Datum::Oid(system_tables::PG_INDEX.oid)),
        ("objsubid", Datum::Int4(PART)),
        ("description", Datum::text(json!([index.version, collations]).to_string())),
    ]);
    Some((&system_tables::PG_DESCRIPTION, row))
}

/// What such a row says: the version of the rules, and the collations of columns that have their own.
pub(crate) type KeptOfIndex = (Option<String>, Vec<Option<u32>>);

impl CatalogView {
    /// What is kept of an index.
    pub(crate) fn collations_of_index(&self, oid: u32) -> KeptOfIndex {
        let kept = self.comments.get(&Commented::OfIndex(oid).place());
        kept.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }
}

/// The version of the rules that new keys of these columns are made by; none if all text is ordered by its bytes.
pub(crate) fn version_of(columns: &[IndexColumn]) -> Option<String> {
    let is_by_bytes = |part: &IndexColumn| part.ty.text_order().is_bytes();
    (!columns.iter().all(is_by_bytes)).then(|| ICU_VERSION.to_owned())
}

/// Whether a row means something only to builds that order text by the rules of languages.
pub(crate) fn needs_rules(def: &SystemTable, row: &[Datum]) -> bool {
    let orders = |column: &str| match row[def.column(column)] {
        Datum::Oid(0) => false,
        Datum::Oid(oid) => known::by_oid(oid).is_none_or(|known| known.locale.is_some()),
        _ => false,
    };
    match def.oid {
        oid if oid == system_tables::PG_ATTRIBUTE.oid => orders("attcollation"),
        oid if oid == system_tables::PG_TYPE.oid => orders("typcollation"),
        oid if oid == system_tables::PG_DESCRIPTION.oid || oid == system_tables::PG_SHDESCRIPTION.oid => {
            let number = |column: &str| row[def.column(column)].as_i64().unwrap_or_default();
            is_kept((number("classoid") as u32, 0, number("objsubid") as i32))
        }
        _ => false,
    }
}

impl Catalog {
    /// Before the first text that is not ordered by its bytes, builds that know no other order are shut out.
    pub(crate) async fn allow_languages(&self) -> SqlResult<()> {
        if let Some(others) = self.others.get() {
            others.adopt_collations().await?;
        }
        let raised = space::raise_format(self.system.pool(), space::WITH_COLLATIONS).await;
        Ok(raised.map_err(TxnError::from)?)
    }
}

/// `collation "x" for encoding "UTF8" does not exist`
pub fn undefined_collation(name: &str) -> SqlError {
    let message = format!("collation \"{name}\" for encoding \"UTF8\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
