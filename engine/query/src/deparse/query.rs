//! Deparses queries.

use sextant_catalog::quote_if_needed;
use sextant_parser::ast::{
    CommonTableExpr, Distinct, Expr, ExprKind, GroupBy, GroupingItem, Literal, LockStrength, LockWait, Query,
    QueryBody, Select, SetOperation, SetOperator, Statement, Target, With,
};
use sextant_session::parse::bound_column_name;
use sextant_values::SqlType;

use super::Deparser;
use super::layout::CLAUSE_INDENT;
use super::relations::{RangeEntry, ResolvedName};
use super::term::{Kind, SubLinkKind, Term};

const UNNAMED: &str = "?column?";
/// PostgreSQL's alias for the rows of a VALUES list.
pub(super) const VALUES: &str = "*VALUES*";

/// An item of a select list.
pub(super) struct Output<'q> {
    pub(super) term: Term<'q>,
    pub(super) name: String,
}

impl Deparser<'_> {
    /// Writes a query and returns its own output column names. `columns` overrides the printed names, and `rows` are extra range
    /// table entries that the query can refer to.
    pub(super) fn query(
        &mut self,
        query: &Query,
        columns: Option<&[String]>,
        rows: Vec<RangeEntry>,
    ) -> Vec<String> {
        let outer = (self.indent, std::mem::replace(&mut self.is_qualified, true));
        let from = match &query.body {
            QueryBody::Select(select) => &select.from[..],
            _ => &[],
        };
        self.open(from, rows);
        // From version 16 on, a query that can refer to only one relation does not name it.
        let has_one_relation =
            matches!(&self.levels[..], [level] if level.entries.len() == 1) && !from.is_empty();
        self.is_qualified = !(has_one_relation
            && self.arguments.is_none()
            && self.view.follows(sextant_values::PostgresVersion::V17));
        if let QueryBody::Values(values) = &query.body {
            self.read_values(values);
        }
        let leaves_open = std::mem::take(&mut self.leaves_open);
        self.with(query.with.as_ref());
        self.leaves_open = leaves_open;
        let outputs = match &query.body {
            QueryBody::Select(select) => {
                self.begin();
                self.select(select, columns)
            }
            QueryBody::Values(values) => {
                self.begin();
                self.values_query(values, columns)
            }
            QueryBody::SetOperations { first, rest } => {
                let names = self.set_operations(first, rest, columns);
                let output =
                    |name: String| Output { term: Term::new(Kind::Word(String::new()), SqlType::TEXT), name };
                names.into_iter().map(output).collect()
            }
        };
        self.tail(query, &outputs);
        self.levels.pop();
        (self.indent, self.is_qualified) = outer;
        outputs.into_iter().map(|output| output.name).collect()
    }

    /// Runs `f`, which writes a query whose column names are unused if `hides_names` is set.
    pub(super) fn hiding_names<T>(&mut self, hides_names: bool, f: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.hides_names, hides_names);
        let result = f(self);
        self.hides_names = outer;
        result
    }

    /// Starts a query: writes a leading space and increases the indentation.
    pub(super) fn begin(&mut self) {
        self.indent += CLAUSE_INDENT;
        self.text.push_str(if self.is_flat { "" } else { " " });
    }

    pub(super) fn with(&mut self, with: Option<&With>) {
        let Some(with) = with else { return };
        self.begin();
        for (n, table) in with.queries.iter().enumerate() {
            self.text.push_str(match n {
                0 if with.recursive => "WITH RECURSIVE ",
                0 => "WITH ",
                _ => ", ",
            });
            self.with_visible(Vec::new(), |this| this.hiding_names(false, |this| this.common(table)));
            if let Some(level) = self.levels.last_mut() {
                level.cte_names.push(table.name.clone());
            }
        }
        self.line("", -CLAUSE_INDENT, 0, 0);
    }

    fn common(&mut self, table: &CommonTableExpr) {
        let names =
            |names: &[String]| names.iter().map(|name| quote_if_needed(name)).collect::<Vec<_>>().join(", ");
        self.text.push_str(&quote_if_needed(&table.name));
        if !table.columns.is_empty() {
            self.text.push_str(&format!("({})", names(&table.columns)));
        }
        self.text.push_str(match table.materialized {
            None => " AS (",
            Some(true) => " AS MATERIALIZED (",
            Some(false) => " AS NOT MATERIALIZED (",
        });
        self.line("", 0, 0, 0);
        match &*table.statement {
            Statement::Query(query) => {
                self.query(query, None, Vec::new());
            }
            change => self.change(change, Vec::new()),
        }
        self.line(")", 0, 0, 0);
        if let Some(search) = &table.search {
            let order = if search.breadth { "BREADTH" } else { "DEPTH" };
            let (by, set) = (names(&search.columns), quote_if_needed(&search.sequence));
            self.text.push_str(&format!(" SEARCH {order} FIRST BY {by} SET {set}"));
        }
        if let Some(cycle) = &table.cycle {
            self.text.push_str(&format!(
                " CYCLE {} SET {}",
                names(&cycle.columns),
                quote_if_needed(&cycle.mark)
            ));
            if let Some((mark, unmarked)) = cycle.values.as_deref() {
                for (word, value) in [(" TO ", mark), (" DEFAULT ", unmarked)] {
                    self.text.push_str(word);
                    let value = self.term(value);
                    self.grammar_constant(&value);
                }
            }
            self.text.push_str(&format!(" USING {}", quote_if_needed(&cycle.path)));
        }
    }

    fn select<'q>(&mut self, select: &'q Select, columns: Option<&[String]>) -> Vec<Output<'q>> {
        let mut outputs = self.outputs(&select.targets);
        if std::mem::take(&mut self.leaves_open) {
            let open =
                outputs.iter_mut().filter(|output| matches!(output.term.kind, Kind::Constant(_, true)));
            open.for_each(|output| output.term.ty = SqlType::UNKNOWN);
        }
        if !self.is_qualified {
            let named = |(n, output): (usize, &Output<'_>)| {
                let name = columns.and_then(|columns| columns.get(n)).unwrap_or(&output.name).clone();
                (name, if let Kind::Named(named) = &output.term.kind { Some(named.clone()) } else { None })
            };
            self.unqualified_outputs = outputs.iter().enumerate().map(named).collect();
        }
        self.text.push_str("SELECT");
        match &select.distinct {
            Some(Distinct::Rows) => self.text.push_str(" DISTINCT"),
            Some(Distinct::On(keys)) => {
                self.text.push_str(" DISTINCT ON (");
                for (n, key) in keys.iter().enumerate() {
                    self.text.push_str(if n > 0 { ", " } else { "" });
                    let key = self.sorted(key, &outputs);
                    self.sort_key(&key);
                }
                self.text.push(')');
            }
            None => {}
        }
        self.targets(&outputs, columns);
        self.put_from(" FROM ", &select.from);
        self.condition(" WHERE ", select.filter.as_ref(), 1);
        if let Some(group_by) = &select.group_by {
            self.clause(" GROUP BY ", 1);
            // GROUP BY prefers the input's columns, so its names need no qualifier.
            let hiding = std::mem::take(&mut self.unqualified_outputs);
            self.grouped_by(group_by, &outputs);
            self.unqualified_outputs = hiding;
        }
        self.condition(" HAVING ", select.having.as_ref(), 0);
        for (n, (name, window)) in select.windows.iter().enumerate() {
            if n == 0 {
                self.clause(" WINDOW ", 1)
            } else {
                self.text.push_str(", ")
            }
            self.text.push_str(&format!("{} AS ", quote_if_needed(name)));
            self.window(window);
        }
        outputs
    }

    pub(super) fn condition(&mut self, word: &str, condition: Option<&Expr>, plus: i32) {
        let Some(condition) = condition else { return };
        self.clause(word, plus);
        let condition = self.term(condition);
        self.write(&condition, false);
    }

    /// Returns the output columns of a select list or RETURNING list, with `*` expanded.
    pub(super) fn outputs<'q>(&self, targets: &'q [Target]) -> Vec<Output<'q>> {
        let mut outputs = Vec::with_capacity(targets.len());
        for Target { value, alias } in targets {
            match &value.kind {
                ExprKind::Star(names) => {
                    let mut columns = self.expand_star(names);
                    // In an old definition, `alias.*` of a join does not have the columns of USING first, so follow the order in which it was bound.
                    let bound = self.notes.stars.get(&value.at.0).filter(|_| !names.is_empty());
                    for (n, (_, name)) in bound.into_iter().flatten().enumerate() {
                        let Some(ahead) = columns.iter().skip(n).position(|(_, own)| own == name) else {
                            break;
                        };
                        columns[n..=n + ahead].rotate_right(1);
                    }
                    outputs.extend(columns.into_iter().map(|(term, name)| Output { term, name }));
                }
                ExprKind::AllFields(row) => {
                    let fields = self.notes.fields.get(&value.at.0).cloned().unwrap_or_default();
                    let row = self.term(row);
                    outputs.extend(fields.into_iter().map(|name| Output {
                        term: self.field(row.clone(), row.ty.oid, &name, SqlType::TEXT),
                        name,
                    }));
                }
                _ => {
                    let name = alias.clone().or_else(|| bound_column_name(self.view, value));
                    let name = name.unwrap_or_else(|| UNNAMED.to_owned());
                    outputs.push(Output { term: self.term(value), name });
                }
            }
        }
        outputs
    }

    /// Writes a select list, adding `AS name` where a column would not get that name by default.
    pub(super) fn targets(&mut self, outputs: &[Output<'_>], columns: Option<&[String]>) {
        let mut breaks = false;
        for (n, output) in outputs.iter().enumerate() {
            self.text.push_str(if n > 0 { ", " } else { " " });
            let item = self.capture_text(|this| {
                this.write_top(&output.term, true);
                let own = match &output.term.kind {
                    Kind::Named(named) => this.column_name(named),
                    _ => this.hides_names.then(|| UNNAMED.to_owned()),
                };
                let name = columns.and_then(|columns| columns.get(n)).unwrap_or(&output.name);
                if own.as_ref() != Some(name) {
                    this.text.push_str(&format!(" AS {}", quote_if_needed(name)));
                }
            });
            match n {
                0 if item.starts_with('\n') => {
                    self.drop_blanks();
                    self.text.push_str(&item);
                }
                0 => self.text.push_str(&item),
                _ => self.next_item(&item, breaks),
            }
            breaks = item.trim_start_matches('\n').contains('\n');
        }
    }

    /// Resolves an ORDER BY or DISTINCT ON item, where a number or name may refer to the select list.
    fn sorted<'q>(&self, expr: &'q Expr, outputs: &[Output<'q>]) -> Term<'q> {
        match &expr.kind {
            ExprKind::Column(names) if names.len() == 1 => {
                let named = outputs.iter().find(|output| output.name == names[0]);
                named.map_or_else(|| self.term(expr), |output| output.term.clone())
            }
            _ => self.numbered(expr, outputs).unwrap_or_else(|| self.term(expr)),
        }
    }

    /// Resolves a GROUP BY item. Unlike in ORDER BY, input columns take precedence over select list names.
    fn grouped<'q>(&self, expr: &'q Expr, outputs: &[Output<'q>]) -> Term<'q> {
        match &expr.kind {
            ExprKind::Column(names) if names.len() == 1 => match self.named(names) {
                Some(ResolvedName::Column(level, ..)) if level + 1 == self.levels.len() => self.term(expr),
                _ => self.sorted(expr, outputs),
            },
            _ => self.sorted(expr, outputs),
        }
    }

    fn numbered<'q>(&self, expr: &Expr, outputs: &[Output<'q>]) -> Option<Term<'q>> {
        let ExprKind::Literal(Literal::Integer(number)) = &expr.kind else { return None };
        let place = usize::try_from(*number).ok()?.checked_sub(1)?;
        outputs.get(place).map(|output| output.term.clone())
    }

    fn grouped_by<'q>(&mut self, group_by: &'q GroupBy, outputs: &[Output<'q>]) {
        self.text.push_str(if group_by.distinct { "DISTINCT " } else { "" });
        let has_sets = group_by.items.iter().any(|item| !matches!(item, GroupingItem::Expr(_)));
        for (n, item) in group_by.items.iter().enumerate() {
            self.text.push_str(if n > 0 { ", " } else { "" });
            self.grouping(item, outputs, !has_sets, true);
        }
    }

    /// Writes a GROUP BY item. With `is_flat`, a parenthesized list is written as separate keys. With `is_bare`, a single key
    /// needs no parentheses.
    fn grouping<'q>(&mut self, item: &'q GroupingItem, outputs: &[Output<'q>], is_flat: bool, is_bare: bool) {
        let several = |this: &mut Self, keys: &'q [Expr]| {
            for (n, key) in keys.iter().enumerate() {
                this.text.push_str(if n > 0 { ", " } else { "" });
                this.grouping_key(key, outputs, is_flat, true);
            }
        };
        match item {
            GroupingItem::Empty => self.text.push_str("()"),
            GroupingItem::Expr(key) => self.grouping_key(key, outputs, is_flat, is_bare),
            GroupingItem::Rollup(keys) => {
                self.text.push_str("ROLLUP(");
                several(self, keys);
                self.text.push(')');
            }
            GroupingItem::Cube(keys) => {
                self.text.push_str("CUBE(");
                several(self, keys);
                self.text.push(')');
            }
            GroupingItem::Sets(sets) => {
                self.text.push_str("GROUPING SETS (");
                for (n, set) in sets.iter().enumerate() {
                    self.text.push_str(if n > 0 { ", " } else { "" });
                    self.grouping(set, outputs, false, false);
                }
                self.text.push(')');
            }
        }
    }

    fn grouping_key<'q>(&mut self, key: &'q Expr, outputs: &[Output<'q>], is_flat: bool, is_bare: bool) {
        let keys = match &key.kind {
            ExprKind::Row { fields, explicit: false } => &fields[..],
            _ => std::slice::from_ref(key),
        };
        self.in_parentheses(!is_flat && (!is_bare || keys.len() > 1), |this| {
            for (n, key) in keys.iter().enumerate() {
                this.text.push_str(if n > 0 { ", " } else { "" });
                let key = this.grouped(key, outputs);
                this.sort_key(&key);
            }
        });
    }

    /// Writes the trailing clauses of a query: ORDER BY, OFFSET, LIMIT and row locking.
    fn tail<'q>(&mut self, query: &'q Query, outputs: &[Output<'q>]) {
        let is_set = matches!(query.body, QueryBody::SetOperations { .. });
        for (n, item) in query.order_by.iter().enumerate() {
            if n == 0 {
                self.clause(" ORDER BY ", 1)
            } else {
                self.text.push_str(", ")
            }
            let name = match &item.value.kind {
                ExprKind::Column(names) => names.last(),
                _ => None,
            };
            match outputs.iter().position(|output| is_set && Some(&output.name) == name) {
                Some(place) => self.text.push_str(&(place + 1).to_string()),
                None if is_set => self.text.push_str(&item.value.to_string()),
                None => {
                    let key = self.sorted(&item.value, outputs);
                    self.sort_key(&key);
                }
            }
            self.direction(item);
        }
        if let Some(offset) = &query.offset {
            self.clause(" OFFSET ", 0);
            let offset = self.term(offset);
            self.write(&offset, false);
        }
        if let Some(limit) = &query.limit {
            self.clause(if limit.with_ties { " FETCH FIRST " } else { " LIMIT " }, 0);
            match &limit.count {
                Some(count) => {
                    let count = self.term(count);
                    self.in_parentheses(limit.with_ties, |this| this.write(&count, false));
                }
                None => self.text.push_str("ALL"),
            }
            self.text.push_str(if limit.with_ties { " ROWS WITH TIES" } else { "" });
        }
        for clause in &query.locking {
            let word = match clause.strength {
                LockStrength::KeyShare => " FOR KEY SHARE",
                LockStrength::Share => " FOR SHARE",
                LockStrength::NoKeyUpdate => " FOR NO KEY UPDATE",
                LockStrength::Update => " FOR UPDATE",
            };
            let level = self.levels.last();
            let named = |name: &String| {
                let all = level.into_iter().flat_map(|level| &level.entries);
                let mut found = all.filter(|entry| entry.stored_name.as_ref() == Some(name));
                found.find_map(|entry| entry.name.clone())
            };
            let tables: Vec<String> = match clause.of.is_empty() {
                true => {
                    let all = level.into_iter().flat_map(|level| &level.visible);
                    all.filter_map(|n| level?.entries[*n].name.clone()).collect()
                }
                false => clause.of.iter().filter_map(|name| named(&name.name().to_owned())).collect(),
            };
            for table in tables {
                self.clause(word, 0);
                self.text.push_str(&format!(" OF {}", quote_if_needed(&table)));
                self.text.push_str(match clause.wait {
                    LockWait::Block => "",
                    LockWait::Skip => " SKIP LOCKED",
                    LockWait::Error => " NOWAIT",
                });
            }
        }
    }

    /// Adds a VALUES list to the range table as the query's only input.
    fn read_values(&mut self, rows: &[Vec<Expr>]) {
        let Some(level) = self.levels.last_mut() else { return };
        let count = rows.first().map_or(0, Vec::len);
        let columns = (1..=count).map(|n| (format!("column{n}"), SqlType::TEXT)).collect();
        let mut entry = RangeEntry::row(VALUES, 0, columns);
        entry.shown.columns = entry.columns.iter().map(|column| column.name.clone()).collect();
        level.entries.push(entry);
        level.visible = vec![level.entries.len() - 1];
    }

    /// Writes a VALUES query. It is wrapped in a SELECT if its columns are renamed.
    fn values_query<'q>(&mut self, rows: &'q [Vec<Expr>], columns: Option<&[String]>) -> Vec<Output<'q>> {
        let all = self.expand_star(&[]).into_iter();
        let outputs: Vec<Output<'q>> = all.map(|(term, name)| Output { term, name }).collect();
        let own = outputs.iter().map(|output| &output.name);
        if columns.is_none_or(|columns| columns.iter().eq(own)) {
            self.with_visible(Vec::new(), |this| this.values(rows));
            return outputs;
        }
        self.text.push_str("SELECT");
        self.targets(&outputs, columns);
        self.clause(" FROM ", 2);
        self.text.push('(');
        self.with_visible(Vec::new(), |this| this.values(rows));
        self.text.push_str(&format!(") {}", quote_if_needed(VALUES)));
        outputs
    }

    pub(super) fn values(&mut self, rows: &[Vec<Expr>]) {
        self.text.push_str("VALUES ");
        for (n, row) in rows.iter().enumerate() {
            self.text.push_str(if n > 0 { ", (" } else { "(" });
            for (n, value) in self.fields(row).iter().enumerate() {
                self.text.push_str(if n > 0 { "," } else { "" });
                self.write_top(value, false);
            }
            self.text.push(')');
        }
    }

    /// Writes UNION, INTERSECT and EXCEPT from left to right. The left operand is parenthesized where the operator changes.
    fn set_operations(
        &mut self,
        first: &Query,
        rest: &[SetOperation],
        columns: Option<&[String]>,
    ) -> Vec<String> {
        let Some((last, before)) = rest.split_last() else { return self.set_operand(first, columns) };
        let same = |other: &SetOperation| other.op == last.op && other.all == last.all;
        let inner = match (before.last(), plain_set(first)) {
            (Some(other), _) => Some(other),
            (None, Some((_, rest))) => rest.last(),
            _ => None,
        };
        let encloses = inner.is_some_and(|inner| !same(inner));
        let step = if encloses { CLAUSE_INDENT } else { 0 };
        if encloses {
            self.text.push('(');
            self.line("", step, 0, 0);
        }
        let names = self.set_operations(first, before, columns);
        self.line(if encloses { ") " } else { "" }, -step, 0, 0);
        self.text.push_str(match last.op {
            SetOperator::Union => "UNION ",
            SetOperator::Intersect => "INTERSECT ",
            SetOperator::Except => "EXCEPT ",
        });
        self.text.push_str(if last.all { "ALL " } else { "" });
        let encloses = plain_set(&last.right).is_some();
        let step = if encloses { CLAUSE_INDENT } else { 0 };
        self.text.push_str(if encloses { "(" } else { "" });
        self.line("", step, 0, 0);
        self.hiding_names(true, |this| this.set_operand(&last.right, columns));
        self.indent -= step;
        if encloses {
            self.line(")", 0, 0, 0);
        }
        names
    }

    fn set_operand(&mut self, query: &Query, columns: Option<&[String]>) -> Vec<String> {
        if let Some((first, rest)) = plain_set(query) {
            return self.set_operations(first, rest, columns);
        }
        let is_plain = query.with.is_none()
            && query.order_by.is_empty()
            && query.limit.is_none()
            && query.offset.is_none()
            && query.locking.is_empty();
        let mut names = Vec::new();
        self.in_parentheses(!is_plain, |this| names = this.query(query, columns, Vec::new()));
        names
    }

    /// Writes a subquery that appears in an expression.
    pub(super) fn write_sublink(&mut self, asked: &SubLinkKind<'_>, query: &Query) {
        self.text.push_str(if matches!(asked, SubLinkKind::Array) { "ARRAY(" } else { "(" });
        let mut closes = "))";
        match asked {
            SubLinkKind::Value | SubLinkKind::Array => closes = ")",
            SubLinkKind::Exists => self.text.push_str("EXISTS ("),
            SubLinkKind::Compared(sides, symbol, quantifier) => {
                match &sides[..] {
                    [side] => self.write(side, true),
                    sides => self.in_parentheses(true, |this| this.all(sides, ", ", true)),
                }
                self.text.push_str(&match quantifier {
                    Some("ANY") if symbol == "=" => " IN (".to_owned(),
                    Some(quantifier) => format!(" {symbol} {quantifier} ("),
                    None => format!(" {symbol} ("),
                });
            }
        }
        self.hiding_names(true, |this| this.query(query, None, Vec::new()));
        self.text.push_str(closes);
    }
}

/// Returns the operands if `query` is a set operation without its own WITH, ORDER BY, LIMIT, OFFSET or locking clause.
fn plain_set(query: &Query) -> Option<(&Query, &[SetOperation])> {
    match &query.body {
        QueryBody::SetOperations { first, rest }
            if query.with.is_none()
                && query.order_by.is_empty()
                && query.limit.is_none()
                && query.offset.is_none()
                && query.locking.is_empty() =>
        {
            Some((first, rest))
        }
        _ => None,
    }
}
