//! Creates the roles and databases of a run on servers that the seeds share, and removes them afterward.

use super::plan::Plan;
use crate::harness::{Database, Migration, Servers};

const PASSWORD: &str = "secret";
/// The test's own sessions override the settings that a seed gives the database.
const OWN_SETTINGS: &str = "-c standard_conforming_strings=on -c search_path=public -c row_security=on -c timezone=UTC \
    -c bytea_output=hex -c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 -c idle_session_timeout=0 \
    -c default_transaction_isolation=read\\ committed -c client_min_messages=error -c client_encoding=UTF8";

/// Returns a database as the test's own superuser sessions reach it.
pub(super) fn own(database: &Database) -> Database {
    Database { password: Some(PASSWORD.to_owned()), options: OWN_SETTINGS, ..database.as_user("postgres") }
}

/// Returns the migration, and a twin of its source. The twin gets the same DDL but is never migrated.
pub(super) fn create(servers: &Servers, plan: &Plan) -> (Migration, Database) {
    let first = servers.first_databases();
    let (postgres, administrator) = (own(&first.from), plan.administrator());
    let options = format!("template template0 strategy file_copy locale 'C' encoding '{}'", plan.encoding);
    let source = postgres.create(plan.database, &options);
    let name = format!("\"{}\"", plan.database.replace('"', "\"\""));
    let session = source.session();
    session.sql(&format!(
        r#"create role app login; create role "Team ""A"""; create role reader login connection limit 5 in role "Team ""A""";
        alter role reader set work_mem = '8MB'; alter role reader in database {name} set search_path = "$user", public;
        grant create on database {name} to app; grant create on schema public to app"#
    ));
    if let Some((_, roles)) = plan.provider {
        session.sql(&format!(
            "{roles}; grant app to {administrator}; alter database {name} owner to {administrator}"
        ));
        if plan.features.iter().any(|piece| piece.name == "event-trigger") {
            session.sql(&format!("grant set on parameter session_replication_role to {administrator}"));
        }
    }
    for piece in plan.features.iter().chain(&plan.obstacle) {
        session.sql(&format!("set role app; {}", piece.sql));
    }
    drop(session);
    let twin = postgres.create("twin", &format!("template {name} strategy file_copy"));
    postgres.sql(&String::from_iter(
        plan.settings.iter().map(|setting| format!("alter database {name} set {setting};")),
    ));
    let target = own(&first.to).create(plan.database, "");
    let from = Database { options: "", ..source.as_user(administrator) };
    (Migration { from, to: Database { options: "", ..target }, ..first }, twin)
}

/// Makes the target ask for passwords, without which PostgreSQL lets only a superuser subscribe to it.
pub(super) fn require_passwords(target: &Database) {
    own(target).sql(&format!(
        "begin read write; alter role postgres password '{PASSWORD}'; alter role app password '{PASSWORD}'; commit"
    ));
}

pub(super) fn remove(servers: &Servers) {
    let first = servers.first_databases();
    for server in [&first.from, &first.to] {
        let session = own(server).session();
        let statements = session.sql(
            "select format('drop database %I with (force)', datname) from pg_database where datname !~ '^(postgres|template.)$';
            select format('drop owned by %s; drop role %1$s', string_agg(quote_ident(rolname), ', '))
            from pg_roles where rolname !~ '^(postgres$|pg_)' having count(*) > 0",
        );
        for statement in statements.lines().chain(["alter role postgres password null"]) {
            session.sql(statement);
        }
    }
}
