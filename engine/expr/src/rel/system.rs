//! The interface through which bound trees and plans refer to a system relation.
//! `sextant_system_views` implements it.

use std::fmt::Debug;
use std::ops::Deref;
use std::sync::Arc;

use sextant_catalog::CatalogSnapshot;
use sextant_values::{Datum, SqlResult, SqlType, like};

use super::RowLocking;
use crate::EvalCx;

/// The identity and columns of a system relation.
#[derive(Debug)]
pub struct SystemHeading {
    pub oid: u32,
    pub name: &'static str,
    /// The name and type of each column.
    pub columns: Vec<(&'static str, SqlType)>,
}

/// A system relation whose rows are computed when it is read.
pub trait SystemSource: Deref<Target = SystemHeading> + Debug + Sync {
    fn key(&self, column: usize) -> Option<&dyn SystemKey>;

    /// Whether the rows come from the context's list of cursors, which the executor must bring up to date.
    fn reads_cursors(&self) -> bool {
        false
    }

    /// Returns the lock that a query takes on each row that it returns. The first column is then the OID of a relation.
    fn locking(&self) -> Option<RowLocking> {
        None
    }

    /// Computes the current rows of the objects `sources`, or of all objects. Columns that are not `wanted`
    /// may have any value.
    fn compute_rows(
        &self,
        view: Arc<CatalogSnapshot>,
        cx: &EvalCx<'_>,
        sources: Option<&[u32]>,
        wanted: &[bool],
    ) -> SqlResult<Vec<Vec<Datum>>>;
}

/// A column by which rows of a system relation can be looked up without building them all.
pub trait SystemKey: Debug + Sync {
    fn column(&self) -> usize;

    /// Returns a second column that narrows the lookup if the query restricts it, such as the schema of a
    /// name or the class of an OID.
    fn scope(&self) -> Option<usize>;

    fn is_name(&self) -> bool;

    /// Estimates the number of rows that are computed for one value.
    fn rows(&self, size: SystemRelationSize, has_scope: bool) -> f64;

    /// Returns the catalog objects whose rows may have `value` in the key column and one of `scope` in the
    /// scope column, or `None` if the key cannot narrow the scan for this value.
    fn find(&self, view: &CatalogSnapshot, value: &KeyValue, scope: Option<&[u32]>) -> Option<Vec<u32>>;
}

/// The estimated number of rows of a system relation, and the number of schemas over which they are spread.
#[derive(Debug, Clone, Copy)]
pub struct SystemRelationSize {
    pub rows: f64,
    pub schemas: f64,
}

/// A name filter. It matches exactly `start` if `is_whole` is set, and otherwise every name that begins with
/// `start`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NamePattern {
    pub start: String,
    pub is_whole: bool,
    /// A LIKE pattern that the names must also match. Drivers pass names as patterns, in which each underscore is a wildcard.
    pub like: Option<String>,
}

impl NamePattern {
    /// Returns the only name that matches, if there is just one.
    pub fn whole(&self) -> Option<&str> {
        self.is_whole.then_some(self.start.as_str())
    }

    pub fn matches(&self, name: &str) -> bool {
        let is_like = |pattern: &String| like(name, pattern, Some('\\'), false).unwrap_or(true);
        if self.is_whole {
            name == self.start
        } else {
            name.starts_with(&self.start) && self.like.as_ref().is_none_or(is_like)
        }
    }
}

/// A value to find by key.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyValue {
    Oid(u32),
    Name(NamePattern),
}
