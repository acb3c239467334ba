//! Literals that sessions read differently: `'01/02/2024'`, a time without its zone, `'today'`.
//!
//! A definition means what they meant to the session that made it. So the binder notes how it has read them, and the catalog keeps them
//! as every session reads them alike: ISO 8601, in UTC.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sextant_parser::ast::{At, Expr, ExprKind, Literal, Query};
use sextant_parser::{Node, walk_query};
use sextant_values::{Datum, Formatting, SqlType, TypeClass, text_of};

/// Those of one text: by its place what each says, and how it is to be kept.
#[derive(Debug, Clone, Default)]
pub(crate) struct Spellings(Arc<Mutex<HashMap<u32, (String, String)>>>);

impl Spellings {
    /// A literal was read as this value.
    pub(crate) fn note(&self, at: At, written: &str, value: &Datum, ty: SqlType) {
        let class = ty.element().unwrap_or(ty).class();
        if matches!(class, TypeClass::DateTime | TypeClass::Timespan | TypeClass::Range) {
            self.0.lock().insert(at.0, (written.to_owned(), text_of(value, ty, &Formatting::default())));
        }
    }

    /// Writes a node anew if it is one of them.
    pub(super) fn respell(&self, node: &mut Node<'_>) {
        if let Node::Expr(Expr { kind: ExprKind::Literal(Literal::String(text)), at }) = node
            && let Some((_, kept)) = self.0.lock().get(&at.0).filter(|(written, _)| written == text)
        {
            text.clone_from(kept);
        }
    }

    /// A query with all of them written anew.
    pub(crate) fn respelled(&self, query: &Query) -> Query {
        let mut query = query.clone();
        walk_query(&mut query, &mut |mut node| self.respell(&mut node));
        query
    }
}
