//! Privileges in a past version of a database (`sextant.as_of`), and in the catalog that a transaction's snapshot has pinned.
//!
//! A past snapshot keeps its own roles, owners and ACLs for display, but every privilege check consults the present catalog.
//!
//! Invariants: an object that no longer exists has no owner and no ACL. A past definition lends its owner's privileges only if it is
//! still the same today. In a pinned snapshot, a role has only the privileges that it had then and still has, and old definitions
//! run with their old owners and policies. So no mixture of two catalogs allows what neither of them does.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_values::types::ROW_TYPE_OID_OFFSET;

use crate::snapshot::Lookup;
use crate::{
    Catalog, CatalogSnapshot, ColumnInfo, FIRST_USER_OID, ObjectAddress, PolicyCondition, PolicyInfo,
    Relation, RoutineInfo, RowSecurity, TableInfo, TypeInfo, TypeKind, ViewInfo, fresh_version,
};

fn is_same_policy(a: &PolicyInfo, b: &PolicyInfo) -> bool {
    let is_same = |a: &Option<PolicyCondition>, b: &Option<PolicyCondition>| {
        a.as_ref().map(|condition| &condition.definition) == b.as_ref().map(|condition| &condition.definition)
    };
    (a.command, a.permissive, &a.roles) == (b.command, b.permissive, &b.roles)
        && is_same(&a.using, &b.using)
        && is_same(&a.check, &b.check)
}

impl Catalog {
    /// Makes `present` decide the privileges in this catalog, which is a past version of it. Cached plans become invalid.
    pub fn set_present(&self, present: &Arc<CatalogSnapshot>) {
        let is_current = |view: &CatalogSnapshot| {
            view.present.as_ref().is_some_and(|known| known.version >= present.version)
        };
        if is_current(&self.state.committed.read()) {
            return;
        }
        let mut committed = self.state.committed.write();
        if !is_current(&committed) {
            let view = Arc::make_mut(&mut committed);
            (view.present, view.version) = (Some(present.clone()), fresh_version());
            view.stamps.touch(Lookup::Everything);
            self.state.version.store(view.version, Ordering::Release);
        }
    }
}

impl CatalogSnapshot {
    /// Whether this is a past version of the database.
    #[must_use]
    pub fn is_past(&self) -> bool {
        self.present.is_some() && self.pinned.is_none()
    }

    /// Returns a pinned snapshot of these definitions whose privileges `latest` restricts. No cached plan is valid for it.
    pub(crate) fn restricted_by(self: &Arc<Self>, latest: Arc<CatalogSnapshot>) -> CatalogSnapshot {
        let mut view = CatalogSnapshot::clone(self);
        view.pinned.get_or_insert_with(|| self.clone());
        (view.present, view.version) = (Some(latest), fresh_version());
        view.stamps.touch(Lookup::Everything);
        view
    }

    /// Returns the catalog as it was pinned and the latest one, if this snapshot is pinned and they differ.
    pub(crate) fn pinned_and_latest(&self) -> Option<(&CatalogSnapshot, &CatalogSnapshot)> {
        self.pinned.as_deref().zip(self.present.as_deref())
    }

    /// Returns the snapshot whose roles apply: the present one.
    pub(crate) fn authority(&self) -> &CatalogSnapshot {
        self.present.as_deref().unwrap_or(self)
    }

    /// Returns the snapshot whose owner and ACL apply to an object, or `None` if the object no longer exists.
    pub(crate) fn authority_for(&self, on: ObjectAddress) -> Option<&CatalogSnapshot> {
        match &self.present {
            None => Some(self),
            Some(_) if self.pinned.is_some() => Some(self),
            Some(present) => self.is_same_object(present, on).then_some(present),
        }
    }

    /// Whether an object still exists in `latest`, with the row-level security that it has in this snapshot.
    pub(crate) fn is_guarded_alike(&self, latest: &CatalogSnapshot, on: ObjectAddress) -> bool {
        match on {
            _ if on.object_key().1 < FIRST_USER_OID => true,
            ObjectAddress::Relation(oid, _) => match self.table(oid).zip(latest.table(oid)) {
                Some((_, now)) if !now.security.enabled => true,
                Some((then, now)) => {
                    let (old, new) = (self.policies_on(oid), latest.policies_on(oid));
                    then.security == now.security
                        && old.len() == new.len()
                        && old.iter().zip(new).all(|(old, new)| is_same_policy(old, new))
                }
                None => latest.relation(oid).is_some(),
            },
            ObjectAddress::Routine(oid) => latest.routine(oid).is_some(),
            ObjectAddress::Schema(oid) => latest.namespace_name(oid).is_some(),
            ObjectAddress::Type(oid) => latest.type_info(oid).is_some() == self.type_info(oid).is_some(),
            _ => true,
        }
    }

    /// Whether an OID means the same object in both snapshots. OIDs are reused after a restart or rewind, so the object must also
    /// agree in more than its OID. It may have been renamed, rewritten or given away, but only one of these.
    fn is_same_object(&self, present: &CatalogSnapshot, on: ObjectAddress) -> bool {
        if self.database != present.database {
            return false;
        }
        let same_owner = || self.owner_of(on) == present.owner_of(on);
        match on {
            _ if on.object_key().1 < FIRST_USER_OID => true,
            ObjectAddress::Relation(oid, _) => {
                let Some((then, now)) = self.relation(oid).zip(present.relation(oid)) else { return false };
                let same_content = match (then, now) {
                    (Relation::Table(then), Relation::Table(now)) => {
                        then.store.tree.root == now.store.tree.root
                    }
                    (Relation::View(then), Relation::View(now)) => then.definition == now.definition,
                    (Relation::Sequence(then), Relation::Sequence(now)) => then.file == now.file,
                    (Relation::Index(then), Relation::Index(now)) => then.table == now.table,
                    _ => return false,
                };
                let same_name = then.name().1 == now.name().1;
                u8::from(same_owner()) + u8::from(same_name) + u8::from(same_content) >= 2
            }
            // An earlier body may show what the present one hides. So may a function that a string body no longer calls, because
            // it has been renamed or has a new overload.
            ObjectAddress::Routine(oid) => {
                self.routine(oid).zip(present.routine(oid)).is_some_and(|(then, now)| {
                    let is_new_overload = |other: &Arc<RoutineInfo>| {
                        other.namespace == now.namespace && self.routine(other.oid).is_none()
                    };
                    (&then.name, &then.body, &then.parameters, &then.settings)
                        == (&now.name, &now.body, &now.parameters, &now.settings)
                        && (then.language, then.strict, then.definer)
                            == (now.language, now.strict, now.definer)
                        && !present.routines_named(&now.name).iter().any(is_new_overload)
                })
            }
            ObjectAddress::Schema(oid) => present
                .namespace_name(oid)
                .is_some_and(|name| same_owner() || self.namespace_name(oid) == Some(name)),
            ObjectAddress::Type(oid) => present.type_info(oid).is_some(),
            _ => true,
        }
    }

    /// Whether an object of a past snapshot has since been dropped or replaced.
    #[must_use]
    pub fn is_superseded(&self, on: ObjectAddress) -> bool {
        self.authority_for(on).is_none()
    }

    /// Whether a relation or routine has since moved to a schema on which `role` lacks USAGE.
    pub(crate) fn has_moved_out_of_reach(&self, role: u32, on: ObjectAddress) -> bool {
        let Some(present) = &self.present else { return false };
        let schema = |view: &CatalogSnapshot| match on {
            ObjectAddress::Relation(oid, _) => view.relation(oid).map(|relation| relation.name().0),
            ObjectAddress::Routine(oid) => view.routine(oid).map(|routine| routine.namespace),
            _ => None,
        };
        schema(present).is_some_and(|now| {
            Some(now) != schema(self)
                && !present
                    .privileges_on(role, ObjectAddress::Schema(now))
                    .contains(crate::PrivilegeSet::USAGE)
        })
    }

    /// Returns the role as which an object's code runs.
    #[must_use]
    pub fn effective_owner(&self, on: ObjectAddress) -> u32 {
        self.authority_for(on).unwrap_or(self).owner_of(on)
    }

    /// Returns the role whose privileges apply to the relations in a view, or `None` if they are those of the session.
    #[must_use]
    pub fn view_privilege_role(&self, view: &ViewInfo) -> Option<u32> {
        let on = ObjectAddress::Relation(view.oid, 0);
        let Some(present) = self.present.as_ref().filter(|_| self.pinned.is_none()) else {
            return (!view.is_security_invoker()).then(|| self.owner_of(on));
        };
        match self.authority_for(on)?.relation(view.oid)? {
            Relation::View(now) if now.definition == view.definition && now.options == view.options => {
                present.view_privilege_role(now)
            }
            _ => None,
        }
    }

    /// Returns the row-level security settings that apply to a table.
    pub(crate) fn row_security_of(&self, table: &TableInfo) -> RowSecurity {
        let present =
            self.present.as_ref().and_then(|_| self.authority_for(ObjectAddress::Relation(table.oid, 0)));
        present.and_then(|present| present.table(table.oid)).map_or(table.security, |now| now.security)
    }

    /// Returns the policies that apply to a table.
    #[must_use]
    pub fn effective_policies(&self, table: u32) -> &[Arc<PolicyInfo>] {
        self.authority_for(ObjectAddress::Relation(table, 0)).map_or(&[], |view| view.policies_on(table))
    }

    /// Returns the present catalog, if this is a past snapshot.
    pub fn present(&self) -> Option<&Arc<CatalogSnapshot>> {
        self.present.as_ref()
    }

    /// Whether all enum labels, and the names of all fields of rows, are the same in this past snapshot as at present.
    pub fn has_present_value_names(&self) -> bool {
        let present = self.authority();
        let same_fields = |then: &[ColumnInfo], now: &[ColumnInfo]| {
            then.iter().zip(now).all(|(then, now)| (&then.name, then.dropped) == (&now.name, now.dropped))
        };
        let same_type =
            |then: &Arc<TypeInfo>| match (&then.kind, present.type_info(then.oid).map(|now| &now.kind)) {
                (TypeKind::Enum(then), Some(TypeKind::Enum(now))) => then
                    .labels()
                    .iter()
                    .all(|label| now.label_by_oid(label.oid).is_some_and(|same| same.name == label.name)),
                (TypeKind::Composite(then), Some(TypeKind::Composite(now))) => same_fields(then, now),
                _ => true,
            };
        let same_row_type = |column: &ColumnInfo| {
            let ty = column.ty.element().unwrap_or(column.ty);
            let [then, now] =
                [self, present].map(|view| view.relation(ty.oid.checked_sub(ROW_TYPE_OID_OFFSET)?));
            then.zip(now).is_none_or(|(then, now)| same_fields(then.columns(), now.columns()))
        };
        self.types().all(same_type) && self.relations().flat_map(Relation::columns).all(same_row_type)
    }

    /// Whether every object and column that a present policy condition uses existed in this past snapshot. Otherwise its names
    /// could resolve to other objects.
    #[must_use]
    pub fn has_references_of(&self, condition: &ViewInfo) -> bool {
        condition.definition.references().iter().all(|used| {
            let oid = used.oid.checked_sub(ROW_TYPE_OID_OFFSET).unwrap_or(used.oid);
            match self.table(oid) {
                Some(table) => used.used.iter().all(|column| *column < table.columns.len()),
                None => {
                    oid < FIRST_USER_OID
                        || self.routine(oid).is_some()
                        || self.type_info(oid).is_some()
                        || self.collation_name(oid).is_some()
                }
            }
        })
    }
}
