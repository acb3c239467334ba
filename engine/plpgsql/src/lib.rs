//! Compiles PL/pgSQL to a flat list of instructions over typed slots, and runs them.
//!
//! The machine is synchronous, and has no transaction. It stops with an [`Exit`] when it needs a statement,
//! a wait or a bound expression, and its driver in `sextant_sql` continues it afterwards.
//!
//! | module | job |
//! | --- | --- |
//! | `code` | variables and instructions |
//! | `compile` | syntax trees to code, with name resolution and static checks |
//! | `step` | bound expressions with their destinations, and assignments that change a value in place |
//! | `formula` | the computation of numbers and conditions in registers |
//! | `machine` | the state of one call, and the loop that runs its instructions |
//! | `conditions` | the names of error conditions |
//! | `options` | the settings `plpgsql.*` |

pub mod code;
mod compile;
mod conditions;
mod formula;
mod machine;
mod options;
mod step;

pub use compile::{
    CallTypes, SYSTEM_COLUMNS, TRANSITION_VARIABLES, TypeResolver, compile, compile_statements,
};
pub use conditions::known_code;
pub use machine::{
    Exit, Frame, Guard, Machine, RECORD_ERROR_ROUTINE, RowLoop, checked_row, unassigned_record_error,
};
pub use options::{ExtraCheck, Options, is_logged};
pub use step::{Action, Place, Step};
