//! SQL that the catalog stores as text: defaults, constraint conditions, index expressions and view queries.
//!
//! | module | purpose |
//! | --- | --- |
//! | `body` | stores the statements of SQL-standard function bodies |
//! | `operators` | stores user-defined operators by OID |
//! | `origin` | marks the names in stored text, which the search path must not affect |
//! | `rename` | renames a column or table in stored text |
//! | `replacements` | spells out nodes whose meaning later DDL could change |
//! | `resolutions` | stores date and time literals in a session-independent form |
//! | `stored`, `format1` | converts to and from the format in catalog rows |
//!
//! Invariant: stored text has the same meaning in every session and after any rename. User-defined types and sequences are
//! therefore named by OID, as in `pg_type."16400"` and `nextval('16401')`.

mod body;
mod format1;
mod null_equals;
mod operators;
mod origin;
pub mod rename;
mod replacements;
mod resolutions;
pub mod stored;

pub use body::{body_statement_text, split_body_statement};
pub use null_equals::{is_null_equality, rewrite_as_null_test};
pub use origin::{copy_stored_marks, is_from_stored_text, mark_as_stored};
pub use rename::{Renaming, rename};
pub use replacements::ExprExpansions;
pub use resolutions::BinderResolutions;
pub(crate) use resolutions::names_objects;
use sextant_parser::ast::{
    ConflictTarget, Expr, ExprKind, FunctionCall, Literal, ObjectName, Query, Statement, TypeName,
};
use sextant_parser::{Node, SyntaxError, walk_expression, walk_query, walk_statement};
use sextant_values::{SqlError, SqlResult, SqlType, TypeCatalog};
pub(crate) use stored::query_from_stored;
pub use stored::{from_stored, list_from_stored, list_to_stored, to_stored};

use crate::{LocalName, NameResolver};

/// The pseudo-schema of types that are named by OID.
const BY_OID: &str = "pg_type";
/// The pseudo-schema of routines that are named by OID.
const ROUTINE_BY_OID: &str = "pg_proc";
/// The pseudo-schema of collations that are named by OID.
const COLLATION_BY_OID: &str = "pg_collation";

/// Parses a stored expression.
pub fn parse_stored_expression(text: &str) -> SqlResult<Expr> {
    let mut expr = sextant_parser::parse_expression(text).map_err(|error| unreadable(text, &error))?;
    walk_expression(&mut expr, &mut mark_as_stored);
    Ok(expr)
}

/// Whether a stored expression has a node that passes `test`. One that cannot be parsed has no nodes.
pub fn has_node(text: &str, test: impl Fn(Node<'_>) -> bool) -> bool {
    let mut is_found = false;
    if let Ok(mut expr) = sextant_parser::parse_expression(text) {
        walk_expression(&mut expr, &mut |node| is_found |= test(node));
    }
    is_found
}

/// Parses a stored query.
pub fn parse_stored_query(text: &str) -> SqlResult<Query> {
    let mut query = sextant_parser::parse_query(text).map_err(|error| unreadable(text, &error))?;
    walk_query(&mut query, &mut mark_as_stored);
    Ok(query)
}

/// Parses a stored statement.
pub fn parse_stored_statement(text: &str) -> SqlResult<Statement> {
    let parsed = sextant_parser::parse(text).map_err(|error| unreadable(text, &error))?;
    let first = parsed.into_iter().next().map(|parsed| parsed.statement);
    let mut statement =
        first.ok_or_else(|| SqlError::corrupt("a stored definition contains no SQL statement"))?;
    walk_statement(&mut statement, &mut mark_as_stored);
    Ok(statement)
}

fn unreadable(text: &str, error: &SyntaxError) -> SqlError {
    SqlError::corrupt(format!("the definition {text} cannot be read: {error}"))
}

/// Returns the names of the columns that a stored expression refers to.
pub(crate) fn column_names(text: &str) -> Vec<String> {
    let mut found = Vec::new();
    if let Ok(mut expr) = parse_stored_expression(text) {
        walk_expression(&mut expr, &mut |node| {
            if let Node::Expr(Expr { kind: ExprKind::Column(names), .. }) = node {
                found.extend(names.last().cloned());
            }
        });
    }
    found
}

/// Returns the OID-based name by which stored text refers to a routine.
pub fn stored_routine_name(oid: u32) -> Vec<String> {
    vec![ROUTINE_BY_OID.to_owned(), oid.to_string()]
}

/// Returns the OID-based name by which stored text refers to a user-defined type.
pub fn stored_type_name(oid: u32) -> String {
    format!("{BY_OID}.\"{oid}\"")
}

fn oid_in_name(name: &ObjectName, pseudo_schema: &str) -> Option<u32> {
    let name = LocalName::ignoring_database(name);
    if name.schema() == Some(pseudo_schema) { name.name().parse().ok() } else { None }
}

/// Returns the routine OID in an OID-based name from stored text.
pub fn routine_oid_in_name(name: &ObjectName) -> Option<u32> {
    oid_in_name(name, ROUTINE_BY_OID)
}

/// Returns the collation OID in an OID-based name from stored text.
pub fn collation_oid_in_name(name: &ObjectName) -> Option<u32> {
    oid_in_name(name, COLLATION_BY_OID)
}

/// The name prefix of a collation that an index or partition key derives from a user-defined function's
/// arguments. Release 0.2.0 does not derive such collations: it ignores the prefix and treats the collation
/// as explicit.
const DERIVED: &str = "derived";

/// Returns the name under which a stored index or partition key records the collation of a function's result.
pub fn derived_collation_name(oid: u32) -> String {
    format!("{DERIVED}.{COLLATION_BY_OID}.\"{oid}\"")
}

/// Whether a name comes from [`derived_collation_name`].
pub fn is_derived_collation(name: &ObjectName) -> bool {
    matches!(&name.parts[..], [first, second, _] if first == DERIVED && second == COLLATION_BY_OID)
}

/// The prefix of the pseudo-schema that carries a relation's OID, as in `"pg_class.16400".t`. The relation keeps its name, so that
/// the query can still refer to it.
const RELATION_BY_OID: &str = "pg_class.";

/// Returns the relation OID in a pseudo-schema name from stored text.
pub fn relation_oid_from_pseudo_schema(schema: &str) -> Option<u32> {
    schema.strip_prefix(RELATION_BY_OID)?.parse().ok()
}

/// Returns the relation OID in an OID-based name from stored text.
pub fn relation_oid_in_name(name: &ObjectName) -> Option<u32> {
    LocalName::ignoring_database(name).schema().and_then(relation_oid_from_pseudo_schema)
}

/// Returns a name that refers to a relation by its OID.
#[must_use]
pub fn relation_name_by_oid(oid: u32, name: &str) -> sextant_parser::ast::ObjectName {
    let parts = vec![format!("{RELATION_BY_OID}{oid}"), name.to_owned()];
    sextant_parser::ast::ObjectName { parts, at: sextant_parser::ast::SourcePosition(0) }
}

/// Whether two adjacent parts of a name refer to an object by its OID.
pub fn is_oid_based_name(first: &str, second: &str) -> bool {
    [BY_OID, ROUTINE_BY_OID, COLLATION_BY_OID].contains(&first) && second.parse::<u32>().is_ok()
        || relation_oid_from_pseudo_schema(first).is_some()
}

/// Callbacks that resolve the names in a definition to OIDs before it is stored.
pub struct OidResolvers<'a> {
    /// Resolves a type name, if the type is user-defined.
    pub resolve_type: &'a dyn Fn(&TypeName) -> SqlResult<Option<u32>>,
    /// Resolves a relation name in a string literal, as in `nextval('s')`.
    pub resolve_regclass_literal: &'a dyn Fn(&str) -> Option<u32>,
    pub resolve_routine: &'a dyn Fn(&FunctionCall) -> Option<u32>,
    /// Resolves a relation name in a query. Returns `None` for a CTE.
    pub resolve_relation: &'a dyn Fn(&ObjectName) -> Option<u32>,
    /// Resolves a collation name, if the collation is user-defined.
    pub resolve_collation: &'a dyn Fn(&ObjectName) -> Option<u32>,
    pub binder_resolutions: Option<&'a BinderResolutions>,
}

impl OidResolvers<'_> {
    /// Replaces the schema in `schema.table.column` or `schema.table.*` with the table's OID.
    fn keep_qualifier(&self, node: Node<'_>) {
        let Node::Expr(Expr { kind, at }) = node else { return };
        let qualifier = match kind {
            ExprKind::Column(names) => names.split_last_mut().map(|(_, qualifier)| qualifier),
            ExprKind::Star(names) => Some(&mut names[..]),
            _ => None,
        };
        if let Some([.., schema, table]) = qualifier
            && let Some(oid) =
                (self.resolve_relation)(&ObjectName { parts: vec![schema.clone(), table.clone()], at: *at })
        {
            *schema = format!("{RELATION_BY_OID}{oid}");
        }
    }

    /// Replaces the object name at a node with its OID-based form.
    fn keep(&self, mut node: Node<'_>, result: &mut SqlResult<()>) {
        if result.is_err() {
            return;
        }
        // A type is resolved first, because normalizing removes the schema of an extension's type.
        if let Node::Type(ty) = &mut node {
            match (self.resolve_type)(ty) {
                Ok(None) => {}
                Ok(Some(oid)) => ty.name.parts = vec![BY_OID.to_owned(), oid.to_string()],
                Err(error) => *result = Err(error),
            }
        }
        if let Some(spellings) = self.binder_resolutions {
            spellings.normalize_literal(&mut node);
        }
        match node {
            Node::Type(_) => {}
            Node::Expr(expr) => {
                if let Some(resolutions) = self.binder_resolutions {
                    operators::replace_user_operators(expr, resolutions);
                }
                if let ExprKind::Call(call) = &mut expr.kind
                    && let Some(oid) = (self.resolve_routine)(call)
                {
                    call.name.parts = stored_routine_name(oid);
                }
                if let ExprKind::Collate { collation, .. } = &mut expr.kind
                    && let Some(oid) = (self.resolve_collation)(collation)
                {
                    collation.parts = vec![COLLATION_BY_OID.to_owned(), oid.to_string()];
                }
                if let Some(name) = relation_name(expr)
                    && let Some(oid) = (self.resolve_regclass_literal)(name)
                {
                    *name = oid.to_string();
                }
            }
            Node::Relation(name) => {
                if let Some(oid) = (self.resolve_relation)(name) {
                    name.parts = vec![format!("{RELATION_BY_OID}{oid}"), name.name().to_owned()];
                }
            }
        }
    }
}

/// Returns the text to store for an expression, with objects named by OID.
pub fn expr_to_stored_text(expr: &Expr, meanings: &OidResolvers<'_>) -> SqlResult<String> {
    let (mut expr, mut result) = (expr.clone(), Ok(()));
    walk_expression(&mut expr, &mut |node| meanings.keep(node, &mut result));
    result.map(|()| expr.to_string())
}

/// Returns the text to store for a data-modifying statement, with objects named by OID.
pub fn statement_to_stored_text(statement: &Statement, meanings: &OidResolvers<'_>) -> SqlResult<String> {
    let (mut statement, mut result) = (statement.clone(), Ok(()));
    walk_statement(&mut statement, &mut |node| meanings.keep(node, &mut result));
    walk_statement(&mut statement, &mut |node| meanings.keep_qualifier(node));
    for collation in conflict_collations(&mut statement) {
        if let Some(oid) = (meanings.resolve_collation)(collation) {
            collation.parts = vec![COLLATION_BY_OID.to_owned(), oid.to_string()];
        }
    }
    result.map(|()| statement.to_string())
}

/// Returns the collations in the ON CONFLICT target of an INSERT, which are not part of any expression.
pub(crate) fn conflict_collations(statement: &mut Statement) -> Vec<&mut ObjectName> {
    let Statement::Insert(insert) = statement else { return Vec::new() };
    match insert.on_conflict.as_mut().and_then(|on| on.target.as_mut()) {
        Some(ConflictTarget::Columns(columns, _)) => {
            columns.iter_mut().filter_map(|column| column.collation.as_mut()).collect()
        }
        _ => Vec::new(),
    }
}

/// Replaces the OID-based names in an expression with the objects' current names.
#[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
pub fn restore_expr_names(expr: &mut Expr, names: &NameResolver<'_>) {
    walk_expression(expr, &mut |node| name_node(node, names));
}

/// Replaces the OID-based names in a query with the objects' current names.
pub fn restore_query_names(query: &mut Query, names: &NameResolver<'_>) {
    walk_query(query, &mut |node| name_node(node, names));
}

fn name_node(node: Node<'_>, names: &NameResolver<'_>) {
    let shown =
        |ty: SqlType, oid: u32| crate::identifiers::split_qualified_name(&names.object_name(ty, oid)?);
    match node {
        Node::Type(ty) => {
            let oid = type_oid_in_name(&ty.name);
            if let Some(parts) = oid.and_then(|oid| shown(SqlType::REGTYPE, oid)) {
                ty.name.parts = parts;
            }
        }
        Node::Expr(Expr { kind: ExprKind::Call(call), .. }) => {
            let oid = routine_oid_in_name(&call.name);
            if let Some(parts) =
                oid.and_then(|oid| crate::identifiers::split_qualified_name(&names.routine_name(oid)?))
            {
                call.name.parts = parts;
            }
        }
        Node::Expr(Expr { kind: ExprKind::Collate { collation, .. }, .. }) => {
            if let Some(parts) = collation_oid_in_name(collation).and_then(|oid| names.collation_parts(oid)) {
                collation.parts = parts;
            }
        }
        Node::Expr(_) => {}
        Node::Relation(name) => {
            let oid = relation_oid_in_name(name);
            if let Some(parts) = oid.and_then(|oid| shown(SqlType::REGCLASS, oid)) {
                name.parts = parts;
            }
        }
    }
}

/// Returns the literal that names a relation, such as `'s'` in `nextval('s')` or `'s'::regclass`.
pub(crate) fn relation_name(expr: &mut Expr) -> Option<&mut String> {
    let literal = match &mut expr.kind {
        ExprKind::Cast { arg, ty } if ty.name.name() == "regclass" => &mut arg.kind,
        ExprKind::Call(call) if matches!(call.name.name(), "nextval" | "currval" | "setval") => {
            &mut call.args.first_mut()?.value.kind
        }
        _ => return None,
    };
    match literal {
        ExprKind::Literal(Literal::String(name)) => Some(name),
        _ => None,
    }
}

/// Returns the type OID in an OID-based name from stored text.
pub fn type_oid_in_name(name: &ObjectName) -> Option<u32> {
    oid_in_name(name, BY_OID)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_types_of_users_are_written_anew() {
        let nothing = OidResolvers {
            resolve_type: &|_| Ok(None),
            resolve_regclass_literal: &|_| None,
            resolve_routine: &|_| None,
            resolve_relation: &|_| None,
            resolve_collation: &|name| (name.name() == "loose").then_some(16_402),
            binder_resolutions: None,
        };
        let find = |ty: &TypeName| Ok((ty.name.name() == "mood").then_some(16_400));
        for (text, wanted) in [
            ("a = 'ok'::mood", "a = 'ok'::pg_type.\"16400\""),
            ("CAST('ok' AS s.mood) < mood", "'ok'::pg_type.\"16400\" < mood"),
            ("x::mood::text || 'mood'", "x::pg_type.\"16400\"::text || 'mood'"),
            ("x::double precision + mood(a)", "x::double precision + mood(a)"),
            ("a COLLATE loose < b COLLATE \"C\"", "a COLLATE pg_collation.\"16402\" < b COLLATE \"C\""),
        ] {
            let kept = expr_to_stored_text(
                &parse_stored_expression(text).unwrap(),
                &OidResolvers { resolve_type: &find, ..nothing },
            )
            .unwrap();
            assert_eq!(kept, wanted);
        }
        let sequence = |name: &str| (name == "s").then_some(16_401);
        for (text, wanted) in [
            ("nextval('s')", "nextval('16401')"),
            ("nextval('s'::regclass) || 's'", "nextval('16401'::regclass) || 's'"),
            ("nextval('other')", "nextval('other')"),
        ] {
            assert_eq!(
                expr_to_stored_text(
                    &parse_stored_expression(text).unwrap(),
                    &OidResolvers { resolve_regclass_literal: &sequence, ..nothing }
                )
                .unwrap(),
                wanted
            );
        }
        let name = |text: &str| sextant_parser::parse_types(text).unwrap().remove(0).name;
        assert_eq!(type_oid_in_name(&name("pg_type.\"16400\"")), Some(16_400));
        assert_eq!(type_oid_in_name(&name("\"16400\"")), None);
    }
}
