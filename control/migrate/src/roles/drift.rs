//! Tells the differences that have arisen since `start` from those that it has reported and left.

use std::collections::BTreeSet;

use super::globals::{BOOTSTRAP_ROLE, Globals, Property};
use crate::catalog::Difference;

/// How the two sides compared after `start`. Every user can read it, so it has no values.
pub(super) struct Baseline(BTreeSet<String>);

/// Marks a property that was different.
const DIFFERENT: &str = "different";
/// Marks a role, setting or comment that the source had.
const PRESENT: &str = "present";

fn line(mark: &str, property: &Property) -> String {
    format!("{mark} {property}").escape_default().to_string()
}

/// Returns the salt of a SCRAM verifier. It changes whenever the password is set, and a server tells it to any client.
fn salt(password: &str) -> Option<&str> {
    password.strip_prefix("'SCRAM-SHA-256$")?.split_once('$').map(|(salt, _)| salt)
}

/// Returns whether the target may have this for purposes of its own.
fn may_be_added(property: &Property) -> bool {
    matches!(property, Property::Role(_) | Property::Setting { .. } | Property::Comment(_))
}

impl Baseline {
    pub(super) fn new(source: &Globals, different: &BTreeSet<&Property>) -> Baseline {
        let present = source.values.iter().filter_map(|(property, value)| match property {
            Property::Password(_) => salt(value).map(|salt| line(salt, property)),
            _ => may_be_added(property).then(|| line(PRESENT, property)),
        });
        Baseline(different.iter().map(|property| line(DIFFERENT, property)).chain(present).collect())
    }

    pub(super) fn parse(note: &str) -> Baseline {
        Baseline(note.lines().map(str::to_owned).collect())
    }

    pub(super) fn to_note(&self) -> String {
        self.0.iter().map(String::as_str).collect::<Vec<_>>().join("\n")
    }

    fn has(&self, mark: &str, property: &Property) -> bool {
        self.0.contains(&line(mark, property))
    }

    fn explains(&self, property: &Property, source: &Globals, target: &Globals) -> bool {
        let was_missing =
            |role: &str| !target.has_role(role) && self.has(DIFFERENT, &Property::Role(role.to_owned()));
        if self.has(DIFFERENT, property) || property.roles().into_iter().any(was_missing) {
            return true;
        }
        match property {
            // Equal passwords have different verifiers, so one that was set in the target counts as intended.
            Property::Password(_) => {
                target.get(property).and_then(salt).is_some_and(|salt| !self.has(salt, property))
            }
            _ => may_be_added(property) && source.get(property).is_none() && !self.has(PRESENT, property),
        }
    }
}

/// Returns whether a property belongs to the server rather than to the application.
fn stays_with_server(property: &Property, source: &Globals, target: &Globals) -> bool {
    let is_providers =
        |role: &str| source.providers_roles.contains(role) || target.providers_roles.contains(role);
    match property {
        Property::Role(role) | Property::Password(role) => role == BOOTSTRAP_ROLE || is_providers(role),
        Property::Attribute(role, _) => is_providers(role),
        Property::Membership { role, member } => {
            is_providers(member)
                || (!target.has_role(role) && (role.starts_with("pg_") || is_providers(role)))
        }
        Property::Setting { name, .. } => name.starts_with("sextant."),
        _ => false,
    }
}

/// Keeps the volume's own roles from stopping a move back. Those are the missing roles that are superusers, or have no
/// tie to this database or to a shared role. The comparison of the schemas finds any object that names one.
pub(super) fn forget_unrelated_roles(source: &mut Globals, target: &Globals) {
    let gives_access = |role: &str| match role {
        "pg_read_all_data" | "pg_write_all_data" => true,
        _ => target.has_role(role) && !role.starts_with("pg_") && role != BOOTSTRAP_ROLE,
    };
    let ties = source.values.keys().filter(|property| match property {
        Property::Membership { role, .. } => gives_access(role),
        Property::Privilege(..) | Property::Setting { in_database: true, .. } => true,
        _ => false,
    });
    let tied: BTreeSet<&str> = ties.flat_map(Property::roles).collect();
    let is_unrelated =
        |role: &&str| !target.has_role(role) && (!tied.contains(role) || source.has_flag(role, "SUPERUSER"));
    let unrelated: BTreeSet<Property> =
        source.roles().filter(is_unrelated).map(|role| Property::Role(role.to_owned())).collect();
    source.values.retain(|property, _| !unrelated.contains(property));
}

/// Returns what the target must change. A migration that an earlier release has started has no baseline, so only
/// missing roles are known to be new.
pub(super) fn find(source: &Globals, target: &Globals, baseline: Option<&Baseline>) -> Vec<Difference> {
    let mut drifted = source.differences(target);
    drifted.retain(|property| !stays_with_server(property, source, target));
    drifted.retain(|property| match baseline {
        Some(baseline) => !baseline.explains(property, source, target),
        None => matches!(property, Property::Role(role) if source.has_role(role)),
    });
    let describe = |property: &Property| {
        let state = match (source.get(property), target.get(property)) {
            (_, None) => "the target lacks it",
            (None, _) => "only the target has it",
            _ => "it is different in the target",
        };
        let has_password = matches!(property, Property::Role(role) if source.password(role).is_some());
        let (statement, password) =
            (source.statement(property, target), if has_password { " PASSWORD '...'" } else { "" });
        Difference {
            object: property.to_string(),
            problem: format!("{state}. Run there in BEGIN READ WRITE: {statement}{password}"),
        }
    };
    drifted.into_iter().map(describe).collect()
}
