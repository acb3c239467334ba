//! The functions of the extension `tablefunc`. They run their queries as the caller, in the calling statement's snapshot.
//!
//! As in PostgreSQL, values are compared, and converted to the result's types, through their text form.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use sextant_session::{StatementKind, parse};
use sextant_tables::yielding;
use sextant_values::functions::quote_literal;
use sextant_values::{Datum, RowShape, SqlError, SqlResult, SqlType, decode_text, oids, sqlstate, to_text};

use super::evaluate::coerce_value;
use super::queries::within_statement;
use super::runner::Runner;
use crate::prepare::{Execution, PreparedPlan, prepare};

const INVALID_RECURSION: &str = "42P19";

type TextRow = Vec<Option<String>>;

/// A running query that was given as an argument.
struct Source {
    text: String,
    types: Vec<SqlType>,
    execution: Execution,
    fetched: VecDeque<Vec<Datum>>,
}

/// The arguments of `connectby`. The names are SQL text, which the caller quotes.
struct Hierarchy<'a> {
    relation: &'a str,
    key: &'a str,
    parent: &'a str,
    order: Option<&'a str>,
    start: &'a str,
    max_depth: i32,
    delimiter: Option<&'a str>,
}

fn invalid_result(code: &'static str, detail: impl Into<String>) -> SqlError {
    SqlError::new(code, "invalid return type").detail(detail.into())
}

fn invalid_source(detail: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "invalid source data SQL statement").detail(detail)
}

fn invalid_categories() -> SqlError {
    SqlError::syntax("provided \"categories\" SQL must return 1 column of at least one row")
}

impl Runner<'_> {
    /// Starts a query that a function was given as text. `no_query` is the error for any other statement.
    pub(super) async fn start_given_query(
        &mut self,
        text: &str,
        no_query: fn() -> SqlError,
    ) -> SqlResult<(Arc<PreparedPlan>, Execution)> {
        let within = |error| within_statement(error, text);
        let statements = parse(&self.ctx.with_conforming_strings(text.to_owned())).map_err(within)?;
        let [statement] = &statements[..] else {
            return Err(no_query());
        };
        if !statement.kind.needs_executor() {
            return Err(no_query());
        }
        let prepared = prepare(self.db, &self.ctx, Some(self.txn), statement, &[]).await.map_err(within)?;
        if !prepared.parameters.is_empty() {
            return Err(within(SqlError::new(sqlstate::UNDEFINED_PARAMETER, "there is no parameter $1")));
        }
        let execution = self.execution(&prepared, Vec::new()).map_err(within)?;
        if !matches!(prepared.kind, StatementKind::Query) {
            return Err(no_query());
        }
        Ok((prepared, execution))
    }

    async fn open_source(&mut self, text: &str) -> SqlResult<Source> {
        let (prepared, execution) =
            self.start_given_query(text, || invalid_source("The provided SQL must be one query.")).await?;
        let types = prepared.columns.iter().map(|column| column.ty).collect();
        Ok(Source { text: text.to_owned(), types, execution, fetched: VecDeque::new() })
    }

    async fn next_source_row(&mut self, source: &mut Source) -> SqlResult<Option<TextRow>> {
        yielding::yield_if_due_amortized().await;
        loop {
            if let Some(row) = source.fetched.pop_front() {
                let names = self.ctx.name_resolver();
                let formatting = self.ctx.formatting(&names);
                let text = |(value, ty): (&Datum, &SqlType)| {
                    (!value.is_null()).then(|| to_text(value, *ty, &formatting))
                };
                return Ok(Some(row.iter().zip(&source.types).map(text).collect()));
            }
            let batch = source.execution.next_batch(self.txn).await;
            source.execution.forward_notices();
            match batch.map_err(|error| within_statement(error, &source.text))? {
                Some(batch) => source.fetched.extend(batch.into_rows()),
                None => return Ok(None),
            }
        }
    }

    fn result_columns(&self) -> SqlResult<Arc<RowShape>> {
        self.code.types.columns.clone().ok_or_else(|| {
            let message = "function returning record called in context that cannot accept type record";
            SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
        })
    }

    /// Appends a row to the result, with NULL in the columns beyond `row`.
    async fn append_text_row(&mut self, row: &[Option<String>], shape: &RowShape) -> SqlResult<()> {
        let mut values = vec![Datum::Null; shape.fields.len()];
        for ((value, text), field) in values.iter_mut().zip(row).zip(&shape.fields) {
            let Some(text) = text else { continue };
            let parsed = decode_text(text, field.ty, &self.ctx.formatting(&self.ctx.name_resolver()))?;
            *value = coerce_value(parsed, SqlType { typmod: -1, ..field.ty }, field.ty, &self.ctx)?;
        }
        self.append_result_row(values).await
    }

    /// Returns one row for each run of source rows with the same first column. Their values fill its columns from the left.
    pub(super) async fn crosstab(&mut self, source: &str) -> SqlResult<()> {
        let mut source = self.open_source(source).await?;
        let Some(mut next) = self.next_source_row(&mut source).await? else { return Ok(()) };
        let [name_type, _, value_type] = source.types[..] else {
            return Err(invalid_source(
                "The provided SQL must return 3 columns: rowid, category, and values.",
            ));
        };
        let shape = self.result_columns()?;
        if shape.fields.len() >= 2 && shape.fields[0].ty.oid != name_type.oid {
            let detail = "SQL rowid datatype does not match return rowid datatype.";
            return Err(invalid_result(sqlstate::DATATYPE_MISMATCH, detail));
        }
        if shape.fields.len() < 2 || shape.fields[1..].iter().any(|field| field.ty.oid != value_type.oid) {
            return Err(SqlError::syntax("return and sql tuple descriptions are incompatible"));
        }
        let mut row = vec![next[0].clone()];
        loop {
            if row.len() < shape.fields.len() {
                row.push(next[2].take());
            }
            let following = self.next_source_row(&mut source).await?;
            let Some(following) = following else { return self.append_text_row(&row, &shape).await };
            next = following;
            if next[0] != row[0] {
                self.append_text_row(&row, &shape).await?;
                row = vec![next[0].clone()];
            }
        }
    }

    /// Returns the position of each category.
    async fn categories(&mut self, query: &str) -> SqlResult<HashMap<String, usize>> {
        let (mut source, mut positions) = (self.open_source(query).await?, HashMap::new());
        while let Some(row) = self.next_source_row(&mut source).await? {
            let [category] = <[_; 1]>::try_from(row).map_err(|_| invalid_categories())?;
            let category = category
                .ok_or_else(|| SqlError::syntax("provided \"categories\" SQL must not return NULL values"))?;
            if positions.insert(category, positions.len()).is_some() {
                return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, "duplicate category name"));
            }
            sextant_resources::check_memory(0)?;
        }
        Ok(positions)
    }

    /// Like [`Runner::crosstab`], but puts each value in the column of its category. The source may have further columns before
    /// the category, which are taken from the first row of a run.
    pub(super) async fn crosstab_by_category(&mut self, source: &str, categories: &str) -> SqlResult<()> {
        let shape = self.result_columns()?;
        let width = shape.fields.len();
        if width < 2 {
            return Err(SqlError::syntax(
                "query-specified return tuple and crosstab function are not compatible",
            ));
        }
        let positions = self.categories(categories).await?;
        let mut source = self.open_source(source).await?;
        let Some(mut next) = self.next_source_row(&mut source).await? else { return Ok(()) };
        if positions.is_empty() {
            return Err(invalid_categories());
        }
        if next.len() < 3 {
            return Err(invalid_source(
                "The provided SQL must return 3  columns; rowid, category, and values.",
            ));
        }
        let leading = next.len() - 2;
        if width != leading + positions.len() {
            let needed = leading + positions.len();
            let detail =
                format!("Query-specified return tuple has {width} columns but crosstab returns {needed}.");
            return Err(invalid_result(sqlstate::SYNTAX_ERROR, detail));
        }
        let begin = |first: &TextRow| [&first[..leading], &vec![None; positions.len()]].concat();
        let mut row = begin(&next);
        loop {
            if let Some(position) = next[leading].as_ref().and_then(|category| positions.get(category)) {
                row[leading + position] = next[leading + 1].take();
            }
            let following = self.next_source_row(&mut source).await?;
            let Some(following) = following else { return self.append_text_row(&row, &shape).await };
            next = following;
            if next[0] != row[0] {
                self.append_text_row(&row, &shape).await?;
                row = begin(&next);
            }
        }
    }

    /// Returns the rows below a key of a hierarchy, depth first.
    pub(super) async fn connectby(&mut self, args: &[Datum]) -> SqlResult<()> {
        let tree =
            Hierarchy::of(args).ok_or_else(|| SqlError::internal("connectby got the wrong arguments"))?;
        let shape = self.result_columns()?;
        tree.check_result(&shape)?;
        // The keys from the start to the current row, and the rows that remain to be returned, each with its depth.
        let (mut path, mut on_path) = (Vec::<String>::new(), HashSet::new());
        let (mut pending, mut position) = (vec![(tree.start.to_owned(), None, 0)], 0_u64);
        while let Some((key, parent, depth)) = pending.pop() {
            for left in path.drain(depth..) {
                on_path.remove(&left);
            }
            if !on_path.insert(key.clone()) {
                return Err(SqlError::new(INVALID_RECURSION, "infinite recursion detected"));
            }
            path.push(key.clone());
            position += 1;
            let mut row = vec![Some(key.clone()), parent, Some(depth.to_string())];
            row.extend(tree.delimiter.map(|delimiter| Some(path.join(delimiter))));
            row.extend(tree.order.map(|_| Some(position.to_string())));
            self.append_text_row(&row, &shape).await?;
            if tree.max_depth <= 0 || depth < tree.max_depth as usize {
                let children = self.children(&tree, &key, &shape).await?;
                pending.extend(children.into_iter().rev().map(|(key, parent)| (key, parent, depth + 1)));
            }
        }
        Ok(())
    }

    /// Returns the key and the parent key of each row directly below `of`.
    async fn children(
        &mut self,
        tree: &Hierarchy<'_>,
        of: &str,
        shape: &RowShape,
    ) -> SqlResult<Vec<(String, Option<String>)>> {
        let Hierarchy { relation, key, parent, .. } = tree;
        let literal = quote_literal(of);
        let order = tree.order.map(|order| format!(" ORDER BY {order}")).unwrap_or_default();
        let query = format!(
            "SELECT {key}, {parent} FROM {relation} WHERE {parent} = {literal} AND {key} IS NOT NULL AND {key} <> {parent}{order}"
        );
        let (mut source, mut children) = (self.open_source(&query).await?, Vec::new());
        while let Some(row) = self.next_source_row(&mut source).await? {
            let mut row = row.into_iter();
            children.extend(row.next().flatten().map(|key| (key, row.next().flatten())));
            sextant_resources::check_memory(0)?;
        }
        for ((own, wanted), what) in source.types.iter().zip(&shape.fields).zip(["key", "parent key"]) {
            if !children.is_empty() && (own.oid, own.typmod) != (wanted.ty.oid, wanted.ty.typmod) {
                let (own, wanted) = (own.name_with_modifier(), wanted.ty.name_with_modifier());
                let detail =
                    format!("SQL {what} field type {own} does not match return {what} field type {wanted}.");
                return Err(invalid_result(sqlstate::DATATYPE_MISMATCH, detail));
            }
        }
        Ok(children)
    }

    /// Returns normally distributed values, by the Box-Muller transform.
    pub(super) async fn normal_rand(&mut self, count: i32, mean: f64, deviation: f64) -> SqlResult<()> {
        if count < 0 {
            return Err(SqlError::new(
                sqlstate::INVALID_PARAMETER_VALUE,
                "number of rows cannot be negative",
            ));
        }
        for _ in 0..count {
            let radius = (-2.0 * (1.0 - self.ctx.random()).ln()).sqrt();
            let standard = radius * (std::f64::consts::TAU * self.ctx.random()).cos();
            self.append_result_row(vec![Datum::Float8(mean + deviation * standard)]).await?;
            yielding::yield_if_due_amortized().await;
        }
        Ok(())
    }
}

impl<'a> Hierarchy<'a> {
    fn of(args: &'a [Datum]) -> Option<Hierarchy<'a>> {
        let depth_at = args.iter().position(|arg| matches!(arg, Datum::Int4(_)))?;
        let text = |n: usize| args.get(n)?.as_str();
        Some(Hierarchy {
            relation: text(0)?,
            key: text(1)?,
            parent: text(2)?,
            order: text(3).filter(|_| depth_at == 5),
            start: text(depth_at.checked_sub(1)?)?,
            max_depth: i32::try_from(args[depth_at].as_i64()?).ok()?,
            delimiter: text(depth_at + 1),
        })
    }

    /// Checks the column definition list: the key, the parent key, the depth, and optionally the branch and the position.
    fn check_result(&self, shape: &RowShape) -> SqlResult<()> {
        let types: Vec<u32> = shape.fields.iter().map(|field| field.ty.oid).collect();
        let has_branch = self.delimiter.is_some();
        let detail = if types.len() != 3 + usize::from(has_branch) + usize::from(self.order.is_some()) {
            "Query-specified return tuple has wrong number of columns."
        } else if types[0] != types[1] {
            "First two columns must be the same type."
        } else if types[2] != oids::INT4 {
            "Third column must be type integer."
        } else if has_branch && types[3] != oids::TEXT {
            "Fourth column must be type text."
        } else if self.order.is_some() && types.last() != Some(&oids::INT4) {
            let column = if has_branch { "fifth" } else { "fourth" };
            let message = format!(
                "query-specified return tuple not valid for Connectby: {column} column must be type integer"
            );
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        } else {
            return Ok(());
        };
        Err(invalid_result(sqlstate::DATATYPE_MISMATCH, detail))
    }
}
