//! Rejects a write through an updatable view that would skip a rule or an INSTEAD OF trigger.
//!
//! Such a write is bound directly to the base table, so the rules and INSTEAD OF triggers on the way cannot fire.

use std::sync::Arc;

use sextant_catalog::{FIRST_USER_OID, Relation, TriggerEventSet, TriggerFiringTime, ViewInfo};
use sextant_parser::ast;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Binder;
use super::view::single_relation_query;

impl Binder<'_> {
    /// Fails with 0A000 if `name` is a view and writing to its base table would skip a rule or an INSTEAD OF trigger.
    /// `has_on_conflict` is whether the statement is an INSERT with ON CONFLICT.
    pub(super) fn reject_bypass(
        &mut self,
        name: &ast::ObjectName,
        event: TriggerEventSet,
        has_on_conflict: bool,
    ) -> SqlResult<()> {
        if self.is_stored_action
            || !(self.catalog_snapshot.has_rules() || self.catalog_snapshot.has_triggers())
        {
            return Ok(());
        }
        let Some(Relation::View(view)) = self.find_relation(name)? else { return Ok(()) };
        let command = event.name();
        // Outside WITH, a statement on a view with its own trigger is bound in `instead_of` and does not get here.
        if let Some(trigger) = self.firing_instead_of_trigger(view.oid, event) {
            let what = format!("{command} in WITH on view \"{}\" with {trigger}", view.name);
            return Err(
                SqlError::unsupported(what).hint(format!("Run the {command} as a separate statement."))
            );
        }
        let Some((skipped, below)) = self.first_bypassed(&view, event, has_on_conflict)? else {
            return Ok(());
        };
        let upper = &view.name;
        let message = format!("{command} through view \"{upper}\" would skip {skipped} on \"{below}\"");
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
            .detail("Rules and INSTEAD OF triggers below an automatically updatable view are not supported.")
            .hint(format!(
                "Write to \"{below}\" directly, or create an INSTEAD OF {command} trigger on \"{upper}\"."
            )))
    }

    /// Finds the first rule or INSTEAD OF trigger below a view that applies. Returns its description and its relation's name.
    fn first_bypassed(
        &mut self,
        view: &Arc<ViewInfo>,
        event: TriggerEventSet,
        has_on_conflict: bool,
    ) -> SqlResult<Option<(String, String)>> {
        // Raise no error here: `unfold` raises the error for a view that is not updatable.
        if view.oid < FIRST_USER_OID {
            return Ok(None);
        }
        let query = view.definition.query()?;
        let Ok((_, relation, _)) = single_relation_query(query) else { return Ok(None) };
        self.inside_view(view, |binder| {
            let Some(below) = binder.find_relation(&relation.name)? else { return Ok(None) };
            let oid = below.oid();
            let mut skipped =
                binder.firing_rule(oid, event).or_else(|| binder.firing_instead_of_trigger(oid, event));
            // ON CONFLICT is not allowed on a table with UPDATE rules.
            if skipped.is_none() && has_on_conflict && matches!(below, Relation::Table(_)) {
                skipped = binder.firing_rule(oid, TriggerEventSet::UPDATE);
            }
            match (skipped, &below) {
                (Some(skipped), _) => Ok(Some((skipped, below.name().1.to_owned()))),
                (None, Relation::View(inner)) => binder.first_bypassed(inner, event, has_on_conflict),
                (None, _) => Ok(None),
            }
        })
    }

    /// Describes the first rule of a relation that fires for `event`.
    pub(super) fn firing_rule(&self, relation: u32, event: TriggerEventSet) -> Option<String> {
        let found = self.catalog_snapshot.rules_on(relation).iter().find(|routine| {
            routine.rule().is_some_and(|rule| rule.event == event && self.should_fire_rule(rule))
        })?;
        Some(format!("rule \"{}\"", found.rule_name()))
    }

    /// Describes the first INSTEAD OF trigger of a relation that fires for `event`.
    fn firing_instead_of_trigger(&self, relation: u32, event: TriggerEventSet) -> Option<String> {
        let found = self.catalog_snapshot.triggers_on(relation).iter().find(|trigger| {
            trigger.time == TriggerFiringTime::Instead
                && trigger.events.contains(event)
                && self.should_fire(&trigger.state)
        })?;
        Some(format!("INSTEAD OF trigger \"{}\"", found.name))
    }
}
