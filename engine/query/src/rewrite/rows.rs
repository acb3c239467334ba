//! Builds the query that returns the rows affected by a statement. Its column `old.n` is column n before the change, and `new.n`
//! is column n after it.
//!
//! The query includes only the columns that a rule references. A sequence default is therefore evaluated only if a rule uses it,
//! and the rule then sees a different value than the original statement.

use std::collections::BTreeSet;

use sextant_catalog::{CatalogSnapshot, ColumnInfo, Relation, RuleInfo, stored_expr};
use sextant_parser::ast::{
    Alias, Assignment, Expr, ExprKind, FromItem, Insert, Query, QueryBody, RelationName, Statement, Target,
    With,
};
use sextant_parser::build::{column, expr, item, null, select, target};
use sextant_parser::{Node, walk_expression, walk_statement};
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{SqlError, SqlResult};

use super::author::query_by;
use super::tree::{assignment_cast, typed};
use crate::bind::{Binder, RULE_BASE_ALIAS, ViewStack};

const SOURCE: &str = "*SOURCE*";

/// A data-modifying statement to which rules are being applied.
pub(super) struct RuleTargetStatement<'a> {
    pub(super) view: &'a CatalogSnapshot,
    pub(super) statement: &'a Statement,
    /// The OID and the columns of the relation with the rules.
    relation: u32,
    pub(super) columns: &'a [ColumnInfo],
    /// The views from the statement's target down to that relation, unless it is the target.
    pub(super) through: Option<&'a ViewStack>,
    /// The name by which the statement refers to each column of its target, and whether the statement can use it.
    pub(super) names: Vec<(String, bool)>,
    /// The statement's alias for the target relation.
    pub(super) alias: String,
    /// The assigned columns by index, with their values. For an INSERT, the values refer to the columns of its source.
    pub(super) set: Vec<(usize, Expr)>,
    /// The relation of the rule whose action the statement is, or `None` if the user wrote it.
    pub(super) author: Option<u32>,
}

/// A column index of the new row (`true`) or of the old row (`false`).
pub(super) type OldNewColumn = (bool, usize);

/// Returns the columns of `old` and `new` that a syntax tree references. `visit` walks the tree.
pub(super) fn named(
    rule: &RuleInfo,
    view: &CatalogSnapshot,
    visit: impl FnOnce(&mut dyn FnMut(Node<'_>)),
) -> BTreeSet<OldNewColumn> {
    let mut found = BTreeSet::new();
    visit(&mut |node| {
        if let Node::Expr(expr) = node {
            old_new_value(rule, view, expr, &mut |column| {
                found.insert(column);
                null()
            });
        }
    });
    found
}

/// Returns what a reference to `old` or `new` stands for, given the `value` of each column. A whole row has the relation's row type,
/// and so includes the columns that were added after the rule.
pub(super) fn old_new_value(
    rule: &RuleInfo,
    view: &CatalogSnapshot,
    reference: &Expr,
    value: &mut dyn FnMut(OldNewColumn) -> Expr,
) -> Option<Expr> {
    let (ExprKind::Column(names) | ExprKind::Star(names)) = &reference.kind else { return None };
    let is_new = side(names)?;
    if let [_, name] = &names[..] {
        return rule
            .referenceable_columns(view)
            .iter()
            .find(|one| one.0 == *name)
            .map(|one| value((is_new, one.1)));
    }
    if names.len() > 2 {
        return None;
    }
    let live =
        view.relation(rule.relation)?.columns().iter().enumerate().filter(|(_, column)| !column.dropped);
    let row = expr(ExprKind::Row { fields: live.map(|(n, _)| value((is_new, n))).collect(), explicit: true });
    let ty = sextant_parser::parse_types(&stored_expr::stored_type_name(rule.relation + ROW_TYPE_OID_OFFSET))
        .ok()?
        .pop()?;
    Some(expr(ExprKind::Cast { arg: Box::new(row), ty: Box::new(ty) }))
}

/// Returns `Some(true)` if a name is qualified by `new`, and `Some(false)` if by `old`.
pub(super) fn side(names: &[String]) -> Option<bool> {
    match names.first().map(String::as_str) {
        Some("old") => Some(false),
        Some("new") => Some(true),
        _ => None,
    }
}

pub(super) fn old_new_column_name((is_new, n): OldNewColumn) -> String {
    format!("{}.{}", if is_new { "new" } else { "old" }, n + 1)
}

fn column_default(column: &ColumnInfo) -> SqlResult<Expr> {
    let own = column.default.as_deref().filter(|_| !column.generated);
    let of_domain = || column.declared.as_ref()?.domain()?.default.as_deref();
    own.or_else(of_domain).map_or_else(|| Ok(null()), stored_expr::parse_stored_expression)
}

impl<'a> RuleTargetStatement<'a> {
    pub(super) fn new(
        binder: &'a Binder<'_>,
        (named, relation): (&Relation, &'a Relation),
        through: Option<&'a ViewStack>,
        statement: &'a Statement,
        author: Option<u32>,
    ) -> SqlResult<RuleTargetStatement<'a>> {
        let view = &*binder.catalog_snapshot;
        let columns = match relation {
            Relation::Table(table) => &table.columns[..],
            Relation::View(view) => &view.columns[..],
            _ => &[],
        };
        let (name, alias) = match statement {
            Statement::Insert(insert) => (&insert.table, insert.alias.as_deref()),
            Statement::Update(update) => {
                (&update.table.name, update.alias.as_ref().map(|alias| alias.name.as_str()))
            }
            Statement::Delete(delete) => {
                (&delete.table.name, delete.alias.as_ref().map(|alias| alias.name.as_str()))
            }
            _ => return Err(SqlError::internal("rule applied to a statement that does not modify rows")),
        };
        let alias = alias.unwrap_or(name.name()).to_owned();
        let names = match stored_expr::relation_oid_in_name(name) {
            Some(_) => named.columns().iter().map(|column| (column.name.clone(), !column.dropped)).collect(),
            None => binder.column_names_in_statement(named),
        };
        let (relation, set) = (relation.oid(), Vec::new());
        let mut change =
            RuleTargetStatement { view, statement, relation, columns, through, names, alias, set, author };
        change.set = match statement {
            Statement::Insert(insert) => change.inserted(insert, binder)?,
            Statement::Update(update) => change.assigned(&update.assignments)?,
            _ => Vec::new(),
        };
        Ok(change)
    }

    /// Maps a column of the statement's target to one of the relation with the rules.
    pub(super) fn base_column(&self, n: usize) -> SqlResult<usize> {
        self.through.map_or(Ok(n), |through| through.column(n))
    }

    /// Returns the columns of the statement's target that show an assigned column.
    pub(super) fn assigned_view_columns(&self) -> Vec<usize> {
        let shown_as = |base: usize| (0..self.names.len()).find(|n| self.base_column(*n).ok() == Some(base));
        self.set.iter().filter_map(|(base, _)| shown_as(*base)).collect()
    }

    fn place(&self, name: &str) -> SqlResult<usize> {
        let found = self.names.iter().position(|(own, is_usable)| own == name && *is_usable);
        found.ok_or_else(|| {
            let message = format!("column \"{name}\" of relation \"{}\" does not exist", self.alias);
            SqlError::new(sextant_values::sqlstate::UNDEFINED_COLUMN, message)
        })
    }

    /// Returns the target columns of an INSERT, each with a reference to its source column.
    fn inserted(&self, insert: &Insert, binder: &Binder<'_>) -> SqlResult<Vec<(usize, Expr)>> {
        let Some(source) = &insert.source else { return Ok(Vec::new()) };
        if insert.columns.iter().any(|column| !column.path.is_empty()) {
            return Err(SqlError::unsupported(
                "INSERT into a field or element of a column of a relation with rules",
            ));
        }
        let places: Vec<usize> = match insert.columns.is_empty() {
            true => (0..self.names.len()).filter(|n| self.names[*n].1).collect(),
            false => {
                insert.columns.iter().map(|column| self.place(&column.name)).collect::<SqlResult<_>>()?
            }
        };
        let count = match &source.body {
            QueryBody::Values(rows) => rows.first().map_or(0, Vec::len),
            _ if insert.columns.is_empty() => binder.width_of(source, insert.with.as_ref())?,
            _ => places.len(),
        };
        let value = |(n, place)| Ok((self.base_column(place)?, column(SOURCE, &format!("column{}", n + 1))));
        places.into_iter().take(count).enumerate().map(value).collect()
    }

    fn assigned(&self, assignments: &[Assignment]) -> SqlResult<Vec<(usize, Expr)>> {
        let unsupported = || {
            SqlError::unsupported(
                "on a relation with rules, SET of a field or element, or multiple-column SET without a matching list of values,",
            )
        };
        let mut set = Vec::new();
        for assignment in assignments {
            let (columns, values) = match assignment {
                Assignment::Column(column, value) => {
                    (std::slice::from_ref(column), std::slice::from_ref(value))
                }
                Assignment::Columns(columns, value) => match &value.kind {
                    ExprKind::Row { fields, .. } if fields.len() == columns.len() => {
                        (&columns[..], &fields[..])
                    }
                    _ => return Err(unsupported()),
                },
            };
            for (column, value) in columns.iter().zip(values) {
                if !column.path.is_empty() {
                    return Err(unsupported());
                }
                let place = self.place(&column.name)?;
                let base = self.base_column(place)?;
                // Unlike INSERT, an UPDATE of a view does not fall back on the default of the table.
                let own = self.through.map_or(&self.columns[base], |through| &through.columns[place]);
                let is_default = matches!(value.kind, ExprKind::Default);
                set.push((base, if is_default { column_default(own)? } else { value.clone() }));
            }
        }
        Ok(set)
    }

    /// Returns the expression that an INSERT uses if it has no value for column `n`.
    pub(super) fn default_of(&self, n: usize) -> SqlResult<Expr> {
        let mut of_views = self.through.iter().flat_map(|through| &through.defaults);
        column_default(
            of_views.find(|own| own.base_column == n).map_or(&self.columns[n], |own| &own.view_column),
        )
    }

    /// Returns the expression for a column of `old` or `new`, over the relations that the original statement reads.
    pub(super) fn value(&self, (is_new, n): OldNewColumn) -> SqlResult<Expr> {
        if is_new && self.columns[n].generated && !matches!(self.statement, Statement::Delete(_)) {
            return self.generated_value(n);
        }
        let is_overridden = self.columns[n].identity.is_some()
            && matches!(self.statement, Statement::Insert(insert) if insert.overriding_system == Some(false));
        let given = self.set.iter().find(|(place, _)| is_new && *place == n && !is_overridden);
        let own = || match self.statement {
            Statement::Insert(_) if is_new => Ok(typed(self.default_of(n)?, &self.columns[n])),
            // An INSERT has no old row.
            Statement::Insert(_) => Ok(null()),
            Statement::Delete(_) if is_new => Ok(null()),
            _ if self.through.is_some() => Ok(column(RULE_BASE_ALIAS, &(n + 1).to_string())),
            _ => Ok(column(&self.alias, &self.names[n].0)),
        };
        match given {
            Some((_, value)) => Ok(typed(value.clone(), &self.columns[n])),
            None => own(),
        }
    }

    /// Returns the expression of generated column `n` over the other columns of `new`.
    fn generated_value(&self, n: usize) -> SqlResult<Expr> {
        let text = self.columns[n].default.as_deref().unwrap_or("NULL");
        let (mut generated, mut inputs) = (stored_expr::parse_stored_expression(text)?, Vec::new());
        // The inserted values have column references and parameters of their own, so the inputs are numbered first.
        walk_expression(&mut generated, &mut |node| {
            if let Node::Expr(part) = node
                && let ExprKind::Column(names) = &part.kind
                && let Some(input) =
                    self.columns.iter().position(|one| !one.dropped && Some(&one.name) == names.last())
            {
                part.kind = ExprKind::Parameter(u32::MAX - inputs.len() as u32);
                inputs.push(self.value((true, input)));
            }
        });
        let inputs = inputs.into_iter().collect::<SqlResult<Vec<_>>>()?;
        walk_expression(&mut generated, &mut |node| {
            if let Node::Expr(part) = node
                && let ExprKind::Parameter(number) = part.kind
                && let Some(input) = inputs.get((u32::MAX - number) as usize)
            {
                *part = input.clone();
            }
        });
        Ok(typed(generated, &self.columns[n]))
    }

    /// Returns the FROM, WHERE and WITH clauses that select the statement's rows. With `has_base`, they can read the columns of the
    /// relation below the target view.
    fn read(&self, has_base: bool) -> SqlResult<(Vec<FromItem>, Option<Expr>, Option<With>)> {
        let own = |relation: &RelationName, alias: &Option<Alias>| {
            let marked = || Alias {
                name: self.alias.clone(),
                columns: vec![format!("{RULE_BASE_ALIAS}{}", self.relation)],
            };
            let alias = has_base.then(marked).or_else(|| alias.clone());
            FromItem::Table { relation: relation.clone(), alias, sample: None }
        };
        Ok(match self.statement {
            Statement::Insert(insert) => {
                let Some(source) = &insert.source else { return Ok((Vec::new(), None, None)) };
                let names = (1..=self.set.len()).map(|n| format!("column{n}")).collect();
                (vec![item(self.source(source)?, SOURCE, names)], None, insert.with.clone())
            }
            Statement::Update(update) => {
                let from = std::iter::once(own(&update.table, &update.alias)).chain(update.from.clone());
                (from.collect(), update.filter.clone(), update.with.clone())
            }
            Statement::Delete(delete) => {
                let from = std::iter::once(own(&delete.table, &delete.alias)).chain(delete.using.clone());
                (from.collect(), delete.filter.clone(), delete.with.clone())
            }
            _ => (Vec::new(), None, None),
        })
    }

    /// Returns the source of an INSERT with each DEFAULT replaced by the column's default expression.
    fn source(&self, source: &Query) -> SqlResult<Query> {
        let mut source = source.clone();
        if let QueryBody::Values(rows) = &mut source.body {
            // The rows of an INSERT's VALUES list need no common type, but those of a subquery do.
            let is_single = rows.len() == 1;
            for row in rows {
                for (value, (place, _)) in row.iter_mut().zip(&self.set) {
                    if matches!(value.kind, ExprKind::Default) {
                        *value = typed(self.default_of(*place)?, &self.columns[*place]);
                    } else if !is_single || matches!(value.kind, ExprKind::Row { .. }) {
                        *value = assignment_cast(value.clone(), &self.columns[*place]);
                    }
                }
            }
        }
        Ok(source)
    }

    /// Builds the affected-rows query with all assigned columns.
    pub(super) fn whole(&self) -> SqlResult<Option<Query>> {
        self.unmarked_rows(&self.set.iter().map(|(n, _)| (true, *n)).collect(), false)
    }

    /// Builds the affected-rows query with the columns `sides`. Returns `None` if none are needed and the rule applies once to the
    /// whole statement.
    pub(super) fn rows(&self, sides: &BTreeSet<OldNewColumn>) -> SqlResult<Option<Query>> {
        Ok(self.unmarked_rows(sides, self.through.is_some())?.map(|rows| query_by(self.author, rows)))
    }

    fn unmarked_rows(&self, sides: &BTreeSet<OldNewColumn>, has_base: bool) -> SqlResult<Option<Query>> {
        let (from, filter, with) = self.read(has_base)?;
        let is_insert = matches!(self.statement, Statement::Insert(_));
        let has_filter =
            filter.is_some() || self.through.is_some_and(|through| through.conditions().next().is_some());
        if sides.is_empty() && !is_insert && !has_filter && from.len() == 1 {
            return Ok(None);
        }
        let mut targets: Vec<Target> = Vec::with_capacity(sides.len().max(1));
        for side in sides {
            targets.push(target(self.value(*side)?, Some(old_new_column_name(*side))));
        }
        if targets.is_empty() {
            let one = expr(ExprKind::Literal(sextant_parser::ast::Literal::Bool(true)));
            targets.push(target(one, Some("is there".to_owned())));
        }
        let mut rows = select(targets, from, filter);
        if with
            .iter()
            .flat_map(|with| &with.queries)
            .any(|one| !matches!(*one.statement, Statement::Query(_)))
        {
            return Err(SqlError::unsupported(
                "a data-modifying WITH query in a statement on a relation with rules",
            ));
        }
        rows.with = with;
        Ok(Some(rows))
    }
}

/// Returns the columns of `old` and `new` that a rule's condition references.
pub(super) fn named_in(rule: &RuleInfo, view: &CatalogSnapshot, condition: &Expr) -> BTreeSet<OldNewColumn> {
    named(rule, view, |visit| walk_expression(&mut condition.clone(), visit))
}

/// Returns the columns of `old` and `new` that a rule's action references.
pub(super) fn named_by(
    rule: &RuleInfo,
    view: &CatalogSnapshot,
    action: &Statement,
) -> BTreeSet<OldNewColumn> {
    named(rule, view, |visit| walk_statement(&mut action.clone(), visit))
}
