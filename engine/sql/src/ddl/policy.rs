//! CREATE, ALTER and DROP POLICY, and the ROW LEVEL SECURITY settings of tables.

use std::sync::Arc;

use sextant_catalog::{
    ObjectAddress, ObjectId, PolicyCommand as Command, PolicyCondition, PolicyInfo, RowSecurity, TableInfo,
    policy_condition,
};
use sextant_parser::ast::{AlterPolicy, CreatePolicy, Expr, ObjectName, RoleName};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::drop::DropTarget;

fn missing(name: &str, table: &str) -> SqlError {
    let message = format!("policy \"{name}\" for table \"{table}\" does not exist");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}

impl Ddl<'_> {
    /// Returns the OIDs of the roles that a policy applies to. PUBLIC is OID 0.
    fn policy_roles(&mut self, roles: &[RoleName]) -> SqlResult<Vec<u32>> {
        if !roles.contains(&RoleName::Public) {
            let mut oids = self.resolve_roles(roles)?;
            oids.sort_unstable();
            oids.dedup();
            return Ok(oids);
        }
        if roles.len() > 1 {
            let mut notice = Notice::warning("ignoring specified roles other than PUBLIC");
            notice.fields = notice.fields.hint("All roles are members of the PUBLIC role.");
            self.notices.push(notice);
        }
        Ok(vec![0])
    }

    fn new_condition(
        &mut self,
        table: &Arc<TableInfo>,
        expr: Option<&Expr>,
    ) -> SqlResult<Option<PolicyCondition>> {
        let Some(expr) = expr else { return Ok(None) };
        let definition = self.binder()?.bind_new_policy_condition(table, expr)?;
        Ok(Some(policy_condition(table.oid, definition)))
    }

    fn refuse_known_policy(&mut self, name: &str, table: &TableInfo) -> SqlResult<()> {
        if self.view().policies_on(table.oid).iter().any(|policy| policy.name == name) {
            let message = format!("policy \"{name}\" for table \"{}\" already exists", table.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(())
    }

    pub(super) async fn create_policy(&mut self, create: &CreatePolicy) -> SqlResult<()> {
        let command = Command::from_keyword(&create.command);
        match command {
            Command::Select | Command::Delete if create.check.is_some() => {
                return Err(SqlError::syntax("WITH CHECK cannot be applied to SELECT or DELETE"));
            }
            Command::Insert if create.using.is_some() => {
                return Err(SqlError::syntax("only WITH CHECK expression allowed for INSERT"));
            }
            _ => {}
        }
        let roles = self.policy_roles(&create.roles)?;
        let table = self.lock(&create.table, TableLock::AccessExclusive).await?;
        if table.materialized.is_some() || table.is_foreign {
            return Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                format!("\"{}\" is not a table", table.name),
            ));
        }
        let using = self.new_condition(&table, create.using.as_ref())?;
        let check = self.new_condition(&table, create.check.as_ref())?;
        self.refuse_known_policy(&create.name, &table)?;
        let (name, permissive) = (create.name.clone(), create.permissive);
        let new = PolicyInfo { oid: 0, name, table: table.oid, command, permissive, roles, using, check };
        self.db.catalog.put_policy(self.txn, new).await
    }

    /// Locks a table, and returns it with its policy called `name`.
    async fn policy_on(
        &mut self,
        name: &str,
        on: &ObjectName,
    ) -> SqlResult<(Arc<TableInfo>, Arc<PolicyInfo>)> {
        let table = self.lock(on, TableLock::AccessExclusive).await?;
        let found = self.view().policies_on(table.oid).iter().find(|policy| policy.name == name).cloned();
        let policy = found.ok_or_else(|| missing(name, &table.name))?;
        Ok((table, policy))
    }

    pub(super) async fn alter_policy(&mut self, alter: &AlterPolicy) -> SqlResult<()> {
        let roles = match &alter.roles[..] {
            [] => None,
            roles => Some(self.policy_roles(roles)?),
        };
        let (table, old) = self.policy_on(&alter.name, &alter.table).await?;
        match old.command {
            Command::Select | Command::Delete if alter.check.is_some() => {
                return Err(SqlError::syntax("only USING expression allowed for SELECT, DELETE"));
            }
            Command::Insert if alter.using.is_some() => {
                return Err(SqlError::syntax("only WITH CHECK expression allowed for INSERT"));
            }
            _ => {}
        }
        let using = self.new_condition(&table, alter.using.as_ref())?;
        let check = self.new_condition(&table, alter.check.as_ref())?;
        let new = PolicyInfo {
            roles: roles.unwrap_or_else(|| old.roles.clone()),
            using: using.or_else(|| old.using.clone()),
            check: check.or_else(|| old.check.clone()),
            ..PolicyInfo::clone(&old)
        };
        self.db.catalog.put_policy(self.txn, new).await
    }

    pub(super) async fn rename_policy(&mut self, name: &str, on: &ObjectName, to: &str) -> SqlResult<()> {
        let table = self.lock(on, TableLock::AccessExclusive).await?;
        self.refuse_known_policy(to, &table)?;
        let (_, old) = self.policy_on(name, on).await?;
        let new = PolicyInfo { name: to.to_owned(), ..PolicyInfo::clone(&old) };
        self.db.catalog.put_policy(self.txn, new).await
    }

    /// Resolves a name in DROP POLICY.
    pub(super) async fn policy_to_drop(
        &mut self,
        name: &str,
        relation: &ObjectName,
    ) -> SqlResult<DropTarget> {
        if let Some(found) = self.find(relation)? {
            // A nonzero column number makes the error say "relation" instead of "table".
            self.must_own(ObjectAddress::Relation(found.oid(), 1))?;
        }
        Ok(self.policy_on(name, relation).await.map(|(_, policy)| ObjectId::Policy(policy.table, policy.oid)))
    }

    /// Resolves the target of COMMENT ON POLICY.
    pub(super) fn policy_commented(&mut self, name: &str, on: &ObjectName) -> SqlResult<ObjectAddress> {
        let found = self.find(on)?.ok_or_else(|| sextant_query::bind::undefined_table(on))?;
        let view = self.view();
        let policy = view.policies_on(found.oid()).iter().find(|policy| policy.name == name);
        policy.map(|policy| ObjectAddress::Policy(policy.oid)).ok_or_else(|| missing(name, found.name().1))
    }

    /// Executes ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY.
    pub(super) async fn set_row_security(
        &mut self,
        on: &ObjectName,
        change: impl FnOnce(&mut RowSecurity) + Send,
    ) -> SqlResult<()> {
        let table = self.lock(on, TableLock::AccessExclusive).await?;
        let mut changed = TableInfo::clone(&table);
        change(&mut changed.security);
        if changed.security != table.security {
            self.db.catalog.alter_table(self.txn, &table, changed).await?;
        }
        Ok(())
    }

    /// Removes a role from the policies of the tables that the current role owns, and drops any that is left with no role. The
    /// others stay as they are, because a role could otherwise free itself from a restrictive policy.
    pub(super) async fn remove_role_from_policies(&mut self, role: u32) -> SqlResult<()> {
        let mut listed: Vec<_> =
            self.view().policies().filter(|one| one.roles.contains(&role)).cloned().collect();
        listed.sort_by_key(|policy| policy.oid);
        for found in listed {
            let table = ObjectAddress::Relation(found.table, 0);
            if self.must_own(table).is_ok() {
                self.lock_oid(found.table, TableLock::AccessExclusive).await?;
            }
            // The policy and the table's owner may have changed during the wait.
            let view = self.view();
            let is_it = |policy: &&Arc<PolicyInfo>| policy.oid == found.oid && policy.roles.contains(&role);
            let Some(policy) = view.policies_on(found.table).iter().find(is_it) else { continue };
            if self.must_own(table).is_err() {
                let message = format!(
                    "role \"{}\" could not be removed from policy \"{}\" for table \"{}\"",
                    self.ctx.role_display_name(&view, role),
                    policy.name,
                    view.kind_and_name(table).1
                );
                self.warn("01006", message);
                continue;
            }
            let mut new = PolicyInfo::clone(policy);
            new.roles.retain(|other| *other != role);
            match new.roles.is_empty() {
                true => self.db.catalog.drop_policy(self.txn, policy.oid).await?,
                false => self.db.catalog.put_policy(self.txn, new).await?,
            }
        }
        Ok(())
    }
}
