//! Runs one script of an extension, and records the objects that it creates as members.

use std::ops::Range;

use sextant_catalog::{
    CatalogSnapshot, ExtensionControl, ExtensionMember, InstalledExtension, LocalName, ObjectId,
    quote_if_needed,
};
use sextant_parser::ast::{FunctionOption, Statement};
use sextant_parser::quote_literal;
use sextant_query::bind::lookup_relation;
use sextant_session::session::changed_settings::{SettingsSavepoint, apply_setting_changes};
use sextant_session::{OpenDatabase, ParsedStatement, SessionContext, StatementKind};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::ddl::Ddl;
use crate::prepare::{execute, prepare};

/// Fails unless `name` stays text wherever a placeholder stands. Quoting does not protect it in a string or a comment, nor from a
/// later replacement. `what` describes the name.
pub(in crate::ddl) fn check_name(name: &str, what: &str) -> SqlResult<()> {
    let has_any = |parts: &[&str]| parts.iter().any(|part| name.contains(part));
    let (kind, refused) = if name.contains(['"', '$', '\'', '\\']) {
        ("character", r#"any of ""$'\""#)
    } else if has_any(&["\n", "\r", "--", "/*", "*/"]) {
        ("string", r#"newline, carriage return, "--", "/*", or "*/""#)
    } else if has_any(&["@extowner@", "@extschema", "MODULE_PATHNAME"]) {
        ("string", r#""@extowner@", "@extschema", or "MODULE_PATHNAME""#)
    } else {
        return Ok(());
    };
    Err(SqlError::new(
        sqlstate::INVALID_TEXT,
        format!("invalid {kind} in {what}: must not contain {refused}"),
    ))
}

/// Returns a script with its placeholders replaced, and without the lines that stop psql from running it.
fn expanded(
    text: &str,
    control: &ExtensionControl,
    [extension, schema, owner]: [&str; 3],
) -> SqlResult<String> {
    // Some editors begin a file with a byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    let lines = text.split_inclusive('\n').map(|line| if line.starts_with("\\echo") { "\n" } else { line });
    let mut text: String = lines.collect();
    let owner = ("@extowner@", "extension owner".to_owned(), owner);
    let schema = ("@extschema@", format!("extension \"{extension}\" schema"), schema);
    for (placeholder, what, name) in [owner].into_iter().chain((!control.is_relocatable).then_some(schema)) {
        if text.contains(placeholder) {
            check_name(name, &what)?;
            text = text.replace(placeholder, &quote_if_needed(name));
        }
    }
    Ok(control.module_pathname.iter().fold(text, |text, path| text.replace("MODULE_PATHNAME", path)))
}

/// Returns where the statements of a script are. Fails if one of them needs C code.
fn statements(file: &str, script: &str) -> SqlResult<Vec<Range<usize>>> {
    let in_file = |error: SqlError| {
        error.without_position().with_context_line(format!("extension script file \"{file}\""))
    };
    let Ok(parsed) = sextant_resources::interruptible(|| sextant_parser::parse(script))? else {
        return Err(in_file(crate::parse(script).err().unwrap_or_else(|| SqlError::syntax("syntax error"))));
    };
    let is_native = |option: &FunctionOption| matches!(option, FunctionOption::Language(name) if name.eq_ignore_ascii_case("c") || name == "internal");
    for one in &parsed {
        if let Statement::CreateFunction(create) = &one.statement
            && create.options.iter().any(is_native)
        {
            return Err(SqlError::unsupported("an extension that needs C code")
                .detail(format!("The script \"{file}\" creates the function {} from C code.", create.name))
                .hint("Only extensions that are written in SQL and PL/pgSQL can be added to Sextant."));
        }
    }
    Ok(parsed.into_iter().map(|one| one.text).collect())
}

/// Fails if the scripts that install the default version of an extension cannot be parsed, or need C code.
pub(crate) async fn check_default_scripts(
    db: &OpenDatabase,
    txn: &mut Transaction,
    name: &str,
) -> SqlResult<()> {
    let Some(package) = db.catalog.view(Some(txn)).extension_package(name) else { return Ok(()) };
    let version = package.control()?.default_version.unwrap_or_default();
    let path = package.versions().install_path(&version).unwrap_or_default();
    for n in 0..path.len() {
        let versions = path[n.saturating_sub(1)..=n].join("--");
        let text = db.catalog.extension_script(txn, &package, &versions).await?;
        statements(
            &format!("{name}--{versions}.sql"),
            &expanded(&text, &package.control_of(path[n])?, [name, "public", "postgres"])?,
        )?;
    }
    Ok(())
}

/// Fails with 55000 unless an object that a script replaces or relies on is a member. Its owner could otherwise
/// change what a superuser has installed.
fn require_member(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    extension: &InstalledExtension,
    object: ObjectId,
) -> SqlResult<()> {
    if view.extension_member(object.object_key().1).is_some_and(|member| member.extension == extension.oid) {
        return Ok(());
    }
    let shown = view
        .describe_object(object, &sextant_catalog::NameResolver::new(Some(view), &ctx.session().search_path))
        .unwrap_or_default();
    Err(SqlError::new(
        sqlstate::OBJECT_NOT_IN_STATE,
        format!("{shown} is not a member of extension \"{}\"", extension.name),
    )
    .detail(
        "An extension is not allowed to replace an object that it does not own, or to skip its creation.",
    ))
}

/// Returns a DO statement that runs `sql`.
fn in_do_block(sql: &str) -> SqlResult<ParsedStatement> {
    let block = quote_literal(&format!("BEGIN EXECUTE {}; END", quote_literal(sql)));
    crate::parse(&format!("DO {block}"))?.pop().ok_or_else(|| SqlError::internal("a DO statement is empty"))
}

/// Returns the object that a statement with IF NOT EXISTS would leave as it is.
fn skipped_object(view: &CatalogSnapshot, ctx: &SessionContext, statement: &Statement) -> Option<ObjectId> {
    let name = match statement {
        Statement::CreateSchema(create) if create.if_not_exists => {
            return view.namespace(create.name.as_ref()?).map(ObjectId::Schema);
        }
        Statement::CreateTable(create) if create.if_not_exists => &create.name,
        Statement::CreateSequence(create) if create.if_not_exists => &create.name,
        _ => return None,
    };
    let own = view.namespace(ctx.temporary_schema());
    let first = || view.namespace_name(ctx.effective_search_path(view).find(|schema| Some(*schema) != own)?);
    let name = ctx.local_name(name).ok()?;
    let found = lookup_relation(view, ctx, LocalName::new(Some(name.schema().or_else(first)?), name.name()))
        .ok()??;
    view.possible_extension_member(found.oid())
}

impl Ddl<'_> {
    /// Runs a script with `schemas` as the search path, and returns the extension as the script has left it.
    pub(super) async fn run_package_script(
        &mut self,
        extension: &InstalledExtension,
        (file, text): (&str, &str),
        control: &ExtensionControl,
        schemas: &[u32],
    ) -> SqlResult<InstalledExtension> {
        let before = self.view();
        let names: Vec<&str> = schemas.iter().filter_map(|schema| before.namespace_name(*schema)).collect();
        let owner = self.ctx.role_display_name(&before, self.ctx.role()).into_owned();
        let script =
            expanded(text, control, [&extension.name, names.first().copied().unwrap_or_default(), &owner])?;
        let path: String = names.iter().map(|name| quote_if_needed(name) + ", ").collect();
        let settings = SettingsSavepoint::new(self.ctx);
        let result = self.run_statements(extension, (file, &script), &(path + "pg_temp")).await;
        settings.rollback(self.ctx);
        self.txn.begin_statement();
        self.db.catalog.set_creating_role(self.txn, self.ctx.role());
        result?;
        self.finish_script(extension.oid, &before).await
    }

    async fn run_statements(
        &mut self,
        extension: &InstalledExtension,
        (file, script): (&str, &str),
        path: &str,
    ) -> SqlResult<()> {
        let (mut ctx, view) = (self.ctx.for_nested_call()?, self.view());
        ctx.set_may_end_transaction(false);
        ctx.is_in_block = true;
        for (name, value) in
            [("search_path", path), ("check_function_bodies", "off"), ("client_min_messages", "warning")]
        {
            ctx.apply_set(&view, name, Some(value), true)?;
        }
        for range in statements(file, script)? {
            let result = self.run_script_statement(extension, &mut ctx, &script[range.clone()]).await;
            result.map_err(|error| {
                let line = script[..range.start].matches('\n').count() + 1;
                error
                    .without_position()
                    .with_context_line(format!("extension script file \"{file}\", near line {line}"))
            })?;
        }
        Ok(())
    }

    async fn run_script_statement(
        &mut self,
        extension: &InstalledExtension,
        ctx: &mut SessionContext,
        text: &str,
    ) -> SqlResult<()> {
        use StatementKind as K;
        let Some(mut statement) = crate::parse(text)?.pop() else { return Ok(()) };
        let (before, first) = (self.view(), self.db.catalog.change_count(self.txn));
        apply_setting_changes(ctx, &before)?;
        ctx.set_catalog_snapshot(before.clone());
        match &statement.kind {
            K::Set { name, value, local } => {
                return ctx.apply_set(&before, name, value.as_deref(), *local).map(drop);
            }
            K::Reset(Some(name)) => return ctx.apply_set(&before, name, None, false).map(drop),
            // These have no plan, but a routine can run them inside a transaction.
            K::Notify { .. } | K::Reindex(_) | K::SetConstraints(_) | K::Vacuum(_) => {
                statement = in_do_block(text)?;
            }
            kind if kind.needs_executor() && !matches!(kind, K::CopyTo(_)) => {}
            K::Begin(..)
            | K::Commit { .. }
            | K::Rollback { .. }
            | K::Savepoint(_)
            | K::Release(_)
            | K::RollbackTo(_) => {
                let message = "transaction control statements are not allowed within an extension script";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            _ => {
                return Err(SqlError::unsupported(format!(
                    "{} in an extension script",
                    statement.first_keyword()
                )));
            }
        }
        let tree = statement.tree.as_deref();
        if let Some(skipped) = tree.and_then(|tree| skipped_object(&before, ctx, tree)) {
            require_member(&before, ctx, extension, skipped)?;
        }
        self.run_nested(ctx, &statement).await?;
        let (after, replaces) =
            (self.view(), matches!(tree, Some(Statement::CreateFunction(_) | Statement::CreateView(_))));
        for oid in self.db.catalog.changed_oids(self.txn, first, &before) {
            let Some(object) = after.possible_extension_member(oid) else { continue };
            if before.possible_extension_member(oid).is_none() {
                let member = ExtensionMember { object, extension: extension.oid, initial_acl: None };
                self.db.catalog.put_extension_member(self.txn, &member).await?;
            } else if replaces {
                require_member(&after, ctx, extension, object)?;
            }
        }
        Ok(())
    }

    /// Runs a statement as a routine would, and discards its rows and all notices but warnings.
    pub(in crate::ddl) async fn run_nested(
        &mut self,
        ctx: &SessionContext,
        statement: &ParsedStatement,
    ) -> SqlResult<()> {
        let plan = prepare(self.db, ctx, Some(self.txn), statement, &[]).await?;
        let mut execution = execute(self.db, ctx, self.txn, &plan, Vec::new());
        while execution.next_batch(self.txn).await?.is_some() {}
        self.notices
            .extend(execution.take_notices().into_iter().filter(|notice| notice.severity == "WARNING"));
        self.txn.begin_statement();
        Ok(())
    }

    /// Forgets the members that a script has dropped, and records the privileges that it has set.
    async fn finish_script(&mut self, oid: u32, before: &CatalogSnapshot) -> SqlResult<InstalledExtension> {
        let view = self.view();
        let Some(mut extension) = view.installed_extension(oid) else {
            let message = "cannot drop an extension because it is being modified";
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
        };
        let members: Vec<ExtensionMember> =
            view.extension_members().filter(|member| member.extension == oid).collect();
        for member in members {
            let key = member.object.object_key();
            if view.possible_extension_member(key.1).is_none() {
                self.db.catalog.remove_extension_member(self.txn, key.1).await?;
            } else if view.explicit_acl(key) != before.explicit_acl(key) {
                let initial_acl = view.explicit_acl(key).map(std::borrow::Cow::into_owned);
                self.db
                    .catalog
                    .put_extension_member(self.txn, &ExtensionMember { initial_acl, ..member })
                    .await?;
            }
        }
        extension.dumped.retain(|(relation, _)| view.relation(*relation).is_some());
        extension.is_in_script = false;
        self.db.catalog.put_installed_extension(self.txn, &extension).await.map(|()| extension)
    }
}
