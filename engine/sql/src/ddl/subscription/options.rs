//! The options of subscriptions.

use sextant_catalog::Subscription;
use sextant_logical::check_slot_name;
use sextant_parser::ast::DefinitionOption;
use sextant_redo::Lsn;
use sextant_values::lsn::parse_lsn;
use sextant_values::{SqlError, SqlResult, sqlstate};

/// The options that ALTER SUBSCRIPTION ... SET can change.
pub(super) const STORED: [&str; 9] = [
    "slot_name",
    "synchronous_commit",
    "binary",
    "streaming",
    "disable_on_error",
    "password_required",
    "run_as_owner",
    "origin",
    "failover",
];
/// The other options of CREATE SUBSCRIPTION.
pub(super) const AT_CREATION: [&str; 5] = ["connect", "enabled", "create_slot", "copy_data", "two_phase"];

pub(in crate::ddl) fn refuse_repeated_options(options: &[DefinitionOption]) -> SqlResult<()> {
    let mut seen = std::collections::BTreeSet::new();
    match options.iter().all(|option| seen.insert(&option.name)) {
        true => Ok(()),
        false => Err(SqlError::syntax("conflicting or redundant options")),
    }
}

pub(in crate::ddl) fn text_option(option: &DefinitionOption) -> SqlResult<&str> {
    option
        .value
        .as_ref()
        .and_then(|value| value.text())
        .ok_or_else(|| SqlError::syntax(format!("{} requires a parameter", option.name)))
}

/// Returns the value of a Boolean option, which is true if it is given without a value.
pub(in crate::ddl) fn flag_option(option: &DefinitionOption) -> SqlResult<bool> {
    match option
        .value
        .as_ref()
        .map_or(Some("on"), |value| value.text())
        .map(str::to_ascii_lowercase)
        .as_deref()
    {
        Some("true" | "on" | "1") => Ok(true),
        Some("false" | "off" | "0") => Ok(false),
        _ => Err(SqlError::syntax(format!("{} requires a Boolean value", option.name))),
    }
}

/// The options of one statement, all of which it accepts.
pub(super) struct Options<'a>(&'a [DefinitionOption]);

impl<'a> Options<'a> {
    pub(super) fn new(given: &'a [DefinitionOption], accepted: &[&str]) -> SqlResult<Options<'a>> {
        match given.iter().find(|option| !accepted.contains(&option.name.as_str())) {
            Some(other) => {
                Err(SqlError::syntax(format!("unrecognized subscription parameter: \"{}\"", other.name)))
            }
            None => refuse_repeated_options(given).map(|()| Options(given)),
        }
    }

    fn find(&self, name: &str) -> Option<&'a DefinitionOption> {
        self.0.iter().find(|option| option.name == name)
    }

    pub(super) fn flag(&self, name: &str) -> SqlResult<Option<bool>> {
        self.find(name).map(flag_option).transpose()
    }

    /// Returns the position of SKIP, which is zero for NONE.
    pub(super) fn lsn(&self) -> SqlResult<Lsn> {
        match self.find("lsn").map_or(Ok("none"), text_option)? {
            "none" => Ok(Lsn::ZERO),
            text => match parse_lsn(text).ok_or_else(|| SqlError::invalid_text("pg_lsn", text))? {
                0 => Err(SqlError::new(
                    sqlstate::INVALID_PARAMETER_VALUE,
                    format!("invalid WAL location (LSN): {text}"),
                )),
                lsn => Ok(Lsn(lsn)),
            },
        }
    }

    /// Sets the options in [`STORED`].
    pub(super) fn apply(&self, subscription: &mut Subscription) -> SqlResult<()> {
        for option in self.0 {
            match option.name.as_str() {
                "binary" => subscription.is_binary = flag_option(option)?,
                "streaming" => {
                    let is_parallel =
                        text_option(option).is_ok_and(|value| value.eq_ignore_ascii_case("parallel"));
                    subscription.is_streaming = is_parallel || flag_option(option)?;
                }
                // Only a superuser owns a subscription, and PostgreSQL asks none for a password.
                "password_required" => _ = flag_option(option)?,
                "run_as_owner" if !flag_option(option)? => {
                    return Err(SqlError::unsupported("run_as_owner = false"));
                }
                "failover" if flag_option(option)? => return Err(SqlError::unsupported("failover = true")),
                "origin" if !text_option(option)?.eq_ignore_ascii_case("any") => {
                    return Err(SqlError::unsupported("an origin other than any"));
                }
                "disable_on_error" => subscription.disables_on_error = flag_option(option)?,
                "slot_name" => match text_option(option)? {
                    "none" => subscription.slot = None,
                    name => subscription.slot = Some(check_slot_name(name).map(|()| name.to_owned())?),
                },
                "synchronous_commit" => {
                    let value = text_option(option)?;
                    if flag_option(option).is_err()
                        && !["local", "remote_write", "remote_apply"].contains(&value)
                    {
                        let message =
                            format!("invalid value for parameter \"synchronous_commit\": \"{value}\"");
                        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
                    }
                    value.clone_into(&mut subscription.synchronous_commit);
                }
                _ => {}
            }
        }
        Ok(())
    }
}
