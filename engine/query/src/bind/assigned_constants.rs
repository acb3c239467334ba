//! Finds the errors of constants that a statement assigns to columns, such as a string that is too long.
//!
//! PostgreSQL raises them while it plans: even if no row matches, and before a trigger fires or a sequence
//! advances. PREPARE and stored definitions do not raise them, so the binder only collects the values.

use sextant_expr::immutable::DETACHED_SESSION;
use sextant_expr::rel::Rel;
use sextant_expr::{EvalCx, Expr};
use sextant_values::{Datum, SqlError, sqlstate};

use super::{Binder, InsertSource};

/// The assigned values that consist of casts and arithmetic on constants and parameters.
#[derive(Debug, Default)]
pub struct AssignedConstants(Vec<Expr>);

impl AssignedConstants {
    /// Returns the first error. `literals` has the values of the parameters if these stand for literals, and
    /// is otherwise empty.
    #[must_use]
    pub fn first_error(&self, literals: &[Datum]) -> Option<SqlError> {
        let errors = [sqlstate::STRING_TOO_LONG, sqlstate::NUMERIC_OUT_OF_RANGE, sqlstate::DIVISION_BY_ZERO];
        let mut cx = EvalCx::detached(&DETACHED_SESSION);
        cx.params = literals;
        let mut is_unknown = |part: &Expr| matches!(part, Expr::Param(n) if *n >= literals.len());
        let known = self.0.iter().filter(|value| !value.any_subexpr(&mut is_unknown));
        known.filter_map(|value| value.eval(&[], &cx).err()).find(|error| errors.contains(&error.sqlstate))
    }
}

fn varies(part: &Expr) -> bool {
    match part {
        Expr::Const(_) | Expr::Param(_) | Expr::Unary(..) | Expr::Binary(..) => false,
        Expr::Cast(cast) => cast.has_session_format || cast.depends_on_session(),
        _ => true,
    }
}

impl Binder<'_> {
    /// Records the new value of a column, if it is computed from constants.
    pub(super) fn note_assigned(&mut self, value: &Expr) {
        match value {
            Expr::Const(_) | Expr::Param(_) => {}
            Expr::Domain(value, _) => self.note_assigned(value),
            _ if self.is_stored_action || value.any_subexpr(&mut varies) => {}
            _ => self.assigned_constants.0.push(value.clone()),
        }
    }

    pub(super) fn note_inserted(&mut self, source: &InsertSource) {
        match source {
            InsertSource::Values(rows) => rows.iter().flatten().for_each(|value| self.note_assigned(value)),
            InsertSource::Query(Rel::Project(input, row)) => {
                let lists = match &**input {
                    Rel::Project(_, list) => std::slice::from_ref(list),
                    Rel::Values { rows, .. } => &rows[..],
                    _ => return row.iter().for_each(|value| self.note_assigned(value)),
                };
                for list in lists {
                    for mut value in row.iter().cloned() {
                        value.substitute_columns(list);
                        self.note_assigned(&value);
                    }
                }
            }
            InsertSource::Query(_) => {}
        }
    }
}
