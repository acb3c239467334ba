//! Type coercion: assigns types to untyped literals and parameters, and casts values to the type that their context requires.

use sextant_catalog::{NameResolver, identifiers, row_shape};
use sextant_expr::rel::{Rel, Subquery, SubqueryKind};
use sextant_expr::{Cast, Expr, is_printed_with_floats};
use sextant_functions::common_type;
use sextant_parser::ast::{self, ExprKind, SourcePosition};
use sextant_session::parse::refuse_reserved_names;
use sextant_values::cast::Context;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{
    Collation, Datum, PostgresVersion, RowField, RowShape, SqlError, SqlResult, SqlType, TypeCatalog,
    TypeCategory, cast, decode_text, oids, sqlstate,
};

use super::operands::NodeKey;
use super::{Binder, TypedExpr};

impl TypedExpr {
    pub(super) fn constant(value: Datum, ty: SqlType) -> TypedExpr {
        TypedExpr::new(Expr::Const(value), ty)
    }

    pub(super) fn text_constant(text: impl AsRef<str>) -> TypedExpr {
        TypedExpr::constant(Datum::text(text.as_ref()), SqlType::TEXT)
    }

    pub(super) fn int_constant(number: i32) -> TypedExpr {
        TypedExpr::constant(Datum::Int4(number), SqlType::INT4)
    }

    pub(super) fn bool_constant(truth: bool) -> TypedExpr {
        TypedExpr::constant(Datum::Bool(truth), SqlType::BOOL)
    }
}

/// Returns `converted`, a value of type `to` that is built from the fields of `row`, or NULL if `row` itself is NULL.
pub(super) fn unless_null(row: &TypedExpr, converted: Expr, to: SqlType) -> TypedExpr {
    let null = || Expr::Const(Datum::Null);
    let is_there = Expr::Distinct(false, row.ty, Box::new((row.expr.clone(), null())));
    TypedExpr::new(Expr::Case(vec![(is_there, converted)], Box::new(null())), to)
}

impl Binder<'_> {
    /// Coerces a value to type `to`, if the cast is allowed in `context`.
    pub(super) fn coerce(&mut self, typed: TypedExpr, to: SqlType, context: Context) -> SqlResult<TypedExpr> {
        if typed.ty.oid == oids::UNKNOWN {
            let TypedExpr { at, explicit, ty: SqlType { collation, .. }, .. } = typed;
            let settled = self.resolve_unknown(typed, to, context == Context::Explicit);
            let mut settled = settled.map_err(|error| self.with_position(error, at))?;
            self.note_literal(at, &settled);
            if explicit.is_some() && settled.ty.is_collatable() {
                (settled.ty, settled.explicit) = (settled.ty.with_collation(collation), explicit);
            }
            return self.check_input_fields(settled);
        }
        if let Some(row) = self.ancestor_row_of_call(&typed, to).or_else(|| self.to_ancestor_row(&typed, to))
        {
            return Ok(row);
        }
        if let (Expr::Row(shape, fields), true) = (&typed.expr, to.is_composite() && typed.ty != to) {
            return self.row_as(&shape.clone(), (fields.clone(), typed.at), to, context);
        }
        // The whole row of a subquery, in an enclosing query or on the nullable side of a join.
        if typed.ty.oid == oids::RECORD
            && to.is_composite()
            && matches!(typed.expr, Expr::Outer(_) | Expr::Case(..))
            && let Some(shape) = self.shape_of(&typed)
        {
            let fields = (0..shape.fields.len()).map(|n| Expr::Field(Box::new(typed.expr.clone()), n));
            let converted = self.row_as(&shape, (fields.collect(), None), to, context)?;
            return Ok(unless_null(&typed, converted.expr, to));
        }
        if typed.ty.oid != to.oid {
            self.note_cast(&typed, to, context);
        }
        if typed.ty.oid != to.oid
            && let Some(made) = self.apply_user_cast(&typed, to, context)?
        {
            return if to.typmod >= 0 && made.ty.oid == to.oid {
                self.coerce(made, to, context)
            } else {
                Ok(made)
            };
        }
        // These casts are not listed as built in, so that users' casts between the types keep working.
        let (from, is_explicit) = (typed.ty, context == Context::Explicit);
        let is_integer = |ty: SqlType| matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8);
        if is_explicit && is_integer(from) && to.oid == oids::BYTEA {
            return self.call(&format!("_{}_to_bytea", from.catalog_name()), vec![typed]);
        }
        if is_explicit && from.oid == oids::BYTEA && is_integer(to) {
            return self.call(&format!("_bytea_to_{}", to.catalog_name()), vec![typed]);
        }
        match cast::context(typed.ty, to) {
            Some(needed) if needed <= context => {
                self.use_builtin_cast(typed.ty, to);
                let is_scalar = matches!(to.category(), TypeCategory::Number | TypeCategory::Boolean);
                let passes_null = from.oid == oids::JSONB
                    && is_scalar
                    && self.catalog_snapshot.follows(PostgresVersion::V18);
                let typed = if passes_null { self.call("_jsonb_unless_null", vec![typed])? } else { typed };
                let is_converted = typed.ty.oid != to.oid;
                let typed = self.convert_with_enum(typed, to, context == Context::Explicit)?;
                if is_converted { self.check_input_fields(typed) } else { Ok(typed) }
            }
            _ => Err(SqlError::new(
                sqlstate::CANNOT_COERCE,
                format!(
                    "cannot cast type {} to {}",
                    self.type_display_name(typed.ty),
                    self.type_display_name(to)
                ),
            )),
        }
    }

    /// Like [`Binder::to_ancestor_row`], for a row that must not be computed again for each field. A subquery
    /// receives it as an outer reference. Stored definitions cannot have one.
    fn ancestor_row_of_call(&mut self, row: &TypedExpr, to: SqlType) -> Option<TypedExpr> {
        if !to.is_composite() || self.source.is_none() || self.resolutions.is_some() || !row.expr.is_costly()
        {
            return None;
        }
        let converted = self.to_ancestor_row(&TypedExpr::new(Expr::Outer(0), row.ty), to)?;
        let rel = Rel::Project(Box::new(Rel::SingleRow), vec![converted.expr]);
        let subquery = Subquery { rel, kind: SubqueryKind::Scalar, ty: to };
        Some(TypedExpr::new(self.subquery_expr(subquery, vec![row.expr.clone()]), to))
    }

    /// Converts a table's row to the row type of one of its inheritance or partition ancestors.
    pub(super) fn to_ancestor_row(&self, row: &TypedExpr, to: SqlType) -> Option<TypedExpr> {
        let table = |ty: SqlType| {
            self.catalog_snapshot
                .table(ty.oid.checked_sub(ROW_TYPE_OID_OFFSET).filter(|_| ty.is_composite())?)
        };
        let (own, wanted) = (table(row.ty)?, table(to)?);
        let mut above = self.catalog_snapshot.parents_of(own);
        loop {
            match above.pop()? {
                parent if parent.oid == wanted.oid => break,
                parent => above.extend(self.catalog_snapshot.parents_of(&parent)),
            }
        }
        let (from, shape) = (row_shape(own), row_shape(wanted));
        let field = |wanted: &RowField| {
            let n = from.fields.iter().position(|field| field.name == wanted.name)?;
            Some(Expr::Field(Box::new(row.expr.clone()), n))
        };
        let fields = shape.fields.iter().map(field).collect::<Option<_>>()?;
        Some(unless_null(row, Expr::Row(shape.into(), fields), to))
    }

    /// Records the source positions of a row constructor's fields, so that a later coercion can be attributed
    /// to its field.
    pub(super) fn note_field_positions(&mut self, row: SourcePosition, fields: &[ast::Expr]) {
        let is_star = |field: &ast::Expr| matches!(field.kind, ExprKind::Star(_) | ExprKind::AllFields(_));
        // The positions do not line up with the values if a `*` is expanded.
        if (self.notes.is_some() || self.resolutions.is_some()) && !fields.iter().any(is_star) {
            let positions = fields.iter().map(|field| (field.start_position(), NodeKey::of(field)));
            self.field_positions.insert(row.0, positions.collect());
        }
    }

    /// Coerces `ROW(a, b)`, which starts at `at`, to a named composite type.
    fn row_as(
        &mut self,
        given: &RowShape,
        (values, at): (Vec<Expr>, Option<SourcePosition>),
        to: SqlType,
        context: Context,
    ) -> SqlResult<TypedExpr> {
        let refused = |binder: &Self| {
            let message = format!("cannot cast type record to {}", binder.type_display_name(to));
            SqlError::new(sqlstate::CANNOT_COERCE, message)
        };
        let shape = NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(to.oid).ok_or_else(
            || match self.db {
                Some(_) => refused(self),
                None => SqlError::unsupported("this use of a table's row in an index or partition key")
                    .hint("Pass the function the columns that it needs."),
            },
        )?;
        // A key is bound without its table, so the whole row gets its type only here. It needs no checks.
        if self.db.is_none()
            && self.direct == 0
            && given.fields == shape.fields
            && values.iter().all(|value| matches!(value, Expr::Column(_)))
            && self.catalog_snapshot.relation(to.oid - ROW_TYPE_OID_OFFSET).is_some()
        {
            return Ok(TypedExpr::new(Expr::Row(shape, values), to));
        }
        self.note_in(|notes| notes.constructed_rows.extend(at.map(|at| (at.0, to.oid))));

        let positions =
            at.and_then(|at| self.field_positions.get(&at.0)).filter(|all| all.len() == values.len());
        let mut positions = positions.cloned().unwrap_or_default().into_iter();
        let is_padded = values.len() < shape.fields.len() && self.is_in_stored_text();
        if shape.fields.len() != values.len() && !is_padded {
            let which = if values.len() < shape.fields.len() { "few" } else { "many" };
            return Err(refused(self).detail(format!("Input has too {which} columns.")));
        }
        let mut fields = Vec::with_capacity(values.len());
        let mut declared = self.composite_fields(to).into_iter().map(|field| field.declared);
        for ((value, from), wanted) in values.into_iter().zip(&given.fields).zip(&shape.fields) {
            // A literal is parsed as the field's type.
            let is_literal = matches!(value, Expr::Const(Datum::Text(_) | Datum::Null));
            let from = if is_literal { SqlType::UNKNOWN } else { from.ty };
            let (at, node) = positions.next().map(|(at, node)| (at, (node, from.oid))).unzip();
            let value =
                self.coerce(TypedExpr { at, node, ..TypedExpr::new(value, from) }, wanted.ty, context)?;
            fields.push(self.coerce_to_domain(value, declared.next().flatten().as_deref())?.expr);
        }
        fields.resize(shape.fields.len(), Expr::Const(Datum::Null));
        Ok(TypedExpr::new(Expr::Row(shape, fields), to))
    }

    /// Whether a stored definition is being bound. Its row types may have gained fields since it was written.
    pub(super) fn is_in_stored_text(&self) -> bool {
        self.source.is_none() && self.variables.is_none()
            || self.notes.is_some()
            || self.recorded_references().is_some()
    }

    /// Parses a composite literal of a stored definition with NULL for the fields that were added to its type later.
    fn padded_literal(&self, text: &str, ty: SqlType) -> Option<Datum> {
        let open =
            text.trim_end().strip_suffix(')').filter(|_| ty.is_composite() && self.is_in_stored_text())?;
        let shape = NameResolver::new(Some(&self.catalog_snapshot), &[]).row_shape(ty.oid)?;
        (1..shape.fields.len())
            .find_map(|added| self.literal(&format!("{open}{})", ",".repeat(added)), ty).ok())
    }

    /// Assigns a type to a literal or parameter of type unknown. A literal is parsed now, so invalid input is reported at bind
    /// time.
    fn resolve_unknown(&mut self, typed: TypedExpr, to: SqlType, explicit: bool) -> SqlResult<TypedExpr> {
        let to_kind = SqlType { typmod: -1, ..to };
        let settled = match typed.expr {
            Expr::Param(n) => {
                if self.param_types[n].is_none() && to.oid != oids::UNKNOWN {
                    self.param_types[n] = Some(to_kind);
                    self.last_inferred_param = Some(n);
                }
                // An earlier use may have given the parameter another type. In that case, cast from that type.
                let known = self.param_types[n].unwrap_or(to_kind);
                let param = TypedExpr::new(Expr::Param(n), known);
                return self.convert_with_enum(param, to, explicit);
            }
            Expr::Const(Datum::Null) => Expr::Const(Datum::Null),
            Expr::Const(Datum::Text(text)) => {
                // The unit of the last number in an interval literal depends on the interval's type modifier.
                let read_as = if to.oid == oids::INTERVAL { to } else { to_kind };
                let value = match to.oid {
                    oids::REGCLASS => Datum::Oid(self.regclass(&text)?),
                    oids::REGTYPE => Datum::Oid(self.regtype(&text)?),
                    _ => self
                        .literal(&text, read_as)
                        .or_else(|error| self.padded_literal(&text, read_as).ok_or(error))?,
                };
                if let (Some(spellings), Some(at), Some(_)) = (&self.resolutions, typed.at, self.source) {
                    spellings.record_literal(at, &text, &value, read_as);
                }
                Expr::Const(value)
            }
            other => other,
        };
        let typed = TypedExpr::new(settled, to_kind);
        let typed = if to.typmod >= 0 { convert(typed, to, explicit) } else { typed };
        Ok(self.fold(typed))
    }

    /// Like `convert`, but also attaches the enum definition that a cast to an enum type needs.
    pub(super) fn convert_with_enum(
        &self,
        typed: TypedExpr,
        to: SqlType,
        explicit: bool,
    ) -> SqlResult<TypedExpr> {
        let ty = typed.ty.with_collation(self.implicit_collation(typed.ty));
        let mut typed = convert(TypedExpr { ty, ..typed }, to, explicit);
        if let Expr::Cast(cast) = &mut typed.expr
            && cast.target_type.is_enum()
            && cast.enum_type.is_none()
        {
            cast.enum_type = Some(self.enum_type(cast.target_type)?);
        }
        Ok(typed)
    }

    fn literal(&self, text: &str, ty: SqlType) -> SqlResult<Datum> {
        let of = ty.element().unwrap_or(ty);
        if of.is_enum() {
            self.note_value_type(of.oid);
        }
        let mut cx = self.eval_cx();
        cx.name_resolver = self.names_for(false);
        let decode = || decode_text(text, ty, &cx.format_context());
        let value = if self.may_be_stopped() { sextant_resources::interruptible(decode)? } else { decode() };
        value.or_else(|error| self.renamed_literal(text, ty).ok_or(error))
    }

    /// Resolves a literal such as `'mood'::regtype` to the type's OID.
    fn regtype(&self, text: &str) -> SqlResult<u32> {
        let oid = match text.parse::<u32>() {
            Ok(oid) => oid,
            Err(_) if text == "-" => 0,
            Err(_) => {
                refuse_reserved_names(text, false)?;
                let invalid = || SqlError::syntax(format!("invalid type name \"{text}\""));
                let named = sextant_parser::parse_types(text).map_err(|_| invalid())?;
                let [ty] = &named[..] else { return Err(invalid()) };
                let declared = self.declared_type(ty, self.names_for(false).local_name(&ty.name.parts)?)?;
                match declared.user_type {
                    Some(user) if !user.is_element_of(declared.ty) => user.oid,
                    _ => self.catalog_snapshot.type_oid(declared.ty),
                }
            }
        };
        Ok(oid)
    }

    /// Resolves a literal such as `'t'::regclass` to the relation's OID.
    fn regclass(&self, text: &str) -> SqlResult<u32> {
        let oid = match text.parse::<u32>() {
            Ok(oid) => oid,
            Err(_) if text == "-" => 0,
            Err(_) => {
                refuse_reserved_names(text, false)?;
                // Resolve the name like a table name in a query, so that a view depends on the relation and still finds it after a
                // rename.
                match self.relation_in_text(text)? {
                    Some(found) => found,
                    None => self.names_for(false).object_named(SqlType::REGCLASS, text)?,
                }
            }
        };
        Ok(oid)
    }

    /// Returns the OID of the stored relation whose name is given as text.
    pub(super) fn relation_in_text(&self, text: &str) -> SqlResult<Option<u32>> {
        let Some(parts) = identifiers::split_qualified_name(text) else { return Ok(None) };
        let name = self.names_for(false).local_relation_name(&parts)?;
        Ok(self.lookup_relation(name)?.map(|found| found.oid()))
    }

    /// Folds a cast or unary operator that is applied to a constant. If evaluation fails, the expression is left to fail at run
    /// time.
    pub(super) fn fold(&self, typed: TypedExpr) -> TypedExpr {
        // The result of a cast that depends on the session is no constant. A name of an object is still resolved now, like a literal.
        let is_fixed = |c: &Cast| {
            c.expr == Expr::Const(Datum::Null) || !c.depends_on_session() || c.target_type.is_oid_alias()
        };
        let constant = matches!(&typed.expr, Expr::Cast(c) if matches!(c.expr, Expr::Const(_)) && is_fixed(c))
            || matches!(&typed.expr, Expr::Unary(_, a) if matches!(**a, Expr::Const(_)));
        if !constant {
            return typed;
        }
        let cx = self.eval_cx();
        let value = typed.expr.eval(&[], &cx).map(std::borrow::Cow::into_owned);
        match value {
            Ok(value) => TypedExpr { expr: Expr::Const(value), ..typed },
            Err(_) => typed,
        }
    }

    /// Marks a cast to text that `bytea_output` or `extra_float_digits` affects in this session. It counts as IMMUTABLE, as in
    /// PostgreSQL, but must not be matched with an index or partition key.
    pub(super) fn mark_session_format(&self, mut typed: TypedExpr) -> TypedExpr {
        if let Expr::Cast(cast) = &mut typed.expr
            && self.db.is_some()
            && cast.target_type.element().unwrap_or(cast.target_type).is_string()
        {
            let styles = &self.ctx.session().styles;
            let from = cast.source_type.element().unwrap_or(cast.source_type);
            cast.has_session_format = from.oid == oids::BYTEA && styles.bytea_escape
                || is_printed_with_floats(from) && styles.float_digits <= 0;
        }
        typed
    }

    /// Checks that an expression is boolean, coercing type unknown to boolean. `clause` names the construct in the error message.
    pub(super) fn condition(&mut self, typed: TypedExpr, clause: &str) -> SqlResult<Expr> {
        match typed.ty.oid {
            oids::BOOL => Ok(typed.expr),
            oids::UNKNOWN => Ok(self.coerce(typed, SqlType::BOOL, Context::Implicit)?.expr),
            _ => {
                let ty = self.type_display_name(typed.ty);
                let message = format!("argument of {clause} must be type boolean, not type {ty}");
                Err(self.with_position(SqlError::new(sqlstate::DATATYPE_MISMATCH, message), typed.at))
            }
        }
    }

    /// Coerces the branches of CASE, VALUES, UNION and similar constructs to a common type.
    pub(super) fn unify(&mut self, all: Vec<TypedExpr>, what: &str) -> SqlResult<(Vec<Expr>, SqlType)> {
        let types: Vec<SqlType> = all.iter().map(|t| t.ty).collect();
        let Some(ty) = common_type(&types) else { return Err(self.unmatched(&all, &types, what)) };
        let ty = ty.with_collation(self.common_collation(&all)?.collation);
        let exprs = all
            .into_iter()
            .map(|t| self.coerce(t, ty, Context::Implicit).map(|t| t.expr))
            .collect::<SqlResult<_>>()?;
        Ok((exprs, ty))
    }

    /// Returns the error for the first branch that has no common type with the preceding ones.
    fn unmatched(&self, all: &[TypedExpr], types: &[SqlType], what: &str) -> SqlError {
        let places: Vec<usize> = (1..types.len()).collect();
        let n = 1 + places.partition_point(|n| common_type(&types[..=*n]).is_some());
        let shown = |ty: Option<SqlType>| self.type_display_name(ty.unwrap_or(SqlType::UNKNOWN));
        let (before, other) = (common_type(&types[..n]), types.get(n).copied());
        let message = format!("{what} types {} and {} cannot be matched", shown(before), shown(other));
        let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message);
        self.with_position(error, all.get(n).and_then(|typed| typed.at))
    }

    /// Coerces a value whose type is still unknown to text.
    pub(super) fn unknown_to_text(&mut self, typed: TypedExpr) -> SqlResult<TypedExpr> {
        if typed.ty.oid == oids::UNKNOWN {
            self.coerce(typed, SqlType::TEXT, Context::Implicit)
        } else {
            Ok(typed)
        }
    }

    /// Coerces a value for assignment to a column, including domain checks. Fails with 42804 if there is no assignment cast.
    pub(super) fn assign(
        &mut self,
        typed: TypedExpr,
        column: &sextant_catalog::ColumnInfo,
    ) -> SqlResult<Expr> {
        let typed = self.assign_base(typed, column)?;
        Ok(self.coerce_to_domain(typed, column.declared.as_deref())?.expr)
    }

    /// Like `assign`, but without the domain checks.
    pub(super) fn assign_base(
        &mut self,
        typed: TypedExpr,
        column: &sextant_catalog::ColumnInfo,
    ) -> SqlResult<TypedExpr> {
        let TypedExpr { ty, at, .. } = typed;
        match self.coerce(typed, column.ty, Context::Assignment) {
            Ok(typed) => Ok(typed),
            Err(e) if e.sqlstate == sqlstate::CANNOT_COERCE => {
                let message = format!(
                    "column \"{}\" is of type {} but expression is of type {}",
                    column.name,
                    self.column_type_display_name(column),
                    self.type_display_name(ty)
                );
                let error = SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                    .hint("You will need to rewrite or cast the expression.")
                    .routine("transformAssignedExpr");
                Err(self.with_position(error, at))
            }
            Err(e) => Err(e),
        }
    }
}

/// Wraps an expression in a cast, if one is needed.
pub(super) fn convert(typed: TypedExpr, to: SqlType, explicit: bool) -> TypedExpr {
    let from = typed.ty;
    // A collatable value keeps its collation through the cast.
    let to = if from.is_collatable() { to.with_collation(from.collation) } else { to };
    let same_kind = from.oid == to.oid || is_same_string(from, to);
    // Apply the type modifier unless the value is known to have it already.
    let needs_modifier = to.typmod >= 0 && from.typmod != to.typmod;
    if same_kind && !needs_modifier {
        let ty = if from.oid == to.oid && to.typmod < 0 { from } else { to };
        return TypedExpr { ty, ..typed };
    }
    let (plain_from, plain_to) = (from.with_collation(Collation::NONE), to.with_collation(Collation::NONE));
    let cast = Cast {
        expr: typed.expr,
        source_type: plain_from,
        target_type: plain_to,
        // A cast to an extension's type is the same in every context, so an index on one form serves the other.
        explicit: explicit && !sextant_expr::has_extension_type(&[to]),
        is_compared: false,
        has_session_format: false,
        enum_type: None,
    };
    TypedExpr { expr: Expr::Cast(Box::new(cast)), ty: to, ..typed }
}

/// Whether the cast is between string types with the same representation (text, varchar, name).
fn is_same_string(from: SqlType, to: SqlType) -> bool {
    matches!(from.oid, oids::TEXT | oids::VARCHAR | oids::NAME | oids::CHAR)
        && matches!(to.oid, oids::TEXT | oids::VARCHAR)
}
