//! Replaces the references to CTEs that need not be materialized by their queries.

use sextant_expr::rel::{JoinKind, Rel};

use super::PassContext;
use super::tree::map_inputs;

pub(super) fn apply(rel: Rel, _: &PassContext<'_>) -> Rel {
    inline(rel)
}

pub(super) fn inline(rel: Rel) -> Rel {
    let Rel::CteScan(cte, args) = rel else { return map_inputs(rel, &mut inline) };
    match cte.inlined().cloned().map(inline) {
        None => Rel::CteScan(cte, args),
        Some(query) if args.is_empty() => query,
        Some(query) => {
            let (left, right) = (Box::new(Rel::SingleRow), Box::new(query));
            Rel::Apply { kind: JoinKind::Inner, left, right, args, on: None }
        }
    }
}
