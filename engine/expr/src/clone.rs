//! Clones expressions. A derived `Clone` is `#[inline]`, so every codegen unit that clones an expression
//! would compile this large function again.

use super::Expr;

impl Clone for Expr {
    fn clone(&self) -> Expr {
        match self {
            Expr::Const(a) => Expr::Const(a.clone()),
            Expr::Column(a) => Expr::Column(*a),
            Expr::Param(a) => Expr::Param(*a),
            Expr::Aggregate(a) => Expr::Aggregate(*a),
            Expr::SetReturning(a) => Expr::SetReturning(*a),
            Expr::Window(a) => Expr::Window(*a),
            Expr::Grouping(a) => Expr::Grouping(a.clone()),
            Expr::Outer(a) => Expr::Outer(*a),
            Expr::SubPlan(a) => Expr::SubPlan(a.clone()),
            Expr::Subquery(a) => Expr::Subquery(*a),
            Expr::Unary(a, b) => Expr::Unary(a, b.clone()),
            Expr::Binary(a, b) => Expr::Binary(a, b.clone()),
            Expr::Compare(a, b, c) => Expr::Compare(*a, *b, c.clone()),
            Expr::Distinct(a, b, c) => Expr::Distinct(*a, *b, c.clone()),
            Expr::And(a) => Expr::And(a.clone()),
            Expr::Or(a) => Expr::Or(a.clone()),
            Expr::Not(a) => Expr::Not(a.clone()),
            Expr::IsNull(a, b) => Expr::IsNull(*a, b.clone()),
            Expr::IsBool(a, b, c) => Expr::IsBool(*a, *b, c.clone()),
            Expr::In(a, b, c, d) => Expr::In(a.clone(), b.clone(), *c, *d),
            Expr::InSubquery(a, b, c, d) => Expr::InSubquery(a.clone(), *b, *c, *d),
            Expr::Case(a, b) => Expr::Case(a.clone(), b.clone()),
            Expr::Switch(a) => Expr::Switch(a.clone()),
            Expr::Coalesce(a) => Expr::Coalesce(a.clone()),
            Expr::MinMax(a, b, c) => Expr::MinMax(*a, *b, c.clone()),
            Expr::Cast(a) => Expr::Cast(a.clone()),
            Expr::Call(a) => Expr::Call(a.clone()),
            Expr::Routine(a) => Expr::Routine(a.clone()),
            Expr::Quantified(a) => Expr::Quantified(a.clone()),
            Expr::Row(a, b) => Expr::Row(a.clone(), b.clone()),
            Expr::Field(a, b) => Expr::Field(a.clone(), *b),
            Expr::NextVal(a) => Expr::NextVal(a.clone()),
            Expr::Domain(a, b) => Expr::Domain(a.clone(), b.clone()),
        }
    }
}
