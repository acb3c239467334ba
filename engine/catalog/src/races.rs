//! Detects conflicts between concurrent DDL statements: which objects a statement's changes depend on or remove, and whether
//! another transaction changed a catalog row. `sextant_sql::ddl` takes the locks and retries a statement that lost a race.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use sextant_tables::table::RowId;
use sextant_tables::txn::{LockWait, RowLock, Transaction};
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::model::{CatalogSnapshot, Change, ColumnInfo, FIRST_USER_OID, Relation, TableInfo};
use super::{Catalog, Overlay, RoutineInfo, TypeInfo, TypeKind, ViewDefinition, stored};
use crate::objects::event_trigger::PG_EVENT_TRIGGER;
use crate::privileges::acl::Acl;
use crate::privileges::ownership::OwnershipChange;
use crate::privileges::role::RoleChange;

const CONCURRENT_DDL: &str = "could not serialize access due to a concurrent change of the catalog";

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
    txn.lock_row_key(table.oid, id.0, RowLock::Update, LockWait::Block).await?;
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
    /// A schema, relation, type, routine or collation of this database. OIDs are unique across these kinds.
    Local(u32),
    /// A role, which all databases share.
    Role(u32),
}

/// The objects that one statement's catalog changes depend on or remove.
#[derive(Default)]
pub struct DdlDependencies {
    /// The pre-existing objects on which the statement created a dependency.
    pub needed: BTreeSet<DependencyTarget>,
    /// The objects that the statement removed.
    pub removed: BTreeSet<DependencyTarget>,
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
            let mut old = References::default();
            match change {
                Change::Put(relation) => {
                    made.insert(relation.oid());
                    before.relation(relation.oid()).into_iter().for_each(|was| old.relation(was));
                }
                Change::PutType(info) => {
                    made.insert(info.oid);
                    before.type_info(info.oid).into_iter().for_each(|was| old.of_type(was));
                }
                Change::PutRoutine(routine) => {
                    before.routine(routine.oid).into_iter().for_each(|was| old.routine(was));
                }
                _ => concerned.removed.extend(removed_by(change, before)),
            }
            let mut references = References::default();
            references.change(change, before);
            new.extend(references.0.difference(&old.0).filter(|oid| !made.contains(*oid)));
        }
        let needed = new.into_iter().filter_map(|oid| before.object(oid).or_else(|| now.object(oid)));
        concerned.needed = needed.filter(|object| !concerned.removed.contains(object)).collect();
        concerned
    }

    /// Returns the table with the current definitions of its columns' user-defined types, if they changed after the statement was
    /// planned. A type can gain labels or attributes without a lock on the table, so a row version that the statement waited for
    /// may use them.
    pub fn with_newest_types(&self, txn: &Transaction, table: &TableInfo) -> Option<Arc<TableInfo>> {
        table.columns.iter().find(|column| column.declared.is_some())?;
        let mut view = self.view(None);
        if let Some(overlay) = txn.attached::<Overlay>() {
            overlay.changes.iter().for_each(|change| Arc::make_mut(&mut view).apply(change));
        }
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

/// The numbers in a definition that may be OIDs of other objects.
#[derive(Default)]
struct References(BTreeSet<u32>);

impl References {
    /// Adds an OID. An array type stands for its element type, and a row type for its relation.
    fn add(&mut self, oid: u32) {
        let oid = oid.checked_sub(ARRAY_TYPE_OID_OFFSET).unwrap_or(oid);
        self.0.insert(oid.checked_sub(ROW_TYPE_OID_OFFSET).unwrap_or(oid));
    }

    fn change(&mut self, change: &Change, view: &CatalogSnapshot) {
        match change {
            Change::Put(relation) => self.relation(relation),
            Change::PutType(info) => self.of_type(info),
            Change::PutRoutine(routine) => self.routine(routine),
            Change::PutTrigger(trigger) => {
                self.add(trigger.routine);
                trigger.condition.iter().for_each(|text| self.text(text));
            }
            Change::PutPolicy(policy) => {
                self.0.extend(&policy.roles);
                policy.conditions().for_each(|condition| self.definition(&condition.definition));
            }
            // Collations, extensions and event triggers are stored in the catalog as comment entries. For collations and
            // extensions, the sub-object number holds the schema's OID.
            Change::Comment((class, oid, part), Some(text)) => {
                self.0.extend([*oid, part.cast_unsigned()]);
                if *class == PG_EVENT_TRIGGER {
                    self.0.extend(text.split(|c: char| !c.is_ascii_digit()).flat_map(str::parse::<u32>));
                }
            }
            Change::Ownership(OwnershipChange::Object((_, oid, _), owner, acl))
                if *owner != 0 || acl.is_some() =>
            {
                self.0.extend([oid, owner]);
                self.acl(acl.as_deref(), view);
            }
            Change::Ownership(OwnershipChange::Default((role, schema, _), Some(acl))) => {
                self.0.extend([role, schema]);
                self.acl(Some(acl), view);
            }
            Change::Role(RoleChange::Grant(membership)) => {
                self.0.extend([membership.role, membership.member])
            }
            _ => {}
        }
    }

    fn acl(&mut self, acl: Option<&Acl>, view: &CatalogSnapshot) {
        let Some(acl) = acl else { return };
        self.0.extend(view.roles().map(|role| role.oid).filter(|role| acl.mentions_role(*role)));
    }

    fn relation(&mut self, relation: &Relation) {
        relation.columns().iter().for_each(|column| self.column(column));
        relation.view_definition().into_iter().for_each(|definition| self.definition(definition));
        match relation {
            // An index is covered by the lock on its table.
            Relation::Index(_) => return,
            Relation::Table(table) => {
                self.add(table.of_type);
                table.expression_texts().for_each(|text| self.text(text));
                let keys = table.partitioning.iter().flat_map(|by| &by.keys);
                keys.filter_map(|key| key.expression()).for_each(|formula| self.text(formula.text()));
            }
            Relation::Sequence(sequence) => self.0.extend(sequence.owner.map(|(table, _)| table)),
            Relation::View(_) => {}
        }
        self.add(relation.name().0);
    }

    fn column(&mut self, column: &ColumnInfo) {
        self.ty(column.ty);
        column.declared.iter().for_each(|declared| self.add(declared.oid));
        column.default.iter().for_each(|text| self.text(text));
    }

    fn ty(&mut self, ty: SqlType) {
        self.add(ty.oid);
        self.0.insert(ty.collation.oid);
    }

    fn of_type(&mut self, info: &TypeInfo) {
        self.add(info.namespace);
        match &info.kind {
            TypeKind::Enum(_) => {}
            TypeKind::Domain(domain) => {
                self.ty(domain.base);
                domain.below.iter().for_each(|below| self.add(below.oid));
                domain.expression_texts().for_each(|text| self.text(text));
            }
            TypeKind::Composite(fields) => fields.iter().for_each(|field| self.column(field)),
        }
    }

    fn routine(&mut self, routine: &RoutineInfo) {
        self.add(routine.namespace);
        let states = routine.aggregate().into_iter().flat_map(|of| of.modes()).map(|steps| steps.state);
        for declared in routine.parameters.iter().map(|one| one.of).chain([routine.result]).chain(states) {
            self.add(declared.oid);
        }
        routine.expression_texts().for_each(|text| self.text(text));
    }

    fn definition(&mut self, definition: &ViewDefinition) {
        definition.references().iter().for_each(|meant| self.add(meant.oid));
    }

    /// Stored SQL names objects as `pg_proc."16400"`, `"pg_class.16400"` and `nextval('16400')`.
    fn text(&mut self, text: &str) {
        for quoted in text.split(['"', '\'']) {
            quoted.trim_start_matches("pg_class.").parse().into_iter().for_each(|oid| self.add(oid));
        }
    }
}
