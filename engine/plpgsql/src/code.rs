//! The compiled form of a routine. It holds no bound expressions, because PostgreSQL binds each one only
//! when it first runs, and a routine may create the objects that its later statements use.

use std::sync::Arc;

use sextant_parser::ast::{FetchDirection, IndirectionStep};
use sextant_parser::plpgsql::{Level, RaiseOption, VariableConflict};
use sextant_session::{Notice, VariableScope};
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType};

use crate::CallTypes;

/// The position of a variable in a frame.
pub type Slot = usize;
/// The position of an instruction in the code.
pub type Address = usize;

/// A routine, compiled for one set of argument types or for one trigger.
#[derive(Debug)]
pub struct Code {
    /// The routine's name as the CONTEXT of an error shows it.
    pub name: String,
    pub instructions: Vec<Instruction>,
    pub variables: Vec<Variable>,
    pub(crate) names: Vec<Name>,
    pub types: CallTypes,
    /// The number of parameters, which have the first slots.
    pub parameter_count: usize,
    /// The slots that the caller fills, in order: the input parameters, or the variables of a trigger.
    pub inputs: Vec<Slot>,
    pub outputs: Vec<Slot>,
    /// Whether the output parameters are the columns of the result, and not the result itself.
    pub(crate) has_output_columns: bool,
    pub found: Slot,
    /// The slot of the value of RETURN or RETURN NEXT. Its variable has the result type.
    pub result: Slot,
    /// The slot in which a query leaves the value of an expression.
    pub query_value: Slot,
    /// The slots of [`crate::TRANSITION_VARIABLES`], in a trigger function.
    pub transition_rows: Vec<Slot>,
    pub(crate) row_loop_count: usize,
    /// Whether this is a STABLE or IMMUTABLE trigger function that changes rows. It then runs as VOLATILE from
    /// its start, so that it does not write what it has computed from an old snapshot.
    pub is_writing_trigger: bool,
    pub conflict: VariableConflict,
    pub prints_strict_params: Option<bool>,
    /// A warning for each variable that hides another one.
    pub shadowing_warnings: Vec<Notice>,
}

/// A variable, or a value that the compiler keeps in a slot.
#[derive(Debug, Clone)]
pub struct Variable {
    pub name: String,
    pub kind: VariableKind,
    /// The OID of the declared type or of its elements, if that is user-defined. It may be a domain.
    pub user_type: Option<u32>,
    pub is_constant: bool,
    /// The message for an assignment of NULL, if that is an error.
    pub null_error: Option<String>,
}

#[derive(Debug, Clone)]
pub enum VariableKind {
    Scalar(SqlType),
    /// A named row type, with the columns that it had at compile time.
    Row(Arc<RowShape>),
    /// A `record`, which has the columns of its value.
    Record,
    /// An intermediate value, whose type the frame records with each assignment.
    Temporary,
}

/// One link in a chain of visible names, which leads from the innermost declaration outwards.
#[derive(Debug)]
pub(crate) struct Name {
    pub(crate) outer: Option<usize>,
    pub(crate) entry: NameEntry,
}

#[derive(Debug)]
pub(crate) enum NameEntry {
    /// The start of a scope, with its label.
    Scope(Option<String>),
    Variable(String, Slot),
}

#[derive(Debug)]
pub struct Instruction {
    pub op: Op,
    pub(crate) location: Location,
    /// The innermost name that the instruction's SQL can see.
    pub(crate) names: Option<usize>,
}

/// What the CONTEXT of an error says about an instruction.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Location {
    Statement(u32, &'static str),
    Initialization(u32),
    ResultCast,
    End,
    /// A statement (1-based) of an SQL function.
    SqlFunction(usize),
}

#[derive(Debug)]
pub enum Op {
    /// Computes a value and delivers it. Every expression and conversion is such an instruction.
    Evaluate(Box<Evaluation>),
    Set(Slot, Datum),
    /// Sets FOUND from ROW_COUNT. FETCH does so only after it has assigned its targets.
    SetFound,
    Jump(Address),
    /// Enters an integer FOR loop, or jumps to the address if its range is empty.
    StartRange(Range, Address),
    /// Jumps back to the body of an integer FOR loop unless its range has ended.
    NextInRange(Range, Address),
    StartElements(Elements),
    /// Takes the next element or slice for FOREACH, or jumps to the address.
    NextElement(Elements, Address),
    /// Takes the next row of a loop, or jumps to `end`. A query without rows yields one row of NULLs.
    NextRow {
        row_loop: usize,
        into: Slot,
        end: Address,
    },
    JumpIfNoRows(usize, Address),
    /// Jumps if CALL has returned nothing for the argument whose result would be in this slot.
    JumpUnlessReturned(Slot, Address),
    JumpUnlessAsserting(Address),
    /// Applies `strict_multi_assignment` to a row that has this many targets.
    CheckWidth(Slot, usize),
    /// Fails if a `record` variable has no row.
    RequireAssigned(Slot),
    /// Enters a block with an EXCEPTION clause.
    Try(Box<Handlers>),
    EndTry,
    EndHandler,
    Raise(Box<Raise>),
    Reraise,
    /// Fails an assertion, with the message in a slot.
    FailAssertion(Option<Slot>),
    Fail(SqlError),
    /// Reads an item of GET DIAGNOSTICS.
    Diagnostic(Box<str>, Slot),
    ReturnNext,
    Return,
    /// Work that the driver does.
    Command(Box<Command>),
}

/// The slots of an integer FOR loop. The body may assign the variable without affecting the counter.
#[derive(Debug, Clone, Copy)]
pub struct Range {
    pub(crate) variable: Slot,
    /// The first of three slots: the counter, its last value and the step.
    pub(crate) counter: Slot,
    pub(crate) is_reverse: bool,
}

/// The slots of FOREACH.
#[derive(Debug, Clone, Copy)]
pub struct Elements {
    /// The first of two slots: the array and the number of elements taken.
    pub array: Slot,
    pub into: Slot,
    pub(crate) slice: u32,
    /// Whether the loop's variable is an array, if that is known.
    pub(crate) is_target_array: Option<bool>,
}

#[derive(Debug)]
pub struct Handlers {
    /// The SQLSTATE or class that each handler catches, with `None` for OTHERS.
    pub(crate) entries: Vec<(Option<&'static str>, Address)>,
    /// The slots of SQLSTATE and SQLERRM.
    pub(crate) variables: [Slot; 2],
}

#[derive(Debug)]
pub struct Raise {
    pub(crate) level: Level,
    /// The SQLSTATE, and the condition as it was written.
    pub(crate) condition: Option<(&'static str, String)>,
    pub(crate) format: Option<String>,
    pub(crate) arguments: Vec<Slot>,
    pub(crate) options: Vec<(RaiseOption, Slot)>,
}

#[derive(Debug)]
pub struct Evaluation {
    pub source: Source,
    pub destination: Destination,
}

#[derive(Debug)]
pub enum Source {
    Expression(Expression),
    /// A temporary, which is read only once.
    Value(Slot),
    /// A temporary that holds the row of a query, and is read only once.
    Row(Slot),
    /// A column of the row in a temporary, or NULL if the row has fewer.
    Column(Slot, usize),
    Null,
}

#[derive(Debug)]
pub struct Expression {
    /// What follows SELECT in the equivalent query.
    pub text: String,
    /// The text of the whole assignment, which ends with the expression.
    pub assignment: Option<String>,
}

#[derive(Debug)]
pub enum Destination {
    Variable(Target),
    Temporary(Slot),
    /// The hidden variable of CASE, which does not take the collation of its value.
    CaseOperand(Slot),
    /// Jumps if the truth of the value is `when`. NULL counts as false.
    Branch {
        when: bool,
        to: Address,
    },
    Result,
    /// PERFORM, which only counts its rows.
    Discard,
}

/// A variable, or a part of it.
#[derive(Debug, Clone)]
pub struct Target {
    pub slot: Slot,
    /// The first name that was written, which may be a label.
    pub name: String,
    pub path: Vec<IndirectionStep>,
}

/// An instruction that needs the transaction.
#[derive(Debug)]
pub enum Command {
    Sql {
        text: String,
        into: Option<IntoRow>,
    },
    Call {
        text: String,
        arguments: Vec<Option<WritableArgument>>,
    },
    Execute {
        query: DynamicQuery,
        into: Option<IntoRow>,
    },
    ReturnQuery(Query),
    /// Opens a cursor variable, which a FOR loop may then read.
    Open {
        cursor: Slot,
        scroll: Option<bool>,
        query: Query,
        row_loop: Option<usize>,
    },
    OpenLoop {
        row_loop: usize,
        query: Query,
    },
    CloseLoop(usize),
    /// Runs FETCH, or MOVE if there is no slot for the row.
    Fetch {
        cursor: Slot,
        direction: fn(i64) -> FetchDirection,
        count: Option<Slot>,
        into: Option<Slot>,
    },
    Close(Slot),
    EndTransaction {
        commits: bool,
        chains: bool,
    },
    /// Reads PG_CONTEXT.
    CallStack(Slot),
    /// Reads PG_EXCEPTION_CONTEXT.
    ExceptionContext(Slot),
    /// Runs a statement (0-based) of an SQL function.
    SqlFunction(usize),
}

/// An INTO clause. The following instructions assign the row to its targets.
#[derive(Debug, Clone, Copy)]
pub struct IntoRow {
    pub is_strict: bool,
    pub slot: Slot,
}

/// An argument of CALL that is a variable, and the temporary that receives its result.
#[derive(Debug, Clone, Copy)]
pub struct WritableArgument {
    pub variable: Slot,
    pub result: Slot,
}

#[derive(Debug)]
pub enum Query {
    Static(String),
    Dynamic(DynamicQuery),
}

/// The temporaries with the command string of EXECUTE and the values of USING.
#[derive(Debug)]
pub struct DynamicQuery {
    pub text: Slot,
    pub using: Vec<Slot>,
}

impl Variable {
    #[must_use]
    pub fn new(kind: VariableKind) -> Variable {
        Variable { name: String::new(), kind, user_type: None, is_constant: false, null_error: None }
    }

    #[must_use]
    pub fn is_row(&self) -> bool {
        matches!(self.kind, VariableKind::Row(_) | VariableKind::Record)
    }

    /// Fails with 22005 for a constant.
    pub fn require_assignable(&self) -> SqlResult<()> {
        match self.is_constant {
            true => Err(SqlError::new("22005", format!("variable \"{}\" is declared CONSTANT", self.name))),
            false => Ok(()),
        }
    }
}

impl Expression {
    /// Returns the text as errors show it, and the kind of that text.
    #[must_use]
    pub fn shown(&self) -> (&str, &'static str) {
        match &self.assignment {
            Some(assignment) => (assignment, "PL/pgSQL assignment"),
            None => (&self.text, "SQL expression"),
        }
    }
}

impl Command {
    /// Whether the text of the command's statement is computed.
    #[must_use]
    pub fn is_dynamic(&self) -> bool {
        matches!(
            self,
            Command::Execute { .. }
                | Command::ReturnQuery(Query::Dynamic(_))
                | Command::Open { query: Query::Dynamic(_), .. }
                | Command::OpenLoop { query: Query::Dynamic(_), .. }
        )
    }

    /// Returns the text of the command's statement, unless it is computed or there is none.
    #[must_use]
    pub fn static_text(&self) -> Option<&str> {
        match self {
            Command::Sql { text, .. }
            | Command::Call { text, .. }
            | Command::ReturnQuery(Query::Static(text))
            | Command::Open { query: Query::Static(text), .. }
            | Command::OpenLoop { query: Query::Static(text), .. } => Some(text),
            _ => None,
        }
    }
}

impl Code {
    /// Returns the scopes that an instruction sees, innermost last.
    #[must_use]
    pub fn scopes_at(&self, address: Address) -> Vec<VariableScope> {
        let (mut scopes, mut variables) = (Vec::new(), Vec::new());
        for link in std::iter::successors(self.instructions[address].names, |link| self.names[*link].outer) {
            match &self.names[link].entry {
                NameEntry::Variable(name, slot) => variables.push((name.clone(), *slot)),
                NameEntry::Scope(label) => {
                    variables.reverse();
                    scopes.push(VariableScope {
                        label: label.clone(),
                        variables: std::mem::take(&mut variables),
                    });
                }
            }
        }
        scopes.reverse();
        scopes
    }

    /// Returns the line of CONTEXT for an instruction.
    #[must_use]
    pub fn context_line(&self, address: Address) -> String {
        let name = &self.name;
        match self.instructions[address].location {
            Location::Statement(line, kind) => format!("PL/pgSQL function {name} line {line} at {kind}"),
            Location::Initialization(line) => format!(
                "PL/pgSQL function {name} line {line} during statement block local variable initialization"
            ),
            Location::ResultCast => {
                format!("PL/pgSQL function {name} while casting return value to function's return type")
            }
            Location::End => format!("PL/pgSQL function {name}"),
            Location::SqlFunction(number) => format!("SQL function \"{name}\" statement {number}"),
        }
    }

    /// Returns the SQL statement that an instruction runs, for the CONTEXT of what that statement calls.
    #[must_use]
    pub fn statement_at(&self, address: Address) -> Option<String> {
        match &self.instructions[address].op {
            Op::Command(command) => command.static_text().map(str::to_owned),
            Op::Evaluate(evaluation) => match &**evaluation {
                Evaluation { source: Source::Expression(query), destination: Destination::Discard } => {
                    Some(format!("SELECT {}", query.text))
                }
                _ => None,
            },
            _ => None,
        }
    }
}
