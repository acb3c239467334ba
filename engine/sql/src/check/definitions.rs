//! Checks that every stored definition in a database, such as a view, default or constraint, can still be
//! bound.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, DefinitionId, FIRST_USER_OID, NameResolver, Relation, RoutineBody, RoutineInfo,
    TableInfo, TypeInfo, quote_if_needed, signature, stored_expr,
};
use sextant_executor::ExecCx;
use sextant_query::bind::{Binder, rule_variables};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::yielding;
use sextant_values::{Datum, SqlResult};

use super::{Finding, as_json};
use crate::ddl::check_sql_body;

struct Checker<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    view: Arc<CatalogSnapshot>,
    checked: i64,
    findings: Vec<Finding>,
}

/// Returns the number of definitions that were checked, and the findings.
pub(super) async fn check(cx: &mut ExecCx<'_>) -> SqlResult<Vec<Datum>> {
    let view = cx.db.catalog.view(Some(cx.txn));
    let findings = view.broken_definitions().into_iter().map(|broken| Finding {
        kind: "broken_definition",
        object: broken.object_description,
        row: None,
        problem: format!("cannot be loaded: {}. {}", broken.cause, broken.effect),
        repair: broken.repair_statement,
        ..Finding::default()
    });
    let ctx = cx.ctx.with_catalog(view.clone());
    let mut checker =
        Checker { db: cx.db, ctx: &ctx, view: view.clone(), checked: 0, findings: findings.collect() };
    // Only its own session can bind the definition of a temporary object.
    let is_accessible = |schema: u32| !ctx.is_others_temporary_schema(&view, schema);
    let mut relations: Vec<&Relation> =
        view.relations().filter(|one| one.oid() >= FIRST_USER_OID && is_accessible(one.name().0)).collect();
    relations.sort_by_key(|relation| relation.oid());
    for relation in relations {
        checker.relation(relation);
        yielding::yield_if_due().await;
    }
    let mut types: Vec<&Arc<TypeInfo>> = view.types().filter(|info| is_accessible(info.namespace)).collect();
    types.sort_by_key(|info| info.oid);
    types.into_iter().for_each(|info| checker.domain(info));
    let mut routines: Vec<&Arc<RoutineInfo>> = view.routines().collect();
    routines.retain(|routine| {
        let ruled = routine.rule().and_then(|rule| view.relation(rule.relation));
        is_accessible(ruled.map_or(routine.namespace, |relation| relation.name().0))
    });
    routines.sort_by_key(|routine| routine.oid);
    for routine in routines {
        // Check only SQL-standard bodies. As in PostgreSQL, a body given as a string is resolved at each
        // call, so it may refer to objects that do not exist yet.
        let body = match routine.body {
            RoutineBody::Statements(..) => Box::pin(check_sql_body(cx.db, &ctx, cx.txn, routine)).await,
            _ => Ok(()),
        };
        checker.routine(routine, body);
        yielding::yield_if_due().await;
    }
    Ok(vec![Datum::Int8(checker.checked), as_json(checker.findings)])
}

impl Checker<'_> {
    /// Binds one definition, and records a failure.
    fn bind<T>(&mut self, object: String, repair: String, bind: impl FnOnce(Binder<'_>) -> SqlResult<T>) {
        self.checked += 1;
        if let Err(error) = Binder::new(self.db, self.ctx, self.view.clone(), &[]).and_then(bind) {
            let problem = format!("cannot be bound: {}. Statements that use it fail.", error.message);
            self.findings.push(Finding {
                kind: "broken_definition",
                object,
                row: None,
                problem,
                repair,
                ..Finding::default()
            });
        }
    }

    fn relation(&mut self, relation: &Relation) {
        let (word, name) = (relation.kind_name(), self.view.qualified_name(relation.name()));
        let drop = format!("DROP {} {name};", word.to_uppercase());
        let is_readable = !self.view.is_broken(DefinitionId::View(relation.oid()));
        match relation {
            Relation::View(view) if is_readable => {
                self.bind(format!("view {name}"), drop, |mut binder| binder.bind_view_scan(view));
            }
            // The table has a column that could not be loaded, which is already reported. Skip the definitions that depend on it.
            Relation::Table(table) if self.view.require_readable(table).is_err() => return,
            Relation::Table(table) => {
                if let Some(view) = table.as_view().filter(|_| is_readable) {
                    self.bind(format!("{word} {name}"), drop, |mut binder| binder.bind_view_scan(&view));
                }
                self.table(table, &name);
            }
            // The catalog loader has already bound all expressions of the other kinds of relation.
            _ => self.checked += 1,
        }
        let view = self.view.clone();
        for (n, column) in
            relation.columns().iter().enumerate().filter(|(_, column)| column.default.is_some())
        {
            let own = quote_if_needed(&column.name);
            let object = format!("the default of column {own} of {word} {name}");
            match relation {
                Relation::Table(table) if column.generated => {
                    let repair = format!("ALTER TABLE {name} ALTER COLUMN {own} DROP EXPRESSION;");
                    let object = format!("generated column {own} of table {name}");
                    self.bind(object, repair, |mut binder| {
                        binder.bind_stored_generation_expr(table, &table.columns[n])
                    });
                }
                _ => {
                    let repair = format!("ALTER TABLE {name} ALTER COLUMN {own} DROP DEFAULT;");
                    self.bind(object, repair, |mut binder| binder.bind_column_default(column));
                }
            }
        }
        for trigger in view.triggers_on(relation.oid()) {
            let on = format!("{} ON {name}", quote_if_needed(&trigger.name));
            self.bind(format!("trigger {on}"), format!("DROP TRIGGER {on};"), |mut binder| {
                binder.check_stored_trigger(trigger)
            });
        }
    }

    fn table(&mut self, table: &Arc<TableInfo>, name: &str) {
        self.checked += 1;
        let constraint = |own: &str| {
            let own = quote_if_needed(own);
            (
                format!("constraint {own} on table {name}"),
                format!("ALTER TABLE {name} DROP CONSTRAINT {own};"),
            )
        };
        for check in &table.checks {
            let (object, repair) = constraint(&check.name);
            self.bind(object, repair, |mut binder| binder.bind_stored_check(table, check));
        }
        for key in &table.foreign_keys {
            let (object, repair) = constraint(&key.name);
            self.bind(object, repair, |mut binder| binder.bind_foreign_key(table.clone(), key));
        }
        for index in table
            .indexes
            .iter()
            .filter(|index| index.valid && index.lacks_entries() && table.partitioning.is_none())
        {
            let index_name = format!("{}.{}", quote_if_needed(&table.schema), quote_if_needed(&index.name));
            self.findings.push(Finding {
                kind: "empty_index",
                object: format!("index {index_name}"),
                problem: "was created without entries by an earlier version. Queries are correct, but read the whole table.".to_owned(),
                repair: format!("REINDEX INDEX {index_name};"),
                ..Finding::default()
            });
        }
        self.findings.extend(super::indexes::outdated(table));
        let view = self.view.clone();
        // Report a valid partitioned index for which a partition has no matching index. Release 0.2.0 left
        // such indexes after CREATE INDEX ON ONLY.
        let mut partitions = view.direct_partitions(table.oid);
        partitions.retain(|partition| !partition.is_foreign);
        for index in table.indexes.iter().filter(|index| index.valid) {
            let Some(partition) =
                partitions.iter().find(|one| view.attached_index(one, table, index).is_none())
            else {
                continue;
            };
            let index_name = view.qualified_name((table.namespace, &index.name));
            let effect = if index.unique {
                " Uniqueness is not enforced in that partition; REINDEX reports any duplicate."
            } else {
                ""
            };
            self.findings.push(Finding {
                kind: "broken_definition",
                object: format!("index {index_name}"),
                row: None,
                problem: format!(
                    "is marked valid, but partition {} has no such index.{effect}",
                    quote_if_needed(&partition.name)
                ),
                repair: format!("REINDEX INDEX {index_name};"),
                ..Finding::default()
            });
        }
        for policy in view.policies_on(table.oid) {
            let on = format!("{} ON {name}", quote_if_needed(&policy.name));
            self.bind(format!("policy {on}"), format!("DROP POLICY {on};"), |mut binder| {
                policy
                    .conditions()
                    .try_for_each(|condition| binder.bind_policy_condition(table, condition).map(drop))
            });
        }
    }

    fn domain(&mut self, info: &TypeInfo) {
        let Some(domain) = info.domain().filter(|_| !self.view.is_broken(DefinitionId::Type(info.oid)))
        else {
            self.checked += 1;
            return;
        };
        let name = self.view.qualified_name((info.namespace, &info.name));
        if let Some(default) = &domain.default {
            let (object, repair) =
                (format!("the default of domain {name}"), format!("ALTER DOMAIN {name} DROP DEFAULT;"));
            self.bind(object, repair, |mut binder| {
                binder.check_domain_default(
                    &info.name,
                    domain,
                    &stored_expr::parse_stored_expression(default)?,
                )
            });
        }
        for check in &domain.checks {
            let own = quote_if_needed(&check.name);
            let (object, repair) = (
                format!("constraint {own} on domain {name}"),
                format!("ALTER DOMAIN {name} DROP CONSTRAINT {own};"),
            );
            self.bind(object, repair, |mut binder| {
                binder
                    .bind_domain_check(domain.base, &stored_expr::parse_stored_expression(&check.condition)?)
            });
        }
    }

    /// Checks a routine or rule. `body` is the result of binding its SQL-standard body.
    fn routine(&mut self, routine: &Arc<RoutineInfo>, body: SqlResult<()>) {
        let view = self.view.clone();
        if let Some(rule) = routine.rule() {
            let Some(relation) = view.relation(rule.relation) else { return };
            let on = format!(
                "{} ON {}",
                quote_if_needed(routine.rule_name()),
                view.qualified_name(relation.name())
            );
            let (db, ctx) = (self.db, self.ctx);
            let binder = || Binder::new(db, ctx, view.clone(), &[]);
            return self.bind(format!("rule {on}"), format!("DROP RULE {on};"), |_| {
                if let Some(condition) = &rule.condition {
                    binder()?.check_rule_condition(
                        &stored_expr::parse_stored_expression(condition)?,
                        rule_variables(rule, &view),
                    )?;
                }
                let mut actions = rule.actions.iter();
                actions.try_for_each(|action| {
                    binder()?.check_rule_action(
                        &stored_expr::parse_stored_statement(action)?,
                        rule_variables(rule, &view),
                    )
                })
            });
        }
        let name = signature(&NameResolver::new(Some(&view), &[]), routine);
        let (object, repair) = (
            format!("{} {name}", routine.kind_name()),
            format!("DROP {} {name};", routine.kind_name().to_uppercase()),
        );
        self.bind(object, repair, |mut binder| {
            body?;
            binder.check_stored_routine(routine)
        });
    }
}
