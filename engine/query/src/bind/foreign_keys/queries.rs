//! Builds the queries behind a foreign key: the search for the rows that reference one key, and the joins that validate all rows.
//!
//! They are built from table definitions, so privileges, row security, rules and user-defined operators do not affect them.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::rel::{JoinKind, Rel};
use sextant_expr::{Call, Expr};
use sextant_planner::Plan;
use sextant_session::session::debug_switches::RewriteMode;
use sextant_session::session::planner_switches::{Method, PlannerSwitches};
use sextant_tables::txn::TableLock;
use sextant_values::cast::cast;
use sextant_values::{Comparison, Datum, FormatContext, SqlError, SqlResult, SqlType, compare, oids};

use super::{ForeignKeyLink, are_key_compatible, as_integer, as_key};
use crate::bind::coerce::convert;
use crate::bind::operator::is_integer;
use crate::bind::{Binder, TypedExpr};

/// The types of a referencing column and of the column that it references.
#[derive(Clone, Copy)]
pub(super) struct ColumnPair {
    own: SqlType,
    referenced: SqlType,
}

impl ColumnPair {
    /// Whether at most one value of the referencing type equals a referenced value. That value is then searched for, so that the
    /// column's indexes and partitions apply.
    fn is_reversible(self) -> bool {
        use oids::{BPCHAR, DATE, FLOAT4, FLOAT8, INT2, INT4, INT8, NUMERIC, TIMESTAMP, TIMESTAMPTZ};
        are_key_compatible(self.own, self.referenced)
            || match (self.own.oid, self.referenced.oid) {
                (INT2 | INT4 | INT8, NUMERIC) | (INT2 | INT4 | FLOAT4, FLOAT8) => true,
                (DATE | TIMESTAMP, TIMESTAMP | TIMESTAMPTZ) | (oids::TIME, oids::TIMETZ) => true,
                (BPCHAR, oids::TEXT | oids::VARCHAR) => self.referenced.collation.order.is_deterministic(),
                _ => false,
            }
    }

    /// Whether the search compares values as the referencing column itself does.
    pub(super) fn has_own_equality(self) -> bool {
        self.is_reversible() && self.own.collation.order.has_same_equality(self.referenced.collation.order)
    }

    fn search_value(self, value: &Datum) -> Option<Datum> {
        if are_key_compatible(self.own, self.referenced) {
            return as_integer(value, self.own);
        }
        if value.is_null() || !self.is_reversible() {
            return Some(value.clone());
        }
        let own = cast(value, self.referenced, self.own.without_modifier(), false, &FormatContext::default())
            .ok()?;
        let back = as_key(&own, self.own, self.referenced).ok()?;
        compare(&back, value, self.referenced)?.is_eq().then_some(own)
    }

    /// Tests the referencing column itself for NULL, and not the fields of a composite value.
    fn null_test(self, own: Expr, is_null: bool) -> Expr {
        match self.own.is_row() {
            true => Expr::Distinct(is_null, self.own, Box::new((own, Expr::Const(Datum::Null)))),
            false => Expr::IsNull(!is_null, Box::new(own)),
        }
    }

    /// Compares the referencing column with a result of [`ColumnPair::search_value`].
    fn equals_search_value(self, own: Expr, value: Expr) -> Expr {
        match self.is_reversible() {
            true => equality(self.own.with_collation(self.referenced.collation), own, value),
            false => self.equals_referenced(own, value),
        }
    }

    /// Compares the referencing column with a value of the referenced type.
    fn equals_referenced(self, own: Expr, value: Expr) -> Expr {
        if are_key_compatible(self.own, self.referenced) {
            let is_wider = is_integer(self.own) && self.own.len() > self.referenced.len();
            return equality(if is_wider { self.own } else { self.referenced }, own, value);
        }
        let (own, ty) = (TypedExpr::new(own, self.own), self.referenced.without_modifier());
        let zoned = [SqlType::TEXT, SqlType::TIMESTAMP];
        // Like `as_key`, this ignores the session's time zone.
        if ty.oid == oids::TIMESTAMPTZ
            && let Ok(found) = sextant_functions::find("timezone", &zoned)
        {
            let call = Call {
                function: found.function,
                args: vec![Expr::Const(Datum::text("UTC")), convert(own, SqlType::TIMESTAMP, false).expr],
                arg_types: zoned.to_vec(),
                result_type: ty,
                expands_variadic: false,
            };
            return equality(ty, Expr::Call(Box::new(call)), value);
        }
        equality(ty, convert(own, ty, false).expr, value)
    }
}

fn equality(ty: SqlType, left: Expr, right: Expr) -> Expr {
    let is_text = matches!(ty.oid, oids::VARCHAR | oids::NAME | oids::CHAR);
    let ty = if is_text { SqlType::TEXT.with_collation(ty.collation) } else { ty.without_modifier() };
    Expr::Compare(Comparison::Eq, ty.for_equality_comparison(), Box::new((left, right)))
}

fn overlap(ty: SqlType, left: Expr, right: Expr) -> SqlResult<Expr> {
    let found = sextant_functions::find("&&", &[ty, ty]);
    let function = found.map_err(|_| SqlError::internal("a period has no overlap operator"))?.function;
    let (args, arg_types) = (vec![left, right], vec![ty; 2]);
    Ok(Expr::Call(Box::new(Call {
        function,
        args,
        arg_types,
        result_type: SqlType::BOOL,
        expands_variadic: false,
    })))
}

fn scan(table: Arc<TableInfo>, with_id: bool) -> Rel {
    Rel::Table { alias: table.name.clone(), table, locking: None, with_id }
}

fn filtered(rows: Rel, conditions: Vec<Expr>) -> Rel {
    match Expr::from_conjuncts(conditions) {
        Some(condition) => Rel::Filter(Box::new(rows), condition),
        None => rows,
    }
}

impl ForeignKeyLink {
    pub(super) fn column_pairs(&self) -> impl Iterator<Item = ColumnPair> {
        self.foreign_key.columns.iter().zip(&self.foreign_key.parent_columns).map(|(own, other)| ColumnPair {
            own: self.referencing_table.columns[*own].ty,
            referenced: self.referenced_table.columns[*other].ty,
        })
    }

    /// Gives the integers of a key the sizes of the referenced columns. Returns `None` if one is out of range.
    pub(super) fn key_in_referenced_types(&self, key: &[Datum]) -> Option<Vec<Datum>> {
        self.column_pairs().zip(key).map(|(pair, value)| as_integer(value, pair.referenced)).collect()
    }

    /// Returns the parameters of [`ForeignKeyLink::search_plan`], or `None` if no row can reference the key.
    pub fn search_values(&self, key: &[Datum]) -> Option<Vec<Datum>> {
        self.column_pairs().zip(key).map(|(pair, value)| pair.search_value(value)).collect()
    }

    /// Returns the plan that finds the rows that reference a key. Their last column is the row ID. A NULL in the key, which
    /// violates MATCH FULL, matches NULL.
    pub fn search_plan(&self, key: &[Datum]) -> Arc<Plan> {
        let plan = || {
            let columns = self.foreign_key.columns.iter().map(|n| Expr::Column(*n));
            let conditions =
                columns.zip(self.column_pairs()).enumerate().map(|(at, (column, pair))| {
                    match key[at].is_null() {
                        true => pair.null_test(column, true),
                        false => pair.equals_search_value(column, Expr::Param(at)),
                    }
                });
            let rows = filtered(scan(self.referencing_table.clone(), true), conditions.collect());
            let id = self.referencing_table.columns.len();
            let needed = (0..=id).map(|n| n == id).collect();
            // The rows are locked and read anyway, so an index-only scan would save nothing.
            let switches = PlannerSwitches::ALL_ENABLED.without(Method::IndexOnlyScan);
            Arc::new(sextant_planner::plan_for_needed_columns(rows, needed, RewriteMode::On(switches)))
        };
        if key.iter().any(Datum::is_null) { plan() } else { self.search.get_or_init(plan).clone() }
    }

    /// Whether the last column of the key is a PERIOD, which the periods of the referenced rows must cover together.
    pub fn has_period(&self) -> bool {
        self.referenced_index.temporal_key().is_some()
    }

    /// For a key with a period, returns the plan that finds the referenced or the referencing rows whose other columns equal its
    /// parameters, and whose period overlaps the last parameter. A result has the period and the row ID.
    pub fn overlap_plan(&self, of_referenced: bool) -> SqlResult<Arc<Plan>> {
        if let Some(plan) = self.overlap_searches[usize::from(of_referenced)].get() {
            return Ok(plan.clone());
        }
        let (table, columns) = match of_referenced {
            true => (&self.referenced_table, &self.foreign_key.parent_columns),
            false => (&self.referencing_table, &self.foreign_key.columns),
        };
        let mut conditions = Vec::with_capacity(columns.len());
        for (at, (n, pair)) in columns.iter().zip(self.column_pairs()).enumerate() {
            let (column, value, ty) = (Expr::Column(*n), Expr::Param(at), pair.referenced);
            conditions.push(match (at + 1 == columns.len(), of_referenced) {
                (true, _) => overlap(ty, column, value)?,
                (false, true) => equality(ty, column, value),
                (false, false) => pair.equals_search_value(column, value),
            });
        }
        let output =
            columns.last().into_iter().chain([&table.columns.len()]).map(|n| Expr::Column(*n)).collect();
        let rows = Rel::Project(Box::new(filtered(scan(table.clone(), true), conditions)), output);
        let switches = PlannerSwitches::ALL_ENABLED.without(Method::IndexOnlyScan);
        let plan = sextant_planner::plan_for_needed_columns(rows, vec![true; 2], RewriteMode::On(switches));
        Ok(self.overlap_searches[usize::from(of_referenced)].get_or_init(|| Arc::new(plan)).clone())
    }

    /// Returns the parameters of [`ForeignKeyLink::overlap_plan`], or `None` if no row can have the key.
    pub fn overlap_values(&self, key: &[Datum], of_referenced: bool) -> Option<Vec<Datum>> {
        if of_referenced { self.key_in_referenced_types(key) } else { self.search_values(key) }
    }

    /// Returns a query for the referencing columns of the rows that their NULLs do not exempt, followed by one more column.
    pub fn all_referencing_keys(&self) -> Rel {
        self.referencing_keys(scan(self.referencing_table.clone(), false), 0)
    }

    /// Returns the key columns, followed by `tag`, of the referencing rows that their NULLs do not exempt.
    fn referencing_keys(&self, rows: Rel, tag: usize) -> Rel {
        let columns = || self.foreign_key.columns.iter().map(|n| Expr::Column(*n));
        let mut present: Vec<Expr> =
            columns().zip(self.column_pairs()).map(|(column, pair)| pair.null_test(column, false)).collect();
        if self.foreign_key.full && present.len() > 1 {
            present = vec![Expr::Or(present)];
        }
        let output = columns().chain([Expr::Const(Datum::Int8(tag as i64))]);
        Rel::Project(Box::new(filtered(rows, present)), output.collect())
    }
}

impl Binder<'_> {
    /// Returns a query for the rows that violate a foreign key. `links` has the key's link for each table to validate, and must not be
    /// empty. A result has the referencing columns and the position of its link.
    pub fn violating_rows(&mut self, links: &[Arc<ForeignKeyLink>]) -> Rel {
        let mut tables = Vec::with_capacity(links.len());
        for (n, link) in links.iter().enumerate() {
            tables.push(link.referencing_keys(scan(link.referencing_table.clone(), false), n));
        }
        let left = if tables.len() == 1 { tables.remove(0) } else { Rel::Append(tables) };
        let (link, width) = (&links[0], left.width());
        let pairs = link.column_pairs().zip(&link.foreign_key.parent_columns).enumerate();
        let on =
            pairs.map(|(at, (pair, n))| pair.equals_referenced(Expr::Column(at), Expr::Column(width + n)));
        let right = self.referenceable_rows(&link.referenced_table);
        let on = Expr::from_conjuncts(on.collect());
        Rel::Join { kind: JoinKind::Anti, left: Box::new(left), right: Box::new(right), on }
    }

    /// Scans a table without the partitions that are being detached, which an old snapshot would still see.
    fn referenceable_rows(&mut self, root: &Arc<TableInfo>) -> Rel {
        let view = self.catalog_snapshot.clone();
        let Some(parts) = view.partitions(root) else { return scan(root.clone(), false) };
        let stays = |leaf: &Arc<TableInfo>| {
            let levels = view.partition_ancestors(leaf.oid).into_iter();
            !levels.take_while(|oid| *oid != root.oid).any(|oid| view.is_detach_pending(oid))
        };
        if parts.leaves().iter().all(stays) {
            return self.scan_partitions(&parts, TableLock::AccessShare, false, &|table| scan(table, false));
        }
        let mut inputs = vec![Rel::Values { rows: Vec::new(), width: root.columns.len() }];
        for leaf in parts.leaves().iter().filter(|leaf| stays(leaf)) {
            let places = root.column_map_to(leaf);
            let columns = places.iter().map(|at| at.map_or(Expr::Const(Datum::Null), Expr::Column));
            inputs.push(Rel::Project(Box::new(scan(leaf.clone(), false)), columns.collect()));
        }
        Rel::Append(inputs)
    }

    /// Returns a query for the keys of the link's referenced table that a row references.
    pub fn referenced_keys(&mut self, link: &ForeignKeyLink) -> Rel {
        let [left, right] = [&link.referenced_table, &link.referencing_table].map(|table| {
            Box::new(match self.catalog_snapshot.partitions_with_pending(table) {
                Some(parts) => {
                    self.scan_partitions(&parts, TableLock::AccessShare, false, &|leaf| scan(leaf, false))
                }
                None => scan(table.clone(), false),
            })
        });
        let (key, width) = (&link.foreign_key, left.width());
        let pairs = link.column_pairs().zip(key.columns.iter().zip(&key.parent_columns));
        let on = pairs.map(|(pair, (own, n))| {
            let (own, other) = (Expr::Column(width + own), Expr::Column(*n));
            let is_period = link.has_period() && key.parent_columns.last() == Some(n);
            let overlaps =
                is_period.then(|| overlap(pair.referenced, own.clone(), other.clone()).ok()).flatten();
            overlaps.unwrap_or_else(|| pair.equals_referenced(own, other))
        });
        let join = Rel::Join { kind: JoinKind::Semi, left, right, on: Expr::from_conjuncts(on.collect()) };
        Rel::Project(Box::new(join), key.parent_columns.iter().map(|n| Expr::Column(*n)).collect())
    }
}
