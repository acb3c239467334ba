//! Checks values against domain constraints.

use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::{EvalCx, Expr};

/// The constraints of a domain.
#[derive(Debug, Clone)]
pub struct DomainRules {
    pub oid: u32,
    pub schema: String,
    pub name: String,
    /// The domain's name as printed in error messages.
    pub display_name: String,
    pub not_null: bool,
    /// Whether the value is an array of the domain, so that each element is checked.
    pub(crate) of_elements: bool,
    /// The CHECK constraints by name. Each is evaluated with the value as its only input column.
    pub checks: Vec<(String, Expr)>,
}

impl DomainRules {
    /// Whether the domain has no constraints.
    pub fn is_empty(&self) -> bool {
        !self.not_null && self.checks.is_empty()
    }

    /// Checks a value against the constraints, failing with 23502 (NOT NULL) or 23514 (CHECK). A CHECK that evaluates to NULL
    /// passes.
    pub fn check(&self, value: &Datum, cx: &EvalCx<'_>) -> SqlResult<()> {
        match value {
            Datum::Array(array) if self.of_elements => {
                array.items.iter().try_for_each(|item| self.check_one(item, cx))
            }
            _ if self.of_elements => Ok(()),
            value => self.check_one(value, cx),
        }
    }

    fn check_one(&self, value: &Datum, cx: &EvalCx<'_>) -> SqlResult<()> {
        if self.not_null && value.is_null() {
            let message = format!("domain {} does not allow null values", self.display_name);
            return Err(self.of_domain(SqlError::new(sqlstate::NOT_NULL_VIOLATION, message)));
        }
        for (name, condition) in &self.checks {
            if matches!(*condition.eval(std::slice::from_ref(value), cx)?, Datum::Bool(false)) {
                let message =
                    format!("value for domain {} violates check constraint \"{name}\"", self.display_name);
                let error = SqlError::new(sqlstate::CHECK_VIOLATION, message);
                return Err(self.of_domain(error).constraint(name.clone()));
            }
        }
        Ok(())
    }

    fn of_domain(&self, error: SqlError) -> SqlError {
        error.schema(self.schema.clone()).data_type(self.name.clone())
    }
}
