//! The fast path of plans that read much: rows are worked on some thousand at a time, column by column, in vectors of plain numbers,
//! instead of one after the other in [`Datum`](sextant_values::Datum)s.
//!
//! It knows the types and operators that reports are made of. It never decides how an error looks or which one comes first: whatever
//! it does not expect in a batch (an overflow, a division by zero, a value that lies outside its row) is [`Odd`], and the batch is
//! worked on anew by rows, as everywhere else. So both ways have the same answers, and a batch has no effect before all of its
//! expressions are evaluated.
//!
//! | module | idea |
//! | --- | --- |
//! | `vector`, `decimal` | values of a column |
//! | `load` | columns out of stored rows |
//! | `code`, `compile` | expressions that work on vectors |
//! | `semantics` | which types and collations vectors may compare |
//! | `eval`, `calculate`, `compare`, `choose` | running them |
//! | `pattern` | LIKE |
//! | `sieve` | the filter of a scan |
//! | `selection` | what of it storage can ask |
//! | `groups`, `totals`, `sums` | rows to groups, and what aggregates keep of them |
//! | `held`, `probe` | the right rows of a join, and left rows that look for theirs |
//! | `pipeline` | a scan with joins |
//! | `tree` | pipelines out of trees of nodes |
//! | `fold`, `parallel` | an aggregation over a pipeline, by one worker or several |

mod calculate;
mod choose;
mod code;
mod compare;
mod compile;
#[cfg(feature = "testing")]
pub mod counters;
mod decimal;
mod eval;
mod fold;
mod groups;
mod held;
mod load;
pub(super) mod parallel;
mod pattern;
mod pipeline;
mod probe;
mod selection;
mod semantics;
mod sieve;
mod sums;
mod totals;
pub(super) mod tree;
mod vector;

pub(super) use fold::{Folded, Folding, Next, Program};
pub(super) use held::{Held, Typed};
pub use parallel::allow_processors;
pub(super) use pipeline::Pipeline;
pub(super) use selection::selection;
pub(super) use sieve::Sieve;

/// Rows that are worked on at a time: their vectors fit the processor's cache.
pub(super) const ROWS: usize = 1024;

/// Something that is left to the way by rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Odd;

type Usual<T> = Result<T, Odd>;
