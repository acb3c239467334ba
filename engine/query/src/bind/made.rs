//! Aggregates that users made: which one a call means, and its functions for the types of that call.

use std::borrow::Cow;
use std::sync::Arc;

use sextant_catalog::{RoutineInfo, Steps, stored_expr};
use sextant_parser::ast;
use sextant_parser::ast::FunctionCall;
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::routine::{over_arguments, settled};
use super::variables::VariableType;
use super::{Binder, Scope, Typed, Variables};
use crate::expr::Expr;
use crate::expr::cast::Context;

/// A function that an aggregate is made of, over its state and what comes behind that.
#[derive(Debug, Clone)]
pub struct Step {
    pub expr: Expr,
    /// It is not called for NULL.
    pub strict: bool,
}

/// How an aggregate goes from row to row.
#[derive(Debug, Clone)]
pub struct MadeSteps {
    pub initial: Datum,
    pub transition: Step,
    /// The first argument as a state: it is the first one where a strict transition begins with NULL.
    pub first: Option<Expr>,
    pub inverse: Option<Step>,
    pub finish: Option<Step>,
}

/// An aggregate that a user made, for the types of one call.
#[derive(Debug, Clone)]
pub struct MadeAggregate {
    pub oid: u32,
    plain: MadeSteps,
    moving: Option<MadeSteps>,
    /// Rows leave its frame.
    moves: bool,
    /// Of one that is called WITHIN GROUP: how many arguments are the same for a whole group.
    pub direct: Option<usize>,
}

impl MadeAggregate {
    pub fn steps(&self) -> &MadeSteps {
        self.moving.as_ref().filter(|_| self.moves).unwrap_or(&self.plain)
    }

    /// Lets it give rows back, if it can.
    pub(super) fn moving(&self) -> MadeAggregate {
        MadeAggregate { moves: true, ..self.clone() }
    }
}

impl PartialEq for MadeAggregate {
    fn eq(&self, other: &MadeAggregate) -> bool {
        (self.oid, self.moves) == (other.oid, other.moves)
    }
}

/// Whether what an expression comes to is not computed for NULL: operators are all so.
fn is_strict(expr: &Expr) -> bool {
    match expr {
        Expr::Routine(call) => call.callee.routine.strict,
        Expr::Call(call) => call.function.strict,
        _ => true,
    }
}

impl Binder<'_> {
    /// The aggregates of users that a call may mean.
    pub(super) fn made_meant(&self, call: &FunctionCall) -> Vec<Arc<RoutineInfo>> {
        let mut found = self.routines_called(&call.name);
        found.retain(|routine| routine.aggregate().is_some());
        found
    }

    /// A call that an aggregate is made of, over values of these types; with the type of what it gives.
    pub fn step(&mut self, call: &ast::Expr, types: &[SqlType]) -> SqlResult<(Step, SqlType)> {
        let variables = Variables {
            types: types.iter().map(|ty| VariableType::Value(*ty)).collect(),
            arguments: (0..types.len()).collect(),
            ..Variables::default()
        };
        let mut inner = Binder::detached(self.ctx, self.view.clone());
        inner.db = self.db;
        inner.variables = Some(Arc::new(variables));
        let Typed { mut expr, ty, .. } = inner.expr(call, &Scope::default())?;
        over_arguments(&mut expr, &inner.used);
        Ok((Step { strict: is_strict(&expr), expr }, ty))
    }

    /// An aggregate for arguments of these types.
    pub(super) fn made(&mut self, routine: &RoutineInfo, types: &[SqlType]) -> SqlResult<MadeAggregate> {
        let of = routine.aggregate().ok_or_else(|| SqlError::internal("no aggregate"))?;
        let direct = of.direct.map(|(count, _)| count);
        let mut bound = |steps: &Steps| self.made_steps(steps, routine, (types, direct.unwrap_or(0)));
        let plain = bound(&of.plain)?;
        let moving = of.moving.as_ref().map(bound).transpose()?;
        Ok(MadeAggregate { oid: routine.oid, plain, moving, moves: false, direct })
    }

    fn made_steps(
        &mut self,
        steps: &Steps,
        routine: &RoutineInfo,
        (types, direct): (&[SqlType], usize),
    ) -> SqlResult<MadeSteps> {
        let state = settled(steps.state.ty, routine, types);
        let all: Vec<SqlType> = std::iter::once(state).chain(types.iter().copied()).collect();
        let of_rows = [&all[..1], &all[1 + direct..]].concat();
        let mut bound = |text: &String, types: &[SqlType]| {
            self.step(&stored_expr::expression(text)?, types).map(|(step, _)| step)
        };
        let transition = bound(&steps.transition, &of_rows)?;
        let inverse = steps.inverse.as_ref().map(|text| bound(text, &of_rows)).transpose()?;
        let finish = steps.finish.as_ref().map(|text| bound(text, &all)).transpose()?;
        let initial = match &steps.initial {
            Some(text) => self.state_of(text, state)?,
            None => Datum::Null,
        };
        let first = match types.get(direct) {
            Some(ty) if transition.strict && initial.is_null() => {
                let arg = Typed::new(Expr::Column(0), *ty);
                Some(self.coerce(arg, state, Context::Implicit)?.expr)
            }
            _ => None,
        };
        Ok(MadeSteps { initial, transition, first, inverse, finish })
    }

    /// What a text says as a value of a state's type.
    pub fn state_of(&mut self, text: &str, ty: SqlType) -> SqlResult<Datum> {
        let literal = Typed::new(Expr::Const(Datum::text(text)), SqlType::UNKNOWN);
        let typed = self.coerce(literal, ty, Context::Explicit)?;
        typed.expr.eval(&[], &self.eval_cx()).map(Cow::into_owned)
    }
}
