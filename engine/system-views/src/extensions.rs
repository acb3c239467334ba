//! The `pg_extension`, `pg_available_extensions` and `pg_available_extension_versions` relations.

use sextant_catalog::{
    CatalogSnapshot, EXTENSIONS, Extension, ExtensionControl, ObjectAddress, PG_CATALOG, PG_EXTENSION,
    PLPGSQL,
};
use sextant_values::{Array, Datum, PostgresVersion, SqlResult, SqlType};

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
        |_, seen| {
            let view = &seen.view;
            let builtin = EXTENSIONS.iter().filter_map(|of| {
                let named = (of.oid, of.name, view.extension_schema(of)?);
                Some(installed_row(
                    view,
                    named,
                    (of.is_relocatable(), of.version_in(seen.cx.ctx.reported_version())),
                    &view.dumped_relations(of),
                ))
            });
            let packaged = view.installed_extensions().map(|of| {
                installed_row(
                    view,
                    (of.oid, &of.name, of.namespace),
                    (of.is_relocatable, &of.version),
                    &of.dumped,
                )
            });
            Ok(builtin.chain(packaged).collect())
        },
    ),
    (
        12_081,
        "pg_available_extensions",
        "name name, default_version text, installed_version text, comment text",
        |_, seen| {
            let builtin = |of: &Extension| {
                let version = of.version_in(seen.cx.ctx.reported_version());
                let installed = seen.view.extension_schema(of).map(|_| version);
                [Some(of.name), Some(version), installed, Some(of.description)].map(text).to_vec()
            };
            let mut rows: Vec<Vec<Datum>> = EXTENSIONS.iter().map(builtin).collect();
            for package in seen.view.extension_packages() {
                let installed = seen.view.installed_extension_named(&package.name).map(|of| of.version);
                let ExtensionControl { default_version, comment, .. } = package.control()?;
                rows.push(
                    [Some(package.name), default_version, installed, comment]
                        .map(|value| text(value.as_deref()))
                        .to_vec(),
                );
            }
            Ok(rows)
        },
    ),
    (
        12_085,
        "pg_available_extension_versions",
        "name name, version text, installed bool, superuser bool, trusted bool, relocatable bool, schema name, \
         requires _name, comment text",
        |_, seen| available_versions(&seen.view, seen.cx.ctx.reported_version()),
    ),
];

fn text(value: Option<&str>) -> Datum {
    value.map_or(Datum::Null, Datum::text)
}

fn array(element: SqlType, items: Vec<Datum>) -> Datum {
    if items.is_empty() { Datum::Null } else { Datum::array(Array::from_items(element, items)) }
}

fn installed_row(
    view: &CatalogSnapshot,
    (oid, name, namespace): (u32, &str, u32),
    (is_relocatable, version): (bool, &str),
    dumped: &[(u32, String)],
) -> Vec<Datum> {
    vec![
        Datum::Oid(oid),
        Datum::text(name),
        Datum::Oid(view.owner_of(ObjectAddress::Extension(oid))),
        Datum::Oid(namespace),
        Datum::Bool(is_relocatable),
        Datum::text(version),
        array(SqlType::OID, dumped.iter().map(|(relation, _)| Datum::Oid(*relation)).collect()),
        array(SqlType::TEXT, dumped.iter().map(|(_, rows)| Datum::text(rows.as_str())).collect()),
    ]
}

fn available_versions(view: &CatalogSnapshot, reported: PostgresVersion) -> SqlResult<Vec<Vec<Datum>>> {
    let row =
        |(name, version): (&str, &str), [is_installed, is_trusted]: [bool; 2], control: ExtensionControl| {
            let flags = [is_installed, true, is_trusted, control.is_relocatable].map(Datum::Bool);
            let requires = array(SqlType::NAME, control.requires.into_iter().map(Datum::text).collect());
            let rest = [text(control.schema.as_deref()), requires, text(control.comment.as_deref())];
            [name, version].map(Datum::text).into_iter().chain(flags).chain(rest).collect::<Vec<Datum>>()
        };
    let mut rows = Vec::new();
    for of in EXTENSIONS {
        let control = ExtensionControl {
            comment: Some(of.description.to_owned()),
            requires: of.required().map(|required| required.name.to_owned()).collect(),
            is_relocatable: of.is_relocatable(),
            schema: (of.oid == PLPGSQL.oid).then(|| "pg_catalog".to_owned()),
            ..ExtensionControl::default()
        };
        rows.push(row(
            (of.name, of.version_in(reported)),
            [view.extension_schema(of).is_some(), of.is_trusted()],
            control,
        ));
    }
    for package in view.extension_packages() {
        let (graph, installed) = (package.versions(), view.installed_extension_named(&package.name));
        for version in graph.versions() {
            let Some(path) = graph.install_path(version) else { continue };
            // The first script decides the schema and the comment.
            let ExtensionControl { schema, comment, .. } = package.control_of(path[0])?;
            let control = ExtensionControl { schema, comment, ..package.control_of(version)? };
            let is_installed = installed.as_ref().is_some_and(|of| of.version == version);
            rows.push(row((&package.name, version), [is_installed, false], control));
        }
    }
    Ok(rows)
}
