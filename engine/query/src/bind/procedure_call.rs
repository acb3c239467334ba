//! Binds CALL, which has arguments for OUT parameters too. They help to choose the procedure, but are not
//! evaluated.

use std::sync::Arc;

use sextant_catalog::RoutineInfo;
use sextant_expr::{Callee, Expr, RoutineCall, aggregates};
use sextant_parser::ast::{Argument, ExprKind, FunctionCall};
use sextant_session::is_polymorphic;
use sextant_values::cast::Context;
use sextant_values::functions::resolve::{Callable, resolve};
use sextant_values::{SqlError, SqlResult, SqlType, oids, sqlstate};

use super::routine::{Candidate, RoutineResolution, ast_name, resolve_polymorphic};
use super::{Binder, Scope};

/// A procedure whose parameters are matched to all arguments of a CALL.
struct Procedure {
    routine: Arc<RoutineInfo>,
    /// The parameter type for each argument.
    types: Vec<SqlType>,
    /// The positions of the arguments for OUT parameters.
    outputs: Vec<usize>,
    /// The call without those arguments.
    input_call: FunctionCall,
}

impl Procedure {
    /// Returns `None` if the number or the names of the arguments do not fit.
    fn of(routine: &Arc<RoutineInfo>, call: &FunctionCall) -> Option<Procedure> {
        let (all, mut outputs) = (&routine.parameters, Vec::new());
        let mut input_call = FunctionCall { args: Vec::new(), ..call.clone() };
        for (n, arg) in call.args.iter().enumerate() {
            let parameter = match &arg.name {
                Some(name) => all.iter().find(|one| one.name.as_ref() == Some(name)),
                None => all.get(n).or(all.last().filter(|_| routine.is_variadic())),
            }?;
            match parameter.way.is_input() {
                true => input_call.args.push(arg.clone()),
                false => outputs.push((n, parameter.of.ty)),
            }
        }
        if !routine.is_procedure || outputs.len() + routine.inputs().count() != all.len() {
            return None;
        }
        let inputs = Candidate::of(routine, &input_call)?;
        let mut types = (0..input_call.args.len()).map(|n| inputs.arg(n)).collect::<Option<Vec<_>>>()?;
        outputs.iter().for_each(|(n, ty)| types.insert(*n, *ty));
        let outputs = outputs.into_iter().map(|(n, _)| n).collect();
        Some(Procedure { routine: routine.clone(), types, outputs, input_call })
    }
}

impl Callable for Procedure {
    fn arg(&self, n: usize) -> Option<SqlType> {
        self.types.get(n).copied()
    }

    fn takes_count(&self, count: usize) -> bool {
        count == self.types.len()
    }

    fn is_operator(&self) -> bool {
        false
    }

    fn result(&self) -> SqlType {
        SqlType::VOID
    }
}

impl Binder<'_> {
    /// Resolves the procedure of a CALL statement and binds its arguments.
    pub fn bind_procedure_call(&mut self, call: &FunctionCall) -> SqlResult<RoutineCall> {
        let name = ast_name(&call.name);
        self.check_schema_of_routine(&call.name)?;
        for arg in &call.args {
            if let Some(n) = self.void_parameter(arg) {
                self.param_types[n] = None;
            }
        }
        let mut routines = self.routines_by_name(&call.name);
        let fitting = self.fitting_procedures(call, &routines)?;
        let procedure_of = |oid: u32| fitting.iter().find(|one| one.routine.oid == oid);
        // If none fits, the call may still leave out all OUT arguments.
        if let Some(first) = fitting.first() {
            routines.retain(|one| match one.is_procedure {
                true => procedure_of(one.oid).is_some_and(|own| own.outputs == first.outputs),
                false => first.outputs.is_empty(),
            });
        }
        let input_call = fitting.first().map_or(call, |first| &first.input_call);
        match self.routine_or_args(input_call, &routines, &Scope::default(), true)? {
            RoutineResolution::Routine(callee, args, _) => {
                self.check_polymorphic_outputs(call, &callee)?;
                if let Some(procedure) = procedure_of(callee.routine.oid) {
                    self.infer_output_parameters(call, procedure, &callee)?;
                }
                Ok(RoutineCall { callee, args })
            }
            RoutineResolution::Other(args) => {
                let types: Vec<String> = args.iter().map(|arg| self.type_display_name(arg.ty)).collect();
                if sextant_functions::exists(&name) || !aggregates::overloads(&name).is_empty() {
                    let message = format!("{name}({}) is not a procedure", types.join(", "));
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                        .hint("To call a function, use SELECT."));
                }
                Err(self.with_position(undefined_procedure(&name, &types), call.name.at))
            }
        }
    }

    /// Returns the index of the statement parameter that an argument consists of, if the client has declared it
    /// as `void`. JDBC marks the place of a result in this way.
    pub(super) fn void_parameter(&self, arg: &Argument) -> Option<usize> {
        let ExprKind::Parameter(number) = arg.value.kind else { return None };
        let n = usize::try_from(number).ok()?.checked_sub(1)?;
        let ty = self.param_types.get(n).copied().flatten()?;
        (self.variables.is_none() && ty.oid == oids::VOID).then_some(n)
    }

    /// Returns the procedures that fit a call, without those that its OUT arguments rule out.
    fn fitting_procedures(
        &mut self,
        call: &FunctionCall,
        routines: &[Arc<RoutineInfo>],
    ) -> SqlResult<Vec<Procedure>> {
        let mut all: Vec<Procedure> = routines.iter().filter_map(|one| Procedure::of(one, call)).collect();
        let outputs = |one: &Procedure| -> Vec<(usize, u32)> {
            one.outputs.iter().map(|n| (*n, one.types[*n].oid)).collect()
        };
        if all.iter().any(|one| outputs(one) != outputs(&all[0])) {
            let args = self.given_arguments(call, &Scope::default())?;
            let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
            let best = resolve(&all, &given).map(|chosen| outputs(chosen.function));
            if let Ok(best) = best {
                all.retain(|one| outputs(one) == best);
            }
        }
        Ok(all)
    }

    /// Gives types to the statement parameters in OUT arguments.
    fn infer_output_parameters(
        &mut self,
        call: &FunctionCall,
        procedure: &Procedure,
        callee: &Callee,
    ) -> SqlResult<()> {
        if self.variables.is_some() {
            return Ok(());
        }
        for &n in &procedure.outputs {
            // Any expression can hold the place of an OUT parameter, even an unknown name.
            let Ok(arg) = self.expr(&call.args[n].value, &Scope::default()) else { continue };
            if arg.ty.oid == oids::UNKNOWN && matches!(arg.expr, Expr::Param(_)) {
                let ty = resolve_polymorphic(procedure.types[n], &callee.routine, &callee.arg_types);
                self.coerce(arg, ty, Context::Implicit)?;
            }
        }
        Ok(())
    }

    /// Checks that the arguments for polymorphic OUT parameters have the types that the inputs give them.
    fn check_polymorphic_outputs(&mut self, call: &FunctionCall, callee: &Callee) -> SqlResult<()> {
        let routine = &callee.routine;
        if !routine.outputs().any(|output| is_polymorphic(output.of.ty)) {
            return Ok(());
        }
        let given = self.given_arguments(call, &Scope::default())?;
        let fits = call.args.iter().zip(&given).enumerate().all(|(n, (written, given))| {
            let by_name =
                routine.parameters.iter().find(|one| written.name.is_some() && one.name == written.name);
            let output = by_name
                .or(routine.parameters.get(n))
                .filter(|one| !one.way.is_input() && is_polymorphic(one.of.ty));
            output.is_none_or(|one| {
                [oids::UNKNOWN, resolve_polymorphic(one.of.ty, routine, &callee.arg_types).oid]
                    .contains(&given.ty.oid)
            })
        });
        if fits {
            return Ok(());
        }
        let types: Vec<String> = given.iter().map(|arg| self.type_display_name(arg.ty)).collect();
        Err(self.with_position(undefined_procedure(&ast_name(&call.name), &types), call.name.at))
    }
}

fn undefined_procedure(name: &str, types: &[String]) -> SqlError {
    SqlError::new(
        sqlstate::UNDEFINED_FUNCTION,
        format!("procedure {name}({}) does not exist", types.join(", ")),
    )
    .hint(
        "No procedure matches the given name and argument types. You might need to add explicit type casts.",
    )
}
