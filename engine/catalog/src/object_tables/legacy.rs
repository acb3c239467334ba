//! Stores objects such as collations and operators in the form that release 0.2.0 reads, for volumes that do
//! not yet have a system table for each kind (the object tables).
//!
//! Operators, casts and rules are then rows of pg_proc, and all other kinds rows of pg_description. Every
//! catalog row passes through [`place`] when it is written or deleted, and through [`upgrade`] when it is
//! loaded or migrated.
//!
//! Invariant: `upgrade` returns the row that `place` was given.

use serde_json::Value;
use sextant_values::{Datum, SqlType};

use super::{
    CASTS, COLLATIONS, DATABASE_LOCALES, EVENT_TRIGGERS, EXTENSIONS, FOREIGN_KEY_STATES, INDEX_COLLATIONS,
    OPERATORS, PROPERTIES, RULES, STATISTICS_OBJECTS, TABLE_STATISTICS, TRIGGER_STATES,
};
use crate::objects::collation::PG_COLLATION;
use crate::objects::comment::description_row;
use crate::objects::event_trigger::PG_EVENT_TRIGGER;
use crate::objects::routine_row::{signature_columns, signature_of};
use crate::rows::CatalogRow;
use crate::system_tables::{
    BOOL, INT2, OID, PG_CLASS, PG_CONSTRAINT, PG_DATABASE, PG_DESCRIPTION, PG_INDEX, PG_PROC,
    PG_SHDESCRIPTION, PG_TRIGGER, SystemRow, SystemTable,
};
use crate::{CatalogSnapshot, DeclaredType, PG_EXTENSION, PG_STATISTIC_EXT, load, routines};

/// How the rows of one table are stored in pg_description.
struct DescriptionForm {
    table: &'static SystemTable,
    class: u32,
    /// The column that is stored as `objoid`.
    object: &'static str,
    subid: Subid,
    text: Text,
}

/// What is stored in `objsubid`. It is never 0, because 0 marks a real comment on the object.
enum Subid {
    Fixed(i32),
    Column(&'static str),
    /// A column number and a property kind, encoded as `-((propattnum + 1) * 16 + propkind)`.
    Property,
}

/// The contents of `description`.
enum Text {
    Column(&'static str),
    /// A JSON list of these columns.
    List(&'static [&'static str]),
}

const fn form(
    table: &'static SystemTable,
    (class, object, subid): (u32, &'static str, Subid),
    text: Text,
) -> DescriptionForm {
    DescriptionForm { table, class, object, subid, text }
}

/// The legacy encodings in pg_description. A row is decoded with the first one that matches its class and
/// `objsubid`.
static DESCRIPTION_FORMS: [DescriptionForm; 10] = [
    form(
        &COLLATIONS,
        (PG_COLLATION, "oid", Subid::Column("collnamespace")),
        Text::List(&["collname", "colliculocale", "collisdeterministic", "collversion"]),
    ),
    form(&EXTENSIONS, (PG_EXTENSION, "oid", Subid::Column("extnamespace")), Text::Column("extcomment")),
    form(
        &EVENT_TRIGGERS,
        (PG_EVENT_TRIGGER, "oid", Subid::Fixed(1)),
        Text::List(&["evtname", "evtevent", "evttags", "evtfoid", "evtenabled"]),
    ),
    form(&TABLE_STATISTICS, (PG_STATISTIC_EXT, "starelid", Subid::Fixed(-1)), Text::Column("stadata")),
    form(
        &STATISTICS_OBJECTS,
        (PG_STATISTIC_EXT, "stxrelid", Subid::Column("oid")),
        Text::List(&["stxnamespace", "stxname", "stxkind", "stxkeys", "stxexprs"]),
    ),
    form(
        &INDEX_COLLATIONS,
        (PG_INDEX.oid, "indexrelid", Subid::Fixed(1)),
        Text::List(&["indcollversion", "indcollation"]),
    ),
    form(
        &DATABASE_LOCALES,
        (PG_DATABASE.oid, "datid", Subid::Fixed(1)),
        Text::List(&["datlocprovider", "datcollate", "datctype", "daticulocale", "datcollversion"]),
    ),
    form(&FOREIGN_KEY_STATES, (PG_CONSTRAINT.oid, "objid", Subid::Column("relid")), Text::Column("enabled")),
    form(&TRIGGER_STATES, (PG_TRIGGER.oid, "objid", Subid::Column("relid")), Text::Column("enabled")),
    form(&PROPERTIES, (PG_CLASS.oid, "proprelid", Subid::Property), Text::Column("propvalue")),
];

/// The tables whose rows are stored in pg_proc: each with its `prokind`, and the columns that `prosrc` holds as a JSON list.
static ROUTINE_FORMS: [(&SystemTable, &str, &[&str]); 3] = [
    (&OPERATORS, "o", &["oprcall", "oprcom", "oprnegate", "oprrest", "oprjoin", "oprcanmerge", "oprcanhash"]),
    (&CASTS, "c", &["castcall", "castbinary", "castcontext"]),
    (
        &RULES,
        "r",
        &["ev_class", "ev_event", "is_instead", "ev_qual", "ev_action", "ev_enabled", "ev_columns"],
    ),
];

/// The text columns that hold JSON. In a legacy JSON list, they are embedded as JSON values instead of as
/// strings.
const JSON_COLUMNS: [&str; 6] = ["evttags", "stxkeys", "stxexprs", "indcollation", "ev_action", "ev_columns"];

/// The tables in which [`place`] stores the rows of other tables.
pub(super) static HOSTS: [&SystemTable; 3] = [&PG_DESCRIPTION, &PG_SHDESCRIPTION, &PG_PROC];

/// Returns a catalog row as this volume stores it: unchanged, or in its legacy encoding in another table.
pub(crate) fn place(view: &CatalogSnapshot, (table, values): CatalogRow) -> CatalogRow {
    if view.has_object_tables() {
        return (table, values);
    }
    let row = SystemRow { table, row: &values };
    let placed = as_description(view, &row).or_else(|| as_routine(&row));
    placed.unwrap_or((table, values))
}

/// Converts a row in a legacy encoding to its object table row. Returns `None` for an ordinary row or one
/// that cannot be decoded.
pub(crate) fn upgrade(row: &SystemRow<'_>) -> Option<CatalogRow> {
    match row.table.name {
        "pg_description" | "pg_shdescription" => from_description(row),
        "pg_proc" => from_routine(row),
        _ => None,
    }
}

fn as_description(view: &CatalogSnapshot, row: &SystemRow<'_>) -> Option<CatalogRow> {
    let form = DESCRIPTION_FORMS.iter().find(|form| form.table.oid == row.table.oid)?;
    let subid = match form.subid {
        Subid::Fixed(subid) => subid,
        Subid::Column(column) => row.oid(column).cast_signed(),
        Subid::Property => -((row.number("propattnum") + 1) * 16 + row.number("propkind")) as i32,
    };
    let text = match form.text {
        Text::Column(column) => row.text(column),
        Text::List(columns) => to_list(row, columns),
    };
    Some(description_row(view, (form.class, row.oid(form.object), subid), &text))
}

fn from_description(row: &SystemRow<'_>) -> Option<CatalogRow> {
    let (class, subid) = (row.oid("classoid"), row.number("objsubid") as i32);
    let matches = |form: &&DescriptionForm| match form.subid {
        Subid::Fixed(fixed) => subid == fixed,
        Subid::Column(_) => subid != 0,
        Subid::Property => subid < 0,
    };
    let form = DESCRIPTION_FORMS.iter().filter(|form| form.class == class).find(matches)?;
    let mut set = vec![(form.object, Datum::Oid(row.oid("objoid")))];
    match form.subid {
        Subid::Fixed(_) => {}
        Subid::Column(column) => set.push((column, Datum::Oid(subid.cast_unsigned()))),
        Subid::Property => {
            set.push(("propattnum", Datum::Int2((-(subid / 16) - 1) as i16)));
            set.push(("propkind", Datum::Int2(-(subid % 16) as i16)));
        }
    }
    let text = row.get("description");
    match form.text {
        Text::Column(column) => set.push((column, text.clone())),
        Text::List(columns) => set.extend(from_list(form.table, columns, text.as_str()?)?),
    }
    Some((form.table, form.table.build_row(&set)))
}

fn as_routine(row: &SystemRow<'_>) -> Option<CatalogRow> {
    let (_, kind, columns) = ROUTINE_FORMS.iter().find(|(table, ..)| table.oid == row.table.oid)?;
    let (table, mut values) = routines::pg_proc_row(&signature_of(row, &unresolved));
    values[table.column_position("prokind")] = Datum::text(*kind);
    values[table.column_position("prosrc")] = Datum::text(to_list(row, columns));
    Some((table, values))
}

fn from_routine(row: &SystemRow<'_>) -> Option<CatalogRow> {
    let (table, _, columns) =
        ROUTINE_FORMS.iter().find(|(_, kind, _)| row.get("prokind").as_str() == Some(*kind))?;
    let signature = load::routines::routine(row, &unresolved, &|| ());
    let mut set = signature_columns(table, &signature);
    set.extend(from_list(table, columns, row.get("prosrc").as_str()?)?);
    Some((*table, table.build_row(&set)))
}

/// Returns a placeholder type that carries only an OID.
fn unresolved(oid: u32) -> DeclaredType {
    DeclaredType { ty: SqlType::from_oid_unchecked(oid), oid }
}

fn to_list(row: &SystemRow<'_>, columns: &[&str]) -> String {
    let value = |column: &&str| match row.get(column) {
        Datum::Bool(flag) => Value::from(*flag),
        Datum::Text(text) if JSON_COLUMNS.contains(column) => serde_json::from_str(text).unwrap_or_default(),
        Datum::Text(text) => Value::from(&**text),
        other => other.as_i64().map_or(Value::Null, Value::from),
    };
    columns.iter().map(value).collect::<Value>().to_string()
}

fn from_list(
    table: &SystemTable,
    columns: &[&'static str],
    text: &str,
) -> Option<Vec<(&'static str, Datum)>> {
    let values: Vec<Value> = serde_json::from_str(text).ok()?;
    if values.len() != columns.len() {
        return None;
    }
    let datum = |(column, value): (&&'static str, Value)| {
        let datum = match table.columns[table.column_position(column)].1 {
            BOOL => Datum::Bool(value.as_bool()?),
            OID => Datum::Oid(value.as_u64()?.try_into().ok()?),
            INT2 => Datum::Int2(value.as_i64()?.try_into().ok()?),
            _ if JSON_COLUMNS.contains(column) => Datum::text(value.to_string()),
            SqlType::TEXT if value.is_null() => Datum::Null,
            _ => Datum::text(value.as_str()?),
        };
        Some((*column, datum))
    };
    columns.iter().zip(values).map(datum).collect()
}
