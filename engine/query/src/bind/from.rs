//! Binds the FROM clause: tables, subqueries, functions, VALUES and joins.

use std::borrow::Cow;
use std::collections::HashSet;
use std::ops::Range;
use std::sync::Arc;

use sextant_catalog::system_tables::is_read_on_demand;
use sextant_catalog::{CatalogSnapshot, Relation, SequenceInfo, TableInfo, limits};
use sextant_expr::foreign::ForeignScan;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Call, EvalCx, Expr};
use sextant_functions::placement::writer_need_of_relation;
use sextant_parser::ast;
use sextant_parser::ast::{Alias, ExprKind, FromItem, JoinCondition};
use sextant_session::ValueDomain;
use sextant_session::WriterNeed;
use sextant_system_views::SystemRelation;
use sextant_tables::txn::TableLock;
use sextant_values::cast::Context;
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::locking::{Locks, id_column, is_hidden, table_column};
use super::privileges::read_privileges;
use super::set_returning::TableFunctions;
use super::volatile_conditions::factor_volatile_or;
use super::{Binder, Scope, ScopeColumn, TypedExpr, undefined_table};

/// `2202H`: invalid argument for a TABLESAMPLE method.
const INVALID_SAMPLE: &str = "2202H";

/// Counts the relations that a FROM item joins.
pub(super) fn relations(item: &FromItem) -> usize {
    let (mut item, mut count) = (item, 1);
    // Join chains are left-deep, so iterate on the left side.
    while let FromItem::Join { left, right, .. } = item {
        count += relations(right);
        item = left;
    }
    count
}

impl Binder<'_> {
    /// Binds a FROM clause, and returns its relation and columns.
    pub(super) fn from(&mut self, from: &[FromItem], locks: &Locks<'_>) -> SqlResult<(Rel, Scope)> {
        let count = from.iter().map(relations).sum();
        limits::check_limit(count, limits::RELATIONS_MAX, "too many relations in one FROM clause")?;
        let base = std::mem::replace(&mut self.from_base, self.around.len());
        let mut result: Option<(Rel, Scope)> = None;
        for item in from {
            result = Some(match result {
                None => self.table_reference(item, locks)?,
                Some(left) => {
                    let (right, args) = self.lateral_item(&left.1, item, locks)?;
                    cross(left, right, args)?
                }
            });
        }
        self.from_base = base;
        self.tree_depth.add_relation_levels(count)?;
        Ok(result.unwrap_or((Rel::SingleRow, Scope::default())))
    }

    /// Binds a FROM item that may reference the preceding items. Also returns its lateral references.
    fn lateral_item(
        &mut self,
        left: &Scope,
        item: &FromItem,
        locks: &Locks<'_>,
    ) -> SqlResult<((Rel, Scope), Vec<Expr>)> {
        match is_lateral(item) {
            true => {
                let depth_of_left = self.tree_depth.total();
                let (bound, depth) = self.with_depth(|binder| {
                    binder.with_outer_scope(left, |binder| binder.table_reference(item, locks))
                })?;
                // The planner may replace the lateral references by the expressions that they read.
                if !bound.1.is_empty() {
                    self.tree_depth.include_relation(depth_of_left + depth)?;
                }
                Ok(bound)
            }
            false => {
                let bound = self.table_reference(item, locks);
                Ok((bound.map_err(|error| add_lateral_hint(error, left))?, Vec::new()))
            }
        }
    }

    fn table_reference(&mut self, item: &FromItem, locks: &Locks<'_>) -> SqlResult<(Rel, Scope)> {
        let bound = self.as_written(item, |binder| binder.table_meant(item, locks))?;
        self.note_columns(item, &bound.1);
        Ok(bound)
    }

    fn sample_below_policies(&mut self, rel: Rel, sample: &ast::TableSample) -> SqlResult<Rel> {
        match rel {
            Rel::SecurityBarrier(rows, policy) => {
                Ok(Rel::SecurityBarrier(Box::new(self.sample_below_policies(*rows, sample)?), policy))
            }
            rows => self.sample(rows, sample),
        }
    }

    fn table_meant(&mut self, item: &FromItem, locks: &Locks<'_>) -> SqlResult<(Rel, Scope)> {
        match item {
            FromItem::Table { relation, alias, sample } => {
                if let Some(bound) = self.view_with_base(&relation.name, alias.as_ref())? {
                    return Ok(bound);
                }
                let (rel, scope) = self.named((&relation.name, relation.only), alias.as_ref(), locks)?;
                match sample {
                    Some(sample) => {
                        let is_table = scope
                            .columns
                            .first()
                            .is_some_and(|first| self.catalog_snapshot.table(first.item_oid).is_some());
                        let rel = match rel {
                            // The projection computes the table's virtual columns.
                            Rel::Project(rows, columns) if is_table => {
                                Rel::Project(Box::new(self.sample_below_policies(*rows, sample)?), columns)
                            }
                            rel => self.sample_below_policies(rel, sample)?,
                        };
                        Ok((rel, scope))
                    }
                    None => Ok((rel, scope)),
                }
            }
            FromItem::Function { functions, ordinality, alias, columns, .. } => {
                let alias = alias.as_ref();
                locks.refuse(alias.map_or("", |alias| &alias.name), "a function")?;
                if let ([(function, _)], false) = (&functions[..], *ordinality)
                    && let ExprKind::Call(call) = &function.kind
                    && call.args.is_empty()
                    && let name = self.local_name(&call.name)?
                    && let Some(relation) =
                        sextant_system_views::relation_of_function(name.schema(), name.name())
                {
                    self.ctx.note_writer_need(|| writer_need_of_relation(relation.name));
                    return aliased(of_system(relation, &self.catalog_snapshot, call.name.name()), alias);
                }
                if let ([(function, _)], false) = (&functions[..], *ordinality)
                    && let ExprKind::Call(call) = &function.kind
                    && let Some(found) = self.statement_statistics(call)?
                {
                    return aliased(found, alias);
                }
                if let ([(function, _)], false, []) = (&functions[..], *ordinality, &columns[..])
                    && let ExprKind::Json(call) = &function.kind
                    && let ast::JsonFunction::Table(root) = &call.function
                {
                    return self.json_table(call, root, (function.at, alias));
                }
                let functions = TableFunctions { functions, ordinality: *ordinality, alias, columns };
                self.table_functions(&functions)
            }
            FromItem::Query { lateral, query, alias, at } => {
                let name = alias.as_ref().map_or("", |alias| &alias.name);
                let rows = |binder: &mut Self| {
                    binder.nested(|binder| binder.subquery_with_locks(query, name, locks))
                };
                let found = if *lateral { rows(self)? } else { self.without_lateral(rows)? };
                self.alias_item(*at, found, Vec::new(), alias.as_ref())
            }
            FromItem::XmlTable(table) => self.xml_table(table),
            FromItem::Join { .. } => self.joins(item, locks),
        }
    }

    /// Binds TABLESAMPLE as a filter that keeps each row with the given probability. SYSTEM also samples rows, not pages.
    fn sample(&mut self, rel: Rel, sample: &ast::TableSample) -> SqlResult<Rel> {
        if let Rel::Partitions { of, inputs, width } = rel {
            let sampled = |input: Rel| match input {
                Rel::Project(rows, columns) => {
                    Ok(Rel::Project(Box::new(self.sample(*rows, sample)?), columns))
                }
                rows => self.sample(rows, sample),
            };
            return Ok(Rel::Partitions {
                of,
                inputs: inputs.into_iter().map(sampled).collect::<SqlResult<_>>()?,
                width,
            });
        }
        let is_only_parent = matches!(&rel, Rel::Values { rows, .. } if rows.is_empty());
        let is_foreign_partition = matches!(&rel, Rel::Functions(items, _)
            if ForeignScan::of(items).is_some_and(|scan| scan.relation.table.partition_of.is_some()));
        if !is_only_parent && !is_foreign_partition && !matches!(rel, Rel::Table { .. }) {
            let message = "TABLESAMPLE clause can only be applied to tables and materialized views";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let (method, args) = (self.local_name(&sample.method.name)?.name(), &sample.method.args);
        if !matches!(method, "bernoulli" | "system") {
            let message = format!("tablesample method {method} does not exist");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        }
        let [percent] = &args[..] else {
            let message = format!("tablesample method {method} requires 1 argument, not {}", args.len());
            return Err(SqlError::new(INVALID_SAMPLE, message));
        };
        let percent = self.expr(&percent.value, &Scope::default())?;
        let percent = self.coerce(percent, SqlType::FLOAT8, Context::Implicit)?;
        let given = percent.expr.eval(&[], &EvalCx::detached(self.ctx)).ok().map(Cow::into_owned);
        if let Some(Datum::Null) = given {
            return Err(SqlError::new(INVALID_SAMPLE, "TABLESAMPLE parameter cannot be null"));
        }
        if let Some(Datum::Float8(percent)) = given
            && !(0.0..=100.0).contains(&percent)
        {
            let message = "sample percentage must be between 0 and 100";
            return Err(SqlError::new(INVALID_SAMPLE, message));
        }
        // With REPEATABLE, the random number is derived from the seed and the row ID.
        let (rel, random) = match (&sample.seed, rel) {
            (Some(seed), Rel::Table { table, alias, locking, with_id: false }) => {
                let seed = self.expr(seed, &Scope::default())?;
                let seed = self.coerce(seed, SqlType::FLOAT8, Context::Implicit)?;
                if let Expr::Const(Datum::Null) = seed.expr {
                    const INVALID_REPEAT: &str = "2202G";
                    let message = "TABLESAMPLE REPEATABLE parameter cannot be null";
                    return Err(SqlError::new(INVALID_REPEAT, message));
                }
                let place = TypedExpr::new(Expr::Column(table.columns.len()), SqlType::INT8);
                let rel = Rel::Table { table, alias, locking, with_id: true };
                (rel, self.call("_chance_of_row", vec![place, seed])?)
            }
            (Some(_), _) => {
                return Err(SqlError::unsupported(
                    "TABLESAMPLE with REPEATABLE on anything but a plain table scan",
                ));
            }
            (None, rel) => (rel, self.call("random", Vec::new())?),
        };
        let hundred = TypedExpr::new(Expr::Const(Datum::Float8(100.0)), SqlType::FLOAT8);
        let chance = self.arithmetic("*", random, hundred)?;
        let chosen = self.compare(Comparison::Lt, chance, percent)?;
        let width = rel.width() - usize::from(sample.seed.is_some());
        let rel = Rel::Filter(Box::new(rel), chosen.expr);
        Ok(match sample.seed {
            Some(_) => Rel::Project(Box::new(rel), (0..width).map(Expr::Column).collect()),
            None => rel,
        })
    }

    /// Binds a chain of joins from left to right.
    fn joins(&mut self, item: &FromItem, locks: &Locks<'_>) -> SqlResult<(Rel, Scope)> {
        let mut chain = Vec::new();
        let mut first = item;
        while let FromItem::Join { kind, left, right, condition, alias, at } = first {
            chain.push((*kind, right, condition, alias.as_ref(), *at));
            first = left;
        }
        let mut left = self.table_reference(first, locks)?;
        for (kind, right, condition, alias, at) in chain.into_iter().rev() {
            let (right, args) = self.lateral_item(&left.1, right, locks)?;
            let natural = (*condition == JoinCondition::Natural).then(|| {
                let using = JoinCondition::Using(common_names(&left.1, &right.1), None);
                self.note_in(|notes| _ = notes.natural_joins.insert(at.0, using.clone()));
                using
            });
            let condition = natural.as_ref().unwrap_or(condition);
            left = self.join(left, (right, args), (kind, condition), locks)?;
            if let Some(alias) = alias {
                locks.refuse(&alias.name, "a join")?;
                left = self.alias_join(at, left, alias)?;
            }
        }
        Ok(left)
    }

    fn join(
        &mut self,
        left: (Rel, Scope),
        (right, args): ((Rel, Scope), Vec<Expr>),
        (kind, condition): (ast::JoinKind, &JoinCondition),
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let (kind, swap) = match kind {
            ast::JoinKind::Inner => (JoinKind::Inner, false),
            ast::JoinKind::Left => (JoinKind::Left, false),
            ast::JoinKind::Right => (JoinKind::Left, true),
            ast::JoinKind::Full => (JoinKind::Full, false),
        };
        let left = if swap || kind == JoinKind::Full { self.with_presence(left) } else { left };
        let right = if !swap && kind != JoinKind::Inner { self.with_presence(right) } else { right };
        let mut left_out = Vec::new();
        if kind != JoinKind::Inner {
            let lacking = [(swap || kind == JoinKind::Full, &left), (!swap, &right)];
            for (_, (rel, scope)) in lacking.iter().filter(|(lacks, _)| *lacks) {
                locks.refuse_nullable(rel, scope)?;
                left_out.extend(scope.columns.iter().map(|column| column.table_alias.clone()));
            }
            left_out.dedup();
        }
        let widths = (left.1.columns.len(), right.1.columns.len());
        let (left_rel, right_rel) = (left.0, right.0);
        let mut scope = joined(left.1, right.1)?;
        scope.nullable_tables.extend(left_out);
        let (on, merged) = self.join_condition(condition, &mut scope, widths.0, (kind, swap))?;
        let (left_rel, right_rel) = (Box::new(left_rel), Box::new(right_rel));
        let (right_rel, args) = match swap || kind == JoinKind::Full {
            true => (without_left(right_rel, args, &scope.columns[..widths.0])?, Vec::new()),
            false => (right_rel, args),
        };
        let rel = if !args.is_empty() {
            Rel::Apply { kind, left: left_rel, right: right_rel, args, on }
        } else if !swap {
            Rel::Join { kind, left: left_rel, right: right_rel, on }
        } else {
            // Run a RIGHT JOIN as a LEFT JOIN with swapped inputs, then restore the column order with a projection.
            let (l, r) = widths;
            let on = on.map(|mut on| {
                on.shift_columns(&|n| if n < l { n + r } else { n - l });
                on
            });
            let join = Rel::Join { kind, left: right_rel, right: left_rel, on };
            let order = (0..l).map(|n| n + r).chain(0..r).map(Expr::Column).collect();
            Rel::Project(Box::new(join), order)
        };
        if merged.is_empty() {
            return Ok((rel, scope));
        }
        let columns = (0..widths.0 + widths.1).map(Expr::Column).chain(merged).collect();
        Ok((Rel::Project(Box::new(rel), columns), scope))
    }

    /// Binds a join condition. Also returns the merged columns that USING or NATURAL appends to those of both sides.
    fn join_condition(
        &mut self,
        condition: &JoinCondition,
        scope: &mut Scope,
        left: usize,
        (kind, swap): (JoinKind, bool),
    ) -> SqlResult<(Option<Expr>, Vec<Expr>)> {
        let (names, alias): (Vec<String>, _) = match condition {
            JoinCondition::None => return Ok((None, Vec::new())),
            JoinCondition::On(condition) => {
                let why = "set-returning functions are not allowed in JOIN conditions";
                let first = self.subqueries.len();
                let bind = |binder: &mut Self| binder.without_lateral(|binder| binder.expr(condition, scope));
                let typed = self.without_sets(why, bind)?;
                let condition = factor_volatile_or(self.condition(typed, "JOIN/ON")?);
                let condition = self.with_fixed_keys(condition, first);
                return Ok((Some(self.with_parameter_values(condition)), Vec::new()));
            }
            JoinCondition::Using(columns, alias) => (columns.clone(), alias.as_deref()),
            JoinCondition::Natural => return Err(SqlError::internal("a NATURAL join has no column list")),
        };
        let (mut parts, mut merged, mut first) = (Vec::new(), Vec::new(), Vec::new());
        for name in names {
            let a = side_column(scope, 0..left, &name, "left")?;
            let b = side_column(scope, left..scope.columns.len() - merged.len(), &name, "right")?;
            let (left_column, right_column) = (scope.column_ref(a), scope.column_ref(b));
            if self.has_rule_text && self.implied_operator("=", [&left_column, &right_column]).is_some() {
                return Err(SqlError::unsupported(
                    "JOIN ... USING with a user-defined operator in a statement that fires a rule",
                )
                .hint("Use JOIN ... ON."));
            }
            let equal = self.implied_comparison("=", left_column.clone(), right_column.clone())?;
            parts.push(equal.expr);
            [a, b].into_iter().for_each(|n| self.note_column(&scope.columns[n]));
            // The merged column has the common type of both sides. In an outer join, its value comes from the preserved side.
            let either = self.coalesce(vec![left_column, right_column])?;
            let has_type = |n: usize| scope.columns[n].ty.oid == either.ty.oid;
            let is_right = swap || kind == JoinKind::Inner && !has_type(a) && has_type(b);
            let (kept, other) = if is_right { (b, a) } else { (a, b) };
            if kind != JoinKind::Full && alias.is_none() && has_type(kept) {
                scope.columns[other].is_qualified_only = true;
                first.push(kept);
                continue;
            }
            let domain = either.domain;
            let value = match kind {
                JoinKind::Full => either,
                _ => self.coerce(scope.column_ref(kept), either.ty.without_modifier(), Context::Implicit)?,
            };
            [a, b].into_iter().for_each(|n| scope.columns[n].is_qualified_only = true);
            first.push(scope.columns.len());
            let table = alias.unwrap_or_default().to_owned();
            let column = ScopeColumn {
                table_alias: table,
                name,
                ty: value.ty,
                table_oid: 0,
                item_oid: 0,
                attnum: 0,
                is_qualified_only: false,
                is_function_value: false,
                target_use: None,
                virtual_value: None,
                domain,
            };
            scope.columns.push(column);
            merged.push(value.expr);
        }
        scope.show_first(first);
        Ok((Expr::from_conjuncts(parts), merged))
    }

    fn named(
        &mut self,
        (name, only): (&ast::ObjectName, bool),
        alias: Option<&Alias>,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        self.with_names_for(name, |binder| binder.resolve_named((name, only), alias, locks))
    }

    fn resolve_named(
        &mut self,
        (name, only): (&ast::ObjectName, bool),
        alias: Option<&Alias>,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let shown = alias.map_or(name.name(), |alias| &alias.name);
        if !name.is_qualified()
            && let Some((rel, mut scope)) = self.cte_reference(name.name())?
        {
            locks.refuse(shown, "a WITH query")?;
            if let (Some(spellings), Some(_)) = (&self.resolutions, self.source) {
                spellings.record_cte_reference(name);
            }
            scope.columns.iter_mut().for_each(|c| shown.clone_into(&mut c.table_alias));
            return self.alias_item(name.at, (rel, scope), Vec::new(), alias);
        }
        if !name.is_qualified()
            && let Some(given) = self.transition_table(name.name(), shown)
        {
            locks.refuse(shown, "a named tuplestore")?;
            return aliased(given, alias);
        }
        let local = self.local_relation_name(name)?;
        if let Some(relation) = self.system_relation(local) {
            let locked = locks.lock_for(shown).and_then(|locking| relation.with_locking(locking));
            if locked.is_none() {
                locks.refuse(shown, "a system catalog")?;
            }
            if self.ctx.computes_key() {
                let message = "a function in an index or partition key cannot read system catalogs";
                return Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message));
            }
            self.ctx.note_writer_need(|| writer_need_of_relation(relation.name));
            self.use_relation(relation.oid, read_privileges(locks.lock_for(shown).is_some()));
            self.note_in(|notes| {
                notes.relations.insert(name.at.0, relation.oid);
            });
            let mut read =
                match self.catalog_snapshot.table(relation.oid).filter(|_| is_read_on_demand(relation.oid)) {
                    Some(table) => self.large_object_catalog(relation, table.clone(), shown)?,
                    None => of_system(relation, &self.catalog_snapshot, shown),
                };
            if let (Rel::System(source, _), Some(locked)) = (&mut read.0, locked) {
                *source = locked;
            }
            return aliased(read, alias);
        }
        let found =
            self.find_relation(name)?.ok_or_else(|| self.with_position(undefined_table(name), name.at))?;
        let shown = shown.to_owned();
        if let Relation::View(view) = &found {
            let (rel, mut scope) = self.read_view(view, shown, locks)?;
            self.apply_recorded_column_names(view.oid, &mut scope);
            return self.alias_relation((&found, name.at), (rel, scope), alias);
        }
        if let Relation::Sequence(sequence) = &found {
            locks.refuse(&shown, "a sequence")?;
            self.use_relation(sequence.oid, read_privileges(false));
            self.ctx.note_writer_need(|| WriterNeed::UnlessDeclared);
            return aliased(of_sequence(sequence, &shown), alias);
        }
        let (rel, mut scope) = self.rows_of_table((name, only), &shown, locks)?;
        self.apply_recorded_column_names(found.oid(), &mut scope);
        self.alias_relation((&found, name.at), (rel, scope), alias)
    }

    /// Binds the large object catalogs, which are read from their underlying tables.
    fn large_object_catalog(
        &mut self,
        relation: &'static SystemRelation,
        table: Arc<TableInfo>,
        shown: &str,
    ) -> SqlResult<(Rel, Scope)> {
        let scope = Scope::for_table(&table, "");
        let row_id = self.uses_system_columns.then(|| id_column(&table, shown));
        let rows = Locks::none().with_system_columns(self.uses_system_columns).scan(table, shown.to_owned());
        let mut values = Vec::with_capacity(relation.columns.len());
        for (n, (_, ty)) in relation.columns.iter().enumerate() {
            let value = scope.column_ref(n);
            // ACLs are stored with role OIDs and must be converted for display.
            values.push(if value.ty.oid == ty.oid {
                value.expr
            } else {
                self.call("_shown_acl", vec![value])?.expr
            });
        }
        let (_, mut scope) = of_system(relation, &self.catalog_snapshot, shown);
        if let Some(row_id) = row_id {
            values.push(Expr::Column(relation.columns.len()));
            scope.columns.push(row_id);
        }
        Ok((Rel::Project(Box::new(rows), values), scope))
    }

    /// Binds a table scan, with the row locking that `locks` specifies for the alias `shown`.
    pub(super) fn rows_of_table(
        &mut self,
        (name, only): (&ast::ObjectName, bool),
        shown: &str,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let is_locked = locks.lock_for(shown).is_some();
        let lock = if is_locked { TableLock::RowShare } else { TableLock::AccessShare };
        let table = self.resolve_table(name, lock)?;
        self.use_relation(table.oid, read_privileges(is_locked));
        if table.is_foreign {
            self.ctx.note_writer_need(|| WriterNeed::UnlessDeclared);
            let (rel, scope) = self.foreign_rows(&table, shown, locks)?;
            return Ok((self.with_virtual_values(rel, &table)?, scope));
        }
        let secured = table.clone();
        let parts =
            if only { self.catalog_snapshot.partitions(&table) } else { self.visible_hierarchy(&table) };
        let (rel, scope) = match parts {
            None => locks.table(table, shown.to_owned()),
            Some(partitions) => {
                let marks = locks.needs_table_oids();
                let read = |leaf| locks.scan(leaf, shown.to_owned());
                let mut scope = Scope::for_table(&table, shown);
                if marks {
                    scope.columns.extend([id_column(&table, shown), table_column(&table, shown)]);
                }
                match only {
                    true => (Rel::Values { rows: Vec::new(), width: scope.columns.len() }, scope),
                    false => {
                        let local = self.scan_partitions(&partitions, lock, marks, &read);
                        let scan = |one| ForeignScan::new(one, shown.to_owned(), locks.lock_for(shown));
                        let foreign = self.foreign_relations_in(&table)?.into_iter().map(scan);
                        (self.with_foreign_partitions(local, lock, foreign), scope)
                    }
                }
            }
        };
        let rel = self.apply_row_security(rel, &secured, is_locked)?;
        Ok((self.with_virtual_values(rel, &secured)?, scope))
    }
}

pub(super) fn of_system(
    relation: &'static SystemRelation,
    view: &CatalogSnapshot,
    table: &str,
) -> (Rel, Scope) {
    let column = |(n, (_, ty)): (usize, &(&str, SqlType))| ScopeColumn {
        table_alias: table.to_owned(),
        name: super::system_relations::scope_name(relation, n),
        ty: *ty,
        table_oid: relation.oid,
        item_oid: relation.oid,
        attnum: n as i16 + 1,
        is_qualified_only: n >= relation.listed_width(),
        is_function_value: false,
        target_use: None,
        virtual_value: None,
        domain: ValueDomain::Unknown,
    };
    let columns = relation.columns.iter().enumerate().map(column).collect();
    (Rel::System(relation, relation.size(view)), Scope { columns, ..Scope::default() })
}

/// Supplies the outer references (`args`) of the right side of a RIGHT or FULL join. They may refer to enclosing queries; a
/// reference to the left side is an error.
fn without_left(right: Box<Rel>, args: Vec<Expr>, left: &[ScopeColumn]) -> SqlResult<Box<Rel>> {
    let mut columns = Vec::new();
    args.iter().for_each(|arg| arg.collect_columns(&mut columns));
    if let Some(first) = columns.iter().min() {
        let message =
            format!("invalid reference to FROM-clause entry for table \"{}\"", left[*first].table_alias);
        return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
            .detail("The combining JOIN type must be INNER or LEFT for a LATERAL reference."));
    }
    if args.is_empty() {
        return Ok(right);
    }
    Ok(Box::new(Rel::Apply { kind: JoinKind::Inner, left: Box::new(Rel::SingleRow), right, args, on: None }))
}

/// Returns the column names that a NATURAL join of two relations merges.
fn common_names(left: &Scope, right: &Scope) -> Vec<String> {
    let names = |side: &Scope| {
        side.star_columns().into_iter().map(|n| side.columns[n].name.clone()).collect::<Vec<_>>()
    };
    let right: HashSet<String> = names(right).into_iter().collect();
    names(left).into_iter().filter(|name| right.contains(name)).collect()
}

/// Finds a USING column on one side of a join.
fn side_column(scope: &Scope, side: Range<usize>, name: &str, which: &str) -> SqlResult<usize> {
    let mut found = side.filter(|n| scope.columns[*n].name == name && !scope.columns[*n].is_qualified_only);
    match (found.next(), found.next()) {
        (Some(n), None) => Ok(n),
        (None, _) => {
            let message =
                format!("column \"{name}\" specified in USING clause does not exist in {which} table");
            Err(SqlError::new(sqlstate::UNDEFINED_COLUMN, message))
        }
        (Some(_), Some(_)) => {
            let message = format!("common column name \"{name}\" appears more than once in {which} table");
            Err(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message))
        }
    }
}

/// Improves the "missing FROM-clause entry" error when the table exists but is not visible without LATERAL.
fn add_lateral_hint(error: SqlError, left: &Scope) -> SqlError {
    let is_missing = |c: &&ScopeColumn| {
        error.message == format!("missing FROM-clause entry for table \"{}\"", c.table_alias)
    };
    if error.sqlstate != sqlstate::UNDEFINED_TABLE {
        return error;
    }
    let Some(column) = left.columns.iter().find(is_missing) else { return error };
    let table = &column.table_alias;
    let message = format!("invalid reference to FROM-clause entry for table \"{table}\"");
    let hint = format!(
        "There is an entry for table \"{table}\", but it cannot be referenced from this part of the query."
    );
    let invalid = SqlError::new(sqlstate::UNDEFINED_TABLE, message).hint(hint);
    match error.position {
        Some(position) => invalid.position(position),
        None => invalid,
    }
}

/// Whether a FROM item may reference the preceding items. Functions may do so even without LATERAL.
fn is_lateral(item: &FromItem) -> bool {
    match item {
        FromItem::Function { .. } | FromItem::XmlTable(_) => true,
        FromItem::Query { lateral, .. } => *lateral,
        FromItem::Join { left, right, .. } => is_lateral(left) || is_lateral(right),
        FromItem::Table { .. } => false,
    }
}

/// Binds a sequence as a one-row table that shows its current state.
fn of_sequence(sequence: &SequenceInfo, shown: &str) -> (Rel, Scope) {
    let asked = |function: &'static sextant_expr::Function| {
        let args = vec![Expr::Const(Datum::Oid(sequence.oid))];
        let types = vec![SqlType::OID];
        Expr::Call(Box::new(Call {
            function,
            args,
            arg_types: types,
            result_type: function.result,
            expands_variadic: false,
        }))
    };
    let column = |(n, (name, ty)): (usize, (&str, SqlType))| ScopeColumn {
        table_alias: shown.to_owned(),
        name: name.to_owned(),
        ty,
        table_oid: sequence.oid,
        item_oid: sequence.oid,
        attnum: n as i16 + 1,
        is_qualified_only: false,
        is_function_value: false,
        target_use: None,
        virtual_value: None,
        domain: ValueDomain::Unknown,
    };
    let names = [("last_value", SqlType::INT8), ("log_cnt", SqlType::INT8), ("is_called", SqlType::BOOL)];
    let columns = names.into_iter().enumerate().map(column).collect();
    let row = vec![
        asked(&sextant_functions::LAST_VALUE),
        Expr::Const(Datum::Int8(0)),
        asked(&sextant_functions::IS_CALLED),
    ];
    (Rel::Project(Box::new(Rel::SingleRow), row), Scope { columns, ..Scope::default() })
}

pub(super) fn scope_from_columns(
    columns: &[sextant_session::Column],
    domains: &[ValueDomain],
    table: &str,
) -> Scope {
    let columns = columns.iter().enumerate().map(|(n, c)| ScopeColumn {
        table_alias: table.to_owned(),
        name: c.name.clone(),
        ty: c.ty,
        table_oid: c.table_oid,
        item_oid: 0,
        attnum: c.attnum,
        is_qualified_only: false,
        is_function_value: false,
        target_use: None,
        virtual_value: None,
        domain: domains.get(n).copied().unwrap_or_default(),
    });
    Scope { columns: columns.collect(), ..Scope::default() }
}

/// Applies a table alias and its column names to a scope.
pub(super) fn aliased((rel, mut scope): (Rel, Scope), alias: Option<&Alias>) -> SqlResult<(Rel, Scope)> {
    let Some(alias) = alias else { return Ok((rel, scope)) };
    let hidden = |c: &ScopeColumn| c.is_qualified_only && c.is_named() && !is_hidden(c);
    for column in &mut scope.columns {
        if hidden(column) {
            column.table_alias.clear()
        } else {
            alias.name.clone_into(&mut column.table_alias)
        }
    }
    renamed((rel, scope), &alias.name, &alias.columns)
}

/// Renames the first columns of a scope to `names`.
pub(super) fn renamed(
    (rel, mut scope): (Rel, Scope),
    table: &str,
    names: &[String],
) -> SqlResult<(Rel, Scope)> {
    let mut live = scope.star_columns().into_iter();
    for name in names {
        let Some(target) = live.next() else {
            let message = format!(
                "table \"{table}\" has {} columns available but {} columns specified",
                scope.star_columns().len(),
                names.len()
            );
            return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message));
        };
        scope.columns[target].name.clone_from(name);
    }
    Ok((rel, scope))
}

pub(super) fn joined(left: Scope, right: Scope) -> SqlResult<Scope> {
    let tables: HashSet<&str> = left.columns.iter().map(|c| c.table_alias.as_str()).collect();
    if let Some(twice) =
        right.columns.iter().find(|c| !c.table_alias.is_empty() && tables.contains(c.table_alias.as_str()))
    {
        return Err(SqlError::new(
            sqlstate::DUPLICATE_ALIAS,
            format!("table name \"{}\" specified more than once", twice.table_alias),
        ));
    }
    Ok(left.beside(right))
}

pub(super) fn cross(left: (Rel, Scope), right: (Rel, Scope), args: Vec<Expr>) -> SqlResult<(Rel, Scope)> {
    let scope = joined(left.1, right.1)?;
    let (kind, left, right, on) = (JoinKind::Inner, Box::new(left.0), Box::new(right.0), None);
    let rel = match args.is_empty() {
        true => Rel::Join { kind, left, right, on },
        false => Rel::Apply { kind, left, right, args, on },
    };
    Ok((rel, scope))
}
