//! Loads roles, object ownership and privileges.

use std::sync::Arc;

use sextant_values::{Datum, SqlError, SqlResult};

use super::Loader;
use crate::privileges::acl::Acl;
use crate::privileges::kinds::AclObjectKind;
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::{Membership, RoleChange, RoleInfo};
use crate::system_tables;
use crate::system_tables::SystemRow;

/// Returns all roles, memberships and per-role settings, as changes to apply.
pub(super) fn roles<'a>(loader: &'a Loader<'_>) -> impl Iterator<Item = RoleChange> + 'a {
    let roles = loader.rows(&system_tables::PG_AUTHID);
    let members = loader.rows(&system_tables::PG_AUTH_MEMBERS);
    let settings = loader.rows(&system_tables::PG_DB_ROLE_SETTING).map(|row| {
        RoleChange::Settings((row.oid("setdatabase"), row.oid("setrole")), row.texts("setconfig"))
    });
    let roles = roles.map(|row| RoleChange::Put(Arc::new(RoleInfo::from_row(&row))));
    roles.chain(members.map(|row| RoleChange::Grant(Membership::from_row(&row)))).chain(settings)
}

/// Returns all owners, ACLs and default privileges, as changes to apply.
pub(super) fn ownership<'a>(loader: &'a Loader<'_>) -> impl Iterator<Item = SqlResult<OwnershipChange>> + 'a {
    let acl = |row: &SystemRow<'_>, column: &str| match row.get(column) {
        Datum::Text(text) => {
            let damaged = || SqlError::corrupt(format!("the stored ACL \"{text}\" cannot be parsed"));
            Acl::from_stored(text).map(|acl| Some(Arc::new(acl))).ok_or_else(damaged)
        }
        _ => Ok(None),
    };
    let objects = loader.rows(&system_tables::PG_SHDEPEND).map(move |row| {
        let place = (row.oid("classid"), row.oid("objid"), row.number("objsubid") as i32);
        Ok(OwnershipChange::Object(place, row.oid("owner"), acl(&row, "acl")?))
    });
    let later = loader.rows(&system_tables::PG_DEFAULT_ACL).map(move |row| {
        let kind = row.text("defaclobjtype");
        let damaged = || SqlError::corrupt(format!("pg_default_acl has an unknown object type \"{kind}\""));
        let kind = AclObjectKind::from_letter(&kind).ok_or_else(damaged)?;
        let place = (row.oid("defaclrole"), row.oid("defaclnamespace"), kind);
        Ok(OwnershipChange::Default(place, acl(&row, "defaclacl")?))
    });
    let databases = loader.rows(&system_tables::PG_DATABASE).map(move |row| {
        let place = (system_tables::PG_DATABASE.oid, row.oid("oid"), 0);
        Ok(OwnershipChange::Object(place, row.oid("datdba"), acl(&row, "datacl")?))
    });
    objects.chain(databases).chain(later)
}
