//! A mutable visitor over the expressions, type names and relation names in a syntax tree.

mod expr;
mod query;
mod write;

use crate::ast::{Expr, FromItem, ObjectName, Query, Statement, TypeName};

/// A node passed to the visitor, which may modify it.
#[derive(Debug)]
pub enum Node<'a> {
    /// An expression. Its children are visited afterwards, so they reflect any changes made to it.
    Expr(&'a mut Expr),
    /// The name of a type.
    Type(&'a mut TypeName),
    /// The name of a table, view or CTE that is read or written.
    Relation(&'a mut ObjectName),
}

/// A query or FROM item. It is passed to the visitor, which may modify it, before the [`Node`]s inside it.
#[derive(Debug)]
#[non_exhaustive]
pub enum Clause<'a> {
    /// A query at any level.
    Query(&'a mut Query),
    /// An item of FROM, or an input of a join.
    FromItem(&'a mut FromItem),
}

/// The callbacks of one walk.
struct Visit<'v> {
    node: &'v mut dyn FnMut(Node<'_>),
    clause: &'v mut dyn FnMut(Clause<'_>),
}

/// A syntax tree that a visitor can traverse.
pub trait Walk {
    /// Visits all nodes and clauses, including those in subqueries.
    fn walk(&mut self, node: &mut dyn FnMut(Node<'_>), clause: &mut dyn FnMut(Clause<'_>));
}

impl Walk for Expr {
    fn walk(&mut self, node: &mut dyn FnMut(Node<'_>), clause: &mut dyn FnMut(Clause<'_>)) {
        expr::expression(self, &mut Visit { node, clause });
    }
}

impl Walk for Query {
    fn walk(&mut self, node: &mut dyn FnMut(Node<'_>), clause: &mut dyn FnMut(Clause<'_>)) {
        query::query(self, &mut Visit { node, clause });
    }
}

impl Walk for Statement {
    fn walk(&mut self, node: &mut dyn FnMut(Node<'_>), clause: &mut dyn FnMut(Clause<'_>)) {
        write::statement(self, &mut Visit { node, clause });
    }
}

/// Visits an expression and all nodes in it, including those in subqueries.
///
/// ```
/// use sextant_parser::ast::ExprKind;
/// use sextant_parser::{Node, parse_expression, walk_expression};
///
/// let mut expr = parse_expression("a + f(b)")?;
/// walk_expression(&mut expr, &mut |node| {
///     if let Node::Expr(expr) = node
///         && let ExprKind::Column(names) = &mut expr.kind
///     {
///         names.insert(0, "t".to_owned());
///     }
/// });
/// assert_eq!(expr.to_string(), "t.a + f(t.b)");
/// # Ok::<(), sextant_parser::SyntaxError>(())
/// ```
pub fn walk_expression(expr: &mut Expr, visit: &mut dyn FnMut(Node<'_>)) {
    expr.walk(visit, &mut |_| {});
}

/// Visits all nodes in a query.
pub fn walk_query(query: &mut Query, visit: &mut dyn FnMut(Node<'_>)) {
    query.walk(visit, &mut |_| {});
}

/// Visits all nodes in a query, INSERT, UPDATE, DELETE or MERGE. Other statements are ignored.
pub fn walk_statement(statement: &mut Statement, visit: &mut dyn FnMut(Node<'_>)) {
    statement.walk(visit, &mut |_| {});
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ast::{ExprKind, Literal};

    #[test]
    fn a_walk_comes_to_every_place_of_a_query() {
        let mut expected = 0;
        let mut number = || {
            expected += 1;
            expected
        };
        let text = "WITH w AS (INSERT INTO r (c[#]) VALUES (#) ON CONFLICT ((#)) WHERE # DO UPDATE SET c = # WHERE # RETURNING #),
             u AS (UPDATE r SET (c, d) = (#, #) FROM r WHERE # RETURNING #), d AS (DELETE FROM r USING r WHERE #)
             SELECT DISTINCT ON (#) -(#)::r(#), # + #, # AND # OR NOT #, # IS NULL, # IS TRUE, # IS DISTINCT FROM #, # IN (#, #),
             # IN (SELECT #), # = ANY (#), # = ALL (SELECT #), # BETWEEN # AND #, # LIKE # ESCAPE #, CASE # WHEN # THEN # ELSE # END,
             f(#, a => # ORDER BY #) FILTER (WHERE #) OVER (PARTITION BY # ORDER BY # ROWS # PRECEDING),
             f(#) WITHIN GROUP (ORDER BY #), COALESCE(#), NULLIF(#, #), GREATEST(#), LEAST(#), GROUPING(#), ROW(#), ARRAY[#],
             ARRAY(SELECT #), EXISTS (SELECT #), (SELECT #), (c)[#][#:#], (ROW(#)).a, (ROW(#)).*, # COLLATE \"C\",
             XMLELEMENT(NAME e, XMLATTRIBUTES(# AS a), #), XMLFOREST(# AS a), XMLROOT(#, VERSION #), XMLPARSE(CONTENT #),
             XMLPI(NAME a, #), XMLCONCAT(#), XMLSERIALIZE(CONTENT # AS r)
             FROM r TABLESAMPLE s (#) REPEATABLE (#), f(#) AS (a r), (SELECT #) q, r JOIN r ON #,
             XMLTABLE(XMLNAMESPACES(# AS n), # PASSING # COLUMNS a r PATH # DEFAULT #) x
             WHERE # GROUP BY #, ROLLUP (#), CUBE (#), GROUPING SETS (#) HAVING # WINDOW v AS (ORDER BY #)
             ORDER BY # LIMIT # OFFSET #";
        let text: Vec<String> = text
            .split('#')
            .enumerate()
            .map(|(n, part)| if n == 0 { part.to_owned() } else { format!("{}{part}", number()) })
            .collect();
        let mut query = crate::parse_query(&text.concat()).unwrap();
        let (mut numbers, mut relations, mut types) = (Vec::new(), 0, 0);
        walk_query(&mut query, &mut |node| match node {
            Node::Expr(Expr { kind: ExprKind::Literal(Literal::Integer(n)), .. }) => numbers.push(*n),
            Node::Expr(_) => {}
            Node::Type(ty) => types += i32::from(ty.name.name() == "r"),
            Node::Relation(name) => relations += i32::from(name.name() == "r"),
        });
        numbers.sort_unstable();
        assert_eq!(numbers, (1..=expected).collect::<Vec<i32>>());
        assert_eq!((relations, types), (8, 4));
    }
}
