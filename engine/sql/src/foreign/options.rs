//! The options of `postgres_fdw`: which object may have which, who may set them, and the connection that they describe.

use sextant_catalog::{CatalogSnapshot, ForeignDefinition, ForeignKind, ForeignObject, RoutineInfo};
use sextant_client::ConnectionOptions;
use sextant_expr::foreign::boolean_option;
use sextant_session::SessionContext;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::routines::implementation;

/// The OID of `pg_foreign_table`, which tells a validator that the options are a table's.
pub(crate) const TABLE_CLASS: u32 = 3118;
/// The OID of `pg_attribute`, which tells a validator that the options are a column's.
pub(crate) const COLUMN_CLASS: u32 = 1249;
const INVALID_OPTION_NAME: &str = "HV00D";
const PROHIBITED_STATEMENT: &str = "2F003";

/// The options that a table and a server can both have.
const SHARED: [&str; 6] =
    ["updatable", "truncatable", "fetch_size", "batch_size", "use_remote_estimate", "async_capable"];
const OF_SERVERS: [&str; 5] =
    ["keep_connections", "fdw_startup_cost", "fdw_tuple_cost", "extensions", "parallel_commit"];
const OF_MAPPINGS: [&str; 5] = ["user", "password", "password_required", "sslcert", "sslkey"];
/// The keywords of a connection string that a server cannot have.
const NOT_OF_SERVERS: [&str; 4] = ["user", "password", "client_encoding", "fallback_application_name"];

fn valid_options(class: u32) -> Vec<&'static str> {
    match class {
        TABLE_CLASS => ["schema_name", "table_name"].into_iter().chain(SHARED).collect(),
        COLUMN_CLASS => vec!["column_name"],
        _ if class == ForeignKind::UserMapping.class() => OF_MAPPINGS.to_vec(),
        _ if class == ForeignKind::Server.class() => ConnectionOptions::keywords()
            .filter(|name| !NOT_OF_SERVERS.contains(name))
            .chain(SHARED)
            .chain(OF_SERVERS)
            .collect(),
        _ => Vec::new(),
    }
}

pub(crate) fn invalid_option(name: &str) -> SqlError {
    SqlError::new(INVALID_OPTION_NAME, format!("invalid option \"{name}\""))
}

/// Reads a Boolean option.
pub(crate) fn flag(name: &str, value: &str) -> SqlResult<bool> {
    boolean_option(value).ok_or_else(|| SqlError::syntax(format!("{name} requires a Boolean value")))
}

/// Checks the options of an object in the catalog `class`, as `postgres_fdw_validator` does.
pub(crate) fn validate(options: &[(String, String)], class: u32, is_superuser: bool) -> SqlResult<()> {
    let (valid, mut connection) = (valid_options(class), ConnectionOptions::default());
    for (name, value) in options {
        if !valid.contains(&name.as_str()) {
            return Err(invalid_option(name).hint(match valid.is_empty() {
                true => "There are no valid options in this context.".to_owned(),
                false => format!("Valid options in this context are: {}", valid.join(", ")),
            }));
        }
        check_value(name, value)?;
        if class == ForeignKind::UserMapping.class() && !is_superuser {
            check_unprivileged(name, value)?;
        }
        if is_connection_keyword(name) {
            connection.set(name, value);
        }
    }
    connection.validate().map_err(|error| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, error.to_string()))
}

fn check_value(name: &str, value: &str) -> SqlResult<()> {
    let problem = match name {
        "updatable"
        | "truncatable"
        | "use_remote_estimate"
        | "async_capable"
        | "keep_connections"
        | "parallel_commit"
        | "password_required" => return flag(name, value).map(drop),
        "fetch_size" | "batch_size" => match value.trim().parse::<i32>() {
            Ok(1..) => return Ok(()),
            Ok(_) => format!("\"{name}\" must be an integer value greater than zero"),
            Err(_) => format!("invalid value for integer option \"{name}\": {value}"),
        },
        "fdw_startup_cost" | "fdw_tuple_cost" => match value.trim().parse::<f64>() {
            Ok(cost) if cost >= 0.0 => return Ok(()),
            Ok(_) => format!("\"{name}\" must be a floating point value greater than or equal to zero"),
            Err(_) => format!("invalid value for floating point option \"{name}\": {value}"),
        },
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, problem))
}

/// Refuses the options of a user mapping that would let a role connect with the engine's identity.
fn check_unprivileged(name: &str, value: &str) -> SqlResult<()> {
    let (message, which) = match name {
        "password_required" if !flag(name, value)? => {
            ("password_required=false is superuser-only", "password_required option set to false")
        }
        "sslcert" | "sslkey" => ("sslcert and sslkey are superuser-only", "sslcert or sslkey options set"),
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message)
        .hint(format!("User mappings with the {which} may only be created or modified by the superuser.")))
}

fn is_connection_keyword(name: &str) -> bool {
    ConnectionOptions::keywords().any(|keyword| keyword == name)
}

pub(super) fn password_required(detail: &str) -> SqlError {
    SqlError::new(PROHIBITED_STATEMENT, "password is required").detail(detail)
}

/// Returns the connection for a user mapping. Nothing comes from the engine's environment or its home directory.
pub(super) fn connection_options(
    ctx: &SessionContext,
    view: &CatalogSnapshot,
    server: &ForeignObject,
    mapping: &ForeignObject,
) -> ConnectionOptions {
    let mut options = ConnectionOptions::default();
    for (name, value) in
        server.options.0.iter().chain(&mapping.options.0).filter(|(name, _)| is_connection_keyword(name))
    {
        options.set(name, value);
    }
    if let ForeignDefinition::UserMapping { role, .. } = mapping.definition
        && let Some(role) = view.role(role)
    {
        options.set_default("user", &role.name);
    }
    // In PostgreSQL, a server without an address is the local one, which need not have port 5432 here.
    if ["host", "hostaddr", "port"].iter().all(|keyword| options.get(keyword).is_none())
        && let Some(own) = ctx.session().server
    {
        options.set("host", &own.ip().to_string());
        options.set("port", &own.port().to_string());
    }
    options.set_default("application_name", "postgres_fdw");
    options
}

/// Whether a function is the one of `postgres_fdw` with this name.
pub(crate) fn is_own_function(routine: &RoutineInfo, name: &str) -> bool {
    implementation(routine) == Some(name)
}

/// Fails with 55000 unless the server's wrapper has the only handler that Sextant can run.
pub(super) fn require_handler(view: &CatalogSnapshot, server: &ForeignObject) -> SqlResult<()> {
    let wrapper = view
        .wrapper_of(server)
        .ok_or_else(|| SqlError::corrupt(format!("server \"{}\" has no wrapper", server.name)))?;
    if let ForeignDefinition::Wrapper { handler, .. } = wrapper.definition
        && view.routine(handler).is_some_and(|handler| is_own_function(handler, "postgres_fdw_handler"))
    {
        return Ok(());
    }
    Err(SqlError::new(
        sqlstate::OBJECT_NOT_IN_STATE,
        format!("foreign-data wrapper \"{}\" has no handler", wrapper.name),
    ))
}
