//! Syntax trees of INSERT, UPDATE, DELETE and MERGE.

use super::{
    Alias, Expr, FromItem, ObjectName, Query, RelationName, SourcePosition, Subscript, Target, With,
};

/// The syntax tree of INSERT.
#[derive(Debug, Clone, PartialEq)]
pub struct Insert {
    /// The WITH clause.
    pub with: Option<With>,
    pub table: ObjectName,
    pub alias: Option<String>,
    /// The target columns. An empty list means all columns.
    pub columns: Vec<ColumnTarget>,
    /// OVERRIDING SYSTEM VALUE (true), USER VALUE (false).
    pub overriding_system: Option<bool>,
    /// The query or VALUES list that supplies the rows, or `None` for DEFAULT VALUES.
    pub source: Option<Box<Query>>,
    /// The ON CONFLICT clause.
    pub on_conflict: Option<OnConflict>,
    /// The RETURNING clause.
    pub returning: Vec<Target>,
    pub returning_names: RowVersionNames,
}

/// A target column of INSERT or UPDATE, or an element or field of one.
#[derive(Debug, Clone, PartialEq)]
pub struct ColumnTarget {
    pub name: String,
    /// The subscripts and field selections after the column name, as in `a[1].field`.
    pub path: Vec<IndirectionStep>,
    /// The source position.
    pub at: SourcePosition,
}

/// A subscript or field selection in an assignment target.
#[derive(Debug, Clone, PartialEq)]
pub enum IndirectionStep {
    /// `[1]`
    Subscript(Subscript),
    /// `.field`
    Field(String),
    /// A trailing `.*`. The grammar accepts it, but it is never valid as a target.
    AllFields,
}

/// The syntax tree of ON CONFLICT.
#[derive(Debug, Clone, PartialEq)]
pub struct OnConflict {
    /// The conflict target. `None` matches any conflict.
    pub target: Option<ConflictTarget>,
    /// DO UPDATE; `None` for DO NOTHING.
    pub update: Option<ConflictUpdate>,
    /// The source position of the first token.
    pub at: SourcePosition,
}

/// The conflict target of ON CONFLICT, which selects the arbiter indexes.
#[derive(Debug, Clone, PartialEq)]
pub enum ConflictTarget {
    /// The columns and optional predicate from which a unique index is inferred.
    Columns(Vec<super::IndexColumn>, Option<Expr>),
    /// ON CONSTRAINT.
    Constraint(String),
}

/// The syntax tree of DO UPDATE.
#[derive(Debug, Clone, PartialEq)]
pub struct ConflictUpdate {
    /// The SET clause.
    pub assignments: Vec<Assignment>,
    /// The WHERE clause.
    pub filter: Option<Expr>,
}

/// One assignment in a SET clause.
#[derive(Debug, Clone, PartialEq)]
pub enum Assignment {
    /// `column = value`.
    Column(ColumnTarget, Expr),
    /// `(a, b) = ...` with a row or a subquery on the right.
    Columns(Vec<ColumnTarget>, Expr),
}

/// The syntax tree of UPDATE.
#[derive(Debug, Clone, PartialEq)]
pub struct Update {
    /// The WITH clause.
    pub with: Option<With>,
    pub table: RelationName,
    pub alias: Option<Alias>,
    /// The SET clause.
    pub assignments: Vec<Assignment>,
    /// The FROM clause.
    pub from: Vec<FromItem>,
    /// The WHERE clause.
    pub filter: Option<Expr>,
    /// The RETURNING clause.
    pub returning: Vec<Target>,
    pub returning_names: RowVersionNames,
}

/// The syntax tree of DELETE.
#[derive(Debug, Clone, PartialEq)]
pub struct Delete {
    /// The WITH clause.
    pub with: Option<With>,
    pub table: RelationName,
    pub alias: Option<Alias>,
    /// The USING clause.
    pub using: Vec<FromItem>,
    /// The WHERE clause.
    pub filter: Option<Expr>,
    /// The RETURNING clause.
    pub returning: Vec<Target>,
    pub returning_names: RowVersionNames,
}

/// The syntax tree of MERGE.
#[derive(Debug, Clone, PartialEq)]
pub struct Merge {
    /// The WITH clause.
    pub with: Option<With>,
    /// The target table.
    pub table: RelationName,
    pub alias: Option<Alias>,
    /// The USING clause.
    pub source: FromItem,
    /// The ON clause.
    pub on: Expr,
    /// The WHEN clauses in the order written.
    pub whens: Vec<MergeWhen>,
    /// The RETURNING clause.
    pub returning: Vec<Target>,
    pub returning_names: RowVersionNames,
}

/// The names that `RETURNING WITH (OLD AS o, NEW AS n)` gives to the versions of a row.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RowVersionNames {
    pub old: Option<String>,
    pub new: Option<String>,
}

/// WHEN [NOT] MATCHED [AND condition] THEN action.
#[derive(Debug, Clone, PartialEq)]
pub struct MergeWhen {
    /// True for WHEN MATCHED, false for WHEN NOT MATCHED.
    pub matched: bool,
    /// WHEN NOT MATCHED BY SOURCE, which applies to target rows without a source row.
    pub by_source: bool,
    /// The additional condition after AND.
    pub condition: Option<Expr>,
    pub action: MergeAction,
}

/// The action of a WHEN clause in MERGE.
#[derive(Debug, Clone, PartialEq)]
pub enum MergeAction {
    /// INSERT. `values` is `None` for DEFAULT VALUES.
    Insert {
        /// The target columns. An empty list means all columns.
        columns: Vec<ColumnTarget>,
        /// OVERRIDING SYSTEM VALUE (true), USER VALUE (false).
        overriding_system: Option<bool>,
        /// The VALUES clause.
        values: Option<Vec<Expr>>,
    },
    /// UPDATE SET.
    Update(Vec<Assignment>),
    Delete,
    /// DO NOTHING.
    Nothing,
}
