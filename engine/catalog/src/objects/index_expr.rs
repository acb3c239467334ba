//! Expressions that the catalog holds in bound form: index keys, index predicates and partition keys.

use std::collections::HashSet;
use std::sync::Arc;

use sextant_parser::Node;
use sextant_values::rule_versions::{LOWER, may_contain_citext};
use sextant_values::{Datum, SqlError, SqlResult, SqlType};

use super::body_names::{BodyNames, UsedColumn, stored_types};
use super::text_search::{PG_TS_CONFIG, UserTextSearch};
use crate::query_layer::{BoundRowExpr, RowExpr};
use crate::{
    CatalogSnapshot, ColumnInfo, IndexColumn, IndexInfo, KeySource, ObjectAddress, PrivilegeSet, RoutineInfo,
    TableInfo, TypeInfo, TypeKind, stored_expr,
};

/// A bound expression over the columns of one table. Its value depends on the row alone.
#[derive(Debug)]
pub struct IndexExpr {
    text: String,
    /// The bound expression, or the reason why the stored text could not be bound.
    expr: SqlResult<Box<dyn RowExpr>>,
    ty: SqlType,
    input_columns: Vec<usize>,
    display_text: String,
    /// The definitions of the routines that `expr` was bound with.
    routines: Vec<Arc<RoutineInfo>>,
    /// The schemas of the routines that string bodies call by name.
    named_schemas: Vec<u32>,
    /// The OIDs of the functions of extensions that `expr` calls.
    extension_functions: Vec<u32>,
    /// The number of overloads of `routines` at binding time. A new overload makes the expression stale,
    /// because a call in a function's string body may now resolve to it.
    overloads: usize,
    /// The definitions of the user-defined types that `expr` may have captured.
    types: Vec<Arc<TypeInfo>>,
    /// The names that the bodies of `routines` use.
    body_names: BodyNames,
    /// The types that `body_names` denoted at binding time.
    named_types: Vec<u32>,
    /// The columns that the row types of `routines` had at binding time.
    used_columns: Vec<UsedColumn>,
    /// The text search objects that `expr` holds, if it may use a user-defined one.
    text_search: Option<Arc<UserTextSearch>>,
    /// See [`RowExpr::rule_versions`].
    pub(super) rule_versions: Vec<String>,
}

impl IndexExpr {
    /// Binds stored text over the columns of `table`. The expression may use the types and routines of `view`, but no relation.
    pub fn from_text(
        text: &str,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
    ) -> SqlResult<IndexExpr> {
        let BoundRowExpr {
            expr,
            ty,
            input_columns: inputs,
            display_text: shown,
            embedded_routines: mut routines,
            named_schemas,
            extension_functions,
            holds_text_search,
        } = view.query_layer()?.bind_row_expr(text, table, columns, view)?;
        let mut seen = HashSet::new();
        routines.retain(|routine| seen.insert(routine.oid));
        let body_names = BodyNames::new(&routines);
        let named_types = body_names.types(view);
        let mut used = [numbers(text), named_types.clone()].concat();
        let used_columns = body_names.columns(view);
        used.extend(used_columns.iter().filter_map(|column| column.user_type));
        used.extend(inputs.iter().filter_map(|n| declared_oid(columns.get(*n)?)));
        for (declared, texts) in routines.iter().map(|routine| stored_types(routine)) {
            used.extend(declared.into_iter().chain(texts.into_iter().flat_map(numbers)));
        }
        let mut rule_versions = expr.rule_versions();
        if inputs.iter().filter_map(|n| columns.get(*n)).any(|column| may_contain_citext(column.ty)) {
            rule_versions.push(LOWER.to_owned());
        }
        Ok(IndexExpr {
            types: reachable_types(used, view),
            named_schemas,
            extension_functions,
            overloads: count_overloads(&routines, view),
            body_names,
            named_types,
            used_columns,
            text_search: holds_text_search.then(|| view.text_search.clone()),
            rule_versions,
            text: text.to_owned(),
            expr: Ok(expr),
            ty,
            input_columns: inputs,
            display_text: shown,
            routines,
        })
    }

    /// Creates the placeholder for a stored expression that could not be bound. It lists the columns named in the text as inputs,
    /// and evaluating it fails.
    pub fn broken_placeholder(text: &str, columns: &[ColumnInfo], failure: SqlError) -> IndexExpr {
        let named = stored_expr::column_names(text);
        let inputs = (0..columns.len()).filter(|n| named.contains(&columns[*n].name)).collect();
        IndexExpr {
            text: text.to_owned(),
            expr: Err(failure),
            ty: SqlType::TEXT,
            input_columns: inputs,
            display_text: format!("({text})"),
            routines: Vec::new(),
            named_schemas: Vec::new(),
            extension_functions: Vec::new(),
            overloads: 0,
            types: Vec::new(),
            body_names: BodyNames::default(),
            named_types: Vec::new(),
            used_columns: Vec::new(),
            text_search: None,
            rule_versions: Vec::new(),
        }
    }

    /// Returns the stored SQL text.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the user-defined routines that the expression calls.
    #[must_use]
    pub fn routines(&self) -> &[Arc<RoutineInfo>] {
        &self.routines
    }

    /// Fails with 42501 unless `role` may call the routines of the expression, which is itself evaluated without a role.
    pub fn require_privileges(&self, view: &CatalogSnapshot, role: u32) -> SqlResult<()> {
        let routines = self.routines.iter().map(|routine| &routine.oid).chain(&self.extension_functions);
        let routines = routines.map(|oid| (ObjectAddress::Routine(*oid), PrivilegeSet::EXECUTE));
        let schemas = self.named_schemas.iter().map(|oid| (ObjectAddress::Schema(*oid), PrivilegeSet::USAGE));
        match routines.chain(schemas).find(|(on, needed)| !view.privileges_on(role, *on).contains(*needed)) {
            Some((on, _)) => Err(view.permission_denied(on)),
            None => Ok(()),
        }
    }

    /// Whether a column or a cast in the expression has a user-defined type.
    pub fn uses_user_types(&self, columns: &[ColumnInfo]) -> bool {
        let is_user_type = |node: Node<'_>| match node {
            Node::Type(ty) => stored_expr::type_oid_in_name(&ty.name).is_some(),
            _ => false,
        };
        self.input_columns.iter().any(|n| columns[*n].declared.is_some())
            || stored_expr::has_node(&self.text, is_user_type)
    }

    /// Returns the result type.
    #[must_use]
    pub fn ty(&self) -> SqlType {
        self.ty
    }

    /// Returns the positions of the columns that the expression reads, ascending.
    #[must_use]
    pub fn input_columns(&self) -> &[usize] {
        &self.input_columns
    }

    /// Returns the expression as error messages print it in a key.
    #[must_use]
    pub fn display_text(&self) -> &str {
        &self.display_text
    }

    /// Returns the bound expression, or `None` if the stored text could not be bound.
    pub fn bound_expr(&self) -> Option<&dyn RowExpr> {
        self.expr.as_deref().ok()
    }

    /// Whether this is the placeholder for a text that could not be bound.
    pub fn is_broken(&self) -> bool {
        self.expr.is_err()
    }

    /// Whether a routine, type or text search object that the expression uses has been altered since the expression was bound.
    fn is_stale(&self, view: &CatalogSnapshot) -> bool {
        if self.named_types != self.body_names.types(view)
            || self.used_columns != self.body_names.columns(view)
            || self.overloads != count_overloads(&self.routines, view)
            || self.text_search.as_ref().is_some_and(|held| !Arc::ptr_eq(held, &view.text_search))
        {
            return true;
        }
        self.routines
            .iter()
            .any(|bound| view.routine(bound.oid).map_or(!bound.is_builtin(), |now| !Arc::ptr_eq(bound, now)))
            || self
                .types
                .iter()
                .any(|bound| view.type_info(bound.oid).is_some_and(|now| !Arc::ptr_eq(bound, now)))
    }

    /// Returns the OIDs of the routines, types and relations whose change makes the expression stale. That of
    /// pg_ts_config stands for all text search objects.
    pub(crate) fn bound_with(&self) -> impl Iterator<Item = u32> {
        let routines = self.routines.iter().map(|routine| routine.oid);
        let text_search = self.text_search.as_ref().map(|_| PG_TS_CONFIG);
        let relations = self.used_columns.iter().map(|column| column.relation);
        self.types.iter().map(|info| info.oid).chain(routines).chain(relations).chain(text_search)
    }

    /// Returns the names under which a new routine, type or relation may make the expression stale.
    pub(crate) fn bound_names(&self) -> impl Iterator<Item = &str> {
        self.body_names.iter()
    }

    /// Whether the expression calls a routine with `SET search_path`, and no routine with another SET clause
    /// or SECURITY DEFINER.
    #[deprecated(since = "0.4.0", note = "a function in a key may have any SET clause")]
    pub fn routines_set_only_search_path(&self) -> bool {
        let mut settings = self.routines.iter().flat_map(|routine| &routine.settings).peekable();
        settings.peek().is_some()
            && settings.all(|setting| setting.starts_with("search_path="))
            && !self.routines.iter().any(|routine| routine.definer)
    }

    /// Evaluates the expression for a row of the table.
    pub fn eval(&self, row: &[Datum]) -> SqlResult<Datum> {
        self.expr.as_ref().map_err(Clone::clone)?.value(row)
    }
}

fn count_overloads(routines: &[Arc<RoutineInfo>], view: &CatalogSnapshot) -> usize {
    routines.iter().map(|routine| view.routines_named(&routine.name).len()).sum()
}

/// Returns the numbers in a stored text, which names types by OID. A number that merely equals a type's OID only causes a needless
/// rebinding.
fn numbers(text: &str) -> Vec<u32> {
    text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok()).collect()
}

fn declared_oid(column: &ColumnInfo) -> Option<u32> {
    column.declared.as_ref().map(|info| info.oid)
}

/// Returns the user-defined types among the OIDs in `pending`, and the types that their definitions use.
fn reachable_types(mut pending: Vec<u32>, view: &CatalogSnapshot) -> Vec<Arc<TypeInfo>> {
    let mut found: Vec<Arc<TypeInfo>> = Vec::new();
    while let Some(oid) = pending.pop() {
        let Some(info) = view.type_info(oid).filter(|_| found.iter().all(|known| known.oid != oid)) else {
            continue;
        };
        match &info.kind {
            TypeKind::Enum(_) | TypeKind::Range => {}
            TypeKind::Domain(domain) => {
                pending.extend(domain.below.iter().map(|below| below.oid));
                pending.extend(domain.checks.iter().flat_map(|check| numbers(&check.condition)));
            }
            TypeKind::Composite(fields) => pending.extend(fields.iter().filter_map(declared_oid)),
        }
        found.push(info.clone());
    }
    found
}

impl CatalogSnapshot {
    /// Whether an index or partition key calls a routine, directly or through others.
    #[must_use]
    pub fn is_called_by_key(&self, routine: u32) -> bool {
        self.links.targets(crate::snapshot::LinkKind::BoundWith, routine).next().is_some()
    }

    /// Applies [`TableInfo::require_key_privileges`] to the partitioned tables above and below a table, and to itself if it is one.
    pub fn require_routing_privileges(&self, table: &TableInfo, writer: u32) -> SqlResult<()> {
        let below = table.partitioning.as_ref().map(|_| self.partitioned_levels(table.oid));
        let above = table.partition_of.as_ref().map(|_| self.partition_ancestors(table.oid));
        let tables = below.into_iter().chain(above).flatten().filter_map(|oid| self.table(oid));
        tables
            .filter(|table| table.partitioning.is_some())
            .try_for_each(|table| table.require_key_privileges(self, Some(writer)))
    }
}

impl TableInfo {
    /// Returns the expressions of the table's indexes and partition key.
    pub fn index_expressions(&self) -> impl Iterator<Item = &Arc<IndexExpr>> {
        let keys = self.indexes.iter().flat_map(|index| &index.columns);
        let keys = keys.chain(self.partitioning.iter().flat_map(|by| &by.keys));
        let predicates = self.indexes.iter().flat_map(|index| &index.predicate);
        keys.filter_map(IndexColumn::expression).chain(predicates)
    }

    /// Fails with 42501 unless the table's owner, or else `writer`, may call the routines in its indexes and partition key. Their
    /// bodies and the meaning of their names can change at any time, so each statement that evaluates them checks this.
    pub fn require_key_privileges(&self, view: &CatalogSnapshot, writer: Option<u32>) -> SqlResult<()> {
        let has_calls =
            |expr: &&Arc<IndexExpr>| !expr.routines.is_empty() || !expr.extension_functions.is_empty();
        self.index_expressions().filter(has_calls).try_for_each(|expr| {
            let of_owner = expr.require_privileges(view, view.owner_of(ObjectAddress::Relation(self.oid, 0)));
            of_owner.or_else(|error| writer.map_or(Err(error), |role| expr.require_privileges(view, role)))
        })
    }

    /// Whether an index or the partition key calls a function whose string body names something that has since been dropped or renamed.
    pub(crate) fn calls_broken_routine(&self, view: &CatalogSnapshot) -> bool {
        let view = Arc::new(view.clone());
        self.index_expressions().any(|expr| {
            !expr.routines.is_empty()
                && IndexExpr::from_text(expr.text(), &self.name, &self.columns, &view).is_err()
        })
    }

    /// Returns the table with its index expressions and partition key rebound to the routines and types of
    /// `view`, as a restart would bind them. Returns `None` if no expression is stale.
    pub(crate) fn with_current_routines(&self, view: &CatalogSnapshot) -> SqlResult<Option<TableInfo>> {
        let is_stale_index = |index: &IndexInfo| {
            index
                .columns
                .iter()
                .filter_map(IndexColumn::expression)
                .chain(&index.predicate)
                .any(|expr| expr.is_stale(view))
        };
        let is_stale_key = |key: &IndexColumn| key.expression().is_some_and(|expr| expr.is_stale(view));
        let has_stale_key = self.partitioning.iter().flat_map(|by| &by.keys).any(is_stale_key);
        if !has_stale_key && !self.indexes.iter().any(|index| is_stale_index(index)) {
            return Ok(None);
        }
        let (mut table, routines) = (self.clone(), Arc::new(view.clone()));
        for index in table.indexes.iter_mut().filter(|index| is_stale_index(index)) {
            *index = index.rebind(&self.name, &self.columns, &routines, &|text| Ok(text.to_owned()))?;
        }
        for key in
            table.partitioning.iter_mut().filter(|_| has_stale_key).flat_map(|by| &mut Arc::make_mut(by).keys)
        {
            if let KeySource::Expr(expr) = &mut key.source {
                *expr = Arc::new(IndexExpr::from_text(expr.text(), &self.name, &self.columns, &routines)?);
            }
        }
        Ok(Some(table))
    }
}
