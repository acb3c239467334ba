//! Orders consecutive semi and anti joins by cost. Each only removes left rows, so the one that removes more should often run first.

use crate::Plan;
use crate::estimate::estimate;

/// The written order is kept unless the other costs less than this fraction of it.
const GAIN: f64 = 0.9;

/// Moves a semi or anti join below the one that produces its left rows, if that is cheaper. The upper join then sees rows that the
/// lower one would have removed, so it must be unable to fail.
pub(crate) fn with_cheaper_semi_join_order(plan: Plan) -> Plan {
    let is_stacked = matches!(&plan, Plan::Join(left, _, upper)
        if matches!(&**left, Plan::Join(_, _, lower) if upper.kind.outputs_left_only() && lower.kind.outputs_left_only()));
    if !is_stacked {
        return plan;
    }
    let written = estimate(&plan).total;
    let other = swapped(plan);
    if estimate(&other).total < GAIN * written { other } else { swapped(other) }
}

/// Exchanges the two highest joins, which have the same left columns.
fn swapped(plan: Plan) -> Plan {
    let Plan::Join(left, upper_right, upper) = plan else { return plan };
    match *left {
        Plan::Join(rows, lower_right, lower) => {
            Plan::Join(Box::new(Plan::Join(rows, upper_right, upper)), lower_right, lower)
        }
        other => Plan::Join(Box::new(other), upper_right, upper),
    }
}
