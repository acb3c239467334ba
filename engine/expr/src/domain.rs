//! Checks values against domain constraints.

use std::sync::Arc;

use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::suspend::{Entry, Interrupt, Start, Step};
use super::{EvalCx, Expr};

/// The domain constraints that a value must satisfy: those of its own type, and those of its elements or fields.
#[derive(Debug, Clone, Default)]
pub struct DomainConstraints {
    pub oid: u32,
    pub schema: String,
    pub name: String,
    /// The domain's name as printed in error messages.
    pub display_name: String,
    pub not_null: bool,
    /// The CHECK constraints by name. Each is evaluated with the value as its only input column.
    pub checks: Vec<(String, Expr)>,
    /// The constraints of each element, if the value is an array.
    pub element_constraints: Option<Arc<DomainConstraints>>,
    /// The constraints of the fields by position, if the value is composite.
    pub field_constraints: Vec<(usize, Arc<DomainConstraints>)>,
}

impl DomainConstraints {
    /// Whether there is nothing to check.
    pub fn is_empty(&self) -> bool {
        !self.not_null
            && self.checks.is_empty()
            && self.element_constraints.is_none()
            && self.field_constraints.is_empty()
    }

    /// Whether any CHECK condition, at any level of nesting, satisfies `predicate`.
    pub(crate) fn has_check(&self, predicate: &dyn Fn(&Expr) -> bool) -> bool {
        let mut nested =
            self.element_constraints.iter().chain(self.field_constraints.iter().map(|(_, rules)| rules));
        self.checks.iter().any(|(_, check)| predicate(check))
            || nested.any(|rules| rules.has_check(predicate))
    }

    /// Calls `f` on each CHECK condition, at any level of nesting.
    pub fn for_each_check(&self, f: &mut dyn FnMut(&Expr)) {
        self.checks.iter().for_each(|(_, check)| f(check));
        let nested =
            self.element_constraints.iter().chain(self.field_constraints.iter().map(|(_, rules)| rules));
        nested.for_each(|rules| rules.for_each_check(f));
    }

    /// Checks a value against the constraints, failing with 23502 (NOT NULL) or 23514 (CHECK). A CHECK that evaluates to NULL
    /// passes. Fails with 0A000 if a CHECK would have to wait.
    pub fn check(&self, value: &Datum, cx: &EvalCx<'_>) -> SqlResult<()> {
        self.run(value, cx, &mut Start).map_err(Interrupt::into_error)
    }

    /// Checks a value. The positions count its elements or constrained fields, and then stand for its own checks.
    pub(crate) fn run(&self, value: &Datum, cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<()> {
        let position = entry.position();
        match (value, &self.element_constraints) {
            (Datum::Array(array), Some(rules)) => {
                for (n, item) in array.items.iter().enumerate().skip(position) {
                    rules.run(item, cx, entry).map_err(|stop| stop.at(n))?;
                }
            }
            (Datum::Record(record), _) => {
                for (n, (field, rules)) in self.field_constraints.iter().enumerate().skip(position) {
                    let Some(value) = record.values.get(*field) else { continue };
                    rules.run(value, cx, entry).map_err(|stop| stop.at(n))?;
                }
            }
            _ => {}
        }
        self.check_one(value, cx, entry).map_err(|stop| stop.at(usize::MAX))
    }

    /// Checks the fields of a composite value.
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn check_fields(&self, values: &[Datum], cx: &EvalCx<'_>) -> SqlResult<()> {
        self.field_constraints
            .iter()
            .try_for_each(|(n, rules)| values.get(*n).map_or(Ok(()), |value| rules.check(value, cx)))
    }

    fn check_one(&self, value: &Datum, cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<()> {
        if self.not_null && value.is_null() {
            let message = format!("domain {} does not allow null values", self.display_name);
            return Err(self.of_domain(SqlError::new(sqlstate::NOT_NULL_VIOLATION, message)).into());
        }
        for (n, (name, condition)) in self.checks.iter().enumerate().skip(entry.position()) {
            if condition.truth(std::slice::from_ref(value), cx, entry).map_err(|stop| stop.at(n))?
                == Some(false)
            {
                let message =
                    format!("value for domain {} violates check constraint \"{name}\"", self.display_name);
                let error = SqlError::new(sqlstate::CHECK_VIOLATION, message);
                return Err(self.of_domain(error).constraint(name.clone()).into());
            }
        }
        Ok(())
    }

    fn of_domain(&self, error: SqlError) -> SqlError {
        error.schema(self.schema.clone()).data_type(self.name.clone())
    }
}
