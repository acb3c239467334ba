//! Formats partition constraints as PostgreSQL does, for psql's `\d+` and for DETACH PARTITION CONCURRENTLY.

use std::cmp::Ordering;
use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, PartitionBound, Partitioning, RangeLimit, TableInfo, compare_range_bounds,
};
use sextant_expr::EvalCx;
use sextant_values::{Datum, SqlResult, compare};

use super::definitions::key;
use super::{DefinitionBinder, binder_of};

/// Formats the constraint of a partition. Returns `None` if the table has none, or if a bound cannot be read.
pub(super) fn partition_constraint(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
) -> SqlResult<Option<String>> {
    condition(cx, view, table, true)
}

/// Formats the constraint of a partition for a CHECK constraint. Hash bounds are left out, because they name a table by its OID.
pub fn partition_check(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
) -> SqlResult<Option<String>> {
    condition(cx, view, table, false)
}

fn condition(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
    with_hash: bool,
) -> SqlResult<Option<String>> {
    let (mut levels, mut link) = (Vec::new(), table.partition_of.as_ref());
    while let Some(of) = link {
        let Some(parent) = view.table(of.parent) else { return Ok(None) };
        let Some(by) = &parent.partitioning else { return Ok(None) };
        let names =
            by.keys.iter().map(|part| key(cx, view, parent, part, false)).collect::<SqlResult<_>>()?;
        let key = Key { binder: binder_of(view)?, cx, view, names, by };
        levels.push(match &of.bound {
            PartitionBound::Hash { modulus, remainder } if with_hash => {
                let (oid, keys) = (parent.oid, key.names.join(", "));
                vec![format!("satisfies_hash_partition('{oid}'::oid, {modulus}, {remainder}, {keys})")]
            }
            PartitionBound::Hash { .. } => Vec::new(),
            PartitionBound::Default => Vec::from_iter(key.in_no_other(&view.direct_partitions(parent.oid))),
            PartitionBound::In(values) => key.in_list(values),
            PartitionBound::Range(from, to) => [key.not_null(), key.between(from, to)].concat(),
            PartitionBound::Unreadable(_) => return Ok(None),
        });
        link = parent.partition_of.as_ref();
    }
    levels.reverse();
    Ok(joined(&levels.concat(), " AND "))
}

fn joined(conditions: &[String], operator: &str) -> Option<String> {
    match conditions {
        [] => None,
        [one] => Some(one.clone()),
        several => Some(format!("({})", several.join(operator))),
    }
}

/// A partition key. Its methods return parenthesized conditions, and a list of them is a conjunction.
struct Key<'a> {
    cx: &'a EvalCx<'a>,
    view: &'a Arc<CatalogSnapshot>,
    names: Vec<String>,
    by: &'a Partitioning,
    binder: &'a dyn DefinitionBinder,
}

impl Key<'_> {
    fn literal(&self, n: usize, value: &Datum) -> String {
        self.binder.deparse_constant(self.cx, self.view, value, self.by.keys[n].ty)
    }

    fn comparison(&self, n: usize, operator: &str, value: &Datum) -> String {
        format!("({} {operator} {})", self.names[n], self.literal(n, value))
    }

    fn null_test(&self, n: usize, is_null: bool) -> String {
        // IS NULL would test the fields of a composite value.
        let test = match (self.by.keys[n].ty.is_row(), is_null) {
            (false, true) => "IS NULL",
            (false, false) => "IS NOT NULL",
            (true, true) => "IS NOT DISTINCT FROM NULL",
            (true, false) => "IS DISTINCT FROM NULL",
        };
        format!("({} {test})", self.names[n])
    }

    fn not_null(&self) -> Vec<String> {
        (0..self.names.len()).map(|n| self.null_test(n, false)).collect()
    }

    fn in_list(&self, values: &[Datum]) -> Vec<String> {
        let known: Vec<&Datum> = values.iter().filter(|value| !value.is_null()).collect();
        let is_listed = if known.len() > 1 && self.by.keys[0].ty.element().is_none() {
            let literals: Vec<String> = known.iter().map(|value| self.literal(0, value)).collect();
            Some(format!("({} = ANY (ARRAY[{}]))", self.names[0], literals.join(", ")))
        } else {
            joined(&known.iter().map(|value| self.comparison(0, "=", value)).collect::<Vec<_>>(), " OR ")
        };
        match is_listed {
            None => vec![self.null_test(0, true)],
            Some(is_listed) if known.len() < values.len() => {
                vec![format!("({} OR {is_listed})", self.null_test(0, true))]
            }
            Some(is_listed) => vec![self.null_test(0, false), is_listed],
        }
    }

    /// Formats the bounds of a range partition as comparisons, omitting MINVALUE and MAXVALUE.
    fn between(&self, from: &[RangeLimit], to: &[RangeLimit]) -> Vec<String> {
        let fixed = from.iter().zip(to).enumerate().map_while(|(n, limits)| match limits {
            (RangeLimit::At(a), RangeLimit::At(b))
                if compare(a, b, self.by.keys[n].ty) == Some(Ordering::Equal) =>
            {
                Some(self.comparison(n, "=", a))
            }
            _ => None,
        });
        let mut all: Vec<String> = fixed.collect();
        let first = all.len();
        all.extend(self.inside_of(from, first, [">=", ">", ">"]));
        all.extend(self.inside_of(to, first, ["<", "<", "<="]));
        all
    }

    /// Compares the key's columns from `first` on with one bound. The operator for a column depends on what follows it in the
    /// bound: MINVALUE or nothing, a value, or MAXVALUE.
    fn inside_of(&self, limits: &[RangeLimit], first: usize, operators: [&str; 3]) -> Option<String> {
        let (mut cases, mut equal) = (Vec::new(), Vec::new());
        for (n, limit) in limits.iter().enumerate().skip(first) {
            let RangeLimit::At(value) = limit else { break };
            let operator = match limits.get(n + 1) {
                None | Some(RangeLimit::Least) => operators[0],
                Some(RangeLimit::At(_)) => operators[1],
                Some(RangeLimit::Greatest) => operators[2],
            };
            cases.extend(joined(
                &[equal.clone(), vec![self.comparison(n, operator, value)]].concat(),
                " AND ",
            ));
            equal.push(self.comparison(n, "=", value));
        }
        joined(&cases, " OR ")
    }

    /// Formats the constraint of the default partition, which holds the rows that fit no other partition.
    fn in_no_other(&self, parts: &[Arc<TableInfo>]) -> Option<String> {
        let (mut listed, mut ranges) = (Vec::new(), Vec::new());
        for of in parts.iter().filter_map(|part| part.partition_of.as_ref()) {
            match &of.bound {
                PartitionBound::In(values) => listed.extend_from_slice(values),
                PartitionBound::Range(from, to) => ranges.push((from, to)),
                PartitionBound::Unreadable(_) => return None,
                PartitionBound::Default | PartitionBound::Hash { .. } => {}
            }
        }
        let in_other = if listed.is_empty() {
            ranges.sort_by(|(a, _), (b, _)| compare_range_bounds(a, b, &self.by.keys));
            let each = ranges.iter().filter_map(|(from, to)| {
                joined(&self.between(from, to), " AND ").or_else(|| joined(&self.not_null(), " AND "))
            });
            [self.not_null(), vec![joined(&each.collect::<Vec<_>>(), " OR ")?]].concat()
        } else {
            self.in_list(&listed)
        };
        Some(format!("(NOT {})", joined(&in_other, " AND ")?))
    }
}
