//! Compiles LOOP, WHILE, FOR and FOREACH.

use sextant_parser::ast::ColumnTarget;
use sextant_parser::plpgsql::{SqlFragment, Statement};
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::blocks::Construct;
use super::{Compiler, expression};
use crate::code::{
    Command, Destination, Elements, Op, Query, Range, Slot, Source, Target, Variable, VariableKind,
};

/// The label and the statements of a loop.
pub(super) type Body<'t> = (Option<&'t str>, &'t [Statement]);

impl Compiler<'_> {
    /// Compiles a loop's statements, followed by the instruction that repeats them.
    fn loop_body(&mut self, (label, body): Body<'_>, construct: Construct, repeat: Op) -> SqlResult<()> {
        self.enter(label, construct);
        self.statements(body)?;
        self.land_continues();
        self.emit(repeat);
        Ok(())
    }

    pub(super) fn while_loop(&mut self, condition: Option<&SqlFragment>, body: Body<'_>) -> SqlResult<()> {
        let top = self.here();
        let end = condition.map(|condition| self.branch(&condition.text, false));
        self.loop_body(body, Construct::Loop, Op::Jump(top))?;
        end.into_iter().for_each(|end| self.land(end));
        self.leave();
        Ok(())
    }

    /// Allocates a slot for an integer that must not be NULL.
    pub(super) fn required_integer(&mut self, null_error: String) -> Slot {
        self.allocate(Variable {
            null_error: Some(null_error),
            ..Variable::new(VariableKind::Scalar(SqlType::INT4))
        })
    }

    /// Compiles an integer FOR loop. `limits` are its first value, its last value and its step.
    pub(super) fn range_loop(
        &mut self,
        (name, is_reverse): (&str, bool),
        limits: [Option<&SqlFragment>; 3],
        body: Body<'_>,
    ) -> SqlResult<()> {
        let slots = ["lower bound", "upper bound", "BY value"]
            .map(|limit| self.required_integer(format!("{limit} of FOR loop cannot be null")));
        for (slot, limit) in slots.into_iter().zip(limits) {
            match limit {
                Some(limit) => self.assign_slot(slot, expression(&limit.text)),
                None => _ = self.emit(Op::Set(slot, Datum::Int4(1))),
            }
        }
        let outer = self.open_scope(body.0);
        let variable = self.declare(name, Variable::new(VariableKind::Scalar(SqlType::INT4)));
        let range = Range { variable, counter: slots[0], is_reverse };
        let start = self.emit(Op::StartRange(range, 0));
        self.loop_body(body, Construct::CountingLoop, Op::NextInRange(range, start + 1))?;
        self.leave();
        self.land(start);
        self.close_scope(outer);
        Ok(())
    }

    pub(super) fn element_loop(
        &mut self,
        targets: &[ColumnTarget],
        (slice, value): (u32, &SqlFragment),
        body: Body<'_>,
    ) -> SqlResult<()> {
        let mut targets = self.targets(targets)?;
        let is_target_array = match &targets[..] {
            [only] if !only.path.is_empty() => None,
            [only] => {
                let Variable { kind, user_type, .. } = &self.code.variables[only.slot];
                let is_array = matches!(kind, VariableKind::Scalar(ty) if ty.element().is_some());
                // A domain over an array can hold an element or a slice.
                (!is_array || user_type.is_none()).then_some(is_array)
            }
            _ => Some(false),
        };
        let [array, _] = [(); 2].map(|()| self.allocate(Variable::new(VariableKind::Temporary)));
        let elements = Elements { array, into: self.temporary(), slice, is_target_array };
        self.evaluate(expression(&value.text), Destination::Temporary(array));
        self.emit(Op::StartElements(elements));
        let top = self.emit(Op::NextElement(elements, 0));
        match targets.len() {
            1 => self.assign(targets.remove(0), Source::Value(elements.into)),
            _ => self.assign_row(targets, elements.into),
        }
        self.loop_body(body, Construct::CountingLoop, Op::Jump(top))?;
        self.leave();
        self.land(top);
        self.emit(Op::Set(array, Datum::Null));
        Ok(())
    }

    fn new_row_loop(&mut self) -> usize {
        self.code.row_loop_count += 1;
        self.code.row_loop_count - 1
    }

    pub(super) fn query_loop(
        &mut self,
        targets: &[ColumnTarget],
        query: Query,
        body: Body<'_>,
    ) -> SqlResult<()> {
        if let [only] = targets
            && self.find_target(only).is_err()
        {
            let message =
                "loop variable of loop over rows must be a record variable or list of scalar variables";
            return Err(self.at(SqlError::syntax(message), only.at.0 as usize));
        }
        let (targets, row_loop) = (self.targets(targets)?, self.new_row_loop());
        self.command(Command::OpenLoop { row_loop, query });
        self.rows(row_loop, targets, body)
    }

    pub(super) fn cursor_loop(
        &mut self,
        name: &str,
        (cursor, arguments): (&str, &[SqlFragment]),
        body: Body<'_>,
    ) -> SqlResult<()> {
        let row_loop = self.new_row_loop();
        self.open_bound_cursor(cursor, arguments, Some(row_loop))?;
        let outer = self.open_scope(body.0);
        let variable = self.declare(name, Variable::new(VariableKind::Record));
        self.rows(row_loop, vec![self.whole(variable)], body)?;
        self.close_scope(outer);
        Ok(())
    }

    fn rows(&mut self, row_loop: usize, targets: Vec<Target>, body: Body<'_>) -> SqlResult<()> {
        let into = self.temporary();
        let top = self.emit(Op::NextRow { row_loop, into, end: 0 });
        self.assign_row(targets, into);
        let if_empty = self.emit(Op::JumpIfNoRows(row_loop, 0));
        self.loop_body(body, Construct::RowLoop(row_loop), Op::Jump(top))?;
        self.land(top);
        self.land(if_empty);
        self.leave();
        Ok(())
    }
}
