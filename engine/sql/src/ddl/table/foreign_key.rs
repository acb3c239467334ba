//! FOREIGN KEY constraints: creation and dependency handling.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, ForeignAction, IndexInfo, NewForeignKey, Relation, TableInfo};
use sextant_parser::ast;
use sextant_parser::ast::{ForeignKeyAction, ForeignKeyMatch, References};
use sextant_query::bind::are_key_compatible;
use sextant_tables::txn::TableLock;
use sextant_values::cast::{Context, context};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::check::name_of_constraint;
use super::create::timing;
use crate::ddl::Ddl;

/// The specification of a foreign key to create.
pub(crate) struct ForeignKeySpec<'a> {
    name: Option<String>,
    columns: Vec<String>,
    references: &'a References,
    timing: ast::ConstraintTiming,
}

impl<'a> ForeignKeySpec<'a> {
    pub(crate) fn new(
        name: &Option<String>,
        columns: Vec<String>,
        references: &'a References,
        timing: ast::ConstraintTiming,
    ) -> ForeignKeySpec<'a> {
        ForeignKeySpec { name: name.clone(), columns, references, timing }
    }
}

impl Ddl<'_> {
    /// Adds a foreign key to a locked or new table. If `valid` is set, fails with 23503 when an existing row violates it.
    pub(crate) async fn add_foreign_key(
        &mut self,
        table: Arc<TableInfo>,
        spec: ForeignKeySpec<'_>,
        valid: bool,
    ) -> SqlResult<Arc<TableInfo>> {
        let references = spec.references;
        let parent = match self.find(&references.table)? {
            Some(Relation::Table(parent)) if parent.oid == table.oid => table.clone(),
            // This lock prevents the removal of referenced keys while the rows are validated.
            _ => {
                let lock = TableLock::ShareRowExclusive;
                self.lock_with_check(&references.table, lock, |ddl, parent| {
                    ddl.check_any_references_privilege(parent)
                })
                .await?
            }
        };
        self.lock_with_partitions(parent.oid, TableLock::ShareRowExclusive).await?;
        if parent.materialized.is_some() || parent.is_foreign {
            let message = format!("referenced relation \"{}\" is not a table", parent.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        self.refuse_mixed_foreign_key(&table, &parent)?;
        let columns = columns_of(&table, &spec.columns)?;
        self.refuse_virtual(&table, columns.iter().copied(), "foreign key constraints")?;
        let (index, parent_columns) = match references.periods() {
            (false, false) => referred(&parent, references.column_names())?,
            _ => referred_with_period(&parent, references)?,
        };
        if parent.oid != table.oid {
            self.check_references_privilege(parent.oid, &parent_columns)?;
        }
        if columns.len() != parent_columns.len() {
            let message = "number of referencing and referenced columns for foreign key disagree";
            return Err(SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message));
        }
        let set = columns_set(&table, &columns, &references.on_delete)?;
        // Generated names look like `t_a_b_fkey`.
        let usual = || (spec.columns.join("_"), "fkey");
        let name = name_of_constraint(&table, spec.name, usual)?;
        for (own, other) in columns.iter().zip(&parent_columns) {
            check_foreign_key_types(&name, &table, *own, &parent, *other)?;
        }
        let new = NewForeignKey {
            name,
            columns,
            parent: parent.oid,
            parent_columns,
            index: index.oid,
            on_delete: action(&references.on_delete),
            set_on_delete: set,
            on_update: action(&references.on_update),
            full: references.matching == ForeignKeyMatch::Full,
            timing: timing(spec.timing),
            valid: valid && references.is_enforced(),
        };
        refuse_generated(&table, &new)?;
        let table = self.db.catalog.add_foreign_key(self.txn, &table, new).await?;
        if let Some(key) = table.foreign_keys.last().filter(|_| !references.is_enforced()) {
            self.db.catalog.set_enforced(self.txn, key.oid, false).await?;
        }
        if let Some(key) = table.foreign_keys.last().filter(|key| key.valid) {
            self.validate_foreign_key(&table, key).await?;
        }
        Ok(table)
    }

    /// Fails with 0A000 if a table that is not being truncated has a foreign key to one of `tables`. A subscription leaves out the
    /// tables that it copied after the remote TRUNCATE, so the subscribed tables do not count for it.
    pub(crate) fn refuse_truncate(&mut self, tables: &[u32]) -> SqlResult<()> {
        let view = self.view();
        let subscribed =
            self.ctx.applies_subscription.then(|| view.subscribed_tables(None)).into_iter().flatten();
        let subscribed: Vec<u32> = subscribed.flat_map(|one| view.table_and_descendants(one.table)).collect();
        let (truncated, mut seen) = (BTreeSet::from_iter(tables), BTreeSet::new());
        let is_exempt = |child: u32| {
            truncated.contains(&child)
                || view.table_and_descendants(child).iter().any(|part| subscribed.contains(part))
        };
        for parent in tables {
            let children = new_referencing_tables(&view, *parent, &mut seen);
            if let Some(child) = children.iter().find(|child| !is_exempt(child.oid)) {
                let name = view.table(*parent).map_or("", |table| table.name.as_str());
                let message = "cannot truncate a table referenced in a foreign key constraint";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .detail(format!("Table \"{}\" references \"{name}\".", child.name))
                    .hint(format!(
                        "Truncate table \"{}\" at the same time, or use TRUNCATE ... CASCADE.",
                        child.name
                    )));
            }
        }
        Ok(())
    }
}

/// Returns the tables and partitions that reference a table through keys that are not in `seen`, and adds these keys to it.
pub(super) fn new_referencing_tables(
    view: &CatalogSnapshot,
    table: u32,
    seen: &mut BTreeSet<u32>,
) -> Vec<Arc<TableInfo>> {
    let mut found = Vec::new();
    for (child, _) in view
        .declared_foreign_keys_to(table)
        .into_iter()
        .filter(|(_, key)| view.is_enforced(key.oid) && seen.insert(key.oid))
    {
        let partitions = view.partition_tree(child.oid).into_iter().skip(1);
        found.push(child);
        found.extend(partitions.filter_map(|member| view.table(member.oid).cloned()));
    }
    found
}

fn action(action: &ForeignKeyAction) -> ForeignAction {
    match action {
        ForeignKeyAction::NoAction => ForeignAction::NoAction,
        ForeignKeyAction::Restrict => ForeignAction::Restrict,
        ForeignKeyAction::Cascade => ForeignAction::Cascade,
        ForeignKeyAction::SetNull(_) => ForeignAction::SetNull,
        ForeignKeyAction::SetDefault(_) => ForeignAction::SetDefault,
    }
}

/// Returns the columns listed in ON DELETE SET NULL or SET DEFAULT.
fn columns_set(table: &TableInfo, of_key: &[usize], action: &ForeignKeyAction) -> SqlResult<Vec<usize>> {
    let (ForeignKeyAction::SetNull(names) | ForeignKeyAction::SetDefault(names)) = action else {
        return Ok(Vec::new());
    };
    let set = columns_of(table, names)?;
    match names.iter().zip(&set).find(|(_, n)| !of_key.contains(n)) {
        None => {
            Ok(set.iter().enumerate().filter(|(at, n)| !set[..*at].contains(n)).map(|(_, n)| *n).collect())
        }
        Some((name, _)) => {
            let message =
                format!("column \"{name}\" referenced in ON DELETE SET action must be part of foreign key");
            Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message))
        }
    }
}

fn columns_of(table: &TableInfo, names: &[String]) -> SqlResult<Vec<usize>> {
    let one = |name: &String| {
        table.column_position(name).ok_or_else(|| {
            let message = format!("column \"{name}\" referenced in foreign key constraint does not exist");
            SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
        })
    };
    names.iter().map(one).collect()
}

/// Returns the unique index that a foreign key references, and the referenced columns in the order they were listed.
fn referred(parent: &TableInfo, named: &[String]) -> SqlResult<(Arc<IndexInfo>, Vec<usize>)> {
    if named.is_empty() {
        if parent.primary_constraint().is_some_and(|key| key.temporal_key().is_some()) {
            let message = "foreign key must use PERIOD when referencing a primary key using WITHOUT OVERLAPS";
            return Err(SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message));
        }
        let key = parent.primary_key().filter(|key| key.valid).ok_or_else(|| {
            let message = format!("there is no primary key for referenced table \"{}\"", parent.name);
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })?;
        refuse_deferrable(key, "primary key", parent)?;
        return Ok((key.clone(), key.plain_columns().unwrap_or_default()));
    }
    let columns = columns_of(parent, named)?;
    if columns.iter().enumerate().any(|(n, column)| columns[..n].contains(column)) {
        let message = "foreign key referenced-columns list must not contain duplicates";
        return Err(SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message));
    }
    let fits = |index: &&Arc<IndexInfo>| {
        index.can_be_referenced()
            && index.valid
            && index.columns.len() == columns.len()
            && columns.iter().all(|column| index.has_column(*column))
    };
    let index =
        parent.indexes.iter().filter(fits).min_by_key(|index| index.rank_for_foreign_key()).ok_or_else(
            || {
                let message = format!(
                    "there is no unique constraint matching given keys for referenced table \"{}\"",
                    parent.name
                );
                SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message)
            },
        )?;
    refuse_deferrable(index, "unique constraint", parent)?;
    Ok((index.clone(), columns))
}

/// Like [`referred`], for a foreign key with PERIOD, which references a key WITHOUT OVERLAPS.
fn referred_with_period(
    parent: &TableInfo,
    references: &References,
) -> SqlResult<(Arc<IndexInfo>, Vec<usize>)> {
    let invalid = |message: String| SqlError::new(sqlstate::INVALID_FOREIGN_KEY, message);
    let uses_period = |on: &str, not_on: &str| {
        invalid(format!("foreign key uses PERIOD on the {on} table but not the {not_on} table"))
    };
    for (event, action) in [("UPDATE", &references.on_update), ("DELETE", &references.on_delete)] {
        if *action != ForeignKeyAction::NoAction {
            let message = format!("unsupported ON {event} action for foreign key constraint using PERIOD");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
    }
    let named = columns_of(parent, references.column_names())?;
    let found = match references.periods() {
        (false, _) => return Err(uses_period("referenced", "referencing")),
        _ if named.is_empty() => {
            let key =
                parent.primary_constraint().and_then(|key| Some((key.clone(), key.temporal_key_columns()?)));
            key.ok_or_else(|| uses_period("referencing", "referenced"))?
        }
        (true, false) => return Err(uses_period("referencing", "referenced")),
        (true, true) => {
            let fits = |own: Vec<usize>| {
                own.len() == named.len()
                    && own.last() == named.last()
                    && own.iter().all(|n| named.contains(n))
            };
            let key = parent
                .indexes
                .iter()
                .find(|index| index.temporal_key_columns().is_some_and(fits))
                .ok_or_else(|| {
                    invalid(format!(
                        "there is no unique constraint matching given keys for referenced table \"{}\"",
                        parent.name
                    ))
                })?;
            (key.clone(), named)
        }
    };
    if found.0.timing.is_deferrable() {
        let message =
            format!("cannot use a deferrable unique constraint for referenced table \"{}\"", parent.name);
        return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message));
    }
    Ok(found)
}

/// Rejects a deferrable key as the target of a foreign key, because it may temporarily contain duplicates.
fn refuse_deferrable(index: &IndexInfo, what: &str, parent: &TableInfo) -> SqlResult<()> {
    if index.is_always_unique() {
        return Ok(());
    }
    let message = format!("cannot use a deferrable {what} for referenced table \"{}\"", parent.name);
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message))
}

/// Checks that a referencing column is comparable with the referenced column, either directly or through an implicit cast.
pub(crate) fn check_foreign_key_types(
    name: &str,
    table: &TableInfo,
    own: usize,
    parent: &TableInfo,
    other: usize,
) -> SqlResult<()> {
    let (own, other) = (&table.columns[own], &parent.columns[other]);
    let (a, b) = (own.ty, other.ty);
    if are_key_compatible(a, b) || context(a, b) == Some(Context::Implicit) {
        return Ok(());
    }
    let message = format!("foreign key constraint \"{name}\" cannot be implemented");
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).detail(format!(
        "Key columns \"{}\" and \"{}\" are of incompatible types: {} and {}.",
        own.name,
        other.name,
        own.type_name(),
        other.type_name()
    )))
}

/// Rejects referential actions that would write to a generated column.
fn refuse_generated(table: &TableInfo, new: &NewForeignKey) -> SqlResult<()> {
    use ForeignAction as A;
    if !new.columns.iter().any(|n| table.columns[*n].generated) {
        return Ok(());
    }
    let which = match (new.on_delete, new.on_update) {
        (_, A::SetNull | A::SetDefault | A::Cascade) => "ON UPDATE",
        (A::SetNull | A::SetDefault, _) => "ON DELETE",
        _ => return Ok(()),
    };
    let message = format!("invalid {which} action for foreign key constraint containing generated column");
    Err(SqlError::new(sqlstate::SYNTAX_ERROR, message))
}
