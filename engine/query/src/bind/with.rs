//! Binds WITH clauses. Each CTE is bound once, where it is defined, and can reference the CTEs before it. With RECURSIVE, it can
//! also reference itself and later ones.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{Cte, Rel, WorkingTable};
use sextant_parser::ast::{CommonTableExpr, Statement, With};
use sextant_parser::{Node, walk_query};
use sextant_session::Column;
use sextant_session::statement::RuleExpansion;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::from::{renamed, scope_from_columns};
use super::{Binder, BoundDelete, BoundInsert, BoundQuery, BoundUpdate, Scope};
use crate::rewrite::rewrite;

/// The bound statement of a data-modifying CTE.
#[derive(Debug)]
pub enum BoundModifyingCte {
    Insert(BoundInsert),
    Update(BoundUpdate),
    Delete(BoundDelete),
    Merge(super::BoundMerge),
}

/// A CTE name that is in scope.
pub(super) struct CteBinding {
    name: String,
    source: Source,
    scope: Scope,
    /// The range of the statement's subqueries that belong to this CTE.
    subqueries: Range<usize>,
    used: bool,
    /// The number of references to this CTE, excluding those listed in another CTE's `inputs`.
    other_references: usize,
    /// The CTEs of the same WITH that are read only when this one runs, by their position in binding order.
    inputs: Vec<usize>,
}

enum Source {
    /// An ordinary CTE. `args` are its outer references, as expressions at nesting `level`.
    Query { query: Arc<Cte>, args: Vec<Expr>, level: usize },
    /// The self-reference in a recursive term. `within_expressions` is the subquery nesting depth of that term.
    Itself { table: Arc<WorkingTable>, within_expressions: usize },
    /// The self-reference in the non-recursive term, where using it is an error.
    Early,
    /// A data-modifying CTE without RETURNING, which cannot be read.
    Nothing(Arc<Cte>),
}

impl Binder<'_> {
    /// Runs `f` with the CTEs of a WITH clause in scope.
    pub(super) fn with<T>(
        &mut self,
        with: Option<&With>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let Some(with) = with else { return f(self) };
        let known = self.common.len();
        let result = self.common_tables(with).and_then(|()| f(self));
        postpone_unread_changes(&self.common[known..]);
        for read in self.common[known..].iter().filter(|common| common.used) {
            if let Source::Query { query, .. } = &read.source
                && query.changes_rows
            {
                self.read_modifying_ctes.push(query.clone());
            }
        }
        for unused in self.common.drain(known..).filter(|common| !common.used) {
            if matches!(&unused.source, Source::Query { query, .. } if !query.changes_rows) {
                // The CTE is never read, so its subqueries must not run.
                for subquery in &mut self.subqueries[unused.subqueries] {
                    subquery.rel = Rel::Values { rows: Vec::new(), width: subquery.rel.width() };
                }
            }
        }
        result
    }

    /// Records whether a node that has just been bound may notice the side effects of an earlier CTE.
    pub(super) fn note_session_state(&mut self, node: &Expr) {
        let part = self.modifying_ctes.len();
        match node {
            Expr::Call(_) if part > 0 => self.observes_modifying_ctes |= node.uses_session_state(),
            Expr::NextVal(sequence) => {
                match self.drawn_sequences.iter().find(|(oid, _)| *oid == sequence.oid) {
                    Some((_, first)) => self.observes_modifying_ctes |= *first < part,
                    None => self.drawn_sequences.push((sequence.oid, part)),
                }
            }
            _ => {}
        }
    }

    /// Returns the data-modifying CTEs whose readers may notice the side effects of each row.
    pub fn observed_ctes(&self) -> Vec<Arc<Cte>> {
        if self.observes_modifying_ctes { self.read_modifying_ctes.clone() } else { Vec::new() }
    }

    fn common_tables(&mut self, with: &With) -> SqlResult<()> {
        let mut positions = HashMap::with_capacity(with.queries.len());
        for (n, table) in with.queries.iter().enumerate() {
            if positions.insert(table.name.as_str(), n).is_some() {
                let message = format!("WITH query name \"{}\" specified more than once", table.name);
                return Err(self.with_position(SqlError::new(sqlstate::DUPLICATE_ALIAS, message), table.at));
            }
        }
        let first = self.common.len();
        if !with.recursive {
            for table in &with.queries {
                self.add_cte(table, false, first)?;
            }
            return Ok(());
        }
        let named: Vec<Vec<usize>> = with.queries.iter().map(|table| names_of(table, &positions)).collect();
        let mut is_done = vec![false; with.queries.len()];
        for _ in &with.queries {
            let is_ready =
                |n: &usize| !is_done[*n] && named[*n].iter().all(|other| other == n || is_done[*other]);
            let Some(n) = (0..with.queries.len()).find(is_ready) else {
                let message = "mutual recursion between WITH items is not implemented";
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            };
            self.add_cte(&with.queries[n], named[n].contains(&n), first)?;
            is_done[n] = true;
        }
        Ok(())
    }

    /// Binds a CTE and brings it into scope. The CTEs of its WITH clause start at index `first`.
    fn add_cte(&mut self, table: &CommonTableExpr, is_recursive: bool, first: usize) -> SqlResult<()> {
        let before: Vec<usize> = self.common[first..].iter().map(|cte| cte.other_references).collect();
        let changes = self.modifying_ctes.len();
        let mut new = self.common_table(table, is_recursive)?;
        // Record no `inputs` for a CTE with nested data-modifying CTEs, because
        // those may read other CTEs before the main statement runs.
        if self.modifying_ctes.len() <= changes + 1 {
            for (n, (cte, before)) in self.common[first..].iter_mut().zip(before).enumerate() {
                if std::mem::replace(&mut cte.other_references, before) > before {
                    new.inputs.push(n);
                }
            }
        }
        self.common.push(new);
        Ok(())
    }

    fn common_table(&mut self, table: &CommonTableExpr, is_recursive: bool) -> SqlResult<CteBinding> {
        if !is_recursive && (table.search.is_some() || table.cycle.is_some()) {
            return Err(SqlError::syntax("WITH query is not recursive"));
        }
        let (first, level) = (self.subqueries.len(), self.around.len());
        let outer = self.aggregates.take();
        // Collect the CTE's outer references separately, because it may be read from a deeper query level.
        let bind = |binder: &mut Self| match &*table.statement {
            Statement::Query(query) if is_recursive => {
                binder.nested(|binder| binder.recursive(table, query)).map(|bound| (bound, true, None))
            }
            Statement::Query(query) => {
                binder.nested(|binder| binder.bind_query(query)).map(|bound| (bound, false, None))
            }
            change => binder.common_change(change).map(|(bound, change)| (bound, true, Some(change))),
        };
        let bound = self.with_depth(|binder| binder.with_outer_scope(&Scope::default(), bind));
        self.aggregates = outer;
        let (((BoundQuery { rel, columns, domains }, runs_once, change), args), depth) = bound?;
        let scope = scope_from_columns(&columns, &domains, &table.name);
        let (rel, scope) = renamed((rel, scope), &table.name, &table.columns)?;
        let subqueries = first..self.subqueries.len();
        let mut query =
            Cte::new(&table.name, rel, table.materialized, runs_once, self.ctx.execution_paths().rewrites);
        query.changes_rows = change.is_some();
        query.depth = depth;
        let query = Arc::new(query);
        let is_silent = change.is_some() && columns.is_empty();
        if let Some(change) = change {
            self.modifying_ctes.push((query.clone(), change));
        }
        let source = if is_silent { Source::Nothing(query) } else { Source::Query { query, args, level } };
        Ok(CteBinding {
            name: table.name.clone(),
            source,
            scope,
            subqueries,
            used: false,
            other_references: 0,
            inputs: Vec::new(),
        })
    }

    /// Binds a data-modifying CTE. The relation is a placeholder, because the RETURNING rows are produced before the CTE is read.
    fn common_change(&mut self, change: &Statement) -> SqlResult<(BoundQuery, BoundModifyingCte)> {
        if self.depth > 0 {
            let message = "WITH clause containing a data-modifying statement must be at the top level";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        self.change_with_rules(change, None)
    }

    /// Binds the statement of a data-modifying CTE, or the action of the rule that replaces it. `fired` is the rule expansion that
    /// produced the statement.
    fn change_with_rules(
        &mut self,
        change: &Statement,
        fired: Option<&Arc<RuleExpansion>>,
    ) -> SqlResult<(BoundQuery, BoundModifyingCte)> {
        if let Some(made) = rewrite(self, change, fired)? {
            let (action, fired) = made.into_single_statement("data-modifying statements in WITH")?;
            self.use_rewritten_statement(change)?;
            return self.as_rule_action(&fired, |binder| binder.change_with_rules(&action, Some(&fired)));
        }
        let (change, columns): (BoundModifyingCte, Vec<Column>) = match change {
            Statement::Insert(insert) => {
                let mut bound = self.bind_insert(insert)?;
                let columns = std::mem::take(&mut bound.returning.columns);
                (BoundModifyingCte::Insert(bound), columns)
            }
            Statement::Update(update) => {
                let mut bound = self.bind_update(update)?;
                let columns = std::mem::take(&mut bound.returning.columns);
                (BoundModifyingCte::Update(bound), columns)
            }
            Statement::Delete(delete) => {
                let mut bound = self.bind_delete(delete)?;
                let columns = std::mem::take(&mut bound.returning.columns);
                (BoundModifyingCte::Delete(bound), columns)
            }
            Statement::Merge(merge) => {
                let mut bound = self.bind_merge(merge)?;
                let columns = std::mem::take(&mut bound.returning.columns);
                (BoundModifyingCte::Merge(bound), columns)
            }
            _ => {
                return Err(SqlError::unsupported(
                    "a statement other than SELECT, INSERT, UPDATE, DELETE or MERGE in WITH",
                ));
            }
        };
        let rel = Rel::Values { rows: Vec::new(), width: columns.len() };
        Ok((BoundQuery { rel, columns, domains: std::mem::take(&mut self.result_domains) }, change))
    }

    /// Runs `f` with `name` bound to the working table of a recursive CTE. `last` is `None` for the non-recursive term.
    pub(super) fn within_recursion<T>(
        &mut self,
        name: &str,
        last: Option<(Arc<WorkingTable>, Scope)>,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let (source, scope) = match last {
            Some((table, scope)) => {
                (Source::Itself { table, within_expressions: self.within_expressions }, scope)
            }
            None => (Source::Early, Scope::default()),
        };
        self.common.push(CteBinding {
            name: name.to_owned(),
            source,
            scope,
            subqueries: 0..0,
            used: true,
            other_references: 0,
            inputs: Vec::new(),
        });
        let result = f(self);
        self.common.pop();
        result
    }

    /// Whether a name in FROM refers to a CTE.
    pub(super) fn is_cte(&self, name: &str) -> bool {
        self.common.iter().any(|common| common.name == name)
    }

    /// Binds a reference to a CTE. Returns `None` if no CTE has that name.
    pub(super) fn cte_reference(&mut self, name: &str) -> SqlResult<Option<(Rel, Scope)>> {
        let Some(n) = self.common.iter().rposition(|common| common.name == name) else { return Ok(None) };
        self.common[n].used = true;
        self.common[n].other_references += 1;
        let scope = self.common[n].scope.clone();
        let (query, args, level) = match &self.common[n].source {
            Source::Query { query, args, level } => (query.clone(), args.clone(), *level),
            Source::Itself { table, within_expressions } => {
                if self.within_expressions > *within_expressions {
                    let message =
                        format!("recursive reference to query \"{name}\" must not appear within a subquery");
                    return Err(SqlError::new(INVALID_RECURSION, message));
                }
                return Ok(Some((Rel::WorkTableScan(table.clone()), scope)));
            }
            Source::Early => {
                let message = format!(
                    "recursive reference to query \"{name}\" must not appear within its non-recursive term"
                );
                return Err(SqlError::new(INVALID_RECURSION, message));
            }
            Source::Nothing(_) => {
                let message = format!("WITH query \"{name}\" does not have a RETURNING clause");
                return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
            }
        };
        query.add_reader();
        self.tree_depth.include_relation(query.depth)?;
        let args = args.into_iter().map(|arg| self.outer_reference(level, arg)).collect();
        Ok(Some((Rel::CteScan(query, args), scope)))
    }
}

/// `42P19`: a recursive query does not have the required form.
pub(super) const INVALID_RECURSION: &str = "42P19";

/// Returns the indexes of the CTEs that `table` references, given the index of each name.
fn names_of(table: &CommonTableExpr, positions: &HashMap<&str, usize>) -> Vec<usize> {
    let mut named = Vec::new();
    if let Statement::Query(query) = &*table.statement {
        walk_query(&mut query.clone(), &mut |node| {
            if let Node::Relation(name) = node
                && !name.is_qualified()
            {
                named.extend(positions.get(name.name()));
            }
        });
    }
    named
}

/// Schedules the data-modifying CTEs that the main statement does not read. As in PostgreSQL, they run after it, from last to
/// first, except that each follows those that it reads.
fn postpone_unread_changes(ctes: &[CteBinding]) {
    let mut is_scheduled = vec![false; ctes.len()];
    // Returns the unscheduled CTEs that `roots` depend on, each after the CTEs that it reads.
    let mut schedule = |mut roots: Vec<usize>| {
        let mut needed = Vec::new();
        while let Some(n) = roots.pop() {
            if !std::mem::replace(&mut is_scheduled[n], true) {
                needed.push(n);
                roots.extend(&ctes[n].inputs);
            }
        }
        needed.sort_unstable();
        needed
    };
    schedule((0..ctes.len()).filter(|n| ctes[*n].other_references > 0).collect());
    let change = |n: usize| match &ctes[n].source {
        Source::Query { query, .. } | Source::Nothing(query) if query.changes_rows => Some(query),
        _ => None,
    };
    let order = (0..ctes.len()).rev().filter(|n| change(*n).is_some()).flat_map(|n| schedule(vec![n]));
    for (rank, cte) in order.filter_map(change).enumerate() {
        cte.order_after_main_statement.get_or_init(|| rank);
    }
}
