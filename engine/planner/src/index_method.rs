//! Access paths over indexes with an index method: GIN, GiST and the vector methods.

use std::sync::Arc;

use sextant_catalog::{IndexColumn, IndexEntryKind, IndexInfo, TableInfo};
use sextant_expr::{Expr, SortKey};
use sextant_tables::table::method::{IndexCondition, IndexMethod, IndexOperation};
use sextant_values::SqlType;
use sextant_values::key::KeyOrder;

use super::box_search::{BoxSearch, asserted_call};
use super::term::{has_all_rows, is_integer, is_value_of};
use super::{AccessPath, Plan};

/// A scan through an index method.
#[derive(Debug)]
pub struct MethodAccess {
    pub index: Arc<IndexInfo>,
    /// The row conditions that the index answers, each with its form for the method. All of them must hold.
    pub conditions: Vec<(Expr, IndexCondition<Expr>)>,
    /// The distance by which the rows are ordered, and its form for the method.
    pub order: Option<(SortKey, IndexOperation<Expr>)>,
}

impl MethodAccess {
    pub(super) fn sorted_prefix(&self, keys: &[SortKey]) -> usize {
        let is_own =
            |((own, _), key): (&(SortKey, _), &SortKey)| own.expr == key.expr && own.order == key.order;
        usize::from(self.order.as_ref().zip(keys.first()).is_some_and(is_own))
    }

    /// Whether the index answers only comparisons, as a B-tree would.
    pub(super) fn has_only_comparisons(&self) -> bool {
        self.conditions.iter().all(|(condition, _)| {
            matches!(condition, Expr::Compare(_, ty, _) if !ty.is_array())
                && asserted_call(condition).is_none()
        })
    }
}

/// Where the order of a plan's rows comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OrderSource {
    Exact,
    /// An approximate search, which finds some rows too late for their order.
    Approximate,
    /// Such a search below an operator that may remove rows.
    FilteredApproximate,
}

impl Plan {
    /// Whether the order of the rows comes from an approximate search.
    #[must_use]
    pub fn has_approximate_order(&self) -> bool {
        self.order_source() != OrderSource::Exact
    }

    /// Follows the inputs whose order the rows keep. A search that the executor's row limit does not reach on this way is exact.
    pub(super) fn order_source(&self) -> OrderSource {
        match self {
            Plan::Scan(scan)
                if matches!(&scan.access, AccessPath::Method(access)
                    if access.order.is_some() && access.index.entries == IndexEntryKind::Vectors) =>
            {
                OrderSource::Approximate
            }
            Plan::Filter(input, _) | Plan::Join(input, ..) | Plan::Apply(input, ..)
                if input.has_approximate_order() =>
            {
                OrderSource::FilteredApproximate
            }
            Plan::Project(input, _) => input.order_source(),
            Plan::MergeAppend(inputs, ..) => {
                inputs.iter().map(Plan::order_source).max().unwrap_or(OrderSource::Exact)
            }
            _ => OrderSource::Exact,
        }
    }
}

fn accesses<'a>(
    table: &'a TableInfo,
    filters: &'a [Expr],
) -> impl Iterator<Item = (MethodAccess, &'a dyn IndexMethod)> {
    table.indexes.iter().filter_map(move |index| {
        let method = index.usable_method().filter(|_| has_all_rows(index, filters))?;
        let conditions =
            filters.iter().filter_map(|filter| Some((filter.clone(), condition(index, method, filter)?)));
        Some((MethodAccess { index: index.clone(), conditions: conditions.collect(), order: None }, method))
    })
}

/// Returns the first of the accesses that answer the most conditions.
fn best(accesses: impl Iterator<Item = MethodAccess>) -> Option<MethodAccess> {
    accesses.min_by_key(|access| (access.has_only_comparisons(), std::cmp::Reverse(access.conditions.len())))
}

/// Chooses the index that answers the most conditions.
pub(super) fn choose(table: &TableInfo, filters: &[Expr]) -> Option<MethodAccess> {
    best(accesses(table, filters).map(|(access, _)| access).filter(|access| !access.conditions.is_empty()))
}

/// Chooses an index that orders rows by a distance.
pub(super) fn choose_ordered(table: &TableInfo, filters: &[Expr], key: &SortKey) -> Option<MethodAccess> {
    let Expr::Call(call) = &key.expr else { return None };
    let ([left, right], true) = (&call.args[..], key.order == KeyOrder::default()) else { return None };
    best(accesses(table, filters).filter_map(|(access, method)| {
        let by = operation(&access.index, call.function.name, (left, right), |column, _, operator| {
            method.orders_by(column, operator)
        })?;
        Some(MethodAccess { order: Some((key.clone(), by)), ..access })
    }))
}

/// Returns the operands of a distance operator.
pub(super) fn distance_operands(expr: &Expr) -> Option<&[Expr]> {
    let Expr::Call(call) = expr else { return None };
    (call.function.name.starts_with(['<', '~']) && call.result_type != SqlType::BOOL).then_some(&call.args)
}

fn condition(index: &IndexInfo, method: &dyn IndexMethod, filter: &Expr) -> Option<IndexCondition<Expr>> {
    let one = match filter {
        _ if let Some(found) = asserted_call(filter).and_then(|call| condition(index, method, call)) => {
            return Some(found);
        }
        Expr::And(parts) => {
            let parts: Vec<_> = parts.iter().filter_map(|part| condition(index, method, part)).collect();
            return (!parts.is_empty()).then_some(IndexCondition::All(parts));
        }
        Expr::Or(ways) => {
            return ways
                .iter()
                .map(|way| condition(index, method, way))
                .collect::<Option<_>>()
                .map(IndexCondition::Any);
        }
        // Keys are hashes of bytes, so they cannot serve a nondeterministic collation, under which different bytes may be equal.
        Expr::Call(call) if call.arg_types.iter().any(|ty| !ty.collation.order.is_deterministic()) => None,
        // Trigrams are lowercased without regard to the language.
        Expr::Call(call)
            if call.function.name == "~~*"
                && call.arg_types.iter().any(|ty| ty.collation.lowers_by_language()) =>
        {
            None
        }
        Expr::Call(call) if let Some(BoxSearch { indexed, operator, operand }) = BoxSearch::of(call) => {
            operation(index, operator, (indexed, &operand), |column, _, operator| {
                method.supports(column, operator)
            })
        }
        Expr::Call(call) => match &call.args[..] {
            [left, right] => operation(index, call.function.name, (left, right), |column, _, operator| {
                method.supports(column, operator)
            }),
            _ => None,
        },
        Expr::Compare(op, ty, pair) => {
            operation(index, op.symbol(), (&pair.0, &pair.1), |column, part, operator| {
                method.supports(column, operator) && compares_alike(part.ty, *ty, operator)
            })
        }
        _ => None,
    };
    one.map(IndexCondition::One)
}

/// Whether a comparison in type `compared` agrees with the order of an index column of type `own`.
fn compares_alike(own: SqlType, compared: SqlType, operator: &str) -> bool {
    let is_text = |ty: SqlType| ty.is_string() && !ty.is_bpchar_or_citext();
    let has_same_order = match operator {
        "=" => own.has_same_equality(compared) && (!own.is_array() || own.collation.order.is_deterministic()),
        _ => own.text_order() == compared.text_order(),
    };
    has_same_order
        && (own.oid == compared.oid
            || [is_integer, is_text].iter().any(|is_of_kind| is_of_kind(own) && is_of_kind(compared)))
}

/// Returns the operator that has the same result with its operands exchanged.
fn commutator(operator: &'static str) -> Option<&'static str> {
    const SYMMETRIC: [&str; 12] =
        ["=", "&&", "@@", "%", "-|-", "~=", "<->", "<#>", "<=>", "<+>", "<~>", "<%>"];
    const PAIRS: [[&str; 2]; 10] = [
        ["<", ">"],
        ["<=", ">="],
        ["<@", "@>"],
        ["<<", ">>"],
        ["<<=", ">>="],
        ["<<|", "|>>"],
        ["<%", "%>"],
        ["<<%", "%>>"],
        ["<<->", "<->>"],
        ["<<<->", "<->>>"],
    ];
    let other =
        |[a, b]: [&'static str; 2]| if a == operator { Some(b) } else { (b == operator).then_some(a) };
    SYMMETRIC.contains(&operator).then_some(operator).or_else(|| PAIRS.into_iter().find_map(other))
}

/// Matches `left operator right` with an index column for which `is_supported` holds.
fn operation(
    index: &IndexInfo,
    operator: &'static str,
    (left, right): (&Expr, &Expr),
    is_supported: impl Fn(usize, &IndexColumn, &str) -> bool,
) -> Option<IndexOperation<Expr>> {
    let (indexed, operator, operand) = match (left.is_runtime_constant(), right.is_runtime_constant()) {
        (false, true) => (left, operator, right),
        (true, false) => (right, commutator(operator)?, left),
        _ => return None,
    };
    // These casts change only the type's name.
    let indexed = match indexed {
        Expr::Cast(cast)
            if [SqlType::EARTH, SqlType::CIDR].iter().any(|ty| ty.oid == cast.source_type.oid)
                && !cast.target_type.is_string() =>
        {
            &cast.expr
        }
        other => other,
    };
    let mut columns = index.columns.iter().enumerate();
    let (column, _) =
        columns.find(|(column, part)| is_supported(*column, part, operator) && is_value_of(part, indexed))?;
    Some(IndexOperation { column, operator, operand: operand.clone() })
}
