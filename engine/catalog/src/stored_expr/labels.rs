//! Finds and renames enum labels that appear as literals in stored expressions.

use sextant_parser::ast::{Expr, ExprKind, Literal, Query};
use sextant_parser::{Node, walk_expression, walk_query};
use sextant_values::{Array, Datum, FormatContext, SqlType, decode_text, to_text};

/// The maximum number of matching literals for an exhaustive search. Each literal may be an enum label or a plain string, and the
/// search tries every combination.
const TRIED_MAX: usize = 8;

/// Returns a node's string, if the node is a string literal.
fn literal<'a>(node: Node<'a>) -> Option<&'a mut String> {
    match node {
        Node::Expr(Expr { kind: ExprKind::Literal(Literal::String(text)), .. }) => Some(text),
        _ => None,
    }
}

/// Returns the literal with the label `from` renamed to `to`, if it is that label or an array that contains it.
fn renamed(literal: &str, from: &str, to: &str) -> Option<String> {
    if literal == from {
        return Some(to.to_owned());
    }
    let (ty, plain) = (SqlType::TEXT_ARRAY, FormatContext::default());
    let Ok(Datum::Array(array)) = decode_text(literal, ty, &plain) else { return None };
    let mut array = Array::clone(&array);
    let mut labels = array.items.iter_mut().filter(|value| value.as_str() == Some(from)).peekable();
    labels.peek()?;
    labels.for_each(|label| *label = Datum::text(to));
    Some(to_text(&Datum::array(array), ty, &plain))
}

fn mentions(node: Node<'_>, label: &str) -> bool {
    literal(node).is_some_and(|text| renamed(text, label, label).is_some())
}

/// Whether a stored expression has a string literal that equals `value` or is an array that contains it.
pub fn has_literal(text: &str, value: &str) -> bool {
    let mut found = false;
    if let Ok(mut expr) = super::parse_stored_expression(text) {
        walk_expression(&mut expr, &mut |node| found |= mentions(node, value));
    }
    found
}

/// Whether a query has a string literal that equals `value` or is an array that contains it.
pub fn query_has_literal(query: &Query, value: &str) -> bool {
    let mut found = false;
    walk_query(&mut query.clone(), &mut |node| found |= mentions(node, value));
    found
}

/// Returns a stored expression with an enum label renamed. A literal that matches `from` may be the label or just a string, so
/// different subsets of the literals are renamed until the callback `same` confirms that the new text has the old meaning.
pub fn rename_enum_label(text: &str, from: &str, to: &str, same: &dyn Fn(&str) -> bool) -> Option<String> {
    let expr = super::parse_stored_expression(text).ok()?;
    // Bit n of `chosen` selects the nth matching literal.
    let written = |chosen: u32| {
        let (mut expr, mut count) = (expr.clone(), 0);
        walk_expression(&mut expr, &mut |node| {
            if let Some(text) = literal(node)
                && let Some(new) = renamed(text, from, to)
            {
                if count < TRIED_MAX && chosen & 1 << count != 0 {
                    *text = new;
                }
                count += 1;
            }
        });
        (expr.to_string(), count)
    };
    let (_, count) = written(0);
    if count > TRIED_MAX {
        return None;
    }
    (0..1 << count).map(|chosen| written(chosen).0).find(|new| same(new))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_literals_that_are_the_label_are_found() {
        let text = "note <> 'ok' AND mood IN ('ok', 'sad')";
        let wanted = "note <> 'ok' AND mood IN ('it''s fine', 'sad')";
        assert!(has_literal(text, "ok") && !has_literal(text, "mood"));
        assert_eq!(rename_enum_label(text, "ok", "it's fine", &|new| new == wanted).as_deref(), Some(wanted));
        assert_eq!(rename_enum_label(text, "ok", "fine", &|_| false), None);
    }
}
