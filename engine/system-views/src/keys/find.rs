//! Key lookups for system relations. Each function maps a key value to the OIDs of the catalog objects
//! (sources) whose rows may have that value.

use sextant_catalog::shown_oids::{stored_key, stored_oid};
use sextant_catalog::{
    CAST_ROUTINE_NAME, CatalogSnapshot, EXTENSIONS, Extension, Language, ObjectId, OperatorClass, PG_CATALOG,
    PG_EXTENSION, PLPGSQL, Relation, operators,
};
use sextant_expr::rel::NamePattern;
use sextant_functions::{SYSTEM_TRIGGERS, procedures};
use sextant_values::SqlType;
use sextant_values::collation::known;

use super::Found;

/// The catalog that is searched, and the values of the key's scope column if the query lists them.
pub(super) struct Finder<'a> {
    pub(super) view: &'a CatalogSnapshot,
    pub(super) scope: Option<&'a [u32]>,
}

impl Finder<'_> {
    fn relations_named(&self, name: &NamePattern) -> Vec<u32> {
        let view = self.view;
        match (name.whole(), self.scope) {
            (Some(name), Some(schemas)) => schemas
                .iter()
                .filter_map(|schema| view.find_relation(*schema, name))
                .map(Relation::oid)
                .collect(),
            (Some(name), None) => view.relations_named(name).into_iter().map(Relation::oid).collect(),
            (None, schemas) => {
                let is_in_scope = |oid: &u32| {
                    schemas.is_none_or(|schemas| {
                        view.relation(*oid).is_some_and(|one| schemas.contains(&one.name().0))
                    })
                };
                let names =
                    view.relation_names_from(&name.start).take_while(|(own, _)| own.starts_with(&name.start));
                names.filter(|(own, _)| name.matches(own)).map(|(_, oid)| oid).filter(is_in_scope).collect()
            }
        }
    }

    fn relations_in(&self, schema: u32) -> Vec<u32> {
        self.view.relations_in(schema).map(Relation::oid).collect()
    }

    /// Returns the relations and the user-defined types with a name. Both kinds can have rows in `pg_class` and in `pg_type`.
    fn relations_and_types_named(&self, name: &NamePattern) -> Vec<u32> {
        let types = match (name.whole(), self.scope) {
            (Some(name), Some(schemas)) => {
                schemas.iter().filter_map(|schema| self.view.find_type(*schema, name)).collect()
            }
            (Some(name), None) => self.view.types_named(name),
            (None, _) => self.view.types().filter(|info| name.matches(&info.name)).collect(),
        };
        types.into_iter().map(|info| info.oid).chain(self.relations_named(name)).collect()
    }

    fn relations_and_types_in(&self, schema: u32) -> Vec<u32> {
        self.view.types_in(schema).map(|info| info.oid).chain(self.relations_in(schema)).collect()
    }

    fn indexes_of(&self, table: u32) -> impl Iterator<Item = u32> {
        self.view.table(table).into_iter().flat_map(|table| &table.indexes).map(|index| index.oid)
    }

    /// Returns the relation that an object of the system catalog `class` belongs to.
    fn owner(&self, class: &str, oid: u32) -> Vec<u32> {
        let object = crate::find(None, class)
            .and_then(|class| self.view.object_by_key(stored_key((class.oid, oid, 0))));
        object.map(ObjectId::base_oid).into_iter().collect()
    }

    /// Returns the objects with this OID, in the object classes that the query's scope column allows.
    fn objects(&self, oid: u32) -> Vec<ObjectId> {
        let classes = self.scope.unwrap_or(&ObjectId::CLASSES);
        classes.iter().filter_map(|class| self.view.object_by_key(stored_key((*class, oid, 0)))).collect()
    }
}

/// Returns `None` for OID 0, which means "no object". Many rows have that value, so it cannot narrow a scan.
fn given(oid: u32) -> Option<u32> {
    (oid != 0).then_some(oid)
}

pub(super) fn schemas_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    Some(match name.whole() {
        Some(name) => finder.view.namespace(name).into_iter().collect(),
        None => finder.view.namespaces().filter(|(own, _)| name.matches(own)).map(|(_, oid)| oid).collect(),
    })
}

pub(super) fn relations_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    Some(finder.relations_named(name))
}

pub(super) fn relations_in_schemas_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    Some(schemas_named(finder, name)?.into_iter().flat_map(|schema| finder.relations_in(schema)).collect())
}

pub(super) fn classes_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    let mut sources = finder.relations_and_types_named(name);
    match name.whole() {
        Some(name) => sources.extend(crate::find(None, name).map(|relation| relation.oid)),
        None => {
            sources.extend(crate::all().filter(|one| name.matches(one.name)).map(|relation| relation.oid))
        }
    }
    Some(sources)
}

pub(super) fn classes_in_schema(finder: &Finder<'_>, schema: u32) -> Found {
    let mut sources = finder.relations_and_types_in(schema);
    if schema == PG_CATALOG {
        sources.extend(crate::all().map(|relation| relation.oid));
    }
    Some(sources)
}

pub(super) fn table_and_indexes(finder: &Finder<'_>, table: u32) -> Found {
    Some(finder.indexes_of(table).chain([given(table)?]).collect())
}

pub(super) fn indexes_of_tables_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    Some(finder.relations_named(name).into_iter().flat_map(|table| finder.indexes_of(table)).collect())
}

/// Finds the partitions or child tables of a table, or the partitions' indexes that belong to an index.
pub(super) fn children(finder: &Finder<'_>, parent: u32) -> Found {
    let tables = finder.view.child_tables_of(parent);
    Some(tables.iter().map(|table| table.oid).chain(finder.view.partition_children(parent)).collect())
}

pub(super) fn referencing_tables(finder: &Finder<'_>, table: u32) -> Found {
    Some(finder.view.referencing_foreign_keys(given(table)?).iter().map(|(table, _)| table.oid).collect())
}

/// Finds an index, which may have a constraint, and the tables whose foreign keys may use it.
pub(super) fn index_users(finder: &Finder<'_>, oid: u32) -> Found {
    let Some(Relation::Index(index)) = finder.view.relation(given(oid)?) else { return Some(Vec::new()) };
    Some([vec![oid], referencing_tables(finder, index.table)?].concat())
}

pub(super) fn constraint_owner(finder: &Finder<'_>, shown: u32) -> Found {
    let oid = stored_oid(shown);
    if finder.view.relation(oid).is_some() {
        return Some(vec![oid]);
    }
    let owner = finder.view.constraint_owner(oid).or_else(|| Some(finder.view.not_null_by_oid(shown)?.owner));
    // The constraint of a constraint trigger is stored under the trigger's OID.
    Some([Vec::from_iter(owner), trigger_owner(finder, oid)?].concat())
}

pub(super) fn constraint_owners_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    let is_in_scope = |owner: &u32| {
        let schema = finder.view.relation(*owner).map(|table| table.name().0);
        finder.scope.zip(schema).is_none_or(|(schemas, schema)| schemas.contains(&schema))
    };
    let (view, whole) = (finder.view, name.whole()?);
    let owners = [view.owners_of_constraints_named(whole), view.possible_not_null_owners(whole)];
    let owners = owners.into_iter().flatten().filter(is_in_scope);
    Some(owners.chain(finder.relations_named(name)).chain(trigger_owners_named(finder, name)?).collect())
}

pub(super) fn commented_object(_: &Finder<'_>, oid: u32) -> Found {
    Some(vec![stored_oid(oid)])
}

pub(super) fn default_owner(finder: &Finder<'_>, oid: u32) -> Found {
    Some(finder.owner("pg_attrdef", oid))
}

pub(super) fn rule_owner(finder: &Finder<'_>, oid: u32) -> Found {
    Some(finder.owner("pg_rewrite", oid))
}

pub(super) fn policy_owner(finder: &Finder<'_>, oid: u32) -> Found {
    Some(finder.view.policy(oid).map(|policy| policy.table).into_iter().collect())
}

pub(super) fn trigger_owner(finder: &Finder<'_>, oid: u32) -> Found {
    Some(finder.view.trigger_or_clone(oid).map(|trigger| trigger.relation).into_iter().collect())
}

pub(super) fn trigger_owners_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    Some(
        finder
            .view
            .triggers_named(name.whole()?)
            .iter()
            .flat_map(|trigger| finder.view.table_and_descendants(trigger.relation))
            .collect(),
    )
}

/// Finds the type or relation that defines the type `oid`. For a built-in type, also returns its element and
/// array types, whose rows may refer to it.
pub(super) fn type_definition(_: &Finder<'_>, oid: u32) -> Found {
    Some(match SqlType::from_oid(given(oid)?) {
        Some(ty) => [Some(ty), ty.element(), ty.array()].into_iter().flatten().map(|ty| ty.oid).collect(),
        None => vec![ObjectId::Type(oid).base_oid()],
    })
}

/// Finds the types whose element type is `oid`. Several built-in types can have the same one.
pub(super) fn array_types(finder: &Finder<'_>, oid: u32) -> Found {
    if SqlType::from_oid(oid).is_none() {
        return type_definition(finder, oid);
    }
    let has_it = |ty: &SqlType| ty.element().is_some_and(|element| element.oid == oid);
    Some(SqlType::all_with_extensions().map(|(ty, _)| ty).filter(has_it).map(|ty| ty.oid).collect())
}

pub(super) fn types_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    let mut sources = classes_named(finder, name)?;
    // An array type is named like its element type, with a leading underscore.
    if let Some(start) = name.start.strip_prefix('_') {
        let element = NamePattern { start: start.to_owned(), is_whole: name.is_whole, like: None };
        sources.extend(classes_named(finder, &element)?);
    }
    sources.extend(SqlType::all_with_extensions().filter(|(_, own)| name.matches(own)).map(|(ty, _)| ty.oid));
    Some(sources)
}

pub(super) fn types_in_schema(finder: &Finder<'_>, schema: u32) -> Found {
    let builtin = SqlType::all_with_extensions().map(|(ty, _)| ty.oid);
    let builtin = builtin.filter(|oid| schema == PG_CATALOG || Extension::providing_type(*oid).is_some());
    Some(builtin.chain(classes_in_schema(finder, schema)?).collect())
}

pub(super) fn collations_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    let builtin = known::by_name(name.whole()?);
    let own = finder.view.collations().filter(|made| made.name == name.start).map(|made| made.oid);
    Some(own.chain(builtin.map(|known| known.oid)).collect())
}

pub(super) fn routines_named(finder: &Finder<'_>, name: &NamePattern) -> Found {
    let mut sources: Vec<u32> =
        SYSTEM_TRIGGERS.iter().filter(|(.., own)| name.matches(own)).map(|(_, oid, _)| *oid).collect();
    if name.is_whole {
        sources.extend(procedures::named(&name.start).iter().map(|known| known.oid));
        sources.extend(finder.view.routines_named(&name.start).iter().map(|routine| routine.oid));
    } else {
        sources.extend(procedures::all().filter(|known| name.matches(&known.name)).map(|known| known.oid));
        sources.extend(
            finder.view.routines().filter(|routine| name.matches(&routine.name)).map(|routine| routine.oid),
        );
    }
    Some(sources)
}

pub(super) fn routines_in_schema(finder: &Finder<'_>, schema: u32) -> Found {
    let view = (schema != PG_CATALOG).then_some(finder.view)?;
    let mut sources: Vec<u32> = view.routines_in(schema).map(|routine| routine.oid).collect();
    for extension in EXTENSIONS.iter().filter(|extension| view.extension_schema(extension) == Some(schema)) {
        sources.extend(procedures::of_extension(extension));
    }
    Some(sources)
}

pub(super) fn casts_with_function(finder: &Finder<'_>, function: u32) -> Found {
    given(function)?;
    let made = finder.view.routines_named(CAST_ROUTINE_NAME).iter().map(|cast| cast.oid);
    Some(crate::casts::builtin_with_function(function).chain(made).collect())
}

/// Returns the extension that a built-in object belongs to. The extension's definition lists its members.
fn extension_of(object: ObjectId) -> Option<&'static Extension> {
    match object {
        ObjectId::Type(oid) => Extension::providing_type(oid),
        ObjectId::Routine(oid) => procedures::by_oid(oid)?.extension(),
        ObjectId::Language(oid) if oid == Language::PlPgSql.oid() => Some(&PLPGSQL),
        ObjectId::Operator(oid) => operators::by_oid(oid)?.extension,
        ObjectId::OperatorClass(oid) | ObjectId::OperatorFamily(oid) => OperatorClass::by_oid(oid)?.extension,
        _ => None,
    }
}

/// Finds the definitions that produce the `pg_depend` rows whose `objid` is `oid`.
pub(super) fn dependent_definitions(finder: &Finder<'_>, oid: u32) -> Found {
    // A schema has no definition of its own that could list its extension.
    let of_schema = |object| {
        finder.view.extension_of_script_member(object).filter(|_| matches!(object, ObjectId::Schema(_)))
    };
    let definition = |object: ObjectId| match extension_of(object).or_else(|| of_schema(object)) {
        Some(extension) => extension.oid,
        None if matches!(object, ObjectId::Schema(_))
            && let Some(member) = finder.view.extension_member(oid) =>
        {
            member.extension
        }
        None => finder.view.containing_definition(object).object_key().1,
    };
    Some(finder.objects(oid).into_iter().map(definition).collect())
}

/// Finds the definitions that may depend on the objects with this OID. Users of an extension's member are
/// indexed under the extension's OID.
pub(super) fn referring_definitions(finder: &Finder<'_>, oid: u32) -> Found {
    let mentioned = |object: ObjectId| {
        extension_of(object).map_or(object, |extension| ObjectId::Extension(extension.oid))
    };
    Some(finder.view.definitions_linked_to(finder.objects(oid).into_iter().map(mentioned)))
}

/// Finds the definitions that may depend on any extension. For any other `class`, returns `None`, which means
/// a full scan.
pub(super) fn extension_users(finder: &Finder<'_>, class: u32) -> Found {
    let packaged = finder.view.installed_extensions().map(|extension| extension.oid);
    let extensions =
        EXTENSIONS.iter().map(|extension| extension.oid).chain(packaged).map(ObjectId::Extension);
    (class == PG_EXTENSION).then(|| finder.view.definitions_linked_to(extensions))
}
