//! Records how the binder resolved the parts of a new definition that could be interpreted differently later, so that the catalog
//! stores that meaning.
//!
//! Literals such as `'01/02/2024'`, a time without its zone or `'today'` depend on the session, and are stored as ISO 8601 in UTC.
//! A call depends on the overloads that exist, and is stored with the OID of the chosen routine.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_parser::ast::{Expr, ExprKind, Literal, ObjectName, Query, SourcePosition, Statement};
use sextant_parser::{Node, walk_query, walk_statement};
use sextant_values::{Datum, FormatContext, SqlType, TypeCategory, to_text};

/// The binder's resolutions of the literals and calls in one source text.
#[derive(Debug, Clone, Default)]
pub struct BinderResolutions(Arc<Mutex<ByPosition>>);

/// The resolutions by source position. Each includes the original text, because nodes from other source texts may have the same
/// position.
#[derive(Debug, Default)]
struct ByPosition {
    /// The original text and the text to store for each literal.
    literals: HashMap<u32, (String, String)>,
    /// The function name and the resolved routine OID of each call.
    calls: HashMap<u32, (String, u32)>,
}

impl BinderResolutions {
    /// Records which user-defined routine a call resolved to.
    pub fn record_call(&self, name: &ObjectName, routine: u32) {
        self.0.lock().calls.insert(name.at.0, (name.name().to_owned(), routine));
    }

    /// Returns the routine that a call resolved to, if the call has been bound.
    pub fn resolved_routine(&self, name: &ObjectName) -> Option<u32> {
        self.0
            .lock()
            .calls
            .get(&name.at.0)
            .filter(|(written, _)| written == name.name())
            .map(|(_, routine)| *routine)
    }

    /// Records the value that a date, time, interval or range literal was parsed as.
    pub fn record_literal(&self, at: SourcePosition, written: &str, value: &Datum, ty: SqlType) {
        let class = ty.element().unwrap_or(ty).category();
        if matches!(class, TypeCategory::DateTime | TypeCategory::Timespan | TypeCategory::Range) {
            self.0
                .lock()
                .literals
                .insert(at.0, (written.to_owned(), to_text(value, ty, &FormatContext::default())));
        }
    }

    /// Rewrites a recorded literal in its session-independent form.
    pub(super) fn normalize_literal(&self, node: &mut Node<'_>) {
        if let Node::Expr(Expr { kind: ExprKind::Literal(Literal::String(text)), at }) = node
            && let Some((_, kept)) = self.0.lock().literals.get(&at.0).filter(|(written, _)| written == text)
        {
            text.clone_from(kept);
        }
    }

    /// Returns the statement with all recorded literals in their session-independent form.
    pub fn normalized_statement(&self, statement: &Statement) -> Statement {
        let mut statement = statement.clone();
        walk_statement(&mut statement, &mut |mut node| self.normalize_literal(&mut node));
        statement
    }

    /// Returns the query with all recorded literals in their session-independent form.
    pub fn with_normalized_literals(&self, query: &Query) -> Query {
        let mut query = query.clone();
        walk_query(&mut query, &mut |mut node| self.normalize_literal(&mut node));
        query
    }
}
