//! ALTER CONSTRAINT, and ADD CONSTRAINT ... USING INDEX.

use std::sync::Arc;

use sextant_catalog::{IndexColumn, IndexInfo, TableInfo};
use sextant_parser::ast::{ConstraintTiming, ObjectName, TableConstraint};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::key::KeyOrder;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::create::{several_primary_keys, timing};
use crate::ddl::Ddl;

impl Ddl<'_> {
    /// Executes ALTER CONSTRAINT, which changes the deferrability of a foreign key.
    pub(crate) async fn alter_constraint(
        &mut self,
        name: &ObjectName,
        constraint: &str,
        given: ConstraintTiming,
    ) -> SqlResult<()> {
        let table = self.lock(name, TableLock::AccessExclusive).await?;
        let mut changed = (*table).clone();
        let Some(key) = changed.foreign_keys.iter_mut().find(|key| key.name == constraint) else {
            let (code, what) = match table.has_constraint(constraint) {
                true => (sqlstate::WRONG_OBJECT_TYPE, "is not a foreign key constraint"),
                false => (sqlstate::UNDEFINED_OBJECT, "does not exist"),
            };
            let message = format!("constraint \"{constraint}\" of relation \"{}\" {what}", table.name);
            return Err(SqlError::new(code, message));
        };
        Arc::make_mut(key).timing = timing(given);
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }

    /// Executes ADD CONSTRAINT ... USING INDEX. The existing index becomes a PRIMARY KEY or UNIQUE constraint and takes the
    /// constraint's name.
    pub(crate) async fn add_constraint_using_index(
        &mut self,
        mut table: Arc<TableInfo>,
        constraint: &TableConstraint,
        (index, primary): (&str, bool),
    ) -> SqlResult<()> {
        if table.partitioning.is_some() {
            let message = "ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let Some(own) = table.indexes.iter().find(|known| known.name == index).cloned() else {
            let message = format!("index \"{index}\" does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        };
        let refused = |message: String| Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        let columns = own.plain_columns();
        match () {
            () if own.constraint => {
                let message = format!("index \"{index}\" is already associated with a constraint");
                return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
            }
            () if !own.valid => return refused(format!("index \"{index}\" is not valid")),
            () if !own.unique => return refused(format!("\"{index}\" is not a unique index")),
            () if own.predicate.is_some() => return refused(format!("\"{index}\" is a partial index")),
            () if columns.is_none() => return refused(format!("index \"{index}\" contains expressions")),
            () if primary && table.primary_constraint().is_some() => {
                return Err(several_primary_keys(&table.name));
            }
            () => {}
        }
        let view = self.view();
        let is_special = |(n, part): (usize, &IndexColumn)| {
            let key = view.index_definition_clauses(own.oid).for_key_column(n);
            key.explicit_collation(part).is_some()
                || key.opclass.is_some()
                || part.order != KeyOrder::default()
        };
        if let Some(n) = own.columns.iter().enumerate().position(is_special) {
            let message =
                format!("index \"{index}\" column number {} does not have default sorting behavior", n + 1);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .detail("Cannot create a primary key or unique constraint using such an index."));
        }
        if primary {
            let names: Vec<String> =
                columns.iter().flatten().map(|n| table.columns[*n].name.clone()).collect();
            table = self.set_columns_not_null(table, names.iter().map(String::as_str)).await?;
        }
        let name = constraint.name.clone().unwrap_or_else(|| own.name.clone());
        if name != own.name {
            if self.view().find_relation(own.namespace, &name).is_some() {
                let message = format!("relation \"{name}\" already exists");
                return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
            }
            let message = format!(
                "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"{}\" to \"{name}\"",
                own.name
            );
            self.notices.push(Notice::new(message));
        }
        let mut changed = (*table).clone();
        for known in changed.indexes.iter_mut().filter(|known| known.oid == own.oid) {
            let timing = timing(constraint.timing);
            *known = Arc::new(IndexInfo {
                name: name.clone(),
                constraint: true,
                primary,
                timing,
                ..IndexInfo::clone(known)
            });
        }
        self.db.catalog.alter_table(self.txn, &table, changed).await.map(|_| ())
    }
}
