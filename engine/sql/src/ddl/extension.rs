//! CREATE, ALTER and DROP EXTENSION.

use sextant_catalog::{Extension, ObjectAddress};
use sextant_parser::ast::{
    AlterExtension, CreateExtension, Drop, ExtensionChange, ObjectName, ObjectReference,
};
use sextant_query::Notice;
use sextant_values::{SqlError, SqlResult, sqlstate};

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
        let on = ObjectAddress::Extension(extension.oid, namespace);
        self.db.catalog.set_comment(self.txn, on, Some(extension.description)).await
    }

    /// Executes ALTER EXTENSION, which changes nothing: each extension has one version, and its contents are built in.
    pub(super) fn alter_extension(&mut self, alter: &AlterExtension) -> SqlResult<()> {
        let version = match Extension::by_name(&alter.name) {
            Some(extension) if self.view().extension_schema(extension).is_some() => extension.version,
            _ => return Err(missing(&alter.name)),
        };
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

    pub(super) async fn drop_extensions(&mut self, drop: &Drop) -> SqlResult<&'static str> {
        for object in &drop.objects {
            let ObjectReference::Name(name) = object else { continue };
            let made =
                Extension::by_name(name.name()).and_then(|of| self.view().installed_extension_address(of));
            match made {
                Some(on) => self.db.catalog.set_comment(self.txn, on, None).await?,
                None => self.skip_or_fail(missing(name.name()), drop.if_exists)?,
            }
        }
        Ok("DROP EXTENSION")
    }
}
