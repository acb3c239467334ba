//! The `pg_policy` catalog of row security policies.

use std::sync::Arc;

use sextant_catalog::{PolicyInfo, policy_condition_datum};
use sextant_values::{Array, Datum, SqlType};

use super::Definition;

pub(super) const ALL: &[Definition] = &[(
    3256,
    "pg_policy",
    "oid oid, polname name, polrelid oid, polcmd char, polpermissive bool, polroles _oid, polqual pg_node_tree, \
     polwithcheck pg_node_tree",
    |relation, seen| {
        let row = |policy: &Arc<PolicyInfo>| {
            let roles = policy.roles.iter().map(|role| Datum::Oid(*role)).collect();
            relation.row(&[
                ("oid", Datum::Oid(policy.oid)),
                ("polname", Datum::text(policy.name.as_str())),
                ("polrelid", Datum::Oid(policy.table)),
                ("polcmd", Datum::text(policy.command.letter())),
                ("polpermissive", Datum::Bool(policy.permissive)),
                ("polroles", Datum::array(Array::from_items(SqlType::OID, roles))),
                ("polqual", policy_condition_datum(policy.using.as_ref())),
                ("polwithcheck", policy_condition_datum(policy.check.as_ref())),
            ])
        };
        Ok(seen.policies().map(row).collect())
    },
)];
