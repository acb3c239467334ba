//! Compiles blocks with their declarations and handlers, and the jumps that leave blocks and loops.

use sextant_parser::plpgsql::{Block, Condition, DataType, Declaration, DeclarationKind, SqlFragment};
use sextant_session::Notice;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Compiler, expression};
use crate::code::{Address, Command, Handlers, Location, Op, Slot, Source, Variable, VariableKind};
use crate::conditions::code_of;

/// The most warnings about hidden variables that a routine gets.
const SHADOWING_WARNINGS_MAX: usize = 100;

/// A construct around the statement that is being compiled.
pub(super) struct Enclosing {
    label: Option<String>,
    construct: Construct,
    /// The jumps of EXIT and of CONTINUE that have no destination yet.
    exits: Vec<Address>,
    continues: Vec<Address>,
}

#[derive(Clone, Copy)]
pub(super) enum Construct {
    Block,
    /// The statements that an EXCEPTION clause covers.
    Try,
    Handler,
    /// LOOP or WHILE.
    Loop,
    /// An integer FOR loop or FOREACH, which set FOUND.
    CountingLoop,
    RowLoop(usize),
}

impl Enclosing {
    fn is_loop(&self) -> bool {
        matches!(self.construct, Construct::Loop | Construct::CountingLoop | Construct::RowLoop(_))
    }
}

impl Compiler<'_> {
    pub(super) fn enter(&mut self, label: Option<&str>, construct: Construct) {
        let label = label.map(str::to_owned);
        self.enclosing.push(Enclosing { label, construct, exits: Vec::new(), continues: Vec::new() });
    }

    /// Ends the innermost construct. EXIT leads here.
    pub(super) fn leave(&mut self) {
        if let Some(left) = self.enclosing.pop() {
            left.exits.into_iter().for_each(|exit| self.land(exit));
            self.clean_up(left.construct);
        }
    }

    /// Makes CONTINUE of the innermost loop lead here.
    pub(super) fn land_continues(&mut self) {
        let jumps = self.enclosing.last_mut().map(|inner| std::mem::take(&mut inner.continues));
        jumps.into_iter().flatten().for_each(|jump| self.land(jump));
    }

    fn clean_up(&mut self, construct: Construct) {
        let op = match construct {
            Construct::Block | Construct::Loop => return,
            Construct::Try => Op::EndTry,
            Construct::Handler => Op::EndHandler,
            Construct::CountingLoop => Op::Set(self.code.found, Datum::Bool(true)),
            Construct::RowLoop(number) => Op::Command(Box::new(Command::CloseLoop(number))),
        };
        self.emit(op);
    }

    /// Emits what a jump must do that leaves all but the outermost `depth` constructs.
    pub(super) fn unwind_to(&mut self, depth: usize) {
        for level in (depth..self.enclosing.len()).rev() {
            self.clean_up(self.enclosing[level].construct);
        }
    }

    /// Compiles EXIT or CONTINUE, which starts at the byte `start` of the body.
    pub(super) fn jump_out(
        &mut self,
        is_exit: bool,
        label: Option<&String>,
        condition: Option<&SqlFragment>,
        start: usize,
    ) -> SqlResult<()> {
        let level = self.level_of(is_exit, label).map_err(|message| {
            let after_keyword = &self.body[start + if is_exit { "exit".len() } else { "continue".len() }..];
            let at = if label.is_some() { self.body.len() - after_keyword.trim_start().len() } else { start };
            self.at(SqlError::syntax(message), at)
        })?;
        let skip = condition.map(|condition| self.branch(&condition.text, false));
        self.unwind_to(level + 1);
        let jump = self.emit(Op::Jump(0));
        let Enclosing { exits, continues, .. } = &mut self.enclosing[level];
        (if is_exit { exits } else { continues }).push(jump);
        skip.into_iter().for_each(|skip| self.land(skip));
        Ok(())
    }

    fn level_of(&self, is_exit: bool, label: Option<&String>) -> Result<usize, String> {
        let Some(label) = label else {
            return self.enclosing.iter().rposition(Enclosing::is_loop).ok_or_else(|| match is_exit {
                true => "EXIT cannot be used outside a loop, unless it has a label".to_owned(),
                false => "CONTINUE cannot be used outside a loop".to_owned(),
            });
        };
        match self.enclosing.iter().rposition(|one| one.label.as_ref() == Some(label)) {
            Some(level) if is_exit || self.enclosing[level].is_loop() => Ok(level),
            Some(_) => Err(format!("block label \"{label}\" cannot be used in CONTINUE")),
            None => Err(format!(
                "there is no label \"{label}\" attached to any block or loop enclosing this statement"
            )),
        }
    }

    pub(super) fn block(&mut self, block: &Block) -> SqlResult<()> {
        let outer = self.open_scope(block.label.as_deref());
        for declaration in &block.declarations {
            self.declaration(declaration).map_err(|error| self.at(error, declaration.at))?;
        }
        self.enter(block.label.as_deref(), Construct::Block);
        if block.handlers.is_empty() {
            self.statements(&block.body)?;
        } else {
            self.body_with_handlers(block)?;
        }
        self.leave();
        self.close_scope(outer);
        Ok(())
    }

    fn body_with_handlers(&mut self, block: &Block) -> SqlResult<()> {
        // This instruction is replaced once the addresses of the handlers are known.
        let start = self.emit(Op::Jump(0));
        self.enter(None, Construct::Try);
        self.statements(&block.body)?;
        self.leave();
        let text = Variable { is_constant: true, ..self.variable_of(SqlType::TEXT, None) };
        let variables = ["sqlstate", "sqlerrm"].map(|name| self.declare(name, text.clone()));
        let (mut entries, mut ends) = (Vec::new(), Vec::new());
        for handler in &block.handlers {
            ends.push(self.emit(Op::Jump(0)));
            for condition in &handler.conditions {
                let is_others = matches!(condition, Condition::Name(name) if name == "others");
                entries.push((if is_others { None } else { Some(code_of(condition)?) }, self.here()));
            }
            self.enter(None, Construct::Handler);
            self.statements(&handler.body)?;
            self.leave();
        }
        ends.into_iter().for_each(|end| self.land(end));
        self.code.instructions[start].op = Op::Try(Box::new(Handlers { entries, variables }));
        Ok(())
    }

    fn declaration(&mut self, declaration: &Declaration) -> SqlResult<()> {
        let name = &declaration.name;
        (self.location, self.used_temporaries) = (Location::Initialization(declaration.line), 0);
        self.note_shadowing(name, declaration.at);
        let slot = match &declaration.what {
            DeclarationKind::Variable { constant, ty, not_null, default } => {
                let null_error = not_null.then(|| {
                    format!("null value cannot be assigned to variable \"{name}\" declared NOT NULL")
                });
                let typed = self.declared(ty).map_err(|error| {
                    let after_name =
                        self.body[declaration.at..].trim_start_matches(|c: char| !c.is_whitespace());
                    self.at(error, self.body.len() - after_name.trim_start().len())
                })?;
                let slot = self.allocate(Variable {
                    name: name.clone(),
                    is_constant: *constant,
                    null_error,
                    ..typed
                });
                self.initialize(slot, default.as_ref());
                slot
            }
            DeclarationKind::Alias(other) => self.find_plain(other).ok_or_else(|| {
                SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("variable \"{other}\" does not exist"))
            })?,
            DeclarationKind::Cursor { scroll, parameters, query } => {
                self.declare_cursor(declaration, *scroll, parameters, query)?
            }
        };
        // The name is added last, because in the default it still means an outer variable.
        self.add_name(name, slot);
        Ok(())
    }

    pub(super) fn note_shadowing(&mut self, name: &str, at: usize) {
        if self.code.shadowing_warnings.len() < SHADOWING_WARNINGS_MAX && self.find_plain(name).is_some() {
            let message = format!("variable \"{name}\" shadows a previously defined variable");
            let fields = self.at(SqlError::new("42712", message), at);
            self.code.shadowing_warnings.push(Notice { severity: "WARNING", fields });
        }
    }

    fn initialize(&mut self, slot: Slot, default: Option<&SqlFragment>) {
        match default {
            Some(default) => self.assign_slot(slot, expression(&default.text)),
            // A domain may reject NULL.
            None if self.code.variables[slot].user_type.is_some() => self.assign_slot(slot, Source::Null),
            None if self.enclosing.iter().any(Enclosing::is_loop) => {
                _ = self.emit(Op::Set(slot, Datum::Null))
            }
            None => {}
        }
    }

    /// Returns a variable of a declared type. COLLATE and `%TYPE` fix its collation.
    pub(super) fn declared(&self, ty: &DataType) -> SqlResult<Variable> {
        if let DataType::Collated(inner, collation) = ty {
            let variable = self.declared(inner)?;
            let VariableKind::Scalar(ty) = variable.kind else { return Ok(variable) };
            return Ok(Variable {
                kind: VariableKind::Scalar(self.resolver.collate(ty, collation)?),
                ..variable
            });
        }
        if let DataType::Of(names) = ty
            && let Some((slot, rest)) = self.find(names)
        {
            let other = &self.code.variables[slot];
            let field = match (&other.kind, rest) {
                (VariableKind::Row(shape), [name]) => shape.fields.iter().find(|field| field.name == *name),
                _ => None,
            };
            return Ok(match field {
                Some(field) => Variable::new(self.kind_of(field.ty)),
                None => Variable { user_type: other.user_type, ..Variable::new(other.kind.clone()) },
            });
        }
        if let DataType::Named(array) = ty
            && array.of_column
            && self.find(&array.name.parts).is_some()
        {
            let element = self.declared(&DataType::Of(array.name.parts.clone()))?;
            let (VariableKind::Scalar(ty), None) = (element.kind, element.user_type) else {
                return Err(SqlError::unsupported(
                    "an array of the %TYPE of a variable with a user-defined type",
                )
                .hint("Name the type itself."));
            };
            let array = sextant_catalog::identifiers::apply_array_bounds(ty, array)?;
            return Ok(Variable::new(self.kind_of(array)));
        }
        let (resolved, user_type) = self.resolver.resolve(ty)?;
        Ok(match ty {
            DataType::Named(_) => self.variable_of(resolved, user_type),
            _ => Variable { user_type, ..Variable::new(self.kind_of(resolved)) },
        })
    }
}
