//! Records how the binder resolved the parts of a new definition that could be interpreted differently later, so that the catalog
//! stores that meaning.
//!
//! Literals such as `'01/02/2024'`, a time without its zone or `'today'` depend on the session, and are stored as ISO 8601 in UTC.
//! A call depends on the overloads that exist, and is stored with the OID of the chosen routine. A constant of regclass or a
//! similar type is stored as an OID.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use sextant_parser::ast::{Expr, ExprKind, Literal, ObjectName, Query, QueryBody, SourcePosition, Statement};
use sextant_parser::{Clause, Node, Walk, walk_query};
use sextant_resources::sync::Mutex;
use sextant_values::{Datum, FormatContext, SqlType, TypeCategory, oids, to_text};

use super::ExprExpansions;
use crate::{Extension, FIRST_USER_OID};

/// The binder's resolutions of the literals and calls in one source text.
#[derive(Debug, Clone, Default)]
pub struct BinderResolutions(Arc<Mutex<ByPosition>>);

/// The resolutions by source position. Each includes the original text, because nodes from other source texts may have the same
/// position.
#[derive(Debug, Default)]
struct ByPosition {
    /// The original text and the text to store for each literal.
    literals: HashMap<u32, (String, String)>,
    /// The original text, the OIDs as text, and the type of each constant that names user-defined objects.
    objects: HashMap<u32, (String, String, SqlType)>,
    /// The routine OID that each call resolved to, by position and function name.
    calls: HashMap<(u32, String), u32>,
    /// The form to store for each node with ambiguous syntax, such as `row.f` and `f(row)`, which can be a
    /// call or a field selection.
    notations: ExprExpansions,
    /// The fields that each `*` in a row constructor stands for.
    stars: ExprExpansions,
    /// The name of each function or operator of an extension that was written with a schema.
    extension_members: HashMap<u32, String>,
    /// The name to store for each function or type whose name both an extension and a user have defined, by position and name.
    shared_names: HashMap<(u32, String), Vec<String>>,
    /// The name of each reference to a CTE.
    cte_references: HashMap<u32, String>,
    /// The `=` operators that `transform_null_equals` turned into IS NULL.
    null_tests: Vec<u32>,
    /// The user-defined types that were written by name.
    named_types: BTreeSet<u32>,
}

/// Whether values of this type name objects that a user can create and rename in a database.
pub(crate) fn names_objects(ty: SqlType) -> bool {
    ty.is_oid_alias() && ty.oid != oids::REGROLE
}

/// Returns a value of a type such as regclass or regtype[] written with OIDs, if it names a user-defined object.
fn object_oids(value: &Datum, ty: SqlType) -> Option<String> {
    let is_users = |value: &Datum| matches!(value, Datum::Oid(oid) if *oid >= FIRST_USER_OID);
    let (has_user_object, plain) = match value {
        Datum::Array(array) => (array.items.iter().any(is_users), SqlType::OID.array()?),
        other => (is_users(other), SqlType::OID),
    };
    let element = ty.element().unwrap_or(ty);
    (has_user_object && (names_objects(element) || element.oid == oids::REGROLE))
        .then(|| to_text(value, plain, &FormatContext::default()))
}

/// Whether a value may contain a date, time or interval, or a field that names an object. Their input depends on the session.
fn depends_on_session(value: &Datum, ty: SqlType) -> bool {
    let ty = ty.element().unwrap_or(ty);
    match value {
        Datum::Array(array) if ty.is_composite() => {
            array.items.iter().any(|item| depends_on_session(item, ty))
        }
        Datum::Record(record) => record.values.iter().zip(&record.shape.fields).any(|(value, field)| {
            depends_on_session(value, field.ty) || object_oids(value, field.ty).is_some()
        }),
        _ => matches!(ty.category(), TypeCategory::DateTime | TypeCategory::Timespan | TypeCategory::Range),
    }
}

impl BinderResolutions {
    /// Records which user-defined routine a call resolved to.
    pub fn record_call(&self, name: &ObjectName, routine: u32) {
        self.0.lock().calls.insert((name.at.0, name.name().to_owned()), routine);
    }

    /// Records that a name resolved to a user-defined type, or to its array type.
    pub fn record_named_type(&self, oid: u32) {
        self.0.lock().named_types.insert(oid);
    }

    /// Returns the types of [`BinderResolutions::record_named_type`].
    pub fn named_types(&self) -> Vec<u32> {
        self.0.lock().named_types.iter().copied().collect()
    }

    /// Records that a name in FROM refers to a CTE.
    pub fn record_cte_reference(&self, name: &ObjectName) {
        self.0.lock().cte_references.insert(name.at.0, name.name().to_owned());
    }

    /// Whether a name in FROM has been bound as a reference to a CTE.
    pub fn is_cte_reference(&self, name: &ObjectName) -> bool {
        self.0.lock().cte_references.get(&name.at.0).is_some_and(|cte| cte == name.name())
    }

    /// Records the unambiguous form to store in place of the node `written`.
    pub fn record_unambiguous_form(&self, written: &Expr, stored: ExprKind) {
        self.0.lock().notations.insert(written, vec![Expr { kind: stored, at: written.at }]);
    }

    /// Records the fields that a `*` stands for.
    pub fn record_star(&self, star: &Expr, fields: Vec<Expr>) {
        self.0.lock().stars.insert(star, fields);
    }

    /// Expands each `*` in a row constructor, so that columns added later do not become part of the row.
    fn expand_row_stars(&self, expr: &mut Expr) {
        if let ExprKind::Row { fields, explicit } = &mut expr.kind {
            self.0.lock().stars.expand_stars(fields);
            *explicit |= fields.len() < 2;
        }
    }

    /// Records that a schema-qualified function or operator belongs to an extension.
    pub fn record_extension_member(&self, name: &str, at: SourcePosition) {
        self.0.lock().extension_members.insert(at.0, name.to_owned());
    }

    /// Records the qualifier to store for a call of an extension's function whose name another function also has.
    pub fn record_shadowed_function(&self, name: &ObjectName, qualifier: &str) {
        let stored = vec![qualifier.to_owned(), name.name().to_owned()];
        self.0.lock().shared_names.insert((name.at.0, name.name().to_owned()), stored);
    }

    /// Records that a name means a user-defined type, although the type of an extension has the same name.
    pub fn record_shadowing_type(&self, name: &ObjectName, oid: u32) {
        let stored = vec![super::BY_OID.to_owned(), oid.to_string()];
        self.0.lock().shared_names.insert((name.at.0, name.name().to_owned()), stored);
    }

    /// Removes the schema from the names of extension members, because an extension can move to another schema.
    fn unqualify_extension_members(&self, node: &mut Node<'_>) {
        let is_member = |name: &str, at: SourcePosition| {
            self.0.lock().extension_members.get(&at.0).is_some_and(|own| own == name)
        };
        let unqualify = |name: &mut ObjectName| {
            let key = (name.at.0, name.name().to_owned());
            name.parts = self.0.lock().shared_names.get(&key).cloned().unwrap_or_else(|| vec![key.1]);
        };
        match node {
            Node::Type(ty)
                if Extension::providing_type_name(ty.name.name()).is_some()
                    || is_member(ty.name.name(), ty.name.at) =>
            {
                unqualify(&mut ty.name)
            }
            Node::Expr(Expr { kind, at }) => match kind {
                ExprKind::Call(call) if is_member(call.name.name(), call.name.at) => {
                    unqualify(&mut call.name)
                }
                ExprKind::Unary { op, .. } if is_member(&op.symbol, *at) => op.qualifier.clear(),
                ExprKind::Infix { rest, .. } => {
                    rest.iter_mut()
                        .filter(|one| is_member(&one.op.symbol, one.at))
                        .for_each(|one| one.op.qualifier.clear());
                }
                // ANY and ALL take only built-in operators.
                ExprKind::Quantified(comparison) => comparison.op.qualifier.clear(),
                _ => {}
            },
            _ => {}
        }
    }

    /// Returns the routine that a call resolved to, if the call has been bound.
    pub fn resolved_routine(&self, name: &ObjectName) -> Option<u32> {
        self.0.lock().calls.get(&(name.at.0, name.name().to_owned())).copied()
    }

    /// Records that the `= NULL` at this position means IS NULL.
    pub fn record_null_test(&self, at: SourcePosition) {
        self.0.lock().null_tests.push(at.0);
    }

    /// Records the value that a literal was parsed as, if that depends on the session.
    pub fn record_literal(&self, at: SourcePosition, written: &str, value: &Datum, ty: SqlType) {
        if let Some(oids) = object_oids(value, ty) {
            self.0.lock().objects.insert(at.0, (written.to_owned(), oids, ty));
        }
        if depends_on_session(value, ty) {
            self.0
                .lock()
                .literals
                .insert(at.0, (written.to_owned(), to_text(value, ty, &FormatContext::default())));
        }
    }

    /// Rewrites a recorded literal or the name of an extension's member in its session-independent form.
    pub(super) fn normalize_literal(&self, node: &mut Node<'_>) {
        if let Node::Expr(expr) = node
            && let Some([stored]) = self.0.lock().notations.get(expr)
        {
            **expr = stored.clone();
        }
        self.unqualify_extension_members(node);
        if let Node::Expr(expr) = node {
            self.name_objects_by_oid(expr);
            self.expand_row_stars(expr);
        }
        if let Node::Expr(expr) = node
            && let ExprKind::Infix { first, rest } = &expr.kind
            && rest.last().is_some_and(|last| self.0.lock().null_tests.contains(&last.at.0))
            && let Some(test) = super::rewrite_as_null_test(first, rest)
        {
            expr.kind = test;
        }
        if let Node::Expr(Expr { kind: ExprKind::Literal(Literal::String(text)), at }) = node
            && let Some((_, kept)) = self.0.lock().literals.get(&at.0).filter(|(written, _)| written == text)
        {
            text.clone_from(kept);
        }
    }

    /// Rewrites a constant such as `'t'` of type regclass as `'16400'::regclass`. The cast shows the dependency without binding.
    fn name_objects_by_oid(&self, expr: &mut Expr) {
        let replace = |literal: &mut Expr| {
            let ExprKind::Literal(Literal::String(text)) = &mut literal.kind else { return None };
            let known = self.0.lock();
            let (_, oids, ty) = known
                .objects
                .get(&literal.at.0)
                .filter(|(written, oids, _)| written == text && oids != text)?;
            text.clone_from(oids);
            Some(*ty)
        };
        if let ExprKind::Cast { arg, .. } = &mut expr.kind {
            replace(arg);
        } else if let Some(ty) =
            replace(expr).and_then(|ty| sextant_parser::parse_types(ty.name()).ok()?.pop())
        {
            expr.kind = ExprKind::Cast { arg: Box::new(expr.clone()), ty: ty.into() };
        }
    }

    /// Returns the statement with all recorded literals in their session-independent form.
    pub fn normalized_statement(&self, statement: &Statement) -> Statement {
        let mut statement = statement.clone();
        statement.walk(&mut |mut node| self.normalize_literal(&mut node), &mut |clause| {
            if let Clause::Query(Query { body: QueryBody::Values(rows), .. }) = clause {
                rows.iter_mut().for_each(|row| _ = self.0.lock().stars.expand_stars(row));
            }
        });
        statement
    }

    /// Returns the query with all recorded literals in their session-independent form.
    pub fn with_normalized_literals(&self, query: &Query) -> Query {
        let mut query = query.clone();
        walk_query(&mut query, &mut |mut node| self.normalize_literal(&mut node));
        query
    }
}
