//! Formats partition constraints as PostgreSQL does, for psql's `\d+`.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, PartitionBound, Partitioning, RangeLimit, TableInfo};
use sextant_expr::EvalCx;
use sextant_values::{Datum, SqlResult, SqlType};

use super::definitions::key;
use super::{DefinitionBinder, binder_of};

/// Formats the constraint of a partition. Returns `None` for other tables and for multi-column range keys.
pub(super) fn partition_constraint(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
) -> SqlResult<Option<String>> {
    Ok(conditions(cx, view, table)?.map(|conditions| joined(&conditions)))
}

/// Returns the parenthesized conjuncts of a partition's constraint, starting with those of its ancestors.
fn conditions(
    cx: &EvalCx<'_>,
    view: &Arc<CatalogSnapshot>,
    table: &TableInfo,
) -> SqlResult<Option<Vec<String>>> {
    let Some(of) = &table.partition_of else { return Ok(None) };
    let Some(parent) = view.table(of.parent) else { return Ok(None) };
    let Some(by) = &parent.partitioning else { return Ok(None) };
    let above = match parent.partition_of {
        Some(_) => conditions(cx, view, parent)?,
        None => Some(Vec::new()),
    };
    let names = by.keys.iter().map(|part| key(cx, view, parent, part, false));
    let names: Vec<String> = names.collect::<SqlResult<_>>()?;
    let (Some(mut all), [first, ..]) = (above, &names[..]) else { return Ok(None) };
    let parts = view.direct_partitions(parent.oid);
    let key = Key { binder: binder_of(view)?, cx, view, name: first, ty: by.keys[0].ty };
    let own = match &of.bound {
        PartitionBound::Hash { modulus, remainder } => {
            let (oid, keys) = (parent.oid, names.join(", "));
            Some(vec![format!("satisfies_hash_partition('{oid}'::oid, {modulus}, {remainder}, {keys})")])
        }
        PartitionBound::Default => key.of_no_other(by, &parts).map(|condition| vec![condition]),
        bound => key.within(bound, by),
    };
    Ok(own.map(|own| {
        all.extend(own);
        all
    }))
}

fn joined(conditions: &[String]) -> String {
    match conditions {
        [one] => one.clone(),
        several => format!("({})", several.join(" AND ")),
    }
}

/// A single-column partition key.
struct Key<'a> {
    cx: &'a EvalCx<'a>,
    view: &'a Arc<CatalogSnapshot>,
    name: &'a str,
    ty: SqlType,
    binder: &'a dyn DefinitionBinder,
}

impl Key<'_> {
    fn literal(&self, value: &Datum) -> String {
        self.binder.deparse_constant(self.cx, self.view, value, self.ty)
    }

    fn within(&self, bound: &PartitionBound, by: &Partitioning) -> Option<Vec<String>> {
        let (name, is_set) = (self.name, format!("({} IS NOT NULL)", self.name));
        match bound {
            PartitionBound::In(values) => {
                let has_null = values.iter().any(Datum::is_null);
                let known = values.iter().filter(|value| !value.is_null());
                let literals: Vec<String> = known.map(|value| self.literal(value)).collect();
                let is_one = match &literals[..] {
                    [] => return Some(vec![format!("({name} IS NULL)")]),
                    [one] => format!("({name} = {one})"),
                    several => format!("({name} = ANY (ARRAY[{}]))", several.join(", ")),
                };
                Some(match has_null {
                    true => vec![format!("(({name} IS NULL) OR {is_one})")],
                    false => vec![is_set, is_one],
                })
            }
            PartitionBound::Range(..) => Some([vec![is_set], self.between(bound, by)?].concat()),
            _ => None,
        }
    }

    /// Formats the bounds of a range partition as comparisons, omitting MINVALUE and MAXVALUE.
    fn between(&self, bound: &PartitionBound, by: &Partitioning) -> Option<Vec<String>> {
        let PartitionBound::Range(from, to) = bound else { return None };
        let ([from], [to], 1) = (&from[..], &to[..], by.keys.len()) else { return None };
        let end = |limit: &RangeLimit, operator: &str| match limit {
            RangeLimit::At(value) => Some(format!("({} {operator} {})", self.name, self.literal(value))),
            _ => None,
        };
        Some(end(from, ">=").into_iter().chain(end(to, "<")).collect())
    }

    /// Formats the constraint of the default partition, which holds the rows that fit no other partition.
    fn of_no_other(&self, by: &Partitioning, parts: &[Arc<TableInfo>]) -> Option<String> {
        let bounds = parts.iter().filter_map(|part| Some(&part.partition_of.as_ref()?.bound));
        let mut bounds: Vec<&PartitionBound> = bounds.filter(|b| **b != PartitionBound::Default).collect();
        if let Some(PartitionBound::In(_)) = bounds.first() {
            let lists = bounds.iter().flat_map(|bound| match bound {
                PartitionBound::In(values) => values.clone(),
                _ => Vec::new(),
            });
            return Some(format!(
                "(NOT {})",
                joined(&self.within(&PartitionBound::In(lists.collect()), by)?)
            ));
        }
        bounds.sort_by(|a, b| match (a, b) {
            (PartitionBound::Range(a, _), PartitionBound::Range(b, _)) => {
                sextant_catalog::compare_range_bounds(a, b, &by.keys)
            }
            _ => std::cmp::Ordering::Equal,
        });
        let ranges = bounds.iter().map(|bound| self.between(bound, by));
        let ranges = ranges.collect::<Option<Vec<_>>>()?;
        let ranges: Vec<String> = ranges.iter().map(|range| joined(range)).collect();
        let others = match &ranges[..] {
            [] => return None,
            [one] => one.clone(),
            several => format!("({})", several.join(" OR ")),
        };
        Some(format!("(NOT (({} IS NOT NULL) AND {others}))", self.name))
    }
}
