//! The identity of an object in the dependency graph, and its conversion to and from PostgreSQL's class, object and sub-object IDs.

use sextant_values::SqlType;
use sextant_values::types::ROW_TYPE_OID_OFFSET;

use crate::objects::collation::PG_COLLATION;
use crate::objects::event_trigger::PG_EVENT_TRIGGER;
use crate::objects::foreign_data::{
    ForeignKind, PG_FOREIGN_DATA_WRAPPER, PG_FOREIGN_SERVER, PG_USER_MAPPING,
};
use crate::objects::text_search::{PG_TS_CONFIG, PG_TS_DICT, PG_TS_PARSER, PG_TS_TEMPLATE, TextSearchKind};
use crate::shown_oids::shown_oid;
use crate::{
    CatalogSnapshot, ObjectKey, PG_EXTENSION, PG_PUBLICATION, PG_PUBLICATION_NAMESPACE, PG_PUBLICATION_REL,
    PG_STATISTIC_EXT, PG_SUBSCRIPTION, Relation, RoutineBody, RoutineInfo,
};

const PG_TYPE: u32 = 1247;
const PG_PROC: u32 = 1255;
const PG_CLASS: u32 = 1259;
const PG_ATTRDEF: u32 = 2604;
const PG_CAST: u32 = 2605;
const PG_CONSTRAINT: u32 = 2606;
const PG_LANGUAGE: u32 = 2612;
const PG_NAMESPACE: u32 = 2615;
const PG_OPCLASS: u32 = 2616;
const PG_OPERATOR: u32 = 2617;
const PG_REWRITE: u32 = 2618;
const PG_TRIGGER: u32 = 2620;
const PG_OPFAMILY: u32 = 2753;
const PG_POLICY: u32 = 3256;

/// The number of `pg_attrdef` OIDs that each relation has, which is the maximum number of columns.
const DEFAULTS_PER_RELATION: u32 = 1600;

/// An object in the dependency graph. For a column, constraint or other sub-object, the first field is the
/// OID of its relation or domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ObjectId {
    Schema(u32),
    /// A table, view, index or sequence, or the relation that holds the fields of a composite type and has the type's OID.
    Relation(u32),
    /// A zero-based column.
    Column(u32, usize),
    /// The default or generation expression of a zero-based column.
    Default(u32, usize),
    /// A constraint of a table or domain. A constraint with an index has the OID of that index.
    Constraint(u32, u32),
    Trigger(u32, u32),
    Policy(u32, u32),
    Statistics(u32, u32),
    /// A rewrite rule. The rule that holds a view's query has the view's OID.
    Rule(u32, u32),
    /// A type, including array types and the row types of relations.
    Type(u32),
    /// A function, procedure or aggregate.
    Routine(u32),
    Operator(u32),
    Cast(u32),
    OperatorClass(u32),
    /// An operator family, which has the OID of its first class.
    OperatorFamily(u32),
    Collation(u32),
    Extension(u32),
    Language(u32),
    EventTrigger(u32),
    Publication(u32),
    /// The entry of a table in a publication.
    PublishedTable(u32, u32),
    /// The entry of a schema in a publication.
    PublishedSchema(u32),
    Subscription(u32),
    TextSearch(TextSearchKind, u32),
    /// A foreign-data wrapper, a server or a user mapping.
    Foreign(ForeignKind, u32),
}

/// Derives the `pg_attrdef` OID of a default from its relation and its zero-based column.
pub fn attrdef_oid(relation: u32, n: usize) -> u32 {
    relation.wrapping_mul(DEFAULTS_PER_RELATION).wrapping_add(n as u32 + 1)
}

/// Inverts [`attrdef_oid`]. There are several results, because its multiplication may have wrapped around.
pub(crate) fn attrdef_places(oid: u32) -> impl Iterator<Item = (u32, usize)> {
    let width = u64::from(DEFAULTS_PER_RELATION);
    (0..=(u64::from(ROW_TYPE_OID_OFFSET) * width) >> 32).map(move |wraps| {
        let product = (wraps << 32) + u64::from(oid.wrapping_sub(1));
        ((product / width) as u32, (product % width) as usize)
    })
}

/// Returns the OID of the type or relation whose definition also creates the array type or row type `oid`.
pub(super) fn defining_oid(oid: u32) -> u32 {
    let element = SqlType::from_oid_unchecked(oid).element().map_or(oid, |element| element.oid);
    element.checked_sub(ROW_TYPE_OID_OFFSET).unwrap_or(element)
}

impl ObjectId {
    /// The OIDs of the system catalogs that list the objects.
    pub const CLASSES: [u32; 29] = [
        PG_TYPE,
        PG_PROC,
        PG_CLASS,
        PG_ATTRDEF,
        PG_CAST,
        PG_CONSTRAINT,
        PG_NAMESPACE,
        PG_OPCLASS,
        PG_OPFAMILY,
        PG_OPERATOR,
        PG_REWRITE,
        PG_TRIGGER,
        PG_POLICY,
        PG_STATISTIC_EXT,
        PG_COLLATION,
        PG_EXTENSION,
        PG_EVENT_TRIGGER,
        PG_PUBLICATION,
        PG_PUBLICATION_REL,
        PG_PUBLICATION_NAMESPACE,
        PG_SUBSCRIPTION,
        PG_TS_CONFIG,
        PG_TS_DICT,
        PG_TS_PARSER,
        PG_TS_TEMPLATE,
        PG_FOREIGN_DATA_WRAPPER,
        PG_FOREIGN_SERVER,
        PG_USER_MAPPING,
        PG_LANGUAGE,
    ];

    /// Returns the function, operator, cast or rule that a routine stores.
    pub fn from_routine(routine: &RoutineInfo) -> ObjectId {
        match &routine.body {
            RoutineBody::Operator(_) => ObjectId::Operator(routine.oid),
            RoutineBody::Cast(_) => ObjectId::Cast(routine.oid),
            RoutineBody::Rule(rule) => ObjectId::Rule(rule.relation, routine.oid),
            _ => ObjectId::Routine(routine.oid),
        }
    }

    /// Returns PostgreSQL's `classid`, `objid` and `objsubid`.
    pub fn object_key(self) -> ObjectKey {
        match self {
            ObjectId::Schema(oid) => (PG_NAMESPACE, oid, 0),
            ObjectId::Relation(oid) => (PG_CLASS, oid, 0),
            ObjectId::Column(oid, n) => (PG_CLASS, oid, n as i32 + 1),
            ObjectId::Default(oid, n) => (PG_ATTRDEF, attrdef_oid(oid, n), 0),
            ObjectId::Constraint(_, oid) => (PG_CONSTRAINT, oid, 0),
            ObjectId::Trigger(_, oid) => (PG_TRIGGER, oid, 0),
            ObjectId::Policy(_, oid) => (PG_POLICY, oid, 0),
            ObjectId::Statistics(_, oid) => (PG_STATISTIC_EXT, oid, 0),
            ObjectId::Rule(_, oid) => (PG_REWRITE, oid, 0),
            ObjectId::Type(oid) => (PG_TYPE, oid, 0),
            ObjectId::Routine(oid) => (PG_PROC, oid, 0),
            ObjectId::Operator(oid) => (PG_OPERATOR, oid, 0),
            ObjectId::Cast(oid) => (PG_CAST, oid, 0),
            ObjectId::OperatorClass(oid) => (PG_OPCLASS, oid, 0),
            ObjectId::OperatorFamily(oid) => (PG_OPFAMILY, oid, 0),
            ObjectId::Collation(oid) => (PG_COLLATION, oid, 0),
            ObjectId::Language(oid) => (PG_LANGUAGE, oid, 0),
            ObjectId::Extension(oid) => (PG_EXTENSION, oid, 0),
            ObjectId::EventTrigger(oid) => (PG_EVENT_TRIGGER, oid, 0),
            ObjectId::Publication(oid) => (PG_PUBLICATION, oid, 0),
            ObjectId::PublishedTable(_, oid) => (PG_PUBLICATION_REL, oid, 0),
            ObjectId::PublishedSchema(oid) => (PG_PUBLICATION_NAMESPACE, oid, 0),
            ObjectId::Subscription(oid) => (PG_SUBSCRIPTION, oid, 0),
            ObjectId::TextSearch(kind, oid) => (kind.class(), oid, 0),
            ObjectId::Foreign(kind, oid) => (kind.class(), oid, 0),
        }
    }

    /// Returns a column's relation. Any other object is returned unchanged.
    pub(super) fn whole(self) -> ObjectId {
        match self {
            ObjectId::Column(relation, _) => ObjectId::Relation(relation),
            other => other,
        }
    }

    /// Returns the OID that stands for the object in locks and in the reverse index. A sub-object, such as a
    /// column, uses the OID of the object that contains it.
    pub fn base_oid(self) -> u32 {
        match self {
            ObjectId::Column(owner, _)
            | ObjectId::Default(owner, _)
            | ObjectId::Constraint(owner, _)
            | ObjectId::Trigger(owner, _)
            | ObjectId::Policy(owner, _)
            | ObjectId::Statistics(owner, _)
            | ObjectId::PublishedTable(owner, _)
            | ObjectId::Rule(owner, _) => owner,
            ObjectId::Type(oid) => defining_oid(oid),
            other => other.object_key().1,
        }
    }
}

impl CatalogSnapshot {
    /// Returns the object whose stored definition contains `object`. Operators, casts and rules are stored as routines.
    pub fn containing_definition(&self, object: ObjectId) -> ObjectId {
        match object {
            ObjectId::Rule(relation, oid) if oid != relation => ObjectId::Routine(oid),
            ObjectId::Operator(oid) | ObjectId::Cast(oid) => ObjectId::Routine(oid),
            ObjectId::Trigger(_, oid) => self
                .trigger_clone_origin(oid)
                .map_or(object, |(stored, _)| ObjectId::Trigger(stored.relation, stored.oid)),
            ObjectId::Relation(_)
            | ObjectId::Column(..)
            | ObjectId::Default(..)
            | ObjectId::Constraint(..)
            | ObjectId::Rule(..)
            | ObjectId::Type(_) => match self.relation(object.base_oid()) {
                Some(Relation::Index(index)) => ObjectId::Relation(index.table),
                Some(relation) => ObjectId::Relation(relation.oid()),
                None => ObjectId::Type(object.base_oid()),
            },
            other => other,
        }
    }

    /// Converts PostgreSQL's `classid`, `objid` and `objsubid` to an object, which need not exist.
    pub fn object_by_key(&self, (class, oid, part): ObjectKey) -> Option<ObjectId> {
        Some(match class {
            PG_NAMESPACE => ObjectId::Schema(oid),
            PG_CLASS if part == 0 => ObjectId::Relation(oid),
            PG_CLASS => ObjectId::Column(oid, usize::try_from(part).ok()? - 1),
            PG_ATTRDEF => self.default_at(oid)?,
            PG_CONSTRAINT => match self.constraint_owner(oid) {
                Some(owner) => ObjectId::Constraint(owner, oid),
                None => self
                    .not_null_by_oid(shown_oid(oid))
                    .map(|own| ObjectId::Constraint(own.owner, own.oid()))?,
            },
            PG_TRIGGER => ObjectId::Trigger(self.trigger_or_clone(oid)?.relation, oid),
            PG_POLICY | PG_STATISTIC_EXT | PG_PUBLICATION_REL => {
                self.dependencies.definition((class, oid))?
            }
            PG_REWRITE => ObjectId::Rule(
                self.routine(oid).and_then(|one| one.rule()).map_or(oid, |rule| rule.relation),
                oid,
            ),
            PG_TYPE => ObjectId::Type(oid),
            PG_PROC => ObjectId::Routine(oid),
            PG_OPERATOR => ObjectId::Operator(oid),
            PG_CAST => ObjectId::Cast(oid),
            PG_OPFAMILY => ObjectId::OperatorFamily(oid),
            PG_OPCLASS => ObjectId::OperatorClass(oid),
            PG_COLLATION => ObjectId::Collation(oid),
            PG_LANGUAGE => ObjectId::Language(oid),
            PG_EXTENSION => ObjectId::Extension(oid),
            PG_EVENT_TRIGGER => ObjectId::EventTrigger(oid),
            PG_PUBLICATION => ObjectId::Publication(oid),
            PG_PUBLICATION_NAMESPACE => ObjectId::PublishedSchema(oid),
            PG_SUBSCRIPTION => ObjectId::Subscription(oid),
            PG_TS_CONFIG => ObjectId::TextSearch(TextSearchKind::Configuration, oid),
            PG_TS_DICT => ObjectId::TextSearch(TextSearchKind::Dictionary, oid),
            PG_TS_PARSER => ObjectId::TextSearch(TextSearchKind::Parser, oid),
            PG_TS_TEMPLATE => ObjectId::TextSearch(TextSearchKind::Template, oid),
            _ => ObjectId::Foreign(ForeignKind::from_class(class)?, oid),
        })
    }

    /// Finds the column default with this `pg_attrdef` OID.
    fn default_at(&self, oid: u32) -> Option<ObjectId> {
        attrdef_places(oid).find_map(|(relation, n)| {
            self.relation(relation)?.columns().get(n)?.default.as_ref()?;
            Some(ObjectId::Default(relation, n))
        })
    }

    /// Returns the name of a constraint of the table or domain `owner`.
    pub(super) fn constraint_name(&self, owner: u32, oid: u32) -> Option<String> {
        let stored = match self.table(owner) {
            Some(table) => table.constraints().find(|(own, _)| *own == oid).map(|(_, name)| name.to_owned()),
            None => {
                let checks = &self.type_info(owner)?.domain()?.checks;
                checks.iter().find(|check| check.oid == oid).map(|check| check.name.clone())
            }
        };
        stored.or_else(|| self.not_null_by_oid(oid).filter(|own| own.owner == owner).map(|own| own.name))
    }
}
