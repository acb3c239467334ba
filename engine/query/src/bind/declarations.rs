//! Binds the declarations of a routine's arguments and variables, and assignments to them.

use std::sync::Arc;

use sextant_catalog::LocalName;
use sextant_expr::{DomainConstraints, Expr};
use sextant_parser::ast;
use sextant_parser::ast::ObjectName;
use sextant_parser::plpgsql::DataType;
use sextant_values::cast::Context;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::types::ResolvedType;
use super::{Binder, TypedExpr};

impl Binder<'_> {
    /// Resolves a type name, also accepting the row type of a relation.
    pub fn resolve_type_or_row_type(&self, name: &ast::TypeName) -> SqlResult<ResolvedType> {
        self.local_type_or_row_type(name, self.local_name(&name.name)?)
    }

    fn local_type_or_row_type(&self, name: &ast::TypeName, local: LocalName<'_>) -> SqlResult<ResolvedType> {
        let error = match self.local_type(name, local) {
            Ok(declared) => return Ok(declared),
            Err(error) => error,
        };
        match self.find_relation(&name.name) {
            Ok(Some(relation)) if error.sqlstate == sqlstate::UNDEFINED_OBJECT && relation.has_row_type() => {
                let row =
                    SqlType::from_oid_unchecked(relation.oid() + sextant_values::types::ROW_TYPE_OID_OFFSET);
                self.use_row_types(row);
                Ok(ResolvedType {
                    ty: sextant_catalog::identifiers::apply_array_bounds(row, name)?,
                    user_type: None,
                })
            }
            _ => Err(error),
        }
    }

    /// Coerces a value for assignment to a PL/pgSQL variable: by an assignment cast if there is one, and otherwise through text.
    pub fn coerce_for_variable(&mut self, value: TypedExpr, ty: SqlType) -> SqlResult<Expr> {
        match self.coerce(value.clone(), ty, Context::Assignment) {
            Err(error) if error.sqlstate == sqlstate::CANNOT_COERCE => {
                let text = self.coerce(value, SqlType::TEXT, Context::Explicit)?;
                Ok(self.coerce(text, ty, Context::Explicit)?.expr)
            }
            other => Ok(other?.expr),
        }
    }

    /// Resolves the declared type of a PL/pgSQL variable, and returns its domain constraints if it has any.
    pub fn variable_type(&mut self, ty: &DataType) -> SqlResult<(SqlType, Option<Arc<DomainConstraints>>)> {
        let declared = self.resolve_variable_type(ty)?;
        Ok((declared.ty, self.variable_domain_constraints(declared.ty, declared.user_type.as_deref())?))
    }

    pub(super) fn resolve_variable_type(&self, ty: &DataType) -> SqlResult<ResolvedType> {
        let plain = |ty| ResolvedType { ty, user_type: None };
        let relation = |binder: &Self, names: &[String]| {
            let name = ObjectName { parts: names.to_vec(), at: ast::SourcePosition(0) };
            let found = binder.find_relation(&name)?.filter(|found| found.has_row_type());
            found.ok_or_else(|| super::undefined_table(&name))
        };
        let builtin_row = |name: LocalName<'_>| {
            self.catalog_snapshot.builtin_row_type(name.schema(), name.name()).filter(|ty| ty.is_composite())
        };
        // A declaration is bound without its source, so the binder's own resolver would take its names for stored ones.
        let resolver = self.ctx.names_in(None);
        Ok(match ty {
            DataType::Record => plain(SqlType::RECORD),
            DataType::Collated(ty, collation) => {
                let inner = self.resolve_variable_type(ty)?;
                ResolvedType { ty: self.apply_variable_collation(inner.ty, collation)?, ..inner }
            }
            DataType::Named(name) if name.of_column => {
                let element = self.resolve_variable_type(&DataType::Of(name.name.parts.clone()))?;
                let ty = match &element.user_type {
                    Some(user) => self.value_type_as_named(user, name)?,
                    None => sextant_catalog::identifiers::apply_array_bounds(element.ty, name)?,
                };
                ResolvedType { ty, ..element }
            }
            DataType::Named(name) => {
                self.local_type_or_row_type(name, resolver.local_name(&name.name.parts)?)?
            }
            DataType::RowOf(names) => {
                let name = resolver.local_relation_name(names)?;
                if let Some(row) = builtin_row(name).or_else(|| self.composite_type_named(name)) {
                    return Ok(plain(row));
                }
                let row = relation(self, names)?.oid() + sextant_values::types::ROW_TYPE_OID_OFFSET;
                plain(SqlType::from_oid_unchecked(row))
            }
            DataType::Of(names) => {
                let Some((column, of)) = names.split_last().filter(|(_, of)| !of.is_empty()) else {
                    let message = format!("variable \"{}\" does not exist", names.join("."));
                    return Err(SqlError::syntax(message));
                };
                let table = resolver.local_relation_name(of)?;
                let known = match builtin_row(table)
                    .and_then(|row| self.catalog_snapshot.builtin_row_fields(row))
                {
                    Some(fields) => fields
                        .iter()
                        .find(|(name, _)| name == column)
                        .map(|(_, ty)| ResolvedType { ty: *ty, user_type: None }),
                    None => {
                        let columns = match self.composite_type_named(table) {
                            Some(row) => self.composite_fields(row),
                            None => relation(self, of)?.columns().to_vec(),
                        };
                        let found = columns.iter().find(|known| known.name == *column && !known.dropped);
                        found.map(|known| ResolvedType { ty: known.ty, user_type: known.declared.clone() })
                    }
                };
                known.ok_or_else(|| {
                    let message =
                        format!("column \"{column}\" of relation \"{}\" does not exist", of[of.len() - 1]);
                    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
                })?
            }
        })
    }

    /// Applies the COLLATE clause of a variable declaration to its type.
    pub fn apply_variable_collation(&self, ty: SqlType, collation: &ObjectName) -> SqlResult<SqlType> {
        if !ty.is_collatable() {
            return Err(self.not_collatable_error(ty));
        }
        Ok(ty.with_collation(super::collation::find_collation(&self.catalog_snapshot, self.ctx, collation)?))
    }
}
