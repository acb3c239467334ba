//! Validation of the body of an SQL function.

use std::sync::Arc;

use sextant_catalog::{RoutineBody, RoutineInfo};
use sextant_query::bind::Variables;
use sextant_query::{OpenDatabase, SessionContext, parse};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlResult, SqlType, TypeCategory};

use crate::prepare;
use crate::routines::{apply_routine_search_path, check_result};

/// Binds the statements of an SQL function, and checks the type of their result.
pub(crate) async fn check_sql_body(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    routine: &Arc<RoutineInfo>,
) -> SqlResult<()> {
    let body = &routine.body;
    let statements = match body {
        RoutineBody::Aggregate(_)
        | RoutineBody::Operator(_)
        | RoutineBody::Cast(_)
        | RoutineBody::Rule(_) => Vec::new(),
        RoutineBody::Text(text) => parse(text)?,
        RoutineBody::Statements(texts, _) => {
            let all = texts.iter().map(|text| parse(text)).collect::<SqlResult<Vec<_>>>()?;
            all.into_iter().flatten().collect()
        }
    };
    let types: Vec<SqlType> = routine.inputs().map(|input| input.of.ty).collect();
    // With pseudo-type parameters, the argument types are known only at call time.
    if types.iter().any(|ty| ty.category() == TypeCategory::Pseudo) {
        return Ok(());
    }
    let view = db.catalog.view(Some(txn));
    let mut ctx = ctx.clone();
    ctx.set_catalog_snapshot(view);
    if matches!(body, RoutineBody::Text(_)) {
        apply_routine_search_path(&mut ctx, routine);
    }
    let variables = Arc::new(Variables::from_arguments(routine, &types, &ctx.name_resolver()));
    let mut last = None;
    for mut statement in statements {
        if !statement.kind.needs_executor() {
            last = None;
            continue;
        }
        statement.variables = Some(variables.clone());
        let prepared = prepare(db, &ctx, Some(txn), &statement, &[]).await?;
        last = Some(prepared);
    }
    check_result(routine, last.as_ref().map(|prepared| &prepared.columns[..]), &ctx.name_resolver())
}
