//! Binds stored definitions for `sextant check`, one at a time and without running them.

use std::sync::Arc;

use sextant_catalog::{
    DomainInfo, FIRST_USER_OID, RoutineBody, RoutineInfo, TableInfo, TriggerInfo, TypeInfo, TypeKind,
    stored_expr,
};
use sextant_session::is_polymorphic;
use sextant_values::{SqlResult, SqlType};

use super::{Binder, BoundCheck, RowConstraints, Scope};

impl Binder<'_> {
    /// Returns the constraints that every stored row of a table must satisfy. Skips NOT VALID constraints, and those that cannot
    /// be bound, which the definition check reports.
    pub fn constraints_to_verify(&mut self, table: &TableInfo) -> RowConstraints {
        let mut rules = RowConstraints {
            partition_constraint: self.partition_constraint(table),
            ..RowConstraints::default()
        };
        for (n, column) in table.live_columns() {
            if column.generated {
                rules
                    .generated_columns
                    .extend(self.bind_stored_generation_expr(table, column).ok().map(|value| (n, value)));
            }
            let domain =
                self.nested_rules(column.ty, column.declared.as_deref(), Some(validated)).ok().flatten();
            // A materialized view holds whatever its query returned, such as the NULLs of an outer join.
            rules
                .domain_columns
                .extend(domain.filter(|_| table.materialized.is_none()).map(|domain| (n, domain)));
        }
        for check in table.checks.iter().filter(|check| check.valid) {
            let condition = self.bind_stored_check(table, check).ok();
            rules
                .checks
                .extend(condition.map(|condition| BoundCheck { name: check.name.clone(), condition }));
        }
        rules
    }

    /// Binds the function and the WHEN condition of a trigger.
    pub fn check_stored_trigger(&mut self, trigger: &TriggerInfo) -> SqlResult<()> {
        if trigger.routine >= FIRST_USER_OID {
            super::trigger::function_of(trigger, &self.catalog_snapshot)?;
        }
        match &trigger.condition {
            Some(condition) => self
                .bind_trigger_condition(trigger.relation, &stored_expr::parse_stored_expression(condition)?)
                .map(drop),
            None => Ok(()),
        }
    }

    /// Binds the defaults of a routine's parameters, and the functions that implement an aggregate, an operator or a cast.
    pub fn check_stored_routine(&mut self, routine: &Arc<RoutineInfo>) -> SqlResult<()> {
        for default in routine.parameters.iter().filter_map(|parameter| parameter.default.as_deref()) {
            self.expr(&stored_expr::parse_stored_expression(default)?, &Scope::default())?;
        }
        let types: Vec<SqlType> = routine.inputs().map(|input| input.of.ty).collect();
        let call = match &routine.body {
            // Polymorphic types can be resolved only for an actual call.
            _ if types.iter().any(|ty| is_polymorphic(*ty) || *ty == SqlType::ANY) => None,
            RoutineBody::Aggregate(_) => return self.user_aggregate(routine, &types).map(drop),
            RoutineBody::Operator(operator) => Some(&operator.call),
            RoutineBody::Cast(cast) => cast.call.as_ref(),
            _ => None,
        };
        call.map_or(Ok(()), |call| {
            self.bind_aggregate_support_call(&stored_expr::parse_stored_expression(call)?, &types).map(drop)
        })
    }
}

/// Returns a copy of a type without the NOT VALID constraints of its domains.
fn validated(info: &TypeInfo) -> TypeInfo {
    let Some(domain) = info.domain() else { return info.clone() };
    let below = domain.below.as_ref().map(|below| validated(below).into());
    let checks = domain.checks.iter().filter(|check| check.valid).cloned().collect();
    let domain = DomainInfo { below, checks, ..DomainInfo::clone(domain) };
    TypeInfo { kind: TypeKind::Domain(domain.into()), ..info.clone() }
}
