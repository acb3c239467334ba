//! Roles, role memberships, and the per-role defaults for session settings.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{HashMap, OrdMap};
use sextant_values::{Datum, PostgresVersion};

use crate::model::CatalogSnapshot;
use crate::rows::CatalogRow;
use crate::system_tables::SystemRow;
use crate::{FIRST_USER_OID, system_tables};

/// The OID of the bootstrap superuser. It owns all objects created before roles were supported.
pub const BOOTSTRAP_SUPERUSER_OID: u32 = 10;

/// The OID of pg_database_owner, whose implicit member is the database's owner.
pub const ROLE_PG_DATABASE_OWNER: u32 = 6171;

/// The OID of pg_read_all_settings, which may read the settings that are hidden from other roles.
pub const ROLE_PG_READ_ALL_SETTINGS: u32 = 3374;
const READ_ALL_STATS: u32 = 3375;
const SCAN_TABLES: u32 = 3377;
const MONITOR: u32 = 3373;
/// The OID of pg_checkpoint, whose members may run CHECKPOINT.
pub const ROLE_PG_CHECKPOINT: u32 = 4544;

/// The predefined roles, with PostgreSQL's names and OIDs.
const PREDEFINED: [(u32, &str); 13] = [
    (BOOTSTRAP_SUPERUSER_OID, "postgres"),
    (MONITOR, "pg_monitor"),
    (ROLE_PG_READ_ALL_SETTINGS, "pg_read_all_settings"),
    (READ_ALL_STATS, "pg_read_all_stats"),
    (SCAN_TABLES, "pg_stat_scan_tables"),
    (4200, "pg_signal_backend"),
    (ROLE_PG_CHECKPOINT, "pg_checkpoint"),
    (4569, "pg_read_server_files"),
    (4570, "pg_write_server_files"),
    (4571, "pg_execute_server_program"),
    (ROLE_PG_DATABASE_OWNER, "pg_database_owner"),
    (6181, "pg_read_all_data"),
    (6182, "pg_write_all_data"),
];

/// The OID of pg_maintain, whose members have MAINTAIN on every relation.
pub(crate) const ROLE_PG_MAINTAIN: u32 = 6337;
/// The OID of pg_create_subscription.
pub const ROLE_PG_CREATE_SUBSCRIPTION: u32 = 6304;

/// The predefined roles that a volume gets with a later version.
pub(crate) const LATER_PREDEFINED: [(u32, &str, PostgresVersion); 4] = [
    (4550, "pg_use_reserved_connections", PostgresVersion::V17),
    (ROLE_PG_CREATE_SUBSCRIPTION, "pg_create_subscription", PostgresVersion::V17),
    (ROLE_PG_MAINTAIN, "pg_maintain", PostgresVersion::V17),
    (6392, "pg_signal_autovacuum_worker", PostgresVersion::V18),
];

/// A role, with the columns of `pg_authid`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoleInfo {
    pub oid: u32,
    pub name: String,
    pub superuser: bool,
    /// Whether the role has INHERIT: it holds the privileges of roles granted to it, without SET ROLE.
    pub inherit: bool,
    pub create_role: bool,
    pub create_db: bool,
    pub can_login: bool,
    pub replication: bool,
    pub bypass_rls: bool,
    /// The CONNECTION LIMIT, or -1 for no limit.
    pub connection_limit: i32,
    /// The stored password: a SCRAM verifier in PostgreSQL's format, or an `md5` hash.
    pub password: Option<String>,
    /// The VALID UNTIL time, in microseconds since 2000-01-01 UTC.
    pub valid_until: Option<i64>,
}

/// The membership of one role in another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Membership {
    /// The role that was granted.
    pub role: u32,
    /// The role that received the membership.
    pub member: u32,
    /// The role that granted the membership.
    pub grantor: u32,
    /// Whether the member may grant the role to others (WITH ADMIN OPTION).
    pub admin: bool,
    /// The INHERIT option, if the grant gave one. Otherwise the member's INHERIT attribute decides.
    pub inherit: Option<bool>,
    /// Whether the member may SET ROLE to the role.
    pub may_set: bool,
}

/// The stored `grantor` holds the options of PostgreSQL 16 in these bits, which no role's OID has.
const INHERIT_TRUE: u32 = 1 << 28;
const INHERIT_FALSE: u32 = 1 << 29;
const SET_FALSE: u32 = 1 << 30;

/// The key of per-role settings: the database OID (0 for all) and the role OID (0 for all).
pub type RoleSettingsKey = (u32, u32);

/// The roles, memberships and per-role settings in a catalog.
#[derive(Debug, Clone, Default)]
pub(crate) struct Roles {
    by_oid: OrdMap<u32, Arc<RoleInfo>>,
    by_name: HashMap<String, u32>,
    /// The memberships, keyed by member OID and role OID.
    memberships: OrdMap<(u32, u32), Membership>,
    /// The session defaults as `name=value` strings.
    settings: OrdMap<RoleSettingsKey, Vec<String>>,
}

/// A change to roles, memberships or per-role settings.
#[derive(Debug, Clone)]
pub(crate) enum RoleChange {
    Put(Arc<RoleInfo>),
    Remove(u32),
    Grant(Membership),
    /// Revokes a membership, given the role and the member.
    Revoke(u32, u32),
    /// Replaces the settings under a key. An empty list removes them.
    Settings(RoleSettingsKey, Vec<String>),
}

impl RoleInfo {
    /// Creates a role with the defaults of CREATE ROLE.
    #[must_use]
    pub fn new(oid: u32, name: &str) -> RoleInfo {
        RoleInfo {
            oid,
            name: name.to_owned(),
            superuser: false,
            inherit: true,
            create_role: false,
            create_db: false,
            can_login: false,
            replication: false,
            bypass_rls: false,
            connection_limit: -1,
            password: None,
            valid_until: None,
        }
    }

    /// Whether this is a predefined role.
    #[must_use]
    pub fn is_system(&self) -> bool {
        self.oid < FIRST_USER_OID
    }

    fn predefined(oid: u32, name: &str) -> RoleInfo {
        let all = oid == BOOTSTRAP_SUPERUSER_OID;
        RoleInfo {
            superuser: all,
            create_role: all,
            create_db: all,
            can_login: all,
            replication: all,
            bypass_rls: all,
            ..RoleInfo::new(oid, name)
        }
    }

    pub(crate) fn from_row(row: &SystemRow<'_>) -> RoleInfo {
        RoleInfo {
            oid: row.oid("oid"),
            name: row.text("rolname"),
            superuser: row.flag("rolsuper"),
            inherit: row.flag("rolinherit"),
            create_role: row.flag("rolcreaterole"),
            create_db: row.flag("rolcreatedb"),
            can_login: row.flag("rolcanlogin"),
            replication: row.flag("rolreplication"),
            bypass_rls: row.flag("rolbypassrls"),
            connection_limit: row.number("rolconnlimit") as i32,
            password: row.get("rolpassword").as_str().map(str::to_owned),
            valid_until: match row.get("rolvaliduntil") {
                Datum::TimestampTz(at) => Some(*at),
                _ => None,
            },
        }
    }

    /// Returns the role's `pg_authid` column values, for storage or display.
    pub fn catalog_values(&self) -> [(&'static str, Datum); 12] {
        [
            ("oid", Datum::Oid(self.oid)),
            ("rolname", Datum::text(self.name.as_str())),
            ("rolsuper", Datum::Bool(self.superuser)),
            ("rolinherit", Datum::Bool(self.inherit)),
            ("rolcreaterole", Datum::Bool(self.create_role)),
            ("rolcreatedb", Datum::Bool(self.create_db)),
            ("rolcanlogin", Datum::Bool(self.can_login)),
            ("rolreplication", Datum::Bool(self.replication)),
            ("rolbypassrls", Datum::Bool(self.bypass_rls)),
            ("rolconnlimit", Datum::Int4(self.connection_limit)),
            ("rolpassword", self.password.as_deref().map_or(Datum::Null, Datum::text)),
            ("rolvaliduntil", self.valid_until.map_or(Datum::Null, Datum::TimestampTz)),
        ]
    }

    pub fn to_catalog_row(&self) -> CatalogRow {
        (&system_tables::PG_AUTHID, system_tables::PG_AUTHID.build_row(&self.catalog_values()))
    }
}

impl Membership {
    /// Returns a membership with the default options.
    #[must_use]
    pub fn new(role: u32, member: u32, grantor: u32) -> Membership {
        Membership { role, member, grantor, admin: false, inherit: None, may_set: true }
    }

    pub(crate) fn from_row(row: &SystemRow<'_>) -> Membership {
        let grantor = row.oid("grantor");
        Membership {
            admin: row.flag("admin_option"),
            inherit: (grantor & (INHERIT_TRUE | INHERIT_FALSE) != 0).then_some(grantor & INHERIT_TRUE != 0),
            may_set: grantor & SET_FALSE == 0,
            ..Membership::new(row.oid("roleid"), row.oid("member"), grantor % INHERIT_TRUE)
        }
    }

    /// Returns the membership's `pg_auth_members` column values.
    pub fn catalog_values(&self) -> [(&'static str, Datum); 4] {
        [
            ("roleid", Datum::Oid(self.role)),
            ("member", Datum::Oid(self.member)),
            ("grantor", Datum::Oid(self.grantor)),
            ("admin_option", Datum::Bool(self.admin)),
        ]
    }

    pub fn to_catalog_row(&self) -> CatalogRow {
        let inherit = self.inherit.map_or(0, |inherit| if inherit { INHERIT_TRUE } else { INHERIT_FALSE });
        let stored = Membership {
            grantor: self.grantor | inherit | if self.may_set { 0 } else { SET_FALSE },
            ..*self
        };
        (&system_tables::PG_AUTH_MEMBERS, system_tables::PG_AUTH_MEMBERS.build_row(&stored.catalog_values()))
    }
}

/// Returns the catalog rows for the predefined roles that a catalog lacks, and for their memberships.
pub(crate) fn missing_predefined_roles(view: &CatalogSnapshot) -> Vec<CatalogRow> {
    let lacks = |oid: u32| view.role(oid).is_none();
    let roles = PREDEFINED.iter().filter(|(oid, _)| lacks(*oid));
    let roles = roles.map(|(oid, name)| RoleInfo::predefined(*oid, name).to_catalog_row());
    // A newly created pg_auth_members has none of the predefined memberships.
    let is_new = view.table(system_tables::PG_AUTH_MEMBERS.oid).is_none();
    let monitored = [ROLE_PG_READ_ALL_SETTINGS, READ_ALL_STATS, SCAN_TABLES].into_iter();
    let memberships = monitored
        .filter(|role| is_new || lacks(MONITOR) || lacks(*role))
        .map(|role| Membership::new(role, MONITOR, BOOTSTRAP_SUPERUSER_OID).to_catalog_row());
    roles.chain(memberships).collect()
}

/// Whether a search follows a membership of a role.
type Passes = fn(&RoleInfo, &Membership) -> bool;

impl Roles {
    pub(crate) fn apply(&mut self, change: &RoleChange) {
        match change {
            RoleChange::Put(role) => {
                // Another role may already have taken over the old name.
                if let Some(old) = self.by_oid.insert(role.oid, role.clone())
                    && self.by_name.get(&old.name) == Some(&role.oid)
                {
                    self.by_name.remove(&old.name);
                }
                self.by_name.insert(role.name.clone(), role.oid);
            }
            RoleChange::Remove(oid) => {
                if let Some(old) = self.by_oid.remove(oid) {
                    self.by_name.remove(&old.name);
                }
            }
            RoleChange::Grant(one) => _ = self.memberships.insert((one.member, one.role), *one),
            RoleChange::Revoke(role, member) => _ = self.memberships.remove(&(*member, *role)),
            RoleChange::Settings(place, all) if all.is_empty() => _ = self.settings.remove(place),
            RoleChange::Settings(place, all) => _ = self.settings.insert(*place, all.clone()),
        }
    }

    /// Returns the direct memberships of `member`.
    fn granted(&self, member: u32) -> impl Iterator<Item = &Membership> {
        self.memberships.range((member, 0)..=(member, u32::MAX)).map(|(_, one)| one)
    }

    /// Whether `member` is a direct or indirect member of `of`, following only the memberships that `passes` accepts.
    fn reaches(&self, member: u32, of: u32, passes: Passes) -> bool {
        // Fast path: usually the roles are the same, or the member has no memberships.
        if member == of || self.granted(member).next().is_none() {
            return member == of;
        }
        let (mut seen, mut next) = (BTreeSet::from([member]), vec![member]);
        while let Some(one) = next.pop() {
            if one == of {
                return true;
            }
            if let Some(role) = self.by_oid.get(&one) {
                let granted = self.granted(one).filter(|membership| passes(role, membership));
                next.extend(granted.map(|membership| membership.role).filter(|role| seen.insert(*role)));
            }
        }
        false
    }
}

impl CatalogSnapshot {
    #[must_use]
    pub fn role(&self, oid: u32) -> Option<&Arc<RoleInfo>> {
        // A past snapshot falls back to its own roles, so that it can show the names of former owners.
        self.authority().roles.by_oid.get(&oid).or_else(|| self.roles.by_oid.get(&oid))
    }

    #[must_use]
    pub fn role_named(&self, name: &str) -> Option<&Arc<RoleInfo>> {
        self.role(*self.authority().roles.by_name.get(name)?)
    }

    /// Returns all roles, oldest first.
    pub fn roles(&self) -> impl Iterator<Item = &Arc<RoleInfo>> {
        self.roles.by_oid.values()
    }

    /// Whether a role is a superuser.
    #[must_use]
    pub fn is_superuser(&self, role: u32) -> bool {
        // The bootstrap superuser is a superuser even without a catalog row, because the writer may be an older build that stores
        // no roles.
        self.authority().role(role).map_or(role == BOOTSTRAP_SUPERUSER_OID, |role| role.superuser)
    }

    /// Whether `role` may SET ROLE to `of`.
    #[must_use]
    pub fn can_set_role(&self, role: u32, of: u32) -> bool {
        self.is_superuser(role) || self.reaches_role(role, of, |_, membership| membership.may_set)
    }

    /// Whether `role` is `of`, a member of it, or a superuser.
    #[must_use]
    pub fn is_member(&self, role: u32, of: u32) -> bool {
        self.is_superuser(role) || self.is_member_ignoring_superuser(role, of)
    }

    /// Whether `role` is `of` or a direct or indirect member of it. Superusers get no special treatment.
    #[must_use]
    pub fn is_member_ignoring_superuser(&self, role: u32, of: u32) -> bool {
        self.reaches_role(role, of, |_, _| true)
    }

    /// Whether `role` has the privileges of `of` without SET ROLE.
    #[must_use]
    pub fn has_privs_of(&self, role: u32, of: u32) -> bool {
        self.is_superuser(role)
            || self.reaches_role(role, of, |role, membership| membership.inherit.unwrap_or(role.inherit))
    }

    /// Follows the memberships that `passes` accepts. The database's owner is the only member of pg_database_owner.
    fn reaches_role(&self, role: u32, of: u32, passes: Passes) -> bool {
        let view = self.authority();
        if of != ROLE_PG_DATABASE_OWNER || role == of {
            return view.roles.reaches(role, of, passes);
        }
        let owner = view.owner_of(view.current_database_address());
        view.roles
            .by_oid
            .get(&owner)
            .is_some_and(|role| passes(role, &Membership::new(of, owner, BOOTSTRAP_SUPERUSER_OID)))
            && view.roles.reaches(role, owner, passes)
    }

    /// Whether `role` has the ADMIN OPTION on `of`, directly or through other roles.
    #[must_use]
    pub fn has_admin_option(&self, role: u32, of: u32) -> bool {
        let mut admins =
            self.authority().roles.memberships.values().filter(|one| one.role == of && one.admin);
        admins.any(|one| self.is_member_ignoring_superuser(role, one.member))
    }

    /// Returns the membership of `member` in `role`, if it was granted directly.
    #[must_use]
    pub fn membership(&self, role: u32, member: u32) -> Option<&Membership> {
        self.roles.memberships.get(&(member, role))
    }

    pub fn memberships(&self) -> impl Iterator<Item = &Membership> {
        self.roles.memberships.values()
    }

    /// Returns the session defaults for a role and database, as `name=value` strings.
    #[must_use]
    pub fn role_settings(&self, place: RoleSettingsKey) -> &[String] {
        self.roles.settings.get(&place).map_or(&[], Vec::as_slice)
    }

    /// Returns the session defaults of all roles and databases.
    pub fn all_role_settings(&self) -> impl Iterator<Item = (RoleSettingsKey, &[String])> {
        let rows = self.roles.settings.iter().map(|(place, all)| (*place, all.as_slice()));
        rows.filter(|(place, _)| !crate::change::system_settings::is_system_settings_key(*place))
    }
}
