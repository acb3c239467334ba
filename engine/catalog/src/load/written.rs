//! Loads the objects that a DDL statement has written from their stored rows.
//!
//! While a statement runs, it works on drafts of its objects, from which it writes their rows. At its end the loader replaces the
//! drafts, so later statements use exactly what a replica or a restart loads, and a definition that would not load is rejected.
//! Schemas, comments and the objects that are held as their row have no other form in memory, and need no loading.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use sextant_tables::txn::Transaction;
use sextant_values::{Datum, EnumLabel, SqlError, SqlResult, sqlstate};

use super::owner::RowOwner;
use super::{Loader, build};
use crate::change::catalog_row_key;
use crate::object_tables::legacy;
use crate::objects::database::DatabaseChange;
use crate::objects::{collation, routine_row};
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;
use crate::rows::CatalogRow;
use crate::snapshot::{Change, Overlay};
use crate::system_tables::{self as tables, SystemTable};
use crate::{Catalog, CatalogSnapshot, FIRST_USER_OID, Relation, TableInfo, TypeInfo, TypeKind};

/// A system table, the position of one of its indexes, and values for the leading columns of that index.
type RowRange = (&'static SystemTable, usize, Vec<Datum>);

impl Catalog {
    /// Replaces the objects of the transaction's catalog changes, from index `first` on, with those that their stored rows describe.
    ///
    /// The drafts remain while a definition of the database is broken, or if a row has an overlong name from an earlier build. Only the
    /// whole catalog determines how these are loaded.
    pub async fn reload_changed_objects(&self, txn: &mut Transaction, first: usize) -> SqlResult<()> {
        let drafts = self.view(Some(txn));
        let changes =
            txn.attached::<Overlay>().and_then(|overlay| overlay.changes.get(first..)).unwrap_or_default();
        let owners: BTreeSet<RowOwner> = changes.iter().filter_map(written_object).collect();
        if owners.is_empty() || !drafts.load_failures.is_empty() {
            return Ok(());
        }
        let subjects: HashSet<u32> = changes.iter().map(Change::subject).collect();
        // Another transaction may be changing the clauses of the other indexes.
        let is_clauses = |change: &Change| matches!(change, Change::IndexClauses(..));
        let with_clauses: HashSet<u32> =
            changes.iter().filter(|change| is_clauses(change)).map(Change::subject).collect();
        txn.begin_statement();
        let mut rows = Vec::new();
        for (table, index, key) in
            owners.iter().flat_map(|owner| row_ranges(*owner, &drafts)).collect::<Vec<_>>()
        {
            let (_, found) = self.find_rows(txn, table, index, &key).await?;
            rows.extend(found.into_iter().map(|(_, values)| (table, values)));
        }
        let loader = Loader { applied: Some(RefCell::default()), ..Loader::new(&self.system, rows) };
        let mut loaded = CatalogSnapshot::clone(&drafts);
        let pg_class = self.system_table(&tables::PG_CLASS, txn)?.store.tree.root;
        build(&loader, pg_class, &mut loaded)?;
        if loader.has_long_names.get() {
            return Ok(());
        }
        if let Some(broken) = loaded.broken_definitions().first() {
            // Accept the statement if the table already called a broken function, so that the table can still
            // be altered and its indexes dropped.
            let was_broken = |owner: &RowOwner| matches!(owner, RowOwner::Definition(oid) if drafts.table(*oid).is_some_and(|table| table.calls_broken_routine(&drafts)));
            if owners.iter().any(was_broken) {
                return Ok(());
            }
            let message =
                format!("cannot store the definition of {}: {}", broken.object_description, broken.cause);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .detail("The definition would fail to load after a restart. Nothing was changed."));
        }
        // A table is loaded with all of its indexes, but event triggers must see only those that the statement has changed.
        for change in loader
            .applied
            .unwrap_or_default()
            .take()
            .into_iter()
            .filter(|change| subjects.contains(&change.subject()))
            .filter(|change| !is_clauses(change) || with_clauses.contains(&change.subject()))
        {
            self.change(txn, with_runtime_state(change, &drafts));
        }
        Ok(())
    }

    /// Commits a transaction that changed the catalog as one step of a statement, after loading what it has written.
    pub async fn commit_ddl_step(&self, mut txn: Transaction) -> SqlResult<()> {
        Box::pin(self.reload_changed_objects(&mut txn, 0)).await?;
        txn.commit().await?;
        Ok(())
    }
}

/// Returns the object that a change creates or alters, if the loader builds it.
fn written_object(change: &Change) -> Option<RowOwner> {
    let definition = |oid: u32| (oid >= FIRST_USER_OID).then_some(RowOwner::Definition(oid));
    match change {
        Change::Put(Relation::Index(index)) => definition(index.table),
        Change::Put(_)
        | Change::PutType(_)
        | Change::PutRoutine(_)
        | Change::PutTrigger(_)
        | Change::PutPolicy(_) => definition(change.subject()),
        Change::Role(RoleChange::Put(role)) => Some(RowOwner::Role(role.oid)),
        Change::Role(RoleChange::Grant(one)) => Some(RowOwner::Membership(one.role, one.member)),
        Change::Role(RoleChange::Settings(key, _)) => Some(RowOwner::Settings(*key)),
        Change::Ownership(OwnershipChange::Object(key, ..)) => Some(RowOwner::Privileges(*key)),
        Change::Ownership(OwnershipChange::Default(key, _)) => Some(RowOwner::DefaultPrivileges(*key)),
        Change::Database(DatabaseChange::Put(database)) => Some(RowOwner::Database(database.oid)),
        _ => None,
    }
}

fn by_oids(table: &'static SystemTable, index: usize, oids: &[u32]) -> RowRange {
    (table, index, oids.iter().copied().map(Datum::Oid).collect())
}

/// Returns the location of a row whose table depends on the format of the catalog.
fn location_of(row: CatalogRow, view: &CatalogSnapshot) -> RowRange {
    let row = legacy::place(view, row);
    (row.0, 0, catalog_row_key(&row).1)
}

/// Returns the ranges that hold all rows of an object.
fn row_ranges(owner: RowOwner, view: &CatalogSnapshot) -> Vec<RowRange> {
    vec![match owner {
        RowOwner::Definition(oid) => return definition_ranges(oid, view),
        RowOwner::Schema(_) | RowOwner::Comment(_) | RowOwner::Row(_) => return Vec::new(),
        RowOwner::Role(oid) => by_oids(&tables::PG_AUTHID, 0, &[oid]),
        RowOwner::Membership(role, member) => by_oids(&tables::PG_AUTH_MEMBERS, 0, &[role, member]),
        RowOwner::Settings((database, role)) => by_oids(&tables::PG_DB_ROLE_SETTING, 0, &[database, role]),
        RowOwner::Database(oid) => by_oids(&tables::PG_DATABASE, 0, &[oid]),
        RowOwner::Privileges((class, oid, _))
            if class == tables::PG_DATABASE.oid && view.has_database_list() =>
        {
            by_oids(&tables::PG_DATABASE, 0, &[oid])
        }
        RowOwner::Privileges((class, oid, part)) => {
            (&tables::PG_SHDEPEND, 0, vec![Datum::Oid(oid), Datum::Oid(class), Datum::Int4(part)])
        }
        RowOwner::DefaultPrivileges((role, schema, kind)) => (
            &tables::PG_DEFAULT_ACL,
            0,
            vec![Datum::Oid(role), Datum::Oid(schema), Datum::text(kind.letter())],
        ),
    }]
}

fn definition_ranges(oid: u32, view: &CatalogSnapshot) -> Vec<RowRange> {
    let own = |all: &[&'static SystemTable]| -> Vec<RowRange> {
        all.iter().map(|table| by_oids(table, 0, &[oid])).collect()
    };
    if let Some(routine) = view.routine(oid) {
        return vec![location_of(routine_row::catalog_row(routine), view)];
    }
    let Some(relation) = view.relation(oid) else {
        let mut ranges =
            own(&[&tables::PG_TRIGGER, &tables::PG_POLICY, &tables::PG_TYPE, &tables::PG_ATTRIBUTE]);
        ranges.extend([by_oids(&tables::PG_ENUM, 1, &[oid]), by_oids(&tables::PG_CONSTRAINT, 1, &[0, oid])]);
        return ranges;
    };
    if let Relation::Sequence(_) = relation {
        return own(&[&tables::PG_CLASS, &tables::PG_SEQUENCE]);
    }
    let mut ranges =
        own(&[&tables::PG_CLASS, &tables::PG_ATTRIBUTE, &tables::PG_ATTRDEF, &tables::PG_REWRITE]);
    if let Relation::Table(table) = relation {
        ranges.extend(own(&[&tables::PG_PARTITIONED_TABLE, &tables::PG_INHERITS]));
        ranges.push(by_oids(&tables::PG_CONSTRAINT, 1, &[oid]));
        for index in &table.indexes {
            ranges
                .extend([&tables::PG_CLASS, &tables::PG_INDEX].map(|table| by_oids(table, 0, &[index.oid])));
            ranges.extend(collation::index_collations_row(index).map(|row| location_of(row, view)));
        }
    }
    ranges
}

/// Copies the unstored state from an object's draft to its reloaded definition. For a table, this is its
/// activity counters. For an enum, it is the uncommitted labels and the label list shared with running
/// statements.
pub(crate) fn with_runtime_state(mut change: Change, drafts: &CatalogSnapshot) -> Change {
    match &mut change {
        Change::Put(Relation::Table(table)) => {
            if let Some(draft) = drafts.table(table.oid) {
                *table = Arc::new(TableInfo { activity: draft.activity.clone(), ..TableInfo::clone(table) });
            }
        }
        Change::PutType(info) => {
            if let (TypeKind::Enum(loaded), Some(draft)) =
                (&info.kind, drafts.type_info(info.oid).and_then(|draft| draft.enum_type()))
            {
                let uncommitted: HashSet<u32> =
                    draft.labels().iter().filter(|label| label.fresh).map(|label| label.oid).collect();
                let labels = loaded.labels().iter().map(|label| EnumLabel {
                    fresh: uncommitted.contains(&label.oid),
                    ..EnumLabel::clone(label)
                });
                let of = draft
                    .with_name_and_labels(&TypeInfo::format_name(&info.schema, &info.name), labels.collect());
                *info = Arc::new(TypeInfo { kind: TypeKind::Enum(Arc::new(of)), ..TypeInfo::clone(info) });
            }
        }
        _ => {}
    }
    change
}
