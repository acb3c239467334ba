//! Applies an edit to the text of stored definitions, so that they keep their meaning when an enum label, a
//! field or a cast changes. It also binds the definitions that release 0.2.0 stored with unresolved names.

use std::collections::BTreeSet;
use std::sync::Arc;

use sextant_catalog::{
    CacheSlot, CatalogSnapshot, DeletionPlan, DependencyKind, ExtendedStatistics, FIRST_USER_OID, IndexExpr,
    IndexInfo, KeySource, NameResolver, ObjectId, Parameter, PartitionBound, PolicyInfo, Property,
    RangeLimit, Relation, RoutineBody, RoutineInfo, TableInfo, TriggerInfo, TypeInfo, TypeKind, ViewInfo,
    system_tables,
};
use sextant_query::bind::{DefinitionEdit, DefinitionEditor, Scope, rule_variables};
use sextant_session::{OpenDatabase, SessionContext, Variables};
use sextant_tables::txn::{Isolation, TableLock};
use sextant_values::cast::Context;
use sextant_values::types::{ARRAY_TYPE_OID_OFFSET, ROW_TYPE_OID_OFFSET};
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::Ddl;
use super::types::computed_keys::refuse_computed_keys;
use crate::routines::apply_routine_search_path;

/// An edit keeps the meaning of a definition, so it excludes only other DDL. A stronger lock on a view would
/// deadlock with a query that has locked the view and waits for the altered table.
const EDIT_LOCK: TableLock = TableLock::ShareUpdateExclusive;

/// A definition whose text has been edited.
enum Rewritten {
    Table(Box<TableInfo>),
    View(ViewInfo),
    Trigger(TriggerInfo),
    Policy(PolicyInfo),
    Domain(TypeInfo),
    Routine(Box<RoutineInfo>),
    Statistics(ExtendedStatistics),
}

/// Binds the definitions that release 0.2.0 stored with unresolved names, in one transaction.
///
/// This runs whenever a writer opens the database, because a crash may have interrupted it, or an older
/// writer may have added definitions during a rolling upgrade. Once older writers can no longer open the
/// volume, it sets `Property::DefinitionsBound`, and later calls do nothing.
pub(crate) async fn bind_old_definitions(db: &Arc<OpenDatabase>) -> SqlResult<()> {
    let (ctx, before) = (SessionContext::new("", ""), db.catalog.view(None));
    let edit = DefinitionEditor::new(db, &ctx, before.clone(), DefinitionEdit::BindNames);
    let marker = (system_tables::PG_CLASS.oid, 0);
    if before.routines().next().is_none()
        || before.property(marker.0, 0, Property::DefinitionsBound).is_some()
    {
        return Ok(());
    }
    let all = rewritten(&edit, &all_definitions(&before), &before)?;
    if all.is_empty() && !before.has_object_tables() {
        return Ok(());
    }
    let (count, mut notices) = (all.len(), Vec::new());
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.set_lock_timeout(Some(crate::handle::STARTUP_LOCK_TIMEOUT));
    txn.begin_statement();
    for one in all {
        let (savepoint, oid) = (txn.set_savepoint(), one.lock_target());
        if let Err(error) = Ddl::new(db, &ctx, &mut txn, &mut notices).store_all(vec![one]).await {
            warn_unbound(oid, &error);
            txn.retry_from_savepoint(savepoint);
            txn.begin_statement();
        }
        txn.release_savepoint(savepoint);
    }
    if before.has_object_tables() {
        db.catalog.set_property(&mut txn, marker, Property::DefinitionsBound, "t").await?;
    }
    txn.commit().await?;
    if count > 0 {
        tracing::info!(
            count,
            "upgraded the SQL definitions stored by release 0.2.0: their object names are now resolved"
        );
    }
    Ok(())
}

/// Returns the OIDs of all user-defined objects that can have SQL text.
fn all_definitions(view: &CatalogSnapshot) -> BTreeSet<u32> {
    let oids = view.relations().map(Relation::oid).chain(view.types().map(|info| info.oid));
    let oids = oids.chain(view.routines().map(|one| one.oid)).chain(view.triggers().map(|one| one.oid));
    oids.chain(view.policies().map(|one| one.oid)).filter(|oid| *oid >= FIRST_USER_OID).collect()
}

/// Whether any object uses a table's row type, or its array type.
fn is_row_type_used(view: &CatalogSnapshot, table: u32) -> bool {
    let row_type = table + ROW_TYPE_OID_OFFSET;
    let mut users = [row_type, row_type + ARRAY_TYPE_OID_OFFSET]
        .into_iter()
        .flat_map(|oid| view.dependents(ObjectId::Type(oid)));
    users.any(|edge| edge.kind != DependencyKind::Internal)
}

/// Returns the OIDs of the definitions that may name the columns of a relation, or list them by position.
fn column_users(view: &CatalogSnapshot, relation: u32) -> BTreeSet<u32> {
    if is_row_type_used(view, relation) {
        view.transitive_dependent_oids(relation)
    } else {
        queries_reading(view, relation)
    }
}

/// Returns the OIDs of the views, rules, policies, triggers and function bodies that use a relation.
pub(super) fn queries_reading(view: &CatalogSnapshot, table: u32) -> BTreeSet<u32> {
    queries_using(view, ObjectId::Relation(table))
}

fn queries_using(view: &CatalogSnapshot, object: ObjectId) -> BTreeSet<u32> {
    let users = view.dependents(object).into_iter().map(|edge| edge.dependent);
    users
        .filter_map(|user| match user {
            ObjectId::Rule(_, oid)
            | ObjectId::Policy(_, oid)
            | ObjectId::Trigger(_, oid)
            | ObjectId::Routine(oid) => Some(oid),
            _ => None,
        })
        .collect()
}

fn warn_unbound(oid: u32, error: &SqlError) {
    tracing::warn!(oid, error = ?error.message, "could not upgrade an object definition stored by release 0.2.0; recreate the object with this OID");
}

impl<'a> Ddl<'a> {
    /// Replaces the type `old` with `new`, and applies `edit` to the stored definitions that use the type.
    pub(super) async fn alter_type_and_definitions(
        &mut self,
        old: &TypeInfo,
        new: TypeInfo,
        edit: DefinitionEdit,
    ) -> SqlResult<()> {
        let users = |view: &CatalogSnapshot| view.transitive_dependent_oids(old.oid);
        let after = Arc::new(self.view().with_type(new.clone()));
        let mut edit = DefinitionEditor::new(self.db, self.ctx, self.view(), edit);
        edit.keeps_attribute_numbers = !new.dropped_slots().is_empty();
        let edit = self.lock_edited(edit, &users, &after).await?;
        self.db.catalog.alter_type(self.txn, old, new).await?;
        let all = rewritten(&edit, &users(&edit.catalog_before_edit), &self.view())?;
        self.store_all(all).await
    }

    /// Locks each definition in `users` whose text `edit` would change. Returns the edit with a catalog
    /// snapshot taken after locking.
    async fn lock_edited(
        &mut self,
        mut edit: DefinitionEditor<'a>,
        users: &(dyn Fn(&CatalogSnapshot) -> BTreeSet<u32> + Sync),
        after: &Arc<CatalogSnapshot>,
    ) -> SqlResult<DefinitionEditor<'a>> {
        for one in rewritten(&edit, &users(&edit.catalog_before_edit), after)? {
            self.lock_oid(one.lock_target(), EDIT_LOCK).await?;
        }
        edit.catalog_before_edit = self.view();
        Ok(edit)
    }

    /// Adapts the definitions that use a table or view, after columns were added or dropped. `before` is the catalog from before that
    /// change.
    pub(super) async fn move_row_fields(
        &mut self,
        before: Arc<CatalogSnapshot>,
        relation: u32,
    ) -> SqlResult<()> {
        let (after, row_type) = (self.view(), relation + ROW_TYPE_OID_OFFSET);
        let (Some(old), Some(new)) = (before.relation(relation), after.relation(relation)) else {
            return Ok(());
        };
        let live =
            |of: &Relation| (0..of.columns().len()).filter(|n| !of.columns()[*n].dropped).collect::<Vec<_>>();
        let (old_fields, mut users) = (live(old), column_users(&after, relation));
        if let Relation::View(_) = new {
            // Skip the view itself: its query has just been replaced.
            users.remove(&relation);
        }
        refuse_computed_keys(&before, relation, old.name().1, &users)?;
        let sources = live(new).iter().map(|n| old_fields.iter().position(|was| was == n)).collect();
        let new_columns =
            new.columns().iter().skip(old.columns().len()).map(|column| column.name.clone()).collect();
        let edit = DefinitionEditor::new(
            self.db,
            self.ctx,
            before,
            DefinitionEdit::MoveFields { row_type, sources, new_columns },
        );
        self.store_all(rewritten(&edit, &users, &after)?).await
    }

    /// Renames a column of a table or view in the other definitions that name it, before the column itself is renamed.
    pub(super) async fn rename_row_field(&mut self, relation: u32, from: &str, to: &str) -> SqlResult<()> {
        let before = self.view();

        let (row_type, old_name, new_name) = (relation + ROW_TYPE_OID_OFFSET, from.to_owned(), to.to_owned());
        let edit = DefinitionEdit::RenameField { row_type, old_name, new_name };
        let edit = DefinitionEditor::new(self.db, self.ctx, before, edit);
        let mut users = column_users(&edit.catalog_before_edit, relation);
        // Skip the relation itself: its own expressions are checked when the column is renamed.
        users.remove(&relation);
        self.store_all(rewritten(&edit, &users, &edit.catalog_before_edit)?).await
    }

    /// Replaces a constraint's name in the ON CONFLICT ON CONSTRAINT clauses of rules and function bodies.
    /// Call this before renaming the constraint's index.
    pub(super) async fn rename_arbiter(&mut self, index: &IndexInfo, to: &str) -> SqlResult<()> {
        let edit = DefinitionEdit::RenameArbiter { index: index.oid, new_name: to.to_owned() };
        let edit = DefinitionEditor::new(self.db, self.ctx, self.view(), edit);
        let users = queries_using(&edit.catalog_before_edit, ObjectId::Constraint(index.table, index.oid));
        self.store_all(rewritten(&edit, &users, &edit.catalog_before_edit)?).await
    }

    /// Rewrites stored definitions so that their type conversions keep their meaning when `casts` are created
    /// or dropped. Each cast is a source type OID, a target type OID and a context. The definitions in
    /// `dropped` are skipped.
    pub(super) async fn pin_casts(
        &mut self,
        casts: Vec<(u32, u32, Context)>,
        dropped: &BTreeSet<u32>,
    ) -> SqlResult<()> {
        let users = |view: &CatalogSnapshot| {
            // A cast between two built-in types may occur in any definition, so all must be searched.
            let of_cast = |(from, to, _): &(u32, u32, Context)| match ObjectId::Type(*from.max(to)).base_oid()
            {
                oid if oid >= FIRST_USER_OID => view.transitive_dependent_oids(oid),
                _ => all_definitions(view),
            };
            casts.iter().flat_map(of_cast).filter(|oid| !dropped.contains(oid)).collect()
        };
        let view = self.view();
        let edit =
            DefinitionEditor::new(self.db, self.ctx, view.clone(), DefinitionEdit::PinCasts(casts.clone()));
        let edit = self.lock_edited(edit, &users, &view).await?;
        self.store_all(rewritten(&edit, &users(&edit.catalog_before_edit), &edit.catalog_before_edit)?)
            .await?;
        self.txn.begin_statement();
        Ok(())
    }

    /// Rewrites the definitions that use a cast in `deletion` to call the cast's function directly, so that
    /// they depend on that function. Returns whether the deletion has any such cast.
    pub(super) async fn pin_dropped_casts(&mut self, deletion: &DeletionPlan) -> SqlResult<bool> {
        let view = self.view();
        // Skip a cast whose source or target type is dropped too, because its users are dropped with the
        // type.
        let remains = |side: &Parameter| !deletion.contains(ObjectId::Type(view.type_oid(side.of.ty)));
        let cast = |object| {
            let ObjectId::Cast(oid) = object else { return None };
            let routine = view.routine(oid).filter(|cast| !view.is_ignored_cast(cast))?;
            let [from, to] = &routine.parameters[..] else { return None };
            (remains(from) && remains(to)).then_some((
                from.of.ty.oid,
                to.of.ty.oid,
                routine.cast()?.coercion_context(),
            ))
        };
        let casts: Vec<_> = deletion.objects().filter_map(cast).collect();
        if casts.is_empty() {
            return Ok(false);
        }
        let is_whole = |object: &ObjectId| !matches!(object, ObjectId::Column(..) | ObjectId::Default(..));
        let dropped = deletion.objects().filter(is_whole).map(|object| object.object_key().1).collect();
        self.pin_casts(casts, &dropped).await.map(|()| true)
    }

    async fn store_all(&mut self, all: Vec<Rewritten>) -> SqlResult<()> {
        for one in all {
            self.lock_oid(one.lock_target(), EDIT_LOCK).await?;
            self.store_rewritten(one).await?;
        }
        Ok(())
    }

    async fn store_rewritten(&mut self, rewritten: Rewritten) -> SqlResult<()> {
        let (view, catalog) = (self.view(), &self.db.catalog);
        match rewritten {
            Rewritten::Table(new) => match view.table(new.oid) {
                Some(old) => {
                    // An index may have been renamed since the edit was made.
                    let mut new = *new;
                    for index in &mut new.indexes {
                        if let Some(now) =
                            old.indexes.iter().find(|now| now.oid == index.oid && now.name != index.name)
                        {
                            Arc::make_mut(index).name.clone_from(&now.name);
                        }
                    }
                    catalog.alter_table(self.txn, old, new).await.map(drop)
                }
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
            Rewritten::Statistics(new) => catalog.put_object(self.txn, new.to_catalog_row()).await,
            Rewritten::Routine(new) => catalog.alter_routine(self.txn, *new).await,
        }
    }
}

impl Rewritten {
    fn name(&self) -> &str {
        match self {
            Rewritten::Table(table) => &table.name,
            Rewritten::View(view) => &view.name,
            Rewritten::Trigger(trigger) => &trigger.name,
            Rewritten::Policy(policy) => &policy.name,
            Rewritten::Domain(domain) => &domain.name,
            Rewritten::Statistics(statistics) => &statistics.table.name,
            Rewritten::Routine(routine) if routine.rule().is_some() => routine.rule_name(),
            Rewritten::Routine(routine) => &routine.name,
        }
    }

    /// Returns the OID of the object whose lock protects the definition.
    fn lock_target(&self) -> u32 {
        match self {
            Rewritten::Table(table) => table.oid,
            Rewritten::View(view) => view.oid,
            Rewritten::Trigger(trigger) => trigger.relation,
            Rewritten::Policy(policy) => policy.table,
            Rewritten::Domain(domain) => domain.oid,
            Rewritten::Statistics(statistics) => statistics.table.oid,
            Rewritten::Routine(routine) => routine.rule().map_or(routine.oid, |rule| rule.relation),
        }
    }
}

/// Returns the definitions among `oids` that the edit changes. `after` is the catalog that the new text must be valid in.
fn rewritten(
    edit: &DefinitionEditor<'_>,
    oids: &BTreeSet<u32>,
    after: &Arc<CatalogSnapshot>,
) -> SqlResult<Vec<Rewritten>> {
    let before = &edit.catalog_before_edit;
    let mut all = Vec::new();
    if oids.is_empty() {
        return Ok(all);
    }
    let mut keep = |one: Option<Rewritten>| {
        one.map_or(Ok(()), |one| edit.check_edit_succeeded(one.name()).map(|()| all.push(one)))
    };
    for oid in oids.iter().copied() {
        match (before.relation(oid), after.table(oid)) {
            (Some(Relation::Table(old)), Some(new)) => match in_table(edit, old, new, after) {
                Err(error) if matches!(edit.edit, DefinitionEdit::BindNames) => warn_unbound(old.oid, &error),
                table => keep(table?.map(Rewritten::Table))?,
            },
            (Some(Relation::View(view)), _) => keep(in_view(edit, view).map(Rewritten::View))?,
            _ => {}
        }
        keep(before.trigger(oid).and_then(|old| in_trigger(edit, old)).map(Rewritten::Trigger))?;
        keep(before.policy(oid).and_then(|old| in_policy(edit, old)).map(Rewritten::Policy))?;
        keep(before.type_info(oid).and_then(|old| in_domain(edit, old)).map(Rewritten::Domain))?;
        keep(before.routine(oid).and_then(|old| in_routine(edit, old)).map(Rewritten::Routine))?;
    }
    for old in before.extended_statistics() {
        keep(in_statistics(edit, old).map(Rewritten::Statistics))?;
    }
    all.sort_by_key(Rewritten::lock_target);
    Ok(all)
}

/// Replaces `place` if there is a new value, and returns whether there was.
fn replace<T>(place: &mut T, new: Option<T>) -> bool {
    new.map(|new| *place = new).is_some()
}

fn in_table(
    edit: &DefinitionEditor<'_>,
    old: &TableInfo,
    new: &TableInfo,
    after: &Arc<CatalogSnapshot>,
) -> SqlResult<Option<Box<TableInfo>>> {
    // Bind key expressions without the table's schema on the search path, as the catalog loader does.
    let in_key = |text: &str| {
        edit.edit_expression(text, |binder, expr| {
            binder.bind_stored_key_expr(expr, &Scope::for_table(old, &old.name))
        })
    };
    let edit = &edit.in_schema(old.namespace);
    let (mut table, mut is_changed) = (new.clone(), false);
    for (n, column) in old.live_columns() {
        let Some(text) = &column.default else { continue };
        let text = edit.edit_expression(text, |binder, expr| match column.generated {
            true => binder.bind_generation_expr(old, column, expr, false),
            false => binder.bind_new_default(column, expr),
        });
        is_changed |= replace(&mut table.columns[n].default, text.map(Some));
    }
    for check in &mut table.checks {
        let text =
            edit.edit_expression(&check.condition, |binder, expr| binder.bind_check_condition(old, expr));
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
    for value in table.partition_of.iter_mut().flat_map(|of| bound_values(&mut Arc::make_mut(of).bound)) {
        let renamed = edit.rewrite_value(value);
        is_changed |= replace(value, renamed);
    }
    if let (Some(state), Some(view)) = (&mut table.materialized, old.as_view()) {
        is_changed |= replace(&mut state.definition, edit.edit_view(&view));
    }
    Ok(is_changed.then(|| Box::new(table)))
}

fn bound_values(bound: &mut PartitionBound) -> Vec<&mut Datum> {
    match bound {
        PartitionBound::In(values) => values.iter_mut().collect(),
        PartitionBound::Range(from, to) => {
            let limits = from.iter_mut().chain(to);
            limits
                .filter_map(|limit| if let RangeLimit::At(value) = limit { Some(value) } else { None })
                .collect()
        }
        _ => Vec::new(),
    }
}

fn in_view(edit: &DefinitionEditor<'_>, old: &Arc<ViewInfo>) -> Option<ViewInfo> {
    let (edit, mut view) = (edit.in_schema(old.namespace), ViewInfo::clone(old));
    let mut is_changed = replace(&mut view.definition, edit.edit_view(old));
    for column in &mut view.columns {
        let Some(text) = &column.default else { continue };
        let text = edit.edit_expression(text, |binder, expr| binder.bind_new_default(column, expr));
        is_changed |= replace(&mut column.default, text.map(Some));
    }
    is_changed.then_some(view)
}

fn in_statistics(
    edit: &DefinitionEditor<'_>,
    mut statistics: ExtendedStatistics,
) -> Option<ExtendedStatistics> {
    let (scope, mut is_changed) = (Scope::for_table(&statistics.table, &statistics.table.name), false);
    for text in &mut statistics.expressions {
        let new = edit.edit_expression(text, |binder, expr| binder.bind_row_expression(expr, &scope));
        is_changed |= replace(text, new);
    }
    is_changed.then_some(statistics)
}

fn in_trigger(edit: &DefinitionEditor<'_>, old: &TriggerInfo) -> Option<TriggerInfo> {
    let (relation, text) = (edit.catalog_before_edit.relation(old.relation)?, old.condition.as_ref()?);

    let condition = edit
        .in_schema(relation.name().0)
        .edit_expression(text, |binder, expr| binder.bind_trigger_condition(old.relation, expr))?;
    Some(TriggerInfo { condition: Some(condition), ..old.clone() })
}

fn in_policy(edit: &DefinitionEditor<'_>, old: &PolicyInfo) -> Option<PolicyInfo> {
    let (table, mut policy, mut is_changed) =
        (edit.catalog_before_edit.table(old.table)?, old.clone(), false);
    for condition in policy.using.iter_mut().chain(&mut policy.check) {
        let new = edit.edit_policy(table, condition);
        is_changed |= replace(condition, new);
    }
    is_changed.then_some(policy)
}

fn in_domain(edit: &DefinitionEditor<'_>, info: &TypeInfo) -> Option<TypeInfo> {
    let (old, edit) = (info.domain()?, edit.in_schema(info.namespace));
    let (mut domain, mut is_changed) = ((**old).clone(), false);
    if let Some(default) = &mut domain.default {
        let text =
            edit.edit_expression(default, |binder, expr| binder.check_domain_default(&info.name, old, expr));
        is_changed |= replace(default, text);
    }
    for check in &mut domain.checks {
        let text =
            edit.edit_expression(&check.condition, |binder, expr| binder.bind_domain_check(old.base, expr));
        is_changed |= replace(&mut check.condition, text);
    }
    is_changed.then(|| TypeInfo { kind: TypeKind::Domain(Arc::new(domain)), ..info.clone() })
}

fn in_routine(edit: &DefinitionEditor<'_>, old: &RoutineInfo) -> Option<Box<RoutineInfo>> {
    let mut edit = edit.in_schema(old.namespace);
    apply_routine_search_path(&mut edit.ctx, old);
    let (mut routine, mut is_changed) =
        (RoutineInfo { parsed_body: CacheSlot::default(), ..old.clone() }, false);
    for parameter in &mut routine.parameters {
        let (Some(default), ty) = (&mut parameter.default, parameter.of.ty) else { continue };
        let text = edit.edit_expression(default, |binder, expr| binder.check_parameter_default(expr, ty));
        is_changed |= replace(default, text);
    }
    match &mut routine.body {
        RoutineBody::Statements(statements, _) => {
            let types: Vec<SqlType> = old.inputs().map(|input| input.of.ty).collect();
            let arguments = || {
                Arc::new(Variables::from_arguments(
                    old,
                    &types,
                    &NameResolver::new(Some(&edit.catalog_before_edit), &[]),
                ))
            };
            for statement in statements {
                let text = edit.edit_body_statement(statement, &arguments);
                is_changed |= replace(statement, text);
            }
        }
        RoutineBody::Rule(rule) => {
            let rows = rule_variables(rule, &edit.catalog_before_edit);
            if let Some(condition) = &mut rule.condition {
                let text = edit.edit_rule_condition(condition, rows.clone());
                is_changed |= replace(condition, text);
            }
            for action in &mut rule.actions {
                let text = edit.edit_rule_action(action, &rows);
                is_changed |= replace(action, text);
            }
        }
        _ => {}
    }
    is_changed.then(|| Box::new(routine))
}
