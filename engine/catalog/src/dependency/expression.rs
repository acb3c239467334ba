//! Finds the objects and columns that stored SQL uses: in its syntax tree, and in the references that the binder recorded.

use sextant_parser::ast::{ConflictTarget, ExprKind, FunctionCall, Literal, Statement};
use sextant_parser::{Node, walk_expression, walk_query, walk_statement};
use sextant_values::SqlType;
use sextant_values::types::ARRAY_TYPE_OID_OFFSET;

use super::DependencyKind::Normal;
use super::ObjectId;
use super::edges::{Collector, Detail};
use super::index::BY_NAME;
use crate::query_layer::{BoundUses, ExpressionScope};
use crate::stored_expr::{self, parse_stored_expression, parse_stored_statement, relation_oid_in_name};
use crate::{
    Extension, FIRST_USER_OID, PUBLIC_NAMESPACE, Relation, RuleInfo, ViewDefinition, ViewReference,
    identifiers, operators,
};

/// The parts of each column reference in a syntax tree. Only the caller can resolve them.
type ColumnNames = Vec<Vec<String>>;

/// Whether stored SQL may name an object other than a column. Most defaults and checks do not, and need not
/// be parsed.
fn may_name_object(text: &str) -> bool {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|word| {
        matches!(word, "pg_class" | "pg_collation" | "pg_proc" | "pg_type" | Extension::QUALIFIER)
            || matches!(word, "currval" | "nextval" | "setval")
            || word.starts_with("reg") && SqlType::from_name(word).is_some()
            || Extension::providing_type_name(word).is_some()
            || Extension::installable_type(word).is_some()
            || Extension::providing_all_overloads_of(word).is_some()
    })
}

impl Collector<'_> {
    /// Adds the objects that a stored expression names, and the fields that it selects.
    pub(super) fn expression(&mut self, object: ObjectId, text: &str, scope: ExpressionScope<'_>) {
        if may_name_object(text) {
            self.parsed_expression(object, text);
        }
        self.typed_uses(object, text, scope);
    }

    /// Adds the dependencies of an expression over a relation's row, and returns the columns that it reads.
    pub(super) fn row_expression(&mut self, object: ObjectId, relation: u32, text: &str) -> Vec<usize> {
        if self.detail == Detail::Mentions {
            self.expression(object, text, ExpressionScope::Empty);
            return Vec::new();
        }
        let scope = match (object, self.catalog.relation(relation)) {
            (ObjectId::Trigger(..), _) => ExpressionScope::OldAndNew(relation),
            (_, Some(of)) => ExpressionScope::Row(of.name().1, of.columns()),
            (_, None) => ExpressionScope::Empty,
        };
        self.typed_uses(object, text, scope);
        let names = self.parsed_expression(object, text);
        self.positions(relation, names.iter().filter_map(|parts| parts.last()))
    }

    /// Adds the fields that an expression selects and the extensions of its operators. Both depend on types, which only the binder knows.
    fn typed_uses(&mut self, object: ObjectId, text: &str, scope: ExpressionScope<'_>) {
        let may_use_extension = self.mention_operator_extensions(object, text);
        if let Some(layer) = self.catalog.query_layer.filter(|_| self.detail == Detail::Exact)
            && (may_use_extension || text.contains(").") || text.contains("]."))
        {
            self.on_uses(object, layer.expression_uses(text, scope, self.catalog));
        }
    }

    /// Lists, for the reverse index, the extensions that have an operator for built-in types with a symbol in `text`. Returns whether
    /// the exact edges need the binder, because one of them is installed.
    fn mention_operator_extensions(&mut self, object: ObjectId, text: &str) -> bool {
        let matching =
            operators::extension_operators().iter().filter(|operator| text.contains(operator.symbol));
        let mut extensions = matching
            .filter(|operator| !operator.depends_through_type())
            .filter_map(|operator| operator.extension);
        if self.detail == Detail::Exact {
            return extensions.any(|extension| self.catalog.has_extension(extension.name));
        }
        extensions.for_each(|extension| self.on_member(object, None, extension));
        false
    }

    fn on_uses(&mut self, object: ObjectId, uses: BoundUses) {
        uses.extensions.into_iter().for_each(|extension| self.on_member(object, None, extension));
        for (owner, n) in uses.columns.into_iter().filter(|(owner, _)| *owner >= FIRST_USER_OID) {
            self.add(object, ObjectId::Column(owner, n), Normal);
        }
    }

    /// Adds the objects and columns that the query of a view or policy uses.
    pub(super) fn query(&mut self, object: ObjectId, definition: &ViewDefinition) {
        self.recorded(object, definition.references());
        if may_name_object(definition.text())
            && let Ok(query) = definition.query()
        {
            let (references, mut names) = (Some(definition.references()), ColumnNames::new());
            walk_query(&mut query.clone(), &mut |node| self.node(object, node, references, &mut names));
        }
    }

    /// Adds the objects and columns that a statement of a SQL-standard function body uses.
    pub(super) fn body_statement(&mut self, object: ObjectId, text: &str) {
        let (sql, references) = stored_expr::split_body_statement(text);
        self.recorded(object, &references);
        if may_name_object(sql)
            && let Ok(mut statement) = parse_stored_statement(sql)
        {
            let mut names = ColumnNames::new();
            walk_statement(&mut statement, &mut |node| {
                self.node(object, node, Some(&references), &mut names)
            });
        }
    }

    /// Adds the objects and columns that the condition and actions of a rule use.
    pub(super) fn rule(&mut self, object: ObjectId, rule: &RuleInfo) {
        let mut columns =
            rule.condition.as_ref().map_or_else(Vec::new, |text| self.parsed_expression(object, text));
        for text in rule.condition.iter().chain(&rule.actions) {
            self.mention_operator_extensions(object, text);
        }
        for mut action in rule.actions.iter().flat_map(|text| parse_stored_statement(text)) {
            walk_statement(&mut action, &mut |node| self.node(object, node, None, &mut columns));
            for name in stored_expr::conflict_collations(&mut action) {
                stored_expr::collation_oid_in_name(name).into_iter().for_each(|oid| self.on_oid(object, oid));
            }
            if let Statement::Insert(insert) = &action
                && let Some(ConflictTarget::Constraint(name)) =
                    insert.on_conflict.as_ref().and_then(|on| on.target.as_ref())
                && let Some(table) =
                    relation_oid_in_name(&insert.table).and_then(|oid| self.catalog.table(oid))
                && let Some(index) =
                    table.indexes.iter().find(|index| index.constraint && index.name == *name)
            {
                self.add(object, ObjectId::Constraint(table.oid, index.oid), Normal);
            }
        }
        if let Some(layer) = self.catalog.query_layer.filter(|_| self.detail == Detail::Exact) {
            self.on_uses(object, layer.rule_uses(rule, self.catalog));
        }
        for parts in &columns {
            if let [row, name] = &parts[..]
                && (row == "old" || row == "new")
            {
                self.on_columns(
                    object,
                    rule.relation,
                    rule.known.iter().position(|known| known == name),
                    Normal,
                );
            }
        }
    }

    fn positions<'n>(&self, relation: u32, names: impl Iterator<Item = &'n String>) -> Vec<usize> {
        let columns = self.catalog.relation(relation).map_or(&[][..], Relation::columns);
        names
            .filter_map(|name| columns.iter().position(|column| !column.dropped && column.name == *name))
            .collect()
    }

    fn recorded(&mut self, object: ObjectId, references: &[ViewReference]) {
        let extensions =
            references.iter().filter_map(|one| one.written.strip_prefix(ViewReference::EXTENSION));
        for extension in extensions.filter_map(Extension::by_name) {
            self.on_member(object, None, extension);
        }
        for one in references.iter().filter(|one| one.oid >= FIRST_USER_OID) {
            if one.written == ViewReference::CONSTRAINT {
                if let Some(Relation::Index(key)) = self.catalog.relation(one.oid) {
                    self.add(object, ObjectId::Constraint(key.table, key.oid), Normal);
                }
                continue;
            }
            // Depend on the whole object if none of its columns is used, or if it is a composite type that
            // the query names.
            if one.used.is_empty() || !one.written.is_empty() && self.catalog.relation(one.oid).is_none() {
                self.on_oid(object, one.oid);
            }
            self.on_columns(object, ObjectId::Type(one.oid).base_oid(), one.used.iter().copied(), Normal);
        }
    }

    /// Walks an expression. One that cannot be parsed depends on nothing.
    fn parsed_expression(&mut self, object: ObjectId, text: &str) -> ColumnNames {
        let mut names = ColumnNames::new();
        if let Ok(mut expr) = parse_stored_expression(text) {
            walk_expression(&mut expr, &mut |node| self.node(object, node, None, &mut names));
        }
        names
    }

    /// Adds a dependency on the object that a syntax node names. If the text does not name objects by OID,
    /// `recorded` holds what its names resolved to at creation.
    fn node(
        &mut self,
        object: ObjectId,
        node: Node<'_>,
        recorded: Option<&[ViewReference]>,
        names: &mut ColumnNames,
    ) {
        let is_recorded =
            |written: String| recorded.is_some_and(|all| all.iter().any(|one| one.written == written));
        match node {
            Node::Relation(name) => {
                relation_oid_in_name(name).into_iter().for_each(|oid| self.on_oid(object, oid))
            }
            Node::Type(ty) => {
                let is_array = !ty.array_bounds.is_empty();
                if let Some(oid) = stored_expr::type_oid_in_name(&ty.name) {
                    self.on_type(object, if is_array { oid | ARRAY_TYPE_OID_OFFSET } else { oid });
                } else if let Some(oid) = Extension::providing_type_name(ty.name.name())
                    .and_then(Extension::defined_type)
                    .or_else(|| {
                        Some(
                            Extension::installable_type(ty.name.name())
                                .filter(|_| !is_recorded(ty.name.to_string()))?
                                .1,
                        )
                    })
                    .map(|ty| ty.oid)
                {
                    let array = SqlType::from_oid_unchecked(oid).array().filter(|_| is_array);
                    self.on_type(object, array.map_or(oid, |array| array.oid));
                }
            }
            Node::Expr(expr) => {
                if let Some(literal) = stored_expr::relation_name(expr) {
                    match literal.parse() {
                        Ok(oid) => self.on_oid(object, oid),
                        Err(_) if recorded.is_none() => self.relation_by_name(object, literal),
                        Err(_) => {}
                    }
                }
                match &expr.kind {
                    ExprKind::Column(parts) => names.push(parts.clone()),
                    ExprKind::Cast { arg, ty }
                        if SqlType::from_name(ty.name.name()).is_some_and(stored_expr::names_objects) =>
                    {
                        if let ExprKind::Literal(Literal::String(text)) = &arg.kind {
                            text.split(['{', ',', '}'])
                                .flat_map(str::parse)
                                .for_each(|oid| self.on_oid(object, oid));
                        }
                    }
                    ExprKind::Collate { collation, .. } => {
                        stored_expr::collation_oid_in_name(collation)
                            .into_iter()
                            .for_each(|oid| self.on_oid(object, oid));
                    }
                    ExprKind::Call(call) => match stored_expr::routine_oid_in_name(&call.name) {
                        Some(oid) => self.on_oid(object, oid),
                        None if is_recorded(format!("{}()", call.name)) => {}
                        None => self.builtin_call(object, call),
                    },
                    _ => {}
                }
            }
        }
    }

    /// Adds a function of an extension. Without argument types, the overload is chosen by its number of arguments.
    fn builtin_call(&mut self, object: ObjectId, call: &FunctionCall) {
        if let Some(extension) = Extension::from_stored_qualifier(&call.name) {
            return self.on_member(object, None, extension);
        }
        let Some(extension) = Extension::providing_all_overloads_of(call.name.name()) else { return };
        let layer = self.catalog.query_layer().ok().filter(|_| self.detail == Detail::Exact);
        let function = layer.and_then(|layer| {
            let has_other_arity = |oid: &u32| {
                layer
                    .function_signature(*oid)
                    .is_none_or(|signature| signature.split(',').count() != call.args.len())
            };
            layer.functions_named(call.name.name()).into_iter().min_by_key(has_other_arity)
        });
        self.on_member(object, function.map(ObjectId::Routine), extension);
    }

    /// Adds a sequence that an early release stored by name, as in `nextval('s')`.
    fn relation_by_name(&mut self, object: ObjectId, name: &str) {
        if self.detail == Detail::Mentions {
            return self.add(object, ObjectId::Relation(BY_NAME), Normal);
        }
        let catalog = self.catalog;
        let found = match &identifiers::split_qualified_name(name).unwrap_or_default()[..] {
            [schema, name] => {
                catalog.namespace(schema).and_then(|namespace| catalog.find_relation(namespace, name))
            }
            [name] => {
                let own = catalog.relation(object.base_oid()).map(|relation| relation.name().0);
                own.into_iter()
                    .chain([PUBLIC_NAMESPACE])
                    .find_map(|namespace| catalog.find_relation(namespace, name))
            }
            _ => None,
        };
        if let Some(Relation::Sequence(sequence)) = found {
            self.add(object, ObjectId::Relation(sequence.oid), Normal);
        }
    }
}
