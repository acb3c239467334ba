//! CREATE SCHEMA and its elements, and ALTER SCHEMA.

use sextant_catalog::{LocalName, ObjectAddress, PG_CATALOG, PrivilegeSet, Relation};
use sextant_parser::ast::{CreateSchema, ObjectName, Statement};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::{Ddl, undefined_schema};

impl Ddl<'_> {
    pub(super) async fn create_schema(&mut self, create: &CreateSchema) -> SqlResult<()> {
        let owner = match &create.owner {
            Some(owner) => self.role(owner)?,
            None => self.ctx.role(),
        };
        // Without a name, the schema is named after its owner.
        let view = self.view();
        let name =
            create.name.clone().unwrap_or_else(|| self.ctx.role_display_name(&view, owner).into_owned());
        self.require_privilege(self.db.catalog.current_database_address(), PrivilegeSet::CREATE)?;
        self.must_be_member(owner)?;
        refuse_name(&name)?;
        if self.view().namespace(&name).is_some() {
            let message = format!("schema \"{name}\" already exists");
            if !create.if_not_exists {
                return Err(SqlError::new(sqlstate::DUPLICATE_SCHEMA, message));
            }
            self.notices.push(Notice::new(format!("{message}, skipping")));
            return Ok(());
        }
        // The schema and its elements are created as the schema's owner.
        let mut ctx = self.ctx.clone();
        ctx.update_session_info(|session| session.role = owner);
        self.db.catalog.set_creating_role(self.txn, owner);
        self.db.catalog.create_namespace(self.txn, &name).await?;
        if create.elements.is_empty() {
            return Ok(());
        }
        // Names in the schema elements resolve to the new schema first.
        ctx.update_session_info(|session| session.search_path.insert(0, name.clone()));
        // As in PostgreSQL, create sequences first, then tables, views and the rest. So a view can use a
        // table that comes later in the statement.
        let mut elements: Vec<&Statement> = create.elements.iter().collect();
        elements.sort_by_key(|element| match element {
            Statement::CreateSequence(_) => 0,
            Statement::CreateTable(_) => 1,
            Statement::CreateView(_) => 2,
            _ => 3,
        });
        for element in elements {
            let made = made(element).map(|name| self.ctx.local_name(name)).transpose()?;
            if let Some(other) = made.and_then(LocalName::schema).filter(|other| *other != name) {
                let message = format!(
                    "CREATE specifies a schema ({other}) different from the one being created ({name})"
                );
                return Err(SqlError::new("42P15", message));
            }
            let given = super::DdlInput { statement: element, source: self.source, params: self.params };
            super::run_subcommand(self.db, &ctx, self.txn, given, self.notices).await?;
        }
        Ok(())
    }

    /// Executes ALTER SCHEMA ... RENAME.
    pub(super) async fn rename_schema(&mut self, name: &str, to: &str) -> SqlResult<()> {
        let view = self.view();
        let oid = view.namespace(name).ok_or_else(|| undefined_schema(name))?;
        self.must_own(ObjectAddress::Schema(oid))?;
        self.require_privilege(self.db.catalog.current_database_address(), PrivilegeSet::CREATE)?;
        refuse_name(to)?;
        if oid == PG_CATALOG {
            let message = format!("permission denied for schema {name}");
            return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
        }
        if view.namespace(to).is_some() {
            let message = format!("schema \"{to}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_SCHEMA, message));
        }
        // Objects that other transactions are creating get the new name when their changes are applied.
        self.lock_oid(oid, TableLock::ShareUpdateExclusive).await?;
        for relation in view.relations_in(oid) {
            if let Relation::Sequence(sequence) = relation {
                self.reference_sequence_by_oid(sequence.oid).await?;
            }
        }
        self.db.catalog.rename_namespace(self.txn, name, to).await
    }
}

fn refuse_name(name: &str) -> SqlResult<()> {
    if !name.starts_with("pg_") {
        return Ok(());
    }
    Err(SqlError::new("42939", format!("unacceptable schema name \"{name}\""))
        .detail("The prefix \"pg_\" is reserved for system schemas."))
}

/// Returns the name of the relation that a schema element creates or indexes.
fn made(element: &Statement) -> Option<&ObjectName> {
    match element {
        Statement::CreateTable(create) => Some(&create.name),
        Statement::CreateView(create) => Some(&create.name),
        Statement::CreateSequence(create) => Some(&create.name),
        Statement::CreateIndex(create) => Some(&create.table.name),
        _ => None,
    }
}
