//! CREATE, ALTER and DROP EXTENSION.

use sextant_catalog::{Extension, ObjectAddress, ObjectId, PLPGSQL};
use sextant_parser::ast::{AlterExtension, CreateExtension, ExtensionChange, ObjectName};
use sextant_query::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::drop::DropTarget;
use super::{Ddl, undefined_schema};

fn missing(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("extension \"{name}\" does not exist"))
}

impl Ddl<'_> {
    pub(super) async fn create_extension(&mut self, create: &CreateExtension) -> SqlResult<()> {
        let name = &create.name;
        if self.view().has_extension(name) {
            let message = format!("extension \"{name}\" already exists");
            if !create.if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
            }
            self.notices.push(Notice::already_exists(format!("{message}, skipping")));
            return Ok(());
        }
        let Some(extension) = Extension::by_name(name) else {
            let message = format!("extension \"{name}\" is not available");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("The view pg_available_extensions lists the available extensions."));
        };
        let namespace = match &create.schema {
            Some(schema) => self.view().namespace(schema).ok_or_else(|| undefined_schema(schema))?,
            None => {
                self.creation_namespace(&ObjectName {
                    parts: vec![name.clone()],
                    at: sextant_parser::ast::SourcePosition(0),
                })?
                .0
            }
        };
        self.ctx.check_create_privilege(&self.db.catalog.view(Some(self.txn)), namespace)?;
        self.db.catalog.create_extension(self.txn, extension, namespace, self.ctx.role()).await
    }

    /// Returns an installed extension and the OID of its schema.
    fn installed_extension(&mut self, name: &str) -> SqlResult<(&'static Extension, u32)> {
        let extension = Extension::by_name(name).ok_or_else(|| missing(name))?;
        Ok((extension, self.view().extension_schema(extension).ok_or_else(|| missing(name))?))
    }

    /// Fails with 42501 unless the current role owns an extension in the schema `namespace`.
    ///
    /// The owner of an extension from before format 16 is unknown. The schema's owner stands in for it. So does any role that could have
    /// created it, unless the statement `affects_others`, as CASCADE does.
    fn must_own_extension(
        &mut self,
        extension: &Extension,
        namespace: u32,
        affects_others: bool,
    ) -> SqlResult<()> {
        let (view, address) = (self.view(), ObjectAddress::Extension(extension.oid));
        if view.has_extension_owner(extension) {
            self.must_own(address)
        } else if affects_others || self.ctx.check_create_privilege(&view, namespace).is_err() {
            self.must_own_or_schema(address, namespace)
        } else {
            Ok(())
        }
    }

    /// Executes COMMENT ON EXTENSION. An empty text removes the comment.
    pub(super) async fn comment_on_extension(&mut self, name: &str, text: &str) -> SqlResult<()> {
        let (extension, _) = self.installed_extension(name)?;
        self.lock_oid(extension.oid, TableLock::ShareUpdateExclusive).await?;
        let (_, namespace) = self.installed_extension(name)?;
        self.must_own_extension(extension, namespace, false)?;
        self.db.catalog.put_object(self.txn, extension.to_catalog_row(namespace, text)).await
    }

    /// Executes ALTER EXTENSION ... SET SCHEMA. Stored definitions name the members without a schema, so they follow.
    pub(super) async fn move_extension(&mut self, name: &str, schema: &str) -> SqlResult<()> {
        let (extension, _) = self.installed_extension(name)?;
        self.lock_oid(extension.oid, TableLock::ShareUpdateExclusive).await?;
        let ((_, from), view) = (self.installed_extension(name)?, self.view());
        let to = view.namespace(schema).ok_or_else(|| undefined_schema(schema))?;
        self.must_own_extension(extension, from, true)?;
        self.ctx.check_create_privilege(&view, to)?;
        if from == to {
            return Ok(());
        }
        if extension.oid == PLPGSQL.oid {
            let message = format!("extension \"{name}\" does not support SET SCHEMA");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let comment = view.extension_comment(extension).unwrap_or_default();
        self.db.catalog.put_object(self.txn, extension.to_catalog_row(to, comment)).await
    }

    /// Executes ALTER EXTENSION ... UPDATE, which changes nothing: each extension has one version, and its contents are built in.
    pub(super) fn alter_extension(&mut self, alter: &AlterExtension) -> SqlResult<()> {
        let (extension, namespace) = self.installed_extension(&alter.name)?;
        self.must_own_extension(extension, namespace, false)?;
        let version = extension.version;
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
        let installed =
            self.installed_extension(name).ok().filter(|(extension, _)| extension.oid != PLPGSQL.oid);
        let Some((extension, namespace)) = installed else { return Ok(Err(missing(name))) };
        self.must_own_extension(extension, namespace, cascade)?;
        Ok(Ok(ObjectId::Extension(extension.oid)))
    }
}
