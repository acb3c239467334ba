//! Assigns each row of a system table to the object that is built from it, which is the unit of loading.

use sextant_values::types::ROW_TYPE_OID_OFFSET;

use crate::object_tables::legacy;
use crate::objects::collation::PG_COLLATION;
use crate::objects::database::DatabaseChange;
use crate::objects::object_row::RowKey;
use crate::objects::routine_row;
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;
use crate::snapshot::Change;
use crate::system_tables::{self as tables, SystemRow};
use crate::{
    AclObjectKind, CatalogSnapshot, ColumnInfo, DefaultAclKey, FIRST_USER_OID, ObjectAddress, ObjectId,
    ObjectKey, Relation, RoleSettingsKey,
};

/// The object that a stored row describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RowOwner {
    /// A relation, type, routine, trigger or policy, with its parts. An index owns only its rows in pg_class and
    /// pg_index_collation, and is loaded with its table.
    Definition(u32),
    Schema(u32),
    Comment(ObjectKey),
    /// An object that consists of one row.
    Row(RowKey),
    /// An object's owner and ACL.
    Privileges(ObjectKey),
    DefaultPrivileges(DefaultAclKey),
    Role(u32),
    /// A role and one of its members.
    Membership(u32, u32),
    Settings(RoleSettingsKey),
    Database(u32),
}

impl RowOwner {
    pub(super) fn of(row: &SystemRow<'_>) -> RowOwner {
        if let Some((table, values)) = legacy::upgrade(row) {
            return RowOwner::of(&SystemRow { table, row: &values });
        }
        if let Some(key) = RowKey::of(row) {
            return RowOwner::Row(key);
        }
        let definition = |column| RowOwner::Definition(row.oid(column));
        let key = |class, oid| (row.oid(class), row.oid(oid), row.number("objsubid") as i32);
        match row.table.name {
            "pg_attribute" => definition("attrelid"),
            "pg_attrdef" => definition("adrelid"),
            "pg_index" => definition("indrelid"),
            "pg_index_collation" => definition("indexrelid"),
            "pg_constraint" if row.oid("contypid") != 0 => definition("contypid"),
            "pg_constraint" => definition("conrelid"),
            "pg_sequence" => definition("seqrelid"),
            "pg_rewrite" => definition("ev_class"),
            "pg_enum" => definition("enumtypid"),
            "pg_partitioned_table" => definition("partrelid"),
            "pg_inherits" => definition("inhrelid"),
            "pg_namespace" => RowOwner::Schema(row.oid("oid")),
            "pg_description" | "pg_shdescription" => RowOwner::Comment(key("classoid", "objoid")),
            "pg_shdepend" => RowOwner::Privileges(key("classid", "objid")),
            "pg_default_acl" => {
                // The fallback kind does not matter, because the loader rejects a row of an unknown kind.
                let kind =
                    AclObjectKind::from_letter(&row.text("defaclobjtype")).unwrap_or(AclObjectKind::Table);
                RowOwner::DefaultPrivileges((row.oid("defaclrole"), row.oid("defaclnamespace"), kind))
            }
            "pg_authid" => RowOwner::Role(row.oid("oid")),
            "pg_auth_members" => RowOwner::Membership(row.oid("roleid"), row.oid("member")),
            "pg_db_role_setting" => RowOwner::Settings((row.oid("setdatabase"), row.oid("setrole"))),
            "pg_database" => RowOwner::Database(row.oid("oid")),
            _ => definition("oid"),
        }
    }

    /// Whether the system table `table` holds the object's main row, as opposed to rows for its parts, such
    /// as columns.
    pub(super) fn is_defined_by(self, table: u32) -> bool {
        let defining =
            [&tables::PG_CLASS, &tables::PG_TYPE, &tables::PG_PROC, &tables::PG_TRIGGER, &tables::PG_POLICY];
        !matches!(self, RowOwner::Definition(_))
            || defining.iter().chain(&routine_row::TABLES).any(|def| def.oid == table)
    }

    /// Returns the objects in `view` that must be reloaded with this one, because they embed part of its
    /// definition.
    pub(super) fn holders(self, view: &CatalogSnapshot) -> Vec<RowOwner> {
        let mentioning = |oid: u32| -> Vec<u32> {
            let is_stored_by_oid = |user: &ObjectId| {
                use ObjectId as O;
                matches!(user, O::Relation(_) | O::Type(_) | O::Routine(_) | O::Trigger(..) | O::Policy(..))
            };
            view.dependencies
                .mentioning(oid)
                .filter(is_stored_by_oid)
                .map(|user| user.object_key().1)
                .collect()
        };
        let oids = match self {
            RowOwner::Row(RowKey { table: PG_COLLATION, ids: [oid, ..] }) | RowOwner::Schema(oid) => {
                mentioning(oid)
            }
            RowOwner::Definition(oid) if view.type_info(oid).is_some() => {
                [mentioning(oid), view.tables_bound_with(oid)].concat()
            }
            RowOwner::Definition(oid) => match view.relation(oid) {
                Some(Relation::Index(index)) => vec![index.table],
                Some(_) => {
                    let mut users = mentioning(oid);
                    users.retain(|user| view.type_info(*user).is_some() || stores_rows_of(view, *user, oid));
                    // A partition's bound holds values of the key's types.
                    let keys = view.table(oid).and_then(|table| table.partitioning.as_ref());
                    if keys.is_some_and(|by| by.keys.iter().any(|key| key.ty.oid >= FIRST_USER_OID)) {
                        users.extend(view.direct_partitions(oid).iter().map(|partition| partition.oid));
                    }
                    users
                }
                None => view.tables_bound_with(oid),
            },
            _ => Vec::new(),
        };
        oids.into_iter().map(RowOwner::Definition).collect()
    }

    /// Returns the changes that remove the object from `view`.
    pub(super) fn removal(self, view: &CatalogSnapshot) -> Vec<Change> {
        let disowned = |key| Change::Ownership(OwnershipChange::Object(key, 0, None));
        match self {
            RowOwner::Definition(oid) => {
                let changes = [
                    view.relation(oid).map(|_| Change::Remove(oid)),
                    view.type_info(oid).map(|_| Change::RemoveType(oid)),
                    view.routine(oid).map(|_| Change::RemoveRoutine(oid)),
                    view.trigger(oid).map(|_| Change::RemoveTrigger(oid)),
                    view.policy(oid).map(|_| Change::RemovePolicy(oid)),
                ];
                changes.into_iter().flatten().collect()
            }
            RowOwner::Schema(oid) => {
                Vec::from_iter(view.namespace_name(oid).map(|name| Change::RemoveNamespace(name.to_owned())))
            }
            RowOwner::Comment(key) => vec![Change::Comment(key, None)],
            RowOwner::Row(key) => vec![Change::ObjectRow(key, None)],
            RowOwner::Privileges(key) => vec![disowned(key)],
            RowOwner::DefaultPrivileges(key) => vec![Change::Ownership(OwnershipChange::Default(key, None))],
            RowOwner::Role(oid) => vec![Change::Role(RoleChange::Remove(oid))],
            RowOwner::Membership(role, member) => vec![Change::Role(RoleChange::Revoke(role, member))],
            RowOwner::Settings(key) => vec![Change::Role(RoleChange::Settings(key, Vec::new()))],
            RowOwner::Database(oid) => {
                vec![
                    disowned(ObjectAddress::Database(oid).object_key()),
                    Change::Database(DatabaseChange::Remove(oid)),
                ]
            }
        }
    }
}

/// Whether a column of `table` has the row type of `relation`, or an array of it.
fn stores_rows_of(view: &CatalogSnapshot, table: u32, relation: u32) -> bool {
    let has_rows =
        |column: &ColumnInfo| column.ty.element().unwrap_or(column.ty).oid == relation + ROW_TYPE_OID_OFFSET;
    view.table(table).is_some_and(|table| table.columns.iter().any(has_rows))
}
