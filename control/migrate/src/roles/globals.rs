//! The roles of a server and the properties of one of its databases, as values that can be compared one by one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use sextant_client::quote_identifier;

/// The attributes of a role that are on or off.
pub(super) const FLAGS: [&str; 7] =
    ["SUPERUSER", "INHERIT", "CREATEROLE", "CREATEDB", "LOGIN", "REPLICATION", "BYPASSRLS"];
pub(super) const CONNECTION_LIMIT: &str = "CONNECTION LIMIT";
pub(super) const VALID_UNTIL: &str = "VALID UNTIL";
/// The superuser that every volume has.
pub(super) const BOOTSTRAP_ROLE: &str = "postgres";
const NEVER_EXPIRES: &str = "VALID UNTIL 'infinity'";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grantee {
    Public,
    /// The owner's privileges pass to the next owner.
    Owner,
    Role(String),
}

/// The variants are in the order in which their statements must run.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Property {
    Role(String),
    Attribute(String, &'static str),
    Password(String),
    Membership {
        role: String,
        member: String,
    },
    Owner,
    ConnectionLimit,
    Privilege(Grantee, String),
    Setting {
        role: Option<String>,
        in_database: bool,
        name: String,
    },
    /// The comment on a role, or else on the database.
    Comment(Option<String>),
}

impl Property {
    /// Returns the roles without which the property cannot exist.
    pub(super) fn roles(&self) -> Vec<&str> {
        match self {
            Property::Membership { role, member } => vec![role.as_str(), member.as_str()],
            Property::Attribute(role, _)
            | Property::Password(role)
            | Property::Privilege(Grantee::Role(role), _)
            | Property::Setting { role: Some(role), .. }
            | Property::Comment(Some(role)) => vec![role.as_str()],
            _ => Vec::new(),
        }
    }
}

/// Reports and the journals of running migrations both name a property by this text.
impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Property::Role(role) => write!(f, "ROLE {role}"),
            Property::Attribute(role, attribute) => write!(f, "{attribute} of ROLE {role}"),
            Property::Password(role) => write!(f, "PASSWORD of ROLE {role}"),
            Property::Membership { role, member } => write!(f, "MEMBERSHIP of {member} in {role}"),
            Property::Owner => write!(f, "OWNER of the database"),
            Property::ConnectionLimit => write!(f, "CONNECTION LIMIT of the database"),
            Property::Privilege(Grantee::Public, name) => write!(f, "{name} on the database for PUBLIC"),
            Property::Privilege(Grantee::Owner, name) => write!(f, "{name} on the database for its owner"),
            Property::Privilege(Grantee::Role(role), name) => {
                write!(f, "{name} on the database for ROLE {role}")
            }
            Property::Setting { role, in_database, name } => match (role, in_database) {
                (Some(role), true) => write!(f, "SETTING {name} of ROLE {role} in the database"),
                (Some(role), false) => write!(f, "SETTING {name} of ROLE {role}"),
                (None, true) => write!(f, "SETTING {name} of the database"),
                (None, false) => write!(f, "SETTING {name} of all roles"),
            },
            Property::Comment(Some(role)) => write!(f, "COMMENT on ROLE {role}"),
            Property::Comment(None) => write!(f, "COMMENT on the database"),
        }
    }
}

#[derive(Clone, Default)]
pub(super) struct Globals {
    pub(super) database: String,
    pub(super) user: String,
    pub(super) shows_passwords: bool,
    /// Whether CREATEROLE has the narrower meaning of PostgreSQL 16.
    pub(super) limits_createrole: bool,
    pub(super) providers_roles: BTreeSet<String>,
    /// Each value is the part of the property's statement that can vary, in SQL.
    pub(super) values: BTreeMap<Property, String>,
}

impl Globals {
    pub(super) fn get(&self, property: &Property) -> Option<&str> {
        self.values.get(property).map(String::as_str)
    }

    pub(super) fn roles(&self) -> impl Iterator<Item = &str> {
        self.values.keys().filter_map(|property| match property {
            Property::Role(role) => Some(role.as_str()),
            _ => None,
        })
    }

    pub(super) fn has_role(&self, role: &str) -> bool {
        self.values.contains_key(&Property::Role(role.to_owned()))
    }

    pub(super) fn has_flag(&self, role: &str, flag: &'static str) -> bool {
        self.get(&Property::Attribute(role.to_owned(), flag)) == Some(flag)
    }

    pub(super) fn password(&self, role: &str) -> Option<&str> {
        self.get(&Property::Password(role.to_owned()))
    }

    /// Returns the properties that are known to be different in `target`, apart from those that another one implies.
    pub(super) fn differences<'a>(&'a self, target: &'a Globals) -> BTreeSet<&'a Property> {
        let differs = |property: &&Property| {
            let (ours, theirs) = (self.get(property), target.get(property));
            match property {
                Property::Role(role) if role.starts_with("pg_") => false,
                Property::Attribute(role, _) | Property::Password(role)
                    if !target.has_role(role) || self.providers_roles.contains(role) =>
                {
                    false
                }
                Property::Password(_) if !self.shows_passwords || !target.shows_passwords => false,
                Property::Attribute(_, VALID_UNTIL) => {
                    ours.unwrap_or(NEVER_EXPIRES) != theirs.unwrap_or(NEVER_EXPIRES)
                }
                Property::Privilege(Grantee::Role(role), _)
                    if self.get(&Property::Owner) == Some(quote_identifier(role).as_str()) =>
                {
                    false
                }
                _ => ours != theirs,
            }
        };
        let all = self.values.keys().chain(target.values.keys());
        all.filter(|property| property.roles().into_iter().all(|role| self.has_role(role)))
            .filter(differs)
            .collect()
    }

    /// Returns the statement that gives a property of `target` this server's value. It never contains a password.
    pub(super) fn statement(&self, property: &Property, target: &Globals) -> String {
        let (value, database) =
            (self.get(property), format!("DATABASE {}", quote_identifier(&target.database)));
        let named = |role: &str| format!("ROLE {}", quote_identifier(role));
        let regrant = |what: &str, whom: &str| {
            let revoke = target.get(property).map(|_| format!("REVOKE {what} FROM {whom}"));
            let grant = value.map(|options| format!("GRANT {what} TO {whom}{options}"));
            revoke.into_iter().chain(grant).collect::<Vec<_>>().join("; ")
        };
        match property {
            Property::Role(role) if value.is_none() => format!("DROP {}", named(role)),
            Property::Role(role) => {
                let attributes = FLAGS.into_iter().chain([CONNECTION_LIMIT, VALID_UNTIL]);
                let clauses =
                    attributes.filter_map(|name| self.get(&Property::Attribute(role.clone(), name)));
                clauses.fold(format!("CREATE {}", named(role)), |sql, clause| sql + " " + clause)
            }
            Property::Attribute(role, _) => {
                format!("ALTER {} {}", named(role), value.unwrap_or(NEVER_EXPIRES))
            }
            Property::Password(role) => {
                format!("ALTER {} PASSWORD {}", named(role), value.map_or("NULL", |_| "'...'"))
            }
            Property::Membership { role, member } => {
                regrant(&quote_identifier(role), &quote_identifier(member))
            }
            Property::Owner => format!("ALTER {database} OWNER TO {}", value.unwrap_or_default()),
            Property::ConnectionLimit => {
                format!("ALTER {database} CONNECTION LIMIT {}", value.unwrap_or("-1"))
            }
            Property::Privilege(grantee, name) => {
                let whom = match grantee {
                    Grantee::Public => "PUBLIC".to_owned(),
                    Grantee::Owner => self.get(&Property::Owner).unwrap_or_default().to_owned(),
                    Grantee::Role(role) => quote_identifier(role),
                };
                regrant(&format!("{name} ON {database}"), &whom)
            }
            Property::Setting { role, in_database, name } => {
                let of = match (role, in_database) {
                    (Some(role), true) => format!("{} IN {database}", named(role)),
                    (Some(role), false) => named(role),
                    (None, true) => database,
                    (None, false) => "ROLE ALL".to_owned(),
                };
                let name = name.split('.').map(quote_identifier).collect::<Vec<_>>().join(".");
                match value {
                    Some(value) => format!("ALTER {of} SET {name} TO {value}"),
                    None => format!("ALTER {of} RESET {name}"),
                }
            }
            Property::Comment(role) => {
                format!(
                    "COMMENT ON {} IS {}",
                    role.as_deref().map_or(database, named),
                    value.unwrap_or("NULL")
                )
            }
        }
    }
}
