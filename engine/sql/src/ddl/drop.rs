//! The DROP statement: resolves the names, checks ownership, and drops all named objects at once.

use std::sync::Arc;

use sextant_catalog::{
    DependencyTarget, IndexInfo, ObjectAddress, ObjectId, Relation, TableInfo, identifiers,
};
use sextant_parser::ast::{Drop, ObjectKind, ObjectName, ObjectReference, TypeName};
use sextant_tables::txn::TableLock;
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::cascade::DropBehavior;
use super::missing::drop_tag;
use super::view::refuse_system_view;
use super::{Ddl, no_such_type, refuse_system, undefined_schema};

/// The object that a name in DROP refers to, or the "does not exist" error, which IF EXISTS turns into a notice.
pub(crate) type DropTarget = Result<ObjectId, SqlError>;

impl Ddl<'_> {
    /// Executes DROP and returns the command tag.
    pub(super) async fn drop(&mut self, drop: &Drop) -> SqlResult<&'static str> {
        let mut named = Vec::with_capacity(drop.objects.len());
        for object in &drop.objects {
            match self.drop_target(drop, object).await? {
                Ok(found) => named.push(found),
                Err(missing) if matches!(object, ObjectReference::On { .. }) => {
                    self.skip_missing_on(missing, drop.if_exists)?
                }
                Err(missing) => self.skip_or_fail(missing, drop.if_exists)?,
            }
        }
        if drop.kind == ObjectKind::Index {
            self.refuse_shared_partition_indexes(&named)?;
            // Identical indexes on a partitioned table can share one index on a partition. Drop the parent
            // indexes one at a time, so that the shared index is dropped with the last one.
            let catalog = self.view();
            let is_parent = |index: &ObjectId| {
                catalog.is_partitioned(index.base_oid())
                    && catalog.partition_parent(index.base_oid()).is_none()
            };
            for parent in named.iter().copied().filter(is_parent) {
                self.drop_objects(&[parent], DropBehavior::of(drop.cascade)).await?;
            }
            let catalog = self.view();
            named.retain(|index| catalog.relation(index.base_oid()).is_some());
        }
        self.drop_objects(&named, DropBehavior::of(drop.cascade)).await?;
        Ok(drop_tag(drop.kind))
    }

    /// Resolves one name of a DROP statement, and checks that the current role may drop the object.
    pub(super) async fn drop_target(
        &mut self,
        drop: &Drop,
        object: &ObjectReference,
    ) -> SqlResult<DropTarget> {
        use ObjectKind as K;
        use ObjectReference as R;
        let kind = drop.kind;
        // The strongest lock is taken first, because upgrading a lock can deadlock.
        if let R::On { relation, .. } = object
            && let Some(found) = self.find(relation)?
            && self.must_own(ObjectAddress::Relation(found.oid(), 0)).is_ok()
        {
            self.lock_oid(found.oid(), TableLock::AccessExclusive).await?;
        }
        if let (Some(own), R::Name(name)) = (super::text_search::text_search_kind(kind), object)
            && let Some(found) = self.text_search_to_drop(own, name)?
        {
            return Ok(Ok(found));
        }
        match (kind, object) {
            (
                K::Table | K::Index | K::View | K::MaterializedView | K::Sequence | K::ForeignTable,
                R::Name(name),
            ) => self.relation_to_drop(kind, name).await,
            (K::Schema, R::Name(name)) => self.schema_to_drop(name.name()).await,
            (K::Type | K::Domain, R::Type(ty)) => self.type_to_drop(kind, ty).await,
            (K::Function | K::Procedure | K::Aggregate | K::Routine, R::Function(signature)) => {
                self.routine_to_drop(kind, signature)
            }
            (K::Operator, R::Operator(signature)) => self.operator_to_drop(signature),
            (K::Cast, R::Cast(from, to)) => match self.find_cast(from, to)? {
                Some(cast) => {
                    self.must_own(ObjectAddress::Routine(cast.oid)).map(|()| Ok(ObjectId::Cast(cast.oid)))
                }
                None => self.missing(kind, object).map(Err),
            },
            (K::Trigger, R::On { name, relation }) => Ok(self
                .trigger_on(name, relation)
                .await
                .map(|trigger| ObjectId::Trigger(trigger.relation, trigger.oid))),
            (K::Rule, R::On { name, relation }) => Ok(self
                .rule_on(name, relation, TableLock::AccessExclusive)
                .await
                .map(|rule| ObjectId::from_routine(&rule))),
            (K::Policy, R::On { name, relation }) => self.policy_to_drop(name, relation).await,
            (K::EventTrigger, R::Name(name)) => match self.event_trigger(name.name()) {
                Err(error) if error.sqlstate != sqlstate::UNDEFINED_OBJECT => Err(error),
                found => Ok(found.map(|trigger| ObjectId::EventTrigger(trigger.oid))),
            },
            (K::Publication, R::Name(name)) => match self.lock_publication(name.name()).await {
                Err(error) if error.sqlstate != sqlstate::UNDEFINED_OBJECT => Err(error),
                found => Ok(found.map(|publication| ObjectId::Publication(publication.oid))),
            },
            (K::Statistics, R::Name(name)) => match self.statistics_named(name)? {
                Some(one) => {
                    self.must_own(ObjectAddress::Relation(one.table.oid, 0))?;
                    Ok(Ok(ObjectId::Statistics(one.table.oid, one.oid)))
                }
                None => self.missing(kind, object).map(Err),
            },
            (K::Collation, R::Name(name)) => match self.own_collation(name)? {
                Some(collation) => Ok(Ok(ObjectId::Collation(collation.oid))),
                None => self.missing(kind, object).map(Err),
            },
            (_, R::Name(name)) if let Some(own) = super::foreign::foreign_kind(kind) => {
                match self.lock_foreign_object(own, name.name()).await {
                    Err(error) if error.sqlstate != sqlstate::UNDEFINED_OBJECT => Err(error),
                    found => Ok(found.map(|object| object.id())),
                }
            }
            (K::Extension, R::Name(name)) => self.extension_to_drop(name.name(), drop.cascade),
            // This is a text search object that was not found above, or a kind of object that cannot be created.
            _ => self.missing(kind, object).map(Err),
        }
    }

    async fn relation_to_drop(&mut self, kind: ObjectKind, name: &ObjectName) -> SqlResult<DropTarget> {
        loop {
            let Some(found) = self.find(name)? else { return Ok(Err(missing_relation(kind, name))) };
            let locked = match (&found, kind) {
                (Relation::Table(table), kind) if kind == stored_kind(table) => {
                    refuse_system(table)?;
                    table.oid
                }
                (Relation::Index(index), ObjectKind::Index) => {
                    self.view().table(index.table).map_or(Ok(()), |table| refuse_system(table))?;
                    index.table
                }
                (Relation::Sequence(sequence), ObjectKind::Sequence) => sequence.oid,
                (Relation::View(view), ObjectKind::View) => {
                    refuse_system_view(view)?;
                    view.oid
                }
                (other, _) => return Err(wrong_kind(other, kind)),
            };
            let own = ObjectAddress::Relation(found.oid(), 0);
            self.must_own_or_schema(own, found.name().0)?;
            self.lock_parent_of(&found).await?;
            self.lock_oid(locked, TableLock::AccessExclusive).await?;
            // All partitions are locked from the top down before any of their indexes.
            if kind == ObjectKind::Index {
                self.lock_oid(found.oid(), TableLock::AccessExclusive).await?;
                self.lock_with_partitions(locked, TableLock::AccessExclusive).await?;
            }
            // Look the relation up again now that the lock is held.
            if self.find(name)?.is_some_and(|again| again.oid() == found.oid()) {
                self.must_own_or_schema(own, found.name().0)?;
                return Ok(Ok(ObjectId::Relation(found.oid())));
            }
        }
    }

    /// Locks the parent of a partition that is about to be dropped, and the parent's default partition. The parent is locked
    /// before the partition, in the same order as queries use.
    async fn lock_parent_of(&mut self, relation: &Relation) -> SqlResult<()> {
        let Relation::Table(table) = relation else { return Ok(()) };
        let Some(of) = &table.partition_of else { return Ok(()) };
        self.lock_oid(of.parent, TableLock::AccessExclusive).await?;
        self.lock_default_partition(of.parent).await.map(|_| ())
    }

    async fn schema_to_drop(&mut self, name: &str) -> SqlResult<DropTarget> {
        let Some(oid) = self.view().namespace(name) else { return Ok(Err(undefined_schema(name))) };
        self.must_own(ObjectAddress::Schema(oid))?;
        self.lock_to_remove(DependencyTarget::Local(oid)).await?;
        Ok(Ok(ObjectId::Schema(oid)))
    }

    async fn type_to_drop(&mut self, kind: ObjectKind, ty: &TypeName) -> SqlResult<DropTarget> {
        let ask = |ddl: &mut Self, info: &sextant_catalog::TypeInfo| {
            ddl.must_own_or_schema(ObjectAddress::Type(info.oid), info.namespace)
        };
        let Some(info) = self.lock_type(&ty.name, TableLock::AccessExclusive, ask).await? else {
            return Ok(Err(no_such_type(&ty.name)));
        };
        if kind == ObjectKind::Domain && info.domain().is_none() {
            let message = format!("\"{}\" is not a domain", info.name);
            return Err(
                SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).hint("Use DROP TYPE to remove a type.")
            );
        }
        self.must_own_or_schema(ObjectAddress::Type(info.oid), info.namespace)?;
        Ok(Ok(ObjectId::Type(if ty.array_bounds.is_empty() {
            info.oid
        } else {
            info.oid + ARRAY_TYPE_OID_OFFSET
        })))
    }

    /// Rejects dropping a partition's index while an index of the parent table needs it. The dependency graph
    /// misses one such case: release 0.2.0 let identical parent indexes share a single partition index.
    fn refuse_shared_partition_indexes(&mut self, named: &[ObjectId]) -> SqlResult<()> {
        let catalog = self.view();
        for object in named {
            if let Some(Relation::Index(index)) = catalog.relation(object.base_oid())
                && let Some(above) =
                    catalog.parent_index_requiring(index).map(|above| ObjectId::Relation(above.oid))
                && !named.contains(&above)
            {
                let (own, above) = (self.describe(&catalog, *object), self.describe(&catalog, above));
                return Err(SqlError::new(
                    sqlstate::DEPENDENT_OBJECTS,
                    format!("cannot drop {own} because {above} requires it"),
                )
                .hint(format!("You can drop {above} instead.")));
            }
        }
        Ok(())
    }

    /// Resolves the index for DROP INDEX CONCURRENTLY and locks its table against other DDL. Returns `None` if the index is
    /// missing and `if_exists` is set. Fails if anything depends on the index.
    pub(super) async fn index_to_drop(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
    ) -> SqlResult<Option<(Arc<TableInfo>, Arc<IndexInfo>)>> {
        loop {
            let index = match self.find(name)? {
                Some(Relation::Index(index)) => index,
                Some(other) => return Err(wrong_kind(&other, ObjectKind::Index)),
                None => {
                    return self
                        .skip_or_fail(missing_relation(ObjectKind::Index, name), if_exists)
                        .map(|()| None);
                }
            };
            self.must_own_or_schema(ObjectAddress::Relation(index.oid, 0), index.namespace)?;
            self.lock_oid(index.table, TableLock::ShareUpdateExclusive).await?;
            self.lock_oid(index.oid, TableLock::ShareUpdateExclusive).await?;
            // Look the index up again now that the lock is held.
            match self.find(name)? {
                Some(Relation::Index(again)) if again.oid == index.oid => {
                    if self.view().is_partitioned(again.oid) {
                        let message =
                            format!("cannot drop partitioned index \"{}\" concurrently", again.name);
                        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
                    }
                    let Some(table) = self.view().table(again.table).cloned() else { return Ok(None) };
                    refuse_system(&table)?;
                    self.refuse_shared_partition_indexes(&[ObjectId::Relation(again.oid)])?;
                    self.check_droppable(ObjectId::Relation(again.oid))?;
                    return Ok(Some((table, again)));
                }
                _ => {}
            }
        }
    }
}

fn missing_relation(kind: ObjectKind, name: &ObjectName) -> SqlError {
    let code = if matches!(kind, ObjectKind::Index | ObjectKind::ForeignTable) {
        sqlstate::UNDEFINED_OBJECT
    } else {
        sqlstate::UNDEFINED_TABLE
    };
    let (word, shown) = (kind.sql_keywords().to_lowercase(), identifiers::display_name(name));
    SqlError::new(code, format!("{word} \"{shown}\" does not exist"))
}

/// Returns whether a stored relation is a table, a foreign table or a materialized view.
fn stored_kind(table: &TableInfo) -> ObjectKind {
    match table.materialized {
        Some(_) => ObjectKind::MaterializedView,
        None if table.is_foreign => ObjectKind::ForeignTable,
        None => ObjectKind::Table,
    }
}

fn wrong_kind(relation: &Relation, wanted: ObjectKind) -> SqlError {
    let article = if wanted == ObjectKind::Index { "an" } else { "a" };
    let word = wanted.sql_keywords().to_lowercase();
    let message = format!("\"{}\" is not {article} {word}", relation.name().1);
    let hint = match relation {
        Relation::Table(table) if table.materialized.is_some() => {
            "Use DROP MATERIALIZED VIEW to remove a materialized view."
        }
        Relation::Table(table) if table.is_foreign => "Use DROP FOREIGN TABLE to remove a foreign table.",
        Relation::Table(_) => "Use DROP TABLE to remove a table.",
        Relation::Index(_) => "Use DROP INDEX to remove an index.",
        Relation::Sequence(_) => "Use DROP SEQUENCE to remove a sequence.",
        Relation::View(_) => "Use DROP VIEW to remove a view.",
    };
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).hint(hint)
}
