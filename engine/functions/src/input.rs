//! `pg_input_is_valid` and `pg_input_error_info`, which test whether a type accepts a text.

use std::sync::Arc;

use sextant_expr::EvalCx;
use sextant_resources::Lazy;
use sextant_values::{
    Datum, RowField, RowShape, SqlError, SqlResult, SqlType, decode_text, function, sqlstate,
};

use super::{SessionFunction, binder_of};

pub(super) static ERROR_SHAPE: Lazy<Arc<RowShape>> = Lazy::new(|| {
    let field = |name: &str| RowField { name: name.to_owned(), ty: SqlType::TEXT };
    Arc::new(RowShape {
        ty: SqlType::RECORD,
        fields: ["message", "detail", "hint", "sql_error_code"].map(field).into(),
    })
});

/// Returns the error with which the type named by `a[1]` rejects the text `a[0]`, if it does.
fn input_error(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Option<SqlError>> {
    let [text, name] = [&a[0], &a[1]].map(|arg| arg.as_str().unwrap_or_default());
    let parsed = sextant_parser::parse_types(name).ok().filter(|types| types.len() == 1);
    let parsed = parsed.ok_or_else(|| SqlError::syntax(format!("invalid type name \"{name}\"")))?;
    let view = cx.catalog_snapshot()?;
    let (ty, constraints) = binder_of(&view)?.input_type(cx, &view, &parsed[0])?;
    let checked = decode_text(text, ty, &cx.format_context())
        .and_then(|value| constraints.map_or(Ok(()), |constraints| constraints.check(&value, cx)));
    // The input of jsonpath, tsquery, aclitem and the reg* types fails with syntax errors and unknown names.
    let is_rejection = |error: &SqlError| {
        error.is_invalid_input()
            || error.sqlstate == sqlstate::SYNTAX_ERROR
            || (ty.is_oid_alias() || ty.element().unwrap_or(ty) == SqlType::ACLITEM)
                && error.sqlstate.starts_with(['3', '4'])
    };
    match checked {
        Err(error) if !is_rejection(&error) => Err(error),
        checked => Ok(checked.err()),
    }
}

fn error_info(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let text = |text: Option<&str>| text.map_or(Datum::Null, Datum::text);
    let fields = input_error(cx, a)?.map_or_else(Default::default, |error| {
        [Some(error.message.as_str()), error.detail.as_deref(), error.hint.as_deref(), Some(error.sqlstate)]
            .map(text)
    });
    Ok(Datum::record(ERROR_SHAPE.clone(), fields.into()))
}

pub(super) static ALL: &[SessionFunction] = &[
    function!(stable "pg_input_is_valid", [TEXT, TEXT] -> BOOL, |cx, a| Ok(Datum::Bool(input_error(cx, a)?.is_none()))),
    function!(stable "pg_input_error_info", [TEXT, TEXT] -> RECORD, error_info),
];
