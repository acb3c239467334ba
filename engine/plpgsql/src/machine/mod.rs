//! Runs the code of one call. A machine is used again for later calls, and keeps its bound steps.
//!
//! Invariant: a block with an EXCEPTION clause has no savepoint until the driver does something inside it.
//! The driver therefore installs only steps whose effects a rollback would not undo.
//!
//! | module | job |
//! | --- | --- |
//! | `frame` | the variables, and how steps change them |
//! | `loops` | the instructions of loops |
//! | `errors` | RAISE, exception handlers and GET DIAGNOSTICS |

mod errors;
mod frame;
mod loops;

use std::borrow::Cow;
use std::cell::Cell;
use std::sync::Arc;

pub(crate) use frame::store;
pub use frame::{Frame, Guard, RECORD_ERROR_ROUTINE, checked_row, unassigned_record_error};
pub use loops::RowLoop;
use sextant_expr::{EvalCx, Expr, Interrupt, Suspended};
use sextant_session::Notice;
use sextant_session::session::fast_paths::FastPath;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, oids};

use crate::code::{Code, Op, Slot, VariableKind};
use crate::formula::{Failure, Formula, Input};
use crate::step::{Action, Step};

/// Why a machine has stopped. Unless the variant says otherwise, the current instruction has yet to finish.
pub enum Exit {
    Returned,
    /// An error that has its CONTEXT. If a handler catches it, the driver must roll back first.
    Failed(SqlError),
    /// The time slice has ended between two instructions.
    Yield,
    /// The previous instruction has raised a notice.
    Notice(Notice),
    /// The previous instruction has filled the buffer of RETURN NEXT.
    OutputFull,
    /// The previous instruction has left a block that has a savepoint.
    ReleaseSavepoint,
    /// No step is installed for the instruction and the present types of its variables.
    NoStep,
    /// The next operand of the instruction's step must wait.
    Waiting(Box<Suspended>),
    /// The loop with this number needs more rows.
    NoRows(usize),
    Command,
}

/// What a machine knows about the bound form of one instruction.
#[derive(Default)]
struct Binding {
    step: Option<Arc<Step>>,
    guards: Vec<Guard>,
}

/// What the formulas of one run share.
struct FormulaState {
    is_allowed: bool,
    /// Uses are counted once for each run, which keeps thread-local storage out of loops.
    is_used: Cell<bool>,
    failure: Failure,
}

pub struct Machine {
    code: Arc<Code>,
    bindings: Vec<Binding>,
    pub frame: Frame,
}

impl Machine {
    #[must_use]
    pub fn new(code: Arc<Code>) -> Machine {
        let bindings = code.instructions.iter().map(|_| Binding::default()).collect();
        Machine { frame: Frame::new(&code), code, bindings }
    }

    /// Passes the values for [`Code::inputs`].
    #[inline]
    pub fn start(&mut self, inputs: impl IntoIterator<Item = Datum>) {
        for (slot, value) in self.code.inputs.iter().zip(inputs) {
            store(&mut self.frame.slots[*slot], value);
        }
    }

    /// Like [`Machine::start`], for the arguments of a function.
    pub fn start_with(&mut self, arguments: &[Datum]) {
        self.start(arguments.iter().cloned());
    }

    /// Frees the values of the finished call.
    pub fn reset(&mut self) {
        self.frame.reset(&self.code);
    }

    /// Sets the conditions under which the current instruction's plan applies, and the step with which the
    /// machine runs the instruction by itself.
    pub fn install(&mut self, guards: Vec<Guard>, step: Option<Arc<Step>>) {
        let type_of = |slot: Slot, field: Option<usize>| match (field, &self.code.variables[slot].kind) {
            (Some(n), _) => {
                Some(guards.iter().find(|guard| guard.slot == slot)?.shape.as_ref()?.fields.get(n)?.ty)
            }
            (None, VariableKind::Scalar(ty)) => Some(*ty),
            (None, VariableKind::Temporary) => Some(self.frame.types[slot]),
            (None, _) => None,
        };
        step.iter().for_each(|step| step.compile_formulas(&type_of));
        self.bindings[self.frame.address] = Binding { step, guards };
    }

    pub fn uninstall_all(&mut self) {
        self.bindings.fill_with(Binding::default);
    }

    /// Whether the guards that were installed for the current instruction hold.
    pub fn passes_guards(&mut self) -> bool {
        self.frame.passes(&mut self.bindings[self.frame.address].guards)
    }

    /// Returns the operand of the current instruction's step that is evaluated next.
    #[must_use]
    pub fn next_operand<'s>(&self, step: &'s Step) -> &'s Expr {
        step.subscripts.get(self.frame.subscripts.len()).unwrap_or(&step.value)
    }

    /// Takes the value of [`Machine::next_operand`]. Returns whether the instruction has finished.
    pub fn deliver(&mut self, step: &Step, value: Datum) -> SqlResult<bool> {
        if self.frame.subscripts.len() < step.subscripts.len() {
            self.frame.subscripts.push(frame::subscript(&value)?);
            return Ok(false);
        }
        self.frame.apply(&self.code, &step.action, value).map(|()| true)
    }

    /// Returns the result of a routine that does not return a set.
    pub fn take_result(&mut self) -> SqlResult<Datum> {
        self.frame.take_result(&self.code)
    }

    /// Runs instructions until the routine ends or needs its driver.
    pub fn run(&mut self, cx: &EvalCx<'_>) -> Exit {
        // Recursive calls can take long without any loop.
        if self.frame.should_yield() {
            return Exit::Yield;
        }
        let formulas = FormulaState {
            is_allowed: cx.ctx.allows_fast_path(FastPath::Formula),
            is_used: Cell::new(false),
            failure: Failure::new(None),
        };
        loop {
            let outcome = self.run_instructions(cx, &formulas);
            if formulas.is_used.take() {
                FastPath::Formula.count_use();
            }
            let error = match outcome {
                Ok(Exit::Failed(error)) => error,
                Ok(exit) => return exit,
                Err(Interrupt::Waiting(suspended)) => return Exit::Waiting(suspended),
                Err(Interrupt::Failed(error)) => self.with_context(error),
            };
            match self.catching_block(error.sqlstate).filter(|_| !cx.ctx.declines_offer(&error)) {
                Some(block) if block >= self.frame.savepoint_count => self.enter_handler(block, error),
                _ => return Exit::Failed(error),
            }
        }
    }

    fn run_instructions(&mut self, cx: &EvalCx<'_>, formulas: &FormulaState) -> Result<Exit, Interrupt> {
        let (code, bindings, frame) = (&*self.code, &mut self.bindings[..], &mut self.frame);
        loop {
            let address = frame.address;
            let Binding { step, guards } = &mut bindings[address];
            if let Some(step) = step
                && frame.passes(guards)
            {
                frame.run_step(code, step, cx, formulas)?;
                continue;
            }
            let jump = match &code.instructions[address].op {
                Op::Evaluate(_) => return Ok(Exit::NoStep),
                Op::Command(_) => return Ok(Exit::Command),
                Op::Return => return Ok(Exit::Returned),
                Op::Jump(to) => Some(to),
                Op::StartRange(range, end) => (!frame.start_range(code, range)?).then_some(end),
                Op::NextInRange(range, body) => frame.advance_range(range).then_some(body),
                Op::NextElement(elements, end) => (!frame.next_element(code, elements)?).then_some(end),
                Op::NextRow { row_loop, .. } if frame.row_loops[*row_loop].needs_rows() => {
                    return Ok(Exit::NoRows(*row_loop));
                }
                Op::NextRow { row_loop, into, end } => (!frame.next_row(*row_loop, *into)).then_some(end),
                Op::JumpIfNoRows(row_loop, to) => (!frame.row_loops[*row_loop].has_had_rows).then_some(to),
                Op::JumpUnlessReturned(slot, to) => (frame.types[*slot].oid == oids::VOID).then_some(to),
                Op::JumpUnlessAsserting(to) => (!frame.options(cx.ctx).checks_asserts).then_some(to),
                Op::Set(slot, value) => {
                    store(&mut frame.slots[*slot], value.clone());
                    None
                }
                Op::SetFound => {
                    frame.set_found(code, frame.row_count > 0);
                    None
                }
                Op::CheckWidth(row, width) if frame.has_width(*row, *width) => None,
                op => {
                    if let Some(exit) = frame.run_straight(code, op, cx)? {
                        frame.address += 1;
                        return Ok(exit);
                    }
                    None
                }
            };
            frame.address = jump.map_or(address + 1, |to| *to);
            if frame.address <= address && frame.should_yield() {
                return Ok(Exit::Yield);
            }
        }
    }
}

impl Frame {
    /// Returns the value of a formula, or `None` if the evaluator must decide it.
    #[inline(always)]
    fn word(
        &self,
        formula: &Formula,
        cx: &EvalCx<'_>,
        formulas: &FormulaState,
    ) -> Result<Option<i64>, Interrupt> {
        let FormulaState { is_allowed: true, is_used, failure } = formulas else { return Ok(None) };
        is_used.set(true);
        match formula.word(&Input { slots: &self.slots, cx, failure }) {
            None => failure.take().map_or(Ok(None), Err),
            word => Ok(word),
        }
    }

    #[inline(always)]
    fn run_step(
        &mut self,
        code: &Code,
        step: &Step,
        cx: &EvalCx<'_>,
        formulas: &FormulaState,
    ) -> Result<(), Interrupt> {
        if !step.subscripts.is_empty() {
            self.compute_subscripts(step, cx, formulas)?;
        }
        if let Some(formula) = step.formulas.get().and_then(|all| all.value.as_ref())
            && let Some(word) = self.word(formula, cx, formulas)?
        {
            match &step.action {
                Action::Set(slot) => formula.kind.assign(&mut self.slots[*slot], word),
                Action::Branch { when, to } if *when == (word != 0) => {
                    self.address = *to;
                    return Ok(());
                }
                Action::Branch { .. } => {}
                action => return Ok(self.apply(code, action, formula.kind.datum(word))?),
            }
            self.address += 1;
            return Ok(());
        }
        self.evaluate_step(code, step, cx)
    }

    #[inline(never)]
    fn compute_subscripts(
        &mut self,
        step: &Step,
        cx: &EvalCx<'_>,
        formulas: &FormulaState,
    ) -> Result<(), Interrupt> {
        for (n, expr) in step.subscripts.iter().enumerate() {
            let subscript = match step.formulas.get().and_then(|all| all.subscripts[n].as_ref()) {
                Some(formula) if let Some(word) = self.word(formula, cx, formulas)? => word as i32,
                _ => frame::subscript(&*expr.start(&self.slots, cx)?)?,
            };
            self.subscripts.push(subscript);
        }
        Ok(())
    }

    /// Finishes a step with the value that the evaluator computes.
    #[inline(always)]
    fn evaluate_step(&mut self, code: &Code, step: &Step, cx: &EvalCx<'_>) -> Result<(), Interrupt> {
        let value = match &step.action {
            Action::Branch { when, to } => {
                let is_true = match &step.value {
                    // A test would stop at a NULL operand, and skip the effects of the others.
                    all @ Expr::And(_) => all.start(&self.slots, cx)?.is_true(),
                    test => test.start_test(&self.slots, cx)?,
                };
                self.address = if is_true == *when { *to } else { self.address + 1 };
                return Ok(());
            }
            Action::Move { .. } => Datum::Null,
            // After an error, only a handler could read the variable's old value.
            Action::SetFromCall(slot)
                if let (true, Expr::Routine(call)) = (self.blocks.is_empty(), &step.value) =>
            {
                call.start_consuming(&mut self.slots, *slot, cx)?
            }
            // The operator `?` would copy the value once more.
            _ => match step.value.start(&self.slots, cx) {
                Ok(Cow::Owned(value)) => value,
                Ok(Cow::Borrowed(value)) => value.clone(),
                Err(stop) => return Err(stop),
            },
        };
        Ok(self.apply(code, &step.action, value)?)
    }

    /// Runs one of the rarer instructions that do not jump.
    #[inline(never)]
    fn run_straight(&mut self, code: &Code, op: &Op, cx: &EvalCx<'_>) -> SqlResult<Option<Exit>> {
        match op {
            Op::StartElements(elements) => self.start_elements(elements)?,
            Op::CheckWidth(..) => return Ok(self.report_wrong_width(cx.ctx)?.map(Exit::Notice)),
            Op::RequireAssigned(slot) if self.slots[*slot].is_null() => {
                return Err(unassigned_record_error(&code.variables[*slot].name));
            }
            Op::Try(_) => self.blocks.push((self.address, self.caught.len())),
            Op::EndTry => {
                self.blocks.pop();
                return Ok((self.blocks.len() < self.savepoint_count).then_some(Exit::ReleaseSavepoint));
            }
            Op::EndHandler => _ = self.caught.pop(),
            Op::Raise(raise) => return Ok(self.raise(raise, cx)?.map(Exit::Notice)),
            Op::Reraise => return Ok(Some(Exit::Failed(self.handled("RAISE without parameters")?.clone()))),
            Op::FailAssertion(message) => return Err(self.failed_assertion(*message, cx)),
            Op::Fail(error) => return Err(error.clone()),
            Op::Diagnostic(item, slot) if &**item == "row_count" => {
                let count = i64::try_from(self.row_count).unwrap_or(i64::MAX);
                self.set_temporary(*slot, Datum::Int8(count), SqlType::INT8);
            }
            Op::Diagnostic(item, slot) if let Some(oid) = item.strip_prefix("pg_routine_oid ") => {
                self.set_temporary(*slot, Datum::Oid(oid.parse().unwrap_or_default()), SqlType::OID);
            }
            Op::Diagnostic(item, slot) => {
                self.set_temporary(*slot, self.stacked_diagnostic(item)?, SqlType::TEXT)
            }
            Op::ReturnNext => return Ok(self.return_next(code)?.then_some(Exit::OutputFull)),
            _ => {}
        }
        Ok(None)
    }
}
