//! Sort keys, which plans and ordered aggregates share.

use sextant_values::SqlType;
use sextant_values::key::KeyOrder;

use super::Expr;

/// One key of a sort.
#[derive(Debug, Clone, PartialEq)]
pub struct SortKey {
    pub expr: Expr,
    pub ty: SqlType,
    pub order: KeyOrder,
}
