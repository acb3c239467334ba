//! Marks the calls and operators in a syntax tree that was parsed from stored text.
//!
//! Stored text names user-defined routines and operators by OID or in its recorded references, so any other name in it is built
//! in. The binder must not look such a name up along the search path, where a role could shadow it. The mark is part of each
//! node's source position, and therefore stays with the node when a rule or a default is spliced into another statement.

use std::collections::{HashMap, VecDeque};

use sextant_parser::ast::{ExprKind, SourcePosition, Statement};
use sextant_parser::{Node, walk_statement};

use crate::Extension;

/// The bit of a source position that marks a node of stored text. No statement is long enough to reach it.
const STORED: u32 = 1 << 31;

/// Whether the call or operator at this position comes from stored text.
pub fn is_from_stored_text(at: SourcePosition) -> bool {
    at.0 & STORED != 0
}

/// Calls `visit` with the name and position of each function, operator or extension type that the node names.
fn for_each_name(node: Node<'_>, mut visit: impl FnMut(&str, &mut SourcePosition)) {
    let expr = match node {
        Node::Expr(expr) => expr,
        Node::Type(ty) if let Some(extension) = Extension::providing_type_name(ty.name.name()) => {
            return visit(extension.name, &mut ty.name.at);
        }
        Node::Type(ty) if let Some((_, own)) = Extension::installable_type(ty.name.name()) => {
            return visit(own.catalog_name(), &mut ty.name.at);
        }
        _ => return,
    };
    match &mut expr.kind {
        ExprKind::Call(call) => visit(call.name.parts.last().map_or("", String::as_str), &mut call.name.at),
        ExprKind::Infix { rest, .. } => rest.iter_mut().for_each(|one| visit(&one.op.symbol, &mut one.at)),
        ExprKind::Unary { op, .. } => visit(&op.symbol, &mut expr.at),
        // These constructs use an operator without naming it.
        ExprKind::InList { .. }
        | ExprKind::InQuery { .. }
        | ExprKind::Quantified(_)
        | ExprKind::Between { .. }
        | ExprKind::IsDistinct { .. }
        | ExprKind::NullIf(..)
        | ExprKind::Case { operand: Some(_), .. } => visit("", &mut expr.at),
        _ => {}
    }
}

/// Marks a node as coming from stored text, if it is a call, an operator or the type of an extension.
pub fn mark_as_stored(node: Node<'_>) {
    for_each_name(node, |_, at| at.0 |= STORED);
}

/// Copies the marks of a statement to `reparsed`, which was parsed from its printed text.
pub fn copy_stored_marks(original: &Statement, reparsed: &mut Statement) {
    let mut marks: HashMap<String, VecDeque<u32>> = HashMap::new();
    walk_statement(&mut original.clone(), &mut |node| {
        for_each_name(node, |name, at| marks.entry(name.to_owned()).or_default().push_back(at.0 & STORED));
    });
    walk_statement(reparsed, &mut |node| {
        for_each_name(node, |name, at| {
            at.0 |= marks.get_mut(name).and_then(VecDeque::pop_front).unwrap_or(0)
        });
    });
}
