//! Calls functions that depend only on their arguments and the session's formats, so that a statement can stop or abandon them.

use std::cmp::Ordering;
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, NameResolver};
use sextant_session::SessionInfo;
use sextant_values::functions::CallContext;
use sextant_values::operators::Binary;
use sextant_values::{Datum, FormatContext, RowShape, SqlResult, SqlType};

use super::EvalCx;
use super::operators::{SHORT_OPERAND_BYTES, try_compare};

/// The types of a call.
#[derive(Clone, Copy)]
pub(super) struct Signature<'a> {
    pub(super) types: &'a [SqlType],
    pub(super) result: SqlType,
    pub(super) declared: Option<&'a Arc<RowShape>>,
}

impl Signature<'_> {
    /// Returns the signature of a call that does not read the types of its arguments.
    fn untyped(result: SqlType) -> Self {
        Self { types: &[], result, declared: None }
    }
}

/// A copy of everything that a call reads, for a thread that may outlive the statement.
struct DetachedCall {
    session: Arc<SessionInfo>,
    catalog: Option<CatalogSnapshot>,
    transaction_start: i64,
    types: Vec<SqlType>,
    result: SqlType,
    declared: Option<Arc<RowShape>>,
    args: Vec<Datum>,
}

impl DetachedCall {
    #[cold]
    fn new(cx: &EvalCx<'_>, signature: Signature<'_>, args: &[Datum]) -> DetachedCall {
        DetachedCall {
            session: cx.ctx.session_info_arc().clone(),
            catalog: cx.name_resolver.catalog_snapshot().cloned(),
            transaction_start: cx.ctx.transaction_start,
            types: signature.types.to_vec(),
            result: signature.result,
            declared: signature.declared.cloned(),
            args: args.to_vec(),
        }
    }

    fn run<T>(&self, function: impl FnOnce(&CallContext<'_>, &[Datum]) -> T) -> T {
        let names =
            NameResolver::new(self.catalog.as_ref(), &self.session.search_path).for_role(self.session.role);
        let formatting = FormatContext {
            styles: &self.session.styles,
            catalog: &names,
            began: Some(self.transaction_start),
        };
        let declared = self.declared.as_ref();
        function(&CallContext { formatting, types: &self.types, result: self.result, declared }, &self.args)
    }
}

/// Calls `function`, which `id` distinguishes from others.
#[inline(always)]
pub(super) fn call<T: Send + 'static>(
    (id, function): (usize, impl Fn(&CallContext<'_>, &[Datum]) -> SqlResult<T> + Copy + Send + 'static),
    cx: &EvalCx<'_>,
    signature: Signature<'_>,
    args: &[Datum],
) -> SqlResult<T> {
    let Signature { types, result, declared } = signature;
    sextant_resources::call(
        id,
        sextant_resources::is_large(args.iter().map(Datum::estimated_bytes)),
        || function(&CallContext { formatting: cx.format_context(), types, result, declared }, args),
        || {
            let detached = DetachedCall::new(cx, signature, args);
            Box::new(move || detached.run(function))
        },
    )?
}

/// Applies an arithmetic or concatenation operator to its two operands.
#[inline(never)]
pub(super) fn binary(operator: &'static Binary, cx: &EvalCx<'_>, operands: &[Datum; 2]) -> SqlResult<Datum> {
    let run = move |_: &CallContext<'_>, args: &[Datum]| (operator.run)(&args[0], &args[1]);
    let signature = Signature::untyped(SqlType::UNKNOWN);
    call((operator.run as usize, run), cx, signature, operands)
}

/// Compares two values that may be large.
#[inline(never)]
pub(super) fn compare(ty: SqlType, cx: &EvalCx<'_>, a: &Datum, b: &Datum) -> SqlResult<Option<Ordering>> {
    if a.estimated_bytes().max(b.estimated_bytes()) < SHORT_OPERAND_BYTES {
        return try_compare(a, b, ty);
    }
    let run = move |_: &CallContext<'_>, args: &[Datum]| try_compare(&args[0], &args[1], ty);
    let signature = Signature::untyped(ty);
    call((ty.oid as usize, run), cx, signature, &[a.clone(), b.clone()])
}

/// Runs the part of a session-dependent function that depends only on `args`. `name` distinguishes it from others.
pub fn pure_part<T: Send + 'static>(
    name: &'static str,
    cx: &EvalCx<'_>,
    args: &[Datum],
    function: impl Fn(&[Datum]) -> SqlResult<T> + Copy + Send + 'static,
) -> SqlResult<T> {
    let signature = Signature::untyped(SqlType::UNKNOWN);
    call(
        (name.as_ptr().addr(), move |_: &CallContext<'_>, args: &[Datum]| function(args)),
        cx,
        signature,
        args,
    )
}
