//! Binds the actions and conditions of rules (CREATE RULE), and chooses whose privileges apply to them.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, ObjectAddress, Relation, RuleInfo};
use sextant_parser::ast::{
    ColumnTarget, ExprKind, FromItem, JoinCondition, Literal, QueryBody, SourcePosition, Statement, Target,
};
use sextant_parser::{Clause, Node, Walk, ast};
use sextant_session::parse::implied_column_name;
use sextant_session::statement::RuleExpansion;
use sextant_session::{VariableScope as VariableNames, VariableType, Variables};
use sextant_values::types::ROW_TYPE_OID_OFFSET;
use sextant_values::{RowField, RowShape, SqlError, SqlResult, SqlType, sqlstate};

use super::locking::Locks;
use super::operands::UNNOTED;
use super::privileges::{PrivilegeRole, privilege_role};
use super::{Binder, DeparseNotes, Scope, undefined_table};

/// The alias of the affected-rows query in rewritten statements.
pub(crate) const RULE_ROWS_ALIAS: &str = "*RULE*";

/// The start of the alias that marks a subquery with its author: the OID of a rule's relation, or 0 for the user.
pub(crate) const RULE_AUTHOR_PREFIX: &str = "*AUTHOR* ";

/// The alias of a subquery that holds an expression of the original statement's RETURNING list.
pub(crate) const RULE_RETURNING_ALIAS: &str = "*RETURNING*";

/// A marker that the rewriter puts first in a three-part type name. The binder treats a cast to such a name
/// as an assignment cast.
pub(crate) const ASSIGNMENT_CAST: &str = "*ASSIGN*";

impl Binder<'_> {
    /// Binds a rule action only to validate it. Its target need not be updatable, because the target may have rules of its own.
    pub(super) fn action(&mut self, action: &Statement) -> SqlResult<()> {
        let outer = std::mem::replace(&mut self.is_stored_action, true);
        let result = self.validate_action(action);
        self.is_stored_action = outer;
        match result {
            Err(error) if error.sqlstate == sqlstate::OBJECT_NOT_IN_STATE => Ok(()),
            other => other,
        }
    }

    /// Checks the names and privileges of a statement that rules rewrite, and that is therefore never planned as it was written.
    pub fn check_rewritten_statement(mut self, statement: &Statement) -> SqlResult<()> {
        self.use_rewritten_statement(statement)?;
        self.check_privileges()
    }

    /// Records the privileges that a statement needs on relations before rules rewrite it. Nothing of it is evaluated.
    pub(super) fn use_rewritten_statement(&mut self, statement: &Statement) -> SqlResult<()> {
        let before = (self.is_stored_action, self.is_replaced_by_rules);
        let (subqueries, changes) = (self.subqueries.len(), self.modifying_ctes.len());
        (self.is_stored_action, self.is_replaced_by_rules) = (true, true);
        let checked = self.without_recording_calls(|binder| binder.validate_action(statement));
        (self.is_stored_action, self.is_replaced_by_rules) = before;
        self.subqueries.truncate(subqueries);
        self.modifying_ctes.truncate(changes);
        checked
    }

    /// Runs `f`, which binds the action of a rule, with the privileges of the relation's owner.
    pub(super) fn as_rule_action<T>(&mut self, fired: &RuleExpansion, f: impl FnOnce(&mut Self) -> T) -> T {
        let before = (self.whose, self.has_rule_text, self.ctes_outside_rule);
        self.enter_rule_expansion(fired);
        let bound = f(self);
        (self.whose, self.has_rule_text, self.ctes_outside_rule) = before;
        bound
    }

    fn validate_action(&mut self, action: &Statement) -> SqlResult<()> {
        match action {
            Statement::Query(query) => self.bind_query(query).map(drop),
            Statement::Insert(insert) => match self.bind_instead_of_insert(insert)? {
                Some(_) => Ok(()),
                None => self.bind_insert(insert).map(drop),
            },
            Statement::Update(update) => match self.bind_instead_of_update(update)? {
                Some(_) => Ok(()),
                None => self.bind_update(update).map(drop),
            },
            Statement::Delete(delete) => match self.bind_instead_of_delete(delete)? {
                Some(_) => Ok(()),
                None => self.bind_delete(delete).map(drop),
            },
            Statement::Merge(merge) => self.bind_merge(merge).map(drop),
            _ => Ok(()),
        }
    }

    /// Validates an action of a new rule.
    pub fn check_rule_action(mut self, action: &Statement, rows: Arc<Variables>) -> SqlResult<()> {
        self.variables = Some(rows);
        self.action(action)
    }

    /// Returns an action of a new rule with its columns qualified, `*` expanded and NATURAL replaced by
    /// USING, so that adding columns later does not change its meaning.
    pub fn qualify_rule_action(self, action: &Statement, rows: Arc<Variables>) -> Statement {
        let (notes, mut action) = (self.notes_of_action(action, rows), action.clone());
        qualify(&mut action, &notes);
        name_cte_results(&mut action, &notes);
        action
    }

    /// Like [`Binder::qualify_rule_action`], for the subqueries in the condition of a new rule.
    pub fn qualify_rule_condition(self, condition: &ast::Expr, rows: Arc<Variables>) -> ast::Expr {
        let (notes, mut condition) = (self.notes_of_condition(condition, rows), condition.clone());
        qualify(&mut condition, &notes);
        condition
    }

    /// Validates the condition of a new rule.
    pub fn check_rule_condition(mut self, condition: &ast::Expr, rows: Arc<Variables>) -> SqlResult<()> {
        self.variables = Some(rows);
        let typed = self.expr(condition, &Scope::default())?;
        self.condition(typed, "WHERE").map(drop)
    }

    /// Returns a statement's RETURNING list with each `*` expanded, so that its meaning does not change when rewriting adds FROM
    /// items.
    pub fn expanded_returning(&mut self, change: &Statement) -> SqlResult<Vec<Target>> {
        let (table, alias, from, returning): (_, Option<&str>, &[FromItem], _) = match change {
            Statement::Insert(insert) => (&insert.table, insert.alias.as_deref(), &[], &insert.returning),
            Statement::Update(update) => {
                let alias = update.alias.as_ref().map(|alias| alias.name.as_str());
                (&update.table.name, alias, &update.from, &update.returning)
            }
            Statement::Delete(delete) => {
                let alias = delete.alias.as_ref().map(|alias| alias.name.as_str());
                (&delete.table.name, alias, &delete.using, &delete.returning)
            }
            _ => return Ok(Vec::new()),
        };
        if !returning.iter().any(|target| matches!(target.value.kind, ExprKind::Star(_))) {
            return Ok(returning.clone());
        }
        let alias = alias.unwrap_or(table.name());
        let own = match self.find_relation(table)?.ok_or_else(|| undefined_table(table))? {
            Relation::Table(table) => Scope::for_table(&table, alias),
            Relation::View(view) => Scope::of_columns(&view.columns, alias, view.oid),
            _ => Scope::default(),
        };
        let scope = match from.is_empty() {
            true => own,
            false => super::from::joined(own, self.from(from, &Locks::none())?.1)?,
        };
        let mut spelled = Vec::new();
        for target in returning {
            let ExprKind::Star(names) = &target.value.kind else {
                spelled.push(target.clone());
                continue;
            };
            let mut outputs = Vec::new();
            super::select::all_columns(&scope, names.last().map(String::as_str), &mut outputs);
            for output in outputs {
                let sextant_expr::Expr::Column(n) = output.typed.expr else { continue };
                let column = &scope.columns[n];
                let kind = ExprKind::Column(vec![column.table_alias.clone(), column.name.clone()]);
                spelled.push(Target { value: ast::Expr { kind, at: SourcePosition(0) }, alias: None });
            }
        }
        Ok(spelled)
    }

    /// Gives an INSERT without a column list an explicit one, because columns may be added to the relation later.
    pub fn add_insert_column_list(mut self, action: &mut Statement, rows: Arc<Variables>) -> SqlResult<()> {
        let Statement::Insert(insert) = action else { return Ok(()) };
        let Some(source) = insert.source.as_deref().filter(|_| insert.columns.is_empty()) else {
            return Ok(());
        };
        let width = match &source.body {
            QueryBody::Values(rows) => rows.first().map_or(0, Vec::len),
            _ => {
                self.variables = Some(rows);
                self.width_of(source, insert.with.as_ref())?
            }
        };
        let Some(relation) = self.find_relation(&insert.table)? else { return Ok(()) };
        let live = relation.columns().iter().filter(|column| !column.dropped).take(width);
        let target =
            |name: &String| ColumnTarget { name: name.clone(), path: Vec::new(), at: SourcePosition(0) };
        insert.columns = live.map(|column| target(&column.name)).collect();
        Ok(())
    }

    /// Returns the number of output columns of a query.
    pub(crate) fn width_of(&self, query: &ast::Query, with: Option<&ast::With>) -> SqlResult<usize> {
        let mut inner = Binder::detached(self.ctx, self.catalog_snapshot.clone());
        (inner.db, inner.variables) = (self.db, self.variables.clone());
        let mut query = query.clone();
        query.with = query.with.or_else(|| with.cloned());
        Ok(inner.bind_query(&query)?.columns.len())
    }

    /// Prepares the binder for a statement that rules produced. A rule's action has the privileges of the relation's owner.
    pub fn enter_rule_expansion(&mut self, fired: &RuleExpansion) {
        if !std::mem::replace(&mut self.has_rule_text, true) {
            self.ctes_outside_rule = self.common.len();
        }
        self.whose = self.privileges_of_rule_text(fired.privilege_relation());
    }

    /// Runs `f`, which binds a FROM item, with the privileges of the item's author if the rewriter has marked it.
    pub(super) fn as_written<T>(
        &mut self,
        item: &FromItem,
        f: impl FnOnce(&mut Self) -> SqlResult<T>,
    ) -> SqlResult<T> {
        let FromItem::Query { alias: Some(alias), lateral, .. } = item else { return f(self) };
        let is_returning = alias.name == RULE_RETURNING_ALIAS;
        let author = alias.name.strip_prefix(RULE_AUTHOR_PREFIX).and_then(|oid| oid.parse().ok());
        if !is_returning && author.is_none() || !self.within.is_empty() {
            return f(self);
        }
        // Every statement is bound as it was written before it is rewritten, so users cannot forge a mark.
        if !self.has_rule_text {
            let message = format!("alias \"{}\" is reserved", alias.name);
            return Err(SqlError::syntax(message));
        }
        let whose = self.privileges_of_rule_text(author.filter(|relation| *relation != 0));
        if *lateral && !is_returning {
            return self.with_privileges_of(whose, f);
        }
        // The affected rows and RETURNING must not see the CTEs of the action around them, nor RETURNING its tables.
        let ctes = self.common.split_off(self.ctes_outside_rule.min(self.common.len()));
        let bound = match is_returning {
            true => self.with_only_siblings(|binder| binder.with_privileges_of(whose, f)),
            false => self.with_privileges_of(whose, f),
        };
        self.common.extend(ctes);
        bound
    }

    /// Returns the role whose privileges apply to the text of a rule on `relation`, or else to the user's own statement.
    fn privileges_of_rule_text(&self, relation: Option<u32>) -> PrivilegeRole {
        let owner = |relation| self.catalog_snapshot.owner_of(ObjectAddress::Relation(relation, 0));
        relation.map_or(self.session, |relation| privilege_role(&self.catalog_snapshot, owner(relation)))
    }
}

/// Qualifies the column names and expands `*` in a rule's action or condition, at every query level.
fn qualify(tree: &mut dyn Walk, notes: &DeparseNotes) {
    let mut in_node = |node: Node<'_>| {
        if let Node::Expr(ast::Expr { kind: ExprKind::Column(names), at }) = node
            && let (1, Some(owner)) = (names.len(), notes.owners.get(&at.0).filter(|owner| !owner.is_empty()))
        {
            names.insert(0, owner.clone());
        }
    };
    tree.walk(&mut in_node, &mut |clause| match clause {
        Clause::Query(ast::Query { body: QueryBody::Select(select), .. }) => {
            expand_targets(&mut select.targets, notes);
            // Add explicit aliases, because an implied column name may come from a function or type that is
            // renamed later.
            for target in select.targets.iter_mut().filter(|target| target.alias.is_none()) {
                if matches!(target.value.kind, ExprKind::Call(_) | ExprKind::Cast { .. }) {
                    target.alias = implied_column_name(&target.value);
                }
            }
        }
        Clause::FromItem(FromItem::Function { functions, alias: alias @ None, columns, .. })
            if columns.is_empty() =>
        {
            if let [(ast::Expr { kind: ExprKind::Call(call), .. }, _)] = &functions[..]
                && notes.routines.contains_key(&call.name.at.0)
            {
                *alias = Some(ast::Alias { name: call.name.name().to_owned(), columns: Vec::new() });
            }
        }
        Clause::Query(ast::Query { body: QueryBody::Values(rows), .. }) => {
            rows.iter_mut().for_each(|row| _ = notes.row_fields.expand_stars(row));
        }
        Clause::FromItem(FromItem::Join { condition, at, .. }) => match notes.natural_joins.get(&at.0) {
            Some(JoinCondition::Using(names, _)) if names.is_empty() => {
                *condition = JoinCondition::On(ast::Expr {
                    kind: ExprKind::Literal(Literal::Bool(true)),
                    at: UNNOTED,
                });
            }
            Some(using) => condition.clone_from(using),
            None => {}
        },
        _ => {}
    });
}

/// Expands `*` and adds aliases in the RETURNING lists of an action's data-modifying CTEs.
fn name_cte_results(action: &mut Statement, notes: &DeparseNotes) {
    let with = match action {
        Statement::Query(query) => &mut query.with,
        Statement::Insert(insert) => &mut insert.with,
        Statement::Update(update) => &mut update.with,
        Statement::Delete(delete) => &mut delete.with,
        _ => return,
    };
    for cte in with.iter_mut().flat_map(|with| &mut with.queries) {
        let returning = match &mut *cte.statement {
            Statement::Insert(insert) => &mut insert.returning,
            Statement::Update(update) => &mut update.returning,
            Statement::Delete(delete) => &mut delete.returning,
            Statement::Merge(merge) => &mut merge.returning,
            _ => continue,
        };
        expand_targets(returning, notes);
        for target in returning.iter_mut().filter(|target| target.alias.is_none()) {
            target.alias = implied_column_name(&target.value);
        }
    }
}

fn expand_targets(targets: &mut Vec<Target>, notes: &DeparseNotes) {
    let expanded = |target: Target| expanded_target(&target.value, notes).unwrap_or_else(|| vec![target]);
    *targets = std::mem::take(targets).into_iter().flat_map(expanded).collect();
}

/// Returns the columns that a `*` or `(row).*` in a select list stands for, if their names identify them.
fn expanded_target(star: &ast::Expr, notes: &DeparseNotes) -> Option<Vec<Target>> {
    let columns: Vec<ExprKind> = match &star.kind {
        ExprKind::Star(_) => {
            let column = |(owner, name): &(String, String)| {
                ExprKind::Column([owner, name].into_iter().filter(|part| !part.is_empty()).cloned().collect())
            };
            notes.stars.get(&star.at.0)?.iter().map(column).collect()
        }
        ExprKind::AllFields(row) => {
            let field = |name: &String| ExprKind::Field { arg: row.clone(), field: name.clone() };
            notes.fields.get(&star.at.0)?.iter().map(field).collect()
        }
        _ => return None,
    };
    let is_unique = columns.iter().enumerate().all(|(n, column)| !columns[..n].contains(column));
    let target = |kind| Target { value: ast::Expr { kind, at: UNNOTED }, alias: None };
    is_unique.then(|| columns.into_iter().map(target).collect())
}

/// Returns the `old` and `new` rows of a rule as variables.
pub fn rule_variables(rule: &RuleInfo, view: &CatalogSnapshot) -> Arc<Variables> {
    let field = |(name, _, ty): (String, usize, SqlType)| RowField { name, ty };
    let fields = rule.referenceable_columns(view).into_iter().map(field).collect();
    let shape =
        Arc::new(RowShape { ty: SqlType::from_oid_unchecked(rule.relation + ROW_TYPE_OID_OFFSET), fields });
    let names = VariableNames { label: None, variables: vec![("old".to_owned(), 0), ("new".to_owned(), 1)] };
    let types = vec![VariableType::Row(shape.clone()), VariableType::Row(shape)];
    Arc::new(Variables { scopes: vec![names], types, ..Variables::default() })
}
