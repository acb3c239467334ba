//! The context for value input and output: session settings and catalog lookups.

use std::sync::Arc;

use sextant_resources::Lazy;

use crate::textsearch::{Configuration, Dictionary};
use crate::xml::XmlOption;
use crate::{
    Datum, EnumLabel, EnumType, RowShape, SqlError, SqlResult, SqlType, TimeZone, now_micros, sqlstate,
};

/// The output format part of `DateStyle`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DateStyle {
    /// `2024-07-01 10:15:00`.
    #[default]
    Iso,
    /// `07/01/2024 10:15:00`.
    Sql,
    /// `Mon Jul 01 10:15:00 2024`.
    Postgres,
    /// `01.07.2024 10:15:00`.
    German,
}

/// The field order part of `DateStyle`, for all-numeric dates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DateOrder {
    /// Month, day, year.
    #[default]
    Mdy,
    /// Day, month, year.
    Dmy,
    /// Year, month, day.
    Ymd,
}

/// The interval output format (`IntervalStyle`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum IntervalStyle {
    /// `1 day 02:03:04`.
    #[default]
    Postgres,
    /// `@ 1 day 2 hours 3 mins 4 secs`.
    PostgresVerbose,
    /// `1 2:03:04`.
    SqlStandard,
    /// `P1DT2H3M4S`.
    Iso8601,
}

/// The session settings that affect value input and output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormatSettings {
    /// The `TimeZone` setting.
    pub timezone: TimeZone,
    /// The output format part of `DateStyle`.
    pub date_style: DateStyle,
    /// The field order part of `DateStyle`.
    pub date_order: DateOrder,
    /// The `IntervalStyle` setting.
    pub interval_style: IntervalStyle,
    /// The `extra_float_digits` setting. Above 0, floats are printed with the fewest digits that round-trip.
    pub float_digits: i32,
    /// Whether `bytea_output` is `escape`.
    pub bytea_escape: bool,
    /// The OID of `default_text_search_config`, or 0 if that configuration is not built in.
    pub search_configuration: u32,
    /// The value of `default_text_search_config` if that configuration is not built in. It is looked up at each use.
    pub user_search_configuration: Option<Arc<str>>,
    /// The `xmloption` setting.
    pub xml_option: XmlOption,
    /// Whether `xmlbinary` is `hex`.
    pub xml_binary_hex: bool,
}

impl Default for FormatSettings {
    fn default() -> FormatSettings {
        FormatSettings {
            timezone: TimeZone::default(),
            date_style: DateStyle::default(),
            date_order: DateOrder::default(),
            interval_style: IntervalStyle::default(),
            float_digits: 1,
            bytea_escape: false,
            search_configuration: Configuration::ENGLISH,
            user_search_configuration: None,
            xml_option: XmlOption::Content,
            xml_binary_hex: false,
        }
    }
}

impl FormatSettings {
    /// The lowercase names of the settings that `FormatSettings` tracks.
    pub const SETTINGS: [&str; 8] = [
        "xmloption",
        "xmlbinary",
        "timezone",
        "datestyle",
        "intervalstyle",
        "extra_float_digits",
        "bytea_output",
        "default_text_search_config",
    ];

    /// Updates one of the tracked settings from a value that SET has already validated.
    pub fn set(&mut self, name: &str, value: &str) {
        match name {
            "timezone" => self.timezone = TimeZone::parse(value).unwrap_or_default(),
            "datestyle" => {
                for word in value.split(", ") {
                    match word {
                        "ISO" => self.date_style = DateStyle::Iso,
                        "SQL" => self.date_style = DateStyle::Sql,
                        "Postgres" => self.date_style = DateStyle::Postgres,
                        "German" => self.date_style = DateStyle::German,
                        "DMY" => self.date_order = DateOrder::Dmy,
                        "YMD" => self.date_order = DateOrder::Ymd,
                        _ => self.date_order = DateOrder::Mdy,
                    }
                }
            }
            "intervalstyle" => {
                self.interval_style = match value {
                    "postgres_verbose" => IntervalStyle::PostgresVerbose,
                    "sql_standard" => IntervalStyle::SqlStandard,
                    "iso_8601" => IntervalStyle::Iso8601,
                    _ => IntervalStyle::Postgres,
                };
            }
            "extra_float_digits" => self.float_digits = value.parse().unwrap_or(1),
            "xmloption" => self.xml_option = XmlOption::from_is_document(value == "document"),
            "xmlbinary" => self.xml_binary_hex = value == "hex",
            "bytea_output" => self.bytea_escape = value == "escape",
            "default_text_search_config" => {
                let named = Configuration::from_name(value.strip_prefix("pg_catalog.").unwrap_or(value));
                self.search_configuration = named.map_or(0, |configuration| configuration.oid);
                self.user_search_configuration = named.is_none().then(|| value.into());
            }
            _ => {}
        }
    }
}

/// A relation in a partition tree, as `pg_partition_tree` reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionMember {
    /// The OID of the relation.
    pub oid: u32,
    /// The OID of the parent relation.
    pub parent: Option<u32>,
    /// Whether the relation is a leaf partition, that is, not itself partitioned.
    pub is_leaf: bool,
    /// The depth below the relation at which the lookup started.
    pub level: i32,
}

/// One granted privilege from an ACL item, as `aclexplode` reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GrantedPrivilege {
    /// The OID of the grantor.
    pub by: u32,
    /// The OID of the grantee, or 0 for PUBLIC.
    pub to: u32,
    /// The privilege name, such as `SELECT`.
    pub right: &'static str,
    /// Whether the privilege was granted WITH GRANT OPTION.
    pub option: bool,
}

/// The catalog lookups that values need: user-defined types and object names.
pub trait TypeCatalog: Sync {
    /// Looks up an enum type by OID.
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>>;

    /// Returns the fields of a composite type.
    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>>;

    /// Returns the `pg_type` OID of a type.
    fn type_oid(&self, ty: SqlType) -> u32 {
        ty.oid
    }

    /// Returns the type of the values of a `pg_type` OID, which is the base type for a domain.
    fn value_type(&self, oid: u32) -> SqlType {
        SqlType::from_oid_unchecked(oid)
    }

    /// Returns the `pg_type` OIDs with which the fields of a composite type are declared, including domains. Empty for `record`.
    fn declared_field_oids(&self, _row: SqlType) -> Vec<u32> {
        Vec::new()
    }

    /// Validates an `aclitem` and returns its output form. Without a catalog, the text is kept.
    fn normalize_acl_item(&self, item: &str) -> SqlResult<String> {
        Ok(item.to_owned())
    }

    /// Returns a partition or partitioned table followed by its ancestors, nearest first. Empty for other relations.
    fn partition_line(&self, _oid: u32) -> Vec<u32> {
        Vec::new()
    }

    /// Returns the hash by which a hash-partitioned table routes a key whose values have these types.
    fn partition_key_hash(&self, _table: u32, _key: &[Datum], _types: &[SqlType]) -> SqlResult<u64> {
        Err(SqlError::unsupported("satisfies_hash_partition in this context"))
    }

    /// Returns a partition or partitioned table with all its descendants. Empty for other relations.
    fn partition_tree(&self, _oid: u32) -> Vec<PartitionMember> {
        Vec::new()
    }

    /// Expands an ACL item such as `anna=r/postgres` into its privileges.
    fn rights_given(&self, item: &str) -> SqlResult<Vec<GrantedPrivilege>> {
        let message = format!("ACL items cannot be resolved in this context: \"{item}\"");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// Looks up a user-defined text search configuration by OID.
    fn search_configuration(&self, _oid: u32) -> Option<&Configuration> {
        None
    }

    /// Looks up a user-defined text search dictionary by OID.
    fn search_dictionary(&self, _oid: u32) -> Option<Dictionary> {
        None
    }

    /// Returns the output text of a regclass or other reg* value, or `None` if no object has the OID.
    fn object_name(&self, _ty: SqlType, _oid: u32) -> Option<String> {
        None
    }

    /// Resolves an object name to its OID, as the input function of regclass or another reg* type does.
    fn object_named(&self, ty: SqlType, name: &str) -> SqlResult<u32> {
        let message = format!("names of type {} cannot be resolved in this context: \"{name}\"", ty.name());
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }
}

/// An empty catalog, for contexts that use only built-in types.
#[derive(Debug, Clone, Copy)]
pub struct NoCatalog;

impl TypeCatalog for NoCatalog {
    fn enum_type(&self, _: u32) -> Option<Arc<EnumType>> {
        None
    }

    fn row_shape(&self, _: u32) -> Option<Arc<RowShape>> {
        None
    }
}

/// A copy of some user-defined type definitions, for decoding their values without the catalog.
#[derive(Debug, Clone, Default)]
pub struct UserTypes {
    enums: Vec<Arc<EnumType>>,
    rows: Vec<Arc<RowShape>>,
    dropped_slots: Vec<(u32, Vec<usize>)>,
}

impl UserTypes {
    #[must_use]
    pub fn new(enums: Vec<Arc<EnumType>>, rows: Vec<Arc<RowShape>>) -> UserTypes {
        UserTypes { enums, rows, dropped_slots: Vec::new() }
    }

    /// Sets the slots that dropped fields occupy in stored values: ascending and zero-based, by the OID of the row type.
    #[must_use]
    pub fn with_dropped_slots(self, mut dropped_slots: Vec<(u32, Vec<usize>)>) -> UserTypes {
        dropped_slots.retain(|(_, slots)| !slots.is_empty());
        UserTypes { dropped_slots, ..self }
    }

    pub(crate) fn dropped_slots(&self, row_type: SqlType) -> &[usize] {
        self.dropped_slots
            .iter()
            .find(|(oid, _)| *oid == row_type.oid)
            .map_or(&[][..], |(_, slots)| &slots[..])
    }

    /// Returns the label that a stored value of an enum type refers to.
    pub(crate) fn enum_label(&self, ty: SqlType, stored: &[u8]) -> Option<Arc<EnumLabel>> {
        self.enums
            .iter()
            .find(|of| of.oid() == ty.oid)?
            .label_by_oid(u32::from_le_bytes(*stored.first_chunk()?))
    }

    /// Like [`TypeCatalog::row_shape`], without the two atomic operations of a clone.
    pub(crate) fn shape_of(&self, oid: u32) -> Option<&Arc<RowShape>> {
        self.rows.iter().find(|shape| shape.ty.oid == oid)
    }

    /// Returns the greatest number of dropped slots in one of the row types.
    pub(crate) fn dropped_slots_max(&self) -> usize {
        self.dropped_slots.iter().map(|(_, slots)| slots.len()).max().unwrap_or(0)
    }

    /// Collects the user-defined types among `types`, recursing into array elements and composite fields.
    pub fn collect_from(types: impl IntoIterator<Item = SqlType>, catalog: &dyn TypeCatalog) -> UserTypes {
        let (mut found, mut next): (UserTypes, Vec<SqlType>) =
            (UserTypes::default(), types.into_iter().collect());
        while let Some(ty) = next.pop() {
            next.extend(ty.element());
            if ty.is_enum() && found.enum_type(ty.oid).is_none() {
                found.enums.extend(catalog.enum_type(ty.oid));
            }
            if ty.is_composite()
                && found.row_shape(ty.oid).is_none()
                && let Some(shape) = catalog.row_shape(ty.oid)
            {
                next.extend(shape.fields.iter().map(|field| field.ty));
                found.rows.push(shape);
            }
        }
        found
    }
}

impl TypeCatalog for UserTypes {
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>> {
        self.enums.iter().find(|of| of.oid() == oid).cloned()
    }

    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
        self.shape_of(oid).cloned()
    }
}

/// The session settings and the catalog that value input and output functions use.
#[derive(Clone, Copy)]
pub struct FormatContext<'a> {
    /// The session's settings.
    pub styles: &'a FormatSettings,
    /// The catalog that resolves user-defined types and object names.
    pub catalog: &'a dyn TypeCatalog,
    /// The transaction start time in microseconds since 2000-01-01 UTC, which defines 'now' and 'today'. `None` outside a
    /// transaction, where the system clock is used.
    pub began: Option<i64>,
}

static DEFAULT_STYLES: Lazy<FormatSettings> = Lazy::new(FormatSettings::default);

impl Default for FormatContext<'static> {
    /// Uses PostgreSQL's default settings and only built-in types.
    fn default() -> FormatContext<'static> {
        FormatContext::from_settings(&DEFAULT_STYLES)
    }
}

impl<'a> FormatContext<'a> {
    /// Creates a context with the given settings and only built-in types.
    #[must_use]
    pub fn from_settings(styles: &'a FormatSettings) -> FormatContext<'a> {
        FormatContext { styles, catalog: &NoCatalog, began: None }
    }

    /// Returns the timestamp that the literal 'now' denotes.
    #[must_use]
    pub fn now(&self) -> i64 {
        self.began.unwrap_or_else(now_micros)
    }

    /// Returns the session's time zone.
    #[inline]
    #[must_use]
    pub fn timezone(&self) -> &'a TimeZone {
        &self.styles.timezone
    }

    /// Looks up an enum type, and fails if it does not exist.
    pub fn enum_type(&self, ty: SqlType) -> SqlResult<Arc<EnumType>> {
        self.catalog.enum_type(ty.oid).ok_or_else(|| unknown_type(ty))
    }

    /// Looks up the fields of a composite type, and fails if it does not exist.
    pub fn row_shape(&self, ty: SqlType) -> SqlResult<Arc<RowShape>> {
        self.catalog.row_shape(ty.oid).ok_or_else(|| unknown_type(ty))
    }
}

fn unknown_type(ty: SqlType) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {} does not exist", ty.oid))
}
