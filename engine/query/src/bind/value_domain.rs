//! Tracks the domain of a value, whose bound type is only the base type. Overload resolution and CREATE TABLE AS need it.

use std::sync::Arc;

use sextant_catalog::{DeclaredType, Relation, RoutineInfo};
use sextant_expr::{Expr, RowsSource};
use sextant_parser::ast::{self, ExprKind, FunctionCall, Literal};
use sextant_session::{ValueDomain, is_polymorphic};
use sextant_values::{RowShape, SqlType, oids};

use super::{Binder, BoundQuery, TypedExpr, type_key};

/// The domain of a bound operand. An operand whose type is no domain has no entry.
#[derive(Debug)]
pub(super) struct OperandDomain {
    node: (u32, usize),
    ty: SqlType,
    domain: ValueDomain,
}

fn find_operand<'o>(operands: &'o [OperandDomain], node: &ast::Expr) -> Option<&'o OperandDomain> {
    // The operands are sorted by position, because an array constructor may have very many.
    operands.binary_search_by_key(&type_key(node), |one| one.node).ok().map(|n| &operands[n])
}

fn operand_domain(operands: &[OperandDomain], node: &ast::Expr) -> ValueDomain {
    find_operand(operands, node).map_or(ValueDomain::Base, |one| one.domain)
}

/// Whether an operand is a nested array. A domain over an array is then that of the elements.
fn has_nested_array(operands: &[OperandDomain]) -> bool {
    operands.iter().any(|one| one.ty.is_nested_array())
}

/// Whether an argument has a type of its own. An untyped literal takes the type of the other arguments.
fn is_typed(node: &&ast::Expr) -> bool {
    !matches!(node.kind, ExprKind::Literal(Literal::String(_) | Literal::Null))
}

/// Returns the OID of the element type of a polymorphic type's family, unless it is a range type.
fn polymorphic_family(ty: SqlType) -> Option<u32> {
    match ty.oid {
        oids::ANYELEMENT | oids::ANYARRAY | oids::ANYNONARRAY => Some(oids::ANYELEMENT),
        oids::ANYCOMPATIBLE | oids::ANYCOMPATIBLEARRAY | oids::ANYCOMPATIBLENONARRAY => {
            Some(oids::ANYCOMPATIBLE)
        }
        _ => None,
    }
}

impl TypedExpr {
    /// Returns the domain of a result that may be any of these values.
    pub(super) fn common_domain(values: &[TypedExpr]) -> ValueDomain {
        values.iter().map(|value| value.domain).reduce(ValueDomain::merge).unwrap_or_default()
    }

    pub(super) fn with_domain(self, domain: ValueDomain) -> TypedExpr {
        TypedExpr { domain, ..self }
    }
}

impl BoundQuery {
    /// Returns the domain of output column `n`.
    pub(super) fn domain(&self, n: usize) -> ValueDomain {
        self.domains.get(n).copied().unwrap_or_default()
    }
}

impl Binder<'_> {
    /// Returns the domain of a node that has just been bound, and records it in place of its operands, which start at `first_operand`.
    pub(super) fn derive_domain(
        &mut self,
        node: &ast::Expr,
        typed: &TypedExpr,
        first_operand: usize,
    ) -> ValueDomain {
        let operands = self.take_operand_domains(first_operand);
        let domain = self.domain_of_node(&node.kind, typed, &operands);
        if domain != ValueDomain::Base {
            self.operand_domains.push(OperandDomain { node: type_key(node), ty: typed.ty, domain });
        }
        domain
    }

    fn take_operand_domains(&mut self, first: usize) -> Vec<OperandDomain> {
        let mut operands: Vec<_> = self.operand_domains.drain(first..).collect();
        operands.sort_by_key(|one| one.node);
        operands
    }

    fn domain_of_node(&self, kind: &ExprKind, typed: &TypedExpr, operands: &[OperandDomain]) -> ValueDomain {
        use ExprKind as K;
        match (kind, &typed.expr) {
            (K::Column(_) | K::Parameter(_) | K::Field { .. } | K::Cast { .. } | K::Collate { .. }, _)
            | (K::Subquery(_) | K::ArrayQuery(_), _)
            | (K::Case { .. } | K::Coalesce(_) | K::Greatest(_) | K::Least(_), _) => typed.domain,
            (K::Subscript { arg, .. }, _) => match find_operand(operands, arg) {
                Some(array) if array.ty.is_nested_array() => array.domain,
                Some(array) if array.ty.is_array() => self.element_domain(array.domain),
                _ => ValueDomain::Base,
            },
            (K::Array(items), _) if typed.ty.is_nested_array() => {
                items.first().map_or(ValueDomain::Base, |item| operand_domain(operands, item))
            }
            (K::Array(items), _) => self.common_element_domain(items.iter(), operands),
            (_, Expr::Field(..)) => ValueDomain::Unknown,
            (_, Expr::Routine(call)) => self.domain_of_call(&call.callee.routine, kind, operands),
            (_, Expr::SetReturning(n))
                if let Some(item) = self.sets.as_ref().and_then(|sets| sets.get(*n))
                    && let RowsSource::Routine(call, _) = &item.source =>
            {
                self.domain_of_call(&call.callee.routine, kind, operands)
            }
            (K::Infix { first, rest }, _)
                if typed.ty.is_array() && rest.iter().all(|one| one.op.symbol == "||") =>
            {
                self.common_element_domain(
                    rest.iter().map(|one| &one.right).chain([&**first]).filter(is_typed),
                    operands,
                )
            }
            (K::Call(call), _) if let Some(routine) = self.called_aggregate(call) => {
                self.domain_of_call(routine, kind, operands)
            }
            (K::Call(call), _) if self.catalog_snapshot.routines_named(call.name.name()).is_empty() => {
                self.domain_of_builtin_call(call, operands)
            }
            _ => ValueDomain::Base,
        }
    }

    /// Returns the user-defined aggregate that a call has just resolved to.
    fn called_aggregate(&self, call: &FunctionCall) -> Option<&Arc<RoutineInfo>> {
        let (_, oid) = self.last_aggregate.take().filter(|(at, _)| *at == call.name.at.0)?;
        self.catalog_snapshot.routine(oid)
    }

    /// Returns the domain of a routine's result. A polymorphic result has the domain that its arguments share.
    fn domain_of_call(
        &self,
        routine: &RoutineInfo,
        kind: &ExprKind,
        operands: &[OperandDomain],
    ) -> ValueDomain {
        let (ExprKind::Call(call), Some(family)) = (kind, polymorphic_family(routine.result.ty)) else {
            return self.domain_of_result(routine.result);
        };
        let args = call.args.iter().enumerate().filter(|(_, arg)| is_typed(&&arg.value));
        let domains = args.filter_map(|(n, arg)| {
            let input = match arg.name {
                Some(_) => routine.inputs().find(|input| input.name == arg.name),
                None => routine.inputs().take(n + 1).last(),
            }?;
            let domain = operand_domain(operands, &arg.value);
            (polymorphic_family(input.of.ty) == Some(family)).then(|| match input.of.ty.oid {
                oids::ANYARRAY | oids::ANYCOMPATIBLEARRAY if !has_nested_array(operands) => {
                    self.element_domain(domain)
                }
                _ => domain,
            })
        });
        domains.reduce(ValueDomain::merge).unwrap_or_default()
    }

    fn domain_of_result(&self, result: DeclaredType) -> ValueDomain {
        match is_polymorphic(result.ty) {
            true => ValueDomain::Unknown,
            false => ValueDomain::declared(result.domain(&self.catalog_snapshot).map(|info| &**info)),
        }
    }

    /// Returns the domain of a built-in function's result. Only a function that passes on its arguments or their elements has one.
    fn domain_of_builtin_call(&self, call: &FunctionCall, operands: &[OperandDomain]) -> ValueDomain {
        let args = call.args.iter().map(|arg| &arg.value);
        let domain = |node: &ast::Expr| operand_domain(operands, node);
        match call.name.name() {
            "array_agg" | "array_fill" | "array_reverse" | "array_sample" | "array_shuffle"
            | "array_sort" | "trim_array" | "unnest" => self.common_element_domain(args.take(1), operands),
            "array_append" | "array_cat" | "array_prepend" | "array_remove" | "array_replace" => {
                self.common_element_domain(args.filter(is_typed), operands)
            }
            // The second argument is an offset, and the third a default.
            "first_value" | "lag" | "last_value" | "lead" | "nth_value" => {
                args.step_by(2).map(domain).reduce(ValueDomain::merge).unwrap_or_default()
            }
            "mode" | "percentile_disc" => {
                call.within_group.first().map_or(ValueDomain::Base, |key| domain(&key.value))
            }
            _ => ValueDomain::Base,
        }
    }

    /// Returns the domain of the elements of an array that is built from these arrays and scalars.
    fn common_element_domain<'e>(
        &self,
        nodes: impl Iterator<Item = &'e ast::Expr>,
        operands: &[OperandDomain],
    ) -> ValueDomain {
        let is_nested = has_nested_array(operands);
        let domains = nodes.map(|node| operand_domain(operands, node));
        let domains = domains.map(|domain| if is_nested { domain } else { self.element_domain(domain) });
        domains.reduce(ValueDomain::merge).unwrap_or(ValueDomain::Base)
    }

    /// Returns the domain of the elements if `domain` is over an array, and otherwise `domain` itself.
    pub(super) fn element_domain(&self, domain: ValueDomain) -> ValueDomain {
        let ValueDomain::Of(oid) = domain else { return domain };
        let mut bases =
            std::iter::successors(self.catalog_snapshot.type_info(oid), |info| info.domain()?.below.as_ref());
        ValueDomain::declared(bases.find(|info| !info.value_type().is_array()).map(|info| &**info))
    }

    /// Returns the domains of the columns of a function in FROM, whose operands start at `first_operand`.
    pub(super) fn function_column_domains(
        &mut self,
        function: &ast::Expr,
        source: &RowsSource,
        columns: &RowShape,
        first_operand: usize,
    ) -> Vec<ValueDomain> {
        let operands = self.take_operand_domains(first_operand);
        let is_scalar = columns.fields.len() == 1;
        let column = |n: usize| match (source, &function.kind) {
            _ if columns.ty.is_composite() => self.domain_of_field(columns, n),
            (RowsSource::Routine(call, None), kind) => {
                self.domain_of_call(&call.callee.routine, kind, &operands)
            }
            (RowsSource::Routine(call, _), _) => call
                .callee
                .routine
                .outputs()
                .nth(n)
                .map_or(ValueDomain::Unknown, |output| self.domain_of_result(output.of)),
            (RowsSource::Call(bound), ExprKind::Call(call))
                if is_scalar && bound.column_definitions.is_none() =>
            {
                self.domain_of_builtin_call(call, &operands)
            }
            (RowsSource::Value(_), _) if is_scalar => operand_domain(&operands, function),
            _ => ValueDomain::Unknown,
        };
        (0..columns.fields.len()).map(column).collect()
    }

    /// Returns the domains of a view's columns from its query, because an old view does not record them.
    pub fn view_column_domains(&mut self, view: &Arc<sextant_catalog::ViewInfo>) -> Vec<ValueDomain> {
        self.describe_only = true;
        self.bind_view_scan(view).map(|bound| bound.domains).unwrap_or_default()
    }

    /// Records the domains of an anonymous row's fields, if a routine may assign the row to a `record`.
    pub(super) fn with_field_domains(
        &self,
        shape: RowShape,
        domains: impl Iterator<Item = ValueDomain>,
    ) -> RowShape {
        if self.variables.is_some() { shape.with_domains(domains.map(ValueDomain::oid)) } else { shape }
    }

    /// Returns the domain of field `n` of a row type.
    pub(super) fn domain_of_field(&self, shape: &RowShape, n: usize) -> ValueDomain {
        if let Some(oid) = shape.field_domain(n) {
            return ValueDomain::Of(oid);
        }
        let row = shape.ty;
        let oid =
            row.oid.checked_sub(sextant_values::types::ROW_TYPE_OID_OFFSET).filter(|_| row.is_composite());
        // A view of an earlier release does not record its domains.
        let is_view =
            oid.is_some_and(|oid| matches!(self.catalog_snapshot.relation(oid), Some(Relation::View(_))));
        let columns = oid.and_then(|oid| self.columns_of_rows(oid)).unwrap_or_default();
        let column = columns.iter().filter(|column| !column.dropped).nth(n);
        let column = column.filter(|column| !is_view || column.declared.is_some());
        column.map_or(ValueDomain::Unknown, |column| ValueDomain::declared(column.declared.as_deref()))
    }
}
