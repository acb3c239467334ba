//! Collects the triggers of a table or view and binds their WHEN conditions.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, IndexInfo, NameResolver, RoutineInfo, TableInfo, TriggerEventSet, TriggerFiringTime,
    TriggerInfo, ViewInfo, should_fire, stored_expr,
};
use sextant_expr::Expr;
use sextant_functions::SystemTrigger;
use sextant_parser::ast;
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, TypeCatalog, sqlstate};

use super::{Binder, Scope};

/// The enabled triggers of a table or view.
#[derive(Debug)]
pub struct Triggers {
    /// Schema, name and OID of the relation.
    pub relation_identity: (String, String, u32),
    /// The number of columns, including dropped ones.
    pub column_count: usize,
    /// The positions of the columns that are not dropped.
    live: Vec<usize>,
    /// The positions of the generated columns.
    pub generated_columns: Vec<usize>,
    /// The row type that trigger functions see.
    pub row_shape: Arc<RowShape>,
    /// The triggers in firing order: exclusion constraint checks first, then the others by name.
    pub in_firing_order: Vec<BoundTrigger>,
}

/// The action that a trigger performs.
#[derive(Debug)]
pub enum TriggerAction {
    Call(Arc<RoutineInfo>),
    /// Checks the exclusion constraint whose index has the trigger's OID.
    CheckExclusion,
    /// Sets a column of the new row to an expression over that row.
    Set(usize, Expr),
    /// Skips updates that change nothing.
    SkipRedundant,
}

/// Maps the columns of OLD and NEW of a partitioned table to those of a partition, whose columns may be in another order.
fn old_and_new_in_partition(ancestor: &TableInfo, partition: &TableInfo) -> Vec<Expr> {
    let columns = |offset: usize| {
        ancestor.columns.iter().map(move |column| {
            let position = partition.column_position(&column.name).filter(|_| !column.dropped);
            position.map_or(Expr::Const(Datum::Null), |n| Expr::Column(offset + n))
        })
    };
    columns(0).chain(columns(partition.columns.len())).collect()
}

/// Builds the internal trigger that checks an exclusion constraint.
fn exclusion_trigger(table: &TableInfo, index: &IndexInfo) -> BoundTrigger {
    let info = TriggerInfo {
        oid: index.oid,
        name: index.name.clone(),
        relation: table.oid,
        routine: 0,
        time: TriggerFiringTime::After,
        each_row: true,
        events: TriggerEventSet(TriggerEventSet::INSERT.0 | TriggerEventSet::UPDATE.0),
        columns: Vec::new(),
        args: Vec::new(),
        condition: None,
        old_table: None,
        new_table: None,
        constraint: Some((index.timing.is_deferrable(), index.timing.is_deferred())),
        state: "A".to_owned(),
    };
    BoundTrigger {
        info: Arc::new(info),
        action: TriggerAction::CheckExclusion,
        condition: None,
        update_of_columns: Vec::new(),
    }
}

pub(super) fn function_of(info: &TriggerInfo, view: &CatalogSnapshot) -> SqlResult<Arc<RoutineInfo>> {
    let missing = || SqlError::corrupt(format!("trigger \"{}\" has no function", info.name));
    view.routine(info.routine).cloned().ok_or_else(missing)
}

/// A trigger with its action and WHEN condition bound.
#[derive(Debug)]
pub struct BoundTrigger {
    pub info: Arc<TriggerInfo>,
    pub action: TriggerAction,
    /// The WHEN condition, over the old row followed by the new row.
    pub condition: Option<Expr>,
    /// The columns listed in UPDATE OF, as positions in the table.
    pub update_of_columns: Vec<usize>,
}

impl Triggers {
    /// Returns the row-level or statement-level triggers that fire at `time` for `event`. `set` lists the columns that an UPDATE
    /// assigns.
    pub fn matching_triggers<'t>(
        &'t self,
        time: TriggerFiringTime,
        each_row: bool,
        event: TriggerEventSet,
        set: Option<&'t [usize]>,
    ) -> impl Iterator<Item = &'t BoundTrigger> {
        self.in_firing_order.iter().filter(move |one| {
            let is_meant = one.update_of_columns.is_empty()
                || event != TriggerEventSet::UPDATE
                || set.is_none_or(|set| one.update_of_columns.iter().any(|n| set.contains(n)));
            one.info.time == time
                && one.info.each_row == each_row
                && one.info.events.contains(event)
                && is_meant
        })
    }

    /// Whether any trigger uses transition tables.
    pub fn uses_transition_tables(&self) -> bool {
        self.in_firing_order.iter().any(|one| one.info.old_table.is_some() || one.info.new_table.is_some())
    }

    /// Whether any trigger is a row-level trigger.
    pub fn has_row_triggers(&self) -> bool {
        self.in_firing_order.iter().any(|one| one.info.each_row)
    }

    /// Returns a row without its dropped columns, as trigger functions see it.
    pub fn without_dropped_columns(&self, row: &[Datum]) -> Vec<Datum> {
        self.live.iter().map(|n| row[*n].clone()).collect()
    }

    /// Converts a row returned by a trigger function to the table's layout, with NULL in dropped columns.
    pub fn with_dropped_columns(&self, shown: Vec<Datum>) -> Vec<Datum> {
        if shown.len() == self.column_count && self.live.len() == self.column_count {
            return shown;
        }
        let mut row = vec![Datum::Null; self.column_count];
        self.live.iter().zip(shown).for_each(|(n, value)| row[*n] = value);
        row
    }
}

impl Binder<'_> {
    /// Whether a trigger, rule or foreign key with this enabled state fires. Calling this makes the plan depend on
    /// `session_replication_role`.
    pub fn should_fire(&self, state: &str) -> bool {
        should_fire(state, *self.is_replica.get_or_init(|| self.ctx.has_replica_replication_role()))
    }

    pub(crate) fn should_fire_rule(&self, rule: &sextant_catalog::RuleInfo) -> bool {
        self.should_fire(&rule.state) && !self.ctx.applies_remote_change()
    }

    /// Collects the enabled triggers of a table, including the row-level triggers of its partitioned ancestors.
    pub fn bind_triggers(&mut self, table: &Arc<TableInfo>) -> SqlResult<Option<Arc<Triggers>>> {
        let is_checked =
            |index: &IndexInfo| !(index.timing.is_deferrable() && self.ctx.applies_remote_change());
        let exclusions = table.indexes.iter().filter(|index| index.exclusion.is_some() && is_checked(index));
        let mut asking: Vec<BoundTrigger> = exclusions.map(|index| exclusion_trigger(table, index)).collect();
        if !self.catalog_snapshot.has_triggers() && asking.is_empty() {
            return Ok(None);
        }
        let view = self.catalog_snapshot.clone();
        let (mut all, mut of, mut is_own) = (Vec::new(), Some(table.clone()), true);
        while let Some(from) = of {
            for info in view.triggers_on(from.oid) {
                if !self.should_fire(view.trigger_state(info, table.oid)) {
                    continue;
                }
                if !is_own && !info.each_row || is_own && table.partitioning.is_some() && info.each_row {
                    continue;
                }
                let action = match SystemTrigger::of_oid(info.routine) {
                    Some(of) => self.system_trigger(of, info, table)?,
                    None => TriggerAction::Call(function_of(info, &view)?),
                };
                let named = |n: &usize| table.column_position(&from.columns.get(*n)?.name);
                let condition = match &info.condition {
                    Some(text) => {
                        let mut bound = self.stored_trigger_condition(from.oid, text)?;
                        if !is_own {
                            bound.substitute_columns(&old_and_new_in_partition(&from, table));
                        }
                        Some(bound)
                    }
                    None => None,
                };
                let columns = info.columns.iter().filter_map(named).collect();
                all.push(BoundTrigger { info: info.clone(), action, condition, update_of_columns: columns });
            }
            of = from.partition_of.as_ref().and_then(|of| view.table(of.parent)).cloned();
            is_own = false;
        }
        self.watch_generation_inputs(table, &mut all)?;
        self.observes_modifying_ctes |= all.iter().any(|one| one.info.time == TriggerFiringTime::Before);
        all.sort_by(|a, b| a.info.name.cmp(&b.info.name));
        // Exclusion checks come first, so that no user trigger sees a row that violates them.
        asking.append(&mut all);
        if asking.is_empty() {
            return Ok(None);
        }
        Ok(Some(Arc::new(Triggers {
            relation_identity: (table.schema.clone(), table.name.clone(), table.oid),
            column_count: table.columns.len(),
            live: table.live_columns().map(|(n, _)| n).collect(),
            generated_columns: table
                .live_columns()
                .filter(|(_, column)| column.generated)
                .map(|(n, _)| n)
                .collect(),
            row_shape: Arc::new(sextant_catalog::row_shape(table)),
            in_firing_order: asking,
        })))
    }

    fn stored_trigger_condition(&mut self, relation: u32, text: &str) -> SqlResult<Expr> {
        let tree = stored_expr::parse_stored_expression(text)?;
        self.bind_stored(|binder| binder.bind_trigger_condition(relation, &tree))
    }

    /// Makes a trigger for UPDATE OF a generated column fire when one of its inputs is assigned. As in PostgreSQL, it fires for
    /// every update if a BEFORE ROW trigger could change the inputs.
    fn watch_generation_inputs(&mut self, table: &TableInfo, all: &mut [BoundTrigger]) -> SqlResult<()> {
        if !all.iter().flat_map(|one| &one.update_of_columns).any(|n| table.columns[*n].generated) {
            return Ok(());
        }
        // Also search the catalog, because `in_firing_order` omits the row triggers of a partitioned table.
        let may_change =
            all.iter().map(|one| &one.info).chain(self.catalog_snapshot.triggers_on(table.oid).iter()).any(
                |info| {
                    info.each_row
                        && info.time == TriggerFiringTime::Before
                        && info.events.contains(TriggerEventSet::UPDATE)
                },
            );
        for (n, column) in table.live_columns().filter(|(_, column)| column.generated) {
            let value =
                self.without_recording_calls(|binder| binder.bind_stored_generation_expr(table, column))?;
            for one in all.iter_mut().filter(|one| one.update_of_columns.contains(&n)) {
                match may_change {
                    true => one.update_of_columns.clear(),
                    false => value.collect_columns(&mut one.update_of_columns),
                }
            }
        }
        Ok(())
    }

    /// Collects the enabled triggers of a view, if it has an INSTEAD OF trigger for `event`.
    pub(crate) fn triggers_of_view(
        &mut self,
        of: &ViewInfo,
        event: TriggerEventSet,
    ) -> SqlResult<Option<Arc<Triggers>>> {
        if self.instead_of_trigger(of.oid, event).is_none() {
            return Ok(None);
        }
        let view = self.catalog_snapshot.clone();
        let mut all = Vec::new();
        for info in view.triggers_on(of.oid) {
            if !self.should_fire(&info.state) {
                continue;
            }
            let action = TriggerAction::Call(function_of(info, &view)?);
            let condition = info
                .condition
                .as_deref()
                .map(|text| self.stored_trigger_condition(of.oid, text))
                .transpose()?;
            all.push(BoundTrigger {
                info: info.clone(),
                action,
                condition,
                update_of_columns: info.columns.clone(),
            });
        }
        self.view_triggers(of, all).map(Some)
    }

    /// Combines the triggers of a view with its row type.
    pub(super) fn view_triggers(&self, of: &ViewInfo, all: Vec<BoundTrigger>) -> SqlResult<Arc<Triggers>> {
        let shape = self.name_resolver().row_shape(of.oid + ROW_TYPE_OID_OFFSET);
        let shape = shape.ok_or_else(|| SqlError::internal("could not find the row type of a view"))?;
        Ok(Arc::new(Triggers {
            relation_identity: (of.schema.clone(), of.name.clone(), of.oid),
            column_count: of.columns.len(),
            live: (0..of.columns.len()).collect(),
            generated_columns: Vec::new(),
            row_shape: shape,
            in_firing_order: all,
        }))
    }

    /// Returns the scope of the WHEN condition of a trigger on `relation`.
    pub(crate) fn trigger_scope(&self, relation: u32) -> Scope {
        let columns = self.columns_of_rows(relation).unwrap_or_default();
        Scope::of_columns(columns, "old", relation).beside(Scope::of_columns(columns, "new", relation))
    }

    /// Binds a trigger's WHEN condition over OLD and NEW.
    pub fn bind_trigger_condition(&mut self, relation: u32, condition: &ast::Expr) -> SqlResult<Expr> {
        let subqueries = self.subqueries.len();
        let mut scope = self.trigger_scope(relation);
        if let Some(table) = self.catalog_snapshot.table(relation).cloned() {
            self.add_virtual_values(&mut scope, &table)?;
        }
        // Reject `tableoid` on a partitioned table, because OLD and NEW do not identify their partition.
        let mut names_table = false;
        if self.catalog_snapshot.is_partitioned(relation) {
            sextant_parser::walk_expression(&mut condition.clone(), &mut |node| {
                if let sextant_parser::Node::Expr(ast::Expr { kind: ast::ExprKind::Column(names), .. }) = node
                {
                    names_table |= names.last().is_some_and(|name| name == "tableoid");
                }
            });
        }
        if names_table {
            return Err(SqlError::unsupported(
                "tableoid in the WHEN condition of a trigger on a partitioned table",
            ));
        }
        let typed = self.expr(condition, &scope)?;
        let condition = self.condition(typed, "WHEN")?;
        if self.subqueries.len() > subqueries || condition.has_subquery() {
            let message = "cannot use subquery in trigger WHEN condition";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Ok(condition)
    }

    /// Resolves the function of a new trigger, and checks that it returns `trigger`.
    pub fn resolve_trigger_function(&self, name: &ast::ObjectName) -> SqlResult<Arc<RoutineInfo>> {
        self.check_schema_of_routine(name)?;
        let found = self.routines_by_name(name).into_iter().find(|routine| routine.inputs().count() == 0);
        let shown = sextant_catalog::identifiers::display_name(name);
        let routine = found.ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {shown}() does not exist"))
        })?;
        if !routine.is_trigger_function() {
            let message = format!("function {shown} must return type trigger");
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        Ok(routine)
    }

    /// Resolves the function of a new event trigger, and checks that it returns `event_trigger`.
    pub fn resolve_event_trigger_function(&self, name: &ast::ObjectName) -> SqlResult<Arc<RoutineInfo>> {
        self.check_schema_of_routine(name)?;
        let found = self.routines_by_name(name).into_iter().find(|routine| routine.inputs().count() == 0);
        let shown = sextant_catalog::identifiers::display_name(name);
        let routine = found.ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_FUNCTION, format!("function {shown}() does not exist"))
        })?;
        if !routine.is_event_trigger_function() {
            let message = format!("function {shown} must return type event_trigger");
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        Ok(routine)
    }

    /// Returns a resolver for catalog object names that uses the session's search path.
    pub fn name_resolver(&self) -> NameResolver<'_> {
        NameResolver::new(Some(&self.catalog_snapshot), &self.ctx.session().search_path)
    }
}
