//! ALTER TYPE ... RENAME VALUE. Rows and index keys do not contain label names, but expressions stored as text in the catalog do,
//! so those are rewritten.

use std::sync::Arc;

use sextant_catalog::stored_expr::{has_literal, query_has_literal, references_type, rename_enum_label};
use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, IndexExpr, PolicyInfo, Relation, TableInfo, TriggerInfo, TypeInfo,
    stored_expr,
};
use sextant_query::bind::Binder;
use sextant_query::expr::Expr;
use sextant_query::expr::immutable::index_expr_tree;
use sextant_tables::txn::TableLock;
use sextant_values::{EnumLabel, SqlError, SqlResult, sqlstate};

use super::enums::{enum_of, no_label, refuse_label, with_labels};
use crate::ddl::Ddl;

/// A label's old and new name.
type Names<'a> = (&'a str, &'a str);

/// The catalog before and after the rename.
type Views<'a> = (&'a Arc<CatalogSnapshot>, &'a Arc<CatalogSnapshot>);

/// A function that binds the text of a stored expression.
type Bind<'a> = dyn Fn(&str, &mut Binder<'_>) -> SqlResult<Expr> + 'a;

impl Ddl<'_> {
    pub(crate) async fn rename_value(&mut self, info: &TypeInfo, from: &str, to: &str) -> SqlResult<()> {
        let of = enum_of(info)?;
        refuse_label(to)?;
        if of.label_by_name(from).is_none() {
            return Err(no_label(from));
        }
        if of.label_by_name(to).is_some() {
            let message = format!("enum label \"{to}\" already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        let renamed = |label: &Arc<EnumLabel>| {
            let name = if *label.name == *from { to.into() } else { label.name.clone() };
            EnumLabel { name, ..(**label).clone() }
        };
        let changed = with_labels(info, of, of.labels().iter().map(renamed).collect());
        let before = self.view();
        let after = Arc::new(before.with_type(changed.clone()));
        self.refuse_elsewhere(&before, info, from)?;
        let tables: Vec<Arc<TableInfo>> = tables_naming(&before, info.oid, from);
        self.db.catalog.alter_type(self.txn, info, changed).await?;
        for table in tables {
            self.lock_oid(table.oid, TableLock::AccessExclusive).await?;
            // Look the table up again now that the lock is held.
            let Some(table) = self.view().table(table.oid).cloned() else { continue };
            let changed = self.with_label_in(&table, (&before, &after), (from, to))?;
            self.db.catalog.alter_table(self.txn, &table, changed).await?;
        }
        let names_it =
            |one: &&Arc<TriggerInfo>| one.condition.as_ref().is_some_and(|text| has_literal(text, from));
        let triggers: Vec<_> =
            before.triggers().filter(names_it).map(|one| (one.relation, one.oid)).collect();
        for (table, oid) in triggers {
            self.lock_oid(table, TableLock::ShareRowExclusive).await?;
            let view = self.view();
            let old = view.triggers_on(table).iter().find(|one| one.oid == oid);
            let (Some(old), Some(table)) = (old, before.table(table)) else { continue };
            let bind = |text: &str, binder: &mut Binder<'_>| {
                binder.trigger_condition(&table.columns, &stored_expr::parse_stored_expression(text)?)
            };
            let renamed = |text: &str| self.with_label(text, (&before, &after), (from, to), &bind);
            let condition = old.condition.as_deref().map(renamed).transpose()?;
            self.db
                .catalog
                .put_trigger(self.txn, TriggerInfo { condition, ..TriggerInfo::clone(old) }, Some(oid))
                .await?;
        }
        Ok(())
    }

    fn refuse_elsewhere(&self, view: &CatalogSnapshot, info: &TypeInfo, label: &str) -> SqlResult<()> {
        let mut domains =
            view.types().filter(|other| other.oid != info.oid && other.is_or_has_base_type(info.oid));
        let named = |text: &str| has_literal(text, label);
        if let Some(over) =
            domains.find(|over| over.domain().is_some_and(|of| of.expression_texts().any(named)))
        {
            let message = format!("renaming an enum label used by domain \"{}\"", over.name);
            return Err(SqlError::unsupported(message));
        }
        let has_it = |policy: &&Arc<PolicyInfo>| {
            let mut queries = policy.conditions().filter_map(|condition| condition.definition.query().ok());
            policy.depends_on(info.oid, None) && queries.any(|query| query_has_literal(query, label))
        };
        if let Some(policy) = view.policies().find(has_it) {
            let message = format!("renaming an enum label used by {}", view.describe_policy(policy));
            return Err(SqlError::unsupported(message));
        }
        let mut views = view.dependent_views(info.oid, None).into_iter();
        let names_it = |view: &Relation| {
            let query = view.view_definition().and_then(|definition| definition.query().ok());
            query.is_some_and(|query| query_has_literal(query, label))
        };
        match views.find(names_it) {
            Some(view) => {
                let name = view.name().1;
                let message = format!("renaming an enum label used by view \"{name}\"");
                Err(SqlError::unsupported(message))
            }
            None => Ok(()),
        }
    }

    /// Rewrites an expression with the label's new name, and verifies that it binds to the same result.
    fn with_label(
        &self,
        text: &str,
        (before, after): Views<'_>,
        (from, to): Names<'_>,
        bind: &Bind<'_>,
    ) -> SqlResult<String> {
        if !has_literal(text, from) {
            return Ok(text.to_owned());
        }
        let bound = |text: &str, view: &Arc<CatalogSnapshot>| {
            bind(text, &mut Binder::new(self.db, self.ctx, view.clone(), &[])?)
        };
        let meant = bound(text, before)?;
        rename_enum_label(text, from, to, &|new| bound(new, after).is_ok_and(|bound| bound == meant))
            .ok_or_else(|| SqlError::unsupported(format!("renaming an enum label used in {text}")))
    }

    /// Returns the table definition with the label renamed in all its expressions.
    fn with_label_in(
        &self,
        table: &TableInfo,
        (before, after): Views<'_>,
        names: Names<'_>,
    ) -> SqlResult<TableInfo> {
        let rename = |text: &str, bind: &dyn Fn(&str, &mut Binder<'_>) -> SqlResult<Expr>| {
            self.with_label(text, (before, after), names, bind)
        };
        let mut changed = table.clone();
        for column in changed.columns.iter_mut().filter(|column| !column.dropped) {
            let Some(text) = column.default.clone() else { continue };
            let of = column.clone();
            let bind = |text: &str, binder: &mut Binder<'_>| match of.generated {
                true => binder.bind_generation_expr(
                    table,
                    &of,
                    &stored_expr::parse_stored_expression(text)?,
                    false,
                ),
                false => {
                    binder.bind_column_default(&ColumnInfo { default: Some(text.to_owned()), ..of.clone() })
                }
            };
            column.default = Some(rename(&text, &bind)?);
        }
        for check in &mut changed.checks {
            let bind = |text: &str, binder: &mut Binder<'_>| {
                binder.bind_check_condition(table, &stored_expr::parse_stored_expression(text)?)
            };
            check.condition = rename(&check.condition, &bind)?;
        }
        for index in &mut changed.indexes {
            let bind = |text: &str, binder: &mut Binder<'_>| {
                Ok(index_expr_tree(&IndexExpr::from_text(text, &table.name, &table.columns, &binder.view)?)
                    .clone())
            };
            let text = |text: &str| rename(text, &bind);
            *index = index.rebind(&table.name, &table.columns, after, &text)?;
        }
        if table.partition_key_texts().any(|text| has_literal(text, names.0)) {
            return Err(SqlError::unsupported(format!(
                "renaming an enum label used by the partition key of \"{}\"",
                table.name
            )));
        }
        Ok(changed)
    }
}

/// Returns the tables that use the enum type and whose expressions contain a literal equal to `label`.
fn tables_naming(view: &CatalogSnapshot, oid: u32, label: &str) -> Vec<Arc<TableInfo>> {
    let of_type = |column: &ColumnInfo| column.ty.element().unwrap_or(column.ty).oid == oid;
    let concerns = |table: &TableInfo| {
        let texts: Vec<&str> = table.expression_texts().collect();
        let uses = table.columns.iter().any(of_type) || texts.iter().any(|text| references_type(text, oid));
        uses && texts.iter().any(|text| has_literal(text, label))
    };
    let mut tables: Vec<Arc<TableInfo>> = view
        .relations()
        .filter_map(|relation| match relation {
            Relation::Table(table) if concerns(table) => Some(table.clone()),
            _ => None,
        })
        .collect();
    tables.sort_by_key(|table| table.oid);
    tables
}
