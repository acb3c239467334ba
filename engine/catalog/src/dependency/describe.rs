//! Names an object as PostgreSQL does: for people (`pg_describe_object` and messages), and for programs (`pg_identify_object`).

use sextant_values::{SqlType, TypeCatalog};

use super::ObjectId;
use crate::{
    CatalogSnapshot, ColumnInfo, Language, NameResolver, ObjectAddress, OperatorClass, PG_CATALOG, Relation,
    TypeKind, quote_if_needed,
};

/// The result of `pg_identify_object`. All names are quoted for SQL.
#[derive(Debug, Clone)]
pub struct ObjectIdentity {
    /// The kind of object, such as `table column`.
    pub object_type: String,
    pub schema: Option<String>,
    /// The name, if it identifies the object within its schema.
    pub name: Option<String>,
    /// The complete name, which does not depend on the search path.
    pub identity: String,
}

/// Returns the kind and the name of an operator class or family, and the class that has its OID.
fn class_or_family(object: ObjectId) -> Option<(&'static str, String, &'static OperatorClass)> {
    let class = OperatorClass::by_oid(object.base_oid())?;
    match object {
        ObjectId::OperatorClass(_) => Some(("operator class", class.name.to_owned(), class)),
        _ => (class.family_oid() == class.oid).then(|| ("operator family", class.family_name(), class)),
    }
}

impl CatalogSnapshot {
    /// Describes an object, as in `column a of table t`. Returns `None` if it does not exist.
    pub fn describe_object(&self, object: ObjectId, names: &NameResolver<'_>) -> Option<String> {
        let relation = |oid| self.describe_object(ObjectId::Relation(oid), names);
        let type_name = |oid| names.object_name(SqlType::REGTYPE, oid);
        Some(match object {
            ObjectId::Relation(oid) => {
                let name = names.object_name(SqlType::REGCLASS, oid).or_else(|| type_name(oid))?;
                format!("{} {name}", self.relation_kind_and_name(oid)?.0)
            }
            ObjectId::Column(oid, n) => {
                format!("column {} of {}", self.column_at(oid, n)?.name, relation(oid)?)
            }
            ObjectId::Default(oid, n) => {
                format!("default value for {}", self.describe_object(ObjectId::Column(oid, n), names)?)
            }
            ObjectId::Constraint(owner, oid) if self.table(owner).is_none() => {
                format!("constraint {}", self.constraint_name(owner, oid)?)
            }
            ObjectId::Constraint(owner, _)
            | ObjectId::Trigger(owner, _)
            | ObjectId::Policy(owner, _)
            | ObjectId::Rule(owner, _) => {
                let (kind, name) = self.kind_and_own_name(object)?;
                format!("{kind} {name} on {}", relation(owner)?)
            }
            ObjectId::Statistics(table, oid) => {
                let (namespace, name, ..) = self.stored_statistics_object(table, oid)?;
                let shown = match names.searches(namespace) {
                    true => quote_if_needed(&name),
                    false => self.qualified_name((namespace, &name)),
                };
                format!("statistics object {shown}")
            }
            ObjectId::Type(oid) => format!("type {}", type_name(oid)?),
            ObjectId::Routine(oid) => format!("function {}", names.object_name(SqlType::REGPROCEDURE, oid)?),
            ObjectId::Operator(oid) => format!("operator {}", names.object_name(SqlType::REGOPERATOR, oid)?),
            ObjectId::Cast(oid) => {
                let [from, to] = self.routine(oid)?.input_oids()[..] else { return None };
                format!("cast from {} to {}", type_name(from)?, type_name(to)?)
            }
            ObjectId::OperatorClass(_) | ObjectId::OperatorFamily(_) => {
                let (kind, name, class) = class_or_family(object)?;
                let name = names.qualify_builtin(class.extension, &name);
                format!("{kind} {name} for access method {}", class.access_method.name())
            }
            ObjectId::PublishedTable(..) | ObjectId::PublishedSchema(_) => {
                let (member, publication) = self.publication_member(object)?;
                format!(
                    "publication of {} in publication {publication}",
                    self.describe_object(member, names)?
                )
            }
            ObjectId::TextSearch(kind, oid) => {
                format!("{} {}", kind.name(), names.text_search_name(kind, oid)?)
            }
            ObjectId::Collation(oid) => format!("collation {}", names.collation_display_name(oid)?),
            ObjectId::Schema(_)
            | ObjectId::Extension(_)
            | ObjectId::Language(_)
            | ObjectId::EventTrigger(_)
            | ObjectId::Publication(_)
            | ObjectId::Foreign(..)
            | ObjectId::Subscription(_) => {
                let (kind, name) = self.kind_and_own_name(object)?;
                format!("{kind} {name}")
            }
        })
    }

    /// Identifies an object independently of the search path. Returns `None` if it does not exist.
    pub fn identify_object(&self, object: ObjectId) -> Option<ObjectIdentity> {
        let names = NameResolver::new(Some(self), &[]);
        let schema = |namespace| self.namespace_name(namespace).map(quote_if_needed);
        let named = |kind: &str, (namespace, name): (u32, &str)| ObjectIdentity {
            object_type: kind.to_owned(),
            schema: schema(namespace),
            name: Some(quote_if_needed(name)),
            identity: self.qualified_name((namespace, name)),
        };
        let unnamed = |kind: &str, schema, identity| ObjectIdentity {
            object_type: kind.to_owned(),
            schema,
            name: None,
            identity,
        };
        let type_name = |oid| Some(self.identify_object(ObjectId::Type(oid))?.identity);
        Some(match object {
            ObjectId::Relation(oid) => {
                let (kind, name) = self.relation_kind_and_name(oid)?;
                named(kind, name)
            }
            ObjectId::Column(oid, n) => {
                let whole = self.identify_object(ObjectId::Relation(oid))?;
                let identity =
                    format!("{}.{}", whole.identity, quote_if_needed(&self.column_at(oid, n)?.name));
                ObjectIdentity { object_type: format!("{} column", whole.object_type), identity, ..whole }
            }
            ObjectId::Default(oid, n) => unnamed(
                "default value",
                None,
                format!("for {}", self.identify_object(ObjectId::Column(oid, n))?.identity),
            ),
            ObjectId::Constraint(owner, oid) => {
                let (kind, owner_id) = match self.table(owner) {
                    Some(_) => ("table constraint", ObjectId::Relation(owner)),
                    None => ("domain constraint", ObjectId::Type(owner)),
                };
                let (name, owner) =
                    (quote_if_needed(&self.constraint_name(owner, oid)?), self.identify_object(owner_id)?);
                unnamed(kind, owner.schema, format!("{name} on {}", owner.identity))
            }
            ObjectId::Trigger(owner, _) | ObjectId::Policy(owner, _) | ObjectId::Rule(owner, _) => {
                let ((kind, name), owner) =
                    (self.kind_and_own_name(object)?, self.identify_object(ObjectId::Relation(owner))?);
                unnamed(kind, None, format!("{} on {}", quote_if_needed(&name), owner.identity))
            }
            ObjectId::Statistics(table, oid) => {
                let (namespace, name, ..) = self.stored_statistics_object(table, oid)?;
                named("statistics object", (namespace, &name))
            }
            ObjectId::Type(oid) => {
                let (ty, shown) =
                    (SqlType::from_oid_unchecked(oid), names.object_name(SqlType::REGTYPE, oid)?);
                if SqlType::from_oid(oid).is_some() {
                    // The types of the SQL standard have their own syntax, and are never qualified.
                    let element = ty.element().unwrap_or(ty);
                    let is_standard = element.name() != element.catalog_name()
                        || matches!(element.name(), "bit" | "interval" | "numeric");
                    let identity = if is_standard { shown } else { format!("pg_catalog.{shown}") };
                    return Some(ObjectIdentity {
                        identity,
                        ..named("type", (PG_CATALOG, ty.catalog_name()))
                    });
                }
                let base = object.base_oid();
                let own = self.type_info(base).map(|info| (info.namespace, info.name.as_str()));
                let (namespace, name) = own.or_else(|| self.relation(base).map(Relation::name))?;
                let name = if ty.is_array() { format!("_{name}") } else { name.to_owned() };
                ObjectIdentity { identity: shown, ..named("type", (namespace, &name)) }
            }
            ObjectId::Routine(oid) | ObjectId::Operator(oid) => {
                let Some(routine) = self.routine(oid) else {
                    let (kind, ty) = match object {
                        ObjectId::Operator(_) => ("operator", SqlType::REGOPERATOR),
                        _ => ("function", SqlType::REGPROCEDURE),
                    };
                    return Some(unnamed(
                        kind,
                        schema(PG_CATALOG),
                        format!("pg_catalog.{}", names.object_name(ty, oid)?),
                    ));
                };
                let mut types: Vec<String> =
                    routine.input_oids().into_iter().map(type_name).collect::<Option<_>>()?;
                let name = if routine.operator().is_some() {
                    routine.name.clone()
                } else {
                    quote_if_needed(&routine.name)
                };
                if routine.operator().is_some() && types.len() == 1 {
                    types.insert(0, "NONE".to_owned());
                }
                let identity = format!("{}.{name}({})", schema(routine.namespace)?, types.join(","));
                unnamed(routine.kind_name(), schema(routine.namespace), identity)
            }
            ObjectId::Cast(oid) => {
                let [from, to] = self.routine(oid)?.input_oids()[..] else { return None };
                unnamed("cast", None, format!("({} AS {})", type_name(from)?, type_name(to)?))
            }
            ObjectId::Foreign(kind @ crate::ForeignKind::UserMapping, oid) => unnamed(
                kind.name(),
                None,
                self.foreign_object_name(kind, oid)?.strip_prefix("for ")?.to_owned(),
            ),
            ObjectId::OperatorClass(_) | ObjectId::OperatorFamily(_) => {
                let (kind, name, class) = class_or_family(object)?;
                let own = named(kind, (self.builtin_schema(class.extension)?, &name));
                ObjectIdentity {
                    identity: format!("{} USING {}", own.identity, class.access_method.name()),
                    ..own
                }
            }
            ObjectId::PublishedTable(..) | ObjectId::PublishedSchema(_) => {
                let (member, publication) = self.publication_member(object)?;
                let kind = if matches!(member, ObjectId::Schema(_)) {
                    "publication namespace"
                } else {
                    "publication relation"
                };
                unnamed(
                    kind,
                    None,
                    format!("{} in publication {publication}", self.identify_object(member)?.identity),
                )
            }
            ObjectId::Collation(oid) => {
                let (namespace, name) = self.collation_name(oid)?;
                named("collation", (namespace, &name))
            }
            ObjectId::TextSearch(kind, oid) => {
                let one = self.text_search_object(oid).filter(|one| one.kind() == kind)?;
                named(kind.name(), (one.namespace, &one.name))
            }
            ObjectId::Schema(_)
            | ObjectId::Extension(_)
            | ObjectId::Language(_)
            | ObjectId::EventTrigger(_)
            | ObjectId::Publication(_)
            | ObjectId::Foreign(..)
            | ObjectId::Subscription(_) => {
                let (kind, name) = self.kind_and_own_name(object)?;
                ObjectIdentity {
                    name: Some(quote_if_needed(&name)),
                    ..unnamed(kind, None, quote_if_needed(&name))
                }
            }
        })
    }

    /// Returns the unquoted names that lead to a part of a relation or domain, a statistics object, a collation or an extension.
    pub(crate) fn address_names(&self, object: ObjectId) -> Option<Vec<String>> {
        let within = |(schema, name): (u32, &str)| {
            Some(vec![self.namespace_name(schema)?.to_owned(), name.to_owned()])
        };
        let own = match object {
            ObjectId::Statistics(table, oid) => {
                let (schema, name, ..) = self.stored_statistics_object(table, oid)?;
                return within((schema, &name));
            }
            ObjectId::Collation(oid) => {
                return self.collation_name(oid).and_then(|(schema, name)| within((schema, &name)));
            }
            ObjectId::TextSearch(_, oid) => {
                return self.text_search_object(oid).and_then(|one| within((one.namespace, &one.name)));
            }
            ObjectId::Extension(_)
            | ObjectId::Language(_)
            | ObjectId::Publication(_)
            | ObjectId::Foreign(..) => {
                return Some(vec![self.kind_and_own_name(object)?.1]);
            }
            ObjectId::Default(oid, n) => self.column_at(oid, n)?.name.clone(),
            _ => self.kind_and_own_name(object)?.1,
        };
        let domain = || self.type_info(object.base_oid()).map(|info| (info.namespace, info.name.as_str()));
        let mut names = within(self.relation(object.base_oid()).map(Relation::name).or_else(domain)?)?;
        names.push(own);
        Some(names)
    }

    /// Returns the table or schema that an entry of a publication lists, and the publication's name.
    fn publication_member(&self, entry: ObjectId) -> Option<(ObjectId, String)> {
        let (member, publication) = match entry {
            ObjectId::PublishedTable(table, oid) => {
                (ObjectId::Relation(table), self.published_table(table, oid)?.publication)
            }
            _ => self
                .published_schema(entry.base_oid())
                .map(|one| (ObjectId::Schema(one.schema), one.publication))?,
        };
        Some((member, self.publication(publication)?.name))
    }

    /// Returns the kind and the unquoted name of an object that is in no schema.
    fn kind_and_own_name(&self, object: ObjectId) -> Option<(&'static str, String)> {
        let (kind, name) = match object {
            ObjectId::Schema(oid) => ("schema", self.namespace_name(oid)?),
            ObjectId::Constraint(owner, oid) => {
                return Some(("constraint", self.constraint_name(owner, oid)?));
            }
            ObjectId::Trigger(_, oid) => {
                let stored = self.trigger_clone_origin(oid).map(|(stored, _)| stored);
                ("trigger", &*stored.or_else(|| self.trigger(oid))?.name)
            }
            ObjectId::Policy(owner, oid) => {
                ("policy", &*self.policies_on(owner).iter().find(|one| one.oid == oid)?.name)
            }
            ObjectId::Rule(owner, oid) if owner == oid => {
                ("rule", self.relation(oid)?.view_definition().map(|_| "_RETURN")?)
            }
            ObjectId::Rule(_, oid) => ("rule", self.routine(oid)?.rule_name()),
            ObjectId::Language(oid) => ("language", Language::from_oid(oid)?.name()),
            ObjectId::Extension(oid) => return Some(("extension", self.extension_name(oid)?)),
            ObjectId::Foreign(kind, oid) => return Some((kind.name(), self.foreign_object_name(kind, oid)?)),
            ObjectId::Publication(oid) => return Some(("publication", self.publication(oid)?.name)),
            ObjectId::Subscription(oid) => return Some(("subscription", self.subscription(oid)?.name)),
            ObjectId::EventTrigger(oid) => {
                return Some((
                    "event trigger",
                    self.event_triggers().into_iter().find(|one| one.oid == oid)?.name,
                ));
            }
            _ => return None,
        };
        Some((kind, name.to_owned()))
    }

    /// Returns the kind, schema OID and name of a stored or computed relation, or of a composite type's relation.
    fn relation_kind_and_name(&self, oid: u32) -> Option<(&'static str, (u32, &str))> {
        if let Some(relation) = self.relation(oid) {
            return Some((relation.kind_name(), relation.name()));
        }
        if let Some(name) = self.builtin_relation_name(oid) {
            return Some((self.kind_and_name(ObjectAddress::Relation(oid, 0)).0, (PG_CATALOG, name)));
        }
        let info = self.type_info(oid).filter(|info| matches!(info.kind, TypeKind::Composite(_)))?;
        Some(("composite type", (info.namespace, &info.name)))
    }

    /// Returns a zero-based column of a relation or composite type.
    pub fn column_at(&self, relation: u32, n: usize) -> Option<&ColumnInfo> {
        self.fields_of(relation).get(n)
    }
}
