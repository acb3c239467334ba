//! The extensions that were installed from packages, and their members.
//!
//! Like a built-in extension, each has a row in `pg_extension` with its schema and its comment.

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use crate::object_tables::EXTENSIONS;
use crate::system_tables::{BOOL, NAME, OID, SystemRow, SystemTable, TEXT, index};
use crate::{Acl, Catalog, CatalogSnapshot, Extension, ObjectAddress, ObjectId, Relation};

pub(crate) const PG_INSTALLED_EXTENSION: u32 = 9135;

/// The installed extensions. `extrequires` and `extconfig` are JSON lists.
pub(crate) static INSTALLED: SystemTable = SystemTable {
    oid: PG_INSTALLED_EXTENSION,
    name: "pg_installed_extension",
    columns: &[
        ("oid", OID),
        ("extname", NAME),
        ("extversion", TEXT),
        ("extrelocatable", BOOL),
        ("extrequires", TEXT),
        ("extconfig", TEXT),
        ("extinscript", BOOL),
    ],
    indexes: &[
        index(9136, "pg_installed_extension_oid_index", &["oid"]),
        index(9137, "pg_installed_extension_name_index", &["extname"]),
    ],
};

/// The members. `initprivs` is the ACL that the scripts left, in the format of [`Acl::to_stored`].
pub(crate) static MEMBERS: SystemTable = SystemTable {
    oid: 9138,
    name: "pg_extension_member",
    columns: &[("objid", OID), ("classid", OID), ("extid", OID), ("initprivs", TEXT)],
    indexes: &[index(9139, "pg_extension_member_objid_index", &["objid"])],
};

/// An extension that was installed from a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstalledExtension {
    pub oid: u32,
    pub name: String,
    pub namespace: u32,
    /// The comment, or an empty string.
    pub comment: String,
    pub version: String,
    pub is_relocatable: bool,
    /// The OIDs of the extensions that it requires.
    pub requires: Vec<u32>,
    /// The tables and sequences whose contents a dump includes, each with a WHERE clause or an empty string.
    pub dumped: Vec<(u32, String)>,
    /// Whether one of its scripts is running, which may drop members. No other transaction ever sees this set.
    pub is_in_script: bool,
}

/// An object's membership in an [`InstalledExtension`].
#[derive(Debug, Clone, PartialEq)]
pub struct ExtensionMember {
    pub object: ObjectId,
    pub extension: u32,
    /// The ACL that the scripts gave the object, which dumps omit.
    pub initial_acl: Option<Acl>,
}

impl CatalogSnapshot {
    fn installed_from_row(&self, row: &SystemRow<'_>) -> Option<InstalledExtension> {
        let common = self.object_row(&EXTENSIONS, &[row.oid("oid")])?;
        Some(InstalledExtension {
            oid: row.oid("oid"),
            name: row.text("extname"),
            namespace: common.oid("extnamespace"),
            comment: common.text("extcomment"),
            version: row.text("extversion"),
            is_relocatable: row.flag("extrelocatable"),
            requires: serde_json::from_str(&row.text("extrequires")).unwrap_or_default(),
            dumped: serde_json::from_str(&row.text("extconfig")).unwrap_or_default(),
            is_in_script: row.flag("extinscript"),
        })
    }

    /// Returns the extensions that were installed from packages, oldest first.
    pub fn installed_extensions(&self) -> impl Iterator<Item = InstalledExtension> {
        self.object_rows_from(&INSTALLED, &[]).filter_map(|row| self.installed_from_row(&row))
    }

    pub fn installed_extension(&self, oid: u32) -> Option<InstalledExtension> {
        self.installed_from_row(&self.object_row(&INSTALLED, &[oid])?)
    }

    pub fn installed_extension_named(&self, name: &str) -> Option<InstalledExtension> {
        self.installed_extensions().find(|one| one.name == name)
    }

    /// Returns the OID and the schema of an installed extension, whether it is built in or not.
    pub fn find_extension(&self, name: &str) -> Option<(u32, u32)> {
        let builtin =
            || Extension::by_name(name).and_then(|one| Some((one.oid, self.extension_schema(one)?)));
        self.installed_extension_named(name).map(|one| (one.oid, one.namespace)).or_else(builtin)
    }

    /// Returns the name of an installed extension, whether it is built in or not.
    pub fn extension_name(&self, oid: u32) -> Option<String> {
        let builtin =
            crate::EXTENSIONS.iter().find(|one| one.oid == oid && self.extension_schema(one).is_some());
        builtin.map(|one| one.name.to_owned()).or_else(|| Some(self.installed_extension(oid)?.name))
    }

    fn member_from_row(&self, row: &SystemRow<'_>) -> Option<ExtensionMember> {
        Some(ExtensionMember {
            object: self.object_by_key((row.oid("classid"), row.oid("objid"), 0))?,
            extension: row.oid("extid"),
            initial_acl: row.get("initprivs").as_str().and_then(Acl::from_stored),
        })
    }

    /// Returns the members of all extensions that were installed from packages.
    pub fn extension_members(&self) -> impl Iterator<Item = ExtensionMember> {
        self.object_rows_from(&MEMBERS, &[]).filter_map(|row| self.member_from_row(&row))
    }

    /// Returns the membership of the object with this OID in an extension that was installed from a package.
    pub fn extension_member(&self, oid: u32) -> Option<ExtensionMember> {
        self.member_from_row(&self.object_row(&MEMBERS, &[oid])?)
    }

    /// Returns the object with this OID, if it is of a kind that can be a member of an extension.
    pub fn possible_extension_member(&self, oid: u32) -> Option<ObjectId> {
        let is_temporary = |namespace: u32| {
            self.namespace_name(namespace).is_some_and(|name| name.starts_with(crate::TEMP_SCHEMA_PREFIX))
        };
        let (object, namespace) = if oid < crate::FIRST_USER_OID {
            return None;
        } else if let Some(relation) = self.relation(oid) {
            (
                Some(ObjectId::Relation(oid)).filter(|_| !matches!(relation, Relation::Index(_)))?,
                relation.name().0,
            )
        } else if let Some(routine) = self.routine(oid) {
            let is_part = routine.rule().is_some() || routine.is_range_constructor();
            ((!is_part).then(|| ObjectId::from_routine(routine))?, routine.namespace)
        } else if let Some(info) = self.type_info(oid) {
            let is_multirange = info.value_type().range_family().is_some_and(|(range, ..)| range.oid != oid);
            let is_part = is_multirange && matches!(info.kind, crate::TypeKind::Range);
            ((!is_part).then_some(ObjectId::Type(oid))?, info.namespace)
        } else if self.namespace_name(oid).is_some() {
            (ObjectId::Schema(oid), oid)
        } else {
            let mut definitions =
                ObjectId::CLASSES.into_iter().filter_map(|class| self.dependencies.definition((class, oid)));
            let is_whole = |object: &ObjectId| match object {
                ObjectId::Foreign(kind, _) => *kind != crate::ForeignKind::UserMapping,
                other => matches!(
                    other,
                    ObjectId::Collation(_) | ObjectId::TextSearch(..) | ObjectId::EventTrigger(_)
                ),
            };
            (definitions.find(is_whole)?, 0)
        };
        (!is_temporary(namespace)).then_some(object)
    }
}

impl Catalog {
    /// Stores a new extension, or replaces the one with the same OID.
    pub async fn put_installed_extension(
        &self,
        txn: &mut Transaction,
        one: &InstalledExtension,
    ) -> SqlResult<()> {
        let oid = Datum::Oid(one.oid);
        let common = vec![oid.clone(), Datum::Oid(one.namespace), Datum::text(one.comment.as_str())];
        self.put_object(txn, (&EXTENSIONS, common)).await?;
        let row = vec![
            oid,
            Datum::text(one.name.as_str()),
            Datum::text(one.version.as_str()),
            Datum::Bool(one.is_relocatable),
            Datum::text(serde_json::json!(one.requires).to_string()),
            Datum::text(serde_json::json!(one.dumped).to_string()),
            Datum::Bool(one.is_in_script),
        ];
        self.put_object(txn, (&INSTALLED, row)).await
    }

    pub async fn put_extension_member(
        &self,
        txn: &mut Transaction,
        member: &ExtensionMember,
    ) -> SqlResult<()> {
        let (class, oid, _) = member.object.object_key();
        let acl = member.initial_acl.as_ref().map_or(Datum::Null, |acl| Datum::text(acl.to_stored()));
        let row = vec![Datum::Oid(oid), Datum::Oid(class), Datum::Oid(member.extension), acl];
        self.put_object(txn, (&MEMBERS, row)).await
    }

    /// Ends the membership of the object with this OID, which need not exist any more.
    pub async fn remove_extension_member(&self, txn: &mut Transaction, oid: u32) -> SqlResult<()> {
        self.remove_object_rows(txn, &MEMBERS, &[oid]).await
    }

    /// Removes the memberships in a dropped extension.
    pub async fn drop_extension_members(&self, txn: &mut Transaction, extension: u32) -> SqlResult<()> {
        let members: Vec<u32> = {
            let view = self.view(Some(txn));
            let rows = view.object_rows_from(&MEMBERS, &[]);
            rows.filter(|row| row.oid("extid") == extension).map(|row| row.oid("objid")).collect()
        };
        for oid in members {
            self.remove_extension_member(txn, oid).await?;
        }
        Ok(())
    }
}

impl ExtensionMember {
    /// Returns the address under which the object's privileges are stored, if it can have any.
    pub fn address(&self) -> Option<ObjectAddress> {
        ObjectAddress::from_object_key(self.object.object_key())
    }
}
