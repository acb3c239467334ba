//! Labels of enum types as literals in the expressions that the catalog keeps.

use sextant_parser::ast::{Expr, ExprKind, Literal, Query};
use sextant_parser::{Node, walk_expression, walk_query};
use sextant_values::{Array, Datum, Formatting, SqlType, decode_text, text_of};

/// Of so many literals each is tried as a label or not.
const TRIED_MAX: usize = 8;

/// The string that a node is.
fn literal<'a>(node: Node<'a>) -> Option<&'a mut String> {
    match node {
        Node::Expr(Expr { kind: ExprKind::Literal(Literal::String(text)), .. }) => Some(text),
        _ => None,
    }
}

/// A literal with another name for a label, if it is that label or an array with it.
fn renamed(literal: &str, from: &str, to: &str) -> Option<String> {
    if literal == from {
        return Some(to.to_owned());
    }
    let (ty, plain) = (SqlType::TEXT_ARRAY, Formatting::default());
    let Ok(Datum::Array(array)) = decode_text(literal, ty, &plain) else { return None };
    let mut array = Array::clone(&array);
    let mut labels = array.items.iter_mut().filter(|value| value.as_str() == Some(from)).peekable();
    labels.peek()?;
    labels.for_each(|label| *label = Datum::text(to));
    Some(text_of(&Datum::array(array), ty, &plain))
}

fn mentions(node: Node<'_>, label: &str) -> bool {
    literal(node).is_some_and(|text| renamed(text, label, label).is_some())
}

/// Whether a text has a string literal that is this value, or an array with it.
pub fn has_literal(text: &str, value: &str) -> bool {
    let mut found = false;
    if let Ok(mut expr) = super::expression(text) {
        walk_expression(&mut expr, &mut |node| found |= mentions(node, value));
    }
    found
}

/// The same of a view's query.
pub fn query_has_literal(query: &Query, value: &str) -> bool {
    let mut found = false;
    walk_query(&mut query.clone(), &mut |node| found |= mentions(node, value));
    found
}

/// The text with another name for a label. Which of its literals are that label and not just the same string is found by
/// trying: `same` says whether a text means what the old one meant.
pub fn relabelled(text: &str, from: &str, to: &str, same: &dyn Fn(&str) -> bool) -> Option<String> {
    let expr = super::expression(text).ok()?;
    // Bit n of `chosen` stands for the literal n of the value.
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
        assert_eq!(relabelled(text, "ok", "it's fine", &|new| new == wanted).as_deref(), Some(wanted));
        assert_eq!(relabelled(text, "ok", "fine", &|_| false), None);
    }
}
