//! The `pg_depend` catalog, which shows the dependency graph. `pg_dump` uses it to order objects.

use sextant_catalog::shown_oids::shown_key;
use sextant_catalog::{Dependency, DependencyKind, Language, ObjectId, PLPGSQL};
use sextant_values::{Datum, SqlResult};

use super::{Definition, SystemRelation, SystemScanContext, char, later_constraints};

pub(super) const ALL: &[Definition] = &[(
    2608,
    "pg_depend",
    "classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, refobjsubid int4, deptype char",
    dependencies,
)];

fn dependencies(_: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let columns = |object: ObjectId| {
        let (class, oid, part) = shown_key(object.object_key());
        [Datum::Oid(class), Datum::Oid(oid), Datum::Int4(part)]
    };
    let row = |edge: Dependency| {
        columns(edge.dependent)
            .into_iter()
            .chain(columns(edge.referenced))
            .chain([char(edge.kind.deptype())])
            .collect()
    };

    let mut edges = match seen.sources {
        Some(definitions) => seen.view.dependencies_of_definitions(definitions),
        None => seen.view.all_dependencies(),
    };
    edges.extend(later_constraints::not_null_dependencies(seen));
    // This extension has no stored definition. Tools would dump its language if that were not a member.
    if seen.sources.is_none_or(|definitions| definitions.contains(&PLPGSQL.oid)) {
        edges.push(Dependency {
            dependent: ObjectId::Language(Language::PlPgSql.oid()),
            referenced: ObjectId::Extension(PLPGSQL.oid),
            kind: DependencyKind::Extension,
        });
    }
    Ok(edges.into_iter().map(row).collect())
}
