//! The catalogs of roles, role memberships and per-role settings.

use sextant_catalog::{BOOTSTRAP_SUPERUSER_OID, Membership, RoleInfo};
use sextant_values::{Array, Datum, PostgresVersion, SqlResult, SqlType};

use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        1260,
        "pg_authid",
        "oid oid, rolname name, rolsuper bool, rolinherit bool, rolcreaterole bool, rolcreatedb bool, rolcanlogin bool, \
         rolreplication bool, rolbypassrls bool, rolconnlimit int4, rolpassword text, rolvaliduntil timestamptz",
        roles,
    ),
    (
        1261,
        "pg_auth_members",
        "oid oid 17.., roleid oid, member oid, grantor oid, admin_option bool, inherit_option bool 17.., \
         set_option bool 17..",
        memberships,
    ),
    (2964, "pg_db_role_setting", "setdatabase oid, setrole oid, setconfig _text", |relation, seen| {
        let row = |((database, role), settings): ((u32, u32), &[String])| {
            let settings = settings.iter().map(|setting| Datum::text(setting.as_str())).collect();
            relation.row(&[
                ("setdatabase", Datum::Oid(database)),
                ("setrole", Datum::Oid(role)),
                ("setconfig", Datum::array(Array::from_items(SqlType::TEXT, settings))),
            ])
        };
        Ok(seen.view.all_role_settings().map(row).collect())
    }),
];

fn roles(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |role: &std::sync::Arc<RoleInfo>| {
        let mut columns = role.catalog_values();
        // A client whose user name is not a role sees the bootstrap superuser under that name.
        if let Some(name) = seen.cx.ctx.role_name(&seen.view, role.oid) {
            columns[1].1 = Datum::text(name);
        }
        relation.row(&columns)
    };
    Ok(seen.select(|| seen.view.roles(), |oid| seen.view.role(oid)).map(row).collect())
}

fn memberships(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |one: &Membership| {
        // From version 16 on, a grantor has the role WITH ADMIN OPTION or is the bootstrap superuser. `pg_dumpall` relies on that.
        let is_admin = one.grantor != one.member
            && seen.view.membership(one.role, one.grantor).is_some_and(|own| own.admin);
        let grantor = if is_admin || !seen.reports(PostgresVersion::V17) {
            one.grantor
        } else {
            BOOTSTRAP_SUPERUSER_OID
        };
        let inherits =
            one.inherit.unwrap_or_else(|| seen.view.role(one.member).is_some_and(|member| member.inherit));
        let later = [
            // A membership has no stored OID.
            ("oid", Datum::Oid(one.role.rotate_left(15) ^ one.member)),
            ("inherit_option", Datum::Bool(inherits)),
            ("set_option", Datum::Bool(one.may_set)),
        ];
        relation.row(&[&Membership { grantor, ..*one }.catalog_values()[..], &later].concat())
    };
    Ok(seen.view.memberships().map(row).collect())
}
