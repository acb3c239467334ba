//! The catalogs of ownership and privileges: `pg_shdepend`, `pg_default_acl`, `pg_init_privs` and `pg_parameter_acl`.

use sextant_catalog::{
    Acl, AclObjectKind, BOOTSTRAP_SUPERUSER_OID, FIRST_USER_OID, ObjectAddress, ObjectId, Relation,
};
use sextant_functions::shown_acl;
use sextant_values::{Datum, SqlResult};

use super::{Definition, SystemRelation, SystemScanContext, char};

/// The OID of `pg_authid`.
const ROLES: u32 = 1260;
/// The OID of `pg_database`.
const DATABASES: u32 = 1262;

pub(super) const ALL: &[Definition] = &[
    (
        1214,
        "pg_shdepend",
        "dbid oid, classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, deptype char",
        dependencies,
    ),
    (
        826,
        "pg_default_acl",
        "oid oid, defaclrole oid, defaclnamespace oid, defaclobjtype char, defaclacl _aclitem",
        default_acls,
    ),
    (
        3394,
        "pg_init_privs",
        "objoid oid, classoid oid, objsubid int4, privtype char, initprivs _aclitem",
        initial,
    ),
    (6243, "pg_parameter_acl", "oid oid, parname text, paracl _aclitem", |relation, seen| {
        // This OID is arbitrary, because nothing refers to it.
        let row = |((name, acl), oid): ((&str, Acl), u32)| {
            let acl = shown_acl(seen.cx, &seen.view, &acl);
            relation.row(&[("oid", Datum::Oid(oid)), ("parname", Datum::text(name)), ("paracl", acl)])
        };
        Ok(seen.view.parameter_acls().zip(FIRST_USER_OID..).map(row).collect())
    }),
];

impl SystemScanContext<'_> {
    /// Whether the current role may see the activity of sessions that belong to `role`.
    pub(super) fn may_see_activity_of(&self, role: u32) -> bool {
        const READ_ALL_STATS: u32 = 3375;
        let own = self.cx.ctx.role();
        self.view.inherits_privileges(own, role) || self.view.inherits_privileges(own, READ_ALL_STATS)
    }

    /// Returns the present name of a session's login role, or NULL if the role has been dropped. `known` is the name that the
    /// engine has recorded for the session.
    pub(super) fn login_name(&self, role: u32, known: &str) -> Datum {
        match role {
            // A client whose user name is no role acts as this one, under its own name.
            BOOTSTRAP_SUPERUSER_OID => Datum::text(known),
            _ => self.view.role(role).map_or(Datum::Null, |role| Datum::text(role.name.as_str())),
        }
    }

    /// Returns an object's ACL, or NULL if it has only the default privileges.
    pub(super) fn acl(&self, on: ObjectAddress) -> Datum {
        let acl = self.view.explicit_acl(on.object_key());
        acl.map_or(Datum::Null, |acl| shown_acl(self.cx, &self.view, &acl))
    }

    /// Returns the ACL of a system catalog or view, if the query reads `relacl`.
    pub(super) fn system_acl(&self, oid: u32) -> Datum {
        if !self.reads("relacl") {
            return Datum::Null;
        }
        shown_acl(self.cx, &self.view, &Acl::of_system_relation(oid))
    }
}

/// Whether a relation is one of the system views that are defined in SQL.
pub(super) fn is_system_view(relation: &Relation) -> bool {
    matches!(relation, Relation::View(view) if view.oid < FIRST_USER_OID)
}

/// Computes `pg_shdepend`: each object depends on its owner and on every role in its ACL, and a policy on
/// its roles.
fn dependencies(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |(class, oid, part): (u32, u32, i32), role: u32, kind: &str| {
        // Shared objects belong to no database.
        let database = if class == DATABASES { 0 } else { seen.view.current_database_oid() };
        relation.row(&[
            ("dbid", Datum::Oid(database)),
            ("classid", Datum::Oid(class)),
            ("objid", Datum::Oid(oid)),
            ("objsubid", Datum::Int4(part)),
            ("refclassid", Datum::Oid(ROLES)),
            ("refobjid", Datum::Oid(role)),
            ("deptype", char(kind)),
        ])
    };
    let owners = seen.view.owners().filter(|(_, owner)| *owner != BOOTSTRAP_SUPERUSER_OID);
    let mut rows: Vec<Vec<Datum>> =
        owners.map(|((class, oid), owner)| row((class, oid, 0), owner, "o")).collect();
    for (place, acl) in seen.view.acls() {
        let owner = ObjectAddress::from_object_key(*place).map(|on| seen.view.owner_of(on));
        let mut roles: Vec<u32> = acl.0.iter().flat_map(|given| [given.grantee, given.grantor]).collect();
        roles.retain(|role| *role != 0 && *role != BOOTSTRAP_SUPERUSER_OID && Some(*role) != owner);
        roles.sort_unstable();
        roles.dedup();
        rows.extend(roles.into_iter().map(|role| row(*place, role, "a")));
    }
    for policy in seen.view.policies() {
        let place = ObjectId::Policy(policy.table, policy.oid).object_key();
        let roles = policy.roles.iter().filter(|role| ![0, BOOTSTRAP_SUPERUSER_OID].contains(*role));
        rows.extend(roles.map(|role| row(place, *role, "r")));
    }
    Ok(rows)
}

fn default_acls(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row =
        |(n, ((role, schema, kind), acl)): (usize, (&(u32, u32, AclObjectKind), &std::sync::Arc<_>))| {
            relation.row(&[
                // This OID is arbitrary, because nothing refers to it.
                ("oid", Datum::Oid(n as u32 + 1)),
                ("defaclrole", Datum::Oid(*role)),
                ("defaclnamespace", Datum::Oid(*schema)),
                ("defaclobjtype", char(kind.letter())),
                ("defaclacl", shown_acl(seen.cx, &seen.view, acl)),
            ])
        };
    Ok(seen.view.default_acls().enumerate().map(row).collect())
}

/// Computes `pg_init_privs`: the privileges of a new database and those that extensions set, which dumps omit.
fn initial(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut initial = seen.view.initial_acls();
    let views = seen.view.relations().filter(|one| is_system_view(one)).map(Relation::oid);
    for oid in super::relations::listed(sextant_values::PostgresVersion::LATEST)
        .map(|system| system.oid)
        .chain(views)
    {
        initial.push((ObjectAddress::Relation(oid, 0), Acl::of_system_relation(oid)));
    }
    let row = |on: ObjectAddress, acl: &Acl, origin: &str| {
        let (class, oid, part) = on.object_key();
        relation.row(&[
            ("objoid", Datum::Oid(oid)),
            ("classoid", Datum::Oid(class)),
            ("objsubid", Datum::Int4(part)),
            ("privtype", char(origin)),
            ("initprivs", shown_acl(seen.cx, &seen.view, acl)),
        ])
    };
    let members = seen.view.extension_members();
    let of_members =
        members.filter_map(|member| Some(row(member.address()?, member.initial_acl.as_ref()?, "e")));
    let of_scripts = seen.view.initial_script_acls().into_iter().map(|(on, acl)| row(on, &acl, "e"));
    Ok(initial.iter().map(|(on, acl)| row(*on, acl, "i")).chain(of_members).chain(of_scripts).collect())
}
