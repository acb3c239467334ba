//! The catalogs of foreign-data wrappers, servers, user mappings and foreign tables.

use sextant_catalog::{
    ForeignDefinition, ForeignKind, ForeignObject, ForeignOptions, ObjectAddress, PUBLIC_GRANTEE,
    PrivilegeSet,
};
use sextant_values::Datum;

use super::{Definition, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        2328,
        "pg_foreign_data_wrapper",
        "oid oid, fdwname name, fdwowner oid, fdwhandler oid, fdwvalidator oid, fdwacl _aclitem, fdwoptions _text",
        |_, seen| Ok(rows(seen, ForeignKind::Wrapper)),
    ),
    (
        1417,
        "pg_foreign_server",
        "oid oid, srvname name, srvowner oid, srvfdw oid, srvtype text, srvversion text, srvacl _aclitem, srvoptions _text",
        |_, seen| Ok(rows(seen, ForeignKind::Server)),
    ),
    (1418, "pg_user_mapping", "oid oid, umuser oid, umserver oid, umoptions _text", |_, seen| {
        Ok(rows(seen, ForeignKind::UserMapping))
    }),
    (
        12_327,
        "pg_user_mappings",
        "umid oid, srvid oid, srvname name, umuser oid, usename name, umoptions _text",
        |_, seen| {
            Ok(seen
                .view
                .foreign_objects(ForeignKind::UserMapping)
                .filter_map(|one| shown_mapping(seen, &one))
                .collect())
        },
    ),
    (3118, "pg_foreign_table", "ftrelid oid, ftserver oid, ftoptions _text", |_, seen| {
        let tables = seen.view.foreign_tables();
        Ok(tables
            .map(|one| vec![Datum::Oid(one.oid), Datum::Oid(one.server), shown_options(&one.options)])
            .collect())
    }),
];

pub(super) fn shown_options(options: &ForeignOptions) -> Datum {
    if options.0.is_empty() { Datum::Null } else { options.to_array() }
}

fn rows(seen: &SystemScanContext<'_>, kind: ForeignKind) -> Vec<Vec<Datum>> {
    let row = |one: ForeignObject| {
        let (oid, name, options) =
            (Datum::Oid(one.oid), Datum::text(one.name.as_str()), shown_options(&one.options));
        let (owner, acl) = (Datum::Oid(seen.view.owner_of(one.address())), seen.acl(one.address()));
        match one.definition {
            ForeignDefinition::Wrapper { handler, validator } => {
                vec![oid, name, owner, Datum::Oid(handler), Datum::Oid(validator), acl, options]
            }
            ForeignDefinition::Server { wrapper, server_type, version } => {
                let [server_type, version] =
                    [server_type, version].map(|text| text.map_or(Datum::Null, Datum::text));
                vec![oid, name, owner, Datum::Oid(wrapper), server_type, version, acl, options]
            }
            ForeignDefinition::UserMapping { role, server } => {
                vec![oid, Datum::Oid(role), Datum::Oid(server), options]
            }
        }
    };
    seen.view.foreign_objects(kind).map(row).collect()
}

/// Returns a row of `pg_user_mappings`. The options hold a password, so a role sees only those of its own mapping,
/// and the server's owner those for PUBLIC. A superuser sees all. In a query of the past, other roles see none.
fn shown_mapping(seen: &SystemScanContext<'_>, mapping: &ForeignObject) -> Option<Vec<Datum>> {
    let ForeignDefinition::UserMapping { role, server } = mapping.definition else { return None };
    let (view, current, on) =
        (&seen.view, seen.cx.ctx.role(), ObjectAddress::Foreign(ForeignKind::Server, server));
    let is_own = match role {
        PUBLIC_GRANTEE => view.has_ownership(current, on),
        _ => {
            role == current
                && (view.has_ownership(current, on)
                    || view.privileges_on(current, on).contains(PrivilegeSet::USAGE))
        }
    };
    let is_shown = is_own && !view.is_past() || view.is_superuser(current);
    let user =
        if role == PUBLIC_GRANTEE { "public".into() } else { seen.cx.ctx.role_display_name(view, role) };
    Some(vec![
        Datum::Oid(mapping.oid),
        Datum::Oid(server),
        Datum::text(view.foreign_object(ForeignKind::Server, server)?.name),
        Datum::Oid(role),
        Datum::text(&*user),
        if is_shown { shown_options(&mapping.options) } else { Datum::Null },
    ])
}
