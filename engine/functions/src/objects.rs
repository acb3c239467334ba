//! `pg_describe_object` and `pg_identify_object`, which name the objects that `pg_depend` lists.

use std::sync::Arc;

use sextant_catalog::shown_oids::stored_key;
use sextant_catalog::{CatalogSnapshot, Language, ObjectAddress, ObjectIdentity, ObjectKey, quote_if_needed};
use sextant_expr::{EvalCx, Expr};
use sextant_resources::Lazy;
use sextant_values::{Datum, Record, RowField, RowShape, SqlResult, SqlType, function};

use super::SessionFunction;

static IDENTITY_SHAPE: Lazy<Arc<RowShape>> = Lazy::new(|| {
    let field = |name: &str| RowField { name: name.to_owned(), ty: SqlType::TEXT };
    Arc::new(RowShape {
        ty: SqlType::RECORD,
        fields: ["type", "schema", "name", "identity"].map(field).into(),
    })
});

/// Returns the OUT parameters of a call of a built-in function that returns a single record.
pub fn out_parameters(expr: &Expr) -> Option<Arc<RowShape>> {
    let Expr::Call(call) = expr else { return None };
    match call.function.name {
        "pg_identify_object" => Some(IDENTITY_SHAPE.clone()),
        "pg_input_error_info" => Some(super::input::ERROR_SHAPE.clone()),
        _ => None,
    }
}

fn key(args: &[Datum]) -> ObjectKey {
    let number = |n: usize| args[n].as_i64().unwrap_or_default();
    stored_key((number(0) as u32, number(1) as u32, number(2) as i32))
}

/// Returns the kind and name of a role, database or language. These are outside the dependency graph.
fn global_object(catalog: &CatalogSnapshot, key: ObjectKey) -> Option<(&'static str, &str)> {
    let oid = key.1;
    match key {
        _ if key == ObjectAddress::Role(oid).object_key() => Some(("role", &catalog.role(oid)?.name)),
        _ if key == ObjectAddress::Database(oid).object_key() => {
            Some(("database", &catalog.database(oid)?.name))
        }
        _ if key == ObjectAddress::Language(oid).object_key() => {
            Some(("language", Language::from_oid(oid)?.name()))
        }
        _ => None,
    }
}

fn describe(cx: &EvalCx<'_>, args: &[Datum]) -> SqlResult<Datum> {
    let catalog = cx.catalog_snapshot()?;
    let text = match catalog.object_by_key(key(args)) {
        Some(object) => catalog.describe_object(object, &cx.name_resolver),
        None => global_object(&catalog, key(args)).map(|(kind, name)| format!("{kind} {name}")),
    };
    Ok(text.map_or(Datum::Null, Datum::text))
}

fn identify(cx: &EvalCx<'_>, args: &[Datum]) -> SqlResult<Datum> {
    let catalog = cx.catalog_snapshot()?;
    let found = match catalog.object_by_key(key(args)) {
        Some(object) => catalog.identify_object(object),
        None => global_object(&catalog, key(args)).map(|(kind, name)| {
            let name = quote_if_needed(name);
            ObjectIdentity {
                object_type: kind.to_owned(),
                schema: None,
                name: Some(name.clone()),
                identity: name,
            }
        }),
    };
    let texts = found
        .map(|one| [Some(one.object_type), one.schema, one.name, Some(one.identity)])
        .unwrap_or_default();
    let values = texts.map(|text| text.map_or(Datum::Null, Datum::text)).into();
    Ok(Datum::Record(Arc::new(Record { shape: IDENTITY_SHAPE.clone(), values })))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_describe_object", [OID, OID, INT4] -> TEXT, describe),
    function!(stable "pg_identify_object", [OID, OID, INT4] -> RECORD, identify),
];
