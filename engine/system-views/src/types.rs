//! The catalogs of types, enum labels, ranges, operator classes and collations.

use sextant_catalog::stored_expr::to_stored;
use sextant_catalog::{AccessMethod, ObjectAddress, OperatorClass, PG_CATALOG, Relation, is_name_type, rows};
use sextant_functions::procedures::Direction;
use sextant_functions::{binder_of, procedures};
use sextant_values::collation::BUILTIN_PROVIDER_VERSION;
use sextant_values::collation::{C_COLLATION, DEFAULT_COLLATION, ICU_VERSION, known};
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Datum, SqlResult, SqlType, TypeCategory};

use super::relations::listed;
use super::type_facts::{alignment, by_value};
use super::{Definition, SystemRelation, SystemScanContext, char, extensions};

pub(super) const ALL: &[Definition] = &[
    (
        3541,
        "pg_range",
        "rngtypid oid, rngsubtype oid, rngmultitypid oid, rngcollation oid, rngsubopc oid, rngcanonical regproc, \
         rngsubdiff regproc",
        ranges,
    ),
    (
        1247,
        "pg_type",
        "oid oid, typname name, typnamespace oid, typowner oid, typlen int2, typbyval bool, typtype char, \
         typcategory char, typispreferred bool, typisdefined bool, typdelim char, typrelid oid, typsubscript regproc, \
         typelem oid, typarray oid, typinput regproc, typoutput regproc, typreceive regproc, typsend regproc, \
         typmodin regproc, typmodout regproc, typanalyze regproc, typalign char, typstorage char, typnotnull bool, \
         typbasetype oid, typtypmod int4, typndims int4, typcollation oid, typdefaultbin pg_node_tree, typdefault text, \
         typacl _aclitem",
        types,
    ),
    (3501, "pg_enum", "oid oid, enumtypid oid, enumsortorder float4, enumlabel name", labels),
    (
        2616,
        "pg_opclass",
        "oid oid, opcmethod oid, opcname name, opcnamespace oid, opcowner oid, opcfamily oid, opcintype oid, \
         opcdefault bool, opckeytype oid",
        operator_classes,
    ),
    (
        2753,
        "pg_opfamily",
        "oid oid, opfmethod oid, opfname name, opfnamespace oid, opfowner oid",
        operator_families,
    ),
    (
        3456,
        "pg_collation",
        "oid oid, collname name, collnamespace oid, collowner oid, collprovider char, collisdeterministic bool, \
         collencoding int4, collcollate text, collctype text, colliculocale text ..15, colllocale text 17.., \
         collicurules text 17.., collversion text",
        collations,
    ),
];

/// The columns of `pg_type` that name a function.
const FUNCTION_COLUMNS: [&str; 8] =
    ["typinput", "typoutput", "typreceive", "typsend", "typmodin", "typmodout", "typsubscript", "typanalyze"];

/// The `pg_type` fields that differ between kinds of types.
struct TypeDescription {
    ty: SqlType,
    name: String,
    namespace: u32,
    /// The value of `pg_type.typtype`.
    kind: &'static str,
    array: u32,
}

fn types(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = Vec::new();
    let has_io = FUNCTION_COLUMNS.iter().any(|column| seen.reads(column));
    let mut show = |shown: &TypeDescription, more: &[(&'static str, Datum)]| {
        let mut set = described(shown, has_io);
        set.extend(more.iter().cloned());
        let on =
            ObjectAddress::Type(if shown.kind == "c" { seen.view.type_oid(shown.ty) } else { shown.ty.oid });
        set.extend([("typowner", Datum::Oid(seen.view.owner_of(on))), ("typacl", seen.acl(on))]);
        set.reverse();
        rows.push(relation.row(&set));
    };
    let builtin = |oid: u32| SqlType::from_oid(oid).map(|ty| (ty, ty.catalog_name()));
    for (ty, name) in seen.select(SqlType::all_with_extensions, builtin) {
        let kind = match ty.category() {
            TypeCategory::Pseudo | TypeCategory::Unknown => "p",
            TypeCategory::Range => rows::range_kind(ty),
            _ => "b",
        };
        let array = ty.array().map_or(0, |array| array.oid);
        let Some(namespace) = extensions::type_schema(&seen.view, ty) else { continue };
        show(&TypeDescription { ty, name: name.to_owned(), namespace, kind, array }, &[]);
    }
    for info in seen.types() {
        let ty = SqlType::from_oid_unchecked(info.oid);
        let array = SqlType::from_oid_unchecked(info.oid + ARRAY_TYPE_OID_OFFSET);
        let name = |prefix: &str| format!("{prefix}{}", info.name);
        let own =
            |ty, name, kind, array| TypeDescription { ty, name, namespace: info.namespace, kind, array };
        match info.domain() {
            None if ty.is_user_range() => show(&own(ty, name(""), rows::range_kind(ty), array.oid), &[]),
            None if info.enum_type().is_none() => {
                // The OID alone would make it an enum type.
                let shown = [("oid", Datum::Oid(info.oid)), ("typrelid", Datum::Oid(info.oid))];
                show(&own(info.value_type(), name(""), "c", array.oid), &shown);
            }
            None => show(&own(ty, name(""), "e", array.oid), &[]),
            Some(domain) => {
                let base = domain.base;
                let default = domain
                    .default
                    .as_deref()
                    .map(|text| (sextant_functions::with_literal_type(&seen.view, text, base), text));
                let shown = default.as_ref().filter(|_| seen.reads("typdefault")).map(|(_, text)| {
                    binder_of(&seen.view)
                        .and_then(|binder| binder.deparse_value(seen.cx, &seen.view, text, base))
                        .unwrap_or_else(|_| (*text).to_owned())
                });
                let below = domain.below.as_ref().map_or(base.oid, |below| below.declared_oid(base));
                show(
                    &own(ty, name(""), "d", array.oid),
                    &[
                        ("typlen", Datum::Int2(base.len())),
                        ("typbyval", by_value(base)),
                        ("typalign", alignment(base)),
                        ("typcategory", char(base.category().letter())),
                        ("typbasetype", Datum::Oid(below)),
                        ("typtypmod", Datum::Int4(if domain.below.is_some() { -1 } else { base.typmod })),
                        ("typnotnull", Datum::Bool(domain.not_null)),
                        ("typcollation", collation_of(base)),
                        ("typoutput", Datum::Oid(procedures::io_function_oid(base, "b", Direction::Out))),
                        ("typsend", Datum::Oid(procedures::io_function_oid(base, "b", Direction::Send))),
                        ("typstorage", char(rows::toast_strategy(base))),
                        (
                            "typdefaultbin",
                            default.map_or(Datum::Null, |(typed, _)| Datum::text(to_stored(&typed))),
                        ),
                        ("typdefault", shown.map_or(Datum::Null, Datum::text)),
                    ],
                );
            }
        }
        let element = info.value_type();
        let aligned = alignment(element.array_of_domain().unwrap_or(array));
        show(
            &own(array, name("_"), "b", 0),
            &[("typcollation", collation_of(element)), ("typalign", aligned)],
        );
    }
    // The stored system tables are shown with PostgreSQL's definitions instead.
    let stored = seen.relations().filter(|of| match of {
        Relation::Table(table) => table.namespace != PG_CATALOG,
        other => matches!(other, Relation::View(_)),
    });
    let listed = || listed(relation.version);
    let system = seen.select(listed, |oid| listed().find(|system| system.oid == oid));
    let system = system.map(|system| (system.oid, (PG_CATALOG, system.name)));
    for (oid, (namespace, name)) in stored.map(|of| (of.oid(), of.name())).chain(system) {
        let row = SqlType::from_oid_unchecked(oid + ROW_TYPE_OID_OFFSET);
        let array = row.array().map_or(0, |array| array.oid);
        let own = |ty, name, kind, array| TypeDescription { ty, name, namespace, kind, array };
        show(&own(row, name.to_owned(), "c", array), &[("typrelid", Datum::Oid(oid))]);
        show(&own(SqlType::from_oid_unchecked(array), format!("_{name}"), "b", 0), &[]);
    }
    Ok(rows)
}

/// Returns the columns that all kinds of types have. The I/O functions are looked up only if `has_io` is set.
fn described(shown: &TypeDescription, has_io: bool) -> Vec<(&'static str, Datum)> {
    let ty = shown.ty;
    let io = |direction| {
        Datum::Oid(if has_io { procedures::io_function_oid(ty, shown.kind, direction) } else { 0 })
    };
    vec![
        ("oid", Datum::Oid(ty.oid)),
        ("typname", Datum::text(shown.name.as_str())),
        ("typnamespace", Datum::Oid(shown.namespace)),
        ("typlen", Datum::Int2(ty.len())),
        ("typbyval", by_value(ty)),
        ("typtype", char(shown.kind)),
        ("typcategory", char(ty.category().letter())),
        ("typispreferred", Datum::Bool(ty.is_preferred())),
        ("typisdefined", Datum::Bool(true)),
        ("typdelim", Datum::text(ty.element().unwrap_or(ty).array_delimiter().to_string())),
        ("typelem", Datum::Oid(ty.element().map_or(0, |element| element.oid))),
        ("typarray", Datum::Oid(shown.array)),
        ("typinput", io(Direction::In)),
        ("typoutput", io(Direction::Out)),
        ("typreceive", io(Direction::Receive)),
        ("typsend", io(Direction::Send)),
        ("typmodin", io(Direction::ModifierIn)),
        ("typmodout", io(Direction::ModifierOut)),
        ("typsubscript", io(Direction::Subscript)),
        ("typanalyze", io(Direction::Analyze)),
        ("typalign", alignment(ty)),
        ("typstorage", char(if shown.kind == "c" { "x" } else { rows::toast_strategy(ty) })),
        ("typtypmod", Datum::Int4(-1)),
        ("typcollation", collation_of(ty)),
    ]
}

fn labels(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let of_types = seen.types().filter(|info| info.domain().is_none());
    let all = of_types.filter_map(|info| info.enum_type().map(|of| (info.oid, of)));
    let row = |oid: u32, label: &sextant_values::EnumLabel| {
        relation.row(&[
            ("oid", Datum::Oid(label.oid)),
            ("enumtypid", Datum::Oid(oid)),
            ("enumsortorder", Datum::Float4(label.sort_order)),
            ("enumlabel", Datum::text(&*label.name)),
        ])
    };
    Ok(all.flat_map(|(oid, of)| of.labels().iter().map(move |label| row(oid, label))).collect())
}

fn operator_classes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |class: &OperatorClass| {
        Some(relation.row(&[
            ("oid", Datum::Oid(class.oid)),
            ("opcmethod", Datum::Oid(class.access_method.oid())),
            ("opcname", Datum::text(class.name)),
            ("opcnamespace", Datum::Oid(seen.view.builtin_schema(class.extension)?)),
            ("opcowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
            ("opcfamily", Datum::Oid(class.family_oid())),
            ("opcintype", Datum::Oid(class.input_type.oid)),
            ("opcdefault", Datum::Bool(class.is_default)),
        ]))
    };
    Ok(seen.select(OperatorClass::all, OperatorClass::by_oid).filter_map(row).collect())
}

fn operator_families(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |class: &OperatorClass| {
        Some(relation.row(&[
            ("oid", Datum::Oid(class.oid)),
            ("opfmethod", Datum::Oid(class.access_method.oid())),
            ("opfname", Datum::text(class.family_name())),
            ("opfnamespace", Datum::Oid(seen.view.builtin_schema(class.extension)?)),
            ("opfowner", Datum::Oid(rows::BOOTSTRAP_OWNER)),
        ]))
    };
    Ok(OperatorClass::all().iter().filter(|class| class.family_oid() == class.oid).filter_map(row).collect())
}

fn collations(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut rows = seen.builtin_rows(|relation| {
        let row = |known: &known::BuiltinCollation| {
            let name = (known.oid, PG_CATALOG, known.name.as_str());
            collation_row(
                relation,
                name,
                rows::BOOTSTRAP_OWNER,
                (known.locale, known.locale.map(|_| ICU_VERSION)),
                true,
            )
        };
        known::all().map(row).collect()
    });
    let is_later = |oid| known::by_oid(oid).is_some_and(|found| !seen.view.follows(found.first_version()));
    if !seen.view.follows(sextant_values::PostgresVersion::LATEST) {
        rows.retain(|row| !matches!(row[0], Datum::Oid(oid @ ..known::FIRST_ICU) if is_later(oid)));
    }
    rows.extend(seen.select(|| seen.view.collations(), |oid| seen.view.user_collation(oid)).map(|made| {
        let (name, owner) = (
            (made.oid, made.namespace_oid, made.name.as_str()),
            seen.view.owner_of(ObjectAddress::Collation(made.oid)),
        );
        collation_row(
            relation,
            name,
            owner,
            (made.icu_locale.as_deref(), made.version.as_deref()),
            made.is_deterministic,
        )
    }));
    Ok(rows)
}

fn collation_row(
    relation: &SystemRelation,
    (oid, namespace, name): (u32, u32, &str),
    owner: u32,
    (locale, version): (Option<&str>, Option<&str>),
    deterministic: bool,
) -> Vec<Datum> {
    let text = |text: Option<&str>| text.map_or(Datum::Null, Datum::text);
    let is_default = oid == DEFAULT_COLLATION;
    let builtin = match (oid, locale, version) {
        (known::PG_UNICODE_FAST, ..) => Some("PG_UNICODE_FAST"),
        (known::PG_C_UTF8, ..) | (_, None, Some(BUILTIN_PROVIDER_VERSION)) => Some("C.UTF-8"),
        _ => None,
    };
    let (locale, version) = (locale.or(builtin), version.or(builtin.and(Some(BUILTIN_PROVIDER_VERSION))));
    let by_bytes = (locale.is_none() && !is_default).then_some(if name == "POSIX" { "POSIX" } else { "C" });
    let provider = match locale {
        _ if is_default => "d",
        Some(_) if builtin.is_some() => "b",
        Some(_) => "i",
        None => "c",
    };
    relation.row(&[
        ("oid", Datum::Oid(oid)),
        ("collname", Datum::text(name)),
        ("collnamespace", Datum::Oid(namespace)),
        ("collowner", Datum::Oid(owner)),
        ("collprovider", char(provider)),
        ("collisdeterministic", Datum::Bool(deterministic)),
        ("collencoding", Datum::Int4(if matches!(oid, 952 | 953) || builtin.is_some() { 6 } else { -1 })),
        ("collcollate", text(by_bytes)),
        ("collctype", text(by_bytes)),
        ("colliculocale", text(locale)),
        ("colllocale", text(locale)),
        ("collversion", text(version)),
    ])
}

/// Returns the OID of a type's collation as the catalogs show it, or 0 if the type is not collatable.
pub(super) fn collation_of(ty: SqlType) -> Datum {
    let oid = match ty.collation.oid {
        _ if !ty.is_collatable() => 0,
        0 if is_name_type(ty) => C_COLLATION,
        0 => DEFAULT_COLLATION,
        oid => oid,
    };
    Datum::Oid(oid)
}

/// Computes `pg_range`: each range type with its subtype and multirange type.
fn ranges(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let all = SqlType::all()
        .map(|(ty, _)| ty)
        .chain(seen.view.types().map(|info| SqlType::from_oid_unchecked(info.oid)));
    let families = all.filter(|ty| ty.range_element().is_some()).filter_map(SqlType::range_family);
    let row = |(range, multirange, subtype): (SqlType, SqlType, SqlType)| {
        let class = OperatorClass::default_for(AccessMethod::Btree, subtype);
        // Ranges compare strings by their bytes.
        let is_c = subtype.is_collatable() && !seen.view.default_collation().order.is_byte_order();
        let named = seen.view.property(range.oid, 0, sextant_catalog::Property::RangeCollation);
        let collation = named.and_then(sextant_values::collation::known::by_name).map(|known| known.oid);
        let collation = collation.or(is_c.then_some(C_COLLATION));
        relation.row(&[
            ("rngtypid", Datum::Oid(range.oid)),
            ("rngsubtype", Datum::Oid(subtype.oid)),
            ("rngmultitypid", Datum::Oid(multirange.oid)),
            ("rngcollation", collation.map_or_else(|| collation_of(subtype), Datum::Oid)),
            ("rngsubopc", Datum::Oid(class.map_or(0, |class| class.oid))),
        ])
    };
    Ok(families.map(row).collect())
}
