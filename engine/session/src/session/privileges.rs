//! Checks a session's privileges on schemas and databases.

use sextant_catalog::identifiers::split_identifier_list;
use sextant_catalog::{CatalogSnapshot, ObjectAddress, PG_CATALOG, PrivilegeSet, ROLE_PG_CHECKPOINT};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::changed_settings::{PATH, routine_search_path};
use crate::{OpenDatabase, SessionContext};

/// Checks that a role has the CONNECT privilege on the database. PUBLIC has it unless it was revoked.
///
/// # Errors
/// 42501 if the privilege is missing.
pub fn check_connect_privilege(db: &OpenDatabase, role: u32) -> SqlResult<()> {
    let view = db.catalog.view(None);
    if view.privileges_on(role, view.current_database_address()).contains(PrivilegeSet::CONNECT) {
        return Ok(());
    }
    let name = db.name().unwrap_or_default();
    let message = format!("permission denied for database \"{name}\"");
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
        .detail("User does not have CONNECT privilege."))
}

/// Runs CHECKPOINT, which only checks privileges: acknowledged commits are already in storage, and no log is replayed at startup.
///
/// # Errors
/// 42501 if the role lacks the privileges of `pg_checkpoint`.
pub fn checkpoint(db: &OpenDatabase, context: &SessionContext) -> SqlResult<()> {
    match db.catalog.view(None).has_privs_of(context.role(), ROLE_PG_CHECKPOINT) {
        true => Ok(()),
        false => {
            let message = "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT";
            Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message))
        }
    }
}

impl SessionContext {
    /// Returns the current role's privileges on a schema. On its own temporary schema, it has CREATE only with the database's
    /// TEMPORARY privilege.
    pub(crate) fn schema_privileges(&self, view: &CatalogSnapshot, schema: u32) -> PrivilegeSet {
        if schema == PG_CATALOG {
            return PrivilegeSet::USAGE;
        }
        let own = view.namespace(self.temporary_schema());
        if own != Some(schema) || view.is_superuser(self.role()) {
            return view.privileges_on(self.role(), ObjectAddress::Schema(schema));
        }
        match view
            .privileges_on(self.role(), view.current_database_address())
            .contains(PrivilegeSet::TEMPORARY)
        {
            true => PrivilegeSet::USAGE | PrivilegeSet::CREATE,
            false => PrivilegeSet::USAGE,
        }
    }

    /// Looks up a schema by name. Fails with 42501 if the current role lacks USAGE on it.
    pub fn schema_oid_by_name(&self, view: &CatalogSnapshot, name: &str) -> SqlResult<Option<u32>> {
        self.names_in(Some(view)).find_schema(name)
    }

    /// Returns the schemas in the search path that exist and on which the current role has USAGE, except `pg_catalog`.
    pub fn effective_search_path<'a>(&'a self, view: &'a CatalogSnapshot) -> impl Iterator<Item = u32> + 'a {
        self.listed_search_path(view).filter(|schema| *schema != PG_CATALOG)
    }

    /// Like [`SessionContext::effective_search_path`], but with `pg_catalog` if the path lists it after another schema.
    pub fn listed_search_path<'a>(&'a self, view: &'a CatalogSnapshot) -> impl Iterator<Item = u32> + 'a {
        let is_free = view.is_superuser(self.role());
        let path = self.session().search_path.iter().filter_map(|schema| {
            if schema == "pg_catalog" { Some(PG_CATALOG) } else { view.namespace(schema) }
        });
        path.filter(move |schema| {
            is_free || self.schema_privileges(view, *schema).contains(PrivilegeSet::USAGE)
        })
    }

    /// Returns the names of the usable schemas that `search_path` lists, as `current_schemas(false)` does. The
    /// temporary schema need not exist yet if it is the first, because new objects then create it.
    pub fn named_search_path<'a>(&'a self, view: &'a CatalogSnapshot) -> Vec<&'a str> {
        let (path, own) = (&self.session().search_path, self.temporary_schema());
        // `path` omits a leading `pg_catalog`, and begins with the temporary schema if the setting omits that.
        let setting = routine_search_path(self, PATH).map(str::to_owned);
        let written = split_identifier_list(&setting.or_else(|| self.setting(PATH)).unwrap_or_default());
        let first_other = written.iter().find(|name| *name != "pg_catalog");
        let lists_own = path.first().is_some_and(|first| first != own)
            || first_other.is_some_and(|name| self.resolve_schema_alias(name) == own);
        let usable = self.listed_search_path(view).filter_map(|oid| view.namespace_name(oid));
        let mut names: Vec<&str> = usable.filter(|name| lists_own || *name != own).collect();
        let mut before_own = path.iter().map(String::as_str).take_while(|name| *name != own);
        let first = if written.first().is_some_and(|name| name == "pg_catalog") {
            "pg_catalog"
        } else if lists_own && !before_own.any(|name| names.contains(&name)) {
            own
        } else {
            return names;
        };
        names.retain(|name| *name != first);
        names.insert(0, first);
        names
    }

    /// Returns the search path for objects other than relations and types. It leaves out the temporary schema, in which any role
    /// could otherwise shadow what a SECURITY DEFINER routine uses.
    pub fn permanent_search_path<'a>(&'a self, view: &'a CatalogSnapshot) -> impl Iterator<Item = u32> + 'a {
        let temporary = view.namespace(self.temporary_schema());
        self.effective_search_path(view).filter(move |schema| Some(*schema) != temporary)
    }

    /// Fails with 42501 if the current role lacks CREATE on a schema.
    pub fn check_create_privilege(&self, view: &CatalogSnapshot, schema: u32) -> SqlResult<()> {
        if view.is_superuser(self.role())
            || self.schema_privileges(view, schema).contains(PrivilegeSet::CREATE)
        {
            return Ok(());
        }
        Err(view.permission_denied(ObjectAddress::Schema(schema)))
    }

    /// Returns the OID of a database, given its name as this session sees it.
    pub fn database_oid_by_name(&self, view: &CatalogSnapshot, name: &str) -> Option<u32> {
        match view.has_database_list() {
            true => view.database_named(name).map(|database| database.oid),
            false => (self.session().database == name).then_some(view.current_database_oid()),
        }
    }

    /// Returns a database's name as this session sees it.
    pub fn database_name<'a>(&'a self, view: &'a CatalogSnapshot, oid: u32) -> &'a str {
        view.database(oid).map_or(&self.session().database, |database| &database.name)
    }

    /// Returns the error `permission denied for database d`.
    pub fn database_permission_error(&self, view: &CatalogSnapshot, oid: u32) -> SqlError {
        let message = format!("permission denied for database {}", self.database_name(view, oid));
        SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
    }
}
