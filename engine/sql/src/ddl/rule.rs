//! CREATE RULE, ALTER RULE and DROP RULE; ENABLE and DISABLE RULE.

use std::sync::Arc;

use sextant_catalog::{
    CacheSlot, CatalogSnapshot, ColumnInfo, DeclaredType, Language, PG_CATALOG, Relation, RoutineBody,
    RoutineInfo, RuleInfo, TriggerEventSet, stored_expr,
};
use sextant_parser::ast::{CreateRule, Expr, ExprKind, FiringState, ObjectName, Statement};
use sextant_parser::{Node, walk_expression, walk_statement};
use sextant_query::bind::{Binder, rule_variables};
use sextant_query::rewrite::expand_rule_stars;
use sextant_tables::txn::TableLock;
use sextant_values::functions::Volatility;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::Ddl;

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

fn unsupported(message: &str) -> SqlError {
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
}

/// Qualifies bare column names in a rule condition with `new` or `old`. In an UPDATE rule both rows exist, so bare names are
/// ambiguous.
fn qualify_bare_columns(condition: &mut Expr, event: TriggerEventSet, known: &[String]) -> SqlResult<()> {
    let row = if event == TriggerEventSet::INSERT { "new" } else { "old" };
    let mut ambiguous = None;
    walk_expression(condition, &mut |node| {
        let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node else { return };
        let [name] = &names[..] else { return };
        if known.contains(name) {
            ambiguous = Some(name.clone());
            names.insert(0, row.to_owned());
        }
    });
    match ambiguous.filter(|_| event == TriggerEventSet::UPDATE) {
        None => Ok(()),
        Some(name) => {
            let message = format!("column reference \"{name}\" is ambiguous");
            Err(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message))
        }
    }
}

impl Ddl<'_> {
    /// Fails with 0A000 if renaming the column `name` of a relation has broken a rule. `before` is the catalog from before the rename.
    pub(super) fn check_rules_after_rename(
        &mut self,
        before: &Arc<CatalogSnapshot>,
        relation: u32,
        name: &str,
    ) -> SqlResult<()> {
        let (db, ctx, after) = (self.db, self.ctx, self.view());
        let is_valid = |view: &Arc<CatalogSnapshot>, oid: u32| {
            let Some(rule) = view.routine(oid).and_then(|routine| routine.rule()) else { return true };
            rule.actions.iter().all(|text| {
                let check = |action: Statement| {
                    let binder = Binder::new(db, ctx, view.clone(), &[])?.with_source(text);
                    binder.check_rule_action(&action, rule_variables(rule, view))
                };
                stored_expr::parse_stored_statement(text).and_then(check).is_ok()
            })
        };

        let mut users = super::redefine::queries_reading(before, relation).into_iter();
        let broken = users.find(|oid| !is_valid(&after, *oid) && is_valid(before, *oid));
        broken.and_then(|oid| after.routine(oid)).map_or(Ok(()), |rule| {
            Err(SqlError::unsupported(format!(
                "renaming column \"{name}\", which rule \"{}\" uses,",
                rule.rule_name()
            )))
        })
    }

    pub(super) async fn create_rule(&mut self, create: &CreateRule) -> SqlResult<()> {
        let event = match create.event.as_str() {
            "insert" => TriggerEventSet::INSERT,
            "update" => TriggerEventSet::UPDATE,
            "delete" => TriggerEventSet::DELETE,
            _ => return Err(SqlError::unsupported("CREATE RULE ON SELECT").hint("Use CREATE VIEW.")),
        };
        let relation = self.lock_trigger_relation(&create.table, false, TableLock::ShareRowExclusive).await?;
        if self.view().table(relation.oid()).is_some_and(|table| table.materialized.is_some()) {
            return Err(SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                "rules on materialized views are not supported",
            ));
        }
        if create.name == "_RETURN" {
            let message =
                format!("non-view rule for \"{}\" must not be named \"_RETURN\"", relation.name().1);
            return Err(invalid(&message));
        }
        let view = self.view();
        let old = view.rules_on(relation.oid()).iter().find(|one| one.rule_name() == create.name).cloned();
        if old.is_some() && !create.or_replace {
            let on = relation.name().1;
            let message = format!("rule \"{}\" for relation \"{on}\" already exists", create.name);
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let columns: &[ColumnInfo] = match &relation {
            Relation::Table(table) => &table.columns,
            Relation::View(view) => &view.columns,
            _ => &[],
        };
        let known = columns.iter().map(|c| if c.dropped { String::new() } else { c.name.clone() }).collect();
        let mut rule = RuleInfo {
            relation: relation.oid(),
            event,
            instead: create.instead,
            condition: None,
            actions: Vec::new(),
            state: "O".to_owned(),
            known,
        };
        let rows = rule_variables(&rule, &view);
        if let Some(condition) = &create.condition {
            if create.actions.iter().any(|action| matches!(action, Statement::Notify(_))) {
                let message =
                    "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions";
                return Err(invalid(message));
            }
            refuse_rows(event, |visit| walk_expression(&mut condition.clone(), visit))?;
            let mut condition = condition.clone();
            match self.binder()?.check_rule_condition(&condition, rows.clone()) {
                Err(error) if error.sqlstate == sqlstate::UNDEFINED_COLUMN => {
                    qualify_bare_columns(&mut condition, event, &rule.known)?;
                    self.binder()?.check_rule_condition(&condition, rows.clone())?;
                }
                checked => checked?,
            }
            let qualified = self.binder()?.qualify_rule_condition(&condition, rows.clone());
            if self.binder()?.check_rule_condition(&qualified, rows.clone()).is_ok() {
                condition = qualified;
            }
            rule.condition = Some(self.binder()?.stored_expr_text(&condition)?);
        }
        let mut returning = false;
        for action in &create.actions {
            let mut action = expand_rule_stars(action, &rule.known);
            refuse_rows(event, |visit| walk_statement(&mut action.clone(), visit))?;
            self.binder()?.check_rule_action(&action, rows.clone())?;
            let qualified = self.binder()?.qualify_rule_action(&action, rows.clone());
            // Use the qualified action only if it still binds. Qualifying a name can make it ambiguous, for
            // example in a join with an alias.
            if self.binder()?.check_rule_action(&qualified, rows.clone()).is_ok() {
                action = qualified;
            }
            self.binder()?.add_insert_column_list(&mut action, rows.clone())?;
            let spelled = self.binder()?.expanded_returning(&action)?;
            if !spelled.is_empty() {
                check_returning(create, spelled.len(), columns, returning)?;
                returning = true;
            }
            match &mut action {
                Statement::Insert(insert) => insert.returning = spelled,
                Statement::Update(update) => update.returning = spelled,
                Statement::Delete(delete) => delete.returning = spelled,
                _ => {}
            }
            rule.actions.push(self.binder()?.stored_statement_text(&action)?);
        }
        let new = RoutineInfo {
            oid: old.as_ref().map_or(0, |old| old.oid),
            namespace: PG_CATALOG,
            name: RuleInfo::routine_name(relation.oid(), &create.name),
            is_procedure: false,
            language: Language::Sql,
            parameters: Vec::new(),
            result: DeclaredType { ty: SqlType::VOID, oid: SqlType::VOID.oid },
            gives_rows: false,
            volatility: Volatility::Volatile,
            strict: false,
            definer: false,
            leakproof: false,
            parallel: "u".to_owned(),
            cost: 1.0,
            rows: 0.0,
            settings: Vec::new(),
            body: RoutineBody::Rule(Box::new(rule)),
            parsed_body: CacheSlot::default(),
        };
        match old {
            Some(_) => self.db.catalog.alter_routine(self.txn, new).await,
            None => self.db.catalog.create_routine(self.txn, new).await.map(drop),
        }
    }

    /// Returns the named rule of a relation. Fails with 42704 if it does not exist.
    pub(super) async fn rule_on(
        &mut self,
        name: &str,
        on: &ObjectName,
        mode: TableLock,
    ) -> SqlResult<Arc<RoutineInfo>> {
        let relation = self.lock_trigger_relation(on, false, mode).await?;
        let found = self.view().rules_on(relation.oid()).iter().find(|one| one.rule_name() == name).cloned();
        found.ok_or_else(|| {
            let message = format!("rule \"{name}\" for relation \"{}\" does not exist", relation.name().1);
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })
    }

    pub(super) async fn rename_rule(&mut self, name: &str, on: &ObjectName, to: &str) -> SqlResult<()> {
        const OF_VIEWS: &str = "_RETURN";
        let is_view = matches!(self.find(on)?, Some(Relation::View(_)));
        if is_view && name == OF_VIEWS {
            return Err(invalid("renaming an ON SELECT rule is not allowed"));
        }
        let old = self.rule_on(name, on, TableLock::ShareRowExclusive).await?;
        let Some(rule) = old.rule() else { return Ok(()) };
        let mut others = self.view().rules_on(rule.relation).to_vec().into_iter();
        if is_view && to == OF_VIEWS || others.any(|other| other.rule_name() == to) {
            let message = format!("rule \"{to}\" for relation \"{}\" already exists", on.name());
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let name = RuleInfo::routine_name(rule.relation, to);
        self.db.catalog.alter_routine(self.txn, RoutineInfo { name, ..RoutineInfo::clone(&old) }).await
    }

    /// Executes ENABLE and DISABLE RULE.
    pub(super) async fn set_rule(
        &mut self,
        on: &ObjectName,
        name: &str,
        state: FiringState,
    ) -> SqlResult<()> {
        let old = self.rule_on(name, on, TableLock::ShareRowExclusive).await?;
        let Some(rule) = old.rule() else { return Ok(()) };
        let rule = RuleInfo { state: super::trigger::firing_state_code(state).to_owned(), ..rule.clone() };
        let new = RoutineInfo { body: RoutineBody::Rule(Box::new(rule)), ..RoutineInfo::clone(&old) };
        self.db.catalog.alter_routine(self.txn, new).await
    }
}

/// Rejects references to OLD in an INSERT rule and to NEW in a DELETE rule.
fn refuse_rows(event: TriggerEventSet, visit: impl FnOnce(&mut dyn FnMut(Node<'_>))) -> SqlResult<()> {
    let missing = match event {
        TriggerEventSet::INSERT => "old",
        TriggerEventSet::DELETE => "new",
        _ => return Ok(()),
    };
    let mut found = false;
    visit(&mut |node| {
        if let Node::Expr(Expr { kind: ExprKind::Column(names) | ExprKind::Star(names), .. }) = node {
            found |= names.first().is_some_and(|name| name == missing);
        }
    });
    match found {
        true => Err(invalid(format!("ON {} rule cannot use {}", event.name(), missing.to_uppercase()))),
        false => Ok(()),
    }
}

/// Checks the RETURNING list of a rule action, which must match the row type of the relation.
fn check_returning(
    create: &CreateRule,
    count: usize,
    columns: &[ColumnInfo],
    is_second: bool,
) -> SqlResult<()> {
    let wanted = columns.iter().filter(|column| !column.dropped).count();
    match () {
        () if is_second => Err(unsupported("cannot have multiple RETURNING lists in a rule")),
        () if create.condition.is_some() => {
            Err(unsupported("RETURNING lists are not supported in conditional rules"))
        }
        () if !create.instead => Err(unsupported("RETURNING lists are not supported in non-INSTEAD rules")),
        () if count > wanted => Err(invalid("RETURNING list has too many entries")),
        () if count < wanted => Err(invalid("RETURNING list has too few entries")),
        () => Ok(()),
    }
}
