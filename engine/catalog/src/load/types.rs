//! Loads user-defined types.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_values::{Datum, EnumLabel, EnumType, SqlError, SqlType, sqlstate};

use super::Loader;
use super::attributes::{Attributes, missing_type, type_of_width};
use crate::broken::DefinitionId;
use crate::model::{CatalogSnapshot, Change};
use crate::objects::domain::{DomainCheck, DomainInfo};
use crate::objects::stored_type::from_stored_type;
use crate::objects::types::{TypeInfo, TypeKind};
use crate::stored_expr::from_stored;
use crate::system_tables;
use crate::system_tables::SystemRow;

/// Adds the domains, composite types and range types, each after the types that it is built on.
pub(super) fn domains_and_composites(
    loader: &Loader<'_>,
    attributes: &Attributes<'_>,
    view: &mut CatalogSnapshot,
) {
    let checks = domain_checks(loader);
    let rows = loader
        .rows(&system_tables::PG_TYPE)
        .filter(|row| matches!(row.text("typtype").as_str(), "c" | "d" | "r" | "m"));
    let mut waiting: Vec<SystemRow<'_>> = rows.collect();
    waiting.sort_by_key(|row| row.oid("oid"));
    // Once a whole pass adds nothing, the remaining types get placeholders.
    let mut is_stuck = false;
    while !waiting.is_empty() {
        let before = waiting.len();
        waiting.retain(|row| {
            let (oid, namespace, name) = (row.oid("oid"), row.oid("typnamespace"), row.text("typname"));
            let (kind, failure) = match row.text("typtype").as_str() {
                "c" => {
                    let (fields, failure) = attributes.fields(oid, view);
                    (TypeKind::Composite(fields.into()), failure)
                }
                "r" | "m" => (TypeKind::Range, None),
                _ => domain(row, checks.get(&oid).cloned().unwrap_or_default(), view),
            };
            if failure.is_some() && !is_stuck {
                return true;
            }
            let schema = view.namespace_name(namespace).unwrap_or_default().to_owned();
            let info = TypeInfo { oid, namespace, schema, name, kind };
            if is_stuck {
                let cause = "its base type or a field type cannot be loaded";
                loader.fail(
                    DefinitionId::Type(oid),
                    failure.unwrap_or_else(|| SqlError::new(sqlstate::DATA_CORRUPTED, cause)),
                );
            }
            loader.apply(view, Change::PutType(Arc::new(info)));
            false
        });
        is_stuck = waiting.len() == before;
    }
}

/// Returns the user-defined enum types with their labels.
pub(super) fn enum_types(loader: &Loader<'_>, view: &CatalogSnapshot) -> Vec<TypeInfo> {
    let mut labels: HashMap<u32, Vec<EnumLabel>> = HashMap::new();
    for row in loader.rows(&system_tables::PG_ENUM) {
        let (sort_order, key) = match (row.get("enumsortorder"), row.get("enumkey")) {
            (Datum::Float4(order), Datum::Bytea(key)) => (*order, key.to_vec().into()),
            _ => continue,
        };
        let name = row.text("enumlabel").into();
        let label = EnumLabel { oid: row.oid("oid"), key, sort_order, name, of: "".into(), fresh: false };
        labels.entry(row.oid("enumtypid")).or_default().push(label);
    }
    let made = loader.rows(&system_tables::PG_TYPE).filter(|row| row.text("typtype") == "e");
    made.map(|row| {
        let (oid, namespace, name) = (row.oid("oid"), row.oid("typnamespace"), row.text("typname"));
        let schema = view.namespace_name(namespace).unwrap_or_default().to_owned();
        let labels = labels.remove(&oid).unwrap_or_default();
        let of = EnumType::new(oid, &TypeInfo::format_name(&schema, &name), labels);
        TypeInfo { oid, namespace, schema, name, kind: TypeKind::Enum(Arc::new(of)) }
    })
    .collect()
}

/// Returns the CHECK constraints of each domain, by type OID.
fn domain_checks(loader: &Loader<'_>) -> HashMap<u32, Vec<DomainCheck>> {
    let mut checks: HashMap<u32, Vec<DomainCheck>> = HashMap::new();
    for row in loader.rows(&system_tables::PG_CONSTRAINT).filter(|row| row.oid("contypid") != 0) {
        checks.entry(row.oid("contypid")).or_default().push(DomainCheck {
            oid: row.oid("oid"),
            name: row.text("conname"),
            condition: from_stored(&row.text("conbin")),
            valid: row.flag("convalidated"),
        });
    }
    checks
}

/// Loads a domain. If its base type or collation is missing, returns a placeholder and the error.
fn domain(
    row: &SystemRow<'_>,
    checks: Vec<DomainCheck>,
    view: &CatalogSnapshot,
) -> (TypeKind, Option<SqlError>) {
    let of = row.oid("typbasetype");
    let below = view.type_info(of).cloned();
    let typmod = row.number("typtypmod") as i32;
    let base = match &below {
        // For a domain over an array of a user-defined type, the stored base type OID is that of the element
        // type.
        Some(below) if row.text("typcategory") == "A" && !below.value_type().is_array() => {
            below.value_type().array()
        }
        Some(below) => Some(below.value_type()),
        None => SqlType::from_stored_oid(of).map(|ty| from_stored_type(SqlType { typmod, ..ty })),
    };
    let base = base.ok_or_else(|| missing_type(of)).and_then(|base| match row.oid("typcollation") {
        0 if below.is_some() => Ok(base),
        oid => view.apply_collation(base, oid),
    });
    let (base, failure) = match base {
        Ok(base) => (base, None),
        Err(cause) => (type_of_width(row.number("typlen")), Some(cause)),
    };
    let default = row.get("typdefault").as_str().map(from_stored);
    let domain = DomainInfo { base, below, not_null: row.flag("typnotnull"), default, checks: Vec::new() };
    (TypeKind::Domain(Arc::new(domain.with_checks(checks))), failure)
}
