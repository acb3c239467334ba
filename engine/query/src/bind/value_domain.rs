//! Tracks the domain of a value, whose bound type is only the base type. Overload resolution and CREATE TABLE AS need it.

use sextant_catalog::TypeInfo;
use sextant_parser::ast::ExprKind;
use sextant_values::SqlType;

use super::{Binder, BoundQuery, TypedExpr, is_polymorphic};
use crate::expr::Expr;

/// The built-in functions whose result may have the domain of an argument or of its elements.
const KEEP_DOMAINS: [&str; 7] =
    ["first_value", "lag", "last_value", "lead", "mode", "nth_value", "percentile_disc"];

/// What the binder knows about the domain of a value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ValueDomain {
    /// The value comes from a construct that does not track domains.
    #[default]
    Unknown,
    /// The value's type is not a domain.
    Base,
    /// The OID of the domain of the value, or of its elements.
    Of(u32),
}

impl ValueDomain {
    /// Returns the domain of a value that is declared with this user-defined type, or with a built-in one.
    pub fn declared(info: Option<&TypeInfo>) -> ValueDomain {
        info.filter(|info| info.domain().is_some())
            .map_or(ValueDomain::Base, |info| ValueDomain::Of(info.oid))
    }

    /// Returns the domain of a result that may be either of two values, as in CASE. It has a domain only if
    /// both values have the same one.
    pub(super) fn merge(self, other: ValueDomain) -> ValueDomain {
        match (self, other) {
            (ValueDomain::Base, _) | (_, ValueDomain::Base) => ValueDomain::Base,
            (ValueDomain::Of(a), ValueDomain::Of(b)) => {
                if a == b {
                    self
                } else {
                    ValueDomain::Base
                }
            }
            _ => ValueDomain::Unknown,
        }
    }

    /// Returns the domain of a result that may be any of these values.
    pub(super) fn common(values: &[TypedExpr]) -> ValueDomain {
        values.iter().map(|value| value.domain).reduce(ValueDomain::merge).unwrap_or_default()
    }
}

impl TypedExpr {
    pub(super) fn with_domain(self, domain: ValueDomain) -> TypedExpr {
        TypedExpr { domain, ..self }
    }
}

impl BoundQuery {
    /// Returns the domain of output column `n`.
    pub(super) fn domain(&self, n: usize) -> ValueDomain {
        self.domains.get(n).copied().unwrap_or_default()
    }
}

impl Binder<'_> {
    /// Returns the domain of a node that has just been bound.
    pub(super) fn domain_of_node(&self, kind: &ExprKind, typed: &TypedExpr) -> ValueDomain {
        use ExprKind as K;
        match (kind, &typed.expr) {
            (
                K::Column(_)
                | K::Parameter(_)
                | K::Field { .. }
                | K::Cast { .. }
                | K::Collate { .. }
                | K::Subquery(_),
                _,
            )
            | (K::Case { .. } | K::Coalesce(_) | K::Greatest(_) | K::Least(_), _) => typed.domain,
            (K::Subscript { .. }, _) | (_, Expr::SetReturning(_) | Expr::Field(..)) => ValueDomain::Unknown,
            (_, Expr::Routine(call)) => match &call.callee.routine.result {
                result if is_polymorphic(result.ty) => ValueDomain::Unknown,
                result => ValueDomain::declared(self.view.type_info(result.oid).map(|info| &**info)),
            },
            (K::Call(call), _) if KEEP_DOMAINS.contains(&call.name.name()) => ValueDomain::Unknown,
            _ => ValueDomain::Base,
        }
    }

    /// Returns the domain of field `n` of a row type.
    pub(super) fn domain_of_field(&self, row: SqlType, n: usize) -> ValueDomain {
        let oid =
            row.oid.checked_sub(sextant_values::types::ROW_TYPE_OID_OFFSET).filter(|_| row.is_composite());
        // The columns of a view do not store their domains.
        let oid = oid.filter(|oid| self.view.relation(*oid).is_none() || self.view.table(*oid).is_some());
        let columns = oid.and_then(|oid| self.columns_of_rows(oid)).unwrap_or_default();
        let column = columns.iter().filter(|column| !column.dropped).nth(n);
        column.map_or(ValueDomain::Unknown, |column| ValueDomain::declared(column.declared.as_deref()))
    }
}
