//! Computes what a DROP removes and in which order, by the rules of PostgreSQL's `findDependentObjects`. The search keeps its own
//! stack, because a chain of dependencies can be as long as the catalog.

use std::collections::{BTreeMap, HashSet};

use sextant_values::{SqlError, SqlResult, sqlstate};

use super::graph::Graph;
use super::{Dependency, DependencyKind, ObjectId};
use crate::query_layer::INFORMATION_SCHEMA;
use crate::{CatalogSnapshot, NameResolver, PG_CATALOG, Relation};

/// The ways in which the search reached an object.
#[derive(Debug, Clone, Copy, Default)]
struct Reached {
    /// Whether the object can be dropped without CASCADE: the statement names it, or it is dropped
    /// automatically with another object.
    is_implied: bool,
    /// Whether the search reached this index or constraint through a partition dependency.
    by_partition: bool,
}

#[derive(Debug)]
struct Target {
    reached: Reached,
    /// The object through which the search first reached this one.
    cause: Option<ObjectId>,
    /// For an index or constraint that a partition inherited, the parent table's index or constraint.
    copy_of: Option<ObjectId>,
}

enum Step {
    /// Visits an object that the statement names or that the search reached through a dependency.
    Enter(ObjectId, Reached, Option<ObjectId>),
    /// Schedules an object for deletion, after all its dependents.
    Leave(ObjectId),
}

/// The objects that one DROP removes.
#[derive(Debug, Default)]
pub struct DeletionPlan {
    targets: BTreeMap<ObjectId, Target>,
    order: Vec<ObjectId>,
}

impl DeletionPlan {
    /// Returns the objects, each after those that depend on it. The columns of a dropped relation are left out.
    pub fn objects(&self) -> impl DoubleEndedIterator<Item = ObjectId> {
        self.order
            .iter()
            .copied()
            .filter(|object| *object == object.whole() || !self.contains(object.whole()))
    }

    /// Excludes one object from the deletion. Its dependents are still dropped.
    pub fn exclude(&mut self, object: ObjectId) {
        self.targets.remove(&object);
        self.order.retain(|other| *other != object);
    }

    /// Whether the object is dropped, alone or as a column of a dropped relation.
    pub fn contains(&self, object: ObjectId) -> bool {
        self.targets.contains_key(&object) || self.targets.contains_key(&object.whole())
    }

    /// Returns the objects that only CASCADE may drop, in the order in which messages list them, each with
    /// the object that it depends on.
    pub fn objects_requiring_cascade(&self) -> impl Iterator<Item = (ObjectId, ObjectId)> {
        self.objects().rev().filter_map(|object| {
            let target = self.targets.get(&object).filter(|target| !target.reached.is_implied)?;
            Some((object, target.cause?))
        })
    }
}

struct Search<'a> {
    graph: Graph<'a>,
    named: HashSet<ObjectId>,
    deletion: DeletionPlan,
}

/// An object that cannot be dropped alone, and the object that it is part of.
type Required = (ObjectId, ObjectId);

impl Search<'_> {
    fn run(&mut self, first: Step) -> Result<(), Required> {
        let mut steps = vec![first];
        while let Some(step) = steps.pop() {
            match step {
                Step::Enter(object, reached, cause) => self.enter(object, reached, cause, &mut steps)?,
                Step::Leave(object) => self.deletion.order.push(object),
            }
        }
        Ok(())
    }

    fn enter(
        &mut self,
        object: ObjectId,
        reached: Reached,
        cause: Option<ObjectId>,
        steps: &mut Vec<Step>,
    ) -> Result<(), Required> {
        if let Some(known) = self.deletion.targets.get_mut(&object) {
            known.reached.is_implied |= reached.is_implied;
            known.reached.by_partition |= reached.by_partition;
        }
        if self.deletion.contains(object) {
            return Ok(());
        }
        let edges = self.graph.dependencies(object);
        let referenced = |kind| edges.iter().find(|edge| edge.kind == kind).map(|edge| edge.referenced);
        let copy_of = referenced(DependencyKind::PartitionPrimary);
        let owner = referenced(DependencyKind::Internal).or_else(|| referenced(DependencyKind::Extension));
        if let Some(owner) = owner.filter(|owner| !self.deletion.contains(*owner)) {
            if cause.is_some() {
                // An object that is part of another is dropped through that owning object. It is visited
                // again only to record how it was reached.
                steps.extend([
                    Step::Enter(object, reached, cause),
                    Step::Enter(owner, Reached::default(), cause),
                ]);
            } else if !self.named.contains(&owner) && !self.named.contains(&owner.whole()) {
                return Err((object, copy_of.unwrap_or(owner)));
            }
            return Ok(());
        }
        self.deletion.targets.insert(object, Target { reached, cause, copy_of });
        steps.push(Step::Leave(object));
        // The newest dependent is pushed last, so it is visited first.
        steps.extend(self.graph.dependents(object).into_iter().map(
            |Dependency { dependent, kind, .. }| {
                let by_partition =
                    matches!(kind, DependencyKind::PartitionPrimary | DependencyKind::PartitionSecondary);
                Step::Enter(
                    dependent,
                    Reached { is_implied: kind != DependencyKind::Normal, by_partition },
                    Some(object),
                )
            },
        ));
        Ok(())
    }

    fn find_all(&mut self, catalog: &CatalogSnapshot, named: &[ObjectId]) -> Result<(), Required> {
        for object in named {
            self.run(Step::Enter(*object, Reached { is_implied: true, by_partition: false }, None))?;
        }
        // A view's column cannot be dropped alone, so drop the whole view.
        let mut next = 0;
        while let Some(object) = self.deletion.order.get(next).copied() {
            if let ObjectId::Column(oid, _) = object
                && catalog.relation(oid).and_then(Relation::view_definition).is_some()
            {
                let cause = self.deletion.targets.get(&object).and_then(|target| target.cause);
                self.run(Step::Enter(object.whole(), Reached::default(), cause))?;
            }
            next += 1;
        }
        let mut alone = self.deletion.targets.iter().filter(|(_, target)| !target.reached.by_partition);
        alone.find_map(|(object, target)| Some((*object, target.copy_of?))).map_or(Ok(()), Err)
    }
}

impl CatalogSnapshot {
    /// Finds everything that must be dropped with the named objects. Fails with 2BP01 if one of them cannot be dropped even with
    /// CASCADE, because it is part of another object.
    pub fn plan_deletion(&self, named: &[ObjectId], names: &NameResolver<'_>) -> SqlResult<DeletionPlan> {
        let describe = |object| self.describe_object(object, names).unwrap_or_default();
        let pinned = [ObjectId::Schema(PG_CATALOG), ObjectId::Schema(INFORMATION_SCHEMA.1)];
        if let Some(object) = named.iter().find(|object| pinned.contains(object)) {
            let message =
                format!("cannot drop {} because it is required by the database system", describe(*object));
            return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, message));
        }
        let mut search = Search {
            graph: Graph::new(self),
            named: named.iter().copied().collect(),
            deletion: DeletionPlan::default(),
        };
        search.find_all(self, named).map_err(|(part, owner)| {
            let (part, owner) = (describe(part), describe(owner));
            SqlError::new(
                sqlstate::DEPENDENT_OBJECTS,
                format!("cannot drop {part} because {owner} requires it"),
            )
            .hint(format!("You can drop {owner} instead."))
        })?;
        Ok(search.deletion)
    }
}
