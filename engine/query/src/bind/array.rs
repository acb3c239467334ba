//! Binds array and row constructors, subscripts and field selection.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_parser::ast;
use sextant_parser::ast::{ExprKind, Subscript};
use sextant_session::ValueDomain;
use sextant_values::cast::Context;
use sextant_values::functions::resolve::ResolvedBuiltin;
use sextant_values::{Datum, RowField, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::notation::Notation;
use super::operator::placeholder_call;
use super::routine::RoutineResolution;
use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    /// Binds `ARRAY[a, b]`.
    pub(super) fn array(&mut self, items: &[ast::Expr], scope: &Scope) -> SqlResult<TypedExpr> {
        if items.is_empty() {
            let message = "cannot determine type of empty array";
            return Err(SqlError::new(sqlstate::INDETERMINATE_DATATYPE, message)
                .hint("Explicitly cast to the desired type, for example ARRAY[]::integer[]."));
        }
        let items = self.exprs(items, scope)?;
        let ty = items[0].ty;
        match self.nested_array_type(ty, TypedExpr::common_domain(&items)) {
            Some(nested) if items.iter().all(|item| item.ty.oid == ty.oid) => {
                self.nested_array(items, nested)
            }
            _ => self.array_of(items, None),
        }
    }

    /// Returns the type of an array of values of type `ty`, if their domain is over an array.
    pub(super) fn nested_array_type(&self, ty: SqlType, domain: ValueDomain) -> Option<SqlType> {
        let view = &self.catalog_snapshot;
        domain
            .for_column(ty, view)
            .filter(|info| !info.is_element_of(ty) && view.has_nested_arrays(info.oid))?;
        ty.array_of_domain().filter(|array| array.is_nested_array())
    }

    /// Builds an array of type `nested`, whose elements are the arrays in `items`.
    pub(super) fn nested_array(&mut self, items: Vec<TypedExpr>, nested: SqlType) -> SqlResult<TypedExpr> {
        let mut array = self.array_of(items, nested.element())?;
        array.ty.oid = nested.oid;
        if let Expr::Call(call) = &mut array.expr {
            call.result_type.oid = nested.oid;
        }
        Ok(array)
    }

    /// Binds `ARRAY[a, b]::t[]` by casting each element to `t`. The array may be empty.
    pub(super) fn array_as(
        &mut self,
        items: &[ast::Expr],
        element: SqlType,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        if let Some(nested) = element.array_of_domain().filter(|array| array.is_nested_array()) {
            let values = self.exprs(items, scope)?;
            return match values.iter().any(|value| value.ty.is_nested_array()) {
                true => self.array_of(values, Some(nested)),
                false => self.nested_array(values, nested),
            };
        }
        let mut values = Vec::with_capacity(items.len());
        let mut wanted = element;
        for item in items {
            values.push(match &item.kind {
                ExprKind::Array(inner) => {
                    let inner = self.array_as(inner, element, scope)?;
                    wanted = inner.ty;
                    inner
                }
                _ => self.expr(item, scope)?,
            });
        }
        // Items that are arrays become the rows of a multidimensional array.
        if values.iter().any(|value| value.ty.is_array() && !value.ty.is_int2vector_or_oidvector())
            && !wanted.is_array()
        {
            wanted = element.array().unwrap_or(element);
        }
        self.array_of(values, Some(wanted))
    }

    /// Builds an array of `items`, with element type `wanted` or else their common type.
    pub(super) fn array_of(
        &mut self,
        items: Vec<TypedExpr>,
        wanted: Option<SqlType>,
    ) -> SqlResult<TypedExpr> {
        let count = items.len();
        let collated = self.common_collation(&items)?;
        let (args, element) = match wanted {
            Some(element) => {
                let element = element.with_collation(collated.collation);
                let convert =
                    |item: TypedExpr| self.coerce(item, element, Context::Explicit).map(|typed| typed.expr);
                (items.into_iter().map(convert).collect::<SqlResult<Vec<_>>>()?, element)
            }
            None => self.unify(items, "ARRAY")?,
        };
        let adds_dimension = element.is_array() && !element.is_int2vector_or_oidvector();
        let result = if adds_dimension { Some(element) } else { element.array() };
        let result = result.ok_or_else(|| {
            let message =
                format!("could not find array type for data type {}", self.type_display_name(element));
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })?;
        let types = vec![element; count];
        let call = sextant_expr::Call {
            function: &sextant_functions::ARRAY,
            args,
            arg_types: types,
            result_type: result,
            expands_variadic: false,
        };
        Ok(self.fold(TypedExpr::new(Expr::Call(Box::new(call)), result)).collated(collated))
    }

    /// Binds a subscript of a `name` value, where `name[0]` is the first character. Client tools use this in catalog queries.
    fn name_subscript(&mut self, name: TypedExpr, index: &ast::Expr, scope: &Scope) -> SqlResult<TypedExpr> {
        let index = self.expr(index, scope)?;
        let index = self.coerce(index, SqlType::INT4, Context::Assignment)?;
        let one = || TypedExpr::new(Expr::Const(Datum::Int4(1)), SqlType::INT4);
        let place = self.binary("+", index, one())?;
        let text = self.coerce(name, SqlType::TEXT, Context::Explicit)?;
        let letter = self.call("substr", vec![text, place, one()])?;
        self.coerce(letter, SqlType::from_oid_unchecked(oids::CHAR), Context::Explicit)
    }

    /// Binds subscripts and slices: `a[1][2]`, `a[1:2]`.
    pub(super) fn subscript(
        &mut self,
        arg: &ast::Expr,
        subscripts: &[Subscript],
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let array = self.expr(arg, scope)?;
        if array.ty.oid == oids::JSONB {
            return self.json_subscript(array, subscripts, scope);
        }
        if array.ty.oid == oids::HSTORE {
            let name = self.hstore_step(&subscripts.iter().collect::<Vec<_>>(), scope)?;
            return self.call("->", vec![array, name]);
        }
        if let (oids::NAME, [Subscript::Index(index)]) = (array.ty.oid, subscripts) {
            return self.name_subscript(array, index, scope);
        }
        if let (oids::POINT, [Subscript::Index(index)]) = (array.ty.oid, subscripts) {
            let index = self.expr(index, scope)?;
            return self.call("_coordinate", vec![array, index]);
        }
        if let (oids::BOX, [Subscript::Index(index)]) = (array.ty.oid, subscripts) {
            let index = self.expr(index, scope)?;
            return self.call("_corner", vec![array, index]);
        }
        let Some(element) = array.ty.element() else {
            let message = format!(
                "cannot subscript type {} because it does not support subscripting",
                self.type_display_name(array.ty)
            );
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        let is_slice = subscripts.iter().any(|subscript| matches!(subscript, Subscript::Slice(..)));
        let ty = array.ty;
        let (mut args, mut types) = (vec![array], vec![ty]);
        let mut put = |binder: &mut Self, bound: Option<&ast::Expr>| {
            let (bound, ty) = match bound {
                Some(bound) => {
                    let typed = binder.expr(bound, scope)?;
                    (binder.coerce(typed, SqlType::INT4, Context::Assignment)?, SqlType::INT4)
                }
                None => (TypedExpr::new(Expr::Const(Datum::Null), SqlType::VOID), SqlType::VOID),
            };
            args.push(bound);
            types.push(ty);
            SqlResult::Ok(())
        };
        for subscript in subscripts {
            match subscript {
                Subscript::Index(index) if is_slice => {
                    // If any subscript is a slice, a plain subscript `n` means `1:n`.
                    let one = ast::Expr { kind: ExprKind::Literal(ast::Literal::Integer(1)), at: index.at };
                    put(self, Some(&one))?;
                    put(self, Some(index))?;
                }
                Subscript::Index(index) => put(self, Some(index))?,
                Subscript::Slice(low, high) => {
                    put(self, low.as_ref())?;
                    put(self, high.as_ref())?;
                }
            }
        }
        // A slice of an int2vector or oidvector is an ordinary array.
        let slice = element.array().filter(|_| ty.is_int2vector_or_oidvector()).unwrap_or(ty);
        let (function, result) = if is_slice {
            (&*sextant_functions::SLICE, slice)
        } else {
            (&*sextant_functions::SUBSCRIPT, element)
        };
        self.build_call(ResolvedBuiltin { function, types, result }, args, false)
    }

    /// Binds jsonb subscripts, `j['a'][0]`, as a path extraction.
    fn json_subscript(
        &mut self,
        json: TypedExpr,
        subscripts: &[Subscript],
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let mut args = vec![json];
        for subscript in subscripts {
            let step = self.json_step(subscript, scope)?;
            args.push(match step.ty.oid {
                // A user-defined cast from an integer to text must not change an array index.
                oids::INT2 | oids::INT4 | oids::INT8 => self.convert_with_enum(step, SqlType::TEXT, false)?,
                _ => self.coerce(step, SqlType::TEXT, Context::Assignment)?,
            });
        }
        self.call("jsonb_extract_path", args)
    }

    /// Binds one jsonb subscript and checks that it is an integer or a string.
    pub(super) fn json_step(&mut self, subscript: &Subscript, scope: &Scope) -> SqlResult<TypedExpr> {
        let Subscript::Index(step) = subscript else {
            let message = "jsonb subscript does not support slices";
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        let step = self.expr(step, scope)?;
        if !matches!(step.ty.oid, oids::INT2 | oids::INT4 | oids::INT8 | oids::UNKNOWN)
            && !step.ty.is_string()
        {
            let message = format!("subscript type {} is not supported", self.type_display_name(step.ty));
            let hint = "jsonb subscript must be coercible to either integer or text.";
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message).hint(hint));
        }
        Ok(step)
    }

    /// Binds the key of an hstore subscript, `h['a']`.
    pub(super) fn hstore_step(&mut self, subscripts: &[&Subscript], scope: &Scope) -> SqlResult<TypedExpr> {
        let [Subscript::Index(name)] = subscripts else {
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, "hstore allows only one subscript"));
        };
        let name = self.expr(name, scope)?;
        self.coerce(name, SqlType::TEXT, Context::Assignment)
    }

    /// Binds `ROW(a, b)`.
    pub(super) fn row(&mut self, fields: &[ast::Expr], scope: &Scope) -> SqlResult<TypedExpr> {
        let mut values = Vec::with_capacity(fields.len());
        for field in self.fields(fields, scope)? {
            values.push(if self.is_untyped_field(field.at) { field } else { self.unknown_to_text(field)? });
        }
        let types: Vec<SqlType> =
            values.iter().map(|of| self.with_default_collation(of.ty).unwrap_or(of.ty)).collect();
        let domains = values.iter().map(|value| value.domain);
        let shape = Arc::new(self.with_field_domains(RowShape::anonymous(&types), domains));
        Ok(TypedExpr::new(
            Expr::Row(shape, values.into_iter().map(|value| value.expr).collect()),
            SqlType::RECORD,
        ))
    }

    /// Binds the fields of a row constructor, expanding `t.*`.
    pub(super) fn fields(&mut self, fields: &[ast::Expr], scope: &Scope) -> SqlResult<Vec<TypedExpr>> {
        let mut values = Vec::with_capacity(fields.len());
        for field in fields {
            match self.expand_star(field, scope)? {
                Some(all) => values.extend(all),
                None => values.push(self.expr(field, scope)?),
            }
        }
        Ok(values)
    }

    /// Expands `t.*` or `(row).*` in a list. For any other expression, binds nothing and returns `None`.
    pub(super) fn expand_star(
        &mut self,
        expr: &ast::Expr,
        scope: &Scope,
    ) -> SqlResult<Option<Vec<TypedExpr>>> {
        if !matches!(expr.kind, ExprKind::Star(_) | ExprKind::AllFields(_)) {
            return Ok(None);
        }
        let row = self.expr(expr, scope)?;
        // The only column of a scalar function in FROM is its value.
        let is_column = matches!(row.expr, Expr::Column(_) | Expr::Outer(_));
        if matches!(expr.kind, ExprKind::Star(_))
            && is_column
            && !row.ty.is_composite()
            && row.ty.oid != oids::RECORD
        {
            return Ok(Some(vec![row]));
        }
        let fields = self.all_fields(&row)?;
        self.record_fields(expr, &row, &fields.iter().map(|(name, _)| name).collect::<Vec<_>>());
        Ok(Some(fields.into_iter().map(|(_, field)| field).collect()))
    }

    /// Returns all fields of a composite value, with their names.
    pub(super) fn all_fields(&self, row: &TypedExpr) -> SqlResult<Vec<(String, TypedExpr)>> {
        let shape = self.shape_of(row).ok_or_else(|| {
            let message = match row.ty.oid {
                oids::RECORD => "record type has not been registered".to_owned(),
                _ => format!("type {} is not composite", self.type_display_name(row.ty)),
            };
            SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
        })?;
        let known = self.known_fields(row.ty, &shape);
        self.note_fields(known.iter().flatten());
        let field = |(n, field): (usize, &RowField)| {
            let name = match &known {
                Some(known) => known[n].name.clone()?,
                None => field.name.clone(),
            };
            let name =
                row.column_aliases.as_ref().and_then(|aliases| aliases.get(n)).map_or(name, String::clone);
            Some((name, part(&row.expr, n, field.ty).with_domain(self.domain_of_field(&shape, n))))
        };
        Ok(shape.fields.iter().enumerate().filter_map(field).collect())
    }

    /// Binds `(row).field`.
    pub(super) fn field(&mut self, arg: &ast::Expr, field: &str, scope: &Scope) -> SqlResult<TypedExpr> {
        let row = self.expr(arg, scope)?;
        if let Some(typed) = self.function_call_as_field(field, std::slice::from_ref(&row)) {
            self.note_in(|notes| notes.selections.push((arg.at.0, field.to_owned(), row.ty.oid)));
            return Ok(typed);
        }
        if let Some(typed) = self.field_as_function_call(&row, field)? {
            return Ok(typed);
        }
        let message = match row.ty.oid {
            oids::RECORD => format!("could not identify column \"{field}\" in record data type"),
            _ if row.ty.is_row() => {
                format!("column \"{field}\" not found in data type {}", self.type_display_name(row.ty))
            }
            _ => {
                let ty = self.type_display_name(row.ty);
                format!("column notation .{field} applied to type {ty}, which is not a composite type")
            }
        };
        Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message))
    }

    /// Binds `row.f` as the call `f(row)`, if such a function exists.
    pub(super) fn field_as_function_call(
        &mut self,
        row: &TypedExpr,
        name: &str,
    ) -> SqlResult<Option<TypedExpr>> {
        let call =
            placeholder_call(ast::ObjectName { parts: vec![name.to_owned()], at: ast::SourcePosition(0) }, 1);
        let mut routines = self.routines_by_name(&call.name);
        routines.retain(|routine| routine.aggregate().is_none());
        let is_stored = self.source.is_none() || self.recorded_references().is_some();
        if is_stored
            && self.recorded_routines(&call.name).is_none()
            && sextant_functions::find(name, &[row.ty]).is_ok()
        {
            routines.clear();
        }
        if !row.ty.is_row() {
            return Ok(None);
        }
        match self.routine_for(&call, &routines, vec![row.clone()], false)? {
            RoutineResolution::Routine(callee, args, collation) => {
                self.note_in(|notes| {
                    notes.row_calls.push((name.to_owned(), row.ty.oid, Some(callee.routine.oid)))
                });
                self.notation = Some(Notation::Call(Some(callee.routine.oid)));
                self.build_routine_call(callee, args, collation).map(Some)
            }
            RoutineResolution::Other(args) => match sextant_functions::find(name, &[row.ty]) {
                Ok(found) => {
                    self.note_in(|notes| notes.row_calls.push((name.to_owned(), row.ty.oid, None)));
                    let call = self.build_call(found, args, false)?;
                    self.notation = Some(Notation::Call(None));
                    Ok(Some(call))
                }
                Err(_) => Ok(None),
            },
        }
    }

    /// Binds `f(row)` as the field selection `row.f`, if such a field exists.
    pub(super) fn function_call_as_field(&mut self, name: &str, args: &[TypedExpr]) -> Option<TypedExpr> {
        let [row] = args else { return None };
        let shape = self.shape_of(row)?;
        let n = match &row.column_aliases {
            Some(aliases) => {
                let n = aliases.iter().position(|alias| alias == name)?;
                self.note_fields(self.known_fields(row.ty, &shape).iter().flatten().nth(n));
                n
            }
            None => self.field_position(row.ty, &shape, name)?,
        };
        self.notation = Some(Notation::Field(self.is_relation_row(row)));
        Some(part(&row.expr, n, shape.fields[n].ty).with_domain(self.domain_of_field(&shape, n)))
    }
}

/// Selects field `n` of a row. For a row constructor, returns the field's own expression.
fn part(row: &Expr, n: usize, ty: SqlType) -> TypedExpr {
    match row {
        Expr::Row(_, fields) => TypedExpr::new(fields[n].clone(), ty),
        row => TypedExpr::new(Expr::Field(Box::new(row.clone()), n), ty),
    }
}
