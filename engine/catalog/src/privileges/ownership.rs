//! Who owns what there is, and who may do what with it.
//!
//! Whatever nobody said anything about belongs to the first superuser, with the rights that its kind has by itself. That is also true of
//! all that is older than roles.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use sextant_values::SqlType;
use sextant_values::types::ROW_OF;

use super::acl::{Acl, EVERYBODY, Given};
use super::kinds::{Kind, Rights};
use super::role::{DATABASE_OWNER, SUPERUSER};
use crate::model::{CatalogView, PUBLIC, Relation, SequenceInfo};
use crate::objects::comment::{Commented, Place, is_shared};
use crate::objects::types::TypeInfo;
use crate::{FIRST_USER_OID, system_tables};

/// SELECT on every relation, USAGE on every schema.
const READ_ALL_DATA: u32 = 6181;
/// INSERT, UPDATE and DELETE on every relation, USAGE on every schema.
const WRITE_ALL_DATA: u32 = 6182;

/// System relations that show secrets: none but superusers read them.
const SECRET: [u32; 3] = [1260, 2613, 12_005];

/// Whose later objects, in which schema (0: any), of which kind.
pub type DefaultPlace = (u32, u32, Kind);

/// All that the catalog knows of it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ownership {
    /// Of objects that others own than the first superuser.
    owners: HashMap<(u32, u32), u32>,
    acls: BTreeMap<Place, Arc<Acl>>,
    defaults: BTreeMap<DefaultPlace, Arc<Acl>>,
}

/// A change of it.
#[derive(Debug, Clone)]
pub(crate) enum OwnershipChange {
    /// The owner of an object, 0 for nobody in particular, and what was given on it.
    Object(Place, u32, Option<Arc<Acl>>),
    Default(DefaultPlace, Option<Arc<Acl>>),
}

impl Ownership {
    pub(crate) fn apply(&mut self, change: &OwnershipChange) {
        match change {
            OwnershipChange::Object(place @ (class, oid, part), owner, acl) => {
                match (*owner, *part) {
                    (0, 0) => _ = self.owners.remove(&(*class, *oid)),
                    (owner, 0) => _ = self.owners.insert((*class, *oid), owner),
                    _ => {}
                }
                match acl {
                    Some(acl) => _ = self.acls.insert(*place, acl.clone()),
                    None => _ = self.acls.remove(place),
                }
            }
            OwnershipChange::Default(place, Some(acl)) => _ = self.defaults.insert(*place, acl.clone()),
            OwnershipChange::Default(place, None) => _ = self.defaults.remove(place),
        }
    }

    /// Takes what databases share from another one's.
    pub(crate) fn share(&mut self, other: &Ownership) {
        self.owners.retain(|(class, _), _| !is_shared(*class));
        self.acls.retain(|(class, ..), _| !is_shared(*class));
        self.owners.extend(other.owners.iter().filter(|((class, _), _)| is_shared(*class)));
        let acls = other.acls.iter().filter(|((class, ..), _)| is_shared(*class));
        self.acls.extend(acls.map(|(place, acl)| (*place, acl.clone())));
    }
}

/// What there is on a schema that everybody may look into.
fn open(owner: u32) -> Acl {
    let everybody = Given { to: EVERYBODY, by: owner, rights: Rights::USAGE, options: Rights::NONE };
    Acl::usual(Kind::Schema, owner).and(&Acl(vec![everybody]))
}

impl Commented {
    /// The object of which it is a part.
    fn whole(self) -> Commented {
        match self {
            Commented::Relation(oid, _) => Commented::Relation(oid, 0),
            other => other,
        }
    }
}

impl CatalogView {
    /// What a constraint or trigger is of, and everything else itself.
    pub fn holder(&self, on: Commented) -> Commented {
        let has = |relation: &&Relation, oid: u32| match relation {
            Relation::Table(table) => {
                let keys = table.indexes.iter().map(|index| index.oid);
                let checks = table.checks.iter().map(|check| check.oid);
                let foreign = table.foreign_keys.iter().map(|key| key.oid);
                keys.chain(checks).chain(foreign).any(|own| own == oid)
            }
            _ => false,
        };
        match on {
            Commented::Constraint(oid) => match self.relations().find(|relation| has(relation, oid)) {
                Some(table) => Commented::Relation(table.oid(), 1),
                None => {
                    let checks = |info: &&Arc<TypeInfo>| {
                        info.domain().is_some_and(|domain| domain.checks.iter().any(|check| check.oid == oid))
                    };
                    self.types().find(checks).map_or(on, |info| Commented::Type(info.oid))
                }
            },
            Commented::Policy(oid) => {
                let policy = self.policies().find(|policy| policy.oid == oid);
                policy.map_or(on, |policy| Commented::Relation(policy.table, 1))
            }
            Commented::Trigger(oid) => {
                let trigger = self.triggers().find(|trigger| trigger.oid == oid);
                trigger.map_or(on, |trigger| Commented::Relation(trigger.relation, 1))
            }
            _ => on,
        }
    }

    /// Who owns an object. An index has its table's owner.
    pub fn owner_of(&self, on: Commented) -> u32 {
        let on = match on.whole() {
            Commented::Relation(oid, _) => match self.relation(oid) {
                Some(Relation::Index(index)) => Commented::Relation(index.table, 0),
                // A composite type has a relation of its own.
                None if self.type_info(oid).is_some() => Commented::Type(oid),
                _ => Commented::Relation(oid, 0),
            },
            // Arrays go with their elements, and rows with their relation.
            Commented::Type(oid) => {
                let of = SqlType::of(oid).element().map_or(oid, |element| element.oid);
                match of.checked_sub(ROW_OF) {
                    Some(relation) => return self.owner_of(Commented::Relation(relation, 0)),
                    None => Commented::Type(of),
                }
            }
            other => other,
        };
        let (class, oid, _) = on.place();
        match self.ownership.owners.get(&(class, oid)) {
            Some(owner) => *owner,
            None if on.place() == Commented::Schema(PUBLIC).place() => DATABASE_OWNER,
            None => SUPERUSER,
        }
    }

    /// The owner of an object as it was said; 0 where nobody said one.
    pub(crate) fn owner_kept(&self, (class, oid, part): Place) -> u32 {
        let owner = self.ownership.owners.get(&(class, oid)).filter(|_| part == 0);
        owner.copied().unwrap_or_default()
    }

    /// Whether anything was given on just this.
    pub(crate) fn has_acl(&self, place: Place) -> bool {
        self.ownership.acls.contains_key(&place)
    }

    /// What was given on an object, if anything was.
    pub fn acl_kept(&self, place: Place) -> Option<Cow<'_, Acl>> {
        if let Some(acl) = self.ownership.acls.get(&place) {
            return Some(Cow::Borrowed(acl));
        }
        let (class, schema, _) = place;
        let is_open = class == system_tables::PG_NAMESPACE.oid && self.is_open(schema);
        is_open.then(|| Cow::Owned(open(self.owner_of(Commented::Schema(schema)))))
    }

    /// What was given in a new database.
    pub fn initial_acls(&self) -> Vec<(Commented, Acl)> {
        let schemas = self.namespaces().map(|(_, schema)| schema).filter(|schema| self.is_open(*schema));
        let owner = |schema: u32| if schema == PUBLIC { DATABASE_OWNER } else { SUPERUSER };
        schemas.map(|schema| (Commented::Schema(schema), open(owner(schema)))).collect()
    }

    /// Everybody may look into the system's schemas and into public.
    fn is_open(&self, schema: u32) -> bool {
        schema < FIRST_USER_OID && self.namespace_name(schema).is_some()
    }

    /// All that there is on an object, also by itself.
    pub fn acl_of(&self, on: Commented, kind: Kind) -> Cow<'_, Acl> {
        let kept = self.acl_kept(on.place());
        kept.unwrap_or_else(|| Cow::Owned(Acl::usual(kind, self.owner_of(on))))
    }

    /// Whether a role has the rights of another; the owner of the database has those of pg_database_owner.
    pub fn inherits(&self, role: u32, of: u32) -> bool {
        role == of
            || self.has_privs_of(role, of)
            || of == DATABASE_OWNER && self.has_privs_of(role, self.owner_of(self.this_database()))
    }

    /// Whether a sequence gives the values of an identity column: everybody who may insert draws from it.
    pub fn is_of_identity(&self, sequence: &SequenceInfo) -> bool {
        let column = |(table, number): (u32, i16)| {
            let n = usize::try_from(number - 1).ok()?;
            self.table(table)?.columns.get(n)?.identity
        };
        sequence.owner.and_then(column).is_some()
    }

    /// Whether a role may do with an object what its owner may.
    pub fn owns(&self, role: u32, on: Commented) -> bool {
        self.is_superuser(role) || self.inherits(role, self.owner_of(on))
    }

    /// The rights that a role has on an object.
    pub fn rights(&self, role: u32, on: Commented) -> Rights {
        if self.is_superuser(role) {
            return !Rights::NONE;
        }
        let inherits = |role: u32, of: u32| self.inherits(role, of);
        let kind = self.kind_of(on);
        let mut held = self.acl_of(on, kind).held(role, &inherits);
        match on {
            // Everybody reads the system's relations, and nobody writes to them.
            Commented::Relation(oid, 0) if oid < FIRST_USER_OID => {
                let may_read = !SECRET.contains(&oid) || self.has_privs_of(role, READ_ALL_DATA);
                held = if may_read { Rights::SELECT } else { Rights::NONE };
            }
            Commented::Relation(_, 0) => {
                if self.has_privs_of(role, READ_ALL_DATA) {
                    held = held | Rights::SELECT;
                }
                if self.has_privs_of(role, WRITE_ALL_DATA) {
                    held = held | Rights::INSERT | Rights::UPDATE | Rights::DELETE;
                }
            }
            Commented::Schema(_)
                if self.has_privs_of(role, READ_ALL_DATA) || self.has_privs_of(role, WRITE_ALL_DATA) =>
            {
                held = held | Rights::USAGE;
            }
            _ => {}
        }
        held
    }

    /// The rights on an object that a role may give to others.
    pub fn rights_to_give(&self, role: u32, on: Commented) -> Rights {
        let inherits = |role: u32, of: u32| self.inherits(role, of);
        self.acl_of(on, self.kind_of(on)).held_to_give(role, self.owner_of(on), &inherits)
    }

    /// What can be given on an object.
    pub fn kind_of(&self, on: Commented) -> Kind {
        match on {
            Commented::Relation(oid, 0) => match self.relation(oid) {
                Some(Relation::Sequence(_)) => Kind::Sequence,
                _ => Kind::Table,
            },
            Commented::Relation(..) => Kind::Column,
            Commented::Schema(_) => Kind::Schema,
            Commented::Routine(_) => Kind::Routine,
            Commented::Database(_) => Kind::Database,
            Commented::Language(_) => Kind::Language,
            Commented::LargeObject(_) => Kind::LargeObject,
            Commented::Type(_)
            | Commented::Constraint(_)
            | Commented::Trigger(_)
            | Commented::Policy(_)
            | Commented::Extension(..)
            | Commented::Statistics(..)
            | Commented::EventTrigger(_)
            | Commented::KeptEventTrigger(_)
            | Commented::Collation(_)
            | Commented::KeptCollation(..)
            | Commented::Locale(_)
            | Commented::KeyState(..)
            | Commented::TriggerState(..)
            | Commented::OfIndex(_)
            | Commented::Role(_) => Kind::Type,
        }
    }

    /// The columns of a relation on which something was given, from 1.
    pub fn columns_given(&self, relation: u32) -> impl Iterator<Item = i32> {
        let class = system_tables::PG_CLASS.oid;
        let all = (class, relation, 1)..=(class, relation, i32::MAX);
        self.ownership.acls.range(all).map(|((.., column), _)| *column)
    }

    /// What ALTER DEFAULT PRIVILEGES said.
    pub fn default_acl(&self, place: DefaultPlace) -> Option<&Arc<Acl>> {
        self.ownership.defaults.get(&place)
    }

    /// All that it said.
    pub fn default_acls(&self) -> impl Iterator<Item = (&DefaultPlace, &Arc<Acl>)> {
        self.ownership.defaults.iter()
    }

    /// What is given on a new object of a role, if that is not the usual.
    pub(crate) fn acl_of_new(&self, owner: u32, namespace: u32, kind: Kind) -> Option<Acl> {
        let everywhere = self.default_acl((owner, 0, kind));
        let here = self.default_acl((owner, namespace, kind)).filter(|_| namespace != 0);
        if everywhere.is_none() && here.is_none() {
            return None;
        }
        let usual = Acl::usual(kind, owner);
        let acl = everywhere.map_or_else(|| usual.clone(), |acl| Acl::clone(acl));
        let acl = here.map_or_else(|| acl.clone(), |here| acl.and(here)).sorted();
        (acl != usual.sorted()).then_some(acl)
    }

    /// Every object that has an owner of its own, in no order.
    pub fn owners(&self) -> impl Iterator<Item = ((u32, u32), u32)> {
        self.ownership.owners.iter().map(|(object, owner)| (*object, *owner))
    }

    /// Everything on which something was given.
    pub fn acls(&self) -> impl Iterator<Item = (&Place, &Arc<Acl>)> {
        self.ownership.acls.iter()
    }
}
