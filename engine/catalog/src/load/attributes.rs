//! Loads the columns of relations from pg_attribute.

use std::collections::{BTreeMap, HashMap};

use sextant_values::{
    Datum, FormatContext, SqlError, SqlResult, SqlType, UserTypes, decode_text, row as rows, sqlstate,
};

use super::Loader;
use super::value_types::ValueTypes;
use crate::broken::DefinitionId;
use crate::long_names::ShortNames;
use crate::model::{CatalogSnapshot, ColumnInfo};
use crate::objects::stored_type::{from_stored_type, to_stored_type};
use crate::stored_expr::from_stored;
use crate::system_tables::SystemRow;
use crate::{FIRST_USER_OID, system_tables};

/// The contents of pg_attribute and the column defaults.
pub(super) struct Attributes<'l> {
    /// The rows by table OID and attribute number.
    rows: BTreeMap<(u32, i64), SystemRow<'l>>,
    defaults: HashMap<(u32, i64), String>,
    names: ShortNames,
}

impl<'l> Attributes<'l> {
    pub(super) fn new(loader: &'l Loader<'_>, names: ShortNames) -> Attributes<'l> {
        let defaults = loader
            .rows(&system_tables::PG_ATTRDEF)
            .map(|row| ((row.oid("adrelid"), row.number("adnum")), from_stored(&row.text("adbin"))));
        let rows = loader
            .rows(&system_tables::PG_ATTRIBUTE)
            .map(|row| ((row.oid("attrelid"), row.number("attnum")), row));
        Attributes { rows: rows.collect(), defaults: defaults.collect(), names }
    }

    /// Returns the fields of a composite type, and the error of the first field that cannot be loaded, if any.
    pub(super) fn fields(&self, of: u32, view: &CatalogSnapshot) -> (Vec<ColumnInfo>, Option<SqlError>) {
        let (mut fields, mut failure) = (Vec::new(), None);
        for ((_, number), row) in self.rows.range((of, i64::MIN)..=(of, i64::MAX)) {
            fields.push(self.column(of, *number, row, view).unwrap_or_else(|cause| {
                failure.get_or_insert(cause);
                self.placeholder(of, row)
            }));
        }
        (fields, failure)
    }

    /// Returns the columns of every relation in order, by relation OID.
    pub(super) fn columns(
        &self,
        loader: &Loader<'_>,
        view: &CatalogSnapshot,
    ) -> SqlResult<HashMap<u32, Vec<ColumnInfo>>> {
        let mut by_table: HashMap<u32, Vec<ColumnInfo>> = HashMap::new();
        for ((table, number), row) in &self.rows {
            let columns = by_table.entry(*table).or_default();
            let column = self.column(*table, *number, row, view).and_then(|column| match &column.declared {
                Some(ty) if !column.dropped && loader.has_failed(DefinitionId::Type(ty.oid)) => {
                    let cause = format!("its type \"{}\" cannot be loaded", ty.name);
                    Err(SqlError::new(sqlstate::DATA_CORRUPTED, cause))
                }
                _ => Ok(column),
            });
            let column = loader.attempt(DefinitionId::Column(*table, columns.len()), column);
            columns.push(column.unwrap_or_else(|| self.placeholder(*table, row)));
            if columns.len() as i64 != *number {
                return Err(SqlError::corrupt(format!(
                    "the definition of table {table} is missing column {}",
                    columns.len()
                )));
            }
        }
        // A column's `attmissingval` may have the row type of any of these relations, so decode it after all
        // columns are known.
        for ((table, number), row) in &self.rows {
            let (n, Some(text)) = (*number as usize - 1, row.get("attmissingval").as_str()) else { continue };
            let definition = DefinitionId::Column(*table, n);
            if loader.has_failed(definition) {
                continue;
            }
            let column = &by_table[table][n];
            let value = missing(text, column, &ValueTypes { columns: &by_table, view }).map_err(|error| {
                let name = &column.name;
                SqlError::corrupt(format!("cannot read the stored default of column \"{name}\" for rows that predate the column: {error}"))
            });
            let Some(column) = by_table.get_mut(table).and_then(|columns| columns.get_mut(n)) else {
                continue;
            };
            match loader.attempt(definition, value) {
                Some(value) => column.missing = value,
                None => *column = self.placeholder(*table, row),
            }
        }
        Ok(by_table)
    }

    /// Returns a placeholder for a column that cannot be loaded. Its type has the same stored width.
    fn placeholder(&self, table: u32, row: &SystemRow<'_>) -> ColumnInfo {
        let builtin = SqlType::from_oid(row.oid("atttypid")).filter(|ty| !ty.is_enum());
        let ty = builtin.unwrap_or_else(|| type_of_width(row.number("attlen")));
        let name = self.names.short(table, row.text("attname"));
        ColumnInfo { dropped: row.flag("attisdropped"), ..ColumnInfo::new(&name, ty) }
    }

    fn column(
        &self,
        table: u32,
        number: i64,
        row: &SystemRow<'_>,
        view: &CatalogSnapshot,
    ) -> SqlResult<ColumnInfo> {
        let name = self.names.short(table, row.text("attname"));
        let own = row.oid("atttypid");
        let of = SqlType::from_stored_oid(own).and_then(SqlType::element).map_or(own, |element| element.oid);
        let declared = view.user_type_info(SqlType::from_oid_unchecked(of)).cloned();
        let known = match &declared {
            Some(declared) if of == own => Some(declared.value_type()),
            Some(declared) if declared.domain().is_some() => declared.value_type().array_of_domain(),
            // The type of a dropped column may have been dropped too. Only its stored width matters then.
            None if row.flag("attisdropped") && of >= FIRST_USER_OID => {
                Some(type_of_width(row.number("attlen")))
            }
            _ => SqlType::from_stored_oid(own)
                .or_else(|| row.flag("attisdropped").then(|| type_of_width(row.number("attlen")))),
        };
        let ty = known.ok_or_else(|| missing_type(own))?;
        let ty = match declared.as_ref().filter(|_| of == own).and_then(|declared| declared.domain()) {
            Some(_) => ty,
            None => from_stored_type(SqlType { typmod: row.number("atttypmod") as i32, ..ty }),
        };
        // System tables have the same collations in all databases.
        let ty = if table < FIRST_USER_OID { ty } else { view.apply_collation(ty, row.oid("attcollation"))? };
        Ok(ColumnInfo {
            name,
            ty,
            declared,
            not_null: row.flag("attnotnull"),
            default: self.defaults.get(&(table, number)).cloned(),
            generated: row.text("attgenerated") == "s",
            identity: row.text("attidentity").chars().next(),
            missing: Datum::Null,
            dropped: row.flag("attisdropped"),
            merged: row.number("attinhcount") > 0,
        })
    }
}

/// Returns a built-in type with the same stored width as a user-defined type of length `len`.
pub(super) fn type_of_width(len: i64) -> SqlType {
    match len {
        1 => SqlType::BOOL,
        2 => SqlType::INT2,
        4 => SqlType::INT4,
        6 => SqlType::MACADDR,
        8 => SqlType::INT8,
        12 => SqlType::TIMETZ,
        16 => SqlType::UUID,
        _ => SqlType::BYTEA,
    }
}

/// Decodes `attmissingval`, the value of a column in rows written before the column was added.
fn missing(text: &str, column: &ColumnInfo, types: &ValueTypes<'_>) -> SqlResult<Datum> {
    let (ty, declared) = (column.ty, column.declared.as_deref());
    let of = declared.and_then(|declared| declared.enum_type());
    // A column whose type is a relation's row type has no `declared` type at this stage of loading.
    if (declared.is_some() || text.starts_with("\\x")) && (ty.is_array() || ty.is_row()) {
        let Datum::Bytea(bytes) = decode_text(text, SqlType::BYTEA, &FormatContext::default())? else {
            return Ok(Datum::Null);
        };
        return rows::decode_value(&bytes, ty, &UserTypes::collect_from([ty], types));
    }
    match of {
        Some(of) => {
            let label = text.parse().ok().and_then(|oid| of.label_by_oid(oid));
            label.map(Datum::Enum).ok_or_else(|| SqlError::corrupt("unknown enum label"))
        }
        // The elements of an array were written in the form of their own type.
        None if ty.is_array() => decode_text(text, ty.without_modifier(), &FormatContext::default()),
        None => decode_text(text, to_stored_type(ty).without_modifier(), &FormatContext::default()),
    }
}

pub(super) fn missing_type(oid: u32) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type with OID {oid} does not exist"))
}
