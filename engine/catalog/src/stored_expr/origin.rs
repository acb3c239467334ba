//! Marks the calls and operators in a syntax tree that was parsed from stored text.
//!
//! Stored text names user-defined routines and operators by OID or in its recorded references, so any other name in it is built
//! in. The binder must not look such a name up along the search path, where a role could shadow it. The mark is part of each
//! node's source position, and therefore stays with the node when a rule or a default is spliced into another statement.

use sextant_parser::Node;
use sextant_parser::ast::{ExprKind, SourcePosition};

/// The bit of a source position that marks a node of stored text. No statement is long enough to reach it.
const STORED: u32 = 1 << 31;

/// Whether the call or operator at this position comes from stored text.
pub fn is_stored_position(at: SourcePosition) -> bool {
    at.0 & STORED != 0
}

/// Marks a node as coming from stored text, if it is a call or an operator.
pub fn mark_as_stored(node: Node<'_>) {
    let Node::Expr(expr) = node else { return };
    match &mut expr.kind {
        ExprKind::Call(call) => call.name.at.0 |= STORED,
        ExprKind::Infix { rest, .. } => rest.iter_mut().for_each(|operation| operation.at.0 |= STORED),
        ExprKind::Unary { .. } => expr.at.0 |= STORED,
        _ => {}
    }
}
