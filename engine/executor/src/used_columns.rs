//! Tells a set-returning routine which of its columns the query reads. The routine stores its whole result
//! before the first row is read, so each column that it can omit saves memory and spilling.

use sextant_expr::Expr;

use crate::node::Node;

impl Node {
    /// Hints that the consumer reads the node's rows only through `exprs`.
    pub(super) fn hint_readers<'e>(&mut self, exprs: impl Iterator<Item = &'e Expr>) {
        if self.scans_routine() {
            let mut used = Vec::new();
            exprs.for_each(|expr| expr.collect_columns(&mut used));
            self.hint_used_columns(used);
        }
    }

    fn scans_routine(&self) -> bool {
        match self.bare() {
            Node::Functions(functions) => functions.can_omit_columns(),
            Node::Filter(input, _) => input.scans_routine(),
            Node::Project(projection) => projection.columns.is_some() && projection.input.scans_routine(),
            _ => false,
        }
    }

    /// Hints, before the first batch, that the consumer reads only these columns. The others may be NULL.
    pub(crate) fn hint_used_columns(&mut self, mut used: Vec<usize>) {
        match self.bare_mut() {
            Node::Functions(functions) => functions.hint_used_columns(used),
            Node::Scan(scanner) => scanner.hint_used_columns(used),
            Node::Filter(input, filter) => {
                filter.collect_columns(&mut used);
                input.hint_used_columns(used);
            }
            Node::Project(projection) => {
                let Some(columns) = &projection.columns else { return };
                used.iter_mut().for_each(|n| *n = columns[*n]);
                projection.input.hint_used_columns(used);
            }
            _ => {}
        }
    }
}
