//! Methods that release 0.3.0 exported.

use sextant_expr::{EvalCx, KeyCx};
use sextant_values::{Datum, SqlResult};

use crate::{PartitionPruning, SemiJoinRecheck, SystemScan};

impl SemiJoinRecheck {
    #[deprecated(since = "0.4.0", note = "fails if a subquery must run; use `conditions_for`")]
    pub fn holds(&self, new: &[Datum], old: &[Datum], cx: &EvalCx<'_>) -> SqlResult<bool> {
        let (conditions, both) = self.conditions_for(new, old);
        conditions.iter().try_fold(true, |holds, condition| Ok(holds && condition.is_true(&both, cx)?))
    }
}

impl PartitionPruning {
    #[deprecated(since = "0.4.0", note = "use `prune_by_keys`")]
    pub fn prune_at_run_time(&self, cx: &EvalCx<'_>) -> SqlResult<Vec<bool>> {
        self.prune_by_keys(&KeyCx::new(cx.clone()))
    }
}

impl SystemScan {
    #[deprecated(since = "0.4.0", note = "use `rows_for_keys`")]
    pub fn compute_rows(&self, cx: &EvalCx<'_>) -> SqlResult<Vec<Vec<Datum>>> {
        self.rows_for_keys(&KeyCx::new(cx.clone()))
    }
}
