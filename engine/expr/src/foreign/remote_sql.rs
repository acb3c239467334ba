//! Writes bound expressions as SQL for a foreign server.
//!
//! Invariant: an expression is written only if its value depends on no setting, collation or function that the
//! server may have otherwise. A part that reads no column is computed here, and sent as a literal.
//! As in PostgreSQL, the exception is letter case: the default collations are taken to agree on it.

use sextant_session::SessionContext;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::functions::{Volatility, quote_literal};
use sextant_values::{Comparison, Datum, FormatContext, SqlType, oids, to_text};

use super::ForeignRelation;
use crate::rel::AggregateCall;
use crate::{Call, Expr, ILIKE, MATCH, MATCH_ANY_CASE, SortKey};

#[derive(Debug, Clone)]
enum Part {
    Text(String),
    /// The next argument, as a literal of this type.
    Value(SqlType),
    /// The next argument, which has this type, as a literal without a type.
    Untyped(SqlType),
    /// The next argument, which is an array, as a literal with elements of this type.
    Array(SqlType),
    /// The sum of the next two arguments, which are a limit and an offset.
    RowCount,
}

/// How a column is written. On the server it may have another type than the declared one, such as an enum for `text`.
#[derive(Clone, Copy)]
pub(super) enum Conversion {
    /// As it is, like the conditions that PostgreSQL sends.
    None,
    /// With a cast to the declared type. The server can use an index if the types agree.
    Cast,
    /// Like `Cast`, but a string is what the server would send. A cast differs from that for `boolean`, `inet` and `character`.
    Output,
}

/// SQL text with places for values that are known only when the statement runs.
#[derive(Debug, Clone, Default)]
pub struct RemoteSql {
    parts: Vec<Part>,
    /// The expressions of those values, in order.
    pub args: Vec<Expr>,
}

/// Calls `convert` with the formats in which values are exchanged with servers. Of the session's settings, only the
/// time zone applies. It matters if a `timestamptz` column has no zone on the server.
pub fn with_remote_format<T>(ctx: &SessionContext, convert: impl FnOnce(&FormatContext<'_>) -> T) -> T {
    let mut styles = FormatContext::default().styles.clone();
    styles.timezone.clone_from(&ctx.session().styles.timezone);
    convert(&FormatContext { styles: &styles, catalog: ctx, began: None })
}

/// Returns a value as a literal without a type, which the server reads as the type of its column.
pub fn remote_literal(value: &Datum, ty: SqlType, format: &FormatContext<'_>) -> String {
    if value.is_null() {
        return "NULL".to_owned();
    }
    quote_literal(&to_text(value, ty, format))
}

fn is_integer(ty: SqlType) -> bool {
    matches!(ty.oid, oids::INT2 | oids::INT4 | oids::INT8)
}

fn is_number(ty: SqlType) -> bool {
    is_integer(ty) || matches!(ty.oid, oids::NUMERIC | oids::FLOAT4 | oids::FLOAT8)
}

fn is_text(ty: SqlType) -> bool {
    matches!(ty.oid, oids::TEXT | oids::VARCHAR | oids::BPCHAR)
}

/// Whether every server finds the same values of a type equal and, with `is_ordered`, sorts them alike.
fn compares_alike(ty: SqlType, is_ordered: bool) -> bool {
    match ty.oid {
        _ if is_text(ty) && is_ordered => ty.text_order().is_byte_order(),
        _ if is_text(ty) => ty.text_order().is_deterministic(),
        oids::DATE | oids::TIME | oids::TIMESTAMP | oids::TIMESTAMPTZ | oids::INTERVAL => true,
        oids::BOOL | oids::UUID | oids::BYTEA | oids::INET => true,
        _ => is_number(ty),
    }
}

/// Whether a value of the type `own` is compared as `wanted` without a cast.
fn is_compared_as(own: SqlType, wanted: SqlType) -> bool {
    let is_varying = |ty: SqlType| matches!(ty.oid, oids::TEXT | oids::VARCHAR);
    own.oid == wanted.oid || is_integer(own) && is_integer(wanted) || is_varying(own) && is_varying(wanted)
}

/// The functions that PostgreSQL has without an extension, and that are immutable for the arguments that [`is_common_function`] admits.
const COMMON_FUNCTIONS: &str = "abs ascii bit_length btrim ceil ceiling char_length character_length date_part date_trunc floor \
    initcap jsonb_array_length jsonb_typeof left length lower lpad ltrim md5 mod octet_length regexp_replace repeat replace reverse \
    right round rpad rtrim sign split_part starts_with strpos substr substring translate trunc upper";

/// Whether a call is of an immutable function that every server has, on built-in types and under the default collation.
fn is_common_function(call: &Call) -> bool {
    let is_common = |ty: &SqlType| {
        is_number(*ty)
            || matches!(ty.oid, oids::TEXT | oids::BYTEA | oids::JSONB | oids::TIMESTAMP | oids::INTERVAL)
    };
    call.function.volatility == Volatility::Immutable
        && COMMON_FUNCTIONS.split_ascii_whitespace().any(|name| name == call.function.name)
        && call.args.len() == call.function.args.len()
        && call.function.args.iter().all(is_common)
        && has_default_collation(call)
}

fn has_default_collation(call: &Call) -> bool {
    call.arg_types.iter().all(|ty| matches!(ty.collation.oid, 0 | DEFAULT_COLLATION))
}

/// Whether computing a value early cannot raise an error that a condition before it would have prevented.
fn is_plain(expr: &Expr) -> bool {
    !expr.any_subexpr(&mut |part| !matches!(part, Expr::Const(_) | Expr::Param(_) | Expr::Outer(_)))
}

impl RemoteSql {
    /// Returns the text with `values` as the values of [`RemoteSql::args`].
    pub fn render(&self, values: &[Datum], format: &FormatContext<'_>) -> String {
        let (mut sql, mut values) = (String::new(), values.iter());
        let mut next = || values.next().unwrap_or(&Datum::Null);
        for part in &self.parts {
            sql.push_str(&match part {
                Part::Text(text) => text.clone(),
                // The server's column may be of another type, such as an enum.
                Part::Value(ty) if is_text(*ty) => remote_literal(next(), *ty, format),
                Part::Untyped(ty) => remote_literal(next(), *ty, format),
                Part::Value(ty) => {
                    let value = next();
                    let ty =
                        if is_integer(*ty) && matches!(value, Datum::Int8(_)) { SqlType::INT8 } else { *ty };
                    format!("{}::{}", remote_literal(value, ty, format), ty.catalog_name())
                }
                Part::Array(ty) => {
                    let literal = remote_literal(next(), ty.array().unwrap_or(*ty), format);
                    if is_text(*ty) { literal } else { format!("{literal}::{}[]", ty.catalog_name()) }
                }
                Part::RowCount => {
                    let (limit, offset) = (next().as_i64(), next().as_i64().unwrap_or(0));
                    let count = limit.and_then(|limit| limit.checked_add(offset)).filter(|count| *count >= 0);
                    count.map_or_else(|| "ALL".to_owned(), |count| count.to_string())
                }
            });
        }
        sql
    }

    /// Returns the text with the expressions of the arguments, for EXPLAIN.
    pub fn to_text(&self) -> String {
        let mut args = self.args.iter().map(|arg| arg.to_text(&|n| format!("#{}", n + 1)));
        let mut next = || args.next().unwrap_or_default();
        let part = |part: &Part| match part {
            Part::Text(text) => text.clone(),
            Part::Value(_) | Part::Untyped(_) | Part::Array(_) => next(),
            Part::RowCount => match (next(), next()) {
                (limit, offset) if offset == "NULL" => limit,
                (limit, offset) => format!("{limit} + {offset}"),
            },
        };
        self.parts.iter().map(part).collect()
    }

    /// Appends what `write` writes, unless that gives up. Returns whether it has appended anything.
    fn try_push(
        &mut self,
        (relation, conversion): (&ForeignRelation, Conversion),
        write: impl FnOnce(&mut Writer<'_>) -> Option<()>,
    ) -> bool {
        let mut writer = Writer { relation, conversion, sql: RemoteSql::default(), is_guarded: false };
        if write(&mut writer).is_none() {
            return false;
        }
        self.parts.extend(writer.sql.parts);
        self.args.extend(writer.sql.args);
        true
    }

    /// Appends `lead` and a condition on the table's row, if the server can evaluate it.
    pub fn push_condition(&mut self, lead: &str, condition: &Expr, relation: &ForeignRelation) -> bool {
        // A lookup for a join must find the rows that a local join would.
        let is_lookup = condition.any_subexpr(&mut |part| matches!(part, Expr::Outer(_)));
        let conversion = if is_lookup { Conversion::Cast } else { Conversion::None };
        self.try_push((relation, conversion), |writer| writer.text(lead).condition(condition))
    }

    /// Appends a further condition of a join, if the server can evaluate it.
    pub(super) fn push_join_filter(&mut self, filter: &Expr, relation: &ForeignRelation) -> bool {
        self.try_push((relation, Conversion::Cast), |writer| writer.text(" AND ").condition(filter))
    }

    /// Appends `lead` and the assignment of a value to a zero-based column, if the server can evaluate it.
    pub fn push_assignment(
        &mut self,
        lead: &str,
        (column, value): (usize, &Expr),
        relation: &ForeignRelation,
    ) -> bool {
        let ty = relation.table.columns[column].ty;
        self.try_push((relation, Conversion::None), |writer| {
            writer.text(format!("{lead}{} = ", relation.remote_column(column)));
            match value.is_runtime_constant() {
                true => writer.argument(value, Part::Untyped(ty)),
                false => writer.operand(value, ty),
            }
        })
    }

    pub(super) fn push_text(&mut self, text: impl Into<String>) {
        self.parts.push(Part::Text(text.into()));
    }

    pub(super) fn append(&mut self, other: &RemoteSql) {
        self.parts.extend(other.parts.iter().cloned());
        self.args.extend(other.args.iter().cloned());
    }

    /// Appends a value by whose equality rows are joined or grouped, if the server finds the same values equal.
    pub(super) fn push_key(&mut self, key: &Expr, ty: SqlType, of: (&ForeignRelation, Conversion)) -> bool {
        !key.is_runtime_constant() && self.try_push(of, |writer| writer.compared(key, ty, false))
    }

    /// Appends a call of an aggregate, if the server computes the same.
    pub(super) fn push_aggregate(&mut self, call: &AggregateCall, relation: &ForeignRelation) -> bool {
        let is_plain =
            call.user_defined.is_none() && call.direct_args.is_empty() && call.sort_keys.is_empty();
        is_plain && self.try_push((relation, Conversion::Output), |writer| writer.aggregate(call))
    }

    pub(super) fn push_limit(
        &mut self,
        keys: &[SortKey],
        (limit, offset): (&Expr, Option<&Expr>),
        relation: &ForeignRelation,
    ) -> bool {
        self.try_push((relation, Conversion::None), |writer| {
            let offset = offset.cloned().unwrap_or(Expr::Const(Datum::Null));
            (limit.is_runtime_constant() && offset.is_runtime_constant()).then_some(())?;
            for (n, key) in keys.iter().enumerate() {
                (compares_alike(key.ty, true) && matches!(key.expr, Expr::Column(_))).then_some(())?;
                writer.text(if n == 0 { " ORDER BY " } else { ", " }).compared(&key.expr, key.ty, true)?;
                writer.text(if key.order.descending { " DESC" } else { "" });
                writer.text(if key.order.nulls_first { " NULLS FIRST" } else { " NULLS LAST" });
            }
            writer.text(" LIMIT ").sql.parts.push(Part::RowCount);
            writer.sql.args.extend([limit.clone(), offset]);
            Some(())
        })
    }
}

/// Writes one expression. Each method returns `None` if the server cannot evaluate its part.
struct Writer<'a> {
    relation: &'a ForeignRelation,
    conversion: Conversion,
    sql: RemoteSql,
    /// Whether the part that is being written is evaluated only under a condition.
    is_guarded: bool,
}

impl Writer<'_> {
    fn text(&mut self, text: impl Into<String>) -> &mut Self {
        self.sql.parts.push(Part::Text(text.into()));
        self
    }

    fn argument(&mut self, value: &Expr, part: Part) -> Option<()> {
        (value.is_runtime_constant() && (!self.is_guarded || is_plain(value))).then_some(())?;
        self.sql.parts.push(part);
        self.sql.args.push(value.clone());
        Some(())
    }

    fn condition(&mut self, condition: &Expr) -> Option<()> {
        sextant_resources::checkpoint();
        self.text("(");
        match condition {
            _ if condition.is_runtime_constant() => self.argument(condition, Part::Value(SqlType::BOOL))?,
            Expr::And(parts) | Expr::Or(parts) => {
                let word = if matches!(condition, Expr::And(_)) { " AND " } else { " OR " };
                self.is_guarded = true;
                for (n, part) in parts.iter().enumerate() {
                    self.text(if n == 0 { "" } else { word }).condition(part)?;
                }
            }
            Expr::Not(inner) => self.text("NOT ").condition(inner)?,
            Expr::IsBool(wanted, is_negated, inner) => {
                self.condition(inner)?;
                self.text(if *is_negated { " IS NOT " } else { " IS " }).text(if *wanted {
                    "TRUE"
                } else {
                    "FALSE"
                });
            }
            Expr::IsNull(is_negated, inner) => {
                self.value(inner).filter(|ty| !ty.is_row())?;
                self.text(if *is_negated { " IS NOT NULL" } else { " IS NULL" });
            }
            _ => self.comparison(condition)?,
        }
        self.text(")");
        Some(())
    }

    fn comparison(&mut self, condition: &Expr) -> Option<()> {
        match condition {
            Expr::Compare(operator, ty, pair) => {
                let is_ordered = !matches!(operator, Comparison::Eq | Comparison::Ne);
                self.compared(&pair.0, *ty, is_ordered)?;
                self.text(format!(" {} ", operator.symbol())).compared(&pair.1, *ty, is_ordered)
            }
            Expr::Distinct(is_negated, ty, pair) => {
                self.compared(&pair.0, *ty, false)?;
                self.text(if *is_negated { " IS NOT" } else { " IS" })
                    .text(" DISTINCT FROM ")
                    .compared(&pair.1, *ty, false)
            }
            Expr::In(needle, list, ty, is_negated) if !list.is_empty() => {
                self.compared(needle, *ty, false)?;
                self.text(if *is_negated { " NOT IN (" } else { " IN (" });
                for (n, item) in list.iter().enumerate() {
                    self.text(if n == 0 { "" } else { ", " }).compared(item, *ty, false)?;
                }
                self.text(")");
                Some(())
            }
            Expr::Quantified(of) if !of.is_subquery => {
                let ty = of.membership_test_type()?;
                self.compared(&of.left_operand, ty, false)?;
                self.text(if of.requires_all { " <> ALL (" } else { " = ANY (" });
                self.argument(&of.array, Part::Array(if is_integer(ty) { SqlType::INT8 } else { ty }))?;
                self.text(")");
                Some(())
            }
            Expr::Call(call) if std::ptr::eq(call.function, &crate::LIKE) => {
                let ([text, pattern], Some(ty)) = (&call.args[..], call.arg_types.first()) else {
                    return None;
                };
                self.compared(text, *ty, false)?;
                self.text(" LIKE ").operand(pattern, SqlType::TEXT)
            }
            Expr::Call(call)
                if [&ILIKE, &MATCH, &MATCH_ANY_CASE].iter().any(|one| std::ptr::eq(call.function, *one)) =>
            {
                let ([text, pattern], true) = (&call.args[..], has_default_collation(call)) else {
                    return None;
                };
                let operator = if std::ptr::eq(call.function, &ILIKE) { "ILIKE" } else { call.function.name };
                self.operand(text, SqlType::TEXT)?;
                self.text(format!("::text {operator} ")).operand(pattern, SqlType::TEXT)
            }
            _ => self.operand(condition, SqlType::BOOL),
        }
    }

    /// Writes one side of a comparison of the type `ty`.
    fn compared(&mut self, side: &Expr, ty: SqlType, is_ordered: bool) -> Option<()> {
        compares_alike(ty, is_ordered).then_some(())?;
        self.operand(side, ty)?;
        if is_ordered && is_text(ty) {
            // The server's column may be of a type without collations, such as an enum.
            self.text(format!("::{} COLLATE \"C\"", ty.catalog_name()));
        }
        Some(())
    }

    fn column(&mut self, n: usize) -> Option<SqlType> {
        let ty = self.relation.table.columns.get(n).filter(|column| !column.dropped)?.ty;
        let name = self.relation.remote_column(n);
        self.text(match self.conversion {
            Conversion::None => name,
            Conversion::Output if matches!(ty.oid, oids::TEXT | oids::VARCHAR) => {
                format!("(CASE WHEN {name}::text IS NOT NULL THEN concat({name}) END)")
            }
            _ if is_text(ty) => format!("{name}::{}", ty.catalog_name()),
            _ if compares_alike(ty, false) => format!("{name}::{}", ty.name_with_modifier()),
            _ => name,
        });
        Some(ty)
    }

    fn aggregate(&mut self, call: &AggregateCall) -> Option<()> {
        let name = call.aggregate.name;
        self.text(format!("{name}({}", if call.distinct { "DISTINCT " } else { "" }));
        // An argument is evaluated only if there is a row.
        self.is_guarded = true;
        match (name, &call.args[..], &call.arg_types[..]) {
            ("count", [], _) => _ = self.text("*"),
            ("count", [arg], [ty]) => self.compared(arg, *ty, false)?,
            ("min" | "max", [arg], [ty]) if ty.oid != oids::UUID && ty.oid != oids::BYTEA => {
                self.compared(arg, *ty, true)?
            }
            ("sum" | "avg", [arg], [ty]) if is_number(*ty) => self.operand(arg, *ty)?,
            ("bool_and" | "bool_or" | "every", [arg], _) => self.condition(arg)?,
            _ => return None,
        }
        self.text(")");
        if let Some(filter) = &call.filter {
            self.text(" FILTER (WHERE ").condition(filter)?;
            self.text(")");
        }
        Some(())
    }

    fn operand(&mut self, operand: &Expr, ty: SqlType) -> Option<()> {
        match operand.is_runtime_constant() {
            true => self.argument(operand, Part::Value(ty)),
            false => self.value(operand).filter(|own| is_compared_as(*own, ty)).map(drop),
        }
    }

    /// Writes a value that reads the row, and returns its type.
    fn value(&mut self, value: &Expr) -> Option<SqlType> {
        match value {
            Expr::Column(n) => self.column(*n),
            Expr::Cast(cast) if cast.target_type == cast.target_type.without_modifier() => {
                let (from, to) = (self.value(&cast.expr)?, cast.target_type);
                if is_integer(from) && is_number(to) {
                    self.text(format!("::{}", to.catalog_name()));
                    return Some(to);
                }
                is_compared_as(from, to).then_some(to)
            }
            Expr::Binary(operator, pair) if matches!(operator.name, "+" | "-" | "*" | "%") => {
                let left = self.text("(").number(&pair.0)?;
                let right = self.text(format!(" {} ", operator.name)).number(&pair.1)?;
                self.text(")");
                is_compared_as(left, right).then_some(if left.len() < right.len() { right } else { left })
            }
            Expr::Unary(operator, operand) if matches!(operator.name, "-" | "abs") => {
                let ty = self.text(format!("({}(", operator.name)).number(operand)?;
                self.text("))");
                Some(ty.without_modifier())
            }
            Expr::Binary(operator, pair) if operator.name == "||" => {
                self.infix("||", [(&pair.0, SqlType::TEXT), (&pair.1, SqlType::TEXT)]).map(|()| SqlType::TEXT)
            }
            Expr::Call(call) if matches!(call.function.name, "->" | "->>" | "#>" | "#>>" | "@>" | "?") => {
                let ([document, key], &[of, ty]) = (&call.args[..], call.function.args) else { return None };
                (of.oid == oids::JSONB).then_some(())?;
                self.infix(call.function.name, [(document, SqlType::JSONB), (key, ty)])
                    .map(|()| call.result_type)
            }
            Expr::Call(call) if is_common_function(call) => {
                self.text(call.function.name);
                for (n, (arg, ty)) in call.args.iter().zip(call.function.args).enumerate() {
                    self.text(if n == 0 { "(" } else { ", " }).operand(arg, *ty)?;
                    // The server's column may be of another type, such as an enum.
                    self.text(format!("::{}", ty.catalog_name()));
                }
                self.text(")");
                Some(call.result_type)
            }
            _ => None,
        }
    }

    fn infix(&mut self, symbol: &str, [left, right]: [(&Expr, SqlType); 2]) -> Option<()> {
        self.text("(").operand(left.0, left.1)?;
        self.text(format!(" {symbol} ")).operand(right.0, right.1)?;
        self.text(")");
        Some(())
    }

    /// Writes an operand of arithmetic, and returns its type. Only a constant shows that.
    fn number(&mut self, operand: &Expr) -> Option<SqlType> {
        let ty = match operand {
            Expr::Const(Datum::Int2(_)) => SqlType::INT2,
            Expr::Const(Datum::Int4(_)) => SqlType::INT4,
            Expr::Const(Datum::Int8(_)) => SqlType::INT8,
            Expr::Const(Datum::Numeric(_)) => SqlType::NUMERIC,
            Expr::Const(Datum::Float8(_)) => SqlType::FLOAT8,
            _ => return self.value(operand).filter(|ty| is_number(*ty)),
        };
        self.argument(operand, Part::Value(ty)).map(|()| ty)
    }
}
