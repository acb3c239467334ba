//! Access paths over inverted (GIN) indexes, which answer conditions on the elements inside a value.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_values::inverted::GinStrategy;

use super::term::{has_all_rows, is_value_of};
use crate::expr::{Comparison, Expr};

/// A scan of an inverted index.
#[derive(Debug)]
pub struct GinIndexAccess {
    pub index: Arc<IndexInfo>,
    /// The row conditions that the index answers, each with its index query. All of them must hold.
    pub conditions: Vec<(Expr, GinIndexQuery)>,
}

/// A query against an inverted index.
#[derive(Debug)]
pub enum GinIndexQuery {
    /// A single test: the index column (0-based), the operator and its argument.
    One(usize, GinStrategy, Expr),
    All(Vec<GinIndexQuery>),
    Any(Vec<GinIndexQuery>),
}

/// Chooses the inverted index that answers the most conditions.
pub(super) fn choose(table: &TableInfo, filters: &[Expr]) -> Option<GinIndexAccess> {
    let mut best: Option<GinIndexAccess> = None;
    for index in table.indexes.iter().filter(|index| index.is_inverted()) {
        if !has_all_rows(index, filters) {
            continue;
        }
        let asked = filters.iter().filter_map(|filter| Some((filter.clone(), index_query(index, filter)?)));
        let asked: Vec<(Expr, GinIndexQuery)> = asked.collect();
        if asked.len() > best.as_ref().map_or(0, |best| best.conditions.len()) {
            best = Some(GinIndexAccess { index: index.clone(), conditions: asked });
        }
    }
    best
}

fn index_query(index: &IndexInfo, filter: &Expr) -> Option<GinIndexQuery> {
    match filter {
        Expr::And(parts) => {
            let parts: Vec<GinIndexQuery> =
                parts.iter().filter_map(|part| index_query(index, part)).collect();
            (!parts.is_empty()).then_some(GinIndexQuery::All(parts))
        }
        Expr::Or(ways) => {
            ways.iter().map(|way| index_query(index, way)).collect::<Option<_>>().map(GinIndexQuery::Any)
        }
        // GIN keys are hashes of bytes, so they cannot serve a nondeterministic collation, under which different bytes may be
        // equal.
        Expr::Call(call) if call.arg_types.iter().any(|ty| !ty.collation.order.is_deterministic()) => None,
        Expr::Call(call) => match &call.args[..] {
            [left, right] => one(index, GinStrategy::from_symbol(call.function.name)?, left, right),
            _ => None,
        },
        Expr::Compare(Comparison::Eq, ty, pair) if ty.is_array() && ty.collation.order.is_deterministic() => {
            one(index, GinStrategy::Equals, &pair.0, &pair.1)
        }
        _ => None,
    }
}

fn one(index: &IndexInfo, question: GinStrategy, left: &Expr, right: &Expr) -> Option<GinIndexQuery> {
    let (of, question, about) = match (left.is_runtime_constant(), right.is_runtime_constant()) {
        (false, true) => (left, question, right),
        (true, false) => (right, question.commutator()?, left),
        _ => return None,
    };
    let helps = |part: &sextant_catalog::IndexColumn| {
        part.class.is_some_and(|class| class.supports(question)) && is_value_of(part, of)
    };
    let column = index.columns.iter().position(helps)?;
    Some(GinIndexQuery::One(column, question, about.clone()))
}
