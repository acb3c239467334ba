//! The `pg_extension` and `pg_available_extensions` relations.

use sextant_catalog::{CatalogSnapshot, EXTENSIONS, Extension, ObjectAddress, PG_CATALOG, PG_EXTENSION};
use sextant_values::{Array, Datum, SqlType};

use super::Definition;

/// Returns the schema in which `pg_type` shows a built-in type. The type of an extension that is not installed is shown only while
/// a definition uses it.
pub(super) fn type_schema(view: &CatalogSnapshot, ty: SqlType) -> Option<u32> {
    let Some(extension) = Extension::providing_type(ty.oid) else { return Some(PG_CATALOG) };
    view.extension_schema(extension).or_else(|| {
        (extension.definition().is_none() && view.uses_extension(extension)).then_some(PG_CATALOG)
    })
}

pub(super) const ALL: &[Definition] = &[
    (
        PG_EXTENSION,
        "pg_extension",
        "oid oid, extname name, extowner oid, extnamespace oid, extrelocatable bool, extversion text, extconfig _oid, \
         extcondition _text",
        |relation, seen| {
            let array = |element, items: Vec<Datum>| match items.is_empty() {
                true => Datum::Null,
                false => Datum::array(Array::from_items(element, items)),
            };
            let row = |(of, namespace): (&Extension, u32)| {
                let dumped = seen.view.dumped_relations(of);
                relation.row(&[
                    ("oid", Datum::Oid(of.oid)),
                    ("extname", Datum::text(of.name)),
                    ("extowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Extension(of.oid)))),
                    ("extnamespace", Datum::Oid(namespace)),
                    ("extrelocatable", Datum::Bool(of.is_relocatable())),
                    (
                        "extconfig",
                        array(SqlType::OID, dumped.iter().map(|(oid, _)| Datum::Oid(*oid)).collect()),
                    ),
                    (
                        "extcondition",
                        array(
                            SqlType::TEXT,
                            dumped.iter().map(|(_, rows)| Datum::text(rows.as_str())).collect(),
                        ),
                    ),
                    ("extversion", Datum::text(of.version)),
                ])
            };
            let made = EXTENSIONS.iter().filter_map(|of| Some((of, seen.view.extension_schema(of)?)));
            Ok(made.map(row).collect())
        },
    ),
    (
        12_081,
        "pg_available_extensions",
        "name name, default_version text, installed_version text, comment text",
        |relation, seen| {
            let row = |of: &Extension| {
                let is_made = seen.view.extension_schema(of).is_some();
                relation.row(&[
                    ("name", Datum::text(of.name)),
                    ("default_version", Datum::text(of.version)),
                    ("installed_version", if is_made { Datum::text(of.version) } else { Datum::Null }),
                    ("comment", Datum::text(of.description)),
                ])
            };
            Ok(EXTENSIONS.iter().map(row).collect())
        },
    ),
];
