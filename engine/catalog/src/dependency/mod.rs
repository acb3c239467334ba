//! The dependency graph of the catalog's objects, which DROP follows and `pg_depend` shows.
//!
//! | module | purpose |
//! | --- | --- |
//! | `object` | identifies an object, and finds the stored definition that it is part of |
//! | `edges` | lists the dependencies that one stored definition creates |
//! | `expression` | finds the objects that stored SQL text names |
//! | `foreign_data` | lists the dependencies of wrappers, servers, user mappings and extensions from packages |
//! | `index` | finds the definitions that mention an OID |
//! | `graph` | reads the edges around an object in both directions |
//! | `deletion` | computes what a DROP removes, and in which order |
//! | `describe` | names objects for messages, `pg_describe_object` and `pg_identify_object` |
//!
//! Invariant: the edges are derived from the definitions and are never stored, so they cannot disagree with them.

mod deletion;
mod describe;
mod edges;
mod expression;
mod foreign_data;
mod graph;
mod index;

mod object;

pub use deletion::DeletionPlan;
pub use describe::ObjectIdentity;
pub(crate) use index::{DependencyIndex, changed_definition};
pub(crate) use object::attrdef_places;
pub use object::{ObjectId, attrdef_oid};

/// What dropping one end of a dependency means for the other end (`pg_depend.deptype`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyKind {
    /// The referenced object can be dropped only with CASCADE, which drops the dependent one too.
    Normal,
    /// The dependent object is dropped silently with the referenced one, and can also be dropped alone.
    Auto,
    /// The dependent object is part of the referenced one, and is dropped only together with it.
    Internal,
    /// The dependent object is a partition's copy of the referenced index or constraint.
    PartitionPrimary,
    /// The dependent object is a partition's copy of an index or constraint, and the referenced object is
    /// that partition.
    PartitionSecondary,
    /// The dependent object is a member of the referenced extension.
    Extension,
}

impl DependencyKind {
    /// Returns the letter that `pg_depend` shows.
    pub fn deptype(self) -> &'static str {
        match self {
            DependencyKind::Normal => "n",
            DependencyKind::Auto => "a",
            DependencyKind::Internal => "i",
            DependencyKind::PartitionPrimary => "P",
            DependencyKind::PartitionSecondary => "S",
            DependencyKind::Extension => "e",
        }
    }
}

/// An edge of the dependency graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    pub dependent: ObjectId,
    pub referenced: ObjectId,
    pub kind: DependencyKind,
}
