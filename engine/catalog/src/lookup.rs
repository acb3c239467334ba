//! Catalog lookups for the `sextant_values` crate: user-defined types, and conversion between names and OIDs
//! for regclass and similar types.

mod object_names;

use std::sync::Arc;

use sextant_values::collation::known;
use sextant_values::functions::UNACCENT_DICTIONARY;
use sextant_values::textsearch::{Configuration, Dictionary};
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{
    Datum, EnumType, GrantedPrivilege, PartitionMember, RowField, RowShape, SqlError, SqlResult, SqlType,
    TypeCatalog, oids, sqlstate,
};

use super::{
    AclItem, BOOTSTRAP_SUPERUSER_OID, CatalogSnapshot, DeclaredType, Extension, PG_CATALOG, PrivilegeSet,
    Relation, RoutineInfo, TableInfo,
};
use crate::identifiers::{name_parts, quote_if_needed, unqualified_name};
use crate::{LocalName, TextSearchKind, TypeInfo, TypeKind};

/// The OID of the row type that `_pg_expandarray` returns. The type needs an OID because drivers select its
/// fields in an outer query. No relation has this OID.
pub const EXPANDARRAY_ROW_TYPE: u32 = ROW_TYPE_OID_OFFSET + 13_999;

/// The name prefix of the schemas that hold temporary tables.
pub const TEMP_SCHEMA_PREFIX: &str = "pg_temp_";

/// Resolves object names in a catalog snapshot along a search path.
#[derive(Clone, Copy)]
pub struct NameResolver<'a> {
    view: Option<&'a CatalogSnapshot>,
    path: &'a [String],
    /// The role that needs USAGE on the schema of a name, if privileges are checked.
    role: Option<u32>,
    /// The name of the session's temporary schema, if it is known.
    temporary_schema: Option<&'a str>,
    /// The name of the session's database, or an empty string without a session and for stored text.
    database: &'a str,
    /// The version that the session reports, which decides what system relations exist. The default is the volume's.
    reported_version: Option<sextant_values::PostgresVersion>,
}

impl<'a> NameResolver<'a> {
    /// Creates a resolver. Without a snapshot, it finds no objects.
    #[must_use]
    pub fn new(view: Option<&'a CatalogSnapshot>, path: &'a [String]) -> NameResolver<'a> {
        NameResolver { view, path, role: None, temporary_schema: None, database: "", reported_version: None }
    }

    /// Returns a resolver that finds the system relations of this version.
    #[must_use]
    pub fn reporting(self, version: sextant_values::PostgresVersion) -> NameResolver<'a> {
        NameResolver { reported_version: Some(version), ..self }
    }

    /// Returns a resolver that finds names only in the schemas on which `role` has USAGE.
    #[must_use]
    pub fn for_role(self, role: u32) -> NameResolver<'a> {
        NameResolver { role: Some(role), ..self }
    }

    #[must_use]
    pub fn catalog_snapshot(&self) -> Option<&'a CatalogSnapshot> {
        self.view
    }

    /// Returns a resolver for the session whose temporary schema has this name.
    #[must_use]
    pub fn with_temporary_schema(self, name: &'a str) -> NameResolver<'a> {
        NameResolver { temporary_schema: Some(name), ..self }
    }

    /// Returns a resolver for a session in the database with this name.
    #[must_use]
    pub fn in_database(self, name: &'a str) -> NameResolver<'a> {
        NameResolver { database: name, ..self }
    }

    /// Returns a resolver that accepts any database in a name. A stored definition may have the name that its database had before it
    /// was renamed or copied.
    #[must_use]
    pub fn for_stored_text(self) -> NameResolver<'a> {
        self.in_database("")
    }

    /// Returns the only database with which a name may be qualified, or `None` if any is accepted.
    pub(crate) fn database(&self) -> Option<&'a str> {
        Some(self.database).filter(|name| !name.is_empty())
    }

    /// Returns the name of the session's temporary schema. A session's search path always lists it.
    fn temporary_schema(&self) -> Option<&'a str> {
        let listed =
            || self.path.iter().map(String::as_str).find(|name| name.starts_with(TEMP_SCHEMA_PREFIX));
        self.temporary_schema.or_else(listed)
    }

    fn may_use(&self, view: &CatalogSnapshot, schema: u32) -> bool {
        self.role.is_none_or(|role| {
            view.privileges_on(role, crate::ObjectAddress::Schema(schema)).contains(PrivilegeSet::USAGE)
                || view.namespace_name(schema).is_none_or(|name| Some(name) == self.temporary_schema())
        })
    }

    /// Looks up the schema that qualifies a name, without checking privileges. `pg_temp` is the temporary schema.
    fn qualifier(&self, name: &str) -> Option<u32> {
        self.view?.namespace(if name == "pg_temp" { self.temporary_schema()? } else { name })
    }

    /// Looks up the schema that qualifies a name. Fails with 42501 if the role lacks USAGE on it.
    pub fn find_schema(&self, name: &str) -> SqlResult<Option<u32>> {
        match self.view.zip(self.qualifier(name)) {
            Some((view, schema)) if schema != PG_CATALOG && !self.may_use(view, schema) => {
                Err(view.permission_denied(crate::ObjectAddress::Schema(schema)))
            }
            found => Ok(found.map(|(_, schema)| schema)),
        }
    }

    /// Looks up a relation in the named schema, or else in pg_catalog and then along the search path. Names in SQL and
    /// names given as text both resolve here.
    pub fn lookup_relation(&self, name: LocalName<'_>) -> SqlResult<Option<&'a Relation>> {
        self.find_in_schemas(name.schema(), |view, namespace| view.find_relation(namespace, name.name()))
    }

    /// Like [`NameResolver::lookup_relation`], for a user-defined type.
    pub fn lookup_type(&self, name: LocalName<'_>) -> SqlResult<Option<&'a Arc<TypeInfo>>> {
        self.require_schema(name.schema())?;
        self.find_in_schemas(name.schema(), |view, namespace| view.find_type(namespace, name.name()))
    }

    /// Like [`TypeCatalog::object_named`], but returns `None` if the name is valid and permitted and identifies no single object.
    pub fn lookup_object(&self, ty: SqlType, text: &str) -> SqlResult<Option<u32>> {
        let is_refusal = |error: &SqlError| {
            matches!(
                error.sqlstate,
                sqlstate::SYNTAX_ERROR
                    | sqlstate::INVALID_NAME
                    | sqlstate::INSUFFICIENT_PRIVILEGE
                    | sqlstate::FEATURE_NOT_SUPPORTED
            )
        };
        match self.object_named(ty, text) {
            Err(error) if self.view.is_some() && is_refusal(&error) => Err(error),
            found => Ok(found.ok()),
        }
    }

    fn find_in_schemas<T>(
        &self,
        schema: Option<&str>,
        find: impl Fn(&'a CatalogSnapshot, u32) -> Option<T>,
    ) -> SqlResult<Option<T>> {
        let Some(view) = self.view else { return Ok(None) };
        if let Some(schema) = schema {
            return Ok(self.find_schema(schema)?.and_then(|namespace| find(view, namespace)));
        }
        let path = self.namespaces(view).filter(|namespace| *namespace != PG_CATALOG);
        Ok(std::iter::once(PG_CATALOG).chain(path).find_map(|namespace| find(view, namespace)))
    }

    /// Fails with 3F000 if a name is qualified with a schema that does not exist.
    fn require_schema(&self, schema: Option<&str>) -> SqlResult<()> {
        match schema {
            Some(schema) if self.find_schema(schema)?.is_none() => Err(no_schema(schema)),
            _ => Ok(()),
        }
    }

    /// Returns `name`, or fails with 42501 if the role may not use its schema.
    fn usable<'n>(&self, name: LocalName<'n>) -> SqlResult<LocalName<'n>> {
        name.schema().map(|schema| self.find_schema(schema)).transpose()?;
        Ok(name)
    }

    /// Returns the schemas to search. pg_catalog comes first unless the search path lists it.
    fn namespaces(&self, view: &'a CatalogSnapshot) -> impl Iterator<Item = u32> {
        let implicit = (!self.path.iter().any(|schema| schema == "pg_catalog")).then_some(PG_CATALOG);
        let path = self.path.iter().filter_map(|schema| view.namespace(schema));
        implicit.into_iter().chain(path.filter(|schema| *schema == PG_CATALOG || self.may_use(view, *schema)))
    }

    /// Returns the schemas to search for a routine or operator. A temporary one must be named with its schema.
    fn permanent_namespaces(&self, view: &'a CatalogSnapshot) -> impl Iterator<Item = u32> {
        let is_temporary = |schema: u32| {
            schema != PG_CATALOG
                && view.namespace_name(schema).is_some_and(|name| name.starts_with(TEMP_SCHEMA_PREFIX))
        };
        self.namespaces(view).filter(move |schema| !is_temporary(*schema))
    }

    /// Whether the search path includes a schema.
    pub(crate) fn searches(&self, namespace: u32) -> bool {
        self.view.is_some_and(|view| self.namespaces(view).any(|one| one == namespace))
    }

    /// Returns the quoted name, schema-qualified unless the search path finds the object.
    fn shown(
        &self,
        view: &'a CatalogSnapshot,
        (namespace, name): (u32, &str),
        has: impl Fn(u32, &str) -> bool,
    ) -> String {
        if self.finds(view, (namespace, name), has) {
            return quote_if_needed(name);
        }
        let schema = view.namespace_name(namespace).unwrap_or_default();
        format!("{}.{}", quote_if_needed(schema), quote_if_needed(name))
    }

    /// Returns the name with which to call a routine, qualified if the search path requires it.
    pub fn routine_name(&self, oid: u32) -> Option<String> {
        let view = self.view?;
        let Some(routine) = view.routine(oid) else { return self.object_name(SqlType::REGPROC, oid) };
        Some(self.shown(view, (routine.namespace, &routine.name), |n, name| {
            self.permanent_namespaces(view).any(|one| one == n)
                && view.routines_named(name).iter().any(|other| other.namespace == n)
        }))
    }

    /// Whether `namespace` is the first schema in the search path that has an object of this name.
    fn finds(
        &self,
        view: &'a CatalogSnapshot,
        (namespace, name): (u32, &str),
        has: impl Fn(u32, &str) -> bool,
    ) -> bool {
        self.namespaces(view).find(|n| has(*n, name)) == Some(namespace)
    }

    /// Returns the quoted name of an extension's schema if the search path does not find the extension's members.
    pub fn extension_qualifier(&self, extension: Option<&Extension>) -> Option<String> {
        let view = self.view?;
        let schema = view.extension_schema(extension?).filter(|own| !self.searches(*own))?;
        view.namespace_name(schema).map(quote_if_needed)
    }

    /// Returns the name of a built-in object, qualified if it belongs to an extension that the search path does not find.
    pub fn qualify_builtin(&self, extension: Option<&Extension>, name: &str) -> String {
        self.extension_qualifier(extension)
            .map_or_else(|| name.to_owned(), |schema| format!("{schema}.{name}"))
    }

    /// Qualifies the name or signature of a built-in function like [`NameResolver::qualify_builtin`].
    fn qualify_function(&self, shown: &str) -> String {
        self.qualify_builtin(shown.split('(').next().and_then(Extension::providing_all_overloads_of), shown)
    }

    /// Whether a relation is visible in the search path. Returns `None` if the OID does not exist.
    pub fn relation_is_visible(&self, oid: u32) -> Option<bool> {
        let view = self.view?;
        if view.builtin_relation_name(oid).is_some() {
            return Some(true);
        }
        // A composite type also counts as a relation, which holds its fields.
        let Some(relation) = view.relation(oid) else { return self.type_is_visible(oid) };
        Some(self.finds(view, relation.name(), |n, name| view.find_relation(n, name).is_some()))
    }

    /// Returns the OID of the text search object with this name, which may have a schema.
    pub fn lookup_text_search(&self, kind: TextSearchKind, name: LocalName<'_>) -> Option<u32> {
        let view = self.view?;
        let find = |namespace| view.find_text_search_object(kind, namespace, name.name());
        match name.schema() {
            None => self.permanent_namespaces(view).find_map(find),
            Some("pg_catalog") => find(PG_CATALOG),
            Some(schema) => find(self.qualifier(schema)?),
        }
    }

    /// Whether the search path finds a text search object. Returns `None` if the OID does not exist.
    pub fn text_search_is_visible(&self, kind: TextSearchKind, oid: u32) -> Option<bool> {
        let object = self.view?.text_search_definition(oid).filter(|one| one.kind() == kind)?;
        self.view?.text_search_schema(object)?;
        Some(self.lookup_text_search(kind, LocalName::new(None, &object.name)) == Some(oid))
    }

    /// Returns the quoted name of a text search object, schema-qualified unless the search path finds it.
    pub fn text_search_name(&self, kind: TextSearchKind, oid: u32) -> Option<String> {
        let view = self.view?;
        let object = view.text_search_definition(oid).filter(|one| one.kind() == kind)?;
        let name = quote_if_needed(&object.name);
        if self.text_search_is_visible(kind, oid).unwrap_or(true) {
            return Some(name);
        }
        Some(format!("{}.{name}", quote_if_needed(view.namespace_name(view.text_search_schema(object)?)?)))
    }

    /// Returns the parts of a collation's name, including the schema unless the search path finds the collation.
    pub(crate) fn collation_parts(&self, oid: u32) -> Option<Vec<String>> {
        let view = self.view?;
        let (namespace, name) = view.collation_name(oid)?;
        let has = |n: u32, name: &str| match n {
            PG_CATALOG => known::by_name(name).is_some_and(|found| view.follows(found.first_version())),
            n => view.find_collation(n, name).is_some(),
        };
        if self.finds(view, (namespace, &name), has) {
            return Some(vec![name]);
        }
        Some(vec![view.namespace_name(namespace)?.to_owned(), name])
    }

    /// Whether the search path finds a collation. Returns `None` if the OID does not exist.
    pub fn collation_is_visible(&self, oid: u32) -> Option<bool> {
        self.collation_parts(oid).map(|parts| parts.len() == 1)
    }

    /// Returns a collation's name quoted for SQL, schema-qualified if necessary.
    pub fn collation_display_name(&self, oid: u32) -> Option<String> {
        let parts = self.collation_parts(oid)?;
        Some(parts.iter().map(|part| quote_if_needed(part)).collect::<Vec<_>>().join("."))
    }

    /// Whether a user-defined type is visible in the search path. Returns `None` if the OID does not exist.
    pub fn type_is_visible(&self, oid: u32) -> Option<bool> {
        let view = self.view?;
        let element = oid & !ARRAY_TYPE_OID_OFFSET;
        let name = match view.type_info(element) {
            Some(info) => (info.namespace, info.name.as_str()),
            None => view.relation(element.checked_sub(ROW_TYPE_OID_OFFSET)?)?.name(),
        };
        Some(self.finds(view, name, |n, name| {
            view.find_type(n, name).is_some()
                || view.find_relation(n, name).is_some_and(|of| of.has_row_type())
        }))
    }

    fn type_name(&self, view: &'a CatalogSnapshot, ty: SqlType) -> Option<String> {
        if SqlType::from_oid(ty.oid).is_some() {
            return Some(self.qualify_builtin(Extension::providing_type(ty.oid), ty.name()));
        }
        if let Some(element) = ty.element() {
            return self.type_name(view, element).map(|name| name + "[]");
        }
        if ty.is_composite() {
            if let Some(info) = view.user_type_info(ty) {
                let name = (info.namespace, info.name.as_str());
                return Some(self.shown(view, name, |n, name| view.find_type(n, name).is_some()));
            }
            return self.object_name(SqlType::REGCLASS, ty.oid - ROW_TYPE_OID_OFFSET);
        }
        let info = view.type_info(ty.oid)?;
        let name = (info.namespace, info.name.as_str());
        Some(self.shown(view, name, |n, name| view.find_type(n, name).is_some()))
    }
}

fn is_composite(info: &TypeInfo) -> bool {
    matches!(info.kind, TypeKind::Composite(_))
}

/// Returns the fields of a table's row type.
pub fn row_shape(table: &TableInfo) -> RowShape {
    let field =
        |(_, column): (usize, &super::ColumnInfo)| RowField { name: column.name.clone(), ty: column.ty };
    RowShape {
        ty: SqlType::from_oid_unchecked(table.oid + ROW_TYPE_OID_OFFSET),
        fields: table.live_columns().map(field).collect(),
    }
}

impl TypeCatalog for NameResolver<'_> {
    fn enum_type(&self, oid: u32) -> Option<Arc<EnumType>> {
        self.view?.type_info(oid)?.enum_type().cloned()
    }

    fn row_shape(&self, oid: u32) -> Option<Arc<RowShape>> {
        if oid == EXPANDARRAY_ROW_TYPE {
            let field = |name: &str, ty| RowField { name: name.to_owned(), ty };
            let fields = vec![field("x", SqlType::INT2), field("n", SqlType::INT4)];
            return Some(Arc::new(RowShape {
                ty: SqlType::from_oid_unchecked(EXPANDARRAY_ROW_TYPE),
                fields,
            }));
        }
        let (view, ty) = (self.view?, SqlType::from_oid_unchecked(oid));
        if let Some(columns) = view.builtin_row_fields(ty).filter(|_| ty.is_composite()) {
            let fields = columns.iter().map(|(name, ty)| RowField { name: (*name).to_owned(), ty: *ty });
            return Some(Arc::new(RowShape { ty, fields: fields.collect() }));
        }
        if let Some(info) =
            view.user_type_info(SqlType::from_oid_unchecked(oid)).filter(|_| oid >= ROW_TYPE_OID_OFFSET)
        {
            return info.row_shape();
        }
        match view.relation(oid.checked_sub(ROW_TYPE_OID_OFFSET)?)? {
            Relation::Table(table) => Some(Arc::new(row_shape(table))),
            Relation::View(view) => {
                let field = |c: &super::ColumnInfo| RowField { name: c.name.clone(), ty: c.ty };
                let fields = view.columns.iter().filter(|c| !c.dropped).map(field).collect();
                Some(Arc::new(RowShape { ty: SqlType::from_oid_unchecked(oid), fields }))
            }
            _ => None,
        }
    }

    fn type_oid(&self, ty: SqlType) -> u32 {
        self.view.map_or(ty.oid, |view| view.type_oid(ty))
    }

    fn value_type(&self, oid: u32) -> SqlType {
        self.view.and_then(|view| view.user_value_type(oid)).unwrap_or(SqlType::from_oid_unchecked(oid))
    }

    fn declared_field_oids(&self, row: SqlType) -> Vec<u32> {
        let Some(view) = self.view.filter(|_| row.is_composite()) else { return Vec::new() };
        if let Some(columns) = view.builtin_row_fields(row) {
            return columns.iter().map(|(_, ty)| ty.oid).collect();
        }
        let fields = match view.user_type_info(row).map(|info| &info.kind) {
            Some(TypeKind::Composite(fields)) => fields,
            _ => view.relation(row.oid - ROW_TYPE_OID_OFFSET).map_or(&[][..], Relation::columns),
        };
        let oid =
            |field: &super::ColumnInfo| field.declared_type_oid().unwrap_or_else(|| view.type_oid(field.ty));
        fields.iter().filter(|field| !field.dropped).map(oid).collect()
    }

    fn normalize_acl_item(&self, item: &str) -> SqlResult<String> {
        let Some(view) = self.view else { return Ok(item.to_owned()) };
        let (parsed, names) = AclItem::from_text_with_names(item)?;
        let unknown =
            names.iter().find(|name| view.role_named(name).is_none() && name.parse::<u32>().is_err());
        match unknown {
            Some(name) => {
                Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist")))
            }
            None => Ok(parsed),
        }
    }

    fn partition_line(&self, oid: u32) -> Vec<u32> {
        self.view.map_or_else(Vec::new, |view| view.attached_ancestors(oid))
    }

    fn partition_key_hash(&self, table: u32, key: &[Datum], types: &[SqlType]) -> SqlResult<u64> {
        let view =
            self.view.ok_or_else(|| SqlError::unsupported("satisfies_hash_partition in this context"))?;
        view.partition_key_hash(table, key, types)
    }

    fn partition_tree(&self, oid: u32) -> Vec<PartitionMember> {
        self.view.map_or_else(Vec::new, |view| view.partition_tree(oid))
    }

    fn rights_given(&self, item: &str) -> SqlResult<Vec<GrantedPrivilege>> {
        let Some(view) = self.view else { return sextant_values::NoCatalog.rights_given(item) };
        // A client whose user name is not a role sees the bootstrap superuser under that name.
        let role = |name: &str| {
            let known = view.role_named(name).map(|role| role.oid).or_else(|| name.parse().ok());
            Some(known.unwrap_or(BOOTSTRAP_SUPERUSER_OID))
        };
        let given = AclItem::from_text(item, role).ok_or_else(|| AclItem::invalid_text(item))?;
        let one = |right: PrivilegeSet| GrantedPrivilege {
            by: given.grantor,
            to: given.grantee,
            right: right.keyword(),
            option: given.grant_options.contains(right),
        };
        Ok(given.privileges.iter().map(one).collect())
    }

    fn search_configuration(&self, oid: u32) -> Option<&Configuration> {
        self.view?.text_search.configuration(oid)
    }

    fn search_dictionary(&self, oid: u32) -> Option<Dictionary> {
        self.view?.text_search.dictionary(oid)
    }

    fn object_name(&self, ty: SqlType, oid: u32) -> Option<String> {
        let view = self.view?;
        match ty.oid {
            oids::REGCLASS => {
                if let Some(name) = view.builtin_relation_name(oid) {
                    return Some(self.qualify_builtin(Extension::providing_catalog_object(name), name));
                }
                if view.type_info(oid).is_some_and(|info| is_composite(info)) {
                    return self.type_name(view, SqlType::from_oid_unchecked(oid));
                }
                let relation = view.relation(oid)?;
                Some(self.shown(view, relation.name(), |n, name| view.find_relation(n, name).is_some()))
            }
            oids::REGTYPE => self.type_name(view, SqlType::from_oid_unchecked(oid)),
            oids::REGNAMESPACE => view.namespace_name(oid).map(quote_if_needed),
            oids::REGROLE => view.role(oid).map(|role| quote_if_needed(&role.name)),
            oids::REGCONFIG => self.text_search_name(TextSearchKind::Configuration, oid),
            oids::REGDICTIONARY => self.text_search_name(TextSearchKind::Dictionary, oid),
            oids::REGOPER | oids::REGOPERATOR => self.operator_name(view, oid, ty.oid == oids::REGOPERATOR),
            oids::REGPROC | oids::REGPROCEDURE if view.routine(oid).is_some() => {
                let routine = view.routine(oid)?;
                if ty.oid == oids::REGPROCEDURE {
                    return Some(signature(self, routine));
                }
                // An overloaded name does not identify the routine, so it is always qualified.
                match self.routine_named(view, &quote_if_needed(&routine.name), false) {
                    Ok(_) => self.routine_name(oid),
                    Err(_) => NameResolver::new(Some(view), &[]).routine_name(oid),
                }
            }
            oids::REGPROC => view.query_layer?.function_name(oid).map(|name| self.qualify_function(&name)),
            oids::REGPROCEDURE => {
                view.query_layer?.function_signature(oid).map(|name| self.qualify_function(&name))
            }
            _ => None,
        }
    }

    fn object_named(&self, ty: SqlType, name: &str) -> SqlResult<u32> {
        let Some(view) = self.view else { return sextant_values::NoCatalog.object_named(ty, name) };
        match ty.oid {
            oids::REGCLASS => self.relation_named(view, name),
            oids::REGNAMESPACE => {
                let bare = unqualified_name(name)?;
                view.namespace(&bare).ok_or_else(|| no_schema(&bare))
            }
            oids::REGROLE => {
                let bare = unqualified_name(name)?;
                view.role_named(&bare).map(|role| role.oid).ok_or_else(|| {
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role \"{bare}\" does not exist"))
                })
            }
            oids::REGTYPE => self.type_named(view, name),
            oids::REGCONFIG | oids::REGDICTIONARY => {
                let parts = name_parts(name).unwrap_or_default();
                let name = self.usable(self.local_name(&parts)?)?;
                let is_dictionary = ty.oid == oids::REGDICTIONARY;
                let kind =
                    if is_dictionary { TextSearchKind::Dictionary } else { TextSearchKind::Configuration };
                // Like the other members of extensions, the unaccent dictionary is found in any case.
                let is_unaccent = is_dictionary && name.name() == "unaccent";
                self.lookup_text_search(kind, name)
                    .or(is_unaccent.then_some(UNACCENT_DICTIONARY))
                    .ok_or_else(|| kind.undefined(&parts.join(".")))
            }
            oids::REGOPER | oids::REGOPERATOR => self.operator_named(view, name, ty.oid == oids::REGOPERATOR),
            oids::REGPROC | oids::REGPROCEDURE => {
                let signed = ty.oid == oids::REGPROCEDURE;
                let found = self.routine_named(view, name, signed)?;
                found.map_or_else(|| self.builtin_function_named(view, name, signed), Ok)
            }
            _ => sextant_values::NoCatalog.object_named(ty, name),
        }
    }
}

fn no_schema(name: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_SCHEMA, format!("schema \"{name}\" does not exist"))
}

/// Returns a routine's name and argument types in regprocedure format.
pub fn signature(names: &NameResolver<'_>, routine: &RoutineInfo) -> String {
    let shown = |of: DeclaredType| names.object_name(SqlType::REGTYPE, of.oid).unwrap_or_default();
    let args: Vec<String> = routine.inputs().map(|input| shown(input.of)).collect();
    let name = names.routine_name(routine.oid);
    format!("{}({})", name.unwrap_or_else(|| crate::quote_if_needed(&routine.name)), args.join(","))
}

/// Whether a relation is in a temporary schema, and so is visible to only one session.
pub fn is_temporary(view: &CatalogSnapshot, oid: u32) -> bool {
    let schema = view.relation(oid).and_then(|relation| view.namespace_name(relation.name().0));
    schema.is_some_and(|schema| schema.starts_with(TEMP_SCHEMA_PREFIX))
}
