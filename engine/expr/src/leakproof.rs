//! The registry of leakproof operations, which reveal nothing about their arguments except through their results: no value makes them
//! fail, and they have no effects. Only these may see a row before its policies and security barrier views have passed it.
//!
//! An operation that is not listed is not leakproof. The lists hold no more than PostgreSQL's, even where an operation cannot fail
//! here, because EXPLAIN ANALYZE shows how many hidden rows satisfy a leakproof condition.

use sextant_values::{SqlType, oids};

use crate::Expr;

/// The types whose comparisons are leakproof, besides `oid` and its aliases.
const COMPARED_TYPES: &[u32] = &[
    oids::BIT,
    oids::BOOL,
    oids::BPCHAR,
    oids::BYTEA,
    oids::CHAR,
    oids::CIDR,
    oids::DATE,
    oids::FLOAT4,
    oids::FLOAT8,
    oids::INET,
    oids::INT2,
    oids::INT4,
    oids::INT8,
    oids::INTERVAL,
    oids::MACADDR,
    oids::MACADDR8,
    oids::MONEY,
    oids::NAME,
    oids::PG_LSN,
    oids::TEXT,
    oids::TID,
    oids::TIME,
    oids::TIMESTAMP,
    oids::TIMESTAMPTZ,
    oids::TIMETZ,
    oids::UUID,
    oids::VARBIT,
    oids::VARCHAR,
    oids::XID8,
];

/// The leakproof functions and operators, each with the type of all its parameters.
const FUNCTIONS: &[(&str, u32)] = &[
    ("^@", oids::TEXT),
    ("md5", oids::BYTEA),
    ("md5", oids::TEXT),
    ("sha224", oids::BYTEA),
    ("sha256", oids::BYTEA),
    ("sha384", oids::BYTEA),
    ("sha512", oids::BYTEA),
    ("starts_with", oids::TEXT),
    ("~<=~", oids::TEXT),
    ("~<~", oids::TEXT),
    ("~>=~", oids::TEXT),
    ("~>~", oids::TEXT),
];

/// The leakproof casts: a source type, and its target types.
const CASTS: &[(u32, &[u32])] = &[
    (oids::BIT, &[oids::VARBIT]),
    (oids::BOOL, &[oids::INT4]),
    (oids::CIDR, &[oids::INET]),
    (oids::FLOAT4, &[oids::FLOAT8]),
    (oids::INT2, &[oids::INT4, oids::INT8, oids::FLOAT4, oids::FLOAT8, oids::NUMERIC]),
    (oids::INT4, &[oids::BOOL, oids::INT8, oids::FLOAT4, oids::FLOAT8, oids::NUMERIC]),
    (oids::INT8, &[oids::FLOAT4, oids::FLOAT8, oids::NUMERIC]),
    (oids::NAME, &[oids::TEXT, oids::VARCHAR]),
    (oids::OID, &[oids::INT8]),
    (oids::TEXT, &[oids::BPCHAR, oids::NAME, oids::VARCHAR]),
    (oids::VARCHAR, &[oids::BPCHAR, oids::NAME, oids::TEXT]),
];

/// Whether the comparison operators of a type are leakproof.
pub fn has_leakproof_comparisons(ty: SqlType) -> bool {
    ty.is_oid() || COMPARED_TYPES.contains(&ty.oid)
}

/// Whether the built-in function or operator with this name and these parameters is leakproof.
pub fn is_leakproof_function(name: &str, parameters: &[SqlType]) -> bool {
    match name {
        "=" | "<>" | "<" | "<=" | ">" | ">=" => {
            matches!(parameters, [a, b] if a.category() == b.category()
                && has_leakproof_comparisons(*a)
                && has_leakproof_comparisons(*b)
                && (a.oid == b.oid || ![oids::DATE, oids::TIMESTAMP, oids::TIMESTAMPTZ].contains(&a.oid)))
        }
        _ => FUNCTIONS.iter().any(|(own, ty)| *own == name && parameters.iter().all(|one| one.oid == *ty)),
    }
}

/// Whether a built-in cast is leakproof. One to a length or precision can fail for a value that does not fit.
pub fn is_leakproof_cast(from: SqlType, to: SqlType) -> bool {
    let is_relabelled =
        from.oid == to.oid && has_leakproof_comparisons(from) || from.is_oid_alias() && to.oid == oids::OID;
    let is_listed = || CASTS.iter().any(|(source, targets)| *source == from.oid && targets.contains(&to.oid));
    to.typmod < 0 && (is_relabelled || is_listed())
}

impl Expr {
    /// Whether the operation of this node is leakproof, whatever its operands are.
    pub fn is_leakproof_operation(&self) -> bool {
        match self {
            Expr::Const(_) | Expr::Column(_) | Expr::Param(_) | Expr::Outer(_) | Expr::Subquery(_) => true,
            Expr::And(_) | Expr::Or(_) | Expr::Not(_) | Expr::IsNull(..) | Expr::IsBool(..) => true,
            Expr::Case(..) | Expr::Coalesce(_) | Expr::Row(..) | Expr::Field(..) => true,
            Expr::Compare(_, ty, _)
            | Expr::Distinct(_, ty, _)
            | Expr::In(_, _, ty, _)
            | Expr::InSubquery(_, _, ty, _)
            | Expr::MinMax(_, ty, _) => has_leakproof_comparisons(*ty),
            Expr::Quantified(of) => of.comparison.is_leakproof(),
            Expr::Cast(cast) => is_leakproof_cast(cast.source_type, cast.target_type),
            Expr::Call(call) => is_leakproof_function(call.function.name, call.function.args),
            // Only a superuser can declare a routine LEAKPROOF.
            Expr::Routine(call) => call.callee.routine.leakproof,
            Expr::Unary(..) | Expr::Binary(..) | Expr::Switch(_) | Expr::Domain(..) => false,
            Expr::SubPlan(_) | Expr::NextVal(_) => false,
            Expr::Aggregate(_) | Expr::SetReturning(_) | Expr::Window(_) | Expr::Grouping(_) => false,
        }
    }

    /// Whether only leakproof operations receive values of the row, and the expression is not volatile.
    pub fn is_leakproof(&self) -> bool {
        self.passes_row_only_to_leakproof() && !self.is_volatile()
    }

    /// Whether a condition may be evaluated before those of a lower security level. One that reads no column may not: its errors and
    /// notices would tell that a hidden row has passed the conditions before it.
    pub fn is_leakproof_condition(&self) -> bool {
        !self.is_runtime_constant() && self.is_leakproof()
    }

    fn passes_row_only_to_leakproof(&self) -> bool {
        if self.is_runtime_constant() {
            return true;
        }
        let mut all = self.is_leakproof_operation();
        self.for_each_child(&mut |part| all = all && part.passes_row_only_to_leakproof());
        all
    }
}
