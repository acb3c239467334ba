//! Privilege checks for DDL. Each statement checks before it locks its target, so that a role without privileges cannot block others,
//! and again afterwards, because the target may have been replaced.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, DeclaredType, IndexColumn, IndexExpr, KeySource, NameResolver, ObjectAddress, ObjectId,
    PrivilegeSet, Relation, RoutineInfo, TableInfo, TypeInfo, identifiers,
};
use sextant_parser::ast::{ObjectName, RoleName};
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{SqlResult, SqlType, TypeCatalog};

use super::role::denied;
use crate::ddl::Ddl;

impl Ddl<'_> {
    /// Returns the catalog snapshot for privilege checks, or `None` if the current role is a superuser.
    pub(crate) fn view_unless_superuser(&mut self) -> Option<Arc<CatalogSnapshot>> {
        let view = self.view();
        (!view.is_superuser(self.ctx.role())).then_some(view)
    }

    /// Fails with 42501 unless the current role has the privileges of the object's owner.
    pub(crate) fn must_own(&mut self, on: ObjectAddress) -> SqlResult<()> {
        let Some(view) = self.view_unless_superuser() else { return Ok(()) };
        let on = view.containing_object(on);
        match on {
            // The caller has already checked the permission to alter roles.
            ObjectAddress::Role(_) => Ok(()),
            _ if view.has_ownership(self.ctx.role(), on) => {
                self.owned.push(on);
                Ok(())
            }
            ObjectAddress::Database(oid) => {
                Err(denied(format!("must be owner of database {}", self.ctx.database_name(&view, oid))))
            }
            ObjectAddress::Type(oid) => {
                Err(denied(format!("must be owner of type {}", self.type_display_name(&view, oid))))
            }
            ObjectAddress::Relation(oid, column) if column > 0 => Err(denied(format!(
                "must be owner of relation {}",
                view.kind_and_name(ObjectAddress::Relation(oid, 0)).1
            ))),
            _ => Err(view.not_owner_error(on)),
        }
    }

    /// Fails like [`Ddl::must_own`] unless the current role owns a table or index, or has the MAINTAIN privilege on the table.
    pub(crate) fn must_maintain(&mut self, on: ObjectAddress) -> SqlResult<()> {
        self.must_own(on)
            .or_else(|error| if self.view().may_maintain(self.ctx.role(), on) { Ok(()) } else { Err(error) })
    }

    /// Returns the partitions of a table at every level, for privilege checks.
    pub(crate) fn partitions_below(&mut self, table: u32) -> Vec<ObjectAddress> {
        let view = self.view_unless_superuser().filter(|view| view.is_partitioned(table));
        let all = view.map(|view| view.table_and_descendants(table)).unwrap_or_default();
        all.into_iter().filter(|oid| *oid != table).map(|oid| ObjectAddress::Relation(oid, 0)).collect()
    }

    /// Fails with 42501 without the CREATE privilege on a schema, which every new name in it needs.
    pub(crate) fn require_create(&mut self, schema: u32) -> SqlResult<()> {
        let view = self.view();
        self.ctx.check_create_privilege(&view, schema)
    }

    /// Applies [`Ddl::require_create`] for a new index of a table. Each partition gets an index in its own schema.
    pub(crate) fn require_create_for_index(&mut self, table: &TableInfo) -> SqlResult<()> {
        self.require_create(table.namespace)?;
        let (view, below) =
            (self.view(), if self.only { Vec::new() } else { self.partitions_below(table.oid) });
        let mut partitions = below.into_iter().filter_map(|part| view.table(part.object_key().1));
        partitions.try_for_each(|part| self.require_create(part.namespace))
    }

    pub(crate) fn must_own_relation(&mut self, relation: &Relation) -> SqlResult<()> {
        self.must_own(ObjectAddress::Relation(relation.oid(), 0))
    }

    /// Fails with 42501 unless the current role owns the object or its schema. Either is enough to drop the object.
    pub(crate) fn must_own_or_schema(&mut self, on: ObjectAddress, schema: u32) -> SqlResult<()> {
        match self.view_unless_superuser() {
            Some(view) if view.has_ownership(self.ctx.role(), ObjectAddress::Schema(schema)) => Ok(()),
            Some(_) => self.must_own(on),
            None => Ok(()),
        }
    }

    /// Fails with 42501 unless the current role has at least one of these privileges on the object.
    pub(crate) fn require_privilege(&mut self, on: ObjectAddress, any_of: PrivilegeSet) -> SqlResult<()> {
        match self.view_unless_superuser() {
            Some(view) if (view.privileges_on(self.ctx.role(), on) & any_of).is_empty() => Err(match on {
                ObjectAddress::Database(oid) => self.ctx.database_permission_error(&view, oid),
                ObjectAddress::Type(oid) => {
                    denied(format!("permission denied for type {}", self.type_display_name(&view, oid)))
                }
                _ => view.permission_denied(on),
            }),
            Some(view) => {
                self.note_if_owned(&view, on);
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Records that the statement may have a privilege only because the role owns the object.
    fn note_if_owned(&mut self, view: &CatalogSnapshot, on: ObjectAddress) {
        if view.has_ownership(self.ctx.role(), on) {
            self.owned.push(on);
        }
    }

    /// Returns a type's name, schema-qualified if the search path would not find it.
    fn type_display_name(&self, view: &CatalogSnapshot, oid: u32) -> String {
        let names = NameResolver::new(Some(view), &self.ctx.session().search_path);
        names.object_name(SqlType::REGTYPE, oid).unwrap_or_default()
    }

    /// Fails with 42501 without the TRUNCATE privilege on the table.
    pub(crate) fn check_truncate_privilege(&mut self, table: &TableInfo) -> SqlResult<()> {
        self.require_privilege(ObjectAddress::Relation(table.oid, 0), PrivilegeSet::TRUNCATE)
    }

    /// Fails with 42501 without the SELECT privilege that LIKE needs on its source relation.
    pub(crate) fn check_like_privilege(&mut self, relation: u32) -> SqlResult<()> {
        self.require_privilege(ObjectAddress::Relation(relation, 0), PrivilegeSet::SELECT)
    }

    /// Fails with 42501 unless the role has the REFERENCES privilege on the table or on at least one of its columns.
    pub(crate) fn check_any_references_privilege(&mut self, table: &TableInfo) -> SqlResult<()> {
        let columns: Vec<usize> = table.live_columns().map(|(n, _)| n).collect();
        match columns.iter().any(|n| self.check_references_privilege(table.oid, &[*n]).is_ok()) {
            true => Ok(()),
            false => self.check_references_privilege(table.oid, &[]),
        }
    }

    /// Fails with 42501 unless the role has the REFERENCES privilege on the table or on all of `columns`.
    pub(crate) fn check_references_privilege(&mut self, table: u32, columns: &[usize]) -> SqlResult<()> {
        let Some(view) = self.view_unless_superuser() else { return Ok(()) };
        let role = self.ctx.role();
        let has = |column: i32| {
            view.privileges_on(role, ObjectAddress::Relation(table, column))
                .contains(PrivilegeSet::REFERENCES)
        };
        if has(0) || !columns.is_empty() && columns.iter().all(|n| has(*n as i32 + 1)) {
            self.note_if_owned(&view, ObjectAddress::Relation(table, 0));
            return Ok(());
        }
        Err(view.permission_denied(ObjectAddress::Relation(table, 0)))
    }

    /// Fails with 42501 without the USAGE privilege on a user-defined type.
    pub(crate) fn check_type_usage(&mut self, declared: Option<&Arc<TypeInfo>>) -> SqlResult<()> {
        match declared {
            Some(info) => self.require_privilege(ObjectAddress::Type(info.oid), PrivilegeSet::USAGE),
            None => Ok(()),
        }
    }

    /// Fails with 42501 without the USAGE privilege on a type that the statement names and has given a new dependent since `before`.
    /// This covers every stored expression. A definition that the statement only copies or rewrites needs no privilege.
    pub(crate) fn check_usage_of_named_types(&mut self, before: &CatalogSnapshot) -> SqlResult<()> {
        let Some(view) = self.view_unless_superuser() else { return Ok(()) };
        for oid in self.spellings.named_types() {
            if view.privileges_on(self.ctx.role(), ObjectAddress::Type(oid)).contains(PrivilegeSet::USAGE) {
                continue;
            }
            let has_new_dependent = |ty: u32| {
                let old = before.dependents(ObjectId::Type(ty));
                view.dependents(ObjectId::Type(ty)).iter().any(|edge| !old.contains(edge))
            };
            if has_new_dependent(oid) || has_new_dependent(oid | ARRAY_TYPE_OID_OFFSET) {
                self.require_privilege(ObjectAddress::Type(oid), PrivilegeSet::USAGE)?;
            }
        }
        Ok(())
    }

    /// Applies [`Ddl::check_type_usage`] to a type in the signature of a new routine.
    pub(crate) fn check_declared_type_usage(&mut self, of: DeclaredType) -> SqlResult<()> {
        let view = self.view();
        self.check_type_usage(view.type_info(of.defining_oid()))
    }

    /// Fails with 42501 without the USAGE privilege on the types of a query's columns.
    pub(crate) fn check_column_type_usage(&mut self, columns: &[sextant_session::Column]) -> SqlResult<()> {
        let view = self.view();
        columns.iter().try_for_each(|column| {
            self.check_type_usage(view.user_type_info(column.ty.element().unwrap_or(column.ty)))
        })
    }

    /// Fails with 42501 without the EXECUTE privilege on the functions in a new index or partition key.
    pub(crate) fn check_key_functions(
        &mut self,
        keys: &[IndexColumn],
        predicate: Option<&Arc<IndexExpr>>,
    ) -> SqlResult<()> {
        let keys = keys.iter().filter_map(|column| match &column.source {
            KeySource::Expr(expr) => Some(expr),
            KeySource::Column(_) => None,
        });
        let view = self.view();
        keys.chain(predicate).try_for_each(|expr| expr.require_privileges(&view, self.ctx.role()))
    }

    /// Checks a change of ownership: the current role must be a member of the new owner, and the new owner needs CREATE on the
    /// schema.
    pub(crate) fn check_new_owner(&mut self, owner: u32, schema: Option<u32>) -> SqlResult<()> {
        let Some(view) = self.view_unless_superuser() else { return Ok(()) };
        self.must_be_member(owner)?;
        let on = schema.map(ObjectAddress::Schema);
        match on.filter(|on| !view.privileges_on(owner, *on).contains(PrivilegeSet::CREATE)) {
            Some(on) => Err(view.permission_denied(on)),
            None => Ok(()),
        }
    }

    /// Fails with 42501 unless the current role is a member of the role `of`.
    pub(crate) fn must_be_member(&mut self, of: u32) -> SqlResult<()> {
        let view = self.view();
        if view.can_set_role(self.ctx.role(), of) {
            return Ok(());
        }
        Err(denied(format!("must be member of role \"{}\"", self.ctx.role_display_name(&view, of))))
    }

    /// Returns the OID of a role named in a statement.
    pub(crate) fn role(&mut self, name: &RoleName) -> SqlResult<u32> {
        let view = self.view();
        self.ctx.resolve_role(&view, name)
    }

    /// Applies [`Ddl::must_own_or_schema`] to a routine. The error names the routine as the statement does.
    pub(crate) fn may_drop_routine(&mut self, routine: &RoutineInfo, name: &ObjectName) -> SqlResult<()> {
        let word = routine.kind_name();
        let owned = self.must_own_or_schema(ObjectAddress::Routine(routine.oid), routine.namespace);
        owned.map_err(|_| denied(format!("must be owner of {word} {}", identifiers::display_name(name))))
    }

    /// Fails with 42501 without the EXECUTE privilege on a trigger function.
    pub(crate) fn check_execute_privilege(
        &mut self,
        routine: &RoutineInfo,
        name: &ObjectName,
    ) -> SqlResult<()> {
        let allowed = self.require_privilege(ObjectAddress::Routine(routine.oid), PrivilegeSet::EXECUTE);
        allowed.map_err(|_| {
            denied(format!("permission denied for function {}", identifiers::display_name(name)))
        })
    }

    /// Checks that the current role owns a routine, and returns the routine.
    pub(crate) fn require_routine_owner(&mut self, routine: Arc<RoutineInfo>) -> SqlResult<Arc<RoutineInfo>> {
        self.must_own(ObjectAddress::Routine(routine.oid))?;
        Ok(routine)
    }
}
