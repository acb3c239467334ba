//! Binds WITH RECURSIVE: a UNION of a non-recursive term and a recursive term.
//!
//! SEARCH and CYCLE are expanded as the PostgreSQL manual shows, by adding columns to both terms: the sort sequence, and the cycle
//! mark and path.

use std::sync::Arc;

use sextant_expr::Expr;
use sextant_expr::rel::{Rel, WorkingTable};
use sextant_parser::ast::{CommonTableExpr, ExprKind, FromItem, QueryBody, SetOperator, Target};
use sextant_parser::{ast, build};
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::from::{renamed, scope_from_columns};
use super::set::is_bare;
use super::with::INVALID_RECURSION;
use super::{Binder, BoundQuery};

/// The non-recursive (`base`) and recursive (`step`) terms of a recursive query.
#[derive(Clone)]
struct RecursiveTerms {
    base: ast::Query,
    step: ast::Query,
    all: bool,
}

impl Binder<'_> {
    pub(super) fn recursive(&mut self, table: &CommonTableExpr, query: &ast::Query) -> SqlResult<BoundQuery> {
        refuse_clauses(query)?;
        self.with(query.with.as_ref(), |binder| {
            let parts = parts(&table.name, query)?;
            if table.search.is_none() && table.cycle.is_none() {
                return binder.recursive_parts(table, &table.columns, &parts);
            }
            let variables = binder.variables.clone();
            let bound = binder.without_source(|binder| {
                binder.variables = variables;
                binder.searched(table, parts.clone())
            })?;
            if binder.notes.is_some() || binder.resolutions.is_some() {
                binder.annotate_terms(&table.name, &parts, &bound)?;
                if let Some((mark, unmarked)) = table.cycle.as_ref().and_then(|cycle| cycle.values.as_deref())
                {
                    binder.exprs(&[mark.clone(), unmarked.clone()], &super::Scope::default())?;
                }
            }
            Ok(bound)
        })
    }

    /// Binds the original terms to collect their annotations. SEARCH and CYCLE bind a rewritten copy, which
    /// has more columns.
    fn annotate_terms(&mut self, name: &str, parts: &RecursiveTerms, bound: &BoundQuery) -> SqlResult<()> {
        let subqueries = self.subqueries.len();
        let base = self
            .within_recursion(name, None, |binder| binder.nested(|binder| binder.bind_query(&parts.base)))?;
        let working = Arc::new(WorkingTable { column_count: bound.columns.len() });
        let scope = scope_from_columns(&bound.columns, &bound.domains, name);
        let step = self.within_recursion(name, Some((working, scope)), |binder| {
            binder.set_operation_branch(&parts.step)
        })?;
        if base.columns.len() == step.columns.len() {
            self.set_operation(SetOperator::Union, parts.all, (base, &parts.base), (step, &parts.step))?;
        }
        self.subqueries.truncate(subqueries);
        Ok(())
    }

    fn recursive_parts(
        &mut self,
        table: &CommonTableExpr,
        names: &[String],
        parts: &RecursiveTerms,
    ) -> SqlResult<BoundQuery> {
        let base = |binder: &mut Self| binder.nested(|binder| binder.bind_query(&parts.base));
        let mut base = self.within_recursion(&table.name, None, base)?;
        // Use the generic `record` type, because later iterations may produce records with different fields.
        base.columns
            .iter_mut()
            .filter(|column| column.ty.oid == SqlType::RECORD.oid)
            .for_each(|column| column.ty = SqlType::RECORD);
        let types: Vec<SqlType> = base.columns.iter().map(|column| column.ty).collect();
        let working = Arc::new(WorkingTable { column_count: types.len() });
        let (_, scope) = renamed(
            (Rel::SingleRow, scope_from_columns(&base.columns, &base.domains, &table.name)),
            &table.name,
            names,
        )?;
        let step = self.within_recursion(&table.name, Some((working.clone(), scope)), |binder| {
            binder.set_operation_branch(&parts.step)
        })?;
        let BoundQuery { rel, columns, domains } =
            self.set_operation(SetOperator::Union, parts.all, (base, &parts.base), (step, &parts.step))?;
        for (n, (column, ty)) in columns.iter().zip(&types).enumerate() {
            if column.ty.oid != ty.oid {
                let message = format!(
                    "recursive query \"{}\" column {} has type {} in non-recursive term but type {} overall",
                    table.name,
                    n + 1,
                    self.type_display_name(*ty),
                    self.type_display_name(column.ty)
                );
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                    .hint("Cast the output of the non-recursive term to the correct type."));
            }
        }
        let (inputs, distinct) = match rel {
            Rel::Distinct(input, types) => (*input, Some(types)),
            other => (other, None),
        };
        let Rel::Append(mut inputs) = inputs else {
            return Err(SqlError::internal("recursive UNION is not an Append node"));
        };
        let (Some(step), Some(first)) = (inputs.pop(), inputs.pop()) else {
            return Err(SqlError::internal("recursive UNION has fewer than two terms"));
        };
        let base = if inputs.is_empty() {
            first
        } else {
            inputs.push(first);
            Rel::Append(inputs)
        };
        let rel = Rel::Recursive { base: Box::new(base), step: Box::new(step), working, distinct };
        Ok(BoundQuery { rel, columns, domains })
    }

    /// Binds a recursive query that has a SEARCH or CYCLE clause.
    fn searched(&mut self, table: &CommonTableExpr, parts: RecursiveTerms) -> SqlResult<BoundQuery> {
        let subqueries = self.subqueries.len();
        let columns = self.nested(|binder| binder.bind_query(&parts.base))?.columns;
        // The non-recursive term was bound only for its column names, so discard its subqueries.
        self.subqueries.truncate(subqueries);
        let mut names: Vec<String> = columns.into_iter().map(|column| column.name).collect();
        names.iter_mut().zip(&table.columns).for_each(|(name, given)| name.clone_from(given));
        let added = SearchCycleColumns::of(table, &names)?;
        let visible = names.len() + added.visible();
        let parts = added.put(&table.name, &names, parts)?;
        names.extend(added.names());
        let BoundQuery { rel, mut columns, domains } = self.recursive_parts(table, &names, &parts)?;
        columns.truncate(visible);
        columns.iter_mut().zip(names).for_each(|(column, name)| column.name = name);
        Ok(BoundQuery {
            rel: Rel::Project(Box::new(rel), (0..visible).map(Expr::Column).collect()),
            columns,
            domains,
        })
    }
}

/// The columns that SEARCH and CYCLE add.
struct SearchCycleColumns {
    /// The sequence column's name, whether the search is breadth-first, and the BY columns.
    search: Option<(String, bool, Vec<String>)>,
    cycle: Option<Cycle>,
}

struct Cycle {
    mark: String,
    path: String,
    columns: Vec<String>,
    /// The mark values for a row that closes a cycle and for any other row.
    values: (ast::Expr, ast::Expr),
}

/// The alias of a rewritten term. It must not be the name of a variable.
const TERM: &str = "recursive term";

/// The name of the hidden column that holds a row's recursion depth.
const DEPTH: &str = "depth of the row";

impl SearchCycleColumns {
    fn of(table: &CommonTableExpr, names: &[String]) -> SqlResult<SearchCycleColumns> {
        let check = |columns: &[String], clause: &str| match columns.iter().find(|c| !names.contains(c)) {
            Some(missing) => {
                let message = format!("{clause} column \"{missing}\" not in WITH query column list");
                Err(SqlError::syntax(message))
            }
            None => Ok(()),
        };
        if let Some(search) = &table.search {
            check(&search.columns, "search")?;
        }
        if let Some(cycle) = &table.cycle {
            check(&cycle.columns, "cycle")?;
        }
        let search = table.search.as_ref();
        let search = search.map(|s| (s.sequence.clone(), s.breadth, s.columns.clone()));
        let cycle = table.cycle.as_ref().map(|cycle| Cycle {
            mark: cycle.mark.clone(),
            path: cycle.path.clone(),
            columns: cycle.columns.clone(),
            values: match &cycle.values {
                Some(values) => (**values).clone(),
                None => (build::boolean(true), build::boolean(false)),
            },
        });
        Ok(SearchCycleColumns { search, cycle })
    }

    fn visible(&self) -> usize {
        usize::from(self.search.is_some()) + 2 * usize::from(self.cycle.is_some())
    }

    fn names(&self) -> Vec<String> {
        let search = self.search.iter().map(|(name, ..)| name.clone());
        let cycle = self.cycle.iter().flat_map(|cycle| [cycle.mark.clone(), cycle.path.clone()]);
        search.chain(cycle).chain([DEPTH.to_owned()]).collect()
    }

    /// Rewrites both terms to compute the added columns.
    fn put(&self, table: &str, names: &[String], parts: RecursiveTerms) -> SqlResult<RecursiveTerms> {
        let RecursiveTerms { base, mut step, all } = parts;
        let column = |name: &str| build::column(TERM, name);
        let columns = |names: &[String]| names.iter().map(|name| column(name)).collect::<Vec<_>>();
        let new_path = |of: &[String]| build::expr(ExprKind::Array(vec![build::row(columns(of))]));
        let longer_path =
            |path: &str, of: &[String]| build::infix(column(path), "||", build::row(columns(of)));
        let deeper = build::infix(column(DEPTH), "+", build::integer(1));
        let (mut first, mut next) = (columns(names), columns(names));
        match &self.search {
            Some((_, true, by)) => {
                first.push(build::row([vec![build::integer(0)], columns(by)].concat()));
                next.push(build::row([vec![deeper.clone()], columns(by)].concat()));
            }
            Some((sequence, false, by)) => {
                first.push(new_path(by));
                next.push(longer_path(sequence, by));
            }
            None => {}
        }
        if let Some(Cycle { path, columns: by, values: (yes, no), .. }) = &self.cycle {
            let whens = vec![(build::equals_any(build::row(columns(by)), column(path)), yes.clone())];
            let mark = ExprKind::Case { operand: None, whens, otherwise: Some(Box::new(no.clone())) };
            first.extend([no.clone(), new_path(by)]);
            next.extend([build::expr(mark), longer_path(path, by)]);
        }
        first.push(build::integer(0));
        next.push(deeper);
        self.look_back(table, &mut step)?;
        let select = |values: Vec<ast::Expr>, term: ast::Query, names: Vec<String>| {
            let targets = values.into_iter().map(|value| build::target(value, None)).collect();
            build::select(targets, vec![build::item(term, TERM, names)], None)
        };
        let step = select(next, step, [names.to_vec(), self.names()].concat());
        Ok(RecursiveTerms { base: select(first, base, names.to_vec()), step, all })
    }

    /// Makes the recursive term output the added columns of its input row, and skip input rows that close a cycle.
    fn look_back(&self, table: &str, step: &mut ast::Query) -> SqlResult<()> {
        let QueryBody::Select(select) = &mut step.body else {
            return Err(SqlError::unsupported("SEARCH or CYCLE with set operations in the recursive part"));
        };
        let alias = select.from.iter().find_map(|item| name_in(item, table)).ok_or_else(|| {
            SqlError::unsupported("SEARCH or CYCLE with a recursive reference within another query")
        })?;
        let at = step.at;
        let column =
            |name: &str| ast::Expr { kind: ExprKind::Column(vec![alias.clone(), name.to_owned()]), at };
        select.targets.extend(self.names().iter().map(|name| Target { value: column(name), alias: None }));
        if let Some(cycle) = &self.cycle {
            let open = build::infix(column(&cycle.mark), "<>", cycle.values.0.clone());
            select.filter = build::both(select.filter.take(), Some(open));
        }
        Ok(())
    }
}

/// Returns the alias under which a FROM item references `table`.
fn name_in(item: &FromItem, table: &str) -> Option<String> {
    match item {
        FromItem::Table { relation, alias, .. } if !relation.name.is_qualified() => {
            let is_it = relation.name.name() == table;
            is_it.then(|| alias.as_ref().map_or(table, |alias| &alias.name).to_owned())
        }
        FromItem::Join { left, right, .. } => name_in(left, table).or_else(|| name_in(right, table)),
        _ => None,
    }
}

fn parts(name: &str, query: &ast::Query) -> SqlResult<RecursiveTerms> {
    let wrong = || {
        let message = format!(
            "recursive query \"{name}\" does not have the form non-recursive-term UNION [ALL] recursive-term"
        );
        SqlError::new(INVALID_RECURSION, message)
    };
    let QueryBody::SetOperations { first, rest } = &query.body else { return Err(wrong()) };
    let Some((last, before)) = rest.split_last().filter(|(last, _)| last.op == SetOperator::Union) else {
        return Err(wrong());
    };
    let base = match before {
        [] => (**first).clone(),
        before => ast::Query {
            with: None,
            body: QueryBody::SetOperations { first: first.clone(), rest: before.to_vec() },
            order_by: Vec::new(),
            limit: None,
            offset: None,
            locking: Vec::new(),
            at: query.at,
        },
    };
    Ok(RecursiveTerms { base, step: (*last.right).clone(), all: last.all })
}

/// Rejects ORDER BY, OFFSET, LIMIT and locking clauses on a recursive query.
fn refuse_clauses(query: &ast::Query) -> SqlResult<()> {
    if is_bare(&ast::Query { with: None, ..query.clone() }) {
        return Ok(());
    }
    let clause = match () {
        () if !query.order_by.is_empty() => "ORDER BY",
        () if query.offset.is_some() => "OFFSET",
        () if query.limit.is_some() => "LIMIT",
        () => "FOR UPDATE/SHARE",
    };
    let message = format!("{clause} in a recursive query is not implemented");
    Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
}
