//! Static checks of PL/pgSQL code: assignment targets must be writable variables, and RETURN, EXIT and CONTINUE must be valid
//! where they appear.

use std::sync::Arc;

use sextant_catalog::RoutineInfo;
use sextant_parser::ast::{ColumnTarget, IndirectionStep};
use sextant_parser::plpgsql::{Block, DeclarationKind, Function, Statement, StatementKind as K};
use sextant_query::bind::unknown_variable_error;
use sextant_session::routine_body::{BodyKind, ParsedBody, parse_body, parse_plpgsql_block};
use sextant_values::{SqlError, SqlResult, oids, sqlstate};

/// The variable names in one scope, each with a flag that is true for constants.
#[derive(Default)]
struct Scope {
    label: Option<String>,
    names: Vec<(String, bool)>,
    is_loop: bool,
}

struct Checker(Vec<Scope>, ReturnKind);

/// The kind of result that a routine has, which determines the valid forms of RETURN.
#[derive(Clone, Copy, PartialEq)]
enum ReturnKind {
    Rows {
        columns: bool,
    },
    Nothing,
    /// A procedure without OUT parameters.
    Call,
    Outputs,
    Value,
}

impl ReturnKind {
    fn of(routine: &RoutineInfo) -> ReturnKind {
        let has_outputs = routine.outputs().next().is_some();
        match () {
            () if routine.gives_rows => ReturnKind::Rows { columns: has_outputs },
            () if has_outputs => ReturnKind::Outputs,
            () if routine.is_procedure => ReturnKind::Call,
            () if matches!(routine.result.oid, oids::VOID | oids::EVENT_TRIGGER) => ReturnKind::Nothing,
            () => ReturnKind::Value,
        }
    }

    /// Checks a RETURN statement.
    fn check_return(self, has_value: bool) -> SqlResult<()> {
        let which = match (self, has_value) {
            (ReturnKind::Rows { .. }, true) => "function returning set",
            (ReturnKind::Nothing, true) => "function returning void",
            (ReturnKind::Call, true) => {
                return Err(SqlError::syntax("RETURN cannot have a parameter in a procedure"));
            }
            (ReturnKind::Outputs, true) => "function with OUT parameters",
            (ReturnKind::Value, false) => {
                return Err(SqlError::syntax("missing expression at or near \";\""));
            }
            _ => return Ok(()),
        };
        let message = format!("RETURN cannot have a parameter in {which}");
        let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message);
        Err(if let ReturnKind::Rows { .. } = self {
            error.hint("Use RETURN NEXT or RETURN QUERY.")
        } else {
            error
        })
    }

    fn check_returns_set(self, what: &str) -> SqlResult<()> {
        if let ReturnKind::Rows { .. } = self {
            return Ok(());
        }
        let message = format!("cannot use {what} in a non-SETOF function");
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
    }

    /// Checks a RETURN NEXT statement.
    fn check_return_next(self, has_value: bool) -> SqlResult<()> {
        self.check_returns_set("RETURN NEXT")?;
        match (self, has_value) {
            (ReturnKind::Rows { columns: true }, true) => {
                let message = "RETURN NEXT cannot have a parameter in function with OUT parameters";
                Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
            }
            (ReturnKind::Rows { columns: false }, false) => {
                Err(SqlError::syntax("missing expression at or near \";\""))
            }
            _ => Ok(()),
        }
    }
}

/// The variables that are predefined in every trigger function.
const OF_TRIGGERS: [&str; 12] = [
    "new",
    "old",
    "tg_name",
    "tg_when",
    "tg_level",
    "tg_op",
    "tg_relid",
    "tg_relname",
    "tg_table_name",
    "tg_table_schema",
    "tg_nargs",
    "tg_argv",
];

/// Checks the body of a routine, or of a DO block if `routine` is `None`.
pub(super) fn check(function: &Function, routine: Option<&RoutineInfo>) -> SqlResult<()> {
    let label = routine.map(|routine| routine.name.clone());
    let mut outer = Scope { label, ..Scope::default() };
    outer.names.push(("found".to_owned(), false));
    if let Some(routine) = routine {
        outer.names.extend(routine.parameters.iter().filter_map(|one| Some((one.name.clone()?, false))));
        outer.names.extend((1..=routine.parameters.len()).map(|n| (format!("${n}"), false)));
        if routine.is_trigger_function() {
            outer.names.extend(OF_TRIGGERS.map(|name| (name.to_owned(), false)));
        }
        if routine.is_event_trigger_function() {
            outer.names.extend(["tg_event", "tg_tag"].map(|name| (name.to_owned(), false)));
        }
    }
    Checker(vec![outer], routine.map_or(ReturnKind::Nothing, ReturnKind::of)).block(&function.block)
}

impl Checker {
    fn within(&mut self, scope: Scope, f: impl FnOnce(&mut Checker) -> SqlResult<()>) -> SqlResult<()> {
        self.0.push(scope);
        let result = f(self);
        self.0.pop();
        result
    }

    fn block(&mut self, block: &Block) -> SqlResult<()> {
        let constant =
            |declared: &DeclarationKind| matches!(declared, DeclarationKind::Variable { constant: true, .. });
        let names = block.declarations.iter().map(|one| (one.name.clone(), constant(&one.what)));
        let scope = Scope { label: block.label.clone(), names: names.collect(), is_loop: false };
        self.within(scope, |checker| {
            checker.statements(&block.body)?;
            for handler in &block.handlers {
                let names = ["sqlstate", "sqlerrm"].map(|name| (name.to_owned(), true)).into();
                let scope = Scope { names, ..Scope::default() };
                checker.within(scope, |checker| checker.statements(&handler.body))?;
            }
            Ok(())
        })
    }

    fn statements(&mut self, all: &[Statement]) -> SqlResult<()> {
        all.iter().try_for_each(|statement| self.statement(&statement.kind))
    }

    fn targets(&self, all: &[ColumnTarget]) -> SqlResult<()> {
        all.iter().try_for_each(|target| self.target(target))
    }

    /// Checks an assignment target. Fails with 42601 if it is not a variable, and with 22005 if it is a constant.
    fn target(&self, target: &ColumnTarget) -> SqlResult<()> {
        let find =
            |scope: &Scope, name: &str| scope.names.iter().rfind(|(own, _)| own == name).map(|one| one.1);
        let labelled = |scope: &Scope| match target.path.first() {
            Some(IndirectionStep::Field(name)) if scope.label.as_ref() == Some(&target.name) => {
                find(scope, name)
            }
            _ => None,
        };
        let found =
            self.0.iter().rev().find_map(|scope| find(scope, &target.name).or_else(|| labelled(scope)));
        match found {
            Some(false) => Ok(()),
            Some(true) => {
                let message = format!("variable \"{}\" is declared CONSTANT", target.name);
                Err(SqlError::new("22005", message))
            }
            None => Err(unknown_variable_error(&target.name)),
        }
    }

    fn looped(
        &mut self,
        label: &Option<String>,
        variable: Option<&String>,
        body: &[Statement],
    ) -> SqlResult<()> {
        let names = variable.map(|name| (name.clone(), false)).into_iter().collect();
        self.within(Scope { label: label.clone(), names, is_loop: true }, |checker| checker.statements(body))
    }

    /// Checks EXIT or CONTINUE. Fails with 42601 if there is no matching loop or block.
    fn jump(&self, word: &str, label: Option<&String>) -> SqlResult<()> {
        let Some(label) = label else {
            let message = match word {
                "EXIT" => "EXIT cannot be used outside a loop, unless it has a label",
                _ => "CONTINUE cannot be used outside a loop",
            };
            let has_loop = self.0.iter().any(|scope| scope.is_loop);
            return if has_loop { Ok(()) } else { Err(SqlError::syntax(message)) };
        };
        match self.0.iter().rfind(|scope| scope.label.as_ref() == Some(label)) {
            None => Err(SqlError::syntax(format!(
                "there is no label \"{label}\" attached to any block or loop enclosing this statement"
            ))),
            Some(scope) if word == "CONTINUE" && !scope.is_loop => {
                Err(SqlError::syntax(format!("block label \"{label}\" cannot be used in CONTINUE")))
            }
            Some(_) => Ok(()),
        }
    }

    fn statement(&mut self, kind: &K) -> SqlResult<()> {
        match kind {
            K::Block(block) => self.block(block),
            K::Assign { target, .. } => self.target(target),
            K::If { branches, otherwise } => {
                branches.iter().try_for_each(|(_, body)| self.statements(body))?;
                self.statements(otherwise)
            }
            K::Case { whens, otherwise, .. } => {
                whens.iter().try_for_each(|(_, body)| self.statements(body))?;
                self.statements(otherwise.as_deref().unwrap_or_default())
            }
            K::Loop { label, body } | K::While { label, body, .. } => self.looped(label, None, body),
            K::ForRange { label, variable, body, .. } | K::ForCursor { label, variable, body, .. } => {
                self.looped(label, Some(variable), body)
            }
            K::ForQuery { label, targets, body, .. } | K::ForDynamic { label, targets, body, .. } => {
                let is_known = self.targets(targets);
                if is_known.is_err() {
                    let message = "loop variable of loop over rows must be a record variable or list of scalar variables";
                    return Err(SqlError::syntax(message));
                }
                self.looped(label, None, body)
            }
            K::ForEach { label, targets, body, .. } => {
                self.targets(targets)?;
                self.looped(label, None, body)
            }
            K::Sql { into: Some(into), .. } | K::Execute { into: Some(into), .. } => {
                self.targets(&into.targets)
            }
            K::Diagnostics { items, .. } => items.iter().try_for_each(|(target, _)| self.target(target)),
            K::Fetch { targets, .. } => self.targets(targets),
            K::Exit { label, .. } => self.jump("EXIT", label.as_ref()),
            K::Continue { label, .. } => self.jump("CONTINUE", label.as_ref()),
            K::Return(value) => self.1.check_return(value.is_some()),
            K::ReturnNext(value) => self.1.check_return_next(value.is_some()),
            K::ReturnQuery(_) | K::ReturnDynamic { .. } => self.1.check_returns_set("RETURN QUERY"),
            _ => Ok(()),
        }
    }
}

/// Parses and statically checks the block of a DO statement.
pub(crate) fn checked_block(text: &str) -> SqlResult<Arc<ParsedBody>> {
    let code = parse_plpgsql_block(text)?;
    if let BodyKind::Block(function) = &code.kind {
        check(function, None)?;
    }
    Ok(code)
}

/// Statically checks the body of a new routine.
pub(crate) fn check_body(routine: &RoutineInfo) -> SqlResult<()> {
    match &parse_body(routine)?.kind {
        BodyKind::Block(function) => check(function, Some(routine)),
        BodyKind::Sql(_) => Ok(()),
    }
}
