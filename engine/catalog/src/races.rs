//! Detects conflicts between concurrent DDL statements: which objects a statement's changes depend on or remove, and whether
//! another transaction changed a catalog row. `sextant_sql::ddl` takes the locks and retries a statement that lost a race.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_tables::table::RowId;
use sextant_tables::txn::{LockWait, RowLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::model::{CatalogSnapshot, Change, FIRST_USER_OID, Relation, TableInfo};
use super::{Catalog, EXTENSIONS, Overlay, stored};
use crate::dependency::changed_definition;
use crate::privileges::acl::Acl;
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;

const CONCURRENT_DDL: &str = "could not serialize access due to a concurrent change of the catalog";

/// Returns the error for a session whose role has been dropped, and so cannot own anything.
#[must_use]
pub fn dropped_role(role: u32) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role {role} was concurrently dropped"))
}

/// Returns the 40001 error for a definition that another transaction changed after the statement read it.
pub fn concurrent_ddl_error() -> SqlError {
    SqlError::new(sqlstate::SERIALIZATION_FAILURE, CONCURRENT_DDL)
        .hint("The statement might succeed if retried.")
}

/// Whether an error is [`concurrent_ddl_error`].
pub fn is_concurrent_ddl(error: &SqlError) -> bool {
    error.message == CONCURRENT_DDL
}

/// Locks a catalog row that was read as `row`, and fails with [`concurrent_ddl_error`] if it has changed since. The transaction's
/// snapshot is ignored, because DDL uses the latest catalog at every isolation level.
pub(super) async fn lock_unchanged(
    txn: &mut Transaction,
    table: &TableInfo,
    id: RowId,
    row: &[Datum],
) -> SqlResult<()> {
    txn.lock_row_id(table.oid, id.0, RowLock::Update, LockWait::Block).await?;
    let mut bytes = Vec::new();
    let is_there = table.store.get(&txn.unbounded_snapshot(), id, &mut bytes).await?;
    match is_there && stored::decode(table, id, &bytes, |_| true).await? == row {
        true => Ok(()),
        false => Err(concurrent_ddl_error()),
    }
}

/// A catalog object that other objects can depend on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyTarget {
    /// A schema, relation, type, routine, collation or extension of this database. OIDs are unique across these kinds.
    Local(u32),
    /// A role, which all databases share.
    Role(u32),
}

/// The objects that one statement's catalog changes depend on or remove.
#[derive(Default)]
pub struct DdlDependencies {
    /// The pre-existing objects on which the statement created a dependency.
    pub referenced_objects: BTreeSet<DependencyTarget>,
    /// The objects that the statement removed.
    pub removed_objects: BTreeSet<DependencyTarget>,
}

impl Catalog {
    /// Returns the version of the committed catalog, ignoring any transaction's own changes.
    pub fn committed_version(&self) -> u64 {
        self.state.version.load(Ordering::Acquire)
    }

    /// Returns the number of catalog changes that a transaction has made.
    pub fn change_count(&self, txn: &Transaction) -> usize {
        txn.attached::<Overlay>().map_or(0, |overlay| overlay.changes.len())
    }

    /// Returns the objects that a transaction's catalog changes depend on or remove, considering only the changes at index `first`
    /// and later. `before` is the catalog snapshot that precedes those changes.
    pub fn ddl_dependencies(
        &self,
        txn: &mut Transaction,
        first: usize,
        before: &CatalogSnapshot,
    ) -> DdlDependencies {
        let now = self.view(Some(txn));
        let mut concerned = DdlDependencies::default();
        let changes = txn.attached::<Overlay>().and_then(|overlay| overlay.changes.get(first..));
        let (mut new, mut made) = (BTreeSet::new(), BTreeSet::new());
        for change in changes.unwrap_or_default() {
            concerned.removed_objects.extend(removed_by(change, before));
            // A statement that sets a property of an index has locked the index or its table.
            if !matches!(change, Change::ObjectRow(key, _) if now.stored_index(key.ids[0]).is_some()) {
                new.extend(roles_and_targets(change));
            }
            let Some(definition) = changed_definition(change) else { continue };
            if matches!(change, Change::Put(_) | Change::PutType(_)) {
                made.insert(definition.base_oid());
            }
            let old = before.dependencies.mentioned_by(definition);
            // Treat enum types as new dependencies even if the definition already used them, because it may
            // now use another label.
            let is_enum = |oid: u32| now.type_info(oid).is_some_and(|info| info.enum_type().is_some());
            let is_needed = |oid: &&u32| old.binary_search(oid).is_err() || is_enum(**oid);
            new.extend(now.dependencies.mentioned_by(definition).iter().filter(is_needed));
        }
        new.retain(|oid| !made.contains(oid));
        let needed = new.into_iter().filter_map(|oid| before.object(oid).or_else(|| now.object(oid)));
        concerned.referenced_objects =
            needed.filter(|object| !concerned.removed_objects.contains(object)).collect();
        concerned
    }

    /// Returns the table with the current definitions of its columns' user-defined types, if they changed after the statement was
    /// planned. A type can gain labels or attributes without a lock on the table, so a row version that the statement waited for
    /// may use them.
    pub fn table_with_latest_types(&self, txn: &Transaction, table: &TableInfo) -> Option<Arc<TableInfo>> {
        table.columns.iter().find(|column| column.declared.is_some())?;
        let view = self.snapshot_for(Some(txn));
        let now = view.table(table.oid).filter(|now| !std::ptr::eq(&***now, table))?;
        (now.store.tree == table.store.tree && now.columns.len() == table.columns.len()).then(|| now.clone())
    }
}

impl CatalogSnapshot {
    /// Returns the object with this OID, if it can be dropped. An index is represented by its table, whose lock covers it.
    fn object(&self, oid: u32) -> Option<DependencyTarget> {
        if self.namespace_name(oid).is_some() {
            return Some(DependencyTarget::Local(oid));
        }
        match self.relation(oid) {
            _ if oid < FIRST_USER_OID => None,
            Some(Relation::Index(index)) => Some(DependencyTarget::Local(index.table)),
            _ => [DependencyTarget::Role(oid), DependencyTarget::Local(oid)]
                .into_iter()
                .find(|object| self.contains_object(*object)),
        }
    }

    /// Returns the current name of a schema, if it is no longer `name`.
    pub(super) fn new_schema_name(&self, namespace: u32, name: &str) -> Option<String> {
        let is_renamed = self.namespace(name) != Some(namespace);
        is_renamed.then(|| self.namespace_name(namespace).map(str::to_owned))?
    }

    /// Returns the relation with the current name of its schema, which another transaction may have renamed.
    pub(super) fn with_schema_name(&self, mut relation: Relation) -> Relation {
        match &mut relation {
            Relation::Table(table) => {
                if let Some(name) = self.new_schema_name(table.namespace, &table.schema) {
                    Arc::make_mut(table).schema = name;
                }
            }
            Relation::View(view) => {
                if let Some(name) = self.new_schema_name(view.namespace, &view.schema) {
                    Arc::make_mut(view).schema = name;
                }
            }
            Relation::Index(_) | Relation::Sequence(_) => {}
        }
        relation
    }

    /// Whether an object exists.
    pub fn contains_object(&self, object: DependencyTarget) -> bool {
        match object {
            DependencyTarget::Role(oid) => self.role(oid).is_some(),
            DependencyTarget::Local(oid) => {
                self.relation(oid).is_some()
                    || self.type_info(oid).is_some()
                    || self.routine(oid).is_some()
                    || self.namespace_name(oid).is_some()
                    || self.collation_name(oid).is_some()
                    || self.text_search_object(oid).is_some()
                    || self.any_foreign_object(oid).is_some()
                    || self.installed_extension(oid).is_some()
                    || EXTENSIONS.iter().any(|one| one.oid == oid && self.extension_schema(one).is_some())
            }
        }
    }
}

fn removed_by(change: &Change, before: &CatalogSnapshot) -> Option<DependencyTarget> {
    match change {
        Change::Remove(oid) if matches!(before.relation(*oid), Some(Relation::Index(_))) => None,
        Change::Remove(oid) | Change::RemoveType(oid) | Change::RemoveRoutine(oid) => {
            Some(DependencyTarget::Local(*oid))
        }
        Change::RemoveNamespace(name) => before.namespace(name).map(DependencyTarget::Local),
        Change::Role(RoleChange::Remove(oid)) => Some(DependencyTarget::Role(*oid)),
        _ => None,
    }
}

/// Returns the OIDs that a change depends on but that the dependency graph does not track: roles, and the
/// target of a comment or grant.
fn roles_and_targets(change: &Change) -> Vec<u32> {
    let with_grantees = |own: [u32; 2], acl: Option<&Acl>| {
        let roles = acl.into_iter().flat_map(|acl| &acl.0).flat_map(|item| [item.grantee, item.grantor]);
        own.into_iter().chain(roles).collect()
    };
    match change {
        Change::PutPolicy(policy) => policy.roles.clone(),
        Change::Comment((_, oid, _), Some(_)) => vec![*oid],
        Change::ObjectRow(key, Some(_)) => vec![key.ids[0]],
        Change::Ownership(OwnershipChange::Object((_, oid, _), owner, acl))
            if *owner != 0 || acl.is_some() =>
        {
            with_grantees([*oid, *owner], acl.as_deref())
        }
        Change::Ownership(OwnershipChange::Default((role, schema, _), Some(acl))) => {
            with_grantees([*role, *schema], Some(acl))
        }
        Change::Role(RoleChange::Grant(membership)) => vec![membership.role, membership.member],
        _ => Vec::new(),
    }
}
