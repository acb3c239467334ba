//! The statements that create the source's roles, settings and schema in the target.

use std::process::Stdio;

use sextant_client::{quote_identifier, quote_literal};

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::server::Server;

/// The settings whose stored values are lists in SQL syntax.
const LIST_SETTINGS: [&str; 4] =
    ["search_path", "temp_tablespaces", "session_preload_libraries", "local_preload_libraries"];

/// The statements that create one object.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Definition {
    /// The kind and the name of the object, such as `TABLE public.orders`.
    pub(super) object: String,
    pub(super) sql: String,
}

impl Definition {
    pub(super) fn is_table(&self) -> bool {
        self.object.starts_with("TABLE ") && !self.object.starts_with("TABLE ATTACH ")
    }
}

/// The roles that the target lacks.
#[derive(Default)]
pub(super) struct Roles {
    pub(super) definitions: Vec<Definition>,
    /// The names of the superusers with a password among them.
    pub(super) protected_superusers: Vec<String>,
    pub(super) has_passwords: bool,
    /// The memberships that a plain GRANT would widen, each with whether it gives any access in the source.
    pub(super) limited_memberships: Vec<(String, bool)>,
}

impl Migration<'_> {
    /// Returns the roles that the target lacks with their memberships and settings, and the privileges and settings of the database.
    pub(super) async fn roles(&mut self) -> Result<Roles> {
        let existing = self.target.column("SELECT rolname FROM pg_roles").await?;
        let is_new = |name: &str| !name.starts_with("pg_") && !existing.iter().any(|known| known == name);
        let mut roles = Roles {
            has_passwords: self.source.is_true("has_table_privilege('pg_authid', 'SELECT')").await?,
            ..Roles::default()
        };
        let (table, password) =
            if roles.has_passwords { ("pg_authid", "rolpassword") } else { ("pg_roles", "NULL") };
        let sql = format!(
            "SELECT rolname, {password}, rolconnlimit, rolvaliduntil, rolsuper, rolinherit, rolcreaterole, rolcreatedb, rolcanlogin, rolreplication, rolbypassrls
             FROM {table} ORDER BY oid"
        );
        for row in self.source.query(&sql).await?.iter().filter(|row| is_new(row.text(0))) {
            let attributes =
                ["SUPERUSER", "INHERIT", "CREATEROLE", "CREATEDB", "LOGIN", "REPLICATION", "BYPASSRLS"]
                    .into_iter()
                    .zip(4..);
            let mut sql =
                format!("CREATE ROLE {} CONNECTION LIMIT {}", quote_identifier(row.text(0)), row.text(2));
            sql.extend(
                attributes
                    .map(|(attribute, n)| format!(" {}{attribute}", if row.flag(n) { "" } else { "NO" })),
            );
            sql.extend(
                [("PASSWORD", 1), ("VALID UNTIL", 3)]
                    .iter()
                    .filter_map(|(clause, n)| Some(format!(" {clause} {}", quote_literal(row.get(*n)?)))),
            );
            roles.definitions.push(Definition { object: format!("ROLE {}", row.text(0)), sql });
            roles
                .protected_superusers
                .extend((row.flag(4) && row.get(1).is_some()).then(|| row.text(0).to_owned()));
        }
        // PostgreSQL 16 added the options INHERIT and SET.
        let memberships = "SELECT pg_get_userbyid(m.roleid), r.rolname, bool_or(m.admin_option), r.rolinherit,
                bool_or(coalesce((to_jsonb(m) ->> 'inherit_option')::bool, r.rolinherit)), bool_or(coalesce((to_jsonb(m) ->> 'set_option')::bool, true))
            FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.member GROUP BY 1, 2, 4 ORDER BY 1, 2";
        for row in self
            .source
            .query(memberships)
            .await?
            .iter()
            .filter(|row| is_new(row.text(0)) || is_new(row.text(1)))
        {
            let (role, member, option) =
                (row.text(0), row.text(1), if row.flag(2) { " WITH ADMIN OPTION" } else { "" });
            let sql = format!("GRANT {} TO {}{option}", quote_identifier(role), quote_identifier(member));
            let (object, inherits, may_set) =
                (format!("MEMBERSHIP of {member} in {role}"), row.flag(4), row.flag(5));
            match inherits == row.flag(3) && may_set {
                true => roles.definitions.push(Definition { object, sql }),
                false => roles.limited_memberships.push((object, inherits || may_set)),
            }
        }
        roles.definitions.push(self.database_privileges().await?);
        roles.definitions.extend(self.settings(is_new).await?);
        Ok(roles)
    }

    /// Returns the statements that give the target database the owner and the privileges of the source.
    async fn database_privileges(&mut self) -> Result<Definition> {
        let database = quote_identifier(self.target.options.database());
        let row = self.source.row("SELECT pg_get_userbyid(datdba), datacl IS NOT NULL FROM pg_database WHERE datname = current_database()").await?;
        let (owner, mut sql) = (quote_identifier(row.text(0)), String::new());
        if row.flag(1) {
            let grants = "SELECT privilege_type, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, is_grantable
                          FROM pg_database, aclexplode(datacl) WHERE datname = current_database()";
            sql = format!("REVOKE ALL ON DATABASE {database} FROM PUBLIC, {owner};");
            sql.extend(self.source.query(grants).await?.iter().map(|grant| {
                let option = if grant.flag(2) { " WITH GRANT OPTION" } else { "" };
                format!("GRANT {} ON DATABASE {database} TO {}{option};", grant.text(0), grant.text(1))
            }));
        }
        let sql = format!("ALTER DATABASE {database} OWNER TO {owner}; {sql}");
        Ok(Definition { object: format!("ACL DATABASE {database}"), sql })
    }

    async fn settings(&mut self, is_new_role: impl Fn(&str) -> bool) -> Result<Vec<Definition>> {
        let sql = "SELECT r.rolname, s.setdatabase <> 0, unnest(s.setconfig) FROM pg_db_role_setting s LEFT JOIN pg_roles r ON r.oid = s.setrole
                   WHERE s.setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))";
        let (database, mut definitions) = (quote_identifier(self.target.options.database()), Vec::new());
        for row in self.source.query(sql).await? {
            let Some((name, value)) = row.text(2).split_once('=') else { continue };
            let of = match (row.get(0), row.flag(1)) {
                (Some(role), true) => format!("ROLE {} IN DATABASE {database}", quote_identifier(role)),
                (Some(role), false) if is_new_role(role) => format!("ROLE {}", quote_identifier(role)),
                (None, true) if name != "default_transaction_read_only" => format!("DATABASE {database}"),
                _ => continue,
            };
            let value = if LIST_SETTINGS.contains(&name) {
                list_items(value).iter().map(|item| quote_literal(item)).collect::<Vec<_>>().join(", ")
            } else {
                quote_literal(value)
            };
            let parts: Vec<String> = name.split('.').map(quote_identifier).collect();
            definitions.push(Definition {
                object: format!("SETTING {name} of {of}"),
                sql: format!("ALTER {of} SET {} TO {value}", parts.join(".")),
            });
        }
        Ok(definitions)
    }
}

/// Splits a stored list such as `"$user", public` into its unquoted items.
fn list_items(list: &str) -> Vec<String> {
    let mut is_quoted = false;
    let is_separator = |c: char| {
        is_quoted ^= c == '"';
        c == ',' && !is_quoted
    };
    let unquoted = |item: &str| {
        item.strip_prefix('"').and_then(|item| item.strip_suffix('"')).unwrap_or(item).replace("\"\"", "\"")
    };
    list.split(is_separator).map(str::trim).map(unquoted).collect()
}

/// Runs `pg_dump` for the schema of a database.
pub(super) async fn dump(program: &std::path::Path, server: &Server) -> Result<Vec<Definition>> {
    let mut options = server.options.clone();
    options.set("password", "");
    let mut command = tokio::process::Command::new(program);
    command.args([
        "--schema-only",
        "--no-publications",
        "--no-subscriptions",
        "--no-tablespaces",
        "--no-password",
        "--encoding=UTF8",
        "--dbname",
    ]);
    command.arg(options.to_connection_string()).stdin(Stdio::null());
    command.envs(server.options.get("password").map(|password| ("PGPASSWORD", password)));
    let advice = format!("It needs pg_dump {} or later, which --pg-dump can name", server.major_version());
    match command.output().await {
        Ok(output) if output.status.success() => Ok(split_dump(&String::from_utf8_lossy(&output.stdout))),
        Ok(output) => refused(format!(
            "cannot read the schema: {}. {advice}",
            String::from_utf8_lossy(&output.stderr).trim().replace('\n', "; ")
        )),
        Err(error) => refused(format!("cannot run {}: {error}. {advice}", program.display())),
    }
}

/// Returns the text that ends the string, quoted name or comment that is still open after `line`. `open` is the same for its start.
fn open_quote(mut line: &str, mut open: Option<String>) -> Option<String> {
    loop {
        if let Some(end) = open.take() {
            let Some((_, rest)) = line.split_once(&end) else { return Some(end) };
            line = rest;
        }
        let (before, rest) = line.split_at(line.find(['\'', '"', '$', '-'])?);
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let length = match rest.strip_prefix('$').map(|tag| tag.trim_start_matches(is_word)) {
            Some(after) if after.starts_with('$') && !before.ends_with(is_word) => {
                rest.len() - after.len() + 1
            }
            _ if rest.starts_with("--") => return None,
            _ if rest.starts_with(['\'', '"']) => 1,
            _ => 0,
        };
        (open, line) = ((length > 0).then(|| rest[..length].to_owned()), &rest[length.max(1)..]);
    }
}

/// Splits a plain dump at the comments that introduce its objects. The settings before the first are left out.
fn split_dump(dump: &str) -> Vec<Definition> {
    let (mut definitions, mut open) = (Vec::<Definition>::new(), None);
    for line in dump.split_inclusive('\n') {
        if let Some(header) = line.strip_prefix("-- Name: ").filter(|_| open.is_none()) {
            let (name, rest) = header.rsplit_once("; Type: ").unwrap_or((header, ""));
            let (kind, rest) = rest.split_once("; Schema: ").unwrap_or_default();
            let schema = rest
                .split_once("; Owner: ")
                .map(|(schema, _)| schema)
                .filter(|schema| *schema != "-" && !matches!(kind, "ACL" | "COMMENT"));
            definitions.push(Definition {
                object: format!(
                    "{kind} {}{name}",
                    schema.map_or(String::new(), |schema| format!("{schema}."))
                ),
                sql: String::new(),
            });
        } else if open.is_some() || !(line.starts_with("--") || line.starts_with('\\')) {
            open = open_quote(line, open);
            definitions.last_mut().into_iter().for_each(|definition| definition.sql += line);
        }
    }
    definitions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dump_is_split_only_outside_strings() {
        let body = "CREATE FUNCTION f(a$b$ int) AS $_$ it's\r\n-- Name: x; Type: TABLE; Schema: s; Owner: o\n\\n $1 $_$; -- isn't\n";
        let comment = "COMMENT ON TABLE \"a'b\" IS 'one\n-- two';\n";
        let dump = format!(
            "\\restrict key\nSET a = 1;\n--\n-- Name: f(integer); Type: FUNCTION; Schema: s; Owner: o\n--\n{body}\
             -- Name: TABLE t; Type: COMMENT; Schema: s; Owner: o\n{comment}\\unrestrict key\n"
        );
        let definition =
            |object: &str, sql: &str| Definition { object: object.to_owned(), sql: sql.to_owned() };
        assert_eq!(
            split_dump(&dump),
            [definition("FUNCTION s.f(integer)", body), definition("COMMENT TABLE t", comment)]
        );
    }

    #[test]
    fn list_items_lose_their_quotes() {
        assert_eq!(list_items(r#""$user", public, "a, ""b""""#), ["$user", "public", "a, \"b\""]);
    }
}
