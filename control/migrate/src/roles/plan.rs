//! Decides what `start` creates. It never alters a role that the target has, because other databases may use it.

use std::collections::{BTreeMap, BTreeSet};

use super::drift::Baseline;
use super::globals::{Globals, Grantee, Property};
use crate::check::CheckReport;
use crate::schema::Definition;

/// The predefined roles that Sextant lacks, and whose members lose no access to data without them.
const DISPENSABLE_ROLES: [&str; 3] =
    ["pg_create_subscription", "pg_signal_autovacuum_worker", "pg_use_reserved_connections"];

pub(crate) struct Plan {
    source: Globals,
    target: Globals,
    copied: Vec<Property>,
}

/// What happens to a property that is different in the target.
enum Decision {
    Copy,
    Ignore,
    /// The property belongs to this role, which the target has already.
    Keep(String),
    Omit {
        why: String,
        needs_consent: bool,
    },
}

impl Plan {
    pub(super) fn new(
        source: Globals,
        target: Globals,
        skips_unsupported: bool,
        report: &mut CheckReport,
    ) -> Plan {
        let (mut copied, mut kept) = (Vec::new(), BTreeMap::<String, Vec<String>>::new());
        for property in source.differences(&target) {
            match decide(property, &source, &target) {
                Decision::Copy => copied.push(property.clone()),
                Decision::Ignore => {}
                Decision::Keep(role) => {
                    kept.entry(role).or_default().push(source.statement(property, &target))
                }
                Decision::Omit { why, needs_consent } => {
                    report.add(needs_consent && !skips_unsupported, "unsupported", property.to_string(), why);
                }
            }
        }
        for (role, statements) in kept {
            let problem = match gains_superuser(&role, &source, &target) {
                true => "it is a superuser only in the target, where its views and SECURITY DEFINER functions run with those rights".to_owned(),
                false => format!("the target has it already, and keeps it as it is. To make it equal, run there: {}", statements.join("; ")),
            };
            report.add(false, "existing_role", format!("ROLE {role}"), problem);
        }
        let plan = Plan { source, target, copied };
        plan.report_powers(report);
        plan.report_authentication(report);
        plan
    }

    pub(crate) fn definitions(&self) -> Vec<Definition> {
        let define = |property: &Property| {
            let mut sql = self.source.statement(property, &self.target);
            if let Property::Role(role) = property {
                sql.extend(self.source.password(role).map(|password| format!(" PASSWORD {password}")));
            }
            Definition { object: property.to_string(), sql }
        };
        self.copied.iter().map(define).collect()
    }

    pub(super) fn baseline(&self, accepted: &[Definition]) -> Baseline {
        let accepted: BTreeSet<&str> = accepted.iter().map(|definition| definition.object.as_str()).collect();
        let mut remaining = self.source.differences(&self.target);
        remaining.retain(|property| !accepted.contains(property.to_string().as_str()));
        Baseline::new(&self.source, &remaining)
    }

    /// Returns the names of the roles that are created and meet `condition`, if there are any.
    fn new_roles(&self, condition: impl Fn(&str) -> bool) -> Option<String> {
        let roles: Vec<&str> =
            self.source.roles().filter(|role| !self.target.has_role(role) && condition(role)).collect();
        (!roles.is_empty()).then(|| roles.join(", "))
    }

    fn report_powers(&self, report: &mut CheckReport) {
        let source = &self.source;
        if let Some(roles) = self.new_roles(|role| source.providers_roles.contains(role)) {
            let problem = format!(
                "the provider's roles are created without LOGIN, other attributes or settings: {roles}"
            );
            report.add(false, "provider_roles", "roles", problem);
        }
        let creates_roles =
            |role: &str| source.has_flag(role, "CREATEROLE") && !source.has_flag(role, "SUPERUSER");
        if let Some(roles) = self
            .new_roles(creates_roles)
            .filter(|_| source.limits_createrole != self.target.limits_createrole)
        {
            let problem = match source.limits_createrole {
                true => format!(
                    "as in PostgreSQL 15, CREATEROLE lets these alter and grant every role that is no superuser: {roles}"
                ),
                false => format!(
                    "in the target, these manage only the roles that they hold WITH ADMIN OPTION, so grant them those: {roles}"
                ),
            };
            report.add(false, "createrole", "roles", problem);
        }
    }

    fn report_authentication(&self, report: &mut CheckReport) {
        let (source, target) = (&self.source, &self.target);
        let logs_in = |role: &str| source.has_flag(role, "LOGIN");
        let protects =
            |side: &Globals, role: &str| side.has_flag(role, "SUPERUSER") && side.password(role).is_some();
        let is_open = !target.roles().any(|role| protects(target, role));
        if let Some(roles) = self.new_roles(|role| logs_in(role) && source.password(role).is_none())
            && !(is_open && source.shows_passwords)
        {
            let cause = if source.shows_passwords {
                "have no passwords"
            } else {
                "get no passwords, because this user cannot read pg_authid"
            };
            let problem = format!(
                "these {cause}: {roles}. Before the cutover, give each one in the target with ALTER ROLE ... PASSWORD"
            );
            report.add(false, "passwords", "roles", problem);
        }
        if !is_open {
            return;
        }
        if let Some(roles) = self.new_roles(|role| protects(source, role)) {
            let problem = "this superuser's password would turn on authentication in the target. First give the user in --to a password";
            report.add(true, "authentication", format!("ROLE {roles}"), problem);
        } else if !source.shows_passwords || source.roles().any(|role| source.password(role).is_some()) {
            let problem = "no superuser has a password, so unless it has an hba_file, anyone who reaches it can log in as any role. Give the user in --to a password";
            report.add(false, "authentication", "target", problem);
        }
    }
}

fn gains_superuser(role: &str, source: &Globals, target: &Globals) -> bool {
    target.has_flag(role, "SUPERUSER") && !source.has_flag(role, "SUPERUSER")
}

fn decide(property: &Property, source: &Globals, target: &Globals) -> Decision {
    let in_source = source.get(property).is_some();
    match property {
        Property::Privilege(Grantee::Public | Grantee::Owner, _) => Decision::Copy,
        Property::Attribute(role, _) => Decision::Keep(role.clone()),
        Property::Membership { role, member } => decide_membership(role, member, source, target),
        _ if !in_source => Decision::Ignore,
        Property::Password(role)
        | Property::Comment(Some(role))
        | Property::Setting { role: Some(role), in_database: false, .. }
            if target.has_role(role) =>
        {
            Decision::Keep(role.clone())
        }
        Property::Setting { role: None, in_database: false, .. } => {
            let statement = source.statement(property, target);
            let why = format!(
                "it is left out, because it would apply to all databases of the target. To keep it, run there: {statement}"
            );
            Decision::Omit { why, needs_consent: false }
        }
        _ => Decision::Copy,
    }
}

fn decide_membership(role: &str, member: &str, source: &Globals, target: &Globals) -> Decision {
    let why = if role.starts_with("pg_") && !target.has_role(role) {
        format!("it is left out, because Sextant has no role {role}")
    } else if target.has_role(role) && target.has_role(member) {
        return Decision::Keep(member.to_owned());
    } else if gains_superuser(role, source, target) && !source.has_flag(member, "SUPERUSER") {
        format!("it is left out, because {role} is a superuser in the target, and {member} could become one")
    } else {
        return Decision::Copy;
    };
    match source.providers_roles.contains(member) {
        true => Decision::Ignore,
        false => {
            Decision::Omit { why, needs_consent: member != source.user && !DISPENSABLE_ROLES.contains(&role) }
        }
    }
}
