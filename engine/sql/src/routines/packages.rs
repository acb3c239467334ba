//! The SQL functions for the files of extensions, and those that their scripts call.

use std::collections::BTreeMap;

use sextant_catalog::Extension;
use sextant_session::Notice;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::runner::Runner;

impl Runner<'_> {
    fn check_may_change_packages(&mut self, function: &str) -> SqlResult<()> {
        if !self.db.catalog.view(Some(self.txn)).is_superuser(self.ctx.role()) {
            let message = "must be superuser to add or remove the files of an extension";
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        self.ctx.refuse_if_read_only(function)
    }

    /// Runs `sextant_add_extension`. `files` is a JSON object with the text of each file by its name.
    pub(super) async fn add_extension(&mut self, name: &str, files: &str) -> SqlResult<()> {
        self.check_may_change_packages("sextant_add_extension()")?;
        let files: BTreeMap<String, String> = serde_json::from_str(files).map_err(|error| {
            let message =
                "the files of an extension must be a JSON object with the text of each file by its name";
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).detail(error.to_string())
        })?;
        self.db.catalog.add_extension_package(self.txn, name, files).await?;
        let package = self.db.catalog.view(Some(self.txn)).extension_package(name);
        if let Some(refused) = package.and_then(|package| package.control().ok()?.refused_permission()) {
            let message = format!("extension \"{name}\" needs a superuser in Sextant");
            let fields = SqlError::new(sqlstate::WARNING, message).detail(refused);
            self.ctx.queue_notice(Notice { severity: "WARNING", fields });
        }
        crate::ddl::check_default_scripts(self.db, self.txn, name).await
    }

    pub(super) async fn remove_extension(&mut self, name: &str) -> SqlResult<()> {
        self.check_may_change_packages("sextant_remove_extension()")?;
        let has_removed = self.db.catalog.remove_extension_package(self.txn, name).await?;
        self.call.machine.frame.slots[self.code.result] = Datum::Bool(has_removed);
        Ok(())
    }

    /// Runs `pg_extension_config_dump`.
    pub(super) async fn mark_for_dumps(&mut self, relation: u32, condition: &str) -> SqlResult<()> {
        let view = self.db.catalog.view(Some(self.txn));
        let Some(mut extension) = view.installed_extensions().find(|one| one.is_in_script) else {
            let message = "pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        };
        let Some(name) = view.relation(relation).map(|found| found.name().1) else {
            return Err(SqlError::new(
                sqlstate::UNDEFINED_TABLE,
                format!("OID {relation} does not refer to a table"),
            ));
        };
        if view.extension_member(relation).is_none_or(|member| member.extension != extension.oid) {
            let message = format!("table \"{name}\" is not a member of the extension being created");
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        }
        match extension.dumped.iter_mut().find(|(own, _)| *own == relation) {
            Some((_, own)) => condition.clone_into(own),
            None => extension.dumped.push((relation, condition.to_owned())),
        }
        self.db.catalog.put_installed_extension(self.txn, &extension).await
    }

    /// Runs `pg_extension_update_paths`. A built-in extension has one version, and so no paths.
    pub(super) async fn update_paths(&mut self, name: &str) -> SqlResult<()> {
        let Some(package) = self.db.catalog.view(Some(self.txn)).extension_package(name) else {
            return Extension::by_name(name).map(drop).ok_or_else(|| crate::ddl::unavailable_extension(name));
        };
        let graph = package.versions();
        let versions: Vec<&str> = graph.versions().collect();
        for &from in &versions {
            for &to in &versions {
                if from == to {
                    continue;
                }
                let path =
                    graph.update_path(from, to).map_or(Datum::Null, |path| Datum::text(path.join("--")));
                self.append_result_row(vec![Datum::text(from), Datum::text(to), path]).await?;
                sextant_tables::yielding::yield_if_due().await;
            }
        }
        Ok(())
    }
}
