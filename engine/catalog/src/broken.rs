//! Stored definitions that could not be loaded, such as an index whose function is gone.
//!
//! The loader puts a placeholder into the catalog for each of them and records the cause here. The database opens, the statements that
//! need the definition fail with an error that names it, and DDL can drop or replace it.
//!
//! What must hold: no statement computes a result or writes a row from a placeholder, and the stored rows of a broken definition stay as
//! they are until it is dropped or replaced.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_values::{SqlError, SqlResult, sqlstate};

use super::model::{CatalogSnapshot, Change, ForeignKeyInfo, Relation, TableInfo};
use super::partition::PartitionBound;
use crate::quote_if_needed;

/// A stored definition that can fail to load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DefinitionId {
    /// A schema that was dropped although objects were left in it.
    Schema(u32),
    Type(u32),
    Routine(u32),
    /// A column, identified by its table's OID and its zero-based position.
    Column(u32, usize),
    /// The partition key of a table.
    PartitionKey(u32),
    /// The bound of a partition.
    PartitionBound(u32),
    Index(u32),
    /// The query of a view or a materialized view.
    View(u32),
    /// A policy, identified by the OIDs of its table and of the policy.
    Policy(u32, u32),
}

/// The load error of each broken definition.
pub(super) type LoadFailures = BTreeMap<DefinitionId, SqlError>;

/// The report to an operator about a stored definition that could not be loaded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokenDefinition {
    /// The kind and the qualified name of the object: `index public.orders_total`.
    pub object_description: String,
    /// The reason why the definition could not be loaded.
    pub cause: String,
    /// A description of the statements that fail because of the broken definition.
    pub effect: &'static str,
    /// The statement that drops or replaces the definition. The operator fills in the parts in angle brackets.
    pub repair_statement: String,
}

impl BrokenDefinition {
    /// Returns the error for a statement that needs the broken definition.
    fn error(&self) -> SqlError {
        let message =
            format!("the definition of {} cannot be loaded: {}", self.object_description, self.cause);
        SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
            .detail(format!("No rows are lost. {}", self.effect))
            .hint(format!("Repair it with: {}", self.repair_statement))
    }
}

impl TableInfo {
    /// Returns the schema-qualified table name, quoted for SQL.
    pub fn qualified_name(&self) -> String {
        format!("{}.{}", quote_if_needed(&self.schema), quote_if_needed(&self.name))
    }
}

impl CatalogSnapshot {
    /// Returns the schema-qualified name of an object, quoted for SQL.
    pub fn qualified_name(&self, (namespace, name): (u32, &str)) -> String {
        format!(
            "{}.{}",
            quote_if_needed(self.namespace_name(namespace).unwrap_or_default()),
            quote_if_needed(name)
        )
    }

    /// Returns every definition in this database that could not be loaded and still exists.
    #[must_use]
    pub fn broken_definitions(&self) -> Vec<BrokenDefinition> {
        self.load_failures.keys().filter_map(|definition| self.describe_broken(*definition)).collect()
    }

    pub fn is_broken(&self, definition: DefinitionId) -> bool {
        self.load_failures.contains_key(&definition)
    }

    /// Fails with 55000 if the definition could not be loaded.
    pub fn require_loaded(&self, definition: DefinitionId) -> SqlResult<()> {
        self.describe_broken(definition).map_or(Ok(()), |broken| Err(broken.error()))
    }

    /// Fails if a definition that is needed to read the table's rows could not be loaded.
    pub fn require_readable(&self, table: &TableInfo) -> SqlResult<()> {
        let oid = table.oid;
        let columns = DefinitionId::Column(oid, 0)..=DefinitionId::Column(oid, usize::MAX);
        let policies = DefinitionId::Policy(oid, 0)..=DefinitionId::Policy(oid, u32::MAX);
        let mut needed = self.load_failures.range(columns).chain(self.load_failures.range(policies));
        needed.try_for_each(|(definition, _)| self.require_loaded(*definition))
    }

    /// Fails if a definition that is needed to accept a new row of the table could not be loaded.
    pub fn require_writable(&self, table: &TableInfo) -> SqlResult<()> {
        if self.load_failures.is_empty() {
            return Ok(());
        }
        self.require_readable(table)?;
        table.indexes.iter().try_for_each(|index| self.require_loaded(DefinitionId::Index(index.oid)))?;
        table.foreign_keys.iter().try_for_each(|key| self.require_referenced_key_loaded(key))
    }

    /// Fails if a definition that is needed to look up the rows that a foreign key refers to could not be loaded.
    pub fn require_referenced_key_loaded(&self, key: &ForeignKeyInfo) -> SqlResult<()> {
        self.require_loaded(DefinitionId::Index(key.index))
    }

    /// Forgets the failures of definitions that a change has just dropped or replaced.
    pub(super) fn forget_repaired(&mut self, change: &Change) {
        if self.load_failures.is_empty() {
            return;
        }
        let is_replaced = |definition: DefinitionId| match (definition, change) {
            (DefinitionId::Routine(oid), Change::PutRoutine(new)) => new.oid == oid,
            _ => false,
        };
        let mut failures = LoadFailures::clone(&self.load_failures);
        failures.retain(|definition, _| !is_replaced(*definition) && self.has_placeholder(*definition));
        self.load_failures = Arc::new(failures);
    }

    /// Whether the catalog still has the placeholder of a definition.
    fn has_placeholder(&self, definition: DefinitionId) -> bool {
        match definition {
            DefinitionId::View(oid) => {
                self.relation(oid).and_then(Relation::view_definition).is_some_and(|of| of.query().is_err())
            }
            DefinitionId::PartitionBound(oid) => {
                let of = self.table(oid).and_then(|table| table.partition_of.as_ref());
                of.is_some_and(|of| matches!(of.bound, PartitionBound::Unreadable(_)))
            }
            other => self.describe_broken(other).is_some(),
        }
    }

    /// Describes the load failure of a definition, using the current object names.
    fn describe_broken(&self, definition: DefinitionId) -> Option<BrokenDefinition> {
        let cause = self.load_failures.get(&definition)?.message.clone();
        let table_name = |oid: u32| self.table(oid).map(|table| table.qualified_name());
        let (object, effect, repair) = match definition {
            DefinitionId::Schema(oid) => {
                let name = quote_if_needed(self.namespace_name(oid)?);
                let effect = "Its objects can be used under this schema name, and moved with SET SCHEMA.";
                (format!("schema {name}"), effect, format!("DROP SCHEMA {name} CASCADE;"))
            }
            DefinitionId::Type(oid) => {
                let info = self.type_info(oid)?;
                let name = self.qualified_name((info.namespace, &info.name));
                (
                    format!("type {name}"),
                    "Statements that use the type fail.",
                    format!("DROP TYPE {name} CASCADE;"),
                )
            }
            DefinitionId::Routine(oid) => {
                let routine = self.routine(oid)?;
                let name = self.qualified_name((routine.namespace, &routine.name));
                (format!("routine {name}"), "Calls to the routine fail.", format!("DROP ROUTINE {name};"))
            }
            DefinitionId::Column(oid, n) => {
                let column = self.table(oid)?.columns.get(n).filter(|column| !column.dropped)?;
                let (column, table) = (quote_if_needed(&column.name), table_name(oid)?);
                (
                    format!("column {column} of table {table}"),
                    "Statements that read or write the table fail.",
                    format!("ALTER TABLE {table} DROP COLUMN {column};"),
                )
            }
            DefinitionId::PartitionKey(oid) => {
                let table = table_name(oid)?;
                let detach = |part: &Arc<TableInfo>| {
                    format!("ALTER TABLE {table} DETACH PARTITION {}; ", part.qualified_name())
                };
                (
                    format!("the partition key of table {table}"),
                    "Queries read every partition, and INSERT and UPDATE fail.",
                    self.direct_partitions(oid).iter().map(detach).collect::<String>()
                        + &format!("DROP TABLE {table};"),
                )
            }
            DefinitionId::PartitionBound(oid) => {
                let (part, parent) =
                    (table_name(oid)?, table_name(self.table(oid)?.partition_of.as_ref()?.parent)?);
                (
                    format!("the bound of partition {part}"),
                    "Queries read every partition, and rows that may belong to this partition are rejected.",
                    format!("ALTER TABLE {parent} ATTACH PARTITION {part} FOR VALUES <its original bound>;"),
                )
            }
            DefinitionId::Index(oid) => {
                let Relation::Index(index) = self.relation(oid)? else { return None };
                let name = self.qualified_name((index.namespace, &index.name));
                let repair = match index.constraint {
                    true => format!(
                        "ALTER TABLE {} DROP CONSTRAINT {};",
                        table_name(index.table)?,
                        quote_if_needed(&index.name)
                    ),
                    false => format!("DROP INDEX {name};"),
                };
                (
                    format!("index {name}"),
                    "Queries do not use the index, and INSERT and UPDATE of its table fail.",
                    repair,
                )
            }
            DefinitionId::View(oid) => {
                let view = self.relation(oid)?;
                let (word, name) = (view.kind_name(), self.qualified_name(view.name()));
                (
                    format!("{word} {name}"),
                    "The view's query cannot be run.",
                    format!("DROP {} {name};", word.to_uppercase()),
                )
            }
            DefinitionId::Policy(table, oid) => {
                let policy = self.policies_on(table).iter().find(|policy| policy.oid == oid)?;
                let (policy, table) = (quote_if_needed(&policy.name), table_name(table)?);
                (
                    format!("policy {policy} on table {table}"),
                    "Statements that read or write the table fail.",
                    format!("DROP POLICY {policy} ON {table};"),
                )
            }
        };
        Some(BrokenDefinition { object_description: object, cause, effect, repair_statement: repair })
    }
}
