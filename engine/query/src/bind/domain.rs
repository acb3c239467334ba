//! Binds domain constraints and applies them to values.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Definition, DomainInfo, TypeInfo, stored_expr};
use sextant_parser::ast;
use sextant_values::{Collation, SqlResult, SqlType};

use super::{Binder, Scope, ScopeColumn, TypedExpr};
use crate::expr::{DomainRules, Expr};

impl Scope {
    /// Returns the scope of a domain's CHECK constraints, whose only column is VALUE.
    pub(crate) fn for_domain_check(base: SqlType) -> Scope {
        let value = ScopeColumn {
            table: String::new(),
            name: "value".to_owned(),
            // A domain's COLLATE applies to values of the domain, but not to VALUE in its constraints.
            ty: base.with_collation(Collation::NONE),
            table_oid: 0,
            attnum: 0,
            merged: false,
        };
        Scope { columns: vec![value], ..Scope::default() }
    }
}

impl Binder<'_> {
    /// Collects the constraints of a domain and of its base domains, base domains first.
    pub(crate) fn domain_rules(&mut self, info: &TypeInfo) -> SqlResult<Option<Arc<DomainRules>>> {
        let Some(own) = info.domain() else { return Ok(None) };
        let mut rules = DomainRules {
            oid: info.oid,
            schema: info.schema.clone(),
            name: info.name.clone(),
            display_name: self.user_type_display_name(info),
            not_null: false,
            of_elements: false,
            checks: Vec::new(),
        };
        let mut next = Some(own);
        while let Some(domain) = next {
            rules.not_null |= domain.not_null;
            let mut checks = Vec::with_capacity(domain.checks.len());
            for check in &domain.checks {
                let bound = self.bind_stored(|binder| {
                    binder.domain_check(domain.base, &stored_expr::expression(&check.condition)?)
                });
                let place = || format!("check constraint \"{}\" of domain \"{}\"", check.name, info.name);
                let condition = bound.map_err(|error| error.within(place()))?;
                checks.push((check.name.clone(), condition));
            }
            rules.checks.splice(0..0, checks);
            next = domain.below.as_ref().and_then(|below| below.domain());
        }
        Ok(Some(Arc::new(rules)))
    }

    /// Binds a domain's CHECK condition over VALUE.
    pub fn domain_check(&mut self, base: SqlType, condition: &ast::Expr) -> SqlResult<Expr> {
        let subqueries = self.subqueries.len();
        let outer = self.aggregates.take();
        let typed = self.expr(condition, &Scope::for_domain_check(base));
        self.aggregates = outer;
        let condition = self.condition(typed?, "CHECK")?;
        self.reject_subqueries_and_params(subqueries, &condition, "check constraint")?;
        Ok(condition)
    }

    /// Coerces a value of the base type to the declared type, adding the domain's constraint checks if there are any.
    pub(super) fn coerce_to_domain(
        &mut self,
        typed: TypedExpr,
        declared: Option<&TypeInfo>,
    ) -> SqlResult<TypedExpr> {
        if let Some(info) = declared {
            self.view.require(Definition::Type(info.oid))?;
        }
        if let Some(info) = declared.filter(|declared| declared.is_element_of(typed.ty)) {
            let rules = self.domain_rules(info)?.filter(|rules| !rules.is_empty());
            let Some(rules) = rules else { return Ok(typed) };
            let rules = Arc::new(DomainRules { of_elements: true, ..(*rules).clone() });
            return Ok(TypedExpr { expr: Expr::Domain(Box::new(typed.expr), rules), ..typed });
        }
        let Some(rules) = declared.map(|info| self.domain_rules(info)).transpose()?.flatten() else {
            return Ok(typed);
        };
        // A domain with a COLLATE clause passes that collation to its values.
        let own = declared.and_then(|info| info.domain()).map(|domain| domain.base.collation);
        let ty = match own.filter(|own| !own.is_default()) {
            Some(own) => typed.ty.with_collation(own),
            None => typed.ty,
        };
        if rules.is_empty() {
            return Ok(TypedExpr { ty, ..typed });
        }
        Ok(TypedExpr { expr: Expr::Domain(Box::new(typed.expr), rules), ty, ..typed })
    }

    /// Validates the DEFAULT expression of a domain that is being defined.
    pub fn domain_default(&mut self, name: &str, domain: &DomainInfo, value: &ast::Expr) -> SqlResult<()> {
        let typed = self.expr(value, &Scope::default())?;
        self.assign(typed, &ColumnInfo::of_type(name, domain.base)).map(|_| ())
    }
}
