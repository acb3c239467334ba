//! The lookup keys and estimated sizes of the system relations. A key maps a value of its column to the
//! catalog objects (`super::sources`) whose rows may have that value.
//!
//! Invariant: a key lookup may return extra objects, but never omits a matching one.

mod find;

use sextant_catalog::CatalogSnapshot;
use sextant_expr::rel::{KeyValue, NamePattern, SystemKey, SystemRelationSize};

use self::Reach::{All, OneSchema, Rows, SameName};
use self::find::Finder;
use super::SystemRelation;

/// Estimates assume at least this many relations, so that a plan remains good while a small catalog grows.
const RELATIONS_MIN: usize = 1000;
/// Estimates assume at least this many schemas.
const SCHEMAS_MIN: usize = 30;
/// The assumed number of rows in a relation without keys.
const UNKEYED_ROWS: f64 = 20.0;

/// The OIDs of the catalog objects that a key lookup found, or `None` if the key cannot narrow the scan for
/// this value.
type Found = Option<Vec<u32>>;

#[derive(Debug, Clone, Copy)]
enum Find {
    Oid(fn(&Finder<'_>, u32) -> Found),
    Name(fn(&Finder<'_>, &NamePattern) -> Found),
}

/// The number of rows that one value of a key is assumed to find.
#[derive(Debug, Clone, Copy)]
enum Reach {
    Rows(u8),
    /// The rows of the objects that share a name, of which each schema may have one.
    SameName,
    OneSchema,
    /// All rows, because the key narrows the scan only for a few values.
    All,
}

/// A column by which rows of a system relation can be looked up without building them all.
#[derive(Debug)]
struct Key {
    column: usize,
    scope: Option<usize>,
    reach: Reach,
    find: Find,
}

impl SystemKey for Key {
    fn column(&self) -> usize {
        self.column
    }

    fn scope(&self) -> Option<usize> {
        self.scope
    }

    fn is_name(&self) -> bool {
        matches!(self.find, Find::Name(_))
    }

    fn rows(&self, size: SystemRelationSize, has_scope: bool) -> f64 {
        match self.reach {
            Rows(rows) => f64::from(rows),
            SameName if has_scope => 1.0,
            SameName => (size.schemas / 2.0).min(size.rows / size.schemas / 2.0).max(2.0),
            OneSchema => (size.rows / size.schemas).max(2.0),
            All => size.rows,
        }
    }

    fn find(&self, view: &CatalogSnapshot, value: &KeyValue, scope: Option<&[u32]>) -> Found {
        let finder = Finder { view, scope };
        match (self.find, value) {
            (Find::Oid(find), KeyValue::Oid(oid)) => find(&finder, *oid),
            (Find::Name(find), KeyValue::Name(name)) => find(&finder, name),
            _ => None,
        }
    }
}

/// A key's column name (or `column/scope`), its estimated rows per value, and its search function.
type KeyDefinition = (&'static str, Reach, Find);

const fn oid(column: &'static str, reach: Reach, find: fn(&Finder<'_>, u32) -> Found) -> KeyDefinition {
    (column, reach, Find::Oid(find))
}

const fn name(
    column: &'static str,
    reach: Reach,
    find: fn(&Finder<'_>, &NamePattern) -> Found,
) -> KeyDefinition {
    (column, reach, Find::Name(find))
}

/// Defines a key on a column that holds the OID of the row's source object, so that no search is needed.
const fn source(column: &'static str, rows: u8) -> KeyDefinition {
    oid(column, Rows(rows), |_, oid| Some(vec![oid]))
}

/// Returns the estimated number of rows that a system relation has per relation in the catalog, and its
/// lookup keys.
fn definitions(relation: &str) -> (f64, Vec<KeyDefinition>) {
    match relation {
        "pg_class" => (
            1.0,
            vec![
                source("oid", 1),
                name("relname/relnamespace", SameName, find::classes_named),
                oid("relnamespace", OneSchema, find::classes_in_schema),
                oid("reltype", Rows(1), find::type_definition),
            ],
        ),
        "pg_attribute" => (5.0, vec![source("attrelid", 8)]),
        "pg_attrdef" => (1.0, vec![source("adrelid", 2), oid("oid", Rows(2), find::default_owner)]),
        "pg_index" => (0.5, vec![source("indexrelid", 1), oid("indrelid", Rows(2), find::table_and_indexes)]),
        "pg_constraint" => (
            1.0,
            vec![
                oid("oid", Rows(1), find::constraint_owner),
                oid("conrelid", Rows(3), find::table_and_indexes),
                oid("confrelid", Rows(4), find::referencing_tables),
                oid("conindid", Rows(4), find::index_users),
                oid("contypid", Rows(2), find::type_definition),
                name("conname/connamespace", SameName, find::constraint_owners_named),
                oid("connamespace", OneSchema, find::classes_in_schema),
            ],
        ),
        "pg_sequence" => (0.25, vec![source("seqrelid", 1)]),
        "pg_rewrite" => (0.25, vec![source("ev_class", 1), oid("oid", Rows(1), find::rule_owner)]),
        "pg_namespace" => (0.0, vec![source("oid", 1), name("nspname", Rows(1), find::schemas_named)]),
        "pg_inherits" => (0.25, vec![source("inhrelid", 1), oid("inhparent", Rows(5), find::children)]),
        "pg_partitioned_table" => (0.1, vec![source("partrelid", 1)]),
        "pg_description" | "pg_shdescription" => (0.5, vec![oid("objoid", Rows(2), find::commented_object)]),
        "pg_depend" => (
            5.0,
            vec![
                oid("objid/classid", Rows(15), find::dependent_definitions),
                oid("refobjid/refclassid", Rows(20), find::referring_definitions),
                oid("refclassid", All, find::extension_users),
            ],
        ),
        "pg_type" => (
            1.0,
            vec![
                oid("oid", Rows(1), find::type_definition),
                name("typname/typnamespace", SameName, find::types_named),
                oid("typnamespace", OneSchema, find::types_in_schema),
                oid("typrelid", Rows(2), find::type_definition),
                oid("typelem", Rows(2), find::array_types),
                oid("typarray", Rows(2), find::type_definition),
            ],
        ),
        "pg_enum" => (0.25, vec![source("enumtypid", 5)]),
        "pg_opclass" => (0.1, vec![source("oid", 1)]),
        "pg_collation" => (1.0, vec![source("oid", 1), name("collname", Rows(1), find::collations_named)]),
        "pg_proc" => (
            2.0,
            vec![
                source("oid", 1),
                name("proname", Rows(3), find::routines_named),
                oid("pronamespace", OneSchema, find::routines_in_schema),
            ],
        ),
        "pg_aggregate" => (0.2, vec![source("aggfnoid", 1)]),
        "pg_operator" => (1.0, vec![source("oid", 1)]),
        "pg_cast" => (0.25, vec![oid("castfunc", Rows(1), find::casts_with_function)]),
        "pg_trigger" => (
            0.25,
            vec![
                source("tgrelid", 2),
                oid("oid", Rows(2), find::trigger_owner),
                name("tgname", SameName, find::trigger_owners_named),
            ],
        ),
        "pg_policy" => (0.25, vec![source("polrelid", 2), oid("oid", Rows(2), find::policy_owner)]),
        "pg_authid" => (0.0, vec![source("oid", 1)]),
        "pg_statistic" => (2.0, vec![source("starelid", 8)]),
        "pg_statistic_ext" => (0.1, vec![source("stxrelid", 1)]),
        "pg_stats" => (
            2.0,
            vec![
                name("tablename", SameName, find::relations_named),
                name("schemaname", OneSchema, find::relations_in_schemas_named),
            ],
        ),
        _ if relation.starts_with("pg_stat") && relation.ends_with("_indexes") => (
            0.5,
            vec![
                source("indexrelid", 1),
                oid("relid", Rows(2), find::table_and_indexes),
                name("indexrelname", SameName, find::relations_named),
                name("relname", SameName, find::indexes_of_tables_named),
                name("schemaname", OneSchema, find::relations_in_schemas_named),
            ],
        ),
        _ if relation.starts_with("pg_stat")
            && (relation.ends_with("_tables") || relation.ends_with("_sequences")) =>
        {
            (
                0.25,
                vec![
                    source("relid", 1),
                    name("relname", SameName, find::relations_named),
                    name("schemaname", OneSchema, find::relations_in_schemas_named),
                ],
            )
        }
        _ => (0.0, Vec::new()),
    }
}

/// The keys of a system relation and the basis of its size estimate.
#[derive(Default)]
pub(super) struct Keys {
    keys: Vec<Key>,
    /// The estimated number of rows per relation in the catalog.
    rows_per_relation: f64,
    /// The lower limit of the row estimate.
    least_rows: f64,
}

impl Keys {
    pub(super) fn on(&self, column: usize) -> Option<&dyn SystemKey> {
        Some(self.keys.iter().find(|key| key.column == column)?)
    }

    /// Returns the keys of a relation that can have rows.
    pub(super) fn of(relation: &SystemRelation) -> Keys {
        let position = |column: &str| {
            relation.position(column).expect("a lookup key must name a column of its system relation")
        };
        let key = |(columns, reach, find): KeyDefinition| {
            let (column, scope) =
                columns.split_once('/').map_or((columns, None), |(column, scope)| (column, Some(scope)));
            Key { column: position(column), scope: scope.map(position), reach, find }
        };
        let (rows_per_relation, keys) = definitions(relation.name);
        Keys { keys: keys.into_iter().map(key).collect(), rows_per_relation, least_rows: UNKEYED_ROWS }
    }
}

impl SystemRelation {
    /// Estimates the relation's size from the number of objects in a catalog.
    pub fn size(&self, view: &CatalogSnapshot) -> SystemRelationSize {
        let (relations, schemas) = view.relation_and_schema_counts();
        let schemas = schemas.max(SCHEMAS_MIN) as f64;
        let rows = match self.name {
            "pg_namespace" => schemas,
            _ => self.keys.rows_per_relation * relations.max(RELATIONS_MIN) as f64,
        };
        SystemRelationSize { rows: rows.max(self.keys.least_rows).max(1.0), schemas }
    }
}
