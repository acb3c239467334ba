//! Derives the key conditions of one B-tree index from the conditions on its table.

use std::sync::Arc;

use sextant_catalog::{IndexInfo, TableInfo};
use sextant_expr::Expr;
use sextant_values::key;

use super::index::{Bounds, IndexAccess, KeyValues, VALUES_FEW};
use crate::term::{Term, TermKind, branches};

/// The most combinations of other columns' values beside a list that may be long, and beside each branch of an OR.
const COMBINATIONS_FEW: usize = 16;
/// The most conditions outside an OR that are combined with each of its branches.
const SHARED_TERMS_MAX: usize = 64;

/// Returns the scan that `terms` allow.
pub(super) fn key_conditions(index: &Arc<IndexInfo>, terms: &[Term<'_>]) -> IndexAccess {
    constrain(IndexAccess::whole(index), terms)
}

/// Like [`key_conditions`], but also uses an OR whose branches constrain the index further. Row comparisons such as `(a, b) > (1,
/// 2)` and lists of tuples are bound as such an OR.
pub(super) fn with_alternatives(index: &Arc<IndexInfo>, filters: &[Expr], terms: &[Term<'_>]) -> IndexAccess {
    let mut access = key_conditions(index, terms);
    if access.is_point() || access.many_values().is_some() {
        return access;
    }
    let is_shared = |term: &&Term<'_>| {
        let is_short = match term.kind {
            TermKind::In(list) => list.len() <= COMBINATIONS_FEW,
            TermKind::Compare(..) | TermKind::Null => true,
            _ => false,
        };
        is_short && index.columns.iter().any(|part| term.matches_index_column(part))
    };
    // An equality counts twice, because later columns can follow it.
    let depth =
        |one: &IndexAccess| 2 * one.equality_prefix.len() + usize::from(!one.next_column_ranges.is_empty());
    let alternatives = |filter: &Expr| {
        let branches = branches(filter)?;
        let shared: Vec<&Term<'_>> = terms.iter().filter(is_shared).take(SHARED_TERMS_MAX).collect();
        let of_branch = |conditions: &Vec<&Expr>| {
            let own = conditions.iter().flat_map(|condition| crate::term::terms(condition));
            let one = key_conditions(index, &own.chain(shared.iter().copied().cloned()).collect::<Vec<_>>());
            (depth(&one) > 2 * access.equality_prefix.len() && one.many_values().is_none()).then_some(one)
        };
        let all = branches.iter().map(of_branch).collect::<Option<Vec<IndexAccess>>>()?;
        all.iter().any(|one| depth(one) > depth(&access)).then_some(all)
    };
    access.alternatives = filters.iter().find_map(alternatives).unwrap_or_default();
    access
}

/// Returns a scan that repeats a lookup for each value of the first column, if `terms` constrain only the columns after it. It
/// needs statistics, because its cost depends on the number of those values.
pub(super) fn skip_scan(
    table: &TableInfo,
    index: &Arc<IndexInfo>,
    terms: &[Term<'_>],
) -> Option<IndexAccess> {
    let [first, _, ..] = &index.columns[..] else { return None };
    table.column_statistics(first.column()?)?;
    if !key::can_split(first.ty) || terms.iter().any(|term| term.matches_index_column(first)) {
        return None;
    }
    let access =
        constrain(IndexAccess { equality_prefix: vec![KeyValues::Each], ..IndexAccess::whole(index) }, terms);
    (access.constrained_columns() > 1 && access.many_values().is_none()).then_some(access)
}

/// Adds key conditions for the columns after those that `access` fixes.
fn constrain(mut access: IndexAccess, terms: &[Term<'_>]) -> IndexAccess {
    let index = access.index.clone();
    for part in &index.columns[access.equality_prefix.len()..] {
        let of_column = terms.iter().filter(|term| term.matches_index_column(part));
        let is_list = |term: &&Term<'_>| matches!(term.kind, TermKind::In(_) | TermKind::AnyOf(_));
        let is_subquery = |term: &&Term<'_>| matches!(term.kind, TermKind::InSubquery(_));
        let usable = |term: &Term<'_>| term.key_values().filter(|values| has_room(&access, values));
        let single = of_column.clone().filter(|term| !is_list(term) && !is_subquery(term)).find_map(usable);
        if let Some(values) = single.or_else(|| of_column.clone().filter(is_list).find_map(usable)) {
            access.equality_prefix.push(values);
            continue;
        }
        let mut ranges = bounds(of_column.clone());
        if ranges.iter().all(|bounds| bounds.ends() == 0)
            && let Some(subquery) = of_column.filter(is_subquery).find_map(usable)
        {
            access.equality_prefix.push(subquery);
            break;
        }
        if ranges.len() > 1 && !has_room_for(&access, Some(ranges.len())) {
            ranges.clear();
        }
        access.next_column_ranges = ranges;
        break;
    }
    access
}

fn has_room(access: &IndexAccess, values: &KeyValues) -> bool {
    has_room_for(access, values.count())
}

/// Whether the number of key combinations stays in proportion to the statement if a column with `count` values is added.
fn has_room_for(access: &IndexAccess, count: Option<usize>) -> bool {
    let counts = access.equality_prefix.iter().map(KeyValues::count).chain([count]);
    let mut counts: Vec<usize> = counts.map(|count| count.unwrap_or(usize::MAX)).collect();
    counts.sort_unstable();
    let longest = counts.pop().unwrap_or(1);
    let others = counts.into_iter().fold(1, usize::saturating_mul);
    others <= COMBINATIONS_FEW || others.saturating_mul(longest) <= VALUES_FEW
}

/// Returns the ranges that the conditions on one column allow, or an empty list if they do not restrict it. A range without ends
/// excludes only NULL.
fn bounds<'t>(of_column: impl Iterator<Item = &'t Term<'t>>) -> Vec<Bounds> {
    let (mut one, mut inexact, mut is_not_null) = (Bounds::default(), Vec::new(), false);
    for term in of_column {
        match &term.kind {
            TermKind::Ranges(several) => return several.clone(),
            TermKind::Compare(op, value) => one.narrow(*op, value),
            TermKind::Within(range) => inexact.push(range),
            TermKind::NotNull => is_not_null = true,
            TermKind::In(_) | TermKind::AnyOf(_) | TermKind::InSubquery(_) | TermKind::Null => {}
        }
    }
    for range in inexact {
        one.lower = one.lower.or_else(|| range.lower.clone());
        one.upper = one.upper.or_else(|| range.upper.clone());
    }
    if one.ends() > 0 || is_not_null { vec![one] } else { Vec::new() }
}
