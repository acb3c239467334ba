//! Applies an edit to the text of all stored definitions: the renaming of an enum label, or the binding of definitions that release
//! 0.2.0 stored with unresolved names.

use std::sync::Arc;

use sextant_catalog::{
    CacheSlot, CatalogSnapshot, FIRST_USER_OID, IndexExpr, KeySource, NameResolver, PolicyInfo, Relation,
    RoutineBody, RoutineInfo, TableInfo, TriggerInfo, TypeInfo, TypeKind, ViewInfo,
};
use sextant_query::bind::{DefinitionEdit, Redefinition, Scope, Variables, rule_variables};
use sextant_query::{OpenDatabase, SessionContext};
use sextant_tables::txn::{Isolation, TableLock};
use sextant_values::{SqlResult, SqlType};

use super::Ddl;
use crate::routines::apply_routine_search_path;

/// A definition whose text has been edited.
enum Rewritten {
    Table(Box<TableInfo>),
    View(ViewInfo),
    Trigger(TriggerInfo),
    Policy(PolicyInfo),
    Domain(TypeInfo),
    Routine(Box<RoutineInfo>),
}

/// Binds the definitions that release 0.2.0 stored with unresolved names, in one transaction. It runs whenever a writer opens the
/// database, so it also completes after a crash, and covers what an older writer added during a rolling upgrade.
pub(crate) async fn bind_old_definitions(db: &Arc<OpenDatabase>) -> SqlResult<()> {
    let (ctx, before) = (SessionContext::new("", ""), db.catalog.view(None));
    let edit = Redefinition { db, ctx: ctx.clone(), before: before.clone(), edit: DefinitionEdit::BindNames };
    if before.routines().next().is_none() {
        return Ok(());
    }
    let all = rewritten(&edit, &before)?;
    if all.is_empty() {
        return Ok(());
    }
    let (count, mut notices) = (all.len(), Vec::new());
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    Ddl::new(db, &ctx, &mut txn, &mut notices).store_all(all).await?;
    txn.commit().await?;
    tracing::info!(count, "bound the definitions of release 0.2.0");
    Ok(())
}

impl Ddl<'_> {
    /// Replaces the type `old` with `new`, and applies `edit` to the definitions that it concerns.
    pub(super) async fn alter_type_and_definitions(
        &mut self,
        old: &TypeInfo,
        new: TypeInfo,
        edit: DefinitionEdit,
    ) -> SqlResult<()> {
        let mut edit = Redefinition { db: self.db, ctx: self.ctx.clone(), before: self.view(), edit };
        for one in rewritten(&edit, &Arc::new(edit.before.with_type(new.clone())))? {
            self.lock_oid(one.lock_target(), TableLock::AccessExclusive).await?;
        }
        // The definitions may have changed before the locks were granted.
        edit.before = self.view();
        self.db.catalog.alter_type(self.txn, old, new).await?;
        let all = rewritten(&edit, &self.view())?;
        self.store_all(all).await
    }

    async fn store_all(&mut self, all: Vec<Rewritten>) -> SqlResult<()> {
        for one in all {
            self.lock_oid(one.lock_target(), TableLock::AccessExclusive).await?;
            self.store_rewritten(one).await?;
        }
        Ok(())
    }

    async fn store_rewritten(&mut self, rewritten: Rewritten) -> SqlResult<()> {
        let (view, catalog) = (self.view(), &self.db.catalog);
        match rewritten {
            Rewritten::Table(new) => match view.table(new.oid) {
                Some(old) => catalog.alter_table(self.txn, old, *new).await.map(drop),
                None => Ok(()),
            },
            Rewritten::View(new) => catalog.alter_view(self.txn, new).await,
            Rewritten::Trigger(new) => {
                let oid = new.oid;
                catalog.put_trigger(self.txn, new, Some(oid)).await.map(drop)
            }
            Rewritten::Policy(new) => catalog.put_policy(self.txn, new).await,
            Rewritten::Domain(new) => match view.type_info(new.oid) {
                Some(old) => catalog.alter_type(self.txn, old, new).await,
                None => Ok(()),
            },
            Rewritten::Routine(new) => catalog.alter_routine(self.txn, *new).await,
        }
    }
}

impl Rewritten {
    /// Returns the OID of the object whose lock protects the definition.
    fn lock_target(&self) -> u32 {
        match self {
            Rewritten::Table(table) => table.oid,
            Rewritten::View(view) => view.oid,
            Rewritten::Trigger(trigger) => trigger.relation,
            Rewritten::Policy(policy) => policy.table,
            Rewritten::Domain(domain) => domain.oid,
            Rewritten::Routine(routine) => routine.rule().map_or(routine.oid, |rule| rule.relation),
        }
    }
}

/// Returns the definitions that the edit changes. `after` is the catalog that the new text must be valid in.
fn rewritten(edit: &Redefinition<'_>, after: &Arc<CatalogSnapshot>) -> SqlResult<Vec<Rewritten>> {
    let before = &edit.before;
    let mut all = Vec::new();
    for relation in before.relations().filter(|relation| relation.oid() >= FIRST_USER_OID) {
        match (relation, after.table(relation.oid())) {
            (Relation::Table(old), Some(new)) => {
                all.extend(in_table(edit, old, new, after)?.map(Rewritten::Table))
            }
            (Relation::View(view), _) => all.extend(in_view(edit, view).map(Rewritten::View)),
            _ => {}
        }
    }
    all.extend(before.triggers().filter_map(|trigger| in_trigger(edit, trigger)).map(Rewritten::Trigger));
    all.extend(before.policies().filter_map(|policy| in_policy(edit, policy)).map(Rewritten::Policy));
    all.extend(before.types().filter_map(|info| in_domain(edit, info)).map(Rewritten::Domain));
    all.extend(before.routines().filter_map(|routine| in_routine(edit, routine)).map(Rewritten::Routine));
    all.sort_by_key(Rewritten::lock_target);
    Ok(all)
}

/// Replaces `place` if there is a new value, and returns whether there was.
fn replace<T>(place: &mut T, new: Option<T>) -> bool {
    new.map(|new| *place = new).is_some()
}

fn in_table(
    edit: &Redefinition<'_>,
    old: &TableInfo,
    new: &TableInfo,
    after: &Arc<CatalogSnapshot>,
) -> SqlResult<Option<Box<TableInfo>>> {
    // Keys are bound without a session when the catalog is loaded, so the table's schema does not apply to them.
    let in_key = |text: &str| {
        edit.in_expression(text, |binder, expr| {
            binder.row_expression(expr, &Scope::for_table(old, &old.name))
        })
    };
    let edit = &edit.in_schema(old.namespace);
    let (mut table, mut is_changed) = (new.clone(), false);
    for (n, column) in old.live_columns() {
        let Some(text) = &column.default else { continue };
        let text = edit.in_expression(text, |binder, expr| match column.generated {
            true => binder.bind_generation_expr(old, column, expr, false),
            false => binder.bind_new_default(column, expr),
        });
        is_changed |= replace(&mut table.columns[n].default, text.map(Some));
    }
    for check in &mut table.checks {
        let text =
            edit.in_expression(&check.condition, |binder, expr| binder.bind_check_condition(old, expr));
        is_changed |= replace(&mut check.condition, text);
    }
    for index in &mut table.indexes {
        if index.expression_texts().any(|text| in_key(text).is_some()) {
            *index = index.rebind(&new.name, &new.columns, after, &|text| {
                Ok(in_key(text).unwrap_or_else(|| text.to_owned()))
            })?;
            is_changed = true;
        }
    }
    for key in table.partitioning.iter_mut().flat_map(|by| &mut Arc::make_mut(by).keys) {
        if let Some(text) = key.expression().and_then(|expr| in_key(expr.text())) {
            key.source =
                KeySource::Expr(Arc::new(IndexExpr::from_text(&text, &new.name, &new.columns, after)?));
            is_changed = true;
        }
    }
    if let (Some(state), Some(view)) = (&mut table.materialized, old.as_view()) {
        is_changed |= replace(&mut state.definition, edit.in_view(&view));
    }
    Ok(is_changed.then(|| Box::new(table)))
}

fn in_view(edit: &Redefinition<'_>, old: &Arc<ViewInfo>) -> Option<ViewInfo> {
    let (edit, mut view) = (edit.in_schema(old.namespace), ViewInfo::clone(old));
    let mut is_changed = replace(&mut view.definition, edit.in_view(old));
    for column in &mut view.columns {
        let Some(text) = &column.default else { continue };
        let text = edit.in_expression(text, |binder, expr| binder.bind_new_default(column, expr));
        is_changed |= replace(&mut column.default, text.map(Some));
    }
    is_changed.then_some(view)
}

fn in_trigger(edit: &Redefinition<'_>, old: &TriggerInfo) -> Option<TriggerInfo> {
    let (relation, text) = (edit.before.relation(old.relation)?, old.condition.as_ref()?);
    let columns = relation.columns();
    let condition = edit
        .in_schema(relation.name().0)
        .in_expression(text, |binder, expr| binder.trigger_condition(columns, expr))?;
    Some(TriggerInfo { condition: Some(condition), ..old.clone() })
}

fn in_policy(edit: &Redefinition<'_>, old: &PolicyInfo) -> Option<PolicyInfo> {
    let (table, mut policy, mut is_changed) = (edit.before.table(old.table)?, old.clone(), false);
    for condition in policy.using.iter_mut().chain(&mut policy.check) {
        let new = edit.in_policy(table, condition);
        is_changed |= replace(condition, new);
    }
    is_changed.then_some(policy)
}

fn in_domain(edit: &Redefinition<'_>, info: &TypeInfo) -> Option<TypeInfo> {
    let (old, edit) = (info.domain()?, edit.in_schema(info.namespace));
    let (mut domain, mut is_changed) = ((**old).clone(), false);
    if let Some(default) = &mut domain.default {
        let text =
            edit.in_expression(default, |binder, expr| binder.check_domain_default(&info.name, old, expr));
        is_changed |= replace(default, text);
    }
    for check in &mut domain.checks {
        let text =
            edit.in_expression(&check.condition, |binder, expr| binder.bind_domain_check(old.base, expr));
        is_changed |= replace(&mut check.condition, text);
    }
    is_changed.then(|| TypeInfo { kind: TypeKind::Domain(Arc::new(domain)), ..info.clone() })
}

fn in_routine(edit: &Redefinition<'_>, old: &RoutineInfo) -> Option<Box<RoutineInfo>> {
    let mut edit = edit.in_schema(old.namespace);
    apply_routine_search_path(&mut edit.ctx, old);
    let (mut routine, mut is_changed) = (RoutineInfo { program: CacheSlot::default(), ..old.clone() }, false);
    for parameter in &mut routine.parameters {
        let (Some(default), ty) = (&mut parameter.default, parameter.of.ty) else { continue };
        let text = edit.in_expression(default, |binder, expr| binder.check_parameter_default(expr, ty));
        is_changed |= replace(default, text);
    }
    match &mut routine.body {
        RoutineBody::Statements(statements, _) => {
            let types: Vec<SqlType> = old.inputs().map(|input| input.of.ty).collect();
            let arguments = || {
                Arc::new(Variables::from_arguments(old, &types, &NameResolver::new(Some(&edit.before), &[])))
            };
            for statement in statements {
                let text = edit.in_body_statement(statement, &arguments);
                is_changed |= replace(statement, text);
            }
        }
        RoutineBody::Rule(rule) => {
            let rows = rule_variables(rule, &edit.before);
            if let Some(condition) = &mut rule.condition {
                let text = edit.in_rule_condition(condition, rows.clone());
                is_changed |= replace(condition, text);
            }
            for action in &mut rule.actions {
                let text = edit.in_rule_action(action, &rows);
                is_changed |= replace(action, text);
            }
        }
        _ => {}
    }
    is_changed.then(|| Box::new(routine))
}
