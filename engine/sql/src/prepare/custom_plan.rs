//! Chooses between the generic plan of a prepared statement and a custom plan for its parameter values.
//!
//! A statement whose parameters only supply unique keys and new values always uses its generic plan. Any other gets custom plans
//! until several in a row have had the shape of the generic plan, and after that an occasional one to notice other values. A custom
//! plan is used again as long as the values stay the same, as they do for a page size or a status.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use sextant_planner::PlanShape;
use sextant_resources::interruptible;
use sextant_resources::sync::Mutex;
use sextant_session::parse::may_have_relative_time;
use sextant_session::session::debug_switches::PlanCacheMode;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlResult};

use super::task::Task;
use super::{BindInput, PreparedPlan, bind};

/// The number of consecutive custom plans with the generic shape after which the generic plan is used.
const TRIALS: u32 = 5;
/// While the generic plan is used, one in this many executions gets a custom plan.
const SAMPLE_INTERVAL: u32 = 32;
/// After this many executions with the generic shape, only one in as many is sampled.
const SETTLED_SAMPLE_INTERVAL: u32 = 256;
/// The same for a routine's statements, whose executions cost much less in comparison with planning.
const ROUTINE_SAMPLE_INTERVAL: u32 = 2048;
/// A custom plan is not kept for a longer text parameter.
const KEPT_TEXT_BYTES_MAX: usize = 256;

/// What the executions of a prepared statement have shown about its custom plans.
#[derive(Default)]
pub(super) struct CustomPlanHistory {
    /// The signature of the generic plan, or `None` if parameter values cannot improve it.
    generic: OnceLock<Option<u64>>,
    /// The result of [`may_have_relative_time`] for the statement.
    has_relative_time: OnceLock<bool>,
    /// The number of executions since a custom plan last differed from the generic plan.
    executions: AtomicU32,
    /// The last custom plan that differed from the generic plan, with its parameter values.
    last: Mutex<Option<(Vec<Datum>, Arc<PreparedPlan>)>>,
}

impl PreparedPlan {
    /// Whether this execution should get a custom plan.
    #[doc(hidden)] // Public for the tests.
    pub fn wants_custom_plan(&self, ctx: &SessionContext) -> SqlResult<bool> {
        let mode = ctx.execution_paths().plan_cache;
        if self.parameters.is_empty() || mode == PlanCacheMode::Generic {
            return Ok(false);
        }
        let is_wanted = match self.task {
            Task::Explain(_) => true,
            Task::Query(_) | Task::Change(_) if mode == PlanCacheMode::Custom => true,
            Task::Query(_) | Task::Change(_) if self.generic_signature()?.is_some() => {
                let count = self.custom_plans.executions.fetch_add(1, Ordering::Relaxed);
                let interval = match count {
                    ..SETTLED_SAMPLE_INTERVAL if !ctx.is_in_routine() => SAMPLE_INTERVAL,
                    ROUTINE_SAMPLE_INTERVAL.. if ctx.is_in_routine() => ROUTINE_SAMPLE_INTERVAL,
                    _ => SETTLED_SAMPLE_INTERVAL,
                };
                count < TRIALS || count.is_multiple_of(interval)
            }
            _ => false,
        };
        Ok(is_wanted
            && !self.has_stale_settings(ctx)
            && !*self.custom_plans.has_relative_time.get_or_init(|| may_have_relative_time(self.text())))
    }

    /// Plans the statement for these parameter values. Returns `None` if that fails, because the generic plan raises any error
    /// that the statement really has.
    #[doc(hidden)] // Public for the tests.
    pub async fn custom_plan(
        &self,
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
        parameter_values: &[Datum],
    ) -> SqlResult<Option<Arc<PreparedPlan>>> {
        let last = self
            .custom_plans
            .last
            .lock()
            .as_ref()
            .filter(|(values, _)| values == parameter_values)
            .map(|(_, plan)| plan.clone());
        if let Some(last) = last.filter(|last| !last.is_stale(db, Some(txn))) {
            self.custom_plans.executions.store(0, Ordering::Relaxed);
            return Ok(Some(last));
        }
        let input = BindInput { statement: &self.statement, declared: &self.declared, parameter_values };
        let (view, first) = (self.catalog_snapshot(), Some(self.first_catalog()));
        let bound = bind(db, ctx, (Some(txn), view), input, first, &mut Vec::new()).await;
        let Some(custom) = bound.ok().filter(|custom| self.check_same_result_columns(custom).is_ok()) else {
            return Ok(None);
        };
        if self.generic_signature()? != Some(custom.shape()?.signature()) {
            self.custom_plans.executions.store(0, Ordering::Relaxed);
            let is_reusable = parameter_values.iter().all(is_exact_key);
            *self.custom_plans.last.lock() = is_reusable.then(|| (parameter_values.to_vec(), custom.clone()));
        }
        Ok(Some(custom))
    }

    /// Whether this plan can replace that of the same statement with literals, whatever their values.
    /// `types` are the parameter types with which it was prepared.
    pub(super) fn can_replace(&self, literal: &PreparedPlan, types: &[u32]) -> SqlResult<bool> {
        let shape = self.shape()?;
        Ok(matches!(self.task, Task::Query(_) | Task::Change(_))
            && *self.declared == *types
            && self.parameters.len() == types.len()
            && self.columns == literal.columns
            && self.tables == literal.tables
            && !shape.has_decisive_parameters()
            && shape.signature() == literal.shape()?.signature())
    }

    fn generic_signature(&self) -> SqlResult<Option<u64>> {
        if let Some(known) = self.custom_plans.generic.get() {
            return Ok(*known);
        }
        let shape = self.shape()?;
        Ok(*self
            .custom_plans
            .generic
            .get_or_init(|| shape.may_depend_on_parameters().then(|| shape.signature())))
    }

    fn shape(&self) -> SqlResult<PlanShape> {
        let mut shape = PlanShape::default();
        interruptible(|| {
            match &self.task {
                Task::Query(plan) => shape.add(plan),
                Task::Change(change) => change.add_to_shape(&mut shape),
                _ => {}
            }
            self.before.add_to_shape(&mut shape);
        })?;
        Ok(shape)
    }
}

/// Whether a value is short and can be told from every other by `==`, unlike 1.0 from 1.00.
fn is_exact_key(value: &Datum) -> bool {
    match value {
        Datum::Null | Datum::Bool(_) | Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) => true,
        Datum::Date(_) | Datum::Timestamp(_) | Datum::TimestampTz(_) | Datum::Uuid(_) => true,
        Datum::Text(text) => text.len() <= KEPT_TEXT_BYTES_MAX,
        _ => false,
    }
}
