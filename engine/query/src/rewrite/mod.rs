//! The rule rewriter (CREATE RULE). It turns an INSERT, UPDATE or DELETE on a relation with rules into a sequence of statements.
//!
//! A rule action is a statement over `old` and `new`. It gets an extra FROM item: a query that returns `old` and `new` for all
//! affected rows. Each statement evaluates that query again, so an original INSERT runs before its rule actions, and an UPDATE or
//! DELETE runs after them.
//!
//! | module | job |
//! | --- | --- |
//! | `rows` | the query that returns `old` and `new` |
//! | `action` | turns an action into a standalone statement |
//! | `original` | restricts the original statement |
//! | `author` | marks each part with the role whose privileges apply |
//! | `expand_star` | expands `*` in an action before it is stored |
//! | `tree` | syntax tree constructors |

mod action;
mod author;
mod expand_star;
mod original;
mod rows;
mod tree;

use std::sync::Arc;
use std::sync::atomic::Ordering;

pub use expand_star::expand_rule_stars;
use rows::RuleTargetStatement;
use sextant_catalog::{PrivilegeSet, Relation, RuleInfo, TriggerEventSet, limits};
use sextant_parser::ast::{Expr, ExprKind, ObjectName, Query, Statement, Target};
use sextant_parser::{Node, walk_statement};
pub use sextant_session::statement::RuleExpansion;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::bind::{Binder, RULE_BASE_ALIAS};

/// The statements that rule rewriting produces from one statement.
#[derive(Debug, Default)]
pub struct RewrittenStatements {
    /// The statements in execution order.
    pub steps: Vec<(Statement, Arc<RuleExpansion>)>,
    /// The index of the statement whose row count is reported.
    pub row_count_step: Option<usize>,
    /// The index of the statement that provides the RETURNING rows.
    pub returning_step: Option<usize>,
    /// A query over all values that the original statement assigns, used to infer parameter types.
    pub parameter_query: Option<Query>,
    /// The kind of rule that prevents use in WITH or COPY, if any, for the error message.
    pub(crate) unsupported_rule_kind: Option<&'static str>,
}

impl RewrittenStatements {
    /// Returns the single rewritten statement and its rule expansion. Fails with 0A000 if the rules produce several or none.
    pub fn into_single_statement(self, place: &str) -> SqlResult<(Statement, Arc<RuleExpansion>)> {
        if let Some(what) = self.unsupported_rule_kind {
            // Match PostgreSQL's wording.
            let the = if (what, place) == ("DO ALSO rules", "COPY") { "the " } else { "" };
            let message = format!("{what} are not supported for {the}{place}");
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        self.steps
            .into_iter()
            .next()
            .ok_or_else(|| SqlError::internal("rule rewriting produced no statement"))
    }
}

/// Returns the target relation, the event and the RETURNING list of a data-modifying statement.
fn change_of(statement: &Statement) -> Option<(&ObjectName, TriggerEventSet, &[Target])> {
    match statement {
        Statement::Insert(insert) => Some((&insert.table, TriggerEventSet::INSERT, &insert.returning)),
        Statement::Update(update) => Some((&update.table.name, TriggerEventSet::UPDATE, &update.returning)),
        Statement::Delete(delete) => Some((&delete.table.name, TriggerEventSet::DELETE, &delete.returning)),
        _ => None,
    }
}

/// Applies the rules of a statement's target, or else of the first relation below that view that has some. Returns `None` if no
/// rule applies.
pub fn rewrite(
    binder: &mut Binder<'_>,
    statement: &Statement,
    fired: Option<&Arc<RuleExpansion>>,
) -> SqlResult<Option<RewrittenStatements>> {
    if !binder.catalog_snapshot.has_rules() {
        return Ok(None);
    }
    if let Statement::Merge(merge) = statement {
        let found = binder.find_relation(&merge.table.name)?;
        return match found.filter(|found| !binder.catalog_snapshot.rules_on(found.oid()).is_empty()) {
            Some(found) => {
                let message = format!("cannot execute MERGE on relation \"{}\"", found.name().1);
                Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .detail("MERGE is not supported for relations with rules."))
            }
            None => Ok(None),
        };
    }
    let Some((name, event, returning)) = change_of(statement) else { return Ok(None) };
    let Some(named) = binder.find_relation(name)? else { return Ok(None) };
    let (view, path) = (binder.catalog_snapshot.clone(), binder.relations_written(named.clone(), event)?);
    // The rules down to this relation have already been applied to the statement.
    let applied = fired.filter(|of| of.is_own && of.event == event).map(|of| of.relation);
    let next = path.iter().position(|relation| Some(relation.oid()) == applied).map_or(0, |n| n + 1);
    let mut found = None;
    for relation in &path[next..] {
        let all = view.rules_on(relation.oid()).iter().filter_map(|routine| routine.rule());
        let mut rules: Vec<&RuleInfo> = all.filter(|rule| binder.should_fire_rule(rule)).collect();
        let may_update = relation.oid() == named.oid() || matches!(relation, Relation::Table(_));
        if let Statement::Insert(insert) = statement
            && insert.on_conflict.is_some()
            && rules
                .iter()
                .any(|rule| rule.event == event || may_update && rule.event == TriggerEventSet::UPDATE)
        {
            let message =
                "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        rules.retain(|rule| rule.event == event);
        if !rules.is_empty() {
            found = Some((relation.clone(), rules));
            break;
        }
    }
    let Some((relation, rules)) = found else { return Ok(None) };
    let mut around = fired;
    while let Some(one) = around {
        if (one.relation, one.event) == (relation.oid(), event) {
            let message =
                format!("infinite recursion detected in rules for relation \"{}\"", relation.name().1);
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        around = one.before.as_ref();
    }
    let author = fired.and_then(|fired| fired.privilege_relation());
    if author.is_none() {
        refuse_base_alias(statement)?;
    }
    let through = match &named {
        Relation::View(upper) if upper.oid != relation.oid() => {
            Some(binder.unfold_for_rules(upper, (event, relation.oid()), |binder, stack| {
                RuleTargetStatement::new(binder, (&named, &relation), Some(stack), statement, author)
                    .map(|change| change.assigned_view_columns())
            })?)
        }
        _ => {
            binder.use_target(
                relation.oid(),
                match event {
                    TriggerEventSet::INSERT => PrivilegeSet::INSERT,
                    TriggerEventSet::UPDATE => PrivilegeSet::UPDATE,
                    _ => PrivilegeSet::DELETE,
                },
            );
            None
        }
    };
    let change = RuleTargetStatement::new(binder, (&named, &relation), through.as_ref(), statement, author)?;
    let step_count = fired.map(|fired| fired.step_count.clone()).unwrap_or_default();
    let of = |is_own| {
        let (before, step_count) = (fired.cloned(), step_count.clone());
        Arc::new(RuleExpansion { relation: relation.oid(), event, is_own, before, step_count })
    };
    let made = put_together(&change, &relation, &rules, returning, &of)?;
    let count = step_count.fetch_add(made.steps.len(), Ordering::Relaxed) + made.steps.len();
    limits::check_limit(count, limits::RULE_STEPS_MAX, "rules produce too many statements")?;
    Ok(Some(made))
}

/// Rejects a reference to a variable whose name would, after rewriting, read the columns that a view hides.
fn refuse_base_alias(statement: &Statement) -> SqlResult<()> {
    let mut is_named = false;
    walk_statement(&mut statement.clone(), &mut |node| {
        if let Node::Expr(Expr { kind: ExprKind::Column(names) | ExprKind::Star(names), .. }) = node {
            is_named |= names.iter().any(|name| name == RULE_BASE_ALIAS);
        }
    });
    if is_named { Err(SqlError::syntax(format!("name \"{RULE_BASE_ALIAS}\" is reserved"))) } else { Ok(()) }
}

fn put_together(
    change: &RuleTargetStatement<'_>,
    relation: &Relation,
    rules: &[&RuleInfo],
    returning: &[Target],
    of: &dyn Fn(bool) -> Arc<RuleExpansion>,
) -> SqlResult<RewrittenStatements> {
    let mut made = RewrittenStatements { parameter_query: change.whole()?, ..RewrittenStatements::default() };
    let (mut instead, mut conditions) = (false, Vec::new());
    for rule in rules {
        instead |= rule.instead && rule.condition.is_none();
        if let (true, Some(condition)) = (rule.instead, &rule.condition) {
            conditions.push((*rule, condition.as_str()));
        }
        for action in &rule.actions {
            let (step, answers) = change.action(rule, action, returning)?;
            if answers && made.returning_step.replace(made.steps.len()).is_some() {
                let message = "cannot have RETURNING lists in multiple rules";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
            if rule.instead && change_of(&step).is_some_and(|(_, event, _)| event == rule.event) {
                made.row_count_step = Some(made.steps.len());
            }
            made.steps.push((step, of(false)));
        }
    }
    made.unsupported_rule_kind = match rules {
        _ if !instead && !conditions.is_empty() => Some("conditional DO INSTEAD rules"),
        _ if !instead => Some("DO ALSO rules"),
        _ if made.steps.is_empty() => Some("DO INSTEAD NOTHING rules"),
        _ if made.steps.len() > 1 => Some("multi-statement DO INSTEAD rules"),
        _ => None,
    };
    if !returning.is_empty() && (instead || !conditions.is_empty()) && made.returning_step.is_none() {
        let (word, on) = (rules[0].event.name(), relation.name().1);
        let message = format!("cannot perform {word} RETURNING on relation \"{on}\"");
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .hint(format!("You need an unconditional ON {word} DO INSTEAD rule with a RETURNING clause.")));
    }
    if instead {
        return Ok(made);
    }
    let own = (change.restricted_original(&conditions)?, of(true));
    let place = if rules[0].event == TriggerEventSet::INSERT { 0 } else { made.steps.len() };
    made.steps.insert(place, own);
    made.row_count_step = Some(place);
    if made.returning_step.is_none() && !returning.is_empty() {
        made.returning_step = Some(place);
    } else if let Some(returning_step) = &mut made.returning_step {
        *returning_step += usize::from(place == 0);
    }
    Ok(made)
}
