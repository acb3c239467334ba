//! Prepares and runs the statements that result from applying rules to an INSERT, UPDATE or DELETE.

use std::sync::Arc;

use sextant_catalog::CatalogSnapshot;
use sextant_executor::{ReturnedRows, ReturnedRowsBuilder};
use sextant_parser::ast::{ExprKind, Statement};
use sextant_parser::plpgsql::VariableConflict;
use sextant_parser::{Node, TokenClass, has_token, walk_statement};
use sextant_query::bind::Binder;
use sextant_query::rewrite::{RewrittenStatements, rewrite};
use sextant_resources::interruptible;
use sextant_session::parse::parse_generated;
use sextant_session::statement::RuleExpansion;
use sextant_session::{Column, OpenDatabase, ParsedStatement, SessionContext, StatementKind, VariableUse};
use sextant_tables::txn::Transaction;
use sextant_tables::yielding;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use crate::prepare::{PreparedPlan, execute, prepare};
use crate::routines::plain_cx;

/// The statements produced by rule rewriting, in execution order.
pub(crate) struct RuleSteps {
    steps: Vec<Step>,
    row_count_step: Option<usize>,
    returning_step: Option<usize>,
}

struct Step {
    prepared: Arc<PreparedPlan>,
    /// For each parameter of this step, its index among the original statement's parameters.
    params: Vec<usize>,
}

/// The combined parameters of all statements produced by rule rewriting.
#[derive(Default)]
pub(crate) struct RuleParameters {
    pub(crate) types: Vec<SqlType>,
    /// The routine variables that the parameters refer to, if the statement is in a routine.
    pub(crate) used: Vec<VariableUse>,
}

impl RuleParameters {
    /// Merges a step's parameters into the list and returns their indexes.
    fn take(&mut self, step: &PreparedPlan) -> Vec<usize> {
        if step.used.is_empty() {
            let known = self.types.len().min(step.parameters.len());
            self.types.extend_from_slice(&step.parameters[known..]);
            return (0..step.parameters.len()).collect();
        }
        let place = |(used, ty): (&VariableUse, &SqlType)| {
            let found = self.used.iter().position(|known| known == used);
            found.unwrap_or_else(|| {
                self.used.push(*used);
                self.types.push(*ty);
                self.used.len() - 1
            })
        };
        step.used.iter().zip(&step.parameters).map(place).collect()
    }
}

/// Applies rewrite rules to a statement and prepares the result. Returns `None` if no rule applies.
pub(crate) async fn prepare_with_rules(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: Option<&mut Transaction>,
    view: &Arc<CatalogSnapshot>,
    (statement, declared): (&ParsedStatement, &[u32]),
) -> SqlResult<Option<Arc<PreparedPlan>>> {
    let Some((made, types)) = interruptible(|| rewritten(db, ctx, view, statement, declared))?? else {
        return Ok(None);
    };
    if matches!(statement.kind, StatementKind::CopyTo(_)) {
        let copied = copied(statement, made)?;
        return Box::pin(prepare(db, ctx, txn, &copied, &types)).await.map(Some);
    }
    let (steps, parameters) = RuleSteps::prepare(db, ctx, txn, statement, (made, types)).await?;
    Ok(Some(Arc::new(PreparedPlan::from_rule_steps(
        ctx,
        view.clone(),
        statement,
        steps,
        (parameters, declared),
    ))))
}

/// Applies rules to a statement. Returns the result and the parameter types known so far.
fn rewritten(
    db: &OpenDatabase,
    ctx: &SessionContext,
    view: &Arc<CatalogSnapshot>,
    statement: &ParsedStatement,
    declared: &[u32],
) -> SqlResult<Option<(RewrittenStatements, Vec<u32>)>> {
    let Some(tree) = statement.tree.as_deref() else { return Ok(None) };
    let new_binder = || {
        let mut binder = Binder::new(db, ctx, view.clone(), declared)?.with_statement(statement);
        binder.variables = statement.variables.clone();
        if let Some(fired) = &statement.rule_expansion {
            binder.enter_rule_expansion(fired);
        }
        SqlResult::Ok(binder)
    };
    let mut binder = new_binder()?;
    if let Statement::Explain(explain) = tree {
        return match rewrite(&mut binder, &explain.statement, None)? {
            Some(_) => {
                Err(SqlError::unsupported("EXPLAIN of a statement that modifies a relation with rules"))
            }
            None => Ok(None),
        };
    }
    let Some(made) = rewrite(&mut binder, tree, statement.rule_expansion.as_ref())? else { return Ok(None) };
    binder.check_privileges()?;
    new_binder()?.check_rewritten_statement(tree)?;
    let mut types = declared.to_vec();
    if let (None, Some(whole)) = (&statement.variables, &made.parameter_query)
        && has_token(&statement.text, |token| token.class == TokenClass::Parameter)
    {
        binder.bind_query(whole).map_err(SqlError::without_position)?;
        types = binder.param_types.iter().map(|ty| ty.map_or(0, |ty| ty.oid)).collect();
    }
    Ok(Some((made, types)))
}

/// Converts a rewritten statement to text and parses it again. Rules nest expressions, and reparsing applies the parser's limits
/// to the result.
fn parsed(tree: &Statement, fired: Arc<RuleExpansion>, of: &ParsedStatement) -> SqlResult<ParsedStatement> {
    let text = tree.to_string();
    let unread = || SqlError::internal(format!("could not parse a statement produced by a rule: {text}"));
    let read = parse_generated(&text).map_err(|error| match error.sqlstate {
        sqlstate::STATEMENT_TOO_COMPLEX => error.without_position(),
        _ if has_current_of(tree) => SqlError::unsupported("WHERE CURRENT OF on a relation with rules"),
        _ => unread(),
    });
    let mut step = read?.into_iter().next().ok_or_else(unread)?;
    if let Some(reparsed) = &mut step.tree {
        sextant_catalog::stored_expr::copy_stored_marks(tree, Arc::make_mut(reparsed));
    }
    step.rule_expansion = Some(fired);
    step.variables = of.variables.clone().map(|mut variables| {
        Arc::make_mut(&mut variables).conflict_resolution = VariableConflict::Column;
        variables
    });
    Ok(step)
}

fn has_current_of(tree: &Statement) -> bool {
    let mut is_found = false;
    walk_statement(&mut tree.clone(), &mut |node| {
        is_found |= matches!(node, Node::Expr(expr) if matches!(expr.kind, ExprKind::CurrentOf(_)));
    });
    is_found
}

impl RuleSteps {
    async fn prepare(
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        mut txn: Option<&mut Transaction>,
        statement: &ParsedStatement,
        (made, types): (RewrittenStatements, Vec<u32>),
    ) -> SqlResult<(RuleSteps, RuleParameters)> {
        let (row_count_step, returning_step) = (made.row_count_step, made.returning_step);
        let (mut steps, mut all) = (Vec::with_capacity(made.steps.len()), RuleParameters::default());
        for (tree, fired) in made.steps {
            // The statement can be cancelled, and its memory is checked, only where it yields.
            yielding::yield_if_due().await;
            let step = parsed(&tree, fired, statement)?;
            let prepared = Box::pin(prepare(db, ctx, txn.as_deref_mut(), &step, &types)).await;
            let prepared = prepared.map_err(SqlError::without_position)?;
            steps.push(Step { params: all.take(&prepared), prepared });
        }
        Ok((RuleSteps { steps, row_count_step, returning_step }, all))
    }

    /// Returns the RETURNING columns.
    pub(crate) fn columns(&self) -> Vec<Column> {
        self.returning_step.map_or_else(Vec::new, |n| self.steps[n].prepared.columns.clone())
    }

    pub(crate) fn column_domains(&self) -> Vec<sextant_session::ValueDomain> {
        self.returning_step.map_or_else(Vec::new, |n| self.steps[n].prepared.column_domains.clone())
    }

    /// Runs all steps. Returns the row count for the command tag and the RETURNING rows.
    pub(crate) async fn run(
        &self,
        db: &Arc<OpenDatabase>,
        ctx: &SessionContext,
        txn: &mut Transaction,
        params: &[Datum],
    ) -> SqlResult<(u64, ReturnedRows)> {
        let (mut count, mut answer) = (0, ReturnedRows::empty());
        for (n, step) in self.steps.iter().enumerate() {
            yielding::yield_if_due().await;
            let own = step.params.iter().map(|n| params[*n].clone()).collect();
            let mut execution = execute(db, ctx, txn, &step.prepared, own);
            let mut rows = ReturnedRowsBuilder::new(step.prepared.columns.len());
            while let Some(batch) = execution.next_batch(txn).await.map_err(SqlError::without_position)? {
                if self.returning_step == Some(n) {
                    let snapshot = txn.snapshot();
                    rows.push_batch(batch, &plain_cx(db, ctx, txn, &snapshot)).await?;
                }
            }
            execution.forward_notices();
            if self.row_count_step == Some(n) {
                count = execution.count();
            }
            if self.returning_step == Some(n) {
                answer = rows.finish().await?;
            }
        }
        Ok((count, answer))
    }
}

/// Returns the single rewritten statement for COPY of a data-modifying statement.
fn copied(of: &ParsedStatement, made: RewrittenStatements) -> SqlResult<ParsedStatement> {
    let (tree, fired) = made.into_single_statement("COPY")?;
    Ok(ParsedStatement { kind: of.kind.clone(), ..parsed(&tree, fired, of)? })
}
