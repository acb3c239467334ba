//! Drops objects together with their dependents: finds and locks the dependents, and reports those that
//! require CASCADE.

use std::collections::HashSet;

use sextant_catalog::{CatalogSnapshot, DeletionPlan, NameResolver, ObjectAddress, ObjectId, Relation};
use sextant_session::Notice;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::Ddl;

/// The maximum number of dependent objects that one message lists.
const REPORTED_MAX: usize = 100;

/// What a DROP does with the objects that depend on the named ones.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DropBehavior {
    /// Fails with 2BP01 if there are dependent objects.
    Restrict,
    /// Drops the dependent objects, and lists them in a notice.
    Cascade,
    /// Drops the dependent objects without a notice.
    Quiet,
}

impl DropBehavior {
    pub(crate) fn of(cascade: bool) -> DropBehavior {
        if cascade { DropBehavior::Cascade } else { DropBehavior::Restrict }
    }
}

/// Returns the OID to lock so that no other transaction can create a dependency on `object`. Returns `None`
/// for an object without a lock of its own, such as a constraint.
fn own_lock(object: ObjectId) -> Option<u32> {
    match object {
        ObjectId::Relation(_)
        | ObjectId::Column(..)
        | ObjectId::Schema(_)
        | ObjectId::Extension(_)
        | ObjectId::Foreign(..)
        | ObjectId::Publication(_) => Some(object.base_oid()),
        // The members of extensions are built in, and are covered by the lock on their extension.
        ObjectId::Type(_)
        | ObjectId::Routine(_)
        | ObjectId::Operator(_)
        | ObjectId::Cast(_)
        | ObjectId::TextSearch(..)
        | ObjectId::Collation(_) => {
            Some(object.base_oid()).filter(|oid| *oid >= sextant_catalog::FIRST_USER_OID)
        }
        _ => None,
    }
}

/// Returns the relation or domain that changes when the object is removed, and the lock that the change needs.
fn owner_lock(catalog: &CatalogSnapshot, object: ObjectId) -> Option<(u32, TableLock)> {
    let owner = match object {
        ObjectId::Statistics(table, _) | ObjectId::PublishedTable(table, _) => {
            return Some((table, TableLock::ShareUpdateExclusive));
        }
        ObjectId::Relation(oid) => match catalog.relation(oid)? {
            Relation::Index(index) => index.table,
            Relation::Table(table) => table.partition_of.as_ref()?.parent,
            Relation::Sequence(_) | Relation::View(_) => return None,
        },
        ObjectId::Default(..)
        | ObjectId::Constraint(..)
        | ObjectId::Trigger(..)
        | ObjectId::Policy(..)
        | ObjectId::Rule(..) => object.base_oid(),
        _ => return None,
    };
    Some((owner, TableLock::AccessExclusive))
}

/// Lists the objects that need CASCADE, one line each. Returns the text and the number of objects.
fn list_cascaded(deletion: &DeletionPlan, line: impl Fn(ObjectId, ObjectId) -> String) -> (String, usize) {
    let count = deletion.objects_requiring_cascade().count();
    let mut lines: Vec<String> = deletion
        .objects_requiring_cascade()
        .take(REPORTED_MAX)
        .map(|(object, on)| line(object, on))
        .collect();
    match count - lines.len() {
        0 => {}
        1 => lines.push("and 1 other object".to_owned()),
        more => lines.push(format!("and {more} other objects")),
    }
    (lines.join("\n"), count)
}

impl Ddl<'_> {
    /// Drops objects that the caller has resolved and may drop, and everything that depends on them.
    pub(crate) fn drop_objects<'s>(
        &'s mut self,
        named: &'s [ObjectId],
        behavior: DropBehavior,
    ) -> BoxFuture<'s, SqlResult<()>> {
        // The future is boxed because this function recurses: removing a composite type's field drops the
        // columns of typed tables.
        Box::pin(async move {
            let deletion = self.lock_deletion(named, behavior).await?;
            if behavior == DropBehavior::Cascade {
                self.note_cascade(&deletion);
            }
            self.remove_all(&deletion).await
        })
    }

    /// Drops the dependents of an object, but not the object itself, which the caller removes.
    pub(crate) async fn drop_dependents(
        &mut self,
        object: ObjectId,
        behavior: DropBehavior,
    ) -> SqlResult<()> {
        let mut deletion = self.lock_deletion(&[object], behavior).await?;
        self.note_cascade(&deletion);
        deletion.exclude(object);
        self.remove_all(&deletion).await
    }

    /// Finds and locks everything that is dropped with the named objects, including the users of a cast whose function is dropped.
    async fn lock_deletion(&mut self, named: &[ObjectId], behavior: DropBehavior) -> SqlResult<DeletionPlan> {
        let deletion = self.search_and_lock(named, behavior).await?;
        match self.pin_dropped_casts(&deletion).await? {
            true => self.search_and_lock(named, behavior).await,
            false => Ok(deletion),
        }
    }

    /// Finds and locks the dependents of the named objects. An object can gain dependents until it is locked,
    /// so the search repeats until it finds nothing more to lock.
    async fn search_and_lock(
        &mut self,
        named: &[ObjectId],
        behavior: DropBehavior,
    ) -> SqlResult<DeletionPlan> {
        let mut locked: HashSet<(u32, bool)> = HashSet::new();
        loop {
            let (catalog, held) = (self.view(), locked.len());
            let deletion = catalog.plan_deletion(named, &self.names(&catalog))?;
            let is_refused =
                behavior == DropBehavior::Restrict && deletion.objects_requiring_cascade().next().is_some();
            // Iterate in reverse, to lock each relation before its dependents. Queries lock in the same
            // order.
            for object in deletion.objects().rev() {
                // If RESTRICT will make the DROP fail anyway, do not wait for locks on tables that it would
                // only alter.
                let owner = owner_lock(&catalog, object).filter(|_| !is_refused);
                let own = own_lock(object).map(|oid| (oid, TableLock::AccessExclusive));
                // A row trigger also fires on the partitions of its table, so lock them too.
                let partitions = match object {
                    ObjectId::Trigger(table, oid)
                        if owner.is_some()
                            && catalog.is_partitioned(table)
                            && catalog.trigger(oid).is_some_and(|one| one.each_row) =>
                    {
                        catalog.table_and_descendants(table)
                    }
                    _ => Vec::new(),
                };
                let partitions = partitions.into_iter().map(|oid| (oid, TableLock::AccessExclusive));
                for (oid, lock) in owner.into_iter().chain(partitions).chain(own) {
                    if locked.insert((oid, lock == TableLock::AccessExclusive)) {
                        self.lock_oid(oid, lock).await?;
                    }
                }
                // A new dependent of a sequence pins it instead of locking it.
                if let ObjectId::Relation(oid) = object
                    && matches!(catalog.relation(oid), Some(Relation::Sequence(_)))
                {
                    self.db.catalog.lock_to_drop(self.txn, ObjectAddress::Relation(oid, 0)).await?;
                }
            }
            if locked.len() == held || self.view().version == catalog.version {
                return if is_refused { Err(self.dependents_error(named, &deletion)) } else { Ok(deletion) };
            }
        }
    }

    /// Fails as DROP ... RESTRICT of the object would, but neither locks nor drops anything.
    pub(super) fn check_droppable(&mut self, object: ObjectId) -> SqlResult<()> {
        let catalog = self.view();
        let deletion = catalog.plan_deletion(&[object], &self.names(&catalog))?;
        let is_refused = deletion.objects_requiring_cascade().next().is_some();
        if is_refused { Err(self.dependents_error(&[object], &deletion)) } else { Ok(()) }
    }

    fn names<'c>(&'c self, catalog: &'c CatalogSnapshot) -> NameResolver<'c> {
        NameResolver::new(Some(catalog), &self.ctx.session().search_path)
    }

    /// Describes an object for a message, as in `column a of table t`.
    pub(crate) fn describe(&self, catalog: &CatalogSnapshot, object: ObjectId) -> String {
        catalog
            .describe_object(object, &self.names(catalog))
            .unwrap_or_else(|| format!("object {}", object.object_key().1))
    }

    fn dependents_error(&mut self, named: &[ObjectId], deletion: &DeletionPlan) -> SqlError {
        let catalog = self.view();
        let describe = |object| self.describe(&catalog, object);
        let message = match named {
            [one] => format!("cannot drop {} because other objects depend on it", describe(*one)),
            _ => "cannot drop desired object(s) because other objects depend on them".to_owned(),
        };
        let (detail, _) =
            list_cascaded(deletion, |object, on| format!("{} depends on {}", describe(object), describe(on)));
        SqlError::new(sqlstate::DEPENDENT_OBJECTS, message)
            .detail(detail)
            .hint("Use DROP ... CASCADE to drop the dependent objects too.")
    }

    fn note_cascade(&mut self, deletion: &DeletionPlan) {
        let catalog = self.view();
        match list_cascaded(deletion, |object, _| {
            format!("drop cascades to {}", self.describe(&catalog, object))
        }) {
            (_, 0) => {}
            (line, 1) => self.notices.push(Notice::new(line)),
            (lines, count) => {
                let mut notice = Notice::new(format!("drop cascades to {count} other objects"));
                notice.fields = notice.fields.detail(lines);
                self.notices.push(notice);
            }
        }
    }
}
