//! Renaming columns and tables in the expressions that the catalog keeps.

use sextant_parser::ast::{Expr, ExprKind};
use sextant_parser::{Node, walk_expression};
use sextant_values::SqlResult;

/// What gets another name.
#[derive(Debug, Clone, Copy)]
pub enum Renaming<'a> {
    /// A column of the table that the expression is about.
    Column {
        /// Its name.
        from: &'a str,
        /// Its name to be.
        to: &'a str,
    },
    /// That table.
    Table {
        /// Its name.
        from: &'a str,
        /// Its name to be.
        to: &'a str,
    },
}

/// The expression with the new name.
pub fn rename(text: &str, what: Renaming<'_>) -> SqlResult<String> {
    let mut expr = super::expression(text)?;
    walk_expression(&mut expr, &mut |node| {
        let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node else { return };
        // The column's name is the last one, the table's stands before it.
        let (place, from, to) = match what {
            Renaming::Column { from, to } => (names.len().checked_sub(1), from, to),
            Renaming::Table { from, to } => (names.len().checked_sub(2), from, to),
        };
        if let Some(name) = place.map(|place| &mut names[place]).filter(|name| *name == from) {
            to.clone_into(name);
        }
    });
    Ok(expr.to_string())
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
    }
}
