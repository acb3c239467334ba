//! CREATE, ALTER and DROP EXTENSION.

use sextant_catalog::operators::{Operator, extension_operators};
use sextant_catalog::{BOOTSTRAP_SUPERUSER_OID, Extension, FIRST_USER_OID, ObjectAddress, ObjectId, PLPGSQL};
use sextant_functions::procedures;
use sextant_parser::ast::{AlterExtension, CreateExtension, ExtensionChange, FunctionSignature, ObjectName};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::drop::DropTarget;
use super::routine::duplicate_function;
use super::{Ddl, undefined_schema};

fn missing(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("extension \"{name}\" does not exist"))
}

/// Returns the extension that has a function or operator with this name and these parameter types.
fn extension_of_function(name: &str, types: &[u32]) -> Option<&'static Extension> {
    let is_it = |one: &&Operator| one.symbol == name && one.operand_types.iter().map(|ty| &ty.oid).eq(types);
    if let Some(operator) = extension_operators().iter().find(is_it) {
        return operator.extension;
    }
    Extension::providing_any_overload_of(name)?;
    procedures::named(name).iter().find(|one| one.arg_types().iter().map(|ty| &ty.oid).eq(types))?.extension()
}

impl Ddl<'_> {
    /// Whether an extension in the schema has a function with this name and these parameter types.
    pub(super) fn has_extension_function(&mut self, namespace: u32, name: &str, types: &[u32]) -> bool {
        extension_of_function(name, types)
            .is_some_and(|extension| self.view().extension_schema(extension) == Some(namespace))
    }

    /// Returns the installed extension whose function a signature names.
    pub(super) fn extension_of_signature(
        &mut self,
        signature: &FunctionSignature,
    ) -> Option<&'static Extension> {
        let (name, view) = (&signature.name, self.view());
        let extension = match signature.input_types() {
            Some(types) => {
                let types = types.into_iter().map(|ty| Some(self.routine_type(ty).ok()?.oid));
                extension_of_function(name.name(), &types.collect::<Option<Vec<_>>>()?)?
            }
            None => Extension::providing_all_overloads_of(name.name())?,
        };
        let own = view.extension_schema(extension)?;
        let is_found = match self.ctx.local_name(name).ok()?.schema() {
            Some(schema) => view.namespace(schema) == Some(own),
            None => self.ctx.effective_search_path(&view).any(|one| one == own),
        };
        is_found.then_some(extension)
    }

    /// Returns the OID of the function of an installed extension that a signature in GRANT or REVOKE names.
    pub(super) fn grantable_extension_function(
        &mut self,
        signature: &FunctionSignature,
    ) -> SqlResult<Option<u32>> {
        if self.extension_of_signature(signature).is_none() || !self.view().has_object_tables() {
            return Ok(None);
        }
        let name = signature.name.name();
        let mut found: Vec<_> = procedures::named(name).iter().filter(|one| one.supports_grants()).collect();
        if let Some(types) = signature.input_types() {
            let types =
                types.into_iter().map(|ty| Ok(self.routine_type(ty)?.oid)).collect::<SqlResult<Vec<_>>>()?;
            found.retain(|one| one.arg_types().iter().map(|ty| &ty.oid).eq(&types));
        }
        if found.len() > 1 {
            let message = format!("function name \"{name}\" is not unique");
            return Err(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message)
                .hint("Specify the argument list to select the function unambiguously."));
        }
        Ok(found.first().map(|one| one.oid))
    }

    /// Fails if a schema already has a type or function that the extension would put there.
    fn check_member_names(&mut self, extension: &Extension, namespace: u32) -> SqlResult<()> {
        for ty in extension.types() {
            self.refuse_type_name(namespace, ty.catalog_name())?;
        }
        for routine in self.view().routines().filter(|routine| routine.namespace == namespace) {
            if extension_of_function(&routine.name, &routine.input_oids())
                .is_some_and(|own| own.oid == extension.oid)
            {
                return Err(duplicate_function(&routine.name));
            }
        }
        Ok(())
    }

    pub(super) async fn create_extension(&mut self, create: &CreateExtension) -> SqlResult<()> {
        let name = &create.name;
        if self.view().find_extension(name).is_some() {
            let message = format!("extension \"{name}\" already exists");
            if !create.if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            self.notices.push(Notice::already_exists(format!("{message}, skipping")));
            return Ok(());
        }
        let Some(extension) = Extension::by_name(name) else {
            self.view().extension_package(name).ok_or_else(|| super::unavailable_extension(name))?;
            return Box::pin(self.create_packaged_extension(create, &[])).await;
        };
        if let Some(view) = self.view_unless_superuser() {
            let on_database = view.privileges_on(self.ctx.role(), view.current_database_address());
            let hint = match () {
                () if !extension.is_trusted() => Some("Must be superuser to create this extension."),
                () if on_database.contains(sextant_catalog::PrivilegeSet::CREATE) => None,
                () => Some("Must have CREATE privilege on current database to create this extension."),
            };
            if let Some(hint) = hint {
                let message = format!("permission denied to create extension \"{name}\"");
                return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message).hint(hint));
            }
        }
        let has_own_schema = extension.script().is_some_and(|script| script.has_own_schema);
        let namespace = match &create.schema {
            None if has_own_schema => sextant_catalog::PG_CATALOG,
            Some(schema) => self.view().namespace(schema).ok_or_else(|| undefined_schema(schema))?,
            None => {
                self.creation_namespace(&ObjectName {
                    parts: vec![name.clone()],
                    at: sextant_parser::ast::SourcePosition(0),
                })?
                .0
            }
        };
        if !has_own_schema {
            self.require_create(namespace)?;
        }
        self.refuse_temporary_extension(namespace)?;
        self.create_required_extensions(extension, create).await?;
        self.refuse_foreign_users(extension)?;
        // Earlier builds know `btree_gist`, only without its distance operators.
        if extension.definition().is_some() && extension.name != "btree_gist" {
            self.db.catalog.require_extensions_format("have this extension").await?;
        }
        self.check_member_names(extension, namespace)?;
        if extension.name == "postgis" {
            self.db.catalog.require_later_versions_format("have the extension postgis").await?;
        }
        if extension.name == "anon" {
            self.db.catalog.require_later_versions_format("have the extension anon").await?;
        }
        if extension.name == "bloom" {
            self.db.catalog.require_two_phase_format("have the extension bloom").await?;
        }
        self.db.catalog.create_extension(self.txn, extension, namespace, self.ctx.role()).await?;
        self.create_script_members(extension, namespace).await?;
        // Release 0.2.0 would not enforce the privileges on the functions of extensions.
        if !self.view().has_object_tables() {
            return Ok(());
        }
        // PostgreSQL runs the script of a trusted extension as the bootstrap superuser.
        let role = if self.is_superuser() { self.ctx.role() } else { BOOTSTRAP_SUPERUSER_OID };
        let members: Vec<u32> = procedures::all()
            .filter(|one| {
                one.supports_grants() && one.extension().is_some_and(|own| own.oid == extension.oid)
            })
            .map(|one| one.oid)
            .collect();
        for oid in members {
            self.db.catalog.init_member_acl(self.txn, ObjectAddress::Routine(oid), role, namespace).await?;
        }
        Ok(())
    }

    /// Installs the extensions that `extension` requires, if the statement has CASCADE.
    async fn create_required_extensions(
        &mut self,
        extension: &Extension,
        create: &CreateExtension,
    ) -> SqlResult<()> {
        for name in extension.required().map(|required| required.name) {
            if self.view().has_extension(name) {
                continue;
            }
            if !create.cascade {
                return Err(SqlError::new(
                    sqlstate::UNDEFINED_OBJECT,
                    format!("required extension \"{name}\" is not installed"),
                )
                .hint("Use CREATE EXTENSION ... CASCADE to install required extensions too."));
            }
            self.notices.push(Notice::new(format!("installing required extension \"{name}\"")));
            Box::pin(self.create_extension(&CreateExtension {
                name: name.to_owned(),
                version: None,
                ..create.clone()
            }))
            .await?;
        }
        Ok(())
    }

    /// Fails with 42501 if other roles' objects already use an extension that the current role is installing. Its types and
    /// functions work without CREATE EXTENSION, and its owner could drop those objects with CASCADE.
    fn refuse_foreign_users(&mut self, extension: &Extension) -> SqlResult<()> {
        let Some(view) = self.view_unless_superuser().filter(|_| extension.definition().is_none()) else {
            return Ok(());
        };
        let is_foreign = |oid: u32| {
            let on = match () {
                () if view.relation(oid).is_some() => ObjectAddress::Relation(oid, 0),
                () if view.type_info(oid).is_some() => ObjectAddress::Type(oid),
                () if view.routine(oid).is_some() => ObjectAddress::Routine(oid),
                () => return false,
            };
            oid >= FIRST_USER_OID && !view.has_ownership(self.ctx.role(), on)
        };
        if !view.users_of_extension(extension).any(|user| is_foreign(user.base_oid())) {
            return Ok(());
        }
        let message = format!("permission denied to create extension \"{}\"", extension.name);
        Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .detail("Objects of other roles already use it, and would depend on it.")
            .hint("Must be superuser to create this extension."))
    }

    /// Returns an installed extension and the OID of its schema.
    pub(super) fn installed_extension(&mut self, name: &str) -> SqlResult<(&'static Extension, u32)> {
        let extension = Extension::by_name(name).ok_or_else(|| missing(name))?;
        Ok((extension, self.view().extension_schema(extension).ok_or_else(|| missing(name))?))
    }

    /// Fails with 42501 unless the current role owns the extension, which is installed in the schema
    /// `namespace`.
    ///
    /// An extension created before format 16 has no recorded owner, so the schema's owner is accepted
    /// instead. Any role with CREATE on the schema is accepted too, unless `affects_others` is set, as it is
    /// for CASCADE.
    fn must_own_extension(
        &mut self,
        extension: &Extension,
        namespace: u32,
        affects_others: bool,
    ) -> SqlResult<()> {
        let (view, address) = (self.view(), ObjectAddress::Extension(extension.oid));
        if view.has_extension_owner(extension) {
            self.must_own(address)
        } else if affects_others || self.require_create(namespace).is_err() {
            self.must_own_or_schema(address, namespace)
        } else {
            Ok(())
        }
    }

    /// Executes COMMENT ON EXTENSION. An empty text removes the comment.
    pub(super) async fn comment_on_extension(&mut self, name: &str, text: &str) -> SqlResult<()> {
        if let Some(found) = self.view().installed_extension_named(name) {
            let mut extension = self.lock_installed_extension(found.oid).await?;
            text.clone_into(&mut extension.comment);
            return self.db.catalog.put_installed_extension(self.txn, &extension).await;
        }
        let (extension, _) = self.installed_extension(name)?;
        self.lock_oid(extension.oid, TableLock::ShareUpdateExclusive).await?;
        let (_, namespace) = self.installed_extension(name)?;
        self.must_own_extension(extension, namespace, false)?;
        self.db.catalog.put_object(self.txn, extension.to_catalog_row(namespace, text)).await
    }

    /// Executes ALTER EXTENSION ... SET SCHEMA. Stored definitions need no change, because they refer to the
    /// extension's objects by unqualified names.
    pub(super) async fn move_extension(&mut self, name: &str, schema: &str) -> SqlResult<()> {
        if let Some(found) = self.view().installed_extension_named(name) {
            return Box::pin(self.move_packaged_extension(found.oid, schema)).await;
        }
        let (extension, _) = self.installed_extension(name)?;
        self.lock_oid(extension.oid, TableLock::ShareUpdateExclusive).await?;
        let ((_, from), view) = (self.installed_extension(name)?, self.view());
        let to = view.namespace(schema).ok_or_else(|| undefined_schema(schema))?;
        self.must_own_extension(extension, from, true)?;
        self.require_create(to)?;
        self.refuse_temporary_move(from, to)?;
        if from == to {
            return Ok(());
        }
        if !extension.is_relocatable() {
            let message = format!("extension \"{name}\" does not support SET SCHEMA");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        // In PostgreSQL, the members of an extension belong to a superuser, whoever created it.
        if !view.is_superuser(self.ctx.role()) {
            let message = format!("must be superuser to move the objects of extension \"{name}\"");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.check_member_names(extension, to)?;
        self.move_script_members(extension, schema).await?;
        let comment = view.extension_comment(extension).unwrap_or_default();
        self.db.catalog.put_object(self.txn, extension.to_catalog_row(to, comment)).await
    }

    /// Executes ALTER EXTENSION ... UPDATE, ADD or DROP. A built-in extension has one version and fixed members.
    pub(super) async fn alter_extension(&mut self, alter: &AlterExtension) -> SqlResult<()> {
        if let Some(found) = self.view().installed_extension_named(&alter.name) {
            return match &alter.change {
                ExtensionChange::Update(version) => {
                    self.update_packaged_extension(found.oid, version.as_ref()).await
                }
                ExtensionChange::Add(kind, object) => {
                    self.set_membership(found.oid, (*kind, object), true).await
                }
                ExtensionChange::Drop(kind, object) => {
                    self.set_membership(found.oid, (*kind, object), false).await
                }
            };
        }
        let (extension, namespace) = self.installed_extension(&alter.name)?;
        self.must_own_extension(extension, namespace, false)?;
        let version = extension.version_in(self.ctx.reported_version());
        match &alter.change {
            ExtensionChange::Update(wanted) if wanted.as_deref().is_none_or(|wanted| wanted == version) => {
                let message =
                    format!("version \"{version}\" of extension \"{}\" is already installed", alter.name);
                self.notices.push(Notice::new(message));
                Ok(())
            }
            ExtensionChange::Update(wanted) => {
                let (name, wanted) = (&alter.name, wanted.as_deref().unwrap_or_default());
                let message = format!(
                    "extension \"{name}\" has no update path from version \"{version}\" to version \"{wanted}\""
                );
                Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
            }
            _ => Err(SqlError::unsupported("ALTER EXTENSION ... ADD and DROP")),
        }
    }

    /// Resolves a name in DROP EXTENSION.
    pub(super) fn extension_to_drop(&mut self, name: &str, cascade: bool) -> SqlResult<DropTarget> {
        if let Some(found) = self.view().installed_extension_named(name) {
            return self
                .must_own(ObjectAddress::Extension(found.oid))
                .map(|()| Ok(ObjectId::Extension(found.oid)));
        }
        let installed =
            self.installed_extension(name).ok().filter(|(extension, _)| extension.oid != PLPGSQL.oid);
        let Some((extension, namespace)) = installed else { return Ok(Err(missing(name))) };
        self.must_own_extension(extension, namespace, cascade)?;
        Ok(Ok(ObjectId::Extension(extension.oid)))
    }
}
