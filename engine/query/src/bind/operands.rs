//! Identifies operands in a stored definition, and wraps them in explicit calls or casts so that their
//! meaning cannot change.

use sextant_catalog::CatalogSnapshot;
use sextant_catalog::stored_expr::{parse_stored_expression, stored_type_name};
use sextant_parser::ast::{Expr, ExprKind, SourcePosition};
use sextant_parser::{Node, Walk, walk_expression};
use sextant_values::SqlType;

use super::type_key;

/// The source position given to a node that an edit adds or changes. No deparse annotation has this position.
pub(super) const UNNOTED: SourcePosition = SourcePosition(u32::MAX);

/// Identifies a node, or the part of an operator chain that ends with one operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct NodeKey {
    at: u32,
    /// The number of subscripts and field selections that share the position.
    depth: u32,
}

impl NodeKey {
    pub(super) fn of(expr: &Expr) -> NodeKey {
        if let ExprKind::Infix { rest, .. } = &expr.kind
            && let Some(last) = rest.last()
        {
            return NodeKey::at(last.at);
        }
        let (at, depth) = type_key(expr);
        NodeKey { at, depth: depth as u32 }
    }

    /// Returns the key of the literal or operation at a position.
    pub(super) fn at(at: SourcePosition) -> NodeKey {
        NodeKey { at: at.0, depth: 0 }
    }
}

/// Returns the name of a type, without its modifier, as stored text spells it.
pub(super) fn stored_type(view: &CatalogSnapshot, ty: SqlType) -> String {
    match ty.element() {
        _ if SqlType::from_oid(ty.oid).is_some() => format!("pg_catalog.\"{}\"", ty.catalog_name()),
        Some(element) => format!("{}[]", stored_type_name(view.type_oid(element))),
        None => stored_type_name(view.type_oid(ty)),
    }
}

/// Wraps each operand for which `wrapper` returns an expression. In that expression, `$1` stands for the operand. Returns whether the
/// tree has changed.
pub(super) fn wrap_operands(tree: &mut dyn Walk, wrapper: &dyn Fn(NodeKey) -> Option<String>) -> bool {
    let mut is_changed = false;
    let mut visit = |node: Node<'_>| {
        let Node::Expr(expr) = node else { return };
        if let ExprKind::Infix { first, rest } = &mut expr.kind
            && let Some(last) = rest.iter().rposition(|one| wrapper(NodeKey::at(one.at)).is_some())
            && last + 1 < rest.len()
        {
            // The leading operations become a node of their own, which the walk visits next.
            let leading = ExprKind::Infix { first: first.clone(), rest: rest.drain(..=last).collect() };
            **first = Expr { kind: leading, at: UNNOTED };
        } else if let Some(wrapped) = wrapper(NodeKey::of(expr)).and_then(|text| wrapped(&text, expr)) {
            (*expr, is_changed) = (wrapped, true);
        }
    };
    tree.walk(&mut visit, &mut |_| {});
    is_changed
}

/// Substitutes `operand` for `$1` in `wrapper`. The operand's `NodeKey` no longer matches afterwards, so it
/// is not wrapped twice.
fn wrapped(wrapper: &str, operand: &Expr) -> Option<Expr> {
    let mut operand = Expr { at: UNNOTED, ..operand.clone() };
    if let ExprKind::Infix { rest, .. } = &mut operand.kind {
        rest.last_mut()?.at = UNNOTED;
    }
    let (mut wrapper, mut operand) = (parse_stored_expression(wrapper).ok()?, Some(operand));
    walk_expression(&mut wrapper, &mut |node| {
        if let Node::Expr(part) = node {
            part.at = UNNOTED;
        }
    });
    walk_expression(&mut wrapper, &mut |node| {
        if let Node::Expr(part) = node
            && let Some(operand) = operand.take_if(|_| part.kind == ExprKind::Parameter(1))
        {
            *part = operand;
        }
    });
    Some(wrapper)
}
