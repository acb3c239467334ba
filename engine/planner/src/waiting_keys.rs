//! Finds the keys of an access path that can wait, which the executor computes before the scan starts.

use sextant_expr::{Expr, WaitingKeys};
use sextant_tables::table::method::IndexCondition;

use crate::{AccessPath, Bounds, IndexAccess, KeyValues};

impl AccessPath {
    pub fn waiting_keys(&self) -> WaitingKeys<'_> {
        let mut keys = WaitingKeys::default();
        self.add_keys(&mut keys);
        keys
    }

    fn add_keys<'p>(&'p self, keys: &mut WaitingKeys<'p>) {
        match self {
            AccessPath::Table => {}
            AccessPath::Index(access) => access.add_keys(keys),
            AccessPath::Adaptive(access, otherwise) => {
                access.add_keys(keys);
                otherwise.add_keys(keys);
            }
            AccessPath::Method(access) => {
                access.conditions.iter().for_each(|(_, condition)| add_operands(condition, keys));
                access.order.iter().for_each(|(_, distance)| keys.add(&distance.operand));
            }
            AccessPath::Union { scans, .. } => scans.iter().for_each(|access| access.add_keys(keys)),
            AccessPath::RowIds(values) => values.add_keys(keys),
            AccessPath::RowIdRange(range) => range.add_keys(keys),
        }
    }
}

fn add_operands<'p>(condition: &'p IndexCondition<Expr>, keys: &mut WaitingKeys<'p>) {
    match condition {
        IndexCondition::One(operation) => keys.add(&operation.operand),
        IndexCondition::All(parts) | IndexCondition::Any(parts) => {
            parts.iter().for_each(|part| add_operands(part, keys))
        }
    }
}

impl IndexAccess {
    fn add_keys<'p>(&'p self, keys: &mut WaitingKeys<'p>) {
        self.equality_prefix.iter().for_each(|values| values.add_keys(keys));
        self.next_column_ranges.iter().for_each(|bounds| bounds.add_keys(keys));
        self.alternatives.iter().for_each(|branch| branch.add_keys(keys));
    }
}

impl KeyValues {
    pub(crate) fn add_keys<'p>(&'p self, keys: &mut WaitingKeys<'p>) {
        match self {
            KeyValues::Subquery(n) => keys.lists.push(*n),
            _ => self.exprs().iter().for_each(|value| keys.add(value)),
        }
    }
}

impl Bounds {
    pub(crate) fn add_keys<'p>(&'p self, keys: &mut WaitingKeys<'p>) {
        self.lower.iter().chain(&self.upper).for_each(|(value, _)| keys.add(value));
    }
}
