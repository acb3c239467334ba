//! The system catalogs for the comments on objects.

use std::sync::Arc;

use sextant_catalog::shown_oids::shown_key;
use sextant_catalog::{
    EXTENSIONS, ObjectAddress, ObjectKey, PG_EXTENSION, PUBLIC_NAMESPACE, is_shared_class,
};
use sextant_functions::PUBLIC_SCHEMA_COMMENT;
use sextant_values::{Datum, SqlResult};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (2609, "pg_description", "objoid oid, classoid oid, objsubid int4, description text", comments),
    (2396, "pg_shdescription", "objoid oid, classoid oid, description text", |relation, seen| {
        let shared = seen.comments().filter(|(place, _)| is_shared_class(place.0));
        Ok(shared.map(|comment| commented(relation, comment)).collect())
    }),
];

/// The OID of `pg_proc`, followed by those of the other catalogs whose objects are stored as routines.
const ROUTINES: u32 = 1255;
const CASTS: u32 = 2605;
const OPERATORS: u32 = 2617;
const RULES: u32 = 2618;

fn commented(
    relation: &SystemRelation,
    ((class, object, part), text): (&ObjectKey, &Arc<str>),
) -> Vec<Datum> {
    relation.row(&[
        ("objoid", Datum::Oid(*object)),
        ("classoid", Datum::Oid(*class)),
        ("objsubid", Datum::Int4(*part)),
        ("description", Datum::text(&**text)),
    ])
}

fn comments(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let table_of = |oid: u32| match seen.view.routine(oid).map(|routine| routine.prokind()) {
        Some("o") => OPERATORS,
        Some("c") => CASTS,
        Some("r") => RULES,
        _ => ROUTINES,
    };
    let row = |((class, oid, part), text): (&ObjectKey, &Arc<str>)| {
        let class = if *class == ROUTINES { table_of(*oid) } else { *class };
        commented(relation, (&shown_key((class, *oid, *part)), text))
    };
    let own = seen.comments().filter(|(place, _)| !is_shared_class(place.0));
    let mut rows: Vec<Vec<Datum>> = own.map(row).collect();
    let public: (ObjectKey, Arc<str>) =
        (ObjectAddress::Schema(PUBLIC_NAMESPACE).object_key(), PUBLIC_SCHEMA_COMMENT.into());
    if seen.view.namespace_name(PUBLIC_NAMESPACE).is_some() && seen.view.comment(public.0).is_none() {
        rows.push(row((&public.0, &public.1)));
    }
    for extension in seen.view.installed_extensions().filter(|extension| !extension.comment.is_empty()) {
        rows.push(row((&(PG_EXTENSION, extension.oid, 0), &extension.comment.into())));
    }
    for extension in EXTENSIONS {
        rows.extend(
            seen.view
                .extension_comment(extension)
                .map(|text| row((&(PG_EXTENSION, extension.oid, 0), &text.into()))),
        );
    }
    Ok(rows)
}
