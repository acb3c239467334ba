//! REASSIGN OWNED and DROP OWNED, and the dependency check of DROP ROLE.

use std::sync::Arc;

use sextant_catalog::{
    Acl, AclObjectKind, BOOTSTRAP_SUPERUSER_OID, CatalogSnapshot, DefaultAclKey, NameResolver, ObjectAddress,
    ObjectId, PrivilegeSet, Relation,
};
use sextant_executor::large_objects;
use sextant_executor::large_objects::LargeObjectMetadata;
use sextant_expr::LargeObjectOp;
use sextant_parser::ast::{DropOwned, ReassignOwned, RoleName};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Isolation, Snapshot};
use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use crate::ddl::Ddl;
use crate::ddl::cascade::DropBehavior;

/// The maximum number of dependent objects that the DROP ROLE error lists.
const SHOWN_MAX: usize = 100;

/// Describes the objects that a role owns or has privileges on, in OID order.
fn dependents(ctx: &SessionContext, view: &CatalogSnapshot, role: u32) -> Vec<(u32, i32, String)> {
    let mut found: Vec<(u32, i32, String)> = Vec::new();
    for on in owned(view, role) {
        found.push((on.object_key().1, 0, format!("owner of {}", described(ctx, view, on))));
    }
    for (place, _) in view.acls().filter(|(_, acl)| acl.mentions_role(role)) {
        let on = ObjectAddress::from_object_key(*place).filter(|on| view.owner_of(*on) != role);
        let shown = on.filter(|on| is_there(view, *on)).map(|on| described(ctx, view, on));
        found.extend(shown.map(|shown| (place.1, place.2, format!("privileges for {shown}"))));
    }
    for (place, acl) in view.default_acls() {
        let shown = described_default(ctx, view, place);
        if place.0 == role {
            found.push((u32::MAX, 0, format!("owner of {shown}")));
        } else if acl.mentions_role(role) {
            found.push((u32::MAX, 1, format!("privileges for {shown}")));
        }
    }
    for policy in view.policies().filter(|policy| policy.roles.contains(&role)) {
        found.push((policy.oid, 0, format!("target of {}", view.describe_policy(policy))));
    }
    found.sort();
    found
}

/// Counts the objects in another database that depend on a role, excluding objects shared by all databases.
fn count_elsewhere(view: &CatalogSnapshot, role: u32) -> usize {
    let own = |place: &(u32, u32, i32)| {
        !matches!(ObjectAddress::from_object_key(*place), Some(ObjectAddress::Database(_)))
    };
    let owned = owned(view, role).into_iter().filter(|on| own(&on.object_key())).count();
    let given = view.acls().filter(|(place, acl)| own(place) && acl.mentions_role(role)).count();
    let later = view.default_acls().filter(|((of, ..), acl)| *of == role || acl.mentions_role(role)).count();
    owned + given + later + view.policies().filter(|policy| policy.roles.contains(&role)).count()
}

/// Returns the large objects in another database that a role owns or has privileges on.
async fn large_objects_of(db: &Arc<OpenDatabase>, role: u32) -> SqlResult<Vec<LargeObjectMetadata>> {
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    large_objects::find_objects_depending_on_role(&db.catalog.view(None), txn.snapshot(), role).await
}

/// Fails with 2BP01 if the role owns objects or has privileges on objects in any database. `newest` sees the large objects of the
/// current transaction.
pub(crate) async fn refuse_role_in_use(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (view, newest): (&CatalogSnapshot, Snapshot),
    role: u32,
) -> SqlResult<()> {
    let name = ctx.role_display_name(view, role);
    let mut lines: Vec<String> = dependents(ctx, view, role).into_iter().map(|(.., line)| line).collect();
    let objects = large_objects::find_objects_depending_on_role(view, newest, role).await?;
    lines.extend(objects.iter().map(|object| {
        let how = if object.owner_oid == role { "owner of" } else { "privileges for" };
        format!("{how} large object {}", object.oid)
    }));
    let settings = view.parameter_acls().filter(|(_, acl)| acl.mentions_role(role));
    lines.extend(settings.map(|(setting, _)| format!("privileges for parameter {setting}")));
    for other in view.databases().filter(|other| other.oid != view.current_database_oid()) {
        let other_db = db.open_sibling(other).await?;
        let there = other_db.catalog.view(None);
        match count_elsewhere(&there, role) + large_objects_of(&other_db, role).await?.len() {
            0 => {}
            1 => lines.push(format!("1 object in database {}", other.name)),
            more => lines.push(format!("{more} objects in database {}", other.name)),
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    if lines.len() > SHOWN_MAX {
        let more = lines.len() - SHOWN_MAX;
        lines.truncate(SHOWN_MAX);
        lines.push(format!("and {more} other objects (see server log for list)"));
    }
    let message = format!("role \"{name}\" cannot be dropped because some objects depend on it");
    Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message).detail(lines.join("\n")))
}

/// Returns false if `on` is a column that was dropped, or whose relation was dropped.
fn is_there(view: &CatalogSnapshot, on: ObjectAddress) -> bool {
    match on {
        ObjectAddress::Relation(oid, column) if column > 0 => match view.relation(oid) {
            Some(Relation::Table(table)) => {
                table.columns.get(column as usize - 1).is_some_and(|column| !column.dropped)
            }
            other => other.is_some(),
        },
        _ => true,
    }
}

/// Describes an object for messages, such as `table t`, `column a of table s.t` or `function f(integer)`.
fn described(ctx: &SessionContext, view: &CatalogSnapshot, on: ObjectAddress) -> String {
    let names = NameResolver::new(Some(view), &ctx.session().search_path);
    let (word, plain) = view.kind_and_name(on);
    let name = |ty: SqlType, oid: u32| names.object_name(ty, oid).unwrap_or_else(|| plain.clone());
    match on {
        ObjectAddress::Relation(oid, 0) => format!("{word} {}", name(SqlType::REGCLASS, oid)),
        ObjectAddress::Relation(oid, column) => {
            let columns = view.relation(oid).map_or(&[][..], Relation::columns);
            let column = columns.get(column as usize - 1).map_or("", |column| &column.name);
            format!("column {column} of {word} {}", name(SqlType::REGCLASS, oid))
        }
        ObjectAddress::Type(oid) => format!("{word} {}", name(SqlType::REGTYPE, oid)),
        ObjectAddress::Routine(oid) => format!("{word} {}", name(SqlType::REGPROCEDURE, oid)),
        ObjectAddress::TextSearch(kind, oid) => {
            format!("{word} {}", names.text_search_name(kind, oid).unwrap_or(plain))
        }
        ObjectAddress::Foreign(kind, _) => format!("{} {plain}", kind.name()),
        ObjectAddress::Database(oid) => format!("{word} {}", ctx.database_name(view, oid)),
        _ => format!("{word} {plain}"),
    }
}

fn described_default(
    ctx: &SessionContext,
    view: &CatalogSnapshot,
    (role, schema, kind): &DefaultAclKey,
) -> String {
    let what = match kind {
        AclObjectKind::Table => "relations",
        AclObjectKind::Sequence => "sequences",
        AclObjectKind::Routine => "functions",
        AclObjectKind::Schema => "schemas",
        _ => "types",
    };
    let role = ctx.role_display_name(view, *role);
    let shown = format!("default privileges on new {what} belonging to role {role}");
    match view.namespace_name(*schema) {
        Some(schema) => format!("{shown} in schema {schema}"),
        None => shown,
    }
}

impl Ddl<'_> {
    /// Resolves the listed roles and checks that the current role has the privileges of each.
    fn owners(&mut self, roles: &[RoleName], verb: &str) -> SqlResult<Vec<u32>> {
        let owners = self.resolve_roles(roles)?;
        let view = self.view();
        if owners.iter().any(|owner| !view.inherits_privileges(self.ctx.role(), *owner)) {
            let message = format!("permission denied to {verb} objects");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        Ok(owners)
    }

    /// Returns the large objects that a role owns.
    async fn objects_of(&mut self, owner: u32) -> SqlResult<Vec<LargeObjectMetadata>> {
        let (view, newest) = (self.view(), self.txn.unbounded_snapshot());
        let mut found = Vec::new();
        for object in large_objects::find_objects_depending_on_role(&view, newest.clone(), owner).await? {
            if object.owner_oid == owner {
                found.push(large_objects::find_metadata(&view, &newest, object.oid).await?);
            }
        }
        Ok(found)
    }

    /// Rejects the bootstrap superuser, which owns the system objects, and the predefined roles.
    fn refuse_system_owner(&mut self, owner: u32, doing: &str) -> SqlResult<()> {
        let view = self.view();
        if owner != BOOTSTRAP_SUPERUSER_OID && view.role(owner).is_none_or(|role| !role.is_system()) {
            return Ok(());
        }
        let name = self.ctx.role_display_name(&view, owner);
        let message = format!(
            "cannot {doing} objects owned by role {name} because they are required by the database system"
        );
        Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message))
    }

    pub(crate) async fn reassign_owned(&mut self, reassign: &ReassignOwned) -> SqlResult<()> {
        let owners = self.owners(&reassign.roles, "reassign")?;
        let new = self.owners(std::slice::from_ref(&reassign.new_owner), "reassign")?;
        let Some(new) = new.first().copied() else { return Ok(()) };
        for owner in owners {
            self.refuse_system_owner(owner, "reassign ownership of")?;
            let view = self.view();
            for on in owned(&view, owner) {
                // PostgreSQL checks these kinds as for OWNER TO, but not relations and types.
                match on {
                    _ if owner == new => {}
                    ObjectAddress::Routine(oid) => {
                        let schema =
                            view.routine(oid).filter(|one| one.cast().is_none() && one.rule().is_none());
                        self.check_new_owner(new, schema.map(|routine| routine.namespace))?;
                    }
                    ObjectAddress::TextSearch(_, oid) => {
                        self.check_new_owner(new, view.text_search_object(oid).map(|one| one.namespace))?;
                    }
                    ObjectAddress::Collation(oid) => {
                        self.check_new_owner(new, view.collation_name(oid).map(|(schema, _)| schema))?;
                    }
                    ObjectAddress::Schema(_) => {
                        self.require_privilege(
                            self.db.catalog.current_database_address(),
                            PrivilegeSet::CREATE,
                        )?;
                    }
                    ObjectAddress::Database(_) if !self.has_createdb() => {
                        return Err(super::role::denied("permission denied to change owner of database"));
                    }
                    _ => {}
                }
                match on {
                    ObjectAddress::EventTrigger(oid) => self.change_event_trigger_owner(oid, new).await?,
                    ObjectAddress::Foreign(_, oid) => self.change_foreign_owner(oid, new).await?,
                    ObjectAddress::Publication(oid) => self.change_publication_owner(oid, new).await?,
                    ObjectAddress::Subscription(oid) => self.change_subscription_owner(oid, new).await?,
                    _ => self.db.catalog.set_owner(self.txn, on, new).await?,
                }
            }
            for object in self.objects_of(owner).await? {
                self.store_large_object_owner(object, new).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn drop_owned(&mut self, drop: &DropOwned) -> SqlResult<()> {
        let owners = self.owners(&drop.roles, "drop")?;
        for owner in &owners {
            self.refuse_system_owner(*owner, "drop")?;
            self.revoke_all_from_role(*owner).await?;
            for object in self.objects_of(*owner).await? {
                large_objects::run(LargeObjectOp::Unlink(object.oid), self.db, self.ctx, self.txn).await?;
            }
        }
        let view = self.view();
        let objects = owners.iter().flat_map(|owner| owned(&view, *owner)).filter_map(|on| match on {
            ObjectAddress::Routine(oid) => view.routine(oid).map(|routine| ObjectId::from_routine(routine)),
            // As in PostgreSQL, only DROP SUBSCRIPTION removes one, because it also drops the slot.
            ObjectAddress::Subscription(_) => None,
            other => view.object_by_key(other.object_key()),
        });
        self.drop_objects(&objects.collect::<Vec<_>>(), DropBehavior::of(drop.cascade)).await
    }

    /// Revokes all privileges granted to a role, and removes the role's default privileges.
    async fn revoke_all_from_role(&mut self, role: u32) -> SqlResult<()> {
        self.remove_role_from_policies(role).await?;
        self.revoke_parameters_from_role(role).await?;
        let view = self.view();
        let inherits = |role: u32, of: u32| view.inherits_privileges(role, of);
        // Like REVOKE, this removes only what the current role granted or could have granted.
        let current = self.ctx.role();
        let is_revocable = |grantor| view.has_privs_of(current, grantor);
        for (place, acl) in view.acls().filter(|(_, acl)| acl.mentions_role(role)) {
            let Some(on) = ObjectAddress::from_object_key(*place) else { continue };
            let owner = view.owner_of(on);
            if owner == role {
                continue;
            }
            let kept = acl.without_grants_to(role, &is_revocable, owner, &inherits)?;
            if kept == **acl && kept != acl.without_role(role, owner, &inherits)? {
                let name = match on {
                    ObjectAddress::Relation(oid, _) => view.relation(oid).map(|one| one.name().1),
                    ObjectAddress::Routine(oid) => view.routine(oid).map(|one| one.name.as_str()),
                    ObjectAddress::Type(oid) => view.type_info(oid).map(|one| one.name.as_str()),
                    ObjectAddress::Schema(oid) => view.namespace_name(oid),
                    ObjectAddress::Database(oid) => Some(self.ctx.database_name(&view, oid)),
                    _ => None,
                };
                let object = name.map_or_else(|| "an object".to_owned(), |name| format!("\"{name}\""));
                self.warn("01006", format!("no privileges could be revoked for {object}"));
            }
            // A role that can change nothing must not block others.
            if kept == **acl {
                continue;
            }
            let acl = Some(kept).filter(|acl| place.2 == 0 || *acl != Acl::default());
            self.db.catalog.set_acl(self.txn, on, acl).await?;
        }
        let newest = self.txn.unbounded_snapshot();
        for found in large_objects::find_objects_depending_on_role(&view, newest, role).await? {
            let acl = found.effective_acl();
            if acl.without_grants_to(role, &is_revocable, found.owner_oid, &inherits)? == acl {
                continue;
            }
            let object = large_objects::lock_metadata(&view, self.txn, found.oid).await?;
            if object.owner_oid != role {
                let kept = object.effective_acl().without_grants_to(
                    role,
                    &is_revocable,
                    object.owner_oid,
                    &inherits,
                )?;
                large_objects::put_metadata(
                    &view,
                    self.txn,
                    &LargeObjectMetadata { acl: Some(kept), ..object },
                )
                .await?;
            }
        }
        for (place, acl) in view.default_acls() {
            if place.0 == role {
                self.db.catalog.set_default_acl(self.txn, *place, None).await?;
            } else if acl.mentions_role(role) {
                let acl = acl.without_role(role, place.0, &inherits)?;
                let usual = if place.1 == 0 { Acl::default_for(place.2, place.0) } else { Acl::default() };
                let acl = Some(acl).filter(|acl| acl.clone().sorted() != usual.sorted());
                self.db.catalog.set_default_acl(self.txn, *place, acl).await?;
            }
        }
        Ok(())
    }
}

/// Returns the objects that a role owns, oldest first.
fn owned(view: &CatalogSnapshot, role: u32) -> Vec<ObjectAddress> {
    let own = view.owners().filter(|(_, owner)| *owner == role);
    let mut all: Vec<ObjectAddress> =
        own.filter_map(|((class, oid), _)| ObjectAddress::from_object_key((class, oid, 0))).collect();
    all.sort_by_key(|on| on.object_key().1);
    all
}
