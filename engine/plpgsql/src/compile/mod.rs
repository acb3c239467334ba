//! Compiles a syntax tree. Names become slots, control flow becomes jumps, and the operands of a statement
//! are computed into temporaries before it runs. The position of an error refers to the routine's body.
//!
//! | module | compiles |
//! | --- | --- |
//! | `signature` | parameters, the variables of triggers, and RETURN |
//! | `blocks` | blocks, declarations, exception handlers, EXIT and CONTINUE |
//! | `assignments` | assignments and the targets of rows |
//! | `loops` | loops |
//! | `statements` | conditions, RAISE and the other statements that need no transaction |
//! | `commands` | SQL statements and cursors |

mod assignments;
mod blocks;
mod commands;
mod loops;
mod signature;
mod statements;

use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;

use sextant_catalog::RoutineInfo;
use sextant_expr::InputCollation;
use sextant_parser::ast::ObjectName;
use sextant_parser::plpgsql::{DataType, Function, SqlFragment, VariableConflict};
use sextant_session::parse::char_position;
use sextant_session::{VariableScope, find_variable};
use sextant_values::functions::Volatility;
use sextant_values::{Collation, RowShape, SqlError, SqlResult, SqlType, oids};
pub use signature::{SYSTEM_COLUMNS, TRANSITION_VARIABLES};

use self::blocks::{Construct, Enclosing};
use self::commands::BoundCursor;
use crate::code::{
    Address, Code, Command, Destination, Evaluation, Expression, Instruction, Location, Name, NameEntry, Op,
    Slot, Source, Variable, VariableKind,
};

/// The types for which a routine is compiled.
#[derive(Debug, Clone, PartialEq)]
pub struct CallTypes {
    /// The type of each input parameter.
    pub arguments: Vec<SqlType>,
    /// The collation that the arguments have in common.
    pub collation: Option<Collation>,
    /// The OID and type modifier of the domain, if any, for which each polymorphic family stands.
    pub domains: [Option<(u32, i32)>; 2],
    pub result: SqlType,
    /// The columns that a returned row must have.
    pub columns: Option<Arc<RowShape>>,
    /// The columns of NEW and OLD.
    pub trigger_row: Option<Arc<RowShape>>,
}

impl CallTypes {
    /// Returns the types of a call without arguments.
    #[must_use]
    pub fn returning(result: SqlType) -> CallTypes {
        CallTypes {
            arguments: Vec::new(),
            collation: None,
            domains: [None; 2],
            result,
            columns: None,
            trigger_row: None,
        }
    }

    /// Returns the position in [`CallTypes::domains`] for a polymorphic type that can be or contain a domain.
    #[must_use]
    pub fn family_of(ty: SqlType) -> Option<usize> {
        match ty.oid {
            oids::ANYELEMENT | oids::ANYNONARRAY | oids::ANYARRAY => Some(0),
            oids::ANYCOMPATIBLE | oids::ANYCOMPATIBLENONARRAY | oids::ANYCOMPATIBLEARRAY => Some(1),
            _ => None,
        }
    }
}

/// The catalog, as the compiler needs it.
pub trait TypeResolver {
    /// Resolves a type that refers to no variable. Also returns the value for [`Variable::user_type`].
    fn resolve(&self, ty: &DataType) -> SqlResult<(SqlType, Option<u32>)>;

    fn collate(&self, ty: SqlType, collation: &ObjectName) -> SqlResult<SqlType>;

    /// Returns the columns of a named row type.
    fn columns(&self, ty: SqlType) -> Option<Arc<RowShape>>;
}

struct Compiler<'a> {
    code: Code,
    /// The routine, or `None` for a DO block.
    routine: Option<&'a RoutineInfo>,
    body: &'a str,
    resolver: &'a dyn TypeResolver,
    scopes: Vec<VariableScope>,
    /// The last link of `scopes` in [`Code::names`].
    names: Option<usize>,
    location: Location,
    enclosing: Vec<Enclosing>,
    cursors: HashMap<Slot, Rc<BoundCursor>>,
    /// The temporaries that all statements share, and how many of them the current one uses.
    temporaries: Vec<Slot>,
    used_temporaries: usize,
}

/// Compiles `function`, the parsed form of `body`. `routine` is `None` for a DO block.
pub fn compile(
    (name, routine): (String, Option<&RoutineInfo>),
    (body, function): (&str, &Function),
    types: &CallTypes,
    resolver: &dyn TypeResolver,
) -> SqlResult<Code> {
    let mut compiler = Compiler::new(name, routine, body, types, resolver);
    compiler.code.conflict = function.conflict;
    compiler.code.prints_strict_params = function.prints_strict_params;
    let label = routine.map_or("inline_code_block", |routine| &routine.name);
    compiler.open_scope(Some(label));
    compiler.declare_signature()?;
    compiler.enter(Some(label), Construct::Block);
    compiler.block(&function.block)?;
    compiler.leave();
    compiler.end_of_routine();
    Ok(compiler.code)
}

/// Returns the code of an SQL function with `count` statements. Its arguments have the first slots.
#[must_use]
pub fn compile_statements(
    routine: Option<&RoutineInfo>,
    count: usize,
    types: &CallTypes,
    resolver: &dyn TypeResolver,
) -> Code {
    let name = routine.map(|routine| routine.name.clone()).unwrap_or_default();
    let mut compiler = Compiler::new(name, routine, "", types, resolver);
    for ty in &types.arguments {
        let slot = compiler.allocate(Variable::new(compiler.kind_of(*ty)));
        compiler.code.inputs.push(slot);
    }
    compiler.allocate_fixed_slots();
    for number in 0..count {
        compiler.location = Location::SqlFunction(number + 1);
        compiler.command(Command::SqlFunction(number));
    }
    compiler.emit(Op::Return);
    compiler.code
}

impl<'a> Compiler<'a> {
    fn new(
        name: String,
        routine: Option<&'a RoutineInfo>,
        body: &'a str,
        types: &CallTypes,
        resolver: &'a dyn TypeResolver,
    ) -> Compiler<'a> {
        let code = Code {
            name,
            instructions: Vec::new(),
            variables: Vec::new(),
            names: Vec::new(),
            types: types.clone(),
            parameter_count: 0,
            inputs: Vec::new(),
            outputs: Vec::new(),
            has_output_columns: false,
            found: 0,
            result: 0,
            query_value: 0,
            transition_rows: Vec::new(),
            row_loop_count: 0,
            is_writing_trigger: false,
            conflict: VariableConflict::Column,
            prints_strict_params: None,

            shadowing_warnings: Vec::new(),
        };
        Compiler {
            code,
            routine,
            body,
            resolver,
            scopes: Vec::new(),
            names: None,
            location: Location::End,
            enclosing: Vec::new(),
            cursors: HashMap::new(),
            temporaries: Vec::new(),
            used_temporaries: 0,
        }
    }

    /// Gives an error the position of a byte of the body, unless it has one.
    fn at(&self, error: SqlError, offset: usize) -> SqlError {
        match char_position(self.body, offset).filter(|_| error.position.is_none()) {
            Some(position) => error.position(position),
            None => error,
        }
    }

    fn here(&self) -> Address {
        self.code.instructions.len()
    }

    fn emit(&mut self, op: Op) -> Address {
        sextant_resources::checkpoint();
        self.code.instructions.push(Instruction { op, location: self.location, names: self.names });
        self.here() - 1
    }

    fn command(&mut self, command: Command) -> Address {
        if let Some(routine) = self.routine
            && routine.volatility != Volatility::Volatile
            && (routine.is_trigger_function() || routine.is_event_trigger_function())
        {
            self.code.is_writing_trigger |= commands::writes(&command);
        }
        self.emit(Op::Command(Box::new(command)))
    }

    fn evaluate(&mut self, source: Source, destination: Destination) -> Address {
        self.emit(Op::Evaluate(Box::new(Evaluation { source, destination })))
    }

    /// Emits a jump for the case that the truth of a condition is `when`. [`Compiler::land`] completes it.
    fn branch(&mut self, condition: &str, when: bool) -> Address {
        self.evaluate(expression(condition), Destination::Branch { when, to: 0 })
    }

    /// Makes the jump at `from` lead to the next instruction that is emitted.
    fn land(&mut self, from: Address) {
        let here = self.here();
        match &mut self.code.instructions[from].op {
            Op::Jump(to)
            | Op::StartRange(_, to)
            | Op::NextElement(_, to)
            | Op::NextRow { end: to, .. }
            | Op::JumpIfNoRows(_, to)
            | Op::JumpUnlessReturned(_, to)
            | Op::JumpUnlessAsserting(to) => *to = here,
            Op::Evaluate(evaluation) => {
                if let Destination::Branch { to, .. } = &mut evaluation.destination {
                    *to = here;
                }
            }
            _ => {}
        }
    }

    fn allocate(&mut self, variable: Variable) -> Slot {
        self.code.variables.push(variable);
        self.code.variables.len() - 1
    }

    /// Returns a slot that keeps its value until the next statement starts.
    fn temporary(&mut self) -> Slot {
        if self.used_temporaries == self.temporaries.len() {
            let slot = self.allocate(Variable::new(VariableKind::Temporary));
            self.temporaries.push(slot);
        }
        self.used_temporaries += 1;
        self.temporaries[self.used_temporaries - 1]
    }

    /// Computes an expression into a temporary.
    fn operand(&mut self, value: &SqlFragment) -> Slot {
        let slot = self.temporary();
        self.evaluate(expression(&value.text), Destination::Temporary(slot));
        slot
    }

    fn kind_of(&self, ty: SqlType) -> VariableKind {
        match self.resolver.columns(ty) {
            Some(shape) => VariableKind::Row(shape),
            // A polymorphic type remains only while a new routine is checked, and may turn out to be a row.
            None if ty.oid == SqlType::RECORD.oid || sextant_session::is_polymorphic(ty) => {
                VariableKind::Record
            }
            None => VariableKind::Scalar(ty),
        }
    }

    /// Returns a variable of type `ty` with the collation of the call.
    fn variable_of(&self, ty: SqlType, user_type: Option<u32>) -> Variable {
        let ty = InputCollation(self.code.types.collation).apply_to(ty);
        Variable { user_type, ..Variable::new(self.kind_of(ty)) }
    }

    fn link(&mut self, entry: NameEntry) {
        self.code.names.push(Name { outer: self.names, entry });
        self.names = Some(self.code.names.len() - 1);
    }

    /// Opens a scope, and returns the argument for [`Compiler::close_scope`].
    fn open_scope(&mut self, label: Option<&str>) -> Option<usize> {
        let (outer, label) = (self.names, label.map(str::to_owned));
        self.link(NameEntry::Scope(label.clone()));
        self.scopes.push(VariableScope { label, variables: Vec::new() });
        outer
    }

    fn close_scope(&mut self, outer: Option<usize>) {
        self.scopes.pop();
        self.names = outer;
    }

    fn add_name(&mut self, name: &str, slot: Slot) {
        self.link(NameEntry::Variable(name.to_owned(), slot));
        if let Some(scope) = self.scopes.last_mut() {
            scope.variables.push((name.to_owned(), slot));
        }
    }

    fn declare(&mut self, name: &str, variable: Variable) -> Slot {
        let slot = self.allocate(Variable { name: name.to_owned(), ..variable });
        self.add_name(name, slot);
        slot
    }

    fn find<'n>(&self, names: &'n [String]) -> Option<(Slot, &'n [String])> {
        find_variable(&self.scopes, names, |slot| self.code.variables[slot].is_row())
    }

    fn find_plain(&self, name: &str) -> Option<Slot> {
        self.find(&[name.to_owned()]).map(|(slot, _)| slot)
    }
}

fn expression(text: &str) -> Source {
    Source::Expression(Expression { text: text.to_owned(), assignment: None })
}

fn unknown_variable(name: &str) -> SqlError {
    SqlError::syntax(format!("\"{name}\" is not a known variable"))
}
