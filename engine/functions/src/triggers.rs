//! The names of the built-in trigger functions, with PostgreSQL's OIDs.

use sextant_catalog::LocalName;
use sextant_parser::ast;

/// A built-in trigger function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SystemTrigger {
    /// `tsvector_update_trigger`: computes a tsvector from other columns, with the text search configuration that its second
    /// argument names.
    TsvectorUpdate,
    /// `tsvector_update_trigger_column`: computes a tsvector with the configuration that is stored in a column.
    TsvectorUpdateColumn,
    /// `suppress_redundant_updates_trigger`: skips updates that change nothing.
    SuppressRedundantUpdates,
}

/// All built-in trigger functions, with their OIDs and names.
pub const ALL: [(SystemTrigger, u32, &str); 3] = [
    (SystemTrigger::SuppressRedundantUpdates, 1291, "suppress_redundant_updates_trigger"),
    (SystemTrigger::TsvectorUpdate, 3752, "tsvector_update_trigger"),
    (SystemTrigger::TsvectorUpdateColumn, 3753, "tsvector_update_trigger_column"),
];

impl SystemTrigger {
    /// Returns the OID of the built-in trigger function with this name. The caller must check the name's database.
    pub fn oid_by_name(name: &ast::ObjectName) -> Option<u32> {
        let name = LocalName::ignoring_database(name);
        let is_systems = matches!(name.schema(), None | Some("pg_catalog"));
        ALL.iter().find(|(.., known)| is_systems && *known == name.name()).map(|(_, oid, _)| *oid)
    }

    pub fn of_oid(oid: u32) -> Option<SystemTrigger> {
        ALL.iter().find(|(_, known, _)| *known == oid).map(|(of, ..)| *of)
    }

    /// Returns the name of the built-in trigger function with this OID.
    pub fn name_by_oid(oid: u32) -> Option<&'static str> {
        ALL.iter().find(|(_, known, _)| *known == oid).map(|(.., name)| *name)
    }
}
