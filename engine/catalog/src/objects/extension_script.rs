//! Extensions whose members are ordinary objects, which CREATE EXTENSION creates with a SQL script.
//!
//! The members are listed in a property of the extension. They depend on it, so they are dropped only with it, and dumps omit them.

use sextant_tables::txn::Transaction;
use sextant_values::SqlResult;

use super::extension::Extension;
use super::property::Property;
use crate::object_tables::PROPERTIES;
use crate::{Catalog, CatalogSnapshot, ObjectAddress, ObjectId, Relation};

/// The script that creates the members of an extension.
#[derive(Debug)]
pub struct ExtensionScript {
    extension: &'static str,
    /// The statements, in which `@extschema@` stands for the extension's schema.
    pub sql: &'static str,
    /// Whether the script creates a schema for its objects. They then cannot move, and belong to the role that installs the
    /// extension. Other scripts run as a superuser.
    pub has_own_schema: bool,
    /// The tables and sequences whose contents a dump includes, each with a WHERE clause or none. In the clause, `@extowner@`
    /// stands for the OID of the relation's owner, and `@extschema@` for the extension's schema.
    dumped: &'static [(&'static str, &'static str)],
}

static SCRIPTS: [ExtensionScript; 6] = [
    ExtensionScript { extension: "anon", sql: include_str!("anon.sql"), has_own_schema: true, dumped: &[] },
    ExtensionScript {
        extension: "postgis",
        sql: include_str!("postgis.sql"),
        has_own_schema: false,
        dumped: &[("spatial_ref_sys", "WHERE NOT @extschema@._postgis_is_builtin_srid(srid)")],
    },
    ExtensionScript {
        extension: "postgres_fdw",
        sql: include_str!("postgres_fdw.sql"),
        has_own_schema: false,
        dumped: &[],
    },
    ExtensionScript {
        extension: "moddatetime",
        sql: "CREATE FUNCTION @extschema@.moddatetime() RETURNS trigger LANGUAGE internal AS 'moddatetime'",
        has_own_schema: false,
        dumped: &[],
    },
    ExtensionScript {
        extension: "pg_cron",
        sql: include_str!("pg_cron.sql"),
        has_own_schema: true,
        dumped: &[
            // A job that may not run here must not begin to run where a superuser restores the dump.
            (
                "job",
                "WHERE (SELECT rolsuper FROM pg_catalog.pg_roles WHERE oid = @extowner@) OR username IN \
                 (SELECT rolname FROM pg_catalog.pg_roles WHERE pg_catalog.pg_has_role(@extowner@::pg_catalog.oid, oid, 'MEMBER'))",
            ),
            ("jobid_seq", ""),
            ("job_run_details", "WHERE end_time IS NOT NULL"),
            ("runid_seq", ""),
        ],
    },
    ExtensionScript {
        extension: "tablefunc",
        sql: include_str!("tablefunc.sql"),
        has_own_schema: false,
        dumped: &[],
    },
];

impl Extension {
    /// Returns the script that creates the extension's members, or `None` if they are built in.
    pub fn script(&self) -> Option<&'static ExtensionScript> {
        SCRIPTS.iter().find(|script| script.extension == self.name)
    }

    /// Whether a role that is not a superuser may install the extension.
    pub fn is_trusted(&self) -> bool {
        !matches!(self.name, "anon" | "pg_stat_statements" | "postgis" | "postgres_fdw")
    }

    /// Whether ALTER EXTENSION can move the extension to another schema.
    pub fn is_relocatable(&self) -> bool {
        // The bodies of the functions of `postgis` name its schema.
        !matches!(self.name, "plpgsql" | "postgis")
            && self.script().is_none_or(|script| !script.has_own_schema)
    }
}

impl CatalogSnapshot {
    /// Returns the objects that the script of an installed extension has created.
    pub fn script_members(&self, extension: &Extension) -> impl Iterator<Item = ObjectId> {
        let list = self.property(extension.oid, 0, Property::ExtensionMembers);
        list.into_iter().flat_map(|list| list.split(',')).filter_map(|entry| {
            let (class, oid) = entry.split_once(':')?;
            self.object_by_key((class.parse().ok()?, oid.parse().ok()?, 0))
        })
    }

    /// Returns the extension whose script has created an object.
    pub fn extension_of_script_member(&self, object: ObjectId) -> Option<&'static Extension> {
        let mut extensions = SCRIPTS.iter().filter_map(|script| Extension::by_name(script.extension));
        extensions.find(|extension| self.script_members(extension).any(|member| member == object))
    }

    /// Returns the member table or sequence of this name.
    pub fn script_relation(&self, extension: &Extension, name: &str) -> Option<&Relation> {
        self.script_members(extension).find_map(|member| match member {
            ObjectId::Relation(oid) => self.relation(oid).filter(|relation| relation.name().1 == name),
            _ => None,
        })
    }

    /// Returns the member relations whose contents a dump includes, each with the WHERE clause that selects them.
    pub fn dumped_relations(&self, extension: &Extension) -> Vec<(u32, String)> {
        let dumped = extension.script().into_iter().flat_map(|script| script.dumped);
        dumped
            .filter_map(|(name, condition)| {
                let oid = self.script_relation(extension, name)?.oid();
                let owner = self.owner_of(ObjectAddress::Relation(oid, 0));
                let schema = crate::quote_if_needed(self.namespace_name(self.extension_schema(extension)?)?);
                Some((
                    oid,
                    condition.replace("@extowner@", &owner.to_string()).replace("@extschema@", &schema),
                ))
            })
            .collect()
    }

    /// Iterates over the objects of the kinds that can be members of an extension.
    pub fn possible_script_members(&self) -> impl Iterator<Item = ObjectId> {
        let relations = self.relations().filter(|relation| !matches!(relation, Relation::Index(_)));
        self.namespaces()
            .map(|(_, oid)| ObjectId::Schema(oid))
            .chain(relations.map(|relation| ObjectId::Relation(relation.oid())))
            .chain(self.types().map(|info| ObjectId::Type(info.oid)))
            .chain(self.routines().map(|routine| ObjectId::from_routine(routine)))
            .chain(self.foreign_objects(crate::ForeignKind::Wrapper).map(|wrapper| wrapper.id()))
    }
}

impl Catalog {
    /// Records the objects that an extension's script has created.
    pub async fn set_script_members(
        &self,
        txn: &mut Transaction,
        extension: &Extension,
        members: &[ObjectId],
    ) -> SqlResult<()> {
        let keys = members.iter().map(|member| member.object_key());
        let list: Vec<String> = keys.map(|(class, oid, _)| format!("{class}:{oid}")).collect();
        self.set_property(txn, (extension.oid, 0), Property::ExtensionMembers, &list.join(",")).await
    }

    /// Removes the list of members of a dropped extension.
    pub async fn drop_script_members(&self, txn: &mut Transaction, extension: u32) -> SqlResult<()> {
        self.remove_object_rows(txn, &PROPERTIES, &[extension]).await
    }
}
