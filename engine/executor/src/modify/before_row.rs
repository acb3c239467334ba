//! Updates and deletes rows that have BEFORE ROW triggers, for UPDATE, DELETE, MERGE and ON CONFLICT.

use sextant_catalog::TriggerEventSet;
use sextant_query::bind::Triggers;
use sextant_tables::table::RowId;
use sextant_tables::txn::RowLock;
use sextant_values::{Datum, SqlResult};

use super::dml::{ModifyKind, ModifyProgress, ModifyTable, RoutedRow, SetClause};
use super::target::Target;
use super::triggers::fire_before;
use crate::ExecCx;

impl ModifyTable {
    /// Updates or deletes a row that has BEFORE ROW triggers. The row is locked first, so that the triggers see its newest
    /// version.
    pub(crate) async fn change_triggered(
        &self,
        triggers: &Triggers,
        target: &Target<'_>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let mut bytes = Vec::new();
        let ModifyKind::Update(_, sets) = &self.kind else {
            let Some(old) = target.lock(RowLock::Update, &mut bytes, cx).await? else { return Ok(()) };
            return self.delete_triggered(triggers, target, old, cx, changed).await;
        };
        let version = self.lock_before_set(target, sets, &mut bytes, cx).await?;
        let Some(old) = version.into_row(target.seen) else { return Ok(()) };
        self.update_triggered(triggers, target, sets, &old, cx, changed).await
    }

    /// Deletes a locked row unless a BEFORE ROW trigger skips it.
    pub(crate) async fn delete_triggered(
        &self,
        triggers: &Triggers,
        target: &Target<'_>,
        old: Vec<Datum>,
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let own = target
            .leaf
            .to_leaf_layout_with_stored_columns(target.id, &old[..self.table.columns.len()], cx)
            .await?;
        if fire_before(triggers, TriggerEventSet::DELETE, (Some(target.id), Some(&own)), None, None, cx)
            .await?
            .is_none()
        {
            return Ok(());
        }
        drop(own);
        self.delete_locked_row((target.at, target.id), old, cx, changed).await
    }

    /// Updates a row that is locked FOR NO KEY UPDATE, unless a BEFORE ROW trigger skips it.
    pub(crate) async fn update_triggered(
        &self,
        triggers: &Triggers,
        target: &Target<'_>,
        sets: &SetClause,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
        changed: &mut ModifyProgress,
    ) -> SqlResult<()> {
        let at = (target.at, target.id);
        let Some(new) = self.triggered_row(triggers, at, sets, old, cx).await? else { return Ok(()) };
        let stronger = self.lock_for(sets, target.leaf, old, &new);
        if stronger != RowLock::NoKeyUpdate && target.lock(stronger, &mut Vec::new(), cx).await?.is_none() {
            return Ok(());
        }
        self.update_locked_row(at, old, new, cx, changed).await
    }

    /// Computes the new row of an UPDATE and passes it through the BEFORE ROW triggers. Returns `None` if a trigger skips the row.
    async fn triggered_row(
        &self,
        triggers: &Triggers,
        from: (usize, RowId),
        sets: &SetClause,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<RoutedRow>> {
        let row = self.run_update_triggers(triggers, from, sets, old, cx).await?;
        let leaf = self.leaf_tables.get(from.0);
        let finished = match row {
            Some(row) if self.leaf_tables.is_inheritance_parent() => {
                self.leaf_tables
                    .validate_in_leaf((from.0, Some(from.1)), row, &self.policy_checks.updated_row_checks, cx)
                    .await
            }
            Some(row) => {
                self.leaf_tables
                    .route_and_validate(
                        leaf.to_target_layout(row),
                        Some(from),
                        &self.policy_checks.updated_row_checks,
                        cx,
                    )
                    .await
            }
            None => return Ok(None),
        };
        finished.map(Some)
    }

    /// Applies SET and the BEFORE UPDATE triggers. Returns the row in its leaf's layout, or `None` if a trigger skips it.
    pub(crate) async fn run_update_triggers(
        &self,
        triggers: &Triggers,
        from: (usize, RowId),
        sets: &SetClause,
        old: &[Datum],
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let new = self.set_row(sets, old, cx).await?;
        let leaf = self.leaf_tables.get(from.0);
        let own =
            leaf.to_leaf_layout_with_stored_columns(from.1, &old[..self.table.columns.len()], cx).await?;
        let names_columns = triggers.in_firing_order.iter().any(|one| !one.update_of_columns.is_empty());
        let set = names_columns.then(|| leaf.to_leaf_columns(&self.set_columns()));
        let new = match self.leaf_tables.has_child_tables() {
            true => leaf.to_leaf_layout_with_stored_columns(from.1, &new, cx).await?.into_owned(),
            false => new,
        };
        fire_before(
            triggers,
            TriggerEventSet::UPDATE,
            (Some(from.1), Some(&own)),
            Some(new),
            set.as_deref(),
            cx,
        )
        .await
    }
}
