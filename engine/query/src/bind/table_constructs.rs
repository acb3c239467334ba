//! Binds JSON_TABLE and XMLTABLE: an internal function finds the rows, and a projection computes the columns.

use std::sync::Arc;

use sextant_expr::rel::Rel;
use sextant_expr::{ColumnMapping, Expr, FunctionScanItem, RowsSource, SetReturningCall};
use sextant_parser::ast::{
    Alias, JsonBehavior, JsonCall, JsonFunction, JsonTableColumn, JsonTablePath, SourcePosition, XmlTable,
};
use sextant_session::{Column, ValueDomain};
use sextant_values::cast::Context;
use sextant_values::functions::sql_json::options;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, oids, sqlstate};

use super::from::scope_from_columns;
use super::{Binder, Scope, TypedExpr};

const NO_SETS: &str = "set-returning functions must appear at top level of FROM";

/// A table construct while it is bound.
#[derive(Default)]
struct TableConstruct {
    /// The arguments of the function that finds the rows, and the types of its columns.
    args: Vec<TypedExpr>,
    types: Vec<SqlType>,
    /// The columns of the result.
    outputs: Vec<(String, TypedExpr)>,
}

impl TableConstruct {
    /// Adds a column to the function's rows and returns a reference to it.
    fn add_input(&mut self, ty: SqlType) -> TypedExpr {
        self.types.push(ty);
        TypedExpr::new(Expr::Column(self.types.len() - 1), ty)
    }

    fn add_output(&mut self, name: &str, value: TypedExpr) -> SqlResult<()> {
        if self.outputs.iter().any(|(other, _)| other == name) {
            return Err(SqlError::new(
                sqlstate::DUPLICATE_ALIAS,
                format!("column name \"{name}\" is not unique"),
            ));
        }
        self.outputs.push((name.to_owned(), value));
        Ok(())
    }
}

impl Binder<'_> {
    pub(super) fn json_table(
        &mut self,
        call: &JsonCall,
        root: &JsonTablePath,
        item: (SourcePosition, Option<&Alias>),
    ) -> SqlResult<(Rel, Scope)> {
        let table = self.without_sets(NO_SETS, |binder| {
            let (mut table, scope) = (TableConstruct::default(), Scope::default());
            let raises = call.on_error == Some(JsonBehavior::Error);
            table.args.push(TypedExpr::int_constant(if raises { options::ERROR_ON_ERROR } else { 0 }));
            for document in binder.exprs(&call.args, &scope)? {
                table.args.push(binder.json_input(document, SqlType::JSONB)?);
            }
            table.args.push(binder.json_variables(call, &scope)?);
            table.add_input(SqlType::JSONB);
            binder.json_table_path(root, None, &mut table).map(|()| table)
        })?;
        self.table_construct(("_json_table", "json_table"), table, item)
    }

    /// Adds a row path with its columns. As in PostgreSQL, those of nested paths come last.
    fn json_table_path(
        &mut self,
        path: &JsonTablePath,
        parent: Option<i32>,
        table: &mut TableConstruct,
    ) -> SqlResult<()> {
        let literal = |text: &str| TypedExpr::constant(Datum::text(text), SqlType::UNKNOWN);
        let level = table.types.len() as i32 / 2;
        table.args.push(TypedExpr::constant(parent.map_or(Datum::Null, Datum::Int4), SqlType::INT4));
        table.args.push(self.coerce(literal(&path.path), SqlType::JSONPATH, Context::Explicit)?);
        let (item, number) = (table.add_input(SqlType::JSONB), table.add_input(SqlType::INT4));
        for column in &path.columns {
            match column {
                JsonTableColumn::Ordinality(name) => table.add_output(name, number.clone())?,
                JsonTableColumn::Value(name, path, call) => {
                    let mut call = JsonCall::clone(call);
                    let declared = call.returning.as_ref().map(|ty| self.written_type(ty)).transpose()?;
                    let is_structured = |ty: SqlType| {
                        matches!(ty.oid, oids::JSON | oids::JSONB) || ty.is_array() || ty.is_row()
                    };
                    if call.function == JsonFunction::Value
                        && declared.as_ref().is_some_and(|of| is_structured(of.ty))
                    {
                        call.function = JsonFunction::Query;
                    }
                    let path = path.clone().unwrap_or_else(|| {
                        format!("$.\"{}\"", name.replace('\\', "\\\\").replace('"', "\\\""))
                    });
                    let variables = TypedExpr::new(Expr::Column(0), SqlType::JSONB);
                    let value = self.json_query(&call, [item.clone(), literal(&path), variables])?;
                    table.add_output(
                        name,
                        value.with_domain(ValueDomain::declared(
                            declared.and_then(|of| of.user_type).as_deref(),
                        )),
                    )?;
                }
                JsonTableColumn::Nested(_) => {}
            }
        }
        path.columns.iter().try_for_each(|column| match column {
            JsonTableColumn::Nested(nested) => self.json_table_path(nested, Some(level), table),
            _ => Ok(()),
        })
    }

    pub(super) fn xml_table(&mut self, xml: &XmlTable) -> SqlResult<(Rel, Scope)> {
        let table = self.without_sets(NO_SETS, |binder| binder.xml_table_parts(xml))?;
        self.table_construct(("_xmltable", "xmltable"), table, (xml.rows.at, xml.alias.as_ref()))
    }

    fn xml_table_parts(&mut self, xml: &XmlTable) -> SqlResult<TableConstruct> {
        let (mut table, scope) = (TableConstruct::default(), Scope::default());
        table.args.push(self.operand_of_type("XMLTABLE", &xml.document, SqlType::XML, &scope)?);
        table.args.push(self.operand_of_type("XMLTABLE", &xml.rows, SqlType::TEXT, &scope)?);
        table.args.push(TypedExpr::int_constant(xml.namespaces.len() as i32));
        for (uri, prefix) in &xml.namespaces {
            let prefix = prefix.as_ref().ok_or_else(|| SqlError::unsupported("DEFAULT namespace"))?;
            table.args.extend([
                TypedExpr::text_constant(prefix),
                self.operand_of_type("XMLTABLE", uri, SqlType::TEXT, &scope)?,
            ]);
        }
        let number = table.add_input(SqlType::INT4);
        for column in &xml.columns {
            let Some(ty) = &column.ty else {
                table.add_output(&column.name, number.clone())?;
                continue;
            };
            let declared = self.written_type(ty)?;
            table.args.push(match &column.path {
                Some(path) => self.operand_of_type("XMLTABLE", path, SqlType::TEXT, &scope)?,
                None => TypedExpr::text_constant(&column.name),
            });
            let mut value = table.add_input(declared.ty);
            if let Some(default) = &column.default {
                let default = self.operand_of_type("XMLTABLE", default, declared.ty, &scope)?;
                value.expr = Expr::Coalesce(vec![value.expr, default.expr]);
            }
            if column.not_null {
                value.expr = self
                    .call("_xml_not_null", vec![value.clone(), TypedExpr::text_constant(&column.name)])?
                    .expr;
            }
            let value = self.coerce_to_domain(value, declared.user_type.as_deref())?;
            table.add_output(
                &column.name,
                value.with_domain(ValueDomain::declared(declared.user_type.as_deref())),
            )?;
        }
        if table.types.len() == 1 {
            // The function takes at least one path.
            table.args.push(TypedExpr::text_constant("true()"));
            table.add_input(SqlType::TEXT);
        }
        Ok(table)
    }

    fn table_construct(
        &mut self,
        (function, name): (&str, &str),
        table: TableConstruct,
        (at, alias): (SourcePosition, Option<&Alias>),
    ) -> SqlResult<(Rel, Scope)> {
        let (args, arg_types): (Vec<Expr>, Vec<SqlType>) =
            table.args.into_iter().map(|arg| (arg.expr, arg.ty)).unzip();
        let found = sextant_functions::find_set_returning(function, &arg_types)
            .map_err(|why| self.unresolved(name, &arg_types, why))?;
        let column_definitions = Some(Arc::new(RowShape::anonymous(&table.types)));
        let call = SetReturningCall {
            function: found.function.run,
            args,
            arg_types,
            result_type: SqlType::RECORD,
            column_definitions,
        };
        let rows = Rel::Functions(
            vec![FunctionScanItem {
                source: RowsSource::Call(call),
                form: ColumnMapping::Values(table.types.len()),
            }],
            false,
        );
        let columns: Vec<Column> =
            table.outputs.iter().map(|(name, value)| Column::new(name, value.ty)).collect();
        let domains: Vec<ValueDomain> = table.outputs.iter().map(|(_, value)| value.domain).collect();
        let scope = scope_from_columns(&columns, &domains, alias.map_or(name, |alias| &alias.name));
        let rel =
            Rel::Project(Box::new(rows), table.outputs.into_iter().map(|(_, value)| value.expr).collect());
        self.alias_item(at, (rel, scope), Vec::new(), alias)
    }
}
