//! Formats expressions for EXPLAIN.

use std::fmt::Write;

use sextant_values::{Array, Datum, FormatContext, SqlType, TypeCategory, to_text};

use super::Expr;

impl Expr {
    /// Like [`Expr::to_text`], for an expression of type `ty`, which a constant does not tell by itself.
    pub fn to_text_as(&self, ty: SqlType, names: &dyn Fn(usize) -> String) -> String {
        match self {
            Expr::Const(value) => typed_constant(value, ty),
            _ => self.to_text(names),
        }
    }

    /// Formats the expression as text, using `names` to name its columns.
    pub fn to_text(&self, names: &dyn Fn(usize) -> String) -> String {
        let list =
            |parts: &[Expr], by: &str| parts.iter().map(|p| p.to_text(names)).collect::<Vec<_>>().join(by);
        match self {
            Expr::Const(datum) => constant(datum),
            Expr::Column(n) => names(*n),
            Expr::Param(n) => format!("${}", n + 1),
            Expr::Aggregate(n) => format!("agg{n}"),
            Expr::SetReturning(n) => format!("set{n}"),
            Expr::Window(n) => format!("window{n}"),
            Expr::Grouping(args) => format!("GROUPING({})", list(args, ", ")),
            Expr::Outer(n) => format!("$outer{}", n + 1),
            Expr::Routine(call) => format!("{}({})", call.callee.routine.name, list(&call.args, ", ")),
            Expr::SubPlan(plan) => format!("SubPlan({})", list(&plan.outer_refs, ", ")),
            Expr::Subquery(n) => format!("${}sub", n),
            Expr::Unary(f, a) => format!("({}{})", f.name, a.to_text(names)),
            Expr::Binary(f, ab) => format!("({} {} {})", ab.0.to_text(names), f.name, ab.1.to_text(names)),
            Expr::Compare(op, ty, ab) => {
                format!("({} {} {})", ab.0.to_text_as(*ty, names), op.symbol(), ab.1.to_text_as(*ty, names))
            }
            Expr::Distinct(not, ty, ab) => {
                let not = if *not { "NOT " } else { "" };
                format!(
                    "({} IS {not}DISTINCT FROM {})",
                    ab.0.to_text_as(*ty, names),
                    ab.1.to_text_as(*ty, names)
                )
            }
            Expr::And(parts) => format!("({})", list(parts, " AND ")),
            Expr::Or(parts) => format!("({})", list(parts, " OR ")),
            Expr::Not(a) => format!("(NOT {})", a.to_text(names)),
            Expr::IsNull(not, a) => {
                format!("({} IS {}NULL)", a.to_text(names), if *not { "NOT " } else { "" })
            }
            Expr::IsBool(wanted, not, a) => {
                let not = if *not { "NOT " } else { "" };
                format!("({} IS {not}{})", a.to_text(names), if *wanted { "TRUE" } else { "FALSE" })
            }
            Expr::In(a, items, ty, not) => {
                if let Some(array) = constant_array(items, *ty) {
                    let test = if *not { "<> ALL" } else { "= ANY" };
                    return format!("({} {test} ({array}))", a.to_text_as(*ty, names));
                }
                let not = if *not { "NOT " } else { "" };
                let items: Vec<String> = items.iter().map(|item| item.to_text_as(*ty, names)).collect();
                format!("({} {not}IN ({}))", a.to_text_as(*ty, names), items.join(", "))
            }
            Expr::InSubquery(a, n, _, not) => {
                let not = if *not { "NOT " } else { "" };
                format!("({} {not}IN (SubPlan {n}))", a.to_text(names))
            }
            Expr::Case(whens, otherwise) => {
                let mut text = "CASE".to_owned();
                for (when, then) in whens {
                    // Writing to a String cannot fail.
                    let _ = write!(text, " WHEN {} THEN {}", when.to_text(names), then.to_text(names));
                }
                format!("{text} ELSE {} END", otherwise.to_text(names))
            }
            Expr::Switch(switch) => {
                let arm = |arm: &super::Arm| {
                    format!(" WHEN {} THEN {}", arm.when.to_text(names), arm.then.to_text(names))
                };
                let arms: String = switch.arms.iter().map(arm).collect();
                let otherwise = switch.else_result.as_ref().unwrap_or(&switch.operand);
                format!("CASE {}{arms} ELSE {} END", switch.operand.to_text(names), otherwise.to_text(names))
            }
            Expr::Coalesce(args) => format!("COALESCE({})", list(args, ", ")),
            Expr::MinMax(greatest, _, args) => {
                format!("{}({})", if *greatest { "GREATEST" } else { "LEAST" }, list(args, ", "))
            }
            Expr::Cast(cast) => {
                let to = cast
                    .enum_type
                    .as_ref()
                    .map_or_else(|| cast.target_type.name_with_modifier(), |of| of.name().to_owned());
                format!("({})::{to}", cast.expr.to_text(names))
            }
            Expr::Domain(a, rules) if rules.display_name.is_empty() => a.to_text(names),
            Expr::Domain(a, rules) => format!("({})::{}", a.to_text(names), rules.display_name),
            Expr::Call(call) => match (call.function.name, &call.args[..]) {
                (name, [column]) if name == crate::partial_read::WHOLE_VALUE.name => column.to_text(names),
                ("array", items) => format!("ARRAY[{}]", list(items, ", ")),
                ("subscript", [of, at @ ..]) => format!("({})[{}]", of.to_text(names), list(at, "][")),
                (name, [one]) if call.function.is_operator() => format!("({name} {})", one.to_text(names)),
                (name, args) if call.function.is_operator() => {
                    let typed = args.iter().zip(&call.arg_types).map(|(arg, ty)| arg.to_text_as(*ty, names));
                    format!("({})", typed.collect::<Vec<_>>().join(&format!(" {name} ")))
                }
                (name @ ("current_user" | "session_user"), []) => name.to_uppercase(),
                (name, args) => format!("{name}({})", list(args, ", ")),
            },
            Expr::Quantified(of) => {
                let quantifier = if of.requires_all { "ALL" } else { "ANY" };
                let side = |n: usize| if n == 0 { of.left_operand.to_text(names) } else { String::new() };
                if of.field_pairs().is_some() {
                    let symbol = if of.requires_all { "<>" } else { "=" };
                    return format!("({} {symbol} {quantifier} ({}))", side(0), of.array.to_text(names));
                }
                let test = of.comparison.to_text(&side);
                let test = test.trim_matches(['(', ')']).trim_end();
                format!("({test} {quantifier} ({}))", of.array.to_text(names))
            }
            Expr::Row(_, fields) => format!("ROW({})", list(fields, ", ")),
            Expr::Field(of, n) => format!("({}).f{}", of.to_text(names), n + 1),
            Expr::NextVal(sequence) => format!("nextval('{}')", sequence.name),
        }
    }
}

/// Formats a constant with a cast, unless its literal has the type by itself.
fn typed_constant(value: &Datum, ty: SqlType) -> String {
    match value {
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_)
            if ty.oid != SqlType::TID.oid
                && value.as_i64().is_some_and(|n| (0..=i32::MAX.into()).contains(&n)) =>
        {
            constant(value)
        }
        Datum::Numeric(n) if !n.is_negative() && n.scale() > 0 => constant(value),
        Datum::Null | Datum::Bool(_) | Datum::Enum(_) | Datum::Oid(_) => constant(value),
        _ if SqlType::from_oid(ty.oid).is_none() || ty.category() == TypeCategory::Pseudo => constant(value),
        _ => {
            let literal = sextant_parser::quote_literal(&to_text(value, ty, &FormatContext::default()));
            format!("{literal}::{}", if ty.oid == SqlType::BPCHAR.oid { "bpchar" } else { ty.name() })
        }
    }
}

/// Formats a list of several constants as an array literal, as PostgreSQL shows an IN list.
fn constant_array(items: &[Expr], ty: SqlType) -> Option<String> {
    let value = |item: &Expr| if let Expr::Const(value) = item { Some(value.clone()) } else { None };
    let values: Vec<Datum> = items.iter().map(value).collect::<Option<_>>()?;
    let array = SqlType::from_oid(ty.oid)?.array().filter(|_| values.len() > 1)?;
    let text = to_text(&Datum::array(Array::from_items(ty, values)), array, &FormatContext::default());
    let name = if ty.oid == SqlType::BPCHAR.oid { "bpchar" } else { ty.name() };
    Some(format!("{}::{name}[]", sextant_parser::quote_literal(&text)))
}

fn constant(datum: &Datum) -> String {
    match datum {
        Datum::Null => "NULL".to_owned(),
        Datum::Bool(b) => b.to_string(),
        Datum::Text(s) => sextant_parser::quote_literal(s),
        Datum::Enum(label) => sextant_parser::quote_literal(&label.name),
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) | Datum::Oid(_) => text(datum),
        Datum::Float4(_) | Datum::Float8(_) | Datum::Numeric(_) => text(datum),
        other => sextant_parser::quote_literal(&text(other)),
    }
}

fn text(datum: &Datum) -> String {
    to_text(datum, SqlType::TEXT, &FormatContext::default())
}
