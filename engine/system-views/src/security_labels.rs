//! The system catalogs for security labels. Only columns have them, and `anon` is the only provider.

use sextant_catalog::{ObjectAddress, TableInfo, quote_if_needed};
use sextant_values::{Datum, SqlResult};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        3596,
        "pg_seclabel",
        "objoid oid, classoid oid, objsubid int4, provider text, label text",
        |relation, seen| {
            Ok(seen.view.security_labels().map(|label| relation.row(&stored_columns(label))).collect())
        },
    ),
    (
        12_099,
        "pg_seclabels",
        "objoid oid, classoid oid, objsubid int4, objtype text, objnamespace oid, objname text, provider text, label text",
        named_labels,
    ),
];

fn stored_columns((table, n, label): (&TableInfo, usize, &str)) -> Vec<(&'static str, Datum)> {
    let (class, oid, number) = ObjectAddress::Relation(table.oid, n as i32 + 1).object_key();
    vec![
        ("objoid", Datum::Oid(oid)),
        ("classoid", Datum::Oid(class)),
        ("objsubid", Datum::Int4(number)),
        ("provider", Datum::text("anon")),
        ("label", Datum::text(label)),
    ]
}

fn named_labels(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |(table, n, label): (&TableInfo, usize, &str)| {
        let is_visible = seen.cx.name_resolver.relation_is_visible(table.oid) == Some(true);
        let schema = seen.view.namespace_name(table.namespace).filter(|_| !is_visible);
        let schema = schema.map(|schema| format!("{}.", quote_if_needed(schema))).unwrap_or_default();
        let name = format!("{schema}{}.{}", quote_if_needed(&table.name), table.columns.get(n)?.name);
        let mut columns = stored_columns((table, n, label));
        columns.extend([
            ("objtype", Datum::text("column")),
            ("objnamespace", Datum::Oid(table.namespace)),
            ("objname", Datum::text(name)),
        ]);
        Some(relation.row(&columns))
    };
    Ok(seen.view.security_labels().filter_map(row).collect())
}
