//! Extensions that are written in SQL (format 28). A *package* is the control and script files of one, which a
//! superuser has added to the database, so that CREATE EXTENSION can install it on any engine.
//!
//! | module | purpose |
//! | --- | --- |
//! | `control` | reads control files |
//! | `versions` | finds the scripts that lead to a version |
//! | `installed` | the extensions that were installed from packages, and their members |
//!
//! The scripts can be large, so a catalog snapshot has only their names.

mod control;
pub(crate) mod installed;
mod versions;

use std::collections::BTreeMap;

pub use control::ExtensionControl;
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};
pub use versions::VersionGraph;

use crate::system_tables::{NAME, OID, SystemRow, SystemTable, TEXT, index};
use crate::{Catalog, CatalogSnapshot, Extension};

/// The most files that a package may have.
const FILES_MAX: usize = 1000;
/// The most bytes that the control files of a package may have together.
const CONTROL_BYTES_MAX: usize = 64 << 10;
const NAME_BYTES_MAX: usize = 63;

/// The packages. `pkgcontrols` is a JSON object with the text of each control file by its name, and `pkgscripts`
/// is a JSON list of the versions in the names of the scripts.
pub(crate) static PACKAGES: SystemTable = SystemTable {
    oid: 9130,
    name: "pg_extension_package",
    columns: &[("oid", OID), ("pkgname", NAME), ("pkgcontrols", TEXT), ("pkgscripts", TEXT)],
    indexes: &[
        index(9131, "pg_extension_package_oid_index", &["oid"]),
        index(9132, "pg_extension_package_name_index", &["pkgname"]),
    ],
};

/// The scripts, which are read on demand. `scrversions` is a version, or two with `--` between them.
pub(crate) static SCRIPTS: SystemTable = SystemTable {
    oid: 9133,
    name: "pg_extension_script",
    columns: &[("scrpackage", OID), ("scrversions", NAME), ("scrtext", TEXT)],
    indexes: &[index(9134, "pg_extension_script_index", &["scrpackage", "scrversions"])],
};

/// All tables of this module and its children. A database gets them with its first package.
pub(crate) static TABLES: [&SystemTable; 4] =
    [&PACKAGES, &SCRIPTS, &installed::INSTALLED, &installed::MEMBERS];

/// The files of an extension, without the texts of its scripts.
#[derive(Debug, Clone)]
pub struct ExtensionPackage {
    oid: u32,
    pub name: String,
    controls: BTreeMap<String, String>,
    scripts: Vec<String>,
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Checks the name of an extension or of a version, which `what` says, by PostgreSQL's rules.
pub fn check_extension_name(what: &str, name: &str) -> SqlResult<()> {
    let problem = match () {
        () if name.is_empty() => "must not be empty",
        () if name.contains("--") => "must not contain \"--\"",
        () if name.starts_with('-') || name.ends_with('-') => "must not begin or end with \"-\"",
        () if name.contains(['/', '\\']) => "must not contain directory separator characters",
        () if name.len() > NAME_BYTES_MAX => "must not be longer than 63 bytes",
        () => return Ok(()),
    };
    let subject = if what == "extension" { "Extension" } else { "Version" };
    let what = if what == "extension" { what } else { "extension version" };
    Err(invalid(format!("invalid {what} name: \"{name}\"")).detail(format!("{subject} names {problem}.")))
}

impl ExtensionPackage {
    /// Checks the files of the extension `name`. Also returns the text of each script, in the package's order.
    fn from_files(oid: u32, name: &str, files: BTreeMap<String, String>) -> SqlResult<(Self, Vec<String>)> {
        check_extension_name("extension", name)?;
        crate::limits::check_limit(files.len(), FILES_MAX, "too many files in one extension")?;
        let mut package =
            ExtensionPackage { oid, name: name.to_owned(), controls: BTreeMap::new(), scripts: Vec::new() };
        let mut texts = Vec::new();
        for (file, text) in files {
            let rest = file.strip_prefix(name).unwrap_or_default();
            let versions = |suffix: &str| rest.strip_prefix("--")?.strip_suffix(suffix);
            if let Some(versions) = versions(".sql").filter(|versions| versions.len() <= NAME_BYTES_MAX) {
                versions.splitn(2, "--").try_for_each(|version| check_extension_name("version", version))?;
                package.scripts.push(versions.to_owned());
                texts.push(text);
            } else if rest == ".control" || versions(".control").is_some() {
                ExtensionControl::default().with_file(&file, &text)?;
                package.controls.insert(file, text);
            } else {
                return Err(invalid(format!("\"{file}\" is not a file of extension \"{name}\"")).hint(format!(
                    "The files must be named {name}.control, {name}--VERSION.sql, {name}--FROM--TO.sql or {name}--VERSION.control."
                )));
            }
        }
        let bytes = package.controls.values().map(String::len).sum();
        crate::limits::check_limit(
            bytes,
            CONTROL_BYTES_MAX,
            "too many bytes in the control files of one extension",
        )?;
        if !package.controls.contains_key(&format!("{name}.control")) || package.scripts.is_empty() {
            return Err(invalid(format!(
                "extension \"{name}\" needs the file {name}.control and at least one script"
            )));
        }
        package.versions().versions().try_for_each(|version| package.control_of(version).map(drop))?;
        Ok((package, texts))
    }

    fn from_row(row: SystemRow<'_>) -> ExtensionPackage {
        ExtensionPackage {
            oid: row.oid("oid"),
            name: row.text("pkgname"),
            controls: serde_json::from_str(&row.text("pkgcontrols")).unwrap_or_default(),
            scripts: row.texts("pkgscripts"),
        }
    }

    fn with_control_file(&self, control: ExtensionControl, file: &str) -> SqlResult<ExtensionControl> {
        control.with_file(file, self.controls.get(file).map_or("", String::as_str))
    }

    /// Returns the parameters of the primary control file.
    pub fn control(&self) -> SqlResult<ExtensionControl> {
        self.with_control_file(ExtensionControl::default(), &format!("{}.control", self.name))
    }

    /// Returns the parameters of one version, which may have a control file of its own.
    pub fn control_of(&self, version: &str) -> SqlResult<ExtensionControl> {
        self.with_control_file(self.control()?, &format!("{}--{version}.control", self.name))
    }

    pub fn versions(&self) -> VersionGraph<'_> {
        VersionGraph::new(self.scripts.iter().map(String::as_str))
    }
}

impl CatalogSnapshot {
    pub fn extension_packages(&self) -> impl Iterator<Item = ExtensionPackage> {
        self.object_rows_from(&PACKAGES, &[]).map(ExtensionPackage::from_row)
    }

    pub fn extension_package(&self, name: &str) -> Option<ExtensionPackage> {
        let mut rows = self.object_rows_from(&PACKAGES, &[]);
        rows.find(|row| row.get("pkgname").as_str() == Some(name)).map(ExtensionPackage::from_row)
    }
}

impl Catalog {
    /// Creates a group of system tables, unless the database has it. `what` completes "this cluster cannot".
    pub(crate) async fn ensure_tables_of_format_28(
        &self,
        txn: &mut Transaction,
        tables: &[&'static SystemTable; 4],
        what: &'static str,
    ) -> SqlResult<()> {
        let view = self.view(Some(txn));
        if view.table(tables[0].oid).is_some() {
            return Ok(());
        }
        self.require_foreign_data_format(what).await?;
        if !view.has_object_tables() {
            let message =
                format!("this volume cannot {what} while its catalog has the format of release 0.2.0");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                .hint("Restart the writer, which migrates the catalog."));
        }
        txn.lock_table(tables[0].oid, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
        txn.begin_statement();
        match self.view(Some(txn)).table(tables[0].oid).is_some() {
            true => Ok(()),
            false => self.add_system_tables(txn, tables).await,
        }
    }

    /// Locks the packages until the transaction ends, to change them or to read their scripts.
    pub async fn lock_extension_packages(&self, txn: &mut Transaction, to_change: bool) -> SqlResult<()> {
        let lock = if to_change { TableLock::Exclusive } else { TableLock::RowShare };
        txn.lock_table(SCRIPTS.oid, lock, LockWait::Block).await?;
        txn.begin_statement();
        Ok(())
    }

    /// Stores the files of an extension, by their names. They replace all its earlier files.
    pub async fn add_extension_package(
        &self,
        txn: &mut Transaction,
        name: &str,
        files: BTreeMap<String, String>,
    ) -> SqlResult<()> {
        if Extension::by_name(name).is_some() {
            return Err(SqlError::new(
                sqlstate::DUPLICATE_OBJECT,
                format!("extension \"{name}\" is built in"),
            )
            .hint("CREATE EXTENSION installs it without any files."));
        }
        let (package, texts) = ExtensionPackage::from_files(self.allocate_oid(), name, files)?;
        self.remove_extension_package(txn, name).await?;
        self.ensure_tables_of_format_28(txn, &TABLES, "have extensions from SQL scripts").await?;
        let oid = Datum::Oid(package.oid);
        for (versions, text) in package.scripts.iter().zip(texts) {
            let row = vec![oid.clone(), Datum::text(versions.as_str()), Datum::text(text)];
            self.add(txn, vec![(&SCRIPTS, row)]).await?;
        }
        let [controls, scripts] = [serde_json::json!(package.controls), serde_json::json!(package.scripts)]
            .map(|json| Datum::text(json.to_string()));
        self.put_object(txn, (&PACKAGES, vec![oid, Datum::text(name), controls, scripts])).await
    }

    /// Removes the files of an extension, and returns whether there were any. An installed extension keeps working.
    pub async fn remove_extension_package(&self, txn: &mut Transaction, name: &str) -> SqlResult<bool> {
        self.lock_extension_packages(txn, true).await?;
        let Some(package) = self.view(Some(txn)).extension_package(name) else { return Ok(false) };
        self.delete(txn, &SCRIPTS, 0, &[Datum::Oid(package.oid)]).await?;
        self.remove_object_rows(txn, &PACKAGES, &[package.oid]).await.map(|()| true)
    }

    /// Reads a script of a package. `versions` is the middle part of its name.
    pub async fn extension_script(
        &self,
        txn: &mut Transaction,
        package: &ExtensionPackage,
        versions: &str,
    ) -> SqlResult<String> {
        let key = [Datum::Oid(package.oid), Datum::text(versions)];
        let (_, found) = self.find_rows(txn, &SCRIPTS, 0, &key).await?;
        let missing = || SqlError::corrupt(format!("the script {}--{versions}.sql is missing", package.name));
        found.first().map(|(_, row)| SystemRow { table: &SCRIPTS, row }.text("scrtext")).ok_or_else(missing)
    }
}
