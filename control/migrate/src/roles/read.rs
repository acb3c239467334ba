//! Reads the [`Globals`] from the catalogs of either product.

use sextant_client::{quote_identifier, quote_literal};

use super::globals::{CONNECTION_LIMIT, FLAGS, Globals, Grantee, Property, VALID_UNTIL};
use super::providers::is_providers;
use crate::error::Result;
use crate::migration::Migration;
use crate::server::Server;

/// The settings whose stored values are lists in SQL syntax.
const LIST_SETTINGS: [&str; 3] = ["search_path", "session_preload_libraries", "local_preload_libraries"];

impl Migration<'_> {
    /// Reads the globals of the source and of the target.
    pub(super) async fn globals(&mut self) -> Result<(Globals, Globals)> {
        let needs_admin = self.source.limits_createrole().await? && self.target.limits_createrole().await?;
        Ok((self.source.globals(needs_admin).await?, self.target.globals(needs_admin).await?))
    }
}

impl Server {
    async fn limits_createrole(&mut self) -> Result<bool> {
        let is_sextant = self.is_sextant().await?;
        Ok(self.behaviour_version(is_sextant).await? >= 16)
    }

    async fn globals(&mut self, needs_admin: bool) -> Result<Globals> {
        let is_sextant = self.is_sextant().await?;
        let mut globals = Globals {
            // Providers refuse this catalog whatever its privileges say.
            shows_passwords: self
                .try_rolled_back("SELECT rolname, rolpassword FROM pg_authid LIMIT 1")
                .await?
                .is_none(),
            limits_createrole: self.limits_createrole().await?,
            ..Globals::default()
        };
        self.read_roles(&mut globals).await?;
        self.read_memberships(is_sextant, needs_admin, &mut globals).await?;
        self.read_database(&mut globals).await?;
        self.read_role_settings(&mut globals).await?;
        Ok(globals)
    }

    async fn read_roles(&mut self, globals: &mut Globals) -> Result<()> {
        let (table, password) =
            if globals.shows_passwords { ("pg_authid", "rolpassword") } else { ("pg_roles", "NULL") };
        let sql = format!(
            "SELECT rolname, {password}, shobj_description(oid, 'pg_authid'), rolconnlimit, rolvaliduntil,
                    rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolbypassrls
             FROM {table} ORDER BY oid"
        );
        let rows = self.query(&sql).await?;
        // A provider that has created the server gives its customers no superuser.
        let is_managed = rows.first().is_some_and(|bootstrap| is_providers(bootstrap.text(0)));
        for row in &rows {
            let role = || row.text(0).to_owned();
            globals.values.insert(Property::Role(role()), String::new());
            if is_providers(row.text(0)) || (is_managed && row.flag(5)) {
                globals.providers_roles.insert(role());
                continue;
            }
            let flags = FLAGS.into_iter().zip(5..).map(|(flag, n)| {
                (Property::Attribute(role(), flag), format!("{}{flag}", if row.flag(n) { "" } else { "NO" }))
            });
            let others = [
                (Property::Password(role()), row.get(1).map(quote_literal)),
                (Property::Comment(Some(role())), row.get(2).map(quote_literal)),
                (
                    Property::Attribute(role(), CONNECTION_LIMIT),
                    row.get(3).map(|limit| format!("{CONNECTION_LIMIT} {limit}")),
                ),
                (
                    Property::Attribute(role(), VALID_UNTIL),
                    row.get(4).map(|time| format!("{VALID_UNTIL} {}", quote_literal(time))),
                ),
            ];
            globals.values.extend(flags);
            globals
                .values
                .extend(others.into_iter().filter_map(|(property, value)| Some((property, value?))));
        }
        Ok(())
    }

    /// Reads the memberships. Those with only ADMIN, which a role's creator gets from version 16 on, count only if both sides need
    /// them. Before that version, CREATEROLE implies them.
    async fn read_memberships(
        &mut self,
        is_sextant: bool,
        needs_admin: bool,
        globals: &mut Globals,
    ) -> Result<()> {
        let has_options = is_sextant || self.major_version() >= 16;
        let (inherits, may_set) =
            if has_options { ("m.inherit_option", "m.set_option") } else { ("r.rolinherit", "true") };
        let mut sql = format!(
            "SELECT pg_get_userbyid(m.roleid), r.rolname, r.rolinherit, bool_or(m.admin_option), bool_or({inherits}), bool_or({may_set})
             FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.member
             WHERE {inherits} OR {may_set} OR (m.admin_option AND ({needs_admin} OR NOT r.rolcreaterole)) GROUP BY 1, 2, 3"
        );
        if is_sextant {
            sql = format!("BEGIN; SET LOCAL sextant.postgres_version = 17; {sql}; ROLLBACK");
        }
        for row in self.query(&sql).await? {
            let options = [
                row.flag(3).then_some("ADMIN OPTION"),
                (row.flag(4) != row.flag(2)).then_some(if row.flag(4) {
                    "INHERIT TRUE"
                } else {
                    "INHERIT FALSE"
                }),
                (!row.flag(5)).then_some("SET FALSE"),
            ];
            let options = options.into_iter().flatten().collect::<Vec<_>>().join(", ");
            globals.values.insert(
                Property::Membership { role: row.text(0).to_owned(), member: row.text(1).to_owned() },
                if options.is_empty() { options } else { format!(" WITH {options}") },
            );
        }
        Ok(())
    }

    async fn read_database(&mut self, globals: &mut Globals) -> Result<()> {
        let database = "SELECT datname, current_user, pg_get_userbyid(datdba), datconnlimit, shobj_description(oid, 'pg_database')
                        FROM pg_database WHERE datname = current_database()";
        let row = self.row(database).await?;
        (globals.database, globals.user) = (row.text(0).to_owned(), row.text(1).to_owned());
        globals.values.insert(Property::Owner, quote_identifier(row.text(2)));
        globals.values.insert(Property::ConnectionLimit, row.text(3).to_owned());
        globals.values.extend(row.get(4).map(|comment| (Property::Comment(None), quote_literal(comment))));
        let grants = "SELECT CASE WHEN grantee <> 0 THEN pg_get_userbyid(grantee) END, privilege_type, bool_or(is_grantable)
                      FROM pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) WHERE datname = current_database() GROUP BY 1, 2";
        for grant in self.query(grants).await? {
            let grantee = match grant.get(0) {
                None => Grantee::Public,
                Some(role) if role == row.text(2) => Grantee::Owner,
                Some(role) => Grantee::Role(role.to_owned()),
            };
            let option = if grant.flag(2) { " WITH GRANT OPTION" } else { "" };
            globals.values.insert(Property::Privilege(grantee, grant.text(1).to_owned()), option.to_owned());
        }
        Ok(())
    }

    async fn read_role_settings(&mut self, globals: &mut Globals) -> Result<()> {
        let sql = "SELECT r.rolname, s.setdatabase <> 0, unnest(s.setconfig) FROM pg_db_role_setting s LEFT JOIN pg_roles r ON r.oid = s.setrole
                   WHERE s.setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))";
        for row in self.query(sql).await? {
            let Some((name, value)) = row.text(2).split_once('=') else { continue };
            let (role, in_database, name) = (row.get(0), row.flag(1), name.to_ascii_lowercase());
            let is_fence = role.is_none() && in_database && name == "default_transaction_read_only";
            let names_tablespace = matches!(name.as_str(), "default_tablespace" | "temp_tablespaces");
            if !is_fence
                && !names_tablespace
                && !role.is_some_and(|role| globals.providers_roles.contains(role))
            {
                let value = setting_in_sql(&name, value);
                globals
                    .values
                    .insert(Property::Setting { role: role.map(str::to_owned), in_database, name }, value);
            }
        }
        Ok(())
    }
}

/// Turns the stored value of a setting into the argument of SET.
pub(crate) fn setting_in_sql(name: &str, value: &str) -> String {
    if !LIST_SETTINGS.contains(&name) {
        return quote_literal(value);
    }
    let mut is_quoted = false;
    let is_separator = |c: char| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    };
    let literal = |item: &str| {
        let unquoted = item.strip_prefix('"').and_then(|item| item.strip_suffix('"')).unwrap_or(item);
        quote_literal(&unquoted.replace("\"\"", "\""))
    };
    value.split(is_separator).map(str::trim).map(literal).collect::<Vec<_>>().join(", ")
}
