//! Deparses function calls: resolves the function and adds the implicit casts of its arguments.

use sextant_catalog::{Extension, FIRST_USER_OID, Parameter, RoutineInfo, quote_if_needed};
use sextant_expr::aggregates::{InputOrder, WindowFunction};
use sextant_expr::{Function, aggregates};
use sextant_functions::common_type;
use sextant_parser::ast::{FunctionCall, ObjectName};
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{SqlType, TypeCategory, oids};

use super::Deparser;
use super::relations::{ResolvedName, Source};
use super::term::{Call, Kind, Term, has_function, types};
use crate::bind::ResolvedType;
use crate::bind::declared::declared_argument_types;

impl Deparser<'_> {
    pub(super) fn call<'q>(&self, call: &'q FunctionCall, ty: SqlType) -> Term<'q> {
        let args: Vec<Term<'q>> = call.args.iter().map(|arg| self.term(&arg.value)).collect();
        let made = self.notes.routines.get(&call.name.at.0).and_then(|oid| self.view.routine(*oid));
        if let Some(operator) = made.filter(|routine| routine.operator().is_some()) {
            return self.user_operator(operator, args, ty);
        }
        let name = call.name.name();
        let (name, args, variadic) = match made {
            Some(routine) => {
                let (args, variadic) = self.routine_arguments(routine, call, args);
                (self.routine_name(routine), args, variadic)
            }
            None => {
                if let Some(cast) = self.call_as_cast(call, &args) {
                    return cast;
                }
                let wanted = self.builtin_parameter_types(call, &types(&args));
                let (args, variadic) = self.builtin_arguments(call, args, &wanted);
                let schema = Extension::from_stored_qualifier(&call.name)
                    .and_then(|extension| self.view.namespace_name(self.view.extension_schema(extension)?));
                let name = match schema {
                    Some(schema) => format!("{}.{name}", quote_if_needed(schema)),
                    None => self.builtin_name(name, &wanted),
                };
                (name, args, variadic)
            }
        };
        if let Some(spelling) = call.spelled {
            return Term::new(Kind::SpecialSyntax(spelling, args), ty);
        }
        let args = call.args.iter().map(|arg| arg.name.as_deref()).zip(args).collect();
        Term::new(Kind::Call(Box::new(Call { name, args, variadic, source: call })), ty)
    }

    /// Converts `row.name` if it stands for the call `name(row)`.
    pub(super) fn row_call<'q>(&self, row: &Term<'q>, name: &str, ty: SqlType) -> Option<Term<'q>> {
        let is_it = |(called, of, _): &&(String, u32, _)| called == name && *of == row.ty.oid;
        let (.., routine) = self.notes.row_calls.iter().find(is_it)?;
        let name = match routine.and_then(|oid| self.view.routine(oid)) {
            Some(routine) => self.routine_name(routine),
            None => self.builtin_name(name, &[]),
        };
        Some(Term::new(Kind::RowCall(name, Box::new(row.clone())), ty))
    }

    /// Converts the qualified name `table.name` if it stands for the call `name(table.*)`.
    pub(super) fn table_call<'q>(&self, names: &[String], ty: SqlType) -> Option<Term<'q>> {
        let [.., table, name] = names else { return None };
        let named @ ResolvedName::Row(level, entry) = self.named(std::slice::from_ref(table))? else {
            return None;
        };
        let own = match self.levels[level].entries[entry].source {
            Source::Relation(oid) => oid + ROW_TYPE_OID_OFFSET,
            _ => oids::RECORD,
        };
        let row = |oid| Term::new(Kind::Named(named.clone()), SqlType::from_oid_unchecked(oid));
        [own, oids::RECORD].into_iter().find_map(|oid| self.row_call(&row(oid), name, ty))
    }

    /// Converts a call such as `text(x)` if it is a cast for which PostgreSQL has no function.
    fn call_as_cast<'q>(&self, call: &'q FunctionCall, args: &[Term<'q>]) -> Option<Term<'q>> {
        let ([arg], [given]) = (&call.args[..], &types(args)[..]) else { return None };
        if let Some((_, ty)) = Extension::installable_type(call.name.name())
            && sextant_functions::find(call.name.name(), &[*given]).is_err()
        {
            return Some(self.cast_to(&arg.value, &ResolvedType { ty, user_type: None }));
        }
        let ty = SqlType::from_name(call.name.name()).filter(|ty| ty.category() != TypeCategory::Pseudo)?;
        let is_function = sextant_functions::find(call.name.name(), &[*given]).is_ok()
            || given.oid != ty.oid && has_function(*given, ty);
        (given.oid == oids::UNKNOWN || !is_function)
            .then(|| self.cast_to(&arg.value, &ResolvedType { ty, user_type: None }))
    }

    /// Coerces the arguments of a user-defined routine. Also returns whether the last one is a VARIADIC array.
    fn routine_arguments<'q>(
        &self,
        routine: &RoutineInfo,
        call: &FunctionCall,
        args: Vec<Term<'q>>,
    ) -> (Vec<Term<'q>>, bool) {
        let inputs: Vec<&Parameter> = routine.inputs().collect();
        let spread =
            inputs.last().filter(|_| routine.is_variadic() && !call.variadic && call.within_group.is_empty());
        let spread =
            spread.filter(|_| args.len() >= inputs.len() && call.args.iter().all(|arg| arg.name.is_none()));
        let args = match spread {
            Some(last) => self.with_variadic_array(args, inputs.len() - 1, last.of.ty.element()),
            None => args,
        };
        let passed = args.into_iter().zip(&call.args).enumerate().map(|(n, (arg, written))| {
            let parameter = match &written.name {
                Some(name) => inputs.iter().find(|input| input.name.as_ref() == Some(name)),
                None => inputs.get(n),
            };
            parameter.into_iter().fold(arg, |arg, parameter| self.passed_as(arg, parameter.of))
        });
        (passed.collect(), call.variadic || spread.is_some())
    }

    /// Coerces the arguments of a built-in function to `wanted`. Also returns whether the last one is a VARIADIC array.
    fn builtin_arguments<'q>(
        &self,
        call: &FunctionCall,
        args: Vec<Term<'q>>,
        wanted: &[SqlType],
    ) -> (Vec<Term<'q>>, bool) {
        let function =
            sextant_functions::find(call.name.name(), &types(&args)).ok().map(|found| found.function);
        let declared = |n: usize| function.and_then(|function| function.args.get(n).or(function.args.last()));
        let is_spread =
            |n: usize| function.is_some_and(|function| function.variadic && n + 1 >= function.args.len());
        let converted = args.into_iter().enumerate().map(|(n, arg)| match wanted.get(n) {
            _ if call.args[n].name.is_some() || call.variadic && n + 1 == call.args.len() => arg,
            _ if is_spread(n) && declared(n).is_some_and(|ty| ty.oid == oids::ANY) => arg.left_untyped(),
            _ if matches!(call.name.name(), "pg_collation_for" | "pg_typeof") => arg.left_untyped(),
            Some(ty) => self.converted(arg, *ty),
            None => arg,
        });
        let args: Vec<Term<'q>> = converted.collect();
        match function
            .filter(|function| function.variadic && !call.variadic && args.len() >= function.args.len())
        {
            Some(Function { args: [fixed @ .., element], .. }) if element.oid != oids::ANY => {
                (self.with_variadic_array(args, fixed.len(), Some(*element)), true)
            }
            _ => (args, call.variadic),
        }
    }

    /// Gathers the arguments after the first `fixed` into an array. Without an `element` type, their common type is used.
    fn with_variadic_array<'q>(
        &self,
        mut args: Vec<Term<'q>>,
        fixed: usize,
        element: Option<SqlType>,
    ) -> Vec<Term<'q>> {
        let items = args.split_off(fixed);
        let element = element.or_else(|| self.common_type_of(&items)).unwrap_or(SqlType::TEXT);
        let items = items.into_iter().map(|item| self.converted(item, element)).collect();
        args.push(Term::new(Kind::Array(items), element.array().unwrap_or(element)));
        args
    }

    /// Returns the name of a user-defined routine, qualified unless the search path finds it before any other with its types.
    fn routine_name(&self, routine: &RoutineInfo) -> String {
        let name = quote_if_needed(&routine.name);
        match self.view.namespace_name(routine.namespace) {
            Some(schema) if !sextant_functions::is_routine_visible(self.cx, self.view, routine) => {
                format!("{}.{name}", quote_if_needed(schema))
            }
            _ => name,
        }
    }

    /// Returns the name of a built-in function with these parameter types, qualified if it is not in the search path.
    fn builtin_name(&self, name: &str, parameters: &[SqlType]) -> String {
        match sextant_functions::is_information_schema_function(name) {
            true => format!("information_schema.{name}"),
            false => {
                let extension = Extension::providing_function(name, parameters)
                    .or_else(|| Extension::providing_catalog_object(name));
                self.cx.name_resolver.qualify_builtin(extension, &quote_if_needed(name))
            }
        }
    }

    /// Returns the parameter types of the built-in function that `call` resolves to.
    fn builtin_parameter_types(&self, call: &FunctionCall, given: &[SqlType]) -> Vec<SqlType> {
        let name = call.name.name();
        let sorted: Vec<SqlType> =
            call.within_group.iter().map(|item| self.term(&item.value).resolution_type()).collect();
        // The direct arguments of a hypothetical-set aggregate are compared with the sorted values.
        if !sorted.is_empty()
            && aggregates::overloads(name)
                .iter()
                .any(|of| matches!(of.run.input_order, InputOrder::Hypothetical))
        {
            return given
                .iter()
                .zip(&sorted)
                .map(|(own, other)| common_type(&[*own, *other]).unwrap_or(*own))
                .collect();
        }
        let all = [given, &sorted].concat();
        let found = aggregates::find(name, &all).map(|found| found.types);
        let found = found.or_else(|_| WindowFunction::find(name, given).map(|found| found.types));
        let found = found.or_else(|why| declared_argument_types(call, given).ok_or(why));
        let found = found.or_else(|_| sextant_functions::find(name, given).map(|found| found.types));
        found
            .or_else(|_| sextant_functions::find_set_returning(name, given).map(|found| found.types))
            .unwrap_or_default()
    }

    /// Returns the name of a collation as it is printed in SQL.
    pub(super) fn collation(&self, name: &ObjectName) -> String {
        let oid = sextant_catalog::stored_expr::collation_oid_in_name(name);
        let oid = oid
            .or_else(|| self.notes.collations.get(&name.at.0).copied().filter(|oid| *oid >= FIRST_USER_OID));
        let shown = oid.and_then(|oid| self.cx.name_resolver.collation_display_name(oid));
        shown.unwrap_or_else(|| quote_if_needed(name.name()))
    }
}
