//! CREATE and ALTER EXTENSION for the extensions that are installed from the files of a package.
//!
//! | module | job |
//! | --- | --- |
//! | `script` | runs one script, and records the objects that it creates as members |
//! | `members` | ALTER EXTENSION ... ADD, DROP and SET SCHEMA |

mod members;
pub(super) mod script;

pub(crate) use script::check_default_scripts;
use sextant_catalog::{
    CatalogSnapshot, ExtensionControl, ExtensionPackage, InstalledExtension, ObjectAddress,
    check_extension_name, quote_if_needed,
};
use sextant_parser::ast::CreateExtension;
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Ddl, undefined_schema};

const INVALID_RECURSION: &str = "42P19";

pub(crate) fn unavailable_extension(name: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, format!("extension \"{name}\" is not available"))
        .hint("The view pg_available_extensions lists the available extensions.")
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Returns the version that a statement names, or else the default one.
fn wanted_version(package: &ExtensionPackage, given: Option<&String>) -> SqlResult<String> {
    let version = given.cloned().or(package.control()?.default_version);
    let version = version.ok_or_else(|| invalid("version to install must be specified".to_owned()))?;
    check_extension_name("version", &version).map(|()| version)
}

/// Fails unless `role` may run the scripts of an extension now. `verb` is "create" or "update".
fn check_may_run_scripts(view: &CatalogSnapshot, role: u32, verb: &str, name: &str) -> SqlResult<()> {
    if !view.is_superuser(role) {
        let message = format!("permission denied to {verb} extension \"{name}\"");
        let error = SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
            .hint(format!("Must be superuser to {verb} this extension."));
        let refused =
            view.extension_package(name).and_then(|package| package.control().ok()?.refused_permission());
        return Err(refused.into_iter().fold(error, SqlError::detail));
    }
    match view.installed_extensions().any(|one| one.is_in_script) {
        true => Err(SqlError::unsupported(if verb == "create" {
            "nested CREATE EXTENSION"
        } else {
            "nested ALTER EXTENSION"
        })),
        false => Ok(()),
    }
}

impl Ddl<'_> {
    /// Returns the package of an extension, which then cannot change until the transaction ends.
    async fn lock_package(&mut self, name: &str) -> SqlResult<ExtensionPackage> {
        self.db.catalog.lock_extension_packages(self.txn, false).await?;
        self.view().extension_package(name).ok_or_else(|| unavailable_extension(name))
    }

    /// Locks an extension that the current role must own, and returns its definition as of then.
    pub(super) async fn lock_installed_extension(&mut self, oid: u32) -> SqlResult<InstalledExtension> {
        self.must_own(ObjectAddress::Extension(oid))?;
        self.lock_oid(oid, TableLock::ShareUpdateExclusive).await?;
        self.view().installed_extension(oid).ok_or_else(sextant_catalog::concurrent_ddl_error)
    }

    /// Executes CREATE EXTENSION. `parents` names the extensions that wait for this one under CASCADE.
    pub(super) async fn create_packaged_extension(
        &mut self,
        create: &CreateExtension,
        parents: &[String],
    ) -> SqlResult<()> {
        let name = &create.name;
        check_may_run_scripts(&self.view(), self.ctx.role(), "create", name)?;
        let package = self.lock_package(name).await?;
        let version = wanted_version(&package, create.version.as_ref())?;
        let path = package.versions().install_path(&version).ok_or_else(|| {
            invalid(format!(
                "extension \"{name}\" has no installation script nor update path for version \"{version}\""
            ))
        })?;
        let control = package.control_of(path[0])?;
        let namespace = self.schema_of_new_extension(create, &control).await?;
        self.refuse_temporary_extension(namespace)?;
        let mut extension = InstalledExtension {
            oid: 0,
            name: name.clone(),
            namespace,
            comment: control.comment.unwrap_or_default(),
            version: String::new(),
            is_relocatable: false,
            requires: Vec::new(),
            dumped: Vec::new(),
            is_in_script: false,
        };
        let parents = [parents, std::slice::from_ref(name)].concat();
        for to in path {
            extension = self.advance_extension(extension, (&package, to), Some((create, &parents))).await?;
        }
        Ok(())
    }

    /// Returns the schema in which an extension is installed. Creates the one that its control file demands.
    async fn schema_of_new_extension(
        &mut self,
        create: &CreateExtension,
        control: &ExtensionControl,
    ) -> SqlResult<u32> {
        let Some(schema) = control.schema.as_ref().or(create.schema.as_ref()) else {
            return Ok(self.creation_namespace(&sextant_parser::build::name(&[&create.name]))?.0);
        };
        if create.schema.as_ref().is_some_and(|given| given != schema) && !create.cascade {
            let message = format!("extension \"{}\" must be installed in schema \"{schema}\"", create.name);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        if control.schema.is_some() && self.view().namespace(schema).is_none() {
            self.run_script(&format!("CREATE SCHEMA {}", quote_if_needed(schema)), self.ctx.role()).await?;
        }
        self.view().namespace(schema).ok_or_else(|| undefined_schema(schema))
    }

    /// Executes ALTER EXTENSION ... UPDATE.
    pub(super) async fn update_packaged_extension(
        &mut self,
        oid: u32,
        wanted: Option<&String>,
    ) -> SqlResult<()> {
        let mut extension = self.lock_installed_extension(oid).await?;
        let (name, from) = (extension.name.clone(), extension.version.clone());
        check_may_run_scripts(&self.view(), self.ctx.role(), "update", &name)?;
        let package = self.lock_package(&name).await?;
        let version = wanted_version(&package, wanted)?;
        if version == from {
            self.notices.push(Notice::new(format!(
                "version \"{version}\" of extension \"{name}\" is already installed"
            )));
            return Ok(());
        }
        let path = package.versions().update_path(&from, &version).ok_or_else(|| {
            invalid(format!(
                "extension \"{name}\" has no update path from version \"{from}\" to version \"{version}\""
            ))
        })?;
        for &to in &path[1..] {
            extension = self.advance_extension(extension, (&package, to), None).await?;
        }
        Ok(())
    }

    /// Runs the script that leads to the version `to`. An extension with the OID 0 is not installed yet.
    async fn advance_extension(
        &mut self,
        mut extension: InstalledExtension,
        (package, to): (&ExtensionPackage, &str),
        creation: Option<(&CreateExtension, &[String])>,
    ) -> SqlResult<InstalledExtension> {
        let (control, is_new) = (package.control_of(to)?, extension.oid == 0);
        let mut schemas = vec![extension.namespace];
        extension.requires.clear();
        for required in &control.requires {
            let (oid, schema) = self.required_extension(required, creation).await?;
            extension.requires.push(oid);
            schemas.extend(Some(schema).filter(|schema| *schema != sextant_catalog::PG_CATALOG));
        }
        let versions = if is_new { to.to_owned() } else { format!("{}--{to}", extension.version) };
        if is_new {
            extension.oid = self.db.catalog.allocate_oid();
        }
        (extension.version, extension.is_relocatable, extension.is_in_script) =
            (to.to_owned(), control.is_relocatable, true);
        self.db.catalog.put_installed_extension(self.txn, &extension).await?;
        if is_new {
            self.db
                .catalog
                .set_owner(self.txn, ObjectAddress::Extension(extension.oid), self.ctx.role())
                .await?;
        }
        let text = self.db.catalog.extension_script(self.txn, package, &versions).await?;
        let file = format!("{}--{versions}.sql", package.name);
        Box::pin(self.run_package_script(&extension, (&file, &text), &control, &schemas)).await
    }

    /// Returns the OID and the schema of a required extension. CREATE EXTENSION ... CASCADE installs it first.
    async fn required_extension(
        &mut self,
        name: &str,
        creation: Option<(&CreateExtension, &[String])>,
    ) -> SqlResult<(u32, u32)> {
        let missing = || {
            SqlError::new(
                sqlstate::UNDEFINED_OBJECT,
                format!("required extension \"{name}\" is not installed"),
            )
        };
        if let Some(found) = self.view().find_extension(name) {
            return Ok(found);
        }
        let Some((create, parents)) = creation else { return Err(missing()) };
        if !create.cascade {
            return Err(
                missing().hint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
            );
        }
        if parents.iter().any(|parent| parent == name) {
            let message =
                format!("cyclic dependency detected between extensions \"{name}\" and \"{}\"", create.name);
            return Err(SqlError::new(INVALID_RECURSION, message));
        }
        sextant_resources::check_stack_for_call()?;
        self.notices.push(Notice::new(format!("installing required extension \"{name}\"")));
        let required = CreateExtension { name: name.to_owned(), version: None, ..create.clone() };
        self.create_required_by(&required, parents).await?;
        self.view().find_extension(name).ok_or_else(missing)
    }

    fn create_required_by<'s>(
        &'s mut self,
        create: &'s CreateExtension,
        parents: &'s [String],
    ) -> sextant_volume_interface::BoxFuture<'s, SqlResult<()>> {
        Box::pin(async move {
            match self.view().extension_package(&create.name).is_some() {
                true => self.create_packaged_extension(create, parents).await,
                false => self.create_extension(create).await,
            }
        })
    }
}
