//! Checks domain constraints in the parameters, row variables and results of a running routine.

use std::sync::Arc;

use sextant_catalog::{DeclaredType, FIRST_USER_OID, LookupRecorder};
use sextant_expr::DomainConstraints;
use sextant_session::Column;
use sextant_values::{Datum, SqlResult, SqlType};

use super::frame::SlotType;
use super::plans::FragmentPlan;
use super::runner::Runner;
use crate::routines::plain_cx;

/// The flag bit of the plan cache IDs under which a type's constraints are cached. The other bits are the type's OID.
const TYPE_RULES_ID: u32 = 1 << 31;

/// Domain constraints, each paired with the position of the field or result column that must satisfy them.
pub(super) type FieldRules = Vec<(usize, Arc<DomainConstraints>)>;

impl Runner<'_> {
    /// Returns the constraints of a type, including those of its fields, from the plan cache if possible.
    pub(super) fn type_rules(&mut self, of: DeclaredType) -> SqlResult<Option<Arc<DomainConstraints>>> {
        if of.oid < FIRST_USER_OID {
            return Ok(None);
        }
        let id = TYPE_RULES_ID | of.oid;
        if let Some(cached) = self.cached_plan(id)
            && let FragmentPlan::Declared(SlotType::Value(_, rules)) = &cached.what
        {
            return Ok(rules.clone());
        }
        let mut binder = self.binder(Arc::default())?;
        let (recorder, view) = (LookupRecorder::start(), binder.catalog_snapshot.clone());
        let declared = view.type_info(of.defining_oid()).cloned();
        let rules = binder.variable_domain_constraints(of.ty, declared.as_deref())?;
        drop(binder);
        self.cache_plan(
            id,
            Arc::new(recorder.finish(view)),
            Vec::new(),
            FragmentPlan::Declared(SlotType::Value(of.ty, rules.clone())),
        );
        Ok(rules)
    }

    /// Returns the constraints of the fields of a row type.
    pub(super) fn field_rules(&mut self, ty: SqlType) -> SqlResult<FieldRules> {
        let rules = self.type_rules(DeclaredType { ty, oid: ty.oid })?;
        Ok(rules.map(|rules| rules.field_constraints.clone()).unwrap_or_default())
    }

    /// Returns the constraints of each result column.
    pub(super) fn result_rules(&mut self) -> SqlResult<FieldRules> {
        if self.result_spec.ty.is_composite() {
            return self.field_rules(self.result_spec.ty);
        }
        let mut all = Vec::new();
        for n in 0..self.result_spec.declared.len() {
            all.extend(self.type_rules(self.result_spec.declared[n])?.map(|rules| (n, rules)));
        }
        Ok(all)
    }

    /// Returns the constraints to check on query rows that become the routine's result. A value that is read from a column of the
    /// same domain is not checked again, because it may be NULL after an outer join. A whole row that already has the result type
    /// is not checked either.
    pub(super) fn query_result_rules(&mut self, columns: &[Column]) -> SqlResult<FieldRules> {
        let mut all = self.result_rules()?;
        if all.is_empty()
            || matches!(columns, [only] if only.ty.is_composite() && only.ty.oid == self.result_spec.ty.oid)
        {
            return Ok(Vec::new());
        }
        let view = self.db.catalog.view(Some(self.txn));
        let source_type = |column: &Column| {
            let source =
                view.relation(column.table_oid)?.columns().get(usize::try_from(column.attnum - 1).ok()?)?;
            source.declared.as_ref().map(|declared| declared.oid)
        };
        all.retain(|(n, rules)| columns.get(*n).and_then(source_type) != Some(rules.oid));
        Ok(all)
    }

    /// Checks the values of a row against the constraints for their positions.
    pub(super) async fn check_fields(
        &mut self,
        rules: &[(usize, Arc<DomainConstraints>)],
        row: &[Datum],
    ) -> SqlResult<()> {
        for (n, rules) in rules {
            if let Some(value) = row.get(*n) {
                self.check_value(rules, value).await?;
            }
        }
        Ok(())
    }

    /// Checks a row that RETURN or RETURN NEXT has built from values of other types.
    pub(super) async fn check_result_row(&mut self, row: &[Datum]) -> SqlResult<()> {
        let rules = self.result_rules()?;
        self.check_fields(&rules, row).await
    }

    pub(super) async fn check_value(&mut self, rules: &DomainConstraints, value: &Datum) -> SqlResult<()> {
        let snapshot = self.txn.snapshot();
        let mut cx = plain_cx(self.db, &self.ctx, self.txn, &snapshot);
        Box::pin(cx.check_domain(&Arc::new(DomainConstraints::clone(rules)), value)).await
    }
}
