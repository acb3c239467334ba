//! The statements for foreign-data wrappers, servers and user mappings.
//!
//! | module | job |
//! | --- | --- |
//! | `options` | OPTIONS clauses, and the wrapper's functions |
//! | `table` | CREATE, ALTER and TRUNCATE of foreign tables |
//! | `import` | IMPORT FOREIGN SCHEMA |

mod import;
mod options;
mod table;

use sextant_catalog::{
    ForeignDefinition, ForeignKind, ForeignObject, ForeignOptions, PUBLIC_GRANTEE, PrivilegeSet,
};
use sextant_parser::ast::{
    CreateServer, ForeignOptionChange, ForeignStatement, ObjectKind, RoleName, UserMappingName,
    WrapperFunction,
};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};
pub(super) use table::refuse_foreign_hierarchy;

use self::options::additions;
use super::Ddl;
use super::cascade::DropBehavior;

/// Returns the kind of a wrapper or a server.
pub(super) fn foreign_kind(kind: ObjectKind) -> Option<ForeignKind> {
    match kind {
        ObjectKind::ForeignDataWrapper => Some(ForeignKind::Wrapper),
        ObjectKind::Server => Some(ForeignKind::Server),
        _ => None,
    }
}

fn duplicate(kind: ForeignKind, name: &str) -> String {
    format!("{} \"{name}\" already exists", kind.name())
}

impl Ddl<'_> {
    pub(super) async fn foreign_statement(&mut self, statement: &ForeignStatement) -> SqlResult<()> {
        use ForeignStatement as S;
        match statement {
            S::CreateWrapper { name, functions, options } => {
                self.create_wrapper(name, functions, &additions(options)).await
            }
            S::AlterWrapper { name, functions, changes } => {
                self.require_superuser_for("alter", name)?;
                let mut wrapper = self.lock_foreign_object(ForeignKind::Wrapper, name).await?;
                self.set_wrapper_functions(&mut wrapper, functions)?;
                self.alter_foreign_object(wrapper, changes).await
            }
            S::CreateServer(create) => self.create_server(create).await,
            S::AlterServer { name, version, changes } => {
                let mut server = self.lock_foreign_object(ForeignKind::Server, name).await?;
                if let (ForeignDefinition::Server { version: own, .. }, Some(new)) =
                    (&mut server.definition, version)
                {
                    own.clone_from(new);
                }
                self.alter_foreign_object(server, changes).await
            }
            S::CreateUserMapping { if_not_exists, mapping, options } => {
                self.create_user_mapping(mapping, &additions(options), *if_not_exists).await
            }
            S::AlterUserMapping { mapping, changes } => {
                let found = self.lock_user_mapping(mapping).await?;
                self.alter_foreign_object(found, changes).await
            }
            S::DropUserMapping { if_exists, mapping } => match self.lock_user_mapping(mapping).await {
                Err(missing) if missing.sqlstate == sqlstate::UNDEFINED_OBJECT => {
                    self.skip_or_fail(missing, *if_exists)
                }
                found => self.drop_objects(&[found?.id()], DropBehavior::of(false)).await,
            },
            S::CreateTable(create) => Box::pin(self.create_foreign_table(create)).await,
            S::ImportSchema(import) => Box::pin(self.import_foreign_schema(import)).await,
        }
    }

    fn require_superuser_for(&mut self, verb: &str, wrapper: &str) -> SqlResult<()> {
        if self.is_superuser() {
            return Ok(());
        }
        let message = format!("permission denied to {verb} foreign-data wrapper \"{wrapper}\"");
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .hint(format!("Must be superuser to {verb} a foreign-data wrapper.")))
    }

    /// Locks a wrapper or a server that the current role must own, and returns its definition as of then.
    pub(super) async fn lock_foreign_object(
        &mut self,
        kind: ForeignKind,
        name: &str,
    ) -> SqlResult<ForeignObject> {
        let found = self.view().foreign_object_named(kind, name)?;
        self.must_own(found.address())?;
        self.lock_oid(found.oid, TableLock::ShareUpdateExclusive).await?;
        self.view().foreign_object(kind, found.oid).ok_or_else(sextant_catalog::concurrent_ddl_error)
    }

    /// Returns a wrapper or a server on which the current role has USAGE.
    fn usable_foreign_object(&mut self, kind: ForeignKind, name: &str) -> SqlResult<ForeignObject> {
        let found = self.view().foreign_object_named(kind, name)?;
        self.require_privilege(found.address(), PrivilegeSet::USAGE).map(|()| found)
    }

    /// Fails with 42710, or gives a notice under IF NOT EXISTS.
    fn skip_duplicate(&mut self, message: String, if_not_exists: bool) -> SqlResult<()> {
        if !if_not_exists {
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        self.notices.push(Notice::already_exists(format!("{message}, skipping")));
        Ok(())
    }

    fn new_foreign_object(&self, name: &str, definition: ForeignDefinition) -> ForeignObject {
        ForeignObject {
            oid: self.db.catalog.allocate_oid(),
            name: name.to_owned(),
            options: ForeignOptions::default(),
            definition,
        }
    }

    async fn create_foreign_object(
        &mut self,
        mut new: ForeignObject,
        options: &[ForeignOptionChange],
        owner: Option<u32>,
    ) -> SqlResult<()> {
        new.options = self.changed_options(&new.options, options, (&new, new.kind().class())).await?;
        self.db.catalog.create_foreign_object(self.txn, &new, owner).await
    }

    async fn alter_foreign_object(
        &mut self,
        mut changed: ForeignObject,
        changes: &[ForeignOptionChange],
    ) -> SqlResult<()> {
        if !changes.is_empty() {
            changed.options =
                self.changed_options(&changed.options, changes, (&changed, changed.kind().class())).await?;
        }
        self.db.catalog.put_object(self.txn, changed.to_catalog_row()).await
    }

    async fn create_wrapper(
        &mut self,
        name: &str,
        functions: &[WrapperFunction],
        options: &[ForeignOptionChange],
    ) -> SqlResult<()> {
        self.require_superuser_for("create", name)?;
        if self.view().foreign_object_named(ForeignKind::Wrapper, name).is_ok() {
            return self.skip_duplicate(duplicate(ForeignKind::Wrapper, name), false);
        }
        let mut new = self.new_foreign_object(name, ForeignDefinition::Wrapper { handler: 0, validator: 0 });
        self.set_wrapper_functions(&mut new, functions)?;
        self.create_foreign_object(new, options, Some(self.ctx.role())).await
    }

    async fn create_server(&mut self, create: &CreateServer) -> SqlResult<()> {
        if self.view().foreign_object_named(ForeignKind::Server, &create.name).is_ok() {
            return self.skip_duplicate(duplicate(ForeignKind::Server, &create.name), create.if_not_exists);
        }
        let wrapper = self.usable_foreign_object(ForeignKind::Wrapper, &create.wrapper)?.oid;
        let (server_type, version) = (create.server_type.clone(), create.version.clone());
        let new = self
            .new_foreign_object(&create.name, ForeignDefinition::Server { wrapper, server_type, version });
        self.create_foreign_object(new, &additions(&create.options), Some(self.ctx.role())).await
    }

    /// Returns the role of a user mapping, its name, and its server. The server's owner may define any mapping, and
    /// a role with USAGE on the server its own.
    fn user_and_server(&mut self, mapping: &UserMappingName) -> SqlResult<(u32, String, u32)> {
        let (view, is_public) = (self.view(), mapping.role == RoleName::Public);
        let role = if is_public { PUBLIC_GRANTEE } else { self.role(&mapping.role)? };
        let server = view.foreign_object_named(ForeignKind::Server, &mapping.server)?;
        match role == self.ctx.role() && !view.has_ownership(role, server.address()) {
            true => self.require_privilege(server.address(), PrivilegeSet::USAGE)?,
            false => self.must_own(server.address())?,
        }
        let name = if is_public {
            "public".to_owned()
        } else {
            self.ctx.role_display_name(&view, role).into_owned()
        };
        Ok((role, name, server.oid))
    }

    async fn create_user_mapping(
        &mut self,
        mapping: &UserMappingName,
        options: &[ForeignOptionChange],
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let (role, user, server) = self.user_and_server(mapping)?;
        if self.view().user_mapping(role, server).is_some() {
            let message =
                format!("user mapping for \"{user}\" already exists for server \"{}\"", mapping.server);
            return self.skip_duplicate(message, if_not_exists);
        }
        // The role counts as the owner, so that it cannot be dropped before its mapping.
        let new = self.new_foreign_object("", ForeignDefinition::UserMapping { role, server });
        self.create_foreign_object(new, options, (role != PUBLIC_GRANTEE).then_some(role)).await
    }

    async fn lock_user_mapping(&mut self, mapping: &UserMappingName) -> SqlResult<ForeignObject> {
        let (role, user, server) = self.user_and_server(mapping)?;
        let found = self.view().user_mapping(role, server).ok_or_else(|| {
            let message =
                format!("user mapping for \"{user}\" does not exist for server \"{}\"", mapping.server);
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })?;
        self.lock_oid(found.oid, TableLock::ShareUpdateExclusive).await?;
        self.view()
            .foreign_object(ForeignKind::UserMapping, found.oid)
            .ok_or_else(sextant_catalog::concurrent_ddl_error)
    }

    pub(super) async fn rename_foreign_object(
        &mut self,
        kind: ForeignKind,
        name: &str,
        to: &str,
    ) -> SqlResult<()> {
        let found = self.lock_foreign_object(kind, name).await?;
        if self.view().foreign_object_named(kind, to).is_ok() {
            return self.skip_duplicate(duplicate(kind, to), false);
        }
        self.alter_foreign_object(ForeignObject { name: to.to_owned(), ..found }, &[]).await
    }

    /// Changes the owner of a wrapper or a server. A user mapping stays with its role.
    pub(super) async fn change_foreign_owner(&mut self, oid: u32, owner: u32) -> SqlResult<()> {
        let view = self.view();
        let Some(object) = view.any_foreign_object(oid).filter(|one| one.kind() != ForeignKind::UserMapping)
        else {
            return Ok(());
        };
        match view.wrapper_of(&object) {
            None => {
                self.require_superuser_for("change owner of", &object.name)?;
                if !view.is_superuser(owner) {
                    let message = format!(
                        "permission denied to change owner of foreign-data wrapper \"{}\"",
                        object.name
                    );
                    return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
                        .hint("The owner of a foreign-data wrapper must be a superuser."));
                }
            }
            Some(wrapper) if !self.is_superuser() => {
                self.check_new_owner(owner, None)?;
                if !view.privileges_on(owner, wrapper.address()).contains(PrivilegeSet::USAGE) {
                    return Err(view.permission_denied(wrapper.address()));
                }
            }
            Some(_) => {}
        }
        self.db.catalog.set_owner(self.txn, object.address(), owner).await
    }
}
