//! Renames columns and tables in stored expressions.

use sextant_parser::ast::{Expr, ExprKind};
use sextant_parser::{Node, walk_expression};
use sextant_values::SqlResult;

/// A rename to apply to a stored expression.
#[derive(Debug, Clone, Copy)]
pub enum Renaming<'a> {
    /// Renames a column of the expression's table.
    Column { from: &'a str, to: &'a str },
    /// Renames the expression's table.
    Table { from: &'a str, to: &'a str },
    /// Like `Table`, but also rewrites whole-row references to the table as `to.*`. No column may have the
    /// table's old name.
    TableAndRow { from: &'a str, to: &'a str },
}

/// Returns the stored expression with the rename applied.
pub fn rename(text: &str, what: Renaming<'_>) -> SqlResult<String> {
    let mut expr = super::parse_stored_expression(text)?;
    walk_expression(&mut expr, &mut |node| {
        let Node::Expr(Expr { kind, .. }) = node else { return };
        if let Renaming::TableAndRow { from, .. } = what {
            spell_out_whole_row(kind, from);
        }
        let is_star = matches!(kind, ExprKind::Star(_));
        let (ExprKind::Column(names) | ExprKind::Star(names)) = kind else { return };
        // The last part of a column reference is the column name, and the one before it is the table name.
        let parts = names.len() + usize::from(is_star);
        let (place, from, to) = match what {
            Renaming::Column { from, to } => (parts.checked_sub(1).filter(|_| !is_star), from, to),
            Renaming::Table { from, to } | Renaming::TableAndRow { from, to } => {
                (parts.checked_sub(2), from, to)
            }
        };
        if let Some(name) = place.map(|place| &mut names[place]).filter(|name| *name == from) {
            to.clone_into(name);
        }
    });
    Ok(expr.to_string())
}

/// Rewrites the bare name of `table` as `table.*`.
fn spell_out_whole_row(kind: &mut ExprKind, table: &str) {
    let is_whole_row = |kind: &ExprKind| matches!(kind, ExprKind::Column(names) if names[..] == [table]);
    if is_whole_row(kind) {
        *kind = ExprKind::Star(vec![table.to_owned()]);
    } else if let ExprKind::Row { fields, .. } = kind {
        // A row constructor would expand `t.*` into columns, so wrap the reference in COALESCE to keep it one
        // value.
        for field in fields.iter_mut().filter(|field| is_whole_row(&field.kind)) {
            field.kind = ExprKind::Coalesce(vec![field.clone()]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_column_is_renamed() {
        let column = Renaming::Column { from: "a", to: "b c" };
        for (text, wanted) in [
            ("a > 1", "\"b c\" > 1"),
            ("a > 1 AND t.a < 'a'", "\"b c\" > 1 AND t.\"b c\" < 'a'"),
            ("a(a) = \"A\"", "a(\"b c\") = \"A\""),
            ("x::a + a.x", "x::a + a.x"),
        ] {
            assert_eq!(rename(text, column).unwrap(), wanted);
        }
        let table = Renaming::Table { from: "a", to: "z" };
        assert_eq!(rename("a.a + a", table).unwrap(), "z.a + a");
        let with_row = Renaming::TableAndRow { from: "a", to: "z" };
        assert_eq!(rename("f(a, a.*, a.b)", with_row).unwrap(), "f(z.*, z.*, z.b)");
    }
}
