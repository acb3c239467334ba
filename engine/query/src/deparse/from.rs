//! Deparses FROM clauses.

use sextant_catalog::quote_if_needed;
use sextant_parser::ast::TypeName;
use sextant_parser::ast::{
    ColumnDeclaration, Expr, ExprKind, FromItem, JoinCondition, JoinKind, TableSample,
};
use sextant_parser::{Node, walk_expression};
use sextant_values::{SqlType, TypeCatalog};

use super::Deparser;
use super::relations::{ResolvedName, Source};
use super::term::{Kind, Term};

/// The extra indentation of a JOIN relative to FROM.
const JOIN: i32 = 4;

impl Deparser<'_> {
    /// Writes a FROM clause, or the USING clause of a DELETE.
    pub(super) fn put_from(&mut self, word: &str, items: &[FromItem]) {
        // Range table entries are numbered in the order in which they are written, with each join after its two inputs.
        let mut next = self.levels.last().map_or(0, |level| level.first);
        for (n, item) in items.iter().enumerate() {
            if n == 0 {
                self.clause(word, 2);
                self.put_item(item, &mut next);
                continue;
            }
            self.text.push_str(", ");
            let text = self.capture_text(|this| this.put_item(item, &mut next));
            self.next_item(&text, false);
        }
    }

    /// Writes a FROM item whose range table entries start at index `next`.
    fn put_item(&mut self, item: &FromItem, next: &mut usize) {
        let FromItem::Join { kind, left, right, condition, alias, .. } = item else {
            let entry = *next;
            *next += 1;
            let is_lateral = matches!(
                item,
                FromItem::Query { lateral: true, .. } | FromItem::Function { .. } | FromItem::XmlTable(_)
            );
            let before = self.levels.last().filter(|_| is_lateral).map(|level| level.items_before(entry));
            return self.with_visible(before.unwrap_or_default(), |this| this.plain_item(item, entry));
        };
        self.in_parentheses(!self.style.pretty || alias.is_some(), |this| {
            this.put_item(left, next);
            let is_alone = match condition {
                JoinCondition::None => true,
                JoinCondition::Natural => this.merges_nothing(right, *next),
                _ => false,
            };
            let word = match kind {
                JoinKind::Inner if is_alone => " CROSS JOIN ",
                JoinKind::Inner => " JOIN ",
                JoinKind::Left => " LEFT JOIN ",
                JoinKind::Right => " RIGHT JOIN ",
                JoinKind::Full => " FULL JOIN ",
            };
            this.clause(word, JOIN);
            let nests = this.style.pretty && matches!(&**right, FromItem::Join { alias: None, .. });
            this.in_parentheses(nests, |this| this.put_item(right, next));
            let entry = *next;
            *next += 1;
            this.joined_by(condition, *kind, entry);
        });
        if alias.is_some() {
            self.alias(*next - 1);
        }
    }

    /// Whether a natural join has no common columns. The entries of its right input start at index `from`.
    fn merges_nothing(&self, right: &FromItem, from: usize) -> bool {
        let join = self.levels.last().and_then(|level| level.entries.get(from + entries_of(right)));
        join.and_then(|entry| entry.join()).is_none_or(|join| join.using.is_empty())
    }

    fn joined_by(&mut self, condition: &JoinCondition, kind: JoinKind, entry: usize) {
        let using = self.levels.last().map_or(Vec::new(), |level| level.entries[entry].shown.using.clone());
        if !using.is_empty() {
            let using: Vec<String> = using.iter().map(|name| quote_if_needed(name)).collect();
            self.text.push_str(&format!(" USING ({})", using.join(", ")));
            if let JoinCondition::Using(_, Some(alias)) = condition {
                self.text.push_str(&format!(" AS {}", quote_if_needed(alias)));
            }
            return;
        }
        match condition {
            JoinCondition::On(on) => {
                // An ON condition can refer only to the inputs of its own join.
                self.with_visible(vec![entry], |this| {
                    this.text.push_str(" ON ");
                    let on = this.term(on);
                    this.in_parentheses(!this.style.pretty, |this| this.write(&on, false));
                });
            }
            _ if kind != JoinKind::Inner => self.text.push_str(" ON TRUE"),
            _ => {}
        }
    }

    fn plain_item(&mut self, item: &FromItem, entry: usize) {
        match item {
            FromItem::Table { relation, sample, .. } => {
                self.text.push_str(if relation.only { "ONLY " } else { "" });
                let name = self.source_name(entry);
                self.text.push_str(&name);
                self.alias(entry);
                if let Some(sample) = sample {
                    self.sample(sample);
                }
            }
            FromItem::Query { lateral, query, .. } => {
                self.text.push_str(if *lateral { "LATERAL (" } else { "(" });
                self.hiding_names(false, |this| this.query(query, None, Vec::new()));
                self.text.push(')');
                self.alias(entry);
            }
            FromItem::Function { lateral, functions, ordinality, columns, .. } => {
                let is_lateral =
                    *lateral || functions.iter().any(|(function, _)| self.refers_to_own_level(function));
                self.text.push_str(if is_lateral { "LATERAL " } else { "" });
                self.functions(functions, *ordinality, columns);
                let own = functions.first().map_or(&[][..], |(_, declared)| declared);
                let declared = if columns.is_empty() && functions.len() == 1 { own } else { columns };
                if declared.is_empty() || *ordinality {
                    self.alias(entry);
                } else {
                    let name = self.levels.last().and_then(|level| level.entries[entry].name.clone());
                    self.text.push_str(&format!(" {}", quote_if_needed(&name.unwrap_or_default())));
                    self.declared(declared);
                }
            }
            FromItem::XmlTable(table) => {
                self.text.push_str("LATERAL ");
                self.write_pieces(&table.pieces());
                self.alias(entry);
            }
            other => self.text.push_str(&other.to_string()),
        }
    }

    /// Whether an expression refers to another FROM item of the current query.
    fn refers_to_own_level(&self, expr: &Expr) -> bool {
        let mut found = false;
        walk_expression(&mut expr.clone(), &mut |node| {
            if let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node
                && let Some(ResolvedName::Column(level, ..) | ResolvedName::Row(level, _)) = self.named(names)
            {
                found |= level + 1 == self.levels.len();
            }
        });
        found
    }

    /// Returns the name of a CTE, or of a relation with a schema only if the search path requires one.
    pub(super) fn source_name(&self, entry: usize) -> String {
        let source = self.levels.last().map(|level| &level.entries[entry].source);
        match source {
            Some(Source::Relation(oid)) => self.relation_shown(*oid),
            Some(Source::Cte(name)) => quote_if_needed(name),
            _ => String::new(),
        }
    }

    pub(super) fn relation_shown(&self, oid: u32) -> String {
        let shown = self.cx.name_resolver.object_name(SqlType::REGCLASS, oid).unwrap_or_default();
        let bare = self.bare_name(oid);
        let is_hidden = self.levels.iter().any(|level| level.cte_names.contains(&bare));
        match self.view.relation(oid).filter(|_| is_hidden && shown == quote_if_needed(&bare)) {
            Some(relation) => {
                let schema = self.view.namespace_name(relation.name().0).unwrap_or_default();
                format!("{}.{shown}", quote_if_needed(schema))
            }
            None => shown,
        }
    }

    /// Writes the alias and column aliases of a FROM item, if they are needed.
    fn alias(&mut self, entry: usize) {
        let Some(of) = self.levels.last().map(|level| &level.entries[entry]) else { return };
        let own = match &of.source {
            Source::Relation(oid) => Some(self.bare_name(*oid)),
            Source::Cte(name) => Some(name.clone()),
            _ => None,
        };
        if !of.has_alias && !of.shown.needs_alias_list && own.is_some() && own == of.name {
            return;
        }
        let mut text = format!(" {}", quote_if_needed(of.name.as_deref().unwrap_or_default()));
        if of.shown.needs_alias_list && !of.shown.current.is_empty() {
            let columns: Vec<String> =
                of.shown.current.iter().map(|(name, _)| quote_if_needed(name)).collect();
            text.push_str(&format!("({})", columns.join(", ")));
        }
        self.text.push_str(&text);
    }

    fn functions(
        &mut self,
        functions: &[(Expr, Vec<ColumnDeclaration>)],
        ordinality: bool,
        columns: &[ColumnDeclaration],
    ) {
        let mut parts = Vec::new();
        for (function, declared) in functions {
            let declared = if functions.len() == 1 && declared.is_empty() { columns } else { declared };
            match &function.kind {
                // Each argument of `unnest()` becomes a separate function.
                ExprKind::Call(call) if call.name.name() == "unnest" && declared.is_empty() => {
                    parts.extend(call.args.iter().map(|arg| (Part::Unnest(&arg.value), declared)));
                }
                _ => parts.push((Part::Function(function), declared)),
            }
        }
        match &parts[..] {
            [(part, declared)] if declared.is_empty() || !ordinality => self.part(part),
            all if all.iter().all(|(part, _)| matches!(part, Part::Unnest(_))) => {
                self.text.push_str("UNNEST(");
                for (n, (part, _)) in all.iter().enumerate() {
                    self.text.push_str(if n > 0 { ", " } else { "" });
                    let (Part::Unnest(arg) | Part::Function(arg)) = part;
                    let arg = self.term(arg);
                    self.write(&arg, true);
                }
                self.text.push(')');
            }
            all => {
                self.text.push_str("ROWS FROM(");
                for (n, (part, declared)) in all.iter().enumerate() {
                    self.text.push_str(if n > 0 { ", " } else { "" });
                    self.part(part);
                    if !declared.is_empty() {
                        self.text.push_str(" AS ");
                        self.declared(declared);
                    }
                }
                self.text.push(')');
            }
        }
        self.text.push_str(if ordinality { " WITH ORDINALITY" } else { "" });
    }

    /// Writes a function in FROM. An expression that is not a call is wrapped in CAST so that it parses as one.
    fn part(&mut self, part: &Part<'_>) {
        let function = match part {
            Part::Unnest(arg) => {
                self.text.push_str("unnest(");
                let arg = self.term(arg);
                self.write(&arg, true);
                return self.text.push(')');
            }
            Part::Function(function) => *function,
        };
        let term = self.term(function);
        if matches!(
            term.kind,
            Kind::Call(_) | Kind::SpecialSyntax(..) | Kind::Pieces(_) | Kind::List(..) | Kind::Word(_)
        ) {
            return self.write(&term, true);
        }
        let ty = self.type_shown(term.ty);
        self.text.push_str("CAST(");
        self.write(&term, false);
        self.text.push_str(&format!(" AS {ty})"));
    }

    /// Returns the current name of the type that a definition names.
    pub(super) fn type_name_shown(&self, name: &TypeName) -> String {
        self.notes
            .declared
            .get(&name.name.at.0)
            .map_or_else(|| name.to_string(), |of| self.declared_shown(of))
    }

    fn declared(&mut self, columns: &[ColumnDeclaration]) {
        self.text.push('(');
        for (n, column) in columns.iter().enumerate() {
            let ty = self.type_name_shown(&column.ty);
            self.text.push_str(if n > 0 { ", " } else { "" });
            self.text.push_str(&format!("{} {ty}", quote_if_needed(&column.name)));
            if let Some(collation) = &column.collation {
                self.text.push_str(&format!(" COLLATE {}", self.collation(collation)));
            }
        }
        self.text.push(')');
    }

    fn sample(&mut self, sample: &TableSample) {
        self.text.push_str(&format!(" TABLESAMPLE {} (", quote_if_needed(sample.method.name.name())));
        let args: Vec<Term<'_>> = sample.method.args.iter().map(|arg| self.term(&arg.value)).collect();
        self.all(&args, ", ", false);
        self.text.push(')');
        if let Some(seed) = &sample.seed {
            self.text.push_str(" REPEATABLE (");
            let seed = self.term(seed);
            self.write(&seed, false);
            self.text.push(')');
        }
    }
}

/// A function in FROM.
enum Part<'q> {
    /// A call of `unnest()` with this argument.
    Unnest(&'q Expr),
    Function(&'q Expr),
}

/// Returns the number of range table entries for a FROM item.
fn entries_of(item: &FromItem) -> usize {
    match item {
        FromItem::Join { left, right, .. } => entries_of(left) + entries_of(right) + 1,
        _ => 1,
    }
}
