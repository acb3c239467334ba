//! Deparses function calls: resolves the function and adds the implicit casts of its arguments.

use sextant_catalog::quote_if_needed;
use sextant_parser::ast::{FunctionCall, ObjectName};
use sextant_values::{SqlType, TypeCatalog};

use super::Deparser;
use super::term::{Call, Kind, Term, types};
use crate::aggregates::WindowFunction;
use crate::{aggregates, functions};

impl Deparser<'_> {
    pub(super) fn call<'q>(&self, call: &'q FunctionCall, ty: SqlType) -> Term<'q> {
        let args: Vec<Term<'q>> = call.args.iter().map(|arg| self.term(&arg.value)).collect();
        let made = self.notes.routines.get(&call.name.at.0).and_then(|oid| self.view.routine(*oid));
        if let Some(operator) = made.filter(|routine| routine.operator().is_some()) {
            return self.user_operator(operator, args, ty);
        }
        let wanted: Vec<SqlType> = match made {
            Some(routine) => routine.inputs().map(|input| input.of.ty).collect(),
            None => self.builtin_parameter_types(call, &types(&args)),
        };
        let converted = |(n, arg): (usize, Term<'q>)| match wanted.get(n) {
            Some(ty) if call.args[n].name.is_none() => self.converted(arg, *ty),
            _ => arg,
        };
        let args = args.into_iter().enumerate().map(converted);
        if let Some(spelling) = call.spelled {
            return Term::new(Kind::SpecialSyntax(spelling, args.collect()), ty);
        }
        let args = call.args.iter().map(|arg| arg.name.as_deref()).zip(args).collect();
        let name = match made {
            Some(routine) => self.cx.names.object_name(SqlType::REGPROC, routine.oid),
            None => None,
        };
        let name = name.unwrap_or_else(|| quote_if_needed(call.name.name()));
        Term::new(Kind::Call(Box::new(Call { name, args, variadic: call.variadic, source: call })), ty)
    }

    /// Returns the parameter types of the built-in function that `call` resolves to.
    fn builtin_parameter_types(&self, call: &FunctionCall, given: &[SqlType]) -> Vec<SqlType> {
        let name = call.name.name();
        let sorted: Vec<SqlType> =
            call.within_group.iter().map(|item| self.term(&item.value).resolution_type()).collect();
        let all = [given, &sorted].concat();
        let found = aggregates::find(name, &all).map(|found| found.types);
        let found = found.or_else(|_| WindowFunction::find(name, given).map(|found| found.types));
        let found = found.or_else(|_| functions::find(name, given).map(|found| found.types));
        found
            .or_else(|_| functions::find_set_returning(name, given).map(|found| found.types))
            .unwrap_or_default()
    }

    /// Returns the name of a collation as it is printed in SQL.
    pub(super) fn collation(&self, name: &ObjectName) -> String {
        let oid = sextant_catalog::stored_expr::collation_oid_in_name(name);
        let shown = oid.and_then(|oid| self.cx.names.collation_display_name(oid));
        shown.unwrap_or_else(|| quote_if_needed(name.name()))
    }
}
