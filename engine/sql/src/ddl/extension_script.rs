//! Runs the scripts that create the members of some extensions, and moves those members.

use std::collections::BTreeSet;

use sextant_catalog::{BOOTSTRAP_SUPERUSER_OID, Extension, NameResolver, ObjectId, quote_if_needed};
use sextant_values::SqlResult;

use super::{Ddl, DdlInput, Params, run_subcommand};

impl Ddl<'_> {
    /// Creates the members of an extension that was just installed in `namespace`, if it has a script.
    pub(super) async fn create_script_members(
        &mut self,
        extension: &Extension,
        namespace: u32,
    ) -> SqlResult<()> {
        let Some(script) = extension.script() else { return Ok(()) };
        let (before, caller) = (self.view(), self.ctx.role());
        let schema = before.namespace_name(namespace).unwrap_or_default();
        // Such a script may have the name inside strings.
        if !extension.is_relocatable() && !script.has_own_schema {
            super::package::script::check_name(schema, &format!("extension \"{}\" schema", extension.name))?;
        }
        let schema = quote_if_needed(schema);
        let role = if script.has_own_schema || before.is_superuser(caller) {
            caller
        } else {
            BOOTSTRAP_SUPERUSER_OID
        };
        self.run_script(&script.sql.replace("@extschema@", &schema), role).await?;
        // The transaction also sees what others have committed meanwhile.
        let (after, committed) = (self.view(), self.db.catalog.view(None));
        let others: BTreeSet<ObjectId> =
            before.possible_script_members().chain(committed.possible_script_members()).collect();
        let members: Vec<ObjectId> =
            after.possible_script_members().filter(|one| !others.contains(one)).collect();
        self.db.catalog.set_script_members(self.txn, extension, &members).await?;
        if extension.name == crate::cron::EXTENSION {
            crate::cron::set_enabled(self.db, self.txn, true).await?;
        }
        Ok(())
    }

    /// Moves the members that an extension's script has created to another schema.
    pub(super) async fn move_script_members(&mut self, extension: &Extension, schema: &str) -> SqlResult<()> {
        let (view, schema) = (self.view(), quote_if_needed(schema));
        let statements: Vec<String> = view
            .script_members(extension)
            .filter(|member| !matches!(member, ObjectId::Foreign(..)))
            .filter_map(|member| view.describe_object(member, &NameResolver::new(Some(&view), &[])))
            .map(|member| format!("ALTER {member} SET SCHEMA {schema}"))
            .collect();
        self.run_script(&statements.join(";"), self.ctx.role()).await
    }

    /// Runs DDL statements as `role`. No user's object can capture a name in them, and they fire no event triggers.
    pub(super) async fn run_script(&mut self, script: &str, role: u32) -> SqlResult<()> {
        let mut ctx = self.ctx.clone();
        ctx.switch_role(&self.view(), role);
        ctx.use_system_search_path();
        ctx.runs_extension_script = true;
        for parsed in crate::parse(script)? {
            let Some(statement) = &parsed.tree else { continue };
            let given = DdlInput { statement, source: script, params: Params::default() };
            self.txn.begin_statement();
            ctx.set_catalog_snapshot(self.view());
            let done = run_subcommand(self.db, &ctx, self.txn, given, self.notices).await;
            done.map_err(sextant_values::SqlError::without_position)?;
        }
        self.txn.begin_statement();
        self.db.catalog.set_creating_role(self.txn, self.ctx.role());
        Ok(())
    }
}
