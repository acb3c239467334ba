//! Binding and validation of the body of an SQL function.

use std::sync::Arc;

use sextant_catalog::{CacheSlot, NameResolver, RoutineBody, RoutineInfo};
use sextant_parser::ast::{FunctionBody, Statement};
use sextant_parser::build::select_value;
use sextant_session::routine_body::{BodyKind, parsed_body_for};
use sextant_session::{Notice, OpenDatabase, SessionContext, Variables};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlResult, SqlType, TypeCategory};

use crate::ddl::Ddl;
use crate::prepare;
use crate::routines::{apply_routine_search_path, check_result};

impl Ddl<'_> {
    /// Returns the routine with its RETURN or BEGIN ATOMIC body, bound so that later changes cannot alter its meaning.
    pub(super) fn with_standard_body(
        &mut self,
        routine: RoutineInfo,
        body: &FunctionBody,
        must_bind: bool,
    ) -> SqlResult<RoutineInfo> {
        let statements = match body {
            FunctionBody::Return(value) => vec![select_value(value.clone())],
            FunctionBody::Atomic(statements) => {
                let one = |statement: &Statement| match statement {
                    Statement::Return(value) => select_value((**value).clone()),
                    other => other.clone(),
                };
                statements.iter().map(one).collect()
            }
        };
        let types: Vec<SqlType> = routine.inputs().map(|input| input.of.ty).collect();
        let view = self.view();
        let arguments =
            Arc::new(Variables::from_arguments(&routine, &types, &NameResolver::new(Some(&view), &[])));
        // A body that cannot be bound is not always an error. Release 0.2.0 accepted polymorphic parameters
        // here, and its dumps can create a function before the tables that the function uses.
        let must_bind = must_bind && !types.iter().any(|ty| ty.category() == TypeCategory::Pseudo);
        let mut texts = Vec::with_capacity(statements.len());
        for statement in &statements {
            texts.push(match self.binder()?.bind_body_statement(statement, arguments.clone()) {
                Ok(text) => text,
                Err(error) if must_bind => return Err(error),
                Err(error) => {
                    let mut warning = Notice::warning(format!("could not resolve the names and types in the body of routine \"{}\": {}", routine.name, error.message));
                    warning.fields = warning
                        .fields
                        .detail("Until the engine restarts, names in the body are resolved at each call, using the caller's search path.")
                        .hint("Run CREATE OR REPLACE again after creating the objects that the routine uses.");
                    self.notices.push(warning);
                    statement.to_string()
                }
            });
        }
        let body = RoutineBody::Statements(texts, matches!(body, FunctionBody::Return(_)));
        Ok(RoutineInfo { body, parsed_body: CacheSlot::default(), ..routine })
    }
}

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
        RoutineBody::Text(_) | RoutineBody::Statements(..) => match &parsed_body_for(routine, ctx)?.kind {
            BodyKind::Sql(statements) => statements.clone(),
            BodyKind::Block(_) => Vec::new(),
        },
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
