//! Maps nodes of a syntax tree to the nodes that spell out their meaning, such as `t.*` to the columns of `t`.

use std::collections::HashMap;

use sextant_parser::ast::{Expr, ExprKind};

/// The expansion of each node, by source position. Each entry includes the original node, because several
/// nodes may have one position.
#[derive(Debug, Default)]
pub struct ExprExpansions(HashMap<u32, Vec<(Expr, Vec<Expr>)>>);

impl ExprExpansions {
    /// Records that the node `original` expands to the expressions `by`.
    pub fn insert(&mut self, original: &Expr, by: Vec<Expr>) {
        let known = self.0.entry(original.at.0).or_default();
        known.retain(|(other, _)| other != original);
        known.push((original.clone(), by));
    }

    /// Returns the expressions that the node `original` expands to.
    pub fn get(&self, original: &Expr) -> Option<&[Expr]> {
        self.0.get(&original.at.0)?.iter().find(|(other, _)| other == original).map(|(_, by)| &by[..])
    }

    /// Replaces each `t.*` or `(row).*` in a list with its fields. Returns whether all of them could be
    /// expanded.
    pub fn expand_stars(&self, list: &mut Vec<Expr>) -> bool {
        let is_star = |expr: &Expr| matches!(expr.kind, ExprKind::Star(_) | ExprKind::AllFields(_));
        let expanded = |expr: Expr| match self.get(&expr).filter(|_| is_star(&expr)) {
            Some(fields) => fields.to_vec(),
            None => vec![expr],
        };
        *list = std::mem::take(list).into_iter().flat_map(expanded).collect();
        !list.iter().any(is_star)
    }
}
