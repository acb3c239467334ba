//! What decides beside its type how a value is written and read: settings of the session, and names in the catalog.

use std::sync::{Arc, LazyLock};

use crate::textsearch::Configuration;
use crate::{EnumType, RowShape, SqlError, SqlResult, SqlType, TimeZone, now_micros, sqlstate};

/// In which form dates are written (`DateStyle`).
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

/// What comes first where numbers alone are a date (`DateStyle`).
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

/// In which form intervals are written (`IntervalStyle`).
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

/// Settings of a session that say how values are written and read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Styles {
    /// `TimeZone`.
    pub timezone: TimeZone,
    /// The first part of `DateStyle`.
    pub date_style: DateStyle,
    /// The second part of `DateStyle`.
    pub date_order: DateOrder,
    /// `IntervalStyle`.
    pub interval_style: IntervalStyle,
    /// `extra_float_digits`: above 0 floats have the fewest digits that read back.
    pub float_digits: i32,
    /// `bytea_output = 'escape'`.
    pub bytea_escape: bool,
    /// The OID of `default_text_search_config`; 0 for one that is not there.
    pub search_configuration: u32,
}

impl Default for Styles {
    fn default() -> Styles {
        Styles {
            timezone: TimeZone::default(),
            date_style: DateStyle::default(),
            date_order: DateOrder::default(),
            interval_style: IntervalStyle::default(),
            float_digits: 1,
            bytea_escape: false,
            search_configuration: Configuration::ENGLISH,
        }
    }
}

impl Styles {
    /// The settings that say them, in lower case.
    pub const SETTINGS: [&str; 6] = [
        "timezone",
        "datestyle",
        "intervalstyle",
        "extra_float_digits",
        "bytea_output",
        "default_text_search_config",
    ];

    /// Takes over one of these, by a value that SET has accepted.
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
            "bytea_output" => self.bytea_escape = value == "escape",
            "default_text_search_config" => {
                let named = Configuration::named(value.strip_prefix("pg_catalog.").unwrap_or(value));
                self.search_configuration = named.map_or(0, |configuration| configuration.oid);
            }
            _ => {}
        }
    }
}

/// A relation in a tree of partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionMember {
    /// Its OID.
    pub oid: u32,
    /// What it is a part of.
    pub parent: Option<u32>,
    /// It is not divided.
    pub is_leaf: bool,
    /// How far below the relation that was asked for.
    pub level: i32,
}

/// A right that somebody was given: an item of an access list has some.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RightGiven {
    /// The OID of the role that gave it.
    pub by: u32,
    /// That of the role that has it; 0 for PUBLIC.
    pub to: u32,
    /// `SELECT`
    pub right: &'static str,
    /// WITH GRANT OPTION.
    pub option: bool,
}

/// What values need to know of the catalog: types that users made, and names of objects.
pub trait TypeCatalog: Sync {
    /// An enum type.
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>>;

    /// The fields of a composite type.
    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>>;

    /// A partition or partitioned relation and what it is a part of, from it up; nothing for others.
    fn partition_line(&self, _oid: u32) -> Vec<u32> {
        Vec::new()
    }

    /// A partition or partitioned relation with its parts; nothing for others.
    fn partition_tree(&self, _oid: u32) -> Vec<PartitionMember> {
        Vec::new()
    }

    /// What an item of an access list says: `anna=r/postgres`.
    fn rights_given(&self, item: &str) -> SqlResult<Vec<RightGiven>> {
        let message = format!("an access list means nothing here: \"{item}\"");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }

    /// How a value of regclass or its kin is written; `None` for an OID that nothing has.
    fn object_name(&self, _ty: SqlType, _oid: u32) -> Option<String> {
        None
    }

    /// The OID of an object by its name, as regclass and its kin read it.
    fn object_named(&self, ty: SqlType, name: &str) -> SqlResult<u32> {
        let message = format!("a name as type {} is not known here: \"{name}\"", ty.name());
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }
}

/// A catalog without anything in it.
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

/// Some types that users made, to read values of them without the catalog.
#[derive(Debug, Clone, Default)]
pub struct UserTypes {
    enums: Vec<Arc<EnumType>>,
    rows: Vec<Arc<RowShape>>,
}

impl UserTypes {
    /// These.
    #[must_use]
    pub fn new(enums: Vec<Arc<EnumType>>, rows: Vec<Arc<RowShape>>) -> UserTypes {
        UserTypes { enums, rows }
    }

    /// Those that values of some types need: themselves, elements of arrays, fields of rows.
    pub fn needed(types: impl IntoIterator<Item = SqlType>, catalog: &dyn TypeCatalog) -> UserTypes {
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
        self.rows.iter().find(|shape| shape.ty.oid == oid).cloned()
    }
}

/// See the module.
#[derive(Clone, Copy)]
pub struct Formatting<'a> {
    /// Of the session.
    pub styles: &'a Styles,
    /// What it knows.
    pub catalog: &'a dyn TypeCatalog,
    /// What 'now' and 'today' mean: when the transaction began, in microseconds since 2000-01-01 UTC. Outside of one it is the clock's time.
    pub began: Option<i64>,
}

static PLAIN: LazyLock<Styles> = LazyLock::new(Styles::default);

impl Default for Formatting<'static> {
    /// PostgreSQL's default settings, and types of the system alone.
    fn default() -> Formatting<'static> {
        Formatting::of(&PLAIN)
    }
}

impl<'a> Formatting<'a> {
    /// With types of the system alone.
    #[must_use]
    pub fn of(styles: &'a Styles) -> Formatting<'a> {
        Formatting { styles, catalog: &NoCatalog, began: None }
    }

    /// The time that 'now' means.
    #[must_use]
    pub fn now(&self) -> i64 {
        self.began.unwrap_or_else(now_micros)
    }

    /// `TimeZone`.
    #[inline]
    #[must_use]
    pub fn timezone(&self) -> &'a TimeZone {
        &self.styles.timezone
    }

    /// An enum type that values are of.
    pub fn enum_type(&self, ty: SqlType) -> SqlResult<Arc<EnumType>> {
        self.catalog.enum_type(ty.oid).ok_or_else(|| unknown_type(ty))
    }

    /// The fields of a composite type that values are of.
    pub fn row_shape(&self, ty: SqlType) -> SqlResult<Arc<RowShape>> {
        self.catalog.row_shape(ty.oid).ok_or_else(|| unknown_type(ty))
    }
}

fn unknown_type(ty: SqlType) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {} does not exist", ty.oid))
}
