//! Binds the SQL/XML functions as calls of internal functions.

use sextant_parser::ast::{self, XmlAttribute, XmlFunction, XmlStandalone};
use sextant_values::cast::{self, Context};
use sextant_values::xml::name_from_identifier;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    #[inline(never)]
    pub(super) fn xml_function(&mut self, function: &XmlFunction, scope: &Scope) -> SqlResult<TypedExpr> {
        let name = function.name().to_ascii_uppercase();
        let mut operand = |value: &ast::Expr, ty: SqlType| self.operand_of_type(&name, value, ty, scope);
        let args = match function {
            XmlFunction::Concat(values) => {
                values.iter().map(|value| operand(value, SqlType::XML)).collect::<SqlResult<_>>()?
            }
            XmlFunction::Element { name, attributes, content } => {
                let mut args = vec![
                    TypedExpr::text_constant(name_from_identifier(name)),
                    TypedExpr::int_constant(attributes.len() as i32),
                ];
                args.extend(self.named_xml_values(attributes, "attribute", scope)?);
                args.extend(self.exprs(content, scope)?);
                args
            }
            XmlFunction::Forest(values) => self.named_xml_values(values, "element", scope)?,
            XmlFunction::Parse { document, text, .. } => {
                vec![operand(text, SqlType::TEXT)?, TypedExpr::bool_constant(*document)]
            }
            XmlFunction::ProcessingInstruction { name, content } => {
                let content = content.as_ref().map(|content| operand(content, SqlType::TEXT)).transpose()?;
                [TypedExpr::text_constant(name_from_identifier(name))].into_iter().chain(content).collect()
            }
            XmlFunction::Root { value, version, standalone } => {
                let value = operand(value, SqlType::XML)?;
                let none = || Ok(TypedExpr::constant(Datum::Null, SqlType::TEXT));
                let version =
                    version.as_ref().map_or_else(none, |version| operand(version, SqlType::TEXT))?;
                let standalone = standalone.map(|standalone| match standalone {
                    XmlStandalone::NoValue => TypedExpr::constant(Datum::Null, SqlType::BOOL),
                    given => TypedExpr::bool_constant(given == XmlStandalone::Yes),
                });
                [value, version].into_iter().chain(standalone).collect()
            }
            XmlFunction::Serialize { document, value, .. } => {
                vec![operand(value, SqlType::XML)?, TypedExpr::bool_constant(*document)]
            }
        };
        let result = self.call(&format!("_{}", function.name()), args)?;
        let XmlFunction::Serialize { ty, .. } = function else { return Ok(result) };
        let target = self.written_type(ty)?;
        if !target.ty.is_string() {
            let message = format!("cannot cast XMLSERIALIZE result to {}", self.type_display_name(target.ty));
            return Err(SqlError::new(sqlstate::CANNOT_COERCE, message));
        }
        let result = self.coerce(result, target.ty, Context::Assignment)?;
        self.coerce_to_domain(result, target.user_type.as_deref())
    }

    /// Binds an operand of the named construct, which must be assignable to `ty`.
    pub(super) fn operand_of_type(
        &mut self,
        construct: &str,
        value: &ast::Expr,
        ty: SqlType,
        scope: &Scope,
    ) -> SqlResult<TypedExpr> {
        let typed = self.expr(value, scope)?;
        if cast::context(typed.ty, ty).is_none_or(|needed| needed > Context::Assignment) {
            let (wanted, given) = (self.type_display_name(ty), self.type_display_name(typed.ty));
            let message = format!("argument of {construct} must be type {wanted}, not type {given}");
            return Err(self
                .with_position(SqlError::new(sqlstate::DATATYPE_MISMATCH, message), value.start_position()));
        }
        self.coerce(typed, ty, Context::Assignment)
    }

    /// Binds attributes or the elements of a forest as alternating names and values.
    fn named_xml_values(
        &mut self,
        values: &[XmlAttribute],
        kind: &str,
        scope: &Scope,
    ) -> SqlResult<Vec<TypedExpr>> {
        let (mut args, mut names) = (Vec::new(), std::collections::HashSet::new());
        for XmlAttribute { value, name } in values {
            let name = name.as_ref().ok_or_else(|| {
                SqlError::syntax(format!("unnamed XML {kind} value must be a column reference"))
            })?;
            let name = name_from_identifier(name);
            if kind == "attribute" && !names.insert(name.clone()) {
                return Err(SqlError::syntax(format!(
                    "XML attribute name \"{name}\" appears more than once"
                )));
            }
            args.extend([TypedExpr::text_constant(name), self.expr(value, scope)?]);
        }
        Ok(args)
    }
}
