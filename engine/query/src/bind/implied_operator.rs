//! Binds user-defined operators in the constructs that imply a comparison, such as IN, ANY, BETWEEN and CASE.
//!
//! A stored definition has no syntax to name the operator of such a construct, so it always uses the built-in
//! operator. A new definition that would need a user-defined operator there is rejected.

use std::sync::Arc;

use sextant_catalog::{RoutineInfo, operators};
use sextant_expr::Expr;
use sextant_parser::ast::{ObjectName, SourcePosition};
use sextant_values::{SqlError, SqlResult, SqlType, oids};

use super::operator::placeholder_call;
use super::routine::RoutineResolution;
use super::{Binder, TypedExpr};

fn name_of(symbol: &str) -> ObjectName {
    ObjectName { parts: vec![symbol.to_owned()], at: SourcePosition(0) }
}

impl Binder<'_> {
    /// Returns the candidate with exactly these operand types, unless a built-in operator also has them. An
    /// untyped operand takes the type of the other operand.
    pub(super) fn exact_operator(
        &self,
        candidates: &[Arc<RoutineInfo>],
        [a, b]: [SqlType; 2],
    ) -> Option<Arc<RoutineInfo>> {
        let given = [(a, b), (b, a)].map(|(own, other)| if own.oid == oids::UNKNOWN { other } else { own });
        let types = given.map(|ty| self.catalog_snapshot.type_oid(ty));
        let found = candidates.iter().find(|one| one.operator().is_some() && one.input_oids() == types)?;
        operators::find_exact(&found.name, &given).is_none().then(|| found.clone())
    }

    /// Returns the user-defined operator that a construct implies for these operands.
    pub(super) fn implied_operator(&self, symbol: &str, sides: [&TypedExpr; 2]) -> Option<Arc<RoutineInfo>> {
        if self.catalog_snapshot.routines_named(symbol).is_empty()
            || self.is_stored_node
            || self.is_in_stored_text()
        {
            return None;
        }
        let operators = self.routines_by_name(&name_of(symbol));
        self.operator_for_domains(&operators, &sides.map(TypedExpr::clone))
            .or_else(|| self.exact_operator(&operators, sides.map(|side| side.ty)))
    }

    /// Whether a user-defined operator could make `<> ALL` differ from NOT IN.
    pub(super) fn has_user_equality(&self) -> bool {
        !self.is_in_stored_text()
            && ["=", "<>"].iter().any(|symbol| !self.catalog_snapshot.routines_named(symbol).is_empty())
    }

    /// Binds the implied condition `left symbol right` with a user-defined operator. Returns `None` if the built-in one applies.
    pub(super) fn user_comparison(
        &mut self,
        symbol: &str,
        left: &TypedExpr,
        right: &TypedExpr,
    ) -> SqlResult<Option<Expr>> {
        let Some(operator) = self.implied_operator(symbol, [left, right]) else { return Ok(None) };
        // Constructs such as BETWEEN may evaluate an operand more than once, which is wrong if it is
        // volatile.
        let is_volatile = left.expr.is_volatile() || right.expr.is_volatile();
        if self.resolutions.is_some() || is_volatile {
            let place = if is_volatile { "with a volatile operand" } else { "in a stored definition" };
            return Err(SqlError::unsupported(format!(
                "implied use of the user-defined operator {symbol} {place}"
            ))
            .hint("Write each comparison with the operator, or cast an operand to use the built-in one."));
        }
        let call = placeholder_call(name_of(symbol), 2);
        match self.routine_for(&call, &[operator], vec![left.clone(), right.clone()], false)? {
            RoutineResolution::Routine(callee, args, collation) => {
                let typed = self.build_routine_call(callee, args, collation)?;
                self.condition(typed, "a comparison").map(Some)
            }
            RoutineResolution::Other(_) => Ok(None),
        }
    }

    /// Binds the implied condition `left symbol right` with a user-defined or built-in operator.
    pub(super) fn implied_comparison(
        &mut self,
        symbol: &str,
        left: TypedExpr,
        right: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        match self.user_comparison(symbol, &left, &right)? {
            Some(test) => Ok(TypedExpr::new(test, SqlType::BOOL)),
            None => self.binary(symbol, left, right),
        }
    }
}
