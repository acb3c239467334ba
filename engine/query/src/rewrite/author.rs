//! Marks the parts of a rewritten statement with their author, whose privileges and policies apply to them. An author is given by
//! the relation of its rule, or is `None` for the user.

use sextant_parser::ast::{Expr, ExprKind, Query};
use sextant_parser::build::{column, expr, item, lateral_item, select, target};
use sextant_parser::{Clause, Walk};

use crate::bind::RULE_AUTHOR_PREFIX;

fn alias(author: Option<u32>) -> String {
    format!("{RULE_AUTHOR_PREFIX}{}", author.unwrap_or(0))
}

pub(super) fn query_by(author: Option<u32>, query: Query) -> Query {
    let all = target(expr(ExprKind::Star(Vec::new())), None);
    select(vec![all], vec![item(query, &alias(author), Vec::new())], None)
}

/// Marks an expression if it has a subquery. Any other reads no relation.
pub(super) fn expression_by(author: Option<u32>, mut value: Expr) -> Expr {
    let mut has_subquery = false;
    value.walk(&mut |_| {}, &mut |clause| has_subquery |= matches!(clause, Clause::Query(_)));
    if !has_subquery {
        return value;
    }
    let (alias, inner) =
        (alias(author), select(vec![target(value, Some("value".to_owned()))], Vec::new(), None));
    let result = target(column(&alias, "value"), None);
    expr(ExprKind::Subquery(Box::new(select(vec![result], vec![lateral_item(inner, &alias)], None))))
}
