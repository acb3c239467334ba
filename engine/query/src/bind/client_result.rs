//! Gives the result columns of a statement the types that drivers see from PostgreSQL.

use sextant_parser::ast::{self, ExprKind, Literal, QueryBody};
use sextant_values::SqlResult;

use super::{Binder, BoundQuery};

impl Binder<'_> {
    /// Binds the outermost query of a statement.
    pub fn bind_client_query(&mut self, query: &ast::Query) -> SqlResult<BoundQuery> {
        // Nothing compares or takes apart these rows, so their literals need no type.
        if let QueryBody::Select(select) = &query.body
            && query.order_by.is_empty()
            && select.distinct.is_none()
            && select.group_by.is_none()
            && self.variables.is_none()
        {
            let fields = select.targets.iter().flat_map(|target| match &target.value.kind {
                ExprKind::Row { fields, .. } => &fields[..],
                _ => &[],
            });
            let literals = fields
                .filter(|field| matches!(field.kind, ExprKind::Literal(Literal::String(_) | Literal::Null)));
            self.untyped_fields = literals.map(|field| field.at.0).collect();
        }
        let mut bound = self.bind_query(query)?;
        // A Boolean constant has no name in PostgreSQL 15. Elsewhere it is `bool`, because stored queries may use that name.
        if let QueryBody::Select(select) = &query.body
            && self.variables.is_none()
        {
            for (target, column) in select.targets.iter().zip(&mut bound.columns) {
                match (&target.value.kind, &target.alias) {
                    (ExprKind::Star(_) | ExprKind::AllFields(_), _) => break,
                    (ExprKind::Literal(Literal::Bool(_)), None) => column.name = "?column?".into(),
                    _ => {}
                }
            }
        }
        // PostgreSQL describes a domain as its base type, but an array of a domain as itself.
        for (column, domain) in bound.columns.iter_mut().zip(&bound.domains) {
            let info = domain.for_column(column.ty, &self.catalog_snapshot);
            if let Some(info) = info.filter(|info| info.is_element_of(column.ty)) {
                column.type_oid = info.declared_oid(column.ty);
            }
        }
        self.result_domains.clone_from(&bound.domains);
        Ok(bound)
    }

    /// Whether the literal at this position is a field of a row constructor that keeps the type `unknown`.
    pub(super) fn is_untyped_field(&self, at: Option<ast::SourcePosition>) -> bool {
        self.source.is_some() && at.is_some_and(|at| self.untyped_fields.contains(&at.0))
    }
}
