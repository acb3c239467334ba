//! Finds the rules and INSTEAD OF triggers below an automatically updatable view, and binds the rows that a write to the view
//! passes to them.

use std::sync::Arc;

use sextant_catalog::{
    FIRST_USER_OID, PrivilegeSet, Relation, TriggerEventSet, TriggerFiringTime, ViewInfo, stored_expr,
};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_values::{SqlError, SqlResult};

use super::locking::Locks;
use super::row_filter::RowFilter;
use super::view::{DmlKind, single_relation_query};
use super::view_stack::ViewStack;
use super::{Binder, Scope, ScopeColumn, undefined_table};

/// The alias under which a rewritten statement reads the relation below its target view. The columns are named by their numbers.
/// The rewriter asks for them by giving the view a single column alias: this text, followed by the relation's OID.
pub(crate) const RULE_BASE_ALIAS: &str = "*BASE*";

impl From<TriggerEventSet> for DmlKind {
    fn from(event: TriggerEventSet) -> DmlKind {
        match event {
            TriggerEventSet::INSERT => DmlKind::Insert,
            TriggerEventSet::UPDATE => DmlKind::Update,
            _ => DmlKind::Delete,
        }
    }
}

impl Binder<'_> {
    /// Returns the relations that a write to `named` reaches, beginning with itself. The last one is a table, a view that is not
    /// updatable, or a view with an INSTEAD OF trigger or an unconditional INSTEAD rule.
    pub(crate) fn relations_written(
        &mut self,
        named: Relation,
        event: TriggerEventSet,
    ) -> SqlResult<Vec<Relation>> {
        let mut rules =
            self.catalog_snapshot.rules_on(named.oid()).iter().filter_map(|routine| routine.rule());
        let is_replaced = self.instead_of_trigger(named.oid(), event).is_some()
            || rules.any(|rule| {
                rule.event == event && rule.instead && rule.condition.is_none() && self.should_fire_rule(rule)
            });
        let mut path = Vec::new();
        if let Relation::View(view) = &named
            && view.oid >= FIRST_USER_OID
            && !is_replaced
            && let Ok((_, below, _)) = single_relation_query(view.definition.query()?)
        {
            path = self.inside_view(view, |binder| match binder.find_relation(&below.name)? {
                Some(below) => binder.relations_written(below, event),
                None => Ok(Vec::new()),
            })?;
        }
        path.insert(0, named);
        Ok(path)
    }

    /// Fails with 0A000 if a write in WITH, which is bound to the table below `name`, would skip an INSTEAD OF trigger. Other
    /// statements that reach such a trigger are bound in `instead_of`.
    pub(super) fn reject_bypass(&mut self, name: &ast::ObjectName, event: TriggerEventSet) -> SqlResult<()> {
        if self.is_stored_action || !self.catalog_snapshot.has_triggers() {
            return Ok(());
        }
        let Some(named @ Relation::View(_)) = self.find_relation(name)? else { return Ok(()) };
        let Some(last) = self.relations_written(named, event)?.pop() else { return Ok(()) };
        let Some(trigger) = self.instead_of_trigger(last.oid(), event) else { return Ok(()) };
        let command = event.name();
        Err(SqlError::unsupported(format!("{command} in WITH on view \"{}\" with {trigger}", last.name().1))
            .hint(format!("Run the {command} as a separate statement.")))
    }

    /// Resolves a view down to the relation `base`, whose rules the rewriter applies. Records the privileges that the write needs on
    /// the way, where `assigned` returns the view's columns that it sets.
    pub(crate) fn unfold_for_rules(
        &mut self,
        view: &Arc<ViewInfo>,
        (event, base): (TriggerEventSet, u32),
        assigned: impl FnOnce(&Self, &ViewStack) -> SqlResult<Vec<usize>>,
    ) -> SqlResult<ViewStack> {
        let (verb, subqueries) = (DmlKind::from(event), self.subqueries.len());
        let (stack, way) = self.unfold_target(view, (verb, verb.needs()), Some(base))?;
        // None of the expressions is evaluated.
        self.subqueries.truncate(subqueries);
        assigned(self, &stack)?.into_iter().for_each(|column| self.use_written(&way, column, verb.needs()));
        Ok(stack)
    }

    /// Binds the rows of the base relation that a stack of views shows.
    pub(super) fn base_rows(&mut self, stack: &ViewStack) -> SqlResult<Rel> {
        if stack.uses_system_columns() {
            return Err(SqlError::unsupported(
                "a write through a view with system columns to a table with rules",
            ));
        }
        let name = stored_expr::relation_name_by_oid(stack.base.oid(), stack.base.name().1);
        let relation = ast::RelationName { name, only: stack.only };
        let item = ast::FromItem::Table { relation, alias: None, sample: None };
        let (rows, _) =
            self.with_privileges_of(stack.whose, |binder| binder.from(&[item], &Locks::none()))?;
        let mut rows =
            Rel::Project(Box::new(rows), (0..stack.base.columns().len()).map(Expr::Column).collect());
        let mut filter = RowFilter::default();
        stack.add_conditions(&mut filter);
        if filter.hides_rows() {
            rows.mark_hidden_rows();
        }
        Ok(filter.above_query(rows))
    }

    /// Binds a view in FROM together with the columns of a relation below it, if the rewriter has asked for them with
    /// [`RULE_BASE_ALIAS`].
    pub(super) fn view_with_base(
        &mut self,
        name: &ast::ObjectName,
        alias: Option<&ast::Alias>,
    ) -> SqlResult<Option<(Rel, Scope)>> {
        let Some(alias) = alias.filter(|_| self.within.is_empty()) else { return Ok(None) };
        let mark = alias.columns.first().and_then(|mark| mark.strip_prefix(RULE_BASE_ALIAS)?.parse().ok());
        let Some(base) = mark else { return Ok(None) };
        // Every statement is bound as it was written before it is rewritten, so users cannot forge a mark.
        if !self.has_rule_text {
            return Err(SqlError::syntax(format!("alias \"{}\" is reserved", alias.columns[0])));
        }
        self.with_names_for(name, |binder| {
            let Some(Relation::View(view)) = binder.find_relation(name)? else {
                return Err(undefined_table(name));
            };
            let (stack, way) =
                binder.unfold_target(&view, (DmlKind::Delete, PrivilegeSet::NONE), Some(base))?;
            let (rows, mut scope) =
                (binder.base_rows(&stack)?, binder.target_scope(&view, &alias.name, &way));
            let below = Scope::of_columns(stack.base.columns(), RULE_BASE_ALIAS, 0).columns;
            let exprs = stack.exprs.into_iter().chain((0..below.len()).map(Expr::Column)).collect();
            scope.columns.extend(below.into_iter().zip(1..).map(|(column, number): (_, usize)| {
                ScopeColumn { name: number.to_string(), attnum: 0, is_qualified_only: true, ..column }
            }));
            Ok(Some((Rel::Project(Box::new(rows), exprs), scope)))
        })
    }

    /// Describes the first rule of a relation that fires for `event`.
    pub(super) fn firing_rule(&self, relation: u32, event: TriggerEventSet) -> Option<String> {
        let found = self.catalog_snapshot.rules_on(relation).iter().find(|routine| {
            routine.rule().is_some_and(|rule| rule.event == event && self.should_fire_rule(rule))
        })?;
        Some(format!("rule \"{}\"", found.rule_name()))
    }

    /// Describes the first INSTEAD OF trigger of a relation for `event`. It replaces the write even if it does not fire.
    pub(super) fn instead_of_trigger(&self, relation: u32, event: TriggerEventSet) -> Option<String> {
        let found =
            self.catalog_snapshot.triggers_on(relation).iter().find(|trigger| {
                trigger.time == TriggerFiringTime::Instead && trigger.events.contains(event)
            })?;
        Some(format!("INSTEAD OF trigger \"{}\"", found.name))
    }
}
