//! Object ownership, and the privileges that a role has on an object.
//!
//! An object without a stored owner or ACL belongs to the bootstrap superuser and has the default privileges of its kind. This
//! also applies to all objects created before roles were supported.

use std::borrow::Cow;
use std::sync::Arc;

use imbl::OrdMap;
use sextant_values::SqlType;
use sextant_values::types::ROW_TYPE_OID_OFFSET;

use super::acl::{Acl, AclItem, PUBLIC_GRANTEE};
use super::kinds::{AclObjectKind, PrivilegeSet};
use super::role::{BOOTSTRAP_SUPERUSER_OID, ROLE_PG_DATABASE_OWNER};
use crate::model::{CatalogSnapshot, PUBLIC_NAMESPACE, Relation, SequenceInfo};
use crate::objects::comment::{ObjectAddress, ObjectKey};
use crate::objects::database::copy_shared_entries;
use crate::replication_tables::PG_SUBSCRIPTION;
use crate::snapshot::Lookup;
use crate::{FIRST_USER_OID, object_tables, system_tables};

/// The OID of pg_read_all_data, which has SELECT on every relation and USAGE on every schema.
const READ_ALL_DATA: u32 = 6181;
/// The OID of pg_write_all_data, which has INSERT, UPDATE and DELETE on every relation and USAGE on every schema.
const WRITE_ALL_DATA: u32 = 6182;

/// The OID of pg_read_all_stats.
const READ_ALL_STATS: u32 = 3375;
const PG_SETTINGS: u32 = 12_104;
const PG_SHMEM_ALLOCATIONS: u32 = 12_134;

/// The system relations with sensitive data, which PUBLIC may not read.
const SECRET: [u32; 13] = [
    2619, // pg_statistic
    1260,
    1418,
    2613,
    3429,
    PG_SUBSCRIPTION,
    12_005,
    12_110,
    12_114,
    12_118,
    PG_SHMEM_ALLOCATIONS,
    12_332,
    object_tables::TABLE_STATISTICS.oid,
];
/// The number of the column `subconninfo`. Every role may read the other columns of `pg_subscription`.
const SUBCONNINFO: i32 = 11;

/// Returns the grant on a system relation to a role other than its owner, if it has one.
fn system_grant(relation: u32) -> Option<AclItem> {
    let (grantee, privileges) = match relation {
        PG_SETTINGS => (PUBLIC_GRANTEE, PrivilegeSet::SELECT | PrivilegeSet::UPDATE),
        PG_SHMEM_ALLOCATIONS => (READ_ALL_STATS, PrivilegeSet::SELECT),
        _ if SECRET.contains(&relation) => return None,
        _ => (PUBLIC_GRANTEE, PrivilegeSet::SELECT),
    };
    Some(AclItem { grantee, grantor: BOOTSTRAP_SUPERUSER_OID, privileges, grant_options: PrivilegeSet::NONE })
}

impl Acl {
    /// Returns the ACL of a system catalog or view, which cannot be changed.
    pub fn of_system_relation(oid: u32) -> Acl {
        let mut acl = Acl::default_for(AclObjectKind::Table, BOOTSTRAP_SUPERUSER_OID);
        acl.0.extend(system_grant(oid));
        acl
    }
}

/// The key of a default privileges entry: the creating role, the schema (0 for any) and the object kind.
pub type DefaultAclKey = (u32, u32, AclObjectKind);

/// The owners, ACLs and default privileges in a catalog.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ownership {
    /// The explicitly stored owners. Other objects belong to the bootstrap superuser.
    owners: OrdMap<ObjectKey, u32>,
    acls: OrdMap<ObjectKey, Arc<Acl>>,
    defaults: OrdMap<DefaultAclKey, Arc<Acl>>,
}

/// A change to owners, ACLs or default privileges.
#[derive(Debug, Clone)]
pub(crate) enum OwnershipChange {
    /// Sets an object's owner, where 0 means no stored owner, and its ACL.
    Object(ObjectKey, u32, Option<Arc<Acl>>),
    Default(DefaultAclKey, Option<Arc<Acl>>),
}

impl Ownership {
    /// Returns the objects that have a stored owner or ACL.
    pub(crate) fn objects(&self) -> impl Iterator<Item = &ObjectKey> {
        self.owners.keys().chain(self.acls.keys())
    }

    pub(crate) fn apply(&mut self, change: &OwnershipChange) {
        match change {
            OwnershipChange::Object(place @ (.., part), owner, acl) => {
                match (*owner, *part) {
                    (0, 0) => _ = self.owners.remove(place),
                    (owner, 0) => _ = self.owners.insert(*place, owner),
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

    /// Copies the owners and ACLs of shared objects from another database's catalog.
    pub(crate) fn copy_shared_from(&mut self, other: &Ownership) {
        copy_shared_entries(&mut self.owners, &other.owners);
        copy_shared_entries(&mut self.acls, &other.acls);
    }
}

/// Returns the ACL of a schema on which PUBLIC has USAGE.
fn open(owner: u32) -> Acl {
    let everybody = AclItem {
        grantee: PUBLIC_GRANTEE,
        grantor: owner,
        privileges: PrivilegeSet::USAGE,
        grant_options: PrivilegeSet::NONE,
    };
    Acl::default_for(AclObjectKind::Schema, owner).merged_with(&Acl(vec![everybody]))
}

impl ObjectAddress {
    /// Returns the address of the whole relation for a column, and any other address unchanged.
    fn whole(self) -> ObjectAddress {
        match self {
            ObjectAddress::Relation(oid, _) => ObjectAddress::Relation(oid, 0),
            other => other,
        }
    }
}

impl CatalogSnapshot {
    /// Returns the table or domain that a constraint, policy or trigger belongs to. Any other address is returned unchanged.
    pub fn containing_object(&self, on: ObjectAddress) -> ObjectAddress {
        let container = match on {
            ObjectAddress::Constraint(oid) => self.constraint_owner(oid),
            ObjectAddress::Policy(oid) => self.policy(oid).map(|policy| policy.table),
            ObjectAddress::Trigger(oid) => self.trigger(oid).map(|trigger| trigger.relation),
            ObjectAddress::Routine(oid) => {
                self.routine(oid).and_then(|routine| Some(routine.rule()?.relation))
            }
            _ => None,
        };
        match container {
            Some(oid) if self.type_info(oid).is_some() => ObjectAddress::Type(oid),
            Some(oid) => ObjectAddress::Relation(oid, 1),
            None => on,
        }
    }

    /// Returns the owner of an object. An index has the owner of its table.
    pub fn owner_of(&self, on: ObjectAddress) -> u32 {
        let on = match on.whole() {
            ObjectAddress::Relation(oid, _) => match self.relation(oid) {
                Some(Relation::Index(index)) => ObjectAddress::Relation(index.table, 0),
                // The OID of a composite type can also be addressed as a relation, so look up the type's owner.
                None if self.type_info(oid).is_some() => ObjectAddress::Type(oid),
                _ => ObjectAddress::Relation(oid, 0),
            },
            // An array type has the owner of its element type, and a row type that of its relation.
            ObjectAddress::Type(oid) => {
                let of = SqlType::from_oid_unchecked(oid).element().map_or(oid, |element| element.oid);
                match of.checked_sub(ROW_TYPE_OID_OFFSET) {
                    Some(relation) => return self.owner_of(ObjectAddress::Relation(relation, 0)),
                    None => ObjectAddress::Type(of),
                }
            }
            other => other,
        };
        let (class, oid, _) = on.object_key();
        match self.ownership.owners.get(&(class, oid, 0)) {
            Some(owner) => *owner,
            None if on.object_key() == ObjectAddress::Schema(PUBLIC_NAMESPACE).object_key() => {
                ROLE_PG_DATABASE_OWNER
            }
            None => BOOTSTRAP_SUPERUSER_OID,
        }
    }

    /// Returns an object's stored owner, or 0 if none is stored.
    pub(crate) fn stored_owner(&self, key: ObjectKey) -> u32 {
        self.ownership.owners.get(&key).copied().unwrap_or_default()
    }

    /// Whether an ACL is stored under exactly this key.
    pub(crate) fn has_acl(&self, place: ObjectKey) -> bool {
        self.ownership.acls.contains_key(&place)
    }

    /// Returns an object's explicit ACL, or `None` if it has only the default privileges.
    pub fn explicit_acl(&self, place: ObjectKey) -> Option<Cow<'_, Acl>> {
        Lookup::Relation(place.1).record();
        if let Some(acl) = self.ownership.acls.get(&place) {
            return Some(Cow::Borrowed(acl));
        }
        let (class, schema, _) = place;
        let is_open = class == system_tables::PG_NAMESPACE.oid && self.is_open(schema);
        is_open.then(|| Cow::Owned(open(self.owner_of(ObjectAddress::Schema(schema)))))
    }

    /// Returns the ACLs that a new database starts with.
    pub fn initial_acls(&self) -> Vec<(ObjectAddress, Acl)> {
        let schemas = self.namespaces().map(|(_, schema)| schema).take_while(|schema| self.is_open(*schema));
        let owner = |schema: u32| {
            if schema == PUBLIC_NAMESPACE { ROLE_PG_DATABASE_OWNER } else { BOOTSTRAP_SUPERUSER_OID }
        };
        schemas.map(|schema| (ObjectAddress::Schema(schema), open(owner(schema)))).collect()
    }

    /// Returns the ACLs that the script of `postgis` has set, which let everyone read its table and views.
    pub fn initial_script_acls(&self) -> Vec<(ObjectAddress, Acl)> {
        let members = crate::Extension::by_name("postgis")
            .into_iter()
            .flat_map(|extension| self.script_members(extension));
        let relations = members.filter_map(|member| match member {
            crate::ObjectId::Relation(oid) => Some(ObjectAddress::Relation(oid, 0)),
            _ => None,
        });
        let readable = |on: ObjectAddress| {
            let grantor = self.owner_of(on);
            let mut acl = Acl::default_for(AclObjectKind::Table, grantor);
            acl.0.push(AclItem {
                grantee: PUBLIC_GRANTEE,
                grantor,
                privileges: PrivilegeSet::SELECT,
                grant_options: PrivilegeSet::NONE,
            });
            (on, acl)
        };
        relations.map(readable).collect()
    }

    /// Whether this is a system schema or the public schema, on which PUBLIC has USAGE.
    fn is_open(&self, schema: u32) -> bool {
        schema < FIRST_USER_OID && self.namespace_name(schema).is_some()
    }

    /// Returns an object's effective ACL, which is the built-in default if it has no explicit one.
    pub fn acl_of(&self, on: ObjectAddress, kind: AclObjectKind) -> Cow<'_, Acl> {
        let kept = self.explicit_acl(on.object_key());
        kept.unwrap_or_else(|| Cow::Owned(Acl::default_for(kind, self.owner_of(on))))
    }

    /// Whether `role` has the privileges of the role `of`.
    pub fn inherits_privileges(&self, role: u32, of: u32) -> bool {
        role == of || self.has_privs_of(role, of)
    }

    /// Whether a sequence belongs to an identity column. Any role that may insert into the table may use it.
    pub fn is_identity_sequence(&self, sequence: &SequenceInfo) -> bool {
        let column = |(table, number): (u32, i16)| {
            let n = usize::try_from(number - 1).ok()?;
            self.table(table)?.columns.get(n)?.identity
        };
        sequence.owner.and_then(column).is_some()
    }

    /// Whether a role has the privileges of an object's owner, or is a superuser.
    pub fn has_ownership(&self, role: u32, on: ObjectAddress) -> bool {
        if let Some((then, now)) = self.pinned_and_latest() {
            return now.is_superuser(role) || then.has_ownership(role, on) && now.has_ownership(role, on);
        }
        self.is_superuser(role)
            || self.authority_for(on).is_some_and(|view| view.inherits_privileges(role, view.owner_of(on)))
    }

    /// Whether a role may run maintenance commands on a table or index.
    pub fn may_maintain(&self, role: u32, on: ObjectAddress) -> bool {
        let table = match self.relation(on.object_key().1) {
            Some(crate::Relation::Index(index)) => ObjectAddress::Relation(index.table, 0),
            _ => on,
        };
        self.has_ownership(role, table) || self.privileges_on(role, table).contains(PrivilegeSet::MAINTAIN)
    }

    /// Returns the privileges that a role has on an object.
    pub fn privileges_on(&self, role: u32, on: ObjectAddress) -> PrivilegeSet {
        if self.is_superuser(role) {
            return !PrivilegeSet::NONE;
        }
        if let Some((then, now)) = self.pinned_and_latest() {
            let both = then.privileges_on(role, on) & now.privileges_on(role, on);
            return if then.is_guarded_alike(now, on) { both } else { PrivilegeSet::NONE };
        }
        let inherits = |role: u32, of: u32| self.inherits_privileges(role, of);
        let kind = self.acl_object_kind(on);
        let granted = |view: &CatalogSnapshot| view.acl_of(on, kind).privileges_of(role, &inherits);
        let mut held = self
            .authority_for(on)
            .filter(|_| !self.has_moved_out_of_reach(role, on))
            .map_or(PrivilegeSet::NONE, granted);
        match on {
            // Even the members of their owner cannot change system relations.
            ObjectAddress::Relation(oid, 0) if oid < FIRST_USER_OID => {
                held = match system_grant(oid) {
                    Some(one) if one.grantee == PUBLIC_GRANTEE || inherits(role, one.grantee) => {
                        one.privileges
                    }
                    _ if self.has_privs_of(role, READ_ALL_DATA) => PrivilegeSet::SELECT,
                    _ => PrivilegeSet::NONE,
                };
            }
            ObjectAddress::Relation(PG_SUBSCRIPTION, column) if column > 0 && column != SUBCONNINFO => {
                held = PrivilegeSet::SELECT;
            }
            ObjectAddress::Relation(_, 0) => {
                let maintainers = [self.owner_of(on), super::role::ROLE_PG_MAINTAIN];
                if kind == AclObjectKind::Table
                    && maintainers.into_iter().any(|of| self.inherits_privileges(role, of))
                {
                    held = held | PrivilegeSet::MAINTAIN;
                }
                if self.has_privs_of(role, READ_ALL_DATA) {
                    held = held | PrivilegeSet::SELECT;
                }
                if self.has_privs_of(role, WRITE_ALL_DATA) {
                    held = held | PrivilegeSet::INSERT | PrivilegeSet::UPDATE | PrivilegeSet::DELETE;
                }
            }
            ObjectAddress::Schema(_)
                if self.has_privs_of(role, READ_ALL_DATA) || self.has_privs_of(role, WRITE_ALL_DATA) =>
            {
                held = held | PrivilegeSet::USAGE;
            }
            _ => {}
        }
        held
    }

    /// Returns the privileges on an object that a role may grant to others.
    pub fn grantable_privileges(&self, role: u32, on: ObjectAddress) -> PrivilegeSet {
        let inherits = |role: u32, of: u32| self.inherits_privileges(role, of);
        self.authority_for(on).map_or(PrivilegeSet::NONE, |view| {
            view.acl_of(on, view.acl_object_kind(on)).grant_options_of(role, view.owner_of(on), &inherits)
        })
    }

    /// Returns the object kind that determines which privileges apply to an object.
    pub fn acl_object_kind(&self, on: ObjectAddress) -> AclObjectKind {
        match on {
            ObjectAddress::Relation(oid, 0) => match self.relation(oid) {
                Some(Relation::Sequence(_)) => AclObjectKind::Sequence,
                _ => AclObjectKind::Table,
            },
            ObjectAddress::Relation(..) => AclObjectKind::Column,
            ObjectAddress::Schema(_) => AclObjectKind::Schema,
            ObjectAddress::Routine(_) => AclObjectKind::Routine,
            ObjectAddress::Database(_) => AclObjectKind::Database,
            ObjectAddress::Language(_) => AclObjectKind::Language,
            ObjectAddress::LargeObject(_) => AclObjectKind::LargeObject,
            ObjectAddress::Foreign(..) => AclObjectKind::Foreign,
            ObjectAddress::Type(_)
            | ObjectAddress::Constraint(_)
            | ObjectAddress::Trigger(_)
            | ObjectAddress::Policy(_)
            | ObjectAddress::Extension(_)
            | ObjectAddress::EventTrigger(_)
            | ObjectAddress::Statistics(_)
            | ObjectAddress::Publication(_)
            | ObjectAddress::Subscription(_)
            | ObjectAddress::Collation(_)
            | ObjectAddress::TextSearch(..)
            | ObjectAddress::Role(_) => AclObjectKind::Type,
        }
    }

    /// Returns the attribute numbers of a relation's columns that have an ACL.
    pub fn columns_with_acl(&self, relation: u32) -> impl Iterator<Item = i32> {
        let class = system_tables::PG_CLASS.oid;
        Lookup::Relation(relation).record();
        let all = (class, relation, 1)..=(class, relation, i32::MAX);
        let built_in = (relation == PG_SUBSCRIPTION).then_some(1);
        self.authority().ownership.acls.range(all).map(|((.., column), _)| *column).chain(built_in)
    }

    /// Returns the ACL that ALTER DEFAULT PRIVILEGES stored under this key.
    pub fn default_acl(&self, place: DefaultAclKey) -> Option<&Arc<Acl>> {
        self.ownership.defaults.get(&place)
    }

    /// Returns all entries stored by ALTER DEFAULT PRIVILEGES.
    pub fn default_acls(&self) -> impl Iterator<Item = (&DefaultAclKey, &Arc<Acl>)> {
        self.ownership.defaults.iter()
    }

    /// Returns the ACL for a new object of `owner` under ALTER DEFAULT PRIVILEGES, or `None` if it equals the built-in default.
    pub(crate) fn acl_for_new_object(&self, owner: u32, namespace: u32, kind: AclObjectKind) -> Option<Acl> {
        let everywhere = self.default_acl((owner, 0, kind));
        let here = self.default_acl((owner, namespace, kind)).filter(|_| namespace != 0);
        if everywhere.is_none() && here.is_none() {
            return None;
        }
        let usual = Acl::default_for(kind, owner);
        let acl = everywhere.map_or_else(|| usual.clone(), |acl| Acl::clone(acl));
        let acl = here.map_or_else(|| acl.clone(), |here| acl.merged_with(here)).sorted();
        (acl != usual.sorted()).then_some(acl)
    }

    /// Returns every object with a stored owner, and that owner, in no particular order.
    pub fn owners(&self) -> impl Iterator<Item = ((u32, u32), u32)> {
        self.count_scan(self.ownership.owners.len());
        self.ownership.owners.iter().map(|((class, oid, _), owner)| ((*class, *oid), *owner))
    }

    /// Returns every stored ACL with its object's key.
    pub fn acls(&self) -> impl Iterator<Item = (&ObjectKey, &Arc<Acl>)> {
        self.count_scan(self.ownership.acls.len());
        self.ownership.acls.iter()
    }
}
