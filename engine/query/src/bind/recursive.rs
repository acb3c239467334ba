//! Binds WITH RECURSIVE: a UNION of a non-recursive term and a recursive term.
//!
//! SEARCH and CYCLE are expanded as the PostgreSQL manual shows, by adding columns to both terms: the sort sequence, and the cycle
//! mark and path.

use std::sync::Arc;

use sextant_catalog::quote_if_needed;
use sextant_expr::Expr;
use sextant_expr::rel::{Rel, WorkingTable};
use sextant_parser::ast::{CommonTableExpr, ExprKind, FromItem, QueryBody, SetOperator, Target};
use sextant_parser::{ast, parse_query};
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

    /// Binds the original terms to collect their annotations. SEARCH and CYCLE bind a rewritten copy, whose
    /// source positions differ.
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
    values: (String, String),
}

/// The alias of a rewritten term. It must not be the name of a variable.
const TERM: &str = "\"recursive term\"";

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
                Some(values) => (values.0.to_string(), values.1.to_string()),
                None => ("true".to_owned(), "false".to_owned()),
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
        let row = |columns: &[String]| {
            let columns: Vec<String> =
                columns.iter().map(|name| format!("{TERM}.{}", quote_if_needed(name))).collect();
            columns.join(", ")
        };
        let (mut first, mut next) = (String::new(), String::new());
        if let Some((name, breadth, by)) = &self.search {
            let (by, name) = (row(by), quote_if_needed(name));
            if *breadth {
                first += &format!(", ROW(0, {by})");
                next += &format!(", ROW({TERM}.{} + 1, {by})", quote_if_needed(DEPTH));
            } else {
                first += &format!(", ARRAY[ROW({by})]");
                next += &format!(", {TERM}.{name} || ROW({by})");
            }
        }
        if let Some(Cycle { path, columns, values: (yes, no), .. }) = &self.cycle {
            let (row, path) = (row(columns), quote_if_needed(path));
            first += &format!(", {no}, ARRAY[ROW({row})]");
            next += &format!(
                ", CASE WHEN ROW({row}) = ANY ({TERM}.{path}) THEN {yes} ELSE {no} END, {TERM}.{path} || ROW({row})"
            );
        }
        let all_names = |more: &[String]| {
            names.iter().chain(more).map(|name| quote_if_needed(name)).collect::<Vec<String>>().join(", ")
        };
        let shown = row(names);
        let base = format!("SELECT {shown}{first}, 0 FROM ({base}) AS {TERM}({})", all_names(&[]));
        self.look_back(table, &mut step)?;
        let next = format!(
            "SELECT {shown}{next}, {TERM}.{} + 1 FROM ({step}) AS {TERM}({})",
            quote_if_needed(DEPTH),
            all_names(&self.names())
        );
        let parse = |text: &str| parse_query(text).map_err(|error| SqlError::syntax(error.to_string()));
        Ok(RecursiveTerms { base: parse(&base)?, step: parse(&next)?, all })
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
            let text =
                format!("{}.{} <> {}", quote_if_needed(&alias), quote_if_needed(&cycle.mark), cycle.values.0);
            let open = sextant_parser::parse_expression(&text)
                .map_err(|error| SqlError::syntax(error.to_string()))?;
            select.filter = Some(match select.filter.take() {
                Some(filter) => ast::Expr { kind: ExprKind::And(vec![filter, open]), at },
                None => open,
            });
        }
        Ok(())
    }
}

/// Returns the alias under which a FROM item references `table`.
fn name_in(item: &FromItem, table: &str) -> Option<String> {
    match item {
        FromItem::Table { relation, alias, .. } if relation.name.schema().is_none() => {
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
