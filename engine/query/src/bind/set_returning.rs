//! Binds set-returning functions, in FROM and in select lists.
//!
//! A call in a select list is collected during binding and replaced by [`Expr::SetReturning`]. All calls are then evaluated in
//! lockstep below the projection. If calls are nested, the outer call is evaluated one plan level above the inner call.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::FixedState;
use sextant_catalog::{EXPANDARRAY_ROW_TYPE, NameResolver};
use sextant_expr::rel::Rel;
use sextant_expr::{ColumnMapping, DomainConstraints, Expr, FunctionScanItem, RowsSource, SetReturningCall};
use sextant_parser::ast;
use sextant_parser::ast::{Alias, ColumnDeclaration, ExprKind, FunctionCall};
use sextant_session::ValueDomain;
use sextant_session::parse::output_name;
use sextant_values::cast::Context;
use sextant_values::functions::SetReturningFunction;
use sextant_values::functions::resolve::ResolvedBuiltin;
use sextant_values::{RowField, RowShape, SqlError, SqlResult, SqlType, TypeCatalog, oids, sqlstate};

use super::call::refuse_clauses_of_aggregates;
use super::column_aliases::ColumnOrigin;
use super::named::defaults;
use super::row_fields::VisibleField;
use super::{Binder, Scope, ScopeColumn, TypedExpr};

/// The syntax of a function item in FROM.
pub(super) struct TableFunctions<'q> {
    pub(super) functions: &'q [(ast::Expr, Vec<ColumnDeclaration>)],
    pub(super) ordinality: bool,
    pub(super) alias: Option<&'q Alias>,
    /// The column definition list: `AS t(a int, b text)`.
    pub(super) columns: &'q [ColumnDeclaration],
}

const AT_TOP: &str = "set-returning functions must appear at top level of FROM";

impl Binder<'_> {
    /// Binds a function item in FROM, including ROWS FROM and WITH ORDINALITY.
    pub(super) fn table_functions(&mut self, from: &TableFunctions<'_>) -> SqlResult<(Rel, Scope)> {
        let (mut items, mut fields, mut known) = (Vec::new(), Vec::new(), Vec::new());
        let (mut domains, mut column_domains) = (Vec::new(), Vec::<ValueDomain>::new());
        let is_one = from.functions.len() == 1;
        for (function, columns) in from.functions {
            let columns = if is_one && !from.columns.is_empty() { from.columns } else { columns };
            let calls = separated(function);
            let alias = from.alias.filter(|_| is_one && calls.len() == 1).map(|alias| alias.name.clone());
            let name = alias.unwrap_or_else(|| output_name(&self.catalog_snapshot, function));
            for mut call in calls {
                if let ExprKind::Call(call) = &mut call.kind {
                    call.args.retain(|arg| self.void_parameter(arg).is_none());
                }
                let first_operand = self.operand_domains.len();
                let bound = self.table_function(&call, columns, &name);
                let (item, own) = bound.map_err(|error| self.with_position(error, function.at))?;
                // ROWS FROM pads shorter results with NULLs, which a domain must not reject.
                if is_one {
                    domains = self.json_field_rules(&call, columns, own.ty)?;
                }
                column_domains.extend(self.function_column_domains(&call, &item.source, &own, first_operand));
                for (domain, column) in column_domains.iter_mut().zip(columns).filter(|_| is_one) {
                    *domain = ValueDomain::declared(self.resolve_type_name(&column.ty)?.user_type.as_deref());
                }
                items.push(item);
                known.extend(self.fields_given(&own));
                fields.extend(own.fields);
            }
        }
        if from.ordinality {
            fields.push(RowField { name: "ordinality".to_owned(), ty: SqlType::INT8 });
        }
        let first = from
            .functions
            .first()
            .map(|(function, _)| output_name(&self.catalog_snapshot, function))
            .unwrap_or_default();
        let table = from.alias.map_or(first, |alias| alias.name.clone());
        let is_one_row_type = items.len() == 1 && !from.ordinality;
        let is_scalar = items.iter().all(returns_scalar);
        let item_oid = known
            .iter()
            .flatten()
            .next()
            .filter(|_| is_one_row_type)
            .map_or(0, |field: &VisibleField| field.origin.0);
        let column = |(n, field): (usize, RowField)| {
            let known = known.get(n).and_then(Option::as_ref);
            let name = known.map_or(Some(field.name), |known| known.name.clone());
            // Hide the fields that were added after the current view was created.
            let merged = name.is_none();
            let name = name.unwrap_or_default();
            ScopeColumn {
                table_alias: table.clone(),
                name,
                ty: field.ty,
                table_oid: 0,
                item_oid,
                attnum: 0,
                is_qualified_only: merged,
                is_function_value: is_one_row_type && is_scalar,
                target_use: None,
                virtual_value: None,
                domain: column_domains.get(n).copied().unwrap_or(ValueDomain::Base),
            }
        };
        let columns = fields.into_iter().enumerate().map(column).collect();
        let scope = Scope { columns, ..Scope::default() };
        let at = from.functions.first().map_or_else(Default::default, |(function, _)| function.at);
        if is_one_row_type && is_scalar {
            self.note_in(|notes| notes.scalar_functions.push(at.0));
        }
        let origin = |field: &Option<VisibleField>| {
            field.as_ref().map(|field| ColumnOrigin {
                item: at.0,
                owner: field.origin.0,
                column: field.origin.1,
            })
        };
        // Record the composite type and its current field names in the definition, even if no field is used.
        known.iter().flatten().for_each(|field| self.note_value_type(field.origin.0));
        let mut rel = self.function_scan(items, from.ordinality);
        if !domains.is_empty() {
            let mut values: Vec<Expr> = (0..rel.width()).map(Expr::Column).collect();
            for (n, rules) in domains {
                values[n] = Expr::Domain(Box::new(Expr::Column(n)), rules);
            }
            rel = Rel::Project(Box::new(rel), values);
        }
        self.alias_item(at, (rel, scope), known.iter().map(origin).collect(), from.alias)
    }

    /// Returns the domain constraints of the output columns, if `function` builds rows of type `row` from JSON.
    fn json_field_rules(
        &mut self,
        function: &ast::Expr,
        columns: &[ColumnDeclaration],
        row: SqlType,
    ) -> SqlResult<Vec<(usize, Arc<DomainConstraints>)>> {
        if !matches!(&function.kind, ExprKind::Call(call) if builds_rows_from_json(call)) {
            return Ok(Vec::new());
        }
        let mut fields = self
            .input_domain_constraints(row, None)?
            .map_or_else(Vec::new, |rules| rules.field_constraints.clone());
        for (n, column) in columns.iter().enumerate() {
            let declared = self.resolve_type_name(&column.ty)?;
            fields.extend(
                self.input_domain_constraints(declared.ty, declared.user_type.as_deref())?
                    .map(|rules| (n, rules)),
            );
        }
        Ok(fields)
    }

    /// Maps each output column of a function to the field of a named composite type that it comes from, if any.
    fn fields_given(&self, given: &RowShape) -> Vec<Option<VisibleField>> {
        match self.known_fields(given.ty, given) {
            Some(known) => known.into_iter().map(Some).collect(),
            None => vec![None; given.fields.len()],
        }
    }

    /// Binds one function in FROM. Also returns its output columns, with their composite type if they have one.
    fn table_function(
        &mut self,
        function: &ast::Expr,
        columns: &[ColumnDeclaration],
        name: &str,
    ) -> SqlResult<(FunctionScanItem, RowShape)> {
        if let ExprKind::Call(call) = &function.kind
            && let Some(call) = self.without_void_parameters(call)
        {
            return self.table_function(
                &ast::Expr { kind: ExprKind::Call(call), at: function.at },
                columns,
                name,
            );
        }
        let plain = |fields| RowShape { ty: SqlType::RECORD, fields };
        let declared = self.declared_columns(columns)?;
        if let ExprKind::Call(call) = &function.kind
            && let Some(found) = self.rows_of_routine(call, declared.as_ref(), name)?
        {
            return Ok(found);
        }
        if let ExprKind::Call(call) = &function.kind
            && sextant_functions::is_set_returning(call.name.name())
        {
            refuse_clauses_of_aggregates(call, call.name.name())?;
            let args = self.without_sets(AT_TOP, |binder| binder.arguments(call, &Scope::default()))?;
            let mut call = self.rows_call(call, args)?;
            let (form, fields) = match self.multi_column_result(&call)? {
                Some(_) if declared.is_some() => {
                    let message = match call.function.columns {
                        [] => ONLY_RECORD,
                        _ => "a column definition list is redundant for a function with OUT parameters",
                    };
                    return Err(SqlError::syntax(message));
                }
                Some((form, shape)) => (form, (*shape).clone()),
                None if call.result_type.oid == oids::RECORD => {
                    let shape = declared.ok_or_else(no_definition)?;
                    call.column_definitions = Some(shape.clone());
                    (ColumnMapping::Declared(shape.clone()), (*shape).clone())
                }
                None if declared.is_some() => return Err(SqlError::syntax(ONLY_RECORD)),
                None => {
                    let own = call.function.columns.first().map(|(name, _)| *name);
                    let name = own.unwrap_or(name).to_owned();
                    (ColumnMapping::Values(1), plain(vec![RowField { name, ty: call.result_type }]))
                }
            };
            return Ok((FunctionScanItem { source: RowsSource::Call(call), form }, fields));
        }
        let value = self.without_sets(AT_TOP, |binder| binder.expr(function, &Scope::default()))?;
        let value = self.unknown_to_text(value)?;
        let (form, fields) = match self.shape_of(&value) {
            _ if value.ty.oid == oids::RECORD
                && let Some(shape) = &declared =>
            {
                (ColumnMapping::Declared(shape.clone()), (**shape).clone())
            }
            Some(_)
                if value.ty.oid == oids::RECORD
                    && sextant_functions::out_parameters(&value.expr).is_none() =>
            {
                return Err(no_definition());
            }
            _ if declared.is_some() => return Err(SqlError::syntax(ONLY_RECORD)),
            Some(shape) => (ColumnMapping::Fields(shape.fields.len()), (*shape).clone()),
            None => (ColumnMapping::Values(1), plain(vec![RowField { name: name.to_owned(), ty: value.ty }])),
        };
        Ok((FunctionScanItem { source: RowsSource::Value(value.expr), form }, fields))
    }

    /// Binds a column definition list. Returns `None` if the list is empty.
    fn declared_columns(&self, columns: &[ColumnDeclaration]) -> SqlResult<Option<Arc<RowShape>>> {
        if columns.is_empty() {
            return Ok(None);
        }
        let field = |column: &ColumnDeclaration| {
            let declared = self.resolve_type_name(&column.ty)?;
            let ty = declared.ty;
            self.note_in(|notes| _ = notes.declared.insert(column.ty.name.at.0, declared));
            let ty = match &column.collation {
                Some(_) if !ty.is_collatable() => return Err(self.not_collatable_error(ty)),
                Some(name) => {
                    let collation = self.collation_named(name)?;
                    self.note_in(|notes| _ = notes.collations.insert(name.at.0, collation.oid));
                    ty.with_collation(collation)
                }
                None => ty,
            };
            Ok(RowField { name: column.name.clone(), ty })
        };
        let fields = columns.iter().map(field).collect::<SqlResult<_>>()?;
        Ok(Some(Arc::new(RowShape { ty: SqlType::RECORD, fields })))
    }

    /// Returns the output form and the columns of a function that returns multiple columns, or `None` for a single column.
    fn multi_column_result(
        &self,
        call: &SetReturningCall,
    ) -> SqlResult<Option<(ColumnMapping, Arc<RowShape>)>> {
        if call.function.columns.len() > 1 {
            let field = |(name, ty): &(&str, SqlType)| RowField { name: (*name).to_owned(), ty: *ty };
            let fields = call.function.columns.iter().map(field).collect::<Vec<_>>();
            let form = ColumnMapping::Values(fields.len());
            return Ok(Some((form, Arc::new(RowShape { ty: SqlType::RECORD, fields }))));
        }
        if !call.result_type.is_composite() {
            return Ok(None);
        }
        let shape = NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(call.result_type.oid);
        let shape =
            shape.ok_or_else(|| SqlError::internal("could not find the fields of a composite type"))?;
        Ok(Some((ColumnMapping::Fields(shape.fields.len()), shape)))
    }

    /// Binds a call's arguments in declaration order, with defaults filled in.
    pub(super) fn arguments(&mut self, call: &FunctionCall, scope: &Scope) -> SqlResult<Vec<TypedExpr>> {
        let args = self.given_arguments(call, scope)?;
        self.complete_arguments(call, args)
    }

    /// Binds a call's arguments in the order in which they are written.
    pub(super) fn given_arguments(
        &mut self,
        call: &FunctionCall,
        scope: &Scope,
    ) -> SqlResult<Vec<TypedExpr>> {
        call.args.iter().map(|arg| self.expr(&arg.value, scope)).collect()
    }

    /// Puts bound arguments in declaration order and fills in defaults.
    pub(super) fn complete_arguments(
        &mut self,
        call: &FunctionCall,
        mut args: Vec<TypedExpr>,
    ) -> SqlResult<Vec<TypedExpr>> {
        if self.is_declared_function(call.name.name()) {
            return self.declared_arguments(call, args);
        }
        if call.args.iter().any(|arg| arg.name.is_some()) {
            return self.reorder_named_arguments(call.name.name(), &call.args, args);
        }
        args.extend(defaults(call.name.name(), args.len()).unwrap_or_default());
        Ok(args)
    }

    fn rows_call(&mut self, call: &FunctionCall, args: Vec<TypedExpr>) -> SqlResult<SetReturningCall> {
        let name = call.name.name();
        let given: Vec<SqlType> = args.iter().map(|arg| arg.ty).collect();
        if call.variadic {
            return Err(self.undefined_function(name, &given));
        }
        let found = sextant_functions::find_set_returning(name, &given)
            .map_err(|why| self.unresolved(name, &given, why))?;
        let ResolvedBuiltin { function, mut types, result }: ResolvedBuiltin<
            'static,
            &'static SetReturningFunction,
        > = found;
        self.use_builtin(function.name, function.args);
        self.ctx.note_writer_need(|| {
            sextant_functions::placement::writer_need_of_function(
                function.name,
                function.args,
                function.volatility,
            )
        });
        let collated = self.common_collation(&args)?;
        let result = collated.apply_to(result);
        if collated.collation.has_ascii_classes() {
            types.iter_mut().for_each(|ty| *ty = ty.with_collation(collated.collation));
        }
        let args = args.into_iter().zip(&types);
        let args = args.map(|(arg, ty)| self.coerce(arg, *ty, Context::Implicit).map(|typed| typed.expr));
        let args = args.collect::<SqlResult<_>>()?;
        Ok(SetReturningCall {
            function: function.run,
            args,
            arg_types: types,
            result_type: result,
            column_definitions: None,
        })
    }

    /// Binds a built-in set-returning function call in a select list.
    pub(super) fn set_returning_call(
        &mut self,
        call: &FunctionCall,
        args: Vec<TypedExpr>,
    ) -> SqlResult<TypedExpr> {
        if self.sets.is_none() {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, self.no_sets));
        }
        let is_from_json = builds_rows_from_json(call);
        let call = self.rows_call(call, args)?;
        let (form, ty) = match self.multi_column_result(&call)? {
            Some(_) if call.function.function.name == "_pg_expandarray" => {
                let ty = SqlType::from_oid_unchecked(EXPANDARRAY_ROW_TYPE);
                let shape = NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(ty.oid);
                (ColumnMapping::Record(shape.ok_or_else(no_definition)?), ty)
            }
            Some((ColumnMapping::Values(_), shape)) => (ColumnMapping::Record(shape), SqlType::RECORD),
            _ => (ColumnMapping::Values(1), call.result_type),
        };
        let item = FunctionScanItem { source: RowsSource::Call(call), form };
        let sets = self.sets.get_or_insert_default();
        // Identical non-volatile calls are evaluated once, because in lockstep they would return the same values.
        let known = sets.iter().position(|other| !item.source.is_volatile() && other.source == item.source);
        let n = known.unwrap_or_else(|| {
            sets.push(item);
            sets.len() - 1
        });
        let value = TypedExpr::new(Expr::SetReturning(n), ty);
        if is_from_json { self.check_input_fields(value) } else { Ok(value) }
    }

    /// Runs `f` with set-returning functions disallowed. `why` is the error message.
    pub(super) fn without_sets<T>(
        &mut self,
        why: &'static str,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let outer = (self.sets.take(), std::mem::replace(&mut self.no_sets, why));
        let result = f(self);
        (self.sets, self.no_sets) = outer;
        result
    }

    /// Registers the fields of an anonymous record so that the enclosing query can resolve them. The record's type modifier is set
    /// to a hash of the fields, so that another statement cannot mistake it for a record with different fields.
    pub(super) fn register_record_type(&mut self, row: &mut TypedExpr) {
        if row.ty.oid == oids::RECORD
            && let Some(shape) = self.shape_of(row)
        {
            let fields: Vec<_> =
                shape.fields.iter().map(|field| (&field.name, field.ty.oid, field.ty.typmod)).collect();
            // The shape's own modifier is negative, and tells the domains of the fields.
            let modifier = (FixedState::default().hash_one(fields) >> 33) as i32 ^ !shape.ty.typmod.min(-1);
            if *self.records.entry(modifier).or_insert_with(|| shape.clone()) == shape {
                row.ty.typmod = modifier;
            }
        }
    }

    /// Returns the fields of a composite expression, if they are known.
    pub(super) fn shape_of(&self, row: &TypedExpr) -> Option<Arc<RowShape>> {
        match &row.expr {
            Expr::Row(shape, _) => Some(shape.clone()),
            _ if row.ty.oid == oids::RECORD
                && let Some(shape) = self.records.get(&row.ty.typmod) =>
            {
                Some(shape.clone())
            }
            // A whole-row reference to the nullable side of an outer join.
            Expr::Case(whens, _) if let [(_, Expr::Row(shape, _))] = &whens[..] => Some(shape.clone()),
            Expr::Routine(call) if call.callee.result_shape.is_some() => call.callee.result_shape.clone(),
            call if let Some(shape) = sextant_functions::out_parameters(call) => Some(shape),
            Expr::Param(n) if row.ty.is_row() && self.shape_of_parameter(*n).is_some() => {
                self.shape_of_parameter(*n)
            }
            Expr::SetReturning(n) => match &self.sets.as_ref()?.get(*n)?.form {
                ColumnMapping::Record(shape) => Some(shape.clone()),
                _ => NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(row.ty.oid),
            },
            _ => NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(row.ty.oid),
        }
    }
}

const ONLY_RECORD: &str = "a column definition list is only allowed for functions returning \"record\"";

fn builds_rows_from_json(call: &FunctionCall) -> bool {
    matches!(
        call.name.name().split_once('_'),
        Some(("json" | "jsonb", "to_record" | "to_recordset" | "populate_recordset"))
    )
}

fn no_definition() -> SqlError {
    SqlError::syntax("a column definition list is required for functions returning \"record\"")
}

/// Set-returning functions that are implemented as functions returning an array.
pub(super) const ARRAY_BACKED_FUNCTIONS: [&str; 1] = ["pg_listening_channels"];

/// Wraps a call as `unnest(f())`.
pub(super) fn wrap_in_unnest(call: &FunctionCall, at: ast::SourcePosition) -> FunctionCall {
    let value = ast::Expr { kind: ExprKind::Call(Box::new(call.clone())), at };
    let name = ast::ObjectName { parts: vec!["unnest".to_owned()], at };
    FunctionCall { name, args: vec![ast::Argument { name: None, value, at }], ..call.clone() }
}

/// Splits `unnest(a, b)` into `unnest(a)` and `unnest(b)`, and wraps the functions of `ARRAY_BACKED_FUNCTIONS` in `unnest`.
fn separated(function: &ast::Expr) -> Vec<ast::Expr> {
    match &function.kind {
        ExprKind::Call(call) if ARRAY_BACKED_FUNCTIONS.contains(&call.name.name()) => {
            let kind = ExprKind::Call(Box::new(wrap_in_unnest(call, function.at)));
            vec![ast::Expr { kind, at: function.at }]
        }
        ExprKind::Call(call) if call.name.name() == "unnest" && call.args.len() > 1 => {
            let one = |arg: &ast::Argument| {
                let call = FunctionCall { args: vec![arg.clone()], ..(**call).clone() };
                ast::Expr { kind: ExprKind::Call(Box::new(call)), at: function.at }
            };
            call.args.iter().map(one).collect()
        }
        _ => vec![function.clone()],
    }
}

/// The set-returning calls of a select list, and the output column of each call that has been added to the query tree.
pub(super) struct SetReturningCalls {
    items: Vec<FunctionScanItem>,
    places: Vec<Option<usize>>,
}

impl SetReturningCalls {
    pub(super) fn new(items: Vec<FunctionScanItem>) -> SetReturningCalls {
        SetReturningCalls { places: vec![None; items.len()], items }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Returns the arguments of all calls.
    pub(super) fn args(&self) -> impl Iterator<Item = &Expr> {
        self.items.iter().flat_map(|item| item.source.exprs())
    }

    /// Returns the arguments of the calls that have not been added to the query tree yet.
    pub(super) fn args_mut(&mut self) -> impl Iterator<Item = &mut Expr> {
        let waiting = self.items.iter_mut().zip(&self.places).filter(|(_, place)| place.is_none());
        waiting.flat_map(|(item, _)| item.source.exprs_mut())
    }

    /// Adds `ProjectSet` nodes for the calls that `exprs` contain.
    pub(super) fn project_calls_in<'e>(&mut self, rel: Rel, exprs: impl Iterator<Item = &'e Expr>) -> Rel {
        let mut wanted = vec![false; self.items.len()];
        let mut open: Vec<usize> = exprs.flat_map(sets_in).collect();
        while let Some(n) = open.pop() {
            if !std::mem::replace(&mut wanted[n], true) {
                open.extend(self.items[n].source.exprs().iter().flat_map(sets_in));
            }
        }
        self.run(rel, &wanted)
    }

    /// Adds `ProjectSet` nodes for all remaining calls.
    pub(super) fn project_all_calls(&mut self, rel: Rel) -> Rel {
        self.run(rel, &vec![true; self.items.len()])
    }

    fn run(&mut self, mut rel: Rel, wanted: &[bool]) -> Rel {
        loop {
            let is_ready = |n: &usize| {
                let args = self.items[*n].source.exprs();
                wanted[*n] && self.places[*n].is_none() && args.iter().all(|arg| sets_in(arg).is_empty())
            };
            let ready: Vec<usize> = (0..self.items.len()).filter(is_ready).collect();
            if ready.is_empty() {
                return rel;
            }
            let width = rel.width();
            ready.iter().enumerate().for_each(|(k, n)| self.places[*n] = Some(width + k));
            let items = ready.iter().map(|n| self.items[*n].clone()).collect();
            rel = Rel::ProjectSet(Box::new(rel), items);
            let places = self.places.clone();
            self.args_mut().for_each(|arg| settle(arg, &places));
        }
    }

    /// Replaces each call that has been added to the query tree with a reference to its output column.
    pub(super) fn replace_with_columns(&self, expr: &mut Expr) {
        settle(expr, &self.places);
    }
}

fn settle(expr: &mut Expr, places: &[Option<usize>]) {
    if let Expr::SetReturning(n) = expr {
        if let Some(column) = places[*n] {
            *expr = Expr::Column(column);
        }
        return;
    }
    expr.for_each_child_mut(&mut |part| settle(part, places));
}

fn sets_in(expr: &Expr) -> Vec<usize> {
    let mut found = Vec::new();
    expr.any_subexpr(&mut |part| {
        if let Expr::SetReturning(n) = part {
            found.push(*n);
        }
        false
    });
    found
}

/// Whether a function in FROM returns single values, and not rows with one or more columns.
fn returns_scalar(item: &FunctionScanItem) -> bool {
    matches!(item.form, ColumnMapping::Values(1)) && !matches!(item.source, RowsSource::Routine(_, Some(_)))
}
