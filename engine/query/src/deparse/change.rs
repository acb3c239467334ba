//! Deparses data-modifying statements, which occur in rule actions and CTEs.

use sextant_catalog::{AccessMethod, OperatorClass, quote_if_needed};
use sextant_parser::ast::{
    Alias, Assignment, ColumnTarget, ConflictTarget, Delete, ExprKind, FromItem, IndirectionStep, Insert,
    Merge, MergeAction, ObjectName, OnConflict, QueryBody, RowVersionNames, Statement, Target, Update,
};

use super::Deparser;
use super::layout::CLAUSE_INDENT;
use super::relations::{RangeEntry, Source};

impl Deparser<'_> {
    /// Writes the action of a rule. `rows` are the range table entries that the action can refer to.
    pub(super) fn action(&mut self, action: &Statement, rows: Vec<RangeEntry>) {
        match action {
            Statement::Query(query) => {
                self.query(query, None, rows);
            }
            Statement::Notify(notify) => {
                self.line("", 0, CLAUSE_INDENT, 1);
                self.text.push_str(&format!("NOTIFY {}", quote_if_needed(&notify.channel)));
                if let Some(payload) = &notify.payload {
                    self.text.push_str(&format!(", {}", sextant_parser::quote_literal(payload)));
                }
            }
            change => self.change(change, rows),
        }
    }

    /// Writes an INSERT, UPDATE, DELETE or MERGE statement.
    pub(super) fn change(&mut self, change: &Statement, rows: Vec<RangeEntry>) {
        let outer = (self.indent, std::mem::replace(&mut self.is_qualified, true));
        match change {
            Statement::Insert(insert) => self.insert(insert, rows),
            Statement::Update(update) => self.update(update, rows),
            Statement::Delete(delete) => self.delete(delete, rows),
            Statement::Merge(merge) => self.merge(merge, rows),
            other => self.text.push_str(&format!(" {other}")),
        }
        (self.indent, self.is_qualified) = outer;
    }

    /// Opens the name scope of a data-modifying statement.
    fn open_change(
        &mut self,
        (table, alias): (&ObjectName, Option<&Alias>),
        from: &[FromItem],
        mut rows: Vec<RangeEntry>,
    ) {
        let oid = self.notes.relations.get(&table.at.0).copied();
        let source = oid.map_or_else(|| Source::Cte(table.name().to_owned()), Source::Relation);
        let mut target = RangeEntry::new(source, table.name().to_owned(), alias);
        if let (Some(oid), None) = (oid, alias) {
            target.name = Some(self.bare_name(oid));
        }
        if let Some(relation) = oid.and_then(|oid| self.view.relation(oid)) {
            target.columns = super::relations::columns_of_relation(relation);
            // The statement uses the names that the columns had when it was stored.
            if let Some(recorded) = self.notes.recorded_columns.get(&relation.oid()) {
                target.columns.truncate(recorded.len());
                for (column, name) in target.columns.iter_mut().zip(recorded) {
                    column.name = Some(name.clone()).filter(|name| !name.is_empty());
                }
            }
        }
        let place = rows.len();
        rows.push(target);
        self.open(from, rows);
        if let Some(level) = self.levels.last_mut() {
            level.visible.insert(0, place);
        }
    }

    /// Writes the name of the target table, and its alias if it has one or needs one to be unique.
    fn target(&mut self, alias: Option<&Alias>, word: &str) {
        let Some(level) = self.levels.last() else { return };
        let place = level.first - 1;
        let name = self.source_name(place);
        self.text.push_str(&name);
        let entry = &level.entries[place];
        let is_renamed =
            matches!(entry.source, Source::Relation(oid) if entry.name != Some(self.bare_name(oid)));
        if alias.is_some() || is_renamed {
            let alias = entry.name.as_deref().unwrap_or_default();
            self.text.push_str(&format!("{word}{}", quote_if_needed(alias)));
        }
    }

    fn insert(&mut self, insert: &Insert, rows: Vec<RangeEntry>) {
        let alias = insert.alias.as_ref().map(|name| Alias { name: name.clone(), columns: Vec::new() });
        self.open_change((&insert.table, alias.as_ref()), &[], rows);
        self.with(insert.with.as_ref());
        self.begin();
        self.text.push_str("INSERT INTO ");
        self.target(alias.as_ref(), " AS ");
        self.text.push(' ');
        let bare = insert.source.as_deref().filter(|source| {
            source.with.is_none()
                && source.order_by.is_empty()
                && source.limit.is_none()
                && source.offset.is_none()
        });
        let values = match bare.map(|source| &source.body) {
            Some(QueryBody::Values(values)) => Some(&values[..]),
            _ => None,
        };
        // The inserted values cannot refer to the target table.
        let visible = self.levels.last_mut().map(|level| std::mem::take(&mut level.visible));
        if let Some(row) = values.and_then(|rows| rows.first()) {
            self.insert_columns(&insert.columns, insert.overriding_system, self.fields(row).len());
        }
        match (values, &insert.source) {
            (Some([row]), _) => {
                self.clause("VALUES (", 2);
                let row = self.fields(row);
                self.all(&row, ", ", false);
                self.text.push(')');
            }
            (Some(rows), _) => self.values(rows),
            (None, Some(query)) => {
                // The query's untyped literals take the types of the target columns.
                self.leaves_open = true;
                let mut count = 0;
                let text = self.capture_text(|this| {
                    count = this.hiding_names(true, |this| this.query(query, None, Vec::new())).len()
                });
                self.insert_columns(&insert.columns, insert.overriding_system, count);
                self.text.push_str(&text);
            }
            (None, None) => self.text.push_str("DEFAULT VALUES"),
        }
        if let Some((level, visible)) = self.levels.last_mut().zip(visible) {
            level.visible = visible;
        }
        if let Some(conflict) = &insert.on_conflict {
            self.on_conflict(conflict);
        }
        self.returning(&insert.returning_names, &insert.returning);
        self.levels.pop();
    }

    /// Writes the column list of an INSERT: the named columns, or else the table's first `count` columns.
    fn insert_columns(&mut self, columns: &[ColumnTarget], overriding_system: Option<bool>, count: usize) {
        self.text.push('(');
        if let Some(target) = self.target_entry().filter(|_| columns.is_empty()) {
            let all: Vec<String> =
                target.shown.columns.iter().flatten().take(count).map(|name| quote_if_needed(name)).collect();
            self.text.push_str(&all.join(", "));
        }
        for (n, column) in columns.iter().enumerate() {
            self.text.push_str(if n > 0 { ", " } else { "" });
            self.column_target(column);
        }
        self.text.push_str(match overriding_system {
            Some(true) => ") OVERRIDING SYSTEM VALUE ",
            Some(false) => ") OVERRIDING USER VALUE ",
            None => ") ",
        });
    }

    /// Returns the range table entry of the table that the current statement modifies.
    fn target_entry(&self) -> Option<&RangeEntry> {
        let level = self.levels.last()?;
        level.entries.get(level.first.checked_sub(1)?)
    }

    fn column_target(&mut self, column: &ColumnTarget) {
        let current = self
            .target_entry()
            .and_then(|target| target.shown.columns.get(target.position(&column.name)?)?.as_deref());
        self.text.push_str(&quote_if_needed(current.unwrap_or(&column.name)));
        let mut parent = &column.name;
        for step in &column.path {
            match step {
                IndirectionStep::Subscript(subscript) => self.subscript(subscript),
                IndirectionStep::Field(field) => {
                    let mut row_types = self.notes.assigned_fields.iter().filter(|(name, _)| name == parent);
                    let current =
                        row_types.find_map(|(_, oid)| self.notes.renamed_fields.get(&(*oid, field.clone())));
                    self.text.push_str(&format!(".{}", quote_if_needed(current.unwrap_or(field))));
                    parent = field;
                }
                IndirectionStep::AllFields => self.text.push_str(".*"),
            }
        }
    }

    fn on_conflict(&mut self, conflict: &OnConflict) {
        self.text.push_str(" ON CONFLICT");
        match &conflict.target {
            Some(ConflictTarget::Columns(columns, filter)) => {
                // The conflict target can refer only to the table's own columns, so they are not qualified.
                let outer = std::mem::replace(&mut self.is_qualified, false);
                self.text.push('(');
                for (n, column) in columns.iter().enumerate() {
                    self.text.push_str(if n > 0 { ", " } else { "" });
                    let is_column = matches!(column.value.kind, ExprKind::Column(_) | ExprKind::Call(_));
                    let value = self.term(&column.value);
                    self.in_parentheses(!is_column, |this| this.write(&value, false));
                    if let Some(collation) = &column.collation {
                        self.text.push_str(&format!(" COLLATE {}", self.collation(collation)));
                    }
                    if let Some(name) = column.operator_class.as_ref().map(ObjectName::name) {
                        let extension = OperatorClass::by_name(AccessMethod::Btree, name)
                            .and_then(|class| class.extension);
                        self.text.push_str(&format!(
                            " {}",
                            self.cx.name_resolver.qualify_builtin(extension, &quote_if_needed(name))
                        ));
                    }
                }
                self.text.push(')');
                self.condition(" WHERE ", filter.as_ref(), 1);
                self.is_qualified = outer;
            }
            Some(ConflictTarget::Constraint(name)) => {
                self.text.push_str(&format!(" ON CONSTRAINT {}", quote_if_needed(name)));
            }
            None => {}
        }
        let Some(update) = &conflict.update else { return self.text.push_str(" DO NOTHING") };
        let excluded = self.target_entry().map(|target| {
            let mut excluded =
                RangeEntry { columns: target.columns.clone(), ..RangeEntry::row("excluded", 0, Vec::new()) };
            excluded.shown.columns.clone_from(&target.shown.columns);
            excluded
        });
        if let Some((level, excluded)) = self.levels.last_mut().zip(excluded) {
            level.visible.push(level.entries.len());
            level.entries.push(excluded);
        }
        self.text.push_str(" DO UPDATE SET ");
        self.assignments(&update.assignments);
        self.condition(" WHERE ", update.filter.as_ref(), 1);
        self.levels.last_mut().into_iter().for_each(|level| level.visible.truncate(1));
    }

    fn update(&mut self, update: &Update, rows: Vec<RangeEntry>) {
        self.open_change((&update.table.name, update.alias.as_ref()), &update.from, rows);
        self.with(update.with.as_ref());
        self.begin();
        self.text.push_str(if update.table.only { "UPDATE ONLY " } else { "UPDATE " });
        self.target(update.alias.as_ref(), " ");
        self.text.push_str(" SET ");
        self.assignments(&update.assignments);
        self.put_from(" FROM ", &update.from);
        self.condition(" WHERE ", update.filter.as_ref(), 1);
        self.returning(&update.returning_names, &update.returning);
        self.levels.pop();
    }

    fn assignments(&mut self, assignments: &[Assignment]) {
        let mut between = "";
        let mut next = |this: &mut Self| this.text.push_str(std::mem::replace(&mut between, ", "));
        for assignment in assignments {
            match assignment {
                Assignment::Column(column, value) => {
                    next(self);
                    self.column_target(column);
                    self.text.push_str(" = ");
                    let value = self.term(value);
                    self.write(&value, false);
                }
                Assignment::Columns(columns, value) => match &value.kind {
                    ExprKind::Row { fields, .. } => {
                        let fields = self.fields(fields);
                        for (column, value) in columns.iter().zip(&fields) {
                            next(self);
                            self.column_target(column);
                            self.text.push_str(" = ");
                            self.write(value, false);
                        }
                    }
                    _ => {
                        next(self);
                        self.text.push('(');
                        for (n, column) in columns.iter().enumerate() {
                            self.text.push_str(if n > 0 { ", " } else { "" });
                            self.column_target(column);
                        }
                        self.text.push_str(") = ");
                        let value = self.term(value);
                        self.write(&value, false);
                    }
                },
            }
        }
    }

    fn delete(&mut self, delete: &Delete, rows: Vec<RangeEntry>) {
        self.open_change((&delete.table.name, delete.alias.as_ref()), &delete.using, rows);
        self.with(delete.with.as_ref());
        self.begin();
        self.text.push_str(if delete.table.only { "DELETE FROM ONLY " } else { "DELETE FROM " });
        self.target(delete.alias.as_ref(), " ");
        self.put_from(" USING ", &delete.using);
        self.condition(" WHERE ", delete.filter.as_ref(), 1);
        self.returning(&delete.returning_names, &delete.returning);
        self.levels.pop();
    }

    fn merge(&mut self, merge: &Merge, rows: Vec<RangeEntry>) {
        let source = std::slice::from_ref(&merge.source);
        self.open_change((&merge.table.name, merge.alias.as_ref()), source, rows);
        self.with(merge.with.as_ref());
        self.begin();
        self.text.push_str(if merge.table.only { "MERGE INTO ONLY " } else { "MERGE INTO " });
        self.target(merge.alias.as_ref(), " ");
        self.put_from(" USING ", source);
        self.condition(" ON ", Some(&merge.on), 2);
        for when in &merge.whens {
            // A row that is not matched cannot refer to the target table.
            let hidden = self
                .levels
                .last_mut()
                .filter(|_| !when.matched && !when.by_source)
                .map(|level| level.visible.remove(0));
            self.clause(if when.matched { " WHEN MATCHED" } else { " WHEN NOT MATCHED" }, 2);
            self.text.push_str(if when.by_source { " BY SOURCE" } else { "" });
            self.condition(" AND ", when.condition.as_ref(), 3);
            self.clause(" THEN ", 3);
            match &when.action {
                MergeAction::Insert { columns, overriding_system, values: Some(values) } => {
                    let row = self.fields(values);
                    self.text.push_str("INSERT ");
                    self.insert_columns(columns, *overriding_system, row.len());
                    self.clause(" VALUES (", 4);
                    self.all(&row, ", ", false);
                    self.text.push(')');
                }
                MergeAction::Insert { .. } => self.text.push_str("INSERT DEFAULT VALUES"),
                MergeAction::Update(assignments) => {
                    self.text.push_str("UPDATE SET ");
                    self.assignments(assignments);
                }
                MergeAction::Delete => self.text.push_str("DELETE"),
                MergeAction::Nothing => self.text.push_str("DO NOTHING"),
            }
            if let Some((level, target)) = self.levels.last_mut().zip(hidden) {
                level.visible.insert(0, target);
            }
        }
        self.returning(&merge.returning_names, &merge.returning);
        self.levels.pop();
    }

    fn returning(&mut self, names: &RowVersionNames, targets: &[Target]) {
        if !targets.is_empty() {
            self.clause(" RETURNING", 1);
            self.text.push_str(&names.to_string());
            let outputs = self.outputs(targets);
            self.targets(&outputs, None);
        }
    }
}
