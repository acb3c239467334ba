//! Binds domain constraints and applies them to values.

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::{ColumnInfo, DefinitionId, DomainInfo, TypeInfo, stored_expr};
use sextant_expr::{DomainConstraints, Expr};
use sextant_parser::ast;
use sextant_session::ValueDomain;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Collation, Datum, SqlResult, SqlType};

use super::{Binder, Scope, ScopeColumn, TypedExpr};

/// A function that copies a type, keeping only some of its domain constraints.
type SelectConstraints = fn(&TypeInfo) -> TypeInfo;

impl Scope {
    /// Returns the scope of a domain's CHECK constraints, whose only column is VALUE.
    pub(crate) fn for_domain_check(base: SqlType) -> Scope {
        let value = ScopeColumn {
            table_alias: String::new(),
            name: "value".to_owned(),
            // A domain's COLLATE applies to values of the domain, but not to VALUE in its constraints.
            ty: base.with_collation(Collation::NONE),
            table_oid: 0,
            item_oid: 0,
            attnum: 0,
            is_qualified_only: false,
            is_function_value: false,
            target_use: None,
            virtual_value: None,
            domain: ValueDomain::Base,
        };
        Scope { columns: vec![value], ..Scope::default() }
    }
}

impl Binder<'_> {
    /// Collects the constraints of a domain and of its base domains, base domains first.
    pub(crate) fn domain_rules(&mut self, info: &TypeInfo) -> SqlResult<Option<Arc<DomainConstraints>>> {
        let Some(own) = info.domain() else { return Ok(None) };
        let mut rules = DomainConstraints {
            oid: info.oid,
            schema: info.schema.clone(),
            name: info.name.clone(),
            display_name: self.user_type_display_name(info),
            ..DomainConstraints::default()
        };
        let mut next = Some(own);
        while let Some(domain) = next {
            rules.not_null |= domain.not_null;
            let mut checks = Vec::with_capacity(domain.checks.len());
            for check in &domain.checks {
                let bound = self.bind_stored_or(Expr::Const(Datum::Null), |binder| {
                    binder.bind_domain_check(
                        domain.base,
                        &stored_expr::parse_stored_expression(&check.condition)?,
                    )
                });
                let place = || format!("check constraint \"{}\" of domain \"{}\"", check.name, info.name);
                let condition = bound.map_err(|error| error.with_context_line(place()))?;
                checks.push((check.name.clone(), condition));
            }
            rules.checks.splice(0..0, checks);
            next = match domain.below.as_deref() {
                Some(below) if below.is_element_of(domain.base) => {
                    rules.element_constraints = self.domain_rules(below)?.filter(|rules| !rules.is_empty());
                    None
                }
                below => below.and_then(TypeInfo::domain),
            };
        }
        Ok(Some(Arc::new(rules)))
    }

    /// Returns the constraints of a declared type that is a domain or an array of a domain, or `None` if there are none.
    pub(super) fn declared_rules(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        self.selected_rules(ty, declared, None)
    }

    /// Like [`Binder::declared_rules`], for only the constraints that `select` keeps.
    fn selected_rules(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
        select: Option<SelectConstraints>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        let Some(declared) = declared else { return Ok(None) };
        // Look up the current definition, because a composite type's field may still refer to an older definition of the domain.
        let current = self.catalog_snapshot.type_info(declared.oid).cloned();
        let info = current.as_deref().unwrap_or(declared);
        let selected = select.map(|select| select(info));
        let rules = self.domain_rules(selected.as_ref().unwrap_or(info))?.filter(|rules| !rules.is_empty());
        Ok(if info.is_element_of(ty) { rules.map(array_rules) } else { rules })
    }

    /// Returns the constraints for a value that is built from text or from untyped parts. Unlike [`Binder::declared_rules`], they
    /// include the domains in the fields of composite values.
    pub fn input_domain_constraints(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        self.nested_rules(ty, declared, None)
    }

    /// Like [`Binder::input_domain_constraints`], for a variable. A domain without constraints returns an empty set
    /// instead of `None`, so that the variable's domain is still known.
    pub fn variable_domain_constraints(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        match (self.input_domain_constraints(ty, declared)?, declared) {
            (None, Some(info)) => self.domain_rules(info),
            (rules, _) => Ok(rules),
        }
    }

    /// Like [`Binder::input_domain_constraints`], for only the constraints that `select` keeps.
    pub(super) fn nested_rules(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
        select: Option<SelectConstraints>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        self.collect_nested_rules(ty, declared, select, &mut HashMap::new())
    }

    /// `known` holds the constraints of the field types visited so far, because the number of paths to a type can grow exponentially.
    fn collect_nested_rules(
        &mut self,
        ty: SqlType,
        declared: Option<&TypeInfo>,
        select: Option<SelectConstraints>,
        known: &mut HashMap<(u32, Option<u32>), Option<Arc<DomainConstraints>>>,
    ) -> SqlResult<Option<Arc<DomainConstraints>>> {
        let own = self.selected_rules(ty, declared, select)?;
        let mut fields = Vec::new();
        for (n, field) in self.composite_fields(ty.element().unwrap_or(ty)).iter().enumerate() {
            let (declared, key) =
                (field.declared.as_deref(), (field.ty.oid, field.declared.as_ref().map(|of| of.oid)));
            if !known.contains_key(&key) {
                let rules =
                    self.nested(|binder| binder.collect_nested_rules(field.ty, declared, select, known))?;
                known.insert(key, rules);
            }
            fields.extend(known[&key].clone().map(|rules| (n, rules)));
        }
        if fields.is_empty() {
            return Ok(own);
        }
        let mut rules = own.as_deref().cloned().unwrap_or_default();
        match ty.element() {
            Some(_) => {
                Arc::make_mut(rules.element_constraints.get_or_insert_default()).field_constraints = fields
            }
            None => rules.field_constraints = fields,
        }
        Ok(Some(Arc::new(rules)))
    }

    /// Returns the fields of a named composite type or row type. Other types have none.
    pub(super) fn composite_fields(&self, ty: SqlType) -> Vec<ColumnInfo> {
        let oid = ty.oid.checked_sub(ROW_TYPE_OID_OFFSET).filter(|_| ty.is_composite());
        let columns = oid.and_then(|oid| self.columns_of_rows(oid)).unwrap_or_default();
        columns.iter().filter(|column| !column.dropped).cloned().collect()
    }

    /// Adds the checks for the domains in the fields of a value that has just been built from text or JSON.
    pub(super) fn check_input_fields(&mut self, typed: TypedExpr) -> SqlResult<TypedExpr> {
        if matches!(typed.expr, Expr::Const(Datum::Null)) {
            return Ok(typed);
        }
        let rules = self.input_domain_constraints(typed.ty, None)?;
        Ok(checked(typed, rules))
    }

    /// Binds a domain's CHECK condition over VALUE.
    pub fn bind_domain_check(&mut self, base: SqlType, condition: &ast::Expr) -> SqlResult<Expr> {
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
        let inferred = self.last_inferred_param.take();
        let Some(info) = declared else { return Ok(typed) };
        self.catalog_snapshot.require_loaded(DefinitionId::Type(info.oid))?;
        let uncast = if let Expr::Cast(cast) = &typed.expr { &cast.expr } else { &typed.expr };
        if let Some(n) =
            inferred.filter(|n| info.domain().is_some() && matches!(uncast, Expr::Param(own) if own == n))
        {
            self.param_domains.push((n, info.declared_oid(typed.ty)));
        }
        let rules = self.declared_rules(typed.ty, declared)?;
        // A domain with a COLLATE clause passes that collation to its values.
        let own = info.domain().filter(|_| !info.is_element_of(typed.ty)).map(|domain| domain.base.collation);
        let ty = match own.filter(|own| !own.is_default()) {
            Some(own) => typed.ty.with_collation(own),
            None => typed.ty,
        };
        Ok(checked(TypedExpr { ty, ..typed }, rules))
    }

    /// Validates the DEFAULT expression of a domain that is being defined.
    pub fn check_domain_default(
        &mut self,
        name: &str,
        domain: &DomainInfo,
        value: &ast::Expr,
    ) -> SqlResult<()> {
        self.bind_new_default(&ColumnInfo::new(name, domain.base), value).map(drop)
    }
}

/// Wraps an expression in a check of `rules`.
fn checked(typed: TypedExpr, rules: Option<Arc<DomainConstraints>>) -> TypedExpr {
    match rules {
        Some(rules) => TypedExpr { expr: Expr::Domain(Box::new(typed.expr), rules), ..typed },
        None => typed,
    }
}

/// Returns the constraints of an array whose elements have the constraints `element`.
fn array_rules(element: Arc<DomainConstraints>) -> Arc<DomainConstraints> {
    let display_name = format!("{}[]", element.display_name);
    Arc::new(DomainConstraints {
        display_name,
        element_constraints: Some(element),
        ..DomainConstraints::default()
    })
}
