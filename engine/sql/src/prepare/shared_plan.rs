//! Lets the statements of one [`Template`] share a plan. Only the literals that have been seen to vary become parameters, and the
//! plan is shared only if it makes the choices that each statement's own plan would make.

use std::sync::Arc;

use sextant_session::session::fast_paths::FastPath;
use sextant_session::{ParsedStatement, SessionContext};
use sextant_values::{Datum, SqlResult};

use super::PreparedPlan;
use super::template::{Template, is_decoded};

/// The number of statements that are planned with their literals before a shared plan is tried.
const PLANS_BEFORE_SHARING: u32 = 4;
/// After an attempt in vain, the number of statements before the next one doubles up to this. New statistics may allow sharing.
const PLANS_BETWEEN_ATTEMPTS_MAX: u32 = 1024;

/// What is known about the statements of one template. `P` is the caller's handle on a plan.
pub struct SharedPlan<P> {
    /// For each literal, the value that it has had in all statements, or `None` if it varies.
    fixed: Vec<Option<Box<str>>>,
    /// The number of statements that were planned with their literals since the last attempt.
    planned: u32,
    attempt_after: u32,
    plan: Option<P>,
}

/// A statement with parameters in place of its varying literals.
#[non_exhaustive]
pub struct GeneralStatement {
    pub parsed: ParsedStatement,
    /// The OIDs of the parameter types, with 0 for those that the binder infers.
    pub types: Vec<u32>,
}

impl<P> SharedPlan<P> {
    #[must_use]
    pub fn new(first: &Template<'_>) -> SharedPlan<P> {
        let fixed = first.literals.iter().map(|literal| Some((*literal.value).into())).collect();
        SharedPlan { fixed, planned: 0, attempt_after: PLANS_BEFORE_SHARING, plan: None }
    }

    /// Returns the plan for a statement of the template. The caller checks that it is current.
    pub fn plan_for(&self, template: &Template<'_>) -> Option<&P> {
        let mut pairs = self.fixed.iter().zip(&template.literals);
        self.plan
            .as_ref()
            .filter(|_| pairs.all(|(fixed, own)| fixed.as_deref().is_none_or(|it| it == own.value)))
    }

    /// Returns the parameters of `plan` for a statement, or `None` if the statement must be bound to read or reject a literal.
    pub fn values(
        &self,
        template: &Template<'_>,
        plan: &PreparedPlan,
        ctx: &SessionContext,
    ) -> Option<Vec<Datum>> {
        let varying = self.fixed.iter().zip(&template.literals).filter(|(fixed, _)| fixed.is_none());
        let values: Vec<Datum> = varying
            .zip(&plan.parameters)
            .map(|((_, literal), ty)| literal.decode(*ty, ctx))
            .collect::<Option<_>>()?;
        let is_valid = plan.assigned_constants.first_error(&values).is_none();
        is_valid.then(|| FastPath::SharedPlan.count_use()).map(|()| values)
    }

    /// Notes that a statement was planned with its literals. Returns the statement to plan for [`SharedPlan::offer`] if it is
    /// time for an attempt.
    pub fn note_planned(&mut self, template: &Template<'_>, own: &PreparedPlan) -> Option<GeneralStatement> {
        for (fixed, literal) in self.fixed.iter_mut().zip(&template.literals) {
            if fixed.take_if(|value| **value != *literal.value).is_some() {
                self.plan = None;
            }
        }
        self.planned += 1;
        if self.planned < self.attempt_after {
            return None;
        }
        (self.planned, self.attempt_after) = (0, (2 * self.attempt_after).min(PLANS_BETWEEN_ATTEMPTS_MAX));
        let varies = |n: usize| self.fixed[n].is_none();
        let types: Vec<u32> =
            (0..self.fixed.len()).filter(|n| varies(*n)).map(|n| template.literals[n].ty).collect();
        if types.is_empty() {
            return None;
        }
        let mut parsed = sextant_session::parse(&template.with_parameters(varies)).ok()?.pop()?;
        if parsed.may_have_relative_time() {
            return None;
        }
        // `pg_stat_statements` finds its entry by this text.
        parsed.text = Arc::from(sextant_session::database::statement_stats::without_constants(own.text()));
        Some(GeneralStatement { parsed, types })
    }

    /// Keeps `handle` if its plan `general` of `statement` is as good as the plan `own` of the last statement, whatever the values.
    ///
    /// # Errors
    /// An interruption.
    pub fn offer(
        &mut self,
        statement: &GeneralStatement,
        (general, handle): (&PreparedPlan, P),
        own: &PreparedPlan,
    ) -> SqlResult<()> {
        if general.parameters.iter().copied().all(is_decoded) && general.can_replace(own, &statement.types)? {
            (self.plan, self.attempt_after) = (Some(handle), PLANS_BEFORE_SHARING);
        }
        Ok(())
    }
}
