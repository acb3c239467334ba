//! Roles: who there is, who is a member of whom, and the settings that a session of each begins with.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use sextant_values::Datum;

use crate::model::CatalogView;
use crate::rows::Row;
use crate::system_tables::SystemRow;
use crate::{FIRST_USER_OID, system_tables};

/// The superuser that a volume begins with. It owns what is older than roles.
pub const SUPERUSER: u32 = 10;

/// The role that whoever owns the database is a member of.
pub const DATABASE_OWNER: u32 = 6171;

const READ_ALL_SETTINGS: u32 = 3374;
const READ_ALL_STATS: u32 = 3375;
const SCAN_TABLES: u32 = 3377;
const MONITOR: u32 = 3373;
/// Whose members may ask for a checkpoint.
pub const CHECKPOINT: u32 = 4544;

/// The roles that there always are, with PostgreSQL's names and OIDs.
const PREDEFINED: [(u32, &str); 13] = [
    (SUPERUSER, "postgres"),
    (MONITOR, "pg_monitor"),
    (READ_ALL_SETTINGS, "pg_read_all_settings"),
    (READ_ALL_STATS, "pg_read_all_stats"),
    (SCAN_TABLES, "pg_stat_scan_tables"),
    (4200, "pg_signal_backend"),
    (CHECKPOINT, "pg_checkpoint"),
    (4569, "pg_read_server_files"),
    (4570, "pg_write_server_files"),
    (4571, "pg_execute_server_program"),
    (DATABASE_OWNER, "pg_database_owner"),
    (6181, "pg_read_all_data"),
    (6182, "pg_write_all_data"),
];

/// A role, with the columns of `pg_authid`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoleInfo {
    /// Its OID.
    pub oid: u32,
    /// Its name.
    pub name: String,
    /// SUPERUSER.
    pub superuser: bool,
    /// INHERIT: it has the rights of the roles that it is a member of without SET ROLE.
    pub inherit: bool,
    /// CREATEROLE.
    pub create_role: bool,
    /// CREATEDB.
    pub create_db: bool,
    /// LOGIN.
    pub can_login: bool,
    /// REPLICATION.
    pub replication: bool,
    /// BYPASSRLS.
    pub bypass_rls: bool,
    /// CONNECTION LIMIT; -1 for none.
    pub connection_limit: i32,
    /// What a password is compared with: a SCRAM verifier as PostgreSQL writes it, or an `md5` hash.
    pub password: Option<String>,
    /// VALID UNTIL, microseconds since 2000-01-01 UTC.
    pub valid_until: Option<i64>,
}

/// That a role is a member of another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Membership {
    /// The role that was granted.
    pub role: u32,
    /// Who got it.
    pub member: u32,
    /// Who granted it.
    pub grantor: u32,
    /// WITH ADMIN OPTION: the member may grant it on.
    pub admin: bool,
}

/// The database (0: any) and the role (0: all) that settings are for.
pub type SettingsPlace = (u32, u32);

/// All that the catalog knows of roles.
#[derive(Debug, Clone, Default)]
pub(crate) struct Roles {
    by_oid: BTreeMap<u32, Arc<RoleInfo>>,
    by_name: HashMap<String, u32>,
    /// By member and role.
    memberships: BTreeMap<(u32, u32), Membership>,
    /// As `name=value`.
    settings: BTreeMap<SettingsPlace, Vec<String>>,
}

/// A change of it.
#[derive(Debug, Clone)]
pub(crate) enum RoleChange {
    Put(Arc<RoleInfo>),
    Remove(u32),
    Join(Membership),
    /// A role and who is no member of it any more.
    Leave(u32, u32),
    /// No settings when empty.
    Settings(SettingsPlace, Vec<String>),
}

impl RoleInfo {
    /// A role with the defaults of CREATE ROLE.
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

    /// One that there always is.
    #[must_use]
    pub fn is_system(&self) -> bool {
        self.oid < FIRST_USER_OID
    }

    fn predefined(oid: u32, name: &str) -> RoleInfo {
        let all = oid == SUPERUSER;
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

    pub(crate) fn of_row(row: &SystemRow<'_>) -> RoleInfo {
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

    /// Its row in `pg_authid`, whether kept or shown.
    pub fn columns(&self) -> [(&'static str, Datum); 12] {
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

    pub fn row(&self) -> Row {
        (&system_tables::PG_AUTHID, system_tables::PG_AUTHID.row(&self.columns()))
    }
}

impl Membership {
    pub(crate) fn of_row(row: &SystemRow<'_>) -> Membership {
        Membership {
            role: row.oid("roleid"),
            member: row.oid("member"),
            grantor: row.oid("grantor"),
            admin: row.flag("admin_option"),
        }
    }

    /// Its row in `pg_auth_members`, whether kept or shown.
    pub fn columns(&self) -> [(&'static str, Datum); 4] {
        [
            ("roleid", Datum::Oid(self.role)),
            ("member", Datum::Oid(self.member)),
            ("grantor", Datum::Oid(self.grantor)),
            ("admin_option", Datum::Bool(self.admin)),
        ]
    }

    pub fn row(&self) -> Row {
        (&system_tables::PG_AUTH_MEMBERS, system_tables::PG_AUTH_MEMBERS.row(&self.columns()))
    }
}

/// The rows of the predefined roles that a catalog lacks, with their memberships.
pub(crate) fn missing(view: &CatalogView) -> Vec<Row> {
    let lacks = |oid: u32| view.role(oid).is_none();
    let roles = PREDEFINED.iter().filter(|(oid, _)| lacks(*oid));
    let roles = roles.map(|(oid, name)| RoleInfo::predefined(*oid, name).row());
    // A table that is new has none of them.
    let is_new = view.table(system_tables::PG_AUTH_MEMBERS.oid).is_none();
    let monitored = [READ_ALL_SETTINGS, READ_ALL_STATS, SCAN_TABLES].into_iter();
    let memberships = monitored
        .filter(|role| is_new || lacks(MONITOR) || lacks(*role))
        .map(|role| Membership { role, member: MONITOR, grantor: SUPERUSER, admin: false }.row());
    roles.chain(memberships).collect()
}

impl Roles {
    pub(crate) fn apply(&mut self, change: &RoleChange) {
        match change {
            RoleChange::Put(role) => {
                if let Some(old) = self.by_oid.insert(role.oid, role.clone()) {
                    self.by_name.remove(&old.name);
                }
                self.by_name.insert(role.name.clone(), role.oid);
            }
            RoleChange::Remove(oid) => {
                if let Some(old) = self.by_oid.remove(oid) {
                    self.by_name.remove(&old.name);
                }
            }
            RoleChange::Join(one) => _ = self.memberships.insert((one.member, one.role), *one),
            RoleChange::Leave(role, member) => _ = self.memberships.remove(&(*member, *role)),
            RoleChange::Settings(place, all) if all.is_empty() => _ = self.settings.remove(place),
            RoleChange::Settings(place, all) => _ = self.settings.insert(*place, all.clone()),
        }
    }

    /// The roles that one was granted.
    fn granted(&self, member: u32) -> impl Iterator<Item = u32> {
        self.memberships.range((member, 0)..=(member, u32::MAX)).map(|((_, role), _)| *role)
    }

    /// Whether `member` comes to `of` by what it was granted, over roles that `passes` lets it go on from.
    fn reaches(&self, member: u32, of: u32, passes: impl Fn(&RoleInfo) -> bool) -> bool {
        // Most are asked for themselves, or are members of nothing.
        if member == of || self.granted(member).next().is_none() {
            return member == of;
        }
        let (mut seen, mut next) = (BTreeSet::from([member]), vec![member]);
        while let Some(one) = next.pop() {
            if one == of {
                return true;
            }
            if self.by_oid.get(&one).is_some_and(|role| passes(role)) {
                next.extend(self.granted(one).filter(|role| seen.insert(*role)));
            }
        }
        false
    }
}

impl CatalogView {
    /// A role by its OID.
    #[must_use]
    pub fn role(&self, oid: u32) -> Option<&Arc<RoleInfo>> {
        self.roles.by_oid.get(&oid)
    }

    /// A role by its name.
    #[must_use]
    pub fn role_named(&self, name: &str) -> Option<&Arc<RoleInfo>> {
        self.role(*self.roles.by_name.get(name)?)
    }

    /// All roles, the oldest first.
    pub fn roles(&self) -> impl Iterator<Item = &Arc<RoleInfo>> {
        self.roles.by_oid.values()
    }

    /// Whether a role has every right.
    #[must_use]
    pub fn is_superuser(&self, role: u32) -> bool {
        // The first one has them even where another build writes, which knows no roles.
        self.role(role).map_or(role == SUPERUSER, |role| role.superuser)
    }

    /// Whether a role may become another by SET ROLE: it is that one, a member of it, or a superuser.
    #[must_use]
    pub fn is_member(&self, role: u32, of: u32) -> bool {
        self.is_superuser(role) || self.roles.reaches(role, of, |_| true)
    }

    /// The same without regard to superusers: what was granted.
    #[must_use]
    pub fn was_granted(&self, role: u32, of: u32) -> bool {
        self.roles.reaches(role, of, |_| true)
    }

    /// Whether a role has the rights of another without SET ROLE.
    #[must_use]
    pub fn has_privs_of(&self, role: u32, of: u32) -> bool {
        self.is_superuser(role) || self.roles.reaches(role, of, |role| role.inherit)
    }

    /// Whether a role was given another with the right to give it on, itself or by way of others.
    #[must_use]
    pub fn gives_role(&self, role: u32, of: u32) -> bool {
        let mut admins = self.roles.memberships.values().filter(|one| one.role == of && one.admin);
        admins.any(|one| self.was_granted(role, one.member))
    }

    /// A membership, if it was granted directly.
    #[must_use]
    pub fn membership(&self, role: u32, member: u32) -> Option<&Membership> {
        self.roles.memberships.get(&(member, role))
    }

    /// All memberships.
    pub fn memberships(&self) -> impl Iterator<Item = &Membership> {
        self.roles.memberships.values()
    }

    /// The settings that were made for a role in a database, as `name=value`.
    #[must_use]
    pub fn role_settings(&self, place: SettingsPlace) -> &[String] {
        self.roles.settings.get(&place).map_or(&[], Vec::as_slice)
    }

    /// All such settings.
    pub fn all_role_settings(&self) -> impl Iterator<Item = (SettingsPlace, &[String])> {
        self.roles.settings.iter().map(|(place, all)| (*place, all.as_slice()))
    }
}
