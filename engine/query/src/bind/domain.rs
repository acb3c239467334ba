//! Domains: what a value goes through to become one of a domain.

use std::sync::Arc;

use sextant_catalog::{ColumnInfo, Definition, DomainInfo, TypeInfo, stored_expr};
use sextant_parser::ast;
use sextant_values::{Collation, SqlResult, SqlType};

use super::{Binder, Scope, ScopeColumn, Typed};
use crate::expr::{DomainRules, Expr};

impl Scope {
    /// VALUE of a domain's conditions.
    pub(crate) fn of_value(base: SqlType) -> Scope {
        let value = ScopeColumn {
            table: String::new(),
            name: "value".to_owned(),
            // COLLATE of a domain is for what becomes of its values, not for this.
            ty: base.with_collation(Collation::NONE),
            table_oid: 0,
            attnum: 0,
            merged: false,
        };
        Scope { columns: vec![value], ..Scope::default() }
    }
}

impl Binder<'_> {
    /// What the values of a domain, and of those below it, must meet: those below first.
    pub(crate) fn domain_rules(&mut self, info: &TypeInfo) -> SqlResult<Option<Arc<DomainRules>>> {
        let Some(own) = info.domain() else { return Ok(None) };
        let mut rules = DomainRules {
            oid: info.oid,
            schema: info.schema.clone(),
            name: info.name.clone(),
            shown: self.type_shown(info),
            not_null: false,
            of_elements: false,
            checks: Vec::new(),
        };
        let mut next = Some(own);
        while let Some(domain) = next {
            rules.not_null |= domain.not_null;
            let mut checks = Vec::with_capacity(domain.checks.len());
            for check in &domain.checks {
                let bound = self.stored(|binder| {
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

    /// A condition over VALUE.
    pub fn domain_check(&mut self, base: SqlType, condition: &ast::Expr) -> SqlResult<Expr> {
        let subqueries = self.subqueries.len();
        let outer = self.aggregates.take();
        let typed = self.expr(condition, &Scope::of_value(base));
        self.aggregates = outer;
        let condition = self.condition(typed?, "CHECK")?;
        self.refuse_outside(subqueries, &condition, "check constraint")?;
        Ok(condition)
    }

    /// A value of the base type as one of the type that was declared.
    pub(super) fn value_of_declared(
        &mut self,
        typed: Typed,
        declared: Option<&TypeInfo>,
    ) -> SqlResult<Typed> {
        if let Some(info) = declared {
            self.view.require(Definition::Type(info.oid))?;
        }
        if let Some(info) = declared.filter(|declared| declared.is_element_of(typed.ty)) {
            let rules = self.domain_rules(info)?.filter(|rules| !rules.is_empty());
            let Some(rules) = rules else { return Ok(typed) };
            let rules = Arc::new(DomainRules { of_elements: true, ..(*rules).clone() });
            return Ok(Typed { expr: Expr::Domain(Box::new(typed.expr), rules), ..typed });
        }
        let Some(rules) = declared.map(|info| self.domain_rules(info)).transpose()?.flatten() else {
            return Ok(typed);
        };
        // A domain that was given a collation gives it to its values.
        let own = declared.and_then(|info| info.domain()).map(|domain| domain.base.collation);
        let ty = match own.filter(|own| !own.is_default()) {
            Some(own) => typed.ty.with_collation(own),
            None => typed.ty,
        };
        if rules.is_empty() {
            return Ok(Typed { ty, ..typed });
        }
        Ok(Typed { expr: Expr::Domain(Box::new(typed.expr), rules), ty, ..typed })
    }

    /// A DEFAULT of a domain as it is made.
    pub fn domain_default(&mut self, name: &str, domain: &DomainInfo, value: &ast::Expr) -> SqlResult<()> {
        let typed = self.expr(value, &Scope::default())?;
        self.assign(typed, &ColumnInfo::of_type(name, domain.base)).map(|_| ())
    }
}
