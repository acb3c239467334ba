//! Compiles assignments, and the distribution of a row over the targets of INTO, FOR and FETCH.

use sextant_parser::ast::{ColumnTarget, Expr, ExprKind, IndirectionStep, Subscript};
use sextant_parser::{Node, Walk};
use sextant_values::SqlResult;

use super::{Compiler, expression, unknown_variable};
use crate::code::{Destination, Op, Slot, Source, Target, VariableKind};

impl Compiler<'_> {
    /// Resolves the name of a target, which may start with a label.
    pub(super) fn find_target(&self, written: &ColumnTarget) -> SqlResult<Target> {
        let fields = written.path.iter().map_while(|step| match step {
            IndirectionStep::Field(name) => Some(name),
            _ => None,
        });
        let names: Vec<String> = std::iter::once(&written.name).chain(fields).take(3).cloned().collect();
        let (slot, rest) = self.find(&names).ok_or_else(|| unknown_variable(&names.join(".")))?;
        let path = written.path[names.len() - rest.len() - 1..].to_vec();
        Ok(Target { slot, name: written.name.clone(), path })
    }

    /// Resolves a target, which must not be a constant.
    pub(super) fn target(&self, written: &ColumnTarget) -> SqlResult<Target> {
        let placed = |error| self.at(error, written.at.0 as usize);
        let target = self.find_target(written).map_err(placed)?;
        self.code.variables[target.slot].require_assignable().map_err(placed)?;
        Ok(target)
    }

    pub(super) fn targets(&self, written: &[ColumnTarget]) -> SqlResult<Vec<Target>> {
        written.iter().map(|target| self.target(target)).collect()
    }

    pub(super) fn whole(&self, slot: Slot) -> Target {
        Target { slot, name: self.code.variables[slot].name.clone(), path: Vec::new() }
    }

    pub(super) fn is_whole_row(&self, target: &Target) -> bool {
        target.path.is_empty() && self.code.variables[target.slot].is_row()
    }

    pub(super) fn assign_slot(&mut self, slot: Slot, source: Source) {
        self.assign(self.whole(slot), source);
    }

    pub(super) fn assign(&mut self, mut target: Target, mut source: Source) {
        // The conversion of a row depends on its columns, which only its value may show.
        if self.is_whole_row(&target) && matches!(source, Source::Expression(_) | Source::Column(..)) {
            let value = self.temporary();
            self.evaluate(source, Destination::Temporary(value));
            source = Source::Value(value);
        }
        let outer = self.open_scope(None);
        for step in &mut target.path {
            match step {
                IndirectionStep::Subscript(Subscript::Index(index)) => self.precompute(index),
                IndirectionStep::Subscript(Subscript::Slice(low, high)) => {
                    low.iter_mut().chain(high).for_each(|bound| self.precompute(bound));
                }
                IndirectionStep::Field(_) | IndirectionStep::AllFields => {}
            }
        }
        self.evaluate(source, Destination::Variable(target));
        self.close_scope(outer);
    }

    /// Replaces a subscript by a hidden variable if it has a subquery or a call, which must run once, and
    /// before the value.
    fn precompute(&mut self, subscript: &mut Expr) {
        let (mut has_call, mut has_query) = (false, false);
        subscript.walk(
            &mut |node| has_call |= matches!(node, Node::Expr(Expr { kind: ExprKind::Call(_), .. })),
            &mut |_| has_query = true,
        );
        if has_query || has_call {
            let slot = self.temporary();
            self.evaluate(expression(&subscript.to_string()), Destination::Temporary(slot));
            let name = format!("__Subscript_{slot}__");
            self.add_name(&name, slot);
            subscript.kind = ExprKind::Column(vec![name]);
        }
    }

    /// Assigns the row in a temporary. A single row variable receives all of it.
    pub(super) fn assign_row(&mut self, targets: Vec<Target>, row: Slot) {
        if let [only] = &targets[..]
            && self.is_whole_row(only)
        {
            if let VariableKind::Row(shape) = &self.code.variables[only.slot].kind {
                let width = shape.fields.len();
                self.emit(Op::CheckWidth(row, width));
            }
            return self.assign_slot(only.slot, Source::Row(row));
        }
        self.emit(Op::CheckWidth(row, targets.len()));
        for (column, target) in targets.into_iter().enumerate() {
            self.assign(target, Source::Column(row, column));
        }
    }
}
