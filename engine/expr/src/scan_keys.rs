//! The row-independent values from which a scan derives its index ranges, partitions or catalog keys. The
//! executor computes those that can wait before the scan starts, so that the derivation is synchronous.

use std::borrow::Cow;
use std::collections::BTreeMap;

use sextant_values::{Datum, SqlResult};

use crate::{EvalCx, Expr};

/// The keys of a scan that can wait.
#[derive(Default)]
pub struct WaitingKeys<'p> {
    pub exprs: Vec<&'p Expr>,
    /// The numbers of the IN subqueries whose values are looked up.
    pub lists: Vec<usize>,
}

impl<'p> WaitingKeys<'p> {
    /// Adds a key if it can wait.
    #[inline]
    pub fn add(&mut self, key: &'p Expr) {
        if !matches!(key, Expr::Const(_) | Expr::Param(_) | Expr::Outer(_)) && key.can_wait() {
            self.exprs.push(key);
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.exprs.is_empty() && self.lists.is_empty()
    }
}

/// The source of the values of a scan's keys.
pub struct KeyCx<'a> {
    pub eval: EvalCx<'a>,
    /// The results of the waiting keys, by the address of their expressions in the plan.
    computed: BTreeMap<usize, SqlResult<Datum>>,
}

impl<'a> KeyCx<'a> {
    #[inline]
    pub fn new(eval: EvalCx<'a>) -> KeyCx<'a> {
        KeyCx { eval, computed: BTreeMap::new() }
    }

    /// Records the result of a waiting key. The scan decides whether an error in it matters.
    pub fn set(&mut self, key: &Expr, result: SqlResult<Datum>) {
        self.computed.insert(std::ptr::from_ref(key).addr(), result);
    }

    pub fn value<'e>(&'e self, key: &'e Expr) -> SqlResult<Cow<'e, Datum>> {
        match self.computed.get(&std::ptr::from_ref(key).addr()) {
            Some(result) => result.clone().map(Cow::Owned),
            None => key.eval(&[], &self.eval),
        }
    }
}
